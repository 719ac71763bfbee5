//! `cumulative_sum`, `derivative` and `serial_diff`: parent pipeline aggregations, computed from
//! each bucket and its predecessors.

use super::{GapPolicy, Pipeline, buckets_path, format, lacking, not_in_histogram, simple};
use crate::aggregations::answer::{AggregationResult, Body, BucketList, Metric, Row};
use crate::aggregations::bucketing::calendar_interval;
use crate::aggregations::format::number;
use crate::aggregations::tree::{Entry, Reducing, Tree};
use serde_json::Value;
use tandem_common::budget;
use tandem_common::json::Params;
use tandem_common::{Error, Result, units};
use tandem_mapping::field_types::DateInterval;
use tandem_script::DecimalFormat;

pub(super) fn add(row: &mut Row, name: &str, meta: Option<&Value>, metric: Metric) {
    budget::tick();
    row.subs.push(AggregationResult {
        name: name.to_owned(),
        meta: meta.cloned(),
        body: Body::Metric(metric),
    });
}

/// `cumulative_sum` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct CumulativeSum {
    path: String,
    format: Option<DecimalFormat>,
}

impl CumulativeSum {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let path = buckets_path(name, &params)?;
        let format = format(&params)?;
        params.finish()?;
        Ok(CumulativeSum { path, format })
    }
}

impl Pipeline for CumulativeSum {
    fn check(&self, name: &str, parent: Option<&Entry>, beside: &Tree) -> Option<String> {
        not_in_histogram("cumulative_sum", name, parent).or_else(|| lacking(&self.path, beside))
    }

    fn paths(&self) -> Vec<&str> {
        vec![&self.path]
    }

    fn within(
        &self,
        name: &str,
        meta: Option<&Value>,
        buckets: &mut BucketList,
        _reducing: &Reducing,
    ) -> Result<()> {
        let mut sum = 0.0;
        for row in &mut buckets.rows {
            sum += GapPolicy::InsertZeros
                .number(row, &self.path)?
                .filter(|value| value.is_finite())
                .unwrap_or(0.0);
            add(
                row,
                name,
                meta,
                simple("simple_value", sum, self.format.as_ref()),
            );
        }
        Ok(())
    }
}

/// `derivative` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct Derivative {
    path: String,
    gaps: GapPolicy,
    format: Option<DecimalFormat>,
    /// The `unit` of `normalized_value`, in milliseconds.
    unit: Option<f64>,
}

impl Derivative {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let path = buckets_path(name, &params)?;
        let gaps = GapPolicy::read(&params)?;
        let format = format(&params)?;
        let unit = params
            .text("unit")?
            .map(|text| unit_millis(&text))
            .transpose()?;
        params.finish()?;
        Ok(Derivative {
            path,
            gaps,
            format,
            unit,
        })
    }
}

fn unit_millis(text: &str) -> Result<f64> {
    let second = 1_000.0;
    Ok(match calendar_interval(text) {
        Some(DateInterval::Second) => second,
        Some(DateInterval::Minute) => 60.0 * second,
        Some(DateInterval::Hour) => 3_600.0 * second,
        Some(DateInterval::Day) => 86_400.0 * second,
        Some(DateInterval::Week) => 7.0 * 86_400.0 * second,
        // Lengths of months and years as Java estimates them.
        Some(DateInterval::Month) => 2_629_746.0 * second,
        Some(DateInterval::Quarter) => 3.0 * 2_629_746.0 * second,
        Some(DateInterval::Year) => 31_556_952.0 * second,
        Some(DateInterval::Fixed(millis)) => millis as f64,
        None => units::parse_time(text, "DerivativePipelineAggregationBuilder.unit")?
            .map_or(f64::NAN, |time| time.as_secs_f64() * second),
    })
}

impl Pipeline for Derivative {
    fn check(&self, name: &str, parent: Option<&Entry>, beside: &Tree) -> Option<String> {
        not_in_histogram("derivative", name, parent).or_else(|| lacking(&self.path, beside))
    }

    fn paths(&self) -> Vec<&str> {
        vec![&self.path]
    }

    fn within(
        &self,
        name: &str,
        meta: Option<&Value>,
        buckets: &mut BucketList,
        _reducing: &Reducing,
    ) -> Result<()> {
        let mut last: Option<(f64, f64)> = None;
        for row in &mut buckets.rows {
            let key = row.key.number().unwrap_or(f64::NAN);
            let now = self.gaps.number(row, &self.path)?.map(|value| (value, key));
            if let Some(((before, before_key), (value, _))) = last.zip(now) {
                let change = value - before;
                let mut metric = simple("derivative", change, self.format.as_ref());
                if let Some(unit) = self.unit
                    && key > before_key
                {
                    let normalized = change / ((key - before_key) / unit);
                    let shown = if normalized.is_finite() {
                        number(normalized)
                    } else {
                        Value::Null
                    };
                    metric.fields.insert("normalized_value".to_owned(), shown);
                    let text = if normalized.is_finite() {
                        self.format.as_ref().map(|format| format.print(normalized))
                    } else {
                        None
                    };
                    metric.fields.extend(
                        text.map(|text| ("normalized_value_string".to_owned(), text.into())),
                    );
                    metric.numbers.push(("normalized_value".into(), normalized));
                }
                add(row, name, meta, metric);
            }
            last = now;
        }
        Ok(())
    }
}

/// `serial_diff` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct SerialDifference {
    path: String,
    gaps: GapPolicy,
    format: Option<DecimalFormat>,
    lag: usize,
}

impl SerialDifference {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let path = buckets_path(name, &params)?;
        let gaps = GapPolicy::read(&params)?;
        let format = format(&params)?;
        let lag = params.int("lag")?.unwrap_or(1);
        params.finish()?;
        let lag = usize::try_from(lag).ok().filter(|lag| *lag > 0);
        let refused = || {
            Error::parsing(format!(
                "Lag must be a positive, non-zero integer.  Value supplied was{}",
                lag.unwrap_or(0)
            ))
        };
        Ok(SerialDifference {
            path,
            gaps,
            format,
            lag: lag.ok_or_else(refused)?,
        })
    }
}

impl Pipeline for SerialDifference {
    fn check(&self, name: &str, parent: Option<&Entry>, beside: &Tree) -> Option<String> {
        not_in_histogram("serial_diff", name, parent).or_else(|| lacking(&self.path, beside))
    }

    fn paths(&self) -> Vec<&str> {
        vec![&self.path]
    }

    fn within(
        &self,
        name: &str,
        meta: Option<&Value>,
        buckets: &mut BucketList,
        _reducing: &Reducing,
    ) -> Result<()> {
        let mut before: Vec<f64> = Vec::with_capacity(buckets.rows.len());
        for row in &mut buckets.rows {
            let value = self.gaps.number(row, &self.path)?.unwrap_or(f64::NAN);
            let earlier = before
                .len()
                .checked_sub(self.lag)
                .and_then(|at| before.get(at))
                .copied();
            before.push(value);
            if let Some(difference) = earlier
                .map(|earlier| value - earlier)
                .filter(|difference| !difference.is_nan())
            {
                add(
                    row,
                    name,
                    meta,
                    simple("simple_value", difference, self.format.as_ref()),
                );
            }
        }
        Ok(())
    }
}
