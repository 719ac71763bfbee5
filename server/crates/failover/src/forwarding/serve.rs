//! Serves `Region.Relay`.
//!
//! The caller has authenticated the user, and is trusted to name it. The request then passes this
//! cluster's own checks as that user, with its document and field rules and as the owner of its
//! scrolls. So it can do what it could at this cluster's address, and no more.

use super::calls::{Call, Reply};
use super::catch_up::CatchUp;
use super::{Kind, Purpose, Request, Response, Role};
use futures::future::BoxFuture;
use std::sync::Arc;
use tandem_common::json::to_bytes;
use tandem_common::security::User;
use tandem_common::settings::catalogue::ALLOWED_REQUEST_FORWARDERS;
use tandem_common::wording::named_group;
use tandem_common::{Action, Context, Error, Result, Subject, pattern};
use tandem_following::CcrServices;
use tandem_proto::region as wire;
use tandem_security::{access, forwarded};
use tandem_state::ClusterState;
use tandem_state::groups::{Group, Peer};

/// The permission of a connection to forward requests for its users.
pub const ACTION: Action = Action("cluster:admin/plugins/replication/forward_requests");

/// The REST API of this node.
pub trait Handler: Sync {
    /// Runs a request here, as its user.
    ///
    /// # Errors
    /// The error of the request; it is of no kind that is forwarded.
    fn run(&self, request: Request) -> BoxFuture<'_, Result<Response>>;
}

/// Serves a call of the other cluster.
///
/// # Errors
/// The call is meant for another cluster, or the caller may not make it. Nothing was done then. The
/// errors of a request are in the reply.
#[tandem_common::boxed]
pub async fn answer<H: Handler>(
    services: &CcrServices,
    context: &Context,
    handler: &H,
    message: wire::RelayRequest,
) -> Result<wire::RelayResponse> {
    let state = services.cluster.state();
    let group = shared_group(&state, context, &message.cluster_uuid)?;
    let call = serde_json::from_slice::<Call>(&message.call)
        .map_err(|_| Error::illegal_argument("a forwarded request cannot be read"))?;
    let (purpose, request) = match call {
        Call::Run(purpose, request) => (purpose, *request),
        Call::CatchUp(wanted) => {
            return wanted
                .reach(services, &group.name)
                .await
                .and_then(|()| encode(&Reply::CaughtUp));
        }
    };

    require_forwarder(services, context, &state, &group.peer)?;
    if purpose.kind != Kind::Context && Role::of(services, context, group) != Role::Leads {
        return encode(&Reply::NotLeading);
    }
    refuse_outside(&state, group, &purpose)?;

    let user = match request
        .user
        .as_deref()
        .map(|user| forwarded::admit(&services.access, context, user))
        .transpose()
    {
        Ok(user) => user.map(Arc::new),
        // After an error of the call itself, the standby might answer a read from its own copy.
        Err(error) => return encode(&Reply::Failed(error)),
    };

    let reply = match handler
        .run(Request {
            user,
            body: message.body,
            ..request
        })
        .await
    {
        Ok(response) if response.status < 300 => {
            Reply::Answered(response, CatchUp::after(services, group, &purpose).await)
        }
        Ok(response) => Reply::Answered(response, None),
        Err(error) => Reply::Failed(error),
    };
    encode(&reply)
}

/// Returns the context in which another kind of call is checked as its user, like a forwarded
/// request.
///
/// # Errors
/// The caller may not forward requests, or has an outdated copy of the user.
pub(crate) fn admit_user(
    services: &CcrServices,
    context: &Context,
    user: &User,
) -> Result<Context> {
    let state = services.cluster.state();
    require_forwarder(
        services,
        context,
        &state,
        &shared_group(&state, context, &state.cluster_uuid)?.peer,
    )?;
    Ok(Context {
        subject: Subject::User(Arc::new(forwarded::admit(&services.access, context, user)?)),
        ..context.clone()
    })
}

fn require_forwarder(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    peer: &Peer,
) -> Result<()> {
    require_consent(state, peer)?;
    access::require_cluster(&services.access, context, &[ACTION.0])
}

fn encode(reply: &Reply) -> Result<wire::RelayResponse> {
    let body = if let Reply::Answered(response, _) = reply {
        Some(response.body.clone())
    } else {
        None
    };
    Ok(wire::RelayResponse {
        reply: to_bytes(reply)?,
        body: body.unwrap_or_default(),
    })
}

/// Returns the group with `forward_requests` whose other cluster is the caller.
fn shared_group<'a>(
    state: &'a ClusterState,
    context: &Context,
    meant: &str,
) -> Result<&'a Arc<Group>> {
    let is_caller = |peer: &Peer| matches!(&context.subject, Subject::RemoteCluster { uuid, .. } if *uuid == peer.uuid);
    let group = state
        .relaying_group()
        .filter(|group| meant == state.cluster_uuid && is_caller(&group.peer));
    let here = &state.cluster_name;
    group.ok_or_else(|| Error::Forbidden {
        reason: format!("[FORBIDDEN] cluster [{here}] shares no replication group that has [forward_requests] with its caller"),
    })
}

/// Whether this cluster allows `peer` to forward requests.
pub(super) fn consents_to(state: &ClusterState, Peer { name, uuid }: &Peer) -> bool {
    ALLOWED_REQUEST_FORWARDERS
        .get(state)
        .iter()
        .any(|allowed| pattern::matches(allowed, name) || pattern::matches(allowed, uuid))
}

/// Without the allowlist entry for a standby, the users of the two clusters are no longer the same.
fn require_consent(state: &ClusterState, peer: &Peer) -> Result<()> {
    let Peer { name, uuid } = peer;
    let here = &state.cluster_name;
    if consents_to(state, peer) {
        return state.check_standby_consent(peer);
    }
    Err(Error::Forbidden {
        reason: format!(
            "[FORBIDDEN] cluster [{name}/{uuid}] is not among [{ALLOWED_REQUEST_FORWARDERS}] of cluster [{here}]"
        ),
    })
}

/// Refuses a change that would reach an index which the client could not see at the address that it
/// called.
fn refuse_outside(state: &ClusterState, group: &Group, purpose: &Purpose) -> Result<()> {
    if !purpose.is_change() || purpose.resolve(state, group).1.is_empty() {
        return Ok(());
    }
    let here = &state.cluster_name;
    let name = &group.name;
    Err(Error::illegal_argument(format!(
        "in cluster [{here}], which leads, the request names indices outside {}; send it there",
        named_group(name)
    )))
}
