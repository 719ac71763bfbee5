//! The client of one node's `History` service. The node may be in this cluster or in a remote one.

use super::channels::{Client as _, Identity, request_of, unary};
use super::lanes::Lanes;
use super::link::Link;
use super::status;
use futures::StreamExt as _;
use futures::stream::{BoxStream, FuturesOrdered};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, Result};
use tandem_proto::history as wire;
use tandem_proto::history::HistoryClient;
use tandem_proto::shard::RemoteSearchClient;
use tandem_proto::shard::{AskRequest, AskResponse};
use tonic::transport::Channel;

/// About the size of the documents in one part of a delta, compressed.
const DELTA_PART_BYTES: u32 = 256 << 10;

/// A client for one node's `History` service.
#[derive(Clone)]
pub struct HistoryCalls {
    address: String,
    pub(super) link: Link,
    pub(super) identity: Identity,
    /// Which of the connections to a remote cluster it uses, counted from 1; 0 for any other
    /// connection.
    pub(super) connection: u64,
    /// The connections to a remote cluster.
    pub(super) lanes: Option<Arc<Lanes>>,
    /// The one of them that this client is bound to, and counts as a call on.
    lane: Option<Arc<Channel>>,
}

type Client = HistoryClient;

/// The request stream of a follower. It is a named type because, in generic code, the compiler
/// cannot prove that a future holding a `dyn Stream` is `Send`.
struct Requests(BoxStream<'static, wire::FollowRequest>);

impl futures::Stream for Requests {
    type Item = wire::FollowRequest;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.0.poll_next_unpin(context)
    }
}

impl HistoryCalls {
    pub(super) fn new(address: String, link: Link, identity: Identity) -> Self {
        Self {
            address,
            link,
            identity,
            connection: 0,
            lanes: None,
            lane: None,
        }
    }

    /// Returns a client whose calls all use one connection, which has room for a call that stays
    /// open.
    ///
    /// # Errors
    /// The address is malformed.
    pub fn for_stream(&self) -> Result<Self> {
        self.on_lane(Lanes::for_stream)
    }

    fn on_lane(&self, choose: fn(&Lanes) -> Result<Arc<Channel>>) -> Result<Self> {
        let (Some(lanes), None) = (&self.lanes, &self.lane) else {
            return Ok(self.clone());
        };
        let lane = choose(lanes)?;
        Ok(Self {
            link: self.link_over(&lane),
            lane: Some(lane),
            ..self.clone()
        })
    }

    pub(super) fn link_for_votes(&self) -> Link {
        self.lanes
            .as_ref()
            .map_or_else(|| self.link.clone(), |lanes| self.link_over(&lanes.votes))
    }

    fn link_over(&self, lane: &Channel) -> Link {
        Link::new(lane.clone(), self.link.compression)
    }

    /// Measures the queueing delay on the link to a remote cluster, and returns the factor by which
    /// a bulk transfer should change its window.
    #[tandem_common::boxed]
    pub async fn measure_headroom(&self, limit: Duration) -> f64 {
        let began = clock::now();
        // The transfer itself notices a broken connection.
        if self.describe_cluster(limit).await.is_err() {
            return 1.0;
        }
        self.lanes.as_ref().map_or(1.0, |lanes| {
            lanes
                .window
                .growth(clock::now().saturating_duration_since(began))
        })
    }

    /// Whether the node belongs to another cluster.
    pub fn is_remote(&self) -> bool {
        self.lanes.is_some()
    }

    /// The address of the node.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Describes the node's cluster, and lists the other nodes that can serve requests.
    #[tandem_common::boxed]
    pub async fn describe_cluster(&self, limit: Duration) -> Result<wire::DescribeClusterResponse> {
        let request = wire::DescribeClusterRequest {};
        self.call(limit, request, async |mut client: Client, request| {
            client.describe_cluster(request).await
        })
        .await
    }

    /// Returns the description of an index.
    #[tandem_common::boxed]
    pub async fn describe_index(
        &self,
        request: wire::DescribeIndexRequest,
        limit: Duration,
    ) -> Result<wire::DescribeIndexResponse> {
        self.call(limit, request, async |mut client: Client, request| {
            client.describe_index(request).await
        })
        .await
    }

    /// Takes a lease and pins a commit.
    #[tandem_common::boxed]
    pub async fn begin(
        &self,
        request: wire::BeginRequest,
        limit: Duration,
    ) -> Result<wire::BeginResponse> {
        self.call(limit, request, async |mut client: Client, request| {
            client.begin(request).await
        })
        .await
    }

    /// Reads a chunk of a pinned file. From a remote cluster it comes in pieces that leave room on
    /// the link, and `limit` holds for each.
    #[tandem_common::boxed]
    pub async fn read_file(
        &self,
        request: wire::ReadFileRequest,
        limit: Duration,
    ) -> Result<wire::ReadFileResponse> {
        let Some(lanes) = &self.lanes else {
            return self.read_piece(request, limit).await;
        };
        let pieces = futures::stream::unfold(0, |start| async move {
            if start >= request.length {
                return None;
            }
            let piece = lanes.window.reserve(request.length - start).await;
            let end = start + piece.bytes;
            Some(((start, piece), end))
        });
        let mut pieces = pieces.boxed().fuse();
        let mut reads = FuturesOrdered::new();
        let mut data = Vec::with_capacity(request.length as usize);
        loop {
            tokio::select! {
                biased;
                Some(read) = reads.next() => {
                    let response: wire::ReadFileResponse = read?;
                    data.extend_from_slice(&response.data);
                }
                Some((start, piece)) = pieces.next() => {
                    let part = wire::ReadFileRequest { offset: request.offset + u64::from(start), length: piece.bytes, ..request.clone() };
                    reads.push_back(async move { self.read_piece(part, limit).await.inspect(|_| piece.arrived()) });
                }
                else => return Ok(wire::ReadFileResponse { data: data.into() }),
            }
        }
    }

    #[tandem_common::boxed]
    async fn read_piece(
        &self,
        request: wire::ReadFileRequest,
        limit: Duration,
    ) -> Result<wire::ReadFileResponse> {
        self.on_lane(Lanes::for_copy)?
            .call(limit, request, async |mut client: Client, request| {
                client.read_file(request).await
            })
            .await
    }

    /// Releases a pinned commit.
    #[tandem_common::boxed]
    pub async fn finish(
        &self,
        request: wire::FinishRequest,
        limit: Duration,
    ) -> Result<wire::FinishResponse> {
        self.call(limit, request, async |mut client: Client, request| {
            client.finish(request).await
        })
        .await
    }

    /// Reads operations from a sequence number on.
    #[tandem_common::boxed]
    pub async fn read_operations(
        &self,
        request: wire::ReadOperationsRequest,
        limit: Duration,
    ) -> Result<wire::ReadOperationsResponse> {
        self.for_stream()?
            .call(limit, request, async |mut client: Client, request| {
                client.read_operations(request).await
            })
            .await
    }

    /// Opens a stream of operations. It lasts until either side ends it; `limit` applies only to
    /// the opening.
    ///
    /// # Errors
    /// The node does not answer, or refuses.
    #[tandem_common::boxed]
    pub async fn follow_operations(
        &self,
        requests: BoxStream<'static, wire::FollowRequest>,
        limit: Duration,
    ) -> Result<BoxStream<'static, Result<wire::ReadOperationsResponse>>> {
        let lane = self.for_stream()?;
        let mut client = Client::over(lane.link.clone());
        let address = self.address.clone();
        let request = request_of(Requests(requests), &self.identity, None);
        match clock::timeout(limit, client.follow_operations(request)).await {
            Some(Ok(response)) => {
                let convert = move |item: std::result::Result<_, tonic::Status>| {
                    let _held = &lane;
                    item.map_err(|error| status::to_error(&error, &address))
                };
                Ok(response.into_inner().map(convert).boxed())
            }
            Some(Err(error)) => Err(status::to_error(&error, &address)),
            None => Err(Error::Timeout {
                reason: format!("[{address}] did not answer in time"),
            }),
        }
    }

    /// Changes or queries whether the writes of the other cluster wait for this one.
    #[tandem_common::boxed]
    pub async fn change_synchronous(
        &self,
        request: wire::ChangeSynchronousRequest,
        limit: Duration,
    ) -> Result<wire::ChangeSynchronousResponse> {
        self.call(limit, request, async |mut client: Client, request| {
            client.change_synchronous(request).await
        })
        .await
    }

    /// Advances a retention lease.
    #[tandem_common::boxed]
    pub async fn renew_lease(
        &self,
        request: wire::RenewLeaseRequest,
        limit: Duration,
    ) -> Result<wire::RenewLeaseResponse> {
        self.call(limit, request, async |mut client: Client, request| {
            client.renew_lease(request).await
        })
        .await
    }

    /// Removes a retention lease.
    #[tandem_common::boxed]
    pub async fn remove_lease(
        &self,
        request: wire::RemoveLeaseRequest,
        limit: Duration,
    ) -> Result<wire::RemoveLeaseResponse> {
        self.call(limit, request, async |mut client: Client, request| {
            client.remove_lease(request).await
        })
        .await
    }

    /// Returns the list of indices once it has changed.
    #[tandem_common::boxed]
    pub async fn watch_indices(
        &self,
        request: wire::WatchIndicesRequest,
        limit: Duration,
    ) -> Result<wire::WatchIndicesResponse> {
        self.call(limit, request, async |mut client: Client, request| {
            client.watch_indices(request).await
        })
        .await
    }

    /// Pins a searcher.
    #[tandem_common::boxed]
    pub async fn pin_searcher(
        &self,
        request: wire::PinSearcherRequest,
        limit: Duration,
    ) -> Result<wire::PinSearcherResponse> {
        self.call(limit, request, async |mut client: Client, request| {
            client.pin_searcher(request).await
        })
        .await
    }

    /// Releases a pinned searcher.
    #[tandem_common::boxed]
    pub async fn release_searcher(
        &self,
        request: wire::ReleaseSearcherRequest,
        limit: Duration,
    ) -> Result<wire::ReleaseSearcherResponse> {
        self.call(limit, request, async |mut client: Client, request| {
            client.release_searcher(request).await
        })
        .await
    }

    /// Returns the digest of a range of documents in a pinned searcher.
    #[tandem_common::boxed]
    pub async fn digest_range(
        &self,
        request: wire::DigestRangeRequest,
        limit: Duration,
    ) -> Result<wire::DigestRangeResponse> {
        self.call(limit, request, async |mut client: Client, request| {
            client.digest_range(request).await
        })
        .await
    }

    /// Finds the last operation that a copy shares with a shard.
    #[tandem_common::boxed]
    pub async fn compare_history(
        &self,
        request: wire::CompareHistoryRequest,
        limit: Duration,
    ) -> Result<wire::CompareHistoryResponse> {
        self.call(limit, request, async |mut client: Client, request| {
            client.compare_history(request).await
        })
        .await
    }

    /// Pins a state for a copy that shares history.
    #[tandem_common::boxed]
    pub async fn begin_delta(
        &self,
        request: wire::BeginDeltaRequest,
        limit: Duration,
    ) -> Result<wire::BeginDeltaResponse> {
        self.call(limit, request, async |mut client: Client, request| {
            client.begin_delta(request).await
        })
        .await
    }

    /// Reads a part of the pinned state. Documents from a remote cluster wait for room on the link.
    #[tandem_common::boxed]
    pub async fn read_delta(
        &self,
        request: wire::ReadDeltaRequest,
        limit: Duration,
    ) -> Result<wire::DeltaPart> {
        use wire::read_delta_request::Part;
        let piece = match (&self.lanes, &request.part) {
            (Some(lanes), Some(Part::DocumentsFrom(_) | Part::Wanted(_))) => {
                Some(lanes.window.reserve_whole(DELTA_PART_BYTES).await)
            }
            _ => None,
        };
        let part = self
            .on_lane(Lanes::for_copy)?
            .call(limit, request, async |mut client: Client, request| {
                client.read_delta(request).await
            })
            .await?;
        if let Some(piece) = piece {
            piece.arrived_after_work();
        }
        Ok(part)
    }

    /// Releases the pinned state.
    #[tandem_common::boxed]
    pub async fn end_delta(
        &self,
        request: wire::EndDeltaRequest,
        limit: Duration,
    ) -> Result<wire::EndDeltaResponse> {
        self.call(limit, request, async |mut client: Client, request| {
            client.end_delta(request).await
        })
        .await
    }

    /// Calls the `RemoteSearch` service of the same node, over the same connection.
    pub(super) async fn search(&self, request: AskRequest, limit: Duration) -> Result<AskResponse> {
        let rpc = async |mut client: RemoteSearchClient, request| {
            // Not a broken connection, but a release from before this service, which the handshake
            // must recognise as too old.
            client
                .ask(request)
                .await
                .map_err(|status| match status.code() {
                    tonic::Code::Unimplemented => status::from_error(&Error::illegal_argument(
                        "the node has no cross-cluster search",
                    )),
                    _ => status,
                })
        };
        unary(
            self.link.clone(),
            &self.address,
            &self.identity,
            limit,
            request,
            rpc,
        )
        .await
    }

    async fn call<Q, A>(
        &self,
        limit: Duration,
        message: Q,
        rpc: impl AsyncFnOnce(
            Client,
            tonic::Request<Q>,
        ) -> std::result::Result<tonic::Response<A>, tonic::Status>,
    ) -> Result<A> {
        unary(
            self.link.clone(),
            &self.address,
            &self.identity,
            limit,
            message,
            rpc,
        )
        .await
    }
}
