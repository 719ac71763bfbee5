//! Reduces a query to the leaves that a highlighter marks: terms, patterns, phrases and spans.

use super::automaton::AutomatonQuery;
use super::bool::BoolQuery;
use super::positional::PositionalQuery;
use super::{
    Between, Boosted, Constant, DisMax, FieldScored, Fitting, Query, QueryContext, Rescored,
    WITHOUT_K1_PLUS_1,
};
use crate::term_queries::PhraseQuery;
use std::collections::HashMap;
use std::ops::{Bound, RangeBounds as _};
use std::rc::Rc;
use std::sync::Arc;
use tandem_common::Result;
use tantivy::Term;
use tantivy::query::{BooleanQuery, Occur, Query as IndexQuery};
use tantivy::schema::Field;

/// A leaf of a query that is not negated.
pub(crate) struct HighlightLeaf {
    pub(crate) field: Field,
    /// The product of the boosts around it.
    boost: f32,
    /// The terms of the leaf. A phrase has one slot of alternatives per position, a pattern has no
    /// slots, and any other leaf has one.
    pub(crate) slots: Vec<Vec<String>>,
    pub(crate) kind: SoughtKind,
}

pub(crate) enum SoughtKind {
    Term,
    /// The indexed terms that a fuzzy term or a rewritten pattern expands to, with the boost of
    /// each.
    Expansion(HashMap<String, f32>),
    Pattern(Box<dyn Fn(&str) -> bool>),
    /// `gaps` counts the positions of removed stop words.
    Phrase {
        slop: usize,
        gaps: usize,
    },
    Spans(PositionalQuery),
    /// OpenSearch marks the terms of an `intervals` query wherever they are.
    Intervals,
}

impl HighlightLeaf {
    pub(crate) fn boost_of(&self, term: &str) -> f32 {
        match &self.kind {
            SoughtKind::Expansion(boosts) => boosts.get(term).copied().unwrap_or(self.boost),
            _ => self.boost,
        }
    }
}

impl Query {
    /// Returns the leaves to highlight, in the order of the query.
    pub(crate) fn sought(&self, context: &QueryContext<'_>) -> Result<Vec<Rc<HighlightLeaf>>> {
        let mut leaves = Leaves(Vec::new());
        leaves.of_parsed(
            self,
            &QueryContext {
                leaves: Rc::default(),
                ..context.clone()
            },
            1.0,
        )?;
        let metadata = [
            context.shard.schema.id(),
            context.shard.schema.field_names(),
        ];
        Ok(leaves
            .0
            .into_iter()
            .filter(|leaf| !metadata.contains(&leaf.field))
            .map(Rc::new)
            .collect())
    }
}

struct Leaves(Vec<HighlightLeaf>);

impl Leaves {
    fn of_parsed(&mut self, query: &Query, context: &QueryContext<'_>, boost: f32) -> Result<()> {
        let children = match (query.downcast::<BoolQuery>(), query.type_name) {
            (Some(query), _) => query
                .must
                .iter()
                .chain(&query.should)
                .chain(&query.filter)
                .collect(),
            // The other children only change scores.
            (_, "function_score" | "script_score" | "boosting") => {
                query.children().into_iter().take(1).collect()
            }
            (_, "has_child" | "has_parent" | "knn" | "percolate") => return Ok(()),
            (_, name) if name.contains("span") => Vec::new(),
            _ => query.children(),
        };
        if children.is_empty() {
            self.of_built(&*query.build_on_shard(context)?, boost);
        }
        children
            .into_iter()
            .try_for_each(|child| self.of_parsed(child, context, boost * query.boost))
    }

    fn of_built(&mut self, query: &dyn IndexQuery, boost: f32) {
        if let Some(boolean) = query.downcast_ref::<BooleanQuery>() {
            let positive = boolean
                .clauses()
                .iter()
                .filter(|(occur, _)| *occur != Occur::MustNot);
            positive.for_each(|(_, clause)| self.of_built(&**clause, boost));
        } else if let Some(best) = query.downcast_ref::<DisMax>() {
            best.clauses
                .iter()
                .for_each(|clause| self.of_built(&**clause, boost));
        } else if let Some(boosted) = query.downcast_ref::<Boosted>() {
            self.of_built(
                &*boosted.inner,
                if boosted.boost == WITHOUT_K1_PLUS_1 {
                    boost
                } else {
                    boost * boosted.boost
                },
            );
        } else if let Some(expanded) = query
            .downcast_ref::<FieldScored>()
            .filter(|scored| scored.frequency.is_some())
        {
            let mut terms = Leaves(Vec::new());
            terms.of_built(&*expanded.inner, boost);
            let boosts = terms.0.iter().flat_map(|leaf| {
                leaf.slots
                    .iter()
                    .flatten()
                    .map(|term| (term.clone(), leaf.boost_of(term)))
            });
            self.add(
                &[terms_of(&*expanded.inner)],
                boost,
                SoughtKind::Expansion(boosts.collect()),
            );
        } else if let Some(inner) = wrapped(query) {
            self.of_built(&**inner, boost);
        } else if query.is::<PhraseQuery>() {
            let slots: Vec<_> = terms_of(query)
                .into_iter()
                .map(std::slice::from_ref)
                .enumerate()
                .collect();
            self.add_phrase(&slots, 0, boost);
        } else if let Some(positional) = query.downcast_ref::<PositionalQuery>() {
            match positional.phrase() {
                Some((slots, slop)) => self.add_phrase(&slots, slop, boost),
                None if positional.is_intervals() => {
                    self.add(&[terms_of(query)], boost, SoughtKind::Intervals)
                }
                None => self.add(
                    &[terms_of(query)],
                    boost,
                    SoughtKind::Spans(positional.clone()),
                ),
            }
        } else if let Some((field, kind)) = pattern_of(query) {
            self.0.push(HighlightLeaf {
                field,
                boost,
                slots: Vec::new(),
                kind,
            });
        } else {
            terms_of(query)
                .into_iter()
                .for_each(|term| self.add(&[vec![term]], boost, SoughtKind::Term));
        }
    }

    fn add_phrase(&mut self, slots: &[(usize, &[Term])], slop: u32, boost: f32) {
        let width = slots
            .first()
            .zip(slots.last())
            .map_or(0, |(first, last)| last.0.abs_diff(first.0) + 1);
        let kind = SoughtKind::Phrase {
            slop: slop as usize,
            gaps: width.saturating_sub(slots.len()),
        };
        self.add(
            &slots
                .iter()
                .map(|(_, terms)| terms.iter().collect())
                .collect::<Vec<_>>(),
            boost,
            kind,
        );
    }

    /// Adds a leaf if its terms are strings.
    fn add(&mut self, slots: &[Vec<&Term>], boost: f32, kind: SoughtKind) {
        if let Some(first) = slots
            .iter()
            .flatten()
            .find(|term| term.value().as_str().is_some())
        {
            let slots = slots
                .iter()
                .map(|terms| terms.iter().copied().filter_map(text_of).collect())
                .collect();
            self.0.push(HighlightLeaf {
                field: first.field(),
                boost,
                slots,
                kind,
            });
        }
    }
}

fn wrapped(query: &dyn IndexQuery) -> Option<&Arc<dyn IndexQuery>> {
    (query.downcast_ref::<Constant>().map(|it| &it.inner))
        .or_else(|| query.downcast_ref::<FieldScored>().map(|it| &it.inner))
        .or_else(|| query.downcast_ref::<Rescored>().map(|it| &it.inner))
        .or_else(|| query.downcast_ref::<Fitting>().map(|it| &it.inner))
}

fn pattern_of(query: &dyn IndexQuery) -> Option<(Field, SoughtKind)> {
    if let Some(query) = query.downcast_ref::<AutomatonQuery>() {
        let automaton = Arc::clone(&query.automaton);
        return Some((
            query.field,
            SoughtKind::Pattern(Box::new(move |term| automaton.matches(term.as_bytes()))),
        ));
    }
    let Between { lower, upper, .. } = query.downcast_ref::<Between>()?;
    let field = [lower, upper].into_iter().find_map(|bound| match bound {
        Bound::Included(term) | Bound::Excluded(term) => text_of(term).map(|_| term.field()),
        Bound::Unbounded => None,
    })?;
    let range = (lower.clone(), upper.clone());
    Some((
        field,
        SoughtKind::Pattern(Box::new(move |term| {
            range.contains(&Term::from_field_text(field, term))
        })),
    ))
}

fn terms_of(query: &dyn IndexQuery) -> Vec<&Term> {
    let mut terms = Vec::new();
    query.query_terms(&mut |term, _| terms.push(term));
    terms
}

fn text_of(term: &Term) -> Option<String> {
    term.value().as_str().map(str::to_owned)
}
