//! Who can read a backup: encrypted snapshots, the modes of files, and the events of an archive.

use super::to_a_time::{
    ARCHIVE, KEY, PASSWORD, archived, files_below, node_with_repository, start_archive,
};
use super::{Store, renamed, restore, snapshot};
use crate::NODE;
use crate::cli::at;
use serde_json::json;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use tandem_cluster_tests::process::{TestNode, assert_same};

const SECRET: &str = "zq7marker4kx";

fn files_with_secret(folder: &Path) -> Vec<PathBuf> {
    let has_secret = |file: &PathBuf| {
        String::from_utf8_lossy(&fs::read(file).unwrap_or_default()).contains(SECRET)
    };
    files_below(folder).into_iter().filter(has_secret).collect()
}

fn is_open_to_others(path: &Path) -> bool {
    path.metadata().unwrap().permissions().mode() & 0o007 != 0
}

#[test]
fn snapshots_beside_an_encrypted_archive_are_encrypted() {
    let store = Store::folder();
    let node = node_with_repository(&store, "sealed");
    node.must(
        201,
        "PUT",
        "/a/_doc/1",
        Some(&json!({"id": 1, "text": SECRET})),
    );
    snapshot(&node, "plain", "a");
    assert!(!files_with_secret(store.folder.path()).is_empty());

    node.must(
        200,
        "PUT",
        ARCHIVE,
        Some(&json!({"repository": "r", "key": KEY, "encrypt": true, "check_every": "-1"})),
    );
    node.must(
        200,
        "PUT",
        "/_ingest/pipeline/p",
        Some(&json!({"processors": []})),
    );
    snapshot(&node, "first", "a");
    node.must(
        201,
        "PUT",
        "/a/_doc/2",
        Some(&json!({"id": 2, "text": SECRET})),
    );
    snapshot(&node, "second", "a");
    node.must(
        200,
        "PUT",
        "/_snapshot/r/second/_clone/clone",
        Some(&json!({"indices": "a"})),
    );
    assert_eq!(restore(&node, "plain", "from-plain"), 0);
    node.must(200, "DELETE", "/_snapshot/r/plain,second", None);
    node.must(200, "DELETE", ARCHIVE, None);
    assert_eq!(
        files_with_secret(store.folder.path()),
        Vec::<PathBuf>::new()
    );

    let other = store.node("other");
    store.register(&other, json!({"readonly": true}));
    let listed = other.must(200, "GET", "/_snapshot/r/clone", None);
    assert!(
        listed["snapshots"][0]["tandem"]["key_id"].is_string(),
        "{listed}"
    );
    let mut request = renamed("b");
    other.must(400, "POST", "/_snapshot/r/clone/_restore", Some(&request));
    request["key"] = KEY.replace('A', "E").into();
    other.must(400, "POST", "/_snapshot/r/clone/_restore", Some(&request));
    at(&other, "snapshot restore r clone")
        .ends_with(1)
        .says(&["--key-file"]);

    let key_file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&key_file, KEY).unwrap();
    at(
        &other,
        &format!(
            "snapshot restore r clone --key-file {}",
            key_file.path().display()
        ),
    )
    .ends_with(0);
    assert_same(&other.documents("a"), &node.documents("a"));
    let with_state = json!({"key": KEY, "indices": "-*", "include_global_state": true});
    other.must(
        200,
        "POST",
        "/_snapshot/r/first/_restore?wait_for_completion=true",
        Some(&with_state),
    );
    other.must(200, "GET", "/_ingest/pipeline/p", None);
    other.must(400, "POST", "/_snapshot/r/first/_verify", None);
    other.must(
        200,
        "POST",
        "/_snapshot/r/first/_verify",
        Some(&json!({"key": KEY})),
    );
    assert!(
        !other
            .must(200, "GET", "/_cluster/state", None)
            .to_string()
            .contains(KEY)
    );
}

#[test]
fn new_folders_are_closed_to_others_and_an_open_repository_stays_open() {
    let store = Store::folder();
    let node = node_with_repository(&store, "modes");
    node.must(201, "PUT", "/a/_doc/1", Some(&json!({})));
    snapshot(&node, "closed", "a");
    let repository = store.folder.path().join("r");
    let before = files_below(&repository);
    for path in [node.data(), repository.clone()].iter().chain(&before) {
        assert!(!is_open_to_others(path), "{}", path.display());
    }

    // As an earlier release has left it.
    for folder in before
        .iter()
        .flat_map(|file| file.ancestors().skip(1))
        .filter(|folder| folder.starts_with(&repository))
    {
        fs::set_permissions(folder, fs::Permissions::from_mode(0o755)).unwrap();
    }
    node.must(201, "PUT", "/b/_doc/1", Some(&json!({})));
    snapshot(&node, "open", "b");
    for file in files_below(&repository)
        .iter()
        .filter(|file| !before.contains(file))
    {
        assert!(
            is_open_to_others(file) && is_open_to_others(file.parent().unwrap()),
            "{}",
            file.display()
        );
    }
}

#[test]
fn events_name_only_the_indices_that_the_user_may_read() {
    let store = Store::folder();
    let node = TestNode::start_secured(NODE, "events", &[&store.node_settings()[0]]);
    store.register(&node, json!({}));
    let permission = json!({"index_patterns": ["mine"], "allowed_actions": ["read"]});
    let role = json!({"cluster_permissions": ["cluster:*"], "index_permissions": [permission]});
    node.must(
        201,
        "PUT",
        "/_plugins/_security/api/roles/watcher",
        Some(&role),
    );
    for name in ["ann", "payroll-clerk"] {
        let user = json!({"password": PASSWORD, "opendistro_security_roles": ["watcher"]});
        node.must(
            201,
            "PUT",
            &format!("/_plugins/_security/api/internalusers/{name}"),
            Some(&user),
        );
    }
    for index in ["mine", "payroll"] {
        node.must(
            201,
            "PUT",
            &format!("/{index}/_doc/1?refresh=true"),
            Some(&json!({})),
        );
    }
    start_archive(&node);
    archived(&node);

    node.must(200, "POST", "/mine,payroll/_delete_by_query?q=*", None);
    archived(&node);
    node.must(200, "DELETE", "/mine,payroll", None);
    node.must(
        200,
        "DELETE",
        "/_plugins/_security/api/internalusers/payroll-clerk",
        None,
    );
    archived(&node);
    let target = format!("{ARCHIVE}/_repository/r/_events");
    assert!(
        node.must(200, "GET", &target, None)
            .to_string()
            .contains("payroll")
    );
    let seen = node
        .client_as("ann", PASSWORD)
        .must(200, "GET", &target, None)
        .to_string();
    assert!(seen.contains("mine") && !seen.contains("payroll"), "{seen}");
}
