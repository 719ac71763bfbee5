//! Rounds in which a node dies, stalls or is cut off during a snapshot or a restore, while a client
//! writes. Two rounds by default, and 40 with `TANDEM_ROUNDS=full`, which needs network namespaces
//! unless the repository is on S3.

use super::{
    LIMIT, Store, create_index, document, ended, renamed, restore, snapshot, under_way, write,
};
use crate::NODE;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::cluster::{Plan, TestCluster};
use tandem_cluster_tests::network::Cut;
use tandem_cluster_tests::process::{TestNode, assert_same, eventually};
use tandem_cluster_tests::random::Random;

const SHARDS: u32 = 3;
/// Snapshots of one index build on each other for this many rounds.
const ROUNDS_PER_INDEX: u64 = 4;
/// The size of the documents of the load.
const LOAD_BYTES: usize = 64;

#[derive(Clone, Copy, Debug)]
enum Fault {
    Kill,
    Pause,
    CutOff,
}

/// A client that writes new documents, and the numbers of those that were acknowledged.
#[derive(Default)]
struct Load {
    next: AtomicU64,
    acknowledged: Mutex<Vec<u64>>,
    stopped: AtomicBool,
}

impl Load {
    fn run(&self, client: &Client, index: &str) {
        while !self.stopped.load(Ordering::Relaxed) {
            let number = self.next.fetch_add(1, Ordering::Relaxed);
            let written = client.json(
                "PUT",
                &format!("/{index}/_doc/{number}?timeout=2s"),
                Some(&document(number, LOAD_BYTES)),
            );
            if written.is_ok_and(|(status, _)| status == 201) {
                self.acknowledged.lock().unwrap().push(number);
            }
            client.pause(Duration::from_millis(20));
        }
    }
}

/// Stops the load even when an assertion fails.
struct Stopping<'a>(&'a Load);

impl Drop for Stopping<'_> {
    fn drop(&mut self) {
        self.0.stopped.store(true, Ordering::Relaxed);
    }
}

/// Injects a fault on `victim`, runs `meanwhile` against `witness`, and heals the cluster.
fn inject(
    cluster: &mut TestCluster,
    fault: Fault,
    (victim, witness): (usize, usize),
    meanwhile: &dyn Fn(&TestNode),
) {
    match fault {
        Fault::Kill => cluster.nodes[victim].kill(),
        Fault::Pause => cluster.nodes[victim].pause(),
        Fault::CutOff => {
            for other in (0..3).filter(|other| *other != victim) {
                let network = cluster.network.as_ref().unwrap();
                network
                    .cut(other, victim, Cut::Silent, None)
                    .and_then(|()| network.cut(victim, other, Cut::Silent, None))
                    .unwrap();
            }
        }
    }
    meanwhile(&cluster.nodes[witness]);
    match fault {
        Fault::Kill => cluster.nodes[victim].spawn(),
        Fault::Pause => cluster.nodes[victim].resume(),
        Fault::CutOff => cluster.network.as_ref().unwrap().heal().unwrap(),
    }
    // After a silent cut, old connections must time out first. On a busy machine that takes longer
    // than a cluster needs to form.
    let is_whole = |node: &TestNode| {
        node.client()
            .json("GET", "/_cluster/health?wait_for_nodes=3&timeout=1s", None)
            .is_ok_and(|(status, _)| status == 200)
    };
    eventually(LIMIT, "the node is back", || {
        cluster.running().all(is_whole)
    });
    cluster.wait_for_green();
}

/// The documents of one shard by sequence number.
fn operations(node: &TestNode, index: &str, shard: u32) -> BTreeMap<u64, Value> {
    let target =
        format!("/{index}/_search?size=10000&seq_no_primary_term=true&preference=_shards:{shard}");
    let hits = node.must(200, "GET", &target, None)["hits"]["hits"].take();
    hits.as_array()
        .unwrap()
        .iter()
        .map(|hit| (hit["_seq_no"].as_u64().unwrap(), hit["_source"].clone()))
        .collect()
}

/// Asserts that each shard of `copy` is a past state of the same shard of `index`, and contains the
/// writes in `acknowledged`.
fn assert_whole(node: &TestNode, index: &str, copy: &str, acknowledged: &[u64]) {
    node.must(200, "POST", &format!("/{index},{copy}/_refresh"), None);
    let mut ids = Vec::new();
    for shard in 0..SHARDS {
        let mut live = operations(node, index, shard);
        let restored = operations(node, copy, shard);
        live.retain(|seq_no, _| {
            restored
                .last_key_value()
                .is_some_and(|(last, _)| seq_no <= last)
        });
        assert!(
            live == restored,
            "shard {shard} of {copy} is no prefix of {index}: {} and {} documents",
            restored.len(),
            live.len()
        );
        ids.extend(
            restored
                .values()
                .map(|source| source["id"].as_str().unwrap().parse::<u64>().unwrap()),
        );
    }
    let lost: Vec<&u64> = acknowledged
        .iter()
        .filter(|number| !ids.contains(number))
        .collect();
    assert!(lost.is_empty(), "{copy} lacks {lost:?}");
}

/// Waits until no restore is in progress.
fn await_restores(node: &TestNode) {
    eventually(LIMIT, "the restore ends", || {
        let state = node.client().json(
            "GET",
            "/_cluster/state?filter_path=restore,cluster_name&cluster_manager_timeout=2s",
            None,
        );
        state.is_ok_and(|(status, state)| status == 200 && state["restore"].is_null())
    });
}

#[test]
fn ci_a_successful_snapshot_restores_completely_whichever_node_fails() {
    let store = Store::new();
    let full = std::env::var("TANDEM_ROUNDS").is_ok_and(|rounds| rounds == "full");
    // From its own namespace a node could not reach an S3 server on the loopback address.
    let own_network = full && store.s3_endpoint.is_none();
    let faults: &[Fault] = if own_network {
        &[Fault::Kill, Fault::Pause, Fault::CutOff]
    } else {
        &[Fault::Kill, Fault::Pause]
    };
    let settings = store.node_settings();
    let settings: Vec<&str> = settings.iter().map(String::as_str).collect();
    let mut cluster = TestCluster::start_as(
        NODE,
        "snapshot-faults",
        3,
        &Plan {
            settings: &settings,
            own_network,
            ..Plan::default()
        },
    );
    store.register(
        cluster.any(),
        json!({"max_snapshot_bytes_per_sec": "60kb", "max_restore_bytes_per_sec": "200kb"}),
    );
    let load = Load::default();
    let mut random = Random::new(26);
    for round in 0..if full { 40 } else { 2 } {
        let index = format!("load-{}", round / ROUNDS_PER_INDEX);
        let name = format!("s{round}");
        if round % ROUNDS_PER_INDEX == 0 {
            cluster.any().must(200, "DELETE", "/load-*", None);
            create_index(cluster.any(), &index, SHARDS, 1);
            load.acknowledged.lock().unwrap().clear();
            cluster.wait_for_green();
        }
        let first = load.next.fetch_add(30, Ordering::Relaxed);
        write(cluster.any(), &index, first..first + 30, 8_000);
        load.acknowledged.lock().unwrap().extend(first..first + 30);
        // Twelve rounds have every fault, in both phases, for the cluster manager and for another
        // node.
        let in_snapshot = round % 2 == 0;
        let fault = faults[round as usize / 4 % faults.len()];
        let victim = (cluster.manager()
            + if round % 4 == 0 || round % 4 == 3 {
                0
            } else {
                1 + random.below(2)
            })
            % 3;
        let witness = (victim + 1) % 3;
        let client = cluster.nodes[witness].client();
        // Later rounds inject the fault later, up to the time when the manifest is written.
        let delay = Duration::from_millis(if round < 2 {
            0
        } else {
            random.below(1_000) as u64
        });
        load.stopped.store(false, Ordering::Relaxed);
        let acknowledged = load.acknowledged.lock().unwrap().clone();
        std::thread::scope(|scope| {
            let _stopping = Stopping(&load);
            scope.spawn(|| load.run(&client, &index));
            if in_snapshot {
                cluster.nodes[victim].must(
                    200,
                    "PUT",
                    &format!("/_snapshot/r/{name}"),
                    Some(&json!({"indices": index})),
                );
                under_way(&cluster.nodes[witness], &name);
                client.pause(delay);
                inject(&mut cluster, fault, (victim, witness), &|node| {
                    assert_eq!(ended(node, &name)["state"], "SUCCESS", "{fault:?}")
                });
                assert_eq!(restore(&cluster.nodes[witness], &name, "copy"), 0);
            } else {
                snapshot(&cluster.nodes[witness], &name, &index);
                cluster.nodes[victim].must(
                    200,
                    "POST",
                    &format!("/_snapshot/r/{name}/_restore"),
                    Some(&renamed("copy")),
                );
                client.pause(delay / 2);
                inject(&mut cluster, fault, (victim, witness), &await_restores);
            }
        });
        cluster.wait_for_green();
        let node = &cluster.nodes[witness];
        await_restores(node);
        assert_whole(node, &index, "copy", &acknowledged);
        // Files shared with earlier snapshots must survive the deletion of those snapshots, and any
        // later action of a deposed node.
        if round > 0 {
            node.must(200, "DELETE", &format!("/_snapshot/r/s{}", round - 1), None);
            assert_eq!(restore(node, &name, "again"), 0);
            assert_same(&node.documents("again"), &node.documents("copy"));
        }
        node.must(200, "DELETE", "/copy,again?ignore_unavailable=true", None);
    }
    restore_over_closed_copies(&mut cluster);
    cluster.any().must(200, "DELETE", "/_snapshot/r/*", None);
    assert!(store.shard_files().is_empty());
}

/// Every node has a store with a document and a field that the snapshot lacks. Neither may be
/// visible after the restore, whichever copy is the primary.
fn restore_over_closed_copies(cluster: &mut TestCluster) {
    let node = cluster.any();
    create_index(node, "over", 1, 2);
    write(node, "over", 0..5, 16);
    snapshot(node, "over", "over");
    cluster.wait_for_green();
    node.must(
        201,
        "PUT",
        "/over/_doc/5",
        Some(&json!({"id": "5", "later": 5})),
    );
    node.must(200, "POST", "/over/_close", None);
    assert_eq!(restore(node, "over", "over"), 0);
    cluster.wait_for_green();
    node.must(
        201,
        "PUT",
        "/over/_doc/6",
        Some(&json!({"id": "6", "later": "now a text"})),
    );
    let primary = cluster.primary_of("over", 0);
    cluster.nodes[primary].kill();
    cluster.wait_for_nodes(2);
    let node = cluster.any();
    node.must(
        201,
        "PUT",
        "/over/_doc/7?refresh=true",
        Some(&json!({"id": "7", "later": "more text"})),
    );
    for node in cluster.running() {
        assert_eq!(
            node.must(200, "GET", "/over/_count?preference=_only_local", None)["count"],
            7
        );
        assert_eq!(
            node.must(
                200,
                "GET",
                "/over/_count?preference=_only_local&q=later:text",
                None
            )["count"],
            2
        );
    }
}
