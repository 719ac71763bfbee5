//! Lasting faults of a whole disk, for tests of running nodes. Compiled out of releases.

use super::{Failure, Kind};
use crate::env::disk_monitor::{InFlight, timed};
use crate::env::fs::DiskSpace;
use crate::env::{clock, simulation};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;

/// How often a stalled call checks whether the stall is over.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The size that a full or nearly full disk reports.
const TOTAL_BYTES: u64 = 10 << 30;

static CONDITIONS: Mutex<BTreeMap<PathBuf, DiskCondition>> = Mutex::new(BTreeMap::new());
/// A folder, and the file through which another process sets its condition.
static CONTROL_FILE: OnceLock<(PathBuf, PathBuf)> = OnceLock::new();

thread_local! {
    /// The calls of the current simulated work that have yet to take their time.
    static DEFERRED: RefCell<Option<Vec<DeferredCall>>> = const { RefCell::new(None) };
}

/// How a disk behaves. Reads always work.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum DiskCondition {
    /// No fault.
    #[default]
    Healthy,
    /// Each sync takes this much longer.
    Slow(Duration),
    /// Every change hangs until the condition ends.
    Stalled,
    /// Every change fails with `EIO`.
    Failing,
    /// No byte is free, and calls that take space fail with `ENOSPC`. Preallocated space can still
    /// be written.
    Full,
    /// One percent is free.
    FloodStage,
}

struct DeferredCall {
    path: PathBuf,
    delay: Duration,
    in_flight: Option<InFlight>,
}

impl DiskCondition {
    /// Puts this condition in force for all that is below `root`.
    pub fn apply_to(self, root: &Path) {
        CONDITIONS.lock().insert(root.to_owned(), self);
    }

    /// Reads the condition of `root` from a JSON file before each call. A missing file means no
    /// fault.
    pub fn control_with_file(root: PathBuf, file: PathBuf) {
        CONTROL_FILE.get_or_init(|| (root, file));
    }

    fn at(path: &Path) -> Self {
        if !cfg!(debug_assertions) {
            return Self::Healthy;
        }
        if let Some((_, file)) = CONTROL_FILE
            .get()
            .filter(|(root, _)| path.starts_with(root))
        {
            return std::fs::read(file)
                .ok()
                .and_then(|bytes| serde_json::from_slice(&bytes).ok())
                .unwrap_or_default();
        }
        CONDITIONS
            .lock()
            .iter()
            .find(|(root, _)| path.starts_with(root))
            .map_or(Self::Healthy, |(_, condition)| *condition)
    }
}

/// Returns the space that the condition of a disk dictates, if it does.
pub(in crate::env) fn space(path: &Path) -> Option<DiskSpace> {
    match DiskCondition::at(path) {
        DiskCondition::Full => Some(DiskSpace {
            total: TOTAL_BYTES,
            available: 0,
        }),
        DiskCondition::FloodStage => Some(DiskSpace {
            total: TOTAL_BYTES,
            available: TOTAL_BYTES / 100,
        }),
        _ => None,
    }
}

/// Fails a call that would extend a file to `end` on a full disk.
pub(in crate::env) fn check_growth(path: &Path, end: u64) -> io::Result<()> {
    if DiskCondition::at(path) == DiskCondition::Full
        && std::fs::metadata(path).is_ok_and(|file| end > file.len())
    {
        return timed(path, Kind::Write, || Err(Failure::NoSpace.error()));
    }
    Ok(())
}

/// Delays or fails a call. A simulation cannot block, so there the call goes ahead and
/// [`run_simulated`] takes over `in_flight`.
pub(in crate::env) fn inject(
    path: &Path,
    kind: Kind,
    in_flight: &mut Option<InFlight>,
) -> io::Result<()> {
    let delay = match DiskCondition::at(path) {
        DiskCondition::Failing => return Err(Failure::Device.error()),
        DiskCondition::Full if matches!(kind, Kind::Create | Kind::CreateFolder) => {
            return Err(Failure::NoSpace.error());
        }
        DiskCondition::Slow(delay) if kind.is_sync() => delay,
        DiskCondition::Stalled => Duration::ZERO,
        _ => return Ok(()),
    };
    if simulation::is_active() {
        DEFERRED.with_borrow_mut(|deferred| {
            if let Some(calls) = deferred {
                calls.push(DeferredCall {
                    path: path.to_owned(),
                    delay,
                    in_flight: in_flight.take(),
                });
            }
        });
        return Ok(());
    }
    std::thread::sleep(delay);
    while DiskCondition::at(path) == DiskCondition::Stalled {
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

/// Runs blocking work in one step, then waits for as long as its calls would have blocked.
pub(crate) async fn run_simulated(work: impl FnOnce()) {
    DEFERRED.set(Some(Vec::new()));
    work();
    let mut calls = DEFERRED.take().unwrap_or_default().into_iter();
    while let Some(call) = calls.next() {
        clock::sleep(call.delay).await;
        while DiskCondition::at(&call.path) == DiskCondition::Stalled {
            clock::sleep(POLL_INTERVAL).await;
        }
        if let Some(in_flight) = call.in_flight {
            in_flight.finish(None);
        }
        // On a real thread, the later calls would not have begun yet.
        calls
            .as_slice()
            .iter()
            .filter_map(|later| later.in_flight.as_ref())
            .for_each(InFlight::restart);
    }
}
