//! Reads the entries of `_remote/info`, whose fields depend on the mode of the connection.

use crate::untyped::{reason, texts};
use serde_json::Value;

/// The addresses of an entry of `_remote/info`.
pub fn addresses(remote: &Value) -> Vec<&str> {
    remote["proxy_address"]
        .as_str()
        .map_or_else(|| texts(&remote["seeds"]), |address| vec![address])
}

/// Why the cluster of an entry of `_remote/info` is not connected.
pub fn failure(remote: &Value) -> String {
    Some(reason(&remote["tandem"]["last_error"]))
        .filter(|why| !why.is_empty())
        .unwrap_or_else(|| "no answer".to_owned())
}
