//! Resyncs a shard of a standby whose leader no longer retains the operations that it lacks.
//!
//! No person has agreed to lose anything, so the leader must have every operation of the shard, and
//! the metadata that the group has taken. Each attempt checks that again, because the leader may be
//! rolled back while the resync is pending.

use super::shard_task::{ACTION, ShardTask};
use crate::resync::{self, ShardPair};
use tandem_common::env::rng;
use tandem_common::{Context, Error, Result, SeqNo, log};
use tandem_shard::IndexShard;
use tandem_state::command::{Command, FollowFork, WantedDeltas};
use tandem_state::{IndexMetadata, ReplicationEntry};

/// Whether `error` calls for an automatic resync. It never does under a delay, which a resync would
/// end.
pub(super) fn applies(task: &ShardTask, entry: &ReplicationEntry, error: &Error) -> bool {
    let state = task.services.cluster.state();
    matches!(
        error,
        Error::HistoryNotAvailable { .. } | Error::RetentionLeaseNotFound { .. }
    ) && state
        .group_of_follower(&task.index)
        .is_some_and(|group| group.options.standby)
        && task.gets_metadata_from_group(entry)
        && !resync::waits(entry, task.number)
}

/// Schedules the resync.
///
/// # Errors
/// The leader has gone back, or does not answer; the replication was changed meanwhile.
#[tandem_common::boxed]
pub(super) async fn request(task: &ShardTask, entry: &ReplicationEntry) -> Result<()> {
    let (here, response) =
        resync::ask_leader_to_compare(&task.services, &ShardPair::of(entry, task.number)).await?;
    require_all_shared(response.shared.map(SeqNo), here.max_seq_no)?;
    describe_unless_rolled_back(task, entry).await?;
    log::warn!(
        index = task.index,
        shard = task.number,
        "the leader no longer has the operations that this standby lacks; resyncing"
    );
    let deltas = WantedDeltas {
        id: rng::next_u64(),
        shards: vec![task.number],
        mapping: None,
        is_lossless: true,
    };
    let command = FollowFork {
        follower_index: task.index.clone(),
        epoch: entry.epoch,
        deltas,
    };
    task.services
        .cluster
        .submit(
            &Context::background(ACTION),
            Command::FollowFork(Box::new(command)),
        )
        .await?;
    Ok(())
}

/// Checks a pinned state of the leader, which has the shard's operations up to `shared`. Then waits
/// for the leader's analyzers.
///
/// # Errors
/// The leader has gone back, or does not answer; the group has not taken its settings yet.
#[tandem_common::boxed]
pub(super) async fn check_source(
    task: &ShardTask,
    entry: &ReplicationEntry,
    shard: &IndexShard,
    shared: SeqNo,
) -> Result<()> {
    require_all_shared(Some(shared), shard.max_seq_no())?;
    let leader = describe_unless_rolled_back(task, entry).await?;
    if task.gets_metadata_from_group(entry) {
        task.wait_for_group(shard, 0, leader.settings_version)
            .await?;
    }
    Ok(())
}

fn require_all_shared(shared: Option<SeqNo>, end: SeqNo) -> Result<()> {
    if shared == Some(end) {
        return Ok(());
    }
    let detail = format!("the leader lacks operations of this copy, which goes up to [{end}]");
    Err(Error::HistoryMismatch {
        seq_no: shared.unwrap_or(SeqNo::NONE).next().0,
        detail,
    })
}

async fn describe_unless_rolled_back(
    task: &ShardTask,
    entry: &ReplicationEntry,
) -> Result<IndexMetadata> {
    let position = task
        .services
        .cluster
        .state()
        .position_of_follower(entry)
        .cloned();
    let (leader, _) = task.describe_leader_at(entry, position.as_ref()).await?;
    Ok(leader)
}
