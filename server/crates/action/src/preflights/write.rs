//! The preflight check of a write: a document of an index runs through its pipelines and its
//! mapping again, and is not stored.
//!
//! A stored document may fail in a pipeline that has changed it before. So the follower names the
//! one that it has tried, and the leader tries the same.

use super::node::missing;
use crate::Services;
use tandem_common::Result;
use tandem_common::settings::catalogue::{DEFAULT_PIPELINE, FINAL_PIPELINE};
use tandem_ingest::Metadata;
use tandem_ingest::preflight::run_pipelines;
use tandem_mapping::{DocumentLimits, ParseMode};
use tandem_state::ClusterState;

/// A larger document is not tried, because a round has one of each index.
const SOURCE_BYTES_MAX: usize = 256 * 1024;

/// Tries the document `id` if this node has the primary of the first shard. An empty `id` is set to
/// that of some document. It blocks.
pub(super) fn run(
    services: &Services,
    state: &ClusterState,
    name: &str,
    id: &mut String,
) -> Result<()> {
    let index = state.index(name)?;
    let Ok((shard, _)) = services.indices.active_primary(&(index.uuid.clone(), 0)) else {
        return Ok(());
    };
    let searcher = shard.searcher();
    if id.is_empty() {
        let Some(sample) = searcher.sample_id()? else {
            return Ok(());
        };
        *id = sample;
    }
    let id = id.as_str();
    let found = searcher.get(id)?.ok_or_else(|| missing(id))?;
    if found.source.len() > SOURCE_BYTES_MAX {
        return Ok(());
    }
    // A pipeline that is missing is a problem of the definitions.
    let named = [
        DEFAULT_PIPELINE.text(&index.settings),
        FINAL_PIPELINE.text(&index.settings),
    ];
    let pipelines: Vec<&str> = named
        .into_iter()
        .filter(|pipeline| state.ingest_pipelines.contains_key(*pipeline))
        .collect();
    let metadata = Metadata {
        index: name.to_owned(),
        id: Some(id.to_owned()),
        routing: found.routing,
        ..Metadata::default()
    };
    let source = if pipelines.is_empty() {
        Some(found.source)
    } else {
        run_pipelines(
            &services.ingest,
            state,
            &pipelines,
            &metadata,
            &found.source,
        )?
    };
    let Some(source) = source else { return Ok(()) };
    index.mapping.parse_document_within(
        id,
        &source,
        ParseMode::Strict,
        DocumentLimits::from_settings(&index.settings),
    )?;
    Ok(())
}
