//! What the command line makes of a response that fails, lacks a field, or never comes.

use super::{Ran, command, run};
use serde_json::{Value, json};
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};

/// Runs a command against a mock of an empty, green cluster, which gives this response to the paths
/// that contain `route`.
fn with_response(words: &str, route: &str, response: &(u16, Value)) -> Ran {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let empty = json!({
        "status": "green", "discovered_cluster_manager": true, "indices": {}, "groups": [], "promotions": [], "splits": [],
    });
    std::thread::scope(|scope| {
        scope.spawn(|| {
            for mut stream in listener.incoming().map(Result::unwrap) {
                let head: Vec<String> = BufReader::new(&stream)
                    .lines()
                    .map(Result::unwrap)
                    .take_while(|line| !line.is_empty())
                    .collect();
                let (status, body) = match head.first() {
                    None => return,
                    Some(line) if line.contains(route) => response.clone(),
                    Some(line) if line.contains("/_remote/") => (200, json!({})),
                    Some(line) if line.contains("/_protection/") => {
                        (200, json!({"status": "REPLICATION NOT IN PROGRESS"}))
                    }
                    Some(_) => (200, empty.clone()),
                };
                write!(
                    stream,
                    "HTTP/1.1 {status} Mock\r\nconnection: close\r\n\r\n{body}"
                )
                .unwrap();
            }
        });
        let ran = run(&mut command(&format!("{words} --url http://{address}")));
        // A connection without a request ends the mock.
        TcpStream::connect(address).unwrap();
        ran
    })
}

#[test]
fn ci_replication_that_cannot_be_read_is_not_healthy_unless_a_permission_is_lacking() {
    let error = json!({"error": {"type": "exception", "reason": "no"}});
    for route in [
        "_replication/_status",
        "_followers",
        "_group",
        "_promotions",
        "_protection",
    ] {
        for (response, code) in [
            ((403, error.clone()), 0),
            ((503, error.clone()), 3),
            ((400, error.clone()), 3),
            ((200, json!({})), 3),
        ] {
            let status = with_response("status --json", route, &response)
                .ends_with(code)
                .json();
            assert_eq!(
                [&status["healthy"], &status["replication"]["healthy"]],
                [code == 0; 2],
                "{route}: {status}"
            );
        }
    }
}

#[test]
fn ci_a_missing_field_is_an_error() {
    for words in [
        "dr status",
        "replication status",
        "replication readiness",
        "dr lost-writes",
        "replication operations",
        "dr undelete list",
        "dr drill list",
        "replication group show",
        "archive status",
        "archive timelines vault",
    ] {
        with_response(words, "/_plugins/", &(200, json!({})))
            .ends_with(1)
            .says(&["missing field"]);
    }
}

#[test]
fn ci_the_doctor_explains_a_node_that_hangs() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let words = format!(
        "doctor --timeout 200ms --url http://{}",
        listener.local_addr().unwrap()
    );
    run(&mut command(&words))
        .ends_with(3)
        .says(&["the node cannot be asked", "no answer within 200ms"]);
}
