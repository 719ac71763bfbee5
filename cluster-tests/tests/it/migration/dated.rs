//! The backing indices of Elasticsearch have a date in their names, and are followed without it.

use super::old::Old;
use super::walk::migrate;
use super::{LIMIT, node_beside, sources};
use serde_json::{Value, json};
use tandem_cluster_tests::client::Request;
use tandem_cluster_tests::process::{TestNode, eventually, replication_status};

/// The stream whose backing indices are called as those of `logs` in Elasticsearch.
const DATED: &str = "logs-2024.01.15";

/// Starts a cluster that shows the stream `logs` as Elasticsearch 7.17 does, with two backing
/// indices.
fn elasticsearch() -> Old {
    let old = Old::start();
    let template = json!({"index_patterns": ["logs*"], "data_stream": {}, "template": {"settings": {"number_of_replicas": 0}}});
    old.node
        .must(200, "PUT", "/_index_template/logs", Some(&template));
    append(&old.node, DATED, "1");
    old.node
        .must(200, "POST", &format!("/{DATED}/_rollover"), None);
    append(&old.node, DATED, "2");
    let client = old.node.client();
    old.intercept(move |request| {
        if request.target == "/" {
            return Some((200, json!({"cluster_uuid": "u", "cluster_name": "old", "version": {"number": "7.17.28"}})));
        }
        let shown = r#""logs""#;
        let real = &format!(r#""{DATED}""#);
        let body = request.body.as_ref().map(|body| String::from_utf8_lossy(body).replace(shown, real).into_bytes());
        let target = request.target.replace("/logs/", &format!("/{DATED}/"));
        let response = client.send(&Request { target, body, ..request.clone() }).unwrap();
        Some((response.status, serde_json::from_str(&String::from_utf8_lossy(&response.body).replace(real, shown)).unwrap()))
    });
    old
}

fn append(node: &TestNode, stream: &str, id: &str) {
    node.must(
        201,
        "PUT",
        &format!("/{stream}/_create/{id}"),
        Some(&json!({"@timestamp": "2024-01-15"})),
    );
}

fn backing_indices(node: &TestNode) -> Vec<Value> {
    let (_, found) = node
        .client()
        .json("GET", "/_data_stream/logs", None)
        .unwrap();
    found["data_streams"][0]["indices"]
        .as_array()
        .into_iter()
        .flatten()
        .map(|index| index["index_name"].clone())
        .collect()
}

#[test]
fn ci_a_group_follows_dated_backing_indices_as_one_stream() {
    let old = elasticsearch();
    let node = node_beside(&old, "");
    let group = "/_plugins/_replication/_group/logs";
    node.must(
        200,
        "PUT",
        group,
        Some(&json!({"leader_alias": "old", "pattern": "logs"})),
    );
    eventually(LIMIT, "both are followed", || {
        backing_indices(&node) == [".ds-logs-000001", ".ds-logs-000002"]
    });
    assert_eq!(
        replication_status(&node, ".ds-logs-000002")["leader_index"],
        format!(".ds-{DATED}-000002")
    );
    let promoted = node.must(
        200,
        "POST",
        &format!("{group}/_promote?drain_timeout=30s"),
        Some(&json!({})),
    );
    assert_eq!(promoted["promoted"], 2, "{promoted}");
    assert_eq!(sources(&node, "logs"), sources(&old.node, DATED));
}

#[test]
fn ci_a_stream_with_dated_backing_indices_is_moved_over_and_back() {
    let old = elasticsearch();
    let node = node_beside(&old, "");
    migrate(&node, 0, &["start", "logs", "--wait"]);
    migrate(&node, 0, &["cutover", "--yes"]);
    append(&node, "logs", "3");
    eventually(LIMIT, "the old cluster has the document", || {
        sources(&old.node, DATED).contains_key("3")
    });
    node.must(200, "POST", "/logs/_rollover", None);
    append(&node, "logs", "4");
    assert_eq!(backing_indices(&node).len(), 3);
    migrate(&node, 0, &["rollback", "--yes"]);
    assert_eq!(sources(&old.node, DATED), sources(&node, "logs"));
    assert_eq!(
        Vec::from_iter(sources(&old.node, &format!(".ds-{DATED}-000003")).into_keys()),
        ["4"]
    );
    append(&old.node, DATED, "5");
}
