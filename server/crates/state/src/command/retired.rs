//! Retires an index or keeps it as deleted, and restores either. Purging is an ordinary deletion.

use super::{DeleteIndex, Facts, SetIndexState, StopReplication, leader_metadata, synchronous};
use crate::retired::{RETIRED_PREFIX, Retired, RetiredReason};
use crate::security::CopySource;
use crate::streams::split_backing_name;
use crate::{ClusterState, IndexMetadata, IndexState, index_names};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::settings::catalogue::{INDEX_HIDDEN, PROVIDED_NAME};
use tandem_common::{Error, IndexUuid, PrimaryTerm, Result, feature_level};

/// Makes a retired or deleted index a regular, open index.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RestoreRetired {
    /// The index.
    pub uuid: IndexUuid,
    /// The name that it gets. The submitter has validated it.
    pub name: String,
    /// Whether it gets its aliases back.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub with_aliases: bool,
}

impl RestoreRetired {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        state.refuse_followed_stream(
            &self.name,
            state
                .retired
                .get(&self.uuid)
                .and_then(|retired| retired.leader.as_ref()),
        )?;
        let aliases = if self.with_aliases {
            state
                .retired
                .get(&self.uuid)
                .map(|retired| retired.aliases.clone())
        } else {
            None
        };
        let source = state
            .retired
            .get(&self.uuid)
            .map(|retired| CopySource::new(state, &retired.index, retired.aliases.keys()));
        reinstate(state, facts, &self.uuid, &self.name, false)?;
        for (name, mut alias) in aliases.into_iter().flatten() {
            if state.indices.contains_key(&name) || state.data_streams.contains_key(&name) {
                continue;
            }
            let was_write_index = alias.is_write_index == Some(true)
                && state.feature_level >= feature_level::RETIRED_ALIASES;
            // Another index may have become the write index meanwhile, by its flag or by being the
            // only one.
            if std::mem::take(&mut alias.writes_when_promoted) || was_write_index {
                let writes = |index: &&Arc<IndexMetadata>| {
                    index.aliases[&name].is_write_index != Some(false)
                        || index.aliases[&name].writes_when_promoted
                };
                alias.is_write_index = Some(!state.alias(&name).iter().any(writes));
            }
            if let Some(index) = state.indices.get_mut(&self.name).map(Arc::make_mut) {
                index.aliases.insert(name, alias);
                index.aliases_version += 1;
            }
        }

        if let Some(source) = source
            && let Some(index) = state.indices.get(&self.name)
        {
            let mut restored = IndexMetadata::clone(index);
            source.pass_rules_on(
                state,
                &restored.name,
                restored.aliases.keys(),
                Arc::make_mut(&mut restored.settings),
            );
            state.indices.insert(self.name.clone(), Arc::new(restored));
        }
        Ok(())
    }
}

/// Makes a retired index a regular one without aliases. On error, the state is unchanged.
pub(super) fn reinstate(
    state: &mut ClusterState,
    facts: &mut Facts,
    uuid: &IndexUuid,
    name: &str,
    stays_closed: bool,
) -> Result<()> {
    let missing = || Error::ResourceNotFound {
        reason: format!("no retired index has the id [{uuid}]"),
    };
    let stored = state
        .index_by_uuid(uuid)
        .filter(|index| state.is_retired(index))
        .ok_or_else(missing)?
        .name
        .clone();
    index_names::refuse_taken(state, name)?;
    let mut changed = state.clone();
    let retired = changed.retired.remove(uuid);
    // The old index of an alter was hidden for its data stream. As a hidden index outside one, it
    // would not be replicated.
    let was_backing = retired.is_some_and(|retired| {
        retired.switch.is_some() && split_backing_name(&retired.index).is_some()
    });
    // An entry without an index is left by a failed start.
    changed.replications.remove(name);
    if let Some(index) = rename(&mut changed, &stored, name) {
        let settings = Arc::make_mut(&mut index.settings);
        settings.set(PROVIDED_NAME.key, name);
        if was_backing && split_backing_name(name).is_none() {
            settings.remove(INDEX_HIDDEN.key);
        }
    }
    changed.adopt_backing_index(name);
    if !stays_closed {
        SetIndexState {
            uuids: vec![uuid.clone()],
            state: IndexState::Open,
        }
        .apply(&mut changed, facts)?;
    }
    *state = changed;
    Ok(())
}

/// Deletes a follower because its leader index is deleted. It can be restored, with its aliases,
/// until it expires. If the leader may be an old copy that lacked some of its documents, it is
/// retired instead.
pub(super) fn delete_with_leader(
    state: &mut ClusterState,
    facts: &mut Facts,
    index: (&IndexUuid, PrimaryTerm),
    group: &str,
) -> Result<()> {
    let Some(aliases) = state.live_index(index.0).map(|index| index.aliases.clone()) else {
        return Ok(());
    };
    let awaits = if group.is_empty() {
        copies_beside(state, index.0)
    } else {
        Vec::new()
    };
    let expires = !state
        .replications
        .values()
        .any(|entry| entry.follower_uuid == *index.0 && state.is_uncompared(entry));
    retire(state, facts, index, group, RetiredReason::Deleted)?;
    state.pushes.remove(index.0);
    if let Some(retired) = state.retired.get_mut(index.0).map(Arc::make_mut) {
        (retired.expires, retired.aliases, retired.awaits) = (expires, aliases, awaits);
    }
    Ok(())
}

/// Returns the leader indices whose first copy is under way on the connection of a follower. One
/// that is placed nowhere is left out, because it may be waiting for the room.
fn copies_beside(state: &ClusterState, follower: &IndexUuid) -> Vec<IndexUuid> {
    let Some(own) = state
        .replications
        .values()
        .find(|entry| entry.follower_uuid == *follower)
    else {
        return Vec::new();
    };
    let is_under_way = |uuid: &IndexUuid| {
        state
            .index_by_uuid(uuid)
            .is_some_and(|index| !index.all_shards_have_started())
            && state
                .shards(uuid)
                .iter()
                .flatten()
                .any(|copy| copy.is_assigned())
    };
    let beside = state.replications.values().filter(|entry| {
        entry.leader_alias == own.leader_alias && is_under_way(&entry.follower_uuid)
    });
    beside.map(|entry| entry.leader_uuid.clone()).collect()
}

/// Takes an index out of its name, its aliases, its data stream, its replication and its policy,
/// and closes it. `highest_op_term` is as for [`StopReplication`]. An index without a usable copy
/// is deleted instead.
pub(super) fn retire(
    state: &mut ClusterState,
    facts: &mut Facts,
    (uuid, highest_op_term): (&IndexUuid, PrimaryTerm),
    group: &str,
    reason: RetiredReason,
) -> Result<()> {
    let Some(index) = state.live_index(uuid).cloned() else {
        return Ok(());
    };
    let entry = state
        .replications
        .get(&index.name)
        .filter(|entry| entry.follows(&index))
        .cloned();
    if entry.is_some() {
        let histories = index.shards.iter().map(|_| facts.history_id()).collect();
        StopReplication {
            follower_index: index.name.clone(),
            histories,
            highest_op_term,
            term_offset: facts.number(),
        }
        .apply(state)?;
    } else if index.shards.iter().all(|shard| shard.in_sync.is_empty()) {
        DeleteIndex {
            uuids: vec![uuid.clone()],
        }
        .remove(state)?;
    }
    let Some(renamed) = rename(
        state,
        &index.name,
        &format!("{RETIRED_PREFIX}{}", uuid.as_str().to_lowercase()),
    ) else {
        return Ok(());
    };
    renamed.aliases.clear();
    renamed.aliases_version += 1;
    leader_metadata::set_state(renamed, IndexState::Close);
    if index.is_held() && index.backed_stream().is_none() {
        Arc::make_mut(&mut renamed.settings).remove(INDEX_HIDDEN.key);
    }
    state.release_backing_index(&index.name);
    state.kept_open.remove(uuid);
    synchronous::forget_index(state, uuid);
    let lifecycle = Arc::make_mut(&mut state.lifecycle);
    lifecycle.managed.remove(uuid);
    lifecycle.removed.insert(uuid.clone());
    let leader = entry.map(|entry| (entry.leader_alias.clone(), entry.leader_index.clone()));
    let aliases = if state.feature_level >= feature_level::RETIRED_ALIASES {
        index.aliases.clone()
    } else {
        Default::default()
    };
    let index = index.wanted_name().to_owned();
    let group = group.to_owned();
    let at_millis = facts.at_millis;
    // A staged index is only a copy of another.
    let expires = crate::alter::is_staged(&index);
    let retired = Retired {
        index,
        group,
        reason,
        at_millis,
        leader,
        expires,
        aliases,
        awaits: Vec::new(),
        switch: None,
        awaits_archive: false,
        has_lost_writes: false,
    };
    state.retired.insert(uuid.clone(), Arc::new(retired));
    Ok(())
}

/// Stores an index under a name that is free, and returns it. Its nodes reopen its copies.
pub(super) fn rename<'a>(
    state: &'a mut ClusterState,
    from: &str,
    to: &str,
) -> Option<&'a mut IndexMetadata> {
    let mut shared = state.indices.remove(from)?;
    let index = Arc::make_mut(&mut shared);
    to.clone_into(&mut index.name);
    index.settings_version += 1;
    if let Some(routing) = state.routing_mut(&shared.uuid) {
        to.clone_into(&mut routing.index);
    }
    if !state.indices.contains_key(to) {
        state.indices.insert(to.to_owned(), shared);
    }
    state.indices.get_mut(to).map(Arc::make_mut)
}
