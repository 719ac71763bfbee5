//! `indices:data/read/scroll`: the later pages of a scroll, and its end. A search with `scroll`
//! returns the first page.

use super::contexts::{self, ContextRequest, ContextResponse, Kind, Reader, Step};
use super::permission;
use super::search::{Merge, SearchResponse, query_reader};
use crate::Services;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result};

/// The outcome of clearing scrolls.
#[derive(Clone, Copy, Debug)]
pub struct Cleared {
    /// Whether every node responded.
    pub succeeded: bool,
    /// The number of reader contexts that were freed.
    pub freed: usize,
}

/// Returns the next page. Without `keep_alive` it has no scroll id, as in OpenSearch.
///
/// # Errors
/// A malformed id, or every shard fails, for example because the scroll has expired.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    id: String,
    keep_alive: Option<Duration>,
) -> Result<SearchResponse> {
    let began = clock::now();
    let readers = readers_of(&id)?;
    let asked = readers
        .iter()
        .map(|reader| query_reader(services, context, reader, Step::Scroll { keep_alive }));
    let outcomes = tandem_common::join_all(asked).await;
    let source = outcomes
        .iter()
        .flatten()
        .next()
        .map(|shard| Arc::clone(&shard.source))
        .unwrap_or_default();
    let merge = Merge {
        services,
        context,
        source: &source,
        now_millis: clock::wall_millis(),
        allow_partial_results: true,
    };
    let mut response = merge.run(outcomes).await?.finish()?;
    response.scroll_id = keep_alive.map(|_| id);
    response.took = clock::now().saturating_duration_since(began);
    Ok(response)
}

/// Frees scrolls. The single id `_all` frees all of this cluster that the user may free.
///
/// # Errors
/// No id, or a malformed one.
#[tandem_common::boxed]
pub async fn clear(services: &Services, context: &Context, ids: Vec<String>) -> Result<Cleared> {
    let mut responses = Vec::new();
    match ids.as_slice() {
        [] => return Err(Error::invalid_request("no scroll ids specified")),
        [all] if all == "_all" => {
            responses =
                contexts::ask_all(services, context, ContextRequest::FreeAll(Kind::Scroll)).await
        }
        ids => {
            for id in ids.iter().filter(|id| !is_of_opensearch(id)) {
                responses.extend(contexts::free(services, context, &readers_of(id)?).await);
            }
        }
    }
    permission::none_refused(&responses)?;
    let freed = responses
        .iter()
        .map(|response| {
            if let Ok(ContextResponse::Freed(count)) = response {
                *count
            } else {
                0
            }
        })
        .sum();
    Ok(Cleared {
        succeeded: responses.iter().all(Result::is_ok),
        freed,
    })
}

/// Whether OpenSearch made the id. A client may still hold one after a migration, and there is
/// nothing to free for it.
fn is_of_opensearch(id: &str) -> bool {
    // The Base64 of how its three formats begin: `queryAndFetch`, `queryThenFetch` and
    // `include_context_uuid`.
    [
        "DXF1ZXJ5QW5kRmV0Y2g",
        "DnF1ZXJ5VGhlbkZldGNo",
        "FGluY2x1ZGVfY29udGV4dF91dWlk",
    ]
    .iter()
    .any(|start| id.starts_with(start))
}

fn readers_of(id: &str) -> Result<Vec<Reader>> {
    contexts::decode_id(Kind::Scroll, id)
        .ok_or_else(|| Error::illegal_argument("Cannot parse scroll id"))
}
