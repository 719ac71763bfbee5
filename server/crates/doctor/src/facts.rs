//! The data that the doctor collects from a node. A failed request is recorded and leaves its field
//! empty, so that the other checks still run.

use super::alters;
use super::copy_to::{self, Unfilled};
use super::set_aside::{self, SetAside};
use tandem_api::Named;
use tandem_api::alter::AlterStatus;
use tandem_api::archive::{ArchiveStatusJson, RestoresJson};
use tandem_api::client::{Client, if_permitted, read, request, segment};
use tandem_api::protection::ProtectionStatus;
use tandem_api::replication::{
    AutofollowStatsJson, DeletedListJson, LostListJson, OperationsJson, ReadinessJson, VotesJson,
};
use tandem_api::untyped::{entries, items, number, text};

use serde_json::{Value, json};
use std::time::Duration;
use tandem_api::overview::Overview;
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
    /// Its nodes, blocks and voting configuration, and the `state` and the `tandem` object of each
    /// index.
    pub(super) state: Value,
    pub(super) node_stats: Value,
    pub(super) node_info: Value,
    /// The cluster settings, flat and including defaults.
    pub(super) settings: Value,
    /// The allocation explanation of one unassigned copy for each of some indices.
    pub(super) explanations: Vec<Value>,
    pub(super) certificates: Value,
    /// The sign-in configuration, if the cluster is secured and the user may read it.
    pub(super) sign_in: Value,
    /// The snapshots of each repository, or why they cannot be read.
    pub(super) snapshots: Vec<(String, Result<Value>)>,
    pub(super) remotes: Value,
    pub(super) replication: Overview,
    /// Whether `replication` was read, so that an empty one means that there is none.
    pub(super) knows_replication: bool,
    /// Whether the cluster may be in a pair, whose status could not be read although the user may
    /// ask.
    pub(super) has_pair_status_failed: bool,
    pub(super) rules: Option<AutofollowStatsJson>,
    /// `_readiness`, if the cluster follows another or has a group.
    pub(super) readiness: Option<ReadinessJson>,
    /// `_operations`.
    pub(super) operations: Option<OperationsJson>,
    /// `_deleted`, if the cluster has a group.
    pub(super) deleted: Option<DeletedListJson>,
    /// `_votes`.
    pub(super) votes: Option<VotesJson>,
    /// `_lost_writes`.
    pub(super) lost_writes: Option<LostListJson>,
    /// The status of the archive.
    pub(super) archive: Option<ArchiveStatusJson>,
    /// Its `_restores`.
    pub(super) archive_restores: Option<RestoresJson>,
    pub(super) unfilled: Vec<Unfilled>,
    pub(super) set_aside: Vec<SetAside>,
    pub(super) alters: Vec<AlterStatus>,
    /// The requests that failed, with their errors.
    pub(super) missing: Named<String>,
}

impl Facts {
    /// # Errors
    /// The node responds, but rejects the credentials.
    pub(super) async fn collect(client: &dyn Client) -> Result<Facts> {
        let mut facts = Facts {
            now_millis: clock::wall_millis(),
            ..Facts::default()
        };
        match read::<Value>(
            client,
            "/_cluster/health?local=true&level=indices&expand_wildcards=all",
        )
        .await
        {
            Ok(health) => facts.health = health,
            Err(error) if error.status() == 401 => return Err(error),
            Err(error) if error.status() == 403 => facts.note("health", &error),
            // A secured node that has never joined knows no users yet.
            Err(error @ Error::Named { status: 503, .. }) => {
                facts.no_manager = Some(error.to_string())
            }
            Err(error) => facts.silence = Some(error.to_string()),
        }
        if facts.silence.is_some() || facts.no_manager.is_some() {
            return Ok(facts);
        }
        let state = "/_cluster/state/blocks,nodes,metadata?local=true&filter_path=blocks,nodes,metadata.cluster_coordination,metadata.indices.*.tandem,metadata.indices.*.state";
        facts.state = facts.answer(
            "blocks and voting nodes",
            read::<Value>(client, state).await,
        );
        if facts.health["discovered_cluster_manager"] == false {
            let why = read::<Value>(
                client,
                &format!(
                    "/_cluster/health?cluster_manager_timeout={}ms",
                    WHY_WAIT.as_millis()
                ),
            )
            .await;
            // An election may just have ended.
            if !why
                .as_ref()
                .is_ok_and(|health| health["discovered_cluster_manager"] == true)
            {
                facts.no_manager = Some(
                    why.map_or_else(|error| error.to_string(), |_| "none is elected".to_owned()),
                );
                facts.node_stats = facts.answer(
                    "nodes",
                    read::<Value>(client, "/_nodes/stats/fs,process").await,
                );
                return Ok(facts);
            }
        }
        Box::pin(facts.ask_the_cluster(client)).await;
        Ok(facts)
    }

    async fn ask_the_cluster(&mut self, client: &dyn Client) {
        let requests = [
            ("disks and file limits", "/_nodes/stats/fs,process"),
            ("versions", "/_nodes/http,jvm,settings?flat_settings=true"),
            (
                "settings",
                "/_cluster/settings?include_defaults=true&flat_settings=true",
            ),
            ("remote clusters", "/_remote/info"),
            ("snapshots", "/_snapshot"),
        ];
        let (responses, replication) = tokio::join!(
            join_all(requests.iter().map(|(_, path)| read::<Value>(client, path))),
            Overview::fetch(client)
        );
        let mut repositories = Value::Null;
        let mut found = Vec::new();
        for ((name, _), response) in requests.iter().zip(responses) {
            found.push(self.answer(name, response));
        }
        let slots = [
            &mut self.node_stats,
            &mut self.node_info,
            &mut self.settings,
            &mut self.remotes,
            &mut repositories,
        ];
        slots
            .into_iter()
            .zip(found)
            .for_each(|(slot, response)| *slot = response);
        self.knows_replication = replication.is_ok();
        self.replication = self.answer("replication", replication);
        Box::pin(self.ask_about_replication(client)).await;
        if !self.health["tls"].is_null() {
            self.certificates = self.answer(
                "certificates of other nodes",
                read::<Value>(client, "/_plugins/_security/api/certificates").await,
            );
        }
        // The security API is only for administrators, so its refusal is not listed for a user who
        // monitors.
        if read::<Value>(client, "/_console/config")
            .await
            .is_ok_and(|console| console["secured"] == true)
        {
            let sign_in =
                if_permitted(read::<Value>(client, "/_plugins/_security/api/securityconfig").await);
            self.sign_in = self
                .answer("sign-in configuration", sign_in)
                .unwrap_or_default();
        }
        for (name, _) in entries(&repositories) {
            match read::<Value>(client, &format!("/_snapshot/{}/_all", segment(name))).await {
                Err(error) if error.status() == 403 => self.note("snapshots", &error),
                response => self.snapshots.push((name.to_owned(), response)),
            }
        }
        self.archive = self.answer(
            "archive",
            read(client, "/_plugins/_archive").await.map(Some),
        );
        // Only those who may restore see restores, so a user who monitors misses nothing here.
        self.archive_restores = self.answer(
            "restores",
            if_permitted(read(client, "/_plugins/_archive/_restores").await),
        );
        self.alters = self.answer("alters", alters::find(client).await);
        self.unfilled = copy_to::find(client)
            .await
            .map_err(|error| self.note("copy_to targets", &error))
            .unwrap_or_default();
        self.set_aside = set_aside::find(client)
            .await
            .map_err(|error| self.note("documents set aside", &error))
            .unwrap_or_default();
        if matches!(text(&self.health["status"]), "red" | "yellow") {
            self.explain(client).await;
        }
    }

    async fn ask_about_replication(&mut self, client: &dyn Client) {
        self.rules = self.answer(
            "auto-follow rules",
            read(client, "/_plugins/_replication/autofollow_stats")
                .await
                .map(Some),
        );
        let (readiness, pair) = tokio::join!(
            self.replication.fetch_readiness(client),
            ProtectionStatus::fetch_if_paired(client)
        );
        let may_be_paired = !self.knows_replication
            || self
                .replication
                .definitions
                .iter()
                .any(|group| group.definition.standby == Some(true));
        if pair.is_ok() || may_be_paired {
            self.has_pair_status_failed = pair.as_ref().is_err_and(|error| error.status() != 403);
            self.replication.pair = self.answer("protection", pair);
        }
        self.readiness = self.answer("readiness", readiness);
        if entries(&self.remotes).next().is_some() {
            self.operations = self.answer(
                "operations",
                read(client, "/_plugins/_replication/_operations")
                    .await
                    .map(Some),
            );
        }
        if !self.replication.groups.is_empty() {
            self.deleted = self.answer(
                "deleted indices",
                read(client, "/_plugins/_replication/_deleted")
                    .await
                    .map(Some),
            );
        }
        // The status of a group shows the same to a user without the permission for this.
        self.votes = self.answer(
            "votes",
            if_permitted(read(client, "/_plugins/_replication/_votes").await),
        );
        self.lost_writes = self.answer(
            "lost writes",
            read(client, "/_plugins/_replication/_lost_writes")
                .await
                .map(Some),
        );
        for failure in self.lost_writes.iter().flat_map(|lost| &lost.failures) {
            self.missing.insert(
                format!("lost writes on {}", failure.node),
                failure.error.reason(),
            );
        }
    }

    async fn explain(&mut self, client: &dyn Client) {
        let copies = self.answer(
            "allocation",
            read::<Value>(
                client,
                "/_cat/shards?format=json&h=index,shard,prirep,state&s=prirep,index",
            )
            .await,
        );
        for copy in items(&copies)
            .iter()
            .filter(|copy| copy["state"] == "UNASSIGNED")
        {
            if self.explanations.len() >= EXPLAINED_MAX
                || self
                    .explanations
                    .iter()
                    .any(|known| known["index"] == copy["index"])
            {
                continue;
            }
            let body = json!({"index": copy["index"], "shard": number(&copy["shard"]), "primary": copy["prirep"] == "p"});
            match request::<Value>(client, "POST", "/_cluster/allocation/explain", Some(&body))
                .await
            {
                Ok(explanation) => self.explanations.push(explanation),
                Err(error) => return self.note("allocation", &error),
            }
        }
    }

    fn answer<T: Default>(&mut self, name: &str, response: Result<T>) -> T {
        response
            .map_err(|error| self.note(name, &error))
            .unwrap_or_default()
    }

    fn note(&mut self, name: &str, error: &Error) {
        self.missing.insert(name.to_owned(), error.to_string());
    }

    /// The name of the cluster; empty if the user may not see its health.
    pub(super) fn cluster_name(&self) -> &str {
        text(&self.health["cluster_name"])
    }

    /// The value of a cluster setting, and whether it is `transient`, `persistent` or one of the
    /// `defaults`.
    pub(super) fn setting(&self, key: &str) -> Option<(&str, &'static str)> {
        ["transient", "persistent", "defaults"]
            .into_iter()
            .find_map(|kind| Some((self.settings[kind][key].as_str()?, kind)))
    }
}
