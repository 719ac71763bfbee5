//! The cache of a node: one limit in bytes for everything that can be computed or read again.
//!
//! - *What it is*: a [`Cache`] is the share of one owner, such as a segment, in the entries of the process. Any entry may be evicted in
//!   favour of any other, by the policy of `quick_cache`. Dropping the [`Cache`] removes its entries.
//! - *Types to know*: [`Cache`], [`Reserved`].
//! - **Invariants**: a key is a value of a type of its own, which holds all that the result depends on besides the owner. No lock is held
//!   and nothing is stored while a result is computed, so a budget may unwind that. Callers that miss at once each compute it. Hashes have
//!   a fixed seed. A hit allocates nothing, and takes a read lock on one shard.
//! - *How it fails*: an entry above four fifths of the limit is not kept.

mod store;
#[cfg(test)]
mod tests;

use crate::budget;
use crate::env::memory;
use foldhash::quality::FixedState;
use std::any::{Any, TypeId};
use std::hash::{BuildHasher, Hash, Hasher};
use std::sync::atomic::Ordering;
use std::sync::{Arc, LazyLock, OnceLock};
use store::{Entry, Owner, Store};

/// The cache takes at most `1 / MEMORY_PART` of the memory.
const MEMORY_PART: u64 = 8;
/// The overhead of an entry, and of each field or element of its key.
const ENTRY_BYTES: usize = 256;
const KEY_PART_BYTES: usize = 16;

static STORE: LazyLock<Store> = LazyLock::new(|| Store::new(memory::total() / MEMORY_PART));

/// What can be a key. Keys of different types are never equal.
pub trait Key: Any + Eq + Hash + Send + Sync {}

impl<K: Any + Eq + Hash + Send + Sync> Key for K {}

/// The entries of one owner. A cache that is never written to costs nothing.
pub struct Cache {
    store: &'static Store,
    owner: OnceLock<Arc<Owner>>,
}

impl Default for Cache {
    fn default() -> Self {
        Cache { store: &STORE, owner: OnceLock::new() }
    }
}

impl Cache {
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

    /// Returns the cached result for a key.
    pub fn find<K: Key, V: Any + Send + Sync>(&self, key: &K) -> Option<Arc<V>> {
        let entry = self.store.get(self.owner.get()?, hash_of(key))?;
        // Keys with the same hash take each other's place.
        entry.pair::<K, V>().filter(|(known, _)| known == key).map(|(_, value)| Arc::clone(value))
    }

    /// Caches a result of this size in place of the key's earlier one. The size of the key is added.
    pub fn keep<K: Key, V: Any + Send + Sync>(&self, key: K, value: &Arc<V>, bytes: usize) {
        let bytes = entry_bytes(&key, bytes);
        self.insert(key, value, bytes);
    }

    /// Like [`Self::keep`], for a result that must be kept whatever its size. One that is too large exceeds the limit, until it
    /// gives way to the next large entry.
    pub fn keep_regardless<K: Key, V: Any + Send + Sync>(&self, key: K, value: &Arc<V>, bytes: usize) {
        let bytes = self.store.at_most_largest(entry_bytes(&key, bytes));
        self.insert(key, value, bytes);
    }

    fn insert<K: Key, V: Any + Send + Sync>(&self, key: K, value: &Arc<V>, bytes: u64) {
        let owner = self.owner.get_or_init(|| self.store.new_owner());
        let entry = Entry::new(owner, hash_of(&key), bytes, (key, Arc::clone(value)));
        // The memory of what is evicted must not be credited to the request.
        budget::unstoppable(|| self.store.insert(entry));
    }

    /// Visits the entries of these types, without counting that as a use.
    pub fn for_each<K: Key, V: Any + Send + Sync>(&self, mut visit: impl FnMut(&K, &V)) {
        let Some(owner) = self.owner.get() else { return };
        for entry in owner.hashes().into_iter().filter_map(|hash| self.store.peek(owner, hash)) {
            if let Some((key, value)) = entry.pair::<K, V>() {
                visit(key, value);
            }
        }
    }

    /// Removes the entry of a key.
    pub fn remove<K: Key>(&self, key: &K) {
        if let Some(owner) = self.owner.get() {
            self.store.remove(owner, hash_of(key));
        }
    }

    /// Removes all entries.
    pub fn clear(&self) {
        if let Some(owner) = self.owner.get() {
            owner.hashes().into_iter().for_each(|hash| self.store.remove(owner, hash));
        }
    }

    /// Returns the size of its entries.
    pub fn bytes(&self) -> u64 {
        self.owner.get().map_or(0, |owner| owner.bytes.load(Ordering::Relaxed))
    }

    /// Returns how many of its entries have given way to others.
    pub fn evictions(&self) -> u64 {
        self.owner.get().map_or(0, |owner| owner.evictions.load(Ordering::Relaxed))
    }
}

impl Drop for Cache {
    fn drop(&mut self) {
        self.clear();
    }
}

/// Room under the cache's limit for memory that cannot be evicted. Dropping it gives the room back.
pub struct Reserved {
    store: &'static Store,
    bytes: u64,
}

impl Reserved {
    /// Evicts entries as needed. Returns `None` if other reservations leave too little.
    pub fn new(bytes: usize) -> Option<Self> {
        Self::within(&STORE, bytes as u64)
    }

    fn within(store: &'static Store, bytes: u64) -> Option<Self> {
        budget::unstoppable(|| store.reserve(bytes)).then(|| Reserved { store, bytes })
    }
}

impl Drop for Reserved {
    fn drop(&mut self) {
        self.store.release(self.bytes);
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

/// Estimates the size of a key from what it hashes. That of a filter has all its values, which can be megabytes.
struct Measure(usize);

impl Hasher for Measure {
    fn write(&mut self, bytes: &[u8]) {
        self.0 = self.0.saturating_add(KEY_PART_BYTES + bytes.len());
    }

    fn finish(&self) -> u64 {
        self.0 as u64
    }
}
