//! `direct_generator`: proposes the terms that may replace one term of a phrase.

use super::analyzer;
use super::request::{SIZE_DEFAULT, SIZE_MAX, at_least};
use super::spelling::{Dictionary, Mode, SpellingOptions};
use std::sync::Arc;
use tandem_analysis::Analyzer;
use tandem_common::json::{Node, ObjectField};
use tandem_common::{Error, Result};
use tandem_index::searcher::ShardSearcher;

#[derive(Clone, Debug, Default)]
pub(super) struct GeneratorOptions {
    field: String,
    size: Option<usize>,
    pre_filter: Option<String>,
    post_filter: Option<String>,
    spelling: SpellingOptions,
}

impl GeneratorOptions {
    pub(super) fn of_field(field: &str) -> Self {
        GeneratorOptions {
            field: field.to_owned(),
            ..Self::default()
        }
    }

    pub(super) fn read(node: &Node<'_>) -> Result<Self> {
        let mut options = Self::default();
        for field in ObjectField::all("direct_generator", node)? {
            match field.key {
                "field" => options.field = field.text()?.to_owned(),
                "size" => {
                    options.size = Some(at_least(1, field, "size must be positive")?.min(SIZE_MAX))
                }
                "pre_filter" => options.pre_filter = Some(field.text()?.to_owned()),
                "post_filter" => options.post_filter = Some(field.text()?.to_owned()),
                _ if options.spelling.take(field)? => {}
                _ => return Err(field.unknown()),
            }
        }
        if options.field.is_empty() {
            Err(Error::illegal_argument("Required [field]"))
        } else {
            Ok(options)
        }
    }
}

/// A term for one position of a phrase.
pub(super) struct Candidate {
    pub(super) term: String,
    /// How likely it is that this term was meant, from its spelling alone.
    pub(super) likelihood: f64,
    /// How often it occurs in the field of its generator.
    pub(super) total_freq: u64,
    /// Ranks the candidates of several generators.
    pub(super) score: f64,
}

pub(super) struct Generator<'g> {
    options: &'g GeneratorOptions,
    dictionary: Dictionary,
    pre_filter: Option<Arc<Analyzer>>,
    post_filter: Option<Arc<Analyzer>>,
    /// The likelihood of a term that is not a misspelling.
    likelihood: f32,
}

impl<'g> Generator<'g> {
    /// Returns `None` if the field has no terms on this shard.
    pub(super) fn open(
        shard: &ShardSearcher,
        options: &'g GeneratorOptions,
        likelihood: f32,
    ) -> Result<Option<Self>> {
        let filter =
            |name: &Option<String>| name.as_ref().map(|name| analyzer(shard, name)).transpose();
        let pre_filter = filter(&options.pre_filter)?;
        let post_filter = filter(&options.post_filter)?;
        let dictionary = Dictionary::open(shard, &options.field)?;
        Ok((dictionary.tokens() > 0).then_some(Generator {
            options,
            dictionary,
            pre_filter,
            post_filter,
            likelihood,
        }))
    }

    /// Returns a term of the text as a candidate, with its document frequency.
    pub(super) fn unchanged(&self, term: &str) -> Result<(Candidate, u64)> {
        let indexed = self.indexed_form(term);
        let candidate = Candidate {
            term: term.to_owned(),
            ..self.candidate(&indexed, self.likelihood)?
        };
        Ok((candidate, self.dictionary.doc_freq(&indexed)?))
    }

    /// Returns the replacements for a term whose document frequency is `doc_freq`.
    pub(super) fn replacements(&self, term: &str, doc_freq: u64) -> Result<Vec<Candidate>> {
        let mut spelling = self.options.spelling;
        if spelling.mode != Mode::Always {
            // A replacement must be more frequent than the term, by a factor that grows with the
            // term's document frequency.
            let excess = doc_freq as f64
                - f64::from(self.dictionary.documents_for(spelling.min_doc_freq).floor());
            let threshold = if excess > 0.0 {
                (doc_freq as f64 * excess.log(5.0) + 1.0).round() as f32
            } else {
                0.0
            };
            spelling.min_doc_freq = spelling.min_doc_freq.max(threshold);
        }
        let mut candidates = Vec::new();
        for correction in self.dictionary.corrections(
            &self.indexed_form(term),
            &spelling,
            self.options.size.unwrap_or(SIZE_DEFAULT),
        )? {
            let found = self.candidate(&correction.text, correction.score)?;
            match &self.post_filter {
                None => candidates.push(found),
                Some(filter) => {
                    candidates.extend(filter.tokens(&found.term).into_iter().map(|token| {
                        let likelihood = if token.text == found.term {
                            found.likelihood
                        } else {
                            f64::from(self.likelihood)
                        };
                        Candidate {
                            term: token.text,
                            likelihood,
                            ..found
                        }
                    }))
                }
            }
        }
        Ok(candidates)
    }

    fn indexed_form(&self, term: &str) -> String {
        self.pre_filter
            .as_ref()
            .and_then(|filter| filter.tokens(term).pop())
            .map_or_else(|| term.to_owned(), |token| token.text)
    }

    fn candidate(&self, term: &str, likelihood: f32) -> Result<Candidate> {
        let likelihood = f64::from(likelihood);
        let total_freq = self.dictionary.total_freq(term)?;
        let score = likelihood * ((total_freq + 1) as f64 / (self.dictionary.tokens() + 1) as f64);
        Ok(Candidate {
            term: term.to_owned(),
            likelihood,
            total_freq,
            score,
        })
    }
}
