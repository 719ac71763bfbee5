//! Runs a query on a given list of documents.

use crate::explain::reaches;
use crate::filter::SegmentContext;
use crate::sort::keys::index_error;
use tandem_common::{Error, Result, budget};
use tandem_index::searcher::ShardSearcher;
use tantivy::query::{EnableScoring, Query as IndexQuery, Scorer, Weight};
use tantivy::{DocAddress, DocId, Score};

/// Returns the segment of a document.
///
/// # Errors
/// The address, which may come from another node, is not one of this searcher.
pub(crate) fn segment_of(shard: &ShardSearcher, address: DocAddress) -> Result<SegmentContext<'_>> {
    let DocAddress {
        segment_ord: ord,
        doc_id: doc,
    } = address;
    match shard
        .searcher
        .segment_readers()
        .get(ord as usize)
        .zip(shard.views().get(ord as usize))
    {
        Some((segment, view)) if doc < segment.max_doc() && !shard.hides(segment, doc) => {
            Ok(SegmentContext {
                shard,
                segment,
                view,
                ord,
            })
        }
        Some(_) => Err(Error::internal(format!(
            "the segment has no document [{doc}]"
        ))),
        None => Err(Error::internal(format!(
            "the searcher has no segment [{ord}]"
        ))),
    }
}

/// Advances `scorer` to `doc`, and returns its score if it matches.
pub(crate) fn score_at(scorer: &mut Box<dyn Scorer>, doc: DocId) -> Option<Score> {
    reaches(scorer, doc).then(|| scorer.score())
}

/// A query that is ready to be run on lists of documents.
pub(crate) struct DocScorer<'s> {
    shard: &'s ShardSearcher,
    weight: Box<dyn Weight>,
    with_scores: bool,
}

impl<'s> DocScorer<'s> {
    pub(crate) fn scoring(shard: &'s ShardSearcher, query: &dyn IndexQuery) -> Result<Self> {
        let weight = query
            .weight(EnableScoring::enabled_from_searcher(&shard.searcher))
            .map_err(index_error)?;
        Ok(DocScorer {
            shard,
            weight,
            with_scores: true,
        })
    }

    /// As [`DocScorer::scoring`], but every match scores 0.
    pub(crate) fn matching(shard: &'s ShardSearcher, query: &dyn IndexQuery) -> Result<Self> {
        let weight = query
            .weight(EnableScoring::disabled_from_searcher(&shard.searcher))
            .map_err(index_error)?;
        Ok(DocScorer {
            shard,
            weight,
            with_scores: false,
        })
    }

    /// Returns the score of each document, or `None` where it does not match.
    pub(crate) fn scores(&self, docs: &[DocAddress]) -> Result<Vec<Option<Score>>> {
        let mut scores = vec![None; docs.len()];
        // A scorer only advances, so visit the documents in order.
        let mut ordered: Vec<_> = docs.iter().zip(&mut scores).collect();
        ordered.sort_by_key(|(address, _)| **address);
        for in_segment in ordered.chunk_by_mut(|(a, _), (b, _)| a.segment_ord == b.segment_ord) {
            let Some((first, _)) = in_segment.first() else {
                continue;
            };
            budget::spend(64);
            let mut scorer = self
                .weight
                .scorer(segment_of(self.shard, **first)?.segment, 1.0)
                .map_err(index_error)?;
            for (address, score) in in_segment {
                budget::tick();
                **score = reaches(&mut scorer, address.doc_id).then(|| {
                    if self.with_scores {
                        scorer.score()
                    } else {
                        0.0
                    }
                });
            }
        }
        Ok(scores)
    }
}
