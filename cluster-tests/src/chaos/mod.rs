//! Chaos: a cluster of three processes under load, to which one fault after the other happens.
//!
//! *What it is*: rounds of calm, fault, heal and check. · *Types to know*: [`Options`], [`Report`], [`nemesis::Fault`]. ·
//! **Invariants**: everything random follows from the seed of the run; after each round the cluster is whole and nothing is
//! under way while it is checked; a run that did not do what it is for is no success ([`Report::shortcomings`]). · *How it
//! fails*: what was found is in the report; a node that cannot be started panics. · *How it is tested*: planted bugs, each of
//! which a run must find.

pub mod nemesis;
pub mod replication;
mod report;
pub mod survey;

pub use report::Report;

use crate::checkers::{self, Kind, Violation};
use crate::client::Client;
use crate::cluster::{Plan, TestCluster};
use crate::history::RunClock;
use crate::random::Random;
use crate::workloads::{Load, Shared, Workloads, metadata};
use nemesis::Fault;
use serde_json::json;
use std::io;
use std::sync::PoisonError;
use std::time::{Duration, Instant};

/// How long a cluster may take until every copy serves, once nothing stands in the way any more.
const GREEN_LIMIT: Duration = Duration::from_secs(30);
/// How long copies may take to become equal after that.
const REST_LIMIT: Duration = Duration::from_secs(20);
/// A primary that was cut off may answer reads for as long as its lease runs, and a little for the answer to arrive.
pub const STALENESS_MAX: Duration = Duration::from_secs(12);
/// The indices are used for so many rounds, or until the set has so many documents: each is looked at, on every copy, after
/// each round.
const ROUNDS_OF_AN_INDEX: usize = 4;
const DOCUMENTS_OF_AN_INDEX: usize = 5_000;

/// A run.
#[derive(Clone, Debug)]
pub struct Options {
    /// What the cluster is called.
    pub name: String,
    /// Everything random follows from it.
    pub seed: u64,
    /// The faults to choose from; each happens once before any happens again.
    pub faults: Vec<Fault>,
    /// When it ends.
    pub until: Until,
    /// What clients do.
    pub load: Load,
    /// How long each round is left alone.
    pub calm: Duration,
    /// How long a fault lasts: from, to.
    pub fault: (Duration, Duration),
    /// Replicas of each shard.
    pub replicas: u32,
    /// Variables in the environment of the nodes.
    pub variables: Vec<(String, String)>,
    /// Whether the first violation that is sought ends the run.
    pub stop_when_found: bool,
    /// The kinds that are sought; empty for all. A bug has several symptoms, and timing decides which shows first.
    pub sought: Vec<Kind>,
}

/// When a run ends.
#[derive(Clone, Copy, Debug)]
pub enum Until {
    /// After so many rounds.
    Rounds(usize),
    /// After this long.
    Elapsed(Duration),
}

impl Options {
    /// A run with every fault and a load that two processors can bear.
    pub fn new(name: &str, seed: u64, until: Until) -> Self {
        let load = Load { set: 2, bulk: 160, registers: 4, sessions: 1, metadata: 1, pause: Duration::from_millis(12) };
        Self {
            name: name.to_owned(),
            seed,
            faults: Fault::ALL.to_vec(),
            until,
            load,
            calm: Duration::from_millis(400),
            fault: (Duration::from_millis(1_000), Duration::from_millis(3_000)),
            replicas: 1,
            variables: Vec::new(),
            stop_when_found: false,
            sought: Vec::new(),
        }
    }
}

/// Runs it.
///
/// # Panics
/// When the cluster does not come up, a node cannot be started, or the network cannot be cut here.
pub fn run(program: &str, options: &Options) -> Report {
    let variables: Vec<(&str, &str)> = options.variables.iter().map(|(name, value)| (&**name, &**value)).collect();
    let own_network = options.faults.iter().any(Fault::needs_network);
    // One is enough: who is primary or cluster manager changes all the time.
    let small_disks = usize::from(options.faults.iter().any(Fault::needs_disk));
    let plan = Plan { settings: &[], variables: &variables, own_network, small_disks, links: None };
    let mut cluster = TestCluster::start_as(program, &options.name, 3, &plan);
    let clock = RunClock::start();
    create_indices(&cluster.any().client(), options.replicas).expect("the indices can be created");
    cluster.wait_for_green();
    let nodes = cluster.nodes.iter().map(|node| (node.name().to_owned(), node.url())).collect();
    let workloads = Workloads::start(clock, nodes, options.load, options.seed);
    let mut random = Random::new(options.seed);
    let mut report = Report::new(options);
    let (began, mut bag) = (Instant::now(), Vec::new());
    loop {
        let over = match options.until {
            Until::Rounds(rounds) => report.rounds >= rounds,
            Until::Elapsed(limit) => began.elapsed() >= limit,
        };
        let found = report.violations.iter().any(|(.., violation)| options.sought.is_empty() || options.sought.contains(&violation.kind));
        if over || (options.stop_when_found && found) || report.is_stuck() {
            break;
        }
        if bag.is_empty() {
            bag.clone_from(&options.faults);
            random.shuffle(&mut bag);
        }
        let Some(fault) = bag.pop() else { break };
        round(&mut cluster, &workloads, options, fault, &mut random, &mut report);
    }
    report.elapsed = began.elapsed();
    report.count(&workloads.shared);
    workloads.stop();
    if !report.violations.is_empty() || report.is_stuck() {
        report.logs = cluster.nodes.iter().map(|node| (node.name().to_owned(), node.log())).collect();
    }
    report
}

fn round(cluster: &mut TestCluster, workloads: &Workloads, options: &Options, fault: Fault, random: &mut Random, report: &mut Report) {
    let shared = &workloads.shared;
    shared.forget_gap();
    std::thread::sleep(options.calm);
    let calm_gap = shared.take_gap();
    let (from, to) = options.fault;
    let spread = usize::try_from((to.saturating_sub(from)).as_millis()).unwrap_or(0) + 1;
    let limit = from + Duration::from_millis(random.below(spread) as u64);
    let index = shared.records().register_index();
    let told = nemesis::strike(cluster, fault, &index, limit, random);
    let healed = Instant::now();
    let nodes = nodes_of(cluster);
    let green = survey::green(&nodes, GREEN_LIMIT);
    let to_green = healed.elapsed();
    let gap = shared.take_gap();
    let mut violations = Vec::new();
    let mut checked = Instant::now();
    {
        // Nothing is under way from here on, until the gate opens again.
        let _closed = shared.gate.write().unwrap_or_else(PoisonError::into_inner);
        report.drained = report.drained.max(checked.elapsed());
        checked = Instant::now();
        if green {
            violations = check(&nodes, shared, staleness(options));
        }
        report.note_terms(&shared.records());
        let full = shared.records().set.len() >= DOCUMENTS_OF_AN_INDEX;
        if (full || (report.rounds + 1).is_multiple_of(ROUNDS_OF_AN_INDEX)) && violations.is_empty() && green {
            let mut records = shared.records();
            for index in [records.set_index(), records.register_index(), records.session_index()] {
                // An index that stays is only in the way.
                let _ = cluster.any().client().json("DELETE", &format!("/{index}"), None);
            }
            records.next_generation();
            create_generation(&cluster.any().client(), records.generation, options.replicas).expect("the indices can be created");
        }
    }
    report.note_round(fault, &told, calm_gap, gap, green.then_some(to_green), checked.elapsed(), violations, shared);
}

fn nodes_of(cluster: &TestCluster) -> Vec<(String, Client)> {
    cluster.nodes.iter().map(|node| (node.name().to_owned(), node.client())).collect()
}

/// Creates everything that clients use first.
///
/// # Errors
/// Any other answer than that it was done.
pub fn create_indices(client: &Client, replicas: u32) -> io::Result<()> {
    create(client, metadata::INDEX, 1, replicas)?;
    create_generation(client, 0, replicas)
}

fn create_generation(client: &Client, generation: usize, replicas: u32) -> io::Result<()> {
    [("set", 2), ("reg", 1), ("ses", 1)]
        .into_iter()
        .try_for_each(|(kind, shards)| create(client, &format!("{kind}-{generation}"), shards, replicas))
}

fn create(client: &Client, index: &str, shards: u32, replicas: u32) -> io::Result<()> {
    let body = json!({
        "settings": {
            "number_of_shards": shards, "number_of_replicas": replicas, "index.unassigned.node_left.delayed_timeout": "2s",
            "index.refresh_interval": "500ms", "index.max_result_window": survey::DOCUMENTS_MAX,
        },
        "mappings": {"properties": {"id": {"type": "keyword"}, "v": {"type": "long"}}},
    });
    match client.json("PUT", &format!("/{index}"), Some(&body))? {
        (200, _) => Ok(()),
        (status, answer) => Err(io::Error::other(format!("[{index}] was not created: {status} {answer}"))),
    }
}

/// How old a read may be.
fn staleness(options: &Options) -> Duration {
    if options.faults.iter().any(Fault::leaves_a_primary_behind) { STALENESS_MAX } else { Duration::ZERO }
}

/// Holds everything that was written down against what is there, while nothing is under way. Reads may be so old.
pub fn check(nodes: &survey::Nodes, shared: &Shared, staleness: Duration) -> Vec<Violation> {
    let mut records = shared.records();
    let indices = [records.set_index(), records.register_index(), records.session_index()];
    let [(set, mut violations), (registers, more), (_, still_more)] = indices.map(|index| survey::at_rest(nodes, &index, REST_LIMIT));
    violations.extend(more);
    violations.extend(still_more);
    let found = set.iter().map(|(id, (written, _))| (id.clone(), *written)).collect();
    violations.extend(checkers::set::check(&records.set, &found));
    records.registers.end = registers
        .into_iter()
        .filter_map(|(id, (written, source))| {
            let value = serde_json::from_str::<serde_json::Value>(&source).ok()?["v"].as_u64()?;
            Some((id, checkers::register::Found { value, written }))
        })
        .collect();
    violations.extend(checkers::register::check(&records.registers, u64::try_from(staleness.as_micros()).unwrap_or(u64::MAX)));
    violations.extend(checkers::sessions::check(&records.looks));
    violations.extend(survey::metadata(nodes, &records.metadata, REST_LIMIT));
    violations
}
