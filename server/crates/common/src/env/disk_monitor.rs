//! Times the calls that change a data folder, including those that have not returned, as Pebble's
//! disk health checks do.
//!
//! No lock is held during a call, so [`DiskMonitor::activity`] never waits for the disk.

use super::clock::{self, Instant};
use super::disk::{Kind, condition};
use parking_lot::{Mutex, RwLock};
use rustix::io::Errno;
use std::cell::Cell;
use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;

/// The number of recent syncs whose median is the sync latency.
const LATENCY_SAMPLES: usize = 9;

static MONITORS: RwLock<Vec<(PathBuf, Weak<Mutex<Calls>>)>> = RwLock::new(Vec::new());

thread_local! {
    static IS_WRITING_LOG: Cell<bool> = const { Cell::new(false) };
}

/// Times the changes below one folder until it is dropped.
pub struct DiskMonitor {
    calls: Arc<Mutex<Calls>>,
}

/// What a disk is doing.
#[derive(Clone, Copy, Debug, Default)]
pub struct DiskActivity {
    /// The age of the oldest call in flight.
    pub oldest_call: Duration,
    /// The age of the oldest call in flight on a translog or the Raft log.
    pub oldest_log_call: Duration,
    /// The time since a sync last succeeded.
    pub since_last_sync: Duration,
    /// The duration of the latest sync.
    pub last_sync: Duration,
    /// The median duration of the latest syncs.
    pub sync_latency: Duration,
    /// The number of calls so far that the device failed.
    pub device_errors: u64,
    /// The number of calls so far that found no space.
    pub space_errors: u64,
}

#[derive(Default)]
struct Calls {
    last_id: u64,
    in_flight: BTreeMap<u64, Call>,
    last_sync_at: Option<Instant>,
    sync_durations: VecDeque<Duration>,
    device_errors: u64,
    space_errors: u64,
}

struct Call {
    kind: Kind,
    began: Instant,
    is_on_log: bool,
}

/// A call that has begun.
pub(super) struct InFlight {
    calls: Arc<Mutex<Calls>>,
    id: u64,
}

impl DiskMonitor {
    /// Starts timing the changes below `root`.
    pub fn new(root: &Path) -> Self {
        let calls = Arc::new(Mutex::new(Calls {
            sync_durations: [Duration::ZERO; LATENCY_SAMPLES].into(),
            ..Calls::default()
        }));
        let mut monitors = MONITORS.write();
        monitors.retain(|(other, calls)| other != root && calls.strong_count() > 0);
        monitors.push((root.to_owned(), Arc::downgrade(&calls)));
        Self { calls }
    }

    /// Returns what the disk is doing.
    pub fn activity(&self) -> DiskActivity {
        let calls = self.calls.lock();
        let now = clock::now();
        let age = |call: &Call| now.saturating_duration_since(call.began);
        let mut durations = Vec::from(calls.sync_durations.clone());
        durations.sort_unstable();
        DiskActivity {
            oldest_call: calls.in_flight.values().map(age).max().unwrap_or_default(),
            oldest_log_call: calls
                .in_flight
                .values()
                .filter(|call| call.is_on_log)
                .map(age)
                .max()
                .unwrap_or_default(),
            since_last_sync: calls
                .last_sync_at
                .map_or(Duration::MAX, |at| now.saturating_duration_since(at)),
            last_sync: calls.sync_durations.back().copied().unwrap_or_default(),
            sync_latency: durations[LATENCY_SAMPLES / 2],
            device_errors: calls.device_errors,
            space_errors: calls.space_errors,
        }
    }
}

impl InFlight {
    fn begin(path: &Path, kind: Kind) -> Option<Self> {
        let shared = MONITORS
            .read()
            .iter()
            .filter(|(root, _)| path.starts_with(root))
            .find_map(|(_, calls)| calls.upgrade())?;
        let mut calls = shared.lock();
        calls.last_id += 1;
        let id = calls.last_id;
        calls.in_flight.insert(
            id,
            Call {
                kind,
                began: clock::now(),
                is_on_log: IS_WRITING_LOG.get(),
            },
        );
        drop(calls);
        Some(Self { calls: shared, id })
    }

    pub(super) fn restart(&self) {
        if let Some(call) = self.calls.lock().in_flight.get_mut(&self.id) {
            call.began = clock::now();
        }
    }

    pub(super) fn finish(self, error: Option<&io::Error>) {
        let mut calls = self.calls.lock();
        let Some(call) = calls.in_flight.remove(&self.id) else {
            return;
        };
        match error.map(Errno::from_io_error) {
            Some(Some(Errno::NOSPC | Errno::DQUOT)) => calls.space_errors += 1,
            // These are about the call or the process, not about the disk.
            Some(None | Some(Errno::NOENT | Errno::EXIST | Errno::NOTEMPTY | Errno::OPNOTSUPP)) => {
            }
            Some(Some(Errno::MFILE | Errno::NFILE | Errno::NOMEM)) => {}
            Some(Some(_)) => calls.device_errors += 1,
            // On many file systems the sync of an unchanged folder does not reach the device.
            None if call.kind == Kind::Sync => {
                let now = clock::now();
                calls.last_sync_at = Some(now);
                calls.sync_durations.pop_front();
                calls
                    .sync_durations
                    .push_back(now.saturating_duration_since(call.began));
            }
            None => {}
        }
    }
}

impl Drop for InFlight {
    fn drop(&mut self) {
        self.calls.lock().in_flight.remove(&self.id);
    }
}

/// Runs and times a call that changes `path`.
pub(super) fn timed<T>(
    path: &Path,
    kind: Kind,
    call: impl FnOnce() -> io::Result<T>,
) -> io::Result<T> {
    let mut in_flight = InFlight::begin(path, kind);
    let outcome = condition::inject(path, kind, &mut in_flight).and_then(|()| call());
    if let Some(in_flight) = in_flight {
        in_flight.finish(outcome.as_ref().err());
    }
    outcome
}

/// Runs work on a translog or the Raft log. Clients wait for its calls, however well the rest of
/// the disk works.
pub(crate) fn writing_log<T>(work: impl FnOnce() -> T) -> T {
    struct Reset;
    impl Drop for Reset {
        fn drop(&mut self) {
            IS_WRITING_LOG.set(false);
        }
    }
    IS_WRITING_LOG.set(true);
    let _reset = Reset;
    work()
}
