//! Synchronous followers: what an acknowledgement promises, and what happens while the follower is
//! away.

mod alone;
mod heartbeat;
mod planted;
mod secured;
mod strict;

use crate::NODE;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::client::Request;
use tandem_cluster_tests::cluster::{Plan, TestCluster};
use tandem_cluster_tests::process::{TestNode, eventually, replication_status};
use tandem_cluster_tests::varied::varied;

const LIMIT: Duration = Duration::from_secs(60);
const CCR: &str = "/_plugins/_replication";
const FOLLOWERS: &str = "index.plugins.replication.leader.synchronous_followers";
const ALONE_AFTER: &str = "index.plugins.replication.leader.alone_after";

/// A response to a request for one document.
#[derive(Debug)]
struct Answer {
    status: u16,
    warning: Option<String>,
    text: String,
}

fn send(node: &TestNode, method: &str, target: &str, body: Option<&Value>) -> Answer {
    let request = Request {
        method: method.into(),
        target: target.into(),
        headers: body
            .map(|_| ("Content-Type".to_owned(), "application/json".to_owned()))
            .into_iter()
            .collect(),
        body: body.map(|body| body.to_string().into_bytes()),
        chunked: false,
    };
    let response = node.client().send(&request).unwrap();
    Answer {
        status: response.status,
        warning: response.header("warning").map(str::to_owned),
        text: response.text(),
    }
}

fn write(node: &TestNode, target: &str) -> Answer {
    send(node, "PUT", target, Some(&json!({"n": 1})))
}

/// Returns `tandem.synchronous` of the first follower of an index, as reported by the leader.
fn part(leader: &TestNode, index: &str) -> Value {
    leader.must(200, "GET", &format!("{CCR}/{index}/_followers"), None)["indices"][index][0]["tandem"]["synchronous"].take()
}

fn reaches(leader: &TestNode, index: &str, state: &str) {
    eventually(LIMIT, &format!("the follower is {state}"), || {
        part(leader, index)["state"] == state
    });
}

/// Two clusters. The index `w` of `east` has the follower `w` in `west`, which is complete.
struct Pair {
    east: TestCluster,
    west: TestCluster,
}

/// The configuration of a [`Pair`].
#[derive(Default)]
struct Shape<'a> {
    /// The nodes of `east` beyond the first.
    more_nodes: usize,
    /// The planted bug of all nodes.
    bug: &'a str,
    /// More settings of the index.
    settings: Value,
}

impl Pair {
    fn start(name: &str, shape: &Shape<'_>) -> Self {
        let variables = [("PLANTED_BUG", shape.bug)];
        let plan = Plan {
            variables: &variables,
            ..Plan::default()
        };
        let start = |side: &str, nodes| {
            TestCluster::start_as(NODE, &format!("{name}-{side}"), nodes, &plan)
        };
        let (east, west) = std::thread::scope(|scope| {
            let west = scope.spawn(|| start("west", 1));
            (start("east", 1 + shape.more_nodes), west.join().unwrap())
        });
        let mut settings = json!({"number_of_replicas": 0, FOLLOWERS: [format!("{name}-west")]});
        settings
            .as_object_mut()
            .unwrap()
            .extend(shape.settings.as_object().cloned().unwrap_or_default());
        east.any().must(
            200,
            "PUT",
            "/w",
            Some(&varied(
                name,
                json!({"settings": settings, "mappings": {"properties": {"n": {"type": "long"}}}}),
            )),
        );
        east.wait_for_green();
        let early = write(east.any(), "/w/_doc/early");
        assert!(
            early.status == 201
                && early.warning.is_some_and(
                    |text| text.contains(&format!("[w] acknowledged without [{name}-west]"))
                )
        );
        let seeds = json!({"persistent": {"cluster.remote.leader.seeds": [east.any().seed()]}});
        west.any()
            .must(200, "PUT", "/_cluster/settings", Some(&seeds));
        west.any().must(
            200,
            "PUT",
            &format!("{CCR}/w/_start"),
            Some(&json!({"leader_alias": "leader", "leader_index": "w"})),
        );
        east.nodes
            .iter()
            .for_each(|node| reaches(node, "w", "complete"));
        eventually(LIMIT, "the follower knows", || {
            replication_status(west.any(), "w")["tandem"]["synchronous"]["state"] == "complete"
        });
        Self { east, west }
    }

    /// Makes the follower receive operations without confirming them, by requiring a second copy
    /// that cannot be allocated.
    fn withhold_confirmations(&self) {
        self.demand_copies("2");
    }

    fn demand_copies(&self, copies: &str) {
        const KEY: &str = "index.write.min_in_sync_copies";
        let west = self.west.any();
        west.must(
            200,
            "PUT",
            &format!("{CCR}/w/_update"),
            Some(&json!({"settings": {KEY: copies}})),
        );
        eventually(LIMIT, "the override applies", || {
            west.must(200, "GET", "/w/_settings?flat_settings=true", None)["w"]["settings"][KEY]
                == copies
        });
    }

    /// Creates a document that the follower does not confirm, and returns the last response.
    /// Retries, because a request that arrives while the follower reconnects is rejected before
    /// anything is written, and a slow one may time out before that.
    fn write_unconfirmed(&self, id: &str) -> Answer {
        let mut last = None;
        eventually(LIMIT, "the write is sequenced", || {
            let answer = last.insert(write(
                self.east.any(),
                &format!("/w/_create/{id}?timeout=1s"),
            ));
            answer.status != 503
                && send(self.east.any(), "GET", &format!("/w/_doc/{id}"), None).status == 200
        });
        last.unwrap()
    }

    fn promote(&self) -> Value {
        self.west.any().must(
            200,
            "POST",
            &format!("{CCR}/_promote"),
            Some(&json!({"indices": ["w"]})),
        )
    }
}
