//! Replicates one shard by pulling batches of operations from the leader. The next batch is pulled while the current one is applied.
//!
//! The pull position comes from the shard itself, so a task can restart on any node without a handover. Batches are applied in order, so
//! every state of the follower shard is a state that the leader shard was in. Transient errors are retried with backoff. Other errors pause
//! the index with a reason.

use super::super::status::{describe_request, lease_of, shard_ref};
use super::super::{leader, roles};
use super::auto_pause::{self, Cause};
use super::{delta, metadata};
use crate::action::resolve;
use crate::action::task_manager::TaskGuard;
use crate::ccr::CcrServices;
use crate::ccr::follow_progress::FollowProgress;
use crate::indices::history::operations::from_wire;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;
use tandem_cluster::Command;
use tandem_cluster::command::ReplaceMapping;
use tandem_cluster::state::{LeaderVersions, PersistentTask, REPLICATION_BLOCK, ReplicationEntry, ShardDelta};
use tandem_cluster::{ClusterState, IndexMetadata};
use tandem_common::env::clock::{self, Instant};
use tandem_common::planted::{self, Bug};
use tandem_common::settings::catalogue::{INDEX_OPS_BATCH_SIZE, OPS_BATCH_SIZE};
use tandem_common::{Action, Backoff, Context, Error, IndexUuid, PrimaryTerm, Result, SeqNo};
use tandem_engine::shard::{IndexShard, LoggedOperation};
use tandem_proto::history as wire;

pub(super) const ACTION: Action = Action("indices:data/write/plugins/replication/changes");
/// The action name shown in `_tasks`.
const TASK: Action = Action("cluster:indices/shards/replication[c]");
/// The maximum batch size.
const BATCH_BYTES: u32 = 8 << 20;
/// The minimum that the batch size shrinks to on a slow connection.
const BATCH_BYTES_MIN: u32 = 64 << 10;
/// The memory budget for all batches on a node. Each shard has at most two: one being applied and one being pulled.
const NODE_BYTES: usize = 256 << 20;
/// A non-empty response within this time doubles the batch size.
const BATCH_TIME: Duration = Duration::from_secs(5);
/// How long the leader may hold a pull while it waits for changes.
const POLL_WAIT: Duration = Duration::from_secs(30);
/// Added to the poll wait to give the request timeout.
const POLL_GRACE: Duration = Duration::from_secs(30);
/// How long any other call may take.
pub(super) const CALL_LIMIT: Duration = Duration::from_secs(10);
/// How long applying a batch may take.
const APPLY_LIMIT: Duration = Duration::from_secs(60);
/// The initial backoff after an error. It doubles on each retry.
const RETRY_FIRST: Duration = Duration::from_secs(1);
/// The maximum backoff.
const RETRY_MAX: Duration = Duration::from_secs(10);
/// The maximum jitter added to each backoff.
const RETRY_SPREAD: Duration = Duration::from_millis(250);
/// How often the retention lease is renewed while operations arrive.
const RENEW_BUSY: Duration = Duration::from_secs(1);

/// The task that replicates one follower shard during one epoch.
pub(super) struct ShardTask {
    pub(super) services: CcrServices,
    pub(super) index: String,
    pub(super) number: u32,
    epoch: u64,
    /// The current adaptive batch size.
    batch_bytes: AtomicU32,
}

/// The response to a pull.
struct Pulled {
    operations: Vec<LoggedOperation>,
    leader_checkpoint: SeqNo,
    mapping_version: u64,
    leader: LeaderVersions,
}

/// The first sequence number to pull, and the op term of the preceding operation, which must match the leader's.
#[derive(Clone, Copy)]
struct PullPosition {
    from: SeqNo,
    previous: Option<PrimaryTerm>,
}

impl ShardTask {
    pub(super) fn new(services: CcrServices, index: String, number: u32, epoch: u64) -> Self {
        Self { services, index, number, epoch, batch_bytes: AtomicU32::new(BATCH_BYTES) }
    }

    /// Runs until it is cancelled or has paused the index.
    pub(super) async fn run(self) {
        loop {
            let listed = self.list();
            tokio::select! {
                biased;
                // Cancelling a shard task through `_tasks` only restarts it.
                _ = listed.cancelled() => {}
                () = self.follow_with_retries() => return,
            }
        }
    }

    async fn follow_with_retries(&self) {
        let mut backoff = backoff();
        loop {
            let began = clock::now();
            let Err(error) = self.follow(&mut backoff).await else { return };
            self.note_failure(&error);
            let Err(error) = self.follow_fork(error).await else { continue };
            if is_fatal(&error) {
                auto_pause::commit(&self.services, &self.index, self.epoch, Cause::Failed(self.number, &error)).await;
                return;
            }
            if clock::now().saturating_duration_since(began) > RETRY_MAX {
                backoff.reset();
            }
            let wait = backoff.step();
            tracing::warn!(index = self.index, shard = self.number, %error, retry_millis = wait.as_millis() as u64, "following was interrupted");
            self.wait_to_retry(&error, wait).await;
        }
    }

    /// Schedules a delta resync if a fork of the leader's history caused `error`; otherwise returns the error. So when an index fails back
    /// and becomes a follower, its own followers resync with it.
    async fn follow_fork(&self, error: Error) -> Result<()> {
        let parted =
            matches!(error, Error::HistoryMismatch { .. } | Error::HistoryNotAvailable { .. } | Error::RetentionLeaseNotFound { .. });
        match self.entry().filter(|_| parted) {
            Some((entry, _)) if delta::follow_fork(self, &entry).await? => Ok(()),
            _ => Err(error),
        }
    }

    /// Sleeps for `wait`, or less if an unreachable leader becomes reachable again.
    async fn wait_to_retry(&self, error: &Error, wait: Duration) {
        clock::sleep(wait.min(RETRY_FIRST)).await;
        let rest = wait.saturating_sub(RETRY_FIRST);
        let remote =
            self.entry().and_then(|(entry, _)| self.services.remotes.get(&self.services.cluster.state(), &entry.leader_alias).ok());
        match remote.filter(|_| error.is_unreachable_or_timeout()) {
            Some(remote) => drop(clock::timeout(rest, remote.reachable()).await),
            None => clock::sleep(rest).await,
        }
    }

    /// Registers the task with the task manager.
    fn list(&self) -> TaskGuard {
        let context = Context::background(TASK);
        let (index, number) = (&self.index, self.number);
        let listed = self.services.task_manager.begin_for_cluster(&context, PersistentTask::Shard(index, number));
        if let Some((entry, _)) = self.entry() {
            let description = || format!("replication:{}:[{}][{number}] -> [{index}][{number}]", entry.leader_alias, entry.leader_index);
            self.services.task_manager.describe(context.task, description);
        }
        listed
    }

    /// Replicates until an error occurs. Returns `Ok` once the task's epoch has ended or the shard is no longer active here.
    async fn follow(&self, backoff: &mut Backoff) -> Result<()> {
        let Some((entry, uuid)) = self.entry() else { return Ok(()) };
        let key = (uuid.clone(), self.number);
        let Some((shard, ..)) = self.services.indices.active(&key) else { return Ok(()) };
        roles::require_changes(&self.services, entry.roles.as_ref(), &self.index)?;
        if let Some(id) = entry.deltas.get(&self.number).and_then(ShardDelta::wanted) {
            delta::come(self, &entry, shard, id).await?;
        }
        let Some((shard, ..)) = self.services.indices.active(&key) else { return Ok(()) };
        let progress = self.services.follow_progress(&key).unwrap_or_default();
        let mut renewed = self.renew_lease(&entry, &shard).await.inspect_err(|error| progress.count_failed_read(error))?;
        let history = shard.history();
        let at = history.max_seq_no;
        let mut place = PullPosition { from: at.next(), previous: history.lineage.op_term_at(at) };
        let mut pulled = self.pull(&entry, &shard, place, &progress).await?;
        loop {
            backoff.reset();
            if self.entry().is_none() {
                return Ok(());
            }
            roles::require_changes(&self.services, entry.roles.as_ref(), &self.index)?;
            self.catch_up_metadata(&uuid, &shard, &pulled).await?;
            if let Some(last) = pulled.operations.last() {
                place = PullPosition { from: last.seq_no.next(), previous: Some(last.op_term) };
            }
            if !pulled.operations.is_empty() {
                self.refuse_blocked()?;
            }
            let leader_checkpoint = pulled.leader_checkpoint;
            let applying = apply(&shard, pulled.operations, leader_checkpoint, &progress);
            let (applied, next) = tokio::join!(applying, self.pull(&entry, &shard, place, &progress));
            applied.inspect_err(|_| progress.count_failed_write())?;
            if clock::now().saturating_duration_since(renewed) > RENEW_BUSY {
                renewed = self.renew_lease(&entry, &shard).await?;
            }
            pulled = next?;
        }
    }

    /// Returns the replication entry and follower UUID, if replication is still running under this task's epoch.
    fn entry(&self) -> Option<(Arc<ReplicationEntry>, IndexUuid)> {
        let entry = super::running_entry(&self.services, &self.index, self.epoch)?;
        let uuid = entry.follower_uuid.clone();
        Some((entry, uuid))
    }

    /// Fails if the index has a write block other than the replication block. The error for a full disk is retried.
    fn refuse_blocked(&self) -> Result<()> {
        let state = self.services.cluster.state();
        let own = state.indices.get(&self.index).map(|index| state.write_blocks(index)).unwrap_or_default();
        let blocks: Vec<_> = state.global_blocks().into_iter().chain(own).filter(|block| block.id != REPLICATION_BLOCK).collect();
        // A pending settings sync, run by shard 0's task, may be about to lift the blocks.
        if !blocks.is_empty() && state.replications.get(&self.index).is_some_and(|entry| entry.taken_over.settings == 0) {
            return Err(Error::ShardNotReady { reason: format!("the settings of [{}] are being taken over", self.index) });
        }
        resolve::refuse_blocked(&self.index, blocks)
    }

    async fn pull(&self, entry: &ReplicationEntry, shard: &IndexShard, place: PullPosition, progress: &FollowProgress) -> Result<Pulled> {
        let state = self.services.cluster.state();
        let remote = self.services.remotes.get(&state, &entry.leader_alias)?;
        let known = state.replications.get(&self.index).filter(|_| self.keeps_metadata()).map(|entry| entry.taken_over);
        let bytes_max = self.batch_bytes.load(Ordering::Relaxed).min(share_of(self.services.following.load(Ordering::Relaxed)));
        let request = wire::ReadOperationsRequest {
            shard: Some(shard_ref(entry, self.number)),
            from_seq_no: place.from.0,
            bytes_max,
            operations_max: operations_max(&state, &entry.follower_uuid),
            settings_version: known.map(|known| known.settings),
            aliases_version: known.map(|known| known.aliases),
            // After a failure, request an immediate response, to clear the failure even if the leader is idle.
            wait_millis: if progress.failure().is_some() { 0 } else { POLL_WAIT.as_millis() as u32 },
            previous_op_term: place.previous.map(|op_term| op_term.0),
            history_id: shard.history().history.to_string(),
            mapping_version: state.index_by_uuid(&entry.follower_uuid).map_or(0, |index| index.mapping.version),
            relayed: false,
        };
        let asked = clock::now();
        let answer = remote.read_operations(request, POLL_WAIT + POLL_GRACE).await.inspect_err(|error| {
            progress.count_failed_read(error);
            if error.is_unreachable_or_timeout() {
                self.batch_bytes.store((bytes_max / 2).max(BATCH_BYTES_MIN), Ordering::Relaxed);
            }
        })?;
        if !answer.operations.is_empty() && clock::now().saturating_duration_since(asked) < BATCH_TIME {
            self.batch_bytes.store(bytes_max.saturating_mul(2).clamp(BATCH_BYTES_MIN, BATCH_BYTES), Ordering::Relaxed);
        }
        progress.note(SeqNo(answer.global_checkpoint), shard.history().global_checkpoint);
        progress.note_answer(answer.bytes_behind);
        progress.count_read(answer.operations.len());
        let mut operations: Vec<LoggedOperation> = answer.operations.into_iter().map(from_wire).collect();
        if let [one, other, ..] = operations.as_mut_slice()
            && planted::is(Bug::NumberedByArrival)
        {
            std::mem::swap(one, other);
            std::mem::swap(&mut one.seq_no, &mut other.seq_no);
        }
        check_order(&operations, place.from)?;
        Ok(Pulled {
            operations,
            leader_checkpoint: SeqNo(answer.global_checkpoint),
            mapping_version: answer.mapping_version,
            leader: LeaderVersions { settings: answer.settings_version, aliases: answer.aliases_version },
        })
    }

    /// Syncs the leader's metadata if it is newer, even if no document needs it yet. Settings go first, because the mapping may refer to an
    /// analyzer.
    async fn catch_up_metadata(&self, uuid: &IndexUuid, shard: &IndexShard, pulled: &Pulled) -> Result<()> {
        let state = self.services.cluster.state();
        let Some((entry, _)) = self.entry() else { return Ok(()) };
        let have = state.index_by_uuid(uuid).map_or(0, |index| index.mapping.version);
        let have = if planted::is(Bug::MappingNotFetched) { u64::MAX } else { have };
        let settings = self.keeps_metadata() && metadata::is_behind(entry.taken_over, pulled.leader);
        if have >= pulled.mapping_version && !settings {
            return Ok(());
        }
        let leader = self.describe_leader(&entry).await?;
        if settings {
            metadata::take_over(&self.services, &Context::background(ACTION), &self.index, &leader).await?;
        }
        self.replace_mapping(uuid, shard, &leader).await
    }

    /// Ensures that the cluster state has at least this version of the leader's mapping.
    pub(super) async fn catch_up_mapping(&self, entry: &ReplicationEntry, shard: &IndexShard, version: u64) -> Result<()> {
        let state = self.services.cluster.state();
        if state.index_by_uuid(&entry.follower_uuid).is_some_and(|index| index.mapping.version >= version) {
            return Ok(());
        }
        let leader = self.describe_leader(entry).await?;
        self.replace_mapping(&entry.follower_uuid, shard, &leader).await
    }

    /// Fetches the current metadata of the leader index.
    pub(super) async fn describe_leader(&self, entry: &ReplicationEntry) -> Result<IndexMetadata> {
        let state = self.services.cluster.state();
        let remote = self.services.remotes.get(&state, &entry.leader_alias)?;
        let answer = remote.describe_index(describe_request(entry), CALL_LIMIT).await?;
        let leader = leader::metadata_of(&answer)?;
        if leader.uuid != entry.leader_uuid {
            return Err(Error::IndexNotFound { index: entry.leader_index.clone() });
        }
        Ok(leader)
    }

    async fn replace_mapping(&self, uuid: &IndexUuid, shard: &IndexShard, leader: &IndexMetadata) -> Result<()> {
        let state = self.services.cluster.state();
        if state.index_by_uuid(uuid).is_some_and(|index| index.mapping.version >= leader.mapping.version) {
            return Ok(());
        }
        let mapping = tandem_common::mapping::Mapping::clone(&leader.mapping);
        let command = ReplaceMapping { uuid: uuid.clone(), mapping };
        let state = self.services.cluster.submit(&Context::background(ACTION), Command::ReplaceMapping(command)).await?;
        let index = state.index_by_uuid(uuid).ok_or_else(|| Error::IndexNotFound { index: self.index.clone() })?;
        shard.set_mapping(Arc::clone(&index.mapping));
        Ok(())
    }

    /// Returns whether this task syncs the settings and aliases for the whole index.
    fn keeps_metadata(&self) -> bool {
        self.number == 0
    }

    async fn renew_lease(&self, entry: &ReplicationEntry, shard: &IndexShard) -> Result<Instant> {
        let state = self.services.cluster.state();
        let follower = state.index(&self.index)?;
        let remote = self.services.remotes.get(&state, &entry.leader_alias)?;
        let (lease_id, lease_source) = lease_of(&state, follower, self.number);
        let renewal = wire::RenewLeaseRequest {
            shard: Some(shard_ref(entry, self.number)),
            lease_id,
            retaining_seq_no: shard.history().global_checkpoint.next().0,
            lease_source,
        };
        remote.renew_lease(renewal, CALL_LIMIT).await?;
        Ok(clock::now())
    }

    fn note_failure(&self, error: &Error) {
        let state = self.services.cluster.state();
        let Some(entry) = state.replications.get(&self.index) else { return };
        if let Some(progress) = self.services.follow_progress(&(entry.follower_uuid.clone(), self.number)) {
            progress.note_failure(error);
        }
    }
}

/// Returns the backoff for follower retries.
pub(super) fn backoff() -> Backoff {
    Backoff::new(RETRY_FIRST, RETRY_MAX, RETRY_SPREAD)
}

/// Returns the batch size limit per shard, in bytes, when the node runs `following` shard tasks. Pure.
fn share_of(following: usize) -> u32 {
    u32::try_from(NODE_BYTES / 2 / following.max(1)).unwrap_or(u32::MAX).clamp(BATCH_BYTES_MIN, BATCH_BYTES)
}

/// Returns the maximum operations per batch: the index setting if set, otherwise the cluster setting.
fn operations_max(state: &ClusterState, uuid: &IndexUuid) -> u32 {
    let own = state.index_by_uuid(uuid).and_then(|index| INDEX_OPS_BATCH_SIZE.explicit(&index.settings));
    own.unwrap_or_else(|| OPS_BATCH_SIZE.get(state))
}

/// Writes a batch. If a hold falls inside the batch, writes up to the hold and waits before writing the rest.
async fn apply(
    shard: &IndexShard,
    mut operations: Vec<LoggedOperation>,
    leader_checkpoint: SeqNo,
    progress: &FollowProgress,
) -> Result<()> {
    while let Some(first) = operations.first() {
        let last = progress.let_through(first.seq_no).await;
        let later = operations.split_off(operations.partition_point(|operation| operation.seq_no <= last));
        let (began, count) = (clock::now(), operations.len());
        let reached = shard.append_replicated(operations, began + APPLY_LIMIT).await?;
        progress.count_written(count, clock::now().saturating_duration_since(began));
        progress.note(leader_checkpoint, reached);
        operations = later;
    }
    Ok(())
}

/// Checks that the leader sent consecutive sequence numbers starting at `from`.
fn check_order(operations: &[LoggedOperation], from: SeqNo) -> Result<()> {
    for (expected, operation) in (from.0..).zip(operations) {
        if operation.seq_no.0 != expected {
            let detail = format!("the leader sent [{}]", operation.seq_no);
            return Err(Error::HistoryMismatch { seq_no: expected, detail });
        }
    }
    Ok(())
}

/// Whether trying again cannot help.
fn is_fatal(error: &Error) -> bool {
    !error.is_retryable()
        && error.status() != 429
        && (error.status() < 500 || matches!(error, Error::HistoryMismatch { .. } | Error::HistoryNotAvailable { .. }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_engine::shard::LoggedKind;

    fn operation(seq_no: i64) -> LoggedOperation {
        LoggedOperation {
            seq_no: SeqNo(seq_no),
            op_term: PrimaryTerm(1),
            mapping_version: 0,
            operation_id: 0,
            version: 1,
            id: "a".into(),
            routing: None,
            fresh: false,
            kind: LoggedKind::Delete,
        }
    }

    #[test]
    fn a_gap_a_repeat_or_another_beginning_is_refused() {
        assert!(check_order(&[operation(3), operation(4)], SeqNo(3)).is_ok());
        assert!(check_order(&[operation(3), operation(5)], SeqNo(3)).is_err());
        assert!(check_order(&[operation(3), operation(3)], SeqNo(3)).is_err());
        assert!(check_order(&[operation(4)], SeqNo(3)).is_err());
    }

    #[test]
    fn many_followers_share_the_memory_of_their_node() {
        assert_eq!([0, 1, 16].map(share_of), [BATCH_BYTES; 3]);
        assert_eq!(share_of(64), BATCH_BYTES / 4);
        assert_eq!(share_of(100_000), BATCH_BYTES_MIN);
    }

    #[test]
    fn only_what_cannot_pass_pauses() {
        assert!(is_fatal(&Error::IndexNotFound { index: "l".into() }));
        assert!(is_fatal(&Error::RetentionLeaseNotFound { id: "x".into(), ended: None }));
        assert!(is_fatal(&Error::HistoryMismatch { seq_no: 1, detail: String::new() }));
        assert!(!is_fatal(&Error::unreachable("")));
        assert!(!is_fatal(&Error::Timeout { reason: String::new() }));
    }
}
