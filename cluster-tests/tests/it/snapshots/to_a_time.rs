//! Restores from an archive: a whole cluster beside its original, single indices and definitions,
//! damaged objects, and a node that dies.

use super::{LIMIT, Store, create_index, restore, snapshot, write};
use crate::NODE;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, assert_same, eventually};
use tandem_common::env::clock::wall_millis;

pub(super) const ARCHIVE: &str = "/_plugins/_archive";
pub(super) const RESTORE: &str = "/_plugins/_archive/_repository/r/_restore";
pub(super) const KEY: &str = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
const USER: &str = "/_plugins/_security/api/internalusers/bob";
pub(super) const PASSWORD: &str = "a-long-Pass-4-bob!";

pub(super) fn node_with_repository(store: &Store, name: &str) -> TestNode {
    let node = store.node(name);
    store.register(&node, json!({}));
    node
}

pub(super) fn start_archive(node: &TestNode) {
    node.must(
        200,
        "PUT",
        ARCHIVE,
        Some(&json!({"repository": "r", "interval": "100ms", "key": KEY, "check_every": "-1"})),
    );
}

/// Waits until the archive has all that was done so far, and returns a time at which the cluster
/// was so.
pub(super) fn archived(node: &TestNode) -> i64 {
    let now = wall_millis();
    let mut reached = 0;
    eventually(LIMIT, "the archive has caught up", || {
        reached = node.must(200, "GET", ARCHIVE, None)["restorable_to_millis"]
            .as_i64()
            .unwrap_or(0);
        reached > now
    });
    reached
}

/// Makes an index that begins with documents, so that the archive needs a base of it, and changes
/// it after that base.
pub(super) fn index_with_base(node: &TestNode, index: &str, shards: u32, bytes: usize) {
    create_index(node, "seed", shards, 0);
    write(node, "seed", 0..60, bytes);
    snapshot(node, "seed", "seed");
    assert_eq!(restore(node, "seed", index), 0);
    node.must(200, "DELETE", "/seed", None);
    start_archive(node);
    archived(node);
    write(node, index, 40..400, 32);
    delete(node, index, 0..10);
}

pub(super) fn delete(node: &TestNode, index: &str, numbers: std::ops::Range<u64>) {
    node.bulk(
        index,
        &numbers
            .map(|number| format!("{}\n", json!({"delete": {"_id": number.to_string()}})))
            .collect::<String>(),
    )
    .unwrap();
}

/// Restores, waits for the end, and returns the answer.
pub(super) fn restored(node: &TestNode, state: &str, body: &Value) -> Value {
    let answer = node.must(
        200,
        "POST",
        &format!("{RESTORE}?wait_for_completion=true"),
        Some(body),
    );
    assert_eq!(answer["progress"]["state"], state, "{answer}");
    answer
}

pub(super) fn refused(node: &TestNode, status: u16, body: &Value, part: &str) {
    let answer = node.must(
        status,
        "POST",
        &format!("{RESTORE}?dry_run=true"),
        Some(body),
    );
    assert!(
        answer["error"]["reason"]
            .as_str()
            .is_some_and(|reason| reason.contains(part)),
        "{part}: {answer}"
    );
}

pub(super) fn as_copy(at: i64, index: &str, name: &str) -> Value {
    json!({"at": at, "indices": index, "rename_pattern": ".+", "rename_replacement": name})
}

pub(super) fn files_below(folder: &Path) -> Vec<PathBuf> {
    let entries = folder
        .read_dir()
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let mut files: Vec<PathBuf> = entries
        .flat_map(|path| {
            if path.is_dir() {
                files_below(&path)
            } else {
                vec![path]
            }
        })
        .collect();
    files.sort();
    files
}

#[test]
fn ci_a_whole_cluster_comes_back_as_it_was_and_stays_quiet_beside_its_original() {
    let store = Store::new();
    let settings = store.node_settings();
    let secured = |name: &str| {
        let node = TestNode::start_secured(
            NODE,
            name,
            &settings.iter().map(String::as_str).collect::<Vec<_>>(),
        );
        store.register(&node, json!({}));
        node
    };
    let original = secured("original");
    index_with_base(&original, "books", 2, 32);
    create_index(&original, "shut", 1, 0);
    write(&original, "shut", 0..5, 32);
    let policy = json!({"policy": {"description": "", "default_state": "a", "states": [{"name": "a", "actions": [], "transitions": []}]}});
    for (status, method, target, body) in [
        (200, "POST", "/shut/_close", None),
        (
            200,
            "PUT",
            "/books/_alias/shelf",
            Some(json!({"is_write_index": true})),
        ),
        (
            200,
            "PUT",
            "/_index_template/logs",
            Some(json!({"index_patterns": ["logs"], "data_stream": {}})),
        ),
        (201, "POST", "/logs/_doc", Some(json!({"@timestamp": 1}))),
        (
            200,
            "PUT",
            "/_ingest/pipeline/p",
            Some(json!({"processors": []})),
        ),
        (201, "PUT", "/_plugins/_ism/policies/p", Some(policy)),
        (
            200,
            "POST",
            "/_plugins/_ism/add/books",
            Some(json!({"policy_id": "p"})),
        ),
        (
            201,
            "PUT",
            USER,
            Some(json!({"password": PASSWORD, "opendistro_security_roles": ["all_access"]})),
        ),
        (
            200,
            "PUT",
            "/_cluster/settings",
            Some(json!({"persistent": {"plugins.replication.leader.allowed_followers": ["west"]}})),
        ),
    ] {
        original.must(status, method, target, body.as_ref());
    }
    let then = archived(&original);
    let documents = original.documents("books");
    write(&original, "books", 300..500, 64);
    original.must(200, "DELETE", USER, None);
    archived(&original);

    let copy = secured("copy");
    let whole = json!({"at": then, "key": KEY});
    refused(&original, 400, &whole, "only on empty nodes");
    refused(&copy, 400, &json!({"at": then}), "[key]");
    refused(
        &copy,
        400,
        &json!({"at": then, "key": KEY.replace('A', "E")}),
        "does not open",
    );
    refused(
        &copy,
        400,
        &json!({"at": then - 3_600_000, "key": KEY}),
        "cannot be reached",
    );
    let plan = copy.must(
        200,
        "POST",
        &format!("{RESTORE}?dry_run=true"),
        Some(&whole),
    )["plan"]
        .take();
    assert!(
        plan["operations"].as_u64() >= Some(370) && plan["bytes"].as_u64() > Some(0),
        "{plan}"
    );
    copy.must(404, "GET", "/books", None);
    restored(
        &copy,
        "done",
        &json!({"at": then, "key": KEY, "timeline": plan["timeline"], "mark": plan["mark"]}),
    );

    assert_same(&copy.documents("shelf"), &documents);
    copy.must(200, "POST", "/logs/_refresh", None);
    copy.client_as("bob", PASSWORD)
        .must(401, "GET", "/logs/_count", None);
    copy.must(
        200,
        "PATCH",
        USER,
        Some(&json!([{"op": "remove", "path": "/attributes/enabled"}])),
    );
    assert_eq!(
        copy.client_as("bob", PASSWORD)
            .must(200, "GET", "/logs/_count", None)["count"],
        1
    );
    assert_eq!(
        copy.must(200, "GET", "/_plugins/_ism/explain/books", None)["books"]["policy_id"],
        "p"
    );
    assert_eq!(
        copy.must(400, "GET", "/shut/_count", None)["error"]["type"],
        "index_closed_exception"
    );
    for target in [
        "/_ingest/pipeline/p",
        "/_data_stream/logs",
        "/_index_template/logs",
    ] {
        copy.must(200, "GET", target, None);
    }
    let has_consent = || {
        copy.must(200, "GET", "/_cluster/settings", None)["persistent"]
            .to_string()
            .contains("west")
    };
    assert!(!has_consent());
    assert_eq!(
        copy.must(200, "GET", &format!("{ARCHIVE}/_restores"), None)["off"]
            .as_array()
            .unwrap()
            .len(),
        4
    );
    assert_eq!(copy.must(200, "GET", ARCHIVE, None)["state"], "off");
    copy.must(500, "PUT", "/_snapshot/r/of-the-copy", None);
    write(&copy, "shelf", 0..700, 16);

    let third = secured("third");
    let latest = json!({"at": "latest", "key": KEY});
    assert_eq!(
        third.must(
            200,
            "POST",
            &format!("{RESTORE}?dry_run=true"),
            Some(&latest)
        )["plan"]["timeline"],
        plan["timeline"]
    );
    assert_eq!(
        copy.must(200, "POST", &format!("{ARCHIVE}/_turn_on"), None)["off"],
        json!([])
    );
    assert!(has_consent());
    start_archive(&copy);
    archived(&copy);
    refused(&third, 409, &latest, "[copy]");
    restored(
        &third,
        "done",
        &json!({"at": "latest", "key": KEY, "timeline": plan["timeline"]}),
    );
    assert_same(&third.documents("books"), &original.documents("books"));
}

#[test]
fn deleted_documents_indices_and_definitions_are_listed_and_come_back() {
    let store = Store::new();
    let node = node_with_repository(&store, "undo");
    start_archive(&node);
    create_index(&node, "books", 2, 0);
    write(&node, "books", 0..400, 32);
    node.must(200, "PUT", "/books/_alias/shelf", None);
    node.must(
        200,
        "PUT",
        "/_ingest/pipeline/p",
        Some(&json!({"description": "first", "processors": []})),
    );
    let full = archived(&node);
    let all = node.documents("books");
    delete(&node, "books", 0..390);
    let few = node.documents("books");
    archived(&node);
    refused(
        &node,
        400,
        &json!({"at": full, "indices": "books"}),
        "[books] exists",
    );
    create_index(&node, "shut", 2, 0);
    node.must(200, "POST", "/shut/_close", None);
    refused(&node, 400, &as_copy(full, "books", "shut"), "[shut] exists");
    node.must(200, "DELETE", "/books", None);
    node.must(200, "DELETE", "/_ingest/pipeline/p", None);
    archived(&node);

    let events = node.must(
        200,
        "GET",
        &format!("{ARCHIVE}/_repository/r/_events"),
        None,
    )["events"]
        .take();
    let event = |kind: &str| {
        events
            .as_array()
            .unwrap()
            .iter()
            .find(|event| event["type"] == kind)
            .unwrap_or_else(|| panic!("{events}"))
    };
    assert_eq!(
        [
            &event("index")["name"],
            &event("ingest_pipeline")["name"],
            &event("documents")["name"]
        ],
        ["books", "p", "books"]
    );
    restored(
        &node,
        "done",
        &as_copy(
            event("documents")["before_millis"].as_i64().unwrap(),
            "books",
            "earlier",
        ),
    );
    assert_same(&node.documents("earlier"), &all);
    node.must(404, "GET", "/_alias/shelf", None);
    restored(
        &node,
        "done",
        &json!({"at": "before_deletion", "indices": "b*", "definitions": "ingest_pipeline/p"}),
    );
    assert_same(&node.documents("shelf"), &few);
    write(&node, "books", 0..3, 32);

    node.must(
        200,
        "PUT",
        "/_ingest/pipeline/p",
        Some(&json!({"description": "second", "processors": []})),
    );
    let mut pipeline = json!({"at": full, "definitions": ["ingest_pipeline/*"]});
    refused(&node, 400, &pipeline, "[overwrite]");
    (pipeline["rename_pattern"], pipeline["rename_replacement"]) = ("^".into(), "old-".into());
    restored(&node, "done", &pipeline);
    let pipelines = node.must(200, "GET", "/_ingest/pipeline", None);
    assert_eq!(
        [
            &pipelines["old-p"]["description"],
            &pipelines["p"]["description"]
        ],
        ["first", "second"]
    );
    for (body, part) in [
        (
            json!({"at": "before_deletion", "indices": "never"}),
            "no deletion of index [never]",
        ),
        (
            json!({"at": full, "definitions": "pipe/p"}),
            "the kinds are",
        ),
        (
            json!({"at": "now+1d", "indices": "books"}),
            "cannot be reached",
        ),
        (
            json!({"at": "now+55s", "indices": "books"}),
            "cannot be reached",
        ),
        (json!({"at": "latest", "indices": []}), "indices"),
        (json!({"at": full, "indices": "books,-books"}), "no index"),
        (json!({"indices": "books"}), "[at] is missing"),
    ] {
        refused(&node, 400, &body, part);
    }
}

#[test]
fn ci_the_latest_deletion_is_undone_at_once_and_the_others_are_named() {
    let store = Store::new();
    let node = node_with_repository(&store, "at-once");
    start_archive(&node);
    let books = |count: u64| {
        create_index(&node, "books", 1, 0);
        write(&node, "books", 0..count, 32);
        archived(&node);
        node.documents("books")
    };
    let undo = json!({"at": "before_deletion", "indices": "books"});
    let first = books(20);
    node.must(200, "DELETE", "/books", None);
    archived(&node);
    let listed = node.must(
        200,
        "GET",
        &format!("{ARCHIVE}/_repository/r/_events"),
        None,
    );
    let deletion = listed["events"]
        .as_array()
        .unwrap()
        .iter()
        .find(|event| event["type"] == "index")
        .unwrap_or_else(|| panic!("{listed}"));
    let second = books(3);
    let advice = format!("give [at] as [{}]", deletion["before"].as_str().unwrap());
    refused(&node, 400, &undo, &advice);

    node.must(200, "PUT", ARCHIVE, Some(&json!({"interval": "2s"})));
    archived(&node);
    node.must(200, "DELETE", "/books", None);
    let warnings = restored(&node, "done", &undo)["plan"]["warnings"].to_string();
    assert_same(&node.documents("books"), &second);
    assert!(warnings.contains(&advice), "{warnings}");
    restored(
        &node,
        "done",
        &as_copy(
            deletion["before_millis"].as_i64().unwrap(),
            "books",
            "first",
        ),
    );
    assert_same(&node.documents("first"), &first);
    start_archive(&node);
    archived(&node);
    write(&node, "books", 3..9, 32);
    restored(
        &node,
        "done",
        &json!({"at": "now", "indices": "books", "rename_pattern": ".+", "rename_replacement": "present"}),
    );
    assert_same(&node.documents("present"), &node.documents("books"));

    node.must(200, "DELETE", ARCHIVE, None);
    node.must(200, "DELETE", "/books", None);
    refused(&node, 400, &undo, "is not archived");
}

#[test]
fn the_repository_moves_only_while_the_archive_is_stopped_and_its_past_is_found_again() {
    let store = Store::folder();
    let node = store.node("moved");
    let put = |status: u16, settings: Value| {
        node.must(
            status,
            "PUT",
            "/_snapshot/r",
            Some(&json!({"type": "fs", "settings": settings})),
        )
    };
    put(200, json!({"location": "r"}));
    start_archive(&node);
    create_index(&node, "books", 1, 0);
    write(&node, "books", 0..5, 32);
    let then = archived(&node);
    let documents = node.documents("books");
    put(400, json!({"location": "typo"}));
    put(400, json!({"location": "r", "readonly": true}));
    put(
        200,
        json!({"location": "./r/", "max_restore_bytes_per_sec": "90mb"}),
    );
    for location in ["other", "r"] {
        node.must(200, "DELETE", ARCHIVE, None);
        put(200, json!({"location": location}));
        start_archive(&node);
        archived(&node);
    }
    restored(&node, "done", &as_copy(then, "books", "copy"));
    assert_same(&node.documents("copy"), &documents);
}

#[test]
fn ci_a_missing_damaged_or_foreign_object_is_named_and_gives_no_document() {
    let store = Store::folder();
    let node = node_with_repository(&store, "damage");
    index_with_base(&node, "books", 1, 2_000);
    let then = archived(&node);
    let documents = node.documents("books");
    node.must(200, "DELETE", ARCHIVE, None);
    let files = files_below(&store.folder.path().join("r/tandem/archive"));
    let of_kind = |kind: &'static str| {
        files
            .iter()
            .filter(move |path| path.to_string_lossy().contains(kind))
    };
    let largest = |kind: &'static str| {
        of_kind(kind)
            .max_by_key(|path| path.metadata().unwrap().len())
            .unwrap()
    };
    let pack = largest("/packs/");
    let file = largest("/file-");
    let mark = of_kind("/full/").next_back().unwrap();
    let flipped = |path: &Path| {
        let mut bytes = std::fs::read(path).unwrap();
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
        Some(bytes)
    };
    let foreign = Some(std::fs::read(of_kind("/timelines/").next().unwrap()).unwrap());
    // The plan finds the first ones. The others show only when they are read.
    let faults = [
        (pack, None),
        (file, None),
        (pack, Some(vec![0; 9])),
        (mark, foreign),
        (pack, flipped(pack)),
        (file, flipped(file)),
    ];
    for (number, (path, bytes)) in faults.into_iter().enumerate() {
        let intact = std::fs::read(path).unwrap();
        let name = path.file_name().unwrap().to_str().unwrap();
        bytes
            .map_or_else(
                || std::fs::remove_file(path),
                |bytes| std::fs::write(path, bytes),
            )
            .unwrap();
        let mut body = as_copy(then, "books", "copy");
        body["index_settings"] = json!({"allocation.max_retries": 1});
        if number < 4 {
            refused(&node, 500, &body, name);
        } else {
            let failures = restored(&node, "failed", &body)["progress"]["failures"].take();
            assert!(
                failures[0]["reason"].as_str().unwrap().contains(name),
                "{name}: {failures}"
            );
            node.must(503, "GET", "/copy/_doc/20", None);
            node.must(200, "DELETE", "/copy", None);
        }
        std::fs::write(path, intact).unwrap();
    }
    restored(&node, "done", &as_copy(then, "books", "copy"));
    assert_same(&node.documents("copy"), &documents);
}

#[test]
fn nightly_a_restore_outlives_the_cluster_manager_that_began_it() {
    let store = Store::new();
    let original = node_with_repository(&store, "lost");
    index_with_base(&original, "books", 3, 16_000);
    let documents = original.documents("books");
    archived(&original);
    drop(original);

    let settings = store.node_settings();
    let mut cluster = TestCluster::start_with(
        NODE,
        "rebuilt",
        3,
        &settings.iter().map(String::as_str).collect::<Vec<_>>(),
    );
    store.register(cluster.any(), json!({"max_restore_bytes_per_sec": "60kb"}));
    let manager = cluster.manager();
    let begun = cluster.nodes[manager].must(
        200,
        "POST",
        RESTORE,
        Some(&json!({"at": "latest", "key": KEY})),
    );
    cluster.nodes[manager].kill();
    let witness = &cluster.nodes[(manager + 1) % 3];
    let target = format!("{ARCHIVE}/_restores/{}", begun["id"].as_str().unwrap());
    eventually(LIMIT, "the restore is done", || {
        if let Ok((200, counted)) = witness.client().json("GET", "/books/_count", None) {
            assert!(
                counted["count"] == documents.len() || counted["_shards"]["failed"] != 0,
                "a part passes for the whole: {counted}"
            );
        }
        witness
            .client()
            .json("GET", &target, None)
            .is_ok_and(|(_, progress)| progress["state"] == "done")
    });
    cluster.nodes[manager].restart();
    cluster.wait_for_green();
    assert_same(&cluster.any().documents("books"), &documents);
}
