//! Runs a plan in the simulation. The director is one more client thread; its actions are applied
//! between two simulation steps.

use crate::nodes::SimNode;
use crate::threads::Threads;
use crate::trace::Trace;
use crate::world::{self, Conditions};
use crate::{bandwidth, calendar, run};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Sender, channel};
use std::time::Duration;
use tandem_cluster_tests::chaos::regions::{
    self, Act, Address, Addresses, Layout, Plan, Region, Report, Stage,
};
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::history::RunClock;
use tandem_cluster_tests::random::Random;
use tandem_common::env::disk::{CrashState, DiskCondition};
use turmoil::Sim;

/// The time slice of a node. Idle steps dominate the cost, so it is long. Multi-node clusters need
/// a shorter one, because taking a moment needs low latency.
const TICK_OF_SINGLE_NODES: Duration = Duration::from_millis(10);
const TICK_OF_CLUSTERS: Duration = Duration::from_millis(3);
/// The maximum latency within a region.
const LATENCY_MAX: Duration = Duration::from_millis(2);
/// The maximum simulated duration.
const LONGEST: Duration = Duration::from_secs(900);

/// The director's end of the action channel.
struct Acts(Sender<Act>);

impl Stage for Acts {
    fn act(&mut self, act: Act) {
        self.0
            .send(act)
            .expect("the simulation outlives the director");
    }
}

struct Simulation {
    sim: Sim<'static>,
    /// In the order of [`Region::STAGED`].
    nodes: [Vec<SimNode>; 5],
    conditions: [Conditions; 5],
    /// The copies of the regions' disks, one for each node.
    copies: BTreeMap<Region, Vec<CrashState>>,
    /// The nodes of all clones so far. A host cannot be removed.
    clones: Vec<SimNode>,
    folder: PathBuf,
    distance: Duration,
    tick: Duration,
    random: Random,
}

/// Runs a plan and also returns the trace of the clients. Call at most once per process.
pub(super) fn run(plan: Plan) -> (Report, String) {
    run_on(
        plan.layout(),
        plan.threads(),
        move |stage, addresses, clock| regions::play(&plan, stage, addresses, clock),
    )
}

/// Like `run`, for any script. It gets the addresses for each of its `threads`, and must use them
/// all.
pub(super) fn run_on(
    layout: Layout,
    threads: usize,
    play: impl FnOnce(&mut dyn Stage, Vec<Addresses>, RunClock) -> Report + Send + 'static,
) -> (Report, String) {
    run::seeded(layout.seed, move |folder| {
        run_here(&layout, threads, folder, play)
    })
}

fn run_here(
    layout: &Layout,
    count: usize,
    folder: &Path,
    play: impl FnOnce(&mut dyn Stage, Vec<Addresses>, RunClock) -> Report + Send + 'static,
) -> (Report, String) {
    let trace = Trace::default();
    let threads = Threads::new(trace.clone());
    let mut simulation = Simulation::start(layout, folder);
    let addresses: Vec<Addresses> = (0..count)
        .map(|number| simulation.addresses(&threads, number))
        .collect();
    let clock = RunClock::through(threads.clock());
    let served = threads.clone();
    simulation.sim.client("clients", async move {
        served.serve_fresh();
        std::future::pending().await
    });
    let (acts, wanted) = channel();
    let director = std::thread::spawn(move || play(&mut Acts(acts), addresses, clock));
    while threads.running() > 0 {
        calendar::set(simulation.sim.elapsed());
        simulation.sim.step().expect("the simulation goes on");
        wanted.try_iter().for_each(|act| simulation.carry_out(act));
        for node in simulation.nodes.iter_mut().flatten() {
            // Restart a node that has exited, as a supervisor would.
            if !node.is_down() && !simulation.sim.is_host_running(node.name()) {
                trace.note(
                    simulation.sim.elapsed().as_micros(),
                    &format!("{} ended", node.name()),
                );
                node.cut_power(&mut simulation.sim, &mut simulation.random);
                if !node.is_stopping() {
                    node.start_again(&mut simulation.sim);
                }
            }
        }
    }
    (
        director.join().expect("the director does not panic"),
        trace.text(),
    )
}

/// Starts a cluster with the name of `region`, on hosts whose names begin with `prefix`.
fn start_nodes(
    sim: &mut Sim<'_>,
    folder: &Path,
    region: Region,
    prefix: &str,
    count: usize,
) -> Vec<SimNode> {
    let repositories = folder.join(region.repositories());
    std::fs::create_dir_all(&repositories).expect("a folder can be made");
    let more = [("path.repo", repositories.to_string_lossy().into_owned())];
    let names: Vec<String> = (1..=count)
        .map(|number| format!("{prefix}-{number}"))
        .collect();
    names
        .iter()
        .map(|name| SimNode::start_in(sim, folder, Some(region.name()), name, &names, &more))
        .collect()
}

impl Simulation {
    fn start(layout: &Layout, folder: &Path) -> Self {
        let tick = if layout.nodes.iter().all(|count| *count <= 1) {
            TICK_OF_SINGLE_NODES
        } else {
            TICK_OF_CLUSTERS
        };
        let mut sim = turmoil::Builder::new()
            .rng_seed(layout.seed)
            .tick_duration(tick)
            .simulation_duration(LONGEST)
            .max_message_latency(LATENCY_MAX)
            .tcp_capacity(4_096)
            .enable_random_order()
            .build();
        let nodes = Region::STAGED.map(|region| {
            start_nodes(
                &mut sim,
                folder,
                region,
                region.name(),
                layout.nodes[region as usize],
            )
        });
        let distance = Duration::from_millis(layout.distance_millis);
        let random = Random::new(layout.seed ^ 0x5eed);
        let copies = BTreeMap::new();
        let clones = Vec::new();
        let folder = folder.to_owned();
        let mut simulation = Self {
            sim,
            nodes,
            conditions: Default::default(),
            copies,
            clones,
            folder,
            distance,
            tick,
            random,
        };
        simulation.heal();
        simulation
    }

    fn addresses(&self, threads: &Threads, number: usize) -> Addresses {
        let way = threads.way(format!("client-{number}"));
        let address = |node: &SimNode| Address {
            name: node.name().to_owned(),
            client: Client::new(&node.url())
                .expect("a URL of our own")
                .through(way.clone()),
            seed: node.seed(),
        };
        Region::STAGED.map(|region| self.nodes[region as usize].iter().map(address).collect())
    }

    /// Calls `change` for each link from a node of `from` to another node of `to`.
    fn links(&self, from: Region, to: Region, change: impl Fn(&Sim<'static>, &str, &str)) {
        for one in &self.nodes[from as usize] {
            for other in self.nodes[to as usize]
                .iter()
                .filter(|other| other.name() != one.name())
            {
                change(&self.sim, one.name(), other.name());
            }
        }
    }

    fn carry_out(&mut self, act: Act) {
        match act {
            Act::Kill(region) => self.nodes[region as usize]
                .iter_mut()
                .for_each(|node| node.cut_power(&mut self.sim, &mut self.random)),
            Act::KillNode(region, node) => {
                self.nodes[region as usize][node].cut_power(&mut self.sim, &mut self.random)
            }
            Act::ShutDown(region) => self.nodes[region as usize]
                .iter_mut()
                .for_each(SimNode::shut_down),
            Act::ShutDownNode(region, node) => self.nodes[region as usize][node].shut_down(),
            Act::Wipe(region) => self.nodes[region as usize]
                .iter_mut()
                .for_each(|node| node.wipe(&mut self.sim)),
            Act::KeepCopy(region) => drop(
                self.copies.insert(
                    region,
                    self.nodes[region as usize]
                        .iter()
                        .map(SimNode::copy)
                        .collect(),
                ),
            ),
            Act::PutBack(region) => {
                let nodes = self.nodes[region as usize].iter_mut();
                nodes
                    .zip(&self.copies[&region])
                    .for_each(|(node, copy)| node.put_back(&mut self.sim, copy));
            }
            Act::StartClone(region) => self.start_clone(region),
            Act::DropClone => self
                .clones
                .iter_mut()
                .for_each(|node| node.replace(&mut self.sim)),
            Act::Start(region) => self.nodes[region as usize]
                .iter_mut()
                .for_each(|node| node.start_again(&mut self.sim)),
            // Usually the messages are delivered after the partition heals, as with TCP.
            Act::Cut(one, other) => match self.random.percent(85) {
                true => self.links(one, other, |sim, one, other| sim.hold(one, other)),
                false => self.links(one, other, |sim, one, other| sim.partition(one, other)),
            },
            Act::Mute { from, to } => {
                self.links(from, to, |sim, from, to| sim.partition_oneway(from, to))
            }
            Act::Isolate(region, node) => {
                let isolated = self.nodes[region as usize][node].name();
                self.nodes
                    .iter()
                    .flatten()
                    .filter(|other| other.name() != isolated)
                    .for_each(|other| self.sim.hold(isolated, other.name()));
            }
            Act::CutNode { region, node, from } => {
                let cut_off = self.nodes[region as usize][node].name();
                let others = self.nodes[from as usize]
                    .iter()
                    .filter(|other| other.name() != cut_off);
                others.for_each(|other| self.sim.hold(cut_off, other.name()));
            }
            Act::Firewall { from, to } => self.links(from, to, |sim, from, to| {
                bandwidth::block(sim.lookup(from), sim.lookup(to))
            }),
            Act::Delay(one, other, time) => self.links(one, other, |sim, one, other| {
                sim.set_link_latency(one, other, time)
            }),
            Act::Throttle {
                region,
                delay,
                megabits_per_second,
            } => self.throttle(region, delay, megabits_per_second),
            Act::SetDisk(region, node, condition) => {
                self.nodes[region as usize][node].set_disk(condition)
            }
            Act::SlowDisks(region, time) => {
                self.change(region, |conditions| conditions.work_delay = time)
            }
            Act::SetWallClock(region, millis) => {
                self.change(region, |conditions| conditions.wall_offset_millis = millis)
            }
            // The jump ends the current step at once, so add one tick to get the full gain.
            Act::GainTime(region, time) => self.nodes[region as usize]
                .iter()
                .for_each(|node| node.advance_clock(time + self.tick)),
            Act::Freeze(_) => {}
            Act::Heal => self.heal(),
        }
    }

    fn throttle(&self, region: Region, delay: Duration, megabits_per_second: u64) {
        let inside: Vec<_> = self.nodes[region as usize]
            .iter()
            .map(|node| self.sim.lookup(node.name()))
            .collect();
        let mut outside = Vec::new();
        for other in Region::STAGED.into_iter().filter(|other| *other != region) {
            self.links(region, other, |sim, one, other| {
                sim.set_link_latency(one, other, delay)
            });
            outside.extend(
                self.nodes[other as usize]
                    .iter()
                    .map(|node| self.sim.lookup(node.name())),
            );
        }
        bandwidth::limit(&inside, &outside, megabits_per_second);
        bandwidth::limit(&outside, &inside, megabits_per_second);
    }

    fn start_clone(&mut self, region: Region) {
        let copies = &self.copies[&region];
        let prefix = format!("clone{}", self.clones.len());
        let mut nodes = start_nodes(&mut self.sim, &self.folder, region, &prefix, copies.len());
        for (node, copy) in nodes.iter_mut().zip(copies) {
            node.put_back(&mut self.sim, copy);
            node.start_again(&mut self.sim);
            self.nodes[region as usize]
                .iter()
                .for_each(|original| self.sim.partition(node.name(), original.name()));
        }
        self.clones.extend(nodes);
    }

    fn change(&mut self, region: Region, change: impl FnOnce(&mut Conditions)) {
        let conditions = &mut self.conditions[region as usize];
        change(conditions);
        world::set_conditions(region.name(), *conditions);
    }

    fn heal(&mut self) {
        bandwidth::remove_limits();
        self.nodes
            .iter_mut()
            .flatten()
            .for_each(|node| node.set_disk(DiskCondition::Healthy));
        let distance = self.distance;
        for one in Region::STAGED {
            for other in Region::STAGED.into_iter().filter(|other| *other >= one) {
                // Also repairs a link.
                self.links(one, other, |sim, one, other| sim.release(one, other));
                if one != other {
                    self.links(one, other, |sim, one, other| {
                        sim.set_link_latency(one, other, distance)
                    });
                }
            }
            self.change(one, |conditions| conditions.work_delay = Duration::ZERO);
            self.carry_out(Act::Start(one));
        }
    }
}
