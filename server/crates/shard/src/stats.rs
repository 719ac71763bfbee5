//! Shard statistics and progress.

use super::request_cache::RequestCacheStats;
use super::{IndexShard, WriteKind, WriteOperation};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::AddAssign;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tandem_common::SeqNo;
use tandem_common::env::clock;
use tandem_common::throttle::{Pacing, Throttle};
use tandem_index::caches::SegmentMemory;

/// An event count and the total time spent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Total {
    /// The number of events.
    pub count: u64,
    /// The total time in milliseconds.
    pub millis: u64,
}

/// The statistics of one shard copy.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardStats {
    /// Searchable documents.
    pub docs: u64,
    /// Deleted documents that still take space.
    pub deleted_docs: u64,
    /// Documents whose fields could not be indexed.
    #[serde(default)]
    pub set_aside_docs: u64,
    /// Bytes of the index and the translog on disk. Responses show [`Self::index_bytes`] as the
    /// store size.
    pub store_bytes: u64,
    /// Segments of the current searcher.
    pub segments: u64,
    /// Translog operations that are not flushed yet.
    pub translog_operations: u64,
    /// Bytes of the translog that are not flushed yet.
    pub translog_bytes: u64,
    /// All translog operations, including those retained only as history.
    pub history_operations: u64,
    /// Bytes of the whole translog.
    pub history_bytes: u64,
    /// The last operation in the translog, or -1 if there is none.
    pub max_seq_no: i64,
    /// Everything up to here is durable on this copy.
    pub local_checkpoint: i64,
    /// Everything up to here is durable on every in-sync copy.
    pub global_checkpoint: i64,
    /// Everything up to here is searchable.
    #[serde(rename = "published_checkpoint")]
    pub refreshed_checkpoint: i64,
    /// Documents written.
    pub indexing: Total,
    /// Documents deleted.
    pub delete: Total,
    /// Writes rejected with a version conflict.
    pub version_conflicts: u64,
    /// Documents rejected because of their content.
    pub rejected_documents: u64,
    /// Updates that changed nothing.
    pub noop_updates: u64,
    /// Refreshes.
    pub refresh: Total,
    /// Flushes, including no-op ones.
    pub flush: Total,
    /// Flushes that the shard started itself, for example because of the translog size.
    pub periodic_flushes: u64,
    /// Merges started, and the time of those that have ended.
    pub merge: Total,
    /// Merges in progress, forced or not.
    pub merges_running: u64,
    /// Gets by id.
    pub get: Total,
    /// Gets that found no document.
    pub get_missing: u64,
    /// Query phases run on this copy.
    pub query: Total,
    /// Fetch phases run on this copy.
    pub fetch: Total,
    /// Query and fetch totals by search statistics group.
    pub search_groups: BTreeMap<String, SearchTotals>,
    /// Bytes of fielddata in memory, by field.
    pub field_data: BTreeMap<String, u64>,
    /// Bytes of the completion dictionaries, by field.
    pub completion: BTreeMap<String, u64>,
    /// Statistics of the request cache, which holds the results of searches that request no hits.
    #[serde(default)]
    pub request_cache: RequestCacheStats,
    /// The memory that is kept for segments.
    #[serde(default)]
    pub segment_memory: SegmentMemory,
    /// Scroll contexts.
    #[serde(default)]
    pub scrolls: ContextStats,
    /// Point in time contexts.
    #[serde(default)]
    pub points_in_time: ContextStats,
    /// The live documents of the merges that were started.
    #[serde(default)]
    pub merged_docs: u64,
    /// The work in progress, and further timings.
    #[serde(default)]
    pub activity: Activity,
    /// The operations held back by a ceiling; `None` without a ceiling.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub held: Option<HeldStats>,
}

/// The part of a translog that is above the global checkpoint of a copy with a ceiling.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldStats {
    /// Everything up to here is durable on every in-sync copy. Known only on a primary.
    pub confirmed_checkpoint: i64,
    /// The number of operations.
    pub operations: u64,
    /// Their size on disk, to within 64 kB.
    pub bytes: u64,
}

impl ShardStats {
    /// Returns the bytes of the index without the translog, which OpenSearch calls the store size.
    pub fn index_bytes(&self) -> u64 {
        self.store_bytes.saturating_sub(self.history_bytes)
    }

    /// Returns the checkpoint up to which everything is durable on every in-sync copy, ignoring any
    /// ceiling.
    pub fn confirmed(&self) -> i64 {
        self.held
            .map_or(self.global_checkpoint, |held| held.confirmed_checkpoint)
    }
}

/// The work in progress on a shard copy, plus totals for suggesters and for gets that found no
/// document.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Activity {
    /// Query phases in progress.
    pub queries: u64,
    /// Fetch phases in progress.
    pub fetches: u64,
    /// Gets in progress.
    pub gets: u64,
    /// Documents that are being indexed.
    pub indexing: u64,
    /// Documents that are being deleted.
    pub deleting: u64,
    /// Searches with suggesters.
    pub suggest: Total,
    /// The time of the gets that found no document.
    pub get_missing_millis: u64,
}

impl AddAssign for Activity {
    fn add_assign(&mut self, other: Self) {
        self.queries += other.queries;
        self.fetches += other.fetches;
        self.gets += other.gets;
        self.indexing += other.indexing;
        self.deleting += other.deleting;
        self.suggest += other.suggest;
        self.get_missing_millis += other.get_missing_millis;
    }
}

/// The amount of one kind of work in progress.
#[derive(Debug, Default)]
struct Gauge(Arc<AtomicU64>);

/// Counts work as in progress until it is dropped.
#[derive(Debug)]
pub struct InProgress(Arc<AtomicU64>, u64);

impl Gauge {
    fn raise(&self, amount: u64) -> InProgress {
        self.0.fetch_add(amount, Ordering::Relaxed);
        InProgress(Arc::clone(&self.0), amount)
    }

    fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

impl Drop for InProgress {
    fn drop(&mut self) {
        self.0.fetch_sub(self.1, Ordering::Relaxed);
    }
}

impl IndexShard {
    /// Counts a query phase as in progress.
    pub fn running_query(&self) -> InProgress {
        self.inner.counters.queries_running.raise(1)
    }

    /// Counts a fetch phase as in progress.
    pub fn running_fetch(&self) -> InProgress {
        self.inner.counters.fetches_running.raise(1)
    }

    /// Counts a get as in progress.
    pub fn running_get(&self) -> InProgress {
        self.inner.counters.gets_running.raise(1)
    }

    /// Counts writes as in progress.
    pub fn running_writes(&self, operations: &[WriteOperation]) -> [InProgress; 2] {
        let deletes = operations
            .iter()
            .filter(|operation| matches!(operation.kind, WriteKind::Delete))
            .count();
        let counters = &self.inner.counters;
        [
            counters
                .indexing_running
                .raise((operations.len() - deletes) as u64),
            counters.deletes_running.raise(deletes as u64),
        ]
    }

    /// Records the suggesters of one search.
    pub fn count_suggest(&self, took: Duration) {
        self.inner.counters.suggest.add(1, took);
    }
}

/// Counts the merges of one index, and slows its writes while they fall behind.
pub(crate) struct MergeCounts {
    started: AtomicU64,
    docs: AtomicU64,
    running: AtomicU64,
    micros: AtomicU64,
    /// The bytes a second to which writes are limited; 0 if they are not.
    write_rate: Arc<AtomicU64>,
    writes: Throttle,
    /// While this is locked, a merge stops after it has begun.
    #[cfg(test)]
    pub(crate) pause: tokio::sync::Mutex<()>,
}

impl Default for MergeCounts {
    fn default() -> Self {
        let write_rate = Arc::new(AtomicU64::new(0));
        let rate = Arc::clone(&write_rate);
        Self {
            started: AtomicU64::new(0),
            docs: AtomicU64::new(0),
            running: AtomicU64::new(0),
            micros: AtomicU64::new(0),
            write_rate,
            writes: Throttle::new(Pacing::Deferred, move || rate.load(Ordering::Relaxed)),
            #[cfg(test)]
            pause: tokio::sync::Mutex::default(),
        }
    }
}

/// Counts as a running merge until it is dropped.
pub(crate) struct RunningMerge {
    counts: Arc<MergeCounts>,
    since: clock::Instant,
}

impl Drop for RunningMerge {
    fn drop(&mut self) {
        let micros = clock::now()
            .saturating_duration_since(self.since)
            .as_micros();
        self.counts
            .micros
            .fetch_add(u64::try_from(micros).unwrap_or(0), Ordering::Relaxed);
        self.counts.running.fetch_sub(1, Ordering::Relaxed);
    }
}

impl MergeCounts {
    pub(crate) fn add(&self, docs: u64) {
        self.started.fetch_add(1, Ordering::Relaxed);
        self.docs.fetch_add(docs, Ordering::Relaxed);
    }

    pub(crate) fn begin(self: &Arc<Self>) -> RunningMerge {
        self.running.fetch_add(1, Ordering::Relaxed);
        #[cfg(test)]
        drop(self.pause.blocking_lock());
        RunningMerge {
            counts: Arc::clone(self),
            since: clock::now(),
        }
    }

    pub(crate) fn running(&self) -> u64 {
        self.running.load(Ordering::Relaxed)
    }

    /// Sets or lifts the limit on the bytes of writes a second.
    pub(crate) fn limit_writes(&self, rate: Option<u64>) {
        self.write_rate.store(rate.unwrap_or(0), Ordering::Relaxed);
    }

    /// Returns the limit on the bytes of writes a second, if there is one.
    pub(crate) fn write_rate(&self) -> Option<u64> {
        Some(self.write_rate.load(Ordering::Relaxed)).filter(|rate| *rate > 0)
    }

    /// Waits for the turn of a write of this size, if writes are limited. At `limit` the write goes
    /// ahead anyway.
    pub(crate) async fn admit_write(&self, bytes: impl FnOnce() -> usize, limit: clock::Instant) {
        if let Some(bytes) = self
            .write_rate()
            .map(|_| bytes())
            .filter(|bytes| *bytes > 0)
        {
            clock::timeout(
                limit.saturating_duration_since(clock::now()),
                self.writes.admit(bytes as u64),
            )
            .await;
        }
    }

    /// The merges that were started, and the time of those that have ended.
    pub(crate) fn total(&self) -> Total {
        Total {
            count: self.started.load(Ordering::Relaxed),
            millis: self.micros.load(Ordering::Relaxed) / 1000,
        }
    }

    pub(crate) fn docs(&self) -> u64 {
        self.docs.load(Ordering::Relaxed)
    }
}

/// The statistics of one kind of reader context.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContextStats {
    /// The contexts that are open.
    pub current: u64,
    /// The contexts that were freed, and how long they were open.
    pub freed: Total,
}

impl AddAssign for ContextStats {
    fn add_assign(&mut self, other: Self) {
        self.current += other.current;
        self.freed += other.freed;
    }
}

/// Counts one kind of reader context. Clones share their counts.
#[derive(Clone, Debug, Default)]
pub struct ContextCounter(Arc<Mutex<ContextStats>>);

impl ContextCounter {
    /// Records a new context.
    pub fn opened(&self) {
        self.0.lock().current += 1;
    }

    /// Records the end of a context.
    pub fn freed(&self, lifetime: Duration) {
        let mut stats = self.0.lock();
        stats.current = stats.current.saturating_sub(1);
        stats.freed.add(lifetime);
    }

    pub(crate) fn stats(&self) -> ContextStats {
        *self.0.lock()
    }
}

/// The totals of one search statistics group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchTotals {
    /// Query phases.
    pub query: Total,
    /// Fetch phases.
    pub fetch: Total,
}

impl Total {
    fn add(&mut self, took: Duration) {
        self.count += 1;
        self.millis += u64::try_from(took.as_millis()).unwrap_or(u64::MAX);
    }
}

impl AddAssign for Total {
    fn add_assign(&mut self, other: Self) {
        self.count += other.count;
        self.millis += other.millis;
    }
}

impl AddAssign<&ShardStats> for ShardStats {
    /// Sums statistics across copies. Sequence numbers and checkpoints are left unchanged.
    fn add_assign(&mut self, other: &ShardStats) {
        self.docs += other.docs;
        self.deleted_docs += other.deleted_docs;
        self.set_aside_docs += other.set_aside_docs;
        self.store_bytes += other.store_bytes;
        self.segments += other.segments;
        self.translog_operations += other.translog_operations;
        self.translog_bytes += other.translog_bytes;
        self.history_operations += other.history_operations;
        self.history_bytes += other.history_bytes;
        self.indexing += other.indexing;
        self.delete += other.delete;
        self.version_conflicts += other.version_conflicts;
        self.rejected_documents += other.rejected_documents;
        self.noop_updates += other.noop_updates;
        self.refresh += other.refresh;
        self.flush += other.flush;
        self.periodic_flushes += other.periodic_flushes;
        self.merge += other.merge;
        self.merged_docs += other.merged_docs;
        self.activity += other.activity;
        self.merges_running += other.merges_running;
        self.get += other.get;
        self.get_missing += other.get_missing;
        self.query += other.query;
        self.fetch += other.fetch;
        self.request_cache += other.request_cache;
        self.segment_memory += other.segment_memory;
        self.scrolls += other.scrolls;
        self.points_in_time += other.points_in_time;
        for (sums, others) in [
            (&mut self.field_data, &other.field_data),
            (&mut self.completion, &other.completion),
        ] {
            for (field, bytes) in others {
                *sums.entry(field.clone()).or_default() += bytes;
            }
        }
        for (group, totals) in &other.search_groups {
            let sum = self.search_groups.entry(group.clone()).or_default();
            sum.query += totals.query;
            sum.fetch += totals.fetch;
        }
    }
}

/// One segment of the current searcher.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SegmentStats {
    /// The segment number. Segments are numbered as they are first seen, from 0 each time the shard
    /// is opened.
    pub generation: u64,
    /// Live documents.
    pub docs: u64,
    /// Deleted documents that still take space.
    pub deleted_docs: u64,
    /// Bytes of its files.
    pub bytes: u64,
    /// Whether the segment is in the last durable commit.
    pub committed: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Counter {
    count: AtomicU64,
    micros: AtomicU64,
}

impl Counter {
    pub(crate) fn add(&self, count: u64, took: Duration) {
        self.count.fetch_add(count, Ordering::Relaxed);
        self.micros.fetch_add(
            u64::try_from(took.as_micros()).unwrap_or(u64::MAX),
            Ordering::Relaxed,
        );
    }

    pub(crate) fn total(&self) -> Total {
        Total {
            count: self.count.load(Ordering::Relaxed),
            millis: self.micros.load(Ordering::Relaxed) / 1000,
        }
    }
}

/// Assigns small numbers to segments, whose tantivy ids are long and random.
#[derive(Debug, Default)]
pub(crate) struct SegmentNumbers {
    known: BTreeMap<String, u64>,
    next: u64,
}

impl SegmentNumbers {
    /// Returns the number of a segment, assigning the next one if it has none.
    pub(crate) fn of(&mut self, name: &str) -> u64 {
        if let Some(number) = self.known.get(name) {
            return *number;
        }
        let number = self.next;
        self.next += 1;
        self.known.insert(name.to_owned(), number);
        number
    }

    /// Drops the entries of segments that no longer exist.
    pub(crate) fn keep(&mut self, there: impl Fn(&str) -> bool) {
        self.known.retain(|name, _| there(name));
    }
}

#[derive(Debug, Default)]
pub(crate) struct Counters {
    pub(crate) rejected_documents: AtomicU64,
    pub(crate) noop_updates: AtomicU64,
    pub(crate) periodic_flushes: AtomicU64,
    pub(crate) query: Counter,
    pub(crate) fetch: Counter,
    pub(crate) scrolls: ContextCounter,
    pub(crate) points_in_time: ContextCounter,
    /// Totals by group. A search that names a group also counts in `query` and `fetch`.
    search_groups: Mutex<BTreeMap<String, SearchTotals>>,
    pub(crate) indexing: Counter,
    pub(crate) delete: Counter,
    pub(crate) version_conflicts: AtomicU64,
    pub(crate) refresh: Counter,
    pub(crate) flush: Counter,
    pub(crate) get: Counter,
    pub(crate) get_missing: AtomicU64,
    pub(crate) get_missing_time: Counter,
    suggest: Counter,
    queries_running: Gauge,
    fetches_running: Gauge,
    gets_running: Gauge,
    indexing_running: Gauge,
    deletes_running: Gauge,
}

/// A search is counted in at most this many of its groups.
const GROUPS_MAX: usize = 32;

/// New groups are ignored beyond this many, because clients choose the names.
const GROUPS_KEPT_MAX: usize = 1_000;
/// The same for the length of all names.
const GROUP_NAMES_BYTES_MAX: usize = 64 << 10;

impl Counters {
    pub(crate) fn activity(&self) -> Activity {
        Activity {
            queries: self.queries_running.get(),
            fetches: self.fetches_running.get(),
            gets: self.gets_running.get(),
            indexing: self.indexing_running.get(),
            deleting: self.deletes_running.get(),
            suggest: self.suggest.total(),
            get_missing_millis: self.get_missing_time.total().millis,
        }
    }

    fn in_groups(&self, groups: &[String], add: impl Fn(&mut SearchTotals)) {
        if groups.is_empty() {
            return;
        }
        let mut kept = self.search_groups.lock();
        for group in groups.iter().take(GROUPS_MAX) {
            let has_room = || {
                kept.len() < GROUPS_KEPT_MAX
                    && kept.keys().chain([group]).map(String::len).sum::<usize>()
                        <= GROUP_NAMES_BYTES_MAX
            };
            if kept.contains_key(group) || has_room() {
                add(kept.entry(group.clone()).or_default());
            }
        }
    }

    pub(crate) fn count_query(&self, took: Duration, groups: &[String]) {
        self.query.add(1, took);
        self.in_groups(groups, |totals| totals.query.add(took));
    }

    pub(crate) fn count_fetch(&self, took: Duration, groups: &[String]) {
        self.fetch.add(1, took);
        self.in_groups(groups, |totals| totals.fetch.add(took));
    }

    pub(crate) fn search_groups(&self) -> BTreeMap<String, SearchTotals> {
        self.search_groups.lock().clone()
    }
}

/// The checkpoints and status of a shard, published to waiters through a watch channel.
#[derive(Clone, Debug)]
pub(crate) struct Progress {
    /// Everything up to here is written to the translog file, but possibly not synced.
    pub(crate) written: SeqNo,
    /// Everything up to here is durable on this copy.
    pub(crate) local: SeqNo,
    /// The confirmed checkpoint, or less under a ceiling or a hold. Operations up to here are
    /// committed.
    pub(crate) global: SeqNo,
    /// Everything up to here is durable on every in-sync copy.
    pub(crate) confirmed: SeqNo,
    /// Everything up to here is durable on every other in-sync copy. Decreases when a lagging copy
    /// is marked in sync.
    pub(crate) copied: SeqNo,
    /// The end of the translog when this copy was promoted. Until the global checkpoint reaches it,
    /// the copy cannot tell which of those operations were acknowledged.
    pub(crate) promoted: SeqNo,
    /// Everything up to here is searchable.
    pub(crate) refreshed: SeqNo,
    /// The number of translog truncations.
    pub(crate) cuts: u64,
    /// Whether the shard is closed, in which case waiters can expect no further progress.
    pub(crate) closed: bool,
    /// The error that failed the shard.
    pub(crate) failed: Option<tandem_common::Error>,
}

impl Progress {
    /// Checks the order of the checkpoints, in builds with debug assertions. Call it after each
    /// change of one.
    pub(crate) fn assert_ordered(&self) {
        debug_assert!(
            self.global <= self.local,
            "an operation is committed that this copy lacks: {self:?}"
        );
        self.assert_ordered_during_sync();
    }

    /// The same for a caller that may run after a sync has told the tracker of the local
    /// checkpoint, and before it has published that.
    pub(crate) fn assert_ordered_during_sync(&self) {
        debug_assert!(
            self.local <= self.written,
            "an operation is durable before it is written: {self:?}"
        );
        debug_assert!(
            self.global <= self.confirmed,
            "an operation is committed that an in-sync copy lacks: {self:?}"
        );
    }
}
