//! The steps of a cut-over. All that needs the old cluster comes before the promotion, which cannot be called off.

use super::phases::{Attempt, Work, failed};
use super::{following, inventory};
use crate::follower::{self, Depth};
use crate::push::{self, target};
use crate::{Connection, Method, backing, encode};
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_action::admin::block;
use tandem_common::settings::catalogue::BLOCKS_WRITE;
use tandem_common::{Error, Result, join_in_batches, poll_until};
use tandem_following::{api, write_aliases};
use tandem_state::command::Command;
use tandem_state::command::lifecycle::{Expected, LifecycleCommand};
use tandem_state::migration::{MigratedIndex, Phase};
use tandem_state::promotions::Cause;
use tandem_state::resolve::IndexNames;

/// Writes are stopped only when no shard is further behind than this.
const LAG_MAX_MILLIS: u64 = 10_000;
/// How long one attempt waits for the last writes.
const DRAIN_SLICE: Duration = Duration::from_secs(5);
/// The longest that an old index stays blocked after the promotion, while no client writes to its successor.
const BLOCK_LIMIT: Duration = Duration::from_secs(3);
/// How often the writes in flight in the old cluster are looked at.
const LOOK_INTERVAL: Duration = Duration::from_millis(50);
/// How many indices are worked on at once.
const AT_ONCE: usize = 16;

/// Runs `work` for every index, and returns all results or the first error.
pub(super) async fn for_each<T: Send, F: Future<Output = Result<T>> + Send>(
    names: Vec<String>,
    work: impl Fn(String) -> F,
) -> Result<Vec<T>> {
    join_in_batches(AT_ONCE, names.into_iter().map(work)).await.into_iter().collect()
}

/// Whether the old index was blocked for writes before the cut-over.
pub(super) fn was_blocked(index: &MigratedIndex) -> bool {
    index.former_settings.get(BLOCKS_WRITE.key).is_some_and(|blocked| blocked == "true")
}

fn require_running(work: &Work<'_>, name: &str) -> Result<()> {
    match work.services.cluster.state().replications.get(name) {
        Some(entry) if entry.is_running() => Ok(()),
        Some(entry) => Err(failed(format!("[{name}] does not follow: {}", entry.reason))),
        None => Err(failed(format!("[{name}] does not follow"))),
    }
}

/// Waits until little is left to copy, and notes what the next steps will change.
#[tandem_common::boxed]
pub(super) async fn catch_up(work: &mut Work<'_>) -> Result<Attempt> {
    let left_behind = following::follow_all(work).await?;
    if !left_behind.is_empty() {
        return Err(failed(left_behind.join("; ")));
    }
    for name in work.names() {
        require_running(work, &name)?;
        let shards = follower::progress(work.services, &work.context, &name).await?;
        if shards.iter().any(|shard| shard.is_copying || shard.write_lag_millis > LAG_MAX_MILLIS) {
            return Ok(Attempt::Waiting(format!("[{name}] is still being copied")));
        }
    }
    for name in work.names() {
        let noted = note(work, &name).await?;
        work.migration.indices.insert(name, noted);
    }
    Ok(Attempt::Done(Phase::StoppingWrites))
}

async fn note(work: &Work<'_>, name: &str) -> Result<MigratedIndex> {
    let (state, old) = (work.services.cluster.state(), &backing::name_there(&work.connection, name).await?);
    let path = encode(old);
    let (_, former_settings) = target::Target::describe(&work.connection, old).await?.settings_while_pushed(true);
    let there = work.connection.fetch(&format!("/{path}/_alias")).await?;
    let writes = |(alias, body): &(&String, &Value)| body["is_write_index"].as_bool().unwrap_or_else(|| state.alias(alias).len() == 1);
    let write_aliases = there[old]["aliases"].as_object().into_iter().flatten().filter(writes).map(|(alias, _)| alias.clone()).collect();
    let mut policy = None;
    if !work.migration.policies.is_empty() {
        let explained = work.connection.fetch(&format!("/_plugins/_ism/explain/{path}")).await?;
        policy = explained[old]["index.plugins.index_state_management.policy_id"].as_str().map(str::to_owned);
    }
    Ok(MigratedIndex { uuid: Some(state.index(name)?.uuid.clone()), former_settings, write_aliases, policy })
}

/// Blocks writes in the old cluster.
#[tandem_common::boxed]
pub(super) async fn stop_writes(work: &Work<'_>) -> Result<Attempt> {
    let have_ended = for_each(work.names(), |name| block_there(work, name)).await?;
    if have_ended.contains(&false) {
        // A write that begins from now on meets the block.
        let earlier = writes_in_flight(&work.connection).await?;
        let are_left = |now: &Result<BTreeSet<String>>| now.as_ref().is_ok_and(|now| !now.is_disjoint(&earlier));
        let limit = DRAIN_SLICE.min(work.migration.drain_timeout);
        let last = poll_until(LOOK_INTERVAL, limit, || writes_in_flight(&work.connection), |now| !are_left(now)).await?;
        if let Some(task) = last.intersection(&earlier).next() {
            return Ok(Attempt::Waiting(format!("the write [{task}] of the old cluster has not ended")));
        }
    }
    Ok(Attempt::Done(Phase::Draining))
}

/// Returns whether the writes in flight have ended too, which the block API waits for. Where that is missing or refuses, as before
/// Elasticsearch 7.9, the setting is used.
async fn block_there(work: &Work<'_>, name: String) -> Result<bool> {
    let name = backing::name_there(&work.connection, &name).await?;
    let answer = work.connection.json(Method::PUT, &format!("/{}/_block/write", encode(&name)), None).await;
    if answer.is_ok_and(|answer| answer["acknowledged"] == true && answer["shards_acknowledged"] == true) {
        return Ok(true);
    }
    target::put_write_block(&work.connection, &name, "true".into()).await?;
    Ok(false)
}

/// Returns the ids of the old cluster's tasks that write documents. A single write is a bulk too.
async fn writes_in_flight(connection: &Connection) -> Result<BTreeSet<String>> {
    let listed = connection.fetch(&format!("/_tasks?actions={}", encode("indices:data/write/bulk*"))).await?;
    if listed["node_failures"].as_array().is_some_and(|failures| !failures.is_empty()) {
        return Err(Error::Timeout { reason: format!("not every node of [{}] has listed its writes", connection.alias()) });
    }
    let nodes = listed["nodes"].as_object().into_iter().flat_map(Map::values);
    Ok(nodes.filter_map(|node| node["tasks"].as_object()).flat_map(Map::keys).cloned().collect())
}

/// Waits for the last writes, verifies the copies, and puts the pushes.
#[tandem_common::boxed]
pub(super) async fn drain(work: &mut Work<'_>) -> Result<Attempt> {
    let seen = &*work;
    let waits = for_each(seen.names(), |name| drain_one(seen, name)).await?;
    if let Some(detail) = waits.into_iter().flatten().next() {
        return Ok(Attempt::Waiting(detail));
    }
    let accepts_filtered_source = work.migration.accepts_filtered_source;
    for (name, listed) in &inventory::list(work.services, &work.connection, &work.migration.patterns).await? {
        let is_unknown = !work.migration.indices.contains_key(name);
        if is_unknown && inventory::judge(work.services, &work.connection, accepts_filtered_source, listed).await?.refusal().is_none() {
            return Err(failed(format!("[{name}] was created during the cut-over; try again")));
        }
    }
    if work.migration.pushes {
        let (services, context, state) = (work.services, &work.context, &*work.services.cluster.state());
        let keeps_versions = work.migration.keeps_versions;
        for_each(work.names(), |name| async move { push::prepare_back(services, context, state, &name, keeps_versions).await }).await?;
        note_pushed_settings(work);
    }
    Ok(Attempt::Done(Phase::Promoting))
}

/// Adds the settings that only the pushes change to those that are to be restored.
fn note_pushed_settings(work: &mut Work<'_>) {
    let state = work.services.cluster.state();
    for noted in work.migration.indices.values_mut() {
        let Some(push) = noted.uuid.as_ref().and_then(|uuid| state.pushes.get(uuid)) else { continue };
        for (key, value) in &push.former_settings {
            noted.former_settings.entry(key.clone()).or_insert_with(|| value.clone());
        }
    }
}

/// Returns what the index still waits for.
async fn drain_one(work: &Work<'_>, name: String) -> Result<Option<String>> {
    let (services, context) = (work.services, &work.context);
    require_running(work, &name)?;
    let shards = follower::drain(services, context, &name, DRAIN_SLICE.min(work.migration.drain_timeout)).await?;
    if let Some(shard) = shards.iter().find(|shard| !shard.is_drained) {
        let why = shard.failure.as_ref().map(|failure| format!(": {failure}")).unwrap_or_default();
        return Ok(Some(format!("[{name}][{}] does not have every write yet{why}", shard.shard)));
    }
    let verified = follower::verify(services, context, &name, Depth::Counts).await?;
    Ok(verified.iter().find(|shard| shard.difference.is_some()).map(|shard| {
        format!("[{name}][{}] has [{}] documents here and [{}] there", shard.shard, shard.follower_documents, shard.leader_documents)
    }))
}

/// Lifts the blocks of a cut-over that has failed.
#[tandem_common::boxed]
pub(super) async fn unblock(work: &Work<'_>) -> Result<Attempt> {
    for_each(work.names(), |name| unblock_one(work, name)).await?;
    Ok(Attempt::Done(Phase::Following))
}

async fn unblock_one(work: &Work<'_>, name: String) -> Result<()> {
    let state = work.services.cluster.state();
    if state.indices.get(&name).and_then(|index| state.pushes.get(&index.uuid)).is_some_and(|found| found.is_back) {
        push::remove(work.services, &work.context, &name).await?;
    }
    if work.migration.indices.get(&name).is_some_and(was_blocked) {
        return Ok(());
    }
    let name = backing::name_there(&work.connection, &name).await?;
    // A user who was not allowed to add the block is not allowed to lift it either.
    match target::Target::describe(&work.connection, &name).await {
        Ok(there) if there.is_blocked() => target::put_write_block(&work.connection, &name, Value::Null).await,
        Ok(_) | Err(Error::IndexNotFound { .. }) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Opens the indices for writes, with their write aliases and their policies.
#[tandem_common::boxed]
pub(super) async fn promote(work: &Work<'_>) -> Result<Attempt> {
    let (services, context, migration) = (work.services, &work.context, &*work.migration);
    let mut following = work.names();
    following.retain(|name| inventory::is_followed(&services.cluster.state(), work.connection.alias(), name));
    for_each(following, |name| async move { api::open(services, context, &name, Some(Cause::Cutover.into())).await }).await?;
    let state = services.cluster.state();
    let (mut write_indices, mut blocked, mut commands) = (BTreeMap::new(), Vec::new(), Vec::new());
    for (id, definition) in &migration.policies {
        let (id, definition, user) = (id.clone(), definition.clone(), migration.user.clone());
        commands.push(LifecycleCommand::PutPolicy { id, definition, user, expected: Expected::Anything });
    }
    for (name, noted) in &migration.indices {
        let Some(index) = state.indices.get(name) else { continue };
        // An alias of one index needs no flag, and gets none if it had none.
        let is_turned_off = |alias: &&String| index.aliases.get(*alias).is_some_and(|found| found.is_write_index == Some(false));
        write_indices.extend(noted.write_aliases.iter().filter(is_turned_off).map(|alias| (alias.clone(), name.clone())));
        blocked.extend(was_blocked(noted).then(|| name.clone()));
        if let Some(policy) = noted.policy.clone().filter(|policy| migration.policies.contains_key(policy)) {
            let (indices, user) = (vec![index.uuid.clone()], migration.user.clone());
            commands.push(LifecycleCommand::Attach { indices, policy, user, is_inherited: false });
        }
    }
    write_aliases::hand_over(&services.cluster, context, &write_indices).await?;
    if !blocked.is_empty() {
        block::add(services, context, IndexNames { names: blocked, ..IndexNames::default() }, "write").await?;
    }
    for command in commands {
        services.cluster.submit(context, Command::Lifecycle(Box::new(command))).await?;
    }
    Ok(Attempt::Done(if migration.pushes { Phase::StartingPush } else { Phase::Moved }))
}

/// Replaces the blocks of the old indices with the settings of the push, and lets it run.
///
/// A block refuses a delete at once, and the fence only after its timeout. So it stays until a write shows that the clients have turned.
#[tandem_common::boxed]
pub(super) async fn start_push(work: &Work<'_>, waited: Duration) -> Result<Attempt> {
    let (services, context, state) = (work.services, &work.context, work.services.cluster.state());
    let mut waiting = work.names();
    waiting.retain(|name| {
        state.indices.get(name).and_then(|index| state.pushes.get(&index.uuid)).is_some_and(|found| push::has_not_begun(found))
    });
    let is_late = waited >= BLOCK_LIMIT;
    let have_begun = for_each(waiting, |name| async move {
        let is_due = is_late || push::status(services, context, &name).await?.1.iter().any(|shard| shard.pending > 0);
        if is_due {
            push::begin(services, context, &name).await?;
        }
        Ok(is_due)
    });
    Ok(if have_begun.await?.contains(&false) { Attempt::Waiting(String::new()) } else { Attempt::Done(Phase::Moved) })
}
