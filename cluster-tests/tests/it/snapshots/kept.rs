//! Nothing is given up before its replacement is safe: neither a closed index for a snapshot, nor a
//! deleted one for the archive.

use super::to_a_time::{
    ARCHIVE, KEY, archived, files_below, node_with_repository, restored, start_archive,
};
use super::{LIMIT, Store, create_index, restore, snapshot, write};
use crate::groups::{definition, syncing};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use tandem_cluster_tests::process::{
    TestNode, assert_same, eventually, follow, level, replication_status,
};

const DELETED: &str = "/_plugins/_replication/_deleted";

fn count(node: &TestNode, index: &str) -> u64 {
    node.must(
        200,
        "GET",
        &format!("/_cluster/health/{index}?wait_for_status=yellow&timeout=60s"),
        None,
    );
    node.must(200, "POST", &format!("/{index}/_refresh"), None);
    node.must(200, "GET", &format!("/{index}/_count"), None)["count"]
        .as_u64()
        .unwrap()
}

/// Takes the archive's folder away until it is dropped.
struct Outage {
    usual: PathBuf,
    away: PathBuf,
}

impl Outage {
    fn begin(store: &Store) -> Self {
        let outage = Self {
            usual: store.folder.path().join("r/tandem"),
            away: store.folder.path().join("away"),
        };
        std::fs::rename(&outage.usual, &outage.away).unwrap();
        outage
    }
}

impl Drop for Outage {
    fn drop(&mut self) {
        std::fs::rename(&self.away, &self.usual).unwrap();
    }
}

fn kept_indices(node: &TestNode) -> Value {
    node.must(200, "GET", DELETED, None)["deleted"].take()
}

#[test]
fn a_closed_index_comes_back_if_the_restore_over_it_fails() {
    let store = Store::folder();
    let mut node = node_with_repository(&store, "replaced");
    create_index(&node, "books", 3, 0);
    write(&node, "books", 0..100, 64);
    snapshot(&node, "s", "books");
    write(&node, "books", 100..150, 64);

    // One shard is damaged in the repository. That does no harm while the closed index has the
    // file.
    let file = store.shard_files().remove(0);
    let whole = std::fs::read(&file).unwrap();
    std::fs::write(&file, vec![0; whole.len()]).unwrap();
    node.must(200, "POST", "/books/_close", None);
    assert_eq!(restore(&node, "s", "books"), 0);
    assert_eq!(count(&node, "books"), 100);

    write(&node, "books", 100..150, 64);
    node.must(200, "POST", "/books/_refresh", None);
    node.must(200, "POST", "/books/_forcemerge?max_num_segments=1", None);
    node.must(200, "POST", "/books/_close", None);
    assert!(restore(&node, "s", "books") > 0);

    node.kill();
    node.restart();
    node.must(200, "POST", "/books/_open", None);
    assert_eq!(count(&node, "books"), 150);

    std::fs::write(&file, whole).unwrap();
    node.must(200, "POST", "/books/_close", None);
    assert_eq!(restore(&node, "s", "books"), 0);
    write(&node, "books", 200..201, 64);
    assert_eq!(count(&node, "books"), 101);
    eventually(LIMIT, "the files of the closed index are gone", || {
        !has_replaced_files(&node)
    });
}

/// Leaves the closed index `name` with 150 documents, and the snapshot `s` of 100 of them. Returns
/// a file that its restore has to fetch.
fn closed_after_snapshot(node: &TestNode, store: &Store, name: &str) -> PathBuf {
    create_index(node, name, 3, 0);
    write(node, name, 0..100, 64);
    snapshot(node, "s", name);
    write(node, name, 100..150, 64);
    node.must(200, "POST", &format!("/{name}/_refresh"), None);
    node.must(
        200,
        "POST",
        &format!("/{name}/_forcemerge?max_num_segments=1"),
        None,
    );
    node.must(200, "POST", &format!("/{name}/_close"), None);
    store.shard_files().remove(0)
}

fn damage(file: &Path) {
    let length = std::fs::read(file).unwrap().len();
    std::fs::write(file, vec![0; length]).unwrap();
}

#[test]
fn a_failed_restore_over_a_closed_index_says_why_and_leaves_nothing_of_it_in_a_group() {
    let store = Store::folder();
    let leader = node_with_repository(&store, "east");
    let follower = store.node("west");
    damage(&closed_after_snapshot(&leader, &store, "shop-books"));
    follower.must(
        200,
        "PUT",
        "/_plugins/_replication/_group/shop",
        Some(&definition(&leader, &follower)),
    );
    syncing(&follower, 1);

    let answer = leader.must(
        200,
        "POST",
        "/_snapshot/r/s/_restore?wait_for_completion=true",
        None,
    );
    leader.must(200, "POST", "/shop-books/_open", None);
    write(&leader, "shop-books", 150..160, 64);
    eventually(LIMIT, "the follower has the index that came back", || {
        let (_, counted) = follower
            .client()
            .json("GET", "/shop-books/_count", None)
            .unwrap();
        counted["count"] == 160
    });
    assert_same(
        &follower.documents("shop-books"),
        &leader.documents("shop-books"),
    );

    let reason = answer["snapshot"]["tandem"]["reason"]
        .as_str()
        .unwrap_or_default();
    assert!(
        reason.contains("[shop-books] is closed and unchanged") && reason.contains("file-"),
        "{answer}"
    );
}

#[test]
fn a_closed_index_stays_restorable_if_it_is_deleted_during_the_restore_over_it() {
    let store = Store::folder();
    let node = node_with_repository(&store, "cancelled");
    closed_after_snapshot(&node, &store, "books");
    store.register(&node, json!({"max_restore_bytes_per_sec": "100b"}));

    std::thread::scope(|scope| {
        let restoring = scope.spawn(|| restore(&node, "s", "books"));
        eventually(LIMIT, "the restore has begun", || has_replaced_files(&node));
        node.must(200, "DELETE", "/books", None);
        assert_eq!(restoring.join().unwrap(), 3);
    });
    node.must(404, "GET", "/books", None);

    let kept = kept_indices(&node);
    assert_eq!(kept[0]["name"], "books", "{kept}");
    node.must(
        200,
        "POST",
        &format!("{DELETED}/{}/_restore", kept[0]["id"].as_str().unwrap()),
        None,
    );
    assert_eq!(count(&node, "books"), 150);
}

#[test]
fn a_closed_index_that_a_snapshot_replaces_while_the_archive_is_away_reaches_the_archive() {
    let store = Store::folder();
    let node = node_with_repository(&store, "unarchived");
    node.must(
        200,
        "PUT",
        "/_snapshot/other",
        Some(&json!({"type": "fs", "settings": {"location": "other"}})),
    );
    start_archive(&node);
    create_index(&node, "books", 2, 0);
    write(&node, "books", 0..10, 16);
    node.must(
        200,
        "PUT",
        "/_snapshot/other/s?wait_for_completion=true",
        None,
    );
    archived(&node);

    let outage = Outage::begin(&store);
    write(&node, "books", 10..100, 16);
    node.must(200, "POST", "/books/_close", None);
    node.must(
        200,
        "POST",
        "/_snapshot/other/s/_restore?wait_for_completion=true",
        None,
    );
    assert_eq!(count(&node, "books"), 10);
    drop(outage);

    archived(&node);
    eventually(LIMIT, "the archive has let the index go", || {
        kept_indices(&node) == json!([])
    });
    restored(
        &node,
        "done",
        &json!({"at": "before_deletion", "indices": "books", "rename_pattern": ".+", "rename_replacement": "old"}),
    );
    node.must(200, "POST", "/old/_open", None);
    assert_eq!(count(&node, "old"), 100);
}

#[test]
fn to_its_followers_an_index_that_is_kept_for_the_archive_is_deleted() {
    let store = Store::folder();
    let leader = node_with_repository(&store, "kept-leader");
    let follower = store.node("kept-follower");
    start_archive(&leader);
    create_index(&leader, "books", 1, 0);
    write(&leader, "books", 0..10, 16);
    follow(&leader, &follower, "books", "copy");
    archived(&leader);

    let _outage = Outage::begin(&store);
    write(&leader, "books", 10..20, 16);
    level(&follower, "copy", 19);
    leader.must(200, "DELETE", "/books", None);
    eventually(LIMIT, "the follower pauses", || {
        replication_status(&follower, "copy")["status"] == "PAUSED"
    });
    let status = replication_status(&follower, "copy");
    assert!(
        status["reason"]
            .as_str()
            .unwrap()
            .contains("IndexNotFoundException"),
        "{status}"
    );
}

/// A folder may vanish during the search, which then counts as a find.
fn has_replaced_files(node: &TestNode) -> bool {
    let found = std::process::Command::new("find")
        .arg(node.data())
        .args(["-name", "replaced-*"])
        .output()
        .unwrap();
    !found.status.success() || !found.stdout.is_empty()
}

#[test]
fn what_is_deleted_or_closed_while_the_repository_is_away_reaches_the_archive_after_a_restart() {
    let store = Store::folder();
    let mut node = node_with_repository(&store, "awaited");
    let append =
        |node: &TestNode| node.must(201, "POST", "/logs/_doc", Some(&json!({"@timestamp": 1})));
    node.must(
        200,
        "PUT",
        "/_index_template/logs",
        Some(&json!({"index_patterns": ["logs"], "data_stream": {}})),
    );
    start_archive(&node);
    append(&node);
    for index in ["books", "shut"] {
        create_index(&node, index, 2, 0);
        write(&node, index, 0..10, 16);
    }
    archived(&node);

    let outage = Outage::begin(&store);
    append(&node);
    for index in ["books", "shut"] {
        write(&node, index, 10..100, 16);
    }
    node.must(200, "POST", "/shut/_close", None);
    node.must(200, "DELETE", "/books,shut", None);
    node.must(200, "DELETE", "/_data_stream/logs", None);
    node.must(404, "GET", "/books", None);
    node.kill();
    node.restart();
    drop(outage);

    archived(&node);
    eventually(LIMIT, "the archive has let the indices go", || {
        kept_indices(&node) == json!([])
    });
    for (name, documents) in [("books", 100), ("shut", 100), ("logs", 2)] {
        restored(
            &node,
            "done",
            &json!({"at": "before_deletion", "indices": name}),
        );
        node.must(200, "POST", &format!("/{name}/_open"), None);
        assert_eq!(count(&node, name), documents, "{name}");
    }
}

#[test]
fn ci_the_archive_renews_the_base_of_a_quiet_shard_after_a_merge_has_erased_a_document() {
    let store = Store::folder();
    let node = node_with_repository(&store, "erased");
    let bases = || {
        let files = files_below(&store.folder.path().join("r/tandem/archive"));
        files
            .into_iter()
            .filter(|path| path.ends_with("record"))
            .max()
    };
    create_index(&node, "books", 1, 0);
    write(&node, "books", 0..50, 16);
    node.must(200, "POST", "/books/_refresh", None);
    node.must(200, "DELETE", "/books/_doc/7?refresh", None);
    node.must(
        200,
        "PUT",
        ARCHIVE,
        Some(&json!({"repository": "r", "interval": "100ms", "retention": "2s", "key": KEY, "check_every": "-1"})),
    );
    archived(&node);
    eventually(LIMIT, "a base has the deleted document", || {
        bases().is_some()
    });
    let before = bases();

    node.must(
        200,
        "POST",
        "/books/_forcemerge?only_expunge_deletes=true",
        None,
    );
    eventually(LIMIT, "that base has expired", || {
        // An idle cluster has too few restore points for so short a retention.
        write(&node, "busy", 0..1, 16);
        before.as_ref().is_some_and(|record| !record.exists())
    });

    let at = archived(&node);
    restored(
        &node,
        "done",
        &json!({"at": at, "indices": "books", "rename_pattern": ".+", "rename_replacement": "copy"}),
    );
    assert_eq!(count(&node, "copy"), 49);
    assert_eq!(
        node.must(200, "GET", "/copy/_stats/docs", None)["_all"]["primaries"]["docs"]["deleted"],
        0
    );
}
