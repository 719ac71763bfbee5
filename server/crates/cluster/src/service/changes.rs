//! Queues and batches cluster state changes, and commits them through Raft.
//!
//! Changes wait in one bounded queue. When a batch slot is free, the waiting changes form the next
//! batch, up to the size of a chunk. A larger change goes through the queue in chunks.

use super::{ClusterService, RETRY_PAUSE, confirmed, guarded, limits, timed_out};
use crate::raft::{Submission, not_discovered};
use bytes::Bytes;
use futures::future::{self, BoxFuture, FutureExt as _};
use futures::stream::{self, StreamExt as _, TryStreamExt as _};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::{clock, rng};
use tandem_common::json::to_bytes;
use tandem_common::wording::named_group;
use tandem_common::{Backoff, Context, Error, Result, Subject, Tasks, budget, planted, retry};
use tandem_proto::cluster as wire;
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::chunk::{CHUNK_BYTES, Chunk};
use tandem_state::encoding::Encoded as _;
use tandem_state::facts::Facts;
use tokio::sync::{mpsc, oneshot};

/// How many changes may wait; more are refused with 429.
pub(super) const QUEUE_MAX: usize = 10_000;
/// A client's change of this size is [rehearsed](rehearse).
const DRY_RUN_BYTES_MIN: usize = 64 << 10;
/// The maximum number of changes in one log entry.
const BATCH_MAX: usize = 256;
/// The timeout for forwarding a batch to the cluster manager, after which the batch is resent.
const HAND_OVER_LIMIT: Duration = Duration::from_secs(3);
/// How long a batch is retried while there is no cluster manager. By then the submitter has timed
/// out or retried.
const BATCH_LIMIT: Duration = Duration::from_secs(30);
/// The maximum jitter added to the pause before a batch is sent again.
const RETRY_SPREAD: Duration = Duration::from_millis(20);
/// The maximum number of batches in flight. With several, a slow batch does not block the others.
const BATCHES_MAX: usize = 8;

/// A queued change and the channel for its result.
pub(super) struct Waiting {
    order: u64,
    /// The size of its JSON.
    bytes: usize,
    submission: Submission,
    answer: oneshot::Sender<Result<u64>>,
}

/// Whether a command holds definitions as a client has written them. Others, such as a promotion,
/// must pass even on a busy node.
fn is_written_by_client(command: &Command) -> bool {
    matches!(
        command,
        Command::CreateIndex(_)
            | Command::PutMapping(_)
            | Command::PutTemplate(_)
            | Command::UpdateAliases(_)
            | Command::UpdateClusterSettings(_)
            | Command::UpdateIndexSettings(_)
    )
}

/// Applies a large command to a copy of the state. Once it is committed, every node must apply it
/// whatever that costs, and again after a restart. So that of a client must fit the budget of its
/// request, and one that the cluster manager sees only in chunks must not panic.
async fn rehearse(command: Command, bytes: usize, state: Arc<ClusterState>) -> Result<Command> {
    let is_budgeted =
        bytes >= DRY_RUN_BYTES_MIN && budget::limits().is_some() && is_written_by_client(&command);
    if !is_budgeted && bytes <= CHUNK_BYTES {
        return Ok(command);
    }
    let apply = move || {
        // The command's own errors are for the real state to decide.
        command
            .apply(
                &mut ClusterState::clone(&state),
                &mut Facts::new(0, clock::wall_millis()),
            )
            .ok();
        Ok(command)
    };
    if is_budgeted {
        blocking::run_stoppable(Lane::Short, apply).await
    } else {
        blocking::run_in(Lane::Express, apply).await
    }
}

/// Warns of a new index whose name a followed group may come to need. A standby refuses it instead.
fn warn_if_covered(state: &ClusterState, context: &Context, command: &Command) {
    let Some(index) = command.created_index() else {
        return;
    };
    for group in state.groups.values().filter(|group| {
        group.is_followed() && !group.options.standby && group.would_cover(state, index)
    }) {
        let index = &index.name;
        let name = &group.name;
        let leader = &group.peer.name;
        context.warnings.extend([format!(
            "[{index}] is retired if [{leader}] creates that index: {} covers it",
            named_group(name)
        )]);
    }
}

impl ClusterService {
    /// Submits a command and returns the cluster state once this node has applied it.
    ///
    /// # Errors
    /// The command's own error; an oversized command; a full queue;
    /// `cluster_manager_not_discovered_exception` if there is no cluster manager or the deadline
    /// passes. After a timeout, the change may still be committed. The same holds for a change to
    /// the indices of a replication group that fails because this cluster does not hold the lead,
    /// or because its synchronous follower does not confirm it.
    #[tandem_common::boxed]
    pub async fn submit(&self, context: &Context, command: Command) -> Result<Arc<ClusterState>> {
        context.audit.with(|details| {
            details
                .indices
                .extend(tandem_state::command::changed_by(&self.state(), &command).0)
        });
        // Only a request has a user, so this is not part of applying the command.
        if command.carried_definitions(&self.state()).is_some() {
            self.state().drills.refuse_test_user(&context.subject)?;
        }
        let guarded = guarded::indices(&self.state(), &command);
        for index in &guarded {
            self.wait_for_lead(context, index).await?;
        }
        warn_if_covered(&self.state(), context, &command);
        let awaited = confirmed::Change::of(self.state(), context, &command);
        let (command, json) = blocking::run_in(Lane::Express, move || {
            command.encode().map(|json| (command, json))
        })
        .await?;
        let command = rehearse(command, json.len(), self.state()).await?;
        let applied = async {
            let version = self.commit(rng::next_u64(), command, &json)?.await?;
            let mut states = self.watch();
            let state = states
                .wait_for(|state| state.version >= version)
                .await
                .map_err(|_| stopping())?;
            Ok(Arc::clone(&state))
        };
        let state = clock::timeout(context.remaining(), applied)
            .await
            .unwrap_or_else(|| Err(timed_out()))?;
        if let Some(change) = awaited {
            self.wait_for_follower(context, &change, &state).await?;
        }
        guarded
            .iter()
            .try_for_each(|index| self.check_still_holds_lead(index))?;
        Ok(state)
    }

    /// Queues a command, whole or in chunks. The future resolves to the version of the state that
    /// includes it.
    fn commit(&self, id: u64, command: Command, json: &[u8]) -> Result<BoxFuture<'_, Result<u64>>> {
        let json = str::from_utf8(json).map_err(|error| Error::internal(error.to_string()))?;
        // Fail only this command, not the whole batch that it was forwarded in.
        if let Err(refusal) = limits::check(json) {
            return Ok(future::err(refusal).boxed());
        }
        if json.len() <= CHUNK_BYTES || matches!(command, Command::Chunk(_)) {
            return Ok(self
                .enqueue(Submission { id, command }, json.len())?
                .boxed());
        }
        let mut chunks = Chunk::split(id, json);
        let send = move |id, chunk| async move {
            self.enqueue(
                Submission {
                    id,
                    command: Command::Chunk(chunk),
                },
                CHUNK_BYTES,
            )?
            .await
        };
        let last = chunks
            .pop()
            .ok_or_else(|| Error::internal("a command without text"))?;
        Ok(Box::pin(async move {
            // Queue no more chunks than can be in flight, so that another change waits for at most
            // one chunk.
            let sent = stream::iter(chunks)
                .map(|chunk| send(rng::next_u64(), chunk))
                .buffer_unordered(BATCHES_MAX);
            sent.try_collect::<Vec<u64>>().await?;
            send(id, last).await
        }))
    }

    fn enqueue(
        &self,
        submission: Submission,
        bytes: usize,
    ) -> Result<impl Future<Output = Result<u64>> + use<>> {
        let (answer, outcome) = oneshot::channel();
        let order = self.pending.add(&submission.command);
        let sent = self.queue.try_send(Waiting {
            order,
            bytes,
            submission,
            answer,
        });
        if sent.is_err() {
            self.pending.end(&[order]);
        }
        sent.map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => Error::Rejected {
                reason: format!("rejected: [{QUEUE_MAX}] changes of the cluster state are waiting"),
            },
            mpsc::error::TrySendError::Closed(_) => stopping(),
        })?;
        Ok(async { outcome.await.map_err(|_| stopping())? })
    }

    /// Commits changes that another node has forwarded.
    ///
    /// # Errors
    /// This node is not the cluster manager, which fails the whole request.
    #[tandem_common::boxed]
    pub async fn answer_submit(
        &self,
        context: &Context,
        request: wire::SubmitRequest,
    ) -> Result<wire::SubmitResponse> {
        // A node that an unsafe bootstrap has left out may still take this one for its cluster
        // manager.
        if !self.is_manager() || matches!(context.subject, Subject::RemoteCluster { .. }) {
            return Err(not_discovered());
        }
        let mut waiting = Vec::with_capacity(request.submissions.len());
        for submission in request.submissions {
            waiting.push(self.commit(
                submission.id,
                Command::decode(&submission.command)?,
                &submission.command,
            )?);
        }
        let mut response = wire::SubmitResponse::default();
        for outcome in waiting {
            match outcome.await {
                Ok(version) => {
                    response.version = response.version.max(version);
                    response.outcomes.push(Bytes::new());
                }
                // Consensus failed and the command was not rejected, so the caller retries.
                Err(error @ Error::ClusterManagerNotDiscovered { .. }) => return Err(error),
                Err(error) => response.outcomes.push(to_bytes(&error)?),
            }
        }
        Ok(response)
    }
}

fn stopping() -> Error {
    Error::ClusterManagerNotDiscovered {
        reason: "the node is stopping".into(),
    }
}

/// Waits for the changes of the next log entry. Returns `None` when the node stops.
async fn next_batch(waiting: &mut mpsc::Receiver<Waiting>) -> Option<Vec<Waiting>> {
    let first = waiting.recv().await?;
    let mut bytes = first.bytes;
    let mut batch = vec![first];
    while bytes < CHUNK_BYTES
        && batch.len() < BATCH_MAX
        && let Ok(next) = waiting.try_recv()
    {
        bytes += next.bytes;
        batch.push(next);
    }
    Some(batch)
}

pub(super) async fn run_batches(
    service: ClusterService,
    mut waiting: mpsc::Receiver<Waiting>,
    tasks: Tasks,
) {
    let turns = Arc::new(tokio::sync::Semaphore::new(BATCHES_MAX));
    loop {
        let Ok(turn) = Arc::clone(&turns).acquire_owned().await else {
            return;
        };
        let Some(batch) = next_batch(&mut waiting).await else {
            return;
        };
        let orders: Vec<u64> = batch
            .iter()
            .map(|waiting: &Waiting| waiting.order)
            .collect();
        let (submissions, responses): (Vec<_>, Vec<_>) = batch
            .into_iter()
            .map(|waiting| (waiting.submission, waiting.answer))
            .unzip();
        let service = service.clone();
        service.pending.begin(&orders);
        tasks.spawn("cluster-state-batch", async move {
            let outcomes = match commit_batch(&service, &submissions).await {
                Ok(outcomes) => outcomes,
                Err(error) => responses.iter().map(|_| Err(error.clone())).collect(),
            };
            for (response, outcome) in responses.into_iter().zip(outcomes) {
                // The submitter may have stopped waiting, which does not affect the change.
                let _ = response.send(outcome);
            }
            service.pending.end(&orders);
            drop(turn);
        });
    }
}

/// Commits a batch, locally or through the cluster manager. Returns for each change the version of
/// the state that includes it.
async fn commit_batch(
    service: &ClusterService,
    submissions: &[Submission],
) -> Result<Vec<Result<u64>>> {
    let give_up = clock::now() + BATCH_LIMIT;
    let commit = || async {
        let attempt = match service.manager_address() {
            Ok(None) => propose(service, submissions).await,
            Ok(Some(address)) => {
                // Retry as soon as the cluster manager changes. The submission ids deduplicate
                // whatever the old one committed.
                tokio::select! {
                    biased;
                    outcome = forward_to_manager(service, &address, submissions) => outcome,
                    () = await_manager_change(service) => Err(not_discovered()),
                }
            }
            Err(error) => Err(error),
        };
        planted!(UnknownTakenForAgreed, {
            if attempt.is_err()
                && submissions
                    .iter()
                    .all(|one| matches!(one.command, Command::UpdateAliases(_)))
            {
                return Ok(submissions.iter().map(|_| Ok(0)).collect());
            }
        });
        attempt
    };
    retry(
        Backoff::new(RETRY_PAUSE, RETRY_PAUSE, RETRY_SPREAD),
        commit,
        |error: &Error| error.is_retryable() && clock::now() < give_up,
    )
    .await
}

/// Waits until the cluster manager changes.
async fn await_manager_change(service: &ClusterService) {
    let mut changes = service.raft.changes();
    let now = service.raft.leader();
    while service.raft.leader() == now {
        if changes.changed().await.is_err() {
            return std::future::pending().await;
        }
    }
}

async fn propose(service: &ClusterService, submissions: &[Submission]) -> Result<Vec<Result<u64>>> {
    let outcome = service.raft.propose(submissions.to_vec()).await?;
    let version = outcome.version;
    Ok(outcome
        .outcomes
        .into_iter()
        .map(|outcome| outcome.map(|()| version))
        .collect())
}

async fn forward_to_manager(
    service: &ClusterService,
    address: &str,
    submissions: &[Submission],
) -> Result<Vec<Result<u64>>> {
    let mut request = wire::SubmitRequest::default();
    for submission in submissions {
        request.submissions.push(wire::Submission {
            id: submission.id,
            command: submission.command.encode()?,
        });
    }
    // Every resend is another entry, which would keep slow disks from ever catching up.
    let timeout = HAND_OVER_LIMIT + service.slow_disk_allowance() * BATCHES_MAX as u32;
    let response = service.peers.submit(address, request, timeout).await?;
    if response.outcomes.len() != submissions.len() {
        return Err(Error::internal(
            "the cluster manager did not answer for each change",
        ));
    }
    let version = response.version;
    let outcome = |outcome: Bytes| match outcome.is_empty() {
        true => Ok(version),
        false => Err(serde_json::from_slice(&outcome)
            .unwrap_or_else(|error| Error::internal(error.to_string()))),
    };
    Ok(response.outcomes.into_iter().map(outcome).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_state::command::Reroute;

    #[tokio::test]
    async fn a_batch_ends_at_the_size_of_a_chunk() {
        let (queue, mut waiting) = mpsc::channel(10);
        for order in 0..5 {
            let submission = Submission {
                id: order,
                command: Command::Reroute(Reroute::default()),
            };
            assert!(
                queue
                    .try_send(Waiting {
                        order,
                        bytes: CHUNK_BYTES / 2,
                        submission,
                        answer: oneshot::channel().0
                    })
                    .is_ok()
            );
        }
        for expected in [2, 2, 1] {
            assert_eq!(next_batch(&mut waiting).await.unwrap().len(), expected);
        }
    }
}
