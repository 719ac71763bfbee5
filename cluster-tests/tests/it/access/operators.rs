//! The built-in roles for operators suffice for their commands, and for no more.

use super::audit::await_line;
use super::{API, PASSWORD, put, refused, user};
use crate::NODE;
use crate::cli::{Ran, at, command, run};
use serde_json::json;
use tandem_cluster_tests::process::TestNode;

fn run_as(node: &TestNode, name: &str, words: &str) -> Ran {
    let mut command = command(&format!("{words} --user {name}"));
    run(command
        .env("TANDEM_URL", node.url())
        .env("TANDEM_CACERT", node.ca_file())
        .env("TANDEM_PASSWORD", PASSWORD))
}

/// Checks the roles to monitor and to drill on a synchronous pair, whose group `shop` has the index
/// `shop-orders`.
pub(crate) fn check_roles_on_pair(east: &TestNode, west: &TestNode) {
    user(east, "mona", &["tandem_monitor"]);
    user(east, "dirk", &["tandem_drill"]);
    for node in [east, west] {
        for words in [
            "status",
            "dr status",
            "replication status",
            "archive status",
            "dr drill list",
        ] {
            let shown = run_as(node, "mona", &format!("{words} --json"))
                .json()
                .to_string();
            assert!(!shown.contains("no permissions"), "{words}: {shown}");
        }
        let report = run_as(node, "mona", "doctor --json").json().to_string();
        assert!(
            !report.contains("no permissions for [indices:")
                && !report.contains("no permissions for [cluster:"),
            "{report}"
        );
    }
    let start = "dr drill start --group shop --prefix drill-";
    run_as(west, "mona", start)
        .ends_with(1)
        .says(&["index/rehearse"]);
    run_as(west, "dirk", "dr drill start --group shop --prefix mine-")
        .ends_with(1)
        .says(&["indices:data/read/search"]);
    let opened = run_as(west, "dirk", &format!("{start} --json")).json();
    let forget = format!(
        "DELETE /_plugins/_replication/_rehearsals/{}",
        opened["id"].as_str().unwrap()
    );
    for name in ["mona", "dirk"] {
        for request in [
            "GET /shop-orders/_search",
            "GET /drill-shop-orders/_search",
            "POST /_plugins/_replication/_group/shop/_promote",
            "POST /_plugins/_replication/_group/shop/_pause",
            "POST /_plugins/_replication/_protection/_failover",
            &forget,
        ] {
            refused(
                &west.client_as(name, PASSWORD),
                request,
                None,
                "no permissions",
            );
        }
    }
    run_as(west, "dirk", "dr drill end --group shop").says(&["a request has ended it"]);
}

#[test]
fn ci_the_restore_role_brings_an_index_back_and_cannot_read_it() {
    const RESTORE: &str = "cluster:admin/plugins/archive/restore";
    let folder = tempfile::tempdir().unwrap();
    let node = TestNode::start_secured(
        NODE,
        "restorer",
        &[&format!("path.repo={}", folder.path().display())],
    );
    let rita = user(&node, "rita", &["tandem_restore", "own_index"]);
    put(
        &node,
        "roles/wide",
        &json!({"cluster_permissions": ["cluster:*"], "index_permissions": [{"index_patterns": ["*"], "allowed_actions": ["manage"]}]}),
    );
    user(&node, "walt", &["wide"]);
    node.must(201, "PUT", "/pay/_doc/1", Some(&json!({"n": 1})));
    at(&node, "snapshot repositories add vault vault").ends_with(0);
    at(
        &node,
        &format!(
            "archive start vault --interval 200ms --key-file {}",
            folder.path().join("key").display()
        ),
    )
    .ends_with(0);
    node.must(200, "DELETE", "/pay", None);

    let undo = "archive restore vault --before-deletion --indices pay --yes";
    run_as(&node, "walt", undo).ends_with(1).says(&[RESTORE]);
    run_as(&node, "rita", &format!("{undo} --rename pay rita"))
        .ends_with(1)
        .says(&["indices:data/read/search"]);
    run_as(
        &node,
        "rita",
        "archive restore vault --at latest --definitions user/* --yes",
    )
    .ends_with(1)
    .says(&["needs all permissions"]);
    for words in ["archive timelines vault", "archive deletions vault", undo] {
        run_as(&node, "rita", words).ends_with(0);
    }
    node.must(200, "GET", "/pay/_doc/1", None);
    for request in [
        "GET /pay/_doc/1",
        "DELETE /pay",
        "DELETE /_plugins/_archive",
    ] {
        refused(&rita, request, None, "no permissions");
    }
    for is_dry_run in [true, false] {
        await_line(
            &node,
            RESTORE,
            &json!({"dry_run": is_dry_run, "outcome": "success", "trace_resolved_indices": ["pay"]}),
        );
    }

    put(
        &node,
        "roles/writer",
        &json!({"index_permissions": [{"index_patterns": ["pay"], "allowed_actions": ["indices:data/write/index"]}]}),
    );
    user(&node, "wendy", &["writer"]);
    user(&node, "bodo", &["writer", "tandem_restore"]);
    node.must(200, "POST", "/pay/_refresh", None);
    at(&node, "archive flush").ends_with(0);
    node.must(
        200,
        "POST",
        "/pay/_delete_by_query",
        Some(&json!({"query": {"match_all": {}}})),
    );
    let undo = "archive restore vault --deleted-documents --indices pay --yes";
    run_as(&node, "rita", undo)
        .ends_with(1)
        .says(&["indices:data/write/index"]);
    run_as(&node, "wendy", undo).ends_with(1).says(&[RESTORE]);
    run_as(&node, "bodo", undo)
        .ends_with(0)
        .says(&["Restored 1 document"]);
}

#[test]
fn ci_a_stored_role_replaces_the_built_in_one_of_its_name() {
    let node = TestNode::start_secured(NODE, "own-role", &[]);
    let role = format!("{API}/roles/tandem_monitor");
    let mona = user(&node, "mona", &["tandem_monitor"]);
    mona.must(200, "GET", "/_cluster/health", None);
    node.must(403, "DELETE", &role, None);
    node.must(
        201,
        "PUT",
        &role,
        Some(&json!({"cluster_permissions": ["cluster:monitor/main"]})),
    );
    mona.must(403, "GET", "/_cluster/health", None);
    node.must(400, "DELETE", &role, None);
    node.must(200, "DELETE", &format!("{API}/internalusers/mona"), None);
    node.must(200, "DELETE", &role, None);
}
