//! Data streams and backing indices that are deleted after the cut-over.

use super::old::Old;
use super::walk::migrate;
use super::{moved, sources, status_of};
use serde_json::json;
use tandem_cluster_tests::process::TestNode;

fn append(node: &TestNode, status: u16, stream: &str, id: &str) {
    node.must(status, "PUT", &format!("/{stream}/_create/{id}"), Some(&json!({"@timestamp": "2024-01-15"})));
}

/// Moves three streams. `logs-a` has two backing indices.
fn moved_streams() -> (Old, TestNode) {
    moved("", |old| {
        let template = json!({"index_patterns": ["logs-*"], "data_stream": {}, "template": {"settings": {"number_of_replicas": 0}}});
        old.must(200, "PUT", "/_index_template/logs", Some(&template));
        for stream in ["logs-a", "logs-b", "logs-c"] {
            append(old, 201, stream, "1");
        }
        old.must(200, "POST", "/logs-a/_rollover", None);
        append(old, 201, "logs-a", "2");
    })
}

#[test]
#[ignore = "long: scripts/check.sh runs it"]
fn what_was_deleted_of_a_stream_is_not_copied_again_unless_it_has_taken_a_write() {
    let (old, node) = moved_streams();
    for target in ["/.ds-logs-a-000001", "/_data_stream/logs-b", "/_data_stream/logs-c"] {
        node.must(200, "DELETE", target, None);
    }
    migrate(&node, 0, &["rollback", "--yes"]);
    append(&old.node, 403, "logs-b", "2");
    old.node.must(200, "PUT", "/.ds-logs-c-000001/_settings", Some(&json!({"index.blocks.write": null})));
    append(&old.node, 201, "logs-c", "2");
    migrate(&node, 0, &["start", "--wait"]);
    migrate(&node, 0, &["cutover", "--yes"]);
    assert_eq!(Vec::from_iter(sources(&node, "logs-a").into_keys()), ["2"]);
    assert_eq!(status_of(&node, "GET", "/_data_stream/logs-b"), 404);
    assert_eq!(sources(&node, "logs-c"), sources(&old.node, "logs-c"));
    assert!(migrate(&node, 0, &["finish", "--yes"]).contains("in the old cluster: .ds-logs-a-000001, .ds-logs-b-000001"));
}

#[test]
#[ignore = "long: scripts/check.sh runs it"]
fn a_stream_that_was_made_anew_goes_back_as_the_refusal_says() {
    let (old, node) = moved_streams();
    node.must(200, "DELETE", "/_data_stream/logs-b", None);
    append(&node, 201, "logs-b", "new");
    assert!(migrate(&node, 1, &["rollback", "--yes"]).contains("delete the data stream [logs-b] there"));
    old.node.must(200, "DELETE", "/_data_stream/logs-b", None);
    migrate(&node, 0, &["rollback", "--yes"]);
    assert_eq!(Vec::from_iter(sources(&old.node, "logs-b").into_keys()), ["new"]);
}
