//! Counts the matching documents. As in OpenSearch, this is a search of size 0
//! (`indices:data/read/search`).

use super::search::{self, SearchRequest, SearchResponse};
use crate::Services;
use crate::admin::search_pipelines;
use tandem_common::{Context, Result};
use tandem_query::TrackTotalHits;

/// Counts the matches exactly. The default search timeout does not apply, because a count cannot
/// show that it timed out.
///
/// # Errors
/// A query that every shard refuses; no such index.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    request: SearchRequest,
) -> Result<SearchResponse> {
    let mut request = request;
    search::begin(services, context, &mut request).await?;
    // Only the request processors of a default pipeline matter to a count.
    search_pipelines::begin(services, &mut request).await?;
    request.source.size = Some(0);
    request.source.track_total_hits = Some(TrackTotalHits::Exact);
    // Give the count its own shape hash, because it differs in cost from a search with the same
    // query.
    request.source.shape = !request.source.shape;
    search::run(services, context, request).await
}
