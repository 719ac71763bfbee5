//! `avg`, `sum`, `min`, `max`, `value_count`, `stats` and `extended_stats`: metrics derived from
//! count, sums, minimum and maximum.

use super::Unmapped;
use super::moment_columns::Needs;
use super::moments_collector::MomentsCollector;
use crate::aggregations::answer::{Body, Metric};
use crate::aggregations::collector::{Collector, CollectorContext};
use crate::aggregations::format::{Format, Printer, number};
use crate::aggregations::partial::Partial;
use crate::aggregations::reading::Doubles;
use crate::aggregations::tree::{Aggregation, Reducing, Sorts, Tree};
use crate::aggregations::values::{Accepts, ValuesParams};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use tandem_common::json::Params;
use tandem_common::{Error, Result};

/// The count, sum, sum of squares, minimum and maximum of a set of values.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Moments {
    pub(in crate::aggregations) count: u64,
    pub(in crate::aggregations) sum: Sum,
    pub(in crate::aggregations) squares: Sum,
    pub(in crate::aggregations) min: f64,
    pub(in crate::aggregations) max: f64,
    pub(in crate::aggregations) format: Format,
}

impl Default for Moments {
    fn default() -> Self {
        let sum = Sum::default();
        let squares = Sum::default();
        Moments {
            count: 0,
            sum,
            squares,
            min: f64::INFINITY,
            max: f64::NEG_INFINITY,
            format: Format::Unmapped,
        }
    }
}

/// A compensated (Kahan) sum.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(in crate::aggregations) struct Sum {
    pub(in crate::aggregations) value: f64,
    lost: f64,
}

impl Sum {
    pub(in crate::aggregations) fn add(&mut self, value: f64) {
        self.add_sum(Sum { value, lost: 0.0 });
    }

    pub(in crate::aggregations) fn add_sum(&mut self, other: Sum) {
        if !other.value.is_finite() || !self.value.is_finite() {
            self.value += other.value;
            return;
        }
        let corrected = other.value + (self.lost + other.lost);
        let sum = self.value + corrected;
        self.lost = corrected - (sum - self.value);
        self.value = sum;
    }
}

impl Moments {
    pub(in crate::aggregations) fn merge(&mut self, other: &Moments) {
        if self.count == 0 {
            self.format.clone_from(&other.format);
        }
        self.count += other.count;
        self.sum.add_sum(other.sum);
        self.squares.add_sum(other.squares);
        self.min = self.min.min(other.min);
        self.max = self.max.max(other.max);
    }

    pub(in crate::aggregations) fn add(&mut self, value: f64) {
        self.squares.add(value * value);
        self.count += 1;
        self.sum.add(value);
        self.min = if value < self.min { value } else { self.min };
        self.max = if value > self.max { value } else { self.max };
    }

    /// Adds a batch of values for one bucket. Kahan compensation is applied to the batch's
    /// subtotal, not to each value.
    pub(super) fn add_all(&mut self, values: &[f64]) {
        let mut sum = [0.0; 4];
        let mut squares = [0.0; 4];
        let mut min = [f64::INFINITY; 4];
        let mut max = [f64::NEG_INFINITY; 4];
        let (chunks, rest) = values.as_chunks::<4>();
        for chunk in chunks {
            for lane in 0..4 {
                let value = chunk[lane];
                sum[lane] += value;
                squares[lane] += value * value;
                min[lane] = if value < min[lane] { value } else { min[lane] };
                max[lane] = if value > max[lane] { value } else { max[lane] };
            }
        }
        self.count += (chunks.len() * 4) as u64;
        self.sum.add(sum.iter().sum());
        self.squares.add(squares.iter().sum());
        self.min = min.into_iter().fold(self.min, f64::min);
        self.max = max.into_iter().fold(self.max, f64::max);
        rest.iter().for_each(|value| self.add(*value));
    }

    pub(in crate::aggregations) fn avg(&self) -> f64 {
        self.sum.value / self.count as f64
    }

    fn variance(&self) -> f64 {
        let count = self.count as f64;
        let variance = (self.squares.value - self.sum.value * self.sum.value / count) / count;
        if variance < 0.0 { 0.0 } else { variance }
    }

    fn variance_sampling(&self) -> f64 {
        let count = self.count as f64;
        let variance =
            (self.squares.value - self.sum.value * self.sum.value / count) / (count - 1.0);
        if variance < 0.0 { 0.0 } else { variance }
    }
}

/// The metric to return.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Shown {
    Avg,
    Sum,
    Min,
    Max,
    ValueCount,
    Stats,
    ExtendedStats,
}

const KINDS: [(&str, Shown); 7] = [
    ("avg", Shown::Avg),
    ("sum", Shown::Sum),
    ("min", Shown::Min),
    ("max", Shown::Max),
    ("value_count", Shown::ValueCount),
    ("stats", Shown::Stats),
    ("extended_stats", Shown::ExtendedStats),
];

/// One of this module's aggregations with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct MomentsAggregation {
    kind: &'static str,
    shown: Shown,
    values: ValuesParams,
    sigma: f64,
}

impl MomentsAggregation {
    /// Parses an aggregation of type `kind`.
    ///
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(kind: &str, params: Params<'_>) -> Result<Self> {
        let known = KINDS.iter().find(|(name, _)| *name == kind);
        let (kind, shown) =
            *known.ok_or_else(|| Error::internal(format!("[{kind}] has no moments")))?;
        let values = ValuesParams::read(&params)?;
        let sigma = if shown == Shown::ExtendedStats {
            params.double("sigma")?
        } else {
            None
        };
        if let Some(sigma) = sigma.filter(|sigma| *sigma < 0.0) {
            let reason = format!(
                "[sigma] must be greater than or equal to 0. Found [{sigma:?}] in [{}]",
                params.name
            );
            return Err(params.refused("sigma", Error::illegal_argument(reason)));
        }
        params.finish()?;
        values.check_field()?;
        Ok(MomentsAggregation {
            kind,
            shown,
            values,
            sigma: sigma.unwrap_or(2.0),
        })
    }
}

impl Aggregation for MomentsAggregation {
    fn takes_subs(&self) -> bool {
        false
    }

    fn collector<'s>(
        &'s self,
        _subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        let accepts = if self.shown == Shown::ValueCount {
            Accepts::Anything
        } else {
            Accepts::Numbers
        };
        let Some(field) = self.values.resolve(self.kind, accepts, building)? else {
            return Ok(Box::new(Unmapped));
        };
        if self.shown == Shown::ValueCount {
            return super::value_count::collector(field, building);
        }
        let values = Doubles::new(field, building.query.now_millis)?;
        let needs = match self.shown {
            Shown::Min => Needs::Min,
            Shown::Max => Needs::Max,
            Shown::Avg | Shown::Sum | Shown::ValueCount => Needs::Sum,
            Shown::Stats => Needs::Stats,
            Shown::ExtendedStats => Needs::Squares,
        };
        Ok(Box::new(MomentsCollector::new(needs, values, building)))
    }

    fn finish(&self, partial: Partial, _subs: &Tree, _reducing: &Reducing) -> Result<Body> {
        let moments = if let Partial::Moments(moments) = partial {
            moments
        } else {
            Moments::default()
        };
        let printer = moments.format.printer();
        let text = |value: f64| printer.number(value);
        let found = moments.count > 0;
        let metric = match self.shown {
            Shown::Sum => Metric::single("sum", Some(moments.sum.value), text(moments.sum.value)),
            Shown::ValueCount => {
                let fields = [("value".to_owned(), moments.count.into())]
                    .into_iter()
                    .collect();
                Metric {
                    typed: "value_count",
                    fields,
                    numbers: vec![("value".into(), moments.count as f64)],
                }
            }
            Shown::Avg => Metric::single("avg", found.then(|| moments.avg()), text(moments.avg())),
            Shown::Min => with_pipeline_value(
                Metric::single("min", found.then_some(moments.min), text(moments.min)),
                moments.min,
            ),
            Shown::Max => with_pipeline_value(
                Metric::single("max", found.then_some(moments.max), text(moments.max)),
                moments.max,
            ),
            Shown::Stats => stats(&moments, &printer),
            Shown::ExtendedStats => extended(&moments, &printer, self.sigma),
        };
        Ok(Body::Metric(metric))
    }

    fn sorts(&self) -> Sorts {
        if matches!(self.shown, Shown::Stats | Shown::ExtendedStats) {
            Sorts::Numbers
        } else {
            Sorts::Number
        }
    }

    fn number(&self, partial: &Partial, name: &str) -> Option<f64> {
        let nothing = Moments::default();
        let moments = if let Partial::Moments(moments) = partial {
            moments
        } else {
            &nothing
        };
        let name = match (self.shown, name) {
            (Shown::Stats | Shown::ExtendedStats, "value") => return None,
            (Shown::Stats | Shown::ExtendedStats, name) => name,
            (Shown::ValueCount, "value") => "count",
            (_, "value") => self.kind,
            _ => return None,
        };
        match name {
            "min" => Some(moments.min),
            "max" => Some(moments.max),
            "sum" => Some(moments.sum.value),
            "avg" => Some(moments.avg()),
            _ => numbers(moments, self.sigma)
                .into_iter()
                .find(|(known, _)| *known == name)
                .map(|(_, value)| value),
        }
    }
}

/// Sets the value that pipeline aggregations read. For an empty `min` or `max` it is infinite,
/// though the response has `null`.
fn with_pipeline_value(metric: Metric, end: f64) -> Metric {
    Metric {
        numbers: vec![("value".into(), end)],
        ..metric
    }
}

/// Returns all derived statistics, named as in bucket paths.
fn numbers(moments: &Moments, sigma: f64) -> [(&'static str, f64); 18] {
    let avg = moments.avg();
    let variance = moments.variance();
    let sampling = moments.variance_sampling();
    let bound = |deviation: f64, sign: f64| avg + sign * deviation * sigma;
    [
        ("count", moments.count as f64),
        ("min", moments.min),
        ("max", moments.max),
        ("avg", avg),
        ("sum", moments.sum.value),
        ("sum_of_squares", moments.squares.value),
        ("variance", variance),
        ("variance_population", variance),
        ("variance_sampling", sampling),
        ("std_deviation", variance.sqrt()),
        ("std_deviation_population", variance.sqrt()),
        ("std_deviation_sampling", sampling.sqrt()),
        ("std_upper", bound(variance.sqrt(), 1.0)),
        ("std_lower", bound(variance.sqrt(), -1.0)),
        ("std_upper_population", bound(variance.sqrt(), 1.0)),
        ("std_lower_population", bound(variance.sqrt(), -1.0)),
        ("std_upper_sampling", bound(sampling.sqrt(), 1.0)),
        ("std_lower_sampling", bound(sampling.sqrt(), -1.0)),
    ]
}

const STATS: [&str; 4] = ["min", "max", "avg", "sum"];

pub(in crate::aggregations) fn stats(moments: &Moments, printer: &Printer) -> Metric {
    let all = numbers(moments, 0.0);
    let mut fields = Map::new();
    fields.insert("count".to_owned(), moments.count.into());
    for (name, value) in all.iter().filter(|(name, _)| STATS.contains(name)) {
        fields.insert((*name).to_owned(), shown(moments, name, *value));
    }
    if moments.count > 0 {
        for (name, value) in all.iter().filter(|(name, _)| STATS.contains(name)) {
            fields
                .extend(as_string(printer, *value).map(|text| (format!("{name}_as_string"), text)));
        }
    }
    let numbers = all
        .into_iter()
        .take(5)
        .map(|(name, value)| (name.into(), value))
        .collect();
    Metric {
        typed: "stats",
        fields,
        numbers,
    }
}

/// Returns the `*_as_string` value of a statistic. Booleans and unsigned longs stay JSON booleans
/// and numbers.
fn as_string(printer: &Printer, value: f64) -> Option<Value> {
    match printer {
        Printer::Boolean => Some((value != 0.0).into()),
        Printer::Unsigned => Some(number(value)),
        _ => printer.number(value).map(Value::from),
    }
}

/// Renders a statistic. Without values the sum is 0 and the others are `null`.
fn shown(moments: &Moments, name: &str, value: f64) -> Value {
    if moments.count > 0 || name == "sum" {
        number(value)
    } else {
        Value::Null
    }
}

pub(in crate::aggregations) fn extended(
    moments: &Moments,
    printer: &Printer,
    sigma: f64,
) -> Metric {
    let all = numbers(moments, sigma);
    let plain = stats(moments, printer);
    let has_text = printer.number(0.0).is_some() && moments.count > 0;
    let mut fields = plain.fields;
    let bounds = |suffix: &str, show: &dyn Fn(f64) -> Value| -> Map<String, Value> {
        let bounds = all
            .iter()
            .skip(12)
            .map(|(name, value)| (format!("{}{suffix}", &name[4..]), show(*value)));
        bounds.collect()
    };
    let show = |value: f64| {
        if moments.count > 0 {
            number(value)
        } else {
            Value::Null
        }
    };
    for (name, value) in all.iter().take(12).skip(5) {
        fields.insert((*name).to_owned(), show(*value));
    }
    fields.insert("std_deviation_bounds".to_owned(), bounds("", &show).into());
    if has_text {
        let text = |value: f64| as_string(printer, value).unwrap_or_default();
        for (name, value) in all.iter().take(12).skip(5) {
            fields.insert(format!("{name}_as_string"), text(*value));
        }
        fields.insert(
            "std_deviation_bounds_as_string".to_owned(),
            json!(bounds("", &text)),
        );
    }
    Metric {
        typed: "extended_stats",
        fields,
        numbers: all
            .into_iter()
            .map(|(name, value)| (name.into(), value))
            .collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sums_compensate_for_rounding_errors() {
        let mut sum = Sum::default();
        for _ in 0..10_000_000 {
            sum.add(0.1);
        }
        assert_eq!(sum.value, 1_000_000.0);
        sum.add(f64::INFINITY);
        assert_eq!(sum.value, f64::INFINITY);
    }

    #[test]
    fn adding_a_batch_equals_adding_values_one_by_one() {
        let values: Vec<f64> = (0..1_003)
            .map(|value| f64::from(value % 97) - 40.5)
            .collect();
        let mut one = Moments::default();
        let mut all = Moments::default();
        values.iter().for_each(|value| one.add(*value));
        all.add_all(&values);
        assert_eq!((one.count, one.min, one.max), (all.count, all.min, all.max));
        assert!(
            (one.sum.value - all.sum.value).abs() < 1e-6
                && (one.squares.value - all.squares.value).abs() < 1e-3
        );
    }
}
