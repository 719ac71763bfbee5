//! Zstandard for a service: it reads compressed requests, and compresses the responses to callers
//! that ask for it.

use futures::future::BoxFuture;
use http::{Request, Response};
use std::convert::Infallible;
use std::sync::Arc;
use std::task::{Context, Poll};
use tandem_cluster::transport::BUDGETED_KEY;
use tandem_cluster::transport::compression::{compressed, expanded, take_acceptance};
use tandem_common::budget::Budget;
use tandem_following::CcrServices;
use tonic::body::Body;
use tonic::codegen::Service;
use tonic::server::NamedService;

/// It stands behind the gate of its service, so nothing is expanded for a caller that is refused.
#[derive(Clone)]
pub(super) struct Compressing<S> {
    service: S,
    services: Arc<CcrServices>,
}

impl<S> Compressing<S> {
    pub(super) fn new(service: S, services: &CcrServices) -> Self {
        Self {
            service,
            services: Arc::new(services.clone()),
        }
    }
}

impl<S: NamedService> NamedService for Compressing<S> {
    const NAME: &'static str = S::NAME;
}

impl<S> Service<Request<Body>> for Compressing<S>
where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible>,
    S::Future: Send + 'static,
{
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response<Body>, Infallible>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.service.poll_ready(context)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let (mut head, body) = request.into_parts();
        let is_accepted = take_acceptance(&mut head.headers);
        // Background tasks have no budget, whichever cluster they are of: replication must go on
        // when memory is short.
        let is_budgeted = head.headers.contains_key(BUDGETED_KEY);
        let body = expanded(&mut head.headers, body, || {
            if is_budgeted {
                self.services.budget()
            } else {
                Budget::default()
            }
        });
        let answer = self.service.call(Request::from_parts(head, body));
        Box::pin(async move {
            answer.await.map(|response| {
                let (mut head, body) = response.into_parts();
                let body = if is_accepted {
                    compressed(&mut head.headers, body)
                } else {
                    body
                };
                Response::from_parts(head, body)
            })
        })
    }
}
