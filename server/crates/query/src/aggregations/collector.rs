//! Aggregation collectors, and the batches of documents that they receive on a shard.

use super::memory::{Held, Limits, Memory};
use super::partial::{Bucket, Key, Partial};
use super::tree::{Aggregations, Entry, Sorts, Tree};
use crate::filter::SegmentContext;
use crate::matches::{BLOCK, Docs, Matches};
use crate::query::QueryContext;
use crate::scripts::ShardScript;
use std::cell::Cell;
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_index::columns::NumberColumn;
use tandem_script::{Script, ScriptContext};
use tantivy::{DocId, Score};

/// The work of one collector on a batch, in ticks of the budget.
const BATCH_TICKS: usize = 64;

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

/// Documents of one segment, in ascending order. A document is repeated if it belongs to several owning buckets.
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
        Batch { docs, owning: Owning::One(0), scores: &[], weights: &[] }
    }

    /// Returns the score of the document at index `at`. Under `global`, every score is 1.
    pub(super) fn score(&self, at: usize) -> Score {
        self.scores.get(at).copied().unwrap_or(1.0)
    }

    /// Returns the `_doc_count` of the document at index `at`.
    pub(super) fn weight(&self, at: usize) -> u64 {
        self.weights.get(at).map_or(1, |weight| u64::from(*weight))
    }
}

/// Computes one aggregation on one shard.
pub(crate) trait Collector {
    /// Advances to the next segment.
    ///
    /// # Errors
    /// The index cannot be read.
    fn open(&mut self, place: SegmentContext<'_>) -> Result<()>;

    /// Collects a batch of documents from the current segment.
    ///
    /// # Errors
    /// The memory limit or the bucket limit is exceeded.
    fn collect(&mut self, batch: &Batch<'_>) -> Result<()>;

    /// Collects a contiguous range of documents from the current segment, all under one owning bucket.
    ///
    /// # Errors
    /// As [`Collector::collect`].
    fn collect_run(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        self.collect_lists(docs, owning)
    }

    /// Collects a range batch by batch. The fallback for collectors whose `collect_run` has a fast path for only some ranges.
    ///
    /// # Errors
    /// As [`Collector::collect`].
    fn collect_lists(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        each_list(docs, &mut |docs| self.collect(&Batch { docs, owning: Owning::One(owning), scores: &[], weights: &[] }))
    }

    /// Takes the result for one owning bucket. Called at most once per bucket.
    ///
    /// # Errors
    /// The memory limit or the bucket limit is exceeded.
    fn take(&mut self, owning: u32) -> Result<Partial>;
}

/// Splits a range into lists of consecutive doc ids and calls `take` with each.
pub(super) fn each_list(docs: Range<DocId>, take: &mut dyn FnMut(&[DocId]) -> Result<()>) -> Result<()> {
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

/// As [`each_list`], for all documents of a segment except those that are hidden from the user.
pub(super) fn each_list_of(place: SegmentContext<'_>, take: &mut dyn FnMut(&[DocId]) -> Result<()>) -> Result<()> {
    let mut visible = Vec::new();
    each_list(0..place.segment.max_doc(), &mut |docs| {
        if !place.shard.hides_documents() {
            return take(docs);
        }
        visible.clear();
        visible.extend(docs.iter().copied().filter(|doc| !place.segment.is_deleted(*doc)));
        if visible.is_empty() { Ok(()) } else { take(&visible) }
    })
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
}

impl<'s> CollectorContext<'s> {
    /// Compiles a script that runs on the collected documents.
    pub(super) fn compile(&self, script: &Script, context: &'static ScriptContext) -> Result<ShardScript> {
        let script = ShardScript::compile(&self.query, script, context)?;
        self.scripts_use_score.update(|earlier| earlier || script.uses_score());
        Ok(script)
    }

    /// Returns the context for the sub-aggregation `entry`.
    fn below(&self, entry: &'s Entry) -> CollectorContext<'s> {
        budget::spend(BATCH_TICKS);
        let is_single = self.is_single && self.entry.is_none_or(|parent| parent.aggregation.sorts() == Sorts::Single);
        CollectorContext { name: &entry.name, parent: self.entry, entry: Some(entry), is_single, ..self.clone() }
    }

    /// Returns the context for the sub-aggregations of buckets that may be pruned.
    pub(super) fn cut(&self) -> CollectorContext<'s> {
        CollectorContext { is_cut: true, ..self.clone() }
    }
}

/// The collectors of an aggregation's sub-aggregations.
pub(crate) struct Subs<'s> {
    collectors: Vec<Box<dyn Collector + 's>>,
    memory: Arc<Memory>,
}

impl<'s> Subs<'s> {
    /// # Errors
    /// Parameters that do not fit the mapping.
    pub(super) fn new(tree: &'s Tree, building: &CollectorContext<'s>) -> Result<Self> {
        let collectors = tree.entries.iter().map(|entry| entry.collector(building.below(entry)));
        Ok(Subs { collectors: collectors.collect::<Result<_>>()?, memory: Arc::clone(&building.memory) })
    }

    fn each(&mut self) -> impl Iterator<Item = &mut Box<dyn Collector + 's>> {
        self.collectors.iter_mut().inspect(|_| budget::spend(BATCH_TICKS))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.collectors.is_empty()
    }

    pub(super) fn open(&mut self, place: SegmentContext<'_>) -> Result<()> {
        self.collectors.iter_mut().try_for_each(|collector| collector.open(place))
    }

    pub(super) fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        if batch.docs.is_empty() {
            return Ok(());
        }
        self.each().try_for_each(|collector| collector.collect(batch))
    }

    pub(super) fn collect_run(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        self.each().try_for_each(|collector| collector.collect_run(docs.clone(), owning))
    }

    /// Builds a bucket with its sub-aggregation results.
    ///
    /// # Errors
    /// The memory limit is exceeded, or a sub-aggregation fails.
    pub(super) fn bucket(&mut self, key: Key, (ordinal, doc_count): (u32, u64)) -> Result<Bucket> {
        self.memory.take(key.bytes() + size_of::<Bucket>() + self.collectors.len() * size_of::<Partial>())?;
        Ok(Bucket { key, doc_count, known_error: 0, subs: self.take(ordinal)? })
    }

    /// Takes the results for one owning bucket.
    pub(super) fn take(&mut self, owning: u32) -> Result<Vec<Partial>> {
        self.collectors.iter_mut().map(|collector| collector.take(owning)).collect()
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
        let Some(doc) = batch.docs.get(at) else { return };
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

    pub(super) fn batch(&self) -> Batch<'_> {
        Batch { docs: &self.docs, owning: Owning::Each(&self.owning), scores: &self.scores, weights: &self.weights }
    }
}

/// Runs a search's aggregations on one shard.
pub(crate) struct Aggregating<'s> {
    needs_scores: bool,
    /// The collector of each top-level aggregation, and whether it is `global`.
    collectors: Vec<(Box<dyn Collector + 's>, bool)>,
    memory: Arc<Memory>,
    has_weights: bool,
    /// The `_doc_count` doc values of the current segment.
    doc_counts: Option<Arc<NumberColumn>>,
    /// Set while the collectors work.
    pub(crate) is_within_batch: bool,
}

/// The field that makes a pre-aggregated document count as several.
const DOC_COUNT: &str = "_doc_count";

impl<'s> Aggregating<'s> {
    /// # Errors
    /// Parameters that do not fit the mapping.
    pub(crate) fn new(aggregations: &'s Aggregations, query: QueryContext<'s>, limits: Limits) -> Result<Self> {
        let tree = &*aggregations.tree;
        tree.check_fixed_buckets(limits.buckets_max)?;
        // The column exists whenever the schema has the field, so check that it has values.
        let has_counts = |place: SegmentContext<'_>| {
            place.view.numbers(place.segment, DOC_COUNT).map(|column| column.is_some_and(|column| column.rows() > 0))
        };
        let has_weights = SegmentContext::all(query.shard).map(has_counts).collect::<Result<Vec<_>>>()?.contains(&true);
        let memory = Memory::new(limits);
        let building = CollectorContext {
            query,
            memory: Arc::clone(&memory),
            is_cut: false,
            name: "",
            entry: None,
            parent: None,
            is_single: true,
            scripts_use_score: Rc::default(),
            has_weights,
        };
        let collector = |entry: &'s Entry| Ok((entry.collector(building.below(entry))?, entry.aggregation.is_global()));
        let collectors = tree.entries.iter().map(collector).collect::<Result<_>>()?;
        let needs_scores = tree.needs_scores() || building.scripts_use_score.get();
        Ok(Aggregating { needs_scores, collectors, memory, has_weights, doc_counts: None, is_within_batch: false })
    }

    /// Whether any aggregation needs scores.
    pub(crate) fn needs_scores(&self) -> bool {
        self.needs_scores
    }

    /// Returns whether there are `global` aggregations, and whether there are non-global ones.
    pub(crate) fn global_and_scoped(&self) -> (bool, bool) {
        (self.collectors.iter().any(|(_, is_global)| *is_global), self.collectors.iter().any(|(_, is_global)| !is_global))
    }

    /// Advances collectors to the next segment: the `global` ones if `all` is set, otherwise the rest.
    pub(crate) fn open(&mut self, place: SegmentContext<'_>, all: bool) -> Result<()> {
        if self.has_weights {
            self.doc_counts = place.view.numbers(place.segment, DOC_COUNT)?;
        }
        self.is_within_batch = true;
        let mut asked = self.collectors.iter_mut().filter(|(_, is_global)| *is_global == all);
        asked.try_for_each(|(collector, _)| collector.open(place))?;
        self.is_within_batch = false;
        Ok(())
    }

    /// Collects documents from the current segment. If `all` is set, they go to the `global` collectors and need not match the query.
    pub(crate) fn collect(&mut self, matches: &Matches<'_>, all: bool) -> Result<()> {
        if matches!(&matches.docs, Docs::Run(docs) if docs.is_empty()) {
            return Ok(());
        }
        if let (Some(_), Docs::Run(docs)) = (&self.doc_counts, &matches.docs) {
            return each_list(docs.clone(), &mut |docs| self.collect(&Matches { docs: Docs::List(docs), scores: &[] }, all));
        }
        let weights: Vec<u32> = match (&self.doc_counts, &matches.docs) {
            (Some(column), Docs::List(docs)) => docs
                .iter()
                .map(|doc| column.first(*doc).and_then(|count| u32::try_from(tantivy::u64_to_i64(count)).ok()).unwrap_or(1))
                .collect(),
            _ => Vec::new(),
        };
        self.is_within_batch = true;
        for (collector, _) in self.collectors.iter_mut().filter(|(_, is_global)| *is_global == all) {
            budget::spend(BATCH_TICKS);
            match &matches.docs {
                Docs::Run(docs) => collector.collect_run(docs.clone(), 0)?,
                Docs::List(docs) => {
                    collector.collect(&Batch { docs, owning: Owning::One(0), scores: matches.scores, weights: &weights })?;
                }
            }
        }
        self.is_within_batch = false;
        Ok(())
    }

    /// Returns the shard's results in request order, and their memory reservation.
    pub(crate) fn finish(mut self) -> Result<(Vec<Partial>, Held)> {
        let found = self.collectors.iter_mut().map(|(collector, _)| collector.take(0)).collect::<Result<_>>()?;
        Ok((found, Held::new(self.memory)))
    }
}
