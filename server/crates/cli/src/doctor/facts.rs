//! The data that the doctor collects from a node. A failed request is recorded and leaves its field empty, so that the other checks still
//! run.

use super::copy_to::{self, Unfilled};
use super::set_aside::{self, SetAside};
use crate::answer::{entries, items, number, text};
use crate::api::{Api, segment};
use crate::archive;
use crate::replication::{Overview, ask_readiness};
use serde_json::{Map, Value, json};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, Result, join_all};

/// The maximum number of indices whose allocation is explained. Red ones come first.
const EXPLAINED_MAX: usize = 10;
/// How long to wait for a node without a cluster manager to report the reason.
const WHY_WAIT: Duration = Duration::from_secs(1);

/// The responses of one node.
#[derive(Debug, Default)]
pub(super) struct Facts {
    pub(super) now_millis: i64,
    /// The error, if the node does not respond at all.
    pub(super) silence: Option<String>,
    /// Why it has no cluster manager, if it has none.
    pub(super) no_manager: Option<String>,
    /// Its own view of the health, with that of each index.
    pub(super) health: Value,
    /// Its nodes, blocks and voting configuration, and the `tandem` object of each index that has one.
    pub(super) state: Value,
    pub(super) node_stats: Value,
    pub(super) node_info: Value,
    /// The cluster settings, flat and including defaults.
    pub(super) settings: Value,
    /// The allocation explanation of one unassigned copy for each of some indices.
    pub(super) explanations: Vec<Value>,
    pub(super) certificates: Value,
    /// The snapshots of each repository, or why they cannot be read.
    pub(super) snapshots: Vec<(String, Result<Value>)>,
    pub(super) remotes: Value,
    pub(super) replication: Overview,
    pub(super) rules: Value,
    /// `_readiness`, if the cluster follows another or has a group.
    pub(super) readiness: Value,
    /// `_operations`.
    pub(super) operations: Value,
    /// `_votes`.
    pub(super) votes: Value,
    /// `_lost_writes`.
    pub(super) lost_writes: Value,
    /// The status of the archive.
    pub(super) archive: Value,
    /// Its `_restores`.
    pub(super) archive_restores: Value,
    pub(super) unfilled: Vec<Unfilled>,
    pub(super) set_aside: Vec<SetAside>,
    /// The requests that failed, with their errors.
    pub(super) missing: Map<String, Value>,
}

impl Facts {
    /// # Errors
    /// The node responds, but rejects the credentials.
    pub(super) async fn of(api: &Api) -> Result<Facts> {
        let mut facts = Facts { now_millis: clock::wall_millis(), ..Facts::default() };
        match api.get("/_cluster/health?local=true&level=indices&expand_wildcards=all").await {
            Ok(health) => facts.health = health,
            Err(error) if error.status() == 401 => return Err(error),
            Err(error) if error.status() == 403 => facts.note("health", &error),
            // A secured node that has never joined knows no users yet.
            Err(error @ Error::Named { status: 503, .. }) => facts.no_manager = Some(error.to_string()),
            Err(error) => facts.silence = Some(error.to_string()),
        }
        if facts.silence.is_some() || facts.no_manager.is_some() {
            return Ok(facts);
        }
        let state = "/_cluster/state/blocks,nodes,metadata?local=true&filter_path=blocks,nodes,metadata.cluster_coordination,metadata.indices.*.tandem";
        facts.state = facts.answer("blocks and voting nodes", api.get(state).await);
        if facts.health["discovered_cluster_manager"] == false {
            let why = api.get(&format!("/_cluster/health?cluster_manager_timeout={}ms", WHY_WAIT.as_millis())).await;
            // An election may just have ended.
            if !why.as_ref().is_ok_and(|health| health["discovered_cluster_manager"] == true) {
                facts.no_manager = Some(why.map_or_else(|error| error.to_string(), |_| "none is elected".to_owned()));
                facts.node_stats = facts.answer("nodes", api.get("/_nodes/stats/fs,process").await);
                return Ok(facts);
            }
        }
        Box::pin(facts.ask_the_cluster(api)).await;
        Ok(facts)
    }

    async fn ask_the_cluster(&mut self, api: &Api) {
        let requests = [
            ("disks and file limits", "/_nodes/stats/fs,process"),
            ("versions", "/_nodes/http,jvm,settings?flat_settings=true"),
            ("settings", "/_cluster/settings?include_defaults=true&flat_settings=true"),
            ("remote clusters", "/_remote/info"),
            ("auto-follow rules", "/_plugins/_replication/autofollow_stats"),
            ("snapshots", "/_snapshot"),
        ];
        let (responses, replication) = tokio::join!(join_all(requests.iter().map(|(_, path)| api.get(path))), Overview::of(api, &[]));
        let mut repositories = Value::Null;
        let mut found = Vec::new();
        for ((name, _), response) in requests.iter().zip(responses) {
            found.push(self.answer(name, response));
        }
        let slots = [&mut self.node_stats, &mut self.node_info, &mut self.settings, &mut self.remotes, &mut self.rules, &mut repositories];
        slots.into_iter().zip(found).for_each(|(slot, response)| *slot = response);
        self.replication = replication.map_err(|error| self.note("replication", &error)).unwrap_or_default();
        let readiness = ask_readiness(api, &self.replication).await;
        self.readiness = self.answer("readiness", readiness);
        if entries(&self.remotes).next().is_some() {
            self.operations = self.answer("operations", api.get("/_plugins/_replication/_operations").await);
        }
        // The status of a group shows the same to a user without the permission for this.
        self.votes = api.get("/_plugins/_replication/_votes").await.unwrap_or_default();
        if !self.health["tls"].is_null() {
            self.certificates = self.answer("certificates of other nodes", api.get("/_plugins/_security/api/certificates").await);
        }
        for (name, _) in entries(&repositories) {
            match api.get(&format!("/_snapshot/{}/_all", segment(name))).await {
                Err(error) if error.status() == 403 => self.note("snapshots", &error),
                response => self.snapshots.push((name.to_owned(), response)),
            }
        }
        self.lost_writes = self.answer_if_known("lost writes", api.get("/_plugins/_replication/_lost_writes").await);
        self.archive = self.answer_if_known("archive", api.get(archive::API).await);
        // Only those who may restore see restores, so a user who monitors misses nothing here.
        self.archive_restores = api.get(&format!("{}/_restores", archive::API)).await.unwrap_or_default();
        for failure in items(&self.lost_writes["failures"]) {
            self.missing.insert(format!("lost writes on {}", text(&failure["node"])), failure["error"]["reason"].clone());
        }
        self.unfilled = copy_to::find(api).await.map_err(|error| self.note("copy_to targets", &error)).unwrap_or_default();
        self.set_aside = set_aside::find(api).await.map_err(|error| self.note("documents set aside", &error)).unwrap_or_default();
        if matches!(text(&self.health["status"]), "red" | "yellow") {
            self.explain(api).await;
        }
    }

    async fn explain(&mut self, api: &Api) {
        let copies = self.answer("allocation", api.get("/_cat/shards?format=json&h=index,shard,prirep,state&s=prirep,index").await);
        for copy in items(&copies).iter().filter(|copy| copy["state"] == "UNASSIGNED") {
            if self.explanations.len() >= EXPLAINED_MAX || self.explanations.iter().any(|known| known["index"] == copy["index"]) {
                continue;
            }
            let body = json!({"index": copy["index"], "shard": number(&copy["shard"]), "primary": copy["prirep"] == "p"});
            match api.call("POST", "/_cluster/allocation/explain", Some(&body)).await {
                Ok(explanation) => self.explanations.push(explanation),
                Err(error) => return self.note("allocation", &error),
            }
        }
    }

    fn answer(&mut self, name: &str, response: Result<Value>) -> Value {
        response.map_err(|error| self.note(name, &error)).unwrap_or_default()
    }

    /// As [`Self::answer`], for a route that a cluster lacks if it is of an earlier release, or is being upgraded.
    fn answer_if_known(&mut self, name: &str, response: Result<Value>) -> Value {
        match response {
            Err(error) if matches!(error.status(), 400 | 404 | 405) => Value::Null,
            response => self.answer(name, response),
        }
    }

    fn note(&mut self, name: &str, error: &Error) {
        self.missing.insert(name.to_owned(), error.to_string().into());
    }

    /// The value of a cluster setting, and whether it is `transient`, `persistent` or one of the `defaults`.
    pub(super) fn setting(&self, key: &str) -> Option<(&str, &'static str)> {
        ["transient", "persistent", "defaults"].into_iter().find_map(|kind| Some((self.settings[kind][key].as_str()?, kind)))
    }
}
