//! Whether the follower of a synchronous group is in sync.

use crate::observations::Links;
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_state::groups::Group;
use tandem_state::synchronous::PartState;
use tandem_state::view::SynchronousState;
use tandem_state::{ClusterState, IndexMetadata};

/// The sync state of a group.
#[derive(Clone, Debug)]
pub struct GroupSynchronous {
    /// The weakest state among its indices and its metadata.
    pub state: PartState,
    /// The same as it is shown, with its time.
    pub weakest: SynchronousState,
    /// The indices that are not in sync.
    pub incomplete: BTreeSet<String>,
    /// `alone_after`, if it is an option of this group; `Some(None)` for a strict group.
    pub alone_after: Option<Option<Duration>>,
    /// What an operator has to do, if the follower cannot come back by itself.
    pub reason: Option<String>,
    /// On the leader: whether the follower is connected to every primary that responded.
    pub is_connected: Option<bool>,
    /// On the leader: how many writes wait.
    pub waiting_writes: Option<u64>,
    /// On the leader: the strict indices that refuse writes, because the follower is not connected.
    pub blocked: Vec<String>,
    /// Whether those are all of its indices.
    pub blocks_all_writes: bool,
}

/// Returns `None` for a group in which no write waits for the follower.
pub(crate) fn assess(
    state: &ClusterState,
    group: &Group,
    links: &Links,
) -> Option<GroupSynchronous> {
    let members = state.members_of(group);
    let mut states = Vec::new();
    let mut incomplete = if group.is_followed() {
        state.members_out_of_sync(group)
    } else {
        BTreeSet::new()
    };
    let mut blocked = Vec::new();
    for index in &members {
        let own = state_and_time(state, group, index);
        states.extend(own);
        if !group.is_followed()
            && (links.is_replaced || !matches!(own, Some((PartState::Complete, _))))
        {
            incomplete.insert(index.name.clone());
        }
        // While other indices are connected, the follower is only about to create a new one.
        let is_new = state
            .synchronous
            .part(&index.uuid, &group.peer.uuid)
            .is_some_and(|part| part.follower.index_uuid.is_empty());
        let is_awaited = own.is_some_and(|(own, _)| own.holds_writes())
            && (!is_new || links.connected.is_empty());
        if is_awaited
            && links.disconnected.contains(&index.name)
            && state.alone_after(index, &group.peer.uuid).is_none()
        {
            blocked.push(index.name.clone());
        }
    }
    if !group.options.synchronous && states.is_empty() {
        return None;
    }

    let metadata = group.awaited_metadata();
    incomplete.extend(
        metadata
            .iter()
            .flat_map(|metadata| metadata.refused_indices().iter().cloned()),
    );
    let weakest = if states.iter().any(|(own, _)| *own == PartState::Alone) {
        PartState::Alone
    } else if incomplete.is_empty() && metadata.is_none_or(|metadata| metadata.is_complete()) {
        PartState::Complete
    } else {
        PartState::Joining
    };

    let times = states
        .iter()
        .filter(|(own, _)| own.as_str() == weakest.as_str())
        .map(|(_, since)| *since);
    let since = if weakest == PartState::Complete {
        times.max()
    } else {
        times.min()
    };
    Some(GroupSynchronous {
        state: weakest,
        weakest: SynchronousState::new(weakest, since),
        incomplete,
        alone_after: group
            .options
            .synchronous
            .then_some(group.options.alone_after.limit),
        reason: links.is_replaced.then(|| {
            format!(
                "another cluster answers in the place of [{}]; send _rejoin there",
                group.peer.name
            )
        }),
        is_connected: (!group.is_followed()).then_some(links.disconnected.is_empty()),
        waiting_writes: (!group.is_followed()).then_some(links.waiting_writes),
        blocks_all_writes: !blocked.is_empty() && blocked.len() == members.len(),
        blocked,
    })
}

/// Returns the sync state of a member on either side, and when it began.
fn state_and_time(
    state: &ClusterState,
    group: &Group,
    index: &IndexMetadata,
) -> Option<(PartState, i64)> {
    if group.is_followed() {
        return state
            .cached_sync(&index.name)
            .map(|cached| (cached.state.shown(), cached.since_millis));
    }
    let part = [&group.peer.uuid, &group.peer.name]
        .into_iter()
        .find_map(|key| state.synchronous.part(&index.uuid, key))?;
    Some((state.follower_sync_state(index, part), part.since_millis))
}
