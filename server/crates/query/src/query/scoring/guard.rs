//! Prevents formulas from running on documents that cannot be hits.
//!
//! Lucene runs a script only after the cheaper clauses have matched. Queries rely on this, for
//! example by combining `exists` with a script that reads the field. tantivy advances and scores
//! each clause ahead of the others. So a formula is given its surrounding clauses as guards, and
//! intersects its matches with them first. That does not change the matches of the whole query.

use super::FormulaQuery;
use crate::query::{
    Boosted, Built, Constant, DisMax, Excluded, QueryContext, any_of, constant, everything,
    without_nested,
};
use std::sync::Arc;
use tantivy::Term;
use tantivy::query::{AllQuery, BooleanQuery, Occur, Query as IndexQuery};

type Shared = Arc<dyn IndexQuery>;

/// Guards each formula in a boolean query with the query's other clauses. `minimum` of the optional
/// clauses must match.
pub(in crate::query) fn guard_formulas(clauses: &mut [(Occur, Built)], minimum: usize) {
    if !clauses.iter().any(|(_, clause)| has_formula(&**clause)) {
        return;
    }
    let uses_optional = minimum > 0
        && clauses
            .iter()
            .all(|(occur, clause)| *occur != Occur::Should || plain(&**clause).is_some());
    let usable = clauses
        .iter()
        .filter(|(occur, _)| uses_optional || *occur != Occur::Should);
    let mut others: Vec<_> = usable
        .filter_map(|(occur, clause)| Some((*occur, plain(&**clause)?.box_clone())))
        .collect();
    if others.is_empty() {
        return;
    }
    if others.iter().all(|(occur, _)| *occur == Occur::MustNot) {
        others.push((Occur::Must, constant(everything())));
    }
    let guard: Shared = Arc::new(BooleanQuery::with_minimum_required_clauses(
        others,
        if uses_optional { minimum } else { 0 },
    ));
    for (occur, clause) in clauses {
        // An intersection asks for a score only when all its clauses match.
        if *occur != Occur::Must || plain(&**clause).is_none() {
            *clause = guarded(&**clause, &guard);
        }
    }
}

/// Returns `query` with each formula in it guarded by `guards`.
pub(super) fn with_guards<'g>(
    query: &dyn IndexQuery,
    guards: impl Iterator<Item = &'g Shared>,
) -> Built {
    if !has_formula(query) {
        return query.box_clone();
    }
    let usable = guards.filter_map(|guard| plain(&**guard));
    usable.fold(query.box_clone(), |query, guard| {
        guarded(&*query, &guard.box_clone().into())
    })
}

/// Returns the matches of `query` that all `guards` match, with unchanged scores.
pub(super) fn restricted(query: Built, guards: &[Shared]) -> Built {
    if guards.is_empty() {
        return query;
    }
    // tantivy drops the score of a bare `AllQuery` in a conjunction.
    let query = if query.is::<AllQuery>() {
        constant(query)
    } else {
        query
    };
    Box::new(BooleanQuery::intersection(
        guards
            .iter()
            .map(|guard| Constant::of(guard.box_clone(), 0.0))
            .chain([query])
            .collect(),
    ))
}

/// Matches the documents at the nesting level that is queried; `None` if the index has no nested
/// documents.
pub(super) fn nesting_level(context: &QueryContext<'_>) -> Option<Built> {
    let fields = context.shard.schema.nested()?;
    Some(match context.scope {
        Some(path) => any_of([Term::from_field_text(fields.path, path)]),
        None => without_nested(context, everything()),
    })
}

/// Returns a query without formulas that has the same matches. Only such a query may be a guard, or
/// guards would multiply.
pub(super) fn plain(query: &dyn IndexQuery) -> Option<&dyn IndexQuery> {
    match query.downcast_ref::<FormulaQuery>() {
        Some(formula)
            if formula.min_score.is_none()
                && !formula.filters.iter().any(|filter| has_formula(&**filter)) =>
        {
            plain(&*formula.inner)
        }
        _ => (!has_formula(query)).then_some(query),
    }
}

/// Whether `query` has a formula outside of any join.
pub(crate) fn has_formula(query: &dyn IndexQuery) -> bool {
    let query = crate::query::matching(query);
    query.is::<FormulaQuery>()
        || query.downcast_ref::<BooleanQuery>().is_some_and(|boolean| {
            boolean
                .clauses()
                .iter()
                .any(|(_, clause)| has_formula(&**clause))
        })
        || query
            .downcast_ref::<DisMax>()
            .is_some_and(|dis_max| dis_max.clauses.iter().any(|clause| has_formula(&**clause)))
}

fn guarded(query: &dyn IndexQuery, guard: &Shared) -> Built {
    if !has_formula(query) {
        query.box_clone()
    } else if let Some(formula) = query.downcast_ref::<FormulaQuery>() {
        let mut formula = formula.clone();
        formula.guards.push(Arc::clone(guard));
        Box::new(formula)
    } else if let Some(boolean) = query.downcast_ref::<BooleanQuery>() {
        let clauses = boolean
            .clauses()
            .iter()
            .map(|(occur, clause)| (*occur, guarded(&**clause, guard)))
            .collect();
        Box::new(BooleanQuery::with_minimum_required_clauses(
            clauses,
            boolean.get_minimum_number_should_match(),
        ))
    } else if let Some(DisMax {
        clauses,
        tie_breaker,
        ..
    }) = query.downcast_ref()
    {
        DisMax::of(
            clauses
                .iter()
                .map(|clause| guarded(&**clause, guard))
                .collect(),
            *tie_breaker,
        )
    } else if let Some(Constant { inner, score }) = query.downcast_ref() {
        Constant::of(guarded(&**inner, guard), *score)
    } else if let Some(Boosted { inner, boost }) = query.downcast_ref() {
        Boosted::of(guarded(&**inner, guard), *boost)
    } else if let Some(Excluded(inner)) = query.downcast_ref() {
        Box::new(Excluded(guarded(&**inner, guard).into()))
    } else {
        query.box_clone()
    }
}
