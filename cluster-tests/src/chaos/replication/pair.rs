//! Two clusters in one network, one of which follows the other.

use crate::client::Client;
use crate::cluster::{Plan, TestCluster};
use crate::network::{Cut, Network};
use crate::process::TestNode;
use serde_json::{Value, json};
use std::io;
use std::time::{Duration, Instant};

/// Nodes of each cluster.
pub const NODES: usize = 3;
/// The alias under which each cluster knows the other.
const OTHER: &str = "other";
/// The timeout for finding a primary.
const LOOK_LIMIT: Duration = Duration::from_secs(10);
/// The polling interval.
const PAUSE: Duration = Duration::from_millis(50);

/// Two clusters of which either may lead.
pub struct Pair {
    clusters: [TestCluster; 2],
    leads: usize,
    /// Declared after the clusters, so that it is dropped after them.
    network: Network,
}

/// One of the two clusters, by its current role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Side {
    /// The cluster that takes writes.
    Leader,
    /// The cluster that follows.
    Follower,
}

impl Side {
    /// The other one.
    pub const fn other(self) -> Self {
        match self {
            Side::Leader => Side::Follower,
            Side::Follower => Side::Leader,
        }
    }
}

impl Pair {
    /// Starts both clusters. The environment variables are those of the leader's nodes and of the
    /// follower's.
    ///
    /// # Panics
    /// When they do not come up, or this machine cannot have network namespaces.
    pub fn start(program: &str, name: &str, variables: [&[(&str, &str)]; 2]) -> Self {
        let network = Network::create(2 * NODES)
            .unwrap_or_else(|error| panic!("two clusters need network namespaces, so root, and the programs ip and iptables: {error}"));
        let start = |number: usize, part: &str| {
            let places: Vec<_> = (0..NODES)
                .map(|node| network.place(number * NODES + node))
                .collect();
            let plan = Plan {
                variables: variables[number],
                ..Plan::default()
            };
            TestCluster::start_at(program, &format!("{name}-{part}"), NODES, &plan, &places)
        };
        let pair = Self {
            clusters: [start(0, "east"), start(1, "west")],
            leads: 0,
            network,
        };
        for side in [Side::Leader, Side::Follower] {
            let seeds: Vec<String> = pair
                .cluster(side.other())
                .nodes
                .iter()
                .map(TestNode::seed)
                .collect();
            let settings = json!({"persistent": {format!("cluster.remote.{OTHER}.seeds"): seeds}});
            pair.cluster(side)
                .any()
                .must(200, "PUT", "/_cluster/settings", Some(&settings));
        }
        pair
    }

    fn number(&self, side: Side) -> usize {
        if side == Side::Leader {
            self.leads
        } else {
            1 - self.leads
        }
    }

    /// Returns the cluster on one side.
    pub fn cluster(&self, side: Side) -> &TestCluster {
        &self.clusters[self.number(side)]
    }

    /// Returns the cluster on one side, for killing or starting its nodes.
    pub fn cluster_mut(&mut self, side: Side) -> &mut TestCluster {
        let number = self.number(side);
        &mut self.clusters[number]
    }

    /// Returns the position of a node with a primary. Waits for one, and falls back to the first
    /// node.
    pub fn primary(&self, side: Side, index: &str, shard: u32) -> usize {
        let end = Instant::now() + LOOK_LIMIT;
        while Instant::now() < end {
            let rows = self.cluster(side).any().client().json(
                "GET",
                &format!("/_cat/shards/{index}?format=json"),
                None,
            );
            let rows = rows.map(|(_, rows)| rows).unwrap_or_default();
            let is_it =
                |row: &&Value| row["shard"] == shard.to_string().as_str() && row["prirep"] == "p";
            let row = rows.as_array().into_iter().flatten().find(is_it);
            let place = row.and_then(|row| {
                self.cluster(side)
                    .nodes
                    .iter()
                    .position(|node| row["node"] == node.name())
            });
            if let Some(place) = place {
                return place;
            }
            std::thread::sleep(PAUSE);
        }
        0
    }

    /// Swaps the roles of leader and follower.
    pub fn turn(&mut self) {
        self.leads = 1 - self.leads;
    }

    /// The nodes of a cluster, by name.
    pub fn nodes(&self, side: Side) -> Vec<(String, Client)> {
        self.cluster(side)
            .nodes
            .iter()
            .map(|node| (node.name().to_owned(), node.client()))
            .collect()
    }

    /// Cuts the traffic from one cluster to the other; with `None`, all of it.
    ///
    /// # Panics
    /// When a firewall rule cannot be added.
    pub fn cut(&self, cut: Cut, deaf: Option<Side>) {
        for side in [Side::Leader, Side::Follower]
            .into_iter()
            .filter(|side| deaf.is_none_or(|deaf| deaf == *side))
        {
            let [to, from] = [side, side.other()]
                .map(|side| self.number(side) * NODES)
                .map(|first| first..first + NODES);
            let from: Vec<usize> = from.collect();
            to.for_each(|to| {
                self.network
                    .cut_from(&from, to, cut, None)
                    .expect("a rule can be made")
            });
        }
    }

    /// Restores all links.
    ///
    /// # Panics
    /// When the rules cannot be removed.
    pub fn heal(&self) {
        self.network.heal().expect("rules can be removed");
    }

    /// Sends a request to any node of a cluster, and retries until the status is 200 or the time is
    /// up.
    ///
    /// # Errors
    /// The last response, if it is not 200.
    pub fn retry_until_ok(
        &self,
        side: Side,
        method: &str,
        target: &str,
        body: Option<&Value>,
        limit: Duration,
    ) -> io::Result<Value> {
        let end = Instant::now() + limit;
        for attempt in 0.. {
            let running: Vec<&TestNode> = self.cluster(side).running().collect();
            let node = running[attempt % running.len()];
            let last = match node
                .client()
                .with_silence_limit(Duration::from_secs(35))
                .json(method, target, body)
            {
                Ok((200, answer)) => return Ok(answer),
                Ok((status, answer)) => format!("{method} {target}: {status} {answer}"),
                Err(error) => format!("{method} {target}: {error}"),
            };
            if Instant::now() >= end {
                return Err(io::Error::other(last));
            }
            std::thread::sleep(PAUSE);
        }
        Err(io::Error::other("nobody was asked"))
    }

    /// Makes one side follow an index of the other under the same name.
    ///
    /// # Errors
    /// The request still fails at the timeout.
    pub fn follow(&self, index: &str, limit: Duration) -> io::Result<()> {
        let start = json!({"leader_alias": OTHER, "leader_index": index});
        self.retry_until_ok(
            Side::Follower,
            "PUT",
            &format!("/_plugins/_replication/{index}/_start"),
            Some(&start),
            limit,
        )
        .map(drop)
    }
}
