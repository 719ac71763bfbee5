//! The n-gram language model of the phrase suggester: how likely a term is after the one or two
//! before it.

use super::generator::Candidate;
use super::request::unsupported;
use super::spelling::Dictionary;
use foldhash::HashMap;
use tandem_common::json::{Node, ObjectField};
use tandem_common::{Error, Result};

const DISCOUNT_DEFAULT: f64 = 0.4;
const ALPHA_DEFAULT: f64 = 0.5;

/// Keeps a divisor above 0.
const EPSILON: f64 = 1e-11;

/// How n-grams that are not in the index are estimated.
#[derive(Clone, Copy, Debug)]
pub(super) enum Smoothing {
    StupidBackoff {
        discount: f64,
    },
    Laplace {
        alpha: f64,
    },
    /// The weights of unigrams, bigrams and trigrams.
    Linear([f64; 3]),
}

impl Default for Smoothing {
    fn default() -> Self {
        Smoothing::StupidBackoff {
            discount: DISCOUNT_DEFAULT,
        }
    }
}

impl Smoothing {
    pub(super) fn read(node: &Node<'_>) -> Result<Self> {
        let Some(model) = ObjectField::all("smoothing", node)?.pop() else {
            return Ok(Self::default());
        };
        let parameters = ObjectField::all("smoothing", model.node)?;
        let parameter = |name: &str, default| {
            parameters
                .iter()
                .find(|field| field.key == name && !field.node.is_null())
                .map_or(Ok(default), |field| field.number())
        };
        match model.key {
            "stupid_backoff" => Ok(Smoothing::StupidBackoff {
                discount: parameter("discount", DISCOUNT_DEFAULT)?,
            }),
            "laplace" => Ok(Smoothing::Laplace {
                alpha: parameter("alpha", ALPHA_DEFAULT)?,
            }),
            "linear" => Self::read_linear(&parameters),
            other => Err(Error::illegal_argument(format!(
                "suggester[phrase] doesn't support object field [{other}]"
            ))),
        }
    }

    fn read_linear(parameters: &[ObjectField<'_>]) -> Result<Self> {
        let mut lambdas = [0.0; 3];
        for field in parameters {
            let mut named = ["unigram_lambda", "bigram_lambda", "trigram_lambda"]
                .into_iter()
                .zip(&mut lambdas);
            let (name, lambda) = named
                .find(|(name, _)| *name == field.key)
                .ok_or_else(|| unsupported("[phrase][smoothing][linear]", *field))?;
            *lambda = field.number()?;
            if *lambda < 0.0 {
                return Err(Error::illegal_argument(format!("{name} must be positive")));
            }
        }
        let sum: f64 = lambdas.iter().sum();
        if (sum - 1.0).abs() > 0.001 {
            return Err(Error::illegal_argument(
                "linear smoothing lambdas must sum to 1",
            ));
        }
        Ok(Smoothing::Linear(lambdas.map(|lambda| lambda / sum)))
    }
}

pub(super) struct LanguageModel<'m> {
    /// The field with the shingles.
    dictionary: Dictionary,
    smoothing: Smoothing,
    separator: &'m str,
    counts: HashMap<String, f64>,
    tokens: f64,
    distinct_terms: f64,
}

impl<'m> LanguageModel<'m> {
    pub(super) fn new(dictionary: Dictionary, smoothing: Smoothing, separator: &'m str) -> Self {
        let tokens = dictionary.tokens() as f64;
        let distinct_terms = dictionary.distinct_terms() as f64;
        LanguageModel {
            dictionary,
            smoothing,
            separator,
            counts: HashMap::default(),
            tokens,
            distinct_terms,
        }
    }

    /// Returns the probability of the last of one to three terms.
    pub(super) fn probability(&mut self, gram: &[&Candidate]) -> Result<f64> {
        let count = self.count(gram)?;
        let shorter = gram.get(1..).unwrap_or_default();
        // OpenSearch relates a trigram to its last two terms, not to its first two.
        let total = match gram {
            [] | [_] => self.tokens,
            [previous, _] => previous.total_freq as f64,
            _ => self.count(shorter)?,
        };
        let is_trigram = gram.len() > 2;
        Ok(match self.smoothing {
            Smoothing::Laplace { alpha } => (count + alpha) / (total + alpha * self.distinct_terms),
            _ if shorter.is_empty() => (count + 1.0) / (total + self.distinct_terms),
            Smoothing::StupidBackoff { .. } if is_trigram && total == 0.0 => {
                self.probability(shorter)?
            }
            Smoothing::StupidBackoff { discount } if count == 0.0 => {
                discount * self.probability(shorter)?
            }
            Smoothing::StupidBackoff { .. } => count / (total + EPSILON),
            Smoothing::Linear([_, _, trigram]) if is_trigram => {
                trigram * count / (total + 1.0) + self.probability(shorter)?
            }
            Smoothing::Linear([unigram, bigram, _]) => {
                bigram * count / (total + 0.5) + unigram * self.probability(shorter)?
            }
        })
    }

    fn count(&mut self, gram: &[&Candidate]) -> Result<f64> {
        let shingle = gram
            .iter()
            .map(|candidate| candidate.term.as_str())
            .collect::<Vec<_>>()
            .join(self.separator);
        if let Some(count) = self.counts.get(&shingle) {
            return Ok(*count);
        }
        let count = self.dictionary.total_freq(&shingle)? as f64;
        self.counts.insert(shingle, count);
        Ok(count)
    }
}
