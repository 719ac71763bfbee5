//! Runs the trial on real processes, each in its own network namespace.

use super::{Act, Stage};
use crate::chaos::Size;
use crate::chaos::survey::Nodes;
use crate::cluster::{Plan, TestCluster, ZONE_SETTING, zone_of};
use crate::history::RunClock;
use crate::network::{Cut, Network};
use crate::process::TestNode;
use crate::workloads::{Load, Workloads};
use std::io;
use std::time::Duration;

/// The name of the cluster.
const NAME: &str = "wide";
/// The lines of each node's log that are shown after a problem.
const LOG_LINES: usize = 30;

struct Processes<'a> {
    program: &'a str,
    zones: usize,
    clock: RunClock,
    cluster: TestCluster,
    /// Declared after the cluster, so that it is dropped after it.
    network: Network,
}

/// Runs the trial with processes of `program`, and returns the problems.
///
/// # Panics
/// When the size does not fit the trial, the cluster does not form, or this machine cannot have
/// network namespaces.
pub fn run(program: &str, size: Size, seed: u64) -> Vec<String> {
    let network = Network::create(size.nodes + size.zones).unwrap_or_else(|error| {
        panic!(
            "the trial needs network namespaces, so root, and the programs ip and iptables: {error}"
        )
    });
    let places: Vec<_> = (0..size.nodes).map(|node| network.place(node)).collect();
    let cluster = TestCluster::start_at(
        program,
        NAME,
        size.nodes,
        &Plan {
            zones: size.zones,
            ..Plan::default()
        },
        &places,
    );
    let mut stage = Processes {
        program,
        zones: size.zones,
        clock: RunClock::start(),
        cluster,
        network,
    };
    let problems = super::play(size, seed, &mut stage);
    if !problems.is_empty() {
        for node in &stage.cluster.nodes {
            let log = node.log();
            let skipped = log.lines().count().saturating_sub(LOG_LINES);
            log.lines()
                .skip(skipped)
                .for_each(|line| eprintln!("{}: {line}", node.name()));
        }
    }
    problems
}

impl Processes<'_> {
    fn add(&mut self) {
        let number = self.cluster.nodes.len();
        let seeds: Vec<String> = self.cluster.nodes.iter().map(TestNode::seed).collect();
        let settings = vec![format!("discovery.seed_hosts={}", seeds.join(","))];
        let mut node = TestNode::new(self.program, NAME, &format!("{NAME}-{number}"), settings);
        node.configure(zone_of(number, self.zones).map(|zone| format!("{ZONE_SETTING}={zone}")));
        node.put(self.network.place(number));
        node.spawn();
        self.cluster.nodes.push(node);
    }

    fn cut_off(&self, these: &[usize]) {
        let those: Vec<usize> = (0..self.cluster.nodes.len())
            .filter(|node| !these.contains(node))
            .collect();
        for (from, to) in [(these, those.as_slice()), (those.as_slice(), these)] {
            to.iter().for_each(|to| {
                self.network
                    .cut_from(from, *to, Cut::Silent, None)
                    .expect("a rule can be made")
            });
        }
    }
}

impl Stage for Processes<'_> {
    fn carry_out(&mut self, act: Act<'_>) {
        match act {
            Act::Kill(nodes) => nodes
                .iter()
                .for_each(|node| self.cluster.nodes[*node].kill()),
            Act::CutOff(nodes) => self.cut_off(nodes),
            Act::Heal => {
                self.network.heal().expect("rules can be removed");
                self.cluster
                    .nodes
                    .iter_mut()
                    .filter(|node| node.process_id().is_none())
                    .for_each(TestNode::spawn);
            }
            Act::Add => self.add(),
        }
    }

    fn ask<T: Send + 'static>(
        &mut self,
        nodes: &[usize],
        work: impl FnOnce(&Nodes) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let nodes = nodes.iter().map(|node| &self.cluster.nodes[*node]);
        let clients: Vec<_> = nodes
            .map(|node| (node.name().to_owned(), node.client()))
            .collect();
        work(&clients)
    }

    fn start_workloads(&mut self, load: Load, seed: u64) -> Workloads {
        let nodes = self
            .cluster
            .nodes
            .iter()
            .map(|node| (node.name().to_owned(), node.url()))
            .collect();
        Workloads::start(self.clock.clone(), nodes, load, seed)
    }

    fn stop_workloads(&mut self, workloads: Workloads) -> io::Result<()> {
        workloads.stop();
        Ok(())
    }

    fn elapsed(&self) -> Duration {
        self.clock.elapsed()
    }

    fn processes(&self) -> Vec<u32> {
        self.cluster
            .nodes
            .iter()
            .filter_map(TestNode::process_id)
            .collect()
    }

    fn bytes_sent(&self) -> u64 {
        let of_node = |node: &TestNode| {
            let stats = node.must(200, "GET", "/_nodes/_local/stats/transport", None);
            let own = stats["nodes"]
                .as_object()
                .and_then(|nodes| nodes.values().next());
            own.and_then(|own| own["transport"]["tx_size_in_bytes"].as_u64())
                .expect("a node counts what it sends")
        };
        self.cluster.nodes.iter().map(of_node).sum()
    }
}
