//! `_changes`, the push and migrations. The old cluster is a Tandem node behind a proxy that a test
//! can make misbehave.

mod carried;
mod changes;
mod checks;
mod dated;
mod drift;
mod evidence;
mod left_behind;
mod many;
mod names;
mod night;
mod old;
mod planted;
mod push;
mod restored;
mod settings;
mod streams;
mod undone;
mod untidy;
mod walk;
mod way_back;

use crate::NODE;
use old::Old;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_cluster_tests::process::TestNode;

const LIMIT: Duration = Duration::from_secs(60);
const MIGRATION: &str = "/_plugins/_replication/_migration/old";

/// The sources of an index, by id.
type Sources = BTreeMap<String, Value>;

/// Starts a node that has the connection `old`, and the planted `bug` unless that is empty.
fn node_beside(old: &Old, bug: &str) -> TestNode {
    let settings = [
        "mode=rest".to_owned(),
        format!("url={}", old.url()),
        "poll_interval=200ms".to_owned(),
    ];
    let mut node = TestNode::start_with(
        NODE,
        "new",
        &settings
            .map(|one| format!("cluster.remote.old.{one}"))
            .each_ref()
            .map(String::as_str),
    );
    plant(&mut node, bug);
    node
}

/// Starts an empty old cluster, and a node beside it.
fn old_and_new(bug: &str) -> (Old, TestNode) {
    let old = Old::start();
    let node = node_beside(&old, bug);
    (old, node)
}

fn plant(node: &mut TestNode, bug: &str) {
    if !bug.is_empty() {
        node.kill();
        node.set_variable("PLANTED_BUG", bug);
        node.restart();
    }
}

fn create(node: &TestNode, index: &str, shards: u32, replicas: u32) {
    node.must(
        200,
        "PUT",
        &format!("/{index}"),
        Some(&json!({"settings": {"number_of_shards": shards, "number_of_replicas": replicas}})),
    );
}

/// Starts an old cluster on which `prepare` has run, and a node that has copied it.
fn copied(bug: &str, prepare: impl FnOnce(&TestNode)) -> (Old, TestNode) {
    let (old, node) = old_and_new(bug);
    prepare(&old.node);
    walk::migrate(&node, 0, &["start", "--wait"]);
    (old, node)
}

/// The same after the cut-over.
fn moved(bug: &str, prepare: impl FnOnce(&TestNode)) -> (Old, TestNode) {
    let (old, node) = copied(bug, prepare);
    walk::migrate(&node, 0, &["cutover", "--yes"]);
    (old, node)
}

fn status_of(node: &TestNode, method: &str, target: &str) -> u16 {
    node.client().json(method, target, None).unwrap().0
}

/// Writes the documents with these numbers, and deletes every fifth of them again.
fn write(node: &TestNode, index: &str, numbers: std::ops::Range<u32>, mark: &str) {
    let one = |number: u32| {
        let written = format!(
            "{}\n{}\n",
            json!({"index": {"_id": number.to_string()}}),
            json!({"n": number, mark: true})
        );
        if number.is_multiple_of(5) {
            format!(
                "{written}{}\n",
                json!({"delete": {"_id": number.to_string()}})
            )
        } else {
            written
        }
    };
    let items = node
        .bulk(index, &numbers.map(one).collect::<String>())
        .unwrap();
    assert!(
        items.iter().all(|item| !item.to_string().contains("error")),
        "{items:?}"
    );
}

fn sources(node: &TestNode, index: &str) -> Sources {
    node.must(200, "POST", &format!("/{index}/_refresh"), None);
    let found = node.must(
        200,
        "POST",
        &format!("/{index}/_search"),
        Some(&json!({"size": 10_000})),
    );
    found["hits"]["hits"]
        .as_array()
        .unwrap()
        .iter()
        .map(|hit| {
            (
                hit["_id"].as_str().unwrap().to_owned(),
                hit["_source"].clone(),
            )
        })
        .collect()
}
