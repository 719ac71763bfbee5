//! No step of a migration blocks or destroys before it has checked, and one cluster takes writes
//! when it has ended.

use super::old::Old;
use super::walk::migrate;
use super::{LIMIT, MIGRATION, create, moved, node_beside, sources, status_of, write};
use serde_json::{Value, json};
use std::sync::atomic::{AtomicBool, Ordering};
use tandem_cluster_tests::client::Request;
use tandem_cluster_tests::process::{TestNode, eventually};

const AUTO_CREATE: &str = "action.auto_create_index";

pub(super) fn one_index(old: &TestNode) {
    create(old, "a", 1, 0);
    write(old, "a", 0..30, "first");
}

pub(super) fn takes_writes(node: &TestNode) -> bool {
    node.client()
        .json("POST", "/a/_doc?timeout=50ms", Some(&json!({})))
        .unwrap()
        .0
        == 201
}

fn is_current(old: &Old, node: &TestNode) -> bool {
    status_of(&old.node, "GET", "/a/_count") == 200 && sources(&old.node, "a") == sources(node, "a")
}

fn make_anew(old: &TestNode) {
    old.must(200, "DELETE", "/a", None);
    create(old, "a", 1, 0);
    old.must(201, "PUT", "/a/_doc/only", Some(&json!({})));
}

pub(super) fn set_auto_create(old: &TestNode, level: &str, value: &str) {
    old.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({level: {AUTO_CREATE: value}})),
    );
}

pub(super) fn auto_create(old: &TestNode, level: &str) -> String {
    old.must(200, "GET", "/_cluster/settings?flat_settings=true", None)[level][AUTO_CREATE]
        .as_str()
        .unwrap_or_default()
        .to_owned()
}

pub(super) fn wait_until_given_way(node: &TestNode) {
    eventually(LIMIT, "the migration gives way", || {
        node.client()
            .json("GET", MIGRATION, None)
            .is_ok_and(|(_, status)| status["phase"] == "rolled_back")
    });
}

/// Whether a request gives an index its settings back.
fn opens(request: &Request) -> bool {
    let body: Value = request
        .body
        .as_ref()
        .and_then(|body| serde_json::from_slice(body).ok())
        .unwrap_or_default();
    request.target.ends_with("/_settings")
        && body.get("index.default_pipeline") == Some(&Value::Null)
}

#[test]
fn ci_an_old_index_that_was_made_anew_costs_no_document() {
    let (old, node) = moved("", one_index);
    // Unseen, or the migration would create the missing index itself.
    old.intercept(|_| Some((503, Value::Null)));
    make_anew(&old.node);
    old.intercept(|_| None);
    assert!(migrate(&node, 1, &["rollback", "--yes"]).contains("deleted and created again"));
    assert!(takes_writes(&node));
    migrate(&node, 1, &["start"]);

    old.node.must(200, "DELETE", "/a", None);
    eventually(LIMIT, "the index is pushed anew", || {
        is_current(&old, &node)
    });
    migrate(&node, 0, &["rollback", "--yes"]);
    let whole = sources(&node, "a");
    make_anew(&old.node);
    assert!(migrate(&node, 0, &["start", "--wait"]).contains("kept as a retired index"));
    assert_eq!(sources(&node, "a").len(), 1);
    let retired = node.must(200, "GET", "/_plugins/_replication/_retired", None);
    let restore = format!(
        "/_plugins/_replication/_retired/{}/_restore",
        retired["retired"][0]["id"].as_str().unwrap()
    );
    node.must(200, "POST", &restore, Some(&json!({"index": "saved"})));
    assert_eq!(sources(&node, "saved"), whole);
}

#[test]
fn ci_a_rollback_whose_aliases_are_refused_opens_nothing() {
    let (old, node) = moved("", |old| {
        drop(old.must(
            200,
            "PUT",
            "/logs-1",
            Some(&json!({"aliases": {"logs": {"is_write_index": true}}})),
        ))
    });
    old.intercept(|request| (request.target == "/_aliases").then_some((403, Value::Null)));
    node.must(200, "POST", "/logs/_rollover/logs-2", None);
    migrate(&node, 1, &["rollback", "--yes"]);
    old.node.must(500, "POST", "/logs/_doc", Some(&json!({})));
    node.must(201, "POST", "/logs/_doc", Some(&json!({})));
    old.intercept(|_| None);
    migrate(&node, 0, &["rollback", "--yes"]);
    assert_eq!(
        old.node.must(201, "POST", "/logs/_doc", Some(&json!({})))["_index"],
        "logs-2"
    );
}

pub(super) fn roll_back_behind_a_refused_push(bug: &str) {
    let (old, node) = moved(bug, one_index);
    old.intercept(|request| {
        request
            .target
            .starts_with("/_bulk")
            .then_some((429, Value::Null))
    });
    write(&node, "a", 20..40, "second");
    let target = format!("{MIGRATION}/_rollback?wait_for_completion=true&timeout=25s");
    let status = node.must(200, "POST", &target, Some(&json!({"drain_timeout": "6s"})));
    assert!(
        status["phase"] == "moved" && !takes_writes(&old.node),
        "the old cluster was opened without its last writes: {status}"
    );
    eventually(LIMIT, "this cluster takes the writes", || {
        takes_writes(&node)
    });
}

#[test]
fn ci_a_rollback_does_not_open_an_old_cluster_that_lacks_writes() {
    roll_back_behind_a_refused_push("");
}

#[test]
fn nightly_a_rollback_retreats_until_it_has_tried_to_open_the_old_cluster_and_then_needs_a_person()
{
    let (old, node) = moved("", one_index);
    let roll_back = || migrate(&node, 1, &["rollback", "--yes", "--drain-timeout", "1s"]);
    old.intercept(|_| Some((503, Value::Null)));
    assert!(roll_back().contains("[drain_timeout] of [1s] has passed"));
    assert!(takes_writes(&node));

    // The block that comes just before the opening takes effect, and its answer is lost.
    let client = old.node.client();
    let is_away = AtomicBool::new(false);
    old.intercept(move |request| {
        if request.target == "/a/_settings" && !is_away.swap(true, Ordering::Relaxed) {
            client.send(request).unwrap();
        }
        is_away
            .load(Ordering::Relaxed)
            .then_some((503, Value::Null))
    });
    eventually(LIMIT, "the old cluster is current", || {
        is_current(&old, &node)
    });
    roll_back();
    assert!(takes_writes(&node) && !takes_writes(&old.node));
    old.intercept(|request| opens(request).then_some((503, Value::Null)));
    eventually(LIMIT, "the push goes on", || is_current(&old, &node));

    assert!(migrate(&node, 1, &["rollback", "--yes"]).contains("migrate cutover --force"));
    assert!(migrate(&node, 3, &["status"]).contains("keeps trying"));
    assert!(!takes_writes(&node));
    migrate(&node, 1, &["cutover", "--yes"]);
    migrate(&node, 0, &["cutover", "--yes", "--force"]);
    assert!(takes_writes(&node) && !takes_writes(&old.node));
    old.intercept(|_| None);
    migrate(&node, 0, &["rollback", "--yes"]);
    assert!(is_current(&old, &node) && takes_writes(&old.node));
}

#[test]
fn ci_the_fence_is_lifted_without_tandem_which_gives_way_when_it_returns() {
    let mut before = Value::Null;
    let settings = |old: &TestNode| {
        json!([
            old.must(200, "GET", "/a/_settings", None),
            old.must(200, "GET", "/_cluster/settings", None)
        ])
    };
    let (old, mut node) = moved("", |old| {
        one_index(old);
        old.must(
            200,
            "PUT",
            "/a/_settings",
            Some(&json!({"gc_deletes": "5m"})),
        );
        set_auto_create(old, "persistent", "-secret*,+*");
        set_auto_create(old, "transient", "true");
        before = settings(old);
    });
    node.kill();
    migrate(&old.node, 4, &["unfence"]);
    assert!(!takes_writes(&old.node));
    old.node
        .must(404, "POST", "/tomorrow/_doc", Some(&json!({})));
    let fenced = auto_create(&old.node, "persistent");
    set_auto_create(
        &old.node,
        "persistent",
        &fenced.replace(",-*,", ",+audit*,-*,"),
    );
    migrate(&old.node, 1, &["unfence", "--yes"]);
    set_auto_create(&old.node, "persistent", &fenced);
    for _ in 0..2 {
        migrate(&old.node, 0, &["unfence", "--yes"]);
        assert_eq!(settings(&old.node), before);
    }
    assert!(takes_writes(&old.node));
    node.restart();
    wait_until_given_way(&node);
    assert!(!takes_writes(&node));
    assert_eq!(settings(&old.node), before);
}

#[test]
fn ci_an_alias_that_has_left_the_migration_stops_a_rollback() {
    let old = Old::start();
    let node = node_beside(&old, "");
    old.node
        .must(200, "PUT", "/a-1", Some(&json!({"aliases": {"a": {}}})));
    migrate(&node, 0, &["start", "a-*", "--wait"]);
    migrate(&node, 0, &["cutover", "--yes"]);
    let swap = |from: &str, to: &str| {
        create(&node, to, 1, 0);
        let actions = json!([{"remove": {"index": from, "alias": "a"}}, {"add": {"index": to, "alias": "a"}}]);
        node.must(200, "POST", "/_aliases", Some(&json!({"actions": actions})));
    };
    swap("a-1", "b");
    assert!(
        migrate(&node, 1, &["rollback", "--yes"])
            .contains("the alias [a] cannot go back: it leads to [b]")
    );
    old.node.must(200, "GET", "/a-1/_alias/a", None);
    // The fence of new names outlasts a value that overrides it, and the loss of its record. A
    // person's rule outlasts the fence.
    set_auto_create(&old.node, "transient", "true");
    old.node
        .must(200, "DELETE", "/_ingest/pipeline/tandem-fence-*", None);
    swap("b", "a-2");
    eventually(LIMIT, "the transient value is fenced", || {
        auto_create(&old.node, "transient") != "true"
    });
    old.node.must(404, "POST", "/a-3/_doc", Some(&json!({})));
    set_auto_create(
        &old.node,
        "persistent",
        &format!("-secret*,{}", auto_create(&old.node, "persistent")),
    );
    migrate(&node, 0, &["rollback", "--yes"]);
    assert_eq!(
        ["persistent", "transient"].map(|level| auto_create(&old.node, level)),
        ["-secret*,+*", "true"]
    );
    assert!(takes_writes(&old.node) && !takes_writes(&node));
}

#[test]
fn nightly_a_finished_wave_gives_way_with_the_present_one() {
    let old = Old::start();
    let mut node = node_beside(&old, "");
    one_index(&old.node);
    create(&old.node, "b", 1, 0);
    create(&node, "a-own", 1, 0);
    for step in [
        "start a* --wait",
        "cutover --yes",
        "finish --yes",
        "start * --wait",
        "cutover --yes",
    ] {
        migrate(&node, 0, &Vec::from_iter(step.split(' ')));
    }
    node.kill();
    migrate(&old.node, 0, &["unfence", "--yes"]);
    node.restart();
    wait_until_given_way(&node);
    assert!(takes_writes(&old.node) && !takes_writes(&node));
    node.must(403, "POST", "/a-tomorrow/_doc", Some(&json!({})));
    node.must(201, "POST", "/a-own/_doc", Some(&json!({})));
    migrate(&node, 0, &["start", "*", "--wait"]);
    eventually(LIMIT, "the first wave is copied again", || {
        is_current(&old, &node)
    });
}
