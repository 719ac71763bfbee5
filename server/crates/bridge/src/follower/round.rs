//! One round of following a shard: poll, read, hold, apply, seal, sweep, confirm.
//!
//! It has no clock and does no I/O of its own: all that it learns and does goes through a
//! [`Leader`] and a [`Store`]. A round may fail or be dropped at any of their calls, and the next
//! one goes on safely.

use super::cursor::{Batch, Cursor};
use super::page::{Pager, Size};
use super::sides::{Hit, Leader, Missing, Poll, Primary, Range, Store, cannot_follow};
use super::sweep::Sweep;
use std::time::Duration;
use tandem_common::{Error, Result, planted};

/// The fewest buckets that refusals reduce a histogram to.
const BUCKETS_MIN: usize = 8;
/// After a sweep that found a delete for one in this many buckets of a histogram, the next expects
/// as many and does not count first.
const BUCKETS_PER_EXPECTED: usize = 32;
/// After this many polls without a new refresh, a busy shard gets a barrier too.
const STALLS_MAX: u32 = 4;
/// How often the global checkpoint is polled before held hits are given up.
const HOLD_POLLS_MAX: u32 = 20;

/// Why a round runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Occasion {
    /// The poll interval has passed.
    Tick,
    /// The round before it left work.
    Sequel,
    /// Somebody waits for the follower to have everything.
    Drain,
}

/// What a round came to.
#[derive(Debug, Default)]
pub(super) struct Outcome {
    /// Whether the next round should follow at once.
    pub(super) has_more: bool,
    /// The time that a sweep has cost the leader.
    pub(super) sweep_took: Duration,
}

/// Whether a round may sweep. A sweep costs the leader time in proportion to the shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sweeping {
    Allowed,
    Deferred,
}

/// The state that the rounds of one shard share.
#[derive(Debug)]
pub(super) struct Rounds {
    history: String,
    cursor: Cursor,
    /// The copy that all knowledge about refreshes and missing documents is of.
    primary: Option<Primary>,
    /// The last poll.
    poll: Option<Poll>,
    /// The `max_seq_no` at the last tick.
    ticked: i64,
    /// The ticks since a refresh was last noticed.
    stalls: u32,
    needs_barrier: bool,
    needs_sweep: bool,
    /// What the last sweep has found, and the number that it went up to. These documents may have
    /// been updated, not deleted.
    unconfirmed: Option<(Missing, i64)>,
    /// Whether the last sweep found a document on the leader that the follower lacks.
    found_surplus: bool,
    /// Every delete up to this number has been applied.
    swept: i64,
    /// Whether a read has reached the leader's newest document.
    has_caught_up: bool,
    /// How many missing documents the last sweep found, at least.
    lacked: usize,
    pager: Pager,
    buckets: Size,
}

impl Rounds {
    pub(super) fn new(history: String, cursor: Cursor) -> Self {
        let limits = cursor.limits();
        Self {
            history,
            cursor,
            primary: None,
            poll: None,
            ticked: -1,
            stalls: 0,
            needs_barrier: true,
            needs_sweep: true,
            unconfirmed: None,
            found_surplus: false,
            swept: -1,
            has_caught_up: false,
            lacked: 0,
            pager: Pager::new(limits),
            buckets: Size::new(limits.buckets_max),
        }
    }

    pub(super) fn cursor(&self) -> &Cursor {
        &self.cursor
    }

    pub(super) fn last_poll(&self) -> Option<&Poll> {
        self.poll.as_ref()
    }

    pub(super) fn has_caught_up(&self) -> bool {
        self.has_caught_up
    }

    /// The follower has the effect of every operation up to this number.
    pub(super) fn checkpoint(&self) -> i64 {
        planted!(PromotedBeforeSweep, return self.cursor.sealed());
        self.swept
    }

    /// Makes the next round compare the counts, although no gap was sealed.
    pub(super) fn request_sweep(&mut self) {
        self.needs_sweep = true;
    }

    /// Whether a sweep is due, or waits for its confirmation.
    pub(super) fn is_sweeping(&self) -> bool {
        planted!(PromotedBeforeSweep, return false);
        self.needs_sweep || self.unconfirmed.is_some()
    }

    /// Runs a round. `shared` is a poll that was begun after the last round ended.
    pub(super) async fn run(
        &mut self,
        (leader, store): (&impl Leader, &impl Store),
        shared: Option<Poll>,
        (occasion, sweeping): (Occasion, Sweeping),
    ) -> Result<Outcome> {
        let (primary, shared) = match self.primary.clone() {
            Some(primary) => (primary, shared),
            None => (leader.primary().await?, None),
        };
        let poll = match (shared, &self.poll) {
            (Some(poll), _) => poll,
            (None, Some(last)) if occasion == Occasion::Sequel && self.primary.is_some() => {
                last.clone()
            }
            (None, _) => leader.poll().await?,
        };
        self.primary = Some(primary.clone());
        self.note_poll(&poll, &primary)?;
        self.plan_barrier(&poll, occasion);
        let sweeps = sweeping == Sweeping::Allowed || occasion == Occasion::Drain;
        if poll.max_seq_no == self.cursor.sealed()
            && !self.needs_barrier
            && self.unconfirmed.is_none()
            && !(self.needs_sweep && sweeps)
        {
            return Ok(Outcome::default());
        }
        if self.needs_barrier {
            leader.refresh(&primary.node).await?;
            self.cursor.note_refresh(poll.checkpoint);
            (self.needs_barrier, self.stalls) = (false, 0);
        }
        let batch = self.read(leader, &primary, poll.max_seq_no).await?;
        self.hold(leader, &primary).await?;
        planted!(
            SealedBeforeDurable,
            self.needs_sweep |= self.cursor.advance(&batch)
        );
        store.index(&batch.hits).await?;
        self.needs_sweep |= self.cursor.advance(&batch);
        if !batch.is_last() {
            // Without a refresh, the same page could come again and again.
            self.needs_barrier = self.cursor.refreshed() < batch.through;
            return Ok(Outcome {
                has_more: true,
                ..Outcome::default()
            });
        }
        self.has_caught_up = true;
        let has_confirmed = self.confirm(store).await?;
        if !self.needs_sweep {
            self.swept = self.cursor.sealed();
        }
        // One sweep for each tick is enough.
        if !self.needs_sweep || !sweeps || has_confirmed {
            return Ok(Outcome::default());
        }
        let sweep_took = self.sweep((leader, store), &primary).await?;
        planted!(DeleteNotConfirmed, self.confirm(store).await?);
        // A shard that is written to is read at the next tick anyway, and that read confirms as
        // well as one of its own.
        let is_urgent = occasion == Occasion::Drain
            || self
                .poll
                .as_ref()
                .is_some_and(|poll| poll.max_seq_no == self.cursor.sealed());
        Ok(Outcome {
            has_more: (self.unconfirmed.is_some() && is_urgent) || self.needs_barrier,
            sweep_took,
        })
    }

    fn note_poll(&mut self, poll: &Poll, primary: &Primary) -> Result<()> {
        // A copy that is closing reports no commit, which says nothing about its history.
        if poll.history.is_empty() && !self.history.is_empty() {
            return Err(self.lose_primary());
        }
        let mut has_other_history = poll.history != self.history;
        planted!(HistoryNotChecked, has_other_history = false);
        if has_other_history {
            return Err(cannot_follow(
                "the leader index was restored or has lost its history; force_resume copies it again",
            ));
        }
        self.poll = Some(poll.clone());
        if poll.node != primary.node {
            return Err(self.lose_primary());
        }
        self.cursor.note_poll(poll);
        Ok(())
    }

    /// Forgets what is known of the old primary's searches. The new one may not have refreshed for
    /// long.
    fn lose_primary(&mut self) -> Error {
        (self.primary, self.unconfirmed) = (None, None);
        (self.needs_barrier, self.needs_sweep, self.found_surplus) = (true, true, false);
        Error::ShardNotReady {
            reason: "the primary of the leader's shard has changed".into(),
        }
    }

    /// On a busy shard, newer hits prove a refresh. A quiet one needs a barrier, and so does one
    /// that only deletes or rarely refreshes.
    fn plan_barrier(&mut self, poll: &Poll, occasion: Occasion) {
        let is_behind = self.cursor.refreshed() < poll.checkpoint;
        match occasion {
            Occasion::Tick => {
                self.stalls = if is_behind { self.stalls + 1 } else { 0 };
                self.needs_barrier |=
                    is_behind && (poll.max_seq_no == self.ticked || self.stalls >= STALLS_MAX);
                self.ticked = poll.max_seq_no;
            }
            Occasion::Drain => self.needs_barrier |= is_behind,
            Occasion::Sequel => {}
        }
    }

    async fn read(
        &mut self,
        leader: &impl Leader,
        primary: &Primary,
        max_seq_no: i64,
    ) -> Result<Batch> {
        let refreshed = self.cursor.refreshed();
        let batch = self
            .pager
            .read(leader, searched(primary), &mut self.cursor, max_seq_no)
            .await?;
        if self.cursor.refreshed() > refreshed {
            self.stalls = 0;
        }
        Ok(batch)
    }

    /// Waits until no failover can undo what the searches so far have shown, or have ceased to
    /// show.
    async fn hold(&mut self, leader: &impl Leader, primary: &Primary) -> Result<()> {
        let mut poll = leader.poll().await?;
        let shown = poll.max_seq_no;
        for attempt in 0.. {
            self.note_poll(&poll, primary)?;
            planted!(AppliedAboveLeaderCheckpoint, break);
            if poll.checkpoint >= shown {
                break;
            }
            if attempt == HOLD_POLLS_MAX {
                return Err(Error::Timeout {
                    reason: format!("the leader's global checkpoint does not reach [{shown}]"),
                });
            }
            leader.pause(attempt).await;
            poll = leader.poll().await?;
        }
        self.check_primary(leader, primary).await?;
        if shown < self.cursor.top() {
            return Err(cannot_follow(format!(
                "the leader has lost the operations above [{shown}]; force_resume copies it again"
            )));
        }
        Ok(())
    }

    async fn check_primary(&mut self, leader: &impl Leader, primary: &Primary) -> Result<()> {
        planted!(LeaderTermNotChecked, return Ok(()));
        if leader.primary().await? == *primary {
            Ok(())
        } else {
            Err(self.lose_primary())
        }
    }

    /// Deletes the missing documents that a complete read has not replaced. Returns whether there
    /// were any to look at.
    async fn confirm(&mut self, store: &impl Store) -> Result<bool> {
        let Some((missing, sealed)) = &self.unconfirmed else {
            return Ok(false);
        };
        store.delete(missing).await?;
        self.swept = *sealed;
        self.unconfirmed = None;
        Ok(true)
    }

    async fn sweep(
        &mut self,
        (leader, store): (&impl Leader, &impl Store),
        primary: &Primary,
    ) -> Result<Duration> {
        let sealed = self.cursor.sealed();
        let mut took = Duration::ZERO;
        let found = self
            .find_missing((leader, store), searched(primary), &mut took)
            .await?;
        // A copy that has just become the primary may show any older state.
        self.check_primary(leader, primary).await?;
        match found {
            Ok(missing) if missing.ranges.is_empty() => {
                (self.swept, self.needs_sweep, self.found_surplus) = (sealed, false, false)
            }
            Ok(missing) => {
                (self.unconfirmed, self.needs_sweep, self.found_surplus) =
                    (Some((missing, sealed)), false, false)
            }
            Err(_) if !self.found_surplus => {
                (self.found_surplus, self.needs_barrier) = (true, true)
            }
            Err(range) => {
                return Err(cannot_follow(format!(
                    "the leader has documents that were never shown, between the sequence numbers [{}] and [{}]; force_resume copies it again",
                    range.start(),
                    range.end()
                )));
            }
        }
        Ok(took)
    }

    /// Compares the sealed numbers. The inner error is a range in which the leader has more than
    /// the follower.
    async fn find_missing(
        &mut self,
        (leader, store): (&impl Leader, &impl Store),
        node: Option<&str>,
        took: &mut Duration,
    ) -> Result<Result<Missing, Range>> {
        let sealed = self.cursor.sealed();
        if sealed < 0 {
            return Ok(Ok(Missing::default()));
        }
        let mut lacking = std::mem::take(&mut self.lacked) as u64;
        let buckets_max = self.cursor.limits().buckets_max;
        if lacking <= (buckets_max / BUCKETS_PER_EXPECTED) as u64 {
            let ours = count(store, 0..=sealed).await?;
            let theirs = leader.count(node, 0..=sealed).await?;
            *took += theirs.took;
            lacking = match ours.checked_sub(theirs.complete()?) {
                None => return Ok(Err(0..=sealed)),
                Some(0) => return Ok(Ok(Missing::default())),
                Some(lacking) => lacking,
            };
        }
        self.buckets.grow(2, buckets_max);
        let mut sweep = Sweep::new(sealed, lacking, self.buckets.now);
        while let Some((ranges, interval)) = sweep.next_histogram() {
            let theirs = self
                .buckets
                .note(leader.histogram(node, &ranges, interval).await, BUCKETS_MIN)?;
            *took += theirs.took;
            if let Err(range) = sweep.compare(
                &store.histogram(&ranges, interval).await?,
                &theirs.complete()?,
            ) {
                return Ok(Err(range));
            }
        }
        self.lacked = sweep.numbers.len() + sweep.emptied.len();
        sweep.numbers.sort_unstable();
        let numbers: Vec<Range> = sweep
            .numbers
            .iter()
            .map(|number| *number..=*number)
            .collect();
        let holders = store.histogram(&numbers, 1).await?;
        let mut missing = Missing {
            ranges: sweep.emptied,
            ..Missing::default()
        };
        for range in numbers {
            match holders.get(range.start()).map(|tally| tally.count) {
                None => return Ok(Err(range)),
                Some(1) => {}
                Some(shared) => {
                    let left: Vec<Hit> = leader
                        .read(node, std::slice::from_ref(&range), shared as usize)
                        .await?
                        .complete()?;
                    missing.except.extend(left.into_iter().map(|hit| hit.id));
                }
            }
            missing.ranges.push(range);
        }
        missing.ranges.sort_unstable_by_key(|range| *range.start());
        Ok(Ok(missing))
    }
}

/// Counts the follower's documents in a range.
pub(super) async fn count(store: &impl Store, range: Range) -> Result<u64> {
    Ok(store
        .histogram(&[range], i64::MAX)
        .await?
        .values()
        .map(|tally| tally.count)
        .sum())
}

/// A replica may show an older state than the primary has shown.
fn searched(primary: &Primary) -> Option<&str> {
    planted!(ReplicaRead, return None);
    Some(&primary.node)
}
