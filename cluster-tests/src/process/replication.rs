//! Connects two test nodes, and starts and watches the replication between them.

use super::{TestNode, eventually};
use serde_json::Value;
use std::time::Duration;

/// Pairs two secured clusters, so that each trusts the other and `follower` knows `leader` under
/// the alias `leader`.
///
/// # Panics
/// When a request fails.
pub fn pair(leader: &TestNode, follower: &TestNode) {
    let invitation = leader.must(
        200,
        "POST",
        "/_plugins/_security/api/remote_clusters/_invite",
        None,
    );
    let remote = serde_json::json!({"alias": "leader", "seeds": [leader.seed()], "code": invitation["code"]});
    follower.must(200, "POST", "/_remote/_add", Some(&remote));
}

/// Sets the roles that `leader` grants to calls from the paired cluster `follower`.
///
/// # Panics
/// When a request fails.
pub fn set_remote_roles(leader: &TestNode, follower: &TestNode, roles: &[&str]) {
    let root = follower.must(200, "GET", "/", None);
    let target = format!(
        "/_plugins/_security/api/remote_clusters/{}",
        root["cluster_uuid"].as_str().expect("a UUID")
    );
    leader.must(
        200,
        "PUT",
        &target,
        Some(&serde_json::json!({"roles": roles})),
    );
}

/// Connects `follower` to `leader` under the alias `leader` and starts following.
///
/// # Panics
/// When a request fails.
pub fn follow(leader: &TestNode, follower: &TestNode, leader_index: &str, follower_index: &str) {
    let seeds = serde_json::json!({"persistent": {"cluster.remote.leader.seeds": [leader.seed()]}});
    follower.must(200, "PUT", "/_cluster/settings", Some(&seeds));
    let mut start = serde_json::json!({"leader_alias": "leader", "leader_index": leader_index});
    if follower.is_secured {
        start["use_roles"] = serde_json::json!({
            "leader_cluster_role": "cross_cluster_replication_leader_full_access",
            "follower_cluster_role": "cross_cluster_replication_follower_full_access",
        });
    }
    follower.must(
        200,
        "PUT",
        &format!("/_plugins/_replication/{follower_index}/_start"),
        Some(&start),
    );
}

/// Stops following. The client gives up before the server's own timeout, so a stop that is held
/// until then fails.
///
/// # Panics
/// When the request fails.
pub fn stop_following(follower: &TestNode, index: &str) {
    let client = follower
        .client()
        .with_silence_limit(Duration::from_secs(25));
    let stopped = client.json(
        "POST",
        &format!("/_plugins/_replication/{index}/_stop"),
        Some(&serde_json::json!({})),
    );
    assert!(matches!(stopped, Ok((200, _))), "{stopped:?}");
}

/// Returns the replication status of a follower index.
///
/// # Panics
/// When the request fails.
pub fn replication_status(follower: &TestNode, index: &str) -> Value {
    follower.must(
        200,
        "GET",
        &format!("/_plugins/_replication/{index}/_status"),
        None,
    )
}

/// Waits until the follower has caught up with the leader at `max_seq_no`. There must be no
/// concurrent writes.
///
/// # Panics
/// When the follower does not catch up within a minute.
pub fn level(follower: &TestNode, index: &str, max_seq_no: i64) {
    let mut last = Value::Null;
    eventually(
        Duration::from_secs(60),
        "the follower is level with its leader",
        || {
            last = replication_status(follower, index);
            let details = &last["syncing_details"];
            details["follower_checkpoint"] == max_seq_no
                && details["leader_checkpoint"] == max_seq_no
                && last["status"] != "BOOTSTRAPPING"
        },
    );
    assert_eq!(last["status"], "SYNCING", "{last}");
}

/// Asserts that two lists of documents are equal, and reports the first difference.
///
/// # Panics
/// When they differ.
pub fn assert_same(here: &[(String, Value)], there: &[(String, Value)]) {
    for (one, other) in here.iter().zip(there) {
        assert_eq!(one, other, "the first of the documents that differ");
    }
    assert_eq!(here.len(), there.len(), "the numbers of documents");
}
