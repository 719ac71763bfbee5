//! Serves `Region.TakeMoment` in the leader cluster: consistent points, and the announcement of a
//! group by its follower.

use super::{alone_after, publish, submit, take};
use crate::group::{activity, standby, synchronous};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::json::to_bytes;
use tandem_common::settings::catalogue::ALLOWED_FORWARDERS;
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, IndexUuid, Result, SeqNo, Subject, pattern};
use tandem_following::{CcrServices, lineage, names};
use tandem_indices::history::guard::{Follower, VALIDATE};
use tandem_proto::region as wire;
use tandem_proto::region::take_moment_request::Purpose;
use tandem_state::command::groups::{AdoptGroup, GroupCommand, WithdrawGroup};
use tandem_state::groups::{Group, Peer};
use tandem_state::{ClusterState, FollowRule, IndexMetadata, LeaderVersions};

/// The largest definition of a group that a leader reads.
pub(super) const DEFINITION_BYTES_MAX: usize = 64 * 1024;
/// How long an announcement waits until it is committed and applied on all nodes. It is shorter
/// than the caller's timeout, so a hung node does not fail the call.
const ADOPT_LIMIT: Duration = Duration::from_secs(7);

/// Serves a request of a follower cluster.
///
/// # Errors
/// The caller may not follow, or may not hold writes; the group conflicts with one of this cluster;
/// no consistent point could be taken.
#[tandem_common::boxed]
pub async fn answer_take_point(
    services: &CcrServices,
    context: &Context,
    request: wire::TakeMomentRequest,
) -> Result<wire::TakeMomentResponse> {
    let follower = Follower::of(&services.access, context, &request.role, &request.user)?;
    follower.require_listing()?;
    services
        .indices
        .follower_levels()
        .record(context, request.feature_level);
    lineage::require_known(&services.cluster, context, &request.position).await?;
    let state = services.cluster.state();
    let group = read_group(context, &request.group)?;

    let own = state.groups.get(&group.name);
    let mut response = wire::TakeMomentResponse {
        cluster_uuid: state.cluster_uuid.clone(),
        cluster_name: state.cluster_name.clone(),
        promotions: own.map_or(0, |own| own.promotions),
        leader_level: state.feature_level,
        follows_caller: follows_caller(&state, &group),
        ..wire::TakeMomentResponse::default()
    };
    if request.purpose == i32::from(Purpose::Check) {
        response.alone_after = alone_after::offered(&state, &group)?;
    }
    let is_announced =
        own.is_some_and(|own| !own.is_followed() && own.peer.uuid == group.peer.uuid);
    if let Some(own) = own.filter(|own| {
        is_announced && own.promotions > 0 && request.purpose == i32::from(Purpose::Check)
    }) {
        response.kept = to_bytes(&FollowRule {
            templates: own.rule.templates.clone(),
            kept: own.rule.kept.clone(),
            ..FollowRule::default()
        })?;
    }

    match Purpose::try_from(request.purpose)
        .map_err(|_| Error::illegal_argument("the purpose of the call is unknown"))?
    {
        Purpose::Moment => {
            Asked::new(&group, &follower, &request)
                .point(services, &state, &mut response)
                .await?
        }
        Purpose::Activity => {
            // The writes are counted after the quorum read, so both were unchanged at the time of
            // that read.
            let current = services.cluster.read_index(&take::context()).await?;
            response.at_millis = clock::wall_millis();
            if !ages_while_idle(&services.cluster, &current, &group) {
                response.activity = activity::of_cluster(services, &current).await;
            }
        }
        Purpose::Withdraw if is_announced => {
            submit(
                services,
                context,
                GroupCommand::Withdraw(WithdrawGroup {
                    group: group.name,
                    follower: group.peer.uuid,
                }),
            )
            .await?;
        }
        // A leader stores a group only if it is synchronous, has failover or a standby, stops a
        // replaced leader, or was stored before.
        purpose @ (Purpose::Check | Purpose::Announce)
            if !response.follows_caller
                && (is_announced
                    || constrains_leader(&group)
                    || stops_replaced_leader(&state, &group, &follower)) =>
        {
            if group.options.standby {
                standby::check_caller(services, &state, &group, &follower)?;
            }
            let adopted = state.adopted(&group)?;
            if constrains_leader(&group) {
                follower.require(VALIDATE, &group.rule.pattern)?;
                synchronous::check_group(&state, &group)?;
            }
            state.check_room_for(&adopted)?;
            if purpose == Purpose::Announce && own.is_none_or(|own| **own != adopted) {
                let adopting = Context::with_timeout(Subject::Node, context.action, ADOPT_LIMIT);
                publish(
                    services,
                    &adopting,
                    GroupCommand::Adopt(AdoptGroup { group }),
                )
                .await?;
            }
        }
        // The leader asks whether it could follow after a failover.
        Purpose::Check if group.options.failover.is_some() => {
            follower.require(VALIDATE, &group.rule.pattern)?
        }
        Purpose::Check | Purpose::Announce | Purpose::Withdraw => {}
    }
    Ok(response)
}

/// Whether a consistent point can become outdated although nothing happens here: it is relayed from
/// upstream, or the caller is a third cluster and the other candidate may hold the leader lease.
fn ages_while_idle(cluster: &ClusterService, state: &ClusterState, group: &Group) -> bool {
    let mut candidacies = state
        .leads
        .groups
        .keys()
        .filter_map(|name| state.candidacy(name));
    state
        .replications
        .keys()
        .any(|name| group.covers_name(name))
        || candidacies.any(|candidacy| {
            candidacy.other() != group.peer.uuid && cluster.lead_left(candidacy).is_err()
        })
}

/// Whether this cluster follows the group of a request from the cluster that has sent it.
pub(super) fn follows_caller(state: &ClusterState, asked: &Group) -> bool {
    let is_other = asked.peer.uuid != state.cluster_uuid;
    is_other
        && state
            .groups
            .get(&asked.name)
            .is_some_and(|own| own.is_followed() && own.peer.uuid == asked.peer.uuid)
}

/// Whether this cluster must know a group in order to refuse its writes after a promotion. Only a
/// follower that may forward writes can cause that. A group whose name or indices another one has
/// here goes on unknown to this cluster.
fn stops_replaced_leader(state: &ClusterState, group: &Group, follower: &Follower<'_>) -> bool {
    let names_follower = |allowed: &String| {
        pattern::matches(allowed, &group.peer.name) || pattern::matches(allowed, &group.peer.uuid)
    };
    let may_forward = ALLOWED_FORWARDERS.get(state).iter().any(names_follower);
    let has_room = !state.groups.contains_key(&group.name)
        && state
            .adopted(group)
            .is_ok_and(|adopted| state.check_room_for(&adopted).is_ok());
    state.refuses_writes_if_replaced(group)
        && may_forward
        && has_room
        && follower.require(VALIDATE, &group.rule.pattern).is_ok()
}

fn constrains_leader(group: &Group) -> bool {
    group.options.binds_leader() || group.options.standby
}

/// Reads the group of a request. Its peer is the caller, whatever the request says.
pub(super) fn read_group(context: &Context, json: &[u8]) -> Result<Group> {
    let sent = Some(json)
        .filter(|json| json.len() <= DEFINITION_BYTES_MAX)
        .and_then(|json| serde_json::from_slice::<Group>(json).ok());
    let is_valid =
        |group: &Group| !group.name.is_empty() && names::violations(&group.name).is_empty();
    let sent = sent
        .filter(is_valid)
        .ok_or_else(|| Error::illegal_argument("the group of the call cannot be read"))?;
    Ok(sent.for_leader(match &context.subject {
        Subject::RemoteCluster { uuid, name } => Peer {
            uuid: uuid.clone(),
            name: name.clone(),
        },
        _ => sent.peer.clone(),
    }))
}

/// Returns the indices of a group for its follower. An index that the follower already knows is
/// included even if it has become hidden.
///
/// # Errors
/// The follower may no longer read an index that it knows. Omitting the index would report it as
/// deleted.
pub(super) fn visible_indices<'s>(
    state: &'s ClusterState,
    group: &Group,
    follower: &Follower<'_>,
    is_known: &dyn Fn(&IndexMetadata) -> bool,
) -> Result<Vec<&'s Arc<IndexMetadata>>> {
    let mut found = Vec::new();
    for index in state
        .indices
        .values()
        .filter(|index| group.covers_name(&index.name))
    {
        let came_from_caller = || {
            state
                .replications
                .get(&index.name)
                .is_some_and(|entry| entry.leader_cluster == group.peer.uuid)
        };
        if is_known(index) {
            follower.require(VALIDATE, &index.name)?;
        } else if came_from_caller() || !group.covers(index) || !follower.lists(state, &index.name)
        {
            continue;
        }
        found.push(index);
    }
    Ok(found)
}

/// A request for a consistent point.
struct Asked<'a> {
    group: &'a Group,
    follower: &'a Follower<'a>,
    with_metadata: bool,
    feature_level: u32,
    /// The versions of settings and aliases, and of the mapping, by index UUID.
    known: BTreeMap<&'a str, (LeaderVersions, u64)>,
}

impl<'a> Asked<'a> {
    fn new(
        group: &'a Group,
        follower: &'a Follower<'a>,
        request: &'a wire::TakeMomentRequest,
    ) -> Self {
        let known = request.known.iter().map(|index| {
            let versions = LeaderVersions {
                settings: index.settings_version,
                aliases: index.aliases_version,
            };
            (index.uuid.as_str(), (versions, index.mapping_version))
        });
        Self {
            group,
            follower,
            with_metadata: request.with_metadata,
            feature_level: request.feature_level,
            known: known.collect(),
        }
    }

    async fn point(
        &self,
        services: &CcrServices,
        state: &ClusterState,
        response: &mut wire::TakeMomentResponse,
    ) -> Result<()> {
        let indices = self.indices(state)?;
        let current = if let Some(upstream) = upstream(state, &indices)? {
            // Read the current state: a stale one could wrongly report an index as deleted.
            let current = services.cluster.read_index(&take::context()).await?;
            self.relay_upstream_point(&current, upstream, response)?;
            response.age_millis =
                super::progress::age_millis(services, &upstream.name, response.at_millis).await;
            current
        } else {
            let taken = take::take(services, state, &indices).await?;
            self.require_lead(services, &taken.state, &indices)?;
            response.at_millis = taken.at_millis;
            for index in self.indices(&taken.state)? {
                response.indices.push(self.entry(
                    &taken.state,
                    index,
                    &taken.seq_nos(index)?,
                    None,
                )?);
            }
            taken.state
        };

        let is_deleted = |uuid: &&&str| {
            current
                .live_index(&IndexUuid((**uuid).to_owned()))
                .is_none()
        };
        response.deleted = self
            .known
            .keys()
            .filter(is_deleted)
            .map(|uuid| (*uuid).to_owned())
            .collect();
        Ok(())
    }

    fn indices<'s>(&self, state: &'s ClusterState) -> Result<Vec<&'s Arc<IndexMetadata>>> {
        visible_indices(state, self.group, self.follower, &|index| {
            self.known.contains_key(index.uuid.as_str())
        })
    }

    /// Refuses a consistent point to a third cluster while this one does not hold the leader lease:
    /// the other candidate may be acknowledging writes that the point lacks. That candidate itself
    /// needs consistent points during a switchover.
    fn require_lead(
        &self,
        services: &CcrServices,
        state: &ClusterState,
        indices: &[&Arc<IndexMetadata>],
    ) -> Result<()> {
        let is_third = |name: &&str| {
            state
                .lead_over(name)
                .is_some_and(|candidacy| candidacy.other() != self.group.peer.uuid)
        };
        indices
            .iter()
            .map(|index| index.name.as_str())
            .filter(is_third)
            .try_for_each(|name| services.cluster.check_still_holds_lead(name))
    }

    /// Responds with the newest consistent point of `upstream` that this cluster has applied. Its
    /// sequence numbers are also valid in this cluster.
    fn relay_upstream_point(
        &self,
        state: &ClusterState,
        upstream: &Group,
        response: &mut wire::TakeMomentResponse,
    ) -> Result<()> {
        let upstream = state.followed_group(&upstream.name)?;
        let point = if upstream.may_hold_back() {
            upstream.points.released()
        } else {
            upstream.points.common()
        };
        let none = || Error::ShardNotReady {
            reason: format!(
                "{} of the leader has no consistent point yet",
                named_group(&upstream.name)
            ),
        };
        let point = point.ok_or_else(none)?;

        response.at_millis = point.at_millis;
        for index in self.indices(state)? {
            match state
                .replications
                .get(&index.name)
                .and_then(|entry| point.indices.get(&entry.leader_uuid))
            {
                Some(position) => response.indices.push(self.entry(
                    state,
                    index,
                    &position.checkpoints,
                    Some(position.write_aliases.as_slice()),
                )?),
                // The index was deleted upstream but is kept here, so it is reported like a closed
                // index.
                None if self
                    .known
                    .get(index.uuid.as_str())
                    .is_some_and(|(versions, _)| versions.settings > 0) =>
                {
                    response.indices.push(self.entry(state, index, &[], None)?);
                }
                None => {}
            }
        }
        Ok(())
    }

    fn entry(
        &self,
        state: &ClusterState,
        index: &IndexMetadata,
        seq_nos: &[SeqNo],
        write_aliases: Option<&[String]>,
    ) -> Result<wire::MomentIndex> {
        let is_known =
            self.known.get(index.uuid.as_str()) == Some(&(index.versions(), index.mapping.version));
        let has_metadata = self.with_metadata && !is_known;
        if has_metadata {
            state.check_follower_level(index, self.feature_level)?;
        }
        Ok(wire::MomentIndex {
            uuid: index.uuid.to_string(),
            name: index.name.clone(),
            checkpoints: seq_nos.iter().map(|seq_no| seq_no.0).collect(),
            settings_version: index.settings_version,
            aliases_version: index.aliases_version,
            mapping_version: index.mapping.version,
            write_aliases: write_aliases.map_or_else(
                || tandem_following::write_aliases::of(index),
                <[String]>::to_vec,
            ),
            metadata: if has_metadata {
                to_bytes(&index.without_overrides())?
            } else {
                bytes::Bytes::new()
            },
        })
    }
}

/// Returns the group through which this cluster follows `indices`, or `None` if it leads them.
/// Followers outside a group count only while their replication is running. Pure.
///
/// # Errors
/// The indices have no common consistent points: their shards replicate independently, or they have
/// different leaders.
fn upstream<'s>(
    state: &'s ClusterState,
    indices: &[&Arc<IndexMetadata>],
) -> Result<Option<&'s Group>> {
    let mut sources = Vec::new();
    for index in indices {
        let group = state.group_of_follower(&index.name);
        let ungrouped_entry = if group.is_none() {
            state.replications.get(&index.name)
        } else {
            None
        };
        match ungrouped_entry {
            Some(entry) if entry.is_running() => {
                let name = &index.name;
                return Err(Error::illegal_argument(format!(
                    "[{name}] follows another cluster outside a group, so it has no consistent points"
                )));
            }
            Some(_) => {}
            None => sources.push((&index.name, group)),
        }
    }

    let Some((first, source)) = sources.first() else {
        return Ok(None);
    };
    match sources
        .iter()
        .find(|(_, other)| other.map(|group| &group.name) != source.map(|group| &group.name))
    {
        Some((other, _)) => Err(Error::illegal_argument(format!(
            "[{first}] and [{other}] have no common consistent points: they are not led as one"
        ))),
        None => Ok(source.map(|group| &**group)),
    }
}
