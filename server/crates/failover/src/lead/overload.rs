//! Tells a busy leader from a lost one. Overload can delay renewals beyond the lease, and a failover would only move the load.

use parking_lot::Mutex;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_following::CcrServices;

/// How much longer than its lease a silent leader gets under overload.
const SILENT_WAIT: Duration = Duration::from_secs(6);
/// The same for a leader that keeps saying that it is overloaded.
const ANSWERING_WAIT: Duration = Duration::from_secs(30);
/// For how long such an answer counts.
const ANSWER_LIFETIME: Duration = Duration::from_secs(12);

/// What the last call to the other cluster of the pair has shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum PeerLoad {
    Normal,
    /// It has said so at this time.
    Overloaded(Instant),
    /// It has a fault, refuses connections, or has never answered.
    #[default]
    Failed,
}

#[derive(Default)]
struct LastPeerLoad(Mutex<PeerLoad>);

pub(super) fn record(services: &CcrServices, load: PeerLoad) {
    *services.memory::<LastPeerLoad>().0.lock() = load;
}

/// Returns how long to wait beyond the lease, because overload in either cluster may be why renewals are missing.
pub(super) fn extra_wait(services: &CcrServices) -> Duration {
    match *services.memory::<LastPeerLoad>().0.lock() {
        PeerLoad::Overloaded(at) if clock::now() < at + ANSWER_LIFETIME => ANSWERING_WAIT,
        PeerLoad::Overloaded(_) => SILENT_WAIT,
        PeerLoad::Normal if services.cluster.is_overloaded() => SILENT_WAIT,
        PeerLoad::Normal | PeerLoad::Failed => Duration::ZERO,
    }
}
