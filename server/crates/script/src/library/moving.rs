//! `MovingFunctions`, for the `moving_fn` aggregation.

use super::{Call, Statics};
use crate::Value;
use crate::fault::{Flow, throw};
use crate::smoothing::Model;

const CLASS: &str = "MovingFunctions";

pub(super) const STATICS: Statics = &[
    (CLASS, "max/1", |call| {
        Ok(window(call)?.into_iter().fold(f64::NAN, f64::max).into())
    }),
    (CLASS, "min/1", |call| {
        Ok(window(call)?.into_iter().fold(f64::NAN, f64::min).into())
    }),
    (CLASS, "sum/1", |call| {
        super::streams::sum(
            None,
            &window(call)?
                .into_iter()
                .map(Value::Double)
                .collect::<Vec<_>>(),
        )
    }),
    (CLASS, "stdDev/2", |call| {
        let values = window(call)?;
        let mean = call.double(1)?;
        Ok((values
            .iter()
            .map(|value| (value - mean).powi(2))
            .sum::<f64>()
            / values.len() as f64)
            .sqrt()
            .into())
    }),
    (CLASS, "unweightedAvg/1", |call| {
        forecast(call, &Model::Simple)
    }),
    (CLASS, "linearWeightedAvg/1", |call| {
        forecast(call, &Model::Linear)
    }),
    (CLASS, "ewma/2", |call| {
        forecast(call, &Model::Ewma([call.double(1)?]))
    }),
    (CLASS, "holt/3", |call| {
        forecast(call, &Model::Holt([call.double(1)?, call.double(2)?]))
    }),
    (CLASS, "holtWinters/6", |call| {
        let period = call.int(4)?;
        let count = window(call)?.len();
        let settings = serde_json::json!({
            "alpha": call.double(1)?, "beta": call.double(2)?, "gamma": call.double(3)?,
            "period": period, "type": if call.args[5].boolean()? { "mult" } else { "add" },
        });
        match Model::read(
            "holt_winters",
            settings.as_object().cloned().unwrap_or_default(),
        )? {
            Some(model) if count == 0 || count >= model.least() => forecast(call, &model),
            _ => {
                let least = format!("(2 * period == 2 * {period} == {})", 2 * i64::from(period));
                throw!(
                    IllegalArgument,
                    "Holt-Winters aggregation requires at least {least} data-points to function.  Only [{count}] were provided."
                )
            }
        }
    }),
];

/// The first argument without its gaps.
fn window(call: &Call<'_, '_>) -> Flow<Vec<f64>> {
    call.args[0]
        .elements()?
        .iter()
        .filter(|value| !value.as_f64().is_some_and(f64::is_nan))
        .map(Value::double)
        .collect()
}

fn forecast(call: &Call<'_, '_>, model: &Model) -> Flow<Value> {
    Ok(model.forecast(&window(call)?, 1).pop().into())
}
