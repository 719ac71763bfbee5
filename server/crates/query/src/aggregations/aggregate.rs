//! Aggregations over the matches of a shard.

use super::{Aggregating, Held, Limits, Partial};
use crate::deadline::Deadline;
use crate::filter::{Filter, NO_BLOCK, Order, SegmentContext};
use crate::matches::{Docs, Matches, each_block};
use crate::query::{Query, QueryContext, without_nested};
use crate::sort::keys::index_error;
use crate::source::SearchSource;
use std::ops::{ControlFlow, Range};
use tandem_common::Result;
use tandem_index::columns::{BLOCK, set_bits};
use tantivy::DocId;
use tantivy::query::{EnableScoring, Query as IndexQuery};

/// Runs a search's aggregations on one shard. The partial results are `None` if the search has no aggregations.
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
    let Some(aggregations) = &source.aggregations else { return Ok((None, Held::default())) };
    let mut aggregating = Aggregating::new(aggregations, context.clone(), limits.clone())?;
    let (looks_at_all, looks_at_matches) = aggregating.global_and_scoped();
    let with_scores = aggregating.needs_scores() || source.min_score.is_some();
    let collected = deadline.attempt(|| {
        if looks_at_all {
            let of_alias = source.alias_filter.as_ref().unwrap_or(&Query::match_all()).build_on_shard(context)?;
            let everything = Filter::of(context.shard, &*without_nested(context, of_alias))?;
            filtered(context, &everything, &mut aggregating, true, deadline)?;
        }
        if looks_at_matches && with_scores {
            scored(context, query, source.min_score, &mut aggregating, deadline)?;
        } else if looks_at_matches {
            filtered(context, &Filter::of(context.shard, query)?.cacheable(), &mut aggregating, false, deadline)?;
        }
        Ok(())
    })?;
    // Collectors that were stopped within a batch have counted documents that their sub-aggregations have not seen.
    let is_torn = collected.is_none() && aggregating.is_within_batch;
    let finished = if is_torn { None } else { deadline.attempt(|| aggregating.finish())? };
    let (found, held) = finished.unwrap_or_else(|| (aggregations.nothing(), Held::default()));
    Ok((Some(found), held))
}

/// Feeds a filter's matches to the aggregations. Fully matching blocks are passed as doc id ranges.
fn filtered(context: &QueryContext<'_>, filter: &Filter, aggregating: &mut Aggregating<'_>, all: bool, deadline: &Deadline) -> Result<()> {
    let mut docs: Vec<DocId> = Vec::with_capacity(BLOCK);
    for place in SegmentContext::all(context.shard) {
        if deadline.ends() {
            break;
        }
        aggregating.open(place, all)?;
        let mut matches = filter.open(place, Order::Ascending)?;
        let documents = place.segment.max_doc();
        if matches.least() == documents {
            aggregating.collect(&Matches { docs: Docs::Run(0..documents), scores: &[] }, all)?;
            continue;
        }
        let mut run: Range<DocId> = 0..0;
        let mut block = matches.next(0);
        while block != NO_BLOCK {
            if deadline.ends() {
                return Ok(());
            }
            let bits = matches.block(block)?;
            let first = u32::try_from(block * BLOCK).unwrap_or(u32::MAX);
            let end = first.saturating_add(BLOCK as u32).min(documents);
            let found: u32 = bits.iter().map(|word| word.count_ones()).sum();
            if found == end - first {
                if run.end != first {
                    aggregating.collect(&Matches { docs: Docs::Run(std::mem::replace(&mut run, first..first)), scores: &[] }, all)?;
                }
                run.end = end;
            } else if found > 0 {
                docs.clear();
                docs.extend(set_bits(&bits).map(|place| first + place as u32));
                aggregating.collect(&Matches { docs: Docs::Run(std::mem::take(&mut run)), scores: &[] }, all)?;
                aggregating.collect(&Matches { docs: Docs::List(&docs), scores: &[] }, all)?;
            }
            block = matches.next(block + 1);
        }
        aggregating.collect(&Matches { docs: Docs::Run(run), scores: &[] }, all)?;
    }
    Ok(())
}

/// Feeds a query's matches and their scores to the aggregations.
fn scored(
    context: &QueryContext<'_>,
    query: &dyn IndexQuery,
    min_score: Option<f32>,
    aggregating: &mut Aggregating<'_>,
    deadline: &Deadline,
) -> Result<()> {
    let weight = query.weight(EnableScoring::enabled_from_searcher(&context.shard.searcher)).map_err(index_error)?;
    let (mut good, mut scores) = (Vec::new(), Vec::new());
    for place in SegmentContext::all(context.shard) {
        if deadline.ends() {
            break;
        }
        aggregating.open(place, false)?;
        each_block(&*weight, place.segment, true, &mut |matches| {
            match (min_score, &matches.docs) {
                (Some(least), Docs::List(docs)) => {
                    good.clear();
                    scores.clear();
                    for (doc, score) in docs.iter().zip(matches.scores).filter(|(_, score)| **score >= least) {
                        good.push(*doc);
                        scores.push(*score);
                    }
                    aggregating.collect(&Matches { docs: Docs::List(&good), scores: &scores }, false)?;
                }
                _ => aggregating.collect(matches, false)?,
            }
            Ok(if deadline.ends() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        })?;
    }
    Ok(())
}
