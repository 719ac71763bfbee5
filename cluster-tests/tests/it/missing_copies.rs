//! Which writes and reads succeed while in-sync copies or nodes are missing.

use crate::NODE;
use serde_json::json;
use std::time::Duration;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{copy_folder, eventually};

#[test]
fn a_write_that_too_few_copies_hold_is_not_acknowledged() {
    let mut cluster = TestCluster::start(NODE, "few", 3);
    let settings = json!({"settings": {"number_of_shards": 1, "number_of_replicas": 1, "index.write.min_in_sync_copies": 2}});
    cluster.any().must(200, "PUT", "/f", Some(&settings));
    cluster.wait_for_green();
    cluster
        .any()
        .must(201, "PUT", "/f/_doc/1", Some(&json!({})));
    let primary = cluster.primary_of("f", 0);
    let shards = cluster
        .any()
        .must(200, "GET", "/_cat/shards/f?format=json", None);
    let replica = shards
        .as_array()
        .unwrap()
        .iter()
        .find(|copy| copy["prirep"] == "r")
        .unwrap()["node"]
        .as_str()
        .unwrap()
        .to_owned();
    let replica = cluster.place_of(&replica);
    assert_ne!(primary, replica);
    cluster.nodes[replica].kill();
    // This write is sequenced before the primary learns that the copy is lost.
    let refused = cluster.nodes[primary].must(503, "PUT", "/f/_doc/2?timeout=5s", Some(&json!({})));
    assert!(
        refused
            .to_string()
            .contains("index.write.min_in_sync_copies"),
        "{refused}"
    );
    cluster.nodes[replica].restart();
    cluster.wait_for_green();
    let written = cluster
        .any()
        .must(201, "PUT", "/f/_doc/3", Some(&json!({})));
    assert_eq!(written["_shards"]["successful"], 2, "{written}");
}

#[test]
fn ci_an_index_has_as_many_replicas_as_there_are_nodes_for_them() {
    let mut cluster = TestCluster::start(NODE, "wide", 3);
    cluster.any().must(
        200,
        "PUT",
        "/w",
        Some(&json!({"settings": {"index.auto_expand_replicas": "0-all"}})),
    );
    let has = |cluster: &TestCluster, replicas: &str| {
        eventually(
            Duration::from_secs(30),
            "the replicas follow the nodes",
            || {
                let settings = cluster.any().must(200, "GET", "/w/_settings", None);
                settings["w"]["settings"]["index"]["number_of_replicas"] == replicas
            },
        );
        cluster.wait_for_green();
    };
    has(&cluster, "2");
    cluster
        .any()
        .must(201, "PUT", "/w/_doc/1", Some(&json!({})));
    let primary = cluster.primary_of("w", 0);
    cluster.nodes[(primary + 1) % 3].kill();
    has(&cluster, "1");
    cluster
        .any()
        .must(201, "PUT", "/w/_doc/2", Some(&json!({})));
    cluster.nodes[(primary + 1) % 3].restart();
    has(&cluster, "2");
    cluster.any().must(200, "POST", "/w/_refresh", None);
    for node in &cluster.nodes {
        assert_eq!(
            node.must(200, "GET", "/w/_count?preference=_only_local", None)["count"],
            2
        );
    }
    let leaving = cluster.nodes[primary].name();
    let excluded = json!({"persistent": {"cluster.routing.allocation.exclude._name": leaving}});
    cluster
        .any()
        .must(200, "PUT", "/_cluster/settings", Some(&excluded));
    has(&cluster, "1");
    eventually(
        Duration::from_secs(30),
        "the excluded node is drained",
        || {
            !cluster
                .any()
                .must(200, "GET", "/_cat/shards/w?format=json&h=node", None)
                .to_string()
                .contains(leaving)
        },
    );
}

#[test]
fn ci_a_search_skips_lost_shards_unless_partial_results_are_disallowed() {
    let mut cluster = TestCluster::start(NODE, "part", 3);
    cluster.any().must(
        200,
        "PUT",
        "/p",
        Some(&json!({"settings": {"number_of_shards": 3, "number_of_replicas": 0}})),
    );
    cluster.wait_for_green();
    let lines: String = (0..60)
        .map(|id| format!("{{\"index\":{{\"_id\":\"{id}\"}}}}\n{{\"n\":{id}}}\n"))
        .collect();
    cluster.any().bulk("p", &lines).unwrap();
    cluster.any().must(200, "POST", "/p/_refresh", None);
    let victim = cluster.primary_of("p", 1);
    cluster.nodes[victim].kill();
    let found = cluster.any().must(200, "GET", "/p/_search?size=100", None);
    let failed = found["_shards"]["failed"].as_u64().unwrap();
    let hits = found["hits"]["hits"].as_array().unwrap().len();
    assert!(failed >= 1 && hits > 0 && hits < 60, "{found}");
    cluster.any().must(
        503,
        "GET",
        "/p/_search?allow_partial_search_results=false",
        None,
    );
}

#[test]
fn a_cluster_manager_excluded_from_voting_steps_down() {
    let cluster = TestCluster::start(NODE, "vote", 3);
    let manager = cluster.manager();
    let name = cluster.nodes[manager].name();
    cluster.any().must(
        200,
        "POST",
        &format!("/_cluster/voting_config_exclusions?node_names={name}"),
        None,
    );
    // Briefly, no node is the cluster manager.
    eventually(
        Duration::from_secs(20),
        "another node manages the cluster",
        || {
            let rows = cluster.any().client().json(
                "GET",
                "/_cat/nodes?format=json&h=name,cluster_manager",
                None,
            );
            let other = |rows: &serde_json::Value| {
                rows.as_array()
                    .into_iter()
                    .flatten()
                    .any(|row| row["cluster_manager"] == "*" && row["name"] != name)
            };
            rows.is_ok_and(|(_, rows)| other(&rows))
        },
    );
    cluster.any().must(200, "PUT", "/v", None);
    cluster.any().must(
        200,
        "DELETE",
        "/_cluster/voting_config_exclusions?wait_for_removal=false",
        None,
    );
}

#[test]
fn ci_a_primary_that_lost_documents_is_replaced_by_a_complete_copy() {
    let mut cluster = TestCluster::start(NODE, "lost", 2);
    cluster.any().must(
        200,
        "PUT",
        "/l",
        Some(&json!({"settings": {"number_of_shards": 1, "number_of_replicas": 1}})),
    );
    cluster.wait_for_green();
    let write = |cluster: &TestCluster, ids: std::ops::Range<u32>| {
        let lines: String = ids
            .map(|id| format!("{{\"index\":{{\"_id\":\"{id}\"}}}}\n{{\"n\":{id}}}\n"))
            .collect();
        cluster.any().bulk("l", &lines).unwrap();
    };
    write(&cluster, 0..100);
    let uuid =
        cluster.any().must(200, "GET", "/l/_settings", None)["l"]["settings"]["index"]["uuid"]
            .as_str()
            .unwrap()
            .to_owned();
    let stop = |cluster: &mut TestCluster| cluster.nodes.iter_mut().for_each(|node| node.kill());
    let start = |cluster: &mut TestCluster| {
        cluster.nodes.iter_mut().for_each(|node| node.spawn());
        cluster.wait_for_nodes(2);
        cluster.wait_for_green();
    };
    // Either copy may become the primary when both are back, so each in turn is the one that lost
    // writes.
    for round in 1..=4 {
        let shard = cluster.nodes[round as usize % 2]
            .data()
            .join("indices")
            .join(&uuid)
            .join("0");
        let saved = shard.with_extension("saved");
        let durability = if round > 2 { "request" } else { "async" };
        let settings = json!({"index.translog.durability": durability, "index.translog.sync_interval": "1h", "index.refresh_interval": -1});
        cluster
            .any()
            .must(200, "PUT", "/l/_settings", Some(&settings));
        stop(&mut cluster);
        copy_folder(&shard, &saved);
        start(&mut cluster);
        write(&cluster, round * 100..(round + 1) * 100);
        // Under `async` the kill follows the answer at once, so the writes are in no flushed index.
        // They must survive whether or not a copy has persisted the global checkpoint by then.
        if durability == "request" {
            eventually(
                Duration::from_secs(10),
                "both copies know what was acknowledged",
                || {
                    let stats = cluster
                        .any()
                        .must(200, "GET", "/l/_stats?level=shards", None);
                    let copies = stats["indices"]["l"]["shards"]["0"]
                        .as_array()
                        .cloned()
                        .unwrap_or_default();
                    let end = i64::from((round + 1) * 100) - 1;
                    copies.len() == 2
                        && copies
                            .iter()
                            .all(|copy| copy["seq_no"]["global_checkpoint"] == end)
                },
            );
            cluster.any().must(200, "POST", "/l/_flush", None);
        }
        stop(&mut cluster);
        std::fs::remove_dir_all(&shard).unwrap();
        std::fs::rename(&saved, &shard).unwrap();
        start(&mut cluster);
        cluster.any().must(200, "POST", "/l/_refresh", None);
        for node in &cluster.nodes {
            let count =
                node.must(200, "GET", "/l/_count?preference=_only_local", None)["count"].as_u64();
            assert_eq!(
                count,
                Some(u64::from(round + 1) * 100),
                "{} in round {round}",
                node.name()
            );
        }
    }
}
