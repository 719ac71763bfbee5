//! A standby that was away for longer than its leader keeps history. These tests are slow: a leader
//! keeps 90 s of it for retries.

use super::operator::Operator;
use super::remedies::wait_for_document;
use super::{Clusters, LIMIT, set, write};
use crate::cli::at;
use serde_json::{Value, json};
use tandem_cluster_tests::process::{
    TestNode, copy_folder, eventually, eventually_seen, replication_status,
};

const BY_TIME: (&str, &str) = ("index.soft_deletes.retention_lease.period", "1s");
const BY_SIZE: (&str, &str) = ("index.soft_deletes.retention.max_bytes", "1b");

fn start() -> Clusters {
    Clusters::start(|node| node.configure(["cluster.info.update.interval=10s".to_owned()]))
}

/// Writes the document `missed` to each index, until its limit has ended the history that the
/// standby needs.
fn drop_history(leader: &TestNode, limits: &[(&str, (&str, &str))]) {
    let mut first_missed = Vec::new();
    for &(index, (key, limit)) in limits {
        let written = leader.must(
            201,
            "PUT",
            &format!("/{index}/_doc/missed"),
            Some(&json!({"new_field": 1})),
        );
        first_missed.push(written["_seq_no"].as_i64().unwrap());
        leader.must(
            200,
            "PUT",
            &format!("/{index}/_settings"),
            Some(&json!({key: limit, "index.gc_deletes": "0s"})),
        );
        leader.must(200, "POST", &format!("/{index}/_flush?force=true"), None);
    }
    for (&(index, (key, _)), first) in limits.iter().zip(first_missed) {
        eventually(LIMIT * 2, "the history is gone", || {
            write(leader, 200, &format!("/{index}/_doc/missed"));
            leader.must(200, "POST", &format!("/{index}/_flush?force=true"), None);
            let stats = leader.must(200, "GET", &format!("/{index}/_stats?level=shards"), None);
            let copy = &stats["indices"][index]["shards"]["0"][0];
            copy["seq_no"]["max_seq_no"].as_i64().unwrap()
                - copy["tandem"]["history"]["operations"].as_i64().unwrap()
                >= first
        });
        leader.must(
            200,
            "PUT",
            &format!("/{index}/_settings"),
            Some(&json!({key: null})),
        );
    }
}

fn set_watermarks(node: &TestNode, value: &Value) {
    let marks = ["low", "high", "flood_stage"].map(|mark| {
        (
            format!("cluster.routing.allocation.disk.watermark.{mark}"),
            value.clone(),
        )
    });
    set(node, &marks.into_iter().collect());
}

fn wait_for_status(node: &TestNode, index: &str, words: &str) {
    eventually_seen(
        LIMIT,
        words,
        || replication_status(node, index),
        |status| status.to_string().contains(words),
    );
}

/// Leaves the standby with a resync of `orders` for which it has no room.
fn stall_resync(leader: &TestNode, standby: &mut TestNode) {
    set_watermarks(standby, &json!("0.0001%"));
    standby.kill();
    drop_history(leader, &[("orders", BY_TIME)]);
    standby.restart();
    wait_for_status(standby, "orders", "has no room");
}

#[test]
fn nightly_a_standby_resyncs_by_itself_once_it_has_room() {
    let mut clusters = start();
    write(&clusters.east, 201, "/carts/_doc/1");
    let operator = Operator::protecting(&clusters, "--witness witness --without-standby continue");
    let Clusters { east, west, .. } = &mut clusters;
    set_watermarks(west, &json!("0.0001%"));
    west.kill();
    east.must(200, "DELETE", "/orders/_doc/1", None);
    drop_history(east, &[("orders", BY_TIME), ("carts", BY_SIZE)]);
    west.restart();
    for index in ["orders", "carts"] {
        wait_for_status(west, index, "has no room");
    }
    at(west, "dr status").says(&["disk space"]);

    set_watermarks(west, &Value::Null);
    operator.wait_until_protected();
    east.kill();
    for target in ["/orders/_doc/missed", "/carts/_doc/missed", "/carts/_doc/1"] {
        wait_for_document(west, target);
    }
    west.must(404, "GET", "/orders/_doc/1", None);
}

#[test]
fn nightly_a_failover_during_a_resync_opens_the_old_copy() {
    let mut clusters = start();
    Operator::protecting(&clusters, "--async");
    let Clusters { east, west, .. } = &mut clusters;
    stall_resync(east, west);
    east.kill();
    set_watermarks(west, &Value::Null);
    eventually(LIMIT, "the disk has room", || {
        !west
            .must(200, "GET", "/orders/_settings?local=true", None)
            .to_string()
            .contains("read_only_allow_delete")
    });
    at(west, "dr failover --yes").ends_with(0);
    west.must(200, "GET", "/orders/_doc/1", None);
    write(west, 201, "/orders/_doc/missed");
}

#[test]
fn nightly_a_resync_takes_nothing_from_a_leader_that_was_rolled_back_until_it_is_forced() {
    let mut clusters = start();
    let operator = Operator::protecting(&clusters, "--async");
    let Clusters { east, west, .. } = &mut clusters;
    let copy = east.copy();
    write(east, 201, "/orders/_doc/2");
    wait_for_document(west, "/orders/_doc/2");
    stall_resync(east, west);
    // Only the shards go back, so the group sees nothing wrong with the leader's metadata.
    east.kill();
    std::fs::remove_dir_all(east.data().join("indices")).unwrap();
    copy_folder(&copy.data().join("indices"), &east.data().join("indices"));
    east.restart();
    set_watermarks(west, &Value::Null);
    wait_for_status(west, "orders", "HistoryMismatchException");
    west.must(200, "GET", "/orders/_doc/2?preference=_local", None);

    operator.cure_at_a_cost(
        "dr status --context west",
        "The leader has lost writes",
        "are dropped here",
    );
    operator.wait_until_protected();
    west.must(404, "GET", "/orders/_doc/2?preference=_local", None);
}
