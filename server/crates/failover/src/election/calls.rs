//! Calls to the other voters.

use super::announcements::Announcement;
use super::leader_watch::PeerView;
use crate::peers;
use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::lead::{Ask, Reply, Request};
use tandem_cluster::transport::RemoteCluster;
use tandem_common::json::to_bytes;
use tandem_common::{Error, Result};
use tandem_following::CcrServices;
use tandem_proto::region as wire;
use tandem_state::lead::{Record, Terms};

/// The largest message that is read. A record is stored, so this also bounds the cluster state of a
/// witness.
const MESSAGE_BYTES_MAX: usize = 64 * 1024;

/// A request from one cluster to another. It is sent as JSON, so the names must not change between
/// releases.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Call {
    /// For a voter.
    Voter(Request),
    /// For a witness: whether it would vote for the caller.
    Probe,
    /// For the other cluster of this group: whether it leads, once that differs from the last
    /// answer.
    WatchPeer(String, Option<PeerView>),
    /// For a witness: the lease under the record with this id. The flag says whether the caller was
    /// in sync.
    WatchLease(String, bool),
    /// As `WatchPeer`, from a cluster that follows the group.
    WatchLeader(String, Option<PeerView>),
    /// For a witness: how long ago it has renewed the caller's own lease under the record with this
    /// id.
    RenewalAge(String),
    /// The addresses and CAs of the caller, in exchange for those of the called cluster.
    Announce(Announcement),
    /// For the leader of this group: open new connections, and list the failures.
    TryConnections(String),
    /// For the other candidate: switches failover on or off, or changes it.
    Configure(Box<Configuration>),
    /// For the cluster that holds the leader lease of this group: stop accepting writes, and
    /// release the lease.
    Yield(String),
    /// For a witness: the caller has left the pair of the record with this id. It sends the record
    /// if a quorum has switched that off.
    Dismiss(String, Option<Arc<Record>>),
    /// For a witness: the caller has replaced the other cluster of the record with this id.
    RevokeReplaced(String),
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
    /// Whether the called cluster also makes the first call of a rejoin to the caller.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) tries_rejoin: bool,
}

/// Sends a request to a voter in another cluster.
pub(super) async fn ask_voter(services: &CcrServices, request: &Request) -> Result<Reply> {
    let limit = request.record.terms.call_limit();
    let voter = request
        .record
        .voters()
        .find(|voter| voter.uuid == request.to)
        .ok_or_else(|| Error::internal("a request for no voter"))?;
    let remote = peers::connection_to(services, voter, limit).await?;
    let call = to_bytes(&Call::Voter(request.clone()))?;
    let reply = match request.ask {
        Ask::Renew(_) => remote
            .renew(wire::RenewRequest { call }, limit)
            .await
            .map(|response| response.reply),
        Ask::PreVote | Ask::Vote(_) => remote
            .take(wire::TakeRequest { call }, limit)
            .await
            .map(|response| response.reply),
    };
    if matches!(reply, Err(Error::IllegalArgument { .. })) {
        peers::forget(services, remote.alias());
    }
    let reply: Reply = read(&reply?)?;
    reply.check(request)?;
    Ok(reply)
}

/// Makes a call that is not for a voter. Returns the record that the other cluster has afterwards,
/// if any.
pub(super) async fn call(
    remote: &RemoteCluster,
    call: &Call,
    limit: Duration,
) -> Result<Option<Arc<Record>>> {
    let record: Option<Arc<Record>> = exchange(remote, call, limit).await?;
    record.iter().try_for_each(|record| record.check())?;
    Ok(record)
}

/// Makes an idempotent call, and parses its reply.
pub(super) async fn exchange<T: DeserializeOwned>(
    remote: &RemoteCluster,
    call: &Call,
    limit: Duration,
) -> Result<T> {
    let request = wire::TakeRequest {
        call: to_bytes(call)?,
    };
    let response = peers::retry_once(|| remote.take(request.clone(), limit)).await;
    read(&response?.reply)
}

/// Parses a message of another cluster.
pub(super) fn read<T: DeserializeOwned>(json: &Bytes) -> Result<T> {
    let parsed = if json.len() <= MESSAGE_BYTES_MAX {
        serde_json::from_slice(json).ok()
    } else {
        None
    };
    parsed.ok_or_else(|| Error::illegal_argument("a message about failover cannot be read"))
}
