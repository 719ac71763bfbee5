//! A repository whose mount hangs. A named pipe in its catalog stands for that: opening it waits for a writer.

use super::bucket::Bucket;
use super::cloud::{self, node_with_keys, register};
use super::{LIMIT, Store, create_index, snapshot};
use serde_json::json;
use std::io::Write as _;
use std::net::TcpStream;
use tandem_cluster_tests::process::{TestNode, eventually};

fn hang(store: &Store) {
    let pipe = store.folder.path().join("r/tandem/catalog/hung.manifest");
    nix::unistd::mkfifo(&pipe, nix::sys::stat::Mode::S_IRWXU).unwrap();
}

/// Sends a request, and does not wait for its answer.
fn unanswered(node: &TestNode, target: &str) -> TcpStream {
    let mut socket = TcpStream::connect(node.url().trim_start_matches("http://")).unwrap();
    write!(socket, "GET {target} HTTP/1.1\r\nHost: localhost\r\n\r\n").unwrap();
    socket
}

#[test]
fn a_hung_mount_holds_up_only_its_own_repository() {
    let store = Store::folder();
    let mut node = store.node("hung-mount");
    store.register(&node, json!({}));
    create_index(&node, "a", 1, 0);
    snapshot(&node, "s", "a");
    hang(&store);
    // More than the blocking pool has threads for short work.
    let count = std::thread::available_parallelism().unwrap().get() + 20;
    let waiting: Vec<TcpStream> = (0..count).map(|_| unanswered(&node, "/_snapshot/r/_all")).collect();
    eventually(LIMIT, "all of them wait", || {
        node.must(200, "GET", "/_tasks", None).to_string().matches("cluster:admin/snapshot/get").count() == count
    });
    node.must(201, "PUT", "/b/_doc/1", Some(&json!({"n": 1})));
    node.must(200, "GET", "/b/_doc/1", None);
    node.must(200, "PUT", "/_snapshot/sound", Some(&json!({"type": "fs", "settings": {"location": "sound"}})));
    node.must(200, "PUT", "/_snapshot/sound/s?wait_for_completion=true", None);
    eventually(LIMIT, "the metrics tell them apart", || {
        let text = node.scrape();
        text.contains(r#"readable{repository="r"} 0"#) && text.contains(r#"tandem_snapshots{repository="sound",state="success"} 1"#)
    });
    drop(waiting);
    assert_eq!(node.terminate().0, Some(0));
}

#[test]
fn a_hung_file_of_credentials_holds_up_no_write() {
    for setting in ["credentials_file", "identity_token_file"] {
        let (bucket, folder) = (Bucket::start(), tempfile::tempdir().unwrap());
        let pipe = folder.path().join("pipe");
        nix::unistd::mkfifo(&pipe, nix::sys::stat::Mode::S_IRWXU).unwrap();
        let settings = [format!("endpoint={}", bucket.url()), format!("{setting}={}", pipe.display()), "role_arn=role".to_owned()];
        let settings = settings.iter().map(|setting| format!("s3.client.default.{setting}")).collect();
        let mut node = cloud::node("hung-credentials", &bucket, settings, &[]);
        node.must(200, "PUT", "/_snapshot/r?verify=false", Some(&json!({"type": "s3", "settings": {"bucket": "bucket"}})));
        let count = std::thread::available_parallelism().unwrap().get() + 20;
        let waiting: Vec<TcpStream> = (0..count).map(|_| unanswered(&node, "/_snapshot/r/_all")).collect();
        eventually(LIMIT, "all of them wait", || {
            node.must(200, "GET", "/_tasks", None).to_string().matches("cluster:admin/snapshot/get").count() == count
        });
        node.must(201, "PUT", "/b/_doc/1", Some(&json!({"n": 1})));
        node.must(200, "GET", "/b/_doc/1", None);
        drop(waiting);
        assert_eq!(node.terminate().0, Some(0));
    }
}

#[test]
fn a_scrape_calls_no_repository() {
    const SCRAPES: usize = 10;
    let bucket = Bucket::start();
    let node = node_with_keys("scraped", &bucket);
    register(&node, 200, "s3", json!({}));
    eventually(LIMIT, "the repository is listed", || node.scrape().contains(r#"readable{repository="r"} 1"#));
    bucket.seen();
    (0..SCRAPES).for_each(|_| drop(node.scrape()));
    // A listing in the background may fall among them.
    assert!(bucket.seen().len() < SCRAPES);
}
