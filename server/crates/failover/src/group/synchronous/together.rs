//! Makes the indices that inherit `alone_after` from their group fall back to asynchronous
//! replication together, and return together. Pure.
//!
//! Otherwise a client would wait for a lost standby once for each index.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_common::IndexUuid;
use tandem_common::settings::catalogue::ALONE_AFTER;
use tandem_state::command::synchronous::SetFollowerPart;
use tandem_state::groups::Group;
use tandem_state::synchronous::{FollowerPart, PartState};
use tandem_state::{ClusterState, IndexMetadata};

/// How long an index that has caught up waits for the others. An idle index lacks nothing even if
/// the standby can store no write. The wait is bounded, so that one broken index does not keep all
/// others asynchronous.
const RETURN_WAIT_MILLIS: u64 = 30_000;

/// Returns the `alone_after` that a member has from its group; `None` if it is strict or has its
/// own.
pub(super) fn inherited_limit(group: &Group, index: &IndexMetadata) -> Option<Duration> {
    if index.settings.get(ALONE_AFTER.key).is_some() {
        return None;
    }
    group.options.alone_after.limit
}

/// Amends the changes that were decided for each index by itself.
pub(super) fn amend(state: &ClusterState, changes: &mut Vec<SetFollowerPart>, now_millis: i64) {
    if changes.is_empty() {
        return;
    }
    for group in state.groups.values().filter(|group| !group.is_followed()) {
        let standby = &group.peer.uuid;
        let members = state
            .members_of(group)
            .into_iter()
            .filter(|index| inherited_limit(group, index).is_some() && state.is_replicable(index));
        let parts: BTreeMap<&IndexUuid, &FollowerPart> = members
            .filter_map(|index| Some((&index.uuid, state.synchronous.part(&index.uuid, standby)?)))
            .collect();

        let part_of = |change: &SetFollowerPart| {
            if change.cluster == *standby {
                parts.get(&change.index)
            } else {
                None
            }
        };
        let moves = |change: &SetFollowerPart, from: PartState, to: PartState| {
            part_of(change).is_some_and(|part| part.state == from)
                && change.next.as_ref().is_some_and(|(next, _)| *next == to)
        };

        // If one index falls back to asynchronous replication, all do.
        if changes
            .iter()
            .any(|change| moves(change, PartState::Complete, PartState::Alone))
        {
            changes.retain(|change| part_of(change).is_none());
            changes.extend(
                parts
                    .iter()
                    .filter(|(_, part)| part.state.holds_writes())
                    .map(|(index, part)| SetFollowerPart {
                        index: (*index).clone(),
                        cluster: standby.clone(),
                        epoch: Some(part.epoch),
                        next: Some((PartState::Alone, part.follower.clone())),
                        release: None,
                    }),
            );
            continue;
        }

        // An index that has caught up waits for the others for a bounded time.
        let returns =
            |change: &SetFollowerPart| moves(change, PartState::Alone, PartState::Awaited);
        let returning: BTreeSet<&IndexUuid> = changes
            .iter()
            .filter(|change| returns(change))
            .map(|change| &change.index)
            .collect();
        if parts
            .iter()
            .any(|(index, part)| part.state == PartState::Alone && !returning.contains(index))
        {
            let has_waited =
                |part: &&FollowerPart| now_millis.abs_diff(part.since_millis) >= RETURN_WAIT_MILLIS;
            changes.retain(|change| !returns(change) || part_of(change).is_some_and(has_waited));
        }
    }
}
