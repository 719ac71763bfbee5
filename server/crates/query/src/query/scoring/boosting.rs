//! `boosting`: the matches of one query, demoted where another matches too.

use super::{Formula, FormulaBounds, FormulaQuery, LinearBound};
use crate::explain::{Explainer, Explanation, describe, java_float, reaches};
use crate::query::{
    Built, Common, Query, QueryBuilder, QueryContext, number, parsing_at, unsupported,
};
use crate::scripts::Evaluate;
use std::sync::Arc;
use tandem_common::Result;
use tandem_common::json::Node;
use tandem_index::searcher::ShardSearcher;
use tantivy::query::Scorer;
use tantivy::{Score, SegmentReader};

#[derive(Debug)]
struct BoostingQuery {
    positive: Query,
    negative: Query,
    negative_boost: Score,
}

pub(in crate::query) fn parse(body: &Node<'_>, depth: usize) -> Result<Query> {
    let mut common = Common::new();
    let mut positive = None;
    let mut negative = None;
    let mut negative_boost = None;
    for field in body.fields() {
        let (key, value) = field?;
        match (key, value.is_object()) {
            ("positive", true) => positive = Some(Query::parse_at(value, depth + 1)?),
            ("negative", true) => negative = Some(Query::parse_at(value, depth + 1)?),
            ("negative_boost", false) => {
                negative_boost = Some(number(value)? as Score).filter(|boost| *boost >= 0.0)
            }
            (_, false) if common.take(key, value)? => {}
            _ => return Err(unsupported("boosting", key, value)),
        }
    }
    let requires =
        |what: &str| parsing_at(body.close, format!("[boosting] query requires {what}'"));
    common.query(
        "boosting",
        BoostingQuery {
            positive: positive.ok_or_else(|| requires("'positive' query to be set"))?,
            negative: negative.ok_or_else(|| requires("'negative' query to be set"))?,
            negative_boost: negative_boost
                .ok_or_else(|| requires("'negative_boost' to be set to be a positive value"))?,
        },
    )
}

impl QueryBuilder for BoostingQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let positive = self.positive.build(context)?;
        let negative = self.negative.build(context)?;
        Ok(FormulaQuery::of(
            context,
            positive,
            vec![negative],
            Arc::new(Demotion(self.negative_boost)),
            None,
        ))
    }

    fn children(&self) -> Vec<&Query> {
        vec![&self.positive, &self.negative]
    }
}

/// The score factor for documents that match the negative query, which is the formula's only
/// filter.
#[derive(Debug)]
struct Demotion(Score);

impl Formula for Demotion {
    fn needs_score(&self) -> bool {
        true
    }

    fn open(&self, _: &SegmentReader, mut filters: Vec<Box<dyn Scorer>>) -> Result<Evaluate> {
        let factor = self.0;
        Ok(Box::new(move |doc, score| {
            Ok(f64::from(if reaches(&mut filters[0], doc) {
                score * factor
            } else {
                score
            }))
        }))
    }

    fn bounds(&self, _: &SegmentReader) -> Result<Option<FormulaBounds>> {
        let slope = f64::from(self.0.max(1.0));
        Ok(Some(Box::new(move |_| {
            slope
                .is_finite()
                .then_some(LinearBound { slope, offset: 0.0 })
        })))
    }

    fn describe(&self, query: &FormulaQuery, shard: &ShardSearcher) -> String {
        let positive = describe(shard, &*query.inner);
        let negative = describe(shard, &*query.filters[0]);
        format!(
            "FunctionScoreQuery({positive}, scored by boost(queryboost(score({negative}))^{}))",
            java_float(self.0)
        )
    }

    fn explain(
        &self,
        query: &FormulaQuery,
        at: Explainer<'_>,
        mut inner: Explanation,
    ) -> Result<Explanation> {
        if query.filter_matches(0, at)? {
            let factor = Explanation::new(
                self.0,
                format!(
                    "Matched boosting query score({})",
                    describe(at.shard, &*query.filters[0])
                ),
            );
            inner = Explanation::new(inner.value() * self.0, "product of:").with([inner, factor]);
        }
        let boost = (at.boost != 1.0).then(|| Explanation::new(at.boost, "boost"));
        let description = format!(
            "weight({}), {} of:",
            self.describe(query, at.shard),
            if boost.is_some() { "product" } else { "result" }
        );
        Ok(Explanation::new(inner.value() * at.boost, description)
            .with(boost)
            .with([inner]))
    }
}
