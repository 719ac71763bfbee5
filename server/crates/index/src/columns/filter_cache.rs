//! The filter cache of a segment: the matches of recurring filters.

use super::numbers::BlockBits;
use parking_lot::Mutex;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};
use tandem_common::env::memory;

/// How many filters a segment remembers.
const REMEMBERED: usize = 128;
/// A filter is cached after this many uses. One search uses it at most twice.
const LOOKUPS: u32 = 4;
/// All filter caches together use at most `1 / MEMORY_PART` of the memory.
const MEMORY_PART: u64 = 10;

/// The bytes that the filter caches of this process use.
static USED: AtomicU64 = AtomicU64::new(0);
static BYTES_MAX: LazyLock<u64> = LazyLock::new(|| memory::total() / MEMORY_PART);

/// A reservation of cache memory, released on drop.
pub(super) struct Reserved(u64);

impl Reserved {
    /// Returns `None` if the cache memory is exhausted.
    pub(super) fn new(bytes: usize) -> Option<Self> {
        let reserved = Reserved(bytes as u64);
        let used = USED.fetch_add(reserved.0, Ordering::Relaxed) + reserved.0;
        (used <= *BYTES_MAX).then_some(reserved)
    }
}

impl Drop for Reserved {
    fn drop(&mut self) {
        USED.fetch_sub(self.0, Ordering::Relaxed);
    }
}

/// The matches of a filter, deleted documents included.
pub struct CachedMatches {
    /// One bit for each document, block by block.
    pub blocks: Vec<BlockBits>,
    /// The number of bits that are set.
    pub count: u32,
    _memory: Reserved,
}

impl CachedMatches {
    /// Returns `None` if the cache memory is exhausted.
    pub fn new(blocks: Vec<BlockBits>) -> Option<Arc<Self>> {
        let count = blocks.iter().flatten().map(|word| word.count_ones()).sum();
        Reserved::new(size_of_val(blocks.as_slice())).map(|memory| Arc::new(CachedMatches { blocks, count, _memory: memory }))
    }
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

struct Remembered {
    hash: u64,
    key: Box<str>,
    /// A key has the values of its filter, which can be megabytes.
    _key_memory: Reserved,
    lookups: u32,
    matches: Option<Arc<CachedMatches>>,
}

/// The filters of a segment, with the most recently used last.
#[derive(Default)]
pub struct FilterCache(Mutex<Vec<Remembered>>);

fn hash_of(key: &str) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(key)
}

impl FilterCache {
    /// Looks up the filter with this key.
    pub fn ask(&self, key: &str) -> CacheLookup {
        let hash = hash_of(key);
        let mut all = self.0.lock();
        let mut found = match all.iter().rposition(|one| one.hash == hash && *one.key == *key) {
            Some(at) => all.remove(at),
            None => {
                let Some(memory) = Reserved::new(key.len()) else {
                    // The next filter may find the room that the oldest one had.
                    if !all.is_empty() {
                        all.remove(0);
                    }
                    return CacheLookup::Seldom;
                };
                Remembered { hash, key: key.into(), _key_memory: memory, lookups: 0, matches: None }
            }
        };
        found.lookups = found.lookups.saturating_add(1);
        let asked = match &found.matches {
            Some(matches) => CacheLookup::Cached(Arc::clone(matches)),
            None if found.lookups >= LOOKUPS => CacheLookup::Often,
            None => CacheLookup::Seldom,
        };
        if all.len() >= REMEMBERED {
            all.remove(0);
        }
        all.push(found);
        asked
    }

    /// Returns the cached matches of a filter, without counting a use.
    pub fn peek(&self, key: &str) -> Option<Arc<CachedMatches>> {
        self.0.lock().iter().rfind(|one| *one.key == *key)?.matches.clone()
    }

    /// Caches the matches of a filter.
    pub fn keep(&self, key: &str, matches: &Arc<CachedMatches>) {
        let hash = hash_of(key);
        if let Some(found) = self.0.lock().iter_mut().find(|one| one.hash == hash && *one.key == *key) {
            found.matches = Some(Arc::clone(matches));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_recurring_filter_is_cached_until_other_filters_evict_it() {
        let kept = FilterCache::default();
        assert!((1..LOOKUPS).all(|_| matches!(kept.ask("a"), CacheLookup::Seldom)));
        assert!(matches!(kept.ask("a"), CacheLookup::Often));
        let matches = CachedMatches::new(vec![[3; 8]]).unwrap();
        assert_eq!(matches.count, 16);
        kept.keep("a", &matches);
        assert!(matches!(kept.ask("a"), CacheLookup::Cached(found) if Arc::ptr_eq(&found, &matches)));
        (0..REMEMBERED).for_each(|other| {
            kept.ask(&other.to_string());
        });
        assert!(matches!(kept.ask("a"), CacheLookup::Seldom));
    }
}
