//! `indices:admin/block/add`: blocks indices, and responds once no earlier write can still change
//! them.
//!
//! The coordinating node checks the blocks, possibly long before the write reaches the primary. So
//! the primary checks again while it holds a permit, and adding a block waits until all permits are
//! released.

use crate::Services;
use crate::admin::delete_index;
use crate::ask::ask;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{
    BLOCKS_METADATA, BLOCKS_READ, BLOCKS_READ_ONLY, BLOCKS_WRITE,
};
use tandem_common::{Context, Error, IndexUuid, Result, Settings};
use tandem_indices::ShardKey;
use tandem_shard::IndexShard;
use tandem_state::command::{Command, UpdateIndexSettings};
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::{ClusterState, IndexMetadata, IndexState};
use tokio::sync::OwnedRwLockReadGuard;

/// Adds the block `write`, `read`, `read_only` or `metadata`. Returns the indices that did not have
/// it, each with the outcome of waiting for its writes.
///
/// # Errors
/// No such block or index; another block forbids the change.
#[tandem_common::boxed]
pub async fn add(
    services: &Services,
    context: &Context,
    indices: IndexNames,
    block: &str,
) -> Result<Vec<(String, Result<()>)>> {
    let setting = match block {
        "write" => &BLOCKS_WRITE,
        "read" => &BLOCKS_READ,
        "read_only" => &BLOCKS_READ_ONLY,
        "metadata" => &BLOCKS_METADATA,
        "read_only_allow_delete" => {
            return Err(Error::invalid_request(
                "read_only_allow_delete block is for internal use only",
            ));
        }
        _ => {
            return Err(Error::illegal_argument(format!(
                "No block found with name {block}"
            )));
        }
    };
    delete_index::refuse_wildcards(services, &indices.names)?;
    let state = services.cluster.state();
    resolve::refuse_read_only(&state)?;
    let mut found = resolve::indices(&state, &indices, Purpose::WithoutStreams)?;
    // As with settings updates, a block on metadata changes does not prevent adding another such
    // block.
    if matches!(block, "write" | "read") {
        found.iter().try_for_each(|index| {
            resolve::refuse_blocked(&index.name, state.metadata_blocks(index))
        })?;
    }
    found.retain(|index| !setting.get(&index.settings));
    if found.is_empty() {
        return Ok(Vec::new());
    }
    let mut changes = Settings::new();
    changes.set(setting.key, "true");
    let update = UpdateIndexSettings {
        uuids: found.iter().map(|index| index.uuid.clone()).collect(),
        changes,
        preserve_existing: false,
        release: None,
    };
    let state = services
        .cluster
        .submit(context, Command::UpdateIndexSettings(update))
        .await?;
    let mut outcomes = Vec::new();
    for index in &found {
        let stops_writes =
            matches!(block, "write" | "read_only") && index.state == IndexState::Open;
        outcomes.push((
            index.name.clone(),
            if stops_writes {
                drain(services, context, &state, index).await
            } else {
                Ok(())
            },
        ));
    }
    Ok(outcomes)
}

/// Waits until every primary of the index has applied `state` and finished the writes that it
/// admitted earlier. A primary that starts later has already applied that state.
pub async fn drain(
    services: &Services,
    context: &Context,
    state: &ClusterState,
    index: &IndexMetadata,
) -> Result<()> {
    let mut asked = Vec::new();
    for shard in 0..index.number_of_shards() {
        if let Some(node) = state
            .primary(&index.uuid, shard)
            .filter(|copy| copy.is_started())
            .and_then(|copy| copy.node.as_ref())
        {
            let request = DrainWrites {
                uuid: index.uuid.clone(),
                shard,
                version: state.version,
            };
            asked.push(ask(services, context, node, request, context.remaining()));
        }
    }
    tandem_common::join_all(asked).await.into_iter().collect()
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Waits until the node has applied a version of the cluster state, and then for the writes in
    /// flight on one primary.
    DrainWrites { uuid: IndexUuid, shard: u32, version: u64 } -> (), "Stream/DrainWrites" => "Stream/Done" {
        drain_here(services, context, &(uuid, shard), version).await
    }
}

async fn drain_here(
    services: &Services,
    context: &Context,
    key: &ShardKey,
    version: u64,
) -> Result<()> {
    let timed_out = || Error::Timeout {
        reason: format!(
            "[{}][{}] timed out while waiting for the writes in flight",
            key.0, key.1
        ),
    };
    if !services
        .cluster
        .wait_until(context, |state| state.version >= version)
        .await
    {
        return Err(timed_out());
    }
    // A copy that is not active has admitted nothing.
    let Some((shard, ..)) = services.indices.active(key) else {
        return Ok(());
    };
    clock::timeout(context.remaining(), shard.drain_writes())
        .await
        .ok_or_else(timed_out)
}

/// Admits a write request on its primary, which holds the permit until it has the outcome.
///
/// # Errors
/// A write block was added to the index after the request was routed, or the index is being handed
/// over or was altered.
pub(crate) async fn admit_write(
    cluster: &ClusterService,
    context: &Context,
    shard: &IndexShard,
) -> Result<OwnedRwLockReadGuard<()>> {
    let uuid = &shard.shard_id().index_uuid;
    let (permit, state) = loop {
        let permit = shard.write_permit().await;
        let state = cluster.state();
        if !state.is_switching(uuid) {
            break (permit, state);
        }
        // The switch of an online reindex waits for the permits.
        drop(permit);
        let released = cluster
            .wait_for(context, |state| (!state.is_switching(uuid)).then_some(()))
            .await;
        released.ok_or_else(|| Error::NothingWritten {
            reason: format!("{} is being switched to its new index", shard.shard_id()),
        })?;
    };
    state.refuse_altered(uuid)?;
    let index = state
        .index_by_uuid(uuid)
        .ok_or_else(|| Error::IndexNotFound {
            index: shard.shard_id().index.clone(),
        })?;
    // An index that has just become a follower is no longer fenced, and this copy may not have
    // changed its role yet.
    if BLOCKS_WRITE.get(&index.settings)
        || BLOCKS_READ_ONLY.get(&index.settings)
        || !state.is_leader_index(index)
    {
        resolve::refuse_blocked(&index.name, state.write_blocks(index))?;
    }
    state.refuse_fenced(&index.name)?;
    Ok(permit)
}
