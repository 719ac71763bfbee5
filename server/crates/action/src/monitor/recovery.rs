//! `indices:monitor/recovery`, `indices:monitor/shard_stores`: how shard copies were recovered, and
//! which nodes store them.

use super::nodes::{self, NodeDescription};
use crate::Services;
use crate::ask::{STATS_TIMEOUT, ask};
use crate::copies::nodes_of;
use crate::snapshots::origin_of;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::{Context, IndexUuid, NodeId, Result, log};
use tandem_indices::ShardKey;
use tandem_indices::recovery::progress::RecoveryCounters;
use tandem_state::health::Health;
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::snapshots::SnapshotSource;
use tandem_state::{DiscoveryNode, IndexMetadata, IndexOrigin, IndexState, ShardRouting};

/// The recovery source of a shard copy, as OpenSearch reports it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RecoverySource {
    /// A new, empty store.
    EmptyStore,
    /// A store already on the node's disk.
    ExistingStore,
    /// Peer recovery from another node.
    Peer,
    /// A bootstrap from a leader cluster, reported to clients as a snapshot restore.
    Leader {
        /// The remote cluster alias.
        alias: String,
        /// The leader index.
        index: String,
        /// The UUID of the follower index.
        copy: IndexUuid,
    },
    /// A restore from a snapshot.
    Snapshot(Box<SnapshotSource>),
    /// A shrink, split or clone of another index.
    LocalShards,
}

/// The snapshot name reported for the bootstrap of a follower.
pub const SNAPSHOT: &str = "replication-remote-snapshot";

impl RecoverySource {
    /// Returns OpenSearch's name for the recovery type.
    pub fn as_str(&self) -> &'static str {
        match self {
            RecoverySource::EmptyStore => "EMPTY_STORE",
            RecoverySource::ExistingStore => "EXISTING_STORE",
            RecoverySource::Peer => "PEER",
            RecoverySource::Leader { .. } | RecoverySource::Snapshot(_) => "SNAPSHOT",
            RecoverySource::LocalShards => "LOCAL_SHARDS",
        }
    }

    /// Returns the name of the repository, or the one reported for a leader cluster.
    pub fn repository(&self) -> Option<String> {
        match self {
            RecoverySource::Leader { alias, .. } => {
                Some(format!("replication-remote-repo-{alias}"))
            }
            RecoverySource::Snapshot(source) => Some(source.repository.clone()),
            _ => None,
        }
    }

    /// Returns the name of the snapshot, or the one reported for a leader cluster.
    pub fn snapshot(&self) -> Option<&str> {
        match self {
            RecoverySource::Leader { .. } => Some(SNAPSHOT),
            RecoverySource::Snapshot(source) => Some(&source.snapshot),
            _ => None,
        }
    }
}

/// The recovery of one shard copy.
#[derive(Clone, Debug)]
pub struct ShardRecovery {
    /// The shard number.
    pub shard: u32,
    /// Whether the copy is the primary or the primary's relocation target.
    pub primary: bool,
    /// The recovery source.
    pub source: RecoverySource,
    /// Whether the copy is started.
    pub done: bool,
    /// The node that holds the copy.
    pub target: NodeDescription,
    /// The source node, if it is in this cluster.
    pub from: Option<NodeDescription>,
    /// Progress counters and timestamps.
    pub numbers: RecoveryCounters,
}

/// Returns the recoveries of each index, sorted by index name. Omits indices with no assigned copy.
///
/// # Errors
/// No such index.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    indices: IndexNames,
) -> Result<Vec<(String, Vec<ShardRecovery>)>> {
    let state = services.cluster.state();
    let nodes = nodes::all(&services.cluster);
    let wanted = resolve::indices(&state, &indices, Purpose::Metadata)?;
    let numbers = numbers(
        services,
        context,
        wanted.iter().map(|index| index.uuid.clone()).collect(),
    )
    .await;
    let mut found = Vec::new();
    for index in wanted {
        let mut recoveries = Vec::new();
        let shards = state.shards(&index.uuid);
        for (shard, copies) in (0u32..).zip(shards) {
            let primary = copies
                .iter()
                .find(|copy| copy.primary)
                .and_then(|copy| copy.node.as_ref());
            for copy in copies {
                let Some(target) = nodes
                    .iter()
                    .find(|node| copy.node.as_ref() == Some(&node.id))
                else {
                    continue;
                };
                let from = if copy.primary {
                    None
                } else {
                    nodes.iter().find(|node| primary == Some(&node.id))
                };
                let progress = numbers
                    .get(&(target.id.clone(), (index.uuid.clone(), shard)))
                    .copied();
                let of_primary =
                    copy.primary || copy.source_in(copies).is_some_and(|source| source.primary);
                let (source, numbers) =
                    source_of(services, &index, copy, progress.unwrap_or_default());
                let origin = if numbers.has_origin {
                    origin_of(services, context, &target.id, (index.uuid.clone(), shard)).await
                } else {
                    None
                };
                let source = match origin {
                    Some(IndexOrigin::Snapshot(snapshot)) => RecoverySource::Snapshot(snapshot),
                    Some(IndexOrigin::Resize { .. }) => RecoverySource::LocalShards,
                    _ => source,
                };
                recoveries.push(ShardRecovery {
                    shard,
                    primary: of_primary,
                    source,
                    done: copy.is_started(),
                    target: target.clone(),
                    from: from.cloned(),
                    numbers,
                });
            }
        }
        if !recoveries.is_empty() {
            found.push((index.name.clone(), recoveries));
        }
    }
    Ok(found)
}

/// Fetches the recovery progress of these indices, by node and shard. Omits nodes that do not
/// respond.
#[tandem_common::boxed]
pub async fn numbers(
    services: &Services,
    context: &Context,
    uuids: Vec<IndexUuid>,
) -> BTreeMap<(NodeId, ShardKey), RecoveryCounters> {
    let nodes = nodes_of(&services.cluster, &uuids);
    let asked = nodes.iter().map(async |node| {
        let response = ask(
            services,
            context,
            node,
            GetRecoveries(uuids.clone()),
            STATS_TIMEOUT,
        )
        .await;
        (node.clone(), response)
    });
    let mut found = BTreeMap::new();
    for (node, response) in tandem_common::join_all(asked).await {
        match response {
            Ok(numbers) => found.extend(
                numbers
                    .into_iter()
                    .map(|(key, numbers)| ((node.clone(), key), numbers)),
            ),
            Err(error) => log::debug!(%node, %error, "a node did not tell how its copies get on"),
        }
    }
    found
}

fn source_of(
    services: &Services,
    index: &IndexMetadata,
    copy: &ShardRouting,
    mut numbers: RecoveryCounters,
) -> (RecoverySource, RecoveryCounters) {
    let uptime = i64::try_from(services.machine.uptime().as_millis()).unwrap_or(i64::MAX);
    let started = clock::wall_millis().saturating_sub(uptime);
    let source = if let (
        IndexOrigin::Leader {
            alias,
            index: leader,
            ..
        },
        true,
    ) = (&index.origin, numbers.from_leader)
    {
        RecoverySource::Leader {
            alias: alias.clone(),
            index: leader.clone(),
            copy: index.uuid.clone(),
        }
    } else if numbers.start_time > 0 || !copy.primary {
        RecoverySource::Peer
    } else if index.creation_date >= started && index.state == IndexState::Open {
        RecoverySource::EmptyStore
    } else {
        RecoverySource::ExistingStore
    };
    if numbers.start_time == 0 {
        // Opening a local store is reported as instantaneous, at index creation or node start.
        let at = if copy.is_started() {
            index.creation_date.max(started)
        } else {
            clock::wall_millis()
        };
        let end = if copy.is_started() { at } else { 0 };
        (numbers.start_time, numbers.end_time) = (at, end);
    }
    (source, numbers)
}

/// One store of a shard.
#[derive(Clone, Debug)]
pub struct ShardStore {
    /// The node that holds it.
    pub node: DiscoveryNode,
    /// The copy.
    pub copy: ShardRouting,
}

/// The stores of one index by shard number.
pub type IndexStores = (String, Vec<(u32, Vec<ShardStore>)>);

/// Returns the stores of each shard whose health is in `wanted`, sorted by index name.
///
/// # Errors
/// No such index.
#[tandem_common::boxed]
pub async fn shard_stores(
    cluster: &ClusterService,
    _context: &Context,
    indices: IndexNames,
    wanted: &[Health],
) -> Result<Vec<IndexStores>> {
    let state = cluster.state();
    let mut found = Vec::new();
    for index in resolve::indices(&state, &indices, Purpose::Metadata)? {
        let index: Arc<IndexMetadata> = index;
        let mut stores = Vec::new();
        let shards = state.shards(&index.uuid);
        for (shard, copies) in (0u32..).zip(shards) {
            if !wanted.contains(&health_of(copies)) {
                continue;
            }
            let held = copies.iter().filter_map(|copy| {
                let node = state.nodes.get(copy.node.as_ref()?)?;
                Some(ShardStore {
                    node: node.clone(),
                    copy: copy.clone(),
                })
            });
            stores.push((shard, held.collect()));
        }
        if !stores.is_empty() {
            found.push((index.name.clone(), stores));
        }
    }
    Ok(found)
}

fn health_of(copies: &[ShardRouting]) -> Health {
    match copies.iter().find(|copy| copy.primary) {
        Some(primary) if primary.is_started() => {
            if copies.iter().all(ShardRouting::is_started) {
                Health::Green
            } else {
                Health::Yellow
            }
        }
        _ => Health::Red,
    }
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// The recovery progress of the copies of these indices.
    GetRecoveries(uuids: Vec<IndexUuid>) -> Vec<(ShardKey, RecoveryCounters)>, "Recoveries" => "Recoveries" {
        Ok(services.indices.recoveries(&uuids))
    }
}
