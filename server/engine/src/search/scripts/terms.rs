//! Looks up the terms of a segment's documents by their ordinals.

use crate::search::index_error;
use crate::shard::searcher::ShardSearcher;
use std::sync::Arc;
use tandem_common::Result;
use tantivy::columnar::StrColumn;
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{DocId, DocSet, InvertedIndexReader, SegmentReader, TERMINATED};

/// The number of terms that are read together. Reading one term decompresses its whole block, so its neighbours cost little.
const PAGE: usize = 256;
/// The size limit of the term cache of one dictionary. Beyond it, each term is read on demand.
const CACHE_BYTES_MAX: usize = 64 << 20;
/// The memory of a cached term besides its text.
const TERM_BYTES: usize = 32;

/// Resolves term ordinals.
pub(super) enum Dictionary {
    Column { column: Option<StrColumn>, pages: Vec<Vec<Arc<str>>>, bytes: usize },
    Index(Arc<InvertedIndexReader>),
}

impl Dictionary {
    pub(super) fn of_column(column: Option<StrColumn>) -> Self {
        let pages = vec![Vec::new(); column.as_ref().map_or(0, |column| column.num_terms().div_ceil(PAGE))];
        Dictionary::Column { column, pages, bytes: 0 }
    }

    pub(super) fn of_index(segment: &SegmentReader, field: Field) -> Result<Self> {
        segment.inverted_index(field).map(Dictionary::Index).map_err(index_error)
    }

    pub(super) fn term(&mut self, ordinal: u64) -> Option<Arc<str>> {
        let mut term = Vec::new();
        let found = match self {
            Dictionary::Index(index) => index.terms().ord_to_term(ordinal, &mut term),
            Dictionary::Column { column, pages, bytes } => {
                let (number, offset) = (ordinal as usize / PAGE, ordinal as usize % PAGE);
                let (column, page) = (column.as_ref()?, pages.get_mut(number)?);
                if page.is_empty() && *bytes < CACHE_BYTES_MAX {
                    let ordinals: Vec<u64> = ((number * PAGE) as u64..column.num_terms() as u64).take(PAGE).collect();
                    column.dictionary().sorted_ords_to_term_cb(&ordinals, |term| page.push(String::from_utf8_lossy(term).into())).ok()?;
                    *bytes += page.iter().map(|term| term.len() + TERM_BYTES).sum::<usize>();
                }
                if let Some(cached) = page.get(offset) {
                    return Some(Arc::clone(cached));
                }
                column.ord_to_bytes(ordinal, &mut term)
            }
        };
        found.ok()?.then(|| String::from_utf8_lossy(&term).into())
    }
}

/// The sorted pairs of document and term ordinal, for a field without doc values.
pub(super) struct Uninverted(Vec<(DocId, u32)>);

impl Uninverted {
    pub(super) fn of(shard: &ShardSearcher, segment: &SegmentReader, field: Field) -> Result<Arc<Self>> {
        let key = format!("uninverted field {}", field.field_id());
        shard.view(segment).derived.get(&key, |terms: &Self| size_of_val(terms.0.as_slice()), || Self::read(segment, field))
    }

    fn read(segment: &SegmentReader, field: Field) -> Result<Self> {
        let index = segment.inverted_index(field).map_err(index_error)?;
        let (mut terms, mut pairs) = (index.terms().stream()?, Vec::new());
        while terms.advance() {
            let mut postings = index.read_postings_from_terminfo(terms.value(), IndexRecordOption::Basic)?;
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
        self.0[first..].iter().take_while(move |(other, _)| *other == doc).map(|(_, ordinal)| u64::from(*ordinal))
    }
}
