//! The delta resync of a follower shard that shares history with its leader.
//!
//! On any error, the prepared generation is discarded and the resync starts over. Until the switch
//! to the new generation, the shard is unchanged and serves searches.
//!
//! To find the difference, both sides read a number of every document. The member of a group that
//! has nothing to drop, as after a switchover, skips all that and goes on by operations.

use super::auto_resync;
use super::room::{CheckedSource, Room};
use super::shard_task::{ACTION, ShardTask};
use crate::calls::{CALL_LIMIT, lease_of, renew_lease, shard_ref};
use crate::resync::{ShardPair, ask_leader_to_compare, is_lossless};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::{Context, Error, Result, Subject, log};
use tandem_indices::generations::{Delta, SharedHistory};
use tandem_indices::history::deltas::read_lineage;
use tandem_indices::history::remote_delta::RemoteDelta;
use tandem_indices::recovery::leased_log;
use tandem_shard::IndexShard;
use tandem_shard::delta::{DeltaOptions, DeltaRequest, PreparedGeneration};
use tandem_state::{ReplicationEntry, ShardDelta};

/// The timeout for switching to the new generation. It starts before the generation is prepared.
const SWITCH_LIMIT: Duration = Duration::from_secs(60);

/// Runs the delta resync `id` on the shard.
///
/// # Errors
/// A transient error, which leaves the shard unchanged and should be retried; or the shards lack
/// the required shared history.
pub(super) async fn resync(
    task: &ShardTask,
    entry: &ReplicationEntry,
    shard: Arc<IndexShard>,
    id: u64,
) -> Result<()> {
    let indices = &task.services.indices;
    let delta = Delta {
        index: task.metadata(entry)?,
        key: (entry.follower_uuid.clone(), task.number),
        id,
    };
    let switching = || Context::with_timeout(Subject::Node, ACTION, SWITCH_LIMIT);

    // An earlier attempt has switched, and only its report is missing.
    if let Some(made) = shard.applied_delta().await?.filter(|made| made.id == id) {
        return indices
            .report_switched(&switching(), &delta, &shard, &made)
            .await;
    }

    if let Some(shared) = shared_history(task, entry, &delta, &shard).await? {
        return indices
            .resync_in_place(&switching(), delta, shard, shared)
            .await;
    }

    let turn = task.services.delta_turn(&entry.leader_alias).await?;
    log::info!(
        index = task.index,
        shard = task.number,
        "starting a delta resync from the leader"
    );
    let progress = indices.recovery_progress(&delta.key).unwrap_or_default();
    let room = Room {
        services: &task.services,
        key: &delta.key,
        progress: &progress,
    };
    let prepared = prepare(task, entry, &shard, id, &room).await;
    drop(turn);

    // Nobody has asked for an automatic resync, so it frees the disk and waits for room.
    if let Err(error @ Error::DiskFull { .. }) = &prepared
        && is_lossless(entry, task.number)
    {
        log::warn!(index = task.index, shard = task.number, %error, "a resync waits for disk space");
        task.services
            .follow_progress(&delta.key)
            .unwrap_or_default()
            .note_failure(error);
        shard.discard_delta().await?;
        room.wait().await;
    }

    let prepared = prepared?;
    progress.end();
    // The mapping may have been updated meanwhile. The store must open with the mapping that parsed
    // its documents.
    let delta = Delta {
        index: task.metadata(entry)?,
        ..delta
    };
    indices
        .switch_generation(&switching(), delta, shard, prepared)
        .await
}

/// Returns the leader's history if the shard can go on in it by operations: the leader has every
/// operation of the shard, and now holds a lease on all later ones.
#[tandem_common::boxed]
async fn shared_history(
    task: &ShardTask,
    entry: &ReplicationEntry,
    delta: &Delta,
    shard: &IndexShard,
) -> Result<Option<SharedHistory>> {
    let state = task.services.cluster.state();
    let keeps_mapping = matches!(
        entry.deltas.get(&task.number),
        Some(ShardDelta::Wanted {
            keeps_mapping: true,
            ..
        })
    );
    // Only a group retains the operations since its promotion, and the journal of a delay starts
    // from the leader's present state.
    let is_plain_member =
        state.group_of_follower(&task.index).is_some() && !state.holds_back(&delta.index);
    if !keeps_mapping || !is_plain_member || !shard.fits(&delta.index.mapping) {
        return Ok(None);
    }

    // A new primary can confirm the end of its translog only when its replicas have it.
    shard.wait_confirmed(shard.max_seq_no(), CALL_LIMIT).await;
    let (here, compared) =
        ask_leader_to_compare(&task.services, &ShardPair::of(entry, task.number)).await?;
    let end = here.max_seq_no;
    if compared.shared != Some(end.0) || !(compared.forked || compared.by_operations) {
        return Ok(None);
    }
    if here.global_checkpoint < end {
        return Err(Error::ShardNotReady {
            reason: format!(
                "the replicas of {} do not have operation [{end}] yet",
                shard.shard_id()
            ),
        });
    }

    let lineage = if compared.forked {
        read_lineage(&compared.lineage)?
    } else {
        here.lineage.clone()
    };
    match renew_lease(
        &task.services,
        &state,
        entry,
        &delta.index,
        task.number,
        end,
        Some(&here.lineage),
    )
    .await
    {
        Err(Error::RetentionLeaseNotFound { .. } | Error::HistoryNotAvailable { .. }) => Ok(None),
        renewed => renewed.map(|_| {
            Some(SharedHistory {
                lineage,
                end,
                leader_cluster: entry.leader_cluster.clone(),
            })
        }),
    }
}

async fn prepare(
    task: &ShardTask,
    entry: &ReplicationEntry,
    shard: &Arc<IndexShard>,
    id: u64,
    room: &Room<'_>,
) -> Result<PreparedGeneration> {
    let progress = room.progress;
    if is_lossless(entry, task.number) {
        // The size is not known yet, but even the flush before the request needs room.
        progress.begin(0, 0);
        room.check().await?;
    }

    // The leader pins a state of its shard until the end.
    let state = task.services.cluster.state();
    let remote = task.services.remotes.get(&state, &entry.leader_alias)?;
    let calls = remote.calls().await?;
    let (lease_id, lease_source) = lease_of(&state, state.index(&task.index)?, task.number);
    let request = shard.request_delta(&lease_id, &lease_source).await?;
    let leader = shard_ref(entry, task.number);
    let leases = leased_log::follower_leases(shard, &entry.leader_cluster);
    let begun = RemoteDelta::begin(
        &calls,
        leader.clone(),
        DeltaRequest {
            whole_log: !leases.is_empty(),
            ..request
        },
        progress,
    )
    .await;
    let pinned = remote.noted(&calls, begun).await?;

    let prepared = async {
        let folder = task
            .services
            .indices
            .shard_folder(&(entry.follower_uuid.clone(), task.number));
        let whole_log = !leases.is_empty()
            && leased_log::build(
                (&calls, &leader),
                (shard, folder),
                &pinned.described()?,
                leases,
            )
            .await?;
        read(task, entry, shard, (id, whole_log), &pinned, room).await
    };
    let prepared = pinned.kept_alive(Box::pin(prepared)).await;
    pinned.end().await;
    remote.noted(&calls, prepared).await
}

async fn read(
    task: &ShardTask,
    entry: &ReplicationEntry,
    shard: &Arc<IndexShard>,
    (id, whole_log): (u64, bool),
    pinned: &RemoteDelta<'_>,
    room: &Room<'_>,
) -> Result<PreparedGeneration> {
    let begin = pinned.described()?;
    task.catch_up_mapping(entry, shard, begin.mapping_version)
        .await?;
    let index = task.metadata(entry)?;
    let saved = task.services.indices.saved_file(&task.index, task.number);
    let order = DeltaOptions {
        id,
        mapping: Arc::clone(&index.mapping),
        saved,
        whole_log,
    };
    if !is_lossless(entry, task.number) {
        return shard.prepare_delta(begin, pinned, order).await;
    }

    // An automatic resync must neither lose an operation nor fill the disk.
    auto_resync::check_source(task, entry, shard, begin.shared).await?;
    room.check().await?;
    task.services
        .follow_progress(room.key)
        .unwrap_or_default()
        .forget_failure();
    let source = CheckedSource {
        source: pinned,
        room,
    };
    shard.prepare_delta(begin, &source, order).await
}
