//! Copies of data folders that are started as clusters of their own.

use crate::NODE;
use crate::lead::regions::{LIMIT, Regions, failover, must_write, write_eventually};
use serde_json::{Value, json};
use std::net::TcpListener;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, copy_folder, eventually};

const DRILL: &str = "node.new_identity=rehearsal";

fn uuid_of(node: &TestNode) -> Value {
    node.must(200, "GET", "/", None)["cluster_uuid"].take()
}

/// Copies the folders of running nodes at one instant. The copies are not started, and have each
/// other as seed hosts.
fn copies_of(nodes: &[TestNode], cluster: &str) -> Vec<TestNode> {
    let mut copies: Vec<TestNode> = nodes
        .iter()
        .map(|node| TestNode::new(NODE, cluster, node.name(), Vec::new()))
        .collect();
    nodes.iter().for_each(TestNode::pause);
    nodes
        .iter()
        .zip(&copies)
        .for_each(|(node, copy)| copy_folder(&node.data(), &copy.data()));
    nodes.iter().for_each(TestNode::resume);
    if nodes.len() > 1 {
        let seeds = format!(
            "discovery.seed_hosts={}",
            copies
                .iter()
                .map(TestNode::seed)
                .collect::<Vec<_>>()
                .join(",")
        );
        copies
            .iter_mut()
            .for_each(|copy| copy.configure([seeds.clone()]));
    }
    copies
}

fn three_nodes_with_a_document() -> TestCluster {
    let cluster = TestCluster::start(NODE, "east", 3);
    cluster.any().must(
        200,
        "PUT",
        "/orders",
        Some(&json!({"settings": {"number_of_replicas": 2}})),
    );
    cluster.wait_for_green();
    cluster
        .any()
        .must(201, "PUT", "/orders/_doc/1", Some(&json!({})));
    cluster
}

#[test]
fn ci_a_copy_of_a_follower_takes_writes_and_has_nothing_that_acts_on_others() {
    let mut regions = Regions::start();
    let backups = tempfile::tempdir().unwrap();
    let repositories = format!("path.repo={}", backups.path().display());
    regions.sides[1].kill();
    regions.sides[1].configure([repositories.clone()]);
    regions.sides[1].restart();
    regions.put_group(true, json!({"lease": "5m"}));
    regions.leader_with_heir();
    let [east, west] = &regions.sides;
    write_eventually(east, 1);
    west.must(
        200,
        "PUT",
        "/_snapshot/backups",
        Some(&json!({"type": "fs", "settings": {"location": "backups"}})),
    );
    west.must(
        200,
        "PUT",
        "/_snapshot/backups/first?wait_for_completion=true",
        Some(&json!({"indices": "none*"})),
    );
    let states = json!([{"name": "hot", "actions": [], "transitions": []}]);
    west.must(
        201,
        "PUT",
        "/_plugins/_ism/policies/p",
        Some(&json!({"policy": {"description": "", "default_state": "hot", "states": states}})),
    );
    let cron = json!({"expression": "0 0 1 1 *", "timezone": "UTC"});
    let schedule = json!({"creation": {"schedule": {"cron": cron}}, "snapshot_config": {"repository": "backups"}});
    west.must(
        201,
        "POST",
        "/_plugins/_sm/policies/yearly",
        Some(&schedule),
    );
    let channel = json!({"name": "c", "config_type": "webhook", "webhook": {"url": "https://hooks.example/never-called"}});
    west.must(
        200,
        "POST",
        "/_plugins/_notifications/configs",
        Some(&json!({"config_id": "c", "config": channel})),
    );

    let mut copy = copies_of(&regions.sides[1..], "west").remove(0);
    copy.configure([
        DRILL.to_owned(),
        repositories,
        format!("cluster.remote.configured.seeds={}", east.seed()),
    ]);
    copy.restart();
    let uuid = uuid_of(&copy);
    assert_ne!(uuid, uuid_of(west));
    assert_eq!(copy.must(200, "GET", "/_remote/info", None), json!({}));
    for gone in [
        "/_plugins/_ism/policies/p",
        "/_plugins/_sm/policies/yearly",
        "/_plugins/_notifications/configs/c",
    ] {
        copy.must(404, "GET", gone, None);
    }
    copy.must(200, "GET", "/_snapshot/backups/first", None);
    assert!(
        copy.client()
            .json("DELETE", "/_snapshot/backups/first", None)
            .unwrap()
            .1
            .to_string()
            .contains("readonly")
    );
    write_eventually(&copy, 2);
    copy.must(200, "GET", "/shop-orders/_doc/1", None);
    copy.must(
        201,
        "PUT",
        "/_plugins/_ism/policies/own",
        Some(&json!({"policy": {"description": "", "default_state": "hot", "states": states}})),
    );

    copy.kill();
    copy.restart();
    assert_eq!(uuid_of(&copy), uuid);
    copy.kill();
    copy.take_settings("node.new_identity");
    copy.restart();
    assert_eq!(uuid_of(&copy), uuid);
    assert_eq!(copy.must(200, "GET", "/_remote/info", None), json!({}));
    copy.must(200, "GET", "/_plugins/_ism/policies/own", None);
    copy.must(200, "GET", "/shop-orders/_doc/2", None);
    must_write(east, 3);
    east.must(404, "GET", "/shop-orders/_doc/2", None);
    assert_eq!(
        (&failover(east)["heirs"], &failover(east)["clones"]),
        (&json!(["east", "west"]), &Value::Null)
    );
}

#[test]
fn nightly_a_copy_of_three_nodes_calls_no_address_of_its_original_and_takes_a_new_node() {
    let mut original = three_nodes_with_a_document();
    let uuid = uuid_of(original.any());
    let mut nodes = copies_of(&original.nodes, "east");
    original.nodes.iter_mut().for_each(TestNode::kill);
    let traps: Vec<TcpListener> = original
        .nodes
        .iter()
        .map(|node| TcpListener::bind(node.seed()).unwrap())
        .collect();
    nodes
        .iter_mut()
        .for_each(|node| node.configure([DRILL.to_owned()]));
    let mut copy = TestCluster {
        nodes,
        network: None,
        links: Vec::new(),
    };
    // The third is missed for a while, so the others have only its old address.
    copy.nodes[..2].iter_mut().for_each(TestNode::spawn);
    copy.wait_for_nodes(2);
    copy.nodes[2].spawn();
    copy.wait_for_nodes(3);
    copy.wait_for_green();
    let new_uuid = uuid_of(copy.any());
    assert_ne!(new_uuid, uuid);
    copy.any()
        .must(201, "PUT", "/orders/_doc/2", Some(&json!({})));

    copy.nodes.iter_mut().for_each(TestNode::kill);
    copy.nodes.push(TestNode::new(
        NODE,
        "east",
        "east-d",
        vec![format!("discovery.seed_hosts={}", copy.nodes[0].seed())],
    ));
    copy.nodes.iter_mut().for_each(TestNode::spawn);
    copy.wait_for_nodes(4);
    copy.wait_for_green();
    for node in &copy.nodes {
        assert_eq!(uuid_of(node), new_uuid);
        node.must(200, "GET", "/orders/_doc/1", None);
        node.must(200, "GET", "/orders/_doc/2", None);
    }
    for trap in traps {
        trap.set_nonblocking(true).unwrap();
        assert!(trap.accept().is_err(), "the copy has called its original");
    }
}

#[test]
fn nightly_copies_of_nodes_neither_join_nor_disturb_their_running_original() {
    let original = three_nodes_with_a_document();
    let mut copies = copies_of(&original.nodes, "east");
    original.wait_for_nodes(3);
    copies.iter_mut().for_each(TestNode::spawn);
    eventually(LIMIT, "each copy says what it is", || {
        copies
            .iter()
            .all(|copy| copy.log().contains("is a copy of that of the running node"))
    });
    original.any().must(200, "PUT", "/more", None);
    original.wait_for_green();

    // The seed hosts of a copied configuration are the original's.
    let seeds: Vec<String> = copies
        .iter()
        .chain(&original.nodes)
        .map(TestNode::seed)
        .collect();
    for copy in &mut copies {
        copy.kill();
        copy.take_settings("discovery.seed_hosts");
        copy.configure([
            DRILL.to_owned(),
            format!("discovery.seed_hosts={}", seeds.join(",")),
        ]);
    }
    copies.iter_mut().for_each(TestNode::spawn);
    let copy = TestCluster {
        nodes: copies,
        network: None,
        links: Vec::new(),
    };
    copy.wait_for_nodes(3);
    copy.any().must(404, "GET", "/more", None);
    original.wait_for_green();
    let nodes = original
        .any()
        .must(200, "GET", "/_nodes/http", None)
        .to_string();
    assert!(
        original
            .nodes
            .iter()
            .all(|node| nodes.contains(&node.seed())),
        "{nodes}"
    );
}
