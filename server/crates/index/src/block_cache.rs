//! The process-wide LRU cache of decompressed doc store blocks.
//!
//! Its memory is charged to no request. The newest block stays whatever its size, because each small document in the block of a huge one
//! would otherwise decompress that again.

use lru::LruCache;
use parking_lot::Mutex;
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};
use tandem_common::budget;
use tandem_common::env::memory;

/// The cache uses at most `1 / MEMORY_PART` of the memory, and at most `BYTES_MAX`.
const MEMORY_PART: u64 = 32;
const BYTES_MAX: u64 = 256 << 20;
/// The overhead of an entry.
const ENTRY_BYTES: usize = 128;

static CACHE: LazyLock<Arc<BlockCache>> = LazyLock::new(|| BlockCache::new((memory::total() / MEMORY_PART).min(BYTES_MAX) as usize));

pub(crate) type Block = Arc<Vec<u8>>;

struct BlockCache {
    bytes_max: usize,
    files_opened: AtomicU64,
    entries: Mutex<Entries>,
}

struct Entries {
    /// By the number of the file and the offset in it.
    blocks: LruCache<(u64, usize), Block>,
    bytes: usize,
}

impl BlockCache {
    fn new(bytes_max: usize) -> Arc<Self> {
        let entries = Mutex::new(Entries { blocks: LruCache::unbounded(), bytes: 0 });
        Arc::new(BlockCache { bytes_max, files_opened: AtomicU64::new(0), entries })
    }

    fn open_file(self: &Arc<Self>) -> CachedFile {
        CachedFile { cache: Arc::clone(self), number: self.files_opened.fetch_add(1, Ordering::Relaxed) }
    }

    fn insert(&self, key: (u64, usize), block: &Block) {
        let mut entries = self.entries.lock();
        if entries.blocks.put(key, Arc::clone(block)).is_none() {
            entries.bytes += ENTRY_BYTES + block.len();
        }
        while entries.bytes > self.bytes_max
            && entries.blocks.len() > 1
            && let Some((_, oldest)) = entries.blocks.pop_lru()
        {
            entries.bytes -= ENTRY_BYTES + oldest.len();
        }
    }
}

/// The share of one file in the cache. Dropping it evicts the file's blocks.
pub(crate) struct CachedFile {
    cache: Arc<BlockCache>,
    number: u64,
}

impl CachedFile {
    pub(crate) fn new() -> Self {
        CACHE.open_file()
    }

    /// Returns the block at an offset of the file. `read` provides it on a miss.
    pub(crate) fn block(&self, offset: usize, read: impl FnOnce() -> io::Result<Block>) -> io::Result<Block> {
        let key = (self.number, offset);
        let cached = self.cache.entries.lock().blocks.get(&key).cloned();
        cached.map_or_else(|| budget::unstoppable(|| read().inspect(|block| self.cache.insert(key, block))), Ok)
    }
}

impl Drop for CachedFile {
    fn drop(&mut self) {
        let mut entries = self.cache.entries.lock();
        let keys: Vec<_> = entries.blocks.iter().map(|(key, _)| *key).filter(|(file, _)| *file == self.number).collect();
        for key in keys {
            let freed = entries.blocks.pop(&key).map_or(0, |block| ENTRY_BYTES + block.len());
            entries.bytes -= freed;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_miss(file: &CachedFile, offset: usize, bytes: usize) -> bool {
        let mut was_read = false;
        let read = || {
            was_read = true;
            Ok(Block::new(vec![0; bytes]))
        };
        assert_eq!(file.block(offset, read).unwrap().len(), bytes);
        was_read
    }

    #[test]
    fn the_least_recently_used_block_of_any_file_gives_way() {
        let cache = BlockCache::new(2_500);
        let (one, other) = (cache.open_file(), cache.open_file());
        let misses = [(&one, 0), (&other, 0), (&one, 0), (&one, 7), (&one, 0), (&other, 0)].map(|(file, at)| is_miss(file, at, 1_000));
        assert_eq!(misses, [true, true, false, true, false, true]);
    }

    #[test]
    fn a_block_above_the_limit_stays_until_the_next_miss() {
        let file = BlockCache::new(2_500).open_file();
        assert_eq!([(0, 9_000), (0, 9_000), (1, 10), (0, 9_000)].map(|(at, bytes)| is_miss(&file, at, bytes)), [true, false, true, true]);
    }

    #[test]
    fn a_dropped_file_frees_its_blocks_only() {
        let cache = BlockCache::new(9_000);
        let (one, other) = (cache.open_file(), cache.open_file());
        assert!(is_miss(&one, 0, 1_000) && is_miss(&other, 0, 500));
        drop(one);
        assert_eq!(cache.entries.lock().bytes, ENTRY_BYTES + 500);
        assert!(!is_miss(&other, 0, 500));
    }
}
