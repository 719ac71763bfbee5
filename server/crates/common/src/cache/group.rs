//! Caches that are measured and cleared together, such as those of the open columns in all segments
//! of a shard.

use super::{Blocks, Cache, Reserved, STORE};
use parking_lot::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

/// The caches of one kind. It keeps none of them alive, and reaches those that only an old reader
/// still holds.
#[derive(Default)]
pub struct CacheGroup {
    members: Mutex<Vec<Weak<Cache>>>,
    reserved: Arc<AtomicU64>,
}

impl CacheGroup {
    /// Returns a new member.
    pub fn cache(&self) -> Arc<Cache> {
        self.add(Cache::default())
    }

    /// Returns a new member for decompressed blocks.
    pub fn blocks(&self) -> Blocks {
        Blocks(self.add(Cache::for_blocks(&STORE)))
    }

    /// As [`Reserved::new`]. The room counts in [`Self::bytes`].
    pub fn reserve(&self, bytes: usize) -> Option<Reserved> {
        let mut room = Reserved::new(bytes)?;
        self.reserved.fetch_add(room.bytes, Ordering::Relaxed);
        room.counted_in = Some(Arc::clone(&self.reserved));
        Some(room)
    }

    fn add(&self, cache: Cache) -> Arc<Cache> {
        let cache = Arc::new(cache);
        let mut members = self.members.lock();
        if members.len() == members.capacity() {
            members.retain(|member| member.strong_count() > 0);
        }
        members.push(Arc::downgrade(&cache));
        cache
    }

    /// Dropping the last handle of a member drops its entries, so the lock is released first.
    fn members(&self) -> Vec<Arc<Cache>> {
        self.members
            .lock()
            .iter()
            .filter_map(Weak::upgrade)
            .collect()
    }

    /// Returns the size of all entries and reservations.
    pub fn bytes(&self) -> u64 {
        self.members()
            .iter()
            .map(|cache| cache.bytes())
            .sum::<u64>()
            + self.reserved.load(Ordering::Relaxed)
    }

    /// Removes the entries of all members.
    pub fn clear(&self) {
        self.members().iter().for_each(|cache| cache.clear());
    }
}
