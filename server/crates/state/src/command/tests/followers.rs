//! Tests of the commands that start, pause and stop followers and their rules.

use super::*;

#[test]
fn a_stopped_follower_enters_new_histories_under_terms_of_a_new_block() {
    let mut state = cluster_with(&[joined(1), start_replication("f")]);
    start_all(&mut state, "f");
    assert_eq!(state.write_blocks(&state.indices["f"])[0].id, 1000);

    stop_replication("f")
        .apply(&mut state, &mut facts())
        .unwrap();
    let index = &state.indices["f"];
    assert!(state.write_blocks(index).is_empty());
    assert_eq!(index.shards[0].history, HistoryId("new".into()));
    assert_eq!(index.shards[0].primary_term.0, (6 << 20) + 7);
    assert!(index.settings.get(LEADER_INDEX.key).is_none());
}

#[test]
fn stopping_replication_deletes_a_follower_that_never_finished_its_bootstrap() {
    let mut state = cluster_with(&[joined(1), start_replication("f")]);
    stop_replication("f")
        .apply(&mut state, &mut facts())
        .unwrap();
    assert!(state.indices.is_empty() && state.routing.is_empty() && state.replications.is_empty());
}

#[test]
fn replication_does_not_start_if_the_follower_name_is_in_use() {
    let mut state = cluster_with(&[joined(1), Command::CreateIndex(create("f", 1, 0))]);
    let error = start_replication("f")
        .apply(&mut state, &mut facts())
        .unwrap_err();
    assert_eq!(
        error.to_string(),
        "Cant use same index again for replication. Delete the index:f"
    );
}

fn sync(epoch: u64, settings: u64, changes: &[(&str, &str)], reopen: bool) -> Command {
    let mut aliases = std::collections::BTreeMap::new();
    for name in ["a", "b", "f"] {
        aliases.insert(name.to_owned(), crate::AliasMetadata::default());
    }
    let mut values = Settings::new();
    for (key, value) in changes {
        values.set(*key, *value);
    }
    let taken_over = crate::LeaderVersions {
        settings,
        aliases: 1,
    };
    Command::SyncFollower(SyncFollower {
        follower_index: "f".into(),
        epoch,
        changes: values,
        reopen,
        aliases,
        aliases_withheld: Default::default(),
        taken_over,
        leader_position: None,
    })
}

#[test]
fn a_follower_takes_over_settings_and_aliases_unless_it_knows_newer_ones() {
    let mut state = cluster_with(&[
        joined(1),
        start_replication("f"),
        Command::CreateIndex(create("b", 1, 0)),
    ]);
    sync(1, 5, &[("index.refresh_interval", "7s")], false)
        .apply(&mut state, &mut facts())
        .unwrap();
    assert_eq!(
        state.indices["f"].settings.text("index.refresh_interval"),
        Some("7s")
    );
    let aliases: Vec<&String> = state.indices["f"].aliases.keys().collect();
    assert_eq!(aliases, ["a"], "a name that an index has is no alias");
    sync(1, 4, &[("index.refresh_interval", "1s")], false)
        .apply(&mut state, &mut facts())
        .unwrap();
    assert_eq!(
        state.indices["f"].settings.text("index.refresh_interval"),
        Some("7s"),
        "older news change nothing"
    );
    assert!(
        sync(2, 6, &[], false)
            .apply(&mut state, &mut facts())
            .is_err(),
        "another epoch"
    );
    sync(1, 6, &[("index.codec", "best_compression")], true)
        .apply(&mut state, &mut facts())
        .unwrap();
    assert_eq!(state.indices["f"].state, crate::IndexState::Close);
}

#[test]
fn new_overrides_begin_an_epoch_that_compares_all_settings_again() {
    let mut state = cluster_with(&[joined(1), start_replication("f")]);
    sync(1, 5, &[], false)
        .apply(&mut state, &mut facts())
        .unwrap();
    let mut overrides = Settings::new();
    overrides.set("index.number_of_replicas", "0");
    let change = Command::ChangeOverrides(ChangeOverrides {
        follower_index: "f".into(),
        overrides: overrides.clone(),
    });
    change.apply(&mut state, &mut facts()).unwrap();
    let entry = &state.replications["f"];
    assert_eq!(
        (entry.epoch, entry.taken_over.settings, &entry.overrides),
        (2, 0, &overrides)
    );
}

#[test]
fn a_follower_is_deleted_with_its_leader_unless_the_epoch_is_stale() {
    let mut state = cluster_with(&[joined(1), start_replication("f")]);
    let abandon = |epoch| {
        Command::AbandonReplication(AbandonReplication {
            follower_index: "f".into(),
            epoch,
            highest_op_term: None,
            position: None,
        })
    };
    assert!(abandon(7).apply(&mut state, &mut facts()).is_err());
    abandon(1).apply(&mut state, &mut facts()).unwrap();
    assert!(state.indices.is_empty() && state.replications.is_empty() && state.routing.is_empty());
}

#[test]
fn a_paused_follower_can_be_recreated_atomically() {
    let mut state = cluster_with(&[joined(1), start_replication("f")]);
    let Command::StartReplication(mut again) = start_replication("f") else {
        panic!("a start")
    };
    again.replaces = Some(state.indices["f"].uuid.clone());
    again.index.uuid = IndexUuid("second".into());
    let again = Command::StartReplication(again);
    assert!(again.apply(&mut state, &mut facts()).is_err(), "it runs");
    let reason = "r".to_owned();
    let pause = PauseReplication {
        follower_index: "f".into(),
        state: ReplicationState::Paused,
        reason,
        cause: None,
        epoch: None,
    };
    Command::PauseReplication(pause)
        .apply(&mut state, &mut facts())
        .unwrap();
    again.apply(&mut state, &mut facts()).unwrap();
    let entry = &state.replications["f"];
    assert_eq!((entry.epoch, entry.state), (3, ReplicationState::Running));
    assert_eq!(
        (
            entry.follower_uuid.as_str(),
            state.indices["f"].uuid.as_str()
        ),
        ("second", "second")
    );
    assert_eq!(state.routing.len(), 1);
}

fn follow_rule() -> crate::FollowRule {
    crate::FollowRule {
        name: "r".into(),
        leader_alias: "east".into(),
        pattern: "l*".into(),
        ..Default::default()
    }
}

#[test]
fn a_rule_is_not_made_twice_and_its_removal_is_idempotent() {
    let rule = follow_rule();
    let mut state = cluster_with(&[
        joined(1),
        Command::PutFollowRule(PutFollowRule { rule: rule.clone() }),
    ]);
    let error = Command::PutFollowRule(PutFollowRule { rule })
        .apply(&mut state, &mut facts())
        .unwrap_err();
    assert_eq!(
        error.to_string(),
        "task with id {autofollow:east:r} already exist"
    );
    for _ in 0..2 {
        let gone = DeleteFollowRule {
            leader_alias: "east".into(),
            name: "r".into(),
        };
        Command::DeleteFollowRule(gone)
            .apply(&mut state, &mut facts())
            .unwrap();
    }
    assert!(state.follow_rules.is_empty());
}

#[test]
fn a_rule_can_be_paused_and_resumed() {
    let mut state = cluster_with(&[
        joined(1),
        Command::PutFollowRule(PutFollowRule {
            rule: follow_rule(),
        }),
    ]);
    for paused in [true, false] {
        let pause = PauseFollowRule {
            leader_alias: "east".into(),
            name: "r".into(),
            paused,
            forgets_position: false,
        };
        Command::PauseFollowRule(pause)
            .apply(&mut state, &mut facts())
            .unwrap();
        assert_eq!(state.follow_rules["east:r"].paused, paused);
    }
    let other = PauseFollowRule {
        leader_alias: "east".into(),
        name: "s".into(),
        paused: true,
        forgets_position: false,
    };
    assert!(matches!(
        Command::PauseFollowRule(other).apply(&mut state, &mut facts()),
        Err(Error::ResourceNotFound { .. })
    ));
}

#[test]
fn a_bootstrap_fails_after_a_pause_only_from_its_feature_level_on() {
    let level = tandem_common::feature_level::FAILED_WHILE_PAUSED;
    for (level, expected) in [
        (level - 1, ReplicationState::Paused),
        (level, ReplicationState::Failed),
    ] {
        let mut state = cluster_with(&[joined(1), start_replication("f")]);
        state.feature_level = level;
        for next in [ReplicationState::Paused, ReplicationState::Failed] {
            let command = PauseReplication {
                follower_index: "f".into(),
                state: next,
                reason: "no".into(),
                cause: None,
                epoch: Some(state.replications["f"].epoch),
            };
            _ = Command::PauseReplication(command).apply(&mut state, &mut facts());
        }
        assert_eq!(state.replications["f"].state, expected);
        assert_eq!(
            state.indices.is_empty(),
            expected == ReplicationState::Failed
        );
    }
}

#[test]
fn a_failed_bootstrap_deletes_the_index_and_records_the_reason() {
    let mut state = cluster_with(&[joined(1), start_replication("f")]);
    let failed = PauseReplication {
        follower_index: "f".into(),
        state: ReplicationState::Failed,
        reason: "no".into(),
        cause: None,
        epoch: Some(state.replications["f"].epoch),
    };
    Command::PauseReplication(failed)
        .apply(&mut state, &mut facts())
        .unwrap();
    assert!(state.indices.is_empty() && state.routing.is_empty());
    assert_eq!(
        (
            state.replications["f"].state,
            state.replications["f"].reason.as_str()
        ),
        (ReplicationState::Failed, "no")
    );
    start_replication("f")
        .apply(&mut state, &mut facts())
        .unwrap();
    assert_eq!(state.replications["f"].state, ReplicationState::Running);
}

#[test]
fn a_deleted_rule_starts_no_replication() {
    let rule = follow_rule();
    let Command::StartReplication(mut start) = start_replication("f") else {
        panic!("a start")
    };
    start.rule = Some("east:r".into());
    let start = Command::StartReplication(start);
    let mut state = cluster_with(&[joined(1)]);
    assert!(start.apply(&mut state, &mut facts()).is_err());
    assert!(state.indices.is_empty() && state.replications.is_empty());
    Command::PutFollowRule(PutFollowRule { rule })
        .apply(&mut state, &mut facts())
        .unwrap();
    start.apply(&mut state, &mut facts()).unwrap();
    assert!(state.replications.contains_key("f"));
}

#[test]
fn a_pause_of_an_old_epoch_changes_nothing() {
    let mut state = cluster_with(&[joined(1), start_replication("f")]);
    let pause = |epoch| {
        Command::PauseReplication(PauseReplication {
            follower_index: "f".into(),
            state: ReplicationState::Paused,
            reason: "r".into(),
            cause: None,
            epoch,
        })
    };
    assert!(pause(Some(9)).apply(&mut state, &mut facts()).is_err());
    pause(None).apply(&mut state, &mut facts()).unwrap();
    assert!(matches!(
        pause(None).apply(&mut state, &mut facts()),
        Err(Error::AlreadyExists { .. })
    ));
    Command::ResumeReplication(ResumeReplication {
        follower_index: "f".into(),
        deltas: WantedDeltas::default(),
        restored_leader: None,
    })
    .apply(&mut state, &mut facts())
    .unwrap();
    assert_eq!(state.replications["f"].epoch, 3);
}
