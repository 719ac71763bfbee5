//! The steps of a cut-over. All that needs the old cluster comes before the promotion, which cannot be called off.

use super::driver::{Attempt, Step, failed};
use super::{Selection, following, inventory};
use crate::api;
use crate::bridge::follower::{self, Depth};
use crate::bridge::push::{self, target};
use crate::bridge::{Connection, Method, backing, encode};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_action::admin::aliases::{self, AliasAction};
use tandem_action::admin::block;
use tandem_common::settings::catalogue::BLOCKS_WRITE;
use tandem_common::{Error, Result, join_all, poll_until};
use tandem_state::ReplicationState;
use tandem_state::command::Command;
use tandem_state::command::lifecycle::{Expected, LifecycleCommand};
use tandem_state::migration::{MigratedIndex, Phase};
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
    let mut results = Vec::new();
    for some in names.chunks(AT_ONCE) {
        let working: Vec<F> = some.iter().cloned().map(&work).collect();
        results.extend(join_all(working).await);
    }
    results.into_iter().collect()
}

/// Whether the old index was blocked for writes before the cut-over.
pub(super) fn was_blocked(index: &MigratedIndex) -> bool {
    index.former_settings.get(BLOCKS_WRITE.key).is_some_and(|blocked| blocked == "true")
}

fn require_running(attempt: &Attempt<'_>, name: &str) -> Result<()> {
    match attempt.services.cluster.state().replications.get(name) {
        Some(entry) if entry.state == ReplicationState::Running => Ok(()),
        Some(entry) => Err(failed(format!("[{name}] does not follow: {}", entry.reason))),
        None => Err(failed(format!("[{name}] does not follow"))),
    }
}

/// Waits until little is left to copy, and notes what the next steps will change.
#[tandem_common::boxed]
pub(super) async fn catch_up(attempt: &mut Attempt<'_>) -> Result<Step> {
    let left_behind = following::follow_all(attempt).await?;
    if !left_behind.is_empty() {
        return Err(failed(left_behind.join("; ")));
    }
    for name in attempt.names() {
        require_running(attempt, &name)?;
        let shards = follower::progress(attempt.services, &attempt.context, &name).await?;
        if shards.iter().any(|shard| shard.is_copying || shard.write_lag_millis > LAG_MAX_MILLIS) {
            return Ok(Step::Stay(Some(format!("[{name}] is still being copied"))));
        }
    }
    for name in attempt.names() {
        let noted = note(attempt, &name).await?;
        attempt.migration.indices.insert(name, noted);
    }
    Ok(Step::Next(Phase::StoppingWrites))
}

async fn note(attempt: &Attempt<'_>, name: &str) -> Result<MigratedIndex> {
    let (state, old) = (attempt.services.cluster.state(), &backing::name_there(&attempt.connection, name).await?);
    let path = encode(old);
    let (_, former_settings) = target::Target::describe(&attempt.connection, old).await?.settings_while_pushed(true);
    let there = attempt.connection.json(Method::GET, &format!("/{path}/_alias"), None).await?;
    let writes = |(alias, body): &(&String, &Value)| body["is_write_index"].as_bool().unwrap_or_else(|| state.alias(alias).len() == 1);
    let write_aliases = there[old]["aliases"].as_object().into_iter().flatten().filter(writes).map(|(alias, _)| alias.clone()).collect();
    let mut policy = None;
    if !attempt.migration.policies.is_empty() {
        let explained = attempt.connection.json(Method::GET, &format!("/_plugins/_ism/explain/{path}"), None).await?;
        policy = explained[old]["index.plugins.index_state_management.policy_id"].as_str().map(str::to_owned);
    }
    Ok(MigratedIndex { uuid: Some(state.index(name)?.uuid.clone()), former_settings, write_aliases, policy })
}

/// Blocks writes in the old cluster.
#[tandem_common::boxed]
pub(super) async fn stop_writes(attempt: &Attempt<'_>) -> Result<Step> {
    let have_ended = for_each(attempt.names(), |name| block_there(attempt, name)).await?;
    if have_ended.contains(&false) {
        // A write that begins from now on meets the block.
        let earlier = writes_in_flight(&attempt.connection).await?;
        let are_left = |now: &Result<BTreeSet<String>>| now.as_ref().is_ok_and(|now| !now.is_disjoint(&earlier));
        let limit = DRAIN_SLICE.min(attempt.migration.drain_timeout);
        let last = poll_until(LOOK_INTERVAL, limit, || writes_in_flight(&attempt.connection), |now| !are_left(now)).await?;
        if let Some(task) = last.intersection(&earlier).next() {
            return Ok(Step::Stay(Some(format!("the write [{task}] of the old cluster has not ended"))));
        }
    }
    Ok(Step::Next(Phase::Draining))
}

/// Returns whether the writes in flight have ended too, which the block API waits for. Where that is missing or refuses, as before
/// Elasticsearch 7.9, the setting is used.
async fn block_there(attempt: &Attempt<'_>, name: String) -> Result<bool> {
    let name = backing::name_there(&attempt.connection, &name).await?;
    let answer = attempt.connection.json(Method::PUT, &format!("/{}/_block/write", encode(&name)), None).await;
    if answer.is_ok_and(|answer| answer["acknowledged"] == true && answer["shards_acknowledged"] == true) {
        return Ok(true);
    }
    target::put_settings(&attempt.connection, &name, &Map::from_iter([(BLOCKS_WRITE.key.to_owned(), Value::from("true"))])).await?;
    Ok(false)
}

/// Returns the ids of the old cluster's tasks that write documents. A single write is a bulk too.
async fn writes_in_flight(connection: &Connection) -> Result<BTreeSet<String>> {
    let listed = connection.json(Method::GET, &format!("/_tasks?actions={}", encode("indices:data/write/bulk*")), None).await?;
    if listed["node_failures"].as_array().is_some_and(|failures| !failures.is_empty()) {
        return Err(Error::Timeout { reason: format!("not every node of [{}] has listed its writes", connection.alias()) });
    }
    let nodes = listed["nodes"].as_object().into_iter().flat_map(Map::values);
    Ok(nodes.filter_map(|node| node["tasks"].as_object()).flat_map(Map::keys).cloned().collect())
}

/// Waits for the last writes, verifies the copies, and puts the pushes.
#[tandem_common::boxed]
pub(super) async fn drain(attempt: &mut Attempt<'_>) -> Result<Step> {
    let seen = &*attempt;
    let waits = for_each(seen.names(), |name| drain_one(seen, name)).await?;
    if let Some(detail) = waits.into_iter().flatten().next() {
        return Ok(Step::Stay(Some(detail)));
    }
    let selection = Selection::of(&attempt.migration);
    for (name, listed) in &inventory::list(attempt.services, &attempt.connection, &attempt.migration.patterns).await? {
        let is_unknown = !attempt.migration.indices.contains_key(name);
        if is_unknown && inventory::judge(attempt.services, &attempt.connection, &selection, name, listed).await?.refusal().is_none() {
            return Err(failed(format!("[{name}] was created during the cut-over; try again")));
        }
    }
    if attempt.migration.pushes {
        let (services, context, state) = (attempt.services, &attempt.context, &*attempt.services.cluster.state());
        let keeps_versions = attempt.migration.keeps_versions;
        for_each(attempt.names(), |name| async move { push::prepare_back(services, context, state, &name, keeps_versions).await }).await?;
        note_pushed_settings(attempt);
    }
    Ok(Step::Next(Phase::Promoting))
}

/// Adds the settings that only the pushes change to those that are to be restored.
fn note_pushed_settings(attempt: &mut Attempt<'_>) {
    let state = attempt.services.cluster.state();
    for noted in attempt.migration.indices.values_mut() {
        let Some(push) = noted.uuid.as_ref().and_then(|uuid| state.pushes.get(uuid)) else { continue };
        for (key, value) in &push.former_settings {
            noted.former_settings.entry(key.clone()).or_insert_with(|| value.clone());
        }
    }
}

/// Returns what the index still waits for.
async fn drain_one(attempt: &Attempt<'_>, name: String) -> Result<Option<String>> {
    let (services, context) = (attempt.services, &attempt.context);
    require_running(attempt, &name)?;
    let shards = follower::drain(services, context, &name, DRAIN_SLICE.min(attempt.migration.drain_timeout)).await?;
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
pub(super) async fn unblock(attempt: &Attempt<'_>) -> Result<Step> {
    for_each(attempt.names(), |name| unblock_one(attempt, name)).await?;
    Ok(Step::Next(Phase::Following))
}

async fn unblock_one(attempt: &Attempt<'_>, name: String) -> Result<()> {
    let state = attempt.services.cluster.state();
    if state.indices.get(&name).and_then(|index| state.pushes.get(&index.uuid)).is_some_and(|found| found.is_back) {
        push::remove(attempt.services, &attempt.context, &name).await?;
    }
    if attempt.migration.indices.get(&name).is_some_and(was_blocked) {
        return Ok(());
    }
    let name = backing::name_there(&attempt.connection, &name).await?;
    // A user who was not allowed to add the block is not allowed to lift it either.
    match target::Target::describe(&attempt.connection, &name).await {
        Ok(there) if there.is_blocked() => {
            target::put_settings(&attempt.connection, &name, &Map::from_iter([(BLOCKS_WRITE.key.to_owned(), Value::Null)])).await
        }
        Ok(_) | Err(Error::IndexNotFound { .. }) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Opens the indices for writes, with their write aliases and their policies.
#[tandem_common::boxed]
pub(super) async fn promote(attempt: &Attempt<'_>) -> Result<Step> {
    let (services, context, migration) = (attempt.services, &attempt.context, &attempt.migration);
    let mut following = attempt.names();
    following.retain(|name| inventory::is_followed(&services.cluster.state(), attempt.connection.alias(), name));
    for_each(following, |name| async move { api::open(services, context, &name).await }).await?;
    let state = services.cluster.state();
    let (mut actions, mut blocked, mut commands) = (Vec::new(), Vec::new(), Vec::new());
    for (id, definition) in &migration.policies {
        let (id, definition, user) = (id.clone(), definition.clone(), migration.user.clone());
        commands.push(LifecycleCommand::PutPolicy { id, definition, user, expected: Expected::Anything });
    }
    for (name, noted) in &migration.indices {
        let Some(index) = state.indices.get(name) else { continue };
        for (alias, metadata) in &index.aliases {
            let is_taken = state.alias(alias).iter().any(|other| other.aliases[alias].is_write_index == Some(true));
            if noted.write_aliases.contains(alias) && metadata.is_write_index == Some(false) && !is_taken {
                let mut body = metadata.to_json();
                body["is_write_index"] = json!(true);
                actions.push(AliasAction::Add { indices: vec![name.clone()], aliases: vec![alias.clone()], body });
            }
        }
        blocked.extend(was_blocked(noted).then(|| name.clone()));
        if let Some(policy) = noted.policy.clone().filter(|policy| migration.policies.contains_key(policy)) {
            commands.push(LifecycleCommand::Attach {
                indices: vec![index.uuid.clone()],
                policy,
                user: migration.user.clone(),
                is_inherited: false,
            });
        }
    }
    if !actions.is_empty() {
        aliases::update(services, context, &actions).await?;
    }
    if !blocked.is_empty() {
        block::add(services, context, IndexNames { names: blocked, ..IndexNames::default() }, "write").await?;
    }
    for command in commands {
        services.cluster.submit(context, Command::Lifecycle(Box::new(command))).await?;
    }
    Ok(Step::Next(if migration.pushes { Phase::StartingPush } else { Phase::Moved }))
}

/// Replaces the blocks of the old indices with the settings of the push, and lets it run.
///
/// A block refuses a delete at once, and the fence only after its timeout. So it stays until a write shows that the clients have turned.
#[tandem_common::boxed]
pub(super) async fn start_push(attempt: &Attempt<'_>) -> Result<Step> {
    let (services, context, state) = (attempt.services, &attempt.context, attempt.services.cluster.state());
    let mut waiting = attempt.names();
    waiting.retain(|name| {
        state.indices.get(name).and_then(|index| state.pushes.get(&index.uuid)).is_some_and(|found| push::has_not_begun(found))
    });
    let is_late = attempt.elapsed() >= BLOCK_LIMIT;
    let have_begun = for_each(waiting, |name| async move {
        let is_due = is_late || push::status(services, context, &name).await?.1.iter().any(|shard| shard.pending > 0);
        if is_due {
            push::begin(services, context, &name).await?;
        }
        Ok(is_due)
    });
    Ok(if have_begun.await?.contains(&false) { Step::Stay(None) } else { Step::Next(Phase::Moved) })
}
