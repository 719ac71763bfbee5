//! Makes a read wait for the refresh that it needs.
//!
//! Unless `index.refresh_interval` is set, a read sees all but the operations of the last second. A
//! searched shard that keeps up has refreshed those long before, so only the reads of a search-idle
//! or overloaded shard wait, and those during a change of the primary.

use crate::engine::QUIET_SEGMENTS_MIN;
use crate::settings::RefreshInterval;
use crate::stats::Progress;
use crate::{IndexShard, Inner, Role};
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, Result, SeqNo};

/// A read may lack the operations that have arrived within this time.
const LAG_MAX: Duration = Duration::from_secs(1);
/// Operations that arrive within this time become due together, so that the reads of an overloaded
/// shard share few refreshes.
const GROUP_PERIOD: Duration = Duration::from_millis(250);
/// The longest that a read waits, whatever its timeout.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a replica waits to hear what is acknowledged. Its primary may be unable to commit, but
/// can answer the read at once.
const REPLICA_COMMIT_TIMEOUT: Duration = Duration::from_secs(2);
/// How often a read that waits for the global checkpoint checks whether the disk has run full.
const SPACE_CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// Which operations a read waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Freshness {
    /// All that may have been acknowledged. A replica or a new primary may have to hear from the
    /// other copies first.
    Acknowledged,
    /// Those that this copy knows to be committed. It needs no other node for that.
    Committed,
}

/// When the latest operations have arrived, in groups: the start of each, and the end of the
/// translog before it.
#[derive(Debug, Default)]
pub(crate) struct Arrivals(VecDeque<(Instant, SeqNo)>);

impl Arrivals {
    fn record(&mut self, now: Instant, end_before: SeqNo) {
        self.expire(now);
        if self
            .0
            .back()
            .is_none_or(|(began, _)| now >= *began + GROUP_PERIOD)
        {
            self.0.push_back((now, end_before));
        }
    }

    /// Returns the last operation that a read must see, or `None` if it must see all.
    fn last_due(&mut self, now: Instant) -> Option<SeqNo> {
        self.expire(now);
        self.0.front().map(|(_, end_before)| *end_before)
    }

    fn expire(&mut self, now: Instant) {
        while self
            .0
            .front()
            .is_some_and(|(began, _)| now >= *began + LAG_MAX)
        {
            self.0.pop_front();
        }
    }
}

impl Inner {
    /// Records that operations are about to enter the translog. Without this call they are due at
    /// once.
    pub(crate) fn note_arrival(&self) {
        let end_before = self.log.max_seq_no();
        self.work.arrivals.lock().record(clock::now(), end_before);
    }

    /// Marks the shard as searched, so that it refreshes soon.
    pub(crate) fn note_search(&self) {
        let now = clock::now();
        let before = self.work.times.lock().searched.replace(now);
        let idle_after = self.settings.load().search_idle_after;
        if before.is_none_or(|before| now.saturating_duration_since(before) >= idle_after) {
            // As in OpenSearch, the reads that wake a shard see all of its operations.
            self.work.arrivals.lock().0.clear();
            self.work.index_wake.notify_one();
        }
    }

    /// Whether the shard is not search-idle.
    pub(crate) fn is_searched(&self, now: Instant) -> bool {
        let searched = self.work.times.lock().searched;
        searched.is_some_and(|at| {
            now.saturating_duration_since(at) < self.settings.load().search_idle_after
        })
    }

    /// Returns the last operation that a read must see. With a `refresh_interval`, the user has
    /// chosen when operations show.
    fn required_operation(&self, freshness: Freshness) -> SeqNo {
        let shown = self.searcher.load().checkpoint;
        if self.settings.load().refresh_interval != RefreshInterval::Adaptive {
            return shown;
        }

        let end = self.log.max_seq_no();
        let due = self
            .work
            .arrivals
            .lock()
            .last_due(clock::now())
            .unwrap_or(end);
        if due <= shown {
            return shown;
        }
        match freshness {
            Freshness::Acknowledged => due.min(self.last_possibly_acknowledged()),
            Freshness::Committed => due.min(self.global()),
        }
    }

    fn last_possibly_acknowledged(&self) -> SeqNo {
        let sequencer = self.sequencer.lock();
        let last = match sequencer.role {
            Role::Primary(_) | Role::Follower(_) => {
                let early = *self.work.last_acknowledged_early.lock();
                let progress = self.progress.borrow();
                progress.global.max(progress.promoted).max(early)
            }
            // A replica hears only afterwards what its primary has acknowledged.
            Role::Replica(_) | Role::Inactive | Role::Closed => sequencer.last,
        };
        sequencer.ceiling.map_or(last, |ceiling| ceiling.min(last))
    }

    /// Returns the version of the mapping that a read must see. Only a refresh brings it, and where
    /// refreshes are turned off, that must not show documents on the way.
    fn required_mapping(&self) -> u64 {
        let searcher = self.searcher.load();
        if self.settings.load().refresh_interval == RefreshInterval::Never
            && searcher.checkpoint < self.global()
        {
            return searcher.schema.mapping().version;
        }
        self.mapping.load().version
    }

    fn shows(&self, operation: SeqNo, mapping_version: u64) -> bool {
        let searcher = self.searcher.load();
        searcher.checkpoint >= operation && searcher.schema.mapping().version >= mapping_version
    }

    /// Waits until `operation` is committed. Returns the operation to show, which is an earlier one
    /// after a truncation or on a full disk.
    async fn await_committed(
        self: &Arc<Self>,
        operation: SeqNo,
        deadline: Instant,
    ) -> Result<SeqNo> {
        let began = clock::now();
        let mut operation = operation;
        loop {
            if began.elapsed() >= REPLICA_COMMIT_TIMEOUT && self.is_replica() {
                return Err(Error::ShardNotReady {
                    reason: format!(
                        "{} has not heard from its primary what is acknowledged",
                        self.shard
                    ),
                });
            }

            // What is truncated was never acknowledged.
            operation = operation.min(self.log.max_seq_no());
            if self.check_space().is_err() {
                return Ok(operation.min(self.global()));
            }

            let until = deadline.min(clock::now() + SPACE_CHECK_INTERVAL);
            match self
                .wait_global(until, "the other copies, before a read", |progress| {
                    progress.global >= operation
                })
                .await
            {
                Err(Error::Timeout { .. }) if until < deadline => {}
                outcome => return outcome.map(|()| operation),
            }
        }
    }

    async fn show(
        self: &Arc<Self>,
        operation: SeqNo,
        mapping_version: u64,
        deadline: Instant,
    ) -> Result<()> {
        let operation = self.await_committed(operation, deadline).await?;
        if self.work.index_full.load(Ordering::Acquire) {
            return Ok(());
        }

        // Many reads wait for the same refresh. The first to get the engine makes it, and the
        // others leave the queue.
        let is_shown = |_: &Progress| self.shows(operation, mapping_version);
        let outcome = tokio::select! {
            biased;
            outcome = self.wait(deadline, "a refresh, before a read", is_shown) => outcome,
            outcome = self.refresh_up_to(operation) => outcome,
        };
        match outcome {
            Err(Error::DiskFull { .. }) => Ok(()),
            outcome => outcome,
        }
    }
}

impl IndexShard {
    /// Marks the start of a read, and waits until the searcher is fresh enough for it. On a full
    /// disk the shard serves what it has.
    ///
    /// # Errors
    /// [`Error::Timeout`] after `timeout`, or after 30 s; [`Error::ShardNotReady`] if the primary
    /// should answer instead; the error of a failed or closed shard that needs a refresh.
    pub async fn begin_search(&self, freshness: Freshness, timeout: Duration) -> Result<()> {
        let inner = &self.inner;
        let may_merge = !inner.is_searched(clock::now())
            && inner.searcher.load().searcher.segment_readers().len() >= QUIET_SEGMENTS_MIN;
        inner.note_search();
        // The indexing loop of a shard without writes has ended, and only it starts the merge of a
        // quiet shard.
        if may_merge {
            inner.wake_index();
        }

        let operation = inner.required_operation(freshness);
        let mapping_version = inner.required_mapping();
        if inner.shows(operation, mapping_version) {
            return Ok(());
        }
        let deadline = clock::now() + timeout.min(REFRESH_TIMEOUT);
        Box::pin(inner.show(operation, mapping_version, deadline)).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_become_due_within_a_second() {
        let start = clock::now();
        let at = |millis: u64| start + Duration::from_millis(millis);
        let mut arrivals = Arrivals::default();
        assert_eq!(arrivals.last_due(start), None);

        for (millis, end_before) in [(0, 4), (100, 5), (300, 6), (900, 7)] {
            arrivals.record(at(millis), SeqNo(end_before));
        }
        for (millis, due) in [
            (999, Some(4)),
            (1_000, Some(6)),
            (1_300, Some(7)),
            (1_900, None),
        ] {
            assert_eq!(
                arrivals.last_due(at(millis)),
                due.map(SeqNo),
                "after {millis} ms"
            );
        }
    }
}
