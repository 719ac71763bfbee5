//! The cluster manager polls the disk usage of the data nodes and updates the cluster state when a disk crosses a watermark.

use super::node_stats;
use crate::Services;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{BLOCKS_READ_ONLY_ALLOW_DELETE, DISK_CHECK_INTERVAL, DISK_THRESHOLD};
use tandem_common::{Action, Context, NodeId, Result, Settings, log};
use tandem_state::allocation::watermarks;
use tandem_state::command::{Command, UpdateDisks, UpdateIndexSettings};
use tandem_state::{DiskLevel, DiskPressure};

/// The minimum polling interval, as in OpenSearch.
const INTERVAL_MIN: Duration = Duration::from_secs(10);
const ACTION: Action = Action("cluster:monitor/nodes/info");

/// Starts the polling task.
pub fn start(services: &Services) {
    let services = services.clone();
    services.tasks.clone().spawn("watch-disks", async move {
        loop {
            if services.cluster.is_manager()
                && let Err(error) = poll_disks(&services).await
            {
                log::debug!(%error, "the disks of the nodes are looked at again later");
            }
            let interval = DISK_CHECK_INTERVAL.get(&services.cluster_settings()).or_else(|| DISK_CHECK_INTERVAL.default_value());
            clock::sleep(interval.unwrap_or_default().max(INTERVAL_MIN)).await;
        }
    });
}

async fn poll_disks(services: &Services) -> Result<()> {
    let context = Context::background(ACTION);
    let settings = services.cluster_settings();
    let known = services.cluster.state().disks.clone();
    let mut disks: BTreeMap<NodeId, DiskPressure> = BTreeMap::new();
    if DISK_THRESHOLD.get(&settings) {
        for (node, stats) in node_stats::execute(services, &context, "data:true").await? {
            let pressure = match stats {
                Ok(stats) => watermarks::pressure(&settings, stats.disk.total, stats.disk.available),
                // A node that does not respond keeps its last known level.
                Err(_) => known.get(&node.id).copied(),
            };
            disks.extend(pressure.map(|pressure| (node.id, pressure)));
        }
    }
    let levels = |disks: &BTreeMap<NodeId, DiskPressure>| -> Vec<(NodeId, DiskLevel)> {
        disks.iter().map(|(node, disk)| (node.clone(), disk.level)).collect()
    };
    if levels(&disks) != levels(&known) {
        log::info!(full = disks.len(), "disks have passed a watermark");
        if known.values().any(|disk| disk.level == DiskLevel::High) {
            release_blocks(&services.cluster, &context, &disks).await?;
        }
        services.cluster.submit(&context, Command::UpdateDisks(UpdateDisks { disks })).await?;
    }
    Ok(())
}

/// Releases the flood-stage block of indices whose disks are all below the high watermark.
///
/// [`UpdateDisks`] releases it only when a disk drops there directly from flood stage. That command cannot change, because older nodes
/// apply it too.
async fn release_blocks(cluster: &ClusterService, context: &Context, disks: &BTreeMap<NodeId, DiskPressure>) -> Result<()> {
    let state = cluster.state();
    let is_full = |node: &NodeId| disks.get(node).is_some_and(|disk| disk.level >= DiskLevel::High);
    let blocked = state.indices.values().filter(|index| BLOCKS_READ_ONLY_ALLOW_DELETE.get(&index.settings));
    let relieved = blocked.filter(|index| !state.shards(&index.uuid).iter().flatten().filter_map(|copy| copy.node.as_ref()).any(is_full));
    let uuids: Vec<_> = relieved.map(|index| index.uuid.clone()).collect();
    if !uuids.is_empty() {
        let changes = Settings::from_json(&serde_json::json!({BLOCKS_READ_ONLY_ALLOW_DELETE.key: null}))?;
        cluster
            .submit(context, Command::UpdateIndexSettings(UpdateIndexSettings { uuids, changes, preserve_existing: false, release: None }))
            .await?;
    }
    Ok(())
}
