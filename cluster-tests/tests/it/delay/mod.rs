//! Delayed followers: holding operations back, releasing them, and promoting to an earlier moment.

mod copies;
mod forks;
mod planted;
mod release;
mod restores;
mod rollback;
mod secured;
mod targets;

use crate::NODE;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::cluster::{Plan, TestCluster};
use tandem_cluster_tests::process::{TestNode, eventually, eventually_seen};
use tandem_cluster_tests::varied::varied;

const GROUP: &str = "/_plugins/_replication/_group/shop";
const LIMIT: Duration = Duration::from_secs(60);

fn runs_all_rounds() -> bool {
    std::env::var("TANDEM_ROUNDS").is_ok_and(|rounds| rounds == "full")
}

/// A leader, and a cluster that follows its empty indices `shop-orders` (two shards) and
/// `shop-users` with a delay.
struct Regions {
    east: TestNode,
    west: TestCluster,
}

impl Regions {
    /// Starts both clusters. The follower has `nodes` nodes, one replica if it can be allocated,
    /// and the planted `bug` unless that is empty.
    fn start(delay: &str, nodes: usize, bug: &str) -> Regions {
        let east = TestNode::start(NODE, "east");
        let west = TestCluster::start_as(
            NODE,
            "west",
            nodes,
            &Plan {
                variables: &[("PLANTED_BUG", bug)],
                ..Plan::default()
            },
        );
        for (index, shards) in [("shop-orders", 2), ("shop-users", 1)] {
            create(&east, index, shards);
        }
        west.any().must(
            200,
            "PUT",
            "/_cluster/settings",
            Some(&json!({"persistent": {"cluster.remote.east.seeds": [east.seed()]}})),
        );
        let settings = json!({"index.number_of_replicas": nodes.min(2) - 1, "index.unassigned.node_left.delayed_timeout": "0s"});
        west.any().must(
            200,
            "PUT",
            GROUP,
            Some(&json!({"leader_alias": "east", "pattern": "shop-*", "apply_delay": delay, "settings": settings})),
        );
        let regions = Regions { east, west };
        regions.wait_until_active(&["shop-orders", "shop-users"]);
        // An index deletion is held back only if an earlier moment contains the index.
        regions.moment_with(0);
        regions
    }

    fn west(&self) -> &TestNode {
        self.west.any()
    }

    fn wait_until_active(&self, indices: &[&str]) {
        for index in indices {
            let target = format!("/_cluster/health/{index}?wait_for_status=green&timeout=1s");
            eventually(LIMIT, "all copies of the follower are started", || {
                ask(self.west(), "GET", &target, None).is_some()
            });
        }
    }

    fn moment_with(&self, held: u64) -> Value {
        moment_with(self.west(), held)
    }

    fn wait_until_held(&self, what: &str, expected: &Value) {
        eventually(LIMIT, &format!("{what} is {expected}"), || {
            ask(self.west(), "GET", &format!("{GROUP}/_status"), None)
                .is_some_and(|status| status["tandem"]["delay"][what] == *expected)
        });
    }
}

/// Waits until a follower holds back this many operations and a moment contains them all. Returns
/// that moment.
fn moment_with(follower: &TestNode, held: u64) -> Value {
    let look = || {
        let status = answer(follower, "GET", &format!("{GROUP}/_status"), None);
        let body = json!({"moment": status["tandem"]["group"]["common"]["moment"]});
        let dry_run = answer(
            follower,
            "POST",
            &format!("{GROUP}/_promote?dry_run=true"),
            Some(&body),
        );
        json!({"status": status, "dry_run": dry_run})
    };
    let seen = eventually_seen(
        LIMIT,
        &format!("a moment of {} has all {held} operations", follower.name()),
        look,
        |seen| {
            seen["status"]["tandem"]["delay"]["held_operations"] == held
                && seen["dry_run"]["way_back"]["dropped_operations"] == 0
        },
    );
    seen["dry_run"]["way_back"].clone()
}

fn connect(from: &TestNode, to: &TestNode, alias: &str) {
    from.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {format!("cluster.remote.{alias}.seeds"): [to.seed()]}})),
    );
}

fn create(node: &TestNode, index: &str, shards: u32) {
    let settings = json!({"number_of_shards": shards, "number_of_replicas": 0});
    node.must(
        200,
        "PUT",
        &format!("/{index}"),
        Some(&varied(
            index,
            json!({"settings": settings, "mappings": {"properties": {"id": {"type": "keyword"}}}}),
        )),
    );
}

/// Returns the body of a response with status 200.
fn ask(node: &TestNode, method: &str, target: &str, body: Option<&Value>) -> Option<Value> {
    node.client()
        .json(method, target, body)
        .ok()
        .filter(|(status, _)| *status == 200)
        .map(|(_, body)| body)
}

/// Returns the body of a response with any status, or why there was none.
fn answer(node: &TestNode, method: &str, target: &str, body: Option<&Value>) -> Value {
    node.client().json(method, target, body).map_or_else(
        |error| json!({"error": error.to_string()}),
        |(_, body)| body,
    )
}

/// Writes the documents `ids`, each with `field` set.
fn write(node: &TestNode, index: &str, ids: std::ops::Range<u32>, field: &str) {
    let lines: String = ids
        .map(|id| {
            format!("{{\"index\":{{\"_id\":\"{id}\"}}}}\n{{\"id\":\"{id}\",\"{field}\":{id}}}\n")
        })
        .collect();
    assert!(
        node.bulk(index, &lines)
            .unwrap()
            .iter()
            .all(|item| item["index"]["error"].is_null())
    );
}

/// Returns the number of documents after a refresh, if every shard answers.
fn count(node: &TestNode, index: &str) -> Option<u64> {
    ask(node, "POST", &format!("/{index}/_refresh"), None)
        .filter(|refreshed| refreshed["_shards"]["failed"] == 0)?;
    let counted = ask(node, "GET", &format!("/{index}/_count"), None)?;
    counted["count"]
        .as_u64()
        .filter(|_| counted["_shards"]["successful"] == counted["_shards"]["total"])
}

/// Waits until every shard answers, and returns the number of documents.
fn settled_count(node: &TestNode, index: &str) -> u64 {
    let look = || {
        count(node, index).map_or_else(
            || answer(node, "GET", "/_cat/shards?format=json", None),
            Value::from,
        )
    };
    eventually_seen(
        LIMIT,
        &format!("every shard of {} answers", node.name()),
        look,
        Value::is_u64,
    )
    .as_u64()
    .unwrap()
}

/// Returns the sorted (reason, id) of the operations that the nodes have saved for an index, each
/// once.
fn saved(cluster: &TestCluster, index: &str) -> Vec<(String, u32)> {
    let folders = cluster
        .nodes
        .iter()
        .filter_map(|node| std::fs::read_dir(node.data().join("dropped").join(index)).ok());
    let mut found = Vec::new();
    for file in folders
        .flatten()
        .flatten()
        .map(|entry| entry.path())
        .filter(|path| path.extension().is_some_and(|end| end == "ndjson"))
    {
        for line in std::fs::read_to_string(file).unwrap().lines() {
            let line: Value = serde_json::from_str(line).unwrap();
            found.push((
                line["reason"].as_str().unwrap().to_owned(),
                line["_id"].as_str().unwrap().parse::<u32>().unwrap(),
            ));
        }
    }
    found.sort();
    found.dedup();
    found
}

fn dropped(ids: std::ops::Range<u32>) -> Vec<(String, u32)> {
    ids.map(|id| ("dropped".to_owned(), id)).collect()
}
