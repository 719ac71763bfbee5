//! The status of a group, from its members, its consistent points and its leader election.

use crate::election::LeadStatus;
use crate::group::progress::{age, progress};
use crate::group::{GroupProgress, get, leader_takes_part};
use crate::group::{delay, synchronous};
use crate::observe::readiness;
use crate::observe::stream;
use std::sync::Arc;
use tandem_api::protection::GroupProtection;
use tandem_api::replication::ReplicationState;
use tandem_common::{Context, Error, Result};
use tandem_following::CcrServices;
use tandem_following::sections::DelayStatus;
use tandem_following::status::{ReplicationStatus, of_each};
use tandem_protection::activity::Progress;
use tandem_protection::assess;
use tandem_state::ClusterState;
use tandem_state::groups::{Group, IndexPosition};

/// The status of a group.
pub struct GroupStatus {
    /// The group.
    pub group: Arc<Group>,
    /// What it is doing in this cluster.
    pub status: ReplicationState,
    /// `tandem.protection`.
    pub protection: GroupProtection,
    /// The members by name.
    pub indices: Vec<(String, ReplicationStatus)>,
    /// The age of the common checkpoint, and what holds it back.
    pub progress: GroupProgress,
    /// The indices that the group has retired in this cluster.
    pub retired: Vec<tandem_following::retired::RetiredIndex>,
    /// See [`tandem_state::overrides::suspects`].
    pub suspect_overrides: Vec<(String, Vec<String>)>,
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
        members = services
            .cluster
            .state()
            .followers_of(&group)
            .into_iter()
            .map(|(name, _)| name.clone())
            .collect();
    }

    let (indices, mut all, mut seen, delay) = tokio::join!(
        of_each(services, context, members),
        progress(services),
        readiness::observe_peer(services, context, &group),
        delay::status(services, context, &group),
    );

    let indices = indices?;
    let mut progress = all.remove(name).unwrap_or_default();
    progress.age = age(&group, Some(&progress));
    progress
        .not_followed
        .retain(|follower, _| !indices.iter().any(|(member, _)| member == follower));
    progress
        .not_followed
        .extend(blocked_successors(&services.cluster.state(), &group));
    progress.not_followed.extend(
        group
            .follow_errors()
            .iter()
            .map(|(name, reason)| (name.clone(), Error::illegal_argument(reason.clone()))),
    );
    progress.not_followed.extend(
        indices
            .iter()
            .filter_map(|(name, index)| Some((name.clone(), unplaced_primary(index)?))),
    );

    let retired = tandem_following::retired::list(services, context, Some(name)).await;
    let awaits_point = group.points.common.is_none() && leader_takes_part(services, &group);
    let task = if !progress.not_followed.is_empty() {
        Progress::Stuck
    } else if awaits_point || !group.replacements.is_empty() {
        Progress::Starting
    } else {
        Progress::Steady
    };

    seen.streams = indices
        .iter()
        .map(|(name, status)| (name.clone(), stream::from_status(status)))
        .collect();
    let assessment = assess(&services.cluster.state(), &group, &seen);
    let status = assessment.activity(&group, task);
    let protection = assessment.summary();
    let suspect_overrides = tandem_state::overrides::suspects(&services.cluster.state(), &group);
    Ok(GroupStatus {
        suspect_overrides,
        group,
        status,
        protection,
        indices,
        progress,
        retired,
        synchronous: assessment.sync,
        delay,
        lead: assessment.election,
    })
}

fn unplaced_primary(index: &ReplicationStatus) -> Option<Error> {
    let primary = index
        .details
        .as_ref()?
        .unplaced
        .iter()
        .find(|copy| copy.primary)?;
    Some(Error::UnavailableShards {
        reason: primary.to_string(),
    })
}

/// Returns the indices that were recreated on the leader, and whose names are still used by the
/// followers of the deleted ones. Pure.
fn blocked_successors(state: &ClusterState, group: &Group) -> Vec<(String, Error)> {
    let blocked = |position: &Arc<IndexPosition>| {
        let name = group.rule.follower_of(&position.name)?;
        state
            .replications
            .get(&name)
            .filter(|entry| group.has_lost(&entry.leader_uuid))?;
        let reason = format!(
            "index [{name}] follows an index that was deleted and made anew; _resume it with [force_resume] to take over the new one"
        );
        Some((name, Error::illegal_argument(reason)))
    };
    group
        .points
        .newest()
        .into_iter()
        .flat_map(|point| point.indices.values())
        .filter_map(blocked)
        .collect()
}
