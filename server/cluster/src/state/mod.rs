//! The cluster state.
//!
//! - *What it is*: [`ClusterState`], immutable and shared by `Arc`.
//! - *Types to know*: [`IndexMetadata`], [`ShardRouting`], [`ReplicationEntry`].
//! - **Invariants**: only a committed [`crate::Command`] changes it. Its maps are ordered, so that every node computes the same. It holds
//!   no documents.
//! - *How it fails*: it is plain data and does not fail.
//! - *How it is tested*: with the commands.

mod disk;
pub mod health;
mod index;
mod persistent_task;
mod replication;
mod routing;
mod templates;

pub use disk::{DiskLevel, DiskPressure};
pub use index::{AliasMetadata, IndexMetadata, IndexOrigin, IndexState, ShardMetadata};
pub use persistent_task::PersistentTask;
pub use replication::{DeltaOutcome, FollowRule, LeaderVersions, ReplicationEntry, ReplicationState, ShardDelta};
pub use routing::{AllocationAttempt, CopyState, IndexRouting, ShardRouting, Unassigned, UnassignedReason};
pub use templates::{ComponentTemplate, IndexTemplate, Layers, LegacyTemplate, TemplateParts, Templates};

use serde::{Deserialize, Serialize};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use tandem_common::error::BlockReason;
use tandem_common::planted::{self, Bug};
use tandem_common::settings::catalogue::{
    BLOCKS_METADATA, BLOCKS_READ, BLOCKS_READ_ONLY, BLOCKS_READ_ONLY_ALLOW_DELETE, BLOCKS_WRITE, CLUSTER_READ_ONLY,
    CLUSTER_READ_ONLY_ALLOW_DELETE, MAX_SHARDS_PER_NODE, USER_METADATA,
};
use tandem_common::settings::{SettingSource, SettingValue};
use tandem_common::{Error, IndexUuid, NodeId, Result, SessionId, Settings};

/// Everything the cluster agrees on.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ClusterState {
    /// The cluster's name.
    pub cluster_name: String,
    /// Its identity; empty until the first node has joined.
    pub cluster_uuid: String,
    /// Rises by one with each batch of commands that changed something.
    pub version: u64,
    /// The lowest feature level that every node supports; what `apply` computes is gated by it.
    pub feature_level: u32,
    /// The members, by id.
    pub nodes: BTreeMap<NodeId, DiscoveryNode>,
    /// Every index, by name.
    pub indices: BTreeMap<String, Arc<IndexMetadata>>,
    /// Where the copies are, by index.
    pub routing: BTreeMap<IndexUuid, Arc<IndexRouting>>,
    /// Cluster settings that survive a full restart.
    pub persistent: Settings,
    /// Cluster settings that do not.
    pub transient: Settings,
    /// What the configuration of the cluster manager's node says where none of those does.
    #[serde(default)]
    pub configured: Settings,
    /// What follows what, by follower index.
    pub replications: BTreeMap<String, Arc<ReplicationEntry>>,
    /// Which indices of other clusters are followed as soon as they are there, by `connection:name`.
    #[serde(default)]
    pub follow_rules: BTreeMap<String, Arc<FollowRule>>,
    /// What new indices are made of.
    #[serde(default)]
    pub templates: Arc<Templates>,
    /// Nodes that operators want to have no vote.
    #[serde(default)]
    pub voting_exclusions: Vec<VotingExclusion>,
    /// Nodes whose disks are full to a watermark; the others are not listed.
    #[serde(default)]
    pub disks: BTreeMap<NodeId, DiskPressure>,
}

/// A node that is to have no vote; `_absent_` stands for what is not known of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VotingExclusion {
    /// Its id.
    pub node_id: String,
    /// Its name.
    pub node_name: String,
}

/// The feature level of this build; `docs/upgrades.md` says what each one brought.
pub const FEATURE_LEVEL: u32 = 2;

/// How long a node may serve writes after the cluster manager last confirmed it.
pub(crate) const NODE_LEASE: std::time::Duration = std::time::Duration::from_secs(10);

/// One member.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DiscoveryNode {
    /// Its stable identity.
    pub id: NodeId,
    /// Its name.
    pub name: String,
    /// This process: a new one for each start.
    pub session: SessionId,
    /// `host:port` of its gRPC door.
    pub transport_address: String,
    /// `host:port` of its REST door.
    pub http_address: String,
    /// Its roles, in OpenSearch's words.
    pub roles: Vec<String>,
    /// `node.attr.*`.
    pub attributes: BTreeMap<String, String>,
    /// The highest feature level it supports.
    pub feature_level: u32,
}

impl DiscoveryNode {
    /// Whether shards may be put on it.
    pub fn is_data(&self) -> bool {
        self.roles.iter().any(|role| role == "data")
    }

    /// Whether it may vote and manage the cluster.
    pub fn is_manager_eligible(&self) -> bool {
        self.roles.iter().any(|role| role == "cluster_manager" || role == "master")
    }
}

impl fmt::Display for DiscoveryNode {
    /// As OpenSearch prints it in messages.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (host, _) = self.transport_address.rsplit_once(':').unwrap_or((&self.transport_address, ""));
        let mut letters: Vec<char> = self.roles.iter().filter_map(|role| role_letter(role)).collect();
        letters.sort_unstable();
        write!(f, "{{{}}}{{{}}}{{{:016x}}}{{{host}}}{{{}}}", self.name, self.id, self.session.0, self.transport_address)?;
        write!(f, "{{{}}}", letters.into_iter().collect::<String>())?;
        if !self.attributes.is_empty() {
            let attributes: Vec<String> = self.attributes.iter().map(|(key, value)| format!("{key}={value}")).collect();
            write!(f, "{{{}}}", attributes.join(", "))?;
        }
        Ok(())
    }
}

/// The letter that stands for a role in short descriptions.
fn role_letter(role: &str) -> Option<char> {
    match role {
        "cluster_manager" | "master" => Some('m'),
        "data" => Some('d'),
        "ingest" => Some('i'),
        "remote_cluster_client" => Some('r'),
        _ => None,
    }
}

/// Transient settings override persistent ones, which override the configuration of the cluster manager.
impl SettingSource for ClusterState {
    fn setting(&self, key: &str) -> Option<&SettingValue> {
        [&self.transient, &self.persistent, &self.configured].into_iter().find_map(|settings| settings.get(key))
    }
}

impl ClusterState {
    /// The index of this name.
    ///
    /// # Errors
    /// `index_not_found_exception`.
    pub fn index(&self, name: &str) -> Result<&Arc<IndexMetadata>> {
        self.indices.get(name).ok_or_else(|| Error::IndexNotFound { index: name.to_owned() })
    }

    /// The index of this identity.
    pub fn index_by_uuid(&self, uuid: &IndexUuid) -> Option<&Arc<IndexMetadata>> {
        let named = self.routing.get(uuid).and_then(|routing| self.indices.get(&routing.index));
        // A snapshot of before the routing said the name.
        named.filter(|index| index.uuid == *uuid).or_else(|| self.indices.values().find(|index| index.uuid == *uuid))
    }

    /// The indices of which something is not as it was in the state `before`: metadata, copies, or what they follow. Values that
    /// are shared are not looked into.
    pub fn changed_since(&self, before: &ClusterState) -> BTreeSet<IndexUuid> {
        let mut changed = BTreeSet::new();
        let mut note = |index: Option<&Arc<IndexMetadata>>| changed.extend(index.map(|index| index.uuid.clone()));
        others(&self.indices, &before.indices).for_each(|name| {
            note(self.indices.get(name));
            note(before.indices.get(name));
        });
        others(&self.replications, &before.replications).for_each(|name| note(self.indices.get(name)));
        changed.extend(others(&self.routing, &before.routing).cloned());
        changed
    }

    /// The copies of an index, to be changed.
    pub(crate) fn routing_mut(&mut self, uuid: &IndexUuid) -> Option<&mut IndexRouting> {
        self.routing.get_mut(uuid).map(Arc::make_mut)
    }

    /// Every copy of every index, to be changed.
    pub(crate) fn copies_mut(&mut self) -> impl Iterator<Item = &mut ShardRouting> {
        self.routing.values_mut().flat_map(|routing| Arc::make_mut(routing).shards.iter_mut().flatten())
    }

    /// The copies of each shard of an index; none of an index that is not there.
    pub fn shards(&self, uuid: &IndexUuid) -> &[Vec<ShardRouting>] {
        self.routing.get(uuid).map(|routing| routing.shards.as_slice()).unwrap_or_default()
    }

    /// The copies of a shard; none of one that is not there.
    pub fn copies(&self, uuid: &IndexUuid, shard: u32) -> &[ShardRouting] {
        self.routing.get(uuid).map(|routing| routing.copies(shard)).unwrap_or_default()
    }

    /// The primary of a shard.
    pub fn primary(&self, uuid: &IndexUuid, shard: u32) -> Option<&ShardRouting> {
        self.routing.get(uuid)?.primary(shard)
    }

    /// The concrete indices of an alias, in the order of their names.
    pub fn alias(&self, name: &str) -> Vec<&Arc<IndexMetadata>> {
        self.indices.values().filter(|index| index.aliases.contains_key(name)).collect()
    }

    /// Every cluster setting that is set and has an effect, transient before persistent before configured.
    pub fn effective_settings(&self) -> Settings {
        let all = [&self.configured, &self.persistent, &self.transient].into_iter().flat_map(Settings::iter);
        all.filter(|(key, _)| !key.starts_with(USER_METADATA.prefix())).map(|(key, value)| (key.to_owned(), value.clone())).collect()
    }

    /// Refuses a node of a release that the cluster has left behind.
    pub(crate) fn check_feature_level(&self, node: &DiscoveryNode) -> Result<()> {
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

    /// Whether the shards of closed indices are allocated, recovered and moved like those of open ones.
    pub fn replicates_closed_indices(&self) -> bool {
        self.feature_level >= 2
    }

    /// Whether the copies of an index are given nodes.
    pub(crate) fn allocates(&self, index: &IndexMetadata) -> bool {
        index.state == IndexState::Open || self.replicates_closed_indices()
    }

    /// Whether the stores of a shard are to be open. Those of a closed index are only while one of its copies recovers.
    pub fn needs_open_stores(&self, index: &IndexMetadata, shard: u32) -> bool {
        let recovers = || self.copies(&index.uuid, shard).iter().any(|copy| copy.state == CopyState::Initializing);
        index.state == IndexState::Open || (self.replicates_closed_indices() && recovers())
    }

    /// Whether every node can put a command together from chunks.
    pub fn takes_chunks(&self) -> bool {
        self.feature_level >= 2
    }

    /// How many nodes hold data.
    pub fn data_nodes(&self) -> u32 {
        u32::try_from(self.nodes.values().filter(|node| node.is_data()).count()).unwrap_or(u32::MAX)
    }

    /// Refuses `added` more copies when the data nodes do not take as many (`cluster.max_shards_per_node`); copies of closed
    /// indices do not count.
    ///
    /// # Errors
    /// OpenSearch's refusal.
    pub fn check_shards_limit(&self, added: usize) -> Result<()> {
        let nodes = self.data_nodes() as usize;
        let per_node = MAX_SHARDS_PER_NODE.get(self);
        let most = nodes.saturating_mul(per_node);
        let open = self.indices.values().filter(|index| index.state == IndexState::Open);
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

    /// What blocks every change in the cluster but lifting it.
    pub fn global_blocks(&self) -> Vec<BlockReason> {
        let read_only = CLUSTER_READ_ONLY.get(self).then(|| block(6, "cluster read-only (api)", "FORBIDDEN"));
        let allow_delete = CLUSTER_READ_ONLY_ALLOW_DELETE
            .get(self)
            .then(|| block(ALLOW_DELETE_BLOCK, "cluster read-only / allow delete (api)", "FORBIDDEN"));
        read_only.into_iter().chain(allow_delete).collect()
    }

    /// What blocks writing documents into an index, beside [`Self::global_blocks`]: those need not be looked at for each document.
    pub fn write_blocks(&self, index: &IndexMetadata) -> Vec<BlockReason> {
        let mut blocks: Vec<BlockReason> = self.own_blocks(index).into_iter().filter(|block| block.id != METADATA_BLOCK).collect();
        if BLOCKS_WRITE.get(&index.settings) {
            blocks.push(block(8, "index write (api)", "FORBIDDEN"));
        }
        blocks
    }

    /// What blocks reading documents of an index.
    pub fn read_blocks(&self, index: &IndexMetadata) -> Vec<BlockReason> {
        if BLOCKS_READ.get(&index.settings) { vec![block(7, "index read (api)", "FORBIDDEN")] } else { Vec::new() }
    }

    /// What blocks changing an index itself: its mapping, settings, aliases; and, but for [`ALLOW_DELETE_BLOCK`] and [`DISK_BLOCK`],
    /// its existence.
    pub fn metadata_blocks(&self, index: &IndexMetadata) -> Vec<BlockReason> {
        let mut blocks = self.global_blocks();
        blocks.extend(self.own_blocks(index));
        blocks
    }

    /// What of an index itself blocks changing it.
    fn own_blocks(&self, index: &IndexMetadata) -> Vec<BlockReason> {
        let mut blocks = Vec::new();
        if BLOCKS_READ_ONLY.get(&index.settings) {
            blocks.push(block(5, "index read-only (api)", "FORBIDDEN"));
        }
        if BLOCKS_METADATA.get(&index.settings) {
            blocks.push(block(METADATA_BLOCK, "index metadata (api)", "FORBIDDEN"));
        }
        let follows = self.replications.get(&index.name).is_some_and(|entry| entry.follows(index));
        if follows && !planted::is(Bug::FollowerNotBlocked) {
            blocks.push(block(REPLICATION_BLOCK, "index read-only(cross-cluster-replication)", "FORBIDDEN"));
        }
        if BLOCKS_READ_ONLY_ALLOW_DELETE.get(&index.settings) {
            let description = "disk usage exceeded flood-stage watermark, index has read-only-allow-delete block";
            blocks.push(block(DISK_BLOCK, description, "TOO_MANY_REQUESTS"));
        }
        blocks
    }
}

/// The keys under which two maps do not have the same shared value. They are gone through side by side: both are large, and
/// nearly alike.
fn others<'a, K: Ord, V>(one: &'a BTreeMap<K, Arc<V>>, other: &'a BTreeMap<K, Arc<V>>) -> impl Iterator<Item = &'a K> {
    let (mut one, mut other) = (one.iter().peekable(), other.iter().peekable());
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
                    let ((key, value), (_, before)) = (one.next()?, other.next()?);
                    if !Arc::ptr_eq(value, before) {
                        return Some(key);
                    }
                }
            }
        }
    })
}

/// The number of the block on follower indices.
pub const REPLICATION_BLOCK: u32 = 1000;

/// The number of the block on indices whose disks are full.
pub const DISK_BLOCK: u32 = 12;

/// The number of the block on the whole cluster under which indices may go.
pub const ALLOW_DELETE_BLOCK: u32 = 13;

/// The number of the block that leaves documents alone.
const METADATA_BLOCK: u32 = 9;

fn block(id: u32, description: &str, status_name: &str) -> BlockReason {
    BlockReason { id, description: description.into(), status_name: status_name.into() }
}
