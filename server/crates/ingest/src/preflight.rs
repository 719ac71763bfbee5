//! Tries what a pipeline needs of this node, for the readiness of a follower cluster. Nothing is
//! counted in the statistics.

use super::execution::compiled;
use super::processors::{database_file, require_database};
use super::{Document, Execution, IngestService, Metadata, Verdict};
use bytes::Bytes;
use tandem_common::{Error, Result};
use tandem_state::ClusterState;
use tandem_state::definitions::all_processors;

/// Runs a stored pipeline on an empty document. It blocks.
///
/// # Errors
/// There is no such pipeline, it does not compile, or a processor fails.
pub fn run_pipeline(service: &IngestService, state: &ClusterState, id: &str) -> Result<()> {
    run_pipelines(
        service,
        state,
        &[id],
        &Metadata {
            index: "trial".to_owned(),
            ..Metadata::default()
        },
        b"{}",
    )?;
    Ok(())
}

/// Runs stored pipelines on a document. Returns its new source, unless they drop it or send it to
/// another index. It blocks.
///
/// # Errors
/// As [`run_pipeline`].
pub fn run_pipelines(
    service: &IngestService,
    state: &ClusterState,
    ids: &[&str],
    metadata: &Metadata,
    source: &[u8],
) -> Result<Option<Bytes>> {
    let mut execution = Execution::new(service, state);
    execution.is_simulated = true;
    let original = Document::parse_source(source)?;
    let mut document = Document::new(&original, metadata, state)?;
    for id in ids {
        let entry = execution.entry(id).ok_or_else(|| {
            Error::illegal_argument(format!("pipeline with id [{id}] does not exist"))
        })?;
        if execution.run_compiled(compiled(id, &entry)?, &mut document)? == Verdict::Drop
            || document.index()? != metadata.index
        {
            return Ok(None);
        }
    }
    document.take_metadata()?;
    document.source(Some(&original)).map(Some)
}

/// Returns the geoip databases that a pipeline names, also in processors that an empty document
/// does not reach.
pub fn databases_of(definition: &serde_json::Value) -> Vec<&str> {
    all_processors(definition)
        .into_iter()
        .filter(|(kind, _)| *kind == "geoip")
        .map(|(_, options)| database_file(options))
        .collect()
}

/// Loads a geoip database. It blocks.
///
/// # Errors
/// Its file is missing, is damaged or hangs.
pub fn load_database(name: &str) -> Result<()> {
    require_database(name)
}
