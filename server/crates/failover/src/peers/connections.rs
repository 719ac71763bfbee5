//! Finds out which cluster a connection reaches. Records name clusters by UUID, while connection
//! aliases are local to each cluster.

use super::retry_once;
use futures::stream::{FuturesUnordered, StreamExt as _};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tandem_cluster::transport::RemoteCluster;
use tandem_common::env::clock;
use tandem_common::{Error, Result};
use tandem_following::CcrServices;
use tandem_proto::history::DescribeClusterResponse;
use tandem_state::groups::{Group, Peer};

/// How long a status request waits for a connection to say which cluster it reaches.
const STATUS_LIMIT: Duration = Duration::from_millis(600);

/// The cluster that each connection reaches, by alias. A reconfigured connection is a new object,
/// so it is identified again.
#[derive(Default)]
struct Connections(Mutex<BTreeMap<String, (Weak<RemoteCluster>, String)>>);

impl Connections {
    fn uuid_of(&self, remote: &Arc<RemoteCluster>) -> Option<String> {
        let known = self.0.lock();
        known
            .get(remote.alias())
            .filter(|(known, _)| std::ptr::eq(known.as_ptr(), Arc::as_ptr(remote)))
            .map(|(_, uuid)| uuid.clone())
    }
}

/// Asks which cluster a connection reaches.
pub(crate) async fn identify(
    services: &CcrServices,
    remote: &Arc<RemoteCluster>,
    limit: Duration,
) -> Result<Peer> {
    let described = clock::timeout(limit, retry_once(|| describe(remote, limit))).await;
    let described = described.unwrap_or_else(|| {
        Err(Error::unreachable(format!(
            "[{}] cannot be reached in time",
            remote.alias()
        )))
    })?;
    let known = (Arc::downgrade(remote), described.cluster_uuid.clone());
    services
        .memory::<Connections>()
        .0
        .lock()
        .insert(remote.alias().to_owned(), known);
    Ok(Peer {
        uuid: described.cluster_uuid,
        name: described.cluster_name,
    })
}

/// Asks a cluster for its identity and its addresses.
pub(crate) async fn describe(
    remote: &RemoteCluster,
    limit: Duration,
) -> Result<DescribeClusterResponse> {
    let calls = remote.calls().await?;
    let described = calls.describe_cluster(limit / 2).await;
    remote.noted(&calls, described).await
}

/// Returns the connection to a cluster.
///
/// # Errors
/// `connect_transport_exception` if no connection reaches it.
pub(crate) async fn connection_to(
    services: &CcrServices,
    peer: &Peer,
    limit: Duration,
) -> Result<Arc<RemoteCluster>> {
    let state = services.cluster.state();
    let remotes = services.remotes.list(&state);
    let connections = services.memory::<Connections>();
    if let Some(known) = remotes
        .iter()
        .find(|remote| connections.uuid_of(remote).as_ref() == Some(&peer.uuid))
    {
        return Ok(Arc::clone(known));
    }

    connections
        .0
        .lock()
        .retain(|_, (remote, _)| remote.strong_count() > 0);
    let mut asked = FuturesUnordered::new();
    for remote in remotes {
        asked.push(async move { (identify(services, &remote, limit).await, remote) });
    }

    let mut reason = format!(
        "no connection of cluster [{}] reaches cluster [{}/{}]",
        state.cluster_name, peer.name, peer.uuid
    );
    while let Some((answer, remote)) = asked.next().await {
        match answer {
            Ok(found) if found.uuid == peer.uuid => return Ok(remote),
            Err(error) if error.is_revocation_by(&peer.name) => reason = error.to_string(),
            Ok(_) | Err(_) => {}
        }
    }
    Err(Error::unreachable(reason))
}

/// Returns the connection to the other cluster of a group. A leader knows that cluster only by its
/// UUID.
pub(crate) async fn connection_for(
    services: &CcrServices,
    group: &Group,
    limit: Duration,
) -> Result<Arc<RemoteCluster>> {
    if group.is_followed() {
        return services
            .remotes
            .get(&services.cluster.state(), &group.rule.leader_alias);
    }
    connection_to(services, &group.peer, limit).await
}

/// Returns a connection on which a cluster has just answered.
#[tandem_common::boxed]
pub(crate) async fn reach(
    services: &CcrServices,
    peer: &Peer,
    limit: Duration,
) -> Result<Arc<RemoteCluster>> {
    let remote = connection_to(services, peer, limit).await?;
    let found = identify(services, &remote, limit).await?;
    if found.uuid != peer.uuid {
        return Err(Error::unreachable(format!(
            "another cluster answers at the address of cluster [{}]",
            peer.name
        )));
    }
    Ok(remote)
}

/// Whether a cluster of the name of `peer` answers on a connection and `peer` on none, as after it
/// was rebuilt from empty disks.
pub(crate) async fn is_replaced(services: &CcrServices, peer: &Peer) -> bool {
    let remotes = services.remotes.list(&services.cluster.state());
    let reached = tandem_common::join_all(
        remotes
            .iter()
            .map(|remote| identify(services, remote, STATUS_LIMIT)),
    )
    .await;
    let namesakes: Vec<Peer> = reached
        .into_iter()
        .flatten()
        .filter(|found| found.name == peer.name)
        .collect();
    !namesakes.is_empty() && !namesakes.contains(peer)
}

/// Forgets which cluster a connection reaches, because another may be at its address now.
pub(crate) fn forget(services: &CcrServices, alias: &str) {
    services.memory::<Connections>().0.lock().remove(alias);
}
