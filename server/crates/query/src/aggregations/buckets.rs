//! Bucket ordinals: dense numbers that identify an (owning bucket, key) pair. Doc counts and
//! sub-aggregation state are indexed by them.

use super::collector::{Batch, Chosen, CollectorContext, Owning};
use super::hash_index::HashIndex;
use super::memory::Memory;
use super::reading::Read;
use super::subs::Subs;
use crate::matches::BLOCK;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::{Error, Result, budget};
use tantivy::DocId;

/// Keys are looked up in arrays instead of a hash table as long as these have at most `SLOTS_MAX`
/// slots together. The arrays begin with `SLOTS_FREE`, and may grow by `SLOTS_PER_MISS` with each
/// key that they lack, so that sparse keys cost no more than hashing them.
const SLOTS_MAX: usize = 4 << 20;
const SLOTS_FREE: usize = 2_048;
const SLOTS_PER_MISS: usize = 16;
/// Estimated memory per bucket: its key, its count, and its entry in a hash table that has just
/// grown.
const BUCKET_BYTES: usize = 32 + HashIndex::KEY_BYTES;
/// The work of adding a bucket, in ticks of the budget.
const BUCKET_TICKS: usize = 4;
/// Marks a key that the arrays lack.
const MISSED: u32 = u32::MAX;

/// A bucket's key, ordinal and doc count.
pub(super) type Counted = (u64, u32, u64);

/// Buckets by owning bucket and key.
pub(super) struct BucketTable {
    hashed: HashIndex,
    /// Bucket ordinal plus one, indexed by owning bucket and `key - base`. 0 means no bucket.
    direct: Vec<Vec<u32>>,
    base: u64,
    slots: usize,
    misses: usize,
    keys: Vec<u64>,
    counts: Vec<u64>,
    /// The buckets of each owning bucket.
    owned: Vec<Vec<u32>>,
    /// The doc count of the buckets that each has lost to [`BucketTable::prune`].
    pruned: Counts,
    memory: Arc<Memory>,
    /// The maximum number of buckets.
    limit: usize,
    /// The bucket ordinals of the last batch's keys, and its documents for the sub-aggregations.
    found: Vec<u32>,
    chosen: Chosen,
    /// The index and the hash of each key of a block that the arrays lack.
    missed: Vec<(usize, u32)>,
}

impl BucketTable {
    /// Creates a table for an aggregation that returns every bucket with `min_doc_count` documents.
    /// If no bucket can be pruned later, `search.max_buckets` is enforced during collection.
    pub(super) fn limited(building: &CollectorContext<'_>, min_doc_count: u64) -> Self {
        let all_shown = !building.is_cut && min_doc_count <= 1;
        let limit = if all_shown {
            building.memory.buckets_max()
        } else {
            usize::MAX
        };
        BucketTable {
            limit,
            ..Self::new(&building.memory)
        }
    }

    pub(super) fn new(memory: &Arc<Memory>) -> Self {
        BucketTable {
            limit: usize::MAX,
            hashed: HashIndex::default(),
            direct: Vec::new(),
            base: 0,
            slots: 0,
            misses: 0,
            found: Vec::new(),
            chosen: Chosen::default(),
            keys: Vec::new(),
            counts: Vec::new(),
            owned: Vec::new(),
            pruned: Counts::default(),
            missed: Vec::new(),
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
    #[inline]
    pub(super) fn ordinal(&mut self, owning: u32, key: u64) -> Result<u32> {
        self.in_arrays(owning, key)
            .map_or_else(|| self.ordinal_of_missed(owning, key), Ok)
    }

    fn ordinal_of_missed(&mut self, owning: u32, key: u64) -> Result<u32> {
        let before = self.len();
        let hash = self.hash(owning, key);
        let ordinal = self.find_or_add(owning, key, hash)?;
        self.charge_since(before).map(|()| ordinal)
    }

    /// Whether a bucket exists.
    #[inline]
    pub(super) fn has(&self, owning: u32, key: u64) -> bool {
        self.in_arrays(owning, key).is_some()
            || self
                .hashed
                .find(self.hash(owning, key), |known| {
                    self.keys[known as usize] == key
                })
                .is_ok()
    }

    #[inline]
    fn in_arrays(&self, owning: u32, key: u64) -> Option<u32> {
        in_slots(self.slots_of(owning), key.wrapping_sub(self.base))
    }

    /// The factor is odd, so a key has another hash under each owning bucket. Equal hashes and keys
    /// therefore prove equal owning buckets.
    #[inline]
    fn hash(&self, owning: u32, key: u64) -> u32 {
        (self.hashed.hash(key) as u32).wrapping_add(owning.wrapping_mul(0x9e37_79b9))
    }

    #[inline]
    fn slots_of(&self, owning: u32) -> &[u32] {
        self.direct.get(owning as usize).map_or(&[], Vec::as_slice)
    }

    /// Returns the ordinal of a bucket that the arrays lack. The caller charges for a new one.
    #[inline(always)]
    fn find_or_add(&mut self, owning: u32, key: u64, hash: u32) -> Result<u32> {
        self.misses += 1;
        let found = self
            .hashed
            .find(hash, |known| self.keys[known as usize] == key);
        let ordinal = if let Ok(known) = found {
            known
        } else {
            self.add(owning, key)
        };
        if let Some(slot) = self.slot(owning, key.wrapping_sub(self.base))? {
            *slot = ordinal + 1;
        } else if let Err(vacancy) = found {
            self.hashed.insert(vacancy, ordinal);
        }
        Ok(ordinal)
    }

    /// Returns the array slot of a key, unless the arrays would grow too much for it.
    #[inline]
    fn slot(&mut self, owning: u32, above_base: u64) -> Result<Option<&mut u32>> {
        if above_base >= SLOTS_MAX as u64 {
            return Ok(None);
        }
        let at = above_base as usize;
        let owning = owning as usize;
        let length = self.direct.get(owning).map_or(0, Vec::len);
        if length <= at {
            let new_length = (at + 1).next_power_of_two();
            let slots = self.slots + new_length - length;
            if slots > SLOTS_MAX.min(SLOTS_FREE + self.misses * SLOTS_PER_MISS) {
                return Ok(None);
            }
            self.memory.take((new_length - length) * size_of::<u32>())?;
            self.direct
                .resize_with(self.direct.len().max(owning + 1), Vec::new);
            self.direct[owning].resize(new_length, 0);
            self.slots = slots;
        }
        Ok(Some(&mut self.direct[owning][at]))
    }

    /// Looks up the buckets of many keys, and creates those that are new.
    ///
    /// # Errors
    /// As [`BucketTable::ordinal`].
    pub(super) fn find_all(
        &mut self,
        owning: Owning<'_>,
        keys: &[u64],
        ordinals: &mut Vec<u32>,
    ) -> Result<()> {
        // The first pass only reads the arrays, and marks what they lack.
        let find = |slots: &[u32], key: &u64| {
            in_slots(slots, key.wrapping_sub(self.base)).unwrap_or(MISSED)
        };
        ordinals.clear();
        match owning {
            Owning::One(owning) => {
                let slots = self.slots_of(owning);
                ordinals.extend(keys.iter().map(|key| find(slots, key)));
            }
            Owning::Each(owning) => ordinals.extend(
                keys.iter()
                    .zip(owning)
                    .map(|(key, owning)| find(self.slots_of(*owning), key)),
            ),
        }
        if ordinals
            .iter()
            .fold(false, |any, ordinal| any | (*ordinal == MISSED))
        {
            self.find_missed(owning, keys, ordinals)?;
        }
        Ok(())
    }

    /// Replaces the marks in `ordinals`. The hash slots of a block are prefetched together, so that
    /// the waits for memory overlap.
    fn find_missed(
        &mut self,
        owning: Owning<'_>,
        keys: &[u64],
        ordinals: &mut [u32],
    ) -> Result<()> {
        let mut missed = std::mem::take(&mut self.missed);
        for first in (0..ordinals.len()).step_by(BLOCK) {
            missed.clear();
            for at in
                (first..ordinals.len().min(first + BLOCK)).filter(|at| ordinals[*at] == MISSED)
            {
                let hash = self.hash(owning.of(at), keys[at]);
                self.hashed.prefetch(hash);
                missed.push((at, hash));
            }
            let before = self.len();
            for (at, hash) in missed.iter().copied() {
                let owning = owning.of(at);
                let key = keys[at];
                // An earlier key of the batch may have filled the slot.
                ordinals[at] = match self.in_arrays(owning, key) {
                    Some(ordinal) => ordinal,
                    None => self.find_or_add(owning, key, hash)?,
                };
            }
            self.charge_since(before)?;
        }
        self.missed = missed;
        Ok(())
    }

    /// Counts the document at index `at` of a batch in the bucket of `key`, and returns that
    /// bucket's ordinal.
    ///
    /// # Errors
    /// As [`BucketTable::ordinal`].
    #[inline]
    pub(super) fn collect(&mut self, batch: &Batch<'_>, at: usize, key: u64) -> Result<u32> {
        let ordinal = self.ordinal(batch.owning.of(at), key)?;
        self.count(ordinal, batch.weight(at));
        Ok(ordinal)
    }

    /// Counts the documents of a batch in the buckets of their keys, and passes them on. A document
    /// counts as often as it has a key.
    ///
    /// # Errors
    /// As [`BucketTable::ordinal`], or a sub-aggregation fails.
    pub(super) fn collect_all(
        &mut self,
        batch: &Batch<'_>,
        keys: &Read<u64>,
        subs: &mut Subs<'_>,
    ) -> Result<()> {
        let mut found = std::mem::take(&mut self.found);
        let mut chosen = std::mem::take(&mut self.chosen);
        let needs_only_counts =
            subs.is_empty() && batch.weights.is_empty() && matches!(batch.owning, Owning::One(_));
        let batch = if needs_only_counts || keys.has_one_each(batch.docs.len()) {
            *batch
        } else {
            chosen.select(batch, &keys.at)
        };
        self.find_all(batch.owning, &keys.values, &mut found)?;
        let counts = self.counts.as_mut_slice();
        if batch.weights.is_empty() {
            found.iter().for_each(|ordinal| {
                counts[*ordinal as usize] = counts[*ordinal as usize].wrapping_add(1)
            });
        } else {
            found
                .iter()
                .zip(batch.weights)
                .for_each(|(ordinal, weight)| counts[*ordinal as usize] += u64::from(*weight));
        }
        subs.collect(&Batch {
            owning: Owning::Each(&found),
            ..batch
        })?;
        (self.found, self.chosen) = (found, chosen);
        Ok(())
    }

    /// Counts all documents of a batch in the bucket of one key, and passes them on.
    ///
    /// # Errors
    /// As [`BucketTable::collect_all`].
    pub(super) fn collect_together(
        &mut self,
        batch: &Batch<'_>,
        key: u64,
        subs: &mut Subs<'_>,
    ) -> Result<()> {
        let Owning::One(owning) = batch.owning else {
            let mut keys = Read::default();
            keys.all(batch.docs.len(), key);
            return self.collect_all(batch, &keys, subs);
        };
        let ordinal = self.ordinal(owning, key)?;
        self.count(ordinal, batch.doc_count());
        subs.collect(&Batch {
            owning: Owning::One(ordinal),
            ..*batch
        })
    }

    /// Counts consecutive documents in the bucket of one key, and passes them on.
    ///
    /// # Errors
    /// As [`BucketTable::collect_all`].
    pub(super) fn collect_run(
        &mut self,
        docs: Range<DocId>,
        (owning, key): (u32, u64),
        subs: &mut Subs<'_>,
    ) -> Result<()> {
        let ordinal = self.ordinal(owning, key)?;
        self.count(ordinal, docs.len() as u64);
        subs.collect_run(docs, ordinal)
    }

    /// Charges the buckets that were added since there were `before` to the limits.
    fn charge_since(&self, before: usize) -> Result<()> {
        let added = self.len() - before;
        if added == 0 {
            return Ok(());
        }
        budget::spend(added * BUCKET_TICKS);
        self.memory.take(added * BUCKET_BYTES)?;
        if self.len() > self.limit {
            Err(Error::TooManyBuckets {
                limit: self.limit,
                buckets: self.limit + 1,
            })
        } else {
            Ok(())
        }
    }

    #[inline]
    fn add(&mut self, owning: u32, key: u64) -> u32 {
        let ordinal = u32::try_from(self.keys.len()).unwrap_or(u32::MAX);
        self.keys.push(key);
        self.counts.push(0);
        if self.owned.len() <= owning as usize {
            self.owned.resize_with(owning as usize + 1, Vec::new);
        }
        if let Some(owned) = self.owned.get_mut(owning as usize) {
            owned.push(ordinal);
        }
        ordinal
    }

    /// Adds to the doc count of the bucket with this key, and returns its ordinal.
    ///
    /// # Errors
    /// The memory limit is exceeded.
    pub(super) fn count_key(&mut self, owning: u32, key: u64, documents: u64) -> Result<u32> {
        self.ordinal(owning, key)
            .inspect(|ordinal| self.count(*ordinal, documents))
    }

    /// Adds to a bucket's doc count.
    pub(super) fn count(&mut self, ordinal: u32, documents: u64) {
        if let Some(count) = self.counts.get_mut(ordinal as usize) {
            *count += documents;
        }
    }

    /// Returns the key of each bucket, by its ordinal.
    pub(super) fn keys(&self) -> &[u64] {
        &self.keys
    }

    /// Returns the ordinals of the owning buckets.
    pub(super) fn owners(&self) -> Range<u32> {
        0..self.owned.len() as u32
    }

    /// Returns the buckets under `owning`, in creation order unless they were pruned.
    pub(super) fn buckets(&self, owning: u32) -> impl Iterator<Item = Counted> {
        let owned = self
            .owned
            .get(owning as usize)
            .map_or(&[][..], Vec::as_slice);
        owned.iter().map(move |ordinal| {
            (
                self.keys[*ordinal as usize],
                *ordinal,
                self.counts[*ordinal as usize],
            )
        })
    }

    /// Leaves one of the [`BucketTable::owners`] only the buckets `kept`. `others` is the doc count
    /// of those that it loses.
    pub(super) fn prune(&mut self, owning: u32, kept: Vec<u32>, others: u64) {
        self.owned[owning as usize] = kept;
        self.pruned.add(owning, others);
    }

    /// Returns the doc count of the buckets that were pruned under `owning`.
    pub(super) fn pruned(&self, owning: u32) -> u64 {
        self.pruned.of(owning)
    }

    /// Like [`BucketTable::buckets`], and forgets them.
    pub(super) fn take(&mut self, owning: u32) -> Vec<Counted> {
        let buckets = self.buckets(owning).collect();
        self.owned.get_mut(owning as usize).map(std::mem::take);
        buckets
    }
}

#[inline]
fn in_slots(slots: &[u32], above_base: u64) -> Option<u32> {
    slots.get(usize::try_from(above_base).ok()?)?.checked_sub(1)
}

/// Doc counts by owning bucket.
#[derive(Default)]
pub(super) struct Counts(Vec<u64>);

impl Counts {
    #[inline]
    pub(super) fn add(&mut self, owning: u32, documents: u64) {
        if self.0.len() <= owning as usize {
            self.0.resize(owning as usize + 1, 0);
        }
        if let Some(count) = self.0.get_mut(owning as usize) {
            *count += documents;
        }
    }

    /// Counts each document of a batch under its owning bucket.
    pub(super) fn add_batch(&mut self, batch: &Batch<'_>) {
        match batch.owning {
            Owning::One(owning) => self.add(owning, batch.doc_count()),
            Owning::Each(owning) => owning
                .iter()
                .enumerate()
                .for_each(|(at, owning)| self.add(*owning, batch.weight(at))),
        }
    }

    pub(super) fn of(&self, owning: u32) -> u64 {
        self.0.get(owning as usize).copied().unwrap_or(0)
    }
}
