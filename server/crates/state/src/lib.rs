//! The cluster state.
//!
//! - *What it is*: [`ClusterState`], immutable and shared by `Arc`.
//! - *Types to know*: [`IndexMetadata`], [`ShardRouting`], [`ReplicationEntry`].
//! - **Invariants**: only a committed [`crate::command::Command`] changes the state. Its maps are
//!   ordered, so every node computes the same result. It holds no documents.
//! - *How it fails*: it is plain data and does not fail.
//! - *How it is tested*: with the commands.
#![warn(missing_docs)]

mod after_switchover;
pub mod allocation;
pub mod alter;
pub mod alter_queue;
pub mod archive;
pub mod archive_place;
pub mod archive_restores;
pub mod by_query;
pub mod ca_rotation;
pub mod command;
pub mod definitions;
pub mod delay;
pub mod deleted;
mod disk;
pub mod document_routing;
pub mod drills;
pub mod encoding;
pub mod facts;
pub mod groups;
pub mod health;
mod hidden;
pub mod incarnation;
mod index;
pub mod index_names;
mod invariants;
pub mod known_remotes;
pub mod last_readiness;
pub mod lead;
pub mod lifecycle;
pub mod lineage;
pub mod lossy_rejoins;
pub mod lost_credentials;
pub mod lost_parts;
pub mod migration;
pub mod name_fence;
pub mod nesting;
pub mod node_filters;
pub mod notifications;
pub mod operations;
pub mod overrides;
pub mod pair_removal;
pub mod pause_cause;
mod persistent_task;
pub mod preflight;
pub mod promotions;
pub mod push;
pub mod recovery_order;
mod replication;
pub mod resolve;
pub mod retired;
mod routing;
pub mod security;
pub mod settings;
pub mod shared_map;
pub mod snapshot_policies;
pub mod snapshots;
pub mod standby;
pub mod streams;
pub mod synchronous;
mod templates;
mod token_rule;
pub mod trust;
pub mod view;
pub mod workload;
pub mod write_aliases;

pub use disk::{DiskFault, DiskLevel, DiskPressure, DiskUsage, FaultyDisk};
pub use index::{AliasMetadata, IndexMetadata, IndexOrigin, IndexState, ShardMetadata};
pub use persistent_task::PersistentTask;
pub use replication::{
    DeltaOutcome, FilledFrom, FollowRule, Kept, LeaderVersions, ReplicationEntry, ReplicationState,
    RestLeader, ShardDelta, UseRoles,
};
pub use routing::{
    AllocationAttempt, CopyState, IndexRouting, ShardRouting, Unassigned, UnassignedReason,
};
pub use templates::{
    ComponentTemplate, IndexTemplate, Layers, LegacyTemplate, TemplateParts, TemplateSource,
    Templates,
};

use serde::{Deserialize, Serialize};
use shared_map::SharedMap;
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use tandem_common::error::BlockReason;
use tandem_common::script::StoredScripts;
use tandem_common::settings::catalogue::{
    BLOCKS_METADATA, BLOCKS_READ, BLOCKS_READ_ONLY, BLOCKS_READ_ONLY_ALLOW_DELETE, BLOCKS_WRITE,
    CLUSTER_READ_ONLY, CLUSTER_READ_ONLY_ALLOW_DELETE, MAX_SHARDS_PER_NODE, USER_METADATA,
};
use tandem_common::settings::{SettingSource, SettingValue};
use tandem_common::{
    Error, IndexUuid, NodeId, Result, SessionId, Settings, feature_level, planted,
};

/// The state that Raft replicates to every node.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ClusterState {
    /// The cluster's name.
    pub cluster_name: String,
    /// The cluster UUID; empty until the first node has joined.
    pub cluster_uuid: String,
    /// What tells this cluster from copies of it.
    #[serde(default, skip_serializing_if = "incarnation::Incarnations::is_empty")]
    pub incarnations: Arc<incarnation::Incarnations>,
    /// Incremented by each batch of commands that changes the state.
    pub version: u64,
    /// Who has proposed the versions so far.
    #[serde(default, skip_serializing_if = "lineage::StateLineage::is_empty")]
    pub lineage: Arc<lineage::StateLineage>,
    /// The lowest feature level among the nodes. It gates the behaviour of `apply`.
    pub feature_level: u32,
    /// The members, by id.
    pub nodes: BTreeMap<NodeId, DiscoveryNode>,
    /// Every index, by name.
    pub indices: SharedMap<String, Arc<IndexMetadata>>,
    /// The routing table, by index UUID.
    pub routing: SharedMap<IndexUuid, Arc<IndexRouting>>,
    /// Cluster settings that survive a full restart.
    pub persistent: Settings,
    /// Cluster settings that a full restart clears.
    pub transient: Settings,
    /// Cluster settings from the cluster manager's node configuration. Persistent and transient
    /// settings override them.
    #[serde(default)]
    pub configured: Settings,
    /// Cross-cluster replications, by follower index name.
    pub replications: BTreeMap<String, Arc<ReplicationEntry>>,
    /// Auto-follow rules, by `connection:name`.
    #[serde(default)]
    pub follow_rules: BTreeMap<String, Arc<FollowRule>>,
    /// Replication groups, by name.
    #[serde(default)]
    pub groups: BTreeMap<String, Arc<groups::Group>>,
    /// By group, the overrides that it had on reaching feature level 13 if its leader had changed
    /// by then. See [`overrides::suspects`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub suspect_overrides: BTreeMap<String, Settings>,
    /// The newest state of its leader that each group and rule has taken anything from, by
    /// [`FollowRule::position_key`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub leader_positions: BTreeMap<String, lineage::StatePosition>,
    /// The synchronous followers of the indices that this cluster leads.
    #[serde(default)]
    pub synchronous: Arc<synchronous::Synchronous>,
    /// The definitions of a standby group that were deleted and can be restored. They hold secrets.
    #[serde(default, skip_serializing_if = "deleted::DeletedDefinitions::is_empty")]
    pub deleted_definitions: Arc<deleted::DeletedDefinitions>,
    /// The users and tokens that this cluster has changed as the leader of a standby.
    #[serde(
        default,
        skip_serializing_if = "lost_credentials::CredentialChanges::is_empty"
    )]
    pub credential_changes: Arc<lost_credentials::CredentialChanges>,
    /// The rejoins whose lost writes may still wait for a person, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lossy_rejoins: Vec<lossy_rejoins::LossyRejoin>,
    /// The retired indices, and the deleted ones that can be restored.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub retired: BTreeMap<IndexUuid, Arc<retired::Retired>>,
    /// The closed indices whose stores stay open, because a group replicates them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub kept_open: BTreeSet<IndexUuid>,
    /// What the delayed groups hold back.
    #[serde(default)]
    pub delays: Arc<delay::Delays>,
    /// The leads of groups, and the votes of this cluster.
    #[serde(default)]
    pub leads: Arc<lead::Leads>,
    /// Switchovers, failbacks and rejoins.
    #[serde(default, skip_serializing_if = "operations::Operations::is_empty")]
    pub operations: Arc<operations::Operations>,
    /// The removal of this cluster's pair, until it is finished.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pair_removal: Option<Arc<pair_removal::PairRemoval>>,
    /// What the other clusters of groups have announced, by the alias of the connection.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub known_remotes: BTreeMap<String, Arc<known_remotes::KnownRemote>>,
    /// The UUIDs of the clusters whose calls are refused, because they were replaced or removed
    /// from a pair.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub revoked_clusters: BTreeSet<String>,
    /// The latest rotation of the generated CA.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_rotation: Option<Arc<ca_rotation::CaRotation>>,
    /// The promotions of this cluster, and the splits between it and others.
    #[serde(default, skip_serializing_if = "promotions::Promotions::is_empty")]
    pub promotions: Arc<promotions::Promotions>,
    /// The last readiness for each leader by its alias, and for each group by the name of its rule.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub last_readiness: BTreeMap<String, Arc<last_readiness::LastReadiness>>,
    /// Drills, their reports and their schedules.
    #[serde(default, skip_serializing_if = "drills::Drills::is_empty")]
    #[serde(rename = "rehearsals")]
    pub drills: Arc<drills::Drills>,
    /// The pushes to other clusters, by index.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub pushes: BTreeMap<IndexUuid, Arc<push::Push>>,
    /// The migrations, by the connection to the old cluster.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub migrations: BTreeMap<String, Arc<migration::Migration>>,
    /// The running or last online reindex of each index, by its name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub alters: BTreeMap<String, Arc<alter::Alter>>,
    /// The online reindexes of several indices, by the expression that named them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub alter_queues: BTreeMap<String, Arc<alter_queue::AlterQueue>>,
    /// Index, component and legacy templates.
    #[serde(default)]
    pub templates: Arc<Templates>,
    /// Nodes excluded from the voting configuration.
    #[serde(default)]
    pub voting_exclusions: Vec<VotingExclusion>,
    /// Nodes that have reached a disk watermark. Other nodes are not listed.
    #[serde(default)]
    pub disks: BTreeMap<NodeId, DiskPressure>,
    /// The disks of the data nodes, also of absent ones. From feature level 13 on.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub disk_usage: BTreeMap<NodeId, DiskUsage>,
    /// The nodes whose disks have a fault.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub faulty_disks: BTreeMap<NodeId, FaultyDisk>,
    /// The last time that the cluster was revived from one node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unsafe_bootstrap: Option<command::unsafe_bootstrap::UnsafeBootstrap>,
    /// Stored scripts and search templates.
    #[serde(default)]
    pub scripts: Arc<StoredScripts>,
    /// The definitions of search pipelines, by id.
    #[serde(default)]
    pub search_pipelines: BTreeMap<String, Arc<serde_json::Value>>,
    /// The definitions of ingest pipelines, by id.
    #[serde(default)]
    pub ingest_pipelines: BTreeMap<String, Arc<serde_json::Value>>,
    /// The pipelines that indices and templates referred to before ingest pipelines were supported.
    /// Writes skip each until it is first stored.
    #[serde(default)]
    pub awaited_pipelines: BTreeSet<String>,
    /// The data streams, by name.
    #[serde(default)]
    pub data_streams: BTreeMap<String, Arc<streams::DataStream>>,
    /// Repositories, and the snapshots and restores in progress.
    #[serde(default)]
    pub snapshots: Arc<snapshots::Snapshots>,
    /// The archive. It holds a key.
    #[serde(default, skip_serializing_if = "archive::Archive::is_empty")]
    pub archive: Arc<archive::Archive>,
    /// The latest deletes and updates by query, for the archive.
    #[serde(default, skip_serializing_if = "by_query::ByQueryLog::is_empty")]
    pub by_query: Arc<by_query::ByQueryLog>,
    /// Lifecycle policies and the indices that they manage.
    #[serde(default)]
    pub lifecycle: Arc<lifecycle::Lifecycle>,
    /// The workload groups, by name.
    #[serde(default)]
    pub workload_groups: BTreeMap<String, Arc<workload::WorkloadGroup>>,
    /// The notification channels, by id. They hold secrets.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub notification_channels: BTreeMap<String, Arc<notifications::Channel>>,
    /// The events that the cluster manager has yet to deliver, by an id of their own.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub unsent_events: BTreeMap<String, Arc<notifications::UnsentEvent>>,
    /// The analysis files that this cluster has taken as a standby.
    #[serde(default, skip_serializing_if = "standby::AnalysisFiles::is_empty")]
    pub analysis_files: Arc<standby::AnalysisFiles>,
    /// Users and roles; `None` until security is turned on. It holds secrets, so no response may
    /// render it.
    #[serde(default)]
    pub security: Option<Arc<security::SecurityDocument>>,
    /// What makes the next allocation cheap. It is neither stored nor compared.
    #[serde(skip)]
    pub allocation_cache: allocation::AllocationCache,
}

/// A node excluded from the voting configuration. An unknown id or name is `_absent_`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VotingExclusion {
    /// The node id.
    pub node_id: String,
    /// The node name.
    pub node_name: String,
}

/// The feature level of this build. `docs/reference/deployment/upgrades.md` lists what waits for
/// it.
pub const FEATURE_LEVEL: u32 = 14;

/// How long a node may serve writes after the cluster manager last confirmed it.
pub const NODE_LEASE: std::time::Duration = std::time::Duration::from_secs(10);

/// A member of the cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DiscoveryNode {
    /// The node id, stable across restarts.
    pub id: NodeId,
    /// The node name.
    pub name: String,
    /// Identifies the process; changes with each start.
    pub session: SessionId,
    /// `host:port` of the gRPC listener.
    pub transport_address: String,
    /// `host:port` of the REST listener.
    pub http_address: String,
    /// The node's roles, by their OpenSearch names.
    pub roles: Vec<String>,
    /// `node.attr.*`.
    pub attributes: BTreeMap<String, String>,
    /// The highest feature level that the node supports.
    pub feature_level: u32,
}

impl DiscoveryNode {
    /// Whether the node has the `data` role.
    pub fn is_data(&self) -> bool {
        self.roles.iter().any(|role| role == "data")
    }

    /// Whether the node may vote and become cluster manager.
    pub fn is_manager_eligible(&self) -> bool {
        self.roles
            .iter()
            .any(|role| role == "cluster_manager" || role == "master")
    }
}

impl fmt::Display for DiscoveryNode {
    /// Formats the node as OpenSearch does in messages.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (host, _) = self
            .transport_address
            .rsplit_once(':')
            .unwrap_or((&self.transport_address, ""));
        let mut letters: Vec<char> = self
            .roles
            .iter()
            .filter_map(|role| role_letter(role))
            .collect();
        letters.sort_unstable();
        write!(
            f,
            "{{{}}}{{{}}}{{{:016x}}}{{{host}}}{{{}}}",
            self.name, self.id, self.session.0, self.transport_address
        )?;
        write!(f, "{{{}}}", letters.into_iter().collect::<String>())?;
        if !self.attributes.is_empty() {
            let attributes: Vec<String> = self
                .attributes
                .iter()
                .map(|(key, value)| format!("{key}={value}"))
                .collect();
            write!(f, "{{{}}}", attributes.join(", "))?;
        }
        Ok(())
    }
}

/// Returns the one-letter abbreviation of a role.
fn role_letter(role: &str) -> Option<char> {
    match role {
        "cluster_manager" | "master" => Some('m'),
        "data" => Some('d'),
        "ingest" => Some('i'),
        "remote_cluster_client" => Some('r'),
        _ => None,
    }
}

/// Transient settings override persistent ones, which override the configuration of the cluster
/// manager.
impl SettingSource for ClusterState {
    fn setting(&self, key: &str) -> Option<&SettingValue> {
        [&self.transient, &self.persistent, &self.configured]
            .into_iter()
            .find_map(|settings| settings.get(key))
    }
}

impl ClusterState {
    /// Looks up an index by name.
    ///
    /// # Errors
    /// `index_not_found_exception`.
    pub fn index(&self, name: &str) -> Result<&Arc<IndexMetadata>> {
        self.indices.get(name).ok_or_else(|| Error::IndexNotFound {
            index: name.to_owned(),
        })
    }

    /// Looks up an index by UUID.
    pub fn index_by_uuid(&self, uuid: &IndexUuid) -> Option<&Arc<IndexMetadata>> {
        self.routing.get(uuid).map_or_else(
            || self.scan_for(uuid),
            |routing| self.index_of_routing(uuid, routing),
        )
    }

    /// As [`Self::index_by_uuid`], for a caller that has the routing table of the index.
    pub(crate) fn index_of_routing(
        &self,
        uuid: &IndexUuid,
        routing: &IndexRouting,
    ) -> Option<&Arc<IndexMetadata>> {
        // In older snapshots the routing table lacks the index name.
        self.indices
            .get(&routing.index)
            .filter(|index| index.uuid == *uuid)
            .or_else(|| self.scan_for(uuid))
    }

    fn scan_for(&self, uuid: &IndexUuid) -> Option<&Arc<IndexMetadata>> {
        self.indices.values().find(|index| index.uuid == *uuid)
    }

    /// Returns the indices whose metadata, routing or replication entry changed since `before`.
    /// Compares `Arc` pointers, not contents.
    pub fn changed_since(&self, before: &ClusterState) -> BTreeSet<IndexUuid> {
        let mut changed = BTreeSet::new();
        let mut note = |index: Option<&Arc<IndexMetadata>>| {
            changed.extend(index.map(|index| index.uuid.clone()))
        };
        for name in self.indices.differing_keys(&before.indices) {
            note(self.indices.get(name));
            note(before.indices.get(name));
        }
        differing_keys(&self.replications, &before.replications)
            .for_each(|name| note(self.indices.get(name)));
        changed.extend(
            self.kept_open
                .symmetric_difference(&before.kept_open)
                .cloned(),
        );
        changed.extend(
            self.archive
                .kept_open
                .symmetric_difference(&before.archive.kept_open)
                .cloned(),
        );
        changed.extend(
            self.routing
                .differing_keys(&before.routing)
                .into_iter()
                .cloned(),
        );
        changed
    }

    /// Returns the routing table of an index for modification.
    pub(crate) fn routing_mut(&mut self, uuid: &IndexUuid) -> Option<&mut IndexRouting> {
        self.routing.get_mut(uuid).map(Arc::make_mut)
    }

    /// Iterates mutably over all shard copies.
    pub(crate) fn copies_mut(&mut self) -> impl Iterator<Item = &mut ShardRouting> {
        self.routing
            .values_mut()
            .flat_map(|routing| Arc::make_mut(routing).shards.iter_mut().flatten())
    }

    /// Returns the copies of each shard of an index; empty if the index does not exist.
    pub fn shards(&self, uuid: &IndexUuid) -> &[Vec<ShardRouting>] {
        self.routing
            .get(uuid)
            .map(|routing| routing.shards.as_slice())
            .unwrap_or_default()
    }

    /// Returns the copies of a shard; empty if the shard does not exist.
    pub fn copies(&self, uuid: &IndexUuid, shard: u32) -> &[ShardRouting] {
        self.routing
            .get(uuid)
            .map(|routing| routing.copies(shard))
            .unwrap_or_default()
    }

    /// The primary of a shard.
    pub fn primary(&self, uuid: &IndexUuid, shard: u32) -> Option<&ShardRouting> {
        self.routing.get(uuid)?.primary(shard)
    }

    /// The node that the primary of a shard is assigned to.
    pub fn primary_node(&self, uuid: &IndexUuid, shard: u32) -> Option<&NodeId> {
        self.primary(uuid, shard)?.node.as_ref()
    }

    /// Whether the primary of a shard has started.
    pub fn is_primary_started(&self, uuid: &IndexUuid, shard: u32) -> bool {
        self.primary(uuid, shard)
            .is_some_and(ShardRouting::is_started)
    }

    /// Returns the concrete indices of an alias, sorted by name.
    pub fn alias(&self, name: &str) -> Vec<&Arc<IndexMetadata>> {
        self.indices
            .values()
            .filter(|index| index.aliases.contains_key(name))
            .collect()
    }

    /// Returns the explicit cluster settings, without user metadata. Transient overrides
    /// persistent, which overrides configured.
    pub fn effective_settings(&self) -> Settings {
        let all = [&self.configured, &self.persistent, &self.transient]
            .into_iter()
            .flat_map(Settings::iter);
        all.filter(|(key, _)| !key.starts_with(USER_METADATA.prefix()))
            .map(|(key, value)| (key.to_owned(), value.clone()))
            .collect()
    }

    /// Rejects a node whose feature level is below the cluster's.
    pub fn check_feature_level(&self, node: &DiscoveryNode) -> Result<()> {
        if self.feature_level > node.feature_level {
            return Err(Error::IllegalState {
                reason: format!(
                    "node [{}] supports feature level [{}] but the cluster is at [{}]",
                    node.name, node.feature_level, self.feature_level
                ),
            });
        }
        Ok(())
    }

    /// Rejects the use of a feature that not every node supports yet.
    ///
    /// # Errors
    /// `illegal_argument_exception` if the cluster's feature level is below `level`.
    pub fn require_feature_level(&self, level: u32, feature: &str) -> Result<()> {
        if self.feature_level >= level {
            return Ok(());
        }
        Err(Error::illegal_argument(format!(
            "{feature} cannot be used until all nodes are upgraded: feature level [{level}] is required but the cluster is at [{}]",
            self.feature_level
        )))
    }

    /// Whether the shards of closed indices are allocated, recovered and moved like those of open
    /// ones.
    pub fn replicates_closed_indices(&self) -> bool {
        self.feature_level >= feature_level::CLOSED_INDEX_ALLOCATION
    }

    /// Whether the shards of this index should be allocated.
    pub(crate) fn allocates(&self, index: &IndexMetadata) -> bool {
        index.state == IndexState::Open || self.replicates_closed_indices()
    }

    /// Whether the stores of a shard must be open. For a closed index, that is during a recovery or
    /// a snapshot, in a group, and until the archive has it.
    pub fn needs_open_stores(&self, index: &IndexMetadata, shard: u32) -> bool {
        let recovers = || {
            self.copies(&index.uuid, shard)
                .iter()
                .any(|copy| copy.state == CopyState::Initializing)
        };
        let is_copied = || {
            self.snapshots.is_snapshotting(&index.uuid)
                || self.is_kept_open_for_archive(&index.uuid)
        };
        self.is_replicable(index) || (self.replicates_closed_indices() && recovers()) || is_copied()
    }

    /// Whether an index can send operations to another cluster or receive them: it is open, or its
    /// stores are.
    pub fn is_replicable(&self, index: &IndexMetadata) -> bool {
        index.state == IndexState::Open || self.kept_open.contains(&index.uuid)
    }

    /// Returns the number of data nodes.
    pub fn data_nodes(&self) -> u32 {
        u32::try_from(self.nodes.values().filter(|node| node.is_data()).count()).unwrap_or(u32::MAX)
    }

    /// Checks that `added` more shard copies fit within `cluster.max_shards_per_node`. Closed
    /// indices do not count, nor do branches, which give way.
    ///
    /// # Errors
    /// `validation_exception` if the limit would be exceeded.
    pub fn check_shards_limit(&self, added: usize) -> Result<()> {
        let nodes = self.data_nodes() as usize;
        let per_node = MAX_SHARDS_PER_NODE.get(self);
        let most = nodes.saturating_mul(per_node);
        let open = self
            .indices
            .values()
            .filter(|index| index.state == IndexState::Open && !index.is_branch());
        let present: usize = open.map(|index| index.copies_configured()).sum();
        if nodes == 0 || added == 0 || present.saturating_add(added) <= most {
            return Ok(());
        }
        Err(Error::Validation {
            reasons: vec![format!(
                "this action would add [{added}] total shards, but this cluster currently has [{present}]/[{most}] maximum shards open"
            )],
        })
    }

    /// Returns the cluster-wide read-only blocks, which reject every change except their own
    /// removal.
    pub fn global_blocks(&self) -> Vec<BlockReason> {
        let read_only = CLUSTER_READ_ONLY
            .get(self)
            .then(|| block(6, "cluster read-only (api)", "FORBIDDEN"));
        let allow_delete = CLUSTER_READ_ONLY_ALLOW_DELETE.get(self).then(|| {
            block(
                ALLOW_DELETE_BLOCK,
                "cluster read-only / allow delete (api)",
                "FORBIDDEN",
            )
        });
        read_only.into_iter().chain(allow_delete).collect()
    }

    /// Returns the write blocks of an index. Excludes [`Self::global_blocks`], which need not be
    /// checked per document.
    pub fn write_blocks(&self, index: &IndexMetadata) -> Vec<BlockReason> {
        let mut blocks: Vec<BlockReason> = self
            .own_blocks(index)
            .into_iter()
            .filter(|block| block.id != METADATA_BLOCK)
            .collect();
        if BLOCKS_WRITE.get(&index.settings) {
            blocks.push(block(8, "index write (api)", "FORBIDDEN"));
        }
        blocks
    }

    /// Returns the read blocks of an index.
    pub fn read_blocks(&self, index: &IndexMetadata) -> Vec<BlockReason> {
        if BLOCKS_READ.get(&index.settings) {
            vec![block(7, "index read (api)", "FORBIDDEN")]
        } else {
            Vec::new()
        }
    }

    /// Returns the blocks on changing an index's mapping, settings and aliases. All but
    /// [`ALLOW_DELETE_BLOCK`] and [`DISK_BLOCK`] also prevent deleting the index.
    pub fn metadata_blocks(&self, index: &IndexMetadata) -> Vec<BlockReason> {
        let mut blocks = self.global_blocks();
        blocks.extend(self.own_blocks(index));
        blocks
    }

    /// Returns the index-level blocks on metadata changes.
    fn own_blocks(&self, index: &IndexMetadata) -> Vec<BlockReason> {
        let mut blocks = Vec::new();
        if BLOCKS_READ_ONLY.get(&index.settings) {
            blocks.push(block(5, "index read-only (api)", "FORBIDDEN"));
        }
        if BLOCKS_METADATA.get(&index.settings) {
            blocks.push(block(METADATA_BLOCK, "index metadata (api)", "FORBIDDEN"));
        }
        let mut follows = self
            .replications
            .get(&index.name)
            .is_some_and(|entry| entry.follows(index));
        planted!(FollowerNotBlocked, follows = false);
        if follows {
            let leader = self.led_by(index);
            blocks.push(BlockReason {
                leader,
                ..block(
                    REPLICATION_BLOCK,
                    "index read-only(cross-cluster-replication)",
                    "FORBIDDEN",
                )
            });
        }
        if BLOCKS_READ_ONLY_ALLOW_DELETE.get(&index.settings) {
            let description =
                "disk usage exceeded flood-stage watermark, index has read-only-allow-delete block";
            blocks.push(block(DISK_BLOCK, description, "TOO_MANY_REQUESTS"));
        }
        blocks
    }
}

/// Returns the keys that are in only one map or point to different `Arc`s. Uses a merge join, as
/// the maps are large and nearly equal.
fn differing_keys<'a, K: Ord, V>(
    one: &'a BTreeMap<K, Arc<V>>,
    other: &'a BTreeMap<K, Arc<V>>,
) -> impl Iterator<Item = &'a K> {
    differing_entries(one.iter(), other.iter())
}

/// As [`differing_keys`], for entries in the order of their keys.
fn differing_entries<'a, K: Ord + 'a, V: 'a>(
    one: impl Iterator<Item = (&'a K, &'a Arc<V>)>,
    other: impl Iterator<Item = (&'a K, &'a Arc<V>)>,
) -> impl Iterator<Item = &'a K> {
    let mut one = one.peekable();
    let mut other = other.peekable();
    std::iter::from_fn(move || {
        loop {
            let order = match (one.peek(), other.peek()) {
                (Some((key, _)), Some((before, _))) => key.cmp(before),
                (Some(_), None) => Ordering::Less,
                (None, _) => Ordering::Greater,
            };
            match order {
                Ordering::Less => return one.next().map(|(key, _)| key),
                Ordering::Greater => return other.next().map(|(key, _)| key),
                Ordering::Equal => {
                    let (key, value) = one.next()?;
                    let (_, before) = other.next()?;
                    if !Arc::ptr_eq(value, before) {
                        return Some(key);
                    }
                }
            }
        }
    })
}

/// The id of the read-only block on follower indices.
pub const REPLICATION_BLOCK: u32 = 1000;

/// The id of the flood-stage index block.
pub const DISK_BLOCK: u32 = 12;

/// The id of the cluster-wide read-only block that still allows deleting indices.
pub const ALLOW_DELETE_BLOCK: u32 = 13;

/// The id of the metadata block, which does not affect document reads or writes.
const METADATA_BLOCK: u32 = 9;

fn block(id: u32, description: &str, status_name: &str) -> BlockReason {
    BlockReason {
        id,
        description: description.into(),
        status_name: status_name.into(),
        leader: None,
    }
}
