//! The requests about reader contexts that a node answers.

use super::open::OpenShard;
use super::owner::Requester;
use super::registry::{Kind, PitInfo};
use super::steps::{self, Queried, Step};
use crate::Services;
use crate::ask::{Request, Rpc, STATS_TIMEOUT, ask};
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use tandem_common::{Context, Error, Result};
use tandem_query::{Hit, Statistics};
use tandem_shard::SegmentStats;

/// A request about the reader contexts of one node.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ContextRequest {
    /// Opens a context.
    Open(OpenShard),
    /// Runs a step on the context with this id.
    Run(Kind, u64, Step),
    /// Frees these contexts.
    Free(Kind, Vec<u64>),
    /// Frees all contexts of a kind.
    FreeAll(Kind),
    /// Records which point in time these contexts belong to.
    Register(Vec<u64>, PitInfo),
    /// Lists the points in time.
    PointsInTime,
    /// Wraps another request, which then runs with this user's permissions.
    For(Requester, Box<ContextRequest>),
}

impl ContextRequest {
    /// Wraps the request so that it runs with the caller's permissions. `remote_user` is empty
    /// unless the caller is another cluster.
    pub(super) fn of_caller(
        self,
        services: &Services,
        context: &Context,
        remote_user: &str,
    ) -> Self {
        match Requester::of(services, context, remote_user) {
            Some(requester) => Self::For(requester, Box::new(self)),
            None => self,
        }
    }
}

/// The response to a `ContextRequest`.
#[derive(Debug, Serialize, Deserialize)]
pub enum ContextResponse {
    Done,
    /// The id of the new context.
    Opened(u64),
    Statistics(Statistics),
    Queried(Box<Queried>),
    Hits(Vec<Hit>),
    Segments(Vec<SegmentStats>),
    /// The number of contexts that were freed.
    Freed(usize),
    PointsInTime(Vec<PitInfo>),
}

impl ContextResponse {
    /// Returns the error for a response that does not fit its request.
    pub fn unexpected() -> Error {
        Error::internal("unexpected response about a reader context")
    }
}

impl Request for ContextRequest {
    type Services = Services;
    type Response = ContextResponse;
    const RPC: Rpc = |calls, request, limit| calls.ask_contexts(request, limit);

    fn handle<'a>(
        self,
        services: &'a Services,
        context: &'a Context,
    ) -> BoxFuture<'a, Result<ContextResponse>> {
        let contexts = &services.contexts;
        Box::pin(async move {
            let (judge, request) = match self {
                Self::For(requester, request) => {
                    (Some(requester.judge(services, context)?), *request)
                }
                request => (None, request),
            };
            let judge = judge.as_ref();
            Ok(match request {
                Self::Open(request) => {
                    ContextResponse::Opened(request.open_here(services, context).await?)
                }
                Self::Run(kind, id, step) => steps::run(services, judge, kind, id, step).await?,
                Self::Free(kind, ids) => ContextResponse::Freed(contexts.free(kind, &ids, judge)?),
                Self::FreeAll(kind) => ContextResponse::Freed(contexts.clear(kind, judge)),
                Self::Register(ids, pit) => {
                    contexts.register(&ids, &pit);
                    ContextResponse::Done
                }
                Self::PointsInTime => ContextResponse::PointsInTime(contexts.points_in_time(judge)),
                Self::For(..) => {
                    return Err(Error::illegal_argument(
                        "a request about reader contexts names two users",
                    ));
                }
            })
        })
    }
}

/// Asks every node of this cluster.
#[tandem_common::boxed]
pub(crate) async fn ask_all(
    services: &Services,
    context: &Context,
    request: ContextRequest,
) -> Vec<Result<ContextResponse>> {
    let state = services.cluster.state();
    let request = request.of_caller(services, context, "");
    tandem_common::join_all(
        state
            .nodes
            .keys()
            .map(|node| ask(services, context, node, request.clone(), STATS_TIMEOUT)),
    )
    .await
}
