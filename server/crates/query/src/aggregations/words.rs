//! Fielddata: the terms of each document in a field without doc values, uninverted from the
//! postings of a segment.

use super::memory::Memory;
use super::reading::Read;
use crate::sort::keys::index_error;
use std::sync::Arc;
use tandem_common::Result;
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{DocId, DocSet, InvertedIndexReader, SegmentReader, TERMINATED};

/// The term ordinals of each document in one segment.
pub(super) struct Words {
    index: Arc<InvertedIndexReader>,
    /// Where the ordinals of each document start, followed by the end of the last.
    starts: Vec<u32>,
    terms: Vec<u32>,
}

impl Words {
    /// # Errors
    /// The index cannot be read, or the memory limit is exceeded.
    pub(super) fn read(segment: &SegmentReader, field: Field, memory: &Memory) -> Result<Words> {
        let index = segment.inverted_index(field).map_err(index_error)?;
        let documents = segment.max_doc() as usize;
        memory.take((documents + 1) * size_of::<u32>())?;
        // The first pass counts the terms of each document, and the second fills them in.
        let mut starts = vec![0_u32; documents + 1];
        each(&index, &mut |doc, _| {
            if let Some(count) = starts.get_mut(doc as usize + 1) {
                *count += 1;
            }
        })?;
        let mut sum = 0;
        for start in &mut starts {
            sum += *start;
            *start = sum;
        }
        memory.take(sum as usize * size_of::<u32>())?;
        let mut terms = vec![0_u32; sum as usize];
        let mut next = starts.clone();
        each(&index, &mut |doc, term| {
            if let Some(at) = next.get_mut(doc as usize) {
                if let Some(slot) = terms.get_mut(*at as usize) {
                    *slot = term;
                }
                *at += 1;
            }
        })?;
        Ok(Words {
            index,
            starts,
            terms,
        })
    }

    /// Reads the term ordinals of the documents, in order.
    pub(super) fn of(&self, docs: &[DocId], read: &mut Read<u64>) {
        read.at.clear();
        read.values.clear();
        for (at, doc) in (0..).zip(docs) {
            let start = |doc: DocId| {
                self.starts
                    .get(doc as usize)
                    .map_or(self.terms.len(), |start| *start as usize)
            };
            for term in self
                .terms
                .get(start(*doc)..start(*doc + 1))
                .unwrap_or_default()
            {
                read.at.push(at);
                read.values.push(u64::from(*term));
            }
        }
    }

    /// How many terms there are.
    pub(super) fn count(&self) -> usize {
        self.index.terms().num_terms()
    }

    /// Returns the term with an ordinal.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(super) fn text(&self, position: u64) -> Result<String> {
        let mut bytes = Vec::new();
        self.index.terms().ord_to_term(position, &mut bytes)?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }
}

/// Calls `take` with every pair of a document and a term ordinal, term by term.
fn each(index: &InvertedIndexReader, take: &mut dyn FnMut(DocId, u32)) -> Result<()> {
    let mut stream = index.terms().stream()?;
    while stream.advance() {
        let position = u32::try_from(stream.term_ord()).unwrap_or(u32::MAX);
        let mut postings =
            index.read_postings_from_terminfo(stream.value(), IndexRecordOption::Basic)?;
        while postings.doc() != TERMINATED {
            take(postings.doc(), position);
            postings.advance();
        }
    }
    Ok(())
}
