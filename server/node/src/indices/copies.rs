//! The streams from a primary to the other copies of its shard.
//!
//! One task for each copy that has a node, or that counts although it has none. It looks for the last operation that both logs
//! share, sends what follows in order, one message at a time (whatever arrives meanwhile is in the next one), and tells the
//! primary how far the copy is. A copy that has come near is brought in sync, shows what is committed, and is reported started.
//! A copy that counts, stands in the way of a write and does not answer is reported failed: only once the cluster manager has
//! agreed to that does the primary go on without it.

use super::reconcile::Scope;
use super::recovery::peer;
use super::{IndicesService, ShardKey};
use crate::indices::history::operations::to_wire;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::command::{PrimaryClaim, ShardFailed, ShardStarted};
use tandem_cluster::state::ShardRouting;
use tandem_cluster::transport::ShardCalls;
use tandem_cluster::{ClusterState, Command};
use tandem_common::env::clock::{self, Instant};
use tandem_common::json::to_bytes;
use tandem_common::planted::{self, Bug};
use tandem_common::tasks::CancellationToken;
use tandem_common::{Action, AllocationId, Backoff, Context, Error, HistoryId, PrimaryTerm, Result, SeqNo, SessionId};
use tandem_engine::shard::{IndexShard, RetentionLease};
use tandem_proto::shard as wire;
use tokio::sync::oneshot;

/// One message holds about this many bytes of operations.
const MESSAGE_BYTES: usize = 4 << 20;
/// How long a copy may take to find the last shared operation: it may have to read and sync its log.
const MATCH_LIMIT: Duration = Duration::from_secs(10);
/// How long a copy may take to make a message durable.
const REPLICATE_LIMIT: Duration = Duration::from_secs(3);
/// A copy that counts and does not answer may stand in the way of a write for this long.
const SILENCE_MAX: Duration = Duration::from_secs(1);
/// A primary that has just come from its disk waits this long for the others that count, if nobody writes: one of them may have more.
const RETURN_WAIT: Duration = Duration::from_secs(5);
/// How long the global checkpoint may stand still for a copy that is brought in sync.
const IN_SYNC_WAIT: Duration = Duration::from_millis(500);
/// How long a copy may take to bring its index up to its log.
const SHOW_LIMIT: Duration = Duration::from_secs(60);
/// A copy this near is brought in sync: operations.
const NEAR: i64 = 10_000;
/// How often an idle stream looks whether there is news that does not wake it, like another lease.
const IDLE_INTERVAL: Duration = Duration::from_secs(1);
/// A copy that has everything is asked for a sign of life this often. There may be thousands, and whether its node lives is
/// watched elsewhere.
const SIGN_OF_LIFE_INTERVAL: Duration = Duration::from_secs(10);
/// How often an idle stream looks whether its copy was reported.
const REPORT_LOOK: Duration = Duration::from_millis(20);
/// The pause before a stream is begun again grows from here up to there.
const PAUSE_FIRST: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_millis(500);
/// A lease of a copy that the cluster does not know is left alone for this long.
const LEASE_GRACE: Duration = Duration::from_secs(60);
const ACTION: Action = Action("internal:index/shard/replication");

/// The streams of a node, by shard and copy.
pub(super) type Streams = BTreeMap<(ShardKey, AllocationId), Handle>;

/// A running stream.
pub(super) struct Handle {
    purpose: Purpose,
    cancelled: CancellationToken,
}

/// What a stream is for: another needs another stream.
#[derive(Clone, PartialEq, Eq)]
struct Purpose {
    primary_term: PrimaryTerm,
    /// A copy learns of a fork when it is matched anew.
    history: HistoryId,
}

/// Begins the streams that are missing and ends those that are no longer wanted.
///
/// The state says which copy is the primary and under which term it speaks. A primary may still be on its way into that term: a
/// follower that opens for writes waits for its copies first, and they only listen to the new term.
pub(super) fn reconcile(indices: &Arc<IndicesService>, state: &ClusterState, scope: &Scope) {
    let mut wanted: BTreeMap<(ShardKey, AllocationId), (Purpose, AllocationId, Arc<IndexShard>)> = BTreeMap::new();
    // Only of a shard whose primary is here does the state say which copies count.
    let mut present: BTreeMap<ShardKey, Arc<IndexShard>> = BTreeMap::new();
    for (key, me, session, shard) in active_primaries(indices, scope) {
        let is_it = |copy: &&ShardRouting| copy.is_started() && copy.allocation_id.as_ref() == Some(&me) && copy.session == Some(session);
        let Some(index) = state.index_by_uuid(&key.0).filter(|_| state.primary(&key.0, key.1).filter(is_it).is_some()) else { continue };
        let Some(metadata) = index.shards.get(key.1 as usize) else { continue };
        let copies = state.copies(&key.0, key.1);
        let assigned = copies.iter().filter(|copy| copy.is_assigned()).filter_map(|copy| copy.allocation_id.clone());
        let mut others: BTreeSet<AllocationId> = assigned.chain(metadata.in_sync.iter().cloned()).collect();
        others.remove(&me);
        end_leases(indices, &shard, &others);
        let purpose = Purpose { primary_term: metadata.primary_term, history: shard.history().history };
        present.insert(key.clone(), Arc::clone(&shard));
        for id in others {
            wanted.insert((key.clone(), id), (purpose.clone(), me.clone(), Arc::clone(&shard)));
        }
    }
    let mut streams = indices.streams.lock();
    streams.retain(|place, handle| {
        if !scope.has(&place.0.0) {
            return true;
        }
        let stays = wanted.get(place).is_some_and(|(purpose, ..)| *purpose == handle.purpose);
        if !stays {
            handle.cancelled.cancel();
            // The cluster has agreed that the copy does not count, and it has no node: only now does the primary go on without.
            if let Some(shard) = present.get(&place.0).filter(|_| !wanted.contains_key(place)) {
                shard.remove_copy(&place.1);
            }
        }
        stays
    });
    for ((key, id), (purpose, me, shard)) in wanted {
        if streams.contains_key(&(key.clone(), id.clone())) {
            continue;
        }
        let cancelled = CancellationToken::new();
        let claim = PrimaryClaim { allocation_id: me, primary_term: purpose.primary_term };
        streams.insert((key.clone(), id.clone()), Handle { purpose, cancelled: cancelled.clone() });
        let stream = Arc::new(Stream { indices: Arc::clone(indices), key, id, claim, shard });
        indices.tasks.spawn("copy-stream", async move {
            tokio::select! {
                biased;
                () = cancelled.cancelled() => {}
                () = stream.run() => {}
            }
        });
    }
}

/// Ends what is kept for copies that came to nothing. What is held for a copy that this node has not heard of yet is young.
fn end_leases(indices: &IndicesService, shard: &Arc<IndexShard>, copies: &BTreeSet<AllocationId>) {
    let young = clock::wall_millis() - i64::try_from(LEASE_GRACE.as_millis()).unwrap_or(0);
    let is_over = |lease: &RetentionLease| lease.timestamp < young && peer::copy_of(&lease.id).is_some_and(|copy| !copies.contains(&copy));
    for lease in shard.leases().into_iter().filter(is_over) {
        let shard = Arc::clone(shard);
        indices.tasks.spawn("end-lease", async move {
            match shard.remove_lease(&lease.id).await {
                Ok(()) | Err(Error::RetentionLeaseNotFound { .. }) => {}
                Err(error) => tracing::info!(lease = lease.id, %error, "the lease of a copy that came to nothing stays"),
            }
        });
    }
}

/// The copies on this node that are, or were until just now, primaries.
fn active_primaries(indices: &IndicesService, scope: &Scope) -> Vec<(ShardKey, AllocationId, SessionId, Arc<IndexShard>)> {
    let slots = indices.slots.lock();
    let active = slots.iter().filter(|(key, _)| scope.has(&key.0)).filter_map(|(key, slot)| {
        let (_, role) = slot.active.filter(|_| !slot.leaving)?;
        role.is_primary().then_some(())?;
        Some((key.clone(), slot.allocation_id.clone(), slot.session, Arc::clone(slot.shard.as_ref()?)))
    });
    active.collect()
}

/// One stream.
struct Stream {
    indices: Arc<IndicesService>,
    key: ShardKey,
    id: AllocationId,
    claim: PrimaryClaim,
    shard: Arc<IndexShard>,
}

impl Stream {
    async fn run(self: &Arc<Self>) {
        let mut backoff = Backoff::new(PAUSE_FIRST, PAUSE_MAX, Duration::ZERO);
        let mut silent_since: Option<Instant> = None;
        let mut was_heard = false;
        loop {
            let mut spoke = false;
            let error = match self.speak(&mut spoke).await {
                Ok(()) => return,
                Err(error) => error,
            };
            if spoke {
                backoff.reset();
                silent_since = None;
                was_heard = true;
            }
            tracing::debug!(shard = %self.shard.shard_id(), copy = %self.id, %error, "the stream to a copy has ended");
            let since = *silent_since.get_or_insert_with(clock::now);
            // Every wait on such a shard ends at once: going on would keep the processor busy, even while the node stops.
            if self.shard.failure().is_some() || self.shard.is_closed() {
                return;
            }
            if self.has_more(&error) && self.make_way(&error).await {
                return;
            }
            let is_lost = self.is_lost(&error, since, was_heard);
            if planted::is(Bug::CopyLetGoUnasked) && is_lost {
                self.shard.remove_copy(&self.id);
            }
            if is_lost && self.fail(&error).await {
                return;
            }
            self.pause(backoff.step()).await;
        }
    }

    /// Whether the copy holds operations that were acknowledged, or may have been, and that this primary lacks, and lacks none that are
    /// committed here: then the disk here has lost them.
    fn has_more(&self, error: &Error) -> bool {
        let Error::HistoryMismatch { seq_no, .. } = error else { return false };
        self.may_take_over() && self.shard.history().global_checkpoint.0 <= *seq_no
    }

    /// Whether the copy counts. A shard that comes to its leader's state gives up what its copies have on purpose.
    fn may_take_over(&self) -> bool {
        let state = self.indices.cluster.state();
        let Some(index) = state.index_by_uuid(&self.key.0) else { return false };
        let delta = state.replications.get(&index.name).and_then(|entry| entry.deltas.get(&self.key.1)?.wanted());
        delta.is_none() && index.shards.get(self.key.1 as usize).is_some_and(|shard| shard.in_sync.contains(&self.id))
    }

    /// Gives this primary up, so that a copy which has more takes its place; whether that is agreed on.
    async fn make_way(&self, error: &Error) -> bool {
        tracing::error!(shard = %self.shard.shard_id(), copy = %self.id, %error, "this primary has lost acknowledged operations, which a copy still has");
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

    /// Whether the shard has to go on without this copy. One that was heard of under this term has nothing more than the primary.
    fn is_lost(&self, error: &Error, silent_since: Instant, was_heard: bool) -> bool {
        // Its log goes another way, or what it needs is gone: waiting does not help.
        if matches!(error, Error::HistoryMismatch { .. } | Error::HistoryNotAvailable { .. } | Error::Corrupt { .. }) {
            return true;
        }
        let history = self.shard.history();
        let in_the_way = self.shard.copies_in_sync().contains(&self.id) && history.global_checkpoint < history.max_seq_no;
        let patience = match self.shard.began_with().filter(|_| !was_heard) {
            Some(began) if began >= history.max_seq_no => RETURN_WAIT,
            None if self.routing().is_none() => Duration::ZERO,
            _ => SILENCE_MAX,
        };
        in_the_way && clock::now().saturating_duration_since(silent_since) >= patience
    }

    /// Waits a little, or until something changed that may help.
    async fn pause(&self, pause: Duration) {
        let mut states = self.indices.cluster.watch();
        let assigned = self.routing().is_some();
        let history = self.shard.history();
        let changed = async {
            tokio::select! {
                _ = states.wait_for(|state| routing_of(state, &self.key, &self.id).is_some() != assigned) => {}
                // A copy without a node is waited for only until it stands in the way.
                _ = self.shard.wait_for_copy_news(history.max_seq_no, history.global_checkpoint, PAUSE_MAX), if !assigned => {}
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

    /// Where the copy is.
    fn calls(&self) -> Result<ShardCalls> {
        let state = self.indices.cluster.state();
        let copy = routing_of(&state, &self.key, &self.id);
        let node = copy.and_then(|copy| copy.node).and_then(|node| state.nodes.get(&node).cloned());
        let node = node.ok_or_else(|| Error::NoShardAvailable { reason: format!("the copy [{}] has no node", self.id) })?;
        Ok(self.indices.cluster.peers().shards(&node.transport_address))
    }

    /// Speaks to the copy until something is wrong, or this node no longer has the primary.
    async fn speak(self: &Arc<Self>, spoke: &mut bool) -> Result<()> {
        let calls = self.calls()?;
        let history = self.shard.history();
        let lineage = to_bytes(&history.lineage)?;
        let began_with = self.shard.began_with().filter(|_| self.may_take_over()).map(|began| began.0);
        let request = wire::MatchRequest { copy: Some(self.copy_ref()), lineage, end: history.max_seq_no.0, began_with };
        let matched = self.while_routed(Box::pin(calls.r#match(request, MATCH_LIMIT))).await?;
        let session = SessionId(matched.session);
        let mut sent = SeqNo(matched.last);
        self.shard.track_copy(&self.id, sent);
        self.shard.note_copy(&self.id, sent);
        let mut known_global = SeqNo::NONE;
        let mut known_leases = None;
        let mut reported = false;
        let mut report: Option<oneshot::Receiver<Result<bool>>> = None;
        let mut first = true;
        // When the copy last said that it has everything.
        let mut complete: Option<Instant> = None;
        loop {
            let limit = match (first, &report) {
                (true, _) => Duration::ZERO,
                (false, Some(_)) => REPORT_LOOK,
                (false, None) => IDLE_INTERVAL,
            };
            let (end, global) = self.shard.wait_for_copy_news(sent, known_global, limit).await;
            if let Some(error) = self.shard.failure() {
                return Err(error);
            }
            if self.shard.is_closed() {
                return Ok(());
            }
            first = false;
            let leases_version = self.shard.leases_version();
            let nothing_new = end <= sent && global <= known_global && known_leases == Some(leases_version);
            let asked_lately = complete.is_some_and(|at| clock::now().saturating_duration_since(at) < SIGN_OF_LIFE_INTERVAL);
            if reported && nothing_new && asked_lately {
                continue;
            }
            let operations = if end > sent { self.shard.operations_for_copy(sent.next(), MESSAGE_BYTES).await? } else { Vec::new() };
            let last = operations.last().map_or(sent, |operation| operation.seq_no);
            let leases = match known_leases == Some(leases_version) || planted::is(Bug::LeasesKeptToOneself) {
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
            let answer = self.while_routed(Box::pin(calls.replicate(request, REPLICATE_LIMIT))).await?;
            *spoke = true;
            (sent, known_global, known_leases) = (last, global, Some(leases_version));
            self.shard.note_copy(&self.id, SeqNo(answer.local_checkpoint));
            complete = (answer.local_checkpoint >= sent.0).then(clock::now);
            if let Some(outcome) = report.as_mut().and_then(|report| report.try_recv().ok()) {
                (report, reported) = (None, outcome?);
            }
            if !reported && report.is_none() && self.shard.history().max_seq_no.0 - sent.0 <= NEAR {
                report = Some(self.report_meanwhile(session));
            }
        }
    }

    /// Reports the copy while the stream goes on, because it has to go on for that.
    fn report_meanwhile(self: &Arc<Self>, session: SessionId) -> oneshot::Receiver<Result<bool>> {
        let (tell, told) = oneshot::channel();
        let stream = Arc::clone(self);
        self.indices.tasks.spawn("copy-report", async move {
            // A stream that has ended meanwhile asks no more.
            let _ = tell.send(stream.report(session).await);
        });
        told
    }

    /// A copy that has come near is brought in sync and reported; whether that is done.
    async fn report(&self, session: SessionId) -> Result<bool> {
        let Some(routing) = self.routing() else { return Err(Error::NoShardAvailable { reason: "the copy has no node".into() }) };
        if routing.is_started() && routing.session == Some(session) {
            return Ok(true);
        }
        // First what may take long, while the copy does not count yet.
        let shown = self.show(SeqNo::NONE).await?;
        let counted = self.shard.copies_in_sync().contains(&self.id);
        if !counted && !planted::is(Bug::InSyncUnasked) && !self.shard.bring_in_sync(&self.id, IN_SYNC_WAIT).await {
            return Ok(false);
        }
        // What is refreshed from here on is refreshed on this copy too, because it counts.
        self.show(shown).await?;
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
                // Refused: the set that the cluster knows does not have it, so it must not count here. Without an answer it may
                // have it, and then it must.
                if !counted && matches!(error, Error::IllegalState { .. } | Error::IndexNotFound { .. }) {
                    self.shard.remove_copy(&self.id);
                }
                Err(error)
            }
        }
    }

    /// Has the copy show everything that is committed, which is given back: nobody who searches it may miss what another copy has
    /// shown. Everything up to `shown` it shows already.
    async fn show(&self, shown: SeqNo) -> Result<SeqNo> {
        let committed = self.shard.history().global_checkpoint;
        if committed > shown {
            let request =
                wire::RefreshRequest { index_uuid: self.key.0.to_string(), shard: self.key.1, at_least: committed.0, wait: false };
            let calls = self.calls()?;
            self.while_routed(Box::pin(calls.refresh(request, SHOW_LIMIT))).await?;
        }
        Ok(committed)
    }

    /// A call that is given up when the copy loses its node.
    async fn while_routed<T>(&self, call: impl Future<Output = Result<T>>) -> Result<T> {
        let routed = |state: &ClusterState| routing_of(state, &self.key, &self.id).is_some();
        let lost = || Error::NoShardAvailable { reason: format!("the copy [{}] has lost its node", self.id) };
        self.indices.cluster.while_holds(call, routed, lost).await
    }

    /// Has the cluster agree that the copy no longer counts; whether that is done, or this is the primary no longer.
    async fn fail(&self, error: &Error) -> bool {
        tracing::warn!(shard = %self.shard.shard_id(), copy = %self.id, %error, "a copy is given up");
        let failed = ShardFailed {
            uuid: self.key.0.clone(),
            shard: self.key.1,
            allocation_id: self.id.clone(),
            by: Some(self.claim.clone()),
            reason: error.to_string(),
            in_favour_of: None,
        };
        match self.indices.cluster.submit(&Context::background(ACTION), Command::ShardFailed(failed)).await {
            // The new state ends this stream, and lets go of the copy.
            Ok(_) => true,
            Err(Error::IllegalState { reason }) => {
                tracing::info!(shard = %self.shard.shard_id(), reason, "this node no longer has the primary");
                true
            }
            Err(error) => {
                tracing::warn!(shard = %self.shard.shard_id(), %error, "the failure of a copy could not be agreed on");
                false
            }
        }
    }
}

/// A copy by its name, if it has a node.
fn routing_of(state: &ClusterState, key: &ShardKey, id: &AllocationId) -> Option<ShardRouting> {
    let mut copies = state.copies(&key.0, key.1).iter();
    copies.find(|copy| copy.allocation_id.as_ref() == Some(id) && copy.is_assigned()).cloned()
}

/// The copy's side: finds the last operation that it shares with the primary.
///
/// # Errors
/// The copy is not open here; the primary is not the primary any more; the logs have too little in common, or this one has more of
/// what may have been acknowledged.
#[tandem_common::boxed]
pub async fn match_copy(indices: &IndicesService, _context: &Context, request: wire::MatchRequest) -> Result<wire::MatchResponse> {
    let (key, id, primary_term) = read_ref(request.copy)?;
    let (shard, session) = indices.copy(&key, &id).ok_or_else(|| not_here(&id))?;
    let lineage = serde_json::from_slice(&request.lineage)
        .map_err(|error| Error::illegal_argument(format!("the lineage of a primary cannot be read: {error}")))?;
    shard.activate_replica(primary_term).await?;
    indices.note_replica(&key, &id, primary_term);
    if let Some(began) = request.began_with.filter(|began| shard.has_more_than(primary_term, &lineage, SeqNo(*began))) {
        let detail = format!("this copy goes up to [{}], the log of the primary to [{began}]", shard.history().max_seq_no);
        return Err(Error::HistoryMismatch { seq_no: began, detail });
    }
    let last = shard.match_log(primary_term, &lineage, SeqNo(request.end)).await?;
    Ok(wire::MatchResponse { last: last.0, session: session.0 })
}

/// The copy's side: takes the next operations.
///
/// # Errors
/// The copy is not open here; the primary is not the primary any more; a gap.
#[tandem_common::boxed]
pub async fn append_to_copy(
    indices: &IndicesService,
    context: &Context,
    request: wire::ReplicateRequest,
) -> Result<wire::ReplicateResponse> {
    let (key, id, primary_term) = read_ref(request.copy)?;
    let (shard, _) = indices.copy(&key, &id).ok_or_else(|| not_here(&id))?;
    let mapping_version = request.operations.iter().map(|operation| operation.mapping_version).max();
    if let Some(version) = mapping_version.filter(|version| *version > shard.mapping().version) {
        // The primary has agreed on it before it wrote: it is on its way.
        let newer = |state: &ClusterState| {
            let index = state.index_by_uuid(&key.0)?;
            (index.mapping.version >= version).then(|| Arc::clone(&index.mapping))
        };
        let mapping = indices.cluster.wait_for(context, newer).await;
        shard.set_mapping(mapping.ok_or_else(|| Error::ShardNotReady { reason: format!("mapping version [{version}] has not arrived") })?);
    }
    let count = request.operations.len() as u64;
    let operations = request.operations.into_iter().map(super::history::operations::from_wire).collect();
    let (previous, global) = (SeqNo(request.previous), SeqNo(request.global_checkpoint));
    let progress = shard.append_as_replica(primary_term, previous, operations, global, context.deadline).await?;
    if count > 0 && routing_of(&indices.cluster.state(), &key, &id).is_some_and(|copy| !copy.is_started()) {
        indices.note_recovered(&key, count);
    }
    // Only now is it known that the sender is the primary.
    if let Some(leases) = &request.leases {
        let leases = serde_json::from_slice(leases)
            .map_err(|error| Error::illegal_argument(format!("the leases of a primary cannot be read: {error}")))?;
        shard.replace_leases(leases).await?;
    }
    Ok(wire::ReplicateResponse { local_checkpoint: progress.local_checkpoint.0, refreshed_checkpoint: progress.refreshed_checkpoint.0 })
}

fn read_ref(copy: Option<wire::CopyRef>) -> Result<(ShardKey, AllocationId, PrimaryTerm)> {
    let copy = copy.ok_or_else(|| Error::illegal_argument("the copy is missing"))?;
    Ok(((tandem_common::IndexUuid(copy.index_uuid), copy.shard), AllocationId(copy.allocation_id), PrimaryTerm(copy.primary_term)))
}

fn not_here(id: &AllocationId) -> Error {
    Error::ShardNotReady { reason: format!("the copy [{id}] is not open here") }
}
