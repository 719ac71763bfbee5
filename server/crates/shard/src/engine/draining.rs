//! Postpones the merges of segments whose documents are being deleted quickly, as by an update of a
//! whole index.
//!
//! Rewriting such a segment whenever it has many deletes would copy each document more than twice,
//! shortly before it is deleted. A segment without live documents is dropped at no cost.

use std::collections::HashMap;
use std::time::Duration;
use tandem_common::env::clock::Instant;
use tantivy::index::{SegmentId, SegmentMeta};

/// A segment is draining while it loses one of this many parts in each [`STEP_TIMEOUT`]. That
/// bounds the delay of its merge to minutes.
const PARTS: u32 = 50;
const STEP_TIMEOUT: Duration = Duration::from_secs(5);
/// A smaller segment is cheap to rewrite.
const DOCS_MIN: u32 = 5_000;

/// For each segment with many deletes, their number when it last lost a part, and the time.
#[derive(Debug, Default)]
pub(super) struct DrainingSegments(HashMap<SegmentId, (u32, Instant)>);

impl DrainingSegments {
    /// Records the deletes of a segment, and returns whether it is draining. One that is new here
    /// is assumed to be.
    pub(super) fn observe(&mut self, segment: &SegmentMeta, now: Instant) -> bool {
        if segment.max_doc() < DOCS_MIN {
            return false;
        }
        let (deleted, since) = self
            .0
            .entry(segment.id())
            .or_insert((segment.num_deleted_docs(), now));
        if segment.num_deleted_docs().saturating_sub(*deleted) >= segment.max_doc() / PARTS {
            *deleted = segment.num_deleted_docs();
            *since = now;
        }
        now < *since + STEP_TIMEOUT
    }

    /// Forgets the segments that have not lost a part for long, most of which are gone.
    pub(super) fn expire(&mut self, now: Instant) {
        self.0
            .retain(|_, (_, since)| now < *since + STEP_TIMEOUT * PARTS);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::env::clock;
    use tantivy::Index;
    use tantivy::schema::Schema;

    #[test]
    fn a_segment_is_draining_until_its_deletes_slow_down() {
        let segment = Index::create_in_ram(Schema::builder().build())
            .new_segment_meta(SegmentId::generate_random(), 100_000);
        let mut draining = DrainingSegments::default();
        let start = clock::now();
        let observed = [
            (0, 31_000),
            (4, 31_001),
            (6, 40_000),
            (10, 40_500),
            (12, 41_000),
        ]
        .map(|(seconds, deleted)| {
            draining.observe(
                &segment.clone().with_delete_meta(deleted, 1),
                start + Duration::from_secs(seconds),
            )
        });
        assert_eq!(observed, [true, true, true, true, false]);
    }
}
