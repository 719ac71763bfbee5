//! Follows a leader shard whose history has forked: an index was promoted, there or further up the
//! chain.
//!
//! A follower without a delay takes a delta resync. That would end a delay, so a delayed follower
//! goes on by operations. It resyncs only if it has applied something that the leader gave up, or
//! the leader no longer has the operations that it lacks.

use super::shard_task::{ACTION, ShardTask};
use crate::calls::{CALL_LIMIT, renew_lease};
use crate::resync::{self, ShardPair};
use std::sync::Arc;
use tandem_common::{Context, Error, Result, SeqNo, Subject, log};
use tandem_indices::history::deltas::read_lineage;
use tandem_shard::{HistoryState, Lineage};
use tandem_state::command::delay::{CrossFork, DelayCommand};
use tandem_state::command::{Command, FollowFork};
use tandem_state::delay::LeaderFork;
use tandem_state::{ClusterState, IndexMetadata, ReplicationEntry};

/// Takes the shard into its leader's history, or schedules the delta resync that will. Returns
/// `false` if the leader has not forked, or a resync is pending.
///
/// # Errors
/// The leader does not answer, or was restored from a snapshot; the replication was changed
/// meanwhile.
#[tandem_common::boxed]
pub(super) async fn follow(task: &ShardTask, entry: &ReplicationEntry) -> Result<bool> {
    if resync::waits(entry, task.number) {
        return Ok(false);
    }

    // Read before the leader is asked, so that nothing in it is newer than the answers.
    let state = task.services.cluster.state();
    let (here, response) =
        resync::ask_leader_to_compare(&task.services, &ShardPair::of(entry, task.number)).await?;

    // Without a delay, a delta resync follows any fork.
    let Some(index) = state
        .index_by_uuid(&entry.follower_uuid)
        .filter(|index| state.holds_back(index))
    else {
        if response.forked {
            log::info!(
                index = task.index,
                shard = task.number,
                "the leader has switched to another history; following it"
            );
            want_deltas(
                task,
                entry,
                vec![task.number],
                &describe(task, entry).await?,
            )
            .await?;
        }
        return Ok(response.forked);
    };

    if response.lineage.is_empty() {
        return Ok(false);
    }
    let leader = read_lineage(&response.lineage)?;
    let is_after_restore = resync::is_after_restore(&here.lineage, &leader);
    let Some(fork) = fork_of(task.number, &here, leader) else {
        return Ok(false);
    };
    if is_after_restore {
        return Err(resync::leader_restored(&task.index));
    }
    follow_delayed(task, entry, (&state, index), &here, fork)
        .await
        .map(|()| true)
}

/// Returns the fork at which `leader` has left the history of a follower shard. Returns `None` if
/// the two differ for another reason: then the leader has lost operations, and the follower may
/// hold their only copy. Pure.
fn fork_of(shard: u32, here: &HistoryState, leader: Lineage) -> Option<LeaderFork> {
    let fork_point = here.lineage.fork_point(&leader)?;
    let end = here.max_seq_no;
    let is_deliberate =
        end <= fork_point || leader.forks.iter().any(|fork| fork.fork == fork_point);
    let is_shared = here.lineage.last_shared(end, &leader, end) == Some(end.min(fork_point));
    let parents = leader
        .forks
        .into_iter()
        .map(|fork| (fork.parent, fork.fork))
        .collect();
    (is_deliberate && is_shared).then(|| LeaderFork {
        shard,
        left: here.history.clone(),
        seq_no: fork_point,
        history: leader.history,
        parents,
    })
}

async fn follow_delayed(
    task: &ShardTask,
    entry: &ReplicationEntry,
    (state, index): (&ClusterState, &IndexMetadata),
    here: &HistoryState,
    fork: LeaderFork,
) -> Result<()> {
    let number = task.number;
    let fork_point = fork.seq_no;
    let leader = describe(task, entry).await?;
    let has_other_mapping = state
        .delays
        .journals
        .get(&index.uuid)
        .is_some_and(|journal| journal.has_applied_abandoned_mapping(index, &leader));

    let (shards, why) = if has_other_mapping {
        // An open store cannot go back to an earlier mapping.
        (
            (0..index.number_of_shards()).collect(),
            "it has applied a mapping that the leader gave up",
        )
    } else if here.global_checkpoint > fork_point || state.ceiling(index, number) > Some(fork_point)
    {
        (
            vec![number],
            "it has applied operations that the leader gave up",
        )
    } else if !lease_after(task, entry, (state, index), here, fork_point).await? {
        (
            vec![number],
            "the leader no longer has the operations that it lacks",
        )
    } else {
        return cross(task, entry, fork, leader).await;
    };

    log::warn!(
        index = task.index,
        shard = number,
        why,
        "a delayed follower takes a delta resync, and loses its earlier consistent points"
    );
    want_deltas(task, entry, shards, &leader).await
}

/// Moves the shard's retention lease to the first operation that it will lack after a fork at
/// `fork_point`. Returns `false` if the leader no longer has that operation.
async fn lease_after(
    task: &ShardTask,
    entry: &ReplicationEntry,
    (state, index): (&ClusterState, &IndexMetadata),
    here: &HistoryState,
    fork_point: SeqNo,
) -> Result<bool> {
    let last = here.max_seq_no.min(fork_point);
    let renewed = renew_lease(
        &task.services,
        state,
        entry,
        index,
        task.number,
        last,
        Some(&here.lineage),
    )
    .await;

    match renewed {
        Err(Error::RetentionLeaseNotFound { .. } | Error::HistoryNotAvailable { .. }) => Ok(false),
        renewed => renewed.map(|_| true),
    }
}

/// Commits the fork, and waits until the primary is active in the new history.
async fn cross(
    task: &ShardTask,
    entry: &ReplicationEntry,
    fork: LeaderFork,
    leader: IndexMetadata,
) -> Result<()> {
    log::info!(
        index = task.index,
        shard = task.number,
        fork = fork.seq_no.0,
        "the leader has forked; following it by operations"
    );
    let command = CrossFork {
        follower: entry.follower_uuid.clone(),
        epoch: entry.epoch,
        fork,
        leader: Arc::new(leader),
    };
    let command = Command::Delay(Box::new(DelayCommand::CrossFork(command)));
    let state = task
        .services
        .cluster
        .submit(&Context::background(ACTION), command)
        .await?;

    let Some(shard) = state
        .index_by_uuid(&entry.follower_uuid)
        .and_then(|index| index.shards.get(task.number as usize))
    else {
        return Ok(());
    };
    let context = Context::with_timeout(Subject::Node, ACTION, CALL_LIMIT);
    let key = (entry.follower_uuid.clone(), task.number);
    task.services
        .indices
        .wait_for_primary_term(&context, &key, shard.primary_term)
        .await
}

/// Fetches the metadata of the leader index. A restore from a snapshot is a fork too, but an
/// operator decides whether to follow it.
async fn describe(task: &ShardTask, entry: &ReplicationEntry) -> Result<IndexMetadata> {
    // An old copy of the leader forks too, when it is promoted a second time.
    let position = task
        .services
        .cluster
        .state()
        .position_of_follower(entry)
        .cloned();
    let (leader, _) = task.describe_leader_at(entry, position.as_ref()).await?;
    crate::mapping_trial::of_leader(&leader).await?;
    if leader.is_restored() {
        Err(resync::leader_restored(&task.index))
    } else {
        Ok(leader)
    }
}

async fn want_deltas(
    task: &ShardTask,
    entry: &ReplicationEntry,
    shards: Vec<u32>,
    leader: &IndexMetadata,
) -> Result<()> {
    let command = FollowFork {
        follower_index: task.index.clone(),
        epoch: entry.epoch,
        deltas: resync::wanted(shards, leader),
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

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::{HistoryId, PrimaryTerm};

    #[test]
    fn only_a_fork_that_the_leader_has_made_or_adopted_is_followed() {
        let mut old = Lineage::new(HistoryId("old".into()));
        old.note(SeqNo(0), PrimaryTerm(1));
        let mut forked = old.clone();
        forked.fork(HistoryId("new".into()), SeqNo(9));
        forked.note(SeqNo(10), PrimaryTerm(1000));
        let mut ahead = old.clone();
        ahead.note(SeqNo(5), PrimaryTerm(2));
        let table = [
            (&old, 4, &forked, Some(9)),
            (&old, 12, &forked, Some(9)),
            (&old, 12, &old, None),
            // The leader lost operations before it forked.
            (&ahead, 9, &forked, None),
            // The leader was put back to a state from before its fork.
            (&forked, 12, &old, None),
        ];
        for (number, (own, end, leader, expected)) in table.into_iter().enumerate() {
            let history = own.history.clone();
            let lineage = own.clone();
            let here = HistoryState {
                history,
                lineage,
                max_seq_no: SeqNo(end),
                global_checkpoint: SeqNo(0),
                lowest_retained: SeqNo(0),
            };
            assert_eq!(
                fork_of(0, &here, leader.clone()).map(|fork| fork.seq_no.0),
                expected,
                "case {number}"
            );
        }
    }
}
