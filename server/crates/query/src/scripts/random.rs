//! Reproducible random scores. With a seed and a field they are the numbers that OpenSearch gives.

use super::doc_values::{DocValues, is_mapped};
use std::fmt::Write as _;
use tandem_common::hash::{java_hash, murmur3_32};
use tandem_common::{Error, Result};
use tandem_index::searcher::ShardSearcher;
use tandem_script::Value;
use tantivy::{DocId, SegmentReader};

/// The number of distinct scores: the number of evenly spaced values that an `f32` can represent in
/// [0, 1).
const SCORES: u32 = 1 << f32::MANTISSA_DIGITS;

/// The random scores of a segment's documents: a hash of a field's first value, or else of the doc
/// id.
pub(crate) struct RandomScores {
    values: Option<DocValues>,
    /// Makes the scores differ between shards.
    salt: u32,
    first_doc: DocId,
    text: String,
}

impl RandomScores {
    pub(crate) fn check_field(shard: &ShardSearcher, field: &str) -> Result<()> {
        if is_mapped(shard, field) {
            return Ok(());
        }
        let index = &shard.shard.index;
        let uuid = &shard.shard.index_uuid;
        Err(Error::illegal_argument(format!(
            "Field [{field}] is not mapped on [[{index}/{uuid}]] and cannot be used as a source of random numbers."
        )))
    }

    pub(crate) fn open(
        shard: &ShardSearcher,
        segment: &SegmentReader,
        field: Option<&str>,
    ) -> Result<Self> {
        let earlier = shard
            .searcher
            .segment_readers()
            .iter()
            .take_while(|other| other.segment_id() != segment.segment_id());
        Ok(RandomScores {
            values: field
                .map(|field| DocValues::open(shard, segment, field))
                .transpose()?,
            salt: (java_hash(&shard.shard.index) as u32) << 10 | shard.shard.shard,
            first_doc: earlier.map(SegmentReader::max_doc).sum(),
            text: String::new(),
        })
    }

    /// Returns a number in [0, 1).
    pub(crate) fn score(&mut self, doc: DocId, seed: i32) -> Result<f64> {
        let seed = murmur3_32(&[], seed as u32 ^ self.salt);
        let hash = match self.values.as_mut().map(|values| values.value(doc, 0)) {
            None => murmur3_32(&[], seed ^ (self.first_doc + doc)),
            Some(None) => seed,
            Some(Some(Value::Text(text))) => murmur3_32(text.as_bytes(), seed),
            Some(Some(Value::Long(number))) => {
                self.text.clear();
                write!(self.text, "{number}").expect("writing to a string cannot fail");
                murmur3_32(self.text.as_bytes(), seed)
            }
            Some(Some(other)) => murmur3_32(other.to_text()?.as_bytes(), seed),
        };
        Ok(f64::from(hash % SCORES) / f64::from(SCORES))
    }
}
