//! The documents of a window that may still be competitive.

use super::{WINDOW, slot};
use crate::filter::Matches;
use tandem_common::Result;
use tandem_index::columns::BLOCK;
use tantivy::DocId;

/// A set of documents that is both a sorted list and a lookup table.
pub(super) struct Candidates {
    docs: Vec<DocId>,
    members: Box<[bool; WINDOW]>,
}

impl Default for Candidates {
    fn default() -> Self {
        Candidates {
            docs: Vec::new(),
            members: Box::new([false; WINDOW]),
        }
    }
}

impl Candidates {
    pub(super) fn docs(&self) -> &[DocId] {
        &self.docs
    }

    /// `doc` must be in the window.
    #[inline]
    pub(super) fn contains(&self, doc: DocId) -> bool {
        self.members[slot(doc)]
    }

    /// Adds a document that follows all others.
    #[inline]
    pub(super) fn push(&mut self, doc: DocId) {
        self.docs.push(doc);
        self.members[slot(doc)] = true;
    }

    /// Adds the documents of a bitset that starts at `first`.
    pub(super) fn push_bits(&mut self, first: DocId, bits: &[u64]) {
        for (number, word) in bits.iter().enumerate() {
            let mut rest = *word;
            while rest != 0 {
                self.push(first + number as DocId * 64 + rest.trailing_zeros());
                rest &= rest - 1;
            }
        }
    }

    pub(super) fn clear(&mut self) {
        for doc in self.docs.drain(..) {
            self.members[slot(doc)] = false;
        }
    }

    /// Does not branch on `keeps`, which would be mispredicted.
    #[inline]
    pub(super) fn retain(&mut self, keeps: impl Fn(DocId) -> bool) {
        let docs = self.docs.as_mut_slice();
        let members = &mut *self.members;
        let mut kept = 0;
        for at in 0..docs.len() {
            let doc = docs[at];
            let is_kept = keeps(doc);
            members[slot(doc)] = is_kept;
            docs[kept] = doc;
            kept += usize::from(is_kept);
        }
        self.docs.truncate(kept);
    }

    /// Returns those that are among `matches`, as a bitset of the window.
    pub(super) fn among(&self, matches: &mut Matches<'_>) -> Result<WindowBits> {
        let mut found = WindowBits::default();
        for docs in self
            .docs
            .chunk_by(|one, next| *one as usize / BLOCK == *next as usize / BLOCK)
        {
            let mut bits = [0_u64; BLOCK / 64];
            for doc in docs {
                bits[*doc as usize % BLOCK / 64] |= 1 << (doc % 64);
            }
            found.0[slot(docs[0]) / BLOCK] = matches.among(docs[0] as usize / BLOCK, bits)?;
        }
        Ok(found)
    }
}

/// One bit for each document of a window.
#[derive(Default)]
pub(super) struct WindowBits([[u64; BLOCK / 64]; WINDOW / BLOCK]);

impl WindowBits {
    #[inline]
    pub(super) fn insert(&mut self, doc: DocId) {
        self.0.as_flattened_mut()[slot(doc) / 64] |= 1 << (doc % 64);
    }

    #[inline]
    pub(super) fn contains(&self, doc: DocId) -> bool {
        self.words()[slot(doc) / 64] >> (doc % 64) & 1 == 1
    }

    #[inline]
    pub(super) fn words(&self) -> &[u64] {
        self.0.as_flattened()
    }
}
