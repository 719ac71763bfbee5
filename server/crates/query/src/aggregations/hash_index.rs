//! Finds the dense number of a key by its hash. The keys stay with the caller, in arrays that the
//! numbers index.
//!
//! With many keys, nearly all the time of a hash table goes into waiting for memory. Unlike
//! `HashMap`, this one can prefetch the slots of a whole batch, and it grows without reading a key:
//! a hash's slot is in proportion to it, so the slots move in order.

use foldhash::quality::RandomState;
use prefetch_index::prefetch_index;
use std::hash::{BuildHasher as _, Hash};

/// In this many slots, a few keys rarely collide.
const SLOTS_MIN: usize = 256;
/// The slots grow fourfold up to this number, and twofold from there.
const SLOTS_GROWING_FAST: usize = 1 << 20;

/// Open addressing with linear probing. At most half of the slots are used.
#[derive(Default)]
pub(super) struct HashIndex {
    /// The hash in the upper half, and the number plus one in the lower. 0 is a free slot. The
    /// length is a power of two, or 0.
    slots: Vec<u64>,
    used: usize,
    hasher: RandomState,
}

/// The place of a key that was not found. It is valid until the next insertion.
pub(super) struct Vacancy {
    at: usize,
    hash: u32,
}

impl HashIndex {
    /// The memory for a key when the slots have just grown.
    pub(super) const KEY_BYTES: usize = 64;

    /// Returns a hash with a seed that clients do not know. Any 32 of its bits will do for the
    /// other methods.
    #[inline]
    pub(super) fn hash(&self, key: impl Hash) -> u64 {
        self.hasher.hash_one(key)
    }

    #[inline]
    fn first_slot(&self, hash: u32) -> usize {
        (u64::from(hash).wrapping_mul(self.slots.len() as u64) >> 32) as usize
    }

    #[inline]
    pub(super) fn prefetch(&self, hash: u32) {
        prefetch_index(self.slots.as_slice(), self.first_slot(hash));
    }

    /// Returns the number with exactly this hash for which `has_key` holds.
    #[inline]
    pub(super) fn find(&self, hash: u32, has_key: impl Fn(u32) -> bool) -> Result<u32, Vacancy> {
        let mut at = self.first_slot(hash);
        while let Some(slot) = self.slots.get(at).copied().filter(|slot| *slot != 0) {
            let number = (slot as u32).wrapping_sub(1);
            if (slot >> 32) as u32 == hash && has_key(number) {
                return Ok(number);
            }
            at = (at + 1) & (self.slots.len() - 1);
        }
        Err(Vacancy { at, hash })
    }

    #[inline]
    pub(super) fn insert(&mut self, vacancy: Vacancy, number: u32) {
        let slot = (u64::from(vacancy.hash) << 32) | u64::from(number.wrapping_add(1));
        self.used += 1;
        if self.used > self.slots.len() / 2 {
            self.grow_and_insert(slot);
        } else {
            self.slots[vacancy.at] = slot;
        }
    }

    #[cold]
    fn grow_and_insert(&mut self, new: u64) {
        let factor = if self.slots.len() < SLOTS_GROWING_FAST {
            4
        } else {
            2
        };
        let empty = vec![0; SLOTS_MIN.max(self.slots.len() * factor)];
        let old = std::mem::replace(&mut self.slots, empty);
        for slot in old.into_iter().filter(|slot| *slot != 0).chain([new]) {
            if let Err(vacancy) = self.find((slot >> 32) as u32, |_| false) {
                self.slots[vacancy.at] = slot;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_found_after_growth_even_if_their_hashes_collide_in_the_last_slot() {
        let mut index = HashIndex::default();
        let hash_of = |key: u32| {
            if key.is_multiple_of(10) {
                u32::MAX
            } else {
                key.wrapping_mul(0x9e37_79b9)
            }
        };
        for key in 0..3_000 {
            let vacancy = index
                .find(hash_of(key), |number| number == key)
                .unwrap_err();
            index.insert(vacancy, key);
        }
        for key in 0..4_000 {
            assert_eq!(
                index.find(hash_of(key), |number| number == key).ok(),
                (key < 3_000).then_some(key)
            );
        }
    }
}
