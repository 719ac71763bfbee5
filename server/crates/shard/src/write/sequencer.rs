//! Sequences writes: parse without a lock, check conditions and assign sequence numbers under one
//! short lock, then wait for the commit.
//!
//! Conditions are checked against the version map, which includes pending operations. Ids that are
//! not in the map are looked up in the current searcher. That lookup runs before the lock is taken,
//! and is validated under the lock.

use super::attempts::{Attempt, Fences};
use super::conditions::{Present, decide};
use super::lookups::{Lookups, Replays};
use super::operation_ids::{OperationIds, Sequenced};
use crate::engine::{Version, VersionMap};
use crate::operation::{
    LoggedKind, LoggedOperation, ParsedOperation, WriteKind, WriteOperation, WriteResult, detach,
    detach_sources,
};
use crate::refresh::backlog::{Backlog, IndexBuffer};
use crate::stats::Progress;
use crate::{IndexShard, Inner, Role};
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, PrimaryTerm, Result, SeqNo, planted};
use tandem_mapping::ParsedDocument;

/// The attempt limit for a lookup that refreshes keep invalidating. The last attempt falls back to
/// a lookup under the lock.
const LOOKUP_ATTEMPTS: usize = 3;

/// The parsed document of an operation, which the primary keeps until it is indexed.
pub(crate) struct Prepared {
    pub(crate) seq_no: SeqNo,
    pub(crate) document: Option<ParsedDocument>,
}

/// The state protected by the lock of the write path.
pub(crate) struct Sequencer {
    pub(crate) role: Role,
    /// Whether a replica's translog is known to be a prefix of its primary's.
    pub(crate) matched: bool,
    /// The end of the translog that a primary recovered from disk, unless another primary has
    /// replicated to this copy since.
    pub(crate) recovered_max_seq_no: Option<SeqNo>,
    pub(crate) versions: VersionMap,
    pub(crate) operation_ids: OperationIds,
    pub(crate) fences: Fences,
    prepared: VecDeque<Prepared>,
    pub(crate) backlog: Backlog,
    pub(crate) last: SeqNo,
    /// The ceiling of the global checkpoint. The tracker enforces it; here it decides what is kept
    /// in memory.
    pub(crate) ceiling: Option<SeqNo>,
    /// The first *held* operation. It and all later ones are only in the translog: not in
    /// `versions`, `operation_ids` or `backlog`.
    pub(crate) held_from: Option<SeqNo>,
    /// Whether the translog was truncated for a promotion, after which it accepts no more
    /// operations from the leader.
    pub(crate) cut_back: bool,
}

impl Sequencer {
    pub(crate) fn new(last: SeqNo, buffer: IndexBuffer) -> Self {
        Self {
            role: Role::Inactive,
            matched: false,
            recovered_max_seq_no: None,
            versions: VersionMap::default(),
            operation_ids: OperationIds::default(),
            fences: Fences::default(),
            prepared: VecDeque::new(),
            backlog: Backlog::new(buffer),
            last,
            ceiling: None,
            held_from: None,
            cut_back: false,
        }
    }

    /// Adds consecutive operations to the version map, the retry window and the backlog. They were
    /// sequenced by another copy.
    pub(crate) fn enter(&mut self, operations: &[Arc<LoggedOperation>]) {
        let Some(last) = operations.last() else {
            return;
        };
        let now = clock::now();
        for operation in operations {
            self.operation_ids
                .put(operation.operation_id, Sequenced::read_back(operation), now);
            self.versions.put(&operation.id, Version::of(operation));
        }
        self.backlog.add(
            last.seq_no,
            operations.iter().map(|operation| operation.bytes()).sum(),
        );
    }

    /// Like `enter`, but only for the held operations among `operations`, which must be consecutive
    /// and start at or before the first held one. Returns whether any were held.
    pub(crate) fn enter_held(&mut self, operations: &[Arc<LoggedOperation>]) -> bool {
        let Some(from) = self.held_from else {
            return false;
        };
        let held = &operations[operations.partition_point(|operation| operation.seq_no < from)..];
        let Some(last) = held.last() else {
            return false;
        };
        self.held_from = (last.seq_no < self.last).then(|| last.seq_no.next());
        self.enter(held);
        true
    }

    /// Whether the index is certain to have no older version of the document.
    pub(super) fn is_new(&self, operation: &ParsedOperation) -> bool {
        let operation = &operation.operation;
        matches!(operation.kind, WriteKind::IndexNew { .. })
            && !self.operation_ids.may_be_forgotten(operation.operation_id)
    }

    /// Removes and returns the parsed documents up to `last`. The remainder may be large, so it
    /// stays in place.
    pub(crate) fn take_prepared(&mut self, last: SeqNo) -> VecDeque<Prepared> {
        let count = self
            .prepared
            .partition_point(|prepared| prepared.seq_no <= last);
        self.prepared.drain(..count).collect()
    }

    /// Releases spare capacity of an idle shard.
    pub(crate) fn shrink(&mut self) {
        self.prepared.shrink_to_fit();
    }

    /// Rolls back the state above `last` after a translog truncation.
    pub(crate) fn undo(
        &mut self,
        last: SeqNo,
        documents: &HashMap<String, Option<Version>>,
        now: Instant,
    ) {
        self.versions.undo(last, documents, now);
        self.operation_ids.undo(last);
        self.last = last;
        self.held_from = self.held_from.filter(|from| *from <= last);
        while self
            .prepared
            .back()
            .is_some_and(|prepared| prepared.seq_no > last)
        {
            self.prepared.pop_back();
        }
        self.backlog.cut(last);
    }
}

impl Inner {
    /// Returns the primary term under which this copy sequences writes.
    pub(super) fn term_for_writes(&self, sequencer: &Sequencer) -> Result<PrimaryTerm> {
        match sequencer.role {
            Role::Primary(primary_term) => Ok(primary_term),
            Role::Closed => Err(self.closed()),
            Role::Inactive | Role::Follower(_) | Role::Replica(_) => Err(Error::ShardNotReady {
                reason: format!("{} is not the active primary", self.shard),
            }),
        }
    }

    /// Waits until an answer may rest on the operation with this sequence number and op term.
    pub(super) async fn wait_until_acknowledgeable(
        self: &Arc<Self>,
        operation: (SeqNo, PrimaryTerm),
        deadline: Instant,
    ) -> Result<()> {
        let (seq_no, _) = operation;
        let is_early = self.acknowledges_early();
        let reached = |progress: &Progress| {
            let written = is_early && progress.written >= seq_no && progress.copied >= seq_no;
            let mut committed = progress.global;
            planted!(
                AcknowledgedBeforeCopies,
                committed = committed.max(progress.local)
            );
            written || committed >= seq_no
        };
        self.wait_for_write(deadline, operation, reached).await?;

        if is_early {
            let mut last = self.work.last_acknowledged_early.lock();
            *last = seq_no.max(*last);
        }
        Ok(())
    }

    fn conflict(&self, id: &str, detail: String) -> Error {
        Error::VersionConflict {
            id: id.to_owned(),
            detail,
            index: self.shard.index.clone(),
            uuid: self.shard.index_uuid.clone(),
            shard: self.shard.shard,
        }
    }

    /// Checks a batch and assigns sequence numbers. Returns `None` if `lookups` or `replays` are
    /// stale. Does I/O only on the last attempt.
    fn sequence(
        &self,
        operations: &mut Vec<ParsedOperation>,
        attempt: Attempt,
        replays: &Replays,
        lookups: &Lookups,
        is_last_lookup: bool,
    ) -> Result<Option<Batch>> {
        let mut sequencer = self.sequencer.lock();
        if let Some(error) = &self.progress.borrow().failed {
            return Err(error.clone());
        }

        let op_term = self.term_for_writes(&sequencer)?;
        if !sequencer.fences.admits(attempt) {
            return Err(self.superseded());
        }
        self.check_space()?;
        sequencer.backlog.admit(&self.shard)?;

        // The lookups and replays were read without the lock, so they are validated under it.
        let is_replay_known = |operation: &ParsedOperation| {
            let id = operation.operation.operation_id;
            replays.contains_key(&id) || sequencer.operation_ids.get(id).is_none()
        };
        if !operations.iter().all(is_replay_known) {
            // A duplicate was sequenced after `find_replays`. Retry to read its result, regardless
            // of the attempt limit.
            return Ok(None);
        }

        let lookups_hold = sequencer.versions.lookup_holds(lookups.checkpoint);
        let are_lookups_complete = operations.iter().all(|operation| {
            sequencer.is_new(operation)
                || sequencer.versions.get(operation.id()).is_some()
                || lookups.found.contains_key(operation.id())
                || self.searcher.load().searcher.num_docs() == 0
        });
        let are_lookups_stale = !(lookups_hold && are_lookups_complete);
        if are_lookups_stale && !is_last_lookup {
            return Ok(None);
        }

        // The last attempt looks the ids up under the lock, so that constant refreshes cannot
        // starve the write.
        let current_searcher = if are_lookups_stale {
            Some(self.searcher.load_full())
        } else {
            None
        };

        let mut batch = Batch {
            results: Vec::with_capacity(operations.len()),
            depends_on: None,
            indexed: 0,
            deleted: 0,
        };
        let mut logged: Vec<LoggedOperation> = Vec::with_capacity(operations.len());
        let now = clock::now();
        let mut bytes = 0;
        let mut unmet_version: Option<i64> = None;
        let offered_count = operations.len();
        for operation in operations.drain(..) {
            // The previous operation did not get its expected version, so the later ones, which may
            // be computed from it, get no result.
            if unmet_version.is_some() {
                break;
            }
            unmet_version = operation.expected_version;
            let id = operation.id();

            // A retry gets its original result, unless that operation has been truncated from the
            // translog.
            if let Some(Some(first)) = replays.get(&operation.operation.operation_id)
                && self.log.op_term_at(first.seq_no) == Some(first.op_term)
            {
                batch.depends_on = batch.depends_on.max(Some((first.seq_no, first.op_term)));
                batch.results.push(Ok(*first));
                continue;
            }

            let present = match sequencer.versions.get(id) {
                Some(version) => Present::Known(version),
                None if sequencer.is_new(&operation) => Present::Missing,
                None => match &current_searcher {
                    Some(searcher) => match searcher.find(id) {
                        Ok(found) => found.into(),
                        // Earlier operations have their sequence numbers, so they must still reach
                        // the translog.
                        Err(error) => {
                            batch.results.push(Err(error));
                            continue;
                        }
                    },
                    None => lookups.found.get(id).copied().unwrap_or(Present::Missing),
                },
            };

            let WriteOperation {
                id,
                routing,
                kind,
                condition,
                operation_id,
            } = operation.operation;
            let verdict = match decide(&kind, condition, present) {
                Ok(verdict) => verdict,
                Err(detail) => {
                    // Report the conflict only once the conflicting operation can no longer be
                    // rolled back.
                    if let Present::Known(version) = present
                        && version.seq_no > self.global()
                    {
                        batch.depends_on = batch
                            .depends_on
                            .max(Some((version.seq_no, version.op_term)));
                    }
                    self.counters
                        .version_conflicts
                        .fetch_add(1, Ordering::Relaxed);
                    batch.results.push(Err(self.conflict(&id, detail)));
                    continue;
                }
            };

            let seq_no = sequencer.last.next();
            let fresh = !matches!(present, Present::Known(version) if !version.deleted);
            let kind = match kind {
                WriteKind::Index { source }
                | WriteKind::Create { source }
                | WriteKind::IndexNew { source } => {
                    batch.indexed += 1;
                    LoggedKind::Index { source }
                }
                WriteKind::Delete => {
                    batch.deleted += 1;
                    LoggedKind::Delete
                }
            };
            let mapping_version = operation.mapping_version;
            let entry = LoggedOperation {
                seq_no,
                op_term,
                mapping_version,
                operation_id,
                version: verdict.version,
                id,
                routing,
                fresh,
                kind,
            };

            // From here on, the conditions of later writes see this one, although it is not
            // committed yet.
            sequencer.last = seq_no;
            sequencer.versions.put(&entry.id, Version::of(&entry));
            sequencer.operation_ids.put(
                operation_id,
                Sequenced {
                    seq_no,
                    op_term,
                    outcome: verdict.outcome,
                },
                now,
            );
            sequencer.prepared.push_back(Prepared {
                seq_no,
                document: operation.document,
            });

            bytes += entry.bytes();
            batch.results.push(Ok(WriteResult {
                seq_no,
                op_term,
                version: verdict.version,
                outcome: verdict.outcome,
            }));
            batch.depends_on = Some((seq_no, op_term));
            unmet_version = unmet_version.filter(|expected| *expected != verdict.version);
            logged.push(entry);
        }

        if bytes > 0 {
            let last = sequencer.last;
            sequencer.backlog.add_parsed(last, bytes);
            // The sources of refused operations must not stay in the buffer of the others.
            let logged = if logged.len() == offered_count {
                logged.into_iter().map(Arc::new).collect()
            } else {
                detach(logged)
            };
            self.log.append(logged);
            drop(sequencer);
            self.work.news.notify_waiters();
        }
        Ok(Some(batch))
    }
}

/// The result of sequencing a batch, before it is committed.
struct Batch {
    results: Vec<Result<WriteResult>>,
    /// The last operation that the results depend on, if any. The response waits for it.
    depends_on: Option<(SeqNo, PrimaryTerm)>,
    indexed: u64,
    deleted: u64,
}

impl IndexShard {
    /// Writes a batch whose operations have distinct operation ids. The accepted operations get one
    /// contiguous range of the translog, and each rejected one gets an error. A retried operation
    /// id is not written again and gets its original result. The operations after an [unmet
    /// expectation](ParsedOperation::expecting) get no result.
    ///
    /// Returns once the global checkpoint covers the range or, under `async` durability that is not
    /// suspended, once every in-sync copy has written it.
    ///
    /// # Errors
    /// Nothing is written if the shard is not the active primary, has failed, or has too large a
    /// backlog ([`Error::Rejected`]). After [`Error::Timeout`] the outcome is unknown.
    /// [`Error::ShardNotReady`] is also returned if a change of primary rolled back the end of the
    /// batch; retry the whole batch with the same operation ids.
    ///
    /// # Cancel safety
    /// Dropping the call after it was first polled leaves the outcome unknown, as a timeout does.
    pub async fn write(
        &self,
        operations: Vec<ParsedOperation>,
        deadline: Instant,
    ) -> Result<Vec<Result<WriteResult>>> {
        self.write_as(Attempt::UNCOUNTED, operations, deadline)
            .await
    }

    /// As [`Self::write`], for a sender that counts its attempts.
    ///
    /// # Errors
    /// Also [`Error::ShardNotReady`] if a later attempt has [arrived](Self::recall).
    #[tandem_common::boxed]
    pub async fn write_as(
        &self,
        attempt: Attempt,
        operations: Vec<ParsedOperation>,
        deadline: Instant,
    ) -> Result<Vec<Result<WriteResult>>> {
        let inner = &self.inner;
        inner.check()?;
        if let Some(operation) = operations
            .iter()
            .find(|operation| operation.dynamic_update().is_some())
        {
            let id = operation.id();
            return Err(Error::IllegalState {
                reason: format!("document [{id}] needs fields that the mapping does not have yet"),
            });
        }

        let started = clock::now();
        inner.throttle(&operations, deadline).await;

        // The copy is made here, because only one batch at a time can be sequenced.
        let mut operations = operations;
        detach_sources(operations.iter_mut().filter_map(
            |parsed| match &mut parsed.operation.kind {
                WriteKind::Index { source }
                | WriteKind::Create { source }
                | WriteKind::IndexNew { source } => Some(source),
                WriteKind::Delete => None,
            },
        ));

        let mut lookup_count = 0;
        let batch = loop {
            lookup_count += 1;
            let replays = inner.find_replays(&operations, attempt).await?;
            let lookups = inner.look_up(&operations).await?;
            inner.note_arrival();
            if let Some(batch) = inner.sequence(
                &mut operations,
                attempt,
                &replays,
                &lookups,
                lookup_count >= LOOKUP_ATTEMPTS,
            )? {
                break batch;
            }
        };

        inner.work.times.lock().written = started;
        if inner.log.has_pending() {
            inner.wake_log();
        }
        if let Some(operation) = batch.depends_on {
            inner
                .wait_until_acknowledgeable(operation, deadline)
                .await?;
        }

        let took = clock::now().saturating_duration_since(started);
        inner.counters.indexing.add(
            batch.indexed,
            if batch.indexed > 0 {
                took
            } else {
                Duration::ZERO
            },
        );
        inner.counters.delete.add(
            batch.deleted,
            if batch.indexed == 0 {
                took
            } else {
                Duration::ZERO
            },
        );
        Ok(batch.results)
    }

    /// Whether it refuses operations because the disk is full.
    pub fn is_out_of_space(&self) -> bool {
        self.inner.check_space().is_err()
    }

    /// Returns the primary term if this copy is an active primary, including the primary of a
    /// follower index.
    pub fn primary_term(&self) -> Option<PrimaryTerm> {
        match self.inner.sequencer.lock().role {
            Role::Primary(primary_term) | Role::Follower(primary_term) => Some(primary_term),
            Role::Inactive | Role::Replica(_) | Role::Closed => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::{TestStore, index as write_to};

    #[tokio::test]
    async fn a_concurrent_duplicate_is_not_sequenced_twice() {
        let store = TestStore::new();
        let shard = store.primary().await;
        let twin = WriteOperation {
            operation_id: 7,
            ..write_to("1", "a")
        };
        shard.one(twin.clone()).await.unwrap();
        let mut operations = vec![shard.parse(twin).unwrap()];
        let lookups = shard.inner.look_up(&operations).await.unwrap();
        assert!(
            shard
                .inner
                .sequence(
                    &mut operations,
                    Attempt::UNCOUNTED,
                    &Replays::new(),
                    &lookups,
                    true
                )
                .unwrap()
                .is_none()
        );
        assert_eq!((operations.len(), shard.stats().max_seq_no), (1, 0));
    }

    #[tokio::test]
    async fn a_batch_ends_after_a_write_that_is_not_sequenced_as_expected() {
        let store = TestStore::new();
        let shard = store.primary().await;
        let write = |(operation_id, version): (u64, i64)| {
            shard
                .parse_any(WriteOperation {
                    operation_id,
                    ..write_to("1", "a")
                })
                .expecting(Some(version))
        };
        // A retried write is not applied again, so what was computed from it is void.
        for (writes, answered) in [([(1, 1), (2, 7), (3, 8)], 2), ([(2, 2), (3, 3), (4, 4)], 1)] {
            assert_eq!(
                shard
                    .write(writes.map(write).into(), crate::tests::soon())
                    .await
                    .unwrap()
                    .len(),
                answered
            );
        }
        assert_eq!(shard.stats().max_seq_no, 1);
    }
}
