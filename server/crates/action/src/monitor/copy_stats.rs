//! Collects the statistics of shard copies from the nodes that have them.

use crate::Services;
use crate::ask::{STATS_TIMEOUT, ask};
use crate::copies::nodes_of;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tandem_common::{Context, HistoryId, IndexUuid, NodeId, PrimaryTerm, SeqNo, log};
use tandem_indices::{Role, ShardKey};
use tandem_shard::{Fork, Lineage, RetentionLease, ShardStats};
use tandem_state::ClusterState;

/// The statistics of one shard copy.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CopyStats {
    /// The index UUID.
    pub uuid: IndexUuid,
    /// The shard number.
    pub shard: u32,
    /// The shard statistics.
    pub stats: ShardStats,
    /// The retention leases.
    pub leases: Vec<RetentionLease>,
    /// The highest op term in the translog.
    pub last_op_term: Option<PrimaryTerm>,
    /// The latest fork, from another cluster's history or from the shard's own before a restore.
    /// Set only on a primary that accepts writes.
    pub fork: Option<ForkStats>,
}

/// The point where a copy forked from a history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForkStats {
    /// The parent history.
    pub parent: HistoryId,
    /// The last operation shared with the parent.
    pub last: SeqNo,
    /// The op term of that operation.
    pub op_term: Option<PrimaryTerm>,
}

impl ForkStats {
    fn of(lineage: &Lineage) -> Option<Self> {
        let Fork { parent, fork } = lineage.forks.last()?;
        Some(Self {
            parent: parent.clone(),
            last: *fork,
            op_term: lineage.op_term_at(*fork),
        })
    }
}

/// Fetches shard statistics from every node that has a copy of these indices. Omits nodes that do
/// not respond.
#[tandem_common::boxed]
pub async fn copy_stats(
    services: &Services,
    context: &Context,
    uuids: Vec<IndexUuid>,
) -> BTreeMap<(NodeId, ShardKey), CopyStats> {
    let nodes = nodes_of(&services.cluster, &uuids);
    let asked = nodes.iter().map(|node| {
        ask(
            services,
            context,
            node,
            GetCopyStats(uuids.clone()),
            STATS_TIMEOUT,
        )
    });
    let mut found = BTreeMap::new();
    for (node, response) in nodes.iter().zip(tandem_common::join_all(asked).await) {
        match response {
            Ok(copies) => found.extend(
                copies
                    .into_iter()
                    .map(|copy| ((node.clone(), (copy.uuid.clone(), copy.shard)), copy)),
            ),
            Err(error) => log::debug!(%node, %error, "a node did not send its statistics"),
        }
    }
    found
}

/// As [`copy_stats`], for the copies that `state` names as primaries.
#[tandem_common::boxed]
pub async fn primary_stats(
    services: &Services,
    context: &Context,
    state: &ClusterState,
    uuids: Vec<IndexUuid>,
) -> BTreeMap<ShardKey, CopyStats> {
    let copies = copy_stats(services, context, uuids).await.into_iter();
    copies
        .filter(|((node, key), _)| state.primary_node(&key.0, key.1) == Some(node))
        .map(|((_, key), copy)| (key, copy))
        .collect()
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// The statistics of the copies of these indices.
    GetCopyStats(uuids: Vec<IndexUuid>) -> Vec<CopyStats>, "Figures" => "Figures" { Ok(local_copy_stats(services, &uuids)) }
}

fn local_copy_stats(services: &Services, uuids: &[IndexUuid]) -> Vec<CopyStats> {
    let stats = services
        .indices
        .open_copies(uuids)
        .into_iter()
        .map(|((uuid, shard), copy)| {
            let lineage = copy.history().lineage;
            // Until the copy accepts writes, its lineage may still end with an older fork.
            let active = services.indices.active(&(uuid.clone(), shard));
            let fork = active
                .filter(|(_, role, _)| *role == Role::Primary)
                .and_then(|_| ForkStats::of(&lineage));
            CopyStats {
                uuid,
                shard,
                stats: copy.stats(),
                leases: copy.leases(),
                last_op_term: lineage.last_op_term(),
                fork,
            }
        });
    stats.collect()
}
