//! Checks that dynamic pruning changes no hit.
//!
//! Each random search is compared with two that prune nothing. One has room for all matches, and
//! must begin with exactly the same hits and scores. The other is a scan by tantivy's scorers,
//! which `terminate_after` forces. It sums in another order, so scores may round otherwise.

use super::fast_paths::{Random, search, with};
use super::searches::{index_document, open};
use crate::{SearchSource, SortValue, TopDoc, query_phase};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use tandem_common::Settings;
use tandem_index::searcher::{ShardSearcher, Thresholds};
use tandem_mapping::{Mapping, MappingRules};

/// Returns words whose frequencies fall as in natural language.
fn text(random: &mut Random, words: u64) -> String {
    let word = |_| {
        let end = 2 << random.below(8);
        format!("word{}", random.below(end))
    };
    (0..words).map(word).collect::<Vec<_>>().join(" ")
}

/// Each segment has a number of documents and a maximum text length, so that its average length is
/// not that of the shard.
fn shard(random: &mut Random, segments: &[(usize, u64)]) -> ShardSearcher {
    let mapping = json!({"properties": {
        "title": {"type": "text"}, "body": {"type": "text"}, "plain": {"type": "text", "norms": false}, "tag": {"type": "keyword"},
        "id": {"type": "long"}, "sales": {"type": "long"}, "time": {"type": "date"}, "flag": {"type": "boolean"},
        "rank": {"type": "rank_feature"}, "topics": {"type": "rank_features"}}});
    open(
        Mapping::parse(&mapping, &MappingRules::default()).unwrap(),
        |schema, writer| {
            let mut first = 0;
            for &(count, length_max) in segments {
                // As after a merge, the oldest documents are not the first.
                for number in (0..count).map(|at| first + (at + count / 2) % count) {
                    let [title, body] = [3, length_max].map(|end| 1 + random.below(end));
                    let mut document = json!({"id": number, "time": 1_700_000_000_000 + number as u64 * 1_000, "title": text(random, title),
                    "body": text(random, body), "tag": text(random, 1), "flag": random.below(3) == 0});
                    if random.below(4) == 0 {
                        let more = json!({"plain": text(random, body), "sales": 1_000 / (1 + random.below(1_000)),
                        "rank": 1 + random.below(100), "topics": {"a": 1 + random.below(9)}});
                        document = with(&document, more);
                    }
                    index_document(schema, writer, number, &document);
                }
                first += count;
                writer.commit().unwrap();
            }
            for _ in 0..first / 20 {
                writer.delete_term(tantivy::Term::from_field_text(
                    schema.id(),
                    &random.below(first as u64).to_string(),
                ));
            }
        },
    )
}

fn leaf(random: &mut Random) -> Value {
    let field = *random.of(&["title", "body", "body", "plain"]);
    let length = *random.of(&[1, 2, 3, 5, 15, 50]);
    let words = text(random, length);
    let pair = text(random, 2);
    let boost = *random.of(&[1.0, 1.0, 0.3, 4.0, 0.0]);
    let minimum = *random.of(&["1", "1", "2", "30%", "75%", "100%"]);
    match random.below(17) {
        0..3 => {
            json!({"match": {field: {"query": words, "boost": boost, "minimum_should_match": minimum}}})
        }
        3..6 => {
            json!({"multi_match": {"query": words, "fields": ["title^3", "body"], "tie_breaker": random.of(&[0.0, 0.3, 1.0]),
            "type": random.of(&["best_fields", "most_fields", "cross_fields", "bool_prefix"]), "minimum_should_match": minimum}})
        }
        6 => {
            json!({"multi_match": {"query": pair, "fields": ["title^2", "body"], "operator": "and",
            "type": random.of(&["best_fields", "cross_fields", "phrase", "phrase_prefix"])}})
        }
        7 | 8 => {
            json!({"match_phrase": {field: {"query": text(random, length.clamp(2, 3)), "slop": random.of(&[0, 0, 2]), "boost": boost}}})
        }
        9 => json!({"match": {field: {"query": pair, "fuzziness": 1}}}),
        10 => json!({"combined_fields": {"query": pair, "fields": ["title^2", "body"]}}),
        11 => json!({"rank_feature": {"field": random.of(&["rank", "topics.a"]), "boost": boost}}),
        12 => {
            json!({"distance_feature": {"field": "time", "origin": 1_700_000_000_000 + random.below(9_000_000), "pivot": "5m"}})
        }
        13 => json!({"intervals": {field: {"match": {"query": pair, "max_gaps": 2}}}}),
        14 => json!({"term": {"flag": true}}),
        _ => filter(random),
    }
}

fn filter(random: &mut Random) -> Value {
    match random.below(4) {
        0 => json!({"term": {"tag": text(random, 1)}}),
        1 => json!({"range": {"id": {"gte": random.below(1_000)}}}),
        2 => json!({"exists": {"field": "sales"}}),
        _ => json!({"prefix": {"title": "word1"}}),
    }
}

fn function(random: &mut Random) -> Value {
    let mut function = match random.below(7) {
        0..3 => {
            json!({"field_value_factor": {"field": "sales", "missing": 2, "modifier": random.of(&["none", "log1p", "reciprocal"])}})
        }
        3 | 4 => json!({"gauss": {"id": {"origin": random.below(5_000), "scale": 2_000}}}),
        5 => json!({"script_score": {"script": "_score + doc['id'].value % 3"}}),
        _ => json!({}),
    };
    function["weight"] = json!(random.of(&[1.0, 0.5, 3.0]));
    if random.below(3) == 0 {
        function["filter"] = filter(random);
    }
    function
}

fn query(random: &mut Random, depth: u64) -> Value {
    if depth == 0 {
        return leaf(random);
    }
    let inner = |random: &mut Random| {
        let depth = random.below(depth);
        query(random, depth)
    };
    match random.below(9) {
        0 => json!({"bool": {"must": inner(random), "should": [inner(random), leaf(random)]}}),
        1 => json!({"bool": {"must": inner(random), "filter": leaf(random)}}),
        2 => json!({"bool": {"should": [inner(random), leaf(random)], "must_not": leaf(random)}}),
        3 => {
            json!({"bool": {"should": [inner(random), leaf(random), leaf(random)], "filter": filter(random),
            "minimum_should_match": random.below(3)}})
        }
        4 => {
            json!({"dis_max": {"queries": [inner(random), leaf(random)], "tie_breaker": random.of(&[0.0, 0.5])}})
        }
        5 => {
            json!({"boosting": {"positive": inner(random), "negative": filter(random), "negative_boost": 0.5, "boost": 2}})
        }
        6 | 7 => {
            json!({"function_score": {"query": inner(random), "functions": [function(random), function(random)],
            "score_mode": random.of(&["multiply", "sum", "avg", "max", "min", "first"]), "boost": random.of(&[1, 2]),
            "boost_mode": random.of(&["multiply", "multiply", "sum", "avg", "max", "min", "replace"])}})
        }
        _ => leaf(random),
    }
}

fn hits(top_docs: &[TopDoc]) -> Vec<(i64, f32)> {
    top_docs
        .iter()
        .map(|top_doc| (top_doc.seq_no, top_doc.score.unwrap()))
        .collect()
}

fn compare_searches(seed: u64, segments: &[(usize, u64)], queries: usize) {
    let random = &mut Random(seed);
    let mut shard = shard(random, segments);
    // The low thresholds of tests would leave phrases and scripts to the search on two threads,
    // which prunes nothing.
    shard.thresholds = &Thresholds::DEFAULT;
    for _ in 0..queries {
        let depth = random.below(3);
        let mut body =
            json!({"query": query(random, depth), "size": 10_000, "track_total_hits": true});
        let has_sort = random.below(3) == 0;
        if has_sort {
            body["sort"] = json!(["_score", {"tag": "desc"}, "id"]);
        }
        if random.below(8) == 0 {
            body["min_score"] = json!(0.777);
        }
        let all = search(&shard, &body);
        let scanned = search(&shard, &with(&body, json!({"terminate_after": 1_000_000})));
        assert_eq!(
            (all.total, all.top_docs.len()),
            (scanned.total, scanned.top_docs.len()),
            "seed {seed}: {body}"
        );
        let unpruned = hits(&all.top_docs);
        let expected: BTreeMap<i64, f32> = hits(&scanned.top_docs).into_iter().collect();
        for (seq_no, score) in &unpruned {
            let expected = expected.get(seq_no);
            assert!(
                expected.is_some_and(|other| (score - other).abs() <= other * 1e-5),
                "seed {seed}: {body}: {score}, not {expected:?}"
            );
        }
        for tracked in [json!(false), json!(300), json!(true)] {
            let size = *random.of(&[1_usize, 10, 10, 60]);
            let body = with(&body, json!({"size": size, "track_total_hits": tracked}));
            let mut pages = unpruned.chunks(size);
            let found = search(&shard, &body);
            assert_eq!(
                hits(&found.top_docs),
                pages.next().unwrap_or_default(),
                "seed {seed}: {body}"
            );
            assert!(
                tracked != true || found.total == all.total,
                "seed {seed}: {body}"
            );
            if has_sort && let Some(last) = found.top_docs.last() {
                let body = with(
                    &body,
                    json!({"search_after": last.sort.iter().map(SortValue::to_json).collect::<Value>()}),
                );
                assert_eq!(
                    hits(&search(&shard, &body).top_docs),
                    pages.next().unwrap_or_default(),
                    "seed {seed}: {body}"
                );
            }
        }
    }
}

#[test]
fn pruned_and_unpruned_searches_give_the_same_hits() {
    compare_searches(0, &[(1_100, 8), (200, 40)], 50);
}

#[test]
fn ci_pruned_and_unpruned_searches_give_the_same_hits_across_windows() {
    compare_searches(1, &[(8_500, 10), (700, 4), (500, 90)], 70);
}

#[test]
fn nightly_pruned_and_unpruned_searches_give_the_same_hits_for_many_seeds() {
    for seed in 2..8 {
        compare_searches(seed, &[(4_700, 12), (600, 60), (30, 5)], 200);
    }
}

#[test]
fn a_function_fails_on_a_match_that_could_not_compete() {
    let mapping = json!({"properties": {"text": {"type": "text"}, "n": {"type": "long"}}});
    let shard = open(
        Mapping::parse(&mapping, &MappingRules::default()).unwrap(),
        |schema, writer| {
            (0..600).for_each(|number| {
                index_document(
                    schema,
                    writer,
                    number,
                    &json!({"text": "fox", "n": 600 - number}),
                )
            });
            index_document(schema, writer, 600, &json!({"text": "fox and owl"}));
        },
    );
    let run = |query: Value| {
        query_phase(
            &shard,
            &SearchSource::parse(&json!({"query": query})).unwrap(),
            0,
            &Settings::new(),
        )
    };
    let scored = json!({"function_score": {"query": {"match": {"text": "fox"}}, "field_value_factor": {"field": "n"}}});
    assert!(run(json!({"bool": {"must": scored, "must_not": {"match": {"text": "owl"}}}})).is_ok());
    assert!(
        run(scored).is_err_and(|error| error.to_string().contains("Missing value for field [n]"))
    );
}
