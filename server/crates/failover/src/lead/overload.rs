//! Tells a busy leader from a lost one. Overload can delay renewals beyond the lease, and a failover would only move the load.

use parking_lot::Mutex;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};

/// A node is overloaded if its timers fire this late.
const LATENESS_MIN: Duration = Duration::from_millis(100);
/// For how long it then counts as overloaded.
const OVERLOAD_LIFETIME: Duration = Duration::from_secs(20);

/// What the last call to the other cluster has shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum PeerLoad {
    Normal,
    Overloaded,
    /// It has a fault, refuses connections, or has never answered.
    #[default]
    Failed,
}

/// What this node knows about its own load and that of the other cluster of its pair.
#[derive(Default)]
pub(super) struct Load {
    last_late: Mutex<Option<Instant>>,
    pub(super) peer: Mutex<PeerLoad>,
}

impl Load {
    /// Measures for as long as it is polled.
    pub(super) async fn measure(&self) {
        loop {
            let pause = clock::until_tick();
            let due = clock::now() + pause;
            clock::sleep(pause).await;
            if clock::now() >= due + LATENESS_MIN {
                *self.last_late.lock() = Some(clock::now());
            }
        }
    }

    pub(super) fn is_overloaded(&self) -> bool {
        self.last_late.lock().is_some_and(|late| clock::now() < late + OVERLOAD_LIFETIME)
    }

    /// Whether overload in either cluster may be why renewals are missing.
    pub(super) fn may_explain_silence(&self) -> bool {
        match *self.peer.lock() {
            PeerLoad::Normal => self.is_overloaded(),
            PeerLoad::Overloaded => true,
            PeerLoad::Failed => false,
        }
    }
}
