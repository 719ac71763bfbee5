//! Merging the partial results of several shards, in any order and grouping, gives the result of
//! one shard with all the documents.

use super::{Limits, Partial, from_wire, to_wire};
use crate::tests::searches::{index_document, open};
use crate::{SearchSource, query_phase};
use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use serde_json::{Value, json};
use tandem_common::Settings;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::{Mapping, MappingRules};

fn shard<'d>(documents: impl Iterator<Item = (usize, &'d Value)>) -> ShardSearcher {
    let mapping = json!({"properties": {
        "k": {"type": "keyword"}, "n": {"type": "long"}, "f": {"type": "double"}, "d": {"type": "date"}, "ip": {"type": "ip"},
        "at": {"type": "geo_point"}, "b": {"type": "boolean"}, "o": {"type": "nested", "properties": {"k": {"type": "keyword"}}}
    }});
    open(
        Mapping::parse(&mapping, &MappingRules::default()).unwrap(),
        |schema, writer| {
            for (position, (number, document)) in documents.enumerate() {
                index_document(schema, writer, number, document);
                if position % 5 == 4 {
                    writer.commit().unwrap();
                }
            }
        },
    )
}

/// Requests for every kind of result, sized so that no bucket is pruned.
fn requests() -> Vec<Value> {
    let inner = json!({"s": {"sum": {"field": "f"}}, "x": {"max": {"field": "n"}}});
    vec![
        json!({"t": {"terms": {"field": "k", "size": 100}, "aggs": inner}, "n": {"terms": {"field": "n", "size": 100, "order": {"_key": "desc"}}}}),
        json!({"h": {"histogram": {"field": "f", "interval": 2.5}, "aggs": inner}, "e": {"extended_stats": {"field": "f"}}}),
        json!({"d": {"date_histogram": {"field": "d", "calendar_interval": "month", "time_zone": "Europe/Berlin"}, "aggs": {
            "k": {"terms": {"field": "k", "size": 100}, "aggs": inner}, "c": {"cumulative_sum": {"buckets_path": "_count"}}}}}),
        json!({"r": {"range": {"field": "n", "ranges": [{"to": 3}, {"from": 2, "to": 7}, {"from": 7}]}, "aggs": inner}, "m": {"missing": {"field": "k"}}}),
        json!({"c": {"cardinality": {"field": "ip"}}, "p": {"percentiles": {"field": "n"}}, "w": {"weighted_avg": {
            "value": {"field": "f"}, "weight": {"field": "d"}}}, "b": {"geo_bounds": {"field": "at"}}}),
        json!({"m": {"multi_terms": {"terms": [{"field": "k"}, {"field": "b"}], "size": 100}}, "c": {"composite": {
            "size": 100, "sources": [{"k": {"terms": {"field": "k", "order": "desc"}}}, {"n": {"terms": {"field": "n", "missing_bucket": true}}}]}}}),
        json!({"o": {"nested": {"path": "o"}, "aggs": {"k": {"terms": {"field": "o.k", "size": 100}, "aggs": {"up": {"reverse_nested": {}, "aggs": inner}}}}},
            "f": {"filters": {"filters": {"a": {"term": {"k": "a"}}, "few": {"range": {"n": {"lt": 3}}}}, "other_bucket": true}, "aggs": inner}}),
    ]
}

fn document() -> impl Strategy<Value = Value> {
    let keys = prop::collection::vec(prop::sample::select(vec!["a", "b", "c", "dd", "é"]), 0..3);
    let numbers = prop::collection::vec(0_i64..10, 0..3);
    (keys, numbers, prop::option::of(-20_i32..20), 0_i64..40_000_000_000, prop::option::of(0_u8..8), prop::option::of(any::<bool>())).prop_map(
        |(keys, numbers, double, date, ip, flag)| {
            let mut document = json!({"k": keys, "n": numbers, "d": 1_700_000_000_000_i64 + date, "o": keys.iter().map(|key| json!({"k": key})).collect::<Value>()});
            if let Some(double) = double {
                document["f"] = (f64::from(double) / 3.0).into();
                document["at"] = json!({"lat": double, "lon": double * 5});
            }
            if let Some(ip) = ip {
                document["ip"] = format!("10.0.0.{ip}").into();
            }
            if let Some(flag) = flag {
                document["b"] = flag.into();
            }
            document
        },
    )
}

fn partials(shard: &ShardSearcher, source: &SearchSource) -> Vec<Partial> {
    let found = query_phase(shard, source, 0, &Settings::new())
        .unwrap()
        .aggregations
        .unwrap();
    let back = from_wire(&to_wire(&found).unwrap()).unwrap();
    assert_eq!(back, found, "a result survives the way between nodes");
    back
}

fn is_close(a: &Value, b: &Value) -> bool {
    match (a, b) {
        (Value::Number(a), Value::Number(b)) => {
            let a = a.as_f64().unwrap();
            let b = b.as_f64().unwrap();
            a == b || (a - b).abs() <= 1e-9 * a.abs().max(b.abs()).max(1.0)
        }
        (Value::Array(a), Value::Array(b)) => {
            a.len() == b.len() && a.iter().zip(b).all(|(a, b)| is_close(a, b))
        }
        (Value::Object(a), Value::Object(b)) => {
            a.len() == b.len()
                && a.iter()
                    .all(|(key, a)| b.get(key).is_some_and(|b| is_close(a, b)))
        }
        _ => a == b,
    }
}

#[test]
fn nightly_shards_merge_in_any_order_and_grouping() {
    let mut runner = TestRunner::new_with_rng(
        Config::with_cases(12),
        TestRng::from_seed(RngAlgorithm::ChaCha, &[7; 32]),
    );
    let cases = (
        prop::collection::vec((document(), 0_usize..4), 0..40),
        any::<bool>(),
    );
    let result = runner.run(&cases, |(documents, is_grouped)| {
        let whole = shard(documents.iter().map(|(document, _)| document).enumerate());
        let part = |wanted: usize| {
            shard(
                documents
                    .iter()
                    .enumerate()
                    .filter(|(_, (_, part))| *part == wanted)
                    .map(|(number, (document, _))| (number, document)),
            )
        };
        let parts: Vec<ShardSearcher> = (0..4).map(part).collect();
        for aggs in requests() {
            let source = SearchSource::parse(&json!({"size": 0, "aggs": aggs})).unwrap();
            let aggregations = source.aggregations.as_ref().unwrap();
            let shown = |partials| -> Value {
                let answers = aggregations
                    .reduce(
                        partials,
                        Limits::without_memory_limit(),
                        &source.resolved.scripts,
                    )
                    .unwrap()
                    .0;
                json!(super::Rendered {
                    part: answers.as_slice(),
                    typed_keys: true
                })
            };
            let expected = shown(aggregations.merge([partials(&whole, &source)]).unwrap());
            let each = parts.iter().map(|part| partials(part, &source));
            let merged = match is_grouped {
                true => {
                    let mut each = each.rev();
                    let pairs = [(each.next(), each.next()), (each.next(), each.next())];
                    let pairs = pairs.map(|(first, second)| {
                        aggregations.merge(first.into_iter().chain(second)).unwrap()
                    });
                    aggregations.merge(pairs).unwrap()
                }
                false => aggregations.merge(each).unwrap(),
            };
            let found = shown(merged);
            prop_assert!(
                is_close(&found, &expected),
                "{aggs}\n  one shard {expected}\n  several   {found}"
            );
        }
        Ok(())
    });
    result.unwrap();
}
