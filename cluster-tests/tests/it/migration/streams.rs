//! Data streams whose backing indices are renamed, or deleted after the cut-over.

use super::old::Old;
use super::walk::migrate;
use super::{LIMIT, moved, node_beside, sources, status_of};
use serde_json::{Value, json};
use tandem_cluster_tests::client::Request;
use tandem_cluster_tests::process::{TestNode, eventually};

fn append(node: &TestNode, status: u16, stream: &str, id: &str) {
    node.must(
        status,
        "PUT",
        &format!("/{stream}/_create/{id}"),
        Some(&json!({"@timestamp": "2024-01-15"})),
    );
}

/// Creates three streams. `logs-a` has two backing indices.
fn three_streams(old: &TestNode) {
    let template = json!({"index_patterns": ["logs-*"], "data_stream": {}, "template": {"settings": {"number_of_replicas": 0}}});
    old.must(200, "PUT", "/_index_template/logs", Some(&template));
    for stream in ["logs-a", "logs-b", "logs-c"] {
        append(old, 201, stream, "1");
    }
    old.must(200, "POST", "/logs-a/_rollover", None);
    append(old, 201, "logs-a", "2");
}

#[test]
fn ci_a_searchable_snapshot_that_ilm_has_renamed_moves_with_its_stream_and_leaves_the_way_back_open()
 {
    const REAL: &str = ".ds-logs-a-000001";
    const SHOWN: &str = "partial-.ds-logs-a-000001";
    let old = Old::start();
    let node = node_beside(&old, "");
    three_streams(&old.node);
    old.node.must(
        200,
        "PUT",
        &format!("/{REAL}/_settings"),
        Some(&json!({"index.blocks.write": true})),
    );
    let client = old.node.client();
    old.intercept(move |request| {
        let body = request.body.as_ref().map(|body| String::from_utf8_lossy(body).replace(SHOWN, REAL));
        if request.target.contains(SHOWN) && body.as_ref().is_some_and(|body| body.contains(r#""index.blocks.write":null"#)) {
            let error = json!({"type": "illegal_argument_exception", "reason": "a searchable snapshot keeps its write block"});
            return Some((400, json!({"error": error, "status": 400})));
        }
        let target = request.target.replace(SHOWN, REAL);
        let body = body.map(String::into_bytes);
        let response = client.send(&Request { target, body, ..request.clone() }).unwrap();
        Some((response.status, serde_json::from_str(&String::from_utf8_lossy(&response.body).replace(REAL, SHOWN)).unwrap()))
    });
    assert!(migrate(&node, 0, &["start", "logs-a", "--wait"]).contains(SHOWN));
    migrate(&node, 0, &["cutover", "--yes"]);
    append(&node, 201, "logs-a", "3");
    assert_eq!(
        Vec::from_iter(sources(&node, "logs-a").into_keys()),
        ["1", "2", "3"]
    );
    migrate(&node, 0, &["rollback", "--yes"]);
    assert_eq!(sources(&old.node, "logs-a"), sources(&node, "logs-a"));
    append(&old.node, 201, "logs-a", "4");
}

#[test]
fn nightly_what_was_deleted_of_a_stream_is_not_copied_again_unless_it_has_taken_a_write() {
    let (old, node) = moved("", three_streams);
    for target in [
        "/.ds-logs-a-000001",
        "/_data_stream/logs-b",
        "/_data_stream/logs-c",
    ] {
        node.must(200, "DELETE", target, None);
    }
    migrate(&node, 0, &["rollback", "--yes", "--skip-refused"]);
    append(&old.node, 403, "logs-b", "2");
    old.node.must(
        200,
        "PUT",
        "/.ds-logs-c-000001/_settings",
        Some(&json!({"index.blocks.write": null})),
    );
    append(&old.node, 201, "logs-c", "2");
    migrate(&node, 0, &["start", "--wait"]);
    migrate(&node, 0, &["cutover", "--yes"]);
    assert_eq!(Vec::from_iter(sources(&node, "logs-a").into_keys()), ["2"]);
    assert_eq!(status_of(&node, "GET", "/_data_stream/logs-b"), 404);
    assert_eq!(sources(&node, "logs-c"), sources(&old.node, "logs-c"));
    assert!(
        migrate(&node, 0, &["finish", "--yes"])
            .contains("in the old cluster: .ds-logs-a-000001, .ds-logs-b-000001")
    );
}

#[test]
fn ci_a_stream_that_was_made_anew_goes_back_as_the_refusal_says() {
    let (old, node) = moved("", three_streams);
    node.must(200, "DELETE", "/_data_stream/logs-b", None);
    append(&node, 201, "logs-b", "new");
    assert!(
        migrate(&node, 1, &["rollback", "--yes"]).contains("delete the data stream [logs-b] there")
    );
    old.node.must(200, "DELETE", "/_data_stream/logs-b", None);
    migrate(&node, 0, &["rollback", "--yes"]);
    assert_eq!(
        Vec::from_iter(sources(&old.node, "logs-b").into_keys()),
        ["new"]
    );
}

#[test]
fn ci_a_stream_goes_back_generation_by_generation_and_is_counted() {
    let (old, node) = moved("", three_streams);
    old.intercept(|_| Some((503, Value::Null)));
    for id in ["2", "3", "4"] {
        node.must(200, "POST", "/logs-b/_rollover", None);
        append(&node, 201, "logs-b", id);
    }
    node.must(200, "DELETE", "/.ds-logs-b-000003", None);
    old.intercept(|_| None);
    eventually(LIMIT, "the last generation is pushed", || {
        status_of(&old.node, "GET", "/.ds-logs-b-000004/_doc/4") == 200
    });
    node.must(200, "DELETE", "/.ds-logs-b-000002/_doc/2", None);

    old.node.must(200, "DELETE", "/.ds-logs-a-000001", None);
    assert!(migrate(&node, 1, &["rollback", "--yes"]).contains("delete it here too"));
    node.must(200, "DELETE", "/.ds-logs-a-000001", None);
    old.node.must(
        200,
        "DELETE",
        "/.ds-logs-c-000001/_doc/1?wait_for_active_shards=1",
        None,
    );
    assert!(
        migrate(&node, 1, &["rollback", "--yes"])
            .contains("[logs-c] has [1] documents here and [0] in the old cluster")
    );
    old.node.must(200, "DELETE", "/_data_stream/logs-c", None);
    migrate(&node, 0, &["rollback", "--yes"]);
    for (stream, ids) in [("logs-b", &["1", "4"][..]), ("logs-c", &["1"][..])] {
        assert_eq!(Vec::from_iter(sources(&old.node, stream).into_keys()), ids);
    }
    assert_eq!(status_of(&old.node, "GET", "/.ds-logs-b-000003"), 404);
}

#[test]
fn ci_finish_tells_the_delete_of_a_document_that_is_older_than_its_push_from_the_write_of_another_client()
 {
    let (old, node) = moved("", three_streams);
    let streams = ["logs-b", "logs-c"];
    old.intercept(|_| Some((503, Value::Null)));
    for stream in streams {
        node.must(200, "POST", &format!("/{stream}/_rollover"), None);
        append(&node, 201, stream, "2");
        append(&node, 201, stream, "3");
    }
    old.intercept(|_| None);
    for stream in streams {
        let document = format!("/.ds-{stream}-000002/_doc/3");
        eventually(LIMIT, "the new generation is pushed", || {
            status_of(&old.node, "GET", &document) == 200
        });
        node.must(200, "DELETE", &document, None);
        eventually(LIMIT, "the delete is pushed", || {
            status_of(&old.node, "GET", &document) == 404
        });
    }
    old.node.must(
        404,
        "DELETE",
        "/.ds-logs-c-000002/_doc/3?wait_for_active_shards=1",
        None,
    );
    let printed = migrate(&node, 1, &["finish", "--yes"]);
    assert!(
        printed.contains("[logs-c] in the old cluster differ by [1]")
            && !printed.contains("[logs-b]"),
        "{printed}"
    );
}

#[test]
fn ci_a_rollback_does_not_show_a_deleted_backing_index_again() {
    let (old, node) = moved("", three_streams);
    node.must(200, "DELETE", "/.ds-logs-a-000001", None);

    assert!(migrate(&node, 1, &["rollback", "--yes"]).contains("DELETE /.ds-logs-a-000001"));
    old.node.must(200, "DELETE", "/.ds-logs-a-000001", None);
    migrate(&node, 0, &["rollback", "--yes"]);
    assert_eq!(
        Vec::from_iter(sources(&old.node, "logs-a").into_keys()),
        ["2"]
    );
}
