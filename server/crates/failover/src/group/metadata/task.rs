//! The task that takes the metadata of a followed group. It runs on the cluster manager, and
//! belongs to one epoch of its group.

use super::super::{point_task, submit};
use super::awaited::{give_up_absent, has_outsider};
use super::compare::needs_repair;
use super::plan::{Plan, plan};
use super::watch::{Cursor, LeaderIndex, LeaderState, known, watch};
use crate::group::{standby, synchronous};
use crate::peers::split_brain;
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::{Action, Context, Error, Result, Subject, log, planted};
use tandem_following::{CcrServices, lineage};
use tandem_state::command::groups::{GroupCommand, PauseGroup, TakeMetadata, TakeStep};
use tandem_state::definitions::Kind;
use tandem_state::groups::Group;
use tandem_state::pause_cause::PauseCause;
use tandem_state::promotions::NamedIndex;
use tandem_state::{ClusterState, resolve};

const ACTION: Action = Action("internal:replication/group/metadata");
/// How long the leader holds a poll. It is short, because changes on the leader wait while a poll
/// hangs on a node that is cut off.
const POLL_WAIT: Duration = Duration::from_secs(5);
/// The same while an index is not followed, or replaces another. Each such poll ends with another
/// attempt.
const RETRY_WAIT: Duration = Duration::from_secs(2);
/// The pause after a failure.
const FAILURE_PAUSE: Duration = Duration::from_millis(250);
/// The minimum pause between two checks of the members, however often the cluster state changes.
const MEMBER_CHECK_PAUSE: Duration = Duration::from_millis(200);
/// The timeout for planning and committing one response.
const ROUND_LIMIT: Duration = Duration::from_secs(120);

/// Runs until it is cancelled or the group is no longer followed.
#[tandem_common::boxed]
pub(in crate::group) async fn run(services: &CcrServices, name: &str) {
    let mut cursor = Cursor::default();
    let mut logged = None;
    loop {
        let state = services.cluster.state();
        let Ok(group) = state.followed_group(name) else {
            return;
        };
        let outcome = round(services, &state, group, &mut cursor).await;
        let failure = outcome.as_ref().err();
        point_task::note_metadata_failure(services, name, failure.cloned());

        // The consistent point task reports a leader that cannot be reached.
        let message = failure
            .filter(|error| !error.is_retryable())
            .map(Error::to_string);
        if message != logged
            && let Some(error) = &message
        {
            log::warn!(group = name, error, "cannot take the metadata of a group");
        }
        logged = message;

        if let Err(error) = outcome {
            if lineage::is_mismatch(&error) {
                pause(services, name, &error).await;
            }
            // The leader may have been restored from a backup meanwhile, and the version would then
            // mean something else.
            cursor = Cursor::default();
            clock::sleep(FAILURE_PAUSE).await;
        }
    }
}

/// Pauses a group whose leader was restored from a backup, so that an operator decides what to do.
/// If the commit fails, the next round tries again.
async fn pause(services: &CcrServices, name: &str, error: &Error) {
    let cause = PauseCause::LeaderPutBack;
    let reason = cause.reason(&error.to_string());
    let command = GroupCommand::Pause(PauseGroup {
        group: name.to_owned(),
        reason,
        cause: Some(cause),
    });
    log::error!(group = name, %error, "a replication group is paused");
    _ = submit(
        services,
        &Context::with_timeout(Subject::Node, ACTION, ROUND_LIMIT),
        command,
    )
    .await;
}

/// Confirms the previous response, waits for the next, and takes it.
#[tandem_common::boxed]
async fn round(
    services: &CcrServices,
    state: &ClusterState,
    group: &Group,
    cursor: &mut Cursor,
) -> Result<()> {
    // A member may have come to need the metadata while the last response was taken, which no later
    // change would show.
    let needy = in_need(state, group);
    if !needy.is_subset(&cursor.served) {
        cursor.seen = 0;
    }
    cursor.served.retain(|uuid| needy.contains(uuid));

    let wait = if group.is_unsettled() {
        RETRY_WAIT
    } else {
        POLL_WAIT
    };
    let there = tokio::select! {
        biased;
        there = watch(services, state, group, cursor, wait) => there?,
        () = members_change(&services.cluster, state, group), if cursor.seen != 0 => {
            cursor.seen = 0;
            return Ok(());
        }
    };

    match there {
        Some(there) => {
            let before =
                std::mem::replace(cursor, take(services, state, &group.name, &there).await?);
            if before.awaits_other_copy.is_none()
                && let Some(leader_index) = &cursor.awaits_other_copy
            {
                log::warn!(
                    group = group.name,
                    leader_index,
                    "the leader's writes wait for another copy of this cluster. If that was not promoted, stop it, and run `tandem \
                     replication keep` here"
                );
            }
        }
        None if group.is_unsettled()
            || cursor.is_deferred
            || cursor.awaits_other_copy.is_some() =>
        {
            cursor.seen = 0
        }
        // Only time may have passed.
        None if state
            .followers_of(group)
            .iter()
            .any(|(_, entry)| needs_repair(state, group, entry, clock::wall_millis())) =>
        {
            cursor.seen = 0
        }
        None => {}
    }
    Ok(())
}

/// Returns once a member needs the leader's metadata for a reason of its own, such as a failed
/// bootstrap, a finished copy or changed overrides.
async fn members_change(cluster: &ClusterService, state: &ClusterState, group: &Group) {
    let mut states = cluster.watch();
    if !std::ptr::eq(&raw const **states.borrow(), state) {
        states.mark_changed();
    }
    let mut before = None;
    while states.changed().await.is_ok() {
        clock::sleep(MEMBER_CHECK_PAUSE).await;
        let now = states.borrow_and_update().clone();
        let before = before.get_or_insert_with(|| known(state, group));
        let has_copied =
            now.unfinished_replacements(group).len() < state.unfinished_replacements(group).len();
        if has_copied
            || now
                .groups
                .get(&group.name)
                .is_none_or(|same| !same.has_same_deletions(group) || known(&now, same) != *before)
        {
            return;
        }
    }
    std::future::pending().await
}

/// Commits a response of the leader that was asked for in the state `asked`. Returns the cursor for
/// the next poll.
#[tandem_common::boxed]
async fn take(
    services: &CcrServices,
    asked: &ClusterState,
    name: &str,
    there: &LeaderState,
) -> Result<Cursor> {
    let context = Context::with_timeout(Subject::Node, ACTION, ROUND_LIMIT);
    let state = services.cluster.state();
    let group = state.followed_group(name)?;
    let before = asked.followed_group(name)?;
    // The response is older than what another caller has taken, or leaves out metadata that a
    // member has come to need.
    if (group.epoch, group.metadata_serial) != (before.epoch, before.metadata_serial)
        || known(&state, group) != known(asked, before)
    {
        return Ok(Cursor::default());
    }

    let awaits_other_copy = give_up_absent(services, &context, group, there).await?;
    let mut plan = plan(services, &context, (&state, group), there, false).await?;
    planted!(AliasesOneByOne, {
        if !plan.command.is_empty_for(&state, group) {
            take_late_and_in_part(&mut plan).await;
        }
    });

    let mut unfollowed = plan.command.unfollowed.clone();
    // Until the aliases of such a copy are in place, the leader must not count on this cluster to
    // have its writes.
    let behind: Vec<String> = plan
        .command
        .replacements
        .values()
        .filter(|one| one.needs_operations())
        .map(|one| one.index.clone())
        .collect();
    if !plan.command.is_empty_for(&state, group) {
        resolve::refuse_read_only(&state)?;
        prepare(services, &state, group, &plan).await?;
        let after = submit(services, &context, GroupCommand::TakeMetadata(plan.command)).await?;
        unfollowed.clone_from(after.group(name)?.follow_errors());
    }

    if plan.is_partial {
        return Ok(Cursor::default());
    }

    report_promoted(services, group, there).await;
    let now = services.cluster.state();
    let unfollowed = unconfirmed(&now, group, there, &|name| {
        unfollowed.contains_key(name) || behind.contains(name)
    });
    let is_unawaited = plan
        .unawaited
        .iter()
        .any(|uuid| now.index_by_uuid(uuid).is_some());
    Ok(Cursor {
        // The next round reports that wait, although nothing changes on the leader.
        seen: if is_unawaited { 0 } else { there.fingerprint },
        taken_version: there.version,
        unfollowed,
        is_deferred: plan.standby.is_deferred || has_outsider(&now, group, there),
        awaits_other_copy,
        served: in_need(&state, group),
    })
}

/// Returns the leader indices whose followers need the metadata even if it has not changed. Pure.
fn in_need(state: &ClusterState, group: &Group) -> BTreeSet<String> {
    known(state, group)
        .into_iter()
        .filter(|(_, digest)| *digest == 0)
        .map(|(uuid, _)| uuid)
        .collect()
}

/// Returns the leader's indices that the confirmation of a response leaves out. `is_lacking` takes
/// the name of a follower. Pure.
pub(super) fn unconfirmed(
    now: &ClusterState,
    group: &Group,
    there: &LeaderState,
    is_lacking: &dyn Fn(&String) -> bool,
) -> Vec<String> {
    let is_promoted = |index: &LeaderIndex| {
        group.has_promoted(&index.uuid)
            && now
                .followers_of(group)
                .iter()
                .all(|(_, entry)| entry.leader_uuid != index.uuid)
    };
    // A restore ends the wait for a promoted member, so only this keeps its leader index from
    // taking writes.
    let is_fenced = |index: &LeaderIndex| {
        is_promoted(index) && index.metadata.as_ref().is_some_and(|one| one.is_restored())
    };
    let left_out = there.indices.iter().filter(|index| {
        group
            .rule
            .follower_of(&index.name)
            .is_some_and(|name| is_lacking(&name))
            || is_fenced(index)
    });
    left_out.map(|index| index.name.clone()).collect()
}

/// Tells the leader of a synchronous group which members are promoted, so that it warns of their
/// changes once they are confirmed. The other members do not wait for a leader that refuses to
/// listen.
#[tandem_common::boxed]
async fn report_promoted(services: &CcrServices, group: &Group, there: &LeaderState) {
    let state = services.cluster.state();
    let mut formers = state
        .promotions
        .splits_with(&group.peer)
        .filter(|(_, split)| split.is_promoted_here)
        .filter_map(|(_, split)| split.indices());
    let is_of_group = |former: &NamedIndex| {
        group.has_promoted(&former.uuid)
            || there.indices.iter().any(|index| index.uuid == former.uuid)
    };
    if group.options.synchronous
        && formers.any(|(_, former)| is_of_group(former))
        && let Err(error) = split_brain::compare(services, &group.rule.leader_alias).await
    {
        log::debug!(group = group.name, %error, "promoted members were not reported");
    }
}

/// The planted bug `AliasesOneByOne`.
async fn take_late_and_in_part(plan: &mut Plan) {
    clock::sleep(Duration::from_secs(1)).await;
    let TakeMetadata { removed, taken, .. } = &mut plan.command;
    plan.is_partial |= removed.len() + taken.len() > 1;
    removed.truncate(1);
    taken.truncate(usize::from(removed.is_empty()));
}

/// Does what has to come before the command of a plan, and logs the command.
///
/// # Errors
/// The leader does not agree to stop waiting for a follower index.
pub(crate) async fn prepare(
    services: &CcrServices,
    state: &ClusterState,
    group: &Group,
    plan: &Plan,
) -> Result<()> {
    for (follower, index) in &plan.given_up {
        synchronous::give_up(
            services,
            &group.rule.leader_alias,
            index.clone(),
            follower.clone(),
        )
        .await?;
    }
    log(state, &plan.command);
    Ok(())
}

fn log(state: &ClusterState, command: &TakeMetadata) {
    let group = &command.group;
    for (index, removal) in command
        .removed
        .iter()
        .filter_map(|removal| Some((state.index_by_uuid(&removal.uuid)?, removal)))
    {
        match &removal.reason {
            Some(reason) => log::info!(group, index = index.name, %reason, "retiring an index"),
            None => log::info!(
                group,
                index = index.name,
                "the leader index was deleted; deleting its follower"
            ),
        }
    }

    for taken in command
        .taken
        .iter()
        .filter(|taken| !matches!(taken.step, TakeStep::Update(_)))
    {
        log::info!(
            group,
            leader_index = taken.leader.name,
            "a new index is followed"
        );
    }
    let is_known = |leader| {
        state
            .groups
            .get(group)
            .is_some_and(|group| group.replacements.contains_key(leader))
    };
    for (_, replacement) in command
        .replacements
        .iter()
        .filter(|(leader, _)| !is_known(*leader))
    {
        log::info!(
            group,
            index = replacement.index,
            "the sources of an index stay until it is copied"
        );
    }

    // Members change with every step of a policy.
    for change in command
        .definitions
        .iter()
        .filter(|change| change.kind != Kind::Member.name())
    {
        log::info!(group, ?change, "taking a definition of the leader");
    }

    let is_new = |index: &String, reason: &String| {
        state
            .groups
            .get(group)
            .is_some_and(|group| group.follow_errors().get(index) != Some(reason))
    };
    for (index, reason) in command
        .unfollowed
        .iter()
        .filter(|(index, reason)| is_new(index, reason))
    {
        log::warn!(
            group,
            index,
            reason,
            "an index of the leader is not followed"
        );
    }
}

/// Takes the leader's present metadata, beside the task. Returns whether this cluster now has all
/// of it that it can take.
///
/// # Errors
/// The leader does not answer, or the command is not committed.
#[tandem_common::boxed]
pub(in crate::group) async fn take_now(services: &CcrServices, name: &str) -> Result<bool> {
    let state = services.cluster.state();
    let there = list(services, &state, state.followed_group(name)?).await?;
    Ok(take(services, &state, name, &there).await?.taken_version > 0)
}

/// Whether the task has taken all of the leader's present metadata that this cluster can take.
///
/// # Errors
/// The leader does not answer.
#[tandem_common::boxed]
pub(crate) async fn is_current(
    services: &CcrServices,
    context: &Context,
    name: &str,
) -> Result<bool> {
    let state = services.cluster.state();
    let group = state.followed_group(name)?;
    let there = list(services, &state, group).await?;
    Ok(plan(services, context, (&state, group), &there, false)
        .await?
        .command
        .is_empty_for(&state, group))
}

/// Plans how this cluster starts to follow `group`, which is not stored yet. Tells the leader
/// nothing.
///
/// # Errors
/// The leader does not answer or refuses.
#[tandem_common::boxed]
pub(crate) async fn first_plan(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    group: &Group,
) -> Result<Plan> {
    standby::check_turn(services, context, group, &group.peer)?;
    let there = list(services, state, group).await?;
    let plan = plan(services, context, (state, group), &there, true).await?;
    // Whatever cannot be compared now may well follow by delta resync later, and until then it
    // would take writes.
    if let Some(error) = plan.refusals.iter().find(|error| error.is_retryable()) {
        return Err(error.clone());
    }
    Ok(plan)
}

async fn list(services: &CcrServices, state: &ClusterState, group: &Group) -> Result<LeaderState> {
    let there = watch(services, state, group, &Cursor::default(), Duration::ZERO).await?;
    there.ok_or_else(|| Error::internal("the leader has not listed the indices of the group"))
}
