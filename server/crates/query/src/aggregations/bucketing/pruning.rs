//! Prunes the buckets of `terms` and `multi_terms` while they are only numbers in arrays, if a
//! shard leaves out most of them.
//!
//! One pass finds the top buckets. Only these get a key and partial results, and the
//! sub-aggregations that the order does not need see only their documents.

use super::thresholds::Thresholds;
use crate::aggregations::buckets::{BucketTable, Counted};
use crate::aggregations::collector::CollectorContext;
use crate::aggregations::memory::Memory;
use crate::aggregations::order::Order;
use crate::aggregations::subs::Subs;
use crate::aggregations::tree::Tree;
use std::cmp::Ordering;
use std::sync::Arc;
use tandem_common::{Error, Result, budget};

pub(super) struct Pruning<'s> {
    thresholds: Thresholds,
    order: &'s Order,
    /// For each path of the order, the index of its sub-aggregation and the name of its metric.
    metrics: Vec<(usize, &'s str)>,
    memory: Arc<Memory>,
}

impl<'s> Pruning<'s> {
    /// Defers the sub-aggregations that the order does not need. Returns `None`, and defers none,
    /// if most buckets of about this many keys survive, or if the order needs partial results.
    ///
    /// # Errors
    /// A sub-aggregation fails.
    pub(super) fn plan(
        thresholds: Thresholds,
        keys: Option<u64>,
        (order, tree, subs): (&'s Order, &'s Tree, &mut Subs<'s>),
        building: &CollectorContext<'s>,
    ) -> Result<Option<Self>> {
        let are_few =
            keys.is_some_and(|keys| keys < building.query.shard.thresholds.ranked_keys_min);
        if !thresholds.prunes_most_of(keys) || (are_few && order.has_paths()) {
            return Ok(None);
        }
        let mut metrics = Vec::new();
        for path in order.paths() {
            let Some((index, name)) = tree.metric_at(path) else {
                return Ok(None);
            };
            if subs.metric(index, name)?.is_none() {
                return Ok(None);
            }
            metrics.push((index, name));
        }
        subs.defer(metrics.iter().map(|(index, _)| *index), building);
        Ok(Some(Pruning {
            thresholds,
            order,
            metrics,
            memory: Arc::clone(&building.memory),
        }))
    }

    /// Leaves each owning bucket its top `shard_size` buckets, and has the deferred
    /// sub-aggregations collect their documents.
    ///
    /// # Errors
    /// The memory limit is exceeded, or a sub-aggregation fails.
    pub(super) fn run(
        self,
        table: &mut BucketTable,
        subs: &mut Subs<'_>,
        compare_keys: impl Fn(u64, u64) -> Ordering,
    ) -> Result<()> {
        let numbers = self.numbers(table.len(), subs)?;
        let width = self.metrics.len();
        let numbers_of = |ordinal: u32| &numbers[ordinal as usize * width..][..width];
        let compare = |a: &Counted, b: &Counted| {
            self.order
                .compare((a.2, numbers_of(a.1)), (b.2, numbers_of(b.1)), || {
                    compare_keys(a.0, b.0)
                })
        };
        let mut survivors = Vec::new();
        for owning in table.owners() {
            let candidates = table
                .buckets(owning)
                .filter(|(_, _, count)| *count >= self.thresholds.shard_min_doc_count);
            let (best, others) = top(candidates, self.thresholds.shard_size, &compare);
            survivors.extend_from_slice(&best);
            table.prune(owning, best, others);
        }
        subs.replay(survivors.into_iter())
    }

    /// Returns the numbers that the buckets are ordered by, one bucket after the other.
    fn numbers(&self, buckets: usize, subs: &mut Subs<'_>) -> Result<Vec<f64>> {
        let width = self.metrics.len();
        self.memory.take(buckets * width * size_of::<f64>())?;
        let mut numbers = vec![0.0; buckets * width];
        for (at, (index, name)) in self.metrics.iter().enumerate() {
            let metric = subs
                .metric(*index, name)?
                .ok_or_else(|| Error::internal("a metric of the order is gone"))?;
            for (ordinal, row) in (0_u32..).zip(numbers.chunks_exact_mut(width)) {
                budget::tick();
                row[at] = metric(ordinal);
            }
        }
        Ok(numbers)
    }
}

/// Returns the ordinals of the first `size` buckets, in any order, and the doc count of the others.
/// `size` must not be 0.
fn top(
    buckets: impl Iterator<Item = Counted>,
    size: usize,
    compare: &impl Fn(&Counted, &Counted) -> Ordering,
) -> (Vec<u32>, u64) {
    let cut = |best: &mut Vec<Counted>| {
        let worst = *best.select_nth_unstable_by(size - 1, compare).1;
        best.truncate(size);
        worst
    };
    let mut best = Vec::new();
    let mut worst = None::<Counted>;
    let mut all = 0;
    for bucket in buckets {
        budget::tick();
        all += bucket.2;
        if worst.is_none_or(|worst| compare(&bucket, &worst).is_lt()) {
            best.push(bucket);
            if best.len() / 2 > size {
                worst = Some(cut(&mut best));
            }
        }
    }
    if best.len() > size {
        cut(&mut best);
    }
    let kept: u64 = best.iter().map(|(_, _, count)| count).sum();
    (
        best.iter().map(|(_, ordinal, _)| *ordinal).collect(),
        all - kept,
    )
}
