//! The gRPC services for other nodes and for other clusters.
//!
//! - *What it is*: one listener, and one file per service.
//! - *Types to know*: [`serve`].
//! - **Invariants**: each service has a gate that decides which callers may use it. A handler
//!   unwraps the request, makes one call and wraps the result. Errors keep their types.
//! - *How it fails*: with a status that carries the error.
//! - *How it is tested*: with two clusters in `cluster-tests`.

mod cluster;
mod compressing;
mod enrolment;
mod gate;
mod history;
mod region;
mod remote_search;
mod shard;
mod sockets;

use crate::invitation::Inviter;
use compressing::Compressing;
use gate::{Gate, OpenTo};
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::transport::{
    BATCH_KEY, BUDGETED_KEY, CONNECTION_WINDOW_BYTES, MESSAGE_BYTES_MAX, OPAQUE_ID_KEY,
    STREAM_WINDOW_BYTES, status,
};
use tandem_common::budget::{self, Budget};
use tandem_common::env::net::TcpListener;
use tandem_common::tasks::CancellationToken;
use tandem_common::{Action, Context, Error, Result, Subject};
use tandem_following::CcrServices;
use tandem_proto::cluster::ClusterServer;
use tandem_proto::cluster::EnrolmentServer;
use tandem_proto::history::HistoryServer;
use tandem_proto::region::RegionServer;
use tandem_proto::shard::RemoteSearchServer;
use tandem_proto::shard::ShardServer;
use tandem_rest::Dispatcher;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Server;
use tonic::{Request, Response, Status};

/// The timeout of a call without a `grpc-timeout` header.
const DEFAULT_LIMIT: Duration = Duration::from_secs(60);
/// The idle time before an HTTP/2 keepalive ping.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(5);
/// The timeout for that ping. On a slow connection it queues behind other data.
const KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum number of concurrent calls per connection. Each synchronous follower shard has one
/// that never ends, and the renewals of a lead must find room beside them.
const STREAMS_MAX: u32 = 16_384;

/// Serves gRPC until `stopping` is cancelled. Calls in flight then finish, and long polls end at
/// once.
///
/// # Errors
/// The listener fails.
pub(crate) async fn serve(
    listener: TcpListener,
    services: CcrServices,
    dispatcher: Dispatcher,
    inviter: Option<Arc<Inviter>>,
    stopping: CancellationToken,
) -> Result<()> {
    let members = services.cluster.clone();
    let gate = |open_to| Gate {
        cluster: members.clone(),
        open_to,
    };
    let enrolment = EnrolmentServer::new(enrolment::EnrolmentHandlers {
        services: services.clone(),
        inviter,
    })
    .max_decoding_message_size(enrolment::MESSAGE_BYTES_MAX);
    let history = HistoryServer::new(history::HistoryHandlers {
        services: services.clone(),
        stopping: stopping.clone(),
    })
    .max_decoding_message_size(MESSAGE_BYTES_MAX)
    .max_encoding_message_size(MESSAGE_BYTES_MAX);
    let shard = ShardServer::new(shard::ShardHandlers {
        services: services.clone(),
    })
    .max_decoding_message_size(MESSAGE_BYTES_MAX)
    .max_encoding_message_size(MESSAGE_BYTES_MAX);
    let search = RemoteSearchServer::new(remote_search::RemoteSearchHandlers {
        services: services.clone(),
    })
    .max_decoding_message_size(MESSAGE_BYTES_MAX)
    .max_encoding_message_size(MESSAGE_BYTES_MAX);
    let region = RegionServer::new(region::RegionHandlers {
        services: services.clone(),
        dispatcher,
    })
    .max_decoding_message_size(MESSAGE_BYTES_MAX)
    .max_encoding_message_size(MESSAGE_BYTES_MAX);
    let cluster = ClusterServer::new(cluster::ClusterHandlers {
        services: services.clone(),
        stopping: stopping.clone(),
    })
    .max_decoding_message_size(MESSAGE_BYTES_MAX)
    .max_encoding_message_size(MESSAGE_BYTES_MAX);
    Server::builder()
        .http2_keepalive_interval(Some(KEEP_ALIVE_INTERVAL))
        .http2_keepalive_timeout(Some(KEEP_ALIVE_TIMEOUT))
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
        .max_concurrent_streams(STREAMS_MAX)
        // By default, HTTP/2 closes a connection on which 20 calls were cancelled before they
        // began, as happens whenever this node stalls. `sockets` bounds what an untrusted caller
        // may send.
        .http2_max_pending_accept_reset_streams(Some(STREAMS_MAX as usize))
        .add_service(InterceptedService::new(
            Compressing::new(history, &services),
            gate(OpenTo::NodesAndRemotes),
        ))
        .add_service(InterceptedService::new(
            Compressing::new(search, &services),
            gate(OpenTo::NodesAndRemotes),
        ))
        .add_service(InterceptedService::new(
            Compressing::new(region, &services),
            gate(OpenTo::NodesAndRemotes),
        ))
        .add_service(InterceptedService::new(cluster, gate(OpenTo::Coordination)))
        .add_service(InterceptedService::new(
            Compressing::new(shard, &services),
            gate(OpenTo::Nodes),
        ))
        .add_service(InterceptedService::new(enrolment, gate(OpenTo::Strangers)))
        .serve_with_incoming_shutdown(
            sockets::accepted(listener, members.clone()),
            stopping.cancelled_owned(),
        )
        .await
        .map_err(|error| Error::Io {
            reason: format!("the gRPC door failed: {error}"),
        })
}

/// Builds the context of a call: subject, action and deadline.
fn context_of<T>(request: &Request<T>, action: Action) -> Result<Context, Status> {
    let text = |key: &str| {
        request
            .metadata()
            .get(key)
            .and_then(|value| value.to_str().ok())
            .map(str::to_owned)
    };
    let limit = text("grpc-timeout")
        .and_then(|value| parse_timeout(&value))
        .unwrap_or(DEFAULT_LIMIT);
    let subject = request
        .extensions()
        .get::<Subject>()
        .ok_or_else(|| Status::unauthenticated("the call was not authenticated"))?;
    Ok(Context {
        opaque_id: text(OPAQUE_ID_KEY),
        ..Context::with_timeout(subject.clone(), action, limit)
    })
}

/// Returns a budget if the call is for a client's request, or for a batch of a reindex. Other
/// background tasks are not limited on any node.
fn budget_of<T>(request: &Request<T>, services: &CcrServices) -> Budget {
    if request.metadata().contains_key(BATCH_KEY) {
        return Budget::new(services.background_limits());
    }
    if request.metadata().contains_key(BUDGETED_KEY) {
        services.budget()
    } else {
        Budget::default()
    }
}

/// Answers a call that changes nothing, within its budget.
async fn answer_within<T>(
    budget: Budget,
    read: impl Future<Output = Result<T>> + Unpin,
) -> std::result::Result<Response<T>, Status> {
    answer(budget.count(budget::guard(read)).await)
}

/// The `grpc-timeout` header: at most eight digits and a unit (gRPC over HTTP/2, "Requests").
fn parse_timeout(text: &str) -> Option<Duration> {
    let unit = text.chars().last()?;
    let number: u64 = text.strip_suffix(unit)?.parse().ok()?;
    match unit {
        'H' => Some(Duration::from_secs(number.checked_mul(3_600)?)),
        'M' => Some(Duration::from_secs(number.checked_mul(60)?)),
        'S' => Some(Duration::from_secs(number)),
        'm' => Some(Duration::from_millis(number)),
        'u' => Some(Duration::from_micros(number)),
        'n' => Some(Duration::from_nanos(number)),
        _ => None,
    }
}

/// Wraps the outcome of a call.
fn answer<T>(outcome: Result<T>) -> std::result::Result<Response<T>, Status> {
    outcome
        .map(Response::new)
        .map_err(|error| status::from_error(&error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_grpc_timeout_header_is_parsed() {
        assert_eq!(parse_timeout("100m"), Some(Duration::from_millis(100)));
        assert_eq!(parse_timeout("2S"), Some(Duration::from_secs(2)));
        assert_eq!(parse_timeout("99999999999999999999S"), None);
        assert_eq!(parse_timeout(""), None);
    }
}
