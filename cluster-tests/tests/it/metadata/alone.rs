//! `alone_after` as an option of a group.

use super::switchovers::switch_over;
use super::*;
use crate::cli::{findings, in_shell};
use crate::lead::regions::{failover, must_write};

const ALONE_AFTER: &str = "/_plugins/_replication/_group/shop/_alone_after";

fn option_of(node: &TestNode) -> Value {
    get(node, GROUP)["definition"]["alone_after"].take()
}

#[test]
fn ci_the_cure_for_a_lost_standby_holds_for_new_indices_and_metadata_and_outlasts_its_return_and_a_takeover()
 {
    let mut regions = protected(|east, _| create_behind(east, "shop-logs-000001", "logs"));
    regions.sides[WEST].kill();
    let east = &regions.sides[EAST];
    let refused = east.must(400, "PUT", ALONE_AFTER, Some(&json!({"alone_after": "1s"})));
    assert!(
        refused["error"]["reason"]
            .as_str()
            .unwrap()
            .contains("accept_data_loss"),
        "{refused}"
    );
    becomes(1, || findings(east, "synchronous_missing").len());
    let remedy = findings(east, "synchronous_missing")[0]["commands"][0].take();
    in_shell(east, &format!("{} --yes", remedy.as_str().unwrap())).ends_with(0);
    assert_eq!(
        get(east, &format!("{GROUP}/_status"))["tandem"]["synchronous"]["alone_after"],
        "1s"
    );

    assert_eq!(written_to(east, "shop-tomorrow"), "shop-tomorrow");
    assert_eq!(roll_over(east, "logs"), written_to(east, "logs"));
    must_write(east, 1);
    put(east, "/shop-orders/_alias/orders", &json!({}));
    assert_eq!(failover(east)["heirs"], json!(["east"]));

    rejoin(&mut regions, WEST);
    assert_eq!(regions.sides.each_ref().map(option_of), ["1s", "1s"]);
    lose(&mut regions, EAST);
    rejoin(&mut regions, EAST);
    assert_eq!(regions.sides.each_ref().map(option_of), ["1s", "1s"]);
    regions.sides[EAST].kill();
    written_to(&regions.sides[WEST], "shop-next-week");
}

#[test]
fn nightly_the_option_is_set_on_either_side_and_goes_along_with_a_switchover_and_a_failback() {
    let mut regions = Regions::start();
    let [east, west] = &regions.sides;
    let options = || [east, west].map(option_of);
    let mut group = json!({"leader_alias": "east", "pattern": "shop-*", "alone_after": "1m"});
    west.must(400, "PUT", GROUP, Some(&group));
    group["synchronous"] = true.into();
    put(west, GROUP, &group);
    assert_eq!(options(), ["1m", "1m"]);
    written_to(east, "shop-orders");
    put(west, ALONE_AFTER, &json!({"alone_after": "-1"}));
    assert_eq!(options(), [Value::Null, Value::Null]);
    becomes(200, || {
        east.client()
            .json("PUT", ALONE_AFTER, Some(&json!({"alone_after": "2s"})))
            .unwrap()
            .0
    });
    becomes(["2s", "2s"], options);

    switch_over(west);
    assert_eq!(options(), ["2s", "2s"]);
    east.must(200, "POST", &format!("{GROUP}/_promote"), None);
    west.must(200, "POST", &format!("{GROUP}/_failback"), None);
    becomes("done", || {
        get(west, &format!("{CCR}/_operations"))["operations"][0]["state"].take()
    });
    assert_eq!(options(), ["2s", "2s"]);

    // The setting of an index comes first.
    put(
        west,
        "/shop-strict",
        &json!({"settings": {"index.plugins.replication.leader.alone_after": "-1"}}),
    );
    written_to(west, "shop-strict");
    regions.sides[EAST].kill();
    let west = &regions.sides[WEST];
    written_to(west, "shop-orders");
    assert!(
        west.client()
            .json("POST", "/shop-strict/_doc?timeout=3s", Some(&json!({})))
            .unwrap()
            .0
            >= 503
    );
}

#[test]
fn ci_a_group_without_indices_acknowledges_metadata_alone() {
    let mut regions = Regions::start();
    for (side, other) in regions.sides.iter().zip(["west", "east"]) {
        put(
            side,
            "/_cluster/settings",
            &json!({"persistent": {"plugins.replication.standby.allowed_clusters": [other]}}),
        );
    }
    let group = json!({"leader_alias": "east", "pattern": "shop-*", "synchronous": true, "standby": true, "alone_after": "100ms"});
    put(&regions.sides[WEST], GROUP, &group);
    becomes("complete", || {
        get(&regions.sides[EAST], &format!("{GROUP}/_status"))["tandem"]["synchronous"]["state"]
            .take()
    });
    regions.sides[WEST].kill();
    put(
        &regions.sides[EAST],
        "/_ingest/pipeline/tag",
        &json!({"processors": []}),
    );
    assert_eq!(written_to(&regions.sides[EAST], "shop-first"), "shop-first");
}

#[test]
fn ci_a_group_whose_indices_all_have_their_own_setting_is_not_weakened_without_its_follower() {
    let mut regions = protected(|_, _| {});
    put(
        &regions.sides[EAST],
        "/shop-orders/_settings",
        &json!({"index.plugins.replication.leader.alone_after": "-1"}),
    );
    regions.sides[WEST].kill();
    let refused =
        regions.sides[EAST].must(400, "PUT", ALONE_AFTER, Some(&json!({"alone_after": "1s"})));
    assert!(
        refused["error"]["reason"]
            .as_str()
            .unwrap()
            .contains("accept_data_loss"),
        "{refused}"
    );
}

#[test]
fn a_paused_follower_neither_undoes_nor_ignores_a_change_on_the_leader_unnoticed() {
    let regions = Regions::start();
    let [east, west] = &regions.sides;
    let options = || [east, west].map(option_of);
    let group = json!({"leader_alias": "east", "pattern": "shop-*", "synchronous": true});
    put(west, GROUP, &group);
    west.must(200, "POST", &format!("{GROUP}/_pause"), Some(&json!({})));
    let cure = || {
        put(
            east,
            &format!("{ALONE_AFTER}?accept_data_loss=true"),
            &json!({"alone_after": "1s"}),
        )
    };

    cure();
    west.must(400, "PUT", GROUP, Some(&group));
    assert_eq!(options(), ["1s", "1s"]);
    put(west, GROUP, &group);
    assert_eq!(options(), [Value::Null, Value::Null]);

    cure();
    put(west, ALONE_AFTER, &json!({"alone_after": "-1"}));
    assert_eq!(options(), [Value::Null, Value::Null]);
}

/// Creates `shop-strict`, which keeps waiting for the follower whatever the option of the group
/// says.
fn create_strict(node: &TestNode) {
    put(
        node,
        "/shop-strict",
        &json!({"settings": {"number_of_replicas": 0, "index.plugins.replication.leader.alone_after": "-1"}}),
    );
}

/// Sets the option on a leader whose follower is away.
fn go_alone_after(node: &TestNode, limit: &str) {
    put(
        node,
        &format!("{ALONE_AFTER}?accept_data_loss=true"),
        &json!({"alone_after": limit}),
    );
}

#[track_caller]
fn assert_is_strict(node: &TestNode) {
    node.must(
        504,
        "PUT",
        &format!("/shop-strict/_alias/strict?{IMPATIENT}"),
        Some(&json!({})),
    );
    assert!(
        node.client()
            .json("POST", "/shop-strict/_doc?timeout=3s", Some(&json!({})))
            .unwrap()
            .0
            >= 503
    );
}

#[test]
fn nightly_a_group_that_is_alone_does_not_wait_again_except_for_a_strict_index() {
    let mut regions = protected(|east, _| {
        create_behind(east, "shop-logs-000001", "logs");
        create_strict(east);
    });
    regions.sides[WEST].kill();
    let east = &regions.sides[EAST];
    go_alone_after(east, "1s");
    written_to(east, "logs");
    // No request outlasts this limit, so one that waits for it fails.
    go_alone_after(east, "1h");

    assert_eq!(roll_over(east, "logs"), written_to(east, "logs"));
    assert_eq!(written_to(east, "shop-orders"), "shop-orders");
    assert_eq!(written_to(east, "shop-tomorrow"), "shop-tomorrow");
    assert_eq!(failover(east)["heirs"], json!(["east"]));
    assert_is_strict(east);
}

#[test]
fn nightly_a_strict_index_does_not_make_the_clone_of_another_strict() {
    let mut regions = protected(|east, _| create_strict(east));
    put(
        &regions.sides[EAST],
        "/shop-orders/_settings",
        &json!({"index.blocks.write": true}),
    );
    regions.sides[WEST].kill();
    let east = &regions.sides[EAST];
    go_alone_after(east, "1s");

    east.must(200, "POST", "/shop-orders/_clone/shop-copy", None);
    assert_eq!(failover(east)["heirs"], json!(["east"]));
    assert_is_strict(east);
}
