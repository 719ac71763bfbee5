//! The filter cache of a segment: the matches of recurring filters.

use super::numbers::BlockBits;
use lru::LruCache;
use parking_lot::Mutex;
use std::num::NonZeroUsize;
use std::sync::Arc;
use tandem_common::cache::{self, Cache, Key};

/// Of how many filters a segment counts the uses.
const COUNTED: NonZeroUsize = NonZeroUsize::new(128).expect("it is not zero");
/// A filter is cached after this many uses. One search uses it at most twice.
const LOOKUPS: u32 = 4;

/// The matches of a filter, deleted documents included.
pub struct CachedMatches {
    /// One bit for each document, block by block.
    pub blocks: Vec<BlockBits>,
    /// The number of bits that are set.
    pub count: u32,
}

/// The result of a cache lookup.
pub enum CacheLookup {
    /// A miss, for a filter that is too rare to cache.
    Seldom,
    /// A miss, for a filter that is frequent enough to cache.
    Often,
    /// The matches are known.
    Cached(Arc<CachedMatches>),
}

/// The filters of a segment.
pub struct FilterCache {
    matches: Arc<Cache>,
    /// The uses of recent filters that are not cached, by the hash of their key. Most never come
    /// again, and must not fill the cache.
    uses: Mutex<LruCache<u64, u32>>,
}

impl FilterCache {
    pub(super) fn new(matches: Arc<Cache>) -> Self {
        FilterCache {
            matches,
            uses: Mutex::new(LruCache::sparse(COUNTED)),
        }
    }

    /// Looks up the filter with this key.
    pub fn ask(&self, key: &impl Key) -> CacheLookup {
        if let Some(matches) = self.peek(key) {
            return CacheLookup::Cached(matches);
        }
        let hash = cache::hash_of(key);
        let mut uses = self.uses.lock();
        let count = uses.get_or_insert_mut(hash, || 0);
        *count = count.saturating_add(1);
        if *count >= LOOKUPS {
            CacheLookup::Often
        } else {
            CacheLookup::Seldom
        }
    }

    /// Returns the cached matches of a filter. A miss does not count as a use.
    pub fn peek(&self, key: &impl Key) -> Option<Arc<CachedMatches>> {
        self.matches.find(key)
    }

    /// Caches the matches of a filter. If they are evicted, it has to prove frequent again.
    pub fn keep(&self, key: impl Key, blocks: Vec<BlockBits>) -> Arc<CachedMatches> {
        let hash = cache::hash_of(&key);
        self.uses.lock().pop(&hash);
        let count = blocks.iter().flatten().map(|word| word.count_ones()).sum();
        let matches = Arc::new(CachedMatches { blocks, count });
        self.matches
            .keep(key, &matches, size_of_val(matches.blocks.as_slice()));
        matches
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filter_is_cached_if_it_recurs_before_other_filters_displace_it() {
        let kept = FilterCache::new(Arc::default());
        let is_seldom = |key: usize| matches!(kept.ask(&key), CacheLookup::Seldom);
        assert!((1..LOOKUPS).all(|_| is_seldom(0)));
        assert!((1..=COUNTED.get()).all(is_seldom));
        assert!((1..LOOKUPS).all(|_| is_seldom(0)));
        assert!(matches!(kept.ask(&0_usize), CacheLookup::Often));
        let matches = kept.keep(0_usize, vec![[3; 8]]);
        assert_eq!(matches.count, 16);
        assert!(
            matches!(kept.ask(&0_usize), CacheLookup::Cached(found) if Arc::ptr_eq(&found, &matches))
        );
    }
}
