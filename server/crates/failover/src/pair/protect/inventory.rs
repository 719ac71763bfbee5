//! The indices of a cluster with their sizes, and which of them it gives up by becoming the standby
//! of another.

use super::definition::listed;
use super::{Request, Share, tiers};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use tandem_action::monitor::copy_stats::primary_stats;
use tandem_common::settings::catalogue::{AUTO_EXPAND_REPLICAS, NUMBER_OF_REPLICAS};
use tandem_common::units::format_bytes;
use tandem_common::{Context, HistoryId, Settings};
use tandem_following::{CcrServices, retired};
use tandem_state::groups::Group;
use tandem_state::{ClusterState, IndexState};

/// The indices that the group covers, by name.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Inventory(BTreeMap<String, IndexSummary>);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct IndexSummary {
    /// The size of its primaries; `None` unless all have reported.
    pub(super) bytes: Option<u64>,
    /// The size of each primary without its translog. Empty if `bytes` is `None`.
    pub(super) shard_bytes: Vec<u64>,
    /// The settings that give a follower its replicas and its nodes.
    pub(super) placement: Settings,
    /// The history of its first shard, and the one that this has forked from.
    histories: Vec<HistoryId>,
    /// How many operations its primaries have ever taken.
    operations: i64,
    /// How many of those came before the fork.
    operations_at_fork: i64,
    created_millis: i64,
}

impl IndexSummary {
    /// Returns the index of that name if it shares a history with this one. The same name is not
    /// enough for a delta resync.
    fn relative_in<'a>(&self, theirs: Option<&'a Inventory>, name: &str) -> Option<&'a Self> {
        theirs?.0.get(name).filter(|other| {
            other
                .histories
                .iter()
                .any(|history| self.histories.contains(history))
        })
    }

    /// Whether a related index is known to have every operation of this one.
    fn is_contained_in(&self, other: &Self) -> bool {
        let mut shared = other.operations;
        if self.histories.first() != other.histories.first() {
            for (forked, source) in [(self, other), (other, self)] {
                if forked
                    .histories
                    .get(1)
                    .is_some_and(|parent| source.histories.contains(parent))
                {
                    shared = shared.min(forked.operations_at_fork);
                }
            }
        }
        self.bytes.is_some() && self.operations <= shared
    }
}

impl Inventory {
    /// Asks the primaries. An open index is measured by its statistics, because its files include
    /// preallocated space.
    #[tandem_common::boxed]
    pub(super) async fn measure(
        services: &CcrServices,
        context: &Context,
        state: &ClusterState,
        group: &Group,
    ) -> Self {
        let indices: Vec<_> = state
            .indices
            .values()
            .filter(|index| group.covers(index))
            .collect();
        let uuids = indices.iter().map(|index| index.uuid.clone()).collect();
        let closed = indices
            .iter()
            .filter(|index| index.state == IndexState::Close)
            .map(|index| &index.uuid)
            .collect();
        let primaries = primary_stats(services, context, state, uuids).await;
        let closed_sizes = retired::sizes_on_disk(services, context, state, closed).await;

        let mut inventory = Self::default();
        for index in indices {
            let primary = |shard: u32| primaries.get(&(index.uuid.clone(), shard));
            let sizes = (0..index.number_of_shards()).map(|shard| {
                primary(shard).map(|copy| copy.stats.store_bytes + copy.stats.translog_bytes)
            });
            let bytes = sizes
                .sum::<Option<u64>>()
                .or_else(|| closed_sizes.get(&index.uuid).copied());

            let shards = index.number_of_shards();
            let stores: Option<Vec<u64>> = (0..shards)
                .map(|shard| primary(shard).map(|copy| copy.stats.index_bytes()))
                .collect();
            // Of a closed index, only the total is known.
            let shard_bytes = stores
                .or_else(|| Some(vec![bytes? / u64::from(shards); shards as usize]))
                .unwrap_or_default();

            let shared = index.without_overrides();
            let mut placement = tiers::replicated_filters(index);
            placement.set(
                NUMBER_OF_REPLICAS.key,
                shared.number_of_replicas().to_string(),
            );
            if let Some(range) = AUTO_EXPAND_REPLICAS.explicit_text(&shared.settings) {
                placement.set(AUTO_EXPAND_REPLICAS.key, range);
            }

            let parent = primary(0)
                .and_then(|copy| copy.fork.as_ref())
                .map(|fork| fork.parent.clone());
            let histories = index
                .shards
                .iter()
                .take(1)
                .map(|shard| shard.history.clone())
                .chain(parent)
                .collect();
            let operations = (0..index.number_of_shards())
                .filter_map(primary)
                .map(|copy| copy.stats.max_seq_no + 1)
                .sum();
            let forks =
                (0..index.number_of_shards()).filter_map(|shard| primary(shard)?.fork.as_ref());
            let operations_at_fork = forks.map(|fork| fork.last.0 + 1).sum();

            inventory.0.insert(
                index.name.clone(),
                IndexSummary {
                    bytes,
                    shard_bytes,
                    placement,
                    histories,
                    operations,
                    operations_at_fork,
                    created_millis: index.creation_date,
                },
            );
        }
        inventory
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&String, &IndexSummary)> {
        self.0.iter()
    }

    /// Returns the names of the indices that share a history with their namesakes in `theirs`.
    pub(super) fn related_to(&self, theirs: Option<&Self>) -> BTreeSet<String> {
        self.0
            .iter()
            .filter(|(name, own)| own.relative_in(theirs, name).is_some())
            .map(|(name, _)| name.clone())
            .collect()
    }

    fn known_bytes(&self) -> u64 {
        self.0
            .values()
            .filter_map(|index| index.bytes)
            .fold(0, u64::saturating_add)
    }

    fn has_unknown_size(&self) -> bool {
        self.0.values().any(|index| index.bytes.is_none())
    }

    /// The total, such as `2.5gb in 3 indices`.
    fn describe(&self) -> String {
        let bound = if self.has_unknown_size() {
            "at least "
        } else {
            ""
        };
        format!(
            "{bound}{} in {}",
            format_bytes(self.known_bytes()),
            tandem_api::text::counted(self.0.len() as u64, "index")
        )
    }

    /// The names with their sizes, largest first.
    fn list(&self) -> String {
        let mut indices: Vec<_> = self.0.iter().collect();
        indices.sort_by_key(|(_, index)| std::cmp::Reverse(index.bytes));
        let size = |index: &IndexSummary| {
            index
                .bytes
                .map_or_else(|| "size unknown".to_owned(), format_bytes)
        };
        listed(
            &indices
                .into_iter()
                .map(|(name, index)| format!("{name} ({})", size(index)))
                .collect::<Vec<_>>(),
        )
    }

    /// Adds to `share` what the standby with this inventory copies and gives up in a first set-up.
    /// Pure.
    pub(super) fn add_to_plan(mut self, request: &Request, share: &mut Share) {
        let here = &request.standby.cluster_name;
        let leader = &request.leader.cluster_name;
        let theirs = request.leader.facts.inventory.as_ref();
        let leader_size =
            theirs.map_or_else(|| "an unknown amount of data".to_owned(), Self::describe);
        share
            .steps
            .push(format!("{here} copies {leader}, which has {leader_size}."));

        if self.0.is_empty() {
            return;
        }

        share.warnings.push(format!(
            "These indices of {here} take the state of those in {leader}, or are retired: {}.",
            self.list()
        ));
        let related = |name: &String, own: &IndexSummary| own.relative_in(theirs, name);
        let has_common_history = self
            .0
            .iter()
            .any(|(name, own)| related(name, own).is_some());
        self.0
            .retain(|name, own| related(name, own).is_none_or(|other| !own.is_contained_in(other)));

        // A former standby that is named as the leader is about as large as production, and only
        // older.
        let newest_there =
            theirs.and_then(|theirs| theirs.0.values().map(|index| index.created_millis).max());
        let is_newer = self.0.iter().any(|(name, own)| {
            related(name, own).is_some() || Some(own.created_millis) > newest_there
        });
        if has_common_history && is_newer {
            share.needs_acceptance = Some(format!(
                "{here} has data that its copy {leader} may lack, and would lose that: {}. The two may be the wrong way round: the \
                 leader is named first.",
                self.list()
            ));
        } else if self.has_unknown_size()
            || self.known_bytes() > theirs.map_or(0, Self::known_bytes)
        {
            share.needs_acceptance = Some(format!(
                "{here} would retire {}, while {leader} has {leader_size}. The two may be the wrong way round: the leader is named first.",
                self.describe()
            ));
        }
    }
}
