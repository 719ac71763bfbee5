//! Judges a disk by its calls and by probes. Pure.

use std::time::Duration;
use tandem_common::env::disk_monitor::DiskActivity;
use tandem_common::env::fs::DiskSpace;
use tandem_state::DiskFault;

/// This many probes in a row must fail before a disk is failing.
const FAILED_PROBES: u32 = 2;
/// This many probes in a row must pass before an outage is over.
const PASSED_PROBES: u32 = 3;
/// A disk with less space is full.
const FULL_BYTES: u64 = 64 << 10;
/// A disk stays full until it has this much space, or a twentieth of its size.
const RELIEVED_BYTES: u64 = 64 << 20;

/// The limits from `monitor.fs.health.*`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Thresholds {
    pub(super) slow: Duration,
    pub(super) stall: Duration,
}

/// How a probe has ended.
#[derive(Clone, Copy, Debug)]
pub(super) enum ProbeOutcome {
    Passed(DiskSpace),
    NoSpace,
    DeviceError,
    /// It failed for another reason than the disk, such as the limit on open files.
    Inconclusive,
}

/// What is remembered between two verdicts.
#[derive(Debug, Default)]
pub(super) struct Detector {
    fault: Option<DiskFault>,
    failed_probes: u32,
    passed_probes: u32,
    is_full: bool,
}

impl Detector {
    pub(super) fn note_probe(&mut self, outcome: ProbeOutcome) {
        self.is_full = match outcome {
            ProbeOutcome::Inconclusive => return,
            ProbeOutcome::DeviceError => {
                self.failed_probes = self.failed_probes.saturating_add(1);
                self.passed_probes = 0;
                return;
            }
            ProbeOutcome::NoSpace => true,
            ProbeOutcome::Passed(space) => {
                space.available
                    < (space.total / 20).min(if self.is_full {
                        RELIEVED_BYTES
                    } else {
                        FULL_BYTES
                    })
            }
        };
        self.failed_probes = 0;
        self.passed_probes = self.passed_probes.saturating_add(1);
    }

    /// Returns the fault. `awake` is how long the process has run without a pause: a call cannot
    /// return while its thread does not run.
    pub(super) fn judge(
        &mut self,
        activity: &DiskActivity,
        awake: Duration,
        thresholds: Thresholds,
    ) -> Option<DiskFault> {
        // The sync of a large file may take any time, as long as other syncs complete.
        let without_progress = activity
            .oldest_call
            .min(activity.since_last_sync)
            .max(activity.oldest_log_call);
        if without_progress.max(activity.last_sync) >= thresholds.stall {
            self.passed_probes = 0;
        }
        self.fault = if without_progress.min(awake) >= thresholds.stall {
            Some(DiskFault::Stalled)
        } else if self.failed_probes >= FAILED_PROBES {
            Some(DiskFault::Failing)
        } else if self.fault.is_some_and(DiskFault::is_outage) && self.passed_probes < PASSED_PROBES
        {
            self.fault
        } else if self.is_full {
            Some(DiskFault::Full)
        } else {
            self.slowness(activity, thresholds.slow)
        };
        self.fault
    }

    /// The reported latency stays until it is far off, because each change is a change of the
    /// cluster state.
    fn slowness(&self, activity: &DiskActivity, threshold: Duration) -> Option<DiskFault> {
        let latency = activity.sync_latency;
        let millis = u64::try_from(latency.as_millis()).unwrap_or(u64::MAX);
        match self.fault {
            Some(DiskFault::Slow(reported)) if latency >= threshold / 2 => Some(DiskFault::Slow(
                if millis.abs_diff(reported) > reported / 2 {
                    millis
                } else {
                    reported
                },
            )),
            _ => (latency.min(activity.last_sync) >= threshold).then_some(DiskFault::Slow(millis)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const THRESHOLDS: Thresholds = Thresholds {
        slow: Duration::from_millis(500),
        stall: Duration::from_secs(5),
    };
    const LONG: Duration = Duration::from_secs(90);
    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn only_a_disk_without_progress_is_stalled() {
        let idle = DiskActivity {
            since_last_sync: LONG,
            ..DiskActivity::default()
        };
        let hung = DiskActivity {
            oldest_call: LONG,
            ..idle
        };
        let large_sync = DiskActivity {
            since_last_sync: SECOND,
            ..hung
        };
        for (case, activity, awake, expected) in [
            ("idle", idle, LONG, None),
            ("hung", hung, LONG, Some(DiskFault::Stalled)),
            ("just resumed", hung, SECOND, None),
            ("a large sync", large_sync, LONG, None),
            (
                "a hung log",
                DiskActivity {
                    oldest_log_call: LONG,
                    ..large_sync
                },
                LONG,
                Some(DiskFault::Stalled),
            ),
            (
                "one slow sync",
                DiskActivity {
                    last_sync: LONG,
                    ..idle
                },
                LONG,
                None,
            ),
            (
                "slow",
                DiskActivity {
                    last_sync: SECOND,
                    sync_latency: SECOND,
                    ..idle
                },
                LONG,
                Some(DiskFault::Slow(1_000)),
            ),
        ] {
            assert_eq!(
                Detector::default().judge(&activity, awake, THRESHOLDS),
                expected,
                "{case}"
            );
        }
    }

    #[test]
    fn one_probe_neither_begins_nor_ends_an_outage() {
        let with = |available| {
            ProbeOutcome::Passed(DiskSpace {
                total: 1 << 40,
                available,
            })
        };
        let mut detector = Detector::default();
        for (outcome, expected) in [
            (ProbeOutcome::DeviceError, None),
            (ProbeOutcome::DeviceError, Some(DiskFault::Failing)),
            (with(1 << 30), Some(DiskFault::Failing)),
            (with(1 << 30), Some(DiskFault::Failing)),
            (with(1 << 20), None),
            (ProbeOutcome::NoSpace, Some(DiskFault::Full)),
            (with(1 << 20), Some(DiskFault::Full)),
            (with(1 << 30), None),
        ] {
            detector.note_probe(outcome);
            assert_eq!(
                detector.judge(&DiskActivity::default(), LONG, THRESHOLDS),
                expected,
                "{outcome:?}"
            );
        }
    }
}
