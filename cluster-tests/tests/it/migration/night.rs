//! The indices, aliases and definitions of a migration change while it lasts.

use super::walk::migrate;
use super::{LIMIT, copied, create, moved, sources, status_of, write};
use serde_json::{Value, json};
use std::sync::mpsc;
use tandem_cluster_tests::process::{TestNode, eventually};

/// Returns the indices that have an alias.
fn holders(node: &TestNode, alias: &str) -> Vec<String> {
    let (status, found) = node
        .client()
        .json("GET", &format!("/_alias/{alias}"), None)
        .unwrap();
    found
        .as_object()
        .filter(|_| status == 200)
        .into_iter()
        .flat_map(|indices| indices.keys().cloned())
        .collect()
}

fn put_template(node: &TestNode, name: &str, shards: u32) {
    let template = json!({"index_patterns": ["logs-*"], "template": {"settings": {"number_of_shards": shards}}});
    node.must(
        200,
        "PUT",
        &format!("/_index_template/{name}"),
        Some(&template),
    );
}

/// Creates `v1` behind the alias `current`.
fn first_version(node: &TestNode, alias: &Value) {
    node.must(
        200,
        "PUT",
        "/v1",
        Some(&json!({"aliases": {"current": alias}})),
    );
    write(node, "v1", 0..10, "first");
}

/// Builds `v2`, swaps the alias and deletes `v1`.
fn rebuild(node: &TestNode, alias: &Value) {
    let settings = json!({"refresh_interval": "7s", "max_result_window": 20_000, "number_of_replicas": 0, "codec": "best_compression"});
    node.must(200, "PUT", "/v2", Some(&json!({"settings": settings})));
    write(node, "v2", 0..20, "second");
    let mut add = alias.clone();
    (add["index"], add["alias"]) = (json!("v2"), json!("current"));
    node.must(
        200,
        "POST",
        "/_aliases",
        Some(&json!({"actions": [{"remove": {"index": "v1", "alias": "current"}}, {"add": add}]})),
    );
    node.must(200, "DELETE", "/v1", None);
}

#[test]
fn ci_only_the_cluster_that_leads_creates_tomorrows_index() {
    let (old, node) = copied("", |old| create(old, "logs-05.06", 1, 0));
    let cluster_settings = || old.node.must(200, "GET", "/_cluster/settings", None);
    let before = cluster_settings();
    let document = json!({"n": 1});
    node.must(403, "POST", "/logs-05.07/_doc", Some(&document));
    migrate(&node, 0, &["cutover", "--yes"]);
    old.node
        .must(404, "POST", "/logs-05.07/_doc", Some(&document));
    old.node.must(
        404,
        "POST",
        "/%3Clogs-%7Bnow%2Fd%7D%3E/_doc",
        Some(&document),
    );
    old.node.must(201, "POST", "/.own/_doc", Some(&document));
    node.must(201, "POST", "/logs-05.07/_doc", Some(&document));

    old.node.must(200, "PUT", "/by-name", None);
    let is_blocked = || {
        old.node
            .client()
            .json("POST", "/by-name/_doc", Some(&document))
            .unwrap()
            .0
            == 403
    };
    eventually(
        LIMIT,
        "an index that is created by name is blocked",
        is_blocked,
    );
    eventually(LIMIT, "the status knows", || {
        node.must(200, "GET", super::MIGRATION, None)["detail"]
            .to_string()
            .contains("[by-name]")
    });
    assert!(migrate(&node, 3, &["status"]).contains("[by-name] was created in the old cluster"));

    migrate(&node, 0, &["rollback", "--yes"]);
    node.must(403, "POST", "/logs-05.08/_doc", Some(&document));
    for index in ["logs-05.07", "logs-05.08", "by-name"] {
        old.node
            .must(201, "POST", &format!("/{index}/_doc"), Some(&document));
    }
    assert_eq!(sources(&old.node, "logs-05.07").len(), 2);
    assert_eq!(cluster_settings(), before);
    let record = old
        .node
        .must(200, "GET", "/_ingest/pipeline/tandem-fence-*", None)
        .to_string();
    assert!(
        record.contains(r#"\"is_lifted\":true"#) && !record.contains("logs-"),
        "{record}"
    );
}

pub(super) fn delete_before_the_cutover(bug: &str) {
    let (old, node) = copied(bug, |old| {
        put_template(old, "before", 1);
        write(old, "logs-1", 0..10, "first");
        write(old, "logs-2", 10..20, "first");
    });
    old.node.must(200, "DELETE", "/logs-1", None);
    // Its successor has the same patterns and priority, so the two cannot exist together.
    old.node
        .must(200, "DELETE", "/_index_template/before", None);
    put_template(&old.node, "after", 2);
    migrate(&node, 0, &["cutover", "--yes"]);
    assert!(
        sources(&node, "logs-*") == sources(&old.node, "logs-*"),
        "a deleted index is back"
    );
    assert_eq!(
        ["before", "after"].map(|name| status_of(
            &node,
            "GET",
            &format!("/_index_template/{name}")
        )),
        [404, 200]
    );
    assert!(
        node.must(200, "GET", "/_plugins/_replication/_deleted", None)
            .to_string()
            .contains("logs-1")
    );
}

#[test]
fn ci_what_the_old_cluster_deletes_does_not_come_back() {
    delete_before_the_cutover("");
}

#[test]
fn ci_an_alias_moves_in_one_step_with_the_definitions_to_an_index_that_is_copied() {
    let (old, node) = copied("", |old| {
        put_template(old, "before", 1);
        first_version(old, &json!({}));
    });
    let (noted, listings) = mpsc::channel();
    old.intercept(move |request| {
        (request.target == "/_index_template").then(|| {
            let _ = noted.send(());
            (503, Value::Null)
        })
    });
    old.node
        .must(200, "DELETE", "/_index_template/before", None);
    put_template(&old.node, "after", 2);
    rebuild(&old.node, &json!({}));
    // The second listing from now on follows a look that has seen the swap.
    listings.try_iter().for_each(drop);
    for _ in 0..2 {
        listings.recv_timeout(LIMIT).unwrap();
    }
    assert_eq!(
        holders(&node, "current"),
        ["v1"],
        "the alias has moved without the definitions"
    );
    old.intercept(|_| None);
    eventually(LIMIT, "the alias has moved", || {
        let holders = holders(&node, "current");
        assert_eq!(holders.len(), 1, "{holders:?}");
        holders == ["v2"]
    });
    assert_eq!(
        ["before", "after"].map(|name| status_of(
            &node,
            "GET",
            &format!("/_index_template/{name}")
        )),
        [404, 200]
    );
    let is_rebuilt = || {
        sources(&node, "current") == sources(&old.node, "current")
            && status_of(&node, "GET", "/v1") == 404
    };
    eventually(LIMIT, "only the new index is left", is_rebuilt);
}

#[test]
fn nightly_a_rebuild_behind_an_alias_goes_back_with_its_settings_and_definitions() {
    for alias in [json!({}), json!({"is_write_index": true})] {
        let (old, node) = moved("", |old| {
            put_template(old, "before", 1);
            first_version(old, &alias);
        });
        rebuild(&node, &alias);
        node.must(200, "DELETE", "/_index_template/before", None);
        put_template(&node, "after", 2);
        node.must(
            200,
            "PUT",
            "/_ingest/pipeline/p",
            Some(&json!({"processors": [{"set": {"field": "piped", "value": true}}]})),
        );
        node.must(
            200,
            "PUT",
            "/v2/_settings",
            Some(&json!({"default_pipeline": "p", "max_result_window": 30_000})),
        );
        migrate(&node, 0, &["rollback", "--yes"]);

        assert_eq!(holders(&old.node, "current"), ["v2"]);
        assert_eq!(sources(&old.node, "current"), sources(&node, "current"));
        assert_eq!(
            old.node
                .must(201, "PUT", "/current/_doc/new", Some(&json!({})))["_index"],
            "v2"
        );
        assert_eq!(sources(&old.node, "v2")["new"], json!({"piped": true}));
        let shown = old.node.must(200, "GET", "/v2/_settings", None);
        let settings = ["refresh_interval", "max_result_window", "codec"]
            .map(|key| shown["v2"]["settings"]["index"][key].clone());
        assert_eq!(settings, ["7s", "30000", "best_compression"]);
        assert_eq!(
            ["before", "after"].map(|name| status_of(
                &old.node,
                "GET",
                &format!("/_index_template/{name}")
            )),
            [404, 200]
        );
        assert_eq!(
            old.node.must(400, "GET", "/v1/_count", None)["error"]["type"],
            "index_closed_exception"
        );

        migrate(&node, 0, &["start", "--wait"]);
        migrate(&node, 0, &["cutover", "--yes"]);
        assert!(
            migrate(&node, 0, &["finish", "--yes"])
                .contains("yours to delete in the old cluster: v1")
        );
    }
}
