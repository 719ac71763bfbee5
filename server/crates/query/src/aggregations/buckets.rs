//! Bucket ordinals: dense numbers that identify an (owning bucket, key) pair. Doc counts and sub-aggregation state are indexed by them.

use super::collector::{Batch, CollectorContext};
use super::memory::Memory;
use foldhash::fast::RandomState;
use std::collections::HashMap;
use std::sync::Arc;
use tandem_common::{Error, Result};

/// The size of the key range, starting at `base`, that is looked up in an array without hashing. This applies only to the first
/// `DIRECT_OWNING` owning buckets.
const DIRECT_KEYS: u64 = 1 << 16;
const DIRECT_OWNING: u32 = 64;
/// Estimated memory per bucket: its key, its count, and its entry in a hash table that has just grown.
const BUCKET_BYTES: usize = 96;

/// Buckets by owning bucket and key.
pub(super) struct BucketTable {
    ordinals: HashMap<(u32, u64), u32, RandomState>,
    /// Bucket ordinal plus one, indexed by owning bucket and `key - base`. 0 means no bucket.
    direct: Vec<Vec<u32>>,
    base: u64,
    keys: Vec<u64>,
    counts: Vec<u64>,
    /// The buckets of each owning bucket.
    owned: Vec<Vec<u32>>,
    memory: Arc<Memory>,
    /// The maximum number of buckets.
    limit: usize,
}

impl BucketTable {
    /// Creates a table for an aggregation that returns every bucket with `min_doc_count` documents. If no bucket can be pruned later,
    /// `search.max_buckets` is enforced during collection.
    pub(super) fn limited(building: &CollectorContext<'_>, min_doc_count: u64) -> Self {
        let all_shown = !building.is_cut && min_doc_count <= 1;
        let limit = if all_shown { building.memory.buckets_max() } else { usize::MAX };
        BucketTable { limit, ..Self::new(&building.memory) }
    }

    pub(super) fn new(memory: &Arc<Memory>) -> Self {
        BucketTable {
            limit: usize::MAX,
            ordinals: HashMap::default(),
            direct: Vec::new(),
            base: 0,
            keys: Vec::new(),
            counts: Vec::new(),
            owned: Vec::new(),
            memory: Arc::clone(memory),
        }
    }

    /// Sets the approximate lowest key, for array lookups. Has no effect once a bucket exists.
    pub(super) fn begin_at(&mut self, key: u64) {
        if self.keys.is_empty() {
            self.base = key;
        }
    }

    /// Returns the number of buckets.
    pub(super) fn len(&self) -> usize {
        self.keys.len()
    }

    /// Returns the ordinal of a bucket, creating the bucket if needed.
    ///
    /// # Errors
    /// The memory limit or the bucket limit is exceeded.
    pub(super) fn ordinal(&mut self, owning: u32, key: u64) -> Result<u32> {
        let above = key.wrapping_sub(self.base);
        if owning < DIRECT_OWNING && above < DIRECT_KEYS {
            let at = above as usize;
            let known = self.direct.get(owning as usize).and_then(|table| table.get(at)).copied().unwrap_or(0);
            if known != 0 {
                return Ok(known - 1);
            }
            return self.add_direct(owning, key, at);
        }
        if let Some(ordinal) = self.ordinals.get(&(owning, key)) {
            return Ok(*ordinal);
        }
        let ordinal = self.add(owning, key)?;
        self.ordinals.insert((owning, key), ordinal);
        Ok(ordinal)
    }

    /// Counts the document at index `at` of a batch in the bucket of `key`, and returns that bucket's ordinal.
    ///
    /// # Errors
    /// As [`BucketTable::ordinal`].
    #[inline]
    pub(super) fn collect(&mut self, batch: &Batch<'_>, at: usize, key: u64) -> Result<u32> {
        let ordinal = self.ordinal(batch.owning.of(at), key)?;
        self.count(ordinal, batch.weight(at));
        Ok(ordinal)
    }

    /// Counts one document for each of `keys` under `owning`, and appends the bucket ordinals to `ordinals`.
    ///
    /// # Errors
    /// As [`BucketTable::ordinal`].
    pub(super) fn count_all(&mut self, owning: u32, keys: &[u64], ordinals: &mut Vec<u32>) -> Result<()> {
        let mut rest = keys;
        while !rest.is_empty() {
            // Fast loop, until a key is not in the lookup array.
            let table = if owning < DIRECT_OWNING { self.direct.get(owning as usize).map_or(&[][..], Vec::as_slice) } else { &[] };
            let mut known = 0;
            for key in rest {
                let at = usize::try_from(key.wrapping_sub(self.base)).unwrap_or(usize::MAX);
                let Some(ordinal) = table.get(at).and_then(|ordinal| ordinal.checked_sub(1)) else { break };
                if let Some(count) = self.counts.get_mut(ordinal as usize) {
                    *count += 1;
                }
                ordinals.push(ordinal);
                known += 1;
            }
            rest = rest.get(known..).unwrap_or_default();
            let Some((key, after)) = rest.split_first() else { break };
            let ordinal = self.ordinal(owning, *key)?;
            self.count(ordinal, 1);
            ordinals.push(ordinal);
            rest = after;
        }
        Ok(())
    }

    fn add_direct(&mut self, owning: u32, key: u64, at: usize) -> Result<u32> {
        let ordinal = self.add(owning, key)?;
        if self.direct.len() <= owning as usize {
            self.direct.resize_with(owning as usize + 1, Vec::new);
        }
        if let Some(table) = self.direct.get_mut(owning as usize) {
            if table.len() <= at {
                let length = (at + 1).next_power_of_two();
                self.memory.take((length - table.len()) * size_of::<u32>())?;
                table.resize(length, 0);
            }
            if let Some(slot) = table.get_mut(at) {
                *slot = ordinal + 1;
            }
        }
        Ok(ordinal)
    }

    fn add(&mut self, owning: u32, key: u64) -> Result<u32> {
        self.memory.take(BUCKET_BYTES)?;
        if self.keys.len() >= self.limit {
            return Err(Error::TooManyBuckets { limit: self.limit, buckets: self.keys.len() + 1 });
        }
        let ordinal = u32::try_from(self.keys.len()).unwrap_or(u32::MAX);
        self.keys.push(key);
        self.counts.push(0);
        if self.owned.len() <= owning as usize {
            self.owned.resize_with(owning as usize + 1, Vec::new);
        }
        if let Some(owned) = self.owned.get_mut(owning as usize) {
            owned.push(ordinal);
        }
        Ok(ordinal)
    }

    /// Adds to a bucket's doc count.
    pub(super) fn count(&mut self, ordinal: u32, documents: u64) {
        if let Some(count) = self.counts.get_mut(ordinal as usize) {
            *count += documents;
        }
    }

    /// Takes the buckets under `owning` as (key, ordinal, doc count), in creation order.
    pub(super) fn take(&mut self, owning: u32) -> Vec<(u64, u32, u64)> {
        let owned = self.owned.get_mut(owning as usize).map(std::mem::take).unwrap_or_default();
        let bucket = |ordinal: u32| Some((*self.keys.get(ordinal as usize)?, ordinal, *self.counts.get(ordinal as usize)?));
        owned.into_iter().filter_map(bucket).collect()
    }
}

/// Doc counts by owning bucket.
#[derive(Default)]
pub(super) struct Counts(Vec<u64>);

impl Counts {
    pub(super) fn add(&mut self, owning: u32, documents: u64) {
        if self.0.len() <= owning as usize {
            self.0.resize(owning as usize + 1, 0);
        }
        if let Some(count) = self.0.get_mut(owning as usize) {
            *count += documents;
        }
    }

    pub(super) fn of(&self, owning: u32) -> u64 {
        self.0.get(owning as usize).copied().unwrap_or(0)
    }
}
