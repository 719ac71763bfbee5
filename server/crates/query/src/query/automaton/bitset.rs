//! Iterates over the matches of a pattern in one segment.

use std::sync::Arc;
use tandem_index::columns::CachedMatches;
use tantivy::{DocId, DocSet, TERMINATED};

/// Unlike tantivy's `BitSetDocSet`, it shares its bits.
pub(super) struct SharedBitSet {
    matches: Arc<CachedMatches>,
    doc: DocId,
}

impl SharedBitSet {
    pub(super) fn new(matches: Arc<CachedMatches>) -> Self {
        SharedBitSet {
            doc: first_from(&matches, 0),
            matches,
        }
    }
}

fn first_from(matches: &CachedMatches, target: DocId) -> DocId {
    let mut mask = u64::MAX << (target % 64);
    for (at, word) in matches
        .blocks
        .as_flattened()
        .iter()
        .enumerate()
        .skip(target as usize / 64)
    {
        if word & mask != 0 {
            return at as DocId * 64 + (word & mask).trailing_zeros();
        }
        mask = u64::MAX;
    }
    TERMINATED
}

impl DocSet for SharedBitSet {
    fn advance(&mut self) -> DocId {
        self.seek(self.doc + 1)
    }

    fn seek(&mut self, target: DocId) -> DocId {
        if target > self.doc {
            self.doc = first_from(&self.matches, target);
        }
        self.doc
    }

    fn doc(&self) -> DocId {
        self.doc
    }

    fn size_hint(&self) -> u32 {
        self.matches.count
    }
}
