//! The steps after a cut-over: keeping the way back open, taking it, or closing it.

use super::cutover::{for_each, was_blocked};
use super::driver::{Attempt, Step, failed};
use super::{Plan, inventory};
use crate::CcrServices;
use crate::bridge::changes::{Start, ask_primaries, primary};
use crate::bridge::push::{self, PushRequest, target};
use crate::bridge::{Method, backing, encode};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_action::admin::{block, put_settings};
use tandem_action::streams::data_streams;
use tandem_common::backoff::poll_until;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::BLOCKS_WRITE;
use tandem_common::{Context, Error, IndexUuid, Result, Subject};
use tandem_state::command::{Command, DeleteIndex};
use tandem_state::migration::{MigratedIndex, Migration, Phase};
use tandem_state::resolve::IndexNames;
use tandem_state::{ClusterState, IndexMetadata};

/// The longest that writes are made to wait.
const HOLD_LIMIT: Duration = Duration::from_secs(5);
/// How long the pushes have to catch up meanwhile.
const DRAIN_SLICE: Duration = Duration::from_secs(3);
const LOOK_INTERVAL: Duration = Duration::from_millis(20);
/// Writes are held only when no index is further behind than this many operations.
const PENDING_MAX: u64 = 5_000;

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// Makes the writes of a primary wait until its index is blocked, or a few seconds have passed.
    HoldWrites(uuid: IndexUuid, number: u32) -> (), "Migration/Hold" => "Migration/Held" {
        let primary = primary(services, &uuid, number).await?;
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
    let is_there =
        |name: &String, noted: &MigratedIndex| state.indices.get(name).is_some_and(|index| noted.uuid.as_ref() == Some(&index.uuid));
    migration.indices.iter().filter(|(name, noted)| is_there(name, noted)).map(|(name, _)| name.clone()).collect()
}

/// Pushes the selected indices that were created here after the cut-over.
#[tandem_common::boxed]
pub(super) async fn push_new_indices(attempt: &mut Attempt<'_>) -> Result<Step> {
    let state = attempt.services.cluster.state();
    let mut first = Ok(Step::Stay(None));
    for (name, index) in &state.indices {
        let migration = &attempt.migration;
        let is_new = index.creation_date >= migration.started_millis && !state.replications.contains_key(name);
        let is_known = migration.indices.get(name).is_some_and(|noted| noted.uuid.as_ref() == Some(&index.uuid));
        if migration.pushes && is_new && !is_known && inventory::selects_index(&migration.patterns, name) {
            let pushed = push_new(attempt, index).await;
            first = first.and_then(|step| pushed.map(|()| step));
        }
    }
    first
}

async fn push_new(attempt: &mut Attempt<'_>, index: &IndexMetadata) -> Result<()> {
    let (services, name) = (attempt.services, &index.name);
    if !services.cluster.state().pushes.contains_key(&index.uuid) {
        let there = backing::name_there(&attempt.connection, name).await?;
        // An empty one may be from an attempt that was cut short.
        match attempt.connection.json(Method::GET, &format!("/{}/_count", encode(&there)), None).await {
            Err(Error::IndexNotFound { .. }) => create_backing_index(attempt, index).await?,
            Ok(counted) if counted["count"] == 0 => {}
            Ok(_) => {
                return Err(failed(format!("[{name}] is new here and cannot be pushed: the old cluster has another index of that name")));
            }
            Err(error) => return Err(error),
        }
        let (alias, keeps_versions) = (attempt.connection.alias().to_owned(), attempt.migration.keeps_versions);
        let target = backing::name_there(&attempt.connection, name).await?;
        let request = PushRequest { alias, target, start: Start::Snapshot, keeps_versions, fences: true };
        push::put(services, &attempt.context, name, &request).await?;
    }
    let former_settings = services.cluster.state().pushes.get(&index.uuid).map(|push| push.former_settings.clone()).unwrap_or_default();
    attempt
        .migration
        .indices
        .insert(name.clone(), MigratedIndex { uuid: Some(index.uuid.clone()), former_settings, ..MigratedIndex::default() });
    Ok(())
}

/// Creates the counterpart of a backing index as it came about here: with its data stream, or by a rollover.
async fn create_backing_index(attempt: &Attempt<'_>, index: &IndexMetadata) -> Result<()> {
    let state = attempt.services.cluster.state();
    let Some((stream, _)) = state.data_stream_of(&index.name) else { return Ok(()) };
    let (connection, path) = (&attempt.connection, encode(stream));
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
async fn behind(attempt: &Attempt<'_>, names: &[String], allowed: u64) -> Result<Option<String>> {
    let (services, context) = (attempt.services, &attempt.context);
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
pub(super) async fn drain(attempt: &mut Attempt<'_>) -> Result<Step> {
    push_new_indices(attempt).await?;
    let attempt = &*attempt;
    let (services, context, state) = (attempt.services, &attempt.context, &*attempt.services.cluster.state());
    let names = present(state, &attempt.migration);
    let open: Vec<String> = names.iter().filter(|name| !is_blocked(&state.indices[*name])).cloned().collect();
    if !open.is_empty() {
        if let Some(detail) = behind(attempt, &names, PENDING_MAX).await? {
            return Ok(Step::Stay(Some(detail)));
        }
        for_each(open.clone(), |name| async move { ask_primaries(services, context, &state.indices[&name], HoldWrites).await }).await?;
        let drained = poll_until(LOOK_INTERVAL, DRAIN_SLICE, || behind(attempt, &names, 0), |seen| !matches!(seen, Ok(Some(_))));
        if let Some(detail) = drained.await? {
            return Ok(Step::Stay(Some(detail)));
        }
        block::add(services, context, IndexNames { names: open, ..IndexNames::default() }, "write").await?;
    }
    let blocked = &*services.cluster.state();
    for_each(present(blocked, &attempt.migration), |name| async move {
        block::drain(services, context, blocked, &blocked.indices[&name]).await
    })
    .await?;
    Ok(behind(attempt, &names, 0).await?.map_or(Step::Next(Phase::Restoring), |detail| Step::Stay(Some(detail))))
}

/// Lifts the blocks of a rollback that has failed.
#[tandem_common::boxed]
pub(super) async fn reopen(attempt: &Attempt<'_>) -> Result<Step> {
    let state = attempt.services.cluster.state();
    let mut names = present(&state, &attempt.migration);
    names.retain(|name| is_blocked(&state.indices[name]) && !was_blocked(&attempt.migration.indices[name]));
    if !names.is_empty() {
        let indices = IndexNames { names, ..IndexNames::default() };
        put_settings::execute(attempt.services, &attempt.context, indices, json!({BLOCKS_WRITE.key: null}), false).await?;
    }
    Ok(Step::Next(Phase::Moved))
}

/// Ends the pushes, and gives the old indices their settings back.
#[tandem_common::boxed]
pub(super) async fn restore(attempt: &Attempt<'_>) -> Result<Step> {
    let (services, context, connection, indices) = (attempt.services, &attempt.context, &attempt.connection, &attempt.migration.indices);
    for_each(attempt.names(), |name| async move {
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
    move_aliases(attempt).await?;
    Ok(Step::Next(Phase::RolledBack))
}

/// Makes each alias that has got a new index here, as by a rollover, the same on the migration's indices there.
async fn move_aliases(attempt: &Attempt<'_>) -> Result<()> {
    let state = attempt.services.cluster.state();
    let mut indices = Vec::new();
    for name in present(&state, &attempt.migration) {
        match attempt.connection.json(Method::GET, &format!("/{}/_alias", encode(&name)), None).await {
            Ok(there) => indices.push((&state.indices[&name], there[&name]["aliases"].clone())),
            Err(Error::IndexNotFound { .. }) => {}
            Err(error) => return Err(error),
        }
    }
    let grown: BTreeSet<&String> =
        indices.iter().flat_map(|(index, there)| index.aliases.keys().filter(|alias| there.get(*alias).is_none())).collect();
    let mut actions: Vec<Value> = Vec::new();
    for (index, there) in &indices {
        for alias in &grown {
            if let Some(mut body) = index.aliases.get(*alias).map(|metadata| metadata.to_json()) {
                (body["index"], body["alias"]) = (json!(index.name), json!(alias));
                actions.push(json!({"add": body}));
            } else if there.get(*alias).is_some() {
                actions.push(json!({"remove": {"index": index.name, "alias": alias}}));
            }
        }
    }
    if actions.is_empty() {
        return Ok(());
    }
    let body = json!({"actions": actions});
    attempt.connection.json(Method::POST, "/_aliases", Some(&body)).await.map(drop)
}

/// Ends the pushes, and leaves the old indices blocked. The old cluster may be gone already, so its failure is only noted.
#[tandem_common::boxed]
pub(super) async fn finish(attempt: &mut Attempt<'_>) -> Result<Step> {
    let (services, context, connection, indices) = (attempt.services, &attempt.context, &attempt.connection, &attempt.migration.indices);
    for_each(attempt.names(), |name| async move { push::remove(services, context, &name).await }).await?;
    let blocked = for_each(attempt.names(), |name| async move {
        let mut settings = indices[&name].former_settings.clone();
        settings.insert(BLOCKS_WRITE.key.to_owned(), "true".into());
        target::put_settings(connection, &backing::name_there(connection, &name).await?, &settings).await
    })
    .await;
    attempt.migration.failure = blocked.err().map(|error| format!("not every old index is blocked for writes: {error}"));
    Ok(Step::Next(Phase::Finished))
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
