//! Several nodes as processes that are one cluster.

use crate::disk::SmallDisk;
use crate::link::{Link, Shape};
use crate::network::Network;
use crate::process::{Placement, TestNode, eventually};
use serde_json::Value;
use std::path::Path;
use std::time::Duration;

/// How long a cluster may take until every copy serves.
pub const GREEN_LIMIT: Duration = Duration::from_secs(60);
/// Node names of a cluster end in these.
const LETTERS: &str = "abcdefg";
/// The size of a small disk, megabytes.
const SMALL_DISK: u32 = 512;
/// How often nodes look at small disks: as often as they can.
const DISK_WATCH: &str = "cluster.info.update.interval=10s";

/// A cluster of several processes on this machine.
pub struct TestCluster {
    /// Its nodes; one that was killed stays in its place.
    pub nodes: Vec<TestNode>,
    /// The network between them, if it is one of their own. Behind the nodes, so that it goes after them.
    pub network: Option<Network>,
    /// The link to each node, if they were planned.
    pub links: Vec<Link>,
}

/// How a cluster of several processes is to be.
#[derive(Clone, Debug, Default)]
pub struct Plan<'a> {
    /// More settings for each node, each as `key=value`.
    pub settings: &'a [&'a str],
    /// Variables in the environment of each node.
    pub variables: &'a [(&'a str, &'a str)],
    /// Whether each node is to have a network namespace of its own, so that the network between them can be cut.
    pub own_network: bool,
    /// So many of the nodes, the last ones, have a small disk of their own, which can be filled.
    pub small_disks: usize,
    /// What the links between the nodes are like, where they are not to be direct.
    pub links: Option<Shape>,
}

impl TestCluster {
    /// Starts `count` nodes that form the cluster `name` together, and waits until all are members.
    ///
    /// # Panics
    /// When it does not come up.
    pub fn start(program: &str, name: &str, count: usize) -> Self {
        Self::start_with(program, name, count, &[])
    }

    /// The same with more settings for each node, each as `key=value`.
    ///
    /// # Panics
    /// When it does not come up.
    pub fn start_with(program: &str, name: &str, count: usize, settings: &[&str]) -> Self {
        Self::start_as(program, name, count, &Plan { settings, ..Plan::default() })
    }

    /// The same as planned.
    ///
    /// # Panics
    /// When it does not come up, or this machine cannot have network namespaces and they are asked for.
    pub fn start_as(program: &str, name: &str, count: usize, plan: &Plan<'_>) -> Self {
        let network =
            plan.own_network.then(|| Network::create(count).unwrap_or_else(|error| panic!("network faults cannot be made here: {error}")));
        let places: Vec<Placement> = network.iter().flat_map(|network| (0..count).map(|node| network.place(node))).collect();
        Self { network, ..Self::start_at(program, name, count, plan, &places) }
    }

    /// The same with a place for each node, in a network that somebody else has. Without places they run here.
    ///
    /// # Panics
    /// When it does not come up.
    pub fn start_at(program: &str, name: &str, count: usize, plan: &Plan<'_>, places: &[Placement]) -> Self {
        let names: Vec<String> = LETTERS.chars().take(count).map(|letter| format!("{name}-{letter}")).collect();
        let own = || plan.settings.iter().map(|setting| (*setting).to_owned()).collect();
        let mut nodes: Vec<TestNode> = names.iter().map(|node| TestNode::new(Path::new(program), name, node, own())).collect();
        for (number, node) in nodes.iter_mut().enumerate() {
            for (variable, value) in plan.variables {
                node.set_variable(variable, value);
            }
            if let Some(place) = places.get(number) {
                node.put(place.clone());
            }
            if plan.small_disks > 0 {
                node.configure([DISK_WATCH.to_owned()]);
            }
            if number + plan.small_disks >= count {
                node.give_disk(SMALL_DISK);
            }
        }
        let links: Vec<Link> = nodes.iter_mut().filter_map(|node| Some(Link::to(node, plan.links?))).collect();
        let seeds: Vec<String> =
            if links.is_empty() { nodes.iter().map(TestNode::seed).collect() } else { links.iter().map(Link::address).collect() };
        for node in &mut nodes {
            node.configure([
                format!("discovery.seed_hosts={}", seeds.join(",")),
                format!("cluster.initial_cluster_manager_nodes={}", names.join(",")),
            ]);
            node.spawn();
        }
        let cluster = Self { nodes, network: None, links };
        cluster.wait_for_nodes(count);
        cluster
    }

    /// The nodes that run.
    pub fn running(&self) -> impl Iterator<Item = &TestNode> {
        self.nodes.iter().filter(|node| node.process_id().is_some())
    }

    /// The small disks of its nodes.
    pub fn disks(&self) -> impl Iterator<Item = &SmallDisk> {
        self.nodes.iter().filter_map(TestNode::disk)
    }

    /// A node that runs.
    ///
    /// # Panics
    /// When none does.
    pub fn any(&self) -> &TestNode {
        self.running().next().expect("a node runs")
    }

    /// Waits until each running node knows of `count` members.
    ///
    /// # Panics
    /// When they do not find each other.
    pub fn wait_for_nodes(&self, count: usize) {
        let target = format!("/_cluster/health?wait_for_nodes={count}&timeout=1s");
        eventually(Duration::from_secs(30), &format!("{count} nodes are one cluster"), || {
            self.running().all(|node| node.client().json("GET", &target, None).is_ok_and(|(status, _)| status == 200))
        });
    }

    /// Waits until every copy of every index serves.
    ///
    /// # Panics
    /// When that takes longer than [`GREEN_LIMIT`].
    pub fn wait_for_green(&self) {
        eventually(GREEN_LIMIT, "every copy serves", || {
            let answer = self.any().client().json("GET", "/_cluster/health?wait_for_status=green&timeout=1s", None);
            answer.is_ok_and(|(status, health)| status == 200 && health["status"] == "green")
        });
    }

    /// The place of a node by its name.
    ///
    /// # Panics
    /// When there is none of that name.
    pub fn place_of(&self, name: &str) -> usize {
        self.nodes.iter().position(|node| node.name() == name).expect("a node of this cluster")
    }

    /// The place of the node that has the primary of a shard.
    ///
    /// # Panics
    /// When the cluster does not tell, or there is no primary.
    pub fn primary_of(&self, index: &str, shard: u32) -> usize {
        let rows = self.any().must(200, "GET", &format!("/_cat/shards/{index}?format=json"), None);
        let number = shard.to_string();
        let is_it = |row: &&Value| row["shard"] == number.as_str() && row["prirep"] == "p";
        let row = rows.as_array().into_iter().flatten().find(is_it).expect("the shard has a primary");
        // One that moves is shown with where it goes to.
        let node = row["node"].as_str().expect("it is on a node");
        self.place_of(node.split_once(" -> ").map_or(node, |(from, _)| from))
    }

    /// The place of the node that manages the cluster.
    ///
    /// # Panics
    /// When none is known.
    pub fn manager(&self) -> usize {
        let rows = self.any().must(200, "GET", "/_cat/nodes?format=json&h=name,cluster_manager", None);
        let row = rows.as_array().into_iter().flatten().find(|row| row["cluster_manager"] == "*").expect("a node manages the cluster");
        self.place_of(row["name"].as_str().expect("it has a name"))
    }
}
