//! Files with block checksums are copied, compared, backed up and restored between the two
//! releases.

use super::*;
use serde_json::Value;

const DOCUMENTS: i64 = 500;

fn load(node: &TestNode, index: &str) {
    node.must(
        200,
        "PUT",
        &format!("/{index}"),
        Some(&json!({"settings": {"number_of_replicas": 0}, "mappings": {"dynamic": false}})),
    );
    let word = |n: i64| format!("{:016x}", tandem_common::hash::murmur3(&n.to_le_bytes()));
    let text = |id: i64| (id << 6..(id + 1) << 6).map(word).collect::<String>();
    let lines: String = (0..DOCUMENTS)
        .map(|id| {
            format!(
                "{}\n{}\n",
                json!({"index": {"_id": id}}),
                json!({"text": text(id)})
            )
        })
        .collect();
    node.bulk(index, &lines).unwrap();
    node.must(
        200,
        "POST",
        &format!("/{index}/_forcemerge?max_num_segments=1"),
        None,
    );
}

#[test]
fn each_release_bootstraps_from_the_other_and_verifies_as_equal() {
    let old = TestNode::start(previous(), "old");
    let new = TestNode::start(CURRENT, "new");
    for (leader, follower, index) in [(&old, &new, "from-old"), (&new, &old, "from-new")] {
        load(leader, index);
        follow(leader, follower, index, index);
        level(follower, index, DOCUMENTS - 1);
        let verified = follower.must(
            200,
            "GET",
            &format!("/_plugins/_replication/{index}/_verify"),
            None,
        );
        assert_eq!(
            (
                &verified["equal"],
                &verified["shards"][0]["leader_documents"]
            ),
            (&json!(true), &json!(DOCUMENTS)),
            "{verified}"
        );
    }
}

#[test]
fn a_snapshot_reuses_the_files_of_the_other_release_and_restores_there() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = TestCluster::start_with(
        &previous(),
        "backups",
        3,
        &[&format!("path.repo={}", folder.path().display())],
    );
    load(cluster.any(), "i");
    cluster.any().must(
        200,
        "PUT",
        "/_snapshot/r",
        Some(&json!({"type": "fs", "settings": {"location": "r"}})),
    );
    let holder = cluster.primary_of("i", 0);
    let stored_bytes = |node: &TestNode, name: &str| -> Value {
        node.must(
            200,
            "PUT",
            &format!("/_snapshot/r/{name}?wait_for_completion=true"),
            None,
        );
        node.must(200, "GET", &format!("/_snapshot/r/{name}/_status"), None)["snapshots"][0]["stats"]["incremental"]["size_in_bytes"].take()
    };
    let first = stored_bytes(cluster.any(), "by-old").as_u64().unwrap();

    switch(&mut cluster.nodes[holder], CURRENT);
    cluster.wait_for_green();
    assert!(stored_bytes(cluster.any(), "by-new").as_u64().unwrap() < first / 10);
    cluster
        .any()
        .must(200, "DELETE", "/_snapshot/r/by-old", None);

    // With a copy on every node, both releases read the repository or recover from each other.
    let renamed = json!({"rename_pattern": "i", "rename_replacement": "restored", "index_settings": {"number_of_replicas": 2}});
    cluster.any().must(
        200,
        "POST",
        "/_snapshot/r/by-new/_restore?wait_for_completion=true",
        Some(&renamed),
    );
    cluster.wait_for_green();
    for node in &cluster.nodes {
        assert_eq!(
            node.must(200, "GET", "/restored/_count?preference=_only_local", None)["count"],
            DOCUMENTS
        );
    }
}
