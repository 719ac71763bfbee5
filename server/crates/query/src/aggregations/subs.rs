//! The collectors of an aggregation's sub-aggregations.

use super::collector::{BATCH_TICKS, Batch, Collector, CollectorContext};
use super::deferred::{Deferred, Survivors};
use super::memory::Memory;
use super::partial::{Bucket, Key, Partial};
use super::tree::Tree;
use crate::filter::SegmentContext;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tantivy::DocId;

pub(crate) struct Subs<'s> {
    collectors: Vec<Box<dyn Collector + 's>>,
    memory: Arc<Memory>,
    /// The documents that the collectors have not seen yet.
    deferred: Option<Deferred<'s>>,
    /// Set once the deferred documents of some buckets have been replayed.
    survivors: Option<Survivors>,
}

impl<'s> Subs<'s> {
    /// # Errors
    /// Parameters that do not fit the mapping.
    pub(super) fn new(tree: &'s Tree, building: &CollectorContext<'s>) -> Result<Self> {
        let collectors = tree.entries.iter().map(|entry| entry.collector(building.below(entry))).collect::<Result<_>>()?;
        Ok(Subs { collectors, memory: Arc::clone(&building.memory), deferred: None, survivors: None })
    }

    /// Collects breadth first: the documents wait for [`Subs::replay`], so that buckets which are pruned cost nothing below them.
    pub(super) fn defer(&mut self, building: &CollectorContext<'s>) {
        self.deferred = (!self.is_empty()).then(|| Deferred::new(building));
    }

    pub(super) fn is_deferred(&self) -> bool {
        self.deferred.is_some()
    }

    /// Collects the deferred documents of these buckets. Other buckets will have empty results.
    ///
    /// # Errors
    /// A sub-aggregation fails.
    pub(super) fn replay(&mut self, buckets: impl Iterator<Item = u32>) -> Result<()> {
        let Some(deferred) = self.deferred.take() else { return Ok(()) };
        let survivors = Survivors::new(buckets);
        deferred.replay(Some(&survivors), self)?;
        self.survivors = Some(survivors);
        Ok(())
    }

    fn each(&mut self) -> impl Iterator<Item = &mut Box<dyn Collector + 's>> {
        self.collectors.iter_mut().inspect(|_| budget::spend(BATCH_TICKS))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.collectors.is_empty()
    }

    pub(super) fn are_sliceable(&self) -> bool {
        self.deferred.is_none() && self.collectors.iter().all(|collector| collector.is_sliceable())
    }

    pub(super) fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        match &mut self.deferred {
            Some(deferred) => deferred.open(leaf),
            None => self.collectors.iter_mut().try_for_each(|collector| collector.open(leaf))?,
        }
        Ok(())
    }

    pub(super) fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        if batch.docs.is_empty() {
            return Ok(());
        }
        // If there are too many documents to remember, the collection goes on depth first.
        if let Some(deferred) = self.deferred.take_if(|deferred| deferred.is_full()) {
            deferred.replay(None, self)?;
        }
        match &mut self.deferred {
            Some(deferred) => deferred.record(batch),
            None => self.each().try_for_each(|collector| collector.collect(batch)),
        }
    }

    pub(super) fn collect_run(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        debug_assert!(self.deferred.is_none(), "runs are not deferred");
        self.each().try_for_each(|collector| collector.collect_run(docs.clone(), owning))
    }

    /// Builds a bucket with its sub-aggregation results.
    ///
    /// # Errors
    /// The memory limit is exceeded, or a sub-aggregation fails.
    pub(super) fn bucket(&mut self, key: Key, (ordinal, doc_count): (u32, u64)) -> Result<Bucket> {
        let subs = self.take(ordinal)?;
        self.bucket_of(key, doc_count, subs)
    }

    /// Like [`Subs::bucket`], with results that have been taken.
    pub(super) fn bucket_of(&self, key: Key, doc_count: u64, subs: Vec<Partial>) -> Result<Bucket> {
        self.memory.take(key.bytes() + size_of::<Bucket>() + size_of_val(subs.as_slice()))?;
        Ok(Bucket { key, doc_count, known_error: 0, subs })
    }

    /// Takes the results for one owning bucket.
    pub(super) fn take(&mut self, owning: u32) -> Result<Vec<Partial>> {
        let owning = self.survivors.as_mut().map_or(owning, |survivors| survivors.number(owning));
        self.collectors.iter_mut().inspect(|_| budget::tick()).map(|collector| collector.take(owning)).collect()
    }
}
