//! What a follower deletes on its leader's word can be restored for a while.

use super::*;
use crate::groups::{clusters, create, definition, has, syncing, write};
use tandem_cluster_tests::process::{follow, replication_status};

const DELETED: &str = "/_plugins/_replication/_deleted";

fn set(node: &TestNode, persistent: &Value) {
    put(
        node,
        "/_cluster/settings",
        &json!({"persistent": persistent}),
    );
}

fn deleted_names(node: &TestNode) -> Vec<String> {
    texts(&node.must(200, "GET", DELETED, None)["deleted"], "name")
}

/// Waits until `name` is listed, and returns its path.
pub(crate) fn deleted_path(node: &TestNode, name: &str) -> String {
    becomes(true, || {
        deleted_names(node).iter().any(|listed| listed == name)
    });
    let listed = get(node, DELETED);
    let entry = listed["deleted"]
        .as_array()
        .unwrap()
        .iter()
        .find(|entry| entry["name"] == name)
        .unwrap();
    format!("{DELETED}/{}", entry["id"].as_str().unwrap())
}

/// East has `shop-old`, with one document behind the alias `old`. West deletes what east deletes.
fn prepared() -> [TestNode; 2] {
    let [east, west] = clusters(["east", "west"]);
    create_behind(&east, "shop-old", "old");
    write(&east, "shop-old", "1");
    set(
        &west,
        &json!({"plugins.replication.replicate.delete_index": true}),
    );
    [east, west]
}

/// Deletes `shop-old` in east, and restores it in west.
fn delete_and_restore(east: &TestNode, west: &mut TestNode) {
    becomes(true, || has(west, "old", "1"));
    east.must(200, "DELETE", "/shop-old", None);
    let path = deleted_path(west, "shop-old");
    west.kill();
    west.restart();
    assert!(indices(west).is_empty() && retired_names(west).is_empty());
    assert_eq!(
        replication_status(west, "shop-old")["status"],
        "REPLICATION NOT IN PROGRESS"
    );
    west.must(404, "GET", "/old/_search", None);
    west.must(
        404,
        "POST",
        &format!("{}/_restore", path.replace("_deleted", "_retired")),
        None,
    );

    west.must(200, "POST", &format!("{path}/_restore"), None);
    becomes(true, || has(west, "old", "1"));
    assert_eq!(written_to(west, "old"), "shop-old");
    assert!(deleted_names(west).is_empty());
}

#[test]
fn a_member_that_was_deleted_with_its_leader_is_restored_with_its_alias() {
    let [east, mut west] = prepared();
    put(&west, GROUP, &definition(&east, &west));
    delete_and_restore(&east, &mut west);
}

#[test]
fn a_single_follower_that_was_deleted_with_its_leader_is_restored() {
    let [east, mut west] = prepared();
    follow(&east, &west, "shop-old", "shop-old");
    becomes(true, || has(&west, "old", "1"));
    east.must(200, "DELETE", "/shop-old", None);
    let path = deleted_path(&west, "shop-old");
    west.kill();
    west.restart();
    west.must(
        200,
        "POST",
        &format!("{path}/_restore"),
        Some(&json!({"index": "saved"})),
    );
    becomes(true, || has(&west, "old", "1"));
    assert_eq!(indices(&west), ["saved"]);
}

#[test]
fn ci_a_deletion_that_a_delay_has_released_is_restored() {
    let [east, mut west] = prepared();
    let mut group = definition(&east, &west);
    group["apply_delay"] = json!("1s");
    put(&west, GROUP, &group);
    delete_and_restore(&east, &mut west);
}

#[test]
fn nightly_deleted_indices_go_when_they_are_purged_expire_or_fill_the_disk_and_retired_ones_stay() {
    let [east, mut west] = prepared();
    set(
        &west,
        &json!({"cluster.info.update.interval": "10s", "cluster.routing.allocation.disk.threshold_enabled": true}),
    );
    west.kill();
    west.restart();
    ["shop-a", "shop-b"]
        .iter()
        .for_each(|index| create(&east, index));
    create(&west, "shop-stray");
    put(&west, GROUP, &definition(&east, &west));
    syncing(&west, 3);
    let folders = || {
        std::fs::read_dir(west.data().join("indices"))
            .unwrap()
            .count()
    };

    east.must(200, "DELETE", "/shop-a", None);
    west.must(200, "DELETE", &deleted_path(&west, "shop-a"), None);
    becomes(3, folders);
    east.must(200, "DELETE", "/shop-b", None);
    deleted_path(&west, "shop-b");
    set(&west, &json!({"plugins.replication.keep_deleted": "1s"}));
    becomes(2, folders);

    set(&west, &json!({"plugins.replication.keep_deleted": null}));
    east.must(200, "DELETE", "/shop-old", None);
    deleted_path(&west, "shop-old");
    let watermark = |name| format!("cluster.routing.allocation.disk.watermark.{name}");
    set(
        &west,
        &json!({watermark("low"): "0.0001%", watermark("high"): "0.0001%", watermark("flood_stage"): "100%"}),
    );
    becomes(1, folders);
    assert_eq!(
        (deleted_names(&west).len(), retired_names(&west)),
        (0, vec!["shop-stray".to_owned()])
    );
}

#[test]
fn ci_restored_backing_indices_stay_out_of_the_stream_of_the_leader() {
    let [east, west] = clusters(["east", "west"]);
    put(
        &west,
        "/_cluster/settings",
        &json!({"persistent": {"plugins.replication.replicate.delete_index": true}}),
    );
    put(
        &east,
        "/_index_template/logs",
        &json!({"index_patterns": ["shop-logs"], "data_stream": {}}),
    );
    let append = || {
        east.must(
            201,
            "POST",
            "/shop-logs/_doc",
            Some(&json!({"@timestamp": 1})),
        )
    };
    let restore = |index: &str| format!("{}/_restore", deleted_path(&west, index));
    let first = ".ds-shop-logs-000001";
    let second = ".ds-shop-logs-000002";
    append();
    east.must(200, "POST", "/shop-logs/_rollover", None);
    put(&west, GROUP, &definition(&east, &west));
    syncing(&west, 2);
    east.must(200, "DELETE", "/_data_stream/shop-logs", None);
    west.must(200, "POST", &restore(second), None);

    append();
    becomes([second], || retired_names(&west));
    syncing(&west, 1);
    let stream = get(&west, "/_data_stream/shop-logs")["data_streams"][0].take();
    assert_eq!(
        (&stream["generation"], &stream["indices"][0]["index_name"]),
        (&json!(1), &json!(first))
    );

    let refusal = west.must(
        400,
        "POST",
        &restore(first),
        Some(&json!({"index": second})),
    );
    assert!(
        refusal
            .to_string()
            .contains("would join data stream [shop-logs]"),
        "{refusal}"
    );
    west.must(
        200,
        "POST",
        &restore(first),
        Some(&json!({"index": "saved"})),
    );

    // A rule retires nothing, so it keeps the stream free even while the leader has none.
    put(
        &east,
        "/_index_template/ruled",
        &json!({"index_patterns": ["ruled"], "data_stream": {}}),
    );
    east.must(
        201,
        "PUT",
        "/ruled/_create/1",
        Some(&json!({"@timestamp": 1})),
    );
    let mut rule = json!({"leader_alias": "leader", "name": "ruled", "pattern": "ruled"});
    west.must(200, "POST", &format!("{CCR}/_autofollow"), Some(&rule));
    becomes(true, || has(&west, ".ds-ruled-000001", "1"));
    east.must(200, "DELETE", "/_data_stream/ruled", None);
    west.must(400, "POST", &restore(".ds-ruled-000001"), None);
    rule.as_object_mut().unwrap().remove("pattern");
    west.must(200, "DELETE", &format!("{CCR}/_autofollow"), Some(&rule));
    west.must(200, "POST", &restore(".ds-ruled-000001"), None);
}
