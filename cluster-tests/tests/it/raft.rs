//! The cluster state over slow links, at its size limits, and when the cluster manager is lost
//! during a membership change.

use crate::NODE;
use serde_json::{Value, json};
use std::sync::{Arc, Mutex, mpsc};
use std::time::{Duration, Instant};
use tandem_cluster_tests::cluster::{Plan, TestCluster};
use tandem_cluster_tests::link::{Link, Shape};
use tandem_cluster_tests::process::{TestNode, eventually};

const FAR: Shape = Shape {
    delay: Duration::from_millis(60),
    megabits_per_second: 100,
};
const NEAR: Shape = Shape {
    delay: Duration::ZERO,
    megabits_per_second: 10_000,
};
const LIMIT_BYTES: usize = 64 << 20;
const LONG: Duration = Duration::from_secs(180);

fn three_nodes(name: &str, links: Shape) -> TestCluster {
    TestCluster::start_as(
        NODE,
        name,
        3,
        &Plan {
            links: Some(links),
            settings: &["http.max_validation_time=-1"],
            ..Plan::default()
        },
    )
}

/// Stores user metadata of this size in the cluster state. Returns the status and the error.
fn put_note(node: &TestNode, name: &str, bytes: usize) -> (u16, Value) {
    let body = json!({"persistent": {format!("cluster.metadata.{name}"): "x".repeat(bytes)}});
    let (status, mut answer) = node
        .client()
        .with_silence_limit(LONG)
        .json("PUT", "/_cluster/settings?timeout=170s", Some(&body))
        .unwrap();
    (status, answer["error"].take())
}

fn wait_for_note(node: &TestNode, name: &str, bytes: usize) {
    eventually(LONG, &format!("{} has the note", node.name()), || {
        let settings = node.client().json("GET", "/_cluster/settings", None);
        settings.is_ok_and(|(_, found)| {
            found["persistent"]["cluster"]["metadata"][name]
                .as_str()
                .map(str::len)
                == Some(bytes)
        })
    });
}

#[test]
fn ci_a_change_beyond_the_limits_is_refused_and_crashes_no_node() {
    let mut node = TestNode::start(NODE, "limits");
    let (status, error) = put_note(&node, "a", 70 << 20);
    let reason = error["reason"].as_str().unwrap();
    assert!(
        status == 413 && reason.contains("/70mb]") && reason.contains("/64mb]"),
        "{status} {error}"
    );
    // The Raft log could serialize the deepest of these, but not parse them again.
    let statuses: Vec<u16> = (105..130)
        .map(|levels| {
            let meta = (0..levels).fold(json!(1), |inner, _| json!({"a": inner}));
            let template = json!({"index_patterns": ["deep"], "_meta": meta});
            node.client()
                .json("PUT", "/_index_template/deep", Some(&template))
                .unwrap()
                .0
        })
        .collect();
    assert!(
        statuses.starts_with(&[200]) && statuses.ends_with(&[400]) && statuses.is_sorted(),
        "{statuses:?}"
    );
    node.kill();
    node.restart();
    assert_eq!(put_note(&node, "a", 1), (200, Value::Null));
}

#[test]
fn ci_distant_nodes_form_a_cluster_and_replace_their_manager() {
    let mut cluster = three_nodes("far", FAR);
    cluster
        .any()
        .must(201, "PUT", "/i/_doc/1", Some(&json!({"a": 1})));
    cluster.wait_for_green();
    let manager = cluster.manager();
    cluster.nodes[manager].kill();
    cluster.any().must(
        201,
        "PUT",
        "/i/_doc/2?refresh=true",
        Some(&json!({"a_new_field": 1})),
    );
    cluster.nodes[manager].spawn();
    cluster.wait_for_nodes(3);
    cluster.wait_for_green();
    assert_eq!(
        cluster.nodes[manager].must(200, "GET", "/i/_count", None)["count"],
        2
    );
}

#[test]
fn ci_a_large_change_reaches_distant_nodes() {
    // A change at the size limit takes a minute in an unoptimised build.
    let bytes = if std::env::var("TANDEM_ROUNDS").is_ok_and(|rounds| rounds == "full") {
        LIMIT_BYTES - 100
    } else {
        10 << 20
    };
    let cluster = three_nodes("large", FAR);
    let follower = &cluster.nodes[(cluster.manager() + 1) % 3];
    assert_eq!(put_note(follower, "a", bytes), (200, Value::Null));
    cluster
        .nodes
        .iter()
        .for_each(|node| wait_for_note(node, "a", bytes));
}

/// Creates a node that joins `first` through a slow link. It is not started yet.
fn newcomer(first: &TestNode, cluster: &str, name: &str, shape: Shape) -> (TestNode, Link) {
    let mut node = TestNode::new(
        NODE,
        cluster,
        name,
        vec![format!("discovery.seed_hosts={}", first.seed())],
    );
    let link = Link::to(&mut node, shape);
    (node, link)
}

#[test]
fn nightly_raft_snapshots_and_entries_cross_a_slow_link() {
    let first = TestNode::start(NODE, "narrow");
    assert_eq!(put_note(&first, "in_the_snapshot", 1 << 20).0, 200);
    eventually(LONG, "the log is compacted", || {
        assert!((0..100).all(|_| put_note(&first, "small", 1).0 == 200));
        first.data().join("raft/snapshot.json").exists()
    });
    assert_eq!(put_note(&first, "in_the_log", 1 << 20).0, 200);
    let (mut second, _link) = newcomer(
        &first,
        "narrow",
        "second",
        Shape {
            megabits_per_second: 4,
            ..FAR
        },
    );
    second.spawn();
    wait_for_note(&second, "in_the_snapshot", 1 << 20);
    wait_for_note(&second, "in_the_log", 1 << 20);
}

#[test]
fn nightly_a_node_whose_log_was_purged_for_a_snapshot_that_it_lacks_rejoins() {
    let mut cluster = TestCluster::start(NODE, "stranded", 3);
    let manager = cluster.manager();
    let victim = (manager + 1) % 3;
    cluster.nodes[victim].terminate();
    eventually(LONG, "the others have purged their logs", || {
        assert!((0..100).all(|_| put_note(&cluster.nodes[manager], "small", 1).0 == 200));
        cluster
            .running()
            .all(|node| node.data().join("raft/snapshot.json").exists())
    });
    cluster.nodes[victim].restart();
    cluster.wait_for_nodes(3);
    cluster.nodes[victim].kill();
    std::fs::remove_file(cluster.nodes[victim].data().join("raft/snapshot.json")).unwrap();

    cluster.nodes[victim].restart();
    cluster.wait_for_nodes(3);
    assert!(
        cluster.nodes[victim]
            .log()
            .contains("purged for a snapshot that is missing")
    );
    // The next cluster manager needs its vote.
    eventually(LONG, "all three vote", || {
        let state = cluster
            .any()
            .must(200, "GET", "/_cluster/state/metadata", None);
        state["metadata"]["cluster_coordination"]["last_committed_config"]
            .as_array()
            .is_some_and(|voters| voters.len() == 3)
    });
    let lost = Some(cluster.manager())
        .filter(|manager| *manager != victim)
        .unwrap_or(manager);
    cluster.nodes[lost].kill();
    assert_eq!(
        put_note(&cluster.nodes[victim], "after", 1),
        (200, Value::Null)
    );
}

#[test]
fn a_change_of_voters_is_completed_by_the_next_manager() {
    let mut first = TestNode::start(NODE, "joint");
    let mut others = ["second", "third"].map(|name| newcomer(&first, "joint", name, NEAR));
    // The joint configuration stays uncommitted in the cluster manager's log, so the final one is
    // never proposed.
    let joint = regex::Regex::new(r#""configs":\[\[\d+\],\["#).unwrap();
    let (tell, told) = mpsc::channel();
    for (node, link) in &mut others {
        let joint = joint.clone();
        let tell = tell.clone();
        link.filter(move |message| !(joint.is_match(message) && tell.send(()).is_ok()));
        node.spawn();
    }
    told.recv_timeout(LONG).unwrap();
    first.kill();
    drop(told);
    first.restart();
    let uniform = regex::bytes::Regex::new(r#""configs":\[\[\d+,\d+,\d+\]\]"#).unwrap();
    eventually(
        Duration::from_secs(30),
        "three voters are the only configuration",
        || {
            others.iter().all(|(node, _)| {
                uniform.is_match(&std::fs::read(node.data().join("raft/log")).unwrap())
            })
        },
    );
    first.kill();
    assert_eq!(put_note(&others[0].0, "a", 1), (200, Value::Null));
}

#[test]
fn ci_a_leader_without_a_quorum_sends_nothing_until_one_is_back() {
    let mut cluster = three_nodes("muted", NEAR);
    let manager = cluster.manager();
    let paused = (manager + 1) % 3;
    let killed = (manager + 2) % 3;
    let last_append = Arc::new(Mutex::new(Instant::now()));
    let seen = Arc::clone(&last_append);
    cluster.links[paused].filter(move |message| {
        if message.contains("prev_log_id") {
            *seen.lock().unwrap() = Instant::now();
        }
        true
    });
    cluster.nodes[paused].pause();
    // The cluster manager proposes this node's removal, which stays uncommitted.
    cluster.nodes[killed].kill();
    eventually(Duration::from_secs(30), "no entry is sent any more", || {
        last_append.lock().unwrap().elapsed() > Duration::from_secs(3)
    });
    // The node restarts without that entry, so it cannot win the election.
    cluster.nodes[paused].kill();
    cluster.nodes[paused].spawn();
    cluster.wait_for_nodes(2);
    assert_eq!(put_note(&cluster.nodes[paused], "a", 1), (200, Value::Null));
}
