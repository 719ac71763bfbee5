//! `indices:admin/mapping/put`.

use super::Acknowledged;
use crate::Services;
use crate::memory::require_room_for_metadata;
use serde_json::Value;
use std::sync::Arc;
use tandem_analysis::AnalyzerRegistry;
use tandem_cluster::ClusterService;
use tandem_common::blocking::{self, Lane};
use tandem_common::settings::analysis::PLUGIN_ANALYZERS;
use tandem_common::{Context, Error, IndexUuid, Result, ShardId, json};
use tandem_index::schema::ShardSchema;
use tandem_mapping::field_types::COLLATION_TYPE;
use tandem_mapping::{
    ANALYZERS_ADDED, Mapping, MappingRules, is_loosely_written, level_12_feature,
};
use tandem_shard::IndexShard;
use tandem_state::alter::final_name;
use tandem_state::command::{Command, PutMapping, ReplaceMapping};
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::{ClusterState, IndexMetadata, index_names};

/// The attempt limit of `merge_and_replace`, which retries after a concurrent mapping change.
const MERGE_TRIES_MAX: usize = 50;

/// Merges `body` into the mapping of every index that the expression names.
///
/// # Errors
/// No such index, a block, or a conflict with the mapping.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    indices: IndexNames,
    body: Value,
) -> Result<Acknowledged> {
    let state = services.cluster.state();
    let found = resolve::indices(&state, &indices, Purpose::Metadata)?;
    for index in &found {
        resolve::refuse_blocked(&index.name, state.metadata_blocks(index))?;
    }
    for index in &found {
        if let Some((analyzers, merged)) = check_analysis(services, context, index, &body).await? {
            analyzers.check_updateable_in(
                merged
                    .leaves()
                    .iter()
                    .filter(|leaf| leaf.since_version > index.mapping.version),
            )?;
        }
    }
    let uuids = found.iter().map(|index| index.uuid.clone()).collect();
    submit(&services.cluster, context, uuids, &body).await?;
    Ok(Acknowledged { acknowledged: true })
}

/// Replaces each alias and data stream of an expression with its write index, for
/// `write_index_only`.
///
/// # Errors
/// No such index; an alias without a write index.
pub fn write_indices(cluster: &ClusterService, indices: IndexNames) -> Result<IndexNames> {
    let state = cluster.state();
    let written =
        |name: &String| index_names::write_index(&state, name).map(|index| index.name.clone());
    Ok(IndexNames {
        names: indices.names.iter().map(written).collect::<Result<_>>()?,
        ..indices
    })
}

/// Gives a shard the mapping of `state`. A mapping is acknowledged once it is in the cluster state,
/// which may be before the shard has it.
pub(crate) fn apply_to_shard(state: &ClusterState, shard: &IndexShard) {
    if let Some(mapping) = applicable_mapping(state, shard.shard_id())
        .filter(|mapping| mapping.version > shard.mapping().version)
    {
        shard.set_mapping(Arc::clone(mapping));
    }
}

/// Returns the mapping of a shard's index, unless that is a follower: it may have to be reopened
/// first, for the analyzers that came with the mapping.
fn applicable_mapping<'a>(state: &'a ClusterState, shard: &ShardId) -> Option<&'a Arc<Mapping>> {
    let index = state.index_by_uuid(&shard.index_uuid)?;
    (final_name(&index.name) == shard.index && state.is_leader_index(index))
        .then_some(&index.mapping)
}

/// Adds the dynamically mapped fields of a document.
pub async fn add_fields(
    services: &Services,
    context: &Context,
    index: &IndexMetadata,
    body: &Value,
) -> Result<()> {
    require_room_for_metadata(&json::to_bytes(body)?)?;
    if is_beyond_commands(body) {
        check_analysis(services, context, index, body).await?;
    }
    submit(&services.cluster, context, vec![index.uuid.clone()], body).await
}

/// Checks that the copies of an index could go on with the analyzers and collations of a body.
/// Returns the analyzers and the merged mapping; `None` if the body names none, or has another
/// fault, which the merge reports.
#[tandem_common::boxed]
async fn check_analysis(
    services: &Services,
    context: &Context,
    index: &IndexMetadata,
    body: &Value,
) -> Result<Option<(Arc<AnalyzerRegistry>, Mapping)>> {
    if !has_entry(body, &|key, value| {
        key.ends_with("analyzer") || value == COLLATION_TYPE
    }) {
        return Ok(None);
    }
    let Ok(merged) = index
        .mapping
        .merge_or_begin(body, &MappingRules::from_settings(&index.settings))
    else {
        return Ok(None);
    };
    super::dictionaries::check(
        services,
        context,
        &index.settings,
        body,
        index.mapping.token_rule(),
    )
    .await?;
    let analyzers = services.indices.analyzers_of(index)?;
    analyzers.check_mapping(&merged)?;
    Ok(Some((analyzers, merged)))
}

/// Tries the merged mappings as a shard would use them. Whether they merge at all is for the
/// command to say.
async fn try_mappings(state: &ClusterState, uuids: &[IndexUuid], body: &Value) -> Result<()> {
    let indices: Vec<Arc<IndexMetadata>> = uuids
        .iter()
        .filter_map(|uuid| state.index_by_uuid(uuid))
        .cloned()
        .collect();
    let body = body.clone();
    let try_one = move |index: &Arc<IndexMetadata>| {
        let merged = index
            .mapping
            .merge_or_begin(&body, &MappingRules::from_settings(&index.settings));
        merged.map_or(Ok(()), |merged| ShardSchema::check(&merged, &index.mapping))
    };
    blocking::run_stoppable(Lane::Short, move || indices.iter().try_for_each(try_one)).await
}

async fn submit(
    cluster: &ClusterService,
    context: &Context,
    uuids: Vec<IndexUuid>,
    body: &Value,
) -> Result<()> {
    try_mappings(&cluster.state(), &uuids, body).await?;
    if ["_source", "_routing"]
        .iter()
        .any(|key| body.get(key).is_some())
        || is_beyond_commands(body)
    {
        return merge_and_replace(cluster, context, &uuids, body).await;
    }
    let body = serde_json::to_string(body).map_err(|error| Error::internal(error.to_string()))?;
    cluster
        .submit(context, Command::PutMapping(PutMapping { uuids, body }))
        .await
        .map(|_| ())
}

/// Whether a body has a field name that is blank or ends in a dot, or an analyzer, field type or
/// spelling that earlier releases lack.
fn is_beyond_commands(body: &Value) -> bool {
    let is_blank = |part: &str| !part.is_empty() && part.trim().is_empty();
    let is_added = |name: &str| ANALYZERS_ADDED.contains(&name) || PLUGIN_ANALYZERS.contains(&name);
    if level_12_feature(body).is_some() {
        return true;
    }
    has_entry(body, &|key, value| {
        key.ends_with('.')
            || key.split('.').any(is_blank)
            || value == COLLATION_TYPE
            || is_loosely_written(key, value)
            || (key.ends_with("analyzer") && value.as_str().is_some_and(is_added))
    })
}

fn has_entry(body: &Value, is_wanted: &dyn Fn(&str, &Value) -> bool) -> bool {
    match body {
        Value::Object(fields) => fields
            .iter()
            .any(|(key, value)| is_wanted(key, value) || has_entry(value, is_wanted)),
        Value::Array(items) => items.iter().any(|item| has_entry(item, is_wanted)),
        _ => false,
    }
}

/// Merges a body that [`MappingRules::of_command`] would refuse, and submits the result as a
/// replacement mapping. A replacement is applied only if its version is above the current one, and
/// a merge increments the version by one. This is therefore a compare-and-set, and nodes of every
/// release apply it the same way.
///
/// # Errors
/// No such index, or a conflict with its mapping.
pub async fn merge_and_replace(
    cluster: &ClusterService,
    context: &Context,
    uuids: &[IndexUuid],
    body: &Value,
) -> Result<()> {
    let mut state = cluster.state();
    for _ in 0..MERGE_TRIES_MAX {
        let mut replacements = Vec::new();
        for uuid in uuids {
            let index = state
                .index_by_uuid(uuid)
                .ok_or_else(|| Error::IndexNotFound {
                    index: uuid.to_string(),
                })?;
            let mapping = index
                .mapping
                .merge_or_begin(body, &MappingRules::from_settings(&index.settings))?;
            if mapping.version > index.mapping.version {
                replacements.push(ReplaceMapping {
                    uuid: uuid.clone(),
                    mapping,
                    leader_position: None,
                });
            }
        }
        if replacements.is_empty() {
            return Ok(());
        }
        for replacement in replacements {
            state = cluster
                .submit(context, Command::ReplaceMapping(replacement))
                .await?;
        }
    }
    Err(Error::Timeout {
        reason: "the mapping kept changing while it was updated".to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn an_index_with_the_name_of_a_deleted_follower_gets_its_mapping_at_once() {
        let index = json!({
            "name": "logs", "uuid": "own", "creation_date": 0, "state": "Open", "settings": {}, "settings_version": 1,
            "mapping": Mapping::default(), "aliases": {}, "aliases_version": 1, "origin": "Empty", "shards": [],
        });
        let index: Arc<IndexMetadata> = serde_json::from_value(index).unwrap();
        for (follower_uuid, is_applicable) in [("own", false), ("deleted", true)] {
            let entry = json!({
                "epoch": 1, "state": "Failed", "reason": "", "leader_alias": "east", "leader_index": "logs", "leader_uuid": "leader",
                "follower_uuid": follower_uuid, "overrides": {},
            });
            let mut state = ClusterState::default();
            state.indices.insert(index.name.clone(), Arc::clone(&index));
            state
                .replications
                .insert(index.name.clone(), serde_json::from_value(entry).unwrap());
            assert_eq!(
                applicable_mapping(&state, &index.shard_id(0)).is_some(),
                is_applicable,
                "{follower_uuid}"
            );
        }
    }
}
