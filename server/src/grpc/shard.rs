//! The `Shard` service: shard-level requests between the nodes of a cluster.

use super::{answer, answer_within, budget_of, context_of};
use tandem_action::read::contexts::ContextRequest;
use tandem_action::read::shard_read::ReadRequest;
use tandem_action::read::{get, phases};
use tandem_action::write::{refresh, route};
use tandem_action::{Services, ask, requests};
use tandem_common::Action;
use tandem_following::CcrServices;
use tandem_indices::{copies, recovery};
use tandem_proto::shard as wire;
use tandem_proto::shard::Shard;
use tonic::{Request, Response, Status};

/// Serves the shard copies of this node.
pub(super) struct ShardHandlers {
    pub(super) services: CcrServices,
}

type RpcResult<T> = Result<Response<T>, Status>;

#[tonic::async_trait]
impl Shard for ShardHandlers {
    async fn write(&self, request: Request<wire::WriteRequest>) -> RpcResult<wire::WriteResponse> {
        let context = context_of(&request, Action("indices:data/write/bulk[s][p]"))?;
        let budget = budget_of(&request, &self.services);
        answer(
            budget
                .count(route::answer(
                    &self.services,
                    &context,
                    request.into_inner(),
                ))
                .await,
        )
    }

    async fn r#match(
        &self,
        request: Request<wire::MatchRequest>,
    ) -> RpcResult<wire::MatchResponse> {
        let context = context_of(&request, Action("internal:index/shard/match"))?;
        answer(copies::match_copy(&self.services.indices, &context, request.into_inner()).await)
    }

    async fn replicate(
        &self,
        request: Request<wire::ReplicateRequest>,
    ) -> RpcResult<wire::ReplicateResponse> {
        let context = context_of(&request, Action("indices:data/write/bulk[s][r]"))?;
        answer(copies::append_to_copy(&self.services.indices, &context, request.into_inner()).await)
    }

    async fn plan_recovery(
        &self,
        request: Request<wire::PlanRecoveryRequest>,
    ) -> RpcResult<wire::PlanRecoveryResponse> {
        let context = context_of(
            &request,
            Action("internal:index/shard/recovery/start_recovery"),
        )?;
        answer(recovery::source::plan(&self.services.indices, &context, request.into_inner()).await)
    }

    async fn refresh(
        &self,
        request: Request<wire::RefreshRequest>,
    ) -> RpcResult<wire::RefreshResponse> {
        let context = context_of(&request, Action("indices:admin/refresh[s][r]"))?;
        answer(refresh::answer_refresh(&self.services, &context, request.into_inner()).await)
    }

    async fn get(&self, request: Request<wire::GetRequest>) -> RpcResult<wire::GetResponse> {
        let context = context_of(&request, Action("indices:data/read/get[s]"))?;
        answer_within(
            budget_of(&request, &self.services),
            get::answer(&self.services, &context, request.into_inner()),
        )
        .await
    }

    async fn query(&self, request: Request<wire::QueryRequest>) -> RpcResult<wire::QueryResponse> {
        let context = context_of(&request, Action("indices:data/read/search[phase/query]"))?;
        answer_within(
            budget_of(&request, &self.services),
            phases::answer_query(&self.services, &context, request.into_inner()),
        )
        .await
    }

    async fn fetch(&self, request: Request<wire::FetchRequest>) -> RpcResult<wire::FetchResponse> {
        let context = context_of(&request, Action("indices:data/read/search[phase/fetch/id]"))?;
        answer_within(
            budget_of(&request, &self.services),
            phases::answer_fetch(&self.services, &context, request.into_inner()),
        )
        .await
    }

    async fn read(&self, request: Request<wire::AskRequest>) -> RpcResult<wire::AskResponse> {
        let context = context_of(&request, Action("indices:data/read/shard[s]"))?;
        answer_within(
            budget_of(&request, &self.services),
            Box::pin(ask::serve::<Services>(
                &[&[ask::handler::<ReadRequest>]],
                &self.services,
                &context,
                request.into_inner(),
            )),
        )
        .await
    }

    async fn ask_contexts(
        &self,
        request: Request<wire::AskRequest>,
    ) -> RpcResult<wire::AskResponse> {
        let context = context_of(&request, Action("indices:data/read/search[context]"))?;
        answer_within(
            budget_of(&request, &self.services),
            Box::pin(ask::serve::<Services>(
                &[&[ask::handler::<ContextRequest>]],
                &self.services,
                &context,
                request.into_inner(),
            )),
        )
        .await
    }

    async fn ask_replication(
        &self,
        request: Request<wire::AskRequest>,
    ) -> RpcResult<wire::AskResponse> {
        let context = context_of(&request, Action("internal:cluster/node/ask_replication"))?;
        let handlers = tandem_node::replication_requests();
        answer(ask::serve(&handlers, &self.services, &context, request.into_inner()).await)
    }

    async fn ask(&self, request: Request<wire::AskRequest>) -> RpcResult<wire::AskResponse> {
        let context = context_of(&request, Action("internal:cluster/node/ask"))?;
        answer(
            ask::serve::<Services>(
                requests::ALL,
                &self.services,
                &context,
                request.into_inner(),
            )
            .await,
        )
    }
}
