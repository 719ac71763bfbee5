//! Replication between clusters of three nodes. Any node may die, and the follower still converges
//! to the leader.

use crate::NODE;
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, assert_same, eventually, follow, stop_following};
use tandem_cluster_tests::varied::varied;

/// How often a node is killed.
const KILLS: usize = 8;

/// Returns `max_seq_no` of each primary.
fn max_seq_nos(node: &TestNode, index: &str) -> Vec<i64> {
    let stats = node.must(200, "GET", &format!("/{index}/_stats?level=shards"), None);
    let shards = stats["indices"][index]["shards"]
        .as_object()
        .cloned()
        .unwrap_or_default();
    let primary = |copies: &Value| {
        copies
            .as_array()
            .into_iter()
            .flatten()
            .find(|copy| copy["routing"]["primary"] == true)
            .cloned()
    };
    shards
        .values()
        .filter_map(primary)
        .map(|copy| copy["seq_no"]["max_seq_no"].as_i64().unwrap_or(-2))
        .collect()
}

/// Waits until the follower has caught up. There must be no concurrent writes.
fn await_caught_up(leader: &TestNode, follower: &TestNode) {
    let wanted = max_seq_nos(leader, "w");
    eventually(
        Duration::from_secs(60),
        "the follower is level with its leader",
        || {
            let status = follower
                .client()
                .json("GET", "/_plugins/_replication/w/_status", None);
            let syncing =
                status.is_ok_and(|(code, status)| code == 200 && status["status"] == "SYNCING");
            syncing && max_seq_nos(follower, "w") == wanted
        },
    );
}

/// Writes bulks of index, update and delete until told to stop.
fn write(urls: &[String], stop: &AtomicBool, written: &AtomicU64) {
    let clients: Vec<_> = urls
        .iter()
        .map(|url| tandem_cluster_tests::client::Client::new(url).unwrap())
        .collect();
    let mut at = 0;
    for round in 0u64.. {
        if stop.load(Ordering::Relaxed) {
            return;
        }
        let mut lines = String::new();
        for step in 0..20 {
            let id = (round * 7 + step * 3) % 400;
            match step % 5 {
                4 => lines.push_str(&format!("{{\"delete\":{{\"_id\":\"{id}\"}}}}\n")),
                _ => lines.push_str(&format!(
                    "{{\"index\":{{\"_id\":\"{id}\"}}}}\n{{\"id\":\"{id}\",\"v\":{}}}\n",
                    round * 100 + step
                )),
            }
        }
        let request = tandem_cluster_tests::client::Request {
            method: "POST".into(),
            target: "/w/_bulk?timeout=5s".into(),
            headers: vec![("Content-Type".into(), "application/x-ndjson".into())],
            body: Some(lines.into_bytes()),
            chunked: false,
        };
        match clients[at % clients.len()].send(&request) {
            Ok(response) if response.status == 200 => {
                written.fetch_add(20, Ordering::Relaxed);
            }
            _ => at += 1,
        }
    }
}

#[test]
fn nightly_any_node_of_either_cluster_may_die_while_one_follows_the_other() {
    let mut leader = TestCluster::start(NODE, "east", 3);
    let mut follower = TestCluster::start(NODE, "west", 3);
    let index = json!({
        "settings": {"number_of_shards": 2, "number_of_replicas": 1},
        "mappings": {"properties": {"id": {"type": "keyword"}, "v": {"type": "long"}}}
    });
    leader
        .any()
        .must(200, "PUT", "/w", Some(&varied("kills", index)));
    leader.wait_for_green();
    let seeds: Vec<String> = leader.nodes.iter().map(TestNode::seed).collect();
    follower.any().must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"cluster.remote.leader.seeds": seeds}})),
    );
    let start = json!({"leader_alias": "leader", "leader_index": "w"});
    follower
        .any()
        .must(200, "PUT", "/_plugins/_replication/w/_start", Some(&start));
    let urls: Vec<String> = leader.nodes.iter().map(TestNode::url).collect();
    let stop = Arc::new(AtomicBool::new(false));
    let written = Arc::new(AtomicU64::new(0));
    let writer = {
        let stop = Arc::clone(&stop);
        let written = Arc::clone(&written);
        std::thread::spawn(move || write(&urls, &stop, &written))
    };
    for round in 0..KILLS {
        let before = written.load(Ordering::Relaxed);
        eventually(Duration::from_secs(30), "writes go on", || {
            written.load(Ordering::Relaxed) > before + 400
        });
        let cluster = if round % 2 == 0 {
            &mut leader
        } else {
            &mut follower
        };
        let victim = if round % 4 < 2 {
            cluster.primary_of("w", 0)
        } else {
            cluster.manager()
        };
        cluster.nodes[victim].kill();
        let before = written.load(Ordering::Relaxed);
        eventually(
            Duration::from_secs(30),
            "writes go on without the node",
            || written.load(Ordering::Relaxed) > before + 100,
        );
        let cluster = if round % 2 == 0 {
            &mut leader
        } else {
            &mut follower
        };
        cluster.nodes[victim].restart();
        cluster.wait_for_green();
    }
    stop.store(true, Ordering::Relaxed);
    writer.join().unwrap();
    await_caught_up(leader.any(), follower.any());
    let documents = leader.any().documents("w");
    assert!(documents.len() > 100, "only {} documents", documents.len());
    for node in leader.running().chain(follower.running()) {
        assert_same(&documents, &node.documents("w"));
    }
    // The whole leader cluster is lost, and the follower is promoted.
    for node in &mut leader.nodes {
        node.kill();
    }
    follower.nodes[1].must(
        200,
        "POST",
        "/_plugins/_replication/w/_stop",
        Some(&json!({})),
    );
    follower.nodes[2].must(
        201,
        "PUT",
        "/w/_doc/mine?refresh=true",
        Some(&json!({"id": "mine", "v": 1})),
    );
    for node in &follower.nodes {
        assert_eq!(node.documents("w").len(), documents.len() + 1);
    }
}

#[test]
fn ci_a_follower_with_replicas_opens_for_writes_at_once_while_its_leader_goes_on_writing() {
    let leader = TestCluster::start(NODE, "opener-east", 1);
    let follower = TestCluster::start(NODE, "opener-west", 2);
    let seeds = json!({"persistent": {"cluster.remote.leader.seeds": [leader.any().seed()]}});
    follower
        .any()
        .must(200, "PUT", "/_cluster/settings", Some(&seeds));
    let index = json!({
        "settings": {"number_of_shards": 4, "number_of_replicas": 1},
        "mappings": {"properties": {"id": {"type": "keyword"}, "v": {"type": "long"}}}
    });
    let start = json!({"leader_alias": "leader", "leader_index": "w"});
    for _ in 0..4 {
        leader
            .any()
            .must(200, "PUT", "/w", Some(&varied("opener", index.clone())));
        follower.any().must(
            200,
            "PUT",
            "/_plugins/_replication/w/_start?wait_for_restore=true",
            Some(&start),
        );
        follower.wait_for_green();
        let stop = Arc::new(AtomicBool::new(false));
        let written = Arc::new(AtomicU64::new(0));
        let writers: Vec<_> = (0..4)
            .map(|_| {
                let urls = vec![leader.any().url()];
                let stop = Arc::clone(&stop);
                let written = Arc::clone(&written);
                std::thread::spawn(move || write(&urls, &stop, &written))
            })
            .collect();
        eventually(
            Duration::from_secs(60),
            "operations stream to every shard",
            || {
                max_seq_nos(follower.any(), "w")
                    .iter()
                    .all(|max_seq_no| *max_seq_no >= 100)
            },
        );
        stop_following(follower.any(), "w");
        follower.nodes[1].must(
            201,
            "PUT",
            "/w/_doc/mine?refresh=true",
            Some(&json!({"id": "mine", "v": 1})),
        );
        stop.store(true, Ordering::Relaxed);
        writers
            .into_iter()
            .for_each(|writer| writer.join().unwrap());
        for node in &follower.nodes {
            assert!(node.documents("w").iter().any(|(id, _)| id == "mine"));
        }
        follower.any().must(200, "DELETE", "/w", None);
        leader.any().must(200, "DELETE", "/w", None);
    }
}

#[test]
fn ci_replicas_that_recover_while_their_follower_is_promoted_start() {
    let leader = TestCluster::start(NODE, "recovering-east", 1);
    let follower = TestCluster::start(NODE, "recovering-west", 2);
    let east = leader.any();
    let west = follower.any();
    let limit = json!({"persistent": {"cluster.routing.allocation.node_concurrent_recoveries": 8}});
    west.must(200, "PUT", "/_cluster/settings", Some(&limit));

    // The promotion must fall between a replica's catching up and its report, so each round begins
    // it a little later.
    for round in 0..10 {
        east.must(
            200,
            "PUT",
            "/w",
            Some(&json!({"settings": {"number_of_shards": 6, "number_of_replicas": 0}})),
        );
        follow(east, west, "w", "w");
        await_caught_up(east, west);
        west.must(
            200,
            "PUT",
            "/_plugins/_replication/w/_update",
            Some(&json!({"settings": {"index.number_of_replicas": 1}})),
        );
        std::thread::sleep(Duration::from_millis(round * 15));
        stop_following(west, "w");

        let health = west.must(
            200,
            "GET",
            "/_cluster/health/w?wait_for_status=green&wait_for_active_shards=12&timeout=25s",
            None,
        );
        assert_eq!(health["active_shards"], 12);
        west.must(200, "DELETE", "/w", None);
        east.must(200, "DELETE", "/w", None);
    }
}

#[test]
fn a_stopped_follower_becomes_writable_even_if_its_primary_dies() {
    let leader = TestCluster::start(NODE, "orphan-east", 1);
    let mut follower = TestCluster::start(NODE, "orphan-west", 3);
    let seeds = json!({"persistent": {"cluster.remote.leader.seeds": [leader.any().seed()]}});
    follower
        .any()
        .must(200, "PUT", "/_cluster/settings", Some(&seeds));
    let index = json!({"settings": {"number_of_shards": 3, "number_of_replicas": 1, "index.unassigned.node_left.delayed_timeout": "1m"}});
    leader
        .any()
        .must(200, "PUT", "/w", Some(&varied("orphan", index)));
    let start = json!({"leader_alias": "leader", "leader_index": "w"});
    follower.any().must(
        200,
        "PUT",
        "/_plugins/_replication/w/_start?wait_for_restore=true",
        Some(&start),
    );
    follower.wait_for_green();
    // The cluster manager must survive, so that the stop is committed before the node's removal.
    let manager = follower.manager();
    let victim = (0..3)
        .map(|shard| follower.primary_of("w", shard))
        .find(|node| *node != manager)
        .expect("not every primary is there");
    follower.nodes[victim].kill();
    // It restarts with an empty disk, and the stop must not wait for it.
    follower.nodes[victim].spawn();
    stop_following(&follower.nodes[manager], "w");
    for number in 0..12 {
        let target = format!("/w/_doc/{number}?timeout=20s");
        follower.nodes[manager].must(201, "PUT", &target, Some(&json!({"n": number})));
    }
    follower.wait_for_green();
}

#[test]
fn a_follower_with_one_seed_discovers_the_other_nodes() {
    let mut leader = TestCluster::start(NODE, "sniff-east", 3);
    let follower = TestCluster::start(NODE, "sniff-west", 1);
    let settings = json!({"settings": {"number_of_shards": 1, "number_of_replicas": 2}});
    leader
        .any()
        .must(200, "PUT", "/w", Some(&varied("sniff", settings)));
    leader.wait_for_green();
    let seeds = json!({"persistent": {"cluster.remote.leader.seeds": [leader.nodes[0].seed()]}});
    follower
        .any()
        .must(200, "PUT", "/_cluster/settings", Some(&seeds));
    let start = json!({"leader_alias": "leader", "leader_index": "w", "settings": {"index.number_of_replicas": 0}});
    follower.any().must(
        200,
        "PUT",
        "/_plugins/_replication/w/_start?wait_for_restore=true",
        Some(&start),
    );
    leader.nodes[0].kill();
    leader.nodes[1].must(201, "PUT", "/w/_doc/1", Some(&json!({"v": 1})));
    eventually(
        Duration::from_secs(20),
        "what is written later arrives",
        || {
            follower
                .any()
                .client()
                .json("GET", "/w/_doc/1", None)
                .is_ok_and(|(status, _)| status == 200)
        },
    );
    let info = follower.any().must(200, "GET", "/_remote/info", None);
    assert_eq!(
        (
            &info["leader"]["connected"],
            info["leader"]["seeds"].as_array().map(Vec::len)
        ),
        (&json!(true), Some(1)),
        "{info}"
    );
}

#[test]
fn proxy_mode_uses_only_the_proxy_and_sniff_mode_uses_the_current_nodes() {
    let mut leader = TestCluster::start(NODE, "mode-east", 3);
    let follower = TestNode::start(NODE, "mode-west");
    let seed = leader.nodes[0].seed();
    let remotes = json!({
        "cluster.remote.nodes.seeds": [seed],
        "cluster.remote.front.mode": "proxy",
        "cluster.remote.front.proxy_address": seed,
    });
    follower.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": remotes})),
    );
    let connected = || {
        let info = follower.must(200, "GET", "/_remote/info", None);
        (
            info["nodes"]["connected"] == true,
            info["front"]["connected"] == true,
        )
    };
    assert_eq!(connected(), (true, true));
    for node in &mut leader.nodes[1..] {
        node.kill();
        node.change_ports();
        node.restart();
    }
    leader.wait_for_nodes(3);
    assert_eq!(connected(), (true, true));
    leader.nodes[0].kill();
    eventually(
        Duration::from_secs(20),
        "a node is found that has moved",
        || connected().0,
    );
    assert_eq!(connected(), (true, false));
}

#[test]
fn ci_the_primaries_of_both_sides_move_while_one_follows_the_other() {
    let leader = TestCluster::start(NODE, "moved-east", 2);
    let follower = TestCluster::start(NODE, "moved-west", 2);
    let index = json!({
        "settings": {"number_of_shards": 1, "number_of_replicas": 0},
        "mappings": {"properties": {"id": {"type": "keyword"}, "v": {"type": "long"}}}
    });
    leader
        .any()
        .must(200, "PUT", "/w", Some(&varied("moved", index)));
    let seeds = json!({"persistent": {"cluster.remote.leader.seeds": [leader.any().seed()]}});
    follower
        .any()
        .must(200, "PUT", "/_cluster/settings", Some(&seeds));
    let start = json!({"leader_alias": "leader", "leader_index": "w"});
    follower.any().must(
        200,
        "PUT",
        "/_plugins/_replication/w/_start?wait_for_restore=true",
        Some(&start),
    );
    let stop = AtomicBool::new(false);
    let written = AtomicU64::new(0);
    let urls = [leader.any().url()];
    std::thread::scope(|scope| {
        scope.spawn(|| write(&urls, &stop, &written));
        for _ in 0..2 {
            for cluster in [&leader, &follower] {
                let before = written.load(Ordering::Relaxed);
                eventually(Duration::from_secs(30), "writes go on", || {
                    written.load(Ordering::Relaxed) > before + 400
                });
                let from = cluster.primary_of("w", 0);
                let here = cluster.nodes[from].name();
                let there = cluster.nodes[1 - from].name();
                let order = json!({"commands": [{"move": {"index": "w", "shard": 0, "from_node": here, "to_node": there}}]});
                cluster
                    .any()
                    .must(200, "POST", "/_cluster/reroute", Some(&order));
                eventually(Duration::from_secs(30), "the primary has moved", || {
                    cluster.primary_of("w", 0) != from
                });
            }
        }
        stop.store(true, Ordering::Relaxed);
    });
    await_caught_up(leader.any(), follower.any());
    let verified = follower
        .any()
        .must(200, "GET", "/_plugins/_replication/w/_verify", None);
    assert_eq!(verified["equal"], true, "{verified}");
    assert!(leader.any().documents("w").len() > 100);
}
