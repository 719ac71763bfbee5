//! On the leader: serves the requests of follower clusters to read or change their sync state.

use super::command;
use std::time::Duration;
use tandem_action::Services;
use tandem_action::admin::publish::publish;
use tandem_cluster::ClusterService;
use tandem_common::settings::catalogue::MAY_HOLD_WRITES;
use tandem_common::{Context, Error, IndexUuid, Result, Subject, log};
use tandem_following::names;
use tandem_indices::history::guard::{CHANGES, Follower};
use tandem_indices::history::stream::part_to_wire;
use tandem_proto::history as wire;
use tandem_proto::history::change_synchronous_request::Change;
use tandem_state::command::FenceRelease;
use tandem_state::command::synchronous::{SetFollowerPart, SynchronousCommand};
use tandem_state::groups::Group;
use tandem_state::synchronous::{FollowerIndex, PartState, SynchronousRule};
use tandem_state::{ClusterState, FollowRule};

/// The maximum total size of the names and patterns of a rule, in bytes.
const RULE_BYTES_MAX: usize = 8 << 10;
/// How long the deletion of a rule waits for its indices to be released. Paused followers do not
/// answer, and are not released.
const RELEASE_WAIT: Duration = Duration::from_secs(3);
/// The maximum attempts to stop waiting for a copy, if the cluster manager changes the same sync
/// state concurrently.
const ATTEMPTS_MAX: usize = 8;

/// Checks that the follower of a group may make writes wait, if it asks to.
///
/// # Errors
/// `plugins.replication.leader.may_hold_writes` does not name it.
pub(crate) fn check_group(state: &ClusterState, group: &Group) -> Result<()> {
    let known = state
        .groups
        .get(&group.name)
        .filter(|known| known.peer.uuid == group.peer.uuid && known.options.synchronous);
    let was_promoted_here = known.is_some_and(|known| known.promotions > 0);
    if !group.options.synchronous || was_promoted_here {
        Ok(())
    } else {
        require_may_hold(state, &group.peer.uuid, &group.peer.name)
    }
}

fn require_may_hold(state: &ClusterState, uuid: &str, name: &str) -> Result<()> {
    if state.may_hold_writes(uuid, name) {
        return Ok(());
    }
    Err(Error::Forbidden {
        reason: format!(
            "[FORBIDDEN] cluster [{name}/{uuid}] is not among [{MAY_HOLD_WRITES}] of its leader"
        ),
    })
}

/// Makes the change that a follower asks for, if any, and returns the sync state of its index.
///
/// # Errors
/// The follower lacks a permission, or the change is not committed.
#[tandem_common::boxed]
pub async fn answer_follower(
    services: &Services,
    context: &Context,
    request: wire::ChangeSynchronousRequest,
) -> Result<wire::ChangeSynchronousResponse> {
    let index = request.index.unwrap_or_default();
    let Subject::RemoteCluster { uuid, name } = &context.subject else {
        return Err(Error::illegal_argument(
            "only a follower cluster can confirm synchronous writes",
        ));
    };
    let cluster_uuid = uuid.clone();
    let cluster_name = name.clone();
    // A request about the cluster's own sync state needs no role: a follower must be able to leave
    // after its role is revoked.
    let caller = Follower::of(&services.access, context, &index.role, &[])?;
    let follower = FollowerIndex {
        cluster_uuid,
        cluster_name,
        index: String::new(),
        index_uuid: request.follower_index_uuid,
    };
    let leader = IndexUuid(index.index_uuid);

    match request.change {
        Some(Change::PutRule(rule)) => {
            let rule = checked(rule)?;
            require_may_hold(&services.cluster.state(), uuid, name)?;
            caller.require(CHANGES, &rule.pattern)?;
            let rule = SynchronousRule {
                cluster_uuid: uuid.clone(),
                cluster_name: name.clone(),
                rule,
            };
            // Wait for all nodes: once the rule is acknowledged, every write must either wait for
            // the follower or carry a warning.
            publish(
                services,
                context,
                command(SynchronousCommand::PutRule(Box::new(rule))),
            )
            .await?;
        }
        Some(Change::DeleteRule(rule)) => {
            delete_rule(&services.cluster, context, uuid, &rule).await?
        }
        Some(Change::GiveUp(true)) => give_up(services, context, &leader, &follower).await?,
        Some(Change::GiveUp(false)) | None => {
            services.cluster.read_index(context).await?;
        }
    }
    Ok(wire::ChangeSynchronousResponse {
        part: services
            .cluster
            .state()
            .synchronous
            .part_of(&leader, &follower)
            .map(part_to_wire),
    })
}

fn checked(rule: wire::FollowerRule) -> Result<FollowRule> {
    let wire::FollowerRule {
        name,
        pattern,
        excludes,
        follower_pattern,
    } = rule;
    let texts = [&name, &pattern]
        .into_iter()
        .chain(&excludes)
        .chain(&follower_pattern);
    if texts.map(|text| text.len() + 1).sum::<usize>() > RULE_BYTES_MAX {
        return Err(Error::illegal_argument(format!(
            "a synchronous rule can have at most [{RULE_BYTES_MAX}] bytes"
        )));
    }
    let reasons: Vec<String> = std::iter::once(&pattern)
        .chain(&excludes)
        .flat_map(|text| names::pattern_violations(text))
        .collect();
    if !reasons.is_empty() {
        return Err(Error::ActionRequestValidation { reasons });
    }
    Ok(FollowRule {
        name,
        pattern,
        excludes,
        follower_pattern,
        ..FollowRule::default()
    })
}

/// Removes a rule, and gives the cluster manager time to remove its sync states, so that the
/// follower can stop its indices right afterwards.
#[tandem_common::boxed]
async fn delete_rule(
    cluster: &ClusterService,
    context: &Context,
    cluster_uuid: &str,
    name: &str,
) -> Result<()> {
    let key = SynchronousRule::key_of(cluster_uuid, name);
    if !cluster
        .read_index(context)
        .await?
        .synchronous
        .rules
        .contains_key(&key)
    {
        return Ok(());
    }
    cluster
        .submit(context, command(SynchronousCommand::DeleteRule(key)))
        .await?;
    let is_released = |state: &ClusterState| {
        let mut indices = state
            .indices
            .values()
            .filter(|index| state.synchronous.part(&index.uuid, cluster_uuid).is_some());
        indices.all(|index| {
            state
                .synchronous_followers(index)
                .contains_key(cluster_uuid)
        })
    };
    cluster
        .wait_until(
            &Context::with_timeout(Subject::Node, context.action, RELEASE_WAIT),
            is_released,
        )
        .await;
    Ok(())
}

/// Stops waiting for a follower index. It joins again after a new bootstrap.
#[tandem_common::boxed]
async fn give_up(
    services: &Services,
    context: &Context,
    leader: &IndexUuid,
    follower: &FollowerIndex,
) -> Result<()> {
    let mut state = services.cluster.read_index(context).await?;
    for _ in 0..ATTEMPTS_MAX {
        let Some(index) = state.index_by_uuid(leader) else {
            return Ok(());
        };
        let changes = ended_waits(&state, leader, follower);
        if changes.is_empty() {
            // The synchronous follower may be another index of that cluster, and an in-sync standby
            // needs no copy of an unwritten index.
            let group = state
                .group_of_leader(index)
                .filter(|group| group.peer.uuid == follower.cluster_uuid);
            if state.is_follower_complete(index, &follower.cluster_uuid)
                || group.is_some_and(|group| state.is_unwritten(group, index))
            {
                return Ok(());
            }
            return services
                .cluster
                .wait_until_not_in_sync(context, &index.name, &follower.cluster_uuid)
                .await;
        }
        log::warn!(
            index = index.name,
            follower = follower.cluster_name,
            "a synchronous follower is replacing its copy"
        );
        state = services
            .cluster
            .submit(
                context,
                command(SynchronousCommand::SetFollowerParts(changes)),
            )
            .await?;
    }
    Err(Error::Timeout {
        reason: "the sync state of the follower keeps changing".into(),
    })
}

/// Returns the changes after which no write waits for a follower index. Pure.
pub(super) fn ended_waits(
    state: &ClusterState,
    leader: &IndexUuid,
    follower: &FollowerIndex,
) -> Vec<SetFollowerPart> {
    let held = state
        .synchronous
        .parts_of(leader)
        .filter(|(_, part)| part.state.holds_writes() && part.follower.is(follower));
    held.map(|(key, part)| SetFollowerPart {
        index: leader.clone(),
        cluster: key.clone(),
        epoch: Some(part.epoch),
        next: Some((PartState::Joining, part.follower.clone())),
        release: Some(FenceRelease::PeerDecided),
    })
    .collect()
}
