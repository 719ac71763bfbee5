//! Applies a formula to all matches of its query, in batches.

use super::formula::{FormulaQuery, FormulaWeight};
use crate::deadline::Deadline;
use crate::filter::{Filter, NO_BLOCK, Order, SegmentContext};
use crate::top_docs::constant::same_score;
use std::ops::Range;
use tandem_common::{Result, budget};
use tandem_index::columns::{BLOCK, set_bits};
use tantivy::{DocId, DocSet, Score};

/// The most documents that a formula gets at once.
const BATCH_DOCUMENTS: usize = 256;

/// Scores every match of a formula query. It is faster than a scorer, which must not read ahead.
pub(crate) struct BatchScoring {
    weight: FormulaWeight,
    /// The matches of the inner query and the score that they share, if they can be found block by
    /// block.
    alike: Option<(Filter, Score)>,
}

impl BatchScoring {
    pub(crate) fn new(query: &FormulaQuery) -> Result<Self> {
        let inner = query.guarded_inner();
        let (inner_boost, _) = query.split_boost(1.0);
        let score = if !query.needs_score() {
            Some(0.0)
        } else if inner_boost == 1.0 {
            same_score(&*inner)
        } else {
            None
        };
        let alike = match score {
            Some(score) => Some((Filter::of(&query.shard, &*inner)?, score))
                .filter(|(filter, _)| filter.is_known()),
            None => None,
        };
        Ok(BatchScoring {
            weight: query.scoring_weight().map_err(crate::index_error)?,
            alike,
        })
    }

    /// Passes each live match among `docs` to `collect` with its score.
    pub(crate) fn score_each(
        &self,
        leaf: SegmentContext<'_>,
        docs: &Range<DocId>,
        deadline: &Deadline,
        mut collect: impl FnMut(DocId, Score),
    ) -> Result<()> {
        let FormulaWeight {
            query,
            inner,
            filters,
        } = &self.weight;
        let segment = leaf.segment;
        let (inner_boost, factor) = query.split_boost(1.0);
        let mut evaluate = query
            .formula
            .open_batches(segment, query.filter_scorers(segment, filters)?)?;

        // A timeout drops the current batch. The first ones are short, so that a slow script still
        // yields hits.
        let mut batch_length = 1;
        let mut results = Vec::with_capacity(BATCH_DOCUMENTS);
        let mut score_matches = |mut matches: &[(DocId, Score)]| -> Result<()> {
            while !matches.is_empty() && !deadline.ends() {
                let (batch, rest) = matches.split_at(batch_length.min(matches.len()));
                budget::spend(4 * batch.len());
                query.failure.check()?;
                evaluate(batch, &mut results)?;
                for ((doc, _), result) in batch.iter().zip(results.drain(..)) {
                    let score = result as Score * factor;
                    if query.min_score.is_none_or(|minimum| score >= minimum) {
                        collect(*doc, score);
                    }
                }
                matches = rest;
                batch_length = (2 * batch_length).min(BATCH_DOCUMENTS);
            }
            Ok(())
        };

        let mut found = Vec::with_capacity(BATCH_DOCUMENTS + BLOCK);
        if let Some((filter, score)) = &self.alike {
            let mut matches = filter.open(leaf, Order::Sliced)?;
            let mut block = matches.next(docs.start as usize / BLOCK);
            while block != NO_BLOCK && block * BLOCK < docs.end as usize && !deadline.ends() {
                let bits = matches.block(block)?;
                let in_block = set_bits(&bits).map(|at| (block * BLOCK + at) as DocId);
                found.extend(
                    in_block
                        .filter(|doc| docs.contains(doc))
                        .map(|doc| (doc, *score)),
                );
                if found.len() >= BATCH_DOCUMENTS / 2 {
                    score_matches(&found)?;
                    found.clear();
                }
                block = matches.next(block + 1);
            }
            return score_matches(&found);
        }

        let mut inner = inner
            .scorer(segment, inner_boost)
            .map_err(crate::index_error)?;
        let needs_score = query.needs_score();
        let mut wanted = 1;
        let mut doc = if inner.doc() < docs.start {
            inner.seek(docs.start)
        } else {
            inner.doc()
        };
        while doc < docs.end && !deadline.ends() {
            while doc < docs.end && found.len() < wanted {
                budget::tick();
                if !segment.is_deleted(doc) {
                    found.push((doc, if needs_score { inner.score() } else { 0.0 }));
                }
                doc = inner.advance();
            }
            score_matches(&found)?;
            found.clear();
            // The inner query may be what is slow.
            wanted = (2 * wanted).min(BATCH_DOCUMENTS);
        }
        query.failure.check()
    }
}
