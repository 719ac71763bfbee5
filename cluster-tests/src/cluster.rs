//! A test cluster with one process per node.

use crate::disk::SmallDisk;
use crate::link::{Link, Shape};
use crate::network::Network;
use crate::process::{Placement, TestNode, eventually};
use serde_json::Value;
use std::path::Path;
use std::time::Duration;
use tandem_tls::Authority;

/// How long a cluster may take to turn green.
pub const GREEN_LIMIT: Duration = Duration::from_secs(60);
/// The suffixes of node names.
const LETTERS: &str = "abcdefghijklmnopqrstuvwxyz";
/// The size of a small disk, megabytes.
const SMALL_DISK: u32 = 512;
/// The shortest allowed disk check interval, for clusters with small disks.
const DISK_WATCH: &str = "cluster.info.update.interval=10s";
/// The setting that names the zone of a node.
pub const ZONE_SETTING: &str = "node.attr.zone";

/// Returns the zone of the node with this number. The nodes go to the zones in turn, if there are
/// several.
pub fn zone_of(node: usize, zones: usize) -> Option<String> {
    (zones > 1).then(|| format!("zone-{}", node % zones))
}

/// A cluster of several processes on this machine.
pub struct TestCluster {
    /// The nodes. A killed node keeps its position.
    pub nodes: Vec<TestNode>,
    /// The cluster's private network, if any. Declared after `nodes` so that it is dropped after
    /// them.
    pub network: Option<Network>,
    /// The link to each node, if the plan asks for links.
    pub links: Vec<Link>,
}

/// The configuration of a test cluster.
#[derive(Clone, Debug, Default)]
pub struct Plan<'a> {
    /// More settings for each node, each as `key=value`.
    pub settings: &'a [&'a str],
    /// Variables in the environment of each node.
    pub variables: &'a [(&'a str, &'a str)],
    /// Whether each node gets its own network namespace, which allows partitions.
    pub own_network: bool,
    /// How many nodes, counted from the last, get a small disk that a test can fill.
    pub small_disks: usize,
    /// The traffic shaping of the links between nodes; `None` for direct connections.
    pub links: Option<Shape>,
    /// The number of zones; see [`zone_of`].
    pub zones: usize,
}

impl TestCluster {
    /// Starts `count` nodes that form the cluster `name` together, and waits until all are members.
    ///
    /// # Panics
    /// When the cluster does not form.
    pub fn start(program: &str, name: &str, count: usize) -> Self {
        Self::start_with(program, name, count, &[])
    }

    /// Like `start`, with extra `key=value` settings for each node.
    ///
    /// # Panics
    /// When the cluster does not form.
    pub fn start_with(program: &str, name: &str, count: usize, settings: &[&str]) -> Self {
        Self::start_as(
            program,
            name,
            count,
            &Plan {
                settings,
                ..Plan::default()
            },
        )
    }

    /// Like `start_with`, but with TLS and users. The clients of the nodes sign in as `admin`.
    ///
    /// # Panics
    /// When the cluster does not form.
    pub fn start_secured(program: &str, name: &str, count: usize, settings: &[&str]) -> Self {
        let authority = Authority::generate().expect("a certificate authority");
        Self::start_under(
            program,
            name,
            count,
            &Plan {
                settings,
                ..Plan::default()
            },
            &[],
            Some(&authority),
        )
    }

    /// Like `start`, configured by `plan`.
    ///
    /// # Panics
    /// When the cluster does not form, or the plan needs network namespaces and this machine cannot
    /// create them.
    pub fn start_as(program: &str, name: &str, count: usize, plan: &Plan<'_>) -> Self {
        let network = plan.own_network.then(|| {
            Network::create(count)
                .unwrap_or_else(|error| panic!("network faults cannot be made here: {error}"))
        });
        let places: Vec<Placement> = network
            .iter()
            .flat_map(|network| (0..count).map(|node| network.place(node)))
            .collect();
        Self {
            network,
            ..Self::start_at(program, name, count, plan, &places)
        }
    }

    /// Like `start_as`, but places the nodes in a network that the caller owns. With no `places`,
    /// they run on the loopback address.
    ///
    /// # Panics
    /// When the cluster does not form.
    pub fn start_at(
        program: &str,
        name: &str,
        count: usize,
        plan: &Plan<'_>,
        places: &[Placement],
    ) -> Self {
        Self::start_under(program, name, count, plan, places, None)
    }

    /// Like `start_at`. With an `authority` the cluster has TLS and users.
    ///
    /// # Panics
    /// When the cluster does not form.
    pub fn start_under(
        program: &str,
        name: &str,
        count: usize,
        plan: &Plan<'_>,
        places: &[Placement],
        authority: Option<&Authority>,
    ) -> Self {
        assert!(
            count <= LETTERS.len(),
            "a cluster has at most {} nodes",
            LETTERS.len()
        );
        let names: Vec<String> = LETTERS
            .chars()
            .take(count)
            .map(|letter| format!("{name}-{letter}"))
            .collect();
        let own = || {
            plan.settings
                .iter()
                .map(|setting| (*setting).to_owned())
                .collect()
        };
        let mut nodes: Vec<TestNode> = names
            .iter()
            .map(|node| TestNode::new(Path::new(program), name, node, own()))
            .collect();
        for (number, node) in nodes.iter_mut().enumerate() {
            for (variable, value) in plan.variables {
                node.set_variable(variable, value);
            }
            node.configure(
                zone_of(number, plan.zones).map(|zone| format!("{ZONE_SETTING}={zone}")),
            );
            if let Some(place) = places.get(number) {
                node.put(place.clone());
            }
            if plan.small_disks > 0 {
                node.configure([DISK_WATCH.to_owned()]);
            }
            if number + plan.small_disks >= count {
                node.give_disk(SMALL_DISK);
            }
            if let Some(authority) = authority {
                node.secure_with(authority);
            }
        }
        let links: Vec<Link> = nodes
            .iter_mut()
            .filter_map(|node| Some(Link::to(node, plan.links?)))
            .collect();
        let seeds: Vec<String> = if links.is_empty() {
            nodes.iter().map(TestNode::seed).collect()
        } else {
            links.iter().map(Link::address).collect()
        };
        for node in &mut nodes {
            node.configure([
                format!("discovery.seed_hosts={}", seeds.join(",")),
                format!("cluster.initial_cluster_manager_nodes={}", names.join(",")),
            ]);
            node.spawn();
        }
        let cluster = Self {
            nodes,
            network: None,
            links,
        };
        cluster.wait_for_nodes(count);
        cluster
    }

    /// Returns the running nodes.
    pub fn running(&self) -> impl Iterator<Item = &TestNode> {
        self.nodes.iter().filter(|node| node.process_id().is_some())
    }

    /// Returns the nodes' small disks.
    pub fn disks(&self) -> impl Iterator<Item = &SmallDisk> {
        self.nodes.iter().filter_map(TestNode::disk)
    }

    /// Returns a running node.
    ///
    /// # Panics
    /// When no node is running.
    pub fn any(&self) -> &TestNode {
        self.running().next().expect("a node runs")
    }

    /// Waits until each running node knows of `count` members.
    ///
    /// # Panics
    /// When they do not find each other.
    pub fn wait_for_nodes(&self, count: usize) {
        let target = format!("/_cluster/health?wait_for_nodes={count}&timeout=1s");
        eventually(
            Duration::from_secs(30),
            &format!("{count} nodes are one cluster"),
            || {
                self.running().all(|node| {
                    node.client()
                        .json("GET", &target, None)
                        .is_ok_and(|(status, _)| status == 200)
                })
            },
        );
    }

    /// Waits until the cluster is green.
    ///
    /// # Panics
    /// When that takes longer than [`GREEN_LIMIT`].
    pub fn wait_for_green(&self) {
        eventually(GREEN_LIMIT, "every copy serves", || {
            let answer = self.any().client().json(
                "GET",
                "/_cluster/health?wait_for_status=green&timeout=1s",
                None,
            );
            answer.is_ok_and(|(status, health)| status == 200 && health["status"] == "green")
        });
    }

    /// Returns the position in `nodes` of the node called `name`.
    ///
    /// # Panics
    /// When no node has that name.
    pub fn place_of(&self, name: &str) -> usize {
        self.nodes
            .iter()
            .position(|node| node.name() == name)
            .expect("a node of this cluster")
    }

    /// Returns the position in `nodes` of the node that holds a shard's primary.
    ///
    /// # Panics
    /// When the request fails, or the shard has no assigned primary.
    pub fn primary_of(&self, index: &str, shard: u32) -> usize {
        let rows = self.any().must(
            200,
            "GET",
            &format!("/_cat/shards/{index}?format=json"),
            None,
        );
        let number = shard.to_string();
        let is_it = |row: &&Value| row["shard"] == number.as_str() && row["prirep"] == "p";
        let row = rows
            .as_array()
            .into_iter()
            .flatten()
            .find(is_it)
            .expect("the shard has a primary");
        // A relocating copy is listed as `source -> target`.
        let node = row["node"].as_str().expect("it is on a node");
        self.place_of(node.split_once(" -> ").map_or(node, |(from, _)| from))
    }

    /// Returns the position in `nodes` of the cluster manager.
    ///
    /// # Panics
    /// When no cluster manager is known.
    pub fn manager(&self) -> usize {
        let rows = self.any().must(
            200,
            "GET",
            "/_cat/nodes?format=json&h=name,cluster_manager",
            None,
        );
        let row = rows
            .as_array()
            .into_iter()
            .flatten()
            .find(|row| row["cluster_manager"] == "*")
            .expect("a node manages the cluster");
        self.place_of(row["name"].as_str().expect("it has a name"))
    }
}
