//! Maps field values of any type to codes: `u64`s that identify a value across all segments of a shard.

use super::collector::{Batch, each_list};
use super::format::{Format, Printer};
use super::memory::Memory;
use super::partial::{ALLOCATION_BYTES, Key};
use super::reading::{Doubles, Longs, Read};
use super::scripted::Scripted;
use super::values::{ValuesField, ValuesKind, ip_of};
use super::words::Words;
use crate::dictionary::Dictionary;
use crate::filter::SegmentContext;
use crate::sort::columns::Entries;
use foldhash::fast::RandomState;
use std::cmp::Ordering;
use std::collections::HashMap;
use std::net::Ipv6Addr;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::hash::{mix64, murmur3};
use tandem_common::{Error, Result};
use tandem_index::columns::NumberColumn;
use tandem_mapping::field_types::split_flat_entry;
use tantivy::DocId;
use tantivy::columnar::StrColumn;

/// Reads a field's values as codes. The codes of numbers preserve numeric order.
pub(super) struct Keys {
    source: Source,
    /// The last batch read: document indexes and codes. The `read` method deduplicates each document's codes.
    pub(super) read: Read<u64>,
    pub(super) format: Format,
    /// Formats numbers that are aggregated as strings.
    printer: Option<Printer>,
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

/// From here on, the numbers of intervals are counted by the doubles that exist, so that every one fits an `i64`.
const SPARSE_FROM: f64 = (1_i64 << 62) as f64;

/// Returns the order-preserving code of a histogram's interval, whose number is a whole double of any size.
pub(super) fn code_of_interval(number: f64) -> u64 {
    if number.abs() < SPARSE_FROM {
        return code_of_long(number as i64);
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
    pub(super) fn new(field: ValuesField, now_millis: i64, memory: &Arc<Memory>) -> Result<Self> {
        let printer = field.as_text.then(|| field.format.printer());
        let format = if field.as_text { Format::Text } else { field.format.clone() };
        let source = match field.kind {
            // Range fields have no case here: they have two columns and no single value to use as a key.
            ValuesKind::Long | ValuesKind::Date | ValuesKind::Nanos | ValuesKind::Boolean => Source::Long(Longs::new(field, now_millis)?),
            ValuesKind::Unsigned | ValuesKind::Point => Source::Unsigned(Longs::new(field, now_millis)?),
            ValuesKind::Double | ValuesKind::Scaled(_) => Source::Double(Doubles::new(field, now_millis)?),
            ValuesKind::Text => Source::Text(Box::new(Texts::new(field, memory)?)),
            ValuesKind::Ip => Source::Ip(Box::new(Ips::new(field, memory)?)),
        };
        Ok(Keys { source, read: Read::default(), format, printer })
    }

    pub(super) fn open(&mut self, place: SegmentContext<'_>) -> Result<()> {
        match &mut self.source {
            Source::Long(values) | Source::Unsigned(values) => values.open(place),
            Source::Double(values) => values.open(place),
            Source::Text(texts) => texts.open(place),
            Source::Ip(ips) => ips.open(place),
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
            Source::Ip(ips) => ips.read(batch.docs, &mut self.read)?,
        }
        Ok(())
    }

    /// Returns each code's doc frequency from the term dictionary, if `docs` is the whole segment and that is faster than counting.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(super) fn frequencies(&self, docs: &Range<DocId>) -> Result<Option<Vec<(u64, u64)>>> {
        match &self.source {
            Source::Long(values) | Source::Unsigned(values) => values.frequencies(docs, |value| match &self.source {
                Source::Long(_) => code_of_long(value),
                _ => value as u64,
            }),
            Source::Double(_) | Source::Text(_) | Source::Ip(_) => Ok(None),
        }
    }

    /// Whether codes are assigned densely from 0, and so can index an array.
    pub(super) fn has_small_codes(&self) -> bool {
        matches!(self.source, Source::Text(_) | Source::Ip(_))
    }

    /// Compares two values by their codes.
    pub(super) fn compare(&self, a: u64, b: u64) -> Ordering {
        match &self.source {
            Source::Text(texts) => texts.names.of(a).cmp(&texts.names.of(b)),
            Source::Ip(ips) => ips.names.of(a).cmp(&ips.names.of(b)),
            Source::Long(_) | Source::Unsigned(_) | Source::Double(_) => a.cmp(&b),
        }
    }

    /// Returns the hash of a value, as OpenSearch computes it.
    pub(super) fn hash(&self, code: u64) -> u64 {
        match self.key(code) {
            Key::Long(value) => mix64(value as u64),
            Key::Unsigned(value) => mix64(value),
            Key::Double(value) => mix64(value.to_bits()),
            Key::Text(text) => murmur3(text.as_bytes()),
            Key::Ip(address) => murmur3(&address.octets()),
            Key::Null | Key::Several(_) => 0,
        }
    }

    /// Returns the name of the doc values column if its values are used unchanged: no `missing`, flat object path or string conversion.
    pub(super) fn plain_column(&self) -> Option<&str> {
        let field = match &self.source {
            Source::Long(values) | Source::Unsigned(values) => values.field(),
            Source::Double(values) => values.field(),
            Source::Text(texts) => &texts.field,
            Source::Ip(ips) => &ips.field,
        };
        field.column.as_deref().filter(|_| field.missing.is_none() && field.flat_path.is_none() && !field.as_text)
    }

    /// As [`Keys::plain_column`], if it has strings.
    pub(super) fn plain_keywords(&self) -> Option<&str> {
        self.plain_column().filter(|_| matches!(&self.source, Source::Text(texts) if texts.field.constant.is_none()))
    }

    /// Calls `take` with the hash of every value in the current segment, possibly with duplicates. `docs` must cover the whole segment.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(super) fn hash_all(&mut self, docs: Range<DocId>, take: &mut dyn FnMut(u64)) -> Result<()> {
        match &self.source {
            Source::Text(texts) => {
                let Some(column) = &texts.column else { return Ok(()) };
                let mut terms = column.dictionary().stream()?;
                while terms.advance() {
                    take(murmur3(terms.key()));
                }
            }
            Source::Ip(ips) => {
                let Some((column, addresses)) = ips.column.as_deref().and_then(|column| Some((column, column.addresses()?))) else {
                    return Ok(());
                };
                let mut seen = vec![0_u64; column.most() as usize / 64 + 1];
                let mut codes = vec![0; column.rows() as usize];
                column.read(0, &mut codes);
                for code in codes {
                    let Some(word) = seen.get_mut(code as usize / 64).filter(|word| **word >> (code % 64) & 1 == 0) else { continue };
                    *word |= 1 << (code % 64);
                    take(murmur3(&addresses.compact_to_u128(code as u32).to_be_bytes()));
                }
            }
            Source::Long(_) | Source::Unsigned(_) | Source::Double(_) => {
                each_list(docs, &mut |docs| {
                    self.read_all(&Batch::of(docs))?;
                    self.read.values.iter().for_each(|code| take(self.hash(*code)));
                    Ok(())
                })?;
            }
        }
        Ok(())
    }

    /// Returns the value of a code.
    pub(super) fn key(&self, code: u64) -> Key {
        let key = self.own_key(code);
        self.printer.as_ref().map_or_else(|| key.clone(), |printer| Key::Text(printer.text(&key)))
    }

    fn own_key(&self, code: u64) -> Key {
        match &self.source {
            Source::Long(_) => Key::Long((code ^ SIGN) as i64),
            Source::Unsigned(_) => Key::Unsigned(code),
            Source::Double(_) => Key::Double(double_of(code)),
            Source::Text(texts) => texts.names.of(code).map_or(Key::Null, |text| Key::Text(text.clone())),
            Source::Ip(ips) => ips.names.of(code).map_or(Key::Null, |address| Key::Ip(*address)),
        }
    }
}

/// Interned values, numbered in order of first appearance.
struct Names<T> {
    numbers: HashMap<T, u32, RandomState>,
    values: Vec<T>,
    memory: Arc<Memory>,
}

impl<T: Clone + Eq + std::hash::Hash> Names<T> {
    fn new(memory: &Arc<Memory>) -> Self {
        Names { numbers: HashMap::default(), values: Vec::new(), memory: Arc::clone(memory) }
    }

    fn number(&mut self, value: T, bytes: usize) -> Result<u32> {
        if let Some(known) = self.numbers.get(&value) {
            return Ok(*known);
        }
        // Account for two copies of the value, and for hash table growth.
        self.memory.take(3 * size_of::<T>() + 2 * (bytes + ALLOCATION_BYTES) + 16)?;
        let number = u32::try_from(self.values.len()).map_err(|_| Error::internal("too many different values"))?;
        self.values.push(value.clone());
        self.numbers.insert(value, number);
        Ok(number)
    }

    fn of(&self, code: u64) -> Option<&T> {
        self.values.get(usize::try_from(code).ok()?)
    }
}

impl Names<String> {
    /// Like [`Names::number`], but copies only a new string.
    fn number_of(&mut self, text: &str) -> Result<u32> {
        self.numbers.get(text).copied().map_or_else(|| self.number(text.to_owned(), text.len()), Ok)
    }
}

/// Reads strings as codes.
struct Texts {
    field: ValuesField,
    missing: Option<String>,
    column: Option<StrColumn>,
    dictionary: Dictionary,
    ords: Option<Arc<NumberColumn>>,
    /// Fielddata, for a field without doc values.
    words: Option<Words>,
    entries: Option<Entries>,
    scripted: Option<Box<Scripted>>,
    /// Maps the current segment's term ordinals to code plus one. 0 means not yet looked up.
    known: Vec<u32>,
    names: Names<String>,
}

/// Marks a term to skip: a flat object entry under another path.
const LEFT_OUT: u32 = u32::MAX;

impl Texts {
    fn new(field: ValuesField, memory: &Arc<Memory>) -> Result<Self> {
        let missing = field.missing.as_ref().map(crate::sort::keys::text_of);
        Ok(Texts {
            field,
            missing,
            column: None,
            dictionary: Dictionary::of_column(None),
            ords: None,
            words: None,
            entries: None,
            scripted: None,
            known: Vec::new(),
            names: Names::new(memory),
        })
    }

    fn open(&mut self, place: SegmentContext<'_>) -> Result<()> {
        (self.column, self.ords) = match &self.field.column {
            Some(name) => (place.view.texts(place.segment, name)?, place.view.numbers(place.segment, name)?),
            None => (None, None),
        };
        self.dictionary = Dictionary::of_column(self.column.clone());
        self.entries = self.field.flat_path.as_ref().map(|path| Entries::find(self.column.as_ref(), path)).transpose()?;
        self.scripted = Scripted::open(&self.field, place)?;
        self.words = self.field.words.map(|field| Words::read(place.segment, field, &self.names.memory)).transpose()?;
        let terms = self.words.as_ref().map(Words::count).or_else(|| self.column.as_ref().map(|column| column.num_terms())).unwrap_or(0);
        self.known.clear();
        self.names.memory.take(terms.saturating_sub(self.known.capacity()) * size_of::<u32>())?;
        self.known.resize(terms, 0);
        Ok(())
    }

    fn number(&mut self, ord: u64) -> Result<u32> {
        if let Some(words) = &self.words {
            let text = words.text(ord)?;
            let bytes = text.len();
            return self.names.number(text, bytes);
        }
        if self.column.is_none() || self.entries.as_ref().is_some_and(|entries| !entries.has(ord)) {
            return Ok(LEFT_OUT);
        }
        let text = self.dictionary.term(ord).ok_or_else(|| Error::internal("cannot read the index: a term is missing"))?;
        self.names.number_of(if self.entries.is_some() { split_flat_entry(&text).1 } else { &text })
    }

    fn read(&mut self, batch: &Batch<'_>, read: &mut Read<u64>) -> Result<()> {
        match &mut self.scripted {
            Some(scripted) => scripted.texts(batch, read, &mut |text| self.names.number_of(text))?,
            None => self.read_field(batch.docs, read)?,
        }
        if let Some(missing) = &self.missing {
            read.fill(batch.docs.len(), self.names.number_of(missing)?.into());
        }
        Ok(())
    }

    fn read_field(&mut self, docs: &[DocId], read: &mut Read<u64>) -> Result<()> {
        if let Some(constant) = &self.field.constant {
            let number = self.names.number(constant.clone(), constant.len())?;
            read.all(docs.len(), u64::from(number));
            return Ok(());
        }
        match &self.words {
            Some(words) => words.of(docs, read),
            None => read.read(self.ords.as_deref(), docs),
        }
        for at in 0..read.values.len() {
            let Some(ord) = read.values.get(at).copied() else { break };
            let known = self.known.get(ord as usize).copied().unwrap_or(0);
            let number = match known {
                0 => {
                    let number = self.number(ord)?;
                    if let Some(slot) = self.known.get_mut(ord as usize) {
                        *slot = if number == LEFT_OUT { LEFT_OUT } else { number + 1 };
                    }
                    number
                }
                LEFT_OUT => LEFT_OUT,
                known => known - 1,
            };
            if let Some(value) = read.values.get_mut(at) {
                *value = u64::from(number);
            }
        }
        if self.entries.is_some() {
            read.retain(|number| number != u64::from(LEFT_OUT));
        }
        Ok(())
    }
}

/// Reads IP addresses as codes. Decoding an address is slow, so its code is cached per segment under its compact value.
struct Ips {
    field: ValuesField,
    missing: Option<Ipv6Addr>,
    column: Option<Arc<NumberColumn>>,
    known: HashMap<u64, u32, RandomState>,
    names: Names<Ipv6Addr>,
}

impl Ips {
    fn new(field: ValuesField, memory: &Arc<Memory>) -> Result<Self> {
        let missing = field.missing.as_ref().map(ip_of).transpose()?;
        Ok(Ips { field, missing, column: None, known: HashMap::default(), names: Names::new(memory) })
    }

    fn open(&mut self, place: SegmentContext<'_>) -> Result<()> {
        self.known.clear();
        self.column = match &self.field.column {
            Some(name) => place.view.numbers(place.segment, name)?,
            None => None,
        };
        Ok(())
    }

    fn read(&mut self, docs: &[DocId], read: &mut Read<u64>) -> Result<()> {
        read.read(self.column.as_deref(), docs);
        if let Some(addresses) = self.column.as_deref().and_then(NumberColumn::addresses) {
            for value in &mut read.values {
                let number = match self.known.get(value) {
                    Some(number) => *number,
                    None => {
                        let code = u32::try_from(*value).map_err(|_| Error::internal("an address has no number"))?;
                        let number = self.names.number(Ipv6Addr::from_bits(addresses.compact_to_u128(code)), 0)?;
                        self.known.insert(*value, number);
                        number
                    }
                };
                *value = u64::from(number);
            }
        }
        if let Some(missing) = self.missing {
            let number = self.names.number(missing, 0)?;
            read.fill(docs.len(), u64::from(number));
        }
        Ok(())
    }
}
