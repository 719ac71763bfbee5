//! Reads the *origins* of documents: their sequence numbers on a leader whose follower numbers its
//! operations itself.

use super::{ShardSearcher, failed};
use crate::schema::ORIGIN;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use tandem_common::Result;
use tantivy::schema::IndexRecordOption;
use tantivy::{DocAddress, DocSet as _, TERMINATED};

/// A live document that has an origin.
#[derive(Clone, Copy, Debug)]
pub struct Origin {
    /// Its sequence number on the leader.
    pub seq_no: i64,
    address: DocAddress,
}

impl ShardSearcher {
    /// Visits the live documents whose origin is in `range`, in no particular order. Blocking.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn visit_origins(
        &self,
        range: &RangeInclusive<i64>,
        visit: &mut dyn FnMut(Origin),
    ) -> Result<()> {
        for (ordinal, segment) in (0..).zip(self.searcher.segment_readers()) {
            let Some(column) = segment
                .fast_fields()
                .column_opt::<i64>(ORIGIN)
                .map_err(failed)?
            else {
                continue;
            };
            if column.max_value() < *range.start() || column.min_value() > *range.end() {
                continue;
            }
            for doc in (0..segment.max_doc()).filter(|doc| !segment.is_deleted(*doc)) {
                if let Some(seq_no) = column.first(doc).filter(|seq_no| range.contains(seq_no)) {
                    visit(Origin {
                        seq_no,
                        address: DocAddress::new(ordinal, doc),
                    });
                }
            }
        }
        Ok(())
    }

    /// Returns the origin of a document, if it has one. Blocking.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn origin_at(&self, address: DocAddress) -> Result<Option<i64>> {
        let column = self
            .searcher
            .segment_reader(address.segment_ord)
            .fast_fields()
            .column_opt::<i64>(ORIGIN)
            .map_err(failed)?;
        Ok(column.and_then(|column| column.first(address.doc_id)))
    }

    /// Returns the id of a document that [`Self::visit_origins`] found. Blocking.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn id_at(&self, origin: Origin) -> Result<String> {
        self.stored_with_vectors(origin.address, &|_| false)?
            .take_text(self.schema.id())
            .ok_or_else(|| failed("a document has no id"))
    }

    /// Counts the live documents that name each field in `_ignored`. Blocking.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn ignored_counts(&self) -> Result<BTreeMap<String, u64>> {
        let mut counts = BTreeMap::new();
        for segment in self.searcher.segment_readers() {
            let ignored = segment
                .inverted_index(self.schema.ignored())
                .map_err(failed)?;
            let mut terms = ignored.terms().stream().map_err(failed)?;
            while let Some((field, info)) = terms.next() {
                let mut postings = ignored
                    .read_postings_from_terminfo(info, IndexRecordOption::Basic)
                    .map_err(failed)?;
                let count: &mut u64 = counts
                    .entry(String::from_utf8_lossy(field).into_owned())
                    .or_default();
                while postings.doc() != TERMINATED {
                    *count += u64::from(!segment.is_deleted(postings.doc()));
                    postings.advance();
                }
            }
        }
        counts.retain(|_, count| *count > 0);
        Ok(counts)
    }
}
