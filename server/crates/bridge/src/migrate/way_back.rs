//! Keeps the old cluster as this one is, so that a rollback has only to open it.
//!
//! The old cluster has no undo, so it keeps the documents of an index that is deleted here. That
//! loses its aliases, and is closed.

use super::blocks;
use super::cutover::for_each;
use super::deleted::{forget_changes, forget_gone, note_versions};
use super::fence::{self, write_block};
use super::inventory::is_followed;
use super::phases::{Attempt, Work, is_refusal};
use super::restored_there::{shut_out, was_restored};
use super::survey::{self, OldIndex, Survey, Update, counterpart};
use super::{
    closed, counterparts, creating, definition_sync, index_settings, only_blocked, peculiar,
    set_aside, strayed_aliases, waves,
};
use crate::push::{self, target::FENCE};
use crate::{Connection, Method};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_action::workflow::retry_on_conflict;
use tandem_common::settings::catalogue::BLOCKS_READ_ONLY;
use tandem_common::{Error, IndexUuid, Result};
use tandem_state::migration::{Migration, Phase, selects_index};
use tandem_state::streams::split_backing_name;
use tandem_state::{AliasMetadata, ClusterState, IndexMetadata, IndexState};

/// The subject under which the ledger notes that the old cluster does not close indices.
pub(super) const CLOSING: &str = "closing the indices that were deleted here";

/// How far the old cluster is from being as this one.
pub(super) struct Mirrored {
    /// Why indices cannot go back.
    pub(super) obstacles: Vec<String>,
    /// Whether the aliases are as here. They wait until the indices that get them have their
    /// documents.
    pub(super) has_aliases: bool,
}

/// Returns the indices of a migration that still exist here. Pure.
pub(super) fn present(state: &ClusterState, migration: &Migration) -> Vec<Arc<IndexMetadata>> {
    migration
        .indices
        .keys()
        .filter_map(|name| state.indices.get(name))
        .filter(|index| migration.has(index))
        .cloned()
        .collect()
}

/// Returns those, and the selected indices that have come about here since the start. Pure.
pub(super) fn selected(state: &ClusterState, migration: &Migration) -> Vec<Arc<IndexMetadata>> {
    let is_new = |index: &IndexMetadata| {
        // Without a ledger there is only the date, which a restored index takes from its snapshot.
        migration
            .ledger
            .own
            .as_ref()
            .map_or(index.creation_date >= migration.started_millis, |own| {
                !own.contains(&index.uuid)
            })
            && is_led_here(state, index)
            && migration.selects(&index.name)
    };
    state
        .indices
        .values()
        .filter(|index| migration.has(index) || is_new(index))
        .cloned()
        .collect()
}

/// Whether an index is neither a follower, nor a branch, nor retired. Pure.
pub(super) fn is_led_here(state: &ClusterState, index: &IndexMetadata) -> bool {
    !index.is_branch()
        && !index.is_staged()
        && !state.replications.contains_key(&index.name)
        && !state.is_retired(index)
}

/// Returns the indices that the patterns select, but for the copies from the connection `alias`.
/// Pure.
pub(super) fn own_indices(
    state: &ClusterState,
    alias: &str,
    patterns: &[String],
) -> BTreeSet<IndexUuid> {
    let is_own = |index: &&Arc<IndexMetadata>| {
        selects_index(patterns, &index.name) && !is_followed(state, alias, &index.name)
    };
    state
        .indices
        .values()
        .filter(is_own)
        .map(|index| index.uuid.clone())
        .collect()
}

/// Keeps the old cluster fenced and, if it is pushed to, current.
#[tandem_common::boxed]
pub(super) async fn keep_open(work: &mut Work<'_>) -> Result<Attempt> {
    if fence::is_lifted(work).await? {
        return give_way(work).await;
    }
    let mut old = survey::take(work).await?;
    note_cluster(work, &old).await?;
    if work.migration.failure.is_some() {
        fence_again(work, &old).await?;
    }
    if !work.migration.pushes {
        shut_out(work, &old).await?;
    }
    let mirrored = if work.migration.pushes {
        Some(mirror(work, &mut old).await)
    } else {
        None
    };
    let mut problems = fence::raise(work, &old).await?;
    let mut is_settled = true;
    match mirrored {
        Some(Ok(Mirrored {
            obstacles,
            has_aliases,
        })) => {
            problems.extend(obstacles);
            is_settled = has_aliases;
        }
        Some(Err(error)) => problems.push(error.to_string()),
        None => {}
    }
    Ok(if is_settled && problems.is_empty() {
        Attempt::Settled
    } else {
        Attempt::Waiting(problems.join("; "))
    })
}

/// Notes which cluster is the old one, if the start has not. It is known by its indices.
#[tandem_common::boxed]
async fn note_cluster(work: &mut Work<'_>, old: &Survey) -> Result<()> {
    let ledger = &mut work.migration.ledger;
    if ledger.old_cluster.is_none()
        && old
            .iter()
            .any(|(name, there)| ledger.old_uuids.get(name) == Some(&there.target.uuid))
    {
        let uuid = work.connection.cluster_uuid().await?;
        work.connection.verify().await?;
        ledger.old_cluster = uuid;
    }
    Ok(())
}

/// Sends the old cluster all that has changed here, but for the documents. `old` is read again if
/// indices are created.
#[tandem_common::boxed]
pub(super) async fn mirror(work: &mut Work<'_>, old: &mut Survey) -> Result<Mirrored> {
    shut_out(work, old).await?;
    definition_sync::send(work).await?;
    let indices = selected(&work.services.cluster.state(), work.migration);
    creating::settle(work, old);
    strayed_aliases::note(work.migration, old);
    let taken = set_aside::free_names(work, old).await?;
    let mut obstacles = Vec::from_iter(taken.values().cloned());
    let mut has_changed = false;
    let mut failure = None;
    let announced = creating::announce(work, old, &indices);
    for index in indices {
        let is_taken = taken.contains_key(
            split_backing_name(&index.name).map_or(index.name.as_str(), |(stream, _)| stream),
        );
        if is_taken || announced.contains(&index.name) || closed::waits(work, &index) {
            continue;
        }
        match counterparts::keep_pushed(work, old, &index).await {
            Ok(has_put) => has_changed |= has_put,
            Err(error) if is_refusal(&error) => {
                obstacles.push(format!("[{}] cannot go back: {error}", index.name))
            }
            Err(error) => {
                failure = Some(error);
                break;
            }
        }
    }
    if has_changed {
        *old = survey::take(work).await?;
    }
    failure.map_or(Ok(()), Err)?;
    index_settings::send(work, old).await?;
    let strayed = strayed_aliases::find(work).await?;
    let has_aliases = announced.is_empty()
        && taken.is_empty()
        && strayed.is_empty()
        && send_aliases(work, old).await?;
    obstacles.extend(strayed);
    Ok(Mirrored {
        obstacles,
        has_aliases,
    })
}

/// Moves the aliases in one request, and then closes the indices that were deleted here. Returns
/// `false` if that has to wait.
#[tandem_common::boxed]
pub(super) async fn send_aliases(work: &mut Work<'_>, old: &Survey) -> Result<bool> {
    let state = work.services.cluster.state();
    let mut actions = Vec::<Value>::new();
    let (waiting, indices): (Vec<_>, Vec<_>) = selected(&state, work.migration)
        .into_iter()
        .partition(|index| closed::waits(work, index) && !work.migration.has(index));
    // A new index that is closed has no counterpart yet. An alias that only it has stays where it
    // is, or a write could create an index.
    let mut held: BTreeSet<String> = waiting
        .iter()
        .flat_map(|index| index.aliases.keys().cloned())
        .collect();
    held.retain(|alias| {
        indices
            .iter()
            .all(|index| !index.aliases.contains_key(alias))
    });
    for index in indices {
        let there = if work.migration.has(&index) {
            counterpart(old, work.migration, &index.name)
        } else {
            None
        };
        let gains = index
            .aliases
            .keys()
            .any(|alias| there.is_none_or(|there| !there.aliases.contains_key(alias)));
        if gains && (there.is_none() || is_being_filled(work, &index).await?) {
            return Ok(false);
        }
        let Some(there) = there else { continue };
        let own = alias_actions(&state, &index.aliases, there);
        if own
            .iter()
            .any(|action| action["add"].get("filter").is_some())
        {
            send_fields(work, &index).await?;
        }
        actions.extend(own);
    }
    let is_present = |name: &String| {
        state
            .indices
            .get(name)
            .is_some_and(|index| work.migration.has(index))
    };
    let mut deleted: Vec<String> = work
        .migration
        .indices
        .keys()
        .filter(|name| !is_present(name))
        .cloned()
        .collect();
    for there in deleted
        .iter()
        .filter_map(|name| counterpart(old, work.migration, name))
    {
        actions.extend(alias_actions(&state, &BTreeMap::new(), there));
    }
    actions.retain(|action| {
        action["remove"]["alias"]
            .as_str()
            .is_none_or(|alias| !held.contains(alias))
    });
    deleted.retain(|name| {
        old.get(name)
            .is_none_or(|there| there.aliases.keys().all(|alias| !held.contains(alias)))
    });
    if !actions.is_empty() {
        let body = Value::from_iter([("actions", Value::Array(actions))]);
        require_acknowledged(&work.connection, "/_aliases", Some(&body)).await?;
    }
    close(work, old, &deleted).await?;
    Ok(true)
}

/// Sends the fields that no document has taken along, because the filter of an alias is parsed
/// against them. If they are refused, the alias may do without.
#[tandem_common::boxed]
async fn send_fields(work: &Work<'_>, index: &IndexMetadata) -> Result<()> {
    let Some(found) = work
        .services
        .cluster
        .state()
        .pushes
        .get(&index.uuid)
        .cloned()
    else {
        return Ok(());
    };
    let sent = push::mapping::send_new_fields(&work.connection, &found, &index.mapping).await;
    sent.or_else(|error| {
        if is_refusal(&error) {
            Ok(())
        } else {
            Err(error)
        }
    })
}

/// Whether the push of an index is still sending the documents that it began with.
#[tandem_common::boxed]
async fn is_being_filled(work: &Work<'_>, index: &IndexMetadata) -> Result<bool> {
    if index.state != IndexState::Open
        || !work
            .services
            .cluster
            .state()
            .pushes
            .contains_key(&index.uuid)
    {
        return Ok(false);
    }
    let (_, shards) = push::status(work.services, &work.context, &index.name).await?;
    Ok(shards
        .iter()
        .any(|shard| shard.position.snapshot.is_some() && shard.pending > 0))
}

/// Returns one action of `POST /_aliases`. Pure.
pub(super) fn alias_action(verb: &str, there: &OldIndex, alias: &str, mut body: Value) -> Value {
    (body["index"], body["alias"]) = (Value::from(there.name.as_str()), Value::from(alias));
    Value::from_iter([(verb, body)])
}

/// Returns the actions that give an old index these aliases. It keeps one that no copy could have,
/// because an index has its name. Pure.
fn alias_actions(
    state: &ClusterState,
    wanted: &BTreeMap<String, AliasMetadata>,
    there: &OldIndex,
) -> Vec<Value> {
    let removed = there
        .aliases
        .keys()
        .filter(|alias| !wanted.contains_key(*alias) && !state.indices.contains_key(*alias));
    let added = wanted.iter().filter(|(alias, ours)| {
        there.aliases.get(*alias).map(AliasMetadata::to_json) != Some(ours.to_json())
    });
    removed
        .map(|alias| alias_action("remove", there, alias, Value::Null))
        .chain(added.map(|(alias, ours)| alias_action("add", there, alias, ours.to_json())))
        .collect()
}

#[tandem_common::boxed]
pub(super) async fn require_acknowledged(
    connection: &Connection,
    path: &str,
    body: Option<&Value>,
) -> Result<()> {
    if connection.json(Method::POST, path, body).await?["acknowledged"] == true {
        return Ok(());
    }
    Err(Error::Timeout {
        reason: format!(
            "not every node of [{}] has taken [POST {path}]",
            connection.alias()
        ),
    })
}

/// Replaces the fence of the `deleted` indices with a block, and closes them. Those that the old
/// cluster lacks too are forgotten.
#[tandem_common::boxed]
async fn close(work: &mut Work<'_>, old: &Survey, deleted: &[String]) -> Result<()> {
    let migration = &mut *work.migration;
    let mut updates = Vec::new();
    let mut open = BTreeSet::new();
    let mut closed = Vec::new();
    let mut blocked_now: Vec<(String, String)> = Vec::new();
    forget_gone(&mut migration.ledger, old);
    for name in deleted {
        forget_changes(&mut migration.ledger, name);
        let Some(there) = counterpart(old, migration, name) else {
            migration.indices.remove(name);
            migration.ledger.old_uuids.remove(name);
            migration.ledger.closed.remove(name);
            continue;
        };
        closed.push((name.clone(), there.target.uuid.clone()));
        if migration.ledger.closed.contains_key(name) || there.is_closed() {
            continue;
        }
        updates.push(blocked(migration, name, there));
        // A closed backing index would fail the searches of its data stream.
        if there.target.stream.is_none() {
            open.insert(there.name.clone());
        }
        blocked_now.push((name.clone(), there.name.clone()));
    }
    survey::put_settings(&work.connection, updates).await?;
    closed::close_there(work, &open, CLOSING).await?;
    let may_be_open = work.migration.ledger.refused.contains_key(CLOSING);
    blocked_now.retain(|(_, there)| may_be_open || !open.contains(there));
    only_blocked::note(work, blocked_now).await?;
    work.migration.ledger.closed.extend(closed);
    Ok(())
}

/// Returns the update that gives an old index its former settings, and a write block. Pure.
pub(super) fn blocked(migration: &Migration, name: &str, there: &OldIndex) -> Update {
    let mut settings = migration
        .indices
        .get(name)
        .map(|noted| noted.former_settings.clone())
        .unwrap_or_default();
    // It would refuse the closing and the deletion of the index.
    settings.shift_remove(BLOCKS_READ_ONLY.key);
    settings.extend(write_block());
    there.lacking(&settings)
}

/// After a rollback that was given up: fences the old indices that it has blocked, closed or
/// opened.
#[tandem_common::boxed]
pub(super) async fn fence_again(work: &Work<'_>, old: &Survey) -> Result<()> {
    let state = work.services.cluster.state();
    let mut updates = Vec::new();
    let mut blocked = Vec::<String>::new();
    for index in present(&state, work.migration) {
        let (Some(found), Some(there)) = (
            state.pushes.get(&index.uuid),
            counterpart(old, work.migration, &index.name),
        ) else {
            continue;
        };
        if peculiar::stays_blocked(work.migration, &index.name, found)
            || was_restored(&work.migration.ledger, there)
        {
            continue;
        }
        let is_open = found
            .settings
            .iter()
            .any(|(key, value)| value == FENCE && there.target.settings[key.as_str()] != FENCE);
        if there.target.is_blocked() || is_open {
            updates.push(there.lacking(&found.settings));
        }
        if there.target.is_blocked() || there.is_closed() {
            blocked.push(index.name.clone());
        }
    }
    survey::put_settings(&work.connection, updates).await?;
    closed::open_counterparts(work, old, &blocked).await?;
    // The block may have paused the push, or be about to.
    for name in &blocked {
        retry_on_conflict(&work.context, || {
            push::release(work.services, &work.context, name)
        })
        .await?;
    }
    Ok(())
}

/// Ends the pushes.
#[tandem_common::boxed]
pub(super) async fn remove_pushes(work: &Work<'_>) -> Result<()> {
    let names: Vec<String> = present(&work.services.cluster.state(), work.migration)
        .iter()
        .map(|index| index.name.clone())
        .collect();
    for_each(names, |name| async move {
        push::remove(work.services, &work.context, &name).await
    })
    .await?;
    Ok(())
}

/// Leaves the writes to the old cluster, whose record says that the fence is lifted. No index there
/// is known to have all documents.
#[tandem_common::boxed]
pub(super) async fn give_way(work: &mut Work<'_>) -> Result<Attempt> {
    waves::take_in_lifted(work).await?;
    let mut names = Vec::new();
    for index in selected(&work.services.cluster.state(), work.migration) {
        work.migration
            .indices
            .entry(index.name.clone())
            .or_default()
            .uuid = Some(index.uuid.clone());
        if !blocks::is_blocked(&index) {
            names.push(index.name.clone());
        }
    }
    if !names.is_empty() {
        blocks::put(work, &names).await?;
    }
    remove_pushes(work).await?;
    note_versions(work).await;
    work.migration.ledger.old_uuids.clear();
    let failure = "the fence was lifted in the old cluster, by [unfence] or by a rollback that this cluster's data does not know of; so the \
                   indices here are blocked, and the old cluster may lack the last writes that were made here";
    work.migration.failure = Some(failure.to_owned());
    Ok(Attempt::Done(Phase::RolledBack))
}
