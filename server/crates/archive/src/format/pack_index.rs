//! The tables of the packs of many marks in one object, so that a restore need not read those marks. It only saves time: without it,
//! the marks say the same.

use super::{MarkId, Pack};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tandem_common::{IndexUuid, SeqNo};

/// Where the operations of consecutive marks are.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PackIndex {
    /// The mark before the first of them.
    pub after: Option<MarkId>,
    /// The blocks of their packs, oldest first.
    pub blocks: Vec<BlockLocation>,
    /// The spans of each index, oldest first.
    pub spans: BTreeMap<IndexUuid, Vec<SpanLocation>>,
}

/// Where a block is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlockLocation {
    /// The number of the mark that names it.
    pub mark: u64,
    /// The key of its pack.
    pub key: String,
    /// Where it begins in the pack.
    pub offset: u64,
    /// Its length there.
    pub length: u64,
    /// The digest of those bytes.
    pub sha256: String,
}

/// Where a span is. There are many, so it is stored as an array of its fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "SpanFields", from = "SpanFields")]
pub struct SpanLocation {
    /// The shard.
    pub shard: u32,
    /// The position of its block in the list of blocks.
    pub block: u32,
    /// How many operations are before it in that block.
    pub skip: u32,
    /// Its first operation.
    pub first: SeqNo,
    /// The number of its operations.
    pub count: u32,
}

type SpanFields = (u32, u32, u32, SeqNo, u32);

impl PackIndex {
    /// Creates an empty one for the marks that follow `after`.
    pub fn new(after: Option<MarkId>) -> Self {
        Self { after, ..Self::default() }
    }

    /// Adds the packs of the next mark, which has the number `mark`.
    pub fn add(&mut self, mark: u64, packs: &[Pack]) {
        for pack in packs {
            for block in &pack.blocks {
                let mut skip = 0u32;
                for span in &block.spans {
                    let count = u32::try_from(span.count()).unwrap_or(u32::MAX);
                    let location = SpanLocation { shard: span.shard, block: self.blocks.len() as u32, skip, first: span.first, count };
                    self.spans.entry(span.index.clone()).or_default().push(location);
                    skip = skip.saturating_add(count);
                }
                let sha256 = block.sha256.clone();
                self.blocks.push(BlockLocation { mark, key: pack.key.clone(), offset: block.offset, length: block.length, sha256 });
            }
        }
    }

    /// Returns the number of its spans.
    pub fn span_count(&self) -> usize {
        self.spans.values().map(Vec::len).sum()
    }
}

impl SpanLocation {
    /// Whether it has an operation.
    pub fn contains(&self, seq_no: SeqNo) -> bool {
        (self.first.0..self.first.0.saturating_add(i64::from(self.count))).contains(&seq_no.0)
    }
}

impl From<SpanFields> for SpanLocation {
    fn from((shard, block, skip, first, count): SpanFields) -> Self {
        Self { shard, block, skip, first, count }
    }
}

impl From<SpanLocation> for SpanFields {
    fn from(span: SpanLocation) -> Self {
        (span.shard, span.block, span.skip, span.first, span.count)
    }
}
