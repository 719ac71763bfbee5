//! The indices that a group leaves in one cluster although its pattern matches them: hidden ones, and those that begin with a dot.

use super::{ACTION, ASK_LIMIT, members, named};
use std::collections::BTreeSet;
use tandem_common::Context;
use tandem_following::{CcrServices, roles};
use tandem_proto::history::WatchedIndex;
use tandem_state::ClusterState;
use tandem_state::groups::{Group, HELD_PREFIX};

/// Names those among the leader's indices, if there are any. Pure.
pub(super) fn in_leader(state: &ClusterState, group: &Group, listed: &[WatchedIndex], is_shown: &dyn Fn(&str) -> bool) -> Option<String> {
    let followed: BTreeSet<&str> = state.replications.values().map(|entry| entry.leader_uuid.as_str()).collect();
    let is_left_out = |index: &&WatchedIndex| {
        is_matched(group, &index.name)
            && !members::is_covered(group, index)
            && index.leader_cluster != state.cluster_uuid
            && !followed.contains(index.uuid.as_str())
    };
    let all: Vec<&WatchedIndex> = listed.iter().filter(is_left_out).collect();
    let shown: Vec<String> = all.iter().filter(|index| is_shown(&index.name)).map(|index| index.name.clone()).collect();
    (!all.is_empty()).then(|| named(&shown, all.len()))
}

/// Returns the indices of this standby that follow nothing, and that the leader does not follow either. Pure.
pub(super) fn in_standby(state: &ClusterState, group: &Group, listed: &[WatchedIndex], is_shown: &dyn Fn(&str) -> bool) -> Vec<String> {
    let is_copied = |name: &str| listed.iter().any(|index| index.name == name && index.leader_cluster == state.cluster_uuid);
    let own = state.indices.values().filter(|index| state.is_leader_index(index) && !index.is_branch() && !state.is_retired(index));
    own.map(|index| &index.name).filter(|name| is_matched(group, name) && !is_copied(name) && is_shown(name)).cloned().collect()
}

fn is_matched(group: &Group, index: &str) -> bool {
    group.rule.follower_of(index).is_some() && !index.starts_with(HELD_PREFIX)
}

/// Returns the warning of a plan that moves the lead of `group` here from the cluster `there`, behind `alias`.
#[tandem_common::boxed]
pub(crate) async fn staying_behind(services: &CcrServices, context: &Context, alias: &str, there: &str, group: &Group) -> Option<String> {
    match members::list(services, &Context::background(ACTION), alias, None, ASK_LIMIT).await {
        Ok((_, listed)) => {
            let names = in_leader(&services.cluster.state(), group, &listed.indices, &roles::shown(services, context))?;
            Some(format!("Indices that are hidden or begin with a dot stay behind, and will exist only in {there}: {names}."))
        }
        Err(error) => Some(format!("It is not known whether hidden indices stay behind in {there}: {error}.")),
    }
}
