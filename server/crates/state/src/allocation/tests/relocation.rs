//! Tests of copies that move from one node to another.

use super::*;

#[test]
fn a_new_node_gets_its_share_a_few_copies_at_a_time() {
    let mut state = cluster(&["a", "b"]);
    create(&mut state, "i", 6, 1);
    settle(&mut state);
    join(&mut state, "c");
    let moving = |state: &ClusterState| {
        state
            .routing
            .values()
            .flat_map(|r| r.shards.iter().flatten())
            .filter(|c| c.is_target())
            .count()
    };
    assert_eq!(moving(&state), 2, "no more than two at once");
    let terms: Vec<u64> = state.indices["i"]
        .shards
        .iter()
        .map(|shard| shard.primary_term.0)
        .collect();
    settle(&mut state);
    assert_eq!(
        counts(&state).values().copied().collect::<Vec<_>>(),
        [4, 4, 4]
    );
    let moved_primaries = state.indices["i"]
        .shards
        .iter()
        .zip(&terms)
        .filter(|(shard, primary_term)| shard.primary_term.0 > **primary_term)
        .count();
    assert_eq!(moved_primaries, 0, "replicas move first");
}

#[test]
fn a_node_that_a_filter_excludes_is_emptied_primaries_too() {
    let mut state = cluster(&["a", "b", "c"]);
    create(&mut state, "i", 4, 1);
    settle(&mut state);
    set(&mut state, "cluster.routing.allocation.exclude._name", "a");
    settle(&mut state);
    assert_eq!(counts(&state)["a"], 0);
    assert!(
        state
            .routing
            .values()
            .flat_map(|routing| routing.shards.iter().flatten())
            .all(ShardRouting::is_started)
    );
    set(&mut state, "cluster.routing.allocation.exclude._name", "");
    settle(&mut state);
    assert!(
        counts(&state)["a"] >= 2,
        "it is filled again: {:?}",
        counts(&state)
    );
}

#[test]
fn a_relocated_primary_gets_a_new_term_and_its_source_leaves_in_sync_set() {
    let mut state = cluster(&["a", "b"]);
    create(&mut state, "i", 1, 0);
    settle(&mut state);
    let from = node_of(&copies(&state, "i")[0]);
    let old = copies(&state, "i")[0].allocation_id.clone().unwrap();
    let to = if from == "a" { "b" } else { "a" };
    reroute(
        &mut state,
        RerouteCommand::Move {
            index: "i".into(),
            shard: 0,
            from_node: from,
            to_node: to.into(),
        },
    )
    .unwrap();
    assert_eq!(copies(&state, "i").len(), 2);
    assert!(
        copies(&state, "i")[0].is_started() && copies(&state, "i")[0].primary,
        "the old one serves on"
    );
    settle(&mut state);
    let [copy] = copies(&state, "i") else {
        panic!("one copy is left")
    };
    assert!(copy.primary && node_of(copy) == to);
    let shard = &state.indices["i"].shards[0];
    assert_eq!((shard.primary_term.0, shard.in_sync.len()), (2, 1));
    assert!(!shard.in_sync.contains(&old));
}

#[test]
fn a_relocation_is_cancelled_when_either_node_leaves() {
    let moving = || {
        let mut state = cluster(&["a", "b", "c"]);
        create(&mut state, "i", 1, 1);
        settle(&mut state);
        let free = ["a", "b", "c"]
            .into_iter()
            .find(|node| {
                copies(&state, "i")
                    .iter()
                    .all(|copy| node_of(copy) != *node)
            })
            .unwrap();
        let from = node_of(
            copies(&state, "i")
                .iter()
                .find(|copy| copy.primary)
                .unwrap(),
        );
        reroute(
            &mut state,
            RerouteCommand::Move {
                index: "i".into(),
                shard: 0,
                from_node: from.clone(),
                to_node: free.into(),
            },
        )
        .unwrap();
        (state, from, free.to_owned())
    };
    let (mut state, from, to) = moving();
    leave(&mut state, &to);
    assert!(copies(&state, "i").iter().all(|copy| !copy.is_target()));
    assert_eq!(
        node_of(
            copies(&state, "i")
                .iter()
                .find(|copy| copy.primary)
                .unwrap()
        ),
        from
    );

    let (mut state, from, _) = moving();
    leave(&mut state, &from);
    let primary = copies(&state, "i")
        .iter()
        .find(|copy| copy.primary)
        .unwrap();
    assert!(
        primary.is_started() && node_of(primary) != from,
        "the replica takes over"
    );
    check(&state);
}

#[test]
fn a_replica_stops_recovering_without_a_primary_and_frees_its_node_for_a_stale_primary() {
    let mut state = cluster(&["a", "b"]);
    create(&mut state, "i", 1, 1);
    settle(&mut state);
    let primary = node_of(&copies(&state, "i")[0]);
    let other = if primary == "a" { "b" } else { "a" };
    // The other node rejoins with stale data, and its copy is still recovering when the primary's
    // node leaves.
    leave(&mut state, other);
    let by = PrimaryClaim {
        allocation_id: copies(&state, "i")
            .iter()
            .find(|copy| copy.primary)
            .unwrap()
            .allocation_id
            .clone()
            .unwrap(),
        primary_term: state.indices["i"].shards[0].primary_term,
    };
    let old = copies(&state, "i")
        .iter()
        .find(|copy| !copy.primary)
        .unwrap()
        .allocation_id
        .clone()
        .unwrap();
    let gone = ShardFailed {
        uuid: IndexUuid("i".into()),
        shard: 0,
        allocation_id: old,
        by: Some(by),
        reason: "r".into(),
        in_favour_of: None,
    };
    apply(&mut state, Command::ShardFailed(gone)).unwrap();
    join(&mut state, other);
    assert_eq!(
        copies(&state, "i")
            .iter()
            .filter(|copy| copy.state == CopyState::Initializing)
            .count(),
        1
    );
    leave(&mut state, &primary);
    assert!(
        copies(&state, "i").iter().all(|copy| !copy.is_assigned()),
        "{:?}",
        copies(&state, "i")
    );
    check(&state);
    let by_hand = RerouteCommand::AllocateStalePrimary {
        index: "i".into(),
        shard: 0,
        node: other.into(),
        accept_data_loss: true,
    };
    reroute(&mut state, by_hand).unwrap();
    settle(&mut state);
    assert!(
        copies(&state, "i")
            .iter()
            .any(|copy| copy.primary && copy.is_started() && node_of(copy) == other)
    );
}

#[test]
fn a_failing_relocation_is_not_retried_forever() {
    let mut state = cluster(&["a", "b", "c"]);
    create(&mut state, "i", 1, 0);
    settle(&mut state);
    let from = node_of(&copies(&state, "i")[0]);
    set(
        &mut state,
        "cluster.routing.allocation.exclude._name",
        &from,
    );
    for attempt in 0..10 {
        let target = copies(&state, "i")
            .iter()
            .find(|copy| copy.is_target())
            .and_then(|copy| copy.allocation_id.clone());
        let Some(allocation_id) = target else {
            assert_eq!(attempt, 5);
            apply(
                &mut state,
                Command::Reroute(Reroute {
                    retry_failed: true,
                    ..Reroute::default()
                }),
            )
            .unwrap();
            assert!(
                copies(&state, "i").iter().any(ShardRouting::is_target),
                "somebody asked"
            );
            return;
        };
        let failed = ShardFailed {
            uuid: IndexUuid("i".into()),
            shard: 0,
            allocation_id,
            by: None,
            reason: "r".into(),
            in_favour_of: None,
        };
        apply(&mut state, Command::ShardFailed(failed)).unwrap();
    }
    panic!("it is still tried");
}
