//! The targets of a promotion: a time that the follower cannot vouch for, and a name that was
//! deleted more than once.

use super::{GROUP, LIMIT, Regions, ask, connect, count, create, write};
use serde_json::{Value, json};
use std::time::{SystemTime, UNIX_EPOCH};
use tandem_cluster_tests::process::{TestNode, assert_same, eventually};

fn now_millis() -> u64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap()
        .as_millis()
        .try_into()
        .unwrap()
}

fn dry_run_at(follower: &TestNode, millis: u64) -> (u16, Value) {
    follower
        .client()
        .json(
            "POST",
            &format!("{GROUP}/_promote?dry_run=true"),
            Some(&json!({"at": millis})),
        )
        .unwrap()
}

#[test]
fn ci_a_time_at_which_the_leader_was_not_heard_is_refused_with_the_moment_before_it() {
    let mut regions = Regions::start("1h", 1, "");
    write(&regions.east, "shop-users", 0..5, "age");
    regions.moment_with(5);
    let west = regions.west.any();
    let (status, future) = dry_run_at(west, now_millis() + 3_600_000);
    assert_eq!(
        (status, &future["way_back"]["dropped_operations"]),
        (200, &json!(0)),
        "{future}"
    );

    west.must(200, "POST", &format!("{GROUP}/_pause"), None);
    let paused = now_millis();
    write(&regions.east, "shop-users", 5..9, "age");
    eventually(LIMIT, "the pause is longer than a silence may be", || {
        now_millis() > paused + 3_000
    });
    let unheard = now_millis();
    let assert_refused = |cause: &str| {
        let (status, refused) = dry_run_at(west, unheard);
        let reason = refused["error"]["reason"].as_str().unwrap_or_default();
        assert!(
            status == 400
                && reason.contains(cause)
                && reason.contains("newest consistent point up to that time is ["),
            "{refused}"
        );
    };
    assert_refused("it is paused");
    west.must(200, "POST", &format!("{GROUP}/_resume"), None);
    regions.moment_with(9);
    assert_refused("was not heard");

    let heard = now_millis();
    eventually(LIMIT, "the leader is heard after that time", || {
        dry_run_at(west, heard).1["way_back"]["warnings"] == json!([])
    });
    regions.east.kill();
    west.must(
        200,
        "POST",
        &format!("{GROUP}/_promote"),
        Some(&json!({"at": heard})),
    );
    assert_eq!(count(west, "shop-users"), Some(9));
}

fn newest_moment(follower: &TestNode) -> Value {
    let listed = follower.must(200, "GET", &format!("{GROUP}/_moments?verbose"), None);
    listed["moments"]
        .as_array()
        .and_then(|moments| moments.last().cloned())
        .unwrap_or_default()
}

/// Deletes `shop-orders` three times, and brings it back each time. `rejoin` makes the follower's
/// copy a member again.
fn delete_and_bring_back(rejoin: fn(&TestNode)) {
    let regions = Regions::start("1h", 1, "");
    let east = &regions.east;
    let west = regions.west();
    connect(east, west, "west");
    for round in 0..3 {
        write(east, "shop-orders", round * 10..round * 10 + 10, "price");
        regions.moment_with(10);
        let before = east.documents("shop-orders");
        east.must(200, "DELETE", "/shop-orders", None);
        if round == 0 {
            // A writer creates it again. That index is deleted too, and must never be the one that
            // is opened.
            create(east, "shop-orders", 1);
            eventually(
                LIMIT,
                "a moment has the new index, which is followed under a provisional name",
                || {
                    let held = ask(
                        west,
                        "GET",
                        "/_cluster/health/.held-*?wait_for_status=green&expand_wildcards=all&timeout=1s",
                        None,
                    );
                    held.is_some_and(|health| health["active_primary_shards"] == 1)
                        && newest_moment(west)["indices"]["shop-orders"] == json!([-1])
                },
            );
            east.must(200, "DELETE", "/shop-orders", None);
        }
        let undo = json!({"before_deletion_of": "shop-orders", "indices": ["shop-orders"]});
        west.must(200, "POST", &format!("{GROUP}/_promote"), Some(&undo));
        assert_same(&before, &west.documents("shop-orders"));
        let leader = json!({"leader_alias": "west", "leader_index": "shop-orders"});
        east.must(
            200,
            "PUT",
            "/_plugins/_replication/shop-orders/_start?wait_for_restore=true",
            Some(&leader),
        );
        east.must(
            200,
            "POST",
            "/_plugins/_replication/_promote",
            Some(&json!({"indices": ["shop-orders"]})),
        );
        assert_same(&before, &east.documents("shop-orders"));
        rejoin(west);
        // The moment after the newest may have been under way before the index was back.
        let before = newest_moment(west)["moment"].as_u64().unwrap() + 1;
        eventually(
            LIMIT,
            "the group has a moment of the restored index",
            || {
                west.must(200, "GET", &format!("{GROUP}/_status"), None)["tandem"]["group"]["common"]["moment"].as_u64() > Some(before)
            },
        );
    }
}

#[test]
fn nightly_a_deletion_is_undone_again_after_the_promoted_copy_has_followed_the_restored_index() {
    delete_and_bring_back(|west| {
        let leader = json!({"leader_alias": "east", "leader_index": "shop-orders"});
        west.must(
            200,
            "PUT",
            "/_plugins/_replication/shop-orders/_start?wait_for_restore=true",
            Some(&leader),
        );
    });
}

#[test]
fn nightly_a_deletion_is_undone_again_after_the_promoted_copy_was_deleted() {
    delete_and_bring_back(|west| drop(west.must(200, "DELETE", "/shop-orders", None)));
}
