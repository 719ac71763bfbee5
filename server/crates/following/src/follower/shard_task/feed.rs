//! Receives the operations of a leader shard, and confirms to the leader which of them are on disk
//! here.
//!
//! The feed reads a stream. About one batch is queued while the previous one is applied.

use super::ShardTask;
use crate::calls::{CALL_LIMIT, shard_ref};
use crate::follow_progress::FollowProgress;
use futures::StreamExt as _;
use futures::stream::BoxStream;
use parking_lot::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::Duration;
use tandem_cluster::transport::{HistoryCalls, RemoteCluster};
use tandem_common::env::clock::{self, Instant};
use tandem_common::env::memory;
use tandem_common::settings::catalogue::{
    INDEX_OPS_BATCH_SIZE, MIN_IN_SYNC_COPIES, OPS_BATCH_SIZE,
};
use tandem_common::{Error, PrimaryTerm, Result, SeqNo, planted};
use tandem_indices::history::confirmations::HEARTBEAT;
use tandem_indices::history::operations::{bytes_of, from_wire};
use tandem_indices::history::packed_vectors::{self, operation_sources};
use tandem_indices::history::stream::{IDLE_MAX, QUEUE_MAX, QUIET_MAX, part_from_wire};
use tandem_proto::history as wire;
use tandem_shard::{IndexShard, LoggedOperation};
use tandem_state::synchronous::NotedPart;
use tandem_state::{ClusterState, LeaderVersions, ReplicationEntry};
use tokio::sync::{Notify, watch};

/// The maximum batch size.
pub(super) const BATCH_BYTES: u32 = 8 << 20;
/// The minimum that the batch size shrinks to on a slow connection.
const BATCH_BYTES_MIN: u32 = 64 << 10;
/// The smallest window of all shards on a node together, while no write waits for them. They begin
/// with it.
const PACED_BYTES_MIN: usize = 512 << 10;
/// The shortest interval between two measurements of the link by a shard that is behind.
const PACE_INTERVAL: Duration = Duration::from_millis(50);
/// The memory budget for all batches on a node. Each shard has at most two: one being applied and
/// one being received.
const NODE_BYTES_MAX: u64 = 256 << 20;
/// That budget is at most this part of the node's memory.
const MEMORY_PART: u64 = 16;
static NODE_MEMORY: LazyLock<u64> = LazyLock::new(memory::total);
/// A non-empty response within this time doubles the batch size.
const BATCH_TIME: Duration = Duration::from_secs(5);
/// The timeout for the next response from the leader, including its transfer.
const SILENCE_MAX: Duration = IDLE_MAX.saturating_add(Duration::from_secs(30));
/// The same for a stream whose heartbeat other streams carry.
const QUIET_SILENCE_MAX: Duration = QUIET_MAX.saturating_add(Duration::from_secs(30));
/// The minimum interval between opening two streams.
const REOPEN_PAUSE: Duration = Duration::from_millis(20);

/// The received responses that are not applied yet, merged into one batch.
pub(super) struct Batch {
    pub(super) operations: Vec<LoggedOperation>,
    pub(super) leader_checkpoint: SeqNo,
    pub(super) mapping_version: u64,
    pub(super) leader: LeaderVersions,
    /// Whether the leader says that the retention lease needs no renewal.
    pub(super) is_lease_fresh: bool,
    bytes: u64,
    responses: usize,
}

/// The feed of one follower shard, until the first error.
pub(super) struct Feed<'a> {
    task: &'a ShardTask,
    entry: &'a ReplicationEntry,
    shard: &'a IndexShard,
    progress: &'a FollowProgress,
    cursors: Mutex<Cursors>,
    queue: watch::Sender<Queue>,
    /// Wakes the sender of confirmations.
    news: Notify,
    /// The window that leaves room on the link for votes and live operations. Zero stands for the
    /// smallest.
    paced_bytes: AtomicU32,
    /// Signals a response after which the leader has more to send.
    backlog: Notify,
    /// Whether the leader says that other streams carry the heartbeat for the present one.
    omits_heartbeats: AtomicBool,
    /// The leader's last report on whether its writes wait for this index; `None` before the first
    /// report.
    pub(super) sync_state: watch::Sender<Option<Option<NotedPart>>>,
    /// The incarnation of the leader's cluster. Each response sets it.
    pub(super) incarnation: watch::Sender<u64>,
}

#[derive(Clone, Copy)]
struct Cursors {
    /// The last operation received, and its op term, which must match the leader's.
    received: SeqNo,
    op_term: Option<PrimaryTerm>,
    taken: SeqNo,
    confirmed: SeqNo,
}

#[derive(Default)]
struct Queue {
    batch: Option<Batch>,
    /// Why the feed has ended. It is reported after the last batch.
    failure: Option<Error>,
}

impl<'a> Feed<'a> {
    pub(super) fn new(
        task: &'a ShardTask,
        entry: &'a ReplicationEntry,
        shard: &'a IndexShard,
        progress: &'a FollowProgress,
    ) -> Self {
        let history = shard.history();
        let at = history.max_seq_no;
        let cursors = Mutex::new(Cursors {
            received: at,
            op_term: history.lineage.op_term_at(at),
            taken: at,
            confirmed: SeqNo::NONE,
        });
        Self {
            task,
            entry,
            shard,
            progress,
            cursors,
            queue: watch::Sender::default(),
            news: Notify::new(),
            paced_bytes: AtomicU32::new(0),
            backlog: Notify::new(),
            omits_heartbeats: AtomicBool::new(false),
            sync_state: watch::Sender::default(),
            incarnation: watch::Sender::default(),
        }
    }

    /// Fills the queue. Never returns: [`Self::take`] reports the error that ends it.
    #[tandem_common::boxed]
    pub(super) async fn receive(&self) {
        let error = loop {
            self.wait_for_queue(|queue| queue.batch.is_none()).await;
            let began = clock::now();
            match self.stream().await {
                Ok(()) => {
                    clock::sleep((began + REOPEN_PAUSE).saturating_duration_since(clock::now()))
                        .await
                }
                Err(error) => break error,
            }
        };

        self.progress.count_failed_read(&error);

        // The link may be too slow for batches of this size.
        if error.is_unreachable_or_timeout() {
            self.task.batch_bytes.store(
                (self.bytes_max() / 2).max(BATCH_BYTES_MIN),
                Ordering::Relaxed,
            );
        }

        self.queue.send_modify(|queue| queue.failure = Some(error));
        std::future::pending().await
    }

    /// Waits for responses, and returns all that have arrived.
    ///
    /// # Errors
    /// Receiving has failed.
    pub(super) async fn take(&self) -> Result<Batch> {
        self.wait_for_queue(|queue| queue.batch.is_some() || queue.failure.is_some())
            .await;
        let Queue { batch, failure } = self.queue.send_replace(Queue::default());
        let Some(batch) = batch else {
            return Err(
                failure.unwrap_or_else(|| Error::internal("the feed has ended without an error"))
            );
        };
        self.queue.send_modify(|queue| queue.failure = failure);

        if let Some(last) = batch.operations.last() {
            self.cursors.lock().taken = last.seq_no;
        }

        // A small batch leaves the flow control window open, so the leader need not be notified
        // until the batch is confirmed.
        let bytes_max = u64::from(self.window_bytes());
        let operations_max = self.operations_max(&self.task.services.cluster.state()) as usize;
        if batch.bytes > bytes_max / 16 || batch.operations.len() > operations_max / 4 {
            self.news.notify_one();
        }
        Ok(batch)
    }

    /// Notifies the leader that more operations are on disk.
    pub(super) fn applied(&self) {
        self.news.notify_one();
    }

    async fn wait_for_queue(&self, holds: fn(&Queue) -> bool) {
        // The wait cannot fail, because `self` owns the sender.
        self.queue.subscribe().wait_for(holds).await.ok();
    }

    fn remote(&self) -> Result<Arc<RemoteCluster>> {
        self.task.services.remotes.get(
            &self.task.services.cluster.state(),
            &self.entry.leader_alias,
        )
    }

    /// Reads one stream to its end. Like any other call, it is retried once if the node is
    /// unreachable before the first response.
    async fn stream(&self) -> Result<()> {
        let remote = self.remote()?;
        let mut is_first = true;
        loop {
            let calls = remote.calls().await?.for_stream()?;
            let first = self.first_request();
            let mut is_answered = false;
            let (requests, sent) = requests(first);
            self.omits_heartbeats.store(false, Ordering::Relaxed);

            // Only reading, or a silent node, ends the stream.
            let outcome = tokio::select! {
                biased;
                () = self.confirm(&requests) => Ok(()),
                () = self.pace(&calls) => Ok(()),
                outcome = self.read(&remote, &calls, sent, &mut is_answered) => outcome,
                error = remote.until_silent(&calls) => Err(error),
            };

            match remote.noted(&calls, outcome).await {
                Err(Error::ConnectTransport { .. }) if is_first || is_answered => is_first = false,
                outcome => return outcome,
            }

            // The next stream may go to another node, over another link.
            self.paced_bytes.store(0, Ordering::Relaxed);
            self.wait_for_queue(|queue| queue.batch.is_none()).await;
        }
    }

    async fn read(
        &self,
        remote: &Arc<RemoteCluster>,
        calls: &HistoryCalls,
        requests: BoxStream<'static, wire::FollowRequest>,
        is_answered: &mut bool,
    ) -> Result<()> {
        let feature_level = || self.task.services.cluster.state().feature_level;
        let told_level = feature_level();
        let mut responses = calls.follow_operations(requests, CALL_LIMIT).await?;

        loop {
            let asked = clock::now();
            let silent = || Error::Timeout {
                reason: format!("[{}] did not answer in time", calls.address()),
            };
            let limit = if self.omits_heartbeats.load(Ordering::Relaxed) {
                QUIET_SILENCE_MAX
            } else {
                SILENCE_MAX
            };
            let Some(response) = clock::timeout(limit, responses.next())
                .await
                .ok_or_else(silent)?
            else {
                return Ok(());
            };
            let mut response = response?;
            *is_answered = true;
            packed_vectors::unpack(operation_sources(&mut response)).await?;

            // The settings of the connection have changed, or the feature level that the leader was
            // told at the start.
            if !Arc::ptr_eq(remote, &self.remote()?) || feature_level() != told_level {
                return Ok(());
            }

            let sync_state = Some(response.synchronous.map(part_from_wire));
            self.omits_heartbeats
                .store(response.omit_heartbeats, Ordering::Relaxed);
            let has_changed = self
                .sync_state
                .send_if_modified(|known| std::mem::replace(known, sync_state) != sync_state);
            // With an empty response the leader may be asking for a message, which must not wait
            // for the batch that is being applied.
            if has_changed || response.operations.is_empty() {
                self.news.notify_one();
            }

            self.accept(response, asked)?;
            // This never waits if the leader respects the flow control window.
            self.wait_for_queue(|queue| {
                queue.batch.as_ref().is_none_or(|batch| {
                    batch.responses < QUEUE_MAX && batch.bytes <= 2 * u64::from(BATCH_BYTES)
                })
            })
            .await;
        }
    }

    /// While the shard is behind, fits its window to the link. Never returns.
    async fn pace(&self, calls: &HistoryCalls) {
        loop {
            self.backlog.notified().await;
            if self.is_awaited() {
                continue;
            }
            let next = clock::now() + PACE_INTERVAL;
            let bytes = f64::from(self.window_bytes()) * calls.measure_headroom(CALL_LIMIT).await;
            self.paced_bytes.store(bytes as u32, Ordering::Relaxed);
            self.news.notify_one();
            clock::sleep(next.saturating_duration_since(clock::now())).await;
        }
    }

    /// Whether writes on the leader wait for this shard.
    fn is_awaited(&self) -> bool {
        self.sync_state
            .borrow()
            .flatten()
            .is_some_and(NotedPart::is_awaited)
    }

    /// Returns how many bytes the leader may have in flight.
    fn window_bytes(&self) -> u32 {
        if self.is_awaited() {
            return self.bytes_max();
        }
        let share = PACED_BYTES_MIN / self.task.services.following.load(Ordering::Relaxed).max(1);
        self.paced_bytes
            .load(Ordering::Relaxed)
            .max(share as u32)
            .max(BATCH_BYTES_MIN)
            .min(self.bytes_max())
    }

    /// Sends a message after each change, and heartbeats if the leader's writes wait for this
    /// index.
    async fn confirm(&self, requests: &watch::Sender<wire::FollowRequest>) {
        loop {
            let is_synchronous = matches!(*self.sync_state.borrow(), Some(Some(_)));
            let cursors = *self.cursors.lock();
            // Nothing wakes this loop when a withheld confirmation becomes possible.
            let is_quiet = self.omits_heartbeats.load(Ordering::Relaxed)
                && cursors.confirmed >= cursors.received;
            let pause = match is_synchronous {
                true if is_quiet => QUIET_SILENCE_MAX,
                true => HEARTBEAT,
                false => IDLE_MAX,
            };

            clock::timeout(pause, self.news.notified()).await;
            requests.send_replace(self.next_request());
        }
    }

    fn first_request(&self) -> wire::FollowRequest {
        let index = self.task.index.clone();
        let index_uuid = self.entry.follower_uuid.to_string();
        let follower = wire::FollowerRef {
            index,
            index_uuid,
            ..wire::FollowerRef::default()
        };

        let mut begin = self.position();
        // Request an immediate response, so that a stale record of the synchronous state is
        // corrected at once.
        if self.sync_state.borrow().is_none()
            && self
                .task
                .services
                .cluster
                .state()
                .last_sync_report(&self.task.index)
                .is_some()
        {
            begin.wait_millis = 0;
        }

        let incarnation = self.task.services.cluster.state().incarnations.current().id;
        wire::FollowRequest {
            begin: Some(begin),
            follower: Some(follower),
            accepts_silence: true,
            incarnation,
            ..self.next_request()
        }
    }

    fn next_request(&self) -> wire::FollowRequest {
        let state = self.task.services.cluster.state();
        let on_disk = self.shard.confirmed_checkpoint();
        let wanted = state
            .index_by_uuid(&self.entry.follower_uuid)
            .map_or(1, |index| MIN_IN_SYNC_COPIES.get(&index.settings));
        // An index that has been promoted confirms nothing, which keeps its old leader from
        // acknowledging.
        let may_confirm = self.task.running_entry().is_some()
            && (wanted <= 1 || 1 + self.shard.copies_in_sync().len() >= wanted);

        let mut cursors = self.cursors.lock();
        if may_confirm {
            cursors.confirmed = on_disk.min(cursors.received);
        }
        planted!(ConfirmedOnReceipt, cursors.confirmed = cursors.received);

        wire::FollowRequest {
            confirmed: cursors.confirmed.0,
            taken: cursors.taken.0,
            bytes_max: self.window_bytes(),
            operations_max: self.operations_max(&state),
            ..wire::FollowRequest::default()
        }
    }

    /// Returns the request for the operations after the last one received.
    fn position(&self) -> wire::ReadOperationsRequest {
        let state = self.task.services.cluster.state();
        let cursors = *self.cursors.lock();
        let (mapping_version, known) = state.received_versions(
            state
                .replications
                .get(&self.task.index)
                .map_or(self.entry, |now| &**now),
        );
        let known = if self.task.acts_for_index() {
            Some(known)
        } else {
            None
        };

        wire::ReadOperationsRequest {
            shard: Some(shard_ref(self.entry, self.task.number)),
            from_seq_no: cursors.received.next().0,
            bytes_max: self.bytes_max(),
            operations_max: self.operations_max(&state),
            settings_version: known.map(|known| known.settings),
            aliases_version: known.map(|known| known.aliases),
            // After a failure, request an immediate response, to clear the failure even if the
            // leader is idle.
            wait_millis: if self.progress.failure().is_some() {
                0
            } else {
                IDLE_MAX.as_millis() as u32
            },
            previous_op_term: cursors.op_term.map(|op_term| op_term.0),
            history_id: self.shard.history().history.to_string(),
            mapping_version,
            relayed: false,
            feature_level: state.feature_level,
            accepts_packed_vectors: true,
        }
    }

    /// Validates a response and queues it. `asked` is when the wait for it began.
    fn accept(&self, response: wire::ReadOperationsResponse, asked: Instant) -> Result<()> {
        // The link has carried this batch in time, so the next may be larger.
        if !response.operations.is_empty()
            && clock::now().saturating_duration_since(asked) < BATCH_TIME
        {
            self.task.batch_bytes.store(
                self.bytes_max()
                    .saturating_mul(2)
                    .clamp(BATCH_BYTES_MIN, BATCH_BYTES),
                Ordering::Relaxed,
            );
        }

        let leader_checkpoint = SeqNo(response.global_checkpoint);
        self.progress
            .note(leader_checkpoint, self.shard.confirmed_checkpoint());
        self.incarnation.send_replace(response.incarnation);
        self.progress.note_answer(response.bytes_behind);
        self.progress.count_read(response.operations.len());

        let mut batch = Batch {
            bytes: bytes_of(&response.operations),
            responses: 1,
            operations: response.operations.into_iter().map(from_wire).collect(),
            leader_checkpoint,
            mapping_version: response.mapping_version,
            leader: LeaderVersions {
                settings: response.settings_version,
                aliases: response.aliases_version,
            },
            is_lease_fresh: response.lease_is_fresh,
        };

        // Nothing is queued after a gap.
        let mut cursors = self.cursors.lock();
        check_order(&batch.operations, cursors.received.next())?;
        if let Some(last) = batch.operations.last() {
            cursors.received = last.seq_no;
            cursors.op_term = Some(last.op_term);
            if last.seq_no < leader_checkpoint {
                self.backlog.notify_one();
            }
        }
        drop(cursors);

        // Responses that arrive while a batch is applied become one batch, with the versions of the
        // latest.
        self.queue.send_modify(|queue| {
            if let Some(mut before) = queue.batch.take() {
                before.operations.append(&mut batch.operations);
                batch = Batch {
                    operations: before.operations,
                    bytes: before.bytes + batch.bytes,
                    responses: before.responses + 1,
                    ..batch
                };
            }
            queue.batch = Some(batch);
        });
        planted!(ConfirmedOnReceipt, self.news.notify_one());
        Ok(())
    }

    fn bytes_max(&self) -> u32 {
        let share = share_of(
            *NODE_MEMORY,
            self.task.services.following.load(Ordering::Relaxed),
        );
        self.task.batch_bytes.load(Ordering::Relaxed).min(share)
    }

    /// Returns the maximum operations per batch: the index setting if set, otherwise the cluster
    /// setting.
    fn operations_max(&self, state: &ClusterState) -> u32 {
        let own = state
            .index_by_uuid(&self.entry.follower_uuid)
            .and_then(|index| INDEX_OPS_BATCH_SIZE.explicit(&index.settings));
        own.unwrap_or_else(|| OPS_BATCH_SIZE.get(state))
    }
}

/// Returns the stream of messages to the leader. It begins with `first` and ends when the sender is
/// dropped. If several messages are pending, only the latest is sent.
pub(super) fn requests(
    first: wire::FollowRequest,
) -> (
    watch::Sender<wire::FollowRequest>,
    BoxStream<'static, wire::FollowRequest>,
) {
    let (sender, receiver) = watch::channel(wire::FollowRequest::default());
    let later = futures::stream::unfold(receiver, |mut receiver| async move {
        receiver.changed().await.ok()?;
        let request = receiver.borrow_and_update().clone();
        Some((request, receiver))
    });
    (sender, futures::stream::iter([first]).chain(later).boxed())
}

/// Returns the batch size limit per shard, in bytes, when a node with this much memory runs
/// `following` shard tasks. Pure.
fn share_of(memory_bytes: u64, following: usize) -> u32 {
    let node_bytes = NODE_BYTES_MAX.min(memory_bytes / MEMORY_PART);
    u32::try_from(node_bytes / 2 / following.max(1) as u64)
        .unwrap_or(u32::MAX)
        .clamp(BATCH_BYTES_MIN, BATCH_BYTES)
}

/// Checks that the leader sent consecutive sequence numbers starting at `from`.
fn check_order(operations: &[LoggedOperation], from: SeqNo) -> Result<()> {
    for (expected, operation) in (from.0..).zip(operations) {
        if operation.seq_no.0 != expected {
            let detail = format!("the leader sent [{}]", operation.seq_no);
            return Err(Error::HistoryMismatch {
                seq_no: expected,
                detail,
            });
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn operation(seq_no: i64) -> LoggedOperation {
        from_wire(wire::Operation {
            seq_no,
            ..wire::Operation::default()
        })
    }

    #[test]
    fn a_gap_a_duplicate_or_a_wrong_start_is_rejected() {
        assert!(check_order(&[operation(3), operation(4)], SeqNo(3)).is_ok());
        assert!(check_order(&[operation(3), operation(5)], SeqNo(3)).is_err());
        assert!(check_order(&[operation(3), operation(3)], SeqNo(3)).is_err());
        assert!(check_order(&[operation(4)], SeqNo(3)).is_err());
    }

    #[test]
    fn many_followers_share_the_memory_of_their_node() {
        assert_eq!(
            [0, 1, 16].map(|shards| share_of(64 << 30, shards)),
            [BATCH_BYTES; 3]
        );
        assert_eq!(share_of(64 << 30, 64), BATCH_BYTES / 4);
        assert_eq!(share_of(256 << 20, 8), 1 << 20);
        assert_eq!(share_of(64 << 30, 100_000), BATCH_BYTES_MIN);
    }
}
