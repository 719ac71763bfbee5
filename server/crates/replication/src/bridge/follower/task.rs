//! The task that follows one shard of a REST leader: it decides when a round runs, and publishes how far it has come.

use super::cursor::Cursor;
use super::limits::LIMITS;
use super::poller::{Poller, Tick};
use super::progress::Position;
use super::round::{Occasion, Rounds, Sweeping};
use super::sides::{Poll, is_fatal};
use super::store::LocalShard;
use crate::CcrServices;
use crate::bridge::follower::Memory;
use crate::follower::auto_pause::{self, Cause};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Action, Backoff, Context, Error, Result, log};
use tandem_state::PersistentTask;
use tokio::sync::watch;

/// The action name shown in `_tasks`.
const TASK: Action = Action("cluster:indices/shards/replication[c]");
/// The backoff after an error.
const RETRY_FIRST: Duration = Duration::from_millis(100);
const RETRY_MAX: Duration = Duration::from_secs(5);
const RETRY_SPREAD: Duration = Duration::from_millis(100);
/// Sweeps may take one part in this many of the time, by the leader's `took`.
const SWEEP_SHARE: u32 = 20;
/// For how long that allowance is saved up, so that one slow sweep does not delay the next.
const SWEEP_SAVINGS: Duration = Duration::from_secs(60);
/// The most that one sweep is charged.
const SWEEP_CHARGE_MAX: Duration = Duration::from_secs(360);
/// A sweep is followed by a pause of this many times its `took`, but of at most so many poll intervals. Deletes may lag that much, and
/// one sweep for all of them costs hardly more than one for each.
const SWEEP_PAUSE_FACTOR: u32 = 200;
const SWEEP_PAUSE_POLLS_MAX: u32 = 5;
/// The pause between the rounds of a drain that wait for the leader's global checkpoint.
const DRAIN_PAUSE: Duration = Duration::from_millis(10);

/// Follows a shard until the future is dropped, or the index has to be paused.
pub(crate) async fn follow(services: CcrServices, index: String, number: u32, epoch: u64) {
    loop {
        let context = Context::background(TASK);
        let listed = services.task_manager.begin_for_cluster(&context, PersistentTask::Shard(&index, number));
        if let Some(entry) = services.cluster.state().replications.get(&index) {
            let description = || format!("replication:{}:[{}][{number}] -> [{index}][{number}]", entry.leader_alias, entry.leader_index);
            services.task_manager.describe(context.task, description);
        }
        tokio::select! {
            biased;
            // Cancelling a shard task through `_tasks` only restarts it.
            _ = listed.cancelled() => {}
            error = follow_copies(&services, &index, number) => {
                return auto_pause::commit(&services, &index, epoch, Cause::Failed(number, &error)).await;
            }
        }
    }
}

/// Begins anew whenever the local copy has been reopened. Returns the error that ends it.
#[tandem_common::boxed]
async fn follow_copies(services: &CcrServices, index: &str, number: u32) -> Error {
    let mut backoff = Backoff::new(RETRY_FIRST, RETRY_MAX, RETRY_SPREAD);
    loop {
        let error = match LocalShard::open(services, index, number) {
            Ok(local) => follow_copy(&local).await.err(),
            Err(error) => Some(error),
        };
        match error {
            Some(error) if is_fatal(&error) => return error,
            Some(error) => {
                log::warn!(index, shard = number, %error, "following cannot begin");
                let uuid = services.cluster.state().indices.get(index).map(|index| index.uuid.clone());
                if let Some(progress) = uuid.and_then(|uuid| services.follow_progress(&(uuid, number))) {
                    progress.note_failure(&error);
                }
            }
            None => backoff.reset(),
        }
        clock::sleep(backoff.step()).await;
    }
}

/// Returns `Ok` once the copy is no longer the primary that it was.
async fn follow_copy(local: &LocalShard) -> Result<()> {
    let (memory, number) = (local.services.memory::<Memory>(), local.shard.shard_id().shard);
    let position = memory.position(&(local.entry.follower_uuid.clone(), number));
    // The task of an earlier epoch may not have been dropped yet.
    let _writer = position.writer.lock().await;
    let history = local.entry.rest.as_ref().and_then(|rest| rest.histories.get(number as usize)).cloned().unwrap_or_default();
    let mut task = ShardTask {
        local,
        position: &position,
        poller: memory.poller(&local.entry.leader_alias),
        rounds: Rounds::new(history, Cursor::resume(local.last_origins().await?, LIMITS)),
        drains: position.drains.subscribe(),
        tick: 0,
        round_ended: clock::now(),
        sweeps_paid: clock::now(),
        next_sweep: clock::now(),
    };
    position.publish(&task.rounds);
    let (mut backoff, mut has_more) = (Backoff::new(RETRY_FIRST, RETRY_MAX, RETRY_SPREAD), true);
    while local.is_current() {
        match task.step(has_more).await {
            Ok(more) => {
                has_more = more;
                backoff.reset();
            }
            Err(error) if is_fatal(&error) => return Err(error),
            Err(error) => {
                if local.progress.failure().is_none() {
                    log::warn!(index = local.name, shard = number, %error, "following was interrupted");
                }
                local.progress.count_failed_read(&error);
                local.progress.note_failure(&error);
                position.end_drain(*task.drains.borrow_and_update());
                clock::timeout(backoff.step(), task.drains.changed()).await;
                has_more = false;
            }
        }
    }
    Ok(())
}

struct ShardTask<'a> {
    local: &'a LocalShard,
    position: &'a Position,
    poller: Arc<Poller>,
    rounds: Rounds,
    drains: watch::Receiver<u64>,
    /// The number of the last shared poll.
    tick: u64,
    round_ended: Instant,
    /// When the allowance will have covered the sweeps so far.
    sweeps_paid: Instant,
    /// When the pause after the last sweep ends.
    next_sweep: Instant,
}

impl ShardTask<'_> {
    /// Waits for the next occasion, and acts on it. Returns whether there is more to do at once.
    #[tandem_common::boxed]
    async fn step(&mut self, has_more: bool) -> Result<bool> {
        let requested = *self.drains.borrow_and_update();
        if self.position.awaits_drain(requested) {
            self.drain().await?;
            self.position.end_drain(requested);
            return Ok(false);
        }
        if has_more {
            return self.round(None, Occasion::Sequel).await;
        }
        let (local, leader) = (self.local, &self.local.leader);
        let tick = tokio::select! {
            tick = self.poller.next(&local.services, &leader.connection, self.tick) => tick,
            _ = self.drains.changed() => return Ok(false),
        };
        self.tick = tick.number;
        let shared = self.shared_poll(&tick)?;
        if let Some(versions) = tick.versions.get(&leader.index).filter(|_| local.shard.shard_id().shard == 0) {
            local.sync_metadata(*versions).await?;
        }
        self.round(shared, Occasion::Tick).await
    }

    /// Returns this shard's part of a poll; `None` if it has to make its own.
    fn shared_poll(&self, tick: &Tick) -> Result<Option<Poll>> {
        let leader = &self.local.leader;
        match &tick.stats {
            _ if tick.began < self.round_ended => Ok(None),
            Ok(stats) => Ok(stats.shard(&leader.index, &leader.uuid, self.local.shard.shard_id().shard).ok()),
            // The refusal may be about another index.
            Err(error) if matches!(error.status(), 400 | 403 | 404) => Ok(None),
            Err(error) => Err(error.clone()),
        }
    }

    /// Runs rounds until the follower has all that the leader has now, its metadata included.
    async fn drain(&mut self) -> Result<()> {
        self.rounds.request_sweep();
        self.round(None, Occasion::Drain).await?;
        let target = self.rounds.last_poll().map_or(-1, |poll| poll.max_seq_no);
        let mut has_swept = !self.rounds.is_sweeping();
        while self.rounds.checkpoint() < target || !has_swept {
            let before = self.rounds.checkpoint();
            if !self.round(None, Occasion::Drain).await? {
                clock::sleep(DRAIN_PAUSE).await;
            }
            has_swept |= !self.rounds.is_sweeping() || self.rounds.checkpoint() > before;
        }
        Ok(())
    }

    #[tandem_common::boxed]
    async fn round(&mut self, shared: Option<Poll>, occasion: Occasion) -> Result<bool> {
        let local = self.local;
        let _turn = self.poller.turns.acquire().await;
        let may_sweep = clock::now() + SWEEP_SAVINGS >= self.sweeps_paid && clock::now() >= self.next_sweep;
        let sweeping = if may_sweep { Sweeping::Allowed } else { Sweeping::Deferred };
        let outcome = self.rounds.run((&local.leader, local), shared, (occasion, sweeping)).await;
        self.round_ended = clock::now();
        self.position.publish(&self.rounds);
        let outcome = outcome?;
        self.sweeps_paid = self.sweeps_paid.max(self.round_ended) + outcome.sweep_took.saturating_mul(SWEEP_SHARE).min(SWEEP_CHARGE_MAX);
        let pause = outcome.sweep_took.saturating_mul(SWEEP_PAUSE_FACTOR);
        let pause = pause.min(local.leader.connection.poll_interval().saturating_mul(SWEEP_PAUSE_POLLS_MAX));
        self.next_sweep = self.next_sweep.max(self.round_ended + pause);
        local.progress.note_answer(0);
        Ok(outcome.has_more)
    }
}
