//! Multi-field keys: each combination of a document's values in several fields is one key.

use super::cells::Cells;
use super::collector::Batch;
use super::keys::{Keys, code_of_interval, code_of_long, interval_of_code};
use super::memory::Memory;
use super::partial::Key;
use super::reading::{Doubles, Longs, Points};
use crate::filter::SegmentContext;
use foldhash::fast::RandomState;
use std::collections::HashMap;
use std::sync::Arc;
use tandem_common::{Error, Result};
use tandem_mapping::field_types::DateRounding;

/// The values of one field, raw or rounded.
pub(super) enum Part {
    /// The field is unmapped.
    Absent,
    Values(Box<Keys>),
    /// Numbers, rounded down to this interval.
    Histogram(Doubles, f64),
    /// Dates, rounded down to an interval.
    Dates(Longs, DateRounding),
    /// Geo points, mapped to tiles.
    Tiles(Points, Cells),
}

/// One field of a combination.
pub(super) struct Field {
    pub(super) part: Part,
    /// Whether a document without a value gets a `null` key instead of being skipped.
    pub(super) with_missing: bool,
    /// Whether a document's duplicate numbers, or its numbers in the same interval, each count.
    pub(super) with_repeats: bool,
}

impl Field {
    fn open(&mut self, place: SegmentContext<'_>) -> Result<()> {
        match &mut self.part {
            Part::Absent => Ok(()),
            Part::Values(keys) => keys.open(place),
            Part::Histogram(values, _) => values.open(place),
            Part::Dates(values, _) => values.open(place),
            Part::Tiles(points, _) => points.open(place),
        }
    }

    /// Reads each document's codes into `out`, in the order of `docs`.
    fn read(&mut self, batch: &Batch<'_>, out: &mut Vec<Vec<Option<u64>>>) -> Result<()> {
        out.iter_mut().for_each(Vec::clear);
        out.resize_with(batch.docs.len(), Vec::new);
        let with_repeats = self.with_repeats;
        let mut add = |at: u32, code: u64| {
            if let Some(codes) = out.get_mut(at as usize)
                && (with_repeats || codes.last() != Some(&Some(code)))
            {
                codes.push(Some(code));
            }
        };
        match &mut self.part {
            Part::Absent | Part::Tiles(..) => {}
            Part::Values(keys) => {
                if with_repeats && !keys.has_small_codes() {
                    keys.read_all(batch)?
                } else {
                    keys.read(batch)?
                };
                keys.read.at.iter().zip(&keys.read.values).for_each(|(at, code)| add(*at, *code));
            }
            Part::Histogram(values, interval) => {
                values.read(batch)?;
                let code = |value: &f64| code_of_interval((value / *interval).floor());
                values.read.at.iter().zip(&values.read.values).for_each(|(at, value)| add(*at, code(value)));
            }
            Part::Dates(values, rounding) => {
                values.read(batch)?;
                let mut known = (0, 0);
                for (at, millis) in values.read.at.iter().zip(&values.read.values) {
                    if !(known.0..known.1).contains(millis) {
                        let start = rounding.round(*millis);
                        known = (start, rounding.next(start));
                    }
                    add(*at, code_of_long(known.0));
                }
            }
        }
        if let Part::Tiles(points, cells) = &mut self.part {
            points.read(batch.docs);
            for (at, place) in points.each() {
                let Some(codes) = out.get_mut(at) else { continue };
                let code = Some(cells.of(place));
                if !codes.contains(&code) {
                    codes.push(code);
                }
            }
        }
        if self.with_missing {
            out.iter_mut().filter(|codes| codes.is_empty()).for_each(|codes| codes.push(None));
        }
        Ok(())
    }

    fn key(&self, code: Option<u64>) -> Key {
        let Some(code) = code else { return Key::Null };
        let number = (code ^ (1 << 63)) as i64;
        match &self.part {
            Part::Absent => Key::Null,
            Part::Values(keys) => keys.key(code),
            Part::Histogram(_, interval) => Key::Double(interval_of_code(code) * interval),
            Part::Dates(..) => Key::Long(number),
            Part::Tiles(..) => Key::Unsigned(code),
        }
    }
}

/// Assigns a number to each distinct combination in a shard.
pub(super) struct Combinations {
    fields: Vec<Field>,
    read: Vec<Vec<Vec<Option<u64>>>>,
    numbers: HashMap<Box<[Option<u64>]>, u32, RandomState>,
    known: Vec<Box<[Option<u64>]>>,
    memory: Arc<Memory>,
}

impl Combinations {
    pub(super) fn new(fields: Vec<Field>, memory: &Arc<Memory>) -> Self {
        let read = fields.iter().map(|_| Vec::new()).collect();
        Combinations { fields, read, numbers: HashMap::default(), known: Vec::new(), memory: Arc::clone(memory) }
    }

    pub(super) fn open(&mut self, place: SegmentContext<'_>) -> Result<()> {
        self.fields.iter_mut().try_for_each(|field| field.open(place))
    }

    /// Calls `take` for each combination of each document, with the index in `batch` and the combination's number.
    ///
    /// # Errors
    /// The memory limit is exceeded, or `take` fails.
    pub(super) fn each(&mut self, batch: &Batch<'_>, take: &mut dyn FnMut(usize, u64) -> Result<()>) -> Result<()> {
        for (field, read) in self.fields.iter_mut().zip(&mut self.read) {
            field.read(batch, read)?;
        }
        let mut combination = Vec::with_capacity(self.fields.len());
        let mut lists: Vec<&[Option<u64>]> = Vec::with_capacity(self.fields.len());
        for at in 0..batch.docs.len() {
            lists.clear();
            lists.extend(self.read.iter().map(|read| read.get(at).map_or(&[][..], Vec::as_slice)));
            let count: usize = lists.iter().map(|codes| codes.len()).product();
            for number in 0..count {
                combination.clear();
                let mut rest = number;
                for codes in lists.iter().rev() {
                    combination.push(codes.get(rest % codes.len()).copied().flatten());
                    rest /= codes.len();
                }
                combination.reverse();
                let number = match self.numbers.get(combination.as_slice()) {
                    Some(known) => *known,
                    None => {
                        self.memory.take(2 * (size_of_val(combination.as_slice()) + 32))?;
                        let number = u32::try_from(self.known.len()).map_err(|_| Error::internal("too many combinations"))?;
                        self.known.push(combination.clone().into());
                        self.numbers.insert(combination.clone().into(), number);
                        number
                    }
                };
                take(at, u64::from(number))?;
            }
        }
        Ok(())
    }

    /// The number of combinations so far, and so that of the next new one.
    pub(super) fn count(&self) -> u64 {
        self.known.len() as u64
    }

    /// Returns the values of a combination.
    pub(super) fn key(&self, number: u64) -> Key {
        let codes = self.known.get(number as usize).into_iter().flat_map(|codes| codes.iter());
        Key::Several(self.fields.iter().zip(codes).map(|(field, code)| field.key(*code)).collect())
    }
}
