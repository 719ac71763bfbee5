//! Password guessing: what an attacker can learn, and the effect on other users.

use super::{LIMIT, NODE, api, get, user};
use serde_json::json;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, eventually};

#[test]
fn ci_an_unknown_user_and_a_wrong_password_get_the_same_answer_for_the_same_work() {
    let node = TestNode::start_secured(
        NODE,
        "timing",
        &["plugins.security.sign_in.backoff_max=0ms"],
    );
    node.must(
        201,
        "PUT",
        &api("internalusers/old"),
        Some(&json!({"hash": super::files::BCRYPT_HASH})),
    );
    let clients = ["admin", "old", "nobody"].map(|name| node.client_as(name, "wrong"));
    let answers = clients
        .each_ref()
        .map(|client| get(client, "/"))
        .map(|response| (response.status, response.headers, response.body));
    let without_date = |headers: &[(String, String)]| {
        headers
            .iter()
            .filter(|(name, _)| name != "date")
            .cloned()
            .collect::<Vec<_>>()
    };
    for (status, headers, body) in &answers {
        assert_eq!(
            (*status, body.as_slice(), without_date(headers)),
            (401, b"Unauthorized".as_slice(), without_date(&answers[0].1))
        );
    }
    // The unit tests count the hashes. This shows that every kind of user gets there.
    let mut work = [Duration::ZERO; 3];
    while work.iter().sum::<Duration>() < Duration::from_secs(1) {
        for (client, work) in clients.iter().zip(&mut work) {
            let before = node.cpu_time();
            get(client, "/");
            *work += node.cpu_time() - before;
        }
    }
    assert!(
        work.iter()
            .all(|one| work.iter().all(|other| *one < 2 * *other)),
        "CPU time: {work:?}"
    );
}

#[test]
fn ci_others_sign_in_while_somebody_guesses() {
    let node = TestNode::start_secured(NODE, "guessing", &[]);
    let warm = node.client();
    let cold = user(&node, "ann", &["all_access"]);
    let guesser = node.client_as("admin", "wrong");
    let is_over = AtomicBool::new(false);
    let refused = AtomicU32::new(0);
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                // The count ends the guessing if the test fails.
                while !is_over.load(Ordering::Relaxed)
                    && refused.fetch_add(1, Ordering::Relaxed) < 200
                {
                    assert!(matches!(get(&guesser, "/").status, 401 | 429));
                }
            });
        }
        eventually(LIMIT, "the free guesses are used up", || {
            refused.load(Ordering::Relaxed) >= 20
        });
        assert_eq!(
            [&cold, &warm].map(|client| get(client, "/").status),
            [200, 200]
        );
        is_over.store(true, Ordering::Relaxed);
    });
}

#[test]
fn ci_the_body_of_an_unauthenticated_request_is_not_awaited() {
    let mut node = TestNode::new(
        NODE,
        "stranger",
        "stranger-1",
        vec!["plugins.security.ssl.http.enabled=false".into()],
    );
    node.secure();
    node.spawn();
    let address = node.url().split("://").last().unwrap().to_owned();
    let exchange = |head: &str| {
        let mut stream = TcpStream::connect(&address).ok()?;
        let mut answer = String::new();
        stream.set_read_timeout(Some(LIMIT)).ok()?;
        stream
            .write_all(format!("{head}\r\nhost: a\r\n\r\n").as_bytes())
            .ok()?;
        stream.read_to_string(&mut answer).ok().map(|_| answer)
    };
    eventually(LIMIT, "the node is ready", || {
        exchange("GET /_health/ready HTTP/1.0").is_some_and(|answer| answer.contains(" 200 "))
    });
    for (head, status) in [
        (
            "POST /_bulk HTTP/1.1\r\ncontent-length: 10000000\r\nexpect: 100-continue",
            401,
        ),
        ("POST /_bulk HTTP/1.1\r\ntransfer-encoding: chunked", 401),
        (
            "POST /_plugins/_security/health HTTP/1.1\r\ncontent-length: 10000000",
            413,
        ),
    ] {
        let answer = exchange(head).unwrap();
        assert!(
            answer.starts_with(&format!("HTTP/1.1 {status} "))
                && answer.contains("connection: close"),
            "{answer}"
        );
    }
}
