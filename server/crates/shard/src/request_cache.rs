//! The shard request cache: the results of searches without hits, keyed by request and searcher.
//!
//! A refresh that changes anything opens a new searcher. The entries of the old one are no longer
//! found, and are removed when the first result of a higher checkpoint is cached.

use serde::{Deserialize, Serialize};
use std::any::Any;
use std::ops::AddAssign;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use tandem_common::cache::Cache;
use tandem_index::searcher::ShardSearcher;

/// A larger result is not cached, its request included.
const ENTRY_BYTES_MAX: usize = 1 << 20;

#[derive(PartialEq, Eq, Hash)]
struct RequestKey {
    searcher: u64,
    request: Vec<u8>,
}

/// The request cache of a shard, with its hit statistics.
#[derive(Default)]
pub struct RequestCache {
    kept: Cache,
    /// The highest checkpoint of a searcher whose result was cached.
    checkpoint: AtomicI64,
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

impl RequestCache {
    /// Returns the cached result of a request on a searcher.
    pub fn get<T: Any + Clone + Send + Sync>(
        &self,
        searcher: &ShardSearcher,
        request: &[u8],
    ) -> Option<T> {
        let found = self.kept.find::<_, T>(&RequestKey {
            searcher: searcher.number,
            request: request.to_vec(),
        });
        let counter = if found.is_some() {
            &self.hits
        } else {
            &self.misses
        };
        counter.fetch_add(1, Ordering::Relaxed);
        found.map(Arc::unwrap_or_clone)
    }

    /// Caches a result of the given size.
    pub fn keep<T: Any + Send + Sync>(
        &self,
        searcher: &ShardSearcher,
        request: Vec<u8>,
        found: T,
        bytes: usize,
    ) {
        if self
            .checkpoint
            .fetch_max(searcher.checkpoint.0, Ordering::Relaxed)
            < searcher.checkpoint.0
        {
            self.clear();
        }
        if bytes + request.len() <= ENTRY_BYTES_MAX {
            self.kept.keep(
                RequestKey {
                    searcher: searcher.number,
                    request,
                },
                &Arc::new(found),
                size_of::<T>() + bytes,
            );
        }
    }

    /// Removes all entries.
    pub fn clear(&self) {
        self.kept.clear();
    }

    pub(crate) fn stats(&self) -> RequestCacheStats {
        let hits = self.hits.load(Ordering::Relaxed);
        let misses = self.misses.load(Ordering::Relaxed);
        RequestCacheStats {
            bytes: self.kept.bytes(),
            evictions: self.kept.evictions(),
            hits,
            misses,
        }
    }
}
