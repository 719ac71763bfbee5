//! The query phase on a copy of this node.

use super::light::{self, LightSearches};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::{clock, simulation};
use tandem_common::planted::{self, Bug};
use tandem_common::settings::Definition;
use tandem_common::settings::catalogue::{
    MAX_DOCVALUE_FIELDS, MAX_INNER_RESULT_WINDOW, MAX_TERMS_COUNT, QUERY_DEFAULT_FIELD, QUERY_STRING_LENIENT, REQUEST_CACHE_ENABLE,
};
use tandem_common::{Checkpoint, Error, Result, Settings, blocking};
use tandem_engine::search::{
    AggregationLimits, Awaited, HeldMemory, Hit, QueryResult, SearchSource, Suggestion, Wanted, fetch_phase, query_phase_while, reduce,
    suggest_phase, to_wire,
};
use tandem_engine::shard::{IndexShard, ShardSearcher};

/// With more documents an aggregation is no light search: it may look at a whole segment before it asks whether it may go on.
const AGGREGATED_DOCUMENTS_MAX: u64 = 200_000;

/// Dynamic settings that change what a search answers, and so belong to its key in the request cache.
const SEARCH_SETTINGS: [&Definition; 5] = [
    QUERY_DEFAULT_FIELD.definition(),
    QUERY_STRING_LENIENT.definition(),
    MAX_TERMS_COUNT.definition(),
    MAX_DOCVALUE_FIELDS.definition(),
    MAX_INNER_RESULT_WINDOW.definition(),
];

/// What a copy answers to the query phase.
pub(super) type Answered = (QueryResult, Vec<Vec<Suggestion>>, Option<Checkpoint>, usize);

/// What a copy of this node found.
pub(super) struct QueriedHere {
    pub(super) shard: Arc<IndexShard>,
    pub(super) searcher: ShardSearcher,
    /// What is shown of the top docs, where that was asked for.
    pub(super) hits: Vec<Hit>,
    pub(super) answer: Answered,
    took: Duration,
}

/// What is asked of a copy.
pub(super) struct LocalQuery {
    pub(super) shard: Arc<IndexShard>,
    pub(super) source: Arc<SearchSource>,
    pub(super) now_millis: i64,
    pub(super) settings: Arc<Settings>,
    pub(super) limits: AggregationLimits,
    /// Whether the top docs are to be loaded at once.
    pub(super) with_hits: bool,
}

impl LocalQuery {
    /// Runs it. With `light` it runs on this thread if it is expected to be short.
    ///
    /// # Errors
    /// What the query says.
    pub(super) async fn run(self, light: Option<&LightSearches>) -> Result<QueriedHere> {
        let awaited = match &self.source.awaited {
            Some(awaited) => show(&self.shard, awaited).await?,
            None => 0,
        };
        self.shard.begin_search().await;
        let Some(light) = light else { return self.run_beside(awaited).await };
        let kind = light::kind_of(self.shard.shard_id(), &self.source);
        if light.expects(kind) && self.ends_when_told() && !simulation::is_active() {
            let wanted = Wanted::within(light::LIMIT);
            let queried = blocking::here(|| self.search(&wanted, awaited));
            if !wanted.was_given_up() {
                queried.iter().for_each(|queried| light.took(kind, queried.took));
                return queried;
            }
        }
        let queried = self.run_beside(awaited).await?;
        light.took(kind, queried.took);
        Ok(queried)
    }

    /// Whether it ends soon after it was told to.
    fn ends_when_told(&self) -> bool {
        self.source.aggregations.is_none() || self.shard.searcher().documents() <= AGGREGATED_DOCUMENTS_MAX
    }

    /// Runs it on the blocking pool.
    async fn run_beside(self, awaited: usize) -> Result<QueriedHere> {
        // A request that is given up, because its client has left or its task was cancelled, drops this.
        let waiting = Waiting::default();
        let wanted = Arc::clone(&waiting.0);
        let queried = blocking::run(move || self.search(&wanted, awaited)).await;
        drop(waiting);
        queried
    }

    fn search(&self, wanted: &Wanted, awaited: usize) -> Result<QueriedHere> {
        let Self { shard, source, settings, now_millis, .. } = self;
        let searcher = shard.searcher();
        let began = clock::now();
        let mut result = match source.is_only_suggest() {
            true => QueryResult::nothing(),
            false => self.cached(&searcher, || query_phase_while(&searcher, source, *now_millis, settings, (&self.limits, wanted)))?,
        };
        if wanted.was_given_up() {
            return Err(Error::TaskCancelled { reason: "nobody waits for the search".to_owned() });
        }
        let suggested = suggest_phase(&searcher, &source.suggest)?;
        shard.count_query(clock::now().saturating_duration_since(began), &source.stats_groups);
        let checkpoint = source.reports_checkpoint.then(|| checkpoint_of(shard, &searcher));
        let hits = if self.with_hits { self.fetch_all(&searcher, &mut result)? } else { Vec::new() };
        let took = clock::now().saturating_duration_since(began);
        Ok(QueriedHere { shard: Arc::clone(shard), searcher, hits, answer: (result, suggested, checkpoint, awaited), took })
    }

    /// What is shown of the top docs of a shard that nobody else competes with.
    fn fetch_all(&self, searcher: &ShardSearcher, result: &mut QueryResult) -> Result<Vec<Hit>> {
        let aggregations = result.aggregations.take();
        let top_docs = reduce(vec![result.clone()], &self.source).top_docs;
        result.aggregations = aggregations;
        if top_docs.is_empty() {
            return Ok(Vec::new());
        }
        let began = clock::now();
        let hits = fetch_phase(searcher, &self.source, &top_docs, self.now_millis, &self.settings)?;
        self.shard.count_fetch(clock::now().saturating_duration_since(began), &self.source.stats_groups);
        Ok(hits)
    }

    /// What a search finds, or what the same one found before in the same state of the shard.
    fn cached(&self, searcher: &ShardSearcher, search: impl FnOnce() -> Result<QueryResult>) -> Result<QueryResult> {
        let enabled = REQUEST_CACHE_ENABLE.get(&self.settings);
        let Some(mut key) = self.source.cache_key(enabled) else { return search() };
        key.extend(tandem_common::json::to_bytes(&SEARCH_SETTINGS.map(|setting| self.settings.get(setting.key)))?);
        if let Some(known) = self.shard.request_cache().get(searcher, &key) {
            return Ok(known);
        }
        let found = search()?;
        if !found.timed_out {
            let bytes = found.aggregations.as_deref().map(to_wire).transpose()?.map_or(0, |wire| 4 * wire.len());
            // What is kept is counted by the cache.
            let kept = QueryResult { held: HeldMemory::default(), ..found.clone() };
            self.shard.request_cache().keep(searcher, key, kept, bytes);
        }
        Ok(found)
    }
}

/// Somebody waits for what a search finds, until this is dropped.
#[derive(Default)]
struct Waiting(Arc<Wanted>);

impl Drop for Waiting {
    fn drop(&mut self) {
        self.0.give_up();
    }
}

/// Has a copy show those of the awaited operations that are of its history, once they are there; how many they are.
async fn show(shard: &IndexShard, awaited: &Awaited) -> Result<usize> {
    let until = clock::now() + awaited.timeout;
    let mut shown = 0;
    for Checkpoint { history, seq_no } in &awaited.checkpoints {
        if shard.history().lineage.history_at(*seq_no) != history {
            continue;
        }
        let reached = shard.wait_global_checkpoint(*seq_no, until.saturating_duration_since(clock::now())).await;
        if reached < *seq_no {
            let reason = format!("the operation [{seq_no}] has not arrived in time, only those up to [{reached}]");
            return Err(Error::Timeout { reason });
        }
        if shard.searcher().checkpoint < *seq_no {
            shard.refresh().await?;
        }
        shown += 1;
    }
    Ok(shown)
}

/// The history is looked at after the searcher was taken: a fork that came between keeps all that the searcher shows.
fn checkpoint_of(shard: &IndexShard, searcher: &ShardSearcher) -> Checkpoint {
    let history = shard.history();
    let seq_no = if planted::is(Bug::CheckpointAhead) { history.global_checkpoint } else { searcher.checkpoint };
    Checkpoint { history: history.history, seq_no }
}
