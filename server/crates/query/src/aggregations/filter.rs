//! A query as a filter over the live documents of each segment.

use super::collector::Batch;
use crate::filter::{self, Matches, Order, SegmentContext};
use crate::query::{Query, QueryContext};
use tandem_common::{Result, budget};
use tandem_index::columns::{BLOCK, BlockBits};
use tandem_index::searcher::ShardSearcher;
use tantivy::DocId;

/// A query with its matches in those blocks of the current segment that have been loaded.
pub(super) struct Filter<'s> {
    shard: &'s ShardSearcher,
    filter: filter::Filter,
    matches: Option<Matches<'s>>,
    blocks: Vec<Option<BlockBits>>,
}

impl<'s> Filter<'s> {
    /// # Errors
    /// The query does not fit the mapping.
    pub(super) fn new(query: &Query, context: &QueryContext<'s>) -> Result<Self> {
        let filter = filter::Filter::of(context.shard, &*query.build_on_shard(context)?)?;
        Ok(Filter {
            shard: context.shard,
            filter,
            matches: None,
            blocks: Vec::new(),
        })
    }

    /// Whether it finds the matches of a block without those before it.
    pub(super) fn is_sliceable(&self) -> bool {
        self.filter.is_known()
    }

    pub(super) fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        budget::spend(64);
        self.matches = Some(
            self.filter
                .open(SegmentContext::at(self.shard, leaf.ord), Order::Sliced)?,
        );
        self.blocks.clear();
        self.blocks
            .resize((leaf.segment.max_doc() as usize).div_ceil(BLOCK), None);
        Ok(())
    }

    /// Opens a segment and loads all its blocks.
    pub(super) fn open_all(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.open(leaf)?;
        (0..self.blocks.len()).try_for_each(|block| self.load_block(block))
    }

    /// Loads the blocks of a batch's documents.
    pub(super) fn load(&mut self, batch: &Batch<'_>) -> Result<()> {
        match batch.block() {
            Some(block) => self.load_block(block),
            None => batch
                .docs
                .iter()
                .try_for_each(|doc| self.load_block(*doc as usize / BLOCK)),
        }
    }

    #[inline]
    fn load_block(&mut self, block: usize) -> Result<()> {
        if let (Some(bits @ None), Some(matches)) = (self.blocks.get_mut(block), &mut self.matches)
        {
            *bits = Some(matches.block(block)?);
        }
        Ok(())
    }

    /// Whether a document of a loaded block matches.
    #[inline]
    pub(super) fn has(&self, doc: DocId) -> bool {
        let at = doc as usize % BLOCK;
        self.blocks
            .get(doc as usize / BLOCK)
            .and_then(Option::as_ref)
            .is_some_and(|bits| bits[at / 64] >> (at % 64) & 1 == 1)
    }

    /// Sets `positions` to the indexes of a batch's matching documents.
    pub(super) fn select(&mut self, batch: &Batch<'_>, positions: &mut Vec<u32>) -> Result<()> {
        budget::spend(1 + batch.docs.len() / 16);
        self.load(batch)?;
        positions.resize(batch.docs.len(), 0);
        let mut count = 0;
        // Each index is written, and overwritten if its document does not match: a branch would be
        // mispredicted.
        for (at, doc) in batch.docs.iter().enumerate() {
            positions[count] = at as u32;
            count = count.wrapping_add(usize::from(self.has(*doc)));
        }
        positions.truncate(count);
        Ok(())
    }

    /// Counts the matches in the loaded blocks.
    pub(super) fn count(&self) -> u64 {
        self.blocks
            .iter()
            .flatten()
            .flatten()
            .map(|word| u64::from(word.count_ones()))
            .sum()
    }
}
