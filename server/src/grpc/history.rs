//! The `History` service: a shard's files and operations, for follower clusters and peer
//! recoveries.

use super::gate::{Gate, OpenTo};
use super::{answer, context_of};
use crate::identity::Peer;
use futures::StreamExt as _;
use std::sync::Arc;
use tandem_cluster::transport::status;
use tandem_common::tasks::CancellationToken;
use tandem_common::{Action, Error};
use tandem_failover::group::synchronous;
use tandem_following::{CcrServices, leader};
use tandem_indices::history::{deltas, digests, files, leases, operations, stream};
use tandem_proto::ResponseStream;
use tandem_proto::history as wire;
use tandem_proto::history::History;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Extensions, Request, Response, Status, Streaming};

/// Serves the history of the shards of this node.
pub(super) struct HistoryHandlers {
    pub(super) services: CcrServices,
    /// Cancelled at shutdown, so that long polls do not delay it.
    pub(super) stopping: CancellationToken,
}

type RpcResult<T> = Result<Response<T>, Status>;

#[tonic::async_trait]
impl History for HistoryHandlers {
    async fn describe_index(
        &self,
        request: Request<wire::DescribeIndexRequest>,
    ) -> RpcResult<wire::DescribeIndexResponse> {
        let context = context_of(
            &request,
            Action("indices:admin/plugins/replication/index/setup/validate"),
        )?;
        answer(leader::describe(&self.services, &context, request.into_inner()).await)
    }

    async fn describe_cluster(
        &self,
        request: Request<wire::DescribeClusterRequest>,
    ) -> RpcResult<wire::DescribeClusterResponse> {
        let context = context_of(&request, Action("internal:transport/handshake"))?;
        answer(Ok(leader::describe_cluster(
            &self.services.cluster,
            &context,
        )))
    }

    async fn begin(&self, request: Request<wire::BeginRequest>) -> RpcResult<wire::BeginResponse> {
        let context = context_of(
            &request,
            Action("indices:data/read/plugins/replication/file_metadata"),
        )?;
        answer(files::begin(&self.services.history, &context, request.into_inner()).await)
    }

    async fn read_file(
        &self,
        request: Request<wire::ReadFileRequest>,
    ) -> RpcResult<wire::ReadFileResponse> {
        let context = context_of(
            &request,
            Action("indices:data/read/plugins/replication/file_chunk"),
        )?;
        answer(files::read(&self.services.history, &context, request.into_inner()).await)
    }

    async fn finish(
        &self,
        request: Request<wire::FinishRequest>,
    ) -> RpcResult<wire::FinishResponse> {
        let context = context_of(
            &request,
            Action("indices:admin/plugins/replication/resources/release"),
        )?;
        answer(files::finish(&self.services.history, &context, request.into_inner()).await)
    }

    async fn read_operations(
        &self,
        request: Request<wire::ReadOperationsRequest>,
    ) -> RpcResult<wire::ReadOperationsResponse> {
        let context = context_of(
            &request,
            Action("indices:data/read/plugins/replication/changes"),
        )?;
        tokio::select! {
            biased;
            () = self.stopping.cancelled() => answer(Err(Error::ShardNotReady { reason: "the node is stopping".into() })),
            outcome = operations::read(&self.services.history, &context, request.into_inner()) => answer(outcome),
        }
    }

    async fn follow_operations(
        &self,
        request: Request<Streaming<wire::FollowRequest>>,
    ) -> RpcResult<ResponseStream<wire::ReadOperationsResponse>> {
        let context = context_of(
            &request,
            Action("indices:data/read/plugins/replication/changes"),
        )?;
        let (metadata, extensions, requests) = request.into_parts();
        let peer = extensions
            .get::<Arc<Peer>>()
            .cloned()
            .ok_or_else(|| Status::unauthenticated("the connection has no peer"))?;
        // A broken stream is treated as finished, because there is no caller left to report the
        // error to.
        let requests = futures::stream::unfold(requests, |mut requests| async move {
            Some((requests.message().await.ok()??, requests))
        });
        let responses = stream::open(
            &self.services.history,
            context,
            peer.connection,
            requests.boxed(),
            self.stopping.clone(),
        );
        // A pairing may be revoked while the stream is open, so the gate checks each response.
        let gate = Gate {
            cluster: self.services.cluster.clone(),
            open_to: OpenTo::NodesAndRemotes,
        };
        let caller = Request::from_parts(metadata, Extensions::default(), ());
        let admitted = move |response: Result<wire::ReadOperationsResponse, Error>| {
            gate.admit(&peer, &caller)
                .and(response)
                .map_err(|error| status::from_error(&error))
        };
        Ok(Response::new(
            ReceiverStream::new(responses).map(admitted).boxed(),
        ))
    }

    async fn change_synchronous(
        &self,
        request: Request<wire::ChangeSynchronousRequest>,
    ) -> RpcResult<wire::ChangeSynchronousResponse> {
        let context = context_of(
            &request,
            Action("indices:data/read/plugins/replication/changes"),
        )?;
        answer(synchronous::answer_follower(&self.services, &context, request.into_inner()).await)
    }

    async fn watch_indices(
        &self,
        request: Request<wire::WatchIndicesRequest>,
    ) -> RpcResult<wire::WatchIndicesResponse> {
        let context = context_of(
            &request,
            Action("indices:admin/plugins/replication/index/setup/validate"),
        )?;
        tokio::select! {
            biased;
            () = self.stopping.cancelled() => answer(Err(Error::ShardNotReady { reason: "the node is stopping".into() })),
            outcome = leader::watch(&self.services, &context, request.into_inner()) => answer(outcome),
        }
    }

    async fn pin_searcher(
        &self,
        request: Request<wire::PinSearcherRequest>,
    ) -> RpcResult<wire::PinSearcherResponse> {
        let context = context_of(
            &request,
            Action("indices:data/read/plugins/replication/file_metadata"),
        )?;
        answer(digests::pin(&self.services.history, &context, request.into_inner()).await)
    }

    async fn release_searcher(
        &self,
        request: Request<wire::ReleaseSearcherRequest>,
    ) -> RpcResult<wire::ReleaseSearcherResponse> {
        let context = context_of(
            &request,
            Action("indices:data/read/plugins/replication/file_metadata"),
        )?;
        answer(digests::release(&self.services.history, &context, request.into_inner()).await)
    }

    async fn digest_range(
        &self,
        request: Request<wire::DigestRangeRequest>,
    ) -> RpcResult<wire::DigestRangeResponse> {
        let context = context_of(
            &request,
            Action("indices:data/read/plugins/replication/file_chunk"),
        )?;
        answer(digests::digest(&self.services.history, &context, request.into_inner()).await)
    }

    async fn compare_history(
        &self,
        request: Request<wire::CompareHistoryRequest>,
    ) -> RpcResult<wire::CompareHistoryResponse> {
        let context = context_of(
            &request,
            Action("indices:admin/plugins/replication/index/setup/validate"),
        )?;
        answer(deltas::compare(&self.services.history, &context, request.into_inner()).await)
    }

    async fn begin_delta(
        &self,
        request: Request<wire::BeginDeltaRequest>,
    ) -> RpcResult<wire::BeginDeltaResponse> {
        let context = context_of(
            &request,
            Action("indices:data/read/plugins/replication/file_metadata"),
        )?;
        answer(deltas::begin(&self.services.history, &context, request.into_inner()).await)
    }

    async fn read_delta(
        &self,
        request: Request<wire::ReadDeltaRequest>,
    ) -> RpcResult<wire::DeltaPart> {
        let context = context_of(
            &request,
            Action("indices:data/read/plugins/replication/file_chunk"),
        )?;
        answer(deltas::read(&self.services.history, &context, request.into_inner()).await)
    }

    async fn end_delta(
        &self,
        request: Request<wire::EndDeltaRequest>,
    ) -> RpcResult<wire::EndDeltaResponse> {
        let context = context_of(
            &request,
            Action("indices:admin/plugins/replication/resources/release"),
        )?;
        answer(deltas::end(&self.services.history, &context, request.into_inner()).await)
    }

    async fn renew_lease(
        &self,
        request: Request<wire::RenewLeaseRequest>,
    ) -> RpcResult<wire::RenewLeaseResponse> {
        let context = context_of(
            &request,
            Action("indices:admin/seq_no/renew_retention_lease"),
        )?;
        answer(leases::renew(&self.services.history, &context, request.into_inner()).await)
    }

    async fn remove_lease(
        &self,
        request: Request<wire::RemoveLeaseRequest>,
    ) -> RpcResult<wire::RemoveLeaseResponse> {
        let context = context_of(
            &request,
            Action("indices:admin/seq_no/remove_retention_lease"),
        )?;
        answer(leases::remove(&self.services.history, &context, request.into_inner()).await)
    }
}
