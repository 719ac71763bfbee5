//! A push brings every write to its target, or pauses and says why.

use super::old::Old;
use super::{LIMIT, create, node_beside, sources, write};
use serde_json::{Value, json};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use tandem_cluster_tests::client::{Client, Request};
use tandem_cluster_tests::process::{TestNode, eventually, replication_status};

const PUSH: &str = "/_plugins/_replication/a/_push";

/// Starts both clusters, and pushes the index `a`, which has some documents already.
fn pushing(bug: &str, versions: &str) -> (Old, TestNode) {
    let old = Old::start();
    let node = node_beside(&old, bug);
    create(&node, "a", 2, 0);
    write(&node, "a", 0..50, "first");
    node.must(
        200,
        "PUT",
        PUSH,
        Some(&json!({"target_alias": "old", "versions": versions})),
    );
    eventually(LIMIT, "the first copy is there", || {
        sources(&old.node, "a") == sources(&node, "a")
    });
    (old, node)
}

fn assert_pushed(old: &Old, node: &TestNode) {
    eventually(LIMIT, "the push has caught up", || {
        node.client()
            .json("GET", PUSH, None)
            .is_ok_and(|(_, status)| status["pending"] == 0)
    });
    assert!(
        sources(&old.node, "a") == sources(node, "a"),
        "the target differs: {}",
        node.must(200, "GET", PUSH, None)
    );
}

fn paused_for(node: &TestNode) -> String {
    eventually(LIMIT, "the push is paused", || {
        node.must(200, "GET", PUSH, None)["status"] == "PAUSED"
    });
    node.must(200, "GET", PUSH, None)["reason"]
        .as_str()
        .unwrap()
        .to_owned()
}

fn is_bulk(request: &Request) -> bool {
    request.target.starts_with("/_bulk")
}

/// Deletes the document 1, and writes it again with the version 1.
fn begin_versions_again(node: &TestNode) {
    node.must(
        200,
        "PUT",
        "/a/_settings",
        Some(&json!({"index.gc_deletes": "0s"})),
    );
    eventually(LIMIT, "the version has fallen", || {
        node.must(200, "DELETE", "/a/_doc/1?refresh=true", None);
        // A shard forgets a delete in its later refreshes.
        for _ in 0..3 {
            write(node, "a", 1_000..1_010, "filler");
            node.must(200, "POST", "/a/_refresh", None);
        }
        node.must(201, "PUT", "/a/_doc/1", Some(&json!({"again": true})))["_version"] == 1
    });
}

pub(super) fn write_again_after_a_delete(bug: &str) {
    let (old, node) = pushing(bug, "sequence");
    begin_versions_again(&node);
    assert_pushed(&old, &node);
}

#[test]
fn a_document_whose_version_falls_is_pushed() {
    write_again_after_a_delete("");
}

#[test]
fn ci_a_push_that_keeps_versions_pauses_when_one_falls() {
    let (old, node) = pushing("", "keep");
    node.must(
        200,
        "PUT",
        "/a/_doc/2?version_type=external&version=77",
        Some(&json!({})),
    );
    assert_pushed(&old, &node);
    assert_eq!(old.node.must(200, "GET", "/a/_doc/2", None)["_version"], 77);
    begin_versions_again(&node);
    assert!(paused_for(&node).contains("[409] for the document [1]"));
}

#[test]
fn ci_a_conflict_is_a_delivery_only_if_the_push_has_caused_it() {
    let (old, node) = pushing("", "sequence");
    let client = old.node.client();
    let is_first = AtomicBool::new(true);
    old.intercept(move |request| {
        let loses_answer = is_bulk(request) && is_first.swap(false, Ordering::Relaxed);
        loses_answer
            .then(|| client.send(request).unwrap())
            .map(|_| (503, Value::Null))
    });
    write(&node, "a", 40..90, "second");
    assert_pushed(&old, &node);
    node.must(200, "DELETE", PUSH, None);
    old.node.must(
        200,
        "PUT",
        "/a/_doc/1?version_type=external&version=4000000000000000000",
        Some(&json!({})),
    );
    node.must(
        200,
        "PUT",
        PUSH,
        Some(&json!({"target_alias": "old", "from": "now"})),
    );
    node.must(200, "PUT", "/a/_doc/1", Some(&json!({"n": 1})));
    assert!(paused_for(&node).contains("[409] for the document [1]"));
}

pub(super) fn reject_one_item(bug: &str) {
    let (old, node) = pushing(bug, "sequence");
    let is_first = AtomicBool::new(true);
    let item = json!({"index": {"status": 429, "error": {"type": "rejected_execution_exception"}}});
    old.intercept(move |request| {
        (is_bulk(request) && is_first.swap(false, Ordering::Relaxed))
            .then(|| (200, json!({"items": [item]})))
    });
    node.must(201, "PUT", "/a/_doc/x", Some(&json!({"new_field": 1})));
    assert_pushed(&old, &node);
}

#[test]
fn ci_a_rejected_item_is_sent_again() {
    reject_one_item("");
}

pub(super) fn die_in_a_bulk(bug: &str) {
    let (old, mut node) = pushing(bug, "sequence");
    old.intercept(|request| is_bulk(request).then(|| (503, Value::Null)));
    write(&node, "a", 40..90, "second");
    eventually(LIMIT, "the status says why", || {
        node.must(200, "GET", PUSH, None)["reason"]
            .to_string()
            .contains("503")
    });
    node.kill();
    old.intercept(|_| None);
    node.restart();
    assert_pushed(&old, &node);
}

#[test]
fn a_push_goes_on_after_its_node_has_died_in_a_bulk() {
    die_in_a_bulk("");
}

#[test]
fn ci_a_push_waits_for_a_node_that_has_started_without_its_connection() {
    let (old, mut node) = pushing("", "sequence");
    node.kill();
    let connection = node.take_settings("cluster.remote.old.");
    node.restart();
    let status = |node: &TestNode| {
        node.client()
            .json("GET", PUSH, None)
            .map(|(_, status)| status)
            .unwrap_or_default()
    };
    eventually(LIMIT, "the status says why", || {
        status(&node)["reason"]
            .to_string()
            .contains("no such remote cluster")
    });
    write(&node, "a", 40..90, "second");
    assert_eq!(status(&node)["status"], "SYNCING");
    node.kill();
    node.configure(connection);
    node.restart();
    assert_pushed(&old, &node);
}

#[test]
fn ci_another_writer_a_refusal_and_another_index_pause_a_push() {
    let (old, node) = pushing("", "sequence");
    let gc_deletes = || {
        old.node.must(200, "GET", "/a/_settings", None)["a"]["settings"]["index"]["gc_deletes"]
            .clone()
    };
    assert_eq!(gc_deletes(), "1h");
    node.must(200, "DELETE", PUSH, None);
    assert_eq!(gc_deletes(), Value::Null);
    node.must(
        200,
        "PUT",
        PUSH,
        Some(&json!({"target_alias": "old", "from": "now"})),
    );
    old.node.must(
        200,
        "PUT",
        "/a/_mapping",
        Some(&json!({"properties": {"code": {"type": "long"}}})),
    );
    for _ in 0..2 {
        old.node.must(200, "PUT", "/a/_doc/1", Some(&json!({})));
    }
    node.must(200, "PUT", "/a/_doc/1", Some(&json!({"n": 1})));
    assert!(paused_for(&node).contains("another client has written"));
    node.must(200, "POST", &format!("{PUSH}/_resume"), None);
    assert_pushed(&old, &node);
    node.must(
        201,
        "PUT",
        "/a/_doc/odd",
        Some(&json!({"code": "no number"})),
    );
    assert!(paused_for(&node).contains("[400] for the document [odd]"));
    old.node.must(200, "DELETE", "/a", None);
    create(&old.node, "a", 2, 0);
    assert!(
        node.must(400, "POST", &format!("{PUSH}/_resume"), None)
            .to_string()
            .contains("created again")
    );
}

pub(super) fn write_during_the_promotion(bug: &str) {
    let old = Old::start();
    let node = node_beside(&old, bug);
    create(&old.node, "a", 2, 0);
    write(&old.node, "a", 0..50, "first");
    node.must(
        200,
        "PUT",
        "/_plugins/_replication/a/_start",
        Some(&json!({"leader_alias": "old", "leader_index": "a"})),
    );
    // Whenever the promotion talks to the old cluster, a client tries to write to the new one.
    let url = node.url();
    let tried = Arc::new(Mutex::new(0));
    let counter = Arc::clone(&tried);
    old.intercept(move |request| {
        if request.method == "PUT" && !request.target.contains("_mapping") {
            let mut count = counter.lock().unwrap();
            *count += 1;
            Client::new(&url)
                .unwrap()
                .json(
                    "PUT",
                    &format!("/a/_doc/early-{count}"),
                    Some(&json!({"n": 0})),
                )
                .unwrap();
        }
        None
    });
    let promoted = node.must(
        200,
        "POST",
        "/_plugins/_replication/_promote",
        Some(&json!({"indices": ["a"], "push_back": true})),
    );
    assert_eq!(promoted["promoted"], 1, "{promoted}");
    assert!(sources(&node, "a").contains_key(&format!("early-{}", tried.lock().unwrap())));
    assert_pushed(&old, &node);
    assert_eq!(
        old.node.must(200, "GET", "/a/_doc/1", None)["_version"],
        1,
        "what was followed is not sent back"
    );
    assert!(
        old.node
            .must(500, "PUT", "/a/_doc/late", Some(&json!({})))
            .to_string()
            .contains("has moved")
    );
    old.node.must(503, "DELETE", "/a/_doc/1?timeout=50ms", None);
}

#[test]
fn ci_push_back_has_every_write_from_the_promotion_on() {
    write_during_the_promotion("");
}

#[test]
fn ci_a_group_is_pushed_back_as_a_whole_or_is_not_promoted() {
    const GROUP: &str = "/_plugins/_replication/_group/g";
    let old = Old::start();
    let node = node_beside(&old, "");
    for index in ["a", "a2"] {
        create(&old.node, index, 1, 0);
        write(&old.node, index, 0..20, "first");
    }
    node.must(
        200,
        "PUT",
        GROUP,
        Some(&json!({"leader_alias": "old", "pattern": "a*"})),
    );
    let promote = format!("{GROUP}/_promote?drain_timeout=30s");
    let body = json!({"push_back": true});
    let is_syncing = |index| replication_status(&node, index)["status"] == "SYNCING";
    eventually(LIMIT, "both follow", || is_syncing("a") && is_syncing("a2"));
    old.intercept(|request| {
        (request.target == "/a2/_stats/docs?level=shards").then_some((403, Value::Null))
    });
    node.must(403, "POST", &promote, Some(&body));
    node.must(404, "GET", PUSH, None);
    node.must(403, "PUT", "/a/_doc/x", Some(&json!({})));
    old.intercept(|_| None);
    assert_eq!(node.must(200, "POST", &promote, Some(&body))["promoted"], 2);
    for index in ["a", "a2"] {
        write(&node, index, 10..30, "second");
        eventually(LIMIT, "the old cluster is current", || {
            sources(&old.node, index) == sources(&node, index)
        });
        assert_eq!(
            old.node.must(200, "GET", &format!("/{index}/_doc/1"), None)["_version"],
            1,
            "what was followed is not sent back"
        );
    }
}

#[test]
fn ci_a_push_outlasts_a_write_block_and_a_closed_target() {
    let (old, node) = pushing("", "sequence");
    let shows = |state: &str| {
        node.scrape().contains(&format!(
            r#"push_state{{index="a",target_alias="old",state="{state}"}} 1"#
        ))
    };
    let block = |is_on: bool| {
        old.node.must(
            200,
            "PUT",
            "/a/_settings",
            Some(&json!({"index.blocks.write": is_on})),
        )
    };
    block(true);
    write(&node, "a", 40..60, "second");
    eventually(LIMIT, "the metrics show the retries", || shows("retrying"));
    block(false);
    assert_pushed(&old, &node);
    old.node.must(200, "POST", "/a/_close", None);
    write(&node, "a", 50..70, "third");
    eventually(LIMIT, "the status says why", || {
        node.must(200, "GET", PUSH, None)["reason"]
            .to_string()
            .contains("closed")
    });
    old.node
        .must(200, "POST", "/a/_open?wait_for_active_shards=1", None);
    assert_pushed(&old, &node);
    eventually(LIMIT, "the metrics show the recovery", || shows("syncing"));
    assert!(
        node.scrape()
            .contains(r#"push_pending_operations{index="a",target_alias="old"} 0"#)
    );
}

#[test]
fn ci_a_request_that_is_too_large_is_split_and_only_a_single_document_pauses_the_push() {
    let (old, node) = pushing("", "sequence");
    old.intercept(|request| {
        (is_bulk(request) && request.body.as_ref()?.len() > 2_000).then_some((413, Value::Null))
    });
    write(&node, "a", 40..200, "second");
    assert_pushed(&old, &node);
    node.must(
        201,
        "PUT",
        "/a/_doc/large",
        Some(&json!({"text": "word ".repeat(500)})),
    );
    assert!(paused_for(&node).contains("[413] for the document [large]"));
}

#[test]
fn ci_a_push_that_keeps_versions_takes_writes_that_repeat_one() {
    let (old, node) = pushing("", "keep");
    let target = "/a/_doc/2?version_type=external_gte&version=77";
    for (status, method, source) in [
        (200, "PUT", Some(json!({"n": 1}))),
        (200, "PUT", Some(json!({"n": 2}))),
        (200, "DELETE", None),
        (201, "PUT", Some(json!({"n": 3}))),
    ] {
        node.must(status, method, target, source.as_ref());
        assert_pushed(&old, &node);
    }
    assert_eq!(node.must(200, "GET", PUSH, None)["status"], "SYNCING");
}

#[test]
fn ci_a_push_pauses_when_its_target_is_restored_or_rolled_over() {
    let (old, node) = pushing("", "sequence");
    let restored = json!({"a": {"settings": {"index.history.uuid": "of-the-restore"}}});
    old.intercept(move |request| {
        request
            .target
            .starts_with("/a?")
            .then(|| (200, restored.clone()))
    });
    write(&node, "a", 51..52, "later");
    assert!(paused_for(&node).contains("was restored from a snapshot"));

    let push = "/_plugins/_replication/.ds-logs-000001/_push";
    let append = || node.must(201, "POST", "/logs/_doc", Some(&json!({"@timestamp": 1})));
    for cluster in [&old.node, &node] {
        cluster.must(
            200,
            "PUT",
            "/_index_template/logs",
            Some(&json!({"index_patterns": ["logs"], "data_stream": {}})),
        );
        cluster.must(200, "PUT", "/_data_stream/logs", None);
    }
    node.must(200, "PUT", push, Some(&json!({"target_alias": "old"})));
    append();
    eventually(LIMIT, "the document is pushed", || {
        sources(&old.node, "logs").len() == 1
    });
    old.node.must(200, "POST", "/logs/_rollover", None);
    append();
    eventually(LIMIT, "the push is paused", || {
        node.must(200, "GET", push, None)["status"] == "PAUSED"
    });
    assert_eq!(sources(&old.node, "logs").len(), 1);
}
