//! A request to reindex, update by query or delete by query, and its validation.

use super::Remote;
use crate::read::search::SearchRequest;
use crate::write::versioning::VersionType;
use std::fmt;
use std::sync::Arc;
use tandem_common::{Error, Result};
use tandem_script::Script;
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::{ClusterState, IndexMetadata, index_names};

/// The most slices that `auto` chooses.
const AUTO_SLICES_MAX: u32 = 20;
/// The most slices of one task.
const SLICES_MAX: u32 = 1_024;

/// A request that writes or deletes the documents that a search finds.
#[derive(Clone, Debug)]
pub struct ByScrollRequest {
    /// What is done with each document.
    pub operation: Operation,
    /// The search. Its `size` is that of a batch, and its `scroll` the keep-alive.
    pub search: SearchRequest,
    /// The server to search instead of this cluster.
    pub remote: Option<Remote>,
    /// Changes each document before it is written.
    pub script: Option<Script>,
    /// The task ends once it has written this many documents.
    pub max_docs: Option<u64>,
    /// Whether version conflicts are only counted.
    pub proceeds_on_conflict: bool,
    /// Whether the written indices are refreshed at the end.
    pub refresh: bool,
    /// `all`, or a number of copies that must be active first.
    pub wait_for_active_shards: Option<String>,
    /// Documents per second; `None` for no limit.
    pub requests_per_second: Option<f64>,
    /// How many workers share the documents.
    pub slices: Slices,
}

/// What is done with each document.
#[derive(Clone, Debug)]
pub enum Operation {
    /// Writes it to another index.
    Reindex(Destination),
    /// Writes it back, through this ingest pipeline, unless it has changed meanwhile.
    Update(Option<String>),
    /// Deletes it, unless it has changed meanwhile.
    Delete,
}

/// Where and how `_reindex` writes.
#[derive(Clone, Debug, Default)]
pub struct Destination {
    /// The index, alias or data stream.
    pub index: Option<String>,
    /// Whether an existing document is a conflict.
    pub creates: bool,
    /// With an external type, documents keep their versions.
    pub version_type: VersionType,
    /// The routing of the copied documents.
    pub routing: Routing,
    /// The ingest pipeline.
    pub pipeline: Option<String>,
    /// Whether `index` must be an alias.
    pub require_alias: bool,
}

/// The routing of a copied document.
#[derive(Clone, Debug, Default)]
pub enum Routing {
    /// That of the original.
    #[default]
    Keep,
    /// None.
    Discard,
    /// This value.
    Set(String),
    /// An unrecognized value.
    Invalid,
}

/// The `slices` parameter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Slices {
    /// The lowest number of shards among the source indices.
    Auto,
    /// This many.
    Count(u32),
}

impl ByScrollRequest {
    /// Runs the checks that need no cluster state.
    pub(super) fn validate(&self) -> Result<()> {
        let source = &self.search.source;
        let count = if let Slices::Count(count) = self.slices {
            count
        } else {
            1
        };
        if self
            .max_docs
            .is_some_and(|max_docs| max_docs < u64::from(count))
        {
            return Err(Error::illegal_argument("[max_docs] should be >= [slices]"));
        }
        if count > SLICES_MAX {
            return Err(Error::illegal_argument(format!(
                "The number of slices [{count}] is too large. It must be less than [{SLICES_MAX}]."
            )));
        }
        let mut reasons = match self.search.validate() {
            Err(Error::ActionRequestValidation { reasons }) => reasons,
            other => other.map(|()| Vec::new())?,
        };
        let destination = self.destination();
        let is_sliced = self.slices != Slices::Count(1);
        let slices = if self.slices == Slices::Auto {
            "auto".to_owned()
        } else {
            count.to_string()
        };
        let remote_slices =
            format!("reindex from remote sources doesn't support slices > 1 but was [{slices}]");
        let problems = [
            (
                source.from.is_some(),
                "from is not supported in this context",
            ),
            (
                source.stored_fields.is_some(),
                "stored_fields is not supported in this context",
            ),
            (
                source.slice.is_some() && is_sliced,
                "can't specify both manual and automatic slicing at the same time",
            ),
            (
                matches!(self.operation, Operation::Delete) && source.query.is_none(),
                "query is missing",
            ),
            (
                destination.is_some() && self.search.indices.names.is_empty(),
                "use _all if you really want to copy from all existing indexes",
            ),
            (
                destination.is_some() && source.source.is_off(),
                "_source:false is not supported in this context",
            ),
            (
                destination.is_some_and(|to| to.index.is_none()),
                "index must be specified",
            ),
            (
                destination.is_some_and(|to| matches!(to.routing, Routing::Invalid)),
                "routing must be unset, [keep], [discard] or [=<some new value>]",
            ),
            (self.remote.is_some() && is_sliced, remote_slices.as_str()),
        ];
        reasons.extend(
            problems
                .iter()
                .filter(|(found, _)| *found)
                .map(|(_, reason)| (*reason).to_owned()),
        );
        if reasons.is_empty() {
            Ok(())
        } else {
            Err(Error::ActionRequestValidation { reasons })
        }
    }

    /// Checks the indices, and returns the number of slices.
    pub(super) fn plan(&self, state: &ClusterState) -> Result<u32> {
        let sources = self.local_sources(state)?;
        if let Some(Destination {
            index: Some(name),
            require_alias,
            ..
        }) = self.destination()
        {
            if *require_alias && state.alias(name).is_empty() {
                let detail =
                    format!("[require_alias] request flag is [true] and [{name}] is not an alias");
                return Err(Error::IndexNotFoundBecause {
                    index: name.clone(),
                    detail,
                });
            }
            if let Ok(target) = index_names::write_index(state, name)
                && sources.iter().any(|index| index.uuid == target.uuid)
            {
                return Err(Error::invalid_request(format!(
                    "reindex cannot write into an index its reading from [{}]",
                    target.name
                )));
            }
        }
        let Slices::Count(count) = self.slices else {
            let shards = sources
                .iter()
                .map(|index| index.number_of_shards())
                .min()
                .unwrap_or(1);
            let max_docs = self
                .max_docs
                .and_then(|max_docs| u32::try_from(max_docs).ok())
                .unwrap_or(u32::MAX);
            return Ok(shards.min(max_docs).clamp(1, AUTO_SLICES_MAX));
        };
        Ok(count)
    }

    /// Returns the indices of this cluster that are read. Only `_reindex` may name those of
    /// another.
    pub(super) fn local_sources(&self, state: &ClusterState) -> Result<Vec<Arc<IndexMetadata>>> {
        let IndexNames { names, options } = &self.search.indices;
        let names: Vec<String> = names
            .iter()
            .filter(|name| self.destination().is_none() || !name.contains(':'))
            .cloned()
            .collect();
        if self.remote.is_some() || (names.is_empty() && self.destination().is_some()) {
            return Ok(Vec::new());
        }
        resolve::indices(
            state,
            &IndexNames {
                names,
                options: *options,
            },
            Purpose::Open,
        )
    }

    pub(super) fn destination(&self) -> Option<&Destination> {
        if let Operation::Reindex(destination) = &self.operation {
            Some(destination)
        } else {
            None
        }
    }
}

/// The description of the task.
impl fmt::Display for ByScrollRequest {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self.operation {
            Operation::Reindex(_) => "reindex from ",
            Operation::Update(_) => "update-by-query ",
            Operation::Delete => "delete-by-query ",
        })?;
        if let Some(remote) = &self.remote {
            write!(out, "[{remote}]")?;
        }
        write!(out, "[{}]", self.search.indices.names.join(", "))?;
        if let Some(script) = &self.script {
            write!(out, " updated with {script}")?;
        }
        self.destination()
            .and_then(|to| to.index.as_ref())
            .map_or(Ok(()), |index| write!(out, " to [{index}]"))
    }
}
