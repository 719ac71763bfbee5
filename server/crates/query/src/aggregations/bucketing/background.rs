//! Background frequencies: the document frequencies of terms in the whole shard, or within
//! `background_filter`.

use super::top_keywords::documents_by_term;
use crate::aggregations::collector::{Batch, each_list_of};
use crate::aggregations::filter::Filter;
use crate::aggregations::keys::Keys;
use crate::filter::SegmentContext;
use crate::query::{Query, QueryContext};
use foldhash::fast::RandomState;
use std::collections::HashMap;
use tandem_common::Result;
use tandem_mapping::FieldType;
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{DocSet as _, TERMINATED, Term};

/// The background set. Without a filter it includes deleted documents, as term document frequencies
/// do.
pub(super) struct Background<'s> {
    context: QueryContext<'s>,
    filter: Option<Filter<'s>>,
    /// The field, if the inverted index can supply its document frequencies.
    terms: Option<Field>,
    /// Frequencies by value code.
    counts: HashMap<u64, u64, RandomState>,
    /// In their place, the frequencies of all terms by global ordinal.
    by_ordinal: Vec<u32>,
    size: u64,
    is_counted: bool,
}

impl<'s> Background<'s> {
    /// Creates a background set of all documents, or of those that match `filter`.
    ///
    /// # Errors
    /// The filter is invalid for the mapping.
    pub(super) fn new(
        field: &str,
        filter: Option<&Query>,
        context: &QueryContext<'s>,
    ) -> Result<Self> {
        let schema = &context.shard.schema;
        let terms = schema.mapping().field(field).and_then(|(number, leaf)| {
            let is_term = (leaf.field_type.is_text() || leaf.field_type == FieldType::Keyword)
                && !context.shard.masks(leaf);
            schema
                .leaf_field(number)
                .filter(|field| is_term && schema.tantivy().get_field_entry(*field).is_indexed())
        });
        let mut filter = filter
            .map(|query| Filter::new(query, context))
            .transpose()?;
        let mut size = 0;
        for segment_context in SegmentContext::all(context.shard) {
            size += match &mut filter {
                None if context.shard.hides_documents() => {
                    u64::from(segment_context.segment.num_docs())
                }
                None => u64::from(segment_context.segment.max_doc()),
                Some(filter) => {
                    filter.open_all(segment_context)?;
                    filter.count()
                }
            };
        }
        Ok(Background {
            context: context.clone(),
            filter,
            terms,
            counts: HashMap::default(),
            by_ordinal: Vec::new(),
            size,
            is_counted: false,
        })
    }

    /// Returns the number of documents in the background set.
    pub(super) fn size(&self) -> u64 {
        self.size
    }

    /// Counts the documents with each of these values, unless an earlier call has. A code may be
    /// repeated.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(super) fn count_values(&mut self, codes: &[u64], keys: &mut Keys) -> Result<()> {
        if std::mem::replace(&mut self.is_counted, true) {
            return Ok(());
        }
        let shard = self.context.shard;
        if let (Some(ordinals), Some(column), Some(_)) =
            (keys.global_ordinals(), keys.plain_column(), self.terms)
            && self.filter.is_none()
            && !shard.hides_documents()
            && codes.len() * shard.views().len() >= shard.thresholds.background_lookups_max
        {
            self.by_ordinal = vec![0; ordinals.count as usize];
            for leaf in SegmentContext::all(shard) {
                ordinals.add_up(
                    leaf.segment,
                    &documents_by_term(leaf, column)?,
                    &mut self.by_ordinal,
                );
            }
            return Ok(());
        }
        self.counts.extend(codes.iter().map(|code| (*code, 0)));
        let Some(field) = self.terms else {
            return self.scan(keys);
        };
        let printer = keys.format.printer();
        let words: Vec<(u64, String)> = self
            .counts
            .keys()
            .map(|code| (*code, printer.text(&keys.key(*code))))
            .collect();
        self.look_up(field, &words)
    }

    /// Returns the background frequency of a value that has been counted.
    pub(super) fn of(&self, code: u64) -> u64 {
        self.by_ordinal.get(code as usize).map_or_else(
            || self.counts.get(&code).copied().unwrap_or(0),
            |count| u64::from(*count),
        )
    }

    /// Returns the background frequency of a token of a text field. The first call counts all
    /// `words`.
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
        Ok(self.of(code))
    }

    fn look_up(&mut self, field: Field, words: &[(u64, String)]) -> Result<()> {
        for leaf in SegmentContext::all(self.context.shard) {
            let index = leaf.inverted_index(field)?;
            if let Some(filter) = &mut self.filter {
                filter.open_all(leaf)?;
            }
            for (code, word) in words {
                let term = Term::from_field_text(field, word);
                let documents = match &self.filter {
                    None => index.get_term_info(&term)?.map_or(Ok(0), |info| {
                        leaf.shard.doc_freq_in(leaf.segment, &index, &info)
                    })?,
                    Some(filter) => {
                        let mut documents = 0;
                        if let Some(mut postings) =
                            index.read_postings(&term, IndexRecordOption::Basic)?
                        {
                            while postings.doc() != TERMINATED {
                                documents += u64::from(filter.has(postings.doc()));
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

    /// Adds the frequencies of the current segment from its term dictionary. Returns false if that
    /// is not possible, or slower than a scan.
    fn look_up_numbers(&mut self, keys: &Keys, leaf: SegmentContext<'_>) -> Result<bool> {
        if self.filter.is_some()
            || leaf.shard.hides_documents()
            || self.counts.len() * leaf.shard.thresholds.documents_per_lookup
                > leaf.segment.max_doc() as usize
        {
            return Ok(false);
        }
        for (code, count) in &mut self.counts {
            let Some(documents) = keys.doc_freq(*code)? else {
                return Ok(false);
            };
            *count += documents;
        }
        Ok(true)
    }

    /// Counts values that are not text, by scanning the doc values of all documents where
    /// necessary.
    fn scan(&mut self, keys: &mut Keys) -> Result<()> {
        for leaf in SegmentContext::all(self.context.shard) {
            keys.open(leaf)?;
            if self.look_up_numbers(keys, leaf)? {
                continue;
            }
            if let Some(filter) = &mut self.filter {
                filter.open_all(leaf)?;
            }
            each_list_of(leaf, &mut |docs| {
                keys.read(&Batch::of(docs))?;
                for (at, code) in keys.read.at.iter().zip(&keys.read.values) {
                    let Some(count) = self.counts.get_mut(code) else {
                        continue;
                    };
                    let doc = docs.get(*at as usize).copied().unwrap_or_default();
                    *count += u64::from(self.filter.as_ref().is_none_or(|filter| filter.has(doc)));
                }
                Ok(())
            })?;
        }
        Ok(())
    }
}
