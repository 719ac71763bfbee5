//! The values of a parsed document that need the analyzers before they are indexed.

use super::ShardSchema;
use crate::analysis::AnalyzerRegistry;
use smallvec::SmallVec;
use std::collections::{HashMap, HashSet};
use tandem_common::mapping::field_types::completion_entry;
use tandem_common::mapping::{FieldType, FieldValue, IndexOptions, LeafField, LeafOptions, ParsedDocument, PlacedWord};
use tantivy::tokenizer::TokenizerManager;

/// The last place of a word in a text.
const POSITION_MAX: usize = 0x7fff_ffff;

impl ShardSchema {
    /// What of a parsed document needs the analyzers before it is indexed: texts whose words are only counted become their
    /// counts, suggestions get the terms that they are found by, and the values of a text that has several are put one
    /// behind the other, with the places between them that its mapping asks for.
    pub(in crate::shard) fn analyze_values(&self, parsed: &mut ParsedDocument, tokenizers: &TokenizerManager, analysis: &AnalyzerRegistry) {
        let documents = parsed.nested.iter_mut().map(|document| &mut document.values);
        for values in documents.chain(std::iter::once(&mut parsed.values)) {
            if !self.analyzed_values.is_empty() {
                values.iter_mut().for_each(|(number, value)| self.analyze_value(*number, value, tokenizers));
            }
            self.join_texts(values, tokenizers, analysis);
        }
    }

    fn analyze_value(&self, number: u32, value: &mut FieldValue, tokenizers: &TokenizerManager) {
        if let FieldValue::Suggestion(suggestion) = value {
            suggestion.entries = self.suggestion_entries(number, &suggestion.input, suggestion.weight, tokenizers);
            return;
        }
        let FieldValue::Text(text) = value else { return };
        let Some(leaf) = self.mapping.leaf(number).filter(|leaf| leaf.field_type == FieldType::TokenCount) else { return };
        *value = FieldValue::Long(count_words(tokenizers, leaf.options(), text));
    }

    fn join_texts(&self, values: &mut Vec<(u32, FieldValue)>, tokenizers: &TokenizerManager, analysis: &AnalyzerRegistry) {
        let is_text = |number: u32| self.mapping.leaf(number).is_some_and(|leaf| leaf.field_type.is_text());
        // A text may have words and still be too short for a run of them, which only its analyzer can tell; and of one without
        // frequencies each word counts once, also for its length.
        let is_read_here = |number: u32| {
            let counts_once = |leaf: &LeafField| {
                leaf.field_type == FieldType::Shingle
                    || (leaf.field_type == FieldType::Text && leaf.options().index_options == IndexOptions::Documents)
            };
            self.mapping.leaf(number).is_some_and(counts_once)
        };
        // Most documents have one value of each text, and nothing to be done.
        let mut seen: SmallVec<[u32; 32]> = SmallVec::new();
        let concerned = values.iter().filter(|(_, value)| matches!(value, FieldValue::Text(_))).any(|(number, _)| {
            let again = seen.contains(number);
            seen.push(*number);
            again || is_read_here(*number)
        });
        if !concerned {
            return;
        }
        let mut counts: HashMap<u32, usize> = HashMap::new();
        for (number, value) in values.iter() {
            if matches!(value, FieldValue::Text(_)) && is_text(*number) {
                *counts.entry(*number).or_default() += 1;
            }
        }
        counts.retain(|number, count| *count > 1 || is_read_here(*number));
        if counts.is_empty() {
            return;
        }
        let mut joined: HashMap<u32, (Vec<PlacedWord>, usize)> = HashMap::new();
        for (number, value) in values.iter() {
            let (FieldValue::Text(text), true) = (value, counts.contains_key(number)) else { continue };
            let Some(options) = self.mapping.leaf(*number).map(LeafField::options) else { continue };
            let gap = options.position_increment_gap.unwrap_or_else(|| analysis.position_increment_gap(&options.analyzer));
            let (words, next) = joined.entry(*number).or_default();
            let begin = *next;
            for word in words_of(tokenizers, &options.analyzer, text) {
                let position = begin.saturating_add(word.position).min(POSITION_MAX);
                *next = position.saturating_add(1);
                words.push(PlacedWord { position, ..word });
            }
            *next = next.saturating_add(gap);
        }
        values.retain_mut(|(number, value)| {
            if !matches!(value, FieldValue::Text(_)) || !counts.contains_key(number) {
                return true;
            }
            // The first of the values stands for all.
            match joined.remove(number) {
                Some((words, _)) => *value = FieldValue::Words(self.kept_words(*number, words)),
                None => return false,
            }
            true
        });
    }

    /// The words of a text that the index is told of.
    fn kept_words(&self, number: u32, mut words: Vec<PlacedWord>) -> Vec<PlacedWord> {
        if self.mapping.leaf(number).is_some_and(|leaf| leaf.options().index_options == IndexOptions::Documents) {
            let mut seen = HashSet::new();
            words.retain(|word| seen.insert(word.text.clone()));
        }
        words
    }

    /// Returns the terms that a suggestion is found by; none if it has no tokens.
    fn suggestion_entries(&self, number: u32, input: &str, weight: u32, tokenizers: &TokenizerManager) -> Vec<String> {
        let Some(leaf) = self.mapping.leaf(number) else { return Vec::new() };
        let (options, mut units) = (leaf.options(), 0);
        let within = |letter: &char| {
            units += letter.len_utf16();
            units <= options.max_input_length
        };
        let input: String = input.chars().take_while(within).collect();
        let keys = leaf.completion_keys(&words_of(tokenizers, &options.analyzer, &input));
        keys.iter().map(|key| completion_entry(key, weight, &input)).collect()
    }
}

/// The words of a text, by an analyzer's name; none without the analyzer.
fn words_of(tokenizers: &TokenizerManager, analyzer: &str, text: &str) -> Vec<PlacedWord> {
    let Some(mut tokenizer) = tokenizers.get(&AnalyzerRegistry::tokenizer_name(analyzer)) else { return Vec::new() };
    let mut stream = tokenizer.token_stream(text);
    let mut words = Vec::new();
    while stream.advance() {
        let token = stream.token();
        words.push(PlacedWord { text: token.text.clone(), position: token.position, length: token.position_length });
    }
    words
}

/// How many words a text has, as a leaf counts them.
pub(crate) fn count_words(tokenizers: &TokenizerManager, options: &LeafOptions, text: &str) -> i64 {
    let words = words_of(tokenizers, &options.analyzer, text);
    // Words that the analyzer leaves out keep their places.
    let places = words.last().map_or(0, |word| word.position + 1);
    i64::try_from(if options.counts_places { places } else { words.len() }).unwrap_or(i64::MAX)
}
