//! Tests this release together with the one before, whose binary is named by `PREVIOUS_TANDEM`.
//! `scripts/check/upgrade-check.sh` builds it.

mod access;
mod copies;
mod groups;
mod migration;

use serde_json::json;
use std::time::Duration;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, assert_same, eventually, follow, level};
use tandem_cluster_tests::rolling::restart_under_load;
use tandem_common::env::fs;

const CURRENT: &str = env!("CARGO_BIN_EXE_node");
/// The name by which the code that is shared with other tests knows it.
const NODE: &str = CURRENT;
const LIMIT: Duration = Duration::from_secs(30);

fn previous() -> String {
    std::env::var("PREVIOUS_TANDEM")
        .expect("PREVIOUS_TANDEM names the program of an earlier release")
}

fn switch(node: &mut TestNode, program: &str) {
    node.terminate();
    node.set_program(program);
    node.restart();
}

fn format_of(node: &TestNode) -> String {
    String::from_utf8(fs::read(&node.data().join("VERSION")).unwrap()).unwrap()
}

#[test]
fn a_cluster_is_upgraded_node_by_node_without_a_failed_request() {
    let mut cluster = TestCluster::start(&previous(), "rolling", 3);
    cluster
        .nodes
        .iter_mut()
        .for_each(|node| node.set_program(CURRENT));
    restart_under_load(&mut cluster, 1);
    let newest = tandem_state::FEATURE_LEVEL.to_string();
    eventually(LIMIT, "the data has the new format", || {
        cluster.nodes.iter().all(|node| format_of(node) == newest)
    });
}

#[test]
fn nodes_of_both_releases_serve_each_other_and_an_upgraded_one_can_go_back() {
    let mut cluster = TestCluster::start(&previous(), "mixed", 3);
    cluster
        .any()
        .must(201, "PUT", "/closed/_doc/1", Some(&json!({"n": 1})));
    cluster.wait_for_green();
    cluster.any().must(200, "POST", "/closed/_close", None);
    switch(&mut cluster.nodes[0], CURRENT);
    let spread = json!({"settings": {"number_of_shards": 6, "number_of_replicas": 0, "codec": "best_compression"}});
    cluster.nodes[0].must(200, "PUT", "/i", Some(&spread));
    cluster.nodes[0].must(
        200,
        "PUT",
        "/i/_mapping",
        Some(&json!({"properties": {"name": {"type": "completion"}}})),
    );
    for (n, node) in (0..30).zip(cluster.nodes.iter().cycle()) {
        let document = json!({"n": n, "text": format!("word{n} all"), "name": {"input": format!("name {n}"), "weight": n}});
        node.must(201, "PUT", &format!("/i/_doc/{n}"), Some(&document));
        node.must(
            200,
            "POST",
            &format!("/i/_update/{n}?refresh=true"),
            Some(&json!({"doc": {"seen": true}})),
        );
    }
    let search = json!({"query": {"match": {"text": "all"}}, "sort": [{"n": "desc"}, "text.keyword"], "_source": ["n"]});
    let suggest =
        json!({"suggest": {"s": {"prefix": "na", "completion": {"field": "name", "size": 30}}}});
    for node in &cluster.nodes {
        let found = node.must(200, "POST", "/i/_search", Some(&search));
        assert!(
            found["hits"]["total"]["value"] == 30
                && found["hits"]["hits"][9]["_source"] == json!({"n": 20}),
            "{found}"
        );
        let found = node.must(200, "POST", "/i/_search", Some(&suggest));
        assert_eq!(
            found["suggest"]["s"][0]["options"][29]["text"], "name 0",
            "{found}"
        );
        assert_eq!(
            node.must(200, "GET", "/i/_stats", None)["_all"]["total"]["docs"]["count"],
            30
        );
        for about_all in ["/_nodes", "/_nodes/stats", "/_cluster/stats"] {
            assert_eq!(
                node.must(200, "GET", about_all, None)["_nodes"]["successful"],
                3,
                "{about_all} at {}",
                node.name()
            );
        }
    }
    switch(&mut cluster.nodes[0], &previous());
    cluster.nodes[0].must(
        200,
        "GET",
        "/_cluster/health/i?wait_for_status=green&timeout=30s",
        None,
    );
    assert_eq!(
        cluster.nodes[0].must(200, "GET", "/i/_search?size=30", None)["hits"]["hits"]
            .as_array()
            .unwrap()
            .len(),
        30
    );
    cluster
        .nodes
        .iter_mut()
        .for_each(|node| switch(node, CURRENT));
    cluster.wait_for_green();
    cluster.any().must(200, "POST", "/closed/_open", None);
    assert_eq!(
        cluster.any().must(200, "GET", "/closed,i/_count", None)["count"],
        31
    );
}

#[test]
fn a_node_that_was_down_while_the_others_were_upgraded_joins_once_it_is_too() {
    let mut cluster = TestCluster::start(&previous(), "late", 3);
    cluster
        .any()
        .must(201, "PUT", "/i/_doc/1?refresh=true", Some(&json!({"n": 1})));
    cluster.wait_for_green();
    cluster.nodes[2].kill();
    cluster.wait_for_nodes(2);
    cluster.nodes[..2]
        .iter_mut()
        .for_each(|node| switch(node, CURRENT));
    cluster.any().must(200, "PUT", "/after-the-upgrade", None);
    let late = &mut cluster.nodes[2];
    if format_of(late) != tandem_state::FEATURE_LEVEL.to_string() {
        late.spawn();
        eventually(LIMIT, "it is told why it may not join", || {
            late.log().contains("supports feature level")
        });
        late.kill();
        assert!(
            !String::from_utf8_lossy(&fs::read(&late.data().join("raft/log")).unwrap())
                .contains("after-the-upgrade")
        );
    }
    late.set_program(CURRENT);
    late.restart();
    cluster.wait_for_green();
    assert_eq!(
        cluster.nodes[2].must(200, "GET", "/i/_count", None)["count"],
        1
    );
}

#[test]
fn clusters_a_release_apart_follow_each_other() {
    let old = TestNode::start(previous(), "old");
    let new = TestNode::start(CURRENT, "new");
    for (leader, follower, index) in [(&old, &new, "from-old"), (&new, &old, "from-new")] {
        let definition = json!({"settings": {"codec": "best_compression"}, "mappings": {"properties": {"id": {"type": "keyword"}}}});
        leader.must(200, "PUT", &format!("/{index}"), Some(&definition));
        let write = |id: u32| {
            let document = json!({"id": id.to_string(), format!("field{}", id / 10): "some text"});
            leader.must(201, "PUT", &format!("/{index}/_doc/{id}"), Some(&document));
        };
        (0..20).for_each(write);
        leader.must(200, "POST", &format!("/{index}/_flush"), None);
        follow(leader, follower, index, index);
        level(follower, index, 19);
        (20..40).for_each(write);
        level(follower, index, 39);
        assert_same(&leader.documents(index), &follower.documents(index));
        assert_eq!(
            follower.must(200, "GET", &format!("/{index}/_count?q=text"), None)["count"],
            40
        );
    }
}

#[test]
fn the_command_line_fails_back_between_clusters_a_release_apart() {
    let old = TestNode::start(previous(), "old");
    let new = TestNode::start(CURRENT, "new");
    for (from, to) in [(&old, &new), (&new, &old)] {
        let name = to.must(200, "GET", "/", None)["cluster_name"].take();
        let seeds = json!({"persistent": {format!("cluster.remote.{}.seeds", name.as_str().unwrap()): [to.seed()]}});
        from.must(200, "PUT", "/_cluster/settings", Some(&seeds));
    }
    for (id, (leader, follower)) in [(&old, &new), (&new, &old)].into_iter().enumerate() {
        leader.must(201, "PUT", &format!("/orders/_doc/{id}"), Some(&json!({})));
        let arguments = [
            "replication",
            "failback",
            "orders",
            "--yes",
            "--url",
            &follower.url(),
            "--leader-url",
            &leader.url(),
        ];
        let ran = std::process::Command::new(CURRENT)
            .args(arguments)
            .output()
            .unwrap();
        assert!(
            ran.status.success(),
            "{}",
            String::from_utf8_lossy(&ran.stderr)
        );
        follower.must(200, "GET", &format!("/orders/_doc/{id}"), None);
        leader.must(403, "PUT", "/orders/_doc/refused", Some(&json!({})));
    }
    old.must(201, "PUT", "/orders/_doc/last", Some(&json!({})));
}
