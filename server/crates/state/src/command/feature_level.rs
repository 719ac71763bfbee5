//! Makes a mapping update in an old Raft log fail as it did on the release that wrote it.

use crate::ClusterState;
use tandem_common::{Result, feature_level};
use tandem_mapping::{Mapping, level_3_feature};

/// Rejects a merged mapping with fields that nodes below level 3 rejected. They appended mapping
/// updates to the log unchecked, and one that failed on them must fail again when the log is
/// replayed.
pub(super) fn check_merged_mapping(state: &ClusterState, mapping: &Mapping) -> Result<()> {
    if state.feature_level >= feature_level::SEARCH_FIELD_TYPES {
        return Ok(());
    }
    let feature =
        level_3_feature(&serde_json::json!({"properties": mapping.to_json()["properties"]}));
    feature.map_or(Ok(()), |feature| {
        state.require_feature_level(feature_level::SEARCH_FIELD_TYPES, &feature)
    })
}

#[cfg(test)]
mod tests {
    use super::super::tests::{cluster_with, create, facts, joined_as};
    use super::super::{Command, CreateIndex, PutMapping, ReplaceMapping};
    use super::*;
    use crate::IndexOrigin;
    use tandem_common::settings::token_rule::TokenRule::{Original, Revised};

    fn cluster_at(feature_level: u32) -> ClusterState {
        ClusterState {
            feature_level,
            ..cluster_with(&[joined_as("n1", 1), Command::CreateIndex(create("a", 1, 0))])
        }
    }

    fn add_field(field_type: &str) -> Command {
        let body = serde_json::json!({"properties": {"f": {"type": field_type}}}).to_string();
        Command::PutMapping(PutMapping {
            uuids: vec![create("a", 1, 0).uuid],
            body,
        })
    }

    #[test]
    fn an_index_keeps_its_rule_for_tokens() {
        let mut old = create("b", 1, 0);
        let plain = CreateIndex {
            mapping: old.mapping.clone().with_token_rule(Revised),
            ..old.clone()
        };
        old.settings
            .set("index.analysis.filter.stems.type", "kstem");
        let new = CreateIndex {
            settings: old.settings.clone(),
            ..plain.clone()
        };
        for (level, index, expected) in [
            (10, &new, Original),
            (11, &new, Revised),
            (11, &plain, Revised),
            (11, &old, Original),
        ] {
            let mut state = cluster_at(level);
            Command::CreateIndex(index.clone())
                .apply(&mut state, &mut facts())
                .unwrap();
            let mut mapping = index
                .mapping
                .clone()
                .with_token_rule(if expected == Revised {
                    Original
                } else {
                    Revised
                });
            mapping.version += 1;
            let replace = ReplaceMapping {
                uuid: index.uuid.clone(),
                mapping,
                leader_position: None,
            };
            Command::ReplaceMapping(replace)
                .apply(&mut state, &mut facts())
                .unwrap();
            let made = &state.indices["b"];
            assert_eq!(made.mapping.token_rule(), expected, "{level}");
        }
    }

    #[test]
    fn an_index_keeps_the_rule_for_field_lengths_that_it_began_with() {
        let empty = create("b", 1, 0);
        let origin = IndexOrigin::Leader {
            alias: "east".into(),
            index: "b".into(),
            uuid: empty.uuid.clone(),
        };
        let of_old = CreateIndex {
            origin,
            ..empty.clone()
        };
        let of_new = CreateIndex {
            mapping: empty.mapping.discounting_overlaps(true),
            ..of_old.clone()
        };
        for (level, index, expected) in [
            (6, &empty, false),
            (7, &empty, true),
            (7, &of_old, false),
            (7, &of_new, true),
            (6, &of_new, false),
        ] {
            let mut state = cluster_at(level);
            Command::CreateIndex(index.clone())
                .apply(&mut state, &mut facts())
                .unwrap();
            let mut mapping = index.mapping.discounting_overlaps(!expected);
            mapping.version += 1;
            Command::ReplaceMapping(ReplaceMapping {
                uuid: index.uuid.clone(),
                mapping,
                leader_position: None,
            })
            .apply(&mut state, &mut facts())
            .unwrap();
            assert_eq!(
                state.indices["b"].mapping.discounts_overlaps(),
                expected,
                "{level} {:?}",
                index.origin
            );
        }
    }

    #[test]
    fn a_logged_mapping_update_of_level_12_fails_below_that_level() {
        for field in [
            serde_json::json!({"type": "version"}),
            serde_json::json!({"type": "long", "skip_list": true}),
            serde_json::json!({"type": "object", "disable_objects": true}),
            serde_json::json!({"type": "object", "dynamic": "false_allow_templates"}),
        ] {
            let body = serde_json::json!({"properties": {"f": field}});
            let mapping = Mapping::parse(&body, &tandem_mapping::MappingRules::default()).unwrap();
            let created = Command::CreateIndex(CreateIndex {
                mapping,
                ..create("b", 1, 0)
            });
            created.apply(&mut cluster_at(12), &mut facts()).unwrap();
            let logged = Command::PutMapping(PutMapping {
                uuids: vec![create("a", 1, 0).uuid],
                body: body.to_string(),
            });
            assert!(
                logged.apply(&mut cluster_at(11), &mut facts()).is_err(),
                "{body}"
            );
        }
    }

    #[test]
    fn a_logged_mapping_update_fails_here_if_it_fails_on_older_nodes() {
        assert!(
            add_field("percolator")
                .apply(&mut cluster_at(2), &mut facts())
                .is_err()
        );
        assert_eq!(
            add_field("percolator").apply(&mut cluster_at(3), &mut facts()),
            Ok(())
        );
    }
}
