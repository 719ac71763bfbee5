//! Merges the dictionaries of a column of strings.

use super::columns::live_values;
use super::heads::Heads;
use std::io::{self, Write};
use tantivy::SegmentReader;
use tantivy::columnar::{BytesColumn, Streamer};
use tantivy_sstable::{SSTable as _, VoidSSTable};

/// The terms of a source.
struct SourceTerms<'c> {
    stream: Streamer<'c>,
    /// For each term, whether a live document has it. `None` if no document is deleted.
    is_used: Option<Vec<bool>>,
}

impl<'c> SourceTerms<'c> {
    fn open(column: Option<&'c BytesColumn>, source: &SegmentReader) -> io::Result<Self> {
        let Some(column) = column else {
            return Ok(SourceTerms {
                stream: Streamer::empty(),
                is_used: None,
            });
        };
        let is_used = source.has_deletes().then(|| {
            let mut is_used = vec![false; column.num_terms()];
            live_values(column.ords(), source)
                .flatten()
                .for_each(|ordinal| is_used[ordinal as usize] = true);
            is_used
        });
        Ok(SourceTerms {
            stream: column.dictionary().stream()?,
            is_used,
        })
    }

    /// Moves to the next term of a live document, and returns whether there is one.
    fn advance(&mut self) -> bool {
        while self.stream.advance() {
            if self
                .is_used
                .as_ref()
                .is_none_or(|is_used| is_used[self.stream.term_ord() as usize])
            {
                return true;
            }
        }
        false
    }
}

/// Writes the terms of the live documents. Returns for each source the new ordinals of its terms.
pub(super) fn merge(
    sources: &[SegmentReader],
    columns: &[Option<BytesColumn>],
    to: &mut impl Write,
) -> io::Result<Vec<Vec<u32>>> {
    let opened = columns
        .iter()
        .zip(sources)
        .map(|(column, source)| SourceTerms::open(column.as_ref(), source));
    let mut terms = opened.collect::<io::Result<Vec<_>>>()?;
    let mut new_ordinals: Vec<Vec<u32>> = columns
        .iter()
        .map(|column| vec![0; column.as_ref().map_or(0, BytesColumn::num_terms)])
        .collect();

    let mut heads = Heads::default();
    let mut equal: Vec<usize> = (0..sources.len()).collect();
    let mut dictionary = VoidSSTable::writer(to);
    for ordinal in 0..=u32::MAX {
        for source in equal.drain(..) {
            if terms[source].advance() {
                heads.insert(source, |source| terms[source].stream.key());
            }
        }
        let Some(term) = heads.take_least(&mut equal, |source| terms[source].stream.key()) else {
            break;
        };
        dictionary.insert(term, &())?;
        for source in &equal {
            new_ordinals[*source][terms[*source].stream.term_ord() as usize] = ordinal;
        }
    }
    dictionary.finish()?;
    Ok(new_ordinals)
}
