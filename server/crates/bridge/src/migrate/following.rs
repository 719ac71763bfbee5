//! Keeps the selected indices here as the old cluster has them: their creations, deletions and
//! aliases.
//!
//! An alias that leaves an index moves in one command with the definitions, once the indices that
//! get it are copied. A deleted index stays until its aliases have moved, and can be restored
//! afterwards.

use super::phases::{Attempt, Work, failed};
use super::step::Step;
use super::survey::{self, OldIndex, Survey};
use super::{definition_sync, fence, inventory, staying_aliases};
use crate::follower;
use crate::streams::Streams;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::{Result, planted};
use tandem_following::api::StartRequest;
use tandem_state::command::{AliasChange, Command};
use tandem_state::migration::{Migration, Phase};
use tandem_state::streams::split_backing_name;
use tandem_state::{AliasMetadata, ClusterState, IndexMetadata};

/// What keeps the indices here from being as in the old cluster.
pub(super) struct Lacking {
    /// What a person has to mend.
    pub(super) problems: Vec<String>,
    /// The same for the definitions, as they were last listed.
    definitions: Vec<String>,
    /// The aliases that wait for a first copy.
    pub(super) held_aliases: BTreeSet<String>,
}

#[tandem_common::boxed]
pub(super) async fn keep_up(work: &mut Work<'_>) -> Result<Attempt> {
    let old = survey::take(work).await?;
    let of_fence = fence::keep_down(work, &old).await;
    let Lacking {
        mut problems,
        definitions,
        ..
    } = follow_all(work, &old).await?;
    problems.extend(definitions.into_iter().chain(of_fence));
    Ok(if problems.is_empty() {
        Attempt::Settled
    } else {
        Attempt::Waiting(problems.join("; "))
    })
}

/// Makes the indices here as they are in `old`.
#[tandem_common::boxed]
pub(super) async fn follow_all(work: &mut Work<'_>, old: &Survey) -> Result<Lacking> {
    let gone = gone_copies(work, old).await?;
    let before = copies(&work.services.cluster.state(), work);
    staying_aliases::note(work.migration, &before, old);
    work.migration
        .indices
        .retain(|name, _| old.contains_key(name));
    super::deleted::forget_gone(&mut work.migration.ledger, old);
    let (made_anew, mut deleted): (Vec<_>, Vec<_>) = gone
        .into_iter()
        .partition(|index| is_in_the_way(index, old));
    planted!(MigrationKeepsDeleted, deleted.clear());
    work.submit(Step {
        aliases: aliases_in_the_way(&before, &made_anew, old),
        ..Step::deleting(&made_anew)
    })
    .await?;
    let mut problems = start_missing(work, old).await?;
    problems.extend(staying_aliases::find(work, old).await?);
    let held_aliases = held_aliases(work, old).await?;
    let is_held = |index: &IndexMetadata| {
        index
            .aliases
            .keys()
            .chain([&index.name])
            .any(|name| held_aliases.contains(name))
    };
    deleted.retain(|index| !is_held(index));
    let state = work.services.cluster.state();
    let step = Step {
        aliases: alias_changes(&state, &copies(&state, work), old, &deleted, &held_aliases),
        ..Step::deleting(&deleted)
    };
    let definitions = if held_aliases.is_empty() {
        definition_sync::take_when_due(work, old, step).await?
    } else {
        // The definitions may be meant for the index that an alias waits for.
        work.submit(step).await?;
        Vec::new()
    };
    Ok(Lacking {
        problems,
        definitions,
        held_aliases,
    })
}

/// Whether an index or a data stream of the old cluster has this name. Pure.
fn is_needed(name: &str, old: &Survey) -> bool {
    old.contains_key(name)
        || old
            .values()
            .any(|there| there.target.stream.as_deref() == Some(name))
}

/// Whether the copy of a deleted index holds a name that a new copy needs: its own, or that of its
/// data stream. Pure.
fn is_in_the_way(index: &IndexMetadata, old: &Survey) -> bool {
    is_needed(&index.name, old)
        || split_backing_name(&index.name).is_some_and(|(stream, _)| old.contains_key(stream))
}

/// Returns what takes the aliases whose names new copies need from the copies that are not
/// `dropped`. Pure.
fn aliases_in_the_way(
    copies: &[Arc<IndexMetadata>],
    dropped: &[Arc<IndexMetadata>],
    old: &Survey,
) -> Vec<AliasChange> {
    let mut changes = Vec::new();
    for index in copies
        .iter()
        .filter(|index| dropped.iter().all(|other| other.uuid != index.uuid))
    {
        let needed = index.aliases.keys().filter(|alias| is_needed(alias, old));
        changes.extend(needed.map(|alias| AliasChange::Remove {
            uuid: index.uuid.clone(),
            alias: alias.clone(),
        }));
    }
    changes
}

/// Returns the selected followers, but for those that a group looks after.
fn copies(state: &ClusterState, work: &Work<'_>) -> Vec<Arc<IndexMetadata>> {
    let is_copy = |index: &&Arc<IndexMetadata>| {
        inventory::is_followed(state, work.connection.alias(), &index.name)
            && work.migration.selects(&index.name)
            && state.group_of_follower(&index.name).is_none()
            && !state.holds_back(index)
    };
    state.indices.values().filter(is_copy).cloned().collect()
}

/// Returns the copies of the indices that the old cluster has deleted, or has put into or taken out
/// of a data stream. It must say so twice, and be the cluster that they were copied from.
#[tandem_common::boxed]
async fn gone_copies(work: &Work<'_>, old: &Survey) -> Result<Vec<Arc<IndexMetadata>>> {
    let state = work.services.cluster.state();
    let mut gone = Vec::new();
    for index in copies(&state, work) {
        let Some(entry) = state.replications.get(&index.name) else {
            continue;
        };
        if old
            .get(&index.name)
            .is_some_and(|there| there.target.uuid == entry.leader_uuid.as_str())
        {
            continue;
        }
        if work.connection.fetch("/").await?["cluster_uuid"] != entry.leader_cluster.as_str() {
            return Err(failed(format!(
                "[{}] is not the cluster that [{}] was copied from",
                entry.leader_alias, index.name
            )));
        }
        if !survey::is_gone(
            &work.connection,
            &entry.leader_index,
            entry.leader_uuid.as_str(),
        )
        .await?
            && keeps_its_name(work, &entry.leader_index, &index.name).await?
        {
            return Err(failed(format!(
                "the old cluster neither lists [{}] nor says that it is deleted",
                index.name
            )));
        }
        gone.push(index);
    }
    Ok(gone)
}

/// Whether an old index still goes by this name here, according to the lists of the data streams.
#[tandem_common::boxed]
async fn keeps_its_name(work: &Work<'_>, name_there: &str, name: &str) -> Result<bool> {
    let streams = Streams::fetch(&work.connection).await?;
    let version = work.connection.version().await?;
    let state = work.services.cluster.state();
    let renamed = streams.renamed(version, &work.migration.patterns);
    Ok(renamed
        .name_here(&state, work.connection.alias(), version, name_there)
        .as_deref()
        == Some(name))
}

/// Starts the followers that are missing. Returns why indices that are not to be skipped have none.
#[tandem_common::boxed]
async fn start_missing(work: &mut Work<'_>, old: &Survey) -> Result<Vec<String>> {
    let services = work.services;
    let state = work.services.cluster.state();
    let connection = work.connection.clone();
    let moving = moving_aliases(&copies(&state, work), old);
    let mut problems = Vec::new();
    let is_missing = |name: &&String| {
        !inventory::is_followed(&state, connection.alias(), name)
            && !is_left_behind(work.migration, name, &old[name.as_str()])
    };
    let missing: Vec<&String> = old.keys().filter(is_missing).collect();
    let listed = if missing.is_empty() {
        BTreeMap::new()
    } else {
        inventory::list(services, &connection, &work.migration.patterns).await?
    };
    let accepts_filtered_source = work.migration.accepts_filtered_source;
    for name in missing {
        let Some(listed) = listed.get(name) else {
            continue;
        };
        let item = inventory::judge(services, &connection, accepts_filtered_source, listed).await?;
        if item.refusal().is_some() {
            problems.extend(item.unskipped_refusal(work.migration));
        } else if let Err(error) = start(work, name, &old[name], &moving).await {
            problems.push(format!("index [{name}]: {error}"));
        }
    }
    let state = services.cluster.state();
    for name in old
        .keys()
        .filter(|name| inventory::is_followed(&state, connection.alias(), name))
    {
        work.migration.indices.entry(name.clone()).or_default().uuid = state
            .replications
            .get(name)
            .map(|entry| entry.follower_uuid.clone());
        work.migration.ledger.closed.remove(name);
    }
    Ok(problems)
}

/// Whether the cut-over has decided to leave an index behind. Writers would wait while it is judged
/// again.
fn is_left_behind(migration: &Migration, name: &str, there: &OldIndex) -> bool {
    migration.phase == Phase::Draining
        && migration
            .ledger
            .left_behind
            .as_ref()
            .is_some_and(|left| left.get(name) == Some(&there.target.uuid))
}

/// Starts a follower without the aliases that are `moving`.
#[tandem_common::boxed]
async fn start(
    work: &Work<'_>,
    name: &str,
    there: &OldIndex,
    moving: &BTreeSet<String>,
) -> Result<()> {
    let request = StartRequest {
        follower_index: name.to_owned(),
        leader_alias: Some(work.connection.alias().to_owned()),
        leader_index: Some(there.name.clone()),
        accepts_filtered_source: work.migration.accepts_filtered_source,
        ..StartRequest::default()
    };
    let mut command = follower::start_command(work.services, &work.context, &request).await?;
    if let Some(rest) = &mut command.rest {
        rest.undated_name = (command.leader_index != name).then(|| name.to_owned());
    }
    command
        .index
        .aliases
        .retain(|alias, _| there.aliases.contains_key(alias) && !moving.contains(alias));
    work.services
        .cluster
        .submit(&work.context, Command::StartReplication(Box::new(command)))
        .await?;
    Ok(())
}

/// Returns the aliases that leave a copy, and the names of the deleted indices, which an alias may
/// take. Pure.
fn moving_aliases(copies: &[Arc<IndexMetadata>], old: &Survey) -> BTreeSet<String> {
    let mut moving = BTreeSet::new();
    for index in copies {
        let there = old.get(&index.name);
        moving.extend(
            index
                .aliases
                .keys()
                .filter(|alias| there.is_none_or(|there| !there.aliases.contains_key(*alias)))
                .cloned(),
        );
        if there.is_none() {
            moving.insert(index.name.clone());
        }
    }
    moving
}

/// Returns the aliases that move to an index whose first copy is under way.
#[tandem_common::boxed]
async fn held_aliases(work: &Work<'_>, old: &Survey) -> Result<BTreeSet<String>> {
    let copies = copies(&work.services.cluster.state(), work);
    let moving = moving_aliases(&copies, old);
    let mut held = BTreeSet::new();
    for index in &copies {
        let Some(there) = old.get(&index.name) else {
            continue;
        };
        let gained: Vec<String> = there
            .aliases
            .keys()
            .filter(|alias| moving.contains(*alias) && !index.aliases.contains_key(*alias))
            .cloned()
            .collect();
        if !gained.is_empty()
            && follower::known_progress(work.services, &work.context, &index.name)
                .await?
                .iter()
                .any(|one| one.is_copying)
        {
            held.extend(gained);
        }
    }
    Ok(held)
}

/// Returns what gives the copies that stay the aliases of the old indices, but for those that are
/// `held`. Pure.
fn alias_changes(
    state: &ClusterState,
    copies: &[Arc<IndexMetadata>],
    old: &Survey,
    deleted: &[Arc<IndexMetadata>],
    held: &BTreeSet<String>,
) -> Vec<AliasChange> {
    let is_deleted = |name: &String| deleted.iter().any(|index| index.name == *name);
    let is_taken = |name: &String| {
        (state.indices.contains_key(name) && !is_deleted(name))
            || state.data_streams.contains_key(name)
    };
    let none = BTreeMap::new();
    let mut changes = Vec::new();
    for index in copies.iter().filter(|index| !is_deleted(&index.name)) {
        let wanted = old.get(&index.name).map_or(&none, |there| &there.aliases);
        for alias in index
            .aliases
            .keys()
            .filter(|alias| !wanted.contains_key(*alias) && !held.contains(*alias))
        {
            changes.push(AliasChange::Remove {
                uuid: index.uuid.clone(),
                alias: alias.clone(),
            });
        }
        for (alias, theirs) in wanted
            .iter()
            .filter(|(alias, _)| !held.contains(*alias) && !is_taken(alias))
        {
            // A follower is never a write index.
            let metadata = AliasMetadata {
                is_write_index: theirs.is_write_index.map(|_| false),
                ..theirs.clone()
            };
            if index.aliases.get(alias) != Some(&metadata) {
                changes.push(AliasChange::Add {
                    uuid: index.uuid.clone(),
                    alias: alias.clone(),
                    metadata,
                });
            }
        }
    }
    changes
}
