//! The follower's calls of `Region.TakeMoment`.

use super::serve::DEFINITION_BYTES_MAX;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::json::to_bytes;
use tandem_common::{Context, Error, IndexUuid, Result, SeqNo};
use tandem_following::{CcrServices, lineage, roles};
use tandem_proto::region as wire;
pub(crate) use tandem_proto::region::take_moment_request::Purpose;
use tandem_state::groups::{Group, IndexPosition, Peer};
use tandem_state::{ClusterState, IndexMetadata, LeaderVersions};

/// The timeout of a call that may commit a command in the leader cluster.
const TELL_LIMIT: Duration = Duration::from_secs(10);

/// A consistent point as the leader returned it.
#[derive(Debug, Default)]
pub(crate) struct LeaderPoint {
    pub(crate) at_millis: i64,
    /// How long ago the cluster that leads the indices was last known to be at this point.
    pub(super) age: Duration,
    pub(crate) indices: BTreeMap<IndexUuid, IndexPosition>,
    /// The index metadata that differs from the newest recorded consistent point. Present only if
    /// the group may hold operations back.
    pub(super) metadata: Vec<Arc<IndexMetadata>>,
    /// The indices that this cluster knows and that no longer exist.
    pub(super) deleted: Vec<IndexUuid>,
}

/// Checks a group with its leader, announces it or withdraws it.
pub(crate) async fn tell(
    services: &CcrServices,
    context: &Context,
    group: &Group,
    purpose: Purpose,
) -> Result<wire::TakeMomentResponse> {
    let state = services.cluster.state();
    let request = wire::TakeMomentRequest {
        user: roles::user_of(context)?,
        ..request(&state, group, purpose)?
    };
    services
        .remotes
        .get(&state, &group.rule.leader_alias)?
        .take_moment(request, TELL_LIMIT)
        .await
}

/// Asks the leader for a consistent point of a group of `state`.
pub(crate) async fn take_moment(
    services: &CcrServices,
    state: &ClusterState,
    group: &Group,
    limit: Duration,
) -> Result<LeaderPoint> {
    let request = wire::TakeMomentRequest {
        with_metadata: group.may_hold_back(),
        known: known(state, group),
        position: lineage::write(state.position_of_rule(&group.rule)),
        ..request(state, group, Purpose::Moment)?
    };
    let response = services
        .remotes
        .get(state, &group.rule.leader_alias)?
        .take_moment(request, limit)
        .await?;
    check_peer(group, &response.cluster_uuid, &response.cluster_name)?;
    read(response)
}

/// Asks the leader for a fingerprint of its activity, and its wall clock. Returns `None` if it
/// gives none.
///
/// # Errors
/// The leader does not answer.
pub(super) async fn activity(
    services: &CcrServices,
    state: &ClusterState,
    group: &Group,
    limit: Duration,
) -> Result<Option<(u64, i64)>> {
    match services
        .remotes
        .get(state, &group.rule.leader_alias)?
        .take_moment(request(state, group, Purpose::Activity)?, limit)
        .await
    {
        Err(error) if error.is_unreachable_or_timeout() => Err(error),
        outcome => Ok(outcome
            .ok()
            .and_then(|response| Some((response.activity?, response.at_millis)))),
    }
}

/// Refuses the response of another cluster than the group's leader, which would report all indices
/// as deleted.
pub(super) fn check_peer(group: &Group, uuid: &str, name: &str) -> Result<()> {
    if uuid == group.peer.uuid {
        return Ok(());
    }
    Err(Error::illegal_argument(format!(
        "[{}] leads to cluster [{name}/{uuid}], not to the one that the group was put for; put the group again to follow it",
        group.rule.leader_alias
    )))
}

/// Returns a group as its leader would store it, in JSON.
pub(super) fn announced(state: &ClusterState, group: &Group) -> Result<Bytes> {
    let json = to_bytes(&group.for_leader(Peer {
        uuid: state.cluster_uuid.clone(),
        name: state.cluster_name.clone(),
    }))?;
    if json.len() > DEFINITION_BYTES_MAX {
        return Err(Error::illegal_argument(format!(
            "the patterns of a group take at most [{DEFINITION_BYTES_MAX}] bytes"
        )));
    }
    Ok(json)
}

fn request(
    state: &ClusterState,
    group: &Group,
    purpose: Purpose,
) -> Result<wire::TakeMomentRequest> {
    let json = announced(state, group)?;
    let role = roles::leader_role(group.rule.roles.as_ref());
    Ok(wire::TakeMomentRequest {
        group: json,
        role,
        purpose: purpose.into(),
        feature_level: state.feature_level,
        ..Default::default()
    })
}

/// Lists the leader indices of the members and of the newest consistent point, the latter with
/// their versions.
fn known(state: &ClusterState, group: &Group) -> Vec<wire::KnownIndex> {
    let followed = state
        .followers_of(group)
        .into_iter()
        .map(|(_, entry)| (&entry.leader_uuid, (LeaderVersions::default(), 0)));
    let noted = group
        .points
        .newest()
        .into_iter()
        .flat_map(|point| &point.indices);
    let all: BTreeMap<_, _> = followed
        .chain(noted.map(|(uuid, position)| (uuid, (position.versions, position.mapping_version))))
        .collect();
    let known = all
        .into_iter()
        .map(|(uuid, (versions, mapping_version))| wire::KnownIndex {
            uuid: uuid.to_string(),
            settings_version: versions.settings,
            aliases_version: versions.aliases,
            mapping_version,
        });
    known.collect()
}

fn read(response: wire::TakeMomentResponse) -> Result<LeaderPoint> {
    let mut point = LeaderPoint {
        at_millis: response.at_millis,
        age: Duration::from_millis(response.age_millis),
        deleted: response.deleted.into_iter().map(IndexUuid).collect(),
        ..LeaderPoint::default()
    };

    for index in response.indices {
        if !index.metadata.is_empty() {
            point
                .metadata
                .push(Arc::new(tandem_following::leader::read_metadata(
                    &index.metadata,
                )?));
        }
        let position = IndexPosition {
            name: index.name,
            checkpoints: index.checkpoints.into_iter().map(SeqNo).collect(),
            versions: LeaderVersions {
                settings: index.settings_version,
                aliases: index.aliases_version,
            },
            mapping_version: index.mapping_version,
            write_aliases: index.write_aliases,
        };
        point.indices.insert(IndexUuid(index.uuid), position);
    }
    Ok(point)
}
