//! A release from before the previous one is refused with the way out, and everything goes on by itself once it is upgraded.

use crate::{CURRENT, LIMIT, format_of, previous, switch};
use serde_json::json;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually, follow, level, replication_status};

const WAY_OUT: &str = "Stop all nodes of its cluster and upgrade them";
const REPLICATION: &str = "/_plugins/_replication";

fn await_found(node: &TestNode, target: &str) {
    eventually(LIMIT, target, || node.client().json("GET", target, None).is_ok_and(|(status, _)| status == 200));
}

#[test]
fn an_upgraded_node_waits_until_the_old_ones_have_stopped_and_the_level_rises_without_the_last() {
    let mut cluster = TestCluster::start(&previous(), "stopped", 3);
    cluster.any().must(201, "PUT", "/i/_doc/1", Some(&json!({})));
    cluster.wait_for_green();
    cluster.nodes.iter_mut().for_each(|node| node.set_program(CURRENT));
    cluster.nodes[0].kill();
    cluster.wait_for_nodes(2);
    cluster.nodes[0].spawn();
    eventually(LIMIT, "it says why it does not join", || cluster.nodes[0].log().contains(WAY_OUT));
    cluster.nodes[1].must(201, "PUT", "/i/_doc/2", Some(&json!({})));

    cluster.nodes[1..].iter_mut().for_each(TestNode::kill);
    cluster.nodes[1].spawn();
    eventually(LIMIT, "the level is raised", || format_of(&cluster.nodes[0]) == tandem_state::FEATURE_LEVEL.to_string());
    cluster.nodes[2].spawn();
    cluster.wait_for_nodes(3);
    cluster.wait_for_green();
    cluster.nodes[0].must(200, "GET", "/i/_doc/2", None);
}

#[test]
fn an_index_and_a_group_go_on_once_their_old_leader_is_upgraded_too() {
    let (mut leader, mut follower) = (TestNode::start(previous(), "east"), TestNode::start(previous(), "west"));
    let write = |leader: &TestNode, index: &str, id: &str| leader.must(201, "PUT", &format!("/{index}/_doc/{id}"), Some(&json!({})));
    write(&leader, "alone", "before");
    write(&leader, "member", "before");
    follow(&leader, &follower, "alone", "alone");
    follower.must(200, "PUT", &format!("{REPLICATION}/_group/all"), Some(&json!({"leader_alias": "leader", "pattern": "member*"})));
    await_found(&follower, "/alone/_doc/before");
    await_found(&follower, "/member/_doc/before");

    switch(&mut follower, CURRENT);
    for index in ["alone", "member", "member-new"] {
        write(&leader, index, "after");
    }
    eventually(LIMIT, "the connection says why", || follower.must(200, "GET", "/_remote/info", None).to_string().contains(WAY_OUT));
    assert_ne!(replication_status(&follower, "alone")["status"], "PAUSED");
    follower.must(404, "GET", "/alone/_doc/after", None);

    switch(&mut leader, CURRENT);
    for index in ["alone", "member", "member-new"] {
        await_found(&follower, &format!("/{index}/_doc/after"));
    }
}

#[test]
fn an_old_follower_gets_its_first_copy_once_it_is_upgraded() {
    let (leader, mut follower) = (TestNode::start(CURRENT, "new"), TestNode::start(previous(), "old"));
    leader.must(201, "PUT", "/i/_doc/1", Some(&json!({})));
    follow(&leader, &follower, "i", "i");
    eventually(LIMIT, "it is told why it gets no files", || follower.log().contains(WAY_OUT));
    switch(&mut follower, CURRENT);
    level(&follower, "i", 0);
}
