//! The write path of a staged index, which an online reindex fills. The pipelines of the index do
//! not run, and versions are kept.

use super::shard_bulk::{self, ShardBulk, ShardItem};
use super::{DocumentAction, refresh};
use crate::{RefreshPolicy, Services};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::{Context, Error, Result, ids};
use tandem_ingest::{Document, Execution, Metadata, Verdict};
use tandem_shard::{Condition, IndexShard};
use tandem_state::{ClusterState, IndexMetadata};

/// The latest state of a document in the old index.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CopiedDocument {
    /// Its shard there.
    pub shard: u32,
    /// Its id.
    pub id: String,
    /// Its routing.
    pub routing: Option<String>,
    /// Its version.
    pub version: i64,
    /// `None` if it is deleted.
    pub source: Option<String>,
}

/// Writes documents on the local primary, in order, and takes their sources. Returns the errors
/// with their positions.
#[tandem_common::boxed]
pub async fn write(
    services: &Services,
    context: &Context,
    index: Arc<IndexMetadata>,
    shard: u32,
    documents: &mut [CopiedDocument],
) -> Vec<(usize, Error)> {
    let mut bulk = ShardBulk {
        first_operation_id: ids::operation_id(),
        ..ShardBulk::new(index, shard, RefreshPolicy::None)
    };
    for (position, document) in documents.iter_mut().enumerate() {
        let action = document
            .source
            .take()
            .map_or(DocumentAction::Delete, |source| DocumentAction::Index {
                source: Bytes::from(source),
            });
        let condition = Condition::Copied(document.version);
        bulk.items.push((
            position,
            ShardItem {
                id: document.id.clone(),
                generated: false,
                action,
                routing: document.routing.clone(),
                condition,
            },
        ));
    }

    if bulk.items.is_empty() {
        return Vec::new();
    }
    let outcomes = shard_bulk::execute(services, context, bulk, Some("1")).await;
    outcomes
        .into_iter()
        .filter_map(|(position, outcome)| Some((position, outcome.err()?)))
        .collect()
}

/// Makes all that a local primary has committed searchable on every copy.
///
/// # Errors
/// A started copy fails or does not answer.
#[tandem_common::boxed]
pub async fn refresh_copies(
    services: &Services,
    context: &Context,
    index: &IndexMetadata,
    primary: &Arc<IndexShard>,
) -> Result<()> {
    let number = primary.shard_id().shard;
    let committed = primary.history().global_checkpoint;
    refresh::everywhere(
        &services.cluster,
        context,
        index,
        number,
        primary,
        committed,
        RefreshPolicy::Immediate,
    )
    .await
}

/// Runs a pipeline, if there is one, on documents of the index `name`. Returns each with its error,
/// or else with its new source.
///
/// # Errors
/// The pipeline is missing, or the node has no room for the work.
#[tandem_common::boxed]
pub async fn run_pipeline(
    services: &Services,
    name: String,
    pipeline: Option<String>,
    documents: Vec<CopiedDocument>,
) -> Result<Vec<(CopiedDocument, Option<Error>)>> {
    let Some(pipeline) = pipeline else {
        return Ok(documents
            .into_iter()
            .map(|document| (document, None))
            .collect());
    };
    let service = Arc::clone(&services.ingest);
    let state = services.cluster.state();
    if !state.ingest_pipelines.contains_key(&pipeline) {
        return Err(Error::ResourceNotFound {
            reason: format!("pipeline [{pipeline}] does not exist"),
        });
    }

    let work = move || {
        let mut execution = Execution::new(&service, &state);
        let mut done = Vec::with_capacity(documents.len());
        for mut document in documents {
            let error = transform(&mut execution, &state, &name, &pipeline, &mut document).err();
            done.push((document, error));
        }
        Ok(done)
    };
    services.ingest.in_turn(work).await
}

fn transform(
    execution: &mut Execution<'_>,
    state: &ClusterState,
    name: &str,
    pipeline: &str,
    copied: &mut CopiedDocument,
) -> Result<()> {
    let Some(source) = copied.source.take() else {
        return Ok(());
    };
    let metadata = Metadata {
        index: name.to_owned(),
        id: Some(copied.id.clone()),
        routing: copied.routing.clone(),
        version: Some(copied.version),
        ..Metadata::default()
    };

    let original = Document::parse_source(source.as_bytes())?;
    let mut document = Document::new(&original, &metadata, state)?;
    if execution.run(pipeline, &mut document)? == Verdict::Drop {
        return Err(Error::illegal_argument(format!(
            "pipeline [{pipeline}] drops the document; delete it instead"
        )));
    }

    let index = document.index()?;
    let changed = document.take_metadata()?;
    if index != name || changed.id != metadata.id || changed.routing != metadata.routing {
        return Err(Error::illegal_argument(format!(
            "pipeline [{pipeline}] may not change [_id], [_index] or [_routing]"
        )));
    }
    copied.source =
        Some(String::from_utf8_lossy(&document.source_for(state, name, &original)?).into_owned());
    Ok(())
}
