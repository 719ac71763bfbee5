//! The JSON of the cluster state and of its commands, behind plain functions.
//!
//! serde's code for these two types is a large part of the program, and every crate that names
//! their traits compiles it again, for each reader and writer. So other crates call [`Encoded`],
//! and mark a field with `#[serde(with = "tandem_state::encoding")]`.

use crate::ClusterState;
use crate::command::Command;
use bytes::Bytes;
use serde::{Deserialize, Deserializer, Serialize as _, Serializer, de, ser};
use serde_json::value::RawValue;
use tandem_common::json::to_bytes;
use tandem_common::{Error, Result};

/// A type that nodes store and exchange as JSON.
pub trait Encoded: Sized {
    /// Writes it as JSON.
    ///
    /// # Errors
    /// It has no JSON representation.
    fn encode(&self) -> Result<Bytes>;

    /// Parses it from JSON.
    ///
    /// # Errors
    /// The JSON is damaged, or of a later release.
    fn decode(json: &[u8]) -> Result<Self>;
}

impl Encoded for Command {
    #[inline(never)]
    fn encode(&self) -> Result<Bytes> {
        to_bytes(self)
    }

    #[inline(never)]
    fn decode(json: &[u8]) -> Result<Self> {
        serde_json::from_slice(json).map_err(|error| {
            Error::illegal_argument(format!(
                "a change of the cluster state cannot be read: {error}"
            ))
        })
    }
}

impl Encoded for ClusterState {
    #[inline(never)]
    fn encode(&self) -> Result<Bytes> {
        to_bytes(self)
    }

    #[inline(never)]
    fn decode(json: &[u8]) -> Result<Self> {
        let mut reader = serde_json::Deserializer::from_slice(json);
        // A mapping can nest deeper than the commands that made it: dots in field names become
        // objects.
        reader.disable_recursion_limit();
        Self::deserialize(&mut reader).map_err(|error| Error::Corrupt {
            reason: error.to_string(),
        })
    }
}

/// Writes a field as the derived code would. For `serde_json` only: no other format has raw values.
///
/// # Errors
/// Those of [`Encoded::encode`] and of the serializer.
pub fn serialize<S: Serializer>(value: &impl Encoded, serializer: S) -> Result<S::Ok, S::Error> {
    let json = value.encode().map_err(ser::Error::custom)?;
    serde_json::from_slice::<&RawValue>(&json)
        .map_err(ser::Error::custom)?
        .serialize(serializer)
}

/// Reads a field from JSON in memory.
///
/// # Errors
/// Those of [`Encoded::decode`] and of the deserializer.
pub fn deserialize<'de, T: Encoded, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    T::decode(<&RawValue>::deserialize(deserializer)?.get().as_bytes()).map_err(de::Error::custom)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::Reroute;

    #[derive(Debug, PartialEq, serde::Serialize, Deserialize)]
    struct Both(
        #[serde(with = "super")] Command,
        #[serde(with = "super")] ClusterState,
    );

    #[test]
    fn a_field_has_the_json_of_the_derived_code() {
        let both = Both(
            Command::Reroute(Reroute::default()),
            ClusterState {
                cluster_name: "é\"".into(),
                ..ClusterState::default()
            },
        );
        let derived = to_bytes(&(&both.0, &both.1)).unwrap();
        assert_eq!(to_bytes(&both).unwrap(), derived);
        assert_eq!(serde_json::from_slice::<Both>(&derived).unwrap(), both);
    }
}
