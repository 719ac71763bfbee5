//! Aggregations over the matches of a shard.

use super::aggregating::Aggregating;
use super::memory::Memory;
use super::partitions::Partition;
use super::slices::Slice;
use super::{Aggregations, Held, Limits, Partial};
use crate::deadline::Deadline;
use crate::filter::{self, Filter, Order, SegmentContext};
use crate::matches::{Docs, Matches, each_block};
use crate::query::{Query, QueryContext, without_nested};
use crate::sort::keys::index_error;
use crate::source::SearchSource;
use crate::threads::side_by_side;
use std::ops::{ControlFlow, Range};
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::columns::{BLOCK, BlockBits, set_bits};
use tantivy::DocId;
use tantivy::query::{EnableScoring, Query as IndexQuery};

/// The matches of blocks that have fewer than this are collected together.
const SPARSE: usize = 32;

/// Runs a search's aggregations on one shard. The partial results are `None` if the search has no
/// aggregations.
///
/// # Errors
/// An aggregation is invalid for the mapping, or exceeds the memory or bucket limit.
pub(crate) fn aggregate(
    context: &QueryContext<'_>,
    query: &dyn IndexQuery,
    source: &SearchSource,
    limits: &Limits,
    deadline: &Deadline,
) -> Result<(Option<Vec<Partial>>, Held)> {
    let Some(aggregations) = &source.aggregations else {
        return Ok((None, Held::default()));
    };
    let memory = Memory::new(limits.clone());
    let mut aggregating = Aggregating::new(aggregations, context.clone(), &memory)?;
    let (looks_at_all, looks_at_matches) = aggregating.global_and_scoped();
    let with_scores = aggregating.needs_scores() || source.min_score.is_some();
    let mut divided = None;
    let collected = deadline.attempt(|| {
        aggregating.plan.matches.set(context.shard.documents());
        if looks_at_all {
            let of_alias = source
                .alias_filter
                .as_ref()
                .unwrap_or(&Query::match_all())
                .build_on_shard(context)?;
            let everything = Filter::of(context.shard, &*without_nested(context, of_alias))?;
            filtered(
                open_all(context, &everything, Order::Ascending),
                &mut aggregating,
                (true, Slice::WHOLE),
                deadline,
            )?;
        }
        if looks_at_matches && with_scores {
            scored(context, query, source.min_score, &mut aggregating, deadline)?;
        } else if looks_at_matches {
            let filter = Filter::of(context.shard, query)?.cacheable();
            let segments =
                open_all(context, &filter, Order::Ascending).collect::<Result<Vec<_>>>()?;
            let matches = segments
                .iter()
                .map(|(leaf, matches)| u64::from(matches.most().min(leaf.segment.max_doc())))
                .sum();
            // The results of aggregations without sub-aggregations are mostly cached for a segment
            // that matches as a whole.
            let are_cached = aggregations
                .tree
                .entries
                .iter()
                .all(|entry| entry.subs.is_empty())
                && segments
                    .iter()
                    .any(|(leaf, matches)| matches.least() == leaf.segment.max_doc());
            let slices = Slice::count_for(matches, context.shard.thresholds);
            let partitions = Partition::count_for(matches, context.shard.thresholds);
            let division = if slices == 1 || source.profile || !filter.is_known() {
                None
            } else if !are_cached && aggregating.is_sliceable() {
                Some((Division::Slices, slices))
            } else if partitions > 1
                && !aggregations.has_scripts()
                && aggregating.is_partitionable()
            {
                Some((Division::Partitions, partitions))
            } else {
                None
            };
            if let Some((division, count)) = division {
                divided = Some(in_parts(
                    (context, source, aggregations),
                    &filter,
                    (division, count, matches),
                    &memory,
                    deadline,
                )?);
            } else {
                aggregating.plan.matches.set(matches);
                filtered(
                    segments.into_iter().map(Ok),
                    &mut aggregating,
                    (false, Slice::WHOLE),
                    deadline,
                )?;
            }
        }
        Ok(())
    })?;
    let found = divided.map_or_else(|| finish(aggregating, collected, deadline), Ok)?;
    Ok((
        Some(found.unwrap_or_else(|| aggregations.nothing())),
        Held::new(memory),
    ))
}

/// Returns `None` if the timeout has left no consistent result. `collected` is `None` if it has
/// stopped the collection midway.
fn finish(
    aggregating: Aggregating<'_>,
    collected: Option<()>,
    deadline: &Deadline,
) -> Result<Option<Vec<Partial>>> {
    // Collectors that were stopped within a batch have counted documents that their
    // sub-aggregations have not seen.
    let is_torn = collected.is_none() && aggregating.is_within_batch;
    if is_torn {
        Ok(None)
    } else {
        deadline.attempt(|| aggregating.finish())
    }
}

/// How threads share the work on a shard.
#[derive(Clone, Copy)]
enum Division {
    /// Each takes some of the documents.
    Slices,
    /// Each takes some of the keys.
    Partitions,
}

/// Collects `count` parts of about `matches` documents in all, and merges their results.
fn in_parts(
    (context, source, aggregations): (&QueryContext<'_>, &SearchSource, &Aggregations),
    filter: &Filter,
    (division, count, matches): (Division, usize, u64),
    memory: &Arc<Memory>,
    deadline: &Deadline,
) -> Result<Option<Vec<Partial>>> {
    let QueryContext {
        shard,
        settings,
        now_millis,
        search,
        failure,
        ..
    } = context;
    let results = side_by_side(0..count, &|number| {
        let context = QueryContext {
            search: *search,
            failure: failure.clone(),
            ..QueryContext::of(shard, settings, *now_millis, source)
        };
        let mut aggregating = Aggregating::new(aggregations, context.clone(), memory)?;
        aggregating.plan.matches.set(matches);
        let slice = match division {
            Division::Slices => {
                aggregating.plan.is_slice.set(true);
                Slice { number, count }
            }
            Division::Partitions => {
                aggregating.plan.partition.set(Partition { number, count });
                Slice::WHOLE
            }
        };
        let segments = open_all(&context, filter, Order::Sliced);
        let collected =
            deadline.attempt(|| filtered(segments, &mut aggregating, (false, slice), deadline))?;
        finish(aggregating, collected, deadline)
    })?;
    deadline.attempt(|| {
        let mut merged = aggregations.merge(results.into_iter().flatten())?;
        aggregations.tree.prune(&mut merged);
        Ok(merged)
    })
}

/// A segment with the matches of a filter.
type Opened<'s> = (SegmentContext<'s>, filter::Matches<'s>);

fn open_all<'s>(
    context: &QueryContext<'s>,
    filter: &Filter,
    order: Order,
) -> impl Iterator<Item = Result<Opened<'s>>> {
    SegmentContext::all(context.shard).map(move |leaf| Ok((leaf, filter.open(leaf, order)?)))
}

/// Feeds a filter's matches in a slice to the aggregations: to the `global` ones if `all` is set,
/// otherwise to the rest.
fn filtered<'s>(
    segments: impl Iterator<Item = Result<Opened<'s>>>,
    aggregating: &mut Aggregating<'_>,
    (all, slice): (bool, Slice),
    deadline: &Deadline,
) -> Result<()> {
    let mut pending = Pending {
        aggregating,
        all,
        run: 0..0,
        list: Vec::with_capacity(BLOCK),
    };
    for segment in segments.take_while(|_| !deadline.ends()) {
        let (leaf, mut matches) = segment?;
        pending.aggregating.open(leaf, all)?;
        let documents = leaf.segment.max_doc();
        let docs_of = |blocks: Range<usize>| {
            (blocks.start * BLOCK) as DocId..documents.min((blocks.end * BLOCK) as DocId)
        };
        let mut block = 0;
        for stripe in slice.stripes(leaf) {
            if matches.least() == documents {
                pending.add_run(docs_of(stripe))?;
                continue;
            }
            if block <= stripe.start {
                block = matches.next(stripe.start);
            }
            while block < stripe.end && !deadline.ends() {
                pending.add_block(docs_of(block..block + 1), &matches.block(block)?)?;
                block = matches.next(block + 1);
            }
        }
        pending.flush()?;
    }
    Ok(())
}

/// Matches that wait for more of their kind: a range of consecutive documents, or a list.
struct Pending<'a, 's> {
    aggregating: &'a mut Aggregating<'s>,
    all: bool,
    run: Range<DocId>,
    list: Vec<DocId>,
}

impl Pending<'_, '_> {
    fn add_run(&mut self, docs: Range<DocId>) -> Result<()> {
        if self.run.is_empty() || self.run.end != docs.start {
            self.flush()?;
            self.run.start = docs.start;
        }
        self.run.end = docs.end;
        Ok(())
    }

    fn add_block(&mut self, docs: Range<DocId>, bits: &BlockBits) -> Result<()> {
        let count: usize = bits.iter().map(|word| word.count_ones() as usize).sum();
        if count == docs.len() {
            return self.add_run(docs);
        }
        if count >= SPARSE
            || (count > 0 && (!self.run.is_empty() || self.list.len() + count > BLOCK))
        {
            self.flush()?;
        }
        set_bits(bits).for_each(|at| self.list.push(docs.start.wrapping_add(at as DocId)));
        if count >= SPARSE {
            self.flush()
        } else {
            Ok(())
        }
    }

    fn flush(&mut self) -> Result<()> {
        let docs = if self.list.is_empty() {
            Docs::Run(std::mem::take(&mut self.run))
        } else {
            Docs::List(&self.list)
        };
        self.aggregating
            .collect(&Matches { docs, scores: &[] }, self.all)?;
        self.list.clear();
        Ok(())
    }
}

/// Feeds a query's matches and their scores to the aggregations.
fn scored(
    context: &QueryContext<'_>,
    query: &dyn IndexQuery,
    min_score: Option<f32>,
    aggregating: &mut Aggregating<'_>,
    deadline: &Deadline,
) -> Result<()> {
    let weight = query
        .weight(EnableScoring::enabled_from_searcher(
            &context.shard.searcher,
        ))
        .map_err(index_error)?;
    let mut good = Vec::new();
    let mut scores = Vec::new();
    for leaf in SegmentContext::all(context.shard) {
        if deadline.ends() {
            break;
        }
        aggregating.open(leaf, false)?;
        each_block(&*weight, leaf.segment, true, &mut |matches| {
            match (min_score, &matches.docs) {
                (Some(least), Docs::List(docs)) => {
                    good.clear();
                    scores.clear();
                    for (doc, score) in docs
                        .iter()
                        .zip(matches.scores)
                        .filter(|(_, score)| **score >= least)
                    {
                        good.push(*doc);
                        scores.push(*score);
                    }
                    aggregating.collect(
                        &Matches {
                            docs: Docs::List(&good),
                            scores: &scores,
                        },
                        false,
                    )?;
                }
                _ => aggregating.collect(matches, false)?,
            }
            Ok(if deadline.ends() {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            })
        })?;
    }
    Ok(())
}
