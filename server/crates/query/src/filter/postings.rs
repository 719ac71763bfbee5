//! The documents that have a term, from its postings.

use super::matcher::{Found, Matcher, NO_BLOCK, block_of};
use crate::index_error;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_index::columns::{BLOCK, BlockBits};
use tantivy::postings::{BlockSegmentPostings, TermInfo};
use tantivy::schema::IndexRecordOption;
use tantivy::{DocId, InvertedIndexReader, SegmentReader, Term};

/// The number of documents in a full block of postings. Only the last block can be partial.
const POSTINGS: usize = 128;

pub(super) struct Postings {
    index: Arc<InvertedIndexReader>,
    term: TermInfo,
    cursor: BlockSegmentPostings,
    /// Documents before this one have been skipped.
    start: DocId,
}

impl Postings {
    pub(super) fn open(index: Arc<InvertedIndexReader>, term: TermInfo) -> Result<Postings> {
        let cursor = index.read_block_postings_from_terminfo(&term, IndexRecordOption::Basic)?;
        Ok(Postings { index, term, cursor, start: 0 })
    }

    /// Seeks to the first document at or after `doc`, and returns its index in the loaded postings.
    fn seek(&mut self, doc: DocId) -> Result<usize> {
        if doc < self.start {
            self.index.reset_block_postings_from_terminfo(&self.term, &mut self.cursor)?;
        }
        let at = self.cursor.seek(doc);
        self.start = self.cursor.docs().first().map_or(doc, |first| doc.min(*first));
        Ok(at)
    }

    /// The documents of a block.
    pub(super) fn find(&mut self, block: usize) -> Result<BlockBits> {
        let mut bits = [0; BLOCK / 64];
        let first = u32::try_from(block * BLOCK).unwrap_or(DocId::MAX);
        let mut at = self.seek(first)?;
        loop {
            let docs = self.cursor.docs();
            for doc in docs.get(at..).unwrap_or_default() {
                let position = (doc - first) as usize;
                match bits.get_mut(position / 64) {
                    Some(word) => *word |= 1 << (position % 64),
                    None => return Ok(bits),
                }
            }
            match docs.last() {
                Some(last) if docs.len() == POSTINGS => self.start = last + 1,
                _ => return Ok(bits),
            }
            self.cursor.advance();
            at = 0;
        }
    }
}

/// Returns the documents that have any of the terms.
pub(super) fn of_any(terms: &[Term], segment: &SegmentReader) -> Result<Found> {
    let mut blocks = vec![[0; BLOCK / 64]; (segment.max_doc() as usize).div_ceil(BLOCK)];
    let words = blocks.as_flattened_mut();
    for terms in terms.chunk_by(|a, b| a.field() == b.field()) {
        let index = segment.inverted_index(terms[0].field()).map_err(index_error)?;
        for term in terms {
            budget::spend(16);
            let Some(mut postings) = index.read_block_postings(term, IndexRecordOption::Basic)? else { continue };
            while !postings.docs().is_empty() {
                budget::tick();
                postings.docs().iter().for_each(|doc| words[*doc as usize / 64] |= 1 << (doc % 64));
                postings.advance();
            }
        }
    }
    Ok(Found::new(blocks))
}

impl Matcher for Postings {
    fn keep(&mut self, block: usize, bits: &mut BlockBits) -> Result<()> {
        let found = self.find(block)?;
        bits.iter_mut().zip(found).for_each(|(bits, found)| *bits &= found);
        Ok(())
    }

    fn next(&mut self, block: usize) -> usize {
        let Ok(first) = u32::try_from(block * BLOCK) else { return NO_BLOCK };
        match self.seek(first) {
            Ok(at) => block_of(self.cursor.doc(at)),
            // The error is reported when the block is read.
            Err(_) => block,
        }
    }

    fn most(&self) -> u32 {
        self.term.doc_freq
    }

    fn least(&self) -> u32 {
        self.term.doc_freq
    }
}
