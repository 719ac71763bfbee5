//! Counts how often terms occur at consecutive positions in a document.

use crate::filter::SegmentContext;
use crate::term_lookups::term_info;
use tandem_common::{Result, budget};
use tantivy::postings::{Postings, SegmentPostings};
use tantivy::schema::IndexRecordOption;
use tantivy::{DocId, DocSet, Term};

#[derive(Default)]
pub(crate) struct ExactPhrase {
    /// The terms, rarest first, each with its distance from the last word. Empty if the segment
    /// lacks one.
    terms: Vec<(SegmentPostings, u32)>,
    /// The positions at which the phrase may end, given the terms that have been read.
    ends: Vec<u32>,
    positions: Vec<u32>,
}

impl ExactPhrase {
    /// # Errors
    /// The index cannot be read.
    pub(crate) fn open(leaf: SegmentContext<'_>, terms: &[Term]) -> Result<Self> {
        let mut infos = Vec::with_capacity(terms.len());
        for (distance, term) in (0..).zip(terms.iter().rev()) {
            let Some(info) = term_info(leaf, term)? else {
                return Ok(Self::default());
            };
            infos.push((info, term.field(), distance));
        }
        infos.sort_by_key(|(info, ..)| info.doc_freq);
        let mut opened = Vec::with_capacity(terms.len());
        for (info, field, distance) in infos {
            budget::tick();
            let index = leaf.inverted_index(field)?;
            opened.push((
                index
                    .read_postings_from_terminfo(&info, IndexRecordOption::WithFreqsAndPositions)?,
                distance,
            ));
        }
        Ok(ExactPhrase {
            terms: opened,
            ..Self::default()
        })
    }

    /// Call it in doc id order.
    pub(crate) fn frequency(&mut self, doc: DocId) -> u32 {
        for (number, (postings, distance)) in self.terms.iter_mut().enumerate() {
            if postings.doc() > doc || postings.seek(doc) != doc {
                return 0;
            }
            if number == 0 {
                postings.positions_with_offset(*distance, &mut self.ends);
                continue;
            }
            postings.positions_with_offset(*distance, &mut self.positions);
            budget::spend(1 + self.positions.len() / 16);
            intersect(&mut self.ends, &self.positions);
            if self.ends.is_empty() {
                return 0;
            }
        }
        self.ends.len() as u32
    }
}

/// Keeps the numbers of `left` that `right` has too. Both are ascending.
fn intersect(left: &mut Vec<u32>, right: &[u32]) {
    let mut kept = 0;
    let mut at_left = 0;
    let mut at_right = 0;
    // The loop does not branch on the comparison, which would be mispredicted.
    while let (Some(&one), Some(&other)) = (left.get(at_left), right.get(at_right)) {
        left[kept] = one;
        kept += usize::from(one == other);
        at_left += usize::from(one <= other);
        at_right += usize::from(other <= one);
    }
    left.truncate(kept);
}
