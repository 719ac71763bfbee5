//! Compression between clusters and between nodes, as the counters of bytes show it.

use crate::NODE;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, assert_same, eventually, level};

const DOCUMENTS: i64 = 1_000;

fn create_logs(node: &TestNode, replicas: u32) {
    let mappings = json!({"dynamic": false, "properties": {"id": {"type": "keyword"}}});
    node.must(
        200,
        "PUT",
        "/logs",
        Some(&json!({"settings": {"number_of_replicas": replicas}, "mappings": mappings})),
    );
}

/// Writes documents that repeat much, and have digits that only Zstandard shortens in a segment.
/// Returns the bytes of their sources.
pub(crate) fn load(node: &TestNode, index: &str, prefix: &str) -> u64 {
    let mut lines = String::new();
    let mut bytes = 0;
    for number in 0..DOCUMENTS {
        let id = format!("{prefix}{number}");
        let digits = [41, 53, 67]
            .map(|power| format!("{:032x}", (number as u128 * 2 + 9).wrapping_pow(power)))
            .concat();
        let source =
            json!({"id": id, "digits": digits, "words": "again and ".repeat(150)}).to_string();
        bytes += source.len() as u64;
        lines += &format!("{}\n{source}\n", json!({"index": {"_id": id}}));
    }
    assert!(
        node.bulk(index, &lines)
            .unwrap()
            .iter()
            .all(|item| item["index"]["status"] == 201)
    );
    bytes
}

/// Returns the bytes that a cluster has `received` or `sent` on its connections to `alias`.
pub(crate) fn carried(node: &TestNode, direction: &str, alias: &str) -> u64 {
    counter(node, &format!("{direction}_bytes"), alias)
}

fn counter(node: &TestNode, name: &str, alias: &str) -> u64 {
    let metrics = node.scrape();
    let series = format!("tandem_replication_{name}_total{{leader_alias=\"{alias}\"}} ");
    metrics
        .lines()
        .find_map(|line| line.strip_prefix(&series)?.parse().ok())
        .expect(&metrics)
}

#[test]
fn files_and_operations_reach_a_follower_compressed_unless_it_declines() {
    const ALIASES: [&str; 2] = ["packed", "plain"];
    let leader = TestNode::start(NODE, "sending");
    let follower = TestNode::start(NODE, "receiving");
    create_logs(&leader, 0);
    load(&leader, "logs", "old");
    leader.must(200, "POST", "/logs/_flush", None);
    let remotes = json!({"packed.seeds": [leader.seed()], "plain.seeds": [leader.seed()], "plain.transport.compress": false});
    follower.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"cluster.remote": remotes}})),
    );
    for alias in ALIASES {
        let start = json!({"leader_alias": alias, "leader_index": "logs"});
        follower.must(
            200,
            "PUT",
            &format!("/_plugins/_replication/{alias}/_start?wait_for_restore=true"),
            Some(&start),
        );
    }
    let received_with = |documents: i64| {
        ALIASES.map(|alias| {
            level(&follower, alias, documents - 1);
            carried(&follower, "received", alias)
        })
    };

    let [packed_files, plain_files] = received_with(DOCUMENTS);
    assert!(
        packed_files < plain_files * 9 / 10,
        "{packed_files} and {plain_files}"
    );
    let sources = load(&leader, "logs", "new");
    let [packed, plain] = received_with(2 * DOCUMENTS);
    let packed = packed - packed_files;
    let plain = plain - plain_files;
    assert!(
        packed < sources / 5 && plain > sources,
        "{packed} and {plain} for {sources}"
    );
    assert_same(&follower.documents("packed"), &follower.documents("plain"));

    // The counters outlast a change of the settings, and include the batch that answers the long
    // poll of the replaced connection.
    let counters = || {
        ["received_bytes", "sent_bytes", "connects"].map(|name| counter(&follower, name, "plain"))
    };
    let before = counters();
    follower.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"cluster.remote.plain.transport.compress": true}})),
    );
    let changed = counters();
    assert!(
        before
            .iter()
            .zip(&changed)
            .all(|(before, changed)| before <= changed),
        "{before:?} and {changed:?}"
    );
    load(&leader, "logs", "last");
    let [_, received] = received_with(3 * DOCUMENTS);
    // The digits of a document hold nearly 48 bytes that no compression saves.
    assert!(
        received > changed[0] + 40 * DOCUMENTS.unsigned_abs(),
        "{received} after {changed:?}"
    );
    eventually(
        Duration::from_secs(30),
        "the new connection is counted with the old",
        || counters()[2] > before[2],
    );
}

#[test]
fn nodes_that_compress_send_writes_to_primary_and_replica_in_a_fifth_of_their_bytes() {
    let cluster = TestCluster::start_with(NODE, "zones", 2, &["transport.compress=true"]);
    create_logs(cluster.any(), 1);
    cluster.wait_for_green();
    let sent = || -> u64 {
        let stats = cluster
            .any()
            .must(200, "GET", "/_nodes/stats/transport", None);
        stats["nodes"]
            .as_object()
            .unwrap()
            .values()
            .map(|node| node["transport"]["tx_size_in_bytes"].as_u64().unwrap())
            .sum()
    };

    let before = sent();
    // Each document travels to the primary, and back to the replica.
    let sources = load(
        &cluster.nodes[1 - cluster.primary_of("logs", 0)],
        "logs",
        "",
    );
    let bytes = sent() - before;
    assert!(bytes < 2 * sources / 5, "{bytes} for {sources}");
    for node in &cluster.nodes {
        let last = node.must(
            200,
            "GET",
            &format!("/logs/_doc/{}?preference=_local", DOCUMENTS - 1),
            None,
        );
        assert_eq!(
            last["_source"]["words"],
            Value::from("again and ".repeat(150))
        );
    }
}
