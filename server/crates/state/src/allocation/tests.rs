//! Tests of automatic and manual allocation: apply commands, then check the state.

mod cost;
mod relocation;
mod restores;
mod shortcuts;
mod sizes;

pub(super) use cost::count_question;

use super::AllocationCache;
use crate::command::{
    Command, CreateIndex, DeleteIndex, Facts, NodeJoined, NodeLeft, PrimaryClaim, Reroute,
    RerouteCommand, ShardFailed, ShardStarted, UpdateClusterSettings, UpdateDisks,
    UpdateIndexSettings,
};
use crate::{
    AllocationAttempt, ClusterState, CopyState, DiscoveryNode, DiskLevel, DiskPressure,
    FEATURE_LEVEL, IndexOrigin, ShardRouting,
};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::{HistoryId, IndexUuid, NodeId, SessionId, Settings};
use tandem_mapping::Mapping;

fn apply(state: &mut ClusterState, command: Command) -> tandem_common::Result<()> {
    apply_at(state, &command, 1_000)
}

/// Applies a command, and asserts that a node that remembers nothing of earlier allocations arrives
/// at the same state.
fn apply_at(
    state: &mut ClusterState,
    command: &Command,
    at_millis: i64,
) -> tandem_common::Result<()> {
    let mut facts = Facts::new(tandem_common::env::rng::next_u64(), at_millis);
    let mut afresh = ClusterState {
        allocation_cache: AllocationCache::default(),
        ..state.clone()
    };
    let is_accepted = command.apply(&mut afresh, &mut facts.clone()).is_ok();
    let outcome = command.apply(state, &mut facts);
    assert_eq!(
        (outcome.is_ok(), &*state),
        (is_accepted, &afresh),
        "{command:?}"
    );
    outcome
}

fn join(state: &mut ClusterState, id: &str) {
    let node = DiscoveryNode {
        id: NodeId(id.into()),
        name: id.into(),
        session: SessionId(1),
        transport_address: "127.0.0.1:9300".into(),
        http_address: String::new(),
        roles: vec!["data".into()],
        attributes: BTreeMap::from([("zone".to_owned(), id[..1].to_owned())]),
        feature_level: FEATURE_LEVEL,
    };
    apply(
        state,
        Command::NodeJoined(NodeJoined {
            node,
            cluster_name: "c".into(),
            cluster_uuid_if_new: "cu".into(),
            full_restart: false,
            incarnation: None,
            new_identity: None,
        }),
    )
    .unwrap();
}

fn leave(state: &mut ClusterState, node: &str) {
    let left = NodeLeft {
        node: NodeId(node.into()),
        session: SessionId(1),
        reason: "gone".into(),
    };
    apply(state, Command::NodeLeft(left)).unwrap();
}

fn create(state: &mut ClusterState, name: &str, shards: usize, replicas: usize) {
    let mut settings = Settings::new();
    settings.set("index.number_of_replicas", replicas.to_string());
    let command = CreateIndex {
        name: name.into(),
        uuid: IndexUuid(name.into()),
        creation_date: 1,
        settings,
        mapping: Mapping::default(),
        aliases: BTreeMap::new(),
        origin: IndexOrigin::Empty,
        histories: (0..shards).map(|n| HistoryId(format!("h{n}"))).collect(),
    };
    apply(state, Command::CreateIndex(command)).unwrap();
}

/// Returns a report for each shard that has an initializing copy.
fn starts(state: &ClusterState) -> Vec<ShardStarted> {
    let mut found = Vec::new();
    for (uuid, routing) in &state.routing {
        for (shard, copies) in (0u32..).zip(&routing.shards) {
            let Some(copy) = copies
                .iter()
                .find(|copy| copy.state == CopyState::Initializing)
            else {
                continue;
            };
            let primary = copies.iter().find(|copy| copy.primary).unwrap();
            let primary_term =
                state.index_by_uuid(uuid).unwrap().shards[shard as usize].primary_term;
            let Some(allocation_id) = primary.allocation_id.clone() else {
                continue;
            };
            let claim = PrimaryClaim {
                allocation_id,
                primary_term,
            };
            found.push(ShardStarted {
                uuid: uuid.clone(),
                shard,
                allocation_id: copy.allocation_id.clone().unwrap(),
                session: SessionId(1),
                by: (!copy.primary).then_some(claim),
            });
        }
    }
    found
}

/// Reports one initializing copy as started. Returns whether there was one.
fn start_one(state: &mut ClusterState) -> bool {
    let Some(started) = starts(state).pop() else {
        return false;
    };
    apply(state, Command::ShardStarted(started)).unwrap();
    check(state);
    true
}

fn settle(state: &mut ClusterState) {
    for _ in 0..1_000 {
        if !start_one(state) {
            return;
        }
    }
    panic!("it never comes to rest");
}

/// Asserts the routing invariants.
fn check(state: &ClusterState) {
    for (uuid, routing) in &state.routing {
        let index = state.index_by_uuid(uuid).unwrap();
        for (shard, copies) in routing.shards.iter().enumerate() {
            let nodes: Vec<&NodeId> = copies
                .iter()
                .filter_map(|copy| copy.node.as_ref())
                .collect();
            assert_eq!(
                nodes.len(),
                nodes.iter().collect::<BTreeSet<_>>().len(),
                "two copies on one node: {copies:?}"
            );
            assert_eq!(copies.iter().filter(|copy| copy.primary).count(), 1);
            assert_eq!(
                copies.iter().filter(|copy| !copy.is_target()).count(),
                1 + index.number_of_replicas() as usize
            );
            for copy in copies.iter().filter(|copy| copy.is_started()) {
                assert!(
                    index.shards[shard]
                        .in_sync
                        .contains(copy.allocation_id.as_ref().unwrap()),
                    "{copies:?}"
                );
            }
        }
    }
}

fn counts(state: &ClusterState) -> BTreeMap<String, usize> {
    let mut counts: BTreeMap<String, usize> =
        state.nodes.keys().map(|node| (node.0.clone(), 0)).collect();
    for node in state
        .routing
        .values()
        .flat_map(|routing| routing.shards.iter().flatten())
        .filter_map(|copy| copy.node.as_ref())
    {
        *counts.entry(node.0.clone()).or_default() += 1;
    }
    counts
}

fn set(state: &mut ClusterState, key: &str, value: &str) {
    let mut persistent = Settings::new();
    persistent.set(key, value);
    apply(
        state,
        Command::UpdateClusterSettings(UpdateClusterSettings {
            persistent,
            transient: Settings::new(),
        }),
    )
    .unwrap();
}

fn cluster(nodes: &[&str]) -> ClusterState {
    let mut state = ClusterState::default();
    nodes.iter().for_each(|node| join(&mut state, node));
    state
}

fn copies<'a>(state: &'a ClusterState, index: &str) -> &'a [ShardRouting] {
    state.routing[&IndexUuid(index.into())].copies(0)
}

fn node_of(copy: &ShardRouting) -> String {
    copy.node.clone().unwrap().0
}

fn reroute(state: &mut ClusterState, command: RerouteCommand) -> tandem_common::Result<()> {
    apply(
        state,
        Command::Reroute(Reroute {
            commands: vec![command],
            ..Reroute::default()
        }),
    )
}

#[test]
fn a_replica_that_keeps_failing_is_tried_on_another_node_and_again_after_a_delay() {
    let mut state = cluster(&["a", "b", "c"]);
    create(&mut state, "i", 1, 1);
    settle(&mut state);
    let replica = |state: &ClusterState| {
        copies(state, "i")
            .iter()
            .find(|copy| !copy.primary)
            .unwrap()
            .clone()
    };
    let home = node_of(&replica(&state));
    let mut tried = Vec::new();
    while let Some(node) = replica(&state).node {
        tried.push(node.0 == home);
        assert_eq!(super::next_retry(&state), super::NextRetry::default());
        let allocation_id = replica(&state).allocation_id.unwrap();
        let failed = ShardFailed {
            uuid: IndexUuid("i".into()),
            shard: 0,
            allocation_id,
            by: None,
            reason: "no space".into(),
            in_favour_of: None,
        };
        apply(&mut state, Command::ShardFailed(failed)).unwrap();
    }
    // The first failure is that of the started replica. The last two attempts alternate between the
    // nodes.
    assert_eq!(tried, [true, true, true, false, true]);
    assert_eq!(
        super::next_retry(&state).given_up_until,
        Some(1_000 + super::GIVEN_UP_MILLIS)
    );
    apply(
        &mut state,
        Command::Reroute(Reroute {
            retry_failed: true,
            ..Reroute::default()
        }),
    )
    .unwrap();
    settle(&mut state);
    assert!(replica(&state).is_started());
}

#[test]
fn throttled_copies_are_allocated_eventually() {
    let mut state = cluster(&["a"]);
    create(&mut state, "i", 10, 0);
    let with = |state: &ClusterState, wanted: fn(&ShardRouting) -> bool| {
        state
            .routing
            .values()
            .flat_map(|routing| routing.shards.iter().flatten())
            .filter(|copy| wanted(copy))
            .count()
    };
    assert_eq!(
        with(&state, |copy| copy.state == CopyState::Initializing),
        4
    );
    assert_eq!(
        with(&state, |copy| copy.unassigned.as_ref().is_some_and(
            |why| why.last_attempt == AllocationAttempt::Throttled
        )),
        6
    );
    assert!(start_one(&mut state));
    assert_eq!(
        with(&state, |copy| copy.state == CopyState::Initializing),
        4,
        "the next one goes"
    );
    settle(&mut state);
    assert_eq!(with(&state, ShardRouting::is_started), 10);
}

#[test]
fn a_forced_primary_starts_a_new_history_with_a_much_higher_term() {
    for stale in [true, false] {
        let mut state = cluster(&["a", "b"]);
        create(&mut state, "i", 1, 0);
        settle(&mut state);
        let gone = node_of(&copies(&state, "i")[0]);
        let other = if gone == "a" { "b" } else { "a" };
        let left = NodeLeft {
            node: NodeId(gone.clone()),
            session: SessionId(1),
            reason: "gone".into(),
        };
        apply(&mut state, Command::NodeLeft(left)).unwrap();
        let before = state.indices["i"].shards[0].clone();
        let command = |accept_data_loss| match stale {
            true => RerouteCommand::AllocateStalePrimary {
                index: "i".into(),
                shard: 0,
                node: other.into(),
                accept_data_loss,
            },
            false => RerouteCommand::AllocateEmptyPrimary {
                index: "i".into(),
                shard: 0,
                node: other.into(),
                accept_data_loss,
            },
        };
        let error = reroute(&mut state, command(false)).unwrap_err().to_string();
        assert!(error.contains("can result in data loss. Please confirm by setting the accept_data_loss parameter to true"), "{error}");
        assert_eq!(state.indices["i"].shards[0], before);
        reroute(&mut state, command(true)).unwrap();
        let shard = &state.indices["i"].shards[0];
        assert_ne!(shard.history, before.history);
        assert!(shard.primary_term.0 >= 1 << 20);
        assert!(shard.in_sync.is_disjoint(&before.in_sync));
        assert_eq!(
            shard.in_sync.len(),
            usize::from(stale),
            "data that is there is opened, not made anew"
        );
        settle(&mut state);
        assert!(copies(&state, "i")[0].is_started());
        // The old node rejoins, but its copy is no longer in sync.
        join(&mut state, &gone);
        settle(&mut state);
        check(&state);
    }
}

#[test]
fn a_reroute_command_that_the_deciders_reject_fails_unless_it_is_skipped() {
    let mut state = cluster(&["a", "b"]);
    create(&mut state, "i", 1, 1);
    settle(&mut state);
    let before = state.clone();
    let primary = node_of(
        copies(&state, "i")
            .iter()
            .find(|copy| copy.primary)
            .unwrap(),
    );
    let other = if primary == "a" { "b" } else { "a" };
    let command = RerouteCommand::Move {
        index: "i".into(),
        shard: 0,
        from_node: primary.clone(),
        to_node: other.into(),
    };
    let error = reroute(&mut state, command.clone())
        .unwrap_err()
        .to_string();
    assert!(
        error.starts_with("[move_allocation] can't move 0, from {"),
        "{error}"
    );
    assert!(
        error.contains("NO(a copy of this shard is already allocated to this node"),
        "{error}"
    );
    assert_eq!(state, before);
    let passed = Reroute {
        commands: vec![command],
        pass_over_refused: true,
        ..Reroute::default()
    };
    let explanations = passed.run(&mut state, &mut Facts::new(1, 0)).unwrap();
    assert_eq!(explanations[0].command, "move");
    assert_eq!(state, before);
    let cancel = |allow_primary| RerouteCommand::Cancel {
        index: "i".into(),
        shard: 0,
        node: primary.clone(),
        allow_primary,
    };
    let error = reroute(&mut state, cancel(false)).unwrap_err().to_string();
    assert!(error.ends_with("shard is primary and started"), "{error}");
    reroute(&mut state, cancel(true)).unwrap();
    assert_eq!(
        node_of(
            copies(&state, "i")
                .iter()
                .find(|copy| copy.primary)
                .unwrap()
        ),
        other
    );
}

#[test]
fn an_index_on_a_flood_stage_disk_is_write_blocked_until_space_is_freed() {
    let mut state = cluster(&["a", "b"]);
    create(&mut state, "i", 1, 0);
    settle(&mut state);
    let here = NodeId(node_of(&copies(&state, "i")[0]));
    let report = |state: &mut ClusterState, level: Option<DiskLevel>| {
        let disks = level
            .map(|level| {
                (
                    here.clone(),
                    DiskPressure {
                        level,
                        free_per_mille: 10,
                    },
                )
            })
            .into_iter()
            .collect();
        apply(state, Command::UpdateDisks(UpdateDisks { disks })).unwrap();
    };
    report(&mut state, Some(DiskLevel::Flood));
    assert_eq!(state.write_blocks(&state.indices["i"])[0].id, 12);
    assert!(
        copies(&state, "i").iter().any(ShardRouting::is_target),
        "the copy moves away as well"
    );
    report(&mut state, Some(DiskLevel::Low));
    assert!(state.write_blocks(&state.indices["i"]).is_empty());
}

#[test]
fn the_number_of_copies_in_the_cluster_is_limited() {
    let mut state = cluster(&["a", "b"]);
    set(&mut state, "cluster.max_shards_per_node", "2");
    create(&mut state, "i", 1, 1);
    let mut settings = Settings::new();
    settings.set("index.number_of_replicas", "3");
    let changes = UpdateIndexSettings {
        uuids: vec![IndexUuid("i".into())],
        changes: settings,
        preserve_existing: false,
        release: None,
    };
    assert!(
        apply(&mut state, Command::UpdateIndexSettings(changes)).is_ok(),
        "as many as fit"
    );
    let mut settings = Settings::new();
    settings.set("index.number_of_replicas", "4");
    let changes = UpdateIndexSettings {
        uuids: vec![IndexUuid("i".into())],
        changes: settings,
        preserve_existing: false,
        release: None,
    };
    assert_eq!(
        apply(&mut state, Command::UpdateIndexSettings(changes))
            .unwrap_err()
            .to_string(),
        "Validation Failed: 1: this action would add [1] total shards, but this cluster currently has [4]/[4] maximum shards open;"
    );
    let deleted = DeleteIndex {
        uuids: vec![IndexUuid("i".into())],
    };
    apply(&mut state, Command::DeleteIndex(deleted)).unwrap();
    create(&mut state, "j", 4, 0);
}

#[test]
fn removing_replicas_does_not_cancel_a_primary_relocation() {
    let mut state = cluster(&["a", "b", "c"]);
    create(&mut state, "i", 1, 1);
    settle(&mut state);
    let from = node_of(
        copies(&state, "i")
            .iter()
            .find(|copy| copy.primary)
            .unwrap(),
    );
    let free = ["a", "b", "c"]
        .into_iter()
        .find(|node| {
            copies(&state, "i")
                .iter()
                .all(|copy| node_of(copy) != *node)
        })
        .unwrap();
    reroute(
        &mut state,
        RerouteCommand::Move {
            index: "i".into(),
            shard: 0,
            from_node: from,
            to_node: free.into(),
        },
    )
    .unwrap();
    let mut settings = Settings::new();
    settings.set("index.number_of_replicas", "0");
    let changes = UpdateIndexSettings {
        uuids: vec![IndexUuid("i".into())],
        changes: settings,
        preserve_existing: false,
        release: None,
    };
    apply(&mut state, Command::UpdateIndexSettings(changes)).unwrap();
    check(&state);
    settle(&mut state);
    assert_eq!(node_of(&copies(&state, "i")[0]), free);
}

#[test]
fn a_change_of_one_index_leaves_the_others_as_they_were() {
    let mut state = cluster(&["a", "b", "c"]);
    (0..20).for_each(|number| create(&mut state, &format!("i{number}"), 1, 1));
    settle(&mut state);
    let before = state.clone();
    create(&mut state, "new", 1, 1);
    settle(&mut state);
    for (uuid, routing) in &before.routing {
        assert!(
            std::sync::Arc::ptr_eq(routing, &state.routing[uuid]),
            "the copies of [{uuid}] were copied"
        );
        assert_eq!(state.index_by_uuid(uuid).unwrap().uuid, *uuid);
    }
    assert_eq!(
        state.changed_since(&before),
        BTreeSet::from([IndexUuid("new".into())])
    );
    assert_eq!(
        before.changed_since(&state),
        BTreeSet::from([IndexUuid("new".into())]),
        "one that is gone has changed"
    );
    let before = state.clone();
    assert!(state.changed_since(&before).is_empty());
    let moved = IndexUuid("i3".into());
    state.routing_mut(&moved).unwrap();
    assert_eq!(state.changed_since(&before), BTreeSet::from([moved]));
}

#[test]
fn an_index_is_found_even_if_its_routing_table_lacks_the_name() {
    let mut state = cluster(&["a"]);
    create(&mut state, "i", 1, 0);
    let uuid = IndexUuid("i".into());
    state.routing_mut(&uuid).unwrap().index.clear();
    assert_eq!(state.index_by_uuid(&uuid).unwrap().name, "i");
}

#[test]
fn the_start_of_a_shard_leaves_those_that_stay_throttled_as_they_were() {
    let mut state = cluster(&["a"]);
    for number in 0..20 {
        create(&mut state, &format!("i{number:02}"), 1, 0);
    }
    for is_restart in [false, true] {
        let before = state.clone();
        start_one(&mut state);
        assert_eq!(
            state.changed_since(&before).len(),
            2,
            "one has started, and one takes its place; restart: {is_restart}"
        );
        settle(&mut state);
        leave(&mut state, "a");
        join(&mut state, "a");
    }
}

#[test]
fn indices_share_an_equal_mapping_also_after_a_snapshot_is_read() {
    let mut state = cluster(&["a"]);
    create(&mut state, "one", 1, 0);
    create(&mut state, "two", 1, 0);
    let shares = |state: &ClusterState| {
        std::sync::Arc::ptr_eq(&state.indices["one"].mapping, &state.indices["two"].mapping)
    };
    assert!(shares(&state));
    assert!(shares(
        &serde_json::from_value(serde_json::to_value(&state).unwrap()).unwrap()
    ));
}
