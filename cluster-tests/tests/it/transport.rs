//! The transport port with large errors, exhausted file descriptors and unreachable seeds.

use crate::NODE;
use serde_json::json;
use std::net::TcpStream;
use std::process::Command;
use std::time::Duration;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually, follow};

const LIMIT: Duration = Duration::from_secs(15);

#[test]
fn ci_a_large_error_of_another_node_reaches_the_client() {
    let cluster = TestCluster::start(NODE, "errors", 2);
    let index = json!({"settings": {"number_of_replicas": 0}, "mappings": {"properties": {"n": {"type": "long"}}}});
    cluster.any().must(200, "PUT", "/i", Some(&index));
    cluster.wait_for_green();
    for letters in [7_000, 300_000] {
        for node in &cluster.nodes {
            let refused = node.must(
                400,
                "POST",
                "/i/_search",
                Some(&json!({"query": {"term": {"n": "x".repeat(letters)}}})),
            );
            assert_eq!(
                refused["error"]["root_cause"][0]["type"],
                "query_shard_exception"
            );
        }
    }
}

// Needs prlimit.
#[test]
fn ci_a_node_without_file_descriptors_waits_for_one() {
    const MEASURED: Duration = Duration::from_secs(2);
    let node = TestNode::start(NODE, "handles");
    let process = node.process_id().unwrap();
    assert!(
        Command::new("prlimit")
            .args(["--nofile=100", &format!("--pid={process}")])
            .status()
            .unwrap()
            .success()
    );
    let held: Vec<TcpStream> = (0..120)
        .map(|_| TcpStream::connect(node.seed()).unwrap())
        .collect();
    eventually(LIMIT, "none is left", || {
        std::fs::read_dir(format!("/proc/{process}/fd"))
            .unwrap()
            .count()
            >= 100
    });
    let before = node.cpu_time();
    std::thread::sleep(MEASURED);
    let spent = node.cpu_time() - before;
    assert!(spent < MEASURED / 8, "the node spins: {spent:?}");
    drop(held);
    eventually(LIMIT, "they are free again", || {
        std::fs::read_dir(format!("/proc/{process}/fd"))
            .unwrap()
            .count()
            < 30
    });
    node.must(200, "PUT", "/i", None);
    follow(&node, &TestNode::start(NODE, "other"), "i", "i");
}

#[test]
fn ci_a_node_that_reaches_none_of_its_seeds_says_why_and_joins_later() {
    let stranger = TestNode::start(NODE, "another");
    let mut seed = TestNode::new(NODE, "seeds", "late", Vec::new());
    let mut node = TestNode::new(
        NODE,
        "seeds",
        "early",
        vec![format!(
            "discovery.seed_hosts={},{}",
            seed.seed(),
            stranger.seed()
        )],
    );
    let names_both = |text: &str| {
        [
            &seed.seed(),
            "Connection refused",
            &stranger.seed(),
            "[another]",
        ]
        .iter()
        .all(|part| text.contains(part))
    };
    node.spawn();
    eventually(LIMIT, "the log names hosts and errors", || {
        names_both(&node.log())
    });
    // A request that is held for a cluster manager would outlast this client.
    let client = node.client().with_silence_limit(LIMIT);
    node.must(200, "GET", "/", None);
    node.must(200, "GET", "/_nodes/_local", None);
    for (method, target) in [
        ("GET", "/_cluster/health"),
        ("GET", "/_cat/indices"),
        ("PUT", "/i"),
        ("GET", "/i/_search"),
    ] {
        let (status, answer) = client.json(method, target, None).unwrap();
        let error = &answer["error"];
        assert_eq!(status, 503, "{answer}");
        assert!(
            error["type"] == "cluster_manager_not_discovered_exception"
                && names_both(&error["reason"].to_string()),
            "{error}"
        );
    }
    seed.spawn();
    node.must(200, "GET", "/_cluster/health?wait_for_nodes=2", None);
}
