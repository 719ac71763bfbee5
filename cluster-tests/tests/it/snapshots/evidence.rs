//! Nothing is removed from a repository, and no snapshot is called a success, without evidence from
//! the store.

use super::bucket::Bucket;
use super::cloud::{node_with_keys, register};
use super::{Store, create_index, restore, snapshot, write};
use serde_json::{Value, json};
use tandem_cluster_tests::process::{TestNode, assert_same};

const PAGE: &str = "<html><body>Back soon</body></html>";

/// Starts a node whose index `a` is in the snapshot `s` in a bucket.
fn with_snapshot(name: &str) -> (Bucket, TestNode) {
    let bucket = Bucket::start();
    let node = node_with_keys(name, &bucket);
    register(&node, 200, "s3", json!({}));
    create_index(&node, "a", 1, 0);
    write(&node, "a", 0..5, 100);
    snapshot(&node, "s", "a");
    (bucket, node)
}

#[track_caller]
fn fails(node: &TestNode, method: &str, target: &str, reason: &str) {
    let answer = node.must(500, method, target, None).to_string();
    assert!(answer.contains(reason), "{answer}");
}

#[test]
fn a_false_listing_hides_and_removes_no_snapshot() {
    let (bucket, node) = with_snapshot("false-listing");
    let before = bucket.keys();
    let both_fail = |reason: &str| {
        fails(&node, "POST", "/_snapshot/r/_cleanup", reason);
        fails(&node, "GET", "/_snapshot/r/_all", reason);
    };
    for (answer, reason) in [
        (PAGE, "not a listing"),
        (
            "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>",
            "no token",
        ),
        ("<ListBucketResult></ListBucketResult>", "is incomplete"),
    ] {
        let lists_catalog =
            |target: &str| target.contains("list-type") && target.contains("catalog");
        bucket
            .fail(move |request| lists_catalog(&request.target).then(|| (200, answer.to_owned())));
        both_fail(reason);
    }
    bucket.hide(Some(".manifest"));
    for status in [200, 404] {
        bucket.fail(move |request| {
            (!request.target.contains("list-type")).then(|| (status, PAGE.to_owned()))
        });
        both_fail("a web page");
    }
    for body in ["", "404 page not found", r#"{"message":"no route"}"#] {
        let reads_catalog =
            |target: &str| target.contains("catalog") && !target.contains("list-type");
        bucket.fail(move |request| reads_catalog(&request.target).then(|| (404, body.to_owned())));
        both_fail("does not say that the object is missing");
    }
    bucket.fail(|_| None);
    assert_eq!(bucket.keys(), before);

    // Now only its files tell of the snapshot.
    bucket.remove("tandem/catalog.list");
    fails(&node, "POST", "/_snapshot/r/_cleanup", "is incomplete");
    bucket.hide(None);
    assert_eq!(
        node.must(200, "POST", "/_snapshot/r/_cleanup", None)["results"]["deleted_blobs"],
        0
    );
    assert_eq!(restore(&node, "s", "b"), 0);
    assert_same(&node.documents("b"), &node.documents("a"));
}

#[test]
fn a_snapshot_fails_if_its_uploads_were_only_acknowledged() {
    let (bucket, node) = with_snapshot("swallowed");
    write(&node, "a", 5..9, 100);
    bucket.fail(|request| {
        (request.method == "PUT" && request.target.contains("/file-")).then(|| (200, String::new()))
    });
    fails(
        &node,
        "PUT",
        "/_snapshot/r/t?wait_for_completion=true",
        "the store does not have it",
    );
}

#[test]
fn an_archived_file_is_not_shared_with_a_new_snapshot_until_it_is_thawed() {
    let (bucket, node) = with_snapshot("archived");
    for (name, header) in [
        ("t", "x-amz-storage-class: GLACIER"),
        ("u", "x-amz-archive-status: DEEP_ARCHIVE_ACCESS"),
    ] {
        bucket.archive(header);
        snapshot(&node, name, "a");
        assert_eq!(
            node.must(200, "POST", &format!("/_snapshot/r/{name}/_verify"), None)["intact"],
            true
        );
    }
    let clone = node.must(
        500,
        "PUT",
        "/_snapshot/r/s/_clone/c",
        Some(&json!({"indices": "a"})),
    );
    assert!(clone.to_string().contains("archive class"), "{clone}");
    assert_eq!(
        node.must(200, "POST", "/_snapshot/r/s/_verify", None)["damaged"][0]["reason"],
        "it is in an archive class"
    );

    bucket.thaw();
    assert_eq!(
        node.must(200, "POST", "/_snapshot/r/s/_verify", None)["intact"],
        true
    );
    node.must(
        200,
        "PUT",
        "/_snapshot/r/s/_clone/d",
        Some(&json!({"indices": "a"})),
    );
}

/// Returns a node that was killed after it took the snapshot `s` of its index `a`.
fn killed_after_snapshot(store: &Store, name: &str) -> TestNode {
    let mut node = store.node(name);
    node.must(200, "PUT", "/_snapshot/r?verify=false", Some(&folder_r()));
    create_index(&node, "a", 1, 0);
    snapshot(&node, "s", "a");
    node.kill();
    node
}

fn folder_r() -> Value {
    json!({"type": "fs", "settings": {"location": "r"}})
}

#[track_caller]
fn assert_unmounted(node: &TestNode) {
    for (method, target) in [
        ("PUT", "t?wait_for_completion=true"),
        ("GET", "_all"),
        ("POST", "_verify"),
        ("POST", "_cleanup"),
    ] {
        fails(
            node,
            method,
            &format!("/_snapshot/r/{target}"),
            "mount its file system",
        );
    }
}

#[test]
fn the_folder_of_an_absent_mount_is_not_made_anew() {
    let store = Store::folder();
    let mut node = killed_after_snapshot(&store, "unmounted");
    let mount = store.folder.path().join("r");
    let away = store.folder.path().join("away");
    std::fs::rename(&mount, &away).unwrap();
    std::fs::create_dir(&mount).unwrap();
    node.restart();
    assert_unmounted(&node);
    node.must(500, "PUT", "/_snapshot/r", Some(&folder_r()));
    assert_eq!(mount.read_dir().unwrap().count(), 0);
    std::fs::create_dir(mount.join("tandem")).unwrap();
    fails(
        &node,
        "PUT",
        "/_snapshot/r/t?wait_for_completion=true",
        "has no catalog",
    );
    std::fs::remove_dir(mount.join("tandem")).unwrap();

    std::fs::rename(&away, &mount).unwrap();
    snapshot(&node, "t", "a");
    std::fs::remove_dir_all(&mount).unwrap();
    node.must(200, "DELETE", "/_snapshot/r", None);
    store.register(&node, json!({}));
    snapshot(&node, "s", "a");
}

#[test]
fn a_node_that_has_never_seen_a_used_folder_does_not_make_it_anew() {
    let store = Store::folder();
    let mut node = killed_after_snapshot(&store, "never-mounted");
    let mount = store.folder.path().join("r");
    std::fs::remove_dir_all(&mount).unwrap();
    // Without its marks it is like a node that has joined since.
    std::fs::remove_dir_all(node.data().join("repositories")).unwrap();
    node.restart();
    assert_unmounted(&node);
    node.must(500, "PUT", "/_snapshot/second", Some(&folder_r()));
    assert!(!mount.exists());
}
