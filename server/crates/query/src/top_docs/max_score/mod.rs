//! Finds the competitive matches of any query with block-max MaxScore.
//!
//! - *What it is*: the query's [`crate::filter::Filter`] decides which documents match, and its
//!   [`ScorePlan`] how they score: a tree of sums, maxima and formulas over clauses. For each
//!   window of documents, every clause gives an upper bound on its score. The clauses without which
//!   no document can compete are *essential*, and propose candidates, unless the filter has fewer.
//!   The other clauses only add to the candidates that can still compete. The tree computes the
//!   scores of those that remain.
//! - *Types to know*: [`ScorePlan`], [`SegmentSearch`], [`ScoreCollector`].
//! - **Invariants**: a score is summed in the order of the query, so it does not depend on what was
//!   pruned. A formula runs only on matches.
//! - *How it fails*: with the error of the index or of a formula. Where a formula may fail, nothing
//!   is pruned.
//! - *How it is tested*: `tests/pruning.rs` compares it with a scan by tantivy's scorers.

mod candidates;
mod clause;
mod impacts;
mod plan;
mod segment_search;
mod term;
mod tree;

pub(crate) use plan::ScorePlan;
pub(crate) use segment_search::{Buffers, ScoreCollector, SegmentSearch};

use tantivy::{DocId, Score};

/// A window is a range of whole blocks between two neighbouring multiples of this number of
/// documents.
const WINDOW: usize = 4_096;

/// The score, or the bound, of a clause that does not match.
const NO_MATCH: Score = Score::NEG_INFINITY;

/// The documents of a window that match a clause, in ascending order, with their scores.
type Hits = Vec<(DocId, Score)>;

/// Returns the index of a document in the arrays of its window.
#[inline]
fn slot(doc: DocId) -> usize {
    doc as usize % WINDOW
}
