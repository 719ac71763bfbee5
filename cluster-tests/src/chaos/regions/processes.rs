//! Runs a plan on real processes, each in its own network namespace.

use super::{Act, Address, Addresses, Layout, Plan, Region, Report, Stage};
use crate::cluster::{self, TestCluster};
use crate::delay::Delay;
use crate::history::RunClock;
use crate::network::{Cut, Network};
use crate::process::{TestNode, copy_folder};
use crate::random::Random;
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;
use tandem_common::env::disk::DiskCondition;
use tandem_tls::Authority;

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
    /// The packet queues of thin links.
    throttles: Vec<Delay>,
    faulty_disks: Vec<(Region, usize)>,
    /// The copies of the regions' disks, with a folder for each node.
    copies: BTreeMap<Region, tempfile::TempDir>,
    clone: Vec<TestNode>,
    /// The numbers in the network that are left for a clone.
    spare: Range<usize>,
    /// Declared after the clusters, so that it is dropped after them.
    network: Network,
}

/// Runs a plan with processes of `program`, which get `variables` in their environment.
///
/// # Panics
/// When the clusters do not come up, or this machine cannot have network namespaces.
pub fn run(program: &str, plan: &Plan, variables: &[(&str, &str)]) -> Report {
    run_on(program, &plan.layout(), variables, |stage, addresses| {
        super::play(
            plan,
            stage,
            vec![addresses; plan.threads()],
            RunClock::start(),
        )
    })
}

/// Starts the clusters of a layout, and plays any script on them.
///
/// # Panics
/// As [`run`].
pub fn run_on(
    program: &str,
    layout: &Layout,
    variables: &[(&str, &str)],
    play: impl FnOnce(&mut dyn Stage, Addresses) -> Report,
) -> Report {
    let sizes = layout.nodes;
    let shared = tempfile::tempdir().expect("a temporary folder");
    let staged: usize = sizes.iter().sum();
    let spare = staged..staged + sizes.into_iter().max().unwrap_or(0);
    let network = Network::create(spare.end).unwrap_or_else(|error| {
        panic!(
            "regions need network namespaces, so root, and the programs ip and iptables: {error}"
        )
    });
    let mut stage = Processes {
        clusters: Vec::new(),
        numbers: Vec::new(),
        frozen: None,
        throttles: Vec::new(),
        faulty_disks: Vec::new(),
        copies: BTreeMap::new(),
        clone: Vec::new(),
        spare,
        network,
    };
    let mut offsets = WALL_OFFSETS;
    Random::scrambled(layout.seed).shuffle(&mut offsets);
    for ((region, size), offset) in Region::STAGED
        .into_iter()
        .zip(sizes)
        .zip(offsets.into_iter().cycle())
    {
        let first = stage.numbers.last().map_or(0, |numbers| numbers.end);
        let places: Vec<_> = (first..first + size)
            .map(|number| stage.network.place(number))
            .collect();
        let offset = offset.to_string();
        let variables = [variables, &[(WALL_OFFSET_VARIABLE, offset.as_str())]].concat();
        let repositories = shared.path().join(region.repositories());
        std::fs::create_dir_all(&repositories).expect("a folder can be made");
        let setting = format!("path.repo={}", repositories.display());
        let settings = [setting.as_str()];
        let options = cluster::Plan {
            settings: &settings,
            variables: &variables,
            ..cluster::Plan::default()
        };
        let authority = layout
            .is_secured
            .then(|| Authority::generate().expect("a certificate authority"));
        stage.clusters.push(TestCluster::start_under(
            program,
            region.name(),
            size,
            &options,
            &places,
            authority.as_ref(),
        ));
        stage.numbers.push(first..first + size);
    }
    let address = |node: &TestNode| Address {
        name: node.name().to_owned(),
        client: node.client(),
        seed: node.seed(),
    };
    let addresses: Addresses = Region::STAGED.map(|region| {
        stage.clusters[region as usize]
            .nodes
            .iter()
            .map(address)
            .collect()
    });
    let mut report = play(&mut stage, addresses);
    if !report.violations.is_empty() {
        for node in stage
            .clusters
            .iter()
            .flat_map(|cluster| &cluster.nodes)
            .chain(&stage.clone)
        {
            let log = node.log();
            let skipped = log.lines().count().saturating_sub(LOG_LINES);
            report.events.extend(
                log.lines()
                    .skip(skipped)
                    .map(|line| format!("{}: {line}", node.name())),
            );
        }
    }
    report
}

impl Processes {
    fn nodes(&mut self, region: Region) -> &mut [TestNode] {
        &mut self.clusters[region as usize].nodes
    }

    fn start(&mut self, region: Region) {
        self.nodes(region)
            .iter_mut()
            .filter(|node| node.process_id().is_none())
            .for_each(TestNode::spawn);
    }

    fn keep_copy(&mut self, region: Region) {
        self.copies
            .insert(region, tempfile::tempdir().expect("a temporary folder"));
        let nodes = &self.clusters[region as usize].nodes;
        nodes.iter().for_each(TestNode::pause);
        nodes
            .iter()
            .for_each(|node| copy_folder(&node.data(), &self.copy_of(region, node)));
        nodes.iter().for_each(TestNode::resume);
    }

    fn copy_of(&self, region: Region, node: &TestNode) -> PathBuf {
        self.copies
            .get(&region)
            .expect("a copy was kept")
            .path()
            .join(node.name())
    }

    fn put_back(&mut self, region: Region) {
        self.act(Act::Wipe(region));
        self.clusters[region as usize]
            .nodes
            .iter()
            .for_each(|node| copy_folder(&self.copy_of(region, node), &node.data()));
    }

    fn start_clone(&mut self, region: Region) {
        self.cut(&self.numbers(region), &Vec::from_iter(self.spare.clone()));
        let twin = |(node, number): (&TestNode, usize)| {
            let mut twin = node.twin();
            twin.put(self.network.place(number));
            copy_folder(&self.copy_of(region, node), &twin.data());
            twin
        };
        self.clone = self.clusters[region as usize]
            .nodes
            .iter()
            .zip(self.spare.clone())
            .map(twin)
            .collect();
        let seeds: Vec<String> = self.clone.iter().map(TestNode::seed).collect();
        for node in &mut self.clone {
            node.take_settings("discovery.seed_hosts");
            node.configure([format!("discovery.seed_hosts={}", seeds.join(","))]);
            node.spawn();
        }
    }

    fn numbers(&self, region: Region) -> Vec<usize> {
        self.numbers[region as usize].clone().collect()
    }

    fn mute(&self, from: &[usize], to: &[usize]) {
        to.iter().for_each(|to| {
            self.network
                .cut_from(from, *to, Cut::Silent, None)
                .expect("a rule can be made")
        });
    }

    fn firewall(&self, from: Region, to: Region) {
        for (node, number) in self.clusters[to as usize]
            .nodes
            .iter()
            .zip(self.numbers(to))
        {
            self.network
                .close_port(&self.numbers(from), number, node.transport_port())
                .expect("a rule can be made");
        }
    }

    fn throttle(&mut self, region: Region, delay: Duration, megabits_per_second: u64) {
        let inside = self.numbers(region);
        let outside: Vec<usize> = self
            .numbers
            .iter()
            .cloned()
            .flatten()
            .filter(|number| !inside.contains(number))
            .collect();
        for (senders, receivers) in [(&inside, &outside), (&outside, &inside)] {
            for receiver in receivers {
                self.throttles.push(
                    self.network
                        .throttle(senders, *receiver, delay, Some(megabits_per_second))
                        .expect("packets can be queued"),
                );
            }
        }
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
            Act::ShutDown(region) => std::thread::scope(|scope| {
                for node in self
                    .nodes(region)
                    .iter_mut()
                    .filter(|node| node.process_id().is_some())
                {
                    scope.spawn(move || node.terminate());
                }
            }),
            Act::ShutDownNode(region, node) => {
                let node = &mut self.nodes(region)[node];
                if node.process_id().is_some() {
                    node.terminate();
                }
            }
            Act::Wipe(region) => self.nodes(region).iter_mut().for_each(|node| {
                node.kill();
                node.wipe();
            }),
            Act::KeepCopy(region) => self.keep_copy(region),
            Act::PutBack(region) => self.put_back(region),
            Act::StartClone(region) => self.start_clone(region),
            Act::DropClone => self.clone.clear(),
            Act::Start(region) => self.start(region),
            Act::Cut(one, other) => self.cut(&self.numbers(one), &self.numbers(other)),
            Act::Mute { from, to } => self.mute(&self.numbers(from), &self.numbers(to)),
            Act::Firewall { from, to } => self.firewall(from, to),
            Act::Isolate(region, node) => {
                let isolated = self.numbers(region)[node];
                let others: Vec<usize> = self
                    .numbers
                    .iter()
                    .cloned()
                    .flatten()
                    .filter(|number| *number != isolated)
                    .collect();
                self.cut(&[isolated], &others);
            }
            Act::CutNode { region, node, from } => {
                let cut_off = self.numbers(region)[node];
                let others: Vec<usize> = self
                    .numbers(from)
                    .into_iter()
                    .filter(|number| *number != cut_off)
                    .collect();
                self.cut(&[cut_off], &others);
            }
            Act::Throttle {
                region,
                delay,
                megabits_per_second,
            } => self.throttle(region, delay, megabits_per_second),
            Act::SetDisk(region, node, condition) => {
                self.nodes(region)[node].set_disk(condition);
                self.faulty_disks.push((region, node));
            }
            Act::Freeze(region) => {
                self.nodes(region).iter().for_each(TestNode::pause);
                self.frozen = Some(region);
            }
            Act::Heal => {
                self.network.heal().expect("rules can be removed");
                self.throttles.clear();
                for (region, node) in std::mem::take(&mut self.faulty_disks) {
                    self.nodes(region)[node].set_disk(DiskCondition::Healthy);
                }
                if let Some(region) = self.frozen.take() {
                    self.nodes(region).iter().for_each(TestNode::resume);
                }
                Region::STAGED
                    .into_iter()
                    .for_each(|region| self.start(region));
            }
            Act::Delay(..) | Act::SlowDisks(..) | Act::SetWallClock(..) | Act::GainTime(..) => {}
        }
    }
}
