//! Fielddata for sorting: the terms of text fields by document, uninverted from the postings.
//!
//! A segment never changes, so its fielddata is cached while searchers use it, up to a limit per shard.

use super::searcher::ShardSearcher;
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use tandem_common::pattern::matches;
use tandem_common::{Error, Result};
use tantivy::index::SegmentId;
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{DocId, DocSet as _, InvertedIndexReader, Searcher, SegmentReader, TERMINATED};

/// The cache limit of a shard. Beyond it, fielddata is rebuilt for each search.
const BYTES_MAX: u64 = 64 << 20;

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
            let mut postings = index.read_postings_from_terminfo(stream.value(), IndexRecordOption::Basic)?;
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
        self.ends.get(doc as usize).filter(|(first, _)| *first != NONE).map(|(first, last)| (u64::from(*first), u64::from(*last)))
    }

    /// Returns the term with this ordinal.
    pub fn word(&self, ord: u64) -> Option<String> {
        let mut bytes = Vec::new();
        let found = self.index.terms().ord_to_term(ord, &mut bytes).ok()?;
        String::from_utf8(bytes).ok().filter(|_| found)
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
        Ok(Err(if after.advance() { after.term_ord() } else { terms.num_terms() as u64 }))
    }
}

type Key = (SegmentId, Field);

/// The fielddata cache of a shard.
#[derive(Default)]
pub struct FieldDataCache {
    kept: Mutex<HashMap<Key, Arc<FieldData>>>,
    /// The cached sizes of term dictionaries.
    dictionaries: Mutex<HashMap<Key, u64>>,
}

impl FieldDataCache {
    /// Returns the fielddata of a field in a segment of `searcher`. Blocking.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn get(&self, searcher: &Searcher, segment: &SegmentReader, field: Field) -> Result<Arc<FieldData>> {
        let key = (segment.segment_id(), field);
        if let Some(known) = self.kept.lock().get(&key) {
            return Ok(Arc::clone(known));
        }
        let loaded = Arc::new(FieldData::load(segment, field)?);
        let mut kept = self.kept.lock();
        kept.retain(|(id, _), _| has(searcher, *id));
        let bytes: u64 = kept.values().map(|data| data.bytes()).sum();
        if bytes + loaded.bytes() <= BYTES_MAX {
            kept.insert(key, Arc::clone(&loaded));
        }
        Ok(loaded)
    }

    /// Returns the cached bytes, by field.
    pub fn bytes(&self, searcher: &Searcher) -> BTreeMap<Field, u64> {
        let mut sums = BTreeMap::new();
        for ((id, field), data) in self.kept.lock().iter() {
            if has(searcher, *id) {
                *sums.entry(*field).or_default() += data.bytes();
            }
        }
        sums
    }

    /// Returns the total size of a field's terms in all segments. Blocks if a segment has not been measured yet.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn dictionary_bytes(&self, searcher: &Searcher, field: Field) -> Result<u64> {
        let mut sum = 0;
        for segment in searcher.segment_readers() {
            let key = (segment.segment_id(), field);
            let known = self.dictionaries.lock().get(&key).copied();
            sum += match known {
                Some(bytes) => bytes,
                None => {
                    let bytes = terms_bytes(segment, field)?;
                    let mut dictionaries = self.dictionaries.lock();
                    dictionaries.retain(|(id, _), _| has(searcher, *id));
                    dictionaries.insert(key, bytes);
                    bytes
                }
            };
        }
        Ok(sum)
    }
}

impl ShardSearcher {
    /// Drops the cached fielddata of the fields that match one of `patterns`, or of all fields if there is none.
    pub fn clear_field_data(&self, patterns: &[String]) {
        // A newer searcher may have cached a field that this schema does not have yet.
        let fields = self.schema.tantivy().fields();
        let named: Vec<Field> = fields
            .map(|(field, _)| field)
            .filter(|field| patterns.iter().any(|pattern| matches(pattern, self.schema.path(*field))))
            .collect();
        self.field_data.kept.lock().retain(|(_, field), _| !patterns.is_empty() && !named.contains(field));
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

fn has(searcher: &Searcher, id: SegmentId) -> bool {
    searcher.segment_readers().iter().any(|segment| segment.segment_id() == id)
}
