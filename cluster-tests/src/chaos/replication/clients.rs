//! The clients of the two clusters: writers on the leader, and watchers that search the follower.

use super::history_recorder::value_of;
use super::pair::NODES;
use crate::checkers::prefix::{Documents, Snapshot};
use crate::client::{Client, Request};
use crate::history::Written;
use crate::random::Random;
use serde_json::{Value, json};
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};
use std::time::Duration;

/// The number of documents that all writers share.
const KEYS: usize = 120;
/// The maximum number of operations in a bulk.
const BULK_MAX: usize = 14;
/// The timeout of a write in the cluster, and that of the client.
const WRITE_TIMEOUT: &str = "5s";
const PATIENCE: Duration = Duration::from_secs(8);
/// The pause after a failed request.
const REFUSED_PAUSE: Duration = Duration::from_millis(20);
/// The number of searches after which a watcher asks again which copies its node has.
const LOOKS_OF_A_PLACE: usize = 20;
/// The size of a search, larger than the number of documents.
const SHOWN_MAX: usize = 1_000;

/// An acknowledged write.
#[derive(Clone, Debug)]
pub struct Acknowledged {
    /// The document.
    pub id: String,
    /// The operation.
    pub written: Written,
    /// What was written; `None` for a deletion.
    pub value: Option<u64>,
}

/// The state that writers and watchers share with the checkers.
#[derive(Debug)]
pub struct Shared {
    /// Writers hold it for reading. Holding it for writing pauses them.
    pub gate: RwLock<()>,
    /// The nodes and the index that the clients use.
    places: Mutex<Places>,
    acknowledged: Mutex<Vec<Acknowledged>>,
    snapshots: Mutex<Vec<Snapshot>>,
    stop: AtomicBool,
    counter: AtomicU64,
    /// Whether the clusters are idle, so that a search shows nothing new.
    pub at_rest: AtomicBool,
    /// Searches that were not answered.
    pub unanswered: AtomicU64,
    /// Incremented whenever the follower's copies may be replaced or resynced. Snapshots are
    /// ordered only within one value.
    pub life: AtomicU64,
}

/// The nodes and the index that the clients use.
#[derive(Clone, Debug, Default)]
pub struct Places {
    /// The index on both sides.
    pub index: String,
    /// The nodes of the leader.
    pub leader: Vec<Client>,
    /// The nodes of the follower by name.
    pub follower: Vec<(String, Client)>,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Shared {
    /// Points all clients at new targets.
    pub fn go(&self, places: Places) {
        *locked(&self.places) = places;
    }

    /// Takes the writes acknowledged since the last call.
    pub fn take_acknowledged(&self) -> Vec<Acknowledged> {
        std::mem::take(&mut *locked(&self.acknowledged))
    }

    /// Returns how many writes [`Self::take_acknowledged`] would take.
    pub fn acknowledged_count(&self) -> usize {
        locked(&self.acknowledged).len()
    }

    /// Takes the snapshots seen since the last call.
    pub fn take_snapshots(&self) -> Vec<Snapshot> {
        std::mem::take(&mut *locked(&self.snapshots))
    }

    /// Records acknowledged writes.
    pub fn note(&self, more: Vec<Acknowledged>) {
        locked(&self.acknowledged).extend(more);
    }

    /// Returns the operations of a bulk with unique values, and the expected result of each.
    pub fn operations(&self, random: &mut Random) -> (String, Vec<(String, Option<u64>)>) {
        let mut lines = String::new();
        let mut wanted = Vec::new();
        for _ in 0..=random.below(BULK_MAX) {
            let id = format!("k{:03}", random.below(KEYS));
            let value = self.counter.fetch_add(1, Ordering::Relaxed);
            let document = json!({"id": id, "v": value});
            let (line, stays) = match random.below(10) {
                0..=1 => (format!("{}\n", json!({"delete": {"_id": id}})), false),
                2..=3 => {
                    let change = json!({"doc": document, "doc_as_upsert": true});
                    (
                        format!("{}\n{change}\n", json!({"update": {"_id": id}})),
                        true,
                    )
                }
                4 => (
                    format!("{}\n{document}\n", json!({"create": {"_id": id}})),
                    true,
                ),
                _ => (
                    format!("{}\n{document}\n", json!({"index": {"_id": id}})),
                    true,
                ),
            };
            lines.push_str(&line);
            wanted.push((id, stays.then_some(value)));
        }
        (lines, wanted)
    }
}

/// The writer and watcher threads.
pub struct Clients {
    /// The state that the threads share.
    pub shared: Arc<Shared>,
    threads: Vec<std::thread::JoinHandle<()>>,
}

impl Clients {
    /// Starts the threads.
    pub fn start(
        seed: u64,
        places: Places,
        writers: usize,
        pause: Duration,
        look_pause: Duration,
    ) -> Self {
        let shared = Arc::new(Shared {
            gate: RwLock::default(),
            places: Mutex::new(places),
            acknowledged: Mutex::default(),
            snapshots: Mutex::default(),
            stop: AtomicBool::new(false),
            counter: AtomicU64::new(1),
            at_rest: AtomicBool::new(false),
            unanswered: AtomicU64::new(0),
            life: AtomicU64::new(0),
        });
        let mut threads = Vec::new();
        for number in 0..writers {
            let shared = Arc::clone(&shared);
            let mut random = Random::new(seed.wrapping_add(number as u64 + 1));
            threads.push(std::thread::spawn(move || {
                while !shared.stop.load(Ordering::Relaxed) {
                    {
                        let _open = shared.gate.read();
                        let places = locked(&shared.places).clone();
                        write(&shared, &places, &mut random);
                    }
                    std::thread::sleep(pause);
                }
            }));
        }
        for number in 0..NODES {
            let shared = Arc::clone(&shared);
            threads.push(std::thread::spawn(move || {
                let mut held = Vec::new();
                for turn in 0.. {
                    if shared.stop.load(Ordering::Relaxed) {
                        return;
                    }
                    if !shared.at_rest.load(Ordering::Relaxed) {
                        watch(&shared, number, turn, &mut held);
                    }
                    std::thread::sleep(look_pause);
                }
            }));
        }
        Self { shared, threads }
    }

    /// Stops the threads.
    pub fn stop(self) {
        self.shared.stop.store(true, Ordering::Relaxed);
        for thread in self.threads {
            // A thread that panicked has printed its message.
            let _ = thread.join();
        }
    }
}

fn write(shared: &Shared, places: &Places, random: &mut Random) {
    if places.leader.is_empty() {
        return;
    }
    let (lines, wanted) = shared.operations(random);
    let client = random
        .pick(&places.leader)
        .clone()
        .with_silence_limit(PATIENCE);
    match bulk(&client, &places.index, lines, wanted) {
        Ok(acknowledged) => shared.note(acknowledged),
        Err(_) => std::thread::sleep(REFUSED_PAUSE),
    }
}

/// Sends a bulk and returns its acknowledged writes.
///
/// # Errors
/// The whole request failed.
pub fn bulk(
    client: &Client,
    index: &str,
    lines: String,
    wanted: Vec<(String, Option<u64>)>,
) -> io::Result<Vec<Acknowledged>> {
    let request = Request {
        method: "POST".into(),
        target: format!("/{index}/_bulk?timeout={WRITE_TIMEOUT}"),
        headers: vec![("Content-Type".into(), "application/x-ndjson".into())],
        body: Some(lines.into_bytes()),
        chunked: false,
    };
    let response = client.send(&request)?;
    if response.status != 200 {
        return Err(io::Error::other(response.to_string()));
    }
    let answer: Value = serde_json::from_slice(&response.body)?;
    let items = answer["items"]
        .as_array()
        .map(Vec::as_slice)
        .unwrap_or_default();
    let items = items
        .iter()
        .filter_map(|item| item.as_object()?.values().next());
    let acknowledged = items
        .zip(wanted)
        .filter(|(item, _)| item["error"].is_null());
    Ok(acknowledged
        .filter_map(|(item, (id, value))| {
            Some(Acknowledged {
                id,
                written: Written::of(item)?,
                value,
            })
        })
        .collect())
}

/// Searches one of a node's copies. The list of its copies is refreshed periodically.
fn watch(shared: &Shared, number: usize, turn: usize, held: &mut Vec<u32>) {
    let life = shared.life.load(Ordering::Relaxed);
    let places = locked(&shared.places).clone();
    let Some((name, client)) = places.follower.get(number) else {
        return;
    };
    let client = client.clone().with_silence_limit(PATIENCE);
    if held.is_empty() || turn.is_multiple_of(LOOKS_OF_A_PLACE) {
        *held = shards_of(&client, name, &places.index).unwrap_or_default();
    }
    let Some(shard) = held.get(turn % held.len().max(1)).copied() else {
        return;
    };
    match look(&client, name, &places.index, shard) {
        Ok(Some(mut snapshot)) => {
            snapshot.copy = format!("{name}/{life}");
            // A search that overlaps a change of the target belongs to neither the old nor the new
            // one.
            if shared.life.load(Ordering::Relaxed) != life {
                snapshot.copy =
                    format!("{name}/{life}+/{}", shared.counter.load(Ordering::Relaxed));
            }
            // Hold the lock, so that no snapshot of the old target is recorded after the target has
            // changed.
            let now = locked(&shared.places);
            if now.index == places.index {
                locked(&shared.snapshots).push(snapshot);
            }
        }
        Ok(None) => held.clear(),
        Err(_) => {
            held.clear();
            shared.unanswered.fetch_add(1, Ordering::Relaxed);
            std::thread::sleep(REFUSED_PAUSE);
        }
    }
}

/// Returns the shards of which a node has a started copy.
///
/// # Errors
/// The request fails.
pub fn shards_of(client: &Client, name: &str, index: &str) -> io::Result<Vec<u32>> {
    let (_, rows) = client.json("GET", &format!("/_cat/shards/{index}?format=json"), None)?;
    let here = rows
        .as_array()
        .into_iter()
        .flatten()
        .filter(|row| row["node"] == name && row["state"] == "STARTED");
    Ok(here
        .filter_map(|row| row["shard"].as_str()?.parse().ok())
        .collect())
}

/// Returns all documents of a node's own copy of a shard; `None` if it has no copy.
///
/// # Errors
/// The request fails, or the response is partial.
pub fn look(client: &Client, name: &str, index: &str, shard: u32) -> io::Result<Option<Snapshot>> {
    let target = format!(
        "/{index}/_search?tandem=checkpoints&allow_partial_search_results=false&preference=_shards:{shard}%7C_only_local"
    );
    let body = json!({"size": SHOWN_MAX, "version": true, "seq_no_primary_term": true, "sort": ["_doc"], "track_total_hits": true});
    let (status, answer) = client.json("POST", &target, Some(&body))?;
    if status != 200 {
        return match status {
            404 | 503 => Ok(None),
            _ => Err(io::Error::other(format!("{status} {answer}"))),
        };
    }
    let hits = answer["hits"]["hits"]
        .as_array()
        .map(Vec::as_slice)
        .unwrap_or_default();
    if answer["hits"]["total"]["value"].as_u64() != Some(hits.len() as u64) {
        return Err(io::Error::other(format!(
            "[{}] of {} documents",
            hits.len(),
            answer["hits"]["total"]
        )));
    }
    let state = &answer["tandem"]["checkpoints"][0];
    let (Some(history), Some(checkpoint)) =
        (state["history_id"].as_str(), state["checkpoint"].as_i64())
    else {
        return Err(io::Error::other(format!(
            "no checkpoint: {}",
            answer["tandem"]
        )));
    };
    let mut documents = Documents::new();
    for hit in hits {
        let written = Written::of(hit)
            .ok_or_else(|| io::Error::other(format!("a hit without its operation: {hit}")))?;
        let mut id = hit["_id"].as_str().unwrap_or_default().to_owned();
        while documents.contains_key(&id) {
            id.push_str(" again");
        }
        documents.insert(id, (written, value_of(&hit["_source"])));
    }
    Ok(Some(Snapshot {
        copy: name.to_owned(),
        shard,
        history: history.to_owned(),
        checkpoint,
        documents,
    }))
}
