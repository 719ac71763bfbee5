//! Pauses, resumes and verifies a group.

use super::{require_whole, submit};
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, Result, log};
use tandem_following::follower::listing;
use tandem_following::resync::has_seen_restore;
use tandem_following::{CcrServices, api, lineage};
use tandem_state::command::groups::{GroupCommand, PauseGroup, ResumeGroup};
use tandem_state::command::{ResumeReplication, WantedDeltas};
use tandem_state::pause_cause::PauseCause;
use tandem_state::retired::RetiredReason;
use tandem_state::{ClusterState, resolve};

/// For how many members a resume is planned at once.
const AT_ONCE: usize = 16;
/// The longest reason for a pause, in bytes. Each member stores it.
const REASON_BYTES_MAX: usize = 1_024;

/// Pauses all members, and stops following new indices and taking consistent points. Works without
/// the leader.
///
/// # Errors
/// The group is unknown, led here, or paused already.
#[tandem_common::boxed]
pub async fn pause(
    services: &CcrServices,
    context: &Context,
    name: &str,
    reason: Option<String>,
) -> Result<()> {
    let reason = reason.unwrap_or_else(|| "User initiated".into());
    if reason.len() > REASON_BYTES_MAX {
        return Err(Error::invalid_request(format!(
            "reason must not be longer than {REASON_BYTES_MAX} bytes"
        )));
    }
    let state = services.cluster.state();
    require_whole(
        services,
        context,
        &state,
        state.followed_group(name)?,
        context.action.0,
    )?;
    resolve::refuse_read_only(&state)?;
    submit(
        services,
        context,
        GroupCommand::Pause(PauseGroup {
            group: name.to_owned(),
            reason,
            cause: Some(PauseCause::Requested),
        }),
    )
    .await?;
    Ok(())
}

/// Resumes a group, and the members that have paused themselves. `force` is as for a single index,
/// and also accepts a leader that was restored from a backup. Returns the members that stay paused
/// because their leader index is deleted or closed, or because they wait out its restore in a
/// running group.
///
/// # Errors
/// Nothing is paused; the leader is unreachable; a member cannot be resumed, and then none is.
#[tandem_common::boxed]
pub async fn resume(
    services: &CcrServices,
    context: &Context,
    name: &str,
    force: bool,
) -> Result<Vec<String>> {
    let state = services.cluster.state();
    let group = state.followed_group(name)?;
    require_whole(services, context, &state, group, context.action.0)?;
    resolve::refuse_read_only(&state)?;

    let mut paused = state.followers_of(group);
    paused.retain(|(_, entry)| entry.is_paused());
    if paused.is_empty() && !group.is_paused() {
        return Err(Error::AlreadyExists {
            reason: format!("{} is already running", named_group(name)),
        });
    }

    let alias = &group.rule.leader_alias;
    let used = group.rule.roles.as_ref();
    let (there, is_rewound) =
        match listing::current(services, alias, used, state.position_of_rule(&group.rule)).await {
            Err(error) if force && lineage::is_mismatch(&error) => {
                (listing::current(services, alias, used, None).await?, true)
            }
            there => (there?, false),
        };

    let mut resuming = Vec::new();
    let mut staying = Vec::new();
    for (member, entry) in paused {
        let is_there = there.indices.iter().any(|index| {
            (index.is_open || entry.is_in_group()) && index.uuid == entry.leader_uuid.as_str()
        });
        // Without the leader's metadata, only this replaces the follower of an index that was made
        // anew.
        let takes_metadata = services.source_of(entry).takes_part_in_groups();
        let is_replaced = force
            && !takes_metadata
            && there
                .indices
                .iter()
                .any(|index| index.name == entry.leader_name());
        let is_delayed = state
            .index_by_uuid(&entry.follower_uuid)
            .is_some_and(|index| state.holds_back(index));
        // The time of a group's pause must not count, so after one the member runs, pauses itself
        // again, and begins its delay anew.
        let waits_out_restore =
            is_delayed && has_seen_restore(entry) && !force && !group.is_paused();
        let list = if (is_there || is_replaced) && !waits_out_restore {
            &mut resuming
        } else {
            &mut staying
        };
        list.push(member.clone());
    }

    let mut command = ResumeGroup {
        group: name.to_owned(),
        epoch: group.epoch,
        resumed: Vec::new(),
        replaced: Vec::new(),
        rewound: None,
    };
    let mut anew = Vec::new();
    for some in resuming.chunks(AT_ONCE) {
        let planned = futures::future::try_join_all(
            some.iter()
                .map(|member| plan_resume(services, context, &state, member, force)),
        )
        .await?;
        for (member, resume) in some.iter().zip(planned) {
            match resume {
                Some(resume) => command.resumed.push(resume),
                None => anew.push(member),
            }
        }
    }

    if is_rewound {
        log::warn!(
            group = name,
            "a replication group takes the older state of its leader, on request"
        );
        let retired = |member: &String, reason| {
            Some((
                state.replications.get(member)?.follower_uuid.clone(),
                Some(reason),
            ))
        };
        let mut removed: Vec<_> = staying
            .drain(..)
            .filter_map(|member| retired(&member, RetiredReason::NotOnLeader))
            .collect();
        removed.extend(
            anew.drain(..)
                .filter_map(|member| retired(member, RetiredReason::OtherHistory)),
        );
        command.rewound = Some(super::removals(services, context, removed).await);
    }

    for member in &anew {
        command.replaced.push(
            api::rebootstrap_command(services, context, api::entry_of(&state, member)?, member)
                .await?,
        );
    }

    // Discard existing copies only once it is certain that all members can resume.
    for member in &anew {
        crate::group::synchronous::give_up_copy(services, context, member).await?;
    }

    let after = submit(services, context, GroupCommand::Resume(command)).await?;
    for member in anew {
        api::release_replaced(services, (&state, &after), member).await;
    }
    Ok(staying)
}

/// Plans the resume of a member. One that was paused during its bootstrap has no checkpoints to
/// compare yet.
async fn plan_resume(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    member: &str,
    force: bool,
) -> Result<Option<ResumeReplication>> {
    if state.index(member)?.all_shards_have_started() {
        return api::plan_resume(services, context, state, member, force).await;
    }
    Ok(Some(ResumeReplication {
        follower_index: member.to_owned(),
        deltas: WantedDeltas::default(),
        restored_leader: None,
    }))
}

/// Returns the members to compare with their leaders. Each shard is compared at its own checkpoint:
/// with equal translogs, that proves equality at every consistent point.
///
/// # Errors
/// The group is unknown, led here, paused, or delayed.
pub fn verifiable_members(
    services: &CcrServices,
    context: &Context,
    name: &str,
) -> Result<Vec<String>> {
    let state = services.cluster.state();
    let group = state.followed_group(name)?;
    require_whole(services, context, &state, group, context.action.0)?;
    if group.may_hold_back() || group.is_paused() {
        let why = if group.is_paused() {
            "is paused"
        } else {
            "has a delay"
        };
        return Err(Error::illegal_argument(format!(
            "{} cannot be verified while it {why}: its indices must reach the leader's current state",
            named_group(name)
        )));
    }
    Ok(state
        .followers_of(group)
        .into_iter()
        .map(|(member, _)| member.clone())
        .collect())
}
