//! The vector format of feature level 12 never reaches a node or a follower of release 0.11.

use crate::pair::upgrade;
use crate::{CURRENT, LIMIT, previous, switch};
use serde_json::{Value, json};
use std::fmt::Write;
use std::ops::Range;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually, follow, level, stop_following};

const REPLICATION: &str = "/_plugins/_replication";
const DIMENSION: u32 = 64;
/// Enough for a segment to get a graph, and to be quantized.
const DOCUMENTS: u32 = 1_100;

fn definition() -> Value {
    json!({
        "settings": {"index.knn": true, "number_of_replicas": 0},
        "mappings": {"properties": {
            "floats": {"type": "knn_vector", "dimension": DIMENSION, "mode": "on_disk", "compression_level": "32x"},
            "bytes": {"type": "knn_vector", "dimension": 2, "data_type": "byte"},
        }},
    })
}

/// All values are exact in 32 bits, so the new format would drop their text.
fn document(id: u32) -> Value {
    let element = |position: u32| ((f64::from(id * (position + 1)) / 300.0).sin() * 512.0).round() / 512.0;
    let floats: Vec<f64> = (0..DIMENSION).map(element).collect();
    json!({"floats": floats, "bytes": [id % 40, id / 40]})
}

/// Writes documents, and commits the index as one segment.
fn write_merged(node: &TestNode, index: &str, ids: Range<u32>) {
    let mut lines = String::new();
    for id in ids {
        writeln!(lines, "{}\n{}", json!({"index": {"_id": id.to_string()}}), document(id)).unwrap();
    }
    for item in node.bulk(index, &lines).unwrap() {
        assert!(item["index"]["error"].is_null(), "{item}");
    }
    for step in ["_refresh", "_forcemerge?max_num_segments=1", "_flush"] {
        node.must(200, "POST", &format!("/{index}/{step}"), None);
    }
}

/// Waits for a document, and checks that each of its vectors finds it with its source.
#[track_caller]
fn assert_found(node: &TestNode, index: &str, id: u32) {
    eventually(LIMIT, &format!("[{index}] has document {id}"), || {
        node.client().json("GET", &format!("/{index}/_count?q=_id:{id}"), None).is_ok_and(|(_, found)| found["count"] == 1)
    });
    let expected = document(id);
    for field in ["floats", "bytes"] {
        let search = json!({"size": 1, "query": {"knn": {field: {"vector": expected[field], "k": 500}}}});
        let found = node.must(200, "POST", &format!("/{index}/_search"), Some(&search));
        assert_eq!(found["hits"]["hits"][0]["_source"], expected, "[{field}] of [{index}] at {}", node.name());
    }
}

fn connect(follower: &TestNode, leader: &TestNode) {
    follower.must(200, "PUT", "/_cluster/settings", Some(&json!({"persistent": {"cluster.remote.leader.seeds": [leader.seed()]}})));
}

#[test]
fn a_rollover_keeps_the_earlier_format_until_the_follower_is_upgraded() {
    let mut leader = TestNode::start(previous(), "leader");
    let mut follower = TestNode::start(previous(), "follower");
    leader.must(200, "PUT", "/_index_template/vectors", Some(&json!({"index_patterns": ["rule-*", "group-*"], "template": definition()})));
    connect(&follower, &leader);
    let aliases = ["rule", "group"];
    for alias in aliases {
        leader.must(200, "PUT", &format!("/{alias}-000001"), Some(&json!({"aliases": {alias: {"is_write_index": true}}})));
        write_merged(&leader, alias, 0..10);
    }
    let rule = json!({"leader_alias": "leader", "name": "rule", "pattern": "rule-*"});
    follower.must(200, "POST", &format!("{REPLICATION}/_autofollow"), Some(&rule));
    follower.must(200, "PUT", &format!("{REPLICATION}/_group/group"), Some(&json!({"leader_alias": "leader", "pattern": "group-*"})));
    for alias in aliases {
        assert_found(&follower, &format!("{alias}-000001"), 9);
    }

    // The follower is away, so the restarted leader knows it only by its retention leases.
    follower.terminate();
    upgrade(&mut leader);
    for alias in aliases {
        leader.must(200, "POST", &format!("/{alias}/_rollover"), None);
        write_merged(&leader, &format!("{alias}-000002"), 0..DOCUMENTS);
    }
    follower.restart();
    for alias in aliases {
        assert_found(&follower, &format!("{alias}-000002"), DOCUMENTS - 1);
        leader.must(200, "POST", &format!("/{alias}/_rollover"), None);
        write_merged(&leader, alias, 0..10);
        assert_found(&follower, &format!("{alias}-000003"), 9);
    }

    // The second restart makes sure that the follower opens its streams at the new level.
    upgrade(&mut follower);
    switch(&mut follower, CURRENT);
    write_merged(&leader, "rule", 10..20);
    assert_found(&follower, "rule-000003", 19);
    leader.must(200, "POST", "/group/_rollover", None);
    write_merged(&leader, "group", 0..DOCUMENTS);
    assert_found(&follower, "group-000004", DOCUMENTS - 1);

    let latecomer = TestNode::start(previous(), "latecomer");
    connect(&latecomer, &leader);
    let start = json!({"leader_alias": "leader", "leader_index": "group-000004"});
    let refusal = latecomer.must(400, "PUT", &format!("{REPLICATION}/copy/_start"), Some(&start));
    assert!(refusal.to_string().contains("its vectors require feature level [12]"), "{refusal}");
}

#[test]
fn vectors_from_an_earlier_leader_can_be_followed_back() {
    let old = TestNode::start(previous(), "old");
    let new = TestNode::start(CURRENT, "new");
    old.must(200, "PUT", "/there", Some(&definition()));
    write_merged(&old, "there", 0..DOCUMENTS);
    for (leader, follower, index, copy, next) in [(&old, &new, "there", "here", DOCUMENTS), (&new, &old, "here", "back", DOCUMENTS + 20)] {
        follow(leader, follower, index, copy);
        level(follower, copy, i64::from(next - 1));
        write_merged(leader, index, next..next + 10);
        level(follower, copy, i64::from(next + 9));
        let verified = follower.must(200, "GET", &format!("{REPLICATION}/{copy}/_verify"), None);
        assert_eq!(verified["equal"], true, "{verified}");
        stop_following(follower, copy);
        write_merged(follower, copy, next + 10..next + 20);
        for id in [1, next, next + 10] {
            assert_found(follower, copy, id);
        }
    }
}

#[test]
fn a_node_that_goes_back_reads_the_vectors_that_it_wrote_while_upgraded() {
    let mut cluster = TestCluster::start(&previous(), "vectors", 3);
    switch(&mut cluster.nodes[0], CURRENT);
    cluster.wait_for_nodes(3);
    let node = &mut cluster.nodes[0];
    let mut pinned = definition();
    pinned["settings"]["index.routing.allocation.require._name"] = json!(node.name());
    pinned["settings"]["index.knn.derived_source.enabled"] = json!(true);
    node.must(200, "PUT", "/i", Some(&pinned));
    write_merged(node, "i", 0..DOCUMENTS);
    // This merge takes the replaced vectors out of the graph.
    write_merged(node, "i", 0..10);
    for node in &cluster.nodes {
        assert_found(node, "i", 5);
    }
    switch(&mut cluster.nodes[0], &previous());
    for id in [5, DOCUMENTS - 1] {
        assert_found(&cluster.nodes[0], "i", id);
    }
}
