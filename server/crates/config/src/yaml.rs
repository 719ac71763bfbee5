//! Reads a configuration file as YAML, into flat keys.
//!
//! A setting is text: `007` and `1.10` must not pass through a number. serde gives either the type
//! of a scalar or its text, so the file is read twice, first for its shape.

use serde::Deserialize;
use serde::de::{DeserializeSeed, Deserializer, Error as _, IgnoredAny, MapAccess, Visitor};
use serde_norway::Value;
use std::borrow::Cow;
use std::fmt;
use tandem_common::settings::SettingValue;

/// A key with its value and its line.
type Line = (String, SettingValue, usize);

/// Returns the settings of `text` in the order of the file. A key without a value is left out.
///
/// # Errors
/// The text is not YAML, or not a mapping of texts, lists of texts and further mappings.
pub(crate) fn parse(text: &str) -> Result<Vec<Line>, serde_norway::Error> {
    let shape = serde_norway::from_str::<Value>(text)?;
    let mut found = Vec::new();
    match shape {
        Value::Null => {}
        Value::Mapping(_) => {
            let root = Node {
                shape: &shape,
                key: String::new(),
                line: 1,
                text,
                found: &mut found,
            };
            root.deserialize(serde_norway::Deserializer::from_str(text))?;
        }
        _ => {
            return Err(serde_norway::Error::custom(
                "expected `key: value` at line 1",
            ));
        }
    }
    Ok(found)
}

/// The value of one key, about to be read.
struct Node<'a> {
    shape: &'a Value,
    key: String,
    line: usize,
    text: &'a str,
    found: &'a mut Vec<Line>,
}

/// A key is borrowed from the text unless it has escapes, and so tells its line.
#[derive(Deserialize)]
struct Key<'a>(#[serde(borrow)] Cow<'a, str>);

impl<'de> DeserializeSeed<'de> for Node<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        let value = match self.shape {
            Value::Null => {
                IgnoredAny::deserialize(deserializer)?;
                return Ok(());
            }
            Value::Mapping(_) => return deserializer.deserialize_map(self),
            Value::Sequence(_) => SettingValue::List(Vec::<String>::deserialize(deserializer)?),
            Value::Tagged(_) => {
                return Err(D::Error::custom(format!(
                    "[{}] has a tag; put its value in quotes",
                    self.key
                )));
            }
            Value::Bool(_) | Value::Number(_) | Value::String(_) => {
                SettingValue::One(String::deserialize(deserializer)?)
            }
        };
        self.found.push((self.key, value, self.line));
        Ok(())
    }
}

impl<'de> Visitor<'de> for Node<'_> {
    type Value = ();

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a mapping")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        let mut shapes = self
            .shape
            .as_mapping()
            .into_iter()
            .flat_map(|mapping| mapping.values());
        while let (Some(Key(name)), Some(shape)) = (map.next_key::<Key<'de>>()?, shapes.next()) {
            let before = name
                .as_ptr()
                .addr()
                .checked_sub(self.text.as_ptr().addr())
                .and_then(|offset| self.text.get(..offset));
            let line = before.map_or(self.line, |before| before.matches('\n').count() + 1);
            let key = match &*name {
                "<<" => self.key.clone(),
                name if self.key.is_empty() => name.to_owned(),
                name => format!("{}.{name}", self.key),
            };
            map.next_value_seed(Node {
                shape,
                key,
                line,
                text: self.text,
                found: &mut *self.found,
            })?;
        }
        Ok(())
    }
}
