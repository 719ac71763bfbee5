//! The follower's call of `Region.WatchGroup`.

use super::super::{alone_after, leader_calls};
use super::compare::needs_repair;
use super::{loading, prefixes};
use crate::group::standby;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::{IndexUuid, Result, Settings};
use tandem_following::resync::has_seen_restore;
use tandem_following::{CcrServices, leader, lineage, roles};
use tandem_proto::history::ShardRef;
use tandem_proto::region as wire;
use tandem_state::definitions::Definitions;
use tandem_state::groups::Group;
use tandem_state::lineage::StatePosition;
use tandem_state::{ClusterState, IndexMetadata, ReplicationEntry};

/// The timeout of a call beyond its wait. The leader may need a quorum read and two commits.
const CALL_LIMIT: Duration = Duration::from_secs(10);

/// What a follower reports about the leader's previous response.
#[derive(Debug, Default)]
pub(super) struct Cursor {
    /// Its fingerprint; zero to be answered at once and in full.
    pub(super) seen: u64,
    /// Its version, if it is committed here; otherwise zero.
    pub(super) taken_version: u64,
    /// Its indices that were not taken, or whose aliases wait until they have caught up, by their
    /// names on the leader.
    pub(super) unfollowed: Vec<String>,
    /// Whether something of it is left for later: a definition, or a wait for an index that is no
    /// member.
    pub(super) is_deferred: bool,
    /// One of its indices whose writes still wait for a follower index of another copy of this
    /// cluster.
    pub(super) awaits_other_copy: Option<String>,
    /// The leader indices whose followers needed the metadata for a reason of their own when it was
    /// last taken.
    pub(super) served: BTreeSet<String>,
}

/// The indices of a group at one version of the leader's cluster state.
#[derive(Debug, Default)]
pub(super) struct LeaderState {
    pub(super) version: u64,
    pub(super) position: Option<StatePosition>,
    pub(super) fingerprint: u64,
    pub(super) indices: Vec<LeaderIndex>,
    /// The indices of this cluster that the leader follows.
    pub(super) followed_from_here: Vec<IndexUuid>,
    /// Its definitions, if this cluster is its standby.
    pub(super) definitions: Option<Definitions>,
    /// Whether those have this cluster's copy in the place of a file that does not load.
    pub(super) has_refused_files: bool,
    /// As [`Group::leaders_partner`].
    pub(super) partner: Option<String>,
}

/// One index of the leader. The fields are described in `metadata.proto`.
#[derive(Debug)]
pub(super) struct LeaderIndex {
    pub(super) uuid: IndexUuid,
    pub(super) name: String,
    pub(super) digest: u64,
    /// `None` if its follower has it.
    pub(super) metadata: Option<Arc<IndexMetadata>>,
    pub(super) policy: String,
    pub(super) leader_cluster: String,
    pub(super) awaited: Option<String>,
    pub(super) also_awaited: Vec<String>,
}

impl LeaderIndex {
    /// Names this index in a call to the leader of `group`.
    pub(super) fn shard_ref(&self, group: &Group) -> ShardRef {
        let role = roles::leader_role(group.rule.roles.as_ref());
        ShardRef {
            index: self.name.clone(),
            index_uuid: self.uuid.to_string(),
            shard: 0,
            role,
        }
    }
}

/// Returns the digest of the metadata that each follower has, by leader index; zero if it needs the
/// metadata whatever that is. Pure.
pub(super) fn known(state: &ClusterState, group: &Group) -> BTreeMap<String, u64> {
    let digest = |entry: &ReplicationEntry| {
        let exists = !entry.has_failed() && state.routing.contains_key(&entry.follower_uuid);
        // Settings version 0 asks for changed overrides to be applied. A delay does that by itself.
        let has_overrides = entry.taken_over.settings > 0 || group.may_hold_back();
        let is_kept = exists
            && !has_seen_restore(entry)
            && !needs_repair(
                state,
                group,
                entry,
                tandem_common::env::clock::wall_millis(),
            );
        if is_kept && has_overrides && !entry.is_marked_deleted() {
            entry.taken.as_ref().map_or(0, |taken| taken.digest)
        } else {
            0
        }
    };
    let followers = state
        .replications
        .iter()
        .filter(|(name, entry)| group.would_start(name, entry));
    followers
        .map(|(_, entry)| (entry.leader_uuid.to_string(), digest(entry)))
        .collect()
}

/// Asks for the leader's metadata. Returns `None` if it is as the cursor has seen it for all of
/// `wait`.
///
/// # Errors
/// The leader cannot be reached, refuses, or is another cluster than the group's.
#[tandem_common::boxed]
pub(super) async fn watch(
    services: &CcrServices,
    state: &ClusterState,
    group: &Group,
    cursor: &Cursor,
    wait: Duration,
) -> Result<Option<LeaderState>> {
    let taken = state.position_of_rule(&group.rule);
    let mut request = wire::WatchGroupRequest {
        position: lineage::write(taken),
        group: leader_calls::announced(state, group)?,
        role: roles::leader_role(group.rule.roles.as_ref()),
        incarnation: state.incarnations.current().id,
        known: known(state, group).into_iter().collect(),
        seen: cursor.seen,
        wait_millis: u32::try_from(wait.as_millis()).unwrap_or(u32::MAX),
        taken_version: cursor.taken_version,
        unfollowed: cursor.unfollowed.clone(),
        feature_level: state.feature_level,
        ..wire::WatchGroupRequest::default()
    };

    let own = standby::ask(services, state, group, &mut request)?;
    let response = services
        .remotes
        .get(state, &group.rule.leader_alias)?
        .watch_group(request, wait + CALL_LIMIT)
        .await?;
    leader_calls::check_peer(group, &response.cluster_uuid, &response.cluster_name)?;
    lineage::require_answered(
        taken,
        (&response.cluster_uuid, &response.cluster_name),
        &response.position,
    )?;

    alone_after::take(services, &group.name, &response.alone_after).await?;
    prefixes::take(services, &group.name, &response.rehearsal_prefixes).await?;

    if response.fingerprint == cursor.seen {
        return Ok(None);
    }
    let mut there = LeaderState {
        has_refused_files: false,
        version: response.version,
        position: lineage::read(&response.position),
        fingerprint: response.fingerprint,
        definitions: own
            .map(|own| standby::read(state, own, &response))
            .transpose()?,
        partner: Some(response.partner).filter(|name| !name.is_empty()),
        indices: response
            .indices
            .into_iter()
            .map(read)
            .collect::<Result<_>>()?,
        followed_from_here: response
            .followed_from_caller
            .into_iter()
            .map(IndexUuid)
            .collect(),
    };
    if let Some(definitions) = &mut there.definitions {
        let settings = settings_of(state, &there.indices);
        there.has_refused_files =
            loading::keep_loadable_files(services, state, &settings, definitions).await?;
    }
    Ok(Some(there))
}

/// Returns the settings of the leader's indices. It sends none that a follower has already. Pure.
fn settings_of(state: &ClusterState, indices: &[LeaderIndex]) -> Vec<Arc<Settings>> {
    let followers: BTreeMap<&IndexUuid, &IndexUuid> = state
        .replications
        .values()
        .map(|entry| (&entry.leader_uuid, &entry.follower_uuid))
        .collect();
    let settings = |listed: &LeaderIndex| {
        let index = match &listed.metadata {
            Some(sent) => sent,
            None => state.index_by_uuid(followers.get(&listed.uuid)?)?,
        };
        Some(Arc::clone(&index.settings))
    };
    indices.iter().filter_map(settings).collect()
}

fn read(index: wire::GroupIndex) -> Result<LeaderIndex> {
    let wire::GroupIndex {
        uuid,
        name,
        digest,
        metadata,
        policy,
        leader_cluster,
        awaited,
        also_awaited,
    } = index;
    let metadata = (!metadata.is_empty())
        .then(|| leader::read_metadata(&metadata).map(Arc::new))
        .transpose()?;
    Ok(LeaderIndex {
        uuid: IndexUuid(uuid),
        name,
        digest,
        metadata,
        policy,
        leader_cluster,
        awaited,
        also_awaited,
    })
}
