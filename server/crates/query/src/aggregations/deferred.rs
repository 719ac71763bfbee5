//! Breadth-first collection: records documents with their buckets, and replays those of the buckets
//! that survive pruning.

use super::collector::{Batch, Chosen, CollectorContext, Owning};
use super::memory::Memory;
use super::reading::is_run;
use super::subs::Subs;
use crate::filter::SegmentContext;
use crate::matches::BLOCK;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_index::searcher::ShardSearcher;
use tantivy::{DocId, Score};

/// One aggregation records at most `1 / MEMORY_PART` of the memory for aggregations.
const MEMORY_PART: u64 = 32;

pub(super) struct Deferred<'s> {
    shard: &'s ShardSearcher,
    /// The batches of each segment that was opened, with its ordinal.
    segments: Vec<(u32, Vec<Recorded>)>,
    bytes: u64,
    memory: Arc<Memory>,
}

struct Recorded {
    /// The documents, of which one of the two is empty.
    run: Range<DocId>,
    list: Box<[DocId]>,
    buckets: Box<[u32]>,
    scores: Box<[Score]>,
    weights: Box<[u32]>,
}

impl<'s> Deferred<'s> {
    pub(super) fn new(building: &CollectorContext<'s>) -> Self {
        Deferred {
            shard: building.query.shard,
            segments: Vec::new(),
            bytes: 0,
            memory: Arc::clone(&building.memory),
        }
    }

    pub(super) fn open(&mut self, leaf: SegmentContext<'_>) {
        self.segments.push((leaf.ord, Vec::new()));
    }

    pub(super) fn is_full(&self) -> bool {
        self.bytes > self.memory.limits().bytes_max / MEMORY_PART
    }

    /// # Errors
    /// The memory limit is exceeded.
    pub(super) fn record(&mut self, batch: &Batch<'_>) -> Result<()> {
        let (Some((_, batches)), Some(first)) = (self.segments.last_mut(), batch.docs.first())
        else {
            return Ok(());
        };
        let (run, list) = if is_run(batch.docs) {
            (*first..first + batch.docs.len() as DocId, &[][..])
        } else {
            (0..0, batch.docs)
        };
        let bytes = size_of::<Recorded>()
            + size_of::<u32>()
                * (list.len() + batch.docs.len() + batch.scores.len() + batch.weights.len());
        self.memory.take(bytes)?;
        self.bytes += bytes as u64;
        let buckets = match batch.owning {
            Owning::One(bucket) => vec![bucket; batch.docs.len()].into(),
            Owning::Each(buckets) => buckets.into(),
        };
        batches.push(Recorded {
            run,
            list: list.into(),
            buckets,
            scores: batch.scores.into(),
            weights: batch.weights.into(),
        });
        Ok(())
    }

    /// Passes the documents of the survivors, or all documents, to the waiting `subs`. The segment
    /// that was opened last stays open.
    ///
    /// # Errors
    /// A sub-aggregation fails.
    pub(super) fn replay(self, survivors: Option<&Survivors>, subs: &mut Subs<'_>) -> Result<()> {
        let mut chosen = Chosen::default();
        let mut docs = Vec::new();
        for (ord, batches) in self.segments {
            subs.open_waiting(SegmentContext::at(self.shard, ord))?;
            for Recorded {
                run,
                list,
                buckets,
                scores,
                weights,
            } in batches
            {
                budget::spend(buckets.len() / 16);
                docs.clear();
                docs.extend(run);
                docs.extend_from_slice(&list);
                let batch = Batch {
                    docs: &docs,
                    owning: Owning::Each(&buckets),
                    scores: &scores,
                    weights: &weights,
                };
                let Some(survivors) = survivors else {
                    subs.collect_waiting(&batch)?;
                    continue;
                };
                for (at, bucket) in buckets.iter().enumerate() {
                    survivors
                        .of(*bucket)
                        .into_iter()
                        .for_each(|number| chosen.push(&batch, at, number));
                }
                if chosen.batch().docs.len() >= BLOCK / 4 {
                    subs.collect_waiting(&chosen.batch())?;
                    chosen.clear();
                }
            }
            subs.collect_waiting(&chosen.batch())?;
            chosen.clear();
        }
        Ok(())
    }
}

/// Dense numbers for the surviving buckets, under which their sub-aggregations count.
pub(super) struct Survivors {
    /// The number plus one, by bucket ordinal. 0 means that the bucket was pruned.
    numbers: Vec<u32>,
    count: u32,
}

impl Survivors {
    pub(super) fn new(buckets: impl Iterator<Item = u32>) -> Self {
        let mut numbers = Vec::new();
        let mut count = 0;
        for bucket in buckets {
            numbers.resize(numbers.len().max(bucket as usize + 1), 0);
            count += 1;
            numbers[bucket as usize] = count;
        }
        Survivors { numbers, count }
    }

    #[inline]
    fn of(&self, bucket: u32) -> Option<u32> {
        self.numbers.get(bucket as usize)?.checked_sub(1)
    }

    /// Returns the number of a survivor, and for another bucket one that has no documents.
    pub(super) fn number(&mut self, bucket: u32) -> u32 {
        self.of(bucket).unwrap_or_else(|| {
            self.count += 1;
            self.count - 1
        })
    }
}
