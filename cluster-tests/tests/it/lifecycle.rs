//! Lifecycle policies with data streams, snapshots, followers and a change of the cluster manager.

use crate::NODE;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually};

const LIMIT: Duration = Duration::from_secs(60);
const OFTEN: &str = "plugins.index_state_management.check_interval=100ms";

fn put_policy(node: &TestNode, pattern: &str, states: &Value) {
    let policy = json!({"description": "", "default_state": states[0]["name"], "states": states, "ism_template": {"index_patterns": [pattern]}});
    node.must(
        201,
        "PUT",
        "/_plugins/_ism/policies/p",
        Some(&json!({"policy": policy})),
    );
}

fn status_of(node: &TestNode, path: &str) -> Option<u16> {
    node.client()
        .json("GET", path, None)
        .ok()
        .map(|(status, _)| status)
}

fn wait_for_step(node: &TestNode, index: &str, step: &str) {
    eventually(LIMIT, &format!("{index} waits at {step}"), || {
        let explained = node.must(200, "GET", &format!("/_plugins/_ism/explain/{index}"), None);
        explained[index]["step"]["name"] == step
            && explained[index]["step"]["step_status"] == "condition_not_met"
    });
}

#[test]
fn ci_a_new_cluster_manager_rolls_a_data_stream_once_and_takes_a_snapshot_before_it_deletes() {
    const FIRST: &str = ".ds-logs-000001";
    let repository = tempfile::tempdir().unwrap();
    let mut cluster = TestCluster::start_with(
        NODE,
        "lifecycle",
        3,
        &[OFTEN, &format!("path.repo={}", repository.path().display())],
    );
    let manager = cluster.manager();
    let other = (manager + 1) % 3;
    let node = &cluster.nodes[other];
    node.must(
        200,
        "PUT",
        "/_snapshot/r",
        Some(&json!({"type": "fs", "settings": {"location": repository.path()}})),
    );
    node.must(
        200,
        "PUT",
        "/_index_template/t",
        Some(&json!({"index_patterns": ["logs"], "data_stream": {}})),
    );
    let actions = json!([{"rollover": {"min_doc_count": 1}}, {"snapshot": {"repository": "r", "snapshot": "{{ctx.index}}"}}, {"delete": {}}]);
    put_policy(node, "logs", &json!([{"name": "all", "actions": actions}]));
    node.must(200, "PUT", "/_data_stream/logs", None);
    cluster.wait_for_green();
    wait_for_step(node, FIRST, "attempt_rollover");

    cluster.nodes[manager].kill();
    cluster.wait_for_nodes(2);
    let node = &cluster.nodes[other];
    node.must(
        201,
        "POST",
        "/logs/_doc?refresh",
        Some(&json!({"@timestamp": 1})),
    );
    eventually(LIMIT, "the first backing index is deleted", || {
        status_of(node, &format!("/{FIRST}")) == Some(404)
    });
    assert_eq!(
        node.must(200, "GET", "/_data_stream/logs", None)["data_streams"][0]["generation"],
        2
    );
    let snapshots = node.must(200, "GET", "/_snapshot/r/_all", None)["snapshots"].take();
    assert_eq!(
        (
            snapshots.as_array().unwrap().len(),
            &snapshots[0]["state"],
            &snapshots[0]["indices"]
        ),
        (1, &json!("SUCCESS"), &json!([FIRST]))
    );
    wait_for_step(node, ".ds-logs-000002", "attempt_rollover");
}

#[test]
fn ci_a_follower_waits_for_its_leaders_rollover_and_is_not_fetched_again_after_its_deletion() {
    let leader = TestNode::start(NODE, "lifecycle-leader");
    let follower = TestNode::start_with(NODE, "lifecycle-follower", &[OFTEN]);
    let actions = json!([{"replica_count": {"number_of_replicas": 0}}, {"rollover": {}}]);
    let hot = json!({"name": "hot", "actions": actions, "transitions": [{"state_name": "gone", "conditions": {"min_rollover_age": "1ms"}}]});
    put_policy(
        &follower,
        "logs-*",
        &json!([hot, {"name": "gone", "actions": [{"delete": {}}]}]),
    );
    leader.must(
        200,
        "PUT",
        "/logs-000001",
        Some(&json!({"aliases": {"write": {"is_write_index": true}}})),
    );
    follower.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"cluster.remote.east.seeds": [leader.seed()]}})),
    );
    follower.must(
        200,
        "POST",
        "/_plugins/_replication/_autofollow",
        Some(&json!({"leader_alias": "east", "name": "logs", "pattern": "logs-*"})),
    );
    wait_for_step(&follower, "logs-000001", "attempt_rollover");
    eventually(LIMIT, "the follower has its own number of replicas", || {
        follower.must(200, "GET", "/logs-000001/_settings", None)["logs-000001"]["settings"]["index"]
            ["number_of_replicas"]
            == "0"
    });

    leader.must(200, "POST", "/write/_rollover", None);
    eventually(LIMIT, "the old follower is deleted", || {
        status_of(&follower, "/logs-000001") == Some(404)
    });
    // Once the rule follows an index created after the deletion, it must have polled the leader
    // again.
    leader.must(200, "PUT", "/logs-later", None);
    eventually(LIMIT, "the later index is followed", || {
        status_of(&follower, "/logs-later") == Some(200)
    });
    assert_eq!(
        (
            status_of(&follower, "/logs-000001"),
            status_of(&leader, "/logs-000001")
        ),
        (Some(404), Some(200))
    );
}

#[test]
fn ci_a_restored_index_is_not_deleted_again_and_a_data_stream_keeps_the_policy_that_was_added() {
    let repository = tempfile::tempdir().unwrap();
    let node = TestNode::start_with(
        NODE,
        "lifecycle-restore",
        &[OFTEN, &format!("path.repo={}", repository.path().display())],
    );
    node.must(
        200,
        "PUT",
        "/_snapshot/r",
        Some(&json!({"type": "fs", "settings": {"location": repository.path()}})),
    );
    let keep = json!({"name": "keep", "actions": [], "transitions": [{"state_name": "gone", "conditions": {"min_doc_count": 1}}]});
    let gone = json!({"name": "gone", "actions": [{"snapshot": {"repository": "r", "snapshot": "s"}}, {"delete": {}}]});
    put_policy(&node, "old-*", &json!([keep, gone]));
    node.must(201, "PUT", "/old-1/_doc/1?refresh=true", Some(&json!({})));
    eventually(LIMIT, "the policy deletes the index", || {
        status_of(&node, "/old-1") == Some(404)
    });
    let snapshot =
        node.must(200, "GET", "/_snapshot/r/_all", None)["snapshots"][0]["snapshot"].take();
    node.must(
        200,
        "POST",
        &format!(
            "/_snapshot/r/{}/_restore?wait_for_completion=true",
            snapshot.as_str().unwrap()
        ),
        None,
    );

    node.must(
        200,
        "PUT",
        "/_index_template/t",
        Some(&json!({"index_patterns": ["logs"], "data_stream": {}})),
    );
    node.must(200, "PUT", "/_data_stream/logs", None);
    node.must(
        200,
        "POST",
        "/_plugins/_ism/add/logs",
        Some(&json!({"policy_id": "p"})),
    );
    node.must(200, "POST", "/logs/_rollover", None);
    wait_for_step(&node, ".ds-logs-000002", "attempt_transition_step");
    // The pass that has attached that policy has seen the restored index too.
    assert_eq!(
        node.must(200, "GET", "/_plugins/_ism/explain/old-1", None)["old-1"]["tandem"]["matching_policy"],
        "p"
    );
}

#[test]
fn ci_a_shrink_gathers_the_shards_and_spreads_them_again() {
    let cluster = TestCluster::start_with(NODE, "lifecycle-shrink", 3, &[OFTEN]);
    let node = cluster.any();
    node.must(
        200,
        "PUT",
        "/wide",
        Some(&json!({"settings": {"number_of_shards": 4, "number_of_replicas": 1}})),
    );
    node.bulk("wide", &"{\"index\":{}}\n{}\n".repeat(40))
        .unwrap();
    cluster.wait_for_green();
    put_policy(
        node,
        "none",
        &json!([{"name": "all", "actions": [{"shrink": {"max_shard_size": "1gb"}}]}]),
    );
    node.must(
        200,
        "POST",
        "/_plugins/_ism/add/wide",
        Some(&json!({"policy_id": "p"})),
    );
    eventually(LIMIT, "the policy ends", || {
        node.must(200, "GET", "/_plugins/_ism/explain/wide", None)["wide"]["policy_completed"]
            == true
    });
    cluster.wait_for_green();
    node.must(200, "POST", "/wide_shrunken/_refresh", None);
    assert_eq!(
        node.must(200, "GET", "/wide_shrunken/_count", None)["count"],
        40
    );
    let settings = node.must(200, "GET", "/wide*/_settings?flat_settings=true", None);
    assert_eq!(
        settings["wide_shrunken"]["settings"]["index.number_of_shards"],
        "1"
    );
    assert!(
        !["blocks.write", "require._id"]
            .iter()
            .any(|key| settings.to_string().contains(key)),
        "{settings}"
    );
}

/// It waits for the next full minute.
#[test]
fn nightly_a_cron_transition_is_taken_at_its_time() {
    let node = TestNode::start_with(NODE, "lifecycle-cron", &[OFTEN]);
    let conditions =
        json!({"cron": {"cron": {"expression": "* * * * *", "timezone": "Europe/Berlin"}}});
    put_policy(
        &node,
        "a",
        &json!([{"name": "early", "transitions": [{"state_name": "due", "conditions": conditions}]}, {"name": "due"}]),
    );
    let created = || {
        node.must(200, "GET", "/a", None)["a"]["settings"]["index"]["creation_date"]
            .as_str()
            .unwrap()
            .parse::<i64>()
            .unwrap()
    };
    let state = || node.must(200, "GET", "/_plugins/_ism/explain/a", None)["a"]["state"].take();
    node.must(200, "PUT", "/a", None);
    eventually(LIMIT * 2, "the transition is taken", || {
        state()["name"] == "due"
    });
    assert!(state()["start_time"].as_i64().unwrap() / 60_000 > created() / 60_000);
}
