//! The definitions and the status of groups, as far as the caller may see them.

use super::requests::GetProgress;
use super::{require_whole, take};
use crate::lead::{self, LeadStatus};
use crate::sections::DelayStatus;
use crate::status::{FollowerState, ReplicationStatus, of_each};
use crate::{CcrServices, delay, roles, synchronous};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::ask::ask;
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result};
use tandem_state::ClusterState;
use tandem_state::groups::{Group, IndexPosition};

/// The timeout for asking the cluster manager. Without its response, ages are computed from the timestamps of the moments.
const ASK_LIMIT: Duration = Duration::from_secs(1);

/// The progress of a followed group, as the cluster manager has observed it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct GroupProgress {
    /// How long ago the leader was last known to be at the common checkpoint. It stays small while the leader is idle.
    pub age: Option<Duration>,
    /// The leader indices that hold the common checkpoint back.
    pub waiting_for: Vec<String>,
    /// Why the last moment was not taken, and when, in epoch milliseconds.
    pub failure: Option<(Error, i64)>,
    /// The follower indices that could not be started, each with the error.
    pub not_followed: BTreeMap<String, Error>,
    /// The last time at which the leader was known to be at the newest moment, in epoch milliseconds of its clock, and how long ago that is.
    pub heard: Option<(i64, Duration)>,
}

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
    pub retired: Vec<crate::retired::RetiredIndex>,
    /// `tandem.synchronous`.
    pub synchronous: Option<synchronous::GroupSynchronous>,
    /// `tandem.delay`.
    pub delay: Option<DelayStatus>,
    /// `tandem.lead`.
    pub lead: Option<LeadStatus>,
}

/// Returns the groups whose patterns the caller may ask about, by name, each with the names of its members.
pub fn list(services: &CcrServices, context: &Context) -> Vec<(Arc<Group>, Vec<String>)> {
    let (state, is_shown) = (services.cluster.state(), roles::shown(services, context));
    let with_members = |group: &Arc<Group>| {
        let members = state.members_of(group).into_iter().map(|index| index.name.clone());
        (Arc::clone(group), members.filter(|name| is_shown(name)).collect())
    };
    state.groups.values().filter(|group| is_shown(&group.local_pattern())).map(with_members).collect()
}

/// Returns a group and the names of its members.
///
/// # Errors
/// The group is unknown, or the caller lacks the permission of its request on the group's pattern.
pub fn get(services: &CcrServices, context: &Context, name: &str) -> Result<(Arc<Group>, Vec<String>)> {
    let state = services.cluster.state();
    let group = state.group(name)?;
    require_whole(services, context, &state, group, context.action.0)?;
    Ok((Arc::clone(group), state.members_of(group).into_iter().map(|index| index.name.clone()).collect()))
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
    progress.not_followed.extend(group.unfollowed.iter().map(|(name, reason)| (name.clone(), Error::illegal_argument(reason.clone()))));
    progress.not_followed.extend(indices.iter().filter_map(|(name, index)| Some((name.clone(), unplaced_primary(index)?))));
    let retired = crate::retired::list(services, context, Some(name)).await;
    let awaits_moment = group.moments.common.is_none() && super::leader_takes_part(services, &group);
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
        state.replications.get(&name).filter(|entry| group.deleted.contains(&entry.leader_uuid))?;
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
    let is_resyncing = indices
        .iter()
        .filter_map(|(_, index)| index.details.as_ref())
        .any(|index| index.deltas.values().any(|delta| delta.wanted().is_some()));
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

/// Returns the age of the common checkpoint of each followed group that has one and that the caller may see.
#[tandem_common::boxed]
pub async fn moment_ages(services: &CcrServices, context: &Context) -> Vec<(String, Duration)> {
    let groups = list(services, context);
    let all = progress(services).await;
    groups.iter().filter_map(|(group, _)| Some((group.name.clone(), age(group, all.get(&group.name))?))).collect()
}

/// Returns the age in milliseconds of a followed group's moment with the timestamp `at_millis`.
pub(super) async fn age_millis(services: &CcrServices, name: &str, at_millis: i64) -> u64 {
    let seen = progress(services).await.remove(name).and_then(|progress| progress.age);
    let is_common = services
        .cluster
        .state()
        .groups
        .get(name)
        .and_then(|group| group.moments.common())
        .is_some_and(|common| common.at_millis == at_millis);
    u64::try_from(seen.filter(|_| is_common).unwrap_or_else(|| since(at_millis)).as_millis()).unwrap_or(u64::MAX)
}

fn age(group: &Group, progress: Option<&GroupProgress>) -> Option<Duration> {
    let common = group.moments.common()?;
    Some(progress.and_then(|progress| progress.age).unwrap_or_else(|| since(common.at_millis)))
}

fn since(at_millis: i64) -> Duration {
    Duration::from_millis(u64::try_from(clock::wall_millis().saturating_sub(at_millis)).unwrap_or(0))
}

/// Asks the cluster manager for the progress of the followed groups.
pub(crate) async fn progress(services: &CcrServices) -> BTreeMap<String, GroupProgress> {
    let follows_any = services.cluster.state().groups.values().any(|group| group.is_followed());
    let Some(manager) = services.cluster.manager().filter(|_| follows_any) else { return BTreeMap::new() };
    ask(services, &take::context(), &manager.id, GetProgress, ASK_LIMIT).await.unwrap_or_default()
}
