//! Puts a staged index in the place of the old one, in the leader cluster and in those that follow
//! it.

use crate::alter::{Alter, BLOCKS_PREFIX, SwitchRecord, final_name, is_staged};
use crate::command::retired::{rename, retire};
use crate::command::streams::refuse_sources_in_use;
use crate::command::{Facts, UpdateIndexSettings};
use crate::retired::RetiredReason;
use crate::{ClusterState, IndexMetadata, index_names};
use std::sync::Arc;
use tandem_common::settings::catalogue::{LEADER_INDEX, PROVIDED_NAME, scope_of};
use tandem_common::settings::{SettingScope, SettingValue};
use tandem_common::{Error, IndexUuid, PrimaryTerm, Result, Settings};

fn live(state: &ClusterState, uuid: &IndexUuid) -> Result<Arc<IndexMetadata>> {
    state
        .live_index(uuid)
        .cloned()
        .ok_or_else(|| Error::IndexNotFound {
            index: uuid.to_string(),
        })
}

/// Returns the changes that turn the wanted keys of `before` into those of `after`.
fn differences(before: &Settings, after: &Settings, is_wanted: fn(&str) -> bool) -> Settings {
    let keys = before
        .iter()
        .chain(after.iter())
        .map(|(key, _)| key)
        .filter(|key| before.get(key) != after.get(key) && is_wanted(key));
    keys.map(|key| {
        (
            key.to_owned(),
            after.get(key).cloned().unwrap_or(SettingValue::Null),
        )
    })
    .collect()
}

/// Repeats on the new index what has changed in the settings of the old one.
pub(super) fn carry_settings(
    state: &mut ClusterState,
    facts: &mut Facts,
    alter: &mut Alter,
) -> Result<()> {
    let source = live(state, &alter.source)?;
    let is_carried = |key: &str| {
        !key.starts_with(BLOCKS_PREFIX) && scope_of(key) != Some(SettingScope::IndexPrivate)
    };
    let changes = differences(&alter.source_settings, &source.settings, is_carried);
    alter.source_settings = Arc::clone(&source.settings);
    if changes.is_empty() {
        return Ok(());
    }
    UpdateIndexSettings {
        uuids: vec![alter.target.clone()],
        changes,
        preserve_existing: false,
        release: None,
    }
    .apply(state, facts)
}

fn check(state: &ClusterState, alter: &Alter, source: &IndexMetadata) -> Result<()> {
    let reason = if !alter.holds_writes {
        "the last changes took too long, so the writes were released".to_owned()
    } else if !alter.progress.refused.is_empty() {
        "the new index has refused a document".to_owned()
    } else if alter.progress.mapping_version != source.mapping.version {
        "the mapping has just changed".to_owned()
    } else if let Some(cluster) = state.follower_awaited_by(alter) {
        format!("cluster [{cluster}] is not in sync with the new index")
    } else {
        let old = std::slice::from_ref(&source.uuid);
        let Err(error) = state
            .check_delete_during_snapshots(old)
            .and_then(|()| refuse_sources_in_use(state, old, "replaced"))
        else {
            return Ok(());
        };
        error.to_string()
    };
    Err(Error::IllegalState { reason })
}

/// Swaps the indices. On error, `state` may be partly changed.
pub(super) fn switch(state: &mut ClusterState, facts: &mut Facts, alter: &mut Alter) -> Result<()> {
    let source = live(state, &alter.source)?;
    check(state, alter, &source)?;
    carry_settings(state, facts, alter)?;
    let staged = live(state, &alter.target)?;
    let lifecycle = Arc::make_mut(&mut state.lifecycle);
    if let Some(managed) = lifecycle.managed.remove(&source.uuid) {
        lifecycle.managed.insert(staged.uuid.clone(), managed);
    } else if lifecycle.removed.contains(&source.uuid) || source.is_restored() {
        lifecycle.removed.insert(staged.uuid.clone());
    }
    // A data stream lists its indices by name, so it stays as it is.
    let data_streams = state.data_streams.clone();
    retire(
        state,
        facts,
        (&source.uuid, PrimaryTerm(0)),
        "",
        RetiredReason::Deleted,
    )?;
    state.data_streams = data_streams;
    keep_for_readers(state, &source.uuid, &staged.uuid);
    let target = rename(state, &staged.name, &source.name)
        .ok_or_else(|| Error::internal("the new index is gone"))?;
    Arc::make_mut(&mut target.settings).apply(&differences(
        &staged.settings,
        &source.settings,
        |key| key.starts_with(BLOCKS_PREFIX),
    ));
    target.aliases.clone_from(&source.aliases);
    target.aliases_version += 1;
    target.rollover_info.clone_from(&source.rollover_info);
    Ok(())
}

/// Makes a retired index a deleted one whose stores stay open, so that searches and scrolls that
/// have begun can end.
fn keep_for_readers(state: &mut ClusterState, uuid: &IndexUuid, successor: &IndexUuid) {
    if let Some(retired) = state.retired.get_mut(uuid).map(Arc::make_mut) {
        // On a follower, the rules for any deletion have decided this.
        retired.expires |= retired.leader.is_none();
        let security_version = state
            .security
            .as_ref()
            .map_or(0, |security| security.version);
        retired.switch = Some(SwitchRecord {
            successor: successor.clone(),
            security_version,
        });
        state.kept_open.insert(uuid.clone());
    }
}

/// Repeats the switch of `leader`, if it has had one, on its follower. The same command has removed
/// the old follower, unless a delay holds that back.
pub(in crate::command) fn follow_switch(
    state: &mut ClusterState,
    facts: &Facts,
    follower: &IndexUuid,
    leader: &IndexMetadata,
) {
    let Some(index) = state
        .index_by_uuid(follower)
        .filter(|index| index.is_staged() && !leader.is_staged())
        .cloned()
    else {
        return;
    };
    if let Some(entry) = state.replications.get_mut(&index.name).map(Arc::make_mut) {
        entry.leader_index.clone_from(&leader.name);
    }
    let old = state
        .retired
        .iter()
        .find(|(_, old)| old.index == final_name(&index.name) && old.at_millis == facts.at_millis);
    if let Some(uuid) = old.map(|(uuid, _)| uuid.clone()) {
        keep_for_readers(state, &uuid, follower);
    }
    take_final_name(state, &index.name);
}

/// Renames a staged index, with its replication if it has one, unless its final name is taken.
pub(in crate::command) fn take_final_name(state: &mut ClusterState, staged: &str) {
    let name = final_name(staged);
    if index_names::exists(state, name) || state.replications.contains_key(name) {
        return;
    }
    let Some(index) = rename(state, staged, name) else {
        return;
    };
    for key in [PROVIDED_NAME.key, LEADER_INDEX.key] {
        if let Some(value) = index
            .settings
            .text(key)
            .filter(|value| is_staged(value))
            .map(|value| final_name(value).to_owned())
        {
            Arc::make_mut(&mut index.settings).set(key, value);
        }
    }
    if let Some(mut entry) = state.replications.remove(staged) {
        // The new epoch restarts its tasks, and no task of the old follower can take it for its
        // own.
        Arc::make_mut(&mut entry).epoch = state.version.max(entry.epoch) + 1;
        state.replications.insert(name.to_owned(), entry);
    }
    state.adopt_backing_index(name);
}
