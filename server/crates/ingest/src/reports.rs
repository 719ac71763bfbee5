//! The sections about pipelines in a node's statistics and information. Nodes send the statistics
//! to each other as they are shown.

use serde::Deserialize;
use std::collections::BTreeMap;
use tandem_macros::response;

/// An object with one key: the name of a processor.
pub type NamedProcessor = BTreeMap<String, ProcessorStatsJson>;

/// The runs of a pipeline or a processor.
#[response]
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
pub struct RunsJson {
    /// Those that have ended.
    pub count: u64,
    /// The time that they took.
    pub time_in_millis: u64,
    /// Those under way.
    pub current: u64,
    /// Those that have failed.
    pub failed: u64,
}

/// The statistics of a processor.
#[response]
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
pub struct ProcessorStatsJson {
    /// Its type. That of an ingest processor with `if` is `conditional`.
    pub r#type: String,
    /// Its runs.
    pub stats: RunsJson,
}

/// The statistics of an ingest pipeline.
#[response]
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
pub struct PipelineStatsJson {
    #[serde(flatten)]
    pub(crate) runs: RunsJson,
    /// Its processors, in their order.
    pub processors: Vec<NamedProcessor>,
}

/// The ingest pipelines of a node.
#[response]
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
pub struct IngestStatsJson {
    pub(crate) total: RunsJson,
    /// Each pipeline, by its id.
    pub pipelines: BTreeMap<String, PipelineStatsJson>,
}

#[response]
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
pub(crate) struct SearchPipelineStatsJson {
    pub(crate) request: RunsJson,
    pub(crate) response: RunsJson,
    pub(crate) request_processors: Vec<NamedProcessor>,
    pub(crate) response_processors: Vec<NamedProcessor>,
}

/// The search pipelines of a node.
#[response]
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
pub struct SearchPipelinesStatsJson {
    pub(crate) total_request: RunsJson,
    pub(crate) total_response: RunsJson,
    pub(crate) pipelines: BTreeMap<String, SearchPipelineStatsJson>,
}

/// The ingest processors that a node has.
#[response]
pub struct IngestInfoJson {
    pub(crate) processors: Vec<ProcessorTypeJson>,
}

/// The search processors that a node has.
#[response]
pub struct SearchPipelinesInfoJson {
    pub(crate) request_processors: Vec<ProcessorTypeJson>,
    pub(crate) response_processors: Vec<ProcessorTypeJson>,
    pub(crate) phase_results_processors: Vec<ProcessorTypeJson>,
}

#[response]
pub(crate) struct ProcessorTypeJson {
    r#type: &'static str,
}

pub(crate) fn types(names: impl IntoIterator<Item = &'static str>) -> Vec<ProcessorTypeJson> {
    names
        .into_iter()
        .map(|name| ProcessorTypeJson { r#type: name })
        .collect()
}

pub(crate) fn named_processor(name: String, kind: &str, stats: RunsJson) -> NamedProcessor {
    BTreeMap::from([(
        name,
        ProcessorStatsJson {
            r#type: kind.to_owned(),
            stats,
        },
    )])
}
