//! The `Cluster` service: discovery, joining, Raft, node leases and fault detection.

use super::{answer, context_of};
use tandem_cluster::ClusterService;
use tandem_common::Action;
use tandem_common::env::clock;
use tandem_common::tasks::CancellationToken;
use tandem_following::CcrServices;
use tandem_proto::ResponseStream;
use tandem_proto::cluster as wire;
use tandem_proto::cluster::Cluster;
use tonic::{Request, Response, Status};

/// Serves the cluster coordination requests to this node.
pub(super) struct ClusterHandlers {
    pub(super) services: CcrServices,
    /// Cancelled at shutdown. This ends the heartbeat streams, so watching nodes notice at once.
    pub(super) stopping: CancellationToken,
}

type RpcResult<T> = Result<Response<T>, Status>;

#[tonic::async_trait]
impl Cluster for ClusterHandlers {
    async fn discover(
        &self,
        request: Request<wire::DiscoverRequest>,
    ) -> RpcResult<wire::DiscoverResponse> {
        let context = context_of(&request, Action("internal:discovery/request_peers"))?;
        answer(
            self.services
                .cluster
                .answer_discover(&context, request.into_inner())
                .await,
        )
    }

    async fn join(&self, request: Request<wire::JoinRequest>) -> RpcResult<wire::JoinResponse> {
        let context = context_of(&request, Action("internal:cluster/coordination/join"))?;
        answer(
            self.services
                .cluster
                .answer_join(&context, request.into_inner())
                .await
                .map(|()| wire::JoinResponse {}),
        )
    }

    async fn submit(
        &self,
        request: Request<wire::SubmitRequest>,
    ) -> RpcResult<wire::SubmitResponse> {
        let context = context_of(&request, Action("internal:cluster/coordination/submit"))?;
        answer(
            self.services
                .cluster
                .answer_submit(&context, request.into_inner())
                .await,
        )
    }

    async fn raft(&self, request: Request<wire::RaftRequest>) -> RpcResult<wire::RaftResponse> {
        let context = context_of(&request, Action("internal:cluster/coordination/raft"))?;
        answer(
            self.services
                .cluster
                .answer_raft(&context, request.into_inner())
                .await,
        )
    }

    async fn lease(&self, request: Request<wire::LeaseRequest>) -> RpcResult<wire::LeaseResponse> {
        let context = context_of(&request, Action("internal:cluster/lease"))?;
        answer(
            self.services
                .cluster
                .answer_lease(&context, &request.into_inner())
                .await,
        )
    }

    async fn watch(
        &self,
        request: Request<wire::WatchRequest>,
    ) -> RpcResult<ResponseStream<wire::Beat>> {
        let _context = context_of(
            &request,
            Action("internal:coordination/fault_detection/follower_check"),
        )?;
        let beats = futures::stream::unfold(
            (self.services.cluster.clone(), self.stopping.clone()),
            async |(cluster, stopping)| {
                tokio::select! {
                    biased;
                    () = stopping.cancelled() => None,
                    () = clock::sleep(ClusterService::HEARTBEAT_INTERVAL) => Some((Ok(cluster.heartbeat()), (cluster, stopping))),
                }
            },
        );
        Ok(Response::new(Box::pin(beats)))
    }
}
