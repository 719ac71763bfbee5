//! The moments of many buckets, in arrays by bucket ordinal. Only the arrays that the aggregation
//! shows exist.

use super::moments::{Moments, Sum};
use crate::aggregations::collector::ByBucket;
use crate::aggregations::memory::Memory;
use crate::aggregations::reading::Read;
use tandem_common::Result;

/// The maximum span of bucket ordinals that [`MomentColumns::add_near`] handles.
pub(super) const NEAR: usize = 64;

/// The moments that must be right. The count of `Min` and `Max` only tells whether there is a
/// value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Needs {
    Min,
    Max,
    Sum,
    Stats,
    Squares,
}

#[derive(Clone, Copy, Default)]
struct Total {
    count: u64,
    sum: Sum,
}

impl Total {
    #[inline]
    fn add(&mut self, value: f64) {
        self.count += 1;
        self.sum.add(value);
    }
}

#[derive(Clone, Copy)]
struct Ends {
    min: f64,
    max: f64,
}

impl Default for Ends {
    fn default() -> Self {
        Ends {
            min: f64::INFINITY,
            max: f64::NEG_INFINITY,
        }
    }
}

impl Ends {
    #[inline]
    fn add(&mut self, value: f64) {
        self.min = if value < self.min { value } else { self.min };
        self.max = if value > self.max { value } else { self.max };
    }
}

/// One batch's subtotals for one bucket.
#[derive(Clone, Copy, Default)]
struct Part {
    count: u64,
    sum: f64,
    ends: Ends,
}

pub(super) struct MomentColumns {
    pub(super) needs: Needs,
    totals: Vec<Total>,
    ends: Vec<Ends>,
    squares: Vec<Sum>,
}

fn entry<T: Copy + Default>(column: &[T], bucket: u32) -> T {
    column.get(bucket as usize).copied().unwrap_or_default()
}

/// Calls `add` with each value and the bucket of its document.
fn each(read: &Read<f64>, buckets: &[u32], mut add: impl FnMut(usize, f64)) {
    read.at
        .iter()
        .zip(&read.values)
        .for_each(|(at, value)| add(buckets[*at as usize] as usize, *value));
}

impl MomentColumns {
    pub(super) fn new(needs: Needs) -> Self {
        MomentColumns {
            needs,
            totals: Vec::new(),
            ends: Vec::new(),
            squares: Vec::new(),
        }
    }

    /// Makes room for the buckets up to this one. It must precede every change of a bucket.
    ///
    /// # Errors
    /// The memory limit is exceeded.
    pub(super) fn grow(&mut self, bucket: u32, memory: &Memory) -> Result<()> {
        let length = bucket as usize + 1;
        if self.totals.len() >= length {
            return Ok(());
        }
        if self.needs != Needs::Sum {
            memory.grow(&mut self.ends, length)?;
        }
        if self.needs == Needs::Squares {
            memory.grow(&mut self.squares, length)?;
        }
        memory.grow(&mut self.totals, length)
    }

    pub(super) fn of(&self, bucket: u32) -> Moments {
        let Total { count, sum } = entry(&self.totals, bucket);
        let Ends { min, max } = entry(&self.ends, bucket);
        Moments {
            count,
            sum,
            min,
            max,
            squares: entry(&self.squares, bucket),
            ..Moments::default()
        }
    }

    pub(super) fn update(&mut self, bucket: u32, change: impl FnOnce(&mut Moments)) {
        let mut moments = self.of(bucket);
        let at = bucket as usize;
        change(&mut moments);
        self.totals[at] = Total {
            count: moments.count,
            sum: moments.sum,
        };
        if let Some(ends) = self.ends.get_mut(at) {
            *ends = Ends {
                min: moments.min,
                max: moments.max,
            };
        }
        if let Some(squares) = self.squares.get_mut(at) {
            *squares = moments.squares;
        }
    }

    /// Adds each value to the bucket of its document.
    pub(super) fn add_each(&mut self, read: &Read<f64>, buckets: &[u32]) {
        let totals = self.totals.as_mut_slice();
        let ends = self.ends.as_mut_slice();
        let squares = self.squares.as_mut_slice();
        match self.needs {
            Needs::Min => each(read, buckets, |bucket, value| {
                if value < ends[bucket].min || ends[bucket].min == f64::INFINITY {
                    totals[bucket].count = 1;
                    ends[bucket].add(value);
                }
            }),
            Needs::Max => each(read, buckets, |bucket, value| {
                if value > ends[bucket].max || ends[bucket].max == f64::NEG_INFINITY {
                    totals[bucket].count = 1;
                    ends[bucket].add(value);
                }
            }),
            Needs::Sum => each(read, buckets, |bucket, value| totals[bucket].add(value)),
            Needs::Stats | Needs::Squares => each(read, buckets, |bucket, value| {
                totals[bucket].add(value);
                ends[bucket].add(value);
                if let Some(squares) = squares.get_mut(bucket) {
                    squares.add(value * value);
                }
            }),
        }
    }

    /// Adds each document's only value to its bucket, but no squares. All bucket ordinals must be
    /// in `least..least + NEAR`.
    pub(super) fn add_near<const WITH_ENDS: bool>(
        &mut self,
        values: &[f64],
        buckets: &[u32],
        least: u32,
    ) {
        // Two accumulators per bucket, so that no addition depends on the previous one.
        let mut parts = [[Part::default(); 2]; NEAR];
        for (at, (value, bucket)) in values.iter().zip(buckets).enumerate() {
            let part = &mut parts[bucket.wrapping_sub(least) as usize % NEAR][at % 2];
            part.count = part.count.wrapping_add(1);
            part.sum += value;
            if WITH_ENDS {
                part.ends.add(*value);
            }
        }
        for (bucket, [even, odd]) in (least as usize..self.totals.len()).zip(&parts) {
            if even.count + odd.count == 0 {
                continue;
            }
            self.totals[bucket].count += even.count + odd.count;
            self.totals[bucket].sum.add(even.sum + odd.sum);
            if WITH_ENDS {
                let ends = &mut self.ends[bucket];
                *ends = Ends {
                    min: ends.min.min(even.ends.min).min(odd.ends.min),
                    max: ends.max.max(even.ends.max).max(odd.ends.max),
                };
            }
        }
    }

    /// As [`Collector::metric`](crate::aggregations::collector::Collector::metric).
    pub(super) fn metric(&self, name: &str) -> Option<ByBucket<'_>> {
        let pick: fn(Total, Ends) -> f64 = match name {
            "count" => |total, _| total.count as f64,
            "sum" => |total, _| total.sum.value,
            "avg" => |total, _| total.sum.value / total.count as f64,
            "min" => |_, ends| ends.min,
            "max" => |_, ends| ends.max,
            _ => return None,
        };
        Some(Box::new(move |bucket: u32| {
            pick(entry(&self.totals, bucket), entry(&self.ends, bucket))
        }))
    }
}
