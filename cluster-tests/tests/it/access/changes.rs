//! The changes of an index show whole documents, and a push or a migration uses the node's
//! credentials. Each needs its own permission.

use super::{put, refused, user};
use crate::NODE;
use serde_json::json;
use tandem_cluster_tests::process::TestNode;

#[test]
fn ci_changes_pushes_and_migrations_need_more_than_the_right_to_search() {
    let node = TestNode::start_secured(NODE, "changes", &[]);
    node.must(
        201,
        "PUT",
        "/a/_doc/1",
        Some(&json!({"open": 1, "secret": 2})),
    );
    let with = |name: &str, cluster: &str, mut permission: serde_json::Value| {
        permission["index_patterns"] = json!(["a"]);
        put(
            &node,
            &format!("roles/{name}"),
            &json!({"cluster_permissions": [cluster], "index_permissions": [permission]}),
        );
        user(&node, name, &[name])
    };
    let searcher = with(
        "searcher",
        "cluster_monitor",
        json!({"allowed_actions": ["read", "manage"]}),
    );
    let reader = with(
        "feed",
        "cluster_monitor",
        json!({"allowed_actions": ["indices:data/changes/get"]}),
    );
    let limited = with(
        "limited",
        "cluster_monitor",
        json!({"allowed_actions": ["indices_all"], "fls": ["open"]}),
    );
    let owner = with(
        "owner",
        "cluster:admin/plugins/replication/migration/*",
        json!({"allowed_actions": ["indices_all"]}),
    );
    refused(
        &searcher,
        "GET /a/_changes?since=snapshot",
        None,
        "indices:data/changes/get",
    );
    refused(
        &limited,
        "GET /a/_changes?since=snapshot",
        None,
        "security_exception",
    );
    let next = reader.must(200, "GET", "/a/_changes?since=snapshot", None)["next"]
        .as_str()
        .unwrap()
        .to_owned();
    refused(
        &reader,
        "PUT /a/_changes/mine",
        None,
        "indices:data/changes/consumer",
    );
    reader.must(
        404,
        "GET",
        &format!("/a/_changes?consumer=mine&since={next}"),
        None,
    );
    refused(
        &owner,
        "PUT /_plugins/_replication/a/_push",
        Some(json!({"target_alias": "old"})),
        "cluster:admin/plugins/replication/push",
    );
    refused(
        &owner,
        "POST /_plugins/_replication/_migration/old/_plan",
        None,
        "all permissions",
    );
}
