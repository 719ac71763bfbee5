//! The loop that reconciles the local shard copies with the cluster state.
//!
//! A new cluster state or a finished step wakes the loop. It compares the desired copies with the actual ones, and the pure function
//! `next_step` picks the next step for each. Changed indices are checked at once, and all indices only once a second: a node may have
//! thousands of copies, and one of them is nearly always changing. While nothing changes and no copy fails, even that pass is rare.
//!
//! Each step runs in its own task. Meanwhile its slot is busy and gets no other step. Steps are idempotent: reports carry the allocation id
//! and the session, and activation is keyed by primary term. This order makes a restart safe: open the store, report it, and activate it
//! only under the term that results from the report.

use super::delay::{self, Limits};
use super::history::leases;
use super::{IndicesService, Role, ShardKey, Slot, copies, recovery, slots_of};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::{clock, fs};
use tandem_common::tasks::CancellationToken;
use tandem_common::{
    Action, AllocationId, Context, Error, HistoryId, IndexUuid, PrimaryTerm, Result, SessionId, ShardId, Tasks, log, planted,
};
use tandem_shard::{IncomingFiles, IndexShard, OpenShard};
use tandem_state::alter::final_name;
use tandem_state::command::{Command, ShardFailed, ShardRefused, ShardStarted};
use tandem_state::{ClusterState, CopyState, IndexMetadata, IndexOrigin, IndexState, UnassignedReason};

/// The minimum number of replayed operations that makes a flush worth its fsyncs.
const REPLAYED_MAX: u64 = 5_000;
/// The interval between passes over all copies.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);
/// The same interval if nothing has changed since the last such pass. Only time makes a step due then, as for an abandoned retention lease.
const IDLE_LOOK_INTERVAL: Duration = Duration::from_secs(30);
/// How long another node must seem to have room before a primary on a full disk gives way. An idle node probes its disk only every 5 s, and
/// its report may have to wait for an election.
const ROOM_EVIDENCE_WAIT: Duration = Duration::from_secs(15);
const ACTION: Action = Action("internal:cluster/shard/started");

/// The copies that a reconcile pass covers.
pub(crate) enum Scope {
    /// Every copy.
    All,
    /// The copies of some indices.
    Indices(BTreeSet<IndexUuid>),
}

impl Scope {
    pub(crate) fn has(&self, index: &IndexUuid) -> bool {
        match self {
            Scope::All => true,
            Scope::Indices(indices) => indices.contains(index),
        }
    }

    /// Returns the slots that it covers, without visiting the others.
    pub(crate) fn slots<'a>(&'a self, slots: &'a BTreeMap<ShardKey, Slot>) -> Vec<(&'a ShardKey, &'a Slot)> {
        match self {
            Scope::All => slots.iter().collect(),
            Scope::Indices(uuids) => slots_of(slots, uuids).collect(),
        }
    }

    fn indices<'a>(&self, state: &'a ClusterState) -> Vec<&'a Arc<IndexMetadata>> {
        match self {
            Scope::All => state.indices.values().collect(),
            Scope::Indices(uuids) => {
                uuids.iter().filter(|uuid| state.routing.contains_key(uuid)).filter_map(|uuid| state.index_by_uuid(uuid)).collect()
            }
        }
    }
}

/// A copy that should be on this node.
#[derive(Clone, Debug)]
struct Desired {
    index: Arc<IndexMetadata>,
    shard: u32,
    allocation_id: AllocationId,
    /// The session (one opening of the store) that was reported as started, if any.
    session: Option<SessionId>,
    role: Role,
    /// The other copies that are in sync.
    others_in_sync: BTreeSet<AllocationId>,
    /// Whether an operator has allocated it as an empty primary.
    forced_empty: bool,
    /// The limits that delayed replication puts on this copy.
    limits: Limits,
}

/// What a copy needs next.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Step {
    Nothing,
    /// Open, create or copy its store.
    Open,
    /// Tell the cluster that the store is open.
    Report,
    /// Serve under this term.
    Activate {
        primary_term: PrimaryTerm,
        role: Role,
        /// The history that the shard has in the cluster state.
        history: HistoryId,
    },
    /// Close its store.
    Close,
    /// Close a copy that failed while serving, and report the failure.
    Fail,
}

/// The fields of a slot that `next_step` needs.
struct SlotView<'a> {
    allocation_id: &'a AllocationId,
    session: SessionId,
    open: bool,
    active: Option<(PrimaryTerm, Role)>,
    failed: bool,
    must_reopen: bool,
}

/// Decides the next step of a copy. Pure.
fn next_step(desired: Option<&Desired>, slot: Option<&SlotView<'_>>) -> Step {
    let (desired, slot) = match (desired, slot) {
        (None, None) => return Step::Nothing,
        (None, Some(_)) => return Step::Close,
        (Some(_), None) => return Step::Open,
        (Some(desired), Some(slot)) => (desired, slot),
    };
    if desired.allocation_id != *slot.allocation_id {
        return Step::Close;
    }
    if slot.must_reopen {
        return Step::Close;
    }
    if !slot.open {
        return Step::Open;
    }
    if slot.failed {
        return Step::Fail;
    }
    let role = desired.role;
    // A replica is reported by its primary, once it is in sync.
    if role.is_primary() && desired.session != Some(slot.session) {
        return Step::Report;
    }
    let Some(shard) = desired.index.shards.get(desired.shard as usize) else { return Step::Nothing };
    match slot.active {
        Some((primary_term, active)) if primary_term >= shard.primary_term && active == role => Step::Nothing,
        _ => Step::Activate { primary_term: shard.primary_term, role, history: shard.history.clone() },
    }
}

/// Starts the loop.
pub fn start(indices: &Arc<IndicesService>, tasks: &Tasks) {
    let indices = Arc::clone(indices);
    tasks.spawn("reconcile-shards", async move {
        let mut states = indices.cluster.watch();
        let mut changes = indices.changes.subscribe();
        let mut before: Option<Arc<ClusterState>> = None;
        let (mut looked, mut seen) = (clock::now(), None);
        let mut deleted = BTreeSet::new();
        if let Err(error) = indices.find_set_aside().await {
            log::warn!(%error, "the data that restores have replaced was not found");
        }
        loop {
            let state = states.borrow_and_update().clone();
            let present = Some((state.version, *changes.borrow_and_update(), indices.events().failures()));
            let mut touched = std::mem::take(&mut *indices.touched.lock());
            if let Some(before) = before.as_ref().filter(|before| !Arc::ptr_eq(&state, before)) {
                let changed = state.changed_since(before);
                deleted.extend(changed.iter().filter(|uuid| !state.routing.contains_key(uuid)).cloned());
                touched.extend(changed);
                touched.extend(delay::changed_since(&state, before));
            }
            let now = clock::now();
            let interval = if present == seen { IDLE_LOOK_INTERVAL } else { LOOK_INTERVAL };
            let scope = match before.filter(|_| now.saturating_duration_since(looked) < interval) {
                Some(_) => Scope::Indices(touched),
                None => {
                    (looked, seen) = (now, present);
                    Scope::All
                }
            };
            if !matches!(&scope, Scope::Indices(touched) if touched.is_empty()) {
                reconcile(&indices, &state, &scope);
                copies::reconcile(&indices, &state, &scope);
            }
            deleted.retain(|uuid| !remove_deleted(&indices, uuid));
            indices.remove_replaced(&state);
            before = Some(state);
            indices.deltas.expire();
            indices.pinned.expire();
            indices.searchers.expire();
            indices.release_branch_points();
            tokio::select! {
                changed = states.changed() => if changed.is_err() { return },
                changed = changes.changed() => if changed.is_err() { return },
                // Polling detects a copy that fails while there are no writes.
                () = clock::sleep(LOOK_INTERVAL) => {}
            }
        }
    });
}

/// Removes the folder of a deleted index once none of its stores is open. No step does this for closed or failed copies. Returns whether
/// the removal has started.
fn remove_deleted(indices: &IndicesService, uuid: &IndexUuid) -> bool {
    if indices.slots.lock().range((uuid.clone(), 0)..=(uuid.clone(), u32::MAX)).next().is_some() {
        return false;
    }
    let folder = indices.folder.join(uuid.as_str());
    indices.tasks.spawn("remove-index", async move {
        if let Err(error) = blocking::run_in(Lane::Stores, move || Ok(fs::remove_folder(&folder)?)).await {
            log::warn!(%error, "the data of a deleted index was not removed");
        }
    });
    true
}

fn desired_copies(indices: &IndicesService, cluster: &ClusterState, scope: &Scope) -> BTreeMap<ShardKey, Desired> {
    let me = &indices.cluster.local_node().id;
    let mut desired = BTreeMap::new();
    for index in scope.indices(cluster) {
        let Some(routing) = cluster.routing.get(&index.uuid) else { continue };
        let follows = cluster.replications.get(&index.name).is_some_and(|entry| entry.follows(index));
        for (shard, copies) in (0u32..).zip(&routing.shards) {
            let mine = copies.iter().find(|copy| copy.node.as_ref() == Some(me) && copy.state != CopyState::Unassigned);
            let Some(mine) = mine.filter(|_| cluster.needs_open_stores(index, shard)) else { continue };
            let Some(id) = mine.allocation_id.clone() else { continue };
            let role = match (mine.primary, follows) {
                (false, _) => Role::Replica,
                (true, true) => Role::Follower,
                (true, false) => Role::Primary,
            };
            let mut others_in_sync = index.shards.get(shard as usize).map(|shard| shard.in_sync.clone()).unwrap_or_default();
            others_in_sync.remove(&id);
            let (index, session) = (Arc::clone(index), mine.session);
            let forced_empty = mine.unassigned.as_ref().is_some_and(|why| why.reason == UnassignedReason::ForcedEmptyPrimary);
            let key = (index.uuid.clone(), shard);
            let limits = Limits::of(cluster, &index, shard);
            desired.insert(key, Desired { index, shard, allocation_id: id, session, role, others_in_sync, forced_empty, limits });
        }
    }
    desired
}

fn reconcile(indices: &Arc<IndicesService>, cluster: &ClusterState, scope: &Scope) {
    let desired = desired_copies(indices, cluster, scope);
    let mut slots = indices.slots.lock();
    if indices.closing.load(Ordering::SeqCst) {
        return;
    }
    let here = scope.slots(&slots).into_iter().map(|(key, _)| key);
    let keys: BTreeSet<ShardKey> = desired.keys().chain(here).cloned().collect();
    for key in keys {
        let wanted = desired.get(&key);
        if let Some(slot) = slots.get_mut(&key) {
            slot.index_was_closed |= wanted.is_some_and(|wanted| wanted.index.state == IndexState::Close);
            apply_metadata(slot, wanted);
            if slot.busy {
                if wanted.is_none_or(|wanted| wanted.allocation_id != slot.allocation_id) {
                    slot.cancelled.cancel();
                }
                continue;
            }
        }
        let view = slots.get(&key).map(|slot| SlotView {
            allocation_id: &slot.allocation_id,
            session: slot.session,
            open: slot.shard.is_some(),
            active: slot.active,
            failed: slot.shard.as_ref().is_some_and(|shard| shard.failure().is_some()),
            // The files of analyzers may have changed while the index was closed.
            must_reopen: slot.is_outdated || (slot.index_was_closed && wanted.is_some_and(|wanted| wanted.index.state == IndexState::Open)),
        });
        let step = next_step(wanted, view.as_ref());
        if step == Step::Nothing {
            continue;
        }
        let slot = match (slots.get_mut(&key), wanted) {
            (Some(slot), _) => slot,
            (None, Some(wanted)) => slots.entry(key.clone()).or_insert_with(|| new_slot(wanted)),
            (None, None) => continue,
        };
        slot.busy = true;
        slot.leaving = matches!(step, Step::Close | Step::Fail);
        let replaced = cluster.snapshots.replaced.get(&key.0);
        let replaced_copy = replaced.and_then(|replaced| replaced.copy_on(&indices.cluster.local_node().id, key.1)).cloned();
        let is_unwanted = wanted.is_none() && replaced_copy.is_none() && has_moved(cluster, &key, &slot.allocation_id);
        let gone = cluster.index_by_uuid(&key.0).is_none() || is_unwanted;
        let job = Job {
            indices: Arc::clone(indices),
            key,
            desired: wanted.cloned(),
            shard: slot.shard.clone(),
            session: slot.session,
            cancelled: slot.cancelled.clone(),
            gone,
            replaced_copy,
        };
        indices.tasks.spawn("shard-step", job.run(step));
    }
}

/// Returns whether a copy's data can be deleted: the copy is no longer in sync, and all required copies have started elsewhere.
fn has_moved(cluster: &ClusterState, key: &ShardKey, id: &AllocationId) -> bool {
    let index = cluster.index_by_uuid(&key.0);
    let shard = index.and_then(|index| index.shards.get(key.1 as usize));
    let copies = cluster.copies(&key.0, key.1);
    let counts = shard.is_none_or(|shard| shard.in_sync.contains(id));
    !counts && !copies.is_empty() && copies.iter().all(|copy| copy.is_started() || copy.is_target())
}

fn new_slot(desired: &Desired) -> Slot {
    Slot {
        allocation_id: desired.allocation_id.clone(),
        session: SessionId::random(),
        shard: None,
        active: None,
        busy: false,
        leaving: false,
        cancelled: CancellationToken::new(),
        recovery: Arc::default(),
        given: None,
        index_was_closed: desired.index.state == IndexState::Close,
        is_outdated: false,
        is_cut_back: false,
        lacked_room_to_lead: false,
        created: clock::now(),
        scrubbed_millis: None,
    }
}

/// Applies a new mapping and new settings to an open shard, and then the ceiling of its global checkpoint. The order matters, because the
/// operations that a higher ceiling releases may need the new mapping.
fn apply_metadata(slot: &mut Slot, desired: Option<&Desired>) {
    let (Some(shard), Some(desired)) = (&slot.shard, desired) else { return };
    let same = slot.given.as_ref().is_some_and(|given| Arc::ptr_eq(given, &desired.index));
    if !same {
        if slot.given.as_ref().is_some_and(|given| delay::needs_reopening(given, &desired.index)) {
            slot.is_outdated = true;
            return;
        }
        shard.set_mapping(Arc::clone(&desired.index.mapping));
        shard.set_settings(Arc::clone(&desired.index.settings));
        slot.given = Some(Arc::clone(&desired.index));
    }
    slot.is_cut_back &= desired.limits.pending_cut(shard).is_some();
    shard.set_ceiling(desired.limits.ceiling(shard));
}

/// One step of one copy.
struct Job {
    indices: Arc<IndicesService>,
    key: ShardKey,
    desired: Option<Desired>,
    shard: Option<Arc<IndexShard>>,
    session: SessionId,
    cancelled: CancellationToken,
    gone: bool,
    /// This node's copy of the closed index that a restore is replacing. Its store must outlast the step.
    replaced_copy: Option<AllocationId>,
}

impl Job {
    async fn run(self, step: Step) {
        let outcome = match step {
            Step::Nothing => Ok(()),
            Step::Open => self.open().await,
            Step::Report => self.report().await,
            Step::Activate { primary_term, role, history } => match self.activate(primary_term, role, history).await {
                // A former leader that has handed over for a full disk is not damaged, and follows once there is room.
                Err(Error::DiskFull { .. }) if role == Role::Follower => {
                    clock::sleep(LOOK_INTERVAL).await;
                    Ok(())
                }
                Err(Error::DiskFull { .. }) if role == Role::Primary && self.keeps_serving_searches().await => {
                    clock::sleep(LOOK_INTERVAL).await;
                    Ok(())
                }
                outcome => outcome,
            },
            Step::Close => self.close().await,
            Step::Fail => Err(self.shard.as_ref().and_then(|shard| shard.failure()).unwrap_or_else(|| Error::internal("a copy failed"))),
        };
        if let Err(error) = outcome {
            self.fail(&error).await;
        }
        if let Some(slot) = self.own_slot(&mut self.indices.slots.lock()) {
            slot.busy = false;
        }
        self.indices.changed(&self.key);
    }

    /// Returns this step's slot, matched by session. A failed slot may have been replaced by one that runs its own step, and two steps must
    /// not work in the same folder.
    fn own_slot<'a>(&self, slots: &'a mut BTreeMap<ShardKey, Slot>) -> Option<&'a mut Slot> {
        slots.get_mut(&self.key).filter(|slot| slot.session == self.session)
    }

    /// Whether a copy stays open although its disk is too full to store its term as the primary. It could not be opened again, so it is
    /// failed only if another node has room. A follower is left out, because a retry could take its fork for stored.
    async fn keeps_serving_searches(&self) -> bool {
        if self.indices.active(&self.key).is_none_or(|(_, role, _)| role == Role::Follower) {
            return false;
        }
        if let Some(slot) = self.own_slot(&mut self.indices.slots.lock()) {
            slot.lacked_room_to_lead = true;
        }

        let cluster = &self.indices.cluster;
        let context = Context::background(ACTION).within(ROOM_EVIDENCE_WAIT);
        let are_all_full = |state: &ClusterState| (!state.has_room_beside(&cluster.local_node().id)).then_some(());
        tokio::select! {
            biased;
            () = self.cancelled.cancelled() => true,
            found = cluster.wait_for(&context, are_all_full) => found.is_some(),
        }
    }

    async fn open(&self) -> Result<()> {
        let Some(desired) = &self.desired else { return Ok(()) };
        // A move is not cancelled, or it could still happen under the next step.
        match &self.replaced_copy {
            Some(copy) => self.indices.set_aside(&self.key, copy).await?,
            None => self.indices.take_back(&self.key, &desired.allocation_id).await?,
        }

        let shard = tokio::select! {
            biased;
            () = self.cancelled.cancelled() => return Ok(()),
            opened = open_store(&self.indices, &self.key, desired) => opened?,
        };
        let mut slots = self.indices.slots.lock();
        if let Some(slot) = self.own_slot(&mut slots) {
            slot.shard = Some(shard);
            slot.given = Some(Arc::clone(&desired.index));
        }
        Ok(())
    }

    async fn report(&self) -> Result<()> {
        let Some(desired) = &self.desired else { return Ok(()) };
        let started = ShardStarted {
            uuid: self.key.0.clone(),
            shard: self.key.1,
            allocation_id: desired.allocation_id.clone(),
            session: self.session,
            by: None,
        };
        match self.indices.cluster.submit(&Context::background(ACTION), Command::ShardStarted(started)).await {
            // The cluster no longer expects this copy: the next state says what to do.
            Err(Error::IllegalState { reason }) => {
                log::info!(index = desired.index.name, shard = self.key.1, reason, "a report was refused");
                Ok(())
            }
            other => other.map(|_| ()),
        }
    }

    async fn activate(&self, primary_term: PrimaryTerm, role: Role, history: HistoryId) -> Result<()> {
        let (Some(shard), Some(desired)) = (&self.shard, &self.desired) else { return Ok(()) };
        let others = &desired.others_in_sync;
        match role {
            Role::Replica => shard.activate_replica(primary_term).await?,
            Role::Follower => {
                planted!(CeilingForgotten, shard.set_ceiling(None));
                if !self.follow_fork(shard, desired).await? {
                    return Ok(());
                }
                shard.activate_follower(primary_term, others).await?;
            }
            // A new history means that a follower is being promoted and opens for writes.
            Role::Primary if shard.history().history != history => {
                if !self.cut_back(shard, desired, primary_term).await? {
                    return Ok(());
                }
                self.follow_first(shard, primary_term, others).await?;
                match shard.open_for_writes(history, primary_term, others).await {
                    Err(error @ Error::Timeout { .. }) => {
                        log::warn!(shard = %self.name(), %error, "a shard does not open for writes yet");
                        return Ok(());
                    }
                    opened => opened?,
                }
                leases::retain_from_fork(&self.indices, &desired.index, shard);
            }
            Role::Primary => shard.activate_primary(primary_term, others).await?,
        }
        if let Some(slot) = self.own_slot(&mut self.indices.slots.lock()) {
            slot.active = Some((primary_term, role));
        }
        log::debug!(shard = %self.name(), primary_term = primary_term.0, ?role, "shard is active");
        self.flush_after_replay(shard);
        Ok(())
    }

    /// After a promotion to an earlier moment, saves the operations above that moment to a file and truncates them. Only then do the
    /// streams to the replicas start. Returns `false` if the step has to be retried.
    async fn cut_back(&self, shard: &IndexShard, desired: &Desired, primary_term: PrimaryTerm) -> Result<bool> {
        let Some(seq_no) = desired.limits.pending_cut(shard) else { return Ok(true) };
        let file = self.indices.cut_file(&desired.index, desired.shard, &desired.limits);
        match shard.cut_back(seq_no, file).await {
            // The translog is unchanged, so retry. Failing the copy would not fix the disk.
            Err(error) if shard.failure().is_none() && !shard.is_closed() => {
                log::warn!(shard = %self.name(), %error, "a shard does not open for writes before its later operations are saved");
                clock::sleep(LOOK_INTERVAL).await;
                return Ok(false);
            }
            cut => cut?,
        }
        shard.activate_follower(primary_term, &desired.others_in_sync).await?;
        if let Some(slot) = self.own_slot(&mut self.indices.slots.lock()) {
            slot.is_cut_back = true;
        }
        self.indices.changed(&self.key);
        Ok(true)
    }

    /// Moves a delayed follower into the history of a leader that has forked. Returns `false` if the step has to be retried.
    async fn follow_fork(&self, shard: &IndexShard, desired: &Desired) -> Result<bool> {
        let Some(fork) = desired.limits.pending_fork(shard) else { return Ok(true) };
        // The streams to the replicas must not start before the activation, which forgets what they have reported.
        if let Some(slot) = self.own_slot(&mut self.indices.slots.lock()) {
            slot.active = None;
        }
        self.indices.changed(&self.key);
        let file = self.indices.cut_file(&desired.index, desired.shard, &desired.limits);
        match shard.follow_fork(&delay::lineage_of(fork), fork.seq_no, file).await {
            // This copy has applied more than the primary that planned the step. Its shard task will ask for a delta resync.
            Err(Error::HistoryMismatch { .. }) => Ok(true),
            Err(error) if shard.failure().is_none() && !shard.is_closed() => {
                log::warn!(shard = %self.name(), %error, "a shard does not follow a fork before its later operations are saved");
                clock::sleep(LOOK_INTERVAL).await;
                Ok(false)
            }
            followed => followed.map(|()| true),
        }
    }

    /// Activates the copy as a follower primary before its promotion. The fork waits for the replicas, and only an active primary streams
    /// to them, so a former replica or a newly opened copy needs this step. The slot keeps its previous term, so that the copy does not yet
    /// appear open for writes.
    async fn follow_first(&self, shard: &IndexShard, primary_term: PrimaryTerm, others: &BTreeSet<AllocationId>) -> Result<()> {
        let before = self.own_slot(&mut self.indices.slots.lock()).and_then(|slot| slot.active);
        if matches!(before, Some((_, Role::Follower))) {
            return Ok(());
        }
        shard.activate_follower(primary_term, others).await?;
        if let Some(slot) = self.own_slot(&mut self.indices.slots.lock()) {
            slot.active = Some((before.map_or(PrimaryTerm(0), |(primary_term, _)| primary_term), Role::Follower));
        }
        self.indices.changed(&self.key);
        Ok(())
    }

    /// Flushes after a long translog replay, so that the next crash does not repeat the replay.
    fn flush_after_replay(&self, shard: &Arc<IndexShard>) {
        if shard.stats().translog_operations < REPLAYED_MAX {
            return;
        }
        let shard = Arc::clone(shard);
        self.indices.tasks.spawn("flush-after-replay", async move {
            if let Err(error) = shard.flush().await {
                log::warn!(shard = %shard.shard_id(), %error, "flush after a replay failed");
            }
        });
    }

    async fn close(&self) -> Result<()> {
        if let Some(slot) = self.own_slot(&mut self.indices.slots.lock()) {
            slot.active = None;
        }
        if let Some(shard) = &self.shard {
            shard.close().await?;
        }
        if self.gone {
            let shard_folder = self.indices.shard_folder(&self.key);
            let index_folder = self.indices.folder.join(self.key.0.as_str());
            blocking::run_in(Lane::Stores, move || {
                fs::remove_folder(&shard_folder)?;
                if fs::list(&index_folder)?.is_empty() {
                    fs::remove_folder(&index_folder)?;
                }
                Ok(())
            })
            .await?;
        }
        let mut slots = self.indices.slots.lock();
        if self.own_slot(&mut slots).is_some() {
            slots.remove(&self.key);
        }
        Ok(())
    }

    async fn fail(&self, error: &Error) {
        let desired = self.desired.as_ref();
        let reported = desired.map(|desired| (desired.index.name.as_str(), &desired.allocation_id));
        fail_copy(&self.indices, &self.key, reported, error).await;
    }

    fn name(&self) -> String {
        let index = self.desired.as_ref().map_or_else(|| self.key.0.to_string(), |desired| desired.index.name.clone());
        format!("[{index}][{}]", self.key.1)
    }
}

/// Closes a failed copy and, if the cluster still expects it, reports the failure. `reported` is its index name and allocation id.
pub(crate) async fn fail_copy(indices: &IndicesService, key: &ShardKey, reported: Option<(&str, &AllocationId)>, error: &Error) {
    let name = format!("[{}][{}]", reported.map_or(key.0.as_str(), |(index, _)| index), key.1);
    let shortage = indices.recovery_progress(key).and_then(|progress| progress.shortage());
    if shortage.is_some() {
        log::warn!(shard = name, %error, "shard copy refused");
    } else {
        log::error!(shard = name, %error, "shard copy failed");
    }
    // Keep the slot until the copy is closed and reported, so that nothing else opens its store.
    let held = indices.slots.lock().get_mut(key).map(|slot| {
        (slot.busy, slot.leaving, slot.active) = (true, true, None);
        (slot.session, slot.shard.clone())
    });
    if let Some((_, Some(shard))) = &held
        && let Err(error) = shard.close().await
    {
        log::warn!(shard = name, %error, "a failed copy did not close cleanly");
    }
    if let Some((_, allocation_id)) = reported {
        let (uuid, shard) = key.clone();
        let allocation_id = allocation_id.clone();
        let report = match shortage {
            Some(shortage) => Command::ShardRefused(Box::new(ShardRefused { uuid, shard, allocation_id, shortage })),
            None => {
                Command::ShardFailed(ShardFailed { uuid, shard, allocation_id, by: None, reason: error.to_string(), in_favour_of: None })
            }
        };
        if let Err(error) = indices.cluster.submit(&Context::background(ACTION), report).await {
            log::warn!(shard = name, %error, "a failed copy could not be reported");
        }
    }
    if let Some((session, _)) = held {
        let mut slots = indices.slots.lock();
        if slots.get(key).is_some_and(|slot| slot.session == session) {
            slots.remove(key);
        }
        drop(slots);
        indices.changed(key);
    }
}

/// Returns the parameters for opening the store of a local copy.
pub(crate) fn open_shard(indices: &IndicesService, key: &ShardKey, index: &IndexMetadata) -> Result<OpenShard> {
    Ok(OpenShard {
        shard: ShardId { index: final_name(&index.name).to_owned(), ..index.shard_id(key.1) },
        path: indices.shard_folder(key),
        mapping: Arc::clone(&index.mapping),
        analysis: indices.analyzers.of(index)?,
        settings: Arc::clone(&index.settings),
        tasks: indices.tasks.clone(),
        buffer: indices.buffer.clone(),
        ceiling: Limits::of(&indices.cluster.state(), index, key.1).at_opening(),
    })
}

async fn open_store(indices: &IndicesService, key: &ShardKey, desired: &Desired) -> Result<Arc<IndexShard>> {
    let index = &desired.index;
    let shard = index.shards.get(key.1 as usize).ok_or_else(|| Error::internal("a shard without metadata"))?;
    // The delay may have ended since `index` was read. Keep the ceiling then, because that mapping is too old for the held operations.
    let open = || open_shard(indices, key, index).map(|open| OpenShard { ceiling: open.ceiling.or(desired.limits.at_opening()), ..open });
    // An in-sync copy is never recreated, even if its data is missing: that would lose acknowledged writes.
    if shard.in_sync.contains(&desired.allocation_id) {
        return IndexShard::open(open()?).await;
    }
    let progress = indices.recovery_progress(key).unwrap_or_default();
    progress.arrives_on(&indices.room);
    if desired.role == Role::Replica {
        let replica = recovery::peer::Replica {
            index,
            shard: key.1,
            allocation_id: &desired.allocation_id,
            open: &open,
            progress: &progress,
            pace: &indices.pace,
            saved: indices.saved_file(&index.name, key.1),
            cut_file: indices.cut_file(index, key.1, &desired.limits),
        };
        return recovery::peer::recover(&indices.cluster, &replica).await;
    }
    let leftover = indices.shard_folder(key);
    // A copy of files goes on from what had arrived before a restart.
    let copies_files = matches!(index.origin, IndexOrigin::Leader { .. } | IndexOrigin::Snapshot(_));
    let clear = move || if copies_files { IncomingFiles::clear_store(&leftover) } else { Ok(fs::remove_folder(&leftover)?) };
    blocking::run_in(Lane::Stores, clear).await?;
    match &index.origin {
        IndexOrigin::Snapshot(source) if !desired.forced_empty => {
            progress.comes_from(&index.origin);
            Box::pin(recovery::restore::fill(indices, source, open()?, shard, &progress)).await
        }
        IndexOrigin::Resize { uuid, .. } if !desired.forced_empty => {
            progress.comes_from(&index.origin);
            recovery::resize::fill(indices, key, index, uuid, &open).await
        }
        IndexOrigin::Branch { .. } if !desired.forced_empty => recovery::branch::fill(indices, index, key.1, open()?).await,
        IndexOrigin::Empty | IndexOrigin::Snapshot(_) | IndexOrigin::Resize { .. } | IndexOrigin::Branch { .. } => {
            IndexShard::create(open()?, shard.history.clone()).await
        }
        // Its shard task makes the first copy.
        IndexOrigin::Leader { .. } if indices.cluster.state().follows_with_own_history(&index.name) => {
            IndexShard::create(open()?, shard.history.clone()).await
        }
        IndexOrigin::Leader { alias, index: leader, uuid } => {
            let source = recovery::bootstrap::Source { alias, index: leader, uuid, follower: index, shard: key.1 };
            recovery::bootstrap::copy(&indices.cluster, &indices.remotes, &source, &open, (&progress, &indices.pace)).await
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;
    use tandem_state::ShardMetadata;

    fn desired(primary_term: u64, session: Option<u64>, role: Role) -> Desired {
        let shard = ShardMetadata { primary_term: PrimaryTerm(primary_term), in_sync: BTreeSet::new(), history: HistoryId("h".into()) };
        let index = IndexMetadata {
            name: "i".into(),
            uuid: IndexUuid("u".into()),
            creation_date: 0,
            state: IndexState::Open,
            settings: Arc::default(),
            settings_version: 1,
            mapping: Arc::default(),
            aliases: BTreeMap::new(),
            aliases_version: 1,
            origin: IndexOrigin::Empty,
            shards: vec![shard],
            rollover_info: BTreeMap::new(),
            own_filters: Vec::new(),
            shared_settings: Default::default(),
            overridden_values: Default::default(),
            stays_replicated: false,
        };
        let (index, allocation_id, session) = (Arc::new(index), AllocationId("a".into()), session.map(SessionId));
        Desired {
            index,
            shard: 0,
            allocation_id,
            session,
            role,
            others_in_sync: BTreeSet::new(),
            forced_empty: false,
            limits: Limits::default(),
        }
    }

    fn activate(primary_term: u64, role: Role) -> Step {
        Step::Activate { primary_term: PrimaryTerm(primary_term), role, history: HistoryId("h".into()) }
    }

    #[test]
    fn a_copy_goes_from_open_to_reported_to_active_and_never_skips_a_step() {
        let id = AllocationId("a".into());
        let slot = |open, active| SlotView { allocation_id: &id, session: SessionId(7), open, active, failed: false, must_reopen: false };
        let primary = |primary_term| Some((PrimaryTerm(primary_term), Role::Primary));
        let cases = [
            (Some(desired(1, None, Role::Primary)), None, Step::Open),
            (Some(desired(1, None, Role::Primary)), Some(slot(false, None)), Step::Open),
            (Some(desired(1, None, Role::Primary)), Some(slot(true, None)), Step::Report),
            (Some(desired(1, Some(6), Role::Primary)), Some(slot(true, None)), Step::Report),
            (Some(desired(1, Some(7), Role::Primary)), Some(slot(true, None)), activate(1, Role::Primary)),
            (Some(desired(1, Some(7), Role::Primary)), Some(slot(true, primary(1))), Step::Nothing),
            (Some(desired(2, Some(7), Role::Primary)), Some(slot(true, primary(1))), activate(2, Role::Primary)),
            (Some(desired(1, Some(7), Role::Follower)), Some(slot(true, None)), activate(1, Role::Follower)),
            (
                Some(desired(9, Some(7), Role::Primary)),
                Some(slot(true, Some((PrimaryTerm(1), Role::Follower)))),
                activate(9, Role::Primary),
            ),
            (Some(desired(3, None, Role::Replica)), Some(slot(true, None)), activate(3, Role::Replica)),
            (Some(desired(3, Some(7), Role::Replica)), Some(slot(true, Some((PrimaryTerm(3), Role::Replica)))), Step::Nothing),
            (Some(desired(4, Some(7), Role::Primary)), Some(slot(true, Some((PrimaryTerm(3), Role::Replica)))), activate(4, Role::Primary)),
            (Some(desired(4, None, Role::Primary)), Some(slot(true, Some((PrimaryTerm(3), Role::Replica)))), Step::Report),
            (None, Some(slot(true, primary(1))), Step::Close),
            (Some(desired(1, None, Role::Primary)), Some(SlotView { must_reopen: true, ..slot(true, primary(1)) }), Step::Close),
            (None, None, Step::Nothing),
        ];
        for (number, (desired, slot, expected)) in cases.into_iter().enumerate() {
            assert_eq!(next_step(desired.as_ref(), slot.as_ref()), expected, "case {number}");
        }
    }

    #[test]
    fn the_data_of_another_copy_is_closed_first() {
        let other = AllocationId("b".into());
        let slot = SlotView { allocation_id: &other, session: SessionId(7), open: true, active: None, failed: false, must_reopen: false };
        assert_eq!(next_step(Some(&desired(1, Some(7), Role::Primary)), Some(&slot)), Step::Close);
    }
}
