//! Delayed replication and promotion to an earlier moment, on a follower with replicas and failing
//! nodes.

use super::{GROUP, LIMIT, Regions, answer, ask, count, dropped, saved, settled_count, write};
use serde_json::json;
use tandem_cluster_tests::process::{assert_same, eventually, eventually_seen};

#[test]
fn ci_new_primaries_and_rebuilt_replicas_keep_the_delay_and_all_copies_are_truncated() {
    let mut regions = Regions::start("1h", 3, "");
    write(&regions.east, "shop-orders", 0..200, "good");
    let moment = regions.moment_with(200);
    let before = regions.east.documents("shop-orders");
    write(&regions.east, "shop-orders", 100..300, "wrong");
    regions.wait_until_held("held_operations", &json!(400));
    // Without a leader, moments do not age, so the chosen one is not pruned however long the test
    // takes.
    regions.east.kill();

    // One node comes back with its data, and one without.
    for is_wiped in [false, true] {
        let primary = regions.west.primary_of("shop-orders", 0);
        regions.west.nodes[primary].kill();
        regions.west.wait_for_nodes(2);
        assert_eq!(
            settled_count(regions.west(), "shop-orders"),
            0,
            "released before its time"
        );
        if is_wiped {
            regions.west.nodes[primary].wipe();
        }
        regions.west.nodes[primary].restart();
        regions.west.wait_for_nodes(3);
        regions.west.wait_for_green();
    }
    regions.wait_until_held("held_operations", &json!(400));

    // This node misses the promotion, and restarts with the discarded operations.
    let away = regions.west.primary_of("shop-orders", 0);
    regions.west.nodes[away].kill();
    regions.west.wait_for_nodes(2);
    let target = json!({"moment": moment["moment"]});
    eventually(LIMIT, "the primaries are active", || {
        ask(
            regions.west(),
            "POST",
            &format!("{GROUP}/_promote?dry_run=true"),
            Some(&target),
        )
        .is_some()
    });
    regions
        .west()
        .must(200, "POST", &format!("{GROUP}/_promote"), Some(&target));
    assert_same(&before, &regions.west().documents("shop-orders"));
    assert_eq!(saved(&regions.west, "shop-orders"), dropped(100..300));
    write(regions.west(), "shop-orders", 500..510, "good");
    regions.west.nodes[away].restart();
    regions.west.wait_for_nodes(3);
    regions.west.wait_for_green();
    eventually(LIMIT, "every copy has the same", || {
        let rows = count(regions.west(), "shop-orders").and_then(|_| {
            ask(
                regions.west(),
                "GET",
                "/_cat/shards/shop-orders?format=json",
                None,
            )
        });
        let rows = rows
            .and_then(|rows| rows.as_array().cloned())
            .unwrap_or_default();
        rows.len() == 4
            && rows
                .iter()
                .filter_map(|row| row["docs"].as_str()?.parse::<u64>().ok())
                .sum::<u64>()
                == 2 * 210
    });
}

#[test]
fn ci_a_promotion_to_a_moment_waits_for_a_replica_to_become_primary() {
    let mut regions = Regions::start("1h", 3, "");
    write(&regions.east, "shop-orders", 0..20, "good");
    let target = json!({"moment": regions.moment_with(20)["moment"]});
    write(&regions.east, "shop-orders", 20..30, "wrong");
    regions.wait_until_held("held_operations", &json!(30));
    regions.east.kill();

    let manager = regions.west.manager();
    let primaries = [("shop-orders", 0), ("shop-orders", 1), ("shop-users", 0)]
        .map(|(index, shard)| regions.west.primary_of(index, shard));
    let lost = primaries
        .into_iter()
        .find(|node| *node != manager)
        .expect("the primaries of an index are spread over the nodes");
    regions.west.nodes[lost].kill();
    regions
        .west()
        .must(200, "POST", &format!("{GROUP}/_promote"), Some(&target));
    assert_eq!(settled_count(regions.west(), "shop-orders"), 20);
}

#[test]
fn nightly_the_status_does_not_offer_the_moments_that_an_empty_primary_has_lost() {
    let mut regions = Regions::start("1h", 1, "");
    write(&regions.east, "shop-users", 0..5, "good");
    regions.moment_with(5);
    let status = format!("{GROUP}/_status");
    let before = regions.west().must(200, "GET", &status, None)["tandem"]["delay"].clone();
    assert_eq!(before["resynced"], json!([]), "{before}");

    let settings = regions
        .west()
        .must(200, "GET", "/shop-users/_settings", None);
    let uuid = settings["shop-users"]["settings"]["index"]["uuid"]
        .as_str()
        .unwrap();
    let node = &mut regions.west.nodes[0];
    node.stop_in_order();
    std::fs::remove_dir_all(node.data().join("indices").join(uuid).join("0")).unwrap();
    node.restart();
    let west = regions.west();
    let command = json!({"allocate_empty_primary": {"index": "shop-users", "shard": 0, "node": west.name(), "accept_data_loss": true}});
    west.must(
        200,
        "POST",
        "/_cluster/reroute",
        Some(&json!({"commands": [command]})),
    );
    eventually(LIMIT, "the shard is copied again", || {
        count(west, "shop-users") == Some(5)
    });
    regions.wait_until_active(&["shop-orders", "shop-users"]);

    let look = || answer(west, "GET", &status, None)["tandem"]["delay"].clone();
    let after = eventually_seen(LIMIT, "the status names the copied index", look, |delay| {
        delay["resynced"] == json!(["shop-users"])
    });
    let dry_run = format!("{GROUP}/_promote?dry_run=true");
    west.must(
        400,
        "POST",
        &dry_run,
        Some(&json!({"moment": before["earliest"]["moment"]})),
    );
    west.must(
        200,
        "POST",
        &dry_run,
        Some(&json!({"moment": after["earliest"]["moment"]})),
    );
}
