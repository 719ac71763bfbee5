//! Snapshot repositories, and the snapshots, restores and deletions in progress. Finished snapshots
//! are only in their repository.

use super::IndexOrigin;
use super::archive::KeyText;
use super::archive_restores::{ArchiveRestores, Replay};
use super::snapshot_policies::{Execution, SnapshotPolicy, Workflow};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use tandem_common::settings::parse_bool;
use tandem_common::{AllocationId, Error, IndexUuid, NodeId, PrimaryTerm, Result, Settings};

/// The prefix of the id of a history that a restore has forked. It lets followers distinguish a
/// restore from a failover.
pub const RESTORED_HISTORY_PREFIX: &str = "restored-";
/// The type of the error that refuses to delete or close an index during its snapshot.
pub const SNAPSHOT_IN_PROGRESS: &str = "snapshot_in_progress_exception";

/// The repositories and the operations in progress on them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Snapshots {
    /// The registered repositories, by name.
    pub repositories: BTreeMap<String, Arc<RepositoryMetadata>>,
    /// The snapshots and clones in progress, by UUID.
    pub running: BTreeMap<String, Arc<RunningSnapshot>>,
    /// The restores in progress, by id.
    pub restores: BTreeMap<String, Restore>,
    /// The closed indices that those are replacing. Each has the UUID of its replacement.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub replaced: BTreeMap<IndexUuid, Arc<ReplacedIndex>>,
    /// The deletions in progress, by id.
    pub deletions: BTreeMap<String, Deletion>,
    /// The latest snapshots that failed as a whole, oldest first. Their repository has no trace of
    /// them.
    pub failed: VecDeque<Arc<FailedSnapshot>>,
    /// How the latest operations ended, oldest first, for the requests that wait for them.
    pub outcomes: VecDeque<Outcome>,
    /// The policies of snapshot management, by name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub policies: BTreeMap<String, Arc<SnapshotPolicy>>,
    /// The latest execution of each workflow, by the name of its policy.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub executions: BTreeMap<String, BTreeMap<Workflow, Execution>>,
    /// The locations of the `fs` repositories that are known to have held a snapshot, by name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub used_folders: BTreeMap<String, String>,
    /// What [`Self::folders_in_doubt`] returned when the cluster reached feature level 11, less the
    /// repositories unregistered since.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub inherited_folders: BTreeMap<String, String>,
    /// The restores from an archive.
    #[serde(skip_serializing_if = "ArchiveRestores::is_empty")]
    pub archive_restores: ArchiveRestores,
    /// The keys of the encrypted snapshots that indices are restored from, by the id of the
    /// restore. A failed shard is tried again after its restore has ended. The keys are not with
    /// the indices, whose metadata go to repositories and to other clusters.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub restore_keys: BTreeMap<String, KeyText>,
}

/// The locations, as they were spelled, at which a missing folder must not be made anew.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UsedLocations {
    /// These have held a snapshot.
    pub known: Vec<String>,
    /// These may hold snapshots of an earlier release.
    pub in_doubt: Vec<String>,
}

/// A registered repository. Its settings hold no credentials.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RepositoryMetadata {
    /// `fs`, `s3`, `gcs`, `azure` or `url`.
    pub kind: String,
    /// Its settings, as they were given.
    pub settings: Settings,
}

/// The identity and request parameters of a snapshot. It is also part of the manifest in the
/// repository.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SnapshotHeader {
    /// Its name.
    pub name: String,
    /// Its UUID.
    pub uuid: String,
    /// Whether it holds the global state.
    pub include_global_state: bool,
    /// The user's `metadata`.
    pub metadata: Option<Value>,
    /// When it began, in epoch milliseconds.
    pub start_millis: i64,
    /// The id of the key that its files and its global state are encrypted with. From feature
    /// level 14.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_id: Option<String>,
}

/// A snapshot or clone in progress.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunningSnapshot {
    /// The name of the repository.
    pub repository: String,
    /// Its identity and request parameters.
    pub header: SnapshotHeader,
    /// Whether it may succeed without some shards.
    pub partial: bool,
    /// Its indices, by name.
    pub indices: BTreeMap<String, Arc<RunningIndex>>,
    /// The UUID of the snapshot that it is a clone of. A clone copies no shards.
    pub clone_of: Option<String>,
    /// Why it cannot succeed any more. Once this is set, the snapshot is being removed.
    pub stopped: Option<Stop>,
    /// The key that it encrypts with, also if the archive gets another meanwhile. A clone needs
    /// none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<KeyText>,
}

/// Why a snapshot ends without a result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stop {
    /// It was deleted.
    Aborted,
    /// It failed for this reason.
    Failed(String),
}

/// One index of a running snapshot.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunningIndex {
    /// The index.
    pub uuid: IndexUuid,
    /// The key of the index's record in an earlier snapshot, whose files need not be copied again.
    pub base: Option<String>,
    /// One entry per shard; `None` until the shard has an outcome.
    pub shards: Vec<Option<ShardOutcome>>,
}

/// How the snapshot of one shard ended. It is also part of the index's record in the repository.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ShardOutcome {
    /// Its files are in the repository.
    Done {
        /// The key of the list of its files.
        list: String,
        /// The term of its last operation. A restored shard writes under a higher one.
        op_term: PrimaryTerm,
        /// What was copied.
        stats: ShardSnapshotStats,
    },
    /// It is not in the snapshot.
    Failed {
        /// The node that tried, if any.
        node: Option<NodeId>,
        /// Why.
        reason: String,
    },
}

/// A number of files and their size.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileCount {
    /// The number of files.
    pub files: u64,
    /// Their size in bytes.
    pub bytes: u64,
}

/// The statistics of the snapshot of one shard.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardSnapshotStats {
    /// All files of the commit.
    pub total: FileCount,
    /// The files that the repository did not have yet.
    pub incremental: FileCount,
    /// The incremental files that have been copied so far.
    pub processed: FileCount,
    /// When the copy began, in epoch milliseconds.
    pub start_millis: i64,
    /// How long it has taken.
    pub millis: i64,
}

/// A snapshot that failed as a whole.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FailedSnapshot {
    /// The name of the repository.
    pub repository: String,
    /// Its identity and request parameters.
    pub header: SnapshotHeader,
    /// The names of its indices.
    pub indices: Vec<String>,
    /// The number of its shards.
    pub shards: u32,
    /// Why it failed.
    pub reason: String,
    /// When it ended, in epoch milliseconds.
    pub end_millis: i64,
}

/// Where the primaries of a restored index get their files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotSource {
    /// The name of the repository.
    pub repository: String,
    /// The name of the snapshot.
    pub snapshot: String,
    /// The name of the index in the snapshot.
    pub index: String,
    /// The key of the index's record in the repository.
    pub record: String,
    /// The id of the restore.
    pub restore: String,
    /// Set for an index from an archive. It has no record then, and `snapshot` is the time that it
    /// is restored to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replay: Option<Replay>,
}

/// A restore in progress. The routing table shows its progress.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restore {
    /// The name of the repository.
    pub repository: String,
    /// The UUID of the snapshot.
    pub snapshot: String,
    /// The restored indices, each with its number of shards.
    pub indices: BTreeMap<IndexUuid, u32>,
}

/// A closed index whose nodes keep its stores until the restore over it is whole. It comes back if
/// the restore fails.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ReplacedIndex {
    /// Its metadata.
    pub index: Arc<crate::IndexMetadata>,
    /// Its copies, each unassigned from the node that has its store.
    pub routing: crate::IndexRouting,
    /// Whether its stores were open for its followers.
    pub was_kept_open: bool,
    /// Its push, before the restore has paused that.
    pub push: Option<Arc<crate::push::Push>>,
}

impl ReplacedIndex {
    /// Returns the in-sync copy of a shard that a node has.
    pub fn copy_on(&self, node: &NodeId, shard: u32) -> Option<&AllocationId> {
        let copies = self.routing.shards.get(shard as usize)?;
        let copy = copies.iter().find(|copy| {
            copy.unassigned
                .as_ref()
                .is_some_and(|why| why.last_node.as_ref() == Some(node))
                && self.is_in_sync(shard, copy)
        })?;
        copy.allocation_id.as_ref()
    }

    fn is_in_sync(&self, shard: u32, copy: &crate::ShardRouting) -> bool {
        let metadata = self.index.shards.get(shard as usize);
        metadata
            .zip(copy.allocation_id.as_ref())
            .is_some_and(|(metadata, id)| metadata.in_sync.contains(id))
    }
}

/// A deletion in progress.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deletion {
    /// The name of the repository.
    pub repository: String,
    /// The UUIDs of the snapshots.
    pub snapshots: BTreeSet<String>,
}

/// How a snapshot, restore or deletion ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome {
    /// The UUID of the snapshot, or the id of the restore or deletion.
    pub id: String,
    /// Why it failed as a whole. For a restore, why closed indices have come back.
    pub error: Option<String>,
    /// The number of shards that a restore could not restore.
    pub failed_shards: u32,
    /// When it ended, in epoch milliseconds; `None` below feature level 11.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended_millis: Option<i64>,
}

impl Snapshots {
    /// Whether a snapshot, restore or deletion is in progress in a repository.
    pub fn is_in_use(&self, repository: &str) -> bool {
        self.running_in(repository).next().is_some()
            || self
                .restores
                .values()
                .any(|restore| restore.repository == repository)
            || self
                .deletions
                .values()
                .any(|deletion| deletion.repository == repository)
    }

    /// Whether a running snapshot includes this index.
    pub fn is_snapshotting(&self, index: &IndexUuid) -> bool {
        let mut copying = self
            .running
            .values()
            .filter(|snapshot| snapshot.clone_of.is_none());
        copying.any(|snapshot| {
            snapshot
                .indices
                .values()
                .any(|running| running.uuid == *index)
        })
    }

    /// Whether a restore of this index is in progress.
    pub fn is_restoring(&self, index: &IndexUuid) -> bool {
        self.restores
            .values()
            .any(|restore| restore.indices.contains_key(index))
    }

    /// Looks up a repository.
    ///
    /// # Errors
    /// `repository_missing_exception`.
    pub fn repository(&self, name: &str) -> Result<&Arc<RepositoryMetadata>> {
        self.repositories.get(name).ok_or_else(|| {
            Error::named(
                "repository_missing_exception",
                404,
                format!("[{name}] missing"),
            )
        })
    }

    /// Whether a repository that is still registered at this location has held a snapshot there.
    /// Its folder must then not be made anew.
    pub fn is_used_folder(&self, location: &str) -> bool {
        self.used_folders
            .iter()
            .any(|(name, used)| used == location && self.is_registered_at(name, location))
    }

    fn is_registered_at(&self, name: &str, location: &str) -> bool {
        self.repositories
            .get(name)
            .is_some_and(|metadata| metadata.folder() == Some(location))
    }

    /// Returns the locations that the repository `name` must not make anew, as they were spelled.
    /// Its own counts even if it was registered with another location since, which may be the same
    /// folder.
    pub fn used_locations(&self, name: &str) -> UsedLocations {
        let binding = |folders: &BTreeMap<String, String>| -> Vec<String> {
            let binding = folders.iter().filter(|(user, location)| {
                user.as_str() == name || self.is_registered_at(user, location)
            });
            binding.map(|(_, location)| location.clone()).collect()
        };
        UsedLocations {
            known: binding(&self.used_folders),
            in_doubt: binding(&self.inherited_folders),
        }
    }

    /// Returns the locations that may have been filled below feature level 11, by name. The state
    /// then says only whether the cluster has used snapshots at all, and not in which repository.
    pub(crate) fn folders_in_doubt(&self) -> BTreeMap<String, String> {
        if self.outcomes.is_empty() && self.running.is_empty() {
            return BTreeMap::new();
        }
        let is_readonly = |settings: &Settings| {
            settings
                .text("readonly")
                .is_some_and(|text| parse_bool(text).unwrap_or(false))
        };
        let writable = self
            .repositories
            .iter()
            .filter(|(_, metadata)| !is_readonly(&metadata.settings));
        writable
            .filter_map(|(name, metadata)| Some((name.clone(), metadata.folder()?.to_owned())))
            .collect()
    }

    /// Forgets what is known of the folder of a repository that was unregistered.
    pub(crate) fn forget_folder(&mut self, name: &str) {
        self.used_folders.remove(name);
        self.inherited_folders.remove(name);
    }

    /// Looks up a policy of snapshot management.
    ///
    /// # Errors
    /// There is none of this name.
    pub fn policy(&self, name: &str) -> Result<&Arc<SnapshotPolicy>> {
        self.policies.get(name).ok_or_else(|| {
            Error::named(
                "status_exception",
                404,
                "Snapshot management policy not found",
            )
        })
    }

    /// Returns the latest execution of a policy's workflow.
    pub fn execution(&self, policy: &str, workflow: Workflow) -> Option<&Execution> {
        self.executions.get(policy)?.get(&workflow)
    }

    /// Returns the snapshots in progress in a repository.
    pub fn running_in<'a>(
        &'a self,
        repository: &'a str,
    ) -> impl Iterator<Item = &'a Arc<RunningSnapshot>> {
        self.running
            .values()
            .filter(move |snapshot| snapshot.repository == repository)
    }

    /// Returns how an operation ended; `None` while it runs, or once it is forgotten.
    pub fn outcome(&self, id: &str) -> Option<&Outcome> {
        self.outcomes.iter().rev().find(|outcome| outcome.id == id)
    }
}

impl RepositoryMetadata {
    /// Returns the location of an `fs` repository.
    pub fn folder(&self) -> Option<&str> {
        if self.kind != "fs" {
            return None;
        }
        self.settings.text("location")
    }
}

impl RunningSnapshot {
    /// Iterates over all shards as (index name, shard number, outcome).
    pub fn shards(&self) -> impl Iterator<Item = (&str, u32, Option<&ShardOutcome>)> {
        let of_indices = self.indices.iter();
        of_indices.flat_map(|(name, index)| {
            (0u32..)
                .zip(&index.shards)
                .map(move |(shard, outcome)| (name.as_str(), shard, outcome.as_ref()))
        })
    }
}

impl super::ClusterState {
    /// Refuses to delete indices that are being snapshotted.
    ///
    /// # Errors
    /// `snapshot_in_progress_exception`.
    pub fn check_delete_during_snapshots(&self, indices: &[IndexUuid]) -> Result<()> {
        self.refuse_snapshotted(indices, "delete")
    }

    /// Refuses to close indices that are being snapshotted or restored.
    ///
    /// # Errors
    /// `snapshot_in_progress_exception`; `illegal_argument_exception` for a restore.
    pub fn check_close_during_snapshots(&self, indices: &[IndexUuid]) -> Result<()> {
        if let Some(names) = self.listed(indices, &|uuid| self.snapshots.is_restoring(uuid)) {
            return Err(Error::illegal_argument(format!(
                "Cannot close indices that are being restored: {names}"
            )));
        }
        self.refuse_snapshotted(indices, "close")
    }

    /// Forgets the keys of the restores that no index needs any more.
    pub(crate) fn forget_unused_restore_keys(&mut self) {
        if self.snapshots.restore_keys.is_empty() {
            return;
        }
        let mut needed = BTreeSet::new();
        for index in self.indices.values() {
            if let IndexOrigin::Snapshot(source) = &index.origin
                && !index.all_shards_have_started()
            {
                needed.insert(&source.restore);
            }
        }
        let Snapshots {
            restores,
            restore_keys,
            ..
        } = Arc::make_mut(&mut self.snapshots);
        restore_keys.retain(|id, _| needed.contains(id) || restores.contains_key(id));
    }

    fn refuse_snapshotted(&self, indices: &[IndexUuid], verb: &str) -> Result<()> {
        let Some(names) = self.listed(indices, &|uuid| self.snapshots.is_snapshotting(uuid)) else {
            return Ok(());
        };
        let reason = format!(
            "Cannot {verb} indices that are being snapshotted: {names}. Try again after snapshot finishes or cancel the currently running \
             snapshot."
        );
        Err(Error::named(SNAPSHOT_IN_PROGRESS, 400, reason))
    }

    /// Formats those of `indices` that pass the test as `[[name/uuid], …]`; `None` if there are
    /// none.
    fn listed(&self, indices: &[IndexUuid], test: &dyn Fn(&IndexUuid) -> bool) -> Option<String> {
        let found = indices
            .iter()
            .filter(|uuid| test(uuid))
            .filter_map(|uuid| self.index_by_uuid(uuid));
        let names: Vec<String> = found
            .map(|index| format!("[{}/{}]", index.name, index.uuid))
            .collect();
        (!names.is_empty()).then(|| format!("[{}]", names.join(", ")))
    }
}
