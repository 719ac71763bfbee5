//! Work that outlasts its request loses the permissions that its user loses.

use super::{API, LIMIT, PASSWORD, put, user};
use crate::NODE;
use serde_json::json;
use tandem_cluster_tests::process::{TestNode, eventually};

#[test]
fn a_reindex_stops_when_its_user_is_deleted_or_loses_its_role() {
    let node = TestNode::start_secured(NODE, "revoked-reindex", &[]);
    node.bulk("a", &"{\"index\":{}}\n{\"n\":1}\n".repeat(5))
        .unwrap();
    node.must(200, "POST", "/a/_refresh", None);
    for name in ["deleted", "demoted"] {
        let body = json!({"source": {"index": "a", "size": 1}, "dest": {"index": name}});
        let target = "/_reindex?wait_for_completion=false&requests_per_second=0.01";
        let started = user(&node, name, &["all_access"]).must(200, "POST", target, Some(&body));
        let task = started["task"].as_str().unwrap();
        let status =
            |parameters: &str| node.must(200, "GET", &format!("/_tasks/{task}{parameters}"), None);
        eventually(LIMIT, "the first batch is written", || {
            status("")["task"]["status"]["created"] == 1
        });
        if name == "deleted" {
            node.must(200, "DELETE", &format!("{API}/internalusers/{name}"), None);
        } else {
            put(
                &node,
                &format!("internalusers/{name}"),
                &json!({"password": PASSWORD, "opendistro_security_roles": ["readall"]}),
            );
        }
        node.must(
            200,
            "POST",
            &format!("/_reindex/{task}/_rethrottle?requests_per_second=-1"),
            None,
        );
        let ended = status("?wait_for_completion=true");
        assert!(
            ended["task"]["status"]["created"] == 1
                && ended.to_string().contains("security_exception"),
            "{name}: {ended}"
        );
    }
}

#[test]
fn ci_a_policy_stops_when_its_user_is_deleted() {
    let mut node = TestNode::start_secured(
        NODE,
        "revoked-policy",
        &["plugins.index_state_management.check_interval=100ms"],
    );
    node.must(200, "PUT", "/a", None);
    let states = json!([
        {"name": "kept", "transitions": [{"state_name": "gone", "conditions": {"min_doc_count": 1}}]},
        {"name": "gone", "actions": [{"delete": {}}]},
    ]);
    let ann = user(&node, "ann", &["all_access"]);
    ann.must(
        201,
        "PUT",
        "/_plugins/_ism/policies/p",
        Some(&json!({"policy": {"description": "", "default_state": "kept", "states": states}})),
    );
    ann.must(
        200,
        "POST",
        "/_plugins/_ism/add/a",
        Some(&json!({"policy_id": "p"})),
    );
    node.must(200, "DELETE", &format!("{API}/internalusers/ann"), None);
    node.kill();
    node.restart();
    node.must(201, "PUT", "/a/_doc/1?refresh", Some(&json!({})));
    eventually(LIMIT, "the deletion is refused", || {
        node.must(200, "GET", "/_plugins/_ism/explain/a", None)
            .to_string()
            .contains("User [name=ann], which was deleted")
    });
    node.must(200, "GET", "/a", None);
}
