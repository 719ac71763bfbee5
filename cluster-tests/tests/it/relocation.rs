//! Shards relocate while clients write, without a lost or refused write.

use crate::NODE;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use tandem_cluster_tests::client::{Client, Request, Response};
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::eventually;

const WRITERS: usize = 4;
/// How long the copies of a node may take to move away.
const MOVE_LIMIT: Duration = Duration::from_secs(60);

type Written = BTreeMap<String, u64>;

/// Writes one document at a time. Returns the acknowledged ids and the failures.
fn write(
    url: &str,
    writer: usize,
    stop: &AtomicBool,
    count: &AtomicUsize,
) -> (Written, Vec<String>) {
    let client = Client::new(url).unwrap();
    let mut acknowledged = Written::new();
    let mut failed = Vec::new();
    for value in 0u64.. {
        if stop.load(Ordering::Relaxed) {
            break;
        }
        let id = format!("{writer}-{value}");
        match client.json("PUT", &format!("/r/_doc/{id}"), Some(&json!({"v": value}))) {
            Ok((200 | 201, _)) => {
                acknowledged.insert(id, value);
                count.fetch_add(1, Ordering::Relaxed);
            }
            other => failed.push(format!("{other:?}")),
        }
    }
    (acknowledged, failed)
}

fn copies_on(cluster: &TestCluster, node: &str) -> usize {
    let shards = cluster
        .any()
        .must(200, "GET", "/_cat/shards?format=json", None);
    let on = |shard: &&Value| {
        shard["node"]
            .as_str()
            .is_some_and(|text| text.starts_with(node) || text.ends_with(&format!(" {node}")))
    };
    shards.as_array().unwrap().iter().filter(on).count()
}

#[test]
fn ci_the_copies_of_an_excluded_node_move_away_under_writes() {
    let cluster = TestCluster::start(NODE, "move", 3);
    cluster.any().must(
        200,
        "PUT",
        "/r",
        Some(&json!({"settings": {"number_of_shards": 3, "number_of_replicas": 1}})),
    );
    cluster.wait_for_green();
    let urls: Vec<String> = cluster.nodes.iter().map(|node| node.url()).collect();
    let stop = Arc::new(AtomicBool::new(false));
    let count = Arc::new(AtomicUsize::new(0));
    let writers: Vec<_> = (0..WRITERS)
        .map(|writer| {
            let url = urls[writer % urls.len()].clone();
            let stop = Arc::clone(&stop);
            let count = Arc::clone(&count);
            std::thread::spawn(move || write(&url, writer, &stop, &count))
        })
        .collect();
    let go_on = |what: &str| {
        let before = count.load(Ordering::Relaxed);
        eventually(Duration::from_secs(20), what, || {
            count.load(Ordering::Relaxed) > before + 50
        });
    };
    go_on("writes are acknowledged");
    for node in &cluster.nodes {
        let name = node.name();
        let exclude = json!({"persistent": {"cluster.routing.allocation.exclude._name": name}});
        cluster
            .any()
            .must(200, "PUT", "/_cluster/settings", Some(&exclude));
        eventually(
            MOVE_LIMIT,
            &format!("the copies of {name} move away"),
            || copies_on(&cluster, name) == 0,
        );
        eventually(MOVE_LIMIT, "the data that moved away is removed", || {
            !has_shard_data(&node.data().join("indices"))
        });
        go_on("writes go on");
        let found = cluster.any().must(200, "GET", "/_cluster/health", None);
        assert_eq!(found["status"], "green", "{found}");
    }
    stop.store(true, Ordering::Relaxed);
    let mut acknowledged = Written::new();
    for writer in writers {
        let (written, failed) = writer.join().unwrap();
        assert!(
            failed.is_empty(),
            "{} writes failed, the first with {}",
            failed.len(),
            failed[0]
        );
        acknowledged.extend(written);
    }
    for (id, value) in &acknowledged {
        let found = cluster
            .any()
            .must(200, "GET", &format!("/r/_doc/{id}"), None);
        assert_eq!(found["_source"]["v"], *value, "{id}");
    }
    cluster.any().must(200, "POST", "/r/_refresh", None);
    let total = cluster.any().must(200, "GET", "/r/_count", None);
    assert_eq!(total["count"], acknowledged.len(), "each was written once");
}

#[test]
fn nightly_a_refresh_reaches_a_replica_that_is_being_moved() {
    const MOVES: usize = 30;
    let cluster = TestCluster::start(NODE, "refresh-move", 3);
    let client = cluster.any();
    client.must(
        200,
        "PUT",
        "/r",
        Some(&json!({"settings": {"number_of_replicas": 1, "refresh_interval": -1}})),
    );
    cluster.wait_for_green();
    let shards = || client.must(200, "GET", "/_cat/shards/r?format=json&s=prirep", None);
    let mut written = 0;
    for _ in 0..MOVES {
        let before = shards();
        let free = cluster
            .nodes
            .iter()
            .map(|node| node.name())
            .find(|name| before[0]["node"] != *name && before[1]["node"] != *name);
        let to = free.unwrap();
        let command = json!({"move": {"index": "r", "shard": 0, "from_node": before[1]["node"], "to_node": to}});
        client.must(
            200,
            "POST",
            "/_cluster/reroute",
            Some(&json!({"commands": [command]})),
        );
        // No pause: only the last write before the target starts can be missed.
        let began = Instant::now();
        let mut has_moved = false;
        while !has_moved {
            assert!(
                began.elapsed() < MOVE_LIMIT,
                "the replica does not move: {}",
                shards()
            );
            written += 1;
            client.must(201, "POST", "/r/_doc", Some(&json!({})));
            let refreshed = client.must(200, "POST", "/r/_refresh", None);
            assert_eq!(
                refreshed["_shards"],
                json!({"total": 2, "successful": 2, "failed": 0})
            );
            has_moved = shards()[1]["node"] == to;
            assert_eq!(
                client.must(200, "GET", "/r/_count?preference=_replica_first", None)["count"],
                written
            );
        }
    }
}

#[test]
fn ci_a_started_copy_that_is_cancelled_starts_again() {
    let cluster = TestCluster::start(NODE, "cancel", 2);
    let client = cluster.any();
    client.must(
        200,
        "PUT",
        "/c",
        Some(&json!({"settings": {"number_of_replicas": 1}})),
    );
    // Sorted by `prirep`, the primary comes first.
    for (written, (row, replicas)) in (1..).zip([(1, 1), (0, 1), (0, 0)]) {
        client.must(
            200,
            "PUT",
            "/c/_settings",
            Some(&json!({"number_of_replicas": replicas})),
        );
        cluster.wait_for_green();
        client.must(201, "POST", "/c/_doc?refresh=true", Some(&json!({})));
        let shards = client.must(200, "GET", "/_cat/shards/c?format=json&s=prirep", None);
        let command = json!({"cancel": {"index": "c", "shard": 0, "node": shards[row]["node"], "allow_primary": true}});
        client.must(
            200,
            "POST",
            "/_cluster/reroute",
            Some(&json!({"commands": [command]})),
        );
        cluster.wait_for_green();
        assert_eq!(
            client.must(200, "GET", "/c/_count?preference=_replica_first", None)["count"],
            written
        );
    }
    // The old primary could go on acknowledging writes beside one that is forced in the same step.
    let from = cluster.primary_of("c", 0);
    let cancel = json!({"cancel": {"index": "c", "shard": 0, "node": cluster.nodes[from].name(), "allow_primary": true}});
    for kind in ["allocate_empty_primary", "allocate_stale_primary"] {
        let force = json!({kind: {"index": "c", "shard": 0, "node": cluster.nodes[1 - from].name(), "accept_data_loss": true}});
        let refused = client.must(
            400,
            "POST",
            "/_cluster/reroute",
            Some(&json!({"commands": [cancel, force]})),
        );
        assert!(
            refused["error"]["reason"]
                .as_str()
                .unwrap()
                .ends_with("stop that node first"),
            "{refused}"
        );
    }
    assert_eq!(client.must(200, "GET", "/c/_count", None)["count"], 3);
}

#[test]
fn nightly_a_member_that_wakes_up_acknowledges_no_write_on_a_primary_that_was_replaced() {
    let cluster = TestCluster::start(NODE, "replaced", 3);
    let manager = cluster.manager();
    let [client, old, new] = [0, 1, 2].map(|offset| &cluster.nodes[(manager + offset) % 3]);
    let patient = json!({"cluster.fault_detection.follower_check.timeout": "60s", "cluster.routing.rebalance.enable": "none"});
    client.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": patient})),
    );
    let settings = json!({"number_of_shards": 4, "number_of_replicas": 0, "index.routing.allocation.require._name": old.name()});
    client.must(200, "PUT", "/w", Some(&json!({"settings": settings})));
    cluster.wait_for_green();
    client.must(
        200,
        "PUT",
        "/w/_settings",
        Some(&json!({"index.routing.allocation.require._name": null})),
    );

    old.pause();
    let cancel = |shard: u32| json!({"cancel": {"index": "w", "shard": shard, "node": old.name(), "allow_primary": true}});
    let force = |shard: u32| json!({"allocate_empty_primary": {"index": "w", "shard": shard, "node": new.name(), "accept_data_loss": true}});
    for commands in [
        (0..4).map(cancel).collect::<Vec<_>>(),
        (0..4)
            .flat_map(|shard| [cancel(shard), force(shard)])
            .collect(),
    ] {
        client.must(
            200,
            "POST",
            "/_cluster/reroute",
            Some(&json!({"commands": commands})),
        );
    }
    let health = client.must(200, "GET", "/_cluster/health/w?wait_for_status=green", None);
    assert_eq!(
        health["number_of_nodes"], 3,
        "the new timeout holds for a node that was being watched"
    );

    // The kernel accepts and queues the requests for the stopped process.
    let address = old.url().replace("http://", "");
    let queue = |id: u32| {
        let headers = vec![("Content-Type".to_owned(), "application/json".to_owned())];
        let request = Request {
            method: "PUT".into(),
            target: format!("/w/_doc/{id}"),
            headers,
            body: Some(b"{}".into()),
            chunked: false,
        };
        let mut connection = TcpStream::connect(&address).unwrap();
        connection.set_read_timeout(Some(MOVE_LIMIT)).unwrap();
        connection.write_all(&request.message(&address)).unwrap();
        (request, connection)
    };
    let queued: Vec<_> = (0..32).map(queue).collect();
    old.resume();
    let mut acknowledged = Vec::new();
    for (request, mut connection) in queued {
        let mut answer = Vec::new();
        connection.read_to_end(&mut answer).unwrap();
        acknowledged.extend(
            (Response::read(&request, &answer).unwrap().status == 201).then_some(request.target),
        );
    }
    assert!(!acknowledged.is_empty());
    for path in acknowledged {
        client.must(200, "GET", &path, None);
    }
}

/// Whether a node's `indices` folder holds a copy of a shard.
fn has_shard_data(indices: &std::path::Path) -> bool {
    let Ok(folders) = fs::read_dir(indices) else {
        return false;
    };
    folders
        .filter_map(Result::ok)
        .any(|folder| fs::read_dir(folder.path()).is_ok_and(|mut shards| shards.next().is_some()))
}

#[test]
fn nightly_a_stale_copy_becomes_the_primary_only_by_hand() {
    let mut cluster = TestCluster::start(NODE, "stale", 3);
    // The index is excluded from the third node, which only votes.
    let third = cluster.nodes[2].name().to_owned();
    let settings = json!({"number_of_replicas": 1, "index.unassigned.node_left.delayed_timeout": "10m", "index.routing.allocation.exclude._name": third});
    cluster
        .any()
        .must(200, "PUT", "/s", Some(&json!({"settings": settings})));
    cluster.wait_for_green();
    assert_eq!(
        cluster
            .any()
            .bulk("s", &"{\"index\":{}}\n{\"v\":0}\n".repeat(100))
            .unwrap()
            .len(),
        100
    );
    cluster
        .any()
        .must(201, "PUT", "/s/_doc/old", Some(&json!({"v": 1})));
    let fresh = cluster.primary_of("s", 0);
    let stale = 1 - fresh;
    cluster.nodes[stale].kill();
    eventually(
        Duration::from_secs(20),
        "writes go on with one copy",
        || {
            let written = cluster.nodes[fresh].client().json(
                "PUT",
                "/s/_doc/new?timeout=5s",
                Some(&json!({"v": 2})),
            );
            written.is_ok_and(|(status, _)| status < 300)
        },
    );
    cluster.nodes[fresh].kill();
    cluster.nodes[stale].spawn();
    let health = |cluster: &TestCluster, wanted: &str| {
        let answer = cluster.nodes[2].client().json(
            "GET",
            "/_cluster/health?wait_for_nodes=2&timeout=1s",
            None,
        );
        answer.is_ok_and(|(status, health)| status == 200 && health["status"] == wanted)
    };
    eventually(
        Duration::from_secs(30),
        "the stale copy does not take over by itself",
        || health(&cluster, "red"),
    );
    let explain = json!({"index": "s", "shard": 0, "primary": true});
    let found = cluster.nodes[2].must(200, "POST", "/_cluster/allocation/explain", Some(&explain));
    assert_eq!(found["can_allocate"], "no_valid_shard_copy", "{found}");
    let by_hand = |accept: bool, name: &str| json!({"commands": [{"allocate_stale_primary": {"index": "s", "shard": 0, "node": name, "accept_data_loss": accept}}]});
    let name = cluster.nodes[stale].name().to_owned();
    cluster.nodes[2].must(
        400,
        "POST",
        "/_cluster/reroute",
        Some(&by_hand(false, &name)),
    );
    // What an unfinished recovery leaves.
    let uuid =
        &cluster.nodes[2].must(200, "GET", "/s/_settings", None)["s"]["settings"]["index"]["uuid"];
    fs::create_dir_all(
        cluster.nodes[2]
            .data()
            .join("indices")
            .join(uuid.as_str().unwrap())
            .join("0/index"),
    )
    .unwrap();
    for empty in [third, cluster.nodes[2].seed()] {
        let nothing = cluster.nodes[2].must(
            400,
            "POST",
            "/_cluster/reroute",
            Some(&by_hand(true, &empty)),
        );
        assert_eq!(
            nothing["error"]["reason"],
            format!("No data for shard [0] of index [s] found on node [{empty}]")
        );
    }
    cluster.nodes[2].must(
        200,
        "POST",
        "/_cluster/reroute",
        Some(&by_hand(true, &name)),
    );
    eventually(Duration::from_secs(20), "the stale copy serves", || {
        health(&cluster, "yellow")
    });
    cluster.nodes[2].must(200, "GET", "/s/_doc/old", None);
    cluster.nodes[2].must(404, "GET", "/s/_doc/new", None);
    let written = cluster.nodes[2].must(201, "PUT", "/s/_doc/after", Some(&json!({"v": 3})));
    assert!(
        written["_primary_term"].as_u64().unwrap() > 1 << 20,
        "{written}"
    );
    // The copy with additional operations truncates them, and no files are copied again.
    cluster.nodes[fresh].restart();
    cluster.wait_for_green();
    cluster.any().must(200, "POST", "/s/_refresh", None);
    for node in [fresh, stale] {
        let found = cluster.nodes[node].must(
            200,
            "GET",
            "/s/_search?preference=_only_local&sort=v:desc&size=3",
            None,
        );
        let ids: Vec<&Value> = found["hits"]["hits"]
            .as_array()
            .unwrap()
            .iter()
            .map(|hit| &hit["_id"])
            .collect();
        assert_eq!(
            (&found["hits"]["total"]["value"], &ids[..2]),
            (&json!(102), &[&json!("after"), &json!("old")][..])
        );
    }
    let recoveries = cluster.any().must(200, "GET", "/s/_recovery", None)["s"]["shards"].take();
    let back = recoveries
        .as_array()
        .unwrap()
        .iter()
        .find(|copy| copy["target"]["name"] == cluster.nodes[fresh].name())
        .unwrap();
    assert_eq!(back["index"]["files"]["total"], 0, "{back}");
    let dropped = fs::read_dir(cluster.nodes[fresh].data().join("dropped/s"))
        .unwrap()
        .map(|file| file.unwrap().path());
    let lines: Vec<Value> = dropped
        .flat_map(|file| {
            fs::read_to_string(file)
                .unwrap()
                .lines()
                .map(|line| serde_json::from_str(line).unwrap())
                .collect::<Vec<_>>()
        })
        .collect();
    let lines: Vec<(&Value, &Value)> = lines
        .iter()
        .map(|line| (&line["_id"], &line["_source"]))
        .collect();
    assert_eq!(
        lines,
        [(&json!("new"), &json!({"v": 2}))],
        "what was given up is in a file"
    );
}
