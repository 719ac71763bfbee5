//! A shard is not copied to a disk that is too small for it, although the cluster has not polled
//! any size yet.

use crate::NODE;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::cluster::{Plan, TestCluster};
use tandem_cluster_tests::process::{TestNode, eventually, eventually_seen};

const LIMIT: Duration = Duration::from_secs(60);
/// The free space of the small disk. Its high watermark takes 51 MB of that, and its low one is
/// switched off.
const FREE_BYTES: u64 = 54 << 20;

/// Creates the index `large` of about 6 MB, which does not compress.
fn load(node: &TestNode, settings: &Value) {
    node.must(
        200,
        "PUT",
        "/large",
        Some(&json!({"settings": settings, "mappings": {"enabled": false}})),
    );
    let mut number = 1u64;
    let mut word = || {
        number = number
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        format!("{:08x}", number >> 32)
    };
    let mut document = || {
        format!(
            "{{\"index\":{{}}}}\n{{\"text\":\"{}\"}}\n",
            (0..12_000).map(|_| word()).collect::<String>()
        )
    };
    let lines: String = (0..100).map(|_| document()).collect();
    assert_eq!(node.bulk("large", &lines).unwrap().len(), 100);
    node.must(200, "POST", "/large/_flush", None);
}

fn available_bytes(node: &TestNode) -> u64 {
    let stats = node.must(200, "GET", "/_nodes/_local/stats/fs", None);
    stats["nodes"].as_object().unwrap().values().next().unwrap()["fs"]["total"]["available_in_bytes"].as_u64().unwrap()
}

fn await_refusal(node: &TestNode, index: &str, primary: bool) {
    let body = json!({"index": index, "shard": 0, "primary": primary});
    let explain = || {
        node.client()
            .json("POST", "/_cluster/allocation/explain", Some(&body))
            .unwrap()
            .1
    };
    let is_refused = |found: &Value| {
        found["can_allocate"] == "no" && found.to_string().contains("estimated shard size")
    };
    eventually_seen(
        LIMIT,
        &format!("[{index}] is refused for its size"),
        explain,
        is_refused,
    );
}

// Needs root, for a small disk.
#[test]
fn ci_no_kind_of_copy_begins_on_a_disk_that_is_too_small_and_all_do_once_it_has_room() {
    let repository = tempfile::tempdir().unwrap();
    let allowed = format!("path.repo={}", repository.path().display());
    let settings = [
        allowed.as_str(),
        "cluster.routing.allocation.disk.watermark.low=1b",
        "cluster.routing.allocation.disk.watermark.high=51mb",
    ];
    let cluster = TestCluster::start_as(
        NODE,
        "sizes",
        2,
        &Plan {
            settings: &settings,
            small_disks: 1,
            ..Plan::default()
        },
    );
    let [large, small] = &cluster.nodes[..] else {
        unreachable!()
    };
    let ballast = small.disk().unwrap().folder().join("ballast");
    std::fs::write(
        &ballast,
        vec![1; (available_bytes(small) - FREE_BYTES) as usize],
    )
    .unwrap();
    let on = |node: &TestNode| json!({"index.number_of_replicas": 0, "index.routing.allocation.require._name": node.name()});

    load(large, &on(large));
    let replicated = json!({"number_of_replicas": 1, "routing.allocation.require._name": null, "blocks.write": true});
    large.must(200, "PUT", "/large/_settings", Some(&replicated));
    await_refusal(large, "large", false);

    large.must(
        200,
        "PUT",
        "/_snapshot/r",
        Some(&json!({"type": "fs", "settings": {"location": repository.path()}})),
    );
    large.must(200, "PUT", "/_snapshot/r/s?wait_for_completion=true", None);
    let restore = json!({"indices": "large", "rename_pattern": "large", "rename_replacement": "restored", "index_settings": on(small)});
    let restored = large.must(
        200,
        "POST",
        "/_snapshot/r/s/_restore?wait_for_completion=true",
        Some(&restore),
    );
    assert_eq!(restored["snapshot"]["shards"]["failed"], 1, "{restored}");
    await_refusal(large, "restored", true);

    large.must(
        200,
        "PUT",
        "/large/_clone/cloned?wait_for_active_shards=0",
        Some(&json!({"settings": on(small)})),
    );
    await_refusal(large, "cloned", true);

    let leader = TestNode::start(NODE, "sizes-leader");
    load(&leader, &json!({"number_of_replicas": 0}));
    large.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"cluster.remote.leader.seeds": [leader.seed()]}})),
    );
    let start = json!({"leader_alias": "leader", "leader_index": "large", "settings": on(small)});
    std::thread::scope(|scope| {
        // The request waits for the first copy.
        scope.spawn(|| {
            large.client().json(
                "PUT",
                "/_plugins/_replication/follower/_start",
                Some(&start),
            )
        });
        await_refusal(large, "follower", true);
        assert!(
            available_bytes(small) > FREE_BYTES - (2 << 20),
            "something was copied"
        );
        std::fs::remove_file(&ballast).unwrap();
    });
    cluster.wait_for_green();

    eventually(LIMIT, "the node has measured its four copies", || {
        let stats = small.must(200, "GET", "/_nodes/_local/stats/fs", None);
        let own = &stats["nodes"].as_object().unwrap().values().next().unwrap()["fs"]["tandem"];
        own["data_in_bytes"].as_u64() > Some(16 << 20) && own["watermarks_enforced_from"] == "low"
    });
}

// Needs root, for a small disk.
#[test]
fn ci_a_shrink_that_is_refused_halfway_leaves_no_files() {
    // No poll tells the size beforehand.
    let settings = [
        "cluster.info.update.interval=1h",
        "cluster.routing.allocation.disk.watermark.low=1b",
        "cluster.routing.allocation.disk.watermark.high=51mb",
    ];
    let cluster = TestCluster::start_as(
        NODE,
        "shrink",
        2,
        &Plan {
            settings: &settings,
            small_disks: 1,
            ..Plan::default()
        },
    );
    let [large, small] = &cluster.nodes[..] else {
        unreachable!()
    };
    std::fs::write(
        small.disk().unwrap().folder().join("ballast"),
        vec![1; (available_bytes(small) - FREE_BYTES) as usize],
    )
    .unwrap();
    let on = |node: &TestNode, shards: u32| json!({"index.number_of_shards": shards, "index.number_of_replicas": 0, "index.routing.allocation.require._name": node.name()});

    load(large, &on(large, 3));
    large.must(
        200,
        "PUT",
        "/large/_settings",
        Some(&json!({"blocks.write": true})),
    );
    large.must(
        200,
        "PUT",
        "/large/_shrink/shrunk?wait_for_active_shards=0",
        Some(&json!({"settings": on(small, 1)})),
    );
    await_refusal(large, "shrunk", true);
    let settings = large.must(200, "GET", "/shrunk/_settings", None);
    let folder = small.data().join("indices").join(
        settings["shrunk"]["settings"]["index"]["uuid"]
            .as_str()
            .unwrap(),
    );
    assert!(folder.exists() && !folder.join("0").exists());
}
