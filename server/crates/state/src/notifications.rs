//! The channels of notifications, with the events that wait for them.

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
        f.debug_struct("Channel")
            .field("updated_millis", &self.updated_millis)
            .finish_non_exhaustive()
    }
}

/// An event that a channel has not taken yet.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct UnsentEvent {
    /// The id of the channel.
    pub channel: String,
    /// The message, as a webhook gets it.
    pub message: Value,
    /// When it has happened, in epoch milliseconds.
    pub at_millis: i64,
}
