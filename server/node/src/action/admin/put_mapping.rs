//! `indices:admin/mapping/put`.

use super::Acknowledged;
use crate::action::resolve::{self, Purpose};
use crate::action::{IndexNames, Services};
use serde_json::Value;
use tandem_cluster::command::{PutMapping, ReplaceMapping};
use tandem_cluster::{Command, IndexMetadata, index_names};
use tandem_common::mapping::{ANALYZERS_ADDED, MappingRules};
use tandem_common::{Context, Error, IndexUuid, Result};

/// The attempt limit of `merge_and_replace`, which retries after a concurrent mapping change.
const MERGE_TRIES_MAX: usize = 50;

/// Merges `body` into the mapping of every index that the expression names.
///
/// # Errors
/// No such index, a block, or a conflict with the mapping.
#[tandem_common::boxed]
pub async fn execute(services: &Services, context: &Context, indices: IndexNames, body: Value) -> Result<Acknowledged> {
    let state = services.cluster.state();
    let found = resolve::indices(&state, &indices, Purpose::Metadata)?;
    for index in &found {
        resolve::refuse_blocked(&index.name, state.metadata_blocks(index))?;
    }
    let uuids = found.iter().map(|index| index.uuid.clone()).collect();
    submit(services, context, uuids, &body).await?;
    Ok(Acknowledged { acknowledged: true })
}

/// Replaces each alias and data stream of an expression with its write index, for `write_index_only`.
///
/// # Errors
/// No such index; an alias without a write index.
pub fn write_indices(services: &Services, indices: IndexNames) -> Result<IndexNames> {
    let state = services.cluster.state();
    let written = |name: &String| index_names::write_index(&state, name).map(|index| index.name.clone());
    Ok(IndexNames { names: indices.names.iter().map(written).collect::<Result<_>>()?, ..indices })
}

/// Adds the dynamically mapped fields of a document.
pub(crate) async fn add_fields(services: &Services, context: &Context, index: &IndexMetadata, body: &Value) -> Result<()> {
    submit(services, context, vec![index.uuid.clone()], body).await
}

async fn submit(services: &Services, context: &Context, uuids: Vec<IndexUuid>, body: &Value) -> Result<()> {
    if ["_source", "_routing"].iter().any(|key| body.get(key).is_some()) || is_beyond_commands(body) {
        return merge_and_replace(services, context, &uuids, body).await;
    }
    let body = serde_json::to_string(body).map_err(|error| Error::internal(error.to_string()))?;
    services.cluster.submit(context, Command::PutMapping(PutMapping { uuids, body })).await.map(|_| ())
}

/// Whether a body has a blank field name, or an analyzer that earlier releases lack.
fn is_beyond_commands(body: &Value) -> bool {
    let is_blank = |part: &str| !part.is_empty() && part.trim().is_empty();
    let is_added =
        |key: &str, value: &Value| key.ends_with("analyzer") && value.as_str().is_some_and(|name| ANALYZERS_ADDED.contains(&name));
    match body {
        Value::Object(fields) => {
            fields.iter().any(|(key, value)| key.split('.').any(is_blank) || is_added(key, value) || is_beyond_commands(value))
        }
        Value::Array(items) => items.iter().any(is_beyond_commands),
        _ => false,
    }
}

/// Merges a body that [`MappingRules::of_command`] would refuse, and submits the result as a replacement mapping. A replacement is applied
/// only if its version is above the current one, and a merge increments the version by one. This is therefore a compare-and-set, and nodes
/// of every release apply it the same way.
async fn merge_and_replace(services: &Services, context: &Context, uuids: &[IndexUuid], body: &Value) -> Result<()> {
    let mut state = services.cluster.state();
    for _ in 0..MERGE_TRIES_MAX {
        let mut replacements = Vec::new();
        for uuid in uuids {
            let index = state.index_by_uuid(uuid).ok_or_else(|| Error::IndexNotFound { index: uuid.to_string() })?;
            let mapping = index.mapping.merge_or_begin(body, &MappingRules::from_settings(&index.settings))?;
            if mapping.version > index.mapping.version {
                replacements.push(ReplaceMapping { uuid: uuid.clone(), mapping });
            }
        }
        if replacements.is_empty() {
            return Ok(());
        }
        for replacement in replacements {
            state = services.cluster.submit(context, Command::ReplaceMapping(replacement)).await?;
        }
    }
    Err(Error::Timeout { reason: "the mapping kept changing while it was updated".to_owned() })
}
