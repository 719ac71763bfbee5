//! The documents that have a term, from its postings.

use super::matcher::{Matcher, NO_BLOCK, block_of};
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::columns::{BLOCK, BlockBits};
use tantivy::postings::{BlockSegmentPostings, TermInfo};
use tantivy::schema::IndexRecordOption;
use tantivy::{DocId, InvertedIndexReader};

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
                let place = (doc - first) as usize;
                match bits.get_mut(place / 64) {
                    Some(word) => *word |= 1 << (place % 64),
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
