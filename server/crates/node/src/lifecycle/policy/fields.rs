//! Reads the objects of a policy, with OpenSearch's errors.

use serde_json::{Map, Value};
use std::time::Duration;
use tandem_common::json::Options;
use tandem_common::{Error, Result, units};

/// An object of a policy. Null counts as absent.
#[derive(Clone, Copy)]
pub(in crate::lifecycle) struct Fields<'a> {
    /// OpenSearch's name for the object.
    owner: &'a str,
    pub(in crate::lifecycle) all: &'a Map<String, Value>,
}

impl<'a> Options<'a> for Fields<'a> {
    const LIST: &'static str = "an array";
    const QUOTED_FLAGS: bool = true;

    fn get(&self, key: &str) -> Option<&'a Value> {
        self.all.get(key).filter(|value| !value.is_null())
    }

    fn mistyped(&self, key: &str, expected: &str, _found: &Value) -> Error {
        Error::illegal_argument(format!("[{key}] of {} must be {expected}", self.owner))
    }

    fn missing(&self, key: &str) -> Error {
        Error::illegal_argument(format!("{} {key} is null", self.owner))
    }
}

impl<'a> Fields<'a> {
    /// Rejects anything but an object with `known` keys.
    pub(in crate::lifecycle) fn of(
        value: &'a Value,
        owner: &'a str,
        known: &[&str],
    ) -> Result<Self> {
        let all = value
            .as_object()
            .ok_or_else(|| Error::illegal_argument(format!("{owner} must be an object")))?;
        match all.keys().find(|key| !known.contains(&key.as_str())) {
            Some(key) => Err(Error::illegal_argument(format!(
                "Invalid field: [{key}] found in {owner}."
            ))),
            None => Ok(Self { owner, all }),
        }
    }

    pub(in crate::lifecycle) fn required<T>(
        self,
        key: &str,
        read: impl FnOnce(Self, &str) -> Result<Option<T>>,
    ) -> Result<T> {
        self.present(key, read(self, key)?)
    }

    pub(in crate::lifecycle) fn number(self, key: &str) -> Result<Option<u64>> {
        self.typed(key, "a non-negative number", |value| {
            value.as_u64().or_else(|| value.as_str()?.parse().ok())
        })
    }

    pub(in crate::lifecycle) fn texts(self, key: &str) -> Result<Option<Vec<String>>> {
        self.typed(key, "an array of strings", |value| {
            value
                .as_array()?
                .iter()
                .map(|item| item.as_str().map(str::to_owned))
                .collect()
        })
    }

    pub(in crate::lifecycle) fn time(self, key: &str) -> Result<Option<Duration>> {
        let unlimited =
            || Error::illegal_argument(format!("[{key}] of {} must not be negative", self.owner));
        self.optional_text(key)?
            .map(|text| units::parse_time(text, key)?.ok_or_else(unlimited))
            .transpose()
    }

    pub(in crate::lifecycle) fn bytes(self, key: &str) -> Result<Option<u64>> {
        self.optional_text(key)?
            .map(|text| Ok(u64::try_from(units::parse_bytes(text, key)?).unwrap_or(0)))
            .transpose()
    }
}
