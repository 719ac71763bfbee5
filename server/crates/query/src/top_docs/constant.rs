//! Detects queries whose hits all have the same score.

use crate::query::{Boosted, Constant, FieldScored};
use tantivy::Score;
use tantivy::query::{AllQuery, BooleanQuery, Occur, Query as IndexQuery};

/// Returns the score that all hits share, or `None` if their scores may differ.
pub(crate) fn same_score(query: &dyn IndexQuery) -> Option<Score> {
    if query.is::<AllQuery>() {
        return Some(1.0);
    }
    if let Some(constant) = query.downcast_ref::<Constant>() {
        return Some(constant.score);
    }
    if let Some(boosted) = query.downcast_ref::<Boosted>() {
        return Some(boosted.boost * same_score(&*boosted.inner)?);
    }
    if let Some(scored) = query.downcast_ref::<FieldScored>() {
        return same_score(&*scored.inner);
    }
    let clauses = query.downcast_ref::<BooleanQuery>()?.clauses();
    let scoring = || clauses.iter().filter(|(occur, _)| *occur != Occur::MustNot);
    // Optional clauses make scores differ. A single `should` clause is in effect required.
    if scoring().count() > 1 && scoring().any(|(occur, _)| *occur == Occur::Should) {
        return None;
    }
    // tantivy leaves a match-all clause out of the score if there are other clauses.
    if scoring().count() > 1 && scoring().any(|(_, clause)| clause.is::<AllQuery>()) {
        return None;
    }
    scoring().try_fold(0.0, |sum, (_, clause)| Some(sum + same_score(&**clause)?))
}
