//! Collects the count, sums, minimum and maximum of each bucket, as far as its aggregation shows
//! them.

use super::moment_columns::{MomentColumns, NEAR, Needs};
use super::moments::Moments;
use crate::aggregations::collector::{
    Batch, ByBucket, Collector, CollectorContext, Owning, each_list,
};
use crate::aggregations::memory::Memory;
use crate::aggregations::partial::Partial;
use crate::aggregations::reading::{Doubles, whole_column};
use crate::aggregations::values::ValuesKind;
use crate::filter::SegmentContext;
use crate::matches::BLOCK;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_index::searcher::ShardSearcher;
use tantivy::DocId;

/// Smaller batches do not repay the setting up of `add_near`.
const NEAR_VALUES_MIN: usize = 64;

/// Below a bucket, fewer fractions than this are added one by one, so that their sum has the last
/// digits that OpenSearch's has.
const SUBTOTAL_VALUES_MIN: usize = BLOCK / 2;

/// The cache key of the moments of a column in a segment.
#[derive(PartialEq, Eq, Hash)]
struct MomentsOf(String);

pub(super) struct MomentsCollector<'s> {
    shard: &'s ShardSearcher,
    leaf: Option<SegmentContext<'s>>,
    has_parent: bool,
    values: Doubles,
    found: MomentColumns,
    memory: Arc<Memory>,
}

impl<'s> MomentsCollector<'s> {
    pub(super) fn new(needs: Needs, values: Doubles, building: &CollectorContext<'s>) -> Self {
        let memory = Arc::clone(&building.memory);
        MomentsCollector {
            shard: building.query.shard,
            leaf: None,
            has_parent: building.parent.is_some(),
            values,
            found: MomentColumns::new(needs),
            memory,
        }
    }

    /// Whether the bounds of a block prove that it cannot change the result of a bucket.
    fn is_settled(&self, owning: u32, block: usize) -> bool {
        let bounds = || {
            self.values
                .block_bounds(block)
                .map(|bounds| (self.found.of(owning), bounds))
        };
        match self.found.needs {
            Needs::Min => {
                bounds().is_some_and(|(found, (least, _))| found.count > 0 && found.min <= least)
            }
            Needs::Max => {
                bounds().is_some_and(|(found, (_, most))| found.count > 0 && found.max >= most)
            }
            Needs::Sum | Needs::Stats | Needs::Squares => false,
        }
    }

    fn add_to_buckets(&mut self, buckets: &[u32]) -> Result<()> {
        let (least, most) = buckets.iter().fold((u32::MAX, 0), |(least, most), bucket| {
            (least.min(*bucket), most.max(*bucket))
        });
        self.found.grow(most, &self.memory)?;
        let are_near = (NEAR_VALUES_MIN..=BLOCK).contains(&buckets.len())
            && most - least < NEAR as u32
            && self.values.has_exact_sums()
            && self.values.read.has_one_each(buckets.len());
        let read = &self.values.read;
        match self.found.needs {
            Needs::Sum if are_near => self.found.add_near::<false>(&read.values, buckets, least),
            Needs::Stats if are_near => self.found.add_near::<true>(&read.values, buckets, least),
            _ => self.found.add_each(read, buckets),
        }
        Ok(())
    }

    /// Returns a bound on the magnitude of every sum of the column's integers. `None` if the column
    /// cannot be read.
    fn sum_bound(&self, name: &str) -> Option<u128> {
        let magnitude = |raw: u64| u128::from(tantivy::u64_to_i64(raw).unsigned_abs());
        let mut bound = 0;
        for leaf in SegmentContext::all(self.shard) {
            if let Some(column) = leaf.view.numbers(leaf.segment, name).ok()? {
                bound += magnitude(column.least()).max(magnitude(column.most()))
                    * u128::from(column.rows());
            }
        }
        Some(bound)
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
            Owning::One(owning)
                if batch
                    .block()
                    .is_some_and(|block| self.is_settled(owning, block)) =>
            {
                Ok(())
            }
            Owning::One(owning) => {
                self.values.read(batch)?;
                self.found.grow(owning, &self.memory)?;
                let values = &self.values.read.values;
                if self.has_parent
                    && values.len() < SUBTOTAL_VALUES_MIN
                    && !self.values.has_exact_sums()
                {
                    self.found.update(owning, |moments| {
                        values.iter().for_each(|value| moments.add(*value))
                    });
                } else {
                    self.found.update(owning, |moments| moments.add_all(values));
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
            let moments =
                leaf.view
                    .derived
                    .get(MomentsOf(column.to_owned()), size_of_val, || {
                        self.moments_of(docs)
                    })?;
            self.found.grow(owning, &self.memory)?;
            self.found.update(owning, |found| found.merge(&moments));
            return Ok(());
        }
        if !matches!(self.found.needs, Needs::Min | Needs::Max) {
            return self.collect_lists(docs, owning);
        }
        // Dates mostly rise with the doc id, so the last block goes first for a maximum.
        let mut blocks = docs.start as usize / BLOCK..(docs.end as usize).div_ceil(BLOCK);
        while let Some(block) = if self.found.needs == Needs::Max {
            blocks.next_back()
        } else {
            blocks.next()
        } {
            budget::tick();
            if !self.is_settled(owning, block) {
                self.collect_lists(
                    docs.start.max((block * BLOCK) as DocId)
                        ..docs.end.min(((block + 1) * BLOCK) as DocId),
                    owning,
                )?;
            }
        }
        Ok(())
    }

    fn ignores_other_buckets(&self) -> bool {
        // The other buckets of a batch decide whether `add_near` makes subtotals of integers. That
        // shows once a total is rounded.
        let field = self.values.field();
        let has_subtotals = matches!(self.found.needs, Needs::Sum | Needs::Stats)
            && matches!(field.kind, ValuesKind::Long | ValuesKind::Date);
        !has_subtotals
            || field
                .column
                .as_deref()
                .and_then(|name| self.sum_bound(name))
                .is_some_and(|bound| bound < (1_u128 << f64::MANTISSA_DIGITS))
    }

    fn is_sliceable(&self) -> bool {
        true
    }

    fn metric(&mut self, name: &str) -> Result<Option<ByBucket<'_>>> {
        Ok(self.found.metric(name))
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        Ok(Partial::Moments(Moments {
            format: self.values.field().format.clone(),
            ..self.found.of(owning)
        }))
    }
}
