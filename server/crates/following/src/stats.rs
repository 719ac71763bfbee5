//! Cross-cluster replication statistics, collected per node and summed over the cluster.

use super::rule_progress::RuleStats;
use super::rules::is_followed;
use super::{CcrServices, roles};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::AddAssign;
use std::sync::Arc;
use tandem_action::ask::{STATS_TIMEOUT, ask};
use tandem_common::env::clock;
use tandem_common::{Context, NodeId, log};
use tandem_indices::Role;
use tandem_state::{ClusterState, FollowRule, ReplicationEntry, ReplicationState};

/// The id prefix of the retention leases of follower clusters.
const LEASE_PREFIX: &str = "replication:";

/// The replication statistics of one node.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ReplicationStats {
    /// The local shards that other clusters read, each with its index name.
    pub leaders: Vec<(String, LeaderStats)>,
    /// The local follower primaries, including paused ones, each with its index name.
    pub followers: Vec<(String, FollowerStats)>,
    /// The auto-follow rules that the node runs, by rule key.
    pub rules: BTreeMap<String, RuleStats>,
    /// Whether the node is running a bulk replication task.
    pub bulk_is_running: bool,
    /// The local primaries that are bootstrapping from their leaders.
    #[serde(default)]
    pub copies: Vec<(String, CopyingStats)>,
    /// How many connections the node has made to each remote cluster, by alias.
    #[serde(default)]
    pub connects: BTreeMap<String, u64>,
    /// What those connections have carried, by alias.
    #[serde(default)]
    pub traffic: BTreeMap<String, RemoteTraffic>,
}

/// The bytes on the connections to a remote cluster, as on the wire.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemoteTraffic {
    /// From that cluster.
    pub received_bytes: u64,
    /// To it.
    pub sent_bytes: u64,
}

impl AddAssign for RemoteTraffic {
    fn add_assign(&mut self, other: Self) {
        self.received_bytes += other.received_bytes;
        self.sent_bytes += other.sent_bytes;
    }
}

/// The bootstrap progress of follower shards.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyingStats {
    /// Bytes to copy.
    pub bytes_total: u64,
    /// Bytes copied.
    pub bytes_recovered: u64,
}

impl AddAssign for CopyingStats {
    fn add_assign(&mut self, other: Self) {
        self.bytes_total += other.bytes_total;
        self.bytes_recovered += other.bytes_recovered;
    }
}

/// Statistics of reads by follower clusters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaderStats {
    /// Operations read.
    pub operations_read: u64,
    /// Bytes read.
    pub bytes_read: u64,
    /// How long reading took, in milliseconds.
    pub read_millis: u64,
    /// The size of the retained translog, in bytes.
    pub translog_bytes: u64,
    /// The number of retention leases held by followers.
    pub leases: u64,
}

impl AddAssign for LeaderStats {
    fn add_assign(&mut self, other: Self) {
        self.operations_read += other.operations_read;
        self.bytes_read += other.bytes_read;
        self.read_millis += other.read_millis;
        self.translog_bytes += other.translog_bytes;
        self.leases += other.leases;
    }
}

/// Statistics of follower shards.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FollowerStats {
    /// The number of shards.
    pub shards: u64,
    /// Operations written.
    pub operations_written: u64,
    /// Operations received.
    pub operations_read: u64,
    /// Failed reads from the leader.
    pub failed_reads: u64,
    /// The failed reads that the leader rejected because of overload.
    pub throttled_reads: u64,
    /// Batches that could not be written.
    pub failed_writes: u64,
    /// The sum of the follower shards' global checkpoints.
    pub follower_checkpoint: i64,
    /// The sum of the leader shards' last known global checkpoints.
    pub leader_checkpoint: i64,
    /// How long writing took, in milliseconds.
    pub write_millis: u64,
    /// The estimated lag, in bytes.
    pub bytes_behind: u64,
    /// The largest lag of any shard, in seconds.
    pub seconds_behind: f64,
    /// The number of shards whose last request to the leader got no response.
    #[serde(default)]
    pub unheard: u64,
}

impl AddAssign for FollowerStats {
    fn add_assign(&mut self, other: Self) {
        self.shards += other.shards;
        self.operations_written += other.operations_written;
        self.operations_read += other.operations_read;
        self.failed_reads += other.failed_reads;
        self.throttled_reads += other.throttled_reads;
        self.failed_writes += other.failed_writes;
        self.follower_checkpoint += other.follower_checkpoint;
        self.leader_checkpoint += other.leader_checkpoint;
        self.write_millis += other.write_millis;
        self.bytes_behind += other.bytes_behind;
        self.seconds_behind = self.seconds_behind.max(other.seconds_behind);
        self.unheard += other.unheard;
    }
}

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// The node's replication statistics.
    GetStats -> ReplicationStats, "Figures" => "Figures" {
        let state = services.cluster.state();
        Ok(ReplicationStats {
            leaders: leaders(services, &state),
            followers: followers(services, &state),
            rules: services.rules.all(),
            bulk_is_running: services.bulk.is_running(),
            copies: copies(services, &state),
            connects: services.remotes.list(&state).iter().map(|remote| (remote.alias().to_owned(), remote.contact().connects)).collect(),
            traffic: traffic(services, &state),
        })
    }
}

fn traffic(services: &CcrServices, state: &ClusterState) -> BTreeMap<String, RemoteTraffic> {
    let of_remotes = services.remotes.list(state).into_iter().map(|remote| {
        let counts = remote.byte_counts();
        (
            remote.alias().to_owned(),
            RemoteTraffic {
                received_bytes: counts.received(),
                sent_bytes: counts.sent(),
            },
        )
    });
    of_remotes.collect()
}

fn copies(services: &CcrServices, state: &ClusterState) -> Vec<(String, CopyingStats)> {
    let mut found = Vec::new();
    for (name, entry) in state
        .replications
        .iter()
        .filter(|(_, entry)| entry.is_running())
    {
        let Some(index) = state
            .indices
            .get(name)
            .filter(|index| entry.follows(index) && !index.all_shards_have_started())
        else {
            continue;
        };
        let progress = (0..index.number_of_shards()).filter_map(|shard| {
            services
                .indices
                .recovery_progress(&(index.uuid.clone(), shard))
        });
        found.extend(progress.map(|progress| {
            let numbers = progress.get();
            (
                name.clone(),
                CopyingStats {
                    bytes_total: numbers.bytes_total,
                    bytes_recovered: numbers.bytes_recovered,
                },
            )
        }));
    }
    found
}

fn leaders(services: &CcrServices, state: &ClusterState) -> Vec<(String, LeaderStats)> {
    let mut found = Vec::new();
    for (key, reads) in services.indices.leader_reads().recent() {
        let Some(index) = state.index_by_uuid(&key.0) else {
            continue;
        };
        let Ok((shard, _)) = services.indices.active_primary(&key) else {
            continue;
        };
        let leases = shard
            .leases()
            .iter()
            .filter(|lease| lease.id.starts_with(LEASE_PREFIX))
            .count() as u64;
        if leases == 0 {
            continue;
        }
        let stats = LeaderStats {
            operations_read: reads.operations,
            bytes_read: reads.bytes,
            read_millis: reads.millis,
            translog_bytes: shard.stats().history_bytes,
            leases,
        };
        found.push((index.name.clone(), stats));
    }
    found
}

fn followers(services: &CcrServices, state: &ClusterState) -> Vec<(String, FollowerStats)> {
    let mut found = Vec::new();
    for (name, entry) in &state.replications {
        let Some(index) = state.indices.get(name).filter(|index| entry.follows(index)) else {
            continue;
        };
        // A paused follower cannot know what its leader has written, so the time since the pause
        // counts as lag.
        let still = entry.still_since_millis.map_or(0.0, |since| {
            (clock::wall_millis() - since).max(0) as f64 / 1_000.0
        });
        for number in 0..index.number_of_shards() {
            let key = (index.uuid.clone(), number);
            let Some((shard, Role::Follower, _)) = services.indices.active(&key) else {
                continue;
            };
            let progress = services.follow_progress(&key).unwrap_or_default();
            let known = progress.get();
            let (here, leader, still) =
                match services.source_of(entry).leader_numbers(services, &key) {
                    Some((numbers, lag)) => (
                        numbers.follower_checkpoint,
                        numbers.leader_checkpoint,
                        still.max(lag.seconds),
                    ),
                    None => {
                        let here = shard.confirmed_checkpoint().0;
                        (
                            here,
                            known
                                .leader_checkpoint
                                .map_or(here, |checkpoint| checkpoint.0.max(here)),
                            still,
                        )
                    }
                };
            let behind = leader > here;
            let stats = FollowerStats {
                shards: 1,
                operations_written: known.operations_written,
                operations_read: known.operations_read,
                failed_reads: known.failed_reads,
                throttled_reads: known.throttled_reads,
                failed_writes: known.failed_writes,
                follower_checkpoint: here,
                leader_checkpoint: leader,
                write_millis: known.write_millis,
                bytes_behind: if behind { known.bytes_behind } else { 0 },
                seconds_behind: known.seconds_behind().max(still),
                unheard: u64::from(
                    progress
                        .failure()
                        .is_some_and(|(error, _)| services.source_of(entry).is_unheard(&error)),
                ),
            };
            found.push((name.clone(), stats));
        }
    }
    found
}

/// Returns the largest lag of this node's follower shards, if it has any.
pub fn local_lag_seconds(services: &CcrServices) -> Option<f64> {
    followers(services, &services.cluster.state())
        .into_iter()
        .map(|(_, stats)| stats.seconds_behind)
        .reduce(f64::max)
}

/// Collects the statistics of all nodes, skipping those that do not respond.
async fn everywhere(services: &CcrServices, context: &Context) -> Vec<ReplicationStats> {
    let nodes: Vec<NodeId> = services.cluster.state().nodes.keys().cloned().collect();
    let asked = nodes.iter().map(|node| async move {
        let response = ask(services, context, node, GetStats, STATS_TIMEOUT).await;
        response
            .inspect_err(|error| log::debug!(%node, %error, "a node did not send its statistics"))
            .ok()
    });
    tandem_common::join_all(asked)
        .await
        .into_iter()
        .flatten()
        .collect()
}

fn by_index<F: AddAssign + Copy + Default>(
    parts: impl Iterator<Item = (String, F)>,
) -> BTreeMap<String, F> {
    let mut sums = BTreeMap::new();
    for (index, stats) in parts {
        *sums.entry(index).or_insert_with(F::default) += stats;
    }
    sums
}

/// Returns whether any node is running a bulk replication task.
pub(crate) async fn bulk_is_running(services: &CcrServices, context: &Context) -> bool {
    everywhere(services, context)
        .await
        .iter()
        .any(|node| node.bulk_is_running)
}

/// Returns the statistics of reads by follower clusters, by index name.
#[tandem_common::boxed]
pub async fn leader_stats(
    services: &CcrServices,
    context: &Context,
) -> BTreeMap<String, LeaderStats> {
    let is_shown = roles::shown(services, context);
    by_index(
        everywhere(services, context)
            .await
            .into_iter()
            .flat_map(|node| node.leaders)
            .filter(|(index, _)| is_shown(index)),
    )
}

/// The replication state of a follower index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FollowerState {
    /// Replicating the leader's operations.
    Syncing,
    /// Making the initial copy.
    Bootstrapping,
    /// Replication is paused.
    Paused,
    /// Replication could not start.
    Failed,
}

/// The states and statistics of all follower indices.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FollowerStatsResponse {
    /// The state of each index.
    pub states: BTreeMap<String, FollowerState>,
    /// The statistics of syncing indices.
    pub indices: BTreeMap<String, FollowerStats>,
    /// The statistics of paused or failed indices.
    pub still: BTreeMap<String, FollowerStats>,
    /// The progress of bootstrapping indices.
    pub copies: BTreeMap<String, CopyingStats>,
    /// How many connections were made to each remote cluster, by alias.
    pub connects: BTreeMap<String, u64>,
    /// What those connections have carried, by alias.
    pub traffic: BTreeMap<String, RemoteTraffic>,
    /// The leader alias of each follower index.
    pub aliases: BTreeMap<String, String>,
}

impl FollowerStatsResponse {
    /// Returns the number of indices in `state`.
    pub fn count(&self, state: FollowerState) -> usize {
        self.states.values().filter(|one| **one == state).count()
    }
}

/// Returns the states and statistics of all follower indices.
#[tandem_common::boxed]
pub async fn follower_stats(services: &CcrServices, context: &Context) -> FollowerStatsResponse {
    let mut followers = Vec::new();
    let mut copies = Vec::new();
    let mut connects = Vec::new();
    let mut traffic = Vec::new();
    for node in everywhere(services, context).await {
        followers.extend(node.followers);
        copies.extend(node.copies);
        connects.extend(node.connects);
        traffic.extend(node.traffic);
    }
    let state = services.cluster.state();
    let aliases = state
        .replications
        .iter()
        .map(|(index, entry)| (index.clone(), entry.leader_alias.clone()))
        .collect();
    let copies = by_index(copies.into_iter());
    let connects = by_index(connects.into_iter());
    let traffic = by_index(traffic.into_iter());
    let mut stats = FollowerStatsResponse {
        copies,
        connects,
        traffic,
        aliases,
        ..derive_states(&state, by_index(followers.into_iter()))
    };
    let is_shown = roles::shown(services, context);
    stats.states.retain(|index, _| is_shown(index));
    stats.indices.retain(|index, _| is_shown(index));
    stats.still.retain(|index, _| is_shown(index));
    stats.copies.retain(|index, _| is_shown(index));
    stats.aliases.retain(|index, _| is_shown(index));
    stats
}

/// Returns the statistics of every follower index that has an active primary, whoever asks.
#[tandem_common::boxed]
pub async fn stats_by_follower(
    services: &CcrServices,
    context: &Context,
) -> BTreeMap<String, FollowerStats> {
    by_index(
        everywhere(services, context)
            .await
            .into_iter()
            .flat_map(|node| node.followers),
    )
}

/// Derives the state of each follower index, and separates the statistics of syncing indices from
/// the rest. Pure.
fn derive_states(
    state: &ClusterState,
    stats: BTreeMap<String, FollowerStats>,
) -> FollowerStatsResponse {
    let stands = |(name, entry): (&String, &Arc<ReplicationEntry>)| {
        let stands = match entry.plugin_state() {
            ReplicationState::Running if stats.contains_key(name) => FollowerState::Syncing,
            ReplicationState::Running => FollowerState::Bootstrapping,
            ReplicationState::Paused => FollowerState::Paused,
            ReplicationState::Failed => FollowerState::Failed,
        };
        (name.clone(), stands)
    };
    let states: BTreeMap<_, _> = state.replications.iter().map(stands).collect();
    let (indices, still) = stats
        .into_iter()
        .partition(|(name, _)| states.get(name) == Some(&FollowerState::Syncing));
    FollowerStatsResponse {
        states,
        indices,
        still,
        ..FollowerStatsResponse::default()
    }
}

/// Returns the auto-follow rules with their statistics, ordered by rule key.
#[tandem_common::boxed]
pub async fn rule_stats(services: &CcrServices, context: &Context) -> Vec<(FollowRule, RuleStats)> {
    let mut known: BTreeMap<String, RuleStats> = BTreeMap::new();
    for node in everywhere(services, context).await {
        known.extend(node.rules);
    }
    let state = services.cluster.state();
    let is_shown = roles::shown(services, context);
    let of = |(key, rule): (&String, &Arc<FollowRule>)| {
        let mut stats = known.remove(key).unwrap_or_default();
        stats.attempts.retain(|leader, attempt| {
            attempt.failure.is_none() || !is_followed(&state, rule, leader, &attempt.follower_index)
        });
        stats
            .attempts
            .retain(|_, attempt| is_shown(&attempt.follower_index));
        (FollowRule::clone(rule), stats)
    };
    state.follow_rules.iter().map(of).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shard_statistics_are_summed_per_index_and_the_largest_lag_is_reported() {
        let part = |seconds_behind| FollowerStats {
            shards: 1,
            leader_checkpoint: -1,
            seconds_behind,
            ..FollowerStats::default()
        };
        let sums = by_index(
            [
                ("a".to_owned(), part(1.0)),
                ("b".to_owned(), part(0.0)),
                ("a".to_owned(), part(3.0)),
            ]
            .into_iter(),
        );
        assert_eq!(
            (
                sums["a"].shards,
                sums["a"].leader_checkpoint,
                sums["a"].seconds_behind
            ),
            (2, -2, 3.0)
        );
        assert_eq!(sums["b"].shards, 1);
    }
}
