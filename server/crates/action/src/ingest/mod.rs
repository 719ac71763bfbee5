//! `cluster:admin/ingest/pipeline/*`: stores, returns, deletes and simulates ingest pipelines.

use super::Services;
use super::admin::Acknowledged;
use super::admin::publish::publish;
use serde_json::{Map, Value};
use std::sync::Arc;
use tandem_common::settings::catalogue::MAX_INGEST_PROCESSORS;
use tandem_common::{Context, Error, Result, pattern};
use tandem_ingest::simulate::{self, SimulateRequest, Simulated};
use tandem_ingest::{validate, warnings};
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::ingest::IngestCommand;

/// OpenSearch's limit on the length of a pipeline's id.
const ID_BYTES_MAX: usize = 512;

/// Stores a pipeline.
///
/// # Errors
/// An invalid id or definition, or a read-only cluster.
#[tandem_common::boxed]
pub async fn put(
    services: &Services,
    context: &Context,
    id: String,
    definition: Value,
) -> Result<Acknowledged> {
    if id.len() > ID_BYTES_MAX {
        let reason = format!(
            "Pipeline id [{id}] exceeds maximum length of {ID_BYTES_MAX} UTF-8 bytes (actual: {} bytes)",
            id.len()
        );
        return Err(Error::illegal_argument(reason));
    }
    let state = services.cluster.state();
    let processors_max = MAX_INGEST_PROCESSORS.get(&services.cluster_settings());
    let shown = context.warnings.clone();
    let checked = move || {
        validate(&id, &definition, &state.scripts, processors_max)?;
        shown.extend(warnings(&definition));
        Ok(IngestCommand::Put { id, definition })
    };
    publish(
        services,
        context,
        Command::Ingest(Box::new(services.ingest.in_turn(checked).await?)),
    )
    .await
}

/// Deletes the pipelines that match an id or pattern.
///
/// # Errors
/// No such pipeline, or a read-only cluster.
#[tandem_common::boxed]
pub async fn delete(
    services: &Services,
    context: &Context,
    pattern: String,
) -> Result<Acknowledged> {
    get(&services.cluster.state(), std::slice::from_ref(&pattern))
        .keys()
        .for_each(|id| context.audit.add_subject("id", id));
    let deleted = publish(
        services,
        context,
        Command::Ingest(Box::new(IngestCommand::Delete { pattern })),
    )
    .await?;
    services.ingest.forget_deleted(&services.cluster.state());
    Ok(deleted)
}

/// Returns the definitions of the pipelines that match any pattern; all of them if there is none.
pub fn get(state: &ClusterState, patterns: &[String]) -> Map<String, Value> {
    let is_wanted = |id: &str| {
        patterns.is_empty() || patterns.iter().any(|wanted| pattern::matches(wanted, id))
    };
    state
        .ingest_pipelines
        .iter()
        .filter(|(id, _)| is_wanted(id))
        .map(|(id, definition)| (id.clone(), Value::clone(definition)))
        .collect()
}

/// Runs the stored pipeline `id`, or that of the body, on the documents of the body.
///
/// # Errors
/// The request or the pipeline is invalid.
#[tandem_common::boxed]
pub async fn simulate(
    services: &Services,
    id: Option<String>,
    body: Value,
    verbose: bool,
) -> Result<Vec<Simulated>> {
    let request = SimulateRequest {
        id,
        body,
        verbose,
        processors_max: MAX_INGEST_PROCESSORS.get(&services.cluster_settings()),
    };
    let service = Arc::clone(&services.ingest);
    let state = services.cluster.state();
    services
        .ingest
        .in_turn(move || simulate::run(&service, &state, &request))
        .await
}
