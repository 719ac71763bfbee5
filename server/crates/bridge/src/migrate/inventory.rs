//! Lists the indices of an old cluster, and judges each.

use super::plan::Item;
use super::{
    blocks, deferred_settings, deleted, only_blocked, peculiar, restored_there, unreadable,
};
use crate::streams::Streams;
use crate::translate::{self, Note, Verdict};
use crate::{Connection, backing, encode};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::{ErrorClass, Result, blocking};
use tandem_following::CcrServices;
use tandem_state::migration::selects_index;
use tandem_state::streams::split_backing_name;
use tandem_state::{ClusterState, index_names};

/// An index as `_cat/indices` shows it.
pub(super) struct Listed {
    /// Its name here.
    name: String,
    name_there: String,
    pub(super) uuid: String,
    pub(super) is_open: bool,
    /// Whether it lacks a primary shard.
    pub(super) is_red: bool,
    bytes: Option<u64>,
    /// Why it would not back the same data stream here.
    pub(super) misfit: Option<String>,
    /// The data stream that lists it.
    pub(super) stream: Option<String>,
    /// The index that it has replaced in that stream, if that still exists.
    replaced: Option<String>,
}

/// Returns the selected indices of the old cluster, by their names here. Those that were closed or
/// blocked in place of a deletion do not count.
pub(super) async fn list_with_closed(
    services: &CcrServices,
    connection: &Connection,
    patterns: &[String],
) -> Result<BTreeMap<String, Listed>> {
    let version = connection.version().await?;
    let wildcards = if version.has_hidden_indices() {
        "&expand_wildcards=all"
    } else {
        ""
    };
    let rows = connection
        .fetch(&format!(
            "/_cat/indices?format=json&bytes=b&h=index,uuid,status,health,pri.store.size{wildcards}"
        ))
        .await?;
    let streams = Streams::fetch(connection).await?;
    let state = services.cluster.state();
    let renamed = streams.renamed(version, patterns);
    let names = rows
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|row| row["index"].as_str());
    let named = names.map(|there| {
        (
            backing::name_here(&state, connection.alias(), version, there),
            there.to_owned(),
        )
    });
    let replaced: BTreeMap<String, String> = named
        .filter(|(name, _)| renamed.name_there(name).is_some())
        .collect();
    let listed = |row: &Value| {
        let there = row["index"].as_str()?;
        let is_of_selected = streams
            .owner(there, patterns)
            .is_some_and(|stream| selects_index(patterns, stream));
        let name = renamed
            .name_here(&state, connection.alias(), version, there)
            .filter(|name| is_of_selected || selects_index(patterns, name))?;
        let bytes = row["pri.store.size"]
            .as_str()
            .and_then(|bytes| bytes.parse().ok());
        Some((
            name.clone(),
            Listed {
                misfit: streams.misfit(there, &name),
                stream: streams.owner(there, &[]).map(str::to_owned),
                replaced: replaced.get(&name).cloned(),
                name,
                name_there: there.to_owned(),
                uuid: row["uuid"].as_str().unwrap_or_default().to_owned(),
                is_open: row["status"] != "close",
                is_red: row["health"] == "red",
                bytes,
            },
        ))
    };
    let mut all: BTreeMap<String, Listed> = rows
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(listed)
        .collect();
    if let Some(migration) = state.migrations.get(connection.alias()) {
        let is_closed_for_deletion = |one: &&Listed| {
            !one.is_open && deleted::is_noted(&migration.ledger, &one.name, &one.uuid)
        };
        let closed: BTreeSet<String> = all
            .values()
            .filter(is_closed_for_deletion)
            .map(|one| one.name.clone())
            .collect();
        let untouched = deleted::untouched(connection, &migration.ledger, closed).await?;
        all.retain(|name, _| !untouched.contains(name));
        let with_mark = |one: &Listed| {
            Some((
                one.name_there.clone(),
                only_blocked::mark_of(&migration.ledger, &one.name)?.clone(),
            ))
        };
        let marked: BTreeMap<_, _> = all.values().filter_map(with_mark).collect();
        let deleted = only_blocked::unchanged(connection, marked).await?;
        all.retain(|_, one| !deleted.contains(&one.name_there));
    }
    Ok(all)
}

/// Whether the index of this name follows its namesake in the old cluster.
pub(super) fn is_followed(state: &ClusterState, alias: &str, name: &str) -> bool {
    state
        .replications
        .get(name)
        .is_some_and(|entry| entry.leader_alias == alias && entry.leader_name() == name)
}

/// As [`list_with_closed`], but a closed index stays behind until it is opened. It counts only if
/// it is followed or selected by its name.
#[tandem_common::boxed]
pub(super) async fn list(
    services: &CcrServices,
    connection: &Connection,
    patterns: &[String],
) -> Result<BTreeMap<String, Listed>> {
    let mut all = list_with_closed(services, connection, patterns).await?;
    let state = services.cluster.state();
    all.retain(|name, listed| {
        listed.is_open || is_followed(&state, connection.alias(), name) || patterns.contains(name)
    });
    Ok(all)
}

/// Whether the index of this name is what a rollback has left, and nobody has opened it for writes
/// since.
fn is_rolled_back(state: &ClusterState, alias: &str, name: &str) -> bool {
    state
        .migrations
        .get(alias)
        .zip(state.indices.get(name))
        .is_some_and(|(migration, index)| blocks::is_stale(state, migration, index))
}

/// Whether the index of this name is a copy of its namesake in the old cluster, which a migration
/// may replace.
pub(super) fn is_ours(state: &ClusterState, alias: &str, name: &str) -> bool {
    is_followed(state, alias, name) || is_rolled_back(state, alias, name)
}

/// Whether a name is that of an alias or a data stream of such copies alone. They give it up. Pure.
fn is_held_by_copies(state: &ClusterState, alias: &str, name: &str) -> bool {
    let mut holders: Vec<&String> = state
        .alias(name)
        .into_iter()
        .map(|index| &index.name)
        .collect();
    holders.extend(
        state
            .data_streams
            .get(name)
            .into_iter()
            .flat_map(|stream| &stream.indices),
    );
    !holders.is_empty() && holders.iter().all(|holder| is_ours(state, alias, holder))
}

/// Finds every reason why an index would not be the same here.
///
/// # Errors
/// The old cluster does not answer. What it refuses is a note.
pub(super) async fn judge(
    services: &CcrServices,
    connection: &Connection,
    accepts_filtered_source: bool,
    listed: &Listed,
) -> Result<Item> {
    let name = listed.name.as_str();
    let path = encode(&listed.name_there);
    let mut notes = Vec::new();
    if listed.name_there != name {
        let reason = "a backing index is named by its data stream and its generation alone";
        notes.push(Note::new(
            Verdict::Translated,
            format!("name [{}]", listed.name_there),
            reason,
        ));
    }
    if let Some(replaced) = &listed.replaced {
        notes.push(Note::new(
            Verdict::Translated,
            format!("index [{replaced}]"),
            "its data stream no longer lists it, so it stays behind",
        ));
    }
    let described = ask(
        connection,
        &format!("/{path}?flat_settings=true"),
        "reading its mappings",
        &mut notes,
    )
    .await?[&listed.name_there]
        .clone();
    let mut documents = None;
    if !listed.is_open {
        notes.push(unreadable::note("closed"));
    } else if listed.is_red {
        notes.push(unreadable::note("red"));
    } else {
        documents = ask(
            connection,
            &format!("/{path}/_count"),
            "searching it",
            &mut notes,
        )
        .await?["count"]
            .as_u64();
        ask(
            connection,
            &format!("/{path}/_stats/docs?level=shards"),
            "reading its statistics",
            &mut notes,
        )
        .await?;
        ask(
            connection,
            &format!("/_cluster/state/metadata/{path}?filter_path=cluster_uuid"),
            "reading the cluster state",
            &mut notes,
        )
        .await?;
        notes.extend(super::hidden::refusal(connection, &listed.name_there).await);
    }
    notes.extend(deferred_settings::notes(
        &services.cluster.state(),
        &described["settings"],
    ));
    notes.extend(peculiar::notes(&described["settings"]));
    notes.extend(restored_there::refuse_fence(&described["settings"]));
    let state = services.cluster.state();
    let is_ours = is_ours(&state, connection.alias(), name)
        || is_held_by_copies(&state, connection.alias(), name);
    let named = index_names::validate(name).and_then(|()| {
        if is_ours {
            Ok(())
        } else {
            index_names::refuse_taken(&state, name)
        }
    });
    notes.extend(
        named
            .err()
            .map(|error| Note::refused("its name in this cluster", &error)),
    );
    if let Some(reason) = &listed.misfit {
        notes.push(Note::new(Verdict::Refused, "name", reason.as_str()));
    } else if described["data_stream"]
        .as_str()
        .is_some_and(|stream| split_backing_name(name).is_none_or(|(named, _)| named != stream))
    {
        let reason =
            "a backing index must be called [.ds-<stream>-<generation>]; reindex the data stream";
        notes.push(Note::new(Verdict::Refused, "name", reason));
    }
    let version = connection.version().await?;
    let translated = blocking::run(move || {
        let mut translated = translate::index(
            version,
            &described["settings"],
            &described["mappings"],
            accepts_filtered_source,
        );
        translate::check_analysis(&mut translated);
        Ok(translated)
    });
    notes.extend(translated.await?.notes);
    Ok(Item {
        documents,
        size_in_bytes: listed.bytes,
        uuid: listed.uuid.clone(),
        ..Item::new(Item::INDEX, name, notes, Value::Null)
    })
}

/// Makes a request that following needs. A refusal, such as for a missing right, becomes a note.
async fn ask(
    connection: &Connection,
    target: &str,
    subject: &str,
    notes: &mut Vec<Note>,
) -> Result<Value> {
    match connection.fetch(target).await {
        Err(error)
            if matches!(
                error.class(),
                ErrorClass::Invalid
                    | ErrorClass::Unauthenticated
                    | ErrorClass::Forbidden
                    | ErrorClass::NotFound
            ) =>
        {
            notes.push(Note::refused(subject, &error));
            Ok(Value::Null)
        }
        answer => answer,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_indices_of_the_server_are_selected_only_by_name() {
        let patterns = ["*", "-logs-old*", ".mine"].map(str::to_owned);
        for (name, expected) in [
            ("orders", true),
            ("logs-old-1", false),
            (".kibana", false),
            (".mine", true),
            (".ds-logs-000001", true),
        ] {
            assert_eq!(selects_index(&patterns, name), expected, "{name}");
        }
    }
}
