//! The matches of a tantivy scorer among few candidates.

use super::matcher::{Matcher, block_of, scan};
use crate::index_error;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_index::columns::{BLOCK, BlockBits, set_bits};
use tantivy::query::{Scorer, Weight};
use tantivy::{DocId, SegmentReader};

/// Seeks the scorer from candidate to candidate.
pub(super) struct Probed<'s> {
    weight: Arc<dyn Weight>,
    segment: &'s SegmentReader,
    scorer: Box<dyn Scorer>,
    most: u32,
    /// The scorer has passed no match of this block or a later one.
    next_block: usize,
    /// A scorer cannot go back. Once an earlier block is requested, this takes over.
    scanned: Option<Box<dyn Matcher>>,
}

impl<'s> Probed<'s> {
    pub(super) fn open(weight: &Arc<dyn Weight>, segment: &'s SegmentReader) -> Result<Self> {
        let scorer = weight.scorer(segment, 1.0).map_err(index_error)?;
        // The size hint is an estimate, and may be 0 even if there are matches.
        let most = scorer.size_hint().max(1);
        Ok(Probed {
            weight: Arc::clone(weight),
            segment,
            scorer,
            most,
            next_block: 0,
            scanned: None,
        })
    }
}

impl Matcher for Probed<'_> {
    fn keep(&mut self, block: usize, bits: &mut BlockBits) -> Result<()> {
        if block < self.next_block && self.scanned.is_none() {
            self.scanned = Some(scan(&*self.weight, self.segment)?);
        }
        if let Some(scanned) = &mut self.scanned {
            return scanned.keep(block, bits);
        }
        self.next_block = block + 1;
        let candidates = std::mem::take(bits);
        let mut reached = self.scorer.doc();
        if block_of(reached) > block {
            return Ok(());
        }
        for at in set_bits(&candidates) {
            let doc = (block * BLOCK + at) as DocId;
            if reached < doc {
                budget::tick();
                reached = if reached + 1 == doc {
                    self.scorer.advance()
                } else {
                    self.scorer.seek(doc)
                };
            }
            bits[at / 64] |= u64::from(reached == doc) << (at % 64);
        }
        Ok(())
    }

    fn next(&mut self, block: usize) -> usize {
        match &mut self.scanned {
            Some(scanned) => scanned.next(block),
            None if block < self.next_block => block,
            None => block.max(block_of(self.scorer.doc())),
        }
    }

    fn most(&self) -> u32 {
        self.most
    }
}
