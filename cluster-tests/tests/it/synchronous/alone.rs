//! An index with `alone_after` continues without its follower, warns about it, and waits for the
//! follower again once it has caught up.

use super::{ALONE_AFTER, LIMIT, Pair, Shape, part, reaches, send, write};
use serde_json::json;
use tandem_cluster_tests::process::eventually;

/// Two nodes with a shard each, so that one stream is relayed and half of the writes cross nodes.
#[test]
fn a_leader_goes_on_alone_with_a_warning_and_loses_nothing_once_its_follower_is_complete_again() {
    let mut pair = Pair::start(
        "alone",
        &Shape {
            more_nodes: 1,
            settings: json!({"number_of_shards": 2}),
            ..Shape::default()
        },
    );
    let east = &pair.east.nodes[0];
    eventually(LIMIT, "the follower agrees", || {
        send(
            east,
            "PUT",
            "/w/_settings",
            Some(&json!({ALONE_AFTER: "100ms"})),
        )
        .status
            == 200
    });
    pair.west.nodes[0].kill();
    for (number, node) in pair.east.nodes.iter().enumerate() {
        let target = format!("/w/_create/{number}?routing=same");
        for status in [201, 409] {
            let answer = write(node, &target);
            assert!(
                answer.status == status
                    && answer
                        .warning
                        .as_ref()
                        .is_some_and(|text| text.contains("without [alone-west]")),
                "{answer:?}"
            );
        }
    }
    reaches(east, "w", "alone");
    let metrics = send(east, "GET", "/_prometheus/metrics", None).text;
    assert!(
        metrics.contains("tandem_replication_synchronous_state{index=\"w\",follower_cluster=\"alone-west\",state=\"alone\"} 1"),
        "{metrics}"
    );

    east.must(
        200,
        "PUT",
        "/w/_settings",
        Some(&json!({ALONE_AFTER: null})),
    );
    pair.west.nodes[0].restart();
    pair.east
        .nodes
        .iter()
        .for_each(|node| reaches(node, "w", "complete"));
    let lines: String = (0..200)
        .map(|n| format!("{{\"index\":{{\"_id\":\"d{n}\"}}}}\n{{\"n\":{n}}}\n"))
        .collect();
    assert!(
        east.bulk("w", &lines)
            .unwrap()
            .iter()
            .all(|item| item["index"]["status"] == 201)
    );
    assert_eq!(part(east, "w")["waiting_writes"], 0);
    pair.east.nodes.iter_mut().for_each(|node| node.kill());
    pair.promote();
    let west = pair.west.any();
    west.must(200, "POST", "/w/_refresh", None);
    assert_eq!(west.must(200, "GET", "/w/_count", None)["count"], 203);
}
