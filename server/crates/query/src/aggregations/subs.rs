//! The collectors of an aggregation's sub-aggregations.

use super::collector::{BATCH_TICKS, Batch, ByBucket, Collector, CollectorContext};
use super::deferred::{Deferred, Survivors};
use super::memory::Memory;
use super::partial::{Bucket, Key, Partial};
use super::tree::Tree;
use crate::filter::SegmentContext;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tantivy::DocId;

struct Sub<'s> {
    collector: Box<dyn Collector + 's>,
    /// Whether it is deferred. It then counts under the numbers of the survivors.
    waits: bool,
}

pub(crate) struct Subs<'s> {
    collectors: Vec<Sub<'s>>,
    memory: Arc<Memory>,
    /// The documents that the waiting collectors have not seen yet.
    deferred: Option<Deferred<'s>>,
    /// Set once the deferred documents of some buckets have been replayed.
    survivors: Option<Survivors>,
}

impl<'s> Subs<'s> {
    /// # Errors
    /// Parameters that do not fit the mapping.
    pub(super) fn new(tree: &'s Tree, building: &CollectorContext<'s>) -> Result<Self> {
        let each = tree.entries.iter().map(|entry| {
            entry.collector(building.below(entry)).map(|collector| Sub {
                collector,
                waits: false,
            })
        });
        Ok(Subs {
            collectors: each.collect::<Result<_>>()?,
            memory: Arc::clone(&building.memory),
            deferred: None,
            survivors: None,
        })
    }

    /// Collects breadth first: the documents wait for [`Subs::replay`], so that buckets which are
    /// pruned cost nothing below them. The collectors with the indexes `needed` do not wait.
    pub(super) fn defer(
        &mut self,
        needed: impl Iterator<Item = usize>,
        building: &CollectorContext<'s>,
    ) {
        self.collectors.iter_mut().for_each(|sub| sub.waits = true);
        needed.for_each(|index| self.collectors[index].waits = false);
        self.deferred = self
            .collectors
            .iter()
            .any(|sub| sub.waits)
            .then(|| Deferred::new(building));
    }

    /// As [`Collector::metric`], for the collector with this index.
    pub(super) fn metric(&mut self, index: usize, name: &str) -> Result<Option<ByBucket<'_>>> {
        self.collectors[index].collector.metric(name)
    }

    /// Collects the deferred documents of these buckets. Other buckets will have empty results.
    ///
    /// # Errors
    /// A sub-aggregation fails.
    pub(super) fn replay(&mut self, buckets: impl Iterator<Item = u32>) -> Result<()> {
        let Some(deferred) = self.deferred.take() else {
            return Ok(());
        };
        let survivors = Survivors::new(buckets);
        deferred.replay(Some(&survivors), self)?;
        self.survivors = Some(survivors);
        Ok(())
    }

    /// Returns the collectors that do not wait.
    fn each(&mut self) -> impl Iterator<Item = &mut Sub<'s>> {
        self.collectors
            .iter_mut()
            .filter(|sub| !sub.waits)
            .inspect(|_| budget::spend(BATCH_TICKS))
    }

    pub(super) fn open_waiting(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.collectors
            .iter_mut()
            .filter(|sub| sub.waits)
            .try_for_each(|sub| sub.collector.open(leaf))
    }

    pub(super) fn collect_waiting(&mut self, batch: &Batch<'_>) -> Result<()> {
        let waiting = self
            .collectors
            .iter_mut()
            .filter(|sub| sub.waits && !batch.docs.is_empty());
        waiting
            .inspect(|_| budget::spend(BATCH_TICKS))
            .try_for_each(|sub| sub.collector.collect(batch))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.collectors.is_empty()
    }

    pub(super) fn are_sliceable(&self) -> bool {
        self.deferred.is_none()
            && self
                .collectors
                .iter()
                .all(|sub| sub.collector.is_sliceable())
    }

    pub(super) fn ignore_other_buckets(&self) -> bool {
        self.collectors
            .iter()
            .all(|sub| sub.collector.ignores_other_buckets())
    }

    pub(super) fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        if let Some(deferred) = &mut self.deferred {
            deferred.open(leaf);
        }
        self.collectors
            .iter_mut()
            .filter(|sub| !sub.waits)
            .try_for_each(|sub| sub.collector.open(leaf))
    }

    pub(super) fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        if batch.docs.is_empty() {
            return Ok(());
        }
        // If there are too many documents to remember, the collection goes on depth first.
        if let Some(deferred) = self.deferred.take_if(|deferred| deferred.is_full()) {
            deferred.replay(None, self)?;
            self.collectors.iter_mut().for_each(|sub| sub.waits = false);
        }
        if let Some(deferred) = &mut self.deferred {
            deferred.record(batch)?;
        }
        self.each().try_for_each(|sub| sub.collector.collect(batch))
    }

    pub(super) fn collect_run(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        debug_assert!(self.deferred.is_none(), "runs are not deferred");
        self.each()
            .try_for_each(|sub| sub.collector.collect_run(docs.clone(), owning))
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
        self.memory
            .take(key.bytes() + size_of::<Bucket>() + size_of_val(subs.as_slice()))?;
        Ok(Bucket {
            key,
            doc_count,
            known_error: 0,
            subs,
        })
    }

    /// Takes the results for one owning bucket.
    pub(super) fn take(&mut self, owning: u32) -> Result<Vec<Partial>> {
        let number = self
            .survivors
            .as_mut()
            .map_or(owning, |survivors| survivors.number(owning));
        let each = self.collectors.iter_mut().inspect(|_| budget::tick());
        each.map(|sub| sub.collector.take(if sub.waits { number } else { owning }))
            .collect()
    }
}
