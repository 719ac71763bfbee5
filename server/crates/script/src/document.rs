//! A script's access to the current document.

use super::{Number, Numbers, Value};
use tandem_common::{Error, Result};

/// The document that a script runs on. The defaults describe a document without fields.
pub trait Document {
    /// Returns the slot of a field. A runner asks once for each name.
    ///
    /// # Errors
    /// The field is not mapped or has no doc values.
    fn field(&mut self, name: &str) -> Result<usize> {
        Err(Error::illegal_argument(format!(
            "No field found for [{name}] in mapping"
        )))
    }

    /// Whether the field is mapped.
    fn has_field(&mut self, _name: &str) -> bool {
        false
    }

    /// The number of values in a slot.
    fn count(&mut self, _field: usize) -> usize {
        0
    }

    /// A value of a slot, in sorted order; `None` past the last.
    fn value(&mut self, _field: usize, _index: usize) -> Option<Value> {
        None
    }

    /// The first value of a slot, if that is a number or a boolean.
    fn number(&mut self, field: usize) -> Option<Number> {
        Number::of(&self.value(field, 0)?)
    }

    /// The latitude and longitude of the first value of a slot, if that is a geo point.
    fn point(&mut self, field: usize) -> Option<(f64, f64)> {
        if let Value::Point(latitude, longitude) = self.value(field, 0)? {
            Some((latitude, longitude))
        } else {
            None
        }
    }

    /// The vector in the slot of a `knn_vector` field.
    fn vector(&mut self, _field: usize) -> Option<&[f32]> {
        None
    }

    /// `_score`.
    fn score(&mut self) -> f64 {
        0.0
    }

    /// Moves to a document of the current batch. See [`crate::Runner::run_batch`].
    fn select(&mut self, _place: usize) {}

    /// [`Self::number`] of each document of the batch.
    fn numbers(&mut self, field: usize, count: usize) -> Numbers {
        let number = |place| {
            self.select(place);
            self.number(field)
        };
        (0..count).map(number).collect()
    }

    /// [`Self::score`] of each document of the batch.
    fn scores(&mut self, count: usize) -> Numbers {
        let score = |place| {
            self.select(place);
            Number::double(self.score())
        };
        (0..count).map(score).collect()
    }

    /// `params._source`. A runner asks once per run.
    ///
    /// # Errors
    /// The source cannot be read.
    fn source(&mut self) -> Result<Value> {
        Ok(Value::Null)
    }

    /// `randomScore(seed[, field])`.
    ///
    /// # Errors
    /// The field cannot be read.
    fn random_score(&mut self, _seed: i32, _field: Option<&str>) -> Result<f64> {
        Err(Error::illegal_argument("[randomScore] needs a document"))
    }

    /// `termFreq`, `totalTermFreq` or `sumTotalTermFreq`.
    ///
    /// # Errors
    /// The field cannot be read.
    fn term_statistic(&mut self, function: &str, _field: &str, _term: &str) -> Result<Value> {
        Err(Error::illegal_argument(format!(
            "[{function}] needs a document"
        )))
    }

    /// `emit(value)` or `emit(lat, lon)`.
    ///
    /// # Errors
    /// The document has too many values.
    fn emit(&mut self, _arguments: &[Value]) -> Result<()> {
        Err(Error::illegal_argument("[emit] needs a document"))
    }

    /// Whether the score is being explained. Otherwise `explanation` is null.
    fn is_explaining(&self) -> bool {
        false
    }

    /// `explanation.set(description)`.
    fn explain(&mut self, _description: &str) {}
}

/// The argument for contexts without `doc`.
#[derive(Clone, Copy, Debug)]
pub struct NoDocument;

impl Document for NoDocument {}
