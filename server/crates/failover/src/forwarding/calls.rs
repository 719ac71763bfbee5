//! The client of `Region.Relay`. Calls and replies are sent as JSON, so their names must not change
//! between releases.

use super::catch_up::CatchUp;
use super::{Purpose, Request, Response};
use crate::peers::{connection_for, forwarded_user, identify};
use bytes::Bytes;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::transport::RemoteCluster;
use tandem_common::env::clock::{self, Instant};
use tandem_common::json::to_bytes;
use tandem_common::{Error, Result};
use tandem_following::CcrServices;
use tandem_proto::region as wire;
use tandem_state::groups::Group;

/// How long the other cluster may take to say that it is there.
const REACH_LIMIT: Duration = Duration::from_millis(1_500);
/// The timeout of a call that the request can do without.
const OPTIONAL_LIMIT: Duration = Duration::from_secs(5);
/// How long no such call is made after one that got no answer.
const SILENCE: Duration = Duration::from_secs(2);

/// What one cluster asks of the other.
#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Call {
    /// Runs a request.
    Run(Purpose, Box<Request>),
    /// Waits until the standby shows what the leader has done.
    CatchUp(CatchUp),
}

/// The answer to a [`Call`].
#[derive(Serialize, Deserialize)]
pub(super) enum Reply {
    /// The request needs the leader, which the called cluster is not. Nothing was done.
    NotLeading,
    /// The error of the request.
    Failed(Error),
    /// The response, and what the caller needs to show the result.
    Answered(Response, Option<CatchUp>),
    /// The standby shows it.
    CaughtUp,
}

/// When an optional call of this node last went unanswered; `None` if the other cluster has
/// answered since.
#[derive(Default)]
struct Unanswered(Mutex<Option<Instant>>);

impl Call {
    pub(super) fn run(services: &CcrServices, purpose: &Purpose, request: &Request) -> Self {
        let user = request
            .user
            .as_deref()
            .map(|user| forwarded_user(services, user));
        Self::Run(
            purpose.clone(),
            Box::new(Request {
                user,
                ..request.clone()
            }),
        )
    }
}

pub(super) async fn connection(
    services: &CcrServices,
    group: &Group,
) -> Result<Arc<RemoteCluster>> {
    connection_for(services, group, REACH_LIMIT).await
}

/// Returns a connection on which the other cluster has just answered. Only a call reveals that an
/// idle connection is broken, and after this one it is certain that nothing was sent.
#[tandem_common::boxed]
pub(super) async fn reach(services: &CcrServices, group: &Group) -> Result<Arc<RemoteCluster>> {
    let remote = connection(services, group).await?;
    identify(services, &remote, REACH_LIMIT).await?;
    Ok(remote)
}

/// Makes one call, which is never repeated.
#[tandem_common::boxed]
pub(super) async fn send(
    remote: &RemoteCluster,
    group: &Group,
    call: Call,
    limit: Duration,
) -> Result<Reply> {
    let body = match &call {
        Call::Run(_, request) => request.body.clone(),
        Call::CatchUp(_) => Bytes::new(),
    };
    let message = wire::RelayRequest {
        cluster_uuid: group.peer.uuid.clone(),
        call: to_bytes(&call)?,
        body,
    };
    let message = remote.relay(message, limit).await?;
    let unreadable = |_| {
        Error::internal(format!(
            "the reply of cluster [{}] cannot be read",
            group.peer.name
        ))
    };
    let mut reply: Reply = serde_json::from_slice(&message.reply).map_err(unreadable)?;
    if let Reply::Answered(response, _) = &mut reply {
        response.body = message.body;
    }
    Ok(reply)
}

/// Makes a call that the request can do without. While the other cluster is away, only one request
/// in a while waits for it.
#[tandem_common::boxed]
pub(super) async fn send_if_there(
    services: &CcrServices,
    group: &Group,
    call: Call,
) -> Result<Reply> {
    let set_unanswered = |at: Option<Instant>| *services.memory::<Unanswered>().0.lock() = at;
    let last = *services.memory::<Unanswered>().0.lock();
    let remote = match last {
        None => connection(services, group).await,
        Some(at) if clock::now() < at + SILENCE => {
            return Err(Error::unreachable(format!(
                "cluster [{}] does not answer",
                group.peer.name
            )));
        }
        Some(_) => {
            set_unanswered(Some(clock::now()));
            reach(services, group)
                .await
                .inspect(|_| set_unanswered(None))
        }
    };

    let outcome = match remote {
        Ok(remote) => send(&remote, group, call, OPTIONAL_LIMIT).await,
        Err(error) => Err(error),
    };

    if outcome
        .as_ref()
        .is_err_and(Error::is_unreachable_or_timeout)
    {
        set_unanswered(Some(clock::now()));
    }
    outcome
}
