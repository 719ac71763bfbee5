//! The values of a field of numbers or addresses in the open segment.
//!
//! They are only appended to a list. That list is the column, and sorting it once gives the
//! postings, so no value is looked up.

use super::columns::Columns;
use super::postings::{Groups, InvertedField, InvertedFiles, Occurrence};
use std::io;
use tantivy::DocId;
use tantivy::schema::{Field, FieldEntry, IndexRecordOption};

/// Numbers are sorted by counting if their range is at most this many times their count.
const COUNTED_RANGE_FACTOR: u64 = 4;

/// Values in the order of their documents.
#[derive(Default)]
pub(super) struct Numbers<T> {
    values: Vec<T>,
    /// The document of each value. Empty for as long as every document has had exactly one.
    docs: Vec<DocId>,
}

impl<T: Copy + Ord> Numbers<T> {
    /// Doc ids must not decrease.
    pub(super) fn add(&mut self, doc: DocId, value: T) {
        if !self.docs.is_empty() || doc as usize != self.values.len() {
            self.list_docs();
            self.docs.push(doc);
        }
        self.values.push(value);
    }

    fn list_docs(&mut self) {
        if self.docs.is_empty() {
            self.docs.extend(0..self.values.len() as DocId);
        }
    }

    /// Returns the memory usage in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.values.capacity() * size_of::<T>() + self.docs.capacity() * size_of::<DocId>()
    }

    fn occurrences(&self) -> impl Iterator<Item = (T, Occurrence)> + Clone {
        self.values.iter().zip(&self.docs).map(|(value, doc)| {
            (
                *value,
                Occurrence {
                    doc: *doc,
                    position: 0,
                },
            )
        })
    }

    /// Writes the postings by comparing the values. `term` must keep their order.
    fn write_compared<const LENGTH: usize>(
        &self,
        to: &mut InvertedField<'_>,
        term: impl Fn(T) -> [u8; LENGTH],
    ) -> io::Result<()> {
        let mut sorted: Vec<(T, Occurrence)> = self.occurrences().collect();
        sorted.sort_by_key(|(value, _)| *value);
        let mut occurrences = Vec::new();
        for equal in sorted.chunk_by(|(one, _), (next, _)| one == next) {
            occurrences.clear();
            occurrences.extend(equal.iter().map(|(_, occurrence)| *occurrence));
            to.add(&term(equal[0].0), &occurrences)?;
        }
        Ok(())
    }

    /// Begins the postings of the field, if it has any.
    fn begin<'f>(
        &self,
        field: Field,
        entry: &FieldEntry,
        files: &'f mut InvertedFiles,
    ) -> tantivy::Result<Option<InvertedField<'f>>> {
        if !entry.is_indexed() || self.values.is_empty() {
            return Ok(None);
        }
        files
            .field(field, IndexRecordOption::Basic, self.values.len() as u64)
            .map(Some)
    }
}

impl Numbers<u64> {
    /// Writes the postings and the column, as far as the field has them.
    pub(super) fn write<'s>(
        mut self,
        (field, entry): (Field, &'s FieldEntry),
        files: &mut InvertedFiles,
        columns: &mut Columns<'s>,
    ) -> tantivy::Result<()> {
        self.list_docs();
        columns.add_numbers(entry, &self.docs, &self.values)?;
        let Some(mut to) = self.begin(field, entry, files)? else {
            return Ok(());
        };
        let (least, most) = self
            .values
            .iter()
            .fold((u64::MAX, 0), |(least, most), value| {
                (least.min(*value), u64::max(most, *value))
            });
        if most - least < (self.values.len() as u64 * COUNTED_RANGE_FACTOR).min(u32::MAX.into()) {
            let keyed = self
                .occurrences()
                .map(|(value, occurrence)| ((value - least) as u32, occurrence));
            let groups = Groups::of(keyed, (most - least) as usize + 1);
            for (value, occurrences) in (least..=most)
                .zip(groups.iter())
                .filter(|(_, occurrences)| !occurrences.is_empty())
            {
                to.add(&value.to_be_bytes(), occurrences)?;
            }
        } else {
            self.write_compared(&mut to, u64::to_be_bytes)?;
        }
        Ok(to.close()?)
    }
}

impl Numbers<u128> {
    /// As for numbers.
    pub(super) fn write<'s>(
        mut self,
        (field, entry): (Field, &'s FieldEntry),
        files: &mut InvertedFiles,
        columns: &mut Columns<'s>,
    ) -> tantivy::Result<()> {
        self.list_docs();
        columns.add_addresses(entry, &self.docs, &self.values)?;
        let Some(mut to) = self.begin(field, entry, files)? else {
            return Ok(());
        };
        self.write_compared(&mut to, u128::to_be_bytes)?;
        Ok(to.close()?)
    }
}
