//! Numbers the intervals of a date rounding, and finds that of a date without calendar arithmetic.
//!
//! Time is cut into cells that are about as long as an interval at most, so that a cell touches two
//! intervals. A direct-mapped cache holds both for each cell.

use super::collector::{Batch, each_list};
use super::reading::{Longs, Read, whole_column};
use crate::filter::SegmentContext;
use foldhash::fast::RandomState;
use smallvec::SmallVec;
use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_mapping::field_types::DateRounding;
use tantivy::DocId;

const CELLS_MIN: usize = 16;
const CELLS_MAX: usize = 1 << 14;
/// Up to this many cells, a pass over the dates for each is faster than a look-up for each date.
const PASSES_MAX: i64 = 12;

/// The cache key of a segment's [`DocCounts`].
#[derive(PartialEq, Eq, Hash)]
struct CountsByInterval {
    column: String,
    rounding: DateRounding,
}

/// The starts of intervals with their doc counts.
pub(super) type DocCounts = Vec<(i64, u64)>;

/// The numbers of intervals or of combinations, with their doc counts.
pub(super) type NumberCounts = SmallVec<[(u32, u64); 4]>;

/// Two adjacent intervals, `start..border` and `border..end`. Either may be empty.
#[derive(Clone, Copy, Default)]
struct Pair {
    start: i64,
    border: i64,
    end: i64,
    numbers: [u32; 2],
}

pub(super) struct DateIntervals {
    rounding: DateRounding,
    /// A cell is `2^shift` milliseconds long.
    shift: u32,
    /// Its length is a power of two.
    cells: Vec<Pair>,
    misses: usize,
    numbers: HashMap<i64, u32, RandomState>,
    /// The start of each interval, by its number.
    starts: Vec<i64>,
}

impl DateIntervals {
    pub(super) fn new(rounding: &DateRounding) -> Self {
        let start = rounding.round(0);
        let shift = rounding.next(start).saturating_sub(start).max(1).ilog2();
        let cells = vec![Pair::default(); CELLS_MIN];
        DateIntervals {
            rounding: rounding.clone(),
            shift,
            cells,
            misses: 0,
            numbers: HashMap::default(),
            starts: Vec::new(),
        }
    }

    /// Returns the number of the interval that contains a date. Numbers are dense, and in no order.
    #[inline]
    pub(super) fn number(&mut self, millis: i64) -> u32 {
        match self.cells.get(self.cell(millis)) {
            Some(pair) if (pair.start <= millis) & (millis < pair.end) => {
                pair.numbers[usize::from(millis >= pair.border)]
            }
            _ => self.look_up(millis),
        }
    }

    /// Returns the number of the interval that contains both dates, if there is one.
    pub(super) fn number_of_both(&mut self, (low, high): (i64, i64)) -> Option<u32> {
        // Bounds that are far apart need no look-up, which would number intervals without
        // documents.
        (high.saturating_sub(low) >> self.shift < 4)
            .then(|| self.number(low))
            .filter(|number| *number == self.number(high))
    }

    /// Whether dates with these bounds are close enough for [`Self::count`].
    pub(super) fn can_count(&self, (low, high): (i64, i64)) -> bool {
        high.checked_sub(low)
            .is_some_and(|span| span >> self.shift < PASSES_MAX)
    }

    /// Counts dates by interval with one pass for each, if their bounds are at most a few intervals
    /// apart. Returns the intervals' numbers with their counts.
    pub(super) fn count(&mut self, dates: &[i64], (low, high): (i64, i64)) -> Option<NumberCounts> {
        if !self.can_count((low, high)) {
            return None;
        }
        let mut counts = SmallVec::new();
        let mut from = low;
        let mut counted = 0;
        while counted < dates.len() as u64 {
            let number = self.number(from);
            let pair = self.cells[self.cell(from)];
            let end = Some(if from < pair.border {
                pair.border
            } else {
                pair.end
            })
            .filter(|end| *end > from)?;
            // The sign of a difference is found with vector instructions that a comparison lacks.
            let count_below = || {
                dates.iter().fold(0_u64, |sum, date| {
                    sum.wrapping_add(date.wrapping_sub(end).cast_unsigned() >> 63)
                })
            };
            let below = if end > high {
                dates.len() as u64
            } else {
                count_below()
            };
            if below > counted {
                counts.push((number, below - counted));
            }
            (from, counted) = (end, below);
        }
        Some(counts)
    }

    /// Returns the start and the doc count of each interval that has documents, if `docs` is a
    /// whole segment. The result is cached.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(super) fn of_segment(
        &self,
        values: &mut Longs,
        leaf: SegmentContext<'_>,
        docs: &Range<DocId>,
    ) -> Result<Option<Arc<DocCounts>>> {
        let are_few = values
            .bounds()
            .and_then(|(low, high)| high.checked_sub(low))
            .is_some_and(|span| span >> self.shift < CELLS_MAX as i64);
        if !are_few {
            return Ok(None);
        }
        let Some(column) = whole_column(values.field(), leaf, docs) else {
            return Ok(None);
        };
        let key = CountsByInterval {
            column: column.to_owned(),
            rounding: self.rounding.clone(),
        };
        let count = || {
            let mut intervals = Self::new(&self.rounding);
            let mut numbers = Read::default();
            let mut counts = Vec::new();
            each_list(docs.clone(), &mut |docs| {
                values.read(&Batch::of(docs))?;
                numbers.take_over(&mut values.read, |millis| intervals.number(millis));
                numbers.dedup_each();
                counts.resize(intervals.starts.len(), 0);
                numbers
                    .values
                    .iter()
                    .for_each(|number| counts[*number as usize] += 1);
                Ok(())
            })?;
            Ok(intervals.starts.into_iter().zip(counts).collect())
        };
        leaf.view
            .derived
            .get(
                key,
                |counts: &DocCounts| size_of_val(counts.as_slice()),
                count,
            )
            .map(Some)
    }

    /// Returns the start of the interval with this number.
    pub(super) fn start(&self, number: u64) -> i64 {
        self.starts
            .get(number as usize)
            .copied()
            .unwrap_or_default()
    }

    #[inline]
    fn cell(&self, millis: i64) -> usize {
        millis.wrapping_shr(self.shift) as usize & self.cells.len().wrapping_sub(1)
    }

    fn look_up(&mut self, millis: i64) -> u32 {
        budget::spend(4);
        self.misses += 1;
        if self.misses > self.cells.len() && self.cells.len() < CELLS_MAX {
            self.cells = vec![Pair::default(); self.cells.len() * 4];
        }
        let start = self.rounding.round(millis);
        let end = self.rounding.next(start);
        let number = self.number_of_start(start);
        let cell = self.cell(millis);
        let known = self.cells[cell];
        self.cells[cell] = match () {
            () if known.start < known.end && known.end == start => Pair {
                start: known.border,
                border: start,
                end,
                numbers: [known.numbers[1], number],
            },
            () if known.start < known.end && known.start == end && known.border == end => Pair {
                start,
                border: end,
                end: known.end,
                numbers: [number, known.numbers[1]],
            },
            () => Pair {
                start,
                border: start,
                end,
                numbers: [number; 2],
            },
        };
        number
    }

    /// Returns the number of the interval that begins at `start`.
    pub(super) fn number_of_start(&mut self, start: i64) -> u32 {
        *self.numbers.entry(start).or_insert_with(|| {
            self.starts.push(start);
            self.starts.len() as u32 - 1
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::fast_paths::Random;
    use tandem_mapping::field_types::{DateInterval, parse_zone};

    #[test]
    fn a_date_gets_the_interval_that_rounding_gives() {
        let random = &mut Random(1);
        for interval in [
            DateInterval::Minute,
            DateInterval::Hour,
            DateInterval::Day,
            DateInterval::Month,
            DateInterval::Fixed(7),
        ] {
            for zone in ["UTC", "Europe/Berlin", "+05:30"] {
                let rounding = DateRounding::new(interval, parse_zone(zone).unwrap(), 0);
                let mut intervals = DateIntervals::new(&rounding);
                for span in [50, 500_000, 40_000_000, 2_000_000_000] {
                    for _ in 0..500 {
                        // Around the end of summer time in 2023.
                        let millis = 1_698_541_200_000 + random.below(span) as i64
                            - random.below(span) as i64 * 3;
                        let number = intervals.number(millis);
                        assert_eq!(
                            intervals.start(number.into()),
                            rounding.round(millis),
                            "{interval:?} in {zone} at {millis}"
                        );
                    }
                }
            }
        }
    }
}
