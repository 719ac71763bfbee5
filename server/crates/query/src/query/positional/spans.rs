//! Builds the `span_*` queries.

use super::query::PositionalQuery;
use super::relation::Relation;
use super::source::{Operator, Source, text_of_term};
use super::span_multi::expand;
use super::weights::TermWeights;
use crate::index_error;
use crate::query::field::not_searchable;
use crate::query::match_::leaf_of;
use crate::query::{Built, Query, QueryBuilder, QueryContext, nothing};
use crate::statistics::Counts;
use std::collections::BTreeSet;
use tandem_common::{Error, Result};
use tandem_mapping::{FieldType, IndexOptions, LeafField};
use tantivy::Term;
use tantivy::schema::Field;

#[derive(Debug)]
pub(in crate::query) struct SpanQuery {
    pub(super) kind: SpanKind,
    /// Span queries.
    pub(in crate::query) clauses: Vec<Query>,
}

#[derive(Debug)]
pub(super) enum SpanKind {
    Term {
        field: String,
        value: String,
    },
    Multi {
        field: String,
        query: Box<Query>,
    },
    Gap {
        width: i64,
    },
    Mask {
        field: String,
    },
    Near {
        slop: i64,
        in_order: bool,
    },
    Or,
    First {
        end: i64,
    },
    /// The clauses are `include` and `exclude`, or `big` and `little`.
    Related(Relation),
}

/// A span query on one shard.
pub(super) struct Spans {
    /// The field that the query reports, which `field_masking_span` can override.
    pub(super) field: String,
    /// The field whose statistics and norms score it, if it is the outermost query.
    pub(super) scoring_field: String,
    pub(super) source: Source,
    /// The terms whose IDFs add up.
    pub(super) scoring_terms: BTreeSet<Term>,
    /// The prefixes that score like one term, with their document frequencies.
    pub(super) scoring_prefixes: BTreeSet<(Term, u64)>,
    pub(super) description: String,
}

impl QueryBuilder for SpanQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        Ok(self
            .spans(context)?
            .into_query(context)?
            .map_or_else(nothing, |query| Box::new(query)))
    }
}

impl SpanQuery {
    fn spans(&self, context: &QueryContext<'_>) -> Result<Spans> {
        let mut clauses = Vec::new();
        let mut gaps = Vec::new();
        let mut gap = 0;
        let mut described = Vec::new();
        for clause in self.clauses.iter().filter_map(Query::downcast::<SpanQuery>) {
            match (&self.kind, &clause.kind) {
                (SpanKind::Near { in_order: true, .. }, SpanKind::Gap { width }) => {
                    gap += width;
                    described.push(format!("SpanGap(:{width})"));
                }
                _ => {
                    let spans = clause.spans(context)?;
                    described.push(spans.description.clone());
                    clauses.push(spans);
                    gaps.push(std::mem::take(&mut gap));
                }
            }
        }
        gaps.push(gap);
        self.check_fields(&clauses)?;
        let described = described.join(", ");
        let (operator, description) = match &self.kind {
            SpanKind::Term { field, value } => return term(context, field, value),
            SpanKind::Multi { field, query } => return expand(context, field, query),
            SpanKind::Gap { .. } => {
                return Err(Error::illegal_argument(
                    "Gaps can only be added to ordered near queries",
                ));
            }
            SpanKind::Mask { field } => return Ok(clauses.remove(0).masked(context, field)),
            SpanKind::Near { .. } if self.clauses.len() == 1 && clauses.len() == 1 => {
                return Ok(clauses.remove(0));
            }
            SpanKind::Near { .. } if clauses.is_empty() => (Operator::SpanOr, described),
            &SpanKind::Near { slop, in_order } => {
                let operator = if in_order {
                    Operator::SpanOrdered { gaps, slop }
                } else {
                    Operator::SpanUnordered { slop }
                };
                (
                    operator,
                    format!("spanNear([{described}], {slop}, {in_order})"),
                )
            }
            SpanKind::Or => (Operator::SpanOr, format!("spanOr([{described}])")),
            &SpanKind::First { end } => (
                Operator::SpanFirst { end },
                format!("spanFirst({described}, {end})"),
            ),
            &SpanKind::Related(apart @ Relation::Apart { pre, post }) => (
                Operator::Related(apart),
                format!("spanNot({described}, {pre}, {post})"),
            ),
            SpanKind::Related(Relation::Containing) => (
                Operator::Related(Relation::Containing),
                format!("SpanContaining({described})"),
            ),
            &SpanKind::Related(within) => {
                clauses.reverse();
                (
                    Operator::Related(within),
                    format!("SpanWithin({described})"),
                )
            }
        };
        Ok(Spans::combine(operator, clauses, description))
    }

    fn check_fields(&self, clauses: &[Spans]) -> Result<()> {
        let Some(other) = clauses
            .iter()
            .find(|clause| clause.field != clauses[0].field)
        else {
            return Ok(());
        };
        Err(Error::illegal_argument(match self.kind {
            SpanKind::Near { .. } => format!(
                "Cannot add clause {} to SpanNearQuery for field {}",
                other.description, clauses[0].field
            ),
            SpanKind::Related(Relation::Containing | Relation::ContainedBy) => {
                "big and little not same field".to_owned()
            }
            _ => "Clauses must have same field.".to_owned(),
        }))
    }
}

impl Spans {
    /// Matches any of the terms of a field.
    pub(super) fn of_terms(
        context: &QueryContext<'_>,
        field: &str,
        mut terms: Vec<Term>,
    ) -> Result<Spans> {
        let field = path_of(context, field);
        if !leaf_of(context, &field).is_some_and(has_positions) {
            for term in terms.drain(..) {
                if context.shard.doc_freq(&term).map_err(index_error)? > 0 {
                    let term = text_of_term(&term);
                    let reason = format!(
                        "field \"{field}\" was indexed without position data; cannot run SpanTermQuery (term={term})"
                    );
                    // OpenSearch detects this during the search, so it is not reported as a failure
                    // to create the query.
                    context.failure.record(Error::IllegalState { reason });
                }
            }
        }
        let described = terms
            .iter()
            .map(|term| format!("{field}:{}", text_of_term(term)))
            .collect::<Vec<_>>()
            .join(", ");
        Ok(Spans {
            description: if terms.len() == 1 {
                described
            } else {
                format!("spanOr([{described}])")
            },
            scoring_field: field.clone(),
            field,
            scoring_terms: terms.iter().cloned().collect(),
            scoring_prefixes: BTreeSet::new(),
            source: Source::terms(terms),
        })
    }

    pub(super) fn masked(self, context: &QueryContext<'_>, field: &str) -> Spans {
        let field = path_of(context, field);
        Spans {
            description: format!("mask({}) as {field}", self.description),
            field,
            ..self
        }
    }

    pub(super) fn combine(operator: Operator, clauses: Vec<Spans>, description: String) -> Spans {
        let field = clauses
            .first()
            .map(|first| first.field.clone())
            .unwrap_or_default();
        let mut source = operator.of([]);
        let mut scoring_terms = BTreeSet::new();
        let mut scoring_prefixes = BTreeSet::new();
        for clause in clauses {
            source.inputs.push(clause.source);
            if source.positive_inputs().len() == source.inputs.len() {
                scoring_terms.extend(clause.scoring_terms);
                scoring_prefixes.extend(clause.scoring_prefixes);
            }
        }
        Spans {
            scoring_field: field.clone(),
            field,
            source,
            scoring_terms,
            scoring_prefixes,
            description,
        }
    }

    /// Returns `None` if its field is unmapped.
    pub(super) fn into_query(self, context: &QueryContext<'_>) -> Result<Option<PositionalQuery>> {
        let Some((leaf, field)) = searchable(context, &self.scoring_field)? else {
            return Ok(None);
        };
        let mut weights = TermWeights::of(context, leaf, field, self.scoring_terms.iter())?;
        // OpenSearch scores a standalone prefix with the prefix field, which has no norms.
        weights.omits_norms = !self.scoring_prefixes.is_empty() && self.source.inputs.is_empty();
        for (prefix, documents) in &self.scoring_prefixes {
            weights.add(
                prefix,
                context.shared_term_counts(
                    prefix,
                    Counts {
                        documents: *documents,
                        occurrences: 0,
                    },
                ),
            );
        }
        Ok(Some(PositionalQuery::new(
            context,
            field,
            self.source,
            Some(weights),
            &self.description,
        )))
    }
}

fn term(context: &QueryContext<'_>, name: &str, value: &str) -> Result<Spans> {
    context.count_leaves(1)?;
    let terms = match searchable(context, name)? {
        Some((leaf, field))
            if leaf.field_type.is_text() || leaf.field_type == FieldType::Keyword =>
        {
            vec![Term::from_field_text(field, value)]
        }
        Some(_) => {
            return Err(Error::illegal_argument(format!(
                "Cannot extract a term from a query on the field [{name}]"
            )));
        }
        None => Vec::new(),
    };
    Spans::of_terms(context, name, terms)
}

/// Resolves an alias.
fn path_of(context: &QueryContext<'_>, field: &str) -> String {
    leaf_of(context, field)
        .map_or(field, |leaf| &*leaf.path)
        .to_owned()
}

/// Whether OpenSearch has positions for the field.
pub(in crate::query) fn has_positions(leaf: &LeafField) -> bool {
    leaf.field_type.is_text()
        && leaf.field_type != FieldType::MatchOnlyText
        && leaf.options().index_options == IndexOptions::Positions
}

/// Returns a field that has terms, or `None` if it is unmapped.
pub(super) fn searchable<'c>(
    context: &QueryContext<'c>,
    name: &str,
) -> Result<Option<(&'c LeafField, Field)>> {
    let schema = &context.shard.schema;
    let Some((number, leaf)) = schema.mapping().field(name) else {
        return Ok(None);
    };
    let field = schema
        .leaf_field(number)
        .filter(|field| schema.tantivy().get_field_entry(*field).is_indexed());
    Ok(Some((leaf, field.ok_or_else(|| not_searchable(leaf))?)))
}
