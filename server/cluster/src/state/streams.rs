//! Data streams.

use serde::{Deserialize, Serialize};

/// A data stream.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct DataStream {
    /// The names of the backing indices, oldest first. The last one is the write index.
    pub indices: Vec<String>,
    /// The number in the name of the write index.
    pub generation: u64,
    /// The field that every document must have.
    pub timestamp_field: String,
}
