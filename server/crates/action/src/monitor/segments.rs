//! `indices:monitor/segments`: the segments of each shard copy.

use crate::ask::ask;
use crate::copies::nodes_of;
use crate::{Services, ShardsHeader};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tandem_common::{Context, IndexUuid, NodeId, Result};
use tandem_indices::ShardKey;
use tandem_shard::SegmentStats;
use tandem_state::resolve::{self, IndexNames, Purpose};

/// The segments of one shard copy.
#[derive(Clone, Debug)]
pub struct ShardSegments {
    /// The index name.
    pub index: String,
    /// The shard number.
    pub shard: u32,
    /// Whether it is the primary.
    pub primary: bool,
    /// The node that holds the copy.
    pub node: NodeId,
    /// The segments, sorted by number.
    pub segments: Vec<SegmentStats>,
}

/// Returns the segments of each copy of the matching indices, sorted by index and shard.
///
/// # Errors
/// An index is missing or closed, or the request to any node fails.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    indices: IndexNames,
) -> Result<(ShardsHeader, Vec<ShardSegments>)> {
    let state = services.cluster.state();
    let found = resolve::indices(&state, &indices, Purpose::Open)?;
    let uuids: Vec<IndexUuid> = found.iter().map(|index| index.uuid.clone()).collect();
    let nodes = nodes_of(&services.cluster, &uuids);
    let asked = nodes.iter().map(|node| {
        ask(
            services,
            context,
            node,
            GetSegments(uuids.clone()),
            context.remaining(),
        )
    });
    let mut responses: BTreeMap<(&NodeId, ShardKey), Vec<SegmentStats>> = BTreeMap::new();
    for (node, response) in nodes.iter().zip(tandem_common::join_all(asked).await) {
        responses.extend(
            response?
                .into_iter()
                .map(|copy| ((node, (copy.uuid, copy.shard)), copy.segments)),
        );
    }
    let mut all = Vec::new();
    let mut header = ShardsHeader::default();
    for index in found {
        let routing = state.shards(&index.uuid);
        for (shard, copies) in (0u32..).zip(routing) {
            for copy in copies.iter().filter(|copy| !copy.is_target()) {
                header.total += 1;
                let Some(node) = &copy.node else { continue };
                let Some(segments) = responses.remove(&(node, (index.uuid.clone(), shard))) else {
                    continue;
                };
                header.successful += 1;
                all.push(ShardSegments {
                    index: index.name.clone(),
                    shard,
                    primary: copy.primary,
                    node: node.clone(),
                    segments,
                });
            }
        }
    }
    Ok((header, all))
}

/// The segments of one copy.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CopySegments {
    /// The index UUID.
    pub uuid: IndexUuid,
    /// The shard number.
    pub shard: u32,
    /// The segments, sorted by number.
    pub segments: Vec<SegmentStats>,
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// The segments of the copies of these indices.
    GetSegments(uuids: Vec<IndexUuid>) -> Vec<CopySegments>, "Segments" => "Segments" {
        let mut found = Vec::new();
        for ((uuid, shard), copy) in services.indices.open_copies(&uuids) {
            found.push(CopySegments { uuid, shard, segments: copy.segments().await? });
        }
        Ok(found)
    }
}
