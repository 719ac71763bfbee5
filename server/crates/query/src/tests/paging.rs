//! Paging with `search_after` returns the same hits as one large page, each once, across several
//! indices and segments.

use super::searches::{index_document, open};
use crate::*;
use serde_json::{Value, json};
use tandem_common::Settings;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::{Mapping, MappingRules};

/// The keywords of each segment: one has none, one only high ones, one only low ones.
const SEGMENTS: [[Option<&str>; 2]; 4] = [
    [None, None],
    [Some("c"), Some("d")],
    [Some("a"), None],
    [Some("b"), Some("b")],
];

/// Builds one of two indices, which map `mixed` to different types.
fn index(number: usize) -> ShardSearcher {
    let mapping = json!({"properties": {
        "id": {"type": "long"}, "keyword": {"type": "keyword"}, "words": {"type": "text", "fielddata": true}, "ip": {"type": "ip"},
        "flat": {"type": "flat_object"}, "floats": {"type": "float"}, "mixed": {"type": (["long", "double"][number])}
    }});
    let mut shard = open(
        Mapping::parse(&mapping, &MappingRules::default()).unwrap(),
        |schema, writer| {
            for (at, word) in SEGMENTS.as_flattened().iter().enumerate() {
                let id = at * 2 + number;
                let document = word.map_or(json!({"id": id}), |word| {
                let code = f64::from(word.as_bytes()[0] - b'a');
                json!({
                    "id": id, "keyword": word, "words": word, "ip": format!("10.0.0.{code}"), "flat": {"x": word},
                    "floats": [0.1, code + 0.7], "mixed": code - 1.5
                })
            });
                index_document(schema, writer, id, &document);
                if at % 2 == 1 {
                    writer.commit().unwrap();
                }
            }
        },
    );
    shard.shard.index = format!("index-{number}");
    shard
}

fn sort_values(shards: &[ShardSearcher], body: &Value) -> Vec<Value> {
    let source = SearchSource::parse(body).unwrap();
    let results = shards
        .iter()
        .map(|shard| query_phase(shard, &source, 0, &Settings::new()).unwrap())
        .collect();
    reduce(results, &source)
        .top_docs
        .iter()
        .map(|top_doc| top_doc.sort.iter().map(SortValue::to_json).collect())
        .collect()
}

fn assert_pages(shards: &[ShardSearcher], mut body: Value) {
    body["size"] = 100.into();
    let all = sort_values(shards, &body);
    assert_eq!(all.len(), 16);
    for (at, hit) in all.iter().enumerate() {
        body["search_after"] = hit.clone();
        assert_eq!(sort_values(shards, &body), all[at + 1..], "{body}");
    }
}

#[test]
fn search_after_any_hit_returns_exactly_the_following_hits() {
    let shards = [index(0), index(1)];
    let plain = [
        "keyword", "words", "ip", "flat.x", "_index", "_id", "floats", "mixed",
    ]
    .map(|field| (field, json!({})));
    let with_options = [
        ("keyword", json!({"missing": "b"})),
        ("words", json!({"missing": "bb"})),
        ("floats", json!({"mode": "sum"})),
        ("floats", json!({"mode": "avg"})),
    ];
    for (field, options) in plain.into_iter().chain(with_options) {
        for (order, missing) in [
            ("asc", "_last"),
            ("asc", "_first"),
            ("desc", "_last"),
            ("desc", "_first"),
        ] {
            let mut options = options.as_object().unwrap().clone();
            options.insert("order".into(), order.into());
            options.entry("missing").or_insert(missing.into());
            assert_pages(&shards, json!({"sort": [{field: options}, "id"]}));
            // `min_score` forces a scan of every match.
            assert_pages(
                &shards,
                json!({"sort": ["_score", {field: options}, "id"], "min_score": 0}),
            );
        }
    }
}
