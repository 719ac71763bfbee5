//! Background frequencies: the document frequencies of terms in the whole shard, or within `background_filter`.

use crate::aggregations::collector::{Batch, each_list_of};
use crate::aggregations::filter::Filter;
use crate::aggregations::keys::Keys;
use crate::filter::SegmentContext;
use crate::query::{Query, QueryContext};
use crate::sort::keys::index_error;
use foldhash::fast::RandomState;
use std::collections::HashMap;
use tandem_common::Result;
use tandem_mapping::FieldType;
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{DocId, DocSet as _, SegmentReader, TERMINATED, Term};

/// The background set. Without a filter it includes deleted documents, as term document frequencies do.
pub(super) struct Background<'s> {
    context: QueryContext<'s>,
    filter: Option<Filter>,
    /// The field, if the inverted index can supply its document frequencies.
    terms: Option<Field>,
    /// Frequencies by value code.
    counts: HashMap<u64, u64, RandomState>,
    size: u64,
    is_counted: bool,
}

impl<'s> Background<'s> {
    /// Creates a background set of all documents, or of those that match `filter`.
    ///
    /// # Errors
    /// The filter is invalid for the mapping.
    pub(super) fn new(field: &str, filter: Option<&Query>, context: &QueryContext<'s>) -> Result<Self> {
        let schema = &context.shard.schema;
        let terms = schema.mapping().field(field).and_then(|(number, leaf)| {
            let is_term = (leaf.field_type.is_text() || leaf.field_type == FieldType::Keyword) && !context.shard.masks(leaf);
            schema.leaf_field(number).filter(|field| is_term && schema.tantivy().get_field_entry(*field).is_indexed())
        });
        let mut filter = filter.map(|query| Filter::new(query, context)).transpose()?;
        let mut size = 0;
        for place in SegmentContext::all(context.shard) {
            size += match &mut filter {
                None if context.shard.hides_documents() => u64::from(place.segment.num_docs()),
                None => u64::from(place.segment.max_doc()),
                Some(filter) => {
                    filter.open(place)?;
                    place.segment.doc_ids_alive().filter(|doc| filter.has(*doc)).count() as u64
                }
            };
        }
        Ok(Background { context: context.clone(), filter, terms, counts: HashMap::default(), size, is_counted: false })
    }

    /// Returns the number of documents in the background set.
    pub(super) fn size(&self) -> u64 {
        self.size
    }

    /// Registers a value to count. Must precede the first call to `count`.
    pub(super) fn expect(&mut self, code: u64) {
        self.counts.entry(code).or_default();
    }

    /// Returns the background frequency of a value. The first call counts all registered values.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(super) fn count(&mut self, code: u64, keys: &mut Keys) -> Result<u64> {
        if !self.is_counted {
            self.is_counted = true;
            match self.terms {
                Some(field) => {
                    let printer = keys.format.printer();
                    let words: Vec<(u64, String)> = self.counts.keys().map(|code| (*code, printer.text(&keys.key(*code)))).collect();
                    self.look_up(field, &words)?;
                }
                None => self.scan(keys)?,
            }
        }
        Ok(self.counts.get(&code).copied().unwrap_or(0))
    }

    /// As [`Background::count`], for the tokens of a text field.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(super) fn count_word(&mut self, code: u64, words: &[String]) -> Result<u64> {
        if !self.is_counted {
            self.is_counted = true;
            let words: Vec<(u64, String)> = (0..).zip(words.iter().cloned()).collect();
            if let Some(field) = self.terms {
                self.look_up(field, &words)?;
            }
        }
        Ok(self.counts.get(&code).copied().unwrap_or(0))
    }

    fn look_up(&mut self, field: Field, words: &[(u64, String)]) -> Result<()> {
        for place in SegmentContext::all(self.context.shard) {
            let index = place.segment.inverted_index(field).map_err(index_error)?;
            if let Some(filter) = &mut self.filter {
                filter.open(place)?;
            }
            for (code, word) in words {
                let term = Term::from_field_text(field, word);
                let documents = match &self.filter {
                    None => index.get_term_info(&term)?.map_or(Ok(0), |info| place.shard.doc_freq_in(place.segment, &index, &info))?,
                    Some(filter) => {
                        let mut documents = 0;
                        if let Some(mut postings) = index.read_postings(&term, IndexRecordOption::Basic)? {
                            while postings.doc() != TERMINATED {
                                documents += u64::from(is_among(filter, place.segment, postings.doc()));
                                postings.advance();
                            }
                        }
                        documents
                    }
                };
                *self.counts.entry(*code).or_default() += documents;
            }
        }
        Ok(())
    }

    /// Counts by scanning the doc values of all documents.
    fn scan(&mut self, keys: &mut Keys) -> Result<()> {
        for place in SegmentContext::all(self.context.shard) {
            keys.open(place)?;
            if let Some(filter) = &mut self.filter {
                filter.open(place)?;
            }
            each_list_of(place, &mut |docs| {
                keys.read(&Batch::of(docs))?;
                for (at, code) in keys.read.at.iter().zip(&keys.read.values) {
                    let Some(count) = self.counts.get_mut(code) else { continue };
                    let doc = docs.get(*at as usize).copied().unwrap_or_default();
                    *count += u64::from(self.filter.as_ref().is_none_or(|filter| is_among(filter, place.segment, doc)));
                }
                Ok(())
            })?;
        }
        Ok(())
    }
}

fn is_among(filter: &Filter, segment: &SegmentReader, doc: DocId) -> bool {
    filter.has(doc) && !segment.is_deleted(doc)
}
