//! Searches over a small index, compared with the responses of OpenSearch 3.1, scores included.
//!
//! The scores follow from idf = ln(1 + (N - n + 0.5) / (n + 0.5)) and tf / (tf + 1.2 * (0.25 +
//! 0.75 * length / average)), N being the documents that have the field.

use super::recorded_searches::CASES;
use crate::*;
use serde_json::{Value, json};
use std::sync::Arc;
use tandem_analysis::AnalyzerRegistry;
use tandem_common::{IndexUuid, PrimaryTerm, Result, SeqNo, Settings, ShardId};
use tandem_index::index_document::IndexDocument;
use tandem_index::schema::{DocumentMeta, ShardSchema};
use tandem_index::searcher::{ShardSearcher, Thresholds};
use tandem_index::segment_writer::add_segment;
use tandem_mapping::{Mapping, MappingRules, ParseMode};
use tantivy::{Index, IndexWriter};

const NOW: i64 = 1_795_500_000_000;

fn shard() -> ShardSearcher {
    let mapping = json!({"properties": {"title": {"type": "text", "fields": {"raw": {"type": "keyword"}}}, "tag": {"type": "keyword"}, "n": {"type": "long"}, "i": {"type": "integer"}, "sh": {"type": "short"}, "f": {"type": "float"}, "h": {"type": "half_float"}, "db": {"type": "double"}, "b": {"type": "boolean"}, "d": {"type": "date"}, "en": {"type": "text", "analyzer": "english"}, "o": {"properties": {"x": {"type": "keyword"}}}}});
    let documents = [
        json!({"title": "The quick brown fox", "tag": ["a", "b"], "n": 1, "i": 3, "sh": 1, "f": 0.1, "h": 0.1, "db": 0.1, "b": true, "d": "2024-01-01", "en": "Running foxes run", "o": {"x": "u"}}),
        json!({"title": "quick lazy dog", "tag": "a", "n": 2, "i": 1, "f": 2.5, "b": false, "d": "2024-01-15T12:00:00Z", "en": "the dogs"}),
        json!({"title": "brown bear and brown dog", "tag": "c", "n": [3, 30], "b": [true, false], "d": "2024-02-01", "en": "fox"}),
        json!({"title": "nothing here", "n": 5, "f": -1, "h": 7, "db": 1e+20}),
        json!({"title": "quick quick quick filler filler filler filler filler filler filler filler filler filler filler filler filler filler filler filler filler filler filler filler filler filler filler filler filler filler filler filler filler filler ", "tag": "B"}),
        json!({"tag": "z", "n": -4}),
        json!({"title": "..."}),
    ];
    build(&mapping, &documents)
}

/// An index of several segments.
fn build(mapping: &Value, documents: &[Value]) -> ShardSearcher {
    build_without(mapping, documents, &[])
}

fn build_without(mapping: &Value, documents: &[Value], deleted: &[&str]) -> ShardSearcher {
    let mapping = Mapping::parse(mapping, &MappingRules::default()).unwrap();
    open(mapping, |schema, writer| {
        let numbered: Vec<_> = documents.iter().enumerate().collect();
        // The first segment is the smaller one, so that segment order differs from indexing order.
        let segments: [_; 2] = numbered.split_at(numbered.len().min(2)).into();
        for segment in segments.into_iter().filter(|segment| !segment.is_empty()) {
            add_segment(
                writer,
                segment
                    .iter()
                    .flat_map(|(number, document)| index_documents(schema, *number, document)),
            )
            .unwrap();
        }
        writer.commit().unwrap();
        for id in deleted {
            writer.delete_term(tantivy::Term::from_field_text(schema.id(), id));
        }
    })
}

/// Returns a searcher over the documents that `fill` writes.
pub(crate) fn open(
    mapping: Mapping,
    fill: impl FnOnce(&ShardSchema, &mut IndexWriter<IndexDocument>),
) -> ShardSearcher {
    let schema = Arc::new(ShardSchema::derive(Arc::new(mapping), None));
    let index = Index::create_in_ram(schema.tantivy().clone());
    let registry = AnalyzerRegistry::default();
    registry.register(index.tokenizers());
    registry.register(index.fast_field_tokenizer());
    registry
        .register_for_mapping(schema.mapping(), index.tokenizers())
        .unwrap();
    let mut writer: IndexWriter<IndexDocument> =
        index.writer_with_num_threads(1, 20_000_000).unwrap();
    fill(&schema, &mut writer);
    writer.commit().unwrap();
    let searcher = index.reader().unwrap().searcher();
    let checkpoint = SeqNo(searcher.num_docs() as i64 - 1);
    let shard = ShardId {
        index: "srch-s".to_owned(),
        index_uuid: IndexUuid("uuid".into()),
        shard: 0,
    };
    let mut searcher = ShardSearcher::new(shard, searcher, schema, checkpoint, Default::default());
    searcher.thresholds = &LOW_THRESHOLDS;
    searcher
}

/// With these, a few thousand documents reach every method of searching.
pub(crate) const LOW_THRESHOLDS: Thresholds = Thresholds {
    best_first_blocks: 1,
    parallel_documents_min: 50,
    parallel_hits_min: 4,
    cached_documents_min: 600,
    slice_matches_min: 600,
    slices_max: Some(3),
    stripe_blocks: 1,
    hashed_combinations_min: 1_000,
    ranked_keys_min: 8,
    partitioned_keys_min: 50,
    background_lookups_max: 20,
    documents_per_lookup: 2,
};

/// Indexes a document, preceded by its nested documents.
pub(crate) fn index_document(
    schema: &ShardSchema,
    writer: &mut IndexWriter<IndexDocument>,
    number: usize,
    document: &Value,
) {
    writer
        .run(
            index_documents(schema, number, document)
                .into_iter()
                .map(tantivy::indexer::UserOperation::Add),
        )
        .unwrap();
}

fn index_documents(schema: &ShardSchema, number: usize, document: &Value) -> Vec<IndexDocument> {
    let source = serde_json::to_vec(document).unwrap();
    let id = (number + 1).to_string();
    let parsed = schema
        .mapping()
        .parse_document(&id, &source, ParseMode::Strict)
        .unwrap();
    let meta = DocumentMeta {
        id: &id,
        routing: (number == 1).then_some("r"),
        seq_no: SeqNo(number as i64),
        op_term: PrimaryTerm(1),
        version: 1,
        source: source.into(),
    };
    schema.documents(parsed, meta)
}

/// Runs the query and fetch phases on one shard, and returns the result in the format of `CASES`.
fn run(shard: &ShardSearcher, body: &Value) -> Result<Value> {
    let source = SearchSource::parse(body)?;
    let found = query_phase(shard, &source, NOW, &Settings::new())?;
    let reduced = reduce(vec![found], &source);
    let hits = fetch_phase(shard, &source, &reduced.top_docs, NOW, &Settings::new())?;
    let shown = hits.into_iter().map(|hit| {
        let mut row = vec![json!(hit.id), json!(hit.score)];
        if !hit.sort.is_empty() {
            row.push(json!(hit.sort));
        }
        json!(row)
    });
    Ok(json!({"total": reduced.total, "max": reduced.max_score, "hits": shown.collect::<Vec<_>>()}))
}

/// Compares JSON values, with a tolerance for `f32` rounding and summation order.
fn is_close(a: &Value, b: &Value) -> bool {
    match (a, b) {
        (Value::Number(a), Value::Number(b)) => {
            let a = a.as_f64().unwrap();
            let b = b.as_f64().unwrap();
            a == b || (a - b).abs() < 1e-5
        }
        (Value::Array(a), Value::Array(b)) => {
            a.len() == b.len() && a.iter().zip(b).all(|(a, b)| is_close(a, b))
        }
        (Value::Object(a), Value::Object(b)) => {
            a.len() == b.len()
                && a.iter()
                    .all(|(key, a)| b.get(key).is_some_and(|b| is_close(a, b)))
        }
        // Long strings are truncated in the table.
        (Value::String(a), Value::String(b)) => {
            a == b || (b.len() == 20 && a.starts_with(b.as_str()))
        }
        _ => a == b,
    }
}

#[test]
fn hits_and_scores_match_opensearch() {
    let shard = shard();
    let mut wrong = Vec::new();
    for (body, expected) in CASES {
        let body: Value = serde_json::from_str(body).unwrap();
        let expected: Value = serde_json::from_str(expected).unwrap();
        let found = run(&shard, &body)
            .unwrap_or_else(|error| json!({"error": error.to_string(), "type": error.type_name()}));
        if !is_close(&found, &expected) {
            wrong.push(format!("{body}\n  expected {expected}\n  found    {found}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn deleted_documents_are_neither_found_nor_counted() {
    let shard = build_without(
        &json!({"properties": {"t": {"type": "text"}, "n": {"type": "long"}}}),
        &two_hundred(),
        &["3", "50", "199"],
    );
    for query in [
        json!({"match_all": {}}),
        json!({"match": {"t": "word"}}),
        json!({"range": {"n": {"gte": 0}}}),
    ] {
        for rest in [
            json!({"size": 200}),
            json!({"size": 0}),
            json!({"size": 200, "sort": ["n"]}),
            json!({"size": 200, "track_total_hits": 50}),
        ] {
            let mut body = rest.clone();
            body["query"] = query.clone();
            let found = run(&shard, &body).unwrap();
            assert_eq!(
                found["total"],
                if rest["track_total_hits"] == 50 {
                    50
                } else {
                    197
                },
                "{body}"
            );
            let hits = found["hits"].as_array().unwrap();
            assert_eq!(hits.len(), if rest["size"] == 0 { 0 } else { 197 });
            assert!(
                hits.iter()
                    .all(|hit| hit[0] != "3" && hit[0] != "50" && hit[0] != "199")
            );
        }
        let query = Query::parse(&query).unwrap();
        assert_eq!(count(&shard, Some(&query), NOW).unwrap(), 197);
    }
    assert_eq!(count(&shard, None, NOW).unwrap(), 197);
}

/// Returns documents with few distinct scores, so that many tie.
fn two_hundred() -> Vec<Value> {
    (0..200)
        .map(|number| {
            let words = ["word"].repeat(number * 7 % 5 + 1).join(" ");
            let others = ["other"].repeat(number * 3 % 4).join(" ");
            json!({"t": format!("{words} {others}"), "n": number % 17})
        })
        .collect()
}

#[test]
fn pruning_finds_the_same_hits_as_a_full_scan() {
    let shard = build(
        &json!({"properties": {"t": {"type": "text"}, "n": {"type": "long"}}}),
        &two_hundred(),
    );
    for query in [
        json!({"match": {"t": "word"}}),
        json!({"match": {"t": "word other"}}),
        json!({"match_all": {}}),
        json!({"match_phrase": {"t": "word other"}}),
    ] {
        for size in [1, 7, 40] {
            let all = run(
                &shard,
                &json!({"query": query, "size": size, "track_total_hits": true}),
            )
            .unwrap();
            let skipped = run(
                &shard,
                &json!({"query": query, "size": size, "track_total_hits": 10}),
            )
            .unwrap();
            assert_eq!(
                (&all["hits"], &all["max"]),
                (&skipped["hits"], &skipped["max"]),
                "{query} {size}"
            );
            assert_eq!(skipped["total"], 10);
        }
    }
}

#[test]
fn phrases_can_be_excluded() {
    let mut documents = two_hundred();
    documents
        .iter_mut()
        .take(10)
        .for_each(|document| document["t"] = json!("word alone"));
    let shard = build(
        &json!({"properties": {"t": {"type": "text"}, "n": {"type": "long"}}}),
        &documents,
    );
    let matching = |query: &Value| count(&shard, Some(&Query::parse(query).unwrap()), NOW).unwrap();
    let phrase = json!({"match_phrase": {"t": "word other"}});
    for must in [
        json!({"match_all": {}}),
        json!({"match": {"t": "word"}}),
        json!({"range": {"n": {"gte": 0}}}),
    ] {
        let without = matching(
            &json!({"bool": {"must": [must, {"bool": {"must": [must], "must_not": [phrase]}}]}}),
        );
        assert_eq!(without, 200 - matching(&phrase), "{must}");
    }
    assert_eq!(
        matching(
            &json!({"query_string": {"query": "word NOT \"word other\"", "default_field": "t"}})
        ),
        200 - matching(&phrase)
    );
}

#[test]
fn pages_follow_one_another() {
    let shard = build(
        &json!({"properties": {"t": {"type": "text"}, "n": {"type": "long"}}}),
        &two_hundred(),
    );
    let sort = json!([{"n": "desc"}, "_doc"]);
    let whole = run(&shard, &json!({"size": 200, "sort": sort})).unwrap();
    let mut paged: Vec<Value> = Vec::new();
    loop {
        let mut body = json!({"size": 33, "sort": sort});
        if let Some(last) = paged.last() {
            body["search_after"] = last[2].clone();
        }
        let page = run(&shard, &body).unwrap();
        match page["hits"].as_array().unwrap() {
            hits if hits.is_empty() => break,
            hits => paged.extend(hits.iter().cloned()),
        }
    }
    assert_eq!(json!(paged), whole["hits"]);
}

#[test]
fn hits_include_the_requested_parts() {
    let shard = shard();
    let show = |body: Value| {
        let source = SearchSource::parse(&body).unwrap();
        let reduced = reduce(
            vec![query_phase(&shard, &source, NOW, &Settings::new()).unwrap()],
            &source,
        );
        serde_json::to_value(
            fetch_phase(&shard, &source, &reduced.top_docs, NOW, &Settings::new())
                .unwrap()
                .remove(0),
        )
        .unwrap()
    };
    let hit = show(
        json!({"query": {"ids": {"values": ["2"]}}, "version": true, "seq_no_primary_term": true, "_source": ["n", "tag"],
        "docvalue_fields": ["tag", {"field": "d", "format": "yyyy-MM-dd"}, "i", "b", "nothing"]}),
    );
    assert_eq!(
        (&hit["version"], &hit["seq_no"], &hit["primary_term"]),
        (&json!(1), &json!(1), &json!(1))
    );
    assert_eq!((&hit["id"], &hit["routing"]), (&json!("2"), &json!("r")));
    assert_eq!(hit["source"], json!({"tag": "a", "n": 2}));
    assert_eq!(
        hit["fields"],
        json!({"tag": ["a"], "d": ["2024-01-15"], "i": [1], "b": [false]})
    );
    let hit = show(
        json!({"query": {"bool": {"should": [{"match": {"title": {"query": "lazy", "_name": "lazy"}}},
        {"match_phrase": {"title": {"query": "brown fox", "_name": "phrase"}}}, {"range": {"d": {"lt": "now", "_name": "past"}}},
        {"constant_score": {"filter": {"term": {"tag": {"value": "a", "_name": "as"}}}}}], "must_not": [{"ids": {"values": ["2"], "_name": "not"}}]}}}),
    );
    assert_eq!(
        (&hit["id"], &hit["matched_queries"]),
        (
            &json!("1"),
            &json!([["as", 0.0], ["phrase", 0.0], ["past", 0.0]])
        )
    );
    let hit = show(json!({"query": {"ids": {"values": ["1"]}}, "stored_fields": "_none_"}));
    assert_eq!(
        (&hit["id"], &hit["source"], &hit["version"]),
        (&json!(""), &json!(null), &json!(null))
    );
    let error = SearchSource::parse(&json!({"docvalue_fields": ["title"]})).and_then(|source| {
        let found = query_phase(&shard, &source, NOW, &Settings::new())?;
        fetch_phase(&shard, &source, &found.top_docs, NOW, &Settings::new())
    });
    assert_eq!(error.unwrap_err().type_name(), "illegal_argument_exception");
}

#[test]
fn a_shard_may_stop_early() {
    let shard = build(
        &json!({"properties": {"t": {"type": "text"}, "n": {"type": "long"}}}),
        &two_hundred(),
    );
    let source = SearchSource::parse(&json!({"terminate_after": 5, "size": 3})).unwrap();
    let found = query_phase(&shard, &source, NOW, &Settings::new()).unwrap();
    assert_eq!(
        (found.terminated_early, found.total, found.top_docs.len()),
        (true, Some(5), 3)
    );
    let mut settings = Settings::new();
    settings.set("index.max_result_window", "5");
    let source = SearchSource::parse(&json!({"from": 3, "size": 3})).unwrap();
    let error = query_phase(&shard, &source, NOW, &settings)
        .unwrap_err()
        .to_string();
    assert!(error.starts_with("Result window is too large, from + size must be less than or equal to: [5] but was [6]."), "{error}");
}
