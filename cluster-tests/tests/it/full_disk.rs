//! With all disks full, the cluster still serves reads and commits deletions. It accepts writes
//! again once there is space.

use crate::NODE;
use serde_json::json;
use std::time::Duration;
use tandem_cluster_tests::cluster::{Plan, TestCluster};
use tandem_cluster_tests::disk::SmallDisk;
use tandem_cluster_tests::process::{TestNode, eventually};
use tandem_common::env::disk::DiskCondition;

const DOCUMENTS: usize = 500;
/// Changes of the metadata that are made on full disks, and the size of each in bytes.
const CHANGES: usize = 40;
const CHANGE_BYTES: usize = 10_000;

fn write(node: &TestNode, id: &str) -> u16 {
    let target = format!("/kept/_doc/{id}?timeout=1s");
    node.client()
        .json("PUT", &target, Some(&json!({"id": id})))
        .map_or(0, |(status, _)| status)
}

fn load(cluster: &TestCluster, index: &str) {
    let body = json!({"settings": {"number_of_replicas": 1}, "mappings": {"properties": {"id": {"type": "keyword"}}}});
    cluster
        .any()
        .must(200, "PUT", &format!("/{index}"), Some(&body));
    cluster.wait_for_green();
    let lines: String = (0..DOCUMENTS)
        .map(|n| format!("{{\"index\":{{\"_id\":\"d{n}\"}}}}\n{{\"id\":\"d{n}\"}}\n"))
        .collect();
    assert_eq!(cluster.any().bulk(index, &lines).unwrap().len(), DOCUMENTS);
    cluster
        .any()
        .must(200, "POST", &format!("/{index}/_refresh"), None);
}

fn fill(cluster: &TestCluster) {
    cluster.disks().for_each(SmallDisk::fill);
}

fn assert_searchable(node: &TestNode) {
    let found = node.must(
        200,
        "GET",
        "/kept/_search?size=0&track_total_hits=true",
        None,
    );
    assert!(
        found["hits"]["total"]["value"].as_u64() >= Some(DOCUMENTS as u64),
        "{found}"
    );
}

#[test]
fn ci_a_replica_whose_disk_is_too_full_to_promote_it_answers_realtime_gets() {
    let mut cluster = TestCluster::start(NODE, "unpromoted", 3);
    load(&cluster, "kept");
    let primary = cluster.primary_of("kept", 0);
    cluster
        .nodes
        .iter()
        .for_each(|node| node.set_disk(DiskCondition::Full));
    cluster.nodes[primary].kill();
    cluster.wait_for_nodes(2);

    assert!(
        write(cluster.any(), "during") >= 400,
        "the replica has been promoted"
    );
    for node in cluster.running() {
        assert_eq!(
            node.must(200, "GET", "/kept/_doc/d1", None)["_source"]["id"],
            "d1"
        );
        assert_eq!(
            node.must(404, "GET", "/kept/_doc/during", None)["found"],
            false
        );
    }
}

// Needs root, for a small disk.
#[test]
fn ci_a_replica_that_is_promoted_on_a_full_disk_serves_reads_and_heals() {
    let plan = Plan {
        small_disks: 3,
        ..Plan::default()
    };
    let mut cluster = TestCluster::start_as(NODE, "promoted", 3, &plan);
    load(&cluster, "kept");
    let primary = cluster.primary_of("kept", 0);
    fill(&cluster);
    cluster.nodes[primary].kill();
    cluster.wait_for_nodes(2);
    // The write waits for the promotion, which has to store the new primary term.
    write(cluster.any(), "during");
    cluster.running().for_each(assert_searchable);
    cluster.any().must(200, "GET", "/kept/_doc/d1", None);
    // Only a primary that has stored its term answers this.
    cluster
        .any()
        .must(200, "GET", "/kept/_doc/d1?consistency=linearizable", None);

    cluster.disks().for_each(SmallDisk::free);
    eventually(Duration::from_secs(40), "writes are taken again", || {
        matches!(write(cluster.any(), "after"), 200 | 201)
    });
}

// Needs root, for a small disk.
#[test]
fn ci_a_cluster_whose_disks_are_full_serves_reads_deletes_indices_and_heals() {
    let plan = Plan {
        small_disks: 3,
        ..Plan::default()
    };
    let mut cluster = TestCluster::start_as(NODE, "full", 3, &plan);
    load(&cluster, "kept");
    load(&cluster, "gone");
    let before = cluster.any().documents("kept");
    let mut acknowledged = Vec::new();
    // The disks are filled one after the other, and the shard moves on while a node has room.
    eventually(Duration::from_secs(120), "a write is refused", || {
        fill(&cluster);
        let id = format!("late{}", acknowledged.len());
        match write(cluster.any(), &id) {
            201 => acknowledged.push(id),
            status => return status == 429,
        }
        false
    });

    for number in 0..CHANGES {
        fill(&cluster);
        let body = json!({"template": {}, "_meta": {"text": "x".repeat(CHANGE_BYTES)}});
        cluster.any().must(
            200,
            "PUT",
            &format!("/_component_template/c{number}"),
            Some(&body),
        );
    }
    cluster.running().for_each(assert_searchable);

    // The cluster manager is killed and restarts on its full disk. If its disk was the last to fill
    // up, it has the only copy of a shard, which opens again only when there is space.
    let manager = cluster.manager();
    cluster.nodes[manager].kill();
    fill(&cluster);
    cluster.nodes[manager].spawn();
    cluster.wait_for_nodes(3);
    for node in &cluster.nodes {
        node.must(
            200,
            "GET",
            &format!("/_component_template/c{}", CHANGES - 1),
            None,
        );
    }
    cluster.any().must(200, "DELETE", "/gone", None);

    cluster.disks().for_each(SmallDisk::free);
    eventually(Duration::from_secs(40), "writes are taken again", || {
        write(cluster.any(), "after") < 300
    });
    cluster.wait_for_green();
    let after = cluster.any().documents("kept");
    let missing = |id: &String| !after.iter().any(|(found, _)| found == id);
    assert_eq!(
        acknowledged.iter().filter(|id| missing(id)).count(),
        0,
        "what was acknowledged is there"
    );
    assert_eq!(before.iter().filter(|(id, _)| missing(id)).count(), 0);
}
