//! A read sees what was acknowledged before it, or fails.

use crate::NODE;
use serde_json::json;
use std::time::Duration;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually};

const LIMIT: Duration = Duration::from_secs(30);

/// Creates an index that is search-idle, with 1 refreshed document and 499 others.
fn fill_idle(node: &TestNode, index: &str) {
    node.must(
        201,
        "PUT",
        &format!("/{index}/_doc/first?refresh=true"),
        Some(&json!({"n": 0})),
    );
    let lines: String = (1..500)
        .map(|n| format!("{{\"index\":{{}}}}\n{{\"n\":{n}}}\n"))
        .collect();
    node.bulk(index, &lines).unwrap();
}

#[test]
fn all_reads_that_wake_an_idle_shard_wait_for_its_refresh() {
    let node = TestNode::start(NODE, "idle");
    fill_idle(&node, "searched");
    std::thread::scope(|scope| {
        for _ in 0..8 {
            scope.spawn(|| {
                assert_eq!(
                    node.must(200, "GET", "/searched/_count", None)["count"],
                    500
                )
            });
        }
    });

    fill_idle(&node, "copied");
    let reindex = json!({"source": {"index": "copied"}, "dest": {"index": "copy"}});
    assert_eq!(
        node.must(200, "POST", "/_reindex?slices=5", Some(&reindex))["created"],
        500
    );

    fill_idle(&node, "deleted");
    let all = json!({"query": {"match_all": {}}});
    assert_eq!(
        node.must(
            200,
            "POST",
            "/deleted/_delete_by_query?slices=5",
            Some(&all)
        )["deleted"],
        500
    );

    node.must(
        200,
        "PUT",
        "/manual",
        Some(&json!({"settings": {"refresh_interval": -1}})),
    );
    fill_idle(&node, "manual");
    assert_eq!(node.must(200, "GET", "/manual/_count", None)["count"], 1);
}

#[test]
fn ci_a_node_without_its_cluster_searches_only_when_asked_for_its_own_copies() {
    let mut cluster = TestCluster::start(NODE, "cut-off", 3);
    cluster.any().must(
        200,
        "PUT",
        "/i",
        Some(&json!({"settings": {"number_of_replicas": 2}})),
    );
    cluster.wait_for_green();
    cluster
        .any()
        .must(201, "PUT", "/i/_doc/1?refresh=true", Some(&json!({})));
    cluster.nodes[1..].iter_mut().for_each(TestNode::kill);

    let node = &cluster.nodes[0];
    eventually(LIMIT, "a search is refused", || {
        let (status, answer) = node.client().json("GET", "/i/_search", None).unwrap();
        status == 503 && answer.to_string().contains("preference=_local")
    });
    assert_eq!(
        node.must(200, "GET", "/i/_count?preference=_local", None)["count"],
        1
    );
    assert_eq!(
        node.must(200, "GET", "/i/_search?preference=_local&scroll=1m", None)["hits"]["total"]["value"],
        1
    );
}

#[test]
fn ci_a_change_is_acknowledged_only_once_every_member_has_it() {
    let cluster = TestCluster::start_with(
        NODE,
        "slow-member",
        3,
        &["cluster.fault_detection.follower_check.timeout=60s"],
    );
    cluster.any().must(200, "PUT", "/i", None);
    cluster.wait_for_green();
    let manager = cluster.manager();
    let slow = &cluster.nodes[(manager + 1) % 3];

    slow.pause();
    assert_eq!(
        cluster.nodes[manager].must(200, "PUT", "/i/_alias/early?timeout=1s", None)["acknowledged"],
        false
    );
    slow.resume();
    assert_eq!(
        cluster.nodes[manager].must(200, "PUT", "/i/_alias/late", None)["acknowledged"],
        true
    );
    slow.must(200, "GET", "/late/_count", None);
}
