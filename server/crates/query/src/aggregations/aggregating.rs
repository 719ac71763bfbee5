//! The collectors of a search's top-level aggregations on one shard, or on one slice or partition
//! of it.

use super::collector::{BATCH_TICKS, Batch, Collector, CollectorContext, Owning, Plan, each_list};
use super::memory::Memory;
use super::partial::Partial;
use super::tree::{Aggregations, Entry};
use crate::filter::SegmentContext;
use crate::matches::{Docs, Matches};
use crate::query::QueryContext;
use std::rc::Rc;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_index::columns::NumberColumn;

pub(super) struct Aggregating<'s> {
    needs_scores: bool,
    /// The collector of each top-level aggregation, and whether it is `global`.
    collectors: Vec<(Box<dyn Collector + 's>, bool)>,
    pub(super) plan: Rc<Plan>,
    has_weights: bool,
    /// The `_doc_count` doc values of the current segment.
    doc_counts: Option<Arc<NumberColumn>>,
    /// Set while the collectors work.
    pub(super) is_within_batch: bool,
}

/// The field that makes a pre-aggregated document count as several.
const DOC_COUNT: &str = "_doc_count";

impl<'s> Aggregating<'s> {
    /// # Errors
    /// Parameters that do not fit the mapping.
    pub(super) fn new(
        aggregations: &'s Aggregations,
        query: QueryContext<'s>,
        memory: &Arc<Memory>,
    ) -> Result<Self> {
        let tree = &*aggregations.tree;
        tree.check_fixed_buckets(memory.buckets_max())?;
        // The column exists whenever the schema has the field, so check that it has values.
        let has_counts = |leaf: SegmentContext<'_>| {
            leaf.view
                .numbers(leaf.segment, DOC_COUNT)
                .map(|column| column.is_some_and(|column| column.rows() > 0))
        };
        let has_weights = SegmentContext::all(query.shard)
            .map(has_counts)
            .collect::<Result<Vec<_>>>()?
            .contains(&true);
        let building = CollectorContext {
            query,
            memory: Arc::clone(memory),
            plan: Rc::default(),
            is_cut: false,
            name: "",
            entry: None,
            parent: None,
            is_single: true,
            scripts_use_score: Rc::default(),
            has_weights,
        };
        let collector = |entry: &'s Entry| {
            Ok((
                entry.collector(building.below(entry))?,
                entry.aggregation.is_global(),
            ))
        };
        let collectors = tree.entries.iter().map(collector).collect::<Result<_>>()?;
        let needs_scores = tree.needs_scores() || building.scripts_use_score.get();
        Ok(Aggregating {
            needs_scores,
            collectors,
            plan: building.plan,
            has_weights,
            doc_counts: None,
            is_within_batch: false,
        })
    }

    /// Whether any aggregation needs scores.
    pub(super) fn needs_scores(&self) -> bool {
        self.needs_scores
    }

    /// Whether the shard may be collected in slices.
    pub(super) fn is_sliceable(&self) -> bool {
        self.collectors
            .iter()
            .all(|(collector, is_global)| !is_global && collector.is_sliceable())
    }

    /// Whether the shard may be collected in partitions.
    pub(super) fn is_partitionable(&self) -> bool {
        self.collectors
            .iter()
            .all(|(collector, _)| collector.is_partitionable())
    }

    /// Returns whether there are `global` aggregations, and whether there are non-global ones.
    pub(super) fn global_and_scoped(&self) -> (bool, bool) {
        (
            self.collectors.iter().any(|(_, is_global)| *is_global),
            self.collectors.iter().any(|(_, is_global)| !is_global),
        )
    }

    /// Advances collectors to the next segment: the `global` ones if `all` is set, otherwise the
    /// rest.
    pub(super) fn open(&mut self, leaf: SegmentContext<'_>, all: bool) -> Result<()> {
        if self.has_weights {
            self.doc_counts = leaf.view.numbers(leaf.segment, DOC_COUNT)?;
        }
        self.is_within_batch = true;
        let asked = self
            .collectors
            .iter_mut()
            .filter(|(_, is_global)| *is_global == all);
        asked
            .inspect(|_| budget::tick())
            .try_for_each(|(collector, _)| collector.open(leaf))?;
        self.is_within_batch = false;
        Ok(())
    }

    /// Collects documents from the current segment. If `all` is set, they go to the `global`
    /// collectors and need not match the query.
    pub(super) fn collect(&mut self, matches: &Matches<'_>, all: bool) -> Result<()> {
        if matches!(&matches.docs, Docs::Run(docs) if docs.is_empty()) {
            return Ok(());
        }
        if let (Some(_), Docs::Run(docs)) = (&self.doc_counts, &matches.docs) {
            return each_list(docs.clone(), &mut |docs| {
                self.collect(
                    &Matches {
                        docs: Docs::List(docs),
                        scores: &[],
                    },
                    all,
                )
            });
        }
        let weights: Vec<u32> = match (&self.doc_counts, &matches.docs) {
            (Some(column), Docs::List(docs)) => docs
                .iter()
                .map(|doc| {
                    column
                        .first(*doc)
                        .and_then(|count| u32::try_from(tantivy::u64_to_i64(count)).ok())
                        .unwrap_or(1)
                })
                .collect(),
            _ => Vec::new(),
        };
        self.is_within_batch = true;
        for (collector, _) in self
            .collectors
            .iter_mut()
            .filter(|(_, is_global)| *is_global == all)
        {
            budget::spend(BATCH_TICKS);
            match &matches.docs {
                Docs::Run(docs) => collector.collect_run(docs.clone(), 0)?,
                Docs::List(docs) => {
                    collector.collect(&Batch {
                        docs,
                        owning: Owning::One(0),
                        scores: matches.scores,
                        weights: &weights,
                    })?;
                }
            }
        }
        self.is_within_batch = false;
        Ok(())
    }

    /// Returns the results in request order.
    pub(super) fn finish(mut self) -> Result<Vec<Partial>> {
        self.collectors
            .iter_mut()
            .map(|(collector, _)| collector.take(0))
            .collect()
    }
}
