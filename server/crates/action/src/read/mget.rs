//! `indices:data/read/mget`: many documents by their ids.

use super::get::{self, GetRequest, GetResponse};
use crate::Services;
use futures::StreamExt as _;
use tandem_common::{Context, Error, Result, budget};

/// How many documents are read at a time. Reads that have begun cannot be stopped.
const CONCURRENT_MAX: usize = 64;

/// Gets each document. The results, including failures, are in the order of the request.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    requests: Vec<GetRequest>,
) -> Result<Vec<Result<GetResponse>>> {
    if requests.is_empty() {
        return Err(Error::invalid_request("no documents to get"));
    }
    let running = futures::stream::iter(requests).map(move |request| {
        budget::spend(64);
        get::read(services, context, "indices:data/read/mget[shard]", request)
    });
    Ok(running.buffered(CONCURRENT_MAX).boxed().collect().await)
}
