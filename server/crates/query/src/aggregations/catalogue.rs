//! The catalogue of aggregations: the parser for each type name.

use super::bucketing::{
    AdjacencyMatrixAggregation, AutoDateHistogramAggregation, CompositeAggregation,
    DateHistogramAggregation, FiltersAggregation, GeoDistanceAggregation, GeoGridAggregation,
    HistogramAggregation, IpRangeAggregation, JoinAggregation, MultiTermsAggregation,
    NestedAggregation, RangeAggregation, RareTermsAggregation, SamplerAggregation,
    SignificantTermsAggregation, SignificantTextAggregation, SingleAggregation, TermsAggregation,
    VariableWidthHistogramAggregation,
};
use super::metrics::{
    CardinalityAggregation, MatrixStatsAggregation, MomentsAggregation, PercentilesAggregation,
    PlacesAggregation, ScriptedMetricAggregation, TopHitsAggregation, WeightedAvgAggregation,
};
use super::pipeline::{
    BucketMetrics, BucketScript, BucketSort, CumulativeSum, Derivative, MovingAverage,
    MovingFunction, Pipeline, SerialDifference,
};
use super::tree::Aggregation;
use tandem_common::json::{Node, Params};
use tandem_common::settings::nearest;
use tandem_common::{Error, Result};

/// A parsed aggregation.
pub(super) enum Read {
    Aggregation(Box<dyn Aggregation>),
    Pipeline(Box<dyn Pipeline>),
}

const NAMES: [&str; 59] = [
    "terms",
    "histogram",
    "date_histogram",
    "range",
    "date_range",
    "filter",
    "filters",
    "missing",
    "global",
    "nested",
    "reverse_nested",
    "children",
    "parent",
    "avg",
    "sum",
    "min",
    "max",
    "value_count",
    "stats",
    "extended_stats",
    "cardinality",
    "geo_bounds",
    "geo_centroid",
    "top_hits",
    "weighted_avg",
    "multi_terms",
    "composite",
    "percentiles",
    "percentile_ranks",
    "median_absolute_deviation",
    "avg_bucket",
    "sum_bucket",
    "min_bucket",
    "max_bucket",
    "stats_bucket",
    "extended_stats_bucket",
    "percentiles_bucket",
    "cumulative_sum",
    "derivative",
    "serial_diff",
    "bucket_sort",
    "bucket_script",
    "bucket_selector",
    "moving_fn",
    "scripted_metric",
    "ip_range",
    "geo_distance",
    "geohash_grid",
    "geotile_grid",
    "rare_terms",
    "sampler",
    "diversified_sampler",
    "adjacency_matrix",
    "auto_date_histogram",
    "variable_width_histogram",
    "significant_terms",
    "significant_text",
    "matrix_stats",
    "moving_avg",
];

/// Reads the aggregation `kind` that is called `name`.
///
/// # Errors
/// The type is unknown, or its parameters are invalid.
pub(super) fn read(name: &str, kind: &str, node: &Node<'_>) -> Result<Read> {
    let params = Params::new(name, kind, node);
    let aggregation: Box<dyn Aggregation> = match kind {
        "terms" => Box::new(TermsAggregation::read(name, params)?),
        "histogram" => Box::new(HistogramAggregation::read(name, params)?),
        "date_histogram" => Box::new(DateHistogramAggregation::read(name, params)?),
        "range" => Box::new(RangeAggregation::read(name, "range", params)?),
        "date_range" => Box::new(RangeAggregation::read(name, "date_range", params)?),
        "filter" | "missing" | "global" => Box::new(SingleAggregation::read(kind, params)?),
        "multi_terms" => Box::new(MultiTermsAggregation::read(name, params)?),
        "composite" => Box::new(CompositeAggregation::read(name, params)?),
        "filters" => Box::new(FiltersAggregation::read(params)?),
        "children" | "parent" => Box::new(JoinAggregation::read(name, kind, params)?),
        "nested" | "reverse_nested" => Box::new(NestedAggregation::read(name, kind, params)?),
        "avg" | "sum" | "min" | "max" | "value_count" | "stats" | "extended_stats" => {
            Box::new(MomentsAggregation::read(kind, params)?)
        }
        "percentiles" => Box::new(PercentilesAggregation::read(name, "percentiles", params)?),
        "percentile_ranks" => Box::new(PercentilesAggregation::read(
            name,
            "percentile_ranks",
            params,
        )?),
        "median_absolute_deviation" => Box::new(PercentilesAggregation::read(
            name,
            "median_absolute_deviation",
            params,
        )?),
        "geo_bounds" => Box::new(PlacesAggregation::read("geo_bounds", params)?),
        "geo_centroid" => Box::new(PlacesAggregation::read("geo_centroid", params)?),
        "scripted_metric" => Box::new(ScriptedMetricAggregation::read(name, params)?),
        "top_hits" => Box::new(TopHitsAggregation::read(params)?),
        "weighted_avg" => Box::new(WeightedAvgAggregation::read(params)?),
        "cardinality" => Box::new(CardinalityAggregation::read(name, params)?),
        "ip_range" => Box::new(IpRangeAggregation::read(name, params)?),
        "geo_distance" => Box::new(GeoDistanceAggregation::read(name, params)?),
        "geohash_grid" => Box::new(GeoGridAggregation::read(name, "geohash_grid", params)?),
        "geotile_grid" => Box::new(GeoGridAggregation::read(name, "geotile_grid", params)?),
        "rare_terms" => Box::new(RareTermsAggregation::read(name, params)?),
        "sampler" => Box::new(SamplerAggregation::read(name, params)?),
        "diversified_sampler" => Box::new(SamplerAggregation::read_diversified(name, params)?),
        "adjacency_matrix" => Box::new(AdjacencyMatrixAggregation::read(name, params)?),
        "auto_date_histogram" => Box::new(AutoDateHistogramAggregation::read(name, params)?),
        "variable_width_histogram" => {
            Box::new(VariableWidthHistogramAggregation::read(name, params)?)
        }
        "significant_terms" => Box::new(SignificantTermsAggregation::read(name, params)?),
        "significant_text" => Box::new(SignificantTextAggregation::read(name, params)?),
        "matrix_stats" => Box::new(MatrixStatsAggregation::read(name, params)?),
        _ => return read_pipeline(name, kind, params).map(Read::Pipeline),
    };
    Ok(Read::Aggregation(aggregation))
}

fn read_pipeline(name: &str, kind: &str, params: Params<'_>) -> Result<Box<dyn Pipeline>> {
    Ok(match kind {
        "avg_bucket"
        | "sum_bucket"
        | "min_bucket"
        | "max_bucket"
        | "stats_bucket"
        | "extended_stats_bucket"
        | "percentiles_bucket" => Box::new(BucketMetrics::read(name, kind, params)?),
        "cumulative_sum" => Box::new(CumulativeSum::read(name, params)?),
        "moving_avg" => Box::new(MovingAverage::read(name, params)?),
        "derivative" => Box::new(Derivative::read(name, params)?),
        "serial_diff" => Box::new(SerialDifference::read(name, params)?),
        "bucket_sort" => Box::new(BucketSort::read(params)?),
        "moving_fn" => Box::new(MovingFunction::read(params)?),
        "bucket_script" | "bucket_selector" => Box::new(BucketScript::read(name, kind, params)?),
        _ => return Err(unknown(kind, params.node)),
    })
}

fn unknown(kind: &str, node: &Node<'_>) -> Error {
    let hint = nearest(NAMES, kind)
        .map(|near| format!(" did you mean [{near}]?"))
        .unwrap_or_default();
    let (line, column) = node.location;
    let cause = Error::NamedObjectNotFound {
        reason: format!("[{line}:{column}] unknown field [{kind}]"),
    };
    Error::Parsing {
        reason: format!("Unknown aggregation type [{kind}]{hint}"),
        position: Some(node.location),
        cause: Some(Box::new(cause)),
    }
}
