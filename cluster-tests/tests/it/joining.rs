//! Nodes that may not join, and are told why. One was restored from an older copy of its data
//! folder and lacks Raft entries that it acknowledged. Another has the data of a different cluster.

use crate::NODE;
use serde_json::json;
use std::net::TcpStream;
use std::path::Path;
use std::time::Duration;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, copy_folder, eventually};

const FORGOTTEN: &str = "older than what it has confirmed";

/// Commits a few changes of the cluster state.
fn change(node: &TestNode, from: u32) {
    for n in from..from + 5 {
        let settings = json!({"persistent": {"cluster.max_shards_per_node": 1_000 + n}});
        node.must(200, "PUT", "/_cluster/settings", Some(&settings));
    }
}

/// Stops a node and restores its data from `copied`.
fn restore_data(node: &mut TestNode, copied: &Path) {
    node.terminate();
    node.wipe();
    copy_folder(copied, &node.data());
}

#[test]
fn ci_a_node_restored_from_a_copy_is_refused_and_joins_once_wiped() {
    let mut cluster = TestCluster::start(NODE, "old-metadata", 3);
    let index = json!({"settings": {"number_of_replicas": 1, "index.unassigned.node_left.delayed_timeout": "0s"}});
    cluster.any().must(200, "PUT", "/w", Some(&index));
    cluster
        .any()
        .must(201, "PUT", "/w/_doc/1", Some(&json!({"n": 1})));
    cluster.wait_for_green();
    let copies = tempfile::tempdir().unwrap();
    let manager = cluster.manager();
    for (round, victim) in [(manager + 1) % 3, manager].into_iter().enumerate() {
        let copied = copies.path().join(round.to_string());
        cluster.nodes[victim].terminate();
        copy_folder(&cluster.nodes[victim].data(), &copied);
        cluster.nodes[victim].restart();
        cluster.wait_for_nodes(3);
        change(&cluster.nodes[victim], 10 * u32::try_from(round).unwrap());
        restore_data(&mut cluster.nodes[victim], &copied);
        if round == 1 {
            // The other nodes still refuse it after their own restart.
            for other in [(victim + 1) % 3, (victim + 2) % 3] {
                cluster.nodes[other].terminate();
            }
            for other in [(victim + 1) % 3, (victim + 2) % 3] {
                cluster.nodes[other].spawn();
            }
        }
        cluster.nodes[victim].spawn();
        let others = &cluster.nodes[(victim + 1) % 3];
        eventually(
            Duration::from_secs(20),
            "the node is told why it may not join",
            || cluster.nodes[victim].log().contains(FORGOTTEN),
        );
        eventually(
            Duration::from_secs(20),
            "the others are a cluster without it",
            || {
                others
                    .client()
                    .json("GET", "/_cluster/health", None)
                    .is_ok_and(|(_, health)| health["number_of_nodes"] == 2)
            },
        );

        cluster.nodes[victim].terminate();
        cluster.nodes[victim].wipe();
        cluster.nodes[victim].restart();
        cluster.wait_for_nodes(3);
        cluster.wait_for_green();
        assert_eq!(
            cluster.nodes[victim].must(200, "GET", "/w/_doc/1", None)["_source"]["n"],
            1
        );
    }
}

#[test]
fn ci_a_cluster_restored_from_copies_of_different_ages_forms_only_when_forced() {
    let mut cluster = TestCluster::start(NODE, "refounded", 3);
    cluster.any().must(
        200,
        "PUT",
        "/w",
        Some(&json!({"settings": {"number_of_replicas": 2}})),
    );
    cluster
        .any()
        .must(201, "PUT", "/w/_doc/1", Some(&json!({"n": 1})));
    cluster.wait_for_green();
    let copies = tempfile::tempdir().unwrap();
    for at in 0..3 {
        change(cluster.any(), 10 * at);
        let at = at as usize;
        cluster.nodes[at].terminate();
        copy_folder(
            &cluster.nodes[at].data(),
            &copies.path().join(at.to_string()),
        );
        cluster.nodes[at].restart();
        cluster.wait_for_green();
    }
    for (at, node) in cluster.nodes.iter_mut().enumerate() {
        restore_data(node, &copies.path().join(at.to_string()));
    }
    // Start the node with the longest Raft log first.
    cluster.nodes[2].spawn();
    eventually(Duration::from_secs(20), "it answers other nodes", || {
        TcpStream::connect(cluster.nodes[2].seed()).is_ok()
    });
    cluster.nodes[..2].iter_mut().for_each(TestNode::spawn);
    for at in 0..2 {
        eventually(Duration::from_secs(20), "the older ones are told", || {
            cluster.nodes[at].log().contains(FORGOTTEN)
        });
    }

    for node in &mut cluster.nodes {
        node.terminate();
        node.configure(["discovery.accept_old_metadata=true".to_owned()]);
    }
    cluster.nodes.iter_mut().for_each(TestNode::spawn);
    cluster.wait_for_nodes(3);
    cluster.wait_for_green();
    assert_eq!(
        cluster.any().must(200, "GET", "/w/_doc/1", None)["_source"]["n"],
        1
    );
    let settings = cluster
        .any()
        .must(200, "GET", "/_cluster/settings?flat_settings=true", None);
    assert_eq!(
        settings["persistent"]["cluster.max_shards_per_node"], "1024",
        "what the latest copy knows is kept"
    );
}

#[test]
fn a_node_stays_with_the_cluster_that_its_data_belong_to() {
    let cluster = TestCluster::start(NODE, "joined", 3);
    let seeds = cluster
        .nodes
        .iter()
        .map(TestNode::seed)
        .collect::<Vec<_>>()
        .join(",");
    for documents in 0..2 {
        let mut alone = TestNode::new(NODE, "joined", &format!("alone-{documents}"), Vec::new());
        alone.restart();
        for id in 0..documents {
            alone.must(
                201,
                "PUT",
                &format!("/mine/_doc/{id}"),
                Some(&json!({"id": id})),
            );
        }
        alone.terminate();
        alone.configure([format!("discovery.seed_hosts={seeds}")]);
        alone.restart();
        assert!(
            alone
                .log()
                .contains("previously joined a cluster with UUID"),
            "{}",
            alone.log()
        );
        assert_eq!(
            alone.must(200, "GET", "/_cluster/health", None)["number_of_nodes"],
            1
        );
        assert_eq!(alone.documents("_all").len(), documents);
    }
    assert_eq!(
        cluster.any().must(200, "GET", "/_cluster/health", None)["number_of_nodes"],
        3
    );
}
