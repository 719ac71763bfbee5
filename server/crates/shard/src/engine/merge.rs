//! The merge policy.

use crate::stats::MergeCounts;
use std::sync::Arc;
use tandem_common::env::simulation;
use tantivy::index::{SegmentId, SegmentMeta};
use tantivy::merge_policy::{LogMergePolicy, MergeCandidate, MergePolicy};

/// Segments of similar size are merged once there are this many, because a refresh reopens every segment.
const SEGMENTS_PER_LEVEL: usize = 8;

/// Segments with fewer documents all belong to the lowest level.
pub(super) const LEVEL_FLOOR_DOCS: u32 = 10_000;

/// Segments with more documents are not merged.
const MERGED_DOCS_MAX: usize = 5_000_000;

/// A level is merged earlier when a segment in it has more than this share of deleted documents.
const DELETED_RATIO_MAX: f32 = 0.3;

/// A log merge policy that counts the merges it selects.
#[derive(Debug)]
pub(super) struct CountingMergePolicy {
    inner: LogMergePolicy,
    started: Arc<MergeCounts>,
}

impl CountingMergePolicy {
    pub(super) fn new(started: Arc<MergeCounts>) -> Self {
        let mut inner = LogMergePolicy::default();
        inner.set_min_num_segments(SEGMENTS_PER_LEVEL);
        inner.set_min_layer_size(LEVEL_FLOOR_DOCS);
        inner.set_max_docs_before_merge(MERGED_DOCS_MAX);
        inner.set_del_docs_ratio_before_merge(DELETED_RATIO_MAX);
        Self { inner, started }
    }
}

impl CountingMergePolicy {
    /// Returns the merges to start now, and counts them.
    pub(super) fn due(&self, segments: &[SegmentMeta]) -> Vec<MergeCandidate> {
        let candidates = self.inner.compute_merge_candidates(segments);
        candidates.iter().for_each(|candidate| self.started.add(live_docs(segments, &candidate.0)));
        candidates
    }
}

/// Counts the live documents of the `chosen` segments.
pub(super) fn live_docs(segments: &[SegmentMeta], chosen: &[SegmentId]) -> u64 {
    segments.iter().filter(|segment| chosen.contains(&segment.id())).map(|segment| u64::from(segment.num_docs())).sum()
}

impl MergePolicy for CountingMergePolicy {
    /// Returns no merges in a simulation, where a background merge would finish at a nondeterministic time. There, each commit runs the
    /// merges of [`Self::due`] synchronously.
    fn compute_merge_candidates(&self, segments: &[SegmentMeta]) -> Vec<MergeCandidate> {
        if simulation::is_active() { Vec::new() } else { self.due(segments) }
    }
}
