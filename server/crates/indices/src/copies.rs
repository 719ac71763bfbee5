//! The replication streams from a primary to its replicas.
//!
//! One task runs for each replica that is assigned to a node or is in the in-sync set. The task finds the last operation that both
//! translogs share, sends the later operations in order, and passes the replica's local checkpoint to the primary. One request is in flight
//! at a time; operations that arrive meanwhile go into the next.
//!
//! A replica that has nearly caught up is marked in sync, refreshed to the global checkpoint, and reported as started. An in-sync replica
//! that blocks a write and does not respond is reported as failed. The primary continues without it only after the cluster manager has
//! committed the failure.

use super::delay::Limits;
use super::reconcile::Scope;
use super::recovery::peer;
use super::{IndicesService, ShardKey};
use crate::history::operations::to_wire;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tandem_cluster::transport::ShardCalls;
use tandem_common::env::clock::{self, Instant};
use tandem_common::json::to_bytes;
use tandem_common::tasks::CancellationToken;
use tandem_common::{Action, AllocationId, Backoff, Context, Error, HistoryId, PrimaryTerm, Result, SeqNo, SessionId, log, planted};
use tandem_proto::shard as wire;
use tandem_shard::{IndexShard, RetentionLease};
use tandem_state::command::{Command, PrimaryClaim, ShardFailed, ShardStarted};
use tandem_state::{ClusterState, ShardRouting};
use tokio::sync::{Mutex, oneshot};

/// One message holds about this many bytes of operations.
const MESSAGE_BYTES: usize = 4 << 20;
/// The timeout for a replica to find the last shared operation. It may have to read and fsync its translog.
const MATCH_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout for a replica to make a batch of operations durable. It grows if the disk of the primary is slow too.
const REPLICATE_TIMEOUT: Duration = Duration::from_secs(3);
/// How long an unresponsive in-sync replica may block a write.
const SILENCE_MAX: Duration = Duration::from_secs(1);
/// How long a primary just opened from disk waits for its in-sync replicas, if no write arrives. One may have operations that it lacks.
const RETURN_WAIT: Duration = Duration::from_secs(5);
/// How long the global checkpoint may be held back for a replica that is being marked in sync.
const IN_SYNC_WAIT: Duration = Duration::from_millis(500);
/// The timeout for a replica to refresh to the global checkpoint.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(60);
/// A replica at most this many operations behind is brought in sync.
const CATCH_UP_LAG_MAX: i64 = 10_000;
/// How often an idle stream polls for changes that do not wake it, such as a new retention lease.
const IDLE_INTERVAL: Duration = Duration::from_secs(1);
/// The heartbeat interval for a replica that is up to date. It is long because there may be thousands of replicas, and fault detection
/// already watches their nodes.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(10);
/// How often an idle stream polls a pending shard-started report.
const REPORT_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The initial and the maximum backoff before a stream restarts.
const PAUSE_FIRST: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_millis(500);
/// The grace period before the retention lease of a replica that is not in the cluster state is removed.
const LEASE_GRACE: Duration = Duration::from_secs(60);
const ACTION: Action = Action("internal:index/shard/replication");

/// The streams of a node, by shard and copy.
pub(crate) type Streams = BTreeMap<(ShardKey, AllocationId), Handle>;

/// The locks under which replicas are brought in sync. Like reports, they outlive their streams.
pub(crate) type InSyncLocks = BTreeMap<(ShardKey, AllocationId), Weak<Mutex<()>>>;

/// A running stream.
pub(crate) struct Handle {
    identity: StreamIdentity,
    cancelled: CancellationToken,
}

/// The primary term and history that a stream runs under. A change of either restarts the stream.
#[derive(Clone, PartialEq, Eq)]
struct StreamIdentity {
    primary_term: PrimaryTerm,
    /// A replica learns of a fork when the restarted stream matches the translogs again.
    history: HistoryId,
}

/// Starts missing streams and cancels obsolete ones.
///
/// The primary and its term are taken from the cluster state, even if the local copy is not yet active under that term. A follower that is
/// being promoted first waits for its replicas, and they accept only the new term.
pub(crate) fn reconcile(indices: &Arc<IndicesService>, state: &ClusterState, scope: &Scope) {
    let mut wanted: BTreeMap<(ShardKey, AllocationId), (StreamIdentity, AllocationId, Arc<IndexShard>)> = BTreeMap::new();
    // The shards whose primary is on this node. Only these may drop a replica based on the cluster state.
    let mut present: BTreeMap<ShardKey, Arc<IndexShard>> = BTreeMap::new();
    for (key, me, session, shard) in active_primaries(indices, state, scope) {
        let is_this_copy =
            |copy: &ShardRouting| copy.is_started() && copy.allocation_id.as_ref() == Some(&me) && copy.session == Some(session);
        let Some(index) = state.index_by_uuid(&key.0) else { continue };
        if !state.primary(&key.0, key.1).is_some_and(is_this_copy) {
            continue;
        }
        let Some(metadata) = index.shards.get(key.1 as usize) else { continue };

        let copies = state.copies(&key.0, key.1);
        let assigned = copies.iter().filter(|copy| copy.is_assigned()).filter_map(|copy| copy.allocation_id.clone());
        let mut others: BTreeSet<AllocationId> = assigned.chain(metadata.in_sync.iter().cloned()).collect();
        others.remove(&me);
        end_leases(indices, &shard, &others);

        let identity = StreamIdentity { primary_term: metadata.primary_term, history: shard.history().history };
        present.insert(key.clone(), Arc::clone(&shard));
        for id in others {
            wanted.insert((key.clone(), id), (identity.clone(), me.clone(), Arc::clone(&shard)));
        }
    }

    let mut streams = indices.streams.lock();
    streams.retain(|place, handle| {
        if !scope.has(&place.0.0) {
            return true;
        }
        let stays = wanted.get(place).is_some_and(|(identity, ..)| *identity == handle.identity);
        if !stays {
            handle.cancelled.cancel();
            // The cluster state shows the replica as neither in sync nor assigned. Only now may the primary continue without it.
            if let Some(shard) = present.get(&place.0)
                && !wanted.contains_key(place)
            {
                shard.remove_copy(&place.1);
            }
        }
        stays
    });

    for ((key, id), (identity, me, shard)) in wanted {
        if streams.contains_key(&(key.clone(), id.clone())) {
            continue;
        }
        let cancelled = CancellationToken::new();
        let claim = PrimaryClaim { allocation_id: me, primary_term: identity.primary_term };
        streams.insert((key.clone(), id.clone()), Handle { identity, cancelled: cancelled.clone() });
        let stream = Arc::new(Stream { indices: Arc::clone(indices), key, id, claim, shard, cancelled: cancelled.clone() });
        indices.tasks.spawn("copy-stream", async move {
            tokio::select! {
                biased;
                () = cancelled.cancelled() => {}
                () = stream.run() => {}
            }
        });
    }
}

/// Removes the retention leases of abandoned peer recoveries. Recent leases stay, because this node may not know their replica yet.
fn end_leases(indices: &IndicesService, shard: &Arc<IndexShard>, copies: &BTreeSet<AllocationId>) {
    let young = clock::wall_millis() - i64::try_from(LEASE_GRACE.as_millis()).unwrap_or(0);
    let is_over = |lease: &RetentionLease| lease.timestamp < young && peer::copy_of(&lease.id).is_some_and(|copy| !copies.contains(&copy));
    for lease in shard.leases().into_iter().filter(is_over) {
        let shard = Arc::clone(shard);
        indices.tasks.spawn("end-lease", async move {
            match shard.remove_lease(&lease.id).await {
                Ok(()) | Err(Error::RetentionLeaseNotFound { .. }) => {}
                Err(error) => log::info!(lease = lease.id, %error, "the retention lease of a failed recovery was not removed"),
            }
        });
    }
}

/// The copies on this node that are, or were until just now, primaries. Omits a copy that still has to truncate its translog for a
/// promotion or a fork: a replica is matched only once per term, and would keep the truncated operations.
fn active_primaries(
    indices: &IndicesService,
    state: &ClusterState,
    scope: &Scope,
) -> Vec<(ShardKey, AllocationId, SessionId, Arc<IndexShard>)> {
    let slots = indices.slots.lock();
    let active = scope.slots(&slots).into_iter().filter_map(|(key, slot)| {
        let (_, role) = slot.active?;
        if slot.leaving || !role.is_primary() {
            return None;
        }

        let shard = slot.shard.as_ref()?;
        let cut = state.index_by_uuid(&key.0).and_then(|index| Limits::of(state, index, key.1).pending_cut(shard));
        (cut.is_none() || slot.is_cut_back).then(|| (key.clone(), slot.allocation_id.clone(), slot.session, Arc::clone(shard)))
    });
    active.collect()
}

/// The replication stream to one replica.
struct Stream {
    indices: Arc<IndicesService>,
    key: ShardKey,
    id: AllocationId,
    claim: PrimaryClaim,
    shard: Arc<IndexShard>,
    cancelled: CancellationToken,
}

impl Stream {
    async fn run(self: &Arc<Self>) {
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

            // Waits on a failed or closed shard return at once, so retrying would busy-loop, even during shutdown.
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

    /// Returns whether this primary's disk has lost operations: the replica has everything that is committed here, plus operations that may
    /// have been acknowledged and that the primary lacks.
    fn replica_is_ahead(&self, error: &Error) -> bool {
        let Error::HistoryMismatch { seq_no, .. } = error else { return false };
        self.may_replace_primary() && self.shard.confirmed_checkpoint().0 <= *seq_no
    }

    /// Returns whether the replica is in sync and may replace this primary. False during a delta resync from the leader, which discards the
    /// replicas' state on purpose.
    fn may_replace_primary(&self) -> bool {
        let state = self.indices.cluster.state();
        let Some(index) = state.index_by_uuid(&self.key.0) else { return false };
        let delta = state.replications.get(&index.name).and_then(|entry| entry.deltas.get(&self.key.1)?.wanted());
        delta.is_none() && index.shards.get(self.key.1 as usize).is_some_and(|shard| shard.in_sync.contains(&self.id))
    }

    /// Fails this primary so that the replica with more operations is promoted. Returns whether the command was committed.
    async fn fail_primary(&self, error: &Error) -> bool {
        log::error!(shard = %self.shard.shard_id(), copy = %self.id, %error, "this primary has lost acknowledged operations, which a copy still has");
        let failed = ShardFailed {
            uuid: self.key.0.clone(),
            shard: self.key.1,
            allocation_id: self.claim.allocation_id.clone(),
            by: None,
            reason: format!("acknowledged operations are missing here that the copy [{}] has: {error}", self.id),
            in_favour_of: Some(self.id.clone()),
        };
        self.indices.cluster.submit(&Context::background(ACTION), Command::ShardFailed(failed)).await.is_ok()
    }

    /// Returns whether the replica must be failed. A replica that has responded in this term (`was_heard`) is not ahead of the primary.
    fn is_lost(&self, error: &Error, silent_since: Instant, was_heard: bool) -> bool {
        // Retrying does not help if the translogs have diverged, or the needed operations are gone or corrupt.
        if matches!(error, Error::HistoryMismatch { .. } | Error::HistoryNotAvailable { .. } | Error::Corrupt { .. }) {
            return true;
        }

        let history = self.shard.history();
        let blocks_writes = self.shard.copies_in_sync().contains(&self.id) && self.shard.confirmed_checkpoint() < history.max_seq_no;
        let patience = match self.shard.recovered_max_seq_no().filter(|_| !was_heard) {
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
                // Wake on new operations: an unassigned replica is tolerated only until it blocks a write.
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
        let node = copy.and_then(|copy| copy.node).and_then(|node| state.nodes.get(&node).cloned());
        let node = node.ok_or_else(|| Error::NoShardAvailable { reason: format!("the copy [{}] has no node", self.id) })?;
        Ok(self.indices.cluster.peers().shards(&node.transport_address))
    }

    /// Streams operations to the replica until an error occurs or the primary is closed.
    async fn stream_operations(self: &Arc<Self>, has_responded: &mut bool) -> Result<()> {
        // The stream begins after the last operation that both translogs share. The replica truncates whatever it has above that.
        let calls = self.calls()?;
        let history = self.shard.history();
        let lineage = to_bytes(&history.lineage)?;
        let recovered_max_seq_no = self.shard.recovered_max_seq_no().filter(|_| self.may_replace_primary()).map(|began| began.0);
        let request = wire::MatchRequest { copy: Some(self.copy_ref()), lineage, end: history.max_seq_no.0, recovered_max_seq_no };
        let matched = self.while_routed(Box::pin(calls.r#match(request, MATCH_TIMEOUT))).await?;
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
            let (end, global) = self.shard.wait_for_operations_or_checkpoint(sent, known_global, limit).await;
            if let Some(error) = self.shard.failure() {
                return Err(error);
            }
            if self.shard.is_closed() {
                return Ok(());
            }
            first = false;

            // A replica that was cancelled, or whose node has returned, initializes again under the same allocation id.
            reported = reported && !self.routing().is_some_and(|copy| copy.is_assigned() && !copy.is_started());

            // A started replica that is up to date gets only heartbeats.
            let leases_version = self.shard.leases_version();
            let nothing_new = end <= sent && global <= known_global && known_leases == Some(leases_version);
            let confirmed_recently = complete.is_some_and(|at| clock::now().saturating_duration_since(at) < HEARTBEAT_INTERVAL);
            if reported && nothing_new && confirmed_recently {
                continue;
            }

            let operations = if end > sent { self.shard.operations_for_copy(sent.next(), MESSAGE_BYTES).await? } else { Vec::new() };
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
            let answer = self.while_routed(Box::pin(calls.replicate(request, timeout))).await?;
            *has_responded = true;
            sent = last;
            known_global = global;
            known_leases = Some(leases_version);

            self.shard.update_copy_checkpoint(&self.id, SeqNo(answer.local_checkpoint));
            complete = (answer.local_checkpoint >= sent.0).then(clock::now);

            if let Some(outcome) = report.as_mut().and_then(|report| report.try_recv().ok()) {
                report = None;
                reported = outcome?;
            }
            if !reported && report.is_none() && self.shard.history().max_seq_no.0 - sent.0 <= CATCH_UP_LAG_MAX {
                // Activating the primary drops the copies that are not in sync from its tracker, and only a tracked copy can be brought in
                // sync.
                self.shard.track_copy(&self.id, SeqNo(answer.local_checkpoint));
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

    /// Brings a nearly caught-up replica in sync and reports it as started. Returns false if this must be retried.
    async fn report(&self, session: SessionId) -> Result<bool> {
        let Some(routing) = self.routing() else { return Err(Error::NoShardAvailable { reason: "the copy has no node".into() }) };
        if routing.is_started() && routing.session == Some(session) {
            return Ok(true);
        }

        // Do the slow first refresh before the replica is in sync and can block writes.
        let shown = self.refresh_replica(SeqNo::NONE).await?;

        // The mark of another report is provisional until its `bring_in_sync` returns, so this one must not rely on it earlier.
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
        match self.indices.cluster.submit(&Context::background(ACTION), Command::ShardStarted(started)).await {
            Ok(_) => {
                let lease = peer::lease_id(&self.id);
                if self.shard.leases().iter().any(|held| held.id == lease) {
                    self.shard.remove_lease(&lease).await?;
                }
                Ok(true)
            }
            Err(error) => {
                // After a rejection, the replica is not in the cluster's in-sync set, so it must leave the local set too. Without a
                // response, the command may have been committed, so the replica must stay.
                if !counted && matches!(error, Error::IllegalState { .. } | Error::IndexNotFound { .. }) {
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
        let stored = locks.entry((self.key.clone(), self.id.clone())).or_default();
        let lock = stored.upgrade().unwrap_or_default();
        *stored = Arc::downgrade(&lock);
        lock
    }

    /// Stops tracking the replica, unless this stream was replaced. A report outlives its stream, as in a promotion, and the new stream
    /// may have brought the replica in sync meanwhile.
    fn forget_replica(&self) {
        // Streams are replaced under this lock.
        let _streams = self.indices.streams.lock();
        if !self.cancelled.is_cancelled() {
            self.shard.remove_copy(&self.id);
        }
    }

    /// Refreshes the replica to the global checkpoint and returns that checkpoint. A search on the replica must not miss what was visible
    /// on another copy. Operations up to `shown` are already visible.
    async fn refresh_replica(&self, shown: SeqNo) -> Result<SeqNo> {
        let committed = self.shard.history().global_checkpoint;
        // A primary can be above the ceiling if it got there before the delay began. Its replica cannot go above the ceiling.
        let committed = self.shard.ceiling().map_or(committed, |ceiling| ceiling.min(committed));
        if committed > shown {
            let request =
                wire::RefreshRequest { index_uuid: self.key.0.to_string(), shard: self.key.1, at_least: committed.0, wait: false };
            let calls = self.calls()?;
            self.while_routed(Box::pin(calls.refresh(request, REFRESH_TIMEOUT))).await?;
        }
        Ok(committed)
    }

    /// Runs `call`, and aborts it if the replica becomes unassigned.
    async fn while_routed<T>(&self, call: impl Future<Output = Result<T>>) -> Result<T> {
        let routed = |state: &ClusterState| routing_of(state, &self.key, &self.id).is_some();
        let lost = || Error::NoShardAvailable { reason: format!("the copy [{}] has lost its node", self.id) };
        self.indices.cluster.while_holds(call, routed, lost).await
    }

    /// Reports the replica as failed. Returns true if that was committed, or if this copy is no longer the primary.
    async fn fail(&self, error: &Error) -> bool {
        // A copy that has lost its node keeps its routing entry. One without an entry was removed or replaced, yet may still be in sync.
        let is_it = |copy: &ShardRouting| copy.allocation_id.as_ref() == Some(&self.id);
        if self.indices.cluster.state().copies(&self.key.0, self.key.1).iter().any(is_it) {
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
        match self.indices.cluster.submit(&Context::background(ACTION), Command::ShardFailed(failed)).await {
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

/// Returns the routing entry for an allocation id, if that copy is assigned.
fn routing_of(state: &ClusterState, key: &ShardKey, id: &AllocationId) -> Option<ShardRouting> {
    let mut copies = state.copies(&key.0, key.1).iter();
    copies.find(|copy| copy.allocation_id.as_ref() == Some(id) && copy.is_assigned()).cloned()
}

/// On a replica, finds the last operation that it shares with the primary.
///
/// # Errors
/// The copy is not open on this node, the sender is a stale primary, the translogs have too little in common, or the replica has possibly
/// acknowledged operations that the primary lacks.
#[tandem_common::boxed]
pub async fn match_copy(indices: &IndicesService, _context: &Context, request: wire::MatchRequest) -> Result<wire::MatchResponse> {
    let (key, id, primary_term) = read_ref(request.copy)?;
    let (shard, session) = indices.copy(&key, &id).ok_or_else(|| not_here(&id))?;
    let lineage = serde_json::from_slice(&request.lineage)
        .map_err(|error| Error::illegal_argument(format!("the lineage of a primary cannot be read: {error}")))?;

    shard.activate_replica(primary_term).await?;
    indices.note_replica(&key, &id, primary_term);

    // This check must precede the match, which would truncate the acknowledged operations that the primary has lost.
    if let Some(began) = request.recovered_max_seq_no.filter(|began| shard.has_more_than(primary_term, &lineage, SeqNo(*began))) {
        let detail = format!("this copy goes up to [{}], the log of the primary to [{began}]", shard.history().max_seq_no);
        return Err(Error::HistoryMismatch { seq_no: began, detail });
    }

    let last = shard.match_log(primary_term, &lineage, SeqNo(request.end)).await?;
    if shard.ceiling().is_some() {
        // The copy may just have learned of its promotion, which lifts the ceiling.
        indices.changed(&key);
    }
    Ok(wire::MatchResponse { last: last.0, session: session.0 })
}

/// On a replica, appends the next operations from the primary.
///
/// # Errors
/// The copy is not open on this node, the sender is a stale primary, or the sequence numbers have a gap.
#[tandem_common::boxed]
pub async fn append_to_copy(
    indices: &IndicesService,
    context: &Context,
    request: wire::ReplicateRequest,
) -> Result<wire::ReplicateResponse> {
    let (key, id, primary_term) = read_ref(request.copy)?;
    let (shard, _) = indices.copy(&key, &id).ok_or_else(|| not_here(&id))?;

    let mapping_version = request.operations.iter().map(|operation| operation.mapping_version).max();
    if let Some(version) = mapping_version.filter(|version| *version > shard.mapping().version && shard.ceiling().is_none()) {
        // The mapping update was committed before the primary wrote the operation, so it will reach this node, unless a delay has begun.
        let newer = |state: &ClusterState| {
            let index = state.index_by_uuid(&key.0)?;
            (index.mapping.version >= version || state.holds_back(index)).then(|| Arc::clone(&index.mapping))
        };
        let mapping = indices.cluster.wait_for(context, newer).await;
        shard.set_mapping(mapping.ok_or_else(|| Error::ShardNotReady { reason: format!("mapping version [{version}] has not arrived") })?);
    }

    let count = request.operations.len() as u64;
    let operations = request.operations.into_iter().map(super::history::operations::from_wire).collect();
    let previous = SeqNo(request.previous);
    let global = SeqNo(request.global_checkpoint);
    let progress = shard.append_as_replica(primary_term, previous, operations, global, context.deadline).await?;
    if count > 0 && routing_of(&indices.cluster.state(), &key, &id).is_some_and(|copy| !copy.is_started()) {
        indices.note_recovered(&key, count);
    }

    // Replace the retention leases only now that the append has verified the sender's primary term.
    if let Some(leases) = &request.leases {
        let leases: Vec<RetentionLease> = serde_json::from_slice(leases)
            .map_err(|error| Error::illegal_argument(format!("the leases of a primary cannot be read: {error}")))?;
        excuse_recoveries(shard.replace_leases(leases.clone()).await, &leases)?;
    }
    Ok(wire::ReplicateResponse { local_checkpoint: progress.local_checkpoint.0, refreshed_checkpoint: progress.refreshed_checkpoint.0 })
}

/// Drops the error of a replica that has stored `leases` and lacks only history that peer recoveries hold. A recovery leases all that the
/// primary retains, and each copy trims on its own, so a healthy replica may have less. Only the leases of other holders must be served
/// after a promotion: a recovery can start again. Pure.
fn excuse_recoveries(replaced: Result<()>, leases: &[RetentionLease]) -> Result<()> {
    let Err(Error::HistoryNotAvailable { lowest, .. }) = replaced else { return replaced };
    let needed = leases.iter().filter(|lease| peer::copy_of(&lease.id).is_none()).map(|lease| lease.retaining_seq_no.0).min();
    match needed {
        Some(from) if from < lowest => Err(Error::HistoryNotAvailable { from, lowest }),
        _ => Ok(()),
    }
}

fn read_ref(copy: Option<wire::CopyRef>) -> Result<(ShardKey, AllocationId, PrimaryTerm)> {
    let copy = copy.ok_or_else(|| Error::illegal_argument("the copy is missing"))?;
    Ok(((tandem_common::IndexUuid(copy.index_uuid), copy.shard), AllocationId(copy.allocation_id), PrimaryTerm(copy.primary_term)))
}

fn not_here(id: &AllocationId) -> Error {
    Error::ShardNotReady { reason: format!("the copy [{id}] is not open here") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_needs_the_history_of_every_lease_but_those_of_peer_recoveries() {
        let lease =
            |id: &str, from| RetentionLease { id: id.to_owned(), retaining_seq_no: SeqNo(from), timestamp: 0, source: String::new() };
        let recovery = lease(&peer::lease_id(&AllocationId("target".into())), 0);
        let lacks = |from| Error::HistoryNotAvailable { from, lowest: 2 };
        let table = [
            (vec![recovery.clone()], Ok(())),
            (vec![recovery.clone(), lease("follower", 2)], Ok(())),
            (vec![recovery.clone(), lease("follower", 1)], Err(lacks(1))),
            (vec![lease("follower", 0)], Err(lacks(0))),
        ];
        for (leases, expected) in table {
            assert_eq!(excuse_recoveries(Err(lacks(0)), &leases), expected, "{leases:?}");
        }
        let other = Error::internal("the leases were not stored");
        assert_eq!(excuse_recoveries(Err(other.clone()), &[recovery]), Err(other));
    }
}
