//! Search pipelines: processors that change a request before it runs, and its hits afterwards.

mod request;
mod response;

use super::IngestService;
use super::config::{Config, class_of};
use super::metric::Metric;
use super::reports::{NamedProcessor, SearchPipelinesInfoJson, named_processor, types};
use super::service::Entry;
use serde_json::{Map, Value, json};
use std::sync::Arc;
use tandem_common::context::DEFAULT_TIMEOUT;
use tandem_common::env::{clock, heap};
use tandem_common::json::Options;
use tandem_common::script::StoredScripts;
use tandem_common::{Error, Result};
use tandem_query::{Fusion, Hit, HitFormat, RenderedHit, SearchSource};
use tandem_state::ClusterState;

/// The hits of a response, each with its index.
pub type Hits = Vec<(String, Hit)>;

/// The maximum number of processors in one list. It is needed because any search may define an
/// inline pipeline.
const PROCESSORS_MAX: usize = 100;
/// The memory that one list of processors may add to a request or a response.
const ADDED_BYTES_MAX: isize = 256 << 20;

type Step<T> = Box<dyn Fn(&mut T, &mut Shared) -> Result<()> + Send + Sync>;
type Catalogue<T> = [(&'static str, fn(&mut Config<'_>) -> Result<Step<T>>)];

/// The state shared by the processors of one search.
#[derive(Default)]
struct Shared {
    /// `request_context`: values that one processor leaves for another.
    attributes: Map<String, Value>,
    scripts: Arc<StoredScripts>,
    /// The field that the search itself collapses on.
    collapsed: Option<String>,
    /// The allocator's count for this thread when the running list of processors began.
    heap_before: isize,
}

impl Shared {
    /// Checks what the running list of processors has added to the heap.
    fn check_memory(&self) -> Result<()> {
        if heap::of_thread().wrapping_sub(self.heap_before) > ADDED_BYTES_MAX {
            return Err(Error::illegal_argument(format!(
                "the search pipeline has exceeded its limit of [{ADDED_BYTES_MAX}] bytes of memory"
            )));
        }
        Ok(())
    }
}

struct Processor<T> {
    kind: &'static str,
    tag: Option<String>,
    ignore_failure: bool,
    step: Step<T>,
    metric: Metric,
}

/// A compiled search pipeline.
pub struct SearchPipeline {
    request: Vec<Processor<SearchSource>>,
    response: Vec<Processor<Hits>>,
    fusion: Option<Fusion>,
}

impl SearchPipeline {
    /// Compiles a definition. The stored scripts that it names are checked if `scripts` is given.
    ///
    /// # Errors
    /// The definition is invalid. The error names the processor.
    pub fn compile(
        id: &str,
        definition: &Value,
        scripts: Option<&StoredScripts>,
    ) -> Result<SearchPipeline> {
        let options = definition
            .as_object()
            .ok_or_else(|| Error::parse(format!("pipeline [{id}] must be an object")))?;
        let mut config = Config::new(options, scripts);
        config.optional_text("description")?;
        config.int("version")?;
        let request = processors(
            config.list("request_processors")?.unwrap_or_default(),
            request::CATALOGUE,
            scripts,
        )?;
        let response = processors(
            config.list("response_processors")?.unwrap_or_default(),
            response::CATALOGUE,
            scripts,
        )?;
        let fusing = config
            .list("phase_results_processors")?
            .filter(|list| !list.is_empty());
        let fusion = fusing
            .map(|_| Fusion::parse(&definition["phase_results_processors"]))
            .transpose()?;
        config.finish(&format!("pipeline [{id}]"))?;
        Ok(SearchPipeline {
            request,
            response,
            fusion,
        })
    }

    /// Whether it has request or response processors.
    pub fn has_processors(&self) -> bool {
        !self.request.is_empty() || !self.response.is_empty()
    }

    /// The statistics of the request processors and of the response processors.
    pub(crate) fn stats(&self) -> [Vec<NamedProcessor>; 2] {
        [
            self.request.iter().map(Processor::stats).collect(),
            self.response.iter().map(Processor::stats).collect(),
        ]
    }
}

fn processors<T>(
    items: &[Value],
    catalogue: &Catalogue<T>,
    scripts: Option<&StoredScripts>,
) -> Result<Vec<Processor<T>>> {
    let not_a_map = |value: &Value| {
        Error::parse(format!(
            "processor isn't a map, but of type [{}]",
            class_of(value)
        ))
    };
    let mut processors = Vec::new();
    for item in items {
        for (name, options) in item.as_object().ok_or_else(|| not_a_map(item))? {
            if processors.len() == PROCESSORS_MAX {
                return Err(Error::illegal_argument(format!(
                    "a search pipeline has at most [{PROCESSORS_MAX}] processors in one list"
                )));
            }
            let known = catalogue.iter().find(|(kind, _)| *kind == name.as_str());
            let (kind, build) = *known
                .ok_or_else(|| Error::illegal_argument(format!("Invalid processor type {name}")))?;
            let mut config = Config::new(
                options.as_object().ok_or_else(|| not_a_map(options))?,
                scripts,
            );
            config.kind = Some(kind);
            config.tag = config.optional_text("tag")?;
            config.optional_text("description")?;
            let ignore_failure = config.flag("ignore_failure")?;
            let step = build(&mut config).map_err(|error| config.place(error, None))?;
            config.finish(&format!("processor [{kind}]"))?;
            processors.push(Processor {
                kind,
                tag: config.tag.map(str::to_owned),
                ignore_failure,
                step,
                metric: Metric::default(),
            });
        }
    }
    Ok(processors)
}

impl<T> Processor<T> {
    fn stats(&self) -> NamedProcessor {
        let name = self.tag.as_ref().map_or_else(
            || self.kind.to_owned(),
            |tag| format!("{}:{tag}", self.kind),
        );
        named_processor(name, self.kind, self.metric.runs())
    }
}

impl Entry<SearchPipeline> {
    pub(crate) fn search_pipeline(&self, id: &str) -> Result<Arc<SearchPipeline>> {
        self.compiled
            .get_or_init(|| SearchPipeline::compile(id, &self.definition, None).map(Arc::new))
            .clone()
    }
}

/// The pipeline of one search.
pub struct SearchRun {
    service: Arc<IngestService>,
    pipeline: Arc<SearchPipeline>,
    /// The metrics of the request processors and of the response processors.
    metrics: Arc<[Metric; 2]>,
    shared: Shared,
    /// What each processor did, with `verbose_pipeline`.
    results: Option<Vec<Value>>,
}

impl SearchRun {
    /// Prepares a stored pipeline.
    ///
    /// # Errors
    /// There is no such pipeline.
    pub fn stored(
        service: &Arc<IngestService>,
        state: &ClusterState,
        id: &str,
    ) -> Result<SearchRun> {
        let entry = service.search_pipelines.get(&state.search_pipelines, id);
        let entry = entry
            .ok_or_else(|| Error::illegal_argument(format!("Pipeline {id} is not defined")))?;
        Ok(SearchRun::new(
            service,
            state,
            entry.search_pipeline(id)?,
            Arc::clone(&entry.metrics),
        ))
    }

    /// Prepares the pipeline in the body of a search.
    ///
    /// # Errors
    /// It is invalid.
    pub fn inline(
        service: &Arc<IngestService>,
        state: &ClusterState,
        definition: &Value,
    ) -> Result<SearchRun> {
        let pipeline =
            SearchPipeline::compile("_ad_hoc_pipeline", definition, Some(&*state.scripts))?;
        Ok(SearchRun::new(
            service,
            state,
            Arc::new(pipeline),
            Arc::default(),
        ))
    }

    fn new(
        service: &Arc<IngestService>,
        state: &ClusterState,
        pipeline: Arc<SearchPipeline>,
        metrics: Arc<[Metric; 2]>,
    ) -> SearchRun {
        let shared = Shared {
            scripts: Arc::clone(&state.scripts),
            ..Shared::default()
        };
        SearchRun {
            service: Arc::clone(service),
            pipeline,
            metrics,
            shared,
            results: None,
        }
    }

    /// Returns the service, on whose threads the processors run.
    pub fn service(&self) -> Arc<IngestService> {
        Arc::clone(&self.service)
    }

    /// Whether the pipeline has request or response processors, which may block.
    pub fn has_processors(&self) -> bool {
        self.pipeline.has_processors()
    }

    /// Whether the response processors replace the scores.
    pub fn reranks(&self) -> bool {
        self.pipeline
            .response
            .iter()
            .any(|processor| processor.kind == "rerank")
    }

    /// Runs the request processors, and sets how the scores of a `hybrid` query are combined.
    ///
    /// # Errors
    /// A processor without `ignore_failure` fails.
    pub fn change_request(&mut self, source: &mut SearchSource) -> Result<()> {
        let pipeline = Arc::clone(&self.pipeline);
        source.fusion = pipeline.fusion.clone();
        self.results = source.verbose_pipeline.then(Vec::new);
        if !pipeline.response.is_empty() && source.collapse.is_some() {
            self.shared.collapsed = source.to_json()["collapse"]["field"]
                .as_str()
                .map(str::to_owned);
        }
        self.phase(0, &pipeline.request, source, SearchSource::to_json)
    }

    /// Runs the response processors. Returns what each processor did, if that was requested.
    ///
    /// # Errors
    /// A processor without `ignore_failure` fails.
    pub fn change_hits(mut self, hits: &mut Hits) -> Result<Vec<Value>> {
        let pipeline = Arc::clone(&self.pipeline);
        self.phase(1, &pipeline.response, hits, |hits| {
            let format = HitFormat {
                total_as_number: false,
                named_scores: false,
            };
            hits.iter()
                .map(|(index, hit)| {
                    serde_json::to_value(RenderedHit::new(index, hit, format)).unwrap_or_default()
                })
                .collect()
        })?;
        Ok(self.results.unwrap_or_default())
    }

    fn phase<T>(
        &mut self,
        phase: usize,
        processors: &[Processor<T>],
        subject: &mut T,
        show: fn(&T) -> Value,
    ) -> Result<()> {
        if processors.is_empty() {
            return Ok(());
        }
        let metrics = [&self.service.search_totals[phase], &self.metrics[phase]];
        let _running = metrics.map(|metric| metric.begin());
        let deadline = clock::now() + DEFAULT_TIMEOUT;
        self.shared.heap_before = heap::of_thread();
        for processor in processors {
            if clock::now() > deadline {
                return Err(Error::Timeout {
                    reason: "the search pipeline has timed out".to_owned(),
                });
            }
            let began = clock::now();
            let input = self.results.as_ref().map(|_| show(subject));
            let running = processor.metric.begin();
            let outcome = (processor.step)(subject, &mut self.shared)
                .inspect_err(|_| processor.metric.fail());
            drop(running);
            self.shared.check_memory()?;
            if let Some(results) = &mut self.results {
                let millis =
                    u64::try_from(clock::now().saturating_duration_since(began).as_millis())
                        .unwrap_or(u64::MAX);
                let mut result = json!({"processor_name": processor.kind, "duration_millis": millis, "status": "success"});
                if let Some(tag) = &processor.tag {
                    result["tag"] = json!(tag);
                }
                if let Err(error) = &outcome {
                    result["status"] = json!("fail");
                    result["error"] = json!(error.to_string());
                }
                result["input_data"] = input.unwrap_or_default();
                result["output_data"] = if outcome.is_ok() {
                    show(subject)
                } else {
                    Value::Null
                };
                self.shared.check_memory()?;
                results.push(result);
            } else if outcome.is_err() && !processor.ignore_failure {
                metrics.iter().for_each(|metric| metric.fail());
                return outcome;
            }
        }
        Ok(())
    }
}

/// Returns the name of the attribute in which `oversample` stores the original size.
fn original_size(config: &mut Config<'_>) -> Result<String> {
    Ok(config.optional_text("context_prefix")?.map_or_else(
        || "original_size".to_owned(),
        |prefix| format!("{prefix}.original_size"),
    ))
}

/// Returns the section `search_pipelines` of a node's information.
pub fn processor_info() -> SearchPipelinesInfoJson {
    SearchPipelinesInfoJson {
        request_processors: types(request::CATALOGUE.iter().map(|(name, _)| *name)),
        response_processors: types(response::CATALOGUE.iter().map(|(name, _)| *name)),
        phase_results_processors: types(["normalization-processor", "score-ranker-processor"]),
    }
}
