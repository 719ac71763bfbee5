//! Replicates one shard from a Tandem leader.
//!
//! [`ShardTask::follow`] is one attempt. It prepares the shard, and then runs these side by side:
//!
//! - [`feed`] receives the leader's operations, and confirms those that are on disk here.
//! - [`apply`] writes them to the shard, once [`leader_metadata`] has brought their mapping.
//! - [`lease`] renews the retention lease, so that the leader keeps what this shard still lacks.
//!
//! When an attempt fails, [`retries`] decides whether and when the next one begins.
//!
//! The position comes from the shard itself, so a task can restart on any node without a handover.

mod apply;
mod feed;
mod leader_metadata;
mod lease;
#[cfg(debug_assertions)]
mod planted_bug;
mod retries;

pub(super) use retries::RETRIES;

use super::{contact, delta};
use crate::calls::CALL_LIMIT;
use crate::{CcrServices, roles};
use feed::{BATCH_BYTES, Feed};
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Action, Backoff, Context, Error, HistoryId, PrimaryTerm, Result, Subject};
use tandem_indices::ShardKey;
use tandem_shard::IndexShard;
use tandem_state::{IndexMetadata, ReplicationEntry, ShardDelta};
use tokio::sync::Notify;

pub(super) const ACTION: Action = Action("indices:data/write/plugins/replication/changes");

/// The task that replicates one follower shard during one epoch.
pub(crate) struct ShardTask {
    pub(super) services: CcrServices,
    /// The name of the follower index.
    pub(super) index: String,
    /// The number of the shard.
    pub(super) number: u32,
    /// The epoch of the replication. A pause, a resume or a stop raises it, which ends the task.
    epoch: u64,
    /// The adaptive batch size. It outlives an attempt, so that a retry on a slow link asks for
    /// less.
    batch_bytes: AtomicU32,
    /// When the last attempt began.
    attempt_began: Instant,
    /// The history of the local copy when the last attempt began.
    history_at_attempt: Option<HistoryId>,
    /// When the present backoff ends.
    backoff_ends: Instant,
}

impl ShardTask {
    pub(crate) fn new(services: CcrServices, index: String, number: u32, epoch: u64) -> Self {
        let now = clock::now();
        Self {
            services,
            index,
            number,
            epoch,
            batch_bytes: AtomicU32::new(BATCH_BYTES),
            attempt_began: now,
            history_at_attempt: None,
            backoff_ends: now,
        }
    }

    /// Replicates until an error occurs. Returns `Ok` once the task's epoch has ended.
    async fn follow(&self, backoff: &mut Backoff) -> Result<()> {
        let Some(entry) = self.running_entry() else {
            return Ok(());
        };
        let key = (entry.follower_uuid.clone(), self.number);
        let shard = self.wait_for_active_shard(&key).await?;

        // The copy may have come back promoted, before the reconcile loop has cancelled this task.
        let Some(entry) = self.running_entry() else {
            return Ok(());
        };
        roles::require_changes(&self.services, entry.roles.as_ref(), &self.index)?;

        // A pending resync comes first. It may replace the shard, which is therefore fetched again.
        if let Some(resync_id) = entry.deltas.get(&self.number).and_then(ShardDelta::wanted) {
            delta::resync(self, &entry, shard, resync_id).await?;
        }
        let shard = self.wait_for_active_shard(&key).await?;

        // The leader must retain the operations before they are read.
        let progress = self.services.follow_progress(&key).unwrap_or_default();
        let renewal = self.renew_lease(&entry, &shard).await;
        let renewed_at = renewal.inspect_err(|error| progress.count_failed_read(error))?;

        self.refuse_to_join_when_full(&entry)?;
        #[cfg(debug_assertions)]
        tandem_common::planted!(ConfirmedAfterPromotion, {
            let confirming = planted_bug::go_on_confirming(
                self.services.clone(),
                Arc::clone(&entry),
                Arc::clone(&shard),
            );
            self.services.tasks.spawn("promoted", confirming);
        });

        // A new primary can confirm the end of its translog only when its replicas have it.
        shard.wait_confirmed(shard.max_seq_no(), CALL_LIMIT).await;

        // These run side by side. The attempt is over as soon as one of them returns.
        let feed = Feed::new(self, &entry, &shard, &progress);
        let renewal_due = Notify::new();
        tokio::select! {
            biased;
            outcome = self.apply_batches(&feed, &shard, &progress, backoff, &renewal_due) => outcome,
            () = feed.receive() => Ok(()),
            outcome = self.keep_renewing_lease(&entry, &shard, renewed_at, &renewal_due) => outcome,
            () = self.cache_sync_state(&feed), if self.acts_for_index() => Ok(()),
            outcome = self.record_contact(&feed), if self.acts_for_index() => outcome,
        }
    }

    /// Waits until the local copy is active. The task must not end instead: the reconcile loop may
    /// miss a short inactivity, and then would not start it again.
    #[tandem_common::boxed]
    async fn wait_for_active_shard(&self, key: &ShardKey) -> Result<Arc<IndexShard>> {
        let indices = &self.services.indices;
        let inactive = || Error::ShardNotReady {
            reason: format!(
                "[{}][{}] is not active on this node",
                self.index, self.number
            ),
        };

        let context = Context::with_timeout(Subject::Node, ACTION, CALL_LIMIT);
        let waited = indices
            .wait_for_primary_term(&context, key, PrimaryTerm(0))
            .await;
        waited.map_err(|_| inactive())?;

        let (shard, ..) = indices.active(key).ok_or_else(inactive)?;
        Ok(shard)
    }

    /// Stores each sync state that the leader reports, so that this cluster knows after the loss of
    /// the leader whether it has every acknowledged write.
    async fn cache_sync_state(&self, feed: &Feed<'_>) {
        let reports = feed.sync_state.subscribe();
        let cache = self.services.failover.sync_state_cache;
        cache
            .record_reports(&self.services, &self.index, self.epoch, reports)
            .await;
    }

    /// Records that the index has caught up, each time that one of the clusters has started anew.
    async fn record_contact(&self, feed: &Feed<'_>) -> Result<()> {
        let incarnations = feed.incarnation.subscribe();
        contact::keep(&self.services, &self.index, self.epoch, incarnations).await
    }

    /// Returns the replication entry, if replication is still running under this task's epoch.
    fn running_entry(&self) -> Option<Arc<ReplicationEntry>> {
        super::running_entry(&self.services, &self.index, self.epoch)
    }

    /// Returns the present metadata of the follower index.
    pub(super) fn metadata(&self, entry: &ReplicationEntry) -> Result<Arc<IndexMetadata>> {
        let state = self.services.cluster.state();
        let index = state.index_by_uuid(&entry.follower_uuid).cloned();
        index.ok_or_else(|| Error::IndexNotFound {
            index: self.index.clone(),
        })
    }

    /// Whether this task does what is done once for the whole index, such as syncing its settings
    /// and aliases.
    fn acts_for_index(&self) -> bool {
        self.number == 0
    }

    /// Whether writes on the leader wait for this index, as far as this cluster knows.
    fn leader_waits_for_index(&self) -> bool {
        if self.running_entry().is_none() {
            return false;
        }
        let state = self.services.cluster.state();
        state
            .cached_sync(&self.index)
            .is_some_and(|sync| sync.is_awaited)
    }

    /// Fails if this index has no room, and the leader's writes are yet to wait for it. They would
    /// begin to wait for a follower that cannot confirm them.
    fn refuse_to_join_when_full(&self, entry: &ReplicationEntry) -> Result<()> {
        if self.leader_waits_for_index() {
            return Ok(());
        }
        let in_sync_set = self.services.failover.in_sync_set;
        in_sync_set.check_join(&self.services, &self.index, entry)
    }
}
