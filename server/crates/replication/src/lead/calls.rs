//! Calls to the other voters. A lead record names voters by cluster UUID, while connection aliases are local to each cluster, so the
//! connection is looked up by UUID.

use crate::CcrServices;
use crate::lead::LeadMemory;
use bytes::Bytes;
use futures::stream::{FuturesUnordered, StreamExt as _};
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tandem_cluster::lead::{Ask, Reply, Request};
use tandem_cluster::transport::RemoteCluster;
use tandem_common::env::clock;
use tandem_common::json::to_bytes;
use tandem_common::{Error, Result};
use tandem_proto::history::DescribeClusterResponse;
use tandem_proto::region as wire;
use tandem_state::groups::Peer;
use tandem_state::lead::{Record, Terms};

/// The largest message that is read. A record is stored, so this also bounds the cluster state of a witness.
const MESSAGE_BYTES_MAX: usize = 64 * 1024;

/// How long a status request waits for a connection to say which cluster it reaches.
const STATUS_LIMIT: Duration = Duration::from_millis(600);

/// A request from one cluster to another. It is sent as JSON, so the names must not change between releases.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Call {
    /// For a voter.
    Voter(Request),
    /// For a witness: whether it would vote for the caller.
    Probe,
    /// For the other contender: switches failover on or off, or changes it.
    Configure(Box<Configuration>),
    /// For the cluster that holds the lead of this group: stop accepting writes, and release the lead.
    Yield(String),
}

/// The body of [`Call::Configure`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Configuration {
    pub(super) group: String,
    pub(super) terms: Terms,
    /// The user who asks, as JSON; empty without security.
    pub(super) user: String,
    /// Whether only to check that it could be done.
    pub(super) is_dry_run: bool,
    /// Whether the called cluster also makes the first call of a rejoin to the caller. Earlier releases ignore this.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) tries_rejoin: bool,
}

/// The cluster that each connection reaches, by alias. A reconfigured connection is a new object, so it is identified again.
#[derive(Default)]
pub(super) struct Connections(Mutex<BTreeMap<String, (Weak<RemoteCluster>, String)>>);

impl Connections {
    fn uuid_of(&self, remote: &Arc<RemoteCluster>) -> Option<String> {
        self.0
            .lock()
            .get(remote.alias())
            .filter(|(known, _)| std::ptr::eq(known.as_ptr(), Arc::as_ptr(remote)))
            .map(|(_, uuid)| uuid.clone())
    }
}

/// Asks which cluster a connection reaches.
pub(crate) async fn identify(services: &CcrServices, remote: &Arc<RemoteCluster>, limit: Duration) -> Result<Peer> {
    let attempts = async {
        match describe(remote, limit).await {
            Err(Error::ConnectTransport { .. }) => describe(remote, limit).await,
            outcome => outcome,
        }
    };
    let described = clock::timeout(limit, attempts).await;
    let described = described.unwrap_or_else(|| Err(Error::unreachable(format!("[{}] cannot be reached in time", remote.alias()))))?;
    services
        .memory::<LeadMemory>()
        .connections
        .0
        .lock()
        .insert(remote.alias().to_owned(), (Arc::downgrade(remote), described.cluster_uuid.clone()));
    Ok(Peer { uuid: described.cluster_uuid, name: described.cluster_name })
}

async fn describe(remote: &RemoteCluster, limit: Duration) -> Result<DescribeClusterResponse> {
    let calls = remote.calls().await?;
    let described = calls.describe_cluster(limit / 2).await;
    remote.noted(&calls, described).await
}

/// Returns the connection to a cluster.
///
/// # Errors
/// `connect_transport_exception` if no connection reaches it.
pub(crate) async fn connection_to(services: &CcrServices, peer: &Peer, limit: Duration) -> Result<Arc<RemoteCluster>> {
    let state = services.cluster.state();
    let (remotes, connections) = (services.remotes.list(&state), &services.memory::<LeadMemory>().connections);
    if let Some(known) = remotes.iter().find(|remote| connections.uuid_of(remote).as_ref() == Some(&peer.uuid)) {
        return Ok(Arc::clone(known));
    }
    connections.0.lock().retain(|_, (remote, _)| remote.strong_count() > 0);
    let mut asked = FuturesUnordered::new();
    for remote in remotes {
        asked.push(async move { identify(services, &remote, limit).await.is_ok_and(|found| found.uuid == peer.uuid).then_some(remote) });
    }
    while let Some(found) = asked.next().await {
        if let Some(remote) = found {
            return Ok(remote);
        }
    }
    Err(Error::unreachable(format!("no connection of cluster [{}] reaches cluster [{}/{}]", state.cluster_name, peer.name, peer.uuid)))
}

/// Whether a cluster of the name of `peer` answers on a connection and `peer` on none, as after it was rebuilt from empty disks.
pub(crate) async fn is_replaced(services: &CcrServices, peer: &Peer) -> bool {
    let remotes = services.remotes.list(&services.cluster.state());
    let reached = tandem_common::join_all(remotes.iter().map(|remote| identify(services, remote, STATUS_LIMIT))).await;
    let namesakes: Vec<Peer> = reached.into_iter().flatten().filter(|found| found.name == peer.name).collect();
    !namesakes.is_empty() && !namesakes.contains(peer)
}

/// Sends a request to a voter in another cluster.
pub(super) async fn ask_voter(services: &CcrServices, request: &Request) -> Result<Reply> {
    let limit = request.record.terms.call_limit();
    let voter = request.record.voters().find(|voter| voter.uuid == request.to).ok_or_else(|| Error::internal("a request for no voter"))?;
    let remote = connection_to(services, voter, limit).await?;
    let call = to_bytes(&Call::Voter(request.clone()))?;
    let reply = match request.ask {
        Ask::Renew(_) => remote.renew(wire::RenewRequest { call }, limit).await.map(|response| response.reply),
        Ask::PreVote | Ask::Vote(_) => remote.take(wire::TakeRequest { call }, limit).await.map(|response| response.reply),
    };
    if matches!(reply, Err(Error::IllegalArgument { .. })) {
        // Another cluster may be at this address now.
        services.memory::<LeadMemory>().connections.0.lock().remove(remote.alias());
    }
    let reply: Reply = read(&reply?)?;
    reply.check(request)?;
    Ok(reply)
}

/// Makes a call that is not for a voter. Returns the record that the other cluster has afterwards, if any.
pub(super) async fn call(remote: &RemoteCluster, call: &Call, limit: Duration) -> Result<Option<Arc<Record>>> {
    let request = wire::TakeRequest { call: to_bytes(call)? };
    // These calls are idempotent, so retry: only a call reveals that an idle connection is broken.
    let response = match remote.take(request.clone(), limit).await {
        Err(Error::ConnectTransport { .. }) => remote.take(request, limit).await,
        outcome => outcome,
    };
    let record: Option<Arc<Record>> = read(&response?.reply)?;
    record.iter().try_for_each(|record| record.check())?;
    Ok(record)
}

/// Parses a message of another cluster.
pub(super) fn read<T: DeserializeOwned>(json: &Bytes) -> Result<T> {
    let parsed = Some(json).filter(|json| json.len() <= MESSAGE_BYTES_MAX).and_then(|json| serde_json::from_slice(json).ok());
    parsed.ok_or_else(|| Error::illegal_argument("a message about failover cannot be read"))
}
