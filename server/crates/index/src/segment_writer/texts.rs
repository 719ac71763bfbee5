//! Turns the values of a text or keyword field into terms, for its postings and its column.

use super::POSITION_MAX;
use super::columns::Columns;
use super::field_terms::{FieldTerms, Purpose};
use super::postings::InvertedFiles;
use crate::index_document::IndexValue;
use tantivy::schema::{Field, FieldEntry, IndexRecordOption, TextOptions};
use tantivy::tokenizer::{MAX_TOKEN_LEN, TextAnalyzer, Token, TokenStream as _, TokenizerManager};
use tantivy::{DocId, Index, TantivyError};

/// The name of the tokenizer that leaves a text as it is.
const WHOLE: &str = "raw";

/// The position gap between two values of a field.
const POSITION_GAP: u32 = 1;

/// A text or keyword field in the open segment.
pub(super) struct Texts {
    searched: Option<Analyzed>,
    /// The terms of the column, unless they are those that are searched.
    column: Option<Analyzed>,
    /// Whether its values are analyzed and scored.
    is_text: bool,
}

struct Analyzed {
    terms: FieldTerms,
    /// Without an analyzer, a value is a single term.
    analyzer: Option<TextAnalyzer>,
}

/// The position state of a field in the current document.
#[derive(Default)]
pub(super) struct Words {
    pub(super) count: u32,
    /// How many of the tokens are at the position of the one before them.
    pub(super) overlaps: u32,
    /// The position of the last token.
    last: Option<u32>,
    /// The position at which the next value begins.
    begin: u32,
    end: u32,
}

impl Texts {
    pub(super) fn begin(index: &Index, name: &str, options: &TextOptions) -> tantivy::Result<Self> {
        let analyzed = |purpose: Purpose,
                        tokenizer: &str,
                        known: &TokenizerManager|
         -> tantivy::Result<Analyzed> {
            let missing = || {
                TantivyError::SchemaError(format!(
                    "the field [{name}] needs the tokenizer [{tokenizer}], which is not there"
                ))
            };
            let analyzer = if tokenizer == WHOLE {
                None
            } else {
                Some(known.get(tokenizer).ok_or_else(missing)?)
            };
            Ok(Analyzed {
                terms: FieldTerms::new(purpose),
                analyzer,
            })
        };
        let indexing = options
            .get_indexing_options()
            .map(|indexing| (indexing.index_option(), indexing.tokenizer()));
        let (searched, column) = match (indexing, options.get_fast_field_tokenizer_name()) {
            (Some((IndexRecordOption::Basic, WHOLE)), Some(WHOLE)) => {
                (Some((Purpose::Both, WHOLE)), None)
            }
            (indexing, column) => (
                indexing.map(|(record, tokenizer)| (Purpose::Postings(record), tokenizer)),
                column,
            ),
        };
        Ok(Texts {
            searched: searched
                .map(|(purpose, tokenizer)| analyzed(purpose, tokenizer, index.tokenizers()))
                .transpose()?,
            column: column
                .map(|tokenizer| analyzed(Purpose::Column, tokenizer, index.fast_field_tokenizer()))
                .transpose()?,
            is_text: indexing
                .is_some_and(|(record, tokenizer)| record.has_freq() && tokenizer != WHOLE),
        })
    }

    /// Adds all values of a document in this field. Those that are no text are left out.
    pub(super) fn add(&mut self, doc: DocId, values: &[(Field, IndexValue)]) -> Words {
        if let Some(column) = &mut self.column {
            column.add(doc, values);
        }
        match &mut self.searched {
            Some(searched) => searched.add(doc, values),
            None => Words::default(),
        }
    }

    pub(super) fn is_text(&self) -> bool {
        self.is_text
    }

    /// Returns the memory usage in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.searched
            .iter()
            .chain(&self.column)
            .map(|analyzed| analyzed.terms.bytes())
            .sum()
    }

    /// Writes the postings and the column, as far as the field has them.
    pub(super) fn write<'s>(
        self,
        field: (Field, &'s FieldEntry),
        files: &mut InvertedFiles,
        columns: &mut Columns<'s>,
    ) -> tantivy::Result<()> {
        self.searched
            .into_iter()
            .chain(self.column)
            .try_for_each(|analyzed| analyzed.terms.write(field, files, columns))
    }
}

impl Analyzed {
    fn add(&mut self, doc: DocId, values: &[(Field, IndexValue)]) -> Words {
        if let (Some((_, IndexValue::PositionGap(gap))), Some(analyzer)) =
            (values.last(), &mut self.analyzer)
        {
            return add_joined(&mut self.terms, analyzer, doc, values, *gap);
        }
        let mut words = Words::default();
        for (_, value) in values {
            match value {
                IndexValue::Text(text) => self.add_text(doc, text, &mut words),
                IndexValue::Shared(text) => self.add_text(doc, text, &mut words),
                IndexValue::Words(given) => given.tokens.iter().for_each(|token| {
                    add_word(&mut self.terms, doc, token, token.position, &mut words)
                }),
                _ => continue,
            }
            words.end_value();
        }
        words
    }

    fn add_text(&mut self, doc: DocId, text: &str, words: &mut Words) {
        let Self { terms, analyzer } = self;
        match analyzer {
            Some(analyzer) => analyzer
                .token_stream(text)
                .process(&mut |token| add_word(terms, doc, token, token.position, words)),
            None if text.len() <= MAX_TOKEN_LEN => {
                terms.add_whole(text.as_bytes(), doc, words.begin);
                words.count += 1;
                words.end = words.begin + 1;
            }
            None => terms.add_immense(text.as_bytes(), doc),
        }
    }
}

impl Words {
    /// The state after values that are one term each.
    pub(super) fn counted(values: usize) -> Self {
        Words {
            count: values as u32,
            ..Words::default()
        }
    }

    fn end_value(&mut self) {
        self.end += POSITION_GAP;
        self.begin = self.end;
    }
}

/// Adds several texts as one token stream, with `gap` positions after the last token of each.
fn add_joined(
    terms: &mut FieldTerms,
    analyzer: &mut TextAnalyzer,
    doc: DocId,
    values: &[(Field, IndexValue)],
    gap: usize,
) -> Words {
    let mut words = Words::default();
    let mut next = 0_usize;
    for (_, value) in values {
        let IndexValue::Text(text) = value else {
            continue;
        };
        let begin = next;
        analyzer.token_stream(text).process(&mut |token| {
            tandem_common::budget::tick();
            let position = begin.saturating_add(token.position).min(POSITION_MAX);
            next = position + 1;
            add_word(terms, doc, token, position, &mut words);
        });
        next = next.saturating_add(gap);
    }
    words
}

#[inline]
fn add_word(terms: &mut FieldTerms, doc: DocId, token: &Token, position: usize, words: &mut Words) {
    if token.text.len() > MAX_TOKEN_LEN {
        return terms.add_immense(token.text.as_bytes(), doc);
    }
    let position = words.begin + position as u32;
    words.overlaps += u32::from(words.last.replace(position) == Some(position));
    if terms.has_own_frequencies() {
        let frequency = token.position_length as u32;
        words.count = words.count.saturating_add(frequency);
        return terms.add_times(token.text.as_bytes(), doc, frequency);
    }
    words.end = words.end.max(position + token.position_length as u32);
    words.count += 1;
    terms.add(token.text.as_bytes(), doc, position);
}
