//! The entries of all owners, under one limit.
//!
//! `quick_cache` divides its capacity among its shards, and refuses an entry that is larger than a
//! shard. So large entries are in a second instance with one shard, and the sharded instance has
//! the room that those leave. Large entries that are not used give way once small ones evict each
//! other. Blocks have a third instance with a fixed share: a scan reads any number, and the page
//! cache has them too.
//!
//! Dropping an entry may drop a [`super::Cache`], which removes further entries. So none is dropped
//! while a lock is held.

use foldhash::quality::FixedState;
use parking_lot::Mutex;
use quick_cache::{Lifecycle, OptionsBuilder, Weighter};
use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

const SHARDS: usize = 16;
/// Few, so that a shard has room for the block of a large document.
const BLOCK_SHARDS: usize = 4;
/// Blocks get `1 / BLOCKS_PART` of the limit, and at most `BLOCKS_BYTES_MAX`. All other entries
/// share the rest.
const BLOCKS_PART: u64 = 4;
const BLOCKS_BYTES_MAX: u64 = 256 << 20;
/// An entry is large above `1 / LARGE_PART` of the shared room. That is a third of a shard at its
/// smallest.
const LARGE_PART: u64 = 256;
/// Large entries and reservations leave `1 / SMALL_PART` of the shared room to the others.
const SMALL_PART: u64 = 5;
/// The share of a shard for entries that were used again. In the rest, new ones wait for their
/// second use.
const HOT_SHARE: f64 = 0.9;

/// The number of the owner, and the hash of the key.
type Slot = (u64, u64);
type Instance = quick_cache::sync::Cache<Slot, Arc<Entry>, Policy, FixedState, Policy>;

/// What one owner has in the store.
#[derive(Default)]
pub(super) struct Owner {
    number: u64,
    entries_made: AtomicU64,
    /// The hash of each entry, by its number. With it an owner is removed without a pass over the
    /// entries of all others.
    hashes: Mutex<BTreeMap<u64, u64>>,
    pub(super) bytes: AtomicU64,
    pub(super) evictions: AtomicU64,
}

impl Owner {
    pub(super) fn hashes(&self) -> Vec<u64> {
        self.hashes.lock().values().copied().collect()
    }

    pub(super) fn entries(&self) -> usize {
        self.hashes.lock().len()
    }
}

/// A key with its value. Its owner lists it for as long as it lives.
pub(super) struct Entry {
    owner: Arc<Owner>,
    number: u64,
    hash: u64,
    bytes: u64,
    /// For a large entry: whether it was made or found since [`Store::evict_unused_large`] ran.
    is_used: AtomicBool,
    pair: Box<dyn Any + Send + Sync>,
}

impl Entry {
    pub(super) fn new(
        owner: &Arc<Owner>,
        hash: u64,
        bytes: u64,
        pair: impl Any + Send + Sync,
    ) -> Arc<Self> {
        let number = owner.entries_made.fetch_add(1, Ordering::Relaxed);
        owner.hashes.lock().insert(number, hash);
        owner.bytes.fetch_add(bytes, Ordering::Relaxed);
        Arc::new(Entry {
            owner: Arc::clone(owner),
            number,
            hash,
            bytes,
            is_used: AtomicBool::new(true),
            pair: Box::new(pair),
        })
    }

    fn slot(&self) -> Slot {
        (self.owner.number, self.hash)
    }

    pub(super) fn pair<K: Any, V: Any>(&self) -> Option<&(K, Arc<V>)> {
        self.pair.downcast_ref()
    }

    /// Returns the value if it is that of `key`. Keys with the same hash take each other's place.
    pub(super) fn value_of<K: Any + Eq, V: Any>(&self, key: &K) -> Option<Arc<V>> {
        self.pair::<K, V>()
            .filter(|(known, _)| known == key)
            .map(|(_, value)| Arc::clone(value))
    }
}

impl Drop for Entry {
    fn drop(&mut self) {
        self.owner.hashes.lock().remove(&self.number);
        self.owner.bytes.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

#[derive(Clone)]
struct Policy;

impl Weighter<Slot, Arc<Entry>> for Policy {
    fn weight(&self, _: &Slot, entry: &Arc<Entry>) -> u64 {
        entry.bytes
    }
}

impl Lifecycle<Slot, Arc<Entry>> for Policy {
    /// The entries that have left. The library drops it after its lock.
    type RequestState = Vec<Arc<Entry>>;

    /// Unlike `on_evict`, it is not called for an entry that is replaced.
    fn before_evict(&self, _: &mut Self::RequestState, _: &Slot, entry: &mut Arc<Entry>) {
        entry.owner.evictions.fetch_add(1, Ordering::Relaxed);
    }

    fn on_evict(&self, left: &mut Self::RequestState, _: Slot, entry: Arc<Entry>) {
        left.push(entry);
    }
}

pub(super) struct Store {
    /// The limit without the share of blocks.
    shared_bytes: AtomicU64,
    small: Instance,
    large: Instance,
    blocks: Instance,
    /// The latest block, if it is too large for `blocks`.
    oversized_block: Mutex<Option<Arc<Entry>>>,
    /// The size of the small entries that were evicted since [`Self::evict_unused_large`] ran.
    evicted_bytes: AtomicU64,
    reserved: AtomicU64,
    owners_made: AtomicU64,
}

fn instance(shards: usize, hot_share: f64, bytes_max: u64) -> Instance {
    let options = OptionsBuilder::new()
        .shards(shards)
        .hot_allocation(hot_share)
        .weight_capacity(bytes_max)
        .build();
    Instance::with_options(
        options.expect("the capacity is set"),
        Policy,
        FixedState::default(),
        Policy,
    )
}

fn large_bytes_max(shared_bytes: u64) -> u64 {
    shared_bytes - shared_bytes / SMALL_PART
}

impl Store {
    pub(super) fn new(bytes_max: u64) -> Self {
        let store = Store {
            shared_bytes: AtomicU64::new(0),
            small: instance(SHARDS, HOT_SHARE, bytes_max),
            // The library refuses an entry that is larger than the hot share.
            large: instance(1, 1.0, bytes_max),
            blocks: instance(BLOCK_SHARDS, HOT_SHARE, bytes_max),
            oversized_block: Mutex::new(None),
            evicted_bytes: AtomicU64::new(0),
            reserved: AtomicU64::new(0),
            owners_made: AtomicU64::new(0),
        };
        store.resize(bytes_max);
        store
    }

    /// Sets the limit, and evicts what exceeds it.
    pub(super) fn resize(&self, bytes_max: u64) {
        let blocks = (bytes_max / BLOCKS_PART).min(BLOCKS_BYTES_MAX);
        self.blocks.set_capacity(blocks);
        self.shared_bytes
            .store(bytes_max - blocks, Ordering::SeqCst);
        self.divide_room();
    }

    fn shared_bytes(&self) -> u64 {
        self.shared_bytes.load(Ordering::SeqCst)
    }

    pub(super) fn new_owner(&self) -> Arc<Owner> {
        Arc::new(Owner {
            number: self.owners_made.fetch_add(1, Ordering::Relaxed),
            ..Owner::default()
        })
    }

    pub(super) fn get(&self, owner: &Owner, hash: u64) -> Option<Arc<Entry>> {
        let slot = (owner.number, hash);
        self.small.get(&slot).or_else(|| {
            self.large
                .get(&slot)
                .inspect(|entry| entry.is_used.store(true, Ordering::Relaxed))
        })
    }

    pub(super) fn get_block(&self, owner: &Owner, hash: u64) -> Option<Arc<Entry>> {
        let slot = (owner.number, hash);
        self.blocks.get(&slot).or_else(|| {
            self.oversized_block
                .lock()
                .as_ref()
                .filter(|block| block.slot() == slot)
                .cloned()
        })
    }

    pub(super) fn peek(&self, owner: &Owner, hash: u64) -> Option<Arc<Entry>> {
        let slot = (owner.number, hash);
        self.small.peek(&slot).or_else(|| self.large.peek(&slot))
    }

    pub(super) fn insert(&self, entry: Arc<Entry>) {
        let slot = entry.slot();
        let shared_bytes = self.shared_bytes();
        if entry.bytes > shared_bytes / LARGE_PART {
            self.small.remove(&slot);
            self.large.insert(slot, entry);
            return self.divide_room();
        }
        self.remove_large(&slot);
        let mut left = Vec::new();
        self.small.insert_with_lifecycle(slot, entry, &mut left);
        let evicted: u64 = left
            .iter()
            .filter(|entry| entry.slot() != slot)
            .map(|entry| entry.bytes)
            .sum();
        let due = shared_bytes / SMALL_PART;
        // Of the threads that pass the mark together, only one takes the sum.
        if self.evicted_bytes.fetch_add(evicted, Ordering::Relaxed) >= due
            && self.evicted_bytes.swap(0, Ordering::Relaxed) >= due
        {
            self.evict_unused_large();
        }
    }

    /// Evicts the large entries that were not used since the last call.
    fn evict_unused_large(&self) {
        let unused: Vec<_> = self
            .large
            .iter()
            .filter(|(_, entry)| !entry.is_used.swap(false, Ordering::Relaxed))
            .collect();
        for (slot, entry) in unused {
            entry.owner.evictions.fetch_add(1, Ordering::Relaxed);
            self.remove_large(&slot);
        }
    }

    pub(super) fn insert_block(&self, block: Arc<Entry>) {
        let is_oversized = block.bytes > self.blocks.shard_capacity() / 2;
        let _earlier = std::mem::replace(
            &mut *self.oversized_block.lock(),
            is_oversized.then(|| Arc::clone(&block)),
        );
        if !is_oversized {
            self.blocks.insert(block.slot(), block);
        }
    }

    pub(super) fn remove(&self, owner: &Owner, hash: u64) {
        let slot = (owner.number, hash);
        self.small.remove(&slot);
        self.remove_large(&slot);
    }

    pub(super) fn remove_block(&self, owner: &Owner, hash: u64) {
        let slot = (owner.number, hash);
        self.blocks.remove(&slot);
        let _oversized = self
            .oversized_block
            .lock()
            .take_if(|block| block.slot() == slot);
    }

    fn remove_large(&self, slot: &Slot) {
        // The test needs only a read lock.
        if self.large.contains_key(slot) {
            self.large.remove(slot);
            self.divide_room();
        }
    }

    /// Returns whether there was room.
    pub(super) fn reserve(&self, bytes: u64) -> bool {
        let add = |reserved: u64| {
            reserved
                .checked_add(bytes)
                .filter(|sum| *sum < large_bytes_max(self.shared_bytes()))
        };
        let fits = self
            .reserved
            .fetch_update(Ordering::SeqCst, Ordering::SeqCst, add)
            .is_ok();
        self.divide_room();
        fits
    }

    pub(super) fn release(&self, bytes: u64) {
        self.reserved.fetch_sub(bytes, Ordering::SeqCst);
        self.divide_room();
    }

    /// Sets the capacities to what is left. It evicts, so it cannot hold a lock, and repeats if
    /// another thread has changed the sizes.
    fn divide_room(&self) {
        let given = || (self.shared_bytes(), self.reserved.load(Ordering::SeqCst));
        loop {
            let (shared, reserved) = given();
            // Reservations may exceed a lowered limit. At a capacity of 0 the library would forget
            // the hot share.
            self.large
                .set_capacity(large_bytes_max(shared).saturating_sub(reserved).max(1));
            let large = self.large.weight();
            self.small
                .set_capacity(shared - (reserved + large).min(large_bytes_max(shared)));
            if ((shared, reserved), large) == (given(), self.large.weight()) {
                return;
            }
        }
    }
}
