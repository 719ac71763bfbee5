//! Keeps commands out of the Raft log that a node of an earlier release cannot read or would apply differently.

use super::alter::AlterCommand;
use super::groups::GroupCommand;
use super::ingest::IngestCommand;
use super::{Command, NewTemplate, new_mappings};
use crate::ClusterState;
use crate::standby::follower_level::{TemplateContent, processor_unknown_at};
use tandem_common::{Result, feature_level};
use tandem_mapping::{Mapping, level_3_feature};

impl Command {
    /// Rejects a command that needs a higher feature level than the cluster has.
    pub fn check_feature_level(&self, state: &ClusterState) -> Result<()> {
        if matches!(self, Command::Group(command) if matches!(**command, GroupCommand::RemovePair(_))) {
            state.require_feature_level(feature_level::PAIR_OPERATIONS, "the removal of a pair")?;
        }
        if matches!(self, Command::Group(command) if matches!(**command, GroupCommand::NoteStandby(_))) {
            state.require_feature_level(feature_level::REPLACED_LEADERS, "[refuse_writes_if_replaced]")?;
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
        if matches!(self, Command::Alter(_)) {
            state.require_feature_level(feature_level::ALTER, "online reindex")?;
        }
        if matches!(self, Command::Alter(command) if matches!(**command, AlterCommand::Queue(..))) {
            state.require_feature_level(feature_level::ALTER_QUEUES, "an alter of several indices")?;
        }
        if matches!(self, Command::Outbox(_)) {
            state.require_feature_level(feature_level::UNSENT_EVENTS, "the events that wait for a channel")?;
        }
        if matches!(self, Command::RecordByQuery(_)) {
            state.require_feature_level(feature_level::BY_QUERY_RECORDS, "the records of deletes and updates by query")?;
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
        Ok(())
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
    use super::super::{CreateIndex, PutMapping, ReplaceMapping};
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
    fn an_index_keeps_its_rule_for_tokens() {
        let mut old = create("b", 1, 0);
        let plain = CreateIndex { mapping: old.mapping.clone().with_token_rule(Revised), ..old.clone() };
        old.settings.set("index.analysis.filter.stems.type", "kstem");
        let new = CreateIndex { settings: old.settings.clone(), ..plain.clone() };
        for (level, index, expected) in [(10, &new, Original), (11, &new, Revised), (11, &plain, Revised), (11, &old, Original)] {
            let mut state = cluster_at(level);
            Command::CreateIndex(index.clone()).apply(&mut state, &mut facts()).unwrap();
            let mut mapping = index.mapping.clone().with_token_rule(if expected == Revised { Original } else { Revised });
            mapping.version += 1;
            let replace = ReplaceMapping { uuid: index.uuid.clone(), mapping, leader_position: None };
            Command::ReplaceMapping(replace).apply(&mut state, &mut facts()).unwrap();
            let made = &state.indices["b"];
            assert_eq!(made.mapping.token_rule(), expected, "{level}");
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
