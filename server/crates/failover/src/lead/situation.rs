//! What the protocol needs to know about the indices and nodes of this cluster.

use super::background;
use super::configure::DELAY_MAX;
use crate::groups::requests::GetProgress;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::ask::{Request as _, ask};
use tandem_action::requests::AwaitApplied;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::poll_until;
use tandem_following::CcrServices;
use tandem_state::groups::Group;
use tandem_state::view::SyncState;
use tandem_state::{ClusterState, IndexMetadata, IndexState};

/// The timeout of a request to another node.
const ASK_LIMIT: Duration = Duration::from_secs(1);
/// The delay before asking the nodes again whether they have applied a fence.
const FENCE_PAUSE: Duration = Duration::from_millis(200);

/// Returns why the indices of a group could not take writes, now or after a promotion. Pure.
pub(super) fn unfitness(state: &ClusterState, group: &Group) -> Option<String> {
    if !group.is_followed() {
        let mut shards = open_members(state, group).into_iter().flat_map(|index| active_primaries(state, index)).peekable();
        return (shards.peek().is_some() && !shards.any(|is_active| is_active)).then(|| "no primary shard is active".to_owned());
    }
    if group.is_paused() {
        return Some("the group is paused".into());
    }
    if group.options.apply_delay > DELAY_MAX {
        return Some("the group is delayed by more than a minute".into());
    }
    state.followers_of(group).into_iter().find_map(|(name, entry)| {
        // An index with no shard that has ever started has confirmed no writes, so an heir does not need it. Nor does it need one whose
        // first copy is under way: before that takes a write, the leader tells the voters.
        let index = state.index_by_uuid(&entry.follower_uuid).filter(|index| index.shards.iter().any(|shard| !shard.in_sync.is_empty()))?;
        if !state.can_be_promoted(index) && !state.cached_sync(name).is_some_and(|sync| sync.is_awaited) {
            return None;
        }
        let problem = if !entry.is_running() {
            "is paused"
        } else if entry.is_resyncing() {
            "is being resynced"
        } else if state.sync_state(name) == Some(SyncState::Abandoned) {
            "is about to be copied anew"
        } else if !state.can_be_promoted(index)
            || active_primaries(state, index).zip(&index.shards).any(|(is_active, shard)| !is_active && !shard.in_sync.is_empty())
        {
            "has a primary shard that is not active"
        } else {
            return None;
        };
        Some(format!("index [{name}] {problem}"))
    })
}

/// Whether every index of a group could take writes, now or after a promotion. Pure.
pub fn is_ready(state: &ClusterState, group: &Group) -> bool {
    let is_active =
        |index: &&Arc<IndexMetadata>| index.state != IndexState::Open || active_primaries(state, index).all(|is_active| is_active);
    unfitness(state, group).is_none()
        && state.members_of(group).iter().all(is_active)
        && (!group.is_followed() || state.unfollowed_indices(group).is_empty())
}

fn open_members<'a>(state: &'a ClusterState, group: &Group) -> Vec<&'a IndexMetadata> {
    let members = state.members_of(group).into_iter().map(|index| &**index);
    members.filter(|index| index.state == IndexState::Open && index.all_shards_have_started()).collect()
}

fn active_primaries<'a>(state: &'a ClusterState, index: &'a IndexMetadata) -> impl Iterator<Item = bool> + 'a {
    (0..index.number_of_shards()).map(move |shard| state.is_primary_started(&index.uuid, shard))
}

/// Waits until no node can acknowledge a write to the group without having applied the present cluster state.
///
/// That holds once every earlier node lease has expired. It holds immediately if all current nodes have applied the state and host all
/// primaries, because a primary on a removed node is fenced by its successor.
pub(super) async fn fence(services: &CcrServices, group: &str) {
    let known_to_all = poll_until(FENCE_PAUSE, Duration::MAX, || is_known_to_all(services, group), |is_known| *is_known);
    clock::timeout(ClusterService::STALE_NODE_LIMIT, known_to_all).await;
}

async fn is_known_to_all(services: &CcrServices, group: &str) -> bool {
    let (state, context) = (services.cluster.state(), background(ASK_LIMIT));
    let is_active = |index: &IndexMetadata| active_primaries(&state, index).all(|is_active| is_active);
    if !state.groups.get(group).is_some_and(|group| open_members(&state, group).into_iter().all(is_active)) {
        return false;
    }
    let asked = state.nodes.keys().map(|node| ask::<AwaitApplied>(services, &context, node, AwaitApplied(state.version), ASK_LIMIT));
    tandem_common::join_all(asked).await.iter().all(|response| matches!(response, Ok(true)))
}

/// On the cluster manager, returns how long a followed group may have been behind its leader: the age of its common checkpoint on the
/// monotonic clock. `None` if this cluster manager has had no response from the leader.
pub(super) async fn lag(services: &CcrServices, name: &str) -> Option<Duration> {
    GetProgress.handle(services, &background(ASK_LIMIT)).await.ok()?.get(name)?.age
}
