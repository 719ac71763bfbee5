//! A node of an explanation.

use crate::SortValue;
use serde::{Serialize, Serializer};
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};
use tandem_common::json::java_double;
use tandem_common::{Error, Result};
use tantivy::Score;

/// The size up to which an explanation is repeated in full.
const REPEATED_NODES_MAX: usize = 256;

/// A value, how it was computed, and the values that it was computed from.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Explanation {
    #[serde(skip)]
    pub(crate) matched: bool,
    value: Number,
    pub(crate) description: String,
    pub(super) details: Vec<Explanation>,
}

#[derive(Clone, Copy, Debug)]
enum Number {
    Float(f32),
    Double(f64),
    Long(i64),
}

impl Explanation {
    pub(crate) fn new(value: Score, description: impl Into<String>) -> Self {
        Explanation {
            matched: true,
            value: Number::Float(value),
            description: description.into(),
            details: Vec::new(),
        }
    }

    pub(crate) fn long(value: i64, description: &str) -> Self {
        Explanation {
            value: Number::Long(value),
            ..Self::new(0.0, description)
        }
    }

    pub(crate) fn double(value: f64, description: &str) -> Self {
        Explanation {
            value: Number::Double(value),
            ..Self::new(0.0, description)
        }
    }

    /// Says why a document does not match.
    pub(crate) fn miss(description: impl Into<String>) -> Self {
        Explanation {
            matched: false,
            ..Self::new(0.0, description)
        }
    }

    /// Converts tantivy's explanation, whose parts are accessible only by serializing it.
    pub(super) fn of_library(explanation: &tantivy::query::Explanation) -> Self {
        fn convert(json: &Value) -> Explanation {
            Explanation::new(
                json["value"].as_f64().unwrap_or_default() as Score,
                json["description"].as_str().unwrap_or_default(),
            )
            .with(
                json["details"]
                    .as_array()
                    .into_iter()
                    .flatten()
                    .map(convert),
            )
        }
        convert(&serde_json::to_value(explanation).unwrap_or_default())
    }

    pub(crate) fn with(mut self, details: impl IntoIterator<Item = Explanation>) -> Self {
        self.details.extend(details);
        self
    }

    /// Returns a copy, without the details if there are too many. Nested repetitions would
    /// otherwise grow exponentially.
    pub(crate) fn repeated(&self) -> Self {
        if self.nodes() <= REPEATED_NODES_MAX {
            self.clone()
        } else {
            Self::new(self.value(), self.description.as_str())
        }
    }

    fn nodes(&self) -> usize {
        1 + self.details.iter().map(Self::nodes).sum::<usize>()
    }

    pub(crate) fn value(&self) -> Score {
        match self.value {
            Number::Float(value) => value,
            Number::Double(value) => value as Score,
            Number::Long(value) => value as Score,
        }
    }

    pub(crate) fn set_value(&mut self, value: Score) {
        self.value = Number::Float(value);
    }

    pub(crate) fn to_json(&self) -> Result<Box<RawValue>> {
        to_raw_value(self)
            .map_err(|error| Error::internal(format!("an explanation cannot be written: {error}")))
    }
}

impl Serialize for Number {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match *self {
            Number::Float(value) if value.is_finite() => serializer.serialize_f32(value),
            Number::Float(value) => SortValue::Float(value).to_json().serialize(serializer),
            Number::Double(value) => SortValue::Double(value).to_json().serialize(serializer),
            Number::Long(value) => serializer.serialize_i64(value),
        }
    }
}

/// Prints a number as Java's `Float.toString` does.
pub(crate) fn java_float(value: f32) -> String {
    java_double(value.to_string().parse().unwrap_or(f64::NAN))
}
