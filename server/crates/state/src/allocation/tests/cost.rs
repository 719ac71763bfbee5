//! What an allocation costs, in questions to the deciders.

use super::{cluster, create, set, starts};
use crate::ClusterState;
use crate::command::{Command, Facts};
use std::cell::Cell;
use tandem_common::NodeId;

thread_local! {
    static QUESTIONS: Cell<usize> = const { Cell::new(0) };
}

pub(in crate::allocation) fn count_question() {
    QUESTIONS.set(QUESTIONS.get() + 1);
}

/// Starts copies until the cluster is at rest. Returns the mean number of questions for a start.
fn settle_counting(state: &mut ClusterState) -> usize {
    let before = QUESTIONS.get();
    let mut started = 0;
    while let Some(start) = starts(state).pop() {
        Command::ShardStarted(start)
            .apply(
                state,
                &mut Facts::new(((before as u64) << 32) + started as u64, 1_000),
            )
            .unwrap();
        started += 1;
    }
    (QUESTIONS.get() - before) / started
}

/// Returns the cost of a start while a node drains, and then for a new index beside the empty node.
fn costs_with(indices: usize, shards_per_node: &str) -> [usize; 2] {
    let mut state = cluster(&["a1", "a2", "b1", "b2", "c1", "c2"]);
    set(
        &mut state,
        "cluster.routing.allocation.awareness.attributes",
        "zone",
    );
    set(
        &mut state,
        "cluster.routing.allocation.total_shards_per_node",
        shards_per_node,
    );
    for number in 0..indices {
        create(&mut state, &format!("i{number}"), 2, 1);
        settle_counting(&mut state);
    }
    set(&mut state, "cluster.routing.allocation.exclude._name", "a1");
    let draining = settle_counting(&mut state);
    let drained = Some(NodeId("a1".into()));
    assert!(
        state
            .routing
            .values()
            .flat_map(|routing| routing.shards.iter().flatten())
            .all(|copy| copy.node != drained)
    );
    create(&mut state, "new", 2, 1);
    [draining, settle_counting(&mut state)]
}

#[test]
fn a_start_costs_the_same_with_ten_times_the_indices_during_a_drain_and_after_it() {
    for shards_per_node in ["-1", "1000"] {
        let few = costs_with(8, shards_per_node);
        let many = costs_with(80, shards_per_node);
        assert!(
            few.iter().zip(many).all(|(few, many)| many <= few * 2),
            "limit {shards_per_node}: {few:?} questions, then {many:?}"
        );
    }
}
