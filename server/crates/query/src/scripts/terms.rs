//! The term ordinals of a segment's documents, for a field without doc values.

use crate::index_error;
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::searcher::ShardSearcher;
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{DocId, DocSet, SegmentReader, TERMINATED};

/// The cache key of a field's [`Uninverted`] terms.
#[derive(PartialEq, Eq, Hash)]
struct TermsOf(Field);

/// The sorted pairs of document and term ordinal, for a field without doc values.
pub(super) struct Uninverted(Vec<(DocId, u32)>);

impl Uninverted {
    pub(super) fn of(
        shard: &ShardSearcher,
        segment: &SegmentReader,
        field: Field,
    ) -> Result<Arc<Self>> {
        shard.view(segment).derived.get(
            TermsOf(field),
            |terms: &Self| size_of_val(terms.0.as_slice()),
            || Self::read(segment, field),
        )
    }

    fn read(segment: &SegmentReader, field: Field) -> Result<Self> {
        let index = segment.inverted_index(field).map_err(index_error)?;
        let mut terms = index.terms().stream()?;
        let mut pairs = Vec::new();
        while terms.advance() {
            let mut postings =
                index.read_postings_from_terminfo(terms.value(), IndexRecordOption::Basic)?;
            while postings.doc() != TERMINATED {
                pairs.push((postings.doc(), terms.term_ord() as u32));
                postings.advance();
            }
        }
        pairs.sort_unstable();
        pairs.shrink_to_fit();
        Ok(Uninverted(pairs))
    }

    pub(super) fn ordinals(&self, doc: DocId) -> impl Iterator<Item = u64> + '_ {
        let first = self.0.partition_point(|(other, _)| *other < doc);
        self.0[first..]
            .iter()
            .take_while(move |(other, _)| *other == doc)
            .map(|(_, ordinal)| u64::from(*ordinal))
    }
}
