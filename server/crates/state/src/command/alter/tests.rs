use super::*;
use crate::FollowRule;
use crate::alter::staged_name;
use crate::command::tests::{cluster_with, create, facts, joined_as, start_all};
use crate::command::{Command, SetIndexState, UpdateIndexSettings};
use crate::resolve::{self, IndexNames, Purpose};
use tandem_common::Settings;

fn started() -> ClusterState {
    let mut old = create("a", 1, 0);
    old.aliases.insert("all".into(), Default::default());
    let mut state = cluster_with(&[joined_as("n1", 1), Command::CreateIndex(old)]);
    start_all(&mut state, "a");
    let old = &state.indices["a"];
    let start = StartAlter {
        source: old.uuid.clone(),
        settings_version: old.settings_version,
        target: create(&staged_name("a", 7), 2, 0),
        options: AlterOptions::default(),
        progress: AlterProgress {
            mapping_version: old.mapping.version,
            ..AlterProgress::default()
        },
    };
    Command::Alter(Box::new(AlterCommand::Start(Box::new(start))))
        .apply(&mut state, &mut facts())
        .unwrap();
    start_all(&mut state, &staged_name("a", 7));
    state
}

fn change(state: &mut ClusterState, revision: u64, change: AlterChange) -> Result<()> {
    let command = AlterCommand::Change {
        target: state.alters["a"].target.clone(),
        revision: Some(revision),
        change,
    };
    Command::Alter(Box::new(command)).apply(state, &mut facts())
}

fn found(state: &ClusterState, name: &str) -> Vec<IndexUuid> {
    let names = IndexNames {
        names: vec![name.to_owned()],
        ..IndexNames::default()
    };
    resolve::indices(state, &names, Purpose::Metadata)
        .unwrap_or_default()
        .iter()
        .map(|index| index.uuid.clone())
        .collect()
}

#[test]
fn names_lead_to_one_index_before_and_after_the_switch() {
    let mut state = started();
    let alter = Arc::clone(&state.alters["a"]);
    assert_eq!(found(&state, "a*"), std::slice::from_ref(&alter.source));
    assert!(found(&state, &staged_name("a", 7)).is_empty());
    let mut changes = Settings::new();
    changes
        .set("index.refresh_interval", "7s")
        .set("index.blocks.write", "true");
    let update = UpdateIndexSettings {
        uuids: vec![alter.source.clone()],
        changes,
        preserve_existing: false,
        release: None,
    };
    Command::UpdateIndexSettings(update)
        .apply(&mut state, &mut facts())
        .unwrap();
    change(&mut state, 0, AlterChange::Hold).unwrap();
    change(&mut state, 0, AlterChange::Switch(alter.progress.clone())).unwrap();
    for name in ["a", "all", "*"] {
        assert_eq!(found(&state, name), std::slice::from_ref(&alter.target));
    }
    assert_eq!(
        state.indices["a"].settings.text("index.refresh_interval"),
        Some("7s")
    );
    assert_eq!(
        state.indices["a"].settings.text("index.blocks.write"),
        Some("true")
    );
    assert!(state.is_altered(&alter.source) && state.retired[&alter.source].expires);
}

#[test]
fn a_switch_that_comes_after_the_release_is_refused() {
    let mut state = started();
    let switch = AlterChange::Switch(state.alters["a"].progress.clone());
    change(&mut state, 0, AlterChange::Hold).unwrap();
    change(&mut state, 0, AlterChange::Release).unwrap();
    assert!(change(&mut state, 0, switch.clone()).is_err());
    change(&mut state, 0, AlterChange::Claim).unwrap();
    change(&mut state, 1, AlterChange::Hold).unwrap();
    assert!(
        change(&mut state, 0, switch).is_err(),
        "the hold is that of another attempt"
    );
}

#[test]
fn closing_the_index_gives_the_run_up() {
    let mut state = started();
    let source = state.alters["a"].source.clone();
    change(&mut state, 0, AlterChange::Hold).unwrap();
    Command::SetIndexState(SetIndexState {
        uuids: vec![source.clone()],
        state: IndexState::Close,
    })
    .apply(&mut state, &mut facts())
    .unwrap();
    assert!(!state.is_switching(&source) && state.alters["a"].failure.is_some());
    change(&mut state, 1, AlterChange::End).unwrap();
    assert_eq!(Vec::from_iter(state.indices.keys()), ["a"]);
}

#[test]
fn a_rule_matches_and_renames_a_staged_index_by_its_final_name() {
    let rule = FollowRule {
        pattern: "a".into(),
        follower_pattern: Some("{{leader_index}}-copy".into()),
        ..FollowRule::default()
    };
    assert_eq!(
        rule.follower_of(&staged_name("a", 7)),
        Some(staged_name("a-copy", 7))
    );
    assert_eq!(
        rule.follower_of(&staged_name(".ds-a-000001", 7)),
        Some(staged_name(".ds-a-copy-000001", 7))
    );
    assert_eq!(rule.follower_of(&staged_name("b", 7)), None);
}
