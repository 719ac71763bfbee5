//! What the servers of all services share: their options, and a method for each kind of call.

use crate::codec::{Erased, Outgoing, decode, erase};
use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use prost::Message;
use std::convert::Infallible;
use std::sync::Arc;
use std::task::{Context, Poll};
use tonic::body::Body;
use tonic::codec::Codec;
use tonic::server::{Grpc, NamedService, UnaryService};
use tonic::{Request, Response, Status, Streaming};
use tonic_prost::ProstCodec;

/// The responses of a streaming call.
pub type ResponseStream<T> = BoxStream<'static, Result<T, Status>>;

type Outcome<T> = Result<Response<T>, Status>;
type Handler<S, Q, R> = for<'a> fn(&'a S, Request<Q>) -> BoxFuture<'a, Outcome<R>>;
pub(crate) type Answer = BoxFuture<'static, Result<http::Response<Body>, Infallible>>;

/// The handlers of one service.
pub trait Dispatch: Send + Sync + 'static {
    /// The full name of the service.
    const NAME: &'static str;

    /// Passes a call to the handler of its method.
    fn dispatch(self: Arc<Self>, call: Call) -> Answer;
}

#[derive(Clone, Copy)]
struct Options {
    request_bytes_max: usize,
    response_bytes_max: usize,
}

/// A service that tonic's router takes. Its options have the names and defaults of tonic's.
pub struct Server<S> {
    handlers: Arc<S>,
    options: Options,
}

impl<S> Server<S> {
    pub(crate) fn new(handlers: S) -> Self {
        Self {
            handlers: Arc::new(handlers),
            options: Options {
                request_bytes_max: 4 << 20,
                response_bytes_max: usize::MAX,
            },
        }
    }

    /// Limits the size of a request.
    #[must_use]
    pub fn max_decoding_message_size(mut self, bytes: usize) -> Self {
        self.options.request_bytes_max = bytes;
        self
    }

    /// Limits the size of a response.
    #[must_use]
    pub fn max_encoding_message_size(mut self, bytes: usize) -> Self {
        self.options.response_bytes_max = bytes;
        self
    }
}

impl<S> Clone for Server<S> {
    fn clone(&self) -> Self {
        Self {
            handlers: Arc::clone(&self.handlers),
            options: self.options,
        }
    }
}

impl<S: Dispatch> NamedService for Server<S> {
    const NAME: &'static str = S::NAME;
}

impl<S: Dispatch> tower::Service<http::Request<Body>> for Server<S> {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = Answer;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Answer {
        Arc::clone(&self.handlers).dispatch(Call {
            request,
            options: self.options,
        })
    }
}

/// A call whose messages have not been read yet.
pub struct Call {
    request: http::Request<Body>,
    options: Options,
}

impl Call {
    pub(crate) fn path(&self) -> &str {
        self.request.uri().path()
    }

    /// Answers a call of a method that this release lacks.
    pub(crate) fn unimplemented() -> Answer {
        Box::pin(async { Ok(Status::unimplemented("").into_http()) })
    }

    pub(crate) fn unary<S: Dispatch, Q: Message + Default + 'static, R: Message + 'static>(
        self,
        service: Arc<S>,
        handler: Handler<S, Q, R>,
    ) -> Answer {
        self.erased_unary(Box::new(move |request| {
            let service = Arc::clone(&service);
            Box::pin(async move {
                let (metadata, extensions, bytes) = request.into_parts();
                let request = Request::from_parts(metadata, extensions, decode(bytes)?);
                Ok(handler(&service, request).await?.map(erase))
            })
        }))
    }

    fn erased_unary(self, handler: ErasedHandler) -> Answer {
        let mut grpc = self.grpc(Erased);
        Box::pin(async move { Ok(grpc.unary(Unary(handler), self.request).await) })
    }

    pub(crate) fn server_streaming<
        S: Dispatch,
        Q: Message + Default + 'static,
        R: Message + 'static,
    >(
        self,
        service: Arc<S>,
        handler: Handler<S, Q, ResponseStream<R>>,
    ) -> Answer {
        let mut grpc = self.grpc(ProstCodec::default());
        Box::pin(async move {
            Ok(grpc
                .server_streaming(Streamed { service, handler }, self.request)
                .await)
        })
    }

    pub(crate) fn streaming<S: Dispatch, Q: Message + Default + 'static, R: Message + 'static>(
        self,
        service: Arc<S>,
        handler: Handler<S, Streaming<Q>, ResponseStream<R>>,
    ) -> Answer {
        let mut grpc = self.grpc(ProstCodec::default());
        Box::pin(async move {
            Ok(grpc
                .streaming(Streamed { service, handler }, self.request)
                .await)
        })
    }

    fn grpc<C: Codec>(&self, codec: C) -> Grpc<C> {
        let Options {
            request_bytes_max,
            response_bytes_max,
        } = self.options;
        Grpc::new(codec)
            .max_decoding_message_size(request_bytes_max)
            .max_encoding_message_size(response_bytes_max)
    }
}

type ErasedHandler = Box<dyn Fn(Request<Bytes>) -> BoxFuture<'static, Outcome<Outgoing>> + Send>;

struct Unary(ErasedHandler);

impl UnaryService<Bytes> for Unary {
    type Response = Outgoing;
    type Future = BoxFuture<'static, Outcome<Outgoing>>;

    fn call(&mut self, request: Request<Bytes>) -> Self::Future {
        self.0(request)
    }
}

/// The handler of a call with a stream of responses.
struct Streamed<S, Q, R> {
    service: Arc<S>,
    handler: Handler<S, Q, ResponseStream<R>>,
}

impl<S: Dispatch, Q: Send + 'static, R: 'static> tower::Service<Request<Q>> for Streamed<S, Q, R> {
    type Response = Response<ResponseStream<R>>;
    type Error = Status;
    type Future = BoxFuture<'static, Outcome<ResponseStream<R>>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Status>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Q>) -> Self::Future {
        let service = Arc::clone(&self.service);
        let handler = self.handler;
        Box::pin(async move { handler(&service, request).await })
    }
}
