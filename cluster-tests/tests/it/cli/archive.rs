//! `tandem archive`, the check of the archive, and what the doctor and the metrics say of it.

use super::{LIMIT, at, command, findings, follow_advice, run};
use crate::NODE;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use tandem_cluster_tests::process::{TestNode, eventually};

const API: &str = "/_plugins/_archive";

/// Starts a secured node whose repositories are in `folder`.
fn secured(folder: &Path, name: &str) -> TestNode {
    TestNode::start_secured(NODE, name, &[&format!("path.repo={}", folder.display())])
}

fn with_vault(node: TestNode) -> TestNode {
    at(&node, "snapshot repositories add vault vault").ends_with(0);
    node
}

/// Returns the files below `folder` whose path has `part`.
fn files(folder: &Path, part: &str) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let all = entries.flat_map(|path| {
        if path.is_dir() {
            files(&path, part)
        } else {
            vec![path]
        }
    });
    all.filter(|path| path.to_string_lossy().contains(part))
        .collect()
}

fn last_check(node: &TestNode) -> Value {
    node.must(200, "GET", API, None)["last_check"].take()
}

#[test]
fn an_archive_is_started_a_deletion_is_undone_and_empty_nodes_become_the_cluster() {
    let folder = tempfile::tempdir().unwrap();
    let node = with_vault(secured(folder.path(), "archived"));
    let key = folder.path().join("the.key");
    let start = format!(
        "archive start vault --interval 200ms --key-file {}",
        key.display()
    );
    node.must(201, "PUT", "/a/_doc/1", Some(&json!({"n": 1})));
    node.must(
        201,
        "PUT",
        "/_plugins/_security/api/internalusers/ann",
        Some(&json!({"password": "blue-Tulip-47-river"})),
    );
    at(&node, "archive status")
        .ends_with(3)
        .says(&["the archive is off"]);
    at(&node, &start.replacen("vault", "absent", 1))
        .ends_with(1)
        .says(&["snapshot repositories add"]);
    at(&node, &format!("{start} --dry-run"))
        .ends_with(0)
        .says(&["Write a new key", "every 200ms"]);
    assert!(!key.exists());
    at(&node, &start)
        .ends_with(0)
        .says(&["Keep it outside the cluster", "It can be restored from"]);
    let written = std::fs::read(&key).unwrap();
    at(&node, &start).ends_with(0);
    at(&node, &format!("{start} --retention 1h"))
        .ends_with(4)
        .says(&["Older times will be deleted"]);
    assert_eq!(std::fs::read(&key).unwrap(), written);
    assert_eq!(
        at(&node, "archive status --json").ends_with(0).json()["retention"],
        "7d"
    );
    at(&node, &format!("{start} --encrypt --dry-run"))
        .ends_with(0)
        .says(&["A lost key is a lost archive", "stay readable until"]);
    at(&node, "archive expire vault --retention 30d --yes")
        .ends_with(0)
        .says(&["The retention is 30 days", "Deleted 0 objects"]);
    at(&node, "archive remove-timeline vault absent --yes")
        .ends_with(1)
        .says(&["has no timeline"]);

    node.must(200, "DELETE", "/a", None);
    eventually(LIMIT, "the deletion is listed", || {
        at(&node, "archive deletions vault")
            .printed
            .contains("  index  ")
    });
    let undo = "archive restore vault --before-deletion --indices a";
    at(&node, undo).ends_with(4).says(&[
        "can be restored from",
        "1 index and 0 definitions",
        "in about",
    ]);
    node.must(404, "GET", "/a", None);
    at(&node, &format!("{undo} --yes"))
        .ends_with(0)
        .says(&["Restored to"]);
    node.must(201, "PUT", "/a/_doc/2", Some(&json!({"n": 2})));
    at(&node, "archive check")
        .ends_with(0)
        .says(&["1 shard with 2 documents"]);
    at(
        &node,
        "archive restore vault --at 2001-01-01T00:00:00Z --indices a --prefix old- --yes",
    )
    .ends_with(1)
    .says(&["cannot be reached"]);

    let copy = secured(folder.path(), "restored");
    let whole = format!(
        "archive restore ./vault --at latest --key-file {}",
        key.display()
    );
    at(&copy, "archive timelines ./vault")
        .ends_with(0)
        .says(&["archived", "live"]);
    at(&copy, "archive restore ./vault --at latest --yes")
        .ends_with(1)
        .says(&["--key-file"]);
    at(&copy, &format!("{whole} --dry-run"))
        .ends_with(0)
        .says(&["the whole cluster"]);
    assert_eq!(copy.must(200, "GET", "/_snapshot", None), json!({}));
    at(&copy, &format!("{whole} --yes"))
        .ends_with(0)
        .says(&["archive turn-on"]);
    let repositories = copy.must(200, "GET", "/_snapshot", None);
    assert!(
        ["archive-source", "vault"]
            .iter()
            .all(|name| repositories[*name]["settings"]["readonly"] == "true"),
        "{repositories}"
    );
    assert_eq!(
        copy.must(200, "GET", "/a/_doc/2", None)["_source"],
        json!({"n": 2})
    );
    copy.must(
        200,
        "GET",
        "/_plugins/_security/api/internalusers/ann",
        None,
    );
    assert_eq!(findings(&copy, "restored_cluster").len(), 1);
    at(&copy, "archive turn-on policies --yes")
        .ends_with(0)
        .says(&["Still off: repositories, notifications, connections"]);
    at(&copy, "archive turn-on --yes").ends_with(0);
    assert!(findings(&copy, "restored_cluster").is_empty());
    at(&copy, &start).ends_with(0);
    at(&copy, "archive deletions vault")
        .ends_with(0)
        .says(&["  index  "]);

    at(&node, "archive flush")
        .ends_with(0)
        .says(&["has all that was acknowledged"]);
    at(&node, "archive stop").ends_with(4);
    at(&node, "archive stop --yes").ends_with(0);
    at(&node, "archive check")
        .ends_with(1)
        .says(&["writes no archive"]);
    follow_advice(&node, &findings(&node, "archive_stopped")[0]["commands"][0]);
    at(&node, "archive status").ends_with(0);
}

#[test]
fn ci_a_check_names_a_damaged_or_missing_object_until_the_advice_is_followed() {
    let folder = tempfile::tempdir().unwrap();
    let node = with_vault(TestNode::start_with(
        NODE,
        "checked",
        &[&format!("path.repo={}", folder.path().display())],
    ));
    node.must(
        200,
        "PUT",
        "/a",
        Some(&json!({"settings": {"number_of_shards": 2, "number_of_replicas": 0}})),
    );
    let protect =
        run(command(&format!("protect {} --archive vault", node.url())).current_dir(folder.path()));
    protect
        .ends_with(0)
        .says(&["archived to vault", "tandem-archive.key"]);
    for id in 0..8 {
        node.must(
            201,
            "PUT",
            &format!("/a/_doc/{id}"),
            Some(&json!({"n": id})),
        );
    }
    node.must(200, "PUT", "/a/_doc/1", Some(&json!({"n": "10"})));
    node.must(200, "DELETE", "/a/_doc/2", None);
    node.must(200, "PUT", "/b", None);
    let report = at(&node, "archive check --json").ends_with(0).json();
    assert_eq!(
        (&report["shards"], &report["documents"]),
        (&json!(3), &json!(7)),
        "{report}"
    );
    assert!(!node.data().join("indices/archive-check").exists());
    assert!(node.scrape().contains("tandem_archive_check_failed 0\n"));
    at(&node, "archive check --indices absent")
        .ends_with(1)
        .says(&["absent"]);

    let pack = files(folder.path(), "/packs/").remove(0);
    let name = pack.file_name().unwrap().to_str().unwrap();
    let mut bytes = std::fs::read(&pack).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    std::fs::write(&pack, bytes).unwrap();
    at(&node, "archive check").ends_with(3).says(&[name]);
    // The shard that has failed is compared too.
    at(&node, "archive check --indices b")
        .ends_with(3)
        .says(&[name]);
    std::fs::remove_file(&pack).unwrap();
    at(&node, "archive check --indices b")
        .ends_with(3)
        .says(&[name, "is missing"]);
    at(&node, "archive status").ends_with(3).says(&[name]);
    assert!(node.scrape().contains("tandem_archive_check_failed 1\n"));

    follow_advice(
        &node,
        &findings(&node, "archive_check_failed")[0]["commands"][0],
    );
    at(&node, "archive start vault --check-every 1s").ends_with(0);
    eventually(LIMIT, "a scheduled check passes", || {
        last_check(&node)["problem"].is_null()
    });
    assert_eq!(last_check(&node)["documents"], 7);
    assert!(findings(&node, "archive_check_failed").is_empty());
    assert!(
        node.scrape()
            .contains("\ntandem_archive_restorable_age_seconds ")
    );

    node.must(200, "POST", "/b/_close", None);
    at(&node, "archive check --indices b")
        .ends_with(1)
        .says(&["index [b] is closed"]);
    at(&node, "archive start vault --check-every never").ends_with(0);
    std::fs::rename(folder.path().join("vault"), folder.path().join("lost")).unwrap();
    node.must(201, "PUT", "/a/_doc/9", Some(&json!({})));
    eventually(LIMIT, "the archive fails", || {
        node.must(200, "GET", API, None)["state"] == "failing"
    });
    let advice = at(&node, "archive status").ends_with(3).printed;
    let steps: Vec<&str> = advice
        .lines()
        .filter_map(|line| line.strip_prefix("  tandem "))
        .collect();
    assert_eq!(steps.len(), 4, "{advice}");
    for (step, code) in steps.into_iter().zip([3, 0, 0, 0]) {
        at(
            &node,
            &step
                .replace("LOCATION", "vault")
                .replace("archive stop", "archive stop --yes"),
        )
        .ends_with(code);
    }
    at(&node, "archive check").ends_with(0);
    at(&node, "archive status").ends_with(0);
}
