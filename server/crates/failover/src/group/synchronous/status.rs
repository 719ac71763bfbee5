//! Reports the sync state of synchronous followers, on the leader and on the follower.

use super::requests::{Goal, reports};
use crate::peers;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::monitor::copy_stats::primary_stats;
use tandem_common::{Context, IndexUuid};
use tandem_following::CcrServices;
use tandem_following::sections::{SynchronousState, SynchronousStatus};
use tandem_indices::history::confirmations::WaitStats;
use tandem_protection::observations::Links;
use tandem_state::groups::Group;
use tandem_state::synchronous::{FollowerIndex, FollowerPart};
use tandem_state::{ClusterState, IndexMetadata};

/// The synchronous state of a follower cluster for one index, as the leader sees it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PartStatus {
    /// The name or UUID by which the follower cluster is configured.
    pub key: String,
    /// The sync state.
    pub part: FollowerPart,
    /// `alone_after` of the index or of its group; `None` for a strict index.
    pub alone_after: Option<Duration>,
    /// Whether the follower is connected to every primary that responded.
    pub is_connected: bool,
    /// For each primary that responded: the shard, the confirmed checkpoint, and the end of its
    /// translog.
    pub shards: Vec<(u32, i64, i64)>,
    /// Statistics of the index's writes that waited for any follower, since its primaries were
    /// opened.
    pub waits: WaitStats,
}

impl PartStatus {
    /// Whether this sync state applies to a follower index. Until it is bound to one index, it
    /// applies to every index in its cluster.
    pub fn is_of(&self, follower: &FollowerIndex) -> bool {
        if self.part.state.holds_writes() {
            self.part.follower.is(follower)
        } else {
            follower.is_in(&self.key)
        }
    }
}

/// Returns the sync states of those indices that have any.
#[tandem_common::boxed]
pub(crate) async fn parts(
    services: &CcrServices,
    context: &Context,
    indices: &[Arc<IndexMetadata>],
) -> BTreeMap<IndexUuid, Vec<PartStatus>> {
    let state = services.cluster.state();
    let goals: Vec<(IndexUuid, Goal)> = indices
        .iter()
        .filter(|index| state.synchronous.has_parts(&index.uuid))
        .map(|index| (index.uuid.clone(), Goal::Look))
        .collect();
    let reports = reports(services, context, &state, &goals).await;

    let mut found: BTreeMap<IndexUuid, Vec<PartStatus>> = BTreeMap::new();
    for index in indices {
        for (key, part) in state.synchronous.parts_of(&index.uuid) {
            let alone_after = state.alone_after(index, key);
            let mut status = PartStatus {
                key: key.clone(),
                part: part.clone(),
                alone_after,
                is_connected: true,
                ..PartStatus::default()
            };
            status.part.state = state.follower_sync_state(index, part);
            for report in reports.get(&index.uuid).into_iter().flatten() {
                let confirmed = report
                    .links
                    .iter()
                    .filter(|link| status.is_of(&link.follower))
                    .map(|link| link.confirmed.0)
                    .max();
                let is_connected = report
                    .links
                    .iter()
                    .any(|link| link.is_connected && status.is_of(&link.follower));
                status.is_connected &= is_connected;
                status
                    .shards
                    .push((report.shard, confirmed.unwrap_or(-1), report.max_seq_no.0));
                status.waits.waiting += report.waits.waiting;
                status.waits.count += report.waits.count;
                status.waits.time += report.waits.time;
            }
            found.entry(index.uuid.clone()).or_default().push(status);
        }
    }
    found
}

/// Returns the sync state of a follower index as of its last contact with the leader, if it has
/// one.
pub(crate) fn noted_state(state: &ClusterState, index: &str) -> Option<SynchronousState> {
    state
        .cached_sync(index)
        .map(|sync| SynchronousState::new(sync.state.shown(), Some(sync.since_millis)))
}

/// Returns `tandem.synchronous` of a follower index.
#[tandem_common::boxed]
pub(crate) async fn status_of(
    services: &CcrServices,
    context: &Context,
    index: &str,
) -> Option<SynchronousStatus> {
    let state = services.cluster.state();
    let noted = noted_state(&state, index)?;
    let index = state.indices.get(index)?;
    let stats = primary_stats(services, context, &state, vec![index.uuid.clone()]).await;
    let confirmed = |shard| {
        Some((
            shard,
            stats.get(&(index.uuid.clone(), shard))?.stats.confirmed(),
        ))
    };
    Some(SynchronousStatus {
        noted,
        confirmed: (0..index.number_of_shards())
            .filter_map(confirmed)
            .collect(),
    })
}

/// Whether the follower of a led group is connected to a primary.
#[tandem_common::boxed]
pub(crate) async fn is_peer_connected(
    services: &CcrServices,
    context: &Context,
    group: &Group,
) -> bool {
    let state = services.cluster.state();
    let goals: Vec<(IndexUuid, Goal)> = state
        .members_of(group)
        .into_iter()
        .map(|index| (index.uuid.clone(), Goal::Look))
        .collect();
    let reports = reports(services, context, &state, &goals).await;
    let mut links = reports.values().flatten().flat_map(|report| &report.links);
    links.any(|link| link.is_connected && link.follower.cluster_uuid == group.peer.uuid)
}

/// Asks the primaries of a led group about its follower.
#[tandem_common::boxed]
pub(crate) async fn links(services: &CcrServices, context: &Context, group: &Group) -> Links {
    let members: Vec<Arc<IndexMetadata>> = services
        .cluster
        .state()
        .members_of(group)
        .into_iter()
        .cloned()
        .collect();
    let mut links = Links::default();
    let statuses = parts(services, context, &members).await;
    for index in &members {
        let mut of_index = statuses.get(&index.uuid).into_iter().flatten();
        let Some(status) =
            of_index.find(|status| status.key == group.peer.uuid || status.key == group.peer.name)
        else {
            continue;
        };
        links.waiting_writes += status.waits.waiting;
        if !status.is_connected {
            links.disconnected.insert(index.name.clone());
        } else if status.shards.len() == index.shards.len() {
            links.connected.insert(index.name.clone());
        }
    }
    links.is_replaced =
        !links.disconnected.is_empty() && peers::is_replaced(services, &group.peer).await;
    links
}
