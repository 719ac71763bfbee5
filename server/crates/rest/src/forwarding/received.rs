//! Runs a request that the other cluster has forwarded, as if its user had sent it to this node.

use crate::Dispatcher;
use crate::framework::params::Params;
use futures::future::BoxFuture;
use http::header::CONTENT_TYPE;
use http::request::Parts;
use tandem_common::{Error, Result};
use tandem_failover::forwarding;

/// Marks a request that another cluster has forwarded. No header can set it.
#[derive(Clone, Copy)]
pub(super) struct Forwarded;

impl forwarding::Handler for Dispatcher {
    fn run(&self, request: forwarding::Request) -> BoxFuture<'_, Result<forwarding::Response>> {
        Box::pin(async move {
            let head = head_of(&request)?;
            self.answer_forwarded(head, request.body, request.user)
                .await?
                .into_relayed()
        })
    }
}

fn head_of(request: &forwarding::Request) -> Result<Parts> {
    let mut params = Params::default();
    for (name, value) in &request.params {
        params.set(name, value.clone());
    }
    let mut head = http::Request::builder()
        .method(request.method.as_str())
        .uri(request.path.as_str());
    if let Some(id) = &request.opaque_id {
        head = head.header("x-opaque-id", id.as_str());
    }
    let built = head
        .header(CONTENT_TYPE, "application/json")
        .extension(params)
        .extension(Forwarded)
        .body(());
    built.map(|built| built.into_parts().0).map_err(|error| {
        Error::illegal_argument(format!("a forwarded request is malformed: {error}"))
    })
}
