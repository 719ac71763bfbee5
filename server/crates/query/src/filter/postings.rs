//! The documents that have a term, from its postings.

use super::matcher::{Found, Matcher, NO_BLOCK, block_of, count};
use super::{Filter, SegmentContext};
use crate::term_lookups::term_info;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_index::columns::{BLOCK, BlockBits, set_bits};
use tandem_index::inverted::InvertedIndex;
use tantivy::postings::{BlockSegmentPostings, TermInfo};
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{DocId, Term};

/// The number of documents in a full block of postings. Only the last block can be partial.
const POSTINGS: usize = 128;

/// Seeking to a document costs as much as reading this many postings.
const POSTINGS_PER_SEEK: u64 = 8;

/// A term is rare if it is in at most one of this many documents.
const RARE: u32 = 64;

/// The rare terms of a disjunction are merged into one bitset if there are three, and one more for
/// each this many documents. In a large segment the bitset costs more than a search that ends
/// early.
const DOCUMENTS_PER_MERGED_TERM: usize = 1 << 16;

pub(super) struct Postings {
    index: Arc<InvertedIndex>,
    term: TermInfo,
    cursor: BlockSegmentPostings,
    /// Documents before this one have been skipped.
    start: DocId,
    /// Blocks that are known to have no posting. One follows them, or the end.
    gap: Range<usize>,
    /// With fewer candidates than this in a block, each is sought on its own.
    seeks_max: u32,
}

impl Postings {
    pub(super) fn open(leaf: SegmentContext<'_>, field: Field, term: TermInfo) -> Result<Postings> {
        let index = leaf.inverted_index(field)?;
        let cursor = index.read_block_postings_from_terminfo(&term, IndexRecordOption::Basic)?;
        let seeks_max = (u64::from(term.doc_freq) * BLOCK as u64
            / u64::from(leaf.segment.max_doc())
            / POSTINGS_PER_SEEK) as u32;
        Ok(Postings {
            index,
            term,
            cursor,
            start: 0,
            gap: 0..0,
            seeks_max,
        })
    }

    /// Seeks to the first document at or after `doc`, and returns its index in the loaded postings.
    fn seek(&mut self, doc: DocId) -> Result<usize> {
        if doc < self.start {
            self.index
                .reset_block_postings_from_terminfo(&self.term, &mut self.cursor)?;
        }
        let at = self.cursor.seek(doc);
        self.start = self
            .cursor
            .docs()
            .first()
            .map_or(doc, |first| doc.min(*first));
        Ok(at)
    }

    /// The documents of a block.
    pub(super) fn find(&mut self, block: usize) -> Result<BlockBits> {
        let mut bits = [0; BLOCK / 64];
        let first = u32::try_from(block * BLOCK).unwrap_or(DocId::MAX);
        let mut at = self.seek(first)?;
        let mut word = 0_u64;
        let mut word_index = 0;
        loop {
            let docs = self.cursor.docs();
            for doc in docs.get(at..).unwrap_or_default() {
                let position = doc.wrapping_sub(first) as usize;
                if position >= BLOCK {
                    self.gap = block + 1..block_of(*doc);
                    return Ok(bits);
                }
                // The word is built in a register, so that no posting waits for the store of the
                // one before.
                word = (word & u64::from(position / 64 == word_index).wrapping_neg())
                    | 1 << (position % 64);
                word_index = position / 64;
                bits[word_index] = word;
            }
            match docs.last() {
                Some(last) if docs.len() == POSTINGS => self.start = last + 1,
                _ => {
                    self.gap = block + 1..NO_BLOCK;
                    return Ok(bits);
                }
            }
            self.cursor.advance();
            at = 0;
        }
    }
}

/// Returns the documents that have any of the terms.
pub(super) fn of_any(terms: &[Term], leaf: SegmentContext<'_>) -> Result<Found> {
    let mut blocks = vec![[0; BLOCK / 64]; (leaf.segment.max_doc() as usize).div_ceil(BLOCK)];
    let words = blocks.as_flattened_mut();
    for terms in terms.chunk_by(|a, b| a.field() == b.field()) {
        let index = leaf.inverted_index(terms[0].field())?;
        for term in terms {
            budget::spend(16);
            if let Some(mut postings) = index.read_block_postings(term, IndexRecordOption::Basic)? {
                set_all(&mut postings, words);
            }
        }
    }
    Ok(Found::new(blocks))
}

/// Returns the documents that have any of the terms with these entries.
pub(super) fn of_entries(
    index: &InvertedIndex,
    entries: &[TermInfo],
    documents: u32,
) -> Result<Found> {
    let mut blocks = vec![[0; BLOCK / 64]; (documents as usize).div_ceil(BLOCK)];
    for entry in entries {
        set_all(
            &mut index.read_block_postings_from_terminfo(entry, IndexRecordOption::Basic)?,
            blocks.as_flattened_mut(),
        );
    }
    Ok(Found::new(blocks))
}

fn set_all(postings: &mut BlockSegmentPostings, words: &mut [u64]) {
    while !postings.docs().is_empty() {
        budget::tick();
        postings
            .docs()
            .iter()
            .for_each(|doc| words[*doc as usize / 64] |= 1 << (doc % 64));
        postings.advance();
    }
}

/// Returns the matches of the rare terms of a disjunction, and its other parts. A fuzzy word has
/// dozens of rare terms, and asking each about each block costs more than reading them all.
pub(super) fn merge_rare_terms<'f>(
    parts: &'f [Filter],
    leaf: SegmentContext<'_>,
) -> Result<(Option<Found>, Vec<&'f Filter>)> {
    let documents = leaf.segment.max_doc();
    let terms_min = 3 + documents as usize / DOCUMENTS_PER_MERGED_TERM;
    if parts.len() < terms_min {
        return Ok((None, parts.iter().collect()));
    }
    let mut rare = Vec::new();
    let mut others = Vec::new();
    for part in parts {
        budget::spend(16);
        match part {
            Filter::Term(term) => match term_info(leaf, term)? {
                Some(info) if info.doc_freq <= documents / RARE => {
                    rare.push((part, term.field(), info))
                }
                Some(_) => others.push(part),
                None => {}
            },
            _ => others.push(part),
        }
    }
    if rare.len() < terms_min {
        others.extend(rare.into_iter().map(|(part, ..)| part));
        return Ok((None, others));
    }
    let mut blocks = vec![[0; BLOCK / 64]; (documents as usize).div_ceil(BLOCK)];
    for (_, field, info) in rare {
        let index = leaf.inverted_index(field)?;
        set_all(
            &mut index.read_block_postings_from_terminfo(&info, IndexRecordOption::Basic)?,
            blocks.as_flattened_mut(),
        );
    }
    Ok((Some(Found::new(blocks)), others))
}

impl Matcher for Postings {
    fn keep(&mut self, block: usize, bits: &mut BlockBits) -> Result<()> {
        if self.gap.contains(&block) {
            bits.fill(0);
        } else if self.seeks_max > 1 && bits[0] != u64::MAX && count(bits) < self.seeks_max {
            let candidates = std::mem::take(bits);
            for position in set_bits(&candidates) {
                let doc = (block * BLOCK + position) as DocId;
                let at = self.seek(doc)?;
                bits[position / 64] |= u64::from(self.cursor.doc(at) == doc) << (position % 64);
            }
        } else {
            let found = self.find(block)?;
            bits.iter_mut()
                .zip(found)
                .for_each(|(bits, found)| *bits &= found);
        }
        Ok(())
    }

    fn next(&mut self, block: usize) -> usize {
        if self.gap.contains(&block) || (block > 0 && block == self.gap.end) {
            return self.gap.end;
        }
        let Ok(first) = u32::try_from(block * BLOCK) else {
            return NO_BLOCK;
        };
        match self.seek(first) {
            Ok(at) => {
                self.gap = block..block_of(self.cursor.doc(at));
                self.gap.end
            }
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
