//! Tells a busy leader from a lost one. Overload can delay renewals beyond the lease, and a
//! failover would only move the load.

use parking_lot::Mutex;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_following::CcrServices;

/// How much longer than its lease a silent leader gets under overload.
const SILENT_WAIT: Duration = Duration::from_secs(6);
/// The same for an overloaded leader that keeps answering.
const ANSWERING_WAIT: Duration = Duration::from_secs(30);
/// For how long an answer shows that the leader runs.
const ANSWER_LIFETIME: Duration = Duration::from_secs(12);
/// The same once a connection is refused. That may be one node that restarts.
const REFUSED_LIFETIME: Duration = Duration::from_secs(4);
/// For how long overload is remembered. The load drops once the writes stop, and a node that has
/// just restarted knows nothing of it.
const OVERLOAD_LIFETIME: Duration = Duration::from_secs(60);

/// What a call to the other cluster of the pair has shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum PeerLoad {
    Normal,
    Overloaded,
    Faulty,
    /// No answer in time, and no refusal either.
    Silent,
    #[default]
    Refused,
}

#[derive(Default)]
struct Evidence {
    last: PeerLoad,
    answered: Option<Instant>,
    overloaded: Option<Instant>,
}

impl Evidence {
    fn record(&mut self, load: PeerLoad, now: Instant) {
        if (self.last, load) != (PeerLoad::Faulty, PeerLoad::Silent) {
            self.last = load;
        }
        if !matches!(load, PeerLoad::Refused | PeerLoad::Silent) {
            self.answered = Some(now);
        }
        if load == PeerLoad::Overloaded {
            self.overloaded = Some(now);
        }
    }

    /// `own` is the load of this node.
    fn extra_wait(&self, own: PeerLoad, now: Instant) -> Duration {
        let is_within =
            |time: Option<Instant>, lifetime| time.is_some_and(|time| now < time + lifetime);
        let was_overloaded = is_within(self.overloaded, OVERLOAD_LIFETIME);
        match self.last {
            PeerLoad::Faulty => Duration::ZERO,
            PeerLoad::Refused if !is_within(self.answered, REFUSED_LIFETIME) => Duration::ZERO,
            _ if was_overloaded && is_within(self.answered, ANSWER_LIFETIME) => ANSWERING_WAIT,
            _ if was_overloaded || own == PeerLoad::Overloaded => SILENT_WAIT,
            _ => Duration::ZERO,
        }
    }
}

pub(super) fn record(services: &CcrServices, load: PeerLoad) {
    services
        .memory::<Mutex<Evidence>>()
        .lock()
        .record(load, clock::now());
}

/// Returns how long to wait beyond the lease, because overload in either cluster may be why
/// renewals are missing.
pub(super) fn extra_wait(services: &CcrServices) -> Duration {
    let own = if services.cluster.is_overloaded() {
        PeerLoad::Overloaded
    } else {
        PeerLoad::Normal
    };
    services
        .memory::<Mutex<Evidence>>()
        .lock()
        .extra_wait(own, clock::now())
}

#[cfg(test)]
mod tests {
    use super::PeerLoad::{Faulty, Normal, Overloaded, Refused, Silent};
    use super::*;

    #[test]
    fn overload_excuses_a_leader_through_a_restart_but_not_its_death_or_a_fault() {
        let origin = clock::now();
        let at = |seconds| origin + Duration::from_secs(seconds);
        for (calls, now, expected) in [
            (vec![(0, Normal)], 7, Duration::ZERO),
            (
                vec![(0, Overloaded), (1, Refused), (20, Normal)],
                21,
                ANSWERING_WAIT,
            ),
            (vec![(0, Overloaded)], 13, SILENT_WAIT),
            (vec![(0, Overloaded), (1, Refused)], 7, Duration::ZERO),
            (
                vec![(0, Overloaded), (1, Refused), (4, Silent)],
                7,
                ANSWERING_WAIT,
            ),
            (
                vec![(0, Overloaded), (2, Faulty), (6, Silent)],
                7,
                Duration::ZERO,
            ),
            (vec![(0, Overloaded), (70, Normal)], 71, Duration::ZERO),
        ] {
            let mut evidence = Evidence::default();
            for (second, load) in &calls {
                evidence.record(*load, at(*second));
            }
            assert_eq!(evidence.extra_wait(Normal, at(now)), expected, "{calls:?}");
        }
    }
}
