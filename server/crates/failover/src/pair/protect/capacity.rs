//! Tells in the plan whether the standby can hold the leader's data. [`room`] and [`tiers`] decide;
//! this gathers what they need.
//!
//! Only a new pair is refused, and only if not even the primaries fit. A later run also repairs
//! trust and addresses, so it just warns. A missing tier is a warning too, because the override
//! that switches it off can be set only once the group exists.

use super::definition::{listed, whole_cluster};
use super::inventory::IndexSummary;
use super::room::{self, Shortage, WantedShard};
use super::tiers::{self, TierDemand};
use super::{GROUP, Request, Share};
use std::collections::{BTreeMap, BTreeSet};
use tandem_action::ask::{STATS_TIMEOUT, ask};
use tandem_action::monitor::copy_stats::copy_stats;
use tandem_action::monitor::node_stats;
use tandem_action::monitor::recovery::GetRecoveries;
use tandem_common::settings;
use tandem_common::settings::catalogue::{
    ALLOCATION_EXCLUDE, ALLOCATION_INCLUDE, ALLOCATION_REQUIRE, AUTO_EXPAND_REPLICAS,
    DISK_THRESHOLD, NUMBER_OF_REPLICAS,
};
use tandem_common::units::format_bytes;
use tandem_common::{Context, IndexUuid, NodeId, Settings};
use tandem_following::CcrServices;
use tandem_indices::ShardKey;
use tandem_state::allocation::watermarks::Watermarks;
use tandem_state::{ClusterState, DiskLevel, DiskUsage, IndexMetadata, node_filters};

/// An index of the leader that the group covers.
struct ProtectedIndex<'a> {
    name: &'a str,
    summary: &'a IndexSummary,
    /// Its replicas and allocation filters on the standby.
    settings: Settings,
    /// The standby's index that follows it, or that a delta resync will begin with.
    local: Option<&'a IndexMetadata>,
    is_followed: bool,
}

/// The data nodes of the standby.
struct DataNodes {
    ids: Vec<NodeId>,
    /// Each as a cluster of its own, to try filters on. `None` if the cluster's filters exclude it.
    alone: Vec<Option<ClusterState>>,
}

/// The bytes that each copy has on its node.
type HeldBytes = BTreeMap<(NodeId, ShardKey), u64>;

/// Adds to the standby's `share` what it lacks to hold the leader's data. `related` names its
/// indices that share a history with the leader's.
#[tandem_common::boxed]
pub(super) async fn check(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    request: &Request,
    related: &BTreeSet<String>,
    share: &mut Share,
) {
    let here = &state.cluster_name;
    let leader = &request.leader.cluster_name;
    let facts = &request.leader.facts;
    let group = state
        .groups
        .get(GROUP)
        .map_or_else(whole_cluster, |group| group.as_ref().clone());
    let overrides = group.rule.settings.with_index_prefix();
    let covered = facts
        .inventory
        .iter()
        .flat_map(|inventory| inventory.iter())
        .filter(|(name, _)| group.covers_name(name));
    let indices: Vec<_> = covered
        .map(|(name, summary)| ProtectedIndex::new(state, name, summary, &overrides, related))
        .collect();

    let of_indices = indices.iter().map(|index| TierDemand {
        source: format!("index {}", index.name),
        filters: index.settings.clone(),
    });
    // Overrides apply to followers. After a failover, policies and templates set their filters
    // without them.
    let by_override = format!(
        "Give a node the attribute, or switch the filter off there with `tandem replication group edit {GROUP} --setting KEY=null`."
    );
    let of_future = facts.tier_demands.clone().unwrap_or_default();
    for (demands, advice) in [
        (of_indices.collect(), by_override.as_str()),
        (of_future, "Give a node the attribute."),
    ] {
        for (filters, sources) in tiers::missing(state, &demands) {
            share.warnings.push(format!(
                "No data node of {here} satisfies the allocation filter {filters} of {}, so those shards cannot be placed there. {advice}",
                listed(&Vec::from_iter(sources))
            ));
        }
    }

    let unmeasured = indices
        .iter()
        .filter(|index| index.summary.bytes.is_none() && !index.is_followed);
    let unmeasured: Vec<String> = unmeasured.map(|index| index.name.to_owned()).collect();
    if !unmeasured.is_empty() {
        share.warnings.push(format!(
            "{leader} cannot tell the size of {}, so {here} may lack the room for it.",
            listed(&unmeasured)
        ));
    }

    let nodes = DataNodes::of(state);
    let held = held_bytes(services, context, &nodes, &indices).await;
    let shards: Vec<WantedShard> = indices
        .iter()
        .flat_map(|index| index.wanted_shards(state, &nodes, &held))
        .collect();
    if nodes.ids.is_empty() || !shards.iter().any(WantedShard::needs_room) {
        return;
    }
    let Some(disks) = disks(services, context, &nodes).await else {
        share.warnings.push(format!("Not every data node of {here} reports its free space, so the data of {leader} may not fit."));
        return;
    };

    let settings = services.cluster_settings();
    let watermarks = Watermarks::new(&settings);
    let shortage_below = |level: DiskLevel| {
        let room = |disk: &DiskUsage| {
            if DISK_THRESHOLD.get(&settings) {
                watermarks.room_below(level, disk)
            } else {
                disk.available
            }
        };
        let rooms: Vec<u64> = disks.iter().map(room).collect();
        room::shortage(&rooms, &shards)
    };

    // A single node has nowhere to move shards to, and so takes them up to the flood stage. Several
    // take no replica above the low watermark.
    let (limit, advised) = if nodes.ids.len() == 1 {
        (DiskLevel::Flood, DiskLevel::High)
    } else {
        (DiskLevel::High, DiskLevel::Low)
    };
    if let Some(shortage) = shortage_below(limit) {
        let is_certain = !matches!(shortage, Shortage::Copies { .. });
        let list = if is_certain && state.standby_group().is_none() {
            &mut share.obstacles
        } else {
            &mut share.warnings
        };
        list.push(describe(&shortage, limit, here, leader));
    } else if let Some(shortage) = shortage_below(advised) {
        share
            .warnings
            .push(describe(&shortage, advised, here, leader));
    }
}

fn describe(shortage: &Shortage, level: DiskLevel, here: &str, leader: &str) -> String {
    let watermark = match level {
        DiskLevel::Low => "the low watermark",
        DiskLevel::High => "the high watermark",
        DiskLevel::Flood => "the flood stage",
    };
    match shortage {
        Shortage::Shard {
            index,
            bytes,
            largest_room,
        } => format!(
            "A shard of {index} has {}, and no node of {here} that may take it has more than {} free below {watermark}. Give \
             {here} a larger disk.",
            format_bytes(*bytes),
            format_bytes(*largest_room)
        ),
        Shortage::Primaries { needed, room } => format!(
            "{here} needs {} more for one copy of {leader}'s data, and has {} free below {watermark}. Add disks or nodes.",
            format_bytes(*needed),
            format_bytes(*room)
        ),
        Shortage::Copies { needed, unplaced } => format!(
            "{here} needs about {} more for its copies of {leader}'s data, of which {} may not fit below {watermark}. Add disks or \
             nodes, or keep fewer replicas there.",
            format_bytes(*needed),
            format_bytes(*unplaced)
        ),
    }
}

impl<'a> ProtectedIndex<'a> {
    fn new(
        state: &'a ClusterState,
        name: &'a str,
        summary: &'a IndexSummary,
        overrides: &Settings,
        related: &BTreeSet<String>,
    ) -> Self {
        let local = state.indices.get(name).map(|index| &**index);
        let follower = local.filter(|index| {
            state
                .replications
                .get(name)
                .is_some_and(|entry| entry.follows(index))
        });
        let mut settings = summary.placement.clone();
        settings.apply(overrides);
        Self {
            name,
            summary,
            // A follower may have overrides of its own.
            settings: follower.map_or(settings, |index| Settings::clone(&index.settings)),
            local: if related.contains(name) {
                follower.or(local)
            } else {
                follower
            },
            is_followed: follower.is_some(),
        }
    }

    fn copies(&self) -> usize {
        let range = settings::replicas(
            AUTO_EXPAND_REPLICAS.key,
            AUTO_EXPAND_REPLICAS.text(&self.settings),
        )
        .ok()
        .flatten();
        // Without either setting, only the primaries are certain.
        let replicas = range
            .map(|(_, most)| most)
            .or_else(|| NUMBER_OF_REPLICAS.explicit(&self.settings))
            .unwrap_or(0);
        (replicas as usize).saturating_add(1)
    }

    fn wanted_shards(
        &self,
        state: &ClusterState,
        nodes: &DataNodes,
        held: &HeldBytes,
    ) -> Vec<WantedShard> {
        let allowed_nodes = nodes.allowed_by(&self.settings);
        let mut shards = Vec::new();
        for (shard, bytes) in (0u32..).zip(self.summary.shard_bytes.iter().copied()) {
            let mut holders = BTreeMap::new();
            if let Some(index) = self.local {
                for copy in state
                    .copies(&index.uuid, shard)
                    .iter()
                    .filter(|copy| !copy.is_target())
                {
                    let Some(node) = nodes
                        .ids
                        .iter()
                        .position(|id| copy.node.as_ref() == Some(id))
                    else {
                        continue;
                    };
                    let present = held
                        .get(&(nodes.ids[node].clone(), (index.uuid.clone(), shard)))
                        .copied();
                    // A follower merges on its own, so a whole copy may be smaller than the
                    // leader's.
                    let is_whole = copy.is_started() && (self.is_followed || present.is_none());
                    holders.insert(
                        node,
                        if is_whole {
                            0
                        } else {
                            bytes.saturating_sub(present.unwrap_or(0))
                        },
                    );
                }
            }
            let index = self.name.to_owned();
            shards.push(WantedShard {
                index,
                bytes,
                copies: self.copies(),
                allowed_nodes: allowed_nodes.clone(),
                holders,
            });
        }
        shards
    }
}

impl DataNodes {
    fn of(state: &ClusterState) -> Self {
        let settings = state.effective_settings();
        let mut cluster_filters = Settings::new();
        for (of_cluster, (_, of_index)) in
            [ALLOCATION_REQUIRE, ALLOCATION_INCLUDE, ALLOCATION_EXCLUDE]
                .into_iter()
                .zip(tiers::FILTERS)
        {
            for (key, value) in settings.iter() {
                if let Some(attribute) = key.strip_prefix(of_cluster.prefix()) {
                    cluster_filters
                        .insert(format!("{}{attribute}", of_index.prefix()), value.clone());
                }
            }
        }
        let mut nodes = Self {
            ids: Vec::new(),
            alone: Vec::new(),
        };
        for node in state.nodes.values().filter(|node| node.is_data()) {
            let alone = ClusterState {
                nodes: [(node.id.clone(), node.clone())].into(),
                ..ClusterState::default()
            };
            nodes.ids.push(node.id.clone());
            nodes.alone.push(
                node_filters::unsatisfied(&alone, &cluster_filters)
                    .is_none()
                    .then_some(alone),
            );
        }
        nodes
    }

    /// Returns the nodes that may hold an index. If none may, it is all: that is reported as a
    /// tier, and the data still need room.
    fn allowed_by(&self, settings: &Settings) -> Vec<usize> {
        let is_allowed = |node: &usize| {
            self.alone[*node]
                .as_ref()
                .is_some_and(|alone| node_filters::unsatisfied(alone, settings).is_none())
        };
        let allowed: Vec<usize> = (0..self.ids.len()).filter(is_allowed).collect();
        if allowed.is_empty() {
            (0..self.ids.len()).collect()
        } else {
            allowed
        }
    }
}

/// Asks for what the copies under way have received, and for the sizes of those that do not follow
/// yet.
#[tandem_common::boxed]
async fn held_bytes(
    services: &CcrServices,
    context: &Context,
    nodes: &DataNodes,
    indices: &[ProtectedIndex<'_>],
) -> HeldBytes {
    let mut followers: Vec<IndexUuid> = Vec::new();
    let mut others: Vec<IndexUuid> = Vec::new();
    for index in indices {
        let list = if index.is_followed {
            &mut followers
        } else {
            &mut others
        };
        list.extend(index.local.map(|local| local.uuid.clone()));
    }

    let mut held = HeldBytes::new();
    for (copy, reported) in copy_stats(services, context, others).await {
        held.insert(copy, reported.stats.index_bytes());
    }

    if followers.is_empty() {
        return held;
    }

    let mut asked = Vec::new();
    for node in &nodes.ids {
        asked.push(ask(
            &**services,
            context,
            node,
            GetRecoveries(followers.clone()),
            STATS_TIMEOUT,
        ));
    }
    for (node, recoveries) in nodes.ids.iter().zip(tandem_common::join_all(asked).await) {
        held.extend(
            recoveries
                .unwrap_or_default()
                .into_iter()
                .map(|(key, counters)| ((node.clone(), key), counters.bytes_recovered)),
        );
    }
    held
}

/// Returns the disk of each data node; `None` unless all report theirs.
#[tandem_common::boxed]
async fn disks(
    services: &CcrServices,
    context: &Context,
    nodes: &DataNodes,
) -> Option<Vec<DiskUsage>> {
    let reported = node_stats::execute(services, context, "data:true")
        .await
        .ok()?;
    let state = services.cluster.state();
    let disk_of = |id: &NodeId| {
        let disk = &reported
            .iter()
            .find(|(node, _)| node.id == *id)?
            .1
            .as_ref()
            .ok()?
            .disk;
        (disk.total > 0).then(|| state.disk_usage_with(id, disk.total, disk.available))
    };
    nodes.ids.iter().map(disk_of).collect()
}
