//! Samples the figures of this node.

use super::{LagReader, NodeHistory};
use crate::Services;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::env::{clock, fs, heap};
use tandem_common::outside::Outside;

/// Samples are taken at the multiples of this on the wall clock, so those of all nodes line up.
pub const INTERVAL_MILLIS: i64 = 30_000;

/// The names of a sample's values. They are stored by position, so a new one goes last.
pub const FIGURES: [&str; 15] = [
    "searches_per_second",
    "search_latency_millis",
    "writes_per_second",
    "write_latency_millis",
    "failed_requests",
    "failed_writes",
    "lag_seconds",
    "cpu_percent",
    "heap_bytes",
    "resident_bytes",
    "disk_available_bytes",
    "search_latency_p50_millis",
    "search_latency_p99_millis",
    "write_latency_p50_millis",
    "write_latency_p99_millis",
];
/// The percentiles among the [`FIGURES`].
const PERCENTS: [u64; 2] = [50, 99];

/// Sampling goes on while a stalled disk holds the threads of the blocking pool.
static PROBES: Outside = Outside::new("history-probe", 2, 1);
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// The counts since the node started.
#[derive(Default)]
struct Counters {
    searches: u64,
    search_micros: u64,
    writes: u64,
    write_requests: u64,
    write_micros: u64,
    failed_requests: u64,
    failed_writes: u64,
}

impl Counters {
    fn read(services: &Services) -> Self {
        let requests = services.requests.get();
        let history = &services.metric_history;
        Self {
            searches: requests.searches,
            search_micros: requests.search_time.as_micros() as u64,
            writes: requests.doc_status.get(&2).copied().unwrap_or(0),
            write_requests: history.write_requests.load(Ordering::Relaxed),
            write_micros: history.write_micros.load(Ordering::Relaxed),
            failed_requests: history.failed_requests.load(Ordering::Relaxed),
            failed_writes: requests
                .doc_status
                .range(4_u16..)
                .map(|(_, count)| *count)
                .sum(),
        }
    }

    /// Returns the first of the [`FIGURES`]. Pure.
    fn since(&self, before: &Self, seconds: f32) -> Vec<Option<f32>> {
        let growth = |count: fn(&Self) -> u64| count(self).saturating_sub(count(before)) as f32;
        vec![
            ratio(growth(|all| all.searches), seconds),
            ratio(
                growth(|all| all.search_micros) / 1_000.0,
                growth(|all| all.searches),
            ),
            ratio(growth(|all| all.writes), seconds),
            ratio(
                growth(|all| all.write_micros) / 1_000.0,
                growth(|all| all.write_requests),
            ),
            Some(growth(|all| all.failed_requests)),
            Some(growth(|all| all.failed_writes)),
        ]
    }
}

fn ratio(amount: f32, divisor: f32) -> Option<f32> {
    (divisor > 0.0).then_some(amount / divisor)
}

pub(super) async fn record(services: Services, data: PathBuf, lag: LagReader) {
    let mut before = Counters::default();
    let mut began = clock::now();
    let mut cpu_millis_before: Option<u64> = None;
    loop {
        // Rounding keeps a timer that fires early from sampling the same time twice.
        let now_millis = clock::wall_millis();
        clock::sleep(Duration::from_millis(
            (nearest_sample(now_millis) + INTERVAL_MILLIS).abs_diff(now_millis),
        ))
        .await;
        let time_millis = nearest_sample(clock::wall_millis());
        let seconds = clock::now().saturating_duration_since(began).as_secs_f32();
        began = clock::now();
        let counters = Counters::read(&services);
        let mut values = counters.since(&before, seconds);
        before = counters;
        let percentiles = [
            &services.requests.search_latencies,
            &services.metric_history.write_latencies,
        ]
        .map(|all| all.take_percentiles(PERCENTS));

        let machine = Arc::clone(&services.machine);
        let stats = PROBES
            .run("machine", PROBE_TIMEOUT, move || machine.stats())
            .await
            .ok();
        let folder = data.clone();
        let space = PROBES
            .run("disk", PROBE_TIMEOUT, move || fs::disk_space(&folder).ok())
            .await
            .ok()
            .flatten();
        let cpu_millis = stats.as_ref().map(|stats| stats.process_cpu_millis);
        values.extend([
            lag().map(|behind| behind as f32),
            cpu_millis
                .zip(cpu_millis_before)
                .and_then(|(now, then)| ratio(now.saturating_sub(then) as f32 / 10.0, seconds)),
            Some(heap::used() as f32),
            stats.map(|stats| stats.resident as f32),
            space.map(|space| space.available as f32),
        ]);
        values.extend(percentiles.into_iter().flatten());
        cpu_millis_before = cpu_millis;
        services.metric_history.add(NodeHistory {
            samples: [(time_millis, values)].into(),
            events: Vec::new(),
        });
    }
}

fn nearest_sample(millis: i64) -> i64 {
    (millis + INTERVAL_MILLIS / 2) / INTERVAL_MILLIS * INTERVAL_MILLIS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_cover_one_interval_and_there_is_no_latency_without_requests() {
        let before = Counters {
            searches: 10,
            search_micros: 1_000,
            ..Counters::default()
        };
        let after = Counters {
            searches: 70,
            search_micros: 301_000,
            failed_requests: 3,
            ..Counters::default()
        };
        assert_eq!(
            after.since(&before, 30.0),
            [Some(2.0), Some(5.0), Some(0.0), None, Some(3.0), Some(0.0)]
        );
    }
}
