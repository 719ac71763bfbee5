//! Promotes a delayed follower to a moment before a mistaken change.

use super::{GROUP, LIMIT, Regions, ask, count, create, dropped, saved, settled_count, write};
use serde_json::json;
use std::time::Duration;
use tandem_cluster_tests::process::{assert_same, eventually};

/// The mistaken change stays held back through a crash. A promotion undoes it, although it first
/// fails to save the dropped operations and then crashes.
pub(super) fn undo_through_crashes(bug: &str) {
    let mut regions = Regions::start("1h", 1, "");
    write(&regions.east, "shop-orders", 0..20, "good");
    regions
        .east
        .must(200, "PUT", "/shop-orders/_alias/orders", None);
    write(&regions.east, "shop-users", 0..5, "good");
    let moment = regions.moment_with(25);
    let before = regions.east.documents("shop-orders");

    write(&regions.east, "shop-orders", 10..30, "wrong");
    regions
        .east
        .must(200, "DELETE", "/shop-orders/_doc/0", None);
    regions
        .east
        .must(200, "DELETE", "/shop-orders/_alias/orders", None);
    regions.wait_until_held("held_operations", &json!(46));
    regions.east.kill();
    regions.west.nodes[0].kill();
    // Planted only now: before, a bug might keep the test from getting here.
    regions.west.nodes[0].set_variable("PLANTED_BUG", bug);
    regions.west.nodes[0].restart();
    regions.wait_until_active(&["shop-orders", "shop-users"]);
    // What the global checkpoint has passed is no longer held, even if no search shows it.
    eventually(
        LIMIT,
        "all is held again, and nothing released before its time",
        || {
            let status =
                ask(regions.west(), "GET", &format!("{GROUP}/_status"), None).unwrap_or_default();
            status["tandem"]["delay"]["held_operations"] == 46
                || count(regions.west(), "shop-orders").is_some_and(|count| count > 0)
        },
    );
    assert_eq!(
        settled_count(regions.west(), "shop-orders"),
        0,
        "released before its time"
    );

    let target = json!({"at": moment["at"]});
    regions.wait_until_held("held_operations", &json!(46));
    let dry_run = regions.west().must(
        200,
        "POST",
        &format!("{GROUP}/_promote?dry_run=true"),
        Some(&target),
    );
    assert_eq!(
        (
            &dry_run["way_back"]["moment"],
            &dry_run["way_back"]["dropped_operations"]
        ),
        (&moment["moment"], &json!(21))
    );

    let obstacle = regions.west().data().join("dropped");
    std::fs::write(&obstacle, "a file where the folder belongs").unwrap();
    let client = regions
        .west()
        .client()
        .with_silence_limit(Duration::from_secs(60));
    let promotion = std::thread::spawn(move || {
        drop(client.json("POST", &format!("{GROUP}/_promote"), Some(&target)))
    });
    eventually(LIMIT, "the promotion has tried to save", || {
        let log = regions.west().log();
        log.contains("before its later operations are saved") || log.contains("translog truncated")
    });
    regions.west.nodes[0].kill();
    promotion.join().unwrap();
    std::fs::remove_file(&obstacle).unwrap();
    regions.west.nodes[0].restart();
    eventually(LIMIT, "the moment is open", || {
        count(regions.west(), "shop-orders") == Some(20)
    });
    let mut expected = dropped(10..30);
    expected.push(("dropped_delete".to_owned(), 0));
    assert_eq!(
        saved(&regions.west, "shop-orders"),
        expected,
        "given up without being saved"
    );

    let west = regions.west();
    assert_same(&before, &west.documents("shop-orders"));
    let fields =
        &west.must(200, "GET", "/orders/_mapping", None)["shop-orders"]["mappings"]["properties"];
    assert!(
        fields["good"].is_object() && fields["wrong"].is_null(),
        "{fields}"
    );
    assert_eq!(
        west.must(200, "PUT", "/orders/_doc/10", Some(&json!({"id": "10"})))["_version"],
        2
    );
}

#[test]
fn a_mistake_is_held_through_a_crash_and_undone_by_a_promotion_that_crashes_too() {
    undo_through_crashes("");
}

#[test]
fn ci_a_recreated_index_is_promoted_in_its_old_state_while_the_others_keep_following() {
    let regions = Regions::start("1h", 1, "");
    let east = &regions.east;
    let west = regions.west();
    write(east, "shop-orders", 0..20, "good");
    regions.moment_with(20);
    let before = east.documents("shop-orders");
    east.must(200, "DELETE", "/shop-orders", None);
    create(east, "shop-orders", 1);
    regions.wait_until_held("held_deletions", &json!(["shop-orders"]));
    eventually(
        LIMIT,
        "the new index is followed under a provisional name",
        || {
            let found = ask(west, "GET", "/.held-*/_settings?expand_wildcards=all", None)
                .unwrap_or_default();
            found.as_object().is_some_and(|indices| indices.len() == 1)
        },
    );

    let promote = format!("{GROUP}/_promote");
    west.must(
        404,
        "POST",
        &promote,
        Some(&json!({"before_deletion_of": "shop-orders", "indices": ["shop-other"]})),
    );
    west.must(
        400,
        "POST",
        &promote,
        Some(&json!({"at": "2001-01-01T00:00:00Z"})),
    );
    west.must(
        400,
        "POST",
        &promote,
        Some(&json!({"indices": ["shop-users"], "seq_no": {"0": 7}})),
    );
    west.must(
        200,
        "POST",
        &promote,
        Some(&json!({"before_deletion_of": "shop-orders", "indices": ["shop-orders"]})),
    );
    assert_same(&before, &west.documents("shop-orders"));
    write(west, "shop-orders", 20..21, "good");

    write(east, "shop-users", 0..5, "good");
    regions.wait_until_held("held_operations", &json!(5));
    west.must(
        200,
        "POST",
        &promote,
        Some(&json!({"indices": ["shop-users"], "seq_no": {"0": 2}})),
    );
    assert_eq!(
        (
            settled_count(west, "shop-users"),
            saved(&regions.west, "shop-users")
        ),
        (3, dropped(3..5))
    );
}

#[test]
fn ci_the_group_follows_an_index_again_whose_mistake_was_undone_from_its_promoted_follower() {
    let regions = Regions::start("1h", 1, "");
    let east = &regions.east;
    let west = regions.west();
    write(east, "shop-users", 0..20, "good");
    let moment = regions.moment_with(20);
    east.must(200, "POST", "/shop-users/_refresh", None);
    east.must(
        200,
        "POST",
        "/shop-users/_delete_by_query",
        Some(&json!({"query": {"match_all": {}}})),
    );
    regions.wait_until_held("held_operations", &json!(40));
    west.must(
        200,
        "POST",
        &format!("{GROUP}/_promote"),
        Some(&json!({"moment": moment["moment"], "indices": ["shop-users"]})),
    );

    super::connect(east, west, "west");
    let start = json!({"leader_alias": "west", "leader_index": "shop-users"});
    east.must(
        200,
        "PUT",
        "/_plugins/_replication/shop-users/_start?wait_for_restore=true",
        Some(&start),
    );
    east.must(
        200,
        "POST",
        "/_plugins/_replication/_promote",
        Some(&json!({"indices": ["shop-users"]})),
    );
    assert_eq!(settled_count(east, "shop-users"), 20);
    west.must(200, "DELETE", "/shop-users", None);

    regions.wait_until_active(&["shop-users"]);
    write(east, "shop-users", 20..25, "good");
    let promote = json!({"indices": ["shop-users"]});
    eventually(LIMIT, "the new writes have arrived", || {
        let report = ask(
            west,
            "POST",
            &format!("{GROUP}/_promote?dry_run=true"),
            Some(&promote),
        )
        .unwrap_or_default();
        let shard = &report["indices"]["shop-users"]["shards"][0];
        shard["leader_checkpoint"].as_i64() >= Some(24) && shard["missing_operations"] == 0
    });
    west.must(200, "POST", &format!("{GROUP}/_promote"), Some(&promote));
    assert_eq!(settled_count(west, "shop-users"), 25);
}
