//! Scores the terms at one position of a query text as one term, as Lucene's `SynonymQuery` does.
//!
//! Their frequencies in a document add up, and the most common term gives the document frequency.

use super::combined_fields::CombinedTerm;
use super::similarity::TermScoring;
use super::text::{field_counts, term_counts};
use super::{Built, QueryContext, any_of, constant};
use crate::explain::{Explain, Explainer, Explanation, java_float};
use crate::index_error;
use crate::statistics::Counts;
use tandem_analysis::WordStatistics;
use tandem_common::Result;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::LeafField;
use tantivy::Term;
use tantivy::query::{Bm25StatisticsProvider, EnableScoring, Query as IndexQuery, Weight};
use tantivy::schema::Field;

#[derive(Clone, Debug)]
pub(crate) struct SynonymQuery {
    pub(super) word: CombinedTerm,
    field: Counts,
    /// The highest document frequency of its terms.
    documents: u64,
}

/// A term that is given twice counts twice.
pub(super) fn synonym_query(
    context: &QueryContext<'_>,
    leaf: &LeafField,
    field: Field,
    mut terms: Vec<Term>,
) -> Result<Built> {
    let Some(model) = TermScoring::of(context, leaf, field) else {
        return Ok(constant(any_of(terms)));
    };
    terms.sort();
    let mut own = Counts::default();
    let mut names = Vec::new();
    for term in &terms {
        let counts = term_counts(context, term, &model)?;
        own = Counts {
            documents: own.documents.max(counts.documents),
            occurrences: own.occurrences.saturating_add(counts.occurrences),
        };
        names.push(format!(
            "{}:{}",
            leaf.path,
            term.value().as_str().unwrap_or_default()
        ));
    }
    let all = context.shared_field_counts(field, field_counts(context, leaf, field));
    let all = Counts {
        documents: all.documents.max(own.documents).max(1),
        occurrences: all.occurrences.max(1),
    };
    let word = CombinedTerm {
        terms: terms.into_iter().map(|term| (term, 1.0)).collect(),
        model,
        statistics: WordStatistics::new(
            all.documents,
            own.documents,
            own.occurrences,
            all.occurrences,
        ),
        description: format!("Synonym({})", names.join(" ")),
    };
    Ok(Box::new(SynonymQuery {
        word,
        field: all,
        documents: own.documents,
    }))
}

impl IndexQuery for SynonymQuery {
    fn weight(&self, scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        self.word.weight(scoring)
    }

    fn query_terms<'a>(&'a self, visitor: &mut dyn FnMut(&'a Term, bool)) {
        self.word.query_terms(visitor);
    }
}

impl Explain for SynonymQuery {
    fn describe(&self, _shard: &ShardSearcher) -> String {
        self.word.description.clone()
    }

    fn explain(&self, at: Explainer<'_>) -> Result<Explanation> {
        let found = self
            .word
            .frequency_and_score(at.segment, at.boost, at.doc)
            .map_err(index_error)?;
        let (Some((frequency, score)), Some((first, _))) = (found, self.word.terms.first()) else {
            return Ok(Explanation::miss("no matching term"));
        };
        let freq = Explanation::new(frequency, format!("termFreq={}", java_float(frequency)));
        let at = Explainer {
            statistics: self,
            ..at
        };
        at.similarity_with(
            &self.word.description,
            std::slice::from_ref(first),
            &self.word.model,
            freq,
            score,
        )
    }
}

impl Bm25StatisticsProvider for SynonymQuery {
    fn total_num_tokens(&self, _field: Field) -> tantivy::Result<u64> {
        Ok(self.field.occurrences)
    }

    fn total_num_docs(&self) -> tantivy::Result<u64> {
        Ok(self.field.documents)
    }

    fn doc_freq(&self, _term: &Term) -> tantivy::Result<u64> {
        Ok(self.documents)
    }
}
