//! The order in which a new follower of a group copies the indices.

use super::replacements::set;
use super::*;
use crate::groups::{clusters, definition, syncing};

#[test]
fn write_indices_are_copied_first_then_higher_priorities_then_newer_indices() {
    let [east, west] = clusters(["east", "west"]);
    create_behind(&east, "shop-written", "current");
    for (index, priority) in [
        ("shop-urgent", 5),
        ("shop-a-old", 1),
        ("shop-c-later", 1),
        ("shop-b-newest", 1),
    ] {
        put(
            &east,
            &format!("/{index}"),
            &json!({"settings": {"number_of_replicas": 0, "priority": priority}}),
        );
    }
    set(
        &west,
        "cluster.routing.allocation.node_initial_primaries_recoveries",
        1,
    );
    put(&west, GROUP, &definition(&east, &west));
    syncing(&west, 5);

    let recoveries = get(&west, "/shop-*/_recovery");
    let mut order = indices(&west);
    order.sort_by_key(|index| {
        recoveries[index]["shards"][0]["start_time_in_millis"]
            .as_u64()
            .unwrap()
    });
    assert_eq!(
        order,
        [
            "shop-written",
            "shop-urgent",
            "shop-b-newest",
            "shop-c-later",
            "shop-a-old"
        ]
    );
}
