//! Determines which cluster state changes require the lead of a replication group.

use crate::command::snapshots::SnapshotCommand;
use crate::command::streams::StreamCommand;
use crate::command::{AliasChange, Command};
use crate::state::lead::Phase;
use crate::state::standby::SAVED_OBJECTS_INDEX;
use crate::state::{ClusterState, IndexState};
use tandem_common::IndexUuid;

/// Returns the indices or data streams that a command changes or creates and that need a lead.
pub(super) fn indices(state: &ClusterState, command: &Command) -> Vec<String> {
    if state.leads.groups.is_empty() {
        return Vec::new();
    }
    let (mut names, is_tidying) = changed_by(state, command);
    // The group of a standby always covers this name.
    names.extend(needs_lead_over_standby(state, command).then(|| SAVED_OBJECTS_INDEX.to_owned()));
    // Once the other cluster leads, an operator must be able to open or delete an index that could not follow it.
    names.retain(|name| state.lead_over(name).is_some_and(|seat| !is_tidying || seat.is_holder() || seat.record().phase != Phase::Open));
    names
}

/// Whether a command changes what the standby of this cluster takes, or writes into a repository that the standby may have taken over.
fn needs_lead_over_standby(state: &ClusterState, command: &Command) -> bool {
    let writes_snapshots = matches!(command, Command::Snapshot(command) if matches!(**command, SnapshotCommand::Start(_) | SnapshotCommand::StartDeletion(..)));
    state.standby_group().is_some_and(|group| !group.is_followed()) && (writes_snapshots || command.carried_definitions(state).is_some())
}

/// Returns the indices or data streams that a client's command changes or creates, and whether it only deletes, opens or restores them.
pub(super) fn changed_by(state: &ClusterState, command: &Command) -> (Vec<String>, bool) {
    let name = |uuid: &IndexUuid| state.index_by_uuid(uuid).map(|index| index.name.clone());
    let of_alias = |change: &AliasChange| match change {
        AliasChange::Add { uuid, .. } | AliasChange::Remove { uuid, .. } | AliasChange::RemoveIndex { uuid } => name(uuid),
    };
    match command {
        Command::CreateIndex(command) => (vec![command.name.clone()], false),
        Command::DeleteIndex(command) => (command.uuids.iter().filter_map(name).collect(), true),
        Command::PutMapping(command) => (command.uuids.iter().filter_map(name).collect(), false),
        Command::ReplaceMapping(command) => (name(&command.uuid).into_iter().collect(), false),
        Command::UpdateIndexSettings(command) => (command.uuids.iter().filter_map(name).collect(), false),
        Command::SetIndexState(command) => (command.uuids.iter().filter_map(name).collect(), command.state == IndexState::Open),
        Command::UpdateAliases(command) => (command.changes.iter().filter_map(of_alias).collect(), false),
        Command::Stream(command) => match &**command {
            StreamCommand::Create { index, .. } => (vec![index.name.clone()], false),
            StreamCommand::Delete { names } => (names.clone(), true),
            StreamCommand::Rollover(command) => (vec![command.index.name.clone()], false),
            StreamCommand::Resize(command) => (vec![command.index.name.clone()], false),
        },
        Command::Snapshot(command) => match &**command {
            SnapshotCommand::StartRestore(restore) => (restore.indices.iter().map(|index| index.name.clone()).collect(), false),
            _ => (Vec::new(), false),
        },
        Command::RestoreRetired(command) => (vec![command.name.clone()], true),
        _ => (Vec::new(), false),
    }
}
