//! `cluster:admin/search/pipeline/*`: stores search pipelines, and applies them to searches.

use super::Acknowledged;
use super::publish::publish;
use crate::Services;
use crate::read::search::{SearchRequest, SearchResponse};
use serde_json::{Map, Value};
use std::sync::Arc;
use tandem_common::settings::catalogue::DEFAULT_SEARCH_PIPELINE;
use tandem_common::{Context, Error, Result, pattern};
use tandem_ingest::search::{SearchPipeline, SearchRun};
use tandem_state::command::{Command, DeleteSearchPipelines, PutSearchPipeline};
use tandem_state::resolve::{self, Purpose};
use tandem_state::{ClusterState, IndexMetadata};

/// The id that means no pipeline.
pub(crate) const NONE: &str = "_none";

/// Stores a pipeline.
///
/// # Errors
/// An invalid definition, or a read-only cluster.
#[tandem_common::boxed]
pub async fn put(
    services: &Services,
    context: &Context,
    id: String,
    definition: Value,
) -> Result<Acknowledged> {
    let state = services.cluster.state();
    SearchPipeline::compile(&id, &definition, Some(&*state.scripts))?;
    publish(
        services,
        context,
        Command::PutSearchPipeline(PutSearchPipeline { id, definition }),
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
        Command::DeleteSearchPipelines(DeleteSearchPipelines { pattern }),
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
        .search_pipelines
        .iter()
        .filter(|(id, _)| is_wanted(id))
        .map(|(id, definition)| (id.clone(), Value::clone(definition)))
        .collect()
}

/// Runs the request processors of a search's pipeline, and returns what [`finish`] needs. The
/// parameter overrides an id in the body, which overrides the default of the indices.
///
/// # Errors
/// An unknown id, an invalid inline pipeline, both an id and an inline pipeline, or a processor
/// that fails.
#[tandem_common::boxed]
pub async fn begin(services: &Services, request: &mut SearchRequest) -> Result<Option<SearchRun>> {
    let Some(mut run) = choose(services, request)? else {
        return Ok(None);
    };
    if !run.has_processors() {
        return run.change_request(&mut request.source).map(|()| None);
    }
    let mut source = std::mem::take(&mut request.source);
    let (run, source) = services
        .ingest
        .in_turn(move || run.change_request(&mut source).map(|()| (run, source)))
        .await?;
    request.source = source;
    request.validate()?;
    Ok(Some(run))
}

/// Runs the response processors.
///
/// # Errors
/// A processor fails.
#[tandem_common::boxed]
pub async fn finish(run: Option<SearchRun>, response: SearchResponse) -> Result<SearchResponse> {
    let Some(run) = run else { return Ok(response) };
    let mut response = response;
    let reranks = run.reranks();
    let service = run.service();
    let mut hits = std::mem::take(&mut response.hits);
    let (processor_results, hits) = service
        .in_turn(move || run.change_hits(&mut hits).map(|results| (results, hits)))
        .await?;
    if reranks {
        response.max_score = hits
            .iter()
            .filter_map(|(_, hit)| hit.score)
            .reduce(f32::max);
    }
    Ok(SearchResponse {
        hits,
        processor_results,
        ..response
    })
}

fn choose(services: &Services, request: &SearchRequest) -> Result<Option<SearchRun>> {
    let state = services.cluster.state();
    let indices;
    let id = match (request.pipeline.as_deref(), &request.source.search_pipeline) {
        (Some(_), Some(Value::Object(_))) => {
            let reason = "Both named and inline search pipeline were specified. Please only specify one or the other.";
            return Err(Error::illegal_argument(reason));
        }
        (Some(id), _) => id,
        (None, Some(Value::String(id))) => id.as_str(),
        (None, Some(inline)) => {
            return SearchRun::inline(&services.ingest, &state, inline).map(Some);
        }
        (None, None) if state.search_pipelines.is_empty() || request.source.pit.is_some() => NONE,
        (None, None) => {
            // Only local indices that are searched by name contribute a default. The search itself
            // reports a missing one.
            indices = resolve::indices(&state, &request.indices, Purpose::Open).unwrap_or_default();
            default_of(&indices)
        }
    };
    if id == NONE {
        Ok(None)
    } else {
        SearchRun::stored(&services.ingest, &state, id).map(Some)
    }
}

/// A default applies only if the indices that have one agree.
fn default_of(indices: &[Arc<IndexMetadata>]) -> &str {
    let mut defaults = indices
        .iter()
        .filter_map(|index| DEFAULT_SEARCH_PIPELINE.explicit_text(&index.settings));
    let first = defaults.next().unwrap_or(NONE);
    if defaults.all(|other| other == first) {
        first
    } else {
        NONE
    }
}
