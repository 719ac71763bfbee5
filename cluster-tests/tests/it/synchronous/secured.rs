//! Between secured clusters, the leader's writes wait only for followers that it has authorized.

use super::{CCR, LIMIT, part, reaches, write};
use crate::NODE;
use serde_json::json;
use tandem_cluster_tests::process::{TestNode, eventually, pair, replication_status};

#[test]
fn a_rule_holds_writes_only_with_permission_and_a_stream_ends_with_the_pairing() {
    let (east, west) = std::thread::scope(|scope| {
        let west = scope.spawn(|| TestNode::start_secured(NODE, "rule-west", &[]));
        (
            TestNode::start_secured(NODE, "rule-east", &[]),
            west.join().unwrap(),
        )
    });
    pair(&east, &west);
    let roles = json!({
        "leader_cluster_role": "cross_cluster_replication_leader_full_access",
        "follower_cluster_role": "cross_cluster_replication_follower_full_access",
    });
    let rule = json!({"leader_alias": "leader", "name": "r", "pattern": "shop-*", "synchronous": true, "use_roles": roles});
    west.must(403, "POST", &format!("{CCR}/_autofollow"), Some(&rule));
    east.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"plugins.replication.leader.may_hold_writes": ["rule-west"]}})),
    );
    west.must(200, "POST", &format!("{CCR}/_autofollow"), Some(&rule));

    // The very first write creates the index, and waits until the follower has done so, too.
    let first = write(&east, "/shop-1/_doc/1");
    assert!(first.status == 201 && first.warning.is_none(), "{first:?}");
    reaches(&east, "shop-1", "complete");
    assert_eq!(part(&east, "shop-1")["confirmed"], 0);
    west.must(200, "GET", "/shop-1/_doc/1", None);

    let uuid = west.must(200, "GET", "/", None)["cluster_uuid"].take();
    east.must(
        200,
        "DELETE",
        &format!(
            "/_plugins/_security/api/remote_clusters/{}",
            uuid.as_str().unwrap()
        ),
        None,
    );
    let secret = write(&east, "/shop-1/_doc/2?timeout=1s");
    assert!(matches!(secret.status, 503 | 504), "{secret:?}");
    if secret.status == 504 {
        eventually(LIMIT, "the follower is refused", || {
            replication_status(&west, "shop-1")["status"] == "PAUSED"
        });
    }
    west.must(404, "GET", "/shop-1/_doc/2", None);
}
