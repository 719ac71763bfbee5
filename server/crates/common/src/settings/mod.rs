//! OpenSearch-style settings: flat keys, string or string list values, and the catalogue of known
//! settings.

pub mod analysis;
pub mod catalogue;
mod definition;
pub mod origins;
pub mod token_rule;
mod typed;

pub use definition::{Definition, Effect, SettingKind, SettingScope, replicas};
pub use typed::{Setting, SettingSource, SettingType};

use crate::budget;
use crate::error::{Error, Result};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::ops::Bound;

/// The most parts of a key: as many as nested JSON can spell.
const KEY_PARTS_MAX: usize = crate::json::DEPTH_MAX;
/// The most levels of nested settings. The rest of a longer key stays dotted, which means the same.
const NESTED_LEVELS_MAX: usize = 100;

/// Splits at commas. The items are trimmed, and empty ones are left out.
pub fn split_list(text: &str) -> Vec<String> {
    text.split(',')
        .inspect(|_| budget::tick())
        .map(str::trim)
        .filter(|item| !item.is_empty())
        .map(str::to_owned)
        .collect()
}

/// The value of one setting.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum SettingValue {
    /// A string. Numbers and booleans are stored as strings too.
    One(String),
    /// A list.
    List(Vec<String>),
    /// Explicitly null: in a request it removes the setting.
    Null,
}

impl SettingValue {
    fn text(&self) -> Option<&str> {
        match self {
            SettingValue::One(text) => Some(text),
            SettingValue::List(_) | SettingValue::Null => None,
        }
    }

    fn list(&self) -> Option<Vec<String>> {
        match self {
            SettingValue::List(items) => Some(items.clone()),
            SettingValue::One(text) => Some(split_list(text)),
            SettingValue::Null => None,
        }
    }

    /// Converts to JSON. Numbers and booleans stay strings, as in OpenSearch's responses.
    pub fn to_json(&self) -> Value {
        match self {
            SettingValue::One(text) => text.as_str().into(),
            SettingValue::List(items) => items
                .iter()
                .map(|item| Value::from(item.as_str()))
                .collect(),
            SettingValue::Null => Value::Null,
        }
    }
}

/// A map of settings, sorted by their flat keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Settings {
    values: BTreeMap<String, SettingValue>,
}

impl Settings {
    /// Creates empty settings.
    pub fn new() -> Self {
        Self::default()
    }

    /// Reads nested or flat JSON: `{"index": {"number_of_shards": 2}}` and
    /// `{"index.number_of_shards": "2"}` are the same.
    ///
    /// # Errors
    /// The body is neither an object nor null; a key has too many parts.
    pub fn from_json(body: &Value) -> Result<Self> {
        let mut settings = Self::new();
        match body {
            Value::Object(fields) => {
                // Each key repeats the names of the objects around it, and settings are copied
                // whenever they are merged.
                budget::with_room_for_copies(3, || {
                    fields
                        .iter()
                        .for_each(|(key, value)| settings.flatten(key.clone(), value))
                });
                // Null is exempt, so that such a key of an earlier release can be removed.
                let is_too_deep = |key: &str| key.split('.').nth(KEY_PARTS_MAX).is_some();
                if settings
                    .iter()
                    .any(|(key, value)| *value != SettingValue::Null && is_too_deep(key))
                {
                    return Err(Error::illegal_argument(format!(
                        "the key of a setting may have at most [{KEY_PARTS_MAX}] parts"
                    )));
                }
                Ok(settings)
            }
            Value::Null => Ok(settings),
            other => Err(Error::illegal_argument(format!(
                "malformed settings, expected an object but found [{other}]"
            ))),
        }
    }

    fn flatten(&mut self, key: String, value: &Value) {
        budget::tick();
        match value {
            Value::Object(fields) => {
                for (name, inner) in fields {
                    self.flatten(format!("{key}.{name}"), inner);
                }
            }
            Value::Array(items) => {
                if items.iter().any(Value::is_object) {
                    for (position, item) in items.iter().enumerate() {
                        self.flatten(format!("{key}.{position}"), item);
                    }
                } else {
                    self.values
                        .insert(key, SettingValue::List(items.iter().map(text_of).collect()));
                }
            }
            Value::Null => {
                self.values.insert(key, SettingValue::Null);
            }
            other => {
                self.values.insert(key, SettingValue::One(text_of(other)));
            }
        }
    }

    /// Sets a string value.
    pub fn set(&mut self, key: impl Into<String>, value: impl Into<String>) -> &mut Self {
        self.values
            .insert(key.into(), SettingValue::One(value.into()));
        self
    }

    /// Sets one value.
    pub fn insert(&mut self, key: impl Into<String>, value: SettingValue) {
        self.values.insert(key.into(), value);
    }

    /// Removes a setting.
    pub fn remove(&mut self, key: &str) -> Option<SettingValue> {
        self.values.remove(key)
    }

    /// The raw value, if set (and not null).
    pub fn get(&self, key: &str) -> Option<&SettingValue> {
        self.values
            .get(key)
            .filter(|value| !matches!(value, SettingValue::Null))
    }

    /// Returns the value as a string; `None` for a list.
    pub fn text(&self, key: &str) -> Option<&str> {
        self.get(key)?.text()
    }

    /// Returns the value as a list. A string is split at commas, as in OpenSearch.
    pub fn list(&self, key: &str) -> Option<Vec<String>> {
        self.get(key)?.list()
    }

    /// Iterates over the settings in key order.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &SettingValue)> {
        self.values.iter().map(|(key, value)| (key.as_str(), value))
    }

    /// Whether there are keys that begin with `prefix` and a dot.
    pub fn has_below(&self, prefix: &str) -> bool {
        // Avoids allocation: this is called for each of thousands of indices.
        let after = self
            .values
            .range::<str, _>((Bound::Excluded(prefix), Bound::Unbounded));
        after
            .map_while(|(key, _)| key.strip_prefix(prefix))
            .any(|rest| rest.starts_with('.'))
    }

    /// Whether nothing is set.
    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// Returns the number of settings.
    pub fn len(&self) -> usize {
        self.values.len()
    }

    /// Applies `changes`. A null value removes the setting.
    pub fn apply(&mut self, changes: &Settings) {
        for (key, value) in &changes.values {
            if *value == SettingValue::Null {
                match key.strip_suffix(".*").or_else(|| key.strip_suffix('*')) {
                    Some(prefix) => self.values.retain(|known, _| !known.starts_with(prefix)),
                    None => {
                        self.values.remove(key);
                    }
                }
            } else {
                self.values.insert(key.clone(), value.clone());
            }
        }
    }

    /// Returns a copy with `index.` prepended to every key that lacks it.
    #[must_use]
    pub fn with_index_prefix(&self) -> Settings {
        let prefixed = |key: &String| {
            if key.starts_with("index.") {
                key.clone()
            } else {
                format!("index.{key}")
            }
        };
        Settings {
            values: self
                .values
                .iter()
                .map(|(key, value)| (prefixed(key), value.clone()))
                .collect(),
        }
    }

    /// Returns the settings whose keys start with `prefix`, without stripping it.
    #[must_use]
    pub fn under(&self, prefix: &str) -> Settings {
        Settings {
            values: self
                .values
                .iter()
                .filter(|(key, _)| key.starts_with(prefix))
                .map(|(k, v)| (k.clone(), v.clone()))
                .collect(),
        }
    }

    /// Returns the rest of each key that starts with `prefix`, without a look at the other keys.
    pub fn keys_under<'s>(&'s self, prefix: &'s str) -> impl Iterator<Item = &'s str> {
        self.values
            .range(prefix.to_owned()..)
            .map_while(move |(key, _)| key.strip_prefix(prefix))
    }

    /// Converts to nested JSON, in key order.
    pub fn to_nested_json(&self) -> Value {
        let mut root = Map::new();
        for (key, value) in &self.values {
            let mut at = &mut root;
            let mut parts: Vec<&str> = key.splitn(NESTED_LEVELS_MAX, '.').collect();
            let last = parts.pop().unwrap_or_default();
            let mut prefix = String::new();
            for part in parts {
                // If `a` has a value, `a.b.c` is nested below `a.b`, next to `a`.
                prefix.push_str(part);
                if at.get(&prefix).is_some_and(|inner| !inner.is_object()) {
                    prefix.push('.');
                    continue;
                }
                at = match at
                    .entry(std::mem::take(&mut prefix))
                    .or_insert_with(|| Value::Object(Map::new()))
                {
                    Value::Object(inner) => inner,
                    _ => unreachable!("checked just above"),
                };
            }
            at.insert(prefix + last, value.to_json());
        }
        Value::Object(root)
    }

    /// Converts to flat JSON.
    pub fn to_flat_json(&self) -> Value {
        Value::Object(
            self.values
                .iter()
                .map(|(key, value)| (key.clone(), value.to_json()))
                .collect(),
        )
    }
}

impl FromIterator<(String, SettingValue)> for Settings {
    fn from_iter<T: IntoIterator<Item = (String, SettingValue)>>(values: T) -> Self {
        Self {
            values: values.into_iter().collect(),
        }
    }
}

fn text_of(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

/// Parses exactly `true` or `false`.
pub fn parse_bool(text: &str) -> Result<bool> {
    match text {
        "true" => Ok(true),
        "false" => Ok(false),
        other => Err(Error::illegal_argument(format!(
            "Failed to parse value [{other}] as only [true] or [false] are allowed."
        ))),
    }
}

/// Returns "did you mean" candidates for `key`, closest first: the known keys with a Levenshtein
/// similarity above 0.7, as in OpenSearch's `AbstractScopedSettings`.
pub fn near<'a>(known: impl IntoIterator<Item = &'a str>, key: &str) -> Vec<&'a str> {
    let mut close: Vec<(usize, &str)> = known
        .into_iter()
        // A key of twice the length is not near, and may be very long.
        .filter(|candidate| key.len() <= 2 * candidate.len())
        .map(|candidate| (edit_distance(candidate, key), candidate))
        .filter(|(distance, candidate)| *distance * 10 < candidate.len().max(key.len()) * 3)
        .collect();
    close.sort_unstable();
    close.into_iter().map(|(_, candidate)| candidate).collect()
}

/// Returns the closest candidate from [`near`].
pub fn nearest<'a>(known: impl IntoIterator<Item = &'a str>, key: &str) -> Option<&'a str> {
    near(known, key).first().copied()
}

/// Returns the Levenshtein distance between two strings, in characters.
pub fn edit_distance(a: &str, b: &str) -> usize {
    let b: Vec<char> = b.chars().collect();
    let mut row: Vec<usize> = (0..=b.len()).collect();
    for (i, from) in a.chars().enumerate() {
        let mut diagonal = std::mem::replace(&mut row[0], i + 1);
        for (j, to) in b.iter().enumerate() {
            let above = row[j + 1];
            row[j + 1] = (diagonal + usize::from(from != *to))
                .min(above + 1)
                .min(row[j] + 1);
            diagonal = above;
        }
    }
    row[b.len()]
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_settings_group_excludes_keys_that_only_share_its_prefix() {
        let mut settings = Settings::new();
        settings.set("a.b-c", "1").set("a.bc", "1").set("a.b", "1");
        assert!(!settings.has_below("a.b") && settings.has_below("a"));
        settings.set("a.b.c", "1");
        assert!(settings.has_below("a.b"));
    }

    #[test]
    fn nested_and_flat_are_the_same_settings() {
        let nested = Settings::from_json(
            &json!({"index": {"number_of_shards": 2, "analysis": {"filter": ["a", "b"]}}}),
        )
        .unwrap();
        let flat = Settings::from_json(
            &json!({"index.number_of_shards": "2", "index.analysis.filter": ["a", "b"]}),
        )
        .unwrap();
        assert_eq!(nested, flat);
        assert_eq!(
            nested.to_nested_json(),
            json!({"index": {"analysis": {"filter": ["a", "b"]}, "number_of_shards": "2"}})
        );
    }

    #[test]
    fn a_stored_key_of_very_many_parts_is_shown_and_can_be_removed() {
        let key = vec!["a"; 200_000].join(".");
        let mut stored = Settings::new();
        stored.set(key.as_str(), "1");
        assert_eq!(
            stored.to_nested_json().to_string().matches('{').count(),
            NESTED_LEVELS_MAX
        );
        assert!(Settings::from_json(&stored.to_flat_json()).is_err());
        stored.apply(&Settings::from_json(&json!({key: null})).unwrap());
        assert!(stored.is_empty());
    }

    #[test]
    fn null_removes() {
        let mut settings = Settings::from_json(&json!({"a.b": 1, "a.c": 2})).unwrap();
        settings.apply(&Settings::from_json(&json!({"a.b": null})).unwrap());
        assert_eq!(settings.to_flat_json(), json!({"a.c": "2"}));
    }

    #[test]
    fn the_closest_key_is_suggested() {
        assert_eq!(
            nearest(["cluster.name", "node.name"], "cluster.nam"),
            Some("cluster.name")
        );
        assert_eq!(
            nearest(["cluster.name", "node.name"], "path.repo.whatever"),
            None
        );
    }
}
