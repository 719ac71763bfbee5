//! Tests that apply the commands of groups and check the resulting state.

use super::super::tests::{cluster_with, create, facts, following, joined_as, start_all};
use super::super::{Command, PauseReplication, ResumeReplication, WantedDeltas};
use super::*;
use crate::encoding::Encoded as _;
use crate::groups::{Group, IndexPosition, Peer, Side};
use crate::pause_cause::PauseCause;
use crate::{AliasMetadata, FollowRule, ReplicationState};
use std::time::Duration;
use tandem_common::{IndexUuid, PrimaryTerm, SeqNo};

fn group(name: &str, pattern: &str) -> Group {
    let rule = FollowRule {
        name: Group::rule_name(name),
        leader_alias: "east".into(),
        pattern: pattern.into(),
        ..FollowRule::default()
    };
    Group {
        name: name.into(),
        rule: Arc::new(rule),
        ..Group::default()
    }
}

fn apply(state: &mut ClusterState, command: GroupCommand) -> Result<()> {
    let before = state.clone();
    let outcome = command.apply(state, &mut facts());
    assert!(
        outcome.is_ok() || *state == before,
        "a command that fails changes nothing"
    );
    outcome
}

fn put(state: &mut ClusterState, group: Group) -> Result<()> {
    let replaces = state.groups.get(&group.name).map(|before| before.epoch);
    apply(
        state,
        GroupCommand::Put(PutGroup {
            group,
            replaces,
            ..PutGroup::default()
        }),
    )
}

fn leader_of(name: &str) -> IndexUuid {
    IndexUuid(format!("l-{name}"))
}

fn start(name: &str) -> Command {
    let mut index = create(name, 1, 0);
    index.aliases.insert(
        "writes".into(),
        AliasMetadata {
            is_write_index: Some(false),
            ..AliasMetadata::default()
        },
    );
    Command::StartReplication(Box::new(following(index, name, leader_of(name))))
}

/// The group `shop` with `shop-a` and `shop-b`, and the follower `other`.
fn shop() -> ClusterState {
    let mut state = cluster_with(&[
        joined_as("n1", 1),
        start("shop-a"),
        start("shop-b"),
        start("other"),
    ]);
    ["shop-a", "shop-b", "other"]
        .into_iter()
        .for_each(|name| start_all(&mut state, name));
    put(&mut state, group("shop", "shop-*")).unwrap();
    state
}

fn members(state: &ClusterState) -> Vec<&str> {
    state
        .members_of(&state.groups["shop"])
        .into_iter()
        .map(|index| index.name.as_str())
        .collect()
}

fn note(state: &ClusterState, changed: &[(&str, i64)]) -> NotePoint {
    let position = |(name, at): &(&str, i64)| {
        let write_aliases = if *name == "shop-b" {
            vec!["writes".to_owned()]
        } else {
            Vec::new()
        };
        (
            leader_of(name),
            IndexPosition {
                name: (*name).into(),
                checkpoints: vec![SeqNo(*at)],
                write_aliases,
                ..IndexPosition::default()
            },
        )
    };
    let point = NewPoint {
        elapsed_millis: 1_000,
        changed: changed.iter().map(position).collect(),
        ..NewPoint::default()
    };
    let group = &state.groups["shop"];
    NotePoint {
        group: "shop".into(),
        epoch: group.epoch,
        after: group.points.last_id,
        point: Some(point),
        ..NotePoint::default()
    }
}

fn promotion(state: &ClusterState, names: &[&str], whole: bool) -> GroupCommand {
    let opened = |name: &&str| OpenedIndex {
        uuid: IndexUuid(format!("u-{name}")),
        highest_op_term: PrimaryTerm(1),
    };
    let epoch = state.groups["shop"].epoch;
    let indices = names.iter().map(opened).collect();
    GroupCommand::Promote(PromoteGroup {
        removed: Vec::new(),
        cost: None,
        group: "shop".into(),
        epoch,
        indices,
        whole,
        way_back: None,
    })
}

#[test]
fn the_followers_that_a_group_would_have_started_are_its_members() {
    let mut state = shop();
    assert_eq!(members(&state), ["shop-a", "shop-b"]);
    assert_eq!(
        ["shop-a", "other"].map(|name| state.replications[name].epoch),
        [2, 1]
    );
    assert!(
        put(&mut state, group("more", "*-b")).is_err(),
        "an index is in one group only"
    );
    let mut rest = group("rest", "*");
    Arc::make_mut(&mut rest.rule).excludes.push("shop-*".into());
    put(&mut state, rest).unwrap();
    assert_eq!(state.group_of_follower("other").unwrap().name, "rest");
}

#[test]
fn a_put_restarts_only_the_replications_that_it_changes() {
    let mut state = shop();
    let mut restarts = |feature_level, change: fn(&mut Group)| {
        let mut wanted = group("shop", "shop-*");
        let before = state.replications["shop-a"].epoch;
        state.feature_level = feature_level;
        change(&mut wanted);
        put(&mut state, wanted).unwrap();
        state.replications["shop-a"].epoch > before
    };
    assert!(restarts(10, |_| {}), "as older nodes apply it");
    assert!(!restarts(11, |_| {}));
    assert!(!restarts(11, |group| Arc::make_mut(&mut group.rule)
        .templates
        .push("shop*".into())));
    assert!(restarts(11, |group| group.options.synchronous = true));
    assert!(!restarts(11, |group| group.options.synchronous = true));
    assert!(restarts(11, |group| group.options.apply_delay =
        Duration::from_secs(5)));
}

#[test]
fn a_member_takes_its_leaders_node_filters_only_as_older_nodes_do() {
    const NAME: &str = "index.routing.allocation.require._name";
    const ID: &str = "index.routing.allocation.exclude._id";
    for (feature_level, expected) in [(10, [Some("east-1"), None]), (11, [None, Some("own")])] {
        let mut state = ClusterState {
            feature_level,
            ..shop()
        };
        let mut leader = crate::IndexMetadata::clone(&state.indices["shop-a"]);
        Arc::make_mut(&mut leader.settings).set(NAME, "east-1");
        Arc::make_mut(&mut Arc::make_mut(state.indices.get_mut("shop-a").unwrap()).settings)
            .set(ID, "own");
        super::super::leader_metadata::take_settings(
            &mut state,
            Some(&mut facts()),
            "shop-a",
            &leader,
        );
        assert_eq!(
            [NAME, ID].map(|key| state.indices["shop-a"].settings.text(key)),
            expected
        );
    }
}

#[test]
fn the_cause_of_a_pause_is_stored_from_its_level_on_and_parsed_below_it() {
    // The text and the value disagree, which shows which of them is read.
    let reason = PauseCause::LeaderMissing.reason("gone");
    let cause = Some(PauseCause::LeaseExpired);
    let level = tandem_common::feature_level::PAUSE_CAUSES;

    for (feature_level, sent, expected) in [
        (level, cause, PauseCause::LeaseExpired),
        (level, None, PauseCause::LeaderMissing),
        (level - 1, cause, PauseCause::LeaderMissing),
    ] {
        let mut state = ClusterState {
            feature_level,
            ..shop()
        };
        let pause_group = PauseGroup {
            group: "shop".into(),
            reason: reason.clone(),
            cause: sent,
        };
        apply(&mut state, GroupCommand::Pause(pause_group)).unwrap();
        let pause_index = PauseReplication {
            follower_index: "other".into(),
            state: ReplicationState::Paused,
            reason: reason.clone(),
            cause: sent,
            epoch: None,
        };
        Command::PauseReplication(pause_index)
            .apply(&mut state, &mut facts())
            .unwrap();

        let json = state.encode().unwrap();
        let is_stored = String::from_utf8_lossy(&json).contains("pause_cause");
        assert_eq!(
            is_stored,
            expected == PauseCause::LeaseExpired,
            "{feature_level} {sent:?}"
        );

        let state = ClusterState::decode(&json).unwrap();
        assert_eq!(state.groups["shop"].pause_cause(), Some(expected));
        for name in ["shop-a", "other"] {
            assert_eq!(state.replications[name].pause_cause(), Some(expected));
            assert_eq!(state.replications[name].reason, reason);
        }
    }
}

#[test]
fn a_resume_forgets_the_cause_of_the_pause() {
    let mut state = shop();
    let pause = PauseGroup {
        group: "shop".into(),
        reason: "r".into(),
        cause: Some(PauseCause::Requested),
    };
    apply(&mut state, GroupCommand::Pause(pause)).unwrap();

    let member = ResumeReplication {
        follower_index: "shop-a".into(),
        deltas: WantedDeltas::default(),
        restored_leader: None,
    };
    let epoch = state.groups["shop"].epoch;
    let resume = ResumeGroup {
        group: "shop".into(),
        epoch,
        resumed: vec![member],
        replaced: Vec::new(),
        rewound: None,
    };
    apply(&mut state, GroupCommand::Resume(resume)).unwrap();

    assert_eq!(state.groups["shop"].pause_cause, None);
    assert_eq!(state.replications["shop-a"].pause_cause, None);
    assert_eq!(
        state.replications["shop-b"].pause_cause,
        Some(PauseCause::Requested)
    );
}

#[test]
fn a_group_is_paused_and_resumed_whole() {
    let mut state = shop();
    let states = |state: &ClusterState| {
        ["shop-a", "shop-b", "other"]
            .map(|name| state.replications[name].state == ReplicationState::Paused)
    };
    apply(
        &mut state,
        GroupCommand::Pause(PauseGroup {
            group: "shop".into(),
            reason: "r".into(),
            cause: None,
        }),
    )
    .unwrap();
    assert_eq!(states(&state), [true, true, false]);
    assert!(start("shop-c").apply(&mut state, &mut facts()).is_err());
    let resume = |state: &ClusterState, names: &[&str]| {
        let one = |name: &&str| ResumeReplication {
            follower_index: (*name).into(),
            deltas: WantedDeltas::default(),
            restored_leader: None,
        };
        let epoch = state.groups["shop"].epoch;
        let resumed = names.iter().map(one).collect();
        GroupCommand::Resume(ResumeGroup {
            group: "shop".into(),
            epoch,
            resumed,
            replaced: Vec::new(),
            rewound: None,
        })
    };
    let bad = resume(&state, &["shop-a", "shop-x"]);
    let good = resume(&state, &["shop-a", "shop-b"]);
    assert!(apply(&mut state, bad).is_err());
    apply(&mut state, good).unwrap();
    assert_eq!(
        (states(&state), state.groups["shop"].is_paused()),
        ([false; 3], false)
    );
}

#[test]
fn a_promotion_opens_all_members_or_none_and_restores_the_write_alias() {
    let mut state = shop();
    start("shop-new").apply(&mut state, &mut facts()).unwrap();
    let noted = note(&state, &[("shop-a", 3), ("shop-b", 4)]);
    apply(&mut state, GroupCommand::NotePoint(noted)).unwrap();
    for half in [
        promotion(&state, &["shop-a"], true),
        promotion(&state, &["shop-a", "shop-b", "other"], true),
    ] {
        assert!(apply(&mut state, half).is_err());
    }
    let whole = promotion(&state, &["shop-a", "shop-b"], true);
    apply(&mut state, whole).unwrap();
    assert_eq!(Vec::from_iter(state.replications.keys()), ["other"]);
    assert_eq!(
        (
            members(&state),
            state.groups["shop"].side,
            state.groups["shop"].promotions
        ),
        (vec!["shop-a", "shop-b"], Side::Leader, 1)
    );
    assert_eq!(
        ["shop-a", "shop-b"].map(|name| state.indices[name].aliases["writes"].is_write_index),
        [Some(false), Some(true)]
    );
}

#[test]
fn an_alias_whose_new_write_index_never_arrived_keeps_the_one_before() {
    let mut state = shop();
    let common = NotePoint {
        common: Some(1),
        ..note(&state, &[("shop-a", 3), ("shop-b", 4)])
    };
    apply(&mut state, GroupCommand::NotePoint(common)).unwrap();
    let mut rolled = note(&state, &[("shop-b", 4), ("shop-c", 0)]);
    for position in rolled
        .point
        .iter_mut()
        .flat_map(|point| point.changed.values_mut())
    {
        position.write_aliases = if position.name == "shop-c" {
            vec!["writes".into()]
        } else {
            Vec::new()
        };
    }
    apply(&mut state, GroupCommand::NotePoint(rolled)).unwrap();
    let whole = promotion(&state, &["shop-a", "shop-b"], true);
    apply(&mut state, whole).unwrap();
    assert_eq!(
        state.indices["shop-b"].aliases["writes"].is_write_index,
        Some(true)
    );
}

#[test]
fn after_a_partial_promotion_the_other_members_keep_following() {
    let mut state = shop();
    let part = promotion(&state, &["shop-a"], false);
    apply(&mut state, part).unwrap();
    assert_eq!(members(&state), ["shop-b"]);
    assert!(state.groups["shop"].promoted.contains(&leader_of("shop-a")));
}

#[test]
fn a_point_builds_on_the_previous_one_and_those_before_the_common_checkpoint_are_dropped() {
    let mut state = shop();
    let first = note(&state, &[("shop-a", 3), ("shop-b", 4)]);
    apply(&mut state, GroupCommand::NotePoint(first.clone())).unwrap();
    assert!(
        apply(&mut state, GroupCommand::NotePoint(first)).is_err(),
        "it is relative to another moment"
    );
    let second = NotePoint {
        common: Some(2),
        deleted: vec![leader_of("shop-b")],
        ..note(&state, &[("shop-a", 9)])
    };
    apply(&mut state, GroupCommand::NotePoint(second)).unwrap();
    let points = &state.groups["shop"].points;
    let common = points.common().unwrap();
    assert_eq!(
        ["shop-a", "shop-b"].map(|name| common.seq_no(&leader_of(name), 0)),
        [Some(SeqNo(9)), Some(SeqNo(4))]
    );
    assert_eq!((points.kept.len(), common.heard_millis), (1, 2_000));
    assert_eq!(
        members(&state),
        ["shop-a"],
        "the follower of a deleted index leaves the group"
    );
}

#[test]
fn no_command_ends_a_delay_as_a_side_effect() {
    let mut state = shop();
    let mut delayed = group("shop", "shop-*");
    delayed.options.apply_delay = Duration::from_secs(60);
    put(&mut state, delayed).unwrap();
    assert!(put(&mut state, group("shop", "shop-a*")).is_err());
    assert!(
        apply(
            &mut state,
            GroupCommand::Delete(DeleteGroup {
                group: "shop".into(),
                release: None
            })
        )
        .is_err()
    );
}

#[test]
fn a_leader_is_bound_to_one_follower_of_a_group() {
    let mut state = cluster_with(&[
        joined_as("n1", 1),
        Command::CreateIndex(create("shop-a", 1, 0)),
    ]);
    let adopt = |follower: &str| {
        let mut announced = group("shop", "shop-*").for_leader(Peer {
            uuid: follower.into(),
            name: follower.into(),
        });
        announced.options.synchronous = true;
        GroupCommand::Adopt(AdoptGroup { group: announced })
    };
    let withdraw = |follower: &str| {
        GroupCommand::Withdraw(WithdrawGroup {
            group: "shop".into(),
            follower: follower.into(),
        })
    };
    apply(&mut state, adopt("west")).unwrap();
    assert!(apply(&mut state, adopt("south")).is_err());
    apply(&mut state, withdraw("south")).unwrap();
    assert_eq!(members(&state), ["shop-a"]);
    apply(&mut state, withdraw("west")).unwrap();
    assert!(state.groups.is_empty());
    assert!(
        apply(&mut shop(), adopt("west")).is_err(),
        "an announcement does not turn a followed group round"
    );
}
