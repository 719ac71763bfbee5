//! Tests that apply commands and check the resulting state.

mod followers;

use super::*;
use crate::{
    CopyState, DiscoveryNode, FEATURE_LEVEL, IndexOrigin, ReplicationState, ShardRouting, health,
};
use tandem_common::settings::catalogue::{LEADER_INDEX, MAX_BUCKETS};
use tandem_common::{
    AllocationId, Error, HistoryId, IndexUuid, NodeId, PrimaryTerm, SessionId, Settings,
};
use tandem_mapping::Mapping;

pub(super) fn facts() -> Facts {
    Facts::new(tandem_common::env::rng::next_u64(), 1_000)
}

fn joined(session: u64) -> Command {
    joined_as("n1", session)
}

pub(super) fn joined_as(id: &str, session: u64) -> Command {
    let node = DiscoveryNode {
        id: NodeId(id.into()),
        name: id.into(),
        session: SessionId(session),
        transport_address: "127.0.0.1:9300".into(),
        http_address: "127.0.0.1:9200".into(),
        roles: vec!["cluster_manager".into(), "data".into()],
        attributes: Default::default(),
        feature_level: FEATURE_LEVEL,
    };
    Command::NodeJoined(NodeJoined {
        node,
        cluster_name: "c".into(),
        cluster_uuid_if_new: "cu".into(),
        full_restart: false,
        incarnation: None,
        new_identity: None,
    })
}

pub(super) fn create(name: &str, shards: usize, replicas: usize) -> CreateIndex {
    let mut settings = Settings::new();
    settings.set("index.number_of_replicas", replicas.to_string());
    CreateIndex {
        name: name.into(),
        uuid: IndexUuid(format!("u-{name}")),
        creation_date: 1,
        settings,
        mapping: Mapping::default(),
        aliases: Default::default(),
        origin: IndexOrigin::Empty,
        histories: (0..shards).map(|n| HistoryId(format!("h{n}"))).collect(),
    }
}

pub(super) fn cluster_with(commands: &[Command]) -> ClusterState {
    let mut state = ClusterState::default();
    for command in commands {
        command.apply(&mut state, &mut facts()).unwrap();
    }
    state
}

pub(super) fn start_all(state: &mut ClusterState, name: &str) {
    let index = state.indices[name].clone();
    for shard in 0..index.number_of_shards() {
        let id = state.routing[&index.uuid]
            .primary(shard)
            .unwrap()
            .allocation_id
            .clone()
            .unwrap();
        Command::ShardStarted(shards::started(&index.uuid, shard, &id))
            .apply(state, &mut facts())
            .unwrap();
    }
}

#[test]
fn a_new_index_has_its_primaries_allocated_and_is_yellow_without_nodes_for_replicas() {
    let mut state = cluster_with(&[joined(1), Command::CreateIndex(create("a", 2, 1))]);
    assert_eq!(
        health::of_index(&state, &state.indices["a"]).0,
        health::Health::Red
    );
    start_all(&mut state, "a");
    let (health, counts) = health::of_index(&state, &state.indices["a"]);
    assert_eq!(health, health::Health::Yellow);
    assert_eq!((counts.active_primary, counts.unassigned), (2, 2));
    assert_eq!(state.indices["a"].shards[0].primary_term, PrimaryTerm(1));
}

#[test]
fn an_index_that_exists_is_not_created_again() {
    let mut state = cluster_with(&[joined(1), Command::CreateIndex(create("a", 1, 0))]);
    let before = state.clone();
    let error = Command::CreateIndex(create("a", 1, 0))
        .apply(&mut state, &mut facts())
        .unwrap_err();
    assert!(matches!(error, Error::ResourceAlreadyExists { .. }));
    assert_eq!(state, before);
}

#[test]
fn a_new_process_of_a_node_serves_under_a_new_term() {
    let mut state = cluster_with(&[joined(1), Command::CreateIndex(create("a", 1, 0))]);
    start_all(&mut state, "a");
    joined(2).apply(&mut state, &mut facts()).unwrap();
    let uuid = state.indices["a"].uuid.clone();
    assert_eq!(
        state.routing[&uuid].primary(0).unwrap().state,
        CopyState::Initializing
    );
    let mut put_back = state.clone();
    for state in [&mut state, &mut put_back] {
        start_all(state, "a");
        assert!(state.indices["a"].shards[0].primary_term > PrimaryTerm(1));
    }
    // Different terms keep the writes of the two states distinct.
    assert_ne!(
        state.indices["a"].shards[0].primary_term,
        put_back.indices["a"].shards[0].primary_term
    );
}

#[test]
fn a_report_of_a_copy_that_is_not_expected_is_refused() {
    let mut state = cluster_with(&[joined(1), Command::CreateIndex(create("a", 1, 0))]);
    let uuid = state.indices["a"].uuid.clone();
    let stranger = shards::started(&uuid, 0, &AllocationId("other".into()));
    assert!(
        Command::ShardStarted(stranger)
            .apply(&mut state, &mut facts())
            .is_err()
    );
}

/// Returns the command that makes a new index follow an index of the cluster `lc`, behind the
/// connection `east`.
pub(super) fn following(
    index: CreateIndex,
    leader_index: &str,
    leader_uuid: IndexUuid,
) -> StartReplication {
    StartReplication {
        follower_index: index.name.clone(),
        leader_alias: "east".into(),
        leader_index: leader_index.into(),
        leader_uuid,
        leader_cluster: "lc".into(),
        taken_over: Default::default(),
        overrides: Settings::new(),
        index,
        replaces: None,
        replaced_op_term: None,
        rule: None,
        roles: None,
        leader_policy: None,
        leader_position: None,
        aliases_due: None,
        aliases_withheld: Default::default(),
        filled_from: None,
        own_history: false,
        rest: None,
        rank: None,
    }
}

fn start_replication(name: &str) -> Command {
    let mut index = create(name, 1, 0);
    index.settings.set(LEADER_INDEX.key, "east:l");
    Command::StartReplication(Box::new(following(index, "l", IndexUuid("lu".into()))))
}

pub(super) fn stop_replication(name: &str) -> Command {
    Command::StopReplication(StopReplication {
        follower_index: name.into(),
        histories: vec![HistoryId("new".into())],
        highest_op_term: PrimaryTerm(5 << 20),
        term_offset: 7,
    })
}

fn left(id: &str, session: u64) -> Command {
    Command::NodeLeft(NodeLeft {
        node: NodeId(id.into()),
        session: SessionId(session),
        reason: "gone".into(),
    })
}

/// Three nodes and a one-shard index with all copies started. The primary is on the first node.
fn three_copies() -> ClusterState {
    let mut state = cluster_with(&[
        joined(1),
        joined_as("n2", 1),
        joined_as("n3", 1),
        Command::CreateIndex(create("a", 1, 2)),
    ]);
    start_all(&mut state, "a");
    start_replicas(&mut state);
    state
}

fn copies(state: &ClusterState) -> &[ShardRouting] {
    state.routing[&state.indices["a"].uuid].copies(0)
}

fn claim(state: &ClusterState) -> PrimaryClaim {
    let primary = copies(state).iter().find(|copy| copy.primary).unwrap();
    PrimaryClaim {
        allocation_id: primary.allocation_id.clone().unwrap(),
        primary_term: state.indices["a"].shards[0].primary_term,
    }
}

fn start_replicas(state: &mut ClusterState) {
    let uuid = state.indices["a"].uuid.clone();
    let by = claim(state);
    let waiting: Vec<AllocationId> = copies(state)
        .iter()
        .filter(|copy| !copy.primary && copy.state == CopyState::Initializing)
        .filter_map(|copy| copy.allocation_id.clone())
        .collect();
    for id in waiting {
        let started = ShardStarted {
            by: Some(by.clone()),
            ..shards::started(&uuid, 0, &id)
        };
        Command::ShardStarted(started)
            .apply(state, &mut facts())
            .unwrap();
    }
}

#[test]
fn copies_of_a_shard_are_on_different_nodes_and_in_sync_once_started() {
    let state = three_copies();
    let nodes: std::collections::BTreeSet<_> = copies(&state)
        .iter()
        .filter_map(|copy| copy.node.clone())
        .collect();
    assert_eq!(nodes.len(), 3);
    assert_eq!(
        health::of_index(&state, &state.indices["a"]).0,
        health::Health::Green
    );
    assert_eq!(state.indices["a"].shards[0].in_sync.len(), 3);
    assert_eq!(state.indices["a"].shards[0].primary_term, PrimaryTerm(1));
}

#[test]
fn an_in_sync_copy_takes_over_under_a_new_term_when_the_primary_s_node_leaves() {
    let mut state = three_copies();
    let old = claim(&state);
    let node = copies(&state)
        .iter()
        .find(|copy| copy.primary)
        .unwrap()
        .node
        .clone()
        .unwrap();
    left(node.as_str(), 1)
        .apply(&mut state, &mut facts())
        .unwrap();
    let primary = copies(&state).iter().find(|copy| copy.primary).unwrap();
    assert!(primary.is_started() && primary.node.as_ref() != Some(&node));
    let shard = &state.indices["a"].shards[0];
    assert_eq!(shard.primary_term, PrimaryTerm(2));
    assert!(
        shard.in_sync.contains(&old.allocation_id),
        "only the new primary takes a copy out of the set"
    );

    // A late report from the old primary is rejected.
    let uuid = state.indices["a"].uuid.clone();
    let other = copies(&state)
        .iter()
        .find(|copy| copy.is_started() && !copy.primary)
        .unwrap()
        .allocation_id
        .clone()
        .unwrap();
    let fail = |by, id: &AllocationId| {
        Command::ShardFailed(ShardFailed {
            uuid: uuid.clone(),
            shard: 0,
            allocation_id: id.clone(),
            by: Some(by),
            reason: "r".into(),
            in_favour_of: None,
        })
    };
    assert!(
        fail(old.clone(), &other)
            .apply(&mut state, &mut facts())
            .is_err()
    );
    let by = claim(&state);
    fail(by, &old.allocation_id)
        .apply(&mut state, &mut facts())
        .unwrap();
    assert!(
        !state.indices["a"].shards[0]
            .in_sync
            .contains(&old.allocation_id)
    );
}

#[test]
fn a_copy_that_is_not_in_sync_never_becomes_the_primary() {
    let mut state = three_copies();
    let uuid = state.indices["a"].uuid.clone();
    let by = claim(&state);
    let replicas: Vec<AllocationId> = copies(&state)
        .iter()
        .filter(|copy| !copy.primary)
        .filter_map(|copy| copy.allocation_id.clone())
        .collect();
    for id in &replicas {
        let failed = ShardFailed {
            uuid: uuid.clone(),
            shard: 0,
            allocation_id: id.clone(),
            by: Some(by.clone()),
            reason: "r".into(),
            in_favour_of: None,
        };
        Command::ShardFailed(failed)
            .apply(&mut state, &mut facts())
            .unwrap();
    }
    let node = copies(&state)
        .iter()
        .find(|copy| copy.primary)
        .unwrap()
        .node
        .clone()
        .unwrap();
    left(node.as_str(), 1)
        .apply(&mut state, &mut facts())
        .unwrap();
    assert!(
        copies(&state).iter().all(|copy| !copy.is_started()),
        "{:?}",
        copies(&state)
    );
    assert_eq!(
        health::of_index(&state, &state.indices["a"]).0,
        health::Health::Red
    );
    // The primary's node rejoins, and the primary recovers from its own data.
    joined_as(node.as_str(), 2)
        .apply(&mut state, &mut facts())
        .unwrap();
    let primary = copies(&state).iter().find(|copy| copy.primary).unwrap();
    assert_eq!(
        (primary.state, primary.allocation_id.clone()),
        (CopyState::Initializing, Some(by.allocation_id))
    );
}

#[test]
fn a_replica_waits_for_its_node_before_it_is_rebuilt_elsewhere() {
    let mut state = cluster_with(&[
        joined(1),
        joined_as("n2", 1),
        joined_as("n3", 1),
        Command::CreateIndex(create("a", 1, 1)),
    ]);
    start_all(&mut state, "a");
    start_replicas(&mut state);
    let replica = copies(&state)
        .iter()
        .find(|copy| !copy.primary)
        .unwrap()
        .clone();
    let home = replica.node.clone().unwrap();
    left(home.as_str(), 1)
        .apply(&mut state, &mut facts())
        .unwrap();
    assert!(copies(&state).iter().any(|copy| !copy.is_assigned()));
    let at = crate::allocation::next_retry(&state).delayed_until.unwrap();
    assert_eq!(at, 61_000);

    let mut returned = state.clone();
    joined_as(home.as_str(), 2)
        .apply(&mut returned, &mut facts())
        .unwrap();
    let again = copies(&returned).iter().find(|copy| !copy.primary).unwrap();
    assert_eq!(
        (again.node.clone(), again.allocation_id.clone()),
        (Some(home.clone()), replica.allocation_id),
        "in sync still: the same data"
    );

    Command::Reroute(Reroute::default())
        .apply(&mut state, &mut Facts::new(1, at))
        .unwrap();
    let moved = copies(&state).iter().find(|copy| !copy.primary).unwrap();
    assert!(
        moved.state == CopyState::Initializing && moved.node != Some(home),
        "{moved:?}"
    );
}

#[test]
fn after_a_full_restart_every_copy_that_is_in_sync_may_be_the_primary() {
    let mut state = three_copies();
    for node in ["n1", "n2", "n3"] {
        left(node, 1).apply(&mut state, &mut facts()).unwrap();
    }
    assert!(copies(&state).iter().all(|copy| !copy.is_assigned()));
    joined_as("n3", 2).apply(&mut state, &mut facts()).unwrap();
    let primary = copies(&state).iter().find(|copy| copy.primary).unwrap();
    assert_eq!(
        (primary.state, primary.node.clone()),
        (CopyState::Initializing, Some(NodeId("n3".into())))
    );
    start_all(&mut state, "a");
    for node in ["n1", "n2"] {
        joined_as(node, 2).apply(&mut state, &mut facts()).unwrap();
    }
    start_replicas(&mut state);
    assert_eq!(
        health::of_index(&state, &state.indices["a"]).0,
        health::Health::Green
    );
    assert_eq!(
        state.indices["a"].shards[0].in_sync.len(),
        3,
        "no copy got a new name"
    );
}

#[test]
fn a_failed_copy_is_rebuilt_unless_it_is_the_last_one() {
    let mut state = three_copies();
    let uuid = state.indices["a"].uuid.clone();
    let fail = |state: &mut ClusterState, id: &AllocationId| {
        let failed = ShardFailed {
            uuid: uuid.clone(),
            shard: 0,
            allocation_id: id.clone(),
            by: None,
            reason: "damaged".into(),
            in_favour_of: None,
        };
        Command::ShardFailed(failed)
            .apply(state, &mut facts())
            .unwrap();
    };
    let old = claim(&state).allocation_id;
    fail(&mut state, &old);
    let primary = copies(&state).iter().find(|copy| copy.primary).unwrap();
    assert!(
        primary.is_started() && primary.allocation_id.as_ref() != Some(&old),
        "another copy has taken over"
    );
    assert!(
        copies(&state)
            .iter()
            .all(|copy| copy.allocation_id.as_ref() != Some(&old))
    );

    let mut state = cluster_with(&[joined(1), Command::CreateIndex(create("a", 1, 0))]);
    start_all(&mut state, "a");
    let only = claim(&state).allocation_id;
    fail(&mut state, &only);
    let copy = &copies(&state)[0];
    assert_eq!(
        (copy.state, copy.allocation_id.clone()),
        (CopyState::Initializing, Some(only))
    );
}

#[test]
fn a_primary_that_steps_down_names_its_successor() {
    // The named successor wins over another started replica, even while it is still initializing.
    for serves in [true, false] {
        let mut state = three_copies();
        let old = claim(&state);
        let replicas: Vec<ShardRouting> = copies(&state)
            .iter()
            .filter(|copy| !copy.primary)
            .cloned()
            .collect();
        let successor = replicas[1].clone();
        if !serves {
            let node = successor.node.clone().unwrap();
            left(node.as_str(), 1)
                .apply(&mut state, &mut facts())
                .unwrap();
            joined_as(node.as_str(), 2)
                .apply(&mut state, &mut facts())
                .unwrap();
        }
        let failed = ShardFailed {
            uuid: state.indices["a"].uuid.clone(),
            shard: 0,
            allocation_id: old.allocation_id.clone(),
            by: None,
            reason: "r".into(),
            in_favour_of: successor.allocation_id.clone(),
        };
        Command::ShardFailed(failed)
            .apply(&mut state, &mut facts())
            .unwrap();
        let primaries: Vec<&ShardRouting> =
            copies(&state).iter().filter(|copy| copy.primary).collect();
        assert_eq!(
            (primaries.len(), &primaries[0].allocation_id),
            (1, &successor.allocation_id)
        );
        assert_eq!(primaries[0].is_started(), serves);
        let primary_term = state.indices["a"].shards[0].primary_term;
        assert_eq!(
            primary_term.0,
            old.primary_term.0 + u64::from(serves),
            "one that comes up gets its term when it reports itself"
        );
    }
}

#[test]
fn transient_settings_last_until_a_full_cluster_restart() {
    let mut state = cluster_with(&[joined_as("n1", 1), joined_as("n2", 1)]);
    state.transient.set("search.max_buckets", "7");
    for node in ["n1", "n2"] {
        joined_as(node, 2).apply(&mut state, &mut facts()).unwrap();
        assert_eq!(
            MAX_BUCKETS.explicit_text(&state),
            Some("7"),
            "after the restart of {node}"
        );
    }
    let Command::NodeJoined(first) = joined_as("n1", 3) else {
        unreachable!()
    };
    Command::NodeJoined(NodeJoined {
        full_restart: true,
        ..first
    })
    .apply(&mut state, &mut facts())
    .unwrap();
    assert_eq!(MAX_BUCKETS.explicit_text(&state), None);
}
