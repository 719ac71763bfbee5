//! Identifies the service at an address that accepts connections but fails the handshake. gRPC's
//! own errors do not reveal it.

use serde_json::Value;
use std::fmt;
use std::time::Duration;
use tandem_common::env::{clock, net};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

/// HTTP/1.0, so that the response is not chunked and ends when the connection closes.
const REQUEST: &[u8] =
    b"GET /_nodes/_local?filter_path=cluster_name,nodes.*.transport_address HTTP/1.0\r\n\r\n";
const ANSWER_BYTES_MAX: u64 = 4 << 10;
const ANSWER_LIMIT: Duration = Duration::from_secs(1);

/// A service that is not Tandem's transport.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum OtherService {
    /// The REST port of a search cluster.
    Rest {
        cluster: String,
        transport_address: String,
    },
    /// Any other HTTP server, which may be a proxy whose cluster is down.
    Http { status: u16 },
    /// The transport port of OpenSearch.
    OpenSearchTransport,
}

impl fmt::Display for OtherService {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Rest {
                cluster,
                transport_address,
            } => write!(
                f,
                "is the REST (HTTP) port of cluster [{cluster}]; a remote connection needs the transport port, which that node publishes as \
                 [{transport_address}]"
            ),
            Self::Http { status } => {
                write!(
                    f,
                    "answers as an HTTP server (status {status}); a remote connection needs the transport port, 9300 by default"
                )
            }
            Self::OpenSearchTransport => f.write_str(
                "is the transport port of OpenSearch; Tandem replicates only from Tandem",
            ),
        }
    }
}

/// Returns the service that listens at `address`, if it is recognized.
pub(super) async fn identify(address: &str) -> Option<OtherService> {
    let mut response = Vec::new();
    let exchange = async {
        let mut stream = net::connect(address).await?;
        stream.write_all(REQUEST).await?;
        stream
            .take(ANSWER_BYTES_MAX)
            .read_to_end(&mut response)
            .await
    };
    // Use the bytes received so far, even after an error or a timeout.
    clock::timeout(ANSWER_LIMIT, exchange).await;
    recognize(&String::from_utf8_lossy(&response))
}

fn recognize(response: &str) -> Option<OtherService> {
    // OpenSearch's transport port answers HTTP with nothing but this sentence.
    if response.starts_with("This is not an HTTP port") {
        return Some(OtherService::OpenSearchTransport);
    }
    let status = response
        .strip_prefix("HTTP/1.")?
        .split_whitespace()
        .nth(1)?
        .parse()
        .ok()?;
    Some(rest_port(response).unwrap_or(OtherService::Http { status }))
}

fn rest_port(response: &str) -> Option<OtherService> {
    let body: Value = serde_json::from_str(response.split_once("\r\n\r\n")?.1).ok()?;
    let node = body["nodes"].as_object()?.values().next()?;
    Some(OtherService::Rest {
        cluster: body["cluster_name"].as_str()?.to_owned(),
        transport_address: node["transport_address"].as_str()?.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proxy_without_its_cluster_is_no_rest_port() {
        assert_eq!(
            recognize("HTTP/1.1 502 Bad Gateway\r\n\r\n[]"),
            Some(OtherService::Http { status: 502 })
        );
        assert_eq!(
            recognize("This is not an HTTP port"),
            Some(OtherService::OpenSearchTransport)
        );
        for unknown in ["", "HTTP/1.", "\0\0\x12\x04"] {
            assert_eq!(recognize(unknown), None);
        }
    }
}
