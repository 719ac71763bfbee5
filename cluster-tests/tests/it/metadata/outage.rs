//! What a cluster says during an outage and after it: the last readiness, its promotions, and two
//! leaders.

use super::{CCR, GROUP, becomes, get, put};
use crate::NODE;
use crate::cli::{at, findings, follow_advice};
use crate::lead::regions::{Regions, write_eventually};
use serde_json::{Value, json};
use tandem_cluster_tests::client::Request;
use tandem_cluster_tests::process::{TestNode, follow, level};

fn connect(node: &TestNode, alias: &str, to: Option<&TestNode>) {
    put(
        node,
        "/_cluster/settings",
        &json!({"persistent": {format!("cluster.remote.{alias}.seeds"): to.map(|to| [to.seed()])}}),
    );
}

/// Waits until the status, the metric and the doctor of each cluster agree on how many things have
/// two leaders.
#[track_caller]
fn wait_for_two_leaders(both: [&TestNode; 2], count: usize) {
    for node in both {
        becomes(count, || {
            get(node, &format!("{CCR}/_status"))["tandem"]["two_leaders"]
                .as_array()
                .map_or(0, Vec::len)
        });
        let scrape = Request {
            method: "GET".into(),
            target: "/_prometheus/metrics".into(),
            ..Request::default()
        };
        assert!(
            node.client()
                .send(&scrape)
                .unwrap()
                .text()
                .contains(&format!("\ntandem_replication_two_leaders {count}\n"))
        );
        assert_eq!(findings(node, "two_leaders").len(), count);
    }
}

#[test]
fn ci_a_lost_leader_is_remembered_and_is_a_second_leader_from_its_return_until_it_rejoins() {
    let mut east = TestNode::start(NODE, "east");
    let mut west = TestNode::start(NODE, "west");
    for index in ["shop-a", "stray"] {
        east.must(201, "PUT", &format!("/{index}/_doc/1"), Some(&json!({})));
    }
    connect(&west, "east", Some(&east));
    put(
        &west,
        GROUP,
        &json!({"leader_alias": "east", "pattern": "shop-*"}),
    );
    let readiness = |west: &TestNode| get(west, &format!("{CCR}/_readiness"))["leaders"][0].clone();
    becomes(json!([true, {}]), || {
        let group = readiness(&west)["groups"][0].clone();
        json!([group["reachable"], group["not_followed"]])
    });

    east.kill();
    west.kill();
    west.restart();
    becomes(json!(["stray"]), || {
        readiness(&west)["last_known"]["not_covered"].clone()
    });
    assert_eq!(
        readiness(&west)["groups"][0]["last_known"]["not_followed"],
        json!({})
    );
    west.must(
        200,
        "GET",
        "/_cluster/health?wait_for_status=yellow&wait_for_no_initializing_shards=true",
        None,
    );
    let plan = west.must(200, "POST", &format!("{GROUP}/_promote?dry_run=true"), None);
    assert!(
        plan["will_be_missing"]
            .to_string()
            .contains("[stray] (as of"),
        "{plan}"
    );
    let late_writes = "has acknowledged since the last contact may be missing";
    assert!(
        plan["will_be_missing"].to_string().contains(late_writes),
        "{plan}"
    );
    at(&west, "status")
        .ends_with(3)
        .says(&["[stray]", late_writes]);
    at(&west, "replication promote --all --yes")
        .ends_with(0)
        .says(&["[stray]", late_writes]);
    let record = get(&west, &format!("{CCR}/_promotions"))["promotions"][0].clone();
    assert_eq!(
        json!([record["cause"], record["group"], record["indices"]]),
        json!(["promote", "shop", ["shop-a"]])
    );
    assert!(
        record["last_readiness"]["problems"]
            .to_string()
            .contains(late_writes),
        "{record}"
    );

    east.restart();
    wait_for_two_leaders([&east, &west], 1);
    for (node, index, group) in [
        (&east, "shop-a", Some("shop")),
        (&west, "shop-a", Some("shop")),
        (&east, "stray", None),
    ] {
        assert_eq!(
            get(node, &format!("{CCR}/{index}/_status"))["tandem"]["two_leaders"][0]["group"]
                .as_str(),
            group
        );
    }
    at(&east, "replication status")
        .ends_with(3)
        .says(&["two leaders", "the group shop"]);
    connect(&east, "west", Some(&west));
    east.must(
        200,
        "POST",
        &format!("{GROUP}/_rejoin?wait_for_completion=true"),
        Some(&json!({"leader_alias": "west"})),
    );
    wait_for_two_leaders([&east, &west], 0);
    let plan = east.must(
        200,
        "POST",
        &format!("{GROUP}/_switchover?wait_for_completion=true"),
        None,
    );
    assert_eq!(
        get(&east, &format!("{CCR}/_promotions"))["promotions"][0]["cause"],
        "switchover",
        "{plan}"
    );
}

#[test]
fn ci_two_leaders_are_found_over_the_connection_of_the_former_leader_and_end_when_it_is_separated()
{
    let east = TestNode::start(NODE, "east");
    let west = TestNode::start(NODE, "west");
    for index in ["promoted", "stopped"] {
        east.must(201, "PUT", &format!("/{index}/_doc/1"), Some(&json!({})));
        follow(&east, &west, index, index);
        level(&west, index, 0);
    }
    west.must(
        200,
        "POST",
        &format!("{CCR}/stopped/_stop"),
        Some(&json!({})),
    );
    let body = json!({"pattern": "*"});
    assert_eq!(
        west.must(
            200,
            "POST",
            &format!("{CCR}/_promote?dry_run=true"),
            Some(&body)
        )["promoted"],
        0
    );
    connect(&west, "leader", None);
    assert_eq!(
        west.must(200, "POST", &format!("{CCR}/_promote"), Some(&body))["promoted"],
        1
    );
    let indices = |list: &Value| {
        list.as_array()
            .unwrap()
            .iter()
            .map(|record| record["indices"].clone())
            .collect::<Value>()
    };
    assert_eq!(
        indices(&get(&west, &format!("{CCR}/_promotions"))["promotions"]),
        json!([["promoted"]])
    );
    assert!(
        get(&west, &format!("{CCR}/_promotions"))["promotions"][0]["last_readiness"]
            .to_string()
            .contains("late_writes")
    );

    connect(&east, "west", Some(&west));
    wait_for_two_leaders([&east, &west], 1);
    assert_eq!(
        get(&west, &format!("{CCR}/promoted/_status"))["tandem"]["two_leaders"][0]["peer_index"],
        "promoted"
    );
    follow_advice(&east, &findings(&east, "two_leaders")[0]["commands"][0]);
    wait_for_two_leaders([&east, &west], 0);
    west.must(404, "POST", &format!("{CCR}/promoted/_separate"), None);
}

#[test]
fn ci_a_secured_leader_whose_witness_only_observes_returns_as_a_second_leader() {
    let mut regions = Regions::start_secured();
    regions.put_group(false, json!({"mode": "observe"}));
    let [east, west] = &mut regions.sides;
    becomes(true, || {
        get(west, &format!("{GROUP}/_readiness"))["ready"].clone()
    });
    east.kill();
    west.must(200, "POST", &format!("{GROUP}/_promote"), None);
    east.restart();
    wait_for_two_leaders([&*east, &*west], 1);
}

#[test]
fn ci_a_takeover_is_recorded_and_a_leader_that_was_voted_out_is_no_second_one() {
    let mut regions = Regions::start();
    regions.put_group(true, json!({"lease": "4s", "rejoin": false}));
    let lost = regions.leader_with_heir();
    regions.sides[lost].kill();
    write_eventually(&regions.sides[1 - lost], 0);
    let record =
        get(&regions.sides[1 - lost], &format!("{CCR}/_promotions"))["promotions"][0].clone();
    assert!(
        record["cause"] == "takeover" && !record.to_string().contains("late_writes"),
        "{record}"
    );
    regions.sides[lost].restart();
    becomes(false, || {
        get(&regions.sides[lost], &format!("{CCR}/_promotions"))["splits"][0]["two_leaders"].clone()
    });
    wait_for_two_leaders(regions.sides.each_ref(), 0);
}
