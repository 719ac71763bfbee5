//! Runs a pipeline on the documents of a request, without indexing them.

use super::config::{Config, plain_text};
use super::document::METADATA;
use super::execution::compiled;
use super::pipeline::{Pipeline, Processor};
use super::{Document, Execution, IngestService, Metadata, Verdict};
use serde_json::{Map, Value, json};
use std::sync::Arc;
use tandem_common::context::DEFAULT_TIMEOUT;
use tandem_common::env::clock;
use tandem_common::json::{self, Node, Options};
use tandem_common::{Error, Result};
use tandem_state::ClusterState;

/// The limit on the estimated memory of the documents in one response.
const RESPONSE_BYTES_MAX: usize = 100 << 20;
/// The estimated memory of a processor's result without its document.
const RESULT_BYTES: usize = 512;

/// A simulation.
#[derive(Clone, Debug)]
pub struct SimulateRequest {
    /// The id of a stored pipeline; `None` to use the pipeline in the body.
    pub id: Option<String>,
    /// `{"pipeline": …, "docs": […]}`.
    pub body: Value,
    /// Whether to report on each processor.
    pub verbose: bool,
    /// `cluster.ingest.max_number_processors`.
    pub processors_max: usize,
}

/// The result for one document.
#[derive(Clone, Debug)]
pub enum Simulated {
    /// The document, as the response shows it.
    Kept(Value),
    /// A processor has dropped it.
    Dropped,
    /// A processor has failed.
    Failed(Error),
    /// What each processor did.
    Traced(Vec<ProcessorResult>),
}

/// What one processor did.
#[derive(Clone, Debug)]
pub struct ProcessorResult {
    /// Its type, status, tag, description and condition, as the response shows them.
    pub header: Map<String, Value>,
    /// The outcome.
    pub status: Status,
    /// Its error, ignored or not.
    pub error: Option<Error>,
    /// The document after the processor ran.
    pub document: Option<Value>,
}

/// The outcome of a processor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// It ran.
    Success,
    /// It failed.
    Error,
    /// It failed, and has `ignore_failure`.
    ErrorIgnored,
    /// Its condition is false.
    Skipped,
    /// It dropped the document.
    Dropped,
}

/// Collects results as long as the response is small enough.
#[derive(Default)]
pub(crate) struct Trace {
    results: Vec<ProcessorResult>,
    bytes: usize,
}

impl Trace {
    pub(crate) fn record(
        &mut self,
        processor: &Processor,
        status: Status,
        error: Option<&Error>,
        document: Option<&Document>,
    ) {
        self.bytes = self
            .bytes
            .saturating_add(RESULT_BYTES + error.map_or(0, |error| error.to_string().len()));
        if self.bytes > RESPONSE_BYTES_MAX {
            return;
        }
        let (document, status, error) = match document
            .map(|document| shown(document, &mut self.bytes))
            .transpose()
        {
            Ok(document) => (document, status, error.cloned()),
            Err(error) => (None, Status::Error, Some(error)),
        };
        let name = match status {
            Status::Success => "success",
            Status::Error => "error",
            Status::ErrorIgnored => "error_ignored",
            Status::Skipped => "skipped",
            Status::Dropped => "dropped",
        };
        let condition = processor
            .condition
            .as_ref()
            .map(|script| json!({"condition": script.name(), "result": status != Status::Skipped}));
        let header = [
            ("processor_type", json!(processor.kind)),
            ("status", json!(name)),
            ("description", json!(processor.description)),
            ("tag", json!(processor.tag)),
            ("if", json!(condition)),
        ];
        let header = header
            .into_iter()
            .filter(|(_, value)| !value.is_null())
            .map(|(key, value)| (key.to_owned(), value))
            .collect();
        self.results.push(ProcessorResult {
            header,
            status,
            error,
            document,
        });
    }
}

/// Runs a simulation. It blocks.
///
/// # Errors
/// The request or the pipeline is invalid, or the response would be too large. Failures of
/// documents are in the response.
pub fn run(
    service: &IngestService,
    state: &ClusterState,
    request: &SimulateRequest,
) -> Result<Vec<Simulated>> {
    let deadline = clock::now() + DEFAULT_TIMEOUT;
    let mut execution = Execution::new(service, state);
    execution.is_simulated = true;
    let config = Config::new(
        request
            .body
            .as_object()
            .ok_or_else(|| Error::parse("the request body must be an object"))?,
        None,
    );
    let pipeline = match &request.id {
        Some(id) => {
            let entry = execution.entry(id).ok_or_else(|| {
                Error::illegal_argument(format!("pipeline [{id}] does not exist"))
            })?;
            compiled(id, &entry)?
        }
        None => {
            config.map("pipeline")?;
            Arc::new(Pipeline::checked(
                "_simulate_pipeline",
                config.required("pipeline")?,
                &state.scripts,
                request.processors_max,
            )?)
        }
    };
    let docs = config.list("docs")?;
    let docs = config.present("docs", docs)?;
    if docs.is_empty() {
        return Err(Error::illegal_argument(
            "must specify at least one document in [docs]",
        ));
    }
    let mut outcomes = Vec::with_capacity(docs.len());
    let mut bytes = 0;
    for doc in docs {
        let mut document = read_document(doc, state)?;
        execution.trace = request.verbose.then(|| Trace {
            bytes,
            ..Trace::default()
        });
        let verdict = execution.run_compiled(Arc::clone(&pipeline), &mut document);
        outcomes.push(match (execution.trace.take(), verdict) {
            (Some(trace), _) => {
                bytes = trace.bytes;
                Simulated::Traced(trace.results)
            }
            (None, Ok(Verdict::Keep)) => {
                shown(&document, &mut bytes).map_or_else(Simulated::Failed, Simulated::Kept)
            }
            (None, Ok(Verdict::Drop)) => Simulated::Dropped,
            (None, Err(error)) => {
                bytes += RESULT_BYTES + error.to_string().len();
                Simulated::Failed(error)
            }
        });
        if bytes > RESPONSE_BYTES_MAX {
            return Err(Error::illegal_argument(format!(
                "the response of the simulation exceeds the limit of [{RESPONSE_BYTES_MAX}] bytes"
            )));
        }
        if clock::now() > deadline {
            return Err(Error::Timeout {
                reason: "the simulation has timed out".to_owned(),
            });
        }
    }
    Ok(outcomes)
}

fn read_document(doc: &Value, state: &ClusterState) -> Result<Document> {
    let options = doc.as_object().ok_or_else(|| {
        Error::illegal_argument("malformed [docs] section, should include an inner object")
    })?;
    let config = Config::new(options, None);
    config.map("_source")?;
    let source = json::to_bytes(config.required("_source")?)?;
    let text = |key: &str| match &doc[key] {
        Value::Null => Ok(None),
        value if value.is_string() || value.is_i64() => Ok(Some(plain_text(value))),
        other => Err(config.mistyped(key, "a string or int", other)),
    };
    let number = |key: &str| match &doc[key] {
        Value::Null => Ok(None),
        value => value.as_i64().map(Some).ok_or_else(|| {
            Error::illegal_argument(format!(
                "Failed to parse parameter [{key}], only int or long is accepted"
            ))
        }),
    };
    let metadata = Metadata {
        index: text("_index")?.unwrap_or_else(|| "_index".to_owned()),
        id: Some(text("_id")?.unwrap_or_else(|| "_id".to_owned())),
        routing: text("_routing")?,
        version: number("_version")?,
        version_type: text("_version_type")?,
        if_seq_no: number("_if_seq_no")?,
        if_primary_term: number("_if_primary_term")?,
    };
    let tree: Node<'_> = json::parse_tree(&source)?;
    Document::new(&tree, &metadata, state)
}

/// Converts a document to its form in the response, and adds its size to `bytes`.
fn shown(document: &Document, bytes: &mut usize) -> Result<Value> {
    *bytes = bytes
        .saturating_add(document.fields.estimated_bytes()? + document.ingest.estimated_bytes()?);
    let mut source = document.fields.to_json()?;
    let mut shown = Map::new();
    for key in METADATA {
        let value = source
            .as_object_mut()
            .and_then(|fields| fields.shift_remove(key))
            .filter(|value| !value.is_null());
        shown.extend(value.map(|value| (key.to_owned(), Value::from(plain_text(&value)))));
    }
    shown.insert("_source".to_owned(), source);
    shown.insert("_ingest".to_owned(), document.ingest.to_json()?);
    Ok(Value::Object(shown))
}
