//! `indices:admin/data_stream/{create,get,delete}`.

use crate::Services;
use crate::admin::create_index::{self, NewIndex};
use crate::admin::token_rule;
use crate::admin::{Acknowledged, delete_index, vector_format};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::settings::catalogue::INDEX_HIDDEN;
use tandem_common::{Context, Error, Result, pattern};
use tandem_mapping::timestamp_layers;
use tandem_security::access;
use tandem_state::command::streams::StreamCommand;
use tandem_state::command::{Command, CreateIndex};
use tandem_state::streams::{DataStream, backing_index_name};
use tandem_state::{ClusterState, index_names, resolve};

const CREATE: &str = "indices:admin/data_stream/create";
const GET: &str = "indices:admin/data_stream/get";
const DELETE: &str = "indices:admin/data_stream/delete";

/// Data streams by name.
pub type Streams = BTreeMap<String, Arc<DataStream>>;

/// Creates a data stream from its template, and waits until its first backing index takes writes.
///
/// # Errors
/// A bad name, or one that is in use; no template for data streams applies.
#[tandem_common::boxed]
pub async fn create(services: &Services, context: &Context, name: &str) -> Result<Acknowledged> {
    access::require_index(&services.access, context, &[CREATE], name)?;
    create_permitted(services, context, name).await
}

/// As [`create`], for a caller that has checked the permission.
pub(super) async fn create_permitted(
    services: &Services,
    context: &Context,
    name: &str,
) -> Result<Acknowledged> {
    validate_name(name)?;
    let state = services.cluster.state();
    resolve::refuse_read_only(&state)?;
    let mut index = backing_index(
        &state,
        name,
        1,
        &state
            .templates
            .for_stream(state.name_for_templates(name))?
            .1
            .timestamp_field,
    )?;
    vector_format::choose(&mut index);
    token_rule::fit_followers(services, context, &mut index).await;
    let uuid = index.uuid.clone();
    let command = StreamCommand::Create {
        name: name.to_owned(),
        index: Box::new(index),
    };
    services
        .cluster
        .submit(context, Command::Stream(Box::new(command)))
        .await?;
    Ok(Acknowledged {
        acknowledged: create_index::wait_for_copies(services, context, &uuid, 1).await,
    })
}

fn validate_name(name: &str) -> Result<()> {
    let detail = match index_names::validate(name) {
        Err(Error::InvalidIndexName { detail, .. }) => detail,
        Ok(()) if name.starts_with('.') => "must not start with '.'".to_owned(),
        other => return other,
    };
    Err(Error::illegal_argument(format!(
        "data_stream [{name}] {detail}"
    )))
}

/// Builds a backing index from the stream's template.
pub(crate) fn backing_index(
    state: &ClusterState,
    stream: &str,
    generation: u64,
    timestamp_field: &str,
) -> Result<CreateIndex> {
    let name = backing_index_name(stream, generation);
    index_names::validate(&name)?;
    let (template, _) = state
        .templates
        .for_stream(state.name_for_templates(stream))?;
    let mut layers = state.confine_aliases(&name, state.templates.layers_of(template));
    let (below, above) = timestamp_layers(timestamp_field);
    layers.mappings.insert(0, below);
    layers.mappings.push(above);
    layers.settings.set(INDEX_HIDDEN.key, "true");
    let mut command = NewIndex {
        name: &name,
        provided_name: &name,
        body: &Value::Null,
    }
    .on_layers(layers)?;
    state.filter_synonyms_of(&mut command);
    Ok(command)
}

/// Returns the data streams that match the names and patterns, or all if none are given.
///
/// # Errors
/// `index_not_found_exception` for a name that no stream has.
pub fn get(
    services: &Services,
    context: &Context,
    state: &ClusterState,
    names: &[String],
) -> Result<Streams> {
    readable(services, context, state, names, GET)
}

/// Patterns match only the streams on which the user may perform `action`.
pub(super) fn readable(
    services: &Services,
    context: &Context,
    state: &ClusterState,
    names: &[String],
    action: &str,
) -> Result<Streams> {
    for name in names
        .iter()
        .filter(|name| !is_pattern(name) && !name.starts_with('-'))
    {
        access::require_index(&services.access, context, &[action], name)?;
        if !state.data_streams.contains_key(name) {
            return Err(Error::IndexNotFound {
                index: name.clone(),
            });
        }
    }
    let mut found = matching(state, names);
    found.retain(|name, _| access::allows_index(&services.access, context, &[action], name));
    Ok(found)
}

fn is_pattern(name: &str) -> bool {
    name.contains('*') || name == "_all"
}

/// Returns the streams that match an expression, which may contain exclusions.
pub(crate) fn matching(state: &ClusterState, names: &[String]) -> Streams {
    let is_meant = |stream: &str| {
        names.iter().fold(names.is_empty(), |meant, name| {
            match name.strip_prefix('-') {
                Some(excluded) => meant && !pattern::matches(excluded, stream),
                None => meant || name == "_all" || pattern::matches(name, stream),
            }
        })
    };
    let is_in_reach = |stream: &str| {
        state.drill_over(stream).is_none_or(|drill| {
            names
                .iter()
                .any(|name| name.starts_with(&drill.terms.prefix))
        })
    };
    state
        .data_streams
        .iter()
        .filter(|(name, _)| is_meant(name) && is_in_reach(name))
        .map(|(name, stream)| (name.clone(), Arc::clone(stream)))
        .collect()
}

/// Deletes data streams with their backing indices. As in OpenSearch, an unknown name is not an
/// error.
///
/// # Errors
/// A block on a backing index; a wildcard where `action.destructive_requires_name` forbids it.
#[tandem_common::boxed]
pub async fn delete(
    services: &Services,
    context: &Context,
    names: &[String],
) -> Result<Acknowledged> {
    if names.is_empty() {
        return Err(Error::invalid_request("no data stream(s) specified"));
    }
    delete_index::refuse_wildcards(services, names)?;
    let state = services.cluster.state();
    let found = matching(&state, names);
    for name in names
        .iter()
        .filter(|name| !is_pattern(name) && !name.starts_with('-'))
        .chain(found.keys())
    {
        access::require_index(&services.access, context, &[DELETE], name)?;
    }
    for index in found
        .values()
        .flat_map(|stream| state.backing_indices(stream))
    {
        delete_index::refuse_blocked(&state, index)?;
    }
    if !found.is_empty() {
        let command = StreamCommand::Delete {
            names: found.into_keys().collect(),
        };
        services
            .cluster
            .submit(context, Command::Stream(Box::new(command)))
            .await?;
    }
    Ok(Acknowledged { acknowledged: true })
}
