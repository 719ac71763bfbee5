//! `POST /_console/load`: reads a chunk of a file for the console's drop target, which cannot run
//! [`tandem_load`] itself.
//!
//! It reads no index and stores nothing. The page keeps the state between its requests, and sends
//! the bulk requests itself.

use crate::framework::respond::Response;
use crate::{App, Call};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::Deserialize;
use serde_json::{Value, json};
use tandem_common::{Error, Result};
use tandem_load::{Conversion, Destination, Options, Plan, Survey};

/// It has one of `survey`, `surveys` and `conversion`, which says what to do.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Step {
    options: Options,
    /// The next bytes of the file, as base64.
    chunk: String,
    is_last: bool,
    survey: Option<Survey>,
    surveys: Option<Vec<Survey>>,
    /// The mapping of the index, for a plan.
    mappings: Value,
    /// Whether the index exists, for a plan.
    exists: bool,
    conversion: Option<Conversion>,
}

pub(super) async fn step(_app: App, call: Call) -> Result<Response> {
    let step: Step = serde_json::from_value(call.required_json()?)
        .map_err(|error| Error::parse(error.to_string()))?;
    let chunk = STANDARD
        .decode(&step.chunk)
        .map_err(|error| Error::parse(format!("[chunk] is not base64: {error}")))?;
    match (step.survey, step.surveys, step.conversion) {
        (Some(mut survey), None, None) => {
            survey.read(&chunk, step.is_last, &step.options)?;
            Response::ok(&json!({"survey": survey}))
        }
        (None, Some(surveys), None) => Response::ok(&Plan::new(
            &surveys,
            &step.options,
            Destination {
                mapping: &step.mappings,
                exists: step.exists,
            },
        )?),
        (None, None, Some(mut conversion)) => {
            let batch = conversion.read(&chunk, step.is_last, &step.options)?;
            Response::ok(
                &json!({"conversion": conversion, "items": batch.items, "refusals": batch.refusals}),
            )
        }
        _ => Err(Error::illegal_argument(
            "exactly one of [survey], [surveys] and [conversion] is required",
        )),
    }
}
