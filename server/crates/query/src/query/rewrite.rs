//! `rewrite` and `fuzzy_rewrite`: which terms a pattern or a fuzzy term expands to, and how they
//! score.

use super::field::{text_term, word_query};
use super::similarity::by_bm25;
use super::text::{field_counts, with_frequency};
use super::transparent::Constant;
use super::{Built, QueryContext, any_of, boosted, constant, nothing, text};
use crate::term_lookups;
use tandem_common::json::Node;
use tandem_common::{Error, Result};
use tandem_mapping::{FieldType, LeafField};
use tantivy::Term;
use tantivy::query::BooleanQuery;
use tantivy::schema::Field;

/// A term that a pattern or a fuzzy term has expanded to.
pub(super) struct ExpandedTerm {
    pub(super) term: Term,
    pub(super) boost: f32,
    /// Its document frequency on the shard, if the expansion has counted it.
    pub(super) doc_freq: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rewrite {
    /// All terms; every hit scores 1.
    ConstantScore,
    /// All terms, each with its own score.
    ScoringBoolean,
    /// The best terms, each with its own score.
    TopTerms(usize),
    /// The best terms, each scoring its boost.
    TopTermsBoost(usize),
    /// The best terms, scored as if all were as frequent as the most frequent one.
    TopTermsBlended(usize),
}

impl Rewrite {
    /// Parses a rewrite method. Returns `None` for `null`.
    ///
    /// # Errors
    /// The method is unknown.
    pub(super) fn read(value: &Node<'_>) -> Result<Option<Rewrite>> {
        if value.is_null() {
            return Ok(None);
        }
        let name = text(value)?;
        let (method, size) = name.split_at(
            name.find(|letter: char| letter.is_ascii_digit())
                .unwrap_or(name.len()),
        );
        Ok(Some(match (method, size.parse()) {
            ("constant_score" | "constant_score_boolean" | "constant_score_blended", _)
                if size.is_empty() =>
            {
                Rewrite::ConstantScore
            }
            ("scoring_boolean", _) if size.is_empty() => Rewrite::ScoringBoolean,
            ("top_terms_", Ok(size)) => Rewrite::TopTerms(size),
            ("top_terms_boost_", Ok(size)) => Rewrite::TopTermsBoost(size),
            ("top_terms_blended_freqs_", Ok(size)) => Rewrite::TopTermsBlended(size),
            _ => {
                return Err(Error::illegal_argument(format!(
                    "Failed to parse rewrite_method [{name}]"
                )));
            }
        }))
    }

    /// Builds the query for the expanded terms of a field, given with their boosts, best first.
    ///
    /// # Errors
    /// The number of scoring terms exceeds the clause limit.
    pub(super) fn build(
        self,
        context: &QueryContext<'_>,
        leaf: &LeafField,
        field: Field,
        terms: Vec<(f32, Term)>,
    ) -> Result<Built> {
        let terms: Vec<_> = terms
            .into_iter()
            .map(|(boost, term)| ExpandedTerm {
                term,
                boost,
                doc_freq: None,
            })
            .collect();
        self.build_expanded(context, leaf, field, &terms)
    }

    /// Like [`Rewrite::build`], for terms whose document frequencies may be known.
    pub(super) fn build_expanded(
        self,
        context: &QueryContext<'_>,
        leaf: &LeafField,
        field: Field,
        mut terms: &[ExpandedTerm],
    ) -> Result<Built> {
        match self {
            _ if terms.is_empty() => return Ok(nothing()),
            Rewrite::ConstantScore => {
                return Ok(constant(any_of(
                    terms.iter().map(|expanded| expanded.term.clone()),
                )));
            }
            Rewrite::ScoringBoolean => context.check_clauses(terms.len())?,
            Rewrite::TopTerms(size)
            | Rewrite::TopTermsBoost(size)
            | Rewrite::TopTermsBlended(size) => {
                terms = &terms[..size.min(context.clauses_max).min(terms.len())];
            }
        }
        let doc_freq = |expanded: &ExpandedTerm| {
            expanded.doc_freq.unwrap_or_else(|| {
                term_lookups::doc_freq(context.shard, &expanded.term).unwrap_or(0)
            })
        };
        let frequencies: Vec<u64> = terms.iter().map(doc_freq).collect();
        let highest = frequencies.iter().copied().max().unwrap_or(0);
        let counts = (field, field_counts(context, leaf, field));
        // Expanded terms are scored even in fields where a plain term is not. Those fields have no
        // term frequencies.
        let found = |term: &Term| match leaf.field_type {
            FieldType::MatchOnlyText | FieldType::Keyword => by_bm25(any_of([term.clone()])),
            _ => word_query(context, leaf, term),
        };
        let clauses =
            terms
                .iter()
                .zip(frequencies)
                .map(|(ExpandedTerm { term, boost, .. }, frequency)| match self {
                    Rewrite::TopTermsBoost(_) => Constant::of(text_term(term), *boost),
                    Rewrite::TopTermsBlended(_) => boosted(found(term), *boost),
                    _ => with_frequency(
                        context,
                        counts,
                        [term],
                        frequency,
                        boosted(found(term), *boost),
                    ),
                });
        let blended_count = if matches!(self, Rewrite::TopTermsBlended(_)) {
            terms.len()
        } else {
            0
        };
        let blended = terms
            .iter()
            .take(blended_count)
            .map(|expanded| &expanded.term);
        Ok(with_frequency(
            context,
            counts,
            blended,
            highest,
            Box::new(BooleanQuery::union(clauses.collect())),
        ))
    }
}
