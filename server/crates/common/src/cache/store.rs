//! The entries of all owners, under one limit.
//!
//! `quick_cache` divides its capacity among its shards, and refuses an entry that is larger than a shard. So large entries are in a second
//! instance with one shard, and the sharded instance has the room that those leave.
//!
//! Dropping an entry may drop a [`super::Cache`], which removes further entries. So none is dropped while a lock is held.

use foldhash::quality::FixedState;
use parking_lot::Mutex;
use quick_cache::{Lifecycle, OptionsBuilder, Weighter};
use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

const SHARDS: usize = 16;
/// An entry is large above `1 / LARGE_PART` of the limit. That is a third of a shard at its smallest.
const LARGE_PART: u64 = 256;
/// Large entries and reservations leave `1 / SMALL_PART` of the limit to the others.
const SMALL_PART: u64 = 5;
/// The share of a shard for entries that were used again. In the rest, new ones wait for their second use.
const HOT_SHARE: f64 = 0.9;

/// The number of the owner, and the hash of the key.
type Slot = (u64, u64);
type Instance = quick_cache::sync::Cache<Slot, Arc<Entry>, Policy, FixedState, Policy>;

/// What one owner has in the store.
#[derive(Default)]
pub(super) struct Owner {
    number: u64,
    entries_made: AtomicU64,
    /// The hash of each entry, by its number. With it an owner is removed without a pass over the entries of all others.
    hashes: Mutex<BTreeMap<u64, u64>>,
    pub(super) bytes: AtomicU64,
    pub(super) evictions: AtomicU64,
}

impl Owner {
    pub(super) fn hashes(&self) -> Vec<u64> {
        self.hashes.lock().values().copied().collect()
    }
}

/// A key with its value. Its owner lists it for as long as it lives.
pub(super) struct Entry {
    owner: Arc<Owner>,
    number: u64,
    hash: u64,
    bytes: u64,
    pair: Box<dyn Any + Send + Sync>,
}

impl Entry {
    pub(super) fn new(owner: &Arc<Owner>, hash: u64, bytes: u64, pair: impl Any + Send + Sync) -> Arc<Self> {
        let number = owner.entries_made.fetch_add(1, Ordering::Relaxed);
        owner.hashes.lock().insert(number, hash);
        owner.bytes.fetch_add(bytes, Ordering::Relaxed);
        Arc::new(Entry { owner: Arc::clone(owner), number, hash, bytes, pair: Box::new(pair) })
    }

    pub(super) fn pair<K: Any, V: Any>(&self) -> Option<&(K, Arc<V>)> {
        self.pair.downcast_ref()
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
    bytes_max: u64,
    small: Instance,
    large: Instance,
    reserved: AtomicU64,
    owners_made: AtomicU64,
}

fn instance(shards: usize, hot_share: f64, bytes_max: u64) -> Instance {
    let options = OptionsBuilder::new().shards(shards).hot_allocation(hot_share).weight_capacity(bytes_max).build();
    Instance::with_options(options.expect("the capacity is set"), Policy, FixedState::default(), Policy)
}

fn large_bytes_max(bytes_max: u64) -> u64 {
    bytes_max - bytes_max / SMALL_PART
}

impl Store {
    pub(super) fn new(bytes_max: u64) -> Self {
        // The library refuses an entry that is larger than the hot share.
        let (small, large) = (instance(SHARDS, HOT_SHARE, bytes_max), instance(1, 1.0, large_bytes_max(bytes_max)));
        Store { bytes_max, small, large, reserved: AtomicU64::new(0), owners_made: AtomicU64::new(0) }
    }

    pub(super) fn new_owner(&self) -> Arc<Owner> {
        Arc::new(Owner { number: self.owners_made.fetch_add(1, Ordering::Relaxed), ..Owner::default() })
    }

    /// Lowers a size to that of the largest entry that is kept.
    pub(super) fn at_most_largest(&self, bytes: u64) -> u64 {
        if self.is_large(bytes) { bytes.min(self.large.capacity()) } else { bytes }
    }

    fn is_large(&self, bytes: u64) -> bool {
        bytes > self.bytes_max / LARGE_PART
    }

    pub(super) fn get(&self, owner: &Owner, hash: u64) -> Option<Arc<Entry>> {
        let slot = (owner.number, hash);
        self.small.get(&slot).or_else(|| self.large.get(&slot))
    }

    pub(super) fn peek(&self, owner: &Owner, hash: u64) -> Option<Arc<Entry>> {
        let slot = (owner.number, hash);
        self.small.peek(&slot).or_else(|| self.large.peek(&slot))
    }

    pub(super) fn insert(&self, entry: Arc<Entry>) {
        let slot = (entry.owner.number, entry.hash);
        if self.is_large(entry.bytes) {
            self.small.remove(&slot);
            self.large.insert(slot, entry);
            self.divide_room();
        } else {
            self.remove_large(&slot);
            self.small.insert(slot, entry);
        }
    }

    pub(super) fn remove(&self, owner: &Owner, hash: u64) {
        let slot = (owner.number, hash);
        self.small.remove(&slot);
        self.remove_large(&slot);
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
        let add = |reserved: u64| reserved.checked_add(bytes).filter(|sum| *sum < large_bytes_max(self.bytes_max));
        let fits = self.reserved.fetch_update(Ordering::SeqCst, Ordering::SeqCst, add).is_ok();
        self.divide_room();
        fits
    }

    pub(super) fn release(&self, bytes: u64) {
        self.reserved.fetch_sub(bytes, Ordering::SeqCst);
        self.divide_room();
    }

    /// Sets the capacities to what is left. It evicts, so it cannot hold a lock, and repeats if another thread has changed the sizes.
    fn divide_room(&self) {
        let reserved = || self.reserved.load(Ordering::SeqCst);
        loop {
            let taken = reserved();
            self.large.set_capacity(large_bytes_max(self.bytes_max) - taken);
            let large = self.large.weight();
            self.small.set_capacity(self.bytes_max - (taken + large).min(large_bytes_max(self.bytes_max)));
            if (taken, large) == (reserved(), self.large.weight()) {
                return;
            }
        }
    }
}
