//! A standby of the whole cluster, between real processes.

mod files;
mod open;
mod preflights;
mod secured;
mod snapshots;

use crate::NODE;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, eventually};

const GROUP: &str = "/_plugins/_replication/_group/shop";
const ALLOWED: &str = "plugins.replication.standby.allowed_clusters";
const LIMIT: Duration = Duration::from_secs(90);

/// Starts the clusters `east` and `west` side by side. `prepare` gets each node before its start.
fn start(prepare: impl Fn(&mut TestNode) + Sync) -> [TestNode; 2] {
    let one = |name| {
        let mut node = TestNode::new(NODE, name, name, Vec::new());
        prepare(&mut node);
        node.restart();
        node
    };
    std::thread::scope(|scope| {
        ["east", "west"]
            .map(|name| scope.spawn(move || one(name)))
            .map(|node| node.join().unwrap())
    })
}

fn set(node: &TestNode, persistent: &Value) {
    node.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": persistent})),
    );
}

/// Lets each cluster be the synchronous standby of the other.
fn allow(east: &TestNode, west: &TestNode) {
    for (here, other) in [(east, "west"), (west, "east")] {
        set(
            here,
            &json!({ALLOWED: [other], "plugins.replication.leader.may_hold_writes": [other]}),
        );
    }
}

/// Connects two open clusters, each under its name.
fn connect(east: &TestNode, west: &TestNode) {
    set(east, &json!({"cluster.remote.west.seeds": [west.seed()]}));
    set(west, &json!({"cluster.remote.east.seeds": [east.seed()]}));
}

fn definition(leader: &str) -> Value {
    json!({"leader_alias": leader, "pattern": "shop-*", "standby": true, "synchronous": true, "settings": {"index.number_of_replicas": 0}})
}

/// Creates or replaces something.
#[track_caller]
fn put(node: &TestNode, target: &str, body: &Value) {
    let (status, answer) = node.client().json("PUT", target, Some(body)).unwrap();
    assert!(matches!(status, 200 | 201), "{target}: {status} {answer}");
}

fn get(node: &TestNode, target: &str) -> (u16, Value) {
    node.client().json("GET", target, None).unwrap()
}

/// Asserts the status of a request, and that its response contains `part`.
#[track_caller]
fn refused(node: &TestNode, status: u16, request: &str, body: &Value, part: &str) {
    let (method, target) = request.split_once(' ').unwrap();
    let answer = node.must(
        status,
        method,
        target,
        Some(body).filter(|body| !body.is_null()),
    );
    assert!(answer.to_string().contains(part), "{request}: {answer}");
}

/// Waits until the standby has exactly these members, and every change on the leader waits for it.
#[track_caller]
fn protected(leader: &TestNode, standby: &TestNode, members: &[&str]) {
    let began = std::time::Instant::now();
    let target = format!("{GROUP}/_status");
    eventually(LIMIT * 2, "the standby is complete", || {
        let there = get(leader, &target).1;
        let here = get(standby, &target).1;
        assert!(
            began.elapsed() < LIMIT,
            "the standby is not complete: {there}\n{here}"
        );
        here["status"] == "SYNCING"
            && here["indices"]
                .as_object()
                .is_some_and(|indices| indices.keys().eq(members))
            && there["tandem"]["synchronous"]["state"] == "complete"
    });
}

fn promote(node: &TestNode) {
    node.must(200, "POST", &format!("{GROUP}/_promote"), None);
}

/// Returns the ids of the hits of a search, once all writes are visible.
fn hits(node: &TestNode, index: &str, query: &str) -> Vec<String> {
    node.must(200, "POST", &format!("/{index}/_refresh"), None);
    let found = node.must(200, "GET", &format!("/{index}/_search?q={query}"), None);
    found["hits"]["hits"]
        .as_array()
        .unwrap()
        .iter()
        .map(|hit| hit["_id"].as_str().unwrap().to_owned())
        .collect()
}
