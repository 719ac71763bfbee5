//! The run of one seed: three nodes form a cluster, clients use it during faults, then the faults are healed and the results checked.

use crate::faults::{self, Act, Fault, LATENCY_MAX};
use crate::nodes::SimNode;
use crate::threads::Threads;
use crate::trace::Trace;
use crate::world::TurmoilWorld;
use crate::{calendar, entropy};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster_tests::chaos::{self, STALENESS_MAX, survey};
use tandem_cluster_tests::checkers::Violation;
use tandem_cluster_tests::client::{Client, SimTransport};
use tandem_cluster_tests::history::RunClock;
use tandem_cluster_tests::random::Random;
use tandem_cluster_tests::workloads::{Load, Shared, Workloads};
use tandem_common::env::simulation;
use turmoil::Sim;

/// The number of nodes.
const NODES: usize = 3;
/// Replicas of each shard.
const REPLICAS: u32 = 1;
/// The number of consecutive faults in a run.
const ROUNDS: usize = 2;
/// The fault-free time before each fault, in milliseconds.
const CALM: usize = 400;
/// The minimum and maximum duration of a fault, in milliseconds.
const FAULT: (usize, usize) = (800, 3_500);
/// The timeout for the cluster to form or to turn green.
const GREEN_LIMIT: Duration = Duration::from_secs(60);
/// How long clients may take to finish.
const FINISH_LIMIT: Duration = Duration::from_secs(30);
/// The maximum simulated duration.
const LONGEST: Duration = Duration::from_secs(600);
/// The time slice of a node.
const TICK: Duration = Duration::from_millis(1);

/// The result of a run.
pub(crate) struct Outcome {
    /// The trace of all events.
    pub(crate) trace: String,
    /// The violations.
    pub(crate) wrong: Vec<String>,
    /// Writes that were acknowledged.
    pub(crate) acknowledged: u64,
    /// Which faults happened.
    pub(crate) faults: Vec<Fault>,
    /// The simulated duration.
    pub(crate) simulated: Duration,
}

struct Run {
    sim: Sim<'static>,
    nodes: Vec<SimNode>,
    threads: Threads,
    trace: Trace,
    random: Random,
}

/// Runs a seed. Call at most once per process, because the seed also determines the process's entropy.
pub(crate) fn run(seed: u64) -> Outcome {
    seeded(seed, move |folder| run_here(seed, folder))
}

/// Installs the world of a seed, and runs a simulation in it with a folder for its disks.
pub(crate) fn seeded<T: Send + 'static>(seed: u64, simulate: impl FnOnce(&Path) -> T + Send + 'static) -> T {
    // Create the folder before seeding, so that its name does not derive from the seed.
    let folder = tempfile::tempdir().expect("a temporary folder");
    entropy::seed(seed);
    assert!(simulation::install(Box::new(TurmoilWorld::new(seed))), "one simulation in a process");
    // Use a new thread, so that no thread-local state predates the seed.
    std::thread::Builder::new()
        .name("simulation".to_owned())
        .spawn(move || {
            calendar::set(Duration::ZERO);
            simulate(folder.path())
        })
        .expect("a thread")
        .join()
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

fn run_here(seed: u64, folder: &Path) -> Outcome {
    let trace = Trace::default();
    let sim = turmoil::Builder::new()
        .rng_seed(seed)
        .tick_duration(TICK)
        .simulation_duration(LONGEST)
        .max_message_latency(LATENCY_MAX)
        .repair_rate(0.2)
        .tcp_capacity(4_096)
        .enable_random_order()
        .build();
    let threads = Threads::new(trace.clone());
    let mut run = Run { sim, nodes: Vec::new(), threads: threads.clone(), trace, random: Random::new(seed ^ 0x5eed) };
    let names: Vec<String> = (1..=NODES).map(|number| format!("n{number}")).collect();
    for name in &names {
        let node = SimNode::start(&mut run.sim, folder, name, &names);
        run.nodes.push(node);
    }
    run.sim.client("clients", async move {
        threads.serve().await;
        Ok(())
    });
    let mut outcome = Outcome { trace: String::new(), wrong: Vec::new(), acknowledged: 0, faults: Vec::new(), simulated: Duration::ZERO };
    if let Err(problem) = run.play(seed, &mut outcome) {
        outcome.wrong.push(problem);
    }
    outcome.simulated = run.sim.elapsed();
    outcome.trace = run.trace.text();
    outcome
}

impl Run {
    fn play(&mut self, seed: u64, outcome: &mut Outcome) -> Result<(), String> {
        let urls: Vec<(String, String)> = self.nodes.iter().map(|node| (node.name().to_owned(), node.url())).collect();
        self.examine("form", |nodes| {
            if !survey::green(nodes, GREEN_LIMIT) {
                return Err("the nodes did not become a cluster".to_owned());
            }
            let (_, client) = &nodes[0];
            chaos::create_indices(client, REPLICAS).map_err(|error| error.to_string())?;
            if survey::green(nodes, GREEN_LIMIT) { Ok(()) } else { Err("the first indices did not become green".to_owned()) }
        })?;
        let load = Load { set: 2, bulk: 8, registers: 3, sessions: 1, metadata: 1, pause: Duration::from_millis(40) };
        let ways: Vec<Arc<dyn SimTransport>> = (0..load.set + load.registers + load.sessions + load.metadata)
            .map(|number| self.threads.way(format!("client-{number}")))
            .collect();
        let clock = RunClock::through(self.threads.clock());
        let workloads = Workloads::start_through(clock, urls, load, seed, |client, thread| client.through(ways[thread].clone()));
        drop(ways);
        let outcome_of_rounds = self.rounds(outcome);
        workloads.finish();
        let shared = workloads.shared;
        let finished = self.until(FINISH_LIMIT, |run| run.threads.running() == 0);
        outcome.acknowledged = shared.acknowledged.load(std::sync::atomic::Ordering::Relaxed);
        outcome_of_rounds?;
        if !finished? {
            return Err("the clients did not finish".to_owned());
        }
        outcome.wrong.extend(self.check(shared)?.iter().map(ToString::to_string));
        Ok(())
    }

    fn rounds(&mut self, outcome: &mut Outcome) -> Result<(), String> {
        for _ in 0..ROUNDS {
            self.pass(CALM)?;
            let millis = FAULT.0 + self.random.below(FAULT.1 - FAULT.0);
            let fault = *self.random.pick(&Fault::ALL);
            outcome.faults.push(fault);
            let mut acts = faults::plan(fault, NODES, millis, &mut self.random);
            // Never replace two disks at once: that could destroy both copies of a shard.
            let other = *self.random.pick(&Fault::ALL);
            if self.random.percent(30) && (fault, other) != (Fault::Replace, Fault::Replace) {
                outcome.faults.push(other);
                acts.extend(faults::plan(other, NODES, millis, &mut self.random));
            }
            acts.sort_by_key(|(at, _)| *at);
            let mut passed = 0;
            for (at, act) in acts {
                self.pass(at - passed)?;
                passed = at;
                self.act(act);
            }
            self.pass(millis.saturating_sub(passed))?;
            self.note("heal");
            faults::heal(&mut self.sim, &mut self.nodes);
            self.examine("green", |nodes| {
                if survey::green(nodes, GREEN_LIMIT) { Ok(()) } else { Err("the cluster did not become whole".to_owned()) }
            })?;
        }
        Ok(())
    }

    fn act(&mut self, act: Act) {
        self.note(&format!("{act:?}"));
        faults::carry_out(&mut self.sim, &mut self.nodes, act, &mut self.random);
    }

    fn note(&self, what: &str) {
        self.trace.note(self.sim.elapsed().as_micros(), what);
    }

    fn check(&mut self, shared: Arc<Shared>) -> Result<Vec<Violation>, String> {
        self.examine("check", move |nodes| Ok(chaos::check(nodes, &shared, STALENESS_MAX)))
    }

    /// Inspects the cluster from another thread while the simulation keeps running.
    fn examine<T: Send + 'static>(
        &mut self,
        name: &str,
        work: impl FnOnce(&survey::Nodes) -> Result<T, String> + Send + 'static,
    ) -> Result<T, String> {
        let before = self.threads.running();
        let way = self.threads.way(name.to_owned());
        let client = |node: &SimNode| Ok::<_, String>((node.name().to_owned(), Client::new(&node.url())?.through(way.clone())));
        let nodes: Vec<(String, Client)> = self.nodes.iter().map(client).collect::<Result<_, _>>()?;
        drop(way);
        let thread = std::thread::spawn(move || {
            nodes[0].1.pause(Duration::ZERO);
            work(&nodes)
        });
        self.until(LONGEST, |run| run.threads.running() <= before)?;
        thread.join().map_err(|_| format!("[{name}] panicked"))?
    }

    /// Advances the simulation by this many milliseconds.
    fn pass(&mut self, millis: usize) -> Result<(), String> {
        let end = self.sim.elapsed() + Duration::from_millis(millis as u64);
        self.until(LONGEST, |run| run.sim.elapsed() >= end).map(|_| ())
    }

    /// Advances the simulation until a condition holds or the time is up.
    fn until(&mut self, limit: Duration, mut condition: impl FnMut(&mut Run) -> bool) -> Result<bool, String> {
        let end = self.sim.elapsed() + limit;
        while !condition(self) {
            if self.sim.elapsed() >= end {
                return Ok(false);
            }
            calendar::set(self.sim.elapsed());
            self.sim.step().map_err(|error| format!("the simulation failed: {error}"))?;
            for node in &mut self.nodes {
                // Restart a node that has exited, as a supervisor would.
                if !node.is_down() && !self.sim.is_host_running(node.name()) {
                    self.trace.note(self.sim.elapsed().as_micros(), &format!("{} ended", node.name()));
                    node.cut_power(&mut self.sim, &mut self.random);
                    node.start_again(&mut self.sim);
                }
            }
        }
        Ok(true)
    }
}
