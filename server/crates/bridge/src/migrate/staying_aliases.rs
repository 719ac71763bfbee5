//! Finds the aliases of a migration that lead to an index outside it, while the old cluster leads.
//!
//! A cut-over neither moves nor blocks such an index, so both clusters would take the writes to its
//! alias.

use super::phases::{Work, is_refusal};
use super::survey::{OldIndex, Survey};
use crate::follower::lists;
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::Result;
use tandem_state::IndexMetadata;
use tandem_state::migration::Migration;

const ADVICE: &str = "start again with patterns that select that index, or move the alias back";

/// Notes the aliases of the copies, and the names of those whose old indices are gone, which an
/// alias may take. Pure.
pub(super) fn note(migration: &mut Migration, copies: &[Arc<IndexMetadata>], old: &Survey) {
    for index in copies {
        migration
            .ledger
            .aliases
            .extend(index.aliases.keys().cloned());
        if !old.contains_key(&index.name) {
            migration.ledger.aliases.insert(index.name.clone());
        }
    }
}

/// Returns a problem for each index outside that takes the writes to an alias of the migration, or
/// that is all that is left of it.
#[tandem_common::boxed]
pub(super) async fn find(work: &mut Work<'_>, old: &Survey) -> Result<Vec<String>> {
    let mut kept = BTreeSet::<String>::new();
    let mut written = BTreeSet::<String>::new();
    for (alias, found) in work
        .migration
        .indices
        .keys()
        .filter_map(|name| old.get(name))
        .flat_map(|there| &there.aliases)
    {
        kept.insert(alias.clone());
        if found.is_write_index == Some(true) {
            written.insert(alias.clone());
        }
    }
    work.migration.ledger.aliases.extend(kept.iter().cloned());
    let left: BTreeSet<String> = work
        .migration
        .ledger
        .aliases
        .difference(&kept)
        .cloned()
        .collect();
    let mut problems = left_behind(work, old, &left).await?;
    problems.extend(written_outside(work, old, &(&kept - &written)).await?);
    Ok(problems)
}

/// Returns the open indices that these names lead to, and that the migration does not move. One
/// that it selects, and that `old` does not have yet, is left to the next look.
#[tandem_common::boxed]
async fn outside(work: &Work<'_>, old: &Survey, names: &BTreeSet<String>) -> Result<Vec<OldIndex>> {
    let migration = &*work.migration;
    let mut found = Vec::<OldIndex>::new();
    for list in lists(names) {
        let path = format!(
            "/{list}?flat_settings=true&ignore_unavailable=true&filter_path=*.settings,*.aliases,*.data_stream"
        );
        let answer = work.connection.fetch(&path).await?;
        found.extend(
            answer
                .as_object()
                .into_iter()
                .flatten()
                .map(|(name, index)| OldIndex::parse(name, index, false)),
        );
    }
    found.retain(
        |there| match old.iter().find(|(_, known)| known.name == there.name) {
            Some((name, _)) => !migration.indices.contains_key(name),
            None => !migration.selects(there.target.stream.as_ref().unwrap_or(&there.name)),
        },
    );
    found.retain(|there| !there.is_closed());
    Ok(found)
}

/// Looks for the names that have `left` the indices of the migration.
#[tandem_common::boxed]
async fn left_behind(
    work: &Work<'_>,
    old: &Survey,
    left: &BTreeSet<String>,
) -> Result<Vec<String>> {
    let skip = "a start that skips what is refused leaves it behind";
    let found = match outside(work, old, left).await {
        Err(error) if is_refusal(&error) => {
            return Ok(vec![format!(
                "an alias has left the migration, and the old cluster does not say where to: {error}; {skip}"
            )]);
        }
        found => found?,
    };
    let state = work.services.cluster.state();
    let mut problems = Vec::new();
    for there in &found {
        // An earlier wave has moved it.
        let moved = if there.target.is_blocked() {
            state.indices.get(&there.name)
        } else {
            None
        };
        let names = there
            .aliases
            .keys()
            .chain([&there.name])
            .chain(&there.target.stream);
        for name in names.filter(|name| {
            left.contains(*name) && moved.is_none_or(|index| !index.aliases.contains_key(*name))
        }) {
            problems.push(format!(
                "[{name}] now leads to [{}], which stays in the old cluster; {ADVICE}; {skip}",
                there.name
            ));
        }
    }
    Ok(problems)
}

/// Looks for the write indices of aliases that move. A user who may not see the indices outside is
/// told of none.
#[tandem_common::boxed]
async fn written_outside(
    work: &Work<'_>,
    old: &Survey,
    aliases: &BTreeSet<String>,
) -> Result<Vec<String>> {
    let mut found = outside(work, old, aliases).await.or_else(|error| {
        if is_refusal(&error) {
            Ok(Vec::new())
        } else {
            Err(error)
        }
    })?;
    // The cut-over names the skipped ones itself.
    found.retain(|there| {
        !there.target.is_blocked() && old.values().all(|known| known.name != there.name)
    });
    let mut problems = Vec::new();
    for there in &found {
        for (alias, _) in there
            .aliases
            .iter()
            .filter(|(alias, one)| aliases.contains(*alias) && one.is_write_index == Some(true))
        {
            problems.push(format!(
                "the writes to [{alias}] go to [{}], which stays in the old cluster; {ADVICE}",
                there.name
            ));
        }
    }
    Ok(problems)
}
