//! Statistics of replication: what each node knows, and how it adds up.

use super::CcrServices;
use super::questions::{CcrAnswer, CcrQuestion};
use super::rule_progress::{Attempt, RuleFigures};
use crate::action::ask::{FIGURES_LIMIT, ask};
use crate::indices::Role;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::AddAssign;
use std::sync::Arc;
use tandem_cluster::ClusterState;
use tandem_cluster::state::{FollowRule, ReplicationEntry, ReplicationState};
use tandem_common::env::clock;
use tandem_common::{Context, NodeId};

/// What leases of follower clusters are called.
const LEASE_PREFIX: &str = "replication:";

/// What one node knows of replication.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ReplicationFigures {
    /// Its shards that other clusters read.
    pub leaders: Vec<(String, LeaderFigures)>,
    /// Its shards that follow, or would if they were not paused.
    pub followers: Vec<(String, FollowerFigures)>,
    /// The rules that it carries out, by their keys.
    pub rules: BTreeMap<String, RuleFigures>,
    /// Whether it carries out a bulk verb.
    pub bulk_is_running: bool,
    /// Its primaries that are being copied from their leaders.
    #[serde(default)]
    pub copies: Vec<(String, CopyingFigures)>,
    /// How many connections it has made to each other cluster, by alias.
    #[serde(default)]
    pub connects: BTreeMap<String, u64>,
}

/// How far the first copies of follower shards are.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyingFigures {
    /// Bytes to copy.
    pub bytes_total: u64,
    /// Bytes copied.
    pub bytes_recovered: u64,
}

impl AddAssign for CopyingFigures {
    fn add_assign(&mut self, other: Self) {
        self.bytes_total += other.bytes_total;
        self.bytes_recovered += other.bytes_recovered;
    }
}

/// What other clusters have read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaderFigures {
    /// Operations.
    pub operations_read: u64,
    /// Their bytes.
    pub bytes_read: u64,
    /// How long reading took, in milliseconds.
    pub read_millis: u64,
    /// Bytes of the log.
    pub translog_bytes: u64,
    /// Leases of followers.
    pub leases: u64,
}

impl AddAssign for LeaderFigures {
    fn add_assign(&mut self, other: Self) {
        self.operations_read += other.operations_read;
        self.bytes_read += other.bytes_read;
        self.read_millis += other.read_millis;
        self.translog_bytes += other.translog_bytes;
        self.leases += other.leases;
    }
}

/// What following shards have done.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FollowerFigures {
    /// Shards.
    pub shards: u64,
    /// Operations written.
    pub operations_written: u64,
    /// Operations received.
    pub operations_read: u64,
    /// Pulls that failed.
    pub failed_reads: u64,
    /// Of those, the ones that were refused for too much work.
    pub throttled_reads: u64,
    /// Batches that could not be written.
    pub failed_writes: u64,
    /// The followers' checkpoints.
    pub follower_checkpoint: i64,
    /// The leaders' checkpoints as last heard of.
    pub leader_checkpoint: i64,
    /// How long writing took, in milliseconds.
    pub write_millis: u64,
    /// About how many bytes are missing.
    pub bytes_behind: u64,
    /// For how long the one that is behind the longest has been, in seconds.
    pub seconds_behind: f64,
    /// Shards whose leaders did not answer when they were last asked.
    #[serde(default)]
    pub unheard: u64,
}

impl AddAssign for FollowerFigures {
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

/// This node's part.
pub(crate) fn local(services: &CcrServices) -> ReplicationFigures {
    let state = services.cluster.state();
    ReplicationFigures {
        leaders: leaders(services, &state),
        followers: followers(services, &state),
        rules: services.rules.all(),
        bulk_is_running: services.bulk.is_running(),
        copies: copies(services, &state),
        connects: services.remotes.list(&state).iter().map(|remote| (remote.alias().to_owned(), remote.contact().connects)).collect(),
    }
}

fn copies(services: &CcrServices, state: &ClusterState) -> Vec<(String, CopyingFigures)> {
    let mut found = Vec::new();
    for (name, entry) in state.replications.iter().filter(|(_, entry)| entry.state == ReplicationState::Running) {
        let Some(index) = state.indices.get(name).filter(|index| entry.follows(index) && !index.was_whole()) else { continue };
        let progress = (0..index.number_of_shards()).filter_map(|shard| services.indices.recovery_progress(&(index.uuid.clone(), shard)));
        found.extend(progress.map(|progress| {
            let numbers = progress.get();
            (name.clone(), CopyingFigures { bytes_total: numbers.bytes_total, bytes_recovered: numbers.bytes_recovered })
        }));
    }
    found
}

fn leaders(services: &CcrServices, state: &ClusterState) -> Vec<(String, LeaderFigures)> {
    let mut found = Vec::new();
    for (key, reads) in services.indices.leader_reads().recent() {
        let Some(index) = state.index_by_uuid(&key.0) else { continue };
        let Ok((shard, _)) = services.indices.active_primary(&key) else { continue };
        let leases = shard.leases().iter().filter(|lease| lease.id.starts_with(LEASE_PREFIX)).count() as u64;
        if leases == 0 {
            continue;
        }
        let figures = LeaderFigures {
            operations_read: reads.operations,
            bytes_read: reads.bytes,
            read_millis: reads.millis,
            translog_bytes: shard.stats().history_bytes,
            leases,
        };
        found.push((index.name.clone(), figures));
    }
    found
}

fn followers(services: &CcrServices, state: &ClusterState) -> Vec<(String, FollowerFigures)> {
    let mut found = Vec::new();
    for (name, entry) in &state.replications {
        let Some(index) = state.indices.get(name).filter(|index| entry.follows(index)) else { continue };
        // What the leader of an index that is paused has written since is not known, so it counts as behind.
        let still = entry.still_since_millis.map_or(0.0, |since| (clock::wall_millis() - since).max(0) as f64 / 1_000.0);
        for number in 0..index.number_of_shards() {
            let key = (index.uuid.clone(), number);
            let Some((shard, Role::Follower, _)) = services.indices.active(&key) else { continue };
            let progress = services.follow_progress(&key).unwrap_or_default();
            let known = progress.get();
            let here = shard.history().global_checkpoint.0;
            let leader = known.leader_checkpoint.map_or(here, |checkpoint| checkpoint.0).max(here);
            let behind = leader > here;
            let figures = FollowerFigures {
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
                unheard: u64::from(progress.failure().is_some_and(|(error, _)| error.is_silence())),
            };
            found.push((name.clone(), figures));
        }
    }
    found
}

/// Every node's part. A node that does not answer is left out.
async fn everywhere(services: &CcrServices, context: &Context) -> Vec<ReplicationFigures> {
    let nodes: Vec<NodeId> = services.cluster.state().nodes.keys().cloned().collect();
    let asked = nodes.iter().map(|node| async move {
        match ask(services, context, node, CcrQuestion::Figures, FIGURES_LIMIT).await {
            Ok(CcrAnswer::Figures(figures)) => Some(*figures),
            Ok(_) => None,
            Err(error) => {
                tracing::debug!(%node, %error, "a node did not tell its figures");
                None
            }
        }
    });
    futures::future::join_all(asked).await.into_iter().flatten().collect()
}

fn by_index<F: AddAssign + Copy + Default>(parts: impl Iterator<Item = (String, F)>) -> BTreeMap<String, F> {
    let mut sums = BTreeMap::new();
    for (index, figures) in parts {
        *sums.entry(index).or_insert_with(F::default) += figures;
    }
    sums
}

/// Whether any node carries out a bulk verb.
pub(super) async fn bulk_is_running(services: &CcrServices, context: &Context) -> bool {
    everywhere(services, context).await.iter().any(|node| node.bulk_is_running)
}

/// What other clusters have read of the indices here.
#[tandem_common::boxed]
pub async fn leader_stats(services: &CcrServices, context: &Context) -> BTreeMap<String, LeaderFigures> {
    by_index(everywhere(services, context).await.into_iter().flat_map(|node| node.leaders))
}

/// How a follower index stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FollowerState {
    /// It follows.
    Syncing,
    /// Its copy is being made.
    Bootstrapping,
    /// It holds still.
    Paused,
    /// It could not begin.
    Failed,
}

/// How the follower indices stand, and what each has done.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FollowerStats {
    /// How each stands.
    pub states: BTreeMap<String, FollowerState>,
    /// Those that follow.
    pub indices: BTreeMap<String, FollowerFigures>,
    /// Those that hold still.
    pub still: BTreeMap<String, FollowerFigures>,
    /// Those whose first copy is being made.
    pub copies: BTreeMap<String, CopyingFigures>,
    /// How many connections were made to each other cluster, by alias.
    pub connects: BTreeMap<String, u64>,
    /// The connection of each follower index.
    pub aliases: BTreeMap<String, String>,
}

impl FollowerStats {
    /// How many stand like this.
    pub fn count(&self, state: FollowerState) -> usize {
        self.states.values().filter(|one| **one == state).count()
    }
}

/// What the indices that follow have done.
#[tandem_common::boxed]
pub async fn follower_stats(services: &CcrServices, context: &Context) -> FollowerStats {
    let (mut followers, mut copies, mut connects) = (Vec::new(), Vec::new(), Vec::new());
    for node in everywhere(services, context).await {
        followers.extend(node.followers);
        copies.extend(node.copies);
        connects.extend(node.connects);
    }
    let state = services.cluster.state();
    let aliases = state.replications.iter().map(|(index, entry)| (index.clone(), entry.leader_alias.clone())).collect();
    let (copies, connects) = (by_index(copies.into_iter()), by_index(connects.into_iter()));
    FollowerStats { copies, connects, aliases, ..tell_states(&state, by_index(followers.into_iter())) }
}

/// Tells the states. Pure.
fn tell_states(state: &ClusterState, figures: BTreeMap<String, FollowerFigures>) -> FollowerStats {
    let stands = |(name, entry): (&String, &Arc<ReplicationEntry>)| {
        let stands = match entry.state {
            ReplicationState::Running if figures.contains_key(name) => FollowerState::Syncing,
            ReplicationState::Running => FollowerState::Bootstrapping,
            ReplicationState::Paused => FollowerState::Paused,
            ReplicationState::Failed => FollowerState::Failed,
        };
        (name.clone(), stands)
    };
    let states: BTreeMap<_, _> = state.replications.iter().map(stands).collect();
    let (indices, still) = figures.into_iter().partition(|(name, _)| states.get(name) == Some(&FollowerState::Syncing));
    FollowerStats { states, indices, still, ..FollowerStats::default() }
}

/// How the rules get on, in the order of their keys.
#[tandem_common::boxed]
pub async fn rule_stats(services: &CcrServices, context: &Context) -> Vec<(FollowRule, RuleFigures)> {
    let mut known: BTreeMap<String, RuleFigures> = BTreeMap::new();
    for node in everywhere(services, context).await {
        known.extend(node.rules);
    }
    let state = services.cluster.state();
    let of = |(key, rule): (&String, &Arc<FollowRule>)| {
        let mut figures = known.remove(key).unwrap_or_default();
        figures.attempts.retain(|leader, attempt| attempt.failure.is_none() || !is_followed(&state, rule, leader, attempt));
        (FollowRule::clone(rule), figures)
    };
    state.follow_rules.iter().map(of).collect()
}

/// Whether what a rule could not start is followed by now, whoever began it. Pure.
fn is_followed(state: &ClusterState, rule: &FollowRule, leader_index: &str, attempt: &Attempt) -> bool {
    let entry = state.replications.get(&attempt.follower_index);
    entry.is_some_and(|entry| entry.leader_alias == rule.leader_alias && entry.leader_index == leader_index)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_of_the_shards_of_an_index_add_up_and_the_longest_lag_counts() {
        let part = |seconds_behind| FollowerFigures { shards: 1, leader_checkpoint: -1, seconds_behind, ..FollowerFigures::default() };
        let sums = by_index([("a".to_owned(), part(1.0)), ("b".to_owned(), part(0.0)), ("a".to_owned(), part(3.0))].into_iter());
        assert_eq!((sums["a"].shards, sums["a"].leader_checkpoint, sums["a"].seconds_behind), (2, -2, 3.0));
        assert_eq!(sums["b"].shards, 1);
    }
}
