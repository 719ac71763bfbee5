//! The `RemoteSearch` service: searches that another cluster coordinates.

use super::{answer_within, budget_of, context_of};
use tandem_action::read::contexts;
use tandem_common::Action;
use tandem_following::CcrServices;
use tandem_proto::shard::RemoteSearch;
use tandem_proto::shard::{AskRequest, AskResponse};
use tonic::{Request, Response, Status};

/// Serves the indices of this cluster to the searches of others.
pub(super) struct RemoteSearchHandlers {
    pub(super) services: CcrServices,
}

#[tonic::async_trait]
impl RemoteSearch for RemoteSearchHandlers {
    async fn ask(&self, request: Request<AskRequest>) -> Result<Response<AskResponse>, Status> {
        let context = context_of(&request, Action("indices:data/read/search"))?;
        answer_within(
            budget_of(&request, &self.services),
            contexts::answer_remote(&self.services, &context, request.into_inner()),
        )
        .await
    }
}
