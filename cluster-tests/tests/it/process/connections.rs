//! Connections that send little or nothing leave room for others.

use crate::NODE;
use serde_json::json;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt as _;
use std::time::Duration;
use tandem_cluster_tests::process::TestNode;

fn connect(address: &str, sent: &str) -> TcpStream {
    let mut socket = TcpStream::connect(address.trim_start_matches("http://")).unwrap();
    socket.write_all(sent.as_bytes()).unwrap();
    socket
}

fn bulk_head(length: usize, more: &str) -> String {
    format!(
        "POST /_bulk HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: {length}\r\n{more}\r\n"
    )
}

#[test]
fn a_declared_body_holds_no_memory() {
    let node = TestNode::start_with(NODE, "declared", &["indexing_pressure.memory.limit=1mb"]);
    let mut stalled = connect(&node.url(), &bulk_head(1 << 20, "Expect: 100-continue\r\n"));
    stalled
        .read_exact(&mut [0; "HTTP/1.1 100 Continue\r\n\r\n".len()])
        .unwrap();
    stalled.write_all(b"{").unwrap();
    node.must(
        201,
        "PUT",
        "/a/_doc/1",
        Some(&json!({"text": "x".repeat(1_000)})),
    );
}

#[test]
fn ci_stalled_connections_leave_descriptors_for_shards_and_clients() {
    let folder = tempfile::tempdir().unwrap();
    let limited = folder.path().join("limited");
    // A child process writes it: a descriptor of this process could be inherited by another test's
    // fork, and make the file busy.
    let script = format!("#!/bin/sh\nulimit -n 256\nexec '{NODE}' \"$@\"\n");
    let written = std::process::Command::new("sh")
        .args(["-c", "printf %s \"$0\" >\"$1\"", &script])
        .arg(&limited)
        .status();
    assert!(written.unwrap().success());
    std::fs::set_permissions(&limited, std::fs::Permissions::from_mode(0o755)).unwrap();
    let node = TestNode::start(&limited, "stalled");
    // Less than the time after which a stalled connection is closed anyway.
    let client = node.client().with_silence_limit(Duration::from_secs(9));
    let url = node.url();
    let transport = node.seed();
    let body = bulk_head(100, "") + "{";
    let kinds = [
        (&url, ""),
        (&url, "GET / HT"),
        (&url, "GET / HTTP/1.1\r\n\r\n"),
        (&url, body.as_str()),
        (&transport, "PRI"),
    ];
    for (round, (address, sent)) in kinds.into_iter().enumerate() {
        let _stalled: Vec<TcpStream> = (0..270).map(|_| connect(address, sent)).collect();
        client.must(
            201,
            "PUT",
            &format!("/index-{round}/_doc/1?refresh"),
            Some(&json!({"round": round})),
        );
    }
    assert!(
        !node.log().contains("Too many open files"),
        "{}",
        node.log()
    );
}
