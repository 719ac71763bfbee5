//! A restore or a template cannot give the names of another team to a user's own index.

use super::{put, refused, user};
use crate::NODE;
use serde_json::json;
use tandem_cluster_tests::process::TestNode;

#[test]
fn ci_every_alias_and_data_stream_that_a_request_creates_is_checked() {
    let folder = tempfile::tempdir().unwrap();
    let node = TestNode::start_secured(
        NODE,
        "names",
        &[&format!("path.repo={}", folder.path().display())],
    );
    node.must(
        200,
        "PUT",
        "/a-1",
        Some(&json!({"aliases": {"a-write": {"is_write_index": true}}})),
    );
    node.must(
        200,
        "PUT",
        "/b-1",
        Some(&json!({"aliases": {"b-write": {}}})),
    );
    node.must(
        200,
        "PUT",
        "/_index_template/b-logs",
        Some(&json!({"index_patterns": ["b-logs"], "data_stream": {}})),
    );
    node.must(200, "PUT", "/_data_stream/b-logs", None);
    node.must(
        200,
        "PUT",
        "/_snapshot/r",
        Some(&json!({"type": "fs", "settings": {"location": "r"}})),
    );
    node.must(200, "PUT", "/_snapshot/r/s?wait_for_completion=true", None);
    let own =
        json!({"index_patterns": ["a-*", "*-000009"], "allowed_actions": ["crud", "create_index"]});
    let cluster = [
        "manage_snapshots",
        "indices:admin/template/*",
        "indices:admin/index_template/*",
        "cluster:admin/component_template/*",
    ];
    put(
        &node,
        "roles/a",
        &json!({"cluster_permissions": cluster, "index_permissions": [own]}),
    );
    let ann = user(&node, "ann", &["a"]);

    let restore = |index: &str, name: &str, alias: &str| {
        json!({"indices": index, "rename_pattern": ".+", "rename_replacement": name,
            "rename_alias_pattern": "a-write", "rename_alias_replacement": alias})
    };
    let restoring = "POST /_snapshot/r/s/_restore";
    let lacks = "indices:admin/aliases";
    refused(
        &ann,
        restoring,
        Some(restore("a-1", "a-2", "b-write")),
        lacks,
    );
    refused(
        &ann,
        restoring,
        Some(restore("b-1", "a-2", "a-other")),
        lacks,
    );
    let backing = json!({"indices": ".ds-b-logs-000001", "rename_pattern": "000001", "rename_replacement": "000009"});
    refused(&ann, restoring, Some(backing), "indices:admin/create");
    ann.must(
        200,
        "POST",
        "/_snapshot/r/s/_restore?wait_for_completion=true",
        Some(&restore("a-1", "a-2", "a-other")),
    );

    let parts = |alias: &str| json!({"aliases": {alias: {"is_write_index": true}}});
    let template = |alias: &str| json!({"index_patterns": ["a-new-*"], "template": parts(alias)});
    refused(
        &ann,
        "PUT /_index_template/t",
        Some(template("b-write")),
        lacks,
    );
    refused(
        &ann,
        "PUT /_index_template/t",
        Some(template("b-{index}")),
        lacks,
    );
    refused(
        &ann,
        "PUT /_component_template/t",
        Some(json!({"template": parts("b-write")})),
        lacks,
    );
    refused(
        &ann,
        "PUT /_template/t",
        Some(json!({"index_patterns": ["a-old-*"], "aliases": {"b-write": {}}})),
        lacks,
    );
    ann.must(
        200,
        "PUT",
        "/_index_template/t",
        Some(&template("{index}-write")),
    );
    assert_eq!(
        node.must(201, "PUT", "/b-write/_doc/1", Some(&json!({})))["_index"],
        "b-1"
    );
}
