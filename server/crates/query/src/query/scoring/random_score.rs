//! `random_score`: a uniformly distributed number in [0, 1).

use super::function::{Function, FunctionBuilder};
use crate::explain::{Explainer, Explanation};
use crate::query::{QueryContext, parsing_at, text};
use crate::scripts::{Evaluate, RandomScores};
use serde_json::Value;
use tandem_common::Result;
use tandem_common::hash::java_hash;
use tandem_common::json::Node;
use tandem_index::searcher::ShardSearcher;
use tantivy::{Score, SegmentReader};

#[derive(Debug, Default)]
struct RandomScore {
    seed: Option<i32>,
    field: Option<String>,
}

pub(super) fn parse(body: &Node<'_>) -> Result<Box<dyn FunctionBuilder>> {
    let mut random = RandomScore::default();
    for field in body.fields() {
        match field? {
            (_, value) if value.is_null() => {}
            ("seed", value) => random.seed = Some(parse_seed(value)?),
            ("field", value) => random.field = Some(text(value)?),
            (key, value) => {
                return Err(parsing_at(
                    value.location,
                    format!("random_score query does not support [{key}]"),
                ));
            }
        }
    }
    Ok(Box::new(random))
}

fn parse_seed(node: &Node<'_>) -> Result<i32> {
    let invalid = |kinds: &str| {
        parsing_at(
            node.location,
            format!(
                "random_score seed must be an {kinds} or string, not '{}'",
                node.kind_name()
            ),
        )
    };
    match node.to_value()? {
        Value::String(text) => Ok(java_hash(&text)),
        Value::Number(number) => number
            .as_i64()
            .map(seed_of)
            .ok_or_else(|| invalid("int, long")),
        _ => Err(invalid("int/long")),
    }
}

fn seed_of(number: i64) -> i32 {
    i32::try_from(number).unwrap_or((number ^ (number >> 32)) as i32)
}

impl FunctionBuilder for RandomScore {
    fn build(&self, context: &QueryContext<'_>) -> Result<Box<dyn Function>> {
        let Some(seed) = self.seed else {
            return Ok(Box::new(Seeded {
                seed: seed_of(context.now_millis),
                field: None,
            }));
        };
        let field = self.field.as_deref().unwrap_or("_id");
        RandomScores::check_field(context.shard, field)?;
        Ok(Box::new(Seeded {
            seed,
            field: Some(field.to_owned()),
        }))
    }
}

#[derive(Debug)]
struct Seeded {
    seed: i32,
    field: Option<String>,
}

impl Function for Seeded {
    fn open(&self, shard: &ShardSearcher, segment: &SegmentReader) -> Result<Evaluate> {
        let mut scores = RandomScores::open(shard, segment, self.field.as_deref())?;
        let seed = self.seed;
        Ok(Box::new(move |doc, _| scores.score(doc, seed)))
    }

    fn describe(&self) -> String {
        format!(
            "random score function (seed: {}, field: {})",
            self.seed,
            self.field.as_deref().unwrap_or("null")
        )
    }

    fn explain(
        &self,
        _: Explainer<'_>,
        value: Score,
        label: &str,
        _: &Explanation,
    ) -> Result<Explanation> {
        // For this function, `_name` is shown among the other parameters.
        Ok(Explanation::new(
            value,
            format!("{}{label}", self.describe()).replace(")(_name", ", _name"),
        ))
    }
}
