//! Recognizes a read that lacked shards. A node learns that another is gone only seconds after its calls begin to fail.

use crate::framework::respond::Response;
use serde::Deserialize;
use tandem_common::Result;

/// The parts of a response, or of one of its items, that tell of missing shards.
#[derive(Default, Deserialize)]
#[serde(default)]
struct ReadResult {
    #[serde(rename = "_shards")]
    shards: ShardCounts,
    error: Option<Failure>,
    #[serde(alias = "docs")]
    responses: Vec<ReadResult>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ShardCounts {
    total: u32,
    successful: u32,
}

#[derive(Deserialize)]
struct Failure {
    #[serde(rename = "type")]
    kind: String,
}

/// The errors of an item whose shards did not answer.
const UNAVAILABLE: [&str; 4] = [
    "no_shard_available_action_exception",
    "unavailable_shards_exception",
    "connect_transport_exception",
    "search_phase_execution_exception",
];

impl ReadResult {
    fn lacks_shards(&self) -> bool {
        self.shards.successful < self.shards.total || self.error.as_ref().is_some_and(|error| UNAVAILABLE.contains(&error.kind.as_str()))
    }
}

pub(super) fn lacks_shards(outcome: &Result<Response>) -> bool {
    match outcome {
        Ok(response) => {
            let read: ReadResult = response.json_bytes().and_then(|json| serde_json::from_slice(json).ok()).unwrap_or_default();
            read.lacks_shards() || read.responses.iter().any(ReadResult::lacks_shards)
        }
        Err(error) => error.status() == 503 || error.is_absence(),
    }
}
