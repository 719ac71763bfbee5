//! Keeps commands out of the Raft log that a node of an earlier release cannot read or would apply differently.

use super::alter::AlterCommand;
use super::groups::GroupCommand;
use super::ingest::IngestCommand;
use super::snapshots::SnapshotCommand;
use super::{Command, NewTemplate, new_mappings};
use crate::ClusterState;
use crate::standby::follower_level::{TemplateContent, processor_unknown_at};
use tandem_common::{IndexUuid, Result, feature_level};
use tandem_mapping::{Mapping, level_3_feature, level_11_spelling};

impl Command {
    /// Rejects a command that needs a higher feature level than the cluster has.
    pub fn check_feature_level(&self, state: &ClusterState) -> Result<()> {
        if matches!(self, Command::Group(command) if matches!(**command, GroupCommand::SetAloneAfter(_))) {
            state.require_feature_level(feature_level::GROUP_ALONE_AFTER, "[alone_after] of a replication group")?;
        }
        if matches!(self, Command::Group(command) if matches!(**command, GroupCommand::RemovePair(_))) {
            state.require_feature_level(feature_level::PAIR_OPERATIONS, "the removal of a pair")?;
        }
        if matches!(self, Command::Group(command) if matches!(**command, GroupCommand::NoteStandby(_))) {
            state.require_feature_level(feature_level::REPLACED_LEADERS, "[refuse_writes_if_replaced]")?;
        }
        if matches!(self, Command::NoteLeaderPosition(_) | Command::RestoreDefinition(_) | Command::PurgeDefinitions(_)) {
            state.require_feature_level(feature_level::KEPT_DELETIONS, "deleted indices and definitions")?;
        }
        if matches!(self, Command::Revocation(_)) {
            state.require_feature_level(feature_level::REVOKED_CLUSTERS, "the revocation of a cluster")?;
        }
        if matches!(self, Command::RotateCa(_)) {
            state.require_feature_level(feature_level::CA_ROTATION, "the rotation of the CA")?;
        }
        if matches!(self, Command::UpdateRemotes(_)) {
            state.require_feature_level(feature_level::PAIR_OPERATIONS, "the addresses of remote clusters")?;
        }
        if matches!(self, Command::UpdateFaultyDisks(_)) {
            state.require_feature_level(feature_level::DISK_FAULTS, "the faults of disks")?;
        }
        if matches!(self, Command::UpdateDiskUsage(_) | Command::ShardRefused(_)) {
            state.require_feature_level(feature_level::DISK_USAGE, "the sizes of shards")?;
        }
        if matches!(self, Command::Promotion(_)) {
            state.require_feature_level(feature_level::PROMOTION_RECORDS, "the records of promotions")?;
        }
        if matches!(self, Command::NoteContact(_) | Command::NoteReplacements(_)) {
            state.require_feature_level(feature_level::REPLACEMENTS, "the contacts and replacements of followers")?;
        }
        let is_of_archive = |command: &SnapshotCommand| match command {
            SnapshotCommand::StartRestore(restore) => restore.archive.is_some(),
            other => matches!(other, SnapshotCommand::TurnOn(_)),
        };
        if matches!(self, Command::Archive(_)) || matches!(self, Command::Snapshot(command) if is_of_archive(command)) {
            state.require_feature_level(feature_level::ARCHIVE, "the archive")?;
        }
        if matches!(self, Command::Alter(_)) {
            state.require_feature_level(feature_level::ALTER, "online reindex")?;
        }
        if matches!(self, Command::Alter(command) if matches!(**command, AlterCommand::Queue(..))) {
            state.require_feature_level(feature_level::ALTER_QUEUES, "an alter of several indices")?;
        }
        if matches!(self, Command::RecordByQuery(_)) {
            state.require_feature_level(feature_level::BY_QUERY_RECORDS, "the records of deletes and updates by query")?;
        }
        if matches!(self, Command::Rehearsal(_)) {
            state.require_feature_level(feature_level::REHEARSALS, "rehearsals")?;
        }
        if matches!(self, Command::MigrationStep(_)) {
            state.require_feature_level(feature_level::MIGRATION_PATTERN, "keeping the copies that a migration replaces")?;
        }
        if let Command::Snapshot(command) = self
            && let SnapshotCommand::StartRestore(restore) = &**command
            && let Some(tokens) = restore.indices.iter().find_map(|index| index.tokens_unknown_at(state.feature_level))
        {
            state.require_feature_level(feature_level::TOKEN_RULE, &tokens)?;
        }
        if let Command::Ingest(command) = self
            && let IngestCommand::Put { definition, .. } = &**command
            && let Some((processor, needed)) = processor_unknown_at(definition, state.feature_level)
        {
            state.require_feature_level(needed, processor)?;
        }
        if let Some(feature) = level_12_feature(self, state) {
            state.require_feature_level(feature_level::MAPPINGS_AFTER_3_1, &feature)?;
        }
        level_11_field(self, state).map_or(Ok(()), |field| state.require_feature_level(feature_level::FIELD_NAMES, &field))
    }
}

/// Names a part of a mapping or template of a command that needs level 12, in a cluster that is below it.
fn level_12_feature(command: &Command, state: &ClusterState) -> Option<String> {
    if state.feature_level >= feature_level::MAPPINGS_AFTER_3_1 {
        return None;
    }
    match command {
        Command::PutTemplate(command) => match &command.template {
            NewTemplate::Component(component) => TemplateContent::from_parts(Some(&component.template)).level_12_feature(),
            NewTemplate::Composable(composable) => TemplateContent::from_parts(composable.template.as_ref()).level_12_feature(),
            NewTemplate::Legacy(legacy) => TemplateContent::from_legacy(legacy).level_12_feature(),
        },
        // Its merge refuses them at every level.
        Command::PutMapping(_) => None,
        _ => new_mappings::of(command, state).into_iter().find_map(|(mapping, _)| mapping.level_12_feature()),
    }
}

/// Names a field of level 11 that a command adds to an index, in a cluster that is below it.
fn level_11_field(command: &Command, state: &ClusterState) -> Option<String> {
    if state.feature_level >= feature_level::FIELD_NAMES {
        return None;
    }
    // A template keeps its JSON. All other mappings have lost the dots at the end of their names.
    if let Command::PutTemplate(command) = command {
        return level_11_spelling(match &command.template {
            NewTemplate::Component(component) => component.template.mappings.as_ref()?,
            NewTemplate::Composable(composable) => composable.template.as_ref()?.mappings.as_ref()?,
            NewTemplate::Legacy(legacy) => &legacy.mappings,
        });
    }
    let none = Mapping::default();
    // A follower cannot refuse its leader's documents, so it stops only for a name that would fail its shards.
    let find: fn(&Mapping, &Mapping) -> Option<String> =
        if copies_leader(command, state) { Mapping::level_11_added_fatal_field } else { Mapping::level_11_field };
    new_mappings::of(command, state).into_iter().find_map(|(mapping, known)| find(&mapping, known.unwrap_or(&none)))
}

/// Whether the mappings of a command are those of leader indices.
fn copies_leader(command: &Command, state: &ClusterState) -> bool {
    let is_follower = |uuid: &IndexUuid| {
        state.index_by_uuid(uuid).is_some_and(|index| state.replications.get(&index.name).is_some_and(|entry| entry.follows(index)))
    };
    match command {
        Command::PutMapping(command) => command.uuids.iter().all(is_follower),
        Command::ReplaceMapping(command) => is_follower(&command.uuid),
        Command::StartReplication(_)
        | Command::ResumeReplication(_)
        | Command::FollowFork(_)
        | Command::FollowAgain(_)
        | Command::Group(_)
        | Command::Delay(_) => true,
        _ => false,
    }
}

/// Rejects a merged mapping with fields that nodes below level 3 rejected. They appended mapping updates to the log unchecked, and one that
/// failed on them must fail again when the log is replayed.
pub(super) fn check_merged_mapping(state: &ClusterState, mapping: &Mapping) -> Result<()> {
    if state.feature_level >= feature_level::SEARCH_FIELD_TYPES {
        return Ok(());
    }
    let feature = level_3_feature(&serde_json::json!({"properties": mapping.to_json()["properties"]}));
    feature.map_or(Ok(()), |feature| state.require_feature_level(feature_level::SEARCH_FIELD_TYPES, &feature))
}

#[cfg(test)]
mod tests {
    use super::super::tests::{cluster_with, create, facts, joined_as};
    use super::super::{CreateIndex, FollowFork, PutMapping, ReplaceMapping, WantedDeltas};
    use super::*;
    use crate::IndexOrigin;
    use tandem_common::settings::token_rule::TokenRule::{Original, Revised};

    fn cluster_at(feature_level: u32) -> ClusterState {
        ClusterState { feature_level, ..cluster_with(&[joined_as("n1", 1), Command::CreateIndex(create("a", 1, 0))]) }
    }

    fn add_field(field_type: &str) -> Command {
        let body = serde_json::json!({"properties": {"f": {"type": field_type}}}).to_string();
        Command::PutMapping(PutMapping { uuids: vec![create("a", 1, 0).uuid], body })
    }

    #[test]
    fn new_field_names_wait_for_the_last_node_but_do_not_block_an_index_that_has_one() {
        let uuid = create("a", 1, 0).uuid;
        let body = |name: &str| serde_json::json!({"properties": {name: {"type": "long"}}});
        let add = |name: &str| Command::PutMapping(PutMapping { uuids: vec![uuid.clone()], body: body(name).to_string() });
        let mapping = Mapping::parse(&body("-a"), &tandem_mapping::MappingRules::default()).unwrap();
        let created = Command::CreateIndex(CreateIndex { mapping: mapping.clone(), ..create("b", 1, 0) });
        for command in [add("-a"), created, Command::ReplaceMapping(ReplaceMapping { uuid: uuid.clone(), mapping, leader_position: None })]
        {
            assert!(command.check_feature_level(&cluster_at(10)).is_err(), "{command:?}");
            assert_eq!(command.check_feature_level(&cluster_at(11)), Ok(()));
        }
        let mut state = cluster_at(10);
        add("-a").apply(&mut state, &mut facts()).unwrap();
        assert_eq!(add("b").check_feature_level(&state), Ok(()));
        assert!(add("-b").check_feature_level(&state).is_err());
    }

    #[test]
    fn a_follower_below_the_level_takes_its_leaders_names_unless_they_are_fatal() {
        for (name, is_fatal) in [("-a", true), ("a\0", false)] {
            let body = serde_json::json!({"properties": {name: {"type": "long"}}});
            let mapping = Mapping::parse(&body, &tandem_mapping::MappingRules::default()).unwrap();
            let deltas = WantedDeltas { mapping: Some(mapping.clone()), ..WantedDeltas::default() };
            let copied = Command::FollowFork(Box::new(FollowFork { follower_index: "a".into(), epoch: 0, deltas }));
            assert_eq!(copied.check_feature_level(&cluster_at(10)).is_err(), is_fatal, "{name}");
            let own = Command::ReplaceMapping(ReplaceMapping { uuid: create("a", 1, 0).uuid, mapping, leader_position: None });
            assert!(own.check_feature_level(&cluster_at(10)).is_err(), "{name}");
        }
    }

    #[test]
    fn an_index_keeps_its_rule_for_tokens_and_is_not_followed_by_a_cluster_that_would_make_others() {
        let mut old = create("b", 1, 0);
        let plain = CreateIndex { mapping: old.mapping.clone().with_token_rule(Revised), ..old.clone() };
        old.settings.set("index.analysis.filter.stems.type", "kstem");
        let new = CreateIndex { settings: old.settings.clone(), ..plain.clone() };
        for (level, index, expected, is_followed_at_10) in
            [(10, &new, Original, true), (11, &new, Revised, false), (11, &plain, Revised, true), (11, &old, Original, true)]
        {
            let mut state = cluster_at(level);
            Command::CreateIndex(index.clone()).apply(&mut state, &mut facts()).unwrap();
            let mut mapping = index.mapping.clone().with_token_rule(if expected == Revised { Original } else { Revised });
            mapping.version += 1;
            let replace = ReplaceMapping { uuid: index.uuid.clone(), mapping, leader_position: None };
            Command::ReplaceMapping(replace).apply(&mut state, &mut facts()).unwrap();
            let made = &state.indices["b"];
            assert_eq!(made.mapping.token_rule(), expected, "{level}");
            assert_eq!([made.check_follower_level(10).is_ok(), made.check_copy_level(10).is_ok()], [is_followed_at_10; 2]);
            assert!(made.check_follower_level(11).is_ok());
        }
    }

    #[test]
    fn an_index_keeps_the_rule_for_field_lengths_that_it_began_with() {
        let empty = create("b", 1, 0);
        let origin = IndexOrigin::Leader { alias: "east".into(), index: "b".into(), uuid: empty.uuid.clone() };
        let of_old = CreateIndex { origin, ..empty.clone() };
        let of_new = CreateIndex { mapping: empty.mapping.discounting_overlaps(true), ..of_old.clone() };
        for (level, index, expected) in
            [(6, &empty, false), (7, &empty, true), (7, &of_old, false), (7, &of_new, true), (6, &of_new, false)]
        {
            let mut state = cluster_at(level);
            Command::CreateIndex(index.clone()).apply(&mut state, &mut facts()).unwrap();
            let mut mapping = index.mapping.discounting_overlaps(!expected);
            mapping.version += 1;
            Command::ReplaceMapping(ReplaceMapping { uuid: index.uuid.clone(), mapping, leader_position: None })
                .apply(&mut state, &mut facts())
                .unwrap();
            assert_eq!(state.indices["b"].mapping.discounts_overlaps(), expected, "{level} {:?}", index.origin);
        }
    }

    #[test]
    fn mappings_of_level_12_wait_for_the_last_node_and_for_the_follower() {
        for field in [
            serde_json::json!({"type": "version"}),
            serde_json::json!({"type": "long", "skip_list": true}),
            serde_json::json!({"type": "object", "disable_objects": true}),
            serde_json::json!({"type": "object", "dynamic": "false_allow_templates"}),
        ] {
            let body = serde_json::json!({"properties": {"f": field}});
            let mapping = Mapping::parse(&body, &tandem_mapping::MappingRules::default()).unwrap();
            let created = Command::CreateIndex(CreateIndex { mapping, ..create("b", 1, 0) });
            assert_eq!([11, 12].map(|level| created.check_feature_level(&cluster_at(level)).is_ok()), [false, true], "{body}");
            let mut state = cluster_at(12);
            created.apply(&mut state, &mut facts()).unwrap();
            assert_eq!([11, 12].map(|level| state.indices["b"].check_follower_level(level).is_ok()), [false, true], "{body}");
            let logged = Command::PutMapping(PutMapping { uuids: vec![create("a", 1, 0).uuid], body: body.to_string() });
            assert!(logged.apply(&mut cluster_at(11), &mut facts()).is_err(), "{body}");
        }
    }

    #[test]
    fn a_logged_mapping_update_fails_here_if_it_fails_on_older_nodes() {
        assert!(add_field("percolator").apply(&mut cluster_at(2), &mut facts()).is_err());
        assert_eq!(add_field("percolator").apply(&mut cluster_at(3), &mut facts()), Ok(()));
    }
}
