//! Analyzes the source of a document into the terms of its fields.

use crate::query::normalized_by;
use std::collections::BTreeMap;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::{FieldType, FieldValue, LeafField, ParseMode};

/// One token of a term.
pub(crate) struct Occurrence {
    pub(super) position: usize,
    pub(super) start: usize,
    pub(super) end: usize,
}

/// The terms of one field, in the order of the index.
pub(crate) type Terms = BTreeMap<String, Vec<Occurrence>>;

/// Whether a field is indexed text or keywords.
pub(crate) fn has_terms(leaf: &LeafField) -> bool {
    (leaf.field_type.is_text() || leaf.field_type == FieldType::Keyword) && leaf.options().index
}

/// The texts of a root document, by leaf number.
pub(crate) struct DocumentTerms<'s> {
    shard: &'s ShardSearcher,
    texts: BTreeMap<u32, Vec<String>>,
}

impl<'s> DocumentTerms<'s> {
    pub(crate) fn new(shard: &'s ShardSearcher, source: &[u8]) -> Self {
        let mut texts: BTreeMap<u32, Vec<String>> = BTreeMap::new();
        for (number, value) in shard
            .schema
            .mapping()
            .parse_document("", source, ParseMode::Stored)
            .unwrap_or_default()
            .values
        {
            if let FieldValue::Text(text) = value {
                texts.entry(number).or_default().push(text);
            }
        }
        DocumentTerms { shard, texts }
    }

    /// A document with values in only one field.
    pub(crate) fn of_texts(shard: &'s ShardSearcher, number: u32, texts: Vec<String>) -> Self {
        DocumentTerms {
            shard,
            texts: BTreeMap::from([(number, texts)]),
        }
    }

    /// The text and keyword fields that it has values in.
    pub(crate) fn fields(&self) -> impl Iterator<Item = (u32, &'s LeafField)> {
        let mapping = self.shard.schema.mapping();
        self.texts.keys().filter_map(move |number| {
            Some((
                *number,
                mapping.leaf(*number).filter(|leaf| has_terms(leaf))?,
            ))
        })
    }

    /// Analyzes a field. An `analyzer` that exists replaces the field's own.
    pub(crate) fn terms(&self, number: u32, leaf: &LeafField, analyzer: Option<&str>) -> Terms {
        let analysis = &self.shard.analysis;
        let options = leaf.options();
        let name = analyzer
            .filter(|name| analysis.analyzer(name).is_some())
            .or(leaf.field_type.is_text().then_some(&options.analyzer));
        let mut terms = Terms::new();
        let mut position = 0;
        let mut offset = 0;
        for text in self.texts.get(&number).into_iter().flatten() {
            let units = utf16_offsets(text);
            let occurrence = |position, start: usize, end: usize| Occurrence {
                position,
                start: offset + units[start] as usize,
                end: offset + units[end] as usize,
            };
            if let Some(name) = name {
                let first = position;
                for token in analysis.analyze(name, text).unwrap_or_default() {
                    terms.entry(token.text).or_default().push(occurrence(
                        first + token.position,
                        token.start_offset,
                        token.end_offset,
                    ));
                    position = first + token.position + 1;
                }
                position += options
                    .position_increment_gap
                    .unwrap_or_else(|| analysis.position_increment_gap(name));
            } else {
                let keyword = normalized_by(self.shard.searcher.index().tokenizers(), leaf, text);
                terms
                    .entry(keyword)
                    .or_default()
                    .push(occurrence(position, 0, text.len()));
                position += 1;
            }
            offset += units[text.len()] as usize + 1;
        }
        terms
    }
}

/// The UTF-16 offset of each byte of a text, and of its end.
fn utf16_offsets(text: &str) -> Vec<u32> {
    let mut offsets = Vec::with_capacity(text.len() + 1);
    let mut units = 0;
    for letter in text.chars() {
        offsets.extend(std::iter::repeat_n(units, letter.len_utf8()));
        units += letter.len_utf16() as u32;
    }
    offsets.push(units);
    offsets
}
