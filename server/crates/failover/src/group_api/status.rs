//! The status of a group, from its members, its moments and its lead.

use crate::groups::progress::{age, progress};
use crate::groups::{GroupProgress, get, leader_takes_part};
use crate::lead::{self, LeadStatus};
use crate::{delay, synchronous};
use std::sync::Arc;
use tandem_common::{Context, Error, Result};
use tandem_following::CcrServices;
use tandem_following::sections::DelayStatus;
use tandem_following::status::{FollowerState, ReplicationStatus, of_each};
use tandem_state::ClusterState;
use tandem_state::groups::{Group, IndexPosition};

/// What a group is doing in this cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupState {
    /// This cluster leads the group.
    Leading,
    /// The group is paused.
    Paused,
    /// A member is paused, has failed, could not be started, or has a primary that no node can take.
    Degraded,
    /// A member is being copied, or the group has no common checkpoint yet.
    Bootstrapping,
    /// All members follow.
    Syncing,
}

impl GroupState {
    /// Returns the name of the state in responses.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Leading => "LEADING",
            Self::Paused => "PAUSED",
            Self::Degraded => "DEGRADED",
            Self::Bootstrapping => "BOOTSTRAPPING",
            Self::Syncing => "SYNCING",
        }
    }
}

/// The status of a group.
pub struct GroupStatus {
    /// The group.
    pub group: Arc<Group>,
    /// The worst state of its components.
    pub status: GroupState,
    /// The members by name.
    pub indices: Vec<(String, ReplicationStatus)>,
    /// The age of the common checkpoint, and what holds it back.
    pub progress: GroupProgress,
    /// The indices that the group has retired in this cluster.
    pub retired: Vec<tandem_following::retired::RetiredIndex>,
    /// `tandem.synchronous`.
    pub synchronous: Option<synchronous::GroupSynchronous>,
    /// `tandem.delay`.
    pub delay: Option<DelayStatus>,
    /// `tandem.lead`.
    pub lead: Option<LeadStatus>,
}

/// Returns the status of a group, on either side.
///
/// # Errors
/// As [`get`].
#[tandem_common::boxed]
pub async fn status(services: &CcrServices, context: &Context, name: &str) -> Result<GroupStatus> {
    let (group, mut members) = get(services, context, name)?;
    if group.is_followed() {
        // A failed start has an entry and no index.
        members = services.cluster.state().followers_of(&group).into_iter().map(|(name, _)| name.clone()).collect();
    }
    let (indices, mut all, synchronous, delay, lead) = tokio::join!(
        of_each(services, context, members),
        progress(services),
        synchronous::group_status(services, context, &group),
        delay::status(services, context, &group),
        lead::status(services, context, name)
    );
    let (indices, mut progress) = (indices?, all.remove(name).unwrap_or_default());
    progress.age = age(&group, Some(&progress));
    progress.not_followed.retain(|follower, _| !indices.iter().any(|(member, _)| member == follower));
    progress.not_followed.extend(blocked_successors(&services.cluster.state(), &group));
    progress
        .not_followed
        .extend(group.follow_errors().iter().map(|(name, reason)| (name.clone(), Error::illegal_argument(reason.clone()))));
    progress.not_followed.extend(indices.iter().filter_map(|(name, index)| Some((name.clone(), unplaced_primary(index)?))));
    let retired = tandem_following::retired::list(services, context, Some(name)).await;
    let awaits_moment = group.moments.common.is_none() && leader_takes_part(services, &group);
    let status = summary(&group, &indices, &progress, awaits_moment);
    Ok(GroupStatus { group, status, indices, progress, retired, synchronous, delay, lead })
}

fn unplaced_primary(index: &ReplicationStatus) -> Option<Error> {
    let primary = index.details.as_ref()?.unplaced.iter().find(|copy| copy.primary)?;
    Some(Error::UnavailableShards { reason: primary.to_string() })
}

/// Returns the indices that were recreated on the leader, and whose names are still used by the followers of the deleted ones. Pure.
fn blocked_successors(state: &ClusterState, group: &Group) -> Vec<(String, Error)> {
    let blocked = |position: &Arc<IndexPosition>| {
        let name = group.rule.follower_of(&position.name)?;
        state.replications.get(&name).filter(|entry| group.has_lost(&entry.leader_uuid))?;
        let reason = format!(
            "index [{name}] follows an index that was deleted and made anew; _resume it with [force_resume] to take over the new one"
        );
        Some((name, Error::illegal_argument(reason)))
    };
    group.moments.newest().into_iter().flat_map(|moment| moment.indices.values()).filter_map(blocked).collect()
}

/// Returns the overall state of a group, which is the worst state of its components. Pure.
fn summary(group: &Group, indices: &[(String, ReplicationStatus)], progress: &GroupProgress, awaits_moment: bool) -> GroupState {
    let any = |wanted: &[FollowerState]| indices.iter().any(|(_, index)| wanted.contains(&index.status));
    let mut deltas = indices.iter().filter_map(|(_, index)| index.details.as_ref()).flat_map(|index| index.deltas.values());
    let is_resyncing = deltas.any(|delta| delta.wanted().is_some());
    if !group.is_followed() {
        GroupState::Leading
    } else if group.is_paused() {
        GroupState::Paused
    } else if any(&[FollowerState::Paused, FollowerState::Failed]) || !progress.not_followed.is_empty() {
        GroupState::Degraded
    } else if any(&[FollowerState::Bootstrapping, FollowerState::Running])
        || is_resyncing
        || awaits_moment
        || !group.replacements.is_empty()
    {
        GroupState::Bootstrapping
    } else {
        GroupState::Syncing
    }
}
