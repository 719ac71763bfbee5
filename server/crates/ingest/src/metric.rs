//! The counters of a pipeline or a processor.

use super::reports::RunsJson;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use tandem_common::env::clock::{self, Instant};

/// Counts runs.
#[derive(Debug, Default)]
pub(crate) struct Metric {
    count: AtomicU64,
    nanos: AtomicU64,
    current: AtomicU64,
    failed: AtomicU64,
}

/// A guard for one run, which ends when the guard is dropped.
pub(crate) struct Running<'a> {
    metric: &'a Metric,
    began: Instant,
}

impl Metric {
    pub(crate) fn begin(&self) -> Running<'_> {
        self.current.fetch_add(1, Relaxed);
        Running {
            metric: self,
            began: clock::now(),
        }
    }

    pub(crate) fn fail(&self) {
        self.failed.fetch_add(1, Relaxed);
    }

    pub(crate) fn runs(&self) -> RunsJson {
        let [count, nanos, current, failed] =
            [&self.count, &self.nanos, &self.current, &self.failed]
                .map(|counter| counter.load(Relaxed));
        RunsJson {
            count,
            time_in_millis: nanos / 1_000_000,
            current,
            failed,
        }
    }
}

impl Drop for Running<'_> {
    fn drop(&mut self) {
        let nanos = clock::now()
            .saturating_duration_since(self.began)
            .as_nanos();
        self.metric
            .nanos
            .fetch_add(u64::try_from(nanos).unwrap_or(0), Relaxed);
        self.metric.count.fetch_add(1, Relaxed);
        self.metric.current.fetch_sub(1, Relaxed);
    }
}
