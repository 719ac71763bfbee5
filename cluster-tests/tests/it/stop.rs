//! What `_stop` waits for, and what is left of a first copy whose leader index is deleted.

use crate::NODE;
use serde_json::{Value, json};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tandem_cluster_tests::link::{Link, Shape};
use tandem_cluster_tests::process::{TestNode, eventually, replication_status};

const LIMIT: Duration = Duration::from_secs(60);
const STOP: &str = "/_plugins/_replication/shop/_stop";

fn create(leader: &TestNode, shards: u32) {
    let settings = json!({"number_of_shards": shards, "number_of_replicas": 0});
    let mappings = json!({"dynamic": false, "properties": {"late": {"type": "boolean"}}});
    let body = json!({"settings": settings, "mappings": mappings});
    leader.must(200, "PUT", "/shop", Some(&body));
}

/// Writes documents of about a kilobyte that compress badly, all to one shard if they have a
/// `routing`.
fn write(leader: &TestNode, documents: u64, routing: Option<&str>) {
    let action = match routing {
        Some(routing) => json!({"index": {"routing": routing}}),
        None => json!({"index": {}}),
    };
    let mut random = 1_u64;
    let mut lines = String::new();
    for _ in 0..documents {
        let mut text = String::new();
        for _ in 0..64 {
            random = random.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(1);
            text.push_str(&format!("{random:016x}"));
        }
        lines.push_str(&format!("{action}\n{}\n", json!({"text": text})));
    }
    leader.bulk("shop", &lines).unwrap();
}

fn set(node: &TestNode, persistent: &Value) {
    let body = json!({"persistent": persistent});
    node.must(200, "PUT", "/_cluster/settings", Some(&body));
}

fn start(follower: &TestNode) {
    let body = json!({"leader_alias": "leader", "leader_index": "shop"});
    follower.must(
        200,
        "PUT",
        "/_plugins/_replication/shop/_start",
        Some(&body),
    );
}

fn await_status(follower: &TestNode, status: &str) {
    eventually(LIMIT, status, || {
        replication_status(follower, "shop")["status"] == status
    });
}

fn count(node: &TestNode) -> u64 {
    node.must(200, "POST", "/shop/_refresh", None);
    let counted = node.must(200, "GET", "/shop/_count", None);
    counted["count"].as_u64().unwrap()
}

/// Returns a leader and its follower, with a link of this bandwidth between them.
fn behind_link(megabits_per_second: u64) -> (TestNode, TestNode, Link) {
    let mut leader = TestNode::new(NODE, "stop-leader", "stop-leader", Vec::new());
    let shape = Shape {
        delay: Duration::from_millis(5),
        megabits_per_second,
    };
    let link = Link::to(&mut leader, shape);
    leader.restart();
    let follower = TestNode::start(NODE, "stop-follower");
    create(&leader, 2);
    set(
        &follower,
        &json!({"cluster.remote.leader.seeds": [link.address()]}),
    );
    start(&follower);
    await_status(&follower, "SYNCING");
    (leader, follower, link)
}

#[test]
fn ci_a_stop_gets_what_was_acknowledged_although_the_leader_goes_on_taking_writes() {
    let (leader, follower, _link) = behind_link(4);
    write(&leader, 3_000, None);
    let is_stopped = AtomicBool::new(false);
    let stopped = std::thread::scope(|scope| {
        scope.spawn(|| {
            while !is_stopped.load(Ordering::Relaxed) {
                leader.must(201, "POST", "/shop/_doc", Some(&json!({"late": true})));
            }
        });
        let stopped = follower.client().json("POST", STOP, None);
        is_stopped.store(true, Ordering::Relaxed);
        stopped
    });
    assert!(matches!(stopped, Ok((200, _))), "{stopped:?}");
    follower.must(200, "POST", "/shop/_refresh", None);
    let all = follower.must(200, "GET", "/shop/_count", None)["count"].take();
    let late = follower.must(200, "GET", "/shop/_count?q=late:true", None)["count"].take();
    assert_eq!(all.as_u64().unwrap() - late.as_u64().unwrap(), 3_000);
}

#[test]
fn ci_a_stop_that_cannot_catch_up_fails_and_a_paused_follower_stops_at_once() {
    let (leader, follower, _link) = behind_link(1);
    for _ in 0..6 {
        write(&leader, 2_000, None);
    }
    let refused = follower.must(504, "POST", STOP, None);
    let reason = refused["error"]["reason"].as_str().unwrap();
    assert!(reason.contains("paused follower stops at once"), "{reason}");
    assert_eq!(replication_status(&follower, "shop")["status"], "SYNCING");

    follower.must(
        200,
        "POST",
        "/_plugins/_replication/shop/_pause",
        Some(&json!({})),
    );
    follower.must(200, "POST", STOP, None);
    assert!(count(&follower) < 12_000);
}

#[test]
fn a_stop_waits_for_the_first_copy() {
    let leader = TestNode::start(NODE, "stop-leader");
    create(&leader, 2);
    write(&leader, 1_000, None);
    leader.must(200, "POST", "/shop/_flush", None);
    let native = vec![format!("cluster.remote.leader.seeds={}", leader.seed())];
    let rest = vec![
        "cluster.remote.leader.mode=rest".to_owned(),
        format!("cluster.remote.leader.url={}", leader.url()),
    ];
    for connection in [rest, native] {
        let mut follower = TestNode::new(NODE, "stop-follower", "stop-follower", connection);
        follower.restart();
        set(
            &follower,
            &json!({"indices.recovery.max_bytes_per_sec": "500kb"}),
        );
        start(&follower);
        follower.must(200, "POST", STOP, None);
        assert_eq!(count(&follower), 1_000);
    }
}

#[test]
fn ci_a_first_copy_fails_if_its_leader_index_is_deleted_after_one_shard_has_arrived() {
    let leader = TestNode::start(NODE, "stop-leader");
    let follower = TestNode::start(NODE, "stop-follower");
    create(&leader, 2);
    write(&leader, 4_000, Some("one"));
    leader.must(200, "POST", "/shop/_flush", None);
    set(
        &follower,
        &json!({"cluster.remote.leader.seeds": [leader.seed()], "indices.recovery.max_bytes_per_sec": "100kb"}),
    );
    start(&follower);
    eventually(LIMIT, "the empty shard has started", || {
        follower.must(200, "GET", "/_cluster/health", None)["active_primary_shards"] == 1
    });

    leader.must(200, "DELETE", "/shop", None);
    await_status(&follower, "FAILED");
    follower.must(404, "GET", "/shop", None);
    let health = follower.must(200, "GET", "/_cluster/health", None);
    assert_eq!(health["status"], "green");
}

#[test]
fn a_stop_reads_what_a_rest_leader_has_written_since_the_last_poll() {
    let leader = TestNode::start(NODE, "stop-leader");
    create(&leader, 2);
    let connection = vec![
        "cluster.remote.leader.mode=rest".to_owned(),
        format!("cluster.remote.leader.url={}", leader.url()),
        "cluster.remote.leader.poll_interval=10m".to_owned(),
    ];
    let mut follower = TestNode::new(NODE, "stop-follower", "stop-follower", connection);
    follower.restart();
    start(&follower);
    await_status(&follower, "SYNCING");

    write(&leader, 1_000, None);
    follower.must(200, "POST", STOP, None);
    assert_eq!(count(&follower), 1_000);
}
