//! Keeps a pipeline from running twice on the documents of an index, and an index from being
//! skipped that has not been through it.
//!
//! The new index of an alter lists its pipelines in a setting. So the list is lost with an alter
//! that fails, and later alters, snapshots and standbys carry it with the documents. Alters below
//! feature level 14 have left only their records in the cluster state.

use tandem_api::alter::AlterRequest;
use tandem_common::settings::SettingValue;
use tandem_common::settings::catalogue::ALTER_PIPELINES;
use tandem_common::{feature_level, hash};
use tandem_state::alter_queue::AlterQueue;
use tandem_state::command::CreateIndex;
use tandem_state::{ClusterState, IndexMetadata};

/// Why a queue skips such an index. The next queue of that name learns from it what the replaced
/// record has known.
pub(crate) const PIPELINE_HAS_RUN: &str = "it has been through this pipeline";

/// What is known of an earlier run of a pipeline on an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EarlierRun {
    /// The documents have been through the pipeline as it is now.
    Same,
    /// They have been through another definition of that name.
    Changed,
    /// It has run on an index of that name, or on the one whose settings this one has. The
    /// documents may be others.
    Uncertain,
}

impl EarlierRun {
    /// Returns the blocker of a plan.
    pub(crate) fn blocker(self, request: &AlterRequest) -> String {
        let pipeline = request.pipeline.as_deref().unwrap_or_default();
        let past = match self {
            Self::Same => "has been through",
            Self::Changed => "has been through another definition of",
            Self::Uncertain => "may have been through",
        };
        format!(
            "the index {past} pipeline [{pipeline}] in an earlier alter; leave the index out, or run the pipeline anyway with [again]"
        )
    }
}

/// An entry of [`ALTER_PIPELINES`], which is stored as `CREATION_DATE:FINGERPRINT:PIPELINE`.
struct Entry<'a> {
    /// That of the index. It is another in an index that has only copied the settings.
    creation_date: i64,
    fingerprint: &'a str,
    pipeline: &'a str,
}

impl<'a> Entry<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let (creation_date, rest) = text.split_once(':')?;
        let (fingerprint, pipeline) = rest.split_once(':')?;
        Some(Self {
            creation_date: creation_date.parse().ok()?,
            fingerprint,
            pipeline,
        })
    }
}

/// Returns a hash of the present definition of a pipeline.
fn fingerprint(state: &ClusterState, pipeline: &str) -> String {
    let mut steps = String::new();
    if let Some(definition) = state.ingest_pipelines.get(pipeline) {
        steps = format!("{}{}", definition["processors"], definition["on_failure"]);
    }
    format!("{:016x}", hash::murmur3(steps.as_bytes()))
}

/// Adds the pipeline of a request to the list that the new index has from the old one. Pure.
pub(crate) fn record(state: &ClusterState, request: &AlterRequest, new: &mut CreateIndex) {
    let Some(pipeline) = request.pipeline.as_deref() else {
        return;
    };
    if state.feature_level < feature_level::RECORDED_PIPELINES {
        return;
    }
    let mut entries = new.settings.list(ALTER_PIPELINES.key).unwrap_or_default();
    entries.retain(|text| Entry::parse(text).is_some_and(|entry| entry.pipeline != pipeline));
    entries.push(format!(
        "{}:{}:{pipeline}",
        new.creation_date,
        fingerprint(state, pipeline)
    ));
    new.settings
        .insert(ALTER_PIPELINES.key, SettingValue::List(entries));
}

/// Returns the earlier run that a request would repeat unasked, as far as the index itself lists
/// it. Pure.
pub(crate) fn listed_run(
    state: &ClusterState,
    index: &IndexMetadata,
    request: &AlterRequest,
) -> Option<EarlierRun> {
    let pipeline = guarded_pipeline(request)?;
    let entries = index.settings.list(ALTER_PIPELINES.key)?;
    let entry = entries
        .iter()
        .filter_map(|text| Entry::parse(text))
        .find(|entry| entry.pipeline == pipeline)?;
    Some(if entry.creation_date != index.creation_date {
        EarlierRun::Uncertain
    } else if entry.fingerprint != fingerprint(state, pipeline) {
        EarlierRun::Changed
    } else {
        EarlierRun::Same
    })
}

/// As [`listed_run`], but also by the records of alters. Pure.
pub(crate) fn earlier_run(
    state: &ClusterState,
    index: &IndexMetadata,
    request: &AlterRequest,
) -> Option<EarlierRun> {
    let pipeline = guarded_pipeline(request)?;
    if let Some(run) = listed_run(state, index, request) {
        return Some(run);
    }
    let last = state.alters.get(&index.name);
    if last.is_some_and(|alter| {
        alter.target == index.uuid && alter.options.pipeline.as_deref() == Some(pipeline)
    }) {
        return Some(EarlierRun::Same);
    }
    // A queue knows only names, and the index may since have been restored from before its turn.
    let has_run = |queue: &AlterQueue| {
        has_altered(queue, index) && pipeline_of(queue).as_deref() == Some(pipeline)
    };
    state
        .alter_queues
        .values()
        .any(|queue| has_run(queue))
        .then_some(EarlierRun::Uncertain)
}

fn guarded_pipeline(request: &AlterRequest) -> Option<&str> {
    if request.again {
        None
    } else {
        request.pipeline.as_deref()
    }
}

fn pipeline_of(queue: &AlterQueue) -> Option<String> {
    serde_json::from_str::<AlterRequest>(&queue.request)
        .ok()?
        .pipeline
}

/// Whether a queue, or one that it has continued, has altered this index, and not an earlier one of
/// its name.
fn has_altered(queue: &AlterQueue, index: &IndexMetadata) -> bool {
    let before = queue
        .skipped
        .iter()
        .filter(|(_, reason)| reason == PIPELINE_HAS_RUN)
        .map(|(name, _)| name);
    index.creation_date <= queue.started_millis
        && queue
            .altered
            .iter()
            .chain(before)
            .any(|name| *name == index.name)
}
