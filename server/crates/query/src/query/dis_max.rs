//! `dis_max`: the best of several scores, and a share of the others.

use super::to_json::{float, object};
use super::transparent::DisMax;
use super::{Built, Common, Query, QueryBuilder, QueryContext, number, parsing_at, unsupported};
use serde_json::{Value, json};
use tandem_common::json::{Node, NodeValue};
use tandem_common::{Error, Result};

#[derive(Clone, Debug)]
pub(super) struct DisMaxQuery {
    pub(super) queries: Vec<Query>,
    pub(super) tie_breaker: f32,
}

pub(super) fn parse(body: &Node<'_>, depth: usize) -> Result<Query> {
    let mut common = Common::new();
    let mut query = DisMaxQuery {
        queries: Vec::new(),
        tie_breaker: 0.0,
    };
    for field in body.fields() {
        let (key, value) = field?;
        match (key, &value.value) {
            ("queries", NodeValue::Array(items)) if items.is_empty() => {
                return Err(parsing_at(
                    value.close,
                    "[_na] query malformed, must start with start_object",
                ));
            }
            ("queries", NodeValue::Array(_)) => {
                for item in value.items() {
                    query.queries.push(Query::parse_at(item?, depth + 1)?);
                }
            }
            ("queries", NodeValue::Object(_)) => {
                query.queries.push(Query::parse_at(value, depth + 1)?)
            }
            ("tie_breaker", _) => query.tie_breaker = number(value)? as f32,
            _ if common.take(key, value)? => {}
            _ => return Err(unsupported("dis_max", key, value)),
        }
    }
    if query.queries.is_empty() {
        return Err(parsing_at(
            body.close,
            "[dis_max] requires 'queries' field with at least one clause",
        ));
    }
    common.query("dis_max", query)
}

impl QueryBuilder for DisMaxQuery {
    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        let built = self
            .queries
            .iter()
            .map(|query| query.build(context))
            .collect::<Result<Vec<_>>>()?;
        check_tie_breaker(self.tie_breaker)?;
        Ok(DisMax::of(built, self.tie_breaker))
    }

    fn children(&self) -> Vec<&Query> {
        self.queries.iter().collect()
    }

    fn to_json(&self, boost: f32) -> Value {
        // OpenSearch adds the inner queries after it sets the boost, so the list is still empty.
        object(
            [
                ("tie_breaker", Some(float(self.tie_breaker))),
                ("queries", Some(json!([]))),
            ],
            boost,
        )
    }
}

pub(super) fn check_tie_breaker(tie_breaker: f32) -> Result<()> {
    if (0.0..=1.0).contains(&tie_breaker) {
        Ok(())
    } else {
        Err(Error::illegal_argument(
            "tieBreakerMultiplier must be in [0, 1]",
        ))
    }
}
