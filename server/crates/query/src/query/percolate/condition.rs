//! A cheap necessary condition for a stored query to match. It may give false positives, but never
//! false negatives.

use crate::index_error;
use crate::query::bool::BoolQuery;
use crate::query::positional::PositionalQuery;
use crate::query::transparent::DisMax;
use crate::query::{Between, Query, QueryContext, SynonymQuery, matching};
use crate::term_queries::{PhraseQuery, TermQuery, TermSetQuery};
use std::collections::{HashMap, HashSet};
use std::hash::BuildHasher as _;
use std::ops::Bound;
use tandem_common::Result;
use tandem_index::searcher::ShardSearcher;
use tantivy::Term;
use tantivy::query::{BooleanQuery, Occur, Query as IndexQuery};
use tantivy::schema::Field;

/// The hash of a field and a term.
pub(super) type TermKey = u64;

fn key_of(field: Field, term: &[u8]) -> TermKey {
    foldhash::fast::FixedState::default().hash_one((field.field_id(), term))
}

/// The terms and numbers of the percolated documents.
#[derive(Default)]
pub(super) struct Contents {
    pub(super) terms: HashSet<TermKey, foldhash::fast::RandomState>,
    /// The least and the greatest value of each numeric column.
    numbers: HashMap<Field, (u64, u64), foldhash::fast::RandomState>,
}

impl Contents {
    pub(super) fn of(index: &ShardSearcher) -> Result<Self> {
        let mut contents = Contents::default();
        let segment = index.searcher.segment_reader(0);
        for (field, entry) in index.schema.tantivy().fields() {
            if entry.is_indexed() {
                let inverted = segment.inverted_index(field).map_err(index_error)?;
                let mut terms = inverted
                    .terms()
                    .stream()
                    .map_err(|error| index_error(error.into()))?;
                while terms.advance() {
                    contents.terms.insert(key_of(field, terms.key()));
                }
            }
            if is_number_column(index, field)
                && let Some(column) = index.views()[0].numbers(segment, entry.name())?
            {
                contents
                    .numbers
                    .insert(field, (column.least(), column.most()));
            }
        }
        Ok(contents)
    }
}

/// Dates are excluded, because their ranges may depend on `now`.
fn is_number_column(index: &ShardSearcher, field: Field) -> bool {
    let entry = index.schema.tantivy().get_field_entry(field);
    entry.is_fast()
        && index
            .schema
            .mapping()
            .field(index.schema.path(field))
            .is_some_and(|(_, leaf)| leaf.field_type.is_number())
}

pub(super) enum Condition {
    Always,
    /// A term, with its length. Longer terms tend to be rarer.
    Term(TermKey, usize),
    /// A number between these two.
    Range(Field, u64, u64),
    All(Vec<Condition>),
    Any(Vec<Condition>),
}

impl Condition {
    pub(super) fn of(query: &Query, context: &QueryContext<'_>) -> Condition {
        let each = |queries: &[Query]| {
            queries
                .iter()
                .map(|query| Condition::of(query, context))
                .collect::<Vec<_>>()
        };
        match query.downcast::<BoolQuery>() {
            Some(bool)
                if bool.must.is_empty() && bool.filter.is_empty() && !bool.should.is_empty() =>
            {
                Condition::Any(each(&bool.should))
            }
            Some(bool) => {
                let needs_should = bool.minimum_should_match.as_ref().is_some_and(|minimum| {
                    minimum.of(bool.should.len()).is_ok_and(|count| count > 0)
                });
                let should = (needs_should && !bool.should.is_empty())
                    .then(|| Condition::Any(each(&bool.should)));
                Condition::All(
                    each(&bool.must)
                        .into_iter()
                        .chain(each(&bool.filter))
                        .chain(should)
                        .collect(),
                )
            }
            None if query.type_name == "dis_max" => Condition::Any(
                query
                    .children()
                    .into_iter()
                    .map(|child| Condition::of(child, context))
                    .collect(),
            ),
            None if query.type_name == "constant_score" => query
                .children()
                .first()
                .map_or(Condition::Always, |filter| Condition::of(filter, context)),
            None if query.builder.has_fixed_terms() => {
                query.build(context).map_or(Condition::Always, |built| {
                    Condition::of_built(&*built, context.shard)
                })
            }
            None => Condition::Always,
        }
    }

    fn of_built(query: &dyn IndexQuery, index: &ShardSearcher) -> Condition {
        let query = matching(query);
        let terms = || {
            let mut terms = Vec::new();
            query.query_terms(&mut |term, _| {
                let bytes = term.serialized_value_bytes();
                let is_indexed = index
                    .schema
                    .tantivy()
                    .get_field_entry(term.field())
                    .is_indexed();
                terms.push(if is_indexed {
                    Condition::Term(key_of(term.field(), bytes), bytes.len())
                } else {
                    Condition::Always
                });
            });
            terms
        };
        if query.is::<TermQuery>() || query.is::<PhraseQuery>() {
            Condition::All(terms())
        } else if query.is::<TermSetQuery>()
            || query.is::<PositionalQuery>()
            || query.is::<SynonymQuery>()
        {
            Condition::Any(terms())
        } else if let Some(dis_max) = query.downcast_ref::<DisMax>() {
            Condition::Any(
                dis_max
                    .clauses
                    .iter()
                    .map(|clause| Condition::of_built(&**clause, index))
                    .collect(),
            )
        } else if let Some(boolean) = query.downcast_ref::<BooleanQuery>() {
            let [must, should] = [Occur::Must, Occur::Should].map(|wanted| {
                let clauses = boolean
                    .clauses()
                    .iter()
                    .filter(|(occur, _)| *occur == wanted);
                clauses
                    .map(|(_, clause)| Condition::of_built(&**clause, index))
                    .collect::<Vec<_>>()
            });
            if must.is_empty() && !should.is_empty() {
                Condition::Any(should)
            } else {
                Condition::All(must)
            }
        } else {
            query
                .downcast_ref::<Between>()
                .and_then(|range| Condition::of_range(range, index))
                .unwrap_or(Condition::Always)
        }
    }

    fn of_range(range: &Between, index: &ShardSearcher) -> Option<Condition> {
        let [lower, upper] = [&range.lower, &range.upper].map(|bound| match bound {
            Bound::Included(term) | Bound::Excluded(term) => Some(term),
            Bound::Unbounded => None,
        });
        let field = lower
            .or(upper)
            .map(Term::field)
            .filter(|field| is_number_column(index, *field))?;
        let number = |term: &Term| {
            term.serialized_value_bytes()
                .try_into()
                .ok()
                .map(u64::from_be_bytes)
        };
        Some(Condition::Range(
            field,
            lower.and_then(number).unwrap_or(0),
            upper.and_then(number).unwrap_or(u64::MAX),
        ))
    }

    pub(super) fn holds(&self, contents: &Contents) -> bool {
        match self {
            Condition::Always => true,
            Condition::Term(key, _) => contents.terms.contains(key),
            Condition::Range(field, low, high) => contents
                .numbers
                .get(field)
                .is_some_and(|(least, most)| least <= high && low <= most),
            Condition::All(all) => all.iter().all(|condition| condition.holds(contents)),
            Condition::Any(any) => any.iter().any(|condition| condition.holds(contents)),
        }
    }

    /// Returns terms, with their lengths, of which a match needs at least one. Returns `None` if
    /// the condition can hold without any term.
    pub(super) fn needed_terms(&self) -> Option<Vec<(TermKey, usize)>> {
        match self {
            Condition::Always | Condition::Range(..) => None,
            Condition::Term(key, length) => Some(vec![(*key, *length)]),
            Condition::All(all) => all
                .iter()
                .filter_map(Condition::needed_terms)
                .max_by_key(|terms| terms.iter().map(|(_, length)| *length).min()),
            Condition::Any(any) => any
                .iter()
                .map(Condition::needed_terms)
                .collect::<Option<Vec<_>>>()
                .map(|terms| terms.concat()),
        }
    }
}
