//! Refuses a document whose tokens would not fit into memory, or would multiply in its filters.
//!
//! Every copy analyzes a text after the write was acknowledged, when nothing may stop it. So the
//! primary tries the analysis first. It does so only if the most that the analyzers could make of
//! the document is a lot, which keeps ordinary documents from being analyzed twice.

use super::analyzer::Analyzer;
use super::chain::{Chain, Filter};
use super::passes::{PASSES_PER_BYTE, Passes};
use super::registry::AnalyzerRegistry;
use super::token::Word;
use std::collections::HashMap;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_mapping::field_types::split_typed_analyzer;
use tandem_mapping::{FieldType, FieldValue, IndexOptions, LeafField, Mapping, ParsedDocument};
use tantivy::tokenizer::MAX_TOKEN_LEN;

/// The memory of a token in a list, without its text. At worst, each byte of a text becomes a
/// token.
pub(crate) const LISTED_TOKEN_BYTES: usize = 96;
/// The memory of a token that goes straight into the postings, without its text.
const STREAMED_TOKEN_BYTES: usize = 8;
/// The most that a built-in analyzer makes of a text, with the shingles and prefixes of
/// `search_as_you_type`.
const BUILT_IN_GROWTH: f64 = 64.0;
/// A document is tried if it could take more than this share of a request's memory.
const TRIED_FROM_SHARE: f64 = 0.25;
/// It is also tried if it could exceed its passes, and these could take a second.
const TRIED_FROM_PASSES: usize = 1 << 25;
/// The budget is asked each time the tokens have grown by this much.
const STEP_BYTES: usize = 1 << 20;

/// Returns the factor by which `filters` can at most multiply the memory of the tokens of a text of
/// `bytes`.
pub(crate) fn growth_of(filters: &[Filter], bytes: f64) -> f64 {
    filters.iter().fold(1.0, |growth, filter| {
        growth
            * match filter {
                Filter::Word(filter) => filter.growth(),
                Filter::Expand(factory) => factory.growth(bytes * growth),
                Filter::Both(inner) => growth_of(inner, bytes * growth),
            }
    })
}

/// Returns the growth by `count` tokens for each byte, of `length` bytes each.
pub(crate) fn growth_by(count: f64, length: f64) -> f64 {
    count.max(1.0) * (1.0 + length / LISTED_TOKEN_BYTES as f64)
}

impl Analyzer {
    /// Returns an upper bound on the memory of the tokens of a text of `bytes`.
    fn worst_cost(&self, bytes: usize) -> f64 {
        let bytes = self
            .char_filters
            .iter()
            .fold(bytes.max(1) as f64, |bytes, filter| bytes * filter.growth());
        let bytes = bytes * self.tokenizer.growth(bytes);
        bytes * growth_of(&self.filters, bytes) * LISTED_TOKEN_BYTES as f64
    }
}

/// A value that is analyzed, and the number of its field.
type Analyzed<'p> = (u32, &'p str);

fn texts(parsed: &ParsedDocument) -> impl Iterator<Item = Analyzed<'_>> {
    let values = parsed
        .nested
        .iter()
        .flat_map(|nested| &nested.values)
        .chain(&parsed.values);
    values.filter_map(|(number, value)| match value {
        FieldValue::Text(text) => Some((*number, text.as_str())),
        FieldValue::Suggestion(suggestion) => Some((*number, suggestion.input.as_str())),
        _ => None,
    })
}

impl AnalyzerRegistry {
    /// Checks that indexing a document fits the budget of the current request.
    pub fn check_cost(&self, mapping: &Mapping, parsed: &ParsedDocument) -> Result<()> {
        if parsed.dynamic_update.is_some() {
            return Ok(());
        }
        let Some(limits) = budget::limits() else {
            return Ok(());
        };
        let tried_from = limits.request as f64 * TRIED_FROM_SHARE;
        let bytes: usize = texts(parsed).map(|(_, text)| text.len()).sum();
        if self.settings().is_empty()
            && bytes as f64 * BUILT_IN_GROWTH * (LISTED_TOKEN_BYTES as f64) < tried_from
        {
            return Ok(());
        }
        let mut memory = 0.0;
        let mut passes = 0.0;
        for (worst, filters) in texts(parsed)
            .filter_map(|(number, text)| self.worst_cost(mapping.leaf(number)?, text.len()))
        {
            memory += worst;
            passes += worst / LISTED_TOKEN_BYTES as f64 * filters as f64;
        }
        let is_cheap =
            memory < tried_from && passes < TRIED_FROM_PASSES.max(bytes * PASSES_PER_BYTE) as f64;
        if is_cheap {
            Ok(())
        } else {
            self.try_analysis(mapping, parsed, Passes::for_bytes(bytes))
        }
    }

    /// Returns the most memory that the tokens of a value take, and the number of filters that they
    /// pass.
    fn worst_cost(&self, leaf: &LeafField, bytes: usize) -> Option<(f64, usize)> {
        let (analyzer, growth) = match split_typed_analyzer(&leaf.options().analyzer) {
            Some((base, ..)) => (self.analyzer(base)?, BUILT_IN_GROWTH),
            None => (self.index_analyzer(leaf)?, 1.0),
        };
        Some((analyzer.worst_cost(bytes) * growth, analyzer.filters.len()))
    }

    fn index_analyzer(&self, leaf: &LeafField) -> Option<Arc<Analyzer>> {
        match leaf.field_type {
            FieldType::TokenCount | FieldType::Completion => {
                self.analyzer(&leaf.options().analyzer)
            }
            field_type if field_type.is_text() => self.analyzer(&leaf.options().analyzer),
            _ => self
                .normalizer(leaf.options().normalizer.as_ref()?)
                .cloned(),
        }
    }

    /// All values of the document share `passes`.
    fn try_analysis(
        &self,
        mapping: &Mapping,
        parsed: &ParsedDocument,
        mut passes: Passes,
    ) -> Result<()> {
        let mut counts: HashMap<u32, usize> = HashMap::new();
        texts(parsed).for_each(|(number, _)| *counts.entry(number).or_default() += 1);
        let mut cost = 0;
        let mut allowed = STEP_BYTES;
        let mut word = Word::default();
        for (number, text) in texts(parsed) {
            let Some(leaf) = mapping.leaf(number) else {
                continue;
            };
            let Some(analyzer) = self
                .typed(&leaf.options().analyzer)
                .map(Arc::new)
                .or_else(|| self.index_analyzer(leaf))
            else {
                continue;
            };
            let is_streamed = counts.get(&number) == Some(&1) && self.streams(leaf);
            let mut chain = Chain::new(&analyzer, text, false);
            chain.passes = passes;
            while chain.next(&mut word) {
                budget::spend(1 + word.text.len() / 64);
                cost += match word.text.len() {
                    bytes if !is_streamed => LISTED_TOKEN_BYTES + bytes,
                    bytes if bytes <= MAX_TOKEN_LEN => STREAMED_TOKEN_BYTES + bytes,
                    _ => 0,
                };
                if cost > allowed {
                    budget::require(cost as u64)?;
                    allowed = cost + STEP_BYTES;
                }
            }
            passes = chain.passes;
        }
        Ok(())
    }

    /// Whether the tokens of a single value are sure to be indexed without being put into a list
    /// first.
    fn streams(&self, leaf: &LeafField) -> bool {
        match leaf.field_type {
            FieldType::TokenCount | FieldType::Completion | FieldType::Shingle => false,
            FieldType::Text => {
                leaf.options().index_options != IndexOptions::Documents
                    && !self.reads_frequencies(leaf)
            }
            _ => true,
        }
    }
}
