//! Pipeline aggregations: they work on the results of others, once all shards have answered.

mod bucket_sort;
mod moving_avg;
mod parents;
mod siblings;
mod smoothing;

pub(super) use bucket_sort::BucketSort;
pub(super) use moving_avg::MovingAverage;
pub(super) use parents::{CumulativeSum, Derivative, SerialDifference};
pub(super) use siblings::BucketMetrics;

use super::answer::{AggregationResult, Body, BucketList, Found, Metric, Row};
use super::decimal_format::DecimalFormat;
use super::params::{Params, text_of};
use super::tree::{Entry, PipelineEntry, Tree};
use crate::search::query::parsing_at;
use serde_json::Value;
use std::fmt::Debug;
use tandem_common::json::NodeValue;
use tandem_common::{Error, Result};

/// One kind of pipeline aggregation with its parameters.
pub(in crate::search) trait Pipeline: Debug + Send + Sync {
    /// What it reads.
    fn paths(&self) -> Vec<&str>;

    /// What is wrong with the place that it stands in, and with what its paths lead to.
    fn check(&self, name: &str, parent: Option<&Entry>, beside: &Tree) -> Option<String>;

    /// The result that stands beside the aggregations that it reads; none for those that work within one.
    ///
    /// # Errors
    /// A path that leads to no number.
    fn beside(&self, _name: &str, _answers: &[AggregationResult]) -> Result<Option<Body>> {
        Ok(None)
    }

    /// Works on the buckets of the aggregation that it stands in.
    ///
    /// # Errors
    /// A path that leads to no number.
    fn within(&self, _name: &str, _meta: Option<&Value>, _buckets: &mut BucketList) -> Result<()> {
        Ok(())
    }
}

/// What stands for a bucket without a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum GapPolicy {
    Skip,
    InsertZeros,
}

impl GapPolicy {
    /// # Errors
    /// A name that is none.
    pub(super) fn read(params: &Params<'_>) -> Result<Self> {
        match params.text("gap_policy")?.as_deref() {
            None | Some("skip") => Ok(GapPolicy::Skip),
            Some("insert_zeros") => Ok(GapPolicy::InsertZeros),
            Some(other) => Err(Error::parsing(format!("Invalid gap policy: [{other}], accepted values: [insert_zeros, skip]"))),
        }
    }

    /// The number of a bucket that a path leads to; not one where there is none and gaps are skipped, and `None` where the bucket has no
    /// such aggregation.
    ///
    /// # Errors
    /// A path that leads to no number.
    pub(super) fn number(self, row: &Row, path: &str) -> Result<Option<f64>> {
        let number = match row.number(path) {
            Found::Number(number) => number,
            Found::Several(name) => {
                let reason = format!(
                    "buckets_path must reference either a number value or a single value numeric metric aggregation, but [{name}] contains multiple values. Please specify which to use."
                );
                return Err(Error::AggregationExecution { reason, cause: None });
            }
            Found::Nothing => return Ok(None),
        };
        if number.is_finite() && (row.doc_count > 0 || path == "_count") {
            return Ok(Some(number));
        }
        Ok(Some(if self == GapPolicy::Skip { f64::NAN } else { 0.0 }))
    }
}

/// `buckets_path` as a text, or the first of a list.
///
/// # Errors
/// None.
pub(super) fn buckets_path(name: &str, params: &Params<'_>) -> Result<String> {
    let paths = params.list("buckets_path")?.unwrap_or_default();
    let missing = || parsing_at(params.close(), format!("Missing required field [buckets_path] for aggregation [{name}]"));
    let path = paths.first().ok_or_else(missing)?;
    if !matches!(path.value, NodeValue::Text(_)) {
        return Err(parsing_at(path.place, format!("Unexpected token {} [buckets_path] in [{name}]", path.kind_name())));
    }
    text_of(path)
}

/// What is wrong with a path that leads from the buckets around a pipeline aggregation.
pub(super) fn lacking(path: &str, beside: &Tree) -> Option<String> {
    let first = path.split(['>', '[']).next().unwrap_or_default();
    let is_there = first.starts_with('_') || beside.has(first) || first.match_indices('.').any(|(at, _)| beside.has(&first[..at]));
    (!is_there).then(|| format!("No aggregation found for path [{path}]"))
}

/// What is wrong with the place of a pipeline aggregation that goes from bucket to bucket.
pub(super) fn not_in_histogram(kind: &str, name: &str, parent: Option<&Entry>) -> Option<String> {
    let needs = format!("{kind} aggregation [{name}] must have a histogram, date_histogram or auto_date_histogram as parent");
    let Some(parent) = parent else { return Some(format!("{needs} but doesn't have a parent")) };
    match parent.aggregation.histogram_min_doc_count() {
        None => Some(needs),
        Some(0) => None,
        Some(_) => Some(format!("parent histogram of {kind} aggregation [{name}] must have min_doc_count of 0")),
    }
}

/// `format` of a pipeline aggregation.
///
/// # Errors
/// A pattern that is none.
pub(super) fn format(params: &Params<'_>) -> Result<Option<DecimalFormat>> {
    params.text("format")?.map(|pattern| DecimalFormat::new(&pattern)).transpose()
}

/// A number as a pipeline aggregation shows it.
pub(super) fn simple(typed: &'static str, value: f64, format: Option<&DecimalFormat>) -> Metric {
    let text = format.filter(|_| value.is_finite()).map(|format| format.print(value));
    let metric = Metric::single(typed, value.is_finite().then_some(value), text);
    Metric { numbers: vec![("value".into(), value)], ..metric }
}

/// Puts each behind those whose results it reads.
///
/// # Errors
/// Two that read each other.
pub(super) fn in_order(mut left: Vec<PipelineEntry>, aggregations: &[&str]) -> Result<Vec<PipelineEntry>> {
    let mut ordered: Vec<PipelineEntry> = Vec::with_capacity(left.len());
    while !left.is_empty() {
        let is_ready = |entry: &PipelineEntry| {
            let firsts = entry.pipeline.paths().into_iter().map(first_name);
            firsts.into_iter().all(|first| !left.iter().any(|other| other.name == first) || aggregations.contains(&first))
        };
        let Some(at) = left.iter().position(is_ready) else {
            let name = left.first().map_or("", |entry| &*entry.name);
            return Err(Error::invalid_request(format!("Cyclical dependency found with pipeline aggregator [{name}]")));
        };
        ordered.push(left.remove(at));
    }
    Ok(ordered)
}

/// A path in two parts: the aggregation beside the pipeline aggregation that it begins with, and where it goes in each bucket. Between
/// them may stand a point, too.
pub(super) fn into_buckets(path: &str, is_there: impl Fn(&str) -> bool) -> (&str, &str) {
    let (first, rest) = path.split_once('>').unwrap_or((path, ""));
    let point = first.rfind('.').filter(|_| !is_there(first));
    match point.map(|at| path.split_at(at)).filter(|(name, _)| is_there(name)) {
        Some((name, rest)) => (name, rest.get(1..).unwrap_or_default()),
        None => (first, rest),
    }
}

/// The aggregation that a path begins with.
pub(super) fn first_name(path: &str) -> &str {
    path.split(['>', '.', '[']).next().unwrap_or_default()
}
