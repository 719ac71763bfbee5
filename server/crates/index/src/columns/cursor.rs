//! Reads the first value of one document after the other, and decodes whole blocks where most
//! documents are read.

use super::numbers::{BlockBits, NumberColumn};
use super::packed::BLOCK;
use std::sync::Arc;
use tantivy::DocId;

/// A block is decoded if there were this many reads in the block before it.
const DENSE_READS: u32 = 64;

/// A reader of [`NumberColumn::first`] that is fastest in the order of the documents.
pub struct FirstValues {
    column: Arc<NumberColumn>,
    /// The block of the last read, and the reads in it.
    block: usize,
    reads: u32,
    /// The documents of that block that have a value, if it is decoded.
    present: Option<BlockBits>,
    values: Option<Box<[u64; BLOCK]>>,
}

impl FirstValues {
    /// Begins to read a column.
    pub fn new(column: Arc<NumberColumn>) -> Self {
        FirstValues {
            column,
            block: 0,
            reads: 0,
            present: None,
            values: None,
        }
    }

    /// The column that is read.
    pub fn column(&self) -> &NumberColumn {
        &self.column
    }

    /// Returns the first value of a document.
    #[inline]
    pub fn get(&mut self, doc: DocId) -> Option<u64> {
        let block = doc as usize / BLOCK;
        let at = doc as usize % BLOCK;
        if block != self.block {
            self.enter(block);
        }
        self.reads = self.reads.saturating_add(1);
        match (&self.present, &self.values) {
            (Some(present), Some(values)) => {
                (present[at / 64] >> (at % 64) & 1 == 1).then_some(values[at])
            }
            _ => self.column.first(doc),
        }
    }

    #[cold]
    fn enter(&mut self, block: usize) {
        let is_dense = self.reads >= DENSE_READS;
        self.present = is_dense.then(|| {
            self.column.read_documents(
                block,
                self.values.get_or_insert_with(|| Box::new([0; BLOCK])),
            )
        });
        (self.block, self.reads) = (block, 0);
    }
}
