//! The channels of notifications.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::fmt;

/// Where messages are sent.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Channel {
    /// The `config` of OpenSearch's API, with its defaults filled in.
    pub config: Value,
    /// When it was created, in epoch milliseconds.
    pub created_millis: i64,
    /// When it was last changed, in epoch milliseconds.
    pub updated_millis: i64,
}

/// Omits the contents, because the URL and the headers of a webhook are its credentials.
impl fmt::Debug for Channel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Channel").field("updated_millis", &self.updated_millis).finish_non_exhaustive()
    }
}
