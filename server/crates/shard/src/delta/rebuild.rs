//! Indexes the shared documents of a copy again, when the next generation needs another schema and
//! so cannot link the present segments.

use super::source::document_at;
use super::{ANSWER_BYTES, DeltaDocument, SeqNoSet};
use tandem_common::{Error, Result, SeqNo};
use tandem_index::searcher::ShardSearcher;
use tantivy::DocAddress;

/// The documents that remain to be indexed again.
pub(super) struct Rebuild {
    /// Their operations, and those of the documents that are done.
    pub(super) kept: SeqNoSet,
    next: DocAddress,
}

impl Rebuild {
    pub(super) fn new() -> Self {
        Self {
            kept: SeqNoSet::default(),
            next: DocAddress::new(0, 0),
        }
    }

    /// Returns the next documents in the order of the segments, each with its origin; none at the
    /// end. Blocking.
    pub(super) fn next_batch(
        &mut self,
        present: &ShardSearcher,
    ) -> Result<Vec<(DeltaDocument, Option<i64>)>> {
        let mut batch = Vec::new();
        let mut bytes = 0;
        while let Some(segment) = present
            .searcher
            .segment_readers()
            .get(self.next.segment_ord as usize)
        {
            let column = |field| {
                let column = segment.fast_fields().i64(present.name(field));
                column.map_err(|error| Error::internal(format!("cannot read the index: {error}")))
            };
            let seq_nos = column(present.schema.seq_no())?;
            let versions = column(present.schema.version())?;
            while self.next.doc_id < segment.max_doc() {
                if bytes >= ANSWER_BYTES {
                    return Ok(batch);
                }
                let address = self.next;
                self.next.doc_id += 1;
                // Nested documents have no version of their own.
                let is_live_root =
                    !segment.is_deleted(address.doc_id) && versions.first(address.doc_id).is_some();
                if let Some(seq_no) = seq_nos
                    .first(address.doc_id)
                    .map(SeqNo)
                    .filter(|seq_no| is_live_root && self.kept.contains(*seq_no))
                {
                    let document = document_at(present, seq_no, address)?;
                    bytes += document.bytes();
                    batch.push((document, present.origin_at(address)?));
                }
            }
            self.next = DocAddress::new(self.next.segment_ord + 1, 0);
        }
        Ok(batch)
    }
}
