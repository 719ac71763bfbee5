//! A node of an explanation.

use crate::search::SortValue;
use serde_json::{Value, json};
use tandem_common::json::java_double;
use tantivy::Score;

/// The size up to which an explanation is repeated in full.
const REPEATED_NODES_MAX: usize = 256;

/// A value, how it was computed, and the values that it was computed from.
#[derive(Clone, Debug)]
pub(in crate::search) struct Explanation {
    pub(in crate::search) matched: bool,
    value: Number,
    pub(in crate::search) description: String,
    pub(super) details: Vec<Explanation>,
}

#[derive(Clone, Copy, Debug)]
enum Number {
    Float(f32),
    Double(f64),
    Long(i64),
}

impl Explanation {
    pub(in crate::search) fn new(value: Score, description: impl Into<String>) -> Self {
        Explanation { matched: true, value: Number::Float(value), description: description.into(), details: Vec::new() }
    }

    pub(in crate::search) fn long(value: i64, description: &str) -> Self {
        Explanation { value: Number::Long(value), ..Self::new(0.0, description) }
    }

    pub(in crate::search) fn double(value: f64, description: &str) -> Self {
        Explanation { value: Number::Double(value), ..Self::new(0.0, description) }
    }

    /// Says why a document does not match.
    pub(in crate::search) fn miss(description: impl Into<String>) -> Self {
        Explanation { matched: false, ..Self::new(0.0, description) }
    }

    /// Converts tantivy's explanation, whose parts are accessible only by serializing it.
    pub(super) fn of_library(explanation: &tantivy::query::Explanation) -> Self {
        fn convert(json: &Value) -> Explanation {
            Explanation::new(json["value"].as_f64().unwrap_or_default() as Score, json["description"].as_str().unwrap_or_default())
                .with(json["details"].as_array().into_iter().flatten().map(convert))
        }
        convert(&serde_json::to_value(explanation).unwrap_or_default())
    }

    pub(in crate::search) fn with(mut self, details: impl IntoIterator<Item = Explanation>) -> Self {
        self.details.extend(details);
        self
    }

    /// Returns a copy, without details if they are many. Nested repetitions would otherwise grow exponentially.
    pub(in crate::search) fn repeated(&self) -> Self {
        if self.nodes() <= REPEATED_NODES_MAX { self.clone() } else { Self::new(self.value(), self.description.as_str()) }
    }

    fn nodes(&self) -> usize {
        1 + self.details.iter().map(Self::nodes).sum::<usize>()
    }

    pub(in crate::search) fn value(&self) -> Score {
        match self.value {
            Number::Float(value) => value,
            Number::Double(value) => value as Score,
            Number::Long(value) => value as Score,
        }
    }

    pub(in crate::search) fn to_json(&self) -> Value {
        let value = match self.value {
            Number::Float(value) => SortValue::Float(value).to_json(),
            Number::Double(value) => SortValue::Double(value).to_json(),
            Number::Long(value) => value.into(),
        };
        let mut json = json!({"value": value, "description": self.description});
        json["details"] = self.details.iter().map(Self::to_json).collect();
        json
    }
}

/// Prints a number as Java's `Float.toString` does.
pub(in crate::search) fn java_float(value: f32) -> String {
    java_double(value.to_string().parse().unwrap_or(f64::NAN))
}
