//! Errors inside a response.

use crate::untyped;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::borrow::Cow;
use tandem_macros::response;

/// An error inside a response. Its keys depend on its type, so it shares the open schema of the
/// errors of failed requests.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "Value")]
pub struct ErrorJson(pub Value);

impl ErrorJson {
    /// Returns its `type`.
    pub fn type_name(&self) -> &str {
        untyped::text(&self.0["type"])
    }

    /// Returns its reason, with that of its cause.
    pub fn reason(&self) -> String {
        untyped::reason(&self.0)
    }
}

impl TryFrom<Value> for ErrorJson {
    type Error = &'static str;

    fn try_from(error: Value) -> Result<Self, Self::Error> {
        if error["type"].is_string() && error.get("reason").is_some() {
            Ok(Self(error))
        } else {
            Err("an error lacks `type` or `reason`")
        }
    }
}

impl JsonSchema for ErrorJson {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "ErrorJson".into()
    }

    fn json_schema(_generator: &mut SchemaGenerator) -> Schema {
        Schema::new_ref("#/components/schemas/ErrorCause".to_owned())
    }
}

/// An error, and when it happened in epoch milliseconds.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct FailureJson {
    #[serde(flatten)]
    pub error: ErrorJson,
    pub at_millis: Option<i64>,
}
