//! Knows for how long this node has not reached the other cluster of a group. Advice that gives
//! that cluster up waits for it.
//!
//! Nobody may ask for the status until long after an outage has begun, so a task has to watch. A
//! node that starts counts from then on.

use crate::peers;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_following::CcrServices;
use tandem_state::groups::Peer;

const POLL_INTERVAL: Duration = Duration::from_secs(20);
const POLL_TIMEOUT: Duration = Duration::from_secs(5);

/// When each cluster that is silent first failed to answer, by its UUID.
#[derive(Default)]
struct SilentPeers(Mutex<BTreeMap<String, Instant>>);

pub(crate) fn start(services: &CcrServices) {
    let services = services.clone();
    services.tasks.clone().spawn("peer-silence", async move {
        loop {
            clock::sleep(POLL_INTERVAL).await;
            let state = services.cluster.state();
            let groups = state
                .groups
                .values()
                .filter(|group| group.options.standby || group.options.failover.is_some());
            let watched: BTreeMap<&String, &Peer> = groups
                .map(|group| (&group.peer.uuid, &group.peer))
                .collect();

            services
                .memory::<SilentPeers>()
                .0
                .lock()
                .retain(|uuid, _| watched.contains_key(uuid));
            tandem_common::join_all(watched.into_values().map(|peer| poll(&services, peer))).await;
        }
    });
}

#[tandem_common::boxed]
async fn poll(services: &CcrServices, peer: &Peer) {
    if peers::reach(services, peer, POLL_TIMEOUT).await.is_ok() {
        end(services, peer);
    } else {
        services
            .memory::<SilentPeers>()
            .0
            .lock()
            .entry(peer.uuid.clone())
            .or_insert_with(clock::now);
    }
}

/// Records that a cluster has answered.
pub(super) fn end(services: &CcrServices, peer: &Peer) {
    services.memory::<SilentPeers>().0.lock().remove(&peer.uuid);
}

/// Returns for how long a cluster is known to have been silent.
pub(crate) fn duration(services: &CcrServices, peer: &Peer) -> Duration {
    let since = services
        .memory::<SilentPeers>()
        .0
        .lock()
        .get(&peer.uuid)
        .copied();
    since.map_or(Duration::ZERO, |since| {
        clock::now().saturating_duration_since(since)
    })
}
