//! Ted Dunning's merging t-digest, with about a hundred centroids. It uses OpenSearch's parameters,
//! so that the percentiles of small inputs match OpenSearch's.

use serde::{Deserialize, Serialize};

/// A centroid: its mean and its weight.
type Centroid = (f64, f64);

/// The digest of values.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(in crate::aggregations) struct TDigest {
    /// The requested compression.
    compression: f64,
    /// Sorted by mean.
    centroids: Vec<Centroid>,
    /// Values that were not merged yet.
    waiting: Vec<Centroid>,
    min: f64,
    max: f64,
    /// Every other merge runs backwards, so that neither tail is favoured.
    backwards: bool,
}

impl TDigest {
    pub(super) fn new(compression: f64) -> Self {
        let compression = compression.max(10.0);
        TDigest {
            compression,
            centroids: Vec::new(),
            waiting: Vec::new(),
            min: f64::INFINITY,
            max: f64::NEG_INFINITY,
            backwards: false,
        }
    }

    /// The approximate number of centroids to keep.
    fn size(&self) -> usize {
        let fudge = if self.compression < 30.0 { 30.0 } else { 10.0 };
        (2.0 * self.compression + fudge) as usize
    }

    pub(super) fn add(&mut self, value: f64, weight: f64) {
        if self.waiting.is_empty() && self.waiting.capacity() == 0 {
            self.waiting.reserve(16);
        }
        if self.waiting.len() + self.centroids.len() + 1 >= self.size().saturating_mul(5) {
            // While values are being added, twice as many centroids are kept.
            self.merge_waiting(2.0 * self.compression);
        }
        self.waiting.push((value, weight));
        self.min = self.min.min(value);
        self.max = self.max.max(value);
    }

    /// Returns the approximate memory usage in bytes.
    pub(super) fn bytes(&self) -> usize {
        (self.centroids.capacity() + self.waiting.capacity()) * size_of::<Centroid>()
    }

    pub(super) fn merge(&mut self, other: TDigest) {
        for (mean, weight) in other.centroids.into_iter().chain(other.waiting) {
            self.add(mean, weight);
        }
        self.min = self.min.min(other.min);
        self.max = self.max.max(other.max);
    }

    /// Merges the buffered values and compresses the centroids.
    pub(super) fn compress(&mut self) {
        self.merge_waiting(2.0 * self.compression);
    }

    /// Returns the digest of the absolute deviations from a value.
    pub(super) fn deviations(&self, from: f64) -> TDigest {
        let mut deviations = TDigest::new(self.compression);
        self.centroids
            .iter()
            .for_each(|(mean, weight)| deviations.add((mean - from).abs(), *weight));
        deviations
    }

    fn weight(&self) -> f64 {
        self.centroids.iter().map(|(_, weight)| weight).sum()
    }

    fn merge_waiting(&mut self, compression: f64) {
        if self.waiting.is_empty() {
            return;
        }
        let mut incoming = std::mem::take(&mut self.waiting);
        incoming.append(&mut self.centroids);
        incoming.sort_by(|(a, _), (b, _)| a.total_cmp(b));
        if self.backwards {
            incoming.reverse();
        }
        let total: f64 = incoming.iter().map(|(_, weight)| weight).sum();
        // The scale function K2: centroids in the middle may be heavier than those at the ends.
        let normalizer = compression / (4.0 * (total / compression).ln() + 24.0);
        let limit = |share: f64| share * (1.0 - share) / normalizer;
        let count = incoming.len();
        let mut before = 0.0;
        let mut merged = Vec::<Centroid>::new();
        for (at, (mean, weight)) in incoming.into_iter().enumerate() {
            let may_merge = at > 1 && at + 1 < count;
            let last = if may_merge { merged.last_mut() } else { None };
            let Some(last) = last else {
                before += merged.last().map_or(0.0, |(_, weight)| *weight);
                merged.push((mean, weight));
                continue;
            };
            let proposed = last.1 + weight;
            if proposed <= total * limit(before / total).min(limit((before + proposed) / total)) {
                last.1 = proposed;
                last.0 += (mean - last.0) * weight / proposed;
            } else {
                before += last.1;
                merged.push((mean, weight));
            }
        }
        if self.backwards {
            merged.reverse();
        }
        self.backwards = !self.backwards;
        self.centroids = merged;
    }

    /// Returns a quantile, or NaN if the digest is empty.
    pub(super) fn quantile(&mut self, share: f64) -> f64 {
        self.compress();
        let total = self.weight();
        let (Some(first), Some(last)) = (self.centroids.first(), self.centroids.last()) else {
            return f64::NAN;
        };
        if self.centroids.len() == 1 {
            return first.0;
        }
        let index = share * total;
        if index < 1.0 {
            return self.min;
        }
        if first.1 > 1.0 && index < first.1 / 2.0 {
            return self.min + (index - 1.0) / (first.1 / 2.0 - 1.0) * (first.0 - self.min);
        }
        if index > total - 1.0 {
            return self.max;
        }
        if last.1 > 1.0 && total - index <= last.1 / 2.0 {
            return self.max - (total - index - 1.0) / (last.1 / 2.0 - 1.0) * (self.max - last.0);
        }
        let mut before = first.1 / 2.0;
        for (left, right) in self.centroids.iter().zip(self.centroids.iter().skip(1)) {
            let between = (left.1 + right.1) / 2.0;
            if before + between > index {
                // A centroid of weight 1 is an exact value, so there is no interpolation around it.
                if left.1 == 1.0 && index - before < 0.5 {
                    return left.0;
                }
                if right.1 == 1.0 && before + between - index <= 0.5 {
                    return right.0;
                }
                let alone = |weight: f64| if weight == 1.0 { 0.5 } else { 0.0 };
                let from_left = index - before - alone(left.1);
                let from_right = before + between - index - alone(right.1);
                return weighted_average((left.0, from_right), (right.0, from_left));
            }
            before += between;
        }
        self.max
    }

    /// Returns the fraction of values up to a value, or NaN if the digest is empty.
    pub(super) fn rank(&mut self, value: f64) -> f64 {
        self.compress();
        let total = self.weight();
        let (Some(first), Some(last)) = (self.centroids.first(), self.centroids.last()) else {
            return f64::NAN;
        };
        if value < self.min {
            return 0.0;
        }
        if value > self.max {
            return 1.0;
        }
        if self.centroids.len() == 1 {
            return 0.5;
        }
        if value < first.0 {
            return match value == self.min {
                true => 0.5 / total,
                false => {
                    (1.0 + (value - self.min) / (first.0 - self.min) * (first.1 / 2.0 - 1.0))
                        / total
                }
            };
        }
        if value > last.0 {
            return match value == self.max {
                true => 1.0 - 0.5 / total,
                false => {
                    1.0 - (1.0 + (self.max - value) / (self.max - last.0) * (last.1 / 2.0 - 1.0))
                        / total
                }
            };
        }
        let mut before = 0.0;
        for (left, right) in self.centroids.iter().zip(self.centroids.iter().skip(1)) {
            if left.0 == value {
                let same: f64 = self
                    .centroids
                    .iter()
                    .filter(|(mean, _)| *mean == value)
                    .map(|(_, weight)| weight)
                    .sum();
                return (before + same / 2.0) / total;
            }
            if value < right.0 {
                if left.1 == 1.0 && right.1 == 1.0 {
                    return (before + 1.0) / total;
                }
                let alone = |weight: f64| if weight == 1.0 { 0.5 } else { 0.0 };
                let between = (left.1 + right.1) / 2.0 - alone(left.1) - alone(right.1);
                let base = before + left.1 / 2.0 + alone(left.1);
                return (base + between * (value - left.0) / (right.0 - left.0)) / total;
            }
            before += left.1;
        }
        1.0 - 0.5 / total
    }
}

fn weighted_average((a, a_weight): Centroid, (b, b_weight): Centroid) -> f64 {
    let average = (a * a_weight + b * b_weight) / (a_weight + b_weight);
    average.clamp(a.min(b), a.max(b))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_of_few_values_are_exact() {
        let mut digest = TDigest::new(100.0);
        [7.0, 1.0, 5.0]
            .into_iter()
            .for_each(|value| digest.add(value, 1.0));
        let quantiles = [0.01, 0.25, 0.5, 0.75, 0.99].map(|share| digest.quantile(share));
        assert_eq!(quantiles, [1.0, 1.0, 5.0, 7.0, 7.0]);
        assert!(TDigest::new(100.0).quantile(0.5).is_nan());
    }

    #[test]
    fn merged_digests_of_many_values_have_small_errors() {
        let mut parts: Vec<TDigest> = (0..4).map(|_| TDigest::new(100.0)).collect();
        for value in 0..100_000_u32 {
            // Shuffle the values.
            let value = value.wrapping_mul(7_919) % 100_000;
            parts[value as usize % 4].add(f64::from(value), 1.0);
        }
        let mut all = parts.into_iter().reduce(|mut all, part| {
            all.merge(part);
            all
        });
        let all = all.as_mut().unwrap();
        for (share, error) in [(0.01, 200.0), (0.5, 1_000.0), (0.99, 200.0), (0.999, 50.0)] {
            assert!(
                (all.quantile(share) - share * 100_000.0).abs() < error,
                "{share}: {}",
                all.quantile(share)
            );
            assert!((all.rank(share * 100_000.0) - share).abs() < error / 100_000.0);
        }
        assert!(all.centroids.len() < 420);
    }
}
