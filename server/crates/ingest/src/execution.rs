//! Runs pipelines on documents: conditions, failure handlers, loops and nested pipelines.

use super::pipeline::{NESTING_MAX, Pipeline, Processor, Step};
use super::processors::Field;
use super::service::Entry;
use super::simulate::{Status, Trace};
use super::{Document, IngestService};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, Result, units};
use tandem_script::Value;
use tandem_state::ClusterState;

/// After this time in one pipeline, no further processor starts on a document.
const DOCUMENT_TIME_MAX: Duration = Duration::from_secs(30);
/// Loops and pipelines that call each other can multiply the processors that run on a document.
const STEPS_MAX: usize = 5_000_000;
/// The keys of `_ingest` that a failure handler sees.
const FAILURE_KEYS: [&str; 4] = [
    "on_failure_message",
    "on_failure_processor_type",
    "on_failure_processor_tag",
    "on_failure_pipeline",
];

/// The outcome of a pipeline for a document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The document is kept.
    Keep,
    /// The document is dropped, and not indexed.
    Drop,
}

/// Runs pipelines on one document after another.
pub struct Execution<'a> {
    service: &'a IngestService,
    state: &'a ClusterState,
    /// The pipelines that have been looked up, so that the service's lock is not taken for each
    /// document.
    known: BTreeMap<String, Arc<Entry<Pipeline>>>,
    /// A simulation is not counted in the statistics.
    pub(crate) is_simulated: bool,
    /// What each processor did, for a verbose simulation.
    pub(crate) trace: Option<Trace>,
    /// The pipelines that are running, outermost first.
    stack: Vec<Arc<Pipeline>>,
    depth: usize,
    deadline: Instant,
    steps: usize,
    /// Whether a limit was exceeded. Failure handlers cannot catch that.
    is_spent: bool,
}

/// An error, and the processor that it came from.
struct Failure {
    error: Error,
    kind: &'static str,
    tag: Option<String>,
    /// Set only if the processor is in a nested pipeline.
    pipeline: Option<String>,
}

type Outcome = Result<Verdict, Box<Failure>>;

impl<'a> Execution<'a> {
    /// Prepares to run the pipelines of a cluster state.
    pub fn new(service: &'a IngestService, state: &'a ClusterState) -> Self {
        let known = BTreeMap::new();
        let stack = Vec::new();
        let deadline = clock::now();
        Self {
            service,
            state,
            known,
            is_simulated: false,
            trace: None,
            stack,
            depth: 0,
            deadline,
            steps: 0,
            is_spent: false,
        }
    }

    /// Runs a stored pipeline.
    ///
    /// # Errors
    /// There is no such pipeline, or a processor fails and no handler catches the failure.
    pub fn run(&mut self, id: &str, document: &mut Document) -> Result<Verdict> {
        let entry = self.entry(id).ok_or_else(|| {
            Error::illegal_argument(format!("pipeline with id [{id}] does not exist"))
        })?;
        let pipeline = compiled(id, &entry)?;
        let service = self.service;
        let metrics = [&service.total, &entry.metrics[0]];
        let _running = metrics.map(|metric| metric.begin());
        self.run_compiled(pipeline, document)
            .inspect_err(|_| metrics.iter().for_each(|metric| metric.fail()))
    }

    pub(crate) fn run_compiled(
        &mut self,
        pipeline: Arc<Pipeline>,
        document: &mut Document,
    ) -> Result<Verdict> {
        (self.deadline, self.steps, self.is_spent) = (clock::now() + DOCUMENT_TIME_MAX, 0, false);
        self.pipeline(pipeline, document)
            .map_err(|failure| failure.error)
    }

    pub(crate) fn entry(&mut self, id: &str) -> Option<Arc<Entry<Pipeline>>> {
        if !self.known.contains_key(id) {
            self.known.insert(
                id.to_owned(),
                self.service
                    .pipelines
                    .get(&self.state.ingest_pipelines, id)?,
            );
        }
        self.known.get(id).cloned()
    }

    fn pipeline(&mut self, pipeline: Arc<Pipeline>, document: &mut Document) -> Outcome {
        let outer = swap_ingest_entry(document, "pipeline", Some(pipeline.id.as_str().into()));
        self.stack.push(Arc::clone(&pipeline));
        let outcome = self.all(&pipeline.processors, document);
        let outcome =
            outcome.or_else(|failure| self.handle(failure, &pipeline.on_failure, document));
        self.stack.pop();
        swap_ingest_entry(document, "pipeline", outer);
        outcome
    }

    fn all(&mut self, processors: &[Processor], document: &mut Document) -> Outcome {
        for processor in processors {
            if self.processor(processor, document)? == Verdict::Drop {
                return Ok(Verdict::Drop);
            }
        }
        Ok(Verdict::Keep)
    }

    fn processor(&mut self, processor: &Processor, document: &mut Document) -> Outcome {
        self.depth += 1;
        let outcome = self.guarded(processor, document);
        self.depth -= 1;
        outcome
    }

    fn guarded(&mut self, processor: &Processor, document: &mut Document) -> Outcome {
        // As in OpenSearch, a failing condition does not count as a failure of its processor.
        let holds = self.check_limits(document).and_then(|()| {
            processor
                .condition
                .as_ref()
                .map_or(Ok(true), |script| script.holds(document))
        });
        match holds {
            Ok(true) => {}
            Ok(false) => {
                self.record(processor, Status::Skipped, None, None);
                return Ok(Verdict::Keep);
            }
            Err(error) => {
                self.record(processor, Status::Error, Some(&error), None);
                return Err(self.failure(
                    processor,
                    error,
                    if processor.condition.is_some() {
                        "conditional"
                    } else {
                        processor.kind
                    },
                ));
            }
        }
        let running = (!self.is_simulated).then(|| processor.metric.begin());
        let outcome = self.step(processor, document);
        let Err(failure) = outcome else {
            return outcome;
        };
        if running.is_some() {
            processor.metric.fail();
        }
        if processor.ignore_failure && self.check_limits(document).is_ok() {
            return Ok(Verdict::Keep);
        }
        self.handle(failure, &processor.on_failure, document)
    }

    fn step(&mut self, processor: &Processor, document: &mut Document) -> Outcome {
        let outcome = match &processor.step {
            Step::Change(change) => change(document).map(|()| Verdict::Keep),
            Step::Drop => Ok(Verdict::Drop),
            Step::ForEach(field, inner) => {
                let trace = self.trace.take();
                let outcome = self.for_each(field, inner, document);
                self.trace = trace;
                outcome
            }
            Step::Pipeline(name) => match name.render(document).and_then(|id| self.nested(&id)) {
                Ok((entry, pipeline)) => {
                    self.record(processor, Status::Success, None, None);
                    let running = (!self.is_simulated).then(|| entry.metrics[0].begin());
                    let outcome = self.pipeline(pipeline, document);
                    if running.is_some() && outcome.is_err() {
                        entry.metrics[0].fail();
                    }
                    return outcome;
                }
                Err(error) => Err(error),
            },
        };
        match &outcome {
            Ok(Verdict::Keep) => self.record(processor, Status::Success, None, Some(&*document)),
            Ok(Verdict::Drop) => self.record(processor, Status::Dropped, None, None),
            Err(error) if processor.ignore_failure => self.record(
                processor,
                Status::ErrorIgnored,
                Some(error),
                Some(&*document),
            ),
            Err(error) => self.record(processor, Status::Error, Some(error), None),
        }
        outcome.map_err(|error| self.failure(processor, error, processor.kind))
    }

    fn nested(&mut self, id: &str) -> Result<(Arc<Entry<Pipeline>>, Arc<Pipeline>)> {
        let missing = || Error::IllegalState {
            reason: format!("Pipeline processor configured for non-existent pipeline [{id}]"),
        };
        let entry = self.entry(id).ok_or_else(missing)?;
        if self.stack.iter().any(|running| running.id == id) {
            return Err(Error::IllegalState {
                reason: format!("Cycle detected for pipeline: {id}"),
            });
        }
        let pipeline = compiled(id, &entry)?;
        Ok((entry, pipeline))
    }

    fn for_each(
        &mut self,
        field: &Field,
        inner: &Processor,
        document: &mut Document,
    ) -> Result<Verdict> {
        let Some(list) = field.list(document, "loop over its elements")? else {
            return Ok(Verdict::Keep);
        };
        let mut items = list.items().unwrap_or_default();
        for item in &mut items {
            let outer = document.ingest.get("_value").unwrap_or_default();
            document.ingest.set_entry("_value", item.clone())?;
            let outcome = self.processor(inner, document);
            *item = swap_ingest_entry(document, "_value", Some(outer)).unwrap_or_default();
            if outcome.map_err(|failure| failure.error)? == Verdict::Drop {
                return Ok(Verdict::Drop);
            }
        }
        document
            .put(&field.path, Value::list(items)?)
            .map(|()| Verdict::Keep)
    }

    fn handle(
        &mut self,
        failure: Box<Failure>,
        handlers: &[Processor],
        document: &mut Document,
    ) -> Outcome {
        if handlers.is_empty() || self.is_spent || document.charge(0).is_err() {
            return Err(failure);
        }
        let mut root = &failure.error;
        while let Some(cause) = root.cause() {
            root = cause;
        }
        let values: [Option<Value>; 4] = [
            Some(root.to_string().into()),
            Some(failure.kind.into()),
            Some(failure.tag.as_deref().into()),
            failure.pipeline.as_deref().map(Value::from),
        ];
        let outer: Vec<Option<Value>> = FAILURE_KEYS
            .iter()
            .zip(values)
            .map(|(key, value)| swap_ingest_entry(document, key, value))
            .collect();
        let outcome = self.all(handlers, document);
        for (key, value) in FAILURE_KEYS.iter().zip(outer) {
            swap_ingest_entry(document, key, value);
        }
        outcome
    }

    fn check_limits(&mut self, document: &mut Document) -> Result<()> {
        self.steps += 1;
        let checked = if self.depth > NESTING_MAX {
            Err(Error::illegal_argument(format!(
                "processors and pipelines are nested more than [{NESTING_MAX}] levels deep"
            )))
        } else if clock::now() > self.deadline {
            let limit = units::format_time(DOCUMENT_TIME_MAX);
            Err(Error::illegal_argument(format!(
                "the processors of the document have exceeded their time limit of [{limit}]"
            )))
        } else if self.steps > STEPS_MAX {
            Err(Error::illegal_argument(format!(
                "more than [{STEPS_MAX}] processors have run on the document"
            )))
        } else if self.is_spent {
            Err(Error::illegal_argument(
                "the processors of the document have exceeded a limit",
            ))
        } else {
            document.charge(0)
        };
        self.is_spent = checked.is_err();
        checked
    }

    fn failure(&self, processor: &Processor, error: Error, kind: &'static str) -> Box<Failure> {
        let pipeline = if self.stack.len() > 1 {
            self.stack.last().map(|pipeline| pipeline.id.clone())
        } else {
            None
        };
        Box::new(Failure {
            error,
            kind,
            tag: processor.tag.clone(),
            pipeline,
        })
    }

    fn record(
        &mut self,
        processor: &Processor,
        status: Status,
        error: Option<&Error>,
        document: Option<&Document>,
    ) {
        if let Some(trace) = &mut self.trace {
            trace.record(processor, status, error, document);
        }
    }
}

pub(crate) fn compiled(id: &str, entry: &Entry<Pipeline>) -> Result<Arc<Pipeline>> {
    entry
        .compiled
        .get_or_init(|| Pipeline::compile(id, &entry.definition, None).map(Arc::new))
        .clone()
}

/// Sets or removes an entry of `_ingest`, and returns the previous value.
fn swap_ingest_entry(document: &Document, key: &str, value: Option<Value>) -> Option<Value> {
    let previous = document.ingest.get(key);
    // If the value is nested too deeply to be set, the entry is removed.
    if value.is_none_or(|value| document.ingest.set_entry(key, value).is_err()) {
        document.ingest.remove_entry(key);
    }
    previous
}
