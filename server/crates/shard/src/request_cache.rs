//! The shard request cache: the results of searches without hits, keyed by request and searcher.
//!
//! A refresh that changes anything opens a new searcher. The entries of the old one are no longer found, and are evicted when space is
//! needed.

use lru::LruCache;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::any::Any;
use std::ops::AddAssign;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tandem_index::searcher::ShardSearcher;

/// The size limit per shard.
const BYTES_MAX: u64 = 8 << 20;
/// The overhead of an entry.
const ENTRY_BYTES: u64 = 128;

/// A result of any kind, with its size.
type Kept = (Arc<dyn Any + Send + Sync>, u64);

/// The request cache of a shard, with its hit statistics.
pub struct RequestCache {
    kept: Mutex<LruCache<(u64, Vec<u8>), Kept>>,
    bytes: AtomicU64,
    evictions: AtomicU64,
    hits: AtomicU64,
    misses: AtomicU64,
}

/// The statistics of a request cache.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestCacheStats {
    /// The memory that it takes.
    pub bytes: u64,
    /// The number of evicted results.
    pub evictions: u64,
    /// The number of cache hits.
    pub hits: u64,
    /// The number of cache misses.
    pub misses: u64,
}

impl AddAssign for RequestCacheStats {
    fn add_assign(&mut self, other: Self) {
        self.bytes += other.bytes;
        self.evictions += other.evictions;
        self.hits += other.hits;
        self.misses += other.misses;
    }
}

impl Default for RequestCache {
    fn default() -> Self {
        let (bytes, evictions, hits, misses) = Default::default();
        RequestCache { kept: Mutex::new(LruCache::unbounded()), bytes, evictions, hits, misses }
    }
}

impl RequestCache {
    /// Returns the cached result of a request on a searcher.
    pub fn get<T: Clone + 'static>(&self, searcher: &ShardSearcher, request: &[u8]) -> Option<T> {
        let found = self.kept.lock().get(&(searcher.number, request.to_vec())).and_then(|(kept, _)| kept.downcast_ref::<T>().cloned());
        let counter = if found.is_some() { &self.hits } else { &self.misses };
        counter.fetch_add(1, Ordering::Relaxed);
        found
    }

    /// Caches a result of the given size.
    pub fn keep<T: Send + Sync + 'static>(&self, searcher: &ShardSearcher, request: Vec<u8>, found: T, bytes: usize) {
        let bytes = bytes as u64 + request.len() as u64 + ENTRY_BYTES;
        if bytes > BYTES_MAX / 8 {
            return;
        }
        let mut kept = self.kept.lock();
        let mut used = self.bytes.load(Ordering::Relaxed) + bytes;
        if let Some((_, (_, before))) = kept.push((searcher.number, request), (Arc::new(found), bytes)) {
            used -= before;
        }
        while used > BYTES_MAX
            && let Some((_, (_, oldest))) = kept.pop_lru()
        {
            used -= oldest;
            self.evictions.fetch_add(1, Ordering::Relaxed);
        }
        self.bytes.store(used, Ordering::Relaxed);
    }

    /// Removes all entries.
    pub fn clear(&self) {
        self.kept.lock().clear();
        self.bytes.store(0, Ordering::Relaxed);
    }

    pub(crate) fn stats(&self) -> RequestCacheStats {
        let read = |number: &AtomicU64| number.load(Ordering::Relaxed);
        RequestCacheStats { bytes: read(&self.bytes), evictions: read(&self.evictions), hits: read(&self.hits), misses: read(&self.misses) }
    }
}
