//! What the clients of all services share: a method for each kind of call.

use crate::codec::{Erased, Outgoing, decode, erase};
use bytes::Bytes;
use futures::Stream;
use futures::future::BoxFuture;
use http::uri::PathAndQuery;
use prost::Message;
use tonic::body::Body;
use tonic::client::Grpc;
use tonic::{Request, Response, Status, Streaming};
use tonic_prost::ProstCodec;
use tower::util::BoxCloneSyncService;

/// What a client sends its calls through: a channel, or a service around one.
pub type Transport =
    BoxCloneSyncService<http::Request<Body>, http::Response<Body>, tonic::transport::Error>;

type Outcome<T> = Result<Response<T>, Status>;

pub(crate) async fn unary<R: Message + Default>(
    grpc: &mut Grpc<Transport>,
    path: &'static str,
    request: Request<impl Message + 'static>,
) -> Outcome<R> {
    let (metadata, bytes, extensions) = erased_unary(grpc, path, request.map(erase))
        .await?
        .into_parts();
    Ok(Response::from_parts(metadata, decode(bytes)?, extensions))
}

fn erased_unary<'a>(
    grpc: &'a mut Grpc<Transport>,
    path: &'static str,
    request: Request<Outgoing>,
) -> BoxFuture<'a, Outcome<Bytes>> {
    Box::pin(async move {
        ready(grpc).await?;
        grpc.unary(request, PathAndQuery::from_static(path), Erased)
            .await
    })
}

pub(crate) async fn server_streaming<R: Message + Default + 'static>(
    grpc: &mut Grpc<Transport>,
    path: &'static str,
    request: Request<impl Message + 'static>,
) -> Outcome<Streaming<R>> {
    ready(grpc).await?;
    grpc.server_streaming(
        request,
        PathAndQuery::from_static(path),
        ProstCodec::default(),
    )
    .await
}

pub(crate) async fn streaming<Q: Message + 'static, R: Message + Default + 'static>(
    grpc: &mut Grpc<Transport>,
    path: &'static str,
    request: Request<impl Stream<Item = Q> + Send + 'static>,
) -> Outcome<Streaming<R>> {
    ready(grpc).await?;
    grpc.streaming(
        request,
        PathAndQuery::from_static(path),
        ProstCodec::default(),
    )
    .await
}

async fn ready(grpc: &mut Grpc<Transport>) -> Result<(), Status> {
    grpc.ready()
        .await
        .map_err(|error| Status::unknown(format!("Service was not ready: {error}")))
}
