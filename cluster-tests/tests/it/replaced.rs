//! Every copy of a leader shard is wiped and recovered in turn while the follower is paused. The
//! history under the follower's retention lease must pass from copy to copy, so that the follower
//! can resume from its checkpoint.

use crate::NODE;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{
    TestNode, assert_same, eventually, follow, level, replication_status,
};

/// Indexes, updates and deletes documents, so that the history holds more than the live documents.
fn load(node: &TestNode, from: usize, to: usize) {
    let mut lines = String::new();
    for n in from..to {
        let id = n % 700;
        match n % 7 {
            6 => lines.push_str(&format!("{{\"delete\":{{\"_id\":\"d{id}\"}}}}\n")),
            _ => lines.push_str(&format!(
                "{{\"index\":{{\"_id\":\"d{id}\"}}}}\n{{\"id\":\"d{id}\",\"n\":{n}}}\n"
            )),
        }
    }
    let items = node.bulk("h", &lines).unwrap();
    assert!(
        items
            .iter()
            .flat_map(|item| item.as_object().unwrap().values())
            .all(|item| item["error"].is_null())
    );
    node.must(200, "POST", "/h/_flush?force=true", None);
}

/// Returns the statistics of each copy of the shard.
fn copies(node: &TestNode) -> Vec<Value> {
    let stats = node.must(200, "GET", "/h/_stats?level=shards", None);
    stats["indices"]["h"]["shards"]["0"]
        .as_array()
        .cloned()
        .unwrap_or_default()
}

fn primary(node: &TestNode) -> Value {
    copies(node)
        .into_iter()
        .find(|copy| copy["routing"]["primary"] == true)
        .unwrap()
}

/// Returns the retaining sequence number of the follower's retention lease.
fn retaining_seq_no(node: &TestNode) -> i64 {
    let leases = primary(node)["retention_leases"]["leases"]
        .as_array()
        .cloned()
        .unwrap_or_default();
    let lease = leases.iter().find(|lease| {
        lease["id"]
            .as_str()
            .is_some_and(|id| id.starts_with("replication:"))
    });
    lease.unwrap_or_else(|| panic!("no lease in {leases:?}"))["retaining_seq_no"]
        .as_i64()
        .unwrap()
}

fn node_ids(node: &TestNode) -> BTreeSet<String> {
    node.must(200, "GET", "/_nodes", None)["nodes"]
        .as_object()
        .unwrap()
        .keys()
        .cloned()
        .collect()
}

fn node_id(node: &TestNode) -> String {
    node.must(200, "GET", "/_nodes/_local", None)["nodes"]
        .as_object()
        .and_then(|nodes| nodes.keys().next().cloned())
        .unwrap()
}

#[test]
fn ci_the_history_that_a_lease_holds_outlives_every_copy_of_its_shard() {
    let mut leader = TestCluster::start(NODE, "replaced-leader", 3);
    let follower = TestNode::start(NODE, "replaced-follower");
    let index = json!({
        "settings": {"number_of_shards": 1, "number_of_replicas": 1, "index.unassigned.node_left.delayed_timeout": "0s"},
        "mappings": {"properties": {"id": {"type": "keyword"}, "n": {"type": "long"}}},
    });
    leader.any().must(200, "PUT", "/h", Some(&index));
    leader.wait_for_green();
    load(leader.any(), 0, 1_000);
    let seeds: Vec<String> = leader.nodes.iter().map(TestNode::seed).collect();
    follow(leader.any(), &follower, "h", "h");
    follower.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"cluster.remote.leader.seeds": seeds}})),
    );
    level(
        &follower,
        "h",
        primary(leader.any())["seq_no"]["max_seq_no"]
            .as_i64()
            .unwrap(),
    );
    follower.must(
        200,
        "POST",
        "/_plugins/_replication/h/_pause",
        Some(&json!({})),
    );
    let stood = retaining_seq_no(leader.any());
    let before = node_ids(leader.any());
    let had = copies(&follower)[0]["seq_no"]["max_seq_no"]
        .as_i64()
        .unwrap();
    for victim in 0..leader.nodes.len() {
        load(leader.any(), 1_000 * (victim + 1), 1_000 * (victim + 2));
        let gone = node_id(&leader.nodes[victim]);
        leader.nodes[victim].kill();
        leader.nodes[victim].wipe();
        leader.nodes[victim].restart();
        // Wait until the new node is a voter. Wiping a second of the three nodes before then would
        // lose the quorum for good.
        eventually(
            Duration::from_secs(20),
            "the node that came anew has the vote of the one that is gone",
            || {
                let state = leader
                    .any()
                    .must(200, "GET", "/_cluster/state/metadata", None);
                let voters = state["metadata"]["cluster_coordination"]["last_committed_config"]
                    .as_array()
                    .cloned()
                    .unwrap_or_default();
                let live = node_ids(leader.any());
                voters.len() == 3
                    && !live.contains(&gone)
                    && voters
                        .iter()
                        .all(|voter| live.contains(voter.as_str().unwrap_or_default()))
            },
        );
        leader.wait_for_green();
        assert!(
            retaining_seq_no(leader.any()) <= stood,
            "the lease let history go: {} instead of {stood}",
            retaining_seq_no(leader.any())
        );
    }
    let after = node_ids(leader.any());
    assert!(
        before.is_disjoint(&after),
        "a node kept its disk: {before:?} {after:?}"
    );
    // The follower has not advanced, so all remaining operations must come from the new copies.
    assert_eq!(copies(&follower)[0]["seq_no"]["max_seq_no"], had);
    follower.must(
        200,
        "POST",
        "/_plugins/_replication/h/_resume",
        Some(&json!({})),
    );
    let end = primary(leader.any())["seq_no"]["max_seq_no"]
        .as_i64()
        .unwrap();
    assert!(end >= had + 3_000, "{end}");
    level(&follower, "h", end);
    assert_eq!(replication_status(&follower, "h")["status"], "SYNCING");
    let documents = leader.any().documents("h");
    for node in leader.nodes.iter().chain([&follower]) {
        assert_same(&documents, &node.documents("h"));
    }
}
