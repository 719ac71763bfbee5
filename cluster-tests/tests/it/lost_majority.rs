//! `tandem node unsafe-bootstrap` and `detach-cluster`.

use crate::NODE;
use crate::cli::{Ran, at, command, run};
use crate::protect::{Clusters, GROUP, LIMIT, wait_until_leading, wait_until_ready};
use serde_json::json;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually};

fn offline(node: &TestNode, words: &str) -> Ran {
    run(command(&format!("node {words}"))
        .arg("-E")
        .arg(format!("path.data={}", node.data().display())))
}

fn revive(node: &mut TestNode) {
    node.kill();
    offline(node, "unsafe-bootstrap --yes").ends_with(0);
    node.restart();
}

fn wait_for_log(node: &TestNode, words: &str) {
    eventually(LIMIT, words, || node.log().contains(words));
}

fn write(node: &TestNode, target: &str) {
    let id: Option<u32> = target.rsplit('/').next().and_then(|id| id.parse().ok());
    eventually(LIMIT, target, || {
        node.client()
            .json("PUT", target, Some(&json!({"id": id})))
            .is_ok_and(|(status, _)| status < 300)
    });
}

#[test]
fn ci_one_of_three_nodes_revives_the_cluster_and_old_nodes_join_only_when_detached() {
    let mut cluster = TestCluster::start_secured(NODE, "lost", 3, &[]);
    cluster.any().must(
        200,
        "PUT",
        "/orders",
        Some(&json!({"settings": {"number_of_shards": 2, "number_of_replicas": 2}})),
    );
    cluster.wait_for_green();
    let [survivor, old, other] = &mut cluster.nodes[..] else {
        panic!("three nodes")
    };
    write(survivor, "/orders/_doc/1");
    offline(survivor, "unsafe-bootstrap --yes")
        .ends_with(1)
        .says(&["stop its node first"]);
    survivor.kill();
    write(old, "/orders/_doc/missed");
    write(old, "/unknown/_doc/1?wait_for_active_shards=2");
    offline(survivor, "unsafe-bootstrap")
        .ends_with(4)
        .says(&["in-sync copy of 2 shards", "are lost"]);

    // The old majority still runs, which is the worst accident.
    revive(survivor);
    write(survivor, "/orders/_doc/2");
    other.kill();
    old.kill();
    old.spawn();
    wait_for_log(old, "tandem node detach-cluster");
    assert_eq!(
        survivor.must(200, "GET", "/_cluster/health", None)["number_of_nodes"],
        1
    );

    for node in [&mut *old, other] {
        node.kill();
        offline(node, "detach-cluster --yes").ends_with(0);
        node.spawn();
    }
    cluster.wait_for_nodes(3);
    cluster.wait_for_green();
    assert_eq!(
        std::fs::read_dir(cluster.nodes[1].data().join("dangling"))
            .unwrap()
            .count(),
        1
    );
    cluster.nodes.iter_mut().for_each(TestNode::kill);
    cluster.nodes[1..].iter_mut().for_each(TestNode::spawn);
    cluster.wait_for_nodes(2);
    let ids = || {
        cluster
            .any()
            .documents("orders")
            .into_iter()
            .map(|(id, _)| id)
            .collect::<Vec<_>>()
    };
    cluster
        .any()
        .must(200, "GET", "/_cluster/health?wait_for_status=yellow", None);
    assert_eq!(ids(), ["1", "2"]);
}

#[test]
fn ci_data_nodes_outlive_the_disk_of_the_only_cluster_manager() {
    let new_node =
        |(name, roles)| TestNode::new(NODE, "sole", name, vec![format!("node.roles={roles}")]);
    let mut nodes = [("manager", "cluster_manager"), ("a", "data"), ("b", "data")].map(new_node);
    let seeds = nodes.each_ref().map(TestNode::seed).join(",");
    for node in &mut nodes {
        node.configure([
            format!("discovery.seed_hosts={seeds}"),
            "cluster.initial_cluster_manager_nodes=manager".to_owned(),
        ]);
        node.restart();
    }
    let [manager, first, second] = &mut nodes;
    manager.must(
        200,
        "PUT",
        "/orders",
        Some(&json!({"settings": {"number_of_shards": 2, "number_of_replicas": 0}})),
    );
    (0..10).for_each(|id| write(manager, &format!("/orders/_doc/{id}")));
    manager.kill();
    manager.wipe();
    offline(manager, "unsafe-bootstrap --yes")
        .ends_with(1)
        .says(&["holds no node"]);

    // Detaching every node, as one would with OpenSearch, loses nothing.
    for node in [&mut *first, &mut *second] {
        node.kill();
        offline(node, "detach-cluster --yes").ends_with(0);
    }
    second.spawn();
    wait_for_log(second, "this node was detached");
    offline(first, "unsafe-bootstrap --dry-run")
        .ends_with(0)
        .says(&["No copy here", "[orders]["]);
    revive(first);
    manager.restart();
    manager.must(
        200,
        "GET",
        "/_cluster/health?wait_for_status=green&wait_for_nodes=3",
        None,
    );
    assert_eq!(manager.documents("orders").len(), 10);
}

#[test]
fn nightly_a_revived_cluster_is_an_old_copy_in_every_role() {
    let mut clusters = Clusters::start(|_| ());
    write(&clusters.east, "/orders/_doc/1");
    clusters
        .protect("--without-standby continue --yes")
        .ends_with(0);
    let Clusters {
        east,
        west,
        witness,
        ..
    } = &mut clusters;

    // The leader is back within its lease, and still gives way.
    revive(east);
    wait_until_leading(&west.client());
    wait_until_ready(&east.client());
    write(west, "/orders/_doc/2");

    east.kill();
    west.kill();
    revive(east);
    let reason = || {
        east.must(200, "GET", &format!("{GROUP}/_failover"), None)["takeover"]["reason"].to_string()
    };
    eventually(LIMIT, "the standby is not in sync", || {
        reason().contains("may lack acknowledged writes")
    });
    revive(witness);
    assert_eq!(
        witness.must(200, "GET", "/_plugins/_replication/_votes", None)["votes"][0]["abstains"],
        true
    );

    // No cluster is in sync now, so a person decides.
    revive(west);
    assert!(
        west.must(503, "PUT", "/orders/_doc/3", Some(&json!({})))
            .to_string()
            .contains("unsafe bootstrap")
    );
    at(west, "dr status")
        .ends_with(3)
        .says(&["revived from one node", "replication keep"]);
    at(west, "replication keep --yes").ends_with(0);
    write(west, "/orders/_doc/3");
    wait_until_ready(&east.client());
    eventually(LIMIT, "the standby has everything", || {
        east.documents("orders").len() == 3
    });
}

#[test]
fn nightly_a_revived_leader_without_a_witness_takes_no_writes_and_can_follow() {
    let mut east = TestNode::start(NODE, "east");
    let west = TestNode::start(NODE, "west");
    write(&east, "/orders/_doc/1");
    run(&mut command(&format!(
        "protect {} {} --async --yes",
        east.url(),
        west.url()
    )))
    .ends_with(0);
    revive(&mut east);
    east.must(503, "PUT", "/orders/_doc/2", Some(&json!({})));
    east.must(503, "PUT", "/new/_doc/1", Some(&json!({})));
    at(&west, "dr failover --to west --yes").ends_with(0);
    at(&east, "replication rejoin --group standby --yes").ends_with(0);
    wait_until_ready(&east.client());
    at(&east, "dr switchover --to east --yes").ends_with(0);
    write(&east, "/orders/_doc/2");
}
