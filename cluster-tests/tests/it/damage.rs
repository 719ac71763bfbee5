//! A copy with a damaged segment file is replaced.

use crate::NODE;
use serde_json::json;
use std::fs;
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::time::Duration;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually};

const LIMIT: Duration = Duration::from_secs(60);
const DOCUMENTS: u64 = 400;

/// Two nodes, each with a copy of an index whose stored fields take several blocks.
fn cluster(name: &str) -> TestCluster {
    let cluster = TestCluster::start(NODE, name, 2);
    let index = json!({"settings": {"number_of_replicas": 1, "refresh_interval": -1}, "mappings": {"dynamic": false}});
    cluster.any().must(200, "PUT", "/i", Some(&index));
    cluster.wait_for_green();
    let text = |id: u64| {
        (0..40)
            .map(|n| format!("{:x}", (id * 40 + n).wrapping_mul(0x9e37_79b9_7f4a_7c15)))
            .collect::<String>()
    };
    let lines: String = (0..DOCUMENTS)
        .map(|id| {
            format!(
                "{}\n{}\n",
                json!({"index": {"_id": id}}),
                json!({"text": text(id)})
            )
        })
        .collect();
    cluster.any().bulk("i", &lines).unwrap();
    cluster.any().must(200, "POST", "/i/_flush", None);
    cluster.any().must(200, "POST", "/i/_refresh", None);
    cluster
}

/// Flips a bit near the start of the node's stored fields, and returns the name of the file.
fn damage(node: &TestNode) -> String {
    let entries = |folder: PathBuf| {
        fs::read_dir(folder)
            .unwrap()
            .map(|entry| entry.unwrap().path())
    };
    let files = entries(
        entries(node.data().join("indices"))
            .next()
            .unwrap()
            .join("0/index"),
    );
    let path = files
        .filter(|path| path.extension().is_some_and(|end| end == "store"))
        .max_by_key(|path| path.metadata().unwrap().len())
        .unwrap();
    fs::OpenOptions::new()
        .write(true)
        .open(&path)
        .unwrap()
        .write_all_at(&[fs::read(&path).unwrap()[100] ^ 1], 100)
        .unwrap();
    path.file_name().unwrap().to_str().unwrap().to_owned()
}

fn assert_replaced(cluster: &TestCluster, node: usize, file: &str) {
    let is_failure = |line: &str| line.contains("shard copy failed") && line.contains(file);
    eventually(LIMIT, "the copy fails", || {
        cluster.nodes[node].log().lines().any(is_failure)
    });
    for node in &cluster.nodes {
        eventually(LIMIT, "each node has an intact copy", || {
            let (_, found) = node
                .client()
                .json("GET", "/i/_search?size=1000&preference=_only_local", None)
                .unwrap();
            found["hits"]["hits"]
                .as_array()
                .is_some_and(|hits| hits.len() as u64 == DOCUMENTS)
        });
    }
    cluster.wait_for_green();
}

#[test]
fn ci_the_scrub_has_a_damaged_replica_replaced() {
    let cluster = cluster("scrub");
    let replica = 1 - cluster.primary_of("i", 0);
    let file = damage(&cluster.nodes[replica]);
    cluster.any().must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"transient": {"indices.scrub.interval": "1s"}})),
    );
    assert_replaced(&cluster, replica, &file);
}

#[test]
fn a_search_that_meets_damage_in_the_primary_is_answered_by_the_replica() {
    let cluster = cluster("met");
    let primary = cluster.primary_of("i", 0);
    let file = damage(&cluster.nodes[primary]);
    let found = cluster.nodes[primary].must(
        200,
        "GET",
        "/i/_search?size=1000&preference=_primary_first",
        None,
    );
    assert_eq!(
        (
            found["hits"]["hits"].as_array().unwrap().len() as u64,
            &found["_shards"]["failed"]
        ),
        (DOCUMENTS, &json!(0))
    );
    assert_replaced(&cluster, primary, &file);
}
