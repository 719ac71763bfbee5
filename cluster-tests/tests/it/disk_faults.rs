//! Clusters whose disks are stalled, failing, full or slow.

use crate::NODE;
use crate::cli::{at, findings};
use crate::protect::{Clusters, LIMIT};
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually, eventually_seen};
use tandem_common::env::disk::DiskCondition;

/// The promised bound on the pause in writes.
const RESUME_TIMEOUT: Duration = Duration::from_secs(15);
const SLOW: DiskCondition = DiskCondition::Slow(Duration::from_secs(1));
const BATCH: usize = 20;

/// Starts three nodes, each with a copy of every shard of `orders`.
fn three_nodes(name: &str) -> TestCluster {
    let cluster = TestCluster::start(NODE, name, 3);
    cluster.any().must(
        200,
        "PUT",
        "/orders",
        Some(&json!({"settings": {"number_of_shards": 3, "number_of_replicas": 2}})),
    );
    cluster.wait_for_green();
    cluster
}

/// Writes to every shard, and returns whether all was acknowledged within some seconds.
fn writes(node: &TestNode, round: usize) -> bool {
    let lines: String = (0..BATCH)
        .map(|id| format!("{{\"index\":{{\"_id\":\"{round}-{id}\"}}}}\n{{}}\n"))
        .collect();
    let mut request = tandem_cluster_tests::client::json_request(
        "POST",
        "/orders/_bulk?timeout=4s",
        Some(&json!({})),
    );
    request.body = Some(lines.into_bytes());
    node.client()
        .send(&request)
        .is_ok_and(|response| response.text().contains("\"errors\":false"))
}

fn wait_for_readiness(node: &TestNode, status: u16) {
    eventually(RESUME_TIMEOUT, "the readiness", || {
        node.client()
            .json("GET", "/_health/ready", None)
            .is_ok_and(|(seen, _)| seen == status)
    });
}

fn wait_for_metric(node: &TestNode, faulty: &TestNode, fault: &str) {
    let series = format!(
        "tandem_node_disk_fault{{node=\"{}\",fault=\"{fault}\"}} 1",
        faulty.name()
    );
    eventually(LIMIT, &series, || node.scrape().contains(&series));
}

/// Gives the fault to the cluster manager, and then to a node with a primary.
fn survives(condition: DiskCondition, fault: &str) {
    let cluster = three_nodes(fault);
    for round in 0..2 {
        let place = if round == 0 {
            cluster.manager()
        } else {
            cluster.primary_of("orders", 0)
        };
        let faulty = &cluster.nodes[place];
        let other = &cluster.nodes[(place + 1) % 3];
        faulty.set_disk(condition);
        eventually(RESUME_TIMEOUT, "writes resume", || writes(other, round));
        wait_for_metric(other, faulty, fault);
        if condition == DiskCondition::Full {
            faulty.must(200, "GET", "/_health/ready", None);
            faulty.must(200, "GET", &format!("/orders/_doc/{round}-0"), None);
        } else {
            wait_for_readiness(faulty, 503);
            eventually(LIMIT, "the node is removed", || {
                other.must(200, "GET", "/_cluster/health", None)["number_of_nodes"] == 2
            });
            faulty.must(503, "PUT", "/orders/_doc/refused", Some(&json!({})));
            faulty.must(503, "GET", "/orders/_count", None);
        }
        other.must(
            200,
            "PUT",
            &format!("/new-{round}"),
            Some(&json!({"settings": {"number_of_replicas": 2}})),
        );
        let shards = other
            .must(200, "GET", "/_cat/shards?format=json", None)
            .to_string();
        assert!(!shards.contains(faulty.name()), "{shards}");
        assert!(writes(other, round));

        faulty.set_disk(DiskCondition::Healthy);
        eventually(LIMIT, "the node is back", || {
            other.must(200, "GET", "/_cluster/health", None)["status"] == "green"
        });
        wait_for_readiness(faulty, 200);
        cluster.wait_for_green();
        faulty.must(200, "POST", "/orders/_refresh", None);
        assert_eq!(
            faulty.must(200, "GET", "/orders/_count?preference=_only_local", None)["count"],
            (round + 1) * BATCH
        );
    }
}

#[test]
fn ci_a_node_with_a_stalled_disk_leaves_and_returns() {
    survives(DiskCondition::Stalled, "stalled");
}

#[test]
fn ci_a_node_with_a_failing_disk_leaves_and_returns() {
    survives(DiskCondition::Failing, "failing");
}

#[test]
fn nightly_one_completely_full_node_does_not_stop_writes() {
    survives(DiskCondition::Full, "full");
}

#[test]
fn nightly_a_cluster_whose_disks_are_all_slow_keeps_its_copies_and_can_elect() {
    let mut cluster = three_nodes("slow");
    let manager = cluster.manager();
    cluster.nodes.iter().for_each(|node| node.set_disk(SLOW));
    for node in &cluster.nodes {
        assert!(writes(node, 0));
        wait_for_metric(cluster.any(), node, "slow");
        node.must(200, "GET", "/_health/ready", None);
    }
    assert_eq!(
        cluster.any().must(200, "GET", "/_cluster/health", None)["status"],
        "green"
    );
    cluster.nodes[manager].kill();
    eventually(LIMIT, "writes resume", || writes(cluster.any(), 1));
}

#[test]
fn nightly_the_last_copy_on_a_stalled_disk_serves_reads() {
    let cluster = three_nodes("last");
    cluster.any().must(
        200,
        "PUT",
        "/single",
        Some(&json!({"settings": {"number_of_replicas": 0}})),
    );
    cluster
        .any()
        .must(201, "PUT", "/single/_doc/1?refresh=true", Some(&json!({})));
    let place = cluster.primary_of("single", 0);
    let other = &cluster.nodes[(place + 1) % 3];
    cluster.nodes[place].set_disk(DiskCondition::Stalled);
    eventually(RESUME_TIMEOUT, "writes resume", || writes(other, 0));
    wait_for_metric(other, &cluster.nodes[place], "stalled");
    assert_eq!(other.must(200, "GET", "/single/_count", None)["count"], 1);
}

#[test]
fn ci_a_single_node_outlives_the_faults_of_its_disk_and_obeys_the_settings() {
    let mut node = TestNode::start_with(
        NODE,
        "alone",
        &["monitor.fs.health.healthy_timeout_threshold=1s"],
    );
    assert!(writes(&node, 0));
    for (round, condition) in [(1, DiskCondition::Stalled), (2, DiskCondition::Failing)] {
        node.set_disk(condition);
        let impatient = node.client().with_silence_limit(Duration::from_secs(1));
        for target in ["/orders/_doc/0-0".to_owned(), format!("/new-{round}")] {
            assert!(
                !impatient
                    .json("PUT", &target, Some(&json!({})))
                    .is_ok_and(|(status, _)| status == 200)
            );
        }
        wait_for_readiness(&node, 503);
        assert_eq!(
            node.must(200, "GET", "/_cluster/health?local=true", None)["discovered_cluster_manager"],
            true
        );
        node.set_disk(DiskCondition::Healthy);
        wait_for_readiness(&node, 200);
        eventually(LIMIT, "writes resume", || writes(&node, round));
    }
    node.kill();
    node.restart();
    node.must(200, "GET", "/new-2", None);
    node.must(200, "POST", "/orders/_refresh", None);
    assert_eq!(
        node.must(200, "GET", "/orders/_count", None)["count"],
        3 * BATCH
    );

    node.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"monitor.fs.health.enabled": false}})),
    );
    node.set_disk(DiskCondition::Stalled);
    assert!(!writes(&node, 3));
    node.must(200, "GET", "/_health/ready", None);
}

#[test]
fn nightly_both_clusters_name_the_faulty_disk_of_the_standby() {
    let clusters = Clusters::start(|_| ());
    assert!(writes(&clusters.east, 0));
    clusters
        .protect("--without-standby continue --yes")
        .ends_with(0);
    for (condition, kind, words) in [
        (SLOW, "disk_slow", "is slow: a sync takes 1"),
        (DiskCondition::Stalled, "disk_stalled", "is stalled"),
    ] {
        clusters.west.set_disk(condition);
        eventually(LIMIT, "writes go on", || writes(&clusters.east, 1));
        let message = format!("the disk of node [west] of west {words}");
        for node in [&clusters.east, &clusters.west] {
            let status = || Value::String(at(node, "dr status").printed);
            eventually_seen(LIMIT, &message, status, |printed| {
                printed.to_string().contains(&message)
            });
            assert_eq!(findings(node, kind).len(), 1);
        }
        assert!(clusters.west.log().contains(words));
    }
}
