//! Password guessing: what an attacker can learn, and the effect on other users.

use super::{LIMIT, NODE, api, get, user};
use serde_json::json;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::{Duration, Instant};
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::process::{TestNode, eventually};

fn timed(client: &Client, status: u16) -> Duration {
    let start = Instant::now();
    assert_eq!(get(client, "/").status, status);
    start.elapsed()
}

#[test]
fn an_unknown_user_and_a_wrong_password_get_the_same_answer_at_the_same_speed() {
    let node = TestNode::start_secured(NODE, "timing", &["plugins.security.sign_in.backoff_max=0ms"]);
    node.must(201, "PUT", &api("internalusers/old"), Some(&json!({"hash": super::files::BCRYPT_HASH})));
    let clients = ["admin", "old", "nobody"].map(|name| node.client_as(name, "wrong"));
    let answers = clients.each_ref().map(|client| get(client, "/")).map(|response| (response.status, response.headers, response.body));
    let without_date = |headers: &[(String, String)]| headers.iter().filter(|(name, _)| name != "date").cloned().collect::<Vec<_>>();
    for (status, headers, body) in &answers {
        assert_eq!((*status, body.as_slice(), without_date(headers)), (401, b"Unauthorized".as_slice(), without_date(&answers[0].1)));
    }
    // A busy machine only adds time, so the fastest attempt of each kind shows the cost of the check.
    let rounds = if std::env::var("TANDEM_ROUNDS").is_ok_and(|rounds| rounds == "full") { 2_000 } else { 6 };
    let mut fastest = [Duration::MAX; 3];
    let is_even = |fastest: &[Duration; 3]| fastest.iter().all(|one| fastest.iter().all(|other| one.mul_f64(0.8) < *other));
    let mut round = || {
        fastest = std::array::from_fn(|at| fastest[at].min(timed(&clients[at], 401)));
        is_even(&fastest)
    };
    for _ in 0..rounds {
        round();
    }
    eventually(LIMIT, "the fastest refusals are within a fifth of each other", round);
}

#[test]
fn guessing_slows_the_guesser_and_nobody_else() {
    let node = TestNode::start_secured(NODE, "guessing", &[]);
    let (warm, cold, guesser) = (node.client(), user(&node, "ann", &["all_access"]), node.client_as("admin", "wrong"));
    let (is_over, refused) = (AtomicBool::new(false), AtomicU32::new(0));
    let start = Instant::now();
    let fastest = std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                while !is_over.load(Ordering::Relaxed) && start.elapsed() < LIMIT {
                    assert!(matches!(get(&guesser, "/").status, 401 | 429));
                    refused.fetch_add(1, Ordering::Relaxed);
                }
            });
        }
        eventually(LIMIT, "the free guesses are used up", || refused.load(Ordering::Relaxed) >= 20);
        timed(&cold, 200);
        let fastest = (0..20).map(|_| timed(&warm, 200)).min().unwrap();
        is_over.store(true, Ordering::Relaxed);
        fastest
    });
    // The pause is 5 ms for each failure after the tenth.
    let pause = Duration::from_millis(5) * (refused.into_inner() - 10);
    assert!(timed(&guesser, 401) > pause && fastest < pause, "{fastest:?} {pause:?}");
}

#[test]
fn the_body_of_an_unauthenticated_request_is_not_awaited() {
    let mut node = TestNode::new(NODE, "stranger", "stranger-1", vec!["plugins.security.ssl.http.enabled=false".into()]);
    node.secure();
    node.spawn();
    let address = node.url().split("://").last().unwrap().to_owned();
    let exchange = |head: &str| {
        let (mut stream, mut answer) = (TcpStream::connect(&address).ok()?, String::new());
        stream.set_read_timeout(Some(LIMIT)).ok()?;
        stream.write_all(format!("{head}\r\nhost: a\r\n\r\n").as_bytes()).ok()?;
        stream.read_to_string(&mut answer).ok().map(|_| answer)
    };
    eventually(LIMIT, "the node is ready", || exchange("GET /_health/ready HTTP/1.0").is_some_and(|answer| answer.contains(" 200 ")));
    for (head, status) in [
        ("POST /_bulk HTTP/1.1\r\ncontent-length: 10000000\r\nexpect: 100-continue", 401),
        ("POST /_bulk HTTP/1.1\r\ntransfer-encoding: chunked", 401),
        ("POST /_plugins/_security/health HTTP/1.1\r\ncontent-length: 10000000", 413),
    ] {
        let answer = exchange(head).unwrap();
        assert!(answer.starts_with(&format!("HTTP/1.1 {status} ")) && answer.contains("connection: close"), "{answer}");
    }
}
