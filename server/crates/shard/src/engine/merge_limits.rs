//! Keeps segments out of merges that must not or cannot succeed: those that would be too large or
//! overflow a column, those without room on the disk, and those that keep failing.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::env::fs;
use tandem_common::{Error, ShardId, log};
use tandem_index::columns::most_values;
use tandem_index::vectors;
use tantivy::Index;
use tantivy::index::{SegmentId, SegmentMeta};

/// tantivy counts the values of a column in 32 bits.
const VALUES_MAX: u64 = 4_000_000_000;

/// After this many failed merges a segment is not merged for [`REST`].
const FAILURES_MAX: u32 = 3;
const REST: Duration = Duration::from_secs(300);

/// After this long, a merge that had no room is tried again.
const ROOM_WAIT: Duration = Duration::from_secs(10);

/// The files of a segment, besides those of its vectors and deletes.
const EXTENSIONS: [&str; 6] = ["term", "idx", "pos", "fieldnorm", "fast", "store"];

/// What the merge policy of an index knows about its segments.
pub(super) struct MergeLimits {
    shard: ShardId,
    folder: PathBuf,
    index: Index,
    pub(super) values_max: u64,
    /// `index.merge.policy.max_merged_segment`.
    pub(super) bytes_max: u64,
    notes: HashMap<SegmentId, Note>,
}

#[derive(Default)]
struct Note {
    values: Option<u64>,
    bytes: Option<u64>,
    failures: u32,
    lacked_room: bool,
    rests_until: Option<Instant>,
}

impl MergeLimits {
    pub(super) fn new(shard: &ShardId, folder: &Path, index: &Index) -> Self {
        let shard = shard.clone();
        let folder = folder.to_owned();
        let index = index.clone();
        Self {
            shard,
            folder,
            index,
            values_max: VALUES_MAX,
            bytes_max: u64::MAX,
            notes: HashMap::new(),
        }
    }

    /// Takes the segments with the most values out of `chosen` until no column can overflow. Keeps
    /// the order, and at least one.
    pub(super) fn fit_columns(&mut self, chosen: &mut Vec<SegmentId>, segments: &[SegmentMeta]) {
        let values_max = self.values_max;
        leave_out_heaviest(chosen, segments, values_max, |segment| self.values(segment));
    }

    /// As [`Self::fit_columns`], until the result is not too large.
    pub(super) fn fit_bytes(&mut self, chosen: &mut Vec<SegmentId>, segments: &[SegmentMeta]) {
        let bytes_max = self.bytes_max;
        leave_out_heaviest(chosen, segments, bytes_max, |segment| {
            self.live_bytes(segment)
        });
    }

    /// A segment that cannot be read counts as empty. Its merge then finds the damage, and reports
    /// it.
    fn values(&mut self, segment: &SegmentMeta) -> u64 {
        let note = self.notes.entry(segment.id()).or_default();
        note.values = note
            .values
            .or_else(|| most_values(&self.index.segment(segment.clone())).ok());
        note.values.unwrap_or(0)
    }

    /// Returns the part of a segment's size that its live documents make up.
    pub(super) fn live_bytes(&mut self, segment: &SegmentMeta) -> u64 {
        let bytes = *self
            .notes
            .entry(segment.id())
            .or_default()
            .bytes
            .get_or_insert_with(|| {
                let stem = self.folder.join(segment.id().uuid_string());
                EXTENSIONS
                    .iter()
                    .chain(&vectors::EXTENSIONS)
                    .filter_map(|extension| fs::file_len(&stem.with_extension(extension)).ok())
                    .sum()
            });
        (bytes as f64 * f64::from(segment.num_docs()) / f64::from(segment.max_doc().max(1))) as u64
    }

    pub(super) fn is_resting(&self, segment: &SegmentMeta) -> bool {
        self.notes
            .get(&segment.id())
            .and_then(|note| note.rests_until)
            .is_some_and(|until| clock::now() < until)
    }

    /// Whether a merge of the segment is to be tried again, because it had no room.
    pub(super) fn awaits_room(&self, segment: &SegmentMeta) -> bool {
        self.is_resting(segment)
            && self
                .notes
                .get(&segment.id())
                .is_some_and(|note| note.lacked_room)
    }

    pub(super) fn note_no_room(&mut self, sources: &[SegmentId], error: &Error) {
        let mut is_repeat = false;
        for source in sources {
            let note = self.notes.entry(*source).or_default();
            is_repeat |= std::mem::replace(&mut note.lacked_room, true);
            note.rests_until = Some(clock::now() + ROOM_WAIT);
        }
        if !is_repeat {
            log::warn!(shard = %self.shard, %error, "the disk has no room for a merge");
        }
    }

    pub(super) fn note_failure(&mut self, sources: &[SegmentId], error: &Error) {
        let mut resting = 0;
        for source in sources {
            let note = self.notes.entry(*source).or_default();
            note.failures += 1;
            note.lacked_room = false;
            if note.failures >= FAILURES_MAX {
                note.rests_until = Some(clock::now() + REST);
                resting += 1;
            }
        }
        if resting > 0 {
            log::warn!(shard = %self.shard, %error, segments = resting, "a merge keeps failing; its segments are left alone for a while");
        } else {
            log::warn!(shard = %self.shard, %error, "a merge failed");
        }
    }

    /// Forgets all but the `present` segments, once there are many others.
    pub(super) fn prune(&mut self, present: &[SegmentMeta]) {
        if self.notes.len() > 2 * present.len() {
            self.notes
                .retain(|id, _| present.iter().any(|segment| segment.id() == *id));
        }
    }
}

fn leave_out_heaviest(
    chosen: &mut Vec<SegmentId>,
    segments: &[SegmentMeta],
    weight_max: u64,
    mut weigh: impl FnMut(&SegmentMeta) -> u64,
) {
    let in_merge = segments
        .iter()
        .filter(|segment| chosen.contains(&segment.id()));
    let mut weights: Vec<(u64, SegmentId)> = in_merge
        .map(|segment| (weigh(segment), segment.id()))
        .collect();
    // Segment ids are random, so they must not break ties.
    weights.sort_by_key(|(weight, _)| *weight);
    while weights.len() > 1
        && weights.iter().map(|(weight, _)| weight).sum::<u64>() > weight_max
        && let Some((_, heaviest)) = weights.pop()
    {
        chosen.retain(|id| *id != heaviest);
    }
}
