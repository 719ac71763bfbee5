//! `indices:data/read/search`: a query over shards.
//!
//! Query then fetch: each shard finds its top docs and holds its searcher (`query`). The results
//! are merged, and the winning hits are fetched from the same searchers (`merge`). Further searches
//! find the inner hits of collapsed groups (`expand`).

mod boosts;
mod closed;
mod expand;
mod merge;
mod mmr;
mod query;
mod request;
mod response;
mod suggestions;

pub use request::{SearchRequest, SearchType};
pub use response::{PhaseTook, SearchResponse, ShardProfile, TotalHits};
pub use suggestions::{SuggestedOption, SuggestedOptions, SuggestionEntry};
use tandem_query::SearchSource;

pub(super) use merge::Merge;
pub(super) use query::query_reader;

use super::contexts::{self, Kind, OpenRequest, Reader};
use super::replicated::{self, Unconfirmed};
use super::{lookups, permission, point_in_time};
use crate::Services;
use crate::admin::search_pipelines;
use crate::monitor::slow_log::SlowSearch;
use query::{Search, Shards};
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::env::clock;
use tandem_common::error::ShardFailure;
use tandem_common::settings::catalogue::{CANCEL_SEARCH_AFTER, DEFAULT_SEARCH_TIMEOUT};
use tandem_common::{Context, Result, budget};
use tandem_query::{ScrollCursor, TrackTotalHits};
use tandem_security::access;

/// Runs a search.
///
/// # Errors
/// A bad query (`search_phase_execution_exception` when the shards refuse it), no such index.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    request: SearchRequest,
) -> Result<SearchResponse> {
    let interval = request
        .cancel_after
        .or_else(|| CANCEL_SEARCH_AFTER.get(&services.cluster_settings()));
    let search = with_pipeline(services, context, request);
    match interval {
        Some(interval) => budget::cancel_after(interval, search).await,
        None => search.await,
    }
}

/// Runs a search whose hits are stored or deleted. The default pipeline of its indices selects
/// them, as it does for a search that previews them. It changes neither the hits nor what is asked
/// of each.
///
/// # Errors
/// As [`execute`].
#[tandem_common::boxed]
pub(crate) async fn execute_for_documents(
    services: &Services,
    context: &Context,
    request: SearchRequest,
) -> Result<SearchResponse> {
    let mut request = request;
    let names_pipeline = request.pipeline.is_some() || request.source.search_pipeline.is_some();
    if !names_pipeline {
        let mut preview = request.clone();
        begin(services, context, &mut preview).await?;
        search_pipelines::begin(services, &mut preview).await?;

        request.source.query = preview.source.query;
        request.source.min_score = preview.source.min_score;
        request.pipeline = Some(search_pipelines::NONE.to_owned());
    }
    execute(services, context, request).await
}

#[tandem_common::boxed]
async fn with_pipeline(
    services: &Services,
    context: &Context,
    request: SearchRequest,
) -> Result<SearchResponse> {
    let began = clock::now();
    let mut request = request;
    request.validate()?;
    begin(services, context, &mut request).await?;
    if request.source.timeout.is_none() {
        request.source.timeout = DEFAULT_SEARCH_TIMEOUT.get(&services.cluster_settings());
    }
    let pipeline = search_pipelines::begin(services, &mut request).await?;
    let slow = SlowSearch::begin(services, &request);
    let reranker = request.source.begin_mmr()?;
    let mut response = run(services, context, request).await?;
    if let Some(reranker) = reranker {
        response = mmr::rerank(services, reranker, response).await?;
    }
    let response = search_pipelines::finish(pipeline, response).await?;
    let response = SearchResponse {
        took: clock::now().saturating_duration_since(began),
        ..response
    };
    if let Some(slow) = slow {
        slow.end(context, &response);
    }
    Ok(response)
}

/// Waits for a recent cluster state, unless the request has a point in time, and [narrows](narrow)
/// the request.
pub(super) async fn begin(
    services: &Services,
    context: &Context,
    request: &mut SearchRequest,
) -> Result<()> {
    if request.source.pit.is_none() {
        super::shards::await_recent_state(services, context, request.preference.as_deref()).await?;
    }
    narrow(services, context, request)
}

/// Narrows the request to the indices that the user may search. A point in time is authorized by
/// the nodes that hold its contexts.
pub(super) fn narrow(
    services: &Services,
    context: &Context,
    request: &mut SearchRequest,
) -> Result<()> {
    if request.source.pit.is_none() {
        request.indices = access::cut(
            &services.access,
            context,
            &[permission::SEARCH],
            &request.indices,
        )?;
    }
    Ok(())
}

/// Runs a search that has been validated and [narrowed](narrow), without the default timeout.
#[tandem_common::boxed]
pub(super) async fn run(
    services: &Services,
    context: &Context,
    request: SearchRequest,
) -> Result<SearchResponse> {
    let mut request = request;
    let mut source = std::mem::take(&mut request.source);
    if let Some(id) = source.pit.as_ref().map(|pit| pit.id.clone()) {
        // The cache holds results of the current searcher only.
        source.request_cache = Some(false);
        let readers = point_in_time::readers_of(&id)?;
        let response = on_readers(services, context, &request, source, &readers, &[]).await?;
        // Check only the request parameter: the index setting was applied when the point in time
        // was opened.
        if context.followers.reads {
            if readers.iter().any(|reader| reader.host.cluster.is_some()) {
                return Err(replicated::not_for_remotes());
            }
            let state = services.cluster.state();
            let shards = readers
                .iter()
                .filter_map(|reader| Some((state.indices.get(&reader.index)?, reader.shard)));
            let unconfirmed = Unconfirmed::among(&state, context, shards);
            unconfirmed.wait(services, context, None).await?;
        }
        return Ok(SearchResponse {
            pit_id: Some(id),
            ..response
        });
    }
    if request.scroll.is_some()
        || request.search_type == SearchType::DfsQueryThenFetch
        || contexts::names_remote(services, &request.indices)
    {
        return on_new_readers(services, context, &request, source).await;
    }
    lookups::resolve(services, context, &request.indices, &mut source).await?;
    let search = Search {
        services,
        context,
        request: &request,
        shards: Shards::AnyCopy,
        now_millis: clock::wall_millis(),
    };
    closed::explain(services, &request, search.run(Arc::new(source)).await)
}

/// Opens reader contexts and searches them. Only those of a scroll stay open.
#[tandem_common::boxed]
async fn on_new_readers(
    services: &Services,
    context: &Context,
    request: &SearchRequest,
    source: SearchSource,
) -> Result<SearchResponse> {
    let mut source = source;
    let kind = if request.scroll.is_some() {
        Kind::Scroll
    } else {
        Kind::Search
    };
    if kind == Kind::Scroll {
        source.scroll = Some(ScrollCursor::default());
        source.track_total_hits = Some(TrackTotalHits::Exact);
    }
    let open = OpenRequest {
        kind,
        keep_alive: request.scroll,
        indices: request.indices.clone(),
        routing: request.routing.clone(),
        preference: request.preference.clone(),
        slice: source.slice.clone(),
        awaited: source.awaited.clone(),
        cluster: None,
    };
    let opened = contexts::open(services, context, open).await?;
    let outcome = on_readers(
        services,
        context,
        request,
        source,
        &opened.readers,
        &opened.failures,
    )
    .await;
    let mut response = closed::explain(services, request, outcome)?;
    response.clusters = opened.clusters;
    if kind == Kind::Scroll && !opened.readers.is_empty() {
        response.scroll_id = Some(contexts::encode_id(&opened.readers)?);
        opened.keep();
    }
    Ok(response)
}

#[tandem_common::boxed]
async fn on_readers(
    services: &Services,
    context: &Context,
    request: &SearchRequest,
    source: SearchSource,
    readers: &[Reader],
    failures: &[ShardFailure],
) -> Result<SearchResponse> {
    let mut source = source;
    let local: BTreeSet<&str> = readers
        .iter()
        .filter(|reader| reader.host.cluster.is_none())
        .map(|reader| reader.index.as_str())
        .collect();
    lookups::resolve_in(services, context, &Vec::from_iter(local), &[], &mut source).await?;
    let search = Search {
        services,
        context,
        request,
        shards: Shards::Readers { readers, failures },
        now_millis: clock::wall_millis(),
    };
    if request.search_type == SearchType::QueryThenFetch || readers.len() < 2 {
        return search.run(Arc::new(source)).await;
    }
    let began = clock::now();
    let statistics = search.statistics(readers, &source).await;
    Arc::make_mut(&mut source.resolved).statistics = Some(statistics);
    let dfs = clock::now().saturating_duration_since(began);
    let mut response = search.run(Arc::new(source)).await?;
    response.phase_took.dfs = Some(dfs);
    Ok(response)
}
