//! Multi-field keys: each combination of a document's values in several fields is one key.

use super::buckets::BucketTable;
use super::cells::Cells;
use super::collector::{Batch, Owning};
use super::date_intervals::{DateIntervals, NumberCounts};
use super::keys::{Keys, code_of_interval, interval_of_code};
use super::memory::Memory;
use super::partial::Key;
use super::reading::{Doubles, Longs, Points, Read};
use super::tuples::Tuples;
use crate::filter::SegmentContext;
use smallvec::SmallVec;
use std::cmp::Ordering;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tantivy::DocId;

/// The values of one field, raw or rounded.
pub(super) enum Part {
    /// The field is unmapped.
    Absent,
    Values(Box<Keys>),
    /// Numbers, rounded down to this interval.
    Histogram(Doubles, f64),
    /// Dates, rounded down to an interval.
    Dates(Longs, DateIntervals),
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
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        match &mut self.part {
            Part::Absent => Ok(()),
            Part::Values(keys) => keys.open(leaf),
            Part::Histogram(values, _) => values.open(leaf),
            Part::Dates(values, _) => values.open(leaf),
            Part::Tiles(points, _) => points.open(leaf),
        }
    }

    /// Reads each document's codes into `out`.
    fn read(&mut self, batch: &Batch<'_>, out: &mut Read<u64>) -> Result<()> {
        let mut with_repeats = self.with_repeats;
        match &mut self.part {
            Part::Absent => out.all(0, 0),
            Part::Values(keys) => {
                keys.read_all(batch)?;
                with_repeats &= !keys.has_small_codes();
                std::mem::swap(out, &mut keys.read);
            }
            Part::Histogram(values, interval) => {
                values.read(batch)?;
                out.take_over(&mut values.read, |value| {
                    code_of_interval(value / *interval)
                });
            }
            Part::Dates(values, intervals) => {
                values.read(batch)?;
                out.take_over(&mut values.read, |millis| intervals.number(millis).into());
            }
            Part::Tiles(points, cells) => {
                points.read(batch.docs);
                (out.at, out.values) = points
                    .each()
                    .map(|(at, point)| (at as u32, cells.of(point)))
                    .unzip();
                out.sort_each();
                with_repeats = false;
            }
        }
        if !with_repeats {
            out.dedup_each();
        }
        Ok(())
    }

    fn compare(&self, a: Option<u64>, b: Option<u64>) -> Ordering {
        match (&self.part, a, b) {
            (Part::Values(keys), Some(a), Some(b)) => keys.compare(a, b),
            _ => self.key(a).cmp(&self.key(b)),
        }
    }

    fn key(&self, code: Option<u64>) -> Key {
        let Some(code) = code else { return Key::Null };
        match &self.part {
            Part::Absent => Key::Null,
            Part::Values(keys) => keys.key(code),
            Part::Histogram(_, interval) => Key::Double(interval_of_code(code) * interval),
            Part::Dates(_, intervals) => Key::Long(intervals.start(code)),
            Part::Tiles(..) => Key::Unsigned(code),
        }
    }
}

/// A field, and the numbers of the combinations of its values with those of the fields before it.
struct Level {
    field: Field,
    /// The owning bucket is twice the number from the level before, plus one if the value is
    /// missing.
    table: BucketTable,
    /// The owning bucket of each number.
    owners: Vec<u32>,
}

/// Assigns a dense number to each distinct combination in a shard. It goes one field after the
/// other, which takes only lookups in arrays if the fields have few values.
pub(super) struct Combinations {
    levels: Vec<Level>,
    /// If set, it numbers whole combinations instead of the tables of the levels.
    tuples: Option<Tuples>,
    /// For `tuples`, the codes of each field in the last batch.
    columns: Vec<Vec<u64>>,
    codes: Read<u64>,
    /// The combinations of the last batch.
    pub(super) read: Read<u64>,
}

impl Combinations {
    pub(super) fn new(fields: Vec<Field>, memory: &Arc<Memory>) -> Self {
        let levels = fields
            .into_iter()
            .map(|field| Level {
                field,
                table: BucketTable::new(memory),
                owners: Vec::new(),
            })
            .collect();
        Combinations {
            levels,
            tuples: None,
            columns: Vec::new(),
            codes: Read::default(),
            read: Read::default(),
        }
    }

    /// Like [`Combinations::new`], for many combinations: each takes one lookup in a hash table. No
    /// field may be `with_missing`.
    pub(super) fn many(fields: Vec<Field>, memory: &Arc<Memory>) -> Self {
        let width = fields.len();
        Combinations {
            tuples: Some(Tuples::new(width, memory)),
            columns: vec![Vec::new(); width],
            ..Self::new(fields, memory)
        }
    }

    pub(super) fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        for Level { field, table, .. } in &mut self.levels {
            field.open(leaf)?;
            if let Part::Values(keys) = &field.part {
                keys.lowest()
                    .into_iter()
                    .for_each(|lowest| table.begin_at(lowest));
            }
        }
        Ok(())
    }

    /// Reads the number of each combination of each document into [`Combinations::read`].
    ///
    /// # Errors
    /// The memory limit is exceeded.
    pub(super) fn read(&mut self, batch: &Batch<'_>) -> Result<()> {
        let read = &mut self.read;
        let codes = &mut self.codes;
        let mut owners = Vec::new();
        let mut numbers = Vec::new();
        read.all(batch.docs.len(), 0);
        if let Some(tuples) = &mut self.tuples {
            for (done, level) in self.levels.iter_mut().enumerate() {
                budget::spend(1 + read.at.len() / 16);
                level.field.read(batch, codes)?;
                if read.at != codes.at || !read.has_one_each(batch.docs.len()) {
                    cross_columns(&mut self.columns[..done], read, codes);
                }
                std::mem::swap(&mut self.columns[done], &mut codes.values);
            }
            return tuples.number_all(&self.columns, &mut read.values);
        }
        for level in &mut self.levels {
            budget::spend(1 + read.at.len() / 16);
            level.field.read(batch, codes)?;
            owners.clear();
            if read.at == codes.at && read.has_one_each(batch.docs.len()) {
                owners.extend(read.values.iter().map(|number| *number as u32 * 2));
            } else {
                *codes = cross(read, codes, level.field.with_missing, &mut owners);
                read.at.clone_from(&codes.at);
            }
            level
                .table
                .find_all(Owning::Each(&owners), &codes.values, &mut numbers)?;
            if level.owners.len() < level.table.len() {
                level.owners.resize(level.table.len(), 0);
                numbers
                    .iter()
                    .zip(&owners)
                    .for_each(|(number, owner)| level.owners[*number as usize] = *owner);
            }
            read.values.clear();
            read.values
                .extend(numbers.iter().map(|number| u64::from(*number)));
        }
        Ok(())
    }

    /// Counts the documents of each combination without numbering each document. Returns `None`
    /// unless the only field has dates, and those of this block are in a few intervals.
    ///
    /// # Errors
    /// The memory limit is exceeded.
    pub(super) fn count_block(
        &mut self,
        batch: &Batch<'_>,
        block: usize,
    ) -> Result<Option<NumberCounts>> {
        self.count_dates(|dates, intervals| {
            let Some(bounds) = dates
                .block_bounds(block)
                .filter(|bounds| intervals.can_count(*bounds))
            else {
                return Ok(None);
            };
            dates.read(batch)?;
            Ok(intervals.count(&dates.read.values, bounds))
        })
    }

    /// Like [`Self::count_block`], from the counts that are cached if `docs` is a whole segment.
    ///
    /// # Errors
    /// The memory limit is exceeded, or the index cannot be read.
    pub(super) fn count_segment(
        &mut self,
        leaf: SegmentContext<'_>,
        docs: &Range<DocId>,
    ) -> Result<Option<NumberCounts>> {
        self.count_dates(|dates, intervals| {
            // Only a single-valued column has block bounds. The cached counts leave out the repeats
            // of a document.
            let counts = if dates.block_bounds(0).is_some() {
                intervals.of_segment(dates, leaf, docs)?
            } else {
                None
            };
            Ok(counts.map(|counts| {
                counts
                    .iter()
                    .map(|(start, documents)| (intervals.number_of_start(*start), *documents))
                    .collect()
            }))
        })
    }

    /// Turns the counts of intervals into those of combinations, if the only field has dates.
    fn count_dates(
        &mut self,
        count: impl FnOnce(&mut Longs, &mut DateIntervals) -> Result<Option<NumberCounts>>,
    ) -> Result<Option<NumberCounts>> {
        let [
            Level {
                field:
                    Field {
                        part: Part::Dates(dates, intervals),
                        with_missing: false,
                        ..
                    },
                table,
                owners,
            },
        ] = self.levels.as_mut_slice()
        else {
            return Ok(None);
        };
        let Some(mut counts) = count(dates, intervals)? else {
            return Ok(None);
        };
        for (number, _) in &mut counts {
            *number = table.ordinal(0, (*number).into())?;
        }
        owners.resize(table.len(), 0);
        Ok(Some(counts))
    }

    /// The number of combinations so far, and so that of the next new one.
    pub(super) fn count(&self) -> u64 {
        self.tuples.as_ref().map_or_else(
            || self.levels.last().map_or(0, |level| level.table.len()),
            Tuples::count,
        ) as u64
    }

    fn codes(&self, mut number: u64) -> SmallVec<[Option<u64>; 4]> {
        if let Some(tuples) = &self.tuples {
            return tuples.of(number).iter().copied().map(Some).collect();
        }
        let each = self.levels.iter().rev().map(|level| {
            let owner = level.owners[number as usize];
            let code = level.table.keys()[number as usize];
            number = u64::from(owner / 2);
            owner.is_multiple_of(2).then_some(code)
        });
        let mut codes: SmallVec<_> = each.collect();
        codes.reverse();
        codes
    }

    /// Returns the values of a combination.
    pub(super) fn key(&self, number: u64) -> Key {
        Key::Several(
            self.levels
                .iter()
                .zip(self.codes(number))
                .map(|(level, code)| level.field.key(code))
                .collect(),
        )
    }

    /// Compares two combinations as their keys compare.
    pub(super) fn compare(&self, a: u64, b: u64) -> Ordering {
        match &self.tuples {
            Some(tuples) => self.compare_codes(
                tuples
                    .of(a)
                    .iter()
                    .zip(tuples.of(b))
                    .map(|(a, b)| (Some(*a), Some(*b))),
            ),
            None => self.compare_codes(self.codes(a).into_iter().zip(self.codes(b))),
        }
    }

    fn compare_codes(&self, pairs: impl Iterator<Item = (Option<u64>, Option<u64>)>) -> Ordering {
        let mut each = self
            .levels
            .iter()
            .zip(pairs)
            .map(|(level, (a, b))| level.field.compare(a, b));
        each.find(|ordering| ordering.is_ne())
            .unwrap_or(Ordering::Equal)
    }
}

/// Repeats each row of `columns` for each code of its document, and the codes to match. `rows.at`
/// has the document of each row.
fn cross_columns(columns: &mut [Vec<u64>], rows: &mut Read<u64>, codes: &mut Read<u64>) {
    let mut owners = Vec::new();
    rows.values = (0..rows.at.len() as u64).collect();
    *codes = cross(rows, codes, false, &mut owners);
    rows.at.clone_from(&codes.at);
    for column in columns {
        budget::spend(1 + owners.len() / 16);
        *column = owners
            .iter()
            .map(|owner| column[*owner as usize / 2])
            .collect();
    }
}

/// Pairs each number of a document with each of its codes. Returns the codes, and appends the
/// owning bucket of each to `owners`.
fn cross(
    numbers: &Read<u64>,
    codes: &Read<u64>,
    with_missing: bool,
    owners: &mut Vec<u32>,
) -> Read<u64> {
    let mut pairs = Read::default();
    let mut first = 0;
    for (at, number) in numbers.at.iter().zip(&numbers.values) {
        first += codes.at[first..]
            .iter()
            .take_while(|other| *other < at)
            .count();
        let own = &codes.values[first
            ..first
                + codes.at[first..]
                    .iter()
                    .take_while(|other| *other == at)
                    .count()];
        budget::spend(1 + own.len() / 16);
        let is_missing = own.is_empty() && with_missing;
        pairs
            .values
            .extend_from_slice(if is_missing { &[0] } else { own });
        pairs.at.resize(pairs.values.len(), *at);
        owners.resize(
            pairs.values.len(),
            *number as u32 * 2 + u32::from(is_missing),
        );
    }
    pairs
}
