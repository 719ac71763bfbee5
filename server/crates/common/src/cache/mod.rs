//! The cache of a node: one limit in bytes for everything that can be computed or read again.
//!
//! - *What it is*: a [`Cache`] is the share of one owner, such as a segment, in the entries of the
//!   process. Any entry may be evicted in favour of any other, by the policy of `quick_cache`. Only
//!   [`Blocks`] have a share of their own. Dropping either removes its entries.
//! - *Types to know*: [`Cache`], [`Blocks`], [`Reserved`], [`CacheGroup`].
//! - **Invariants**: a key is a value of a type of its own, which holds all that the result depends
//!   on besides the owner. No lock is held and nothing is stored while a result is computed, so a
//!   budget may unwind that. Callers that miss at once each compute it. Hashes have a fixed seed. A
//!   hit allocates nothing, and takes a read lock on one shard.
//! - *How it fails*: an entry above four fifths of the room that blocks leave is not kept.

mod group;
mod store;
#[cfg(test)]
mod tests;

pub use group::CacheGroup;

use crate::budget;
use crate::env::memory;
use foldhash::quality::FixedState;
use std::any::{Any, TypeId};
use std::hash::{BuildHasher, Hash, Hasher};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock, OnceLock};
use store::{Entry, Owner, Store};

/// The cache takes at most `1 / MEMORY_PART` of the memory, and `1 / HEAP_PART` of the limit of the
/// heap.
const MEMORY_PART: u64 = 8;
const HEAP_PART: u64 = 5;
/// Even under a lower limit of the heap, it has room for compiled scripts.
const BYTES_MIN: u64 = 1 << 20;
/// The overhead of an entry, and of each field or element of its key.
const ENTRY_BYTES: usize = 256;
const KEY_PART_BYTES: usize = 16;

static STORE: LazyLock<Store> = LazyLock::new(|| Store::new(memory::total() / MEMORY_PART));

/// Fits the cache to the limit of the node's heap, and evicts what exceeds its part. Blocks.
pub fn fit_into_heap(heap_limit: u64) {
    STORE.resize(bytes_max(memory::total(), heap_limit));
}

fn bytes_max(memory: u64, heap_limit: u64) -> u64 {
    (memory / MEMORY_PART)
        .min(heap_limit / HEAP_PART)
        .max(BYTES_MIN)
}

/// What can be a key. Keys of different types are never equal.
pub trait Key: Any + Eq + Hash + Send + Sync {}

impl<K: Any + Eq + Hash + Send + Sync> Key for K {}

/// The entries of one owner. A cache that is never written to costs nothing.
pub struct Cache {
    store: &'static Store,
    owner: OnceLock<Arc<Owner>>,
    /// Removes an entry from the part of the store that has it.
    remove_entry: fn(&Store, &Owner, u64),
}

impl Default for Cache {
    fn default() -> Self {
        Cache::within(&STORE)
    }
}

impl Cache {
    fn within(store: &'static Store) -> Self {
        Cache {
            store,
            owner: OnceLock::new(),
            remove_entry: Store::remove,
        }
    }

    fn for_blocks(store: &'static Store) -> Self {
        Cache {
            store,
            owner: OnceLock::new(),
            remove_entry: Store::remove_block,
        }
    }

    /// Returns the result for a key. On a miss, `make` computes it and `bytes` returns its size.
    ///
    /// # Errors
    /// `make` fails.
    pub fn get<K: Key, V: Any + Send + Sync, E>(
        &self,
        key: K,
        bytes: impl FnOnce(&V) -> usize,
        make: impl FnOnce() -> Result<V, E>,
    ) -> Result<Arc<V>, E> {
        if let Some(known) = self.find(&key) {
            return Ok(known);
        }
        let value = Arc::new(make()?);
        self.keep(key, &value, bytes(&value));
        Ok(value)
    }

    /// Like [`Self::get`], for a result that goes out of date. A key has one entry, that of the
    /// version that was asked for last.
    ///
    /// # Errors
    /// `make` fails.
    pub fn get_version<K: Key, T: Key + Copy, V: Any + Send + Sync, E>(
        &self,
        key: K,
        version: T,
        bytes: impl FnOnce(&V) -> usize,
        make: impl FnOnce() -> Result<V, E>,
    ) -> Result<Arc<V>, E> {
        if let Some(known) = self
            .find::<K, (T, Arc<V>)>(&key)
            .filter(|known| known.0 == version)
        {
            return Ok(Arc::clone(&known.1));
        }
        let value = Arc::new(make()?);
        self.keep(key, &Arc::new((version, Arc::clone(&value))), bytes(&value));
        Ok(value)
    }

    /// Returns the cached result for a key.
    pub fn find<K: Key, V: Any + Send + Sync>(&self, key: &K) -> Option<Arc<V>> {
        self.store
            .get(self.owner.get()?, hash_of(key))?
            .value_of(key)
    }

    /// Caches a result of this size in place of the key's earlier one. The size of the key is
    /// added.
    pub fn keep<K: Key, V: Any + Send + Sync>(&self, key: K, value: &Arc<V>, bytes: usize) {
        let entry = self.entry(key, value, bytes);
        // The memory of what is evicted must not be credited to the request.
        budget::unstoppable(|| self.store.insert(entry));
    }

    fn entry<K: Key, V: Any + Send + Sync>(
        &self,
        key: K,
        value: &Arc<V>,
        bytes: usize,
    ) -> Arc<Entry> {
        let owner = self.owner.get_or_init(|| self.store.new_owner());
        Entry::new(
            owner,
            hash_of(&key),
            entry_bytes(&key, bytes),
            (key, Arc::clone(value)),
        )
    }

    /// Visits the entries of these types, without counting that as a use.
    pub fn for_each<K: Key, V: Any + Send + Sync>(&self, mut visit: impl FnMut(&K, &V)) {
        let Some(owner) = self.owner.get() else {
            return;
        };
        for entry in owner
            .hashes()
            .into_iter()
            .filter_map(|hash| self.store.peek(owner, hash))
        {
            if let Some((key, value)) = entry.pair::<K, V>() {
                visit(key, value);
            }
        }
    }

    /// Removes the entry of a key.
    pub fn remove<K: Key>(&self, key: &K) {
        if let Some(owner) = self.owner.get() {
            budget::unstoppable(|| self.store.remove(owner, hash_of(key)));
        }
    }

    /// Removes all entries.
    pub fn clear(&self) {
        if let Some(owner) = self.owner.get() {
            budget::unstoppable(|| {
                owner
                    .hashes()
                    .into_iter()
                    .for_each(|hash| (self.remove_entry)(self.store, owner, hash))
            });
        }
    }

    /// Returns the number of its entries.
    pub fn entries(&self) -> usize {
        self.owner.get().map_or(0, |owner| owner.entries())
    }

    /// Returns the size of its entries.
    pub fn bytes(&self) -> u64 {
        self.owner
            .get()
            .map_or(0, |owner| owner.bytes.load(Ordering::Relaxed))
    }

    /// Returns how many of its entries have given way to others.
    pub fn evictions(&self) -> u64 {
        self.owner
            .get()
            .map_or(0, |owner| owner.evictions.load(Ordering::Relaxed))
    }
}

impl Drop for Cache {
    fn drop(&mut self) {
        self.clear();
    }
}

/// The decompressed blocks of one file, by their offset. Blocks give way only to other blocks, and
/// evict nothing else.
pub struct Blocks(Arc<Cache>);

impl Default for Blocks {
    fn default() -> Self {
        Blocks(Arc::new(Cache::for_blocks(&STORE)))
    }
}

impl Blocks {
    /// Returns a block, whose memory is charged to no request. On a miss, `read` provides it. One
    /// that is too large for the share of blocks stays until the next miss, because each small
    /// document in it would otherwise decompress it again.
    ///
    /// # Errors
    /// `read` fails.
    pub fn get<E>(
        &self,
        offset: usize,
        read: impl FnOnce() -> Result<Vec<u8>, E>,
    ) -> Result<Arc<Vec<u8>>, E> {
        let Blocks(cache) = self;
        let entry = cache
            .owner
            .get()
            .and_then(|owner| cache.store.get_block(owner, hash_of(&offset)));
        if let Some(known) = entry.and_then(|entry| entry.value_of(&offset)) {
            return Ok(known);
        }
        budget::unstoppable(|| {
            let block = Arc::new(read()?);
            cache
                .store
                .insert_block(cache.entry(offset, &block, block.len()));
            Ok(block)
        })
    }
}

/// Room under the cache's limit for memory that cannot be evicted. Dropping it gives the room back.
pub struct Reserved {
    store: &'static Store,
    bytes: u64,
    /// The sum of the group that has reserved it.
    counted_in: Option<Arc<AtomicU64>>,
}

impl Reserved {
    /// Evicts entries as needed. Returns `None` if other reservations leave too little.
    pub fn new(bytes: usize) -> Option<Self> {
        Self::within(&STORE, bytes as u64)
    }

    fn within(store: &'static Store, bytes: u64) -> Option<Self> {
        budget::unstoppable(|| store.reserve(bytes)).then(|| Reserved {
            store,
            bytes,
            counted_in: None,
        })
    }
}

impl Drop for Reserved {
    fn drop(&mut self) {
        self.store.release(self.bytes);
        if let Some(sum) = &self.counted_in {
            sum.fetch_sub(self.bytes, Ordering::Relaxed);
        }
    }
}

/// Returns the hash by which the cache knows a key.
pub fn hash_of<K: Key>(key: &K) -> u64 {
    FixedState::default().hash_one((TypeId::of::<K>(), key))
}

fn entry_bytes(key: &impl Hash, value_bytes: usize) -> u64 {
    let mut measure = Measure(ENTRY_BYTES.saturating_add(value_bytes));
    key.hash(&mut measure);
    measure.finish()
}

/// Estimates the size of a key from what it hashes. That of a filter has all its values, which can
/// be megabytes.
struct Measure(usize);

impl Hasher for Measure {
    fn write(&mut self, bytes: &[u8]) {
        self.0 = self.0.saturating_add(KEY_PART_BYTES + bytes.len());
    }

    fn finish(&self) -> u64 {
        self.0 as u64
    }
}
