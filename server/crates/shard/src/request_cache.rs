//! The shard request cache: the results of searches without hits, keyed by request and searcher.
//!
//! A refresh that changes anything opens a new searcher. The entries of the old one are no longer found, and are evicted when space is
//! needed. If all shards of the process together are over their limit, the one that has the most gives way.

use lru::LruCache;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::any::Any;
use std::ops::AddAssign;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock, Weak};
use tandem_common::env::memory;
use tandem_index::searcher::ShardSearcher;

/// The size limit per shard.
const BYTES_MAX: u64 = 8 << 20;
/// All request caches together use at most `1 / MEMORY_PART` of the memory.
const MEMORY_PART: u64 = 20;
/// The overhead of an entry.
const ENTRY_BYTES: u64 = 128;

/// A result of any kind, with its size.
type Kept = (Arc<dyn Any + Send + Sync>, u64);

static POOL: LazyLock<Arc<Pool>> = LazyLock::new(|| Arc::new(Pool { bytes_max: memory::total() / MEMORY_PART, ..Pool::default() }));

/// The caches that share a limit.
#[derive(Default)]
struct Pool {
    bytes_max: u64,
    bytes: AtomicU64,
    caches: Mutex<Vec<Weak<RequestCache>>>,
}

/// The request cache of a shard, with its hit statistics.
pub struct RequestCache {
    pool: Arc<Pool>,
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

impl Pool {
    fn new_cache(self: &Arc<Self>) -> Arc<RequestCache> {
        let (bytes, evictions, hits, misses) = Default::default();
        let kept = Mutex::new(LruCache::unbounded());
        let cache = Arc::new(RequestCache { pool: Arc::clone(self), kept, bytes, evictions, hits, misses });
        let mut caches = self.caches.lock();
        caches.retain(|known| known.strong_count() > 0);
        caches.push(Arc::downgrade(&cache));
        cache
    }

    fn make_room(&self) {
        if self.bytes.load(Ordering::Relaxed) <= self.bytes_max {
            return;
        }
        let caches = self.caches.lock().iter().filter_map(Weak::upgrade).collect::<Vec<_>>();
        // Halving leaves room for many entries, so the caches are seldom compared.
        while self.bytes.load(Ordering::Relaxed) > self.bytes_max
            && let Some(fullest) = caches.iter().max_by_key(|cache| cache.bytes()).filter(|cache| cache.bytes() > 0)
        {
            fullest.evict_to(fullest.bytes() / 2);
        }
    }
}

impl Drop for RequestCache {
    fn drop(&mut self) {
        self.release(self.bytes());
    }
}

impl RequestCache {
    pub(crate) fn new() -> Arc<Self> {
        POOL.new_cache()
    }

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
        self.insert((searcher.number, request), (Arc::new(found), bytes));
    }

    fn insert(&self, key: (u64, Vec<u8>), entry: Kept) {
        let mut kept = self.kept.lock();
        for counter in [&self.bytes, &self.pool.bytes] {
            counter.fetch_add(entry.1, Ordering::Relaxed);
        }
        if let Some((_, (_, before))) = kept.push(key, entry) {
            self.release(before);
        }
        drop(kept);
        self.evict_to(BYTES_MAX);
        self.pool.make_room();
    }

    fn evict_to(&self, bytes_max: u64) {
        let mut kept = self.kept.lock();
        while self.bytes() > bytes_max
            && let Some((_, (_, oldest))) = kept.pop_lru()
        {
            self.release(oldest);
            self.evictions.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    fn release(&self, bytes: u64) {
        for counter in [&self.bytes, &self.pool.bytes] {
            counter.fetch_sub(bytes, Ordering::Relaxed);
        }
    }

    /// Removes all entries.
    pub fn clear(&self) {
        let mut kept = self.kept.lock();
        kept.clear();
        self.release(self.bytes());
    }

    pub(crate) fn stats(&self) -> RequestCacheStats {
        let read = |number: &AtomicU64| number.load(Ordering::Relaxed);
        RequestCacheStats { bytes: read(&self.bytes), evictions: read(&self.evictions), hits: read(&self.hits), misses: read(&self.misses) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fullest_cache_gives_way_at_the_shared_limit() {
        let pool = Arc::new(Pool { bytes_max: 1_000, ..Pool::default() });
        let fill = |cache: &RequestCache, count: u64| (0..count).for_each(|key| cache.insert((key, Vec::new()), (Arc::new(()), 100)));
        let (first, second) = (pool.new_cache(), pool.new_cache());
        fill(&first, 8);
        fill(&second, 3);
        assert_eq!((first.stats().bytes, first.stats().evictions, second.stats().bytes), (400, 4, 300));
        assert!(first.kept.lock().contains(&(7, Vec::new())));

        drop(first);
        assert_eq!(pool.bytes.load(Ordering::Relaxed), 300);
        second.clear();
        assert_eq!(pool.bytes.load(Ordering::Relaxed), 0);
    }
}
