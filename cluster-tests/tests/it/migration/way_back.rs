//! A rollback takes back what has become of the indices after the cut-over.

use super::walk::migrate;
use super::{LIMIT, MIGRATION, create, moved, sources, status_of, write};
use serde_json::{Value, json};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use tandem_cluster_tests::process::{TestNode, eventually};

fn two_indices(old: &TestNode) {
    for name in ["a", "b"] {
        create(old, name, 1, 0);
        write(old, name, 0..10, "first");
    }
}

fn is_closed(node: &TestNode, index: &str) -> bool {
    node.client()
        .json("GET", &format!("/{index}/_count"), None)
        .unwrap()
        .1["error"]["type"]
        == "index_closed_exception"
}

#[test]
fn ci_a_closed_index_goes_back_closed_and_with_its_last_writes() {
    let (old, node) = moved("", two_indices);
    old.intercept(|request| {
        request
            .target
            .starts_with("/_bulk")
            .then_some((429, Value::Null))
    });
    let closed = ["a", "new"].map(|name| {
        write(&node, name, 5..20, "second");
        let documents = sources(&node, name);
        node.must(200, "POST", &format!("/{name}/_close"), None);
        (name, documents)
    });
    migrate(&node, 1, &["rollback", "--yes", "--drain-timeout", "2s"]);
    assert!(
        is_closed(&node, "a") && is_closed(&node, "new"),
        "a rollback that is given up has left an index open"
    );
    old.intercept(|_| None);
    migrate(&node, 0, &["rollback", "--yes"]);
    for (name, documents) in closed {
        assert!(is_closed(&old.node, name), "{name}");
        old.node.must(200, "POST", &format!("/{name}/_open"), None);
        assert_eq!(sources(&old.node, name), documents);
        old.node
            .must(201, "POST", &format!("/{name}/_doc"), Some(&json!({})));
    }
}

#[test]
fn ci_a_name_that_is_taken_again_goes_back_and_the_deleted_index_is_kept() {
    let (old, node) = moved("", two_indices);
    let deleted = sources(&node, "a");
    node.must(200, "DELETE", "/a", None);
    eventually(LIMIT, "the old index is closed", || {
        is_closed(&old.node, "a")
    });
    old.intercept(|_| Some((503, Value::Null)));
    write(&node, "a", 20..30, "second");
    let swap = json!({"actions": [{"remove_index": {"index": "b"}}, {"add": {"index": "a", "alias": "b"}}]});
    node.must(200, "POST", "/_aliases", Some(&swap));
    // It comes too late for the index, here and there.
    let template = json!({"index_patterns": ["a"], "template": {"mappings": {"properties": {"late": {"type": "ip"}}}}});
    node.must(200, "PUT", "/_index_template/late", Some(&template));
    old.intercept(|_| None);
    migrate(&node, 0, &["rollback", "--yes"]);

    assert_eq!(sources(&old.node, "b"), sources(&node, "a"));
    assert_eq!(
        old.node.must(200, "GET", "/a/_mapping", None),
        node.must(200, "GET", "/a/_mapping", None)
    );
    assert_eq!(status_of(&old.node, "GET", "/_index_template/late"), 200);
    let status = node.must(200, "GET", MIGRATION, None);
    let mut names = status["indices"]
        .as_array()
        .unwrap()
        .iter()
        .filter_map(|index| index["index"].as_str());
    let clone = names
        .find(|name| name.starts_with(".tandem-deleted-a-"))
        .expect("the status lists the clone");
    old.node.must(200, "POST", &format!("/{clone}/_open"), None);
    assert_eq!(sources(&old.node, clone), deleted);
}

#[test]
fn ci_an_index_that_is_deleted_before_it_has_its_push_does_not_come_back() {
    let (old, node) = moved("", two_indices);
    let (noted, was_created) = mpsc::channel();
    old.intercept(move |request| {
        let is_refused = request.target.starts_with("/brief/_stats");
        let _ = is_refused.then(|| noted.send(()));
        is_refused.then_some((503, Value::Null))
    });
    create(&node, "brief", 1, 0);
    was_created.recv_timeout(LIMIT).unwrap();
    node.must(200, "DELETE", "/brief", None);
    old.intercept(|_| None);
    migrate(&node, 0, &["rollback", "--yes"]);
    assert!(is_closed(&old.node, "brief"));
}

#[test]
fn ci_finish_lists_a_clone_that_an_interrupted_step_has_not_noted() {
    const FOREIGN: &str = ".tandem-deleted-c-uuid-1";
    let (old, node) = moved("", two_indices);
    // The name of the record of the fence ends with the start of the migration, as that of a clone
    // does.
    let pipelines = old.node.must(200, "GET", "/_ingest/pipeline", None);
    let started = pipelines.as_object().unwrap().keys().find_map(|name| {
        name.rsplit(|c: char| !c.is_ascii_digit())
            .next()?
            .parse::<u64>()
            .ok()
    });
    let own = format!(
        ".tandem-deleted-c-uuid-{}",
        started.expect("the fence has a record")
    );
    for name in [own.as_str(), FOREIGN] {
        create(&old.node, name, 1, 0);
    }
    migrate(&node, 0, &["finish", "--yes"]);
    let status = node.must(200, "GET", MIGRATION, None);
    let is_listed = |name: &str| {
        status["indices"]
            .as_array()
            .unwrap()
            .iter()
            .any(|index| index["index"] == name && index["state"] == "deleted")
    };
    assert!(is_listed(&own) && !is_listed(FOREIGN), "{status}");
}

#[test]
fn ci_a_mapping_goes_back_without_a_document_and_a_paused_push_does_not() {
    let (old, node) = moved("", two_indices);
    node.must(200, "POST", "/_plugins/_replication/b/_push/_pause", None);
    assert!(migrate(&node, 1, &["rollback", "--yes"]).contains("the push of [b] is paused"));
    node.must(200, "POST", "/_plugins/_replication/b/_push/_resume", None);
    old.intercept(|request| {
        let rows = json!([{"index": "a", "status": "close"}, {"index": "b", "status": "open", "health": "red"}]);
        request.target.starts_with("/_cat/indices").then_some((200, rows))
    });
    let refusal = migrate(&node, 1, &["rollback", "--yes"]);
    assert!(
        refusal.contains("[a] is closed in the old cluster")
            && refusal.contains("[b] is red in the old cluster"),
        "{refusal}"
    );
    node.must(201, "POST", "/a/_doc", Some(&json!({})));
    old.intercept(|_| None);
    let update = json!({"dynamic": "strict", "_meta": {"v": 2}, "properties": {"later": {"type": "keyword"}}});
    node.must(200, "PUT", "/a/_mapping", Some(&update));
    migrate(&node, 0, &["rollback", "--yes"]);
    assert_eq!(
        old.node.must(200, "GET", "/a/_mapping", None),
        node.must(200, "GET", "/a/_mapping", None)
    );
}

#[test]
fn ci_unmapped_fields_and_new_analyzers_go_back_and_an_empty_namesake_is_not_taken_for_the_index() {
    let (old, node) = moved("", two_indices);
    let put = |target: &str, status: u16, body: Value| {
        drop(node.must(status, "PUT", target, Some(&body)))
    };
    let typed = |kind: &str| json!({"settings": {"number_of_replicas": 0}, "mappings": {"properties": {"n": {"type": kind}}}});
    old.intercept(|_| Some((503, Value::Null)));
    // The old `a` is as a rollback that was given up may leave it, and `new` is strict before its
    // first document is pushed.
    old.node.must(
        200,
        "PUT",
        "/a/_mapping",
        Some(&json!({"dynamic": "strict"})),
    );
    create(&node, "new", 1, 0);
    for name in ["a", "new"] {
        put(&format!("/{name}/_mapping"), 200, json!({"dynamic": false}));
        put(&format!("/{name}/_doc/number"), 201, json!({"x": 1}));
        put(&format!("/{name}/_doc/text"), 201, json!({"x": "abc"}));
    }
    put("/new/_mapping", 200, json!({"dynamic": "strict"}));
    node.must(200, "POST", "/b/_close", None);
    put(
        "/b/_settings",
        200,
        json!({"analysis": {"analyzer": {"words": {"tokenizer": "whitespace"}}}}),
    );
    node.must(200, "POST", "/b/_open", None);
    put(
        "/b/_mapping",
        200,
        json!({"properties": {"t": {"type": "text", "analyzer": "words"}}}),
    );
    put("/b/_doc/t", 201, json!({"t": "A-b c"}));
    old.node.must(200, "PUT", "/twin", Some(&typed("keyword")));
    put("/twin", 200, typed("long"));
    old.intercept(|_| None);

    assert!(
        migrate(&node, 1, &["rollback", "--yes"])
            .contains("an empty index of that name with another mapping")
    );
    old.node.must(200, "DELETE", "/twin", None);
    migrate(&node, 0, &["rollback", "--yes"]);
    for name in ["a", "b", "new", "twin"] {
        let target = format!("/{name}/_mapping");
        assert_eq!(
            old.node.must(200, "GET", &target, None),
            node.must(200, "GET", &target, None)
        );
        assert_eq!(sources(&old.node, name), sources(&node, name));
    }
}

#[test]
fn ci_policies_and_changed_fields_go_back_and_a_refusal_is_named_before_anything_is_blocked() {
    let path = |id: &str| format!("/_plugins/_ism/policies/{id}");
    let states = json!([{"name": "s", "actions": [], "transitions": []}]);
    let policy = |text: &str| json!({"policy": {"description": text, "default_state": "s", "states": states}});
    let field =
        |limit: u32| json!({"properties": {"k": {"type": "keyword", "ignore_above": limit}}});
    let (old, node) = moved("", |old| {
        two_indices(old);
        old.must(200, "PUT", "/a/_mapping", Some(&field(5)));
        for id in ["changed", "deleted"] {
            old.must(201, "PUT", &path(id), Some(&policy("first")));
        }
    });
    for id in ["changed", "deleted"] {
        node.must(200, "DELETE", &path(id), None);
    }
    for id in ["changed", "new", "refused"] {
        node.must(201, "PUT", &path(id), Some(&policy("second")));
    }
    node.must(
        200,
        "POST",
        "/_plugins/_ism/add/b",
        Some(&json!({"policy_id": "new"})),
    );
    node.must(200, "PUT", "/a/_mapping", Some(&field(9)));
    let client = node.client();
    let (noted, writes) = mpsc::channel();
    old.intercept(move |request| {
        (request.method == "PUT" && request.target.ends_with("/policies/refused")).then(|| {
            let _ = noted.send(client.json("POST", "/a/_doc", Some(&json!({}))).unwrap().0);
            (400, Value::Null)
        })
    });
    assert!(
        migrate(&node, 1, &["rollback", "--yes"])
            .contains("the old cluster refuses policy [refused]")
    );
    assert_eq!(writes.recv_timeout(LIMIT), Ok(201));
    assert_eq!(
        old.node.must(200, "GET", &path("deleted"), None)["policy"]["description"],
        "first"
    );
    assert_eq!(status_of(&old.node, "GET", &path("new")), 404);
    let is_busy = AtomicBool::new(true);
    old.intercept(move |request| {
        if request.target.contains("/_ism/add/") && is_busy.swap(false, Ordering::Relaxed) {
            return Some((429, Value::Null));
        }
        request
            .target
            .ends_with("/policies/refused")
            .then_some((400, Value::Null))
    });
    assert!(migrate(&node, 1, &["rollback", "--yes"]).contains("it has refused policy [refused]"));
    migrate(&node, 0, &["rollback", "--yes", "--skip-refused"]);

    assert_eq!(
        old.node.must(200, "GET", &path("changed"), None)["policy"]["description"],
        "second"
    );
    assert_eq!(status_of(&old.node, "GET", &path("deleted")), 404);
    assert_eq!(
        old.node.must(200, "GET", "/_plugins/_ism/explain/b", None)["b"]["index.plugins.index_state_management.policy_id"],
        "new"
    );
    assert_eq!(
        old.node.must(200, "GET", "/a/_mapping", None),
        node.must(200, "GET", "/a/_mapping", None)
    );
}
