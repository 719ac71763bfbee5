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

/// A merge must grow its largest segment by this factor, as in Lucene. Otherwise the lowest level would rewrite thousands of documents
/// for every few that are added.
const MERGE_GROWTH_MIN: f32 = 1.5;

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
        let mut candidates = self.inner.compute_merge_candidates(segments);
        candidates.iter_mut().for_each(|candidate| leave_out_largest(candidate, segments));
        candidates.iter().for_each(|candidate| self.started.add(live_docs(segments, &candidate.0)));
        candidates
    }
}

/// Takes the largest segments out of a merge that would hardly grow them, unless it would reclaim many deleted documents or be left with
/// fewer than half of a level.
fn leave_out_largest(candidate: &mut MergeCandidate, segments: &[SegmentMeta]) {
    while candidate.0.len() > SEGMENTS_PER_LEVEL / 2
        && let Some(largest) =
            segments.iter().filter(|segment| candidate.0.contains(&segment.id())).max_by_key(|segment| segment.num_docs())
        && (live_docs(segments, &candidate.0) as f32) < largest.num_docs() as f32 * MERGE_GROWTH_MIN
        && largest.num_deleted_docs() as f32 <= largest.max_doc() as f32 * DELETED_RATIO_MAX
    {
        candidate.0.retain(|id| *id != largest.id());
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

#[cfg(test)]
mod tests {
    use super::*;
    use tantivy::Index;
    use tantivy::schema::Schema;

    #[test]
    fn frequent_small_refreshes_rewrite_a_document_only_a_few_times() {
        let (index, policy) = (Index::create_in_ram(Schema::builder().build()), CountingMergePolicy::new(Arc::default()));
        let segment = |documents| index.new_segment_meta(SegmentId::generate_random(), documents);
        let (mut segments, mut rewritten) = (Vec::new(), 0);
        for _ in 0..900 {
            segments.push(segment(10));
            for MergeCandidate(chosen) in policy.due(&segments) {
                let documents = live_docs(&segments, &chosen);
                rewritten += documents;
                segments.retain(|segment| !chosen.contains(&segment.id()));
                segments.push(segment(documents as u32));
            }
            assert!(segments.len() < SEGMENTS_PER_LEVEL);
        }
        assert!(rewritten < 12 * 9_000, "{rewritten}");
    }
}
