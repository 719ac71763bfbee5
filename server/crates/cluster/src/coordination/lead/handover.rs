//! Decides when a leader that cannot take writes lets its standby take over.
//!
//! The leader hands over by not renewing its lease. That needs no disk, and to the voters it is the
//! same as lost messages, so it cannot affect safety. The leader serves what it can until the lease
//! expires, and keeps the lease if the fault ends before that.

use serde::{Deserialize, Serialize};
use std::time::Duration;
use tandem_common::env::clock::Instant;

/// How long a cluster that has handed over accepts no handover back.
const HANDBACK_WAIT: Duration = Duration::from_secs(60);
/// The pause after a handover that the standby has not taken. Each attempt stops the writes that
/// still work.
const RETRY_WAIT: Duration = Duration::from_secs(300);
/// How long the standby may take to win the election once the lease has expired.
const ELECTION_LIMIT: Duration = Duration::from_secs(6);

/// Why a cluster cannot take all writes of a group. The gravest is first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Fault {
    /// Disks are stalled or fail, and the other nodes cannot make up for them.
    DiskFailed,
    /// No node has a usable copy of a shard.
    ShardLost,
    /// A disk is full or above the flood-stage watermark.
    DiskFull,
    /// A primary recovers from its own disk.
    ShardRecovering,
    /// The node with the only copy of a read-only shard is away. No write waits for it.
    ReadOnlyShardMissing,
}

impl Fault {
    /// How long it must last before the leader stops renewing its lease.
    fn grace_period(self) -> Duration {
        match self {
            // Detecting it has taken its time already.
            Fault::DiskFailed => Duration::ZERO,
            Fault::ShardLost | Fault::DiskFull => Duration::from_secs(1),
            Fault::ShardRecovering => Duration::from_secs(30),
            Fault::ReadOnlyShardMissing => Duration::from_secs(300),
        }
    }
}

/// What an in-sync standby tells the leader about itself with each pre-vote.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum StandbyFitness {
    /// It could take every write.
    Fit,
    /// It could, but a disk is above the high watermark.
    #[default]
    LowOnDisk,
    /// It could, but has just handed over for a fault of its own.
    JustHandedOver,
    /// It has a fault, is shutting down, or would not be elected.
    #[serde(other)]
    Unfit,
}

impl StandbyFitness {
    fn is_fitter_than(self, fault: Fault) -> bool {
        self == Self::Fit || (self == Self::LowOnDisk && fault != Fault::DiskFull)
    }
}

/// The state of the handovers of one candidate.
#[derive(Debug, Default)]
pub(super) struct Handover {
    faulty_since: Option<Instant>,
    /// When the running attempt began.
    began: Option<Instant>,
    last_running: Option<Instant>,
    retry_at: Option<Instant>,
}

impl Handover {
    /// `fault` is that of a leader. `standby` is `None` if no handover is allowed now.
    pub(super) fn update(
        &mut self,
        fault: Option<Fault>,
        standby: Option<StandbyFitness>,
        lease: Duration,
        now: Instant,
    ) {
        let Some(fault) = fault else {
            *self = Self {
                last_running: self.last_running,
                ..Self::default()
            };
            return;
        };
        let faulty_since = *self.faulty_since.get_or_insert(now);
        if self
            .began
            .is_some_and(|began| now >= began + lease + lease.max(ELECTION_LIMIT))
        {
            self.retry_at = Some(now + RETRY_WAIT);
        }
        let is_due = now >= faulty_since + fault.grace_period()
            && self.retry_at.is_none_or(|retry_at| now >= retry_at);
        if is_due && standby.is_some_and(|standby| standby.is_fitter_than(fault)) {
            self.began.get_or_insert(now);
            self.last_running = Some(now);
        } else {
            self.began = None;
        }
    }

    pub(super) fn is_running(&self) -> bool {
        self.began.is_some()
    }

    pub(super) fn is_recent(&self, now: Instant) -> bool {
        self.last_running
            .is_some_and(|last| now < last + HANDBACK_WAIT)
    }
}

#[cfg(test)]
mod tests {
    use super::StandbyFitness::{Fit, JustHandedOver, LowOnDisk, Unfit};
    use super::*;
    use tandem_common::env::clock;

    #[test]
    fn a_leader_hands_over_only_to_a_fitter_standby_and_for_a_bounded_time() {
        for (fault, standby, expected) in [
            (Fault::DiskFailed, Some(Fit), 0..12),
            (Fault::DiskFull, Some(Fit), 1..13),
            (Fault::ShardLost, Some(LowOnDisk), 1..13),
            (Fault::ShardRecovering, Some(Fit), 30..42),
            (Fault::DiskFull, Some(LowOnDisk), 0..0),
            (Fault::ShardLost, Some(JustHandedOver), 0..0),
            (Fault::ShardLost, Some(Unfit), 0..0),
            (Fault::ShardLost, None, 0..0),
        ] {
            let origin = clock::now();
            let mut handover = Handover::default();
            let running = (0..300).filter(|second| {
                handover.update(
                    Some(fault),
                    standby,
                    Duration::from_secs(6),
                    origin + Duration::from_secs(*second),
                );
                handover.is_running()
            });
            assert_eq!(
                running.collect::<Vec<_>>(),
                expected.collect::<Vec<_>>(),
                "{fault:?} {standby:?}"
            );
        }
    }
}
