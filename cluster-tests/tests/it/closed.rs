//! Closed indices keep their copies through restarts and the loss of nodes.

use crate::NODE;
use serde_json::json;
use std::time::Duration;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually};

const LIMIT: Duration = Duration::from_secs(60);

fn has_open_stores(node: &TestNode) -> bool {
    let files = std::fs::read_dir(format!("/proc/{}/fd", node.process_id().unwrap())).unwrap();
    files
        .flatten()
        .filter_map(|file| file.path().read_link().ok())
        .any(|path| path.starts_with(node.data().join("indices")))
}

fn has_data(node: &TestNode) -> bool {
    std::fs::read_dir(node.data().join("indices")).is_ok_and(|mut indices| indices.next().is_some())
}

#[test]
fn a_closed_index_is_green_after_a_restart_and_leaves_nothing_when_it_is_deleted() {
    let mut node = TestNode::start(NODE, "closed");
    node.must(
        200,
        "PUT",
        "/old",
        Some(&json!({"settings": {"number_of_shards": 2, "number_of_replicas": 0}})),
    );
    node.must(201, "PUT", "/old/_doc/1", Some(&json!({"a": 1})));
    node.must(200, "POST", "/old/_close", None);
    node.kill();
    node.restart();
    assert_eq!(
        node.must(
            200,
            "GET",
            "/_cluster/health?wait_for_status=green&timeout=20s",
            None
        )["active_shards"],
        2
    );
    assert_eq!(
        node.must(400, "GET", "/old/_doc/1", None)["error"]["type"],
        "index_closed_exception"
    );
    eventually(LIMIT, "its stores are closed again", || {
        !has_open_stores(&node)
    });
    node.must(200, "DELETE", "/old", None);
    eventually(LIMIT, "its data is removed", || !has_data(&node));
}

#[test]
fn ci_the_copies_of_a_closed_index_are_replaced_and_moved() {
    let mut cluster = TestCluster::start(NODE, "closed", 3);
    cluster.any().must(
        200,
        "PUT",
        "/old",
        Some(&json!({"settings": {"index.unassigned.node_left.delayed_timeout": "0"}})),
    );
    cluster
        .any()
        .must(201, "PUT", "/old/_doc/1", Some(&json!({"a": 1})));
    cluster.wait_for_green();
    let lost = cluster.primary_of("old", 0);
    let drained = (0..3)
        .find(|node| *node != lost && has_data(&cluster.nodes[*node]))
        .unwrap();
    cluster.any().must(200, "POST", "/old/_close", None);
    eventually(LIMIT, "its stores are closed", || {
        !cluster.running().any(has_open_stores)
    });
    cluster.nodes[lost].kill();
    cluster.wait_for_nodes(2);
    cluster.wait_for_green();

    // Kill the other of the two original copies too.
    cluster.nodes[lost].wipe();
    cluster.nodes[lost].spawn();
    cluster.wait_for_nodes(3);
    let exclude = json!({"persistent": {"cluster.routing.allocation.exclude._name": cluster.nodes[drained].name()}});
    cluster
        .any()
        .must(200, "PUT", "/_cluster/settings", Some(&exclude));
    eventually(LIMIT, "the node is drained", || {
        !has_data(&cluster.nodes[drained])
    });

    cluster.nodes.iter_mut().for_each(TestNode::kill);
    cluster.nodes.iter_mut().for_each(TestNode::spawn);
    cluster.wait_for_nodes(3);
    cluster.wait_for_green();
    cluster.any().must(200, "POST", "/old/_open", None);
    cluster.wait_for_green();
    for node in cluster.running() {
        assert_eq!(
            node.must(200, "GET", "/old/_doc/1?preference=_local", None)["_source"],
            json!({"a": 1})
        );
    }
}

#[test]
fn ci_a_search_that_races_with_a_close_says_that_the_index_is_closed() {
    let node = TestNode::start(NODE, "racing");
    // About one round in eight has a search that finds the index open and its shard closed.
    for round in 0..30 {
        let index = format!("i{round}");
        node.must(
            200,
            "PUT",
            &format!("/{index}"),
            Some(&json!({"settings": {"number_of_shards": 2, "number_of_replicas": 0}})),
        );
        std::thread::scope(|scope| {
            for parameters in ["", "?scroll=1s", "?search_type=dfs_query_then_fetch"]
                .into_iter()
                .cycle()
                .take(9)
            {
                let client = node.client().with_silence_limit(Duration::from_secs(40));
                let target = format!("/{index}/_search{parameters}");
                let is_closed = move || {
                    let (status, response) = client.json("GET", &target, None).unwrap();
                    let is_closed = response["error"]["type"] == "index_closed_exception";
                    assert!(
                        is_closed || (status == 200 && response["_shards"]["failed"] == 0),
                        "{response}"
                    );
                    is_closed
                };
                scope.spawn(move || eventually(LIMIT, "the index is closed", is_closed));
            }
            node.must(200, "POST", &format!("/{index}/_close"), None);
        });
    }
}
