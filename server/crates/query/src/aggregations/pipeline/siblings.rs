//! `avg_bucket`, `sum_bucket`, `min_bucket`, `max_bucket`, `stats_bucket`, `extended_stats_bucket`
//! and `percentiles_bucket`: metrics over all buckets of a sibling aggregation.

use super::{GapPolicy, Pipeline, buckets_path, first_name, format, into_buckets, lacking, simple};
use crate::aggregations::answer::{AggregationResult, Body, Metric};
use crate::aggregations::format::{Printer, number};
use crate::aggregations::metrics::{Moments, extended, stats};
use crate::aggregations::tree::{Entry, Tree};
use serde_json::{Map, Value};
use tandem_common::json::{Params, java_double};
use tandem_common::{Error, Result};
use tandem_script::DecimalFormat;

#[derive(Clone, Debug, PartialEq)]
enum Shown {
    Avg,
    Sum,
    Min,
    Max,
    Stats,
    /// Holds `sigma`: the distance of the bounds from the mean, in standard deviations.
    ExtendedStats(f64),
    Percentiles {
        percents: Vec<f64>,
        keyed: bool,
    },
}

/// The default `percents`.
const PERCENTS_DEFAULT: [f64; 7] = [1.0, 5.0, 25.0, 50.0, 75.0, 95.0, 99.0];

/// A sibling pipeline aggregation with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct BucketMetrics {
    path: String,
    gaps: GapPolicy,
    format: Option<DecimalFormat>,
    shown: Shown,
}

impl BucketMetrics {
    /// Parses an aggregation of type `kind`.
    ///
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(
        name: &str,
        kind: &str,
        params: Params<'_>,
    ) -> Result<Self> {
        let shown = match kind {
            "avg_bucket" => Shown::Avg,
            "sum_bucket" => Shown::Sum,
            "min_bucket" => Shown::Min,
            "max_bucket" => Shown::Max,
            "stats_bucket" => Shown::Stats,
            "extended_stats_bucket" => match params.double("sigma")?.unwrap_or(2.0) {
                sigma if sigma < 0.0 => {
                    return Err(Error::illegal_argument(
                        "sigma must be a non-negative double",
                    ));
                }
                sigma => Shown::ExtendedStats(sigma),
            },
            _ => {
                let percents = params
                    .doubles("percents")?
                    .unwrap_or_else(|| PERCENTS_DEFAULT.to_vec());
                if !percents
                    .iter()
                    .all(|percent| (0.0..=100.0).contains(percent))
                {
                    return Err(Error::illegal_argument(
                        "percents must only contain non-null doubles from 0.0-100.0 inclusive",
                    ));
                }
                Shown::Percentiles {
                    percents,
                    keyed: params.flag("keyed")?.unwrap_or(true),
                }
            }
        };
        let path = buckets_path(name, &params)?;
        let gaps = GapPolicy::read(&params)?;
        let format = format(&params)?;
        params.finish()?;
        Ok(BucketMetrics {
            path,
            gaps,
            format,
            shown,
        })
    }

    fn printer(&self) -> Printer {
        self.format.clone().map_or(Printer::Raw, Printer::Decimal)
    }
}

impl Pipeline for BucketMetrics {
    fn paths(&self) -> Vec<&str> {
        vec![&self.path]
    }

    fn check(&self, name: &str, _parent: Option<&Entry>, beside: &Tree) -> Option<String> {
        let (first, rest) = into_buckets(&self.path, |name| beside.has(name));
        if lacking(first, beside).is_some() || (first.contains('.') && !beside.has(first)) {
            return Some(format!("No aggregation found for path [{}]", self.path));
        }
        let entry = beside
            .entries
            .iter()
            .find(|entry| entry.name == first_name(first))?;
        if !entry.aggregation.has_buckets() {
            let needs = "The first aggregation in buckets_path must be a multi-bucket aggregation for aggregation";
            return Some(format!(
                "{needs} [{name}] found :{} for buckets path: {}",
                entry.kind, self.path
            ));
        }
        let next = first_name(rest);
        let is_there = next.is_empty()
            || !self.path.contains('>')
            || next.starts_with('_')
            || entry.subs.has(next);
        (!is_there).then(|| format!("No aggregation [{next}] found for path [{}]", self.path))
    }

    fn beside(&self, _name: &str, answers: &[AggregationResult]) -> Result<Option<Body>> {
        let (first, rest) = into_buckets(&self.path, |name| {
            answers.iter().any(|answer| answer.name == name)
        });
        if rest.is_empty() {
            let reason = format!(
                "buckets_path must reference either a number value or a single value numeric metric aggregation, got: [Bucket] at \
                 aggregation [{first}]"
            );
            return Err(Error::AggregationExecution {
                reason,
                cause: None,
            });
        }
        let mut found: Vec<(&str, f64)> = Vec::new();
        if let Some(AggregationResult {
            body: Body::Buckets(buckets),
            ..
        }) = answers.iter().find(|answer| answer.name == first)
        {
            for row in &buckets.rows {
                if let Some(value) = self.gaps.number(row, rest)?.filter(|value| !value.is_nan()) {
                    found.push((&row.name, value));
                }
            }
        }
        let mut moments = Moments::default();
        found.iter().for_each(|(_, value)| moments.add(*value));
        let format = self.format.as_ref();
        Ok(Some(Body::Metric(match &self.shown {
            Shown::Avg => simple("simple_value", moments.avg(), format),
            Shown::Sum => simple("simple_value", moments.sum.value, format),
            Shown::Min => with_keys(
                simple("bucket_metric_value", moments.min, format),
                &found,
                moments.min,
            ),
            Shown::Max => with_keys(
                simple("bucket_metric_value", moments.max, format),
                &found,
                moments.max,
            ),
            Shown::Stats => Metric {
                typed: "stats_bucket",
                ..stats(&moments, &self.printer())
            },
            Shown::ExtendedStats(sigma) => Metric {
                typed: "extended_stats_bucket",
                ..extended(&moments, &self.printer(), *sigma)
            },
            Shown::Percentiles { percents, keyed } => {
                let mut values: Vec<f64> = found.iter().map(|(_, value)| *value).collect();
                values.sort_by(f64::total_cmp);
                percentiles(&values, percents, *keyed, &self.printer())
            }
        })))
    }
}

/// Adds `keys`, the keys of the buckets whose value equals `value`.
fn with_keys(mut metric: Metric, found: &[(&str, f64)], value: f64) -> Metric {
    let keys = found
        .iter()
        .filter(|(_, found)| *found == value)
        .map(|(key, _)| Value::from(*key));
    metric.fields.insert("keys".to_owned(), keys.collect());
    metric
}

fn percentiles(values: &[f64], percents: &[f64], keyed: bool, printer: &Printer) -> Metric {
    let mut numbers = Vec::with_capacity(percents.len());
    let mut by_name = Map::new();
    let mut list = Vec::new();
    for percent in percents {
        // The nearest rank, with halves rounded up.
        let rank = percent / 100.0 * values.len().saturating_sub(1) as f64;
        let value = values
            .get((rank + 0.5).floor() as usize)
            .copied()
            .unwrap_or(f64::NAN);
        let shown = if value.is_nan() {
            Value::Null
        } else {
            number(value)
        };
        let text = if value.is_nan() {
            None
        } else {
            printer.number(value)
        };
        let name = java_double(*percent);
        if keyed {
            by_name.insert(name.clone(), shown);
            by_name.extend(text.map(|text| (format!("{name}_as_string"), text.into())));
        } else {
            let mut entry = Map::from_iter([
                ("key".to_owned(), number(*percent)),
                ("value".to_owned(), shown),
            ]);
            entry.extend(text.map(|text| (format!("{name}_as_string"), text.into())));
            list.push(Value::Object(entry));
        }
        numbers.push((name.into(), value));
    }
    let shown = if keyed {
        Value::Object(by_name)
    } else {
        list.into()
    };
    Metric {
        typed: "percentiles_bucket",
        fields: Map::from_iter([("values".to_owned(), shown)]),
        numbers,
    }
}
