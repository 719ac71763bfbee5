//! Where the shards of a follower are placed, and what its status says while some are not there.

use super::switchovers::switch_over;
use super::*;
use crate::cli::findings;
use crate::groups::{clusters, definition, status_when, syncing};
use tandem_cluster_tests::process::{follow, replication_status};

const NAME: &str = "index.routing.allocation.require._name";
const ZONE: &str = "index.routing.allocation.require.zone";

fn create_with(node: &TestNode, index: &str, key: &str, value: &str) {
    put(
        node,
        &format!("/{index}?wait_for_active_shards=0"),
        &json!({"settings": {"number_of_replicas": 0, key: value}}),
    );
    written_to(node, index);
}

fn setting(node: &TestNode, index: &str, key: &str) -> Value {
    get(node, &format!("/{index}/_settings?flat_settings=true"))[index]["settings"][key].take()
}

/// Returns a leader whose node has the zone `a`, and a follower whose node has none.
fn zoned_pair() -> [TestNode; 2] {
    [
        TestNode::start_with(crate::NODE, "east", &["node.attr.zone=a"]),
        TestNode::start(crate::NODE, "west"),
    ]
}

#[test]
fn a_filter_that_names_a_node_stays_with_its_index_through_a_failback() {
    let [east, west] = clusters(["east", "west"]);
    create_with(&east, "pinned", NAME, east.name());
    follow(&east, &west, "pinned", "pinned");
    becomes(Some(1), || count(&west, "pinned"));
    put(
        &east,
        "/pinned/_settings",
        &json!({"index.routing.allocation.include._ip": "127.*", "index.gc_deletes": "77s"}),
    );
    becomes("77s", || setting(&west, "pinned", "index.gc_deletes"));
    assert_eq!(
        get(&west, "/pinned/_settings")["pinned"]["settings"]["index"]["routing"],
        Value::Null
    );

    west.must(
        200,
        "POST",
        &format!("{CCR}/_promote"),
        Some(&json!({"indices": ["pinned"]})),
    );
    put(&west, "/pinned/_settings", &json!({NAME: west.name()}));
    written_to(&west, "pinned");
    follow(&west, &east, "pinned", "pinned");
    becomes(Some(2), || count(&east, "pinned"));
    assert_eq!(setting(&east, "pinned", NAME), east.name());
}

#[test]
fn nightly_each_cluster_of_a_group_keeps_its_own_node_filters_through_switchovers() {
    let regions = protected(|east, _| create_with(east, "shop-pinned", NAME, east.name()));
    let [east, west] = &regions.sides;
    assert_eq!(setting(west, "shop-pinned", NAME), Value::Null);
    let mut group = get(west, GROUP)["definition"].take();
    group["settings"] = json!({NAME: west.name()});
    put(west, GROUP, &group);
    for (leader, new) in [(west, "shop-of-west"), (east, "shop-of-east")] {
        switch_over(leader);
        create_with(leader, new, NAME, leader.name());
        assert_eq!(
            [east, west].map(|side| setting(side, "shop-pinned", NAME)),
            [east.name(), west.name()]
        );
    }
    assert_eq!(
        [east, west].map(|side| setting(side, "shop-of-west", NAME)),
        [Value::Null, west.name().into()]
    );
    assert_eq!(regions.leader_with_heir(), EAST);
}

/// Returns regions in the zones `a` and `b`. `shop-zoned` requires `a` in east, and west overrides
/// that with `zone`.
fn zoned_regions(zone: &str) -> Regions {
    let regions = Regions::start_with(|name| {
        TestNode::start_with(
            crate::NODE,
            name,
            &[if name == "east" {
                "node.attr.zone=a"
            } else {
                "node.attr.zone=b"
            }],
        )
    });
    let [east, west] = &regions.sides;
    regions.put_group(true, json!({"lease": LEASE}));
    assert_eq!(regions.leader_with_heir(), EAST);
    let mut group = get(west, GROUP)["definition"].take();
    group["settings"] = json!({ZONE: zone});
    put(west, GROUP, &group);
    create_with(east, "shop-zoned", ZONE, "a");
    becomes(Some(1), || count(west, "shop-zoned"));
    assert_eq!(regions.leader_with_heir(), EAST);
    regions
}

#[test]
fn nightly_an_overridden_zone_stays_with_its_cluster_through_switchovers() {
    for zone in ["b", ""] {
        let regions = zoned_regions(zone);
        let [east, west] = &regions.sides;
        for (leader, new) in [(west, "shop-of-west"), (east, "shop-of-east")] {
            switch_over(leader);
            create_with(leader, new, "index.gc_deletes", "77s");
            assert_eq!(
                [east, west].map(|side| setting(side, "shop-zoned", ZONE)),
                ["a", zone]
            );
            assert_eq!(setting(east, new, ZONE), Value::Null);
        }
    }
}

#[test]
fn nightly_a_former_leader_keeps_its_zone_when_it_rejoins() {
    let mut regions = zoned_regions("b");
    lose(&mut regions, EAST);
    rejoin(&mut regions, EAST);
    assert_eq!(
        regions
            .sides
            .each_ref()
            .map(|side| setting(side, "shop-zoned", ZONE)),
        ["a", "b"]
    );
}

#[test]
fn ci_a_group_is_not_ready_while_no_node_satisfies_the_filter_of_a_member_or_a_template() {
    let [east, west] = zoned_pair();
    create_with(&east, "shop-zoned", "index.gc_deletes", "77s");
    let settings = json!({NAME: east.name(), ZONE: "a"});
    put(
        &east,
        "/_component_template/part",
        &json!({"template": {"settings": settings}}),
    );
    put(
        &east,
        "/_index_template/daily",
        &json!({"index_patterns": ["shop-day-*"], "composed_of": ["part"]}),
    );
    let mut group = definition(&east, &west);
    group["templates"] = json!(["*"]);
    put(&west, GROUP, &group);
    syncing(&west, 1);
    put(&east, "/shop-zoned/_settings", &json!({ZONE: "a"}));
    let readiness = || get(&west, &format!("{GROUP}/_readiness"));
    for named in [
        "index [shop-zoned]: require [zone:",
        "index template [daily]: require [zone:",
        "component template [part]: require",
    ] {
        eventually(LIMIT, named, || {
            readiness()["problems"].to_string().contains(named)
        });
    }
    assert_eq!(readiness()["ready"], false);

    put(&east, "/shop-zoned/_settings", &json!({ZONE: null}));
    put(
        &east,
        "/_component_template/part",
        &json!({"template": {"settings": {NAME: east.name()}}}),
    );
    becomes(true, || readiness()["ready"].take());
    assert!(
        !get(&west, "/_component_template/part")
            .to_string()
            .contains("_name"),
        "a filter that names a node stays with its cluster"
    );
}

#[test]
fn ci_a_follower_that_cannot_be_placed_says_why_and_an_override_places_it() {
    let [east, west] = zoned_pair();
    create_with(&east, "zoned", ZONE, "a");
    follow(&east, &west, "zoned", "zoned");
    let status = replication_status(&west, "zoned");
    let readiness = get(&west, &format!("{CCR}/_readiness"));
    let doctor = findings(&west, "follower_unplaced");
    for said in [
        &status["reason"],
        &status["tandem"]["unplaced"][0]["reason"],
        &readiness["leaders"][0]["problems"],
        &doctor[0]["message"],
    ] {
        assert!(
            said.to_string()
                .contains("[index.routing.allocation.require] filters [zone:"),
            "{said}"
        );
    }

    let update = |settings: Value| {
        put(
            &west,
            &format!("{CCR}/zoned/_update"),
            &json!({"settings": settings}),
        )
    };
    update(json!({ZONE: null, NAME: "nobody"}));
    assert!(
        replication_status(&west, "zoned")["reason"]
            .as_str()
            .unwrap()
            .contains("nobody")
    );
    update(json!({ZONE: null, "index.number_of_replicas": 1}));
    becomes("SYNCING", || {
        replication_status(&west, "zoned")["status"].take()
    });
    assert_eq!(count(&west, "zoned"), Some(1));
    assert_eq!(
        replication_status(&west, "zoned")["tandem"]["unplaced"][0]["primary"],
        false
    );
}

#[test]
fn ci_a_group_with_a_member_that_cannot_be_placed_is_degraded_until_an_override_places_it() {
    let [east, west] = zoned_pair();
    create_with(&east, "shop-zoned", ZONE, "a");
    let mut group = definition(&east, &west);
    put(&west, GROUP, &group);
    let status = status_when(&west, "the group is degraded", |status| {
        status["status"] == "DEGRADED"
    });
    let readiness = get(&west, &format!("{GROUP}/_readiness"));
    for said in [
        &status["tandem"]["group"]["not_followed"]["shop-zoned"]["reason"],
        &readiness["not_followed"]["shop-zoned"],
    ] {
        assert!(said.as_str().unwrap().contains("filters [zone:"), "{said}");
    }
    group["settings"] = json!({ZONE: ""});
    put(&west, GROUP, &group);
    syncing(&west, 1);
    assert_eq!(count(&west, "shop-zoned"), Some(1));
}

#[test]
fn ci_a_follower_is_not_syncing_before_its_last_shard_is_copied() {
    let [east, west] = clusters(["east", "west"]);
    put(
        &east,
        "/uneven",
        &json!({"settings": {"number_of_shards": 2, "number_of_replicas": 0}}),
    );
    let shard_of = |routing: &usize| {
        get(&east, &format!("/uneven/_search_shards?routing={routing}"))["shards"][0][0]["shard"]
            .take()
    };
    let routing = (0..100).find(|routing| shard_of(routing) == 1).unwrap();
    let noise: Vec<u64> = (1..40_000u64)
        .map(|number| number.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 1)
        .collect();
    put(&east, "/uneven/_mapping", &json!({"dynamic": false}));
    east.must(
        201,
        "PUT",
        &format!("/uneven/_doc/1?routing={routing}"),
        Some(&json!({"noise": noise})),
    );
    east.must(200, "POST", "/uneven/_flush", None);
    let throttle = |rate: Value| {
        put(
            &west,
            "/_cluster/settings",
            &json!({"persistent": {"indices.recovery.max_bytes_per_sec": rate}}),
        )
    };
    throttle("20kb".into());
    follow(&east, &west, "uneven", "uneven");
    let mut status = Value::Null;
    eventually(LIMIT, "the first shard follows", || {
        status = get(&west, &format!("{CCR}/uneven/_status?verbose=true"));
        status["shard_replication_details"][0]["syncing_task_details"].is_object()
    });
    let is_copying = status["shard_replication_details"][1]["bootstrap_task_details"].is_object();
    assert!(
        !is_copying || status["status"] == "BOOTSTRAPPING",
        "{status}"
    );
    throttle(Value::Null);
    becomes("SYNCING", || {
        replication_status(&west, "uneven")["status"].take()
    });
    assert_eq!(west.must(200, "GET", "/uneven/_count", None)["count"], 1);
}
