//! gRPC connections and single calls, with their deadline, the caller's identity and the decoding
//! of errors.

use super::link::Link;
use super::{
    BATCH_KEY, BUDGETED_KEY, CLUSTER_NAME_KEY, CLUSTER_UUID_KEY, MEMBER_KEY, MESSAGE_BYTES_MAX,
    status,
};
use hyper_util::rt::TokioIo;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::env::net::ByteCounts;
use tandem_common::{Error, Result, budget};
use tandem_tls::{Dialer, Stream};
use tonic::metadata::MetadataValue;
use tonic::transport::{Channel, Endpoint, Uri};

/// How long establishing a connection may take.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// A connection that receives nothing for this long is pinged.
pub(super) const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(2);
/// How long the reply to a ping may take within a cluster.
const KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long the reply to a ping may take from a remote cluster, which may be behind a slow link.
const REMOTE_KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(10);
/// The longest that a broken connection to another cluster goes unnoticed.
pub const REMOTE_SILENCE_MAX: Duration =
    KEEP_ALIVE_INTERVAL.saturating_add(REMOTE_KEEP_ALIVE_TIMEOUT);
/// The HTTP/2 window of one call. It allows 200 MB/s at a round trip of 80 ms.
pub const STREAM_WINDOW_BYTES: u32 = 16 << 20;
/// The HTTP/2 window of a connection. It is larger, so that one call cannot stall the others.
pub const CONNECTION_WINDOW_BYTES: u32 = 2 * STREAM_WINDOW_BYTES;
/// tonic enforces a call's deadline on the server. If the server is silent, the client gives up
/// this much later.
const SILENCE_GRACE: Duration = Duration::from_millis(200);
/// The port of a gRPC address that has none.
const DEFAULT_PORT: u16 = 9300;

/// The identity of the caller.
#[derive(Clone, Debug, Default)]
pub struct Identity {
    /// The caller's cluster; empty before it has one.
    pub cluster_uuid: String,
    /// That cluster's name.
    pub cluster_name: String,
    /// Whether the called node is of the same cluster.
    pub is_member: bool,
}

/// A generated gRPC client.
pub(super) trait Client: Sized {
    /// Creates a client with our message size limits.
    fn over(link: Link) -> Self;
}

macro_rules! client {
    ($client:ty) => {
        impl Client for $client {
            fn over(link: Link) -> Self {
                let client = Self::through(link.into_transport());
                client
                    .max_decoding_message_size(MESSAGE_BYTES_MAX)
                    .max_encoding_message_size(MESSAGE_BYTES_MAX)
            }
        }
    };
}
client!(tandem_proto::history::HistoryClient);
client!(tandem_proto::cluster::ClusterClient);
client!(tandem_proto::cluster::EnrolmentClient);
client!(tandem_proto::region::RegionClient);
client!(tandem_proto::shard::ShardClient);
client!(tandem_proto::shard::RemoteSearchClient);

/// Makes one unary call.
pub(super) async fn unary<C: Client, Q, A>(
    link: impl Into<Link>,
    address: &str,
    identity: &Identity,
    limit: Duration,
    message: Q,
    rpc: impl AsyncFnOnce(
        C,
        tonic::Request<Q>,
    ) -> std::result::Result<tonic::Response<A>, tonic::Status>,
) -> Result<A> {
    let request = request_of(message, identity, Some(limit));
    match clock::timeout(limit + SILENCE_GRACE, rpc(C::over(link.into()), request)).await {
        Some(Ok(response)) => Ok(response.into_inner()),
        Some(Err(status)) => Err(status::to_error(&status, address)),
        None => Err(Error::Timeout {
            reason: format!("[{address}] did not answer in time"),
        }),
    }
}

/// Wraps a message in a request with the caller's identity and a deadline.
pub(super) fn request_of<Q>(
    message: Q,
    identity: &Identity,
    limit: Option<Duration>,
) -> tonic::Request<Q> {
    let mut request = tonic::Request::new(message);
    if let Some(limit) = limit {
        request.set_timeout(limit);
    }
    for (key, value) in [
        (CLUSTER_UUID_KEY, &identity.cluster_uuid),
        (CLUSTER_NAME_KEY, &identity.cluster_name),
    ] {
        if let Ok(value) = MetadataValue::try_from(value.as_str()) {
            request.metadata_mut().insert(key, value);
        }
    }
    budget::commit();
    if let Some(limits) = budget::limits() {
        request.metadata_mut().insert(
            if limits.is_for_batch() {
                BATCH_KEY
            } else {
                BUDGETED_KEY
            },
            MetadataValue::from_static("1"),
        );
    }
    if identity.is_member {
        request
            .metadata_mut()
            .insert(MEMBER_KEY, MetadataValue::from_static("1"));
    }
    request
}

/// Adds the usual transport port to a host that names none.
pub fn with_port(host: &str) -> String {
    let bare_ipv6 = host.matches(':').count() > 1 && !host.contains(']');
    match host.rsplit_once(':') {
        Some((_, port))
            if !bare_ipv6 && !port.is_empty() && port.bytes().all(|byte| byte.is_ascii_digit()) =>
        {
            host.to_owned()
        }
        _ if bare_ipv6 => format!("[{host}]:{DEFAULT_PORT}"),
        _ => format!("{host}:{DEFAULT_PORT}"),
    }
}

fn endpoint(address: &str) -> Result<Endpoint> {
    let endpoint = Endpoint::from_shared(format!("http://{address}"))
        .map_err(|error| failed(address, &error.to_string()))?;
    Ok(endpoint
        .connect_timeout(CONNECT_TIMEOUT)
        .http2_keep_alive_interval(KEEP_ALIVE_INTERVAL)
        .keep_alive_timeout(KEEP_ALIVE_TIMEOUT)
        // The late answer to a cancelled call counts as an error of the peer. By default the
        // 1,025th closes the connection.
        .http2_max_local_error_reset_streams(None)
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES))
}

/// The error for a connection that could not be established, with a short reason.
fn failed(address: &str, what: &str) -> Error {
    let why = what
        .rsplit(&format!("{address}: "))
        .next()
        .and_then(|why| why.split(" (os error").next());
    Error::no_connection(address, why.unwrap_or(what))
}

async fn dial(
    dialer: Dialer,
    counts: Option<Arc<ByteCounts>>,
    uri: Uri,
) -> std::io::Result<TokioIo<Stream>> {
    let address = format!(
        "{}:{}",
        uri.host().unwrap_or_default(),
        uri.port_u16().unwrap_or(DEFAULT_PORT)
    );
    let mut stream = dialer.connect(&address).await?;
    if let Some(counts) = counts {
        stream.socket_mut().count_in(counts);
    }
    Ok(TokioIo::new(stream))
}

/// With a ping schedule, the connection is also pinged while idle, so that firewalls do not drop
/// it. The schedule never makes pings less frequent than the default.
fn remote_endpoint(address: &str, ping_schedule: Option<Duration>) -> Result<Endpoint> {
    let endpoint = endpoint(address)?.keep_alive_timeout(REMOTE_KEEP_ALIVE_TIMEOUT);
    Ok(match ping_schedule {
        Some(time) => endpoint
            .http2_keep_alive_interval(time.min(KEEP_ALIVE_INTERVAL))
            .keep_alive_while_idle(true),
        None => endpoint,
    })
}

/// Creates a further, lazy connection to a remote cluster.
pub(super) fn connect_remote_when_called(
    address: &str,
    ping_schedule: Option<Duration>,
    dialer: Dialer,
    counts: Arc<ByteCounts>,
) -> Result<Channel> {
    let connector =
        tower::service_fn(move |uri| dial(dialer.clone(), Some(Arc::clone(&counts)), uri));
    Ok(remote_endpoint(address, ping_schedule)?.connect_with_connector_lazy(connector))
}

/// Connects to a remote cluster.
pub(super) async fn connect(
    address: &str,
    ping_schedule: Option<Duration>,
    dialer: Dialer,
    counts: Option<Arc<ByteCounts>>,
) -> Result<Channel> {
    let endpoint = remote_endpoint(address, ping_schedule)?;
    let connector = tower::service_fn(move |uri| dial(dialer.clone(), counts.clone(), uri));
    match clock::timeout(CONNECT_TIMEOUT, endpoint.connect_with_connector(connector)).await {
        Some(Ok(channel)) => Ok(channel),
        Some(Err(error)) => Err(failed(address, &source_of(&error))),
        None => Err(Error::unreachable(format!(
            "[][{address}] connect_timeout[{}s]",
            CONNECT_TIMEOUT.as_secs()
        ))),
    }
}

/// Creates a lazy connection, which the first call establishes and the next call re-establishes
/// after a failure.
pub(super) fn connect_when_called(address: &str, dialer: Dialer) -> Result<Channel> {
    Ok(
        endpoint(address)?.connect_with_connector_lazy(tower::service_fn(move |uri| {
            dial(dialer.clone(), None, uri)
        })),
    )
}

/// Returns the innermost cause, which is the most useful one in a message.
fn source_of(error: &dyn std::error::Error) -> String {
    let mut inner = error;
    while let Some(source) = inner.source() {
        inner = source;
    }
    inner.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_host_without_a_port_gets_the_default_port() {
        for (host, expected) in [
            ("a", "a:9300"),
            ("a:1", "a:1"),
            ("10.0.0.1", "10.0.0.1:9300"),
            ("::1", "[::1]:9300"),
            ("[::1]:5", "[::1]:5"),
        ] {
            assert_eq!(with_port(host), expected);
        }
    }

    #[test]
    fn a_connection_error_states_its_cause_once() {
        let failed = failed(
            "h:1",
            "cannot connect to h:1: Connection refused (os error 111)",
        );
        assert_eq!(failed, Error::no_connection("h:1", "Connection refused"));
    }
}
