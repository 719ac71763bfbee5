//! Bootstraps a follower shard: takes a retention lease on the leader, copies the files of a pinned
//! commit, and opens the shard.

use super::copy::{Copying, EarlierAttempts};
use super::pace::RecoveryThrottle;
use super::progress::RecoveryProgress;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_cluster::transport::RemoteClusters;
use tandem_common::env::clock;
use tandem_common::{Action, Backoff, Context, Error, IndexUuid, Result, log};
use tandem_proto::history as wire;
use tandem_shard::{IndexShard, OpenShard};
use tandem_state::alter::final_name;
use tandem_state::command::{Command, PauseReplication};
use tandem_state::{ClusterState, IndexMetadata, ReplicationState};

/// The initial backoff between attempts. It doubles each time.
const RETRY_FIRST: Duration = Duration::from_millis(500);
/// The maximum backoff.
const RETRY_MAX: Duration = Duration::from_secs(10);
/// The maximum jitter added to each backoff.
const RETRY_SPREAD: Duration = Duration::from_millis(250);
/// A new index is followed as soon as it exists, so for this long it is no surprise that its
/// primary has not started.
const START_GRACE: Duration = Duration::from_secs(10);
/// The bootstrap fails after this many attempts have received corrupt data.
const DAMAGED_MAX: usize = 3;
/// The timeout for checking whether the leader index exists.
const DESCRIBE_LIMIT: Duration = Duration::from_secs(10);
const ACTION: Action = Action("indices:data/read/plugins/replication/file_chunk");

/// The source and the target of a bootstrap.
pub struct Source<'a> {
    /// The alias of the leader cluster.
    pub alias: &'a str,
    /// The leader index.
    pub index: &'a str,
    /// The UUID of the leader index.
    pub uuid: &'a IndexUuid,
    /// The follower index.
    pub follower: &'a IndexMetadata,
    /// The shard.
    pub shard: u32,
}

impl Source<'_> {
    /// The `leader_cluster_role` of the replication; empty if it has none.
    fn role(&self, state: &ClusterState) -> String {
        let roles = state
            .replications
            .get(&self.follower.name)
            .and_then(|entry| entry.roles.as_ref());
        roles.map(|roles| roles.leader.clone()).unwrap_or_default()
    }
}

/// Returns the id of a follower shard's retention lease on its leader. The id includes the
/// follower's cluster and index UUIDs, so that followers with the same names do not share a lease.
pub fn lease_id(state: &ClusterState, follower: &IndexMetadata, shard: u32) -> String {
    format!(
        "replication:{}:{}:[{}/{}][{shard}]",
        state.cluster_name,
        state.cluster_uuid,
        final_name(follower.wanted_name()),
        follower.uuid
    )
}

/// Returns the `source` of a follower's retention leases.
pub fn lease_source(state: &ClusterState) -> String {
    format!("replication:{}:{}", state.cluster_name, state.cluster_uuid)
}

/// Copies a shard from its leader and opens it. Retries transient errors. On any other error, marks
/// the replication as failed, which deletes the follower index, and waits to be cancelled. Fails
/// only if the disk has no room, so that another node is tried.
#[tandem_common::boxed]
pub async fn copy(
    cluster: &ClusterService,
    remotes: &RemoteClusters,
    source: &Source<'_>,
    open: &(dyn Fn() -> Result<OpenShard> + Sync),
    (progress, pace): (&RecoveryProgress, &RecoveryThrottle),
) -> Result<Arc<IndexShard>> {
    let mut backoff = Backoff::new(RETRY_FIRST, RETRY_MAX, RETRY_SPREAD);
    let began = clock::now();
    let mut damaged = 0;
    let earlier = EarlierAttempts::default();
    loop {
        let error = match attempt(cluster, remotes, source, open, (progress, pace), &earlier).await
        {
            Ok(shard) => return Ok(shard),
            Err(error) if progress.shortage().is_some() => return Err(error),
            Err(error) => error,
        };
        if matches!(error, Error::ShardNotReady { .. }) && clock::now() < began + START_GRACE {
            log::debug!(index = source.follower.name, shard = source.shard, %error, "the leader's shard has not started yet");
        } else {
            log::warn!(index = source.follower.name, shard = source.shard, %error, "copying a shard from its leader failed");
        }
        let state = cluster.state();
        let entry = state
            .replications
            .get(&source.follower.name)
            .filter(|entry| entry.follows(source.follower));
        damaged += usize::from(matches!(error, Error::Corrupt { .. }));
        // A group removes the follower of a deleted index itself.
        let is_for_group = matches!(
            error,
            Error::IndexNotFound { .. } | Error::IndexClosed { .. }
        ) && entry.is_some_and(|entry| entry.is_in_group());
        let may_pass = is_for_group
            || error.is_retryable()
            || (matches!(error, Error::Corrupt { .. }) && damaged < DAMAGED_MAX);
        if !may_pass && let Some(entry) = entry {
            let error = if leader_is_gone(&state, remotes, source).await {
                Error::IndexNotFound {
                    index: source.index.to_owned(),
                }
            } else {
                error
            };
            let pause = PauseReplication {
                follower_index: source.follower.name.clone(),
                state: ReplicationState::Failed,
                reason: error.to_string(),
                cause: None,
                epoch: Some(entry.epoch),
            };
            match cluster
                .submit(
                    &Context::background(ACTION),
                    Command::PauseReplication(pause),
                )
                .await
            {
                Ok(_) => std::future::pending().await,
                Err(refused) => {
                    log::warn!(index = source.follower.name, %refused, "the failure could not be recorded")
                }
            }
        }
        clock::sleep(backoff.step()).await;
    }
}

/// Returns whether the leader reports the index as missing. Deleting an index removes its files, so
/// reads can fail with any error.
async fn leader_is_gone(
    state: &ClusterState,
    remotes: &RemoteClusters,
    source: &Source<'_>,
) -> bool {
    let Ok(remote) = remotes.get(state, source.alias) else {
        return false;
    };
    let request = wire::DescribeIndexRequest {
        index: source.index.to_owned(),
        role: source.role(state),
        feature_level: state.feature_level,
        ..Default::default()
    };
    matches!(
        remote.describe_index(request, DESCRIBE_LIMIT).await,
        Err(Error::IndexNotFound { .. })
    )
}

async fn attempt(
    cluster: &ClusterService,
    remotes: &RemoteClusters,
    source: &Source<'_>,
    open: &(dyn Fn() -> Result<OpenShard> + Sync),
    (progress, pace): (&RecoveryProgress, &RecoveryThrottle),
    earlier: &EarlierAttempts,
) -> Result<Arc<IndexShard>> {
    let state = cluster.state();
    let remote = remotes.get(&state, source.alias)?;
    let shard = wire::ShardRef {
        index: source.index.to_owned(),
        index_uuid: source.uuid.to_string(),
        shard: source.shard,
        role: source.role(&state),
    };
    let calls = remote.calls().await?;
    let copying = Copying {
        earlier,
        calls: &calls,
        shard,
        open,
        progress,
        pace,
        feature_level: state.feature_level,
    };
    progress.comes_from_leader();
    let copied = copying
        .run(
            lease_id(&state, source.follower, source.shard),
            lease_source(&state),
            false,
        )
        .await;
    remote.noted(&calls, copied).await
}
