//! An archive with a bucket that stalls or may not delete, and with an administrator who shortens
//! its retention or removes a timeline.

use super::bucket::{Bucket, STALL, refusal};
use super::cloud::{node_with_keys, register};
use super::{LIMIT, Store, create_index, write};
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, eventually};
use tandem_common::env::clock::wall_millis;

const ARCHIVE: &str = "/_plugins/_archive";
const REPOSITORY: &str = "/_plugins/_archive/_repository/r";
const KEY: &str = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

fn start(node: &TestNode, retention: &str) -> Value {
    create_index(node, "books", 1, 0);
    change(
        node,
        &json!({"repository": "r", "interval": "100ms", "retention": retention, "key": KEY, "check_every": "-1"}),
    )
}

fn change(node: &TestNode, body: &Value) -> Value {
    node.must(200, "PUT", ARCHIVE, Some(body))
}

fn status(node: &TestNode) -> Value {
    node.must(200, "GET", ARCHIVE, None)
}

fn problem(node: &TestNode, kind: &str) -> Option<Value> {
    status(node)["problems"]
        .as_array()
        .unwrap()
        .iter()
        .find(|problem| problem["kind"] == kind)
        .cloned()
}

/// Waits until the archive has all that was done so far, and returns a time at which the cluster
/// was so.
fn archived(node: &TestNode, timeout: Duration) -> i64 {
    let now = wall_millis();
    let mut reached = 0;
    eventually(timeout, "the archive has caught up", || {
        reached = status(node)["restorable_to_millis"].as_i64().unwrap_or(0);
        reached > now
    });
    reached
}

/// Restores a copy of the index, and returns the number of its documents.
fn restored_count(node: &TestNode, mut body: Value) -> u64 {
    body["indices"] = "books".into();
    body["rename_pattern"] = ".+".into();
    body["rename_replacement"] = "copy".into();
    node.must(
        200,
        "POST",
        &format!("{REPOSITORY}/_restore?wait_for_completion=true"),
        Some(&body),
    );
    node.must(200, "POST", "/copy/_refresh", None);
    let count = node.must(200, "GET", "/copy/_count", None)["count"]
        .as_u64()
        .unwrap();
    node.must(200, "DELETE", "/copy", None);
    count
}

#[test]
fn ci_times_within_an_outage_restore_from_a_bucket_that_may_not_delete() {
    let bucket = Bucket::start();
    let node = node_with_keys("outage", &bucket);
    bucket.fail(|request| (request.method == "DELETE").then(|| refusal(403, "AccessDenied", "no")));
    assert!(register(&node, 500, "s3", json!({})).contains("append_only"));
    bucket.seen();
    register(&node, 200, "s3", json!({"append_only": true}));
    start(&node, "1d");
    archived(&node, LIMIT);

    let mut written = 0;
    let mut times = Vec::new();
    for answer in [(STALL, String::new()), refusal(403, "AccessDenied", "no")] {
        bucket.fail(move |request| (request.method == "PUT").then(|| answer.clone()));
        let mut write_for = |millis: i64| {
            write(&node, "books", written..written + 1, 16);
            written += 1;
            let until = wall_millis() + millis;
            eventually(LIMIT, "the outage has lasted", || wall_millis() > until);
            (until, written)
        };
        write_for(500);
        times.push(write_for(2_500));
        write_for(0);
        eventually(LIMIT, "the status tells", || {
            problem(&node, "archive_behind").is_some()
        });
        assert!(status(&node)["queued_restore_points"].as_u64() >= Some(2));
        bucket.fail(|_| None);
        // A stalled request times out only after 50 s.
        archived(&node, Duration::from_secs(30));
    }
    assert_eq!(status(&node)["gaps"], json!([]));
    for (at, count) in times {
        assert_eq!(restored_count(&node, json!({"at": at})), count);
    }
    assert!(
        bucket
            .seen()
            .iter()
            .all(|request| !request.starts_with("DELETE"))
    );
}

#[test]
fn a_start_says_what_is_readable_and_what_will_be_lost() {
    let store = Store::folder();
    let node = store.node("notes");
    store.register(&node, json!({}));
    assert!(
        start(&node, "30d")["notes"]
            .to_string()
            .contains("readable")
    );
    archived(&node, LIMIT);

    assert!(
        change(&node, &json!({"retention": "1m"}))["notes"]
            .to_string()
            .contains("older than 1 minute")
    );
    change(&node, &json!({"retention": "2d"}));
    let shortened = problem(&node, "archive_retention_shortened").unwrap();
    assert_eq!(
        shortened["remedy"]["commands"][0]["command"],
        "tandem archive start r --retention 30d"
    );
    change(&node, &json!({"retention": "30d"}));
    assert_eq!(problem(&node, "archive_retention_shortened"), None);

    write(&node, "books", 0..3, 16);
    let plain = status(&node)["timeline"].as_str().unwrap().to_owned();
    let removal = format!("{REPOSITORY}/_timeline/{plain}");
    node.must(400, "DELETE", &removal, None);
    let notes = change(&node, &json!({"encrypt": true}))["notes"].to_string();
    assert!(
        notes.contains("lost archive") && notes.contains("expire at about"),
        "{notes}"
    );
    archived(&node, LIMIT);
    assert_eq!(change(&node, &json!({}))["encrypted"], true);

    let folder = store.folder.path().join("r/tandem/archive").join(&plain);
    let planned = node.must(200, "DELETE", &format!("{removal}?dry_run=true"), None);
    assert!(folder.exists() && planned["objects"].as_u64() > Some(0));
    assert_eq!(
        node.must(200, "DELETE", &removal, None)["objects"],
        planned["objects"]
    );
    assert!(!folder.exists());
    node.must(404, "DELETE", &removal, None);
    assert_eq!(restored_count(&node, json!({"at": "latest"})), 3);
}

#[test]
fn ci_another_cluster_expires_by_its_own_retention_and_restores_what_the_writer_has_given_up() {
    let store = Store::folder();
    let node = store.node("writer");
    let keeper = store.node("keeper");
    store.register(&node, json!({"append_only": true}));
    store.register(&keeper, json!({}));
    start(&node, "2s");
    write(&node, "books", 0..5, 16);
    let early = archived(&node, LIMIT);
    let before_expiry = wall_millis();

    let expire = |query: &str| {
        keeper.must(200, "POST", &format!("{REPOSITORY}/_expire?{query}"), None)["objects"]
            .as_u64()
            .unwrap()
    };
    let mut written = 5;
    eventually(LIMIT, "the early time has expired", || {
        write(&node, "books", written..written + 1, 16);
        written += 1;
        status(&node)["restorable_from_millis"].as_i64() > Some(early)
            && expire("retention=1s&dry_run=true") > 0
    });
    archived(&node, LIMIT);
    assert_eq!(problem(&node, "archive_upkeep"), None);
    node.must(
        400,
        "POST",
        &format!("{REPOSITORY}/_expire?retention=1s"),
        None,
    );
    keeper.must(400, "POST", &format!("{REPOSITORY}/_expire"), None);
    assert_eq!(expire("retention=30d"), 0);
    keeper.must(
        400,
        "POST",
        &format!("{REPOSITORY}/_restore?dry_run=true"),
        Some(&json!({"at": early, "indices": "books"})),
    );
    assert_eq!(
        restored_count(&keeper, json!({"at": early, "ignore_after": before_expiry})),
        5
    );

    let timeline = status(&node)["timeline"].as_str().unwrap().to_owned();
    keeper.must(
        400,
        "DELETE",
        &format!("{REPOSITORY}/_timeline/{timeline}"),
        None,
    );
    assert!(expire("retention=1s") > 0);
    assert_eq!(restored_count(&keeper, json!({"at": "latest"})), written);
}

#[test]
fn ci_a_plan_for_a_time_that_the_archive_has_writes_nothing() {
    let store = Store::folder();
    let node = store.node("patient");
    store.register(&node, json!({}));
    start(&node, "1d");
    change(&node, &json!({"interval": "5m"}));
    let plan = |at: &Value| {
        let body = json!({"at": at, "indices": "books", "rename_pattern": ".+", "rename_replacement": "copy"});
        node.must(
            200,
            "POST",
            &format!("{REPOSITORY}/_restore?dry_run=true"),
            Some(&body),
        )["plan"]
            .take()
    };
    write(&node, "books", 0..1, 16);
    node.must(200, "POST", &format!("{ARCHIVE}/_flush"), None);

    let newest = plan(&json!("latest"));
    write(&node, "books", 1..2, 16);
    plan(&newest["at_millis"]);
    assert_eq!(plan(&json!("latest"))["mark"], newest["mark"]);
}
