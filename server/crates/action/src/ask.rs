//! Sends a typed request to one node of the cluster. The local node is called directly, without the
//! network.
//!
//! Requests and responses travel as compact JSON inside their tags, as in
//! `{"Stream":{"ClearCache":{…}}}`. Nodes a release apart talk to each other, so neither tags nor
//! fields may change.

use super::Services;
use super::decode::decode;
use bytes::Bytes;
use futures::future::BoxFuture;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::borrow::Borrow;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_cluster::transport::ShardCalls;
use tandem_common::json::to_bytes;
use tandem_common::{Context, Error, NodeId, Result, budget};
use tandem_proto::shard as wire;

/// The timeout for requests that only read statistics.
pub const STATS_TIMEOUT: Duration = Duration::from_secs(5);

/// The gRPC method that carries a request.
pub type Rpc =
    fn(&ShardCalls, wire::AskRequest, Duration) -> BoxFuture<'_, Result<wire::AskResponse>>;

/// A request to a node. Most are declared with [`requests!`](crate::requests!).
pub trait Request: Serialize + DeserializeOwned + Send + 'static {
    /// The services that a node needs to handle it.
    type Services: Borrow<Services> + Sync;
    /// Its response.
    type Response: Serialize + DeserializeOwned + Send;
    /// The gRPC method.
    const RPC: Rpc;
    /// The tags of the request and of its response, outermost first, with `/` between them. Empty
    /// if it has the method to itself.
    const TAGS: (&'static str, &'static str) = ("", "");

    /// Handles the request on the local node.
    fn handle<'a>(
        self,
        services: &'a Self::Services,
        context: &'a Context,
    ) -> BoxFuture<'a, Result<Self::Response>>;
}

/// Declares requests, and the list of their handlers. A row has a request, its response, the tags
/// of both, and the handler's body.
#[macro_export]
macro_rules! requests {
    (@struct [$($head:tt)*] ($($ty:ty),*)) => { $($head)*($(pub $ty),*); };
    (@struct [$($head:tt)*] {$($(#[$attribute:meta])* $field:ident: $ty:ty),*}) => {
        $($head)* { $($(#[$attribute])* pub $field: $ty),* }
    };
    (@struct [$($head:tt)*]) => { $($head)*; };
    (
        $handlers:ident by $rpc:ident, |$services:ident: &$Services:ty, $context:ident|
        $(
            $(#[$doc:meta])+
            $name:ident $(($($part:ident: $Part:ty),+))? $({$($(#[$attribute:meta])* $field:ident: $Field:ty),+})?
            -> $Response:ty,
            $tags:literal => $response_tags:literal $body:block
        )+
    ) => {
        $(
            $crate::requests!(@struct [
                $(#[$doc])+
                #[derive(Clone, Debug, ::serde::Serialize, ::serde::Deserialize)]
                #[allow(missing_docs, unreachable_pub, reason = "the row describes and names the fields")]
                pub struct $name
            ] $(($($Part),+))? $({$($(#[$attribute])* $field: $Field),+})?);

            impl $crate::ask::Request for $name {
                type Services = $Services;
                type Response = $Response;
                const RPC: $crate::ask::Rpc = |calls, request, limit| calls.$rpc(request, limit);
                const TAGS: (&'static str, &'static str) = ($tags, $response_tags);

                #[allow(unused_variables, reason = "few handlers need both")]
                fn handle<'a>(
                    self,
                    $services: &'a $Services,
                    $context: &'a ::tandem_common::Context,
                ) -> ::futures::future::BoxFuture<'a, ::tandem_common::Result<$Response>> {
                    let $name $(($($part),+))? $({$($field),+})? = self;
                    Box::pin(async move $body)
                }
            }
        )+

        /// The handlers of this module's requests.
        #[allow(unreachable_pub, reason = "the list of a private module is part of another")]
        pub const $handlers: &[$crate::ask::Handler<$Services>] = &[$($crate::ask::handler::<$name>),+];
    };
}

/// Sends the request to `node`. The timeout `limit` applies only to a remote node.
///
/// # Errors
/// The node's own error; the node has left or does not answer.
pub fn ask<'a, R: Request>(
    services: &'a R::Services,
    context: &'a Context,
    node: &'a NodeId,
    request: R,
    limit: Duration,
) -> BoxFuture<'a, Result<R::Response>> {
    let cluster = &Borrow::<Services>::borrow(services).cluster;
    if *node == cluster.local_node().id {
        return request.handle(services, context);
    }
    Box::pin(async move {
        let response = send(
            cluster,
            node,
            R::RPC,
            tagged(R::TAGS.0, &request)?,
            limit.min(context.remaining()),
        )
        .await?;
        decode(
            untagged(R::TAGS.1, &response)
                .ok_or_else(|| Error::internal("a node responded to another request"))?,
        )
    })
}

#[tandem_common::boxed]
async fn send(
    cluster: &ClusterService,
    node: &NodeId,
    rpc: Rpc,
    request: Bytes,
    limit: Duration,
) -> Result<Bytes> {
    let state = cluster.state();
    let node = state
        .nodes
        .get(node)
        .ok_or_else(|| Error::NoShardAvailable {
            reason: format!("the node [{node}] has left"),
        })?;
    let calls = cluster.peers().shards(&node.transport_address);
    let sent = rpc(
        &calls,
        wire::AskRequest {
            question: request,
            user: String::new(),
        },
        limit,
    );
    let response = cluster
        .while_member(&node.transport_address, sent)
        .await?
        .answer;
    budget::adopt(response.len());
    Ok(response)
}

/// Handles a request from another node, if it has the handler's tags.
pub type Handler<S> =
    for<'a> fn(&'a S, &'a Context, &'a [u8]) -> Option<BoxFuture<'a, Result<Bytes>>>;

/// The [`Handler`] of `R`.
pub fn handler<'a, R: Request>(
    services: &'a R::Services,
    context: &'a Context,
    json: &'a [u8],
) -> Option<BoxFuture<'a, Result<Bytes>>> {
    let json = untagged(R::TAGS.0, json)?;
    Some(Box::pin(async move {
        let request: R = decode(json)?;
        tagged(R::TAGS.1, &request.handle(services, context).await?)
    }))
}

/// Handles a request from another node with the first handler that takes it.
///
/// # Errors
/// The request is unknown or cannot be parsed, or its handler fails.
pub async fn serve<S>(
    handlers: &[&[Handler<S>]],
    services: &S,
    context: &Context,
    request: wire::AskRequest,
) -> Result<wire::AskResponse> {
    let handling = handlers
        .iter()
        .copied()
        .flatten()
        .find_map(|handler| handler(services, context, &request.question));
    let answer = handling
        .ok_or_else(|| Error::internal("a node sent a request that this one does not know"))?
        .await?;
    Ok(wire::AskResponse { answer })
}

/// Writes a value as serde writes nested enum variants. One without contents is its innermost tag
/// alone.
fn tagged<T: Serialize>(tags: &str, value: &T) -> Result<Bytes> {
    let mut json = to_bytes(value)?;
    for (depth, tag) in tags.rsplit_terminator('/').enumerate() {
        let is_bare = depth == 0 && size_of::<T>() == 0;
        let parts: &[&[u8]] = if is_bare {
            &[b"\"", tag.as_bytes(), b"\""]
        } else {
            &[b"{\"", tag.as_bytes(), b"\":", &json, b"}"]
        };
        json = parts.concat().into();
    }
    Ok(json)
}

/// Returns the JSON inside these tags, or `None` if it has others.
fn untagged<'a>(tags: &str, json: &'a [u8]) -> Option<&'a [u8]> {
    tags.split_terminator('/')
        .try_fold(json, |json, tag| match json.strip_prefix(b"{\"") {
            Some(rest) => rest
                .strip_prefix(tag.as_bytes())?
                .strip_prefix(b"\":")?
                .strip_suffix(b"}"),
            None => (json.strip_prefix(b"\"")?.strip_suffix(b"\"")? == tag.as_bytes())
                .then_some(b"null".as_slice()),
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tags_are_written_and_read_as_enum_variants() {
        for (tags, json, inner) in [
            ("Done", tagged("Done", &()), (r#""Done""#, "null")),
            (
                "Stream/Done",
                tagged("Stream/Done", &()),
                (r#"{"Stream":"Done"}"#, "null"),
            ),
            (
                "Status",
                tagged("Status", &None::<u32>),
                (r#"{"Status":null}"#, "null"),
            ),
            (
                "Group/Release",
                tagged("Group/Release", &7),
                (r#"{"Group":{"Release":7}}"#, "7"),
            ),
            ("", tagged("", &[1]), ("[1]", "[1]")),
        ] {
            let json = json.unwrap();
            assert_eq!(
                (&*json, untagged(tags, &json)),
                (inner.0.as_bytes(), Some(inner.1.as_bytes())),
                "{tags}"
            );
        }
        assert_eq!(untagged("Task", br#"{"Tasks":[]}"#), None);
    }
}
