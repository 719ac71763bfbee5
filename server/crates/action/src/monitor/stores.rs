//! The data path and last commit of shard copies. Costs a file read per copy, so only shard-level
//! responses include them.

use super::node_stats::data_path;
use super::stats::IndexStats;
use crate::Services;
use crate::ask::{STATS_TIMEOUT, ask};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::{Context, IndexUuid, NodeId, Result, blocking};
use tandem_indices::ShardKey;
use tandem_shard::CommitStats;

/// The store of one copy.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Store {
    /// The data directory of its node.
    pub data_path: String,
    /// Its last durable commit.
    pub commit: Option<CommitStats>,
}

/// Fills in the store of every copy whose node reports it.
#[tandem_common::boxed]
pub async fn describe(services: &Services, context: &Context, indices: &mut [IndexStats]) {
    let uuids: Vec<IndexUuid> = indices.iter().map(|index| index.uuid.clone()).collect();
    let answering = indices
        .iter()
        .flat_map(|index| &index.copies)
        .filter(|copy| copy.stats.is_some());
    let nodes: BTreeSet<NodeId> = answering.filter_map(|copy| copy.node.clone()).collect();
    let asked = nodes.iter().map(|node| {
        ask(
            services,
            context,
            node,
            GetStores(uuids.clone()),
            STATS_TIMEOUT,
        )
    });
    let mut found = BTreeMap::new();
    for (node, response) in nodes.iter().zip(tandem_common::join_all(asked).await) {
        if let Ok(stores) = response {
            found.extend(
                stores
                    .into_iter()
                    .map(|(key, store)| ((node.clone(), key), store)),
            );
        }
    }
    for index in indices {
        for copy in &mut index.copies {
            copy.store = copy
                .node
                .clone()
                .and_then(|node| found.remove(&(node, (index.uuid.clone(), copy.shard))));
        }
    }
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// The stores of the copies of these indices.
    GetStores(uuids: Vec<IndexUuid>) -> Vec<(ShardKey, Store)>, "Stores" => "Stores" { local(services, &uuids).await }
}

/// The stores of this node's open copies of these indices.
async fn local(services: &Services, uuids: &[IndexUuid]) -> Result<Vec<(ShardKey, Store)>> {
    let keys: Vec<ShardKey> = services
        .indices
        .open_copies(uuids)
        .into_iter()
        .map(|(key, _)| key)
        .collect();
    let indices = services.indices.clone();
    let data_path = data_path(services);
    let read = move |key| {
        // A copy may be deleted or replaced concurrently. That must not fail the request for the
        // others.
        let commit = CommitStats::read(&indices.shard_folder(&key))
            .ok()
            .flatten();
        (
            key,
            Store {
                data_path: data_path.clone(),
                commit,
            },
        )
    };
    blocking::run(move || Ok(keys.into_iter().map(read).collect())).await
}
