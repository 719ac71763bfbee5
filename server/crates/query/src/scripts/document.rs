//! The document that a script is running on.

use super::doc_values::{DocValues, is_mapped};
use super::random::RandomScores;
use crate::term_lookups::inverted_index;
use crate::{SourceFilter, index_error};
use bytes::Bytes;
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use tandem_common::json::parse_tree;
use tandem_common::{Error, Result};
use tandem_index::schema::name_in;
use tandem_index::searcher::ShardSearcher;
use tandem_script::{Document, Number, Numbers, Value};
use tantivy::postings::{Postings, SegmentPostings};
use tantivy::schema::IndexRecordOption;
use tantivy::{DocAddress, DocId, DocSet, Score, SegmentReader, Term};

/// How many terms have their statistics cached.
const TERMS_MAX: usize = 1_024;

/// The limit on what the script of a derived field emits for one document.
const EMITTED_BYTES_MAX: usize = 1 << 20;

pub(super) struct SegmentDocument {
    shard: ShardSearcher,
    segment: SegmentReader,
    doc: DocId,
    score: Score,
    /// The documents of the current batch, with their scores.
    pub(super) batch: Vec<(DocId, Score)>,
    fields: Vec<DocValues>,
    random: Vec<(Option<String>, RandomScores)>,
    /// Positioned at or after `postings_doc`.
    postings: HashMap<Term, SegmentPostings>,
    postings_doc: DocId,
    total_frequencies: HashMap<Term, i64>,
    /// The document's source, if the caller has loaded it.
    pub(super) source: Option<Bytes>,
    pub(super) is_explaining: bool,
    /// What the script passed to `explanation.set`.
    pub(super) description: Option<String>,
    /// What the script passed to `emit`, and its size.
    emitted: (Vec<serde_json::Value>, usize),
}

impl SegmentDocument {
    pub(super) fn new(shard: &ShardSearcher, segment: &SegmentReader) -> Self {
        SegmentDocument {
            shard: shard.clone(),
            segment: segment.clone(),
            doc: 0,
            score: 0.0,
            batch: Vec::new(),
            fields: Vec::new(),
            random: Vec::new(),
            postings: HashMap::new(),
            postings_doc: 0,
            total_frequencies: HashMap::new(),
            source: None,
            is_explaining: false,
            description: None,
            emitted: Default::default(),
        }
    }

    /// Whether a document is hidden. No script may run on it, because a script error could quote
    /// its contents.
    pub(super) fn hides(&self, doc: DocId) -> bool {
        self.shard.hides(&self.segment, doc)
    }

    pub(super) fn at(&mut self, doc: DocId, score: Score) -> &mut Self {
        (self.doc, self.score) = (doc, score);
        self
    }

    pub(super) fn take_emitted(&mut self) -> Vec<serde_json::Value> {
        std::mem::take(&mut self.emitted).0
    }

    /// Empty for a nested document, and where the mapping disables `_source`.
    fn load_source(&self) -> Result<Bytes> {
        let kept = SourceFilter::of_mapping(self.shard.schema.mapping());
        let ordinal = self
            .shard
            .searcher
            .segment_readers()
            .iter()
            .position(|other| other.segment_id() == self.segment.segment_id());
        if kept.is_off() {
            return Ok(Bytes::new());
        }
        let Some(ordinal) = ordinal else {
            return Ok(Bytes::new());
        };
        let source = self
            .shard
            .stored(DocAddress::new(ordinal as u32, self.doc))?
            .into_bytes(self.shard.schema.source());
        if source.is_empty() {
            Ok(source)
        } else {
            kept.apply(&source)
        }
    }

    fn frequency(&mut self, term: Term) -> Result<u32> {
        if self.doc < std::mem::replace(&mut self.postings_doc, self.doc)
            || self.postings.len() > TERMS_MAX
        {
            self.postings.clear();
        }
        let postings = match self.postings.entry(term) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                let postings = read_postings(&self.segment, entry.key())?;
                entry.insert(postings)
            }
        };
        Ok(
            if postings.doc() <= self.doc && postings.seek(self.doc) == self.doc {
                postings.term_freq()
            } else {
                0
            },
        )
    }

    fn total_frequency(&mut self, term: Term) -> Result<i64> {
        if let Some(total) = self.total_frequencies.get(&term) {
            return Ok(*total);
        }
        let total = self.shard.occurrences(&term).map_err(index_error)? as i64;
        if self.total_frequencies.len() < TERMS_MAX {
            self.total_frequencies.insert(term, total);
        }
        Ok(total)
    }
}

fn read_postings(segment: &SegmentReader, term: &Term) -> Result<SegmentPostings> {
    let index = inverted_index(segment, term.field()).map_err(index_error)?;
    Ok(index
        .read_postings(term, IndexRecordOption::WithFreqs)?
        .unwrap_or_else(SegmentPostings::empty))
}

impl Document for SegmentDocument {
    fn field(&mut self, name: &str) -> Result<usize> {
        self.fields
            .push(DocValues::open(&self.shard, &self.segment, name)?);
        Ok(self.fields.len() - 1)
    }

    fn has_field(&mut self, name: &str) -> bool {
        is_mapped(&self.shard, name)
    }

    fn count(&mut self, field: usize) -> usize {
        self.fields
            .get_mut(field)
            .map_or(0, |values| values.count(self.doc))
    }

    fn value(&mut self, field: usize, index: usize) -> Option<Value> {
        self.fields.get_mut(field)?.value(self.doc, index)
    }

    #[inline]
    fn number(&mut self, field: usize) -> Option<Number> {
        self.fields.get_mut(field)?.number(self.doc)
    }

    fn point(&mut self, field: usize) -> Option<(f64, f64)> {
        self.fields
            .get_mut(field)?
            .point(self.doc)
            .map(|point| (point.latitude, point.longitude))
    }

    fn vector(&mut self, field: usize) -> Option<&[f32]> {
        self.fields.get_mut(field)?.vector(self.doc)
    }

    fn score(&mut self) -> f64 {
        self.score.into()
    }

    fn select(&mut self, place: usize) {
        (self.doc, self.score) = self.batch[place];
    }

    fn numbers(&mut self, field: usize, count: usize) -> Numbers {
        match self.fields.get_mut(field) {
            Some(values) => values.numbers(self.batch.iter().map(|(doc, _)| *doc)),
            None => vec![None; count],
        }
    }

    fn scores(&mut self, _count: usize) -> Numbers {
        self.batch
            .iter()
            .map(|(_, score)| Number::double((*score).into()))
            .collect()
    }

    fn source(&mut self) -> Result<Value> {
        let source = self.source.clone().map_or_else(|| self.load_source(), Ok)?;
        Ok(Value::from_json_unordered(
            &parse_tree(if source.is_empty() {
                b"{}"
            } else {
                &source[..]
            })?
            .to_value()?,
        ))
    }

    fn random_score(&mut self, seed: i32, field: Option<&str>) -> Result<f64> {
        let slot = self
            .random
            .iter()
            .position(|(known, _)| known.as_deref() == field)
            .unwrap_or(self.random.len());
        if slot == self.random.len() {
            self.random.push((
                field.map(str::to_owned),
                RandomScores::open(&self.shard, &self.segment, field)?,
            ));
        }
        self.random[slot].1.score(self.doc, seed)
    }

    fn term_statistic(&mut self, function: &str, field: &str, term: &str) -> Result<Value> {
        let schema = self.shard.schema.tantivy();
        let is_hidden = field == "_field_names" && self.shard.has_field_rules();
        let field = schema
            .get_field(&name_in(schema, field))
            .ok()
            .filter(|field| !is_hidden && schema.get_field_entry(*field).is_indexed());
        Ok(
            match (
                function,
                field.map(|field| Term::from_field_text(field, term)),
            ) {
                ("termFreq", term) => {
                    Value::Int(term.map_or(Ok(0), |term| self.frequency(term))? as i32)
                }
                (_, None) => Value::Long(0),
                ("totalTermFreq", Some(term)) => Value::Long(self.total_frequency(term)?),
                (_, Some(term)) => Value::Long(self.shard.tokens(term.field())? as i64),
            },
        )
    }

    fn emit(&mut self, arguments: &[Value]) -> Result<()> {
        let mut values = arguments
            .iter()
            .map(Value::to_json)
            .collect::<Result<Vec<_>>>()?;
        let value = match &values[..] {
            [latitude, longitude] => serde_json::json!({"lat": latitude, "lon": longitude}),
            _ => values.pop().unwrap_or_default(),
        };
        self.emitted.1 += value.to_string().len().max(size_of::<f64>());
        if self.emitted.1 > EMITTED_BYTES_MAX {
            return Err(Error::illegal_argument(format!(
                "Exceeded maximum allowed byte size for emitted values [{EMITTED_BYTES_MAX}]"
            )));
        }
        self.emitted.0.push(value);
        Ok(())
    }

    fn is_explaining(&self) -> bool {
        self.is_explaining
    }

    fn explain(&mut self, description: &str) {
        self.description = Some(description.to_owned());
    }
}
