//! Replication groups: indices that are followed, paused, verified and promoted as one, and their
//! consistent points.
//!
//! The follower's cluster manager runs one task per group (`point_task`), which asks the leader for
//! a consistent point once a second and advances the common checkpoint. Any node of the leader
//! serves the request (`serve`): it briefly freezes the global checkpoints of all primaries
//! (`take`), or passes on a consistent point from its own leader. A second task takes the leader's
//! `metadata`, new indices included.

pub(crate) mod activity;
pub(crate) mod alone_after;
mod common;
pub mod delay;
mod drain;
pub mod force_merge;
pub(crate) mod late_writes;
pub(crate) mod leader_calls;
pub(crate) mod metadata;
pub(crate) mod node_condition;
mod point_task;
pub(crate) mod progress;
pub mod promote;
pub(crate) mod reconnect;
mod rejoin;
pub mod requests;
mod serve;
pub mod standby;
pub mod synchronous;
mod take;
mod verbs;

pub use alone_after::set_alone_after;
pub use metadata::answer_watch_group;
pub(crate) use metadata::removals;
pub use progress::{GroupProgress, point_ages};
pub(crate) use promote::open;
pub use promote::{GroupPromotion, PromotedGroup};
pub(crate) use rejoin::{follow_again, try_following};
pub use serve::answer_take_point;
pub(crate) use take::checkpoints;
pub use verbs::{pause, resume, verifiable_members};

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_action::admin;
use tandem_common::{Context, Result};
use tandem_following::{CcrServices, roles};
use tandem_state::ClusterState;
use tandem_state::alter::final_name;
use tandem_state::command::Command;
use tandem_state::command::groups::GroupCommand;
use tandem_state::groups::Group;

/// The permission to change how an index is replicated.
pub(crate) const UPDATE: &str = "indices:admin/plugins/replication/index/update";

/// What this node keeps in memory about replication groups.
#[derive(Default)]
pub struct GroupMemory {
    /// The holds on this node's primaries.
    holds: take::Holds,
    /// The observations of each group's task, by group. Only the cluster manager runs these tasks.
    watched: Mutex<BTreeMap<String, point_task::Watched>>,
}

/// Starts the background tasks.
pub fn start(services: &CcrServices) {
    point_task::start(services);
}

/// Whether the leader of a group serves its consistent points and its metadata. Otherwise the
/// group's rule starts the members.
pub(crate) fn leader_takes_part(services: &CcrServices, group: &Group) -> bool {
    services
        .source(&group.rule.leader_alias)
        .takes_part_in_groups()
}

/// Returns the groups whose patterns the caller may ask about, by name, each with the names of its
/// members.
pub fn list(services: &CcrServices, context: &Context) -> Vec<(Arc<Group>, Vec<String>)> {
    let state = services.cluster.state();
    let is_shown = roles::shown(services, context);
    let with_members = |group: &Arc<Group>| {
        let members = state
            .members_of(group)
            .into_iter()
            .map(|index| index.name.clone());
        (
            Arc::clone(group),
            members.filter(|name| is_shown(name)).collect(),
        )
    };
    state
        .groups
        .values()
        .filter(|group| is_shown(&group.local_pattern()))
        .map(with_members)
        .collect()
}

/// Returns a group and the names of its members.
///
/// # Errors
/// The group is unknown, or the caller lacks the permission of its request on the group's pattern.
pub fn get(
    services: &CcrServices,
    context: &Context,
    name: &str,
) -> Result<(Arc<Group>, Vec<String>)> {
    let state = services.cluster.state();
    let group = state.group(name)?;
    require_whole(services, context, &state, group, context.action.0)?;
    Ok((
        Arc::clone(group),
        state
            .members_of(group)
            .into_iter()
            .map(|index| index.name.clone())
            .collect(),
    ))
}

/// Requires the user's permission on the group's pattern, which covers all its current and future
/// indices.
pub(crate) fn require_whole(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    group: &Group,
    action: &str,
) -> Result<()> {
    let members = state
        .members_of(group)
        .into_iter()
        .map(|index| final_name(index.wanted_name()).to_owned());
    let names: Vec<String> = std::iter::once(group.local_pattern())
        .chain(members)
        .collect();
    roles::require_each(services, context, action, &names)
}

/// Commits a command.
pub(crate) async fn submit(
    services: &CcrServices,
    context: &Context,
    command: GroupCommand,
) -> Result<Arc<ClusterState>> {
    services
        .cluster
        .submit(context, Command::Group(Box::new(command)))
        .await
}

/// As [`submit`], but waits until every node has applied the command, so that the next write obeys
/// it wherever it arrives.
pub(crate) async fn publish(
    services: &CcrServices,
    context: &Context,
    command: GroupCommand,
) -> Result<()> {
    admin::publish::publish(services, context, Command::Group(Box::new(command))).await?;
    Ok(())
}
