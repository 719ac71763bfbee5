//! Runs a plan on real processes, each in its own network namespace.

use super::{Act, Address, Addresses, Plan, Region, Report, Stage, THREADS};
use crate::cluster::{self, TestCluster};
use crate::history::RunClock;
use crate::network::{Cut, Network};
use crate::process::TestNode;
use crate::random::Random;
use std::ops::Range;

/// The environment variable with the wall clock offset of the test program `node`, in milliseconds.
pub const WALL_OFFSET_VARIABLE: &str = "TEST_WALL_OFFSET_MILLIS";
/// The wall clock of each region is off by one of these for the whole run.
const WALL_OFFSETS: [i64; 4] = [0, 500, -500, 3_600_000];
/// The lines of each node's log that a report with violations shows.
const LOG_LINES: usize = 40;

struct Processes {
    clusters: Vec<TestCluster>,
    /// The numbers of each region's nodes in the network.
    numbers: Vec<Range<usize>>,
    frozen: Option<Region>,
    /// Declared after the clusters, so that it is dropped after them.
    network: Network,
}

/// Runs a plan with processes of `program`, which get `variables` in their environment.
///
/// # Panics
/// When the clusters do not come up, or this machine cannot have network namespaces.
pub fn run(program: &str, plan: &Plan, variables: &[(&str, &str)]) -> Report {
    let sizes = [plan.nodes[0], plan.nodes[1], 1];
    let network = Network::create(sizes.iter().sum())
        .unwrap_or_else(|error| panic!("regions need network namespaces, so root, and the programs ip and iptables: {error}"));
    let mut stage = Processes { clusters: Vec::new(), numbers: Vec::new(), frozen: None, network };
    let mut offsets = WALL_OFFSETS;
    Random::scrambled(plan.seed).shuffle(&mut offsets);
    for ((region, size), offset) in Region::ALL.into_iter().zip(sizes).zip(offsets) {
        let first = stage.numbers.last().map_or(0, |numbers| numbers.end);
        let places: Vec<_> = (first..first + size).map(|number| stage.network.place(number)).collect();
        let offset = offset.to_string();
        let variables = [variables, &[(WALL_OFFSET_VARIABLE, offset.as_str())]].concat();
        let options = cluster::Plan { variables: &variables, ..cluster::Plan::default() };
        stage.clusters.push(TestCluster::start_at(program, region.name(), size, &options, &places));
        stage.numbers.push(first..first + size);
    }
    let address = |node: &TestNode| Address { name: node.name().to_owned(), client: node.client(), seed: node.seed() };
    let addresses: Addresses = Region::ALL.map(|region| stage.clusters[region as usize].nodes.iter().map(address).collect());
    let mut report = super::play(plan, &mut stage, vec![addresses; THREADS], RunClock::start());
    if !report.violations.is_empty() {
        for node in stage.clusters.iter().flat_map(|cluster| &cluster.nodes) {
            let log = node.log();
            let skipped = log.lines().count().saturating_sub(LOG_LINES);
            report.events.extend(log.lines().skip(skipped).map(|line| format!("{}: {line}", node.name())));
        }
    }
    report
}

impl Processes {
    fn nodes(&mut self, region: Region) -> &mut [TestNode] {
        &mut self.clusters[region as usize].nodes
    }

    fn start(&mut self, region: Region) {
        self.nodes(region).iter_mut().filter(|node| node.process_id().is_none()).for_each(TestNode::spawn);
    }

    fn numbers(&self, region: Region) -> Vec<usize> {
        self.numbers[region as usize].clone().collect()
    }

    fn mute(&self, from: &[usize], to: &[usize]) {
        to.iter().for_each(|to| self.network.cut_from(from, *to, Cut::Silent, None).expect("a rule can be made"));
    }

    fn cut(&self, these: &[usize], those: &[usize]) {
        self.mute(these, those);
        self.mute(those, these);
    }
}

impl Stage for Processes {
    fn act(&mut self, act: Act) {
        match act {
            Act::Kill(region) => self.nodes(region).iter_mut().for_each(TestNode::kill),
            Act::KillNode(region, node) => self.nodes(region)[node].kill(),
            Act::Start(region) => self.start(region),
            Act::Cut(one, other) => self.cut(&self.numbers(one), &self.numbers(other)),
            Act::Mute { from, to } => self.mute(&self.numbers(from), &self.numbers(to)),
            Act::Isolate(region, node) => {
                let isolated = self.numbers(region)[node];
                let others: Vec<usize> = self.numbers.iter().cloned().flatten().filter(|number| *number != isolated).collect();
                self.cut(&[isolated], &others);
            }
            Act::Freeze(region) => {
                self.nodes(region).iter().for_each(TestNode::pause);
                self.frozen = Some(region);
            }
            Act::Heal => {
                self.network.heal().expect("rules can be removed");
                if let Some(region) = self.frozen.take() {
                    self.nodes(region).iter().for_each(TestNode::resume);
                }
                Region::ALL.into_iter().for_each(|region| self.start(region));
            }
            Act::Delay(..) | Act::SlowDisks(..) | Act::SetWallClock(..) | Act::GainTime(..) => {}
        }
    }
}
