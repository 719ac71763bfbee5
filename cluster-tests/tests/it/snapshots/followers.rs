//! Snapshots and cross-cluster replication.

use super::{LIMIT, Store, create_index, restore, snapshot, write};
use serde_json::{Value, json};
use tandem_cluster_tests::process::{assert_same, eventually, follow, level, replication_status};

#[test]
fn ci_the_follower_of_a_restored_leader_pauses_and_recovers_by_delta_resync() {
    let store = Store::folder();
    let leader = store.node("snapshot-leader");
    let follower = store.node("snapshot-follower");
    [&leader, &follower]
        .into_iter()
        .for_each(|node| store.register(node, json!({})));
    create_index(&leader, "a", 1, 0);
    write(&leader, "a", 0..100, 100);
    snapshot(&leader, "s", "a");
    follow(&leader, &follower, "a", "f");
    // Restore once over the closed index, which keeps its UUID, and once after deleting it.
    for (method, target) in [("POST", "/a/_close"), ("DELETE", "/a")] {
        write(&leader, "a", 100..110, 100);
        eventually(LIMIT, "the follower is ahead of the snapshot", || {
            follower.documents("f") == leader.documents("a")
        });
        leader.must(200, method, target, None);
        assert_eq!(restore(&leader, "s", "a"), 0);
        write(&leader, "a", 200..203, 100);
        eventually(LIMIT, "the follower pauses", || {
            replication_status(&follower, "f")["status"] == "PAUSED"
        });
        assert!(
            follower.documents("f").len() >= 110,
            "it keeps what the leader has lost"
        );
        let refusal = follower.must(
            400,
            "POST",
            "/_plugins/_replication/f/_resume",
            Some(&json!({})),
        );
        assert!(
            refusal["error"]["reason"]
                .as_str()
                .unwrap()
                .contains("restored from a snapshot"),
            "{refusal}"
        );
        let uuid = || {
            follower.must(200, "GET", "/f/_settings", None)["f"]["settings"]["index"]["uuid"].take()
        };
        let before = uuid();
        follower.must(
            200,
            "POST",
            "/_plugins/_replication/f/_resume",
            Some(&json!({"force_resume": true})),
        );
        level(&follower, "f", 102);
        assert_same(&follower.documents("f"), &leader.documents("a"));
        assert_eq!(uuid(), before, "it was not bootstrapped again");
    }

    snapshot(&follower, "of-follower", "f");
    assert_eq!(restore(&follower, "of-follower", "regular"), 0);
    assert_same(&follower.documents("regular"), &leader.documents("a"));
    write(&follower, "regular", 300..301, 100);
    assert!(follower.must(200, "GET", "/regular/_settings", None)["regular"]["settings"]["index"]["plugins"].is_null());
}

#[test]
fn a_restore_of_the_global_state_leaves_the_connections_and_consents_of_a_cluster() {
    const CONSENT: &str = "plugins.replication.leader.may_hold_writes";
    let store = Store::folder();
    let node = store.node("snapshot-peers");
    store.register(&node, json!({}));
    let set = |settings: &Value| {
        node.must(
            200,
            "PUT",
            "/_cluster/settings",
            Some(&json!({"persistent": settings})),
        )
    };
    let restored = || {
        node.must(
            200,
            "POST",
            "/_snapshot/r/s/_restore",
            Some(&json!({"include_global_state": true})),
        );
        node.must(200, "GET", "/_cluster/settings?flat_settings=true", None)["persistent"].take()
    };
    let then = json!({"cluster.remote.old.seeds": [node.seed()], CONSENT: ["old"], "search.max_buckets": "77"});
    set(&then);
    node.must(200, "PUT", "/_snapshot/r/s?wait_for_completion=true", None);
    set(
        &json!({"cluster.remote.old.seeds": null, "cluster.remote.west.seeds": [node.seed()], CONSENT: ["west"], "search.max_buckets": 88}),
    );
    assert_eq!(
        restored(),
        json!({"cluster.remote.west.seeds": [node.seed()], CONSENT: ["west"], "search.max_buckets": "77"})
    );
    // As on a rebuilt cluster.
    set(&json!({"cluster.remote.west.seeds": null, CONSENT: null}));
    assert_eq!(restored(), then);
}
