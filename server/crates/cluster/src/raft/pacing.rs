//! Stretches the election timeout while disks are slow, or the node is overloaded.
//!
//! openraft handles nothing while it writes, and its timeouts are fixed. An election takes three
//! writes in a row, so with slow disks each would be overtaken by the next. Its timer is then
//! switched off, and this one takes its place.

use super::ELECTION_TIMEOUT_MAX_MILLIS;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::env::rng;

/// From this duration of a write on, openraft's timeouts are too short.
pub(crate) const SLOW_WRITE: Duration = Duration::from_millis(200);
/// The longest write that the timeouts allow for.
pub(super) const WRITE_DURATION_MAX: Duration = Duration::from_secs(10);
/// The timeouts grow by this many writes, and that of an election at random by up to as many again.
const WRITES_PER_TIMEOUT: u32 = 4;

/// The election timer for slow disks.
pub(super) struct Pacing {
    /// How long a write takes; zero while the disks are fast.
    write_duration: Duration,
    last_heartbeat: Instant,
    last_election: Option<Instant>,
    /// Below 100.
    jitter_percent: u32,
}

impl Pacing {
    pub(super) fn new() -> Self {
        Self {
            write_duration: Duration::ZERO,
            last_heartbeat: clock::now(),
            last_election: None,
            jitter_percent: jitter_percent(),
        }
    }

    pub(super) fn set_write_duration(&mut self, write: Duration) {
        self.write_duration = if write >= SLOW_WRITE {
            write.min(WRITE_DURATION_MAX)
        } else {
            Duration::ZERO
        };
    }

    pub(super) fn is_slow(&self) -> bool {
        !self.write_duration.is_zero()
    }

    /// How much longer a call may take that waits for one write, and then makes its own.
    pub(super) fn allowance(&self) -> Duration {
        self.write_duration * 2
    }

    pub(super) fn note_heartbeat(&mut self) {
        self.last_heartbeat = clock::now();
    }

    /// Records that this node or another has asked for votes.
    pub(super) fn note_election(&mut self) {
        self.last_election = Some(clock::now());
        self.jitter_percent = jitter_percent();
    }

    /// How long a leader may go without an acknowledgement from a quorum.
    pub(super) fn quorum_timeout(&self) -> Duration {
        Duration::from_millis(2 * ELECTION_TIMEOUT_MAX_MILLIS)
            + self.write_duration * WRITES_PER_TIMEOUT
    }

    /// Whether the last election may still be waiting for slow disks.
    pub(super) fn is_election_running(&self) -> bool {
        self.is_slow()
            && self
                .last_election
                .is_some_and(|began| began.elapsed() < self.election_timeout())
    }

    /// Whether this timer is in charge, and no leader has been heard for too long.
    pub(super) fn has_expired(&self) -> bool {
        self.is_slow() && self.last_heartbeat.elapsed() >= self.election_timeout()
    }

    fn election_timeout(&self) -> Duration {
        self.quorum_timeout() + self.write_duration * WRITES_PER_TIMEOUT * self.jitter_percent / 100
    }
}

fn jitter_percent() -> u32 {
    u32::try_from(rng::below(100)).unwrap_or(0)
}
