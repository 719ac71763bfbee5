//! A connection, and what the calls over it compress.
//!
//! A caller lists what it reads, and the called node chooses, so responses need no agreement. Every
//! node reads compressed requests.

use super::compression::{ACCEPTED, compressed, expanded};
use http::{HeaderValue, Request, Response};
use tandem_common::budget::Budget;
use tandem_proto::Transport;
use tonic::body::Body;
use tonic::transport::Channel;
use tower::ServiceExt as _;

/// The compression that a connection asks for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Compression {
    /// Nothing is compressed.
    #[default]
    Off,
    /// Zstandard.
    Zstandard,
}

/// A connection with its compression. Cheap to clone.
#[derive(Clone)]
pub(super) struct Link {
    pub(super) channel: Channel,
    pub(super) compression: Compression,
    compresses_requests: bool,
}

impl From<Channel> for Link {
    fn from(channel: Channel) -> Self {
        Self::new(channel, Compression::Off)
    }
}

impl Link {
    /// Creates a link that compresses only responses.
    pub(super) fn new(channel: Channel, compression: Compression) -> Self {
        Self {
            channel,
            compression,
            compresses_requests: false,
        }
    }

    /// Compresses requests too.
    pub(super) fn with_compressed_requests(self) -> Self {
        Self {
            compresses_requests: true,
            ..self
        }
    }

    /// Returns what a gRPC client sends its calls through.
    pub(super) fn into_transport(self) -> Transport {
        if self.compression == Compression::Off {
            return Transport::new(self.channel);
        }

        Transport::new(tower::service_fn(move |request: Request<Body>| {
            let (mut head, body) = request.into_parts();
            head.headers
                .insert(ACCEPTED, HeaderValue::from_static("zstd"));
            let body = if self.compresses_requests {
                compressed(&mut head.headers, body)
            } else {
                body
            };
            exchange(self.channel.clone(), Request::from_parts(head, body))
        }))
    }
}

/// Sends a request, and expands the response. That has no budget of its own, because it may tell of
/// a write that is done.
async fn exchange(
    channel: Channel,
    request: Request<Body>,
) -> Result<Response<Body>, tonic::transport::Error> {
    let (mut head, body) = channel.oneshot(request).await?.into_parts();
    let body = expanded(&mut head.headers, body, Budget::default);
    Ok(Response::from_parts(head, body))
}
