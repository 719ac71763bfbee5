//! The compiled pipelines of a node, with their statistics.

use super::metric::Metric;
use super::pipeline::Pipeline;
use super::reports::{
    IngestStatsJson, PipelineStatsJson, SearchPipelineStatsJson, SearchPipelinesStatsJson,
    named_processor,
};
use super::search::SearchPipeline;
use parking_lot::Mutex;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::clock;
use tandem_common::{Error, Result};
use tandem_state::ClusterState;
use tandem_state::definitions::listed_processors;
use tokio::sync::Semaphore;

/// The maximum number of blocking pool threads that pipelines may use.
const THREADS_MAX: usize = 16;
/// How long a task waits for one of those threads.
const TURN_WAIT: Duration = Duration::from_secs(30);

/// Compiles pipelines when they are first used, and counts their runs.
pub struct IngestService {
    pub(crate) pipelines: Cache<Pipeline>,
    pub(crate) search_pipelines: Cache<SearchPipeline>,
    pub(crate) total: Metric,
    /// The totals of request processors and of response processors.
    pub(crate) search_totals: [Metric; 2],
    turns: Arc<Semaphore>,
}

impl Default for IngestService {
    fn default() -> Self {
        Self {
            pipelines: Cache(Mutex::default()),
            search_pipelines: Cache(Mutex::default()),
            total: Metric::default(),
            search_totals: Default::default(),
            turns: Arc::new(Semaphore::new(THREADS_MAX)),
        }
    }
}

/// The compiled definitions of the cluster state, by id.
pub(crate) struct Cache<T>(Mutex<BTreeMap<String, Arc<Entry<T>>>>);

/// One version of a pipeline.
pub(crate) struct Entry<T> {
    pub(crate) definition: Arc<Value>,
    pub(crate) compiled: OnceLock<Result<Arc<T>>>,
    /// The metrics survive a change of the definition. An ingest pipeline uses only the first.
    pub(crate) metrics: Arc<[Metric; 2]>,
}

impl<T> Cache<T> {
    /// Returns the entry for the current definition of `id` in `definitions`.
    pub(crate) fn get(
        &self,
        definitions: &BTreeMap<String, Arc<Value>>,
        id: &str,
    ) -> Option<Arc<Entry<T>>> {
        let definition = definitions.get(id)?;
        let mut entries = self.0.lock();
        let known = entries.get(id);
        if let Some(known) = known.filter(|known| {
            Arc::ptr_eq(&known.definition, definition) || known.definition == *definition
        }) {
            return Some(Arc::clone(known));
        }
        let metrics = known
            .map(|known| Arc::clone(&known.metrics))
            .unwrap_or_default();
        let entry = Arc::new(Entry {
            definition: Arc::clone(definition),
            compiled: OnceLock::new(),
            metrics,
        });
        entries.retain(|id, _| definitions.contains_key(id));
        entries.insert(id.to_owned(), Arc::clone(&entry));
        Some(entry)
    }
}

impl IngestService {
    /// Runs pipeline work on the blocking pool, using a limited number of its threads.
    ///
    /// # Errors
    /// The work fails, or has waited too long for a thread.
    pub async fn in_turn<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let Some(Ok(turn)) =
            clock::timeout(TURN_WAIT, Arc::clone(&self.turns).acquire_owned()).await
        else {
            return Err(Error::Rejected {
                reason: format!("all [{THREADS_MAX}] threads for pipelines are busy"),
            });
        };
        blocking::run_stoppable(Lane::Express, move || {
            let _turn = turn;
            work()
        })
        .await
    }

    /// Frees the pipelines that have been deleted, with their statistics.
    pub fn forget_deleted(&self, state: &ClusterState) {
        self.pipelines
            .0
            .lock()
            .retain(|id, _| state.ingest_pipelines.contains_key(id));
        self.search_pipelines
            .0
            .lock()
            .retain(|id, _| state.search_pipelines.contains_key(id));
    }

    /// Returns the section `ingest` of this node's statistics.
    pub fn stats(&self, state: &ClusterState) -> IngestStatsJson {
        let mut pipelines = BTreeMap::new();
        for id in state.ingest_pipelines.keys() {
            let Some(entry) = self.pipelines.get(&state.ingest_pipelines, id) else {
                continue;
            };
            let compiled = entry
                .compiled
                .get()
                .and_then(|compiled| compiled.as_ref().ok());
            let processors = listed_processors(&entry.definition["processors"])
                .enumerate()
                .map(|(position, (kind, options))| {
                    let metric = compiled
                        .and_then(|pipeline| pipeline.processors.get(position))
                        .map(|processor| processor.metric.runs());
                    let pipeline_name = if kind == "pipeline" {
                        options["name"].as_str()
                    } else {
                        None
                    };
                    let parts = [Some(kind), pipeline_name, options["tag"].as_str()];
                    let name = parts.into_iter().flatten().collect::<Vec<_>>().join(":");
                    let shown = if options["if"].is_null() {
                        kind
                    } else {
                        "conditional"
                    };
                    named_processor(name, shown, metric.unwrap_or_default())
                });
            pipelines.insert(
                id.clone(),
                PipelineStatsJson {
                    runs: entry.metrics[0].runs(),
                    processors: processors.collect(),
                },
            );
        }
        IngestStatsJson {
            total: self.total.runs(),
            pipelines,
        }
    }

    /// Returns the section `search_pipeline` of this node's statistics.
    pub fn search_stats(&self, state: &ClusterState) -> SearchPipelinesStatsJson {
        let mut pipelines = BTreeMap::new();
        for id in state.search_pipelines.keys() {
            let Some(entry) = self.search_pipelines.get(&state.search_pipelines, id) else {
                continue;
            };
            let Ok(pipeline) = entry.search_pipeline(id) else {
                continue;
            };
            let [request, response] = &*entry.metrics;
            let [request_processors, response_processors] = pipeline.stats();
            let stats = SearchPipelineStatsJson {
                request: request.runs(),
                response: response.runs(),
                request_processors,
                response_processors,
            };
            pipelines.insert(id.clone(), stats);
        }
        let [request, response] = &self.search_totals;
        SearchPipelinesStatsJson {
            total_request: request.runs(),
            total_response: response.runs(),
            pipelines,
        }
    }
}
