//! Searches whose queries expand to many terms or to nearest neighbors, and use them in several
//! places.

use super::searches::{index_document, open};
use crate::expansions::ExpansionKey;
use crate::{Expansions, Hit, SearchSource, fetch_phase, query_phase, reduce};
use serde_json::{Value, json};
use tandem_common::Settings;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::{Mapping, MappingRules};

fn shard_with(properties: &Value, documents: impl Iterator<Item = Value>) -> ShardSearcher {
    let mapping =
        Mapping::parse(&json!({"properties": properties}), &MappingRules::default()).unwrap();
    open(mapping, |schema, writer| {
        documents
            .enumerate()
            .for_each(|(number, document)| index_document(schema, writer, number, &document))
    })
}

fn search(shard: &ShardSearcher, source: &SearchSource) -> Vec<Hit> {
    let settings: Settings = serde_json::from_value(json!({"index.knn": "true"})).unwrap();
    let found = query_phase(shard, source, 0, &settings).unwrap();
    fetch_phase(
        shard,
        source,
        &reduce(vec![found], source).top_docs,
        0,
        &settings,
    )
    .unwrap()
}

#[test]
fn all_uses_of_a_query_share_one_expansion() {
    let properties = json!({"title": {"type": "text"}, "brand": {"type": "keyword"}, "v": {"type": "knn_vector", "dimension": 2}});
    let documents = (0..6).map(|number| json!({"title": "red jacket", "brand": format!("b{}", number % 3), "v": [number, 1]}));
    let shard = shard_with(&properties, documents);
    let queries = json!([
        {"match": {"title": {"query": "jakcet", "fuzziness": "AUTO", "_name": "fuzzy"}}},
        {"wildcard": {"title": {"value": "*ack*", "_name": "infix"}}},
        {"match_phrase_prefix": {"title": {"query": "red ja", "_name": "phrase"}}},
        {"knn": {"v": {"vector": [0, 1], "k": 3}}},
    ]);
    for query in [
        json!({"bool": {"should": queries}}),
        json!({"hybrid": {"queries": queries}}),
    ] {
        let body = json!({
            "query": query,
            "post_filter": {"term": {"brand": "b1"}},
            "aggs": {"brands": {"terms": {"field": "brand"}}},
            "highlight": {"fields": {"title": {}}},
            "collapse": {"field": "brand", "inner_hits": {"name": "all"}},
        });
        let source = SearchSource::parse(&body).unwrap();
        let hits = search(&shard, &source);
        assert_eq!(
            hits.iter()
                .map(|hit| hit.matched_queries.len())
                .collect::<Vec<_>>(),
            [3]
        );
        let (_, group) = source.group_searches(&hits[0]).unwrap().remove(0);
        assert_eq!(group.expansions.count(), 4);
        assert_eq!(search(&shard, &group).len(), 2);
        assert_eq!(source.expansions.count(), 4);
        assert!(source.fetch_reuses_expansions());
    }
}

#[test]
fn an_expansion_is_kept_for_its_searcher_if_it_fits() {
    let shards = [0, 1].map(|_| shard_with(&json!({}), std::iter::empty()));
    let expansions = Expansions::default();
    let get = |shard: usize, value: usize| {
        let key = ExpansionKey::Query {
            address: 0,
            scope: None,
            now_millis: 0,
        };
        *expansions
            .get::<usize, ()>(&shards[shard], key, |value| *value << 20, || Ok(value))
            .unwrap()
    };
    assert_eq!(
        [get(0, 1), get(0, 2), get(1, 99), get(1, 3), get(1, 4)],
        [1, 1, 99, 3, 3]
    );
}

#[test]
fn a_pattern_finds_the_same_documents_before_and_after_its_terms_are_listed() {
    let words = |number: usize| format!("x{number}y all{}z", number % 4);
    let documents =
        (0..1_100).map(|number| json!({"text": words(number), "keyword": words(number)}));
    let shard = shard_with(
        &json!({"text": {"type": "text"}, "keyword": {"type": "keyword"}}),
        documents,
    );
    for field in ["text", "keyword"] {
        for infix in ["1", "23", "3y", "l2", "yx", "1", "23", "3y"] {
            let query =
                crate::Query::parse(&json!({"wildcard": {field: format!("*{infix}*")}})).unwrap();
            let expected = (0..1_100)
                .filter(|number| words(*number).contains(infix))
                .count() as u64;
            assert_eq!(
                crate::count(&shard, Some(&query), 0).unwrap(),
                expected,
                "{field} {infix}"
            );
        }
    }
}

#[test]
fn only_a_wildcard_field_ignores_the_case_of_accented_letters() {
    let documents = ["\u{c9}COLE", "\u{e9}cole", "ecole"]
        .into_iter()
        .map(|text| json!({"wild": text, "keyword": text}));
    let shard = shard_with(
        &json!({"wild": {"type": "wildcard"}, "keyword": {"type": "keyword"}}),
        documents,
    );
    for (kind, value) in [
        ("term", "\u{e9}cole"),
        ("prefix", "\u{c9}c"),
        ("wildcard", "*\u{e9}c?le"),
    ] {
        for (field, expected) in [("wild", 2), ("keyword", 1)] {
            let source = SearchSource::parse(
                &json!({"query": {kind: {field: {"value": value, "case_insensitive": true}}}}),
            )
            .unwrap();
            assert_eq!(search(&shard, &source).len(), expected, "{kind} {field}");
        }
    }
}
