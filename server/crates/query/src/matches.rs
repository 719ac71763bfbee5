//! The matches of a query in a segment, one block of documents at a time. Everything that visits
//! every match reads them from here.

use crate::sort::keys::index_error;
use std::ops::{ControlFlow, Range};
use tandem_common::{Result, budget};
use tantivy::query::Weight;
use tantivy::{DocId, DocSet, Score, SegmentReader, TERMINATED};

/// The maximum length of a list. tantivy packs its columns in blocks of the same size.
pub(crate) const BLOCK: usize = 512;

/// Documents of a segment in ascending order.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Docs<'b> {
    /// A range of consecutive documents, of any length. It is used only without scores.
    Run(Range<DocId>),
    /// Up to [`BLOCK`] of them.
    List(&'b [DocId]),
}

/// One block of matches.
#[derive(Clone, Debug)]
pub(crate) struct Matches<'b> {
    pub(crate) docs: Docs<'b>,
    /// The score of each listed document; none unless scores were asked for.
    pub(crate) scores: &'b [Score],
}

/// Passes all live matches of a segment to `take`, in order, until it stops the iteration.
///
/// # Errors
/// The index cannot be read, or `take` fails.
pub(crate) fn each_block(
    weight: &dyn Weight,
    segment: &SegmentReader,
    with_scores: bool,
    take: &mut dyn FnMut(&Matches<'_>) -> Result<ControlFlow<()>>,
) -> Result<()> {
    let alive = segment.alive_bitset();
    let mut scorer = weight.scorer(segment, 1.0).map_err(index_error)?;
    let mut docs = Vec::with_capacity(BLOCK);
    let mut scores = Vec::new();
    let mut doc = scorer.doc();
    while doc != TERMINATED {
        budget::tick();
        if alive.is_none_or(|alive| alive.is_alive(doc)) {
            docs.push(doc);
            if with_scores {
                scores.push(scorer.score());
            }
            if docs.len() == BLOCK {
                if take(&Matches {
                    docs: Docs::List(&docs),
                    scores: &scores,
                })?
                .is_break()
                {
                    return Ok(());
                }
                docs.clear();
                scores.clear();
            }
        }
        doc = scorer.advance();
    }
    if !docs.is_empty() {
        // This is the last block, so it does not matter whether `take` stops.
        let _ = take(&Matches {
            docs: Docs::List(&docs),
            scores: &scores,
        })?;
    }
    Ok(())
}
