//! The two phases of a search on one copy, on this node or on another.

use super::contexts::ReaderContexts;
use super::copies::{self, Copy, Preference};
use super::local_query::{Answered, LocalQuery, QueriedHere};
use super::shards::{self, Target};
use crate::action::Services;
use crate::action::write::wire::decode;
use std::sync::Arc;
use tandem_cluster::IndexMetadata;
use tandem_cluster::transport::ShardCalls;
use tandem_common::env::clock;
use tandem_common::error::ShardFailure;
use tandem_common::json::to_bytes;
use tandem_common::{Checkpoint, Context, Error, IndexUuid, Result, blocking};
use tandem_engine::search::{Hit, QueryResult, SearchSource, Suggestion, TopDoc, fetch_phase, from_wire, to_wire};
use tandem_engine::shard::{IndexShard, ShardSearcher};
use tandem_proto::shard as wire;

/// The query phase result of one copy, with its searcher.
pub(super) struct Found {
    pub(super) snapshot: Snapshot,
    /// The searcher's checkpoint, if requested.
    pub(super) checkpoint: Option<Checkpoint>,
    /// How many of the awaited operations belong to this shard. All of those are visible to the searcher.
    pub(super) awaited: usize,
    pub(super) result: QueryResult,
    pub(super) suggested: Vec<Vec<Suggestion>>,
}

/// A searcher held until the fetch phase.
pub(super) enum Snapshot {
    Here {
        shard: Arc<IndexShard>,
        searcher: ShardSearcher,
    },
    There {
        calls: ShardCalls,
        context_id: u64,
    },
    /// The hits were already fetched with the query phase.
    Fetched(Vec<Hit>),
    /// No fetch phase follows.
    None,
}

/// What a shard keeps after the query phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Keep {
    Nothing,
    /// The searcher, for the fetch phase.
    Searcher,
    /// For a single-shard search: a local copy fetches the hits immediately, a remote one keeps its searcher.
    Hits,
}

/// The parameters shared by all shard requests of a search.
pub(super) struct Asking<'a> {
    pub(super) services: &'a Services,
    pub(super) context: &'a Context,
    pub(super) preference: &'a Preference,
    pub(super) now_millis: i64,
    pub(super) keep: Keep,
    /// Whether the search targets a single shard.
    pub(super) is_single: bool,
}

/// Tries the query phase on each copy of a shard until one succeeds. Retries briefly if no copy is available.
pub(super) async fn query_any(asking: &Asking<'_>, target: &Target) -> Result<Found, ShardFailure> {
    let Asking { services, context, preference, .. } = *asking;
    let shard = (&*target.index, target.shard);
    let failure = |error| shards::failure(services, target.index.name.clone(), target.shard, error);
    let mut copies = copies::Round::new(services, context, shard, preference, copies::NO_COPY_WAIT);
    loop {
        let copy = copies.next().await.map_err(failure)?;
        let asked = services.response_times.ask(&copy.node);
        let outcome = query(asking, shard, &copy, &target.source).await;
        if outcome.as_ref().is_err_and(Error::is_retryable) {
            asked.failed()
        } else {
            asked.answered()
        }
        match outcome {
            Ok(found) => return Ok(found),
            // The `wait_for_checkpoint` timeout has expired, so do not try another copy.
            Err(error @ Error::Timeout { .. }) if target.source.awaited.is_some() => return Err(failure(error)),
            Err(error) => copies.missed(error).map_err(failure)?,
        }
    }
}

/// The query phase on one copy of a shard.
async fn query(asking: &Asking<'_>, (index, number): (&IndexMetadata, u32), copy: &Copy, source: &Arc<SearchSource>) -> Result<Found> {
    let Asking { services, context, now_millis, keep, .. } = *asking;
    let Some(address) = &copy.address else {
        let query = LocalQuery {
            shard: services.indices.serving(context, &(index.uuid.clone(), number)).await?,
            source: Arc::clone(source),
            now_millis,
            settings: Arc::clone(&index.settings),
            limits: services.aggregation_limits(),
            with_hits: keep == Keep::Hits,
        };
        let may_be_light = asking.is_single.then_some(&*services.light_searches);
        let QueriedHere { shard, searcher, hits, answer: (result, suggested, checkpoint, awaited), .. } = query.run(may_be_light).await?;
        let snapshot = match keep {
            Keep::Nothing => Snapshot::None,
            Keep::Searcher => Snapshot::Here { shard, searcher },
            Keep::Hits => Snapshot::Fetched(hits),
        };
        return Ok(Found { snapshot, checkpoint, awaited, result, suggested });
    };
    let keep = keep != Keep::Nothing;
    let request = wire::QueryRequest { index_uuid: index.uuid.to_string(), shard: number, source: to_bytes(&**source)?, now_millis, keep };
    let calls = services.cluster.peers().shards(address);
    let answer = services.cluster.while_member(address, calls.query(request, context.remaining())).await?;
    let (mut result, suggested, checkpoint, awaited): Answered = decode(&answer.result)?;
    if source.aggregations.is_some() {
        if answer.aggregations.is_empty() {
            return Err(Error::ShardNotReady { reason: "the node is of a release without aggregations".to_owned() });
        }
        result.aggregations = Some(from_wire(&answer.aggregations)?);
    }
    let snapshot = if keep { Snapshot::There { calls, context_id: answer.context_id } } else { Snapshot::None };
    Ok(Found { snapshot, checkpoint, awaited, result, suggested })
}

/// Loads the top docs from the searcher that found them, in their order.
pub(super) async fn fetch(
    services: &Services,
    context: &Context,
    snapshot: Snapshot,
    source: &Arc<SearchSource>,
    top_docs: Vec<TopDoc>,
    now_millis: i64,
) -> Result<Vec<Hit>> {
    match snapshot {
        Snapshot::Here { shard, searcher } => fetch_here(services, shard, searcher, Arc::clone(source), top_docs, now_millis).await,
        Snapshot::There { calls, context_id } => {
            let request = wire::FetchRequest { context_id, top_docs: to_bytes(&top_docs)?, source: to_bytes(&**source)?, now_millis };
            let fetched = services.cluster.while_member(calls.address(), calls.fetch(request, context.remaining())).await?;
            decode(&fetched.hits)
        }
        Snapshot::Fetched(hits) => Ok(hits),
        Snapshot::None => Err(Error::internal("the searcher of a winner was not kept")),
    }
}

async fn fetch_here(
    services: &Services,
    shard: Arc<IndexShard>,
    searcher: ShardSearcher,
    source: Arc<SearchSource>,
    top_docs: Vec<TopDoc>,
    now_millis: i64,
) -> Result<Vec<Hit>> {
    let state = services.cluster.state();
    let settings = state.indices.get(&searcher.shard.index).map(|index| Arc::clone(&index.settings)).unwrap_or_default();
    blocking::run(move || {
        let began = clock::now();
        let found = fetch_phase(&searcher, &source, &top_docs, now_millis, &settings)?;
        shard.count_fetch(clock::now().saturating_duration_since(began), &source.stats_groups);
        Ok(found)
    })
    .await
}

/// Releases a remote searcher that has nothing to fetch. If the request is lost, the searcher expires.
pub(super) fn release(services: &Services, snapshot: Snapshot) {
    let Snapshot::There { calls, context_id } = snapshot else { return };
    services.tasks.spawn("release-searcher", async move {
        let request = wire::FetchRequest { context_id, ..wire::FetchRequest::default() };
        if let Err(error) = calls.fetch(request, std::time::Duration::from_secs(1)).await {
            tracing::debug!(%error, "a searcher was not released");
        }
    });
}

/// Handles a query phase request from another node.
///
/// # Errors
/// The copy is not open on this node, or the query fails.
#[tandem_common::boxed]
pub async fn answer_query(services: &Services, context: &Context, request: wire::QueryRequest) -> Result<wire::QueryResponse> {
    let key = (IndexUuid(request.index_uuid), request.shard);
    let state = services.cluster.state();
    let index = state.index_by_uuid(&key.0);
    let index = index.ok_or_else(|| Error::ShardNotReady { reason: format!("the index [{}] is not known here", key.0) })?;
    let shard = services.indices.serving(context, &key).await?;
    let source: Arc<SearchSource> = Arc::new(decode(&request.source)?);
    let settings = Arc::clone(&index.settings);
    let query =
        LocalQuery { shard, source, now_millis: request.now_millis, settings, limits: services.aggregation_limits(), with_hits: false };
    let QueriedHere { shard, searcher, answer, .. } = query.run(None).await?;
    let aggregations = answer.0.aggregations.as_deref().map(to_wire).transpose()?.unwrap_or_default();
    let context_id = if request.keep { services.contexts.keep(shard, searcher)? } else { 0 };
    Ok(wire::QueryResponse { context_id, result: to_bytes(&answer)?, aggregations: aggregations.into() })
}

/// Handles a fetch phase request from another node.
///
/// # Errors
/// The searcher is no longer held, or the fetch fails.
#[tandem_common::boxed]
pub async fn answer_fetch(services: &Services, _context: &Context, request: wire::FetchRequest) -> Result<wire::FetchResponse> {
    let contexts: &ReaderContexts = &services.contexts;
    let (shard, searcher) = contexts.take(request.context_id)?;
    if request.top_docs.is_empty() {
        return Ok(wire::FetchResponse::default());
    }
    let source: Arc<SearchSource> = Arc::new(decode(&request.source)?);
    let hits = fetch_here(services, shard, searcher, source, decode(&request.top_docs)?, request.now_millis).await?;
    Ok(wire::FetchResponse { hits: to_bytes(&hits)? })
}
