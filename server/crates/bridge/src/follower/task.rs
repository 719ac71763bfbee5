//! The task that follows one shard of a REST leader: it decides when a round runs, and publishes
//! how far it has come.

use super::Memory;
use super::cursor::Cursor;
use super::limits::LIMITS;
use super::poller::{Poller, Tick};
use super::progress::Position;
use super::round::{Occasion, Rounds, Sweeping};
use super::sides::Poll;
use super::store::LocalShard;
use crate::retries::FOLLOWER;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Backoff, Error, ErrorClass, Result, log};
use tandem_following::CcrServices;
use tandem_following::shard_loop::{Retries, ShardWork};
use tokio::sync::{OwnedMutexGuard, watch};

/// Sweeps may take one part in this many of the time, by the leader's `took`.
const SWEEP_SHARE: u32 = 20;
/// For how long that allowance is saved up, so that one slow sweep does not delay the next.
const SWEEP_SAVINGS: Duration = Duration::from_secs(60);
/// The most that one sweep is charged.
const SWEEP_CHARGE_MAX: Duration = Duration::from_secs(360);
/// A sweep is followed by a pause of this many times its `took`, but of at most so many poll
/// intervals. Deletes may lag that much, and one sweep for all of them costs hardly more than one
/// for each.
const SWEEP_PAUSE_FACTOR: u32 = 400;
const SWEEP_PAUSE_POLLS_MAX: u32 = 10;
/// The shards of an index read at the same tick, and end a little apart. For one request to hold
/// the hits of all, it waits for one part in this many of the poll interval.
const GATHER_SHARE: u32 = 20;
const GATHER_MAX: Duration = Duration::from_millis(50);
/// The pause between the rounds of a drain that wait for the leader's global checkpoint.
const DRAIN_PAUSE: Duration = Duration::from_millis(10);

/// Follows one shard. It begins anew whenever the local copy has been reopened.
pub(crate) struct ShardTask {
    services: CcrServices,
    index: String,
    number: u32,
    copy: Option<CopyTask>,
}

impl ShardTask {
    pub(crate) fn new(services: CcrServices, index: String, number: u32) -> Self {
        Self {
            services,
            index,
            number,
            copy: None,
        }
    }
}

#[tandem_common::boxed]
impl ShardWork for ShardTask {
    fn retries(&self) -> Retries {
        FOLLOWER
    }

    async fn attempt(&mut self, backoff: &mut Backoff) -> Result<ControlFlow<()>> {
        match &mut self.copy {
            None => {
                self.copy = Some(
                    CopyTask::begin(LocalShard::open(&self.services, &self.index, self.number)?)
                        .await?,
                )
            }
            Some(copy) if copy.local.is_current() => {
                let outcome = copy.step().await;
                if let Err(error) = &outcome
                    && copy.local.progress.failure().is_none()
                {
                    log::warn!(index = self.index, shard = self.number, %error, "following was interrupted");
                }
                copy.has_more = outcome?;
            }
            Some(_) => {
                self.copy = None;
                backoff.reset();
                clock::sleep(backoff.step()).await;
            }
        }
        backoff.reset();
        Ok(ControlFlow::Continue(()))
    }

    async fn wait_to_retry(&mut self, error: &Error, backoff: &mut Backoff) {
        let Some(copy) = &mut self.copy else {
            log::warn!(index = self.index, shard = self.number, %error, "following cannot begin");
            return clock::sleep(backoff.step()).await;
        };
        copy.local.progress.count_failed_read(error);
        copy.position.end_drain(*copy.drains.borrow_and_update());
        copy.has_more = false;
        clock::timeout(backoff.step(), copy.drains.changed()).await;
    }
}

/// Follows into one copy, for as long as it is the primary that it was.
struct CopyTask {
    local: LocalShard,
    position: Arc<Position>,
    _writer: OwnedMutexGuard<()>,
    /// Whether there is more to do at once.
    has_more: bool,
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

impl CopyTask {
    async fn begin(local: LocalShard) -> Result<Self> {
        let memory = local.services.memory::<Memory>();
        let number = local.shard.shard_id().shard;
        let position = memory.position(&(local.entry.follower_uuid.clone(), number));
        let poller = memory.poller(&local.entry.leader_alias);
        // The task of an earlier epoch may not have been dropped yet.
        let _writer = Arc::clone(&position.writer).lock_owned().await;
        let history = local
            .entry
            .rest
            .as_ref()
            .and_then(|rest| rest.histories.get(number as usize))
            .cloned()
            .unwrap_or_default();
        let rounds = Rounds::new(history, Cursor::resume(local.last_origins().await?, LIMITS));
        position.publish(&rounds);
        let drains = position.drains.subscribe();
        let now = clock::now();
        Ok(Self {
            local,
            position,
            _writer,
            has_more: true,
            poller,
            rounds,
            drains,
            tick: 0,
            round_ended: now,
            sweeps_paid: now,
            next_sweep: now,
        })
    }

    /// Waits for the next occasion, and acts on it. Returns whether there is more to do at once.
    #[tandem_common::boxed]
    async fn step(&mut self) -> Result<bool> {
        let requested = *self.drains.borrow_and_update();
        if self.position.awaits_drain(requested) {
            self.drain().await?;
            self.position.end_drain(requested);
            return Ok(false);
        }
        if self.has_more {
            return self.round(None, Occasion::Sequel).await;
        }
        let local = &self.local;
        let leader = &self.local.leader;
        let tick = tokio::select! {
            tick = self.poller.next(&local.services, &leader.connection, self.tick) => tick,
            _ = self.drains.changed() => return Ok(false),
        };
        self.tick = tick.number;
        let shared = self.shared_poll(&tick)?;
        if local.shard.shard_id().shard == 0
            && let Some(versions) = tick.versions.get(&leader.index)
        {
            local.sync_metadata(*versions).await?;
        }
        self.round(shared, Occasion::Tick).await
    }

    /// Returns this shard's part of a poll; `None` if it has to make its own.
    fn shared_poll(&self, tick: &Tick) -> Result<Option<Poll>> {
        let leader = &self.local.leader;
        match &tick.stats {
            _ if tick.began < self.round_ended => Ok(None),
            Ok(stats) => Ok(stats
                .shard(
                    &leader.index,
                    &leader.uuid,
                    self.local.shard.shard_id().shard,
                )
                .ok()),
            // The refusal may be about another index.
            Err(error)
                if matches!(
                    error.class(),
                    ErrorClass::Invalid | ErrorClass::Forbidden | ErrorClass::NotFound
                ) =>
            {
                Ok(None)
            }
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
        // The number of documents is that of the last refresh, and is compared next.
        self.local.searcher().await?;
        Ok(())
    }

    #[tandem_common::boxed]
    async fn round(&mut self, shared: Option<Poll>, occasion: Occasion) -> Result<bool> {
        let local = &self.local;
        let _turn = self.poller.turns.acquire().await;
        let has_siblings = local
            .entry
            .rest
            .as_ref()
            .is_some_and(|rest| rest.histories.len() > 1);
        let has_time = occasion == Occasion::Tick && self.poller.turns.available_permits() > 0;
        let gather = (local.leader.connection.poll_interval() / GATHER_SHARE).min(GATHER_MAX);
        *local.leader.gather.lock() = if has_siblings && has_time {
            gather
        } else {
            Duration::ZERO
        };
        let may_sweep =
            clock::now() + SWEEP_SAVINGS >= self.sweeps_paid && clock::now() >= self.next_sweep;
        let sweeping = if may_sweep {
            Sweeping::Allowed
        } else {
            Sweeping::Deferred
        };
        let outcome = self
            .rounds
            .run((&local.leader, local), shared, (occasion, sweeping))
            .await;
        self.round_ended = clock::now();
        self.position.publish(&self.rounds);
        let outcome = outcome?;
        self.sweeps_paid = self.sweeps_paid.max(self.round_ended)
            + outcome
                .sweep_took
                .saturating_mul(SWEEP_SHARE)
                .min(SWEEP_CHARGE_MAX);
        let pause = outcome.sweep_took.saturating_mul(SWEEP_PAUSE_FACTOR);
        let pause = pause.min(
            local
                .leader
                .connection
                .poll_interval()
                .saturating_mul(SWEEP_PAUSE_POLLS_MAX),
        );
        self.next_sweep = self.next_sweep.max(self.round_ended + pause);
        local.progress.note_answer(0);
        Ok(outcome.has_more)
    }
}
