//! The progress counters and the throttling of a task's slices.

use crate::task_manager::Progress;
use parking_lot::Mutex;
use serde_json::{Map, Value, json};
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::tasks::CancellationToken;
use tokio::sync::watch;

/// The longest wait after one batch, as in OpenSearch.
const PAUSE_MAX: Duration = Duration::from_secs(3_600);

/// The counts of one slice, or their sum.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// The documents to process.
    pub total: u64,
    /// Documents that were replaced.
    pub updated: u64,
    /// Documents that are new.
    pub created: u64,
    /// Documents that were deleted.
    pub deleted: u64,
    /// Pages that were processed.
    pub batches: u64,
    /// Writes rejected with a version conflict.
    pub version_conflicts: u64,
    /// Documents that a script or a pipeline left out.
    pub noops: u64,
    /// Retried bulk requests.
    pub bulk_retries: u64,
    /// Retried searches.
    pub search_retries: u64,
    /// The time spent waiting for the throttle.
    pub throttled: Duration,
    /// The remaining time of the current wait.
    pub throttled_until: Duration,
}

impl Counts {
    /// The documents that count towards `max_docs`.
    pub(super) fn succeeded(&self) -> u64 {
        self.created + self.updated + self.deleted
    }

    fn plus(self, other: Counts) -> Counts {
        Counts {
            total: self.total.saturating_add(other.total),
            updated: self.updated + other.updated,
            created: self.created + other.created,
            deleted: self.deleted + other.deleted,
            batches: self.batches + other.batches,
            version_conflicts: self.version_conflicts + other.version_conflicts,
            noops: self.noops + other.noops,
            bulk_retries: self.bulk_retries + other.bulk_retries,
            search_retries: self.search_retries + other.search_retries,
            throttled: self.throttled + other.throttled,
            throttled_until: self.throttled_until.min(other.throttled_until),
        }
    }
}

/// The status of a task at one moment.
#[derive(Clone, Debug)]
pub struct Status {
    /// The counts of each slice.
    pub slices: Vec<Counts>,
    /// The id of the slice that the request itself named.
    pub slice_id: Option<u32>,
    /// Documents per second over all slices; `None` for no limit.
    pub requests_per_second: Option<f64>,
    /// Why it was cancelled.
    pub cancelled: Option<String>,
}

impl Status {
    /// Returns the fields of the `status` of a task. It travels between nodes in this form.
    pub fn to_fields(&self) -> Map<String, Value> {
        let sum = self
            .slices
            .iter()
            .copied()
            .reduce(Counts::plus)
            .unwrap_or_default();
        let mut fields = self.fields_of(self.slice_id, &sum, 1);
        if self.slices.len() > 1 {
            let each = (0..).zip(&self.slices).map(|(id, counts)| {
                Value::Object(self.fields_of(Some(id), counts, self.slices.len()))
            });
            fields.insert("slices".into(), each.collect());
        }
        fields
    }

    fn fields_of(
        &self,
        slice_id: Option<u32>,
        counts: &Counts,
        sharers: usize,
    ) -> Map<String, Value> {
        let millis =
            |time: Duration| Value::from(u64::try_from(time.as_millis()).unwrap_or(u64::MAX));
        let rate = match self.requests_per_second {
            Some(rate) if self.cancelled.is_none() => rate / sharers as f64,
            _ => -1.0,
        };
        let fields: [(&str, Value); 13] = [
            ("slice_id", slice_id.into()),
            ("total", counts.total.into()),
            ("updated", counts.updated.into()),
            ("created", counts.created.into()),
            ("deleted", counts.deleted.into()),
            ("batches", counts.batches.into()),
            ("version_conflicts", counts.version_conflicts.into()),
            ("noops", counts.noops.into()),
            (
                "retries",
                json!({"bulk": counts.bulk_retries, "search": counts.search_retries}),
            ),
            ("throttled_millis", millis(counts.throttled)),
            ("requests_per_second", rate.into()),
            ("canceled", self.cancelled.as_deref().into()),
            ("throttled_until_millis", millis(counts.throttled_until)),
        ];
        fields
            .into_iter()
            .filter(|(_, value)| !value.is_null())
            .map(|(name, value)| (name.to_owned(), value))
            .collect()
    }
}

/// The progress that the workers of a task share with the task manager.
#[derive(Debug)]
pub(super) struct SliceProgress {
    /// The counts of each slice, and the end of its current wait.
    slices: Mutex<Vec<(Counts, Option<Instant>)>>,
    slice_id: Option<u32>,
    rate: watch::Sender<Option<f64>>,
}

impl SliceProgress {
    pub(super) fn new(rate: Option<f64>, slice_id: Option<u32>) -> Self {
        Self {
            slices: Mutex::default(),
            slice_id,
            rate: watch::Sender::new(rate),
        }
    }

    /// Sets the number of slices, before any of them begins.
    pub(super) fn divide(&self, slices: u32) {
        self.slices
            .lock()
            .resize(slices as usize, (Counts::default(), None));
    }

    /// Changes the counts of a slice, and returns them.
    pub(super) fn count(&self, slice: u32, change: impl FnOnce(&mut Counts)) -> Counts {
        let mut slices = self.slices.lock();
        let counts = &mut slices[slice as usize].0;
        change(counts);
        *counts
    }

    pub(super) fn snapshot(&self, cancelled: Option<String>) -> Status {
        let now = clock::now();
        let left = |until: &Option<Instant>| {
            until
                .map(|until| until.saturating_duration_since(now))
                .unwrap_or_default()
        };
        let slices = self
            .slices
            .lock()
            .iter()
            .map(|(counts, until)| Counts {
                throttled_until: left(until),
                ..*counts
            })
            .collect();
        Status {
            slices,
            slice_id: self.slice_id,
            requests_per_second: *self.rate.borrow(),
            cancelled,
        }
    }

    /// Returns how long a batch of one slice takes at the current rate.
    pub(super) fn time_for(&self, documents: usize) -> Duration {
        let Some(rate) = *self.rate.borrow() else {
            return Duration::ZERO;
        };
        let seconds = documents as f64 * self.slices.lock().len() as f64 / rate;
        Duration::try_from_secs_f64(seconds).map_or(PAUSE_MAX, |time| time.min(PAUSE_MAX))
    }

    /// Waits until the batch that started at `began` has lasted as long as the rate requires.
    /// Raising the rate shortens the wait. Lowering it applies from the next batch on, because the
    /// scroll is kept alive only for the `planned` time.
    pub(super) async fn pause(
        &self,
        slice: u32,
        (began, documents): (Instant, usize),
        planned: Duration,
        cancelled: &CancellationToken,
    ) {
        let mut rate = self.rate.subscribe();
        let since = clock::now();
        let mut until = began + planned;
        loop {
            until = until.min(began + self.time_for(documents));
            let left = until.saturating_duration_since(clock::now());
            if left.is_zero() || cancelled.is_cancelled() {
                break;
            }
            self.slices.lock()[slice as usize].1 = Some(until);
            tokio::select! {
                () = clock::sleep(left) => {}
                _ = rate.changed() => {}
                () = cancelled.cancelled() => {}
            }
        }
        let mut slices = self.slices.lock();
        let (counts, waits_until) = &mut slices[slice as usize];
        if waits_until.take().is_some() {
            counts.throttled += clock::now().saturating_duration_since(since);
        }
    }
}

impl Progress for SliceProgress {
    fn status(&self, cancelled: Option<&str>) -> Value {
        self.snapshot(cancelled.map(str::to_owned))
            .to_fields()
            .into()
    }

    fn rate(&self) -> Option<&watch::Sender<Option<f64>>> {
        Some(&self.rate)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slices_share_the_rate_and_no_batch_waits_for_ever() {
        let progress = SliceProgress::new(Some(100.0), None);
        progress.divide(2);
        assert_eq!(progress.time_for(50), Duration::from_secs(1));
        progress.rate.send_replace(Some(f64::MIN_POSITIVE));
        assert_eq!(progress.time_for(50), PAUSE_MAX);
    }

    #[tokio::test]
    async fn a_higher_rate_ends_the_wait() {
        let progress = SliceProgress::new(Some(0.001), None);
        progress.divide(1);
        let cancelled = CancellationToken::new();
        let waiting = progress.pause(0, (clock::now(), 1), progress.time_for(1), &cancelled);
        let lifting = async {
            assert!(progress.snapshot(None).slices[0].throttled_until > Duration::from_secs(900));
            progress.rate.send_replace(None);
        };
        futures::future::join(waiting, lifting).await;
        assert_eq!(
            progress.snapshot(None).slices[0].throttled_until,
            Duration::ZERO
        );
    }
}
