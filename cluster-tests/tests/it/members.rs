//! Node roles, the voting configuration, and node identity across address changes.

use crate::NODE;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually};

/// Returns the names of the voters.
fn voters(node: &TestNode) -> Option<BTreeSet<String>> {
    let (_, state) = node
        .client()
        .json("GET", "/_cluster/state/nodes,metadata", None)
        .ok()?;
    let ids = state["metadata"]["cluster_coordination"]["last_committed_config"].as_array()?;
    let name = |id: &Value| Some(state["nodes"][id.as_str()?]["name"].as_str()?.to_owned());
    ids.iter().map(name).collect()
}

fn wait_for_voters(cluster: &TestCluster, what: &str, wanted: impl Fn(&BTreeSet<String>) -> bool) {
    eventually(Duration::from_secs(20), what, || {
        voters(cluster.any()).is_some_and(|voters| wanted(&voters))
    });
}

fn node_id(node: &TestNode) -> String {
    let nodes = node.must(200, "GET", "/_nodes/_local", None)["nodes"].take();
    nodes
        .as_object()
        .and_then(|nodes| nodes.keys().next().cloned())
        .expect("it knows itself")
}

/// Starts a cluster manager, and a second node that has no vote.
fn manager_and_data_node(cluster: &str) -> (TestNode, TestNode) {
    let manager = TestNode::start(NODE, cluster);
    let node = data_node(cluster, &manager);
    (manager, node)
}

/// Starts a node that has no vote.
fn data_node(cluster: &str, seed: &TestNode) -> TestNode {
    let settings = vec![
        format!("discovery.seed_hosts={}", seed.seed()),
        "node.roles=data".to_owned(),
    ];
    let mut node = TestNode::new(NODE, cluster, "data", settings);
    node.restart();
    node
}

#[test]
fn a_node_with_shards_refuses_to_lose_the_data_role_unless_it_has_run_without_it() {
    let (manager, mut node) = manager_and_data_node("repurposed");
    manager.must(200, "GET", "/_cluster/health?wait_for_nodes=2", None);
    manager.must(200, "PUT", "/m?wait_for_active_shards=2", None);
    node.stop_in_order();
    node.take_settings("node.roles");
    node.configure(["node.roles=ingest".to_owned()]);
    node.spawn();
    eventually(Duration::from_secs(20), "the node refuses to start", || {
        node.log().contains("no longer has [data]")
    });
    node.kill();

    // The folder is moved away as the refusal says, and comes back after a run.
    let indices = node.data().join("indices");
    let moved = node.data().join("moved");
    std::fs::rename(&indices, &moved).unwrap();
    node.restart();
    node.must(200, "GET", "/_cluster/health?wait_for_nodes=2", None);
    node.stop_in_order();
    std::fs::rename(&moved, &indices).unwrap();
    node.restart();
    assert!(node.log().contains("has shard data but not the data role"));
}

#[test]
fn ci_nodes_obey_their_roles_and_may_change_their_address() {
    let mut cluster = TestCluster::start(NODE, "members", 5);
    wait_for_voters(&cluster, "all five vote", |voters| voters.len() == 5);
    let data_only = 4;
    let manager_only = 3;
    let moved = 2;
    for (node, roles) in [(data_only, "data"), (manager_only, "cluster_manager")] {
        cluster.nodes[node].terminate();
        cluster.nodes[node].configure([format!("node.roles={roles}")]);
        cluster.nodes[node].restart();
        cluster.wait_for_nodes(5);
    }
    let name = cluster.nodes[data_only].name().to_owned();
    wait_for_voters(
        &cluster,
        "three vote, and not the one that only holds data",
        |voters| voters.len() == 3 && !voters.contains(&name),
    );

    // Four nodes hold data: a copy for each of them.
    cluster.any().must(
        200,
        "PUT",
        "/m",
        Some(&json!({"settings": {"number_of_shards": 1, "number_of_replicas": 3}})),
    );
    cluster.wait_for_green();
    let rows = cluster
        .any()
        .must(200, "GET", "/_cat/shards/m?format=json&h=node", None);
    let holders: BTreeSet<&str> = rows
        .as_array()
        .unwrap()
        .iter()
        .filter_map(|row| row["node"].as_str())
        .collect();
    assert!(
        holders.len() == 4 && !holders.contains(cluster.nodes[manager_only].name()),
        "{rows}"
    );
    cluster
        .any()
        .must(201, "PUT", "/m/_doc/1", Some(&json!({"n": 1})));

    let id = node_id(&cluster.nodes[moved]);
    cluster.nodes[moved].terminate();
    cluster.nodes[moved].change_ports();
    cluster.nodes[moved].restart();
    cluster.wait_for_nodes(5);
    cluster.wait_for_green();
    assert_eq!(node_id(&cluster.nodes[moved]), id);
    assert_eq!(
        cluster.nodes[moved].must(200, "GET", "/m/_doc/1?preference=_local", None)["_source"],
        json!({"n": 1})
    );

    // The others reach it at its new address, which they need to elect a new cluster manager.
    let manager = cluster.manager();
    cluster.nodes[manager].kill();
    eventually(
        Duration::from_secs(20),
        "another node manages the cluster",
        || {
            let write =
                cluster
                    .any()
                    .client()
                    .json("PUT", "/m/_doc/2?timeout=1s", Some(&json!({"n": 2})));
            write.is_ok_and(|(status, _)| status == 201 || status == 200)
        },
    );
}

#[test]
fn ci_a_node_without_a_vote_that_was_removed_while_it_hung_joins_again() {
    let (manager, node) = manager_and_data_node("hung");
    node.pause();
    manager.must(200, "GET", "/_cluster/health?wait_for_nodes=1", None);
    // Long enough for the cluster manager to take the node out of Raft as well, which no API shows.
    std::thread::sleep(Duration::from_millis(500));
    node.resume();
    manager.must(200, "GET", "/_cluster/health?wait_for_nodes=2", None);
    node.must(201, "PUT", "/i/_doc/1", Some(&json!({})));
}

#[test]
fn ci_a_removed_node_finds_the_manager_that_was_elected_while_it_hung() {
    let mut cluster = TestCluster::start(NODE, "missed", 3);
    wait_for_voters(&cluster, "all three vote", |voters| voters.len() == 3);
    let node = data_node("missed", cluster.any());
    node.must(200, "GET", "/_cluster/health?wait_for_nodes=4", None);
    cluster.wait_for_nodes(4);
    node.pause();
    cluster.wait_for_nodes(3);
    // Meanwhile the cluster manager takes the node out of Raft, so that its successor sends it
    // nothing.
    cluster
        .any()
        .must(201, "PUT", "/i/_doc/1", Some(&json!({})));
    cluster.wait_for_green();
    let manager = cluster.manager();
    cluster.nodes[manager].kill();
    cluster.wait_for_nodes(2);
    node.resume();
    cluster.wait_for_nodes(3);
    node.must(201, "PUT", "/i/_doc/2", Some(&json!({})));
}

#[test]
fn an_acknowledged_change_of_metadata_is_known_to_the_other_nodes() {
    let (manager, other) = manager_and_data_node("known");
    manager.must(200, "GET", "/_cluster/health?wait_for_nodes=2", None);
    let template = json!({"index_patterns": ["t-*"]});
    for _ in 0..20 {
        for (method, body, status) in [("PUT", Some(&template), 200), ("DELETE", None, 404)] {
            let sent = Instant::now();
            manager.must(200, method, "/_index_template/t", body);
            // A node that takes longer is not waited for.
            if sent.elapsed() < Duration::from_secs(1) {
                other.must(status, "GET", "/_index_template/t?local=true", None);
            }
        }
    }
}
