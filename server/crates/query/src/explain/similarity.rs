//! Explains the score of a term or a phrase by the statistics that its similarity uses.

use super::leaves::terms_of;
use super::{Explainer, Explanation, describe, java_float};
use crate::index_error;
use crate::query::{TermScoring, matching};
use tandem_analysis::{Model, WordStatistics};
use tandem_common::Result;
use tandem_index::norms::Norms;
use tantivy::query::Query as IndexQuery;
use tantivy::{Score, Term};

const TERM_FREQUENCY: &str = "freq, occurrences of term within document";
/// Norms store field lengths below this exactly, and approximate the others.
const APPROXIMATE_LENGTH: u32 = 40;

impl Explainer<'_> {
    /// Explains a wrapper that scores one of tantivy's term or phrase queries by `model`.
    pub(super) fn term_or_phrase(
        self,
        query: &dyn IndexQuery,
        model: &TermScoring,
    ) -> Result<Explanation> {
        let inner = matching(query);
        let terms = terms_of(inner);
        let Some(score) = self.score(query)? else {
            return Ok(Explanation::miss(if terms.len() == 1 {
                "no matching term"
            } else {
                "no matching terms"
            }));
        };
        let frequency = frequency_in(&self.unboosted_by_weight(inner)?).unwrap_or(1.0);
        self.similarity(
            &describe(self.shard, inner),
            &terms,
            model,
            frequency,
            score,
        )
    }

    /// Explains the `score` of the query printed as `text`, whose `terms` occur together
    /// `frequency` times.
    pub(crate) fn similarity(
        self,
        text: &str,
        terms: &[Term],
        model: &TermScoring,
        frequency: f32,
        score: Score,
    ) -> Result<Explanation> {
        let description = if terms.len() == 1 {
            TERM_FREQUENCY.to_owned()
        } else {
            format!("phraseFreq={}", java_float(frequency))
        };
        self.similarity_with(
            text,
            terms,
            model,
            Explanation::new(frequency, description),
            score,
        )
    }

    /// As [`Explainer::similarity`], with the frequency already explained.
    pub(crate) fn similarity_with(
        self,
        text: &str,
        terms: &[Term],
        model: &TermScoring,
        freq: Explanation,
        score: Score,
    ) -> Result<Explanation> {
        let weight = Explanation::new(
            score,
            format!(
                "weight({text} in {}) [PerFieldSimilarity], result of:",
                self.doc
            ),
        );
        let Some(field) = terms.first().map(Term::field) else {
            return Ok(weight);
        };
        let documents = self.statistics.total_num_docs().map_err(index_error)?;
        let tokens = self
            .statistics
            .total_num_tokens(field)
            .map_err(index_error)?;
        let containing = terms
            .iter()
            .map(|term| self.statistics.doc_freq(term).map_err(index_error))
            .collect::<Result<Vec<_>>>()?;
        let length = Norms::open(self.segment, field)?.fieldnorm(self.doc);

        let model = match model {
            TermScoring::Model(model) => *model,
            TermScoring::Scripted(scripts) => {
                let of_term = |(term, containing): (&Term, &u64)| {
                    let word = WordStatistics::new(
                        documents,
                        *containing,
                        self.shard.occurrences(term).map_err(index_error)?,
                        tokens,
                    );
                    scripts.explain(&word, freq.value(), length, self.boost)
                };
                return Ok(weight.with(
                    terms
                        .iter()
                        .zip(&containing)
                        .map(of_term)
                        .collect::<Result<Vec<_>>>()?,
                ));
            }
        };
        let shown = java_float(freq.value());
        let dl = Explanation::new(
            length as f32,
            if length < APPROXIMATE_LENGTH {
                "dl, length of field"
            } else {
                "dl, length of field (approximate)"
            },
        );
        let avgdl = Explanation::new(
            (tokens as f64 / documents as f64) as f32,
            "avgdl, average length of field",
        );
        let boost = |boost: Score| (boost != 1.0).then(|| Explanation::new(boost, "boost"));
        let computed = match model {
            Model::Bm25 { k1, b, factor } => Explanation::new(
                score,
                format!("score(freq={shown}), computed as boost * idf * tf from:"),
            )
            .with(boost(self.boost * factor))
            .with([idf(&containing, documents), tf(k1, b, [freq, dl, avgdl])]),
            other => Explanation::new(
                score,
                format!("score({other:?}, freq={shown}), computed from:"),
            )
            .with(boost(self.boost))
            .with([freq, dl, avgdl])
            .with(
                containing
                    .iter()
                    .flat_map(|containing| document_counts(*containing, documents)),
            ),
        };
        Ok(weight.with([computed]))
    }
}

fn frequency_in(explanation: &Explanation) -> Option<f32> {
    if explanation.description == TERM_FREQUENCY {
        Some(explanation.value())
    } else {
        explanation.details.iter().find_map(frequency_in)
    }
}

fn document_counts(containing: u64, documents: u64) -> [Explanation; 2] {
    [
        Explanation::long(containing as i64, "n, number of documents containing term"),
        Explanation::long(documents as i64, "N, total number of documents with field"),
    ]
}

fn idf(containing: &[u64], documents: u64) -> Explanation {
    let of_term = |containing: &u64| {
        let value = ((documents as f64 + 1.0) / (*containing as f64 + 0.5)).ln();
        Explanation::new(
            value as f32,
            "idf, computed as log(1 + (N - n + 0.5) / (n + 0.5)) from:",
        )
        .with(document_counts(*containing, documents))
    };
    if let [only] = containing {
        return of_term(only);
    }
    let terms: Vec<Explanation> = containing.iter().map(of_term).collect();
    Explanation::new(terms.iter().map(Explanation::value).sum(), "idf, sum of:").with(terms)
}

fn tf(k1: f32, b: f32, [freq, dl, avgdl]: [Explanation; 3]) -> Explanation {
    let value = freq.value() / (freq.value() + k1 * (1.0 - b + b * dl.value() / avgdl.value()));
    let k1 = Explanation::new(k1, "k1, term saturation parameter");
    let b = Explanation::new(b, "b, length normalization parameter");
    Explanation::new(
        value,
        "tf, computed as freq / (freq + k1 * (1 - b + b * dl / avgdl)) from:",
    )
    .with([freq, k1, b, dl, avgdl])
}
