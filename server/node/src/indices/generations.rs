//! A copy changes to the next generation of its store, which a delta has prepared.
//!
//! The store is switched first, and then the cluster agrees that this copy alone has the new state. A crash in between leaves a
//! primary in the new state beside copies in the old one: they cannot go on from it, so they are made anew in any case, and the
//! delta is reported when it is asked for again.

use super::reconcile::{give_up, open_shard};
use super::{IndicesService, Role, ShardKey};
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::command::{FinishDelta, PrimaryClaim};
use tandem_cluster::state::DeltaOutcome;
use tandem_cluster::{Command, IndexMetadata};
use tandem_common::env::clock;
use tandem_common::{Action, Backoff, Context, Error, PrimaryTerm, Result, SessionId};
use tandem_engine::shard::IndexShard;
use tandem_engine::shard::delta::PreparedGeneration;
use tokio::sync::oneshot;

const ACTION: Action = Action("internal:cluster/shard/delta");
/// The waits between attempts to report a switch double from here …
const REPORT_FIRST: Duration = Duration::from_millis(100);
/// … up to here.
const REPORT_MAX: Duration = Duration::from_secs(2);
/// After so many attempts the copy serves without the report, which comes when the delta is asked for again.
const REPORTS_MAX: u32 = 10;

/// A delta that has changed, or is to change, a copy.
pub struct Delta {
    /// The follower index.
    pub index: Arc<IndexMetadata>,
    /// The shard.
    pub key: ShardKey,
    /// The delta.
    pub id: u64,
}

impl IndicesService {
    /// Switches the primary of a follower shard to a prepared generation, has the cluster agree to that, and waits until the
    /// shard follows from there. No search is refused meanwhile: those that have begun go on in the old generation, others wait.
    ///
    /// # Errors
    /// The copy has gone another way meanwhile; the report is refused, or nobody takes it.
    ///
    /// # Cancel safety
    /// A switch that has begun goes on when the call is dropped.
    pub(crate) async fn switch_generation(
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
            // Whoever asked may have gone.
            let _ = tell.send(outcome);
        });
        told.await.map_err(|_| Error::ShardNotReady { reason: "the node is stopping".into() })??;
        self.active_since(context, &key, PrimaryTerm(primary_term.0 + 1)).await
    }

    /// Reports a switch that was made before, by a process that did not get to report it.
    ///
    /// # Errors
    /// The primary is elsewhere; the report is refused, or nobody takes it.
    #[tandem_common::boxed]
    pub async fn report_switched(&self, context: &Context, delta: &Delta, shard: &IndexShard, made: &PreparedGeneration) -> Result<()> {
        let primary_term = self.active_primary(&delta.key)?.1;
        let by = self.claim(&delta.key, primary_term)?;
        self.report_delta(delta, shard, made, by).await?;
        self.active_since(context, &delta.key, PrimaryTerm(primary_term.0 + 1)).await
    }

    fn claim(&self, key: &ShardKey, primary_term: PrimaryTerm) -> Result<PrimaryClaim> {
        let slots = self.slots.lock();
        let slot = slots.get(key).ok_or_else(|| not_here(key))?;
        Ok(PrimaryClaim { allocation_id: slot.allocation_id.clone(), primary_term })
    }

    /// Takes a copy out of service for its switch: no other step begins with it meanwhile.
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
        // The streams to the other copies end with what they have said so far.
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
                    // The node stops, and has closed what it knew of.
                    new.close().await
                }
            }
            Err(error) if shard.is_closed() => {
                give_up(self, &delta.key, Some((&delta.index.name, &by.allocation_id)), &error).await;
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

    /// Has the cluster agree that this copy alone has the new state.
    async fn report_delta(&self, delta: &Delta, shard: &IndexShard, made: &PreparedGeneration, by: PrimaryClaim) -> Result<()> {
        let mut backoff = Backoff::new(REPORT_FIRST, REPORT_MAX, Duration::ZERO);
        let finish = FinishDelta {
            follower_index: delta.index.name.clone(),
            uuid: delta.key.0.clone(),
            shard: delta.key.1,
            delta_id: delta.id,
            by,
            outcome: self.outcome(shard, made),
        };
        let mut attempts = 0;
        loop {
            attempts += 1;
            match self.cluster.submit(&Context::background(ACTION), Command::FinishDelta(finish.clone())).await {
                Ok(_) => {
                    let DeltaOutcome { shared, checkpoint, dropped, bytes_moved, .. } = finish.outcome;
                    let shard = shard.shard_id().to_string();
                    tracing::info!(shard, shared, checkpoint, dropped, bytes_moved, "a shard has come to its leader's state by a delta");
                    return Ok(());
                }
                Err(error) if !error.is_retryable() || attempts >= REPORTS_MAX => return Err(error),
                Err(error) => tracing::warn!(shard = %shard.shard_id(), %error, "a delta could not be reported yet"),
            }
            clock::sleep(backoff.step()).await;
        }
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
