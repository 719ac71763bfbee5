//! A raft leader that has lost its quorum stops sending, and resumes when a quorum is reachable
//! again.
//!
//! Followers that still receive its heartbeats would never elect another leader. But it may hold
//! the longest log, so that no other node can win. It therefore keeps probing the voters, with a
//! request that resets no election timer.

use super::fault_detection;
use crate::disk_health;
use crate::service::ClusterService;
use futures::stream::{FuturesUnordered, StreamExt as _};
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{NodeId, Tasks};
use tandem_proto::cluster::DiscoverResponse;
use tandem_state::DiskFault;

/// How long a voter has to answer a probe.
const PROBE_LIMIT: Duration = Duration::from_millis(500);

/// Starts the periodic quorum check.
pub(crate) fn start(service: &ClusterService, tasks: &Tasks) {
    let service = service.clone();
    tasks.spawn("check-quorum", async move {
        loop {
            let muted = match service.raft.term_without_quorum() {
                Some(_) if !is_reachable(&service).await => service.raft.term_without_quorum(),
                _ => None,
            };
            service.raft.mute(muted);
            clock::sleep(clock::until_tick()).await;
        }
    });
}

/// Whether a quorum answers a probe.
async fn is_reachable(service: &ClusterService) -> bool {
    answers(
        service,
        BTreeSet::from([service.node.id.raft_id()]),
        &|_, _| true,
    )
    .await
}

/// Whether the other voters that answer a probe, and whose disks work, are a quorum without this
/// node.
pub(crate) async fn remains_without_this_node(service: &ClusterService) -> bool {
    service.has_quorum_without(&[]).await
}

impl ClusterService {
    /// Whether the voters that answer a probe, and whose disks work, are a quorum without this node
    /// and these others.
    #[tandem_common::boxed]
    pub async fn has_quorum_without(&self, others: &[NodeId]) -> bool {
        let counts = |node: &NodeId, response: &DiscoverResponse| {
            !others.contains(node)
                && !disk_health::decode(&response.disk_fault).is_some_and(DiskFault::is_outage)
        };
        answers(self, BTreeSet::new(), &counts).await
    }
}

async fn answers(
    service: &ClusterService,
    mut heard: BTreeSet<u64>,
    counts: &(dyn Fn(&NodeId, &DiscoverResponse) -> bool + Sync),
) -> bool {
    let configurations = service.raft.voting_configurations();
    let (mut others, _) = service.raft.members();
    others.remove(&service.node.id.raft_id());
    let limit = PROBE_LIMIT + service.lateness.probe_allowance();
    let probe = |id| async move {
        fault_detection::discover(service, &service.address_of(id)?, limit).await
    };
    let mut probes: FuturesUnordered<_> = others.into_iter().map(probe).collect();
    while !configurations
        .iter()
        .all(|voters| is_majority(&heard, voters))
    {
        let Some(response) = probes.next().await else {
            return false;
        };
        heard.extend(
            response
                .filter(|(node, response)| counts(&node.id, response))
                .map(|(node, _)| node.id.raft_id()),
        );
    }
    true
}

/// Whether more than half of the voters are in `heard`.
pub(super) fn is_majority(heard: &BTreeSet<u64>, voters: &BTreeSet<u64>) -> bool {
    heard.intersection(voters).count() * 2 > voters.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_is_more_than_half_of_the_voters() {
        let set = |ids: &[u64]| ids.iter().copied().collect::<BTreeSet<u64>>();
        for (heard, voters, expected) in [
            (set(&[1]), set(&[1]), true),
            (set(&[1]), set(&[1, 2]), false),
            (set(&[1, 9]), set(&[1, 2, 3]), false),
            (set(&[1, 2]), set(&[1, 2, 3]), true),
            (set(&[1, 2]), set(&[1, 2, 3, 4, 5]), false),
            (set(&[9]), set(&[1]), false),
        ] {
            assert_eq!(
                is_majority(&heard, &voters),
                expected,
                "{heard:?} of {voters:?}"
            );
        }
    }
}
