//! The models of `moving_avg` and `MovingFunctions`: simple, linear, and single, double and triple
//! exponential smoothing.

use serde_json::{Map, Value};
use tandem_common::json::java_double;
use tandem_common::{Error, Result};

/// Added to all values with multiplicative seasonality, so that nothing is divided by zero.
const PADDING: f64 = 0.000_000_000_1;

/// A model with its settings.
#[derive(Clone, Debug, PartialEq)]
pub enum Model {
    /// The arithmetic mean.
    Simple,
    /// A mean with linear weights.
    Linear,
    /// Exponentially weighted, by `alpha`.
    Ewma([f64; 1]),
    /// Holt's linear trend, by `alpha` and `beta`.
    Holt([f64; 2]),
    /// Holt-Winters, by `alpha`, `beta` and `gamma`.
    HoltWinters([f64; 3], Seasons),
}

/// The seasonality of Holt-Winters.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Seasons {
    period: usize,
    is_multiplicative: bool,
    padding: f64,
}

/// Takes a coefficient from 0 to 1 out of settings.
fn coefficient(settings: &mut Map<String, Value>, name: &str, usual: f64) -> Result<f64> {
    let Some(value) = settings.remove(name).filter(|value| !value.is_null()) else {
        return Ok(usual);
    };
    match value.as_f64() {
        Some(coefficient) if (0.0..=1.0).contains(&coefficient) => Ok(coefficient),
        Some(coefficient) => {
            let coefficient = java_double(coefficient);
            Err(Error::parse(format!(
                "Parameter [{name}] must be between 0-1 inclusive.  Providedvalue was [{coefficient}]"
            )))
        }
        None => Err(Error::parse(format!(
            "Parameter [{name}] must be a double, type `{}` provided instead",
            type_name(&value)
        ))),
    }
}

/// Returns Java's name for the type of a value.
fn type_name(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "Boolean",
        Value::Number(number) if number.is_f64() => "Double",
        Value::Number(_) => "Integer",
        Value::String(_) => "String",
        Value::Array(_) => "ArrayList",
        Value::Object(_) => "HashMap",
    }
}

impl Seasons {
    fn read(settings: &mut Map<String, Value>) -> Result<Self> {
        let period = match settings.remove("period") {
            None | Some(Value::Null) => 1,
            Some(value) => value.as_f64().map(|period| period as i64).ok_or_else(|| {
                Error::parse(format!(
                    "Parameter [period] must be an integer, type `{}` provided instead",
                    type_name(&value)
                ))
            })?,
        };
        let period = usize::try_from(period).ok().filter(|period| *period > 0);
        let period =
            period.ok_or_else(|| Error::parse("Parameter [period] must be greater than 0"))?;
        let is_multiplicative = match settings.remove("type") {
            None | Some(Value::Null) => false,
            Some(value) => match value.as_str() {
                Some("add") => false,
                Some("mult") => true,
                Some(other) => {
                    return Err(Error::parse(format!(
                        "failed to parse seasonality type [{other}]. accepted values are [[add, mult]]"
                    )));
                }
                None => {
                    let found = type_name(&value);
                    return Err(Error::parse(format!(
                        "Parameter [type] must be a String, type `{found}` provided instead"
                    )));
                }
            },
        };
        let pads = match settings.remove("pad") {
            None | Some(Value::Null) => is_multiplicative,
            Some(value) => value.as_bool().ok_or_else(|| {
                Error::parse(format!(
                    "Parameter [pad] must be a boolean, type `{}` provided instead",
                    type_name(&value)
                ))
            })?,
        };
        Ok(Seasons {
            period,
            is_multiplicative,
            padding: if is_multiplicative && pads {
                PADDING
            } else {
                0.0
            },
        })
    }
}

impl Model {
    /// Reads the model with this name. Returns `None` if the name is unknown.
    ///
    /// # Errors
    /// The model does not support one of the settings.
    pub fn read(name: &str, mut settings: Map<String, Value>) -> Result<Option<Self>> {
        let mut get = |name: &str, usual: f64| coefficient(&mut settings, name, usual);
        let model = match name {
            "simple" => Model::Simple,
            "linear" => Model::Linear,
            "ewma" => Model::Ewma([get("alpha", 0.3)?]),
            "holt" => Model::Holt([get("alpha", 0.3)?, get("beta", 0.1)?]),
            "holt_winters" => {
                let coefficients = [get("alpha", 0.3)?, get("beta", 0.1)?, get("gamma", 0.3)?];
                Model::HoltWinters(coefficients, Seasons::read(&mut settings)?)
            }
            _ => return Ok(None),
        };
        if !settings.is_empty() {
            let names: Vec<&str> = settings.keys().map(String::as_str).collect();
            return Err(Error::parse(format!(
                "Unrecognized parameter(s): [[{}]]",
                names.join(", ")
            )));
        }
        Ok(Some(model))
    }

    /// The minimum number of values.
    pub fn least(&self) -> usize {
        if let Model::HoltWinters(_, seasons) = self {
            seasons.period.saturating_mul(2)
        } else {
            1
        }
    }

    /// The coefficients that can be fitted to the data.
    pub fn coefficients(&mut self) -> &mut [f64] {
        match self {
            Model::Simple | Model::Linear => &mut [],
            Model::Ewma(coefficients) => coefficients,
            Model::Holt(coefficients) => coefficients,
            Model::HoltWinters(coefficients, _) => coefficients,
        }
    }

    /// Predicts the next values of a series. They are NaN if the series is too short.
    pub fn forecast(&self, values: &[f64], count: usize) -> Vec<f64> {
        if values.len() < self.least() {
            return vec![f64::NAN; count];
        }
        match self {
            Model::Simple => vec![values.iter().sum::<f64>() / values.len() as f64; count],
            Model::Linear => {
                // OpenSearch starts the sum of weights at 1.
                let weighted =
                    (1_u32..)
                        .zip(values)
                        .fold((0.0, 1.0), |(sum, weights), (weight, value)| {
                            let weight = f64::from(weight);
                            (sum + value * weight, weights + weight)
                        });
                vec![weighted.0 / weighted.1; count]
            }
            Model::Ewma([alpha]) => {
                let smoothed = values
                    .iter()
                    .copied()
                    .reduce(|smoothed, value| value * alpha + smoothed * (1.0 - alpha));
                vec![smoothed.unwrap_or(f64::NAN); count]
            }
            Model::Holt([alpha, beta]) => {
                let mut level = values.first().copied().unwrap_or_default();
                let mut trend = 0.0;
                for value in values.iter().skip(1) {
                    let before = level;
                    level = alpha * value + (1.0 - alpha) * (before + trend);
                    trend = beta * (level - before) + (1.0 - beta) * trend;
                }
                (0..count).map(|step| level + step as f64 * trend).collect()
            }
            Model::HoltWinters(coefficients, seasons) => {
                seasons.forecast(*coefficients, values, count)
            }
        }
    }
}

impl Seasons {
    fn forecast(&self, [alpha, beta, gamma]: [f64; 3], values: &[f64], count: usize) -> Vec<f64> {
        let values: Vec<f64> = values.iter().map(|value| value + self.padding).collect();
        let period = self.period;
        let (first, rest) = values.split_at(period.min(values.len()));
        let mut level = first.iter().sum::<f64>() / period as f64;
        let mut trend = 0.0;
        let mut seasonal: Vec<f64> = first
            .iter()
            .map(|value| if level == 0.0 { 0.0 } else { value / level })
            .collect();
        for (at, value) in rest.iter().enumerate() {
            let season = seasonal.get(at).copied().unwrap_or_default();
            let before = level;
            let without = if self.is_multiplicative {
                value / season
            } else {
                value - season
            };
            level = alpha * without + (1.0 - alpha) * (before + trend);
            let next = if self.is_multiplicative {
                value / (before + trend)
            } else {
                value - (before - trend)
            };
            seasonal.push(gamma * next + (1.0 - gamma) * season);
            trend = beta * (level - before) + (1.0 - beta) * trend;
        }
        let last = seasonal.len().saturating_sub(period);
        let each = (0..count).map(|step| {
            let season = seasonal
                .get(last + step % period)
                .copied()
                .unwrap_or_default();
            let expected = level + (step + 1) as f64 * trend;
            if self.is_multiplicative {
                expected * season
            } else {
                expected + season
            }
        });
        each.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn model(name: &str, settings: Value) -> Result<Model> {
        let Value::Object(settings) = settings else {
            panic!("settings are an object")
        };
        Model::read(name, settings).map(Option::unwrap)
    }

    #[test]
    fn forecasts_are_those_of_opensearch() {
        for (name, settings, values, expected) in [
            ("simple", json!({}), vec![5.0, 9.0, 13.0], vec![9.0]),
            ("linear", json!({}), vec![1.0, 5.0], vec![2.75]),
            (
                "linear",
                json!({}),
                vec![1.0, 5.0, 9.0],
                vec![5.428_571_428_571_429],
            ),
            (
                "ewma",
                json!({"alpha": 0.5}),
                vec![9.0, 13.0, 17.0],
                vec![14.0],
            ),
            ("holt", json!({}), vec![1.0, 5.0, 9.0], vec![4.324]),
            (
                "holt",
                json!({}),
                vec![9.0, 13.0, 17.0, 21.0],
                vec![15.151_079_999_999_997, 15.722_147_999_999_997],
            ),
            (
                "holt_winters",
                json!({"period": 2}),
                vec![9.0, 13.0, 17.0, 21.0],
                vec![17.583_881_818_181_816, 18.987_399_999_999_997],
            ),
            (
                "holt_winters",
                json!({"period": 2, "type": "mult"}),
                vec![1.0, 5.0, 9.0, 13.0],
                vec![12.025_119_999_634_782],
            ),
        ] {
            let found = model(name, settings)
                .unwrap()
                .forecast(&values, expected.len());
            let is_near = found
                .iter()
                .zip(&expected)
                .all(|(found, expected)| (found - expected).abs() < 1e-9);
            assert!(
                is_near && found.len() == expected.len(),
                "{name} {values:?}: {found:?}"
            );
        }
        assert!(
            model("holt_winters", json!({"period": 2}))
                .unwrap()
                .forecast(&[1.0, 2.0, 3.0], 1)
                .iter()
                .all(|value| value.is_nan())
        );
    }

    #[test]
    fn invalid_settings_are_rejected() {
        for (name, settings, reason) in [
            (
                "ewma",
                json!({"alpha": 2}),
                "Parameter [alpha] must be between 0-1 inclusive.  Providedvalue was [2.0]",
            ),
            (
                "ewma",
                json!({"alpha": "a"}),
                "Parameter [alpha] must be a double, type `String` provided instead",
            ),
            (
                "ewma",
                json!({"foo": 2}),
                "Unrecognized parameter(s): [[foo]]",
            ),
            (
                "linear",
                json!({"a": 1}),
                "Unrecognized parameter(s): [[a]]",
            ),
            (
                "holt_winters",
                json!({"period": 0}),
                "Parameter [period] must be greater than 0",
            ),
        ] {
            assert_eq!(model(name, settings).unwrap_err().to_string(), reason);
        }
    }
}
