//! Finds the mappings that a command would bring into the cluster state.

use super::delay::DelayCommand;
use super::groups::{GroupCommand, TakeMetadata, TakeStep, TakenIndex};
use super::snapshots::SnapshotCommand;
use super::streams::StreamCommand;
use super::{Command, PutMapping, WantedDeltas};
use crate::ClusterState;
use std::borrow::Cow;
use tandem_common::{IndexUuid, json};
use tandem_mapping::{Mapping, MappingRules};

/// A mapping, and the one that it replaces.
type Change<'a> = (Cow<'a, Mapping>, Option<&'a Mapping>);

pub(super) fn of<'a>(command: &'a Command, state: &'a ClusterState) -> Vec<Change<'a>> {
    let new = |mapping: &'a Mapping| vec![(Cow::Borrowed(mapping), None)];
    let replacing =
        |uuid: &IndexUuid, mapping: &'a Mapping| vec![(Cow::Borrowed(mapping), state.index_by_uuid(uuid).map(|old| &*old.mapping))];
    let resynced = |name: &str, deltas: &'a WantedDeltas| {
        let both = state.indices.get(name).zip(deltas.mapping.as_ref());
        both.map(|(index, mapping)| replacing(&index.uuid, mapping)).unwrap_or_default()
    };
    let taken = |command: &'a TakeMetadata| {
        let of_index = |taken: &'a TakenIndex| match &taken.step {
            TakeStep::Update(uuid) => replacing(uuid, &taken.leader.mapping),
            TakeStep::Resync(resync) => replacing(&resync.follower_uuid, &taken.leader.mapping),
            TakeStep::Create { .. } => new(&taken.leader.mapping),
        };
        command.taken.iter().flat_map(of_index).collect::<Vec<_>>()
    };
    match command {
        Command::CreateIndex(index) => new(&index.mapping),
        Command::PutMapping(command) => merged(command, state),
        Command::ReplaceMapping(command) => replacing(&command.uuid, &command.mapping),
        Command::StartReplication(command) => new(&command.index.mapping),
        Command::ResumeReplication(command) => resynced(&command.follower_index, &command.deltas),
        Command::FollowFork(command) => resynced(&command.follower_index, &command.deltas),
        Command::FollowAgain(command) => replacing(&command.follower_uuid, &command.mapping),
        Command::Stream(command) => match &**command {
            StreamCommand::Create { index, .. } => new(&index.mapping),
            StreamCommand::Rollover(rollover) => new(&rollover.index.mapping),
            StreamCommand::Resize(resize) => new(&resize.index.mapping),
            StreamCommand::Delete { .. } => Vec::new(),
        },
        Command::Snapshot(command) => match &**command {
            SnapshotCommand::StartRestore(restore) => restore.indices.iter().flat_map(|index| new(&index.mapping)).collect(),
            _ => Vec::new(),
        },
        Command::Group(command) => match &**command {
            GroupCommand::Put(put) => put.metadata.as_deref().map(taken).unwrap_or_default(),
            GroupCommand::TakeMetadata(command) => taken(command),
            _ => Vec::new(),
        },
        Command::Delay(command) => match &**command {
            DelayCommand::NoteMetadata(note) => replacing(&note.follower, &note.leader.mapping),
            DelayCommand::CrossFork(cross) => replacing(&cross.follower, &cross.leader.mapping),
            _ => Vec::new(),
        },
        _ => Vec::new(),
    }
}

/// Leaves out a merge that fails, which applying the command reports.
fn merged<'a>(command: &PutMapping, state: &'a ClusterState) -> Vec<Change<'a>> {
    let Ok(body) = json::parse(command.body.as_bytes()) else { return Vec::new() };
    let merge = |uuid: &IndexUuid| {
        let index = state.index_by_uuid(uuid)?;
        let mapping = index.mapping.merge(&body, &MappingRules::of_command(&index.settings)).ok()?;
        Some((Cow::Owned(mapping), Some(&*index.mapping)))
    };
    command.uuids.iter().filter_map(merge).collect()
}
