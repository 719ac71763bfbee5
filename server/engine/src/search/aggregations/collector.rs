//! What looks at the documents of a shard, and the batches in which it gets them.

use super::memory::{Held, Limits, Memory};
use super::partial::{Bucket, Key, Partial};
use super::tree::{Aggregations, Entry, Sorts, Tree};
use crate::search::filter::SegmentContext;
use crate::search::matches::{BLOCK, Docs, Matches};
use crate::search::query::QueryContext;
use crate::shard::columns::NumberColumn;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::Result;
use tantivy::{DocId, Score};

/// Which bucket of the aggregation around this one each document of a batch belongs to, by its ordinal.
#[derive(Clone, Copy, Debug)]
pub(in crate::search) enum Owning<'b> {
    /// All to the same.
    One(u32),
    Each(&'b [u32]),
}

impl Owning<'_> {
    pub(super) fn of(&self, at: usize) -> u32 {
        match self {
            Owning::One(bucket) => *bucket,
            Owning::Each(buckets) => buckets.get(at).copied().unwrap_or_default(),
        }
    }
}

/// Documents of a segment, in ascending order; one comes more than once where it belongs to several buckets.
#[derive(Clone, Copy, Debug)]
pub(in crate::search) struct Batch<'b> {
    pub(super) docs: &'b [DocId],
    pub(super) owning: Owning<'b>,
    /// Empty unless some aggregation needs scores.
    pub(super) scores: &'b [Score],
    /// For how many each document stands (`_doc_count`); empty where each stands for itself.
    pub(super) weights: &'b [u32],
}

impl Batch<'_> {
    /// For how many the document at a place stands.
    pub(super) fn weight(&self, at: usize) -> u64 {
        self.weights.get(at).map_or(1, |weight| u64::from(*weight))
    }
}

/// Collects what an aggregation wants to know.
pub(in crate::search) trait Collector {
    /// Goes on to the next segment.
    ///
    /// # Errors
    /// An index that cannot be read.
    fn open(&mut self, place: SegmentContext<'_>) -> Result<()>;

    /// Takes documents of the open place.segment.
    ///
    /// # Errors
    /// More memory or buckets than are allowed.
    fn collect(&mut self, batch: &Batch<'_>) -> Result<()>;

    /// Takes all documents of the open segment in a range. They belong to one bucket.
    ///
    /// # Errors
    /// As [`Collector::collect`].
    fn collect_run(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        self.collect_lists(docs, owning)
    }

    /// The same by lists, for collectors that know a better way for some ranges only.
    ///
    /// # Errors
    /// As [`Collector::collect`].
    fn collect_lists(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        each_list(docs, &mut |docs| self.collect(&Batch { docs, owning: Owning::One(owning), scores: &[], weights: &[] }))
    }

    /// The result of one owning bucket, which is asked for once.
    ///
    /// # Errors
    /// More buckets than are allowed.
    fn take(&mut self, owning: u32) -> Result<Partial>;
}

/// A range as lists of consecutive documents.
pub(super) fn each_list(docs: Range<DocId>, take: &mut dyn FnMut(&[DocId]) -> Result<()>) -> Result<()> {
    let mut list = Vec::with_capacity(BLOCK);
    let mut from = docs.start;
    while from < docs.end {
        // A list does not reach over the border of a block of a column.
        let border = (from / BLOCK as DocId + 1).saturating_mul(BLOCK as DocId);
        let to = border.min(docs.end);
        list.clear();
        list.extend(from..to);
        take(&list)?;
        from = to;
    }
    Ok(())
}

/// What collectors are made with.
#[derive(Clone)]
pub(in crate::search) struct Building<'s> {
    pub(super) query: QueryContext<'s>,
    pub(super) memory: Arc<Memory>,
    /// Whether an aggregation around this one may leave buckets out.
    pub(super) is_cut: bool,
    /// The name of the aggregation.
    pub(super) name: &'s str,
    /// The aggregation itself.
    pub(super) entry: Option<&'s Entry>,
    /// The one that it stands in; none at the top level, where one bucket owns all.
    pub(super) parent: Option<&'s Entry>,
    /// Whether all aggregations around it have one bucket.
    pub(super) is_single: bool,
    /// Whether documents may stand for several.
    pub(super) has_weights: bool,
}

impl<'s> Building<'s> {
    /// For an aggregation that stands in the one that this is for.
    fn below(&self, entry: &'s Entry) -> Building<'s> {
        let is_single = self.is_single && self.entry.is_none_or(|parent| parent.aggregation.sorts() == Sorts::Single);
        Building { name: &entry.name, parent: self.entry, entry: Some(entry), is_single, ..self.clone() }
    }

    /// For the sub-aggregations of buckets that may be left out.
    pub(super) fn cut(&self) -> Building<'s> {
        Building { is_cut: true, ..self.clone() }
    }
}

/// The collectors of the aggregations below another one.
pub(in crate::search) struct Subs<'s> {
    collectors: Vec<Box<dyn Collector + 's>>,
    memory: Arc<Memory>,
}

impl<'s> Subs<'s> {
    /// # Errors
    /// Parameters that do not fit the mapping.
    pub(super) fn new(tree: &'s Tree, building: &Building<'s>) -> Result<Self> {
        let collectors = tree.entries.iter().map(|entry| entry.aggregation.collector(&entry.subs, &building.below(entry)));
        Ok(Subs { collectors: collectors.collect::<Result<_>>()?, memory: Arc::clone(&building.memory) })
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
        self.collectors.iter_mut().try_for_each(|collector| collector.collect(batch))
    }

    pub(super) fn collect_run(&mut self, docs: Range<DocId>, owning: u32) -> Result<()> {
        self.collectors.iter_mut().try_for_each(|collector| collector.collect_run(docs.clone(), owning))
    }

    /// A bucket with what its sub-aggregations found.
    ///
    /// # Errors
    /// More memory than is allowed, and what they say.
    pub(super) fn bucket(&mut self, key: Key, (ordinal, doc_count): (u32, u64)) -> Result<Bucket> {
        self.memory.take(key.bytes() + size_of::<Bucket>() + self.collectors.len() * size_of::<Partial>())?;
        Ok(Bucket { key, doc_count, known_error: 0, subs: self.take(ordinal)? })
    }

    /// The results of one owning bucket.
    pub(super) fn take(&mut self, owning: u32) -> Result<Vec<Partial>> {
        self.collectors.iter_mut().map(|collector| collector.take(owning)).collect()
    }
}

/// Documents chosen from batches, with the buckets that they go to.
#[derive(Default)]
pub(in crate::search) struct Chosen {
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

    /// Adds the document at a place of a batch.
    pub(super) fn push(&mut self, batch: &Batch<'_>, at: usize, bucket: u32) {
        let Some(doc) = batch.docs.get(at) else { return };
        self.docs.push(*doc);
        self.owning.push(bucket);
        self.scores.extend(batch.scores.get(at));
        self.weights.extend(batch.weights.get(at));
    }

    /// Adds a document that no batch has, such as a nested one.
    pub(super) fn push_doc(&mut self, doc: DocId, bucket: u32, score: Option<Score>) {
        self.docs.push(doc);
        self.owning.push(bucket);
        self.scores.extend(score);
    }

    pub(super) fn batch(&self) -> Batch<'_> {
        Batch { docs: &self.docs, owning: Owning::Each(&self.owning), scores: &self.scores, weights: &self.weights }
    }
}

/// The aggregations of a search at work on one shard.
pub(in crate::search) struct Aggregating<'s> {
    tree: &'s Tree,
    /// For each aggregation of the top level; `true` where it looks at all documents.
    collectors: Vec<(Box<dyn Collector + 's>, bool)>,
    memory: Arc<Memory>,
    has_weights: bool,
    /// For how many each document of the open segment stands.
    doc_counts: Option<Arc<NumberColumn>>,
}

/// The field of documents that stand for several.
const DOC_COUNT: &str = "_doc_count";

impl<'s> Aggregating<'s> {
    /// # Errors
    /// Parameters that do not fit the mapping.
    pub(in crate::search) fn new(aggregations: &'s Aggregations, query: QueryContext<'s>, limits: Limits) -> Result<Self> {
        let tree = &*aggregations.tree;
        // The column is there as soon as the schema has the field.
        let has_counts = |place: SegmentContext<'_>| {
            place.view.numbers(place.segment, DOC_COUNT).map(|column| column.is_some_and(|column| column.rows() > 0))
        };
        let has_weights = SegmentContext::all(query.shard).map(has_counts).collect::<Result<Vec<_>>>()?.contains(&true);
        let memory = Memory::new(limits);
        let building = Building {
            query,
            memory: Arc::clone(&memory),
            is_cut: false,
            name: "",
            entry: None,
            parent: None,
            is_single: true,
            has_weights,
        };
        let collector =
            |entry: &'s Entry| Ok((entry.aggregation.collector(&entry.subs, &building.below(entry))?, entry.aggregation.is_global()));
        let collectors = tree.entries.iter().map(collector).collect::<Result<_>>()?;
        Ok(Aggregating { tree, collectors, memory, has_weights, doc_counts: None })
    }

    /// Whether matches must come with scores.
    pub(in crate::search) fn needs_scores(&self) -> bool {
        self.tree.needs_scores()
    }

    /// Whether some look at all documents, and some at those of the query.
    pub(in crate::search) fn looks_at(&self) -> (bool, bool) {
        (self.collectors.iter().any(|(_, is_global)| *is_global), self.collectors.iter().any(|(_, is_global)| !is_global))
    }

    /// Goes on to the next segment, with the aggregations that look at all documents or with the others.
    pub(in crate::search) fn open(&mut self, place: SegmentContext<'_>, all: bool) -> Result<()> {
        if self.has_weights {
            self.doc_counts = place.view.numbers(place.segment, DOC_COUNT)?;
        }
        let asked = self.collectors.iter_mut().filter(|(_, is_global)| *is_global == all);
        asked.into_iter().try_for_each(|(collector, _)| collector.open(place))
    }

    /// Takes matches of the open segment; with `all`, documents that need not match.
    pub(in crate::search) fn collect(&mut self, matches: &Matches<'_>, all: bool) -> Result<()> {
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
        for (collector, _) in self.collectors.iter_mut().filter(|(_, is_global)| *is_global == all) {
            match &matches.docs {
                Docs::Run(docs) => collector.collect_run(docs.clone(), 0)?,
                Docs::List(docs) => {
                    collector.collect(&Batch { docs, owning: Owning::One(0), scores: matches.scores, weights: &weights })?;
                }
            }
        }
        Ok(())
    }

    /// What was found, in the order of the request, and the memory that it takes.
    pub(in crate::search) fn finish(mut self) -> Result<(Vec<Partial>, Held)> {
        let found = self.collectors.iter_mut().map(|(collector, _)| collector.take(0)).collect::<Result<_>>()?;
        Ok((found, Held::new(self.memory)))
    }
}
