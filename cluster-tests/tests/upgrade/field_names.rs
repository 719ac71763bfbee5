//! The field names of feature level 11 never reach a node or a follower of release 0.10.

use crate::{CURRENT, LIMIT, previous, switch};
use serde_json::json;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually, follow, level, replication_status};

const REPLICATION: &str = "/_plugins/_replication";
const REASON: &str = "the field name [-a] requires feature level [11]";

#[test]
fn an_earlier_follower_pauses_with_the_reason_and_goes_on_after_its_upgrade() {
    let (leader, mut follower) = (TestNode::start(CURRENT, "new"), TestNode::start(previous(), "old"));
    let indices = ["alone", "member", "delayed"];
    for index in indices {
        leader.must(201, "PUT", &format!("/{index}/_doc/before"), Some(&json!({"n": 1})));
    }
    follow(&leader, &follower, "alone", "alone");
    for (group, delay) in [("member", "0s"), ("delayed", "1s")] {
        let definition = json!({"leader_alias": "leader", "pattern": format!("{group}*"), "apply_delay": delay});
        follower.must(200, "PUT", &format!("{REPLICATION}/_group/{group}"), Some(&definition));
    }
    let has = |node: &TestNode, target: &str| node.client().json("GET", target, None).is_ok_and(|(status, _)| status == 200);
    level(&follower, "alone", 0);
    for index in indices {
        eventually(LIMIT, "the follower has begun", || has(&follower, &format!("/{index}/_doc/before")));
        leader.must(201, "PUT", &format!("/{index}/_doc/after"), Some(&json!({"-a": 1})));
    }
    leader.must(201, "PUT", "/member-new/_doc/after", Some(&json!({"-a": 1})));
    for index in indices {
        eventually(LIMIT, "the follower has paused", || replication_status(&follower, index)["status"] == "PAUSED");
        let status = replication_status(&follower, index);
        assert!(status["reason"].as_str().unwrap().contains(REASON), "{status}");
        follower.must(200, "GET", &format!("/{index}/_doc/before"), None);
    }
    let status = || follower.must(200, "GET", &format!("{REPLICATION}/_group/member/_status"), None);
    eventually(LIMIT, "the group says why it waits", || status()["tandem"]["group"]["last_failure"].to_string().contains(REASON));
    let start = json!({"leader_alias": "leader", "leader_index": "alone"});
    assert!(follower.must(400, "PUT", &format!("{REPLICATION}/second/_start"), Some(&start)).to_string().contains(REASON));
    assert!(!follower.must(200, "GET", "/_mapping", None).to_string().contains("-a"));

    switch(&mut follower, CURRENT);
    for index in indices {
        let group = if index == "alone" { "" } else { "_group/" };
        follower.must(200, "POST", &format!("{REPLICATION}/{group}{index}/_resume"), Some(&json!({})));
    }
    for index in indices.into_iter().chain(["member-new"]) {
        let count = || follower.client().json("POST", &format!("/{index}/_count"), Some(&json!({"query": {"term": {"-a": 1}}})));
        eventually(LIMIT, &format!("[{index}] finds the document"), || count().is_ok_and(|(_, found)| found["count"] == 1));
    }
}

#[test]
fn they_are_refused_until_the_last_node_is_upgraded() {
    let mut cluster = TestCluster::start(&previous(), "gated", 3);
    cluster.any().must(201, "PUT", "/i/_doc/1", Some(&json!({"n": 1})));
    cluster.wait_for_green();
    switch(&mut cluster.nodes[0], CURRENT);
    let field = |name: &str, definition| json!({"properties": {name: definition}});
    let requests = [
        ("PUT", "/i/_mapping", field("-a", json!({"type": "long"}))),
        ("PUT", "/_template/dotted", json!({"index_patterns": ["dotted"], "mappings": field("a.", json!({"type": "long"}))})),
        ("PUT", "/dashed", json!({"mappings": field("-a", json!({"type": "long"}))})),
    ];
    for (method, target, body) in &requests {
        let refusal = cluster.nodes[0].must(400, method, target, Some(body));
        assert!(refusal.to_string().contains("until all nodes are upgraded"), "{target}: {refusal}");
    }
    cluster.nodes[1..].iter_mut().for_each(|node| switch(node, CURRENT));
    cluster.wait_for_green();
    for (method, target, body) in &requests {
        cluster.nodes[0].must(200, method, target, Some(body));
    }
}
