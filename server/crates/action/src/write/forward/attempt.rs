//! One attempt to write the items of a shard at their destination.

use super::destination::{self, Destination, Target};
use super::guarded;
use crate::write::shard_bulk::{Outcome, ShardBulk};
use crate::write::{refresh, route, wire};
use crate::{RefreshPolicy, Services};
use bytes::Bytes;
use std::sync::Arc;
use tandem_cluster::transport::RemoteCluster;
use tandem_common::env::clock;
use tandem_common::json::to_bytes;
use tandem_common::{Context, Error, Result, Subject};
use tandem_proto::region as message;
use tandem_security::forwarded;
use tandem_state::ClusterState;

/// The outcome of an attempt.
pub(super) struct Attempt {
    /// One for each item, in any order.
    pub(super) outcomes: Vec<Outcome>,
    /// False if it is certain that nothing reached a primary.
    pub(super) was_sent: bool,
}

impl Attempt {
    fn failed(bulk: &ShardBulk, error: &Error, was_sent: bool) -> Self {
        Self {
            outcomes: bulk
                .items
                .iter()
                .map(|(position, _)| (*position, Err(error.clone())))
                .collect(),
            was_sent,
        }
    }
}

/// Writes the items at `destination`. `path` lists the clusters that have already forwarded them.
/// `at_arrival` is the state before the first attempt.
pub(super) async fn make(
    services: &Services,
    context: &Context,
    at_arrival: &ClusterState,
    destination: &Destination,
    bulk: ShardBulk,
    wait_for: Option<&str>,
    path: &[String],
) -> Attempt {
    let target = match destination {
        Destination::Here => {
            return Attempt {
                outcomes: route::execute(services, context, bulk, wait_for).await,
                was_sent: true,
            };
        }
        Destination::Refused(error) => return Attempt::failed(&bulk, error, false),
        Destination::Leader(target) => target,
    };

    // After the switch of an online reindex, only the leader's answer tells whether the write came
    // before it.
    let is_switched = |state: &ClusterState| {
        state.is_altered(&bulk.index.uuid) && state.replications.contains_key(&bulk.index.name)
    };
    let is_same = |state: &ClusterState| {
        Destination::of(state, &bulk.index, bulk.shard) == *destination || is_switched(state)
    };
    let changed = || Error::UnavailableShards {
        reason: format!("the leader of [{}] is changing", bulk.index.name),
    };
    let ready = match request_of(services, context, at_arrival, target, &bulk, wait_for, path) {
        Ok(request) => {
            let connecting = services.cluster.while_holds(
                connect(services, context, &target.alias),
                is_same,
                changed,
            );
            let connected = guarded(services, context, &bulk.index.name, connecting).await;
            connected
                .unwrap_or_else(|why| Err(not_sent(&target.alias, why)))
                .map(|to| (to, request))
        }
        Err(error) => Err(error),
    };
    let (remote, request) = match ready {
        Ok(ready) => ready,
        Err(error) => return Attempt::failed(&bulk, &error, false),
    };

    // A call to a lost leader may hang, so it is aborted as soon as the index is promoted. No other
    // change ends it: after a block or a pause, only the leader's answer tells whether the write
    // was applied.
    let has_same_leader =
        |state: &ClusterState| target.is_followed(state, &bulk.index) || is_switched(state);
    let abandoned = || unanswered(&target.alias, &changed());
    let sending = services.cluster.while_holds(
        send(context, &remote, &bulk, request),
        has_same_leader,
        abandoned,
    );
    let given_up = |why| Error::UnavailableShards {
        reason: format!(
            "the write was forwarded to [{}] and may have been applied, but {why}",
            target.alias
        ),
    };
    match guarded(services, context, &bulk.index.name, sending)
        .await
        .unwrap_or_else(|why| Err(given_up(why)))
    {
        Ok(outcomes) => {
            refresh_local_copies(services, context, target, &bulk, &outcomes).await;
            Attempt {
                outcomes,
                was_sent: true,
            }
        }
        Err(error) => Attempt::failed(&bulk, &error, true),
    }
}

pub(super) fn request_of(
    services: &Services,
    context: &Context,
    at_arrival: &ClusterState,
    target: &Target,
    bulk: &ShardBulk,
    wait_for: Option<&str>,
    path: &[String],
) -> Result<message::ForwardRequest> {
    if target.is_delayed && bulk.refresh != RefreshPolicy::None {
        let index = &bulk.index.name;
        return Err(Error::illegal_argument(format!(
            "[refresh] cannot be used with a write to [{index}], which is a delayed follower"
        )));
    }

    let path = destination::extended(
        path,
        &services.cluster.state().cluster_uuid,
        &target.cluster,
    )?;
    let mut write = wire::bulk_to_wire(context, bulk, wait_for)?;
    write.index_uuid = target.uuid.to_string();
    let user = user_for(services, context, at_arrival, &target.cluster)?;
    Ok(message::ForwardRequest {
        index: target.index.clone(),
        write: Some(write),
        path,
        promotions: target.promotions,
        by_query: String::new(),
        user,
    })
}

/// Returns the user of a write for the cluster with the UUID `leader`; nothing unless the two
/// clusters share their users.
pub(super) fn user_for(
    services: &Services,
    context: &Context,
    at_arrival: &ClusterState,
    leader: &str,
) -> Result<Bytes> {
    match &context.subject {
        Subject::User(user)
            if at_arrival
                .standby_group()
                .is_some_and(|group| group.peer.uuid == leader) =>
        {
            to_bytes(&forwarded::with_digest(&services.access, at_arrival, user))
        }
        _ => Ok(Bytes::new()),
    }
}

/// Returns the remote cluster once a connection to it is open. Connecting first distinguishes a
/// write that was never sent from one that may have been.
pub(super) async fn connect(
    services: &Services,
    context: &Context,
    alias: &str,
) -> Result<Arc<RemoteCluster>> {
    let remote = services.remotes.get(&services.cluster.state(), alias)?;
    let why = match clock::timeout(context.remaining(), remote.calls()).await {
        Some(Ok(_)) => return Ok(remote),
        Some(Err(error)) if error.status() == 403 => return Err(error),
        Some(Err(error)) => error.to_string(),
        None => "it does not answer".to_owned(),
    };
    Err(not_sent(alias, &why))
}

pub(super) fn not_sent(alias: &str, why: &str) -> Error {
    Error::UnavailableShards {
        reason: format!(
            "the leader cluster [{alias}] cannot be reached, and nothing was written: {why}"
        ),
    }
}

pub(super) async fn send(
    context: &Context,
    remote: &RemoteCluster,
    bulk: &ShardBulk,
    mut request: message::ForwardRequest,
) -> Result<Vec<Outcome>> {
    let mut response = call(context, remote, request.clone()).await?;
    if response.write.is_none() {
        // The leader has written nothing, because its group has had more promotions than the
        // request names. Repeat with that count.
        request.promotions = response.promotions;
        response = call(context, remote, request).await?;
    }

    let promoted = || Error::UnavailableShards {
        reason: format!("the leader of [{}] is changing", bulk.index.name),
    };
    route::outcomes_of(context, bulk, response.write.ok_or_else(promoted)?)
}

/// Makes one call. A failure of the connection becomes a 504, since the request may have arrived.
pub(super) async fn call(
    context: &Context,
    remote: &RemoteCluster,
    request: message::ForwardRequest,
) -> Result<message::ForwardResponse> {
    let outcome = remote.forward(request, context.remaining()).await;
    outcome.map_err(|error| {
        if error.is_unreachable_or_timeout() {
            unanswered(remote.alias(), &error)
        } else {
            error
        }
    })
}

fn unanswered(alias: &str, why: &Error) -> Error {
    Error::Timeout {
        reason: format!(
            "the write was forwarded to [{alias}] and may have been applied, but no answer came: {why}"
        ),
    }
}

/// Applies the `refresh` policy to the copies in this cluster. The writes are durable even if that
/// fails.
async fn refresh_local_copies(
    services: &Services,
    context: &Context,
    target: &Target,
    bulk: &ShardBulk,
    outcomes: &[Outcome],
) {
    let written = outcomes
        .iter()
        .filter_map(|(_, outcome)| outcome.as_ref().ok());
    let Some(highest) = written.map(|response| response.seq_no).max() else {
        return;
    };
    if bulk.refresh == RefreshPolicy::None {
        return;
    }

    let refreshing = refresh::on_follower(
        services,
        context,
        &bulk.index,
        bulk.shard,
        highest,
        bulk.refresh,
    );
    let altered = || Error::ShardNotReady {
        reason: format!("[{}] was altered", bulk.index.name),
    };
    let refreshing = services.cluster.while_holds(
        refreshing,
        |state| !state.is_altered(&bulk.index.uuid),
        altered,
    );
    let is_shown = target.is_running
        && matches!(
            guarded(services, context, &bulk.index.name, refreshing).await,
            Ok(Ok(_))
        );
    if !is_shown {
        context.warnings.extend([format!(
            "[{}] was written on its leader, and is not searchable in this cluster yet",
            bulk.index.name
        )]);
    }
}
