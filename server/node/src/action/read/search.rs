//! `indices:data/read/search`: a query over shards.
//!
//! Query then fetch: each shard finds its top docs and holds its searcher. The results are merged, and the winning hits are fetched from
//! the same searchers.

use super::copies::{self, Preference};
use super::phases::{self, Asking, Found, Keep, Snapshot};
use super::shards::{self, Target};
use crate::action::{IndexNames, Services, ShardsHeader};
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::IndexMetadata;
use tandem_common::env::clock;
use tandem_common::error::ShardFailure;
use tandem_common::settings::catalogue::DEFAULT_SEARCH_TIMEOUT;
use tandem_common::{Checkpoint, Context, Error, Result};
use tandem_engine::search::{
    AggregationAnswer, HeldMemory, QueryResult, Reduced, SuggestRequest, Suggestion, TopDoc, TotalRelation, check_sort_types,
    compare_shards, merge_suggestions, reduce,
};
pub use tandem_engine::search::{Hit, SearchSource};

/// The maximum number of attempts when copies are lost between the query and fetch phases.
const TRIES: u32 = 3;

/// A search request.
#[derive(Clone, Debug)]
pub struct SearchRequest {
    /// The indices to search.
    pub indices: IndexNames,
    /// The body, merged with the URL parameters.
    pub source: SearchSource,
    /// Only the shards of these routing values (comma-separated).
    pub routing: Option<String>,
    /// The `preference` parameter, which selects shard copies.
    pub preference: Option<String>,
    /// Whether to return partial results when shards fail (the default).
    pub allow_partial_results: bool,
}

/// How many documents match.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TotalHits {
    /// The number.
    pub value: u64,
    /// `eq` when it is exact, `gte` when there may be more.
    pub relation: &'static str,
}

/// A search response.
#[derive(Clone, Debug)]
pub struct SearchResponse {
    /// How long it took.
    pub took: Duration,
    /// Whether the search timed out.
    pub timed_out: bool,
    /// Whether `terminate_after` ended the search early; `None` if it was not set.
    pub terminated_early: Option<bool>,
    /// The `_shards` section.
    pub shards: ShardsHeader,
    /// The total hits; `None` if not tracked.
    pub total: Option<TotalHits>,
    /// The best score.
    pub max_score: Option<f32>,
    /// (index, hit), best first.
    pub hits: Vec<(String, Hit)>,
    /// The suggester results.
    pub suggestions: Vec<SuggestionEntry>,
    /// The aggregation results, if any.
    pub aggregations: Option<Vec<AggregationAnswer>>,
    /// The memory reserved for the aggregation results until they are sent.
    pub held: HeldMemory,
    /// (index, shard, checkpoint) of each shard that responded, if requested.
    pub checkpoints: Vec<(String, u32, Checkpoint)>,
}

/// The result of one entry of `suggest`.
#[derive(Clone, Debug)]
pub struct SuggestionEntry {
    /// The entry name.
    pub name: String,
    /// The text from the request.
    pub text: String,
    /// The suggestions, best first.
    pub options: Vec<SuggestedOption>,
}

/// One suggestion.
#[derive(Clone, Debug)]
pub struct SuggestedOption {
    /// The completion input that matched.
    pub text: String,
    /// The index of its document.
    pub index: String,
    /// Its document, whose score is the weight.
    pub hit: Hit,
}

/// A shard with its query phase result.
struct Answered {
    index: Arc<IndexMetadata>,
    number: u32,
    found: Found,
}

/// A shard that found top docs, and the searcher that found them.
struct FetchTarget {
    index: String,
    number: u32,
    snapshot: Snapshot,
}

/// Runs a search. If a copy, and with it its searcher, is lost between the query and fetch phases, the search restarts on the remaining
/// copies.
///
/// # Errors
/// A bad query (`search_phase_execution_exception` when the shards refuse it), no such index.
#[tandem_common::boxed]
pub async fn execute(services: &Services, context: &Context, request: SearchRequest) -> Result<SearchResponse> {
    let began = clock::now();
    let mut request = request;
    if request.source.timeout.is_none() {
        request.source.timeout = DEFAULT_SEARCH_TIMEOUT.get(&services.cluster_settings());
    }
    request.source.clauses_max = shards::clauses_max(services);
    let mut tries = 1;
    loop {
        match once(services, context, &request, tries == TRIES).await? {
            Searched::Whole(response) => return Ok(SearchResponse { took: clock::now().saturating_duration_since(began), ..response }),
            Searched::Interrupted(error) => tracing::debug!(%error, "a search begins again"),
        }
        tries += 1;
    }
}

/// The outcome of one search attempt.
enum Searched {
    Whole(SearchResponse),
    /// A copy was lost before its top docs were fetched.
    Interrupted(Error),
}

/// Runs one search attempt. On the last attempt, a lost copy counts as a shard failure.
async fn once(services: &Services, context: &Context, request: &SearchRequest, is_last: bool) -> Result<Searched> {
    let mut targets = shards::targets(services, &request.indices, &request.source, request.routing.as_deref())?;
    copies::retain_named(&mut targets, request.preference.as_deref())?;
    let now_millis = clock::wall_millis();
    let preference = Preference::parse(request.preference.as_deref())?;
    let keep = match request.source.suggest.is_empty() {
        true if request.source.size() == 0 => Keep::Nothing,
        true if targets.len() == 1 => Keep::Hits,
        _ => Keep::Searcher,
    };
    let asking = Asking { services, context, preference: &preference, now_millis, keep, is_single: targets.len() == 1 };
    let running = targets.into_iter().map(|target| query(&asking, target));
    let outcomes = futures::future::join_all(running).await;
    let mut shards = ShardsHeader { total: u32::try_from(outcomes.len()).unwrap_or(u32::MAX), ..ShardsHeader::default() };
    let mut answered = Vec::with_capacity(outcomes.len());
    for outcome in outcomes {
        match outcome {
            Ok(found) => answered.push(found),
            Err(failure) => shards.failures.push(failure),
        }
    }
    shards.failed = u32::try_from(shards.failures.len()).unwrap_or(u32::MAX);
    shards.successful = shards.total - shards.failed;
    // Too many buckets fails the whole search, not just one shard.
    if let Some(failure) = shards.failures.iter().find(|failure| matches!(*failure.reason, Error::TooManyBuckets { .. })) {
        return Err(Error::SearchPhaseFailed { phase: "fetch".into(), cause: failure.reason.clone() });
    }
    // `wait_for_checkpoint` rules out partial results: the failed shard may hold the awaited write.
    let awaited = request.source.awaited.as_ref().map_or(0, |awaited| awaited.checkpoints.len());
    if shards.failed > 0 && (shards.successful == 0 || !request.allow_partial_results || awaited > 0) {
        return Err(Error::SearchPhaseExecution { phase: "query".into(), failures: shards.failures });
    }
    if answered.iter().map(|answered| answered.found.awaited).sum::<usize>() < awaited {
        let reason = "[wait_for_checkpoint] names an operation that none of the searched shards has or will have";
        return Err(Error::illegal_argument(reason));
    }
    if request.source.size() > 0 {
        check_sort_types(&request.source.sort, answered.iter().map(|answered| &*answered.index.mapping))
            .map_err(|cause| Error::SearchPhaseFailed { phase: "fetch".into(), cause: Box::new(cause) })?;
    }
    let nothing_asked = answered.is_empty();
    answered.sort_by(|a, b| compare_shards(&request.source.sort, a.found.result.best_value.as_ref(), b.found.result.best_value.as_ref()));
    let (mut places, mut results, mut suggested, mut checkpoints) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    for Answered { index, number, found } in answered {
        checkpoints.extend(found.checkpoint.map(|state| (index.name.clone(), number, state)));
        places.push(FetchTarget { index: index.name.clone(), number, snapshot: found.snapshot });
        results.push(found.result);
        suggested.push(found.suggested);
    }
    let suggested = merge_suggestions(&request.source.suggest, suggested);
    let aggregations = aggregated(services, &request.source, &mut results)?;
    let reduced = reduce(results, &request.source);
    let mut response = empty_response(&request.source, &reduced, shards);
    response.checkpoints = checkpoints;
    (response.aggregations, response.held) = aggregations;
    if nothing_asked {
        response.max_score = Some(0.0);
    }
    // A single-shard search combines both phases, so its failures are reported under the query phase.
    let phase = if places.len() == 1 { "query" } else { "fetch" };
    let top_docs: Vec<TopDoc> = reduced.top_docs.iter().cloned().chain(suggested.iter().flatten().map(as_top_doc)).collect();
    let (mut hits, failures) = fetch(services, context, &request.source, places, &top_docs, now_millis).await;
    let gone = failures.iter().any(|failure| failure.reason.is_absence());
    let failed = u32::try_from(failures.len()).unwrap_or(u32::MAX);
    if gone && !is_last {
        return Ok(Searched::Interrupted(Error::SearchPhaseExecution { phase: phase.into(), failures }));
    }
    if failed > 0 && (failed >= response.shards.successful || !request.allow_partial_results || awaited > 0) {
        return Err(Error::SearchPhaseExecution { phase: phase.into(), failures });
    }
    response.shards.failed += failed;
    response.shards.successful -= failed;
    response.shards.failures.extend(failures);
    let mut of_suggestions = hits.split_off(reduced.top_docs.len().min(hits.len())).into_iter();
    response.hits = hits.into_iter().flatten().collect();
    response.suggestions = entries(&request.source.suggest, suggested, &mut of_suggestions);
    Ok(Searched::Whole(response))
}

/// Aggregation results and their reserved memory.
type Aggregated = (Option<Vec<AggregationAnswer>>, HeldMemory);

/// Reduces the aggregation results of all shards.
fn aggregated(services: &Services, source: &SearchSource, results: &mut [QueryResult]) -> Result<Aggregated> {
    let Some(aggregations) = source.aggregations.as_ref().filter(|_| !results.is_empty()) else { return Ok(Aggregated::default()) };
    let partials = aggregations.merge(results.iter_mut().filter_map(|result| result.aggregations.take()));
    let finished = partials.and_then(|partials| aggregations.finish(partials, services.aggregation_limits()));
    let (answers, held) = finished.map_err(|cause| Error::SearchPhaseFailed { phase: "fetch".into(), cause: Box::new(cause) })?;
    Ok((Some(answers), held))
}

/// A suggestion's document, to be loaded like a hit.
fn as_top_doc(suggestion: &Suggestion) -> TopDoc {
    TopDoc {
        shard_position: suggestion.shard_position,
        segment: suggestion.segment,
        doc: suggestion.doc,
        score: Some(suggestion.weight as f32),
        sort: Vec::new(),
        seq_no: 0,
    }
}

/// Pairs suggestions with their documents, which must be in the same order.
fn entries(
    requests: &[SuggestRequest],
    suggested: Vec<Vec<Suggestion>>,
    documents: &mut impl Iterator<Item = Option<(String, Hit)>>,
) -> Vec<SuggestionEntry> {
    let mut entries = Vec::with_capacity(requests.len());
    for (request, suggestions) in requests.iter().zip(suggested) {
        let with_document = suggestions.into_iter().zip(documents.by_ref());
        let option = |(suggestion, document): (Suggestion, Option<(String, Hit)>)| {
            let (index, hit) = document?;
            Some(SuggestedOption { text: suggestion.text, index, hit })
        };
        let options = with_document.filter_map(option).collect();
        entries.push(SuggestionEntry { name: request.name.clone(), text: request.text.clone().unwrap_or_default(), options });
    }
    entries
}

fn empty_response(source: &SearchSource, reduced: &Reduced, shards: ShardsHeader) -> SearchResponse {
    let relation = match reduced.relation {
        TotalRelation::Equal => "eq",
        TotalRelation::AtLeast => "gte",
    };
    SearchResponse {
        took: Duration::ZERO,
        timed_out: reduced.timed_out,
        terminated_early: (source.terminate_after != 0).then_some(reduced.terminated_early),
        shards,
        total: reduced.total.map(|value| TotalHits { value, relation }),
        max_score: reduced.max_score,
        hits: Vec::new(),
        suggestions: Vec::new(),
        aggregations: None,
        held: HeldMemory::default(),
        checkpoints: Vec::new(),
    }
}

async fn query(asking: &Asking<'_>, target: Target) -> Result<Answered, ShardFailure> {
    let found = phases::query_any(asking, &target).await?;
    Ok(Answered { index: target.index, number: target.shard, found })
}

/// The hits with their index names (`None` where the shard failed), and the shard failures.
type Fetched = (Vec<Option<(String, Hit)>>, Vec<ShardFailure>);

/// Runs the fetch phase and returns the hits in the order of `top_docs`.
async fn fetch(
    services: &Services,
    context: &Context,
    source: &SearchSource,
    places: Vec<FetchTarget>,
    top_docs: &[TopDoc],
    now_millis: i64,
) -> Fetched {
    let source = Arc::new(source.clone());
    let mut running = Vec::new();
    for (position, FetchTarget { index, number, snapshot }) in (0u32..).zip(places) {
        let of_shard = top_docs.iter().enumerate().filter(|(_, top_doc)| top_doc.shard_position == position);
        let (ranks, mine): (Vec<usize>, Vec<TopDoc>) = of_shard.map(|(rank, top_doc)| (rank, top_doc.clone())).unzip();
        if mine.is_empty() {
            phases::release(services, snapshot);
            continue;
        }
        let source = &source;
        running.push(async move {
            match phases::fetch(services, context, snapshot, source, mine, now_millis).await {
                Ok(found) => Ok((index, ranks, found)),
                Err(error) => Err(shards::failure(services, index, number, error)),
            }
        });
    }
    let mut hits: Vec<Option<(String, Hit)>> = top_docs.iter().map(|_| None).collect();
    let mut failures = Vec::new();
    for fetched in futures::future::join_all(running).await {
        let (index, ranks, found) = match fetched {
            Ok(fetched) => fetched,
            Err(failure) => {
                failures.push(failure);
                continue;
            }
        };
        for (rank, hit) in ranks.into_iter().zip(found) {
            if let Some(slot) = hits.get_mut(rank) {
                *slot = Some((index.clone(), hit));
            }
        }
    }
    (hits, failures)
}
