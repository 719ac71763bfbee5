//! The objects of an archive: what they give away, and which of them a restore needs.

use super::to_a_time::{
    ARCHIVE, KEY, RESTORE, archived, as_copy, files_below, index_with_base, node_with_repository,
    refused, restored, start_archive,
};
use super::{LIMIT, Store, create_index, write};
use serde_json::json;
use std::path::PathBuf;
use tandem_cluster_tests::process::{assert_same, eventually};

/// Returns the objects whose path has `part`, oldest first.
fn objects(store: &Store, part: &str) -> Vec<PathBuf> {
    let mut files = files_below(&store.folder.path().join("r/tandem/archive"));
    files.retain(|path| {
        path.to_string_lossy().contains(part) && !path.to_string_lossy().contains(".part-")
    });
    files
}

#[test]
fn ci_encryption_stores_new_bases_that_only_the_key_restores() {
    let store = Store::folder();
    let node = node_with_repository(&store, "encrypted");
    index_with_base(&node, "books", 1, 8_000);
    let timeline = || {
        node.must(200, "GET", ARCHIVE, None)["timeline"]
            .as_str()
            .unwrap()
            .to_owned()
    };
    let plain = timeline();
    node.must(200, "PUT", ARCHIVE, Some(&json!({"encrypt": true})));
    archived(&node);
    write(&node, "books", 400..410, 32);
    let then = archived(&node);
    // A plain base lists its segments, and a plain pack has a Zstandard frame after its header.
    for (kind, sign) in [
        ("bases", b"\"segments\"".as_slice()),
        ("packs", b"TNDMPAK\x01\x28\xb5\x2f\xfd".as_slice()),
    ] {
        let is_readable = |timeline: &str| {
            let files = objects(&store, &format!("/{timeline}/{kind}/"));
            assert!(!files.is_empty(), "{kind}");
            files.iter().any(|path| {
                std::fs::read(path)
                    .unwrap()
                    .windows(sign.len())
                    .any(|window| window == sign)
            })
        };
        assert_eq!(
            (is_readable(&plain), is_readable(&timeline())),
            (true, false),
            "{kind}"
        );
    }
    let check = node.must(200, "POST", &format!("{ARCHIVE}/_check"), None);
    assert_eq!(check["passed"], true, "{check}");

    // The marks still say that they are encrypted.
    objects(&store, "/timelines/")
        .into_iter()
        .for_each(|record| std::fs::remove_file(record).unwrap());
    let empty = node_with_repository(&store, "empty");
    let mut body = as_copy(then, "books", "copy");
    refused(&empty, 400, &body, "is encrypted");
    refused(
        &empty,
        400,
        &json!({"at": then, "without_key": true}),
        "is encrypted",
    );
    body["key"] = KEY.replace('A', "E").into();
    refused(&empty, 400, &body, "does not open");
    body["key"] = KEY.into();
    let answer = restored(&empty, "done", &body);
    assert_same(&empty.documents("copy"), &node.documents("books"));
    assert!(
        !json!([
            answer,
            empty.must(200, "GET", "/_cluster/state", None),
            empty.log()
        ])
        .to_string()
        .contains(KEY)
    );
}

#[test]
fn ci_a_copy_without_its_record_and_its_newest_packs_names_the_last_whole_time() {
    let store = Store::folder();
    let node = node_with_repository(&store, "lagging");
    create_index(&node, "books", 1, 0);
    start_archive(&node);
    let write_marks = |numbers: std::ops::Range<u64>| {
        for number in numbers {
            write(&node, "books", number..number + 1, 32);
            archived(&node);
        }
    };
    write_marks(0..4);
    let documents = node.documents("books");
    let copied = objects(&store, "/packs/").len();
    write_marks(4..7);
    node.must(200, "DELETE", ARCHIVE, None);
    node.must(200, "DELETE", "/books", None);
    for lost in objects(&store, "/packs/")
        .into_iter()
        .skip(copied)
        .chain(objects(&store, "/timelines/"))
    {
        std::fs::remove_file(lost).unwrap();
    }
    let refusal = node.must(
        500,
        "POST",
        RESTORE,
        Some(&json!({"at": "latest", "indices": "books"})),
    );
    let reason = refusal["error"]["reason"].as_str().unwrap();
    let (_, rest) = reason
        .split_once("is missing; the last time that can be restored whole is [")
        .unwrap_or_else(|| panic!("{reason}"));
    restored(
        &node,
        "done",
        &json!({"at": rest.split(']').next(), "indices": "books"}),
    );
    assert_same(&node.documents("books"), &documents);
}

#[test]
fn ci_a_restore_reads_either_a_pack_index_or_its_marks() {
    let store = Store::folder();
    let node = node_with_repository(&store, "indexed");
    create_index(&node, "books", 2, 0);
    start_archive(&node);
    let mut written = 0;
    let mut write_until = |what: &str, part: &str, count: usize| {
        eventually(LIMIT, what, || {
            write(&node, "books", written..written + 3, 32);
            written += 3;
            archived(&node);
            objects(&store, part).len() >= count
        });
    };
    write_until("there are enough marks for an index", "/marks/", 17);
    // A full mark is due after half the retention, and a base only after all of it.
    let from = node.must(200, "GET", ARCHIVE, None)["restorable_from_millis"]
        .as_i64()
        .unwrap();
    let retention = 2 * (archived(&node) - from);
    node.must(
        200,
        "PUT",
        ARCHIVE,
        Some(&json!({"retention": format!("{retention}ms")})),
    );
    write_until("there is a pack index", ".index", 1);
    let then = archived(&node);
    node.must(200, "DELETE", ARCHIVE, None);

    let index = objects(&store, ".index").remove(0);
    let intact = std::fs::read(&index).unwrap();
    std::fs::write(&index, b"damaged").unwrap();
    restored(&node, "done", &as_copy(then, "books", "by-marks"));
    std::fs::write(&index, intact).unwrap();
    for mark in objects(&store, "/marks/")
        .iter()
        .filter(|mark| mark.file_name() < index.file_name())
        .rev()
        .take(15)
    {
        std::fs::remove_file(mark).unwrap();
    }
    restored(&node, "done", &as_copy(then, "books", "by-index"));
    for copy in ["by-marks", "by-index"] {
        assert_same(&node.documents(copy), &node.documents("books"));
    }
}
