//! Collects the count, sums, minimum and maximum of each bucket, as far as its aggregation shows them.

use super::moments::Moments;
use crate::aggregations::collector::{Batch, Collector, CollectorContext, Owning, each_list};
use crate::aggregations::memory::Memory;
use crate::aggregations::partial::Partial;
use crate::aggregations::reading::{Doubles, whole_column};
use crate::filter::SegmentContext;
use crate::matches::BLOCK;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_index::searcher::ShardSearcher;
use tantivy::DocId;

/// The maximum span of bucket ordinals that `add_near` handles.
const NEAR: usize = 64;
/// Smaller batches do not repay the setting up of `add_near`.
const NEAR_VALUES_MIN: usize = 64;

/// Below a bucket, fewer fractions than this are added one by one, so that their sum has the last digits that OpenSearch's has.
const SUBTOTAL_VALUES_MIN: usize = BLOCK / 2;

/// The cache key of the moments of a column in a segment.
#[derive(PartialEq, Eq, Hash)]
struct MomentsOf(String);

/// The moments that must be right. The count of `Min` and `Max` only tells whether there is a value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Needs {
    Min,
    Max,
    Sum,
    Stats,
    Squares,
}

/// One batch's subtotals for one bucket.
#[derive(Clone, Copy)]
struct Part {
    count: u64,
    sum: f64,
    min: f64,
    max: f64,
}

impl Part {
    const EMPTY: Part = Part { count: 0, sum: 0.0, min: f64::INFINITY, max: f64::NEG_INFINITY };
}

pub(super) struct MomentsCollector<'s> {
    shard: &'s ShardSearcher,
    leaf: Option<SegmentContext<'s>>,
    needs: Needs,
    has_parent: bool,
    values: Doubles,
    found: Vec<Moments>,
    memory: Arc<Memory>,
}

impl<'s> MomentsCollector<'s> {
    pub(super) fn new(needs: Needs, values: Doubles, building: &CollectorContext<'s>) -> Self {
        let memory = Arc::clone(&building.memory);
        MomentsCollector {
            shard: building.query.shard,
            leaf: None,
            needs,
            has_parent: building.parent.is_some(),
            values,
            found: Vec::new(),
            memory,
        }
    }

    fn grow(&mut self, owning: u32) -> Result<()> {
        let length = owning as usize + 1;
        if self.found.len() < length {
            self.memory.grow(&mut self.found, length)?;
        }
        Ok(())
    }

    /// Whether the bounds of a block prove that it cannot change the result of a bucket.
    fn is_settled(&self, owning: u32, block: usize) -> bool {
        let bounds = || self.found.get(owning as usize).zip(self.values.block_bounds(block));
        match self.needs {
            Needs::Min => bounds().is_some_and(|(found, (least, _))| found.count > 0 && found.min <= least),
            Needs::Max => bounds().is_some_and(|(found, (_, most))| found.count > 0 && found.max >= most),
            Needs::Sum | Needs::Stats | Needs::Squares => false,
        }
    }

    /// Adds each document's value to its bucket. All bucket ordinals must be in `least..least + NEAR`.
    fn add_near<const WITH_ENDS: bool>(&mut self, buckets: &[u32], least: u32) {
        // Two accumulators per bucket, so that no addition depends on the previous one.
        let mut parts = [[Part::EMPTY; 2]; NEAR];
        for (at, (value, bucket)) in self.values.read.values.iter().zip(buckets).enumerate() {
            let part = &mut parts[bucket.wrapping_sub(least) as usize % NEAR][at % 2];
            part.count = part.count.wrapping_add(1);
            part.sum += value;
            if WITH_ENDS {
                part.min = if *value < part.min { *value } else { part.min };
                part.max = if *value > part.max { *value } else { part.max };
            }
        }
        for (moments, [even, odd]) in self.found[least as usize..].iter_mut().zip(&parts) {
            if even.count + odd.count > 0 {
                moments.count += even.count + odd.count;
                moments.sum.add(even.sum + odd.sum);
                moments.min = moments.min.min(even.min).min(odd.min);
                moments.max = moments.max.max(even.max).max(odd.max);
            }
        }
    }

    fn add_each(&mut self, buckets: &[u32], add: impl Fn(&mut Moments, f64)) {
        let found = self.found.as_mut_slice();
        for (at, value) in self.values.read.at.iter().zip(&self.values.read.values) {
            add(&mut found[buckets[*at as usize] as usize], *value);
        }
    }

    fn add_to_buckets(&mut self, buckets: &[u32]) -> Result<()> {
        let (least, most) = buckets.iter().fold((u32::MAX, 0), |(least, most), bucket| (least.min(*bucket), most.max(*bucket)));
        self.grow(most)?;
        let are_near = (NEAR_VALUES_MIN..=BLOCK).contains(&buckets.len())
            && most - least < NEAR as u32
            && self.values.has_exact_sums()
            && self.values.read.has_one_each(buckets.len());
        match self.needs {
            Needs::Min => self.add_each(buckets, |moments, value| {
                if value < moments.min || moments.count == 0 {
                    moments.add_plain(value);
                }
            }),
            Needs::Max => self.add_each(buckets, |moments, value| {
                if value > moments.max || moments.count == 0 {
                    moments.add_plain(value);
                }
            }),
            Needs::Sum if are_near => self.add_near::<false>(buckets, least),
            Needs::Stats if are_near => self.add_near::<true>(buckets, least),
            Needs::Sum | Needs::Stats => self.add_each(buckets, Moments::add_plain),
            Needs::Squares => self.add_each(buckets, Moments::add),
        }
        Ok(())
    }

    /// Returns all moments of some documents.
    fn moments_of(&mut self, docs: Range<DocId>) -> Result<Moments> {
        let mut moments = Moments::default();
        each_list(docs, &mut |docs| {
            self.values.read(&Batch::of(docs))?;
            moments.add_all(&self.values.read.values);
            Ok(())
        })?;
        Ok(moments)
    }
}

impl Collector for MomentsCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.leaf = Some(SegmentContext::at(self.shard, leaf.ord));
        self.values.open(leaf)
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        match batch.owning {
            Owning::One(owning) if batch.block().is_some_and(|block| self.is_settled(owning, block)) => Ok(()),
            Owning::One(owning) => {
                self.values.read(batch)?;
                self.grow(owning)?;
                let (moments, values) = (&mut self.found[owning as usize], &self.values.read.values);
                if self.has_parent && values.len() < SUBTOTAL_VALUES_MIN && !self.values.has_exact_sums() {
                    values.iter().for_each(|value| moments.add(*value));
                } else {
                    moments.add_all(values);
                }
                Ok(())
            }
            Owning::Each(buckets) => {
                self.values.read(batch)?;
                self.add_to_buckets(buckets)
            }
        }
    }

    fn collect_run(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        if let Some(leaf) = self.leaf
            && let Some(column) = whole_column(self.values.field(), leaf, &docs)
        {
            let moments = leaf.view.derived.get(MomentsOf(column.to_owned()), size_of_val, || self.moments_of(docs))?;
            self.grow(owning)?;
            self.found[owning as usize].merge(&moments);
            return Ok(());
        }
        if !matches!(self.needs, Needs::Min | Needs::Max) {
            return self.collect_lists(docs, owning);
        }
        // Dates mostly rise with the doc id, so the last block goes first for a maximum.
        let mut blocks = docs.start as usize / BLOCK..(docs.end as usize).div_ceil(BLOCK);
        while let Some(block) = if self.needs == Needs::Max { blocks.next_back() } else { blocks.next() } {
            budget::tick();
            if !self.is_settled(owning, block) {
                self.collect_lists(docs.start.max((block * BLOCK) as DocId)..docs.end.min(((block + 1) * BLOCK) as DocId), owning)?;
            }
        }
        Ok(())
    }

    fn is_sliceable(&self) -> bool {
        true
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        let moments = self.found.get_mut(owning as usize).map(std::mem::take).unwrap_or_default();
        Ok(Partial::Moments(Moments { format: self.values.field().format.clone(), ..moments }))
    }
}
