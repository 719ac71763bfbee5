//! Work that grows with the product of the parts of a request is refused.

use super::post_json;
use crate::NODE;
use serde_json::{Map, Value, json};
use tandem_cluster_tests::process::TestNode;

fn assert_refused(node: &TestNode, target: &str, body: &Value, reason: &str) {
    let refused = node.client().send(&post_json(target, body)).unwrap();
    assert!(
        refused.status == 400 && refused.text().contains(reason),
        "{target}, expected {reason}: {refused}"
    );
}

#[test]
fn ci_tokens_that_multiply_are_refused_wherever_a_client_has_them_made() {
    let node = TestNode::start(NODE, "multiplied-tokens");
    let filters: Vec<&str> = std::iter::repeat_n("keyword_repeat", 40)
        .chain(["unique"])
        .collect();
    let with = |filters: &[&str]| json!({"tokenizer": "whitespace", "filter": filters});
    let analysis =
        json!({"analyzer": {"doubling": with(&filters), "keeping": with(&filters[..40])}});
    let text = |analyzer: &str| json!({"type": "text", "analyzer": analyzer});
    let fields = json!({"t": text("doubling"), "all": text("keeping"), "plain": {"type": "text"}, "q": {"type": "percolator"}});
    node.must(
        200,
        "PUT",
        "/s",
        Some(&json!({"settings": {"analysis": analysis}, "mappings": {"properties": fields}})),
    );
    node.must(
        201,
        "PUT",
        "/s/_doc/1?refresh=true",
        Some(&json!({"plain": "ferry", "q": {"match_all": {}}})),
    );
    for (target, body) in [
        (
            "/_analyze",
            json!({"tokenizer": "whitespace", "filter": filters, "text": "ferry"}),
        ),
        ("/s/_doc/2", json!({"t": "ferry"})),
        ("/s/_doc/2", json!({"all": "ferry"})),
        ("/s/_search", json!({"query": {"match": {"t": "ferry"}}})),
        (
            "/s/_search",
            json!({"query": {"percolate": {"field": "q", "document": {"t": "ferry"}}}}),
        ),
        (
            "/s/_search",
            json!({"suggest": {"s": {"text": "ferry", "term": {"field": "plain", "analyzer": "doubling"}}}}),
        ),
        ("/s/_termvectors", json!({"doc": {"t": "ferry"}})),
    ] {
        assert_refused(
            &node,
            target,
            &body,
            "the token filters multiply the text too much",
        );
    }
    node.must(404, "GET", "/s/_doc/2", None);
}

fn node_with_documents(name: &str, settings: &[&str]) -> TestNode {
    let node = TestNode::start_with(NODE, name, settings);
    node.bulk(
        "s",
        &(0..1_000)
            .map(|n| format!("{{\"index\":{{}}}}\n{{\"n\":{n},\"t\":\"ferry late\"}}\n"))
            .collect::<String>(),
    )
    .unwrap();
    node.must(200, "POST", "/s/_refresh", None);
    node
}

#[test]
fn ci_many_clauses_are_explained_for_few_hits_only() {
    let node = node_with_documents("multiplied-explain", &[]);
    let clauses: Vec<Value> = (0..1_000)
        .map(|n| json!({"term": {"t": format!("w{n}")}}))
        .collect();
    let search = |size: usize| json!({"explain": true, "size": size, "query": {"bool": {"should": clauses, "must": {"term": {"t": "ferry"}}}}});
    node.must(200, "POST", "/s/_search", Some(&search(2)));
    assert_refused(&node, "/s/_search", &search(1_000), "Too much to explain");
}

#[test]
fn ci_a_step_is_refused_when_its_work_outgrows_its_data() {
    let node = node_with_documents("multiplied-steps", &["search.max_step_cpu_time=200ms"]);
    // Each run of it is far below the limits of a script.
    let script =
        json!({"source": "long sum = 0; for (int i = 0; i < 500000; i++) { sum += i } return sum"});
    let fields: Map<String, Value> = (0..20)
        .map(|n| (format!("f{n}"), json!({"script": script})))
        .collect();
    let per_number = |inner: Value| json!({"size": 0, "aggs": {"h": {"histogram": {"field": "n", "interval": 1}, "aggs": inner}}});
    let pipelines = (0..20).map(|n| {
        (
            format!("p{n}"),
            json!({"bucket_script": {"buckets_path": {"c": "_count"}, "script": script}}),
        )
    });
    for (search, reason) in [
        (
            json!({"size": 1_000, "script_fields": fields}),
            "loading the hits of a shard takes more than [200ms]",
        ),
        (
            per_number(json!({"top": {"top_hits": {"script_fields": fields}}})),
            "loading the top hits of a shard takes more than [200ms]",
        ),
        (
            per_number(Value::Object(pipelines.collect())),
            "the final reduction of the aggregations takes more than [200ms]",
        ),
    ] {
        assert_refused(&node, "/s/_search", &search, reason);
    }
}
