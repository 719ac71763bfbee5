//! Finds the top docs of a shard by score alone.

use super::collect::Best;
use super::max_score::{Buffers, ScoreCollector, ScorePlan, SegmentSearch};
use crate::deadline::Deadline;
use crate::filter::{Segment, SegmentContext};
use std::ops::Range;
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::columns::{BLOCK, NumberColumn, seq_no_of};
use tantivy::{DocId, Score, TERMINATED, u64_to_i64};

/// Returns the best `limit` of the matches in `segments`.
///
/// # Errors
/// The index cannot be read, or a formula fails.
pub(crate) fn top_by_score(
    plan: &ScorePlan<'_>,
    segments: &mut [Segment<'_>],
    limit: usize,
    deadline: &Deadline,
) -> Result<Best> {
    let mut best = Best::new(limit);
    let mut buffers = Buffers::new(plan);
    for segment in segments.iter_mut().take_while(|_| !deadline.was_over()) {
        deadline.attempt(|| {
            let leaf = segment.leaf;
            let matches = segment.matches()?;
            let mut search = |docs: Range<DocId>, best: &mut Best, floor: Score| -> Result<()> {
                let mut collector = ByScore::open(leaf, best, floor)?;
                SegmentSearch::open(plan, leaf, matches)?.run(
                    docs,
                    matches,
                    &mut collector,
                    &mut buffers,
                    deadline,
                )
            };
            // Without a sample of good scores, nothing would be pruned where they rise with the doc
            // id, as recency scores do.
            let mut sample = Best::new(limit);
            if let Some(first) = plan.best_block(leaf.segment)? {
                search(
                    first..first + BLOCK as DocId,
                    &mut sample,
                    best.score_wanted(i64::MIN),
                )?;
            }
            search(0..TERMINATED, &mut best, sample.score_wanted(i64::MIN))
        })?;
    }
    Ok(best)
}

/// Adds the matches of a segment to the top docs.
struct ByScore<'b> {
    segment: u32,
    seq_nos: Option<Arc<NumberColumn>>,
    best: &'b mut Best,
    /// A score that all top docs are known to exceed.
    floor: Score,
}

impl<'b> ByScore<'b> {
    fn open(leaf: SegmentContext<'_>, best: &'b mut Best, floor: Score) -> Result<Self> {
        Ok(ByScore {
            segment: leaf.ord,
            seq_nos: leaf.view.numbers(leaf.segment, "_seq_no")?,
            best,
            floor,
        })
    }
}

impl ScoreCollector for ByScore<'_> {
    /// The oldest document wins a tie, so ties count only in blocks with a document that is older
    /// than the worst top doc.
    fn threshold(&self, blocks: Range<usize>) -> Score {
        let bounds = self.seq_nos.as_ref().and_then(|column| {
            blocks
                .filter_map(|block| column.document_bounds(block).0)
                .min()
        });
        self.best
            .score_wanted(bounds.map_or(i64::MIN, |(lowest, _)| u64_to_i64(lowest)))
            .max(self.floor)
    }

    fn collect(&mut self, doc: DocId, score: Score) -> Result<()> {
        if score <= self.best.score_wanted(i64::MIN) {
            return Ok(());
        }
        self.best.offer_scored(
            seq_no_of(self.seq_nos.as_deref(), doc),
            (self.segment, doc, score),
        );
        Ok(())
    }
}
