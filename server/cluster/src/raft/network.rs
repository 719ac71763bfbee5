//! The wires between the voters: each message travels as JSON, the data of a snapshot as it is.
//!
//! openraft has one call to a follower in flight and sends no heartbeat meanwhile. So that a slow link or disk causes no election,
//! entries that take long stay in flight across openraft's calls, which are answered by heartbeats until they have arrived.

use super::participation::Participation;
use super::{CALL_LIMIT, HEARTBEAT, SNAPSHOT_CHUNK_LIMIT, TypeConfig, not_discovered};
use crate::state::ClusterState;
use crate::transport::Peers;
use bytes::Bytes;
use futures::future::{BoxFuture, FutureExt as _, Shared};
use openraft::error::{InstallSnapshotError, NetworkError, RPCError, RaftError, RemoteError, Unreachable};
use openraft::network::{Backoff, RPCOption, RaftNetwork, RaftNetworkFactory};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse, VoteRequest, VoteResponse,
};
use openraft::{BasicNode, LogId, Vote};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::json::to_bytes;
use tandem_proto::cluster::{RaftKind, RaftRequest};
use tokio::sync::watch;

/// Entries are added to a message until it has this size; also the size of a snapshot's chunks.
pub(super) const MESSAGE_BYTES: usize = 1 << 20;
/// Heartbeats are sent beside a message that takes longer than this.
const SLOW: Duration = Duration::from_millis(2 * HEARTBEAT);
/// A voter that cannot be reached, or whose address another process has, is tried again after this.
const UNREACHABLE_PAUSE: Duration = Duration::from_millis(100);

/// Makes connections to other voters.
#[derive(Clone)]
pub(super) struct Network {
    pub(super) peers: Peers,
    pub(super) part: Arc<Participation>,
    pub(super) state: watch::Receiver<Arc<ClusterState>>,
}

/// The way to one of them.
struct Link {
    target: u64,
    /// Where it was when it became a member; what it says of itself since then counts more.
    address: String,
    network: Network,
}

/// A connection to one of them.
pub(super) struct Connection {
    link: Arc<Link>,
    in_flight: Option<InFlight>,
}

/// Entries that were sent and not answered yet.
#[derive(Clone)]
struct InFlight {
    vote: Vote<u64>,
    previous: Option<LogId<u64>>,
    last: Option<LogId<u64>>,
    answer: Shared<BoxFuture<'static, tandem_common::Result<Bytes>>>,
}

type Append = AppendEntriesRequest<TypeConfig>;
type RpcResult<T, E = RaftError<u64>> = Result<T, RPCError<u64, BasicNode, E>>;

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Connection;

    async fn new_client(&mut self, target: u64, node: &BasicNode) -> Connection {
        Connection { link: Arc::new(Link { target, address: node.addr.clone(), network: self.clone() }), in_flight: None }
    }
}

impl Link {
    async fn send(&self, kind: RaftKind, vote: Vote<u64>, message: &impl Serialize, data: Bytes) -> tandem_common::Result<Bytes> {
        let Network { peers, part, state } = &self.network;
        part.taken().await?;
        if part.is_muted(vote.leader_id.term) {
            return Err(not_discovered());
        }
        let limit = if kind == RaftKind::Snapshot { SNAPSHOT_CHUNK_LIMIT } else { CALL_LIMIT };
        let kind = match (kind, state.borrow().feature_level) {
            (RaftKind::Append, 2..) => RaftKind::Append2,
            (RaftKind::Snapshot, 2..) => RaftKind::Snapshot2,
            _ => kind,
        };
        let message = to_bytes(message)?;
        let request = RaftRequest { target: self.target, kind: kind.into(), message, data, cluster_uuid: peers.cluster_uuid() };
        let address = peers.address_of(self.target).unwrap_or_else(|| self.address.clone());
        Ok(peers.raft(&address, request, limit).await?.message)
    }

    async fn append(&self, rpc: &Append) -> tandem_common::Result<Bytes> {
        self.send(RaftKind::Append, rpc.vote, rpc, Bytes::new()).await
    }

    /// Waits for an answer and reads it.
    async fn receive<A, E>(&self, answer: impl Future<Output = tandem_common::Result<Bytes>>) -> RpcResult<A, E>
    where
        A: DeserializeOwned,
        E: std::error::Error + DeserializeOwned,
    {
        let answer = answer.await.map_err(|error| Unreachable::new(&error))?;
        let outcome: Result<A, E> = serde_json::from_slice(&answer).map_err(|error| NetworkError::new(&error))?;
        Ok(outcome.map_err(|error| RemoteError::new(self.target, error))?)
    }

    /// Keeps a follower from standing for election, without a claim about its log. Never ends.
    async fn keep_alive(&self, vote: Vote<u64>) -> Infallible {
        loop {
            // The call beside which this runs tells of failures.
            let _ = self.append(&Append { vote, prev_log_id: None, leader_commit: None, entries: Vec::new() }).await;
            clock::sleep(SLOW).await;
        }
    }
}

impl InFlight {
    /// Sends as many of the entries as make a message.
    fn begin(link: Arc<Link>, mut rpc: Append) -> Self {
        let mut bytes = 0;
        let but_last = rpc.entries.iter().take(rpc.entries.len().saturating_sub(1));
        let count = 1 + but_last
            .take_while(|entry| {
                bytes += to_bytes(entry).map_or(0, |entry| entry.len());
                bytes < MESSAGE_BYTES
            })
            .count();
        rpc.entries.truncate(count);
        let (vote, previous, last) = (rpc.vote, rpc.prev_log_id, rpc.entries.last().map(|entry| entry.log_id));
        Self { vote, previous, last, answer: async move { link.append(&rpc).await }.boxed().shared() }
    }

    fn is_start_of(&self, rpc: &Append) -> bool {
        (self.vote, self.previous) == (rpc.vote, rpc.prev_log_id) && rpc.entries.iter().any(|entry| Some(entry.log_id) == self.last)
    }
}

/// The answer to a message that ended with `last`, as one to a request that may have had more entries.
fn matched_up_to(answer: AppendEntriesResponse<u64>, last: Option<LogId<u64>>) -> AppendEntriesResponse<u64> {
    if answer.is_success() { AppendEntriesResponse::PartialSuccess(last) } else { answer }
}

impl RaftNetwork<TypeConfig> for Connection {
    async fn append_entries(&mut self, rpc: Append, _: RPCOption) -> RpcResult<AppendEntriesResponse<u64>> {
        let link = &self.link;
        if rpc.entries.is_empty() {
            return link.receive(link.append(&rpc)).await;
        }
        let heartbeat = Append { entries: Vec::new(), ..rpc };
        let sent = self.in_flight.take().filter(|sent| sent.is_start_of(&rpc)).unwrap_or_else(|| InFlight::begin(Arc::clone(link), rpc));
        self.in_flight = Some(sent.clone());
        let beat = async {
            clock::sleep(SLOW).await;
            // openraft takes no success that has matched nothing.
            if heartbeat.prev_log_id.is_none() {
                link.keep_alive(heartbeat.vote).await;
            }
            link.append(&heartbeat).await
        };
        tokio::select! {
            biased;
            answer = link.receive(sent.answer) => {
                self.in_flight = None;
                Ok(matched_up_to(answer?, sent.last))
            }
            answer = link.receive(beat) => Ok(matched_up_to(answer?, sent.previous)),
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
            answer = self.link.receive(self.link.send(RaftKind::Snapshot, rpc.vote, &rpc, data)) => answer,
            never = self.link.keep_alive(rpc.vote) => match never {},
        }
    }

    async fn vote(&mut self, rpc: VoteRequest<u64>, _: RPCOption) -> RpcResult<VoteResponse<u64>> {
        self.link.receive(self.link.send(RaftKind::Vote, rpc.vote, &rpc, Bytes::new())).await
    }

    fn backoff(&self) -> Backoff {
        Backoff::new(std::iter::repeat(UNREACHABLE_PAUSE))
    }
}
