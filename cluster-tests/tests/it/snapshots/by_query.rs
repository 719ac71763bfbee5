//! Deletes and updates by query are recorded for the archive, and undone as a whole.

use super::to_a_time::{
    ARCHIVE, archived, delete, node_with_repository, refused, restored, start_archive,
};
use super::{LIMIT, Store, create_index, write};
use crate::groups::{definition, syncing};
use crate::lead::regions::GROUP;
use serde_json::{Value, json};
use tandem_cluster_tests::process::{TestNode, assert_same, eventually};

/// Runs a by-query request on all documents, unless its parameters say otherwise. Returns how many
/// it has found.
fn by_query(node: &TestNode, target: &str, request: &str) -> u64 {
    node.must(200, "POST", &format!("/{target}/_refresh"), None);
    node.must(
        200,
        "POST",
        &format!("/{target}/{request}"),
        Some(&json!({"query": {"match_all": {}}})),
    )["total"]
        .as_u64()
        .unwrap()
}

fn undo(name: &str, prefix: &str) -> Value {
    json!({"at": "before_deletion", "indices": name, "rename_pattern": "^", "rename_replacement": prefix})
}

fn count(node: &TestNode, name: &str) -> u64 {
    node.must(200, "POST", &format!("/{name}/_refresh"), None);
    node.must(200, "GET", &format!("/{name}/_count"), None)["count"]
        .as_u64()
        .unwrap()
}

/// Returns the type, target and number of documents of each event of an index.
fn listed(node: &TestNode, index: &str) -> Value {
    archived(node);
    let found = node.must(
        200,
        "GET",
        &format!("{ARCHIVE}/_repository/r/_events"),
        None,
    );
    let events = found["events"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|event| event["name"] == index);
    events
        .map(|event| json!([event["type"], event["target"], event["documents"]]))
        .collect()
}

#[test]
fn ci_a_deletion_is_undone_after_a_purge_and_through_an_alias_a_pattern_or_a_data_stream() {
    let store = Store::new();
    let node = node_with_repository(&store, "by-query");
    start_archive(&node);
    create_index(&node, "books", 1, 0);
    node.must(200, "PUT", "/books/_alias/shelf", None);
    write(&node, "books", 0..300, 16);
    archived(&node);
    delete(&node, "books", 0..150);
    by_query(&node, "books", "_delete_by_query");
    write(&node, "books", 300..360, 16);
    let documents = node.documents("books");
    assert_eq!(by_query(&node, "shelf", "_delete_by_query"), 60);
    assert_eq!(by_query(&node, "books", "_delete_by_query"), 0);
    assert_eq!(
        listed(&node, "books"),
        json!([
            ["documents", null, 150],
            ["documents", "books", 150],
            ["documents", "shelf", 60]
        ])
    );
    for (name, prefix) in [("books", "x-"), ("shelf", "y-"), ("bo*", "z-")] {
        restored(&node, "done", &undo(name, prefix));
        assert_same(&node.documents(&format!("{prefix}books")), &documents);
    }

    by_query(&node, "x-books", "_update_by_query");
    assert_eq!(
        listed(&node, "x-books"),
        json!([["updated_documents", "x-books", 60]])
    );
    write(&node, "books", 0..1, 16);
    by_query(&node, "books", "_update_by_query");
    refused(
        &node,
        400,
        &undo("books", "w-"),
        "To undo the delete by query on [shelf]",
    );

    node.must(
        200,
        "PUT",
        "/_index_template/logs",
        Some(&json!({"index_patterns": ["logs"], "data_stream": {}})),
    );
    for _ in 0..3 {
        node.bulk("logs", &"{\"create\":{}}\n{\"@timestamp\":1}\n".repeat(250))
            .unwrap();
        node.must(200, "POST", "/logs/_rollover", None);
    }
    node.must(200, "DELETE", "/.ds-logs-000001", None);
    assert_eq!(
        by_query(
            &node,
            "logs",
            "_delete_by_query?scroll_size=250&requests_per_second=500"
        ),
        500
    );
    restored(&node, "done", &undo("logs", "old-"));
    assert_eq!(count(&node, "old-logs"), 500);

    node.must(200, "DELETE", ARCHIVE, None);
    by_query(&node, "y-books", "_delete_by_query");
    refused(&node, 400, &undo("y-books", "w-"), "is not archived");
}

#[test]
fn ci_a_throttled_deletion_is_one_event_even_if_it_is_sent_to_the_standby() {
    let store = Store::new();
    let east = node_with_repository(&store, "east");
    let west = store.node("west");
    for (node, other) in [(&east, "west"), (&west, "east")] {
        let allowed =
            json!({"standby.allowed_clusters": [other], "leader.allowed_forwarders": [other]});
        node.must(
            200,
            "PUT",
            "/_cluster/settings",
            Some(&json!({"persistent": {"plugins.replication": allowed}})),
        );
    }
    create_index(&east, "shop-1", 1, 0);
    write(&east, "shop-1", 0..400, 16);
    start_archive(&east);
    archived(&east);
    let mut group = definition(&east, &west);
    group["standby"] = true.into();
    group["forward_writes"] = true.into();
    west.must(200, "PUT", GROUP, Some(&group));
    syncing(&west, 1);
    eventually(LIMIT, "the standby knows the archive", || {
        west.must(200, "GET", ARCHIVE, None)["state"] == "standby"
    });
    eventually(LIMIT, "the standby has the documents", || {
        count(&west, "shop-1") == 400
    });
    // The pause between the two batches is longer than any within an inferred deletion.
    by_query(
        &west,
        "shop-1",
        "_delete_by_query?scroll_size=200&requests_per_second=18",
    );
    assert_eq!(
        listed(&east, "shop-1"),
        json!([["documents", "shop-1", 400]])
    );
    restored(&east, "done", &undo("shop-1", "old-"));
    assert_eq!(count(&east, "old-shop-1"), 400);
}

#[test]
fn ci_a_deletion_needs_no_repository_and_its_record_survives_a_crash() {
    let store = Store::folder();
    let mut node = node_with_repository(&store, "unreachable");
    create_index(&node, "books", 1, 0);
    write(&node, "books", 0..60, 16);
    start_archive(&node);
    archived(&node);
    let [place, away] = ["r", "away"].map(|name| store.folder.path().join(name));
    std::fs::rename(&place, &away).unwrap();
    std::fs::write(&place, "").unwrap();
    assert_eq!(by_query(&node, "books", "_delete_by_query"), 60);
    node.kill();
    std::fs::remove_file(&place).unwrap();
    std::fs::rename(&away, &place).unwrap();
    node.restart();
    assert_eq!(listed(&node, "books"), json!([["documents", "books", 60]]));
    restored(&node, "done", &undo("books", "old-"));
    assert_eq!(count(&node, "old-books"), 60);
}
