//! Reads a segment's doc values in batches.

use super::collector::Batch;
use super::scripted::Scripted;
use super::values::{ValuesField, ValuesKind};
use crate::filter::SegmentContext;
use serde_json::Value;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::columns::{BLOCK, BlockValues, NumberColumn};
use tandem_index::inverted::InvertedIndex;
use tandem_mapping::field_types::{GeoPoint, Moment};
use tantivy::DocId;
use tantivy::columnar::Cardinality;

/// Decoding a whole block costs as much as this many single-value lookups.
const SINGLE_MAX: usize = 64;

/// A batch whose documents are on average further apart than this is not divided into blocks.
const SCATTERED_GAP: usize = 32;

/// Reading one dictionary term costs as much as counting this many documents from doc values.
const DOCUMENTS_PER_TERM: usize = 500;

/// The values of a batch, as parallel arrays. Each document's values are adjacent and in ascending
/// order.
pub(super) struct Read<T> {
    /// For each value, the index of its document in the batch.
    pub(super) at: Vec<u32>,
    pub(super) values: Vec<T>,
    block: BlockValues,
}

impl<T> Default for Read<T> {
    fn default() -> Self {
        Read {
            at: Vec::new(),
            values: Vec::new(),
            block: BlockValues::default(),
        }
    }
}

impl Read<u64> {
    /// Reads the raw doc values of `docs`.
    pub(super) fn read(&mut self, column: Option<&NumberColumn>, docs: &[DocId]) {
        self.at.clear();
        self.values.clear();
        let Some(column) = column else { return };
        let cardinality = column.cardinality();
        let mut from = 0;
        if cardinality == Cardinality::Full
            && let [first, .., last] = docs
            && first.abs_diff(*last) as usize > docs.len() * SCATTERED_GAP
        {
            self.at.extend(0..docs.len() as u32);
            column.gather_scattered(docs, &mut self.values);
            return;
        }
        while let Some((first, rest)) = docs
            .get(from..)
            .and_then(|rest| Some((*rest.first()?, rest)))
        {
            let is_beside = |doc: &DocId| doc ^ first < BLOCK as DocId;
            // Usually the whole batch is in one block, which a loop without an early exit finds out
            // much faster.
            let is_one_block = from == 0 && rest.iter().fold(true, |all, doc| all & is_beside(doc));
            let part = if is_one_block {
                rest
            } else {
                &rest[..rest.iter().take_while(|doc| is_beside(doc)).count()]
            };
            let positions = from as u32..(from + part.len()) as u32;
            from += part.len();
            match cardinality {
                Cardinality::Full => self.read_full(column, part, positions),
                _ if part.len() < SINGLE_MAX => {
                    for (at, doc) in positions.zip(part) {
                        self.values.extend(column.values(*doc));
                        self.at.resize(self.values.len(), at);
                    }
                }
                Cardinality::Optional => self.read_optional(column, part, positions),
                Cardinality::Multivalued => self.read_multivalued(column, part, positions),
            }
        }
        if cardinality == Cardinality::Multivalued {
            self.sort_each();
        }
    }

    /// Like the next two, appends the values of `docs`, which are in one block and have the indexes
    /// `positions` in their batch.
    fn read_full(&mut self, column: &NumberColumn, docs: &[DocId], positions: Range<u32>) {
        self.at.extend(positions);
        if is_run(docs) {
            let before = self.values.len();
            self.values.resize(before + docs.len(), 0);
            column.read(docs[0], &mut self.values[before..]);
        } else {
            column.gather(docs[0] as usize / BLOCK, docs, &mut self.values);
        }
    }

    fn read_optional(&mut self, column: &NumberColumn, docs: &[DocId], positions: Range<u32>) {
        let mut numbers = [0; BLOCK];
        let present = column.read_documents(docs[0] as usize / BLOCK, &mut numbers);
        let mut length = self.at.len();
        self.at.resize(length + docs.len(), 0);
        self.values.resize(length + docs.len(), 0);
        // Each document is written, and overwritten if it has no value: a branch would be
        // mispredicted.
        for (at, position) in positions.zip(docs.iter().map(|doc| *doc as usize % BLOCK)) {
            (self.at[length], self.values[length]) = (at, numbers[position]);
            length += (present[position / 64] >> (position % 64) & 1) as usize;
        }
        self.at.truncate(length);
        self.values.truncate(length);
    }

    fn read_multivalued(&mut self, column: &NumberColumn, docs: &[DocId], positions: Range<u32>) {
        column.read_block(docs[0] as usize / BLOCK, &mut self.block);
        for (at, doc) in positions.zip(docs) {
            for value in self.block.of(*doc as usize % BLOCK) {
                self.at.push(at);
                self.values.push(*value);
            }
        }
    }
}

impl<T: Copy + PartialOrd> Read<T> {
    pub(super) fn sort_each(&mut self) {
        let mut rest = &mut *self.values;
        for document in self.at.chunk_by(|a, b| a == b) {
            let (values, others) = rest.split_at_mut(document.len());
            if !values.is_sorted() {
                values.sort_by(|a, b| a.partial_cmp(b).unwrap_or(std::cmp::Ordering::Equal));
            }
            rest = others;
        }
    }

    /// Gives every document the same value.
    pub(super) fn all(&mut self, documents: usize, value: T) {
        self.at.clear();
        self.at.extend(0..documents as u32);
        self.values.clear();
        self.values.resize(documents, value);
    }

    /// Keeps only the values that satisfy `keeps`.
    pub(super) fn retain(&mut self, mut keeps: impl FnMut(T) -> bool) {
        self.compact(|read, next, _| keeps(read.values[next]));
    }

    /// Removes duplicate values within each document.
    pub(super) fn dedup_each(&mut self) {
        if has_repeats(&self.at) {
            self.compact(|read, next, kept| {
                kept == 0
                    || (read.at[kept - 1] != read.at[next])
                        | (read.values[kept - 1] != read.values[next])
            });
        }
    }

    /// Keeps the values for which `keeps` holds. It is given the index of a value, and how many
    /// have been kept before it.
    fn compact(&mut self, mut keeps: impl FnMut(&Self, usize, usize) -> bool) {
        let mut kept = 0;
        for next in 0..self.at.len() {
            let is_kept = keeps(self, next, kept);
            (self.at[kept], self.values[kept]) = (self.at[next], self.values[next]);
            kept += usize::from(is_kept);
        }
        self.at.truncate(kept);
        self.values.truncate(kept);
    }

    /// Like [`Read::retain`], and also tells `keeps` the index of each value.
    pub(super) fn retain_at(&mut self, keeps: impl Fn(usize, T) -> bool) {
        self.compact(|read, next, _| keeps(next, read.values[next]));
    }

    /// Assigns `missing` to the documents without a value.
    pub(super) fn fill(&mut self, documents: usize, missing: T) {
        if self.has_one_each(documents) {
            return;
        }
        if !has_repeats(&self.at) {
            let at = std::mem::take(&mut self.at);
            let values = std::mem::take(&mut self.values);
            self.all(documents, missing);
            at.iter()
                .zip(values)
                .for_each(|(at, value)| self.values[*at as usize] = value);
            return;
        }
        let mut filled = Read::<T>::default();
        let mut next = 0;
        for at in 0..documents as u32 {
            let before = next;
            while self.at.get(next) == Some(&at) {
                filled.at.push(at);
                filled.values.extend(self.values.get(next));
                next += 1;
            }
            if next == before {
                filled.at.push(at);
                filled.values.push(missing);
            }
        }
        *self = filled;
    }
}

impl<T> Read<T> {
    /// Whether each of a batch's documents has exactly one value.
    pub(super) fn has_one_each(&self, documents: usize) -> bool {
        self.at.len() == documents && !has_repeats(&self.at)
    }

    /// Replaces the contents with the converted values of `other`, and takes its document indexes.
    pub(super) fn take_over<U: Copy>(
        &mut self,
        other: &mut Read<U>,
        mut convert: impl FnMut(U) -> T,
    ) {
        std::mem::swap(&mut self.at, &mut other.at);
        self.values.clear();
        self.values
            .extend(other.values.iter().map(|value| convert(*value)));
    }
}

/// Whether a sorted list has duplicates. Scans the whole list, which is faster than exiting early.
pub(super) fn has_repeats(positions: &[u32]) -> bool {
    positions
        .iter()
        .zip(positions.iter().skip(1))
        .fold(false, |found, (a, b)| found | (a == b))
}

/// Whether the doc ids are consecutive.
pub(super) fn is_run(docs: &[DocId]) -> bool {
    let (Some(first), Some(last)) = (docs.first(), docs.last()) else {
        return true;
    };
    // The length alone is not enough: repeated documents can hide a gap.
    last.wrapping_sub(*first) as usize + 1 == docs.len()
        && docs
            .iter()
            .zip(&docs[1..])
            .fold(true, |all, (a, b)| all & (a.wrapping_add(1) == *b))
}

fn column_of(field: &ValuesField, leaf: SegmentContext<'_>) -> Result<Option<Arc<NumberColumn>>> {
    match &field.column {
        Some(name) if !matches!(field.kind, ValuesKind::Text | ValuesKind::Ip) => {
            leaf.view.numbers(leaf.segment, name)
        }
        _ => Ok(None),
    }
}

/// Returns the name of a field's column if `docs` is all of a large segment, and the values are the
/// column's own. Results over such documents are worth caching.
pub(super) fn whole_column<'f>(
    field: &'f ValuesField,
    leaf: SegmentContext<'_>,
    docs: &Range<DocId>,
) -> Option<&'f str> {
    let is_whole = *docs == (0..leaf.segment.max_doc())
        && docs.end >= leaf.shard.thresholds.cached_documents_min;
    if !is_whole || field.missing.is_some() || field.script.is_some() {
        return None;
    }
    field.column.as_deref()
}

fn millis_of(nanos: i64) -> i64 {
    Moment::of_nanos(nanos).millis
}

/// Reads any numeric field as doubles.
pub(super) struct Doubles {
    field: ValuesField,
    missing: Option<f64>,
    column: Option<Arc<NumberColumn>>,
    scripted: Option<Box<Scripted>>,
    numbers: Read<u64>,
    pub(super) read: Read<f64>,
}

impl Doubles {
    pub(super) fn field(&self) -> &ValuesField {
        &self.field
    }

    /// # Errors
    /// `missing` is not a number.
    pub(super) fn new(field: ValuesField, now_millis: i64) -> Result<Self> {
        let missing = field
            .missing
            .as_ref()
            .map(|value| field.number_of(value, now_millis, field.format.zone()))
            .transpose()?;
        Ok(Doubles {
            field,
            missing,
            column: None,
            scripted: None,
            numbers: Read::default(),
            read: Read::default(),
        })
    }

    pub(super) fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.column = column_of(&self.field, leaf)?;
        self.scripted = Scripted::open(&self.field, leaf)?;
        Ok(())
    }

    /// Whether a batch's sum is exact in any order of addition, which holds for small enough
    /// integers.
    pub(super) fn has_exact_sums(&self) -> bool {
        const EXACT: u64 = (1 << f64::MANTISSA_DIGITS) / BLOCK as u64;
        let is_small = |number: u64| tantivy::u64_to_i64(number).unsigned_abs() < EXACT;
        let is_whole = matches!(self.field.kind, ValuesKind::Long | ValuesKind::Date)
            && self.missing.is_none();
        is_whole
            && self
                .column
                .as_ref()
                .is_some_and(|column| is_small(column.least()) && is_small(column.most()))
    }

    /// Returns bounds on a block's values without decoding them, if each of its documents has
    /// exactly one value.
    pub(super) fn block_bounds(&self, block: usize) -> Option<(f64, f64)> {
        let (least, most) = bounds_of_block(self.column.as_deref(), block)?;
        // Bounds that are no values can be raw numbers that stand for no double.
        Some((
            double_of(self.field.kind, least),
            double_of(self.field.kind, most),
        ))
        .filter(|(least, most)| least <= most)
    }

    /// Reads the values of documents into [`Doubles::read`].
    pub(super) fn read(&mut self, batch: &Batch<'_>) -> Result<()> {
        match &mut self.scripted {
            Some(scripted) => scripted.doubles(batch, &mut self.read)?,
            None => self.read_column(batch.docs),
        }
        if let Some(missing) = self.missing {
            self.read.fill(batch.docs.len(), missing);
        }
        Ok(())
    }

    fn read_column(&mut self, docs: &[DocId]) {
        self.numbers.read(self.column.as_deref(), docs);
        let read = &mut self.read;
        let numbers = &mut self.numbers;
        match self.field.kind {
            // The common types get a specialized loop.
            ValuesKind::Long | ValuesKind::Date => {
                read.take_over(numbers, |number| double_of(ValuesKind::Long, number))
            }
            ValuesKind::Double => read.take_over(numbers, tantivy::u64_to_f64),
            kind => read.take_over(numbers, |number| double_of(kind, number)),
        }
    }
}

/// Decodes a raw doc value to a double.
#[inline]
fn double_of(kind: ValuesKind, number: u64) -> f64 {
    match kind {
        ValuesKind::Long | ValuesKind::Date => tantivy::u64_to_i64(number) as f64,
        ValuesKind::Scaled(inverse) => tantivy::u64_to_i64(number) as f64 * inverse,
        ValuesKind::Nanos => millis_of(tantivy::u64_to_i64(number)) as f64,
        ValuesKind::Double => tantivy::u64_to_f64(number),
        ValuesKind::Unsigned
        | ValuesKind::Point
        | ValuesKind::Boolean
        | ValuesKind::Text
        | ValuesKind::Ip => number as f64,
    }
}

/// Returns bounds on the raw values of a block, if each of its documents has exactly one.
fn bounds_of_block(column: Option<&NumberColumn>, block: usize) -> Option<(u64, u64)> {
    let (ends, all_present) = column
        .filter(|column| column.cardinality() != Cardinality::Multivalued)?
        .document_bounds(block);
    if all_present { ends } else { None }
}

/// Reads integers, dates and booleans as `i64`.
pub(super) struct Longs {
    field: ValuesField,
    missing: Option<i64>,
    column: Option<Arc<NumberColumn>>,
    /// The current segment's inverted index, if the field is indexed.
    index: Option<Arc<InvertedIndex>>,
    documents: DocId,
    scripted: Option<Box<Scripted>>,
    numbers: Read<u64>,
    pub(super) read: Read<i64>,
}

impl Longs {
    pub(super) fn field(&self) -> &ValuesField {
        &self.field
    }

    /// # Errors
    /// `missing` is not a number.
    pub(super) fn new(field: ValuesField, now_millis: i64) -> Result<Self> {
        let missing = match &field.missing {
            Some(Value::Number(number)) if number.is_i64() => number.as_i64(),
            Some(value) => Some(field.number_of(value, now_millis, field.format.zone())? as i64),
            None => None,
        };
        Ok(Longs {
            field,
            missing,
            column: None,
            index: None,
            documents: 0,
            scripted: None,
            numbers: Read::default(),
            read: Read::default(),
        })
    }

    pub(super) fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.column = column_of(&self.field, leaf)?;
        self.scripted = Scripted::open(&self.field, leaf)?;
        self.documents = leaf.segment.max_doc();
        self.index = self.field.inverted_index(leaf)?;
        Ok(())
    }

    fn value(&self, number: u64) -> i64 {
        value_of(self.field.kind, number)
    }

    /// Returns the minimum and maximum value in the current segment, if it has values.
    pub(super) fn bounds(&self) -> Option<(i64, i64)> {
        let column = self.column.as_deref().filter(|column| column.rows() > 0)?;
        Some((self.value(column.least()), self.value(column.most())))
    }

    /// Returns bounds on a block's values without decoding them, if each of its documents has
    /// exactly one value.
    pub(super) fn block_bounds(&self, block: usize) -> Option<(i64, i64)> {
        let (least, most) = bounds_of_block(self.column.as_deref(), block)?;
        Some((self.value(least), self.value(most))).filter(|(least, most)| least <= most)
    }

    /// Returns the inverted index of the current segment, if its terms are the values that are
    /// read.
    fn terms(&self) -> Option<&InvertedIndex> {
        let is_exact = self.missing.is_none()
            && matches!(
                self.field.kind,
                ValuesKind::Long | ValuesKind::Unsigned | ValuesKind::Boolean
            );
        if !is_exact || self.scripted.is_some() {
            return None;
        }
        self.index.as_deref()
    }

    /// Returns the doc frequency of a value in the current segment, if the term dictionary has it.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(super) fn doc_freq(&self, value: i64) -> Result<Option<u64>> {
        let Some(index) = self.terms() else {
            return Ok(None);
        };
        let number = if self.field.kind == ValuesKind::Long {
            tantivy::i64_to_u64(value)
        } else {
            value as u64
        };
        Ok(Some(
            index
                .get(&number.to_be_bytes())?
                .map_or(0, |info| u64::from(info.doc_freq)),
        ))
    }

    /// Returns each value's `code` and doc frequency from the term dictionary. Returns `None`
    /// unless `docs` is the whole segment and there are many documents per term.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(super) fn frequencies(
        &self,
        docs: &Range<DocId>,
        code: impl Fn(i64) -> u64,
    ) -> Result<Option<Vec<(u64, u64)>>> {
        let kind = self.field.kind;
        if *docs != (0..self.documents) {
            return Ok(None);
        }
        let Some(index) = self.terms() else {
            return Ok(None);
        };
        if index.num_terms() > docs.len() / DOCUMENTS_PER_TERM {
            return Ok(None);
        }
        let mut found = Vec::new();
        let mut terms = index.all_terms()?.stream()?;
        while terms.advance() {
            let Ok(bytes) = <[u8; 8]>::try_from(terms.key()) else {
                return Ok(None);
            };
            found.push((
                code(value_of(kind, u64::from_be_bytes(bytes))),
                u64::from(terms.value().doc_freq),
            ));
        }
        Ok(Some(found))
    }

    /// Reads the values of documents into [`Longs::read`].
    pub(super) fn read(&mut self, batch: &Batch<'_>) -> Result<()> {
        match &mut self.scripted {
            Some(scripted) => scripted.longs(batch, &mut self.read)?,
            None => self.read_column(batch.docs),
        }
        if let Some(missing) = self.missing {
            self.read.fill(batch.docs.len(), missing);
        }
        Ok(())
    }

    fn read_column(&mut self, docs: &[DocId]) {
        self.numbers.read(self.column.as_deref(), docs);
        let read = &mut self.read;
        let numbers = &mut self.numbers;
        match self.field.kind {
            // The common types get a specialized loop.
            ValuesKind::Long | ValuesKind::Date => read.take_over(numbers, tantivy::u64_to_i64),
            kind => read.take_over(numbers, |number| value_of(kind, number)),
        }
    }
}

/// Decodes a raw doc value to an integer. Fractions are cut off.
fn value_of(kind: ValuesKind, number: u64) -> i64 {
    match kind {
        ValuesKind::Long | ValuesKind::Date => tantivy::u64_to_i64(number),
        ValuesKind::Scaled(inverse) => (tantivy::u64_to_i64(number) as f64 * inverse) as i64,
        ValuesKind::Nanos => millis_of(tantivy::u64_to_i64(number)),
        ValuesKind::Double => tantivy::u64_to_f64(number) as i64,
        ValuesKind::Unsigned
        | ValuesKind::Point
        | ValuesKind::Boolean
        | ValuesKind::Text
        | ValuesKind::Ip => number as i64,
    }
}

/// Reads geo points.
pub(super) struct Points {
    field: ValuesField,
    missing: Option<u64>,
    column: Option<Arc<NumberColumn>>,
    read: Read<u64>,
}

impl Points {
    /// # Errors
    /// `missing` is not a geo point.
    pub(super) fn new(field: ValuesField) -> Result<Self> {
        let missing = field
            .missing
            .as_ref()
            .map(|value| GeoPoint::read(value, true).map(GeoPoint::encode))
            .transpose()?;
        Ok(Points {
            field,
            missing,
            column: None,
            read: Read::default(),
        })
    }

    pub(super) fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.column = column_of(&self.field, leaf)?;
        Ok(())
    }

    pub(super) fn read(&mut self, docs: &[DocId]) {
        self.read.read(self.column.as_deref(), docs);
        if let Some(missing) = self.missing {
            self.read.fill(docs.len(), missing);
        }
    }

    /// Returns the points last read, each with the index of its document in the batch.
    pub(super) fn each(&self) -> impl Iterator<Item = (usize, GeoPoint)> + '_ {
        self.read
            .at
            .iter()
            .zip(&self.read.values)
            .map(|(at, bits)| (*at as usize, GeoPoint::decode(*bits)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_documents_are_no_run() {
        assert!(is_run(&[3, 4, 5]));
        assert!(!is_run(&[3, 3, 5]) && !is_run(&[3, 4, 3, 4, 7, 8]) && !is_run(&[4, 3]));
    }
}
