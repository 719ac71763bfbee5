//! The audit log has each change with its user, subjects and outcome.

use super::{API, LIMIT, user};
use crate::NODE;
use serde_json::{Value, json};
use tandem_cluster_tests::process::{TestNode, eventually_seen};

fn lines(node: &TestNode, action: &str) -> Vec<Value> {
    let log = node.log();
    log.lines()
        .filter_map(|line| serde_json::from_str::<Value>(line).ok())
        .filter(|line| line["audit_request_privilege"] == action)
        .collect()
}

/// Waits for a line of `action` with these fields, which are named without `audit_`.
#[track_caller]
pub(crate) fn await_line(node: &TestNode, action: &str, fields: &Value) {
    let fits = |line: &Value| {
        fields
            .as_object()
            .unwrap()
            .iter()
            .all(|(name, value)| line[format!("audit_{name}")] == *value)
    };
    eventually_seen(
        LIMIT,
        &format!("{action} with {fields}"),
        || lines(node, action).into(),
        |all| all.as_array().unwrap().iter().any(fits),
    );
}

#[test]
fn ci_destruction_and_watched_reads_are_audited() {
    const BY_QUERY: &str = "indices:data/write/delete/byquery";
    let folder = tempfile::tempdir().unwrap();
    let node = TestNode::start_secured(
        NODE,
        "audit",
        &[&format!("path.repo={}", folder.path().display())],
    );
    let ann = user(&node, "ann", &["all_access"]);
    for index in ["pay-1", "pay-2", "other"] {
        ann.must(
            201,
            "PUT",
            &format!("/{index}/_doc/1?refresh=true"),
            Some(&json!({"word": "marker"})),
        );
    }
    ann.must(200, "PUT", "/pay-1/_alias/wages", None);
    node.must(
        200,
        "PUT",
        &format!("{API}/audit/config"),
        Some(&json!({"compliance": {"read_watched_fields": {"wages": []}}})),
    );
    ann.must(200, "GET", "/_search?q=marker", None);
    ann.must(
        200,
        "POST",
        "/pay-1/_mget",
        Some(&json!({"ids": ["1", "2"]})),
    );
    for action in ["indices:data/read/mget[shard]", "indices:data/read/search"] {
        await_line(
            &node,
            action,
            &json!({"category": "COMPLIANCE_DOC_READ", "trace_resolved_indices": ["pay-1"]}),
        );
        assert_eq!(lines(&node, action).len(), 1, "{action}");
    }

    ann.must(
        200,
        "PUT",
        "/_snapshot/vault",
        Some(&json!({"type": "fs", "settings": {"location": "vault"}})),
    );
    ann.must(
        200,
        "PUT",
        "/_snapshot/vault/monday?wait_for_completion=true",
        None,
    );
    ann.must(
        200,
        "POST",
        "/wages/_delete_by_query?q=word:marker&wait_for_completion=false",
        None,
    );
    await_line(
        &node,
        BY_QUERY,
        &json!({"outcome": "started", "trace_indices": ["wages"]}),
    );
    await_line(
        &node,
        BY_QUERY,
        &json!({"outcome": "success", "documents_deleted": 1, "trace_resolved_indices": ["pay-1"]}),
    );

    ann.must(200, "DELETE", "/pay-*", None);
    let deleted = json!({"request_effective_user": "ann", "outcome": "success", "trace_resolved_indices": ["pay-1", "pay-2"]});
    await_line(&node, "indices:admin/delete", &deleted);
    ann.must(404, "DELETE", "/pay-1", None);
    await_line(
        &node,
        "indices:admin/delete",
        &json!({"category": "CHANGE_REFUSED", "error_type": "index_not_found_exception"}),
    );
    ann.must(
        200,
        "POST",
        "/_aliases",
        Some(&json!({"actions": [{"remove_index": {"index": "other"}}]})),
    );
    await_line(
        &node,
        "indices:admin/aliases",
        &json!({"subjects": ["deleted_index:other"]}),
    );
    ann.must(
        200,
        "PUT",
        "/_ingest/pipeline/_plan",
        Some(&json!({"description": "marker", "processors": []})),
    );
    ann.must(200, "DELETE", "/_ingest/pipeline/_plan", None);
    await_line(
        &node,
        "cluster:admin/ingest/pipeline/delete",
        &json!({"subjects": ["id:_plan"], "dry_run": false}),
    );

    ann.must(
        200,
        "POST",
        "/_snapshot/vault/monday/_restore",
        Some(&json!({"indices": "other"})),
    );
    await_line(
        &node,
        "cluster:admin/snapshot/restore",
        &json!({"outcome": "success", "trace_resolved_indices": ["other"]}),
    );
    let renamed = json!({"indices": "pay-1", "include_aliases": false, "rename_pattern": ".+", "rename_replacement": "copy"});
    ann.must(
        200,
        "POST",
        "/_snapshot/vault/monday/_restore?wait_for_completion=true",
        Some(&renamed),
    );
    ann.must(200, "GET", "/copy/_search", None);
    await_line(
        &node,
        "indices:data/read/search",
        &json!({"category": "COMPLIANCE_DOC_READ", "trace_resolved_indices": ["copy"]}),
    );
    ann.must(200, "DELETE", "/_snapshot/vault/m*", None);
    await_line(
        &node,
        "cluster:admin/snapshot/delete",
        &json!({"subjects": ["repository:vault", "snapshot:m*", "snapshot:monday"]}),
    );
    assert!(lines(&node, "indices:data/write/index").is_empty());
    assert!(!node.log().contains("marker"));
}
