//! Counts latencies in a fixed number of buckets, without a lock, for the percentiles of an
//! interval.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// With this many, the middle of a bucket is within 5 % of all its values.
const BUCKETS_PER_DOUBLING: f64 = 8.0;
/// They reach from a microsecond to over an hour.
const BUCKETS: usize = 256;

/// The latencies since they were last taken.
#[derive(Debug)]
pub(super) struct Latencies(Box<[AtomicU64]>);

impl Default for Latencies {
    fn default() -> Self {
        Self(
            std::iter::repeat_with(AtomicU64::default)
                .take(BUCKETS)
                .collect(),
        )
    }
}

impl Latencies {
    pub(super) fn add(&self, latency: Duration) {
        let bucket =
            ((latency.as_secs_f64() * 1e6).max(1.0).log2() * BUCKETS_PER_DOUBLING) as usize;
        self.0[bucket.min(BUCKETS - 1)].fetch_add(1, Ordering::Relaxed);
    }

    /// Returns these percentiles in milliseconds, or `None` without any latency, and begins the
    /// next interval.
    pub(super) fn take_percentiles<const N: usize>(&self, percents: [u64; N]) -> [Option<f32>; N] {
        let mut total = 0;
        let mut cumulative = Vec::with_capacity(BUCKETS);
        for bucket in &self.0 {
            total += bucket.swap(0, Ordering::Relaxed);
            cumulative.push(total);
        }

        percents.map(|percent| {
            let bucket = cumulative.partition_point(|count| count * 100 < total * percent);
            (total > 0)
                .then(|| (((bucket as f64 + 0.5) / BUCKETS_PER_DOUBLING).exp2() / 1e3) as f32)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_close_and_cover_one_interval() {
        let latencies = Latencies::default();
        for latency in (1..=998)
            .map(Duration::from_millis)
            .chain([Duration::ZERO, Duration::MAX])
        {
            latencies.add(latency);
        }
        for (found, exact) in latencies
            .take_percentiles([50, 99])
            .into_iter()
            .zip([499.0, 989.0])
        {
            assert!((found.unwrap() / exact - 1.0).abs() < 0.05, "{found:?}");
        }
        assert_eq!(latencies.take_percentiles([50]), [None]);
    }
}
