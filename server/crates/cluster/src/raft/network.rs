//! The Raft transport. Messages are sent as JSON, snapshot data as raw bytes.
//!
//! openraft keeps one call per follower in flight and sends no heartbeat meanwhile, so a slow link
//! or disk could cause an election. To prevent that, a slow append stays in flight across
//! openraft's calls. Until it completes, each call returns a heartbeat's response.

use super::participation::Participation;
use super::{
    CALL_TIMEOUT, HEARTBEAT_INTERVAL_MILLIS, SNAPSHOT_CHUNK_TIMEOUT, TypeConfig, VOTE_TIMEOUT,
    not_discovered,
};
use crate::transport::Peers;
use bytes::Bytes;
use futures::future::{BoxFuture, FutureExt as _, Shared};
use openraft::error::{
    InstallSnapshotError, NetworkError, RPCError, RaftError, RemoteError, Unreachable,
};
use openraft::network::{Backoff, RPCOption, RaftNetwork, RaftNetworkFactory};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse,
    VoteRequest, VoteResponse,
};
use openraft::{BasicNode, LogId, Vote};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::feature_level::OLDEST_PEER;
use tandem_common::json::to_bytes;
use tandem_proto::cluster::{RaftKind, RaftRequest};
use tandem_state::ClusterState;
use tokio::sync::watch;

/// Entries are added to a message until it has this size; also the size of a snapshot's chunks.
pub(super) const MESSAGE_BYTES: usize = 1 << 20;
/// Heartbeats are sent in parallel with a message that takes longer than this.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_millis(2 * HEARTBEAT_INTERVAL_MILLIS);
/// The backoff for a peer that is unreachable, or whose address now belongs to another node.
const UNREACHABLE_PAUSE: Duration = Duration::from_millis(100);

/// Creates connections to other Raft members.
#[derive(Clone)]
pub(super) struct Network {
    pub(super) peers: Peers,
    pub(super) participation: Arc<Participation>,
    pub(super) state: watch::Receiver<Arc<ClusterState>>,
}

/// Sends messages to one peer.
struct Link {
    target: u64,
    /// The address from the Raft membership. An address that the peer has announced since takes
    /// precedence.
    address: String,
    network: Network,
}

/// A connection to one peer.
pub(super) struct Connection {
    link: Arc<Link>,
    in_flight: Option<InFlight>,
}

/// Entries that were sent and are not acknowledged yet.
#[derive(Clone)]
struct InFlight {
    vote: Vote<u64>,
    previous: Option<LogId<u64>>,
    last: Option<LogId<u64>>,
    response: Shared<BoxFuture<'static, tandem_common::Result<Bytes>>>,
}

type Append = AppendEntriesRequest<TypeConfig>;
type RpcResult<T, E = RaftError<u64>> = Result<T, RPCError<u64, BasicNode, E>>;

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Connection;

    async fn new_client(&mut self, target: u64, node: &BasicNode) -> Connection {
        Connection {
            link: Arc::new(Link {
                target,
                address: node.addr.clone(),
                network: self.clone(),
            }),
            in_flight: None,
        }
    }
}

impl Link {
    async fn send(
        &self,
        kind: RaftKind,
        vote: Vote<u64>,
        message: &impl Serialize,
        data: Bytes,
    ) -> tandem_common::Result<Bytes> {
        let Network {
            peers,
            participation,
            state,
        } = &self.network;
        participation.wait_until_active().await?;
        if participation.is_muted(vote.leader_id.term) {
            return Err(not_discovered());
        }

        let timeout = match kind {
            RaftKind::Snapshot => SNAPSHOT_CHUNK_TIMEOUT,
            RaftKind::Vote => VOTE_TIMEOUT,
            _ => CALL_TIMEOUT + participation.pacing.lock().allowance(),
        };

        // A stored level may be lower until it is raised. Nodes that are too old for this release
        // must refuse the message even then.
        let feature_level = state.borrow().feature_level.max(OLDEST_PEER);
        let message = to_bytes(message)?;
        let request = RaftRequest {
            target: self.target,
            kind: kind.into(),
            message,
            data,
            cluster_uuid: peers.cluster_uuid(),
            feature_level,
        };

        let address = peers
            .address_or_stored(self.target, Some(&self.address))
            .ok_or_else(not_discovered)?;
        Ok(peers.raft(&address, request, timeout).await?.message)
    }

    async fn append(&self, rpc: &Append) -> tandem_common::Result<Bytes> {
        self.send(RaftKind::Append, rpc.vote, rpc, Bytes::new())
            .await
    }

    /// Waits for a response and parses it.
    async fn receive<A, E>(
        &self,
        response: impl Future<Output = tandem_common::Result<Bytes>>,
    ) -> RpcResult<A, E>
    where
        A: DeserializeOwned,
        E: std::error::Error + DeserializeOwned,
    {
        let response = response.await.map_err(|error| Unreachable::new(&error))?;
        let outcome: Result<A, E> =
            serde_json::from_slice(&response).map_err(|error| NetworkError::new(&error))?;
        Ok(outcome.map_err(|error| RemoteError::new(self.target, error))?)
    }

    /// Sends heartbeats without a log position, to keep a follower from standing for election.
    /// Never returns.
    async fn keep_alive(&self, vote: Vote<u64>) -> Infallible {
        loop {
            // The concurrent main call reports failures.
            let _ = self
                .append(&Append {
                    vote,
                    prev_log_id: None,
                    leader_commit: None,
                    entries: Vec::new(),
                })
                .await;
            clock::sleep(KEEP_ALIVE_INTERVAL).await;
        }
    }
}

impl InFlight {
    /// Sends as many entries as fit in one message.
    fn begin(link: Arc<Link>, mut rpc: Append) -> Self {
        // The first entry always goes, however large. The size of the last decides nothing, so it
        // is not measured.
        let mut count = 1;
        let mut bytes = 0;
        for entry in rpc.entries.iter().take(rpc.entries.len().saturating_sub(1)) {
            bytes += to_bytes(entry).map_or(0, |entry| entry.len());
            if bytes >= MESSAGE_BYTES {
                break;
            }
            count += 1;
        }
        rpc.entries.truncate(count);

        let vote = rpc.vote;
        let previous = rpc.prev_log_id;
        let last = rpc.entries.last().map(|entry| entry.log_id);
        let response = async move { link.append(&rpc).await };
        Self {
            vote,
            previous,
            last,
            response: response.boxed().shared(),
        }
    }

    fn is_start_of(&self, rpc: &Append) -> bool {
        (self.vote, self.previous) == (rpc.vote, rpc.prev_log_id)
            && rpc
                .entries
                .iter()
                .any(|entry| Some(entry.log_id) == self.last)
    }
}

/// Turns a success into a partial success up to `last`, because openraft's request may have had
/// more entries than were sent.
fn matched_up_to(
    response: AppendEntriesResponse<u64>,
    last: Option<LogId<u64>>,
) -> AppendEntriesResponse<u64> {
    if response.is_success() {
        AppendEntriesResponse::PartialSuccess(last)
    } else {
        response
    }
}

impl RaftNetwork<TypeConfig> for Connection {
    async fn append_entries(
        &mut self,
        rpc: Append,
        _: RPCOption,
    ) -> RpcResult<AppendEntriesResponse<u64>> {
        let link = &self.link;
        if rpc.entries.is_empty() {
            return link.receive(link.append(&rpc)).await;
        }

        // openraft repeats entries that are not acknowledged. Keep waiting for those that are on
        // their way.
        let heartbeat = Append {
            entries: Vec::new(),
            ..rpc
        };
        let sent = match self.in_flight.take() {
            Some(sent) if sent.is_start_of(&rpc) => sent,
            _ => InFlight::begin(Arc::clone(link), rpc),
        };
        self.in_flight = Some(sent.clone());

        let delayed_heartbeat = async {
            clock::sleep(KEEP_ALIVE_INTERVAL).await;
            // openraft does not accept a success that matched no entry.
            if heartbeat.prev_log_id.is_none() {
                link.keep_alive(heartbeat.vote).await;
            }
            link.append(&heartbeat).await
        };

        tokio::select! {
            biased;
            response = link.receive(sent.response) => {
                self.in_flight = None;
                Ok(matched_up_to(response?, sent.last))
            }
            response = link.receive(delayed_heartbeat) => Ok(matched_up_to(response?, sent.previous)),
        }
    }

    async fn install_snapshot(
        &mut self,
        mut rpc: InstallSnapshotRequest<TypeConfig>,
        _: RPCOption,
    ) -> RpcResult<InstallSnapshotResponse<u64>, RaftError<u64, InstallSnapshotError>> {
        let data = Bytes::from(std::mem::take(&mut rpc.data));

        tokio::select! {
            biased;
            response = self.link.receive(self.link.send(RaftKind::Snapshot, rpc.vote, &rpc, data)) => response,
            never = self.link.keep_alive(rpc.vote) => match never {},
        }
    }

    async fn vote(&mut self, rpc: VoteRequest<u64>, _: RPCOption) -> RpcResult<VoteResponse<u64>> {
        self.link
            .network
            .participation
            .pacing
            .lock()
            .note_election();
        self.link
            .receive(self.link.send(RaftKind::Vote, rpc.vote, &rpc, Bytes::new()))
            .await
    }

    fn backoff(&self) -> Backoff {
        Backoff::new(std::iter::repeat(UNREACHABLE_PAUSE))
    }
}
