//! A table for each decider, with its verdicts and explanations.

use super::*;
use crate::command::{Command, Facts, UpdateClusterSettings};
use crate::{
    ClusterState, CopyState, DiscoveryNode, DiskLevel, DiskPressure, FEATURE_LEVEL, IndexMetadata,
    IndexOrigin, IndexRouting, IndexState, ShardMetadata, ShardRouting, Unassigned,
    UnassignedReason,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::{AllocationId, HistoryId, IndexUuid, NodeId, PrimaryTerm, SessionId, Settings};

fn node(name: &str, zone: Option<&str>) -> DiscoveryNode {
    DiscoveryNode {
        id: NodeId(name.into()),
        name: format!("name-{name}"),
        session: SessionId(1),
        transport_address: format!("10.0.0.{}:9300", name.len()),
        http_address: String::new(),
        roles: vec!["data".into()],
        attributes: zone
            .map(|zone| ("zone".to_owned(), zone.to_owned()))
            .into_iter()
            .collect(),
        feature_level: FEATURE_LEVEL,
    }
}

/// Three nodes: `a` has the primary, `b` the started replica, and a second replica is unassigned.
fn state(cluster: &[(&str, &str)], index: &[(&str, &str)]) -> ClusterState {
    let mut state = ClusterState::default();
    for (name, zone) in [("a", Some("x")), ("bb", Some("y")), ("ccc", None)] {
        state.nodes.insert(NodeId(name.into()), node(name, zone));
    }
    let mut settings = Settings::new();
    settings.set("index.number_of_replicas", "2");
    for (key, value) in index {
        settings.set(*key, *value);
    }
    for (key, value) in cluster {
        state.persistent.set(*key, *value);
    }
    let uuid = IndexUuid("u".into());
    let in_sync = BTreeSet::from([AllocationId("a".into()), AllocationId("bb".into())]);
    let metadata = IndexMetadata {
        name: "i".into(),
        uuid: uuid.clone(),
        creation_date: 0,
        state: IndexState::Open,
        settings: Arc::new(settings),
        settings_version: 1,
        mapping: Arc::default(),
        aliases: BTreeMap::new(),
        aliases_version: 1,
        origin: IndexOrigin::Empty,
        rollover_info: Default::default(),
        shards: vec![ShardMetadata {
            primary_term: PrimaryTerm(1),
            in_sync,
            history: HistoryId("h".into()),
        }],
        own_filters: Vec::new(),
        shared_settings: Default::default(),
        overridden_values: Default::default(),
        stays_replicated: false,
    };
    let started = |name: &str, primary: bool| {
        let mut copy = unassigned(primary);
        copy.assign(NodeId(name.into()), AllocationId(name.into()));
        copy.state = CopyState::Started;
        copy.unassigned = None;
        copy
    };
    let copies = vec![started("a", true), started("bb", false), unassigned(false)];
    state.routing.insert(
        uuid,
        Arc::new(IndexRouting {
            index: "i".into(),
            shards: vec![copies],
        }),
    );
    state.indices.insert("i".into(), Arc::new(metadata));
    state
}

fn unassigned(primary: bool) -> ShardRouting {
    ShardRouting::unassigned(primary, Unassigned::new(UnassignedReason::NodeLeft, 0))
}

/// Returns the decision of `decider` on the copy at `position` and `node`.
fn ask(state: &ClusterState, decider: &str, position: usize, node: &str) -> (Verdict, String) {
    let decisions = with_subject(state, position, |routing_nodes, subject| {
        explain_allocate(
            routing_nodes,
            subject,
            &routing_nodes.nodes[&NodeId(node.into())],
        )
    });
    let found = decisions
        .into_iter()
        .find(|decision| decision.decider == decider)
        .unwrap();
    (found.verdict, found.explanation)
}

fn with_subject<T>(
    state: &ClusterState,
    position: usize,
    ask: impl FnOnce(&RoutingNodes, &Subject<'_>) -> T,
) -> T {
    let index = &state.indices["i"];
    let routing = &state.routing[&index.uuid];
    let of_index = RoutingNodes::of_index(&routing.shards);
    let copies = routing.copies(0);
    let subject = Subject {
        index,
        shard: 0,
        copies,
        copy: &copies[position],
        of_index: &of_index,
        by_hand: false,
    };
    ask(&RoutingNodes::of(state), &subject)
}

#[test]
fn a_node_that_holds_a_copy_takes_no_other_of_the_same_shard() {
    let state = state(&[], &[]);
    let (verdict, sentence) = ask(&state, "same_shard", 2, "a");
    assert_eq!(verdict, Verdict::No);
    assert_eq!(
        sentence,
        "a copy of this shard is already allocated to this node [[i][0], node[a], [P], s[STARTED], a[id=a]]"
    );
    assert_eq!(ask(&state, "same_shard", 2, "ccc").0, Verdict::Yes);
    assert!(
        ask(&state, "same_shard", 0, "a")
            .1
            .starts_with("this shard is already allocated to this node")
    );
}

#[test]
fn filters_name_nodes_by_name_address_id_and_attribute() {
    use Verdict::{No, Yes};
    // (cluster settings, index settings, node, verdict, explanation)
    type Row = (
        &'static [(&'static str, &'static str)],
        &'static [(&'static str, &'static str)],
        &'static str,
        Verdict,
        &'static str,
    );
    let table: &[Row] = &[
        (
            &[],
            &[],
            "ccc",
            Yes,
            "node passes include/exclude/require filters",
        ),
        (
            &[],
            &[("index.routing.allocation.require.zone", "x")],
            "ccc",
            No,
            "node does not match index setting [index.routing.allocation.require] filters [zone:\"x\"]",
        ),
        (
            &[],
            &[("index.routing.allocation.require.zone", "x")],
            "a",
            Yes,
            "node passes include/exclude/require filters",
        ),
        (
            &[],
            &[("index.routing.allocation.include._name", "p,q")],
            "ccc",
            No,
            "node does not match index setting [index.routing.allocation.include] filters [_name:\"p OR q\"]",
        ),
        (
            &[],
            &[("index.routing.allocation.exclude._name", "name-c*")],
            "ccc",
            No,
            "node matches index setting [index.routing.allocation.exclude.] filters [_name:\"name-c*\"]",
        ),
        (
            &[],
            &[("index.routing.allocation.exclude._id", "a")],
            "ccc",
            Yes,
            "node passes include/exclude/require filters",
        ),
        (
            &[("cluster.routing.allocation.exclude._ip", "10.0.0.3")],
            &[],
            "ccc",
            No,
            "node matches cluster setting [cluster.routing.allocation.exclude] filters [_ip:\"10.0.0.3\"]",
        ),
    ];
    for (cluster, index, node, verdict, sentence) in table {
        assert_eq!(
            ask(&state(cluster, index), "filter", 2, node),
            (*verdict, (*sentence).to_owned())
        );
    }
}

#[test]
fn allocation_may_be_forbidden_for_the_cluster_and_for_an_index() {
    use Verdict::{No, Yes};
    let key = "cluster.routing.allocation.enable";
    let table = [
        ("all", Yes, "all allocations are allowed".to_owned()),
        (
            "none",
            No,
            format!("no allocations are allowed due to cluster setting [{key}=none]"),
        ),
        (
            "primaries",
            No,
            format!("replica allocations are forbidden due to cluster setting [{key}=primaries]"),
        ),
        (
            "new_primaries",
            No,
            format!(
                "non-new primary allocations are forbidden due to cluster setting [{key}=new_primaries]"
            ),
        ),
    ];
    for (value, verdict, sentence) in table {
        assert_eq!(
            ask(&state(&[(key, value)], &[]), "enable", 2, "ccc"),
            (verdict, sentence)
        );
    }
    let of_index = state(
        &[(key, "none")],
        &[("index.routing.allocation.enable", "all")],
    );
    assert_eq!(
        ask(&of_index, "enable", 2, "ccc").0,
        Yes,
        "an index says it for itself"
    );
}

#[test]
fn awareness_spreads_copies_over_the_values_of_an_attribute() {
    let attributes = ("cluster.routing.allocation.awareness.attributes", "zone");
    let state = state(&[attributes], &[]);
    assert_eq!(
        ask(&state, "awareness", 2, "ccc"),
        (
            Verdict::No,
            "node does not contain the awareness attribute [zone]; required attributes cluster setting \
             [cluster.routing.allocation.awareness.attributes=zone]"
                .to_owned()
        )
    );
    // With two zones and three copies, a zone may hold at most two.
    assert_eq!(ask(&state, "awareness", 2, "a").0, Verdict::Yes);
    let mut third = state;
    third
        .nodes
        .get_mut(&NodeId("ccc".into()))
        .unwrap()
        .attributes
        .insert("zone".into(), "x".into());
    assert_eq!(ask(&third, "awareness", 2, "ccc").0, Verdict::Yes);
    third.persistent.set(
        "cluster.routing.allocation.awareness.force.zone.values",
        "x,y,z",
    );
    let (verdict, sentence) = ask(&third, "awareness", 2, "ccc");
    assert_eq!(verdict, Verdict::No);
    assert!(
        sentence.ends_with(
            "there are [3] total configured shard copies for this shard id and [3] total attribute values, expected the allocated shard \
             count per attribute [2] to be less than or equal to the upper bound of the required number of shards per attribute [1]"
        ),
        "{sentence}"
    );
}

#[test]
fn a_copy_that_failed_too_often_waits_for_a_manual_retry() {
    let mut state = state(&[], &[("index.allocation.max_retries", "3")]);
    let fail = |state: &mut ClusterState, times| {
        let copies = &mut state.routing_mut(&IndexUuid("u".into())).unwrap().shards[0];
        copies[2].unassigned.as_mut().unwrap().failed_attempts = times;
    };
    assert_eq!(
        ask(&state, "max_retry", 2, "ccc"),
        (Verdict::Yes, "shard has no previous failures".to_owned())
    );
    fail(&mut state, 2);
    assert_eq!(
        ask(&state, "max_retry", 2, "ccc").1,
        "shard has failed allocating [2] times but [3] retries are allowed"
    );
    fail(&mut state, 3);
    assert_eq!(
        ask(&state, "max_retry", 2, "ccc"),
        (
            Verdict::No,
            "shard has exceeded the maximum number of retries [3] on failed allocation attempts - manually call \
             [/_cluster/reroute?retry_failed=true] to retry, [[reason=NODE_LEFT], at[1970-01-01T00:00:00.000Z], failed_attempts[3], \
             delayed=false, allocation_status[no_attempt]]"
                .to_owned()
        )
    );
}

#[test]
fn concurrent_recoveries_are_throttled() {
    let mut state = state(&[], &[]);
    assert_eq!(
        ask(&state, "throttling", 2, "ccc").1,
        "below shard recovery limit of outgoing: [0 < 2] incoming: [0 < 2]"
    );
    state
        .persistent
        .set("cluster.routing.allocation.node_concurrent_recoveries", "0");
    assert_eq!(
        ask(&state, "throttling", 2, "ccc"),
        (
            Verdict::Throttle,
            "reached the limit of incoming shard recoveries [0], cluster setting \
             [cluster.routing.allocation.node_concurrent_incoming_recoveries=0] (can also be set via \
             [cluster.routing.allocation.node_concurrent_recoveries])"
                .to_owned()
        )
    );
    state.persistent.set(
        "cluster.routing.allocation.node_concurrent_incoming_recoveries",
        "1",
    );
    let (verdict, sentence) = ask(&state, "throttling", 2, "ccc");
    assert_eq!(verdict, Verdict::Throttle);
    assert!(
        sentence.contains("outgoing shard recoveries [0] on the node [a] which holds the primary"),
        "{sentence}"
    );
}

#[test]
fn the_number_of_copies_per_node_is_limited() {
    let of_index = state(
        &[],
        &[("index.routing.allocation.total_shards_per_node", "1")],
    );
    assert_eq!(
        ask(&of_index, "shards_limit", 2, "a"),
        (
            Verdict::No,
            "too many shards [1] allocated to this node for index [i], index setting [index.routing.allocation.total_shards_per_node=1]"
                .to_owned()
        )
    );
    assert_eq!(ask(&of_index, "shards_limit", 2, "ccc").0, Verdict::Yes);
    let remains = with_subject(&of_index, 0, |routing_nodes, subject| {
        may_remain(
            routing_nodes,
            subject,
            &routing_nodes.nodes[&NodeId("a".into())],
        )
    });
    assert!(remains, "what is there may be all that there may be");
    let of_cluster = state(
        &[("cluster.routing.allocation.total_shards_per_node", "1")],
        &[],
    );
    assert_eq!(
        ask(&of_cluster, "shards_limit", 2, "a").1,
        "too many shards [1] allocated to this node, cluster setting [cluster.routing.allocation.total_shards_per_node=1]"
    );
}

#[test]
fn the_low_watermark_blocks_allocation_and_the_high_one_moves_copies_away() {
    let at = |level| {
        let mut state = state(&[], &[]);
        state.disks.insert(
            NodeId("ccc".into()),
            DiskPressure {
                level,
                free_per_mille: 143,
            },
        );
        state.disks.insert(
            NodeId("a".into()),
            DiskPressure {
                level,
                free_per_mille: 143,
            },
        );
        let stays = with_subject(&state, 0, |routing_nodes, subject| {
            may_remain(
                routing_nodes,
                subject,
                &routing_nodes.nodes[&NodeId("a".into())],
            )
        });
        (ask(&state, "disk_threshold", 2, "ccc"), stays)
    };
    let ((verdict, sentence), stays) = at(DiskLevel::Low);
    assert_eq!((verdict, stays), (Verdict::No, true));
    assert_eq!(
        sentence,
        "the node is above the low watermark cluster setting [cluster.routing.allocation.disk.watermark.low=85%], using more disk space \
         than the maximum allowed [85.0%], actual free: [14.3%]"
    );
    assert_eq!(
        (at(DiskLevel::High).0.0, at(DiskLevel::High).1),
        (Verdict::No, false)
    );
    let mut off = state(
        &[("cluster.routing.allocation.disk.threshold_enabled", "false")],
        &[],
    );
    off.disks.insert(
        NodeId("ccc".into()),
        DiskPressure {
            level: DiskLevel::Flood,
            free_per_mille: 1,
        },
    );
    assert_eq!(
        ask(&off, "disk_threshold", 2, "ccc"),
        (
            Verdict::Yes,
            "the disk threshold decider is disabled".to_owned()
        )
    );
}

#[test]
fn a_replica_waits_for_its_primary() {
    let mut state = state(&[], &[]);
    assert_eq!(
        ask(&state, "replica_after_primary_active", 2, "ccc").0,
        Verdict::Yes
    );
    state.routing_mut(&IndexUuid("u".into())).unwrap().shards[0].remove(0);
    assert_eq!(
        ask(&state, "replica_after_primary_active", 1, "ccc").1,
        "primary shard for this replica is not yet active"
    );
    assert_eq!(ask(&state, "node_version", 1, "ccc").0, Verdict::Yes);
}

#[test]
fn rebalancing_waits_for_all_copies_to_be_active_and_is_throttled() {
    let mut state = state(&[], &[]);
    let said = |state: &ClusterState| -> Vec<(Verdict, String)> {
        let decisions = with_subject(state, 0, explain_rebalance);
        decisions
            .into_iter()
            .map(|decision| (decision.verdict, decision.explanation))
            .collect()
    };
    let before = said(&state);
    assert_eq!(
        before[0],
        (
            Verdict::No,
            "rebalancing is not allowed until all replicas in the cluster are active".to_owned()
        )
    );
    assert_eq!(
        before[1].1,
        "the cluster has unassigned shards and cluster setting [cluster.routing.allocation.allow_rebalance] is set to [indices_all_active]"
    );
    state.routing_mut(&IndexUuid("u".into())).unwrap().shards[0].pop();
    assert!(
        said(&state)
            .iter()
            .all(|(verdict, _)| *verdict == Verdict::Yes)
    );
    state.persistent.set(
        "cluster.routing.allocation.cluster_concurrent_rebalance",
        "0",
    );
    assert_eq!(said(&state)[2].0, Verdict::Throttle);
    state
        .persistent
        .set("cluster.routing.rebalance.enable", "replicas");
    assert_eq!(
        said(&state)[3].1,
        "primary rebalancing is forbidden due to cluster setting [cluster.routing.rebalance.enable=replicas]"
    );
}

#[test]
fn a_change_of_the_settings_is_acted_on_at_once() {
    let mut state = state(&[("cluster.routing.allocation.enable", "none")], &[]);
    let mut persistent = Settings::new();
    persistent.set("cluster.routing.allocation.enable", "all");
    let command = Command::UpdateClusterSettings(UpdateClusterSettings {
        persistent,
        transient: Settings::new(),
    });
    command.apply(&mut state, &mut Facts::new(1, 0)).unwrap();
    assert!(state.routing[&IndexUuid("u".into())].copies(0)[2].is_assigned());
}
