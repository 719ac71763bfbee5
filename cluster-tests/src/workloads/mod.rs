//! Workloads: clients that use a cluster during faults, and record the outcomes.
//!
//! - *What it is*: threads that each send one request at a time to any node, and their recorded
//!   history.
//! - *Types to know*: [`Workloads`], [`Shared`], [`Records`].
//! - **Invariants**: a client never retries, so any duplicate comes from the cluster. Every request
//!   is recorded, whatever its outcome. No request is in flight while the gate is held for writing.
//! - *How it fails*: a failed request is part of the history.
//! - *How it is tested*: by the checkers, on clusters with planted bugs.

pub(crate) mod crowd;
pub mod metadata;
pub(crate) mod register;
mod sessions;
mod set;

use crate::checkers;
use crate::checkers::register::History;
use crate::checkers::sessions::SessionRead;
use crate::checkers::set::Element;
use crate::client::{Client, Request};
use crate::history::{Outcome, RunClock};
use crate::random::Random;
use serde_json::Value;
use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};
use std::time::Duration;

/// The timeout of a write in the cluster.
pub const WRITE_TIMEOUT: &str = "5s";
/// The timeout of a client, which is longer than that of a write.
const PATIENCE: Duration = Duration::from_secs(8);
/// The pause of a client whose node does not answer at all.
const REFUSED_PAUSE: Duration = Duration::from_millis(15);

/// The load of a run.
#[derive(Clone, Copy, Debug)]
pub struct Load {
    /// Threads that add to the set and remove from it.
    pub set: usize,
    /// The maximum number of documents in a bulk.
    pub bulk: usize,
    /// Threads that change and read registers.
    pub registers: usize,
    /// Threads with sessions.
    pub sessions: usize,
    /// Threads that change metadata.
    pub metadata: usize,
    /// The pause after each request of such a thread.
    pub pause: Duration,
    /// The threads of the crowd.
    pub crowd: usize,
    /// The pause after each of their requests.
    pub crowd_pause: Duration,
}

impl Load {
    /// Returns the number of all threads.
    pub fn threads(&self) -> usize {
        self.set + self.registers + self.sessions + self.metadata + self.crowd
    }
}

/// The recorded history. All but `metadata` belongs to one generation of indices.
#[derive(Debug, Default)]
pub struct Records {
    /// Which indices are in use.
    pub generation: usize,
    /// Elements of the set, by id.
    pub set: BTreeMap<String, Element>,
    /// Registers.
    pub registers: History,
    /// The reads of all sessions.
    pub looks: Vec<SessionRead>,
    /// The requests of the crowd.
    pub crowd: checkers::crowd::History,
    /// Names added to the metadata, over all generations.
    pub metadata: BTreeMap<String, Outcome>,
}

/// One step of a workload. The second argument is a counter that persists between steps.
type Step = fn(&mut Worker, &mut u64);

impl Records {
    /// The index of the set.
    pub fn set_index(&self) -> String {
        format!("set-{}", self.generation)
    }

    /// The index of the registers.
    pub fn register_index(&self) -> String {
        format!("reg-{}", self.generation)
    }

    /// The index of the sessions.
    pub fn session_index(&self) -> String {
        format!("ses-{}", self.generation)
    }

    /// The indices of the crowd: the one that is always searched, and the one that goes idle.
    pub fn crowd_indices(&self) -> [String; 2] {
        [
            format!("busy-{}", self.generation),
            format!("idle-{}", self.generation),
        ]
    }

    /// Switches to the next generation of indices.
    pub fn next_generation(&mut self) {
        *self = Self {
            generation: self.generation + 1,
            metadata: std::mem::take(&mut self.metadata),
            ..Self::default()
        };
    }
}

/// What all clients share.
#[derive(Debug)]
pub struct Shared {
    /// Their clock.
    pub clock: RunClock,
    /// The nodes: name and URL.
    pub nodes: Vec<(String, String)>,
    /// The load.
    pub load: Load,
    /// Held for reading while a request is in flight.
    pub gate: RwLock<()>,
    records: Mutex<Records>,
    stop: AtomicBool,
    /// Documents written and acknowledged.
    pub acknowledged: AtomicU64,
    /// The numbers of successful requests and of all requests.
    pub requests: (AtomicU64, AtomicU64),
    /// How many answers the crowd has got, not counting failures.
    pub crowd_answers: AtomicU64,
    last_acknowledged: AtomicU64,
    gap: AtomicU64,
}

impl Shared {
    /// The recorded history.
    pub fn records(&self) -> MutexGuard<'_, Records> {
        self.records.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Counts a request.
    fn count(&self, succeeded: bool, documents: u64) {
        self.requests.1.fetch_add(1, Ordering::Relaxed);
        self.requests
            .0
            .fetch_add(u64::from(succeeded), Ordering::Relaxed);
        if documents > 0 {
            self.acknowledged.fetch_add(documents, Ordering::Relaxed);
            let now = self.clock.now();
            let last = self.last_acknowledged.swap(now, Ordering::Relaxed);
            self.gap
                .fetch_max(now.saturating_sub(last), Ordering::Relaxed);
        }
    }

    /// Returns the longest time without an acknowledged write since the last call.
    pub fn take_gap(&self) -> Duration {
        let gap = self.gap.swap(0, Ordering::Relaxed);
        Duration::from_micros(
            gap.max(
                self.clock
                    .now()
                    .saturating_sub(self.last_acknowledged.load(Ordering::Relaxed)),
            ),
        )
    }

    /// Restarts the measurement of gaps.
    pub fn forget_gap(&self) {
        self.last_acknowledged
            .store(self.clock.now(), Ordering::Relaxed);
        self.gap.store(0, Ordering::Relaxed);
    }
}

/// Threads that use a cluster.
pub struct Workloads {
    /// The state that they share with the checkers.
    pub shared: Arc<Shared>,
    threads: Vec<std::thread::JoinHandle<()>>,
}

/// What a thread of a workload needs.
struct Worker {
    shared: Arc<Shared>,
    number: usize,
    random: Random,
    at: usize,
    clients: Vec<Client>,
    /// After how long it gives a request up, if it is impatient.
    impatience: Option<Duration>,
}

impl Workloads {
    /// Starts the clients. The indices of the first generation must exist.
    ///
    /// # Panics
    /// When a URL is invalid.
    pub fn start(clock: RunClock, nodes: Vec<(String, String)>, load: Load, seed: u64) -> Self {
        Self::start_through(clock, nodes, load, seed, |client, _| client)
    }

    /// Like `start`, but adapts the client of each thread. In a simulation every thread needs its
    /// own connection.
    ///
    /// # Panics
    /// When a URL is invalid.
    pub fn start_through(
        clock: RunClock,
        nodes: Vec<(String, String)>,
        load: Load,
        seed: u64,
        change: impl Fn(Client, usize) -> Client,
    ) -> Self {
        let clients: Vec<Client> = nodes
            .iter()
            .map(|(_, url)| {
                Client::new(url)
                    .expect("a URL of our own")
                    .with_silence_limit(PATIENCE)
            })
            .collect();
        let shared = Arc::new(Shared {
            clock,
            nodes,
            load,
            gate: RwLock::new(()),
            records: Mutex::default(),
            stop: AtomicBool::new(false),
            acknowledged: AtomicU64::new(0),
            requests: Default::default(),
            crowd_answers: AtomicU64::new(0),
            last_acknowledged: AtomicU64::new(0),
            gap: AtomicU64::new(0),
        });
        let steps: [(usize, Step, Duration); 5] = [
            (load.set, set::step, load.pause),
            (load.registers, register::step, load.pause),
            (load.sessions, sessions::step, load.pause),
            (load.metadata, metadata::step, load.pause),
            (load.crowd, crowd::step, load.crowd_pause),
        ];
        let mut threads = Vec::new();
        for (kind, (count, step, pause)) in steps.into_iter().enumerate() {
            for number in 0..count {
                let random = Random::new(seed.wrapping_add((kind * 1_000 + number) as u64 + 1));
                let clients = clients
                    .iter()
                    .map(|client| change(client.clone(), threads.len()))
                    .collect();
                let mut worker = Worker {
                    shared: Arc::clone(&shared),
                    number,
                    random,
                    at: number,
                    clients,
                    impatience: None,
                };
                threads.push(std::thread::spawn(move || {
                    let mut counter = 0;
                    // In a simulation, all threads must have started before the first sends a
                    // request.
                    worker.pause(Duration::ZERO);
                    while !worker.shared.stop.load(Ordering::Relaxed) {
                        let shared = Arc::clone(&worker.shared);
                        {
                            let _open = shared.gate.read();
                            step(&mut worker, &mut counter);
                        }
                        worker.pause(pause);
                    }
                }));
            }
        }
        Self { shared, threads }
    }

    /// Waits for each client to finish its request.
    pub fn finish(&self) {
        self.shared.stop.store(true, Ordering::Relaxed);
    }

    /// Ends the clients.
    pub fn stop(self) {
        self.finish();
        for thread in self.threads {
            // A client that panicked has printed its message.
            let _ = thread.join();
        }
    }
}

impl Worker {
    /// Sleeps on the cluster's clock, which may be simulated.
    fn pause(&self, duration: Duration) {
        match self.clients.first() {
            Some(client) => client.pause(duration),
            None => std::thread::sleep(duration),
        }
    }

    /// Sends a request to this client's current node, and switches to another node if it fails.
    fn send(
        &mut self,
        method: &str,
        target: &str,
        content_type: &str,
        body: Option<String>,
    ) -> io::Result<(u16, Value)> {
        let request = Request {
            method: method.to_owned(),
            target: target.to_owned(),
            headers: vec![("Content-Type".to_owned(), content_type.to_owned())],
            body: body.map(String::into_bytes),
            chunked: false,
        };
        let mut client = self.clients[self.at % self.clients.len()].clone();
        if let Some(impatience) = self.impatience {
            client = client.with_silence_limit(impatience);
        }
        let answer = client.send(&request).and_then(|response| {
            let value = if response.body.is_empty() {
                Value::Null
            } else {
                serde_json::from_slice(&response.body)?
            };
            Ok((response.status, value))
        });
        if answer.as_ref().map_or(true, |(status, _)| *status >= 500) {
            self.at += 1;
            self.pause(REFUSED_PAUSE);
        } else if self.random.percent(5) {
            self.at = self.random.below(self.clients.len());
        }
        answer
    }

    fn json(
        &mut self,
        method: &str,
        target: &str,
        body: Option<&Value>,
    ) -> io::Result<(u16, Value)> {
        self.send(
            method,
            target,
            "application/json",
            body.map(Value::to_string),
        )
    }
}
