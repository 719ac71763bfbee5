//! A member that is hidden stays in its group.

use super::regions::{GROUP, LIMIT, Regions, write, write_eventually};
use serde_json::json;
use tandem_cluster_tests::process::{TestNode, eventually};

/// Hides the member in whichever cluster leads, and waits until both have the setting.
fn hide(regions: &Regions) {
    let hidden = json!({"index.hidden": true});
    let accepts = |side: &TestNode| {
        side.client()
            .json("PUT", "/shop-orders/_settings", Some(&hidden))
            .is_ok_and(|(code, _)| code == 200)
    };
    eventually(LIMIT, "the leader hides the index", || {
        accepts(&regions.sides[regions.leader_with_heir()])
    });
    for side in &regions.sides {
        eventually(LIMIT, "the index is hidden", || {
            side.must(200, "GET", "/shop-orders/_settings", None)["shop-orders"]["settings"]["index"]
                ["hidden"]
                == "true"
        });
    }
}

#[test]
fn a_hidden_member_is_switched_over_and_back() {
    let regions = Regions::start().with_long_lease();
    let [east, west] = &regions.sides;
    hide(&regions);
    for (id, (old, new)) in [(east, west), (west, east)].into_iter().enumerate() {
        write_eventually(old, id);
        assert_eq!(
            new.must(200, "POST", &format!("{GROUP}/_promote"), None)["promoted"],
            1
        );
        assert!(!write(old, 100), "the former leader is fenced");
        new.must(200, "GET", &format!("/shop-orders/_doc/{id}"), None);
        assert_eq!(regions.leader_with_heir(), 1 - id);
    }
}

#[test]
fn ci_a_hidden_member_is_taken_over_and_rejoins() {
    let mut regions = Regions::start();
    regions.put_group(true, json!({"lease": "2s"}));
    hide(&regions);
    eventually(LIMIT, "a write is acknowledged", || {
        regions.sides.iter().any(|side| write(side, 0))
    });
    let lost = regions.leader_with_heir();
    regions.sides[lost].kill();
    write_eventually(&regions.sides[1 - lost], 1);
    regions.sides[lost].restart();
    let follower = &regions.sides[1 - regions.leader_with_heir()];
    for target in ["/shop-orders/_doc/0", "/shop-orders/_doc/1"] {
        eventually(LIMIT, "the write is there", || {
            follower
                .client()
                .json("GET", target, None)
                .is_ok_and(|(status, _)| status == 200)
        });
    }
}
