//! Chooses and starts the merges of a force merge.

use super::Engine;
use super::merge_limits::MergeLimits;
use super::merge_threads::MergeClass;
use super::merging::MergeOutcome;
use tandem_common::env::simulation;
use tantivy::index::{SegmentId, SegmentMeta};
use tokio::sync::oneshot;

/// In place of a number of segments, makes a force merge rewrite each segment that has deleted
/// documents, and no other.
pub const ONLY_DELETES: usize = 0;

impl Engine {
    /// Starts to merge the committed segments down to `max_segments`. If that is 1, also expunges
    /// deletes, and [`ONLY_DELETES`] does nothing else. The size limit does not apply, and merges
    /// in the background that are in its way are abandoned. No other force merge may be running.
    pub(crate) fn begin_force_merge(
        &self,
        max_segments: usize,
    ) -> Vec<oneshot::Receiver<MergeOutcome>> {
        let segments = &self.segments;
        let merges: Vec<_> = {
            let mut state = segments.state.lock();
            let groups = choose_groups(
                state.committed.clone(),
                max_segments,
                &mut state.policy.limits,
            );
            // Any other merge may hold deleted documents, also those of a segment that has left the
            // commit.
            let is_taken =
                |id: &SegmentId| max_segments <= 1 || groups.iter().any(|group| group.contains(id));
            state
                .merges
                .extract_if(.., |merge| merge.sources.iter().any(is_taken))
                .for_each(|merge| merge.io.abandon());
            let merges = groups
                .iter()
                .map(|group| segments.enlist(&mut state, group, |_| MergeClass::Forced))
                .collect();
            segments.collect_garbage(&state, &[]);
            merges
        };

        let start = |merge| {
            let (sender, outcome) = oneshot::channel();
            // The caller may have stopped waiting.
            let report = move |outcome: MergeOutcome| drop(sender.send(outcome));
            if simulation::is_active() {
                report(segments.run(&merge))
            } else {
                segments.submit(merge, report)
            }
            outcome
        };
        merges.into_iter().map(start).collect()
    }
}

/// Returns the segments of each merge. The smallest segments make one, unless their columns are too
/// long for that.
fn choose_groups(
    mut segments: Vec<SegmentMeta>,
    max_segments: usize,
    limits: &mut MergeLimits,
) -> Vec<Vec<SegmentId>> {
    segments.sort_by_key(SegmentMeta::num_docs);
    let mut surplus = if max_segments == ONLY_DELETES {
        0
    } else {
        segments.len().saturating_sub(max_segments)
    };
    let mut groups = Vec::new();
    while surplus > 0 {
        let mut group: Vec<SegmentId> = segments.iter().map(SegmentMeta::id).collect();
        limits.fit_columns(&mut group, &segments);
        group.truncate(surplus + 1);
        if group.len() < 2 {
            break;
        }
        surplus -= group.len() - 1;
        segments.retain(|segment| !group.contains(&segment.id()));
        groups.push(group);
    }
    groups.extend(
        segments
            .iter()
            .filter(|segment| max_segments <= 1 && segment.has_deletes())
            .map(|segment| vec![segment.id()]),
    );
    groups
}
