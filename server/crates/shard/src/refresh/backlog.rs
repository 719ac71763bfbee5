//! Memory accounting for unrefreshed operations, per shard and per node. Until a refresh, the
//! operations in the translog's tail, their parsed documents, their version map entries and the
//! indexing buffers all use memory.
//!
//! Backpressure rises with the backlog: first the shard refreshes early, then writes wait for
//! indexing, and finally writes are rejected before they are sequenced.

use crate::ShardEvents;
use crate::engine::Writers;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tandem_common::settings::catalogue::INDEX_BUFFER_SIZE;
use tandem_common::{Error, Result, SeqNo, ShardId, blocking, units};
use tokio::sync::futures::Notified;
use tokio::sync::{Notify, RwLock, Semaphore};

/// The backlog limit of one shard, regardless of the node's limit. Each indexing thread makes a
/// segment of its part of the backlog, so the limit grows beyond this many processors.
const SHARD_BYTES_MAX: usize = 256 << 20;
const PROCESSORS_PER_LIMIT: usize = 8;

/// A backlog of this size takes about 100 ms to refresh.
const REFRESH_THRESHOLD_BYTES: usize = 8 << 20;

/// Up to this size, unapplied operations use far less memory than the buffers of an open segment
/// would.
const SMALL_BYTES: usize = 512 << 10;

/// Up to this size, handing operations to the indexing thread is a large part of the cost of
/// indexing them.
const FEW_BYTES: usize = 64 << 10;

/// Unsynced operations may take this part of a shard's limit. It is small, because they also take
/// memory on the nodes of the replicas, which cannot ask the primary for a sync.
const UNSYNCED_PART: usize = 32;

/// The minimum buffer size if it is set as a percentage (OpenSearch's
/// `indices.memory.min_index_buffer_size`).
const NODE_BYTES_MIN: usize = 48 << 20;

/// That minimum is at most this part of the memory, because open segments take a multiple of the
/// buffer.
const MINIMUM_PART: u64 = 10;

/// After a restart, the id filters of all shards are due at once. Their builds get one processor of
/// this many.
const PROCESSORS_PER_ID_FILTER: usize = 4;

/// The node-wide memory budget for unrefreshed operations. Every shard has a clone, so it also
/// carries what else the shards share.
#[derive(Clone, Debug)]
pub struct IndexBuffer {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    bytes_max: usize,
    used: AtomicUsize,
    /// The number of shards with unrefreshed operations.
    shards: AtomicUsize,
    /// Wakes all indexing and group commit loops when memory pressure begins, and throttled writes
    /// when the pressure ends.
    changed: Notify,
    deferred_refresh: tokio::sync::Mutex<()>,
    id_filter_turns: Semaphore,
    /// Force merges share it, except one that has found no room beside the others.
    force_merges: RwLock<()>,
    writers: Writers,
    events: ShardEvents,
}

impl Default for IndexBuffer {
    /// Creates a budget equal to the limit of one shard.
    fn default() -> Self {
        Self::new(SHARD_BYTES_MAX)
    }
}

impl IndexBuffer {
    /// Creates a budget of `bytes_max` for all shards together.
    pub fn new(bytes_max: usize) -> Self {
        Self {
            shared: Arc::new(Shared {
                bytes_max,
                used: AtomicUsize::new(0),
                shards: AtomicUsize::new(0),
                changed: Notify::new(),
                deferred_refresh: tokio::sync::Mutex::default(),
                id_filter_turns: Semaphore::new(
                    blocking::processors().div_ceil(PROCESSORS_PER_ID_FILTER),
                ),
                force_merges: RwLock::default(),
                writers: Writers::new(bytes_max),
                events: ShardEvents::default(),
            }),
        }
    }

    /// Parses `indices.memory.index_buffer_size`: a size, or a percentage of `memory` bytes such as
    /// `10%`.
    ///
    /// # Errors
    /// The value is neither a size nor a percentage.
    pub fn from_setting(text: &str, memory: u64) -> Result<Self> {
        let key = INDEX_BUFFER_SIZE.key;
        let bytes = match text.trim().strip_suffix('%') {
            Some(share) => {
                let share: f64 = share.trim().parse().map_err(|_| {
                    Error::parse(format!("failed to parse [{key}] with value [{text}]"))
                })?;
                #[allow(
                    clippy::cast_possible_truncation,
                    clippy::cast_sign_loss,
                    reason = "a share of the memory, and the cast saturates"
                )]
                let bytes = (memory as f64 / 100.0 * share.clamp(0.0, 100.0)) as usize;
                bytes.max(
                    NODE_BYTES_MIN
                        .min(usize::try_from(memory / MINIMUM_PART).unwrap_or(usize::MAX)),
                )
            }
            None => usize::try_from(units::parse_bytes(text, key)?).unwrap_or(usize::MAX),
        };
        Ok(Self::new(bytes))
    }

    /// Returns the counters of all shards that use this buffer.
    pub fn events(&self) -> &ShardEvents {
        &self.shared.events
    }

    pub(crate) fn writers(&self) -> &Writers {
        &self.shared.writers
    }

    pub(crate) fn id_filter_turns(&self) -> &Semaphore {
        &self.shared.id_filter_turns
    }

    pub(crate) fn force_merges(&self) -> &RwLock<()> {
        &self.shared.force_merges
    }

    fn used(&self) -> usize {
        self.shared.used.load(Ordering::Relaxed)
    }

    /// How many shards have something to refresh.
    pub(crate) fn shards(&self) -> usize {
        self.shared.shards.load(Ordering::Relaxed)
    }

    /// Whether usage exceeds this many quarters of the budget.
    fn above(&self, quarters: usize) -> bool {
        self.used() > self.shared.bytes_max / 4 * quarters
    }

    fn add(&self, bytes: usize) {
        let needs_refresh_now = self.above(2);
        self.shared.used.fetch_add(bytes, Ordering::Relaxed);
        if !needs_refresh_now && self.above(2) {
            self.shared.changed.notify_waiters();
        }
    }

    fn subtract(&self, bytes: usize) {
        let slowed = self.above(3);
        self.shared.used.fetch_sub(bytes, Ordering::Relaxed);
        if slowed && !self.above(3) {
            self.shared.changed.notify_waiters();
        }
    }

    /// Runs deferred refreshes one at a time. Shards written together become due together, and this
    /// lets them reuse the same memory.
    pub(crate) async fn deferred_refresh_turn(&self) -> tokio::sync::MutexGuard<'_, ()> {
        self.shared.deferred_refresh.lock().await
    }

    /// Completes when memory pressure requires a sync and a refresh, or when write throttling ends.
    /// Cancel-safe.
    pub(crate) fn changed(&self) -> Notified<'_> {
        self.shared.changed.notified()
    }
}

/// The sizes of one shard's unrefreshed operations.
#[derive(Debug)]
pub(crate) struct Backlog {
    buffer: IndexBuffer,
    /// The batches that are not refreshed.
    batches: VecDeque<Batch>,
    bytes: usize,
    /// The number of leading batches that are fully applied.
    applied_batches: usize,
    applied_bytes: usize,
    /// The bytes added since [`Self::note_synced`].
    unsynced_bytes: usize,
}

#[derive(Clone, Copy, Debug)]
struct Batch {
    /// Its last operation.
    last: SeqNo,
    bytes: usize,
    /// The part of `bytes` that stands for parsed documents.
    parsed_bytes: usize,
}

impl Backlog {
    pub(crate) fn new(buffer: IndexBuffer) -> Self {
        Self {
            buffer,
            batches: VecDeque::new(),
            bytes: 0,
            applied_batches: 0,
            applied_bytes: 0,
            unsynced_bytes: 0,
        }
    }

    /// Returns this shard's backlog limit.
    fn bytes_max(&self) -> usize {
        (SHARD_BYTES_MAX * blocking::processors().div_ceil(PROCESSORS_PER_LIMIT))
            .min(self.buffer.shared.bytes_max)
    }

    /// Adds a sequenced batch that ends at `last`.
    pub(crate) fn add(&mut self, last: SeqNo, bytes: usize) {
        self.push(Batch {
            last,
            bytes,
            parsed_bytes: 0,
        });
    }

    /// As [`Self::add`], for a batch whose parsed documents are kept. They take about as much
    /// memory as their sources.
    pub(crate) fn add_parsed(&mut self, last: SeqNo, bytes: usize) {
        self.push(Batch {
            last,
            bytes: 2 * bytes,
            parsed_bytes: bytes,
        });
    }

    fn push(&mut self, batch: Batch) {
        let bytes = batch.bytes;
        if self.batches.is_empty() {
            self.buffer.shared.shards.fetch_add(1, Ordering::Relaxed);
        }
        self.batches.push_back(batch);
        self.bytes += bytes;
        self.unsynced_bytes = self.unsynced_bytes.saturating_add(bytes);
        self.buffer.add(bytes);
    }

    /// Releases the batches that end at or below `refreshed`.
    pub(crate) fn release(&mut self, refreshed: SeqNo) {
        let before = self.bytes;
        let had = !self.batches.is_empty();
        while let Some(Batch { last, bytes, .. }) = self.batches.front().copied()
            && last <= refreshed
        {
            self.batches.pop_front();
            self.bytes = self.bytes.saturating_sub(bytes);
            if self.applied_batches > 0 {
                self.applied_batches -= 1;
                self.applied_bytes = self.applied_bytes.saturating_sub(bytes);
            }
        }
        if had && self.batches.is_empty() {
            self.buffer.shared.shards.fetch_sub(1, Ordering::Relaxed);
            self.batches.shrink_to(16);
        }
        if before > self.bytes {
            self.buffer.subtract(before - self.bytes);
        }
    }

    /// Records that the index has applied operations up to `applied`.
    pub(crate) fn note_applied(&mut self, applied: SeqNo) {
        while let Some(Batch { last, bytes, .. }) = self.batches.get(self.applied_batches).copied()
            && last <= applied
        {
            self.applied_batches += 1;
            self.applied_bytes += bytes;
        }
    }

    /// Stops counting the parsed documents of applied batches, which are freed, as far as the rest
    /// covers the open segment. Fewer early refreshes mean fewer merges.
    pub(crate) fn note_segment(&mut self, segment_bytes: usize) {
        let spare = self.applied_bytes.saturating_sub(segment_bytes);
        let mut freed = 0;
        for batch in self.batches.iter_mut().take(self.applied_batches).rev() {
            if batch.parsed_bytes == 0 || freed + batch.parsed_bytes > spare {
                break;
            }
            freed += batch.parsed_bytes;
            batch.bytes -= std::mem::take(&mut batch.parsed_bytes);
        }
        self.bytes -= freed;
        self.applied_bytes -= freed;
        self.buffer.subtract(freed);
    }

    /// Handles a translog truncation above `last`. Truncated batches keep their full size until
    /// `last` is refreshed.
    pub(crate) fn cut(&mut self, last: SeqNo) {
        for batch in &mut self.batches {
            batch.last = batch.last.min(last);
        }
    }

    /// Records that a translog sync begins, which covers all batches so far.
    pub(crate) fn note_synced(&mut self) {
        self.unsynced_bytes = 0;
    }

    /// Whether the translog must be synced now, so that the backlog can shrink.
    pub(crate) fn needs_sync(&self) -> bool {
        self.unsynced_bytes > self.bytes_max() / UNSYNCED_PART
            || (self.unsynced_bytes > 0 && self.buffer.above(2))
    }

    /// Whether memory pressure requires a refresh now. Only applied operations count, because a
    /// refresh frees no others.
    pub(crate) fn needs_refresh_now(&self) -> bool {
        self.applied_bytes > self.bytes_max() / 4
            || (self.applied_bytes > 0 && self.buffer.above(2))
    }

    /// Whether refreshing the applied operations would noticeably delay a waiting search.
    pub(crate) fn exceeds_refresh_threshold(&self) -> bool {
        self.applied_bytes > REFRESH_THRESHOLD_BYTES
    }

    /// Whether the backlog is non-empty, but small enough to leave unapplied.
    pub(crate) fn is_small(&self) -> bool {
        (1..=SMALL_BYTES).contains(&self.bytes) && !self.buffer.above(1)
    }

    /// Whether there are unapplied operations, but so few that they should wait for more.
    pub(crate) fn has_few_unapplied(&self) -> bool {
        (1..=FEW_BYTES).contains(&self.bytes.saturating_sub(self.applied_bytes))
            && !self.buffer.above(1)
    }

    /// Whether writes should wait for indexing. This throttles a closed-loop client long before its
    /// writes would be rejected.
    pub(crate) fn slowed(&self) -> bool {
        self.bytes > self.bytes_max() / 2 || self.buffer.above(3)
    }

    /// Rejects writes if the shard or the node is over its limit.
    ///
    /// # Errors
    /// [`Error::Rejected`].
    pub(crate) fn admit(&self, shard: &ShardId) -> Result<()> {
        let max = self.bytes_max();
        if self.bytes <= max && !self.buffer.above(4) {
            return Ok(());
        }
        let Self { bytes, buffer, .. } = self;
        Err(Error::Rejected {
            reason: format!(
                "rejected execution of primary operation [shard_detail=[{shard}], primary_operation_bytes={bytes}, \
                 max_primary_bytes={max}, node_bytes={}, max_node_bytes={}]",
                buffer.used(),
                buffer.shared.bytes_max
            ),
        })
    }
}

impl Drop for Backlog {
    fn drop(&mut self) {
        if !self.batches.is_empty() {
            self.buffer.shared.shards.fetch_sub(1, Ordering::Relaxed);
        }
        self.buffer.subtract(self.bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::IndexUuid;

    fn shard() -> ShardId {
        ShardId {
            index: "a".into(),
            index_uuid: IndexUuid("u".into()),
            shard: 0,
        }
    }

    #[test]
    fn backpressure_rises_in_steps_and_falls_after_a_refresh() {
        let mut backlog = Backlog::new(IndexBuffer::new(400));
        let state = |backlog: &Backlog| {
            (
                backlog.needs_refresh_now(),
                backlog.slowed(),
                backlog.admit(&shard()).is_err(),
            )
        };
        backlog.add(SeqNo(0), 101);
        assert_eq!(
            state(&backlog),
            (false, false, false),
            "what is not applied would not be freed"
        );
        backlog.note_applied(SeqNo(0));
        assert_eq!(state(&backlog), (true, false, false));
        backlog.add(SeqNo(1), 100);
        assert_eq!(state(&backlog), (true, true, false));
        backlog.add(SeqNo(2), 200);
        assert_eq!(state(&backlog), (true, true, true));
        backlog.release(SeqNo(1));
        assert_eq!(state(&backlog), (false, false, false));
        assert_eq!(backlog.buffer.used(), 200);
    }

    #[test]
    fn parsed_documents_count_until_they_are_applied_to_a_segment_that_is_smaller() {
        for (segment_bytes, counted) in [(0, 400), (200, 400), (201, 500), (301, 600), (9_000, 600)]
        {
            let mut backlog = Backlog::new(IndexBuffer::new(1_000));
            (0..3).for_each(|last| backlog.add_parsed(SeqNo(last), 100));
            backlog.note_applied(SeqNo(1));
            backlog.note_segment(segment_bytes);
            backlog.note_segment(segment_bytes);
            assert_eq!(
                (backlog.buffer.used(), backlog.needs_refresh_now()),
                (counted, counted > 400),
                "{segment_bytes}"
            );
            backlog.release(SeqNo(1));
            assert_eq!(
                (backlog.buffer.used(), backlog.bytes, backlog.applied_bytes),
                (200, 200, 0)
            );
        }
    }

    #[test]
    fn the_buffer_limit_is_shared_by_all_shards() {
        let buffer = IndexBuffer::new(400);
        let mut small = Backlog::new(buffer.clone());
        let mut large = Backlog::new(buffer);
        small.add(SeqNo(0), 1);
        small.note_applied(SeqNo(0));
        assert!(!small.needs_refresh_now());
        assert_eq!(small.buffer.shards(), 1);
        large.add(SeqNo(0), 400);
        assert_eq!(small.buffer.shards(), 2);
        assert!(small.needs_refresh_now() && small.slowed());
        let refused = small.admit(&shard()).unwrap_err();
        assert_eq!(
            (refused.type_name(), refused.status()),
            ("rejected_execution_exception", 429)
        );
        drop(large);
        assert!(!small.needs_refresh_now() && small.admit(&shard()).is_ok());
        small.release(SeqNo(0));
        small.release(SeqNo(0));
        assert_eq!(small.buffer.shards(), 0);
    }

    #[test]
    fn the_setting_is_a_size_or_a_percentage() {
        let bytes = |text: &str| {
            IndexBuffer::from_setting(text, 10 << 30).map(|buffer| buffer.shared.bytes_max)
        };
        assert_eq!(bytes("10%").unwrap(), 1 << 30);
        assert_eq!(bytes("0.1%").unwrap(), NODE_BYTES_MIN);
        assert_eq!(
            IndexBuffer::from_setting("10%", 200 << 20)
                .unwrap()
                .shared
                .bytes_max,
            20 << 20
        );
        assert_eq!(bytes("64mb").unwrap(), 64 << 20);
        assert!(bytes("many").is_err() && bytes("x%").is_err());
    }
}
