//! What a snapshot restores after the cut-over goes back, and no restore opens the cluster that
//! does not lead.

use super::old::Old;
use super::walk::migrate;
use super::{LIMIT, MIGRATION, create, node_beside, sources, write};
use serde_json::json;
use std::sync::mpsc;
use tandem_cluster_tests::process::{TestNode, eventually};
use tempfile::TempDir;

/// Starts an old cluster, and a node that has the repository `r`.
fn with_repository() -> (Old, TestNode, TempDir) {
    let old = Old::start();
    let folder = tempfile::tempdir().unwrap();
    let mut node = node_beside(&old, "");
    node.kill();
    node.configure([format!("path.repo={}", folder.path().display())]);
    node.restart();
    node.must(
        200,
        "PUT",
        "/_snapshot/r",
        Some(&json!({"type": "fs", "settings": {"location": "r"}})),
    );
    (old, node, folder)
}

fn snapshot(node: &TestNode, index: &str) {
    node.must(
        200,
        "PUT",
        &format!("/_snapshot/r/{index}?wait_for_completion=true"),
        Some(&json!({"indices": index})),
    );
}

fn restore(node: &TestNode, index: &str) {
    node.must(
        200,
        "POST",
        &format!("/_snapshot/r/{index}/_restore?wait_for_completion=true"),
        Some(&json!({"indices": index})),
    );
}

/// Takes a snapshot, pushes a write, and restores the snapshot in place.
fn undo_a_pushed_write(old: &Old, node: &TestNode, index: &str) {
    snapshot(node, index);
    node.must(
        201,
        "PUT",
        &format!("/{index}/_doc/undone"),
        Some(&json!({"n": 666})),
    );
    eventually(LIMIT, "the write is pushed", || {
        sources(&old.node, index).contains_key("undone")
    });
    node.must(200, "POST", &format!("/{index}/_close"), None);
    restore(node, index);
}

#[test]
fn ci_a_restore_in_place_ends_a_push() {
    const PUSH: &str = "/_plugins/_replication/a/_push";
    let (old, node, _folder) = with_repository();
    create(&node, "a", 1, 0);
    node.must(200, "PUT", PUSH, Some(&json!({"target_alias": "old"})));
    undo_a_pushed_write(&old, &node, "a");
    let status = node.must(200, "GET", PUSH, None);
    assert!(
        status["status"] == "PAUSED"
            && status["reason"]
                .to_string()
                .contains("restored from a snapshot"),
        "{status}"
    );
    assert!(
        node.must(400, "POST", &format!("{PUSH}/_resume"), None)
            .to_string()
            .contains("push to a new index")
    );
}

#[test]
fn ci_restored_indices_go_back_and_what_they_replace_is_kept() {
    let (old, node, _folder) = with_repository();
    for name in ["older", "own"] {
        create(&node, name, 1, 0);
        write(&node, name, 0..10, "here");
    }
    snapshot(&node, "older");
    node.must(200, "DELETE", "/older", None);
    for name in ["quiet", "written"] {
        create(&old.node, name, 1, 0);
        write(&old.node, name, 0..10, "first");
    }
    migrate(&node, 0, &["start", "--wait"]);
    migrate(&node, 0, &["cutover", "--yes"]);
    restore(&node, "older");
    undo_a_pushed_write(&old, &node, "quiet");
    undo_a_pushed_write(&old, &node, "written");
    node.must(201, "PUT", "/written/_doc/undone", Some(&json!({"n": 7})));
    migrate(&node, 0, &["rollback", "--yes"]);

    for name in ["older", "quiet", "written"] {
        assert_eq!(sources(&old.node, name), sources(&node, name), "{name}");
        old.node
            .must(201, "POST", &format!("/{name}/_doc"), Some(&json!({})));
        node.must(403, "POST", &format!("/{name}/_doc"), Some(&json!({})));
    }
    node.must(201, "POST", "/own/_doc", Some(&json!({})));
    let status = node.must(200, "GET", MIGRATION, None);
    let mut names = status["indices"]
        .as_array()
        .unwrap()
        .iter()
        .filter_map(|index| index["index"].as_str());
    let clone = names
        .find(|name| name.starts_with(".tandem-deleted-written-"))
        .expect("the status lists the clone");
    old.node.must(200, "POST", &format!("/{clone}/_open"), None);
    assert_eq!(sources(&old.node, clone)["undone"], json!({"n": 666}));
}

#[test]
fn nightly_restores_blocks_and_stale_copies_leave_the_writes_with_one_cluster() {
    let (old, node, _folder) = with_repository();
    let document = json!({});
    for name in ["a", "b", "frozen"] {
        create(&old.node, name, 1, 0);
        write(&old.node, name, 0..10, "first");
    }
    old.node.must(
        200,
        "PUT",
        "/a/_alias/w",
        Some(&json!({"is_write_index": true})),
    );
    migrate(&node, 0, &["start", "--wait"]);
    snapshot(&node, "a");
    migrate(&node, 0, &["cutover", "--yes"]);

    // The snapshot of the follower has the write alias off.
    node.must(200, "POST", "/a/_close", None);
    restore(&node, "a");
    node.must(201, "POST", "/w/_doc", Some(&document));

    // The old [b] seems restored in place: it has another history.
    let uuid_of_b = || {
        old.node
            .client()
            .json("GET", "/b/_settings", None)
            .unwrap()
            .1["b"]["settings"]["index"]["uuid"]
            .clone()
    };
    let uuid = uuid_of_b();
    let text = format!(r#""index.uuid":{uuid}"#).leak();
    old.replace(
        text,
        format!(r#""index.history.uuid":"other","index.uuid": {uuid}"#)
            .leak()
            .as_bytes(),
    );
    node.must(200, "PUT", "/frozen/_block/read_only", None);
    eventually(LIMIT, "the restored index gives way", || {
        uuid_of_b() != uuid
    });
    eventually(LIMIT, "the restore is named", || {
        node.must(200, "GET", MIGRATION, None)
            .to_string()
            .contains("was restored in place")
    });
    assert!(migrate(&node, 3, &["status"]).contains("was restored in place"));

    let client = node.client();
    let (noted, answers) = mpsc::channel();
    old.intercept(move |request| {
        let body = String::from_utf8_lossy(request.body.as_deref().unwrap_or_default());
        if request.target.ends_with("/_settings")
            && body.contains(r#""index.blocks.read_only":"true""#)
        {
            let close = client.json("POST", "/a/_close", None).unwrap().0;
            let _ = noted.send((
                close,
                client
                    .json(
                        "PUT",
                        "/a/_settings",
                        Some(&json!({"index.blocks.write": null})),
                    )
                    .unwrap()
                    .0,
            ));
        }
        None
    });
    migrate(&node, 0, &["rollback", "--yes"]);
    assert_eq!(
        answers.recv_timeout(LIMIT),
        Ok((403, 403)),
        "the rollback was disturbed"
    );
    old.intercept(|_| None);
    assert_eq!(sources(&old.node, "b"), sources(&node, "b"));
    old.node.must(201, "POST", "/w/_doc", Some(&document));
    old.node.must(403, "POST", "/frozen/_doc", Some(&document));
    node.must(
        200,
        "PUT",
        "/a/_settings",
        Some(&json!({"index.blocks.write": null})),
    );
    assert!(migrate(&node, 3, &["status"]).contains("its write block was lifted"));
    node.must(200, "PUT", "/a/_block/write", None);
    node.must(200, "POST", "/a/_close", None);
    node.must(
        403,
        "POST",
        "/_snapshot/r/a/_restore",
        Some(&json!({"indices": "a"})),
    );

    // So a snapshot from after the cut-over would restore it.
    old.node.must(
        200,
        "PUT",
        "/b/_settings",
        Some(&json!({"index.default_pipeline": "tandem-fence"})),
    );
    assert!(migrate(&node, 1, &["start"]).contains("it has the fence of a migration"));
    old.node.must(
        200,
        "PUT",
        "/b/_settings",
        Some(&json!({"index.default_pipeline": null})),
    );

    // The copies that the first wave does not select are retired, and hold no name against the
    // second.
    migrate(&node, 0, &["start", "a", "--wait"]);
    migrate(&node, 0, &["cutover", "--yes"]);
    migrate(&node, 0, &["finish", "--yes"]);
    write(&old.node, "b", 10..20, "late");
    migrate(&node, 0, &["start", "*", "--wait"]);
    eventually(LIMIT, "the stale copy is replaced", || {
        sources(&node, "b") == sources(&old.node, "b")
    });
}
