//! The commands that change the cluster state, one per file.
//!
//! - *What it is*: everything that goes through Raft.
//! - *Types to know*: [`Command`].
//! - **Invariants**: `apply` is deterministic: no clock, randomness, I/O or iteration over a hash
//!   map. Times and random values travel in the log entry. A command that fails leaves the state
//!   untouched.
//! - *How it fails*: with an error for the submitter, the same on every node.
//! - *How it is tested*: by comparing the state before and after.

mod aliases;
pub mod alter;
pub mod archive;
pub mod ca_rotation;
mod changed;
pub mod chunk;
mod create_index;
pub mod delay;
mod delete_index;
mod disk_usage;
mod disks;
pub mod drills;
mod faulty_disks;
mod feature_level;
mod fence_guard;
pub mod groups;
mod identity;
mod index_state;
pub mod ingest;
mod kept_for_archive;
pub mod known_remotes;
pub mod lead;
mod leader_metadata;
pub mod lifecycle;
mod migration;
mod migration_step;
mod nodes;
pub mod notifications;
pub mod operations;
pub mod outbox;
mod overrides;
mod placement_trial;
pub mod promotions;
mod put_mapping;
mod replicas;
mod replication;
mod replication_delta;
mod replication_metadata;
mod replication_rules;
mod reroute;
mod retired;
pub mod revocation;
mod scripts;
mod search_pipelines;
pub mod security;
mod shards;
pub mod snapshots;
mod sources;
pub mod standby;
pub mod streams;
pub mod synchronous;
mod templates;
pub mod trust;
pub mod unsafe_bootstrap;
mod update_settings;
mod voting;
pub mod workload;

pub use crate::facts::Facts;
pub use crate::templates::NewTemplate;
pub use aliases::{AliasChange, UpdateAliases};
pub use changed::changed_by;
pub use chunk::Chunk;
pub use create_index::CreateIndex;
pub use delete_index::DeleteIndex;
pub use disk_usage::{DiskShortage, ShardRefused, UpdateDiskUsage};
pub use disks::UpdateDisks;
pub use faulty_disks::UpdateFaultyDisks;
pub use fence_guard::FenceRelease;
pub use identity::{take_identity, without_connections};
pub use index_state::SetIndexState;
pub use migration::{ChangeMigration, ChangePush};
pub use migration_step::{DroppedCopy, MigrationStep};
pub use nodes::{NewIncarnation, NodeJoined, NodeLeft};
pub use put_mapping::{PutMapping, ReplaceMapping};
pub use replication::{
    NoteContact, PauseReplication, ResumeReplication, StartReplication, StopReplication,
};
pub use replication_delta::{FinishDelta, FollowAgain, FollowFork, WantedDeltas};
pub use replication_metadata::{AbandonReplication, ChangeOverrides, SyncFollower};
pub use replication_rules::{DeleteFollowRule, NoteLeaderPosition, PauseFollowRule, PutFollowRule};
pub use reroute::{Reroute, RerouteCommand, RerouteExplanation};
pub use retired::RestoreRetired;
pub use scripts::{DeleteScript, PutScript};
pub use search_pipelines::{DeleteSearchPipelines, PutSearchPipeline};
pub use shards::{PrimaryClaim, ShardFailed, ShardStarted};
pub use sources::NoteReplacements;
pub use templates::{DeleteTemplates, PutTemplate, TemplateKind};
pub use update_settings::{Configure, UpdateClusterSettings, UpdateIndexSettings};
pub use voting::ChangeVotingExclusions;

use crate::ClusterState;
use serde::{Deserialize, Serialize};
use tandem_common::{Error, Result};

/// A change of the cluster state.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Command {
    /// Creates an index.
    CreateIndex(CreateIndex),
    /// Deletes indices.
    DeleteIndex(DeleteIndex),
    /// Adds a node, or replaces its previous process.
    NodeJoined(NodeJoined),
    /// Removes a node.
    NodeLeft(NodeLeft),
    /// Runs manual allocation commands and retries allocation.
    Reroute(Reroute),
    /// Adds fields to a mapping.
    PutMapping(PutMapping),
    /// Replaces a follower index's mapping with the leader's.
    ReplaceMapping(ReplaceMapping),
    /// Marks a copy as started.
    ShardStarted(ShardStarted),
    /// Marks a copy as failed.
    ShardFailed(ShardFailed),
    /// Takes a copy from a node that has no room for it.
    ShardRefused(Box<ShardRefused>),
    /// Updates cluster settings.
    UpdateClusterSettings(UpdateClusterSettings),
    /// Adopts the cluster settings from a new cluster manager's node configuration.
    Configure(Configure),
    /// Updates index settings.
    UpdateIndexSettings(UpdateIndexSettings),
    /// Updates aliases.
    UpdateAliases(UpdateAliases),
    /// Changes the voting configuration exclusions.
    ChangeVotingExclusions(ChangeVotingExclusions),
    /// Stores a template.
    PutTemplate(PutTemplate),
    /// Records which nodes are above a disk watermark.
    UpdateDisks(UpdateDisks),
    /// Records the usage of disks and the sizes of shards.
    UpdateDiskUsage(UpdateDiskUsage),
    /// Records which disks have a fault.
    UpdateFaultyDisks(UpdateFaultyDisks),
    /// Deletes templates.
    DeleteTemplates(DeleteTemplates),
    /// Opens or closes indices.
    SetIndexState(SetIndexState),
    /// Creates a follower of an index in another cluster.
    StartReplication(Box<StartReplication>),
    /// Pauses a follower index.
    PauseReplication(PauseReplication),
    /// Resumes a follower index.
    ResumeReplication(ResumeReplication),
    /// Promotes a follower to a regular index.
    StopReplication(StopReplication),
    /// Makes an existing index follow a leader whose history it shares.
    FollowAgain(Box<FollowAgain>),
    /// Records that a follower shard has finished its delta resync.
    FinishDelta(FinishDelta),
    /// Moves a follower onto its leader's forked history.
    FollowFork(Box<FollowFork>),
    /// Applies the leader's settings and aliases to a follower.
    SyncFollower(SyncFollower),
    /// Changes the follower settings that override the leader's.
    ChangeOverrides(ChangeOverrides),
    /// Deletes a follower whose leader index is gone.
    AbandonReplication(AbandonReplication),
    /// Adds an auto-follow rule.
    PutFollowRule(PutFollowRule),
    /// Pauses or resumes an auto-follow rule.
    PauseFollowRule(PauseFollowRule),
    /// Deletes an auto-follow rule.
    DeleteFollowRule(DeleteFollowRule),
    /// Stores a script.
    PutScript(PutScript),
    /// Deletes a stored script.
    DeleteScript(DeleteScript),
    /// Stores a search pipeline.
    PutSearchPipeline(PutSearchPipeline),
    /// Deletes search pipelines.
    DeleteSearchPipelines(DeleteSearchPipelines),
    /// Changes users, roles or the security configuration.
    Security(Box<security::SecurityCommand>),
    /// Changes ingest pipelines.
    Ingest(Box<ingest::IngestCommand>),
    /// Changes repositories, snapshots in progress or restores.
    Snapshot(Box<snapshots::SnapshotCommand>),
    /// Rolls over or resizes an index, or changes data streams.
    Stream(Box<streams::StreamCommand>),
    /// Changes workload groups.
    Workload(Box<workload::WorkloadCommand>),
    /// Changes lifecycle policies or managed indices.
    Lifecycle(Box<lifecycle::LifecycleCommand>),
    /// Changes join tokens, pairing codes or paired clusters.
    Trust(Box<trust::TrustCommand>),
    /// Stores the addresses and CAs that another cluster has announced.
    UpdateRemotes(Box<known_remotes::UpdateRemotes>),
    /// Revokes a cluster, or lifts that.
    Revocation(revocation::Revocation),
    /// Takes a step in the replacement of the generated CA.
    RotateCa(ca_rotation::RotateCa),
    /// Changes whether the writes of an index wait for a synchronous follower.
    Synchronous(Box<synchronous::SynchronousCommand>),
    /// Changes replication groups or their consistent points.
    Group(Box<groups::GroupCommand>),
    /// Changes what a delayed follower holds back.
    Delay(Box<delay::DelayCommand>),
    /// Changes the lead of a group, or the vote of this cluster.
    Lead(Box<lead::LeadCommand>),
    /// Makes a retired index a regular one.
    RestoreRetired(RestoreRetired),
    /// Changes a switchover, a failback or a rejoin.
    Operation(Box<operations::OperationCommand>),
    /// Promotes a follower on record, or changes the splits or the last readiness.
    Promotion(Box<promotions::PromotionCommand>),
    /// Changes drills or their schedules.
    #[serde(rename = "Rehearsal")]
    Drill(Box<drills::DrillCommand>),
    /// Changes notification channels.
    Channel(Box<notifications::ChannelCommand>),
    /// Changes the events that wait for a channel.
    Outbox(Box<outbox::OutboxCommand>),
    /// Changes the push of an index.
    Push(Box<ChangePush>),
    /// Changes a migration.
    Migration(Box<ChangeMigration>),
    /// Takes the deletions and alias changes of a migration's old cluster.
    MigrationStep(Box<MigrationStep>),
    /// Records how far a rule has taken the definitions of its leader.
    NoteLeaderPosition(NoteLeaderPosition),
    /// Records that a follower has caught up with its leader.
    NoteContact(NoteContact),
    /// Records what replaces a follower outside a group.
    NoteReplacements(NoteReplacements),
    /// Brings back a deleted definition.
    RestoreDefinition(Box<standby::RestoreDefinition>),
    /// Drops the deleted definitions with these ids.
    PurgeDefinitions(Vec<String>),
    /// Starts, stops or changes the archive.
    Archive(Box<archive::ArchiveCommand>),
    /// Records a delete or update by query for the archive.
    RecordByQuery(Box<crate::by_query::RecordByQuery>),
    /// Changes an online reindex.
    Alter(Box<alter::AlterCommand>),
    /// A part of another command, which is too large for one log entry.
    Chunk(Chunk),
}

impl Command {
    /// Returns the priority and source of the command in OpenSearch's wording. For display only.
    pub fn source(&self) -> (&'static str, String) {
        match self {
            Command::CreateIndex(command) => (
                "URGENT",
                format!("create-index [{}], cause [api]", command.name),
            ),
            Command::DeleteIndex(_) => ("URGENT", "delete-index".into()),
            Command::NodeJoined(command) => ("URGENT", format!("node-join[{}]", command.node)),
            Command::NodeLeft(command) => (
                "IMMEDIATE",
                format!("node-left[{} reason: {}]", command.node, command.reason),
            ),
            Command::Reroute(_) => ("HIGH", "cluster_reroute (api)".into()),
            Command::PutMapping(_) | Command::ReplaceMapping(_) => ("HIGH", "put-mapping".into()),
            Command::ShardStarted(command) => (
                "URGENT",
                format!("shard-started [{}][{}]", command.uuid, command.shard),
            ),
            Command::ShardFailed(command) => (
                "HIGH",
                format!("shard-failed [{}][{}]", command.uuid, command.shard),
            ),
            Command::ShardRefused(command) => (
                "HIGH",
                format!("shard-failed [{}][{}]", command.uuid, command.shard),
            ),
            Command::UpdateClusterSettings(_) | Command::Configure(_) => {
                ("IMMEDIATE", "cluster_update_settings".into())
            }
            Command::UpdateIndexSettings(_) => ("URGENT", "update-settings".into()),
            Command::UpdateAliases(_) => ("URGENT", "index-aliases".into()),
            Command::ChangeVotingExclusions(_) => {
                ("URGENT", "change-voting-config-exclusions".into())
            }
            Command::PutTemplate(_) => ("URGENT", "create-index-template".into()),
            Command::DeleteTemplates(_) => ("URGENT", "remove-index-template".into()),
            Command::SetIndexState(_) => ("URGENT", "open-or-close-indices".into()),
            Command::PutScript(command) => ("NORMAL", format!("put-script-{}", command.id)),
            Command::DeleteScript(command) => ("NORMAL", format!("delete-script-{}", command.id)),
            Command::PutSearchPipeline(command) => {
                ("NORMAL", format!("put-search-pipeline-{}", command.id))
            }
            Command::DeleteSearchPipelines(command) => (
                "NORMAL",
                format!("delete-search-pipeline-{}", command.pattern),
            ),
            Command::Security(command) => ("NORMAL", command.source()),
            Command::Ingest(command) => ("NORMAL", command.source()),
            Command::Snapshot(command) => ("NORMAL", command.source()),
            Command::Stream(command) => ("NORMAL", command.source()),
            Command::Workload(command) => ("NORMAL", command.source()),
            Command::Lifecycle(command) => ("NORMAL", command.source()),
            Command::Trust(command) => ("NORMAL", command.source()),
            Command::UpdateRemotes(_) => ("NORMAL", "update-remote-clusters".into()),
            Command::Revocation(_) => ("NORMAL", "update-revoked-clusters".into()),
            Command::RotateCa(_) => ("NORMAL", "rotate-ca".into()),
            Command::Channel(_) => ("NORMAL", "notification-channels".into()),
            Command::Outbox(_) => ("NORMAL", "notification-events".into()),
            Command::Archive(_) | Command::RecordByQuery(_) => ("NORMAL", "archive".into()),
            Command::Alter(_) => ("URGENT", "alter-index".into()),
            Command::Chunk(_) => ("NORMAL", "chunk of a large change".into()),
            Command::UpdateFaultyDisks(_) => ("IMMEDIATE", "fs-health-monitor".into()),
            Command::UpdateDisks(_) | Command::UpdateDiskUsage(_) => {
                ("HIGH", "disk-threshold-monitor".into())
            }
            Command::StartReplication(_)
            | Command::PauseReplication(_)
            | Command::ResumeReplication(_)
            | Command::StopReplication(_)
            | Command::FollowAgain(_)
            | Command::FinishDelta(_)
            | Command::FollowFork(_)
            | Command::SyncFollower(_)
            | Command::ChangeOverrides(_)
            | Command::AbandonReplication(_)
            | Command::Synchronous(_)
            | Command::Group(_)
            | Command::Delay(_)
            | Command::Lead(_)
            | Command::RestoreRetired(_)
            | Command::NoteLeaderPosition(_)
            | Command::NoteContact(_)
            | Command::NoteReplacements(_)
            | Command::RestoreDefinition(_)
            | Command::PurgeDefinitions(_)
            | Command::Operation(_)
            | Command::Promotion(_)
            | Command::Drill(_)
            | Command::Push(_)
            | Command::Migration(_)
            | Command::MigrationStep(_)
            | Command::PutFollowRule(_)
            | Command::PauseFollowRule(_)
            | Command::DeleteFollowRule(_) => ("URGENT", "replication".into()),
        }
    }

    /// Applies the command. On error, the state is unchanged.
    ///
    /// # Panics
    /// With debug assertions, if the command breaks an invariant of the state.
    pub fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let before = cfg!(debug_assertions).then(|| crate::invariants::Before::of(state));
        let outcome = self.apply_unchecked(state, facts);
        if let Some(Err(broken)) = before.map(|before| before.check(state)) {
            panic!("an invariant of the cluster state is broken: {broken}, after {self:?}");
        }
        outcome
    }

    fn apply_unchecked(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        self.check_standby(state)?;
        operations::refuse_fenced(state, self)?;
        migration_step::refuse_fenced(state, self)?;
        let had_copies_as_standby =
            state.followed_standby_group().is_some() && !state.analysis_files.is_empty();
        let definitions = standby::definitions_before(state, self);
        let security = state.noted_security();
        let removals = standby::alias_removals(state, self);
        let notes = standby::notes_of(state, self);
        let unarchived = kept_for_archive::deleted_by(state, self);
        fence_guard::guarded(self, state, |state| {
            drills::dispatch_beside_branches(self, state, facts)
        })?;
        for deleted in unarchived {
            deleted.keep(state, facts)?;
        }
        if let Some(before) = definitions {
            standby::keep_deleted(state, facts, &before, false);
        }
        if let Some(before) = security {
            state.note_credential_changes(&before);
        }
        if let Some(removals) = removals {
            standby::note_removed_aliases(state, facts, removals);
        }
        standby::keep_notes(state, facts, notes);
        if had_copies_as_standby && state.followed_standby_group().is_none() {
            std::sync::Arc::make_mut(&mut state.analysis_files).standby_until_millis =
                facts.at_millis;
        }
        alter::retreat_if_disturbed(state);
        unsafe_bootstrap::release_followed_groups(state);
        crate::allocation::release_old_indices(state);
        Ok(())
    }

    fn dispatch(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        match self {
            Command::CreateIndex(command) => command.apply(state, facts),
            Command::DeleteIndex(command) => {
                command.apply(state).map(|()| sources::place_aliases(state))
            }
            Command::NodeJoined(command) => command.apply(state, facts),
            Command::NodeLeft(command) => command.apply(state, facts),
            Command::Reroute(command) => command.apply(state, facts),
            Command::PutMapping(command) => command.apply(state),
            Command::ReplaceMapping(command) => command.apply(state),
            Command::ShardStarted(command) => command.apply(state, facts),
            Command::ShardFailed(command) => command.apply(state, facts),
            Command::ShardRefused(command) => command.apply(state, facts),
            Command::UpdateClusterSettings(command) => command.apply(state, facts),
            Command::Configure(command) => command.apply(state, facts),
            Command::UpdateIndexSettings(command) => command.apply(state, facts),
            Command::UpdateAliases(command) => command
                .apply(state)
                .map(|()| sources::release_aliases(state)),
            Command::ChangeVotingExclusions(command) => command.apply(state),
            Command::UpdateFaultyDisks(command) => command.apply(state, facts),
            Command::UpdateDisks(command) => command.apply(state, facts),
            Command::UpdateDiskUsage(command) => command.apply(state, facts),
            Command::PutTemplate(command) => command.apply(state),
            Command::DeleteTemplates(command) => command.apply(state),
            Command::SetIndexState(command) => command.apply(state, facts),
            Command::StartReplication(command) => command
                .apply(state, facts)
                .map(|()| sources::place_aliases(state)),
            Command::PauseReplication(command) => command.apply(state, facts),
            Command::ResumeReplication(command) => command
                .apply(state)
                .map(|()| sources::release_aliases(state)),
            Command::StopReplication(command) => sources::stop(state, command),
            Command::FollowAgain(command) => command
                .apply(state, facts)
                .map(|()| sources::release_aliases(state)),
            Command::FinishDelta(command) => command.apply(state, facts),
            Command::FollowFork(command) => command.apply(state),
            Command::SyncFollower(command) => command
                .apply(state, facts)
                .map(|()| sources::place_aliases(state)),
            Command::ChangeOverrides(command) => command.apply(state, facts),
            Command::AbandonReplication(command) => command
                .apply(state, facts)
                .map(|()| sources::place_aliases(state)),
            Command::PutFollowRule(command) => command.apply(state),
            Command::PauseFollowRule(command) => command.apply(state),
            Command::DeleteFollowRule(command) => command.apply(state),
            Command::PutScript(command) => command.apply(state),
            Command::DeleteScript(command) => command.apply(state),
            Command::PutSearchPipeline(command) => command.apply(state),
            Command::DeleteSearchPipelines(command) => command.apply(state),
            Command::Security(command) => command.apply(state, facts),
            Command::Ingest(command) => command.apply(state, facts),
            Command::Snapshot(command) => command.apply(state, facts),
            Command::Stream(command) => command.apply(state, facts),
            Command::Workload(command) => command.apply(state, facts),
            Command::Lifecycle(command) => command.apply(state, facts),
            Command::UpdateRemotes(command) => command.apply(state, facts),
            Command::Revocation(command) => {
                command.apply(state);
                Ok(())
            }
            Command::RotateCa(command) => command.apply(state),
            Command::Trust(command) => command.apply(state, facts),
            Command::Synchronous(command) => command.apply(state, facts),
            Command::Group(command) => command.apply(state, facts),
            Command::Delay(command) => command.apply(state, facts),
            Command::Lead(command) => command.apply(state, facts),
            Command::RestoreRetired(command) => command.apply(state, facts),
            Command::Operation(command) => command.apply(state, facts),
            Command::Promotion(command) => command.apply(state, facts),
            Command::Drill(command) => command.apply(state, facts),
            Command::Channel(command) => command.apply(state),
            Command::Outbox(command) => command.apply(state),
            Command::Push(command) => command.apply(state),
            Command::Migration(command) => command.apply(state),
            Command::MigrationStep(command) => command.apply(state, facts),
            Command::NoteLeaderPosition(command) => command.apply(state, facts),
            Command::NoteContact(command) => command.apply(state),
            Command::NoteReplacements(command) => command.apply(state),
            Command::RestoreDefinition(command) => command.apply(state),
            Command::PurgeDefinitions(ids) => standby::purge(state, ids),
            Command::Archive(command) => command.apply(state, facts),
            Command::RecordByQuery(command) => command.apply(state, facts),
            Command::Alter(command) => command.apply(state, facts),
            Command::Chunk(_) => Err(Error::internal("a chunk cannot be applied by itself")),
        }
    }
}

#[cfg(test)]
mod tests;
