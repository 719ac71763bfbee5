//! Switches a shard copy to the store generation that a delta resync has prepared.
//!
//! The store is switched first. Then a command records that only this copy has the new state. A
//! crash in between leaves the primary in the new state and its replicas in the old one. This is
//! safe: the replicas cannot continue from that primary, so they are rebuilt anyway, and the switch
//! is reported when the delta resync is retried.
//!
//! A copy that has nothing to drop needs no new generation. It adopts the leader's history *in
//! place*, and so do its replicas in the next term.

use super::history::guard::is_lease_of;
use super::history::leases::PROMOTION;
use super::reconcile::{fail_copy, open_shard};
use super::{IndicesService, Role, ShardKey};
use futures::future::BoxFuture;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::{
    Action, Backoff, Context, Error, PrimaryTerm, Result, SeqNo, SessionId, log, retry,
};
use tandem_shard::delta::{DeltaReport, PreparedGeneration};
use tandem_shard::{IndexShard, Lineage};
use tandem_state::command::{Command, FinishDelta, PrimaryClaim};
use tandem_state::{DeltaOutcome, IndexMetadata};
use tokio::sync::oneshot;

const ACTION: Action = Action("internal:cluster/shard/delta");
/// The initial backoff between attempts to report a switch. It doubles each time.
const REPORT_FIRST: Duration = Duration::from_millis(100);
/// The maximum backoff.
const REPORT_MAX: Duration = Duration::from_secs(2);
/// After this many attempts the copy serves without the report, which is then sent when the delta
/// resync is retried.
const REPORTS_MAX: u32 = 10;

/// Identifies a delta resync of one follower shard.
pub struct Delta {
    /// The follower index.
    pub index: Arc<IndexMetadata>,
    /// The shard.
    pub key: ShardKey,
    /// The id of the delta resync.
    pub id: u64,
}

/// The history of a leader that has every operation of a follower shard.
pub struct SharedHistory {
    /// The leader's lineage.
    pub lineage: Lineage,
    /// The follower's last operation.
    pub end: SeqNo,
    /// The UUID of the leader's cluster.
    pub leader_cluster: String,
}

impl IndicesService {
    /// Switches a follower primary to a prepared generation, commits that to the cluster state, and
    /// waits until the shard is active again. No search is rejected: running searches finish on the
    /// old generation, and new ones wait.
    ///
    /// # Errors
    /// The copy is busy or no longer the active follower primary; the report is rejected or reaches
    /// no cluster manager.
    ///
    /// # Cancel safety
    /// A switch that has started continues if the future is dropped.
    pub async fn switch_generation(
        self: &Arc<Self>,
        context: &Context,
        delta: Delta,
        shard: Arc<IndexShard>,
        prepared: PreparedGeneration,
    ) -> Result<()> {
        let (by, session) = self.leave_for(&delta.key, &shard)?;
        let indices = Arc::clone(self);
        let key = delta.key.clone();
        let primary_term = by.primary_term;
        let switch = async move {
            indices
                .switch(&delta, &shard, &prepared, (by, session))
                .await
        };
        self.run_while_left(context, (key, primary_term, session), Box::pin(switch))
            .await
    }

    /// Moves a follower primary that has nothing to drop into its leader's history, commits that to
    /// the cluster state, and waits until the shard is active again. It reads nothing of the store.
    ///
    /// # Errors
    /// As [`Self::switch_generation`].
    ///
    /// # Cancel safety
    /// As [`Self::switch_generation`].
    pub async fn resync_in_place(
        self: &Arc<Self>,
        context: &Context,
        delta: Delta,
        shard: Arc<IndexShard>,
        shared: SharedHistory,
    ) -> Result<()> {
        // These served the leader while it followed this cluster. They would keep the translog
        // until they expire.
        for lease in shard
            .leases()
            .iter()
            .filter(|lease| lease.id == PROMOTION || is_lease_of(&lease.id, &shared.leader_cluster))
        {
            match shard.remove_lease(&lease.id).await {
                Err(Error::RetentionLeaseNotFound { .. }) => {}
                removed => removed?,
            }
        }

        let (by, session) = self.leave_for(&delta.key, &shard)?;
        let indices = Arc::clone(self);
        let key = delta.key.clone();
        let primary_term = by.primary_term;
        let adopt = async move {
            // No operation is above the end, so no file is written.
            shard
                .follow_fork(&shared.lineage, shared.end, PathBuf::new())
                .await?;
            let outcome =
                indices.outcome(&shard, (shared.end, shared.end), &DeltaReport::default());
            indices
                .report_delta(&delta, &shard, (outcome, true), by)
                .await
        };
        self.run_while_left(context, (key, primary_term, session), Box::pin(adopt))
            .await
    }

    /// Runs `work` to its end on a copy that [`Self::leave_for`] has deactivated, and waits until
    /// the copy is active in the next term.
    async fn run_while_left(
        self: &Arc<Self>,
        context: &Context,
        (key, primary_term, session): (ShardKey, PrimaryTerm, SessionId),
        work: BoxFuture<'static, Result<()>>,
    ) -> Result<()> {
        let (tell, told) = oneshot::channel();
        let indices = Arc::clone(self);
        let left = key.clone();
        self.tasks.spawn("delta-switch", async move {
            // Wake the reconciler, which cancels the streams to the replicas.
            indices.changed(&left);
            let outcome = work.await;
            if let Some(slot) = indices
                .slots
                .lock()
                .get_mut(&left)
                .filter(|slot| slot.session == session)
            {
                slot.busy = false;
            }
            indices.changed(&left);
            // The caller may have been cancelled.
            let _ = tell.send(outcome);
        });
        told.await.map_err(|_| Error::ShardNotReady {
            reason: "the node is stopping".into(),
        })??;
        self.wait_for_primary_term(context, &key, PrimaryTerm(primary_term.0 + 1))
            .await
    }

    /// Reports an earlier switch that was completed but never reported.
    ///
    /// # Errors
    /// The primary is not on this node; the report is rejected or reaches no cluster manager.
    #[tandem_common::boxed]
    pub async fn report_switched(
        &self,
        context: &Context,
        delta: &Delta,
        shard: &IndexShard,
        made: &PreparedGeneration,
    ) -> Result<()> {
        let primary_term = self.active_primary(&delta.key)?.1;
        let by = self.claim(&delta.key, primary_term)?;
        self.report_generation(delta, shard, made, by).await?;
        self.wait_for_primary_term(context, &delta.key, PrimaryTerm(primary_term.0 + 1))
            .await
    }

    fn claim(&self, key: &ShardKey, primary_term: PrimaryTerm) -> Result<PrimaryClaim> {
        let slots = self.slots.lock();
        let slot = slots.get(key).ok_or_else(|| not_here(key))?;
        Ok(PrimaryClaim {
            allocation_id: slot.allocation_id.clone(),
            primary_term,
        })
    }

    /// Deactivates a copy for the switch, and marks its slot busy so that no reconcile step starts.
    fn leave_for(
        &self,
        key: &ShardKey,
        shard: &Arc<IndexShard>,
    ) -> Result<(PrimaryClaim, SessionId)> {
        let mut slots = self.slots.lock();
        let slot = slots
            .get_mut(key)
            .filter(|slot| !slot.busy && !slot.leaving)
            .ok_or_else(|| not_here(key))?;
        let is_it = slot
            .shard
            .as_ref()
            .is_some_and(|open| Arc::ptr_eq(open, shard));
        match slot.active {
            Some((primary_term, Role::Follower)) if is_it => {
                slot.busy = true;
                slot.active = None;
                Ok((
                    PrimaryClaim {
                        allocation_id: slot.allocation_id.clone(),
                        primary_term,
                    },
                    slot.session,
                ))
            }
            _ => Err(not_here(key)),
        }
    }

    async fn switch(
        self: &Arc<Self>,
        delta: &Delta,
        shard: &Arc<IndexShard>,
        prepared: &PreparedGeneration,
        (by, session): (PrimaryClaim, SessionId),
    ) -> Result<()> {
        let primary_term = by.primary_term;
        let switched = match open_shard(self, &delta.key, &delta.index) {
            Ok(open) => shard.switch_generation(prepared, open).await,
            Err(error) => Err(error),
        };
        match switched {
            Ok(new) => {
                let placed = match self
                    .slots
                    .lock()
                    .get_mut(&delta.key)
                    .filter(|slot| slot.session == session)
                {
                    Some(slot) => {
                        slot.shard = Some(Arc::clone(&new));
                        slot.given = None;
                        true
                    }
                    None => false,
                };
                if placed {
                    self.report_generation(delta, &new, prepared, by).await
                } else {
                    // The node is shutting down, and has closed only the shards that were in its
                    // slots.
                    new.close().await
                }
            }
            Err(error) if shard.is_closed() => {
                fail_copy(
                    self,
                    &delta.key,
                    Some((&delta.index.name, &by.allocation_id)),
                    &error,
                )
                .await;
                Err(error)
            }
            Err(error) => {
                if let Some(slot) = self
                    .slots
                    .lock()
                    .get_mut(&delta.key)
                    .filter(|slot| slot.session == session)
                {
                    slot.active = Some((primary_term, Role::Follower));
                }
                Err(error)
            }
        }
    }

    /// Records in the cluster state that only this copy has the new state.
    async fn report_generation(
        &self,
        delta: &Delta,
        shard: &IndexShard,
        made: &PreparedGeneration,
        by: PrimaryClaim,
    ) -> Result<()> {
        self.report_delta(
            delta,
            shard,
            (
                self.outcome(shard, (made.shared, made.checkpoint), &made.report),
                false,
            ),
            by,
        )
        .await
    }

    async fn report_delta(
        &self,
        delta: &Delta,
        shard: &IndexShard,
        (outcome, is_in_place): (DeltaOutcome, bool),
        by: PrimaryClaim,
    ) -> Result<()> {
        let finish = FinishDelta {
            follower_index: delta.index.name.clone(),
            uuid: delta.key.0.clone(),
            shard: delta.key.1,
            delta_id: delta.id,
            by,
            outcome,
            is_in_place,
        };
        let submit = || async {
            self.cluster
                .submit(
                    &Context::background(ACTION),
                    Command::FinishDelta(finish.clone()),
                )
                .await
        };
        let shard = shard.shard_id().to_string();
        let mut attempts = 0;
        let should_retry = |error: &Error| {
            attempts += 1;
            let retries = error.is_retryable() && attempts < REPORTS_MAX;
            if retries {
                log::warn!(%shard, %error, "a delta resync could not be reported yet");
            }
            retries
        };
        retry(
            Backoff::new(REPORT_FIRST, REPORT_MAX, Duration::ZERO),
            submit,
            should_retry,
        )
        .await?;
        let DeltaOutcome {
            shared,
            checkpoint,
            dropped,
            bytes_moved,
            ..
        } = finish.outcome;
        log::info!(
            shard,
            shared,
            checkpoint,
            dropped,
            bytes_moved,
            is_in_place,
            "delta resync from the leader completed"
        );
        Ok(())
    }

    fn outcome(
        &self,
        shard: &IndexShard,
        (shared, checkpoint): (SeqNo, SeqNo),
        report: &DeltaReport,
    ) -> DeltaOutcome {
        let stats = shard.stats();
        DeltaOutcome {
            node: self.cluster.local_node().name.clone(),
            shared: shared.0,
            checkpoint: checkpoint.0,
            dropped: report.dropped,
            brought_back: report.brought_back,
            removed: report.removed,
            fetched: report.fetched,
            added: report.added,
            bytes_moved: report.bytes_moved,
            bytes_total: stats.store_bytes.saturating_sub(stats.translog_bytes),
            saved: report.saved.as_ref().map(|path| path.display().to_string()),
        }
    }
}

fn not_here(key: &ShardKey) -> Error {
    Error::ShardNotReady {
        reason: format!(
            "[{}][{}] primary shard is not active on this node",
            key.0, key.1
        ),
    }
}
