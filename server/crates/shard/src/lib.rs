//! One shard copy on disk: translog, index, sequence numbers and history.
//!
//! - *What it is*: [`IndexShard`] and its parts. `write` appends to the `translog`. The disk sync,
//!   the index (`refresh`), replicas and followers (`replicate`) are cursors on that log. `store`
//!   owns the files.
//! - *Types to know*: [`IndexShard`], [`WriteOperation`], [`LoggedOperation`], [`ShardSearcher`],
//!   [`HistoryState`], [`CommitLease`], [`CopiedLog`], [`IndexBuffer`], and the module [`delta`].
//! - **Invariants**: the translog has no gaps. A write is acknowledged when the global checkpoint
//!   reaches it, and that checkpoint never moves back. Operations above it go to replicas only,
//!   never to the index or to a follower. On a delayed follower, a ceiling limits the global
//!   checkpoint. History is retained from the lowest retention lease on. Nothing here knows other
//!   nodes or the cluster state.
//! - *How it fails*: a failed sync, corruption or a tantivy error fails the shard: later calls
//!   return that error. Open searchers keep working, but see [`IndexShard::unless_damaged`]. A full
//!   disk refuses only writes, until there is space. A record that cannot be indexed is set aside.
//! - *How it is tested*: `tests/` holds crashes, corruption, a model under random operations, a
//!   leader with a follower, and three copies under faults, all in one process.
#![warn(missing_docs)]

mod branch;
pub mod delta;
mod engine;
mod events;
mod get;
mod live_documents;
mod operation;
mod permits;
mod refresh;
mod replicate;
mod request_cache;
mod resize;
mod retry_pause;
pub mod seqno;
mod settings;
mod stats;
mod store;
#[cfg(test)]
mod tests;
mod translog;
mod write;

pub use branch::BranchPoint;
pub use engine::ONLY_DELETES;
pub use events::ShardEvents;
pub use operation::{
    Condition, LoggedKind, LoggedOperation, ParsedOperation, WriteKind, WriteOperation,
    WriteOutcome, WriteResult,
};
pub use refresh::backlog::IndexBuffer;
pub use refresh::freshness::Freshness;
pub use replicate::ceiling::{CheckpointHold, HOLD_MAX};
pub use replicate::copied_log::CopiedLog;
pub use replicate::history::HistoryState;
pub use replicate::replica::CopyProgress;
pub use request_cache::{RequestCache, RequestCacheStats};
pub use seqno::{Fork, Lineage, RetentionLease, TermStart};
pub use stats::{
    ContextCounter, ContextStats, HeldStats, SearchTotals, SegmentStats, ShardStats, Total,
};
pub use store::commit_stats::CommitStats;
pub use store::files::{CommitFile, CommitLease, CopiedCommit};
pub use store::incoming::{IncomingFile, IncomingFiles};
pub use store::open::{has_store, stored_segments};
pub use write::attempts::{Attempt, EarlierWrite, RetriedWrite};

use tandem_index::searcher::{self, ShardSearcher};

use arc_swap::ArcSwap;
use engine::Engine;
use parking_lot::Mutex;
use seqno::{ReplicationTracker, RetentionLeases};
use settings::ShardSettings;
use stats::{Counters, Progress, SegmentNumbers};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;
use store::codec::Codec;
use store::directory::NrtDirectory;
use store::folder_lock::FolderLock;
use tandem_analysis::AnalyzerRegistry;
use tandem_common::env::clock::{self, Instant};
use tandem_common::sync_queue::SyncQueue;
use tandem_common::{Error, PrimaryTerm, Result, SeqNo, Settings, ShardId, Tasks, log};
use tandem_mapping::Mapping;
use tokio::sync::{Notify, watch};
use translog::Translog;
use write::sequencer::Sequencer;

/// The parameters for opening a shard copy.
#[derive(Clone)]
pub struct OpenShard {
    /// The shard.
    pub shard: ShardId,
    /// The folder of this copy.
    pub path: PathBuf,
    /// The mapping of the index.
    pub mapping: Arc<Mapping>,
    /// The analyzers of the index.
    pub analysis: Arc<AnalyzerRegistry>,
    /// The settings of the index, flat.
    pub settings: Arc<Settings>,
    /// Where background work runs.
    pub tasks: Tasks,
    /// The indexing buffer shared by the shards of a node.
    pub buffer: IndexBuffer,
    /// The ceiling of the global checkpoint; see [`IndexShard::set_ceiling`].
    pub ceiling: Option<SeqNo>,
}

/// One shard copy. Dropping it stops its background work without a flush, as a crash would.
pub struct IndexShard {
    inner: Arc<Inner>,
}

/// The role of a copy, which decides whose operations it takes. An active copy changes its role
/// only under a higher primary term.
///
/// ```text
///              ┌────────────► Primary ◄──── follower promotion ─┐
///              │                 ▲  └─────── failback ───────┐  │
///              │             failover                        ▼  │
/// Inactive ────┼────────────► Replica ────── failover ────► Follower
///              └───────────────────────────────────────────────▲
///
/// any role ── close ──► Closed
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    /// Opened, but not yet assigned a role.
    Inactive,
    /// The primary: writes are sequenced here, under this term.
    Primary(PrimaryTerm),
    /// The primary of a follower index: operations arrive already sequenced from another cluster.
    /// The term is used only for fencing.
    Follower(PrimaryTerm),
    /// A replica: operations come from the primary of this term, in sequence order.
    Replica(PrimaryTerm),
    /// Closed.
    Closed,
}

impl Role {
    /// Returns the primary term of an active role.
    fn primary_term(self) -> Option<PrimaryTerm> {
        match self {
            Role::Primary(primary_term)
            | Role::Follower(primary_term)
            | Role::Replica(primary_term) => Some(primary_term),
            Role::Inactive | Role::Closed => None,
        }
    }
}

/// The name of this copy in its own tracker.
const SELF: &str = "_self";

struct Inner {
    shard: ShardId,
    /// The folder of the copy.
    base: PathBuf,
    /// The folder of the current store generation. A delta resync changes it.
    path: PathBuf,
    tasks: Tasks,
    analysis: Arc<AnalyzerRegistry>,
    mapping: ArcSwap<Mapping>,
    settings: ArcSwap<ShardSettings>,
    buffer: IndexBuffer,
    /// The files of the index, for work that does not hold the engine.
    directory: NrtDirectory,
    log: Translog,
    /// Queues the disk syncs of this translog.
    syncs: SyncQueue,
    sequencer: Mutex<Sequencer>,
    tracker: Mutex<ReplicationTracker>,
    leases: Mutex<RetentionLeases>,
    /// Held while retention leases are updated and persisted, so that an older state never
    /// overwrites a newer one.
    lease_turn: Arc<tokio::sync::Mutex<()>>,
    engine: Arc<tokio::sync::Mutex<Engine>>,
    /// Held during a flush and during role changes.
    flush_turn: tokio::sync::Mutex<()>,
    searcher: ArcSwap<ShardSearcher>,
    segment_numbers: Mutex<SegmentNumbers>,
    /// Last in the lock order: borrow it briefly, and take no other lock meanwhile.
    progress: watch::Sender<Progress>,
    /// The checkpoint of the durable commit.
    durable: AtomicI64,
    counters: Counters,
    request_cache: RequestCache,
    merges: Arc<stats::MergeCounts>,
    work: Work,
    /// The lock on the folder, released when the shard is closed.
    folder_lock: Mutex<Option<FolderLock>>,
}

/// The signals and state of the background loops.
struct Work {
    index_wake: Notify,
    index_running: AtomicBool,
    log_wake: Notify,
    log_running: AtomicBool,
    /// Wakes the tasks that stream to other copies: an operation was appended, the global
    /// checkpoint advanced, a copy acknowledged, the mapping or role changed, or the shard stopped.
    news: Notify,
    sync_wanted: AtomicBool,
    suspension: Mutex<Option<write::async_durability::Suspension>>,
    /// The last operation when the durability changed from `async` to `request`.
    last_async: Mutex<SeqNo>,
    /// The last operation that was acknowledged without a wait for its sync.
    last_acknowledged_early: Mutex<SeqNo>,
    stopped: AtomicBool,
    /// Set from a disk-full error of the translog (or the index) until its next successful write.
    /// Operations are rejected meanwhile.
    log_full: AtomicBool,
    index_full: AtomicBool,
    /// Set once a record could not be indexed; see `refresh::set_aside`.
    screens: AtomicBool,
    /// The number of running force merges.
    merging: AtomicUsize,
    /// Held by the one of them whose turn it is.
    merge_turn: tokio::sync::Mutex<()>,
    /// Whether a flush started by the indexing loop is running.
    flushing: AtomicBool,
    flush_pause: retry_pause::RetryPause,
    /// Whether the task that builds filters of ids is running.
    building_id_filters: AtomicBool,
    /// The times of the last write, search, refresh and sync, and the duration of that refresh.
    times: Mutex<Times>,
    arrivals: Mutex<refresh::freshness::Arrivals>,
    /// Shared by the write requests in flight; see [`IndexShard::write_permit`].
    permits: Arc<tokio::sync::RwLock<()>>,
    /// The first operation that each [`BranchPoint`] or source of a delta resync needs.
    kept_history: Mutex<Vec<Weak<SeqNo>>>,
}

#[derive(Clone, Copy, Debug)]
struct Times {
    written: Instant,
    searched: Option<Instant>,
    refreshed: Instant,
    refresh_cost: Duration,
    synced: Instant,
}

impl Work {
    fn new() -> Self {
        let now = clock::now();
        Self {
            index_wake: Notify::new(),
            index_running: AtomicBool::new(false),
            log_wake: Notify::new(),
            suspension: Mutex::new(None),
            last_async: Mutex::new(SeqNo::NONE),
            last_acknowledged_early: Mutex::new(SeqNo::NONE),
            log_running: AtomicBool::new(false),
            news: Notify::new(),
            sync_wanted: AtomicBool::new(false),
            stopped: AtomicBool::new(false),
            log_full: AtomicBool::new(false),
            index_full: AtomicBool::new(false),
            screens: AtomicBool::new(false),
            merging: AtomicUsize::new(0),
            merge_turn: tokio::sync::Mutex::default(),
            flushing: AtomicBool::new(false),
            flush_pause: retry_pause::RetryPause::new(),
            building_id_filters: AtomicBool::new(false),
            times: Mutex::new(Times {
                written: now,
                searched: None,
                refreshed: now,
                refresh_cost: Duration::ZERO,
                synced: now,
            }),
            arrivals: Mutex::default(),
            permits: Arc::default(),
            kept_history: Mutex::default(),
        }
    }
}

impl IndexShard {
    /// Whether the shard is closed, in which case it makes no more progress to wait for.
    pub fn is_closed(&self) -> bool {
        self.inner.sequencer.lock().role == Role::Closed
    }

    /// The shard.
    pub fn shard_id(&self) -> &ShardId {
        &self.inner.shard
    }

    /// Updates the mapping, unless `mapping` is older. New fields are added to the schema before
    /// the next operations are applied.
    pub fn set_mapping(&self, mapping: Arc<Mapping>) {
        if mapping.version >= self.inner.mapping.load().version {
            self.inner.mapping.store(mapping);
            self.inner.work.news.notify_waiters();
            self.inner.wake_index();
        }
    }

    /// Updates the index settings.
    pub fn set_settings(&self, settings: Arc<Settings>) {
        self.inner.replace_settings(ShardSettings::new(&settings));
        self.inner.wake_index();
        self.inner.wake_log();
    }

    /// The current searcher. Cheap.
    pub fn searcher(&self) -> ShardSearcher {
        ShardSearcher::clone(&self.inner.searcher.load())
    }

    /// Returns the size of the retained translog. Cheap.
    pub fn history_bytes(&self) -> u64 {
        self.inner.log.extent().1
    }

    /// Returns the shard request cache, which holds the results of searches with `size: 0`.
    pub fn request_cache(&self) -> &RequestCache {
        &self.inner.request_cache
    }

    /// The analyzers of the index.
    pub fn analysis(&self) -> &Arc<AnalyzerRegistry> {
        &self.inner.analysis
    }

    /// The mapping in use.
    pub fn mapping(&self) -> Arc<Mapping> {
        self.inner.mapping.load_full()
    }

    /// Returns the error that failed the shard, if any.
    pub fn failure(&self) -> Option<Error> {
        self.inner.progress.borrow().failed.clone()
    }

    /// Returns the shard's statistics.
    pub fn stats(&self) -> ShardStats {
        let inner = &self.inner;
        let searcher = inner.searcher.load();
        let progress = inner.progress.borrow().clone();
        let (history_operations, history_bytes) = inner.log.extent();
        let durable = SeqNo(inner.durable.load(Ordering::Relaxed));
        let max_seq_no = inner.log.max_seq_no();
        let readers = searcher.searcher.segment_readers();
        let index_bytes = searcher.bytes_in(&store::open::index_folder(&inner.path));
        ShardStats {
            docs: searcher.searcher.num_docs(),
            deleted_docs: readers
                .iter()
                .map(|reader| u64::from(reader.num_deleted_docs()))
                .sum(),
            // A later call tries again after an error.
            set_aside_docs: searcher.set_aside().map_or(0, |found| found.len() as u64),
            store_bytes: index_bytes + history_bytes,
            segments: readers.len() as u64,
            translog_operations: u64::try_from(max_seq_no.0 - durable.0).unwrap_or(0),
            translog_bytes: if max_seq_no > durable {
                inner.log.bytes_above(durable)
            } else {
                0
            },
            history_operations,
            history_bytes,
            max_seq_no: max_seq_no.0,
            local_checkpoint: progress.local.0,
            global_checkpoint: progress.global.0,
            refreshed_checkpoint: progress.refreshed.0,
            indexing: inner.counters.indexing.total(),
            delete: inner.counters.delete.total(),
            version_conflicts: inner.counters.version_conflicts.load(Ordering::Relaxed),
            refresh: inner.counters.refresh.total(),
            flush: inner.counters.flush.total(),
            periodic_flushes: inner.counters.periodic_flushes.load(Ordering::Relaxed),
            merge: inner.merges.total(),
            merged_docs: inner.merges.docs(),
            activity: inner.counters.activity(),
            held: self.ceiling().map(|_| HeldStats {
                confirmed_checkpoint: progress.confirmed.0,
                operations: u64::try_from(max_seq_no.0 - progress.global.0).unwrap_or(0),
                bytes: inner.log.bytes_after(progress.global),
            }),
            get: inner.counters.get.total(),
            get_missing: inner.counters.get_missing.load(Ordering::Relaxed),
            rejected_documents: inner.counters.rejected_documents.load(Ordering::Relaxed),
            noop_updates: inner.counters.noop_updates.load(Ordering::Relaxed),
            // A force merge counts while it waits, too.
            merges_running: inner
                .merges
                .running()
                .max(inner.work.merging.load(Ordering::Relaxed) as u64),
            query: inner.counters.query.total(),
            fetch: inner.counters.fetch.total(),
            search_groups: inner.counters.search_groups(),
            field_data: searcher.field_data_bytes(),
            completion: searcher.suggestion_bytes(),
            request_cache: inner.request_cache.stats(),
            segment_memory: searcher.segment_memory(),
            scrolls: inner.counters.scrolls.stats(),
            points_in_time: inner.counters.points_in_time.stats(),
        }
    }

    /// Counts a no-op update.
    pub fn count_noop_update(&self) {
        self.inner
            .counters
            .noop_updates
            .fetch_add(1, Ordering::Relaxed);
    }

    /// Records a query phase in the statistics of the shard and of `groups`.
    pub fn count_query(&self, took: Duration, groups: &[String]) {
        self.inner.counters.count_query(took, groups);
    }

    /// Records a fetch phase in the statistics of the shard and of `groups`.
    pub fn count_fetch(&self, took: Duration, groups: &[String]) {
        self.inner.counters.count_fetch(took, groups);
    }

    /// Returns the counter of scroll contexts.
    pub fn scrolls(&self) -> &ContextCounter {
        &self.inner.counters.scrolls
    }

    /// Returns the counter of point in time contexts.
    pub fn points_in_time(&self) -> &ContextCounter {
        &self.inner.counters.points_in_time
    }

    /// Returns the segments of the current searcher, lowest generation number first.
    ///
    /// # Errors
    /// A durable commit that cannot be read.
    #[tandem_common::boxed]
    pub async fn segments(&self) -> Result<Vec<SegmentStats>> {
        self.segments_of(self.searcher()).await
    }

    /// As [`Self::segments`], for any searcher of this shard. A segment that was merged away since
    /// has a size of 0.
    #[tandem_common::boxed]
    pub async fn segments_of(&self, searcher: ShardSearcher) -> Result<Vec<SegmentStats>> {
        self.inner
            .with_engine(move |inner, engine| {
                let durable = engine.durable_segments()?;
                let folder = store::open::index_folder(&inner.path);
                let mut numbers = inner.segment_numbers.lock();
                let readers = searcher.searcher.segment_readers();
                let mut found: Vec<SegmentStats> = readers
                    .iter()
                    .map(|reader| {
                        let name = reader.segment_id().uuid_string();
                        SegmentStats {
                            generation: numbers.of(&name),
                            docs: u64::from(reader.num_docs()),
                            deleted_docs: u64::from(reader.num_deleted_docs()),
                            bytes: searcher::files_bytes(&folder, &name),
                            committed: durable.contains(&name),
                        }
                    })
                    .collect();
                let current = inner.searcher.load();
                let in_use = readers.iter().chain(current.searcher.segment_readers());
                numbers.keep(|name| {
                    in_use
                        .clone()
                        .any(|reader| reader.segment_id().uuid_string() == name)
                });
                found.sort_by_key(|segment| segment.generation);
                Ok(found)
            })
            .await
    }
}

impl Drop for IndexShard {
    fn drop(&mut self) {
        self.inner.stop();
    }
}

impl Inner {
    fn stopped(&self) -> bool {
        self.work.stopped.load(Ordering::Acquire)
    }

    /// Returns the codec of new segments.
    fn codec(&self) -> Codec {
        self.settings.load().codec
    }

    /// Ends the background loops.
    fn stop(&self) {
        self.work.stopped.store(true, Ordering::Release);
        self.work.index_wake.notify_one();
        self.work.log_wake.notify_one();
        self.work.news.notify_waiters();
    }

    /// Returns an error if the shard has failed or is closed.
    fn check(&self) -> Result<()> {
        if let Some(error) = &self.progress.borrow().failed {
            return Err(error.clone());
        }
        if self.sequencer.lock().role == Role::Closed {
            Err(self.closed())
        } else {
            Ok(())
        }
    }

    fn closed(&self) -> Error {
        Error::ShardNotReady {
            reason: format!("{} is closed", self.shard),
        }
    }

    /// Fails the shard: all later calls return this error. Open searchers keep working.
    fn fail(&self, error: Error) {
        log::error!(shard = %self.shard, %error, "shard failed");
        self.progress.send_modify(|progress| {
            progress.failed.get_or_insert(error);
        });
        self.buffer.events().count_failure();
        self.stop();
    }

    /// Fails the shard, unless the error is a full disk, which is transient, or the shard was
    /// closed meanwhile.
    fn judge(&self, error: &Error) {
        if !matches!(error, Error::DiskFull { .. } | Error::ShardNotReady { .. }) {
            self.fail(error.clone());
        }
    }

    /// Sets or clears the disk-full flag `part` of the translog or the index, and logs a change.
    fn note_space(&self, full: bool, part: &AtomicBool) {
        if part.swap(full, Ordering::AcqRel) != full {
            if full {
                self.buffer.events().count_full_disk();
                log::warn!(shard = %self.shard, "the disk is full; writes are rejected");
            } else {
                log::info!(shard = %self.shard, "the disk has space again");
            }
        }
    }

    /// Refuses operations while the disk is full.
    fn check_space(&self) -> Result<()> {
        let full = self.work.log_full.load(Ordering::Acquire)
            || self.work.index_full.load(Ordering::Acquire);
        if full {
            Err(Error::disk_full_block(&self.shard.index))
        } else {
            Ok(())
        }
    }

    /// Waits until `reached` holds. Returns an error if the shard fails or closes first, or at the
    /// deadline.
    async fn wait(
        &self,
        deadline: Instant,
        what: &str,
        reached: impl Fn(&Progress) -> bool,
    ) -> Result<()> {
        let mut progress = self.progress.subscribe();
        let waiting = progress
            .wait_for(|progress| progress.failed.is_some() || progress.closed || reached(progress));
        let left = deadline.saturating_duration_since(clock::now());
        match clock::timeout(left, waiting).await {
            Some(Ok(progress)) => match &progress.failed {
                Some(error) if !reached(&progress) => Err(error.clone()),
                None if !reached(&progress) => Err(self.closed()),
                _ => Ok(()),
            },
            Some(Err(_)) => Err(self.closed()),
            None => Err(Error::Timeout {
                reason: format!("{} timed out while waiting for {what}", self.shard),
            }),
        }
    }

    /// Waits until `reached` holds for the translog operation with this sequence number and op
    /// term.
    ///
    /// # Errors
    /// [`Error::ShardNotReady`] if a translog truncation has rolled the operation back. Another
    /// operation may have its sequence number by then.
    async fn wait_for_operation(
        &self,
        deadline: Instant,
        what: &str,
        (seq_no, op_term): (SeqNo, PrimaryTerm),
        reached: impl Fn(&Progress) -> bool,
    ) -> Result<()> {
        loop {
            let cuts = self.log.cuts();
            if self.log.op_term_at(seq_no) != Some(op_term) {
                return Err(Error::ShardNotReady {
                    reason: format!(
                        "{} is not the primary any more: [{seq_no}] was undone",
                        self.shard
                    ),
                });
            }
            self.wait(deadline, what, |progress| {
                progress.cuts > cuts || reached(progress)
            })
            .await?;
            if self.log.cuts() == cuts {
                return Ok(());
            }
        }
    }

    /// As [`Self::wait_for_operation`], but gives up if the disk stays full. A waiting write holds
    /// up its client and any switchover.
    async fn wait_for_write(
        &self,
        deadline: Instant,
        operation: (SeqNo, PrimaryTerm),
        reached: impl Fn(&Progress) -> bool,
    ) -> Result<()> {
        /// How long a sequenced write waits for space.
        const SPACE_WAIT: Duration = Duration::from_secs(3);
        loop {
            let until = deadline.min(clock::now() + SPACE_WAIT);
            match self
                .wait_for_operation(until, "the write", operation, &reached)
                .await
            {
                Err(Error::Timeout { .. }) if until < deadline => {}
                outcome => return outcome,
            }
            if self.work.log_full.load(Ordering::Acquire) {
                // The operation stays queued, so this must not be a 429, which says that nothing
                // was written.
                let reason = format!(
                    "{} has no disk space for its translog; the write may or may not last",
                    self.shard
                );
                return Err(Error::named("unavailable_shards_exception", 503, reason));
            }
        }
    }

    fn global(&self) -> SeqNo {
        self.progress.borrow().global
    }
}
