//! Carries out one step for a shard copy: opens, reports, activates, closes or fails it.

use super::LOOK_INTERVAL;
use super::step::{Desired, Step};
use crate::delay::{self, Limits};
use crate::history::leases;
use crate::{IndicesService, Role, ShardKey, Slot, recovery};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::{clock, fs};
use tandem_common::tasks::CancellationToken;
use tandem_common::{
    Action, AllocationId, Context, Error, HistoryId, PrimaryTerm, Result, SessionId, ShardId, log,
    planted,
};
use tandem_shard::{IncomingFiles, IndexShard, OpenShard};
use tandem_state::alter::final_name;
use tandem_state::command::{Command, ShardFailed, ShardRefused, ShardStarted};
use tandem_state::{ClusterState, IndexMetadata, IndexOrigin};

/// The minimum number of replayed operations that makes a flush worth its fsyncs.
const REPLAYED_MAX: u64 = 5_000;
/// How long another node must seem to have room before a primary on a full disk gives way. An idle
/// node probes its disk only every 5 s, and its report may have to wait for an election.
const ROOM_EVIDENCE_WAIT: Duration = Duration::from_secs(15);
const ACTION: Action = Action("internal:cluster/shard/started");

/// One step of one copy.
pub(super) struct Job {
    pub(super) indices: Arc<IndicesService>,
    pub(super) key: ShardKey,
    pub(super) desired: Option<Desired>,
    pub(super) shard: Option<Arc<IndexShard>>,
    pub(super) session: SessionId,
    pub(super) cancelled: CancellationToken,
    pub(super) gone: bool,
    /// This node's copy of the closed index that a restore is replacing. Its store must outlast the
    /// step.
    pub(super) replaced_copy: Option<AllocationId>,
}

impl Job {
    pub(super) async fn run(self, step: Step) {
        let outcome = match step {
            Step::Nothing => Ok(()),
            Step::Open => self.open().await,
            Step::Report => self.report().await,
            Step::Activate {
                primary_term,
                role,
                history,
            } => match self.activate(primary_term, role, history).await {
                // A former leader that has handed over for a full disk is not damaged, and follows
                // once there is room.
                Err(Error::DiskFull { .. }) if role == Role::Follower => {
                    clock::sleep(LOOK_INTERVAL).await;
                    Ok(())
                }
                Err(Error::DiskFull { .. })
                    if role == Role::Primary && self.keeps_serving_searches().await =>
                {
                    clock::sleep(LOOK_INTERVAL).await;
                    Ok(())
                }
                outcome => outcome,
            },
            Step::Close => self.close().await,
            Step::Fail => Err(self
                .shard
                .as_ref()
                .and_then(|shard| shard.failure())
                .unwrap_or_else(|| Error::internal("a copy failed"))),
        };
        if let Err(error) = outcome {
            self.fail(&error).await;
        }
        if let Some(slot) = self.own_slot(&mut self.indices.slots.lock()) {
            slot.busy = false;
        }
        self.indices.changed(&self.key);
    }

    /// Returns this step's slot, matched by session. A failed slot may have been replaced by one
    /// that runs its own step, and two steps must not work in the same folder.
    fn own_slot<'a>(&self, slots: &'a mut BTreeMap<ShardKey, Slot>) -> Option<&'a mut Slot> {
        slots
            .get_mut(&self.key)
            .filter(|slot| slot.session == self.session)
    }

    /// Whether a copy stays open although its disk is too full to store its term as the primary. It
    /// could not be opened again, so it is failed only if another node has room. A follower is left
    /// out, because a retry could take its fork for stored.
    async fn keeps_serving_searches(&self) -> bool {
        if self
            .indices
            .active(&self.key)
            .is_none_or(|(_, role, _)| role == Role::Follower)
        {
            return false;
        }
        if let Some(slot) = self.own_slot(&mut self.indices.slots.lock()) {
            slot.lacked_room_to_lead = true;
        }

        let cluster = &self.indices.cluster;
        let context = Context::background(ACTION).within(ROOM_EVIDENCE_WAIT);
        let are_all_full =
            |state: &ClusterState| (!state.has_room_beside(&cluster.local_node().id)).then_some(());
        tokio::select! {
            biased;
            () = self.cancelled.cancelled() => true,
            found = cluster.wait_for(&context, are_all_full) => found.is_some(),
        }
    }

    async fn open(&self) -> Result<()> {
        let Some(desired) = &self.desired else {
            return Ok(());
        };
        // A move is not cancelled, or it could still happen under the next step.
        match &self.replaced_copy {
            Some(copy) => self.indices.set_aside(&self.key, copy).await?,
            None => {
                self.indices
                    .take_back(&self.key, &desired.allocation_id)
                    .await?
            }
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
        let Some(desired) = &self.desired else {
            return Ok(());
        };
        let started = ShardStarted {
            uuid: self.key.0.clone(),
            shard: self.key.1,
            allocation_id: desired.allocation_id.clone(),
            session: self.session,
            by: None,
        };
        match self
            .indices
            .cluster
            .submit(&Context::background(ACTION), Command::ShardStarted(started))
            .await
        {
            // The cluster no longer expects this copy: the next state says what to do.
            Err(Error::IllegalState { reason }) => {
                log::info!(
                    index = desired.index.name,
                    shard = self.key.1,
                    reason,
                    "a report was refused"
                );
                Ok(())
            }
            other => other.map(|_| ()),
        }
    }

    async fn activate(
        &self,
        primary_term: PrimaryTerm,
        role: Role,
        history: HistoryId,
    ) -> Result<()> {
        let (Some(shard), Some(desired)) = (&self.shard, &self.desired) else {
            return Ok(());
        };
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

    /// After a promotion to an earlier moment, saves the operations above that moment to a file and
    /// truncates them. Only then do the streams to the replicas start. Returns `false` if the step
    /// has to be retried.
    async fn cut_back(
        &self,
        shard: &IndexShard,
        desired: &Desired,
        primary_term: PrimaryTerm,
    ) -> Result<bool> {
        let Some(seq_no) = desired.limits.pending_cut(shard) else {
            return Ok(true);
        };
        let file = self
            .indices
            .cut_file(&desired.index, desired.shard, &desired.limits);
        match shard.cut_back(seq_no, file).await {
            // The translog is unchanged, so retry. Failing the copy would not fix the disk.
            Err(error) if shard.failure().is_none() && !shard.is_closed() => {
                log::warn!(shard = %self.name(), %error, "a shard does not open for writes before its later operations are saved");
                clock::sleep(LOOK_INTERVAL).await;
                return Ok(false);
            }
            cut => cut?,
        }
        shard
            .activate_follower(primary_term, &desired.others_in_sync)
            .await?;
        if let Some(slot) = self.own_slot(&mut self.indices.slots.lock()) {
            slot.is_cut_back = true;
        }
        self.indices.changed(&self.key);
        Ok(true)
    }

    /// Moves a delayed follower into the history of a leader that has forked. Returns `false` if
    /// the step has to be retried.
    async fn follow_fork(&self, shard: &IndexShard, desired: &Desired) -> Result<bool> {
        let Some(fork) = desired.limits.pending_fork(shard) else {
            return Ok(true);
        };
        // The streams to the replicas must not start before the activation, which forgets what they
        // have reported.
        if let Some(slot) = self.own_slot(&mut self.indices.slots.lock()) {
            slot.active = None;
        }
        self.indices.changed(&self.key);
        let file = self
            .indices
            .cut_file(&desired.index, desired.shard, &desired.limits);
        match shard
            .follow_fork(&delay::lineage_of(fork), fork.seq_no, file)
            .await
        {
            // This copy has applied more than the primary that planned the step. Its shard task
            // will ask for a delta resync.
            Err(Error::HistoryMismatch { .. }) => Ok(true),
            Err(error) if shard.failure().is_none() && !shard.is_closed() => {
                log::warn!(shard = %self.name(), %error, "a shard does not follow a fork before its later operations are saved");
                clock::sleep(LOOK_INTERVAL).await;
                Ok(false)
            }
            followed => followed.map(|()| true),
        }
    }

    /// Activates the copy as a follower primary before its promotion. The fork waits for the
    /// replicas, and only an active primary streams to them, so a former replica or a newly opened
    /// copy needs this step. The slot keeps its previous term, so that the copy does not yet appear
    /// open for writes.
    async fn follow_first(
        &self,
        shard: &IndexShard,
        primary_term: PrimaryTerm,
        others: &BTreeSet<AllocationId>,
    ) -> Result<()> {
        let before = self
            .own_slot(&mut self.indices.slots.lock())
            .and_then(|slot| slot.active);
        if matches!(before, Some((_, Role::Follower))) {
            return Ok(());
        }
        shard.activate_follower(primary_term, others).await?;
        if let Some(slot) = self.own_slot(&mut self.indices.slots.lock()) {
            slot.active = Some((
                before.map_or(PrimaryTerm(0), |(primary_term, _)| primary_term),
                Role::Follower,
            ));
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
        let index = self.desired.as_ref().map_or_else(
            || self.key.0.to_string(),
            |desired| desired.index.name.clone(),
        );
        format!("[{index}][{}]", self.key.1)
    }
}

/// Closes a failed copy and, if the cluster still expects it, reports the failure. `reported` is
/// its index name and allocation id.
pub(crate) async fn fail_copy(
    indices: &IndicesService,
    key: &ShardKey,
    reported: Option<(&str, &AllocationId)>,
    error: &Error,
) {
    let name = format!(
        "[{}][{}]",
        reported.map_or(key.0.as_str(), |(index, _)| index),
        key.1
    );
    let shortage = indices
        .recovery_progress(key)
        .and_then(|progress| progress.shortage());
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
            Some(shortage) => Command::ShardRefused(Box::new(ShardRefused {
                uuid,
                shard,
                allocation_id,
                shortage,
            })),
            None => Command::ShardFailed(ShardFailed {
                uuid,
                shard,
                allocation_id,
                by: None,
                reason: error.to_string(),
                in_favour_of: None,
            }),
        };
        if let Err(error) = indices
            .cluster
            .submit(&Context::background(ACTION), report)
            .await
        {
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
pub(crate) fn open_shard(
    indices: &IndicesService,
    key: &ShardKey,
    index: &IndexMetadata,
) -> Result<OpenShard> {
    Ok(OpenShard {
        shard: ShardId {
            index: final_name(&index.name).to_owned(),
            ..index.shard_id(key.1)
        },
        path: indices.shard_folder(key),
        mapping: Arc::clone(&index.mapping),
        analysis: indices.analyzers.of(index)?,
        settings: Arc::clone(&index.settings),
        tasks: indices.tasks.clone(),
        buffer: indices.buffer.clone(),
        ceiling: Limits::of(&indices.cluster.state(), index, key.1).at_opening(),
    })
}

async fn open_store(
    indices: &IndicesService,
    key: &ShardKey,
    desired: &Desired,
) -> Result<Arc<IndexShard>> {
    let index = &desired.index;
    let shard = index
        .shards
        .get(key.1 as usize)
        .ok_or_else(|| Error::internal("a shard without metadata"))?;
    // The delay may have ended since `index` was read. Keep the ceiling then, because that mapping
    // is too old for the held operations.
    let open = || {
        open_shard(indices, key, index).map(|open| OpenShard {
            ceiling: open.ceiling.or(desired.limits.at_opening()),
            ..open
        })
    };
    // An in-sync copy is never recreated, even if its data is missing: that would lose acknowledged
    // writes.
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
    let copies_files = matches!(
        index.origin,
        IndexOrigin::Leader { .. } | IndexOrigin::Snapshot(_)
    );
    let clear = move || {
        if copies_files {
            IncomingFiles::clear_store(&leftover)
        } else {
            Ok(fs::remove_folder(&leftover)?)
        }
    };
    blocking::run_in(Lane::Stores, clear).await?;
    match &index.origin {
        IndexOrigin::Snapshot(source) if !desired.forced_empty => {
            progress.comes_from(&index.origin);
            Box::pin(recovery::restore::fill(
                indices,
                source,
                open()?,
                shard,
                &progress,
            ))
            .await
        }
        IndexOrigin::Resize { uuid, .. } if !desired.forced_empty => {
            progress.comes_from(&index.origin);
            recovery::resize::fill(indices, key, index, uuid, &open).await
        }
        IndexOrigin::Branch { .. } if !desired.forced_empty => {
            recovery::branch::fill(indices, index, key.1, open()?).await
        }
        IndexOrigin::Empty
        | IndexOrigin::Snapshot(_)
        | IndexOrigin::Resize { .. }
        | IndexOrigin::Branch { .. } => IndexShard::create(open()?, shard.history.clone()).await,
        // Its shard task makes the first copy.
        IndexOrigin::Leader { .. }
            if indices
                .cluster
                .state()
                .follows_with_own_history(&index.name) =>
        {
            IndexShard::create(open()?, shard.history.clone()).await
        }
        IndexOrigin::Leader {
            alias,
            index: leader,
            uuid,
        } => {
            let source = recovery::bootstrap::Source {
                alias,
                index: leader,
                uuid,
                follower: index,
                shard: key.1,
            };
            recovery::bootstrap::copy(
                &indices.cluster,
                &indices.remotes,
                &source,
                &open,
                (&progress, &indices.pace),
            )
            .await
        }
    }
}
