//! The doc values that describe the last operation on each document: its sequence number, op term
//! and version.
//!
//! Writes and copies rest on them, and no store voids those results. So each function here checks
//! for damage itself.

use super::{ShardSearcher, failed};
use crate::columns::{BLOCK, NumberColumn, set_bits};
use std::ops::RangeInclusive;
use std::sync::Arc;
use tandem_common::{Error, PrimaryTerm, Result, SeqNo};
use tantivy::schema::Field;
use tantivy::{DocAddress, DocId, u64_to_i64};

/// The address of a document and the metadata of its last operation.
#[derive(Clone, Copy, Debug)]
pub struct Found {
    /// Where the document is.
    pub address: DocAddress,
    /// The sequence number of its last operation.
    pub seq_no: SeqNo,
    /// The op term of that operation.
    pub op_term: PrimaryTerm,
    /// Its version.
    pub version: i64,
}

fn incomplete() -> Error {
    Error::Corrupt {
        reason: "a document has no sequence number".into(),
    }
}

impl ShardSearcher {
    /// Returns the column of one of the three fields in the segment with this ordinal.
    fn operation_column(&self, ord: u32, field: Field) -> Result<Arc<NumberColumn>> {
        self.views[ord as usize]
            .numbers_named(self.searcher.segment_reader(ord), self.name(field))?
            .ok_or_else(incomplete)
    }

    /// Returns the last operation on a document that is not a nested one. Blocks if the pages are
    /// not in memory.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn found_at(&self, address: DocAddress) -> Result<Found> {
        let column = |field: Field| self.operation_column(address.segment_ord, field);
        let columns = [
            column(self.schema.seq_no())?,
            column(self.schema.op_term())?,
            column(self.schema.version())?,
        ];
        let values = columns
            .each_ref()
            .map(|column| column.first(address.doc_id));
        columns[0].check_store().map_err(failed)?;
        let [Some(seq_no), Some(op_term), Some(version)] = values else {
            return Err(incomplete());
        };
        Ok(Found {
            address,
            seq_no: SeqNo(u64_to_i64(seq_no)),
            op_term: PrimaryTerm(op_term),
            version: u64_to_i64(version),
        })
    }

    /// Returns the number of live documents, without the nested ones.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn count_live(&self) -> Result<u64> {
        let mut count = 0;
        for (ord, segment) in (0..).zip(self.searcher.segment_readers()) {
            // Nested documents have no version of their own.
            let versions = self.operation_column(ord, self.schema.version())?;
            count += match versions.documents() == segment.max_doc() {
                true => u64::from(segment.num_docs()),
                false => segment
                    .doc_ids_alive()
                    .filter(|doc| versions.count(*doc) > 0)
                    .count() as u64,
            };
        }
        Ok(count)
    }

    /// Returns a version that no document exceeds.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn highest_version(&self) -> Result<i64> {
        (0..self.views.len() as u32).try_fold(0, |highest: i64, ord| {
            Ok(highest.max(u64_to_i64(
                self.operation_column(ord, self.schema.version())?.most(),
            )))
        })
    }

    /// Returns the first document of each block of documents in all segments.
    pub fn blocks(&self) -> impl Iterator<Item = DocAddress> + use<> {
        let sizes: Vec<DocId> = self
            .searcher
            .segment_readers()
            .iter()
            .map(|segment| segment.max_doc())
            .collect();
        (0..).zip(sizes).flat_map(|(ord, max_doc)| {
            (0..max_doc)
                .step_by(BLOCK)
                .map(move |doc| DocAddress::new(ord, doc))
        })
    }

    /// Visits the live documents, without the nested ones, in one of [`Self::blocks`] whose
    /// sequence numbers are in `range`. Blocks if the pages are not in memory.
    ///
    /// # Errors
    /// The index cannot be read; an error of `visit`.
    pub fn visit_live_in(
        &self,
        first: DocAddress,
        range: &RangeInclusive<SeqNo>,
        mut visit: impl FnMut(SeqNo, DocAddress) -> Result<()>,
    ) -> Result<()> {
        let column = self.operation_column(first.segment_ord, self.schema.seq_no())?;
        let block = first.doc_id as usize / BLOCK;
        let overlaps = |(least, most): (u64, u64)| {
            u64_to_i64(least) <= range.end().0 && u64_to_i64(most) >= range.start().0
        };
        let mut seq_nos = [0; BLOCK];
        let mut numbered = None;
        if column.document_bounds(block).0.is_some_and(overlaps) {
            numbered = Some(column.read_documents(block, &mut seq_nos));
        }
        column.check_store().map_err(failed)?;
        let Some(numbered) = numbered else {
            return Ok(());
        };

        // Nested documents have no version of their own.
        let segment = self.searcher.segment_reader(first.segment_ord);
        let versions = self.operation_column(first.segment_ord, self.schema.version())?;
        for at in set_bits(&versions.present(block)) {
            let doc = first.doc_id + at as DocId;
            if segment.is_deleted(doc) {
                continue;
            }
            if numbered[at / 64] >> (at % 64) & 1 == 0 {
                return Err(incomplete());
            }
            let seq_no = SeqNo(u64_to_i64(seq_nos[at]));
            if range.contains(&seq_no) {
                visit(seq_no, DocAddress::new(first.segment_ord, doc))?;
            }
        }
        Ok(())
    }

    /// As [`Self::visit_live_in`], in all blocks.
    ///
    /// # Errors
    /// The index cannot be read; an error of `visit`.
    pub fn visit_live(
        &self,
        range: RangeInclusive<SeqNo>,
        mut visit: impl FnMut(SeqNo, DocAddress) -> Result<()>,
    ) -> Result<()> {
        self.blocks()
            .try_for_each(|first| self.visit_live_in(first, &range, &mut visit))
    }
}
