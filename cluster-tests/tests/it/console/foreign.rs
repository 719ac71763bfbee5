//! A web page cannot reach a node that is open on loopback.

use super::{ELSEWHERE, send};
use crate::NODE;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use tandem_cluster_tests::client::Request;
use tandem_cluster_tests::process::TestNode;

/// Deletes the index `a` with a request that a browser sends without a preflight request.
const DELETION: &str = "/_aliases?source_content_type=application/json\
    &source=%7B%22actions%22:%5B%7B%22remove_index%22:%7B%22index%22:%22a%22%7D%7D%5D%7D";

/// Returns the whole answer to `GET /` under a host name.
fn under(node: &TestNode, host: &str) -> String {
    let mut socket = TcpStream::connect(node.url().trim_start_matches("http://")).unwrap();
    socket
        .write_all(
            &Request {
                method: "GET".into(),
                target: "/".into(),
                ..Request::default()
            }
            .message(host),
        )
        .unwrap();
    let mut answer = String::new();
    socket.read_to_string(&mut answer).unwrap();
    answer
}

fn answers_under(node: &TestNode, host: &str) -> bool {
    under(node, host).starts_with("HTTP/1.1 200")
}

#[test]
fn a_foreign_page_is_refused() {
    let node = TestNode::start(NODE, "foreign-page");
    let client = node.client();
    node.must(200, "PUT", "/a", None);
    for origin in [ELSEWHERE.1, "null", "http://127.0.0.1:1"] {
        let refused = send(&client, "POST", DELETION, &[("Origin", origin)]);
        assert!(
            refused.status == 403 && refused.text().contains("http.cors.allow-origin"),
            "{origin}: {}",
            refused.text()
        );
    }
    let loaded_as = |kind| {
        send(
            &client,
            "GET",
            "/a/_flush",
            &[("Sec-Fetch-Site", "cross-site"), ("Sec-Fetch-Dest", kind)],
        )
        .status
    };
    assert_eq!(
        ["image", "iframe", "empty", "document"].map(loaded_as),
        [403, 403, 403, 200]
    );
    assert_eq!(send(&client, "GET", "/a", &[ELSEWHERE]).status, 403);
    assert_eq!(
        send(
            &client,
            "GET",
            "/a",
            &[
                ("Origin", "chrome-extension://abc"),
                ("Sec-Fetch-Site", "none")
            ]
        )
        .status,
        200
    );
    assert_eq!(
        send(
            &client,
            "GET",
            "/a",
            &[
                ("Origin", "http://proxy.example"),
                ("X-Forwarded-Host", "proxy.example")
            ]
        )
        .status,
        200
    );
    assert_eq!(
        send(
            &client,
            "POST",
            DELETION,
            &[("Origin", node.url().as_str())]
        )
        .status,
        200
    );
    node.must(404, "GET", "/a", None);
}

#[test]
fn a_foreign_host_is_refused_unless_it_is_listed_also_in_the_folder_of_an_earlier_release() {
    let mut node = TestNode::start(NODE, "foreign-host");
    let machine = tandem_common::env::net::host_name().unwrap();
    for own in [
        "localhost:9200",
        "LOCALHOST.",
        "app.localhost",
        "127.0.0.1",
        "[::1]:9200",
        "10.0.0.1:80",
        machine.as_str(),
    ] {
        assert!(answers_under(&node, own), "{own}");
    }
    for foreign in [
        "search.example:9200",
        "localhost.example",
        "127.0.0.1.example",
        format!("{machine}.example").as_str(),
    ] {
        let answer = under(&node, foreign);
        assert!(
            answer.starts_with("HTTP/1.1 403") && answer.contains("http.allowed_hosts"),
            "{foreign}: {answer}"
        );
    }

    node.kill();
    std::fs::remove_file(node.data().join("CREATED")).unwrap();
    node.restart();
    assert!(!answers_under(&node, "search.example"));

    node.kill();
    node.configure(["http.allowed_hosts=*".to_owned()]);
    node.restart();
    assert!(answers_under(&node, "search.example"));
    assert_eq!(
        send(&node.client(), "POST", DELETION, &[ELSEWHERE]).status,
        403
    );
    assert_eq!(crate::cli::findings(&node, "any_host").len(), 1);

    node.kill();
    node.take_settings("http.allowed_hosts");
    node.configure(["http.allowed_hosts=search.example,*.corp.example".to_owned()]);
    node.restart();
    let hosts = [
        "search.example:80",
        "a.corp.example",
        "localhost",
        "other.example",
    ];
    assert_eq!(
        hosts.map(|host| answers_under(&node, host)),
        [true, true, true, false]
    );
    assert!(crate::cli::findings(&node, "any_host").is_empty());
}
