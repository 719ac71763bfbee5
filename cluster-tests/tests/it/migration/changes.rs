//! A consumer of `_changes` gets every operation, or is told that it cannot.

use super::{LIMIT, Sources, create, plant, sources, write};
use crate::NODE;
use serde_json::{Value, json};
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually, follow, level};

/// Rebuilds the index `a` as the consumer `copy`.
struct Consumer {
    token: String,
    sources: Sources,
}

impl Consumer {
    fn put(node: &TestNode, from: &str) -> Self {
        let token = node.must(200, "PUT", "/a/_changes/copy", Some(&json!({"from": from})))["next"]
            .as_str()
            .unwrap()
            .to_owned();
        Self {
            token,
            sources: Sources::new(),
        }
    }

    /// Applies one answer, and returns whether more is pending.
    fn step(&mut self, node: &TestNode, size: usize) -> bool {
        let answer = node.must(
            200,
            "GET",
            &format!("/a/_changes?consumer=copy&size={size}&since={}", self.token),
            None,
        );
        let changes = answer["changes"].as_array().unwrap();
        assert!(changes.len() <= size);
        for change in changes {
            let id = change["_id"].as_str().unwrap().to_owned();
            if change["op"] == "index" {
                self.sources.insert(id, change["_source"].clone())
            } else {
                self.sources.remove(&id)
            };
        }
        self.token = answer["next"].as_str().unwrap().to_owned();
        answer["pending"] != 0
    }

    fn catch_up(&mut self, node: &TestNode) {
        eventually(LIMIT, "nothing is pending", || !self.step(node, 100));
    }
}

#[test]
fn a_consumer_rebuilds_an_index_although_its_primary_dies_during_the_snapshot() {
    let mut cluster = TestCluster::start(NODE, "changes", 3);
    create(cluster.any(), "a", 3, 1);
    cluster.wait_for_green();
    write(cluster.any(), "a", 0..300, "before");
    let mut consumer = Consumer::put(cluster.any(), "snapshot");
    assert!(consumer.step(cluster.any(), 50) && consumer.step(cluster.any(), 2));
    write(cluster.any(), "a", 1..40, "during");
    write(cluster.any(), "a", 250..350, "during");
    cluster
        .any()
        .must(200, "DELETE", "/a/_doc/201?refresh=true", None);
    let primary = cluster.primary_of("a", 0);
    cluster.nodes[primary].kill();
    cluster.wait_for_nodes(2);
    assert!(consumer.step(cluster.any(), 50));
    write(cluster.any(), "a", 340..400, "after");
    consumer.catch_up(cluster.any());
    assert_eq!(consumer.sources, sources(cluster.any(), "a"));
}

pub(super) fn resume_across_a_fork(bug: &str) {
    let leader = TestNode::start(NODE, "east");
    let mut follower = TestNode::start(NODE, "west");
    plant(&mut follower, bug);
    create(&leader, "a", 1, 0);
    let mut consumer = Consumer::put(&leader, "now");
    follow(&leader, &follower, "a", "a");
    write(&leader, "a", 1..5, "shared");
    level(&follower, "a", 3);
    follower.must(
        200,
        "POST",
        "/_plugins/_replication/a/_pause",
        Some(&json!({})),
    );
    write(&leader, "a", 6..9, "lost");
    consumer.step(&leader, 4);
    let beyond = leader.must(
        200,
        "GET",
        &format!("/a/_changes?since={}", consumer.token),
        None,
    )["next"]
        .as_str()
        .unwrap()
        .to_owned();
    assert_eq!(
        follower.must(200, "GET", &format!("/a/_changes?since={beyond}"), None)["changes"],
        json!([]),
        "a follower may be behind"
    );
    follower.must(
        200,
        "POST",
        "/_plugins/_replication/_promote",
        Some(&json!({"indices": ["a"]})),
    );
    write(&follower, "a", 3..20, "promoted");
    let (status, answer) = follower
        .client()
        .json("GET", &format!("/a/_changes?since={beyond}"), None)
        .unwrap();
    assert!(
        status == 410 && answer["error"]["type"] == "changes_gone_exception",
        "a token beyond the fork was continued: {answer}"
    );
    consumer.catch_up(&follower);
    assert_eq!(consumer.sources, sources(&follower, "a"));
}

#[test]
fn ci_a_token_survives_a_promotion_only_if_it_lies_before_the_fork() {
    resume_across_a_fork("");
}

#[test]
fn ci_a_consumer_waits_acknowledges_and_is_deleted() {
    let node = TestNode::start(NODE, "changes");
    create(&node, "a", 2, 0);
    let first = Consumer::put(&node, "now").token;
    let answer = std::thread::scope(|scope| {
        let waiting = scope.spawn(|| {
            node.must(
                200,
                "GET",
                &format!("/a/_changes?consumer=copy&wait=20s&since={first}"),
                None,
            )
        });
        eventually(LIMIT, "the request waits", || {
            node.must(200, "GET", "/_tasks", None)
                .to_string()
                .contains("indices:data/changes/get")
        });
        node.must(201, "PUT", "/a/_doc/x?routing=r", Some(&json!({"n": 1})));
        waiting.join().unwrap()
    });
    let shard = &answer["changes"][0]["_shard"];
    let change = json!({"op": "index", "_id": "x", "_routing": "r", "_version": 1, "_shard": shard, "_seq_no": 0, "_source": {"n": 1}});
    assert_eq!(answer["changes"], json!([change]));
    let unacknowledged =
        || node.must(200, "GET", "/a/_changes?consumer=copy", None)["changes"].clone();
    assert_eq!(unacknowledged(), json!([change]));
    node.must(
        200,
        "POST",
        "/a/_changes?consumer=copy",
        Some(&json!({"since": answer["next"]})),
    );
    assert_eq!(unacknowledged(), json!([]));
    let is_listed = || {
        node.must(200, "GET", "/_plugins/_replication/_followers", None)["indices"]["a"][0]["follower_index"]
            == "copy"
    };
    assert!(is_listed());
    node.must(200, "DELETE", "/a/_changes/copy", None);
    assert!(!is_listed());
    node.must(404, "GET", "/a/_changes?consumer=copy", None);
    node.must(200, "DELETE", "/a", None);
    create(&node, "a", 2, 0);
    let gone: Value = node.must(410, "GET", &format!("/a/_changes?since={first}"), None);
    assert!(
        gone["error"]["reason"]
            .as_str()
            .unwrap()
            .contains("another index"),
        "{gone}"
    );
}
