//! What an operation needs before it waits for followers: the indices of their leader, and that
//! none is halted.

use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, Result};
use tandem_following::{CcrServices, roles};
use tandem_protection::observations::other_cluster;
use tandem_proto::history::{WatchIndicesRequest, WatchIndicesResponse, WatchedIndex};
use tandem_state::groups::{Group, Peer};
use tandem_state::{ClusterState, ReplicationEntry, ReplicationState, UseRoles};

/// The timeout for listing the leader's indices for an operation.
const LIST_LIMIT: Duration = Duration::from_secs(10);

/// Refuses a follower that will not catch up by itself.
pub(crate) fn refuse_halted_index(name: &str, entry: &ReplicationEntry) -> Result<()> {
    let what = match entry.plugin_state() {
        ReplicationState::Running => return Ok(()),
        ReplicationState::Paused => "is paused",
        ReplicationState::Failed => "has failed",
    };
    Err(Error::illegal_argument(format!(
        "[{name}] {what}: {}; resume it first",
        entry.reason
    )))
}

/// Refuses a group that will not catch up by itself.
pub(crate) fn refuse_halted(state: &ClusterState, group: &Group) -> Result<()> {
    if group.is_paused() {
        return Err(Error::illegal_argument(format!(
            "{} is paused: {}; resume it first",
            named_group(&group.name),
            group.reason
        )));
    }
    refuse_lost_history(state, group)
}

/// Refuses a group with a member that has what its leader has lost. A person decides which of the
/// two goes on.
pub(crate) fn refuse_lost_history(state: &ClusterState, group: &Group) -> Result<()> {
    let lost = state
        .followers_of(group)
        .into_iter()
        .find(|(_, entry)| entry.has_lost_history());
    lost.map_or(Ok(()), |(name, entry)| refuse_halted_index(name, entry))
}

/// Returns the cluster that a connection reaches, and its current indices. The leader checks the
/// user of `context` too.
pub(super) async fn list(
    services: &CcrServices,
    context: &Context,
    alias: &str,
    use_roles: Option<&UseRoles>,
    limit: Duration,
) -> Result<(Peer, WatchIndicesResponse)> {
    let role = roles::leader_role(use_roles);
    let user = roles::user_of(context)?;
    let request = WatchIndicesRequest {
        current: true,
        role,
        user,
        ..WatchIndicesRequest::default()
    };
    // Only a call reveals that an idle connection is broken.
    let attempts = async {
        let source = services.source(alias);
        match source.list(services, alias, request.clone(), limit).await {
            Err(Error::ConnectTransport { .. }) => {
                source.list(services, alias, request, limit).await
            }
            outcome => outcome,
        }
    };
    let response = clock::timeout(limit, attempts).await.unwrap_or_else(|| {
        Err(Error::unreachable(format!(
            "[{alias}] does not answer in time"
        )))
    })?;
    Ok((
        Peer {
            uuid: response.cluster_uuid.clone(),
            name: response.cluster_name.clone(),
        },
        response,
    ))
}

/// Returns the current indices of the cluster `peer`.
///
/// # Errors
/// It does not answer or refuses, or the connection reaches another cluster.
#[tandem_common::boxed]
pub(crate) async fn list_leader(
    services: &CcrServices,
    context: &Context,
    to: (&str, &Peer),
    use_roles: Option<&UseRoles>,
) -> Result<Vec<WatchedIndex>> {
    let (reached, listed) = list(services, context, to.0, use_roles, LIST_LIMIT).await?;
    if reached.uuid == to.1.uuid {
        Ok(listed.indices)
    } else {
        Err(other_cluster(to.0, &reached))
    }
}
