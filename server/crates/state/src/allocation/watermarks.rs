//! The disk watermarks.

use crate::{DiskLevel, DiskPressure};
use tandem_common::settings::SettingSource;
use tandem_common::settings::catalogue::{DISK_FLOOD, DISK_HIGH, DISK_LOW};
use tandem_common::{Setting, units};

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

/// Returns the highest watermark that a disk of `total` bytes has reached.
pub fn pressure(settings: &impl SettingSource, total: u64, available: u64) -> Option<DiskPressure> {
    if total == 0 {
        return None;
    }
    let free_per_mille = u128::from(available) * 1_000 / u128::from(total);
    let free_per_mille = u32::try_from(free_per_mille).unwrap_or(1_000);
    let reached = |mark: &&Watermark| available < free_at(settings, mark, total);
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
    use tandem_common::Settings;

    #[test]
    fn a_disk_has_reached_the_highest_watermark_that_applies() {
        let gigabyte = 1u64 << 30;
        let level = |key: Option<(&str, &str)>, total: u64, available: u64| {
            let mut settings = Settings::new();
            if let Some((key, value)) = key {
                settings.set(key, value);
            }
            pressure(&settings, total, available).map(|pressure| pressure.level)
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
