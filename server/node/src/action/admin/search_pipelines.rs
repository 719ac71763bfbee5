//! `cluster:admin/search/pipeline/*`: search pipelines. Only phase results processors are supported, which fuse the scores of `hybrid`.

use super::Acknowledged;
use super::publish::publish;
use crate::action::Services;
use serde_json::{Map, Value};
use std::sync::Arc;
use tandem_cluster::command::{DeleteSearchPipelines, PutSearchPipeline};
use tandem_cluster::{ClusterState, Command, IndexMetadata};
use tandem_common::settings::catalogue::DEFAULT_SEARCH_PIPELINE;
use tandem_common::{Context, Error, Result, pattern};
use tandem_engine::search::Fusion;

/// The id that means no pipeline.
const NONE: &str = "_none";
const PHASE_RESULTS: &str = "phase_results_processors";

/// Stores a pipeline.
///
/// # Errors
/// An invalid definition, an unsupported processor, or a read-only cluster.
#[tandem_common::boxed]
pub async fn put(services: &Services, context: &Context, id: String, definition: Value) -> Result<Acknowledged> {
    parse(&id, &definition)?;
    publish(services, context, Command::PutSearchPipeline(PutSearchPipeline { id, definition })).await
}

/// Deletes the pipelines that match an id or pattern.
///
/// # Errors
/// No such pipeline, or a read-only cluster.
#[tandem_common::boxed]
pub async fn delete(services: &Services, context: &Context, pattern: String) -> Result<Acknowledged> {
    publish(services, context, Command::DeleteSearchPipelines(DeleteSearchPipelines { pattern })).await
}

/// Returns the definitions of the pipelines that match any pattern; all of them if there is none.
pub fn get(state: &ClusterState, patterns: &[String]) -> Map<String, Value> {
    let is_wanted = |id: &str| patterns.is_empty() || patterns.iter().any(|wanted| pattern::matches(wanted, id));
    state.search_pipelines.iter().filter(|(id, _)| is_wanted(id)).map(|(id, definition)| (id.clone(), Value::clone(definition))).collect()
}

/// Returns the fusion of a search's pipeline. The parameter overrides an id in the body, which overrides the default of the indices.
///
/// # Errors
/// An unknown id, an invalid inline pipeline, or both an id and an inline pipeline.
pub fn resolve(
    state: &ClusterState,
    parameter: Option<&str>,
    in_body: Option<&Value>,
    indices: &[Arc<IndexMetadata>],
) -> Result<Option<Fusion>> {
    let id = match (parameter, in_body) {
        (Some(_), Some(Value::Object(_))) => {
            let reason = "Both named and inline search pipeline were specified. Please only specify one or the other.";
            return Err(Error::illegal_argument(reason));
        }
        (Some(id), _) => id,
        (None, Some(Value::String(id))) => id,
        (None, Some(inline)) => return parse("_ad_hoc_pipeline", inline),
        (None, None) => default_of(indices),
    };
    if id == NONE {
        return Ok(None);
    }
    parse(id, state.search_pipelines.get(id).ok_or_else(|| Error::illegal_argument(format!("Pipeline {id} is not defined")))?)
}

/// A default applies only if the indices that have one agree.
fn default_of(indices: &[Arc<IndexMetadata>]) -> &str {
    let mut defaults = indices.iter().filter_map(|index| DEFAULT_SEARCH_PIPELINE.explicit_text(&index.settings));
    let first = defaults.next().unwrap_or(NONE);
    if defaults.all(|other| other == first) { first } else { NONE }
}

fn parse(id: &str, definition: &Value) -> Result<Option<Fusion>> {
    let fields = definition.as_object().ok_or_else(|| Error::parse(format!("pipeline [{id}] must be an object")))?;
    let mut fusion = None;
    for (key, value) in fields.iter().filter(|(_, value)| !value.is_null()) {
        match key.as_str() {
            "description" if value.is_string() => {}
            "description" => return Err(Error::parse("[description] property isn't a string")),
            "version" => {
                let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
                text.parse::<i32>().map_err(|_| Error::parse(format!("[version] property cannot be converted to an int [{text}]")))?;
            }
            "request_processors" | "response_processors" | PHASE_RESULTS => match value.as_array().map(Vec::as_slice) {
                None => return Err(Error::parse(format!("[{key}] property isn't a list"))),
                Some([]) => {}
                Some(_) if key == PHASE_RESULTS => fusion = Some(Fusion::parse(value)?),
                Some([processor, ..]) => return Err(unsupported(key, processor)),
            },
            _ => {
                return Err(Error::parse(format!("pipeline [{id}] doesn't support one or more provided configuration parameters [{key}]")));
            }
        }
    }
    Ok(fusion)
}

fn unsupported(list: &str, processor: &Value) -> Error {
    let name = processor.as_object().and_then(|fields| fields.keys().next()).map_or("", String::as_str);
    Error::illegal_argument(format!("processor [{name}] in [{list}] is not supported; a search pipeline can only have [{PHASE_RESULTS}]"))
}
