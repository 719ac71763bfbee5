//! Maps field values of any type to codes: `u64`s that identify a value across all segments of a
//! shard.

use super::collector::{Batch, CollectorContext, Plan, each_list};
use super::format::{Format, Printer};
use super::ip_keys::Ips;
use super::memory::Memory;
use super::metrics::RawValues;
use super::partial::Key;
use super::partitions::Partition;
use super::reading::{Doubles, Longs, Read};
use super::text_keys::Texts;
use super::values::{ValuesField, ValuesKind};
use crate::filter::SegmentContext;
use crate::global_ordinals::GlobalOrdinals;
use std::cmp::Ordering;
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;
use tandem_common::hash::{mix64, murmur3};
use tandem_common::{Result, budget};
use tantivy::DocId;

/// Reads a field's values as codes. The codes of numbers preserve numeric order.
pub(super) struct Keys {
    source: Source,
    /// The last batch read: document indexes and codes. The `read` method deduplicates each
    /// document's codes.
    pub(super) read: Read<u64>,
    pub(super) format: Format,
    /// Formats numbers that are aggregated as strings.
    printer: Option<Printer>,
    /// Values outside of it are not read. Only for keys that [are
    /// partitionable](Keys::are_partitionable).
    pub(super) partition: Partition,
}

enum Source {
    Long(Longs),
    Unsigned(Longs),
    Double(Doubles),
    Text(Box<Texts>),
    Ip(Box<Ips>),
}

const SIGN: u64 = 1 << 63;

/// Returns the order-preserving code of an integer.
pub(super) fn code_of_long(value: i64) -> u64 {
    value as u64 ^ SIGN
}

/// From here on, the numbers of intervals are counted by the doubles that exist, so that every one
/// fits an `i64`.
const SPARSE_FROM: f64 = (1_i64 << 62) as f64;

/// Returns the order-preserving code of a histogram's interval, whose number is the floor of a
/// double of any size.
#[inline]
pub(super) fn code_of_interval(number: f64) -> u64 {
    if number.abs() < SPARSE_FROM {
        // `floor` is a function call on processors without SSE 4.1.
        let truncated = number as i64;
        return code_of_long(truncated.wrapping_sub(i64::from(truncated as f64 > number)));
    }
    let size = (1 << 62) + (number.abs().to_bits() - SPARSE_FROM.to_bits()) as i64;
    code_of_long(if number < 0.0 { -size } else { size })
}

/// The inverse of [`code_of_interval`].
pub(super) fn interval_of_code(code: u64) -> f64 {
    let number = (code ^ SIGN) as i64;
    match number.unsigned_abs().checked_sub(1 << 62) {
        Some(beyond) => f64::from_bits(SPARSE_FROM.to_bits() + beyond).copysign(number as f64),
        None => number as f64,
    }
}

fn code_of_double(value: f64) -> u64 {
    let bits = value.to_bits();
    if bits & SIGN == 0 { bits ^ SIGN } else { !bits }
}

fn double_of(code: u64) -> f64 {
    f64::from_bits(if code & SIGN == 0 { !code } else { code ^ SIGN })
}

impl Keys {
    /// # Errors
    /// `missing` is not a valid value for the field.
    pub(super) fn new(field: ValuesField, building: &CollectorContext<'_>) -> Result<Self> {
        Self::with_plan(
            field,
            building.query.now_millis,
            &building.memory,
            Some(Rc::clone(&building.plan)),
        )
    }

    /// Like [`Keys::new`], for a reader that gains nothing from global ordinals.
    pub(super) fn without_global_ordinals(
        field: ValuesField,
        now_millis: i64,
        memory: &Arc<Memory>,
    ) -> Result<Self> {
        Self::with_plan(field, now_millis, memory, None)
    }

    fn with_plan(
        field: ValuesField,
        now_millis: i64,
        memory: &Arc<Memory>,
        plan: Option<Rc<Plan>>,
    ) -> Result<Self> {
        let printer = field.as_text.then(|| field.format.printer());
        let format = if field.as_text {
            Format::Text
        } else {
            field.format.clone()
        };
        let source = match field.kind {
            // Range fields have no case here: they have two columns and no single value to use as a
            // key.
            ValuesKind::Long | ValuesKind::Date | ValuesKind::Nanos | ValuesKind::Boolean => {
                Source::Long(Longs::new(field, now_millis)?)
            }
            ValuesKind::Unsigned | ValuesKind::Point => {
                Source::Unsigned(Longs::new(field, now_millis)?)
            }
            ValuesKind::Double | ValuesKind::Scaled(_) => {
                Source::Double(Doubles::new(field, now_millis)?)
            }
            ValuesKind::Text => Source::Text(Box::new(Texts::new(field, memory, plan))),
            ValuesKind::Ip => Source::Ip(Box::new(Ips::new(field, memory)?)),
        };
        Ok(Keys {
            source,
            read: Read::default(),
            format,
            printer,
            partition: Partition::default(),
        })
    }

    pub(super) fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        match &mut self.source {
            Source::Long(values) | Source::Unsigned(values) => values.open(leaf),
            Source::Double(values) => values.open(leaf),
            Source::Text(texts) => texts.open(leaf),
            Source::Ip(ips) => ips.open(leaf),
        }
    }

    /// Returns the approximate lowest code in the current segment, if known.
    pub(super) fn lowest(&self) -> Option<u64> {
        match &self.source {
            Source::Long(values) => values.bounds().map(|(low, _)| code_of_long(low)),
            Source::Text(_) | Source::Ip(_) => Some(0),
            Source::Unsigned(_) | Source::Double(_) => None,
        }
    }

    /// Reads the values of documents into [`Keys::read`].
    ///
    /// # Errors
    /// The term dictionary cannot be read, or the memory limit is exceeded.
    pub(super) fn read(&mut self, batch: &Batch<'_>) -> Result<()> {
        self.read_all(batch)?;
        self.read.dedup_each();
        Ok(())
    }

    /// Like [`Keys::read`], but keeps a document's duplicate values.
    ///
    /// # Errors
    /// As `read`.
    pub(super) fn read_all(&mut self, batch: &Batch<'_>) -> Result<()> {
        match &mut self.source {
            Source::Long(values) => {
                values.read(batch)?;
                self.read.take_over(&mut values.read, code_of_long);
            }
            Source::Unsigned(values) => {
                values.read(batch)?;
                self.read.take_over(&mut values.read, |value| value as u64);
            }
            Source::Double(values) => {
                values.read(batch)?;
                self.read.take_over(&mut values.read, code_of_double);
            }
            Source::Text(texts) => texts.read(batch, &mut self.read)?,
            Source::Ip(ips) => return ips.read(batch.docs, self.partition, &mut self.read),
        }
        let partition = self.partition;
        if !partition.is_whole() {
            self.read.retain(|code| partition.has(code));
        }
        Ok(())
    }

    /// Returns each code's doc frequency from the term dictionary, if `docs` is the whole segment
    /// and that is faster than counting.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(super) fn frequencies(&self, docs: &Range<DocId>) -> Result<Option<Vec<(u64, u64)>>> {
        match &self.source {
            Source::Long(values) | Source::Unsigned(values) => {
                values.frequencies(docs, |value| match &self.source {
                    Source::Long(_) => code_of_long(value),
                    _ => value as u64,
                })
            }
            Source::Double(_) | Source::Text(_) | Source::Ip(_) => Ok(None),
        }
    }

    /// Returns a code's doc frequency in the current segment, if the term dictionary has it.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(super) fn doc_freq(&self, code: u64) -> Result<Option<u64>> {
        match &self.source {
            Source::Long(values) => values.doc_freq((code ^ SIGN) as i64),
            Source::Unsigned(values) => values.doc_freq(code as i64),
            Source::Double(_) | Source::Text(_) | Source::Ip(_) => Ok(None),
        }
    }

    /// Whether all readers of the field agree on the partition of a key. The code of a string
    /// depends on its reader.
    pub(super) fn are_partitionable(&self) -> bool {
        self.printer.is_none() && !matches!(self.source, Source::Text(_))
    }

    /// Whether codes are assigned densely from 0, and so can index an array.
    pub(super) fn has_small_codes(&self) -> bool {
        matches!(self.source, Source::Text(_) | Source::Ip(_))
    }

    /// Returns the global ordinals, if the codes are such.
    pub(super) fn global_ordinals(&self) -> Option<&GlobalOrdinals> {
        if let Source::Text(texts) = &self.source {
            texts.global_ordinals()
        } else {
            None
        }
    }

    /// Compares two values by their codes.
    pub(super) fn compare(&self, a: u64, b: u64) -> Ordering {
        match &self.source {
            _ if self.printer.is_some() => self.key(a).cmp(&self.key(b)),
            Source::Text(texts) => texts.compare(a, b),
            Source::Ip(ips) => ips.address(a).cmp(&ips.address(b)),
            Source::Long(_) | Source::Unsigned(_) | Source::Double(_) => a.cmp(&b),
        }
    }

    /// Returns the hash of a value, as OpenSearch computes it.
    pub(super) fn hash(&self, code: u64) -> u64 {
        match (&self.source, &self.printer) {
            (Source::Long(_), None) => mix64(code ^ SIGN),
            (Source::Double(_), None) => mix64(double_of(code).to_bits()),
            _ => self.hash_of_key(code),
        }
    }

    fn hash_of_key(&self, code: u64) -> u64 {
        match self.key(code) {
            Key::Long(value) => mix64(value as u64),
            Key::Unsigned(value) => mix64(value),
            Key::Double(value) => mix64(value.to_bits()),
            Key::Text(text) => murmur3(text.as_bytes()),
            Key::Ip(address) => murmur3(&address.octets()),
            Key::Null | Key::Several(_) => 0,
        }
    }

    /// Returns the name of the doc values column if its values are used unchanged: no `missing`,
    /// flat object path or string conversion.
    pub(super) fn plain_column(&self) -> Option<&str> {
        let field = match &self.source {
            Source::Long(values) | Source::Unsigned(values) => values.field(),
            Source::Double(values) => values.field(),
            Source::Text(texts) => &texts.field,
            Source::Ip(ips) => &ips.field,
        };
        if field.missing.is_some() || field.flat_path.is_some() || field.as_text {
            return None;
        }
        field.column.as_deref()
    }

    /// As [`Keys::plain_column`], if a value can be hashed from its raw doc value alone.
    pub(super) fn raw_column(&self) -> Option<(&str, RawValues)> {
        let kind = match &self.source {
            Source::Text(texts) if texts.field.constant.is_none() => RawValues::Terms,
            Source::Long(values)
                if matches!(values.field().kind, ValuesKind::Long | ValuesKind::Date) =>
            {
                RawValues::Integers
            }
            Source::Ip(_) => RawValues::Addresses,
            _ => return None,
        };
        Some((self.plain_column()?, kind))
    }

    /// Calls `take` with the hash of every value in the current segment, possibly with duplicates.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(super) fn hash_all(
        &mut self,
        leaf: SegmentContext<'_>,
        take: &mut dyn FnMut(u64),
    ) -> Result<()> {
        match &self.source {
            Source::Text(texts) => {
                let column = texts
                    .field
                    .column
                    .as_ref()
                    .map(|name| leaf.view.texts(leaf.segment, name))
                    .transpose()?;
                let Some(column) = column.flatten() else {
                    return Ok(());
                };
                let mut terms = column.dictionary().stream()?;
                while terms.advance() {
                    take(murmur3(terms.key()));
                }
            }
            Source::Ip(ips) => {
                let Some((column, addresses)) = ips
                    .column
                    .as_deref()
                    .and_then(|column| Some((column, column.addresses()?)))
                else {
                    return Ok(());
                };
                let mut seen = vec![0_u64; column.most() as usize / 64 + 1];
                let mut codes = vec![0; column.rows() as usize];
                column.read(0, &mut codes);
                for code in codes {
                    let Some(word) = seen
                        .get_mut(code as usize / 64)
                        .filter(|word| **word >> (code % 64) & 1 == 0)
                    else {
                        continue;
                    };
                    *word |= 1 << (code % 64);
                    take(murmur3(&addresses.address_of(code as u32).to_be_bytes()));
                }
            }
            Source::Long(_) | Source::Unsigned(_) | Source::Double(_) => {
                each_list(0..leaf.segment.max_doc(), &mut |docs| {
                    self.read_all(&Batch::of(docs))?;
                    self.read
                        .values
                        .iter()
                        .for_each(|code| take(self.hash(*code)));
                    Ok(())
                })?;
            }
        }
        Ok(())
    }

    /// Returns the value of a code.
    pub(super) fn key(&self, code: u64) -> Key {
        let key = self.own_key(code);
        if let Some(printer) = &self.printer {
            Key::Text(printer.text(&key))
        } else {
            key
        }
    }

    fn own_key(&self, code: u64) -> Key {
        budget::tick();
        match &self.source {
            Source::Long(_) => Key::Long((code ^ SIGN) as i64),
            Source::Unsigned(_) => Key::Unsigned(code),
            Source::Double(_) => Key::Double(double_of(code)),
            Source::Text(texts) => texts.term(code).map_or(Key::Null, |term| {
                Key::Text(String::from_utf8_lossy(term).into_owned())
            }),
            Source::Ip(ips) => Key::Ip(ips.address(code)),
        }
    }
}
