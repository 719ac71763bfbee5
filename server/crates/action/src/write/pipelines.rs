//! Runs the ingest pipelines of writes, on the node that received them and before they are routed.
//!
//! The requested pipeline, or else the default pipeline of the index, runs first. Then the final
//! pipeline of the resulting target index runs. An update cannot be redirected, so pipelines change
//! only its source.

use super::bulk::{Batch, Origin};
use super::failures::FailureLimit;
use super::validation::validate_again;
use super::versioning::{VersionType, Versioning};
use super::{
    ANY_VERSION, CREATE_VERSION, DocumentAction, DocumentWrite, WriteResponse, update_body,
};
use crate::memory::Permit;
use crate::{Services, streams};
use bytes::Bytes;
use futures::StreamExt as _;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::context::DEFAULT_TIMEOUT;
use tandem_common::env::clock::{self, Instant};
use tandem_common::json::{self, Node, NodeValue};
use tandem_common::settings::catalogue::{DEFAULT_PIPELINE, FINAL_PIPELINE};
use tandem_common::{Action, Context, Error, Result, Settings};
use tandem_ingest::{Document, Execution, IngestService, Metadata, Verdict};
use tandem_mapping::field_types::date_math_names;
use tandem_state::{ClusterState, IndexMetadata, index_names};

/// The id that means no pipeline.
const NONE: &str = "_none";
/// The number of documents per task on the blocking pool.
const CHUNK_DOCUMENTS: usize = 128;
/// How many chunks of one request run concurrently.
const CHUNKS_RUNNING_MAX: usize = 4;

/// The cost of running the pipelines of a request.
pub(super) struct Ingested {
    pub(super) took: Duration,
    /// The memory of the new sources and metadata.
    _memory: Permit,
}

/// The pipelines of one write.
#[derive(Clone, Default)]
struct Plan {
    first: Option<Arc<str>>,
    last: Option<Arc<str>>,
}

impl Plan {
    fn of_settings(state: &ClusterState, settings: &Settings) -> Plan {
        // Earlier releases skip a missing pipeline that was named before they ran any.
        let skips_awaited = state.feature_level < tandem_common::feature_level::REQUIRED_PIPELINES;
        let obeyed = |id: &str| {
            if skips_awaited && state.awaited_pipelines.contains(id) {
                None
            } else {
                named(id)
            }
        };
        Plan {
            first: obeyed(DEFAULT_PIPELINE.text(settings)),
            last: obeyed(FINAL_PIPELINE.text(settings)),
        }
    }

    /// The pipelines of the index that a write to `name` goes to or creates.
    fn of_name(state: &ClusterState, name: &str) -> Plan {
        match index_names::write_index(state, name) {
            Ok(index) => Plan::of_settings(state, &index.settings),
            Err(_) if index_names::exists(state, name) => Plan::default(),
            Err(_) => Plan::of_settings(state, &streams::settings_for_new(state, name)),
        }
    }

    fn is_empty(&self) -> bool {
        self.first.is_none() && self.last.is_none()
    }
}

fn named(id: &str) -> Option<Arc<str>> {
    (id != NONE && !id.is_empty()).then(|| id.into())
}

/// Caches the plan of each index name.
#[derive(Default)]
struct Plans {
    by_name: BTreeMap<String, Plan>,
}

impl Plans {
    fn of(&mut self, state: &ClusterState, name: &str) -> Plan {
        if let Some(known) = self.by_name.get(name) {
            return known.clone();
        }
        let plan = Plan::of_name(state, name);
        // A pipeline may make up a name of megabytes for each document.
        if name.len() <= index_names::NAME_BYTES_MAX {
            self.by_name.insert(name.to_owned(), plan.clone());
        }
        plan
    }
}

/// A write with pipelines.
struct Job {
    position: usize,
    write: DocumentWrite,
    plan: Plan,
}

/// Applies the pipelines to the writes, and records the outcomes of those that fail or are dropped.
/// Returns `None` if no write has one.
pub(super) async fn run(
    services: &Services,
    context: &Context,
    batch: &mut Batch,
    origin: Origin,
    failures: &FailureLimit,
) -> Option<Ingested> {
    let state = services.cluster.state();
    let began = clock::now();
    let chunks = chunks(&state, batch, origin);
    if chunks.is_empty() {
        return None;
    }

    let deadline = context.deadline.max(began + DEFAULT_TIMEOUT);
    let mut memory = services.enter(Action::BULK);
    let mut work = Vec::with_capacity(chunks.len());
    for chunk in chunks {
        work.push(run_chunk(
            Arc::clone(&services.ingest),
            Arc::clone(&state),
            chunk,
            memory.split(),
            failures.clone(),
            deadline,
        ));
    }

    let mut finished = futures::stream::iter(work).buffer_unordered(CHUNKS_RUNNING_MAX);
    while let Some((positions, outcome)) = finished.next().await {
        match outcome {
            Ok((done, part)) => {
                memory.join(part);
                done.into_iter()
                    .for_each(|(job, verdict)| settle(batch, failures, job, verdict));
            }
            Err(error) => batch.settled.extend(
                positions
                    .into_iter()
                    .map(|position| (position, Err(error.clone()))),
            ),
        }
    }

    Some(Ingested {
        took: clock::now().saturating_duration_since(began),
        _memory: memory,
    })
}

fn chunks(state: &ClusterState, batch: &Batch, origin: Origin) -> Vec<Vec<Job>> {
    let mut plans = Plans::default();
    let mut chunks = Vec::<Vec<Job>>::new();
    for (position, write) in batch.writes.iter().enumerate() {
        let is_update = matches!(write.action, DocumentAction::Update(_));
        if matches!(write.action, DocumentAction::Delete) || (is_update && origin == Origin::Single)
        {
            continue;
        }

        let mut plan = plans.of(state, &write.index);
        if let Some(requested) = &write.pipeline
            && (!is_update || upsert_key(write) == Some("upsert"))
        {
            plan.first = named(requested);
        }
        if plan.is_empty()
            || batch.settled.contains_key(&position)
            || (is_update && upsert_key(write).is_none())
        {
            continue;
        }

        let job = Job {
            position,
            write: write.clone(),
            plan,
        };
        match chunks
            .last_mut()
            .filter(|chunk| chunk.len() < CHUNK_DOCUMENTS)
        {
            Some(chunk) => chunk.push(job),
            None => chunks.push(vec![job]),
        }
    }
    chunks
}

/// The key of the document that an update would create.
fn upsert_key(write: &DocumentWrite) -> Option<&'static str> {
    let DocumentAction::Update(body) = &write.action else {
        return None;
    };
    let update = update_body::parse(&body.body, false).ok()?;
    if update.doc_as_upsert {
        Some("doc")
    } else {
        update.upsert.is_some().then_some("upsert")
    }
}

type Done = (Vec<(Job, Result<Verdict>)>, Permit);

/// Also returns the positions of the jobs, in case the whole chunk fails.
async fn run_chunk(
    service: Arc<IngestService>,
    state: Arc<ClusterState>,
    jobs: Vec<Job>,
    mut memory: Permit,
    failures: FailureLimit,
    deadline: Instant,
) -> (Vec<usize>, Result<Done>) {
    let positions: Vec<usize> = jobs.iter().map(|job| job.position).collect();
    let shared = Arc::clone(&service);

    let work = move || {
        let mut worker = Worker {
            execution: Execution::new(&shared, &state),
            state: &state,
            plans: Plans::default(),
        };
        let mut done = Vec::with_capacity(jobs.len());
        for mut job in jobs {
            let mut verdict = if clock::now() < deadline {
                worker.run(&mut job, &mut memory)
            } else {
                Err(Error::Rejected {
                    reason: "the request timed out before the pipelines of the document ran"
                        .to_owned(),
                })
            };

            if let Err(error) = &mut verdict {
                job.write.routing = None;
                failures.admit(&mut job.write.index, &mut job.write.id, error);
            }
            done.push((job, verdict));
        }
        Ok((done, memory))
    };

    (positions, service.in_turn(work).await)
}

fn settle(batch: &mut Batch, failures: &FailureLimit, job: Job, verdict: Result<Verdict>) {
    let Job {
        position,
        mut write,
        ..
    } = job;
    let outcome = match verdict {
        Ok(Verdict::Keep) => match validate_again(&write) {
            Ok(condition) => {
                batch.conditions[position] = condition;
                None
            }
            Err(mut error) => {
                failures.admit(&mut write.index, &mut write.id, &mut error);
                Some(Err(error))
            }
        },
        Ok(Verdict::Drop) => Some(Ok(WriteResponse::dropped(
            &write.index,
            write.id.as_deref(),
            unset_version(&write),
        ))),
        Err(error) => Some(Err(error)),
    };

    if let Some(outcome) = outcome {
        batch.settled.insert(position, outcome);
    }
    batch.writes[position] = write;
}

fn unset_version(write: &DocumentWrite) -> i64 {
    if matches!(write.action, DocumentAction::Create { .. }) {
        CREATE_VERSION
    } else {
        ANY_VERSION
    }
}

/// Runs the jobs of one chunk.
struct Worker<'a> {
    execution: Execution<'a>,
    state: &'a ClusterState,
    plans: Plans,
}

impl Worker<'_> {
    fn run(&mut self, job: &mut Job, memory: &mut Permit) -> Result<Verdict> {
        let write = &mut job.write;
        let metadata_bytes = write.metadata_bytes();
        let metadata = Metadata {
            index: write.index.clone(),
            id: write.id.clone(),
            routing: write.routing.clone(),
            version: Some(write.versioning.version.unwrap_or(unset_version(write))),
            version_type: Some(write.versioning.version_type.parameter().to_owned()),
            ..Metadata::default()
        };

        let changed = match write.action.clone() {
            DocumentAction::Index { source } | DocumentAction::Create { source } => {
                self.document(write, &job.plan, &metadata, &source)?
            }
            DocumentAction::Update(body) => self.upsert(
                upsert_key(write).unwrap_or_default(),
                &job.plan,
                &metadata,
                &body.body,
            )?,
            DocumentAction::Delete => return Ok(Verdict::Keep),
        };

        let added_metadata = write.metadata_bytes().saturating_sub(metadata_bytes);
        memory.grow((changed.as_ref().map_or(0, Bytes::len) + added_metadata) as u64)?;
        let Some(changed) = changed else {
            return Ok(Verdict::Drop);
        };

        match &mut write.action {
            DocumentAction::Index { source } | DocumentAction::Create { source } => {
                *source = changed
            }
            DocumentAction::Update(body) => body.body = changed,
            DocumentAction::Delete => {}
        }
        Ok(Verdict::Keep)
    }

    /// Sets the metadata of the write, and returns its new source unless it is dropped.
    fn document(
        &mut self,
        write: &mut DocumentWrite,
        plan: &Plan,
        metadata: &Metadata,
        source: &[u8],
    ) -> Result<Option<Bytes>> {
        let original = Document::parse_source(source)?;
        let mut document = Document::new(&original, metadata, self.state)?;

        let mut last = plan.last.clone();
        if let Some(first) = &plan.first {
            if self.execution.run(first, &mut document)? == Verdict::Drop {
                return Ok(None);
            }
            let index = document.index()?;
            if index != write.index {
                // The pipeline has redirected the document, so the final pipeline is that of the
                // new index.
                write.index = self
                    .state
                    .confine_write(&write.index, date_math_names(index, clock::wall_millis)?)?;
                document.set("_index", write.index.as_str().into())?;
                last = self.plans.of(self.state, &write.index).last;
            }
        }

        if let Some(last) = last {
            if self.execution.run(&last, &mut document)? == Verdict::Drop {
                return Ok(None);
            }
            if document.index()? != write.index {
                return Err(Error::IllegalState {
                    reason: format!("FINAL pipeline [{last}] can't change the target index"),
                });
            }
        }

        let changed = document.take_metadata()?;
        let version_type = VersionType::parse(changed.version_type.as_deref())?;
        let versioning = Versioning {
            if_seq_no: changed.if_seq_no.or(write.versioning.if_seq_no),
            if_primary_term: changed.if_primary_term.or(write.versioning.if_primary_term),
            version: if version_type == VersionType::Internal {
                None
            } else {
                changed.version
            },
            version_type,
        };
        write.versioning = versioning.checked()?;
        write.id = changed.id;
        write.routing = changed.routing;

        document
            .source_for(self.state, &write.index, &original)
            .map(Some)
    }

    /// Returns the body of an update with another document under `key`.
    fn upsert(
        &mut self,
        key: &str,
        plan: &Plan,
        metadata: &Metadata,
        body: &[u8],
    ) -> Result<Option<Bytes>> {
        let root = json::parse_tree(body)?;
        let original = root
            .get(key)
            .ok_or_else(|| Error::internal("the update has no document to insert"))?;
        let Some(source) = self.in_place(plan, metadata, original)? else {
            return Ok(None);
        };

        let changed = json::parse_tree(&source)?;
        let mut fields = Vec::new();
        for field in root.fields() {
            let (name, node) = field?;
            fields.push((
                name.into(),
                if name == key {
                    changed.clone()
                } else {
                    node.clone()
                },
            ));
        }
        json::to_bytes(&Node::from(NodeValue::Object(fields))).map(Some)
    }

    /// Runs the pipelines on a document whose metadata are fixed.
    fn in_place(
        &mut self,
        plan: &Plan,
        metadata: &Metadata,
        original: &Node<'_>,
    ) -> Result<Option<Bytes>> {
        let mut document = Document::new(original, metadata, self.state)?;
        for id in plan.first.iter().chain(&plan.last) {
            if self.execution.run(id, &mut document)? == Verdict::Drop {
                return Ok(None);
            }
        }
        document.take_metadata()?;
        document
            .source_for(self.state, &metadata.index, original)
            .map(Some)
    }
}

/// Runs the pipelines of an index on the result of a single update, on its primary. Returns `None`
/// if they drop it.
pub(super) async fn of_update(
    services: &Services,
    index: &IndexMetadata,
    id: &str,
    routing: Option<String>,
    source: Bytes,
) -> Result<Option<Bytes>> {
    let service = Arc::clone(&services.ingest);
    let state = services.cluster.state();
    let plan = Plan::of_settings(&state, &index.settings);
    if plan.is_empty() {
        return Ok(Some(source));
    }

    let version = Some(ANY_VERSION);
    let version_type = Some(VersionType::Internal.parameter().to_owned());
    let metadata = Metadata {
        index: index.name.clone(),
        id: Some(id.to_owned()),
        routing,
        version,
        version_type,
        ..Metadata::default()
    };
    let work = move || {
        let mut worker = Worker {
            execution: Execution::new(&service, &state),
            state: &state,
            plans: Plans::default(),
        };
        let original = Document::parse_source(&source)?;
        worker.in_place(&plan, &metadata, &original)
    };
    services.ingest.in_turn(work).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_pipeline_is_skipped_only_while_earlier_releases_skip_it() {
        let mut settings = Settings::new();
        settings.set(DEFAULT_PIPELINE.key, "redact");
        let mut state = ClusterState::default();
        state.awaited_pipelines.insert("redact".to_owned());

        for (level, expected) in [(13, None), (14, Some("redact"))] {
            state.feature_level = level;
            assert_eq!(
                Plan::of_settings(&state, &settings).first.as_deref(),
                expected
            );
        }
    }
}
