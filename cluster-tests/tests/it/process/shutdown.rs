//! What a node does between a signal and its exit.

use crate::NODE;
use serde_json::json;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::Duration;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually};

const LIMIT: Duration = Duration::from_secs(15);

/// Begins a write whose body is still missing when the node has begun to read it.
fn unfinished_write(node: &TestNode) -> TcpStream {
    let mut socket = TcpStream::connect(node.url().trim_start_matches("http://")).unwrap();
    let head = "PUT /a/_doc/1 HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 2\r\nExpect: 100-continue\r\n\r\n";
    socket.write_all(head.as_bytes()).unwrap();
    socket
        .read_exact(&mut [0; "HTTP/1.1 100 Continue\r\n\r\n".len()])
        .unwrap();
    socket
}

#[test]
fn a_stopping_node_turns_not_ready_and_finishes_its_requests() {
    let node = TestNode::start(NODE, "draining");
    node.signal("HUP");
    eventually(LIMIT, "SIGHUP is noted", || {
        node.log().contains("SIGHUP changes nothing")
    });
    let mut write = unfinished_write(&node);
    node.signal("TERM");
    eventually(LIMIT, "the node is not ready", || {
        node.client()
            .json("GET", "/_health/ready", None)
            .is_ok_and(|(status, _)| status == 503)
    });
    node.must(200, "GET", "/_health/live", None);
    node.must(201, "PUT", "/a/_doc/2", Some(&json!({})));
    write.write_all(b"{}").unwrap();
    let mut answer = String::new();
    write.read_to_string(&mut answer).unwrap();
    assert!(answer.starts_with("HTTP/1.1 201"), "{answer}");
    eventually(LIMIT, "the node ends", || node.log().contains("stopped"));
}

#[test]
fn ci_a_request_that_never_ends_is_cut_after_the_grace_period() {
    let mut node = TestNode::start_with(NODE, "cutting", &["node.shutdown.grace_period=500ms"]);
    let _write = unfinished_write(&node);
    let (code, took) = node.terminate();
    assert!(
        code == Some(0) && took >= Duration::from_millis(500),
        "{code:?} after {took:?}"
    );
}

#[test]
fn ci_a_stopping_cluster_manager_hands_over_its_role_and_its_primaries() {
    let mut cluster = TestCluster::start(NODE, "handing", 3);
    cluster.any().must(
        200,
        "PUT",
        "/a",
        Some(&json!({"settings": {"number_of_shards": 3, "number_of_replicas": 2}})),
    );
    cluster.wait_for_green();
    eventually(LIMIT, "all three vote", || {
        let state = cluster
            .any()
            .must(200, "GET", "/_cluster/state/metadata", None);
        state["metadata"]["cluster_coordination"]["last_committed_config"]
            .as_array()
            .is_some_and(|voters| voters.len() == 3)
    });
    let manager = cluster.manager();
    cluster.nodes[manager].terminate();
    let health = cluster
        .any()
        .must(200, "GET", "/_cluster/health?wait_for_nodes=2", None);
    assert_eq!(health["active_primary_shards"], 3);
    let rows = cluster.any().must(
        200,
        "GET",
        "/_cat/shards?format=json&h=unassigned.details",
        None,
    );
    assert_eq!(
        rows.to_string().matches("shut down").count(),
        3,
        "nobody had to detect a failure: {rows}"
    );
}

#[test]
fn ci_a_stopping_node_waits_for_the_recovery_from_its_only_copy() {
    let cluster = TestCluster::start_with(NODE, "awaited", 3, &["node.shutdown.grace_period=5m"]);
    let set_rate = |node: &TestNode, rate: &str| {
        node.must(
            200,
            "PUT",
            "/_cluster/settings",
            Some(&json!({"persistent": {"indices.recovery.max_bytes_per_sec": rate}})),
        );
    };
    cluster.any().must(
        200,
        "PUT",
        "/a",
        Some(&json!({"settings": {"number_of_replicas": 0}})),
    );
    let lines: String = (0..2_000)
        .map(|n| format!("{{\"index\":{{}}}}\n{{\"n\":\"{n}\"}}\n"))
        .collect();
    cluster.any().bulk("a", &lines).unwrap();
    cluster.any().must(200, "POST", "/a/_flush", None);
    eventually(LIMIT, "all three vote", || {
        let state = cluster
            .any()
            .must(200, "GET", "/_cluster/state/metadata", None);
        state["metadata"]["cluster_coordination"]["last_committed_config"]
            .as_array()
            .is_some_and(|voters| voters.len() == 3)
    });
    let at = cluster.primary_of("a", 0);
    let holder = &cluster.nodes[at];
    let other = &cluster.nodes[(at + 1) % 3];
    set_rate(other, "1kb");
    other.must(
        200,
        "PUT",
        "/a/_settings",
        Some(&json!({"number_of_replicas": 1})),
    );
    holder.signal("TERM");
    // At that rate, this outlasts every other limit of a stop.
    eventually(Duration::from_secs(60), "ten kilobytes are copied", || {
        let recoveries = other.must(200, "GET", "/a/_recovery?active_only=true", None);
        recoveries["a"]["shards"][0]["index"]["size"]["recovered_in_bytes"].as_u64() > Some(10_000)
    });
    holder.must(503, "GET", "/_health/ready", None);
    set_rate(other, "100mb");
    eventually(Duration::from_secs(60), "the node ends", || {
        holder.log().contains("stopped")
    });
    other.must(200, "POST", "/a/_refresh", None);
    assert_eq!(other.must(200, "GET", "/a/_count", None)["count"], 2_000);
}
