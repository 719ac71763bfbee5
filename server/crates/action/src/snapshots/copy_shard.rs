//! The snapshot job on a primary: pins one commit, copies its new files into the repository, and
//! reports the outcome.
//!
//! The job starts from a cluster state that contains the snapshot and names this copy as the
//! primary. So the copy has every write that was acknowledged before the snapshot was requested,
//! even if it is demoted meanwhile.

use super::encryption;
use super::jobs::{SnapshotShard, commit, context};
use crate::Services;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Backoff, Error, Result, log, retry};
use tandem_repository::{Progress, Repositories};
use tandem_state::command::snapshots::SnapshotCommand;
use tandem_state::snapshots::{ShardOutcome, ShardSnapshotStats};

/// How long to retry while the primary is not ready.
const NOT_READY_LIMIT: Duration = Duration::from_secs(300);
/// The pause between attempts to copy, and between attempts to report.
const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// The maximum attempts to report an outcome before the shard is copied again.
const REPORTS_MAX: usize = 10;
/// The longest reason that is put into the cluster state, in characters.
const REASON_MAX: usize = 1_000;

/// A guard that lists a running shard snapshot in the status API until it is dropped.
struct Listed<'a> {
    repositories: &'a Repositories,
    key: (String, String, u32),
    progress: Arc<Progress>,
}

impl<'a> Listed<'a> {
    fn new(repositories: &'a Repositories, job: &SnapshotShard) -> Self {
        let key = (job.snapshot.clone(), job.index.clone(), job.shard);
        let progress = Arc::<Progress>::default();
        repositories
            .copies
            .lock()
            .insert(key.clone(), Arc::clone(&progress));
        Self {
            repositories,
            key,
            progress,
        }
    }
}

impl Drop for Listed<'_> {
    fn drop(&mut self) {
        let mut copies = self.repositories.copies.lock();
        if copies
            .get(&self.key)
            .is_some_and(|listed| Arc::ptr_eq(listed, &self.progress))
        {
            copies.remove(&self.key);
        }
    }
}

pub(super) async fn run(services: &Services, job: &SnapshotShard) -> Result<()> {
    let turn = services.repositories.copy_turns.acquire().await;
    let listed = Listed::new(&services.repositories, job);
    let began = clock::now();
    let attempt = || {
        *listed.progress.lock() = ShardSnapshotStats {
            start_millis: clock::wall_millis(),
            ..ShardSnapshotStats::default()
        };
        copy(services, job, &listed.progress)
    };
    let should_retry = |error: &Error| {
        error.is_retryable() && clock::now().saturating_duration_since(began) < NOT_READY_LIMIT
    };
    let outcome = retry(Backoff::constant(RETRY_PAUSE), attempt, should_retry).await.unwrap_or_else(|error| {
        log::warn!(index = job.index, shard = job.shard, %error, "the snapshot of a shard failed");
        let reason = error.to_string().chars().take(REASON_MAX).collect();
        ShardOutcome::Failed { node: Some(services.cluster.local_node().id.clone()), reason }
    });
    drop(turn);
    let report = SnapshotCommand::FinishShard {
        snapshot: job.snapshot.clone(),
        index: job.index.clone(),
        shard: job.shard,
        outcome,
    };
    let mut retries = 1..REPORTS_MAX;
    let should_retry = |error: &Error| error.is_retryable() && retries.next().is_some();
    retry(
        Backoff::constant(RETRY_PAUSE),
        || commit(services, report.clone()),
        should_retry,
    )
    .await
}

async fn copy(
    services: &Services,
    job: &SnapshotShard,
    progress: &Progress,
) -> Result<ShardOutcome> {
    let state = services.cluster.state();
    let ended = || Error::ShardNotReady {
        reason: "the snapshot or its index is gone".into(),
    };
    let snapshot = state
        .snapshots
        .running
        .get(&job.snapshot)
        .ok_or_else(ended)?;
    let running = snapshot.indices.get(&job.index).ok_or_else(ended)?;
    let index = state.index_by_uuid(&running.uuid).ok_or_else(ended)?;
    let repository = services
        .repositories
        .get(&state, &snapshot.repository)
        .await?;
    let base = match &running.base {
        Some(key) => repository.shard_record(key, job.shard).await.unwrap_or_else(|error| {
            log::warn!(index = job.index, shard = job.shard, %error, "the previous snapshot cannot be read; all files are copied");
            None
        }),
        None => None,
    };
    let cipher = encryption::key_of_running(snapshot)?.map(|key| key.data_cipher());
    let waiting = context();
    let shard = services.indices.primary(&waiting, index, job.shard).await?;
    let copied = match shard.acquire_acknowledged_commit(waiting.deadline).await {
        Ok(pinned) => {
            repository
                .store_shard(
                    &job.snapshot,
                    &Arc::new(pinned),
                    base.as_ref(),
                    cipher.as_ref(),
                    progress,
                )
                .await
        }
        Err(error) => Err(error),
    };
    // The files of a copy that has relocated or failed may be gone. That does not fail the
    // snapshot: the next primary takes over.
    copied.map_err(
        |error| match shard.is_closed() || shard.failure().is_some() {
            true => Error::ShardNotReady {
                reason: error.to_string(),
            },
            false => error,
        },
    )
}
