//! The ordinals of buckets: small numbers that stand for an owning bucket and a key, and under which everything is counted.

use super::collector::{Batch, Building};
use super::memory::Memory;
use foldhash::fast::RandomState;
use std::collections::HashMap;
use std::sync::Arc;
use tandem_common::{Error, Result};

/// Keys below this are found without hashing, in the first owning buckets.
const DIRECT_KEYS: u64 = 1 << 16;
const DIRECT_OWNING: u32 = 64;
/// About what a bucket takes: its entry in a table that has just grown, its key, and its count.
const BUCKET_BYTES: usize = 96;

/// Buckets by owning bucket and key.
pub(super) struct BucketTable {
    ordinals: HashMap<(u32, u64), u32, RandomState>,
    /// Ordinals plus one by owning bucket and key, for keys a little above `base`.
    direct: Vec<Vec<u32>>,
    base: u64,
    keys: Vec<u64>,
    counts: Vec<u64>,
    /// The buckets of each owning bucket.
    owned: Vec<Vec<u32>>,
    memory: Arc<Memory>,
    /// How many there may be.
    limit: usize,
}

impl BucketTable {
    /// For buckets that are all shown unless they are too empty: more than an answer may have are refused while they are made.
    pub(super) fn limited(building: &Building<'_>, min_doc_count: u64) -> Self {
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

    /// Says about where keys begin. It has an effect before the first of them.
    pub(super) fn begin_at(&mut self, key: u64) {
        if self.keys.is_empty() {
            self.base = key;
        }
    }

    /// How many buckets there are.
    pub(super) fn len(&self) -> usize {
        self.keys.len()
    }

    /// The ordinal of a bucket, which is made if it is new.
    ///
    /// # Errors
    /// More memory than is allowed.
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

    /// Counts a document for each key of an owning bucket, and adds the ordinals of their buckets to a list.
    ///
    /// # Errors
    /// As [`BucketTable::ordinal`].
    pub(super) fn count_all(&mut self, owning: u32, keys: &[u64], ordinals: &mut Vec<u32>) -> Result<()> {
        let mut rest = keys;
        while !rest.is_empty() {
            // Buckets that are there already, until one is new.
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

    /// Counts documents of a bucket.
    pub(super) fn count(&mut self, ordinal: u32, documents: u64) {
        if let Some(count) = self.counts.get_mut(ordinal as usize) {
            *count += documents;
        }
    }

    /// The buckets of an owning bucket: key, ordinal and number of documents, in the order in which they were made.
    pub(super) fn take(&mut self, owning: u32) -> Vec<(u64, u32, u64)> {
        let owned = self.owned.get_mut(owning as usize).map(std::mem::take).unwrap_or_default();
        let bucket = |ordinal: u32| Some((*self.keys.get(ordinal as usize)?, ordinal, *self.counts.get(ordinal as usize)?));
        owned.into_iter().filter_map(bucket).collect()
    }
}

/// Numbers of documents by owning bucket.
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
