//! Moments: what they contain, how they travel down a chain, and what holds the common checkpoint
//! back.

use super::*;
use std::time::Instant;
use tandem_cluster_tests::cluster::{Plan, TestCluster};

/// The duration of a burst of writes, longer than the interval between moments.
const BURST: Duration = Duration::from_millis(1_200);

fn is_full() -> bool {
    std::env::var("TANDEM_ROUNDS").is_ok_and(|rounds| rounds == "full")
}

/// Writes to `shop-a` and then to `shop-b`, which are on different nodes, until `wanted` moments
/// have been taken. Returns the sequence numbers of the moments that contain a write but lack an
/// earlier one.
fn moments_with_gaps(name: &str, variables: &[(&str, &str)], wanted: usize) -> Vec<(i64, i64)> {
    let east = TestCluster::start_as(
        NODE,
        name,
        2,
        &Plan {
            variables,
            ..Plan::default()
        },
    );
    let west = TestNode::start(NODE, &format!("{name}-west"));
    for (index, node) in ["shop-a", "shop-b"].into_iter().zip(&east.nodes) {
        let settings =
            json!({"number_of_replicas": 0, "routing.allocation.require._name": node.name()});
        east.any().must(
            200,
            "PUT",
            &format!("/{index}"),
            Some(&varied(index, json!({"settings": settings}))),
        );
    }
    if !variables.is_empty() {
        // The planted bug reads the shards one at a time, so these extra shards widen the gap
        // between the two that are written.
        let settings = json!({"number_of_shards": 10, "number_of_replicas": 0});
        east.any()
            .must(200, "PUT", "/shop-ab", Some(&json!({"settings": settings})));
    }
    let mut body = definition(east.any(), &west);
    // A delay keeps all moments.
    body["apply_delay"] = "1h".into();
    body["settings"] = json!({"index.routing.allocation.require._name": ""});
    west.must(200, "PUT", GROUP, Some(&body));
    let places = || {
        let place = |moment: &Value, index: &str| moment["indices"][index][0].as_i64();
        let all = moments_of(&west)
            .into_iter()
            .filter_map(|moment| place(&moment, "shop-a").zip(place(&moment, "shop-b")));
        all.filter(|(a, _)| *a >= 0).collect::<Vec<_>>()
    };
    let client = east.any().client();
    while places().len() < wanted {
        let before = places().len();
        let began = Instant::now();
        while began.elapsed() < BURST {
            client.must(201, "POST", "/shop-a/_doc", Some(&json!({})));
            client.must(201, "POST", "/shop-b/_doc", Some(&json!({})));
        }
        // A slow machine may fail to take a moment under load, but takes one once the writes pause.
        eventually(LIMIT, "a moment is taken", || places().len() > before);
    }
    places()
        .into_iter()
        .filter(|(a, b)| !(0..=1).contains(&(a - b)))
        .collect()
}

#[test]
fn ci_a_moment_with_a_write_contains_all_earlier_acknowledged_writes() {
    assert_eq!(
        moments_with_gaps("order", &[], if is_full() { 30 } else { 2 }),
        []
    );
}

#[test]
fn nightly_taking_a_moment_without_holding_writes_is_found() {
    assert_ne!(
        moments_with_gaps("planted", &[("PLANTED_BUG", "MomentWithoutHold")], 10),
        [],
        "the planted bug is found"
    );
}

#[test]
fn ci_moments_propagate_down_a_chain_and_a_stalled_index_is_reported() {
    let [east, west, south] = clusters(["chain-east", "chain-west", "chain-south"]);
    create(&east, "shop-a");
    write(&east, "shop-a", "1");
    west.must(200, "PUT", GROUP, Some(&definition(&east, &west)));
    south.must(200, "PUT", GROUP, Some(&definition(&west, &south)));
    let common = |node: &TestNode| {
        moments_of(node)
            .into_iter()
            .rfind(|moment| moment["common"] == true)
            .unwrap_or_default()
    };
    eventually(LIMIT, "south has a moment of east", || {
        common(&south)["indices"] == json!({"shop-a": [0]})
    });
    assert_eq!(common(&south)["at"], common(&west)["at"]);

    // An index outside the group has an alias of that name, so west cannot follow this one.
    west.must(
        200,
        "PUT",
        "/other",
        Some(&json!({"aliases": {"shop-b": {}}})),
    );
    create(&east, "shop-b");
    write(&east, "shop-a", "2");
    let status = status_when(&west, "the index is named", |status| {
        status["tandem"]["group"]["waiting_for"] == json!(["shop-b"])
            && status["status"] == "DEGRADED"
    });
    assert!(
        status["tandem"]["group"]["not_followed"]["shop-b"].is_object(),
        "{status}"
    );
    eventually(LIMIT, "the others go on", || has(&west, "shop-a", "2"));
    east.must(200, "DELETE", "/shop-b", None);
    eventually(LIMIT, "the common checkpoint goes on", || {
        common(&west)["indices"] == json!({"shop-a": [1]})
    });
}
