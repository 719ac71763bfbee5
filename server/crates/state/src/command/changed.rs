//! Which indices a client's command changes.

use super::snapshots::SnapshotCommand;
use super::streams::StreamCommand;
use super::{AliasChange, Command};
use crate::{ClusterState, IndexState};
use tandem_common::IndexUuid;

/// Returns the indices or data streams that a client's command changes or creates, and whether it
/// only deletes, opens or restores them.
pub fn changed_by(state: &ClusterState, command: &Command) -> (Vec<String>, bool) {
    let name = |uuid: &IndexUuid| state.index_by_uuid(uuid).map(|index| index.name.clone());
    let of_alias = |change: &AliasChange| match change {
        AliasChange::Add { uuid, .. }
        | AliasChange::Remove { uuid, .. }
        | AliasChange::RemoveIndex { uuid } => name(uuid),
    };
    match command {
        Command::CreateIndex(command) => (vec![command.name.clone()], false),
        Command::DeleteIndex(command) => (command.uuids.iter().filter_map(name).collect(), true),
        Command::PutMapping(command) => (command.uuids.iter().filter_map(name).collect(), false),
        Command::ReplaceMapping(command) => (name(&command.uuid).into_iter().collect(), false),
        Command::UpdateIndexSettings(command) => {
            (command.uuids.iter().filter_map(name).collect(), false)
        }
        Command::SetIndexState(command) => (
            command.uuids.iter().filter_map(name).collect(),
            command.state == IndexState::Open,
        ),
        Command::UpdateAliases(command) => {
            (command.changes.iter().filter_map(of_alias).collect(), false)
        }
        Command::Stream(command) => match &**command {
            StreamCommand::Create { index, .. } => (vec![index.name.clone()], false),
            StreamCommand::Delete { names } => (names.clone(), true),
            StreamCommand::Rollover(command) => (vec![command.index.name.clone()], false),
            StreamCommand::Resize(command) => (vec![command.index.name.clone()], false),
        },
        Command::Snapshot(command) => match &**command {
            SnapshotCommand::StartRestore(restore) => (
                restore
                    .indices
                    .iter()
                    .map(|index| index.name.clone())
                    .collect(),
                false,
            ),
            _ => (Vec::new(), false),
        },
        Command::Alter(command) => (command.changed_indices(state), false),
        Command::RestoreRetired(command) => (vec![command.name.clone()], true),
        _ => (Vec::new(), false),
    }
}
