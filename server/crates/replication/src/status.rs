//! The replication status of an index. It is built from the follower's state and a request to the leader with a short timeout.

use super::{CcrServices, delay, roles, synchronous};
use crate::requests::GetShardStatus;
use crate::sections::{DelayStatus, RestLeaderStatus, SynchronousStatus};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_action::ask::ask;
use tandem_common::env::clock;
use tandem_common::{Context, Error, HistoryId, PrimaryTerm, Result, SeqNo, log};
use tandem_indices::recovery::bootstrap;
use tandem_proto::history as wire;
use tandem_state::allocation::unplaced::{self, Unplaced};
use tandem_state::{ClusterState, CopyState, IndexMetadata, ReplicationEntry, ReplicationState, ShardDelta};

/// The timeout for fetching the leader's checkpoint. After it, the last known checkpoint is shown.
const ASK_LIMIT: Duration = Duration::from_secs(1);
/// The number of indices whose status is collected concurrently.
const INDICES_AT_ONCE: usize = 256;

/// What the replication of an index is doing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FollowerState {
    /// The index is not a follower.
    #[default]
    NotInProgress,
    /// Replication has started, and no shard has reported yet or a primary has no node.
    Running,
    /// The shards copy the files of the leader.
    Bootstrapping,
    /// The shards apply the operations of the leader.
    Syncing,
    /// Replication is paused.
    Paused,
    /// Replication could not start.
    Failed,
}

impl FollowerState {
    /// Returns OpenSearch's name for the state.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::NotInProgress => "REPLICATION NOT IN PROGRESS",
            Self::Running => "RUNNING",
            Self::Bootstrapping => "BOOTSTRAPPING",
            Self::Syncing => "SYNCING",
            Self::Paused => "PAUSED",
            Self::Failed => "FAILED",
        }
    }
}

impl From<ReplicationState> for FollowerState {
    fn from(state: ReplicationState) -> Self {
        match state {
            ReplicationState::Running => Self::Running,
            ReplicationState::Paused => Self::Paused,
            ReplicationState::Failed => Self::Failed,
        }
    }
}

/// The replication status of an index.
#[derive(Clone, Debug, Default)]
pub struct ReplicationStatus {
    /// What the replication is doing.
    pub status: FollowerState,
    /// The details; `None` if no replication is in progress.
    pub details: Option<StatusDetails>,
}

/// The details of a replication status.
#[derive(Clone, Debug, Default)]
pub struct StatusDetails {
    /// The reason for the current state.
    pub reason: String,
    /// The alias of the leader cluster.
    pub leader_alias: String,
    /// The leader index.
    pub leader_index: String,
    /// The follower index.
    pub follower_index: String,
    /// Totals over the syncing shards; `None` if there are none.
    pub syncing: Option<SyncingDetails>,
    /// Totals over the bootstrapping shards; `None` if no shard reported any status.
    pub bootstrap: Option<BootstrapDetails>,
    /// Per shard; shown with `verbose`.
    pub shards: Vec<ShardStatus>,
    /// The lag behind the leader; `None` unless a shard is syncing.
    pub lag: Option<Lag>,
    /// The current or last delta resync of each shard that has one.
    pub deltas: BTreeMap<u32, ShardDelta>,
    /// The copies that no node can take.
    pub unplaced: Vec<Unplaced>,
    /// The group of the index, if it is in one.
    pub group: Option<String>,
    /// `tandem.synchronous`, if the leader lists this follower as synchronous.
    pub synchronous: Option<SynchronousStatus>,
    /// `tandem.delay`, if operations are held back.
    pub delay: Option<DelayStatus>,
    /// `tandem.rest_leader`, if the leader is followed over its REST API.
    pub rest_leader: Option<RestLeaderStatus>,
}

/// `syncing_details`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SyncingDetails {
    /// The leader's global checkpoint.
    pub leader_checkpoint: i64,
    /// The follower's global checkpoint.
    pub follower_checkpoint: i64,
    /// The follower's next sequence number.
    pub seq_no: i64,
}

/// `bootstrap_details`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct BootstrapDetails {
    /// Bytes to copy.
    pub bytes_total: u64,
    /// Bytes copied.
    pub bytes_recovered: u64,
    /// The percentage of bytes copied, 0 to 100.
    pub bytes_percent: f64,
    /// Files to copy.
    pub files_total: u64,
    /// Files copied.
    pub files_recovered: u64,
    /// The percentage of files copied, 0 to 100.
    pub files_percent: f64,
    /// The start time, in epoch milliseconds.
    pub start_time: i64,
    /// The elapsed time, in milliseconds.
    pub running_time: i64,
}

/// One shard of a verbose status.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ShardStatus {
    /// The shard is replicating the leader's operations.
    Syncing {
        /// `[index][0]`.
        shard_id: String,
        /// The checkpoints.
        details: SyncingDetails,
        /// The lag behind the leader.
        lag: Lag,
        /// The state of the contact with the leader.
        leader: LeaderContact,
    },
    /// The shard is copying files or running a delta resync.
    Bootstrapping {
        /// `[index][0]`.
        shard_id: String,
        /// The progress.
        details: BootstrapDetails,
        /// The last error that interrupted the shard.
        failure: Option<Error>,
        /// The time of that error, in epoch milliseconds. Nodes of earlier releases omit it.
        failed_millis: Option<i64>,
    },
}

/// The state of a follower shard's contact with its leader.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct LeaderContact {
    /// Whether the leader responded to this status request.
    pub is_reachable: bool,
    /// When the leader last returned a batch of operations, even an empty one, in epoch milliseconds.
    pub answered_millis: Option<i64>,
    /// The last error that interrupted replication, unless replication has continued since.
    pub failure: Option<Error>,
    /// The time of that error, in epoch milliseconds. Nodes of earlier releases omit it.
    pub failed_millis: Option<i64>,
}

/// How far a follower is behind, as far as it knows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Lag {
    /// The number of missing operations.
    pub operations: i64,
    /// Their estimated size, in bytes.
    pub bytes: u64,
    /// Seconds since the oldest missing operation was acknowledged.
    pub seconds: f64,
}

/// Returns the replication status of an index.
///
/// # Errors
/// None at present. If the leader is unreachable, the last known values are shown.
#[tandem_common::boxed]
pub async fn status(services: &CcrServices, context: &Context, index: &str) -> Result<ReplicationStatus> {
    let (mut status, synchronous, delay) = tokio::join!(
        progress(services, context, index),
        synchronous::status_of(services, context, index),
        delay::index_status(services, context, index)
    );
    if let Some(details) = &mut status.details {
        (details.synchronous, details.delay) = (synchronous, delay);
    }
    Ok(status)
}

/// Returns the status of an index without the parts about synchronous writes and delays.
#[tandem_common::boxed]
pub(crate) async fn progress(services: &CcrServices, context: &Context, index: &str) -> ReplicationStatus {
    let state = services.cluster.state();
    let Some(entry) = state.replications.get(index) else {
        return of_retired(&state, index).unwrap_or(ReplicationStatus { status: FollowerState::NotInProgress, details: None });
    };
    let mut details = StatusDetails {
        reason: entry.reason.clone(),
        leader_alias: entry.leader_alias.clone(),
        leader_index: entry.leader_index.clone(),
        follower_index: index.to_owned(),
        deltas: entry.deltas.clone(),
        group: state.group_of_follower(index).map(|group| group.name.clone()),
        ..StatusDetails::default()
    };
    if let Some(follower) = state.index_by_uuid(&entry.follower_uuid) {
        details.unplaced = unplaced::copies(&state, follower, clock::wall_millis());
    }
    if entry.state != ReplicationState::Running {
        return ReplicationStatus { status: entry.state.into(), details: Some(details) };
    }
    let Some(follower) = state.indices.get(index).filter(|found| entry.follows(found)) else {
        return ReplicationStatus { status: FollowerState::NotInProgress, details: None };
    };
    let mut is_copying = false;
    if entry.rest.is_some() {
        let shards = crate::bridge::follower::progress(services, context, index).await.unwrap_or_default();
        is_copying = shards.iter().any(|shard| shard.is_copying);
        details.shards = shards.iter().map(|shard| shard.status(index)).collect();
        details.rest_leader = Some(crate::bridge::follower::summary(&shards));
    } else {
        details.shards = of_shards(services, context, &state, follower).await;
    }
    let status = if is_copying { FollowerState::Bootstrapping } else { state_of(&state, follower, &details) };
    if let Some(primary) = details.unplaced.iter().find(|copy| copy.primary) {
        details.reason = primary.to_string();
    }
    summarize(&mut details);
    ReplicationStatus { status, details: Some(details) }
}

/// Returns the state of the shard that is least far. An index is syncing only when all of it can be read. Pure.
fn state_of(state: &ClusterState, follower: &IndexMetadata, details: &StatusDetails) -> FollowerState {
    let is_being_copied = !follower.all_shards_have_started()
        || details.deltas.values().any(|delta| delta.wanted().is_some())
        || details.shards.iter().any(|shard| matches!(shard, ShardStatus::Bootstrapping { .. }));
    let has_primary = |shard| state.primary(&follower.uuid, shard).is_some_and(|copy| copy.is_started());
    if details.shards.is_empty() || details.unplaced.iter().any(|copy| copy.primary) {
        FollowerState::Running
    } else if is_being_copied {
        FollowerState::Bootstrapping
    } else if (0..follower.number_of_shards()).all(has_primary) {
        FollowerState::Syncing
    } else {
        FollowerState::Running
    }
}

/// A retired follower shows as paused while its name is free, as any follower of a deleted index does. `_stop` restores it. Pure.
fn of_retired(state: &ClusterState, index: &str) -> Option<ReplicationStatus> {
    let (id, retired) = state.retired_follower(index).filter(|_| !state.indices.contains_key(index))?;
    let (leader_alias, leader_index) = retired.leader.clone()?;
    let reason = format!("AutoPaused: org.opensearch.index.IndexNotFoundException, {}; it is retired with the id [{id}]", retired.reason);
    let details = StatusDetails { reason, leader_alias, leader_index, follower_index: index.to_owned(), ..StatusDetails::default() };
    Some(ReplicationStatus { status: FollowerState::Paused, details: Some(details) })
}

/// The status of every follower by name, hidden and failed ones included.
///
/// # Errors
/// As [`status`].
#[tandem_common::boxed]
pub async fn of_all_followers(services: &CcrServices, context: &Context) -> Result<Vec<(String, ReplicationStatus)>> {
    let names = services.cluster.state().replications.keys().cloned().collect();
    of_each(services, context, names).await
}

/// Returns the status of each index that the caller may ask about, in the order of `names`.
pub(crate) async fn of_each(services: &CcrServices, context: &Context, mut names: Vec<String>) -> Result<Vec<(String, ReplicationStatus)>> {
    let is_shown = roles::shown(services, context);
    names.retain(|name| is_shown(name));
    let mut statuses = Vec::with_capacity(names.len());
    for batch in names.chunks(INDICES_AT_ONCE) {
        statuses.extend(futures::future::try_join_all(batch.iter().map(|name| status(services, context, name))).await?);
    }
    Ok(names.into_iter().zip(statuses).collect())
}

/// Sums over the shards. Averages the percentages, and takes the earliest start time and the longest running time.
fn summarize(details: &mut StatusDetails) {
    let mut syncing: Option<SyncingDetails> = None;
    let mut bootstraps = Vec::new();
    let mut lag: Option<Lag> = None;
    for shard in &details.shards {
        match shard {
            ShardStatus::Syncing { details, lag: of_shard, .. } => {
                let sum = syncing.get_or_insert_default();
                sum.leader_checkpoint += details.leader_checkpoint;
                sum.follower_checkpoint += details.follower_checkpoint;
                sum.seq_no += details.seq_no;
                let lag = lag.get_or_insert_default();
                lag.operations += of_shard.operations;
                lag.bytes += of_shard.bytes;
                lag.seconds = lag.seconds.max(of_shard.seconds);
            }
            ShardStatus::Bootstrapping { details, .. } => bootstraps.push(*details),
        }
    }
    let count = bootstraps.len().max(1) as f64;
    details.bootstrap = Some(BootstrapDetails {
        bytes_total: bootstraps.iter().map(|b| b.bytes_total).sum(),
        bytes_recovered: bootstraps.iter().map(|b| b.bytes_recovered).sum(),
        bytes_percent: bootstraps.iter().fold(0.0, |sum, b| sum + b.bytes_percent) / count,
        files_total: bootstraps.iter().map(|b| b.files_total).sum(),
        files_recovered: bootstraps.iter().map(|b| b.files_recovered).sum(),
        files_percent: bootstraps.iter().fold(0.0, |sum, b| sum + b.files_percent) / count,
        start_time: bootstraps.iter().map(|b| b.start_time).min().unwrap_or(0),
        running_time: bootstraps.iter().map(|b| b.running_time).max().unwrap_or(0),
    });
    details.syncing = syncing;
    details.lag = lag;
    if details.shards.is_empty() {
        details.bootstrap = None;
    }
}

/// Returns the status of each shard whose primary answers, whether or not the follower is paused.
#[tandem_common::boxed]
pub(crate) async fn of_shards(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    follower: &IndexMetadata,
) -> Vec<ShardStatus> {
    let asked = (0..follower.number_of_shards()).map(|shard| ask_status(services, context, state, follower, shard));
    tandem_common::join_all(asked).await.into_iter().flatten().collect()
}

/// Requests a shard's status from the node of its primary.
async fn ask_status(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    follower: &IndexMetadata,
    number: u32,
) -> Option<ShardStatus> {
    let node = state.primary(&follower.uuid, number)?.node.clone()?;
    let response = ask(services, context, &node, GetShardStatus(follower.name.clone(), number), ASK_LIMIT * 2).await;
    response.inspect_err(|error| log::debug!(%node, %error, "a node did not tell how a shard follows")).ok()?
}

/// Returns the status of a follower shard whose primary is on this node.
pub(crate) async fn shard_status(services: &CcrServices, name: &str, number: u32) -> Option<ShardStatus> {
    let state = &*services.cluster.state();
    let entry = state.replications.get(name)?;
    let follower = state.indices.get(name).filter(|found| entry.follows(found))?;
    let key = (follower.uuid.clone(), number);
    let shard_id = format!("[{}][{number}]", follower.name);
    let waits = entry.deltas.get(&number).is_some_and(|delta| delta.wanted().is_some());
    if let Some((shard, _)) = services.indices.active_primary(&key).ok().filter(|_| !waits) {
        let history = shard.history();
        // Under a delay the global checkpoint stays behind on purpose, so the lag counts what has been received.
        let at = shard.confirmed_checkpoint();
        let shared = SharedHistory { history: &history.history, last: at, op_term: history.lineage.op_term_at(at) };
        let response = ask_leader(services, state, entry, number, shared).await;
        let stats = shard.stats();
        let progress = services.follow_progress(&key).unwrap_or_default();
        let known = progress.get();
        let follower_checkpoint = stats.confirmed();
        let last_heard = known.leader_checkpoint.map_or(-1, |checkpoint| checkpoint.0);
        let leader_checkpoint = response.as_ref().map_or(last_heard, |response| response.global_checkpoint).max(follower_checkpoint);
        let operations = leader_checkpoint - follower_checkpoint;
        let bytes = response.as_ref().map_or(known.bytes_behind, |response| response.bytes_behind);
        let lag = match operations {
            0 if response.is_some() => Lag::default(),
            0 => Lag { seconds: known.seconds_behind(), ..Lag::default() },
            _ => Lag { operations, bytes, seconds: known.seconds_behind() },
        };
        let (failure, failed_millis) = progress.failure().unzip();
        let leader = LeaderContact { is_reachable: response.is_some(), answered_millis: known.answered_millis, failure, failed_millis };
        let details = SyncingDetails { leader_checkpoint, follower_checkpoint, seq_no: stats.local_checkpoint + 1 };
        return Some(ShardStatus::Syncing { shard_id, details, lag, leader });
    }
    let copy = state.primary(&follower.uuid, number);
    let initializing = copy.is_some_and(|copy| copy.state == CopyState::Initializing);
    let numbers = services.indices.recovery_progress(&key).filter(|_| initializing || waits)?.get();
    let percent = |part: u64, whole: u64| if whole == 0 { 0.0 } else { part as f64 * 100.0 / whole as f64 };
    let end = if numbers.end_time == 0 { clock::wall_millis() } else { numbers.end_time };
    let details = BootstrapDetails {
        bytes_total: numbers.bytes_total,
        bytes_recovered: numbers.bytes_recovered,
        bytes_percent: percent(numbers.bytes_recovered, numbers.bytes_total),
        files_total: numbers.files_total,
        files_recovered: numbers.files_recovered,
        files_percent: percent(numbers.files_recovered, numbers.files_total),
        start_time: numbers.start_time,
        running_time: if numbers.start_time == 0 { 0 } else { (end - numbers.start_time).max(0) },
    };
    let (failure, failed_millis) = services.follow_progress(&key).filter(|_| waits).and_then(|progress| progress.failure()).unzip();
    Some(ShardStatus::Bootstrapping { shard_id, details, failure, failed_millis })
}

/// The last operation that a shard shares with its leader.
#[derive(Clone, Copy)]
pub(crate) struct SharedHistory<'a> {
    pub(crate) history: &'a HistoryId,
    pub(crate) last: SeqNo,
    pub(crate) op_term: Option<PrimaryTerm>,
}

/// Fetches the leader shard's current position. Returns `None` on an error or a timeout.
pub(crate) async fn ask_leader(
    services: &CcrServices,
    state: &ClusterState,
    entry: &ReplicationEntry,
    number: u32,
    shared: SharedHistory<'_>,
) -> Option<wire::ReadOperationsResponse> {
    let remote = services.remotes.get(state, &entry.leader_alias).ok()?;
    let request = wire::ReadOperationsRequest {
        shard: Some(shard_ref(entry, number)),
        from_seq_no: shared.last.next().0,
        previous_op_term: shared.op_term.map(|op_term| op_term.0),
        history_id: shared.history.to_string(),
        mapping_version: u64::MAX,
        ..wire::ReadOperationsRequest::default()
    };
    clock::timeout(ASK_LIMIT, remote.read_operations(request, ASK_LIMIT)).await?.ok()
}

/// Returns a reference to the leader shard of follower shard `number`.
pub(crate) fn shard_ref(entry: &ReplicationEntry, number: u32) -> wire::ShardRef {
    let role = roles::leader_role(entry.roles.as_ref());
    wire::ShardRef { index: entry.leader_index.clone(), index_uuid: entry.leader_uuid.to_string(), shard: number, role }
}

/// Returns the request for the metadata of the leader index.
pub(crate) fn describe_request(state: &ClusterState, entry: &ReplicationEntry) -> wire::DescribeIndexRequest {
    let (index, role) = (entry.leader_index.clone(), roles::leader_role(entry.roles.as_ref()));
    wire::DescribeIndexRequest { index, role, feature_level: state.feature_level, ..Default::default() }
}

/// Returns the id and the source of a follower shard's retention lease.
pub(crate) fn lease_of(state: &ClusterState, follower: &IndexMetadata, number: u32) -> (String, String) {
    (bootstrap::lease_id(state, follower, number), bootstrap::lease_source(state))
}
