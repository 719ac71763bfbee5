//! Analyzes the values of a parsed document that cannot be handed to tantivy as they are.

use super::ShardSchema;
use crate::segment_writer::POSITION_MAX;
use foldhash::{HashMap, HashSet};
use smallvec::SmallVec;
use tandem_analysis::AnalyzerRegistry;
use tandem_common::budget;
use tandem_mapping::field_types::completion_entry;
use tandem_mapping::{
    FieldType, FieldValue, IndexOptions, LeafField, LeafOptions, ParsedDocument, PositionedToken,
};
use tantivy::schema::FieldType as TypeOfField;
use tantivy::tokenizer::TokenizerManager;

impl ShardSchema {
    /// Replaces `token_count` texts with their counts, computes the terms of `completion` inputs,
    /// and joins the values of a multi-valued text field into one token stream, with the
    /// `position_increment_gap` between them.
    pub fn analyze_values(
        &self,
        parsed: &mut ParsedDocument,
        tokenizers: &TokenizerManager,
        analysis: &AnalyzerRegistry,
    ) {
        let documents = parsed
            .nested
            .iter_mut()
            .map(|document| &mut document.values);
        for values in documents.chain(std::iter::once(&mut parsed.values)) {
            if !self.analyzed_values.is_empty() {
                values
                    .iter_mut()
                    .for_each(|(number, value)| self.analyze_value(*number, value, tokenizers));
            }
            self.join_texts(values, tokenizers, analysis);
        }
    }

    fn analyze_value(&self, number: u32, value: &mut FieldValue, tokenizers: &TokenizerManager) {
        if let FieldValue::Suggestion(suggestion) = value {
            suggestion.entries =
                self.suggestion_entries(number, &suggestion.input, suggestion.weight, tokenizers);
            return;
        }
        let FieldValue::Text(text) = value else {
            return;
        };
        let Some(leaf) = self
            .mapping
            .leaf(number)
            .filter(|leaf| leaf.field_type == FieldType::TokenCount)
        else {
            return;
        };
        *value = FieldValue::Long(count_words(tokenizers, leaf.options(), text));
    }

    fn join_texts(
        &self,
        values: &mut Vec<(u32, FieldValue)>,
        tokenizers: &TokenizerManager,
        analysis: &AnalyzerRegistry,
    ) {
        let is_text = |number: u32| {
            self.mapping
                .leaf(number)
                .is_some_and(|leaf| leaf.field_type.is_text())
        };
        let texts = values
            .iter()
            .filter(|(number, value)| matches!(value, FieldValue::Text(_)) && is_text(*number));
        let mut numbers: SmallVec<[u32; 32]> = texts.map(|(number, _)| *number).collect();
        numbers.sort_unstable();
        let mut listed: Option<HashMap<u32, usize>> = None;
        for same in numbers.chunk_by(|one, next| one == next) {
            let number = same[0];
            let Some(leaf) = self.mapping.leaf(number) else {
                continue;
            };
            let options = leaf.options();
            // In a field without frequencies each term counts once, also towards the field length.
            // tantivy's tokens have no frequency.
            let counts_once = options.index_options == IndexOptions::Documents
                && (same.len() > 1
                    || matches!(leaf.field_type, FieldType::Text | FieldType::Shingle));
            let gap = || {
                options
                    .position_increment_gap
                    .unwrap_or_else(|| analysis.position_increment_gap(&options.analyzer))
            };
            if counts_once
                || self.with_frequencies.contains(&number)
                || (same.len() > 1 && !self.has_analyzer(number, &options.analyzer))
            {
                listed.get_or_insert_default().insert(number, gap());
            } else if same.len() > 1 {
                values.push((number, FieldValue::PositionGap(gap())));
            }
        }
        if let Some(gaps) = listed {
            self.list_tokens(values, &gaps, tokenizers, analysis);
        }
    }

    /// Whether the segment writer uses this analyzer for a leaf. After a rejoin under an earlier
    /// release, it may not.
    fn has_analyzer(&self, number: u32, analyzer: &str) -> bool {
        let Some(field) = self.leaf_field(number) else {
            return false;
        };
        let TypeOfField::Str(options) = self.schema.get_field_entry(field).field_type() else {
            return false;
        };
        options.get_indexing_options().is_some_and(|indexing| {
            indexing.tokenizer() == AnalyzerRegistry::tokenizer_name(analyzer)
        })
    }

    /// Replaces the texts of the leaves in `gaps` with one list of tokens for each leaf.
    fn list_tokens(
        &self,
        values: &mut Vec<(u32, FieldValue)>,
        gaps: &HashMap<u32, usize>,
        tokenizers: &TokenizerManager,
        analysis: &AnalyzerRegistry,
    ) {
        let mut joined: HashMap<u32, (Vec<PositionedToken>, usize)> = HashMap::default();
        for (number, value) in values.iter() {
            let (FieldValue::Text(text), Some(&gap)) = (value, gaps.get(number)) else {
                continue;
            };
            let Some(options) = self.mapping.leaf(*number).map(LeafField::options) else {
                continue;
            };
            let (words, next) = joined.entry(*number).or_default();
            let begin = *next;
            let found = if self.with_frequencies.contains(number) {
                words_with_frequencies(analysis, &options.analyzer, text)
            } else {
                words_of(tokenizers, &options.analyzer, text)
            };
            for word in found {
                let position = begin.saturating_add(word.position).min(POSITION_MAX);
                *next = position.saturating_add(1);
                words.push(PositionedToken { position, ..word });
            }
            *next = next.saturating_add(gap);
        }
        values.retain_mut(|(number, value)| {
            if !matches!(value, FieldValue::Text(_)) || !gaps.contains_key(number) {
                return true;
            }
            // The first value is replaced with the tokens of all values, and the others are
            // removed.
            match joined.remove(number) {
                Some((words, _)) => *value = FieldValue::Words(self.kept_words(*number, words)),
                None => return false,
            }
            true
        });
    }

    /// Returns the tokens to index: only the first of each term if the field has no frequencies.
    fn kept_words(&self, number: u32, mut words: Vec<PositionedToken>) -> Vec<PositionedToken> {
        if self
            .mapping
            .leaf(number)
            .is_some_and(|leaf| leaf.options().index_options == IndexOptions::Documents)
        {
            let mut seen = HashSet::default();
            words.retain(|word| seen.insert(word.text.clone()));
            if self.mapping.discounts_overlaps() {
                // The field has no positions, and its length is the number of terms.
                words
                    .iter_mut()
                    .enumerate()
                    .for_each(|(position, word)| word.position = position);
            }
        }
        words
    }

    /// Returns the terms to index for a completion input; none if it has no tokens.
    fn suggestion_entries(
        &self,
        number: u32,
        input: &str,
        weight: u32,
        tokenizers: &TokenizerManager,
    ) -> Vec<String> {
        let Some(leaf) = self.mapping.leaf(number) else {
            return Vec::new();
        };
        let options = leaf.options();
        let mut units = 0;
        let within = |letter: &char| {
            units += letter.len_utf16();
            units <= options.max_input_length
        };
        let input: String = input.chars().take_while(within).collect();
        let keys = leaf.completion_keys(&words_of(tokenizers, &options.analyzer, &input));
        keys.iter()
            .map(|key| completion_entry(key, weight, &input))
            .collect()
    }
}

/// Analyzes a text with the named analyzer. Returns no tokens if there is no such analyzer.
fn words_of(tokenizers: &TokenizerManager, analyzer: &str, text: &str) -> Vec<PositionedToken> {
    let Some(mut tokenizer) = tokenizers.get(&AnalyzerRegistry::tokenizer_name(analyzer)) else {
        return Vec::new();
    };
    let mut stream = tokenizer.token_stream(text);
    let mut words = Vec::new();
    while stream.advance() {
        budget::tick();
        let token = stream.token();
        words.push(PositionedToken {
            text: token.text.clone(),
            position: token.position,
            length: token.position_length,
        });
    }
    words
}

/// As [`words_of`], with the frequency of each token as its length.
fn words_with_frequencies(
    analysis: &AnalyzerRegistry,
    analyzer: &str,
    text: &str,
) -> Vec<PositionedToken> {
    let tokens = analysis
        .analyze(analyzer, text)
        .unwrap_or_default()
        .into_iter();
    tokens
        .map(|token| PositionedToken {
            text: token.text,
            position: token.position,
            length: token.frequency.max(1) as usize,
        })
        .collect()
}

/// Returns the value of a `token_count` field for a text.
pub fn count_words(tokenizers: &TokenizerManager, options: &LeafOptions, text: &str) -> i64 {
    let words = words_of(tokenizers, &options.analyzer, text);
    // Tokens that the analyzer removes still take up positions.
    let positions = words.last().map_or(0, |word| word.position + 1);
    i64::try_from(if options.counts_places {
        positions
    } else {
        words.len()
    })
    .unwrap_or(i64::MAX)
}
