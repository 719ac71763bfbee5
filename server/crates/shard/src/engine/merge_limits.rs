//! Keeps segments out of merges that cannot succeed: those that would overflow a column, and those that keep failing.
//!
//! tantivy does not report the outcome of a background merge. A merge has failed if all its segments are offered for merging again. If only
//! some are, the others were deleted meanwhile, which is normal.

use parking_lot::Mutex;
use std::collections::HashMap;
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{ShardId, log};
use tandem_index::columns::most_values;
use tantivy::index::{SegmentId, SegmentMeta};
use tantivy::{Index, TantivyError};

/// tantivy counts the values of a column in 32 bits.
const VALUES_MAX: u64 = 4_000_000_000;

/// After this many failed merges a segment is not merged for [`REST`].
pub(crate) const FAILURES_MAX: u32 = 3;
const REST: Duration = Duration::from_secs(300);

/// More segments than an index normally has.
const SEGMENTS_MANY: usize = 256;

/// What the merge policies of one index know about its segments. Cheap to clone.
#[derive(Clone, Debug)]
pub(super) struct MergeLimits {
    shard: ShardId,
    index: Index,
    pub(super) values_max: u64,
    notes: Arc<Mutex<Notes>>,
}

#[derive(Debug, Default)]
struct Notes {
    segments: HashMap<SegmentId, Note>,
    /// The merges that are not known to have ended.
    started: Vec<Vec<SegmentId>>,
}

#[derive(Debug, Default)]
struct Note {
    values: Option<u64>,
    failures: u32,
    rests_until: Option<Instant>,
}

impl MergeLimits {
    pub(super) fn new(shard: &ShardId, index: &Index) -> Self {
        Self { shard: shard.clone(), index: index.clone(), values_max: VALUES_MAX, notes: Arc::default() }
    }

    /// Takes the segments with the most values out of `chosen` until no column can overflow. Keeps the order, and at least one.
    pub(super) fn fit(&self, chosen: &mut Vec<SegmentId>, segments: &[SegmentMeta]) {
        let values = segments.iter().filter(|segment| chosen.contains(&segment.id())).map(|segment| (self.values(segment), segment.id()));
        let mut values: Vec<(u64, SegmentId)> = values.collect();
        values.sort_unstable();
        while values.len() > 1
            && values.iter().map(|(count, _)| count).sum::<u64>() > self.values_max
            && let Some((_, largest)) = values.pop()
        {
            chosen.retain(|id| *id != largest);
        }
    }

    /// A segment that cannot be read counts as empty. Its merge then finds the damage, and reports it.
    fn values(&self, segment: &SegmentMeta) -> u64 {
        if let Some(known) = self.notes.lock().segments.get(&segment.id()).and_then(|note| note.values) {
            return known;
        }
        let values = most_values(&self.index.segment(segment.clone())).ok();
        self.notes.lock().segments.entry(segment.id()).or_default().values = values;
        values.unwrap_or(0)
    }

    pub(super) fn is_resting(&self, segment: &SegmentMeta) -> bool {
        self.notes.lock().segments.get(&segment.id()).and_then(|note| note.rests_until).is_some_and(|until| clock::now() < until)
    }

    pub(super) fn note_started(&self, merged: &[SegmentId]) {
        self.notes.lock().started.push(merged.to_vec());
    }

    /// Counts the merges that have failed, given segments that are in no running merge.
    pub(super) fn note_failures(&self, idle: &[SegmentMeta]) {
        let is_idle = |id: &SegmentId| idle.iter().any(|segment| segment.id() == *id);
        let Notes { segments, started } = &mut *self.notes.lock();
        for failed in started.extract_if(.., |merged| merged.iter().any(is_idle)).filter(|merged| merged.iter().all(is_idle)) {
            let mut resting = 0;
            for id in failed {
                let note = segments.entry(id).or_default();
                note.failures += 1;
                if note.failures >= FAILURES_MAX {
                    note.rests_until = Some(clock::now() + REST);
                    resting += 1;
                }
            }
            if resting > 0 {
                log::warn!(shard = %self.shard, segments = resting, "a merge keeps failing; its segments are left alone for a while");
            }
        }
    }

    /// Forgets the segments that are gone, once there are many.
    pub(super) fn prune(&self) -> tantivy::Result<()> {
        if self.notes.lock().segments.len() >= SEGMENTS_MANY {
            let live = self.index.searchable_segment_ids()?;
            let mut notes = self.notes.lock();
            notes.segments.retain(|id, _| live.contains(id));
            notes.started.retain(|merged| merged.iter().all(|id| live.contains(id)));
        }
        Ok(())
    }
}

/// Whether the disk has made a merge fail, and not the content of its segments.
pub(crate) fn is_disk_error(error: &TantivyError) -> bool {
    match error {
        TantivyError::IoError(error) => error.kind() != ErrorKind::InvalidInput,
        TantivyError::OpenDirectoryError(_) | TantivyError::OpenReadError(_) | TantivyError::OpenWriteError(_) => true,
        TantivyError::DataCorruption(_) => true,
        _ => false,
    }
}
