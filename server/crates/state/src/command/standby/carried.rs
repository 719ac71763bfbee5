//! Tells which commands change a definition that a standby takes from its leader. The standby
//! refuses them, and the leader of a synchronous group acknowledges them when the standby has the
//! result.

use crate::command::archive::ArchiveCommand;
use crate::command::groups::GroupCommand;
use crate::command::lifecycle::LifecycleCommand;
use crate::command::security::SecurityCommand;
use crate::command::snapshots::{PolicyCommand, SnapshotCommand};
use crate::command::streams::StreamCommand;
use crate::command::{AliasChange, Command, CreateIndex, UpdateClusterSettings};
use crate::groups::Group;
use crate::security::Change;
use crate::standby::{OWN_ADMINISTRATOR, OwnEntries, holds_saved_objects, is_carried_setting};
use crate::streams::split_backing_name;
use crate::{ClusterState, IndexMetadata};
use std::sync::Arc;
use tandem_common::settings::catalogue::INDEX_HIDDEN;
use tandem_common::wording::named_group;
use tandem_common::{Error, IndexUuid, Result, feature_level};

impl Command {
    /// Names the carried definitions that the command changes. `None` if there are none, or no
    /// group has the option `standby`.
    pub fn carried_definitions(&self, state: &ClusterState) -> Option<String> {
        let group = state.standby_group()?;
        let named = |what: &str| Some(what.to_owned());
        match self {
            Command::PutTemplate(_) | Command::DeleteTemplates(_) => named("templates"),
            Command::PutScript(_) | Command::DeleteScript(_) => named("stored scripts"),
            Command::PutSearchPipeline(_) | Command::DeleteSearchPipelines(_) => {
                named("search pipelines")
            }
            Command::Ingest(_) => named("ingest pipelines"),
            Command::Workload(_) => named("workload groups"),
            Command::Channel(_) => named("notification channels"),
            Command::Group(command) if matches!(**command, GroupCommand::FilesChanged(_)) => {
                named("analysis files")
            }
            Command::Archive(command)
                if matches!(**command, ArchiveCommand::Start(_) | ArchiveCommand::Stop) =>
            {
                named("the archive")
            }
            Command::RestoreDefinition(command) => Some(format!(
                "{} [{}]",
                command.definition.kind, command.definition.name
            )),
            Command::CreateIndex(index) if holds_saved_objects(&index.name) => {
                named("saved objects")
            }
            Command::UpdateClusterSettings(command) => in_settings(state, command),
            Command::Security(command) => in_security(state, group, command),
            Command::Lifecycle(command) => in_lifecycle(state, group, command),
            Command::Snapshot(command) => match &**command {
                SnapshotCommand::PutRepository(..) | SnapshotCommand::DeleteRepositories(_) => {
                    named("repositories")
                }
                SnapshotCommand::Policy(name, PolicyCommand::Put(..) | PolicyCommand::Delete) => {
                    Some(format!("snapshot policy [{name}]"))
                }
                SnapshotCommand::StartRestore(restore) if restore.global_state.is_some() => {
                    named("the global state")
                }
                SnapshotCommand::StartRestore(restore)
                    if restore
                        .archive
                        .as_ref()
                        .is_some_and(|from| !from.definitions.is_empty()) =>
                {
                    named("definitions")
                }
                _ => None,
            },
            _ => None,
        }
    }

    /// Refuses a command that a group with the option `standby` rules out.
    pub(in crate::command) fn check_standby(&self, state: &ClusterState) -> Result<()> {
        let Some(group) = state.standby_group() else {
            return Ok(());
        };
        // The leader needs them too: it may become the standby without a person.
        let roles = state
            .candidacy(&group.name)
            .and_then(|candidacy| candidacy.record().terms.roles.as_ref());
        let is_needed = |change: &&Change| match change {
            Change::User(name, None) => name == OWN_ADMINISTRATOR,
            Change::Role(name, None) => roles.is_some_and(|roles| roles.follower == *name),
            _ => false,
        };
        if let Command::Security(command) = self
            && let SecurityCommand::Change { changes, .. } = &**command
            && let Some((kind, name)) = changes.iter().find(is_needed).map(Change::target)
        {
            let group = &group.name;
            return Err(Error::illegal_argument(format!(
                "{kind} [{name}] cannot be deleted while {} has the option [standby]",
                named_group(group)
            )));
        }
        if !group.is_followed() {
            return Ok(());
        }
        self.carried_definitions(state)
            .map_or(Ok(()), |what| state.refuse_on_standby(&what))?;
        // The leader may create an index of that name at any time. This one would then be retired,
        // with the writes that it has taken.
        let is_covered = |index: &&CreateIndex| {
            state.feature_level >= feature_level::STANDBY_PATTERN && group.would_cover(state, index)
        };
        self.created_index()
            .filter(is_covered)
            .map_or(Ok(()), |index| {
                state.refuse_on_standby(&format!("index [{}]", index.name))
            })
    }

    /// Returns the regular index that the command creates, unless it is restored.
    pub fn created_index(&self) -> Option<&CreateIndex> {
        match self {
            Command::CreateIndex(index) => Some(index),
            Command::Stream(command) => match &**command {
                StreamCommand::Create { index, .. } => Some(index),
                StreamCommand::Rollover(command) => Some(&command.index),
                StreamCommand::Resize(command) => Some(&command.index),
                StreamCommand::Delete { .. } => None,
            },
            _ => None,
        }
    }

    /// Returns the indices that the command deletes, except followers and retired ones.
    pub(in crate::command) fn deleted_indices<'a>(
        &self,
        state: &'a ClusterState,
    ) -> Vec<&'a Arc<IndexMetadata>> {
        let mut found: Vec<&'a Arc<IndexMetadata>> = Vec::new();
        match self {
            Command::DeleteIndex(command) => found.extend(
                command
                    .uuids
                    .iter()
                    .filter_map(|uuid| state.index_by_uuid(uuid)),
            ),
            Command::UpdateAliases(command) => {
                found.extend(command.changes.iter().filter_map(|change| match change {
                    AliasChange::RemoveIndex { uuid } => state.index_by_uuid(uuid),
                    AliasChange::Add { .. } | AliasChange::Remove { .. } => None,
                }))
            }
            Command::Stream(command) => {
                if let StreamCommand::Delete { names } = &**command {
                    let streams = names.iter().filter_map(|name| state.data_streams.get(name));
                    found.extend(streams.flat_map(|stream| state.backing_indices(stream)));
                }
            }
            _ => {}
        }
        found.retain(|index| state.is_leader_index(index) && !state.is_retired(index));
        found
    }
}

impl Group {
    /// Whether a new index of this cluster has a name that a member could need.
    pub fn would_cover(&self, state: &ClusterState, index: &CreateIndex) -> bool {
        let is_hidden =
            INDEX_HIDDEN.get(&index.settings) && split_backing_name(&index.name).is_none();
        !is_hidden
            && !state.is_drill_name(&index.name)
            && Group {
                rule: Arc::new(self.local_rule()),
                ..Group::default()
            }
            .covers_name(&index.name)
    }
}

fn in_settings(state: &ClusterState, command: &UpdateClusterSettings) -> Option<String> {
    // A key with a wildcard removes settings that the command does not name.
    let mut after = state.persistent.clone();
    after.apply(&command.persistent);
    let mut keys = after
        .iter()
        .chain(state.persistent.iter())
        .map(|(key, _)| key);
    let key = keys.find(|key| {
        is_carried_setting(key)
            && (after.get(key) != state.persistent.get(key) || is_awaited(state, command, key))
    })?;
    Some(format!("persistent setting [{key}]"))
}

/// Whether a leader sets a key again. The first request may have timed out before the standby had
/// the value.
fn is_awaited(state: &ClusterState, command: &UpdateClusterSettings, key: &str) -> bool {
    state.followed_standby_group().is_none() && command.persistent.get(key).is_some()
}

fn in_security(state: &ClusterState, group: &Group, command: &SecurityCommand) -> Option<String> {
    let changes = match command {
        SecurityCommand::Initialize(_) => return None,
        SecurityCommand::Rehash { user, .. } => {
            return (user != OWN_ADMINISTRATOR).then(|| format!("internalusers [{user}]"));
        }
        SecurityCommand::Change { changes, .. } => changes,
    };
    let own = if group.is_followed() {
        OwnEntries::of(state)
    } else {
        OwnEntries::default()
    };
    let is_carried = |change: &&Change| match change {
        Change::User(name, _) | Change::FormerUser(name, _) => name != OWN_ADMINISTRATOR,
        Change::Role(name, _) => !own.roles.contains(name),
        Change::ActionGroup(name, _) => !own.action_groups.contains(name),
        Change::RoleMapping(..) | Change::ApiToken(..) | Change::Tenant(..) | Change::Config(_) => {
            true
        }
        Change::NodesDn(..) | Change::Audit(_) => false,
    };
    changes
        .iter()
        .find(is_carried)
        .map(Change::target)
        .map(|(kind, name)| format!("{kind} [{name}]"))
}

fn in_lifecycle(state: &ClusterState, group: &Group, command: &LifecycleCommand) -> Option<String> {
    let indices: &[IndexUuid] = match command {
        LifecycleCommand::PutPolicy { id, .. } | LifecycleCommand::DeletePolicy(id) => {
            return Some(format!("policy [{id}]"));
        }
        LifecycleCommand::Attach { indices, .. }
        | LifecycleCommand::Detach(indices)
        | LifecycleCommand::ChangePolicy(indices, _) => indices,
        LifecycleCommand::Advance { index, .. } | LifecycleCommand::Continue { index, .. } => {
            std::slice::from_ref(index)
        }
        LifecycleCommand::Backdate(ages) => &Vec::from_iter(ages.keys().cloned()),
        LifecycleCommand::DeletingFollowerOf(_) => return None,
    };
    let mut indices = indices.iter().filter_map(|uuid| state.index_by_uuid(uuid));
    let member = indices.find(|index| {
        state
            .group_of(index)
            .is_some_and(|found| found.name == group.name)
    })?;
    Some(format!("the policy of index [{}]", member.name))
}
