//! The progress of a recovery, for the status APIs.

use super::room::{DiskRoom, Reservation};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::units::format_bytes;
use tandem_common::{Error, Result};
use tandem_state::IndexOrigin;
use tandem_state::command::DiskShortage;

/// The progress of one copy.
#[derive(Default)]
pub struct RecoveryProgress {
    inner: Mutex<RecoveryCounters>,
    /// The snapshot or index that the copy recovers from. The cluster state drops it once the index
    /// has fully recovered.
    origin: Mutex<Option<IndexOrigin>>,
    /// The disk that it must fit on. A copy that the cluster has not allocated, such as that of a
    /// check, has none.
    room: OnceLock<Arc<DiskRoom>>,
    /// Why it does not fit. The recovery ends then.
    shortage: Mutex<Option<DiskShortage>>,
}

/// The counters of a recovery.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveryCounters {
    /// Bytes to copy, as far as is known.
    pub bytes_total: u64,
    /// Bytes copied, or reused.
    pub bytes_recovered: u64,
    /// Bytes that an earlier attempt had left.
    #[serde(default)]
    pub bytes_reused: u64,
    /// Files to copy.
    pub files_total: u64,
    /// Files copied, or reused.
    pub files_recovered: u64,
    /// Files that an earlier attempt had completed.
    #[serde(default)]
    pub files_reused: u64,
    /// Operations that the primary sent before the copy had started.
    pub operations: u64,
    /// How long reads have waited for the rate limit, in milliseconds.
    #[serde(default)]
    pub throttle_millis: u64,
    /// The start time in epoch milliseconds; 0 until it starts.
    pub start_time: i64,
    /// The end time in epoch milliseconds; 0 until it ends.
    pub end_time: i64,
    /// Whether it comes from another cluster.
    #[serde(default)]
    pub from_leader: bool,
    /// Whether it has a [`RecoveryProgress::origin`].
    #[serde(default)]
    pub has_origin: bool,
}

impl RecoveryCounters {
    /// Returns the average rate in bytes per second; 0 before any time has passed.
    pub fn bytes_per_second(&self) -> u64 {
        let end = if self.end_time == 0 {
            clock::wall_millis()
        } else {
            self.end_time
        };
        rate(
            self.bytes_recovered.saturating_sub(self.bytes_reused),
            end.saturating_sub(self.start_time),
        )
    }

    /// Returns the estimated remaining time at that rate; `None` until data has arrived.
    pub fn time_left(&self) -> Option<Duration> {
        time_left(
            self.bytes_total.saturating_sub(self.bytes_recovered),
            self.bytes_per_second(),
        )
    }
}

/// Returns the rate in bytes per second; 0 before any time has passed. Pure.
pub fn rate(bytes: u64, millis: i64) -> u64 {
    bytes
        .saturating_mul(1_000)
        .checked_div(u64::try_from(millis).unwrap_or(0))
        .unwrap_or(0)
}

/// Returns how long `bytes` take at a rate in bytes per second. Pure.
pub fn time_left(bytes: u64, rate: u64) -> Option<Duration> {
    if bytes == 0 {
        Some(Duration::ZERO)
    } else {
        bytes
            .saturating_mul(1_000)
            .checked_div(rate)
            .map(Duration::from_millis)
    }
}

impl RecoveryProgress {
    /// Returns the current counters.
    pub fn get(&self) -> RecoveryCounters {
        let has_origin = self.origin.lock().is_some();
        RecoveryCounters {
            has_origin,
            ..*self.inner.lock()
        }
    }

    /// Returns the snapshot or index that the copy recovers from.
    pub fn origin(&self) -> Option<IndexOrigin> {
        self.origin.lock().clone()
    }

    /// Records the snapshot or index that the copy recovers from.
    pub fn comes_from(&self, origin: &IndexOrigin) {
        *self.origin.lock() = Some(origin.clone());
    }

    /// Makes the recovery ask this disk for room.
    pub(crate) fn arrives_on(&self, room: &Arc<DiskRoom>) {
        self.room.get_or_init(|| Arc::clone(room));
    }

    /// Reserves the room for `folder` to grow to `bytes`, until the result is dropped.
    ///
    /// # Errors
    /// [`Error::DiskFull`] if there is none. No retry may follow once there is a
    /// [`Self::shortage`].
    pub(crate) async fn reserve(&self, folder: &Path, bytes: u64) -> Result<Option<Reservation>> {
        let Some(room) = self.room.get() else {
            return Ok(None);
        };
        room.reserve(folder, bytes).await?.map_err(|shortage| {
            self.set_shortage(shortage);
            Error::DiskFull {
                reason: format!(
                    "the disk has no room for a shard of {}",
                    format_bytes(bytes)
                ),
            }
        })
    }

    /// Returns the figures by which the copy does not fit, if it was refused.
    pub(crate) fn shortage(&self) -> Option<DiskShortage> {
        *self.shortage.lock()
    }

    /// Sets the figures that the refusal of the copy reports.
    pub(crate) fn set_shortage(&self, shortage: DiskShortage) {
        *self.shortage.lock() = Some(shortage);
    }

    /// Starts or restarts the recovery.
    pub fn begin(&self, files: u64, bytes: u64) {
        let mut numbers = self.inner.lock();
        let from_leader = numbers.from_leader;
        *numbers = RecoveryCounters {
            bytes_total: bytes,
            files_total: files,
            start_time: clock::wall_millis(),
            from_leader,
            ..RecoveryCounters::default()
        };
    }

    /// Returns the bytes of files that the target has.
    pub(crate) fn bytes_recovered(&self) -> u64 {
        self.inner.lock().bytes_recovered
    }

    /// Records that the data comes from another cluster.
    pub fn comes_from_leader(&self) {
        self.inner.lock().from_leader = true;
    }

    /// Adds received bytes, which may exceed the expected total.
    pub fn add_bytes(&self, bytes: u64) {
        let mut numbers = self.inner.lock();
        numbers.bytes_recovered += bytes;
        numbers.bytes_total = numbers.bytes_total.max(numbers.bytes_recovered);
    }

    /// Adds what an earlier attempt has left of a file of `length` bytes.
    pub fn add_reused(&self, bytes: u64, length: u64) {
        let mut numbers = self.inner.lock();
        let files = u64::from(bytes == length);
        numbers.bytes_recovered += bytes;
        numbers.bytes_reused += bytes;
        numbers.files_recovered += files;
        numbers.files_reused += files;
    }

    /// Adds a wait for the rate limit.
    pub fn add_throttle(&self, waited: Duration) {
        self.inner.lock().throttle_millis += u64::try_from(waited.as_millis()).unwrap_or(0);
    }

    /// Adds received operations.
    pub fn add_operations(&self, count: u64) {
        self.inner.lock().operations += count;
    }

    /// Counts a completed file.
    pub fn add_file(&self) {
        self.inner.lock().files_recovered += 1;
    }

    /// Ends the recovery, and sets the expected bytes to those that were recovered.
    pub fn end(&self) {
        let mut numbers = self.inner.lock();
        numbers.end_time = clock::wall_millis();
        numbers.bytes_total = numbers.bytes_recovered;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_remaining_time_follows_from_the_rate_so_far() {
        let numbers = RecoveryCounters {
            bytes_total: 3_000,
            bytes_recovered: 1_000,
            start_time: 5_000,
            end_time: 7_000,
            ..RecoveryCounters::default()
        };
        assert_eq!(
            (numbers.bytes_per_second(), numbers.time_left()),
            (500, Some(Duration::from_secs(4)))
        );
        let not_yet = RecoveryCounters {
            bytes_recovered: 0,
            ..numbers
        };
        assert_eq!((not_yet.bytes_per_second(), not_yet.time_left()), (0, None));
        assert_eq!(
            RecoveryCounters::default().time_left(),
            Some(Duration::ZERO)
        );
    }
}
