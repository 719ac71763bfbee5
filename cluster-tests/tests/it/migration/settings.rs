//! What an index keeps through a migration besides its documents.

use super::walk::migrate;
use super::{LIMIT, old_and_new, sources};
use serde_json::{Value, json};
use std::sync::mpsc;
use tandem_cluster_tests::process::{TestNode, eventually};

const ACTIVE_SHARDS: &str = "index.write.wait_for_active_shards";

fn setting(node: &TestNode, index: &str, key: &str) -> Value {
    node.must(
        200,
        "GET",
        &format!("/{index}/_settings?flat_settings=true"),
        None,
    )[index]["settings"][key]
        .clone()
}

#[test]
fn ci_date_math_newer_mappings_and_the_wait_for_active_shards_survive_the_cutover() {
    let (old, node) = old_and_new("");
    let logs = json!({
        "settings": {"number_of_replicas": 0, ACTIVE_SHARDS: "all", "index.derived_source.enabled": true},
        "mappings": {"disable_objects": true},
        "aliases": {"logs": {"is_write_index": true}},
    });
    let created = old
        .node
        .must(200, "PUT", "/%3Clogs-%7Bnow%2Fd%7D-000001%3E", Some(&logs));
    let first = created["index"].as_str().unwrap();
    old.node.must(
        200,
        "PUT",
        "/wide?wait_for_active_shards=1",
        Some(&json!({"settings": {ACTIVE_SHARDS: 2}})),
    );
    let plan = migrate(&node, 0, &["plan"])
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    assert!(
        plan.contains(ACTIVE_SHARDS) && plan.contains("too few data nodes"),
        "{plan}"
    );
    migrate(&node, 0, &["start", "--wait"]);
    old.node.must(
        200,
        "PUT",
        "/logs/_mapping",
        Some(&json!({"properties": {"app.version": {"type": "version"}}})),
    );
    old.node.must(
        201,
        "PUT",
        "/logs/_doc/1?refresh",
        Some(&json!({"app": 1, "app.version": "1.10.0"})),
    );
    eventually(LIMIT, "the document is copied", || {
        sources(&node, first).len() == 1
    });
    migrate(&node, 0, &["cutover", "--yes"]);

    assert_eq!(
        node.must(200, "GET", "/logs/_count?q=app.version:%3E1.9.0", None)["count"],
        1
    );
    assert_eq!(setting(&node, first, ACTIVE_SHARDS), "all");
    assert_eq!(setting(&node, "wide", ACTIVE_SHARDS), Value::Null);
    let rolled = node.must(200, "POST", "/logs/_rollover", None);
    assert_eq!(
        setting(
            &node,
            rolled["new_index"].as_str().unwrap(),
            "index.provided_name"
        ),
        "<logs-{now/d}-000002>"
    );

    node.must(
        200,
        "PUT",
        &format!("/{first}/_settings"),
        Some(&json!({ACTIVE_SHARDS: 1})),
    );
    migrate(&node, 0, &["rollback", "--yes"]);
    assert_eq!(
        [first, "wide"].map(|index| setting(&old.node, index, ACTIVE_SHARDS)),
        ["1", "2"]
    );
}

#[test]
fn ci_an_index_that_waits_for_replicas_is_blocked_by_the_setting_and_its_writes_are_awaited() {
    let (old, node) = old_and_new("");
    for (index, copies) in [("one", "1"), ("two", "2"), ("every", "all")] {
        old.node.must(
            200,
            "PUT",
            &format!("/{index}?wait_for_active_shards=1"),
            Some(&json!({"settings": {ACTIVE_SHARDS: copies}})),
        );
    }
    migrate(&node, 0, &["start", "--wait"]);
    let (sender, received) = mpsc::channel();
    old.intercept(move |request| {
        sender.send(request.target.clone()).ok();
        None
    });
    migrate(&node, 0, &["cutover", "--yes"]);
    let targets: Vec<String> = received.try_iter().collect();
    let blocks: Vec<&str> = targets
        .iter()
        .filter_map(|target| target.strip_suffix("/_block/write"))
        .collect();
    assert_eq!(blocks, ["/one"]);
    let mut after_block = targets
        .iter()
        .skip_while(|target| !target.ends_with("/_block/write"));
    assert!(
        after_block.any(|target| target.starts_with("/_tasks?actions=")),
        "{targets:?}"
    );
}
