//! Seeded commands, each of which [`apply_at`] compares with an allocation that looks at every
//! index.

use super::sizes::{MB, disk};
use super::{apply_at, cluster, create, join, leave, set, settle, start_one, starts};
use crate::allocation::routing_nodes::RoutingNodes;
use crate::allocation::survey::Survey;
use crate::command::{
    Command, DeleteIndex, DiskShortage, Facts, Reroute, SetIndexState, ShardFailed, ShardRefused,
    ShardStarted, UpdateDiskUsage, UpdateDisks, UpdateIndexSettings,
};
use crate::{ClusterState, CopyState, DiskLevel, DiskPressure, IndexState};
use std::sync::Arc;
use tandem_common::{IndexUuid, NodeId, Settings};

/// The first letter is the zone.
const NODES: [&str; 6] = ["a1", "a2", "a3", "b1", "b2", "c1"];

const OF_CLUSTER: [(&str, [&str; 3]); 9] = [
    ("awareness.attributes", ["zone", "zone", ""]),
    ("exclude._name", ["a1", "b*", "nobody"]),
    ("node_concurrent_recoveries", ["1", "1", "2"]),
    ("node_initial_primaries_recoveries", ["1", "1", "4"]),
    ("node_initial_replicas_recoveries", ["1", "2", "4"]),
    ("cluster_concurrent_rebalance", ["1", "2", "-1"]),
    (
        "allow_rebalance",
        ["always", "always", "indices_all_active"],
    ),
    ("total_shards_per_node", ["8", "-1", "-1"]),
    ("enable", ["primaries", "all", "all"]),
];

const OF_INDEX: [(&str, [&str; 3]); 3] = [
    ("index.number_of_replicas", ["0", "1", "2"]),
    ("index.routing.allocation.exclude.zone", ["a", "b", "none"]),
    (
        "index.routing.allocation.total_shards_per_node",
        ["1", "2", "-1"],
    ),
];

struct Dice(Facts);

impl Dice {
    fn below(&mut self, bound: usize) -> usize {
        self.0.number() as usize % bound
    }

    fn pick<T: Clone>(&mut self, among: &[T]) -> T {
        among[self.below(among.len())].clone()
    }
}

/// Makes one change. Most are starts of copies, so that the cluster also comes to rest.
fn step(state: &mut ClusterState, dice: &mut Dice, has_sizes: bool) {
    let node = dice.pick(&NODES);
    let name = format!("i{}", dice.below(12));
    let starts = starts(state);
    let uuids = vec![IndexUuid(name.clone())];
    if has_sizes && dice.below(6) == 0 {
        let disk = disk(dice.pick(&[0, 100, 300, 1_000]));
        let command = if starts.is_empty() || dice.below(3) > 0 {
            let sizes = |uuid: &IndexUuid| {
                (
                    uuid.clone(),
                    vec![(
                        dice.below(3) as u32,
                        dice.pick(&[0, 40 * MB, 90 * MB, 200 * MB]),
                    )],
                )
            };
            let shards = state.routing.keys().map(sizes).collect();
            let leftovers = vec![(IndexUuid(name), 0, NodeId(node.into()), 80 * MB)];
            Command::UpdateDiskUsage(UpdateDiskUsage {
                disks: [(NodeId(node.into()), disk)].into(),
                shards,
                leftovers,
            })
        } else {
            let ShardStarted {
                uuid,
                shard,
                allocation_id,
                ..
            } = dice.pick(&starts);
            let shortage = DiskShortage {
                shard_bytes: 200 * MB,
                present_bytes: dice.pick(&[0, 150 * MB]),
                disk,
            };
            Command::ShardRefused(Box::new(ShardRefused {
                uuid,
                shard,
                allocation_id,
                shortage,
            }))
        };
        return apply_at(state, &command, 1_000).unwrap();
    }
    let command = match dice.below(if starts.is_empty() { 12 } else { 60 }) {
        0..=4 if !state.indices.contains_key(&name) => {
            return create(state, &name, 1 + dice.below(4), dice.below(3));
        }
        0 => Command::DeleteIndex(DeleteIndex { uuids }),
        1 => Command::SetIndexState(SetIndexState {
            uuids,
            state: dice.pick(&[IndexState::Open, IndexState::Close]),
        }),
        2..=4 => {
            let (key, values) = dice.pick(&OF_INDEX);
            let mut changes = Settings::new();
            changes.set(key, dice.pick(&values));
            Command::UpdateIndexSettings(UpdateIndexSettings {
                uuids,
                changes,
                preserve_existing: false,
                release: None,
            })
        }
        5 => return leave(state, node),
        6 | 7 => return join(state, node),
        8 | 9 => {
            let (key, values) = dice.pick(&OF_CLUSTER);
            return set(
                state,
                &format!("cluster.routing.allocation.{key}"),
                dice.pick(&values),
            );
        }
        10 => {
            let level = dice.pick(&[None, None, Some(DiskLevel::Low), Some(DiskLevel::High)]);
            let disk = level.map(|level| {
                (
                    NodeId(node.into()),
                    DiskPressure {
                        level,
                        free_per_mille: 10,
                    },
                )
            });
            Command::UpdateDisks(UpdateDisks {
                disks: disk.into_iter().collect(),
            })
        }
        11 => Command::Reroute(Reroute {
            retry_failed: true,
            ..Reroute::default()
        }),
        12..=15 => {
            let copy = dice.pick(&starts);
            let uuid = copy.uuid;
            let shard = copy.shard;
            let allocation_id = copy.allocation_id;
            let by = copy.by;
            Command::ShardFailed(ShardFailed {
                uuid,
                shard,
                allocation_id,
                by,
                reason: "broken".into(),
                in_favour_of: None,
            })
        }
        _ => Command::ShardStarted(dice.pick(&starts)),
    };
    // The times lie on both sides of the end of a delay. A command that is refused is compared too.
    apply_at(state, &command, dice.pick(&[1_000, 1_000, 100_000])).ok();
}

#[test]
fn ci_what_an_allocation_remembers_changes_no_decision() {
    let mut steps_with_gates = 0;
    let mut steps_with_forced_moves = 0;
    let mut steps_with_rebalances = 0;
    for seed in 0..24 {
        let mut state = cluster(&NODES);
        let mut dice = Dice(Facts::new(seed, 0));
        for limit in [
            "node_concurrent_recoveries",
            "node_initial_primaries_recoveries",
            "node_initial_replicas_recoveries",
        ] {
            set(
                &mut state,
                &format!("cluster.routing.allocation.{limit}"),
                "1",
            );
        }
        (0..8).for_each(|number| create(&mut state, &format!("i{number}"), 1 + number % 3, 1));
        for _ in 0..300 {
            step(&mut state, &mut dice, seed >= 12);
            let survey = Survey::take(&mut state.clone());
            assert_eq!(survey.counts, RoutingNodes::of(&state), "seed {seed}");
            steps_with_gates += usize::from(
                survey
                    .waiting
                    .values()
                    .flatten()
                    .any(|gates| !gates.is_empty()),
            );
            steps_with_forced_moves += usize::from(survey.unsettled.values().any(Option::is_some));
            steps_with_rebalances += usize::from(survey.movable.values().any(Option::is_some));
        }
    }
    assert!(
        steps_with_gates > 50,
        "copies were throttled in only {steps_with_gates} steps"
    );
    assert!(
        steps_with_forced_moves > 50,
        "copies waited to leave in only {steps_with_forced_moves} steps"
    );
    assert!(
        steps_with_rebalances > 50,
        "rebalances were remembered in only {steps_with_rebalances} steps"
    );
}

#[test]
fn an_index_is_rebalanced_by_the_allocation_whose_forced_move_makes_it_uneven() {
    let mut state = cluster(&["a", "b", "c", "d"]);
    set(
        &mut state,
        "cluster.routing.allocation.allow_rebalance",
        "always",
    );
    set(
        &mut state,
        "cluster.routing.allocation.node_concurrent_outgoing_recoveries",
        "1",
    );
    for (name, shards, replicas) in [("x", 3, 1), ("y", 1, 1), ("z", 1, 0)] {
        create(&mut state, name, shards, replicas);
    }
    settle(&mut state);
    // The replica of `y` is recovering from `d`, so that of `x` has to wait before it can leave
    // `a`.
    for (name, shard, primary, replica) in [
        ("x", 0, "d", "a"),
        ("x", 1, "b", "c"),
        ("x", 2, "b", "c"),
        ("y", 0, "d", "a"),
        ("z", 0, "a", ""),
    ] {
        for copy in &mut state.routing_mut(&IndexUuid(name.into())).unwrap().shards[shard] {
            let node = if copy.primary { primary } else { replica };
            copy.node = Some(NodeId(node.into()));
            copy.state = if name == "y" && !copy.primary {
                CopyState::Initializing
            } else {
                CopyState::Started
            };
        }
    }
    let uuids = vec![IndexUuid("x".into())];
    let mut changes = Settings::new();
    changes.set("index.routing.allocation.exclude._name", "a");
    apply_at(
        &mut state,
        &Command::UpdateIndexSettings(UpdateIndexSettings {
            uuids,
            changes,
            preserve_existing: false,
            release: None,
        }),
        0,
    )
    .unwrap();
    assert_eq!(RoutingNodes::of(&state).relocating, 0);
    assert!(start_one(&mut state));
    assert_eq!(
        RoutingNodes::of(&state).relocating,
        2,
        "one copy goes from `a` to `b`, and another from there to `d`"
    );
}

#[test]
fn a_deleted_index_is_freed_at_once() {
    let mut state = cluster(&["a1"]);
    create(&mut state, "i", 1, 0);
    let index = Arc::downgrade(&state.indices["i"]);
    apply_at(
        &mut state,
        &Command::DeleteIndex(DeleteIndex {
            uuids: vec![IndexUuid("i".into())],
        }),
        0,
    )
    .unwrap();
    assert!(index.upgrade().is_none());
}

#[test]
fn a_cluster_at_rest_has_no_index_to_look_at() {
    let mut state = cluster(&["a1", "b1", "c1"]);
    set(
        &mut state,
        "cluster.routing.allocation.awareness.attributes",
        "zone",
    );
    for number in 0..10 {
        create(&mut state, &format!("i{number}"), 2, 2);
        settle(&mut state);
    }
    let survey = Survey::take(&mut state);
    assert!(survey.unsettled.is_empty() && survey.uneven.is_empty());
    assert!(
        survey.waiting.keys().all(|name| name == "i9"),
        "only the last one has changed since a copy was assigned"
    );
}
