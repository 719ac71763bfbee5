//! The statistics of a field and of its terms on one shard.

use super::terms::Terms;
use crate::index_error;
use serde_json::{Value, json};
use tandem_common::Result;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::LeafField;
use tantivy::schema::Field;
use tantivy::{InvertedIndexReader, Term};

/// The cache key of the number of a field's postings in a segment.
#[derive(PartialEq, Eq, Hash)]
struct SumDocFreq(Field);

/// The TF-IDF score of a term in a text.
pub(crate) fn tf_idf(frequency: usize, doc_freq: u64, documents: u64) -> f32 {
    frequency as f32 * (((documents + 1) as f64 / (doc_freq + 1) as f64).ln() + 1.0) as f32
}

pub(super) struct FieldStatistics<'s> {
    pub(super) shard: &'s ShardSearcher,
    pub(super) leaf: &'s LeafField,
    pub(super) field: Field,
    /// The terms of the requested document, if it is not refreshed yet. They are included in the
    /// statistics.
    pub(super) unrefreshed: Terms,
}

impl FieldStatistics<'_> {
    /// The documents with a term in the field.
    pub(super) fn doc_count(&self) -> Result<u64> {
        let shard = self.shard;
        let path = &self.leaf.path;
        let count = u64::from(!self.unrefreshed.is_empty());
        if !shard.schema.is_counted(path) {
            let (present, wordless) = shard.schema.field_name_terms(path);
            return Ok(count
                + self
                    .indexed(&present)?
                    .saturating_sub(self.indexed(&wordless)?));
        }
        Ok(count + shard.column_counts(path)?.0)
    }

    fn indexed(&self, term: &Term) -> Result<u64> {
        self.shard.doc_freq(term).map_err(index_error)
    }

    pub(super) fn doc_freq(&self, text: &str) -> Result<u64> {
        Ok(self.indexed(&Term::from_field_text(self.field, text))?
            + u64::from(self.unrefreshed.contains_key(text)))
    }

    /// The occurrences of a term in all documents. The index does not keep the sum.
    pub(super) fn total_term_freq(&self, text: &str) -> Result<u64> {
        if !self.leaf.field_type.is_text() {
            return self.doc_freq(text);
        }
        let term = Term::from_field_text(self.field, text);
        Ok(self.unrefreshed.get(text).map_or(0, Vec::len) as u64
            + self.shard.occurrences(&term).map_err(index_error)?)
    }

    pub(super) fn to_json(&self) -> Result<Value> {
        let postings = self.unrefreshed.len() as u64 + sum_doc_freq(self.shard, self.field)?;
        let mut tokens = self.unrefreshed.values().map(Vec::len).sum::<usize>() as u64;
        if let Some(visible) = self.shard.visible_postings(self.field)? {
            tokens += visible.occurrences;
        } else {
            for (segment, view) in self
                .shard
                .searcher
                .segment_readers()
                .iter()
                .zip(self.shard.views())
            {
                tokens += view
                    .inverted_index(segment, self.field)
                    .map_err(index_error)?
                    .total_num_tokens();
            }
        }
        let sum_ttf = if self.leaf.field_type.is_text() {
            tokens
        } else {
            postings
        };
        Ok(json!({"sum_doc_freq": postings, "doc_count": self.doc_count()?, "sum_ttf": sum_ttf}))
    }
}

/// The sum of the document frequencies of all terms of a field.
pub(crate) fn sum_doc_freq(shard: &ShardSearcher, field: Field) -> Result<u64> {
    if let Some(visible) = shard.visible_postings(field)? {
        return Ok(visible.documents);
    }
    let mut sum = 0;
    for (segment, view) in shard.searcher.segment_readers().iter().zip(shard.views()) {
        let index = segment.inverted_index(field).map_err(index_error)?;
        sum += *view.derived.get(
            SumDocFreq(field),
            |_| size_of::<u64>(),
            || postings_of(&index).map_err(index_error),
        )?;
    }
    Ok(sum)
}

fn postings_of(index: &InvertedIndexReader) -> tantivy::Result<u64> {
    let mut terms = index.terms().stream()?;
    let mut sum = 0;
    while terms.advance() {
        sum += u64::from(terms.value().doc_freq);
    }
    Ok(sum)
}
