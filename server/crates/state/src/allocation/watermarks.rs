//! The disk watermarks, as margins of free space. Pure.
//!
//! A watermark that is set is obeyed as it is. A default one is a percentage, but of the node's
//! data rather than of its disk, and at least a fixed headroom. So a dedicated disk keeps about
//! what OpenSearch would leave free, and a little data still fit on a nearly full laptop. Until a
//! disk has once been below such a margin, only the headroom is enforced: an upgrade must not block
//! any writes.

use crate::{ClusterState, DiskLevel, DiskPressure, DiskUsage};
use tandem_common::settings::SettingSource;
use tandem_common::settings::catalogue::{DISK_FLOOD, DISK_HIGH, DISK_LOW};
use tandem_common::{NodeId, Setting, units};

/// The levels, from the mildest on.
const LEVELS: [DiskLevel; 3] = [DiskLevel::Low, DiskLevel::High, DiskLevel::Flood];
/// A node with less data is past no margin that earlier releases did not have, so all margins are
/// enforced on it at once.
const NEW_NODE_BYTES_MAX: u64 = 1 << 30;

/// The watermarks of a cluster. The default value has none of them set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Watermarks {
    /// Those that are set, in the order of [`LEVELS`].
    explicit: [Option<FreeSpace>; 3],
}

/// The free space that a setting asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FreeSpace {
    PerMille(u64),
    Bytes(u64),
}

/// The margin of one watermark on one disk: a share of the node's data, within bounds.
struct Margin {
    data_per_mille: u64,
    bytes_min: u64,
    bytes_max: u64,
}

/// Returns the setting of a watermark, the thousandths that its default leaves free, and its
/// headroom in bytes.
fn definition(level: DiskLevel) -> (Setting<String>, u64, u64) {
    match level {
        DiskLevel::Low => (DISK_LOW, 150, 10 << 30),
        DiskLevel::High => (DISK_HIGH, 100, 5 << 30),
        DiskLevel::Flood => (DISK_FLOOD, 50, 2 << 30),
    }
}

impl Watermarks {
    /// Parses the watermarks that are set.
    pub fn new(settings: &impl SettingSource) -> Self {
        let explicit = |level| {
            let (setting, ..) = definition(level);
            setting
                .explicit_text(settings)
                .map(|text| FreeSpace::parse(text, setting.key))
        };
        Self {
            explicit: LEVELS.map(explicit),
        }
    }

    /// Returns the highest watermark that a disk has reached.
    pub fn pressure(&self, disk: &DiskUsage) -> Option<DiskPressure> {
        if disk.total == 0 {
            return None;
        }
        let level = LEVELS
            .into_iter()
            .rfind(|level| disk.available < self.margin_bytes(*level, disk))?;
        let free_per_mille =
            u32::try_from(scaled(disk.available, 1_000, disk.total)).unwrap_or(1_000);
        Some(DiskPressure {
            level,
            free_per_mille,
        })
    }

    /// Returns the watermark to record for a node whose disk has been measured again since the
    /// state `before`.
    ///
    /// The flood-stage block lasts until the high watermark. Where only the headroom of that is
    /// enforced, the block would come and go with each merge. So such a disk stays at the flood
    /// stage until it is halfway to the high watermark.
    pub fn next_pressure(
        &self,
        before: &ClusterState,
        node: &NodeId,
        disk: &DiskUsage,
    ) -> Option<DiskPressure> {
        let is_flood_alone = self.explicit[DiskLevel::Flood as usize].is_none()
            && before
                .disk_usage
                .get(node)
                .is_some_and(|recorded| recorded.enforced_from == Some(DiskLevel::Flood));
        let whole_margin = |level| {
            self.margin_bytes(
                level,
                &DiskUsage {
                    enforced_from: Some(level),
                    ..*disk
                },
            )
        };
        let halfway = whole_margin(DiskLevel::Flood).midpoint(whole_margin(DiskLevel::High));
        let stays =
            is_flood_alone && disk.available < halfway && !self.has_reached(DiskLevel::High, disk);
        before
            .disks
            .get(node)
            .copied()
            .filter(|known| stays && known.level == DiskLevel::Flood)
            .or_else(|| self.pressure(disk))
    }

    /// Whether a disk has reached `level`, or a higher one.
    pub fn has_reached(&self, level: DiskLevel, disk: &DiskUsage) -> bool {
        self.pressure(disk)
            .is_some_and(|pressure| pressure.level >= level)
    }

    /// Returns the highest watermark that a disk has passed without effect, because it has never
    /// been below it.
    pub fn unenforced_level(&self, disk: &DiskUsage) -> Option<DiskLevel> {
        let passed = self
            .pressure(&DiskUsage {
                enforced_from: Some(DiskLevel::Low),
                ..*disk
            })?
            .level;
        (!self.has_reached(passed, disk)).then_some(passed)
    }

    /// Returns the mildest watermark whose whole margin is enforced once a disk has been seen like
    /// this.
    pub fn enforced_from(disk: &DiskUsage) -> Option<DiskLevel> {
        // The settings are left out, so that removing one cannot block a disk that has never been
        // below the default.
        let passed = Self::default().pressure(&DiskUsage {
            enforced_from: Some(DiskLevel::Low),
            ..*disk
        });
        let cleared = LEVELS
            .into_iter()
            .find(|level| passed.is_none_or(|passed| passed.level < *level));
        let is_new_node = disk.data < NEW_NODE_BYTES_MAX;
        [
            disk.enforced_from,
            cleared,
            is_new_node.then_some(DiskLevel::Low),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    /// Returns the free bytes below which a disk has reached a watermark.
    pub fn margin_bytes(&self, level: DiskLevel, disk: &DiskUsage) -> u64 {
        let margin = self.margin(level, disk);
        scaled(disk.data, margin.data_per_mille, 1_000)
            .min(margin.bytes_max)
            .max(margin.bytes_min)
    }

    /// Returns how many more bytes of data a disk takes before it reaches `level` or a higher one.
    /// The margins grow with those bytes.
    pub fn room_below(&self, level: DiskLevel, disk: &DiskUsage) -> u64 {
        let room = |level: DiskLevel| {
            let margin = self.margin(level, disk);
            let beyond_share =
                disk.available
                    .saturating_sub(scaled(disk.data, margin.data_per_mille, 1_000));
            let by_share = scaled(beyond_share, 1_000, 1_000 + margin.data_per_mille);
            by_share
                .max(disk.available.saturating_sub(margin.bytes_max))
                .min(disk.available.saturating_sub(margin.bytes_min))
        };
        LEVELS
            .into_iter()
            .filter(|other| *other >= level)
            .map(room)
            .min()
            .unwrap_or(0)
    }

    fn margin(&self, level: DiskLevel, disk: &DiskUsage) -> Margin {
        let fixed = |bytes| Margin {
            data_per_mille: 0,
            bytes_min: bytes,
            bytes_max: bytes,
        };
        if let Some(explicit) = self.explicit[level as usize] {
            return fixed(explicit.bytes(disk.total));
        }
        let (_, per_mille, headroom) = definition(level);
        let of_disk = scaled(disk.total, per_mille, 1_000);
        let bytes_min = of_disk.min(headroom);
        if disk.enforced_from.is_none_or(|from| level < from) {
            return fixed(bytes_min);
        }

        // Whoever sets the low watermark to 97 % means to fill the disk that far. So a default
        // stays in proportion behind a milder watermark that is set.
        let behind = |milder: DiskLevel| {
            Some(scaled(
                self.explicit[milder as usize]?.bytes(disk.total),
                per_mille,
                definition(milder).1,
            ))
        };
        let bytes_max = LEVELS
            .into_iter()
            .filter(|other| *other < level)
            .filter_map(behind)
            .fold(of_disk, u64::min);
        Margin {
            data_per_mille: per_mille,
            bytes_min,
            bytes_max,
        }
    }
}

impl FreeSpace {
    /// Parses a watermark such as `85%`, `0.85` or `10gb`.
    fn parse(text: &str, key: &str) -> Self {
        let used_per_mille = |text: &str, factor: f64| {
            text.trim()
                .parse::<f64>()
                .ok()
                .filter(|n| (0.0..=1_000.0 / factor).contains(n))
                .map(|n| (n * factor) as u64)
        };
        let percent = text
            .strip_suffix('%')
            .and_then(|text| used_per_mille(text, 10.0));
        // Otherwise it is either a ratio of used space or a size of free space.
        match percent.or_else(|| used_per_mille(text, 1_000.0)) {
            Some(used) => Self::PerMille(1_000u64.saturating_sub(used)),
            None => Self::Bytes(
                units::parse_bytes(text, key)
                    .ok()
                    .and_then(|bytes| u64::try_from(bytes).ok())
                    .unwrap_or(0),
            ),
        }
    }

    fn bytes(self, total: u64) -> u64 {
        match self {
            Self::PerMille(free) => scaled(total, free, 1_000),
            Self::Bytes(bytes) => bytes,
        }
    }
}

fn scaled(bytes: u64, times: u64, by: u64) -> u64 {
    u64::try_from(u128::from(bytes) * u128::from(times) / u128::from(by)).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use DiskLevel::{Flood, High, Low};
    use tandem_common::Settings;

    const GB: u64 = 1 << 30;

    fn watermarks(set: Option<(DiskLevel, &str)>) -> Watermarks {
        let mut settings = Settings::new();
        if let Some((level, value)) = set {
            settings.set(definition(level).0.key, value);
        }
        Watermarks::new(&settings)
    }

    /// All sizes are in gigabytes.
    fn disk(total: f64, available: f64, data: f64) -> DiskUsage {
        let [total, available, data] =
            [total, available, data].map(|size| (size * GB as f64) as u64);
        DiskUsage {
            total,
            available,
            data,
            arriving: 0,
            enforced_from: Some(Low),
        }
    }

    #[test]
    fn a_disk_has_reached_the_highest_watermark_that_applies() {
        for (set, disk, expected) in [
            // On a small disk the percentage of the disk applies.
            (None, disk(10.0, 2.0, 8.0), None),
            (None, disk(10.0, 1.4, 0.0), Some(Low)),
            (None, disk(10.0, 0.9, 0.0), Some(High)),
            (None, disk(10.0, 0.4, 0.0), Some(Flood)),
            // With little data on a large disk, the headroom applies.
            (None, disk(1_000.0, 20.0, 1.0), None),
            (None, disk(1_000.0, 9.0, 1.0), Some(Low)),
            // With much data, the percentage of the data applies.
            (None, disk(1_000.0, 131.0, 869.0), None),
            (None, disk(1_000.0, 130.0, 870.0), Some(Low)),
            (None, disk(1_000.0, 90.0, 910.0), Some(High)),
            (None, disk(1_000.0, 20.0, 980.0), Some(Flood)),
            (None, disk(1_000.0, 20.0, 150.0), Some(Low)),
            // Linked or compressed files can add up to more than the disk.
            (None, disk(1_000.0, 151.0, 3_000.0), None),
            (Some((Low, "85%")), disk(1_000.0, 100.0, 0.0), Some(Low)),
            (Some((Low, "0.5")), disk(1_000.0, 400.0, 0.0), Some(Low)),
            (
                Some((Flood, "500gb")),
                disk(1_000.0, 400.0, 0.0),
                Some(Flood),
            ),
            (Some((Flood, "99%")), disk(1_000.0, 20.0, 980.0), Some(High)),
            // No default overtakes a milder watermark that is set.
            (Some((Low, "97%")), disk(1_000.0, 31.0, 969.0), None),
            (Some((Low, "97%")), disk(1_000.0, 19.0, 981.0), Some(High)),
            (Some((High, "10gb")), disk(1_000.0, 11.0, 989.0), Some(Low)),
            (None, disk(0.0, 0.0, 0.0), None),
        ] {
            assert_eq!(
                watermarks(set)
                    .pressure(&disk)
                    .map(|pressure| pressure.level),
                expected,
                "{set:?} {disk:?}"
            );
        }
    }

    #[test]
    fn a_margin_only_warns_until_the_disk_has_once_been_below_it() {
        let node = NodeId("a".into());
        let mut state = ClusterState::default();
        for (available, expected, warning) in [
            (20.0, None, Some(Flood)),
            // The headroom is enforced on every disk.
            (4.0, Some(High), Some(Flood)),
            (1.0, Some(Flood), None),
            (20.0, None, Some(Flood)),
            (60.0, None, Some(High)),
            (40.0, Some(Flood), None),
            // The block does not flap, although the high watermark is not enforced.
            (60.0, Some(Flood), Some(High)),
            (80.0, None, Some(High)),
            (60.0, None, Some(High)),
            (100.0, None, Some(Low)),
            (40.0, Some(Flood), None),
            (60.0, Some(High), None),
            (200.0, None, None),
            (100.0, Some(Low), None),
        ] {
            let enforced_from = state
                .disk_usage
                .get(&node)
                .and_then(|disk| disk.enforced_from);
            let mut disk = DiskUsage {
                enforced_from,
                ..disk(1_000.0, available, 1_000.0 - available)
            };
            disk.enforced_from = Watermarks::enforced_from(&disk);
            let pressure = watermarks(None).next_pressure(&state, &node, &disk);
            state.disks = pressure
                .map(|pressure| (node.clone(), pressure))
                .into_iter()
                .collect();
            state.disk_usage.insert(node.clone(), disk);
            let level = pressure.map(|pressure| pressure.level);
            assert_eq!(
                (level, watermarks(None).unenforced_level(&disk)),
                (expected, warning),
                "{available}"
            );
        }
    }

    #[test]
    fn the_room_below_a_watermark_ends_where_it_is_reached() {
        for set in [
            None,
            Some((Low, "97%")),
            Some((High, "50%")),
            Some((Flood, "300gb")),
        ] {
            for disk in [
                disk(1_000.0, 1_000.0, 0.0),
                disk(1_000.0, 600.0, 400.0),
                disk(1_000.0, 30.0, 1.0),
                disk(10.0, 9.0, 1.0),
            ] {
                for level in LEVELS {
                    let watermarks = watermarks(set);
                    let room = watermarks.room_below(level, &disk);
                    assert!(
                        room == 0 || !watermarks.has_reached(level, &disk.after_adding(room - 2)),
                        "{set:?} {disk:?} {level:?}"
                    );
                    assert!(
                        watermarks.has_reached(level, &disk.after_adding(room + 2)),
                        "{set:?} {disk:?} {level:?}"
                    );
                }
            }
        }
    }
}
