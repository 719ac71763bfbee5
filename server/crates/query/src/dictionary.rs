//! Looks up terms by their ordinals. tantivy decodes a dictionary from the beginning of a block for
//! each ordinal, which takes as long as some hundred terms do in order.

use crate::index_error;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_index::columns::TextColumn;
use tantivy::schema::Field;
use tantivy::{InvertedIndexReader, SegmentReader};

/// The number of terms that are read together.
const PAGE: usize = 256;
/// The size limit of the term cache of one dictionary. Beyond it, each term is read on demand.
const CACHE_BYTES_MAX: usize = 64 << 20;
/// The memory of a cached term besides its text.
const TERM_BYTES: usize = 32;
/// The number of ordinals that [`each_term`] reads between two checks of the budget.
const SORTED_CHUNK: usize = 4_096;

/// Resolves term ordinals that come in any order.
pub(crate) enum Dictionary {
    Column {
        column: Option<TextColumn>,
        pages: Vec<Page>,
        bytes: usize,
    },
    Index(Arc<InvertedIndexReader>),
}

/// A page is read when a second term is asked of it, so that a few scattered terms cost no more
/// than themselves.
#[derive(Clone, Default)]
pub(crate) struct Page {
    was_asked: bool,
    terms: Vec<Arc<str>>,
}

impl Dictionary {
    pub(crate) fn of_column(column: Option<TextColumn>) -> Self {
        let pages = vec![
            Page::default();
            column
                .as_ref()
                .map_or(0, |column| column.num_terms().div_ceil(PAGE))
        ];
        Dictionary::Column {
            column,
            pages,
            bytes: 0,
        }
    }

    pub(crate) fn of_index(segment: &SegmentReader, field: Field) -> Result<Self> {
        segment
            .inverted_index(field)
            .map(Dictionary::Index)
            .map_err(index_error)
    }

    pub(crate) fn term(&mut self, ordinal: u64) -> Option<Arc<str>> {
        let mut term = Vec::new();
        let found = match self {
            Dictionary::Index(index) => index.terms().ord_to_term(ordinal, &mut term),
            Dictionary::Column {
                column,
                pages,
                bytes,
            } => {
                let number = ordinal as usize / PAGE;
                let offset = ordinal as usize % PAGE;
                let column = column.as_ref()?;
                let page = pages.get_mut(number)?;
                if page.terms.is_empty()
                    && std::mem::replace(&mut page.was_asked, true)
                    && *bytes < CACHE_BYTES_MAX
                {
                    let ordinals: Vec<u64> = ((number * PAGE) as u64..column.num_terms() as u64)
                        .take(PAGE)
                        .collect();
                    let keep = |term: &[u8]| page.terms.push(String::from_utf8_lossy(term).into());
                    column
                        .dictionary()
                        .sorted_ords_to_term_cb(&ordinals, keep)
                        .ok()?;
                    *bytes += page
                        .terms
                        .iter()
                        .map(|term| term.len() + TERM_BYTES)
                        .sum::<usize>();
                }
                if let Some(cached) = page.terms.get(offset) {
                    return Some(Arc::clone(cached));
                }
                column.ord_to_bytes(ordinal, &mut term)
            }
        };
        found.ok()?.then(|| String::from_utf8_lossy(&term).into())
    }
}

/// Calls `take` with each of some ascending ordinals and its term.
///
/// # Errors
/// The dictionary cannot be read.
pub(crate) fn each_term(
    column: &TextColumn,
    mut ordinals: impl Iterator<Item = u64>,
    take: &mut dyn FnMut(u64, &[u8]),
) -> Result<()> {
    loop {
        let chunk: Vec<u64> = ordinals.by_ref().take(SORTED_CHUNK).collect();
        if chunk.is_empty() {
            return Ok(());
        }
        budget::spend(chunk.len());
        let mut next = chunk.iter();
        column.dictionary().sorted_ords_to_term_cb(&chunk, |term| {
            next.next()
                .into_iter()
                .for_each(|ordinal| take(*ordinal, term))
        })?;
    }
}
