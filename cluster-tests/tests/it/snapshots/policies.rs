//! Scheduled snapshots with retention, and reading a snapshot back.

use super::{LIMIT, Store, create_index, restore, snapshot, write};
use crate::NODE;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use tandem_cluster_tests::process::{TestNode, eventually};

const POLICY: &str = "/_plugins/_sm/policies/often";

fn every_second(repository: &str) -> Value {
    json!({
        "creation": {"schedule": {"interval": {"period": 1, "unit": "Seconds"}}},
        "deletion": {"condition": {"max_count": 2}},
        "snapshot_config": {"repository": repository, "indices": "a", "include_global_state": "false", "date_format": "yyyy"},
    })
}

fn names(node: &TestNode) -> BTreeSet<String> {
    let listed = node.must(200, "GET", "/_snapshot/r/_all", None);
    listed["snapshots"]
        .as_array()
        .unwrap()
        .iter()
        .map(|one| one["snapshot"].as_str().unwrap().to_owned())
        .collect()
}

fn explained(node: &TestNode) -> Value {
    node.must(200, "GET", "/_plugins/_sm/policies/of*/_explain", None)["policies"][0].take()
}

#[test]
fn ci_a_policy_takes_snapshots_and_deletes_only_its_own_old_ones() {
    let store = Store::new();
    let mut node = store.node("snapshot-policy");
    create_index(&node, "a", 1, 0);
    write(&node, "a", 0..5, 100);
    let created = node.must(201, "POST", POLICY, Some(&every_second("none")));
    assert_eq!(
        (
            &created["_id"],
            &created["sm_policy"]["deletion"]["condition"]["min_count"]
        ),
        (&json!("often-sm-policy"), &json!(1))
    );
    eventually(LIMIT, "the missing repository is reported", || {
        explained(&node)["creation"]["latest_execution"]["status"] == "RETRYING"
    });
    assert_eq!(
        explained(&node)["creation"]["latest_execution"]["info"]["cause"],
        "[none] missing"
    );

    store.register(&node, json!({}));
    snapshot(&node, "often-by-hand", "a");
    let update = format!(
        "{POLICY}?if_seq_no={}&if_primary_term=1",
        created["_seq_no"]
    );
    for (status, method, target) in [
        (409, "POST", POLICY),
        (400, "PUT", POLICY),
        (200, "PUT", update.as_str()),
        (409, "PUT", update.as_str()),
    ] {
        node.must(status, method, target, Some(&every_second("r")));
    }
    let mut ever = BTreeSet::new();
    eventually(LIMIT, "a snapshot has come and gone", || {
        let now = names(&node);
        ever.extend(now.clone());
        ever.len() > now.len()
    });
    assert!(names(&node).contains("often-by-hand") && names(&node).len() >= 3);

    node.kill();
    node.restart();
    ever.extend(names(&node));
    eventually(LIMIT, "the policy goes on after a restart", || {
        !names(&node).is_subset(&ever)
    });
    node.must(200, "POST", &format!("{POLICY}/_stop"), None);
    eventually(LIMIT, "its executions end", || {
        let now = explained(&node);
        now["creation"]["current_state"] == "CREATION_START"
            && now["deletion"]["current_state"] == "DELETION_START"
    });
    let listed = node.must(
        200,
        "GET",
        "/_plugins/_sm/policies?sortField=sm_policy.name",
        None,
    );
    assert_eq!(
        (
            &listed["total_policies"],
            &listed["policies"][0]["sm_policy"]["enabled"]
        ),
        (&json!(1), &json!(false))
    );
    assert_eq!(node.must(200, "DELETE", POLICY, None)["result"], "deleted");
    node.must(404, "GET", POLICY, None);
    assert_eq!(restore(&node, names(&node).first().unwrap(), "b"), 0);
    assert_eq!(node.documents("b").len(), 5);
}

#[test]
fn a_policy_is_checked_and_gives_no_permission_that_its_user_lacks() {
    let node = TestNode::start_secured(NODE, "snapshot-policy-roles", &[]);
    for (pointer, value, reason) in [
        (
            "/creation/schedule",
            json!({"cron": {"expression": "61 * * * *", "timezone": "UTC"}}),
            "Invalid cron expression",
        ),
        (
            "/creation",
            json!({"when": {"daily": true}}),
            "Invalid field: [when]",
        ),
        (
            "/deletion/condition",
            json!({"min_count": 2}),
            "max_age or max_count",
        ),
        (
            "/deletion/condition",
            json!({"max_count": 0}),
            "bigger than 0",
        ),
        ("/snapshot_config", json!({}), "Must provide the repository"),
        (
            "/snapshot_config/date_format",
            json!("yyyy/MM"),
            "a snapshot name must not contain",
        ),
    ] {
        let mut policy = every_second("r");
        *policy.pointer_mut(pointer).unwrap() = value;
        let refused = node.must(400, "POST", POLICY, Some(&policy)).to_string();
        assert!(refused.contains(reason), "{refused}");
    }
    let role = json!({"cluster_permissions": ["cluster:admin/opensearch/snapshot_management/*", "cluster:admin/snapshot/create"]});
    node.must(
        201,
        "PUT",
        "/_plugins/_security/api/roles/planner",
        Some(&role),
    );
    let user =
        json!({"password": "a-long-Phrase-17-for-rita!", "opendistro_security_roles": ["planner"]});
    node.must(
        201,
        "PUT",
        "/_plugins/_security/api/internalusers/operator",
        Some(&user),
    );
    let client = node.client_as("operator", "a-long-Phrase-17-for-rita!");
    let mut policy = every_second("r");
    assert!(
        client
            .must(403, "POST", POLICY, Some(&policy))
            .to_string()
            .contains("cluster:admin/snapshot/delete")
    );
    policy["deletion"] = Value::Null;
    client.must(201, "POST", POLICY, Some(&policy));
}

#[test]
fn reading_a_snapshot_back_finds_damage_and_the_next_snapshot_does_not_share_it() {
    let store = Store::folder();
    let node = store.node("snapshot-verify");
    store.register(&node, json!({}));
    create_index(&node, "a", 1, 0);
    write(&node, "a", 0..20, 1_000);
    node.must(
        200,
        "PUT",
        "/_snapshot/r/first?wait_for_completion=true",
        None,
    );
    let verify = |name: &str| node.must(200, "POST", &format!("/_snapshot/r/{name}/_verify"), None);
    let files = store.shard_files();
    let whole = verify("first");
    assert_eq!(
        (&whole["intact"], &whole["file_count"]),
        (&json!(true), &json!(files.len())),
        "{whole}"
    );

    let mut bytes = std::fs::read(&files[0]).unwrap();
    bytes[100] ^= 1;
    std::fs::write(&files[0], bytes).unwrap();
    std::fs::remove_file(&files[1]).unwrap();
    let found = verify("first");
    assert_eq!(
        (
            &found["intact"],
            &found["damaged"][1]["index"],
            &found["damaged"][2]
        ),
        (&json!(false), &json!("a"), &Value::Null),
        "{found}"
    );
    assert!(
        found.to_string().contains("it is missing")
            && found.to_string().contains("does not have the checksum"),
        "{found}"
    );

    node.must(200, "POST", "/_snapshot/r/_cleanup", None);
    snapshot(&node, "second", "a");
    assert_eq!(verify("second")["intact"], true);
    assert_eq!(restore(&node, "second", "b"), 0);
    node.must(200, "DELETE", "/_snapshot/r/first", None);
    node.must(404, "POST", "/_snapshot/r/first/_verify", None);
    node.must(200, "POST", "/_snapshot/r/_cleanup", None);
    assert_eq!(
        store
            .folder
            .path()
            .join("r/tandem/damaged")
            .read_dir()
            .unwrap()
            .count(),
        0
    );
}
