//! Runs scripts on the documents of a shard.
//!
//! - *What it is*: the script engine's view of a document: `doc`, `params._source`, `_score` and
//!   term statistics.
//! - *Types to know*: [`ShardScript`], [`SegmentScript`], [`ScriptFields`].
//! - **Invariants**: a script is compiled once per search, and a field is looked up once per
//!   segment. Doc values are sorted.
//! - *How it fails*: with a `script_exception`.
//! - *How it is tested*: the scenario `search/document_scripts.yaml`, and the generated comparison.

mod derived;
mod doc_values;
mod document;
mod fields;
mod knn;
mod random;
mod score;
mod terms;
pub(crate) mod trial;

pub(crate) use derived::{Derived, without_values};
pub(crate) use fields::FieldScripts;
pub use fields::ScriptFields;
pub(crate) use random::RandomScores;
pub(crate) use score::{Evaluate, EvaluateBatch, ScoreScript, one_by_one};

use super::query::QueryContext;
use document::SegmentDocument;
use tandem_common::Result;
use tandem_index::searcher::ShardSearcher;
use tandem_script::{Compiled, Number, Runner, Script, ScriptContext, Value};
use tantivy::{DocId, Score, SegmentReader};

/// A compiled script for one shard.
#[derive(Clone, Debug)]
pub(crate) struct ShardScript {
    compiled: Compiled,
    shard: ShardSearcher,
}

impl ShardScript {
    pub(crate) fn compile(
        context: &QueryContext<'_>,
        script: &Script,
        kind: &'static ScriptContext,
    ) -> Result<Self> {
        Ok(ShardScript {
            compiled: script.compile(kind, &context.resolved.scripts)?,
            shard: context.shard.clone(),
        })
    }

    pub(crate) fn uses_score(&self) -> bool {
        self.compiled.uses_score()
    }

    pub(crate) fn open(&self, segment: &SegmentReader) -> SegmentScript {
        SegmentScript {
            runner: self.compiled.runner(),
            document: SegmentDocument::new(&self.shard, segment),
        }
    }
}

/// A script for the documents of one segment, in any order.
pub(crate) struct SegmentScript {
    pub(crate) runner: Runner,
    document: SegmentDocument,
}

impl SegmentScript {
    pub(crate) fn run(&mut self, doc: DocId, score: Score) -> Result<Value> {
        if self.document.hides(doc) {
            Ok(Value::Null)
        } else {
            self.runner.run(self.document.at(doc, score))
        }
    }

    pub(crate) fn number(&mut self, doc: DocId, score: Score) -> Result<f64> {
        if self.document.hides(doc) {
            Ok(0.0)
        } else {
            self.runner.run_number(self.document.at(doc, score))
        }
    }

    /// Yields [`Self::number`] of each document.
    pub(crate) fn numbers(
        &mut self,
        batch: &[(DocId, Score)],
    ) -> impl Iterator<Item = Result<f64>> {
        batch.clone_into(&mut self.document.batch);
        let has_hidden = batch.iter().any(|(doc, _)| self.document.hides(*doc));
        let known = if has_hidden {
            vec![None; batch.len()]
        } else {
            self.runner.run_batch(&mut self.document, batch.len())
        };
        known.into_iter().zip(batch).map(|(known, (doc, score))| {
            known
                .and_then(Number::as_f64)
                .map_or_else(|| self.number(*doc, *score), Ok)
        })
    }

    pub(crate) fn test(&mut self, doc: DocId) -> Result<bool> {
        if self.document.hides(doc) {
            Ok(false)
        } else {
            self.runner.run_bool(self.document.at(doc, 0.0))
        }
    }
}
