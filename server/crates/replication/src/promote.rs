//! Promotes follower indices to writable indices.
//!
//! Each follower first gets time to catch up, if its leader is reachable. Replication is then stopped, which makes the index writable with
//! its own history. The response reports the missing operations per shard, and what the index needs and this cluster lacks.

use super::drain::{Drain, LOOK_INTERVAL};
use super::groups::refuse_member;
use super::sections::SynchronousState;
use super::status::{ShardStatus, SharedHistory, ask_leader, describe_request, of_shards};
use super::{CcrServices, api, names, roles, synchronous};
use serde::{Deserialize, Serialize};
use std::time::Duration;
use tandem_action::requests::{ForkStats, copy_stats};
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result, join_in_batches, planted, poll_until};
use tandem_proto::history::DescribeIndexResponse;
use tandem_security::access;
use tandem_state::definitions::Lacks;
use tandem_state::synchronous::PartState;
use tandem_state::{ClusterState, IndexMetadata, ReplicationEntry, ReplicationState, resolve};

/// How many indices are promoted at once.
const AT_ONCE: usize = 8;
/// How long to wait for the promoted primaries to become active before reporting the missing operations.
const FORK_LIMIT: Duration = Duration::from_secs(10);
/// How long an index may take to become writable.
pub(crate) const OPEN_LIMIT: Duration = Duration::from_secs(30);

/// The timeout for asking the leader about an index.
const DESCRIBE_LIMIT: Duration = Duration::from_secs(1);
/// The permission to promote an index.
pub(crate) const PROMOTE: &str = "indices:admin/plugins/replication/index/promote";

/// A promote request.
#[derive(Clone, Debug, Default)]
pub struct PromoteRequest {
    /// An index name pattern. Mutually exclusive with `indices`.
    pub pattern: Option<String>,
    /// Explicit index names.
    pub indices: Vec<String>,
    /// How long to wait for a follower to catch up with its leader.
    pub drain_timeout: Duration,
    /// Whether each index is pushed to its leader index from then on.
    pub pushes_back: bool,
    /// Whether that push keeps the documents' versions.
    pub keeps_versions: bool,
}

/// The result of promoting one index.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Promoted {
    /// The index name.
    pub index: String,
    /// The error, if the promotion failed.
    pub failure: Option<Error>,
    /// Whether the leader reported its checkpoint for every shard.
    pub leader_answered: bool,
    /// Whether the leader cluster answered at all. It may not have the index any more.
    pub is_leader_reachable: bool,
    /// The shards whose checkpoints are known.
    pub shards: Vec<PromotedShard>,
    /// What the index needs and this cluster does not have.
    pub lacks: Lacks,
    /// Whether the leader's writes waited for this follower, as of the last contact; `None` if it was never synchronous.
    pub synchronous: Option<SynchronousState>,
    /// Why acknowledged writes may be missing although the checkpoints do not show it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
}

impl Promoted {
    /// Notes that neither the checkpoints nor the last contact with the leader show that it has every acknowledged write.
    pub(crate) fn put_in_doubt(&mut self, why: &str) {
        self.warning = Some(why.to_owned());
        self.revoke_complete();
    }

    /// Notes that the last contact with the leader proves nothing. If the leader has answered now, its checkpoints decide.
    pub(crate) fn doubt_last_contact(&mut self, why: &str) {
        if !self.leader_answered {
            self.put_in_doubt(why);
        } else if self.shards.iter().any(|shard| shard.missing() > 0) {
            self.revoke_complete();
        }
    }

    fn revoke_complete(&mut self) {
        if let Some(synchronous) = self.synchronous.as_mut().filter(|synchronous| synchronous.state == PartState::Complete.as_str()) {
            *synchronous = SynchronousState::new(PartState::Joining, None);
        }
    }
}

/// The checkpoints of one promoted shard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PromotedShard {
    /// `[index][0]`.
    pub shard_id: String,
    /// The leader's last known global checkpoint.
    pub leader_checkpoint: i64,
    /// The sequence number of the last replicated operation.
    pub follower_checkpoint: i64,
}

impl PromotedShard {
    /// Returns how many of the leader's operations are known to be missing.
    pub fn missing(&self) -> i64 {
        (self.leader_checkpoint - self.follower_checkpoint).max(0)
    }
}

/// Promotes the selected indices. The failure of an index is reported in its own entry.
///
/// # Errors
/// The request has both or neither of `pattern` and `indices`, is allowed only in part, or no follower matches the pattern.
#[tandem_common::boxed]
pub async fn promote(services: &CcrServices, context: &Context, request: PromoteRequest) -> Result<Vec<Promoted>> {
    let state = services.cluster.state();
    resolve::refuse_read_only(&state)?;
    let chosen = chosen(&state, &request);
    // Reject a pattern that exceeds the user's permissions, whether or not it matches any followers.
    let is_own = |asked: &String| access::allows_index(&services.access, context, &[PROMOTE], asked);
    if let Some(asked) = request.pattern.iter().find(|asked| matches!(chosen, Err(Error::ResourceNotFound { .. })) && !is_own(asked)) {
        return Err(access::refusal(&services.access, context, &[PROMOTE], std::slice::from_ref(asked)));
    }
    let chosen = chosen?;
    roles::require_each(services, context, PROMOTE, &chosen)?;
    Ok(join_in_batches(AT_ONCE, chosen.iter().map(|index| promote_one(services, context, index, &request))).await)
}

fn chosen(state: &ClusterState, request: &PromoteRequest) -> Result<Vec<String>> {
    match (&request.pattern, request.indices.as_slice()) {
        (Some(_), [_, ..]) => Err(Error::invalid_request("either a pattern or indices can be given, not both")),
        (None, []) => Err(Error::invalid_request("pattern or indices is required")),
        (None, names) => {
            let meant = |name: &String| match state.data_streams.get(name) {
                Some(stream) if stream.indices.iter().any(|index| state.replications.contains_key(index)) => {
                    stream.indices.iter().filter(|index| state.replications.contains_key(*index)).cloned().collect()
                }
                _ => vec![name.clone()],
            };
            Ok(names.iter().flat_map(meant).collect())
        }
        (Some(asked), []) => {
            if let Some(reason) = names::bulk_pattern_violation(asked) {
                return Err(Error::invalid_request(reason));
            }
            let found: Vec<String> = state.replications.keys().filter(|name| names::matches(asked, name)).cloned().collect();
            if found.is_empty() {
                return Err(Error::ResourceNotFound { reason: format!("No indices found matching pattern: [{asked}]") });
            }
            Ok(found)
        }
    }
}

async fn promote_one(services: &CcrServices, context: &Context, index: &str, request: &PromoteRequest) -> Promoted {
    let (before, drain) = (services.cluster.state(), request.drain_timeout);
    if let Err(refusal) = refuse_member(&before, context, index, "_promote").and_then(|()| synchronous::check_promote(&before, index)) {
        return Promoted { index: index.to_owned(), failure: Some(refusal), ..Promoted::default() };
    }
    let is_behind = |seen: &Promoted| is_draining(&services.cluster.state(), seen);
    let mut promoted = match before.follows_rest(index) {
        true => crate::bridge::follower::drain_for_promotion(services, context, index, drain).await,
        false => Drain::within(drain).run(|| observe(services, context, index), is_behind).await,
    };
    let opening = Context::with_timeout(context.subject.clone(), context.action, OPEN_LIMIT);
    promoted.failure = match request.pushes_back {
        true => crate::bridge::push::open_and_push_back(services, &opening, index, request.keeps_versions).await.err(),
        false => api::open(services, &opening, index).await.err(),
    };
    complete(services, context, &before, &mut promoted).await;
    promoted
}

/// Returns the current checkpoints of a follower and its leader.
pub(crate) async fn observe(services: &CcrServices, context: &Context, index: &str) -> Promoted {
    let state = services.cluster.state();
    let (leader_answered, shards) = match state.indices.get(index).filter(|follower| !state.is_leader_index(follower)) {
        Some(follower) => seen(&of_shards(services, context, &state, follower).await),
        None => (false, Vec::new()),
    };
    Promoted { index: index.to_owned(), leader_answered, shards, ..Promoted::default() }
}

/// Whether a follower lacks operations that it can still get.
pub(crate) fn is_draining(state: &ClusterState, seen: &Promoted) -> bool {
    let runs = state.replications.get(&seen.index).is_some_and(|entry| entry.state == ReplicationState::Running);
    runs && seen.leader_answered && seen.shards.iter().any(|shard| shard.missing() > 0)
}

/// Completes the report of an index after its promotion. `before` is a cluster state in which it still followed.
pub(crate) async fn complete(services: &CcrServices, context: &Context, before: &ClusterState, promoted: &mut Promoted) {
    let mut is_promoted = promoted.failure.is_none();
    planted!(LossUnderstated, is_promoted = false);
    if is_promoted {
        update_checkpoints(services, context, before, promoted).await;
    }
    describe(services, before, promoted).await;
}

/// Adds what an index lacks in this cluster, and whether its leader waited for it.
pub(crate) async fn describe(services: &CcrServices, before: &ClusterState, promoted: &mut Promoted) {
    let Some(entry) = before.replications.get(&promoted.index) else { return };
    let described = describe_leader(services, before, entry).await;
    promoted.is_leader_reachable = promoted.leader_answered || matches!(described, Some(Ok(_) | Err(Error::IndexNotFound { .. })));
    let now = described.and_then(Result::ok).filter(|_| promoted.leader_answered).map(|response| response.policy);
    let (policy, state) = (now.or_else(|| entry.leader_policy.clone()).unwrap_or_default(), services.cluster.state());
    promoted.lacks = state.index_by_uuid(&entry.follower_uuid).map(|index| Lacks::of(&state, index, &policy)).unwrap_or_default();
    promoted.synchronous = synchronous::noted_state(before, &promoted.index);
    if promoted.is_leader_reachable && !promoted.leader_answered {
        promoted.put_in_doubt("the leader answers, but has not told what is missing: its index is deleted, replaced or unavailable");
    }
    // `before` may be the stored state of a cluster that was still starting.
    if let Some(why) = synchronous::doubt(before, &promoted.index, state.incarnations.current().id) {
        promoted.doubt_last_contact(why);
    }
}

/// Asks the leader about its index. Returns `None` if there is no connection, or no answer in time.
async fn describe_leader(services: &CcrServices, state: &ClusterState, entry: &ReplicationEntry) -> Option<Result<DescribeIndexResponse>> {
    let remote = services.remotes.get(state, &entry.leader_alias).ok()?;
    clock::timeout(DESCRIBE_LIMIT, remote.describe_index(describe_request(state, entry), DESCRIBE_LIMIT)).await
}

/// Updates the reported checkpoints after the stop. Both sides may have advanced since the last poll, so only the fork shows exactly what
/// was replicated. Values that cannot be fetched in time keep their last polled value.
async fn update_checkpoints(services: &CcrServices, context: &Context, before: &ClusterState, promoted: &mut Promoted) {
    let Some(entry) = before.replications.get(&promoted.index) else { return };
    if entry.rest.is_some() {
        return crate::bridge::follower::complete_promotion(services, entry, promoted).await;
    }
    let fetch = || async {
        let state = services.cluster.state();
        let index = state.index_by_uuid(&entry.follower_uuid)?;
        Some((forks(services, context, &state, index).await, index.shards.len()))
    };
    // Retry, because a primary that has just failed will soon be replaced.
    let polled = poll_until(LOOK_INTERVAL, FORK_LIMIT, fetch, |seen| seen.as_ref().is_none_or(|(forks, shards)| forks.len() == *shards));
    let Some((forks, shards)) = polled.await else { return };
    let asked = forks.into_iter().map(async |(number, fork)| {
        let shared = SharedHistory { history: &fork.parent, last: fork.last, op_term: fork.op_term };
        let leader = ask_leader(services, before, entry, number, shared).await;
        (format!("[{}][{number}]", promoted.index), fork.last.0, leader.map(|leader| leader.global_checkpoint))
    });
    let found = tandem_common::join_all(asked).await;
    promoted.leader_answered = found.len() == shards && found.iter().all(|(.., leader)| leader.is_some());
    for (shard_id, fork, leader) in found {
        let seen = promoted.shards.iter().position(|shard| shard.shard_id == shard_id);
        let last_heard = seen.map_or(-1, |slot| promoted.shards[slot].leader_checkpoint);
        let shard = PromotedShard { shard_id, leader_checkpoint: leader.unwrap_or(last_heard).max(fork), follower_checkpoint: fork };
        match seen {
            Some(slot) => promoted.shards[slot] = shard,
            None => promoted.shards.push(shard),
        }
    }
}

/// Returns where each shard of a promoted index forked from the leader's history. Omits shards without an active primary.
async fn forks(services: &CcrServices, context: &Context, state: &ClusterState, index: &IndexMetadata) -> Vec<(u32, ForkStats)> {
    let uuid = &index.uuid;
    let stats = copy_stats(services, context, vec![uuid.clone()]).await;
    let fork = |number| {
        let node = state.primary(uuid, number)?.node.clone()?;
        Some((number, stats.get(&(node, (uuid.clone(), number)))?.fork.clone()?))
    };
    (0..index.number_of_shards()).filter_map(fork).collect()
}

/// Returns whether all leader shards responded, and the known checkpoints of each shard. Pure.
fn seen(statuses: &[ShardStatus]) -> (bool, Vec<PromotedShard>) {
    let mut answered = !statuses.is_empty();
    let mut shards = Vec::new();
    for shard in statuses {
        match shard {
            ShardStatus::Syncing { shard_id, details, leader, .. } => {
                answered &= leader.is_reachable;
                shards.push(PromotedShard {
                    shard_id: shard_id.clone(),
                    leader_checkpoint: details.leader_checkpoint,
                    follower_checkpoint: details.follower_checkpoint,
                });
            }
            ShardStatus::Bootstrapping { .. } => answered = false,
        }
    }
    (answered, shards)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::status::{Lag, LeaderContact, SyncingDetails};

    #[test]
    fn operations_above_the_follower_checkpoint_are_reported_as_missing() {
        let syncing = |is_reachable| ShardStatus::Syncing {
            shard_id: "[f][0]".into(),
            details: SyncingDetails { leader_checkpoint: 9, follower_checkpoint: 7, seq_no: 8 },
            lag: Lag::default(),
            leader: LeaderContact { is_reachable, ..LeaderContact::default() },
        };
        let (answered, shards) = seen(&[syncing(true)]);
        assert!(answered && shards[0].missing() == 2);
        assert!(!seen(&[syncing(true), syncing(false)]).0);
        assert!(!seen(&[]).0);
    }

    #[test]
    fn a_doubt_about_the_last_contact_is_settled_by_a_leader_that_answers() {
        for (leader_answered, leader_checkpoint, state) in [(true, 7, "complete"), (true, 9, "joining"), (false, 7, "joining")] {
            let shards = vec![PromotedShard { leader_checkpoint, follower_checkpoint: 7, ..PromotedShard::default() }];
            let synchronous = Some(SynchronousState::new(PartState::Complete, None));
            let mut promoted = Promoted { leader_answered, shards, synchronous, ..Promoted::default() };
            promoted.doubt_last_contact("why");
            assert_eq!(promoted.synchronous.unwrap().state, state);
            assert_eq!(promoted.warning.is_none(), leader_answered);
        }
    }

    #[test]
    fn a_request_needs_exactly_one_of_pattern_and_indices() {
        let state = ClusterState::default();
        let names = PromoteRequest { indices: vec!["a".into()], ..PromoteRequest::default() };
        assert_eq!(chosen(&state, &names).unwrap(), ["a"]);
        assert!(chosen(&state, &PromoteRequest { pattern: Some("a*".into()), ..names }).is_err());
        assert!(chosen(&state, &PromoteRequest::default()).is_err());
        let asked = PromoteRequest { pattern: Some("a*".into()), ..PromoteRequest::default() };
        assert!(matches!(chosen(&state, &asked), Err(Error::ResourceNotFound { .. })));
    }
}
