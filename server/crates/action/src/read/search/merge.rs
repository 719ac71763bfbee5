//! Turns the query results of shards into a response: reduces them, and fetches the winning hits.

use super::{SearchResponse, ShardProfile, TotalHits, suggestions};
use crate::read::permission;
use crate::read::phases::{self, Found, Snapshot};
use crate::{Services, ShardsHeader};
use std::sync::Arc;
use tandem_common::error::ShardFailure;
use tandem_common::{Context, Error, NodeId, Result, budget};
use tandem_query::{
    Hit, HitOrigin, QueryResult, SearchSource, TopDoc, check_sort_types, compare_shards, reduce,
    reduce_suggestions,
};

/// A shard with its query phase result.
pub(in crate::read) struct ShardResult {
    /// The index name; `alias:index` in another cluster.
    pub(super) index: String,
    pub(super) shard: u32,
    /// The source for its fetch phase.
    pub source: Arc<SearchSource>,
    pub(super) found: Found,
}

pub(in crate::read) type Outcome = Result<ShardResult, ShardFailure>;

/// A shard, and the searcher that found its top docs.
struct FetchTarget {
    index: String,
    shard: u32,
    node: NodeId,
    source: Arc<SearchSource>,
    snapshot: Snapshot,
}

/// The inputs of a merge.
pub(in crate::read) struct Merge<'a> {
    pub services: &'a Services,
    pub context: &'a Context,
    pub source: &'a SearchSource,
    pub now_millis: i64,
    pub allow_partial_results: bool,
}

/// A response that does not yet account for the failures of its fetch phase.
pub(in crate::read) struct Merged {
    response: SearchResponse,
    failures: Vec<ShardFailure>,
    needs_all_shards: bool,
}

impl Merged {
    /// Whether a copy was lost before its top docs were fetched.
    pub(super) fn lost_a_copy(&self) -> bool {
        self.failures
            .iter()
            .any(|failure| failure.reason.is_absence())
    }

    pub(crate) fn finish(self) -> Result<SearchResponse> {
        let Self {
            mut response,
            failures,
            needs_all_shards,
        } = self;
        let shards = &mut response.shards;
        let failed = u32::try_from(failures.len()).unwrap_or(u32::MAX);
        if failed > 0 && (failed >= shards.successful || needs_all_shards) {
            // A single-shard search combines both phases, so its failures are reported under the
            // query phase.
            let phase = if shards.successful == 1 {
                "query"
            } else {
                "fetch"
            };
            return Err(Error::SearchPhaseExecution {
                phase: phase.into(),
                failures,
            });
        }
        shards.failed += failed;
        shards.successful -= failed;
        shards.failures.extend(failures);
        Ok(response)
    }
}

impl Merge<'_> {
    #[tandem_common::boxed]
    pub(crate) async fn run(&self, outcomes: Vec<Outcome>) -> Result<Merged> {
        let source = self.source;
        let (mut answered, shards) = self.checked(outcomes)?;
        answered.sort_by(|a, b| {
            compare_shards(
                &source.sort,
                a.found.result.best_value.as_ref(),
                b.found.result.best_value.as_ref(),
            )
        });
        let mut response = SearchResponse {
            shards,
            named_queries_score: source.named_queries_score,
            ..SearchResponse::default()
        };
        let mut targets = Vec::new();
        let mut results = Vec::new();
        let mut suggested = Vec::new();
        for ShardResult {
            index,
            shard,
            source,
            mut found,
        } in answered
        {
            response
                .checkpoints
                .extend(found.checkpoint.map(|state| (index.clone(), shard, state)));
            if let Some(profile) = found.result.profile.take() {
                response.profiles.push(ShardProfile {
                    node: found.node.clone(),
                    index: index.clone(),
                    shard,
                    profile,
                });
            }
            targets.push(FetchTarget {
                index,
                shard,
                node: found.node,
                source,
                snapshot: found.snapshot,
            });
            results.push(found.result);
            suggested.push(found.suggested);
        }
        let suggested = reduce_suggestions(&source.suggest, suggested).map_err(reduce_failure)?;
        if source
            .aggregations
            .as_ref()
            .is_some_and(|aggregations| !aggregations.reduces_quickly())
        {
            budget::move_to_pool().await;
        }
        let aggregated = budget::with_timeout(source.timeout, || {
            self.aggregate(&mut results, &mut response)
        });
        let is_late = aggregated.transpose().map_err(reduce_failure)?.is_none();
        let reduced = reduce(results, source);
        response.timed_out = reduced.timed_out || is_late;
        response.terminated_early =
            (source.terminate_after != 0).then_some(reduced.terminated_early);
        response.total = reduced.total.map(|value| TotalHits {
            value,
            relation: reduced.relation,
        });
        response.max_score = if targets.is_empty() {
            Some(0.0)
        } else {
            reduced.max_score
        };
        let page = reduced.top_docs.len();
        let mut top_docs = reduced.top_docs;
        top_docs.extend(suggestions::top_docs(&suggested));
        let (mut hits, failures) = self.fetch(targets, top_docs, page).await;
        // A shard that has not failed leaves hits out only at the timeout.
        response.timed_out |= failures.is_empty() && hits.iter().any(Option::is_none);
        response.suggestions = suggestions::entries(
            &source.suggest,
            suggested,
            &mut hits.split_off(page).into_iter(),
        );
        response.hits = hits.into_iter().flatten().collect();
        Ok(Merged {
            response,
            failures,
            needs_all_shards: self.needs_all_shards(),
        })
    }

    /// `wait_for_checkpoint` rules out partial results: the failed shard may hold the awaited
    /// write.
    fn needs_all_shards(&self) -> bool {
        !self.allow_partial_results || self.source.awaited.is_some()
    }

    /// Separates results from failures, and fails if the results cannot make a response.
    fn checked(&self, outcomes: Vec<Outcome>) -> Result<(Vec<ShardResult>, ShardsHeader)> {
        let mut answered = Vec::with_capacity(outcomes.len());
        let mut failures = Vec::new();
        for outcome in outcomes {
            match outcome {
                Ok(found) => answered.push(found),
                Err(failure) => failures.push(failure),
            }
        }
        if let Some(failure) = failures
            .iter()
            .find(|failure| permission::is_refusal(&failure.reason))
        {
            return Err(Error::clone(&failure.reason));
        }
        // Too many buckets fails the whole search, not just one shard.
        if let Some(failure) = failures
            .iter()
            .find(|failure| matches!(*failure.reason, Error::TooManyBuckets { .. }))
        {
            return Err(reduce_failure(Error::clone(&failure.reason)));
        }
        let state = self.services.cluster.state();
        if !failures.is_empty() && (answered.is_empty() || self.needs_all_shards()) {
            return Err(Error::SearchPhaseExecution {
                phase: "query".into(),
                failures,
            });
        }
        let awaited = self
            .source
            .awaited
            .as_ref()
            .map_or(0, |awaited| awaited.checkpoints.len());
        if answered
            .iter()
            .map(|answered| answered.found.awaited)
            .sum::<usize>()
            < awaited
        {
            let reason = "[wait_for_checkpoint] names an operation that none of the searched shards has or will have";
            return Err(Error::illegal_argument(reason));
        }
        if self.source.size() > 0 {
            let mappings = answered
                .iter()
                .filter_map(|answered| state.indices.get(&answered.index))
                .map(|index| &*index.mapping);
            check_sort_types(&self.source.sort, mappings).map_err(reduce_failure)?;
        }
        // As in OpenSearch, one shard always counts as searched.
        let skipped = answered
            .iter()
            .filter(|answered| answered.found.skipped)
            .count()
            .min(answered.len().saturating_sub(1));
        let shards = ShardsHeader {
            skipped: u32::try_from(skipped).unwrap_or(u32::MAX),
            ..ShardsHeader::of(answered.len(), failures)
        };
        Ok((answered, shards))
    }

    fn aggregate(&self, results: &mut [QueryResult], response: &mut SearchResponse) -> Result<()> {
        let Some(aggregations) = &self.source.aggregations else {
            return Ok(());
        };
        if results.is_empty() {
            return Ok(());
        }

        let partials = aggregations.merge(
            results
                .iter_mut()
                .filter_map(|result| result.aggregations.take()),
        )?;
        let (responses, held) = aggregations.reduce(
            partials,
            self.services.aggregation_limits(),
            &self.source.resolved.scripts,
        )?;
        (response.aggregations, response.held) = (Some(responses), held);
        Ok(())
    }

    /// Loads `top_docs`, of which the first `page` are hits. Returns each with its index name, or
    /// `None` where the shard failed.
    async fn fetch(
        &self,
        targets: Vec<FetchTarget>,
        top_docs: Vec<TopDoc>,
        page: usize,
    ) -> (Vec<Option<(String, Hit)>>, Vec<ShardFailure>) {
        let mut hits = vec![None; top_docs.len()];
        let mut by_shard = vec![Vec::new(); targets.len()];
        for (rank, top_doc) in top_docs.into_iter().enumerate() {
            by_shard[top_doc.shard_position as usize].push((rank, top_doc));
        }
        let mut running = Vec::new();
        for (target, ranked) in targets.into_iter().zip(by_shard) {
            if ranked.is_empty() {
                phases::release(self.services, target.snapshot);
            } else {
                running.push(self.fetch_shard(target, ranked, page));
            }
        }
        let mut failures = Vec::new();
        for fetched in tandem_common::join_all(running).await {
            match fetched {
                Ok(found) => found
                    .into_iter()
                    .for_each(|(rank, hit)| hits[rank] = Some(hit)),
                Err(failure) => failures.push(failure),
            }
        }
        (hits, failures)
    }

    async fn fetch_shard(
        &self,
        target: FetchTarget,
        ranked: Ranked<TopDoc>,
        page: usize,
    ) -> Result<Ranked<(String, Hit)>, ShardFailure> {
        let FetchTarget {
            index,
            shard,
            node,
            source,
            snapshot,
        } = target;
        let (ranks, top_docs): (Vec<usize>, Vec<TopDoc>) = ranked.into_iter().unzip();
        let on_page = ranks.partition_point(|rank| *rank < page);
        let mut hits = match phases::fetch(
            self.services,
            self.context,
            snapshot,
            &source,
            (top_docs, on_page),
            self.now_millis,
        )
        .await
        {
            Ok(hits) => hits,
            Err(error) => {
                return Err(ShardFailure {
                    shard,
                    index,
                    node: Some(node.to_string()),
                    reason: Box::new(error),
                });
            }
        };
        for hit in hits
            .iter_mut()
            .filter(|hit| hit.explanation.is_some() || !hit.inner_hits.is_empty())
        {
            hit.origin = Some(Box::new(HitOrigin {
                shard: format!("[{index}][{shard}]"),
                node: node.to_string(),
            }));
        }
        Ok(ranks
            .into_iter()
            .zip(hits.into_iter().map(|hit| (index.clone(), hit)))
            .collect())
    }
}

/// Items with their positions in the response.
type Ranked<T> = Vec<(usize, T)>;

fn reduce_failure(cause: Error) -> Error {
    Error::SearchPhaseFailed {
        phase: "fetch".into(),
        cause: Box::new(cause),
    }
}
