//! The overrides of a group stay with their cluster, and a small standby needs none.

use super::switchovers::switch_over;
use super::*;
use crate::cli::findings;
use crate::groups::{clusters, definition, syncing};

const KEYS: [&str; 3] = [
    "index.number_of_replicas",
    "index.refresh_interval",
    "index.max_result_window",
];

fn values(node: &TestNode) -> Value {
    let settings =
        get(node, "/shop-a/_settings?flat_settings=true&local=true")["shop-a"]["settings"].take();
    KEYS.iter().map(|key| settings[key].clone()).collect()
}

fn of_east() -> Value {
    json!(["2", "2s", null])
}

fn of_west() -> Value {
    json!(["0", "30s", "50"])
}

/// Returns regions in which west overrides two settings that east has, and one that it lacks.
fn overriding() -> Regions {
    let regions = protected(|east, _| {
        drop(put(
            east,
            "/shop-a",
            &json!({"settings": {KEYS[0]: 2, KEYS[1]: "2s"}}),
        ))
    });
    let west = &regions.sides[WEST];
    let mut group = get(west, GROUP)["definition"].take();
    group["settings"] = json!({KEYS[0]: 0, KEYS[1]: "30s", KEYS[2]: 50});
    put(west, GROUP, &group);
    becomes(of_west(), || values(west));
    assert_eq!(regions.leader_with_heir(), EAST);
    regions
}

/// Changes another setting, and waits until the follower has it, so that it has compared all
/// settings with the leader's.
fn sync_settings(leader: &TestNode, follower: &TestNode, value: &str) {
    put(
        leader,
        "/shop-a/_settings",
        &json!({"index.gc_deletes": value}),
    );
    becomes(value, || {
        get(follower, "/shop-a/_settings")["shop-a"]["settings"]["index"]["gc_deletes"].take()
    });
}

#[test]
fn overrides_stay_with_their_cluster_through_switchovers() {
    let regions = overriding();
    let [east, west] = &regions.sides;
    for (leader, follower, mark) in [
        (west, east, "71s"),
        (east, west, "72s"),
        (west, east, "73s"),
    ] {
        switch_over(leader);
        sync_settings(leader, follower, mark);
        assert_eq!(
            [values(east), values(west)],
            [of_east(), of_west()],
            "{} leads",
            leader.name()
        );
        assert!(findings(follower, "carried_override").is_empty());
    }

    // A value that somebody sets on the leader is no override.
    put(west, "/shop-a/_settings", &json!({KEYS[1]: "5s"}));
    becomes(json!(["2", "5s", null]), || values(east));
    switch_over(east);
    sync_settings(east, west, "74s");
    assert_eq!(
        [values(east), values(west)],
        [json!(["2", "5s", null]), of_west()]
    );
}

#[test]
fn ci_a_former_leader_keeps_its_settings_when_it_rejoins() {
    let mut regions = overriding();
    lose(&mut regions, EAST);
    rejoin(&mut regions, EAST);
    let [east, west] = &regions.sides;
    sync_settings(west, east, "71s");
    assert_eq!([values(east), values(west)], [of_east(), of_west()]);
}

/// Returns two clusters without automatic failover, of which west follows `shop-a` with these
/// overrides.
fn following_with(overrides: &Value) -> [TestNode; 2] {
    let [east, west] = clusters(["east", "west"]);
    put(
        &east,
        "/shop-a",
        &json!({"settings": {KEYS[0]: 2, KEYS[1]: "2s"}}),
    );
    let mut group = definition(&east, &west);
    group["settings"] = overrides.clone();
    put(&west, GROUP, &group);
    syncing(&west, 1);
    put(
        &east,
        "/_cluster/settings",
        &json!({"persistent": {"cluster.remote.west.seeds": [west.seed()]}}),
    );
    [east, west]
}

#[test]
fn ci_a_delay_does_not_turn_an_override_into_the_leaders_value() {
    let [east, west] = following_with(&json!({KEYS[0]: 0}));
    let mut group = get(&west, GROUP)["definition"].take();
    let more = json!({KEYS[0]: 0, KEYS[1]: "30s", KEYS[2]: 50});
    for (key, value) in [
        ("apply_delay", json!("1s")),
        ("settings", more),
        ("apply_delay", json!("0s")),
    ] {
        group[key] = value;
        put(&west, GROUP, &group);
        syncing(&west, 1);
    }
    switch_over(&west);
    sync_settings(&west, &east, "71s");
    assert_eq!([values(&east), values(&west)], [of_east(), of_west()]);
}

#[test]
fn ci_a_replica_count_reaches_the_follower_of_an_index_whose_override_expands_them() {
    let [east, west] = following_with(&json!({"index.auto_expand_replicas": "0-2"}));
    switch_over(&west);
    put(&west, "/shop-a/_settings", &json!({KEYS[0]: 1}));
    sync_settings(&west, &east, "71s");
    assert_eq!(
        [values(&east)[0].take(), values(&west)[0].take()],
        ["1", "0"]
    );
}

#[test]
fn ci_a_small_standby_is_green_gets_its_replicas_as_it_grows_and_misses_a_lost_one() {
    let [east, west] = clusters(["east", "west"]);
    put(
        &east,
        "/shop-a",
        &json!({"settings": {"number_of_replicas": 2}}),
    );
    for node in [&east, &west] {
        put(
            node,
            "/_cluster/settings",
            &json!({"persistent": {"plugins.replication.standby.allowed_clusters": ["east", "west"]}}),
        );
    }
    let mut group = definition(&east, &west);
    group["standby"] = json!(true);
    put(&west, GROUP, &group);
    syncing(&west, 1);
    let health = |node: &TestNode| {
        let health = get(node, "/_cluster/health/shop-a");
        json!([
            health["status"],
            health["active_shards"],
            health["unassigned_shards"]
        ])
    };
    becomes(json!(["green", 1, 0]), || health(&west));
    assert_eq!(health(&east), json!(["yellow", 1, 2]));
    let advice = findings(&east, "yellow_index")[0].to_string();
    assert!(
        !advice.contains("number_of_replicas"),
        "fewer replicas on a leader would reach its standby too: {advice}"
    );

    let mut added = Vec::new();
    for nodes in [2, 3] {
        let mut node = TestNode::new(
            crate::NODE,
            "west",
            &format!("west-{nodes}"),
            vec![format!("discovery.seed_hosts={}", west.seed())],
        );
        node.restart();
        added.push(node);
        becomes(json!(["green", nodes, 0]), || health(&west));
    }
    added[1].kill();
    becomes(json!(["yellow", 2, 1]), || health(&west));
}
