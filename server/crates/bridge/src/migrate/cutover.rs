//! The steps of a cut-over. All that needs the old cluster comes before the promotion, which cannot
//! be called off.
//!
//! While writes are stopped, one request serves many indices. Only those that have changed since
//! shortly before cost requests of their own.

use super::fence::{self, write_block};
use super::last_writes::{self, Marks};
use super::phases::{Attempt, Work, failed, is_refusal};
use super::step::Step;
use super::survey::{self, OldIndex, Survey, Update, counterpart};
use super::{
    ages, deferred_settings, definition_sync, following, index_settings, inventory, peculiar,
    unreadable, way_back,
};
use crate::follower::{self, lists};
use crate::push::{self, Found, target};
use crate::{Connection, Method, encode};
use serde_json::Map;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_action::admin::block;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{BLOCKS_WRITE, WAIT_FOR_ACTIVE_SHARDS};
use tandem_common::{Error, Result, feature_level, join_in_batches, poll_until};
use tandem_following::{api, write_aliases};
use tandem_state::command::Command;
use tandem_state::command::lifecycle::{Expected, LifecycleCommand};
use tandem_state::migration::{MigratedIndex, Phase, WriteMark};
use tandem_state::promotions::Cause;
use tandem_state::resolve::IndexNames;

/// Writes are stopped only when no shard is further behind than this.
const LAG_MAX_MILLIS: u64 = 10_000;
/// How long one attempt waits for the last writes.
const DRAIN_SLICE: Duration = Duration::from_secs(5);
/// The same under the shortest `drain_timeout`.
const DRAIN_SLICE_MIN: Duration = Duration::from_secs(1);
/// The longest that an old index stays blocked after the promotion, while no client writes to its
/// successor.
const BLOCK_LIMIT: Duration = Duration::from_secs(3);
/// How often the writes in flight in the old cluster are looked at.
const LOOK_INTERVAL: Duration = Duration::from_millis(50);
/// How many indices are worked on at once.
const AT_ONCE: usize = 32;

/// Runs `work` for every index, and returns all results or the first error.
pub(super) async fn for_each<T: Send, F: Future<Output = Result<T>> + Send>(
    names: Vec<String>,
    work: impl Fn(String) -> F,
) -> Result<Vec<T>> {
    join_in_batches(AT_ONCE, names.into_iter().map(work))
        .await
        .into_iter()
        .collect()
}

/// Whether the index had a write block of its own before the cut-over or the rollback.
pub(super) fn was_blocked(index: &MigratedIndex) -> bool {
    index
        .former_settings
        .get(BLOCKS_WRITE.key)
        .is_some_and(|blocked| blocked == "true")
        || peculiar::was_read_only(index)
}

pub(super) fn require_running(work: &Work<'_>, name: &str) -> Result<()> {
    match work.services.cluster.state().replications.get(name) {
        Some(entry) if entry.is_running() => Ok(()),
        Some(entry) => Err(failed(format!(
            "[{name}] does not follow: {}",
            entry.reason
        ))),
        None => Err(failed(format!("[{name}] does not follow"))),
    }
}

/// Makes the indices here as they are in `old`. Returns what that waits for.
#[tandem_common::boxed]
async fn follow_all(work: &mut Work<'_>, old: &Survey) -> Result<Option<String>> {
    let mut lacking = following::follow_all(work, old).await?;
    lacking
        .problems
        .extend(unreadable::open_writers(old, |name| {
            work.migration.indices.contains_key(name)
        }));
    if !lacking.problems.is_empty() {
        return Err(failed(lacking.problems.join("; ")));
    }
    Ok(lacking
        .held_aliases
        .first()
        .map(|alias| format!("an index of the alias [{alias}] is still being copied")))
}

/// Waits until little is left to copy, and notes what the next steps will change.
#[tandem_common::boxed]
pub(super) async fn catch_up(work: &mut Work<'_>) -> Result<Attempt> {
    let old = survey::take(work).await?;
    let held = follow_all(work, &old).await?;
    for name in work.names() {
        // Waiting would not mend this.
        if old.get(&name).is_some_and(OldIndex::is_closed) {
            return Err(failed(format!(
                "[{name}] is closed in the old cluster, so its last writes cannot be read; open it, or skip it"
            )));
        }
        require_running(work, &name)?;
        let shards = follower::known_progress(work.services, &work.context, &name).await?;
        if let Some(shard) = shards
            .iter()
            .find(|shard| shard.is_copying || shard.write_lag_millis > LAG_MAX_MILLIS)
        {
            let why = shard
                .failure
                .as_ref()
                .map(|failure| format!(": {failure}"))
                .unwrap_or_default();
            let reason = format!("[{name}] is still being copied{why}");
            return if shard.is_copying || why.is_empty() {
                Ok(Attempt::Waiting(reason))
            } else {
                Err(Error::Timeout { reason })
            };
        }
    }
    if let Some(detail) = held {
        return Ok(Attempt::Waiting(detail));
    }
    let mut old_uuids = BTreeMap::new();
    let mut left_behind = BTreeMap::new();
    for (name, there) in &old {
        if work.migration.indices.contains_key(name) {
            let noted = note(work, name, there).await?;
            work.migration.indices.insert(name.clone(), noted);
            old_uuids.insert(name.clone(), there.target.uuid.clone());
        } else {
            left_behind.insert(name.clone(), there.target.uuid.clone());
        }
    }
    (
        work.migration.ledger.old_uuids,
        work.migration.ledger.left_behind,
    ) = (old_uuids, Some(left_behind));
    work.migration.ledger.old_histories = Some(super::restored_there::histories(&old));
    let marks = last_writes::marks(work, &old).await?;
    last_writes::drain_quiet(work, &marks).await?;
    Ok(Attempt::Done(Phase::StoppingWrites))
}

#[tandem_common::boxed]
async fn note(work: &Work<'_>, name: &str, there: &OldIndex) -> Result<MigratedIndex> {
    let (_, mut former_settings) = there.target.settings_while_pushed(true);
    if work.migration.pushes {
        former_settings.extend(there.target.settings_that_stall().1);
    }
    former_settings.extend(deferred_settings::among(&there.target.settings));
    let state = work.services.cluster.state();
    let uuid = Some(state.index(name)?.uuid.clone());
    let mut noted = MigratedIndex {
        uuid,
        former_settings,
        write_aliases: flagged_aliases(there),
        ..MigratedIndex::default()
    };

    let keeps_ages = state.feature_level >= feature_level::MIGRATED_AGES;
    if keeps_ages {
        noted.age = ages::age_of(work, there).await?;
    }
    if !work.migration.policies.is_empty() {
        let explained = work
            .connection
            .fetch(&format!("/_plugins/_ism/explain/{}", encode(&there.name)))
            .await?;
        let explained = &explained[&there.name];
        noted.policy = explained["index.plugins.index_state_management.policy_id"]
            .as_str()
            .map(str::to_owned);
        if keeps_ages
            && let Some(policy) = noted
                .policy
                .as_ref()
                .and_then(|id| work.migration.policies.get(id))
        {
            noted.progress = ages::progress_of(explained, policy, clock::wall_millis());
        }
    }
    Ok(noted)
}

/// Returns the aliases that name an old index as their write index. Pure.
fn flagged_aliases(there: &OldIndex) -> Vec<String> {
    there
        .aliases
        .iter()
        .filter(|(_, alias)| alias.is_write_index == Some(true))
        .map(|(name, _)| name.clone())
        .collect()
}

/// Blocks writes in the old cluster, also to names that are new.
#[tandem_common::boxed]
pub(super) async fn stop_writes(work: &mut Work<'_>) -> Result<Attempt> {
    let old = survey::take(work).await?;
    // The status names what is missing of it once the writes have moved.
    fence::raise(work, &old).await?;
    let work = &*work;
    let blocked = peculiar::replace_read_only(work, &old).await?;
    let mut names = survey::names_there(&old, work.migration);
    names.retain(|name| !blocked.contains(name));
    let mut by_setting = BTreeSet::new();
    for there in old.values().filter(|there| waits_for_replicas(there)) {
        by_setting.extend(names.take(&there.name));
    }
    for list in lists(&by_setting) {
        target::put_settings_of(&work.connection, &list, &write_block()).await?;
    }
    let mut have_ended = by_setting.is_empty();
    for list in lists(&names) {
        have_ended &= block_there(&work.connection, &list).await?;
    }
    if !have_ended {
        // A write that begins from now on meets the block.
        let earlier = writes_in_flight(&work.connection).await?;
        let are_left = |now: &Result<BTreeSet<String>>| {
            now.as_ref().is_ok_and(|now| !now.is_disjoint(&earlier))
        };
        let limit = DRAIN_SLICE.min(work.migration.drain_timeout);
        let last = poll_until(
            LOOK_INTERVAL,
            limit,
            || writes_in_flight(&work.connection),
            |now| !are_left(now),
        )
        .await?;
        if let Some(task) = last.intersection(&earlier).next() {
            return Ok(Attempt::Waiting(format!(
                "the write [{task}] of the old cluster has not ended"
            )));
        }
    }
    Ok(Attempt::Done(Phase::Draining))
}

/// Whether writes to an old index wait for more than its primaries. The block API waits for the
/// same copies. If one is missing, which can happen at any time, it times out and leaves its
/// temporary block behind. Pure.
fn waits_for_replicas(there: &OldIndex) -> bool {
    there.target.settings[WAIT_FOR_ACTIVE_SHARDS.key]
        .as_str()
        .is_some_and(|copies| !matches!(copies, "0" | "1"))
}

/// Returns whether the writes in flight have ended too, which the block API waits for. Where that
/// is missing or refuses, as before Elasticsearch 7.9, the setting is used.
#[tandem_common::boxed]
async fn block_there(connection: &Connection, list: &str) -> Result<bool> {
    let answer = connection
        .json(Method::PUT, &format!("/{list}/_block/write"), None)
        .await
        .unwrap_or_default();
    // It passes over an index that is blocked already, as by an attempt that was cut short.
    let has_all = answer["indices"]
        .as_array()
        .is_some_and(|indices| indices.len() == list.split(',').count());
    if answer["acknowledged"] == true && answer["shards_acknowledged"] == true && has_all {
        return Ok(true);
    }
    target::put_settings_of(connection, list, &write_block()).await?;
    Ok(false)
}

/// Returns the ids of the old cluster's tasks that write documents. A single write is a bulk too.
async fn writes_in_flight(connection: &Connection) -> Result<BTreeSet<String>> {
    let listed = connection
        .fetch(&format!(
            "/_tasks?actions={}",
            encode("indices:data/write/bulk*")
        ))
        .await?;
    if listed["node_failures"]
        .as_array()
        .is_some_and(|failures| !failures.is_empty())
    {
        return Err(Error::Timeout {
            reason: format!(
                "not every node of [{}] has listed its writes",
                connection.alias()
            ),
        });
    }
    let nodes = listed["nodes"]
        .as_object()
        .into_iter()
        .flat_map(Map::values);
    Ok(nodes
        .filter_map(|node| node["tasks"].as_object())
        .flat_map(Map::keys)
        .cloned()
        .collect())
}

/// Takes the last writes, aliases and definitions, and puts the pushes.
#[tandem_common::boxed]
pub(super) async fn drain(work: &mut Work<'_>) -> Result<Attempt> {
    let old = survey::take(work).await?;
    let known: BTreeSet<String> = work.migration.indices.keys().cloned().collect();
    let held = follow_all(work, &old).await?;
    for name in work.names() {
        let Some(there) = counterpart(&old, work.migration, &name)
            .filter(|there| known.contains(&name) && there.target.is_blocked())
        else {
            return Err(failed(format!(
                "[{name}] was created or opened for writes during the cut-over; try again"
            )));
        };
        work.migration
            .indices
            .entry(name)
            .or_default()
            .write_aliases = flagged_aliases(there);
    }
    let marks = last_writes::marks(work, &old).await?;
    let waits = last_writes::drain_changed(
        work,
        &marks,
        work.migration
            .drain_timeout
            .clamp(DRAIN_SLICE_MIN, DRAIN_SLICE),
    )
    .await?;
    if let Some(detail) = waits.or(held) {
        return Ok(Attempt::Waiting(detail));
    }
    let problems = definition_sync::take(work, Step::default()).await?;
    if !problems.is_empty() {
        return Err(failed(problems.join("; ")));
    }
    if work.migration.pushes {
        put_pushes(work, &old, &marks).await?;
        note_pushed_settings(work);
    }
    let state = work.services.cluster.state();
    definition_sync::note_sent(&state, work.migration);
    index_settings::note_sent(&state, work.migration);
    work.migration.ledger.cutover_millis = Some(clock::wall_millis());
    let marked = marks.iter().filter_map(|(name, mark)| {
        let max_seq_nos = Vec::from_iter(mark.max_seq_nos.clone());
        Some((
            name.clone(),
            WriteMark {
                uuid: old.get(name)?.target.uuid.clone(),
                max_seq_nos,
            },
        ))
    });
    work.migration.ledger.cutover_marks = Some(marked.collect());
    work.migration.ledger.aliases.clear();
    Ok(Attempt::Done(Phase::Promoting))
}

#[tandem_common::boxed]
async fn put_pushes(work: &Work<'_>, old: &Survey, marks: &Marks) -> Result<()> {
    let has_fence = target::put_fence(&work.connection).await;
    let state = &*work.services.cluster.state();
    let put = for_each(work.names(), |name| async move {
        let found = old
            .get(&name)
            .zip(marks.get(&name))
            .map(|(there, mark)| Found {
                target: there.target.clone(),
                routes_alike: true,
                has_fence,
                max_seq_nos: mark.max_seq_nos.clone(),
            });
        push::prepare_back(
            work.services,
            &work.context,
            state,
            &name,
            work.migration.keeps_versions,
            found,
        )
        .await
    });
    put.await?;
    Ok(())
}

/// Adds the settings that only the pushes change to those that are to be restored. Release 0.10 has
/// not noted them before.
fn note_pushed_settings(work: &mut Work<'_>) {
    let state = work.services.cluster.state();
    for noted in work.migration.indices.values_mut() {
        let Some(push) = noted.uuid.as_ref().and_then(|uuid| state.pushes.get(uuid)) else {
            continue;
        };
        for (key, value) in &push.former_settings {
            noted
                .former_settings
                .entry(key.clone())
                .or_insert_with(|| value.clone());
        }
    }
}

/// Lifts the blocks of a cut-over that has failed.
#[tandem_common::boxed]
pub(super) async fn unblock(work: &Work<'_>) -> Result<Attempt> {
    let state = work.services.cluster.state();
    let mut pushed = work.names();
    pushed.retain(|name| {
        state
            .indices
            .get(name)
            .and_then(|index| state.pushes.get(&index.uuid))
            .is_some_and(|found| found.is_back)
    });
    for_each(pushed, |name| async move {
        push::remove(work.services, &work.context, &name).await
    })
    .await?;
    let old = survey::take(work).await?;
    fence::lift(work, &old).await?;
    Ok(Attempt::Done(Phase::Following))
}

/// Opens the indices for writes, with their write aliases and their policies.
#[tandem_common::boxed]
pub(super) async fn promote(work: &Work<'_>) -> Result<Attempt> {
    let services = work.services;
    let context = &work.context;
    let migration = &*work.migration;
    let mut following = work.names();
    following.retain(|name| {
        inventory::is_followed(&services.cluster.state(), work.connection.alias(), name)
    });
    for_each(following, |name| async move {
        api::open(services, context, &name, Some(Cause::Cutover.into())).await
    })
    .await?;
    let state = services.cluster.state();
    let mut write_indices = BTreeMap::new();
    let mut blocked = Vec::new();
    let mut commands = Vec::new();
    // Before the policies, whose templates take only the indices that are younger than they are.
    let aged = migration
        .indices
        .values()
        .filter_map(|noted| noted.uuid.clone().zip(noted.age.clone()));
    let ages: BTreeMap<_, _> = aged.collect();
    if !ages.is_empty() {
        commands.push(LifecycleCommand::Backdate(ages));
    }
    for (id, definition) in &migration.policies {
        let id = id.clone();
        let definition = definition.clone();
        let user = migration.user.clone();
        commands.push(LifecycleCommand::PutPolicy {
            id,
            definition,
            user,
            expected: Expected::Anything,
        });
    }
    for (name, noted) in &migration.indices {
        let Some(index) = state.indices.get(name) else {
            continue;
        };
        // An alias of one index needs no flag, and gets none if it had none.
        let is_turned_off = |alias: &&String| {
            index
                .aliases
                .get(*alias)
                .is_some_and(|found| found.is_write_index == Some(false))
        };
        write_indices.extend(
            noted
                .write_aliases
                .iter()
                .filter(is_turned_off)
                .map(|alias| (alias.clone(), name.clone())),
        );
        if was_blocked(noted) {
            blocked.push(name.clone());
        }
        if let Some(policy) = noted
            .policy
            .clone()
            .filter(|policy| migration.policies.contains_key(policy))
        {
            let user = migration.user.clone();
            commands.push(match noted.progress.clone() {
                Some(progress) => LifecycleCommand::Continue {
                    index: index.uuid.clone(),
                    policy,
                    user,
                    progress: Box::new(progress),
                },
                None => LifecycleCommand::Attach {
                    indices: vec![index.uuid.clone()],
                    policy,
                    user,
                    is_inherited: false,
                },
            });
        }
    }
    deferred_settings::apply(work).await?;
    write_aliases::hand_over(&services.cluster, context, &write_indices).await?;
    if !blocked.is_empty() {
        block::add(
            services,
            context,
            IndexNames {
                names: blocked,
                ..IndexNames::default()
            },
            "write",
        )
        .await?;
    }
    for command in commands {
        services
            .cluster
            .submit(context, Command::Lifecycle(Box::new(command)))
            .await?;
    }
    Ok(Attempt::Done(if migration.pushes {
        Phase::StartingPush
    } else {
        Phase::Moved
    }))
}

/// Replaces the blocks of the old indices with the settings of the push, and lets it run.
///
/// A block refuses a delete at once, and the fence only after its timeout. So it stays until a
/// write shows that the clients have turned.
#[tandem_common::boxed]
pub(super) async fn start_push(work: &mut Work<'_>, waited: Duration) -> Result<Attempt> {
    let services = work.services;
    let context = &work.context.clone();
    let state = work.services.cluster.state();
    let push_of = |name: &String| {
        state
            .indices
            .get(name)
            .and_then(|index| state.pushes.get(&index.uuid))
    };
    let mut waiting = work.names();
    waiting.retain(|name| push_of(name).is_some_and(|found| push::has_not_begun(found)));
    let count = waiting.len();
    let is_late = waited >= BLOCK_LIMIT;
    let due = for_each(waiting, |name| async move {
        let is_due = is_late
            || push::status(services, context, &name)
                .await?
                .1
                .iter()
                .any(|shard| shard.pending > 0);
        Ok(is_due.then_some(name))
    });
    let due: Vec<String> = due.await?.into_iter().flatten().collect();
    let updates: Vec<Update> = due
        .iter()
        .filter_map(push_of)
        .map(|found| (found.target.clone(), found.settings.clone()))
        .collect();
    let is_done = due.len() == count;
    if !due.is_empty() {
        if fence::is_lifted(work).await? {
            return way_back::give_way(work).await;
        }
        begin_pushes(work, due, updates).await?;
    }
    Ok(if is_done {
        Attempt::Done(Phase::Moved)
    } else {
        Attempt::Waiting(String::new())
    })
}

/// If the old cluster refuses the settings of all, each push tries its own. The next phase names
/// one that still cannot begin.
#[tandem_common::boxed]
async fn begin_pushes(work: &Work<'_>, names: Vec<String>, updates: Vec<Update>) -> Result<()> {
    let has_settings = match survey::put_settings(&work.connection, updates).await {
        Err(error) if !is_refusal(&error) => return Err(error),
        stored => stored.is_ok(),
    };
    let begun = for_each(names, |name| async move {
        if has_settings {
            return push::release(work.services, &work.context, &name).await;
        }
        push::begin(work.services, &work.context, &name)
            .await
            .or_else(|error| {
                if is_refusal(&error) {
                    Ok(())
                } else {
                    Err(error)
                }
            })
    });
    begun.await?;
    Ok(())
}
