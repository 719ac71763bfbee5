//! The overrides of a group that release 0.12 has set up.

use super::*;
use serde_json::Value;

const GROUP: &str = "/_plugins/_replication/_group/shop";
const WINDOW: &str = "index.max_result_window";

fn window(node: &TestNode) -> Value {
    node.client().json("GET", "/shop-a/_settings?flat_settings=true", None).unwrap().1["shop-a"]["settings"][WINDOW].take()
}

/// Returns east, which leads with a window of 100, and west, which overrides it with 50.
fn old_pair() -> [TestNode; 2] {
    let [east, west] = ["east", "west"].map(|name| TestNode::start(previous(), name));
    for (node, alias, other) in [(&east, "west", &west), (&west, "east", &east)] {
        let seeds = json!({"persistent": {format!("cluster.remote.{alias}.seeds"): [other.seed()]}});
        node.must(200, "PUT", "/_cluster/settings", Some(&seeds));
    }
    east.must(200, "PUT", "/shop-a", Some(&json!({"settings": {"number_of_replicas": 0, WINDOW: 100}})));
    west.must(200, "PUT", GROUP, Some(&json!({"leader_alias": "east", "pattern": "shop-*", "settings": {WINDOW: 50}})));
    await_syncing(&west);
    [east, west]
}

fn await_syncing(follower: &TestNode) {
    let status = || follower.client().json("GET", &format!("{GROUP}/_status"), None);
    eventually(LIMIT, "the group is in sync", || status().is_ok_and(|(_, status)| status["status"] == "SYNCING"));
}

/// Returns when the old leader has taken settings from the new one.
fn switch_over(leader: &TestNode, follower: &TestNode) {
    let started = leader.must(200, "POST", &format!("{GROUP}/_switchover"), None);
    let target = format!("/_plugins/_replication/_operations/{}", started["id"].as_str().unwrap());
    eventually(LIMIT, "the switchover is done", || leader.must(200, "GET", &target, None)["state"] == "done");
    pass_a_setting(leader, follower, "71s");
}

fn pass_a_setting(leader: &TestNode, follower: &TestNode, value: &str) {
    leader.must(200, "PUT", "/shop-a/_settings", Some(&json!({"index.gc_deletes": value})));
    let settings = || follower.must(200, "GET", "/shop-a/_settings", None);
    eventually(LIMIT, "the follower has the setting", || settings()["shop-a"]["settings"]["index"]["gc_deletes"] == value);
}

fn upgrade(nodes: &mut [TestNode; 2]) {
    for node in nodes {
        switch(node, CURRENT);
        eventually(LIMIT, "the data has the new format", || format_of(node) == tandem_state::FEATURE_LEVEL.to_string());
    }
}

fn is_named_by_doctor(node: &TestNode) -> bool {
    node.must(200, "GET", "/_console/doctor", None).to_string().contains("carried_override")
}

#[test]
fn an_override_from_before_the_upgrade_stays_with_its_cluster() {
    let mut pair = old_pair();
    upgrade(&mut pair);
    let [east, west] = &pair;
    await_syncing(west);
    switch_over(west, east);
    assert_eq!([window(east), window(west)], ["100", "50"]);
    assert!(!is_named_by_doctor(east) && !is_named_by_doctor(west));
}

#[test]
fn a_leader_of_the_earlier_release_gets_no_override_from_an_upgraded_standby() {
    let [east, mut west] = old_pair();
    switch(&mut west, CURRENT);
    await_syncing(&west);
    pass_a_setting(&east, &west, "70s");
    switch_over(&west, &east);
    assert_eq!([window(&east), window(&west)], ["100", "50"]);
}

#[test]
fn the_doctor_names_an_override_that_was_carried_over_until_it_is_repaired() {
    let mut pair = old_pair();
    switch_over(&pair[1], &pair[0]);
    assert_eq!(pair.each_ref().map(window), ["50", "50"]);
    upgrade(&mut pair);
    let [east, west] = &pair;
    await_syncing(east);
    assert!(is_named_by_doctor(east) && is_named_by_doctor(west));

    west.must(200, "PUT", "/shop-a/_settings", Some(&json!({WINDOW: 100})));
    pass_a_setting(west, east, "72s");
    assert!(is_named_by_doctor(east), "east's group still has the override");
    let mut group = east.must(200, "GET", GROUP, None)["definition"].take();
    group["settings"] = json!({});
    east.must(200, "PUT", GROUP, Some(&group));
    eventually(LIMIT, "east has the leader's value", || window(east) == "100");
    assert!(!is_named_by_doctor(east) && !is_named_by_doctor(west));
}
