//! A query as a filter over the documents of each segment.

use crate::filter::SegmentContext;
use crate::query::{Bits, Query, QueryContext};
use crate::sort::keys::index_error;
use tandem_common::{Result, budget};
use tantivy::query::{EnableScoring, Weight};
use tantivy::{DocId, DocSet as _, TERMINATED};

/// A query with a bitset of its matches in the current segment.
pub(super) struct Filter {
    weight: Box<dyn Weight>,
    matching: Bits,
}

impl Filter {
    /// # Errors
    /// The query does not fit the mapping.
    pub(super) fn new(query: &Query, context: &QueryContext<'_>) -> Result<Self> {
        let built = query.build_on_shard(context)?;
        let weight = built.weight(EnableScoring::disabled_from_searcher(&context.shard.searcher)).map_err(index_error)?;
        Ok(Filter { weight, matching: Bits::new(0, false) })
    }

    pub(super) fn open(&mut self, place: SegmentContext<'_>) -> Result<()> {
        budget::spend(64);
        self.matching = Bits::new(place.segment.max_doc(), false);
        let mut scorer = self.weight.scorer(place.segment, 1.0).map_err(index_error)?;
        while scorer.doc() != TERMINATED {
            budget::tick();
            self.matching.set(scorer.doc(), true);
            scorer.advance();
        }
        Ok(())
    }

    pub(super) fn has(&self, doc: DocId) -> bool {
        self.matching.has(doc)
    }
}
