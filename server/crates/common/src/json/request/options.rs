//! Reads an object that has no locations, such as a stored definition.

use crate::error::{Error, Result};
use serde_json::{Map, Value};

/// Typed access to the options of an object. Each of OpenSearch's parsers words its errors
/// differently, so the implementor supplies them.
pub trait Options<'a> {
    /// What errors call an array, such as "a list".
    const LIST: &'static str;
    /// Whether a boolean may be written as a string.
    const QUOTED_FLAGS: bool;

    /// Returns an option. `null` counts as absent.
    fn get(&self, key: &str) -> Option<&'a Value>;

    /// Returns the error for an option of the wrong type. `expected` describes the right one, such
    /// as "a string".
    fn mistyped(&self, key: &str, expected: &str, found: &Value) -> Error;

    /// Returns the error for a required option that is absent.
    fn missing(&self, key: &str) -> Error;

    /// Fails if an option is absent.
    fn present<T>(&self, key: &str, value: Option<T>) -> Result<T> {
        value.ok_or_else(|| self.missing(key))
    }

    /// Reads an option with `read`, which returns `None` for a value that is not `expected`.
    fn typed<T>(
        &self,
        key: &str,
        expected: &str,
        read: impl FnOnce(&'a Value) -> Option<T>,
    ) -> Result<Option<T>> {
        self.get(key)
            .map(|value| read(value).ok_or_else(|| self.mistyped(key, expected, value)))
            .transpose()
    }

    /// Reads a string.
    fn optional_text(&self, key: &str) -> Result<Option<&'a str>> {
        self.typed(key, "a string", Value::as_str)
    }

    /// Reads a required string.
    fn text(&self, key: &str) -> Result<String> {
        self.present(key, self.optional_text(key)?)
            .map(str::to_owned)
    }

    /// Reads a string that has a default.
    fn text_or(&self, key: &str, default: &str) -> Result<String> {
        Ok(self.optional_text(key)?.unwrap_or(default).to_owned())
    }

    /// Reads a boolean.
    fn optional_flag(&self, key: &str) -> Result<Option<bool>> {
        self.typed(key, "a boolean", |value| match value.as_str() {
            Some(text) if Self::QUOTED_FLAGS => value.as_bool().or_else(|| text.parse().ok()),
            _ => value.as_bool(),
        })
    }

    /// Reads a boolean that is off by default.
    fn flag(&self, key: &str) -> Result<bool> {
        Ok(self.optional_flag(key)?.unwrap_or(false))
    }

    /// Reads an array.
    fn list(&self, key: &str) -> Result<Option<&'a [Value]>> {
        self.typed(key, Self::LIST, |value| value.as_array().map(Vec::as_slice))
    }

    /// Reads an object.
    fn map(&self, key: &str) -> Result<Option<&'a Map<String, Value>>> {
        self.typed(key, "a map", Value::as_object)
    }
}
