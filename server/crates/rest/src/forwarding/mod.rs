//! Passes the requests of applications between the two clusters of a group with `forward_requests`.
//!
//! It stands between the guard and the handlers, so a request is checked here before it is
//! forwarded, and again where it runs. [`tandem_failover::forwarding`] decides where that is.

mod contexts;
mod partial;
mod purpose;
mod received;

use crate::framework::respond::Response;
use crate::framework::routes::Handler;
use crate::{App, Call};
use axum::extract::{FromRequestParts, OriginalUri};
use futures::future::{self, BoxFuture};
use http::request::Parts;
use http::{Method, Uri};
use received::Forwarded;
use std::convert::Infallible;
use std::sync::Arc;
use tandem_action::write::bulk::BulkItemResponse;
use tandem_common::audit_trail::Forwarding;
use tandem_common::{Error, Result, Subject};
use tandem_failover::forwarding;

/// How a request has arrived.
pub(crate) struct Origin {
    pub(crate) method: Method,
    pub(crate) uri: Uri,
    /// Whether another cluster has forwarded it.
    pub(crate) is_forwarded: bool,
}

impl<S: Sync> FromRequestParts<S> for Origin {
    type Rejection = Infallible;

    async fn from_request_parts(head: &mut Parts, _state: &S) -> Result<Self, Infallible> {
        let uri = head
            .extensions
            .get::<OriginalUri>()
            .map_or(&head.uri, |original| &original.0)
            .clone();
        Ok(Self {
            method: head.method.clone(),
            uri,
            is_forwarded: head.extensions.get::<Forwarded>().is_some(),
        })
    }
}

impl Origin {
    /// Returns the request for the other cluster. A body that came as the parameter `source` has
    /// been read already.
    fn request(&self, call: &Call) -> forwarding::Request {
        forwarding::Request {
            method: self.method.to_string(),
            path: self.uri.path().to_owned(),
            params: call
                .params
                .iter()
                .filter(|(name, _)| name != "source" && name != "source_content_type")
                .cloned()
                .collect(),
            user: if let Subject::User(user) = &call.context.subject {
                Some(Arc::clone(user))
            } else {
                None
            },
            opaque_id: call.context.opaque_id.clone(),
            body: call.body.clone(),
        }
    }
}

/// Runs a request with `handler`, or in the other cluster.
pub(crate) fn serve(
    handler: &Handler,
    app: App,
    origin: Origin,
    call: Call,
) -> BoxFuture<'static, Result<Response>> {
    let action = call.context.action.0;
    if origin.is_forwarded && !purpose::is_forwarded(action) {
        return Box::pin(future::ready(Err(Error::Forbidden {
            reason: format!("[FORBIDDEN] [{action}] cannot be forwarded"),
        })));
    }
    if origin.is_forwarded
        && let Err(error) = purpose::refuse_change_of_branch(&app.services.cluster.state(), &call)
    {
        return Box::pin(future::ready(Err(error)));
    }
    if let Err(error) = purpose::refuse_test_user(&app.services.cluster.state(), &call) {
        return Box::pin(future::ready(Err(error)));
    }
    if origin.is_forwarded || app.services.cluster.state().relaying_group().is_none() {
        return handler(app, call);
    }
    Box::pin(in_either_cluster(Arc::clone(handler), app, origin, call))
}

async fn in_either_cluster(
    handler: Handler,
    app: App,
    origin: Origin,
    call: Call,
) -> Result<Response> {
    if contexts::frees(call.context.action.0) {
        return contexts::free(handler, app, &origin, call).await;
    }
    let context = call.context.clone();
    let refreshed = purpose::Refreshed::of(&call);
    let purpose = purpose::of(&app, &origin, &call);
    let request = purpose
        .as_ref()
        .map(|purpose| (purpose, origin.request(&call)));
    if let Some((purpose, request)) = &request
        && let Some(response) =
            forwarding::forward(&app.services, &context, purpose, request).await?
    {
        context
            .audit
            .with(|details| details.forwarding = Some(Forwarding::Sent));
        return Ok(Response::of_relayed(response));
    }
    let local = handler(app.clone(), call);
    let state = app.services.cluster.state();
    let response = match &request {
        Some((purpose, request))
            if purpose.kind == forwarding::Kind::Read && state.refuses_stale_reads() =>
        {
            partial::read_or_forward(&app, &context, purpose, request, local).await?
        }
        _ => local.await?,
    };
    if response.status() < 300
        && let Some(purpose) = purpose.or_else(|| Some(refreshed?.purpose(&response)))
    {
        forwarding::show_on_standby(&app.services, &context, &purpose).await;
    }
    Ok(response)
}

/// Fails a bulk request as a whole if all its items lack a leader. A client repeats that at its
/// next address, and failed items nowhere.
pub(crate) fn refuse_unavailable(app: &App, items: &[BulkItemResponse]) -> Result<()> {
    let state = app.services.cluster.state();
    let Some(group) = state.relaying_group() else {
        return Ok(());
    };
    let is_unavailable = |item: &BulkItemResponse| {
        item.outcome
            .as_ref()
            .is_err_and(|error| matches!(error.status(), 503 | 504))
            && group.covers_name(&item.index)
    };
    if !items.iter().all(is_unavailable) {
        return Ok(());
    }
    // A 504 says that something may have been written.
    items
        .iter()
        .filter_map(|item| item.outcome.as_ref().err())
        .max_by_key(|error| error.status())
        .cloned()
        .map_or(Ok(()), Err)
}
