//! An HdrHistogram for doubles: the width of a bucket is proportional to its values.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A histogram of non-negative values, with a given number of significant digits.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(in crate::aggregations) struct Hdr {
    /// How many buckets there are between one power of two and the next.
    steps: u32,
    /// The value counts, by exponent and step.
    counts: BTreeMap<(i16, u32), u64>,
    zeros: u64,
}

impl Hdr {
    pub(super) fn new(digits: u32) -> Self {
        // HdrHistogram rounds `2 * 10^digits` up to a power of two. Half of that many steps lie
        // between one power of two and the next.
        let steps = (2 * 10_u32.pow(digits)).next_power_of_two() / 2;
        Hdr {
            steps,
            counts: BTreeMap::new(),
            zeros: 0,
        }
    }

    fn bucket_of(&self, value: f64) -> (i16, u32) {
        let exponent = value.log2().floor() as i16;
        // `log2` may have rounded up to the next exponent.
        let exponent = if 2_f64.powi(i32::from(exponent)) > value {
            exponent - 1
        } else {
            exponent
        };
        let step = (value / 2_f64.powi(i32::from(exponent)) * f64::from(self.steps)).floor() as u32;
        (exponent, step)
    }

    /// Adds a value, which must not be negative. Returns whether that allocated memory.
    pub(super) fn add(&mut self, value: f64) -> bool {
        if value <= 0.0 {
            self.zeros += 1;
            return false;
        }
        let count = self.counts.entry(self.bucket_of(value)).or_default();
        *count += 1;
        *count == 1
    }

    pub(super) fn merge(&mut self, other: Hdr) {
        self.zeros += other.zeros;
        for (position, count) in other.counts {
            *self.counts.entry(position).or_default() += count;
        }
    }

    fn total(&self) -> u64 {
        self.zeros + self.counts.values().sum::<u64>()
    }

    /// Returns a quantile, or NaN if the histogram is empty.
    pub(super) fn quantile(&self, share: f64) -> f64 {
        let total = self.total();
        let Some(((lowest, _), _)) = self.counts.first_key_value() else {
            return if total > 0 { 0.0 } else { f64::NAN };
        };
        let wanted = ((share.next_down().max(0.0) * total as f64).ceil() as u64).max(1);
        let unit = |exponent: i16| 2_f64.powi(i32::from(exponent)) / f64::from(self.steps);
        let mut seen = self.zeros;
        if seen >= wanted {
            return 0.0;
        }
        for ((exponent, step), count) in &self.counts {
            seen += count;
            if seen >= wanted {
                let low = f64::from(*step) * unit(*exponent);
                // The highest equivalent value of the bucket, at the resolution of the lowest
                // bucket.
                return if share == 0.0 {
                    low
                } else {
                    low + unit(*exponent) - unit(*lowest)
                };
            }
        }
        f64::NAN
    }

    /// Returns the fraction of values up to a value, or NaN if the histogram is empty.
    pub(super) fn rank(&self, value: f64) -> f64 {
        let position = if value > 0.0 {
            Some(self.bucket_of(value))
        } else {
            None
        };
        let below: u64 = self
            .counts
            .iter()
            .take_while(|(found, _)| position.is_some_and(|position| **found <= position))
            .map(|(_, count)| count)
            .sum();
        (self.zeros + below) as f64 / self.total() as f64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_accurate_to_the_significant_digits() {
        let mut all = Hdr::new(3);
        (1..=10_000).for_each(|value| {
            all.add(f64::from(value));
        });
        for share in [0.001, 0.25, 0.5, 0.99] {
            let expected = share * 10_000.0;
            assert!(
                (all.quantile(share) / expected - 1.0).abs() < 0.001,
                "{share}: {}",
                all.quantile(share)
            );
            assert!((all.rank(expected) - share).abs() < 0.001);
        }
        assert!(Hdr::new(3).quantile(0.5).is_nan());
    }
}
