//! The best term frequencies and field lengths of a frequent term in each window of a segment, as
//! in Lucene's impacts.
//!
//! tantivy's own block maxima hold only for the average field length of their segment, and cannot
//! be read without decoding the block. Impacts hold for any average. They are computed from the
//! postings at the first use, and cached with the segment.

use super::WINDOW;
use crate::filter::SegmentContext;
use std::sync::Arc;
use tandem_common::budget;
use tandem_index::norms::Norms;
use tantivy::postings::BlockSegmentPostings;
use tantivy::schema::Field;
use tantivy::{DocId, Score};

/// Each frequency up to 4 has its own class, and higher ones share a class per power of two.
const CLASSES: usize = 8;

/// Identifies a term of a segment by where its postings begin.
#[derive(PartialEq, Eq, Hash)]
pub(super) struct ImpactsKey {
    pub(super) field: Field,
    pub(super) postings_start: usize,
}

/// For each class, the highest frequency (0 without a document) and the lowest norm.
#[derive(Clone, Copy)]
struct WindowImpacts {
    frequencies: [u32; CLASSES],
    norms: [u8; CLASSES],
}

pub(super) struct Impacts(Vec<WindowImpacts>);

impl Impacts {
    /// Reads all of `postings`, and caches the result.
    pub(super) fn compute(
        leaf: SegmentContext<'_>,
        key: ImpactsKey,
        mut postings: BlockSegmentPostings,
        norms: &Norms,
    ) -> Arc<Self> {
        let empty = WindowImpacts {
            frequencies: [0; CLASSES],
            norms: [u8::MAX; CLASSES],
        };
        let mut windows = vec![empty; (leaf.segment.max_doc() as usize).div_ceil(WINDOW)];
        while !postings.docs().is_empty() {
            budget::spend(8);
            for (at, doc) in postings.docs().iter().enumerate() {
                let frequency = postings.freq(at).max(1);
                let class = ((frequency - 1).min(frequency.ilog2() + 2) as usize).min(CLASSES - 1);
                let norm = norms.fieldnorm_id(*doc);
                let window = &mut windows[*doc as usize / WINDOW];
                if frequency > window.frequencies[class] || norm < window.norms[class] {
                    window.frequencies[class] = window.frequencies[class].max(frequency);
                    window.norms[class] = window.norms[class].min(norm);
                }
            }
            postings.advance();
        }
        let impacts = Arc::new(Impacts(windows));
        leaf.view
            .derived
            .keep(key, &impacts, size_of_val(impacts.0.as_slice()));
        impacts
    }

    /// Returns the highest `score` of a frequency and a norm in the window of `doc`, or `None` if
    /// the term is not in it.
    #[inline]
    pub(super) fn max_score(&self, doc: DocId, score: impl Fn(u32, u8) -> Score) -> Option<Score> {
        let window = self.0.get(doc as usize / WINDOW)?;
        let present = window
            .frequencies
            .into_iter()
            .zip(window.norms)
            .filter(|(frequency, _)| *frequency > 0);
        present
            .map(|(frequency, norm)| score(frequency, norm))
            .reduce(Score::max)
    }
}
