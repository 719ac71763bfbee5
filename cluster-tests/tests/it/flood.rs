//! Requests beyond the indexing pressure limit are refused at once, and acknowledged writes are
//! kept.

use crate::NODE;
use procfs_core::FromRead as _;
use procfs_core::process::Status;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::io::{self, Read as _, Write as _};
use std::net::TcpStream;
use std::sync::{Arc, Barrier};
use std::thread;
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, eventually};

/// The memory limit for all writes in flight.
const WRITES_LIMIT_BYTES: usize = 4 << 20;
/// The size of one bulk, in documents and bytes. The 32 bulks together exceed the limit tenfold.
const DOCUMENTS: usize = 10;
const DOCUMENT_BYTES: usize = 128 << 10;
const CONNECTIONS: usize = 40;
/// The allowed growth of the process: a few copies of the admitted bodies, the indexing buffer and
/// the allocator's slack. Without the limit, one copy of all bodies would exceed it.
const GROWTH_BYTES_MAX: u64 = 40 << 20;

/// A bulk request of which the first half of the body can be sent before the rest.
struct HalfSent {
    stream: TcpStream,
    rest: Vec<u8>,
}

fn bulk(ids: impl Iterator<Item = String>) -> Vec<u8> {
    let text = "x".repeat(DOCUMENT_BYTES);
    ids.map(|id| {
        format!("{{\"index\":{{\"_id\":\"{id}\"}}}}\n{{\"id\":\"{id}\",\"t\":\"{text}\"}}\n")
    })
    .collect::<String>()
    .into_bytes()
}

fn half_sent(node: &TestNode, body: &[u8]) -> io::Result<HalfSent> {
    let address = node.url().trim_start_matches("http://").to_owned();
    let mut stream = TcpStream::connect(&address)?;
    stream.set_read_timeout(Some(Duration::from_secs(60)))?;
    let head = format!(
        "POST /flood/_bulk HTTP/1.1\r\nHost: {address}\r\nContent-Type: application/x-ndjson\r\nConnection: close\r\nContent-Length: {}\r\n\r\n",
        body.len()
    );
    let (first, rest) = body.split_at(body.len() / 2);
    stream.write_all(head.as_bytes())?;
    stream.write_all(first)?;
    Ok(HalfSent {
        stream,
        rest: rest.to_vec(),
    })
}

impl HalfSent {
    /// Sends the rest and reads the whole answer as text.
    fn finish(mut self) -> io::Result<String> {
        self.stream.write_all(&self.rest)?;
        let mut answer = String::new();
        self.stream.read_to_string(&mut answer)?;
        Ok(answer)
    }
}

/// Returns the resident memory of the process.
fn resident_bytes(node: &TestNode) -> u64 {
    let status = Status::from_file(format!("/proc/{}/status", node.process_id().unwrap())).unwrap();
    status.vmhwm.unwrap() << 10
}

/// The ids of a bulk that were acknowledged.
fn acknowledged(answer: &str) -> Vec<String> {
    let body: Value = serde_json::from_str(answer.split_once("\r\n\r\n").unwrap().1).unwrap();
    let items = body["items"].as_array().unwrap();
    let kept = items.iter().filter(|item| item["index"]["status"] == 201);
    kept.map(|item| item["index"]["_id"].as_str().unwrap().to_owned())
        .collect()
}

#[test]
fn ci_a_flood_of_writes_is_refused_in_part_and_loses_nothing_that_was_acknowledged() {
    let limit = format!("indexing_pressure.memory.limit={WRITES_LIMIT_BYTES}b");
    let node = TestNode::start_with(
        NODE,
        "flood",
        &[&limit, "indices.memory.index_buffer_size=8mb"],
    );
    let mapping = json!({
        "settings": {"number_of_replicas": 0},
        "mappings": {"properties": {"id": {"type": "keyword"}, "t": {"type": "keyword", "index": false, "doc_values": false}}}
    });
    node.must(200, "PUT", "/flood", Some(&mapping));
    // Warm up, so that one-time allocations are not measured.
    let warm = half_sent(&node, &bulk((0..DOCUMENTS).map(|n| format!("warm-{n}"))))
        .unwrap()
        .finish()
        .unwrap();
    let mut expected: BTreeSet<String> = acknowledged(&warm).into_iter().collect();
    assert_eq!(expected.len(), DOCUMENTS, "{warm}");
    let before = resident_bytes(&node);

    // Every connection has sent half of its bulk before one of them sends the rest.
    let together = Arc::new(Barrier::new(CONNECTIONS));
    let answers: Vec<io::Result<String>> = thread::scope(|scope| {
        let running: Vec<_> = (0..CONNECTIONS)
            .map(|connection| {
                let node = &node;
                let together = Arc::clone(&together);
                scope.spawn(move || {
                    let body = bulk((0..DOCUMENTS).map(|n| format!("{connection}-{n}")));
                    let half = half_sent(node, &body);
                    together.wait();
                    half?.finish()
                })
            })
            .collect();
        running
            .into_iter()
            .map(|thread| thread.join().unwrap())
            .collect()
    });
    let grown = resident_bytes(&node) - before;

    let mut taken = 0;
    let mut refused = 0;
    for answer in answers.into_iter().map(Result::unwrap) {
        let head = answer.split_once("\r\n\r\n").unwrap().0.to_lowercase();
        if head.starts_with("http/1.1 429") {
            assert!(head.contains("retry-after: 1"), "{head}");
            assert!(
                answer.contains("rejected execution of coordinating operation"),
                "{answer}"
            );
            refused += 1;
        } else {
            taken += 1;
            expected.extend(acknowledged(&answer));
        }
    }
    assert!(refused > 0 && taken > 0, "{refused} refused, {taken} taken");
    assert!(
        grown < GROWTH_BYTES_MAX,
        "the process grew by {} MiB",
        grown >> 20
    );

    // The memory is released, so a retry succeeds.
    eventually(Duration::from_secs(10), "a bulk is taken again", || {
        let again = half_sent(&node, &bulk(std::iter::once("again".to_owned())))
            .and_then(HalfSent::finish)
            .unwrap_or_default();
        again.starts_with("HTTP/1.1 200") && {
            !acknowledged(&again).is_empty() || again.contains("\"status\":200")
        }
    });
    expected.insert("again".to_owned());
    let found: BTreeSet<String> = node
        .documents("flood")
        .into_iter()
        .map(|(id, _)| id)
        .collect();
    assert!(
        expected.is_subset(&found),
        "lost: {:?}",
        expected.difference(&found).collect::<Vec<_>>()
    );
}

/// The memory limit for all aggregations.
const AGGREGATIONS_LIMIT_BYTES: u64 = 8 << 20;

#[test]
fn ci_aggregations_over_the_memory_limit_are_rejected_while_other_searches_are_served() {
    let limit = format!("indices.breaker.request.limit={AGGREGATIONS_LIMIT_BYTES}b");
    let node = TestNode::start_with(
        NODE,
        "aggregated",
        &[&limit, "indices.memory.index_buffer_size=8mb"],
    );
    for part in 0..4 {
        let line = |n: u32| {
            format!(
                "{{\"index\":{{}}}}\n{{\"id\":\"{part}-{n}\",\"group\":{},\"text\":\"{}\"}}\n",
                n % 100,
                "x".repeat(50)
            )
        };
        node.bulk("a", &(0..5_000).map(line).collect::<String>())
            .unwrap();
    }
    node.must(200, "POST", "/a/_refresh", None);
    let before = resident_bytes(&node);
    let heavy = [
        json!({"terms": {"field": "id.keyword", "size": 60_000}}),
        json!({"terms": {"field": "id.keyword", "size": 10, "order": {"p.50": "desc"}}, "aggs": {"p": {"percentiles": {"field": "group", "percents": [50]}}}}),
        json!({"terms": {"field": "id.keyword", "size": 20_000}, "aggs": {"h": {"top_hits": {"size": 3}}}}),
        json!({"composite": {"size": 20_000, "sources": [{"a": {"terms": {"field": "id.keyword"}}}]}, "aggs": {"s": {"stats": {"field": "group"}}}}),
    ];
    let ask = |aggregation: &Value| {
        let body = json!({"size": 0, "aggs": {"a": aggregation}});
        let (status, answer) = node
            .client()
            .json("POST", "/a/_search?request_cache=false", Some(&body))
            .unwrap();
        assert!(
            status == 200 || answer.to_string().contains("circuit_breaking_exception"),
            "{status}: {answer}"
        );
        usize::from(status == 429)
    };
    let refused: usize = thread::scope(|scope| {
        let running: Vec<_> = (0..20)
            .map(|client| {
                scope.spawn({
                    let ask = &ask;
                    let aggregation = &heavy[client % heavy.len()];
                    move || ask(aggregation)
                })
            })
            .collect();
        for _ in 0..20 {
            node.must(
                200,
                "POST",
                "/a/_search",
                Some(&json!({"query": {"term": {"group": 7}}})),
            );
        }
        running
            .into_iter()
            .map(|thread| thread.join().unwrap())
            .sum()
    });
    let grown = resident_bytes(&node) - before;
    assert!(refused > 0, "nothing was too much");
    assert!(
        grown < 16 * AGGREGATIONS_LIMIT_BYTES,
        "the process grew by {} MiB",
        grown >> 20
    );
    let stats = node.must(200, "GET", "/_nodes/stats/breaker", None);
    let used = stats["nodes"].as_object().unwrap().values().next().unwrap()["breakers"]["request"]
        ["estimated_size_in_bytes"]
        .clone();
    assert_eq!(used, 0);
}

#[test]
fn ci_admin_requests_reach_a_flooded_node() {
    let node = TestNode::start_with(
        NODE,
        "guarded",
        &["network.breaker.inflight_requests.limit=1kb"],
    );
    let big = json!({"query": {"match": {"f": "x".repeat(1000)}}});
    let refused = node.must(429, "POST", "/_search", Some(&big));
    assert_eq!(refused["error"]["type"], "circuit_breaking_exception");
    assert_eq!(refused["error"]["bytes_limit"], 1024);
    let raised = json!({"persistent": {"network.breaker.inflight_requests.limit": "1mb", "cluster.metadata.note": "x".repeat(2000)}});
    node.must(200, "PUT", "/_cluster/settings", Some(&raised));
    node.must(200, "POST", "/_search", Some(&big));
}
