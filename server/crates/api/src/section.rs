//! Fields that a response has either all together or not at all.

use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value};

/// A struct whose fields are flattened into another, and may be absent as a whole.
pub(crate) trait Section: DeserializeOwned {
    /// The section is present if any of these keys is.
    const KEYS: &'static [&'static str];
}

/// Reads a flattened `Option`. Serde by itself takes an incomplete section for an absent one, which would hide a missing field.
pub(crate) fn optional<'de, D: Deserializer<'de>, T: Section>(deserializer: D) -> Result<Option<T>, D::Error> {
    let fields = Map::deserialize(deserializer)?;
    if !T::KEYS.iter().any(|key| fields.contains_key(*key)) {
        return Ok(None);
    }
    T::deserialize(Value::Object(fields)).map(Some).map_err(D::Error::custom)
}
