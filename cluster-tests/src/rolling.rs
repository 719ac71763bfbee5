//! A rolling restart while clients write and read.

use crate::client::Client;
use crate::cluster::TestCluster;
use crate::process::eventually;
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

const CLIENTS: usize = 4;
/// The number of searches after each write.
const SEARCHES: usize = 8;
/// Requests that must be answered between one node's return and the next one's stop.
const REQUESTS_BETWEEN: usize = 40;

/// Sends a request to one node and retries on the next if it fails, as the official clients do.
/// Later requests go to the node that answered.
fn send(
    clients: &[Client],
    at: &mut usize,
    method: &str,
    target: &str,
    body: Option<&Value>,
) -> Result<Value, String> {
    let mut failures = Vec::new();
    for _ in 0..2 {
        match clients[*at].json(method, target, body) {
            Ok((200 | 201, answer)) => return Ok(answer),
            other => failures.push(format!("{method} {target} at node {at}: {other:?}")),
        }
        *at = (*at + 1) % clients.len();
    }
    Err(failures.join("; then "))
}

/// Writes, reads and searches in a loop. Returns the number of written documents, and the failures.
fn work(
    urls: &[String],
    number: usize,
    stop: &AtomicBool,
    done: &AtomicUsize,
) -> (usize, Vec<String>) {
    let clients: Vec<Client> = urls.iter().map(|url| Client::new(url).unwrap()).collect();
    let mut at = number % urls.len();
    let mut written = 0;
    let mut failed = Vec::new();
    while !stop.load(Ordering::Relaxed) {
        let target = format!("/r/_doc/{number}-{written}");
        let outcomes = [
            send(
                &clients,
                &mut at,
                "PUT",
                &target,
                Some(&json!({"v": written})),
            ),
            send(&clients, &mut at, "GET", &target, None),
        ];
        written += 1;
        // The fetch phase may find that the copy of the query phase is gone.
        let searches = [
            "/r/_search?size=20",
            "/r/_search?q=v:1&sort=v:desc",
            "/r/_count",
        ]
        .iter()
        .cycle()
        .take(SEARCHES)
        .map(|search| send(&clients, &mut at, "GET", search, None));
        for outcome in outcomes.into_iter().chain(searches) {
            match outcome {
                Ok(answer) if answer["_shards"]["failed"].as_u64().unwrap_or(0) > 0 => {
                    failed.push(format!("a shard failed: {answer}"))
                }
                Ok(_) => {}
                Err(error) => failed.push(error),
            }
            done.fetch_add(1, Ordering::Relaxed);
        }
    }
    (written, failed)
}

/// Creates the index `r`, and restarts every node in turn, `rounds` times, while clients use it.
///
/// # Panics
/// When a request fails at two nodes, a node does not come back, or a document is lost.
pub fn restart_under_load(cluster: &mut TestCluster, rounds: usize) {
    cluster.any().must(
        200,
        "PUT",
        "/r",
        Some(&json!({"settings": {"number_of_shards": 2, "number_of_replicas": 1}, "mappings": {"properties": {"v": {"type": "long"}}}})),
    );
    cluster.wait_for_green();
    let urls: Vec<String> = cluster.nodes.iter().map(|node| node.url()).collect();
    let stop = Arc::new(AtomicBool::new(false));
    let done = Arc::new(AtomicUsize::new(0));
    let clients: Vec<_> = (0..CLIENTS)
        .map(|number| {
            let urls = urls.clone();
            let stop = Arc::clone(&stop);
            let done = Arc::clone(&done);
            std::thread::spawn(move || work(&urls, number, &stop, &done))
        })
        .collect();
    for round in 0..rounds {
        for node in 0..cluster.nodes.len() {
            let before = done.load(Ordering::Relaxed);
            eventually(Duration::from_secs(30), "requests are answered", || {
                done.load(Ordering::Relaxed) > before + REQUESTS_BETWEEN
            });
            let (code, _) = cluster.nodes[node].terminate();
            assert_eq!(code, Some(0), "round {round}, node {node}");
            cluster.nodes[node].spawn();
            let health = "/_cluster/health?wait_for_status=green&wait_for_nodes=3&timeout=1s";
            let client = cluster.nodes[node].client();
            eventually(
                Duration::from_secs(30),
                "the node is back and the cluster green",
                || {
                    client
                        .json("GET", health, None)
                        .is_ok_and(|(status, health)| status == 200 && health["timed_out"] == false)
                },
            );
        }
    }
    stop.store(true, Ordering::Relaxed);
    let mut total = 0;
    for client in clients {
        let (written, failed) = client.join().unwrap();
        assert!(
            failed.is_empty(),
            "{} requests failed: {}",
            failed.len(),
            failed[0]
        );
        total += written;
    }
    cluster.any().must(200, "POST", "/r/_refresh", None);
    let found = cluster.any().must(200, "GET", "/r/_count", None);
    assert_eq!(found["count"], total, "every document is there, once");
}

/// Creates the index `r`, and calls `restart` for each node in turn while clients use those of
/// `urls` that say they are ready. A client sends each request once.
///
/// # Panics
/// When a request fails, or a document is lost.
pub fn restart_behind_balancer(urls: &[String], mut restart: impl FnMut(usize)) {
    let clients: Vec<Client> = urls.iter().map(|url| Client::new(url).unwrap()).collect();
    let must = |method: &str, target: &str, body: Option<&Value>| match clients[0]
        .json(method, target, body)
    {
        Ok((200, answer)) => answer,
        other => panic!("{method} {target}: {other:?}"),
    };
    must(
        "PUT",
        "/r",
        Some(&json!({"settings": {"number_of_shards": 3, "number_of_replicas": 1}})),
    );
    must("GET", "/_cluster/health?wait_for_status=green", None);
    let stop = AtomicBool::new(false);
    let done = AtomicUsize::new(0);
    let (written, failed) = std::thread::scope(|scope| {
        let load = scope.spawn(|| work_where_ready(urls, &stop, &done));
        let restarted = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
            for (node, client) in clients.iter().enumerate() {
                let before = done.load(Ordering::Relaxed);
                eventually(Duration::from_secs(30), "requests are answered", || {
                    done.load(Ordering::Relaxed) > before + REQUESTS_BETWEEN
                });
                restart(node);
                eventually(
                    Duration::from_secs(60),
                    "the node is back and the cluster green",
                    || {
                        let health = format!(
                            "/_cluster/health?wait_for_status=green&wait_for_nodes={}&timeout=1s",
                            urls.len()
                        );
                        client
                            .json("GET", &health, None)
                            .is_ok_and(|(status, _)| status == 200)
                    },
                );
            }
        }));
        stop.store(true, Ordering::Relaxed);
        restarted.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        load.join().unwrap()
    });
    assert!(
        failed.is_empty(),
        "{} requests failed: {}",
        failed.len(),
        failed[0]
    );
    must("POST", "/r/_refresh", None);
    assert_eq!(
        must("GET", "/r/_count", None)["count"],
        written,
        "every document is there, once"
    );
}

/// Probes each node in turn, and writes to and searches one that is ready. Returns the number of
/// written documents, and the failures.
fn work_where_ready(
    urls: &[String],
    stop: &AtomicBool,
    done: &AtomicUsize,
) -> (usize, Vec<String>) {
    let clients: Vec<Client> = urls.iter().map(|url| Client::new(url).unwrap()).collect();
    let mut written = 0;
    let mut failed = Vec::new();
    for (client, url) in clients
        .iter()
        .zip(urls)
        .cycle()
        .take_while(|_| !stop.load(Ordering::Relaxed))
    {
        if !client
            .json("GET", "/_health/ready", None)
            .is_ok_and(|(status, _)| status == 200)
        {
            continue;
        }
        let document = format!("/r/_doc/{written}");
        let source = json!({"v": written});
        written += 1;
        for (method, target, body) in [
            ("PUT", document.as_str(), Some(&source)),
            ("GET", document.as_str(), None),
            ("GET", "/r/_search", None),
        ] {
            match client.json(method, target, body) {
                Ok((200 | 201, answer))
                    if method == "PUT"
                        || answer["_shards"]["failed"].as_u64().unwrap_or(0) == 0 => {}
                other => failed.push(format!("{method} {url}{target}: {other:?}")),
            }
            done.fetch_add(1, Ordering::Relaxed);
        }
    }
    (written, failed)
}
