//! An index moves with its age and its place in its policy, and not without what a role hides of
//! it.

use super::walk::migrate;
use super::{LIMIT, create, moved, old_and_new, write};
use serde_json::{Value, json};
use tandem_cluster_tests::process::{TestNode, eventually};

fn explained(node: &TestNode) -> Value {
    node.must(200, "GET", "/_plugins/_ism/explain/logs-000001", None)["logs-000001"].take()
}

fn times(node: &TestNode) -> [Value; 3] {
    let index =
        node.must(200, "GET", "/_cluster/state/metadata/logs-000001", None)["metadata"]["indices"]
            ["logs-000001"]
            .take();
    [
        &index["settings"]["index"]["creation_date"],
        &index["rollover_info"]["logs"]["time"],
        &explained(node)["state"],
    ]
    .map(Value::clone)
}

#[test]
fn ci_an_index_keeps_its_age_and_its_place_in_its_policy() {
    let (old, node) = moved("", |old| {
        let hot = json!({"name": "hot", "actions": [{"rollover": {}}], "transitions": [{"state_name": "warm"}]});
        let warm = json!({"name": "warm", "transitions": [{"state_name": "hot", "conditions": {"min_rollover_age": "90d"}}]});
        let policy =
            json!({"policy": {"description": "", "default_state": "hot", "states": [hot, warm]}});
        old.must(201, "PUT", "/_plugins/_ism/policies/p", Some(&policy));
        old.must(
            200,
            "PUT",
            "/logs-000001",
            Some(&json!({"aliases": {"logs": {"is_write_index": true}}})),
        );
        old.must(
            200,
            "POST",
            "/_plugins/_ism/add/logs-000001",
            Some(&json!({"policy_id": "p"})),
        );
        eventually(LIMIT, "the index is warm", || {
            explained(old)["state"]["name"] == "warm"
        });
    });

    let there =
        old.node
            .must(200, "GET", "/_cluster/state/metadata/logs-000001", None)["metadata"]["indices"]
            ["logs-000001"]
            .take();
    let [created, rolled_over, state] = times(&node);
    assert_eq!(created, there["settings"]["index"]["creation_date"]);
    assert_eq!(rolled_over, there["rollover_info"]["logs"]["time"]);
    assert_eq!(state["name"], "warm");
    eventually(LIMIT, "the policy goes on", || {
        explained(&node)["step"]["step_status"] == "condition_not_met"
    });
}

#[test]
fn ci_an_index_is_refused_if_a_role_hides_documents_or_fields_of_it() {
    let (old, node) = old_and_new("");
    for index in ["by-document", "by-field"] {
        create(&old.node, index, 1, 0);
        write(&old.node, index, 1..3, "secret");
    }

    // These are the answers of OpenSearch's security plugin.
    let mut filtered = old.node.must(200, "GET", "/by-field", None);
    filtered["by-field"]["mappings"]["properties"]
        .as_object_mut()
        .unwrap()
        .remove("secret");
    old.intercept(move |request| match request.target.as_str() {
        "/by-field" => Some((200, filtered.clone())),
        "/by-document/_search" => {
            let error = json!({"type": "security_exception", "reason": "Profiling is not supported when DLS is activated"});
            Some((500, json!({"error": error, "status": 500})))
        }
        _ => None,
    });

    let plan = migrate(&node, 3, &["plan"]);
    assert!(
        plan.contains("a role restricts") && plan.contains("field [secret]"),
        "{plan}"
    );
}

#[test]
fn the_plan_names_the_indices_that_are_overdue_for_deletion() {
    let (old, node) = old_and_new("");
    for (index, age) in [("overdue", "1ms"), ("young", "90d")] {
        // The index never leaves its first state.
        let stuck = json!({"name": "stuck", "transitions": [{"state_name": "warm", "conditions": {"min_doc_count": 9}}]});
        let warm = json!({"name": "warm", "transitions": [{"state_name": "gone", "conditions": {"min_index_age": age}}]});
        let gone = json!({"name": "gone", "actions": [{"delete": {}}]});
        let policy = json!({"policy": {"description": "", "default_state": "stuck", "states": [stuck, warm, gone]}});
        old.node.must(
            201,
            "PUT",
            &format!("/_plugins/_ism/policies/{index}"),
            Some(&policy),
        );
        create(&old.node, index, 1, 0);
        old.node.must(
            200,
            "POST",
            &format!("/_plugins/_ism/add/{index}"),
            Some(&json!({"policy_id": index})),
        );
    }

    let plan = migrate(&node, 0, &["plan"]);
    assert!(
        plan.contains("overdue for deletion") && plan.contains("[overdue]."),
        "{plan}"
    );
}
