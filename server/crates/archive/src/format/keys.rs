//! The keys of the archive's objects. Those of marks sort by number, and tell their time.

use serde::{Deserialize, Serialize};
use tandem_common::civil::{DAY_MILLIS, civil_from_days};
use tandem_common::ids::random_text_id;
use tandem_repository::layout::ARCHIVE;

/// The length of an hour.
pub const HOUR_MILLIS: i64 = 3_600_000;

/// Names a mark of a timeline. Marks are ordered by number. After a failure two may have the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct MarkId {
    /// One more than that of the mark before it, from 1.
    pub number: u64,
    /// The time of its restore point, in epoch milliseconds. It is above that of the mark before
    /// it.
    pub at_millis: i64,
    /// Random, so that no two attempts have the same key.
    pub tag: u32,
    /// Whether it holds the whole catalogue. The first mark of each hour does.
    pub is_full: bool,
}

impl MarkId {
    /// Returns the hours since the epoch.
    pub fn hour(self) -> i64 {
        self.at_millis.div_euclid(HOUR_MILLIS)
    }

    /// Returns its key.
    pub fn key(self, timeline: &str) -> String {
        let folder = if self.is_full {
            full_marks(timeline)
        } else {
            marks(timeline, self.hour())
        };
        format!(
            "{folder}{:012}-{}-{:08x}",
            self.number, self.at_millis, self.tag
        )
    }

    /// Parses the key of a mark; `None` for any other.
    pub fn of_key(timeline: &str, key: &str) -> Option<Self> {
        let mut parts = key.rsplit('/').next()?.split('-');
        let number = parts.next()?.parse().ok()?;
        let at_millis = parts.next()?.parse().ok()?;
        let tag = u32::from_str_radix(parts.next()?, 16).ok()?;
        let is_full = key.starts_with(&full_marks(timeline));
        Some(Self {
            number,
            at_millis,
            tag,
            is_full,
        })
        .filter(|id| id.key(timeline) == key)
    }
}

/// Returns the folder of the records of all timelines.
pub fn timelines() -> String {
    format!("{ARCHIVE}timelines/")
}

/// Returns the key of the record of a timeline.
pub fn timeline(timeline: &str) -> String {
    format!("{}{timeline}", timelines())
}

/// Returns the key of the tombstone of a timeline, which is written before any of its objects is
/// removed.
pub fn removed(timeline: &str) -> String {
    format!("{}{timeline}.removed", timelines())
}

/// Returns the key of the record that says that the cluster of a timeline follows its successor.
pub fn ended(timeline: &str) -> String {
    format!("{}{timeline}.ended", timelines())
}

/// Returns the key of the pack index that ends with the mark `full`.
pub fn pack_index(timeline: &str, full: MarkId) -> String {
    format!(
        "{}{:012}-{:08x}.index",
        packs(timeline, full.hour()),
        full.number,
        full.tag
    )
}

/// Returns the timeline in whose folder an object is.
pub fn owner(key: &str) -> Option<&str> {
    Some(key.strip_prefix(ARCHIVE)?.split_once('/')?.0)
}

/// Whether a text can be the id of a timeline.
pub fn is_timeline_id(text: &str) -> bool {
    !text.is_empty()
        && text != "timelines"
        && text
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
}

/// Returns the folder of the full marks.
pub fn full_marks(timeline: &str) -> String {
    format!("{ARCHIVE}{timeline}/full/")
}

/// Returns the folder of the other marks of an hour.
pub fn marks(timeline: &str, hour: i64) -> String {
    format!("{ARCHIVE}{timeline}/marks/{}/", hour_name(hour))
}

/// Returns the folder of the packs of the marks of an hour.
pub fn packs(timeline: &str, hour: i64) -> String {
    format!("{ARCHIVE}{timeline}/packs/{}/", hour_name(hour))
}

/// Returns the folder of all bases.
pub fn bases(timeline: &str) -> String {
    format!("{ARCHIVE}{timeline}/bases/")
}

/// Returns the folders that a timeline without objects leaves in a file system, the inner ones
/// first. No name ends with a slash.
pub fn folders(timeline: &str) -> [String; 5] {
    ["/full", "/marks", "/packs", "/bases", ""].map(|inner| format!("{ARCHIVE}{timeline}{inner}"))
}

/// Returns a new name in `folder` for something that is begun before the mark `number`.
pub fn new_in(folder: &str, number: u64) -> String {
    format!("{folder}{number:012}-{}", random_text_id())
}

/// Returns the number that the name of an object in `folder` begins with, or that of the folder in
/// between.
pub fn number_in(folder: &str, key: &str) -> Option<u64> {
    key.strip_prefix(folder)?.split_once('-')?.0.parse().ok()
}

/// Formats an hour as `2026-12-30T18`, in UTC.
fn hour_name(hour: i64) -> String {
    let per_day = DAY_MILLIS / HOUR_MILLIS;
    let (year, month, day) = civil_from_days(hour.div_euclid(per_day));
    format!(
        "{year:04}-{month:02}-{day:02}T{:02}",
        hour.rem_euclid(per_day)
    )
}
