//! Serves `Region.WatchGroup` in the leader cluster.

use super::super::serve::{follows_caller, read_group, visible_indices};
use super::super::{alone_after, submit};
use super::prefixes;
use crate::group::standby;
use bytes::Bytes;
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::json::to_bytes;
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, IndexUuid, Result, Subject};
use tandem_following::{CcrServices, lineage};
use tandem_indices::history::guard::{Follower, VALIDATE};
use tandem_proto::region as wire;
use tandem_state::command::groups::{ConfirmMetadata, GroupCommand};
use tandem_state::groups::Group;
use tandem_state::synchronous::PartState;
use tandem_state::{ClusterState, IndexMetadata};

/// The longest that a call waits for a change.
const WAIT_MAX: Duration = Duration::from_secs(60);
/// The timeout of a quorum read and of a commit.
const CLUSTER_LIMIT: Duration = Duration::from_secs(3);

/// Records what the caller confirms, and responds once the metadata of its group differs from what
/// it has seen.
///
/// # Errors
/// The caller may not follow; this cluster follows the caller, or has no cluster manager.
#[tandem_common::boxed]
pub async fn answer_watch_group(
    services: &CcrServices,
    context: &Context,
    request: wire::WatchGroupRequest,
) -> Result<wire::WatchGroupResponse> {
    Follower::of(&services.access, context, &request.role, &[])?.require_listing()?;
    services
        .indices
        .follower_levels()
        .record(context, request.feature_level);

    let group = read_group(context, &request.group)?;
    let counts = |state: &ClusterState| {
        state.counts_in_group(&group.name, &group.peer.uuid, request.incarnation)
    };
    // A call that does not wait only lists, as for a promotion.
    if request.wait_millis > 0 {
        services
            .cluster
            .wait_until_counted(context, &counts)
            .await?;
    }
    let own = || Context::with_timeout(Subject::Node, context.action, CLUSTER_LIMIT);
    // A node that lags could report a state before one that the caller has taken from another node.
    let state = services.cluster.read_index(&own()).await?;
    lineage::require_known(&services.cluster, &own(), &request.position).await?;

    let confirmation = ConfirmMetadata {
        group: group.name.clone(),
        follower: group.peer.uuid.clone(),
        version: request.taken_version,
        unfollowed: request
            .unfollowed
            .iter()
            .filter(|name| state.indices.contains_key(*name))
            .cloned()
            .collect(),
        keeps_sources: true,
    };
    if request.taken_version > 0 && counts(&state) && confirmation.next_part(&state).is_some() {
        submit(
            services,
            &own(),
            GroupCommand::ConfirmMetadata(confirmation),
        )
        .await?;
    }

    // A call that does not wait may carry a definition that is not stored yet. The permission is
    // that of an announcement.
    let may_announce = Follower::of(&services.access, context, &request.role, &[])?
        .require(VALIDATE, &group.rule.pattern)
        .is_ok();
    if request.wait_millis > 0 && counts(&state) && may_announce {
        alone_after::take_from_follower(services, &own(), &state, &group).await?;
    }

    let deadline = clock::now() + Duration::from_millis(request.wait_millis.into()).min(WAIT_MAX);
    let mut states = services.cluster.watch();
    let mut offer = standby::Offer::default();
    loop {
        let state = Arc::clone(&states.borrow_and_update());
        // While both clusters follow each other, as for an instant of a planned switch, neither has
        // the group's metadata to offer.
        if follows_caller(&state, &group) {
            let here = &state.cluster_name;
            let name = &group.name;
            return Err(Error::ShardNotReady {
                reason: format!(
                    "cluster [{here}] follows {} of its caller",
                    named_group(name)
                ),
            });
        }

        let follower = Follower::of(&services.access, context, &request.role, &[])?;
        let indices = visible_indices(&state, &group, &follower, &|index| {
            request.known.contains_key(index.uuid.as_str())
        })?;
        // These were hidden before an upgrade, or while this cluster did not store the group.
        let hidden = indices
            .iter()
            .filter(|index| index.is_hidden_from_replication() && !group.covers(index));
        let hidden: Vec<IndexUuid> = hidden.map(|index| index.uuid.clone()).collect();
        if !hidden.is_empty() {
            submit(services, &own(), GroupCommand::KeepReplicated(hidden)).await?;
            continue;
        }

        // A closed index can be replicated only while its stores are open.
        let closed: Vec<IndexUuid> = indices
            .iter()
            .filter(|index| !state.is_replicable(index))
            .map(|index| index.uuid.clone())
            .collect();
        if !closed.is_empty() {
            submit(services, &own(), GroupCommand::KeepOpen(closed)).await?;
            continue;
        }

        let drill_prefixes = prefixes::offered(&state, &group);
        let mut response = wire::WatchGroupResponse {
            cluster_uuid: state.cluster_uuid.clone(),
            cluster_name: state.cluster_name.clone(),
            version: state.version,
            position: lineage::write(state.position().as_ref()),
            alone_after: alone_after::offered(&state, &group)?,
            fingerprint: fingerprint(&state, &group, &indices, &drill_prefixes),
            rehearsal_prefixes: drill_prefixes,
            partner: partner(&state, &group, &indices)
                .unwrap_or_default()
                .to_owned(),
            ..wire::WatchGroupResponse::default()
        };
        if group.options.standby {
            response.fingerprint = offer
                .renew(
                    services,
                    (&state, &group),
                    (&follower, &request),
                    response.fingerprint,
                )
                .await?;
        }

        if response.fingerprint != request.seen {
            response.definitions = offer.into_bytes(&request).await?;
            response.indices = indices
                .iter()
                .map(|index| entry(&state, &group, &request, index))
                .collect::<Result<_>>()?;
            let from_caller = state
                .replications
                .values()
                .filter(|entry| entry.leader_cluster == group.peer.uuid);
            response.followed_from_caller = from_caller
                .map(|entry| entry.leader_uuid.to_string())
                .collect();
            return Ok(response);
        }

        if !matches!(
            clock::timeout(
                deadline.saturating_duration_since(clock::now()),
                states.changed()
            )
            .await,
            Some(Ok(()))
        ) {
            return Ok(response);
        }
    }
}

/// Covers the version that a synchronous follower has to confirm, too: a change may be undone
/// before the follower has seen it.
fn fingerprint(
    state: &ClusterState,
    group: &Group,
    indices: &[&Arc<IndexMetadata>],
    prefixes: &[String],
) -> u64 {
    let mut hasher = std::hash::DefaultHasher::new();
    for index in indices {
        (state.metadata_digest(index), awaited(state, group, index)).hash(&mut hasher);
        also_awaited(state, group, index)
            .iter()
            .for_each(|follower| follower.hash(&mut hasher));
    }
    prefixes.iter().for_each(|prefix| prefix.hash(&mut hasher));
    partner(state, group, indices)
        .into_iter()
        .for_each(|name| name.hash(&mut hasher));
    let own = state
        .groups
        .get(&group.name)
        .filter(|own| own.peer.uuid == group.peer.uuid);
    own.and_then(|own| own.awaited_metadata())
        .map(|part| part.last_change())
        .hash(&mut hasher);
    hasher.finish().max(1)
}

/// Returns the name of the other cluster of this cluster's pair, if the follower of `group` could
/// get all its `indices` from there.
fn partner<'a>(
    state: &'a ClusterState,
    group: &Group,
    indices: &[&Arc<IndexMetadata>],
) -> Option<&'a str> {
    let pair = state
        .standby_group()
        .filter(|pair| pair.peer.uuid != group.peer.uuid)?;
    indices
        .iter()
        .all(|index| pair.covers(index))
        .then_some(pair.peer.name.as_str())
}

/// Returns the UUID of the follower index that has every acknowledged write of `index`, and that
/// further ones wait for.
pub(super) fn awaited<'a>(
    state: &'a ClusterState,
    group: &Group,
    index: &IndexMetadata,
) -> Option<&'a str> {
    let part = state.synchronous.part(&index.uuid, &group.peer.uuid)?;
    (part.state == PartState::Complete).then_some(part.follower.index_uuid.as_str())
}

/// Returns the UUIDs of the indices in the group's follower cluster that the writes of `index` wait
/// for apart from the group.
fn also_awaited(state: &ClusterState, group: &Group, index: &IndexMetadata) -> Vec<String> {
    let others = state
        .synchronous
        .parts_of(&index.uuid)
        .filter(|(key, part)| **key != group.peer.uuid && part.state.holds_writes());
    let followers = others
        .map(|(_, part)| &part.follower)
        .filter(|follower| follower.cluster_uuid == group.peer.uuid);
    followers
        .map(|follower| follower.index_uuid.clone())
        .collect()
}

fn entry(
    state: &ClusterState,
    group: &Group,
    request: &wire::WatchGroupRequest,
    index: &IndexMetadata,
) -> Result<wire::GroupIndex> {
    let digest = state.metadata_digest(index);
    let is_known = request.known.get(index.uuid.as_str()) == Some(&digest);
    if !is_known {
        // A group takes its metadata as a whole, so the index cannot be left out.
        state.check_follower_level(index, request.feature_level)?;
    }

    let upstream = state
        .replications
        .get(&index.name)
        .filter(|entry| entry.follows(index));
    Ok(wire::GroupIndex {
        uuid: index.uuid.to_string(),
        name: index.name.clone(),
        digest,
        metadata: if is_known {
            Bytes::new()
        } else {
            to_bytes(&index.for_group())?
        },
        policy: state
            .lifecycle
            .managed
            .get(&index.uuid)
            .map(|managed| managed.policy.id.clone())
            .unwrap_or_default(),
        leader_cluster: upstream
            .map(|entry| entry.leader_cluster.clone())
            .unwrap_or_default(),
        awaited: awaited(state, group, index).map(str::to_owned),
        also_awaited: also_awaited(state, group, index),
    })
}
