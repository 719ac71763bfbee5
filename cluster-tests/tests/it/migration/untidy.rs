//! What is untidy in an old cluster is handled, or named in the plan.

use super::old::Old;
use super::walk::migrate;
use super::{LIMIT, MIGRATION, copied, create, moved, node_beside, sources, status_of, write};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use tandem_cluster_tests::process::eventually;

#[test]
fn ci_sources_that_are_not_json_are_copied_and_one_beyond_repair_is_named() {
    let old = Old::start();
    let node = node_beside(&old, "");
    old.replace(
        r#"{"a":"comment"}"#,
        br#"{/* "} */ "a": "comment"} // the end"#,
    );
    old.replace(r#"{"a":"mark"}"#, b"\xEF\xBB\xBF{\"a\": \"mark\"}");
    old.replace(
        r#"{"a":"\u0000😀"}"#,
        b"{\"a\":\"\xC0\x80\xED\xA0\xBD\xED\xB8\x80\"}",
    );
    old.replace(r#"{"a":"binary"}"#, b"{\"a\":\"\xFF\"}");
    for (id, text) in [
        ("1", "comment"),
        ("2", "mark"),
        ("3", "\0😀"),
        ("broken", "binary"),
    ] {
        old.node.must(
            201,
            "PUT",
            &format!("/a/_doc/{id}"),
            Some(&json!({"a": text})),
        );
    }
    node.must(200, "POST", &format!("{MIGRATION}/_start"), None);
    eventually(LIMIT, "the status names it", || {
        node.must(200, "GET", MIGRATION, None)
            .to_string()
            .contains("the document [broken]")
    });
    old.node.must(
        200,
        "PUT",
        "/a/_doc/broken?refresh=true",
        Some(&json!({"a": "mended"})),
    );
    eventually(LIMIT, "the copy is complete", || {
        sources(&node, "a") == sources(&old.node, "a")
    });
}

#[test]
fn ci_a_read_only_index_moves_and_is_read_only_again_after_a_rollback() {
    let (old, node) = moved("", |old| {
        for index in ["archive", "reopened"] {
            create(old, index, 1, 0);
            write(old, index, 0..10, "first");
            old.must(
                200,
                "PUT",
                &format!("/{index}/_settings"),
                Some(&json!({"index.blocks.read_only": true})),
            );
        }
    });
    assert_eq!(sources(&node, "archive").len(), 8);
    node.must(403, "PUT", "/archive/_doc/x", Some(&json!({})));
    node.must(
        200,
        "PUT",
        "/reopened/_settings",
        Some(&json!({"index.blocks.write": null})),
    );
    write(&node, "reopened", 10..20, "second");
    migrate(&node, 0, &["rollback", "--yes"]);
    let settings = old.node.must(200, "GET", "/archive/_settings", None);
    assert_eq!(
        settings["archive"]["settings"]["index"]["blocks"],
        json!({"read_only": "true"})
    );
    assert_eq!(sources(&old.node, "reopened"), sources(&node, "reopened"));
    old.node
        .must(201, "PUT", "/reopened/_doc/x", Some(&json!({})));
}

#[test]
fn ci_an_index_that_syncs_once_an_hour_moves_over_and_back() {
    let (old, node) = copied("", |old| {
        let settings = json!({"number_of_replicas": 0, "translog": {"durability": "async", "sync_interval": "1h"}});
        old.must(200, "PUT", "/a", Some(&json!({"settings": settings})));
        old.must(201, "PUT", "/a/_doc/first?refresh=true", Some(&json!({})));
        old.must(200, "POST", "/a/_flush", None);
    });
    // As in OpenSearch, only a flush moves the global checkpoint before the interval has passed.
    let client = old.node.client();
    let is_flushed = AtomicBool::new(false);
    old.intercept(move |request| {
        if is_flushed.fetch_or(request.target == "/a/_flush", Ordering::Relaxed)
            || !request.target.contains("/_stats")
        {
            return None;
        }
        let (status, mut stats) = client.json("GET", &request.target, None).unwrap();
        *stats.pointer_mut("/indices/a/shards/0/0/seq_no/global_checkpoint")? = json!(0);
        Some((status, stats))
    });
    write(&old.node, "a", 0..20, "second");
    assert!(migrate(&node, 0, &["plan"]).contains("so the cut-over flushes it"));
    migrate(&node, 0, &["cutover", "--yes"]);
    write(&node, "a", 10..30, "third");
    migrate(&node, 0, &["rollback", "--yes"]);
    assert_eq!(sources(&old.node, "a"), sources(&node, "a"));
}

#[test]
fn ci_a_closed_or_red_index_is_named_and_is_followed_once_it_can_be() {
    let old = Old::start();
    let node = node_beside(&old, "");
    for index in ["a", "shut"] {
        create(&old.node, index, 1, 0);
    }
    old.node.must(200, "POST", "/shut/_close", None);
    assert!(migrate(&node, 0, &["plan"]).contains("closed indices: 1 (shut)"));
    assert!(migrate(&node, 3, &["plan", "shut"]).contains("it is closed"));
    let placed =
        |name: Value| json!({"settings": {"index.routing.allocation.require._name": name}});
    old.node.must(
        200,
        "PUT",
        "/lost?wait_for_active_shards=0",
        Some(&placed(json!("nowhere"))),
    );
    eventually(LIMIT, "the index is red", || {
        old.node
            .must(200, "GET", "/_cat/indices/lost?format=json", None)[0]["health"]
            == "red"
    });
    assert!(migrate(&node, 3, &["plan"]).contains("it is red"));
    migrate(&node, 0, &["start", "--skip-refused", "--wait"]);
    old.node
        .must(200, "PUT", "/lost/_settings", Some(&placed(Value::Null)));
    old.node.must(200, "POST", "/shut/_open", None);
    eventually(LIMIT, "both are followed", || {
        ["/lost", "/shut"]
            .iter()
            .all(|path| status_of(&node, "GET", path) == 200)
    });
}

#[test]
fn ci_a_plan_outlasts_a_busy_server_and_an_api_that_amazon_lacks_and_says_what_cannot_go_back() {
    let old = Old::start();
    let node = node_beside(&old, "");
    old.node.must(
        200,
        "PUT",
        "/events",
        Some(&json!({"settings": {"index.append_only.enabled": true}})),
    );
    let asked = Mutex::new(BTreeSet::new());
    old.intercept(move |request| {
        if request.target == "/_ilm/policy" {
            return Some((
                401,
                json!({"Message": "Your request: '/_ilm/policy' is not allowed."}),
            ));
        }
        let is_watched = ["/_cat/indices", "/events/_count", "/_template"]
            .iter()
            .any(|path| request.target.starts_with(path));
        (is_watched && asked.lock().unwrap().insert(request.target.clone()))
            .then_some((429, Value::Null))
    });
    let printed = migrate(&node, 0, &["plan"]);
    assert!(
        printed.contains(
            "A rollback is impossible once [events] has taken a write here: it is append-only"
        ),
        "{printed}"
    );
}

#[test]
fn nightly_a_move_goes_on_without_a_followed_index_that_is_closed_and_a_later_wave_takes_it() {
    let (old, node) = copied("", |old| {
        for index in ["a", "shut"] {
            create(old, index, 1, 0);
            write(old, index, 0..10, "first");
        }
    });
    write(&old.node, "shut", 10..20, "last");
    old.node.must(200, "POST", "/shut/_close", None);
    assert!(migrate(&node, 3, &["plan"]).contains("it is closed"));
    assert!(migrate(&node, 1, &["cutover", "--yes"]).contains("go on without it"));
    assert!(
        migrate(&node, 0, &["start", "--skip-refused"]).contains("[shut] stays in the old cluster")
    );
    migrate(&node, 0, &["cutover", "--yes"]);
    assert_eq!(status_of(&node, "GET", "/shut"), 404);
    assert!(
        node.must(200, "GET", "/_plugins/_replication/_retired", None)
            .to_string()
            .contains("shut")
    );
    migrate(&node, 0, &["finish", "--yes"]);
    old.node.must(200, "POST", "/shut/_open", None);
    write(&old.node, "shut", 20..30, "later");
    migrate(&node, 0, &["start", "shut", "--wait"]);
    migrate(&node, 0, &["cutover", "--yes"]);
    assert_eq!(sources(&node, "shut"), sources(&old.node, "shut"));
}
