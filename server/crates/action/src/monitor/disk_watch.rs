//! The cluster manager polls the disk usage of the data nodes, and updates the cluster state when a
//! disk crosses a watermark or when the sizes that allocation goes by are outdated. Each data node
//! also measures its own disk, for its statistics and its log.

use crate::Services;
use crate::ask::{STATS_TIMEOUT, ask};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{
    BLOCKS_READ_ONLY_ALLOW_DELETE, DISK_CHECK_INTERVAL, DISK_THRESHOLD,
};
use tandem_common::units::format_bytes;
use tandem_common::{Action, Context, NodeId, Result, Settings, log};
use tandem_state::allocation::sizes;
use tandem_state::allocation::sizes::DiskReport;
use tandem_state::allocation::watermarks::Watermarks;
use tandem_state::command::{Command, UpdateDisks, UpdateIndexSettings};
use tandem_state::{DiskLevel, DiskPressure, DiskUsage};

/// The minimum polling interval, as in OpenSearch.
const INTERVAL_MIN: Duration = Duration::from_secs(10);
const ACTION: Action = Action("cluster:monitor/nodes/info");

/// Starts the polling tasks.
pub fn start(services: &Services) {
    if services.cluster.local_node().is_data() {
        services
            .tasks
            .spawn("measure-disk", watch_own_disk(services.clone()));
    }
    let services = services.clone();
    services.tasks.clone().spawn("watch-disks", async move {
        loop {
            if services.cluster.is_manager()
                && let Err(error) = poll_disks(&services).await
            {
                log::debug!(%error, "the disks of the nodes are looked at again later");
            }
            clock::sleep(interval(&services)).await;
        }
    });
}

fn interval(services: &Services) -> Duration {
    let interval = DISK_CHECK_INTERVAL
        .get(&services.cluster_settings())
        .or_else(|| DISK_CHECK_INTERVAL.default_value());
    interval.unwrap_or_default().max(INTERVAL_MIN)
}

/// Warns when the disk of this node has passed a watermark that is not enforced on it.
async fn watch_own_disk(services: Services) {
    let mut warned_of = None;
    loop {
        match services.indices.measure_disk().await {
            Ok(report) => {
                let state = services.cluster.state();
                let recorded = state
                    .disk_usage
                    .get(&services.cluster.local_node().id)
                    .and_then(|disk| disk.enforced_from);
                let disk = DiskUsage {
                    enforced_from: recorded,
                    ..report.usage
                };
                let passed = if DISK_THRESHOLD.get(&*state) {
                    Watermarks::new(&*state).unenforced_level(&disk)
                } else {
                    None
                };
                if passed != warned_of
                    && let Some(level) = passed
                {
                    log::warn!(
                        watermark = level.as_str(),
                        free = format_bytes(disk.available),
                        data = format_bytes(disk.data),
                        "the disk is above a watermark, which is enforced only after the disk has been below it"
                    );
                }
                warned_of = passed;
            }
            Err(error) => log::debug!(%error, "the disk of this node is measured again later"),
        }
        clock::sleep(interval(&services)).await;
    }
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Measures the node's disk and its shards.
    GetDiskReport -> DiskReport, "DiskReport" => "DiskReport" { services.indices.measure_disk().await }
}

/// Returns the disk of each data node, or `None` for one that does not respond. Records the sizes
/// if they are outdated.
async fn measure_disks(
    services: &Services,
    context: &Context,
) -> Result<Vec<(NodeId, Option<DiskUsage>)>> {
    let state = services.cluster.state();
    let nodes: Vec<&NodeId> = state
        .nodes
        .values()
        .filter(|node| node.is_data())
        .map(|node| &node.id)
        .collect();
    let mut asked = Vec::new();
    for node in &nodes {
        asked.push(ask(services, context, node, GetDiskReport, STATS_TIMEOUT));
    }
    let answers = nodes.iter().zip(tandem_common::join_all(asked).await);
    let reports: BTreeMap<_, _> = answers
        .filter_map(|(node, report)| Some((NodeId::clone(node), report.ok()?)))
        .collect();

    let mut latest = services.cluster.state();
    if let Some(update) = sizes::update_for(&latest, &reports, clock::wall_millis()) {
        // The watermarks must be enforced even if this fails, so it has a deadline of its own.
        match services
            .cluster
            .submit(
                &Context::background(ACTION),
                Command::UpdateDiskUsage(update),
            )
            .await
        {
            Ok(changed) => latest = changed,
            Err(error) => log::debug!(%error, "the sizes of the shards are recorded later"),
        }
    }
    let usage = |node: &NodeId| {
        let enforced_from = latest
            .disk_usage
            .get(node)
            .and_then(|disk| disk.enforced_from);
        reports.get(node).map(|report| DiskUsage {
            enforced_from,
            ..report.usage
        })
    };
    Ok(nodes
        .into_iter()
        .map(|node| (node.clone(), usage(node)))
        .collect())
}

async fn poll_disks(services: &Services) -> Result<()> {
    let settings = services.cluster_settings();
    let watermarks = Watermarks::new(&settings);
    let before = services.cluster.state();
    let known = &before.disks;
    let mut disks: BTreeMap<NodeId, DiskPressure> = BTreeMap::new();
    if DISK_THRESHOLD.get(&settings) {
        for (node, usage) in measure_disks(services, &Context::background(ACTION)).await? {
            // A node that does not respond keeps its last known level.
            let pressure = usage.map_or_else(
                || known.get(&node).copied(),
                |usage| watermarks.next_pressure(&before, &node, &usage),
            );
            disks.extend(pressure.map(|pressure| (node, pressure)));
        }
    }

    let context = Context::background(ACTION);
    let levels = |disks: &BTreeMap<NodeId, DiskPressure>| -> Vec<(NodeId, DiskLevel)> {
        disks
            .iter()
            .map(|(node, disk)| (node.clone(), disk.level))
            .collect()
    };
    if levels(&disks) != levels(known) {
        log::info!(full = disks.len(), "disks have passed a watermark");
        if known.values().any(|disk| disk.level == DiskLevel::High) {
            release_blocks(&services.cluster, &context, &disks).await?;
        }
        services
            .cluster
            .submit(&context, Command::UpdateDisks(UpdateDisks { disks }))
            .await?;
    }
    Ok(())
}

/// Releases the flood-stage block of indices whose disks are all below the high watermark.
///
/// [`UpdateDisks`] releases it only when a disk drops there directly from flood stage. That command
/// cannot change, because older nodes apply it too.
async fn release_blocks(
    cluster: &ClusterService,
    context: &Context,
    disks: &BTreeMap<NodeId, DiskPressure>,
) -> Result<()> {
    let state = cluster.state();
    let is_full = |node: &NodeId| {
        disks
            .get(node)
            .is_some_and(|disk| disk.level >= DiskLevel::High)
    };
    let blocked = state
        .indices
        .values()
        .filter(|index| BLOCKS_READ_ONLY_ALLOW_DELETE.get(&index.settings));
    let relieved = blocked.filter(|index| {
        !state
            .shards(&index.uuid)
            .iter()
            .flatten()
            .filter_map(|copy| copy.node.as_ref())
            .any(is_full)
    });
    let uuids: Vec<_> = relieved.map(|index| index.uuid.clone()).collect();
    if !uuids.is_empty() {
        let changes =
            Settings::from_json(&serde_json::json!({BLOCKS_READ_ONLY_ALLOW_DELETE.key: null}))?;
        cluster
            .submit(
                context,
                Command::UpdateIndexSettings(UpdateIndexSettings {
                    uuids,
                    changes,
                    preserve_existing: false,
                    release: None,
                }),
            )
            .await?;
    }
    Ok(())
}
