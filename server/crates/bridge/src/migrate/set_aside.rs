//! Frees the name of an old index that was deleted here, when another index, an alias or a data
//! stream has taken it. An index that was restored in place counts as another.
//!
//! The old cluster cannot rename an index, and has no undo. So the index is cloned, and gives way
//! only when the clone has its documents.

use super::phases::{Work, is_refusal};
use super::survey::{self, OldIndex, Survey, counterpart};
use super::way_back::{CLOSING, alias_action, blocked, require_acknowledged, selected};
use super::{closed, deleted};
use crate::{Connection, Method, encode};
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::settings::catalogue::INDEX_HIDDEN;
use tandem_common::{Error, Result};
use tandem_state::ClusterState;
use tandem_state::migration::Migration;

/// The beginning of the name of a clone. The name and the UUID of the deleted index follow, and the
/// start of the migration.
const PREFIX: &str = ".tandem-deleted-";
/// The most characters of that name. With four bytes each, the whole stays within the 255 that an
/// index may have.
const NAME_CHARS_MAX: usize = 50;

/// Whether an old index is such a clone. Pure.
pub(super) fn is_clone(name: &str) -> bool {
    name.starts_with(PREFIX)
}

/// Notes the clones of this migration and its earlier waves. An attempt that was cut short may have
/// made one without a note.
#[tandem_common::boxed]
pub(super) async fn note_clones(work: &mut Work<'_>) {
    let found = clones(work).await.unwrap_or_default();
    let starts = work
        .migration
        .ledger
        .finished
        .iter()
        .map(|wave| wave.started_millis)
        .chain([work.migration.started_millis]);
    let suffixes: Vec<String> = starts.map(|started| format!("-{started}")).collect();
    let own = found.into_iter().filter(|name| {
        suffixes
            .iter()
            .any(|suffix| name.ends_with(suffix.as_str()))
    });
    work.migration
        .ledger
        .closed
        .extend(own.map(|name| (name, String::new())));
}

/// Returns the names of the clones, whichever migration has made them.
#[tandem_common::boxed]
pub(super) async fn clones(work: &Work<'_>) -> Result<Vec<String>> {
    let patterns = [format!("{PREFIX}*")];
    Ok(survey::of(work.services, &work.connection, &patterns)
        .await?
        .into_keys()
        .collect())
}

/// Whether an old index is the counterpart of one that was deleted here, or that has lost its
/// history. Pure.
fn is_deleted(state: &ClusterState, migration: &Migration, name: &str, there: &OldIndex) -> bool {
    let is_known = match migration.ledger.old_uuids.get(name) {
        Some(uuid) => *uuid == there.target.uuid,
        None => {
            deleted::is_noted(&migration.ledger, name, &there.target.uuid)
                && (there.is_closed() || there.target.is_blocked())
        }
    };
    let is_over = match state
        .pushes
        .values()
        .find(|push| push.target_uuid == there.target.uuid)
    {
        Some(push) => push.has_lost_history,
        None => !state
            .indices
            .get(name)
            .is_some_and(|index| migration.has(index)),
    };
    is_known && there.target.stream.is_none() && is_over
}

/// Removes the aliases of the old indices that have these names, there and in `old`.
#[tandem_common::boxed]
async fn remove_aliases(work: &Work<'_>, old: &mut Survey, names: &BTreeSet<String>) -> Result<()> {
    let mut actions = Vec::new();
    let mut holders = Vec::new();
    for name in work.migration.indices.keys() {
        let Some(there) = counterpart(old, work.migration, name) else {
            continue;
        };
        for alias in there.aliases.keys().filter(|alias| names.contains(*alias)) {
            actions.push(alias_action("remove", there, alias, Value::Null));
            holders.push(name);
        }
    }
    if !actions.is_empty() {
        let body = Value::from_iter([("actions", Value::Array(actions))]);
        require_acknowledged(&work.connection, "/_aliases", Some(&body)).await?;
    }
    for name in holders {
        if let Some(there) = old.get_mut(name) {
            there.aliases.retain(|alias, _| !names.contains(alias));
        }
    }
    Ok(())
}

/// Frees the names that are in use here again, and takes what had them out of `old`. Returns the
/// names that stay taken, each with why.
#[tandem_common::boxed]
pub(super) async fn free_names(
    work: &mut Work<'_>,
    old: &mut Survey,
) -> Result<BTreeMap<String, String>> {
    let state = work.services.cluster.state();
    let mut obstacles = BTreeMap::new();
    let mut in_use = BTreeSet::<String>::new();
    let mut aliases = BTreeSet::<String>::new();
    for index in selected(&state, work.migration) {
        in_use.insert(index.name.clone());
        in_use.extend(
            state
                .data_stream_of(&index.name)
                .map(|(stream, _)| stream.clone()),
        );
        aliases.extend(index.aliases.keys().cloned());
    }
    remove_aliases(work, old, &in_use).await?;
    in_use.extend(aliases);
    let streams: BTreeSet<String> = old
        .values()
        .filter_map(|there| there.target.stream.clone())
        .collect();
    for name in in_use {
        // The write index of a data stream cannot be cloned.
        if streams.contains(&name) && !state.data_streams.contains_key(&name) {
            let reason = format!(
                "[{name}] is no longer a data stream here; delete the data stream [{name}] in the old cluster with [DELETE \
                 /_data_stream/{name}], after a snapshot or a reindex there if you need its documents, or give the name up here"
            );
            obstacles.insert(name, reason);
            continue;
        }
        let Some(there) = old.get(&name) else {
            continue;
        };
        if !is_deleted(&state, work.migration, &name, there) {
            if !state.indices.contains_key(&name) {
                let reason = format!(
                    "[{name}] is an alias or a data stream here, and an index in the old cluster; delete it there"
                );
                obstacles.insert(name, reason);
            }
            continue;
        }
        match move_to_clone(work, &name, there).await {
            Ok(()) => _ = old.remove(&name),
            Err(error) if is_refusal(&error) => {
                let reason = format!(
                    "the former index [{name}] keeps its name in the old cluster; delete it there: {error}"
                );
                obstacles.insert(name, reason);
            }
            Err(error) => return Err(error),
        }
    }
    Ok(obstacles)
}

#[tandem_common::boxed]
async fn move_to_clone(work: &mut Work<'_>, name: &str, there: &OldIndex) -> Result<()> {
    let connection = work.connection.clone();
    let path = encode(&there.name);
    // The index may have taken writes since an earlier migration cloned it.
    let short = name.chars().take(NAME_CHARS_MAX).collect::<String>();
    let started = work.migration.started_millis;
    let clone = format!(
        "{PREFIX}{short}-{}-{started}",
        there.target.uuid.to_lowercase()
    );
    survey::put_settings(&connection, vec![blocked(work.migration, name, there)]).await?;
    if there.is_closed() {
        require_acknowledged(&connection, &format!("/{path}/_open"), None).await?;
    }
    make_clone(&connection, &path, &encode(&clone)).await?;
    work.migration
        .ledger
        .closed
        .insert(clone.clone(), String::new());
    connection
        .json(Method::DELETE, &format!("/{path}"), None)
        .await?;
    work.migration.indices.remove(name);
    work.migration.ledger.old_uuids.remove(name);
    work.migration.ledger.closed.remove(name);
    deleted::forget_changes(&mut work.migration.ledger, name);
    closed::close_there(work, &BTreeSet::from([clone]), CLOSING).await
}

/// Clones a blocked index, unless an earlier attempt has, and fails until the clone has as many
/// documents. The names are encoded.
#[tandem_common::boxed]
async fn make_clone(connection: &Connection, source: &str, clone: &str) -> Result<()> {
    let hidden = connection
        .version()
        .await?
        .has_hidden_indices()
        .then(|| (INDEX_HIDDEN.key.to_owned(), Value::Bool(true)));
    let body = Value::from_iter([("settings", Value::Object(Map::from_iter(hidden)))]);
    if let Err(error) = connection
        .json(
            Method::PUT,
            &format!("/{source}/_clone/{clone}"),
            Some(&body),
        )
        .await
        && (!is_refusal(&error)
            || connection
                .fetch(&format!("/{clone}/_settings"))
                .await
                .is_err())
    {
        return Err(error);
    }
    connection
        .json(Method::POST, &format!("/{source},{clone}/_refresh"), None)
        .await?;
    let count = count_of(connection, source).await?;
    if count.is_none() || count_of(connection, clone).await? != count {
        return Err(Error::Timeout {
            reason: format!(
                "the clone of [{source}] in [{}] is not complete",
                connection.alias()
            ),
        });
    }
    Ok(())
}

/// Returns `None` unless every shard has answered.
#[tandem_common::boxed]
async fn count_of(connection: &Connection, path: &str) -> Result<Option<u64>> {
    let counted = connection.fetch(&format!("/{path}/_count")).await?;
    if counted["_shards"]["successful"] != counted["_shards"]["total"] {
        return Ok(None);
    }
    Ok(counted["count"].as_u64())
}
