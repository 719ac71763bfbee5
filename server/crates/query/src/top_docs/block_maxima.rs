//! Makes upper bounds of tantivy's block maxima.
//!
//! A block stores the term frequency and the length of the document that scored best when the segment was written, with the average field
//! length `S` of that segment over all its documents. A search scores with another average, `A`, under which another document may be the
//! best. BM25 is `weight / (1 + cost)`, and the cost of any document changes by at most the ratio of the two averages. So no score in the
//! block exceeds the stored document's score divided by `min(S / A, A / S)`, the *share*.

use crate::query::{Boosted, DisMax, FieldScored};
use crate::sort::keys::index_error;
use tandem_common::Result;
use tantivy::query::{BooleanQuery, Query as IndexQuery};
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{Score, SegmentReader};

/// Allows for rounding, unless the two averages are the same number.
const MARGIN: Score = 0.9999;

/// Returns the share of a field that is scored with the average length `average`. It is 0 if its blocks store no maxima.
///
/// # Errors
/// The index cannot be read.
pub(crate) fn share_of_field(segment: &SegmentReader, field: Field, average: Score) -> Result<Score> {
    let entry = segment.schema().get_field_entry(field);
    if !entry.field_type().get_index_record_option().is_some_and(IndexRecordOption::has_freq) {
        // All documents score alike.
        return Ok(1.0);
    }
    if !entry.has_fieldnorms() {
        return Ok(0.0);
    }
    let written = segment.inverted_index(field).map_err(index_error)?.total_num_tokens() as Score / segment.max_doc() as Score;
    // A segment without tokens has no blocks.
    Ok(if written == average || written == 0.0 { 1.0 } else { (written / average).min(average / written) * MARGIN })
}

/// Returns the lowest share among the term queries that tantivy may prune with. Any other query hides its terms in a scorer of its own.
///
/// # Errors
/// The index cannot be read.
pub(crate) fn share_of_query(segment: &SegmentReader, query: &dyn IndexQuery) -> Result<Score> {
    let mut share: Score = 1.0;
    let mut pending = vec![query];
    while let Some(query) = pending.pop() {
        if let Some(scored) = query.downcast_ref::<FieldScored>() {
            share = share.min(share_of_field(segment, scored.field, scored.average_length())?);
            pending.push(&*scored.inner);
        } else if let Some(boosted) = query.downcast_ref::<Boosted>() {
            pending.push(&*boosted.inner);
        } else if let Some(boolean) = query.downcast_ref::<BooleanQuery>() {
            pending.extend(boolean.clauses().iter().map(|(_, clause)| &**clause));
        } else if let Some(best) = query.downcast_ref::<DisMax>() {
            pending.extend(best.clauses.iter().map(|clause| &**clause));
        }
    }
    Ok(share)
}

/// Returns the value that a stored maximum must exceed if its block can hold a score above `wanted`.
pub(crate) fn lowered(wanted: Score, share: Score) -> Score {
    match share {
        0.0 => Score::NEG_INFINITY,
        _ if wanted > 0.0 => wanted * share,
        _ => wanted,
    }
}
