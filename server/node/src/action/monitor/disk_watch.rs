//! The cluster manager polls the disk usage of the data nodes and updates the cluster state when a disk crosses a watermark.

use super::node_stats::{self, Disk};
use crate::action::Services;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_cluster::Command;
use tandem_cluster::command::{UpdateDisks, UpdateIndexSettings};
use tandem_cluster::state::{DiskLevel, DiskPressure};
use tandem_common::env::clock;
use tandem_common::settings::SettingSource;
use tandem_common::settings::catalogue::{
    BLOCKS_READ_ONLY_ALLOW_DELETE, DISK_CHECK_INTERVAL, DISK_FLOOD, DISK_HIGH, DISK_LOW, DISK_THRESHOLD,
};
use tandem_common::{Action, Context, NodeId, Result, Setting, Settings, units};

/// The minimum polling interval, as in OpenSearch.
const INTERVAL_MIN: Duration = Duration::from_secs(10);
const ACTION: Action = Action("cluster:monitor/nodes/info");

struct Watermark {
    setting: Setting<String>,
    level: DiskLevel,
    /// Caps the free bytes that the default watermark requires, since a percentage of a large disk is excessive. Ignored if the watermark
    /// is set explicitly.
    headroom: u64,
}

const WATERMARKS: [Watermark; 3] = [
    Watermark { setting: DISK_FLOOD, level: DiskLevel::Flood, headroom: 2 << 30 },
    Watermark { setting: DISK_HIGH, level: DiskLevel::High, headroom: 5 << 30 },
    Watermark { setting: DISK_LOW, level: DiskLevel::Low, headroom: 10 << 30 },
];

/// Starts the polling task.
pub(crate) fn start(services: &Services) {
    let services = services.clone();
    services.tasks.clone().spawn("watch-disks", async move {
        loop {
            if services.cluster.is_manager()
                && let Err(error) = poll_disks(&services).await
            {
                tracing::debug!(%error, "the disks of the nodes are looked at again later");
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
        for (node, figures) in node_stats::execute(services, &context, "data:true").await? {
            let pressure = match figures {
                Ok(figures) => pressure(&settings, &figures.disk),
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
        tracing::info!(full = disks.len(), "disks have passed a watermark");
        if known.values().any(|disk| disk.level == DiskLevel::High) {
            release_blocks(services, &context, &disks).await?;
        }
        services.cluster.submit(&context, Command::UpdateDisks(UpdateDisks { disks })).await?;
    }
    Ok(())
}

/// Releases the flood-stage block of indices whose disks are all below the high watermark.
///
/// [`UpdateDisks`] releases it only when a disk drops there directly from flood stage. That command cannot change, because older nodes
/// apply it too.
async fn release_blocks(services: &Services, context: &Context, disks: &BTreeMap<NodeId, DiskPressure>) -> Result<()> {
    let state = services.cluster.state();
    let is_full = |node: &NodeId| disks.get(node).is_some_and(|disk| disk.level >= DiskLevel::High);
    let blocked = state.indices.values().filter(|index| BLOCKS_READ_ONLY_ALLOW_DELETE.get(&index.settings));
    let relieved = blocked.filter(|index| !state.shards(&index.uuid).iter().flatten().filter_map(|copy| copy.node.as_ref()).any(is_full));
    let uuids: Vec<_> = relieved.map(|index| index.uuid.clone()).collect();
    if !uuids.is_empty() {
        let changes = Settings::from_json(&serde_json::json!({BLOCKS_READ_ONLY_ALLOW_DELETE.key: null}))?;
        services
            .cluster
            .submit(context, Command::UpdateIndexSettings(UpdateIndexSettings { uuids, changes, preserve_existing: false }))
            .await?;
    }
    Ok(())
}

/// Returns the highest watermark that a disk of `total` bytes has reached under these cluster settings.
pub fn level(settings: &Settings, total: u64, available: u64) -> Option<DiskLevel> {
    pressure(settings, &Disk { path: String::new(), total, available }).map(|pressure| pressure.level)
}

/// Returns the highest watermark that a disk has reached. Pure.
fn pressure(settings: &impl SettingSource, disk: &Disk) -> Option<DiskPressure> {
    if disk.total == 0 {
        return None;
    }
    let free_per_mille = u128::from(disk.available) * 1_000 / u128::from(disk.total);
    let free_per_mille = u32::try_from(free_per_mille).unwrap_or(1_000);
    let reached = |mark: &&Watermark| disk.available < free_at(settings, mark, disk.total);
    WATERMARKS.iter().find(reached).map(|mark| DiskPressure { level: mark.level, free_per_mille })
}

/// Returns the free bytes below which a disk of `total` bytes has reached the watermark.
fn free_at(settings: &impl SettingSource, mark: &Watermark, total: u64) -> u64 {
    match mark.setting.explicit_text(settings) {
        Some(text) => free_bytes(text, mark.setting.key, total),
        None => free_bytes(mark.setting.default, mark.setting.key, total).min(mark.headroom),
    }
}

/// Converts a watermark such as `85%`, `0.85` or `10gb` to the free bytes it requires.
fn free_bytes(text: &str, key: &str, total: u64) -> u64 {
    let share = |used_per_mille: u64| {
        let free = u128::from(total) * u128::from(1_000u64.saturating_sub(used_per_mille)) / 1_000;
        u64::try_from(free).unwrap_or(u64::MAX)
    };
    let number = |text: &str, factor: f64| {
        text.trim().parse::<f64>().ok().filter(|n| (0.0..=1_000.0 / factor).contains(n)).map(|n| (n * factor) as u64)
    };
    if let Some(percent) = text.strip_suffix('%').and_then(|text| number(text, 10.0)) {
        return share(percent);
    }
    // Either a ratio of used space or a size of free space.
    match number(text, 1_000.0) {
        Some(fraction) => share(fraction),
        None => units::parse_bytes(text, key).ok().and_then(|bytes| u64::try_from(bytes).ok()).unwrap_or(0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disk_has_reached_the_highest_watermark_that_applies() {
        let gigabyte = 1u64 << 30;
        let level = |key: Option<(&str, &str)>, total: u64, available: u64| {
            let mut settings = Settings::new();
            if let Some((key, value)) = key {
                settings.set(key, value);
            }
            pressure(&settings, &Disk { path: String::new(), total, available }).map(|pressure| pressure.level)
        };
        // On a small disk the percentage applies.
        assert_eq!(level(None, 10 * gigabyte, 2 * gigabyte), None);
        assert_eq!(level(None, 10 * gigabyte, 1_400 << 20), Some(DiskLevel::Low));
        assert_eq!(level(None, 10 * gigabyte, 900 << 20), Some(DiskLevel::High));
        assert_eq!(level(None, 10 * gigabyte, 400 << 20), Some(DiskLevel::Flood));
        // On a large disk the headroom applies, unless the watermark is set explicitly.
        assert_eq!(level(None, 1_000 * gigabyte, 20 * gigabyte), None);
        assert_eq!(level(Some((DISK_LOW.key, "85%")), 1_000 * gigabyte, 100 * gigabyte), Some(DiskLevel::Low));
        assert_eq!(level(Some((DISK_LOW.key, "0.5")), 1_000 * gigabyte, 400 * gigabyte), Some(DiskLevel::Low));
        assert_eq!(level(Some((DISK_FLOOD.key, "500gb")), 1_000 * gigabyte, 400 * gigabyte), Some(DiskLevel::Flood));
        assert_eq!(level(None, 0, 0), None);
    }
}
