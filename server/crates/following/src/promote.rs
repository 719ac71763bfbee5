//! Promotes follower indices to writable indices.
//!
//! Each follower first gets time to catch up, if its leader is reachable. Replication is then
//! stopped, which makes the index writable with its own history. The response reports the missing
//! operations per shard, and what the index needs and this cluster lacks.

use super::drain::Drain;
use super::inquiry::{describe_leader, is_answer};
pub use super::reports::{Promoted, PromotedShard};
use super::status::{ShardStatus, of_shards};
use super::{CcrServices, api, names, roles, withheld};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::rng;
use tandem_common::{Context, Error, Result, join_in_batches, planted};
use tandem_security::access;
use tandem_state::definitions::Lacks;
use tandem_state::promotions::{Cause, Occasion};
use tandem_state::{ClusterState, ReplicationEntry, resolve};

/// How many indices are promoted at once.
const AT_ONCE: usize = 8;
/// How many promoted indices the leader is asked to describe at once.
const DESCRIBED_AT_ONCE: usize = 64;
/// How long an index may take to become writable.
pub const OPEN_LIMIT: Duration = Duration::from_secs(30);

/// The permission to promote an index.
pub const PROMOTE: &str = "indices:admin/plugins/replication/index/promote";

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

/// Promotes the selected indices. The failure of an index is reported in its own entry.
///
/// # Errors
/// The request has both or neither of `pattern` and `indices`, is allowed only in part, or no
/// follower matches the pattern.
#[tandem_common::boxed]
pub async fn promote(
    services: &CcrServices,
    context: &Context,
    request: PromoteRequest,
) -> Result<Vec<Promoted>> {
    let state = services.cluster.state();
    let chosen = permitted(services, context, &state, &request)?;
    let occasion = Occasion {
        cause: Cause::Promote,
        request: rng::next_u64(),
    };
    let mut opened = join_in_batches(
        AT_ONCE,
        chosen
            .iter()
            .map(|index| promote_one(services, context, index, (&request, occasion), &chosen)),
    )
    .await;
    let now = services.cluster.state();
    opened.retain(|one| {
        one.promoted.failure.is_none() || !was_replaced(&state, &now, &one.promoted.index, &chosen)
    });
    let open: &Vec<String> = &opened
        .iter()
        .filter(|one| one.promoted.failure.is_none())
        .map(|one| one.promoted.index.clone())
        .collect();
    // Only when all are open, so that none waits for the report of a leader that is silent.
    let described = opened.into_iter().map(|Opened { mut promoted, before, is_counted }| async move {
        let Some(before) = before else { return promoted };
        if !is_counted {
            count_missing(services, context, &before, &mut promoted).await;
        }
        describe(services, &before, &mut promoted).await;
        let entry = before.replications.get(&promoted.index);
        let mut warnings = Vec::from_iter(promoted.warning.take());
        warnings.extend(entry.and_then(|entry| withheld::describe(&services.cluster.state(), entry)));
        for copy in entry.iter().flat_map(|entry| entry.replaced_by.values()).filter(|copy| !open.contains(&copy.index)) {
            warnings
                .push(format!("[{}] replaces it on the leader and is not promoted; writes that went there are not counted", copy.index));
        }
        promoted.warning = (!warnings.is_empty()).then(|| warnings.join("; "));
        promoted
    });
    Ok(join_in_batches(DESCRIBED_AT_ONCE, described).await)
}

/// Reports on the selected indices as [`promote`] would, and changes nothing.
///
/// # Errors
/// As [`promote`].
#[tandem_common::boxed]
pub async fn dry_run(
    services: &CcrServices,
    context: &Context,
    request: PromoteRequest,
) -> Result<Vec<Promoted>> {
    let state = services.cluster.state();
    let chosen = permitted(services, context, &state, &request)?;
    Ok(join_in_batches(
        DESCRIBED_AT_ONCE,
        chosen
            .iter()
            .map(|index| foresee(services, context, &state, index)),
    )
    .await)
}

#[tandem_common::boxed]
async fn foresee(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    index: &str,
) -> Promoted {
    let mut promoted = match promotable(services, context, state, index) {
        Ok(entry) => {
            services
                .source_of(entry)
                .drain(services, context, index, Duration::ZERO)
                .await
        }
        Err(refusal) => {
            return Promoted {
                index: index.to_owned(),
                failure: Some(refusal),
                ..Promoted::default()
            };
        }
    };
    describe(services, state, &mut promoted).await;
    promoted
}

/// Returns the selected indices, if the caller may promote them all.
fn permitted(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    request: &PromoteRequest,
) -> Result<Vec<String>> {
    resolve::refuse_read_only(state)?;
    let chosen = chosen(state, request);
    // Reject a pattern that exceeds the user's permissions, whether or not it matches any
    // followers.
    let is_own =
        |asked: &String| access::allows_index(&services.access, context, &[PROMOTE], asked);
    if let Some(asked) = request
        .pattern
        .iter()
        .find(|asked| matches!(chosen, Err(Error::ResourceNotFound { .. })) && !is_own(asked))
    {
        return Err(access::refusal(
            &services.access,
            context,
            &[PROMOTE],
            std::slice::from_ref(asked),
        ));
    }
    let chosen = chosen?;
    roles::require_each(services, context, PROMOTE, &chosen)?;
    Ok(chosen)
}

/// Returns the replication of an index that can be promoted by itself.
fn promotable<'a>(
    services: &CcrServices,
    context: &Context,
    state: &'a ClusterState,
    index: &str,
) -> Result<&'a ReplicationEntry> {
    api::refuse_member(state, context, index, "_promote")?;
    services.failover.promotion.check(state, index)?;
    api::entry_of(state, index)
}

/// Whether `index` was a source in `before`, and has been deleted since in favour of a copy among
/// `chosen`. Pure.
fn was_replaced(before: &ClusterState, now: &ClusterState, index: &str, chosen: &[String]) -> bool {
    before.replications.get(index).is_some_and(|entry| {
        entry
            .replaced_by
            .values()
            .any(|copy| chosen.contains(&copy.index))
            && now
                .indices
                .get(index)
                .is_none_or(|found| found.uuid != entry.follower_uuid)
    })
}

/// Returns the failure of a follower in `before` that its promotion has left without an index, with
/// what was held for it. Pure.
fn missing_copy(before: &ClusterState, now: &ClusterState, index: &str) -> Option<Error> {
    if now
        .index_by_uuid(&before.replications.get(index)?.follower_uuid)
        .is_some()
    {
        return None;
    }
    let mut sentences = vec![format!(
        "[{index}] is missing: its first copy was not complete, and is dropped"
    )];
    sentences.extend(before.deleted_sources_of(index).filter_map(|id| {
        let name = &now.retired.get(id)?.index;
        Some(format!("[{name}], which it may replace, is retired; restore it with [POST /_plugins/_replication/_retired/{id}/_restore]"))
    }));
    Some(Error::ResourceNotFound {
        reason: sentences.join(". "),
    })
}

fn chosen(state: &ClusterState, request: &PromoteRequest) -> Result<Vec<String>> {
    match (&request.pattern, request.indices.as_slice()) {
        (Some(_), [_, ..]) => Err(Error::invalid_request(
            "either a pattern or indices can be given, not both",
        )),
        (None, []) => Err(Error::invalid_request("pattern or indices is required")),
        (None, names) => {
            let meant = |name: &String| match state.data_streams.get(name) {
                Some(stream)
                    if stream
                        .indices
                        .iter()
                        .any(|index| state.replications.contains_key(index)) =>
                {
                    stream
                        .indices
                        .iter()
                        .filter(|index| state.replications.contains_key(*index))
                        .cloned()
                        .collect()
                }
                _ => vec![name.clone()],
            };
            Ok(names.iter().flat_map(meant).collect())
        }
        (Some(asked), []) => {
            if let Some(reason) = names::bulk_pattern_violation(asked) {
                return Err(Error::invalid_request(reason));
            }
            let found: Vec<String> = state
                .replications
                .keys()
                .filter(|name| names::matches(asked, name))
                .cloned()
                .collect();
            if found.is_empty() {
                return Err(Error::ResourceNotFound {
                    reason: format!("No indices found matching pattern: [{asked}]"),
                });
            }
            Ok(found)
        }
    }
}

/// An index after the attempt to open it.
struct Opened {
    promoted: Promoted,
    /// A cluster state in which it still followed; `None` if the promotion was refused, or has left
    /// no index.
    before: Option<Arc<ClusterState>>,
    /// Whether its missing operations are counted already.
    is_counted: bool,
}

/// Drains and opens an index.
async fn promote_one(
    services: &CcrServices,
    context: &Context,
    index: &str,
    (request, occasion): (&PromoteRequest, Occasion),
    chosen: &[String],
) -> Opened {
    let before = services.cluster.state();
    let source = match promotable(services, context, &before, index) {
        Ok(entry) => services.source_of(entry),
        Err(refusal) => {
            let promoted = Promoted {
                index: index.to_owned(),
                failure: Some(refusal),
                ..Promoted::default()
            };
            return Opened {
                promoted,
                before: None,
                is_counted: false,
            };
        }
    };
    let mut limit = request.drain_timeout;
    // A source waits for a replacement that is promoted with it, so that its aliases can still
    // move.
    let copy = before
        .copy_awaiting_aliases(index)
        .filter(|copy| chosen.iter().any(|name| name == copy))
        .unwrap_or(index);
    if source.shares_history()
        && !limit.is_zero()
        && before
            .indices
            .get(copy)
            .is_some_and(|copy| !copy.all_shards_have_started())
    {
        let drain = Drain::within(limit);
        drain
            .run(
                || is_being_copied(services, context, copy),
                |is_copying| *is_copying,
            )
            .await;
        limit = drain.left();
    }
    let mut promoted = source.drain(services, context, index, limit).await;
    if !promoted.leader_answered
        && let Some(entry) = before.replications.get(index)
    {
        services
            .failover
            .promotion
            .record_silent_leader(services, &entry.leader_alias)
            .await;
    }
    let opening = context.within(OPEN_LIMIT);
    promoted.failure = match request.pushes_back {
        true => open_and_push_back(services, &opening, index, request.keeps_versions, occasion)
            .await
            .err(),
        false => api::open(services, &opening, index, Some(occasion))
            .await
            .err(),
    };
    if promoted.failure.is_none()
        && let Some(missing) = missing_copy(&before, &services.cluster.state(), index)
    {
        return Opened {
            promoted: Promoted {
                failure: Some(missing),
                ..promoted
            },
            before: None,
            is_counted: false,
        };
    }
    // Later, pushed writes would count as missing, and a leader that answers could have dropped the
    // history that the lease retained.
    let is_counted = request.pushes_back || promoted.leader_answered;
    if is_counted {
        count_missing(services, context, &before, &mut promoted).await;
    }
    Opened {
        promoted,
        before: Some(before),
        is_counted,
    }
}

/// Whether some shard of a running follower does not follow yet, while its leader answers and can
/// serve the copy.
#[tandem_common::boxed]
async fn is_being_copied(services: &CcrServices, context: &Context, index: &str) -> bool {
    let state = services.cluster.state();
    let Some(entry) = state
        .replications
        .get(index)
        .filter(|entry| entry.is_running())
    else {
        return false;
    };
    let Some(follower) = state.index_by_uuid(&entry.follower_uuid) else {
        return false;
    };
    if follower.all_shards_have_started()
        && observe(services, context, index).await.shards.len() == follower.shards.len()
    {
        return false;
    }
    matches!(describe_leader(services, &state, entry).await, Some(Ok(leader)) if leader.primaries_active)
}

/// Opens a follower for writes, and pushes them to its leader index. If only the push cannot begin,
/// it stays paused, with a warning.
async fn open_and_push_back(
    services: &CcrServices,
    context: &Context,
    index: &str,
    keeps_versions: bool,
    occasion: Occasion,
) -> Result<()> {
    let before = services.cluster.state();
    planted!(
        PushLeaseAfterOpen,
        api::open(services, context, index, Some(occasion)).await?
    );
    let sink = services
        .source(&api::entry_of(&before, index)?.leader_alias)
        .sink()?;
    sink.prepare(services, context, &before, index, keeps_versions)
        .await?;
    if services.cluster.state().replications.contains_key(index) {
        api::open(services, context, index, Some(occasion)).await?;
    }
    sink.begin(services, context, index).await;
    Ok(())
}

/// Returns the current checkpoints of a follower and its leader.
pub async fn observe(services: &CcrServices, context: &Context, index: &str) -> Promoted {
    let state = services.cluster.state();
    let (leader_answered, shards) = match state
        .indices
        .get(index)
        .filter(|follower| !state.is_leader_index(follower))
    {
        Some(follower) => seen(&of_shards(services, context, &state, follower).await),
        None => (false, Vec::new()),
    };
    Promoted {
        index: index.to_owned(),
        leader_answered,
        shards,
        ..Promoted::default()
    }
}

/// Whether a follower lacks operations that it can still get.
pub fn is_draining(state: &ClusterState, seen: &Promoted) -> bool {
    let runs = state
        .replications
        .get(&seen.index)
        .is_some_and(|entry| entry.is_running());
    runs && seen.leader_answered && seen.shards.iter().any(|shard| shard.missing() > 0)
}

/// Completes the report of an index after its promotion. `before` is a cluster state in which it
/// still followed.
pub async fn complete(
    services: &CcrServices,
    context: &Context,
    before: &ClusterState,
    promoted: &mut Promoted,
) {
    count_missing(services, context, before, promoted).await;
    describe(services, before, promoted).await;
}

async fn count_missing(
    services: &CcrServices,
    context: &Context,
    before: &ClusterState,
    promoted: &mut Promoted,
) {
    let mut is_promoted = promoted.failure.is_none();
    planted!(LossUnderstated, is_promoted = false);
    if is_promoted && let Some(entry) = before.replications.get(&promoted.index) {
        services
            .source_of(entry)
            .complete_promotion(services, context, before, promoted)
            .await;
    }
}

/// Adds what an index lacks in this cluster, and whether its leader waited for it.
pub async fn describe(services: &CcrServices, before: &ClusterState, promoted: &mut Promoted) {
    let Some(entry) = before.replications.get(&promoted.index) else {
        return;
    };
    let described = describe_leader(services, before, entry).await;
    let is_leader_reachable = is_answer(described.as_ref());
    let now = match described {
        Some(Ok(response)) if promoted.leader_answered => Some(response.policy),
        _ => None,
    };
    let policy = now
        .or_else(|| entry.leader_policy.clone())
        .unwrap_or_default();
    let state = services.cluster.state();
    promoted.lacks = state
        .index_by_uuid(&entry.follower_uuid)
        .map(|index| Lacks::of(&state, index, &policy))
        .unwrap_or_default();
    services
        .failover
        .promotion
        .report_sync_state(services, before, promoted);
    if is_leader_reachable && !promoted.leader_answered && promoted.warning.is_none() {
        promoted.put_in_doubt(match entry.has_lost_history() {
            true => "the leader was restored from a backup, or has lost operations that this index has; its later writes are not counted",
            false => "the leader answers, but has not told what is missing: its index is deleted, replaced or unavailable",
        });
    }
}

/// Returns whether all leader shards responded, and the known checkpoints of each shard. Pure.
fn seen(statuses: &[ShardStatus]) -> (bool, Vec<PromotedShard>) {
    let mut answered = !statuses.is_empty();
    let mut shards = Vec::new();
    for shard in statuses {
        match shard {
            ShardStatus::Syncing {
                shard_id,
                details,
                leader,
                ..
            } => {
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
            details: SyncingDetails {
                leader_checkpoint: 9,
                follower_checkpoint: 7,
                seq_no: 8,
            },
            lag: Lag::default(),
            leader: LeaderContact {
                is_reachable,
                ..LeaderContact::default()
            },
        };
        let (answered, shards) = seen(&[syncing(true)]);
        assert!(answered && shards[0].missing() == 2);
        assert!(!seen(&[syncing(true), syncing(false)]).0);
        assert!(!seen(&[]).0);
    }

    #[test]
    fn a_request_needs_exactly_one_of_pattern_and_indices() {
        let state = ClusterState::default();
        let names = PromoteRequest {
            indices: vec!["a".into()],
            ..PromoteRequest::default()
        };
        assert_eq!(chosen(&state, &names).unwrap(), ["a"]);
        assert!(
            chosen(
                &state,
                &PromoteRequest {
                    pattern: Some("a*".into()),
                    ..names
                }
            )
            .is_err()
        );
        assert!(chosen(&state, &PromoteRequest::default()).is_err());
        let asked = PromoteRequest {
            pattern: Some("a*".into()),
            ..PromoteRequest::default()
        };
        assert!(matches!(
            chosen(&state, &asked),
            Err(Error::ResourceNotFound { .. })
        ));
    }
}
