//! The merge policy.

use super::draining::DrainingSegments;
use super::merge_limits::MergeLimits;
use std::ops::RangeInclusive;
use std::path::Path;
use tandem_common::ShardId;
use tandem_common::env::{clock, simulation};
use tantivy::Index;
use tantivy::index::{SegmentId, SegmentMeta};
use tantivy::merge_policy::{LogMergePolicy, MergeCandidate, MergePolicy as _};

/// The segments of the lowest level are merged once there are this many, because a refresh reopens
/// every segment.
const SEGMENTS_PER_LEVEL: usize = 8;

/// A higher level waits for more, because its merges cost by their documents.
const SEGMENTS_PER_HIGHER_LEVEL: usize = 12;

/// The binary logarithm of the ratio of sizes in a level. Merges yield all sizes, so narrow levels
/// would each stay nearly full.
const LEVEL_SPAN: f64 = 2.25;

/// Smaller segments count as having this many documents.
const LEVEL_FLOOR_DOCS: u32 = 3_500;

/// The largest segments that are within the span of the floor.
const LOWEST_LEVEL_DOCS_MAX: u32 = 16_650;

/// No merge of several segments has more live documents, because its time and its memory grow with
/// them. As in Lucene, a segment with more than half as many is not merged with others. The same
/// goes for the limit in bytes.
const MERGED_DOCS_MAX: u32 = 5_000_000;

/// The live documents of the largest segments that are still merged with others.
const TOP_LEVEL_DOCS: RangeInclusive<u32> =
    MERGED_DOCS_MAX / 2 / SEGMENTS_PER_LEVEL as u32..=MERGED_DOCS_MAX / 2;

/// The top level is merged only once it has this many segments. Its merges cost as much as those of
/// any level, and save few segments.
const SEGMENTS_IN_TOP_LEVEL: usize = 32;

/// A segment is rewritten, in the lowest level together with the others, when it has more than this
/// share of deleted documents.
const DELETED_RATIO_MAX: f32 = 0.3;

/// A merge must grow its largest segment by this factor, as in Lucene. Otherwise the lowest level
/// would rewrite thousands of documents for every few that are added.
const MERGE_GROWTH_MIN: f32 = 1.5;

/// A segment with fewer live documents is tiny: the fixed cost for each field outweighs that of its
/// documents in a merge.
const TINY_DOCS: u32 = 500;

/// A merge with tiny segments must grow its largest segment by this factor.
const TINY_MERGE_GROWTH_MIN: u64 = 2;

/// A shard that is searched and no longer written merges its smallest segments, up to this many
/// live documents and bytes. That takes about a CPU second without vectors, and each search saves
/// the fixed cost of a segment. A parallel load leaves a small index in many.
const QUIET_DOCS_MAX: u64 = 250_000;
const QUIET_BYTES_MAX: u64 = 256 << 20;

/// That merge must have this many segments and double the largest, or a write now and then would
/// rewrite the same documents each time.
pub(crate) const QUIET_SEGMENTS_MIN: usize = 3;
const QUIET_GROWTH_MIN: u64 = 2;

/// Chooses the merges of one index: those of a log merge policy, within its [`MergeLimits`].
pub(super) struct MergePolicy {
    inner: LogMergePolicy,
    pub(super) limits: MergeLimits,
    draining: DrainingSegments,
}

impl MergePolicy {
    pub(super) fn new(shard: &ShardId, folder: &Path, index: &Index) -> Self {
        let mut inner = LogMergePolicy::default();
        inner.set_min_num_segments(SEGMENTS_PER_LEVEL);
        inner.set_min_layer_size(LEVEL_FLOOR_DOCS);
        inner.set_level_log_size(LEVEL_SPAN);
        inner.set_del_docs_ratio_before_merge(DELETED_RATIO_MAX);
        Self {
            inner,
            limits: MergeLimits::new(shard, folder, index),
            draining: DrainingSegments::default(),
        }
    }

    /// Whether a segment is too large to be merged with others.
    pub(super) fn is_full_size(&mut self, segment: &SegmentMeta) -> bool {
        segment.num_docs() > *TOP_LEVEL_DOCS.end()
            || self.limits.live_bytes(segment) > self.limits.bytes_max / 2
    }

    /// Returns the merges that are due among `segments`, which are in no merge.
    pub(super) fn due(&mut self, segments: &[SegmentMeta]) -> Vec<Vec<SegmentId>> {
        let segments: Vec<SegmentMeta> = segments
            .iter()
            .filter(|segment| !self.limits.is_resting(segment))
            .cloned()
            .collect();
        let mergeable: Vec<SegmentMeta> = segments
            .iter()
            .filter(|segment| !self.is_full_size(segment))
            .cloned()
            .collect();
        let mut candidates = self
            .inner
            .compute_merge_candidates(&without_sparse_top_level(&mergeable));
        for candidate in &mut candidates {
            postpone_higher_level(candidate, &segments);
            postpone_tiny(candidate, &segments);
            leave_out_largest(candidate, &segments);
            self.limits.fit_bytes(&mut candidate.0, &segments);
            self.limits.fit_columns(&mut candidate.0, &segments);
        }
        let mut merges: Vec<Vec<SegmentId>> = candidates
            .into_iter()
            .map(|candidate| candidate.0)
            .filter(|merge| merge.len() > 1)
            .collect();

        // One merge makes the top level sparse again, so only the smallest of its merges is due.
        let top_level: Vec<SegmentId> = segments
            .iter()
            .filter(|segment| is_in_top_level(segment))
            .map(SegmentMeta::id)
            .collect();
        if let Some(smallest) = merges
            .iter()
            .rposition(|merge| merge.iter().any(|id| top_level.contains(id)))
        {
            merges.drain(..smallest);
        }

        // A segment with many deletes that is in none of these merges is rewritten alone.
        let is_chosen =
            |segment: &SegmentMeta| merges.iter().any(|merge| merge.contains(&segment.id()));
        let alone = segments
            .iter()
            .filter(|segment| has_many_deletes(segment) && !is_chosen(segment));
        let alone: Vec<Vec<SegmentId>> = alone.map(|segment| vec![segment.id()]).collect();
        merges.extend(alone);
        merges
    }

    /// Returns the merges that should start now. That of a draining segment stays due, so an idle
    /// shard asks again. A simulation puts off none.
    pub(super) fn choose(&mut self, segments: &[SegmentMeta]) -> Vec<Vec<SegmentId>> {
        let now = clock::now();
        let mut settled = segments.to_vec();
        settled.retain(|segment| {
            simulation::is_active()
                || !(has_many_deletes(segment) && self.draining.observe(segment, now))
        });
        self.draining.expire(now);
        self.due(&settled)
    }

    /// Returns the merge that is worth its cost in a shard that gets no more writes, if there is
    /// one.
    pub(super) fn due_when_quiet(&mut self, segments: &[SegmentMeta]) -> Option<Vec<SegmentId>> {
        let mut smallest_first: Vec<&SegmentMeta> = segments
            .iter()
            .filter(|segment| !self.limits.is_resting(segment))
            .collect();
        smallest_first.sort_by_key(|segment| segment.num_docs());

        let bytes_max = QUIET_BYTES_MAX.min(self.limits.bytes_max);
        let mut documents = 0;
        let mut bytes = 0;
        let mut count = 0;
        for (place, segment) in smallest_first.iter().enumerate() {
            documents += u64::from(segment.num_docs());
            bytes += self.limits.live_bytes(segment);
            if documents > QUIET_DOCS_MAX || bytes > bytes_max {
                break;
            }
            if documents >= u64::from(segment.num_docs()) * QUIET_GROWTH_MIN {
                count = place + 1;
            }
        }

        let mut chosen: Vec<SegmentId> = smallest_first[..count]
            .iter()
            .map(|segment| segment.id())
            .collect();
        self.limits.fit_columns(&mut chosen, segments);
        (chosen.len() >= QUIET_SEGMENTS_MIN).then_some(chosen)
    }
}

fn has_many_deletes(segment: &SegmentMeta) -> bool {
    segment.num_deleted_docs() as f32 / segment.max_doc().max(1) as f32 > DELETED_RATIO_MAX
}

fn is_in_top_level(segment: &SegmentMeta) -> bool {
    TOP_LEVEL_DOCS.contains(&segment.num_docs())
}

fn without_sparse_top_level(segments: &[SegmentMeta]) -> Vec<SegmentMeta> {
    let is_full = segments
        .iter()
        .filter(|segment| is_in_top_level(segment))
        .count()
        >= SEGMENTS_IN_TOP_LEVEL;
    segments
        .iter()
        .filter(|segment| is_full || !is_in_top_level(segment))
        .cloned()
        .collect()
}

/// Empties a merge above the lowest level, unless that level is full.
fn postpone_higher_level(candidate: &mut MergeCandidate, segments: &[SegmentMeta]) {
    let is_higher = segments.iter().any(|segment| {
        candidate.0.contains(&segment.id()) && segment.num_docs() > LOWEST_LEVEL_DOCS_MAX
    });
    if is_higher && candidate.0.len() < SEGMENTS_PER_HIGHER_LEVEL {
        candidate.0.clear();
    }
}

/// Reduces a merge with tiny segments to those of similar size, and empties it unless they fill a
/// level or have many deletes. Otherwise the larger segments of the lowest level would keep it
/// nearly full, and every few refreshes would start a merge.
fn postpone_tiny(candidate: &mut MergeCandidate, segments: &[SegmentMeta]) {
    let mut chosen: Vec<&SegmentMeta> = segments
        .iter()
        .filter(|segment| candidate.0.contains(&segment.id()))
        .collect();
    if chosen.iter().all(|segment| segment.num_docs() >= TINY_DOCS) {
        return;
    }
    chosen.sort_by_key(|segment| segment.num_docs());
    let mut documents = live_docs(segments, &candidate.0);
    while let Some(&largest) = chosen.last() {
        if has_many_deletes(largest)
            || documents >= u64::from(largest.num_docs()) * TINY_MERGE_GROWTH_MIN
        {
            break;
        }
        documents -= u64::from(largest.num_docs());
        candidate.0.retain(|id| *id != largest.id());
        chosen.pop();
    }
    if chosen.len() < SEGMENTS_PER_LEVEL && !chosen.into_iter().any(has_many_deletes) {
        candidate.0.clear();
    }
}

/// Takes the largest segments out of a merge that is too large. Also out of one that would hardly
/// grow them, unless it would reclaim many deleted documents or be left with fewer than half of a
/// level.
fn leave_out_largest(candidate: &mut MergeCandidate, segments: &[SegmentMeta]) {
    while let Some(largest) = segments
        .iter()
        .filter(|segment| candidate.0.contains(&segment.id()))
        .max_by_key(|segment| segment.num_docs())
    {
        let documents = live_docs(segments, &candidate.0);
        let grows_little = (documents as f32) < largest.num_docs() as f32 * MERGE_GROWTH_MIN;
        let is_wasteful = grows_little
            && candidate.0.len() > SEGMENTS_PER_LEVEL / 2
            && !has_many_deletes(largest);
        if documents <= u64::from(MERGED_DOCS_MAX) && !is_wasteful {
            return;
        }
        candidate.0.retain(|id| *id != largest.id());
    }
}

/// Counts the live documents of the `chosen` segments.
pub(super) fn live_docs(segments: &[SegmentMeta], chosen: &[SegmentId]) -> u64 {
    segments
        .iter()
        .filter(|segment| chosen.contains(&segment.id()))
        .map(|segment| u64::from(segment.num_docs()))
        .sum()
}

#[cfg(test)]
mod tests {
    use super::*;
    use tantivy::schema::Schema;

    fn policy() -> (Index, MergePolicy) {
        let index = Index::create_in_ram(Schema::builder().build());
        let policy = MergePolicy::new(
            &crate::tests::TestStore::new().open_shard().shard,
            Path::new("/no/files"),
            &index,
        );
        (index, policy)
    }

    #[test]
    fn the_deletes_of_a_segment_that_is_too_large_for_a_level_are_reclaimed() {
        let (index, mut policy) = policy();
        let with_deletes = |deleted| {
            [index
                .new_segment_meta(SegmentId::generate_random(), 20_000_000)
                .with_delete_meta(deleted, 1)]
        };
        assert_eq!(
            [5_000_000, 7_000_000].map(|deleted| policy.due(&with_deletes(deleted)).len()),
            [0, 1]
        );
    }

    #[test]
    fn segments_rest_only_when_the_same_merge_keeps_failing() {
        let (index, mut policy) = policy();
        let segment = || index.new_segment_meta(SegmentId::generate_random(), 10);
        let mut segments: Vec<SegmentMeta> = std::iter::repeat_with(segment)
            .take(SEGMENTS_PER_LEVEL)
            .collect();
        let mut fail = || {
            let merges = policy.choose(&segments);
            merges.iter().for_each(|merge| {
                policy
                    .limits
                    .note_failure(merge, &tandem_common::Error::internal("it failed"))
            });
            merges.len()
        };
        assert_eq!([(); 5].map(|()| fail()), [1, 1, 1, 0, 0]);
        segments.extend(std::iter::repeat_with(segment).take(SEGMENTS_PER_LEVEL));
        assert_eq!(policy.choose(&segments)[0].len(), SEGMENTS_PER_LEVEL);
    }

    #[test]
    fn a_quiet_shard_merges_its_small_segments_if_that_doubles_the_largest() {
        let (index, mut policy) = policy();
        let mut merged = |sizes: &[u32]| {
            let segments: Vec<_> = sizes
                .iter()
                .map(|documents| index.new_segment_meta(SegmentId::generate_random(), *documents))
                .collect();
            policy
                .due_when_quiet(&segments)
                .map(|chosen| live_docs(&segments, &chosen))
        };
        assert_eq!(
            merged(&[60_000, 30_000, 30_000, 15_000, 10_000, 5_000]),
            Some(150_000)
        );
        assert_eq!(merged(&[150_000, 1, 1, 1]), Some(3));
        assert_eq!(merged(&[100_000, 100_000, 100_000, 40_000]), Some(240_000));
        assert_eq!(merged(&[150_000, 1, 1]), None);
        assert_eq!(merged(&[150_000, 150_000, 150_000]), None);
    }

    #[test]
    fn a_full_top_level_starts_only_one_merge() {
        let (index, mut policy) = policy();
        let sizes = [400_000, 1_000_000]
            .into_iter()
            .cycle()
            .take(SEGMENTS_IN_TOP_LEVEL);
        let segments: Vec<SegmentMeta> = sizes
            .map(|documents| index.new_segment_meta(SegmentId::generate_random(), documents))
            .collect();
        assert_eq!(
            (
                policy.due(&segments[1..]).len(),
                policy.due(&segments).len()
            ),
            (0, 1)
        );
    }

    /// Adds segments of one size, and merges what is due after each. Returns the segments, and how
    /// many documents were rewritten.
    fn load(count: u32, documents: u32, check: impl Fn(&[SegmentMeta])) -> (Vec<SegmentMeta>, u64) {
        let (index, mut policy) = policy();
        let segment = |documents| index.new_segment_meta(SegmentId::generate_random(), documents);
        let mut segments = Vec::new();
        let mut rewritten = 0;
        for _ in 0..count {
            segments.push(segment(documents));
            while let Some(chosen) = policy.due(&segments).pop() {
                let documents = live_docs(&segments, &chosen);
                rewritten += documents;
                segments.retain(|segment| !chosen.contains(&segment.id()));
                segments.push(segment(documents as u32));
            }
            check(&segments);
        }
        (segments, rewritten)
    }

    #[test]
    fn segments_of_all_sizes_do_not_each_keep_a_level_of_their_own() {
        let (index, mut policy) = policy();
        let sizes = [20_000, 35_000, 60_000, 105_000, 180_000]
            .into_iter()
            .flat_map(|documents| [documents; 7]);
        let segments: Vec<SegmentMeta> = sizes
            .map(|documents| index.new_segment_meta(SegmentId::generate_random(), documents))
            .collect();
        assert_eq!(
            policy
                .due(&segments)
                .iter()
                .map(Vec::len)
                .collect::<Vec<_>>(),
            [21, 14]
        );
        assert!(
            policy
                .due(&segments[..SEGMENTS_PER_HIGHER_LEVEL - 1])
                .is_empty()
        );
    }

    #[test]
    fn the_deletes_of_one_segment_do_not_rewrite_a_higher_level() {
        let (index, mut policy) = policy();
        let mut segments = Vec::from(
            [300_000; 10]
                .map(|documents| index.new_segment_meta(SegmentId::generate_random(), documents)),
        );
        segments.push(
            index
                .new_segment_meta(SegmentId::generate_random(), 100_000)
                .with_delete_meta(31_000, 1),
        );
        assert_eq!(policy.due(&segments), [[segments[10].id()]]);
    }

    #[test]
    fn frequent_small_refreshes_rewrite_a_document_only_a_few_times() {
        let (_, rewritten) = load(900, 10, |segments| {
            assert!(segments.len() < 2 * SEGMENTS_PER_LEVEL)
        });
        assert!(rewritten < 12 * 9_000, "{rewritten}");
    }

    #[test]
    fn tiny_segments_wait_for_a_level_of_their_own_and_leave_larger_ones_alone() {
        let (index, mut policy) = policy();
        let segment = |documents| index.new_segment_meta(SegmentId::generate_random(), documents);
        let mut merged = |segments: &[SegmentMeta]| {
            policy
                .due(segments)
                .iter()
                .map(|merge| live_docs(segments, merge))
                .sum::<u64>()
        };
        let mut segments = Vec::from([15_000, 3_000, 900, 200, 50].map(segment));
        for _ in 0..SEGMENTS_PER_LEVEL {
            assert_eq!(merged(&segments), 0);
            segments.push(segment(1));
        }
        assert_eq!(merged(&segments), 8);
        assert_eq!(
            merged(&[segment(15_000), segment(2).with_delete_meta(1, 1)]),
            1
        );
    }

    #[test]
    fn a_large_load_makes_no_huge_segment_and_rewrites_a_document_at_most_three_times() {
        for documents in [8_000, 10_000, 30_000, 300_000] {
            let is_bounded = |segments: &[SegmentMeta]| {
                assert!(
                    segments
                        .iter()
                        .all(|segment| segment.num_docs() <= MERGED_DOCS_MAX)
                )
            };
            let (segments, rewritten) = load(60_000_000 / documents, documents, is_bounded);
            assert!(
                rewritten <= 3 * 60_000_000 && segments.len() <= 60,
                "{documents}: {rewritten} in {}",
                segments.len()
            );
        }
    }

    #[test]
    fn ten_times_the_documents_do_not_cost_a_whole_level_of_merges_more() {
        for documents in [8_000, 10_000, 15_000, 30_000] {
            let [few, many] = [3_000_000, 30_000_000].map(|total| {
                load(total / documents, documents, |_| ()).1 as f64 / f64::from(total)
            });
            assert!(
                many - few < 0.7,
                "{documents}: a document is rewritten {few} and {many} times"
            );
        }
    }
}
