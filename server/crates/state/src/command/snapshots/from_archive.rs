//! What a restore from an archive does besides creating its indices.

use super::StartRestore;
use super::global_state::is_of_peers;
use crate::archive::KeyText;
use crate::archive_restores::{ArchivePoint, ArchiveRestore, RestoreWork, Switch};
use crate::command::SetIndexState;
use crate::command::standby::{RestoreDefinition, free_own_administrator};
use crate::definitions::{Change, Kind};
use crate::facts::Facts;
use crate::lifecycle::ManagedIndex;
use crate::snapshots::Snapshots;
use crate::{ClusterState, IndexState};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::settings::parse_bool;
use tandem_common::{Error, IndexUuid, Result, Settings, feature_level};

/// How many restores are remembered, besides those that run.
const LATEST_MAX: usize = 16;
const READONLY: &str = "readonly";

/// The part of a [`StartRestore`] that comes from an archive.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FromArchive {
    /// The mark that is restored.
    pub point: ArchivePoint,
    /// The definitions that are stored or deleted, each after those that it needs.
    pub definitions: Vec<Change>,
    /// The names of the restored indices that were closed.
    pub closed: BTreeSet<String>,
    /// What only a restore of the whole cluster has.
    pub cluster: Option<WholeCluster>,
    /// The key, if the timeline is encrypted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<KeyText>,
    /// As [`ArchiveRestore::work`]. Set only from level 13 on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub work: Vec<(IndexUuid, RestoreWork)>,
    /// As [`ArchiveRestore::request_digest`]. Set only from level 13 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request_digest: Option<String>,
}

/// What a restore of the whole cluster brings besides indices and definitions.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct WholeCluster {
    /// The places of the indices in their policies, by the name of the index.
    pub managed: BTreeMap<String, Arc<ManagedIndex>>,
    /// The persistent settings. Only those of connections and consents are taken, and set aside.
    pub settings: Settings,
}

impl FromArchive {
    /// Stores the definitions, before the indices are created. On error the state is partly
    /// changed, so it must be a copy.
    pub(super) fn prepare(&self, state: &mut ClusterState) -> Result<()> {
        let Some(cluster) = &self.cluster else {
            let restore = |change: &Change| RestoreDefinition {
                definition: change.clone(),
                overwrite: true,
                if_digest: None,
            };
            return self.definitions.iter().try_for_each(|change| {
                if change.kind == Kind::AnalysisFile.name() {
                    change.apply(state)
                } else {
                    restore(change).apply(state)
                }
            });
        };
        if let Some(content) = state.first_content() {
            return Err(Error::illegal_argument(format!(
                "a whole cluster is restored only on empty nodes, and this one has {content}"
            )));
        }
        // They are not validated again: the original has done that, and worked with them.
        self.definitions
            .iter()
            .try_for_each(|change| change.apply(state))?;
        if let Some(document) = &mut state.security {
            let document = Arc::make_mut(document);
            free_own_administrator(document);
            document.version += 1;
        }
        let Snapshots {
            repositories,
            archive_restores: restores,
            ..
        } = Arc::make_mut(&mut state.snapshots);
        for (name, repository) in repositories
            .iter_mut()
            .filter(|(_, repository)| repository.kind != "url")
        {
            if !repository
                .settings
                .text(READONLY)
                .is_some_and(|text| parse_bool(text).unwrap_or(false))
            {
                Arc::make_mut(repository).settings.set(READONLY, "true");
                restores.read_only.insert(name.clone());
            }
        }
        let connections = cluster.settings.iter().filter(|(key, _)| is_of_peers(key));
        restores.connections = connections
            .map(|(key, value)| (key.to_owned(), value.clone()))
            .collect();
        restores.off = Switch::ALL.into();
        restores.restored_from = Some(self.point.clone());
        restores.was_encrypted = self.key.is_some();
        Ok(())
    }

    /// Records the restore, once its indices are created.
    pub(super) fn record(&self, restore: &StartRestore, state: &mut ClusterState, facts: &Facts) {
        for (name, managed) in self.cluster.iter().flat_map(|cluster| &cluster.managed) {
            let Some(index) = state.indices.get(name) else {
                continue;
            };
            let lifecycle = Arc::make_mut(&mut state.lifecycle);
            lifecycle.count_on_from(Some(managed.revision));
            lifecycle
                .managed
                .insert(index.uuid.clone(), Arc::clone(managed));
        }
        let closed = self
            .closed
            .iter()
            .filter_map(|name| state.indices.get(name))
            .map(|index| index.uuid.clone())
            .collect();
        let Snapshots {
            restores: running,
            archive_restores: restores,
            ..
        } = Arc::make_mut(&mut state.snapshots);
        let indices = running
            .get(&restore.id)
            .map(|started| started.indices.clone())
            .unwrap_or_default();
        if restores.latest.len() >= LATEST_MAX
            && let Some(oldest) = restores
                .latest
                .iter()
                .position(|earlier| !running.contains_key(&earlier.id))
        {
            restores.latest.remove(oldest);
        }
        restores.latest.push_back(ArchiveRestore {
            id: restore.id.clone(),
            repository: restore.repository.clone(),
            point: self.point.clone(),
            start_millis: facts.at_millis,
            shards: indices.values().sum(),
            indices,
            closed,
            key: self.key.clone(),
            work: self.work.clone(),
            request_digest: self.request_digest.clone(),
        });
    }
}

/// Takes an index that has just become whole out of its restore, if that is one from an archive.
/// The restore may go on for hours, in which a user or a policy can close or delete this index like
/// any other.
pub(in crate::command) fn release_whole_index(
    state: &mut ClusterState,
    id: &str,
    index: &IndexUuid,
) {
    if state.feature_level < feature_level::ORDERED_RESTORE {
        return;
    }
    let Some(place) = state
        .snapshots
        .archive_restores
        .latest
        .iter()
        .position(|restore| restore.id == id)
    else {
        return;
    };

    let Snapshots {
        restores: running,
        archive_restores: restores,
        ..
    } = Arc::make_mut(&mut state.snapshots);
    if let Some(restore) = running.get_mut(id) {
        restore.indices.remove(index);
    }
    let restore = &mut restores.latest[place];
    restore.indices.remove(index);

    // A failed restore is completed by later attempts, and does not end again.
    if restore.indices.is_empty() && !running.contains_key(id) {
        restore.complete();
    }
}

/// Finishes a restore that has just ended, if it is one from an archive.
pub(super) fn finish(state: &mut ClusterState, facts: &mut Facts, id: &str, failed_shards: u32) {
    let Some(place) = state
        .snapshots
        .archive_restores
        .latest
        .iter()
        .position(|restore| restore.id == id)
    else {
        return;
    };
    let restore = &mut Arc::make_mut(&mut state.snapshots).archive_restores.latest[place];
    if failed_shards == 0 {
        restore.complete();
    }
    let closed: Vec<IndexUuid> = std::mem::take(&mut restore.closed);
    for uuid in closed {
        if state
            .index_by_uuid(&uuid)
            .is_some_and(|index| index.all_shards_have_started())
        {
            // An index that cannot be closed, as while a snapshot copies it, stays open and whole.
            let _ = SetIndexState {
                uuids: vec![uuid],
                state: IndexState::Close,
            }
            .apply(state, facts);
        }
    }
}

/// Turns on what a restore of the whole cluster has left off.
pub(super) fn turn_on(state: &mut ClusterState, switches: &BTreeSet<Switch>) {
    let Snapshots {
        repositories,
        archive_restores: restores,
        ..
    } = Arc::make_mut(&mut state.snapshots);
    restores.off.retain(|switch| !switches.contains(switch));
    if switches.contains(&Switch::Repositories) {
        for name in std::mem::take(&mut restores.read_only) {
            if let Some(repository) = repositories.get_mut(&name) {
                Arc::make_mut(repository).settings.remove(READONLY);
            }
        }
    }
    if switches.contains(&Switch::Connections) {
        // What the operator has set since goes first.
        let mut persistent = std::mem::take(&mut restores.connections);
        persistent.apply(&state.persistent);
        state.persistent = persistent;
    }
}
