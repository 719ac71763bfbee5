//! Scores a match of several terms by the similarity of their field.

use crate::query::QueryContext;
use crate::query::similarity::TermScoring;
use crate::query::text::{field_counts, term_counts};
use crate::statistics::Counts;
use tandem_analysis::{Model, WordStatistics};
use tandem_common::Result;
use tandem_mapping::LeafField;
use tantivy::query::Bm25StatisticsProvider;
use tantivy::schema::Field;
use tantivy::{Score, Term};

#[derive(Clone)]
pub(super) struct TermWeights {
    /// `None` if every match scores 1.
    pub(super) model: Option<TermScoring>,
    pub(super) omits_norms: bool,
    field: Counts,
    /// The terms that occur in the index, with their document frequencies.
    pub(super) terms: Vec<(Term, u64)>,
    words: Vec<WordStatistics>,
    /// The sum of the IDFs, as a multiple of the first.
    relative_idf: f64,
}

impl TermWeights {
    pub(super) fn of<'t>(
        context: &QueryContext<'_>,
        leaf: &LeafField,
        field: Field,
        terms: impl Iterator<Item = &'t Term>,
    ) -> Result<Self> {
        let model = TermScoring::of(context, leaf, field);
        let field = context.shared_field_counts(field, field_counts(context, leaf, field));
        let mut weights = TermWeights {
            model: None,
            omits_norms: false,
            field,
            terms: Vec::new(),
            words: Vec::new(),
            relative_idf: 0.0,
        };
        if let Some(model) = model {
            for term in terms {
                weights.add(term, term_counts(context, term, &model)?);
            }
            weights.model = Some(model);
        }
        Ok(weights)
    }

    pub(super) fn add(&mut self, term: &Term, counts: Counts) {
        if counts.documents > 0 {
            let word = WordStatistics::new(
                self.field.documents.max(1),
                counts.documents,
                counts.occurrences,
                self.field.occurrences.max(1),
            );
            self.terms.push((term.clone(), counts.documents));
            self.words.push(word);
            self.relative_idf += word.idf() / self.words[0].idf();
        }
    }

    /// Returns an upper bound on [`TermWeights::score`], which may be infinite.
    pub(super) fn max_score(&self, boost: Score) -> Score {
        self.model
            .as_ref()
            .map_or(boost, |model| model.max_score(&self.words, boost))
    }

    pub(super) fn score(&self, frequency: f32, length: u32, boost: Score) -> Score {
        // A masked span can match a document that lacks the field.
        let frequency = frequency.into();
        let length = if self.omits_norms { 1 } else { length.max(1) }.into();
        match (&self.model, self.words.first()) {
            (None, _) => boost,
            // In BM25 the terms differ only by the factor IDF.
            (Some(TermScoring::Model(model @ Model::Bm25 { .. })), Some(first)) => {
                boost * (model.score(first, frequency, length) * self.relative_idf) as Score
            }
            (Some(model), _) => model.score(&self.words, frequency, length, boost),
        }
    }
}

impl Bm25StatisticsProvider for TermWeights {
    fn total_num_tokens(&self, _field: Field) -> tantivy::Result<u64> {
        Ok(self.field.occurrences)
    }

    fn total_num_docs(&self) -> tantivy::Result<u64> {
        Ok(self.field.documents)
    }

    fn doc_freq(&self, term: &Term) -> tantivy::Result<u64> {
        Ok(self
            .terms
            .iter()
            .find(|(known, _)| known == term)
            .map_or(0, |(_, documents)| *documents))
    }
}
