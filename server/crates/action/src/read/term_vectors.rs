//! `indices:data/read/tv` and `indices:data/read/mtv`: the term vectors of documents.

use super::get::{self, GetRequest};
use super::shard_read::{self, ShardRead};
use crate::Services;
use futures::StreamExt as _;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, Result, SeqNo, Settings};
use tandem_index::searcher::ShardSearcher;
use tandem_query::{TermVectorOptions, term_vectors};
use tandem_state::resolve;

/// How many documents of one request are read at a time.
const CONCURRENT_MAX: usize = 16;

/// A request for the term vectors of one document.
#[derive(Clone, Debug)]
pub struct TermVectorsRequest {
    /// Identifies the stored document. For an artificial document, it selects the shard that
    /// supplies the statistics.
    pub get: GetRequest,
    /// A document that is not in the index.
    pub artificial: Option<Value>,
    /// What to return.
    pub options: TermVectorOptions,
}

/// The term vectors of one document.
#[derive(Clone, Debug)]
pub struct TermVectorsResponse {
    /// The concrete index.
    pub index: String,
    /// 0 for a missing or artificial document.
    pub version: i64,
    /// The time that it took.
    pub took: Duration,
    /// By field; `None` if the document does not exist.
    pub vectors: Option<Map<String, Value>>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct TermVectorsRead {
    source: String,
    seq_no: Option<SeqNo>,
    options: TermVectorOptions,
}

impl ShardRead for TermVectorsRead {
    const NAME: &'static str = "_termvectors";
    const ACTION: &'static str = "indices:data/read/tv";
    type Response = Map<String, Value>;

    fn run(self, searcher: &ShardSearcher, _: &Settings) -> Result<Self::Response> {
        term_vectors(searcher, self.source.as_bytes(), self.seq_no, &self.options)
    }
}

/// Returns the term vectors of a document.
///
/// # Errors
/// Those of a get, or an artificial document that does not fit the mapping.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    request: TermVectorsRequest,
) -> Result<TermVectorsResponse> {
    let TermVectorsRequest {
        get,
        artificial,
        options,
    } = request;
    let started = clock::now();
    let state = services.cluster.state();
    let index = get::permitted_index(services, context, TermVectorsRead::ACTION, &get.index)?;
    resolve::refuse_blocked(&index.name, state.read_blocks(&index))?;
    let respond = |version, vectors| TermVectorsResponse {
        index: index.name.clone(),
        version,
        took: clock::now().saturating_duration_since(started),
        vectors,
    };
    let (read, version, routing) = match artificial {
        Some(document) => (
            TermVectorsRead {
                source: document.to_string(),
                seq_no: None,
                options,
            },
            0,
            get.routing.clone(),
        ),
        None => {
            let Some(found) = get::read(services, context, TermVectorsRead::ACTION, get.clone())
                .await?
                .found
            else {
                return Ok(respond(0, None));
            };
            let source = String::from_utf8_lossy(&found.source.unwrap_or_default()).into_owned();
            (
                TermVectorsRead {
                    source,
                    seq_no: Some(found.seq_no),
                    options,
                },
                found.version,
                found.routing,
            )
        }
    };
    let shard = resolve::shard_of(&index, &get.id, routing.as_deref());
    let vectors = shard_read::execute(
        services,
        context,
        (&index, shard),
        get.preference.as_deref(),
        &read,
    )
    .await?;
    Ok(respond(version, Some(vectors)))
}

/// Runs several requests, and returns their results in order.
#[tandem_common::boxed]
pub async fn execute_many(
    services: &Services,
    context: &Context,
    requests: Vec<TermVectorsRequest>,
) -> Vec<Result<TermVectorsResponse>> {
    futures::stream::iter(requests)
        .map(|request| execute(services, context, request))
        .buffered(CONCURRENT_MAX)
        .collect()
        .await
}
