//! The indices that the pattern of a group matches, and that the group does not follow: hidden and
//! excluded ones, and those with a dot.
//!
//! A forwarded write needs a follower index, so a write to one of these is refused. Taking it would
//! split the data of a client that has the addresses of both clusters.

use crate::write::bulk::Batch;
use tandem_common::{Context, Error, Result, Subject, pattern};
use tandem_state::groups::{Group, HELD_PREFIX};
use tandem_state::streams::split_backing_name;
use tandem_state::{ClusterState, index_names};

/// The prefixes of the indices that each cluster keeps for itself.
const OWN_PREFIXES: [&str; 4] = [HELD_PREFIX, ".retired-", ".tandem-", ".opendistro_security"];

/// Whether `group` leaves out the index that a write to `name` would go to in this cluster, and no
/// other group or replication has it.
pub fn is_left_out(state: &ClusterState, group: &Group, name: &str) -> bool {
    let (name, is_covered) = match index_names::write_index(state, name) {
        Ok(index) => {
            let is_replicated =
                state.replications.contains_key(&index.name) || state.group_of(index).is_some();
            (
                index.name.as_str(),
                is_replicated || index.is_branch() || group.covers(index),
            )
        }
        Err(_) => (
            name,
            index_names::exists(state, name)
                || state.groups.values().any(|any| any.covers_name(name)),
        ),
    };

    // A backing index is matched by the name of its data stream.
    let matched_name = split_backing_name(name).map_or(name, |(stream, _)| stream);
    !is_covered
        && pattern::matches(&group.rule.pattern, matched_name)
        && !OWN_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
        && !state.is_drill_name(name)
        && state.drilled_prefix(name).is_none()
}

/// On a standby with `forward_requests`: refuses the writes of clients to indices that are left
/// out.
pub(in crate::write) fn refuse_left_out(
    state: &ClusterState,
    context: &Context,
    batch: &mut Batch,
) {
    let Some(group) = state.relaying_group() else {
        return;
    };
    if !group.is_followed() || context.subject == Subject::Node {
        return;
    }

    for (position, write) in batch.writes.iter().enumerate() {
        if is_left_out(state, group, &write.index) {
            batch
                .settled
                .entry(position)
                .or_insert_with(|| Err(refusal(&write.index, &group.peer.name)));
        }
    }
}

/// On the leader: fails if `name` leads to an index that the calling follower would wait for in
/// vain. Its name does not tell that.
pub(super) fn require_followed(state: &ClusterState, name: &str) -> Result<()> {
    let Ok(index) = index_names::write_index(state, name) else {
        return Ok(());
    };
    let is_hidden = index.is_hidden() && split_backing_name(&index.name).is_none();
    let is_matched = state
        .groups
        .values()
        .any(|group| !group.is_followed() && group.covers_name(name));
    if state.group_of(index).is_none() && (is_hidden || is_matched) {
        Err(refusal(name, &state.cluster_name))
    } else {
        Ok(())
    }
}

fn refusal(name: &str, leader: &str) -> Error {
    Error::Forbidden {
        reason: format!(
            "[FORBIDDEN] the index of [{name}] is not replicated, because it is hidden, excluded or begins with a dot; write to it in \
             cluster [{leader}], which leads"
        ),
    }
}
