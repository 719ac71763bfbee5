//! The tables of the packs of many marks in one object, so that a restore need not read those
//! marks. It only saves time: without it, the marks say the same.

use super::{MarkId, Pack, record};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use std::collections::{BTreeMap, BTreeSet};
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

/// A stored [`PackIndex`] whose spans are still text.
#[derive(Deserialize)]
struct UnparsedPackIndex<'j> {
    after: Option<MarkId>,
    blocks: Vec<BlockLocation>,
    #[serde(borrow)]
    spans: BTreeMap<IndexUuid, &'j RawValue>,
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
        Self {
            after,
            ..Self::default()
        }
    }

    /// Decodes the object at `key` with only the spans of `indices`; `None` if it is damaged.
    /// `buffer` receives its JSON.
    pub fn decode_only(
        indices: &BTreeSet<IndexUuid>,
        buffer: &mut Vec<u8>,
        key: &str,
        bytes: &[u8],
    ) -> Option<Self> {
        let stored: UnparsedPackIndex<'_> = record::decode_in(buffer, key, bytes).ok()?;
        let mut spans = BTreeMap::new();
        for (index, text) in stored
            .spans
            .into_iter()
            .filter(|(index, _)| indices.contains(index))
        {
            spans.insert(index, serde_json::from_str(text.get()).ok()?);
        }
        Some(Self {
            after: stored.after,
            blocks: stored.blocks,
            spans,
        })
    }

    /// Adds the packs of the next mark, which has the number `mark`.
    pub fn add(&mut self, mark: u64, packs: &[Pack]) {
        for pack in packs {
            for block in &pack.blocks {
                let mut skip = 0u32;
                for span in &block.spans {
                    let count = u32::try_from(span.count()).unwrap_or(u32::MAX);
                    let location = SpanLocation {
                        shard: span.shard,
                        block: self.blocks.len() as u32,
                        skip,
                        first: span.first,
                        count,
                    };
                    self.spans
                        .entry(span.index.clone())
                        .or_default()
                        .push(location);
                    skip = skip.saturating_add(count);
                }
                let sha256 = block.sha256.clone();
                self.blocks.push(BlockLocation {
                    mark,
                    key: pack.key.clone(),
                    offset: block.offset,
                    length: block.length,
                    sha256,
                });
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
        Self {
            shard,
            block,
            skip,
            first,
            count,
        }
    }
}

impl From<SpanLocation> for SpanFields {
    fn from(span: SpanLocation) -> Self {
        (span.shard, span.block, span.skip, span.first, span.count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_spans_of_the_wanted_indices_are_decoded() {
        let text =
            r#"{"after":null,"blocks":[],"spans":{"busy":[[0,0,0,5,1]],"quiet":[[1,0,1,7,2]]}}"#;
        let mut index: PackIndex = serde_json::from_str(text).unwrap();
        let bytes = record::encode("key", &index).unwrap();
        index.spans.pop_first();
        let wanted = index.spans.keys().cloned().collect();
        let mut buffer = b"left from the last one".to_vec();
        assert_eq!(
            PackIndex::decode_only(&wanted, &mut buffer, "key", &bytes),
            Some(index)
        );
        assert_eq!(
            PackIndex::decode_only(&wanted, &mut buffer, "another key", &bytes),
            None
        );
    }
}
