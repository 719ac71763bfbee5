//! A switchover ends, and leaves a leader that takes writes: with many shards, without the witness,
//! and away from a full disk.

use super::*;
use crate::groups::{status_when, syncing};
use crate::lead::regions::{failover, must_write};
use std::time::Duration;

const SHARDS_PER_INDEX: usize = 5;
const DISK_BLOCK: &str = "index.blocks.read_only_allow_delete";

/// Creates indices with this many shards in all. Returns their names.
fn create_shards(node: &TestNode, shards: usize) -> Vec<String> {
    let names: Vec<String> = (0..shards.div_ceil(SHARDS_PER_INDEX))
        .map(|number| format!("shop-{number}"))
        .collect();
    for name in &names {
        put(
            node,
            &format!("/{name}"),
            &json!({"settings": {"number_of_shards": SHARDS_PER_INDEX, "number_of_replicas": 0}}),
        );
    }
    names
}

/// Switches over to `node`, and returns the operation when it is done.
#[track_caller]
pub(super) fn switch_over(node: &TestNode) -> Value {
    let mut operation = node.must(200, "POST", &format!("{GROUP}/_switchover"), None);
    let target = format!(
        "{CCR}/_operations/{}?wait_for_completion=true&timeout=1s",
        operation["id"].as_str().unwrap()
    );
    becomes("done", || {
        operation = get(node, &target);
        if operation["state"] == "done" {
            json!("done")
        } else {
            operation.clone()
        }
    });
    operation
}

/// Moves the watermarks so that the disk is above all of them, or below, and waits until the block
/// of `shop-0` shows it.
fn set_disk_full(node: &TestNode, is_full: bool) {
    let key = |name: &str| format!("cluster.routing.allocation.disk.watermark.{name}");
    let mark = if is_full { "0.0001%" } else { "100%" };
    let settings = json!({key("low"): mark, key("high"): mark, key("flood_stage"): mark, "cluster.info.update.interval": "10s"});
    put(node, "/_cluster/settings", &json!({"persistent": settings}));
    becomes(is_full, || {
        get(node, "/shop-0/_settings?flat_settings=true")["shop-0"]["settings"][DISK_BLOCK]
            == "true"
    });
}

fn parameter(name: &str) -> Option<usize> {
    std::env::var(name).ok().map(|text| text.parse().unwrap())
}

/// `TANDEM_SWITCHOVERS` and `TANDEM_SWITCHOVER_SHARDS` set the size. Only a run with the first
/// compares times, which needs a quiet machine.
#[test]
#[expect(clippy::print_stdout, reason = "it reports the times")]
fn nightly_switchovers_of_many_shards_in_a_row_all_end_protected() {
    let asked = parameter("TANDEM_SWITCHOVERS");
    let shards = parameter("TANDEM_SWITCHOVER_SHARDS").unwrap_or(40);
    let regions = Regions::start();
    let names = create_shards(&regions.sides[EAST], shards);
    let group = json!({"leader_alias": "east", "pattern": "shop-*", "synchronous": true, "failover": {"witnesses": ["w"], "lease": "5m"}});
    put(&regions.sides[WEST], GROUP, &group);
    let mut leader = regions.leader_with_heir();
    let mut times = Vec::new();
    for round in 1..=asked.unwrap_or(2) {
        for name in &names {
            written_to(&regions.sides[leader], name);
        }
        leader = 1 - leader;
        let began = Instant::now();
        switch_over(&regions.sides[leader]);
        times.push(began.elapsed());
        println!(
            "switchover {round} of {shards} shards: {:.1?}",
            began.elapsed()
        );
        assert_eq!(regions.leader_with_heir(), leader);
        assert_eq!(
            count(&regions.sides[leader], "shop-*"),
            Some((round * names.len()) as u64)
        );
    }
    times.sort();
    let median: Duration = times[times.len() / 2];
    let longest: Duration = times[times.len() - 1];
    println!("median {median:.1?}, longest {longest:.1?}");
    assert!(
        asked.is_none() || longest <= median * 10,
        "a switchover took over ten times the median"
    );
}

#[test]
fn nightly_resyncs_end_however_often_their_group_is_put_and_paused() {
    let regions = Regions::start();
    let [east, west] = &regions.sides;
    let names = create_shards(east, 40);
    put(
        west,
        GROUP,
        &json!({"leader_alias": "east", "pattern": "shop-*"}),
    );
    syncing(west, names.len());
    west.must(200, "POST", &format!("{GROUP}/_promote"), None);
    for name in &names {
        written_to(west, name);
    }
    let group = json!({"leader_alias": "west", "pattern": "shop-*"});
    for _ in 0..5 {
        put(east, GROUP, &group);
    }
    // A pause does end the running resyncs, and nothing releases what the leader has pinned for
    // them.
    for verb in ["_pause", "_resume", "_pause", "_resume"] {
        east.must(200, "POST", &format!("{GROUP}/{verb}"), Some(&json!({})));
    }
    syncing(east, names.len());
    assert_eq!(count(east, "shop-*"), Some(names.len() as u64));
}

#[test]
fn a_switchover_ends_protected_while_the_witness_is_down() {
    let mut regions = Regions::start();
    regions.put_group(true, json!({"lease": "5m"}));
    regions.leader_with_heir();
    regions.witness.kill();
    for side in [WEST, EAST] {
        switch_over(&regions.sides[side]);
        assert_eq!(
            failover(&regions.sides[side])["heirs"],
            json!(["east", "west"])
        );
        must_write(&regions.sides[side], side);
    }
}

#[test]
fn ci_a_cluster_with_a_full_disk_hands_over_to_a_leader_that_takes_writes_and_does_not_take_the_lead_back()
 {
    let regions = protected(|east, _| drop(create_shards(east, 1)));
    let [east, west] = &regions.sides;
    must_write(east, 0);
    set_disk_full(east, true);
    let operation = switch_over(west);
    assert!(
        operation["warnings"]
            .to_string()
            .contains("A disk of east is full"),
        "{operation}"
    );
    status_when(
        east,
        "the resyncs are done, and the follower says why it stands still",
        |status| {
            let is_stuck = |index: &Value| {
                index["status"] == "SYNCING"
                    && index["tandem"]["last_failure"]
                        .to_string()
                        .contains("flood-stage")
            };
            status["indices"]
                .as_object()
                .unwrap()
                .values()
                .all(is_stuck)
        },
    );
    must_write(west, 1);
    written_to(west, "shop-0");
    written_to(west, "shop-new");
    assert_eq!(failover(west)["heirs"], json!(["west"]));
    assert!(
        get(east, &format!("{GROUP}/_readiness"))["not_followed"]["shop-0"]
            .as_str()
            .unwrap()
            .contains("full disk")
    );
    let refused = east.must(400, "POST", &format!("{GROUP}/_switchover"), None);
    assert!(
        refused["error"]["reason"]
            .as_str()
            .unwrap()
            .contains("could take no writes"),
        "{refused}"
    );

    set_disk_full(east, false);
    assert_eq!(regions.leader_with_heir(), WEST);
    east.must(200, "GET", "/shop-orders/_doc/1", None);
}

#[test]
fn a_follower_that_takes_no_operations_does_not_join_when_its_group_becomes_synchronous() {
    let regions = Regions::start();
    let [east, west] = &regions.sides;
    create_shards(east, 1);
    let mut group = json!({"leader_alias": "east", "pattern": "shop-*"});
    put(west, GROUP, &group);
    syncing(west, 1);
    put(west, "/shop-0/_settings", &json!({DISK_BLOCK: true}));
    group["synchronous"] = true.into();
    put(west, GROUP, &group);
    status_when(west, "the follower says why it stands still", |status| {
        status["indices"]["shop-0"]["tandem"]["last_failure"]
            .to_string()
            .contains("flood-stage")
    });
    written_to(east, "shop-0");
}

#[test]
fn a_block_that_was_set_by_hand_refuses_a_switchover_until_it_is_removed() {
    let regions = protected(|_, _| {});
    let [east, west] = &regions.sides;
    put(east, "/shop-orders/_settings", &json!({DISK_BLOCK: true}));
    let refused = west.must(400, "POST", &format!("{GROUP}/_switchover"), None);
    assert!(
        refused["error"]["reason"]
            .as_str()
            .unwrap()
            .contains("PUT /shop-orders/_settings in cluster [east]"),
        "{refused}"
    );
    put(east, "/shop-orders/_settings", &json!({DISK_BLOCK: null}));
    switch_over(west);
    assert_eq!(regions.leader_with_heir(), WEST);
}

#[test]
fn a_switchover_in_observe_mode_is_refused_while_the_witness_is_down() {
    let mut regions = Regions::start();
    regions.put_group(true, json!({"mode": "observe", "lease": "5m"}));
    syncing(&regions.sides[WEST], 1);
    regions.witness.kill();
    let refused = regions.sides[WEST].must(400, "POST", &format!("{GROUP}/_switchover"), None);
    assert!(
        refused["error"]["reason"]
            .as_str()
            .unwrap()
            .contains("needs the witness"),
        "{refused}"
    );
    must_write(&regions.sides[EAST], 0);
}
