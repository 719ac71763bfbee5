//! Tells a busy leader from a lost one. Overload can delay renewals beyond the lease, and a failover would only move the load.

use parking_lot::Mutex;
use tandem_following::CcrServices;

/// What the last call to the other cluster of the pair has shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum PeerLoad {
    Normal,
    Overloaded,
    /// It has a fault, refuses connections, or has never answered.
    #[default]
    Failed,
}

#[derive(Default)]
struct LastPeerLoad(Mutex<PeerLoad>);

pub(super) fn record(services: &CcrServices, load: PeerLoad) {
    *services.memory::<LastPeerLoad>().0.lock() = load;
}

/// Whether overload in either cluster may be why renewals are missing.
pub(super) fn may_explain_silence(services: &CcrServices) -> bool {
    match *services.memory::<LastPeerLoad>().0.lock() {
        PeerLoad::Normal => services.cluster.is_overloaded(),
        PeerLoad::Overloaded => true,
        PeerLoad::Failed => false,
    }
}
