//! `script`: the documents for which a script returns true.

use super::{Formula, FormulaQuery};
use crate::explain::{Explainer, Explanation};
use crate::query::{
    Built, Common, Query, QueryBuilder, QueryContext, constant, everything, parsing_at, unsupported,
};
use crate::scripts::{Evaluate, ShardScript};
use std::sync::Arc;
use tandem_common::Result;
use tandem_common::json::Node;
use tandem_index::searcher::ShardSearcher;
use tandem_script::{Script, contexts};
use tantivy::query::Scorer;
use tantivy::{Score, SegmentReader};

#[derive(Debug)]
struct ScriptQuery(Script);

pub(in crate::query) fn parse(body: &Node<'_>, _depth: usize) -> Result<Query> {
    let mut common = Common::new();
    let mut script = None;
    for field in body.fields() {
        match field? {
            (_, value) if value.is_array() => {
                let reason = "[script] query does not support an array of scripts. Use a bool query with a clause per script instead.";
                return Err(parsing_at(value.location, reason));
            }
            ("script", value) => script = Some(Script::parse(value)?),
            (key, value) if !value.is_object() && common.take(key, value)? => {}
            (key, value) => return Err(unsupported("script", key, value)),
        }
    }
    common.query(
        "script",
        ScriptQuery(script.ok_or_else(|| {
            parsing_at(body.close, "script must be provided with a [script] filter")
        })?),
    )
}

impl QueryBuilder for ScriptQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        context.check_expensive("[script] queries cannot be executed when 'search.allow_expensive_queries' is set to false.")?;
        context.count_leaves(1)?;
        let test = Test {
            compiled: ShardScript::compile(context, &self.0, &contexts::FILTER)?,
            script: self.0.clone(),
        };
        Ok(constant(FormulaQuery::of(
            context,
            everything(),
            Vec::new(),
            Arc::new(test),
            Some(1.0),
        )))
    }

    fn scripts(&self) -> Vec<&Script> {
        vec![&self.0]
    }
}

/// A formula that yields 1 if the script returns true, and 0 otherwise.
#[derive(Debug)]
struct Test {
    script: Script,
    compiled: ShardScript,
}

impl Formula for Test {
    fn needs_score(&self) -> bool {
        false
    }

    fn open(&self, segment: &SegmentReader, _: Vec<Box<dyn Scorer>>) -> Result<Evaluate> {
        let mut script = self.compiled.open(segment);
        Ok(Box::new(move |doc, _| script.test(doc).map(f64::from)))
    }

    fn describe(&self, _: &FormulaQuery, _: &ShardSearcher) -> String {
        format!("ScriptQuery({})", self.script)
    }

    fn explain(
        &self,
        query: &FormulaQuery,
        at: Explainer<'_>,
        _: Explanation,
    ) -> Result<Explanation> {
        Ok(Explanation::new(
            Score::from(self.compiled.open(at.segment).test(at.doc)?),
            self.describe(query, at.shard),
        ))
    }
}
