//! Matches a range of terms through their postings, if the range has few.
//!
//! The values of ids and addresses are scattered, so no block of their column can be skipped, and a
//! scan reads all of it for a single hit.

use super::SegmentContext;
use super::matcher::{Matcher, Same};
use super::postings;
use std::ops::{Bound, ControlFlow, RangeBounds};
use tandem_common::{Result, budget};
use tantivy::schema::{FieldEntry, FieldType};
use tantivy_fst::automaton::AlwaysMatch;

/// A segment may visit one term for this many documents. A range that turns out to have more has
/// then wasted a part of a scan's time.
const DOCUMENTS_PER_TERM: usize = 4_096;
/// So many terms and postings cost less than opening a column.
const TERMS_MIN: usize = 16;

/// Some terms of the field with this path.
pub(super) struct TermRange<'r> {
    pub(super) path: &'r str,
    pub(super) bounds: (Bound<&'r [u8]>, Bound<&'r [u8]>),
    /// Which of the terms within the bounds match.
    pub(super) fits: &'r dyn Fn(&[u8]) -> bool,
    /// A segment may read one posting for this many documents.
    pub(super) documents_per_posting: usize,
}

impl TermRange<'_> {
    /// Returns `None` if only the column can answer, or is faster.
    pub(super) fn matcher(&self, leaf: SegmentContext<'_>) -> Result<Option<Box<dyn Matcher>>> {
        let schema = leaf.shard.schema.tantivy();
        let Some(field) = schema
            .get_field(self.path)
            .ok()
            .filter(|field| has_terms_like_column(schema.get_field_entry(*field)))
        else {
            return Ok(None);
        };
        let index = leaf.inverted_index(field)?;
        let documents = leaf.segment.max_doc();
        let terms_max = TERMS_MIN + documents as usize / DOCUMENTS_PER_TERM;
        let postings_max = TERMS_MIN + documents as usize / self.documents_per_posting;
        let first = match self.bounds.0 {
            Bound::Included(first) | Bound::Excluded(first) => first,
            Bound::Unbounded => &[],
        };

        let mut entries = Vec::new();
        let mut terms = 0;
        let mut postings = 0;
        let mut are_few = true;
        index.search(&AlwaysMatch, first, &mut |term, entry| {
            if !RangeBounds::<[u8]>::contains(&(Bound::Unbounded, self.bounds.1), term) {
                return Ok(ControlFlow::Break(()));
            }
            budget::spend(16);
            terms += 1;
            if RangeBounds::<[u8]>::contains(&self.bounds, term) && (self.fits)(term) {
                entries.push(entry.clone());
                postings += entry.doc_freq as usize;
            }
            are_few = terms <= terms_max && postings <= postings_max;
            Ok(if are_few {
                ControlFlow::Continue(())
            } else {
                ControlFlow::Break(())
            })
        })?;

        if !are_few {
            return Ok(None);
        }
        if entries.is_empty() {
            return Ok(Some(Box::new(Same {
                matches: false,
                documents,
            })));
        }
        Ok(Some(Box::new(postings::of_entries(
            &index, &entries, documents,
        )?)))
    }
}

/// The bounds are values of the column. Those of a `version` field are sort keys, and not its
/// terms.
fn has_terms_like_column(entry: &FieldEntry) -> bool {
    match entry.field_type() {
        FieldType::Str(options) => options.get_indexing_options().is_some_and(|indexing| {
            Some(indexing.tokenizer()) == options.get_fast_field_tokenizer_name()
        }),
        other => other.is_indexed(),
    }
}
