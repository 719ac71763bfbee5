//! `matrix_stats`: moments, covariance and correlation of several fields.
//!
//! The moments are updated incrementally and merged across shards in a numerically stable way
//! (Pébay, Formulas for Robust, One-Pass Parallel Computation of Covariances and Arbitrary-Order
//! Statistical Moments).

use super::Unmapped;
use crate::aggregations::answer::{Body, Metric};
use crate::aggregations::collector::{Batch, Collector, CollectorContext};
use crate::aggregations::format::number;
use crate::aggregations::memory::Memory;
use crate::aggregations::partial::Partial;
use crate::aggregations::ranking::map_order;
use crate::aggregations::reading::Doubles;
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::aggregations::values::{Accepts, ValuesKind, ValuesParams};
use crate::filter::SegmentContext;
use crate::query::parsing_at;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::sync::Arc;
use tandem_common::json::{Node, NodeValue, Params, text_of};
use tandem_common::{Error, Result, budget};

/// The statistics of several fields over the documents that have all of them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Matrix {
    count: u64,
    fields: Vec<FieldMoments>,
    /// The co-moment (the sum of products of deviations) of each field with each later field.
    products: Vec<Vec<f64>>,
}

/// The moments of one field.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct FieldMoments {
    name: String,
    sum: f64,
    mean: f64,
    /// The second, third and fourth central moments, not yet divided by the count.
    second: f64,
    third: f64,
    fourth: f64,
}

impl Matrix {
    fn new(names: &[String]) -> Self {
        let fields = names
            .iter()
            .map(|name| FieldMoments {
                name: name.clone(),
                ..FieldMoments::default()
            })
            .collect();
        let products = (1..=names.len())
            .map(|position| vec![0.0; names.len() - position])
            .collect();
        Matrix {
            count: 0,
            fields,
            products,
        }
    }

    /// The approximate size of a matrix over these fields.
    fn bytes(names: &[String]) -> usize {
        let per_field =
            size_of::<FieldMoments>() + size_of::<Vec<f64>>() + names.len() / 2 * size_of::<f64>();
        size_of::<Matrix>()
            + names
                .iter()
                .map(|name| name.len() + per_field)
                .sum::<usize>()
    }

    /// Adds a document with a value for each field.
    fn add(&mut self, values: &[f64]) {
        self.count += 1;
        let count = self.count as f64;
        let mut distances = Vec::with_capacity(values.len());
        for (field, value) in self.fields.iter_mut().zip(values) {
            field.sum += value;
            distances.push(value * count - field.sum);
            let distance = value - field.mean;
            let step = distance / count;
            let term = distance * step * (count - 1.0);
            field.mean += step;
            field.fourth += term * step * step * (count * count - 3.0 * count + 3.0)
                + 6.0 * step * step * field.second
                - 4.0 * step * field.third;
            field.third += term * step * (count - 2.0) - 3.0 * step * field.second;
            field.second += term;
        }
        if self.count > 1 {
            self.add_products(&distances, 1.0 / (count * (count - 1.0)));
        }
    }

    fn add_products(&mut self, distances: &[f64], factor: f64) {
        for (position, (products, distance)) in self.products.iter_mut().zip(distances).enumerate()
        {
            for (product, other) in products.iter_mut().zip(distances.iter().skip(position + 1)) {
                *product += factor * distance * other;
            }
        }
    }

    pub(in crate::aggregations) fn merge(&mut self, other: Matrix) {
        if self.count == 0 {
            *self = other;
            return;
        }
        if other.count == 0 || self.fields.len() != other.fields.len() {
            return;
        }
        let mine = self.count as f64;
        let theirs = other.count as f64;
        self.count += other.count;
        let count = self.count as f64;
        let mut distances = Vec::with_capacity(self.fields.len());
        for (a, b) in self.fields.iter_mut().zip(&other.fields) {
            distances.push(b.sum / theirs - a.sum / mine);
            let distance = b.mean - a.mean;
            let square = distance * distance;
            a.fourth += b.fourth
                + square * square * mine * theirs * (mine * mine - mine * theirs + theirs * theirs)
                    / (count * count * count)
                + 6.0 * square * (mine * mine * b.second + theirs * theirs * a.second)
                    / (count * count)
                + 4.0 * distance * (mine * b.third - theirs * a.third) / count;
            a.third += b.third
                + square * distance * mine * theirs * (mine - theirs) / (count * count)
                + 3.0 * distance * (mine * b.second - theirs * a.second) / count;
            a.second += b.second + square * mine * theirs / count;
            a.mean = (mine * a.mean + theirs * b.mean) / count;
            a.sum += b.sum;
        }
        for (products, others) in self.products.iter_mut().zip(&other.products) {
            products
                .iter_mut()
                .zip(others)
                .for_each(|(product, other)| *product += other);
        }
        self.add_products(&distances, mine * theirs / count);
    }

    /// The covariance of two fields, by index.
    fn covariance(&self, a: usize, b: usize) -> f64 {
        let sum = if a == b {
            self.fields.get(a).map(|field| field.second)
        } else {
            let first = a.min(b);
            let second = a.max(b);
            self.products
                .get(first)
                .and_then(|products| products.get(second - first - 1))
                .copied()
        };
        sum.unwrap_or(f64::NAN) / (self.count as f64 - 1.0)
    }

    fn correlation(&self, a: usize, b: usize) -> f64 {
        if a == b {
            return 1.0;
        }
        let first = self.covariance(a, a);
        let second = self.covariance(b, b);
        // Without variance there is no correlation.
        if first == 0.0 || second == 0.0 {
            f64::NAN
        } else {
            self.covariance(a, b) / (first.sqrt() * second.sqrt())
        }
    }

    fn to_json(&self) -> Value {
        let mut order: Vec<(usize, &FieldMoments)> = self.fields.iter().enumerate().collect();
        map_order(&mut order, |(_, field)| field.name.as_str());
        let count = self.count as f64;
        let with_all = |of: &dyn Fn(usize) -> f64| -> Value {
            Value::Object(
                order
                    .iter()
                    .map(|(other, field)| (field.name.clone(), number(of(*other))))
                    .collect(),
            )
        };
        let shown = order.iter().map(|(position, field)| {
            budget::tick();
            json!({
                "name": field.name,
                "count": self.count,
                "mean": number(field.mean),
                "variance": number(self.covariance(*position, *position)),
                "skewness": number(count.sqrt() * field.third / field.second.powf(1.5)),
                "kurtosis": number(count * field.fourth / (field.second * field.second)),
                "covariance": with_all(&|other| self.covariance(*position, other)),
                "correlation": with_all(&|other| self.correlation(*position, other)),
            })
        });
        shown.collect()
    }
}

/// How several values of a document are reduced to one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mode {
    Avg,
    Min,
    Max,
    Sum,
    Median,
}

impl Mode {
    fn read(text: &str) -> Result<Self> {
        Ok(match text.to_lowercase().as_str() {
            "avg" => Mode::Avg,
            "min" => Mode::Min,
            "max" => Mode::Max,
            "sum" => Mode::Sum,
            "median" => Mode::Median,
            _ => {
                return Err(Error::illegal_argument(format!(
                    "Illegal sort mode: {text}"
                )));
            }
        })
    }

    /// Reduces `values`, which must be in ascending order, to one number.
    fn apply(self, values: &[f64]) -> Option<f64> {
        let first = values.first()?;
        let last = values.last()?;
        let sum = || values.iter().sum::<f64>();
        Some(match self {
            Mode::Min => *first,
            Mode::Max => *last,
            Mode::Sum => sum(),
            Mode::Avg => sum() / values.len() as f64,
            Mode::Median => {
                let upper = values.get(values.len() / 2)?;
                if values.len() % 2 == 1 {
                    *upper
                } else {
                    f64::midpoint(*values.get(values.len() / 2 - 1)?, *upper)
                }
            }
        })
    }
}

/// `matrix_stats` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct MatrixStatsAggregation {
    name: String,
    fields: Vec<ValuesParams>,
    mode: Mode,
}

impl MatrixStatsAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let mut names = Vec::new();
        let mut missing = Map::new();
        let mut mode = Mode::Avg;
        for field in params.node.fields() {
            let (key, value) = field?;
            let unexpected = |value: &Node<'_>| {
                Err(parsing_at(
                    value.location,
                    format!(
                        "Unexpected token {} [{key}] in [{name}].",
                        value.kind_name()
                    ),
                ))
            };
            match (key, &value.value) {
                ("fields", NodeValue::Text(text)) => names = vec![text.to_string()],
                ("fields", NodeValue::Array(_)) => {
                    for item in value.items() {
                        let item = item?;
                        match item.as_str() {
                            Some(text) => names.push(text.to_owned()),
                            None => return unexpected(item),
                        }
                    }
                }
                ("missing", NodeValue::Object(_)) => {
                    if let Value::Object(values) = value.to_value()? {
                        missing = values;
                    }
                }
                ("mode", NodeValue::Text(_)) => mode = Mode::read(&text_of(value)?)?,
                _ => return unexpected(value),
            }
        }
        names.sort_unstable();
        names.dedup();
        let values = |name: String| ValuesParams {
            missing: missing.remove(&name).filter(|value| !value.is_null()),
            field: Some(name),
            ..ValuesParams::default()
        };
        Ok(MatrixStatsAggregation {
            name: name.to_owned(),
            fields: names.into_iter().map(values).collect(),
            mode,
        })
    }
}

impl Aggregation for MatrixStatsAggregation {
    fn collector<'s>(
        &'s self,
        _subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        let mut names = Vec::new();
        let mut values = Vec::new();
        for params in &self.fields {
            let Some(field) = params.resolve("matrix_stats", Accepts::Anything, building)? else {
                continue;
            };
            let name = params.field.clone().unwrap_or_default();
            if matches!(
                field.kind,
                ValuesKind::Text | ValuesKind::Ip | ValuesKind::Point
            ) {
                let reason = format!(
                    "The values of [{name}] are not supported for aggregation {}",
                    self.name
                );
                return Err(Error::AggregationExecution {
                    reason,
                    cause: None,
                });
            }
            names.push(name);
            values.push(Doubles::new(field, building.query.now_millis)?);
        }
        if names.is_empty() {
            return Ok(Box::new(Unmapped));
        }
        Ok(Box::new(MatrixCollector {
            mode: self.mode,
            names,
            values,
            read: Vec::new(),
            found: Vec::new(),
            memory: Arc::clone(&building.memory),
        }))
    }

    fn finish(&self, partial: Partial, _subs: &Tree, _reducing: &Reducing) -> Result<Body> {
        let matrix = if let Partial::Matrix(matrix) = partial {
            matrix
        } else {
            Matrix::default()
        };
        let mut fields = Map::from_iter([("doc_count".to_owned(), matrix.count.into())]);
        if matrix.count > 0 {
            fields.insert("fields".to_owned(), matrix.to_json());
        }
        Ok(Body::Metric(Metric {
            typed: "matrix_stats",
            fields,
            numbers: Vec::new(),
        }))
    }

    fn takes_subs(&self) -> bool {
        false
    }
}

struct MatrixCollector {
    mode: Mode,
    names: Vec<String>,
    values: Vec<Doubles>,
    /// The batch's values in row-major order: a row per document, a column per field.
    read: Vec<Option<f64>>,
    /// Indexed by owning bucket.
    found: Vec<Matrix>,
    memory: Arc<Memory>,
}

impl Collector for MatrixCollector {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.values
            .iter_mut()
            .try_for_each(|values| values.open(leaf))
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        let width = self.values.len();
        self.read.clear();
        self.read.resize(width * batch.docs.len(), None);
        for (position, values) in self.values.iter_mut().enumerate() {
            values.read(batch)?;
            let mut from = 0;
            for documents in values.read.at.chunk_by(|a, b| a == b) {
                let to = from + documents.len();
                let number = values
                    .read
                    .values
                    .get(from..to)
                    .and_then(|values| self.mode.apply(values));
                let at = documents.first().map_or(0, |at| *at as usize);
                if let Some(slot) = self.read.get_mut(at * width + position) {
                    *slot = number.filter(|number| *number != f64::NEG_INFINITY);
                }
                from = to;
            }
        }
        for (at, numbers) in self.read.chunks(width).enumerate() {
            // A document that lacks one of the fields does not count.
            let Some(numbers) = numbers.iter().copied().collect::<Option<Vec<f64>>>() else {
                continue;
            };
            let owning = batch.owning.of(at) as usize;
            if self.found.len() <= owning {
                let names = &self.names;
                self.memory
                    .take((owning + 1 - self.found.len()) * Matrix::bytes(names))?;
                self.found.resize_with(owning + 1, || Matrix::new(names));
            }
            if let Some(matrix) = self.found.get_mut(owning) {
                matrix.add(&numbers);
            }
        }
        Ok(())
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        Ok(Partial::Matrix(
            self.found
                .get_mut(owning as usize)
                .map(std::mem::take)
                .unwrap_or_default(),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn documents_and_shards_can_be_added_in_any_grouping() {
        let documents = [[1.0, 2.0], [2.0, 3.0], [3.0, 5.0], [6.0, 10.0]];
        let names = ["a".to_owned(), "b".to_owned()];
        for parts in [vec![4], vec![2, 2], vec![1, 3], vec![0, 3, 1]] {
            let mut all = Matrix::default();
            let mut from = 0;
            for size in parts {
                let mut part = Matrix::new(&names);
                documents
                    .iter()
                    .skip(from)
                    .take(size)
                    .for_each(|values| part.add(values));
                all.merge(part);
                from += size;
            }
            let shown = all.to_json();
            for (path, expected) in [
                ("/0/mean", 3.0),
                ("/0/variance", 4.666_666_666_666_667),
                ("/0/skewness", 0.687_243_193_489_091_2),
                ("/0/kurtosis", 2.0),
                ("/0/covariance/b", 7.666_666_666_666_667),
                ("/1/correlation/a", 0.997_176_464_952_738),
                ("/1/skewness", 0.768_417_257_987_822_6),
            ] {
                let found = shown.pointer(path).and_then(Value::as_f64).unwrap();
                assert!((found - expected).abs() < 1e-9, "{path}: {found}");
            }
        }
    }

    #[test]
    fn one_document_has_no_distribution() {
        let mut matrix = Matrix::new(&["a".to_owned(), "b".to_owned()]);
        matrix.add(&[1.0, 2.0]);
        let shown = matrix.to_json();
        let expected = json!({"name": "a", "count": 1, "mean": 1.0, "variance": "NaN", "skewness": "NaN", "kurtosis": "NaN",
            "covariance": {"a": "NaN", "b": "NaN"}, "correlation": {"a": 1.0, "b": "NaN"}});
        assert_eq!(shown.get(0), Some(&expected));
    }
}
