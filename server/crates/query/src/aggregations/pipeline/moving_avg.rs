//! `moving_avg`: a moving average over the buckets of a histogram, by one of several models, with
//! predictions.

use super::{GapPolicy, Pipeline, format, lacking, not_in_histogram, parents, simple};
use crate::aggregations::answer::{BucketList, Row};
use crate::aggregations::format::number;
use crate::aggregations::partial::Key;
use crate::aggregations::tree::{Entry, Reducing, Tree};
use crate::query::parsing_at;
use serde_json::{Map, Value};
use tandem_common::json::{Node, NodeValue, Params, java_double, long_of, text_of};
use tandem_common::{Error, Result, budget};
use tandem_script::DecimalFormat;
use tandem_script::smoothing::Model;

/// The default `window`.
const WINDOW_DEFAULT: usize = 5;
/// The upper limit of `predict`.
const PREDICTIONS_MAX: i64 = 10_000;

/// `moving_avg` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct MovingAverage {
    path: String,
    gaps: GapPolicy,
    format: Option<DecimalFormat>,
    window: usize,
    model: Model,
    /// `predict`
    predictions: usize,
    /// `minimize`: whether the coefficients of the model are fitted to the data.
    is_fitted: bool,
}

impl MovingAverage {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let mut path = None;
        let mut gaps = GapPolicy::Skip;
        let mut window = WINDOW_DEFAULT;
        let mut predictions = None;
        let mut model = "simple".to_owned();
        let mut settings = Map::new();
        let mut fits = None;
        for field in params.node.fields() {
            let (key, value) = field?;
            match (key, &value.value) {
                ("buckets_path", NodeValue::Text(text)) => path = Some(text.to_string()),
                ("buckets_path", NodeValue::Array(_)) => {
                    path = value.items().next().transpose()?.map(text_of).transpose()?
                }
                ("gap_policy", NodeValue::Text(_)) => {
                    gaps = GapPolicy::read(&params)
                        .map_err(|cause| parsing_at(value.location, cause.to_string()))?;
                }
                ("format", NodeValue::Text(_)) => {}
                ("model", NodeValue::Text(text)) => model = text.to_string(),
                ("window", NodeValue::Number(_)) => window = window_of(name, value, predictions)?,
                ("predict", NodeValue::Number(_)) => {
                    predictions = Some(predictions_of(name, value)?)
                }
                ("minimize", NodeValue::Bool(flag)) => fits = Some(*flag),
                ("settings", NodeValue::Object(_)) => {
                    if let Value::Object(given) = value.to_value()? {
                        settings = given;
                    }
                }
                _ => {
                    return Err(parsing_at(
                        value.location,
                        format!(
                            "Unknown key for a {} in [{name}]: [{key}].",
                            value.kind_name()
                        ),
                    ));
                }
            }
        }
        let close = params.close();
        let path = path.ok_or_else(|| {
            parsing_at(
                close,
                format!("Missing required field [buckets_path] for movingAvg aggregation [{name}]"),
            )
        })?;
        let read = Model::read(&model, settings).map_err(|cause| {
            let reason = format!("Could not parse settings for model [{model}].");
            Error::Parsing {
                reason,
                position: Some(close),
                cause: Some(Box::new(cause)),
            }
        })?;
        let mut read = read.ok_or_else(|| {
            parsing_at(
                close,
                format!("no [moving_avg_model] registered for [{model}]"),
            )
        })?;
        if window < read.least() {
            let least = read.least();
            let reason = "Field [window] must be at least twice as large as the period when using Holt-Winters.  Value provided was";
            return Err(Error::illegal_argument(format!(
                "{reason} [{window}], which is less than (2*period) == {least}"
            )));
        }
        if fits == Some(true) && read.coefficients().is_empty() {
            let reason =
                format!("The [{model}] model cannot be minimized for aggregation [{name}]");
            return Err(Error::ActionRequestValidation {
                reasons: vec![reason],
            });
        }
        Ok(MovingAverage {
            path,
            gaps,
            format: format(&params)?,
            window,
            is_fitted: fits.unwrap_or(matches!(read, Model::HoltWinters(..))),
            model: read,
            predictions: predictions.unwrap_or_default() as usize,
        })
    }

    /// Returns the last `window` values.
    fn last<'v>(&self, values: &'v [f64]) -> &'v [f64] {
        values
            .get(values.len().saturating_sub(self.window)..)
            .unwrap_or_default()
    }

    /// Returns the model with the coefficients that best predict the last window from the previous
    /// one.
    ///
    /// OpenSearch uses simulated annealing, whose result varies between runs. This uses a
    /// deterministic coordinate search.
    fn fitted(&self, values: &[f64]) -> Model {
        let mut best = self.model.clone();
        let Some(behind) = values
            .len()
            .checked_sub(self.window)
            .filter(|behind| *behind >= self.window)
        else {
            return best;
        };
        let (before, wanted) = values.split_at(behind);
        let error = |model: &Model| -> f64 {
            budget::spend(wanted.len() / 8);
            let forecast = model.forecast(self.last(before), wanted.len());
            forecast
                .iter()
                .zip(wanted)
                .map(|(found, wanted)| (found - wanted).powi(2))
                .sum()
        };
        let mut least = error(&best);
        for _ in 0..3 {
            for at in 0..best.coefficients().len() {
                for step in 0..=20_u8 {
                    let mut model = best.clone();
                    if let Some(coefficient) = model.coefficients().get_mut(at) {
                        *coefficient = f64::from(step) / 20.0;
                    }
                    let found = error(&model);
                    if found < least {
                        (best, least) = (model, found);
                    }
                }
            }
        }
        best
    }
}

fn window_of(name: &str, value: &Node<'_>, predictions: Option<i64>) -> Result<usize> {
    let window = usize::try_from(long_of(value)?)
        .ok()
        .filter(|window| *window > 0);
    window.ok_or_else(|| {
        // OpenSearch prints the value of `predict` here.
        let supplied =
            predictions.map_or_else(|| "null".to_owned(), |predictions| predictions.to_string());
        let reason = "value must be a positive, non-zero integer.  Value supplied was";
        parsing_at(
            value.location,
            format!("[window] {reason} [{supplied}] in [{name}]."),
        )
    })
}

fn predictions_of(name: &str, value: &Node<'_>) -> Result<i64> {
    let predictions = long_of(value)?;
    if predictions > PREDICTIONS_MAX {
        return Err(parsing_at(
            value.location,
            format!("[predict] value must be at most {PREDICTIONS_MAX} in [{name}]."),
        ));
    }
    if predictions > 0 {
        return Ok(predictions);
    }
    let reason = "value must be a positive integer.  Value supplied was";
    Err(parsing_at(
        value.location,
        format!("[predict] {reason} [{predictions}] in [{name}]."),
    ))
}

/// Infers a histogram's interval from its keys.
fn interval(rows: &[Row]) -> Result<f64> {
    let keys: Vec<f64> = rows
        .iter()
        .filter_map(|row| {
            if let Key::Double(key) = row.key {
                Some(key)
            } else {
                None
            }
        })
        .collect();
    let least = keys
        .iter()
        .zip(keys.iter().skip(1))
        .map(|(a, b)| (b - a).abs())
        .reduce(f64::min);
    least.filter(|interval| *interval > 0.0).ok_or_else(|| {
        Error::illegal_argument(
            "[moving_avg] needs at least two buckets of a [histogram] to [predict]",
        )
    })
}

/// A bucket without documents.
fn empty_row(key: f64) -> Row {
    let fields = Map::from_iter([
        ("key".to_owned(), number(key)),
        ("doc_count".to_owned(), 0.into()),
    ]);
    Row {
        name: java_double(key),
        key: Key::Double(key),
        doc_count: 0,
        fields,
        subs: Vec::new(),
    }
}

impl Pipeline for MovingAverage {
    fn check(&self, name: &str, parent: Option<&Entry>, beside: &Tree) -> Option<String> {
        not_in_histogram("moving_avg", name, parent).or_else(|| lacking(&self.path, beside))
    }

    fn paths(&self) -> Vec<&str> {
        vec![&self.path]
    }

    fn within(
        &self,
        name: &str,
        meta: Option<&Value>,
        buckets: &mut BucketList,
        reducing: &Reducing,
    ) -> Result<()> {
        let add = |row: &mut Row, value: f64| {
            parents::add(
                row,
                name,
                meta,
                simple("simple_value", value, self.format.as_ref()),
            )
        };
        let found = buckets
            .rows
            .iter()
            .map(|row| {
                self.gaps
                    .number(row, &self.path)
                    .map(|number| number.unwrap_or(f64::NAN))
            })
            .collect::<Result<Vec<f64>>>()?;
        let all: Vec<f64> = found
            .iter()
            .copied()
            .filter(|value| !value.is_nan())
            .collect();
        let model = if self.is_fitted {
            self.fitted(&all)
        } else {
            self.model.clone()
        };
        let mut values = Vec::with_capacity(all.len());
        let mut last = 0;
        for (at, (row, value)) in buckets.rows.iter_mut().zip(&found).enumerate() {
            if value.is_nan() {
                continue;
            }
            let window = self.last(&values);
            budget::spend(window.len() / 8);
            if window.len() >= model.least() {
                add(
                    row,
                    model
                        .forecast(window, 1)
                        .first()
                        .copied()
                        .unwrap_or(f64::NAN),
                );
            }
            values.push(*value);
            last = at;
        }
        if self.predictions == 0 || buckets.rows.is_empty() {
            return Ok(());
        }
        let interval = if buckets.dates.is_some() {
            0.0
        } else {
            interval(&buckets.rows)?
        };
        for (at, value) in (last + 1..).zip(model.forecast(self.last(&values), self.predictions)) {
            if buckets.rows.len() <= at {
                reducing.add_buckets(1)?;
                let key = buckets
                    .rows
                    .last()
                    .and_then(|row| row.key.number())
                    .unwrap_or_default();
                buckets.rows.push(buckets.dates.as_ref().map_or_else(
                    || empty_row(key + interval),
                    |dates| dates.row_after(key as i64),
                ));
            }
            if let Some(row) = buckets.rows.get_mut(at) {
                add(row, value);
            }
        }
        Ok(())
    }
}
