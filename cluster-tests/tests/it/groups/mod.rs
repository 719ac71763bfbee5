//! Replication groups between real processes.

mod crash;
mod failback;
mod moments;
mod secured;
mod third_region;

use crate::NODE;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, eventually};
use tandem_cluster_tests::varied::varied;

const GROUP: &str = "/_plugins/_replication/_group/shop";
const LIMIT: Duration = Duration::from_secs(90);

/// Starts clusters of one node each, side by side.
pub(crate) fn clusters<const N: usize>(names: [&str; N]) -> [TestNode; N] {
    std::thread::scope(|scope| {
        names
            .map(|name| scope.spawn(move || TestNode::start(NODE, name)))
            .map(|node| node.join().unwrap())
    })
}

pub(crate) fn create(node: &TestNode, index: &str) {
    node.must(
        200,
        "PUT",
        &format!("/{index}"),
        Some(&varied(
            index,
            json!({"settings": {"number_of_replicas": 0}}),
        )),
    );
}

pub(crate) fn write(node: &TestNode, index: &str, id: &str) {
    node.must(201, "PUT", &format!("/{index}/_doc/{id}"), Some(&json!({})));
}

pub(crate) fn has(node: &TestNode, index: &str, id: &str) -> bool {
    node.client()
        .json("GET", &format!("/{index}/_doc/{id}"), None)
        .is_ok_and(|(status, _)| status == 200)
}

/// Connects `follower` to `leader`, and returns the request body that defines the group.
pub(crate) fn definition(leader: &TestNode, follower: &TestNode) -> Value {
    follower.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"cluster.remote.leader.seeds": [leader.seed()]}})),
    );
    json!({"leader_alias": "leader", "pattern": "shop-*"})
}

/// Waits until the status of the group satisfies `holds`, and returns it.
pub(crate) fn status_when(node: &TestNode, what: &str, holds: impl Fn(&Value) -> bool) -> Value {
    let mut status = Value::Null;
    eventually(LIMIT, what, || {
        status = node.must(200, "GET", &format!("{GROUP}/_status"), None);
        holds(&status)
    });
    status
}

/// Waits until the group follows with exactly this many members.
pub(crate) fn syncing(node: &TestNode, members: usize) -> Value {
    status_when(node, "the group is syncing", |status| {
        status["status"] == "SYNCING" && status["indices"].as_object().unwrap().len() == members
    })
}

/// Returns the retained moments with their sequence numbers, oldest first.
fn moments_of(node: &TestNode) -> Vec<Value> {
    node.must(200, "GET", &format!("{GROUP}/_moments?verbose=true"), None)["moments"]
        .as_array()
        .unwrap()
        .clone()
}
