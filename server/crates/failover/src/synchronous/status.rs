//! Reports the state (the "part") of synchronous followers, on the leader and on the follower.

use super::requests::{Goal, reports};
use crate::peers;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::requests::primary_stats;
use tandem_common::{Context, IndexUuid, feature_level};
use tandem_following::CcrServices;
use tandem_following::sections::{SynchronousState, SynchronousStatus};
use tandem_indices::history::confirmations::WaitStats;
use tandem_state::groups::Group;
use tandem_state::synchronous::{FollowerIndex, FollowerPart, PartState};
use tandem_state::{ClusterState, IndexMetadata};

/// The synchronous state of a follower cluster for one index, as the leader sees it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PartStatus {
    /// The name or UUID by which the follower cluster is configured.
    pub key: String,
    /// The part.
    pub part: FollowerPart,
    /// `alone_after` of the index or of its group; `None` for a strict index.
    pub alone_after: Option<Duration>,
    /// Whether the follower is connected to every primary that responded.
    pub is_connected: bool,
    /// For each primary that responded: the shard, the confirmed checkpoint, and the end of its translog.
    pub shards: Vec<(u32, i64, i64)>,
    /// Statistics of the index's writes that waited for any follower, since its primaries were opened.
    pub waits: WaitStats,
}

impl PartStatus {
    /// Whether this part applies to a follower index. Until it is bound to one index, it applies to every index in its cluster.
    pub fn is_of(&self, follower: &FollowerIndex) -> bool {
        if self.part.state.holds_writes() { self.part.follower.is(follower) } else { follower.is_in(&self.key) }
    }
}

/// The synchronous state of a group.
#[derive(Clone, Debug)]
pub struct GroupSynchronous {
    /// The weakest state among its indices and its metadata.
    pub weakest: SynchronousState,
    /// The indices that are not complete.
    pub incomplete: BTreeSet<String>,
    /// `alone_after`, if it is an option of this group; `Some(None)` for a strict group.
    pub alone_after: Option<Option<Duration>>,
    /// What an operator has to do, if the follower cannot come back by itself.
    pub reason: Option<String>,
    /// On the leader: whether the follower is connected to every primary that responded.
    pub is_connected: Option<bool>,
    /// On the leader: how many writes wait.
    pub waiting_writes: Option<u64>,
}

/// Returns the parts of those indices that have any.
#[tandem_common::boxed]
pub(crate) async fn parts(
    services: &CcrServices,
    context: &Context,
    indices: &[Arc<IndexMetadata>],
) -> BTreeMap<IndexUuid, Vec<PartStatus>> {
    let state = services.cluster.state();
    let goals: Vec<(IndexUuid, Goal)> =
        indices.iter().filter(|index| state.synchronous.has_parts(&index.uuid)).map(|index| (index.uuid.clone(), Goal::Look)).collect();
    let reports = reports(services, context, &state, &goals).await;
    let mut found: BTreeMap<IndexUuid, Vec<PartStatus>> = BTreeMap::new();
    for index in indices {
        for (key, part) in state.synchronous.parts_of(&index.uuid) {
            let alone_after = state.alone_after(index, key);
            let mut status = PartStatus { key: key.clone(), part: part.clone(), alone_after, is_connected: true, ..PartStatus::default() };
            status.part.state = state.follower_sync_state(index, part);
            for report in reports.get(&index.uuid).into_iter().flatten() {
                let confirmed = report.links.iter().filter(|link| status.is_of(&link.follower)).map(|link| link.confirmed.0).max();
                let is_connected = report.links.iter().any(|link| link.is_connected && status.is_of(&link.follower));
                status.is_connected &= is_connected;
                status.shards.push((report.shard, confirmed.unwrap_or(-1), report.max_seq_no.0));
                status.waits.waiting += report.waits.waiting;
                status.waits.count += report.waits.count;
                status.waits.time += report.waits.time;
            }
            found.entry(index.uuid.clone()).or_default().push(status);
        }
    }
    found
}

/// Returns the part of a follower index as of its last contact with the leader, if it has one.
pub(crate) fn noted_state(state: &ClusterState, index: &str) -> Option<SynchronousState> {
    state.cached_sync(index).map(|sync| SynchronousState::new(sync.state.shown(), Some(sync.since_millis)))
}

/// Returns `tandem.synchronous` of a follower index.
#[tandem_common::boxed]
pub(crate) async fn status_of(services: &CcrServices, context: &Context, index: &str) -> Option<SynchronousStatus> {
    let state = services.cluster.state();
    let (noted, index) = (noted_state(&state, index)?, state.indices.get(index)?);
    let stats = primary_stats(services, context, &state, vec![index.uuid.clone()]).await;
    let confirmed = |shard| Some((shard, stats.get(&(index.uuid.clone(), shard))?.stats.confirmed()));
    Some(SynchronousStatus { noted, confirmed: (0..index.number_of_shards()).filter_map(confirmed).collect() })
}

/// Whether the follower of a led group is connected to a primary.
#[tandem_common::boxed]
pub(crate) async fn is_peer_connected(services: &CcrServices, context: &Context, group: &Group) -> bool {
    let state = services.cluster.state();
    let goals: Vec<(IndexUuid, Goal)> = state.members_of(group).into_iter().map(|index| (index.uuid.clone(), Goal::Look)).collect();
    let reports = reports(services, context, &state, &goals).await;
    let mut links = reports.values().flatten().flat_map(|report| &report.links);
    links.any(|link| link.is_connected && link.follower.cluster_uuid == group.peer.uuid)
}

/// Returns `tandem.synchronous` of a group: the weakest state among its indices, and those that are not complete.
#[tandem_common::boxed]
pub(crate) async fn group_status(services: &CcrServices, context: &Context, group: &Group) -> Option<GroupSynchronous> {
    let state = services.cluster.state();
    let members: Vec<Arc<IndexMetadata>> = state.members_of(group).into_iter().cloned().collect();
    let led = if group.is_followed() { BTreeMap::new() } else { parts(services, context, &members).await };
    let peer = FollowerIndex { cluster_uuid: group.peer.uuid.clone(), cluster_name: group.peer.name.clone(), ..FollowerIndex::default() };
    let led_part = |index: &IndexMetadata| led.get(&index.uuid)?.iter().find(|status| peer.is_in(&status.key)).cloned();
    let part = |index: &IndexMetadata| match state.cached_sync(&index.name) {
        Some(sync) => Some((sync.state.shown(), sync.since_millis)),
        None => led_part(index).map(|status| (status.part.state, status.part.since_millis)),
    };
    let each: Vec<(&str, Option<(PartState, i64)>)> = members.iter().map(|index| (index.name.as_str(), part(index))).collect();
    if !group.options.synchronous && each.iter().all(|(_, part)| part.is_none()) {
        return None;
    }
    let is_in = |part: &Option<(PartState, i64)>, state| part.is_some_and(|(is, _)| is == state);
    let mut incomplete: BTreeSet<String> = match group.is_followed() {
        true => state.members_out_of_sync(group),
        false => each.iter().filter(|(_, part)| !is_in(part, PartState::Complete)).map(|(name, _)| (*name).to_owned()).collect(),
    };
    let is_connected = members.iter().filter_map(|index| led_part(index)).all(|status| status.is_connected);
    let is_replaced = !is_connected && peers::is_replaced(services, &group.peer).await;
    if is_replaced {
        incomplete.extend(members.iter().map(|index| index.name.clone()));
    }
    let metadata = group.awaited_metadata();
    incomplete.extend(metadata.iter().flat_map(|part| part.refused_indices().iter().cloned()));
    let weakest = match each.iter().any(|(_, part)| is_in(part, PartState::Alone)) {
        true => PartState::Alone,
        false if incomplete.is_empty() && metadata.is_none_or(|part| part.is_complete()) => PartState::Complete,
        false => PartState::Joining,
    };
    let times = each.iter().filter_map(|(_, part)| *part).filter(|(is, _)| is.as_str() == weakest.as_str()).map(|(_, since)| since);
    let since = if weakest == PartState::Complete { times.max() } else { times.min() };
    let has_alone_after = group.options.synchronous && state.feature_level >= feature_level::GROUP_ALONE_AFTER;
    let waiting_writes: u64 = members.iter().filter_map(|index| led_part(index)).map(|status| status.waits.waiting).sum();
    Some(GroupSynchronous {
        weakest: SynchronousState::new(weakest, since),
        incomplete,
        alone_after: has_alone_after.then_some(group.options.alone_after.limit),
        reason: is_replaced.then(|| format!("another cluster answers in the place of [{}]; send _rejoin there", group.peer.name)),
        is_connected: (!group.is_followed()).then_some(is_connected),
        waiting_writes: (!group.is_followed()).then_some(waiting_writes),
    })
}
