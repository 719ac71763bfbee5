//! `kill -9` at any moment loses no acknowledged write and invents none, and a follower resumes by
//! itself.

use crate::NODE;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use tandem_cluster_tests::process::{TestNode, assert_same, eventually, follow, level};

/// How often a node is killed.
const KILLS: usize = 32;
/// The number of documents that each writer updates repeatedly.
const IDS: usize = 150;
const WRITERS: usize = 3;

/// The allowed states of a document: the last acknowledged one, and later writes with an unknown
/// outcome.
#[derive(Clone, Default)]
struct Known {
    acknowledged: Option<(i64, Option<u64>)>,
    unanswered: Vec<Option<u64>>,
}

/// A writer's view of its documents: value by id, `None` for deleted.
type View = BTreeMap<String, Known>;

/// Writes bulks until it is stopped. After an unanswered bulk, its documents are unknown until
/// their next acknowledged write.
fn write(url: &str, writer: usize, stop: &AtomicBool, acknowledged: &AtomicUsize) -> View {
    let client = tandem_cluster_tests::client::Client::new(url).unwrap();
    let mut view = View::new();
    let mut value = 0u64;
    while !stop.load(Ordering::Relaxed) {
        let mut lines = String::new();
        let mut sent = Vec::new();
        for step in 0..20 {
            value += 1;
            let id = format!("{writer}-{}", (value as usize * 7 + step) % IDS);
            if sent.iter().any(|(other, _)| *other == id) {
                continue;
            }
            if value.is_multiple_of(5) {
                lines.push_str(&format!("{{\"delete\":{{\"_id\":\"{id}\"}}}}\n"));
                sent.push((id, None));
            } else {
                lines.push_str(&format!(
                    "{{\"index\":{{\"_id\":\"{id}\"}}}}\n{{\"id\":\"{id}\",\"v\":{value}}}\n"
                ));
                sent.push((id, Some(value)));
            }
        }
        let request = tandem_cluster_tests::client::Request {
            method: "POST".into(),
            target: "/w/_bulk".into(),
            headers: vec![("Content-Type".into(), "application/x-ndjson".into())],
            body: Some(lines.into_bytes()),
            chunked: false,
        };
        let items = client
            .send(&request)
            .ok()
            .filter(|response| response.status == 200)
            .and_then(|response| serde_json::from_slice::<Value>(&response.body).ok())
            .and_then(|answer| answer["items"].as_array().cloned());
        for (position, (id, written)) in sent.into_iter().enumerate() {
            let known = view.entry(id).or_default();
            let item = items
                .as_ref()
                .and_then(|items| items.get(position))
                .and_then(|item| item.as_object()?.values().next().cloned());
            match item {
                Some(item) if item["error"].is_null() => {
                    *known = Known {
                        acknowledged: item["_seq_no"].as_i64().map(|seq_no| (seq_no, written)),
                        unanswered: Vec::new(),
                    };
                    acknowledged.fetch_add(1, Ordering::Relaxed);
                }
                // Refused or unanswered: the write may have been applied, or may still be.
                _ => known.unanswered.push(written),
            }
        }
        if items.is_none() {
            std::thread::sleep(Duration::from_millis(5));
        }
    }
    view
}

fn check(node: &TestNode, view: &View) {
    let found: BTreeMap<String, Value> = node.documents("w").into_iter().collect();
    for (id, known) in view {
        let value = found.get(id).and_then(|hit| hit["_source"]["v"].as_u64());
        let seq_no = found.get(id).and_then(|hit| hit["_seq_no"].as_i64());
        let (base_seq_no, base) = known.acknowledged.unwrap_or((-1, None));
        let as_acknowledged = value == base && seq_no.is_none_or(|seq_no| seq_no == base_seq_no);
        let as_sent_later =
            known.unanswered.contains(&value) && seq_no.is_none_or(|seq_no| seq_no > base_seq_no);
        assert!(
            as_acknowledged || as_sent_later,
            "{id} is {value:?} at {seq_no:?}; acknowledged {:?}, unanswered {:?}",
            known.acknowledged,
            known.unanswered
        );
    }
    let strangers: Vec<&String> = found.keys().filter(|id| !view.contains_key(*id)).collect();
    assert!(strangers.is_empty(), "never written: {strangers:?}");
}

#[test]
fn ci_acknowledged_writes_survive_kills_and_the_follower_goes_on() {
    let mut leader = TestNode::start(NODE, "crash-leader");
    let mut follower = TestNode::start(NODE, "crash-follower");
    let index = json!({"settings": {"number_of_replicas": 0}, "mappings": {"properties": {"id": {"type": "keyword"}, "v": {"type": "long"}}}});
    leader.must(200, "PUT", "/w", Some(&index));
    follow(&leader, &follower, "w", "w");

    let stop = Arc::new(AtomicBool::new(false));
    let acknowledged = Arc::new(AtomicUsize::new(0));
    let writers: Vec<_> = (0..WRITERS)
        .map(|writer| {
            let url = leader.url();
            let stop = Arc::clone(&stop);
            let acknowledged = Arc::clone(&acknowledged);
            std::thread::spawn(move || write(&url, writer, &stop, &acknowledged))
        })
        .collect();
    for round in 0..KILLS {
        let before = acknowledged.load(Ordering::Relaxed);
        // Vary the moment of the kill from round to round, but always allow at least one write.
        let moment = Instant::now() + Duration::from_millis(40 + (round as u64 * 37) % 190);
        eventually(
            Duration::from_secs(30),
            "writes are acknowledged between two kills",
            || Instant::now() >= moment && acknowledged.load(Ordering::Relaxed) > before,
        );
        let victim = if round % 2 == 0 {
            &mut leader
        } else {
            &mut follower
        };
        victim.kill();
        victim.restart();
    }
    stop.store(true, Ordering::Relaxed);
    let mut view = View::new();
    for writer in writers {
        view.extend(writer.join().unwrap());
    }
    assert!(
        acknowledged.load(Ordering::Relaxed) > 1_000,
        "only {acknowledged:?} writes were acknowledged"
    );
    check(&leader, &view);

    let stats = leader.must(200, "GET", "/w/_stats?level=shards", None);
    let max_seq_no = stats["indices"]["w"]["shards"]["0"][0]["seq_no"]["max_seq_no"]
        .as_i64()
        .unwrap();
    level(&follower, "w", max_seq_no);
    assert_same(&leader.documents("w"), &follower.documents("w"));
}
