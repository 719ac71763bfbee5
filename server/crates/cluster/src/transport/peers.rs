//! The addresses of the other nodes of this cluster, and the clients that call them.
//!
//! Raft, lease and liveness calls, and document traffic each have a connection of their own, so
//! that a large batch does not delay a heartbeat. A node is identified by its Raft id. Its address
//! may change, and the address that it announces overrides the one that was committed earlier.

use super::channels::{Identity, connect_when_called, request_of, unary};
use super::history_calls::HistoryCalls;
use super::link::{Compression, Link};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::settings::catalogue::TRANSPORT_COMPRESS;
use tandem_common::{Result, SessionId, Settings};
use tandem_proto::cluster::ClusterClient;
use tandem_proto::shard::ShardClient;
use tandem_proto::{cluster as wire, shard as shard_wire};
use tandem_state::ClusterState;
use tandem_tls::{Dialer, Tls};
use tokio::sync::watch;
use tonic::transport::Channel;

/// What a connection carries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Purpose {
    Raft,
    Control,
    /// Large changes of the cluster state, and its snapshots.
    State,
    Documents,
}

/// A message of this size would delay the heartbeats behind it.
const LARGE_BYTES: usize = 32 << 10;
/// The slowest link that the timeout of a large message allows for: one megabit per second.
const BYTES_PER_MILLISECOND_MIN: usize = 125;

/// Returns the connection and the timeout for a message of `bytes`, given those for a small
/// message.
fn by_size(bytes: usize, purpose: Purpose, limit: Duration) -> (Purpose, Duration) {
    if bytes < LARGE_BYTES {
        (purpose, limit)
    } else {
        (
            Purpose::State,
            limit + Duration::from_millis((bytes / BYTES_PER_MILLISECOND_MIN) as u64),
        )
    }
}

/// Connections to the nodes of this cluster. Cheap to clone.
#[derive(Clone, Default)]
pub struct Peers {
    inner: Arc<Mutex<Inner>>,
}

#[derive(Default)]
struct Inner {
    identity: Identity,
    dialer: Dialer,
    /// The compression of the connections for documents.
    compression: Compression,
    addresses: BTreeMap<u64, String>,
    /// Set in a copy with a new identity, whose Raft membership may still have addresses of the
    /// original.
    distrusts_stored: bool,
    /// Each with the processes that the cluster state had at its address when it was created.
    channels: BTreeMap<(String, Purpose), (Channel, Vec<SessionId>)>,
    /// [`Tls::transport_reloads`] when the channels were created.
    certificate_reloads: u64,
    state: Option<watch::Receiver<Arc<ClusterState>>>,
}

impl Inner {
    /// Lets new calls use this node's new certificate. Running calls end on their old connections.
    fn renew_channels_after_reload(&mut self) {
        let Dialer::Node(tls) = &self.dialer else {
            return;
        };
        let reloads = tls.transport_reloads();
        if reloads != self.certificate_reloads {
            self.certificate_reloads = reloads;
            self.channels.clear();
        }
    }
}

type Outcome<A> = std::result::Result<tonic::Response<A>, tonic::Status>;

impl Peers {
    /// Creates the pool, without any connections yet.
    pub fn new(cluster_name: &str) -> Self {
        let peers = Self::default();
        peers.inner.lock().identity = Identity {
            cluster_name: cluster_name.to_owned(),
            is_member: true,
            ..Identity::default()
        };
        peers
    }

    /// Makes every connection use TLS, if the node has it.
    pub(crate) fn with_tls(self, tls: Option<Arc<Tls>>) -> Self {
        self.inner.lock().dialer = tls.map_or(Dialer::Plain, Dialer::Node);
        self
    }

    /// Makes the connections for documents compress, if the node's settings say so.
    pub(crate) fn with_compression(self, settings: &Settings) -> Self {
        self.inner.lock().compression = if TRANSPORT_COMPRESS.get(settings) {
            Compression::Zstandard
        } else {
            Compression::Off
        };
        self
    }

    /// Sets the cluster UUID once it is known.
    pub(crate) fn set_cluster_uuid(&self, uuid: &str) {
        let mut inner = self.inner.lock();
        if inner.identity.cluster_uuid != uuid {
            uuid.clone_into(&mut inner.identity.cluster_uuid);
        }
    }

    /// The cluster that this node belongs to; empty before it has one.
    pub(crate) fn cluster_uuid(&self) -> String {
        self.inner.lock().identity.cluster_uuid.clone()
    }

    /// Records the address that a node has announced.
    pub(crate) fn note_address(&self, raft_id: u64, address: &str) {
        self.inner
            .lock()
            .addresses
            .insert(raft_id, address.to_owned());
    }

    /// The address that a node has announced, or else `stored`, its address in the Raft membership.
    pub(crate) fn address_or_stored(
        &self,
        raft_id: u64,
        stored: Option<&String>,
    ) -> Option<String> {
        let inner = self.inner.lock();
        let is_of_member = |address: &String| {
            inner.state.as_ref().is_some_and(|state| {
                state
                    .borrow()
                    .nodes
                    .values()
                    .any(|node| node.transport_address == *address)
            })
        };
        inner
            .addresses
            .get(&raft_id)
            .or(stored.filter(|stored| !inner.distrusts_stored || is_of_member(stored)))
            .cloned()
    }

    /// From now on, uses an address of the Raft membership only if a node of the cluster state has
    /// it.
    pub(crate) fn distrust_stored_addresses(&self) {
        self.inner.lock().distrusts_stored = true;
    }

    /// Every address that is known.
    pub(crate) fn addresses(&self) -> Vec<String> {
        self.inner.lock().addresses.values().cloned().collect()
    }

    /// Tells from where to learn that a node has restarted.
    pub(crate) fn follow(&self, state: watch::Receiver<Arc<ClusterState>>) {
        self.inner.lock().state = Some(state);
    }

    /// A channel fails one more call after its peer was gone, because it keeps the last error or a
    /// dead connection. So a new process of a member gets a new channel for documents. The other
    /// channels are called until they answer, and must not break off at a join.
    fn channel(&self, address: &str, purpose: Purpose) -> Result<(Channel, Identity)> {
        let mut inner = self.inner.lock();
        inner.renew_channels_after_reload();
        let state = match &inner.state {
            Some(state) if purpose == Purpose::Documents => Some(Arc::clone(&state.borrow())),
            _ => None,
        };
        let members = state
            .iter()
            .flat_map(|state| state.nodes.values())
            .filter(|node| node.transport_address == address);
        let sessions: Vec<SessionId> = members.map(|node| node.session).collect();
        let key = (address.to_owned(), purpose);
        let identity = inner.identity.clone();
        if let Some((channel, _)) = inner
            .channels
            .get(&key)
            .filter(|(_, known)| *known == sessions)
        {
            return Ok((channel.clone(), identity));
        }
        let channel = connect_when_called(address, inner.dialer.clone())?;
        inner.channels.insert(key, (channel.clone(), sessions));
        Ok((channel, identity))
    }

    /// Returns the connection for documents.
    fn documents(&self, address: &str) -> Result<(Link, Identity)> {
        let (channel, identity) = self.channel(address, Purpose::Documents)?;
        Ok((
            Link::new(channel, self.inner.lock().compression).with_compressed_requests(),
            identity,
        ))
    }

    async fn cluster<Q, A>(
        &self,
        address: &str,
        purpose: Purpose,
        limit: Duration,
        message: Q,
        rpc: impl AsyncFnOnce(ClusterClient, tonic::Request<Q>) -> Outcome<A>,
    ) -> Result<A> {
        let (channel, identity) = self.channel(address, purpose)?;
        unary(channel, address, &identity, limit, message, rpc).await
    }

    pub(crate) async fn discover(
        &self,
        address: &str,
        request: wire::DiscoverRequest,
        limit: Duration,
    ) -> Result<wire::DiscoverResponse> {
        self.cluster(
            address,
            Purpose::Control,
            limit,
            request,
            async |mut client, request| client.discover(request).await,
        )
        .await
    }

    pub(crate) async fn join(
        &self,
        address: &str,
        request: wire::JoinRequest,
        limit: Duration,
    ) -> Result<wire::JoinResponse> {
        self.cluster(
            address,
            Purpose::Control,
            limit,
            request,
            async |mut client, request| client.join(request).await,
        )
        .await
    }

    pub(crate) async fn submit(
        &self,
        address: &str,
        request: wire::SubmitRequest,
        limit: Duration,
    ) -> Result<wire::SubmitResponse> {
        let (purpose, limit) = by_size(
            request
                .submissions
                .iter()
                .map(|one| one.command.len())
                .sum(),
            Purpose::Control,
            limit,
        );
        self.cluster(
            address,
            purpose,
            limit,
            request,
            async |mut client, request| client.submit(request).await,
        )
        .await
    }

    pub(crate) async fn lease(
        &self,
        address: &str,
        request: wire::LeaseRequest,
        limit: Duration,
    ) -> Result<wire::LeaseResponse> {
        self.cluster(
            address,
            Purpose::Control,
            limit,
            request,
            async |mut client, request| client.lease(request).await,
        )
        .await
    }

    pub(crate) async fn raft(
        &self,
        address: &str,
        request: wire::RaftRequest,
        limit: Duration,
    ) -> Result<wire::RaftResponse> {
        let (purpose, limit) = by_size(
            request.message.len() + request.data.len(),
            Purpose::Raft,
            limit,
        );
        self.cluster(
            address,
            purpose,
            limit,
            request,
            async |mut client, request| client.raft(request).await,
        )
        .await
    }

    /// Opens the heartbeat stream of a node, which lasts as long as its process.
    pub(crate) async fn watch(&self, address: &str) -> Result<tonic::Streaming<wire::Beat>> {
        let (channel, identity) = self.channel(address, Purpose::Control)?;
        let request = request_of(wire::WatchRequest {}, &identity, None);
        match ClusterClient::new(channel).watch(request).await {
            Ok(response) => Ok(response.into_inner()),
            Err(status) => Err(super::status::to_error(&status, address)),
        }
    }

    /// The history service of a node.
    ///
    /// # Errors
    /// The address is invalid.
    pub fn history(&self, address: &str) -> Result<HistoryCalls> {
        let (link, identity) = self.documents(address)?;
        Ok(HistoryCalls::new(address.to_owned(), link, identity))
    }

    /// The shard service of a node.
    pub fn shards(&self, address: &str) -> ShardCalls {
        ShardCalls {
            peers: self.clone(),
            address: address.to_owned(),
        }
    }
}

/// Calls to the shard copies of one node.
#[derive(Clone)]
pub struct ShardCalls {
    peers: Peers,
    address: String,
}

macro_rules! shard_call {
    ($(#[$doc:meta])* $name:ident, $request:ident, $response:ident) => {
        $(#[$doc])*
        ///
        /// # Errors
        /// The node's own error; `connect_transport_exception` when it cannot be reached; a
        /// timeout.
        #[tandem_common::boxed]
        pub async fn $name(&self, request: shard_wire::$request, limit: Duration) -> Result<shard_wire::$response> {
            let (link, identity) = self.peers.documents(&self.address)?;
            let rpc = async |mut client: ShardClient, request| client.$name(request).await;
            unary(link, &self.address, &identity, limit, request, rpc).await
        }
    };
}

impl ShardCalls {
    /// The address of the node.
    pub fn address(&self) -> &str {
        &self.address
    }

    shard_call!(
        /// Sends writes to a primary.
        write, WriteRequest, WriteResponse
    );
    shard_call!(
        /// Finds the last operation that a copy shares with the primary.
        r#match, MatchRequest, MatchResponse
    );
    shard_call!(
        /// Sends the next operations to a replica.
        replicate, ReplicateRequest, ReplicateResponse
    );
    shard_call!(
        /// Asks how a copy can be recovered.
        plan_recovery, PlanRecoveryRequest, PlanRecoveryResponse
    );
    shard_call!(
        /// Makes the acknowledged writes searchable.
        refresh, RefreshRequest, RefreshResponse
    );
    shard_call!(
        /// Gets one document.
        get, GetRequest, GetResponse
    );
    shard_call!(
        /// The query phase.
        query, QueryRequest, QueryResponse
    );
    shard_call!(
        /// A read of one copy other than a get or a search.
        read, AskRequest, AskResponse
    );
    shard_call!(
        /// Opens, searches or frees reader contexts.
        ask_contexts, AskRequest, AskResponse
    );
    shard_call!(
        /// The fetch phase.
        fetch, FetchRequest, FetchResponse
    );
    shard_call!(
        /// Asks a node for its cross-cluster replication status.
        ask_replication, AskRequest, AskResponse
    );
    shard_call!(
        /// Asks a node about its shard copies, or runs an action on them.
        ask, AskRequest, AskResponse
    );
}
