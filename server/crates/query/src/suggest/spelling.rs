//! Finds the indexed terms that a token may be a misspelling of, for the term suggester and the
//! generators of the phrase suggester.

use super::Correction;
use super::distance::StringDistance;
use super::request::{at_least, float};
use crate::index_error;
use crate::term_search::FuzzyTerm;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::json::ObjectField;
use tandem_common::{Error, Result, budget};
use tandem_index::inverted::InvertedIndex;
use tandem_index::searcher::ShardSearcher;
use tantivy::Term;
use tantivy::schema::Field;

/// The maximum number of tokens that one suggester corrects.
pub(super) const TOKENS_MAX: usize = 1_024;

/// Longer tokens, in characters, get no corrections. The automaton for a token grows with its
/// length.
const TOKEN_LENGTH_MAX: usize = 255;

/// `suggest_mode`
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    Missing,
    Popular,
    Always,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Sort {
    Score,
    Frequency,
}

impl Sort {
    pub(super) fn keep_best(self, options: &mut Vec<Correction>, size: usize) {
        options.sort_by(|a, b| {
            let score = b.score.total_cmp(&a.score);
            let frequency = b.freq.cmp(&a.freq);
            let order = if matches!(self, Sort::Score) {
                score.then(frequency)
            } else {
                frequency.then(score)
            };
            order.then_with(|| a.text.cmp(&b.text))
        });
        options.truncate(size);
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct SpellingOptions {
    pub(super) mode: Mode,
    pub(super) sort: Sort,
    pub(super) distance: StringDistance,
    pub(super) accuracy: f32,
    pub(super) max_edits: u8,
    pub(super) max_inspections: usize,
    pub(super) prefix_length: usize,
    pub(super) min_word_length: usize,
    /// A number of documents, or a fraction of all documents if below 1.
    pub(super) max_term_freq: f32,
    /// A number or a fraction, like `max_term_freq`.
    pub(super) min_doc_freq: f32,
}

impl Default for SpellingOptions {
    fn default() -> Self {
        SpellingOptions {
            mode: Mode::Missing,
            sort: Sort::Score,
            distance: StringDistance::DamerauLevenshtein,
            accuracy: 0.5,
            max_edits: 2,
            max_inspections: 5,
            prefix_length: 1,
            min_word_length: 4,
            max_term_freq: 0.01,
            min_doc_freq: 0.0,
        }
    }
}

impl SpellingOptions {
    /// Returns false if `field` is not one of these options.
    pub(super) fn take(&mut self, field: ObjectField<'_>) -> Result<bool> {
        let unknown = |of: &str, name: &str| {
            Error::illegal_argument(format!(
                "No enum constant org.opensearch.search.suggest.{of}.{name}"
            ))
        };
        match field.key {
            "suggest_mode" => match field.text()?.to_uppercase().as_str() {
                "MISSING" => self.mode = Mode::Missing,
                "POPULAR" => self.mode = Mode::Popular,
                "ALWAYS" => self.mode = Mode::Always,
                other => return Err(unknown("term.TermSuggestionBuilder.SuggestMode", other)),
            },
            "sort" => match field.text()?.to_uppercase().as_str() {
                "SCORE" => self.sort = Sort::Score,
                "FREQUENCY" => self.sort = Sort::Frequency,
                other => return Err(unknown("SortBy", other)),
            },
            "string_distance" => self.distance = StringDistance::parse(field.text()?)?,
            "accuracy" => {
                self.accuracy = float(
                    field,
                    |share| (0.0..=1.0).contains(&share),
                    "accuracy must be between 0 and 1",
                )?
            }
            "max_edits" => {
                self.max_edits = float(
                    field,
                    |edits| (1.0..3.0).contains(&edits),
                    "maxEdits must be between 1 and 2",
                )? as u8
            }
            "max_inspections" => {
                self.max_inspections = at_least(0, field, "maxInspections must be positive")?
            }
            "prefix_length" => {
                self.prefix_length = at_least(0, field, "prefixLength must be positive")?
            }
            "min_word_length" => {
                self.min_word_length =
                    at_least(1, field, "minWordLength must be greater or equal to 1")?
            }
            "max_term_freq" => self.max_term_freq = read_frequency(field, "maxTermFreq")?,
            "min_doc_freq" => self.min_doc_freq = read_frequency(field, "minDocFreq")?,
            _ => return Ok(false),
        }
        Ok(true)
    }
}

fn read_frequency(field: ObjectField<'_>, name: &str) -> Result<f32> {
    float(
        field,
        |number| number >= 0.0,
        &format!("{name} must be positive"),
    )?;
    float(
        field,
        |number| number < 1.0 || number.fract() == 0.0,
        &format!("if {name} is greater than 1, it must not be a fraction"),
    )
}

/// The terms of one field on a shard. It is empty for a field without string terms.
pub(super) struct Dictionary {
    shard: ShardSearcher,
    field: Option<Field>,
    segments: Vec<Arc<InvertedIndex>>,
    has_frequencies: bool,
    documents: u64,
}

impl Dictionary {
    pub(super) fn open(shard: &ShardSearcher, name: &str) -> Result<Self> {
        let leaf = shard
            .schema
            .mapping()
            .field(name)
            .filter(|(_, leaf)| leaf.field_type.is_text() || leaf.field_type.is_keyword());
        let field = leaf.and_then(|(number, _)| shard.schema.leaf_field(number));
        let recorded = field.and_then(|field| {
            shard
                .schema
                .tantivy()
                .get_field_entry(field)
                .field_type()
                .get_index_record_option()
        });
        let readers = shard
            .searcher
            .segment_readers()
            .iter()
            .filter_map(|segment| {
                Some(
                    shard
                        .view(segment)
                        .inverted_index(segment, recorded.and(field)?),
                )
            });
        let segments = readers
            .collect::<tantivy::Result<_>>()
            .map_err(index_error)?;
        Ok(Dictionary {
            shard: shard.clone(),
            field,
            segments,
            has_frequencies: recorded.is_some_and(|recorded| recorded.has_freq()),
            documents: shard.counted_documents(),
        })
    }

    /// Returns the number of tokens in all documents.
    pub(super) fn tokens(&self) -> u64 {
        if self.segments.is_empty() {
            return 0;
        }
        self.field
            .and_then(|field| self.shard.tokens(field).ok())
            .unwrap_or(0)
    }

    /// Returns the number of distinct terms. For several segments it is unknown, and OpenSearch
    /// takes the number of documents.
    pub(super) fn distinct_terms(&self) -> u64 {
        let ([only], Some(field)) = (self.segments.as_slice(), self.field) else {
            return self.documents;
        };
        self.shard
            .visible_postings(field)
            .map_or(self.documents, |visible| {
                visible.map_or(only.num_terms() as u64, |sums| sums.terms)
            })
    }

    /// Converts a threshold to a number of documents. A value below 1 is a fraction of all
    /// documents.
    pub(super) fn documents_for(&self, frequency: f32) -> f32 {
        if frequency >= 1.0 {
            frequency
        } else {
            frequency * self.documents as f32
        }
    }

    fn term(&self, text: &str) -> Option<Term> {
        if self.segments.is_empty() {
            return None;
        }
        self.field.map(|field| Term::from_field_text(field, text))
    }

    pub(super) fn doc_freq(&self, term: &str) -> Result<u64> {
        self.term(term).map_or(Ok(0), |term| {
            self.shard.doc_freq(&term).map_err(index_error)
        })
    }

    /// Returns how often `term` occurs in all documents, which takes a pass over its postings.
    pub(super) fn total_freq(&self, term: &str) -> Result<u64> {
        budget::spend(64);
        if !self.has_frequencies {
            return self.doc_freq(term);
        }
        self.term(term).map_or(Ok(0), |term| {
            self.shard.occurrences(&term).map_err(index_error)
        })
    }

    /// Returns the best `size` corrections of `token`.
    pub(super) fn corrections(
        &self,
        token: &str,
        options: &SpellingOptions,
        size: usize,
    ) -> Result<Vec<Correction>> {
        budget::checkpoint();
        let own = self.doc_freq(token)?;
        let is_correct = own
            > if options.mode == Mode::Missing {
                0
            } else {
                self.documents_for(options.max_term_freq).ceil() as u64
            };
        if is_correct
            || !(options.min_word_length..=TOKEN_LENGTH_MAX).contains(&token.chars().count())
        {
            return Ok(Vec::new());
        }
        // The threshold is inclusive if given as a fraction, and exclusive if given as a number.
        let required = self.documents_for(options.min_doc_freq) as u64;
        let required = required.saturating_add(u64::from(options.min_doc_freq >= 1.0));
        let required = if options.mode == Mode::Popular {
            required.max(own + 1)
        } else {
            required
        };
        let inspected = size.saturating_mul(options.max_inspections);
        let mut found: BTreeMap<String, Correction> = BTreeMap::new();
        for edits in 1..=options.max_edits {
            if found.len() >= inspected {
                break;
            }
            let near = self.near(
                token,
                edits,
                options.prefix_length.max(usize::from(edits) - 1),
            )?;
            let scored = near
                .into_iter()
                .filter(|(text, freq)| text != token && *freq >= required)
                .map(|(text, freq)| {
                    let closeness = StringDistance::DamerauLevenshtein.similarity(token, &text);
                    let score = options.distance.similarity(token, &text);
                    (
                        closeness,
                        Correction {
                            text,
                            score,
                            freq: Some(freq),
                            ..Correction::default()
                        },
                    )
                });
            let mut accurate: Vec<_> = scored
                .filter(|(_, option)| option.score >= options.accuracy)
                .collect();
            accurate.sort_by(|a, b| b.0.total_cmp(&a.0));
            found.extend(
                accurate
                    .into_iter()
                    .take(inspected)
                    .map(|(_, option)| (option.text.clone(), option)),
            );
        }
        let mut found = found.into_values().collect();
        options.sort.keep_best(&mut found, size);
        Ok(found)
    }

    /// Returns the terms within `edits` of `token` that share its first characters, with their
    /// document frequencies.
    fn near(&self, token: &str, edits: u8, prefix_length: usize) -> Result<BTreeMap<String, u64>> {
        let Some(field) = self.field else {
            return Ok(BTreeMap::new());
        };
        if self.segments.is_empty() {
            return Ok(BTreeMap::new());
        }
        let fuzzy = FuzzyTerm {
            word: token.to_owned(),
            edits,
            prefix_length,
            transpositions: true,
        };
        Ok(fuzzy
            .search(&self.shard, field)?
            .into_iter()
            .map(|(text, found)| (text, found.doc_freq))
            .collect())
    }
}
