//! A leader that cannot serve hands over, and is repaired from the other region.

use super::operator::Operator;
use super::{Clusters, LIMIT, wait_until_leading, write};
use serde_json::json;
use tandem_cluster_tests::process::{TestNode, eventually};
use tandem_common::env::disk::DiskCondition;

const AUTOMATIC: &str = "--witness witness --without-standby continue";

/// Damages the only copy of `orders`, while the node keeps running and leading.
fn damage_orders(node: &TestNode) {
    node.must(200, "POST", "/orders/_flush", None);
    let settings = node.must(200, "GET", "/orders/_settings", None);
    let folder = node.data().join("indices").join(
        settings["orders"]["settings"]["index"]["uuid"]
            .as_str()
            .unwrap(),
    );
    std::fs::rename(folder.join("0"), folder.join("moved")).unwrap();
    let cancel = json!({"cancel": {"index": "orders", "shard": 0, "node": node.name(), "allow_primary": true}});
    node.must(
        200,
        "POST",
        "/_cluster/reroute",
        Some(&json!({"commands": [cancel]})),
    );
}

/// Counts the documents of the node's own copy.
fn count_orders(node: &TestNode) -> usize {
    node.must(200, "POST", "/orders/_refresh", None);
    node.must(200, "GET", "/orders/_stats/docs", None)["_all"]["primaries"]["docs"]["count"]
        .as_u64()
        .unwrap() as usize
}

fn has_retired_orders(operator: &Operator, cluster: &str) -> bool {
    operator
        .shell(&format!("tandem dr undelete list --context {cluster}"))
        .printed
        .contains("lost or damaged")
}

/// Fills the disk, and writes until that fails. Returns how many writes were acknowledged.
fn write_until_full(node: &TestNode) -> usize {
    node.set_disk(DiskCondition::Full);
    let body = json!({"text": "x".repeat(20_000)});
    (0..1_000)
        .take_while(|_| {
            node.client()
                .json("POST", "/orders/_doc", Some(&body))
                .unwrap()
                .0
                == 201
        })
        .count()
}

#[test]
fn a_lost_shard_is_repaired_from_the_standby() {
    let clusters = Clusters::start(|_| {});
    let operator = Operator::protecting(&clusters, AUTOMATIC);
    let Clusters { east, west, .. } = &clusters;
    damage_orders(east);
    wait_until_leading(&west.client());
    write(west, 200, "/orders/_doc/1");
    operator.wait_until_protected();
    assert!(has_retired_orders(&operator, "east"));
    assert_eq!(count_orders(east), 1);
    assert_ne!(
        east.must(200, "GET", "/_cluster/health", None)["status"],
        "red"
    );

    operator
        .shell("tandem dr switchover --to east --yes --context east")
        .ends_with(0);
    damage_orders(west);
    eventually(LIMIT, "the standby sets its damaged index aside", || {
        has_retired_orders(&operator, "west")
    });
    operator.wait_until_protected();
    assert_eq!(count_orders(west), 1);
}

#[test]
fn ci_a_full_leader_keeps_its_standby_in_sync_and_hands_over() {
    let clusters = Clusters::start(|_| {});
    let operator = Operator::protecting(&clusters, AUTOMATIC);
    let Clusters { east, west, .. } = &clusters;
    let acknowledged = write_until_full(east);
    wait_until_leading(&west.client());
    assert!(count_orders(west) > acknowledged);
    assert!(!east.log().contains("acknowledged without it"));
    write(west, 201, "/orders/_doc/2");
    east.set_disk(DiskCondition::Healthy);
    operator.wait_until_protected();
}

#[test]
fn ci_without_a_witness_a_switchover_leaves_a_full_disk_and_a_lost_shard() {
    let clusters = Clusters::start(|_| {});
    let operator = Operator::protecting(&clusters, "--without-standby continue");
    let Clusters { east, west, .. } = &clusters;
    let acknowledged = write_until_full(east);
    operator
        .shell("tandem dr switchover --to west --yes --context east")
        .ends_with(0);
    assert_eq!(count_orders(west), acknowledged + 1);
    east.set_disk(DiskCondition::Healthy);
    super::wait_until_ready(&east.client());

    damage_orders(west);
    operator
        .shell("tandem dr switchover --to east --yes --context east")
        .ends_with(0);
    assert_eq!(count_orders(west), acknowledged + 1);
}

#[test]
fn ci_a_switchover_names_a_lost_shard_whose_writes_the_standby_may_lack() {
    let clusters = Clusters::start(|_| {});
    let operator = Operator::protecting(&clusters, "--async");
    damage_orders(&clusters.east);
    operator
        .shell("tandem dr switchover --yes --context east")
        .ends_with(1)
        .says(&["[orders] has a primary shard that is not active"]);
}

#[test]
fn ci_a_leader_hands_over_before_it_exits_except_during_maintenance() {
    let mut clusters = Clusters::start(|_| {});
    let operator = Operator::protecting(&clusters, "--witness witness --without-standby stop");
    clusters.east.stop_in_order();
    assert!(
        clusters
            .east
            .log()
            .contains("the standby has taken over before the shutdown")
    );
    write(&clusters.west, 200, "/orders/_doc/1");

    clusters.east.restart();
    operator.wait_until_protected();
    operator
        .shell("tandem dr maintenance on --for 1h --context west")
        .ends_with(0);
    clusters.west.stop_in_order();
    assert!(
        clusters
            .west
            .log()
            .contains("the leader shuts down without a handover")
    );
}

#[test]
fn a_strict_pair_acknowledges_no_write_alone_after_a_switchover() {
    let clusters = Clusters::start(|_| {});
    Operator::protecting(&clusters, "--without-standby stop");
    let Clusters { east, west, .. } = &clusters;
    std::thread::scope(|scope| {
        let switchover =
            scope.spawn(|| crate::cli::at(east, "dr switchover --to west --yes").ends_with(0));
        let request =
            tandem_cluster_tests::client::json_request("POST", "/orders/_doc", Some(&json!({})));
        while !switchover.is_finished() {
            let response = west.client().send(&request).unwrap();
            assert!(
                !response
                    .header("warning")
                    .unwrap_or_default()
                    .contains("acknowledged without"),
                "{:?}",
                response.headers
            );
        }
    });
    write(west, 201, "/orders/_doc/2");
}
