//! An index of release 0.11 can be altered, but only when no node and no standby of that release is left.

use crate::pair::{protect_one_way, upgrade};
use crate::{CURRENT, LIMIT, previous, switch};
use serde_json::{Value, json};
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, assert_same, eventually, eventually_seen, level};

const ALTER: &str = "/shop/_alter";

fn request() -> Value {
    json!({"shards": 2, "mappings": {"properties": {"title": {"type": "text", "analyzer": "english"}}}})
}

fn write(node: &TestNode, id: u32) {
    node.must(201, "PUT", &format!("/shop/_doc/{id}?refresh=true"), Some(&json!({"id": id, "title": "running shoes"})));
}

fn blockers(node: &TestNode) -> Value {
    node.must(200, "POST", "/shop/_alter?dry_run=true", Some(&request()))["blockers"].take()
}

fn alter(node: &TestNode) {
    node.must(200, "POST", ALTER, Some(&request()));
    // On a busy machine no switch may fit into the default hold. The run may have ended already.
    node.client().json("POST", "/shop/_alter/_throttle?max_hold=5s", None).unwrap();
    let status = eventually_seen(2 * LIMIT, "the alter has ended", || node.must(200, "GET", ALTER, None), |one| one["state"] != "running");
    assert_eq!(status["state"], "done", "{status}");
}

/// Only the new analyzer finds "shoes" by "shoe".
fn finds_by_stem(node: &TestNode, count: u64) -> bool {
    node.client().json("GET", "/shop/_count?q=title:shoe", None).is_ok_and(|(_, found)| found["count"] == count)
}

#[test]
fn it_is_refused_until_the_last_node_is_upgraded() {
    let mut cluster = TestCluster::start(&previous(), "altered", 3);
    write(cluster.any(), 1);
    cluster.wait_for_green();
    switch(&mut cluster.nodes[0], CURRENT);
    cluster.wait_for_green();
    let refusal = cluster.nodes[0].must(400, "POST", ALTER, Some(&request()));
    assert!(refusal.to_string().contains("until all nodes are upgraded"), "{refusal}");

    switch(&mut cluster.nodes[1], CURRENT);
    upgrade(&mut cluster.nodes[2]);
    cluster.wait_for_green();
    alter(&cluster.nodes[2]);
    eventually(LIMIT, "the new index is searched", || finds_by_stem(cluster.any(), 1));
}

#[test]
fn it_is_refused_until_the_standby_is_upgraded() {
    let east = TestNode::start(CURRENT, "east");
    let mut west = TestNode::start(previous(), "west");
    write(&east, 1);
    protect_one_way(&east, &west);
    level(&west, "shop", 0);
    let refusal = east.must(400, "POST", ALTER, Some(&request()));
    assert!(refusal.to_string().contains("[west] is not known to be upgraded"), "{refusal}");
    write(&east, 2);
    level(&west, "shop", 1);

    upgrade(&mut west);
    eventually_seen(LIMIT, "the leader knows of the upgrade", || blockers(&east), |blockers| *blockers == json!([]));
    alter(&east);
    write(&east, 3);
    eventually(LIMIT, "the standby has switched", || finds_by_stem(&west, 3));
    assert_same(&east.documents("shop"), &west.documents("shop"));
}
