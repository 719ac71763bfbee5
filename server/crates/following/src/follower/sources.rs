//! Keeps a follower outside a group in its place, with its aliases, until what replaces it is
//! complete here.
//!
//! Such a follower hears only of its own leader index. So before it gives up an alias or is
//! deleted, it asks the leader which index has taken that over. The cluster manager then asks again
//! until the copy is complete.

use super::replacements::{lagging, source};
use super::shard_task::ACTION;
use super::{auto_pause, listing};
use crate::{CcrServices, names, roles};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, ErrorClass, IndexUuid, Result, log};
use tandem_proto::history as wire;
use tandem_state::command::{Command, NoteReplacements};
use tandem_state::groups::{Replacement, Replacements};
use tandem_state::{ClusterState, IndexMetadata, ReplicationEntry};

/// How often the replacements are planned again while there are any.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Starts the loop that lets the sources go.
pub(super) fn start(services: &CcrServices) {
    let owned = services.clone();
    services.tasks.spawn("replace-sources", async move {
        let mut states = owned.cluster.watch();
        let is_source = |entry: &ReplicationEntry| !entry.replaced_by.is_empty();
        while states.wait_for(|state| state.replications.values().any(|entry| is_source(entry))).await.is_ok() {
            let state = owned.cluster.state();
            for (index, entry) in state.replications.iter() {
                if is_source(entry)
                    && owned.cluster.is_manager()
                    && let Err(error) = review(&owned, index, entry).await
                {
                    log::debug!(index, %error, "cannot tell whether what replaces an index is complete");
                }
            }
            clock::sleep(POLL_INTERVAL).await;
        }
    });
}

/// A source that is paused for another reason than its deletion stays as it is.
#[tandem_common::boxed]
async fn review(services: &CcrServices, index: &str, entry: &ReplicationEntry) -> Result<()> {
    if entry.is_running() {
        keep_aliases(services, index, entry).await?;
    } else if auto_pause::has_lost_leader(entry)
        && let Some(abandon) = auto_pause::take_deletion(services, index, entry).await?
    {
        services
            .cluster
            .submit(&Context::background(ACTION), abandon)
            .await?;
    }
    Ok(())
}

/// Lets a follower keep the aliases that its leader index has lost to an index which is not
/// complete here.
///
/// # Errors
/// The leader does not answer, or the command is not committed.
#[tandem_common::boxed]
pub(super) async fn keep_aliases(
    services: &CcrServices,
    index: &str,
    entry: &ReplicationEntry,
) -> Result<()> {
    let Some(there) = list(services, entry).await? else {
        return Ok(());
    };
    plan(services, index, entry, &there).await
}

/// Before the follower of `gaining` gains aliases, lets the followers that lose them keep them.
/// Afterwards they would look like its siblings.
///
/// # Errors
/// As [`keep_aliases`].
#[tandem_common::boxed]
pub(super) async fn before_gain(
    services: &CcrServices,
    state: &ClusterState,
    gaining: &ReplicationEntry,
    gained: &[&String],
) -> Result<()> {
    // A listing shows only what its role may see.
    let mut by_role: BTreeMap<String, Vec<(&IndexMetadata, &ReplicationEntry)>> = BTreeMap::new();
    for (name, entry) in state.replications.iter() {
        if entry.is_running()
            && !entry.is_in_group()
            && entry.leader_alias == gaining.leader_alias
            && let Some(holder) = state.indices.get(name)
            && gained
                .iter()
                .any(|alias| holder.aliases.contains_key(*alias))
            && !state.holds_back(holder)
        {
            by_role
                .entry(roles::leader_role(entry.roles.as_ref()))
                .or_default()
                .push((&**holder, &**entry));
        }
    }

    for holders in by_role.values() {
        let Some(there) = list(services, holders[0].1).await? else {
            continue;
        };
        for &(holder, entry) in holders {
            let own = there
                .indices
                .iter()
                .find(|listed| listed.uuid == entry.leader_uuid.as_str());
            // Most holders keep the alias, as in a rollover, and need no plan.
            if own.is_none_or(|own| {
                gained.iter().any(|alias| {
                    holder.aliases.contains_key(*alias) && !own.aliases.contains(*alias)
                })
            }) {
                plan(services, &holder.name, entry, &there).await?;
            }
        }
    }
    Ok(())
}

/// Lists the indices of a follower's leader. Returns `None` if the follower can have no
/// replacements.
async fn list(
    services: &CcrServices,
    entry: &ReplicationEntry,
) -> Result<Option<wire::WatchIndicesResponse>> {
    match listing::of_leader(services, entry).await {
        // A role that may not list indices can have no rule either.
        Err(error) if error.class() == ErrorClass::Forbidden => Ok(None),
        there => there.map(Some),
    }
}

/// Records what replaces a follower according to a listing, if that is of its own leader cluster.
async fn plan(
    services: &CcrServices,
    index: &str,
    entry: &ReplicationEntry,
    there: &wire::WatchIndicesResponse,
) -> Result<()> {
    if there.cluster_uuid != entry.leader_cluster {
        return Ok(());
    }
    let replacements = unfinished(services, entry, there).await;
    note(
        services,
        entry,
        NoteReplacements {
            follower_index: index.to_owned(),
            epoch: entry.epoch,
            replacements,
            is_deleted: false,
        },
    )
    .await
}

/// Commits `command`, unless it changes nothing.
pub(super) async fn note(
    services: &CcrServices,
    entry: &ReplicationEntry,
    command: NoteReplacements,
) -> Result<()> {
    if command.is_empty_for(entry) {
        return Ok(());
    }
    if entry.replaced_by.is_empty() {
        log::info!(
            index = command.follower_index,
            "an index stays until what replaces it is copied"
        );
    }
    services
        .cluster
        .submit(
            &Context::background(ACTION),
            Command::NoteReplacements(command),
        )
        .await?;
    Ok(())
}

/// Returns the leader indices that replace a follower and are not complete here.
#[tandem_common::boxed]
pub(super) async fn unfinished(
    services: &CcrServices,
    entry: &ReplicationEntry,
    there: &wire::WatchIndicesResponse,
) -> Replacements {
    let state = services.cluster.state();
    let (copied, copying): (Vec<_>, Vec<_>) = replacements(&state, entry, there)
        .into_iter()
        .partition(|(_, one)| state.has_copied(one));
    let mut unfinished = lagging(services, &Context::background(ACTION), &copied).await;
    unfinished.extend(copying.into_iter().map(|(leader, one)| {
        (
            leader,
            Replacement {
                awaited: None,
                ..one
            },
        )
    }));
    unfinished
}

/// Returns the leader indices that are resized from a follower, or have an alias or the name that
/// it loses. Pure.
fn replacements(
    state: &ClusterState,
    entry: &ReplicationEntry,
    there: &wire::WatchIndicesResponse,
) -> Replacements {
    let index = state.index_by_uuid(&entry.follower_uuid).filter(|index| {
        index.all_shards_have_started() && state.group_of_follower(&index.name).is_none()
    });
    let Some((uuid, present)) = index.map(|index| source(index)) else {
        return Replacements::new();
    };

    // The source keeps the aliases that an earlier plan has recorded for it.
    let mut source = entry
        .replaced_by
        .values()
        .find_map(|earlier| earlier.sources.get(&uuid))
        .cloned()
        .unwrap_or_else(|| present.clone());
    source.aliases.extend(present.aliases);
    let own = there
        .indices
        .iter()
        .find(|listed| listed.uuid == entry.leader_uuid.as_str());
    if let Some(own) = own {
        source.removed = source
            .aliases
            .keys()
            .filter(|alias| !own.aliases.contains(alias))
            .cloned()
            .collect();
    }

    let replacement_by = |listed: &wire::WatchedIndex| {
        let leader = IndexUuid(listed.uuid.clone());
        let resized_from = IndexUuid(listed.resized_from.clone());
        let is_lost = |alias: &&String| match own {
            Some(_) => source.removed.contains(*alias),
            None => source.aliases.contains_key(*alias) || **alias == source.index,
        };
        let gained: Vec<&String> = listed.aliases.iter().filter(is_lost).collect();
        let is_resized =
            resized_from == entry.leader_uuid || entry.replaced_by.contains_key(&resized_from);
        let earlier = entry.replaced_by.get(&leader);
        if leader == entry.leader_uuid
            || (earlier.is_none() && (!listed.is_open || (gained.is_empty() && !is_resized)))
        {
            return None;
        }

        // If the copy was stopped, the source stays until a person decides.
        let index = follower_of(state, entry, listed).or_else(|| earlier.map(|_| String::new()))?;
        let mut replacement = earlier.cloned().unwrap_or_default();
        replacement.is_filled |= is_resized;

        // The write index of an alias does not replace an earlier index of it that retention
        // deletes.
        let is_retention = |alias: &&String| {
            let was_earlier = source
                .aliases
                .get(*alias)
                .is_some_and(|alias| alias.is_write_index == Some(false));
            own.is_none() && was_earlier && listed.write_aliases.contains(alias)
        };
        if let Some(copy) = state
            .indices
            .get(&index)
            .filter(|copy| earlier.is_none() && copy.all_shards_have_started())
        {
            // Nor does a sibling in the alias.
            if gained.iter().all(|alias| {
                is_retention(alias) || (!is_resized && copy.aliases.contains_key(*alias))
            }) {
                return None;
            }
            replacement.own_aliases = copy.aliases.keys().cloned().collect();
        }

        let aliases = listed.aliases.iter().cloned().collect();
        let sources = [(uuid.clone(), source.clone())].into();
        Some((
            leader,
            Replacement {
                index,
                aliases,
                sources,
                ..replacement
            },
        ))
    };

    there.indices.iter().filter_map(replacement_by).collect()
}

/// Returns the name of the follower that a leader index has outside a group, or that a rule will
/// give it. Pure.
fn follower_of(
    state: &ClusterState,
    source: &ReplicationEntry,
    listed: &wire::WatchedIndex,
) -> Option<String> {
    let follows = |entry: &ReplicationEntry| {
        entry.leader_alias == source.leader_alias && entry.leader_uuid.as_str() == listed.uuid
    };
    if let Some((name, _)) = state.replications.iter().find(|(_, entry)| follows(entry)) {
        return state
            .group_of_follower(name)
            .is_none()
            .then(|| name.clone());
    }
    let is_wanted =
        names::is_visible(listed) && !state.lifecycle.was_deleted(&IndexUuid(listed.uuid.clone()));
    let rules = state
        .follow_rules
        .values()
        .filter(|rule| is_wanted && rule.leader_alias == source.leader_alias);
    rules
        .filter_map(|rule| rule.follower_of(&listed.name))
        .find(|name| !state.indices.contains_key(name))
}
