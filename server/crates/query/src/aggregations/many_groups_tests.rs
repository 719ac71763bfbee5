//! The methods for many groups give exactly what the general ones do: the same ties, error bounds
//! and last digits of sums.

use super::aggregating::Aggregating;
use super::memory::Memory;
use super::{Limits, Rendered};
use crate::query::QueryContext;
use crate::tests::fast_paths::Random;
use crate::tests::searches::{LOW_THRESHOLDS, index_document, open};
use crate::{SearchSource, query_phase};
use serde_json::{Map, Value, json};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::Ipv6Addr;
use tandem_common::Settings;
use tandem_common::hash::mix64;
use tandem_index::searcher::{ShardSearcher, Thresholds};
use tandem_mapping::{Mapping, MappingRules};

const FIELDS: [(&str, &str); 8] = [
    ("wide", "long"),
    ("unique", "long"),
    ("optional", "long"),
    ("sizes", "long"),
    ("price", "double"),
    ("word", "keyword"),
    ("tags", "keyword"),
    ("address", "ip"),
];
const ORDERS: [&str; 11] = [
    "_count",
    "_key",
    "sum",
    "avg.value",
    "min",
    "max",
    "stats.count",
    "stats[avg]",
    "stats.variance",
    "distinct",
    "count",
];
const GENERAL: Thresholds = Thresholds {
    hashed_combinations_min: u64::MAX,
    ranked_keys_min: u64::MAX,
    ..UNPARTITIONED
};
const UNPARTITIONED: Thresholds = Thresholds {
    partitioned_keys_min: u64::MAX,
    ..LOW_THRESHOLDS
};
/// Three partitions, whatever the matches and the load.
const PARTITIONED: Thresholds = Thresholds {
    slice_matches_min: 1,
    ..LOW_THRESHOLDS
};

fn document(random: &mut Random, number: usize) -> Value {
    let mut skewed = |end: u64| random.below(end).min(random.below(end));
    let sizes: Vec<u64> = (0..skewed(5)).map(|_| skewed(90)).collect();
    let tags: Vec<String> = (0..skewed(5))
        .map(|_| format!("tag {}", skewed(60)))
        .collect();
    let optional = (skewed(3) == 0).then(|| skewed(400));
    json!({
        "number": number,
        "wide": mix64(skewed(500)).cast_signed(),
        "unique": mix64(skewed(20_000)).cast_signed(),
        "optional": optional,
        "sizes": sizes,
        "price": skewed(700) as f64 / 10.0 - 20.0,
        "word": format!("word {}", skewed(300)),
        "tags": tags,
        "address": format!("2001:{}::{}", 1 + skewed(20), 1 + skewed(30)),
    })
}

fn documents(seed: u64) -> Vec<Value> {
    let random = &mut Random(seed);
    (0..1_500).map(|number| document(random, number)).collect()
}

/// Returns a shard of three segments.
fn shard(documents: &[Value]) -> ShardSearcher {
    let fields = FIELDS.into_iter().chain([("number", "long")]);
    let properties: Map<String, Value> = fields
        .map(|(name, kind)| (name.to_owned(), json!({"type": kind})))
        .collect();
    open(
        Mapping::parse(&json!({"properties": properties}), &MappingRules::default()).unwrap(),
        |schema, writer| {
            for (number, document) in documents.iter().enumerate() {
                index_document(schema, writer, number, document);
                if [1_100, 1_450].contains(&number) {
                    writer.commit().unwrap();
                }
            }
        },
    )
}

/// Returns `terms` or `multi_terms` with random keys, order and limits.
fn top_groups(random: &mut Random) -> Value {
    let mut keys = Vec::new();
    for _ in 0..=random.below(3) {
        let (field, _) = *random.of(&FIELDS);
        keys.push(if field == "optional" && random.below(2) == 0 {
            json!({"field": field, "missing": 7})
        } else {
            json!({"field": field})
        });
    }
    let (kind, body) = if keys.len() == 1 {
        ("terms", keys.remove(0))
    } else {
        ("multi_terms", json!({"terms": keys}))
    };
    with_order_and_limits(random, kind, body)
}

fn with_order_and_limits(random: &mut Random, kind: &str, mut body: Value) -> Value {
    let mut order = Vec::new();
    for _ in 0..=random.below(2) {
        let by = *random.of(&ORDERS);
        let direction = *random.of(&["asc", "desc"]);
        order.push(json!({by: direction}));
    }
    let least = *random.of(&[0, 1, 1, 1, 2]);
    body["order"] = order.into();
    body["size"] = json!(random.of(&[1, 4, 30]));
    body["min_doc_count"] = json!(least);
    body["shard_min_doc_count"] = json!(least);
    body["show_term_doc_count_error"] = true.into();
    let below = json!({
        "sum": {"sum": {"field": "price"}},
        "avg": {"avg": {"field": "optional"}},
        "min": {"min": {"field": "optional"}},
        "max": {"max": {"field": "price"}},
        "stats": {"extended_stats": {"field": "sizes"}},
        "distinct": {"cardinality": {"field": "word"}},
        "count": {"value_count": {"field": "tags"}},
        "inner": {"terms": {"field": "wide", "size": 1}},
    });
    json!({kind: body, "aggs": below})
}

/// Returns the response of `copies` equal shards. Error bounds need more than one.
fn response(shard: &ShardSearcher, body: &Value, copies: usize) -> Value {
    let source = SearchSource::parse(body).unwrap();
    let partials = query_phase(shard, &source, 0, &Settings::new())
        .unwrap()
        .aggregations
        .unwrap();
    let aggregations = source.aggregations.as_ref().unwrap();
    let merged = aggregations.merge(vec![partials; copies]).unwrap();
    let answers = aggregations
        .reduce(
            merged,
            Limits::without_memory_limit(),
            &source.resolved.scripts,
        )
        .unwrap()
        .0;
    json!(Rendered {
        part: answers.as_slice(),
        typed_keys: false
    })["top"]
        .take()
}

#[test]
fn nightly_random_top_groups_are_those_of_the_general_methods() {
    let documents = documents(1);
    let random = &mut Random(2);
    let fast = shard(&documents);
    let mut general = shard(&documents);
    general.thresholds = &GENERAL;
    for _ in 0..100 {
        let mut top = top_groups(random);
        if random.below(4) == 0 {
            top = json!({"histogram": {"field": "number", "interval": 600}, "aggs": {"top": top}});
        }
        let body = json!({"size": 0, "query": {"range": {"number": {"gte": random.below(1_400)}}}, "aggs": {"top": top}});
        assert_eq!(
            response(&fast, &body, 2),
            response(&general, &body, 2),
            "{body}"
        );
    }
}

fn is_partitionable(shard: &ShardSearcher, body: &Value) -> bool {
    let source = SearchSource::parse(body).unwrap();
    let settings = Settings::new();
    let context = QueryContext::of(shard, &settings, 0, &source);
    let memory = Memory::new(Limits::without_memory_limit());
    let aggregating =
        Aggregating::new(source.aggregations.as_ref().unwrap(), context, &memory).unwrap();
    aggregating.is_partitionable() && !aggregating.is_sliceable()
}

#[test]
fn partitions_of_the_keys_give_the_top_groups_of_one_thread() {
    let mut documents = documents(4);
    let random = &mut Random(5);
    for document in documents.iter_mut().step_by(9) {
        document["address"] = Value::Null;
    }
    let mut partitioned = shard(&documents);
    let mut whole = shard(&documents);
    (partitioned.thresholds, whole.thresholds) = (&PARTITIONED, &UNPARTITIONED);
    let keys = [
        json!({"field": "wide"}),
        json!({"field": "unique"}),
        json!({"field": "optional", "missing": 7}),
        json!({"field": "sizes", "shard_size": 12}),
        json!({"field": "price"}),
        json!({"field": "address"}),
        json!({"field": "address", "missing": "2001:1::1"}),
    ];
    for key in keys.iter().cycle().take(42) {
        let mut top = with_order_and_limits(random, "terms", key.clone());
        top["terms"]["size"] = json!(1 + random.below(10));
        top["terms"]["min_doc_count"] = json!(1 + random.below(2));
        top["aggs"].as_object_mut().unwrap().remove("inner");
        let body = json!({"size": 0, "query": {"range": {"number": {"gte": random.below(1_000)}}}, "aggs": {"top": top}});
        assert!(is_partitionable(&partitioned, &body), "{body}");
        for copies in [1, 2] {
            assert_eq!(
                response(&partitioned, &body, copies),
                response(&whole, &body, copies),
                "{body}"
            );
        }
    }
    let rounded =
        json!({"terms": {"field": "wide"}, "aggs": {"sum": {"sum": {"field": "unique"}}}});
    assert!(!is_partitionable(
        &partitioned,
        &json!({"aggs": {"top": rounded}})
    ));
}

#[test]
fn the_top_pairs_of_an_address_and_a_number_are_counted_across_segments_and_tie_by_key() {
    let documents = documents(3);
    let mut counts = BTreeMap::<(Ipv6Addr, u64), u64>::new();
    for document in &documents {
        let address = document["address"].as_str().unwrap().parse().unwrap();
        *counts
            .entry((address, document["optional"].as_u64().unwrap_or(7)))
            .or_default() += 1;
    }
    let mut expected: Vec<_> = counts.into_iter().collect();
    expected.sort_by_key(|(_, count)| Reverse(*count));
    let others: u64 = expected.split_off(40).iter().map(|(_, count)| count).sum();
    let pairs =
        json!({"terms": [{"field": "address"}, {"field": "optional", "missing": 7}], "size": 40});
    let found = response(
        &shard(&documents),
        &json!({"size": 0, "aggs": {"top": {"multi_terms": pairs}}}),
        1,
    );
    let shown: Vec<Value> = found["buckets"]
        .as_array()
        .unwrap()
        .iter()
        .map(|bucket| json!([bucket["key"], bucket["doc_count"]]))
        .collect();
    let expected: Vec<Value> = expected
        .iter()
        .map(|((address, number), count)| json!([[address.to_string(), number], count]))
        .collect();
    assert_eq!(shown, expected);
    assert_eq!(found["sum_other_doc_count"], others);
}
