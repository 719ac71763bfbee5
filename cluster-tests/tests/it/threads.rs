//! The threads of a node are bounded, however many shards it has.

use crate::NODE;
use procfs_core::FromRead as _;
use procfs_core::process::Status;
use serde_json::json;
use std::time::Duration;
use tandem_cluster_tests::process::TestNode;

const SHARDS: usize = 100;

fn threads(process: u32) -> usize {
    Status::from_file(format!("/proc/{process}/status"))
        .unwrap()
        .threads as usize
}

fn work_on_every_shard(node: &TestNode) {
    node.must(
        200,
        "PUT",
        "/many?timeout=2m",
        Some(&json!({"settings": {"number_of_shards": SHARDS, "number_of_replicas": 0}})),
    );
    node.must(
        200,
        "GET",
        "/_cluster/health?wait_for_status=green&timeout=2m",
        None,
    );
    for round in 0..2 {
        let lines: String = (0..5 * SHARDS)
            .map(|n| format!("{{\"index\":{{\"_id\":\"{round}-{n}\"}}}}\n{{\"n\":{n}}}\n"))
            .collect();
        assert!(
            node.bulk("many", &lines)
                .unwrap()
                .iter()
                .all(|item| item["index"]["status"] == 201)
        );
        assert_eq!(
            node.must(200, "POST", "/many/_refresh", None)["_shards"]["successful"],
            SHARDS
        );
    }
    assert_eq!(
        node.must(200, "POST", "/many/_forcemerge?max_num_segments=1", None)["_shards"]["successful"],
        SHARDS
    );
    assert_eq!(
        node.must(200, "GET", "/many/_count", None)["count"],
        10 * SHARDS
    );
}

#[test]
fn ci_threads_do_not_grow_with_the_number_of_shards() {
    let node = TestNode::start_with(NODE, "threads", &["node.processors=2.5"]);
    let process = node.process_id().unwrap();
    let mut most = 0;
    std::thread::scope(|scope| {
        let work = scope.spawn(|| work_on_every_shard(&node));
        while !work.is_finished() {
            most = most.max(threads(process));
            std::thread::sleep(Duration::from_millis(2));
        }
    });
    let os = node.must(200, "GET", "/_nodes/os", None)["nodes"]
        .as_object()
        .unwrap()
        .values()
        .next()
        .unwrap()["os"]
        .clone();
    assert_eq!(os["allocated_processors"], 3);
    assert_eq!(
        os["available_processors"],
        std::thread::available_parallelism().unwrap().get()
    );
    // The figure of docs/reference/operations/discovery-and-zones.md, and some threads that are
    // ending.
    assert!(most <= 34 + 10 * 3 + 6, "{most} threads");
}
