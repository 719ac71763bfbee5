//! Reader contexts in other clusters. The remote node at the end of the connection opens them, and
//! forwards each step to the node that has the context. So one address suffices, and shard results
//! are reduced in one place, exactly as for local indices.
//!
//! Both sides authorize. This cluster requires a role of the user to cover `alias:index`. The
//! remote cluster applies the roles of the connection. Of the user it gets only an identifier,
//! which keeps other users from using the contexts.

use super::open::{OpenRequest, Outcomes, open_in_cluster};
use super::reader::Host;
use super::requests::{ContextRequest, ContextResponse};
use crate::Services;
use crate::admin::resolve_index::{self, Resolved};
use crate::ask::ask;
use crate::decode::decode;
use crate::preflights::remote_search;
use crate::read::field_caps::{self, FieldCapsRequest, FieldCapsResponse};
use crate::read::permission;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::transport::RemoteCluster;
use tandem_common::env::clock;
use tandem_common::json::to_bytes;
use tandem_common::{Context, Error, NodeId, Result, Subject, log, pattern};
use tandem_proto::shard as wire;
use tandem_security::access;
use tandem_state::resolve::IndexNames;

/// The `_clusters` section of a response.
#[derive(Clone, Copy, Debug)]
pub struct Clusters {
    /// The clusters that the search names, including this one.
    pub total: u32,
    /// Those that failed and have `skip_unavailable`.
    pub skipped: u32,
}

#[derive(Serialize, Deserialize)]
enum RemoteRequest {
    Open(OpenRequest),
    FieldCaps(FieldCapsRequest),
    Forward(NodeId, ContextRequest),
    FeatureLevel,
    ResolveIndex(IndexNames),
    /// Has the UUID of another cluster.
    LackingBeside(String),
}

/// A remote cluster and its part of an index expression.
type RemoteNames = (Arc<RemoteCluster>, Vec<String>);

/// Splits an expression by cluster. A name whose prefix matches no alias is a local name.
pub(crate) fn split(services: &Services, names: &[String]) -> (Vec<String>, Vec<RemoteNames>) {
    let mut remotes: Vec<RemoteNames> = services
        .remotes
        .list(&services.cluster.state())
        .into_iter()
        .map(|cluster| (cluster, Vec::new()))
        .collect();
    let mut local = Vec::new();
    for name in names {
        let mut is_remote = false;
        if let Some((alias, index)) = name.split_once(':') {
            for (_, names) in remotes
                .iter_mut()
                .filter(|(cluster, _)| pattern::matches(alias, cluster.alias()))
            {
                names.push(index.to_owned());
                is_remote = true;
            }
        }
        if !is_remote {
            local.push(name.clone());
        }
    }
    remotes.retain(|(_, names)| !names.is_empty());
    (local, remotes)
}

/// Whether an expression names an index of another cluster.
pub(crate) fn names_remote(services: &Services, indices: &IndexNames) -> bool {
    indices.names.iter().any(|name| name.contains(':'))
        && !split(services, &indices.names).1.is_empty()
}

/// Opens contexts in another cluster. Returns `None` if the cluster is skipped.
pub(super) async fn open(
    context: &Context,
    cluster: &RemoteCluster,
    request: OpenRequest,
) -> Result<Option<Outcomes>> {
    let alias = cluster.alias();
    let named = matches!(context.subject, Subject::User(_))
        .then(|| Arc::<str>::from(request.indices.names.join(",")));
    let user = user_of(context, named.as_deref());
    // A cluster that does not respond must leave time to search the others.
    let mut outcomes: Outcomes = match send(
        cluster,
        &RemoteRequest::Open(request),
        user,
        context.remaining() / 2,
    )
    .await
    {
        Ok(response) => decode(&response)?,
        Err(error) if cluster.settings().skip_unavailable => {
            log::debug!(alias, %error, "a search skips a remote cluster");
            return Ok(None);
        }
        Err(error) => return Err(error),
    };
    for outcome in &mut outcomes {
        match outcome {
            Ok(reader) => {
                (reader.host.cluster, reader.host.named) = (Some(alias.to_owned()), named.clone())
            }
            Err(failure) => failure.index = format!("{alias}:{}", failure.index),
        }
    }
    Ok(Some(outcomes))
}

/// Asks a node of another cluster.
#[tandem_common::boxed]
pub(super) async fn forward(
    services: &Services,
    context: &Context,
    alias: &str,
    host: &Host,
    request: ContextRequest,
) -> Result<ContextResponse> {
    if matches!(request, ContextRequest::Run(..)) {
        for name in host.named.as_deref().unwrap_or("*").split(',') {
            access::require_remote(
                &services.access,
                context,
                &[permission::SEARCH],
                &format!("{alias}:{name}"),
            )?;
        }
    }
    let cluster = services.remotes.get(&services.cluster.state(), alias)?;
    let user = user_of(context, host.named.as_deref());
    decode(
        &send(
            &cluster,
            &RemoteRequest::Forward(host.node.clone(), request),
            user,
            context.remaining(),
        )
        .await?,
    )
}

/// Returns the user identifier that a remote cluster binds contexts to. It includes `named`, so
/// that a client cannot alter that part of an id.
fn user_of(context: &Context, named: Option<&str>) -> String {
    match &context.subject {
        Subject::User(user) => json!([user.name, user.kind, named]).to_string(),
        _ => String::new(),
    }
}

/// Describes the fields of another cluster's indices.
pub(in crate::read) async fn field_caps(
    context: &Context,
    cluster: &RemoteCluster,
    request: FieldCapsRequest,
) -> Result<FieldCapsResponse> {
    decode(
        &send(
            cluster,
            &RemoteRequest::FieldCaps(request),
            String::new(),
            context.remaining(),
        )
        .await?,
    )
}

/// Resolves an expression in another cluster.
#[tandem_common::boxed]
pub(crate) async fn resolve(
    context: &Context,
    cluster: &RemoteCluster,
    indices: IndexNames,
) -> Result<Resolved> {
    // A cluster that does not respond must leave time to answer for the others.
    decode(
        &send(
            cluster,
            &RemoteRequest::ResolveIndex(indices),
            String::new(),
            context.remaining() / 2,
        )
        .await?,
    )
}

/// Returns the actions by which a remote cluster lets the cluster with the UUID `other` read more
/// than this one.
#[tandem_common::boxed]
pub(crate) async fn lacking_beside(
    context: &Context,
    cluster: &RemoteCluster,
    other: &str,
) -> Result<Vec<String>> {
    decode(
        &send(
            cluster,
            &RemoteRequest::LackingBeside(other.to_owned()),
            String::new(),
            context.remaining(),
        )
        .await?,
    )
}

async fn send(
    cluster: &RemoteCluster,
    request: &RemoteRequest,
    user: String,
    limit: Duration,
) -> Result<Bytes> {
    let sent = clock::timeout(
        limit,
        cluster.search(
            wire::AskRequest {
                question: to_bytes(request)?,
                user,
            },
            limit,
        ),
    )
    .await;
    let silent = || Error::Timeout {
        reason: format!(
            "remote cluster [{}] did not answer in time",
            cluster.alias()
        ),
    };
    Ok(sent.ok_or_else(silent)??.answer)
}

/// Handles a request from another cluster, within the roles of its connection.
///
/// # Errors
/// The request cannot be parsed, or it fails.
#[tandem_common::boxed]
pub async fn answer_remote(
    services: &Services,
    context: &Context,
    request: wire::AskRequest,
) -> Result<wire::AskResponse> {
    let user = request.user.as_str();
    let answer = match decode(&request.question)? {
        RemoteRequest::FieldCaps(request) => to_bytes(
            &field_caps::in_cluster(services, context, request.cut(services, context)?).await?,
        )?,
        RemoteRequest::Open(request) => {
            let indices = access::cut(
                &services.access,
                context,
                &[request.kind.action()],
                &request.indices,
            )?;
            to_bytes(
                &open_in_cluster(services, context, OpenRequest { indices, ..request }, user)
                    .await?,
            )?
        }
        RemoteRequest::Forward(
            node,
            request @ (ContextRequest::Run(..) | ContextRequest::Free(..)),
        ) => to_bytes(
            &ask(
                services,
                context,
                &node,
                request.of_caller(services, context, user),
                context.remaining(),
            )
            .await?,
        )?,
        RemoteRequest::ResolveIndex(indices) => {
            to_bytes(&resolve_index::in_cluster(services, context, &indices)?)?
        }
        RemoteRequest::LackingBeside(other) => {
            to_bytes(&remote_search::lacking_beside(services, context, &other))?
        }
        RemoteRequest::FeatureLevel => to_bytes(&services.cluster.state().feature_level)?,
        RemoteRequest::Forward(..) => {
            return Err(Error::Forbidden {
                reason: "the request is not allowed for another cluster".to_owned(),
            });
        }
    };
    Ok(wire::AskResponse { answer })
}
