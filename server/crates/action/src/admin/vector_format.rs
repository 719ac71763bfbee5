//! Chooses the vector format of a new index.
//!
//! A follower begins with a copy of the segments, and release 0.11 cannot read compact vectors. Rules and groups follow new indices by
//! themselves, so the earlier format is kept while any follower cluster is not known to be upgraded.

use crate::Services;
use crate::ask::{STATS_TIMEOUT, ask};
use crate::requests::GetFollowerLevels;
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_common::Context;
use tandem_common::feature_level::COMPACT_VECTORS;
use tandem_common::settings::catalogue::INDEX_KNN;
use tandem_state::command::CreateIndex;
use tandem_state::{ClusterState, ShardRouting};

/// How long to wait for primaries that are opening, as after a restart. Their retention leases name the followers.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(3);

/// Gives an index that is meant for vectors, and begins without segments, compact vectors if all its readers know them.
#[tandem_common::boxed]
pub async fn choose(services: &Services, context: &Context, index: &mut CreateIndex) {
    let is_for_vectors = INDEX_KNN.get(&index.settings) || index.mapping.has_vectors();
    if !is_for_vectors || services.cluster.state().feature_level < COMPACT_VECTORS {
        return;
    }
    match find_blocker(services, context).await {
        None => index.mapping = std::mem::take(&mut index.mapping).with_compact_vectors(true),
        Some(blocker) => context.warnings.extend([format!(
            "index [{}] keeps the vector format of release 0.11, which is larger and not quantized, because {blocker}",
            index.name
        )]),
    }
}

/// Returns why a follower cluster may still run release 0.11, if one may.
#[tandem_common::boxed]
pub async fn find_blocker(services: &Services, context: &Context) -> Option<String> {
    let waiting = context.within(RECOVERY_TIMEOUT.min(context.remaining() / 4));
    services.cluster.wait_for(&waiting, |state| unopened_primaries(state).is_empty().then_some(())).await;
    let state = services.cluster.state();
    // A shard that no node has may be lost for good, and must not decide the format of all later indices.
    if unopened_primaries(&state).iter().any(|copy| copy.node.is_some()) {
        return Some("the followers of a shard that is still recovering are not known".to_owned());
    }
    let mut followers = group_peers(services, &state);
    let timeout = STATS_TIMEOUT.min(context.remaining() / 2);
    let nodes: Vec<_> = state.nodes.values().collect();
    let asked = nodes.iter().map(|node| ask(services, context, &node.id, GetFollowerLevels, timeout));
    let responses = tandem_common::join_all(asked).await;
    for (node, response) in nodes.iter().zip(responses) {
        let Ok(levels) = response else { return Some(format!("node [{}] did not report its follower clusters", node.name)) };
        followers.extend(levels);
    }
    // A peer that has not stated its level since a restart was upgraded when its group got such an index.
    let compact = state.indices.values().filter(|index| index.mapping.compact_vectors());
    for group in compact.filter_map(|index| state.group_of_leader(index)) {
        if !followers.iter().any(|(uuid, level)| *uuid == group.peer.uuid && *level > 0) {
            followers.push((group.peer.uuid.clone(), COMPACT_VECTORS));
        }
    }
    let uuid = first_outdated(&followers)?;
    let peer = state.groups.values().map(|group| &group.peer).find(|peer| peer.uuid == uuid && !peer.name.is_empty());
    Some(format!("the follower cluster [{}] is not known to be upgraded", peer.map_or(uuid, |peer| &peer.name)))
}

/// Returns the primaries that have data and are not started.
fn unopened_primaries(state: &ClusterState) -> Vec<&ShardRouting> {
    let mut unopened = Vec::new();
    for index in state.indices.values() {
        for (number, _) in (0..).zip(index.shards.iter()).filter(|(_, shard)| !shard.in_sync.is_empty()) {
            unopened.extend(state.primary(&index.uuid, number).filter(|copy| !copy.is_started()));
        }
    }
    unopened
}

/// Returns the other cluster of each group that is led here, with a level that it has at least. A former leader has no lease yet.
fn group_peers(services: &Services, state: &ClusterState) -> Vec<(String, u32)> {
    let mut peers = Vec::new();
    for group in state.groups.values().filter(|group| !group.is_followed() && !group.peer.uuid.is_empty()) {
        let level = services.remotes.get(state, &group.rule.leader_alias).map_or(0, |remote| remote.told_level());
        peers.push((group.peer.uuid.clone(), level));
    }
    peers
}

/// Returns a cluster that no entry shows as upgraded. The level of a cluster never falls.
fn first_outdated(followers: &[(String, u32)]) -> Option<&str> {
    let upgraded: BTreeSet<&str> = followers.iter().filter(|(_, level)| *level >= COMPACT_VECTORS).map(|(uuid, _)| uuid.as_str()).collect();
    followers.iter().map(|(uuid, _)| uuid.as_str()).find(|uuid| !upgraded.contains(uuid))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_follower_is_outdated_until_one_node_knows_that_it_is_upgraded() {
        let table = [
            ([("a", 0), ("a", COMPACT_VECTORS)], None),
            ([("a", COMPACT_VECTORS), ("a", COMPACT_VECTORS - 1)], None),
            ([("a", COMPACT_VECTORS), ("b", COMPACT_VECTORS - 1)], Some("b")),
            ([("a", 0), ("b", COMPACT_VECTORS)], Some("a")),
        ];
        for (entries, expected) in table {
            assert_eq!(first_outdated(&entries.map(|(uuid, level)| (uuid.to_owned(), level))), expected, "{entries:?}");
        }
    }
}
