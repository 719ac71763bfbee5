//! The JSON that a query was parsed from. It is kept as text, because most searches never need it
//! and a vector makes a large value.

use super::Query;
use bytes::Bytes;
use serde::{Serialize, Serializer};
use serde_json::Value;
use std::sync::{Arc, OnceLock};
use tandem_common::json;

#[derive(Debug)]
pub(super) struct OriginalJson {
    text: Bytes,
    value: OnceLock<Value>,
}

impl OriginalJson {
    pub(super) fn shared(text: Bytes) -> Arc<Self> {
        Arc::new(Self {
            text,
            value: OnceLock::new(),
        })
    }

    fn value(&self) -> &Value {
        self.value.get_or_init(|| parse(&self.text))
    }
}

/// A query that wrapping has nested too deeply becomes a string: no node accepts it, and it is the
/// cache key of no other query.
fn parse(text: &[u8]) -> Value {
    json::parse(text).unwrap_or_else(|_| Value::String(String::from_utf8_lossy(text).into_owned()))
}

impl Query {
    /// Returns the JSON that was given to [`Query::parse`].
    ///
    /// # Panics
    /// It is a query inside another, which keeps no JSON.
    pub fn to_json(&self) -> Value {
        parse(self.to_text())
    }

    /// As [`Query::to_json`], as compact text.
    pub(crate) fn to_text(&self) -> &[u8] {
        assert!(
            self.json.is_some() || self.is_match_all(),
            "an inner [{}] query keeps no JSON",
            self.type_name
        );
        match &self.json {
            Some(json) => &json.text[..],
            None => br#"{"match_all":{}}"#.as_slice(),
        }
    }
}

impl Serialize for Query {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match &self.json {
            Some(json) => json.value().serialize(serializer),
            None => self.to_json().serialize(serializer),
        }
    }
}
