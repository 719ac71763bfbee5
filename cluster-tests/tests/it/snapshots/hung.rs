//! A repository whose mount hangs.

use super::bucket::Bucket;
use super::cloud::{self, node_with_keys, register};
use super::{LIMIT, Store, create_index, snapshot};
use serde_json::json;
use std::io::Write as _;
use std::net::TcpStream;
use tandem_cluster_tests::process::{TestNode, eventually, make_hung_file};

/// Sends a request, and does not wait for its answer.
fn unanswered(node: &TestNode, target: &str) -> TcpStream {
    let mut socket = TcpStream::connect(node.url().trim_start_matches("http://")).unwrap();
    write!(socket, "GET {target} HTTP/1.1\r\nHost: localhost\r\n\r\n").unwrap();
    socket
}

/// Lists repositories that hang, and asserts that a write and a get pass meanwhile. Returns the
/// listings, which still wait.
fn write_while_listing(node: &TestNode, repositories: &[&str]) -> Vec<TcpStream> {
    // More than the blocking pool has threads for short work, and more than one repository may
    // have.
    let count = std::thread::available_parallelism().unwrap().get() + 8;
    let names = repositories
        .iter()
        .flat_map(|name| std::iter::repeat_n(name, count));
    let waiting: Vec<TcpStream> = names
        .map(|name| unanswered(node, &format!("/_snapshot/{name}/_all")))
        .collect();
    eventually(LIMIT, "all of them wait", || {
        node.must(200, "GET", "/_tasks", None)
            .to_string()
            .matches("cluster:admin/snapshot/get")
            .count()
            == waiting.len()
    });
    node.must(201, "PUT", "/b/_doc/1", Some(&json!({"n": 1})));
    node.must(200, "GET", "/b/_doc/1", None);
    waiting
}

#[test]
fn ci_a_hung_mount_holds_up_only_its_own_repository() {
    let store = Store::folder();
    let mut node = store.node("hung-mount");
    create_index(&node, "a", 1, 0);
    let hung = ["r", "r2", "r3", "r4", "r5", "r6", "r7", "r8", "r9"];
    for name in hung {
        node.must(
            200,
            "PUT",
            &format!("/_snapshot/{name}"),
            Some(&json!({"type": "fs", "settings": {"location": name}})),
        );
    }
    snapshot(&node, "s", "a");
    for name in hung {
        let catalog = store.folder.path().join(name).join("tandem/catalog");
        std::fs::create_dir_all(&catalog).unwrap();
        make_hung_file(&catalog.join("hung.manifest"));
    }
    let waiting = write_while_listing(&node, &hung);
    node.must(
        200,
        "PUT",
        "/_snapshot/sound",
        Some(&json!({"type": "fs", "settings": {"location": "sound"}})),
    );
    node.must(
        200,
        "PUT",
        "/_snapshot/sound/s?wait_for_completion=true",
        None,
    );
    eventually(LIMIT, "the metrics tell them apart", || {
        let text = node.scrape();
        text.contains(r#"readable{repository="r"} 0"#)
            && text.contains(r#"tandem_snapshots{repository="sound",state="success"} 1"#)
    });
    drop(waiting);
    assert_eq!(node.terminate().0, Some(0));
}

#[test]
fn ci_a_hung_file_of_credentials_holds_up_no_write() {
    for setting in ["credentials_file", "identity_token_file"] {
        let bucket = Bucket::start();
        let folder = tempfile::tempdir().unwrap();
        let pipe = folder.path().join("pipe");
        make_hung_file(&pipe);
        let settings = [
            format!("endpoint={}", bucket.url()),
            format!("{setting}={}", pipe.display()),
            "role_arn=role".to_owned(),
        ];
        let settings = settings
            .iter()
            .map(|setting| format!("s3.client.default.{setting}"))
            .collect();
        let mut node = cloud::node("hung-credentials", &bucket, settings, &[]);
        node.must(
            200,
            "PUT",
            "/_snapshot/r?verify=false",
            Some(&json!({"type": "s3", "settings": {"bucket": "bucket"}})),
        );
        drop(write_while_listing(&node, &["r"]));
        assert_eq!(node.terminate().0, Some(0));
    }
}

#[test]
fn ci_a_scrape_calls_no_repository() {
    const SCRAPES: usize = 10;
    let bucket = Bucket::start();
    let node = node_with_keys("scraped", &bucket);
    register(&node, 200, "s3", json!({}));
    eventually(LIMIT, "the repository is listed", || {
        node.scrape().contains(r#"readable{repository="r"} 1"#)
    });
    bucket.seen();
    (0..SCRAPES).for_each(|_| drop(node.scrape()));
    // A listing in the background may fall among them.
    assert!(bucket.seen().len() < SCRAPES);
}
