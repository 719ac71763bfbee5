//! Reindex from remote: from a secured node, and from a scripted server that misbehaves.

use super::{begin, ended, fill};
use crate::NODE;
use serde_json::{Value, json};
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;
use std::thread::JoinHandle;
use tandem_cluster_tests::process::{ADMIN_PASSWORD, TestNode};

fn from(host: &str, password: &str) -> Value {
    let remote = json!({"host": host, "username": "admin", "password": password});
    json!({"source": {"index": "from", "size": 4, "query": {"range": {"n": {"gte": 1}}}, "remote": remote}, "dest": {"index": "to"}})
}

#[test]
fn ci_documents_come_over_tls_from_an_allowed_server_and_its_password_is_shown_nowhere() {
    let old = TestNode::start_secured(NODE, "reindex-old", &[]);
    fill(&old, "from", 10);
    let allowed = format!(
        "reindex.remote.allowlist={}",
        old.url().trim_start_matches("https://")
    );
    let trusted = format!(
        "reindex.ssl.certificate_authorities={}",
        old.ca_file().display()
    );
    let new = TestNode::start_with(NODE, "reindex-new", &[&allowed, &trusted]);

    let result = ended(
        &new,
        &begin(&new, "refresh", &from(&old.url(), ADMIN_PASSWORD)),
    );
    assert_eq!(
        (
            &result["response"]["created"],
            &result["response"]["batches"]
        ),
        (&json!(9), &json!(3)),
        "{result}"
    );
    assert_eq!(
        new.must(200, "GET", "/to/_source/7", None),
        json!({"n": 7, "secret": "s7"})
    );
    assert_eq!(
        old.must(200, "GET", "/from/_stats/search", None)["_all"]["total"]["search"]["scroll_current"],
        0
    );
    assert!(
        result.to_string().contains("password=<<>>")
            && !format!("{result}{}", new.log()).contains(ADMIN_PASSWORD)
    );

    assert_eq!(
        new.must(401, "POST", "/_reindex", Some(&from(&old.url(), "wrong")))["error"]["type"],
        "status_exception"
    );
    let refused = new.must(400, "POST", "/_reindex", Some(&from(&new.url(), "any")));
    assert!(
        refused["error"]["reason"]
            .as_str()
            .unwrap()
            .ends_with("not allowlisted in reindex.remote.allowlist"),
        "{refused}"
    );
}

/// Answers successive requests with these statuses and bodies. Returns the request line and body of
/// each. Status 0 breaks the connection.
fn serve(listener: &TcpListener, answers: Vec<(u16, Value)>) -> JoinHandle<Vec<String>> {
    let listener = listener.try_clone().unwrap();
    let exchange = move |(status, answer): (u16, Value)| {
        let mut socket = BufReader::new(listener.accept().unwrap().0);
        let head: Vec<String> = socket
            .by_ref()
            .lines()
            .map(Result::unwrap)
            .take_while(|line| !line.is_empty())
            .collect();
        let length = head
            .iter()
            .find_map(|line| line.strip_prefix("content-length: "))
            .map_or(0, |length| length.parse().unwrap());
        let mut body = vec![0; length];
        socket.read_exact(&mut body).unwrap();
        let answer = answer.to_string();
        let headers = format!(
            "location: /elsewhere\r\nconnection: close\r\ncontent-length: {}",
            answer.len()
        );
        if status != 0 {
            write!(
                socket.get_mut(),
                "HTTP/1.1 {status} X\r\n{headers}\r\n\r\n{answer}"
            )
            .unwrap();
        }
        format!(
            "{} {}",
            head[0].trim_end_matches(" HTTP/1.1"),
            String::from_utf8(body).unwrap()
        )
    };
    std::thread::spawn(move || answers.into_iter().map(exchange).collect())
}

#[test]
fn ci_an_old_or_unreliable_server_is_read_whole_or_the_task_fails() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let settings = [
        &*format!("reindex.remote.whitelist={address}"),
        "reindex.remote.retry.initial_backoff=1ms",
    ]
    .map(str::to_owned);
    let node = TestNode::start_with(
        NODE,
        "reindex-scripted",
        &settings.each_ref().map(String::as_str),
    );
    let request = from(&format!("http://{address}/es"), "hunter2");
    let version = |number: &str| (200, json!({"version": {"number": number}}));
    let page = |total: Value, hits: Value| {
        (
            200,
            json!({"_scroll_id": "id", "hits": {"total": total, "hits": hits}}),
        )
    };
    let hit = json!([{"_index": "from", "_type": "t", "_id": "1", "fields": {"_routing": "r"}, "_source": {"n": 1}}]);

    let answers = vec![
        version("1.7.6"),
        page(json!(1), hit.clone()),
        (429, json!({})),
        page(json!(1), json!([])),
        (200, json!({})),
    ];
    let server = serve(&listener, answers);
    let response = node.must(200, "POST", "/_reindex", Some(&request));
    assert_eq!(
        (&response["created"], &response["retries"]["search"]),
        (&json!(1), &json!(1)),
        "{response}"
    );
    assert_eq!(
        node.must(200, "GET", "/to/_doc/1?routing=r", None)["_routing"],
        "r"
    );
    let seen = server.join().unwrap();
    assert!(
        seen[1].starts_with("POST /es/from/_search?scroll="),
        "{seen:?}"
    );
    assert_eq!(
        seen[3..],
        [
            "POST /es/_search/scroll?scroll=301s id",
            "DELETE /es/_search/scroll id"
        ]
    );

    let fault = |status: u16| (status, json!({}));
    let first = page(json!(1), hit.clone());
    let last = page(json!(1), json!([]));
    let answers = vec![
        fault(0),
        fault(503),
        version("9.2.1"),
        fault(502),
        first.clone(),
        fault(504),
        fault(0),
        last,
        fault(200),
    ];
    let server = serve(&listener, answers);
    assert_eq!(
        node.must(200, "POST", "/_reindex", Some(&request))["retries"]["search"],
        5
    );
    assert!(server.join().unwrap()[4].contains(r#""_source":{"exclude_vectors":false}"#));

    let server = serve(
        &listener,
        vec![
            version("3.8.0"),
            first.clone(),
            page(json!(1), json!([])),
            fault(200),
        ],
    );
    node.must(200, "POST", "/_reindex", Some(&request));
    assert!(server.join().unwrap()[1].contains(r#""_source":true"#));

    // With `max_docs`, the page that a repeated request may skip would not be missed.
    let server = serve(
        &listener,
        vec![version("9.1.0"), first, fault(504), fault(200)],
    );
    let mut limited = request.clone();
    limited["max_docs"] = 50.into();
    node.must(504, "POST", "/_reindex", Some(&limited));
    assert!(!server.join().unwrap()[1].contains("exclude_vectors"));

    let short = vec![
        version("8.15.0"),
        page(json!({"value": 2}), hit),
        fault(0),
        page(json!({"value": 2}), json!([])),
        (200, json!({})),
    ];
    for (answers, status, reason) in [
        (
            short,
            500,
            "the remote scroll ended with [1] documents missing",
        ),
        (
            vec![(302, json!({}))],
            500,
            "the remote server answered with the status [302]",
        ),
        (
            vec![(400, json!("no hunter2 here"))],
            400,
            "body=\"no <<>> here\"",
        ),
        (
            vec![version("7.10.2"), (200, json!("hello"))],
            500,
            "Error parsing the response, remote is likely not an OpenSearch instance",
        ),
    ] {
        let server = serve(&listener, answers);
        assert_eq!(
            node.must(status, "POST", "/_reindex", Some(&request))["error"]["reason"],
            reason
        );
        server.join().unwrap();
    }
}

#[test]
fn a_server_that_hides_its_version_is_asked_for_vectors() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let node = TestNode::start_with(
        NODE,
        "reindex-unknown",
        &[&format!("reindex.remote.allowlist={address}")],
    );
    let request = from(&format!("http://{address}"), "hunter2");
    let empty = (200, json!({"hits": {"total": 0, "hits": []}}));

    let server = serve(&listener, vec![(403, json!({})), empty.clone()]);
    node.must(200, "POST", "/_reindex", Some(&request));
    assert!(server.join().unwrap()[1].contains(r#""_source":{"exclude_vectors":false}"#));

    let server = serve(&listener, vec![(403, json!({})), (400, json!({})), empty]);
    node.must(200, "POST", "/_reindex", Some(&request));
    assert!(server.join().unwrap()[2].contains(r#""_source":true"#));
}
