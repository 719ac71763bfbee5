//! Any of three nodes may die at any moment without losing an acknowledged write.

use crate::NODE;
use serde_json::json;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::eventually;

const WRITERS: usize = 6;

/// Writes documents with unique ids, one at a time, to any node that answers.
fn write(
    urls: &[String],
    writer: usize,
    stop: &AtomicBool,
    count: &AtomicUsize,
) -> BTreeMap<String, u64> {
    let clients: Vec<Client> = urls.iter().map(|url| Client::new(url).unwrap()).collect();
    let mut acknowledged = BTreeMap::new();
    let mut at = writer;
    for value in 0u64.. {
        if stop.load(Ordering::Relaxed) {
            break;
        }
        let id = format!("{writer}-{value}");
        match clients[at % clients.len()].json(
            "PUT",
            &format!("/w/_doc/{id}?timeout=5s"),
            Some(&json!({"v": value})),
        ) {
            Ok((200 | 201, _)) => {
                acknowledged.insert(id, value);
                count.fetch_add(1, Ordering::Relaxed);
            }
            _ => at += 1,
        }
    }
    acknowledged
}

#[test]
fn ci_acknowledged_writes_survive_the_death_of_any_node() {
    let mut cluster = TestCluster::start(NODE, "failover", 3);
    cluster.any().must(
        200,
        "PUT",
        "/w",
        Some(&json!({"settings": {"number_of_shards": 2, "number_of_replicas": 1}})),
    );
    cluster.wait_for_green();
    let urls: Vec<String> = cluster.nodes.iter().map(|node| node.url()).collect();
    let stop = Arc::new(AtomicBool::new(false));
    let count = Arc::new(AtomicUsize::new(0));
    let writers: Vec<_> = (0..WRITERS)
        .map(|writer| {
            let urls = urls.clone();
            let stop = Arc::clone(&stop);
            let count = Arc::clone(&count);
            std::thread::spawn(move || write(&urls, writer, &stop, &count))
        })
        .collect();
    for round in 0..6 {
        let before = count.load(Ordering::Relaxed);
        eventually(Duration::from_secs(20), "writes are acknowledged", || {
            count.load(Ordering::Relaxed) > before + 100
        });
        let victim = match round % 3 {
            0 => cluster.primary_of("w", 0),
            1 => cluster.manager(),
            _ => round % cluster.nodes.len(),
        };
        cluster.nodes[victim].kill();
        let killed = Instant::now();
        let before = count.load(Ordering::Relaxed);
        eventually(
            Duration::from_secs(20),
            "writes go on without the node",
            || count.load(Ordering::Relaxed) > before + 50,
        );
        eprintln!(
            "round {round}: 50 writes {} ms after the kill",
            killed.elapsed().as_millis()
        );
        cluster.nodes[victim].restart();
        cluster.wait_for_green();
    }
    stop.store(true, Ordering::Relaxed);
    let acknowledged: BTreeMap<String, u64> = writers
        .into_iter()
        .flat_map(|writer| writer.join().unwrap())
        .collect();
    assert!(
        acknowledged.len() > 500,
        "only {} writes were acknowledged",
        acknowledged.len()
    );
    for (id, value) in &acknowledged {
        let found = cluster.any().must(
            200,
            "GET",
            &format!("/w/_doc/{id}?consistency=linearizable"),
            None,
        );
        assert_eq!(found["_source"]["v"], *value, "{id}");
    }
    cluster.any().must(200, "POST", "/w/_refresh", None);
    let counts: Vec<_> = cluster
        .nodes
        .iter()
        .map(|node| {
            node.must(
                200,
                "GET",
                "/w/_search?size=0&track_total_hits=true&preference=_local",
                None,
            )["hits"]["total"]["value"]
                .clone()
        })
        .collect();
    assert!(
        counts.iter().all(|found| *found == counts[0]),
        "the copies differ: {counts:?}"
    );
}

#[test]
fn a_write_that_too_few_copies_would_hold_is_refused_before_it_happens() {
    let cluster = TestCluster::start(NODE, "insync", 2);
    let settings = |replicas: u32| json!({"settings": {"number_of_replicas": replicas, "write.min_in_sync_copies": 2}});
    cluster.any().must(200, "PUT", "/alone", Some(&settings(0)));
    cluster.any().must(200, "PUT", "/both", Some(&settings(1)));
    cluster.wait_for_green();
    let refused = cluster.any().must(
        503,
        "PUT",
        "/alone/_doc/1?timeout=1s",
        Some(&json!({"v": 1})),
    );
    assert_eq!(
        refused["error"]["reason"],
        "[alone][0] Not enough copies in sync to meet index.write.min_in_sync_copies [2] (have 1)"
    );
    assert_eq!(
        cluster.any().must(404, "GET", "/alone/_doc/1", None)["found"],
        false
    );
    let written = cluster
        .any()
        .must(201, "PUT", "/both/_doc/1", Some(&json!({"v": 1})));
    assert_eq!(
        written["_shards"],
        json!({"total": 2, "successful": 2, "failed": 0})
    );
}

#[test]
fn ci_a_node_shuts_down_even_if_its_primaries_have_no_other_copies() {
    let mut cluster = TestCluster::start(NODE, "asked", 3);
    // More primaries on each node than a small machine has processors.
    let index = json!({"settings": {"number_of_shards": 24, "number_of_replicas": 2}});
    cluster.any().must(200, "PUT", "/w", Some(&index));
    cluster.wait_for_green();
    let asked = cluster.manager();
    let gone = (cluster.manager() + 1) % 3;
    cluster.nodes[gone].kill();
    // Nothing is written, so the unassigned copies stay in the in-sync set.
    eventually(
        Duration::from_secs(20),
        "the loss of the copies is known",
        || {
            let health = cluster.nodes[asked]
                .client()
                .json("GET", "/_cluster/health", None);
            health.is_ok_and(|(_, health)| {
                health["status"] == "yellow" && health["number_of_nodes"] == 2
            })
        },
    );
    cluster.nodes[asked].stop_in_order();
}

/// Returns the hit count of each copy.
fn hit_counts(cluster: &TestCluster) -> Vec<u64> {
    let rows = cluster
        .any()
        .must(200, "GET", "/_cat/shards/s?format=json&h=node", None);
    let nodes = rows
        .as_array()
        .unwrap()
        .iter()
        .map(|row| row["node"].as_str().unwrap());
    let count = |node: &str| {
        cluster.any().must(
            200,
            "GET",
            &format!("/s/_count?preference=_only_nodes:{node}"),
            None,
        )["count"]
            .as_u64()
    };
    nodes.map(|node| count(node).unwrap()).collect()
}

/// Writes a hundred documents and refreshes.
fn write_and_refresh(cluster: &TestCluster) {
    let lines = "{\"index\":{}}\n{}\n".repeat(100);
    assert_eq!(cluster.any().bulk("s", &lines).unwrap().len(), 100);
    cluster.any().must(200, "POST", "/s/_refresh", None);
}

#[test]
fn a_restarted_copy_returns_the_same_hits_immediately() {
    let mut cluster = TestCluster::start(NODE, "shown", 3);
    // Scheduled refreshes are off, so a copy must make its documents searchable when it starts.
    let body = json!({"settings": {"number_of_shards": 1, "number_of_replicas": 2, "refresh_interval": "-1"}});
    cluster.any().must(200, "PUT", "/s", Some(&body));
    cluster.wait_for_green();
    let away = (cluster.primary_of("s", 0) + 1) % cluster.nodes.len();
    cluster.nodes[away].kill();
    write_and_refresh(&cluster);
    cluster.nodes[away].restart();
    cluster.wait_for_green();
    assert_eq!(hit_counts(&cluster), [100, 100, 100]);
    let shards = cluster.any().must(200, "GET", "/s/_recovery", None)["s"]["shards"].take();
    let back = shards
        .as_array()
        .unwrap()
        .iter()
        .find(|shard| shard["target"]["name"] == cluster.nodes[away].name())
        .unwrap();
    let moved = (
        &back["index"]["size"]["recovered_in_bytes"],
        &back["translog"]["recovered"],
    );
    assert_eq!(
        moved,
        (&json!(0), &json!(100)),
        "it lacked a hundred operations and no file: {back}"
    );
}

#[test]
fn nightly_a_node_without_a_quorum_serves_reads_unless_configured_not_to() {
    let mut cluster = TestCluster::start(NODE, "alone", 3);
    cluster.any().must(
        200,
        "PUT",
        "/a",
        Some(&json!({"settings": {"number_of_shards": 1, "number_of_replicas": 2}})),
    );
    cluster.wait_for_green();
    cluster
        .any()
        .must(201, "PUT", "/a/_doc/1?refresh=true", Some(&json!({"v": 1})));
    let reads = ["/a/_doc/1", "/a/_search", "/a/_count"];
    for (block, status) in [("write", 200), ("all", 503)] {
        let settings = json!({"persistent": {"cluster.no_cluster_manager_block": block}});
        cluster
            .any()
            .must(200, "PUT", "/_cluster/settings", Some(&settings));
        cluster.wait_for_green();
        // In one round the survivor is the primary's node, which cannot know whether another copy
        // was promoted.
        let left = (cluster.primary_of("a", 0) + usize::from(block == "all")) % cluster.nodes.len();
        let others: Vec<usize> = (0..cluster.nodes.len())
            .filter(|node| *node != left)
            .collect();
        for node in &others {
            cluster.nodes[*node].kill();
        }
        let alone = cluster.nodes[left].client();
        let blocked = |(found, body): &(u16, serde_json::Value)| {
            let reason = body["error"]["reason"].as_str().unwrap_or_default();
            *found == 503 && reason.contains("SERVICE_UNAVAILABLE/2/no cluster-manager")
        };
        eventually(
            Duration::from_secs(30),
            "a node without a quorum refuses to write",
            || {
                alone
                    .json("PUT", "/a/_doc/2?timeout=1s", Some(&json!({"v": 2})))
                    .is_ok_and(|answer| blocked(&answer))
            },
        );
        for target in reads {
            let answer = alone.json("GET", target, None).unwrap();
            assert!(
                answer.0 == status && blocked(&answer) == (status == 503),
                "{block}: {target}: {answer:?}"
            );
        }
        let (newest, body) = alone
            .json("GET", "/a/_doc/1?consistency=linearizable&timeout=1s", None)
            .unwrap();
        assert_eq!(newest, 503, "{block}: {body}");
        let (health, body) = alone
            .json(
                "GET",
                "/_cluster/health?cluster_manager_timeout=100ms",
                None,
            )
            .unwrap();
        assert_eq!(
            (health, &body["error"]["type"]),
            (503, &json!("cluster_manager_not_discovered_exception"))
        );
        for node in others {
            cluster.nodes[node].spawn();
        }
        cluster.wait_for_nodes(3);
        cluster.wait_for_green();
    }
}
