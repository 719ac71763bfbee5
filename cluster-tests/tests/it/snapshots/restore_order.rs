//! A long restore from the archive: what serves first, and what happens meanwhile.

use super::to_a_time::{
    ARCHIVE, KEY, RESTORE, archived, files_below, node_with_repository, refused, restored,
    start_archive,
};
use super::{LIMIT, Store, create_index, restore, snapshot, write};
use crate::cli::{at, findings};
use serde_json::{Value, json};
use std::path::PathBuf;
use tandem_cluster_tests::process::{TestNode, eventually, eventually_seen};

/// At this rate, the older indices of [`lost_cluster`] outlast every test.
const CRAWL: &str = "1kb";
const DOCUMENTS: u64 = 40;

/// Archives a cluster with `older` indices that have bases. The write index of `orders` is older
/// than those, and last by name.
fn lost_cluster(store: &Store, older: usize, prepare: impl FnOnce(&TestNode)) {
    let node = node_with_repository(store, "lost");
    create_index(&node, "orders-000001", 1, 0);
    node.must(
        200,
        "PUT",
        "/orders-000001/_alias/orders",
        Some(&json!({"is_write_index": true})),
    );
    write(&node, "orders", 0..3, 16);

    create_index(&node, "seed", 2, 0);
    write(&node, "seed", 0..DOCUMENTS, 16_000);
    snapshot(&node, "seed", "seed");
    node.must(200, "DELETE", "/seed", None);
    for number in 0..older {
        assert_eq!(restore(&node, "seed", &format!("old-{number}")), 0);
    }

    prepare(&node);
    start_archive(&node);
    archived(&node);
}

fn empty_node(store: &Store, rate: &str) -> TestNode {
    let node = store.node("rebuilt");
    store.register(
        &node,
        json!({"readonly": true, "max_restore_bytes_per_sec": rate}),
    );
    node
}

fn whole_cluster() -> Value {
    json!({"at": "latest", "key": KEY})
}

/// Waits until the progress of the only restore is as awaited, and returns it.
fn progress_when(node: &TestNode, what: &str, is_awaited: impl Fn(&Value) -> bool) -> Value {
    eventually_seen(
        LIMIT,
        what,
        || node.must(200, "GET", &format!("{ARCHIVE}/_restores"), None)["restores"][0].take(),
        is_awaited,
    )
}

/// Returns the status of a write, which waits for its index up to `timeout`.
fn write_status(node: &TestNode, target: &str, id: u64, timeout: &str) -> u16 {
    let path = format!("/{target}/_create/new-{id}?timeout={timeout}&refresh=true");
    node.client()
        .json("PUT", &path, Some(&json!({"@timestamp": 1})))
        .unwrap()
        .0
}

/// Returns the largest file of all bases.
fn largest_base_file(store: &Store) -> PathBuf {
    let files = files_below(&store.folder.path().join("r/tandem/archive")).into_iter();
    files
        .filter(|path| path.to_string_lossy().contains("/file-"))
        .max_by_key(|path| path.metadata().unwrap().len())
        .unwrap()
}

#[test]
fn write_indices_serve_and_roll_over_while_older_indices_are_still_coming() {
    let store = Store::folder();
    lost_cluster(&store, 3, |node| {
        node.must(
            200,
            "PUT",
            "/old-1/_settings",
            Some(&json!({"index.priority": 9})),
        );
        node.must(
            200,
            "PUT",
            "/_index_template/web",
            Some(&json!({"index_patterns": ["web"], "data_stream": {}})),
        );
        assert_eq!(write_status(node, "web", 0, "30s"), 201);
    });
    let mut node = empty_node(&store, CRAWL);
    let command = "archive restore r --at latest --without-key --yes --no-wait";
    let plan = at(&node, &format!("{command} --json")).ends_with(0).json()["plan"].take();

    assert_eq!(write_status(&node, "orders", 1, "30s"), 201);
    assert_eq!(write_status(&node, "web", 1, "30s"), 201);
    let order: Vec<&Value> = plan["indices"]
        .as_array()
        .unwrap()
        .iter()
        .map(|index| &index["name"])
        .collect();
    assert_eq!(
        order,
        [".ds-web-000001", "orders-000001", "old-1", "old-2", "old-0"]
    );

    // The older shards now take every place that the node has for restores.
    let health = || node.must(200, "GET", "/_cluster/health/old-*", None);
    eventually_seen(LIMIT, "older shards are copied", health, |health| {
        health["initializing_shards"] == 4
    });
    assert_eq!(
        node.must(200, "POST", "/orders/_rollover", None)["shards_acknowledged"],
        true
    );
    assert_eq!(write_status(&node, "orders", 2, "30s"), 201);

    let found = node.must(200, "GET", "/o*/_search", None);
    assert_eq!(found["hits"]["total"]["value"], 5);
    assert_eq!(found["_shards"]["failed"], 6);
    node.must(503, "GET", "/old-*/_count", None);
    assert_eq!(
        [
            findings(&node, "restore_running").len(),
            findings(&node, "red_index").len()
        ],
        [1, 0]
    );

    node.kill();
    node.spawn();
    eventually(LIMIT, "the write index is back", || {
        node.client()
            .json("GET", "/orders-000001/_doc/0", None)
            .is_ok_and(|(status, _)| status == 200)
    });
    assert_eq!(write_status(&node, "orders", 3, "30s"), 201);
    let standing = [
        "Usable: .ds-web-000001, orders-000001",
        "Not restored yet: old-1, old-2, old-0",
        "not archived yet",
    ];
    at(&node, command)
        .ends_with(0)
        .says(&[&standing[..], &["is not started again"]].concat());
    at(&node, "archive status").says(&[&standing[..], &["Time left: about"]].concat());
    at(&node, &command.replace("latest", "now"))
        .ends_with(1)
        .says(&["running already", "not archived yet"]);

    // Deleting what is still coming cancels the restore. The next index takes the places that
    // become free.
    node.must(200, "DELETE", "/old-1,old-2", None);
    let health = || node.must(200, "GET", "/_cluster/health/old-0", None);
    eventually_seen(LIMIT, "the last index begins", health, |health| {
        health["initializing_shards"] == 2
    });
    node.must(200, "DELETE", "/old-0", None);
    progress_when(&node, "the restore ends", |progress| {
        progress["state"] == "failed"
    });
    assert_eq!(node.must(200, "GET", "/orders/_count", None)["count"], 6);
}

#[test]
fn ci_a_policy_runs_on_a_whole_index_while_other_managed_indices_are_still_coming() {
    let store = Store::folder();
    lost_cluster(&store, 2, |node| {
        let waits = json!({"name": "waits", "transitions": [{"state_name": "ends", "conditions": {"min_doc_count": DOCUMENTS + 1}}]});
        let states =
            json!([waits, {"name": "ends", "actions": [{"index_priority": {"priority": 77}}]}]);
        let policy =
            json!({"policy": {"description": "", "default_state": "waits", "states": states}});
        node.must(201, "PUT", "/_plugins/_ism/policies/p", Some(&policy));
        node.must(
            200,
            "POST",
            "/_plugins/_ism/add/o*",
            Some(&json!({"policy_id": "p"})),
        );
    });
    let node = empty_node(&store, CRAWL);
    node.must(200, "POST", RESTORE, Some(&whole_cluster()));
    node.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"transient": {"plugins.index_state_management.check_interval": "100ms"}})),
    );
    node.must(
        200,
        "POST",
        &format!("{ARCHIVE}/_turn_on"),
        Some(&json!({"parts": ["policies"]})),
    );

    write(&node, "orders", 0..DOCUMENTS + 1, 16);
    let settings = || {
        node.must(200, "GET", "/orders-000001/_settings", None)["orders-000001"]["settings"]["index"].take()
    };
    eventually_seen(
        LIMIT,
        "the policy changes the index",
        settings,
        |settings| settings["priority"] == "77",
    );

    // An index that was whole is no failure of the restore when it goes.
    node.must(200, "DELETE", "/o*?expand_wildcards=all", None);
    let failures = progress_when(&node, "the restore ends", |progress| {
        progress["state"] == "failed"
    })["failures"]
        .take();
    assert_eq!(failures.as_array().unwrap().len(), 2, "{failures}");
}

#[test]
fn ci_a_restore_waits_for_a_repository_that_is_away() {
    let store = Store::folder();
    lost_cluster(&store, 3, |_| {});
    let node = empty_node(&store, "300kb");
    let mut body = whole_cluster();
    body["index_settings"] = json!({"allocation.max_retries": 1});
    node.must(200, "POST", RESTORE, Some(&body));
    assert_eq!(write_status(&node, "orders", 1, "30s"), 201);

    let folder = store.folder.path().join("r");
    let elsewhere = store.folder.path().join("away");
    std::fs::rename(&folder, &elsewhere).unwrap();
    eventually(LIMIT, "the node notices", || {
        ["waits for its repository", "shard copy failed"]
            .iter()
            .any(|line| node.log().contains(line))
    });
    assert_eq!(write_status(&node, "orders", 2, "30s"), 201);
    std::fs::rename(&elsewhere, &folder).unwrap();

    assert_eq!(
        progress_when(&node, "the restore ends", |progress| progress["state"]
            != "running")["state"],
        "done"
    );
    assert_eq!(
        node.must(200, "GET", "/old-*/_count", None)["count"],
        3 * DOCUMENTS
    );
}

#[test]
fn ci_a_damaged_old_index_takes_no_write_and_costs_no_other_index() {
    let store = Store::folder();
    lost_cluster(&store, 2, |_| {});
    let file = largest_base_file(&store);
    let mut bytes = std::fs::read(&file).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(&file, bytes).unwrap();

    let node = empty_node(&store, "0");
    let command = "archive restore r --at latest --without-key --yes";
    let ran = at(&node, command).ends_with(1);
    let progress = progress_when(&node, "the restore has failed", |progress| {
        progress["state"] == "failed"
    });
    let damaged = progress["failures"][0]["index"].as_str().unwrap();
    // One of its shards is intact.
    for id in 0..8 {
        assert_eq!(write_status(&node, damaged, id, "50ms"), 503);
    }
    ran.says(&[
        "has failed",
        "Usable: orders-000001, old-",
        &format!("Not restored yet: {damaged}"),
        "not archived yet",
    ]);

    // Only two of its five attempts have read it.
    let before_the_fifth_failure: String = node.log().split("shard copy failed").take(5).collect();
    assert_eq!(
        before_the_fifth_failure
            .matches("has read a damaged shard")
            .count(),
        2
    );

    assert_eq!(write_status(&node, "orders", 1, "30s"), 201);
    at(&node, command)
        .ends_with(1)
        .says(&["only on empty nodes"]);
    at(
        &node,
        "archive restore r --at latest --indices orders --yes",
    )
    .ends_with(1)
    .says(&["deleting it loses the writes"]);
    assert_eq!(node.must(200, "GET", "/orders/_count", None)["count"], 4);
}

#[test]
fn ci_a_partial_restore_goes_without_an_index_that_has_lost_a_file() {
    let store = Store::folder();
    lost_cluster(&store, 2, |_| {});
    std::fs::remove_file(largest_base_file(&store)).unwrap();

    let node = empty_node(&store, "0");
    let mut body = whole_cluster();
    body["partial"] = true.into();
    refused(&node, 500, &whole_cluster(), "set [partial]");
    let left_out = restored(&node, "done", &body)["plan"]["left_out"].take();
    assert!(
        left_out[0]["reason"]
            .as_str()
            .unwrap()
            .ends_with("is missing"),
        "{left_out}"
    );
    assert_eq!(
        node.must(200, "GET", "/o*/_count", None)["count"],
        DOCUMENTS + 3
    );
}
