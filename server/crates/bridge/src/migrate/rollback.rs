//! The steps after a cut-over: keeping the way back open, taking it, or closing it.

use super::cutover::{for_each, was_blocked};
use super::phases::{Attempt, Work, failed, is_lasting};
use super::{Plan, inventory};
use crate::push::{self, PushRequest, target};
use crate::{Method, backing, encode};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_action::admin::{block, put_settings};
use tandem_action::streams::data_streams;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::BLOCKS_WRITE;
use tandem_common::{Context, Error, IndexUuid, Result, Subject};
use tandem_following::CcrServices;
use tandem_following::changes::{Start, ask_primaries};
use tandem_following::drain::{Drain, finish_writes};
use tandem_state::command::{Command, DeleteIndex};
use tandem_state::migration::{MigratedIndex, Migration, Phase};
use tandem_state::resolve::IndexNames;
use tandem_state::{AliasMetadata, ClusterState, IndexMetadata};

/// The longest that writes are made to wait.
const HOLD_LIMIT: Duration = Duration::from_secs(5);
/// How long the pushes have to catch up meanwhile.
const DRAIN_SLICE: Duration = Duration::from_secs(3);
/// Writes are held only when no index is further behind than this many operations.
const PENDING_MAX: u64 = 5_000;
/// How long a 429 or 5xx of the old cluster is expected to pass.
const PASSING_LIMIT: Duration = Duration::from_secs(5);

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// Makes the writes of a primary wait until its index is blocked, or a few seconds have passed.
    HoldWrites(uuid: IndexUuid, number: u32) -> (), "Migration/Hold" => "Migration/Held" {
        let primary = services.primary_here(&uuid, number).await?;
        let busy = || Error::IllegalState { reason: format!("{} has writes that do not end", primary.shard_id()) };
        let held = clock::timeout(HOLD_LIMIT, primary.hold_writes()).await.ok_or_else(busy)?;
        let (cluster, waiting) = (services.cluster.clone(), Context::with_timeout(Subject::Node, context.action, HOLD_LIMIT));
        services.tasks.spawn("hold-writes", async move {
            cluster.wait_for(&waiting, |state| state.index_by_uuid(&uuid).is_none_or(|index| is_blocked(index)).then_some(())).await;
            drop(held);
        });
        Ok(())
    }
}

fn is_blocked(index: &IndexMetadata) -> bool {
    BLOCKS_WRITE.get(&index.settings)
}

/// Returns the indices of a migration that still exist here.
fn present(state: &ClusterState, migration: &Migration) -> Vec<String> {
    migration.indices.keys().filter(|name| state.indices.get(*name).is_some_and(|index| migration.has(index))).cloned().collect()
}

/// Pushes the selected indices that were created here after the cut-over.
#[tandem_common::boxed]
pub(super) async fn push_new_indices(work: &mut Work<'_>) -> Result<()> {
    let state = work.services.cluster.state();
    let mut first = Ok(());
    for (name, index) in &state.indices {
        let migration = &*work.migration;
        let is_new = index.creation_date >= migration.started_millis && !state.replications.contains_key(name) && !index.is_branch();
        if migration.pushes && is_new && !migration.has(index) && inventory::selects_index(&migration.patterns, name) {
            let pushed = push_new(work, index).await;
            first = first.and(pushed);
        }
    }
    first
}

async fn push_new(work: &mut Work<'_>, index: &IndexMetadata) -> Result<()> {
    let (services, name) = (work.services, &index.name);
    if !services.cluster.state().pushes.contains_key(&index.uuid) {
        let there = backing::name_there(&work.connection, name).await?;
        // An empty one may be from an attempt that was cut short.
        match work.connection.fetch(&format!("/{}/_count", encode(&there))).await {
            Err(Error::IndexNotFound { .. }) => create_backing_index(work, index).await?,
            Ok(counted) if counted["count"] == 0 => {}
            Ok(_) => {
                return Err(failed(format!("[{name}] is new here and cannot be pushed: the old cluster has another index of that name")));
            }
            Err(error) => return Err(error),
        }
        let (alias, keeps_versions) = (work.connection.alias().to_owned(), work.migration.keeps_versions);
        let target = backing::name_there(&work.connection, name).await?;
        let request = PushRequest { alias, target, start: Start::Snapshot, keeps_versions, fences: true };
        push::put(services, &work.context, name, &request).await?;
    }
    let former_settings = services.cluster.state().pushes.get(&index.uuid).map(|push| push.former_settings.clone()).unwrap_or_default();
    let noted = MigratedIndex { uuid: Some(index.uuid.clone()), former_settings, ..MigratedIndex::default() };
    work.migration.indices.insert(name.clone(), noted);
    Ok(())
}

/// Creates the counterpart of a backing index as it came about here: with its data stream, or by a rollover.
async fn create_backing_index(work: &Work<'_>, index: &IndexMetadata) -> Result<()> {
    let state = work.services.cluster.state();
    let Some((stream, _)) = state.data_stream_of(&index.name) else { return Ok(()) };
    let (connection, path) = (&work.connection, encode(stream));
    let version = connection.version().await?;
    let is_it = |next: &str| next == index.name || backing::undated(version, next).as_ref() == Some(&index.name);
    match connection.json(Method::POST, &format!("/{path}/_rollover?dry_run=true"), None).await {
        Ok(next) if next["new_index"].as_str().is_some_and(is_it) => {
            connection.json(Method::POST, &format!("/{path}/_rollover"), None).await.map(drop)
        }
        Ok(_) => Err(failed(format!("[{}] cannot be pushed: [{stream}] is at another generation in the old cluster", index.name))),
        Err(_) => connection.json(Method::PUT, &format!("/_data_stream/{path}"), None).await.map(drop),
    }
}

/// Returns what the pushes still wait for, if an index has more than `allowed` operations left.
async fn behind(work: &Work<'_>, names: &[String], allowed: u64) -> Result<Option<String>> {
    let (services, context) = (work.services, &work.context);
    let waits = for_each(names.to_vec(), |name| async move {
        let (push, shards) = push::status(services, context, &name).await?;
        let pending: u64 = shards.iter().map(|shard| shard.pending).sum();
        let why = shards.iter().find_map(|shard| shard.failure.as_ref()).map(|failure| format!(": {failure}")).unwrap_or_default();
        match &push.paused {
            Some(reason) if pending > 0 => Err(failed(format!("the push of [{name}] is paused: {reason}"))),
            _ => Ok((pending > allowed).then(|| format!("the old cluster lacks up to [{pending}] operations of [{name}]{why}"))),
        }
    });
    Ok(waits.await?.into_iter().flatten().next())
}

/// Blocks writes here once the old cluster has them all.
///
/// A client that is refused here turns to the old cluster, which cannot be blocked while it is pushed to. So writes first wait, and are
/// refused only when nothing is left that could overwrite what they then do there.
#[tandem_common::boxed]
pub(super) async fn drain(work: &mut Work<'_>) -> Result<Attempt> {
    push_new_indices(work).await?;
    let work = &*work;
    let (services, context, state) = (work.services, &work.context, &*work.services.cluster.state());
    let names = present(state, work.migration);
    let open: Vec<String> = names.iter().filter(|name| !is_blocked(&state.indices[*name])).cloned().collect();
    if !open.is_empty() {
        if let Some(detail) = behind(work, &names, PENDING_MAX).await? {
            return Ok(Attempt::Waiting(detail));
        }
        for_each(open.clone(), |name| async move { ask_primaries(services, context, &state.indices[&name], HoldWrites).await }).await?;
        let drained = Drain::of_held_writes(DRAIN_SLICE).run(|| behind(work, &names, 0), |seen| matches!(seen, Ok(Some(_))));
        if let Some(detail) = drained.await? {
            return Ok(Attempt::Waiting(detail));
        }
        block::add(services, context, IndexNames { names: open, ..IndexNames::default() }, "write").await?;
    }
    let blocked = &*services.cluster.state();
    let indices: Vec<_> = present(blocked, work.migration).iter().map(|name| &blocked.indices[name]).collect();
    finish_writes(services, context, blocked, &indices).await?;
    Ok(behind(work, &names, 0).await?.map_or(Attempt::Done(Phase::Restoring), Attempt::Waiting))
}

/// Lifts the blocks of a rollback that has failed.
#[tandem_common::boxed]
pub(super) async fn reopen(work: &Work<'_>) -> Result<Attempt> {
    let state = work.services.cluster.state();
    let mut names = present(&state, work.migration);
    names.retain(|name| is_blocked(&state.indices[name]) && !was_blocked(&work.migration.indices[name]));
    if !names.is_empty() {
        let indices = IndexNames { names, ..IndexNames::default() };
        put_settings::execute(work.services, &work.context, indices, json!({BLOCKS_WRITE.key: null}), false).await?;
    }
    Ok(Attempt::Done(Phase::Moved))
}

/// Moves the aliases, ends the pushes, and gives the old indices their settings back.
///
/// The aliases go first, or a write could reach an index that was rolled over here. But if the old cluster refuses to move them, it is
/// opened all the same: no cluster would take writes otherwise.
#[tandem_common::boxed]
pub(super) async fn restore(work: &Work<'_>, waited: Duration) -> Result<Attempt> {
    let (services, context, connection, indices) = (work.services, &work.context, &work.connection, &work.migration.indices);
    let moved = match move_aliases(work).await {
        Err(error) if !is_refusal(&error, waited) => return Err(error),
        moved => moved,
    };
    for_each(work.names(), |name| async move {
        let (noted, state) = (&indices[&name], services.cluster.state());
        push::remove(services, context, &name).await?;
        let restored = async {
            if let Some(ended) = noted.uuid.as_ref().and_then(|uuid| state.pushes.get(uuid)) {
                target::refuse_stalled(connection, ended).await?;
            }
            target::put_settings(connection, &backing::name_there(connection, &name).await?, &noted.former_settings).await
        };
        match restored.await {
            Err(Error::IndexNotFound { .. }) => Ok(()),
            restored => restored,
        }
    })
    .await?;
    moved.map(|()| Attempt::Done(Phase::RolledBack))
}

/// Whether the old cluster refuses a request that has been tried for `waited`. Pure.
fn is_refusal(error: &Error, waited: Duration) -> bool {
    let may_pass = matches!(error.status(), 429 | 500..) && waited < PASSING_LIMIT;
    is_lasting(error) || (error.is_status() && !may_pass)
}

/// Makes each alias that has got a new index here, as by a rollover, the same on the migration's indices there.
async fn move_aliases(work: &Work<'_>) -> Result<()> {
    let state = work.services.cluster.state();
    let mut indices = Vec::new();
    for name in work.migration.indices.keys() {
        let here = state.indices.get(name).filter(|index| work.migration.has(index));
        match work.connection.fetch(&format!("/{}/_alias", encode(name))).await {
            Ok(there) => indices.push((name, here, there[name]["aliases"].clone())),
            Err(Error::IndexNotFound { .. }) => {}
            Err(error) => return Err(error),
        }
    }
    let mut grown: BTreeSet<&String> = BTreeSet::new();
    for (_, here, there) in &indices {
        grown.extend(here.iter().flat_map(|index| index.aliases.keys()).filter(|alias| there.get(*alias).is_none()));
    }
    let mut actions: Vec<Value> = Vec::new();
    for (name, here, there) in &indices {
        for alias in &grown {
            let wanted = match here {
                Some(index) => index.aliases.get(*alias).map(AliasMetadata::to_json),
                None => there.get(*alias).and_then(after_rollover),
            };
            if let Some(mut body) = wanted {
                (body["index"], body["alias"]) = (json!(name), json!(alias));
                actions.push(json!({"add": body}));
            } else if there.get(*alias).is_some() {
                actions.push(json!({"remove": {"index": name, "alias": alias}}));
            }
        }
    }
    if actions.is_empty() {
        return Ok(());
    }
    let body = json!({"actions": actions});
    work.connection.json(Method::POST, "/_aliases", Some(&body)).await.map(drop)
}

/// Returns what a rollover leaves of an alias on the old index: one with a write flag has it turned off, and another is removed. An index
/// that was deleted here must not stay the write index there.
fn after_rollover(alias: &Value) -> Option<Value> {
    let mut alias = alias.clone();
    *alias.get_mut("is_write_index")? = false.into();
    Some(alias)
}

/// Ends the pushes, and leaves the old indices blocked. The old cluster may be gone already, so its failure is only noted.
#[tandem_common::boxed]
pub(super) async fn finish(work: &mut Work<'_>) -> Result<Attempt> {
    let (services, context, connection, indices) = (work.services, &work.context, &work.connection, &work.migration.indices);
    for_each(work.names(), |name| async move { push::remove(services, context, &name).await }).await?;
    let blocked = for_each(work.names(), |name| async move {
        let mut settings = indices[&name].former_settings.clone();
        settings.insert(BLOCKS_WRITE.key.to_owned(), "true".into());
        target::put_settings(connection, &backing::name_there(connection, &name).await?, &settings).await
    })
    .await;
    work.migration.failure = blocked.err().map(|error| format!("not every old index is blocked for writes: {error}"));
    Ok(Attempt::Done(Phase::Finished))
}

/// Deletes what a rollback has left of the indices that are about to be copied again.
pub(super) async fn delete_copies(services: &CcrServices, context: &Context, migration: &Migration, plan: &Plan) -> Result<()> {
    let state = services.cluster.state();
    let (mut uuids, mut streams) = (Vec::new(), BTreeSet::new());
    // The plan accepts a name that is taken only if its index is such a copy.
    for name in present(&state, migration).iter().filter(|name| plan.accepted_indices().any(|accepted| accepted == *name)) {
        match state.data_stream_of(name) {
            Some((stream, _)) => streams.extend([stream.clone()]),
            None => uuids.push(state.indices[name].uuid.clone()),
        }
    }
    if !streams.is_empty() {
        data_streams::delete(services, context, &Vec::from_iter(streams)).await?;
    }
    if !uuids.is_empty() {
        services.cluster.submit(context, Command::DeleteIndex(DeleteIndex { uuids })).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_that_may_pass_is_a_refusal_only_after_a_while_and_silence_never() {
        let at_once_and_later = |error: Error| [Duration::ZERO, PASSING_LIMIT].map(|waited| is_refusal(&error, waited));
        for (status, at_once) in [(403, true), (409, true), (429, false), (500, false), (503, false)] {
            assert_eq!(at_once_and_later(Error::named("status_exception", status, String::new())), [at_once, true], "{status}");
        }
        assert_eq!(at_once_and_later(Error::Timeout { reason: String::new() }), [false, false]);
    }
}
