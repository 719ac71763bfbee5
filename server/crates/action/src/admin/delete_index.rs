//! `indices:admin/delete`.

use super::Acknowledged;
use crate::Services;
use tandem_common::settings::catalogue::DESTRUCTIVE_REQUIRES_NAME;
use tandem_common::{Context, Error, IndexUuid, Result};
use tandem_state::command::{Command, DeleteIndex};
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::{ALLOW_DELETE_BLOCK, ClusterState, DISK_BLOCK, IndexMetadata};

/// Deletes the indices that match the expression.
///
/// # Errors
/// No such index; a block; a wildcard where `action.destructive_requires_name` forbids it.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    indices: IndexNames,
) -> Result<Acknowledged> {
    let state = services.cluster.state();
    refuse_wildcards(services, &indices.names)?;
    let found = resolve::indices(&state, &indices, Purpose::Delete)?;
    found
        .iter()
        .try_for_each(|index| refuse_blocked(&state, index))?;
    let uuids: Vec<IndexUuid> = found.iter().map(|index| index.uuid.clone()).collect();
    if !uuids.is_empty() {
        services
            .cluster
            .submit(context, Command::DeleteIndex(DeleteIndex { uuids }))
            .await?;
    }
    Ok(Acknowledged { acknowledged: true })
}

/// Refuses an expression with wildcards where `action.destructive_requires_name` is set.
pub(crate) fn refuse_wildcards(services: &Services, names: &[String]) -> Result<()> {
    let wild = names.is_empty()
        || names
            .iter()
            .any(|name| name.contains('*') || name == "_all");
    if wild && DESTRUCTIVE_REQUIRES_NAME.get(&services.cluster_settings()) {
        return Err(Error::illegal_argument(
            "Wildcard expressions or all indices are not allowed",
        ));
    }
    Ok(())
}

/// Fails if a block keeps the index from being deleted.
pub fn refuse_blocked(state: &ClusterState, index: &IndexMetadata) -> Result<()> {
    let blocks = state
        .metadata_blocks(index)
        .into_iter()
        .filter(|block| ![ALLOW_DELETE_BLOCK, DISK_BLOCK].contains(&block.id))
        .collect();
    resolve::refuse_blocked(&index.name, blocks)
}
