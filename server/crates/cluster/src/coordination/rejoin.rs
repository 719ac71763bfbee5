//! Rejoins a node that was removed while the cluster manager changed.
//!
//! A removed node receives no more log entries. So its cluster state still lists it, which keeps
//! discovery idle, and it requests its lease from a cluster manager of the past, or knows of none.
//! Only its peers can name the present one.

use super::discovery::{DiscoveryConfig, is_another_cluster, probe_all};
use super::lease;
use crate::service::ClusterService;
use futures::stream::StreamExt as _;
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Tasks, log};

/// The pause between two searches for the cluster manager.
const SEARCH_INTERVAL: Duration = Duration::from_secs(1);

/// Starts the task that searches for the cluster manager whenever this node counts itself a member
/// but gets no lease.
pub(crate) fn start(service: &ClusterService, config: DiscoveryConfig, tasks: &Tasks) {
    let service = service.clone();
    tasks.spawn("rejoin-cluster", async move {
        loop {
            clock::sleep(SEARCH_INTERVAL).await;
            if !service.is_member() || service.lease.is_fresh() {
                continue;
            }
            for address in other_managers(&service, &config).await {
                if let Err(error) = lease::join_if_removed(&service, &address).await {
                    log::debug!(%error, address, "this node has not rejoined");
                }
            }
        }
    });
}

/// Returns the addresses of the cluster managers that the peers name, except the one from which
/// this node requests its lease.
async fn other_managers(service: &ClusterService, config: &DiscoveryConfig) -> BTreeSet<String> {
    let responses: Vec<_> = probe_all(service, config).collect().await;
    let state = service.state();
    let known = service.manager_address().ok().flatten();
    responses
        .into_iter()
        .filter(|(_, response)| !is_another_cluster(&state.membership_id(), &response.cluster_uuid))
        .map(|(_, response)| response.manager_address)
        .filter(|address| !address.is_empty() && Some(address) != known.as_ref())
        .collect()
}
