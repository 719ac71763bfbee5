//! `indices:data/read/mget`: many documents by their ids.

use super::get::{self, GetRequest, GetResponse};
use crate::action::Services;
use tandem_common::{Context, Error, Result};

/// Gets each document. The results, including failures, are in the order of the request.
#[tandem_common::boxed]
pub async fn execute(services: &Services, context: &Context, requests: Vec<GetRequest>) -> Result<Vec<Result<GetResponse>>> {
    if requests.is_empty() {
        return Err(Error::invalid_request("no documents to get"));
    }
    let running = requests.into_iter().map(|request| get::read(services, context, "indices:data/read/mget[shard]", request));
    Ok(futures::future::join_all(running).await)
}
