//! `script_score`, as a query and as a function of `function_score`.

use super::function::{Function, FunctionBuilder};
use super::{Formula, FormulaQuery, label, required};
use crate::explain::{Explainer, Explanation, describe, java_float};
use crate::query::{
    Built, Common, Query, QueryBuilder, QueryContext, failed_at, failed_clause, failed_field,
    number, parsing_at, unknown_field, wrong_kind,
};
use crate::scripts::{Evaluate, EvaluateBatch, ScoreScript};
use std::sync::Arc;
use tandem_common::json::{Node, java_double};
use tandem_common::{Error, Result};
use tandem_index::searcher::ShardSearcher;
use tandem_script::Script;
use tantivy::query::Scorer;
use tantivy::{DocId, Score, SegmentReader};

const NAME: &str = "script_score";

#[derive(Debug)]
struct ScriptScoreQuery {
    query: Query,
    script: Script,
    min_score: Option<Score>,
}

pub(in crate::query) fn parse(body: &Node<'_>, depth: usize) -> Result<Query> {
    let mut common = Common::new();
    let mut query = None;
    let mut script = None;
    let mut min_score = None;
    for field in body.fields() {
        let (key, value) = field?;
        match key {
            "query" | "script" if !value.is_object() => return Err(wrong_kind(NAME, key, value)),
            "query" => {
                query = Some(
                    Query::parse_at(value, depth + 1)
                        .map_err(|cause| failed_clause(NAME, key, value, cause))?,
                )
            }
            "script" => {
                script = Some(
                    Script::parse(value)
                        .map_err(|cause| failed_at(NAME, key, value.close, cause))?,
                )
            }
            "min_score" => {
                min_score = Some(
                    number(value).map_err(|cause| failed_field(NAME, key, value, cause))? as Score,
                )
            }
            _ if common.take_strictly(NAME, key, value)? => {}
            _ => {
                return Err(unknown_field(
                    NAME,
                    key,
                    value,
                    &["query", "script", "min_score", "boost", "_name"],
                ));
            }
        }
    }
    let (query, script) = query
        .zip(script)
        .ok_or_else(|| required(body, &["query", "script"]))?;
    common.query(
        NAME,
        ScriptScoreQuery {
            query,
            script,
            min_score,
        },
    )
}

impl QueryBuilder for ScriptScoreQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        context.check_expensive("[script score] queries cannot be executed when 'search.allow_expensive_queries' is set to false.")?;
        let formula = Scripted {
            script: ScoreScript::compile(context, &self.script)?,
            label: label(self.query.name()),
        };
        Ok(FormulaQuery::of(
            context,
            self.query.build(context)?,
            Vec::new(),
            Arc::new(formula),
            self.min_score,
        ))
    }

    fn children(&self) -> Vec<&Query> {
        vec![&self.query]
    }

    fn scripts(&self) -> Vec<&Script> {
        vec![&self.script]
    }
}

#[derive(Debug)]
struct Scripted {
    script: ScoreScript,
    label: String,
}

#[inline]
fn valid_score(doc: DocId, result: f64) -> Result<f64> {
    match result as Score {
        // An infinite score could not be sent as JSON.
        score if score >= 0.0 => Ok(score.min(Score::MAX).into()),
        score => Err(Error::illegal_argument(format!(
            "script_score script returned an invalid score [{}] for doc [{doc}]. Must be a non-negative score!",
            java_float(score)
        ))),
    }
}

impl Formula for Scripted {
    fn needs_score(&self) -> bool {
        self.script.uses_score()
    }

    fn open(&self, segment: &SegmentReader, _: Vec<Box<dyn Scorer>>) -> Result<Evaluate> {
        let mut evaluate = self.script.evaluator(segment)?;
        Ok(Box::new(move |doc, score| {
            valid_score(doc, evaluate(doc, score)?)
        }))
    }

    fn open_batches(
        &self,
        segment: &SegmentReader,
        _: Vec<Box<dyn Scorer>>,
    ) -> Result<EvaluateBatch> {
        let mut evaluate = self.script.batch_evaluator(segment)?;
        Ok(Box::new(move |batch, results| {
            // An invalid score before the document that has failed is the first error.
            let outcome = evaluate(batch, results);
            for (result, (doc, _)) in results.iter_mut().zip(batch) {
                *result = valid_score(*doc, *result)?;
            }
            outcome
        }))
    }

    fn describe(&self, query: &FormulaQuery, shard: &ShardSearcher) -> String {
        format!(
            "script_score ({}{}, script: {{{}}}",
            describe(shard, &*query.inner),
            self.label,
            self.script.script
        )
    }

    fn explain(
        &self,
        _: &FormulaQuery,
        at: Explainer<'_>,
        inner: Explanation,
    ) -> Result<Explanation> {
        let score = self.open(at.segment, Vec::new())?(at.doc, inner.value())? as Score;
        let description = self.script.own_description(at, inner.value())?;
        let inner = self.needs_score().then_some(inner);
        let own = match description {
            Some(description) => Explanation::new(score, description).with(inner),
            None => self.script.explain_result(score, &self.label, inner),
        };
        if at.boost == 1.0 {
            return Ok(own);
        }
        Ok(
            Explanation::new(score * at.boost, "Boosted score, product of:")
                .with([Explanation::new(at.boost, "boost"), own]),
        )
    }
}

pub(super) fn parse_function(body: &Node<'_>) -> Result<Box<dyn FunctionBuilder>> {
    let mut script = None;
    for field in body.fields() {
        match field? {
            ("script", value) => script = Some(Script::parse(value)?),
            (key, value) => {
                return Err(parsing_at(
                    value.location,
                    format!("script_score query does not support [{key}]"),
                ));
            }
        }
    }
    Ok(Box::new(script.ok_or_else(|| {
        parsing_at(body.close, "script_score requires 'script' field")
    })?))
}

impl FunctionBuilder for Script {
    fn build(&self, context: &QueryContext<'_>) -> Result<Box<dyn Function>> {
        let failed = |cause| {
            context.query_shard(
                "script_score: the script could not be loaded".to_owned(),
                Some(Box::new(cause)),
            )
        };
        Ok(Box::new(
            ScoreScript::compile(context, self).map_err(failed)?,
        ))
    }
}

impl Function for ScoreScript {
    fn needs_score(&self) -> bool {
        self.uses_score()
    }

    fn open(&self, _: &ShardSearcher, segment: &SegmentReader) -> Result<Evaluate> {
        let mut evaluate = self.evaluator(segment)?;
        Ok(Box::new(move |doc, score| match evaluate(doc, score)? {
            value if value < 0.0 => Err(Error::illegal_argument(format!(
                "script score function must not produce negative scores, but got: [{}]",
                java_double(value)
            ))),
            value => Ok(value),
        }))
    }

    fn describe(&self) -> String {
        format!("script{}", self.script)
    }

    fn explain(
        &self,
        _: Explainer<'_>,
        value: Score,
        label: &str,
        query: &Explanation,
    ) -> Result<Explanation> {
        Ok(self.explain_result(value, label, Some(query.repeated())))
    }
}
