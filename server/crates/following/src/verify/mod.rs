//! Compares follower indices with their leaders.
//!
//! The node of a shard's primary compares it. All nodes work at once, each on a few shards and at
//! the pace of `plugins.replication.verify.max_bytes_per_sec`.

mod progress;
mod shard;

pub use super::reports::{Depth, Difference, ShardProgress, VerifiedShard};
pub use progress::VerifyProgress;

use super::CcrServices;
use super::api::{entry_of, refuse_member};
use parking_lot::Mutex;
use std::collections::{BTreeMap, VecDeque};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::ask::{STATS_TIMEOUT, ask};
use tandem_common::env::clock;
use tandem_common::{Backoff, Context, Error, NodeId, Result, join_all, retry};
use tandem_state::ClusterState;

/// How many shards a node compares at a time. While one waits for its pin or for the leader,
/// another uses the throttle.
const SHARDS_PER_NODE: usize = 2;
/// How often a task asks a node how far it has come in a shard.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);
/// How often a task tries a shard again, so that a node that restarts or a primary that moves does
/// not cost hours of work.
const RETRIES: usize = 6;
/// The pauses before those attempts double from the first to the longest.
const RETRY_PAUSES: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(60));

/// How to compare.
#[derive(Clone, Debug)]
pub struct VerifyOptions {
    /// How closely.
    pub depth: Depth,
    /// Set for a background task, which reports its progress and tries a shard again after an error
    /// that may pass.
    pub task: Option<Arc<VerifyProgress>>,
}

/// The result for each index, by name.
pub type VerifiedIndices = Vec<(String, Result<Vec<VerifiedShard>>)>;

/// Checks that an index is a follower that can be verified on its own.
///
/// # Errors
/// No replication is in progress, or the index is in a group.
pub fn check_verifiable(state: &ClusterState, context: &Context, index: &str) -> Result<()> {
    refuse_member(state, context, index, "_verify")?;
    entry_of(state, index)?;
    Ok(())
}

/// Compares every shard of a follower index, which may be the member of a group.
///
/// # Errors
/// No replication is in progress, a shard is not active, the leader does not respond, or the
/// deadline passes.
#[tandem_common::boxed]
pub async fn verify_index(
    services: &CcrServices,
    context: &Context,
    index: &str,
    options: &VerifyOptions,
) -> Result<Vec<VerifiedShard>> {
    let verified = verify_indices(services, context, &[index.to_owned()], options)
        .await
        .pop();
    verified.map_or_else(
        || Err(Error::internal("a verification has no result")),
        |(_, shards)| shards,
    )
}

/// As [`verify_index`], for several. The failure of one does not stop the others.
#[tandem_common::boxed]
pub async fn verify_indices(
    services: &CcrServices,
    context: &Context,
    indices: &[String],
    options: &VerifyOptions,
) -> VerifiedIndices {
    let state = services.cluster.state();
    let mut queues = BTreeMap::<Option<NodeId>, Mutex<VecDeque<(usize, u32)>>>::new();
    let mut outcomes = Vec::new();
    for (at, index) in indices.iter().enumerate() {
        let follower = entry_of(&state, index).and_then(|_| state.index(index));
        outcomes.push(follower.map(|follower| {
            for shard in 0..follower.number_of_shards() {
                queues
                    .entry(state.primary_node(&follower.uuid, shard).cloned())
                    .or_default()
                    .get_mut()
                    .push_back((at, shard));
            }
            Vec::new()
        }));
    }
    drop(state);
    if let Some(progress) = &options.task {
        progress.expect(queues.values().map(|queue| queue.lock().len()).sum());
    }

    let run = Run {
        services,
        context,
        indices,
        options,
        outcomes: Mutex::new(outcomes),
    };
    join_all(
        queues
            .values()
            .flat_map(|queue| [queue; SHARDS_PER_NODE])
            .map(|queue| run.work_off(queue)),
    )
    .await;

    let mut outcomes = run.outcomes.into_inner();
    outcomes
        .iter_mut()
        .flatten()
        .for_each(|shards| shards.sort_by_key(|verified| verified.shard));
    indices.iter().cloned().zip(outcomes).collect()
}

/// One verification.
struct Run<'a> {
    services: &'a CcrServices,
    context: &'a Context,
    indices: &'a [String],
    options: &'a VerifyOptions,
    /// For each of `indices`, its shards that have been compared, or its first error.
    outcomes: Mutex<Vec<Result<Vec<VerifiedShard>>>>,
}

impl Run<'_> {
    /// Compares the shards of a queue one after the other. A shard is given by the position of its
    /// index, and its number.
    async fn work_off(&self, queue: &Mutex<VecDeque<(usize, u32)>>) {
        let next = || queue.lock().pop_front();
        while let Some((at, shard)) = next() {
            let index = &self.indices[at];
            let has_failed = self.outcomes.lock()[at].is_err();
            let outcome = if has_failed {
                None
            } else {
                Some(self.compare_in_time(index, shard).await)
            };
            if let Some(progress) = &self.options.task {
                progress.finish(
                    index,
                    shard,
                    outcome.as_ref().and_then(|outcome| outcome.as_ref().ok()),
                );
            }
            match (&mut self.outcomes.lock()[at], outcome) {
                (Ok(shards), Some(Ok(verified))) => shards.push(verified),
                (of_index @ Ok(_), Some(Err(error))) => *of_index = Err(error),
                _ => {}
            }
        }
    }

    #[tandem_common::boxed]
    async fn compare_in_time(&self, index: &str, shard: u32) -> Result<VerifiedShard> {
        let late = || Error::Timeout {
            reason: format!("index [{index}] was not verified: the [timeout] has passed"),
        };
        if self.context.remaining().is_zero() {
            return Err(late());
        }
        let mut retries = 0..if self.options.task.is_some() {
            RETRIES
        } else {
            0
        };
        let is_paused = || {
            self.services
                .cluster
                .state()
                .replications
                .get(index)
                .is_some_and(|entry| entry.is_paused())
        };
        let should_retry =
            |error: &Error| error.is_retryable() && !is_paused() && retries.next().is_some();
        let attempts = retry(
            Backoff::new(RETRY_PAUSES.0, RETRY_PAUSES.1, Duration::ZERO),
            || self.compare(index, shard),
            should_retry,
        );
        let outcome = clock::timeout(self.context.remaining(), attempts).await;
        // A request to another node fails at the same moment, with an error that says less.
        let outcome = outcome
            .filter(|outcome| outcome.is_ok() || !self.context.remaining().is_zero())
            .unwrap_or_else(|| Err(late()));
        outcome.map_err(|error| name_pause(&self.services.cluster.state(), index, error))
    }

    /// Has the node that holds the primary now compare a shard.
    #[tandem_common::boxed]
    async fn compare(&self, index: &str, shard: u32) -> Result<VerifiedShard> {
        let state = self.services.cluster.state();
        let source = self.services.source_of(entry_of(&state, index)?);
        let uuid = &state.index(index)?.uuid;
        let node = match state.primary_node(uuid, shard) {
            Some(node) if state.is_primary_started(uuid, shard) => node.clone(),
            _ => {
                return Err(Error::UnavailableShards {
                    reason: format!("[{index}][{shard}] primary shard is not active"),
                });
            }
        };
        drop(state);

        let comparing = source.verify_shard(
            self.services,
            self.context,
            &node,
            index,
            shard,
            self.options.depth,
        );
        let Some(progress) = self.options.task.as_deref() else {
            return comparing.await;
        };
        tokio::select! {
            biased;
            verified = comparing => verified,
            never = self.watch(&node, index, shard, progress) => match never {},
        }
    }

    async fn watch(
        &self,
        node: &NodeId,
        index: &str,
        shard: u32,
        progress: &VerifyProgress,
    ) -> Infallible {
        loop {
            clock::sleep(PROGRESS_INTERVAL).await;
            // The comparison itself reports a node that fails.
            if let Ok(reached) = ask(
                self.services,
                self.context,
                node,
                ProgressOfShard(index.to_owned(), shard),
                STATS_TIMEOUT,
            )
            .await
            {
                progress.advance(index, shard, reached);
            }
        }
    }
}

/// Adds the pause of a follower to a timeout. A paused follower is not refused at once, because one
/// that is level can be verified.
fn name_pause(state: &ClusterState, index: &str, error: Error) -> Error {
    let paused = state
        .replications
        .get(index)
        .filter(|entry| entry.is_paused());
    let (Error::Timeout { reason }, Some(entry)) = (&error, paused) else {
        return error;
    };
    let target = state.group_of_follower(index).map_or_else(
        || index.to_owned(),
        |group| format!("_group/{}", group.name),
    );
    Error::Timeout {
        reason: format!(
            "{reason}; its replication is paused ({}); if it is behind its leader, resume it with \
             [/_plugins/_replication/{target}/_resume] and verify again",
            entry.reason
        ),
    }
}

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// Verifies that a follower shard has the same contents as its leader.
    VerifyShard(index: String, shard: u32) -> VerifiedShard, "Verify" => "Verified" { shard::verify_shard(services, &index, shard).await }

    /// Returns how far the comparison of a shard has come.
    ProgressOfShard(index: String, shard: u32) -> ShardProgress, "VerifyProgress" => "VerifyProgress" {
        let key = (entry_of(&services.cluster.state(), &index)?.follower_uuid.clone(), shard);
        Ok(services.follow_progress(&key).map(|progress| *progress.compared.lock()).unwrap_or_default())
    }
}
