//! Switches a shard copy to the store generation that a delta resync has prepared.
//!
//! The store is switched first. Then a command records that only this copy has the new state. A crash in between leaves the primary in the
//! new state and its replicas in the old one. This is safe: the replicas cannot continue from that primary, so they are rebuilt anyway, and
//! the switch is reported when the delta resync is retried.

use super::reconcile::{fail_copy, open_shard};
use super::{IndicesService, Role, ShardKey};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::{Action, Backoff, Context, Error, PrimaryTerm, Result, SessionId, log, retry};
use tandem_shard::IndexShard;
use tandem_shard::delta::PreparedGeneration;
use tandem_state::command::{Command, FinishDelta, PrimaryClaim};
use tandem_state::{DeltaOutcome, IndexMetadata};
use tokio::sync::oneshot;

const ACTION: Action = Action("internal:cluster/shard/delta");
/// The initial backoff between attempts to report a switch. It doubles each time.
const REPORT_FIRST: Duration = Duration::from_millis(100);
/// The maximum backoff.
const REPORT_MAX: Duration = Duration::from_secs(2);
/// After this many attempts the copy serves without the report, which is then sent when the delta resync is retried.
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

impl IndicesService {
    /// Switches a follower primary to a prepared generation, commits that to the cluster state, and waits until the shard is active again.
    /// No search is rejected: running searches finish on the old generation, and new ones wait.
    ///
    /// # Errors
    /// The copy is busy or no longer the active follower primary; the report is rejected or reaches no cluster manager.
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
        let (key, primary_term) = (delta.key.clone(), by.primary_term);
        let (tell, told) = oneshot::channel();
        let indices = Arc::clone(self);
        self.tasks.spawn("delta-switch", async move {
            let outcome = indices.switch(&delta, &shard, &prepared, (by, session)).await;
            // The caller may have been cancelled.
            let _ = tell.send(outcome);
        });
        told.await.map_err(|_| Error::ShardNotReady { reason: "the node is stopping".into() })??;
        self.wait_for_primary_term(context, &key, PrimaryTerm(primary_term.0 + 1)).await
    }

    /// Reports an earlier switch that was completed but never reported.
    ///
    /// # Errors
    /// The primary is not on this node; the report is rejected or reaches no cluster manager.
    #[tandem_common::boxed]
    pub async fn report_switched(&self, context: &Context, delta: &Delta, shard: &IndexShard, made: &PreparedGeneration) -> Result<()> {
        let primary_term = self.active_primary(&delta.key)?.1;
        let by = self.claim(&delta.key, primary_term)?;
        self.report_delta(delta, shard, made, by).await?;
        self.wait_for_primary_term(context, &delta.key, PrimaryTerm(primary_term.0 + 1)).await
    }

    fn claim(&self, key: &ShardKey, primary_term: PrimaryTerm) -> Result<PrimaryClaim> {
        let slots = self.slots.lock();
        let slot = slots.get(key).ok_or_else(|| not_here(key))?;
        Ok(PrimaryClaim { allocation_id: slot.allocation_id.clone(), primary_term })
    }

    /// Deactivates a copy for the switch, and marks its slot busy so that no reconcile step starts.
    fn leave_for(&self, key: &ShardKey, shard: &Arc<IndexShard>) -> Result<(PrimaryClaim, SessionId)> {
        let mut slots = self.slots.lock();
        let slot = slots.get_mut(key).filter(|slot| !slot.busy && !slot.leaving).ok_or_else(|| not_here(key))?;
        let is_it = slot.shard.as_ref().is_some_and(|open| Arc::ptr_eq(open, shard));
        match slot.active {
            Some((primary_term, Role::Follower)) if is_it => {
                slot.busy = true;
                slot.active = None;
                Ok((PrimaryClaim { allocation_id: slot.allocation_id.clone(), primary_term }, slot.session))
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
        // Wake the reconciler, which cancels the streams to the replicas.
        self.changed(&delta.key);
        let primary_term = by.primary_term;
        let switched = match open_shard(self, &delta.key, &delta.index) {
            Ok(open) => shard.switch_generation(prepared, open).await,
            Err(error) => Err(error),
        };
        let outcome = match switched {
            Ok(new) => {
                let placed = match self.slots.lock().get_mut(&delta.key).filter(|slot| slot.session == session) {
                    Some(slot) => {
                        slot.shard = Some(Arc::clone(&new));
                        slot.given = None;
                        true
                    }
                    None => false,
                };
                if placed {
                    self.report_delta(delta, &new, prepared, by).await
                } else {
                    // The node is shutting down, and has closed only the shards that were in its slots.
                    new.close().await
                }
            }
            Err(error) if shard.is_closed() => {
                fail_copy(self, &delta.key, Some((&delta.index.name, &by.allocation_id)), &error).await;
                Err(error)
            }
            Err(error) => {
                if let Some(slot) = self.slots.lock().get_mut(&delta.key).filter(|slot| slot.session == session) {
                    slot.active = Some((primary_term, Role::Follower));
                }
                Err(error)
            }
        };
        if let Some(slot) = self.slots.lock().get_mut(&delta.key).filter(|slot| slot.session == session) {
            slot.busy = false;
        }
        self.changed(&delta.key);
        outcome
    }

    /// Records in the cluster state that only this copy has the new state.
    async fn report_delta(&self, delta: &Delta, shard: &IndexShard, made: &PreparedGeneration, by: PrimaryClaim) -> Result<()> {
        let finish = FinishDelta {
            follower_index: delta.index.name.clone(),
            uuid: delta.key.0.clone(),
            shard: delta.key.1,
            delta_id: delta.id,
            by,
            outcome: self.outcome(shard, made),
        };
        let submit = || async { self.cluster.submit(&Context::background(ACTION), Command::FinishDelta(finish.clone())).await };
        let (shard, mut attempts) = (shard.shard_id().to_string(), 0);
        let should_retry = |error: &Error| {
            attempts += 1;
            let retries = error.is_retryable() && attempts < REPORTS_MAX;
            if retries {
                log::warn!(%shard, %error, "a delta resync could not be reported yet");
            }
            retries
        };
        retry(Backoff::new(REPORT_FIRST, REPORT_MAX, Duration::ZERO), submit, should_retry).await?;
        let DeltaOutcome { shared, checkpoint, dropped, bytes_moved, .. } = finish.outcome;
        log::info!(shard, shared, checkpoint, dropped, bytes_moved, "delta resync from the leader completed");
        Ok(())
    }

    fn outcome(&self, shard: &IndexShard, made: &PreparedGeneration) -> DeltaOutcome {
        let stats = shard.stats();
        let report = &made.report;
        DeltaOutcome {
            node: self.cluster.local_node().name.clone(),
            shared: made.shared.0,
            checkpoint: made.checkpoint.0,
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
    Error::ShardNotReady { reason: format!("[{}][{}] primary shard is not active on this node", key.0, key.1) }
}
