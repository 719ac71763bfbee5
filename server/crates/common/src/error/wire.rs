//! The form in which an [`Error`] travels between nodes and clusters.

use super::{Error, FILE_HANGS, NOTHING_WRITTEN};
use serde::{Deserialize, Serialize};

// The derived code is large. Going through `Value` compiles it once, here, instead of for every
// serializer in every crate.
impl Serialize for Error {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        to_value(self)
            .map_err(serde::ser::Error::custom)?
            .serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Error {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        from_value(&serde_json::Value::deserialize(deserializer)?).map_err(serde::de::Error::custom)
    }
}

#[inline(never)]
pub(super) fn to_value(error: &Error) -> serde_json::Result<serde_json::Value> {
    // Release 0.13 sends and expects these two in the form of other variants.
    match error {
        Error::NothingWritten { .. } => to_value(&Error::UnavailableShards {
            reason: error.to_string(),
        }),
        Error::FileHangs { reason } => to_value(&Error::named(FILE_HANGS, error.status(), reason)),
        _ => Error::serialize(error, serde_json::value::Serializer),
    }
}

#[inline(never)]
pub(super) fn from_value(value: &serde_json::Value) -> serde_json::Result<Error> {
    let error = Error::deserialize(value)?;
    // In that form, only the text tells. It becomes a type here, and nothing else reads it.
    if let Error::UnavailableShards { reason } = &error
        && let Some(reason) = reason.strip_suffix(NOTHING_WRITTEN)
    {
        return Ok(Error::NothingWritten {
            reason: reason.to_owned(),
        });
    }
    match error {
        Error::Named { name, reason, .. } if name == FILE_HANGS => Ok(Error::FileHangs { reason }),
        other => Ok(other),
    }
}
