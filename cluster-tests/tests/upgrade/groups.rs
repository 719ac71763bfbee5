//! A synchronous group with automatic failover, made by the earlier release, stays protected while
//! its three clusters are upgraded.

use crate::{CURRENT, previous};
use serde_json::{Value, json};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually};
use tandem_cluster_tests::varied::varied;

const GROUP: &str = "/_plugins/_replication/_group/shop";
const LIMIT: Duration = Duration::from_secs(90);
const NAMES: [&str; 3] = ["east", "west", "witness"];
const EAST: usize = 0;
const WEST: usize = 1;
const WITNESS: usize = 2;
/// How many writes must be acknowledged after each step.
const WRITES_BETWEEN: usize = 5;
const WRITE_PAUSE: Duration = Duration::from_millis(50);

/// An application that writes to whichever node acknowledges.
#[derive(Default)]
struct Writer {
    acknowledged: Mutex<Vec<String>>,
    is_stopped: AtomicBool,
}

/// Stops the writer even if the test fails.
struct Stopper<'a>(&'a Writer);

impl Drop for Stopper<'_> {
    fn drop(&mut self) {
        self.0.is_stopped.store(true, Ordering::Relaxed);
    }
}

impl Writer {
    fn run(&self, clients: &[Client]) {
        let mut at = 0;
        for id in (0_u64..).take_while(|_| !self.is_stopped.load(Ordering::Relaxed)) {
            match clients[at].json(
                "PUT",
                &format!("/shop-orders/_doc/{id}?timeout=2s"),
                Some(&json!({"n": id})),
            ) {
                Ok((201, _)) => self.acknowledged.lock().unwrap().push(id.to_string()),
                _ => at = (at + 1) % clients.len(),
            }
            clients[at].pause(WRITE_PAUSE);
        }
    }

    fn acknowledged(&self) -> Vec<String> {
        self.acknowledged.lock().unwrap().clone()
    }

    fn await_progress(&self) {
        let wanted = self.acknowledged().len() + WRITES_BETWEEN;
        eventually(LIMIT, "writes are acknowledged", || {
            self.acknowledged().len() >= wanted
        });
    }

    /// Asserts that a leader has every write that was acknowledged so far.
    fn assert_nothing_lost(&self, leader: &TestNode) {
        let body = json!({"ids": self.acknowledged()});
        let mut documents = Vec::new();
        eventually(LIMIT, "every shard answers", || {
            let answer = leader.client().json(
                "POST",
                "/shop-orders/_mget?_source=false&preference=_primary",
                Some(&body),
            );
            documents = answer
                .ok()
                .and_then(|(_, answer)| answer["docs"].as_array().cloned())
                .unwrap_or_default();
            !documents.is_empty()
                && documents
                    .iter()
                    .all(|document| document["found"].is_boolean())
        });
        let lost: Vec<&Value> = documents
            .iter()
            .filter(|document| document["found"] == false)
            .map(|document| &document["_id"])
            .collect();
        assert!(lost.is_empty(), "{} lacks {lost:?}", leader.name());
    }
}

/// East, west and the witness.
struct Regions([TestCluster; 3]);

fn get(node: &TestNode, target: &str) -> Value {
    node.client()
        .json("GET", target, None)
        .map(|(_, body)| body)
        .unwrap_or_default()
}

impl Regions {
    /// Starts the earlier release and puts the group.
    fn start(nodes: usize) -> Self {
        let regions = Self(NAMES.map(|name| TestCluster::start(&previous(), name, nodes)));
        let replicas = u32::from(nodes > 1);
        let index = json!({"settings": {"number_of_shards": 2, "number_of_replicas": replicas}});
        regions.0[EAST]
            .any()
            .must(200, "PUT", "/shop-orders", Some(&index));
        for side in [EAST, WEST] {
            let mut settings =
                json!({"plugins.replication.leader.may_hold_writes": [NAMES[1 - side]]});
            for remote in [1 - side, WITNESS] {
                let seeds: Vec<String> =
                    regions.0[remote].nodes.iter().map(TestNode::seed).collect();
                settings[format!("cluster.remote.{}.seeds", NAMES[remote])] = json!(seeds);
            }
            regions.0[side].any().must(
                200,
                "PUT",
                "/_cluster/settings",
                Some(&json!({"persistent": settings})),
            );
        }
        let failover = json!({"mode": "automatic", "witnesses": ["witness"], "lease": "4s"});
        let group = json!({"leader_alias": "east", "pattern": "shop-*", "synchronous": true, "failover": failover});
        regions.0[WEST].any().must(200, "PUT", GROUP, Some(&group));
        regions
    }

    /// Waits until one side leads and the other could take over. Returns the leader.
    fn leader_with_heir(&self) -> usize {
        self.0
            .iter()
            .for_each(|cluster| cluster.wait_for_nodes(cluster.nodes.len()));
        let mut leader = None;
        eventually(LIMIT, "one cluster leads, and the other is an heir", || {
            let states =
                [EAST, WEST].map(|side| get(self.0[side].any(), &format!("{GROUP}/_failover")));
            leader = [EAST, WEST].into_iter().find(|side| {
                let own = &states[*side];
                let other = &states[1 - *side];
                own["state"] == "leading"
                    && own["heirs"] == json!(["east", "west"])
                    && other["takeover"]["eligible"] == true
            });
            leader.is_some()
        });
        self.0.iter().for_each(TestCluster::wait_for_green);
        leader.unwrap()
    }

    fn upgrade(&mut self, region: usize, writer: &Writer) {
        for number in 0..self.0[region].nodes.len() {
            crate::switch(&mut self.0[region].nodes[number], CURRENT);
            self.leader_with_heir();
            writer.await_progress();
        }
    }

    /// Kills the leader, brings it back once the other side has taken over, and gives it the lead
    /// again.
    fn fail_over_and_back(&mut self, writer: &Writer) {
        let lost = self.leader_with_heir();
        self.0[lost].nodes.iter_mut().for_each(TestNode::kill);
        writer.await_progress();
        writer.assert_nothing_lost(self.0[1 - lost].any());

        self.0[lost].nodes.iter_mut().for_each(TestNode::spawn);
        assert_eq!(self.leader_with_heir(), 1 - lost);
        self.0[lost]
            .any()
            .must(200, "POST", &format!("{GROUP}/_promote"), None);
        assert_eq!(self.leader_with_heir(), lost);
        writer.await_progress();
        writer.assert_nothing_lost(self.0[lost].any());
    }

    fn assert_a_deleted_index_is_retired(&self) {
        let side = self.leader_with_heir();
        let leader = self.0[side].any();
        let follower = self.0[1 - side].any();
        leader.must(
            200,
            "PUT",
            "/shop-old",
            Some(&varied(
                "shop-old",
                json!({"settings": {"number_of_replicas": 0}}),
            )),
        );
        leader.must(201, "PUT", "/shop-old/_doc/1", Some(&json!({})));
        eventually(LIMIT, "the follower has the index", || {
            get(follower, "/shop-old/_doc/1")["found"] == true
        });
        leader.must(200, "DELETE", "/shop-old", None);
        eventually(LIMIT, "it is retired", || {
            get(follower, "/_plugins/_replication/_retired")["retired"][0]["index"] == "shop-old"
        });
        follower.must(404, "GET", "/shop-old", None);
    }
}

fn stays_protected(nodes: usize, order: [usize; 3]) {
    let mut regions = Regions::start(nodes);
    regions.leader_with_heir();
    let sides = regions.0[..WITNESS]
        .iter()
        .flat_map(|cluster| &cluster.nodes);
    let clients: Vec<Client> = sides
        .map(|node| node.client().with_silence_limit(Duration::from_secs(3)))
        .collect();
    let writer = Writer::default();
    std::thread::scope(|scope| {
        let _stopper = Stopper(&writer);
        scope.spawn(|| writer.run(&clients));
        writer.await_progress();
        for region in order {
            eprintln!(
                "upgrading {} of {:?}",
                NAMES[region],
                order.map(|region| NAMES[region])
            );
            regions.upgrade(region, &writer);
            regions.fail_over_and_back(&writer);
        }
    });
    regions.assert_a_deleted_index_is_retired();
}

#[test]
fn a_group_of_single_nodes_stays_protected_in_every_order_of_upgrades() {
    for (first, second, third) in [
        (EAST, WEST, WITNESS),
        (WEST, WITNESS, EAST),
        (WITNESS, EAST, WEST),
    ] {
        stays_protected(1, [first, second, third]);
        stays_protected(1, [first, third, second]);
    }
}

#[test]
fn a_group_of_three_node_clusters_stays_protected_while_they_are_upgraded_node_by_node() {
    stays_protected(3, [WEST, EAST, WITNESS]);
}
