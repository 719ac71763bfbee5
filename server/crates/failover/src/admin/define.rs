//! Creates, changes and deletes groups. Putting a group on a former leader is the failback: its
//! indices follow by delta resync.

use crate::election;
use crate::group::leader_calls::{Purpose, tell};
use crate::group::standby;
use crate::group::{UPDATE, alone_after, metadata, publish, require_whole, submit};
use crate::observe::readiness;
use crate::peers::losses;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::admin::publish::await_applied;
use tandem_action::security::caller::require_full_admin;
use tandem_common::env::clock;
use tandem_common::feature_level;
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, Result, log};
use tandem_following::rules::{self, RuleRequest};
use tandem_following::{CcrServices, Source, overrides, roles};
use tandem_proto::region::TakeMomentResponse;
use tandem_state::command::groups::{DeleteGroup, GroupCommand, PutGroup};
use tandem_state::command::{Command, FenceRelease};
use tandem_state::groups::{Group, GroupOptions, Peer};
use tandem_state::{FollowRule, resolve};

/// The shortest delay: consistent points are a second apart.
const DELAY_MIN: Duration = Duration::from_secs(1);
/// The maximum delay. The follower retains its translog for the length of the delay.
const DELAY_MAX: Duration = Duration::from_secs(30 * 24 * 3_600);
/// How long deleting a group waits for the leader, if the leader's writes do not depend on the
/// group.
const WITHDRAW_LIMIT: Duration = Duration::from_secs(2);

/// The parsed body of `PUT _group/{name}`.
#[derive(Clone, Debug, Default)]
pub struct GroupRequest {
    /// The fields that a group shares with an auto-follow rule, and its name.
    pub rule: RuleRequest,
    /// The other fields.
    pub options: GroupOptions,
    /// Whether the failover stays as the voters have it. The witness is not needed then.
    pub keeps_failover: bool,
    /// Whether `alone_after` stays as it was last set in either cluster, whatever `options` says.
    pub keeps_alone_after: bool,
    /// Whether `cluster.blocks.read_only` is lifted once the group is stored. A write that was
    /// acknowledged before that would be lost.
    pub lifts_read_only: bool,
    /// The cluster that a switchover or rejoin makes the leader, if one of them puts the group.
    pub turns_to: Option<Peer>,
}

/// What has become of the existing indices that a group covers.
#[derive(Clone, Debug, Default)]
pub struct Joined {
    /// Those that follow by a delta resync.
    pub resynced: Vec<String>,
    /// Those that were retired.
    pub retired: Vec<String>,
    /// The definitions of a new standby that were changed or deleted.
    pub replaced: Vec<String>,
}

/// Creates a group or replaces its definition.
///
/// # Errors
/// The request is invalid; a permission is missing; the leader is unreachable or refuses; a local
/// index conflicts with a follower.
#[tandem_common::boxed]
pub async fn put(
    services: &CcrServices,
    context: &Context,
    request: GroupRequest,
) -> Result<Joined> {
    define(services, context, request, Extent::Whole).await
}

/// Makes the checks of [`put`], and changes nothing.
pub(super) async fn try_out(
    services: &CcrServices,
    context: &Context,
    request: GroupRequest,
) -> Result<()> {
    define(services, context, request, Extent::Checks).await?;
    Ok(())
}

/// How far a definition is taken.
#[derive(Clone, Copy, PartialEq)]
enum Extent {
    Checks,
    Whole,
}

#[tandem_common::boxed]
async fn define(
    services: &CcrServices,
    context: &Context,
    request: GroupRequest,
    extent: Extent,
) -> Result<Joined> {
    let keeps_failover = request.keeps_failover;
    let keeps_alone_after = request.keeps_alone_after;
    let lifts_read_only = request.lifts_read_only;
    let turns_to = request.turns_to.clone();
    let mut group = checked(request)?;
    let state = services.cluster.state();
    let before = state.groups.get(&group.name).map(Arc::as_ref);
    if let Some(before) = before {
        require_whole(services, context, &state, before, roles::START)?;
    }

    overrides::refuse_files(&group.rule.settings)?;
    let source = services.source(&group.rule.leader_alias);
    check_options(source, &group.options)?;
    let (rule, there) =
        rules::authorized(services, context, FollowRule::clone(&group.rule)).await?;
    if !lifts_read_only {
        resolve::refuse_read_only(&state)?;
    }
    group.rule = Arc::new(rule);
    match &turns_to {
        Some(peer) => standby::check_turn(services, context, &group, peer)?,
        None => standby::check_request(services, context, &group)?,
    }
    state.check_room_for(&group)?;

    if !source.takes_part_in_groups() {
        if extent == Extent::Checks {
            return Ok(Joined::default());
        }
        // Such a leader is told nothing, and the group's rule starts the members.
        group.peer = Peer {
            uuid: there.cluster_uuid,
            name: there.cluster_name,
        };
        let put = PutGroup {
            group,
            replaces: before.map(|before| before.epoch),
            ..PutGroup::default()
        };
        return publish(services, context, GroupCommand::Put(put))
            .await
            .map(|()| Joined::default());
    }

    let alone_after = std::mem::take(&mut group.options.alone_after);
    let requested = if keeps_alone_after {
        None
    } else {
        Some(alone_after)
    };

    // The leader only checks the group now. It is announced there once it is stored here.
    let leader = tell(services, context, &group, Purpose::Check).await?;
    check_direction(before, &group, &leader)?;
    let common_level = state.feature_level.min(leader.leader_level);
    // An older leader would refuse this only after a switchover has promoted this cluster.
    let options = &group.options;
    if common_level < feature_level::REPLACED_BY_DEFAULT
        && turns_to.is_none()
        && options.refuse_writes_if_replaced
        && !options.forward_requests
    {
        return Err(Error::illegal_argument(
            "[refuse_writes_if_replaced] needs [forward_requests] until all nodes of both clusters are upgraded",
        ));
    }
    group.options.takes_writes_if_replaced &=
        group.options.forward_writes && common_level >= feature_level::REPLACED_BY_DEFAULT;

    if extent == Extent::Whole {
        group.options.alone_after =
            alone_after::of_definition(services, &state, &group, requested, &leader).await?;
    }
    group.promotions = leader
        .promotions
        .max(before.map_or(0, |before| before.promotions));
    group.peer = Peer {
        uuid: leader.cluster_uuid,
        name: leader.cluster_name,
    };

    if !keeps_failover {
        refuse_empty_leader(services, context, &group).await?;
        election::check(services, context, &group).await?;
    }

    let followed = before.filter(|before| before.is_followed());
    followed.map_or(Ok(()), |followed| followed.check_change(&group))?;
    if group.options.standby {
        standby::check_cluster(services, &state, &group.peer)?;
        if followed.is_some_and(|followed| followed.is_paused() && !followed.options.standby) {
            return Err(Error::illegal_argument(format!(
                "resume {} before it gets the option [standby]",
                named_group(&group.name)
            )));
        }
    }

    let mut replaced = Vec::new();
    let moves_members =
        followed.is_some_and(|followed| followed.rule.leader_alias != group.rule.leader_alias);
    let mut put = PutGroup {
        group: group.clone(),
        replaces: before.map(|before| before.epoch),
        moves_members,
        ..PutGroup::default()
    };
    if extent == Extent::Whole {
        put.loss =
            losses::settle_with_leader(services, &state, &group, leader.leader_level).await?;
    }
    if followed.is_none_or(|followed| !followed.has_members_of(&group) && !followed.is_paused()) {
        // The command moves the members before it applies the plan, so the plan must see them
        // moved.
        let mut state = Arc::clone(&state);
        if moves_members {
            Arc::make_mut(&mut state).move_members(&group);
        }
        let mut plan = metadata::first_plan(services, context, &state, &group).await?;
        replaced = std::mem::take(&mut plan.standby).checked(&group)?;
        plan.refusals.first().cloned().map_or(Ok(()), Err)?;
        if extent != Extent::Checks {
            metadata::prepare(services, &state, &group, &plan).await?;
        }
        put.metadata = Some(Box::new(plan.command));
    }

    if extent == Extent::Checks {
        return Ok(Joined::default());
    }

    let resynced = put.resynced().cloned().collect();
    if lifts_read_only {
        let stored = submit(
            services,
            context,
            GroupCommand::Put(PutGroup {
                lifts_read_only,
                ..put
            }),
        )
        .await?;
        await_applied(services, context, &stored).await;
    } else {
        publish(services, context, GroupCommand::Put(put)).await?;
    }

    standby::log_replaced(&group, &replaced);
    let after = services.cluster.state();
    let retired = after.retired_indices().filter(|(uuid, retired)| {
        retired.group == group.name && !state.retired.contains_key(*uuid)
    });
    let retired = retired.map(|(_, retired)| retired.index.clone()).collect();
    group.metadata_serial = after
        .groups
        .get(&group.name)
        .map_or(0, |stored| stored.metadata_serial);
    log::info!(
        group = group.name,
        leader = group.peer.name,
        "a replication group is stored"
    );

    tell(services, context, &group, Purpose::Announce).await?;
    if !keeps_failover {
        election::configure(
            services,
            context,
            &group.name,
            group.options.failover.clone(),
        )
        .await?;
    }
    Ok(Joined {
        resynced,
        retired,
        replaced,
    })
}

/// Validates a request, and returns its group. Pure.
pub(super) fn checked(request: GroupRequest) -> Result<Group> {
    let GroupRequest { rule, options, .. } = request;
    if rule.leader_alias.is_none() {
        return Err(Error::invalid_request("leader_alias is required"));
    }
    let rule = rules::checked(rule)?;
    if rule.name.is_empty() || rule.name.contains(char::is_control) {
        return Err(Error::invalid_request(
            "the name of a group must not be empty or contain control characters",
        ));
    }

    if !options.apply_delay.is_zero() && !(DELAY_MIN..=DELAY_MAX).contains(&options.apply_delay) {
        return Err(Error::invalid_request(
            "apply_delay must be [0s], or between [1s] and [30d]",
        ));
    }
    if options.alone_after.limit.is_some() && !options.synchronous {
        return Err(Error::invalid_request(
            "alone_after needs [synchronous]: no write waits for any other follower",
        ));
    }
    if options.failover.is_some() && rule.follower_pattern.is_some() {
        return Err(Error::invalid_request(
            "a group with failover cannot have a follower_index_pattern: its indices have the same names everywhere",
        ));
    }
    if options.forward_requests && !(options.forward_writes && options.standby) {
        return Err(Error::invalid_request(
            "forward_requests needs [forward_writes] and [standby]: only a standby has the users and the cluster metadata of its leader",
        ));
    }
    if options.refuse_writes_if_replaced && !options.forward_writes {
        return Err(Error::invalid_request(
            "refuse_writes_if_replaced needs [forward_writes]",
        ));
    }

    standby::check_options(&rule, &options)?;
    let name = rule.name.clone();
    // The leader learns from the group's options, not from its rule, that it has to wait.
    let rule = FollowRule {
        name: Group::rule_name(&name),
        synchronous: false,
        saved_objects: options.standby,
        ..rule
    };
    Ok(Group::new(name, rule, options))
}

/// Refuses the options that need the cooperation of a leader that does not support groups.
fn check_options(source: &dyn Source, options: &GroupOptions) -> Result<()> {
    let GroupOptions {
        apply_delay,
        synchronous,
        alone_after,
        forward_writes,
        forward_requests,
        refuse_stale_reads,
        refuse_writes_if_replaced,
        takes_writes_if_replaced: _,
        failover,
        standby,
    } = options;
    let options = [
        ("apply_delay", !apply_delay.is_zero()),
        ("synchronous", *synchronous),
        ("alone_after", alone_after.limit.is_some()),
        ("forward_writes", *forward_writes),
        ("forward_requests", *forward_requests),
        ("refuse_stale_reads", *refuse_stale_reads),
        ("refuse_writes_if_replaced", *refuse_writes_if_replaced),
        ("failover", failover.is_some()),
        ("standby", *standby),
    ];
    match options
        .iter()
        .find(|(_, is_used)| *is_used && !source.takes_part_in_groups())
    {
        Some((name, _)) => Err(Error::illegal_argument(format!(
            "[{name}] cannot be used with a connection in {} mode",
            source.mode()
        ))),
        None => Ok(()),
    }
}

/// Refuses to follow a cluster that is behind this one in the group's history of promotions. Pure.
fn check_direction(
    before: Option<&Group>,
    group: &Group,
    leader: &TakeMomentResponse,
) -> Result<()> {
    let name = &group.name;
    let other = &leader.cluster_name;
    if leader.follows_caller {
        return Err(Error::illegal_argument(format!(
            "cluster [{other}] follows {} of this cluster; promote it there first",
            named_group(name)
        )));
    }
    if before.is_some_and(|before| !before.is_followed() && before.promotions > leader.promotions) {
        return Err(Error::illegal_argument(format!(
            "{} was promoted here, so following [{other}] would drop what was written since. To fail back, put the \
             group on [{other}]. To give up those writes, delete the group here first",
            named_group(name)
        )));
    }
    Ok(())
}

/// Refuses to point a followed group at a new cluster that has none of its indices: all members
/// would be retired.
#[tandem_common::boxed]
async fn refuse_empty_leader(
    services: &CcrServices,
    context: &Context,
    wanted: &Group,
) -> Result<()> {
    let state = services.cluster.state();
    let is_moved = |before: &&Arc<Group>| {
        before.peer.uuid != wanted.peer.uuid && !state.followers_of(before).is_empty()
    };
    if state
        .followed_group(&wanted.name)
        .ok()
        .filter(is_moved)
        .is_none()
    {
        return Ok(());
    }
    let listed = readiness::list_leader(
        services,
        context,
        (&wanted.rule.leader_alias, &wanted.peer),
        wanted.rule.roles.as_ref(),
    )
    .await?;
    if listed.iter().any(|index| wanted.covers_name(&index.name)) {
        return Ok(());
    }
    let name = &wanted.name;
    let there = &wanted.peer.name;
    Err(Error::illegal_argument(format!(
        "cluster [{there}] is not the one that {} has followed, and has none of its indices. If it was rebuilt, \
         promote the group here, and send POST /_plugins/_replication/_group/{name}/_rejoin there",
        named_group(name)
    )))
}

/// Deletes a group. Its indices remain, and followers continue to replicate individually.
///
/// # Errors
/// The group is unknown, or has a delay or failover. It is synchronous, `accept_data_loss` is not
/// set, and this cluster leads it, has promoted a member, or cannot reach its leader.
#[tandem_common::boxed]
pub async fn delete(
    services: &CcrServices,
    context: &Context,
    name: &str,
    accept_data_loss: bool,
) -> Result<()> {
    let state = services.cluster.state();
    let group = state.group(name)?;
    require_whole(services, context, &state, group, UPDATE)?;
    if group.options.standby {
        require_full_admin(services, context, "removing a standby")?;
    }
    resolve::refuse_read_only(&state)?;
    state.check_group_deletable(group)?;

    let deletion = GroupCommand::Delete(DeleteGroup {
        group: name.to_owned(),
        release: accept_data_loss.then_some(FenceRelease::DataLossAccepted),
    });
    if group.options.synchronous && accept_data_loss {
        log::warn!(
            group = name,
            peer = group.peer.name,
            "a synchronous group is deleted without the agreement of the other cluster"
        );
    } else if group.options.synchronous && group.is_followed() {
        Command::Group(Box::new(deletion.clone())).check_fences(&state)?;
        tell(services, context, group, Purpose::Withdraw).await?;
    } else if group.options.synchronous {
        return Err(Error::illegal_argument(format!(
            "cluster [{}] counts on having every acknowledged write of {}; delete the group there, or set \
             [accept_data_loss=true]",
            group.peer.name,
            named_group(name)
        )));
    }

    submit(services, context, deletion).await?;
    if group.is_followed()
        && !matches!(
            clock::timeout(
                WITHDRAW_LIMIT,
                tell(services, context, group, Purpose::Withdraw)
            )
            .await,
            Some(Ok(_))
        )
    {
        log::info!(
            group = name,
            "the leader was not told that a group is deleted"
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_state::groups::Side;

    fn request(name: &str) -> GroupRequest {
        let text = |text: &str| Some(text.to_owned());
        let rule = RuleRequest {
            leader_alias: text("east"),
            name: text(name),
            pattern: text("shop-*"),
            ..RuleRequest::default()
        };
        GroupRequest {
            rule,
            ..GroupRequest::default()
        }
    }

    #[test]
    fn the_rule_of_a_group_has_a_name_that_no_other_rule_can_have() {
        let group = checked(request("shop")).unwrap();
        assert!(!tandem_following::names::violations(&group.rule.name).is_empty());
        assert!(
            ["", "Shop", "_all", "a\nb"]
                .into_iter()
                .all(|name| checked(request(name)).is_err())
        );
    }

    #[test]
    fn the_cluster_that_was_promoted_last_does_not_follow_the_other() {
        let mut led = Group::default().on_side(Side::Leader);
        led.promotions = 1;
        let leader = |promotions| TakeMomentResponse {
            promotions,
            ..TakeMomentResponse::default()
        };
        assert!(check_direction(Some(&led), &led, &leader(0)).is_err());
        assert_eq!(check_direction(Some(&led), &led, &leader(2)), Ok(()));
        assert_eq!(check_direction(None, &led, &leader(0)), Ok(()));
        assert!(
            check_direction(
                None,
                &led,
                &TakeMomentResponse {
                    follows_caller: true,
                    ..leader(0)
                }
            )
            .is_err()
        );
    }
}
