//! The catalogue of the functions of `function_score`.

use super::decay::{self, Shape};
use crate::explain::{Explainer, Explanation};
use crate::query::QueryContext;
use crate::scripts::Evaluate;
use std::any::Any;
use std::fmt::Debug;
use std::ops::Range;
use tandem_common::json::Node;
use tandem_common::{Error, Result};
use tandem_index::columns::NumberColumn;
use tandem_index::searcher::ShardSearcher;
use tantivy::{Score, SegmentReader};

/// A parsed function.
pub(super) trait FunctionBuilder: Any + Debug + Send + Sync {
    fn build(&self, context: &QueryContext<'_>) -> Result<Box<dyn Function>>;
}

/// Returns an upper bound on the values of a function in some blocks of a segment, or `None` if it
/// may fail there.
pub(super) type MaxValues = Box<dyn Fn(Range<usize>) -> Option<f64>>;

/// Returns the lowest and the highest raw doc value in some blocks, if there is any, and whether
/// each of their documents has one.
pub(super) fn value_range(
    column: Option<&NumberColumn>,
    blocks: Range<usize>,
) -> (Option<(u64, u64)>, bool) {
    let Some(column) = column else {
        return (None, false);
    };
    let mut bounds = blocks.map(|block| column.document_bounds(block));
    let ends = bounds
        .clone()
        .filter_map(|(ends, _)| ends)
        .reduce(|all, one| (all.0.min(one.0), all.1.max(one.1)));
    (ends, bounds.all(|(_, all_present)| all_present))
}

/// A function for one shard.
pub(super) trait Function: Debug + Send + Sync {
    /// Whether it uses the score of the query.
    fn needs_score(&self) -> bool {
        false
    }

    fn open(&self, shard: &ShardSearcher, segment: &SegmentReader) -> Result<Evaluate>;

    /// Returns `None` if its values cannot be bounded.
    fn max_values(
        &self,
        _shard: &ShardSearcher,
        _segment: &SegmentReader,
    ) -> Result<Option<MaxValues>> {
        Ok(None)
    }

    fn describe(&self) -> String;

    /// Explains its `value` for a document. `label` shows its `_name`, and `query` explains the
    /// score of the query.
    fn explain(
        &self,
        at: Explainer<'_>,
        value: Score,
        label: &str,
        query: &Explanation,
    ) -> Result<Explanation>;
}

pub(super) fn parse(name: &str, body: &Node<'_>) -> Result<Box<dyn FunctionBuilder>> {
    match name {
        "exp" => decay::parse(Shape::Exp, body),
        "field_value_factor" => super::field_value_factor::parse(body),
        "gauss" => decay::parse(Shape::Gauss, body),
        "linear" => decay::parse(Shape::Linear, body),
        "random_score" => super::random_score::parse(body),
        "script_score" => super::script_score::parse_function(body),
        _ => {
            let (line, column) = body.location;
            Err(Error::Parsing {
                // OpenSearch reports an unknown query, and names the function only in the cause.
                reason: "unknown query [function_score] did you mean any of [random_score, script_score]?".to_owned(),
                position: Some(body.location),
                cause: Some(Box::new(Error::NamedObjectNotFound { reason: format!("[{line}:{column}] unknown field [{name}]") })),
            })
        }
    }
}
