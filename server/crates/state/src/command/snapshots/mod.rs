//! Changes repositories, and the snapshots, deletions and restores in progress.
//!
//! Whether a snapshot succeeds is decided here: [`SnapshotCommand::Succeed`] and
//! [`SnapshotCommand::Stop`] exclude each other. So a deposed cluster manager cannot remove a
//! snapshot that was reported as successful.

mod from_archive;
mod global_state;
mod policies;
pub(super) mod replaced;
mod restore;
#[cfg(test)]
mod tests;

pub(super) use from_archive::release_whole_index;
pub use from_archive::{FromArchive, WholeCluster};
pub use global_state::GlobalState;
pub use policies::PolicyCommand;
pub use restore::{StartRestore, restore_failures};

use super::Facts;
use crate::archive_restores::Switch;
use crate::snapshots::{
    Deletion, FailedSnapshot, Outcome, RepositoryMetadata, RunningSnapshot, ShardOutcome,
    Snapshots, Stop,
};
use crate::{ClusterState, archive_place};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::settings::catalogue::MAX_SNAPSHOT_OPERATIONS;
use tandem_common::{Error, Result, feature_level};

/// How many failed snapshots are remembered.
const FAILED_MAX: usize = 100;
/// How many outcomes are kept. A waiting request reads its outcome immediately, so few are needed.
const OUTCOMES_MAX: usize = 256;
/// An outcome of this age is dropped when the next is noted.
const OUTCOME_LIFETIME_MILLIS: i64 = 10 * 60_000;

/// Changes repositories, snapshots in progress or restores.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum SnapshotCommand {
    /// Registers or replaces the repository of this name.
    PutRepository(String, RepositoryMetadata),
    /// Unregisters repositories. Their contents stay.
    DeleteRepositories(Vec<String>),
    /// Starts a snapshot or a clone.
    Start(RunningSnapshot),
    /// Records the outcome of one shard. The first report counts.
    FinishShard {
        /// The UUID of the snapshot.
        snapshot: String,
        /// The name of the index.
        index: String,
        /// The shard.
        shard: u32,
        /// How it ended.
        outcome: ShardOutcome,
    },
    /// Fails the snapshot with this UUID, with the given reason.
    Stop(String, String),
    /// Ends the snapshot with this UUID, whose manifest is written. Refused once it is stopped.
    Succeed(String),
    /// Ends the stopped snapshot with this UUID.
    Discard(String),
    /// Starts the deletion with this id, and aborts those of its snapshots that are running.
    StartDeletion(String, Deletion),
    /// Ends the deletion with this id, with its error if it failed.
    EndDeletion(String, Option<String>),
    /// Starts a restore.
    StartRestore(StartRestore),
    /// Ends the restore with this id, unless one of its shards is still recovering.
    EndRestore(String),
    /// Changes the policy of snapshot management with this name.
    Policy(String, PolicyCommand),
    /// Records that a node has found snapshots in the repository of this name, at this location.
    /// Needs feature level 11.
    NoteUsedFolder(String, String),
    /// Turns on what a restore of the whole cluster has left off. Needs feature level 11.
    TurnOn(BTreeSet<Switch>),
}

impl SnapshotCommand {
    /// The source of the command in `_cluster/pending_tasks`.
    pub(super) fn source(&self) -> String {
        match self {
            Self::PutRepository(name, _) => format!("put_repository [{name}]"),
            Self::NoteUsedFolder(name, _) => format!("update_repository [{name}]"),
            Self::DeleteRepositories(names) => format!("delete_repository [{}]", names.join(",")),
            Self::Start(snapshot) => format!("create_snapshot [{}]", snapshot.header.name),
            Self::FinishShard { .. } | Self::Stop(..) => "update snapshot state".to_owned(),
            Self::Succeed(_) | Self::Discard(_) => "remove snapshot metadata".to_owned(),
            Self::StartDeletion(..) | Self::EndDeletion(..) => "delete snapshot".to_owned(),
            Self::StartRestore(_) | Self::EndRestore(_) | Self::TurnOn(_) => {
                "restore_snapshot".to_owned()
            }
            Self::Policy(name, _) => format!("snapshot_management [{name}]"),
        }
    }

    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let mut snapshots = Snapshots::clone(&state.snapshots);
        let ended_millis =
            (state.feature_level >= feature_level::EXPIRING_OUTCOMES).then_some(facts.at_millis);
        match self {
            Self::PutRepository(name, metadata) => {
                archive_place::check_change(state, name, metadata)?;
                put_repository(&mut snapshots, name, metadata)?;
            }
            Self::DeleteRepositories(names) => {
                names
                    .iter()
                    .try_for_each(|name| state.archive.check_unregistering(name))?;
                names
                    .iter()
                    .try_for_each(|name| remove_repository(&mut snapshots, name))?;
                names.iter().for_each(|name| snapshots.forget_folder(name));
            }
            Self::NoteUsedFolder(name, location) => {
                if snapshots.repository(name)?.folder() == Some(location.as_str()) {
                    note_used_folder(&mut snapshots, name);
                }
            }
            Self::Start(snapshot) => start(state, &mut snapshots, snapshot)?,
            Self::FinishShard {
                snapshot,
                index,
                shard,
                outcome,
            } => {
                finish_shard(running(&mut snapshots, snapshot)?, index, *shard, outcome);
            }
            Self::Stop(uuid, reason) => {
                running(&mut snapshots, uuid)?
                    .stopped
                    .get_or_insert_with(|| Stop::Failed(reason.clone()));
            }
            Self::Succeed(uuid) => {
                let succeeded = snapshots
                    .running
                    .remove(uuid)
                    .filter(|snapshot| snapshot.stopped.is_none());
                let succeeded = succeeded.ok_or_else(|| not_running(uuid))?;
                if state.feature_level >= feature_level::USED_FOLDERS {
                    note_used_folder(&mut snapshots, &succeeded.repository);
                }
                note(
                    &mut snapshots,
                    Outcome {
                        id: uuid.clone(),
                        error: None,
                        failed_shards: 0,
                        ended_millis,
                    },
                );
            }
            Self::Discard(uuid) => discard(&mut snapshots, uuid, facts, ended_millis)?,
            Self::StartDeletion(id, deletion) => {
                start_deletion(state, &mut snapshots, id, deletion)?
            }
            Self::EndDeletion(id, error) => {
                snapshots
                    .deletions
                    .remove(id)
                    .ok_or_else(|| not_running(id))?;
                note(
                    &mut snapshots,
                    Outcome {
                        id: id.clone(),
                        error: error.clone(),
                        failed_shards: 0,
                        ended_millis,
                    },
                );
            }
            Self::Policy(name, command) => command.apply(&mut snapshots, name, state.version)?,
            Self::StartRestore(restore) => return restore.apply(state, facts),
            Self::EndRestore(id) => {
                let restore = snapshots
                    .restores
                    .remove(id)
                    .ok_or_else(|| not_running(id))?;
                let failed_shards =
                    restore_failures(state, &restore).ok_or_else(|| not_running(id))?;
                let error = replaced::failure(state, &restore);
                note(
                    &mut snapshots,
                    Outcome {
                        id: id.clone(),
                        error,
                        failed_shards,
                        ended_millis,
                    },
                );
                state.snapshots = Arc::new(snapshots);
                state.forget_unused_restore_keys();
                for uuid in restore.indices.keys() {
                    replaced::bring_back(state, facts, uuid);
                }
                from_archive::finish(state, facts, id, failed_shards);
                return Ok(());
            }
            Self::TurnOn(switches) => {
                from_archive::turn_on(state, switches);
                return Ok(());
            }
        }
        state.snapshots = Arc::new(snapshots);
        Ok(())
    }
}

fn put_repository(
    snapshots: &mut Snapshots,
    name: &str,
    metadata: &RepositoryMetadata,
) -> Result<()> {
    if snapshots
        .repositories
        .get(name)
        .is_some_and(|present| **present != *metadata)
    {
        remove_repository(snapshots, name)?;
    }
    snapshots
        .repositories
        .insert(name.to_owned(), Arc::new(metadata.clone()));
    Ok(())
}

fn note_used_folder(snapshots: &mut Snapshots, name: &str) {
    if let Some(location) = snapshots
        .repositories
        .get(name)
        .and_then(|metadata| metadata.folder())
        .map(str::to_owned)
    {
        snapshots.used_folders.insert(name.to_owned(), location);
    }
}

fn remove_repository(snapshots: &mut Snapshots, name: &str) -> Result<()> {
    if snapshots.is_in_use(name) {
        return Err(Error::IllegalState {
            reason: "trying to modify or unregister repository that is currently used".into(),
        });
    }
    snapshots.repositories.remove(name);
    snapshots.failed.retain(|failed| failed.repository != name);
    Ok(())
}

fn start(
    state: &ClusterState,
    snapshots: &mut Snapshots,
    snapshot: &RunningSnapshot,
) -> Result<()> {
    let repository = &snapshot.repository;
    let name = &snapshot.header.name;
    snapshots.repository(repository)?;
    if snapshots
        .running_in(repository)
        .any(|other| other.header.name == *name)
    {
        let reason = format!(
            "[{repository}:{name}] Invalid snapshot name [{name}], snapshot with the same name is already in-progress"
        );
        return Err(Error::named("invalid_snapshot_name_exception", 400, reason));
    }
    check_limit(state, &format!("{repository}:{name}"))?;
    match &snapshot.clone_of {
        Some(source) if is_being_deleted(snapshots, source) => {
            return Err(concurrent(
                &format!("{repository}:{name}"),
                "cannot clone from snapshot that is being deleted",
            ));
        }
        Some(_) => {}
        None => {
            if let Some((name, _)) = snapshot
                .indices
                .iter()
                .find(|(_, index)| state.index_by_uuid(&index.uuid).is_none())
            {
                return Err(Error::IndexNotFound {
                    index: name.clone(),
                });
            }
        }
    }
    snapshots
        .failed
        .retain(|failed| failed.repository != *repository || failed.header.name != *name);
    snapshots
        .running
        .insert(snapshot.header.uuid.clone(), Arc::new(snapshot.clone()));
    Ok(())
}

fn finish_shard(snapshot: &mut RunningSnapshot, index: &str, shard: u32, outcome: &ShardOutcome) {
    let slot = snapshot
        .indices
        .get_mut(index)
        .and_then(|index| Arc::make_mut(index).shards.get_mut(shard as usize));
    let Some(slot) = slot.filter(|slot| slot.is_none()) else {
        return;
    };
    *slot = Some(outcome.clone());
    if let ShardOutcome::Failed { reason, .. } = outcome
        && !snapshot.partial
    {
        snapshot.stopped.get_or_insert_with(|| {
            Stop::Failed(format!("shard [{index}][{shard}] failed: {reason}"))
        });
    }
}

fn discard(
    snapshots: &mut Snapshots,
    uuid: &str,
    facts: &Facts,
    ended_millis: Option<i64>,
) -> Result<()> {
    let snapshot = snapshots
        .running
        .remove(uuid)
        .ok_or_else(|| not_running(uuid))?;
    let reason = match snapshot.stopped.as_ref().ok_or_else(|| not_running(uuid))? {
        Stop::Aborted => "Snapshot was aborted by deletion".to_owned(),
        Stop::Failed(reason) => {
            if snapshots.failed.len() >= FAILED_MAX {
                snapshots.failed.pop_front();
            }
            snapshots.failed.push_back(Arc::new(FailedSnapshot {
                repository: snapshot.repository.clone(),
                header: snapshot.header.clone(),
                indices: snapshot.indices.keys().cloned().collect(),
                shards: u32::try_from(snapshot.shards().count()).unwrap_or(u32::MAX),
                reason: reason.clone(),
                end_millis: facts.at_millis,
            }));
            reason.clone()
        }
    };
    note(
        snapshots,
        Outcome {
            id: uuid.to_owned(),
            error: Some(reason),
            failed_shards: 0,
            ended_millis,
        },
    );
    Ok(())
}

fn start_deletion(
    state: &ClusterState,
    snapshots: &mut Snapshots,
    id: &str,
    deletion: &Deletion,
) -> Result<()> {
    let repository = &deletion.repository;
    snapshots.repository(repository)?;
    if snapshots
        .restores
        .values()
        .any(|restore| deletion.snapshots.contains(&restore.snapshot))
    {
        return Err(concurrent(
            repository,
            "cannot delete snapshot during a restore in progress",
        ));
    }
    let mut sources = snapshots
        .running
        .values()
        .filter_map(|snapshot| snapshot.clone_of.as_ref());
    if sources.any(|source| deletion.snapshots.contains(source)) {
        return Err(concurrent(
            repository,
            "cannot delete snapshot while it is being cloned",
        ));
    }
    // An abort is always allowed: it is how an operator gets below the limit.
    if !deletion
        .snapshots
        .iter()
        .any(|uuid| snapshots.running.contains_key(uuid))
    {
        check_limit(state, repository)?;
    }
    for (_, snapshot) in snapshots
        .running
        .iter_mut()
        .filter(|(uuid, _)| deletion.snapshots.contains(*uuid))
    {
        Arc::make_mut(snapshot).stopped = Some(Stop::Aborted);
    }
    snapshots
        .failed
        .retain(|failed| !deletion.snapshots.contains(&failed.header.uuid));
    snapshots.deletions.insert(id.to_owned(), deletion.clone());
    Ok(())
}

fn check_limit(state: &ClusterState, subject: &str) -> Result<()> {
    let count = state.snapshots.running.len() + state.snapshots.deletions.len();
    let limit = MAX_SNAPSHOT_OPERATIONS.get(state);
    if count < limit {
        return Ok(());
    }
    let detail = format!(
        "Cannot start another operation, already running [{count}] operations and the current limit for concurrent snapshot operations is \
         set to [{limit}]"
    );
    Err(concurrent(subject, &detail))
}

fn is_being_deleted(snapshots: &Snapshots, uuid: &str) -> bool {
    snapshots
        .deletions
        .values()
        .any(|deletion| deletion.snapshots.contains(uuid))
}

fn running<'a>(snapshots: &'a mut Snapshots, uuid: &str) -> Result<&'a mut RunningSnapshot> {
    snapshots
        .running
        .get_mut(uuid)
        .map(Arc::make_mut)
        .ok_or_else(|| not_running(uuid))
}

fn note(snapshots: &mut Snapshots, outcome: Outcome) {
    if let Some(now) = outcome.ended_millis {
        // Those from before the upgrade age from now on.
        snapshots.outcomes.retain_mut(|earlier| {
            now.saturating_sub(*earlier.ended_millis.get_or_insert(now)) < OUTCOME_LIFETIME_MILLIS
        });
    }
    if snapshots.outcomes.len() >= OUTCOMES_MAX {
        snapshots.outcomes.pop_front();
    }
    snapshots.outcomes.push_back(outcome);
}

fn not_running(id: &str) -> Error {
    Error::IllegalState {
        reason: format!("the snapshot operation [{id}] is not in the expected state"),
    }
}

fn concurrent(subject: &str, detail: &str) -> Error {
    Error::named(
        "concurrent_snapshot_execution_exception",
        503,
        format!("[{subject}] {detail}"),
    )
}
