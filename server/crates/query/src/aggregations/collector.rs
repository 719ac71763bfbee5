//! Aggregation collectors, and the batches of documents that they receive on a shard.

use super::memory::Memory;
use super::partial::Partial;
use super::partitions::Partition;
use super::tree::{Entry, Sorts};
use crate::filter::SegmentContext;
use crate::matches::BLOCK;
use crate::query::QueryContext;
use crate::scripts::ShardScript;
use std::cell::Cell;
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_script::{Script, ScriptContext};
use tantivy::{DocId, Score};

/// The work of one collector on a batch, in ticks of the budget.
pub(super) const BATCH_TICKS: usize = 64;

/// For each document of a batch, the ordinal of its owning bucket in the parent aggregation.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Owning<'b> {
    /// All documents have the same owning bucket.
    One(u32),
    Each(&'b [u32]),
}

impl Owning<'_> {
    pub(super) fn highest(&self) -> u32 {
        match self {
            Owning::One(bucket) => *bucket,
            Owning::Each(buckets) => buckets.iter().copied().max().unwrap_or_default(),
        }
    }

    pub(super) fn of(&self, at: usize) -> u32 {
        match self {
            Owning::One(bucket) => *bucket,
            Owning::Each(buckets) => buckets.get(at).copied().unwrap_or_default(),
        }
    }
}

/// Documents of one segment. A document is repeated if it belongs to several owning buckets; those
/// of one bucket are in ascending order.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Batch<'b> {
    pub(super) docs: &'b [DocId],
    pub(super) owning: Owning<'b>,
    /// Empty unless some aggregation needs scores.
    pub(super) scores: &'b [Score],
    /// Each document's `_doc_count`. If empty, every document counts as 1.
    pub(super) weights: &'b [u32],
}

impl<'b> Batch<'b> {
    /// Documents without scores, for reading their values.
    pub(super) fn of(docs: &'b [DocId]) -> Self {
        Batch {
            docs,
            owning: Owning::One(0),
            scores: &[],
            weights: &[],
        }
    }

    /// Returns the score of the document at index `at`. Under `global`, every score is 1.
    pub(super) fn score(&self, at: usize) -> Score {
        self.scores.get(at).copied().unwrap_or(1.0)
    }

    /// Returns the `_doc_count` of the document at index `at`.
    pub(super) fn weight(&self, at: usize) -> u64 {
        self.weights.get(at).map_or(1, |weight| u64::from(*weight))
    }

    /// Returns the sum of the documents' `_doc_count`.
    pub(super) fn doc_count(&self) -> u64 {
        if self.weights.is_empty() {
            self.docs.len() as u64
        } else {
            self.weights.iter().map(|weight| u64::from(*weight)).sum()
        }
    }

    /// Returns the block that all documents are in, if there is one.
    pub(super) fn block(&self) -> Option<usize> {
        let first = *self.docs.first()?;
        (self
            .docs
            .iter()
            .fold(0, |differing, doc| differing | (doc ^ first))
            < BLOCK as DocId)
            .then_some(first as usize / BLOCK)
    }
}

/// Returns a metric's value for an owning bucket.
pub(crate) type ByBucket<'c> = Box<dyn Fn(u32) -> f64 + 'c>;

/// Computes one aggregation on one shard.
pub(crate) trait Collector {
    /// Advances to the next segment.
    ///
    /// # Errors
    /// The index cannot be read.
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()>;

    /// Collects a batch of documents from the current segment.
    ///
    /// # Errors
    /// The memory limit or the bucket limit is exceeded.
    fn collect(&mut self, batch: &Batch<'_>) -> Result<()>;

    /// Collects a contiguous range of documents from the current segment, all under one owning
    /// bucket.
    ///
    /// # Errors
    /// As [`Collector::collect`].
    fn collect_run(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        self.collect_lists(docs, owning)
    }

    /// Collects a range batch by batch. The fallback for collectors whose `collect_run` has a fast
    /// path for only some ranges.
    ///
    /// # Errors
    /// As [`Collector::collect`].
    fn collect_lists(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        each_list(docs, &mut |docs| {
            self.collect(&Batch {
                docs,
                owning: Owning::One(owning),
                scores: &[],
                weights: &[],
            })
        })
    }

    /// Whether the results of several such collectors, each for a slice of the shard, merge to the
    /// result of one.
    fn is_sliceable(&self) -> bool {
        false
    }

    /// Whether this top-level collector obeys [`Plan::partition`], gains by it, and has the same
    /// result with any number of partitions.
    fn is_partitionable(&self) -> bool {
        false
    }

    /// Whether a bucket's result is the same to the last digit, whichever documents of other
    /// buckets are in its [`Owning::Each`] batches.
    fn ignores_other_buckets(&self) -> bool {
        false
    }

    /// Returns what [`Aggregation::number`](super::tree::Aggregation::number) would for each
    /// bucket's result, without building the results. A single-value metric is named by the type of
    /// its aggregation. `None` if the collector cannot, whatever it has collected.
    ///
    /// # Errors
    /// The memory limit is exceeded, or the index cannot be read.
    fn metric(&mut self, _name: &str) -> Result<Option<ByBucket<'_>>> {
        Ok(None)
    }

    /// Takes the result for one owning bucket. Called at most once per bucket.
    ///
    /// # Errors
    /// The memory limit or the bucket limit is exceeded.
    fn take(&mut self, owning: u32) -> Result<Partial>;
}

/// Splits a range into lists of consecutive doc ids and calls `take` with each.
pub(super) fn each_list(
    docs: Range<DocId>,
    take: &mut dyn FnMut(&[DocId]) -> Result<()>,
) -> Result<()> {
    let mut list = Vec::with_capacity(BLOCK);
    let mut from = docs.start;
    while from < docs.end {
        budget::spend(BATCH_TICKS);
        // A list never crosses a doc values block boundary.
        let border = (from / BLOCK as DocId + 1).saturating_mul(BLOCK as DocId);
        let to = border.min(docs.end);
        list.clear();
        list.extend(from..to);
        take(&list)?;
        from = to;
    }
    Ok(())
}

/// Splits a range into stretches of blocks for which `of_block` gives the same, and calls `take`
/// with each.
pub(super) fn each_stretch<C, K: PartialEq>(
    collector: &mut C,
    docs: Range<DocId>,
    of_block: impl Fn(&mut C, usize) -> K,
    take: impl Fn(&mut C, Range<DocId>, K) -> Result<()>,
) -> Result<()> {
    let mut blocks = docs.start as usize / BLOCK..(docs.end as usize).div_ceil(BLOCK);
    if docs.is_empty() {
        return Ok(());
    }
    let Some(first) = blocks.next() else {
        return Ok(());
    };
    let mut start = docs.start;
    let mut current = of_block(collector, first);
    for block in blocks {
        budget::tick();
        let border = (block * BLOCK) as DocId;
        let next = of_block(collector, block);
        if next != current {
            take(
                collector,
                std::mem::replace(&mut start, border)..border,
                std::mem::replace(&mut current, next),
            )?;
        }
    }
    take(collector, start..docs.end, current)
}

/// As [`each_list`], for all documents of a segment except those that are hidden from the user.
pub(super) fn each_list_of(
    leaf: SegmentContext<'_>,
    take: &mut dyn FnMut(&[DocId]) -> Result<()>,
) -> Result<()> {
    let mut visible = Vec::new();
    each_list(0..leaf.segment.max_doc(), &mut |docs| {
        if !leaf.shard.hides_documents() {
            return take(docs);
        }
        visible.clear();
        visible.extend(
            docs.iter()
                .copied()
                .filter(|doc| !leaf.segment.is_deleted(*doc)),
        );
        if visible.is_empty() {
            Ok(())
        } else {
            take(&visible)
        }
    })
}

/// How a search collects. It is settled after the collectors have been created, and before they
/// open a segment.
#[derive(Default)]
pub(crate) struct Plan {
    /// An estimate of the documents that the collectors will get.
    pub(super) matches: Cell<u64>,
    /// Whether they get only a slice of the shard, and so must keep all their buckets.
    pub(super) is_slice: Cell<bool>,
    /// The keys that the top-level collectors keep.
    pub(super) partition: Cell<Partition>,
}

/// The context for creating a collector.
#[derive(Clone)]
pub(crate) struct CollectorContext<'s> {
    pub(super) query: QueryContext<'s>,
    pub(super) memory: Arc<Memory>,
    /// Whether an ancestor aggregation may prune buckets.
    pub(super) is_cut: bool,
    /// The name of the aggregation.
    pub(super) name: &'s str,
    /// The aggregation itself.
    pub(super) entry: Option<&'s Entry>,
    /// The parent aggregation. `None` at the top level, where one bucket owns all documents.
    pub(super) parent: Option<&'s Entry>,
    /// Whether all ancestors are single-bucket aggregations.
    pub(super) is_single: bool,
    /// Whether any document in the shard has a `_doc_count`.
    pub(super) has_weights: bool,
    /// Whether any script compiled so far reads `_score`.
    pub(super) scripts_use_score: Rc<Cell<bool>>,
    pub(super) plan: Rc<Plan>,
}

impl<'s> CollectorContext<'s> {
    /// Compiles a script that runs on the collected documents.
    pub(super) fn compile(
        &self,
        script: &Script,
        context: &'static ScriptContext,
    ) -> Result<ShardScript> {
        let script = ShardScript::compile(&self.query, script, context)?;
        self.scripts_use_score
            .update(|earlier| earlier || script.uses_score());
        Ok(script)
    }

    /// Returns the context for the sub-aggregation `entry`.
    pub(super) fn below(&self, entry: &'s Entry) -> CollectorContext<'s> {
        budget::spend(BATCH_TICKS);
        let is_single = self.is_single
            && self
                .entry
                .is_none_or(|parent| parent.aggregation.sorts() == Sorts::Single);
        CollectorContext {
            name: &entry.name,
            parent: self.entry,
            entry: Some(entry),
            is_single,
            ..self.clone()
        }
    }

    /// Returns the context for the sub-aggregations of buckets that may be pruned.
    pub(super) fn cut(&self) -> CollectorContext<'s> {
        CollectorContext {
            is_cut: true,
            ..self.clone()
        }
    }
}

/// Builds a batch for sub-aggregations: the selected documents and their bucket ordinals.
#[derive(Default)]
pub(crate) struct Chosen {
    docs: Vec<DocId>,
    owning: Vec<u32>,
    scores: Vec<Score>,
    weights: Vec<u32>,
}

impl Chosen {
    pub(super) fn clear(&mut self) {
        self.docs.clear();
        self.owning.clear();
        self.scores.clear();
        self.weights.clear();
    }

    /// Adds the document at index `at` of `batch`.
    pub(super) fn push(&mut self, batch: &Batch<'_>, at: usize, bucket: u32) {
        let Some(doc) = batch.docs.get(at) else {
            return;
        };
        // A document in several buckets is repeated, at each level anew.
        if self.docs.len() == self.docs.capacity() {
            budget::tick();
        }
        self.docs.push(*doc);
        self.owning.push(bucket);
        self.scores.extend(batch.scores.get(at));
        self.weights.extend(batch.weights.get(at));
    }

    /// Adds a document that does not come from a batch, such as a nested document.
    pub(super) fn push_doc(&mut self, doc: DocId, bucket: u32, score: Option<Score>) {
        self.docs.push(doc);
        self.owning.push(bucket);
        self.scores.extend(score);
    }

    /// Returns the documents at the indexes `positions` of `batch`, with their owning buckets.
    pub(super) fn select(&mut self, batch: &Batch<'_>, positions: &[u32]) -> Batch<'_> {
        fn pick<T: Copy>(from: &[T], positions: &[u32], into: &mut Vec<T>) {
            if !from.is_empty() {
                into.extend(positions.iter().map(|at| from[*at as usize]));
            }
        }
        budget::spend(positions.len() / 16);
        self.clear();
        pick(batch.docs, positions, &mut self.docs);
        pick(batch.scores, positions, &mut self.scores);
        pick(batch.weights, positions, &mut self.weights);
        match batch.owning {
            Owning::One(bucket) => Batch {
                owning: Owning::One(bucket),
                ..self.batch()
            },
            Owning::Each(buckets) => {
                pick(buckets, positions, &mut self.owning);
                self.batch()
            }
        }
    }

    pub(super) fn batch(&self) -> Batch<'_> {
        Batch {
            docs: &self.docs,
            owning: Owning::Each(&self.owning),
            scores: &self.scores,
            weights: &self.weights,
        }
    }
}
