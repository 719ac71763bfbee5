//! The shard copies of this node: reconciled with the cluster state, recovered and replicated.
//!
//! - *What it is*: [`IndicesService`], the owner of every open shard.
//! - *Types to know*: [`reconcile`], [`recovery`], [`history`], [`scrub`].
//! - **Invariants**: nothing else opens or closes a shard. Only active shards are handed out. A
//!   copy is active only under a primary term that was committed after its store was opened.
//! - *How it fails*: a copy that cannot be opened is reported as failed; other copies are not
//!   affected.
//! - *How it is tested*: the reconcile decision by a table, the rest through the REST API.
#![warn(missing_docs)]

mod analyzers;
pub mod copies;
mod delay;
pub mod disk_usage;
pub mod generations;
pub mod history;
pub mod reconcile;
pub mod recovery;
pub mod scrub;

use parking_lot::Mutex;
use recovery::progress::RecoveryProgress;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_cluster::transport::RemoteClusters;
use tandem_common::env::{clock, fs, rng};
use tandem_common::tasks::CancellationToken;
use tandem_common::throttle::Throttle;
use tandem_common::{
    AllocationId, Context, Error, IndexUuid, PrimaryTerm, Result, SessionId, Tasks, blocking, log,
};
use tandem_repository::Repositories;
use tandem_shard::{IndexBuffer, IndexShard, ShardEvents};
use tandem_state::{ClusterState, IndexMetadata};
use tokio::sync::watch;

/// An index UUID and a shard number.
pub type ShardKey = (IndexUuid, u32);

/// The open shards of this node.
pub struct IndicesService {
    folder: PathBuf,
    cluster: ClusterService,
    remotes: RemoteClusters,
    repositories: Arc<Repositories>,
    archive_reader: OnceLock<Box<dyn recovery::restore::ArchiveReader>>,
    tasks: Tasks,
    slots: Mutex<BTreeMap<ShardKey, Slot>>,
    /// Incremented when a slot changes, to wake the reconciler and other waiters.
    changes: watch::Sender<u64>,
    /// The indices whose slots have changed since the last reconcile pass.
    touched: Mutex<BTreeSet<IndexUuid>>,
    pinned: history::files::PinnedCommits,
    searchers: history::digests::PinnedSearchers,
    deltas: history::deltas::PinnedDeltas,
    branch_points: recovery::branch::BranchPoints,
    leader_reads: history::reads::LeaderReads,
    follower_levels: history::follower_levels::FollowerLevels,
    /// Throttles the recoveries onto this node.
    pace: recovery::pace::RecoveryThrottle,
    /// Keeps those recoveries from filling the disk.
    room: Arc<recovery::room::DiskRoom>,
    set_aside: recovery::set_aside::SetAsideStores,
    sizes: disk_usage::ShardSizes,
    /// Throttles the reading of documents for digests.
    digest_throttle: Throttle,
    /// The indexing buffer shared by all shards of this node.
    buffer: IndexBuffer,
    /// The replication streams from the local primaries to their replicas.
    streams: Mutex<copies::Streams>,
    in_sync_locks: Mutex<copies::InSyncLocks>,
    analyzers: analyzers::SharedAnalyzers,
    /// Set at shutdown. No reconcile step starts afterwards.
    closing: AtomicBool,
}

/// The state of one local shard copy.
struct Slot {
    allocation_id: AllocationId,
    session: SessionId,
    shard: Option<Arc<IndexShard>>,
    /// The primary term and role under which the copy is active.
    active: Option<(PrimaryTerm, Role)>,
    /// A reconcile step is running.
    busy: bool,
    /// The copy is closing and takes no new work.
    leaving: bool,
    /// Cancels a long-running step.
    cancelled: CancellationToken,
    /// The progress of the copy's bootstrap or peer recovery.
    recovery: Arc<RecoveryProgress>,
    /// The settings and mapping last handed to the shard.
    given: Option<Arc<IndexMetadata>>,
    /// Whether its index has been closed at some time since the store was opened.
    index_was_closed: bool,
    /// Whether the name or a static setting of its index has changed since the store was opened.
    is_outdated: bool,
    /// Whether the translog has been truncated for the promotion that the cluster state asks for.
    is_cut_back: bool,
    /// Whether its disk has been too full to store its term as the primary.
    lacked_room_to_lead: bool,
    created: clock::Instant,
    /// When its last scrub began, in epoch milliseconds, once the copy has been asked.
    scrubbed_millis: Option<i64>,
}

/// Returns the slots of some indices in the order of their keys, without visiting the others.
fn slots_of<'a>(
    slots: &'a BTreeMap<ShardKey, Slot>,
    uuids: impl IntoIterator<Item = &'a IndexUuid>,
) -> impl Iterator<Item = (&'a ShardKey, &'a Slot)> {
    let uuids: BTreeSet<&IndexUuid> = uuids.into_iter().collect();
    uuids
        .into_iter()
        .flat_map(|uuid| slots.range((uuid.clone(), 0)..=(uuid.clone(), u32::MAX)))
}

/// The role of an active copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A primary that accepts client writes.
    Primary,
    /// A primary that replicates the operations of a leader shard.
    Follower,
    /// A replica, which receives the operations of its primary.
    Replica,
}

impl Role {
    /// Returns whether the copy is a primary, including the primary of a follower shard.
    pub fn is_primary(self) -> bool {
        matches!(self, Role::Primary | Role::Follower)
    }
}

impl IndicesService {
    /// Creates the service without shards. The reconciler opens them.
    pub fn new(
        folder: PathBuf,
        cluster: ClusterService,
        remotes: RemoteClusters,
        tasks: Tasks,
        buffer: IndexBuffer,
        repositories: Arc<Repositories>,
    ) -> Arc<Self> {
        let pace = recovery::pace::RecoveryThrottle::new(cluster.clone());
        Arc::new(Self {
            folder,
            pace,
            room: Arc::new(recovery::room::DiskRoom::new(cluster.clone())),
            sizes: disk_usage::ShardSizes::default(),
            digest_throttle: history::digests::throttle(cluster.clone()),
            cluster,
            remotes,
            repositories,
            archive_reader: OnceLock::new(),
            tasks,
            buffer,
            slots: Mutex::default(),
            changes: watch::channel(0).0,
            touched: Mutex::default(),
            set_aside: Default::default(),
            pinned: history::files::pinned_commits(),
            searchers: history::digests::pinned_searchers(),
            deltas: history::deltas::pinned_deltas(),
            branch_points: recovery::branch::BranchPoints::default(),
            leader_reads: history::reads::LeaderReads::default(),
            follower_levels: history::follower_levels::FollowerLevels::default(),
            streams: Mutex::default(),
            in_sync_locks: Mutex::default(),
            analyzers: analyzers::SharedAnalyzers::default(),
            closing: AtomicBool::new(false),
        })
    }

    /// The active copy of a shard on this node, if there is one.
    pub fn active(&self, key: &ShardKey) -> Option<(Arc<IndexShard>, Role, PrimaryTerm)> {
        let slots = self.slots.lock();
        let slot = slots.get(key)?;
        let (primary_term, role) = slot.active?;
        Some((Arc::clone(slot.shard.as_ref()?), role, primary_term))
    }

    /// Whether the local copy of a shard has the mapping and the settings of `index` or later ones,
    /// and is not about to be reopened.
    pub fn runs_with(&self, key: &ShardKey, index: &IndexMetadata) -> bool {
        let slots = self.slots.lock();
        let Some((slot, given)) = slots
            .get(key)
            .and_then(|slot| Some((slot, slot.given.as_ref()?)))
        else {
            return false;
        };
        let reopens = slot.index_was_closed && given.state == tandem_state::IndexState::Open;
        !reopens
            && given.settings_version >= index.settings_version
            && given.mapping.version >= index.mapping.version
    }

    /// The active primary of a shard on this node, and its term.
    ///
    /// # Errors
    /// [`Error::ShardNotReady`] if the primary is on another node or not yet active.
    pub fn active_primary(&self, key: &ShardKey) -> Result<(Arc<IndexShard>, PrimaryTerm)> {
        match self.active(key) {
            Some((shard, role, primary_term))
                if role.is_primary() && !self.is_replaced(key, &shard, primary_term) =>
            {
                Ok((shard, primary_term))
            }
            _ => Err(Error::ShardNotReady {
                reason: format!(
                    "[{}][{}] primary shard is not active on this node",
                    key.0, key.1
                ),
            }),
        }
    }

    /// The copy on this node that is to be the primary, and is kept open although its disk is too
    /// full to promote it. It is in sync and no other copy takes writes, so it has the latest
    /// acknowledged state of each document.
    pub fn primary_without_room(&self, key: &ShardKey) -> Option<Arc<IndexShard>> {
        let state = self.cluster.state();
        let named = state.primary(&key.0, key.1)?.allocation_id.as_ref()?;
        let slots = self.slots.lock();
        let slot = slots.get(key).filter(|slot| {
            slot.allocation_id == *named && slot.lacked_room_to_lead && !slot.leaving
        })?;
        // A copy that has never been active may not have heard of the global checkpoint.
        slot.active.and(slot.shard.clone())
    }

    /// Whether the cluster state has another copy than `shard` as the primary, in a later term than
    /// `primary_term`.
    ///
    /// A node lease only promises that the local cluster state has such a change. The copy learns
    /// of it later, when it is reconciled.
    pub fn is_replaced(
        &self,
        key: &ShardKey,
        shard: &Arc<IndexShard>,
        primary_term: PrimaryTerm,
    ) -> bool {
        let state = self.cluster.state();
        let metadata = state
            .index_by_uuid(&key.0)
            .and_then(|index| index.shards.get(key.1 as usize));
        if metadata.is_none_or(|metadata| metadata.primary_term <= primary_term) {
            return false;
        }
        let named = state
            .primary(&key.0, key.1)
            .and_then(|copy| self.copy(key, copy.allocation_id.as_ref()?));
        named.is_none_or(|(named, _)| !Arc::ptr_eq(&named, shard))
    }

    /// Lets the global checkpoints of those of `keys` that are primaries with `async` durability
    /// cover every acknowledged write, now and for the next minutes.
    ///
    /// # Errors
    /// One has failed, or its translog is not synced within `limit`.
    pub async fn commit_early_writes(&self, keys: Vec<ShardKey>, limit: Duration) -> Result<()> {
        let primaries = keys
            .iter()
            .filter_map(|key| Some(self.active_primary(key).ok()?.0));
        let early: Vec<_> = primaries
            .filter(|shard| shard.acknowledged_unsynced().is_some())
            .collect();
        let deadline = clock::now() + limit;
        tandem_common::join_all(
            early
                .iter()
                .map(|shard| shard.commit_early_writes(deadline)),
        )
        .await
        .into_iter()
        .collect()
    }

    /// Returns the open local copy with this allocation id, in any role, and its session.
    pub(crate) fn copy(
        &self,
        key: &ShardKey,
        allocation_id: &AllocationId,
    ) -> Option<(Arc<IndexShard>, SessionId)> {
        let slots = self.slots.lock();
        let slot = slots
            .get(key)
            .filter(|slot| slot.allocation_id == *allocation_id && !slot.leaving)?;
        Some((Arc::clone(slot.shard.as_ref()?), slot.session))
    }

    /// Marks a copy as an active replica after a primary has contacted it, unless it is already
    /// active under this term or a later one.
    pub(crate) fn note_replica(
        &self,
        key: &ShardKey,
        allocation_id: &AllocationId,
        primary_term: PrimaryTerm,
    ) {
        let mut slots = self.slots.lock();
        if let Some(slot) = slots
            .get_mut(key)
            .filter(|slot| slot.allocation_id == *allocation_id)
            && slot.active.is_none_or(|(before, _)| before < primary_term)
        {
            slot.active = Some((primary_term, Role::Replica));
        }
    }

    /// Returns the local primary of a shard, waiting up to the context's deadline for it to become
    /// active.
    ///
    /// # Errors
    /// `unavailable_shards_exception` when it does not become active; [`Error::ShardNotReady`] when
    /// it is on another node.
    pub async fn primary(
        &self,
        context: &Context,
        index: &IndexMetadata,
        shard: u32,
    ) -> Result<Arc<IndexShard>> {
        self.primary_unless(context, index, shard, &|_| false).await
    }

    /// As [`Self::primary`], and also waits while the copy of a promoted index is still active as a
    /// follower.
    ///
    /// # Errors
    /// As [`Self::primary`].
    pub async fn primary_for_writes(
        &self,
        context: &Context,
        index: &IndexMetadata,
        shard: u32,
    ) -> Result<Arc<IndexShard>> {
        let awaits_promotion = |key: &ShardKey| {
            matches!(self.active(key), Some((_, Role::Follower, _)))
                && self.cluster.state().is_leader_index(index)
        };
        self.primary_unless(context, index, shard, &awaits_promotion)
            .await
    }

    #[tandem_common::boxed]
    async fn primary_unless(
        &self,
        context: &Context,
        index: &IndexMetadata,
        shard: u32,
        is_unready: &(dyn Fn(&ShardKey) -> bool + Sync),
    ) -> Result<Arc<IndexShard>> {
        let key = (index.uuid.clone(), shard);
        let ready = || {
            let (found, _) = self.active_primary(&key).ok()?;
            if is_unready(&key) { None } else { Some(found) }
        };
        if let Some(found) = ready() {
            return Ok(found);
        }
        let mut changes = self.changes.subscribe();
        let search = async {
            loop {
                changes.borrow_and_update();
                if let Some(found) = ready() {
                    return Some(found);
                }
                if self.is_elsewhere(&key) || changes.changed().await.is_err() {
                    return None;
                }
            }
        };
        let found = clock::timeout(context.remaining(), search).await.flatten();
        found.ok_or_else(|| match self.is_on_another_node(&key) {
            // The caller can retry on that node.
            true => Error::ShardNotReady {
                reason: format!("[{}][{shard}] primary shard is on another node", index.name),
            },
            false => Error::UnavailableShards {
                reason: format!("[{}][{shard}] primary shard is not active", index.name),
            },
        })
    }

    fn is_on_another_node(&self, key: &ShardKey) -> bool {
        let state = self.cluster.state();
        let primary = state.primary(&key.0, key.1);
        primary
            .and_then(|copy| copy.node.as_ref())
            .is_some_and(|node| *node != self.cluster.local_node().id)
    }

    /// Returns the active local copy of a shard, in any role. Waits for its activation while the
    /// cluster state shows it as started.
    ///
    /// # Errors
    /// [`Error::ShardNotReady`] when there is none.
    #[tandem_common::boxed]
    pub async fn serving(&self, context: &Context, key: &ShardKey) -> Result<Arc<IndexShard>> {
        let mut changes = self.changes.subscribe();
        let search = async {
            loop {
                changes.borrow_and_update();
                if let Some((found, ..)) = self.active(key) {
                    return Some(found);
                }
                let state = self.cluster.state();
                let copies = state.copies(&key.0, key.1);
                let me = &self.cluster.local_node().id;
                let is_started = copies
                    .iter()
                    .any(|copy| copy.is_started() && copy.node.as_ref() == Some(me));
                // The copies of a closed index stay started, but are never activated.
                let will_open = state
                    .index_by_uuid(&key.0)
                    .is_some_and(|index| state.needs_open_stores(index, key.1));
                if !is_started || !will_open || changes.changed().await.is_err() {
                    return None;
                }
            }
        };
        let found = clock::timeout(context.remaining(), search).await.flatten();
        found.ok_or_else(|| Error::ShardNotReady {
            reason: format!("[{}][{}] is not active on this node", key.0, key.1),
        })
    }

    /// Returns the open local copies of these indices that are active, or are started in the
    /// cluster state and so about to be active.
    pub fn open_copies(&self, uuids: &[IndexUuid]) -> Vec<(ShardKey, Arc<IndexShard>)> {
        let state = self.cluster.state();
        let me = &self.cluster.local_node().id;
        let started = |key: &ShardKey| {
            state
                .copies(&key.0, key.1)
                .iter()
                .any(|copy| copy.is_started() && copy.node.as_ref() == Some(me))
        };
        let slots = self.slots.lock();
        let open =
            slots_of(&slots, uuids).filter(|(key, slot)| slot.active.is_some() || started(key));
        open.filter_map(|(key, slot)| Some((key.clone(), Arc::clone(slot.shard.as_ref()?))))
            .collect()
    }

    /// Waits until the copy of a shard on this node is active under a term at least this high.
    ///
    /// # Errors
    /// The context's deadline passes first.
    #[tandem_common::boxed]
    pub async fn wait_for_primary_term(
        &self,
        context: &Context,
        key: &ShardKey,
        primary_term: PrimaryTerm,
    ) -> Result<()> {
        let mut changes = self.changes.subscribe();
        let search = async {
            loop {
                changes.borrow_and_update();
                if self
                    .active(key)
                    .is_some_and(|(_, _, active)| active >= primary_term)
                    || changes.changed().await.is_err()
                {
                    return;
                }
            }
        };
        let waited = clock::timeout(context.remaining(), search).await;
        waited.ok_or_else(|| Error::Timeout {
            reason: format!(
                "[{}][{}] is not yet open under term [{primary_term}]; it will be",
                key.0, key.1
            ),
        })
    }

    /// Returns whether the shard's primary is assigned to another node, or the index was deleted.
    fn is_elsewhere(&self, key: &ShardKey) -> bool {
        let state = self.cluster.state();
        let node = state.primary(&key.0, key.1).map(|copy| copy.node.clone());
        node.is_none_or(|node| node.is_some_and(|node| node != self.cluster.local_node().id))
    }

    /// Returns the recovery progress of the local copy of a shard.
    pub fn recovery_progress(&self, key: &ShardKey) -> Option<Arc<RecoveryProgress>> {
        self.slots
            .lock()
            .get(key)
            .map(|slot| Arc::clone(&slot.recovery))
    }

    /// Returns the running and completed recoveries of the local copies of these indices.
    pub fn recoveries(
        &self,
        uuids: &[IndexUuid],
    ) -> Vec<(ShardKey, recovery::progress::RecoveryCounters)> {
        let slots = self.slots.lock();
        slots_of(&slots, uuids)
            .map(|(key, slot)| (key.clone(), slot.recovery.get()))
            .collect()
    }

    /// Records the operations that a recovering copy has received.
    pub(crate) fn note_recovered(&self, key: &ShardKey, operations: u64) {
        if let Some(slot) = self.slots.lock().get(key) {
            slot.recovery.add_operations(operations);
        }
    }

    /// The session of the local copy of a shard. It changes whenever the copy is reopened.
    pub fn session(&self, key: &ShardKey) -> Option<SessionId> {
        self.slots.lock().get(key).map(|slot| slot.session)
    }

    /// Wakes whenever a shard of this node is opened, activated or closed.
    pub fn changes(&self) -> watch::Receiver<u64> {
        self.changes.subscribe()
    }

    /// The counters of all shards of this node.
    pub fn events(&self) -> &ShardEvents {
        self.buffer.events()
    }

    /// The commits pinned for file-based recoveries.
    pub(crate) fn pinned(&self) -> &history::files::PinnedCommits {
        &self.pinned
    }

    /// The searchers pinned for verifying followers.
    pub(crate) fn searchers(&self) -> &history::digests::PinnedSearchers {
        &self.searchers
    }

    /// The shard states pinned for delta resyncs.
    pub(crate) fn pinned_deltas(&self) -> &history::deltas::PinnedDeltas {
        &self.deltas
    }

    /// The statistics and concurrency limit of reads by follower clusters.
    pub fn leader_reads(&self) -> &history::reads::LeaderReads {
        &self.leader_reads
    }

    /// The feature levels that follower clusters have stated to this node.
    pub fn follower_levels(&self) -> &history::follower_levels::FollowerLevels {
        &self.follower_levels
    }

    fn changed(&self, key: &ShardKey) {
        self.touched.lock().insert(key.0.clone());
        self.changes.send_modify(|count| *count += 1);
    }

    /// The folder of a copy on this node.
    pub fn shard_folder(&self, key: &ShardKey) -> PathBuf {
        self.folder.join(key.0.as_str()).join(key.1.to_string())
    }

    /// Returns the folder of lost writes, with a folder for each index. It is outside the indices
    /// folder, so it survives index deletion.
    pub fn lost_writes_folder(&self) -> PathBuf {
        self.folder.with_file_name("dropped")
    }

    /// Returns the folder for documents that a delta resync drops.
    pub(crate) fn saved_folder(&self, index: &str) -> PathBuf {
        self.lost_writes_folder().join(index)
    }

    /// Returns a unique file path in `saved_folder`, so that a retry never overwrites what an
    /// earlier attempt saved.
    pub fn saved_file(&self, index: &str, shard: u32) -> PathBuf {
        let name = format!(
            "shard-{shard}-{}-{:08x}.ndjson",
            clock::wall_millis(),
            rng::next_u64() as u32
        );
        self.saved_folder(index).join(name)
    }

    /// Removes the folders of deleted indices that a crash left behind.
    ///
    /// # Errors
    /// A folder that cannot be listed or removed.
    #[tandem_common::boxed]
    pub async fn remove_deleted_indices(&self, state: &ClusterState) -> Result<()> {
        let folder = self.folder.clone();
        let known: BTreeSet<String> = state
            .indices
            .values()
            .map(|index| index.uuid.to_string())
            .collect();
        blocking::run(move || {
            for name in fs::list(&folder)? {
                if !known.contains(&name) {
                    log::info!(
                        index_uuid = name,
                        "removing the data of an index that was deleted"
                    );
                    fs::remove_folder(&folder.join(&name))?;
                }
            }
            Ok(())
        })
        .await
    }

    /// Leaves the open shards as they are, whatever the cluster state says from now on.
    pub fn stop_reconciling(&self) {
        self.closing.store(true, Ordering::SeqCst);
    }

    /// Flushes and closes every shard.
    #[tandem_common::boxed]
    pub async fn close_all(&self) {
        self.stop_reconciling();
        let slots = std::mem::take(&mut *self.slots.lock());
        let shards: Vec<Arc<IndexShard>> = slots
            .into_values()
            .filter_map(|slot| {
                slot.cancelled.cancel();
                slot.shard
            })
            .collect();
        let closing = shards.iter().map(|shard| shard.close());
        for error in tandem_common::join_all(closing)
            .await
            .into_iter()
            .filter_map(Result::err)
        {
            log::warn!(%error, "a shard did not close cleanly");
        }
    }
}
