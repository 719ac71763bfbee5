//! A delete by query is undone in the live index.

use super::archive_failover::{await_standby, pair};
use super::to_a_time::{
    ARCHIVE, archived, delete, index_with_base, node_with_repository, start_archive,
};
use super::{Store, create_index, write};
use crate::NODE;
use crate::cli::at;
use crate::lead::regions::GROUP;
use serde_json::{Value, json};
use std::sync::atomic::{AtomicBool, Ordering};
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, assert_same, eventually};

const RESTORE: &str = "/_plugins/_archive/_repository/r/_restore_documents";

/// Returns how many documents it has deleted, once the archive has a restore point after its end.
fn delete_by_query(node: &TestNode, target: &str, query: &Value) -> u64 {
    node.must(200, "POST", &format!("/{target}/_refresh"), None);
    let response = node.must(
        200,
        "POST",
        &format!("/{target}/_delete_by_query"),
        Some(&json!({"query": query})),
    );
    archived(node);
    response["deleted"].as_u64().unwrap()
}

fn delete_all(node: &TestNode, target: &str) -> u64 {
    delete_by_query(node, target, &json!({"match_all": {}}))
}

/// Returns the numbers of restored and of skipped documents.
fn restore(node: &TestNode, body: &Value) -> [u64; 2] {
    let done = node.must(200, "POST", RESTORE, Some(body));
    assert!(
        done["indices"]
            .as_array()
            .unwrap()
            .iter()
            .all(|index| index["failed"] == 0 && index["error"].is_null()),
        "{done}"
    );
    ["restored", "skipped"].map(|name| done[name].as_u64().unwrap())
}

fn count(node: &TestNode, index: &str) -> u64 {
    node.must(200, "POST", &format!("/{index}/_refresh"), None);
    node.must(200, "GET", &format!("/{index}/_count"), None)["count"]
        .as_u64()
        .unwrap()
}

fn source(node: &TestNode, path: &str) -> Value {
    node.must(200, "GET", path, None)["_source"].take()
}

#[test]
fn only_the_deleted_documents_come_back_and_no_later_change_is_undone() {
    let store = Store::new();
    let node = node_with_repository(&store, "undelete");
    index_with_base(&node, "books", 3, 32);
    node.must(
        201,
        "PUT",
        "/books/_doc/routed?routing=shelf",
        Some(&json!({"id": "routed"})),
    );
    let original = [20, 300].map(|id| source(&node, &format!("/books/_doc/{id}")));
    assert_eq!(delete_all(&node, "books"), 391);

    // Without tombstones, only the archive knows of the later deletes.
    node.must(
        200,
        "PUT",
        "/_ingest/pipeline/stamp",
        Some(&json!({"processors": [{"set": {"field": "id", "value": "stamped"}}]})),
    );
    node.must(
        200,
        "PUT",
        "/books/_settings",
        Some(&json!({"index.gc_deletes": "0s", "index.final_pipeline": "stamp"})),
    );
    write(&node, "books", 100..120, 64);
    delete(&node, "books", 110..125);
    write(&node, "books", 500..510, 16);
    node.must(200, "POST", "/books/_flush", None);
    let rewritten = node.must(200, "GET", "/books/_doc/100", None);

    let command = "archive restore r --before-deletion --indices books";
    at(&node, command)
        .ends_with(1)
        .says(&["add --deleted-documents"]);
    at(&node, "archive deletions r").says(&["--deleted-documents"]);
    let command = format!("{command} --deleted-documents");
    at(&node, &command).ends_with(4).says(&[
        "Put up to 366 documents back",
        "25 so far",
        "--indices books --at 20",
        "cannot tell them apart",
    ]);
    assert_eq!(count(&node, "books"), 20);
    at(&node, &format!("{command} --yes"))
        .ends_with(0)
        .says(&["Restored 366 documents, and skipped 25"]);

    assert_eq!(count(&node, "books"), 386);
    assert_eq!(
        [20, 300].map(|id| source(&node, &format!("/books/_doc/{id}"))),
        original
    );
    assert_eq!(node.must(200, "GET", "/books/_doc/100", None), rewritten);
    assert_eq!(
        node.must(200, "GET", "/books/_doc/routed?routing=shelf", None)["_routing"],
        "shelf"
    );
    for id in [5, 115, 122] {
        node.must(404, "GET", &format!("/books/_doc/{id}"), None);
    }

    delete(&node, "books", 20..21);
    assert_eq!(restore(&node, &json!({"indices": "books"})), [0, 391]);
    assert_eq!(count(&node, "books"), 385);
}

#[test]
fn ci_a_document_keeps_its_version_so_that_the_next_external_one_is_accepted() {
    let store = Store::folder();
    let node = node_with_repository(&store, "versions");
    let put = |status: u16, version: u64| {
        node.must(
            status,
            "PUT",
            &format!("/books/_doc/a?version_type=external&version={version}"),
            Some(&json!({"n": version})),
        );
    };
    create_index(&node, "books", 1, 0);
    put(201, 40);
    start_archive(&node);
    archived(&node);
    delete_all(&node, "books");

    assert_eq!(restore(&node, &json!({"indices": "books"})), [1, 0]);
    assert_eq!(node.must(200, "GET", "/books/_doc/a", None)["_version"], 40);
    put(409, 39);
    put(200, 41);
}

#[test]
fn ci_a_time_chooses_the_request_and_a_new_index_or_a_running_request_is_refused() {
    let store = Store::new();
    let node = node_with_repository(&store, "choice");
    start_archive(&node);
    node.must(
        200,
        "PUT",
        "/_index_template/logs",
        Some(&json!({"index_patterns": ["logs"], "data_stream": {}})),
    );
    for day in [1, 2] {
        node.bulk(
            "logs",
            &format!("{{\"create\":{{}}}}\n{{\"@timestamp\":{day}}}\n").repeat(50 * day),
        )
        .unwrap();
        node.must(200, "POST", "/logs/_rollover", None);
    }
    let before = archived(&node);
    delete_by_query(
        &node,
        "logs",
        &json!({"range": {"@timestamp": {"lte": 1, "format": "epoch_millis"}}}),
    );
    delete_all(&node, "logs");
    assert_eq!(
        restore(&node, &json!({"indices": "logs", "at": before})),
        [50, 0]
    );
    assert_eq!(restore(&node, &json!({"indices": "logs"})), [100, 0]);
    assert_eq!(
        [count(&node, ".ds-logs-000001"), count(&node, "logs")],
        [50, 150]
    );

    let refusal = |index: &str| {
        node.must(400, "POST", RESTORE, Some(&json!({"indices": index})))
            .to_string()
    };
    create_index(&node, "books", 1, 0);
    write(&node, "books", 0..10, 16);
    assert!(refusal("books").contains("no delete by query"));
    delete_all(&node, "books");
    node.must(200, "DELETE", "/books", None);
    create_index(&node, "books", 1, 0);
    let planned = node.must(
        400,
        "POST",
        &format!("{RESTORE}?dry_run"),
        Some(&json!({"indices": "books"})),
    );
    assert!(planned.to_string().contains("created anew"), "{planned}");

    let slowly =
        "/logs/_delete_by_query?scroll_size=10&requests_per_second=0.1&wait_for_completion=false";
    node.must(
        200,
        "POST",
        slowly,
        Some(&json!({"query": {"match_all": {}}})),
    );
    eventually(super::LIMIT, "it has begun", || count(&node, "logs") < 150);
    assert!(refusal("logs").contains("still runs"));
}

#[test]
fn ci_a_time_finds_its_request_behind_a_hundred_later_ones() {
    let store = Store::folder();
    let node = node_with_repository(&store, "buried");
    start_archive(&node);
    create_index(&node, "books", 1, 0);
    write(&node, "books", 0..110, 16);
    let before = archived(&node);
    delete_by_query(&node, "books", &json!({"ids": {"values": ["0", "1", "2"]}}));
    for id in 3..105 {
        node.must(
            200,
            "POST",
            "/books/_delete_by_query",
            Some(&json!({"query": {"ids": {"values": [id.to_string()]}}})),
        );
    }
    archived(&node);

    let planned = node.must(
        200,
        "POST",
        &format!("{RESTORE}?dry_run"),
        Some(&json!({"indices": "books", "at": before})),
    );
    assert_eq!(planned["restored"], 3, "{planned}");
    assert!(
        planned["warnings"]
            .to_string()
            .contains("later deletes by query"),
        "{planned}"
    );
    assert_eq!(
        restore(
            &node,
            &json!({"indices": "books", "at": planned["at_millis"], "task": planned["task"]})
        ),
        [3, 0]
    );
    node.must(200, "GET", "/books/_doc/0", None);
}

#[test]
fn ci_a_time_before_the_archive_is_refused() {
    let store = Store::folder();
    let node = node_with_repository(&store, "early");
    index_with_base(&node, "books", 1, 16);
    delete_all(&node, "books");
    let refusal = node.must(
        400,
        "POST",
        RESTORE,
        Some(&json!({"indices": "books", "at": 1_777_903_499})),
    );
    assert!(
        refusal
            .to_string()
            .contains("cannot be reached: the archive begins at"),
        "{refusal}"
    );
    assert_eq!(count(&node, "books"), 0);
}

#[test]
fn ci_writes_and_deletes_during_the_restore_win_on_every_node() {
    let store = Store::folder();
    let cluster = TestCluster::start_with(
        NODE,
        "racing",
        2,
        &store
            .node_settings()
            .iter()
            .map(String::as_str)
            .collect::<Vec<_>>(),
    );
    let node = &cluster.nodes[0];
    store.register(node, json!({}));
    start_archive(node);
    create_index(node, "books", 2, 1);
    node.must(200, "GET", "/_cluster/health?wait_for_status=green", None);
    write(node, "books", 0..20_000, 16);
    archived(node);
    delete_all(node, "books");

    // Each round leaves 10 ids deleted and 10 rewritten, whether it comes before or after their
    // restore.
    let is_done = AtomicBool::new(false);
    let rounds = std::thread::scope(|scope| {
        let racing = scope.spawn(|| {
            let mut round = 0;
            while round < 1_000 && !is_done.load(Ordering::Relaxed) {
                let first = round * 7 % 1_000 * 20;
                write(node, "books", first..first + 20, 64);
                delete(node, "books", first..first + 10);
                round += 1;
            }
            round
        });
        let outcome = node
            .client()
            .json("POST", RESTORE, Some(&json!({"indices": "books"})));
        is_done.store(true, Ordering::Relaxed);
        assert!(outcome.is_ok());
        racing.join().unwrap()
    });
    assert_eq!(count(node, "books"), 20_000 - rounds * 10);
    for round in 0..rounds {
        let id = round * 7 % 1_000 * 20 + 15;
        assert_eq!(
            source(node, &format!("/books/_doc/{id}")),
            super::document(id, 64)
        );
    }
}

#[test]
fn ci_a_deletion_before_a_failover_is_undone_at_the_new_leader_and_reaches_its_standby() {
    let store = Store::folder();
    let [east, west] = pair(&store, &json!({"encrypt": true}));
    assert_eq!(delete_all(&east, "shop-1"), 390);
    write(&east, "shop-1", 10..20, 64);
    west.must(
        200,
        "POST",
        &format!("{GROUP}/_switchover?wait_for_completion=true"),
        None,
    );
    await_standby(&west, &east);
    delete(&west, "shop-1", 15..25);
    east.must(403, "POST", RESTORE, Some(&json!({"indices": "shop-1"})));
    assert_eq!(restore(&west, &json!({"indices": "shop-1"})), [375, 15]);
    eventually(super::LIMIT, "the standby has them", || {
        count(&east, "shop-1") == 380
    });
    assert_same(&east.documents("shop-1"), &west.documents("shop-1"));

    // This leader is lost, and its timeline has begun with operations of another.
    assert_eq!(delete_all(&west, "shop-1"), 380);
    eventually(super::LIMIT, "the standby has the deletes", || {
        count(&east, "shop-1") == 0
    });
    let mut west = west;
    west.kill();
    east.must(200, "POST", &format!("{GROUP}/_promote"), Some(&json!({})));
    write(&east, "shop-1", 30..31, 64);
    archived(&east);
    assert_eq!(restore(&east, &json!({"indices": "shop-1"})), [379, 1]);
}

#[test]
fn ci_a_refused_time_names_the_last_whole_one_and_a_snapshot_says_that_it_is_not_encrypted() {
    let store = Store::folder();
    let node = node_with_repository(&store, "whole");
    create_index(&node, "books", 2, 0);
    write(&node, "books", 0..100, 16);
    start_archive(&node);
    node.must(200, "PUT", ARCHIVE, Some(&json!({"encrypt": true})));
    archived(&node);
    at(&node, "snapshot create r monday")
        .ends_with(0)
        .says(&["snapshots are not encrypted"]);
    for time in [
        "yesterdayish",
        "2001-01-01T00:00:00Z",
        "2999-01-01T00:00:00Z",
    ] {
        let words =
            format!("archive restore r --at {time} --indices books --prefix old- --dry-run");
        at(&node, &words)
            .ends_with(1)
            .says(&["the last time", "that can be restored whole is [20"]);
    }

    // No node takes the shrunken index, so the archive lacks it from its creation on.
    node.must(200, "PUT", "/books/_block/write", None);
    let settings = json!({"settings": {"number_of_shards": 1, "number_of_replicas": 0, "routing.allocation.require._name": "nowhere"}});
    node.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"cluster.routing.allocation.enable": "none"}})),
    );
    node.must(
        200,
        "POST",
        "/books/_shrink/small?wait_for_active_shards=0",
        Some(&settings),
    );
    eventually(super::LIMIT, "the archive lacks it", || {
        node.must(200, "GET", ARCHIVE, None)["state"] == "incomplete"
    });
    let refused = at(
        &node,
        "archive restore r --at latest --indices * --prefix old- --dry-run",
    )
    .ends_with(1);
    refused.says(&[
        "[small] cannot be restored",
        "the last time that can be restored whole is [20",
    ]);
}

#[test]
fn an_id_that_was_written_again_after_a_rollover_is_skipped() {
    let store = Store::folder();
    let node = node_with_repository(&store, "rolled");
    let put = |id: &str| node.must(201, "PUT", &format!("/books/_doc/{id}"), Some(&json!({})));
    start_archive(&node);
    node.must(
        200,
        "PUT",
        "/books-000001",
        Some(&json!({"aliases": {"books": {"is_write_index": true}}})),
    );
    for id in ["once", "twice", "again"] {
        put(id);
    }
    node.must(200, "POST", "/books/_rollover", None);
    put("twice");
    archived(&node);

    assert_eq!(delete_all(&node, "books"), 4);
    put("again");

    assert_eq!(restore(&node, &json!({"indices": "books-*"})), [3, 1]);
    assert_eq!(count(&node, "books"), 4);
    node.must(404, "GET", "/books-000001/_doc/again", None);
}
