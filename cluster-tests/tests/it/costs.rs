//! Copies and changes of the lead read what has changed, not what is stored.
//! `scripts/check/large.sh` measures the same at full size.

use crate::NODE;
use crate::groups::{clusters, definition, has, syncing, write};
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{
    TestNode, eventually, eventually_seen, follow, level, replication_status,
};

const LIMIT: Duration = Duration::from_secs(90);
const GROUP: &str = "/_plugins/_replication/_group/shop";
const INDEX: &str = "shop-1";
const DOCUMENTS: u64 = 3_000;

/// Fills one segment with about 12 MB that do not compress, and returns the size of the primary.
pub(crate) fn load(node: &TestNode, replicas: u32) -> u64 {
    let index = json!({"settings": {"number_of_replicas": replicas, "refresh_interval": -1}, "mappings": {"dynamic": false}});
    node.must(
        200,
        "PUT",
        &format!("/{INDEX}?wait_for_active_shards=all"),
        Some(&index),
    );
    let word = |n: u64| format!("{:016x}", tandem_common::hash::murmur3(&n.to_le_bytes()));
    let line = |id: u64| {
        format!(
            "{}\n{}\n",
            json!({"index": {"_id": id}}),
            json!({"text": (id << 8..(id + 1) << 8).map(word).collect::<String>()})
        )
    };
    node.bulk(INDEX, &(0..DOCUMENTS).map(line).collect::<String>())
        .unwrap();
    node.must(
        200,
        "POST",
        &format!("/{INDEX}/_forcemerge?max_num_segments=1"),
        None,
    );
    node.must(200, "POST", &format!("/{INDEX}/_flush"), None);
    node.must(200, "GET", &format!("/{INDEX}/_stats/store"), None)["_all"]["primaries"]["store"]["size_in_bytes"].as_u64().unwrap()
}

fn set(node: &TestNode, settings: &Value) {
    node.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": settings})),
    );
}

fn assert_equal(follower: &TestNode, target: &str) {
    let verified = follower.must(200, "GET", &format!("{target}/_verify"), None);
    assert_eq!(verified["equal"], true, "{verified}");
}

/// Starts a throttled bootstrap, and returns when half of it has arrived.
fn copy_half(leader: &TestNode, follower: &TestNode, size: u64) {
    let slow = json!({"indices.recovery.max_bytes_per_sec": "2mb", "plugins.replication.follower.index.recovery.chunk_size": "1mb"});
    set(follower, &slow);
    follow(leader, follower, INDEX, INDEX);
    let has_half = |status: &Value| {
        status["bootstrap_details"]["bytes_recovered"]
            .as_u64()
            .is_some_and(|bytes| bytes > size / 2)
    };
    eventually_seen(
        LIMIT,
        "half has arrived",
        || replication_status(follower, INDEX),
        has_half,
    );
}

#[test]
fn ci_a_bootstrap_goes_on_after_a_restart_of_the_follower() {
    let [leader, mut follower] = clusters(["resume-east", "resume-west"]);
    let size = load(&leader, 0);
    let before = leader.bytes_read();
    copy_half(&leader, &follower, size);
    follower.kill();
    follower.restart();
    eventually(LIMIT, "the copy ends", || has(&follower, INDEX, "0"));

    let sent = leader.bytes_read() - before;
    let read_again = follower.bytes_read();
    assert!(
        sent < size * 13 / 10 && read_again < size,
        "{sent} and {read_again} of {size} bytes"
    );
    level(&follower, INDEX, DOCUMENTS as i64 - 1);
    assert_equal(&follower, &format!("/_plugins/_replication/{INDEX}"));
}

#[test]
fn ci_a_bootstrap_goes_on_after_an_outage_of_the_leader() {
    let [mut leader, follower] = clusters(["outage-east", "outage-west"]);
    let size = load(&leader, 0);
    copy_half(&leader, &follower, size);
    leader.kill();
    eventually(LIMIT, "the attempt fails", || {
        follower
            .log()
            .contains("copying a shard from its leader failed")
    });
    // The leader's opening reads its translog, which is no part of the copy.
    follower.pause();
    leader.restart();
    eventually(LIMIT, "the leader is back", || has(&leader, INDEX, "0"));
    let before = leader.bytes_read();
    follower.resume();
    eventually(LIMIT, "the copy ends", || has(&follower, INDEX, "0"));

    let sent = leader.bytes_read() - before;
    let read_again = follower.bytes_read();
    assert!(
        sent < size * 7 / 10 && read_again < size / 4,
        "{sent} and {read_again} of {size} bytes"
    );
    level(&follower, INDEX, DOCUMENTS as i64 - 1);
    assert_equal(&follower, &format!("/_plugins/_replication/{INDEX}"));
}

#[test]
fn ci_a_snapshot_reads_what_it_stores_and_a_restore_reads_it_once() {
    let folder = tempfile::tempdir().unwrap();
    let node = TestNode::start_with(
        NODE,
        "snapshots",
        &[&format!("path.repo={}", folder.path().display())],
    );
    let size = load(&node, 0);
    node.must(
        200,
        "PUT",
        "/_snapshot/backups",
        Some(&json!({"type": "fs", "settings": {"location": "backups"}})),
    );
    let percent_read = |method: &str, target: &str, body: Value| {
        let before = node.bytes_read();
        node.must(
            200,
            method,
            &format!("/_snapshot/backups/{target}?wait_for_completion=true"),
            Some(&body),
        );
        (node.bytes_read() - before) * 100 / size
    };
    let read = [
        percent_read("PUT", "first", json!({})),
        percent_read("PUT", "second", json!({})),
        percent_read(
            "POST",
            "second/_restore",
            json!({"rename_pattern": ".+", "rename_replacement": "restored"}),
        ),
    ];
    assert!(read[0] < 110 && read[1] < 5 && read[2] < 110, "{read:?}");
    assert!(has(&node, "restored", "0"));
}

#[test]
fn ci_a_switchover_keeps_the_replicas_and_a_rejoin_reads_little() {
    let [mut east, west] =
        ["switch-east", "switch-west"].map(|name| TestCluster::start(NODE, name, 3));
    let size = load(east.any(), 1);
    for (here, there) in [(&east, &west), (&west, &east)] {
        let seeds: Vec<String> = there.nodes.iter().map(TestNode::seed).collect();
        set(
            here.any(),
            &json!({"cluster.remote.leader.seeds": seeds, "plugins.replication.leader.may_hold_writes": ["*"]}),
        );
    }
    let group = json!({"leader_alias": "leader", "pattern": "shop-*"});
    west.any().must(200, "PUT", GROUP, Some(&group));
    let settle = |standby: &TestCluster| {
        syncing(standby.any(), 1);
        standby.wait_for_green();
    };
    settle(&west);
    let in_sync = |cluster: &TestCluster| {
        cluster.any().must(200, "GET", "/_cluster/state/metadata", None)["metadata"]["indices"][INDEX]["in_sync_allocations"].clone()
    };
    let bytes_read = |clusters: [&TestCluster; 2]| {
        clusters
            .iter()
            .flat_map(|cluster| cluster.running())
            .map(TestNode::bytes_read)
            .sum::<u64>()
    };

    let copies = in_sync(&east);
    let before = bytes_read([&east, &west]);
    let operation = west.any().must(
        200,
        "POST",
        &format!("{GROUP}/_switchover?wait_for_completion=true&timeout=60s"),
        None,
    );
    assert_eq!(operation["state"], "done", "{operation}");
    settle(&east);
    let read = bytes_read([&east, &west]) - before;
    assert!(
        read < size / 20 && in_sync(&east) == copies,
        "{read} of {size} bytes; {copies} became {}",
        in_sync(&east)
    );

    // The replica has learned the new history too, so it can take over and follow.
    write(west.any(), INDEX, "after");
    eventually(LIMIT, "the write arrives", || {
        has(east.any(), INDEX, "after")
    });
    let primary = east.primary_of(INDEX, 0);
    east.nodes[primary].kill();
    write(west.any(), INDEX, "later");
    eventually(LIMIT, "the write arrives at the former replica", || {
        has(east.any(), INDEX, "later")
    });
    east.nodes[primary].restart();
    settle(&east);
    assert_equal(east.any(), GROUP);

    // West has a write to drop, so its primary and then its replica take a delta resync.
    east.any()
        .must(200, "POST", &format!("{GROUP}/_pause"), None);
    write(west.any(), INDEX, "lost");
    east.any().must(
        200,
        "POST",
        &format!("{GROUP}/_promote?drain_timeout=0s"),
        None,
    );
    let before = bytes_read([&east, &west]);
    west.any().must(200, "PUT", GROUP, Some(&group));
    settle(&west);
    let read = bytes_read([&east, &west]) - before;
    assert!(read < size / 5, "{read} of {size} bytes");
    assert!(!has(west.any(), INDEX, "lost"));
    assert_equal(west.any(), GROUP);
}

#[test]
fn ci_a_verification_is_a_throttled_task_with_progress_that_can_be_cancelled() {
    let [leader, follower] = clusters(["verify-east", "verify-west"]);
    load(&leader, 0);
    leader.must(
        200,
        "PUT",
        "/shop-2",
        Some(&json!({"settings": {"number_of_shards": 3, "number_of_replicas": 0}})),
    );
    follower.must(200, "PUT", GROUP, Some(&definition(&leader, &follower)));
    syncing(&follower, 2);
    set(
        &follower,
        &json!({"plugins.replication.verify.max_bytes_per_sec": "1kb"}),
    );
    let start = || {
        let started = follower.must(
            200,
            "GET",
            &format!("{GROUP}/_verify?wait_for_completion=false"),
            None,
        );
        format!("/_tasks/{}", started["task"].as_str().unwrap())
    };
    let result = |task: &str| {
        follower.must(
            200,
            "GET",
            &format!("{task}?wait_for_completion=true"),
            None,
        )
    };

    // The small shards do not wait for the large one.
    let task = start();
    let is_under_way = |found: &Value| {
        found["task"]["status"]["shards"]["equal"] == 3
            && found["task"]["status"]["documents"].as_u64() > Some(0)
    };
    let running = eventually_seen(
        LIMIT,
        "the task has progress",
        || follower.must(200, "GET", &task, None),
        is_under_way,
    );
    assert!(
        running["completed"] == false
            && running["task"]["status"]["percent"].as_f64().unwrap() < 99.0,
        "{running}"
    );
    follower.must(200, "POST", &format!("{task}/_cancel"), None);
    assert_eq!(result(&task)["error"]["type"], "task_cancelled_exception");

    let task = start();
    set(
        &follower,
        &json!({"plugins.replication.verify.max_bytes_per_sec": null}),
    );
    let ended = result(&task);
    assert_eq!(
        (
            &ended["response"]["equal"],
            &ended["task"]["status"]["documents"]
        ),
        (&json!(true), &json!(DOCUMENTS)),
        "{ended}"
    );
    follower.must(
        404,
        "GET",
        "/_plugins/_replication/_group/none/_verify?wait_for_completion=false",
        None,
    );
}

#[test]
fn ci_a_restore_goes_on_after_an_outage_of_its_repository() {
    let folder = tempfile::tempdir().unwrap();
    let node = TestNode::start_with(
        NODE,
        "outage",
        &[&format!("path.repo={}", folder.path().display())],
    );
    let size = load(&node, 0);
    let settings = json!({"location": "backups", "max_restore_bytes_per_sec": "1mb"});
    node.must(
        200,
        "PUT",
        "/_snapshot/backups",
        Some(&json!({"type": "fs", "settings": settings})),
    );
    node.must(
        200,
        "PUT",
        "/_snapshot/backups/s?wait_for_completion=true",
        None,
    );
    let before = node.bytes_read();
    node.must(
        200,
        "POST",
        "/_snapshot/backups/s/_restore",
        Some(&json!({"rename_pattern": ".+", "rename_replacement": "restored"})),
    );
    // A restore waits for its repository only as long as it has run, and its first read takes most
    // of the large file at once. So the outage begins when some seconds of that are through the
    // throttle, and the small files are there.
    let progress = || {
        node.must(200, "GET", "/restored/_recovery", None)["restored"]["shards"][0]["index"].take()
    };
    eventually_seen(
        LIMIT,
        "only the rest of the large file is missing",
        progress,
        |progress| {
            let number = |path: &str| progress.pointer(path).and_then(Value::as_u64).unwrap_or(0);
            number("/size/recovered_in_bytes") > size / 5
                && number("/files/recovered") + 1 == number("/files/total")
        },
    );

    let [mounted, away] = ["backups", "away"].map(|name| folder.path().join(name));
    std::fs::rename(&mounted, &away).unwrap();
    eventually(LIMIT, "a read fails", || {
        node.log().contains("a restore goes on after an error")
    });
    std::fs::rename(&away, &mounted).unwrap();
    eventually(LIMIT, "the restore ends", || has(&node, "restored", "0"));
    assert!(node.bytes_read() - before < size * 12 / 10);
}
