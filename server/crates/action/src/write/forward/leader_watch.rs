//! What a node of a pair knows about the leader, while its own cluster does not lead or it has lost
//! that. It is kept in memory, and comes straight from the other cluster and the witness, so it
//! needs neither a disk nor a cluster manager.

use parking_lot::{Mutex, MutexGuard};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::env::clock::{self, Instant};
use tandem_state::DiskFault;

/// How long a response of the other cluster is valid, counted from its request. It is below the
/// `alone_after` that `protect` sets.
const ANSWER_LIFETIME: Duration = Duration::from_millis(4_500);
/// A renewal proves that a silent leader lives only if it came this long after the silence began.
/// An earlier one may have been in flight.
const IN_FLIGHT_MARGIN: Duration = Duration::from_millis(500);
/// How long the witness may take to see such a renewal. A leader renews at least once a second.
const VERDICT_TIMEOUT: Duration = Duration::from_millis(2_500);
/// How long a healthy former leader takes to follow its successor.
const REJOIN_TIME: Duration = Duration::from_secs(3);
/// How long a report that other nodes of this cluster are serving is valid. It is requested twice a
/// second.
const OTHERS_SERVE_FOR: Duration = Duration::from_millis(1_500);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The state of the other cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaderStatus {
    /// It has not been asked lately.
    Unknown,
    /// It answers, and leads.
    Leading,
    /// It answers, and does not lead.
    NotLeading,
    /// It has just gone silent, and the witness may yet confirm that it leads.
    Suspect,
    /// It is unreachable, and a voter confirms that it leads: the witness, or this cluster, which
    /// it still reaches.
    Partitioned,
    /// It is unreachable, and nobody confirms that it leads.
    Lost,
}

/// The last answer of the other cluster.
#[derive(Clone, Copy, Debug)]
pub struct PeerAnswer {
    /// When the question was sent.
    pub asked: Instant,
    /// Whether it leads.
    pub is_leading: bool,
    /// Whether the node that has answered is in touch with its cluster.
    pub has_manager: bool,
    /// Since when its answers have said so.
    pub leading_since: Option<Instant>,
    /// Whether its writes wait for this cluster, which has all earlier ones.
    pub is_in_sync: bool,
}

/// The last renewal of the other cluster's lease, as a voter has reported it.
#[derive(Clone, Copy, Debug)]
pub struct WitnessedLease {
    /// The renewal was not before this time.
    pub renewed: Instant,
    /// When the next one is overdue.
    pub overdue: Instant,
    /// Whether this cluster is in the in-sync set.
    pub is_in_sync: bool,
}

/// A time in which the other cluster does not answer.
#[derive(Clone, Copy, Debug)]
pub struct Silence {
    /// When the first missing answer was due.
    pub began: Instant,
    /// When this node noticed it.
    pub noticed: Instant,
    /// Whether there is no witness, or its last call has failed.
    pub lacks_witness: bool,
    /// What the witness has said since.
    pub lease: Option<WitnessedLease>,
    /// What the cluster manager of this cluster has said since. Behind a one-way link it still gets
    /// the renewals.
    pub own_lease: Option<WitnessedLease>,
}

impl Silence {
    /// Returns the renewals that show that the other cluster has led since it fell silent, and
    /// still does.
    fn proofs(self, now: Instant) -> impl Iterator<Item = WitnessedLease> {
        let leases = [self.lease, self.own_lease].into_iter().flatten();
        leases.filter(move |lease| {
            lease.renewed > self.began + IN_FLIGHT_MARGIN && now < lease.overdue
        })
    }
}

/// What a node has heard.
#[derive(Clone, Copy, Debug, Default)]
pub struct LeaderEvidence {
    /// The last answer.
    pub answer: Option<PeerAnswer>,
    /// The silence since then.
    pub silence: Option<Silence>,
    /// When the standby or the witness last said that other nodes of this node's own cluster lead.
    pub others_served: Option<Instant>,
}

impl LeaderEvidence {
    /// Returns the state of the other cluster. Pure.
    pub fn status(&self, now: Instant) -> LeaderStatus {
        let Some(silence) = self.silence else {
            return match self.recent_answer(now) {
                Some(answer) if answer.is_leading => LeaderStatus::Leading,
                Some(_) => LeaderStatus::NotLeading,
                None => LeaderStatus::Unknown,
            };
        };

        if silence.proofs(now).next().is_some() {
            LeaderStatus::Partitioned
        } else if !silence.lacks_witness && now < silence.noticed + VERDICT_TIMEOUT {
            LeaderStatus::Suspect
        } else {
            LeaderStatus::Lost
        }
    }

    /// Whether the latest report says that this cluster has every acknowledged write. Pure.
    pub fn is_in_sync(&self, now: Instant) -> bool {
        let leases = self
            .silence
            .into_iter()
            .flat_map(|silence| [silence.lease, silence.own_lease])
            .flatten();
        match leases.max_by_key(|lease| lease.renewed) {
            Some(lease) => lease.is_in_sync,
            None => self
                .recent_answer(now)
                .is_some_and(|answer| answer.is_in_sync),
        }
    }

    /// Whether a node of the other cluster that is in touch with its cluster manager has just said
    /// that it leads. Pure.
    pub fn hears_leader(&self, now: Instant) -> bool {
        self.silence.is_none()
            && self
                .recent_answer(now)
                .is_some_and(|answer| answer.is_leading && answer.has_manager)
    }

    /// Whether other nodes of this node's own cluster are known to lead. Pure.
    pub fn do_others_serve(&self, now: Instant) -> bool {
        self.others_served
            .is_some_and(|served| now < served + OTHERS_SERVE_FOR)
    }

    fn recent_answer(&self, now: Instant) -> Option<PeerAnswer> {
        self.answer
            .filter(|answer| now < answer.asked + ANSWER_LIFETIME)
    }
}

/// The evidence of this node. A task of the failover crate keeps it current.
#[derive(Debug, Default)]
pub struct LeaderWatch {
    evidence: Mutex<LeaderEvidence>,
    has_handed_over: AtomicBool,
}

impl LeaderWatch {
    /// Locks the evidence.
    pub fn evidence(&self) -> MutexGuard<'_, LeaderEvidence> {
        self.evidence.lock()
    }

    /// Records that this node shuts down, and that the standby has taken over for that.
    pub fn mark_handed_over(&self) {
        self.has_handed_over.store(true, Ordering::Relaxed);
    }

    /// Whether this node exits before it can lead or follow again, so that holding a refused
    /// request only delays its client.
    pub fn has_handed_over(&self) -> bool {
        self.has_handed_over.load(Ordering::Relaxed)
    }

    /// Returns the state of the other cluster now.
    pub fn status(&self) -> LeaderStatus {
        self.evidence().status(clock::now())
    }

    /// Whether the other cluster has led for so long that a cluster which does not follow it yet
    /// should not hold requests for that.
    pub fn is_rejoin_overdue(&self, cluster: &ClusterService) -> bool {
        let now = clock::now();
        let allowed = if cluster.disk_fault().is_some_and(DiskFault::is_outage) {
            Duration::ZERO
        } else {
            REJOIN_TIME
        };
        self.evidence()
            .recent_answer(now)
            .and_then(|answer| answer.leading_since)
            .is_some_and(|since| now >= since + allowed)
    }

    fn partition_reason(&self) -> &'static str {
        let is_witnessed = |silence: Silence| {
            Silence {
                own_lease: None,
                ..silence
            }
            .proofs(clock::now())
            .next()
            .is_some()
        };
        if self.evidence().silence.is_some_and(is_witnessed) {
            "it is unreachable from here, and the witness confirms that it still leads"
        } else {
            "it is unreachable from here, and still renews its leader lease"
        }
    }

    /// Runs a call to the leader, which has a timeout of its own. A leader that answers may take
    /// all of that.
    ///
    /// # Errors
    /// The reason why the call was given up: the leader is partitioned from this node, or is in
    /// doubt and `hold_until` has passed.
    pub async fn guard<T>(
        &self,
        hold_until: Instant,
        call: impl Future<Output = T>,
    ) -> Result<T, &'static str> {
        let mut call = std::pin::pin!(call);
        let mut was_in_doubt = false;
        loop {
            match self.status() {
                LeaderStatus::Partitioned => return Err(self.partition_reason()),
                LeaderStatus::NotLeading | LeaderStatus::Suspect | LeaderStatus::Lost => {
                    was_in_doubt = true
                }
                LeaderStatus::Leading => was_in_doubt = false,
                LeaderStatus::Unknown => {}
            }

            if was_in_doubt && clock::now() + POLL_INTERVAL >= hold_until {
                return Err("it does not answer as the leader");
            }

            if let Some(outcome) = clock::timeout(POLL_INTERVAL, &mut call).await {
                return Ok(outcome);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_recent_renewal_from_after_the_silence_confirms_a_leader() {
        let began = clock::now();
        let at = |millis| began + Duration::from_millis(millis);
        for (renewed, now, expected) in [
            (100, 1_000, LeaderStatus::Suspect),
            (100, 3_000, LeaderStatus::Lost),
            (900, 1_000, LeaderStatus::Partitioned),
            (900, 4_000, LeaderStatus::Lost),
        ] {
            let lease = Some(WitnessedLease {
                renewed: at(renewed),
                overdue: at(renewed + 2_250),
                is_in_sync: true,
            });
            for (lease, own_lease) in [(lease, None), (None, lease)] {
                let silence = Some(Silence {
                    began,
                    noticed: began,
                    lacks_witness: false,
                    lease,
                    own_lease,
                });
                assert_eq!(
                    LeaderEvidence {
                        silence,
                        ..LeaderEvidence::default()
                    }
                    .status(at(now)),
                    expected,
                    "{renewed} {now}"
                );
            }
        }
    }
}
