//! The catalogue that index definitions are drawn from. A new field type or index setting gets a
//! line here.

use serde_json::{Map, Value, json};

/// The depth of `v_deep`, which is above the default limit of 20.
const DEPTH: usize = 21;

/// Settings and fields that belong together.
#[derive(Clone, Debug)]
pub(super) struct Part {
    /// By their full names.
    pub(super) settings: Value,
    /// Entries of `properties`.
    pub(super) fields: Value,
    /// Other entries of the mapping.
    pub(super) root: Value,
    /// The fields of the document with a number.
    pub(super) values: fn(usize) -> Value,
}

fn fields(fields: Value, values: fn(usize) -> Value) -> Part {
    Part {
        settings: Value::Null,
        fields,
        root: Value::Null,
        values,
    }
}

fn settings(settings: Value) -> Part {
    fields(Value::Null, |_| Value::Null).with(settings)
}

impl Part {
    fn with(self, settings: Value) -> Self {
        Self { settings, ..self }
    }
}

/// The definitions of `v_text`, of which every draw has one. Each finds the word `quick` in every
/// document.
pub(super) fn analyzers() -> Vec<Part> {
    let text = |analysis: Value| {
        fields(
            json!({"v_text": {"type": "text", "analyzer": "v_words"}}),
            |n| json!({"v_text": format!("The Quick fox & photo {n}")}),
        )
        .with(json!({"index.analysis": analysis}))
    };
    vec![
        text(
            json!({"analyzer": {"v_words": {"type": "custom", "tokenizer": "whitespace", "filter": ["lowercase"]}}}),
        ),
        text(json!({
            "char_filter": {"v_letters": {"type": "mapping", "mappings": ["& => and", "ph => f"]}},
            "filter": {"v_same": {"type": "synonym", "synonyms": ["fast, quick", "big apple => nyc"]}},
            "analyzer": {"v_words": {"char_filter": ["v_letters"], "tokenizer": "standard", "filter": ["lowercase", "v_same"]}},
        })),
        text(json!({
            "tokenizer": {"v_edges": {"type": "edge_ngram", "min_gram": 2, "max_gram": 3, "token_chars": ["letter"]}},
            "analyzer": {"v_words": {"tokenizer": "v_edges", "filter": ["lowercase"]}},
        })),
        text(json!({
            "filter": {"v_common": {"type": "stop", "stopwords": ["the"]}},
            "analyzer": {"v_words": {"char_filter": ["html_strip"], "tokenizer": "standard", "filter": ["lowercase", "v_common", "porter_stem"]}},
        })),
    ]
}

/// The parts that a draw may have.
pub(super) fn optional() -> Vec<Part> {
    [
        strings(),
        numbers(),
        places(),
        structures(),
        index_settings(),
    ]
    .concat()
}

fn strings() -> Vec<Part> {
    vec![
        fields(
            json!({"v_keyword": {"type": "keyword", "normalizer": "v_low", "store": true}}),
            |n| json!({"v_keyword": format!("Key-{n}")}),
        )
        .with(json!({"index.analysis.normalizer.v_low": {"type": "custom", "filter": ["lowercase"]}})),
        fields(json!({"v_flat_score": {"type": "text", "similarity": "v_flat"}}), |_| json!({"v_flat_score": "a b a"}))
            .with(json!({"index.similarity.v_flat": {"type": "BM25", "b": 0, "k1": 2.0}})),
        fields(json!({"v_model_score": {"type": "text", "similarity": "v_model"}}), |_| json!({"v_model_score": "a b c"}))
            .with(json!({"index.similarity.v_model": {"type": "LMDirichlet", "mu": 5}})),
        fields(json!({"v_grams": {"type": "text", "analyzer": "v_grams", "search_analyzer": "standard"}}), |_| json!({"v_grams": "lamp"}))
            .with(json!({
                "index.max_ngram_diff": 2,
                "index.analysis.tokenizer.v_grams": {"type": "ngram", "min_gram": 2, "max_gram": 4},
                "index.analysis.analyzer.v_grams": {"tokenizer": "v_grams"},
            })),
        fields(
            json!({
                "v_title": {
                    "type": "text", "analyzer": "english", "term_vector": "with_positions_offsets", "copy_to": "v_all",
                    "fields": {"raw": {"type": "keyword", "ignore_above": 64}},
                },
                "v_all": {"type": "text"},
            }),
            |n| json!({"v_title": format!("running shoes {n}")}),
        ),
        fields(json!({"v_count": {"type": "token_count", "analyzer": "v_words"}}), |_| json!({"v_count": "one two three"})),
        fields(
            json!({"v_only": {"type": "match_only_text"}, "v_wild": {"type": "wildcard"}}),
            |n| json!({"v_only": "disk is full", "v_wild": format!("/var/log/{n}")}),
        ),
        fields(
            json!({"v_constant": {"type": "constant_keyword", "value": "abc"}, "v_binary": {"type": "binary"}}),
            |_| json!({"v_constant": "abc", "v_binary": "dGFuZGVt"}),
        ),
        fields(json!({"v_typed": {"type": "search_as_you_type", "analyzer": "v_words"}}), |_| json!({"v_typed": "red desk lamp"})),
        fields(json!({"v_suggest": {"type": "completion"}}), |n| json!({"v_suggest": {"input": ["lamp", "light"], "weight": n % 9 + 1}})),
        fields(json!({"v_alias": {"type": "alias", "path": "v_text"}}), |_| Value::Null),
    ]
}

fn numbers() -> Vec<Part> {
    vec![
        fields(
            json!({
                "v_long": {"type": "long"}, "v_integer": {"type": "integer", "null_value": 7}, "v_short": {"type": "short"},
                "v_byte": {"type": "byte"}, "v_unsigned": {"type": "unsigned_long"},
            }),
            |n| json!({"v_long": [n, -1], "v_integer": null, "v_short": n % 1_000, "v_byte": n % 100, "v_unsigned": u64::MAX}),
        ),
        fields(
            json!({
                "v_double": {"type": "double"}, "v_float": {"type": "float"}, "v_half": {"type": "half_float"},
                "v_scaled": {"type": "scaled_float", "scaling_factor": 100},
            }),
            |n| json!({"v_double": n as f64 / 4.0, "v_float": 2.5, "v_half": 0.5, "v_scaled": 19.99}),
        ),
        fields(
            json!({"v_date": {"type": "date", "format": "yyyy/MM/dd"}, "v_nanos": {"type": "date_nanos"}}),
            |n| json!({"v_date": format!("2024/01/{:02}", n % 28 + 1), "v_nanos": "2024-01-01T00:00:00.123456789Z"}),
        ),
        fields(
            json!({"v_boolean": {"type": "boolean"}, "v_ip": {"type": "ip"}, "v_lenient": {"type": "integer", "ignore_malformed": true}}),
            |n| json!({"v_boolean": n % 3 == 1, "v_ip": format!("192.0.2.{}", n % 250), "v_lenient": "many"}),
        ),
        fields(
            json!({"v_integers": {"type": "integer_range"}, "v_longs": {"type": "long_range"}, "v_days": {"type": "date_range"}}),
            |n| json!({"v_integers": {"gte": 10, "lte": 20}, "v_longs": {"gt": n}, "v_days": {"gte": "2024-01", "lte": "2024-02"}}),
        ),
        fields(
            json!({"v_floats": {"type": "float_range"}, "v_doubles": {"type": "double_range"}, "v_ips": {"type": "ip_range"}}),
            |_| json!({"v_floats": {"gte": 1.5, "lt": 2.5}, "v_doubles": {"lt": 0}, "v_ips": "192.0.2.0/24"}),
        ),
        fields(
            json!({"v_feature": {"type": "rank_feature"}, "v_features": {"type": "rank_features"}}),
            |n| json!({"v_feature": n + 1, "v_features": {"a": 1}}),
        ),
        fields(
            json!({"v_rank": {"type": "long"}}),
            |n| json!({"v_rank": n}),
        )
        .with(json!({"index.sort.field": ["v_rank"], "index.sort.order": ["desc"]})),
    ]
}

fn places() -> Vec<Part> {
    vec![
        fields(
            json!({"v_point": {"type": "geo_point"}, "v_shape": {"type": "geo_shape"}}),
            |n| json!({"v_point": {"lat": n % 80, "lon": 13.5}, "v_shape": "POLYGON ((0 0, 2 0, 2 2, 0 2, 0 0))"}),
        ),
        fields(
            json!({"v_xy": {"type": "xy_point"}, "v_xy_shape": {"type": "xy_shape"}}),
            |n| json!({"v_xy": {"x": 0.5, "y": n}, "v_xy_shape": "LINESTRING (0.1 0.1, 300 300)"}),
        ),
        fields(
            json!({"v_vector": {"type": "knn_vector", "dimension": 3, "space_type": "cosinesimil"}}),
            |n| json!({"v_vector": [1, n % 7, n % 11]}),
        )
        .with(json!({"index.knn": true})),
    ]
}

fn structures() -> Vec<Part> {
    let template =
        json!({"v_tags": {"match": "v_tag_*", "mapping": {"type": "text", "analyzer": "v_words"}}});
    let deep = (0..DEPTH).fold(
        json!({"type": "keyword"}),
        |inner, _| json!({"properties": {"d": inner}}),
    );
    vec![
        fields(
            json!({"v_nested": {"type": "nested", "properties": {"k": {"type": "keyword"}, "n": {"type": "long"}}}}),
            |n| json!({"v_nested": [{"k": "a", "n": n}, {"k": "b", "n": 0}]}),
        ),
        fields(
            json!({
                "v_object": {"dynamic": "strict", "properties": {"k": {"type": "keyword"}}},
                "v_disabled": {"type": "object", "enabled": false},
                "v_flat": {"type": "flat_object"},
            }),
            |n| json!({"v_object": {"k": "a"}, "v_disabled": {"any": [1, "b"]}, "v_flat": {"a": {"b": n.to_string()}}}),
        ),
        fields(
            json!({"v_join": {"type": "join", "relations": {"question": "answer"}}}),
            |_| json!({"v_join": "question"}),
        ),
        fields(
            json!({"v_query": {"type": "percolator"}}),
            |_| json!({"v_query": {"match": {"v_text": "quick"}}}),
        ),
        Part {
            root: json!({"dynamic_templates": [template]}),
            ..fields(Value::Null, |_| json!({"v_tag_colour": "Dark Red"}))
        },
        Part {
            root: json!({"_meta": {"owner": "shop", "revision": 3}}),
            ..settings(Value::Null)
        },
        fields(
            json!({"v_deep": deep}),
            |_| json!({"v_deep": (0..DEPTH).fold(json!("bottom"), |inner, _| json!({"d": inner}))}),
        )
        .with(json!({"index.mapping.depth.limit": 30})),
    ]
}

fn index_settings() -> Vec<Part> {
    vec![
        settings(
            json!({"index.max_result_window": 20_000, "index.max_inner_result_window": 200, "index.max_terms_count": 70_000}),
        ),
        settings(
            json!({"index.max_script_fields": 40, "index.max_shingle_diff": 4, "index.highlight.max_analyzed_offset": 2_000_000}),
        ),
        settings(
            json!({"index.mapping.nested_objects.limit": 20_000, "index.mapping.field_name_length.limit": 500}),
        ),
        settings(
            json!({"index.requests.cache.enable": false, "index.search.slowlog.threshold.query.warn": "1h"}),
        ),
        settings(
            json!({"index.percolator.map_unmapped_fields_as_text": true, "index.query_string.lenient": true}),
        ),
        settings(json!({"index.priority": 5})),
    ]
}

/// The parts that exceed a default limit on the size of a mapping. They would slow down every test
/// that drew them.
pub(super) fn large() -> Vec<Part> {
    let many = |count: usize, prefix: &str, kind: &str| {
        Value::Object(
            (0..count)
                .map(|number| (format!("{prefix}{number}"), json!({"type": kind})))
                .collect::<Map<String, Value>>(),
        )
    };
    vec![
        fields(
            many(1_001, "v_wide_", "boolean"),
            |_| json!({"v_wide_1000": true}),
        )
        .with(json!({"index.mapping.total_fields.limit": 2_000})),
        fields(many(51, "v_nested_", "nested"), |_| Value::Null)
            .with(json!({"index.mapping.nested_fields.limit": 60})),
    ]
}
