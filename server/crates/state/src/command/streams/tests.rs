//! Tests that apply data stream, rollover and resize commands and check the resulting state.

use super::*;
use crate::command::tests::{cluster_with, create, facts, joined_as};
use crate::command::{Command, DeleteTemplates, NewTemplate, PutTemplate, TemplateKind};
use crate::streams::{DataStreamTemplate, backing_index_name};
use crate::{AliasMetadata, FEATURE_LEVEL, IndexOrigin, IndexTemplate};
use serde_json::json;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{AllocationId, IndexUuid, PrimaryTerm, Settings};
use tandem_mapping::{Mapping, MappingRules};

fn cluster() -> ClusterState {
    ClusterState {
        feature_level: FEATURE_LEVEL,
        ..cluster_with(&[joined_as("n1", 1)])
    }
}

fn backing(generation: u64) -> CreateIndex {
    let body = json!({"_data_stream_timestamp": {"enabled": true}});
    let mapping = Mapping::parse(&body, &MappingRules::from_settings(&Settings::new())).unwrap();
    CreateIndex {
        mapping,
        ..create(&backing_index_name("logs", generation), 1, 0)
    }
}

fn apply(state: &mut ClusterState, command: StreamCommand) -> Result<()> {
    command.apply(state, &mut facts())
}

fn rollover(target: &str, old: &CreateIndex, index: CreateIndex) -> StreamCommand {
    StreamCommand::Rollover(Box::new(Rollover {
        target: target.into(),
        old: old.uuid.clone(),
        index,
        met_conditions: BTreeMap::new(),
    }))
}

fn delete(state: &mut ClusterState, indices: &[&CreateIndex]) -> Result<()> {
    DeleteIndex {
        uuids: indices.iter().map(|index| index.uuid.clone()).collect(),
    }
    .apply(state)
}

#[test]
fn a_stream_keeps_its_write_index_and_its_template_until_it_is_deleted() {
    let mut state = cluster();
    let data_stream = Some(DataStreamTemplate {
        timestamp_field: "@timestamp".into(),
    });
    let template = NewTemplate::Composable(IndexTemplate {
        index_patterns: vec!["logs*".into()],
        data_stream,
        ..IndexTemplate::default()
    });
    Command::PutTemplate(PutTemplate {
        name: "t".into(),
        create: true,
        template,
    })
    .apply(&mut state, &mut facts())
    .unwrap();
    apply(
        &mut state,
        StreamCommand::Create {
            name: "logs".into(),
            index: Box::new(backing(1)),
        },
    )
    .unwrap();
    apply(&mut state, rollover("logs", &backing(1), backing(2))).unwrap();
    assert!(delete(&mut state, &[&backing(2)]).is_err());
    delete(&mut state, &[&backing(1)]).unwrap();
    assert_eq!(
        (
            &state.data_streams["logs"].indices,
            state.data_streams["logs"].generation
        ),
        (&vec![backing(2).name], 2)
    );
    let delete_template = Command::DeleteTemplates(DeleteTemplates {
        kind: TemplateKind::Composable,
        pattern: "t".into(),
    });
    assert!(delete_template.apply(&mut state, &mut facts()).is_err());
    apply(
        &mut state,
        StreamCommand::Delete {
            names: vec!["logs".into()],
        },
    )
    .unwrap();
    assert!(state.data_streams.is_empty() && state.indices.is_empty());
    delete_template.apply(&mut state, &mut facts()).unwrap();
}

#[test]
fn followers_of_backing_indices_make_up_a_stream_in_any_order() {
    let mut state = cluster();
    let origin = IndexOrigin::Leader {
        alias: "a".into(),
        index: "i".into(),
        uuid: IndexUuid("u".into()),
    };
    for generation in [3, 2] {
        CreateIndex {
            origin: origin.clone(),
            ..backing(generation)
        }
        .apply(&mut state, &mut facts())
        .unwrap();
    }
    assert_eq!(
        index_names::write_index(&state, "logs").unwrap().name,
        backing(3).name
    );
    delete(&mut state, &[&backing(3)]).unwrap();
    assert_eq!(state.data_streams["logs"].generation, 2);
    delete(&mut state, &[&backing(2)]).unwrap();
    assert!(state.data_streams.is_empty());
}

#[test]
fn a_stale_rollover_changes_nothing() {
    let mut state = cluster();
    let first = CreateIndex {
        aliases: [("w".to_owned(), AliasMetadata::default())].into(),
        ..create("a", 1, 0)
    };
    first.apply(&mut state, &mut facts()).unwrap();
    apply(&mut state, rollover("w", &first, create("b", 1, 0))).unwrap();
    let before = state.clone();
    assert!(apply(&mut state, rollover("w", &first, create("c", 1, 0))).is_err());
    assert_eq!(state, before);
    assert!(
        state.indices["a"].aliases.is_empty() && state.indices["a"].rollover_info.contains_key("w")
    );
}

#[test]
fn the_source_of_a_resize_is_kept_until_the_target_has_started() {
    let mut state = cluster();
    let mut source = create("a", 1, 0);
    source.settings.set("index.blocks.write", "true");
    source.apply(&mut state, &mut facts()).unwrap();
    let target = CreateIndex {
        origin: IndexOrigin::Resize {
            index: "a".into(),
            uuid: source.uuid.clone(),
        },
        ..create("b", 2, 0)
    };
    let resize = StreamCommand::Resize(Box::new(Resize {
        index: target.clone(),
    }));
    assert!(
        apply(&mut state, resize.clone()).is_err(),
        "the source has not started"
    );
    let shard = &mut Arc::make_mut(state.indices.get_mut("a").unwrap()).shards[0];
    (shard.primary_term, shard.in_sync) = (PrimaryTerm(7), [AllocationId("x".into())].into());
    apply(&mut state, resize).unwrap();
    assert_eq!(state.indices["b"].shards[1].primary_term, PrimaryTerm(8));
    assert!(delete(&mut state, &[&source]).is_err());
    delete(&mut state, &[&source, &target]).unwrap();
}
