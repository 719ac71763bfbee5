use super::super::tests::{cluster_with, create, facts};
use super::*;
use crate::FollowRule;
use crate::command::Command;
use tandem_common::settings::catalogue::MAY_HOLD_WRITES;

fn run(state: &mut ClusterState, command: SynchronousCommand) {
    Command::Synchronous(Box::new(command))
        .apply(state, &mut facts())
        .unwrap();
}

fn part(state: &ClusterState, index: &str) -> Option<FollowerPart> {
    state
        .synchronous
        .parts_of(&state.indices[index].uuid)
        .next()
        .map(|(_, part)| part.clone())
}

fn set(
    state: &mut ClusterState,
    index: &str,
    epoch: Option<u64>,
    next: Option<PartState>,
) -> Option<PartState> {
    let next = next.map(|next| {
        (
            next,
            FollowerIndex {
                cluster_uuid: "w".into(),
                ..FollowerIndex::default()
            },
        )
    });
    let change = SetFollowerPart {
        index: state.indices[index].uuid.clone(),
        cluster: "w".into(),
        epoch,
        next,
        release: None,
    };
    run(state, SynchronousCommand::SetFollowerParts(vec![change]));
    part(state, index).map(|part| part.state)
}

fn with_rule(commands: &[Command]) -> ClusterState {
    let mut state = cluster_with(commands);
    state.persistent.set(MAY_HOLD_WRITES.key, "west");
    let rule = FollowRule {
        name: "r".into(),
        pattern: "shop-*".into(),
        ..FollowRule::default()
    };
    run(
        &mut state,
        SynchronousCommand::PutRule(Box::new(SynchronousRule {
            cluster_uuid: "w".into(),
            cluster_name: "west".into(),
            rule,
        })),
    );
    state
}

fn created(state: &mut ClusterState, name: &str) -> Option<PartState> {
    Command::CreateIndex(create(name, 1, 0))
        .apply(state, &mut facts())
        .unwrap();
    part(state, name).map(|part| part.state)
}

#[test]
fn a_follower_is_complete_only_after_writes_have_waited_for_it_and_late_decisions_are_skipped() {
    use PartState::{Alone, Awaited, Complete, Joining};
    let state = &mut cluster_with(&[Command::CreateIndex(create("a", 1, 0))]);
    assert_eq!(set(state, "a", None, Some(Complete)), None);
    assert_eq!(set(state, "a", None, Some(Joining)), Some(Joining));
    assert_eq!(set(state, "a", Some(1), Some(Complete)), Some(Joining));
    assert_eq!(set(state, "a", Some(1), Some(Awaited)), Some(Awaited));
    assert_eq!(set(state, "a", Some(2), Some(Joining)), Some(Joining));
    assert_eq!(set(state, "a", Some(3), Some(Awaited)), Some(Awaited));
    assert_eq!(set(state, "a", Some(2), Some(Complete)), Some(Awaited));
    assert_eq!(set(state, "a", Some(4), Some(Complete)), Some(Complete));
    assert!(state.is_follower_complete(&state.indices["a"], "w"));
    assert_eq!(set(state, "a", Some(5), Some(Alone)), Some(Alone));
    assert_eq!(part(state, "a").unwrap().times_alone, 1);
    assert_eq!(set(state, "a", Some(6), None), None);
    assert!(state.synchronous.parts.is_empty());
}

#[test]
fn a_new_index_of_a_synchronous_rule_is_complete_from_the_start() {
    let state = &mut with_rule(&[]);
    assert_eq!(created(state, "shop-1"), Some(PartState::Complete));
    assert_eq!(created(state, "shop-2"), Some(PartState::Complete));
    assert_eq!(created(state, "other"), None);
    state.persistent.set(MAY_HOLD_WRITES.key, "south");
    assert_eq!(created(state, "shop-3"), None);
    assert_eq!(part(state, "shop-1").unwrap().state, PartState::Complete);
}

#[test]
fn a_new_index_does_not_wait_for_a_follower_that_no_other_index_waits_for() {
    let state = &mut with_rule(&[Command::CreateIndex(create("shop-1", 1, 0))]);
    assert_eq!(created(state, "shop-2"), None);
}
