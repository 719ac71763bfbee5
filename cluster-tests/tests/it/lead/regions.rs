//! Two clusters and a witness, connected for failover.

use crate::NODE;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, eventually};
use tandem_cluster_tests::varied::varied;

pub(crate) const LIMIT: Duration = Duration::from_secs(90);
pub(crate) const GROUP: &str = "/_plugins/_replication/_group/shop";
pub(crate) const FAILOVER: &str = "/_plugins/_replication/_group/shop/_failover";

pub(crate) struct Regions {
    /// East, which leads at first, and west.
    pub(crate) sides: [TestNode; 2],
    pub(crate) witness: TestNode,
}

/// Starts a node with the settings of `tandem witness`.
pub(crate) fn start_witness(name: &str) -> TestNode {
    TestNode::start_with(NODE, name, &["node.roles=cluster_manager"])
}

impl Regions {
    pub(crate) fn start() -> Self {
        Self::start_with(|name| TestNode::start(NODE, name))
    }

    /// As [`Self::start`], with a function that starts east and west by name.
    pub(crate) fn start_with(side: fn(&str) -> TestNode) -> Self {
        let regions = Self::of(side, start_witness);
        regions.connect(|from, to, alias| {
            from.must(
                200,
                "PUT",
                "/_cluster/settings",
                Some(
                    &json!({"persistent": {format!("cluster.remote.{alias}.seeds"): [to.seed()]}}),
                ),
            );
        });
        regions
    }

    pub(crate) fn start_secured() -> Self {
        let start = |name: &str| TestNode::start_secured(NODE, name, &[]);
        let regions = Self::of(start, start);
        regions.connect(|from, to, alias| {
            let mut remote = json!({"alias": alias, "seeds": [to.seed()]});
            // East already trusts west, from pairing in the other direction.
            if alias != "west" {
                remote["code"] = to.must(
                    200,
                    "POST",
                    "/_plugins/_security/api/remote_clusters/_invite",
                    None,
                )["code"]
                    .take();
            }
            from.must(200, "POST", "/_remote/_add", Some(&remote));
        });
        regions
    }

    fn of(side: fn(&str) -> TestNode, witness: fn(&str) -> TestNode) -> Self {
        std::thread::scope(|scope| {
            let sides = ["east", "west"].map(|name| scope.spawn(move || side(name)));
            let witness = witness("witness");
            Self {
                sides: sides.map(|side| side.join().unwrap()),
                witness,
            }
        })
    }

    fn connect(&self, connect: impl Fn(&TestNode, &TestNode, &str)) {
        let [east, west] = &self.sides;
        for (here, other, name) in [(west, east, "east"), (east, west, "west")] {
            connect(here, other, name);
            connect(here, &self.witness, "w");
            here.must(
                200,
                "PUT",
                "/_cluster/settings",
                Some(
                    &json!({"persistent": {"plugins.replication.leader.may_hold_writes": [name]}}),
                ),
            );
        }
    }

    /// Creates `shop-orders` in east, and its group in west.
    pub(crate) fn put_group(&self, synchronous: bool, mut failover: Value) {
        let [east, west] = &self.sides;
        east.must(
            200,
            "PUT",
            "/shop-orders",
            Some(&varied(
                "shop-orders",
                json!({"settings": {"number_of_shards": 2, "number_of_replicas": 0}}),
            )),
        );
        failover["witnesses"] = json!(["w"]);
        let use_roles = json!({
            "leader_cluster_role": "cross_cluster_replication_leader_full_access",
            "follower_cluster_role": "cross_cluster_replication_follower_full_access",
        });
        let group = json!({"leader_alias": "east", "pattern": "shop-*", "synchronous": synchronous, "failover": failover, "use_roles": use_roles});
        west.must(200, "PUT", GROUP, Some(&group));
    }

    /// Adds a synchronous group whose lead changes only when a test asks for it.
    pub(crate) fn with_long_lease(self) -> Self {
        self.put_group(true, json!({"lease": super::LONG_LEASE}));
        self
    }

    /// Waits until one side leads and the other could take over. Returns the leader.
    pub(crate) fn leader_with_heir(&self) -> usize {
        let mut leader = None;
        eventually(LIMIT, "one cluster leads, and the other is an heir", || {
            let states = self.sides.each_ref().map(failover);
            let has_heir = |at: &usize| {
                let own = &states[*at];
                let other = &states[1 - *at];
                own["state"] == "leading"
                    && own["heirs"] == json!(["east", "west"])
                    && other["takeover"]["eligible"] == true
            };
            leader = (0..2).find(has_heir);
            leader.is_some()
        });
        leader.unwrap()
    }
}

pub(crate) fn failover(node: &TestNode) -> Value {
    node.must(200, "GET", FAILOVER, None)
}

pub(crate) fn leads(node: &TestNode) -> bool {
    let (status, body) = node
        .client()
        .json("GET", &format!("{GROUP}/_leader"), None)
        .unwrap();
    assert!(
        matches!(status, 200 | 503) && body["leads"] == (status == 200),
        "{status}: {body}"
    );
    status == 200
}

pub(crate) fn wait_for_lead(node: &TestNode) {
    eventually(LIMIT, "the cluster leads", || leads(node));
}

/// Returns whether the write was acknowledged.
pub(crate) fn write(node: &TestNode, id: usize) -> bool {
    let answer = node.client().json(
        "PUT",
        &format!("/shop-orders/_doc/{id}?timeout=5s"),
        Some(&json!({"n": id})),
    );
    answer.is_ok_and(|(status, _)| matches!(status, 200 | 201))
}

/// Checks that one attempt at a write is acknowledged, within the default timeout.
#[track_caller]
pub(crate) fn must_write(node: &TestNode, id: usize) {
    let (status, answer) = node
        .client()
        .json(
            "PUT",
            &format!("/shop-orders/_doc/{id}"),
            Some(&json!({"n": id})),
        )
        .unwrap();
    assert!(matches!(status, 200 | 201), "{status}: {answer}");
}

pub(crate) fn write_eventually(node: &TestNode, id: usize) {
    eventually(LIMIT, "the write is acknowledged", || write(node, id));
}
