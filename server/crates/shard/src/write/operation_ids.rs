//! Idempotent retries: tracks recent operations by their sender-assigned ids, so that a request
//! that arrives twice is applied once.
//!
//! An id is evicted once its operation is committed and either the retry window has elapsed or the
//! size limit is exceeded. Rising ids with consecutive sequence numbers, as in one request, are
//! stored as one *run*. The version of an operation is read from the translog, which is retained
//! for the whole window.
//!
//! The highest evicted id is kept, because any id up to it may be a retry of an evicted operation.
//! This does not affect senders whose ids increase over time. The module is pure: time is passed as
//! an argument.

use crate::operation::{LoggedKind, LoggedOperation, WriteOutcome, WriteResult};
use smallvec::SmallVec;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use tandem_common::env::clock::Instant;
use tandem_common::{PrimaryTerm, SeqNo, planted};

/// Longer than every default request timeout, since a retry arrives within the deadline of its
/// request.
pub(crate) const RETRY_WINDOW: Duration = Duration::from_secs(90);

/// The memory limit above which committed operations are evicted early.
const BYTES_MAX: usize = 4 << 20;

/// The memory overhead of a run, excluding its entries.
const RUN_BYTES: usize = 120;

/// The ids of a request are spread over its shards. After a larger gap than this, an id is taken
/// for one of another request.
const ID_GAP_MAX: u64 = 1_024;

/// How many runs are searched for an id. It takes more than one only if the ids of two requests
/// overlap.
const SEARCHED_RUNS_MAX: usize = 4;

/// The outcomes, by their code in an [`Entry`].
const OUTCOMES: [WriteOutcome; 4] = [
    WriteOutcome::Created,
    WriteOutcome::Updated,
    WriteOutcome::Deleted,
    WriteOutcome::NotFound,
];

/// An operation of a run: the distance of its id from the first, and in the two lowest bits its
/// outcome.
#[derive(Clone, Copy, Debug)]
struct Entry(u32);

impl Entry {
    fn new(distance: u64, outcome: WriteOutcome) -> Option<Self> {
        let code = OUTCOMES.iter().position(|known| *known == outcome)?;
        u32::try_from(distance.checked_mul(4)? + code as u64)
            .ok()
            .map(Self)
    }

    fn distance(self) -> u64 {
        u64::from(self.0 / 4)
    }

    fn outcome(self) -> WriteOutcome {
        OUTCOMES[self.0 as usize % 4]
    }
}

/// Operations with rising ids and consecutive sequence numbers.
#[derive(Debug)]
struct Run {
    first_seq_no: SeqNo,
    op_term: PrimaryTerm,
    entries: SmallVec<[Entry; 4]>,
}

impl Run {
    fn last_seq_no(&self) -> SeqNo {
        SeqNo(self.first_seq_no.0 - 1 + self.entries.len() as i64)
    }

    fn last_id(&self, first_id: u64) -> u64 {
        first_id + self.entries.last().map_or(0, |entry| entry.distance())
    }

    fn find(&self, distance: u64) -> Option<Sequenced> {
        let position = self
            .entries
            .binary_search_by_key(&distance, |entry| entry.distance())
            .ok()?;
        let seq_no = SeqNo(self.first_seq_no.0 + position as i64);
        Some(Sequenced {
            seq_no,
            op_term: self.op_term,
            outcome: self.entries[position].outcome(),
        })
    }

    fn bytes(&self) -> usize {
        RUN_BYTES + self.entries.len() * size_of::<Entry>()
    }
}

/// An operation in the retry window.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Sequenced {
    pub(crate) seq_no: SeqNo,
    pub(crate) op_term: PrimaryTerm,
    pub(crate) outcome: WriteOutcome,
}

impl Sequenced {
    /// Reconstructs the outcome that the primary gave an operation of the translog.
    pub(crate) fn read_back(operation: &LoggedOperation) -> Self {
        let outcome = match (&operation.kind, operation.fresh) {
            (LoggedKind::Delete, false) => WriteOutcome::Deleted,
            (LoggedKind::Delete, true) => WriteOutcome::NotFound,
            (LoggedKind::Index { .. }, false) => WriteOutcome::Updated,
            (LoggedKind::Index { .. }, true) => WriteOutcome::Created,
        };
        Self {
            seq_no: operation.seq_no,
            op_term: operation.op_term,
            outcome,
        }
    }

    /// Returns its result, given the version in its record.
    pub(crate) fn result(self, version: i64) -> WriteResult {
        WriteResult {
            seq_no: self.seq_no,
            op_term: self.op_term,
            version,
            outcome: self.outcome,
        }
    }
}

/// The retry window: recently sequenced operations, by operation id.
#[derive(Debug, Default)]
pub(crate) struct OperationIds {
    /// Keyed by the first id of each run.
    runs: BTreeMap<u64, Run>,
    /// (creation time, first id, first sequence number) of each run, oldest first.
    order: VecDeque<(Instant, u64, SeqNo)>,
    bytes: usize,
    forgotten: u64,
}

impl OperationIds {
    /// Creates an empty window that treats ids up to `forgotten` as evicted.
    pub(crate) fn new(forgotten: u64) -> Self {
        Self {
            forgotten,
            ..Self::default()
        }
    }

    /// Records the most recently sequenced operation. Ignores id 0, which means no id.
    pub(crate) fn put(&mut self, operation_id: u64, sequenced: Sequenced, now: Instant) {
        if operation_id == 0 {
            return;
        }

        if let Some((_, first_id, first_seq_no)) = self.order.back().copied()
            && let Some(run) = self.runs.get_mut(&first_id)
            && run.first_seq_no == first_seq_no
            && run.op_term == sequenced.op_term
            && run.last_seq_no().next() == sequenced.seq_no
            && (1..=ID_GAP_MAX).contains(&operation_id.saturating_sub(run.last_id(first_id)))
            && let Some(entry) = Entry::new(operation_id - first_id, sequenced.outcome)
        {
            run.entries.push(entry);
            self.bytes += size_of::<Entry>();
            return;
        }

        let entries = Entry::new(0, sequenced.outcome).into_iter().collect();
        let run = Run {
            first_seq_no: sequenced.seq_no,
            op_term: sequenced.op_term,
            entries,
        };
        self.bytes += run.bytes();
        if let Some(before) = self.runs.insert(operation_id, run) {
            self.bytes = self.bytes.saturating_sub(before.bytes());
        }
        self.order.push_back((now, operation_id, sequenced.seq_no));
    }

    /// Returns the operation with this id. Ids can collide, so the caller must check that the
    /// document is the same.
    pub(crate) fn get(&self, operation_id: u64) -> Option<Sequenced> {
        planted!(OperationIdsIgnored, return None);
        if operation_id == 0 {
            return None;
        }
        let mut nearest = self
            .runs
            .range(..=operation_id)
            .rev()
            .take(SEARCHED_RUNS_MAX);
        nearest.find_map(|(first_id, run)| run.find(operation_id - first_id))
    }

    /// Whether an operation with this id may have been sequenced and then evicted.
    pub(crate) fn may_be_forgotten(&self, operation_id: u64) -> bool {
        operation_id != 0 && operation_id <= self.forgotten
    }

    /// Evicts committed operations, oldest first, while they are older than the retry window or the
    /// memory limit is exceeded.
    pub(crate) fn expire(&mut self, committed: SeqNo, now: Instant) {
        while let Some((since, first_id, first_seq_no)) = self.order.front().copied() {
            let run = self
                .runs
                .get(&first_id)
                .filter(|run| run.first_seq_no == first_seq_no);
            let is_evictable = run.is_none_or(|run| {
                run.last_seq_no() <= committed
                    && (self.bytes > BYTES_MAX
                        || now.saturating_duration_since(since) >= RETRY_WINDOW)
            });
            if !is_evictable {
                break;
            }

            self.order.pop_front();
            if run.is_some()
                && let Some(run) = self.runs.remove(&first_id)
            {
                self.bytes = self.bytes.saturating_sub(run.bytes());
                self.forgotten = self.forgotten.max(run.last_id(first_id));
            }
        }

        if self.order.is_empty() {
            self.order.shrink_to(0);
        }
    }

    /// Removes the operations above `last` after a translog truncation, so that their retries are
    /// sequenced again.
    pub(crate) fn undo(&mut self, last: SeqNo) {
        while let Some((since, first_id, first_seq_no)) = self.order.pop_back() {
            let Some(run) = self
                .runs
                .get_mut(&first_id)
                .filter(|run| run.first_seq_no == first_seq_no)
            else {
                continue;
            };
            if run.last_seq_no() <= last {
                self.order.push_back((since, first_id, first_seq_no));
                break;
            }

            let before = run.bytes();
            run.entries
                .truncate(usize::try_from(last.0 - first_seq_no.0 + 1).unwrap_or(0));
            if run.entries.is_empty() {
                self.runs.remove(&first_id);
                self.bytes = self.bytes.saturating_sub(before);
            } else {
                self.bytes = self.bytes.saturating_sub(before - run.bytes());
                self.order.push_back((since, first_id, first_seq_no));
                break;
            }
        }
    }

    /// Returns the highest id that is or was in the window.
    pub(crate) fn highest(&self) -> u64 {
        let last_ids = self
            .runs
            .iter()
            .rev()
            .take(SEARCHED_RUNS_MAX)
            .map(|(first_id, run)| run.last_id(*first_id));
        last_ids.fold(self.forgotten, u64::max)
    }

    /// Returns when the newest operation is old enough to be evicted.
    pub(crate) fn expires_at(&self) -> Option<Instant> {
        self.order.back().map(|(since, _, _)| *since + RETRY_WINDOW)
    }

    /// Returns the lowest sequence number that a retry may need.
    pub(crate) fn lowest(&self) -> Option<SeqNo> {
        self.order.front().map(|(_, _, first)| *first)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::env::clock;

    fn sequenced(seq_no: i64) -> Sequenced {
        let outcome = if seq_no % 2 == 0 {
            WriteOutcome::Created
        } else {
            WriteOutcome::Updated
        };
        Sequenced {
            seq_no: SeqNo(seq_no),
            op_term: PrimaryTerm(1),
            outcome,
        }
    }

    fn filled(pairs: impl IntoIterator<Item = (u64, i64)>, now: Instant) -> OperationIds {
        let mut ids = OperationIds::default();
        for (id, seq_no) in pairs {
            ids.put(id, sequenced(seq_no), now);
        }
        ids
    }

    #[test]
    fn an_operation_is_found_by_id_alone_or_in_a_run() {
        let pairs = [
            (7, 0),
            (100, 1),
            (101, 2),
            (102, 4),
            (0, 5),
            (103, 6),
            (104, 7),
            (50, 8),
        ];
        let ids = filled(pairs, clock::now());
        assert_eq!(ids.runs.len(), 4);
        for (id, seq_no) in pairs {
            assert_eq!(ids.get(id), (id != 0).then(|| sequenced(seq_no)), "{id}");
        }
        for unknown in [1, 8, 51, 99, 105, u64::MAX] {
            assert_eq!(ids.get(unknown), None);
        }
    }

    #[test]
    fn the_share_of_a_shard_in_a_bulk_takes_four_bytes_per_operation() {
        let ids = filled((0..10_000).map(|n| (n * 5 + 1, n as i64)), clock::now());
        assert_eq!((ids.runs.len(), ids.bytes), (1, RUN_BYTES + 40_000));
    }

    #[test]
    fn a_run_within_another_hides_none_of_its_ids() {
        let ids = filled([(100, 0), (110, 1), (105, 2)], clock::now());
        assert_eq!(ids.get(110), Some(sequenced(1)));
        assert_eq!(ids.highest(), 110);
    }

    #[test]
    fn a_committed_id_is_evicted_after_the_window_and_the_eviction_is_recorded() {
        let start = clock::now();
        let mut ids = filled([(10, 0), (2_000, 1), (2_001, 2), (4_000, 3)], start);
        ids.expire(SeqNo(9), start + RETRY_WINDOW - Duration::from_secs(1));
        assert!(ids.get(10).is_some() && !ids.may_be_forgotten(10));
        ids.expire(SeqNo(1), start + RETRY_WINDOW);
        assert_eq!(ids.get(10), None);
        assert_eq!(
            ids.get(2_000),
            Some(sequenced(1)),
            "the run is not committed to its end"
        );
        assert!(ids.may_be_forgotten(10) && !ids.may_be_forgotten(11) && !ids.may_be_forgotten(0));
        ids.expire(SeqNo(3), start + RETRY_WINDOW);
        assert!(ids.may_be_forgotten(4_000) && ids.lowest().is_none());
        assert_eq!(ids.bytes, 0);
    }

    #[test]
    fn a_full_window_evicts_the_oldest_but_nothing_in_flight() {
        let now = clock::now();
        let mut ids = filled((0..60_000).map(|n| (n * 2_000 + 1, n as i64)), now);
        ids.expire(SeqNo(30_000), now);
        assert!(ids.bytes <= BYTES_MAX);
        assert_eq!(ids.get(1), None);
        assert!(ids.get(30_001 * 2_000 + 1).is_some());
        let mut ids = filled((0..60_000).map(|n| (n * 2_000 + 1, n as i64)), now);
        ids.expire(SeqNo::NONE, now);
        assert!(ids.get(1).is_some());
    }

    #[test]
    fn a_truncated_operation_can_be_sequenced_again() {
        let now = clock::now();
        for last in -1..6 {
            let mut ids = filled([(10, 0), (20, 1), (21, 2), (22, 3), (5, 4), (10, 5)], now);
            ids.undo(SeqNo(last));
            for (id, seq_no) in [(20, 1), (21, 2), (22, 3), (5, 4)] {
                assert_eq!(
                    ids.get(id).is_some(),
                    seq_no <= last,
                    "{id} after a cut above {last}"
                );
            }
            ids.put(9, sequenced(last + 1), now);
            assert_eq!(ids.get(9), Some(sequenced(last + 1)));
            ids.expire(SeqNo(9), now + RETRY_WINDOW);
            assert_eq!((ids.bytes, ids.runs.len()), (0, 0));
        }
    }
}
