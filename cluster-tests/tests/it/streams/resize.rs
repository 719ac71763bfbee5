//! Shrinking and splitting on three nodes, one of which dies meanwhile.

use super::{LIMIT, count};
use crate::NODE;
use serde_json::{Value, json};
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, assert_same, eventually};

const DOCUMENTS: usize = 300;

fn routing_of(number: usize) -> Option<String> {
    number.is_multiple_of(3).then(|| format!("r{}", number % 7))
}

/// Writes documents with individual versions, routing values and nested objects.
fn load(node: &TestNode, index: &str) {
    let mut lines = String::new();
    for number in 0..DOCUMENTS {
        let mut action =
            json!({"_id": format!("d{number}"), "version": number + 1, "version_type": "external"});
        if let Some(routing) = routing_of(number) {
            action["routing"] = routing.into();
        }
        let source = json!({"id": format!("d{number}"), "parts": [{"n": number}, {"n": -1}]});
        lines.push_str(&format!("{}\n{source}\n", json!({"index": action})));
    }
    assert!(
        node.bulk(index, &lines)
            .unwrap()
            .iter()
            .all(|item| item["index"]["status"] == 201)
    );
}

/// Returns the documents of an index, after checking that each is in the shard of its routing and
/// has its nested objects.
fn contents(node: &TestNode, index: &str) -> Vec<(String, Value)> {
    let wanted: Vec<Value> = (0..DOCUMENTS)
        .map(|number| json!({"_id": format!("d{number}"), "routing": routing_of(number).unwrap_or_else(|| format!("d{number}"))}))
        .collect();
    let found = node.must(
        200,
        "POST",
        &format!("/{index}/_mget"),
        Some(&json!({"docs": wanted})),
    );
    assert!(
        found["docs"]
            .as_array()
            .unwrap()
            .iter()
            .all(|document| document["found"] == true),
        "{index}"
    );
    let documents = node.documents(index);
    let parts = json!({"size": 0, "aggs": {"parts": {"nested": {"path": "parts"}}}});
    assert_eq!(
        node.must(200, "POST", &format!("/{index}/_search"), Some(&parts))["aggregations"]["parts"]
            ["doc_count"],
        2 * DOCUMENTS
    );
    documents
        .into_iter()
        .map(|(id, hit)| {
            (
                id,
                json!([hit["_version"], hit["_routing"], hit["_source"]]),
            )
        })
        .collect()
}

fn set_copy_rate(node: &TestNode, rate: Option<&str>) {
    node.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"indices.recovery.max_bytes_per_sec": rate}})),
    );
}

#[test]
fn ci_a_split_and_a_shrink_finish_although_a_node_dies() {
    let mut cluster = TestCluster::start(NODE, "resize", 3);
    let mapping = json!({"properties": {"id": {"type": "keyword"}, "parts": {"type": "nested"}}});
    let settings = json!({"number_of_shards": 4, "auto_expand_replicas": "0-all", "index.unassigned.node_left.delayed_timeout": "0"});
    cluster.any().must(
        200,
        "PUT",
        "/source",
        Some(&json!({"settings": settings, "mappings": mapping})),
    );
    load(cluster.any(), "source");
    cluster.wait_for_green();
    let expected = contents(cluster.any(), "source");
    cluster.any().must(200, "PUT", "/source/_block/write", None);

    // At this rate, a target shard that needs files of another node is still waiting for them when
    // the node dies.
    set_copy_rate(cluster.any(), Some("1kb"));
    for (verb, target, shards) in [("_split", "more", 8), ("_shrink", "fewer", 1)] {
        let body = json!({"settings": {"number_of_shards": shards, "auto_expand_replicas": null, "number_of_replicas": 1}});
        cluster.any().must(
            200,
            "POST",
            &format!("/source/{verb}/{target}?wait_for_active_shards=0"),
            Some(&body),
        );
    }
    let refused = cluster.any().must(400, "DELETE", "/source", None);
    assert!(
        refused["error"]["reason"]
            .as_str()
            .unwrap()
            .contains("while it is being resized"),
        "{refused}"
    );
    let manager = cluster.manager();
    let lost = (0..4)
        .map(|shard| cluster.primary_of("source", shard))
        .find(|node| *node != manager)
        .unwrap();
    cluster.nodes[lost].kill();
    cluster.wait_for_nodes(2);
    set_copy_rate(cluster.any(), None);
    // A target shard that had started only on the dead node comes back with it.
    cluster.nodes[lost].spawn();
    cluster.wait_for_nodes(3);
    cluster.wait_for_green();

    cluster.any().must(200, "DELETE", "/source", None);
    for target in ["more", "fewer"] {
        assert_same(&expected, &contents(cluster.any(), target));
        cluster.any().must(
            200,
            "PUT",
            &format!("/{target}/_settings"),
            Some(&json!({"index.blocks.write": null})),
        );
        let written = cluster.any().must(
            200,
            "PUT",
            &format!("/{target}/_doc/d1"),
            Some(&json!({"id": "d1"})),
        );
        assert_eq!(
            (&written["_version"], &written["_shards"]["successful"]),
            (&json!(3), &json!(2))
        );
    }
}

#[test]
fn a_shrink_that_would_merge_two_documents_of_one_id_fails_and_says_so() {
    let node = TestNode::start(NODE, "twins");
    node.must(
        200,
        "PUT",
        "/source",
        Some(&json!({"settings": {"number_of_shards": 2, "number_of_replicas": 0}})),
    );
    // These routing values belong to different shards.
    for routing in ["hell", "hello"] {
        node.must(
            201,
            "PUT",
            &format!("/source/_doc/1?routing={routing}"),
            Some(&json!({})),
        );
    }
    node.must(200, "PUT", "/source/_block/write", None);
    node.must(
        200,
        "POST",
        "/source/_shrink/target?wait_for_active_shards=0",
        Some(&json!({"settings": {"allocation.max_retries": 1}})),
    );
    let primary = json!({"index": "target", "shard": 0, "primary": true});
    eventually(LIMIT, "the failure is explained", || {
        node.must(200, "POST", "/_cluster/allocation/explain", Some(&primary))
            .to_string()
            .contains("two documents with the id [1]")
    });
    node.must(200, "DELETE", "/target", None);
    assert_eq!(count(&node, "source"), 2);
}
