//! The two phases of a search on one copy, on this node or on another.

use super::contexts::{ContextResponse, Kind, Reader, ReaderContext, Step};
use super::copies::{self, Copy, Preference};
use super::local_query::{Answered, LocalQuery, QueriedHere};
use super::permission;
use super::shards::{self, Target};
use crate::Services;
use crate::decode::decode;
use crate::monitor::slow_log;
use std::sync::Arc;
use tandem_cluster::ClusterService;
use tandem_cluster::transport::ShardCalls;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::clock;
use tandem_common::error::ShardFailure;
use tandem_common::json::to_bytes;
use tandem_common::{Checkpoint, Context, Error, IndexUuid, NodeId, Result, budget, log};
use tandem_index::searcher::ShardSearcher;
use tandem_proto::shard as wire;
use tandem_query::{
    Hit, QueryResult, Restriction, SearchSource, Suggested, TopDoc, fetch_phase, from_wire, to_wire,
};
use tandem_shard::IndexShard;
use tandem_state::IndexMetadata;

/// The query phase result of one copy, with its searcher.
pub(super) struct Found {
    pub(super) snapshot: Snapshot,
    pub(super) node: NodeId,
    pub(super) skipped: bool,
    /// The searcher's checkpoint, if requested.
    pub(super) checkpoint: Option<Checkpoint>,
    /// How many of the awaited operations belong to this shard. All of those are visible to the
    /// searcher.
    pub(super) awaited: usize,
    pub(super) result: QueryResult,
    pub(super) suggested: Vec<Suggested>,
}

impl Found {
    /// The result of a copy that the pre-filter round has ruled out.
    pub(super) fn skipped(node: NodeId) -> Self {
        let result = QueryResult::nothing();
        Self {
            snapshot: Snapshot::None,
            node,
            skipped: true,
            checkpoint: None,
            awaited: 0,
            result,
            suggested: Vec::new(),
        }
    }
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
    /// A context that was opened before the query phase. The request that opened it frees it.
    Reader(Reader),
    /// The hits were already fetched with the query phase.
    Fetched(Vec<Hit>),
    /// No fetch phase follows.
    None,
}

/// The state that a shard keeps after the query phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Keep {
    Nothing,
    /// The searcher, for the fetch phase.
    Searcher,
    /// For a single-shard search: a local copy fetches the hits immediately, a remote one keeps its
    /// searcher.
    Hits,
}

/// The parameters shared by all shard requests of a search.
pub(super) struct ShardRequestParams<'a> {
    pub(super) services: &'a Services,
    pub(super) context: &'a Context,
    pub(super) preference: &'a Preference,
    pub(super) now_millis: i64,
    pub(super) keep: Keep,
    /// Whether the search targets a single shard.
    pub(super) is_single: bool,
    /// Whether all its shards are of one index.
    pub(super) is_one_index: bool,
    /// Whether shards may count as skipped.
    pub(super) pre_filter: bool,
}

/// Tries the query phase on each copy of a shard until one succeeds. Retries briefly if no copy is
/// available.
pub(super) async fn query_any(
    asking: &ShardRequestParams<'_>,
    target: &Target,
    restriction: Option<&Arc<Restriction>>,
) -> Result<Found, ShardFailure> {
    let ShardRequestParams {
        services,
        context,
        preference,
        ..
    } = *asking;
    let shard = (&*target.index, target.shard);
    let failure = |error| {
        shards::failure(
            &services.cluster,
            target.index.name.clone(),
            target.shard,
            error,
        )
    };
    if !asking.is_one_index {
        copies::refuse_unrestored(services, context, &target.index, target.shard)
            .await
            .map_err(failure)?;
    }
    let mut copies =
        copies::CopyIterator::new(services, context, shard, preference, copies::NO_COPY_WAIT);
    loop {
        let copy = copies.next().await.map_err(failure)?;
        let asked = services.response_times.ask(&copy.node);
        let outcome = query(asking, shard, &copy, &target.source, restriction).await;
        if outcome.as_ref().is_err_and(Error::is_retryable) {
            asked.failed()
        } else {
            asked.answered()
        }
        match outcome {
            Ok(found) => return Ok(found),
            // The `wait_for_checkpoint` timeout has expired, so do not try another copy.
            Err(error @ Error::Timeout { .. }) if target.source.awaited.is_some() => {
                return Err(failure(error));
            }
            Err(error) => copies.missed(error).map_err(failure)?,
        }
    }
}

/// The query phase on one copy of a shard.
async fn query(
    asking: &ShardRequestParams<'_>,
    (index, number): (&IndexMetadata, u32),
    copy: &Copy,
    source: &Arc<SearchSource>,
    restriction: Option<&Arc<Restriction>>,
) -> Result<Found> {
    let ShardRequestParams {
        services,
        context,
        now_millis,
        keep,
        pre_filter,
        ..
    } = *asking;
    let node = copy.node.clone();
    let Some(address) = &copy.address else {
        let shard = services
            .indices
            .serving(context, &(index.uuid.clone(), number))
            .await?;
        let query = LocalQuery::new(
            services,
            shard,
            Arc::clone(source),
            now_millis,
            Arc::clone(&index.settings),
        );
        let query = LocalQuery {
            with_hits: keep == Keep::Hits,
            pre_filter,
            restriction: restriction.cloned(),
            ..query
        };
        let query = LocalQuery {
            may_run_inline: asking.is_single,
            freshness: shards::freshness(asking.preference),
            time_left: context.remaining(),
            ..query
        };
        let QueriedHere {
            shard,
            searcher,
            hits,
            skipped,
            answer: (result, suggested, checkpoint, awaited),
            ..
        } = query.run(&services.light_searches).await?;
        let snapshot = match keep {
            Keep::Nothing => Snapshot::None,
            Keep::Searcher => Snapshot::Here { shard, searcher },
            Keep::Hits => Snapshot::Fetched(hits),
        };
        return Ok(Found {
            snapshot,
            node,
            skipped,
            checkpoint,
            awaited,
            result,
            suggested,
        });
    };
    let keep = keep != Keep::Nothing;
    let request = wire::QueryRequest {
        index_uuid: index.uuid.to_string(),
        shard: number,
        source: to_bytes(&**source)?,
        now_millis,
        keep,
        pre_filter,
        restriction: permission::to_wire(restriction)?,
    };
    let calls = services.cluster.peers().shards(address);
    let response = services
        .cluster
        .while_member(address, calls.query(request, context.remaining()))
        .await?;
    budget::adopt(response.result.len() + response.aggregations.len());
    let (mut result, suggested, checkpoint, awaited): Answered = decode(&response.result)?;
    if source.aggregations.is_some() {
        result.aggregations = Some(from_wire(&response.aggregations)?);
    }
    let snapshot = if keep {
        Snapshot::There {
            calls,
            context_id: response.context_id,
        }
    } else {
        Snapshot::None
    };
    Ok(Found {
        snapshot,
        node,
        skipped: response.skipped,
        checkpoint,
        awaited,
        result,
        suggested,
    })
}

/// Loads the top docs from the searcher that found them, in their order. The first `hits` are hits,
/// the others suggestions.
pub(super) async fn fetch(
    services: &Services,
    context: &Context,
    snapshot: Snapshot,
    source: &Arc<SearchSource>,
    (top_docs, hits): (Vec<TopDoc>, usize),
    now_millis: i64,
) -> Result<Vec<Hit>> {
    match snapshot {
        Snapshot::Here { shard, searcher } => {
            fetch_here(
                &services.cluster,
                shard,
                searcher,
                Arc::clone(source),
                top_docs,
                now_millis,
            )
            .await
        }
        Snapshot::There { calls, context_id } => {
            let request = wire::FetchRequest {
                context_id,
                top_docs: to_bytes(&top_docs)?,
                source: to_bytes(&**source)?,
                now_millis,
            };
            let fetched = services
                .cluster
                .while_member(calls.address(), calls.fetch(request, context.remaining()))
                .await?;
            budget::adopt(fetched.hits.len());
            decode(&fetched.hits)
        }
        Snapshot::Reader(reader) => {
            match reader
                .run(
                    services,
                    context,
                    Step::Fetch {
                        source: Arc::clone(source),
                        now_millis,
                        top_docs,
                        hits,
                    },
                )
                .await?
            {
                ContextResponse::Hits(hits) => Ok(hits),
                _ => Err(ContextResponse::unexpected()),
            }
        }
        Snapshot::Fetched(hits) => Ok(hits),
        Snapshot::None => Err(Error::internal("the searcher of a winner was not kept")),
    }
}

pub(super) async fn fetch_here(
    cluster: &ClusterService,
    shard: Arc<IndexShard>,
    searcher: ShardSearcher,
    source: Arc<SearchSource>,
    top_docs: Vec<TopDoc>,
    now_millis: i64,
) -> Result<Vec<Hit>> {
    let state = cluster.state();
    let settings = state
        .indices
        .get(&shard.shard_id().index)
        .map(|index| Arc::clone(&index.settings))
        .unwrap_or_default();
    blocking::run_in(Lane::Requests, move || {
        let began = clock::now();
        let _running = shard.running_fetch();
        let found = shard.unless_damaged(fetch_phase(
            &searcher, &source, &top_docs, now_millis, &settings,
        ))?;
        let took = clock::now().saturating_duration_since(began);
        shard.count_fetch(took, &source.stats_groups);
        slow_log::fetch(shard.shard_id(), &settings, &source, took);
        Ok(found)
    })
    .await
}

/// Releases a remote searcher that has nothing to fetch. If the request is lost, the searcher
/// expires.
pub(super) fn release(services: &Services, snapshot: Snapshot) {
    let Snapshot::There { calls, context_id } = snapshot else {
        return;
    };
    services.tasks.spawn("release-searcher", async move {
        let request = wire::FetchRequest {
            context_id,
            ..wire::FetchRequest::default()
        };
        if let Err(error) = calls
            .fetch(request, std::time::Duration::from_secs(1))
            .await
        {
            log::debug!(%error, "a searcher was not released");
        }
    });
}

/// Handles a query phase request from another node.
///
/// # Errors
/// The copy is not open on this node, or the query fails.
#[tandem_common::boxed]
pub async fn answer_query(
    services: &Services,
    context: &Context,
    request: wire::QueryRequest,
) -> Result<wire::QueryResponse> {
    let key = (IndexUuid(request.index_uuid), request.shard);
    let settings = shards::index_settings(&services.cluster, &key.0)?;
    let shard = services.indices.serving(context, &key).await?;
    let query = LocalQuery::new(
        services,
        shard,
        Arc::new(decode(&request.source)?),
        request.now_millis,
        settings,
    );
    let query = LocalQuery {
        pre_filter: request.pre_filter,
        restriction: permission::from_wire(&request.restriction)?,
        ..query
    };
    let source = Arc::clone(&query.source);
    let QueriedHere {
        shard,
        searcher,
        answer,
        skipped,
        ..
    } = query.run(&services.light_searches).await?;
    let aggregations = answer
        .0
        .aggregations
        .as_deref()
        .map(to_wire)
        .transpose()?
        .unwrap_or_default();
    let mut reader = ReaderContext::new(key.0, shard, searcher);
    reader.expanded = source.fetch_reuses_expansions().then_some(source);
    let context_id = if request.keep {
        services
            .contexts
            .insert(services, Kind::Search, None, reader)?
    } else {
        0
    };
    Ok(wire::QueryResponse {
        context_id,
        result: to_bytes(&answer)?,
        aggregations: aggregations.into(),
        skipped,
    })
}

/// Handles a fetch phase request from another node.
///
/// # Errors
/// The searcher is no longer held, or the fetch fails.
#[tandem_common::boxed]
pub async fn answer_fetch(
    services: &Services,
    _context: &Context,
    request: wire::FetchRequest,
) -> Result<wire::FetchResponse> {
    let reader = services.contexts.take(Kind::Search, request.context_id)?;
    if request.top_docs.is_empty() {
        return Ok(wire::FetchResponse::default());
    }
    let source: Arc<SearchSource> = match &reader.expanded {
        Some(source) => Arc::clone(source),
        None => Arc::new(decode(&request.source)?),
    };
    let shard = Arc::clone(&reader.shard);
    let searcher = reader.searcher.clone();
    let hits = fetch_here(
        &services.cluster,
        shard,
        searcher,
        source,
        decode(&request.top_docs)?,
        request.now_millis,
    )
    .await?;
    Ok(wire::FetchResponse {
        hits: to_bytes(&hits)?,
    })
}
