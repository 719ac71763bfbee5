//! Scripts that compute a score.

use super::ShardScript;
use super::knn::KnnScore;
use crate::explain::{Explainer, Explanation};
use crate::query::QueryContext;
use tandem_common::Result;
use tandem_script::{Script, contexts};
use tantivy::{DocId, Score, SegmentReader};

/// Computes a number from a document of one segment and its score.
pub(crate) type Evaluate = Box<dyn FnMut(DocId, Score) -> Result<f64> + Send>;

/// As [`Evaluate`], for many documents in ascending order. It fills an empty list with their
/// results, up to the first error.
pub(crate) type EvaluateBatch = Box<dyn FnMut(&[(DocId, Score)], &mut Vec<f64>) -> Result<()>>;

pub(crate) fn one_by_one(mut evaluate: Evaluate) -> EvaluateBatch {
    Box::new(move |batch, results| {
        batch
            .iter()
            .try_for_each(|(doc, score)| evaluate(*doc, *score).map(|result| results.push(result)))
    })
}

#[derive(Debug)]
pub(crate) struct ScoreScript {
    pub(crate) script: Script,
    language: Language,
}

#[derive(Debug)]
enum Language {
    Compiled(ShardScript),
    Knn(KnnScore),
}

impl ScoreScript {
    pub(crate) fn compile(context: &QueryContext<'_>, script: &Script) -> Result<Self> {
        let resolved = script.resolve(&context.resolved.scripts)?;
        let language = match resolved.lang() {
            "knn" => Language::Knn(KnnScore::new(context.shard, &resolved)?),
            _ => Language::Compiled(ShardScript::compile(context, script, &contexts::SCORE)?),
        };
        Ok(ScoreScript {
            script: script.clone(),
            language,
        })
    }

    pub(crate) fn uses_score(&self) -> bool {
        matches!(&self.language, Language::Compiled(script) if script.uses_score())
    }

    pub(crate) fn evaluator(&self, segment: &SegmentReader) -> Result<Evaluate> {
        match &self.language {
            Language::Knn(knn) => knn.open(segment),
            Language::Compiled(script) => {
                let mut script = script.open(segment);
                Ok(Box::new(move |doc, score| script.number(doc, score)))
            }
        }
    }

    pub(crate) fn batch_evaluator(&self, segment: &SegmentReader) -> Result<EvaluateBatch> {
        let Language::Compiled(script) = &self.language else {
            return self.evaluator(segment).map(one_by_one);
        };
        let mut script = script.open(segment);
        Ok(Box::new(move |batch, results| {
            script
                .numbers(batch)
                .try_for_each(|result| result.map(|result| results.push(result)))
        }))
    }

    /// Returns the description that the script sets through its variable `explanation`, if it does.
    pub(crate) fn own_description(
        &self,
        at: Explainer<'_>,
        score: Score,
    ) -> Result<Option<String>> {
        let Language::Compiled(script) = &self.language else {
            return Ok(None);
        };
        let mut script = script.open(at.segment);
        script.document.is_explaining = true;
        script.number(at.doc, score)?;
        Ok(script.document.description)
    }

    /// Explains the script's result. `query` explains `_score`, and `label` shows the `_name`.
    pub(crate) fn explain_result(
        &self,
        result: Score,
        label: &str,
        query: Option<Explanation>,
    ) -> Explanation {
        Explanation::new(
            result,
            format!(
                "script score function{label}, computed with script:\"{}\"",
                self.script
            ),
        )
        .with(query.map(|query| Explanation::new(query.value(), "_score: ").with([query])))
    }
}
