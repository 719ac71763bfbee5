//! Chooses the segments of each step of a force merge.

use super::{Engine, failed, merge};
use crate::store::directory::NrtDirectory;
use std::collections::HashSet;
use tandem_common::{Result, SeqNo};
use tantivy::index::{SegmentId, SegmentMeta};
use tantivy::{FutureResult, SegmentReader};

/// A running step of a force merge.
pub(crate) struct ForceMerge {
    pub(crate) outcome: FutureResult<Option<SegmentMeta>>,
    /// The handle through which it writes.
    pub(crate) directory: NrtDirectory,
    /// Whether it leaves few enough of the segments that existed when it began.
    pub(crate) is_last: bool,
    pub(crate) first: FirstStep,
}

/// What the index had when a force merge began.
pub(crate) struct FirstStep {
    applied: SeqNo,
    segments: HashSet<SegmentId>,
}

impl Engine {
    /// The segments to merge into one so that no more than `max_segments` remain; empty when nothing more can be done.
    fn force_merge_candidates(&self, mut segments: Vec<SegmentMeta>, max_segments: usize) -> Vec<SegmentId> {
        segments.sort_by_key(SegmentMeta::num_docs);
        if segments.len() > max_segments {
            let mut fitting: Vec<SegmentId> = segments.iter().map(SegmentMeta::id).collect();
            let wanted = segments.len() - max_segments + 1;
            self.merge_limits.fit(&mut fitting, &segments);
            fitting.truncate(wanted);
            // Merge the largest segments first. They are usually the oldest, so the merged segment stays close to indexing order.
            fitting.reverse();
            if fitting.len() > 1 {
                return fitting;
            }
        }
        segments.iter().find(|segment| max_segments == 1 && segment.has_deletes()).map(SegmentMeta::id).into_iter().collect()
    }

    /// A segment that cannot be read counts as old. Its merge then finds the damage, and reports it.
    fn lowest_seq_no(&self, segment: &SegmentMeta) -> SeqNo {
        let name = self.schema.tantivy().get_field_name(self.schema.seq_no());
        let column = SegmentReader::open(&self.index.segment(segment.clone())).and_then(|reader| reader.fast_fields().i64(name));
        column.map_or(SeqNo::NONE, |column| SeqNo(column.min_value()))
    }

    /// Starts a force merge down to `max_segments`. If that is 1, also expunges deletes. Returns `None` if there is nothing to merge. All
    /// applied operations must have been refreshed. `first` is from the step before, if there was one.
    pub(crate) fn begin_force_merge(&mut self, max_segments: usize, first: Option<FirstStep>) -> Result<Option<ForceMerge>> {
        // Clear a disk-full flag left by a background merge, so that it is not attributed to this merge.
        self.directory.ran_out_of_space();
        let (mut segments, max_segments) = (self.index.searchable_segment_metas().map_err(failed)?, max_segments.max(1));
        let first = first.unwrap_or_else(|| FirstStep { applied: self.applied, segments: segments.iter().map(SegmentMeta::id).collect() });
        // tantivy discards a merge if all documents of one of its segments were deleted meanwhile. Under steady updates, that would happen
        // to a new small segment in every attempt.
        if self.applied > first.applied {
            let is_kept = |segment: &SegmentMeta| first.segments.contains(&segment.id()) || segment.num_docs() >= merge::LEVEL_FLOOR_DOCS;
            // Another merge may have moved old documents into a new small segment.
            segments.retain(|segment| is_kept(segment) || self.lowest_seq_no(segment) <= first.applied);
        }
        let candidates = self.force_merge_candidates(segments.clone(), max_segments);
        if candidates.is_empty() {
            return Ok(None);
        }
        self.merges().add(merge::live_docs(&segments, &candidates));
        let outcome = self.writer()?.merge(&candidates);
        Ok(Some(ForceMerge { outcome, directory: self.directory(), is_last: segments.len() - candidates.len() < max_segments, first }))
    }
}
