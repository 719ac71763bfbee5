//! The primary's end of the replication stream to one replica.

use super::routing_of;
use crate::history::operations::to_wire;
use crate::recovery::peer;
use crate::{IndicesService, ShardKey};
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::transport::ShardCalls;
use tandem_common::env::clock::{self, Instant};
use tandem_common::json::to_bytes;
use tandem_common::tasks::CancellationToken;
use tandem_common::{
    Action, AllocationId, Backoff, Context, Error, Result, SeqNo, SessionId, log, planted,
};
use tandem_proto::shard as wire;
use tandem_shard::IndexShard;
use tandem_state::command::{Command, PrimaryClaim, ShardFailed, ShardStarted};
use tandem_state::{ClusterState, ShardRouting};
use tokio::sync::{Mutex, oneshot};

/// One message holds about this many bytes of operations.
const MESSAGE_BYTES: usize = 4 << 20;
/// The timeout for a replica to find the last shared operation. It may have to read and fsync its
/// translog.
const MATCH_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout for a replica to make a batch of operations durable. It grows if the disk of the
/// primary is slow too.
const REPLICATE_TIMEOUT: Duration = Duration::from_secs(3);
/// How long an unresponsive in-sync replica may block a write.
const SILENCE_MAX: Duration = Duration::from_secs(1);
/// How long a primary just opened from disk waits for its in-sync replicas, if no write arrives.
/// One may have operations that it lacks.
const RETURN_WAIT: Duration = Duration::from_secs(5);
/// How long the global checkpoint may be held back for a replica that is being marked in sync.
const IN_SYNC_WAIT: Duration = Duration::from_millis(500);
/// The timeout for a replica to refresh to the global checkpoint.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(60);
/// A replica at most this many operations behind is brought in sync.
const CATCH_UP_LAG_MAX: i64 = 10_000;
/// How often an idle stream polls for changes that do not wake it, such as a new retention lease.
const IDLE_INTERVAL: Duration = Duration::from_secs(1);
/// The heartbeat interval for a replica that is up to date. It is long because there may be
/// thousands of replicas, and fault detection already watches their nodes.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(10);
/// How often an idle stream polls a pending shard-started report.
const REPORT_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The initial and the maximum backoff before a stream restarts.
const PAUSE_FIRST: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_millis(500);
const ACTION: Action = Action("internal:index/shard/replication");

/// The replication stream to one replica.
pub(super) struct Stream {
    pub(super) indices: Arc<IndicesService>,
    pub(super) key: ShardKey,
    pub(super) id: AllocationId,
    pub(super) claim: PrimaryClaim,
    pub(super) shard: Arc<IndexShard>,
    pub(super) cancelled: CancellationToken,
}

impl Stream {
    pub(super) async fn run(self: &Arc<Self>) {
        let mut backoff = Backoff::new(PAUSE_FIRST, PAUSE_MAX, Duration::ZERO);
        let mut silent_since: Option<Instant> = None;
        let mut was_heard = false;
        loop {
            let mut has_responded = false;
            let error = match self.stream_operations(&mut has_responded).await {
                Ok(()) => return,
                Err(error) => error,
            };

            if has_responded {
                backoff.reset();
                silent_since = None;
                was_heard = true;
            }
            log::debug!(shard = %self.shard.shard_id(), copy = %self.id, %error, "the stream to a copy has ended");
            let since = *silent_since.get_or_insert_with(clock::now);

            // Waits on a failed or closed shard return at once, so retrying would busy-loop, even
            // during shutdown.
            if self.shard.failure().is_some() || self.shard.is_closed() {
                return;
            }

            if self.replica_is_ahead(&error) && self.fail_primary(&error).await {
                return;
            }

            let is_lost = self.is_lost(&error, since, was_heard);
            planted!(CopyLetGoUnasked, {
                if is_lost {
                    self.shard.remove_copy(&self.id);
                }
            });
            if is_lost && self.fail(&error).await {
                return;
            }

            self.pause(backoff.step()).await;
        }
    }

    /// Returns whether this primary's disk has lost operations: the replica has everything that is
    /// committed here, plus operations that may have been acknowledged and that the primary lacks.
    fn replica_is_ahead(&self, error: &Error) -> bool {
        let Error::HistoryMismatch { seq_no, .. } = error else {
            return false;
        };
        self.may_replace_primary() && self.shard.confirmed_checkpoint().0 <= *seq_no
    }

    /// Returns whether the replica is in sync and may replace this primary. False during a delta
    /// resync from the leader, which discards the replicas' state on purpose.
    fn may_replace_primary(&self) -> bool {
        let state = self.indices.cluster.state();
        let Some(index) = state.index_by_uuid(&self.key.0) else {
            return false;
        };
        let delta = state
            .replications
            .get(&index.name)
            .and_then(|entry| entry.deltas.get(&self.key.1)?.wanted());
        delta.is_none()
            && index
                .shards
                .get(self.key.1 as usize)
                .is_some_and(|shard| shard.in_sync.contains(&self.id))
    }

    /// Fails this primary so that the replica with more operations is promoted. Returns whether the
    /// command was committed.
    async fn fail_primary(&self, error: &Error) -> bool {
        log::error!(shard = %self.shard.shard_id(), copy = %self.id, %error, "this primary has lost acknowledged operations, which a copy still has");
        let failed = ShardFailed {
            uuid: self.key.0.clone(),
            shard: self.key.1,
            allocation_id: self.claim.allocation_id.clone(),
            by: None,
            reason: format!(
                "acknowledged operations are missing here that the copy [{}] has: {error}",
                self.id
            ),
            in_favour_of: Some(self.id.clone()),
        };
        self.indices
            .cluster
            .submit(&Context::background(ACTION), Command::ShardFailed(failed))
            .await
            .is_ok()
    }

    /// Returns whether the replica must be failed. A replica that has responded in this term
    /// (`was_heard`) is not ahead of the primary.
    fn is_lost(&self, error: &Error, silent_since: Instant, was_heard: bool) -> bool {
        // Retrying does not help if the translogs have diverged, or the needed operations are gone
        // or corrupt.
        if matches!(
            error,
            Error::HistoryMismatch { .. }
                | Error::HistoryNotAvailable { .. }
                | Error::Corrupt { .. }
        ) {
            return true;
        }

        let history = self.shard.history();
        let blocks_writes = self.shard.copies_in_sync().contains(&self.id)
            && self.shard.confirmed_checkpoint() < history.max_seq_no;
        let recovered_max_seq_no = if was_heard {
            None
        } else {
            self.shard.recovered_max_seq_no()
        };
        let patience = match recovered_max_seq_no {
            Some(began) if began >= history.max_seq_no => RETURN_WAIT,
            None if self.routing().is_none() => Duration::ZERO,
            _ => SILENCE_MAX + self.indices.cluster.slow_disk_allowance(),
        };
        blocks_writes && clock::now().saturating_duration_since(silent_since) >= patience
    }

    /// Waits for the backoff, or until a change that makes a retry worthwhile.
    async fn pause(&self, pause: Duration) {
        let mut states = self.indices.cluster.watch();
        let assigned = self.routing().is_some();
        let history = self.shard.history();
        let changed = async {
            tokio::select! {
                _ = states.wait_for(|state| routing_of(state, &self.key, &self.id).is_some() != assigned) => {}
                // Wake on new operations: an unassigned replica is tolerated only until it blocks a
                // write.
                _ = self.shard.wait_for_operations_or_checkpoint(history.max_seq_no, history.global_checkpoint, PAUSE_MAX), if !assigned => {}
            }
        };
        let limit = if assigned { pause } else { PAUSE_MAX };
        clock::timeout(limit, changed).await;
    }

    fn routing(&self) -> Option<ShardRouting> {
        routing_of(&self.indices.cluster.state(), &self.key, &self.id)
    }

    fn copy_ref(&self) -> wire::CopyRef {
        wire::CopyRef {
            index_uuid: self.key.0.to_string(),
            shard: self.key.1,
            allocation_id: self.id.to_string(),
            primary_term: self.claim.primary_term.0,
        }
    }

    /// Returns a client for the replica's node.
    fn calls(&self) -> Result<ShardCalls> {
        let state = self.indices.cluster.state();
        let copy = routing_of(&state, &self.key, &self.id);
        let node = copy
            .and_then(|copy| copy.node)
            .and_then(|node| state.nodes.get(&node).cloned());
        let node = node.ok_or_else(|| Error::NoShardAvailable {
            reason: format!("the copy [{}] has no node", self.id),
        })?;
        Ok(self.indices.cluster.peers().shards(&node.transport_address))
    }

    /// Streams operations to the replica until an error occurs or the primary is closed.
    async fn stream_operations(self: &Arc<Self>, has_responded: &mut bool) -> Result<()> {
        // The stream begins after the last operation that both translogs share. The replica
        // truncates whatever it has above that.
        let calls = self.calls()?;
        let history = self.shard.history();
        let lineage = to_bytes(&history.lineage)?;
        let recovered_max_seq_no = match self.shard.recovered_max_seq_no() {
            Some(began) if self.may_replace_primary() => Some(began.0),
            _ => None,
        };
        let request = wire::MatchRequest {
            copy: Some(self.copy_ref()),
            lineage,
            end: history.max_seq_no.0,
            recovered_max_seq_no,
        };
        let matched = self
            .while_routed(Box::pin(calls.r#match(request, MATCH_TIMEOUT)))
            .await?;
        let session = SessionId(matched.session);
        let mut sent = SeqNo(matched.last);
        self.shard.track_copy(&self.id, sent);
        self.shard.update_copy_checkpoint(&self.id, sent);

        let mut known_global = SeqNo::NONE;
        let mut known_leases = None;
        let mut reported = false;
        let mut report: Option<oneshot::Receiver<Result<bool>>> = None;
        let mut first = true;
        // When the replica last confirmed all operations sent to it.
        let mut complete: Option<Instant> = None;
        loop {
            let limit = match (first, &report) {
                (true, _) => Duration::ZERO,
                (false, Some(_)) => REPORT_POLL_INTERVAL,
                (false, None) => IDLE_INTERVAL,
            };
            let (end, global) = self
                .shard
                .wait_for_operations_or_checkpoint(sent, known_global, limit)
                .await;
            if let Some(error) = self.shard.failure() {
                return Err(error);
            }
            if self.shard.is_closed() {
                return Ok(());
            }
            first = false;

            // A replica that was cancelled, or whose node has returned, initializes again under the
            // same allocation id.
            reported = reported
                && !self
                    .routing()
                    .is_some_and(|copy| copy.is_assigned() && !copy.is_started());

            // A started replica that is up to date gets only heartbeats.
            let leases_version = self.shard.leases_version();
            let nothing_new =
                end <= sent && global <= known_global && known_leases == Some(leases_version);
            let confirmed_recently = complete
                .is_some_and(|at| clock::now().saturating_duration_since(at) < HEARTBEAT_INTERVAL);
            if reported && nothing_new && confirmed_recently {
                continue;
            }

            let operations = if end > sent {
                self.shard
                    .operations_for_copy(sent.next(), MESSAGE_BYTES)
                    .await?
            } else {
                Vec::new()
            };
            let last = operations.last().map_or(sent, |operation| operation.seq_no);
            let mut has_leases = known_leases == Some(leases_version);
            planted!(LeasesKeptToOneself, has_leases = true);
            let leases = match has_leases {
                true => None,
                false => Some(to_bytes(&self.shard.leases())?),
            };
            let request = wire::ReplicateRequest {
                copy: Some(self.copy_ref()),
                previous: sent.0,
                operations: operations.into_iter().map(to_wire).collect(),
                global_checkpoint: global.0,
                leases,
            };
            let timeout = REPLICATE_TIMEOUT + self.indices.cluster.slow_disk_allowance();
            let answer = self
                .while_routed(Box::pin(calls.replicate(request, timeout)))
                .await?;
            *has_responded = true;
            sent = last;
            known_global = global;
            known_leases = Some(leases_version);

            self.shard
                .update_copy_checkpoint(&self.id, SeqNo(answer.local_checkpoint));
            complete = (answer.local_checkpoint >= sent.0).then(clock::now);

            if let Some(outcome) = report.as_mut().and_then(|report| report.try_recv().ok()) {
                report = None;
                reported = outcome?;
            }
            if !reported
                && report.is_none()
                && self.shard.history().max_seq_no.0 - sent.0 <= CATCH_UP_LAG_MAX
            {
                // Activating the primary drops the copies that are not in sync from its tracker,
                // and only a tracked copy can be brought in sync.
                self.shard
                    .track_copy(&self.id, SeqNo(answer.local_checkpoint));
                report = Some(self.report_meanwhile(session));
            }
        }
    }

    /// Runs `report` in a separate task, because the stream must keep running for it to finish.
    fn report_meanwhile(self: &Arc<Self>, session: SessionId) -> oneshot::Receiver<Result<bool>> {
        let (sender, receiver) = oneshot::channel();
        let stream = Arc::clone(self);
        self.indices.tasks.spawn("copy-report", async move {
            // The receiver is gone if the stream has ended.
            let _ = sender.send(stream.report(session).await);
        });
        receiver
    }

    /// Brings a nearly caught-up replica in sync and reports it as started. Returns false if this
    /// must be retried.
    async fn report(&self, session: SessionId) -> Result<bool> {
        let Some(routing) = self.routing() else {
            return Err(Error::NoShardAvailable {
                reason: "the copy has no node".into(),
            });
        };
        if routing.is_started() && routing.session == Some(session) {
            return Ok(true);
        }

        // Do the slow first refresh before the replica is in sync and can block writes.
        let shown = self.refresh_replica(SeqNo::NONE).await?;

        // The mark of another report is provisional until its `bring_in_sync` returns, so this one
        // must not rely on it earlier.
        let turn = self.in_sync_lock().lock_owned().await;
        if self.cancelled.is_cancelled() {
            return Ok(false);
        }
        let mut counted = self.shard.copies_in_sync().contains(&self.id);
        planted!(InSyncUnasked, counted = true);
        if !counted && !self.shard.bring_in_sync(&self.id, IN_SYNC_WAIT).await {
            return Ok(false);
        }
        drop(turn);

        // The replica is now in sync, so all later refreshes include it.
        self.refresh_replica(shown).await?;

        let started = ShardStarted {
            uuid: self.key.0.clone(),
            shard: self.key.1,
            allocation_id: self.id.clone(),
            session,
            by: Some(self.claim.clone()),
        };
        match self
            .indices
            .cluster
            .submit(&Context::background(ACTION), Command::ShardStarted(started))
            .await
        {
            Ok(_) => {
                let lease = peer::lease_id(&self.id);
                if self.shard.leases().iter().any(|held| held.id == lease) {
                    self.shard.remove_lease(&lease).await?;
                }
                Ok(true)
            }
            Err(error) => {
                // After a rejection, the replica is not in the cluster's in-sync set, so it must
                // leave the local set too. Without a response, the command may have been committed,
                // so the replica must stay.
                if !counted
                    && matches!(
                        error,
                        Error::IllegalState { .. } | Error::IndexNotFound { .. }
                    )
                {
                    self.forget_replica();
                }
                Err(error)
            }
        }
    }

    /// Returns the lock that all reports of this replica share.
    fn in_sync_lock(&self) -> Arc<Mutex<()>> {
        let mut locks = self.indices.in_sync_locks.lock();
        locks.retain(|_, lock| lock.strong_count() > 0);
        let stored = locks
            .entry((self.key.clone(), self.id.clone()))
            .or_default();
        let lock = stored.upgrade().unwrap_or_default();
        *stored = Arc::downgrade(&lock);
        lock
    }

    /// Stops tracking the replica, unless this stream was replaced. A report outlives its stream,
    /// as in a promotion, and the new stream may have brought the replica in sync meanwhile.
    fn forget_replica(&self) {
        // Streams are replaced under this lock.
        let _streams = self.indices.streams.lock();
        if !self.cancelled.is_cancelled() {
            self.shard.remove_copy(&self.id);
        }
    }

    /// Refreshes the replica to the global checkpoint and returns that checkpoint. A search on the
    /// replica must not miss what was visible on another copy. Operations up to `shown` are already
    /// visible.
    async fn refresh_replica(&self, shown: SeqNo) -> Result<SeqNo> {
        let committed = self.shard.history().global_checkpoint;
        // A primary can be above the ceiling if it got there before the delay began. Its replica
        // cannot go above the ceiling.
        let committed = self
            .shard
            .ceiling()
            .map_or(committed, |ceiling| ceiling.min(committed));
        if committed > shown {
            let request = wire::RefreshRequest {
                index_uuid: self.key.0.to_string(),
                shard: self.key.1,
                at_least: committed.0,
                wait: false,
            };
            let calls = self.calls()?;
            self.while_routed(Box::pin(calls.refresh(request, REFRESH_TIMEOUT)))
                .await?;
        }
        Ok(committed)
    }

    /// Runs `call`, and aborts it if the replica becomes unassigned.
    async fn while_routed<T>(&self, call: impl Future<Output = Result<T>>) -> Result<T> {
        let routed = |state: &ClusterState| routing_of(state, &self.key, &self.id).is_some();
        let lost = || Error::NoShardAvailable {
            reason: format!("the copy [{}] has lost its node", self.id),
        };
        self.indices.cluster.while_holds(call, routed, lost).await
    }

    /// Reports the replica as failed. Returns true if that was committed, or if this copy is no
    /// longer the primary.
    async fn fail(&self, error: &Error) -> bool {
        // A copy that has lost its node keeps its routing entry. One without an entry was removed
        // or replaced, yet may still be in sync.
        let is_it = |copy: &ShardRouting| copy.allocation_id.as_ref() == Some(&self.id);
        if self
            .indices
            .cluster
            .state()
            .copies(&self.key.0, self.key.1)
            .iter()
            .any(is_it)
        {
            log::warn!(shard = %self.shard.shard_id(), copy = %self.id, %error, "failing a shard copy");
        } else {
            log::info!(shard = %self.shard.shard_id(), copy = %self.id, "continuing without a shard copy that was removed");
        }

        let failed = ShardFailed {
            uuid: self.key.0.clone(),
            shard: self.key.1,
            allocation_id: self.id.clone(),
            by: Some(self.claim.clone()),
            reason: error.to_string(),
            in_favour_of: None,
        };
        match self
            .indices
            .cluster
            .submit(&Context::background(ACTION), Command::ShardFailed(failed))
            .await
        {
            // Reconciling the new cluster state cancels this stream and removes the replica.
            Ok(_) => true,
            Err(Error::IllegalState { reason }) => {
                log::info!(shard = %self.shard.shard_id(), reason, "this node no longer has the primary");
                true
            }
            Err(error) => {
                log::warn!(shard = %self.shard.shard_id(), %error, "the failure of a shard copy could not be committed");
                false
            }
        }
    }
}
