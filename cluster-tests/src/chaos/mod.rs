//! Chaos tests: injects one fault after another into a cluster of processes under load.
//!
//! - *What it is*: rounds of calm, fault, heal and check.
//! - *Types to know*: [`Options`], [`Report`], [`nemesis::Fault`].
//! - **Invariants**: every random choice derives from the run's seed. The checks after a round run
//!   on a green cluster with no request in flight. A run that did not exercise what it should does
//!   not pass ([`Report::shortcomings`]).
//! - *How it fails*: violations go into the report; a node that cannot be started causes a panic.
//! - *How it is tested*: planted bugs, each of which a run must find.

pub mod model;
pub mod nemesis;
pub mod regions;
pub mod replication;
mod report;
mod size;
pub mod survey;
pub mod wide;

pub use report::Report;
pub use size::Size;

use crate::checkers::crowd::FinalDocument;
use crate::checkers::{self, Kind, Violation};
use crate::client::Client;
use crate::cluster::{Plan, TestCluster};
use crate::history::{Micros, RunClock};
use crate::random::Random;
use crate::workloads::{Load, Records, Shared, Workloads, crowd, metadata};
use nemesis::Fault;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io;
use std::sync::PoisonError;
use std::time::{Duration, Instant};

/// How long the cluster may take to turn green after a fault is healed.
const GREEN_LIMIT: Duration = Duration::from_secs(30);
/// How long the copies may take to converge once the cluster is green.
const REST_LIMIT: Duration = Duration::from_secs(20);
/// The maximum staleness of a read: an isolated primary may serve reads until its node lease
/// expires, plus time for the response.
pub const STALENESS_MAX: Duration = Duration::from_secs(12);
/// The indices are replaced after this many rounds, or when the set reaches the document limit
/// below, because each round checks every document on every copy.
const ROUNDS_OF_AN_INDEX: usize = 4;
const DOCUMENTS_OF_AN_INDEX: usize = 5_000;

/// The options of a run.
#[derive(Clone, Debug)]
pub struct Options {
    /// The cluster name.
    pub name: String,
    /// The seed of all random choices.
    pub seed: u64,
    /// The size of the cluster.
    pub size: Size,
    /// The faults to choose from; each happens once before any happens again.
    pub faults: Vec<Fault>,
    /// When the run ends.
    pub until: Until,
    /// The client workload.
    pub load: Load,
    /// The fault-free period at the start of each round.
    pub calm: Duration,
    /// The minimum and maximum duration of a fault.
    pub fault: (Duration, Duration),
    /// Replicas of each shard.
    pub replicas: u32,
    /// Settings of the nodes.
    pub settings: &'static [&'static str],
    /// Variables in the environment of the nodes.
    pub variables: Vec<(String, String)>,
    /// Whether the run ends at the first violation of a `sought` kind.
    pub stop_when_found: bool,
    /// The violation kinds to look for; empty for all. A bug has several symptoms, and timing
    /// decides which shows first.
    pub sought: Vec<Kind>,
}

/// When a run ends.
#[derive(Clone, Copy, Debug)]
pub enum Until {
    /// After this many rounds.
    Rounds(usize),
    /// After this long.
    Elapsed(Duration),
}

impl Options {
    /// Returns options with every fault and a load that two CPUs can handle, for three nodes or the
    /// size that the environment gives.
    pub fn new(name: &str, seed: u64, until: Until) -> Self {
        let load = Load {
            set: 2,
            bulk: 160,
            registers: 4,
            sessions: 1,
            metadata: 1,
            pause: Duration::from_millis(12),
            crowd: 16,
            crowd_pause: Duration::from_millis(200),
        };
        Self {
            name: name.to_owned(),
            seed,
            size: Size::THREE_NODES.or_given(),
            faults: Fault::ALL.to_vec(),
            until,
            load,
            calm: Duration::from_millis(400),
            fault: (Duration::from_millis(1_000), Duration::from_millis(3_000)),
            replicas: 1,
            settings: &[],
            variables: Vec::new(),
            stop_when_found: false,
            sought: Vec::new(),
        }
    }
}

/// Starts a cluster, runs the chaos rounds and returns the report.
///
/// # Panics
/// When the cluster does not form, a node cannot be started, or this machine does not support
/// network faults.
pub fn run(program: &str, options: &Options) -> Report {
    let variables: Vec<(&str, &str)> = options
        .variables
        .iter()
        .map(|(name, value)| (&**name, &**value))
        .collect();
    let own_network = options.faults.iter().any(Fault::needs_network);
    // One small disk is enough: the primaries and the cluster manager keep moving between nodes.
    let small_disks = usize::from(options.faults.iter().any(Fault::needs_disk));
    let plan = Plan {
        settings: options.settings,
        variables: &variables,
        own_network,
        small_disks,
        links: None,
        zones: options.size.zones,
    };
    let mut cluster = TestCluster::start_as(program, &options.name, options.size.nodes, &plan);
    options
        .size
        .set_up(&nodes_of(&cluster))
        .expect("the cluster can be set up");
    let clock = RunClock::start();
    create_indices(&cluster.any().client(), options.replicas).expect("the indices can be created");
    cluster.wait_for_green();
    let nodes = cluster
        .nodes
        .iter()
        .map(|node| (node.name().to_owned(), node.url()))
        .collect();
    let workloads = Workloads::start(clock, nodes, options.load, options.seed);
    let mut random = Random::new(options.seed);
    let mut report = Report::new(options);
    let began = Instant::now();
    let mut bag = Vec::new();
    loop {
        let over = match options.until {
            Until::Rounds(rounds) => report.rounds >= rounds,
            Until::Elapsed(limit) => began.elapsed() >= limit,
        };
        let found = report.violations.iter().any(|(.., violation)| {
            options.sought.is_empty() || options.sought.contains(&violation.kind)
        });
        if over || (options.stop_when_found && found) || report.is_stuck() {
            break;
        }
        if bag.is_empty() {
            bag.clone_from(&options.faults);
            random.shuffle(&mut bag);
        }
        let Some(fault) = bag.pop() else { break };
        round(
            &mut cluster,
            &workloads,
            options,
            fault,
            &mut random,
            &mut report,
        );
    }
    report.elapsed = began.elapsed();
    report.count(&workloads.shared);
    workloads.stop();
    if !report.violations.is_empty() || report.is_stuck() {
        report.logs = cluster
            .nodes
            .iter()
            .map(|node| (node.name().to_owned(), node.log()))
            .collect();
    }
    report
}

fn round(
    cluster: &mut TestCluster,
    workloads: &Workloads,
    options: &Options,
    fault: Fault,
    random: &mut Random,
    report: &mut Report,
) {
    let shared = &workloads.shared;
    shared.forget_gap();
    std::thread::sleep(options.calm);
    let calm_gap = shared.take_gap();
    let (from, to) = options.fault;
    let spread = usize::try_from((to.saturating_sub(from)).as_millis()).unwrap_or(0) + 1;
    let limit = from + Duration::from_millis(random.below(spread) as u64);
    let index = shared.records().register_index();
    let told = nemesis::inject(cluster, fault, &index, limit, random);
    let healed = Instant::now();
    let nodes = nodes_of(cluster);
    // After a harmless fault nothing has to recover under load, and a crowd that saturates the
    // machine would only keep the health requests from being answered within their timeout.
    let closed = fault
        .is_harmless()
        .then(|| shared.gate.write().unwrap_or_else(PoisonError::into_inner));
    let green = survey::green(&nodes, GREEN_LIMIT);
    drop(closed);
    let to_green = healed.elapsed();
    let gap = shared.take_gap();
    let mut violations = Vec::new();
    let mut checked = Instant::now();
    {
        // No request is in flight while the gate is locked.
        let _closed = shared.gate.write().unwrap_or_else(PoisonError::into_inner);
        report.drained = report.drained.max(checked.elapsed());
        checked = Instant::now();
        if green {
            violations = check(&nodes, shared, staleness(options));
        }
        if options.faults.iter().all(Fault::is_harmless) {
            let failures = std::mem::take(&mut shared.records().crowd.failures);
            violations.extend(failures.into_iter().map(|(span, failure)| {
                Violation::new(Kind::WrongAnswer, format!("{span:?}: {failure}"))
            }));
        }
        report.note_terms(&shared.records());
        let full = shared.records().set.len() >= DOCUMENTS_OF_AN_INDEX;
        if (full || (report.rounds + 1).is_multiple_of(ROUNDS_OF_AN_INDEX))
            && violations.is_empty()
            && green
        {
            let mut records = shared.records();
            let [busy, idle] = records.crowd_indices();
            for index in [
                records.set_index(),
                records.register_index(),
                records.session_index(),
                busy,
                idle,
            ] {
                // Best effort: a leftover index only wastes resources.
                let _ = cluster
                    .any()
                    .client()
                    .json("DELETE", &format!("/{index}"), None);
            }
            records.next_generation();
            create_generation(
                &cluster.any().client(),
                records.generation,
                options.replicas,
            )
            .expect("the indices can be created");
        }
    }
    report.note_round(
        fault,
        &told,
        calm_gap,
        gap,
        green.then_some(to_green),
        checked.elapsed(),
        violations,
        shared,
    );
}

fn nodes_of(cluster: &TestCluster) -> Vec<(String, Client)> {
    cluster
        .nodes
        .iter()
        .map(|node| (node.name().to_owned(), node.client()))
        .collect()
}

/// Creates the initial indices of the workloads.
///
/// # Errors
/// A request fails or its status is not 200.
pub fn create_indices(client: &Client, replicas: u32) -> io::Result<()> {
    create(client, metadata::INDEX, 1, replicas)?;
    create_generation(client, 0, replicas)
}

fn create_generation(client: &Client, generation: usize, replicas: u32) -> io::Result<()> {
    for index in (Records {
        generation,
        ..Records::default()
    })
    .crowd_indices()
    {
        put_index(client, &index, &crowd::index_definition(replicas))?;
    }
    [("set", 2), ("reg", 1), ("ses", 1)]
        .into_iter()
        .try_for_each(|(kind, shards)| {
            create(client, &format!("{kind}-{generation}"), shards, replicas)
        })
}

fn create(client: &Client, index: &str, shards: u32, replicas: u32) -> io::Result<()> {
    let body = json!({
        "settings": {
            "number_of_shards": shards, "number_of_replicas": replicas, "index.unassigned.node_left.delayed_timeout": "2s",
            "index.refresh_interval": "500ms", "index.max_result_window": survey::DOCUMENTS_MAX,
        },
        "mappings": {"properties": {"id": {"type": "keyword"}, "v": {"type": "long"}}},
    });
    put_index(client, index, &body)
}

fn put_index(client: &Client, index: &str, definition: &Value) -> io::Result<()> {
    match client.json("PUT", &format!("/{index}"), Some(definition))? {
        (200, _) => Ok(()),
        (status, answer) => Err(io::Error::other(format!(
            "[{index}] was not created: {status} {answer}"
        ))),
    }
}

/// Returns how stale a read may be under the faults of the run.
fn staleness(options: &Options) -> Duration {
    if options.faults.iter().any(Fault::leaves_a_primary_behind) {
        STALENESS_MAX
    } else {
        Duration::ZERO
    }
}

/// Checks the recorded operations against the cluster's data, allowing reads up to `staleness` old.
/// No request may be in flight.
pub fn check(nodes: &survey::Nodes, shared: &Shared, staleness: Duration) -> Vec<Violation> {
    let mut records = shared.records();
    let indices = [
        records.set_index(),
        records.register_index(),
        records.session_index(),
    ];
    let [(set, mut violations), (registers, more), (_, still_more)] =
        indices.map(|index| survey::at_rest(nodes, &index, REST_LIMIT));
    violations.extend(more);
    violations.extend(still_more);
    let found = set
        .iter()
        .map(|(id, (written, _))| (id.clone(), *written))
        .collect();
    violations.extend(checkers::set::check(&records.set, &found));
    records.registers.end = registers
        .into_iter()
        .filter_map(|(id, (written, source))| {
            let value = serde_json::from_str::<Value>(&source).ok()?["v"].as_u64()?;
            Some((id, checkers::register::Found { value, written }))
        })
        .collect();
    let staleness = u64::try_from(staleness.as_micros()).unwrap_or(u64::MAX);
    violations.extend(checkers::register::check(&records.registers, staleness));
    violations.extend(check_crowd(nodes, &records, staleness));
    violations.extend(checkers::sessions::check(&records.looks));
    violations.extend(survey::metadata(nodes, &records.metadata, REST_LIMIT));
    violations
}

fn check_crowd(nodes: &survey::Nodes, records: &Records, get_staleness: Micros) -> Vec<Violation> {
    let mut violations = Vec::new();
    let mut documents = BTreeMap::new();
    for index in records.crowd_indices() {
        let (found, diverged) = survey::at_rest(nodes, &index, REST_LIMIT);
        violations.extend(diverged);
        for (id, (written, source)) in found {
            let source: Value = serde_json::from_str(&source).unwrap_or_default();
            let marks = serde_json::from_value(source["marks"].clone()).unwrap_or_default();
            documents.insert(
                (index.clone(), id),
                FinalDocument {
                    version: written.version,
                    marks,
                },
            );
        }
    }
    violations.extend(checkers::crowd::check(
        &records.crowd,
        &documents,
        get_staleness,
    ));
    violations
}
