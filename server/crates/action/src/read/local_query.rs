//! The query phase on a copy of this node.

use super::light::{self, LightSearches};
use super::shards;
use crate::Services;
use crate::monitor::slow_log;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::{clock, fs, simulation};
use tandem_common::inline_work::INLINE_WORK;
use tandem_common::settings::Definition;
use tandem_common::settings::catalogue::{
    MAX_DOCVALUE_FIELDS, MAX_INNER_RESULT_WINDOW, MAX_TERMS_COUNT, QUERY_DEFAULT_FIELD,
    QUERY_STRING_LENIENT, REQUEST_CACHE_ENABLE,
};
use tandem_common::{Checkpoint, Error, NodeId, Result, Settings, budget, planted};
use tandem_index::searcher::ShardSearcher;
use tandem_query::{
    AggregationLimits, Awaited, HeldMemory, Hit, QueryResult, Restriction, SearchSource, Suggested,
    fetch_phase, query_phase_limited, reduce, suggest, to_wire,
};
use tandem_shard::{Freshness, IndexShard};
use tandem_state::ClusterState;

/// On shards with more documents, aggregations never run inline: they may scan a whole segment
/// between cancellation checks.
const AGGREGATED_DOCUMENTS_MAX: u64 = 200_000;

/// Dynamic settings that affect search results and are therefore part of the request cache key.
const SEARCH_SETTINGS: [&Definition; 5] = [
    QUERY_DEFAULT_FIELD.definition(),
    QUERY_STRING_LENIENT.definition(),
    MAX_TERMS_COUNT.definition(),
    MAX_DOCVALUE_FIELDS.definition(),
    MAX_INNER_RESULT_WINDOW.definition(),
];

/// The query phase response: (result, suggestions, searcher checkpoint, number of awaited
/// checkpoints on this shard).
pub(super) type Answered = (QueryResult, Vec<Suggested>, Option<Checkpoint>, usize);

/// The result of the query phase on a local copy.
pub(super) struct QueriedHere {
    pub(super) shard: Arc<IndexShard>,
    pub(super) searcher: ShardSearcher,
    /// The fetched hits, if `with_hits` was set.
    pub(super) hits: Vec<Hit>,
    pub(super) answer: Answered,
    /// Whether the shard counts as skipped.
    pub(super) skipped: bool,
    /// `None` if the search has read from the disk.
    took: Option<Duration>,
}

/// A query phase request for a local copy.
pub(super) struct LocalQuery {
    pub(super) shard: Arc<IndexShard>,
    pub(super) source: Arc<SearchSource>,
    pub(super) now_millis: i64,
    pub(super) settings: Arc<Settings>,
    pub(super) limits: AggregationLimits,
    pub(super) state: Arc<ClusterState>,
    pub(super) node: NodeId,
    /// Whether to run the fetch phase in the same call.
    pub(super) with_hits: bool,
    /// Whether a query that is expected to be fast runs on the calling thread.
    pub(super) may_run_inline: bool,
    /// The searcher of a reader context; `None` for the current one.
    pub(super) searcher: Option<ShardSearcher>,
    /// What the current searcher must show.
    pub(super) freshness: Freshness,
    /// How long the request may still wait for that.
    pub(super) time_left: Duration,
    /// Whether the shard may count as skipped.
    pub(super) pre_filter: bool,
    /// The document and field restrictions of the user.
    pub(super) restriction: Option<Arc<Restriction>>,
}

impl LocalQuery {
    pub(super) fn new(
        services: &Services,
        shard: Arc<IndexShard>,
        source: Arc<SearchSource>,
        now_millis: i64,
        settings: Arc<Settings>,
    ) -> Self {
        Self {
            shard,
            source,
            now_millis,
            settings,
            limits: services.aggregation_limits(),
            state: services.cluster.state(),
            node: services.cluster.local_node().id.clone(),
            with_hits: false,
            may_run_inline: false,
            searcher: None,
            freshness: Freshness::Acknowledged,
            time_left: Duration::MAX,
            pre_filter: false,
            restriction: None,
        }
    }

    /// Runs the query.
    ///
    /// # Errors
    /// The query fails, or a refresh or an awaited checkpoint does not arrive in time.
    pub(super) async fn run(self, light: &LightSearches) -> Result<QueriedHere> {
        let awaited = match &self.source.awaited {
            Some(awaited) => show(&self.shard, awaited).await?,
            None => 0,
        };
        if self.searcher.is_none() {
            let timeout = self
                .source
                .timeout
                .unwrap_or(Duration::MAX)
                .min(self.time_left);
            shards::begin_search(&self.state, &self.shard, self.freshness, timeout).await?;
        }
        let _running = light.begin();
        // Restricting a new searcher takes a pass over the shard.
        if !self.may_run_inline || self.restriction.is_some() || simulation::is_active() {
            return self.run_on_blocking_pool(awaited).await;
        }
        let kind = light::kind_of(self.shard.shard_id(), &self.source);
        if let Some(timeout) = light.inline_timeout(kind, self.source.size())
            && self.is_promptly_cancellable()
            && let Some(_permit) = INLINE_WORK.admit()
        {
            let began = clock::now();
            let finished = budget::within(timeout, || blocking::here(|| self.search(awaited)));
            light.ran_inline(clock::now().saturating_duration_since(began));
            if let Some(queried) = finished {
                queried
                    .iter()
                    .for_each(|queried| light.took(kind, queried.took));
                return queried;
            }
            light.took(kind, None);
        }
        let queried = self.run_on_blocking_pool(awaited).await?;
        light.ran_on_pool();
        light.took(kind, queried.took);
        Ok(queried)
    }

    /// Returns whether the search reacts to cancellation promptly.
    fn is_promptly_cancellable(&self) -> bool {
        // A search can name a derived field of the mapping wherever it names a field, and then runs
        // its script.
        let index = self.state.indices.get(&self.shard.shard_id().index);
        index.is_some_and(|index| index.mapping.derived().is_empty())
            && light::is_bounded(&self.source)
            && (self.source.aggregations.is_none()
                || self.shard.searcher().documents() <= AGGREGATED_DOCUMENTS_MAX)
    }

    /// Runs the query on the blocking pool.
    async fn run_on_blocking_pool(self, awaited: usize) -> Result<QueriedHere> {
        blocking::run_in(Lane::Requests, move || self.search(awaited)).await
    }

    fn search(&self, awaited: usize) -> Result<QueriedHere> {
        self.shard.unless_damaged(self.run_phases(awaited))
    }

    fn run_phases(&self, awaited: usize) -> Result<QueriedHere> {
        let Self {
            shard,
            source,
            settings,
            now_millis,
            ..
        } = self;
        let _running = shard.running_query();
        let disk_reads = fs::disk_reads_of_thread();
        let began = clock::now();
        let mut searcher = self
            .searcher
            .clone()
            .unwrap_or_else(|| shards::searcher(&self.state, shard));
        searcher.node = Some(self.node.clone());
        if let Some(restriction) = &self.restriction {
            searcher = restriction.apply(&searcher, settings)?;
        }
        let mut result = match source.is_only_suggest() {
            true => QueryResult::nothing(),
            false => self.cached(&searcher, || {
                query_phase_limited(&searcher, source, *now_millis, settings, &self.limits)
            })?,
        };
        budget::end_slice();
        let suggesting = (!source.suggest.is_empty()).then(clock::now);
        let suggested = budget::with_timeout(source.timeout, || {
            suggest(&searcher, source, *now_millis, settings)
        })
        .transpose()?;
        result.timed_out |= suggested.is_none();
        let suggested = suggested.unwrap_or_default();
        let queried = clock::now();
        if let Some(suggesting) = suggesting {
            shard.count_suggest(queried.saturating_duration_since(suggesting));
        }
        shard.count_query(
            queried.saturating_duration_since(began),
            &source.stats_groups,
        );
        slow_log::query(
            shard.shard_id(),
            settings,
            source,
            queried.saturating_duration_since(began),
            result.total,
        );
        let checkpoint = source
            .reports_checkpoint
            .then(|| checkpoint_of(shard, &searcher));
        let hits = if self.with_hits {
            self.fetch_all(&searcher, &mut result)?
        } else {
            Vec::new()
        };
        let may_skip =
            self.pre_filter && result.top_docs.is_empty() && result.total.unwrap_or(0) == 0;
        let skipped = may_skip
            && source
                .query
                .as_ref()
                .is_some_and(|query| !query.can_match(&searcher, settings, *now_millis));
        let took = (fs::disk_reads_of_thread() == disk_reads)
            .then(|| clock::now().saturating_duration_since(began));
        Ok(QueriedHere {
            shard: Arc::clone(shard),
            searcher,
            hits,
            answer: (result, suggested, checkpoint, awaited),
            skipped,
            took,
        })
    }

    /// Fetches the hits of a single-shard search, whose top docs are already final.
    fn fetch_all(&self, searcher: &ShardSearcher, result: &mut QueryResult) -> Result<Vec<Hit>> {
        let aggregations = result.aggregations.take();
        let top_docs = reduce(vec![result.clone()], &self.source).top_docs;
        result.aggregations = aggregations;
        if top_docs.is_empty() {
            return Ok(Vec::new());
        }
        let began = clock::now();
        let _running = self.shard.running_fetch();
        let hits = fetch_phase(
            searcher,
            &self.source,
            &top_docs,
            self.now_millis,
            &self.settings,
        )?;
        let took = clock::now().saturating_duration_since(began);
        self.shard.count_fetch(took, &self.source.stats_groups);
        slow_log::fetch(self.shard.shard_id(), &self.settings, &self.source, took);
        Ok(hits)
    }

    /// Returns the result from the request cache, or runs `search` and caches its result if
    /// allowed. Each restricted searcher has entries of its own.
    fn cached(
        &self,
        searcher: &ShardSearcher,
        search: impl FnOnce() -> Result<QueryResult>,
    ) -> Result<QueryResult> {
        let enabled = REQUEST_CACHE_ENABLE.get(&self.settings);
        let Some(mut key) = self.source.cache_key(enabled, &searcher.derived) else {
            return search();
        };
        key.extend(tandem_common::json::to_bytes(
            &SEARCH_SETTINGS.map(|setting| self.settings.get(setting.key)),
        )?);
        // `_index` differs for searches from other clusters, and matches aliases.
        key.extend(tandem_common::json::to_bytes(&(
            &searcher.shard.index,
            &searcher.aliases,
        ))?);
        if let Some(known) = self.shard.request_cache().get(searcher, &key) {
            return Ok(known);
        }
        let found = search()?;
        if !found.timed_out {
            let bytes = found
                .aggregations
                .as_deref()
                .map(to_wire)
                .transpose()?
                .map_or(0, |wire| 4 * wire.len());
            // The cache does its own memory accounting.
            let kept = QueryResult {
                held: HeldMemory::default(),
                ..found.clone()
            };
            self.shard.request_cache().keep(searcher, key, kept, bytes);
        }
        Ok(found)
    }
}

/// Waits for the awaited operations that belong to this shard's history, and refreshes if needed.
/// Returns how many there are.
pub(super) async fn show(shard: &IndexShard, awaited: &Awaited) -> Result<usize> {
    let until = clock::now() + awaited.timeout;
    let mut shown = 0;
    for Checkpoint { history, seq_no } in &awaited.checkpoints {
        if shard.history().lineage.history_at(*seq_no) != history {
            continue;
        }
        let reached = shard
            .wait_global_checkpoint(*seq_no, until.saturating_duration_since(clock::now()))
            .await;
        if reached < *seq_no {
            let reason = format!(
                "the operation [{seq_no}] has not arrived in time, only those up to [{reached}]"
            );
            return Err(Error::Timeout { reason });
        }
        if shard.searcher().checkpoint < *seq_no {
            shard.refresh().await?;
        }
        shown += 1;
    }
    Ok(shown)
}

/// Returns the searcher's checkpoint. Reading the history after acquiring the searcher is safe: a
/// fork in between keeps every operation that the searcher sees.
fn checkpoint_of(shard: &IndexShard, searcher: &ShardSearcher) -> Checkpoint {
    let history = shard.history();
    let mut seq_no = searcher.checkpoint;
    planted!(CheckpointAhead, seq_no = history.global_checkpoint);
    Checkpoint {
        history: history.history,
        seq_no,
    }
}
