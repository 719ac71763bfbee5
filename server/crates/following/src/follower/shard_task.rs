//! Replicates one shard: applies the operations that its [`feed`] receives, and renews the retention lease on the leader.
//!
//! The position comes from the shard itself, so a task can restart on any node without a handover. Batches are applied in order, so
//! every state of the follower shard is a state that the leader shard was in.

mod feed;
#[cfg(debug_assertions)]
mod planted_bug;

use super::{auto_resync, contact, delta, fork, metadata};
use crate::calls::{self, CALL_LIMIT};
use crate::drain::has_versions;
use crate::follow_progress::FollowProgress;
use crate::shard_loop::{Retries, ShardWork};
use crate::{CcrServices, leader, lineage, resync, roles};
use feed::{BATCH_BYTES, Batch, Feed};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::settings::catalogue::{BLOCKS_READ_ONLY, BLOCKS_WRITE};
use tandem_common::{Action, Backoff, Context, Error, HistoryId, IndexUuid, PrimaryTerm, Result, SeqNo, Subject, log, planted};
use tandem_indices::ShardKey;
use tandem_shard::{IndexShard, LoggedOperation};
use tandem_state::command::{Command, ReplaceMapping};
use tandem_state::lineage::StatePosition;
use tandem_state::{DISK_BLOCK, IndexMetadata, REPLICATION_BLOCK, ReplicationEntry, ShardDelta, resolve};
use tokio::sync::Notify;

pub(super) const ACTION: Action = Action("indices:data/write/plugins/replication/changes");
/// How long applying a batch may take.
const APPLY_LIMIT: Duration = Duration::from_secs(60);
/// A Tandem leader tells which of its errors are transient, so the rule has no exceptions.
pub(super) const RETRIES: Retries = Retries {
    first: Duration::from_secs(1),
    longest: Duration::from_secs(10),
    spread: Duration::from_millis(250),
    also_retries: |_| false,
};
/// The wait instead of the backoff when a primary is missing and writes on the leader wait for this index.
const RETRY_AWAITED: Duration = Duration::from_millis(200);
/// The delay before fetching the leader's metadata again after a node returned a stale version.
const STALE_PAUSE: Duration = Duration::from_millis(10);
/// The delay before checking again whether a shard has been given the metadata in the cluster state.
const APPLIED_PAUSE: Duration = Duration::from_millis(2);
/// How often the retention lease is renewed while operations arrive.
const RENEW_BUSY: Duration = Duration::from_secs(1);

/// The leader index, and the state of its cluster that a follower outside groups records with the metadata that it applies.
type Described = (IndexMetadata, Option<StatePosition>);

/// The task that replicates one follower shard during one epoch.
pub(crate) struct ShardTask {
    pub(super) services: CcrServices,
    pub(super) index: String,
    pub(super) number: u32,
    epoch: u64,
    /// The current adaptive batch size.
    batch_bytes: AtomicU32,
    /// When the last attempt began.
    began: Instant,
    /// The history of the local copy when the last attempt began.
    history: Option<HistoryId>,
    /// When the present backoff ends. Urgent retries within it are not logged.
    quiet_until: Instant,
}

#[tandem_common::boxed]
impl ShardWork for ShardTask {
    fn retries(&self) -> Retries {
        RETRIES
    }

    async fn attempt(&mut self, backoff: &mut Backoff) -> Result<ControlFlow<()>> {
        self.began = clock::now();
        self.history = self.local_history();
        self.follow(backoff).await.map(ControlFlow::Break)
    }

    async fn recover(&mut self, error: Error) -> Result<()> {
        let Err(error) = self.follow_fork(error).await else { return Ok(()) };

        if let Some(entry) = self.entry().filter(|entry| auto_resync::applies(self, entry, &error)) {
            return auto_resync::request(self, &entry).await;
        }

        if matches!(error, Error::IndexNotFound { .. }) && !self.is_excused(&error) {
            self.services.failover.drop_note(&self.services, &self.index, self.epoch).await;
        }
        Err(error)
    }

    /// A group applies a deletion or a closing in order, with the rest of the metadata.
    fn is_excused(&self, error: &Error) -> bool {
        matches!(error, Error::IndexNotFound { .. } | Error::IndexClosed { .. }) && self.entry().is_none_or(|entry| entry.taken.is_some())
    }

    async fn wait_to_retry(&mut self, error: &Error, backoff: &mut Backoff) {
        // A leader serves few resyncs at a time, and each may be short, so a shard that waits for its turn does not back off.
        let waits_for_turn =
            matches!(error, Error::Rejected { .. }) && self.entry().is_some_and(|entry| resync::waits(&entry, self.number));
        if waits_for_turn || clock::now().saturating_duration_since(self.began) > RETRIES.longest {
            backoff.reset();
        }

        // Writes on the leader wait for this index, so it retries quickly, and logs only at the pace of the backoff.
        let is_urgent = error.is_absence() && self.is_awaited();
        if !is_urgent || clock::now() >= self.quiet_until {
            let wait = backoff.step();
            self.quiet_until = clock::now() + wait;
            let retry_millis = if is_urgent { RETRY_AWAITED } else { wait }.as_millis() as u64;
            if self.is_excused(error) {
                log::debug!(index = self.index, shard = self.number, %error, retry_millis, "following waits for its group");
            } else {
                log::warn!(index = self.index, shard = self.number, %error, retry_millis, "following was interrupted");
            }
        }

        if is_urgent {
            clock::sleep(RETRY_AWAITED).await;
        } else {
            self.wait_for_leader(error, self.quiet_until.saturating_duration_since(clock::now())).await;
        }
    }
}

impl ShardTask {
    pub(crate) fn new(services: CcrServices, index: String, number: u32, epoch: u64) -> Self {
        let now = clock::now();
        Self { services, index, number, epoch, batch_bytes: AtomicU32::new(BATCH_BYTES), began: now, history: None, quiet_until: now }
    }

    /// Returns the history of the local copy, if that is active.
    fn local_history(&self) -> Option<HistoryId> {
        let (shard, ..) = self.services.indices.active(&(self.entry()?.follower_uuid.clone(), self.number))?;
        Some(shard.history().history)
    }

    /// Whether writes on the leader wait for this index, as far as this cluster knows.
    fn is_awaited(&self) -> bool {
        self.entry().is_some() && self.services.cluster.state().cached_sync(&self.index).is_some_and(|sync| sync.is_awaited)
    }

    /// Fails if this index has no room, and the leader's writes are yet to wait for it.
    fn refuse_to_join_when_full(&self, entry: &ReplicationEntry) -> Result<()> {
        if self.is_awaited() { Ok(()) } else { self.services.failover.check_room(&self.services, &self.index, entry) }
    }

    /// Follows the fork of the leader's history that caused `error`; otherwise returns the error. So when an index is promoted, or fails
    /// back and becomes a follower, its own followers come along.
    async fn follow_fork(&self, error: Error) -> Result<()> {
        let has_diverged =
            matches!(error, Error::HistoryMismatch { .. } | Error::HistoryNotAvailable { .. } | Error::RetentionLeaseNotFound { .. });
        if !has_diverged {
            return Err(error);
        }
        let Some(entry) = self.entry() else { return Err(error) };

        // The error is outdated if the copy has crossed a fork meanwhile, by a command whose answer an earlier attempt did not get.
        if fork::follow(self, &entry).await? || self.local_history() != self.history { Ok(()) } else { Err(error) }
    }

    /// Sleeps for `wait`, or less if an unreachable leader becomes reachable again.
    async fn wait_for_leader(&self, error: &Error, wait: Duration) {
        clock::sleep(wait.min(RETRIES.first)).await;
        let rest = wait.saturating_sub(RETRIES.first);
        if !error.is_unreachable_or_timeout() {
            return clock::sleep(rest).await;
        }

        let remote = self.entry().and_then(|entry| self.services.remotes.get(&self.services.cluster.state(), &entry.leader_alias).ok());
        match remote {
            Some(remote) => drop(clock::timeout(rest, remote.reachable()).await),
            None => clock::sleep(rest).await,
        }
    }

    /// Replicates until an error occurs. Returns `Ok` once the task's epoch has ended.
    async fn follow(&self, backoff: &mut Backoff) -> Result<()> {
        let Some(entry) = self.entry() else { return Ok(()) };
        let key = (entry.follower_uuid.clone(), self.number);
        let shard = self.active_shard(&key).await?;
        // The copy may have come back promoted, before the reconcile loop has cancelled this task.
        let Some(entry) = self.entry() else { return Ok(()) };
        roles::require_changes(&self.services, entry.roles.as_ref(), &self.index)?;

        // A pending resync comes first. It may replace the shard, which is therefore fetched again.
        if let Some(id) = entry.deltas.get(&self.number).and_then(ShardDelta::wanted) {
            delta::resync(self, &entry, shard, id).await?;
        }
        let shard = self.active_shard(&key).await?;

        // The leader must retain the operations before they are read.
        let progress = self.services.follow_progress(&key).unwrap_or_default();
        let renewed = self.renew_lease(&entry, &shard).await.inspect_err(|error| progress.count_failed_read(error))?;
        self.refuse_to_join_when_full(&entry)?;
        #[cfg(debug_assertions)]
        planted!(ConfirmedAfterPromotion, {
            let confirming = planted_bug::go_on_confirming(self.services.clone(), Arc::clone(&entry), Arc::clone(&shard));
            self.services.tasks.spawn("promoted", confirming);
        });

        // A new primary can confirm the end of its translog only when its replicas have it.
        shard.wait_confirmed(shard.max_seq_no(), CALL_LIMIT).await;

        // These run side by side. The attempt is over as soon as one of them returns.
        let feed = Feed::new(self, &entry, &shard, &progress);
        let applied = Notify::new();
        tokio::select! {
            biased;
            outcome = self.apply_all(&feed, &shard, &progress, backoff, &applied) => outcome,
            () = feed.receive() => Ok(()),
            outcome = self.keep_lease(&entry, &shard, renewed, &applied) => outcome,
            () = self.services.failover.keep_note(&self.services, &self.index, self.epoch, feed.sync_state.subscribe()), if self.keeps_metadata() => Ok(()),
            outcome = contact::keep(&self.services, &self.index, self.epoch, feed.incarnation.subscribe()), if self.keeps_metadata() => outcome,
        }
    }

    /// Waits until the local copy is active. The task must not end instead: the reconcile loop may miss a short inactivity, and then would
    /// not start it again.
    #[tandem_common::boxed]
    async fn active_shard(&self, key: &ShardKey) -> Result<Arc<IndexShard>> {
        let indices = &self.services.indices;
        let context = Context::with_timeout(Subject::Node, ACTION, CALL_LIMIT);
        let inactive = || Error::ShardNotReady { reason: format!("[{}][{}] is not active on this node", self.index, self.number) };
        indices.wait_for_primary_term(&context, key, PrimaryTerm(0)).await.map_err(|_| inactive())?;
        indices.active(key).map(|(shard, ..)| shard).ok_or_else(inactive)
    }

    /// Applies incoming batches, and notifies `applied` if the lease needs a renewal. Returns `Ok` once the task's epoch has ended.
    #[tandem_common::boxed]
    async fn apply_all(
        &self,
        feed: &Feed<'_>,
        shard: &IndexShard,
        progress: &FollowProgress,
        backoff: &mut Backoff,
        applied: &Notify,
    ) -> Result<()> {
        loop {
            let mut batch = feed.take().await?;
            backoff.reset();

            // The epoch, the roles and the room on the disk may all have changed since the last batch.
            let Some(entry) = self.entry() else { return Ok(()) };
            roles::require_changes(&self.services, entry.roles.as_ref(), &self.index)?;
            self.catch_up_metadata(&entry, shard, &batch).await?;
            self.refuse_to_join_when_full(&entry)?;
            planted!(NumberedByArrival, {
                if let [one, other, ..] = batch.operations.as_mut_slice() {
                    std::mem::swap(one, other);
                    std::mem::swap(&mut one.seq_no, &mut other.seq_no);
                }
            });

            if !batch.operations.is_empty() {
                self.refuse_blocked()?;
                apply(shard, batch.operations, batch.leader_checkpoint, progress).await.inspect_err(|_| progress.count_failed_write())?;
            }

            feed.applied();
            if !batch.is_lease_fresh {
                applied.notify_one();
            }
        }
    }

    /// Renews the retention lease after batches. Runs concurrently with applying them, because writes on the leader may wait for that.
    #[tandem_common::boxed]
    async fn keep_lease(&self, entry: &ReplicationEntry, shard: &IndexShard, renewed: Instant, applied: &Notify) -> Result<()> {
        let mut renewed = renewed;
        loop {
            applied.notified().await;
            clock::sleep((renewed + RENEW_BUSY).saturating_duration_since(clock::now())).await;
            if self.entry().is_none() {
                return Ok(());
            }
            renewed = self.renew_lease(entry, shard).await?;
        }
    }

    /// Returns the replication entry, if replication is still running under this task's epoch.
    fn entry(&self) -> Option<Arc<ReplicationEntry>> {
        super::running_entry(&self.services, &self.index, self.epoch)
    }

    /// Returns the present metadata of the follower index.
    pub(super) fn metadata(&self, entry: &ReplicationEntry) -> Result<Arc<IndexMetadata>> {
        let index = self.services.cluster.state().index_by_uuid(&entry.follower_uuid).cloned();
        index.ok_or_else(|| Error::IndexNotFound { index: self.index.clone() })
    }

    /// Fails if the index has a write block other than the replication block. The error for a full disk is retried.
    fn refuse_blocked(&self) -> Result<()> {
        let state = self.services.cluster.state();
        let mut own = state.indices.get(&self.index).map(|index| state.write_blocks(index)).unwrap_or_default();
        // A member has its leader's blocks, which are for clients. Operations from before a block may arrive after it.
        if let Some(entry) = state.replications.get(&self.index).filter(|entry| entry.taken.is_some()) {
            let is_overridden = BLOCKS_WRITE.get(&entry.overrides) || BLOCKS_READ_ONLY.get(&entry.overrides);
            own.retain(|block| is_overridden || block.id == DISK_BLOCK);
        }

        let blocks: Vec<_> = state.global_blocks().into_iter().chain(own).filter(|block| block.id != REPLICATION_BLOCK).collect();
        // A pending settings sync, run by shard 0's task, may be about to lift the blocks.
        if !blocks.is_empty() && state.replications.get(&self.index).is_some_and(|entry| entry.taken_over.settings == 0) {
            return Err(Error::ShardNotReady { reason: format!("the settings of [{}] are being taken over", self.index) });
        }
        resolve::refuse_blocked(&self.index, blocks)
    }

    /// Syncs the leader's metadata if it is newer, even if no document needs it yet. Settings go first, because the mapping may refer to an
    /// analyzer.
    async fn catch_up_metadata(&self, entry: &ReplicationEntry, shard: &IndexShard, batch: &Batch) -> Result<()> {
        if self.waits_for_group(entry) {
            planted!(MappingNotFetched, return Ok(()));
            if batch.operations.is_empty() {
                return Ok(());
            }
            return self.wait_for_group(shard, batch.mapping_version, batch.leader.settings).await;
        }

        let (mut mapping_version, taken_over) = self.services.cluster.state().received_versions(entry);
        planted!(MappingNotFetched, mapping_version = u64::MAX);
        let has_new_settings = self.keeps_metadata() && !has_versions(taken_over, batch.leader);
        if mapping_version >= batch.mapping_version && !has_new_settings {
            return Ok(());
        }

        let (mut leader, position) = self.describe_announced(entry, batch).await?;
        if entry.taken.is_none() {
            roles::drop_foreign_aliases(&self.services, entry.roles.as_ref(), &self.index, &mut leader);
        }

        // A delayed follower only puts the metadata into its journal.
        let context = Context::background(ACTION);
        if metadata::hold_back(&self.services.cluster, &context, &self.index, &leader).await? {
            return Ok(());
        }

        if has_new_settings && entry.taken.is_none() {
            metadata::sync_from_leader(&self.services, &context, &self.index, &leader, position.clone()).await?;
        }
        self.replace_mapping(&entry.follower_uuid, shard, &leader, position).await
    }

    /// Whether the group brings the metadata of the index. A delayed member also fetches it by itself, for its journal.
    pub(super) fn waits_for_group(&self, entry: &ReplicationEntry) -> bool {
        let state = self.services.cluster.state();
        entry.taken.is_some() && state.index_by_uuid(&entry.follower_uuid).is_some_and(|index| !state.holds_back(index))
    }

    /// Waits until the group has applied these versions of the leader's metadata, and the shard runs with them. A document must not be
    /// indexed with an older mapping or older analyzers than the leader used.
    pub(super) async fn wait_for_group(&self, shard: &IndexShard, mapping: u64, settings: u64) -> Result<()> {
        let deadline = clock::now() + CALL_LIMIT;
        let mut states = self.services.cluster.watch();
        let key = (shard.shard_id().index_uuid.clone(), self.number);
        loop {
            let state = states.borrow_and_update().clone();
            let has_settings = state.replications.get(&self.index).is_some_and(|entry| entry.taken_over.settings >= settings);
            let index = state.index_by_uuid(&key.0).filter(|index| has_settings && index.mapping.version >= mapping);
            if shard.is_closed() || clock::now() >= deadline {
                return Err(Error::ShardNotReady { reason: format!("[{}] waits for the metadata of its group", self.index) });
            }

            // The shard gets the metadata shortly after the cluster state does, and no state change announces that.
            match index {
                Some(index) if self.services.indices.runs_with(&key, index) => return Ok(()),
                Some(_) => clock::sleep(APPLIED_PAUSE).await,
                None => _ = clock::timeout(deadline.saturating_duration_since(clock::now()), states.changed()).await,
            }
        }
    }

    /// Fetches metadata at least as new as the version that a batch announced. The responding node may lag behind the primary's node, a
    /// stream announces each version only once, and an operation must not be confirmed without its mapping.
    #[tandem_common::boxed]
    async fn describe_announced(&self, entry: &ReplicationEntry, batch: &Batch) -> Result<Described> {
        let deadline = clock::now() + CALL_LIMIT;
        loop {
            let (leader, position) = self.describe_leader(entry).await?;
            if leader.mapping.version >= batch.mapping_version && has_versions(leader.versions(), batch.leader) {
                return Ok((leader, position));
            }
            if clock::now() >= deadline {
                return Err(Error::Timeout {
                    reason: format!("[{}] describes an old state of [{}]", entry.leader_alias, entry.leader_index),
                });
            }
            clock::sleep(STALE_PAUSE).await;
        }
    }

    /// Ensures that the cluster state has at least this version of the leader's mapping.
    pub(super) async fn catch_up_mapping(&self, entry: &ReplicationEntry, shard: &IndexShard, version: u64) -> Result<()> {
        if self.waits_for_group(entry) {
            return self.wait_for_group(shard, version, 0).await;
        }
        let state = self.services.cluster.state();
        if state.index_by_uuid(&entry.follower_uuid).is_some_and(|index| index.mapping.version >= version) {
            return Ok(());
        }
        let (leader, position) = self.describe_leader(entry).await?;
        self.replace_mapping(&entry.follower_uuid, shard, &leader, position).await
    }

    /// Fetches the current metadata of the leader index, unless the leader was rolled back.
    async fn describe_leader(&self, entry: &ReplicationEntry) -> Result<Described> {
        let position = lineage::of_single(&self.services.cluster.state(), &self.index, entry);
        self.describe_leader_at(entry, position).await
    }

    /// As [`Self::describe_leader`], from a leader that descends from `position`.
    pub(super) async fn describe_leader_at(&self, entry: &ReplicationEntry, position: Option<&StatePosition>) -> Result<Described> {
        let state = self.services.cluster.state();
        let response = calls::describe_after(&self.services, &state, entry, position).await?;
        let leader = leader::metadata_of(&response)?;
        if leader.uuid != entry.leader_uuid {
            return Err(Error::IndexNotFound { index: entry.leader_index.clone() });
        }

        // A group records the position for all its members.
        let is_member = state.group_of_follower(&self.index).is_some();
        let position = if is_member { None } else { lineage::read(&response.position) };
        Ok((leader, position))
    }

    async fn replace_mapping(
        &self,
        uuid: &IndexUuid,
        shard: &IndexShard,
        leader: &IndexMetadata,
        leader_position: Option<StatePosition>,
    ) -> Result<()> {
        let state = self.services.cluster.state();
        if state.index_by_uuid(uuid).is_some_and(|index| index.mapping.version >= leader.mapping.version) {
            return Ok(());
        }

        crate::mapping_trial::of_leader(leader).await?;
        let mapping = tandem_mapping::Mapping::clone(&leader.mapping);
        let command = ReplaceMapping { uuid: uuid.clone(), mapping, leader_position: leader_position.map(Box::new) };
        let state = self.services.cluster.submit(&Context::background(ACTION), Command::ReplaceMapping(command)).await?;

        // The next batch needs the mapping, and does not wait for the reconcile loop to hand it over.
        let index = state.index_by_uuid(uuid).ok_or_else(|| Error::IndexNotFound { index: self.index.clone() })?;
        shard.set_mapping(Arc::clone(&index.mapping));
        Ok(())
    }

    /// Returns whether this task syncs the settings and aliases for the whole index.
    fn keeps_metadata(&self) -> bool {
        self.number == 0
    }

    async fn renew_lease(&self, entry: &ReplicationEntry, shard: &IndexShard) -> Result<Instant> {
        let state = self.services.cluster.state();
        let index = state.index(&self.index)?;
        let lineage = state.holds_back(index).then(|| shard.history().lineage);
        calls::renew_lease(&self.services, &state, entry, index, self.number, shard.confirmed_checkpoint(), lineage.as_ref()).await?;
        Ok(clock::now())
    }
}

/// Writes a batch. If a hold falls inside the batch, writes up to the hold and waits before writing the rest.
async fn apply(
    shard: &IndexShard,
    mut operations: Vec<LoggedOperation>,
    leader_checkpoint: SeqNo,
    progress: &FollowProgress,
) -> Result<()> {
    while let Some(first) = operations.first() {
        let last = progress.wait_until_writable(first.seq_no).await;
        let later = operations.split_off(operations.partition_point(|operation| operation.seq_no <= last));
        let began = clock::now();
        let count = operations.len();
        let reached = shard.append_replicated(operations, began + APPLY_LIMIT).await?;
        progress.count_written(count, clock::now().saturating_duration_since(began));
        progress.note(leader_checkpoint, reached);
        operations = later;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shard_loop::OnError;

    #[test]
    fn only_permanent_errors_pause_replication() {
        for (error, expected) in [
            (Error::IndexNotFound { index: "l".into() }, OnError::Pause),
            (Error::RetentionLeaseNotFound { id: "x".into(), ended: None }, OnError::Pause),
            (Error::HistoryMismatch { seq_no: 1, detail: String::new() }, OnError::Pause),
            (Error::named("security_exception", 403, ""), OnError::Pause),
            (Error::named("status_exception", 429, ""), OnError::Retry),
            (Error::internal(""), OnError::Retry),
            (Error::unreachable(""), OnError::Retry),
            (Error::Timeout { reason: String::new() }, OnError::Retry),
        ] {
            assert_eq!(RETRIES.on_error(&error), expected, "{error:?}");
        }
    }
}
