//! Two groups in opposite directions: each region writes to its own index, and reads both through
//! one alias.

use super::*;
use crate::groups::{clusters, definition};

/// Lets `follower` follow the indices that are named after the region `owner`.
fn follow_indices_of(owner: &str, leader: &TestNode, follower: &TestNode) {
    let mut group = definition(leader, follower);
    group["pattern"] = json!(format!("{owner}-*"));
    put(follower, &format!("{CCR}/_group/{owner}"), &group);
    wait_until_syncing(follower, owner);
}

fn wait_until_syncing(follower: &TestNode, group: &str) {
    becomes("SYNCING", || {
        get(follower, &format!("{CCR}/_group/{group}/_status"))["status"].clone()
    });
}

/// Writes through the alias on both sides, and waits until both read `total` documents through it.
fn assert_writes_go_to(sides: [&TestNode; 2], expected: [&str; 2], total: u64) {
    assert_eq!(sides.map(|side| written_to(side, "events")), expected);
    for side in sides {
        becomes(Some(total), || count(side, "events"));
    }
}

#[test]
fn ci_each_side_keeps_its_own_write_index_through_rollovers_a_failover_and_a_failback() {
    let [mut east, west] = clusters(["east", "west"]);
    create_behind(&east, "east-000001", "events");
    create_behind(&west, "west-000001", "events");
    follow_indices_of("east", &east, &west);
    follow_indices_of("west", &west, &east);
    assert_writes_go_to([&east, &west], ["east-000001", "west-000001"], 2);
    assert_eq!(
        [&east, &west].map(|side| roll_over(side, "events")),
        ["east-000002", "west-000002"]
    );
    assert_writes_go_to([&east, &west], ["east-000002", "west-000002"], 4);

    wait_until_syncing(&west, "east");
    east.kill();
    west.must(200, "POST", &format!("{CCR}/_group/east/_promote"), None);
    assert_eq!(written_to(&west, "events"), "west-000002");
    assert_eq!(roll_over(&west, "events"), "west-000003");
    written_to(&west, "east-000002");

    east.restart();
    follow_indices_of("east", &west, &east);
    becomes(Some(6), || count(&east, "events"));
    east.must(200, "POST", &format!("{CCR}/_group/east/_promote"), None);
    follow_indices_of("east", &east, &west);
    assert_writes_go_to([&east, &west], ["east-000002", "west-000003"], 8);
    assert_eq!(roll_over(&east, "events"), "east-000003");
    assert_writes_go_to([&east, &west], ["east-000003", "west-000003"], 10);
}
