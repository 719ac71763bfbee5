//! Writers go on while their alias or data stream is rolled over or blocked.

use super::{LIMIT, count, put_stream_template};
use crate::NODE;
use serde_json::json;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Instant;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually};

const LINES: &str = "{\"create\":{}}\n{\"@timestamp\":1}\n";

/// Writes one document through `node`, and returns its status.
fn write(node: &TestNode, name: &str) -> u64 {
    node.bulk(name, LINES).unwrap()[0]["create"]["status"]
        .as_u64()
        .unwrap()
}

#[test]
fn ci_no_write_fails_during_rollovers_and_none_succeeds_after_a_block() {
    let cluster = TestCluster::start(NODE, "rollover", 3);
    put_stream_template(cluster.any(), 1);
    cluster.any().must(200, "PUT", "/_data_stream/logs", None);
    cluster.any().must(
        200,
        "PUT",
        "/plain-1",
        Some(&json!({"aliases": {"plain": {"is_write_index": true}}})),
    );
    let written = AtomicU64::new(0);
    let done = AtomicBool::new(false);
    let began = Instant::now();
    std::thread::scope(|scope| {
        for node in &cluster.nodes {
            scope.spawn(|| {
                while !done.load(Ordering::SeqCst) && began.elapsed() < LIMIT {
                    assert_eq!((write(node, "logs"), write(node, "plain")), (201, 201));
                    written.fetch_add(1, Ordering::SeqCst);
                }
            });
        }
        for node in &cluster.nodes {
            let before = written.load(Ordering::SeqCst);
            eventually(LIMIT, "the writers go on", || {
                written.load(Ordering::SeqCst) > before + 3
            });
            for name in ["logs", "plain"] {
                assert_eq!(
                    node.must(200, "POST", &format!("/{name}/_rollover"), None)["rolled_over"],
                    true
                );
            }
        }
        done.store(true, Ordering::SeqCst);
    });
    let node = &cluster.nodes[2];
    let written = written.into_inner();
    assert_eq!(
        (count(node, "logs"), count(node, "plain")),
        (written, written)
    );
    assert_eq!(
        node.must(200, "GET", "/_data_stream/logs", None)["data_streams"][0]["generation"],
        4
    );

    node.must(200, "PUT", "/blocked", None);
    let acknowledged = AtomicU64::new(0);
    let at_block = std::thread::scope(|scope| {
        for node in &cluster.nodes {
            scope.spawn(|| {
                while began.elapsed() < 2 * LIMIT && write(node, "blocked") == 201 {
                    acknowledged.fetch_add(1, Ordering::SeqCst);
                }
            });
        }
        eventually(LIMIT, "the writers have begun", || {
            acknowledged.load(Ordering::SeqCst) > 6
        });
        node.must(200, "PUT", "/blocked/_block/write", None);
        count(node, "blocked")
    });
    assert_eq!(at_block, acknowledged.into_inner());
}
