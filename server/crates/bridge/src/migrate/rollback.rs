//! The steps that roll back.
//!
//! All that can be refused or can fail comes before the first request that opens the old cluster.
//! Until then a rollback retreats. From then on it keeps trying, because this cluster cannot know
//! whether the other takes writes.

use super::blocks::{self, is_blocked};
use super::cutover::{for_each, was_blocked};
use super::fence::{self, write_block};
use super::phases::{Attempt, Work, failed, is_refusal};
use super::step::{self, Step};
use super::survey::{self, Survey, Update, counterpart};
use super::way_back::{self, present};
use super::{
    Plan, Selection, closed, counts, deleted, inventory, peculiar, policies, restored_there,
    rival_aliases, set_aside,
};
use crate::Connection;
use crate::push::{self, ShardPush};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{BLOCKS_WRITE, WAIT_FOR_ACTIVE_SHARDS};
use tandem_common::{Context, Error, IndexUuid, Result, Subject, planted, poll_until};
use tandem_following::CcrServices;
use tandem_following::changes::ask_primaries;
use tandem_following::drain::{Drain, LOOK_INTERVAL, finish_writes};
use tandem_state::ClusterState;
use tandem_state::migration::{Migration, Phase, selects_index};
use tandem_state::retired::RetiredReason;

/// The longest that writes are made to wait.
const HOLD_LIMIT: Duration = Duration::from_secs(5);
/// How long the pushes have to catch up meanwhile.
const DRAIN_SLICE: Duration = Duration::from_secs(3);
/// Writes are held only when no index is further behind than this many operations.
const PENDING_MAX: u64 = 5_000;
/// An attempt is dropped when the `drain_timeout` has passed, but has at least this long.
const ATTEMPT_MIN: Duration = Duration::from_secs(5);
/// How long a step waits for an old cluster that it can do without.
pub(super) const COURTESY_LIMIT: Duration = Duration::from_secs(2);

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// Makes the writes of a primary wait until its index is blocked, or a few seconds have passed.
    HoldWrites(uuid: IndexUuid, number: u32) -> (), "Migration/Hold" => "Migration/Held" {
        let primary = services.primary_here(&uuid, number).await?;
        let busy = || Error::IllegalState { reason: format!("{} has writes that do not end", primary.shard_id()) };
        let held = clock::timeout(HOLD_LIMIT, primary.hold_writes()).await.ok_or_else(busy)?;
        let (cluster, waiting) = (services.cluster.clone(), Context::with_timeout(Subject::Node, context.action, HOLD_LIMIT));
        services.tasks.spawn("hold-writes", async move {
            cluster.wait_until(&waiting, |state| state.index_by_uuid(&uuid).is_none_or(|index| is_blocked(index))).await;
            drop(held);
        });
        Ok(())
    }
}

fn present_names(state: &ClusterState, migration: &Migration) -> Vec<String> {
    present(state, migration)
        .iter()
        .map(|index| index.name.clone())
        .collect()
}

/// Returns what the pushes still wait for, if an index has more than `allowed` operations left.
async fn behind(work: &Work<'_>, names: &[String], allowed: u64) -> Result<Option<String>> {
    planted!(RollbackUnchecked, return Ok(None));
    let services = work.services;
    let context = &work.context;
    let migration = &*work.migration;
    let waits = for_each(names.to_vec(), |name| async move {
        let (push, shards) = push::status(services, context, &name).await?;
        let pending: u64 = shards.iter().map(|shard| shard.pending).sum();
        let why = shards
            .iter()
            .find_map(|shard| shard.failure.as_ref())
            .map(|failure| format!(": {failure}"))
            .unwrap_or_default();
        match &push.paused {
            Some(_) if pending == 0 && peculiar::stays_blocked(migration, &name, &push) => Ok(None),
            // Also with nothing pending: the reason may be that the two indices differ.
            Some(reason) => Err(failed(format!(
                "the push of [{name}] is paused: {reason}; mend that, and resume it"
            ))),
            None => Ok((pending > allowed).then(|| {
                format!("the old cluster lacks up to [{pending}] operations of [{name}]{why}")
            })),
        }
    });
    Ok(waits.await?.into_iter().flatten().next())
}

/// Does all of a rollback but open the old cluster. One that does not answer cannot hold the
/// retreat up.
#[tandem_common::boxed]
pub(super) async fn drain(work: &mut Work<'_>, waited: Duration) -> Result<Attempt> {
    let limit = work
        .migration
        .drain_timeout
        .saturating_sub(waited)
        .max(ATTEMPT_MIN);
    clock::timeout(limit, prepare(work))
        .await
        .unwrap_or_else(|| {
            Ok(Attempt::Waiting(
                "the old cluster is slow to answer".to_owned(),
            ))
        })
}

#[tandem_common::boxed]
async fn prepare(work: &mut Work<'_>) -> Result<Attempt> {
    if fence::is_lifted(work).await? {
        return way_back::give_way(work).await;
    }
    if !closed::open_here(work).await? {
        return Ok(Attempt::Waiting(String::new()));
    }
    let known = present_names(&work.services.cluster.state(), work.migration);
    let named = work.migration.ledger.refused.clone();
    let (old, _) = check(work).await?;
    refuse_unnamed(work, &named)?;
    // Lifting needs the record, which a person may have deleted.
    fence::raise(work, &old).await?;
    if present_names(&work.services.cluster.state(), work.migration) != known
        || !work.migration.ledger.creating.is_empty()
    {
        // Whether a new index has a block of its own is committed before it gets that of the
        // rollback.
        return Ok(Attempt::Waiting(String::new()));
    }
    require_writable(work).await?;
    let before = work.services.cluster.state();
    if let Some(detail) = send_ahead(work, &before, &known).await? {
        return Ok(Attempt::Waiting(detail));
    }
    if let Some(detail) = stop_writes(work, &known).await? {
        return Ok(Attempt::Waiting(detail));
    }
    let (old, has_aliases) = check(work).await?;
    // An index whose target has vanished meanwhile is being pushed anew.
    if let Some(detail) = behind(work, &known, 0).await? {
        return Ok(Attempt::Waiting(detail));
    }
    if !has_aliases {
        return Ok(Attempt::Waiting(
            "the aliases have not moved yet".to_owned(),
        ));
    }
    counts::require_equal(work, &old).await?;
    // Only what has changed since is left, and a `dynamic` that a push may have loosened again.
    let mut changed = known;
    let now = work.services.cluster.state();
    changed.retain(|name| {
        let mapping = now.indices.get(name).map(|index| &index.mapping);
        mapping != before.indices.get(name).map(|index| &index.mapping)
            || mapping.is_some_and(|mapping| push::leniency::sets_dynamic(&mapping.to_json()))
    });
    send_mappings(work, &now, &changed).await?;
    policies::send(work).await?;
    require_writable(work).await?;
    refuse_stalled(work, &old).await?;
    work.migration.ledger.replaced_policies.clear();
    work.migration.ledger.is_ready_to_open = true;
    Ok(Attempt::Done(Phase::Restoring))
}

/// Makes the old cluster as this one is, and fails if an index cannot go back. Also returns whether
/// the aliases have moved.
#[tandem_common::boxed]
async fn check(work: &mut Work<'_>) -> Result<(Survey, bool)> {
    let mut old = survey::take(work).await?;
    rival_aliases::refuse(work, &old).await?;
    let mirrored = way_back::mirror(work, &mut old).await?;
    if mirrored.obstacles.is_empty() {
        Ok((old, mirrored.has_aliases))
    } else {
        Err(failed(mirrored.obstacles.join("; ")))
    }
}

/// Fails if an old index that is to take writes is closed or red. A push that has nothing to send
/// does not notice that.
#[tandem_common::boxed]
async fn require_writable(work: &Work<'_>) -> Result<()> {
    let listed =
        inventory::list_with_closed(work.services, &work.connection, &work.migration.patterns)
            .await?;
    let state = work.services.cluster.state();
    let migration = &*work.migration;
    let mut obstacles = Vec::new();
    for index in present(&state, migration) {
        let name = &index.name;
        let (Some(found), Some(there)) = (state.pushes.get(&index.uuid), listed.get(name)) else {
            continue;
        };
        if migration.ledger.reopened.contains_key(name)
            || peculiar::stays_blocked(migration, name, found)
        {
            continue;
        }
        let target = &found.target;
        if !there.is_open {
            obstacles.push(format!(
                "[{target}] is closed in the old cluster; open it there with [POST /{target}/_open?wait_for_active_shards=1], or close it \
                 here too, and repeat the rollback"
            ));
        } else if there.is_red {
            obstacles.push(format!("[{target}] is red in the old cluster; bring its primary shards back, and repeat the rollback"));
        }
    }
    if obstacles.is_empty() {
        Ok(())
    } else {
        Err(failed(obstacles.join("; ")))
    }
}

/// Sends the mappings of `state` and the policies before anything is blocked. Returns what that
/// waits for.
///
/// # Errors
/// The old cluster refuses something that the status has not named yet. So a person decides whether
/// to go back without it.
#[tandem_common::boxed]
async fn send_ahead(
    work: &mut Work<'_>,
    state: &ClusterState,
    names: &[String],
) -> Result<Option<String>> {
    if let Some(detail) = behind(work, names, PENDING_MAX).await? {
        return Ok(Some(detail));
    }
    if !has_earlier_writes(work, names).await?
        && let Some(detail) = behind(work, names, 0).await?
    {
        return Ok(Some(detail));
    }
    let named = work.migration.ledger.refused.clone();
    send_mappings(work, state, names).await?;
    // A refusal counts as named in the next attempt, so no other error may hide it.
    let sent = policies::send(work).await;
    refuse_unnamed(work, &named)?;
    sent.map(|()| None)
}

/// Fails if the old cluster has refused more than what was `named` before.
fn refuse_unnamed(work: &Work<'_>, named: &BTreeMap<String, String>) -> Result<()> {
    let unnamed = work
        .migration
        .ledger
        .refused
        .iter()
        .filter(|(subject, _)| !named.contains_key(*subject));
    let reasons: Vec<String> = unnamed
        .map(|(subject, reason)| format!("{subject}: {reason}"))
        .collect();
    if reasons.is_empty() {
        return Ok(());
    }
    Err(failed(format!(
        "the old cluster refuses {}; repeat the rollback with [skip_refused] to go back without that",
        reasons.join("; ")
    )))
}

/// Waits briefly for the old cluster to have the writes that were made until now, and returns
/// whether it has.
#[tandem_common::boxed]
async fn has_earlier_writes(work: &Work<'_>, names: &[String]) -> Result<bool> {
    let services = work.services;
    let context = &work.context;
    let time = &Drain::within(DRAIN_SLICE);
    let outcomes = for_each(names.to_vec(), |name| async move {
        let look = || push::status(services, context, &name);
        let (_, first) = look().await?;
        let has_all = |now: &[ShardPush]| {
            now.iter().zip(&first).all(|(now, first)| {
                now.pending == 0
                    || reached(now) >= reached(first).saturating_add_unsigned(first.pending)
            })
        };
        if has_all(&first) {
            return Ok(true);
        }
        let (_, last) = poll_until(LOOK_INTERVAL, time.left(), look, |seen| {
            seen.as_ref().is_ok_and(|(_, now)| has_all(now))
        })
        .await?;
        Ok(has_all(&last))
    });
    Ok(!outcomes.await?.contains(&false))
}

/// Returns the first operation that the old cluster may lack. Pure.
fn reached(shard: &ShardPush) -> i64 {
    shard.position.snapshot.unwrap_or(shard.position.next)
}

/// Sends the changes of the mappings that no document has taken along. What is refused is noted.
#[tandem_common::boxed]
async fn send_mappings(work: &mut Work<'_>, state: &ClusterState, names: &[String]) -> Result<()> {
    let connection = &work.connection;
    let sent = for_each(names.to_vec(), |name| async move {
        let index = state.index(&name)?;
        let found = state
            .pushes
            .get(&index.uuid)
            .ok_or_else(|| failed(format!("[{name}] has no push")))?;
        match push::mapping::send_all(connection, found, &index.mapping).await {
            Err(error) if !is_refusal(&error) => Err(error),
            sent => Ok((format!("the mapping of [{name}]"), sent.err())),
        }
    });
    let outcomes: Vec<(String, Option<Error>)> = sent.await?;
    for (subject, refusal) in outcomes {
        match refusal {
            Some(error) => work
                .migration
                .ledger
                .refused
                .insert(subject, error.to_string()),
            None => work.migration.ledger.refused.remove(&subject),
        };
    }
    Ok(())
}

/// Blocks writes here once the old cluster has them all. Returns what that waits for.
///
/// A client that is refused here turns to the old cluster, which cannot be blocked while it is
/// pushed to. So writes first wait, and are refused only when nothing is left that could overwrite
/// what they then do there.
#[tandem_common::boxed]
async fn stop_writes(work: &Work<'_>, names: &[String]) -> Result<Option<String>> {
    let services = work.services;
    let context = &work.context;
    let state = &*work.services.cluster.state();
    let open: Vec<String> = present(state, work.migration)
        .iter()
        .filter(|index| !is_blocked(index))
        .map(|index| index.name.clone())
        .collect();
    if !open.is_empty() {
        if let Some(detail) = behind(work, names, PENDING_MAX).await? {
            return Ok(Some(detail));
        }
        for_each(open.clone(), |name| async move {
            ask_primaries(services, context, &state.indices[&name], HoldWrites).await
        })
        .await?;
        let drained = Drain::of_held_writes(DRAIN_SLICE).run(
            || behind(work, names, 0),
            |seen| matches!(seen, Ok(Some(_))),
        );
        if let Some(detail) = drained.await? {
            return Ok(Some(detail));
        }
        blocks::put(work, &open).await?;
    }
    let blocked = services.cluster.state();
    let indices = present(&blocked, work.migration);
    let indices: Vec<_> = indices.iter().collect();
    finish_writes(services, context, &blocked, &indices).await?;
    Ok(None)
}

/// Refuses the writes that wait at the fence, with a block that the former settings lift again.
/// They could otherwise be carried out long after their clients have given up.
#[tandem_common::boxed]
async fn refuse_stalled(work: &Work<'_>, old: &Survey) -> Result<()> {
    let state = work.services.cluster.state();
    let mut updates = Vec::new();
    for index in present(&state, work.migration) {
        let stalls = state
            .pushes
            .get(&index.uuid)
            .is_some_and(|found| push::stops_other_writers(found));
        let there = counterpart(old, work.migration, &index.name)
            .filter(|there| there.target.settings[WAIT_FOR_ACTIVE_SHARDS.key] == "all");
        if stalls {
            updates.extend(there.map(|there| there.lacking(&write_block())));
        }
    }
    survey::put_settings(&work.connection, updates).await
}

/// Lifts the blocks of a rollback that was given up. An old cluster that does not answer now is
/// fenced again when it does.
#[tandem_common::boxed]
pub(super) async fn reopen(work: &mut Work<'_>) -> Result<Attempt> {
    unblock(work).await?;
    closed::close_here(work).await?;
    let _ = clock::timeout(COURTESY_LIMIT, policies::take_back(work)).await;
    Ok(Attempt::Done(Phase::Moved))
}

#[tandem_common::boxed]
async fn unblock(work: &Work<'_>) -> Result<()> {
    let fenced = async {
        if fence::is_lifted(work).await? {
            return Ok(());
        }
        let old = survey::take(work).await?;
        way_back::fence_again(work, &old).await
    };
    let _ = clock::timeout(COURTESY_LIMIT, fenced).await;
    let state = work.services.cluster.state();
    let mut names = present_names(&state, work.migration);
    names.retain(|name| {
        BLOCKS_WRITE.get(&state.indices[name].settings)
            && !was_blocked(&work.migration.indices[name])
    });
    names.retain(|name| !work.migration.ledger.reopened.contains_key(name));
    if !names.is_empty() {
        blocks::lift(work, &names).await?;
    }
    Ok(())
}

/// Opens the old cluster, and ends the pushes. They stay until then, so that a person can call the
/// rollback off.
#[tandem_common::boxed]
pub(super) async fn restore(work: &mut Work<'_>) -> Result<Attempt> {
    if let Err(error) = open(work).await {
        return Ok(Attempt::Waiting(format!(
            "the old cluster may take writes already, so this one stays blocked, and keeps trying to open it: {error}; a cut-over with \
             [force] opens this one instead"
        )));
    }
    policies::attach(work).await;
    set_aside::note_clones(work).await;
    way_back::remove_pushes(work).await?;
    deleted::note_versions(work).await;
    // The mark would overrule a person who calls the rollback off, so it comes last. If it fails,
    // the next phase puts it.
    let is_current = work
        .services
        .cluster
        .state()
        .migrations
        .get(work.connection.alias())
        .is_some_and(|now| now.phase == Phase::Restoring);
    if is_current {
        let _ = clock::timeout(COURTESY_LIMIT, fence::mark_lifted(work)).await;
    }
    Ok(Attempt::Done(Phase::RolledBack))
}

/// Keeps the old cluster open after a rollback.
#[tandem_common::boxed]
pub(super) async fn watch(work: &Work<'_>) -> Result<Attempt> {
    fence::mark_lifted(work).await?;
    let old = survey::take(work).await?;
    let problems = fence::keep_down(work, &old).await;
    Ok(if problems.is_empty() {
        Attempt::Settled
    } else {
        Attempt::Waiting(problems.join("; "))
    })
}

#[tandem_common::boxed]
async fn open(work: &mut Work<'_>) -> Result<()> {
    if work.migration.ledger.is_ready_to_open {
        closed::close_counterparts(work).await?;
        // Nothing else is asked first: each request of this phase may leave both clusters closed.
        let state = work.services.cluster.state();
        let mut updates: Vec<Update> = Vec::new();
        for (name, noted) in &work.migration.indices {
            let is_open = !work.migration.ledger.reopened.contains_key(name);
            let found = noted.uuid.as_ref().and_then(|uuid| state.pushes.get(uuid));
            let found = found
                .filter(|found| is_open && !peculiar::stays_blocked(work.migration, name, found));
            updates
                .extend(found.map(|found| (found.target.clone(), noted.former_settings.clone())));
        }
        match survey::put_settings(&work.connection, updates).await {
            Err(error) if !error.is_missing_index() => return Err(error),
            _ => {}
        }
    } else {
        // Release 0.10 enters this phase before it has moved the aliases.
        let old = survey::take(work).await?;
        way_back::send_aliases(work, &old).await?;
        refuse_stalled(work, &old).await?;
    }
    let old = survey::take(work).await?;
    fence::lift(work, &old).await
}

/// Frees the names of the copies that a rollback has left, for a new start. None is destroyed. One
/// that is not known to have gone back to the index that now has its name may be all that is left
/// of its documents, so it does not expire either.
#[tandem_common::boxed]
pub(super) async fn drop_copies(
    services: &CcrServices,
    context: &Context,
    alias: &str,
    migration: &Migration,
    selection: &Selection,
    plan: &mut Plan,
) -> Result<()> {
    let copies = blocks::stale_copies(&services.cluster.state(), migration);
    if copies.is_empty() {
        return Ok(());
    }
    let connection = Connection::guarded(services, alias)?;
    let old = survey::of(services, &connection, &selection.indices).await?;
    let mut dropped = BTreeMap::new();
    for index in copies {
        let name = &index.name;
        let reason = match old.get(name) {
            // The new migration would not know it as a copy, and a later one needs the name.
            None if !selects_index(&selection.indices, name) => Some(RetiredReason::LeftBehind),
            None => Some(RetiredReason::NotOnLeader),
            // One that is closed there is followed when it is opened, and needs the name then.
            Some(there)
                if !there.is_closed()
                    && plan.accepted_indices().all(|accepted| accepted != name) =>
            {
                Some(RetiredReason::LeftBehind)
            }
            Some(there) if restored_there::was_restored(&migration.ledger, there) => {
                Some(RetiredReason::OtherHistory)
            }
            Some(there) if migration.ledger.old_uuids.get(name) == Some(&there.target.uuid) => None,
            Some(_) => Some(RetiredReason::OtherHistory),
        };
        if matches!(reason, Some(RetiredReason::LeftBehind)) {
            plan.warnings.push(format!(
                "[{name}] stays in the old cluster, and its copy is kept as a retired index."
            ));
        } else if reason.is_some() {
            plan.warnings.push(format!("The old cluster may lack documents of [{name}], so its copy is kept as a retired index."));
        }
        dropped.insert(index.uuid.clone(), reason);
    }
    step::submit(
        services,
        context,
        alias,
        Phase::RolledBack,
        Step {
            dropped,
            ..Step::default()
        },
    )
    .await
}
