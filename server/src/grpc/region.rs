//! The `Region` service: consistent points, votes and forwarded writes, for the other clusters of a
//! replication group.

use super::{answer, context_of};
use tandem_action::write::forward;
use tandem_common::Action;
use tandem_failover::{election, forwarding, group, pair};
use tandem_following::CcrServices;
use tandem_proto::region as wire;
use tandem_proto::region::Region;
use tandem_rest::Dispatcher;
use tonic::{Request, Response, Status};

/// Serves the other clusters of replication groups. Any node can be called.
pub(super) struct RegionHandlers {
    pub(super) services: CcrServices,
    /// Runs the REST requests that another cluster forwards.
    pub(super) dispatcher: Dispatcher,
}

type RpcResult<T> = Result<Response<T>, Status>;

#[tonic::async_trait]
impl Region for RegionHandlers {
    async fn take_moment(
        &self,
        request: Request<wire::TakeMomentRequest>,
    ) -> RpcResult<wire::TakeMomentResponse> {
        let context = context_of(
            &request,
            Action("indices:admin/plugins/replication/index/setup/validate"),
        )?;
        answer(
            self.services
                .cluster
                .as_gateway(group::answer_take_point(
                    &self.services,
                    &context,
                    request.into_inner(),
                ))
                .await,
        )
    }

    async fn watch_group(
        &self,
        request: Request<wire::WatchGroupRequest>,
    ) -> RpcResult<wire::WatchGroupResponse> {
        let context = context_of(
            &request,
            Action("indices:admin/plugins/replication/index/setup/validate"),
        )?;
        answer(
            self.services
                .cluster
                .as_gateway(group::answer_watch_group(
                    &self.services,
                    &context,
                    request.into_inner(),
                ))
                .await,
        )
    }

    async fn renew(&self, request: Request<wire::RenewRequest>) -> RpcResult<wire::RenewResponse> {
        let context = context_of(
            &request,
            Action("cluster:admin/plugins/replication/lead/vote"),
        )?;
        answer(
            election::answer(&self.services, &context, &request.get_ref().call)
                .await
                .map(|reply| wire::RenewResponse { reply }),
        )
    }

    async fn take(&self, request: Request<wire::TakeRequest>) -> RpcResult<wire::TakeResponse> {
        let context = context_of(
            &request,
            Action("cluster:admin/plugins/replication/lead/vote"),
        )?;
        answer(
            election::answer(&self.services, &context, &request.get_ref().call)
                .await
                .map(|reply| wire::TakeResponse { reply }),
        )
    }

    async fn forward(
        &self,
        request: Request<wire::ForwardRequest>,
    ) -> RpcResult<wire::ForwardResponse> {
        let context = context_of(&request, Action::BULK)?;
        answer(
            self.services
                .cluster
                .as_gateway(forward::answer(
                    &self.services,
                    &context,
                    request.into_inner(),
                ))
                .await,
        )
    }

    async fn operate(
        &self,
        request: Request<wire::OperateRequest>,
    ) -> RpcResult<wire::OperateResponse> {
        let context = context_of(
            &request,
            Action("indices:admin/plugins/replication/index/setup/validate"),
        )?;
        answer(pair::answer_operate(&self.services, &context, request.into_inner()).await)
    }

    async fn relay(&self, request: Request<wire::RelayRequest>) -> RpcResult<wire::RelayResponse> {
        let context = context_of(&request, forwarding::ACTION)?;
        answer(
            forwarding::answer(
                &self.services,
                &context,
                &self.dispatcher,
                request.into_inner(),
            )
            .await,
        )
    }
}
