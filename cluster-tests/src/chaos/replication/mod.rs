//! Chaos test of cross-cluster replication under load. At any moment either cluster may lose nodes,
//! or its connection to the other.
//!
//! - *What it is*: a series of rounds, each injecting one fault during one replication phase.
//! - *Types to know*: [`Options`], [`Phase`], [`Fault`], [`Report`].
//! - **Invariants**: acknowledged writes and all follower reads are checked against the history of
//!   the leader's shards. Writers are paused during checks. The first violation ends the run.
//! - *How it fails*: violations go into the report. The run panics if a node cannot be started.
//! - *How it is tested*: planted bugs, each of which a run must find.

pub mod clients;
pub mod faults;
pub mod history_recorder;
pub mod pair;
mod report;
pub mod survey;

pub use faults::Fault;
pub use report::{During, Report};

use super::Until;
use crate::checkers::loss::{self, Found, Reported};
use crate::checkers::{Kind, Violation, prefix};
use crate::random::Random;
use crate::varied::varied;
use clients::{Clients, Places};
use history_recorder::{HistoryRecorder, Shard};
use pair::{Pair, Side};
use serde_json::{Value, json};
use std::io;
use std::sync::PoisonError;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

/// Number of shards of the replicated index.
const SHARDS: u32 = 2;
/// Timeout for the clusters to turn green after a fault has ended.
const GREEN_LIMIT: Duration = Duration::from_secs(40);
/// Timeout for the follower to catch up once the clusters are green. It exceeds the longest retry
/// backoff.
const LEVEL_LIMIT: Duration = Duration::from_secs(75);
/// Timeout for retention leases, tasks and mappings to reach their expected state.
const UPKEEP_LIMIT: Duration = Duration::from_secs(15);
/// How long a failing admin request is retried while the clusters recover.
const CHANGE_LIMIT: Duration = Duration::from_secs(40);
/// Maximum delay between the start of a phase and its fault, in milliseconds.
const DELAY_MAX: usize = 250;

/// The replication phase during which a fault is injected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    /// A new index is copied.
    Bootstrap,
    /// The follower replicates operations.
    Sync,
    /// Replication is paused, and resumed after the fault.
    Pause,
    /// The follower is promoted, and follows again afterwards.
    Stop,
    /// The follower was promoted, and the old leader follows it through a delta resync.
    Failback,
}

impl Phase {
    /// All phases.
    pub const ALL: [Phase; 5] = [
        Phase::Bootstrap,
        Phase::Sync,
        Phase::Pause,
        Phase::Stop,
        Phase::Failback,
    ];
}

/// The configuration of a run.
#[derive(Clone, Debug)]
pub struct Options {
    /// The base name of the clusters.
    pub name: String,
    /// The seed of all random choices.
    pub seed: u64,
    /// When the run ends.
    pub until: Until,
    /// The minimum numbers of snapshots and writes for a meaningful run. A run that falls short, as
    /// on a busy machine, continues for up to three times the requested rounds.
    pub enough: Option<(usize, usize)>,
    /// The phases to test. Every pair of phase and fault runs once before any pair repeats.
    pub phases: Vec<Phase>,
    /// The faults to inject.
    pub faults: Vec<Fault>,
    /// The fault-free time at the start of each round.
    pub calm: Duration,
    /// The minimum and maximum duration of a fault.
    pub fault: (Duration, Duration),
    /// Number of writer threads.
    pub writers: usize,
    /// The pause after each write request, and the pause after each read of a shard copy.
    pub pauses: (Duration, Duration),
    /// Environment variables for the nodes of the initial leader cluster and of the initial
    /// follower cluster.
    pub variables: [Vec<(String, String)>; 2],
}

impl Options {
    /// Returns options with all phases, all faults and a load that two CPUs can sustain.
    pub fn new(name: &str, seed: u64, until: Until) -> Self {
        Self {
            name: name.to_owned(),
            seed,
            until,
            enough: None,
            phases: Phase::ALL.to_vec(),
            faults: Fault::ALL.to_vec(),
            calm: Duration::from_millis(300),
            fault: (Duration::from_millis(500), Duration::from_millis(1_800)),
            writers: 4,
            pauses: (Duration::from_millis(15), Duration::from_millis(12)),
            variables: Default::default(),
        }
    }
}

/// Runs the chaos test and returns its report.
///
/// # Panics
/// If the clusters do not form, a node cannot be started, or this machine cannot partition the
/// network.
pub fn run(program: &str, options: &Options) -> Report {
    let variables = options.variables.each_ref().map(|of_side| {
        of_side
            .iter()
            .map(|(name, value)| (&**name, &**value))
            .collect::<Vec<_>>()
    });
    let pair = Pair::start(program, &options.name, [&variables[0], &variables[1]]);
    let clients = Clients::start(
        options.seed,
        Places::default(),
        options.writers,
        options.pauses.0,
        options.pauses.1,
    );
    let mut run = Run {
        pair,
        clients,
        scribe: HistoryRecorder::new(),
        random: Random::new(options.seed),
        index: String::new(),
        generation: 0,
        report: Report::new(options),
    };
    let began = Instant::now();
    let mut bag = Vec::new();
    let begun = run
        .begin_index()
        .and_then(|()| run.pair.follow(&run.index, CHANGE_LIMIT))
        .and_then(|()| run.settle(Instant::now()));
    run.report.object(
        None,
        begun.unwrap_or_else(|error| vec![Violation::new(Kind::Stuck, error.to_string())]),
    );
    while run.report.violations.is_empty() {
        let over = match options.until {
            Until::Rounds(rounds) => {
                let proves =
                    |(snapshots, writes)| run.report.shortcomings(snapshots, writes).is_empty();
                run.report.rounds >= rounds
                    && (run.report.rounds >= 3 * rounds || options.enough.is_none_or(proves))
            }
            Until::Elapsed(limit) => began.elapsed() >= limit,
        };
        if over {
            break;
        }
        if bag.is_empty() {
            bag = options
                .phases
                .iter()
                .flat_map(|phase| options.faults.iter().map(|fault| (*phase, *fault)))
                .collect();
            run.random.shuffle(&mut bag);
        }
        let Some((phase, fault)) = bag.pop() else {
            break;
        };
        run.round(options, phase, fault);
    }
    run.report.elapsed = began.elapsed();
    run.report.unanswered = run.clients.shared.unanswered.load(Ordering::Relaxed);
    if !run.report.violations.is_empty() {
        let nodes = [Side::Leader, Side::Follower]
            .into_iter()
            .flat_map(|side| &run.pair.cluster(side).nodes);
        run.report.logs = nodes
            .map(|node| (node.name().to_owned(), node.log()))
            .collect();
    }
    run.clients.stop();
    run.report
}

struct Run {
    pair: Pair,
    clients: Clients,
    scribe: HistoryRecorder,
    random: Random,
    /// The name of the replicated index, the same in both clusters.
    index: String,
    generation: usize,
    report: Report,
}

/// The violations found, or the error that prevented the check.
type Judged = io::Result<Vec<Violation>>;

impl Run {
    fn round(&mut self, options: &Options, phase: Phase, fault: Fault) {
        let began = Instant::now();
        self.clients.shared.at_rest.store(false, Ordering::Relaxed);
        std::thread::sleep(options.calm);
        let (from, to) = options.fault;
        let spread = usize::try_from(to.saturating_sub(from).as_millis()).unwrap_or(0) + 1;
        let limit = from + Duration::from_millis(self.random.below(spread) as u64);
        let mut told = String::new();
        let judged = self
            .disturb(phase, fault, limit, &mut told)
            .and_then(|mut violations| {
                let healed = Instant::now();
                violations.extend(self.settle(healed)?);
                Ok(violations)
            });
        let violations =
            judged.unwrap_or_else(|error| vec![Violation::new(Kind::Stuck, error.to_string())]);
        self.report
            .note_round(phase, fault, &told, began.elapsed(), violations);
    }

    /// Enters the phase, injects the fault, and completes the phase.
    fn disturb(
        &mut self,
        phase: Phase,
        fault: Fault,
        limit: Duration,
        told: &mut String,
    ) -> Judged {
        // A mapping update must reach the follower even if no document uses the field.
        let field =
            json!({"properties": {format!("f{}", self.report.rounds): {"type": "keyword"}}});
        self.pair.retry_until_ok(
            Side::Leader,
            "PUT",
            &format!("/{}/_mapping", self.index),
            Some(&field),
            CHANGE_LIMIT,
        )?;
        match phase {
            Phase::Sync => *told = self.inject(fault, limit, &mut |_| {}),
            Phase::Pause => {
                self.verb("_pause", &json!({}))?;
                *told = self.inject(fault, limit, &mut |_| {});
                self.verb("_resume", &json!({}))?;
            }
            Phase::Bootstrap => {
                self.begin_index()?;
                std::thread::sleep(Duration::from_millis(300));
                self.pair.follow(&self.index, CHANGE_LIMIT)?;
                self.delay();
                *told = self.inject(fault, limit, &mut |_| {});
            }
            Phase::Stop => return self.promote_meanwhile(fault, limit, told),
            Phase::Failback => return self.fail_back(fault, limit, told),
        }
        Ok(Vec::new())
    }

    fn inject(&mut self, fault: Fault, limit: Duration, during: &mut dyn FnMut(&Pair)) -> String {
        faults::inject(
            &mut self.pair,
            fault,
            &self.index,
            limit,
            &mut self.random,
            during,
        )
    }

    fn delay(&mut self) {
        std::thread::sleep(Duration::from_millis(self.random.below(DELAY_MAX) as u64));
    }

    fn verb(&self, verb: &str, body: &Value) -> io::Result<()> {
        let target = format!("/_plugins/_replication/{}/{verb}", self.index);
        self.pair
            .retry_until_ok(Side::Follower, "POST", &target, Some(body), CHANGE_LIMIT)
            .map(drop)
    }

    /// Replaces the current index with a new leader index that has no follower yet.
    fn begin_index(&mut self) -> io::Result<()> {
        let shared = std::sync::Arc::clone(&self.clients.shared);
        let _closed = shared.gate.write().unwrap_or_else(PoisonError::into_inner);
        if self.generation > 0 {
            self.verb("_stop", &json!({}))?;
            for side in [Side::Follower, Side::Leader] {
                self.pair.retry_until_ok(
                    side,
                    "DELETE",
                    &format!("/{}", self.index),
                    None,
                    CHANGE_LIMIT,
                )?;
            }
        }
        self.generation += 1;
        self.index = format!("w-{}", self.generation);
        let body = json!({
            "settings": {
                "number_of_shards": SHARDS, "number_of_replicas": 1, "index.unassigned.node_left.delayed_timeout": "1s",
            },
            "mappings": {"properties": {"id": {"type": "keyword"}, "v": {"type": "long"}}},
        });
        let body = varied(&self.index, body);
        self.pair.retry_until_ok(
            Side::Leader,
            "PUT",
            &format!("/{}", self.index),
            Some(&body),
            CHANGE_LIMIT,
        )?;
        self.go();
        // Discard the snapshots and writes since the last check: they belong to the deleted index.
        shared.take_snapshots();
        shared.take_acknowledged();
        self.scribe.histories.clear();
        self.green()?;
        self.known_shards(Side::Leader).map(drop)
    }

    /// Points the clients at the current leader and follower.
    fn go(&self) {
        self.clients.shared.life.fetch_add(1, Ordering::Relaxed);
        self.clients.shared.go(Places {
            index: self.index.clone(),
            leader: self
                .pair
                .nodes(Side::Leader)
                .into_iter()
                .map(|(_, client)| client)
                .collect(),
            follower: self.pair.nodes(Side::Follower),
        });
    }

    fn promotion(&self) -> (String, Value) {
        (
            "/_plugins/_replication/_promote?drain_timeout=0s".to_owned(),
            json!({"indices": [self.index]}),
        )
    }

    /// Promotes the follower during a fault, checks the reported data loss, and restarts
    /// replication.
    fn promote_meanwhile(&mut self, fault: Fault, limit: Duration, told: &mut String) -> Judged {
        let (target, body) = self.promotion();
        let mut answer = Value::Null;
        let mut earlier_writes = 0;
        let shared = std::sync::Arc::clone(&self.clients.shared);
        *told = self.inject(fault, limit, &mut |pair| {
            earlier_writes = shared.acknowledged_count();
            answer = pair
                .retry_until_ok(Side::Follower, "POST", &target, Some(&body), Duration::ZERO)
                .unwrap_or_default();
        });
        let _closed = shared.gate.write().unwrap_or_else(PoisonError::into_inner);
        let violations =
            self.judge_promotion(&answer, earlier_writes, fault.keeps_leader_reachable())?;
        shared.life.fetch_add(1, Ordering::Relaxed);
        self.pair.follow(&self.index, CHANGE_LIMIT)?;
        Ok(violations)
    }

    /// Promotes the follower, then injects the fault while the old leader resyncs from it.
    fn fail_back(&mut self, fault: Fault, limit: Duration, told: &mut String) -> Judged {
        let (target, body) = self.promotion();
        let earlier_writes = self.clients.shared.acknowledged_count();
        let answer =
            self.pair
                .retry_until_ok(Side::Follower, "POST", &target, Some(&body), CHANGE_LIMIT)?;
        let shared = std::sync::Arc::clone(&self.clients.shared);
        let violations = {
            let _closed = shared.gate.write().unwrap_or_else(PoisonError::into_inner);
            let violations = self.judge_promotion(&answer, earlier_writes, true)?;
            self.pair.turn();
            self.go();
            violations
        };
        self.pair.follow(&self.index, CHANGE_LIMIT)?;
        self.delay();
        *told = self.inject(fault, limit, &mut |_| {});
        Ok(violations)
    }

    /// Checks the result of a promotion, then writes to the promoted index. The caller must have
    /// paused the writers. `earlier_writes` counts the writes that were acknowledged before the
    /// promotion was requested.
    fn judge_promotion(
        &mut self,
        answer: &Value,
        earlier_writes: usize,
        leases_are_gone: bool,
    ) -> Judged {
        let promoted = answer["acknowledged"] == true;
        if !promoted {
            self.end_following()?;
        }
        self.green()?;
        let leader = self.known_shards(Side::Leader)?;
        // Check the acknowledged writes now, before the old leader drops its operations above the
        // fork.
        let acknowledged = self.clients.shared.take_acknowledged();
        let mut violations = self.judge_acknowledged(&leader, &acknowledged);
        self.report.acknowledged += acknowledged.len();
        let here = survey::shards(&self.pair, Side::Follower, &self.index)?;
        for (there, here) in leader.iter().zip(&here) {
            if there.history == here.history {
                let detail = format!(
                    "[{}] is promoted and still in its leader's history",
                    self.index
                );
                violations.push(Violation::new(Kind::Diverged, detail));
                return Ok(violations);
            }
            if promoted {
                let history = self
                    .scribe
                    .histories
                    .get(&(there.history.clone(), there.number))
                    .map(Vec::as_slice);
                let earlier = acknowledged.iter().take(earlier_writes).filter(|write| {
                    prefix::has(history.as_slice(), &write.id, write.written, write.value)
                });
                let acknowledged_before = earlier
                    .map(|write| write.written.seq_no)
                    .max()
                    .unwrap_or(-1);
                let found = Found {
                    fork: here.end,
                    leader_end: there.end,
                    acknowledged_before,
                };
                violations.extend(
                    reported(answer, &self.index, here.number)
                        .iter()
                        .flat_map(|report| loss::check(here.number, report, &found)),
                );
                self.report.note_loss(there.end - here.end);
            }
            self.scribe
                .fork(&there.history, &here.history, here.number, here.end);
        }
        if promoted && leases_are_gone {
            violations.extend(survey::settled(UPKEEP_LIMIT, || {
                survey::upkeep(&self.pair, &self.index, false)
            }));
        }
        let (lines, wanted) = self.clients.shared.operations(&mut self.random);
        let client = self.pair.cluster(Side::Follower).any().client();
        let acknowledged = clients::bulk(&client, &self.index, lines, wanted)?;
        let here = self.known_shards(Side::Follower)?;
        violations.extend(self.judge_acknowledged(&here, &acknowledged));
        Ok(violations)
    }

    /// Stops replication. Also succeeds if it has already stopped.
    fn end_following(&self) -> io::Result<()> {
        let stopped = self.verb("_stop", &json!({}));
        let status = format!("/_plugins/_replication/{}/_status", self.index);
        let status =
            self.pair
                .retry_until_ok(Side::Follower, "GET", &status, None, CHANGE_LIMIT)?;
        if status["status"] == "REPLICATION NOT IN PROGRESS" {
            Ok(())
        } else {
            stopped
        }
    }

    fn green(&self) -> io::Result<()> {
        for side in [Side::Leader, Side::Follower] {
            if !super::survey::green(&self.pair.nodes(side), GREEN_LIMIT) {
                return Err(io::Error::other(format!(
                    "the {side:?} does not become whole"
                )));
            }
            // Shards may still be rebalancing after the fault.
            let still = "/_cluster/health?wait_for_status=green&wait_for_no_relocating_shards=true&timeout=1s";
            self.pair
                .retry_until_ok(side, "GET", still, None, GREEN_LIMIT)?;
        }
        Ok(())
    }

    /// Returns the shards of one cluster, after reading their histories into `history_recorder`.
    fn known_shards(&mut self, side: Side) -> io::Result<Vec<Shard>> {
        let shards = survey::shards(&self.pair, side, &self.index)?;
        self.scribe.read(&self.pair, side, &shards)?;
        Ok(shards)
    }

    fn judge_acknowledged(
        &self,
        shards: &[Shard],
        acknowledged: &[clients::Acknowledged],
    ) -> Vec<Violation> {
        let histories = shards.iter().filter_map(|shard| {
            self.scribe
                .histories
                .get(&(shard.history.clone(), shard.number))
        });
        let histories: Vec<&[prefix::Operation]> = histories.map(Vec::as_slice).collect();
        let lost = acknowledged
            .iter()
            .filter(|write| !prefix::has(&histories, &write.id, write.written, write.value));
        lost.map(|write| {
            Violation::new(Kind::Lost, format!("the leader's history lacks {write:?}"))
        })
        .collect()
    }

    /// Pauses the writers, waits until the follower has caught up, and checks all observations
    /// against the leader's history.
    fn settle(&mut self, healed: Instant) -> Judged {
        let shared = std::sync::Arc::clone(&self.clients.shared);
        let _closed = shared.gate.write().unwrap_or_else(PoisonError::into_inner);
        self.green()?;
        let shards = self.known_shards(Side::Leader)?;
        let acknowledged = shared.take_acknowledged();
        let mut violations = self.judge_acknowledged(&shards, &acknowledged);
        violations.extend(survey::settled(LEVEL_LIMIT, || {
            survey::level(&self.pair, &self.index, &shards)
        }));
        let level = healed.elapsed();
        shared.at_rest.store(true, Ordering::Relaxed);
        if violations.is_empty() {
            let pair = &self.pair;
            let index = &self.index;
            let histories = &self.scribe.histories;
            for side in [Side::Leader, Side::Follower] {
                violations.extend(survey::settled(UPKEEP_LIMIT, || {
                    survey::copies(pair, side, &shards, histories)
                }));
            }
            violations.extend(survey::settled(UPKEEP_LIMIT, || {
                survey::upkeep(pair, index, true)
            }));
            violations.extend(survey::settled(UPKEEP_LIMIT, || {
                survey::mappings(pair, index)
            }));
            violations.extend(survey::read_only(pair, index));
            let digests = pair.retry_until_ok(
                Side::Follower,
                "GET",
                &format!("/_plugins/_replication/{index}/_verify"),
                None,
                CHANGE_LIMIT,
            )?;
            if digests["equal"] != true {
                violations.push(Violation::new(
                    Kind::Diverged,
                    format!("the digests differ: {digests}"),
                ));
            }
        }
        let snapshots = shared.take_snapshots();
        violations.extend(prefix::check(&self.scribe.histories, &snapshots));
        violations.extend(prefix::goes_on(&snapshots));
        let operations = self.scribe.histories.values().map(Vec::len).sum();
        self.report
            .note_settled(level, acknowledged.len(), &snapshots, operations);
        Ok(violations)
    }
}

/// Extracts the report for one shard from a `_promote` response.
fn reported(answer: &Value, index: &str, shard: u32) -> Option<Reported> {
    let answer = &answer["indices"][index];
    let name = format!("[{index}][{shard}]");
    let row = answer["shards"]
        .as_array()?
        .iter()
        .find(|row| row["shard_id"] == name.as_str())?;
    Some(Reported {
        leader_answered: answer["leader"] == "reachable" && answer["warning"].is_null(),
        leader_checkpoint: row["leader_checkpoint"].as_i64()?,
        follower_checkpoint: row["follower_checkpoint"].as_i64()?,
        missing: row.get("missing_operations")?.as_i64().unwrap_or(0),
    })
}
