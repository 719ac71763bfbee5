//! Forwards or refuses a read after all if it lacks shards. A node learns that another is gone only
//! seconds after its calls begin to fail.

use crate::App;
use crate::framework::respond::Response;
use futures::future::BoxFuture;
use serde::Deserialize;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, Result};
use tandem_failover::forwarding::{self, LocalRead, Purpose};

/// How often a read that is still running checks whether the local copy can answer it.
const RECHECK_INTERVAL: Duration = Duration::from_secs(1);
/// These reads wait for a missing shard instead of failing, and are fast otherwise.
const GETS: [&str; 4] = [
    "indices:data/read/get",
    "indices:data/read/mget",
    "indices:data/read/tv",
    "indices:data/read/mtv",
];

/// Returns the response of the `local` read, or the leader's if shards turn out to be missing.
#[tandem_common::boxed]
pub(super) async fn read_or_forward(
    app: &App,
    context: &Context,
    purpose: &Purpose,
    request: &forwarding::Request,
    local: BoxFuture<'static, Result<Response>>,
) -> Result<Response> {
    let mut local = local;
    let forward =
        |progress| forwarding::forward_read(&app.services, context, purpose, request, progress);
    let when_slow = if GETS.contains(&context.action.0) {
        LocalRead::Incomplete
    } else {
        LocalRead::Running
    };
    let outcome = loop {
        if let Some(outcome) = clock::timeout(RECHECK_INTERVAL, &mut local).await {
            break outcome;
        }
        if let Some(response) = forward(when_slow).await? {
            return Ok(Response::of_relayed(response));
        }
    };
    if forwarding::may_be_outdated(&app.services)
        && lacks_shards(&outcome)
        && let Some(response) = forward(LocalRead::Incomplete).await?
    {
        return Ok(Response::of_relayed(response));
    }
    outcome
}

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
        self.shards.successful < self.shards.total
            || self
                .error
                .as_ref()
                .is_some_and(|error| UNAVAILABLE.contains(&error.kind.as_str()))
    }
}

fn lacks_shards(outcome: &Result<Response>) -> bool {
    match outcome {
        Ok(response) => {
            let read: ReadResult = response
                .json_bytes()
                .and_then(|json| serde_json::from_slice(json).ok())
                .unwrap_or_default();
            read.lacks_shards() || read.responses.iter().any(ReadResult::lacks_shards)
        }
        Err(error) => error.status() == 503 || error.is_absence(),
    }
}
