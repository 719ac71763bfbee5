//! The workload: writers that stay with one region whether or not it leads, and one thread per
//! region that polls whether it leads. With a gray failure there is also an application, which
//! knows both regions.

use super::operator::{self, INDEX};
use super::plan::Plan;
use super::{Addresses, Region};
use crate::checkers::regions::{Attempt, Claim, Documents};
use crate::client::{Client, Request, Response};
use crate::history::{Micros, Outcome, RunClock, Span, Written};
use crate::random::Random;
use serde_json::Value;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// Each region has two writers: one with a long timeout and one with a short timeout.
pub(super) const WRITERS: usize = 4;
/// The first writers have the long timeout.
const PATIENT_WRITERS: usize = 2;
/// The long `timeout`, as a multiple of the lease. These requests outlast a takeover.
const PATIENCE_LEASES: u32 = 4;
/// The short `timeout`. Writers that use it retry a `create` whose outcome is unknown.
const IMPATIENCE: Duration = Duration::from_millis(250);
const CREATE_ATTEMPTS_MAX: usize = 3;
/// How long a client waits for a response beyond the request's `timeout`.
const GRACE: Duration = Duration::from_millis(500);
/// The interval between two leadership probes.
const PROBE_PAUSE: Duration = Duration::from_millis(80);
/// The same with a gray failure, whose lease and run are much longer.
const GRAY_PROBE_PAUSE: Duration = Duration::from_millis(500);
/// The application's `timeout`. It is short, so that a measured pause is that of the clusters and
/// not that of the client.
const APPLICATION_TIMEOUT: Duration = Duration::from_millis(2_500);
const APPLICATION_PAUSE: Duration = Duration::from_millis(250);
/// The pause of a thread that has nothing to do.
const IDLE_PAUSE: Duration = Duration::from_millis(100);
/// The factor by which a writer's pause grows between faults and after a rejected request.
const SLOWER: u32 = 3;

/// The activity level of the clients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Pace {
    #[default]
    Idle,
    Light,
    Full,
    Finished,
}

/// What the threads of a run share.
pub(super) struct Shared {
    pub(super) clock: RunClock,
    history: Mutex<History>,
}

/// The observations of the clients, and the state that controls them.
#[derive(Default)]
pub(super) struct History {
    pub(super) pace: Pace,
    pub(super) documents: Documents,
    pub(super) claims: Vec<Claim>,
    /// For each candidate, the send time of the newest request that it has acknowledged.
    pub(super) acknowledged_at: [Micros; 2],
    /// When the application's writes were acknowledged, in ascending order.
    pub(super) application_acknowledged: Vec<Micros>,
    /// For each candidate, its response to the application's latest failed write.
    pub(super) last_errors: [String; 2],
    /// How many threads have ended.
    pub(super) ended: usize,
}

impl Shared {
    pub(super) fn new(clock: RunClock) -> Self {
        Self {
            clock,
            history: Mutex::default(),
        }
    }

    pub(super) fn history(&self) -> MutexGuard<'_, History> {
        self.history.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Asks a node whether its cluster leads, and records it if so. Returns the epoch, which is 0
    /// without failover.
    pub(super) fn probe(&self, region: Region, client: &Client) -> Option<u64> {
        let sent = self.clock.now();
        let epoch = operator::led_epoch(client)?;
        if epoch > 0 {
            self.history().claims.push(Claim {
                cluster: region.name(),
                epoch,
                span: Span::new(sent, self.clock.now()),
            });
        }
        Some(epoch)
    }
}

/// Runs the client with this number until the pace is [`Pace::Finished`].
pub(super) fn run(shared: &Shared, plan: &Plan, number: usize, addresses: &Addresses) {
    let region = Region::CANDIDATES[number % 2];
    let nodes = &addresses[region as usize];
    let mut random = Random::scrambled(plan.seed ^ ((number as u64 + 1) << 32));
    let mut pause = Duration::ZERO;
    for count in 0_u64.. {
        nodes[0].client.pause(pause);
        let pace = shared.history().pace;
        let client = &random.pick(nodes).client;
        pause = match pace {
            Pace::Finished => break,
            Pace::Full if number >= WRITERS && plan.mode.has_witness() => {
                shared.probe(region, client);
                if plan.gray.is_some() {
                    GRAY_PROBE_PAUSE
                } else {
                    PROBE_PAUSE
                }
            }
            Pace::Light | Pace::Full if number < WRITERS => {
                let writer = Writer {
                    shared,
                    region,
                    client,
                    id: format!("{number}-{count}"),
                };
                let outcome = if number < PATIENT_WRITERS {
                    writer.index(plan.lease() * PATIENCE_LEASES)
                } else {
                    writer.create()
                };
                spread(plan, &mut random)
                    * if pace == Pace::Light || outcome == Outcome::Refused {
                        SLOWER
                    } else {
                        1
                    }
            }
            _ => IDLE_PAUSE,
        };
    }
    shared.history().ended += 1;
}

/// Writes to one node until a write fails, and then moves on to the next node of the other region.
pub(super) fn run_application(shared: &Shared, addresses: &Addresses) {
    let mut failures = 0_usize;
    for count in 0_u64.. {
        let region = Region::CANDIDATES[failures % 2];
        let nodes = &addresses[region as usize];
        let client = &nodes[failures / 2 % nodes.len()].client;
        client.pause(APPLICATION_PAUSE);
        let pace = shared.history().pace;
        match pace {
            Pace::Finished => break,
            Pace::Idle => continue,
            Pace::Light | Pace::Full => {}
        }
        let writer = Writer {
            shared,
            region,
            client,
            id: format!("application-{count}"),
        };
        let (outcome, response) = writer.attempt("_doc", APPLICATION_TIMEOUT);
        let mut history = shared.history();
        if outcome.written().is_some() {
            history.application_acknowledged.push(shared.clock.now());
        } else {
            history.last_errors[region as usize] =
                response.map_or_else(|| "no response".to_owned(), |response| response.to_string());
            failures += 1;
        }
    }
    shared.history().ended += 1;
}

/// Whether a document is from a writer with the long timeout.
pub(super) fn is_patient(id: &str) -> bool {
    id.split_once('-')
        .and_then(|(writer, _)| writer.parse::<usize>().ok())
        .is_some_and(|writer| writer < PATIENT_WRITERS)
}

fn spread(plan: &Plan, random: &mut Random) -> Duration {
    Duration::from_millis(random.draw() % (2 * plan.pause_millis + 1))
}

/// The writer of one document.
struct Writer<'a> {
    shared: &'a Shared,
    region: Region,
    client: &'a Client,
    id: String,
}

impl Writer<'_> {
    /// Writes without a condition, so that a second application shows as a second version.
    fn index(&self, timeout: Duration) -> Outcome {
        self.attempt("_doc", timeout).0
    }

    /// Creates the document, retrying while the outcome is unknown. A conflict on a retry
    /// acknowledges an earlier attempt.
    fn create(&self) -> Outcome {
        let mut outcomes = (0..CREATE_ATTEMPTS_MAX).map(|_| self.attempt("_create", IMPATIENCE).0);
        outcomes
            .find(|outcome| *outcome != Outcome::Unknown)
            .unwrap_or(Outcome::Unknown)
    }

    fn attempt(&self, endpoint: &str, timeout: Duration) -> (Outcome, Option<Response>) {
        let request = Request {
            method: "PUT".into(),
            target: format!(
                "/{INDEX}/{endpoint}/{}?timeout={}ms",
                self.id,
                timeout.as_millis()
            ),
            headers: vec![("Content-Type".into(), "application/json".into())],
            body: Some(br#"{"n":1}"#.to_vec()),
            chunked: false,
        };
        let sent = self.shared.clock.now();
        let response = self
            .client
            .clone()
            .with_silence_limit(timeout + GRACE)
            .send(&request)
            .ok();
        let span = Span::new(sent, self.shared.clock.now());
        let outcome = response.as_ref().map_or(Outcome::Unknown, |response| {
            let answer: Value = serde_json::from_slice(&response.body).unwrap_or_default();
            // The documented outcome of a 503 is unknown, unless its reason has this text.
            let is_refused = answer["error"]["reason"]
                .as_str()
                .is_some_and(|reason| reason.contains("nothing was written"));
            if is_refused && response.status == 503 {
                Outcome::Refused
            } else {
                Outcome::of(response.status.into(), Written::of(&answer))
            }
        });
        let is_alone = response.as_ref().is_some_and(|response| {
            response
                .header("warning")
                .is_some_and(|text| text.contains("acknowledged without"))
        });
        let mut history = self.shared.history();
        let attempt = Attempt {
            cluster: self.region.name(),
            span,
            outcome,
            is_alone,
            has_response: response.is_some(),
        };
        history
            .documents
            .entry(self.id.clone())
            .or_default()
            .push(attempt);
        if outcome.written().is_some() {
            let newest = &mut history.acknowledged_at[self.region as usize];
            *newest = sent.max(*newest);
        }
        (outcome, response)
    }
}
