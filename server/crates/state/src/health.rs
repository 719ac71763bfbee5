//! Shard, index and cluster health. It is derived from the routing and never stored.

use super::{ClusterState, CopyState, IndexMetadata, ShardRouting};
use std::collections::BTreeMap;
use tandem_common::settings::catalogue::AWARENESS;

/// The health of a shard, an index or the cluster, from worst to best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Health {
    /// A primary is missing.
    Red,
    /// A replica is missing.
    Yellow,
    /// Every copy is started.
    Green,
}

impl Health {
    /// Returns the status name that OpenSearch uses.
    pub fn as_str(self) -> &'static str {
        match self {
            Health::Red => "red",
            Health::Yellow => "yellow",
            Health::Green => "green",
        }
    }
}

/// The number of copies in each state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CopyCounts {
    /// Started primaries.
    pub active_primary: u32,
    /// Started copies.
    pub active: u32,
    /// Initializing copies.
    pub initializing: u32,
    /// Unassigned copies.
    pub unassigned: u32,
    /// Started copies that are relocating.
    pub relocating: u32,
    /// Unassigned replicas whose allocation is delayed until their node returns.
    pub delayed: u32,
}

impl CopyCounts {
    /// Adds `other` to these counts.
    pub fn add(&mut self, other: CopyCounts) {
        self.active_primary += other.active_primary;
        self.active += other.active;
        self.initializing += other.initializing;
        self.unassigned += other.unassigned;
        self.relocating += other.relocating;
        self.delayed += other.delayed;
    }
}

/// The counts for the nodes that share one value of an attribute.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodesOfValue {
    /// The number of data nodes.
    pub data_nodes: u32,
    /// The copies on those nodes.
    pub copies: CopyCounts,
}

/// Returns node and copy counts per attribute value, for `attribute` or else for each awareness
/// attribute in order.
pub fn of_attributes(
    state: &ClusterState,
    attribute: Option<&str>,
) -> Vec<(String, BTreeMap<String, NodesOfValue>)> {
    let attributes = match attribute {
        Some(attribute) => vec![attribute.to_owned()],
        None => AWARENESS.get(state),
    };
    let of = |attribute: String| {
        let mut values: BTreeMap<String, NodesOfValue> = BTreeMap::new();
        for node in state.nodes.values().filter(|node| node.is_data()) {
            if let Some(value) = node.attributes.get(&attribute) {
                values.entry(value.clone()).or_default().data_nodes += 1;
            }
        }
        for copies in state.routing.values().flat_map(|routing| &routing.shards) {
            for copy in copies {
                let node = copy.node.as_ref().and_then(|id| state.nodes.get(id));
                let Some(found) =
                    node.and_then(|node| values.get_mut(node.attributes.get(&attribute)?))
                else {
                    continue;
                };
                found.copies.active += u32::from(copy.is_started());
                found.copies.initializing += u32::from(copy.state == CopyState::Initializing);
                found.copies.relocating += u32::from(copy.target_in(copies).is_some());
            }
        }
        (attribute, values)
    };
    attributes.into_iter().map(of).collect()
}

/// Returns how many copies of each shard the health of an index asks for, if that is fewer than its
/// settings do.
///
/// A standby takes the number of replicas from its leader, which may have more nodes. It keeps that
/// number, so that it gets the replicas when nodes join, but it is not unhealthy for being small.
pub fn copies_max(state: &ClusterState, index: &IndexMetadata) -> Option<usize> {
    let is_on_standby = state
        .group_of_follower(&index.name)
        .is_some_and(|group| group.options.standby);
    is_on_standby.then(|| state.nodes.values().filter(|node| node.is_data()).count())
}

/// The health and counts of one shard. Beyond [`copies_max`], replicas that have never had a node
/// are left out. One that has lost its node still counts, because the cluster has then shrunk.
pub fn of_shard(copies: &[ShardRouting], copies_max: Option<usize>) -> (Health, CopyCounts) {
    let mut counts = CopyCounts::default();
    // A relocation target does not count as an extra copy.
    let counted = || copies.iter().filter(|copy| !copy.is_target());
    for copy in counted() {
        match copy.state {
            CopyState::Started => {
                counts.active += 1;
                counts.active_primary += u32::from(copy.primary);
                counts.relocating += u32::from(copy.target_in(copies).is_some());
            }
            CopyState::Initializing => counts.initializing += 1,
            CopyState::Unassigned => {
                counts.unassigned += 1;
                let delayed = copy
                    .unassigned
                    .as_ref()
                    .is_some_and(|why| why.delayed_until.is_some());
                counts.delayed += u32::from(delayed && !copy.primary);
            }
        }
    }

    let never_placed = counted().filter(|copy| {
        !copy.primary
            && copy
                .unassigned
                .as_ref()
                .is_some_and(|why| why.last_node.is_none())
    });
    let never_placed = never_placed
        .filter(|copy| copy.state == CopyState::Unassigned)
        .count();
    let surplus = copies_max
        .map_or(0, |most| counted().count().saturating_sub(most))
        .min(never_placed);
    counts.unassigned -= u32::try_from(surplus).unwrap_or(0);

    let health = if counts.active_primary == 0 {
        Health::Red
    } else if counts.active as usize + surplus == counted().count() {
        Health::Green
    } else {
        Health::Yellow
    };
    (health, counts)
}

/// The health and counts of one index.
pub fn of_index(state: &ClusterState, index: &IndexMetadata) -> (Health, CopyCounts) {
    let mut total = CopyCounts::default();
    let mut worst = Health::Green;
    let copies_max = copies_max(state, index);
    for copies in state.shards(&index.uuid) {
        let (health, counts) = of_shard(copies, copies_max);
        worst = worst.min(health);
        total.add(counts);
    }
    (worst, total)
}
