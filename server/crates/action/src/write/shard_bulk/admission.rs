//! What a shard bulk waits for, or is refused for, before anything is sequenced.

use super::ShardBulk;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{MIN_IN_SYNC_COPIES, WAIT_FOR_ACTIVE_SHARDS};
use tandem_common::{Context, Error, Result, units};
use tandem_shard::IndexShard;
use tandem_state::{ClusterState, IndexMetadata, IndexOrigin, IndexState, resolve};

/// Holds a write until all shards of its index are restored from the archive. If one of them fails
/// for good, the index has to be deleted, and an acknowledged write would go with it. The same
/// holds for a snapshot over a closed index, which comes back after a failure.
pub(super) async fn wait_until_restored(
    cluster: &ClusterService,
    context: &Context,
    bulk: &ShardBulk,
) -> Result<()> {
    if !matches!(bulk.index.origin, IndexOrigin::Snapshot(_)) {
        return Ok(());
    }

    let uuid = &bulk.index.uuid;
    let is_open_afterwards = |state: &ClusterState| {
        if state.still_awaits_archive(&bulk.index) || state.snapshots.replaced.contains_key(uuid) {
            return None;
        }
        Some(
            state
                .index_by_uuid(uuid)
                .is_none_or(|index| index.state == IndexState::Open),
        )
    };
    match cluster.wait_for(context, is_open_afterwards).await {
        Some(true) => Ok(()),
        _ => Err(Error::UnavailableShards {
            reason: format!(
                "[{}][{}] primary shard is not active: the index is not restored yet",
                bulk.index.name, bulk.shard
            ),
        }),
    }
}

/// Fails if there are fewer in-sync copies than `index.write.min_in_sync_copies`. Checked before
/// sequencing and again before acknowledging, because a copy may be lost in between.
pub(super) fn require_in_sync_copies(
    shard: &IndexShard,
    index: &IndexMetadata,
    number: u32,
) -> Result<()> {
    let wanted = MIN_IN_SYNC_COPIES.get(&index.settings);
    let in_sync = 1 + shard.copies_in_sync().len();
    if in_sync >= wanted {
        return Ok(());
    }

    let index = &index.name;
    Err(Error::UnavailableShards {
        reason: format!(
            "[{index}][{number}] Not enough copies in sync to meet index.write.min_in_sync_copies [{wanted}] (have {in_sync})"
        ),
    })
}

/// Waits until as many copies have started as `wait_for_active_shards` asks for.
pub(super) async fn wait_for_active_copies(
    cluster: &ClusterService,
    context: &Context,
    bulk: &ShardBulk,
    wait_for: Option<&str>,
) -> Result<()> {
    let configured = WAIT_FOR_ACTIVE_SHARDS.text(&bulk.index.settings);
    let wanted = match wait_for.unwrap_or(configured) {
        "all" => 1 + bulk.index.number_of_replicas(),
        number => number.parse().map_err(|_| Error::NumberFormat {
            input: number.to_owned(),
        })?,
    };
    // The caller always waits for the primary.
    if wanted <= 1 {
        return Ok(());
    }

    let count_started = |state: &ClusterState| {
        state
            .copies(&bulk.index.uuid, bulk.shard)
            .iter()
            .filter(|copy| copy.is_started())
            .count()
    };
    let waiting = Context {
        deadline: context.deadline.min(clock::now() + context.timeout),
        ..context.clone()
    };
    // As in OpenSearch, a write that waits is refused by a block that is added meanwhile.
    let end_of_wait = |state: &ClusterState| {
        if count_started(state) >= wanted as usize {
            return Some(Ok(()));
        }
        let index = state.index_by_uuid(&bulk.index.uuid)?;
        let refusal = resolve::refuse_blocked(&bulk.index.name, state.write_blocks(index)).err()?;
        Some(Err(refusal))
    };
    cluster.wait_for(&waiting, end_of_wait).await.transpose()?;

    let active = count_started(&cluster.state());
    if active < wanted as usize {
        return Err(Error::UnavailableShards {
            reason: format!(
                "[{}][{}] Not enough active copies to meet shard count of [{wanted}] (have {active}, needed {wanted}). Timeout: [{}]",
                bulk.index.name,
                bulk.shard,
                units::format_time(context.timeout)
            ),
        });
    }
    Ok(())
}
