//! The selected indices of the old cluster, read and changed with one request for many.

use super::phases::{Work, failed};
use crate::follower::lists;
use crate::push::target::{self, Target};
use crate::streams::{Renamed, Streams};
use crate::{Connection, backing, encode};
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::Result;
use tandem_common::settings::catalogue::VERIFIED_BEFORE_CLOSE;
use tandem_following::CcrServices;
use tandem_state::migration::{Migration, selects_index};
use tandem_state::streams::split_backing_name;
use tandem_state::{AliasMetadata, index_names};

/// The indices as one state of the old cluster has them, by their names here.
pub(super) type Survey = BTreeMap<String, OldIndex>;

/// The name of an index in the old cluster, and settings for it.
pub(super) type Update = (String, Map<String, Value>);

/// An index of the old cluster.
pub(super) struct OldIndex {
    /// Its name there.
    pub(super) name: String,
    /// It has no mappings, unless they have a type.
    pub(super) target: Target,
    pub(super) aliases: BTreeMap<String, AliasMetadata>,
}

impl OldIndex {
    /// Reads one index of the answer to `GET /{index}?flat_settings=true`. Pure.
    pub(super) fn parse(name: &str, index: &Value, has_types: bool) -> Self {
        let aliases = index["aliases"].as_object().into_iter().flatten();
        let aliases = aliases
            .map(|(alias, body)| (alias.clone(), AliasMetadata::from_json(body)))
            .collect();
        Self {
            name: name.to_owned(),
            target: Target::parse(index, has_types),
            aliases,
        }
    }

    /// Pure.
    pub(super) fn is_closed(&self) -> bool {
        self.target.settings[VERIFIED_BEFORE_CLOSE.key] == "true"
    }

    /// Returns the update that gives it those of these settings that it lacks. Pure.
    pub(super) fn lacking(&self, settings: &Map<String, Value>) -> Update {
        let differing = settings
            .iter()
            .filter(|(key, value)| self.target.settings[key.as_str()] != **value);
        (
            self.name.clone(),
            differing
                .map(|(key, value)| (key.clone(), value.clone()))
                .collect(),
        )
    }
}

/// Whether a pattern can match the name of an index. Others could mean something else to the old
/// cluster. Pure.
pub(super) fn is_name_pattern(pattern: &str) -> bool {
    index_names::validate(&pattern.replace('*', "a")).is_ok()
}

/// Returns an encoded expression that covers all that the patterns select. Pure.
fn expression(patterns: &[String]) -> String {
    let named = patterns.iter().filter(|pattern| is_name_pattern(pattern));
    let covered: BTreeSet<String> = named
        .flat_map(|pattern| [pattern.clone(), format!("*.ds-{pattern}-*")])
        .collect();
    <[String; 1]>::try_from(lists(&covered)).map_or_else(|_| "_all".to_owned(), |[list]| list)
}

/// Reads the indices that the migration selects.
#[tandem_common::boxed]
pub(super) async fn take(work: &Work<'_>) -> Result<Survey> {
    of(work.services, &work.connection, &work.migration.patterns).await
}

/// Reads the indices that the patterns select. Every look begins so, and ends here if another
/// cluster has answered.
#[tandem_common::boxed]
pub(super) async fn of(
    services: &CcrServices,
    connection: &Connection,
    patterns: &[String],
) -> Result<Survey> {
    let version = connection.version().await?;
    let parts = if version.has_types() {
        ""
    } else {
        "&filter_path=*.settings,*.aliases,*.data_stream"
    };
    let path = format!(
        "/{}?flat_settings=true&expand_wildcards=all&ignore_unavailable=true{parts}",
        expression(patterns)
    );
    let answer = connection.fetch(&path).await?;
    if let Some(reason) = connection.mismatch().await? {
        return Err(failed(reason));
    }
    let state = services.cluster.state();
    let may_be_renamed = |(there, index): (&String, &Value)| {
        let name = backing::name_here(&state, connection.alias(), version, there);
        let named = split_backing_name(&name).map(|(stream, _)| stream);
        named != index["data_stream"].as_str() || (named.is_none() && name.contains(".ds-"))
    };
    let asks_streams = answer.as_object().into_iter().flatten().any(may_be_renamed);
    let renamed = if asks_streams {
        Streams::fetch(connection).await?.renamed(version, patterns)
    } else {
        Renamed::default()
    };
    let read = |(there, index): (&String, &Value)| {
        let name = renamed
            .name_here(&state, connection.alias(), version, there)
            .filter(|name| selects_index(patterns, name))?;
        let found = OldIndex::parse(there, index, version.has_types());
        (!found.target.uuid.is_empty()).then_some((name, found))
    };
    Ok(answer
        .as_object()
        .into_iter()
        .flatten()
        .filter_map(read)
        .collect())
}

/// Returns the old side of one of the migration's indices, unless that is gone or another index has
/// taken its name. Pure.
pub(super) fn counterpart<'a>(
    old: &'a Survey,
    migration: &Migration,
    name: &str,
) -> Option<&'a OldIndex> {
    let is_same = |there: &&OldIndex| {
        migration
            .ledger
            .old_uuids
            .get(name)
            .is_none_or(|uuid| *uuid == there.target.uuid)
    };
    if !migration.indices.contains_key(name) {
        return None;
    }
    old.get(name).filter(is_same)
}

/// Returns the names of the old sides of all the migration's indices. Pure.
pub(super) fn names_there(old: &Survey, migration: &Migration) -> BTreeSet<String> {
    migration
        .indices
        .keys()
        .filter_map(|name| Some(counterpart(old, migration, name)?.name.clone()))
        .collect()
}

/// Changes settings, with one request for the indices that get the same.
#[tandem_common::boxed]
pub(super) async fn put_settings(connection: &Connection, updates: Vec<Update>) -> Result<()> {
    for (settings, names) in grouped(updates) {
        for list in lists(&names) {
            target::put_settings_of(connection, &list, &settings).await?;
        }
    }
    Ok(())
}

fn grouped(updates: Vec<Update>) -> Vec<(Map<String, Value>, BTreeSet<String>)> {
    let mut groups: Vec<(Map<String, Value>, BTreeSet<String>)> = Vec::new();
    for (name, settings) in updates
        .into_iter()
        .filter(|(_, settings)| !settings.is_empty())
    {
        match groups.iter_mut().find(|(other, _)| *other == settings) {
            Some((_, names)) => names.extend([name]),
            None => groups.push((settings, BTreeSet::from([name]))),
        }
    }
    groups
}

/// Whether the old cluster says, when it is asked for this name alone, that it no longer has the
/// index with this UUID.
#[tandem_common::boxed]
pub(super) async fn is_gone(connection: &Connection, name: &str, uuid: &str) -> Result<bool> {
    match connection
        .fetch(&format!("/{}?flat_settings=true", encode(name)))
        .await
    {
        Ok(answer) => {
            let indices = answer.as_object().into_iter().flat_map(Map::values);
            let uuids: Vec<&str> = indices
                .filter_map(|index| index["settings"]["index.uuid"].as_str())
                .collect();
            Ok(!uuids.is_empty() && !uuids.contains(&uuid))
        }
        Err(error) if error.is_missing_index() => Ok(true),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_expression_covers_the_names_and_their_streams() {
        assert_eq!(
            expression(&["a*", "-ab", "other:b"].map(str::to_owned)),
            "%2A.ds-a%2A-%2A,a%2A"
        );
        assert_eq!(
            expression(&Vec::from_iter(
                (0..1_000).map(|number| format!("logs-{number}"))
            )),
            "_all"
        );
    }
}
