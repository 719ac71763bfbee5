//! Wrappers of tantivy queries whose contents can be inspected.
//!
//! The matches of a query can often be read from term dictionaries and doc values without running
//! it. tantivy's own wrappers hide their inner query. These expose it, and turn into tantivy's when
//! they run.

use super::Built;
use super::excluded::Excluded;
use super::glob::Glob;
use super::scoring::{FeatureQuery, FormulaQuery};
use super::similarity::Rescored;
use super::text::FieldScored;
use crate::filter::ColumnRange;
use std::ops::Bound;
use std::sync::Arc;
use tandem_index::schema::name_in;
use tandem_index::searcher::ShardSearcher;
use tantivy::query::doc_predicate_query::{DocPredicateQuery, FunctionPredicate};
use tantivy::query::{
    BoostQuery, ConstScoreQuery, EnableScoring, Query as IndexQuery, RangeQuery, Weight,
};
use tantivy::schema::Field;
use tantivy::{Score, SegmentReader, Term};

/// Strips the wrappers that only change scores, and returns the query that decides the matches.
pub(crate) fn matching(query: &dyn IndexQuery) -> &dyn IndexQuery {
    let inner = if let Some(constant) = query.downcast_ref::<Constant>() {
        &constant.inner
    } else if let Some(boosted) = query.downcast_ref::<Boosted>() {
        &boosted.inner
    } else if let Some(Excluded(inner)) = query.downcast_ref::<Excluded>() {
        inner
    } else if let Some(scored) = query.downcast_ref::<FieldScored>() {
        &scored.inner
    } else if let Some(rescored) = query.downcast_ref::<Rescored>() {
        &rescored.inner
    } else if let Some(feature) = query.downcast_ref::<FeatureQuery>() {
        &feature.present
    } else {
        return query;
    };
    matching(&**inner)
}

/// A query whose every hit scores the same.
#[derive(Clone, Debug)]
pub(crate) struct Constant {
    pub(crate) inner: Arc<dyn IndexQuery>,
    pub(crate) score: Score,
}

impl Constant {
    pub(super) fn of(inner: Built, score: Score) -> Built {
        Box::new(Constant {
            inner: Arc::from(inner),
            score,
        })
    }
}

impl IndexQuery for Constant {
    fn weight(&self, scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        ConstScoreQuery::new(self.inner.box_clone(), self.score).weight(scoring)
    }

    fn query_terms<'a>(&'a self, visitor: &mut dyn FnMut(&'a Term, bool)) {
        self.inner.query_terms(visitor);
    }
}

/// A query whose scores are multiplied.
#[derive(Clone, Debug)]
pub(crate) struct Boosted {
    pub(crate) inner: Arc<dyn IndexQuery>,
    pub(crate) boost: Score,
}

impl Boosted {
    pub(super) fn of(inner: Built, boost: Score) -> Built {
        match inner.downcast::<FormulaQuery>() {
            Ok(mut formula) => {
                formula.boost *= boost;
                formula
            }
            Err(inner) => Box::new(Boosted {
                inner: Arc::from(inner),
                boost,
            }),
        }
    }
}

impl IndexQuery for Boosted {
    fn weight(&self, scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        if !scoring.is_scoring_enabled() {
            return self.inner.weight(scoring);
        }
        BoostQuery::new(self.inner.box_clone(), self.boost).weight(scoring)
    }

    fn query_terms<'a>(&'a self, visitor: &mut dyn FnMut(&'a Term, bool)) {
        self.inner.query_terms(visitor);
    }
}

/// The terms of a field that match a pattern.
#[derive(Clone, Debug)]
pub(crate) struct Fitting {
    pub(crate) field: Field,
    pub(crate) glob: Glob,
    /// The equivalent tantivy query.
    pub(crate) inner: Arc<dyn IndexQuery>,
}

impl IndexQuery for Fitting {
    fn weight(&self, scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        self.inner.weight(scoring)
    }
}

/// A query that is a conjunction of ranges of raw doc values. With several ranges, that holds only
/// where no column is multi-valued.
#[derive(Clone, Debug)]
pub(crate) struct ColumnRanges {
    /// Each column with its inclusive bounds.
    pub(crate) ranges: Vec<(String, (u64, u64))>,
    /// The equivalent tantivy query.
    pub(crate) inner: Arc<dyn IndexQuery>,
}

impl IndexQuery for ColumnRanges {
    fn weight(&self, scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        self.inner.weight(scoring)
    }
}

/// Tests a raw doc value.
pub(crate) type Accepts = Arc<dyn Fn(u64) -> bool + Send + Sync>;

/// The documents with a raw doc value that a function accepts.
#[derive(Clone)]
pub(crate) struct ColumnPredicate {
    pub(crate) path: String,
    /// Inclusive bounds of the accepted values.
    pub(crate) bounds: (u64, u64),
    /// Inclusive ranges that cover the encoded longitudes of the accepted points. Empty for other
    /// values than points.
    pub(crate) longitudes: Vec<(u32, u32)>,
    pub(crate) accepts: Accepts,
    /// Tells the function from any other, if its matches may be cached.
    pub(crate) key: Option<String>,
}

impl std::fmt::Debug for ColumnPredicate {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "ColumnPredicate({})", self.path)
    }
}

impl IndexQuery for ColumnPredicate {
    fn weight(&self, scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        let Self { path, accepts, .. } = self.clone();
        let predicate = move |segment: &SegmentReader| {
            let column = segment
                .fast_fields()
                .u64_lenient(&name_in(segment.schema(), &path))?;
            let accepts = Arc::clone(&accepts);
            Ok(move |doc: u32| {
                column
                    .as_ref()
                    .is_some_and(|(column, _)| column.values_for_doc(doc).any(&*accepts))
            })
        };
        DocPredicateQuery::from(FunctionPredicate::from(predicate)).weight(scoring)
    }
}

/// A range of values in one field, with at least one bound.
#[derive(Clone, Debug)]
pub(crate) struct Between {
    pub(crate) lower: Bound<Term>,
    pub(crate) upper: Bound<Term>,
    /// The same range of doc values, which are faster to search than tantivy does it.
    column: Option<ColumnRange>,
}

impl Between {
    pub(crate) fn new(lower: Bound<Term>, upper: Bound<Term>) -> Self {
        Between {
            lower,
            upper,
            column: None,
        }
    }

    /// Lets a query that is a range of numbers run on the doc values of a shard. Any other query is
    /// returned as it is.
    pub(super) fn on_doc_values(query: Built, shard: &ShardSearcher) -> Built {
        let Some(Constant { inner, score }) = query.downcast_ref() else {
            return query;
        };
        match inner
            .downcast_ref::<Between>()
            .and_then(|between| Some((between, ColumnRange::of(shard, between)?)))
        {
            Some((between, column)) => Constant::of(
                Box::new(Between {
                    column: Some(column),
                    ..between.clone()
                }),
                *score,
            ),
            None => query,
        }
    }
}

impl IndexQuery for Between {
    fn weight(&self, scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        match &self.column {
            Some(column) => Ok(Box::new(column.clone())),
            None => RangeQuery::new(self.lower.clone(), self.upper.clone()).weight(scoring),
        }
    }
}

/// Scores the best of its matching clauses, plus `tie_breaker` times the others.
#[derive(Clone, Debug)]
pub(crate) struct DisMax {
    pub(crate) clauses: Vec<Arc<dyn IndexQuery>>,
    pub(crate) tie_breaker: Score,
    /// Whether the clauses are terms with blended frequencies, as in Lucene's `BlendedTermQuery`.
    pub(crate) is_blended: bool,
}

impl DisMax {
    pub(super) fn blended(terms: Vec<Built>, tie_breaker: Score) -> Built {
        Box::new(DisMax {
            clauses: terms.into_iter().map(Arc::from).collect(),
            tie_breaker,
            is_blended: true,
        })
    }

    pub(super) fn of(clauses: Vec<Built>, tie_breaker: Score) -> Built {
        // tantivy drops the score of a bare `AllQuery` beside other clauses.
        let counted = |clause: Built| {
            if clause.is::<tantivy::query::AllQuery>() {
                Constant::of(clause, 1.0)
            } else {
                clause
            }
        };
        Box::new(DisMax {
            clauses: clauses.into_iter().map(counted).map(Arc::from).collect(),
            tie_breaker,
            is_blended: false,
        })
    }
}

impl IndexQuery for DisMax {
    fn weight(&self, scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        let clauses = self
            .clauses
            .iter()
            .map(|clause| clause.box_clone())
            .collect();
        tantivy::query::DisjunctionMaxQuery::with_tie_breaker(clauses, self.tie_breaker)
            .weight(scoring)
    }

    fn query_terms<'a>(&'a self, visitor: &mut dyn FnMut(&'a Term, bool)) {
        self.clauses
            .iter()
            .for_each(|clause| clause.query_terms(visitor));
    }
}
