//! Reads the JSON in messages from other nodes.

use tandem_common::json::parse_tree;
use tandem_common::{Error, Result};

/// Returns the error for a message of which the part `what` cannot be read.
pub(crate) fn malformed_message(what: &str) -> Error {
    Error::illegal_argument(format!("a message between nodes cannot be read: {what}"))
}

/// Parses a JSON value received from another node.
pub(crate) fn decode<T: serde::de::DeserializeOwned>(bytes: &[u8]) -> Result<T> {
    let read = match serde_json::from_slice(bytes) {
        // `serde_json` stops at 128 levels, which a query of 43 nested `bool` has. Our parser has
        // the limit of requests.
        Err(error) if error.is_syntax() && parse_tree(bytes).is_ok() => {
            let mut reader = serde_json::Deserializer::from_slice(bytes);
            reader.disable_recursion_limit();
            T::deserialize(&mut reader)
        }
        read => read,
    };
    read.map_err(|error| malformed_message(&error.to_string()))
}
