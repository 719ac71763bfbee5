//! The administrative requests: connecting the clusters, defining the group, and reading its
//! status.

use super::plan::{Mode, Plan};
use super::{Addresses, Region};
use crate::client::Client;
use crate::history::Written;
use crate::varied::Varied;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The index that is written to.
pub(super) const INDEX: &str = "shop-orders";
pub(in crate::chaos) const GROUP: &str = "/_plugins/_replication/_group/shop";
/// The timeout of a leadership probe. A node answers it from local state.
const PROBE_LIMIT: Duration = Duration::from_millis(400);
const LOCAL_READ_TIMEOUT: Duration = Duration::from_secs(2);
/// How long any other request may take.
pub(in crate::chaos) const REQUEST_LIMIT: Duration = Duration::from_secs(40);
/// The initial and the maximum polling interval.
pub(super) const LOOK_PAUSE_MIN: Duration = Duration::from_millis(50);
const LOOK_PAUSE_MAX: Duration = Duration::from_millis(400);
/// The number of documents per `_mget`.
const READ_AT_ONCE: usize = 1_000;

/// The body of a 200 response, or a description of the failure.
pub(in crate::chaos) type Answer<T = Value> = Result<T, String>;

/// Sends requests to the last node of a region.
#[derive(Clone, Copy)]
pub(in crate::chaos) struct Operator<'a> {
    pub(in crate::chaos) plan: &'a Plan,
    pub(in crate::chaos) addresses: &'a Addresses,
}

/// Returns the epoch in which the cluster of a node leads the group; 0 if it leads without
/// failover.
pub(in crate::chaos) fn led_epoch(client: &Client) -> Option<u64> {
    let answer = client.clone().with_silence_limit(PROBE_LIMIT).json(
        "GET",
        &format!("{GROUP}/_leader"),
        None,
    );
    answer
        .ok()
        .filter(|(status, _)| *status == 200)
        .map(|(_, answer)| answer["epoch"].as_u64().unwrap_or(0))
}

impl<'a> Operator<'a> {
    pub(in crate::chaos) fn client(self, region: Region) -> &'a Client {
        &self.addresses[region as usize]
            .last()
            .expect("a region has nodes")
            .client
    }

    pub(in crate::chaos) fn send(
        self,
        region: Region,
        method: &str,
        target: &str,
        body: Option<&Value>,
    ) -> Answer {
        match self
            .client(region)
            .clone()
            .with_silence_limit(REQUEST_LIMIT)
            .json(method, target, body)
        {
            Ok((200, answer)) => Ok(answer),
            Ok((status, answer)) => Err(format!(
                "{} {method} {target}: {status} {answer}",
                region.name()
            )),
            Err(error) => Err(format!("{} {method} {target}: {error}", region.name())),
        }
    }

    /// Repeats `attempt` until it succeeds or the time is over.
    pub(in crate::chaos) fn insist_for<T, E>(
        self,
        limit: Duration,
        mut attempt: impl FnMut() -> Result<T, E>,
    ) -> Result<T, E> {
        let client = self.client(Region::East);
        let clock = client.clock();
        loop {
            let outcome = attempt();
            let spent = clock.elapsed();
            if outcome.is_ok() || spent >= limit {
                return outcome;
            }
            client.pause((spent / 5).clamp(LOOK_PAUSE_MIN, LOOK_PAUSE_MAX));
        }
    }

    /// Succeeds if the cluster has all its nodes, and every copy that can be allocated is started.
    pub(in crate::chaos) fn is_whole(self, region: Region) -> Answer<()> {
        let nodes = self.addresses[region as usize].len();
        let status = if nodes > 1 { "green" } else { "yellow" };
        self.send(
            region,
            "GET",
            &format!("/_cluster/health?wait_for_nodes={nodes}&wait_for_status={status}&timeout=1s"),
            None,
        )
        .map(drop)
    }

    /// The transport addresses of a region.
    pub(in crate::chaos) fn seeds(self, region: Region) -> Vec<&'a str> {
        self.addresses[region as usize]
            .iter()
            .map(|node| node.seed.as_str())
            .collect()
    }

    /// Connects a candidate to the other two clusters, and allows the other candidate to follow
    /// synchronously and to forward writes.
    pub(in crate::chaos) fn connect(self, region: Region) -> Answer<()> {
        let other = region.other();
        let mut settings = json!({
            "plugins.replication.leader.may_hold_writes": [other.name()],
            "plugins.replication.leader.allowed_forwarders": [other.name()],
        });
        if self.plan.is_pair {
            settings["plugins.replication.standby.allowed_clusters"] = json!([other.name()]);
            settings["plugins.replication.leader.allowed_request_forwarders"] =
                json!([other.name()]);
            settings["plugins.replication.replicate.delete_index"] = json!(true);
        }
        for remote in [other, Region::Witness] {
            settings[format!("cluster.remote.{}.seeds", remote.name())] = json!(self.seeds(remote));
        }
        self.send(
            region,
            "PUT",
            "/_cluster/settings",
            Some(&json!({"persistent": settings})),
        )
        .map(drop)
    }

    /// Creates the index in east.
    pub(super) fn create_index(self) -> Answer<()> {
        // Only a primary without replicas can acknowledge while its node is cut off.
        let has_replica =
            self.plan.nodes[0] > 1 && !(self.plan.arms_late() && self.plan.mode == Mode::Lossy);
        let settings = json!({"number_of_shards": self.plan.shards, "number_of_replicas": u32::from(has_replica), "refresh_interval": "-1"});
        let body = Varied::new(self.plan.seed)
            .add_to(json!({"settings": settings, "mappings": {"dynamic": false}}));
        self.send(Region::East, "PUT", &format!("/{INDEX}"), Some(&body))
            .map(drop)
    }

    /// Lets the leader continue without its follower after a third of the lease. This setting is
    /// not replicated to the follower.
    pub(super) fn allow_alone(self, leader: Region) -> Answer<()> {
        let after = format!("{}ms", self.plan.lease_millis / 3);
        let body = json!({"index.plugins.replication.leader.alone_after": after});
        self.send(leader, "PUT", &format!("/{INDEX}/_settings"), Some(&body))
            .map(drop)
    }

    /// The definition of the group in `follower`, without failover.
    pub(super) fn definition(self, follower: Region) -> Value {
        let replicas = u32::from(self.plan.nodes[follower as usize] > 1);
        let mut definition = json!({
            "leader_alias": follower.other().name(),
            "pattern": "shop-*",
            "settings": {"index.number_of_replicas": replicas},
            "synchronous": self.plan.mode.is_synchronous(),
            "forward_writes": self.plan.forwards,
        });
        if self.plan.is_pair {
            definition["pattern"] = json!("*");
            definition["standby"] = json!(true);
            definition["forward_requests"] = json!(self.plan.forwards);
            definition["refuse_writes_if_replaced"] = json!(self.plan.forwards);
            if self.plan.gray.is_some() {
                definition["refuse_stale_reads"] = json!(true);
            }
            if self.plan.mode.falls_back() {
                definition["alone_after"] = json!(format!("{}ms", self.plan.alone_after_millis()));
            }
        }
        definition
    }

    /// The definition of the group in `follower`, with failover.
    pub(in crate::chaos) fn definition_with_failover(self, follower: Region) -> Value {
        let mut definition = self.definition(follower);
        definition["failover"] = json!({
            "mode": "automatic",
            "witnesses": [Region::Witness.name()],
            "lease": format!("{}ms", self.plan.lease_millis),
            "max_loss": if self.plan.mode == Mode::Lossy { "1h" } else { "0s" },
        });
        definition
    }

    /// Defines the group in `follower`. A cluster that has led it follows from then on.
    pub(in crate::chaos) fn define(self, follower: Region, definition: &Value) -> Answer<()> {
        self.send(follower, "PUT", GROUP, Some(definition))
            .map(drop)
    }

    pub(in crate::chaos) fn promote(self, follower: Region) -> Answer<()> {
        self.send(
            follower,
            "POST",
            &format!("{GROUP}/_promote?drain_timeout=1s"),
            None,
        )
        .map(drop)
    }

    /// Succeeds if `follower` receives operations and, in a synchronous group, the leader's writes
    /// wait for it.
    pub(super) fn follows(self, follower: Region) -> Answer<()> {
        // The full status contains temporary paths, but two runs of a seed must get identical
        // responses.
        let target = format!(
            "/_plugins/_replication/{INDEX}/_status?filter_path=status,tandem.synchronous.state"
        );
        let status = self.send(follower, "GET", &target, None)?;
        let is_complete = !self.plan.mode.is_synchronous()
            || status["tandem"]["synchronous"]["state"] == "complete";
        if status["status"] == "SYNCING" && is_complete {
            Ok(())
        } else {
            Err(format!("{} does not follow: {status}", follower.name()))
        }
    }

    /// Succeeds if `leader` holds the lead, and the other candidate may take it over.
    pub(in crate::chaos) fn is_armed(self, leader: Region) -> Answer<()> {
        let failover = self.send(leader, "GET", &format!("{GROUP}/_failover"), None)?;
        let has_heir = !self.plan.mode.is_synchronous()
            || failover["heirs"]
                .as_array()
                .is_some_and(|heirs| heirs.len() == 2);
        let is_armed =
            failover["state"] == "leading" && failover["mode"] == "automatic" && has_heir;
        if !is_armed {
            return Err(format!("{} is not armed: {failover}", leader.name()));
        }
        let failover = self.send(leader.other(), "GET", &format!("{GROUP}/_failover"), None)?;
        if failover["takeover"]["eligible"] == true {
            Ok(())
        } else {
            Err(format!("the follower could not take over: {failover}"))
        }
    }

    /// Describes the failover state of a region, for a report.
    pub(in crate::chaos) fn describe(self, region: Region) -> String {
        self.send(region, "GET", &format!("{GROUP}/_failover"), None)
            .map_or_else(|error| error, |answer| answer.to_string())
    }

    /// Returns the status of the pair as each of its clusters gives it, for a report.
    pub(super) fn describe_pair(self) -> String {
        let statuses = Region::CANDIDATES.map(|region| {
            let status = self.send(
                region,
                "GET",
                "/_plugins/_replication/_protection/_status",
                None,
            );
            status.map_or_else(
                |error| error,
                |status| format!("status at {}: {status}", region.name()),
            )
        });
        statuses.join("; ")
    }

    /// Returns the settings of the index and of the cluster in both candidates. Left out are those
    /// that identify one copy of an index, and the one that [`Self::allow_alone`] gives each
    /// leader.
    pub(super) fn settings(self) -> Answer {
        let mut settings = json!({});
        for region in Region::CANDIDATES {
            let mut index = self.send(
                region,
                "GET",
                &format!("/{INDEX}/_settings?flat_settings=true"),
                None,
            )?[INDEX]["settings"]
                .take();
            if let Some(index) = index.as_object_mut() {
                index.retain(|key, _| {
                    ![".uuid", ".creation_date", ".alone_after"]
                        .iter()
                        .any(|own| key.ends_with(own))
                });
                index.sort_keys();
            }
            let cluster =
                self.send(region, "GET", "/_cluster/settings?flat_settings=true", None)?;
            settings[region.name()] = json!({"index": index, "cluster": cluster});
        }
        Ok(settings)
    }

    /// Returns the position of the node that has the first primary.
    pub(super) fn primary(self, region: Region) -> Answer<usize> {
        let rows = self.send(
            region,
            "GET",
            &format!("/_cat/shards/{INDEX}?format=json&h=shard,prirep,node"),
            None,
        )?;
        let row = rows
            .as_array()
            .into_iter()
            .flatten()
            .find(|row| row["shard"] == "0" && row["prirep"] == "p");
        let position = row.and_then(|row| {
            self.addresses[region as usize]
                .iter()
                .position(|node| row["node"] == node.name.as_str())
        });
        position.ok_or_else(|| format!("{} has no primary: {rows}", region.name()))
    }

    /// Returns the ids of the documents that any node of a region has, without asking the other
    /// region.
    pub(super) fn held_locally(self, region: Region, ids: &[&String]) -> BTreeSet<String> {
        let target = format!("/{INDEX}/_mget?_source=false&preference=_local");
        let mut held = BTreeSet::new();
        for node in &self.addresses[region as usize] {
            // A node that has lost its cluster waits for the shards that it lacks.
            let client = node.client.clone().with_silence_limit(LOCAL_READ_TIMEOUT);
            let Ok((_, answer)) = client.json("POST", &target, Some(&json!({"ids": ids}))) else {
                continue;
            };
            let found = answer["docs"]
                .as_array()
                .into_iter()
                .flatten()
                .filter(|document| document["found"] == true);
            held.extend(found.filter_map(|document| document["_id"].as_str().map(str::to_owned)));
        }
        held
    }

    /// Returns the requested documents that exist in a region.
    pub(super) fn read(self, region: Region, ids: &[&String]) -> Answer<BTreeMap<String, Written>> {
        let mut found = BTreeMap::new();
        for ids in ids.chunks(READ_AT_ONCE) {
            let answer = self.send(
                region,
                "POST",
                &format!("/{INDEX}/_mget?_source=false"),
                Some(&json!({"ids": ids})),
            )?;
            for (position, id) in ids.iter().enumerate() {
                let document = &answer["docs"][position];
                match (document["found"].as_bool(), Written::of(document)) {
                    (Some(true), Some(written)) => found.insert((*id).clone(), written),
                    (Some(false), _) => None,
                    _ => return Err(format!("{} cannot read [{id}]: {document}", region.name())),
                };
            }
        }
        Ok(found)
    }
}
