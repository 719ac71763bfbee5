//! `explain`: how the query and the rescorers arrive at the score of a hit.

use super::Selector;
use crate::TopDoc;
use crate::explain::{Explanation, explain};
use crate::query::{Built, Query, QueryContext};
use crate::query_phase::{Windows, build_boosted, subsearches};
use crate::source::Rescorer;
use serde_json::value::RawValue;
use std::cell::Cell;
use tandem_common::{Error, Result};

/// The limit on the clauses times the hits of one fetch. Each clause is looked up anew for each
/// hit.
const EXPLAINED_CLAUSES_MAX: usize = 250_000;

pub(super) struct Explanations<'s> {
    queries: Queries<'s>,
    clauses: usize,
    hits: usize,
}

enum Queries<'s> {
    Query {
        query: Built,
        rescorers: Vec<(&'s Rescorer, Built)>,
    },
    /// The subqueries of a hybrid query.
    Hybrid(Vec<Built>),
}

impl<'s> Explanations<'s> {
    pub(super) fn new(context: &QueryContext<'_>, selector: Selector<'s>) -> Result<Self> {
        let clauses = Cell::new(0);
        let build = |query: Option<&Query>, boost: Option<f32>| {
            let context = context.separate(context.scope);
            build_boosted(&context, query, boost)
                .inspect(|_| clauses.set(clauses.get() + context.clause_count()))
        };
        let queries = Queries::new(selector, build)?;
        Ok(Explanations {
            queries,
            clauses: clauses.get(),
            hits: 0,
        })
    }

    /// Counts hits that are about to be explained.
    pub(super) fn admit(&mut self, more: usize) -> Result<()> {
        self.hits += more;
        let hits = self.hits;
        let clauses = self.clauses;
        if hits.saturating_mul(clauses) <= EXPLAINED_CLAUSES_MAX {
            return Ok(());
        }
        Err(Error::illegal_argument(format!(
            "Too much to explain: [{clauses}] clauses on [{hits}] hits. Their product may be at most [{EXPLAINED_CLAUSES_MAX}] on a shard; \
             ask for fewer hits."
        )))
    }

    /// Returns the `_explanation` of a hit.
    pub(super) fn of(
        &self,
        context: &QueryContext<'_>,
        top_doc: &TopDoc,
        windows: &Windows,
    ) -> Result<Box<RawValue>> {
        let mut explanation = self.queries.explain(context, top_doc, windows)?;
        // The search may have summed the term scores in another order. Only a difference small
        // enough to come from rounding is corrected.
        if let Some(score) = top_doc
            .score
            .filter(|score| (score - explanation.value()).abs() <= score.abs() * 8.0 * f32::EPSILON)
        {
            explanation.set_value(score);
        }
        explanation.to_json()
    }
}

impl<'s> Queries<'s> {
    fn new(
        selector: Selector<'s>,
        build: impl Fn(Option<&Query>, Option<f32>) -> Result<Built>,
    ) -> Result<Self> {
        let Some(search) = selector.search else {
            return Ok(Self::Query {
                query: build(selector.query, None)?,
                rescorers: Vec::new(),
            });
        };
        let subsearches = subsearches(search)?;
        if !subsearches.is_empty() {
            return subsearches
                .iter()
                .map(|part| build(part.query.as_ref(), part.index_boost))
                .collect::<Result<_>>()
                .map(Self::Hybrid);
        }
        let rescorers = search
            .rescore
            .iter()
            .map(|rescorer| Ok((rescorer, build(Some(&rescorer.query), None)?)))
            .collect::<Result<_>>()?;
        Ok(Self::Query {
            query: build(search.query.as_ref(), search.index_boost)?,
            rescorers,
        })
    }

    fn explain(
        &self,
        context: &QueryContext<'_>,
        top_doc: &TopDoc,
        windows: &Windows,
    ) -> Result<Explanation> {
        let explain = |query: &Built| explain(context, &**query, top_doc.segment, top_doc.doc);
        match self {
            Self::Query { query, rescorers } => rescorers.iter().zip(windows).try_fold(
                explain(query)?,
                |first, ((rescorer, query), window)| {
                    let second = window
                        .contains(&top_doc.address())
                        .then(|| explain(query))
                        .transpose()?;
                    Ok(rescored(
                        rescorer,
                        first,
                        second.filter(|second| second.matched),
                    ))
                },
            ),
            Self::Hybrid(subqueries) => {
                let parts = subqueries.iter().map(explain).collect::<Result<Vec<_>>>()?;
                let combined = Explanation::new(
                    top_doc.score.unwrap_or(0.0),
                    "combination of the normalized scores of:",
                );
                Ok(combined.with(parts.into_iter().filter(|part| part.matched)))
            }
        }
    }
}

fn rescored(rescorer: &Rescorer, first: Explanation, second: Option<Explanation>) -> Explanation {
    let weighted = |inner: Explanation, weight: f32, name: &str| {
        Explanation::new(inner.value() * weight, "product of:")
            .with([inner, Explanation::new(weight, name)])
    };
    let score = rescorer.combine(first.value(), second.as_ref().map(Explanation::value));
    let first = weighted(first, rescorer.query_weight, "primaryWeight");
    let Some(second) = second else { return first };
    Explanation::new(score, rescorer.description()).with([
        first,
        weighted(second, rescorer.rescore_query_weight, "secondaryWeight"),
    ])
}
