//! Finds the aliases of a migration that lead to an index outside it.
//!
//! Such an index neither goes back nor is blocked by a rollback, so both clusters would take the
//! writes to its alias.

use super::phases::Work;
use super::survey::{Survey, counterpart};
use super::way_back::selected;
use crate::encode;
use std::collections::BTreeSet;
use tandem_common::{ErrorClass, Result};
use tandem_state::ClusterState;
use tandem_state::migration::Migration;

/// An alias, an index outside the migration that has it, and its `is_write_index` there.
type Holder = (String, String, Option<bool>);

/// Notes the aliases of the old indices. One may be removed long before another index gets it.
/// Pure.
pub(super) fn note(migration: &mut Migration, old: &Survey) {
    let counterparts = migration
        .indices
        .keys()
        .filter_map(|name| counterpart(old, migration, name));
    let aliases: Vec<String> = counterparts
        .flat_map(|there| there.aliases.keys().cloned())
        .collect();
    migration.ledger.aliases.extend(aliases);
}

/// Returns the indices outside that take the writes to an alias of the migration, or that are all
/// that is left of it. Pure.
fn holders(state: &ClusterState, migration: &Migration) -> Vec<Holder> {
    let inside = selected(state, migration);
    let names: BTreeSet<&String> = inside.iter().map(|index| &index.name).collect();
    let kept: BTreeSet<&String> = inside
        .iter()
        .flat_map(|index| index.aliases.keys())
        .collect();
    let mut holders = Vec::new();
    for index in state.indices.values().filter(|index| {
        !names.contains(&index.name) && !index.is_branch() && !state.is_retired(index)
    }) {
        for (alias, found) in &index.aliases {
            let has_strayed = if kept.contains(alias) {
                found.is_write_index == Some(true)
            } else {
                migration.ledger.aliases.contains(alias) || migration.indices.contains_key(alias)
            };
            if has_strayed {
                holders.push((alias.clone(), index.name.clone(), found.is_write_index));
            }
        }
    }
    holders
}

/// Returns an obstacle for each index outside that has taken the name of an alias since the
/// cut-over. Pure.
fn taken_outside(state: &ClusterState, migration: &Migration) -> Vec<String> {
    let since_millis = migration
        .ledger
        .cutover_millis
        .unwrap_or(migration.started_millis);
    let named = migration
        .ledger
        .aliases
        .iter()
        .filter_map(|alias| state.indices.get(alias));
    let outside = named
        .filter(|index| index.creation_date >= since_millis && !migration.selects(&index.name));
    let advice = "reindex or clone it to a selected name, delete it, and give that index the alias";
    outside
        .map(|index| {
            format!(
                "the alias [{}] has become an index that is not part of the migration; {advice}",
                index.name
            )
        })
        .collect()
}

/// Returns an obstacle for each of the [`holders`], unless it is the same in the old cluster, as
/// for an index of an earlier wave.
#[tandem_common::boxed]
pub(super) async fn find(work: &Work<'_>) -> Result<Vec<String>> {
    let holders = holders(&work.services.cluster.state(), work.migration);
    let mut obstacles = Vec::new();
    for (alias, index, is_write_index) in holders {
        let answer = work
            .connection
            .fetch(&format!("/_alias/{}", encode(&alias)))
            .await;
        let answer = answer.or_else(|error| {
            if error.class() == ErrorClass::NotFound {
                Ok(serde_json::Value::Null)
            } else {
                Err(error)
            }
        })?;
        if answer[&index]["aliases"]
            .get(&alias)
            .is_none_or(|there| there["is_write_index"].as_bool() != is_write_index)
        {
            obstacles.push(format!(
                "the alias [{alias}] cannot go back: it leads to [{index}], which is not part of the migration; reindex or clone that to a \
                 selected name, and move the alias there"
            ));
        }
    }
    obstacles.extend(taken_outside(
        &work.services.cluster.state(),
        work.migration,
    ));
    Ok(obstacles)
}
