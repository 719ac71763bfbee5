//! Finds the common checkpoint of a group: the newest consistent point whose operations are all on
//! disk in this cluster.

use super::requests::GetConfirmed;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_action::ask::ask;
use tandem_common::{Context, IndexUuid, NodeId, SeqNo};
use tandem_following::{CcrServices, resync};
use tandem_indices::{Role, ShardKey};
use tandem_state::ClusterState;
use tandem_state::groups::{ConsistentPoint, Group, IndexPosition};

/// The timeout for asking a node for its checkpoints.
const ASK_LIMIT: Duration = Duration::from_secs(1);

/// The confirmed checkpoint of each follower shard, by leader index and shard.
pub(super) type Confirmed = BTreeMap<IndexUuid, BTreeMap<u32, SeqNo>>;

/// Asks the primaries of the members for their confirmed checkpoints. Leaves out those that do not
/// answer or await a delta resync.
pub(super) async fn confirmed(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    group: &Group,
) -> Confirmed {
    let mut by_node: BTreeMap<&NodeId, Vec<ShardKey>> = BTreeMap::new();
    let mut leaders: BTreeMap<&IndexUuid, &IndexUuid> = BTreeMap::new();
    for (_, entry) in state.followers_of(group) {
        leaders.insert(&entry.follower_uuid, &entry.leader_uuid);
        let shards = state
            .index_by_uuid(&entry.follower_uuid)
            .map_or(0, |index| index.number_of_shards());
        for number in (0..shards).filter(|number| !resync::waits(entry, *number)) {
            if let Some(node) = state.primary_node(&entry.follower_uuid, number) {
                by_node
                    .entry(node)
                    .or_default()
                    .push((entry.follower_uuid.clone(), number));
            }
        }
    }

    let asked = by_node
        .into_iter()
        .map(|(node, shards)| ask(services, context, node, GetConfirmed(shards), ASK_LIMIT));
    let mut confirmed = Confirmed::new();
    for ((follower, number), checkpoint) in tandem_common::join_all(asked)
        .await
        .into_iter()
        .flatten()
        .flatten()
    {
        if let Some(leader) = leaders.get(&follower) {
            confirmed
                .entry(IndexUuid::clone(leader))
                .or_default()
                .insert(number, checkpoint);
        }
    }
    confirmed
}

/// Returns the confirmed checkpoints of the given shards that are active as followers on this node.
pub(super) fn confirmed_here(
    services: &CcrServices,
    shards: &[ShardKey],
) -> Vec<(ShardKey, SeqNo)> {
    let confirmed = |key: &ShardKey| {
        let (shard, ..) = services
            .indices
            .active(key)
            .filter(|(_, role, _)| *role == Role::Follower)?;
        Some((key.clone(), shard.confirmed_checkpoint()))
    };
    shards.iter().filter_map(confirmed).collect()
}

/// The progress of a group's members through its consistent points.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Reached {
    /// The newest consistent point that is confirmed, if it is newer than the common checkpoint.
    pub(super) common: Option<u64>,
    /// The leader indices that prevent the next consistent point from being confirmed.
    pub(super) waiting_for: Vec<String>,
}

/// Compares the consistent points above the common checkpoint, oldest first, with the confirmed
/// checkpoints. `is_exempt` selects the leader indices that this cluster no longer follows. Pure.
pub(super) fn reached(
    points: &[&ConsistentPoint],
    confirmed: &Confirmed,
    is_exempt: &dyn Fn(&IndexUuid) -> bool,
) -> Reached {
    let Some(newest) = points.last() else {
        return Reached::default();
    };
    let has = |uuid: &IndexUuid, position: &IndexPosition| {
        // An index that is deleted or closed on the leader sends no further operations, so what was
        // received counts as complete.
        let goes_on = newest
            .indices
            .get(uuid)
            .is_some_and(|now| !now.checkpoints.is_empty())
            && !is_exempt(uuid);
        let is_here = |(number, wanted): (u32, &SeqNo)| {
            confirmed.get(uuid).and_then(|shards| shards.get(&number)) >= Some(wanted)
        };
        !goes_on || (0u32..).zip(&position.checkpoints).all(is_here)
    };
    let common = points.iter().rposition(|point| {
        point
            .indices
            .iter()
            .all(|(uuid, position)| has(uuid, position))
    });
    let next = points
        .get(common.map_or(0, |position| position + 1))
        .into_iter()
        .flat_map(|point| &point.indices);
    Reached {
        common: common.map(|position| points[position].id),
        waiting_for: next
            .filter(|(uuid, position)| !has(uuid, position))
            .map(|(_, position)| position.name.clone())
            .collect(),
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use std::sync::Arc;
    use tandem_common::{AllocationId, HistoryId, PrimaryTerm};
    use tandem_state::{IndexMetadata, IndexOrigin, IndexState, ShardMetadata};

    /// An index whose shards have all started under term 1.
    pub(in crate::group) fn index(name: &str, shards: usize) -> IndexMetadata {
        let shard = ShardMetadata {
            primary_term: PrimaryTerm(1),
            in_sync: [AllocationId("a".into())].into(),
            history: HistoryId("h".into()),
        };
        IndexMetadata {
            name: name.into(),
            uuid: IndexUuid(name.into()),
            creation_date: 1,
            state: IndexState::Open,
            settings: Arc::default(),
            settings_version: 1,
            mapping: Arc::default(),
            aliases: BTreeMap::new(),
            aliases_version: 1,
            origin: IndexOrigin::Empty,
            shards: vec![shard; shards],
            rollover_info: BTreeMap::new(),
            own_filters: Vec::new(),
            shared_settings: Default::default(),
            overridden_values: Default::default(),
            stays_replicated: false,
        }
    }

    /// A consistent point of indices with one shard each.
    pub(in crate::group) fn point(id: u64, positions: &[(&str, i64)]) -> ConsistentPoint {
        let position = |(name, position): &(&str, i64)| {
            let position = IndexPosition {
                name: (*name).into(),
                checkpoints: vec![SeqNo(*position)],
                ..IndexPosition::default()
            };
            (IndexUuid((*name).into()), Arc::new(position))
        };
        ConsistentPoint {
            id,
            indices: positions.iter().map(position).collect(),
            ..ConsistentPoint::default()
        }
    }

    fn reach(
        points: &[ConsistentPoint],
        confirmed: &[(&str, i64)],
        exempt: &str,
    ) -> (Option<u64>, String) {
        let confirmed = confirmed
            .iter()
            .map(|(name, at)| (IndexUuid((*name).into()), BTreeMap::from([(0, SeqNo(*at))])))
            .collect();
        let found = reached(&points.iter().collect::<Vec<_>>(), &confirmed, &|uuid| {
            uuid.as_str() == exempt
        });
        (found.common, found.waiting_for.join(","))
    }

    #[test]
    fn a_stalled_index_holds_back_the_common_checkpoint_and_is_reported() {
        let points = [
            point(1, &[("a", 1), ("b", -1)]),
            point(2, &[("a", 5), ("b", 3)]),
            point(3, &[("a", 9), ("b", 3)]),
        ];
        assert_eq!(
            reach(&points, &[("a", 9), ("b", 3)], ""),
            (Some(3), String::new())
        );
        assert_eq!(
            reach(&points, &[("a", 9), ("b", 2)], ""),
            (Some(1), "b".into())
        );
        assert_eq!(
            reach(&points, &[("a", 9)], ""),
            (None, "b".into()),
            "an empty index must be here, too"
        );
        assert_eq!(reach(&points, &[("a", 6)], "b"), (Some(2), "a".into()));
    }

    #[test]
    fn a_deleted_index_counts_as_complete_with_the_received_operations() {
        let points = [point(1, &[("a", 1), ("b", 7)]), point(2, &[("a", 5)])];
        assert_eq!(
            reach(&points, &[("a", 1), ("b", 2)], ""),
            (Some(1), "a".into())
        );
    }
}
