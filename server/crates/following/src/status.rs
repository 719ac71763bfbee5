//! The replication status of an index. It is built from the follower's state and a request to the
//! leader with a short timeout.

use super::calls::{POSITION_LIMIT, SharedHistory, leader_position};
pub use super::reports::{
    BootstrapDetails, FollowerState, Lag, LeaderContact, ReplicationStatus, ShardStatus,
    StatusDetails, SyncingDetails,
};
use super::{CcrServices, resync, roles};
use std::time::Duration;
use tandem_action::ask::ask;
use tandem_common::env::clock;
use tandem_common::{Context, Result, log, wait_until};
use tandem_state::allocation::unplaced;
use tandem_state::{ClusterState, CopyState, IndexMetadata};

/// The number of indices whose status is collected concurrently.
const INDICES_AT_ONCE: usize = 256;
/// A stream that has not heard of an operation this long after its leader has named it may have
/// been stuck since its last news.
const STREAM_DELAY_MAX: Duration = Duration::from_millis(500);
const STREAM_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Returns the replication status of an index.
///
/// # Errors
/// None at present. If the leader is unreachable, the last known values are shown.
#[tandem_common::boxed]
pub async fn status(
    services: &CcrServices,
    context: &Context,
    index: &str,
) -> Result<ReplicationStatus> {
    let sections = services.failover.status;
    let (mut status, synchronous, delay) = tokio::join!(
        progress(services, context, index),
        sections.synchronous(services, context, index),
        sections.delay(services, context, index),
    );

    let protection = sections.protection(&services.cluster.state(), index, &status);
    if let Some(details) = &mut status.details {
        details.protection = Some(protection);
        details.synchronous = synchronous;
        details.delay = delay;
    }
    Ok(status)
}

/// Returns the status of an index without the parts about synchronous writes and delays.
#[tandem_common::boxed]
pub async fn progress(services: &CcrServices, context: &Context, index: &str) -> ReplicationStatus {
    let state = services.cluster.state();
    let Some(entry) = state.replications.get(index) else {
        return of_retired(&state, index).unwrap_or_default();
    };
    let mut details = StatusDetails {
        reason: entry.reason.clone(),
        leader_alias: entry.leader_alias.clone(),
        leader_index: entry.leader_index.clone(),
        follower_index: index.to_owned(),
        deltas: entry.deltas.clone(),
        group: state
            .group_of_follower(index)
            .map(|group| group.name.clone()),
        ..StatusDetails::default()
    };
    if let Some(follower) = state.index_by_uuid(&entry.follower_uuid) {
        details.unplaced = unplaced::copies(&state, follower, clock::wall_millis());
    }
    if !entry.is_running() {
        return ReplicationStatus {
            status: entry.plugin_state().into(),
            details: Some(details),
        };
    }
    let Some(follower) = state
        .indices
        .get(index)
        .filter(|found| entry.follows(found))
    else {
        return ReplicationStatus::default();
    };
    let is_copying = services
        .source_of(entry)
        .add_shards(services, context, follower, &mut details)
        .await;
    let status = if is_copying {
        FollowerState::Bootstrapping
    } else {
        state_of(&state, follower, &details)
    };
    if let Some(primary) = details.unplaced.iter().find(|copy| copy.primary) {
        details.reason = primary.to_string();
    }
    summarize(&mut details);
    ReplicationStatus {
        status,
        details: Some(details),
    }
}

/// Returns the state of the shard that is least far. An index is syncing only when all of it can be
/// read. Pure.
fn state_of(
    state: &ClusterState,
    follower: &IndexMetadata,
    details: &StatusDetails,
) -> FollowerState {
    let is_being_copied = !follower.all_shards_have_started()
        || details
            .deltas
            .values()
            .any(|delta| delta.wanted().is_some())
        || details
            .shards
            .iter()
            .any(|shard| matches!(shard, ShardStatus::Bootstrapping { .. }));
    if details.shards.is_empty() || details.unplaced.iter().any(|copy| copy.primary) {
        FollowerState::Running
    } else if is_being_copied {
        FollowerState::Bootstrapping
    } else if (0..follower.number_of_shards())
        .all(|shard| state.is_primary_started(&follower.uuid, shard))
    {
        FollowerState::Syncing
    } else {
        FollowerState::Running
    }
}

/// A retired follower shows as paused while its name is free, as any follower of a deleted index
/// does. `_stop` restores it. Pure.
fn of_retired(state: &ClusterState, index: &str) -> Option<ReplicationStatus> {
    if state.indices.contains_key(index) {
        return None;
    }
    let (id, retired) = state.retired_follower(index)?;
    let (leader_alias, leader_index) = retired.leader.clone()?;
    let reason = format!(
        "AutoPaused: org.opensearch.index.IndexNotFoundException, {}; it is retired with the id [{id}]",
        retired.reason
    );
    let details = StatusDetails {
        reason,
        leader_alias,
        leader_index,
        follower_index: index.to_owned(),
        ..StatusDetails::default()
    };
    Some(ReplicationStatus {
        status: FollowerState::Paused,
        details: Some(details),
    })
}

/// The status of every follower by name, hidden and failed ones included.
///
/// # Errors
/// As [`status`].
#[tandem_common::boxed]
pub async fn of_all_followers(
    services: &CcrServices,
    context: &Context,
) -> Result<Vec<(String, ReplicationStatus)>> {
    let names = services
        .cluster
        .state()
        .replications
        .keys()
        .cloned()
        .collect();
    of_each(services, context, names).await
}

/// Returns the status of each index that the caller may ask about, in the order of `names`.
pub async fn of_each(
    services: &CcrServices,
    context: &Context,
    mut names: Vec<String>,
) -> Result<Vec<(String, ReplicationStatus)>> {
    let is_shown = roles::shown(services, context);
    names.retain(|name| is_shown(name));
    let mut statuses = Vec::with_capacity(names.len());
    for batch in names.chunks(INDICES_AT_ONCE) {
        statuses.extend(
            futures::future::try_join_all(batch.iter().map(|name| status(services, context, name)))
                .await?,
        );
    }
    Ok(names.into_iter().zip(statuses).collect())
}

/// Sums over the shards. Averages the percentages, and takes the earliest start time and the
/// longest running time.
fn summarize(details: &mut StatusDetails) {
    let mut syncing: Option<SyncingDetails> = None;
    let mut bootstraps = Vec::new();
    let mut lag: Option<Lag> = None;
    for shard in &details.shards {
        match shard {
            ShardStatus::Syncing {
                details,
                lag: of_shard,
                ..
            } => {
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
    details.bootstrap = (!details.shards.is_empty()).then(|| BootstrapDetails {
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
}

/// Returns the status of each shard whose primary answers, whether or not the follower is paused.
#[tandem_common::boxed]
pub(crate) async fn of_shards(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    follower: &IndexMetadata,
) -> Vec<ShardStatus> {
    let asked = (0..follower.number_of_shards()).map(async |number| {
        let node = state.primary_node(&follower.uuid, number)?;
        let response = ask(
            services,
            context,
            node,
            GetShardStatus(follower.name.clone(), number),
            POSITION_LIMIT * 2,
        )
        .await;
        response
            .inspect_err(
                |error| log::debug!(%node, %error, "a node did not tell how a shard follows"),
            )
            .ok()?
    });
    tandem_common::join_all(asked)
        .await
        .into_iter()
        .flatten()
        .collect()
}

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// The status of a follower shard, if its primary is on the node.
    GetShardStatus(index: String, shard: u32) -> Option<ShardStatus>, "Status" => "Status" { Ok(shard_status(services, &index, shard).await) }
}

/// Returns the status of a follower shard whose primary is on this node.
async fn shard_status(services: &CcrServices, name: &str, number: u32) -> Option<ShardStatus> {
    let state = &*services.cluster.state();
    let entry = state.replications.get(name)?;
    let follower = state
        .indices
        .get(name)
        .filter(|found| entry.follows(found))?;
    let key = (follower.uuid.clone(), number);
    let shard_id = format!("[{}][{number}]", follower.name);
    let waits = resync::waits(entry, number);
    if !waits && let Ok((shard, _)) = services.indices.active_primary(&key) {
        let history = shard.history();
        // Under a delay the global checkpoint stays behind on purpose, so the lag counts what has
        // been received.
        let at = shard.confirmed_checkpoint();
        let shared = SharedHistory {
            history: &history.history,
            last: at,
            op_term: history.lineage.op_term_at(at),
        };
        let asked = clock::now();
        let response = leader_position(services, state, entry, number, shared).await;
        let progress = services.follow_progress(&key).unwrap_or_default();
        if response
            .as_ref()
            .is_some_and(|response| response.checkpoint <= at.0)
        {
            progress.note_in_step(asked);
        }
        // Read before the wait below, in which a stream that is steadily behind would reach the
        // position that the leader has named.
        let stats = shard.stats();
        let known = progress.get();

        // A stream that works tells of the same operations at about the same time.
        let has_heard_of = |checkpoint: i64| {
            progress
                .get()
                .leader_checkpoint
                .is_some_and(|heard| heard.0 >= checkpoint)
        };
        let is_stream_current = match &response {
            Some(response) if response.committed > at.0 => {
                wait_until(STREAM_POLL_INTERVAL, STREAM_DELAY_MAX, || {
                    has_heard_of(response.committed)
                })
                .await
            }
            _ => true,
        };

        let follower_checkpoint = stats.confirmed();
        let last_heard = known
            .leader_checkpoint
            .map_or(-1, |checkpoint| checkpoint.0);
        let leader_checkpoint = response
            .as_ref()
            .map_or(last_heard, |response| response.checkpoint)
            .max(follower_checkpoint);
        let operations = leader_checkpoint - follower_checkpoint;
        let bytes = response
            .as_ref()
            .map_or(known.bytes_behind, |response| response.bytes_behind);
        let lag = match operations {
            0 if response.is_some() => Lag::default(),
            0 => Lag {
                seconds: known.seconds_behind(),
                ..Lag::default()
            },
            _ if is_stream_current => Lag {
                operations,
                bytes,
                seconds: known.seconds_behind(),
            },
            _ => Lag {
                operations,
                bytes,
                seconds: known
                    .seconds_behind()
                    .max(known.seconds_since_new_checkpoint()),
            },
        };
        let (failure, failed_millis) = progress.failure().unzip();
        let leader = LeaderContact {
            is_reachable: response.is_some(),
            answered_millis: known.answered_millis,
            failure,
            failed_millis,
        };
        let details = SyncingDetails {
            leader_checkpoint,
            follower_checkpoint,
            seq_no: stats.local_checkpoint + 1,
        };
        return Some(ShardStatus::Syncing {
            shard_id,
            details,
            lag,
            leader,
        });
    }
    let copy = state.primary(&follower.uuid, number);
    let initializing = copy.is_some_and(|copy| copy.state == CopyState::Initializing);
    if !initializing && !waits {
        return None;
    }
    let numbers = services.indices.recovery_progress(&key)?.get();
    let percent = |part: u64, whole: u64| {
        if whole == 0 {
            0.0
        } else {
            part as f64 * 100.0 / whole as f64
        }
    };
    let end = if numbers.end_time == 0 {
        clock::wall_millis()
    } else {
        numbers.end_time
    };
    let details = BootstrapDetails {
        bytes_total: numbers.bytes_total,
        bytes_recovered: numbers.bytes_recovered,
        bytes_percent: percent(numbers.bytes_recovered, numbers.bytes_total),
        files_total: numbers.files_total,
        files_recovered: numbers.files_recovered,
        files_percent: percent(numbers.files_recovered, numbers.files_total),
        start_time: numbers.start_time,
        running_time: if numbers.start_time == 0 {
            0
        } else {
            (end - numbers.start_time).max(0)
        },
    };
    let progress = if waits {
        services.follow_progress(&key)
    } else {
        None
    };
    let (failure, failed_millis) = progress.and_then(|progress| progress.failure()).unzip();
    Some(ShardStatus::Bootstrapping {
        shard_id,
        details,
        failure,
        failed_millis,
    })
}
