//! Fielddata for sorting: the terms of text fields by document, uninverted from the postings.
//!
//! A segment never changes, so its fielddata is cached with it.

use super::searcher::ShardSearcher;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::pattern::matches;
use tandem_common::{Error, Result};
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{DocId, DocSet as _, InvertedIndexReader, SegmentReader, TERMINATED};

/// The ordinal of a document without terms.
const NONE: u32 = u32::MAX;

fn failed(error: impl std::fmt::Display) -> Error {
    Error::internal(format!("cannot read the index: {error}"))
}

/// The lowest and the highest term ordinal of each document of a segment.
pub struct FieldData {
    index: Arc<InvertedIndexReader>,
    ends: Vec<(u32, u32)>,
}

impl FieldData {
    fn load(segment: &SegmentReader, field: Field) -> Result<FieldData> {
        let index = segment.inverted_index(field).map_err(failed)?;
        let mut ends = vec![(NONE, NONE); segment.max_doc() as usize];
        let mut stream = index.terms().stream()?;
        while stream.advance() {
            let ord = u32::try_from(stream.term_ord()).map_err(failed)?;
            let mut postings =
                index.read_postings_from_terminfo(stream.value(), IndexRecordOption::Basic)?;
            while postings.doc() != TERMINATED {
                if let Some((first, last)) = ends.get_mut(postings.doc() as usize) {
                    // Terms are visited in order.
                    *first = (*first).min(ord);
                    *last = ord;
                }
                postings.advance();
            }
        }
        Ok(FieldData { index, ends })
    }

    /// Its memory, in bytes.
    pub fn bytes(&self) -> u64 {
        (size_of::<Self>() + self.ends.capacity() * size_of::<(u32, u32)>()) as u64
    }

    /// The lowest and the highest term ordinal of a document; `None` if it has no terms.
    pub fn ends(&self, doc: DocId) -> Option<(u64, u64)> {
        self.ends
            .get(doc as usize)
            .filter(|(first, _)| *first != NONE)
            .map(|(first, last)| (u64::from(*first), u64::from(*last)))
    }

    /// Returns the term with this ordinal.
    pub fn word(&self, ord: u64) -> Option<String> {
        let mut bytes = Vec::new();
        let found = self.index.terms().ord_to_term(ord, &mut bytes).ok()?;
        if !found {
            return None;
        }
        String::from_utf8(bytes).ok()
    }

    /// The ordinal of a term, or of the next one if it is absent.
    ///
    /// # Errors
    /// A dictionary that cannot be read.
    pub fn place_of(&self, word: &str) -> Result<std::result::Result<u64, u64>> {
        let terms = self.index.terms();
        if let Some(ord) = terms.term_ord(word.as_bytes())? {
            return Ok(Ok(ord));
        }
        let mut after = terms.range().ge(word.as_bytes()).into_stream()?;
        Ok(Err(if after.advance() {
            after.term_ord()
        } else {
            terms.num_terms() as u64
        }))
    }
}

impl ShardSearcher {
    /// Returns the fielddata of a field in one of its segments. Blocking.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn field_data(&self, segment: &SegmentReader, field: Field) -> Result<Arc<FieldData>> {
        self.view(segment).field_data.get(
            field,
            |data: &FieldData| data.bytes() as usize,
            || FieldData::load(segment, field),
        )
    }

    /// Returns the bytes of loaded fielddata, by field path.
    pub fn field_data_bytes(&self) -> BTreeMap<String, u64> {
        let mut sums: BTreeMap<String, u64> = BTreeMap::new();
        for view in self.views() {
            view.field_data.for_each(|field: &Field, data: &FieldData| {
                // A newer searcher may have cached a field that this schema does not have yet.
                if (field.field_id() as usize) < self.schema.tantivy().num_fields() {
                    *sums.entry(self.schema.path(*field).to_owned()).or_default() += data.bytes();
                }
            });
        }
        sums
    }

    /// Drops the cached fielddata of the fields that match one of `patterns`, or of all fields if
    /// there is none.
    pub fn clear_field_data(&self, patterns: &[String]) {
        let is_named = |field: &Field| {
            patterns
                .iter()
                .any(|pattern| matches(pattern, self.schema.path(*field)))
        };
        let named: Vec<Field> = self
            .schema
            .tantivy()
            .fields()
            .map(|(field, _)| field)
            .filter(is_named)
            .collect();
        for view in self.views() {
            if patterns.is_empty() {
                view.field_data.clear();
            }
            named.iter().for_each(|field| view.field_data.remove(field));
        }
    }

    /// Returns the total size of a field's terms in all segments. Blocks if a segment has not been
    /// measured yet.
    pub(crate) fn dictionary_bytes(&self, field: Field) -> Result<u64> {
        let mut sum = 0;
        for (segment, view) in self.searcher.segment_readers().iter().zip(self.views()) {
            let known = view.dictionary_bytes.lock().get(&field).copied();
            let bytes = known.map_or_else(|| terms_bytes(segment, field), Ok)?;
            view.dictionary_bytes.lock().insert(field, bytes);
            sum += bytes;
        }
        Ok(sum)
    }
}

fn terms_bytes(segment: &SegmentReader, field: Field) -> Result<u64> {
    let index = segment.inverted_index(field).map_err(failed)?;
    let mut stream = index.terms().stream()?;
    let mut bytes = 0;
    while stream.advance() {
        bytes += stream.key().len() as u64;
    }
    Ok(bytes)
}
