//! Sequences writes: parse without a lock, check conditions and assign sequence numbers under one short lock, then wait for the commit.
//!
//! Conditions are checked against the version map, which includes pending operations. Ids that are not in the map are looked up in the
//! current searcher. That lookup runs before the lock is taken, and is validated under the lock.

use super::attempts::{Attempt, Fences};
use super::operation_ids::{OperationIds, Sequenced};
use crate::engine::{Version, VersionMap};
use crate::operation::{
    Condition, LoggedKind, LoggedOperation, ParsedOperation, WriteKind, WriteOperation, WriteOutcome, WriteResult, detach, detach_sources,
};
use crate::refresh::backlog::{Backlog, IndexBuffer};
use crate::stats::Progress;
use crate::translog::RECORD_BYTES_MAX;
use crate::{IndexShard, Inner, Role};
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, PrimaryTerm, Result, SeqNo, blocking, planted};
use tandem_index::derived_source::round_vectors;
use tandem_index::searcher::Found;
use tandem_mapping::{ParseMode, ParsedDocument};

/// The longest time that a throttled write waits.
const SLOWED_WAIT_MAX: Duration = Duration::from_secs(10);

/// The attempt limit for a lookup that refreshes keep invalidating. The last attempt falls back to a lookup under the lock.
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
    /// The end of the translog that a primary recovered from disk, unless another primary has replicated to this copy since.
    pub(crate) recovered_max_seq_no: Option<SeqNo>,
    pub(crate) versions: VersionMap,
    pub(crate) operation_ids: OperationIds,
    pub(crate) fences: Fences,
    prepared: VecDeque<Prepared>,
    pub(crate) backlog: Backlog,
    pub(crate) last: SeqNo,
    /// The ceiling of the global checkpoint. The tracker enforces it; here it decides what is kept in memory.
    pub(crate) ceiling: Option<SeqNo>,
    /// The first *held* operation. It and all later ones are only in the translog: not in `versions`, `operation_ids` or `backlog`.
    pub(crate) held_from: Option<SeqNo>,
    /// Whether the translog was truncated for a promotion, after which it accepts no more operations from the leader.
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

    /// Adds consecutive operations to the version map, the retry window and the backlog. They were sequenced by another copy.
    pub(crate) fn enter(&mut self, operations: &[Arc<LoggedOperation>]) {
        let Some(last) = operations.last() else { return };
        let now = clock::now();
        for operation in operations {
            self.operation_ids.put(operation.operation_id, Sequenced::read_back(operation), now);
            self.versions.put(&operation.id, Version::of(operation));
        }
        self.backlog.add(last.seq_no, operations.iter().map(|operation| operation.bytes()).sum());
    }

    /// Like `enter`, but only for the held operations among `operations`, which must be consecutive and start at or before the first held
    /// one. Returns whether any were held.
    pub(crate) fn enter_held(&mut self, operations: &[Arc<LoggedOperation>]) -> bool {
        let Some(from) = self.held_from else { return false };
        let held = &operations[operations.partition_point(|operation| operation.seq_no < from)..];
        let Some(last) = held.last() else { return false };
        self.held_from = (last.seq_no < self.last).then(|| last.seq_no.next());
        self.enter(held);
        true
    }

    /// Whether the index is certain to have no older version of the document.
    fn is_new(&self, operation: &ParsedOperation) -> bool {
        let operation = &operation.operation;
        matches!(operation.kind, WriteKind::IndexNew { .. }) && !self.operation_ids.may_be_forgotten(operation.operation_id)
    }

    /// Removes and returns the parsed documents up to `last`. The remainder may be large, so it stays in place.
    pub(crate) fn take_prepared(&mut self, last: SeqNo) -> VecDeque<Prepared> {
        let count = self.prepared.partition_point(|prepared| prepared.seq_no <= last);
        self.prepared.drain(..count).collect()
    }

    /// Releases spare capacity of an idle shard.
    pub(crate) fn shrink(&mut self) {
        self.prepared.shrink_to_fit();
    }

    /// Rolls back the state above `last` after a translog truncation.
    pub(crate) fn undo(&mut self, last: SeqNo, documents: &HashMap<String, Option<Version>>, now: Instant) {
        self.versions.undo(last, documents, now);
        self.operation_ids.undo(last);
        self.last = last;
        self.held_from = self.held_from.filter(|from| *from <= last);
        while self.prepared.back().is_some_and(|prepared| prepared.seq_no > last) {
            self.prepared.pop_back();
        }
        self.backlog.cut(last);
    }
}

/// The state of a document before a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Present {
    /// The document never existed, or its tombstone has expired.
    Missing,
    /// The last operation on the document.
    Known(Version),
}

impl From<Option<Found>> for Present {
    fn from(found: Option<Found>) -> Self {
        match found {
            Some(found) => Present::Known(Version { seq_no: found.seq_no, op_term: found.op_term, version: found.version, deleted: false }),
            None => Present::Missing,
        }
    }
}

/// The version and outcome of an accepted write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Verdict {
    version: i64,
    outcome: WriteOutcome,
}

/// Checks the condition of one write. Returns its version and outcome, or the version conflict message. Pure.
fn decide(kind: &WriteKind, condition: Condition, present: Present) -> Result<Verdict, String> {
    let live = match present {
        Present::Known(version) if !version.deleted => Some(version),
        _ => None,
    };
    let current = match present {
        Present::Known(version) => Some(version.version),
        Present::Missing => None,
    };
    if let (WriteKind::Create { .. }, Some(live)) = (kind, live) {
        return Err(format!("document already exists (current version [{}])", live.version));
    }
    if let (Condition::Restored { untouched_since: seq_no, .. }, Present::Known(last)) = (condition, present)
        && last.seq_no > seq_no
    {
        return Err(format!("required no operation after seqNo [{seq_no}]. but the last one has seqNo [{}]", last.seq_no));
    }
    let version = match (condition, current) {
        (Condition::IfSeqNo { seq_no, primary_term }, _) => match live {
            None => return Err(format!("required seqNo [{seq_no}], primary term [{primary_term}]. but no document was found")),
            Some(live) => {
                let mut is_current = live.seq_no == seq_no && live.op_term == primary_term;
                planted!(ConditionIgnored, is_current = true);
                if !is_current {
                    return Err(format!(
                        "required seqNo [{seq_no}], primary term [{primary_term}]. current document has seqNo [{}] and primary term [{}]",
                        live.seq_no, live.op_term
                    ));
                }
                live.version.saturating_add(1)
            }
        },
        (Condition::External(given), Some(current)) => {
            let mut is_higher = given > current;
            planted!(ExternalVersionIgnored, is_higher = true);
            if !is_higher {
                return Err(format!("current version [{current}] is higher or equal to the one provided [{given}]"));
            }
            given
        }
        (Condition::ExternalOrEqual(given), Some(current)) if current > given => {
            return Err(format!("current version [{current}] is higher than the one provided [{given}]"));
        }
        (Condition::External(given) | Condition::ExternalOrEqual(given) | Condition::Copied(given), _) => given,
        (Condition::Restored { version, .. }, _) => version,
        (Condition::None, current) => current.map_or(1, |current| current.saturating_add(1)),
    };
    let outcome = match (kind, live) {
        (WriteKind::Delete, Some(_)) => WriteOutcome::Deleted,
        (WriteKind::Delete, None) => WriteOutcome::NotFound,
        (_, Some(_)) => WriteOutcome::Updated,
        (_, None) => WriteOutcome::Created,
    };
    Ok(Verdict { version, outcome })
}

/// The original results of the retried operations of a batch, by operation id.
type Replays = HashMap<u64, Option<WriteResult>>;

/// The results of id lookups in one searcher.
struct Lookups {
    checkpoint: SeqNo,
    found: HashMap<String, Present>,
}

impl Inner {
    /// Returns the ids that must be looked up in the index. Returns none if the index is empty.
    fn ids_to_look_up(&self, operations: &[ParsedOperation]) -> Vec<String> {
        if self.searcher.load().searcher.num_docs() == 0 {
            return Vec::new();
        }
        let sequencer = self.sequencer.lock();
        let unknown = |operation: &&ParsedOperation| !sequencer.is_new(operation) && sequencer.versions.get(operation.id()).is_none();
        operations.iter().filter(unknown).map(|operation| operation.id().to_owned()).collect()
    }

    /// Reads the original results of retried operations, by operation id. An id that only collides with that of another operation maps to
    /// `None`.
    async fn find_replays(self: &Arc<Self>, operations: &[ParsedOperation], attempt: Attempt) -> Result<Replays> {
        let mut replays = Replays::new();
        let mut known: Vec<(u64, String, Sequenced)> = Vec::new();
        {
            let sequencer = self.sequencer.lock();
            for operation in operations {
                let operation_id = operation.operation.operation_id;
                let Some(sequenced) = sequencer.operation_ids.get(operation_id) else { continue };
                // A retry that had reached this primary would have fenced the first attempt, so the operation is of another request.
                if attempt.is_first() && sequencer.role == Role::Primary(sequenced.op_term) {
                    replays.insert(operation_id, None);
                } else {
                    known.push((operation_id, operation.id().to_owned(), sequenced));
                }
            }
        }
        if known.is_empty() {
            return Ok(replays);
        }

        let owned = self.clone();
        blocking::run(move || {
            for (operation_id, id, sequenced) in known {
                let first = owned.read_sequenced(operation_id, &id, sequenced)?;
                replays.insert(operation_id, first.map(|first| sequenced.result(first.version)));
            }
            Ok(replays)
        })
        .await
    }

    /// Returns the primary term under which this copy sequences writes.
    pub(super) fn term_for_writes(&self, sequencer: &Sequencer) -> Result<PrimaryTerm> {
        match sequencer.role {
            Role::Primary(primary_term) => Ok(primary_term),
            Role::Closed => Err(self.closed()),
            Role::Inactive | Role::Follower(_) | Role::Replica(_) => {
                Err(Error::ShardNotReady { reason: format!("{} is not the active primary", self.shard) })
            }
        }
    }

    /// Waits until an answer may rest on the operation with this sequence number and op term.
    pub(super) async fn wait_until_acknowledgeable(self: &Arc<Self>, operation: (SeqNo, PrimaryTerm), deadline: Instant) -> Result<()> {
        let (seq_no, _) = operation;
        let is_early = self.acknowledges_early();
        let reached = |progress: &Progress| {
            let written = is_early && progress.written >= seq_no && progress.copied >= seq_no;
            let mut committed = progress.global;
            planted!(AcknowledgedBeforeCopies, committed = committed.max(progress.local));
            written || committed >= seq_no
        };
        self.wait_for_write(deadline, operation, reached).await?;

        if is_early {
            let mut last = self.work.last_acknowledged_early.lock();
            *last = seq_no.max(*last);
        }
        Ok(())
    }

    async fn look_up(self: &Arc<Self>, operations: &[ParsedOperation]) -> Result<Lookups> {
        // Load the searcher before reading the version map, so that entries pruned later are detected by their newer checkpoint.
        let searcher = self.searcher.load_full();
        let ids = self.ids_to_look_up(operations);
        let checkpoint = searcher.checkpoint;
        if ids.is_empty() {
            return Ok(Lookups { checkpoint, found: HashMap::new() });
        }
        self.count_id_lookups(ids.len());
        blocking::run(move || {
            let present = searcher.find_all(&ids)?.into_iter().map(Present::from);
            Ok(Lookups { checkpoint, found: ids.into_iter().zip(present).collect() })
        })
        .await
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

    /// Throttles a write for a limited time while merges are behind, or the indexing backlog is large. If that is still too large,
    /// `sequence` rejects the write.
    async fn slow_down(&self, operations: &[ParsedOperation], deadline: Instant) {
        let now = clock::now();
        let limit = deadline.min(now + SLOWED_WAIT_MAX);
        // The write needs the rest of its time to be committed.
        let for_merges = now + limit.saturating_duration_since(now) / 2;
        self.merges.admit_write(|| operations.iter().map(ParsedOperation::bytes).sum(), for_merges).await;

        let mut progress = self.progress.subscribe();
        loop {
            // Register before checking, so that no notification is missed.
            let others = self.buffer.changed();
            tokio::pin!(others);
            others.as_mut().enable();
            if !self.sequencer.lock().backlog.slowed() || progress.borrow_and_update().failed.is_some() {
                return;
            }
            let either = async {
                tokio::select! {
                    changed = progress.changed() => changed.is_ok(),
                    () = others => true,
                }
            };
            let left = limit.saturating_duration_since(clock::now());
            if left.is_zero() || !clock::timeout(left, either).await.unwrap_or(false) {
                return;
            }
        }
    }

    /// Checks a batch and assigns sequence numbers. Returns `None` if `lookups` or `replays` are stale. Does I/O only on the last attempt.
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
        let known = |operation: &ParsedOperation| {
            let id = operation.operation.operation_id;
            replays.contains_key(&id) || sequencer.operation_ids.get(id).is_none()
        };
        if !operations.iter().all(known) {
            // A duplicate was sequenced after `find_replays`. Retry to read its result, regardless of the attempt limit.
            return Ok(None);
        }

        let lookups_hold = sequencer.versions.lookup_holds(lookups.checkpoint);
        let complete = operations.iter().all(|operation| {
            sequencer.is_new(operation)
                || sequencer.versions.get(operation.id()).is_some()
                || lookups.found.contains_key(operation.id())
                || self.searcher.load().searcher.num_docs() == 0
        });
        let stale = !(lookups_hold && complete);
        if stale && !is_last_lookup {
            return Ok(None);
        }

        // The last attempt looks the ids up under the lock, so that constant refreshes cannot starve the write.
        let current_searcher = stale.then(|| self.searcher.load_full());

        let mut batch = Batch { results: Vec::with_capacity(operations.len()), rests_on: None, indexed: 0, deleted: 0 };
        let mut logged: Vec<LoggedOperation> = Vec::with_capacity(operations.len());
        let now = clock::now();
        let mut bytes = 0;
        let mut unmet_version: Option<i64> = None;
        let offered = operations.len();
        for operation in operations.drain(..) {
            // The previous operation did not get its expected version, so the later ones, which may be computed from it, get no result.
            if unmet_version.is_some() {
                break;
            }
            unmet_version = operation.expected_version;
            let id = operation.id();

            // A retry gets its original result, unless that operation has been truncated from the translog.
            if let Some(Some(first)) = replays.get(&operation.operation.operation_id)
                && self.log.op_term_at(first.seq_no) == Some(first.op_term)
            {
                batch.rests_on = batch.rests_on.max(Some((first.seq_no, first.op_term)));
                batch.results.push(Ok(*first));
                continue;
            }

            let present = match sequencer.versions.get(id) {
                Some(version) => Present::Known(version),
                None if sequencer.is_new(&operation) => Present::Missing,
                None => match &current_searcher {
                    Some(searcher) => match searcher.find(id) {
                        Ok(found) => found.into(),
                        // Earlier operations have their sequence numbers, so they must still reach the translog.
                        Err(error) => {
                            batch.results.push(Err(error));
                            continue;
                        }
                    },
                    None => lookups.found.get(id).copied().unwrap_or(Present::Missing),
                },
            };

            let WriteOperation { id, routing, kind, condition, operation_id } = operation.operation;
            let verdict = match decide(&kind, condition, present) {
                Ok(verdict) => verdict,
                Err(detail) => {
                    // Report the conflict only once the conflicting operation can no longer be rolled back.
                    if let Present::Known(version) = present
                        && version.seq_no > self.global()
                    {
                        batch.rests_on = batch.rests_on.max(Some((version.seq_no, version.op_term)));
                    }
                    self.counters.version_conflicts.fetch_add(1, Ordering::Relaxed);
                    batch.results.push(Err(self.conflict(&id, detail)));
                    continue;
                }
            };

            let seq_no = sequencer.last.next();
            let fresh = !matches!(present, Present::Known(version) if !version.deleted);
            let kind = match kind {
                WriteKind::Index { source } | WriteKind::Create { source } | WriteKind::IndexNew { source } => {
                    batch.indexed += 1;
                    LoggedKind::Index { source }
                }
                WriteKind::Delete => {
                    batch.deleted += 1;
                    LoggedKind::Delete
                }
            };
            let mapping_version = operation.mapping_version;
            let entry =
                LoggedOperation { seq_no, op_term, mapping_version, operation_id, version: verdict.version, id, routing, fresh, kind };

            sequencer.last = seq_no;
            sequencer.versions.put(&entry.id, Version::of(&entry));
            sequencer.operation_ids.put(operation_id, Sequenced { seq_no, op_term, outcome: verdict.outcome }, now);
            sequencer.prepared.push_back(Prepared { seq_no, document: operation.document });
            bytes += entry.bytes();
            batch.results.push(Ok(WriteResult { seq_no, op_term, version: verdict.version, outcome: verdict.outcome }));
            batch.rests_on = Some((seq_no, op_term));
            unmet_version = unmet_version.filter(|expected| *expected != verdict.version);
            logged.push(entry);
        }

        if bytes > 0 {
            let last = sequencer.last;
            sequencer.backlog.add_parsed(last, bytes);
            // The sources of refused operations must not stay in the buffer of the others.
            self.log.append(if logged.len() == offered { logged.into_iter().map(Arc::new).collect() } else { detach(logged) });
            drop(sequencer);
            self.work.news.notify_waiters();
        }
        Ok(Some(batch))
    }
}

struct Batch {
    results: Vec<Result<WriteResult>>,
    /// The last operation that the results depend on, if any. The response waits for it.
    rests_on: Option<(SeqNo, PrimaryTerm)>,
    indexed: u64,
    deleted: u64,
}

pub(crate) fn check_size(bytes: usize) -> Result<()> {
    if bytes >= RECORD_BYTES_MAX {
        return Err(Error::illegal_argument(format!("an operation of [{bytes}] bytes is larger than the log takes: [{RECORD_BYTES_MAX}]")));
    }
    Ok(())
}

impl IndexShard {
    /// Parses the document of a write with the current mapping. Does no I/O.
    ///
    /// # Errors
    /// The document does not fit the mapping, or is too large for the translog or for the budget of its request.
    pub fn parse(&self, mut operation: WriteOperation) -> Result<ParsedOperation> {
        let mapping = self.inner.mapping.load();
        let document = match &mut operation.kind {
            WriteKind::Index { source } | WriteKind::Create { source } | WriteKind::IndexNew { source } => {
                // Before the translog, so that every copy and the archive get the same bytes.
                if mapping.compact_vectors()
                    && self.inner.settings.load().rounds_vectors
                    && let Some(rounded) = round_vectors(&mapping, source)
                {
                    *source = rounded;
                }

                check_size(source.len() + operation.id.len() + 1024)?;
                let limits = self.inner.settings.load().document_limits;
                let parsed = mapping.parse_document_within(&operation.id, source, ParseMode::Strict, limits);
                let parsed = parsed.and_then(|parsed| parsed.check_routing(operation.routing.as_deref()).map(|()| parsed));
                let parsed = parsed.and_then(|parsed| self.inner.analysis.check_cost(&mapping, &parsed).map(|()| parsed));
                let parsed = parsed.and_then(|parsed| self.inner.analysis.check_frequencies(&mapping, &parsed).map(|()| parsed));
                Some(parsed.inspect_err(|_| {
                    self.inner.counters.rejected_documents.fetch_add(1, Ordering::Relaxed);
                })?)
            }
            WriteKind::Delete => None,
        };
        Ok(ParsedOperation { operation, document, mapping_version: mapping.version, expected_version: None })
    }

    /// Writes a batch whose operations have distinct operation ids. The accepted operations get one contiguous range of the translog, and
    /// each rejected one gets an error. A retried operation id is not written again and gets its original result. The operations after
    /// an [unmet expectation](ParsedOperation::expecting) get no result.
    ///
    /// Returns once the global checkpoint covers the range or, under `async` durability that is not suspended, once every in-sync copy has
    /// written it.
    ///
    /// # Errors
    /// Nothing is written if the shard is not the active primary, has failed, or has too large a backlog ([`Error::Rejected`]). After
    /// [`Error::Timeout`] the outcome is unknown. [`Error::ShardNotReady`] is also returned if a change of primary rolled back the end of
    /// the batch; retry the whole batch with the same operation ids.
    ///
    /// # Cancel safety
    /// Dropping the call after it was first polled leaves the outcome unknown, as a timeout does.
    pub async fn write(&self, operations: Vec<ParsedOperation>, deadline: Instant) -> Result<Vec<Result<WriteResult>>> {
        self.write_as(Attempt::UNCOUNTED, operations, deadline).await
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
        if let Some(operation) = operations.iter().find(|operation| operation.dynamic_update().is_some()) {
            let id = operation.id();
            return Err(Error::IllegalState { reason: format!("document [{id}] needs fields that the mapping does not have yet") });
        }

        let started = clock::now();
        inner.slow_down(&operations, deadline).await;

        // The copy is made here, because only one batch at a time can be sequenced.
        let mut operations = operations;
        detach_sources(operations.iter_mut().filter_map(|parsed| match &mut parsed.operation.kind {
            WriteKind::Index { source } | WriteKind::Create { source } | WriteKind::IndexNew { source } => Some(source),
            WriteKind::Delete => None,
        }));

        let mut lookup_count = 0;
        let batch = loop {
            lookup_count += 1;
            let replays = inner.find_replays(&operations, attempt).await?;
            let lookups = inner.look_up(&operations).await?;
            inner.note_arrival();
            if let Some(batch) = inner.sequence(&mut operations, attempt, &replays, &lookups, lookup_count >= LOOKUP_ATTEMPTS)? {
                break batch;
            }
        };

        inner.work.times.lock().written = started;
        if inner.log.has_pending() {
            inner.wake_log();
        }
        if let Some(operation) = batch.rests_on {
            inner.wait_until_acknowledgeable(operation, deadline).await?;
        }

        let took = clock::now().saturating_duration_since(started);
        inner.counters.indexing.add(batch.indexed, if batch.indexed > 0 { took } else { Duration::ZERO });
        inner.counters.delete.add(batch.deleted, if batch.indexed == 0 { took } else { Duration::ZERO });
        Ok(batch.results)
    }

    /// Whether it refuses operations because the disk is full.
    pub fn is_out_of_space(&self) -> bool {
        self.inner.check_space().is_err()
    }

    /// Returns the primary term if this copy is an active primary, including the primary of a follower index.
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
    use bytes::Bytes;

    #[tokio::test]
    async fn a_concurrent_duplicate_is_not_sequenced_twice() {
        let store = TestStore::new();
        let shard = store.primary().await;
        let twin = WriteOperation { operation_id: 7, ..write_to("1", "a") };
        shard.one(twin.clone()).await.unwrap();
        let mut operations = vec![shard.parse(twin).unwrap()];
        let lookups = shard.inner.look_up(&operations).await.unwrap();
        assert!(shard.inner.sequence(&mut operations, Attempt::UNCOUNTED, &Replays::new(), &lookups, true).unwrap().is_none());
        assert_eq!((operations.len(), shard.stats().max_seq_no), (1, 0));
    }

    #[tokio::test]
    async fn a_batch_ends_after_a_write_that_is_not_sequenced_as_expected() {
        let store = TestStore::new();
        let shard = store.primary().await;
        let write = |(operation_id, version): (u64, i64)| {
            shard.parse_any(WriteOperation { operation_id, ..write_to("1", "a") }).expecting(Some(version))
        };
        // A retried write is not applied again, so what was computed from it is void.
        for (writes, answered) in [([(1, 1), (2, 7), (3, 8)], 2), ([(2, 2), (3, 3), (4, 4)], 1)] {
            assert_eq!(shard.write(writes.map(write).into(), crate::tests::soon()).await.unwrap().len(), answered);
        }
        assert_eq!(shard.stats().max_seq_no, 1);
    }

    fn known(version: i64, deleted: bool) -> Present {
        Present::Known(Version { seq_no: SeqNo(7), op_term: PrimaryTerm(2), version, deleted })
    }

    fn index() -> WriteKind {
        WriteKind::Index { source: Bytes::from_static(b"{}") }
    }

    #[test]
    fn versions_follow_the_rules() {
        use WriteOutcome::{Created, Deleted, NotFound, Updated};
        let create = WriteKind::Create { source: Bytes::new() };
        let if_seq_no = Condition::IfSeqNo { seq_no: SeqNo(7), primary_term: PrimaryTerm(2) };
        let ok = |version, outcome| Ok(Verdict { version, outcome });
        let conflict = |detail: &str| Err(detail.to_owned());
        let table = [
            (index(), Condition::None, Present::Missing, ok(1, Created)),
            (index(), Condition::None, known(4, false), ok(5, Updated)),
            (index(), Condition::None, known(4, true), ok(5, Created)),
            (create.clone(), Condition::None, Present::Missing, ok(1, Created)),
            (create.clone(), Condition::None, known(4, true), ok(5, Created)),
            (create.clone(), Condition::Restored { untouched_since: SeqNo(7), version: 3 }, known(4, true), ok(3, Created)),
            (
                create.clone(),
                Condition::Restored { untouched_since: SeqNo(6), version: 3 },
                known(4, true),
                conflict("required no operation after seqNo [6]. but the last one has seqNo [7]"),
            ),
            (create, Condition::None, known(4, false), conflict("document already exists (current version [4])")),
            (WriteKind::Delete, Condition::None, Present::Missing, ok(1, NotFound)),
            (WriteKind::Delete, Condition::None, known(4, false), ok(5, Deleted)),
            (WriteKind::Delete, Condition::None, known(4, true), ok(5, NotFound)),
            (index(), if_seq_no, known(4, false), ok(5, Updated)),
            (index(), if_seq_no, known(4, true), conflict("required seqNo [7], primary term [2]. but no document was found")),
            (
                WriteKind::Delete,
                Condition::IfSeqNo { seq_no: SeqNo(10), primary_term: PrimaryTerm(1) },
                known(4, false),
                conflict("required seqNo [10], primary term [1]. current document has seqNo [7] and primary term [2]"),
            ),
            (index(), Condition::External(9), Present::Missing, ok(9, Created)),
            (index(), Condition::External(5), known(4, false), ok(5, Updated)),
            (index(), Condition::External(4), known(4, true), conflict("current version [4] is higher or equal to the one provided [4]")),
            (index(), Condition::ExternalOrEqual(4), known(4, false), ok(4, Updated)),
            (index(), Condition::ExternalOrEqual(3), known(4, false), conflict("current version [4] is higher than the one provided [3]")),
        ];
        for (kind, condition, present, expected) in table {
            assert_eq!(decide(&kind, condition, present), expected, "{kind:?} {condition:?} {present:?}");
        }
    }
}
