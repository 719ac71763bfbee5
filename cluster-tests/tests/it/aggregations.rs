//! The paths of aggregations that work on ordinals and block bounds answer as the general one,
//! which a script forces.

use crate::NODE;
use serde_json::{Value, json};
use tandem_cluster_tests::process::TestNode;

/// Replaces each field by a script that gives its values.
fn scripted(request: &Value) -> Value {
    match request {
        Value::Array(items) => items.iter().map(scripted).collect(),
        Value::Object(fields) => {
            let mut copy: serde_json::Map<_, _> = fields
                .iter()
                .map(|(key, value)| (key.clone(), scripted(value)))
                .collect();
            if fields.contains_key("field") {
                copy.insert("script".to_owned(), json!("_value"));
            }
            Value::Object(copy)
        }
        other => other.clone(),
    }
}

#[test]
fn ci_ordinals_and_block_bounds_change_no_answer() {
    let node = TestNode::start(NODE, "aggregations");
    let keyword = json!({"type": "keyword"});
    let properties = json!({"few": keyword, "many": keyword, "unique": keyword, "sparse": keyword, "tags": keyword, "at": {"type": "date"}});
    node.must(
        200,
        "PUT",
        "/i",
        Some(
            &json!({"settings": {"number_of_replicas": 0}, "mappings": {"properties": properties}}),
        ),
    );
    for segment in 0..3_u64 {
        let document = |n: u64| {
            let mixed = n.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 40;
            let document = json!({
                "few": format!("f{}", mixed % 3), "many": format!("m{}", mixed % 701), "unique": format!("u{mixed}"), "n": mixed % 50,
                "sparse": n.is_multiple_of(7).then(|| format!("s{}", mixed % 11)), "tags": [format!("t{}", n % 5), format!("t{}", mixed % 9)],
                "at": 1_700_000_000_000 + n * 50_000,
            });
            format!("{{\"index\":{{}}}}\n{document}\n")
        };
        node.bulk(
            "i",
            &(segment * 1_300..(segment + 1) * 1_300)
                .map(document)
                .collect::<String>(),
        )
        .unwrap();
        node.must(200, "POST", "/i/_refresh", None);
    }
    let answer = |query: &Value, aggregation: &Value| {
        let body = json!({"size": 0, "query": query, "aggs": {"a": aggregation}});
        let found = node.must(200, "POST", "/i/_search?request_cache=false", Some(&body))["aggregations"]["a"].to_string();
        // A script gives its numbers as doubles.
        serde_json::from_str::<Value>(&found.replace(".0}", "}")).unwrap()
    };
    let source = |field: &str, order: &str| json!({field: {"terms": {"field": field, "order": order, "missing_bucket": field == "sparse"}}});
    let days = |order: &str| json!({"at": {"date_histogram": {"field": "at", "calendar_interval": "day", "order": order}}});
    let pages = [
        json!([
            source("few", "desc"),
            source("many", "asc"),
            source("n", "desc")
        ]),
        json!([
            source("sparse", "asc"),
            source("tags", "desc"),
            source("unique", "asc")
        ]),
        json!([days("desc"), source("few", "asc")]),
        json!([days("asc")]),
    ];
    let others = [
        json!({"terms": {"field": "many", "size": 20}}),
        json!({"terms": {"field": "unique"}}),
        json!({"cardinality": {"field": "unique"}}),
        json!({"terms": {"field": "few"}, "aggs": {"c": {"cardinality": {"field": "many"}}, "t": {"cardinality": {"field": "tags"}}}}),
        json!({"range": {"field": "n", "ranges": [{"to": 10}, {"from": 5, "to": 30}, {"from": 70}]}}),
    ];
    for query in [
        json!({"range": {"at": {"gte": 1_700_003_000_000_u64}}}),
        json!({"range": {"n": {"lt": 40}}}),
    ] {
        for aggregation in &others {
            assert_eq!(
                answer(&query, aggregation),
                answer(&query, &scripted(aggregation)),
                "{aggregation}"
            );
        }
        for sources in &pages {
            let mut page = json!({"composite": {"size": 2, "sources": sources}, "aggs": {"s": {"sum": {"field": "n"}}}});
            for _ in 0..2 {
                let found = answer(&query, &page);
                assert!(found["after_key"].is_object(), "{page}: {found}");
                assert_eq!(found, answer(&query, &scripted(&page)), "{page}");
                page["composite"]["after"] = found["after_key"].clone();
            }
        }
    }
}

#[test]
fn ci_a_digest_reserves_no_more_memory_for_more_values() {
    let node = TestNode::start(NODE, "digests");
    let document = json!({"n": (0..1_000).collect::<Vec<u32>>()});
    node.bulk(
        "i",
        &format!("{{\"index\":{{}}}}\n{document}\n").repeat(100),
    )
    .unwrap();
    node.must(200, "POST", "/i/_refresh", None);
    node.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"indices.breaker.request.limit": "512kb"}})),
    );
    let body = json!({"size": 0, "aggs": {"a": {"percentiles": {"field": "n", "percents": [50]}}}});
    let median =
        node.must(200, "POST", "/i/_search", Some(&body))["aggregations"]["a"]["values"]["50.0"]
            .as_f64()
            .unwrap();
    assert!((median - 500.0).abs() < 20.0, "{median}");
}
