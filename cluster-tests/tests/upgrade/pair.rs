//! A pair of the earlier release gets the operations of feature level 12 as its clusters are upgraded.

use crate::{CURRENT, LIMIT, format_of, previous, switch};
use serde_json::json;
use std::process::Command;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually};

const NOT_YET: &str = "until all nodes are upgraded";

/// Runs this release's command line at a node, and checks its exit code and a part of its output.
#[track_caller]
pub(crate) fn expect(node: &TestNode, words: &str, code: i32, part: &str) {
    let ran = Command::new(CURRENT).args(words.split_whitespace()).env("TANDEM_URL", node.url()).output().unwrap();
    let output = String::from_utf8([ran.stdout, ran.stderr].concat()).unwrap();
    assert!(ran.status.code() == Some(code) && output.contains(part), "{words}: {}\n{output}", ran.status);
}

/// Makes `west` the standby of `east` by hand. `east` gets no connection to `west`.
pub(crate) fn protect_one_way(east: &TestNode, west: &TestNode) {
    for (node, other) in [(east, "west"), (west, "east")] {
        let allowlist = json!({"persistent": {"plugins.replication.standby.allowed_clusters": [other]}});
        node.must(200, "PUT", "/_cluster/settings", Some(&allowlist));
    }
    west.must(200, "PUT", "/_cluster/settings", Some(&json!({"persistent": {"cluster.remote.east.seeds": [east.seed()]}})));
    let group = json!({"leader_alias": "east", "pattern": "*", "standby": true});
    west.must(200, "PUT", "/_plugins/_replication/_group/standby", Some(&group));
    east.must(200, "PUT", "/_ingest/pipeline/first", Some(&json!({"processors": []})));
    eventually(LIMIT, "the standby follows", || has_pipeline(west, "first"));
}

pub(crate) fn has_pipeline(node: &TestNode, id: &str) -> bool {
    node.client().json("GET", &format!("/_ingest/pipeline/{id}"), None).is_ok_and(|(status, _)| status == 200)
}

pub(crate) fn upgrade(node: &mut TestNode) {
    switch(node, CURRENT);
    eventually(LIMIT, "the level has risen", || format_of(node) == tandem_state::FEATURE_LEVEL.to_string());
}

#[test]
fn maintenance_waits_for_all_three_clusters_and_removal_for_both() {
    let [mut east, mut west, mut witness] = ["east", "west", "witness"].map(|name| TestNode::start(previous(), name));
    east.must(201, "PUT", "/orders/_doc/1", Some(&json!({})));
    let protect = format!("protect {} {} --witness {} --without-standby stop --timeout 90s", east.url(), west.url(), witness.url());
    expect(&east, &protect, 0, "keeps deleted indices");
    expect(&west, "dr failover --yes", 1, "not Tandem 0.12");
    expect(&west, "replication retired purge * --yes", 1, "not Tandem 0.12");

    expect(&west, "dr status", 1, "replication readiness");

    upgrade(&mut west);
    expect(&west, &protect, 0, "west sets plugins.replication.replicate.delete_index");
    expect(&west, "dr status", 3, "an earlier release");
    expect(&west, "status", 0, "an earlier release");
    expect(&west, "dr remove --yes --accept-data-loss --accept-two-leaders", 1, NOT_YET);
    expect(&west, "dr switchover --yes", 0, "west leads");
    expect(&west, "dr maintenance on --for 1h", 1, NOT_YET);

    upgrade(&mut east);
    expect(&east, &protect, 0, "east sets plugins.replication.replicate.delete_index");
    expect(&east, "dr maintenance on --for 1h", 1, "witness");
    upgrade(&mut witness);
    expect(&east, "dr maintenance on --for 1h", 0, "suspended");
    expect(&east, "dr remove --yes", 0, "The pair is removed");
    west.must(200, "PUT", "/orders/_doc/1", Some(&json!({})));
}

#[test]
fn a_removal_waits_for_the_last_node() {
    let mut east = TestCluster::start(&previous(), "east", 3);
    let west = TestNode::start(CURRENT, "west");
    switch(&mut east.nodes[0], CURRENT);
    expect(&west, &format!("protect {} {} --without-standby continue --timeout 90s", east.nodes[0].url(), west.url()), 0, "Protected");
    expect(&east.nodes[0], "dr remove --yes", 1, NOT_YET);
    expect(&west, "dr remove --yes", 1, NOT_YET);
    switch(&mut east.nodes[1], CURRENT);
    upgrade(&mut east.nodes[2]);
    expect(&east.nodes[2], "dr remove --yes", 0, "The pair is removed");
}
