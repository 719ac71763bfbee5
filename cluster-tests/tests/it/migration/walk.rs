//! A migration loses no acknowledged write, whichever way it goes and wherever it is interrupted.

use super::old::Old;
use super::{LIMIT, MIGRATION, Sources, create, node_beside, sources, write};
use crate::NODE;
use serde_json::{Value, json};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Barrier, mpsc};
use std::time::Duration;
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::process::{TestNode, eventually};

/// Runs `tandem migrate`, and returns what it prints.
#[track_caller]
pub(super) fn migrate(node: &TestNode, code: i32, words: &[&str]) -> String {
    let ran = Command::new(NODE)
        .arg("migrate")
        .args(words)
        .args(["--url", &node.url()])
        .stdin(Stdio::null())
        .output()
        .unwrap();
    let printed = String::from_utf8_lossy(&[ran.stdout, ran.stderr].concat()).into_owned();
    assert_eq!(ran.status.code(), Some(code), "{printed}");
    printed
}

/// Writes and deletes through the alias `orders`, and turns to the other cluster on each refusal.
/// Returns what must be there.
fn application(urls: &[String; 2], stop: &AtomicBool, count: &AtomicUsize) -> Sources {
    let clients = urls.each_ref().map(|url| Client::new(url).unwrap());
    let mut expected = Sources::new();
    let mut at = 0;
    while !stop.load(Ordering::Relaxed) {
        let number = count.load(Ordering::Relaxed);
        let id = (number % 7).to_string();
        let source = (!number.is_multiple_of(3)).then(|| json!({"n": number}));
        eventually(LIMIT, "a cluster takes the write", || {
            let (_, answer) = clients[at]
                .json(
                    if source.is_some() { "PUT" } else { "DELETE" },
                    &format!("/orders/_doc/{id}"),
                    source.as_ref(),
                )
                .unwrap();
            at = (at + usize::from(answer["result"].is_null())) % 2;
            answer["result"].is_string()
        });
        match source {
            Some(source) => expected.insert(id, source),
            None => expected.remove(&id),
        };
        count.fetch_add(1, Ordering::Relaxed);
        clients[at].pause(Duration::from_millis(10));
    }
    expected
}

#[test]
fn nightly_an_application_is_moved_over_back_and_over_again() {
    let old = Old::start();
    let node = node_beside(&old, "");
    let template = json!({"index_patterns": ["orders-*"], "template": {"settings": {"number_of_shards": 2, "number_of_replicas": 0}}});
    old.node
        .must(200, "PUT", "/_index_template/orders", Some(&template));
    old.node.must(
        200,
        "PUT",
        "/orders-1",
        Some(&json!({"aliases": {"orders": {"is_write_index": true}}})),
    );
    let stop = Arc::new(AtomicBool::new(false));
    let count = Arc::new(AtomicUsize::new(0));
    let urls = [old.node.url(), node.url()];
    let stopped = Arc::clone(&stop);
    let counted = Arc::clone(&count);
    let writer = std::thread::spawn(move || application(&urls, &stopped, &counted));
    for step in [
        &["start", "--wait"][..],
        &["cutover", "--yes"],
        &["rollback", "--yes"],
        &["start"],
        &["cutover", "--yes"],
    ] {
        migrate(&node, 0, step);
        if step[0] == "cutover"
            && node
                .must(200, "GET", "/_cat/indices?format=json", None)
                .as_array()
                .unwrap()
                .len()
                == 1
        {
            node.must(201, "PUT", "/orders-2/_doc/1", Some(&json!({"n": 1})));
        }
        let before = count.load(Ordering::Relaxed);
        eventually(LIMIT, "the application goes on", || {
            count.load(Ordering::Relaxed) > before + 10
        });
    }
    stop.store(true, Ordering::Relaxed);
    let expected = writer.join().unwrap();
    assert_eq!(sources(&node, "orders"), expected);
    eventually(LIMIT, "the old cluster is current", || {
        sources(&old.node, "orders") == expected
    });
    assert_eq!(
        sources(&old.node, "orders-2").len(),
        1,
        "an index that was created after the cut-over went back too"
    );
    assert!(
        node.must(200, "GET", "/orders-2", None)["orders-2"]["settings"]["index"]["number_of_shards"]
            == "2"
    );
    migrate(&node, 4, &["finish"]);
    old.node.must(200, "PUT", "/stray", None);
    assert!(
        migrate(&node, 1, &["finish", "--yes"]).contains("[stray] was created in the old cluster")
    );
    old.node.must(200, "DELETE", "/stray", None);
    migrate(&node, 0, &["finish", "--yes"]);
    old.node.must(403, "DELETE", "/orders/_doc/1", None);
    node.must(409, "POST", &format!("{MIGRATION}/_rollback"), None);
}

#[test]
fn ci_a_request_that_meets_another_change_of_its_migration_decides_again() {
    let old = Old::start();
    let node = node_beside(&old, "");
    create(&old.node, "a", 1, 0);
    migrate(&node, 0, &["start", "--wait"]);
    migrate(&node, 0, &["cutover", "--yes"]);
    let target = format!("{MIGRATION}/_rollback?wait_for_completion");
    let together = Barrier::new(8);
    std::thread::scope(|scope| {
        for _ in 0..8 {
            let client = node.client();
            let target = &target;
            let together = &together;
            scope.spawn(move || {
                together.wait();
                let (status, answer) = client.json("POST", target, None).unwrap();
                assert_eq!(status, 200, "{answer}");
            });
        }
    });
    eventually(LIMIT, "the rollback ends", || {
        node.must(200, "GET", MIGRATION, None)["phase"] == "rolled_back"
    });
}

#[test]
fn ci_the_old_cluster_carries_out_no_write_between_a_cutover_and_a_rollback() {
    let old = Old::start();
    let node = node_beside(&old, "");
    old.node.must(
        200,
        "PUT",
        "/a",
        Some(&json!({"settings": {"auto_expand_replicas": "0-1"}, "aliases": {"current": {}}})),
    );
    write(&old.node, "a", 0..30, "first");
    let settings = || old.node.must(200, "GET", "/a/_settings", None);
    let before = settings();
    migrate(&node, 0, &["start", "--wait"]);
    migrate(&node, 0, &["cutover", "--yes"]);
    for index in ["a", "later"] {
        write(&node, index, 20..40, "second");
        let target = format!("/{index}/_doc/39");
        eventually(LIMIT, "the push passes the fence", || {
            old.node.client().json("GET", &target, None).unwrap().0 == 200
        });
        old.node.must(500, "PUT", &target, Some(&json!({})));
        old.node
            .must(503, "DELETE", &format!("{target}?timeout=50ms"), None);
        old.node.must(
            503,
            "POST",
            &format!("/{index}/_update/39?timeout=50ms"),
            Some(&json!({"doc": {"n": -1}})),
        );
    }
    let client = old.node.client();
    let (noted, settings_at_alias_change) = mpsc::channel();
    old.intercept(move |request| {
        if request.target == "/_aliases" {
            noted
                .send(client.json("GET", "/a,later/_settings", None).unwrap().1)
                .unwrap();
        }
        None
    });
    let add = |index: &str| json!({"add": {"index": index, "alias": "current", "is_write_index": index == "later"}});
    node.must(
        200,
        "POST",
        "/_aliases",
        Some(&json!({"actions": [add("a"), add("later")]})),
    );
    let client = old.node.client();
    let stalled = std::thread::spawn(move || client.json("DELETE", "/a/_doc/39", None).unwrap().0);
    let is_waiting = || {
        old.node
            .must(
                200,
                "GET",
                "/_tasks?actions=indices:data/write/delete",
                None,
            )
            .to_string()
            .contains("write/delete")
    };
    eventually(LIMIT, "a delete waits", is_waiting);
    migrate(&node, 0, &["rollback", "--yes"]);
    assert_eq!(stalled.join().unwrap(), 403);
    assert_eq!(settings(), before);
    let then = settings_at_alias_change
        .try_iter()
        .last()
        .expect("the rollback has moved the alias");
    for index in ["a", "later"] {
        assert_eq!(
            then[index]["settings"]["index"]["default_pipeline"], "tandem-fence",
            "[{index}] was opened before the alias moved"
        );
        assert_eq!(sources(&old.node, index), sources(&node, index));
        old.node
            .must(200, "DELETE", &format!("/{index}/_doc/39"), None);
    }
    assert_eq!(
        old.node
            .must(201, "PUT", "/current/_doc/40", Some(&json!({})))["_index"],
        "later"
    );
}

#[test]
fn ci_an_old_cluster_that_refuses_another_replica_is_pushed_to_and_the_status_says_what_is_not_stopped()
 {
    let old = Old::start();
    let node = node_beside(&old, "");
    create(&old.node, "a", 1, 0);
    migrate(&node, 0, &["start", "--wait"]);
    old.intercept(|request| {
        String::from_utf8_lossy(request.body.as_ref()?)
            .contains(r#""index.number_of_replicas":"1""#)
            .then_some((400, Value::Null))
    });
    assert!(migrate(&node, 0, &["cutover", "--yes"]).contains("takes deletes and updates"));
    write(&node, "a", 0..10, "first");
    eventually(LIMIT, "the old cluster is current", || {
        sources(&old.node, "a") == sources(&node, "a")
    });
}

#[test]
fn ci_a_cutover_without_the_block_api_waits_for_the_writes_in_flight() {
    let old = Old::start();
    let node = node_beside(&old, "");
    create(&old.node, "a", 1, 0);
    migrate(&node, 0, &["start", "--wait"]);
    let lacks_block_api = |task: fn(usize) -> usize| {
        let asked = AtomicUsize::new(0);
        old.intercept(move |request| {
            let tasks = || json!({"nodes": {"n": {"tasks": {format!("n:{}", task(asked.fetch_add(1, Ordering::Relaxed))): {}}}}});
            let refused = request.target.contains("_block").then_some((405, Value::Null));
            refused.or_else(|| request.target.starts_with("/_tasks").then(|| (200, tasks())))
        });
    };
    lacks_block_api(|_| 7);
    let printed = migrate(&node, 1, &["cutover", "--yes", "--drain-timeout", "500ms"]);
    assert!(
        printed.contains("the write [n:7] of the old cluster has not ended"),
        "{printed}"
    );
    // Later writes, as to other indices, do not hold it up.
    lacks_block_api(|asked| asked);
    migrate(&node, 0, &["cutover", "--yes", "--no-push"]);
    old.node.must(403, "DELETE", "/a/_doc/1", None);
}

#[test]
fn ci_a_filtered_source_is_moved_only_if_that_is_accepted() {
    let old = Old::start();
    let node = node_beside(&old, "");
    old.node.must(
        200,
        "PUT",
        "/a",
        Some(&json!({"mappings": {"_source": {"excludes": ["first"]}}})),
    );
    write(&old.node, "a", 0..30, "first");
    assert!(migrate(&node, 3, &["plan"]).contains("[_source]: it is filtered"));
    migrate(&node, 0, &["start", "--accept-filtered-source", "--wait"]);
    migrate(&node, 0, &["plan"]);
    migrate(&node, 0, &["cutover", "--yes"]);
    write(&node, "a", 20..40, "first");
    node.must(400, "GET", "/a/_changes", None);
    migrate(&node, 0, &["rollback", "--yes"]);
    assert_eq!(sources(&node, "a"), sources(&old.node, "a"));
    assert_eq!(
        old.node.must(200, "GET", "/a/_count?q=first:true", None)["count"],
        32,
        "the push has sent what is left out too"
    );
}

#[test]
fn ci_a_plan_names_every_refusal_and_compare_every_difference() {
    let old = Old::start();
    let node = node_beside(&old, "");
    for index in ["a", "taken"] {
        create(&old.node, index, 2, 0);
    }
    write(&old.node, "a", 0..30, "first");
    old.node.must(
        200,
        "PUT",
        "/bare",
        Some(&json!({"mappings": {"_source": {"enabled": false}}})),
    );
    old.node.must(
        200,
        "PUT",
        "/_ingest/pipeline/p",
        Some(&json!({"processors": []})),
    );
    let policy = json!({"policy": {"description": "", "default_state": "s", "states": [{"name": "s", "actions": [], "transitions": []}]}});
    old.node
        .must(201, "PUT", "/_plugins/_ism/policies/keep", Some(&policy));
    old.node.must(
        200,
        "POST",
        "/_plugins/_ism/add/a",
        Some(&json!({"policy_id": "keep"})),
    );
    create(&node, "taken", 1, 0);
    for (code, step) in [(3, "plan"), (1, "start")] {
        let printed = migrate(&node, code, &[step]);
        assert!(
            printed.contains("[_source]: it is disabled") && printed.contains("already exists"),
            "{printed}"
        );
    }
    node.must(404, "GET", "/_ingest/pipeline/p", None);
    migrate(&node, 0, &["start", "--skip-refused", "--wait"]);
    node.must(200, "GET", "/_ingest/pipeline/p", None);
    node.must(404, "GET", "/_plugins/_ism/policies/keep", None);
    let file = node.data().join("searches.json");
    old.node
        .must(201, "PUT", "/taken/_doc/1?refresh=true", Some(&json!({})));
    let searches = [
        json!({"index": "a", "body": {"sort": "n", "aggs": {"n": {"sum": {"field": "n"}}}}}),
        json!({"index": "taken", "body": {}}),
    ];
    std::fs::write(&file, searches.map(|search| search.to_string()).join("\n")).unwrap();
    let printed = migrate(&node, 3, &["compare", file.to_str().unwrap()]);
    assert!(
        printed.contains("hits.total: [1] there, [0] here")
            && printed.contains("1 same, 1 different"),
        "{printed}"
    );
    migrate(&node, 0, &["cutover", "--no-push", "--yes"]);
    assert_eq!(
        node.must(200, "GET", "/_plugins/_ism/explain/a", None)["a"]["index.plugins.index_state_management.policy_id"],
        "keep"
    );
    for step in ["rollback", "cutover"] {
        assert!(migrate(&node, 1, &[step, "--yes"]).contains("without a push"));
    }
    assert!(migrate(&node, 3, &["plan", "typo"]).contains("no index or data stream of this name"));
}

#[test]
fn nightly_a_cutover_that_cannot_drain_lifts_its_block_and_one_that_is_interrupted_goes_on() {
    let old = Old::start();
    let mut node = node_beside(&old, "");
    create(&old.node, "a", 1, 0);
    write(&old.node, "a", 0..30, "first");
    migrate(&node, 0, &["start", "--wait"]);
    // The list of indices is refused, which the plan does not ask for in this form. So the cut-over
    // begins, and never gets to the block.
    old.intercept(|request| {
        (request.target.contains("expand_wildcards=all")
            && request.target.ends_with("*.data_stream"))
        .then_some((429, Value::Null))
    });
    let printed = migrate(&node, 1, &["cutover", "--yes", "--drain-timeout", "600ms"]);
    assert!(
        printed.contains("[drain_timeout] of [600ms] has passed") && printed.contains("429"),
        "{printed}"
    );
    let (blocked, was_blocked) = mpsc::channel();
    let client = old.node.client();
    let is_overloaded = Arc::new(AtomicBool::new(false));
    let refuses = Arc::clone(&is_overloaded);
    // From the last write before each block on, searches are refused.
    old.intercept(move |request| {
        if request.target.contains("_block") {
            refuses.store(true, Ordering::Relaxed);
            client
                .json("PUT", "/a/_doc/last", Some(&json!({})))
                .unwrap();
            blocked.send(()).unwrap();
        }
        (refuses.load(Ordering::Relaxed) && request.target.starts_with("/a/_search"))
            .then_some((429, Value::Null))
    });
    write(&old.node, "a", 20..40, "second");
    let printed = migrate(&node, 1, &["cutover", "--yes", "--drain-timeout", "500ms"]);
    assert!(
        printed.contains("[drain_timeout] of [500ms] has passed"),
        "{printed}"
    );
    assert!(was_blocked.try_iter().count() > 0);
    is_overloaded.store(false, Ordering::Relaxed);
    write(&old.node, "a", 35..50, "third");
    node.must(200, "POST", &format!("{MIGRATION}/_cutover"), None);
    was_blocked.recv_timeout(LIMIT).unwrap();
    node.kill();
    old.intercept(|_| None);
    node.restart();
    eventually(LIMIT, "the cut-over is done", || {
        node.client()
            .json("GET", MIGRATION, None)
            .is_ok_and(|(_, status)| status["phase"] == "moved")
    });
    assert_eq!(sources(&node, "a"), sources(&old.node, "a"));
}
