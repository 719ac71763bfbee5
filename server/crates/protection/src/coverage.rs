//! Which indices a group covers. Its pattern also matches some that it leaves out: hidden ones, and
//! those that begin with a dot.

use crate::findings::named;
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_proto::history::WatchedIndex;
use tandem_state::ClusterState;
use tandem_state::groups::{Group, HELD_PREFIX};
use tandem_state::streams::split_backing_name;

/// Names the left-out ones among the leader's indices, if there are any.
pub fn in_leader(
    state: &ClusterState,
    group: &Group,
    listed: &[WatchedIndex],
    is_shown: &dyn Fn(&str) -> bool,
) -> Option<String> {
    let followed: BTreeSet<&str> = state
        .replications
        .values()
        .map(|entry| entry.leader_uuid.as_str())
        .collect();
    let is_left_out = |index: &&WatchedIndex| {
        is_matched(group, &index.name)
            && !is_covered(group, index)
            && index.leader_cluster != state.cluster_uuid
            && !followed.contains(index.uuid.as_str())
    };
    let all: Vec<&WatchedIndex> = listed.iter().filter(is_left_out).collect();
    let shown: Vec<String> = all
        .iter()
        .filter(|index| is_shown(&index.name))
        .map(|index| index.name.clone())
        .collect();
    (!all.is_empty()).then(|| named(&shown, all.len()))
}

/// Returns the indices of this standby that follow nothing, and that the leader does not follow
/// either.
pub fn in_standby(
    state: &ClusterState,
    group: &Group,
    listed: &[WatchedIndex],
    is_shown: &dyn Fn(&str) -> bool,
) -> Vec<String> {
    let is_copied = |name: &str| {
        listed
            .iter()
            .any(|index| index.name == name && index.leader_cluster == state.cluster_uuid)
    };
    let own = state.indices.values().filter(|index| {
        state.is_leader_index(index)
            && !index.is_branch()
            && !index.is_staged()
            && !state.is_retired(index)
    });
    own.map(|index| &index.name)
        .filter(|name| is_matched(group, name) && !is_copied(name) && is_shown(name))
        .cloned()
        .collect()
}

fn is_matched(group: &Group, index: &str) -> bool {
    group.rule.follower_of(index).is_some() && !index.starts_with(HELD_PREFIX)
}

/// Whether a group should follow an index of its leader.
pub(crate) fn is_covered(group: &Group, index: &WatchedIndex) -> bool {
    let is_hidden = index.is_hidden && split_backing_name(&index.name).is_none();
    (!is_hidden && group.covers_name(&index.name)) || group.rule.takes_saved_objects(&index.name)
}

/// Whether an index holds an application's data, and not a cluster's own. A hidden one does,
/// although no pattern matches it.
pub(crate) fn holds_data(index: &WatchedIndex) -> bool {
    !split_backing_name(&index.name)
        .map_or(index.name.as_str(), |(stream, _)| stream)
        .starts_with('.')
}

/// Returns the groups that are followed over a connection.
pub fn groups_from<'a>(state: &'a ClusterState, alias: &str) -> Vec<&'a Arc<Group>> {
    state
        .groups
        .values()
        .filter(|group| group.is_followed() && group.rule.leader_alias == alias)
        .collect()
}
