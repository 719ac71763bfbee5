//! `indices:monitor/stats`: index and shard statistics.

use super::health;
use crate::monitor::copy_stats::{CopyStats, copy_stats};
use crate::{Services, ShardsHeader};
use std::collections::BTreeMap;
use tandem_common::{Context, IndexUuid, NodeId, Result, blocking};
use tandem_indices::ShardKey;
use tandem_shard::{ShardStats, stored_segments};
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::{ClusterState, IndexMetadata, IndexState, ShardRouting};

/// One retention lease.
#[derive(Clone, Debug)]
pub struct LeaseDescription {
    /// The lease id.
    pub id: String,
    /// The lowest retained sequence number.
    pub retaining_seq_no: i64,
    /// The last renewal, in epoch milliseconds.
    pub timestamp: i64,
    /// The component that acquired the lease.
    pub source: String,
}

/// One shard copy.
#[derive(Clone, Debug)]
pub struct ShardCopy {
    /// The shard number.
    pub shard: u32,
    /// Whether it is the primary.
    pub primary: bool,
    /// The routing table entry.
    pub routing: ShardRouting,
    /// `STARTED`, `RELOCATING`, `INITIALIZING`, `UNASSIGNED`.
    pub state: &'static str,
    /// The target node, if the copy is relocating.
    pub relocating_to: Option<NodeId>,
    /// The node that the copy is assigned to.
    pub node: Option<NodeId>,
    /// The node's name.
    pub node_name: Option<String>,
    /// The statistics, if the copy is open.
    pub stats: Option<ShardStats>,
    /// The store, filled in by [`super::stores::describe`].
    pub store: Option<super::stores::Store>,
    /// The retention leases (primaries only).
    pub leases: Vec<LeaseDescription>,
    /// The primary term of the shard.
    pub primary_term: u64,
}

/// The statistics of one index.
#[derive(Clone, Debug)]
pub struct IndexStats {
    /// The index name.
    pub index: String,
    /// The index UUID.
    pub uuid: IndexUuid,
    /// The index health.
    pub health: tandem_state::health::Health,
    /// Open or closed.
    pub open: bool,
    /// The number of primary shards.
    pub number_of_shards: u32,
    /// The number of replicas per shard.
    pub number_of_replicas: u32,
    /// Epoch milliseconds.
    pub creation_date: i64,
    /// Every copy, unassigned ones too.
    pub copies: Vec<ShardCopy>,
}

/// Sums the statistics of the copies. Returns `None` if no copy has any.
pub fn sum_of<'a>(copies: impl IntoIterator<Item = &'a ShardCopy>) -> Option<ShardStats> {
    let mut sum: Option<ShardStats> = None;
    for stats in copies.into_iter().filter_map(|copy| copy.stats.as_ref()) {
        *sum.get_or_insert_default() += stats;
    }
    sum
}

/// Sums the statistics of the copies on one node.
pub fn sum_on(node: &NodeId, indices: &[IndexStats]) -> ShardStats {
    sum_of(
        indices
            .iter()
            .flat_map(|index| &index.copies)
            .filter(|copy| copy.node.as_ref() == Some(node)),
    )
    .unwrap_or_default()
}

/// Returns the statistics of the matching indices, sorted by name. The header counts shard copies.
/// With `forbid_closed`, naming a closed index is an error. With `with_unloaded`, the segments of
/// closed copies on this node are counted from disk.
///
/// # Errors
/// No such index.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    indices: IndexNames,
    forbid_closed: bool,
    with_unloaded: bool,
) -> Result<(ShardsHeader, Vec<IndexStats>)> {
    let state = services.cluster.state();
    let found = resolve::indices(
        &state,
        &indices,
        if forbid_closed {
            Purpose::Open
        } else {
            Purpose::Metadata
        },
    )?;
    // Skip closed indices: their copies may still be shutting down.
    let open = found.iter().filter(|index| index.state == IndexState::Open);
    let stats = copy_stats(
        services,
        context,
        open.map(|index| index.uuid.clone()).collect(),
    )
    .await;
    let mut all: Vec<IndexStats> = found
        .iter()
        .map(|index| index_stats(services, &state, index, &stats))
        .collect();
    if with_unloaded {
        all = count_unloaded(services, all).await?;
    }
    let mut header = ShardsHeader::default();
    for copy in all.iter().flat_map(|index| &index.copies) {
        header.total += 1;
        header.successful += u32::from(copy.routing.is_started());
    }
    Ok((header, all))
}

/// Adds the segments of the copies of this node that are not open.
async fn count_unloaded(services: &Services, mut all: Vec<IndexStats>) -> Result<Vec<IndexStats>> {
    let services = services.clone();
    blocking::run(move || {
        for index in &mut all {
            for copy in index.copies.iter_mut().filter(|copy| copy.stats.is_none()) {
                if copy.node.as_ref() == Some(&services.cluster.local_node().id) {
                    let folder = services
                        .indices
                        .shard_folder(&(index.uuid.clone(), copy.shard));
                    copy.stats = Some(ShardStats {
                        segments: stored_segments(&folder)?,
                        ..ShardStats::default()
                    });
                }
            }
        }
        Ok(all)
    })
    .await
}

type StatsByCopy = BTreeMap<(NodeId, ShardKey), CopyStats>;

fn index_stats(
    services: &Services,
    state: &ClusterState,
    index: &IndexMetadata,
    stats: &StatsByCopy,
) -> IndexStats {
    let mut copies = Vec::new();
    let routing = state.shards(&index.uuid);
    for (number, shard) in (0u32..).zip(routing) {
        let primary_term = index
            .shards
            .get(number as usize)
            .map_or(0, |shard| shard.primary_term.0);
        let counted = shard.iter().filter(|copy| !copy.is_target());
        copies.extend(counted.map(|copy| ShardCopy {
            relocating_to: copy.target_in(shard).and_then(|target| target.node.clone()),
            state: if copy.target_in(shard).is_some() {
                "RELOCATING"
            } else {
                copy.state.as_str()
            },
            ..shard_copy(stats, state, index, number, copy, primary_term)
        }));
    }
    IndexStats {
        index: index.name.clone(),
        uuid: index.uuid.clone(),
        health: health::status_of(services, state, index),
        open: index.state == IndexState::Open,
        number_of_shards: index.number_of_shards(),
        number_of_replicas: index.number_of_replicas(),
        creation_date: index.creation_date,
        copies,
    }
}

fn shard_copy(
    by_copy: &StatsByCopy,
    state: &ClusterState,
    index: &IndexMetadata,
    shard: u32,
    copy: &ShardRouting,
    primary_term: u64,
) -> ShardCopy {
    let found = copy
        .node
        .as_ref()
        .and_then(|node| by_copy.get(&(node.clone(), (index.uuid.clone(), shard))));
    let stats = found.map(|found| found.stats.clone());
    let leases = found.map(|found| found.leases.clone()).unwrap_or_default();
    ShardCopy {
        shard,
        primary: copy.primary,
        routing: copy.clone(),
        state: copy.state.as_str(),
        relocating_to: None,
        node: copy.node.clone(),
        node_name: copy
            .node
            .as_ref()
            .and_then(|node| state.nodes.get(node))
            .map(|node| node.name.clone()),
        stats,
        store: None,
        leases: leases
            .into_iter()
            .map(|lease| LeaseDescription {
                id: lease.id,
                retaining_seq_no: lease.retaining_seq_no.0,
                timestamp: lease.timestamp,
                source: lease.source,
            })
            .collect(),
        primary_term,
    }
}
