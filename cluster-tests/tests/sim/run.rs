//! The run of one seed: the nodes form a cluster, clients use it during faults, then the faults are
//! healed and the results checked.

use crate::faults::{self, Act, Fault, LATENCY_MAX};
use crate::nodes::SimNode;
use crate::threads::Threads;
use crate::trace::Trace;
use crate::world::TurmoilWorld;
use crate::{calendar, entropy};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster_tests::chaos::{self, STALENESS_MAX, Size, survey};
use tandem_cluster_tests::checkers::Violation;
use tandem_cluster_tests::client::{Client, SimTransport};
use tandem_cluster_tests::cluster::zone_of;
use tandem_cluster_tests::history::RunClock;
use tandem_cluster_tests::random::Random;
use tandem_cluster_tests::workloads::{Load, Shared, Workloads};
use tandem_common::env::simulation;
use turmoil::Sim;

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
/// How long clients may take to finish, for every three nodes.
const FINISH_LIMIT: Duration = Duration::from_secs(30);
/// The maximum simulated duration of a seed.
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

/// One simulated cluster and its clients.
pub(crate) struct Run {
    pub(crate) sim: Sim<'static>,
    pub(crate) nodes: Vec<SimNode>,
    size: Size,
    folder: PathBuf,
    /// The maximum simulated duration.
    longest: Duration,
    threads: Threads,
    trace: Trace,
    random: Random,
}

/// Runs a seed. Call at most once per process, because the seed also determines the process's
/// entropy.
pub(crate) fn run(seed: u64) -> Outcome {
    seeded(seed, move |folder| run_here(seed, folder))
}

/// Installs the world of a seed, and runs a simulation in it with a folder for its disks.
pub(crate) fn seeded<T: Send + 'static>(
    seed: u64,
    simulate: impl FnOnce(&Path) -> T + Send + 'static,
) -> T {
    // Create the folder before seeding, so that its name does not derive from the seed.
    let folder = tempfile::tempdir().expect("a temporary folder");
    entropy::seed(seed);
    assert!(
        simulation::install(Box::new(TurmoilWorld::new(seed))),
        "one simulation in a process"
    );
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
    let mut run = Run::start(seed, folder, Size::THREE_NODES.or_given(), TICK, LONGEST);
    let mut outcome = Outcome {
        trace: String::new(),
        wrong: Vec::new(),
        acknowledged: 0,
        faults: Vec::new(),
        simulated: Duration::ZERO,
    };
    if let Err(problem) = run.play(seed, &mut outcome) {
        outcome.wrong.push(problem);
    }
    outcome.simulated = run.sim.elapsed();
    outcome.trace = run.trace.text();
    outcome
}

fn node_name(node: usize) -> String {
    format!("n{}", node + 1)
}

impl Run {
    /// Starts the nodes of a size, with their disks in `folder`. Call it within [`seeded`].
    pub(crate) fn start(
        seed: u64,
        folder: &Path,
        size: Size,
        tick: Duration,
        longest: Duration,
    ) -> Self {
        let trace = Trace::default();
        let sim = turmoil::Builder::new()
            .rng_seed(seed)
            .tick_duration(tick)
            .simulation_duration(longest)
            .max_message_latency(LATENCY_MAX)
            .repair_rate(0.2)
            .tcp_capacity(4_096)
            .enable_random_order()
            .build();
        let threads = Threads::new(trace.clone());
        let folder = folder.to_owned();
        let random = Random::new(seed ^ 0x5eed);
        let mut run = Self {
            sim,
            nodes: Vec::new(),
            size,
            folder,
            longest,
            threads: threads.clone(),
            trace,
            random,
        };
        (0..size.nodes).for_each(|_| run.add_node());
        run.sim.client("clients", async move {
            threads.serve().await;
            Ok(())
        });
        run
    }

    /// Starts the next node. Those of the size form the cluster, and later ones join it.
    pub(crate) fn add_node(&mut self) {
        let number = self.nodes.len();
        let founders = Vec::from_iter((0..self.size.nodes).map(node_name));
        self.nodes.push(SimNode::start(
            &mut self.sim,
            &self.folder,
            &node_name(number),
            &founders,
            zone_of(number, self.size.zones),
        ));
    }

    fn play(&mut self, seed: u64, outcome: &mut Outcome) -> Result<(), String> {
        let size = self.size;
        self.examine("form", move |nodes| {
            if !survey::green(nodes, GREEN_LIMIT) {
                return Err("the nodes did not become a cluster".to_owned());
            }
            let (_, client) = &nodes[0];
            size.set_up(nodes)
                .and_then(|()| chaos::create_indices(client, REPLICAS))
                .map_err(|error| error.to_string())?;
            if survey::green(nodes, GREEN_LIMIT) {
                Ok(())
            } else {
                Err("the first indices did not become green".to_owned())
            }
        })?;
        let load = Load {
            set: 2,
            bulk: 8,
            registers: 3,
            sessions: 1,
            metadata: 1,
            pause: Duration::from_millis(40),
            crowd: 16,
            crowd_pause: Duration::from_millis(200),
        };
        let workloads = self.start_clients(load, seed);
        let outcome_of_rounds = self.rounds(outcome);
        let stopped = self.stop_clients(&workloads);
        let shared = workloads.shared;
        outcome.acknowledged = shared
            .acknowledged
            .load(std::sync::atomic::Ordering::Relaxed);
        outcome_of_rounds.and(stopped)?;
        outcome
            .wrong
            .extend(self.check(shared)?.iter().map(ToString::to_string));
        Ok(())
    }

    /// Starts the workloads on all nodes.
    pub(crate) fn start_clients(&self, load: Load, seed: u64) -> Workloads {
        let urls: Vec<(String, String)> = self
            .nodes
            .iter()
            .map(|node| (node.name().to_owned(), node.url()))
            .collect();
        let ways: Vec<Arc<dyn SimTransport>> = (0..load.threads())
            .map(|number| self.threads.way(format!("client-{number}")))
            .collect();
        let clock = RunClock::through(self.threads.clock());
        Workloads::start_through(clock, urls, load, seed, |client, thread| {
            client.through(ways[thread].clone())
        })
    }

    /// Ends the workloads, and advances the simulation until their requests have ended.
    pub(crate) fn stop_clients(&mut self, workloads: &Workloads) -> Result<(), String> {
        workloads.finish();
        // The client of a session searches once for each node before it ends, and each search may
        // time out.
        let limit = FINISH_LIMIT * u32::try_from(self.size.nodes.div_ceil(3)).unwrap_or(1);
        if self.until(limit, |run| run.threads.running() == 0)? {
            Ok(())
        } else {
            Err("the clients did not finish".to_owned())
        }
    }

    fn rounds(&mut self, outcome: &mut Outcome) -> Result<(), String> {
        for _ in 0..ROUNDS {
            self.pass(CALM)?;
            let millis = FAULT.0 + self.random.below(FAULT.1 - FAULT.0);
            let fault = *self.random.pick(&Fault::ALL);
            outcome.faults.push(fault);
            let mut acts = faults::plan(fault, self.nodes.len(), millis, &mut self.random);
            // Never replace two disks at once: that could destroy both copies of a shard.
            let other = *self.random.pick(&Fault::ALL);
            if self.random.percent(30) && (fault, other) != (Fault::Replace, Fault::Replace) {
                outcome.faults.push(other);
                acts.extend(faults::plan(
                    other,
                    self.nodes.len(),
                    millis,
                    &mut self.random,
                ));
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
                if survey::green(nodes, GREEN_LIMIT) {
                    Ok(())
                } else {
                    Err("the cluster did not become whole".to_owned())
                }
            })?;
        }
        Ok(())
    }

    /// Performs one step of a fault.
    pub(crate) fn act(&mut self, act: Act) {
        self.note(&format!("{act:?}"));
        faults::carry_out(&mut self.sim, &mut self.nodes, act, &mut self.random);
    }

    fn note(&self, what: &str) {
        self.trace.note(self.sim.elapsed().as_micros(), what);
    }

    fn check(&mut self, shared: Arc<Shared>) -> Result<Vec<Violation>, String> {
        self.examine("check", move |nodes| {
            Ok(chaos::check(nodes, &shared, STALENESS_MAX))
        })
    }

    /// Inspects the cluster from another thread while the simulation keeps running.
    fn examine<T: Send + 'static>(
        &mut self,
        name: &str,
        work: impl FnOnce(&survey::Nodes) -> Result<T, String> + Send + 'static,
    ) -> Result<T, String> {
        self.examine_through(name, &Vec::from_iter(0..self.nodes.len()), work)
    }

    /// Like `examine`, through some of the nodes.
    pub(crate) fn examine_through<T: Send + 'static>(
        &mut self,
        name: &str,
        chosen: &[usize],
        work: impl FnOnce(&survey::Nodes) -> Result<T, String> + Send + 'static,
    ) -> Result<T, String> {
        let before = self.threads.running();
        let way = self.threads.way(name.to_owned());
        let client = |node: &SimNode| {
            Ok::<_, String>((
                node.name().to_owned(),
                Client::new(&node.url())?.through(way.clone()),
            ))
        };
        let nodes: Vec<(String, Client)> = chosen
            .iter()
            .map(|node| &self.nodes[*node])
            .map(client)
            .collect::<Result<_, _>>()?;
        drop(way);
        let thread = std::thread::spawn(move || {
            nodes[0].1.pause(Duration::ZERO);
            work(&nodes)
        });
        self.until(self.longest, |run| run.threads.running() <= before)?;
        thread.join().map_err(|_| format!("[{name}] panicked"))?
    }

    /// Advances the simulation by this many milliseconds.
    fn pass(&mut self, millis: usize) -> Result<(), String> {
        let end = self.sim.elapsed() + Duration::from_millis(millis as u64);
        self.until(self.longest, |run| run.sim.elapsed() >= end)
            .map(|_| ())
    }

    /// Advances the simulation until a condition holds or the time is up.
    fn until(
        &mut self,
        limit: Duration,
        mut condition: impl FnMut(&mut Run) -> bool,
    ) -> Result<bool, String> {
        let end = self.sim.elapsed() + limit;
        while !condition(self) {
            if self.sim.elapsed() >= end {
                return Ok(false);
            }
            calendar::set(self.sim.elapsed());
            self.sim
                .step()
                .map_err(|error| format!("the simulation failed: {error}"))?;
            for node in &mut self.nodes {
                // Restart a node that has exited, as a supervisor would.
                if !node.is_down() && !self.sim.is_host_running(node.name()) {
                    self.trace.note(
                        self.sim.elapsed().as_micros(),
                        &format!("{} ended", node.name()),
                    );
                    node.cut_power(&mut self.sim, &mut self.random);
                    node.start_again(&mut self.sim);
                }
            }
        }
        Ok(true)
    }
}
