//! Pipeline aggregations, which run on the results of other aggregations in the final reduce.

mod bucket_script;
mod bucket_sort;
mod moving_avg;
mod moving_fn;
mod parents;
mod siblings;

pub(super) use bucket_script::BucketScript;
pub(super) use bucket_sort::BucketSort;
pub(super) use moving_avg::MovingAverage;
pub(super) use moving_fn::MovingFunction;
pub(super) use parents::{CumulativeSum, Derivative, SerialDifference};
pub(super) use siblings::BucketMetrics;

use super::answer::{AggregationResult, Body, BucketList, Found, Metric, Row};
use super::tree::{Entry, PipelineEntry, Reducing, Tree};
use crate::query::parsing_at;
use serde_json::Value;
use std::collections::HashSet;
use std::fmt::Debug;
use tandem_common::json::{NodeValue, Params, text_of};
use tandem_common::{Error, Result, budget};
use tandem_script::DecimalFormat;

/// One kind of pipeline aggregation with its parameters.
pub(crate) trait Pipeline: Debug + Send + Sync {
    /// Returns the bucket paths that this aggregation reads.
    fn paths(&self) -> Vec<&str>;

    /// Validates the parent aggregation, and the paths against the siblings in `beside`. Returns
    /// the error message, if any.
    fn check(&self, name: &str, parent: Option<&Entry>, beside: &Tree) -> Option<String>;

    /// Computes the result of a sibling pipeline aggregation. Parent pipeline aggregations return
    /// `None`.
    ///
    /// # Errors
    /// A path does not resolve to a single number.
    fn beside(&self, _name: &str, _answers: &[AggregationResult]) -> Result<Option<Body>> {
        Ok(None)
    }

    /// Applies a parent pipeline aggregation to its parent's buckets.
    ///
    /// # Errors
    /// A path does not resolve to a single number.
    fn within(
        &self,
        _name: &str,
        _meta: Option<&Value>,
        _buckets: &mut BucketList,
        _reducing: &Reducing,
    ) -> Result<()> {
        Ok(())
    }
}

/// `gap_policy`: how to treat a bucket without a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum GapPolicy {
    Skip,
    InsertZeros,
}

impl GapPolicy {
    /// # Errors
    /// An unknown policy.
    pub(super) fn read(params: &Params<'_>) -> Result<Self> {
        match params.constant("gap_policy")?.as_deref() {
            None | Some("skip") => Ok(GapPolicy::Skip),
            Some("insert_zeros") => Ok(GapPolicy::InsertZeros),
            Some(other) => Err(Error::parsing(format!(
                "Invalid gap policy: [{other}], accepted values: [insert_zeros, skip]"
            ))),
        }
    }

    /// Returns the value at `path` in a bucket, or `None` if the bucket has no such aggregation. A
    /// gap is NaN with `skip` and 0 with `insert_zeros`.
    ///
    /// # Errors
    /// A path does not resolve to a single number.
    pub(super) fn number(self, row: &Row, path: &str) -> Result<Option<f64>> {
        let number = match row.number(path) {
            Found::Number(number) => number,
            Found::Several(name) => {
                let reason = format!(
                    "buckets_path must reference either a number value or a single value numeric metric aggregation, but [{name}] contains multiple values. Please specify which to use."
                );
                return Err(Error::AggregationExecution {
                    reason,
                    cause: None,
                });
            }
            Found::Nothing => return Ok(None),
        };
        if number.is_finite() && (row.doc_count > 0 || path == "_count") {
            return Ok(Some(number));
        }
        Ok(Some(if self == GapPolicy::Skip {
            f64::NAN
        } else {
            0.0
        }))
    }
}

/// Parses `buckets_path`: a string, or the first element of an array.
///
/// # Errors
/// The path is missing or is not a string.
pub(super) fn buckets_path(name: &str, params: &Params<'_>) -> Result<String> {
    let paths = params.list("buckets_path")?.unwrap_or_default();
    let missing = || {
        parsing_at(
            params.close(),
            format!("Missing required field [buckets_path] for aggregation [{name}]"),
        )
    };
    let path = paths.first().ok_or_else(missing)?;
    if !matches!(path.value, NodeValue::Text(_)) {
        return Err(parsing_at(
            path.location,
            format!(
                "Unexpected token {} [buckets_path] in [{name}]",
                path.kind_name()
            ),
        ));
    }
    text_of(path)
}

/// Returns an error message unless `path` starts with an aggregation in `beside` or a special name
/// such as `_count`.
pub(super) fn lacking(path: &str, beside: &Tree) -> Option<String> {
    let first = path.split(['>', '[']).next().unwrap_or_default();
    let is_there = first.starts_with('_')
        || beside.has(first)
        || first
            .match_indices('.')
            .any(|(at, _)| beside.has(&first[..at]));
    (!is_there).then(|| format!("No aggregation found for path [{path}]"))
}

/// Returns an error message unless the parent is a histogram with `min_doc_count: 0`.
pub(super) fn not_in_histogram(kind: &str, name: &str, parent: Option<&Entry>) -> Option<String> {
    let needs = format!(
        "{kind} aggregation [{name}] must have a histogram, date_histogram or auto_date_histogram as parent"
    );
    let Some(parent) = parent else {
        return Some(format!("{needs} but doesn't have a parent"));
    };
    match parent.aggregation.histogram_min_doc_count() {
        None => Some(needs),
        Some(0) => None,
        Some(_) => Some(format!(
            "parent histogram of {kind} aggregation [{name}] must have min_doc_count of 0"
        )),
    }
}

/// Parses the `format` of a pipeline aggregation.
///
/// # Errors
/// An invalid pattern.
pub(super) fn format(params: &Params<'_>) -> Result<Option<DecimalFormat>> {
    params
        .text("format")?
        .map(|pattern| DecimalFormat::new(&pattern))
        .transpose()
}

/// Builds the single-value result of a pipeline aggregation.
pub(super) fn simple(typed: &'static str, value: f64, format: Option<&DecimalFormat>) -> Metric {
    let text = if value.is_finite() {
        format.map(|format| format.print(value))
    } else {
        None
    };
    let metric = Metric::single(typed, value.is_finite().then_some(value), text);
    Metric {
        numbers: vec![("value".into(), value)],
        ..metric
    }
}

/// Sorts pipeline aggregations so that each comes after those it depends on.
///
/// # Errors
/// A dependency cycle.
pub(super) fn in_order(
    mut left: Vec<PipelineEntry>,
    aggregations: &[&str],
) -> Result<Vec<PipelineEntry>> {
    let mut ordered: Vec<PipelineEntry> = Vec::with_capacity(left.len());
    let aggregations: HashSet<&str> = aggregations.iter().copied().collect();
    let mut awaited: HashSet<String> = left.iter().map(|entry| entry.name.clone()).collect();
    while !left.is_empty() {
        let is_ready = |entry: &PipelineEntry| {
            budget::tick();
            let firsts = entry.pipeline.paths().into_iter().map(first_name);
            firsts
                .into_iter()
                .all(|first| !awaited.contains(first) || aggregations.contains(first))
        };
        let Some(at) = left.iter().position(is_ready) else {
            let name = left.first().map_or("", |entry| &*entry.name);
            return Err(Error::invalid_request(format!(
                "Cyclical dependency found with pipeline aggregator [{name}]"
            )));
        };
        budget::spend(left.len() / 16);
        awaited.remove(&left[at].name);
        ordered.push(left.remove(at));
    }
    Ok(ordered)
}

/// Splits a path into the name of a sibling aggregation and the path within each of its buckets.
/// The separator is `>` or `.`.
pub(super) fn into_buckets(path: &str, is_there: impl Fn(&str) -> bool) -> (&str, &str) {
    let (first, rest) = path.split_once('>').unwrap_or((path, ""));
    let point = match first.rfind('.') {
        Some(at) if !is_there(first) => Some(at),
        _ => None,
    };
    match point
        .map(|at| path.split_at(at))
        .filter(|(name, _)| is_there(name))
    {
        Some((name, rest)) => (name, rest.get(1..).unwrap_or_default()),
        None => (first, rest),
    }
}

/// Returns the first aggregation name in a path.
pub(super) fn first_name(path: &str) -> &str {
    path.split(['>', '.', '[']).next().unwrap_or_default()
}
