//! Following over a connection in `rest` mode. The leader is a Tandem node, which answers as
//! OpenSearch does.

mod connection;
mod groups;

use crate::NODE;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{
    TestNode, assert_same, eventually, follow, replication_status,
};

const LIMIT: Duration = Duration::from_secs(30);
const API: &str = "/_plugins/_replication";

/// The settings of the connection `old`.
fn connection(leader: &TestNode) -> Vec<String> {
    [
        "mode=rest".to_owned(),
        format!("url={}", leader.url()),
        "poll_interval=50ms".to_owned(),
    ]
    .map(|setting| format!("cluster.remote.old.{setting}"))
    .into()
}

fn follower_of(leader: &TestNode, name: &str, planted_bug: &str) -> TestNode {
    let mut node = TestNode::new(NODE, name, name, connection(leader));
    node.set_variable("PLANTED_BUG", planted_bug);
    node.restart();
    node
}

fn create(leader: &TestNode, index: &str, shards: u32) {
    let properties = json!({"id": {"type": "keyword"}, "parts": {"type": "nested"}});
    let settings = json!({"number_of_shards": shards, "number_of_replicas": 0});
    leader.must(
        200,
        "PUT",
        &format!("/{index}"),
        Some(&json!({"settings": settings, "mappings": {"properties": properties}})),
    );
}

/// Writes the documents `ids`, every third with a routing, and deletes those that `round` divides.
fn write(leader: &TestNode, index: &str, ids: std::ops::Range<u32>, round: u32) {
    let lines = ids.map(|id| {
        let target = if id % 3 == 0 { json!({"_id": id.to_string(), "routing": "r"}) } else { json!({"_id": id.to_string()}) };
        match id % round {
            0 => format!("{}\n", json!({"delete": target})),
            _ => format!(
                "{}\n{{\"id\": \"{id}\", \"price\": 1.10, \"field{round}\": 1, \"parts\": [{{\"n\": 1}}]}}\n",
                json!({"index": target})
            ),
        }
    });
    leader.bulk(index, &lines.collect::<String>()).unwrap();
}

fn start(follower: &TestNode, index: &str) {
    let body = json!({"leader_alias": "old", "leader_index": index});
    follower.must(
        200,
        "PUT",
        &format!("{API}/{index}/_start?wait_for_restore=true"),
        Some(&body),
    );
}

/// The ids, routings, versions and sources.
fn documents(node: &TestNode, index: &str) -> Vec<(String, Value)> {
    let kept = |(id, hit): (String, Value)| {
        (
            id,
            json!([hit["_routing"], hit["_version"], hit["_source"]]),
        )
    };
    node.documents(index).into_iter().map(kept).collect()
}

fn await_equal(leader: &TestNode, follower: &TestNode, index: &str) {
    eventually(LIMIT, "the follower has the leader's checkpoint", || {
        let status = replication_status(follower, index);
        let details = &status["syncing_details"];
        status["status"] == "SYNCING"
            && status["tandem"]["leader"] == "reachable"
            && details["leader_checkpoint"] == details["follower_checkpoint"]
    });
    assert_same(&documents(follower, index), &documents(leader, index));
}

#[test]
fn ci_an_index_is_followed_through_a_crash_and_a_pause_and_is_promoted_without_loss() {
    let leader = TestNode::start(NODE, "rest-leader");
    create(&leader, "shop", 2);
    write(&leader, "shop", 0..300, 7);
    let mut follower = follower_of(&leader, "rest-follower", "");
    let further = TestNode::start(NODE, "rest-further");
    start(&follower, "shop");
    await_equal(&leader, &follower, "shop");
    follow(&follower, &further, "shop", "shop");
    follower.must(403, "PUT", "/shop/_doc/x", Some(&json!({})));

    write(&leader, "shop", 100..400, 5);
    follower.kill();
    write(&leader, "shop", 0..200, 4);
    follower.restart();
    await_equal(&leader, &follower, "shop");
    assert_eq!(
        follower.must(200, "GET", "/shop/_count?q=field4:1", None)["count"],
        150
    );

    follower.must(200, "POST", &format!("{API}/shop/_pause"), Some(&json!({})));
    write(&leader, "shop", 150..450, 2);
    follower.must(400, "GET", &format!("{API}/shop/_verify"), None);
    follower.must(
        200,
        "POST",
        &format!("{API}/shop/_resume"),
        Some(&json!({})),
    );
    for target in ["_verify", "_verify?full"] {
        assert_eq!(
            follower.must(200, "GET", &format!("{API}/shop/{target}"), None)["equal"],
            true
        );
    }
    eventually(LIMIT, "an ordinary follower has the same", || {
        further.documents("shop") == follower.documents("shop")
    });

    let old = leader.must(200, "GET", "/shop/_doc/1", None);
    leader.must(200, "DELETE", "/shop/_doc/2", None);
    let promoted = follower.must(
        200,
        "POST",
        &format!("{API}/_promote"),
        Some(&json!({"indices": ["shop"]})),
    );
    let shards = promoted["indices"]["shop"]["shards"].as_array().unwrap();
    assert!(
        shards.len() == 2 && shards.iter().all(|shard| shard["missing_operations"] == 0),
        "{promoted}"
    );
    assert_same(&documents(&follower, "shop"), &documents(&leader, "shop"));
    let stale = format!(
        "/shop/_doc/1?if_seq_no={}&if_primary_term={}",
        old["_seq_no"], old["_primary_term"]
    );
    follower.must(409, "PUT", &stale, Some(&json!({})));
    assert_eq!(
        follower.must(200, "PUT", "/shop/_doc/1", Some(&json!({})))["_version"],
        old["_version"].as_u64().unwrap() + 1
    );
}

#[test]
fn ci_a_replica_of_the_follower_goes_on_where_its_primary_was() {
    let leader = TestNode::start(NODE, "rest-replicas-leader");
    create(&leader, "shop", 1);
    leader.must(
        200,
        "PUT",
        "/shop/_settings",
        Some(&json!({"number_of_replicas": 1})),
    );
    write(&leader, "shop", 0..200, 7);
    let settings = connection(&leader);
    let mut cluster = TestCluster::start_with(
        NODE,
        "rest-replicas",
        3,
        &settings.iter().map(String::as_str).collect::<Vec<_>>(),
    );
    start(cluster.any(), "shop");
    cluster.wait_for_green();
    write(&leader, "shop", 100..300, 5);
    let primary = cluster.primary_of("shop", 0);
    cluster.nodes[primary].kill();
    write(&leader, "shop", 0..250, 4);
    await_equal(&leader, cluster.any(), "shop");
}

#[test]
fn ci_deletes_are_found_among_documents_that_count_as_several() {
    let leader = TestNode::start(NODE, "rest-doc-count-leader");
    create(&leader, "shop", 1);
    write(&leader, "shop", 0..50, 7);
    leader.must(
        201,
        "PUT",
        "/shop/_doc/many",
        Some(&json!({"_doc_count": 2})),
    );
    let follower = follower_of(&leader, "rest-doc-count", "");
    start(&follower, "shop");
    leader.must(200, "DELETE", "/shop/_doc/47", None);
    assert_eq!(
        follower.must(200, "GET", &format!("{API}/shop/_verify?full"), None)["equal"],
        true
    );
    follower.must(404, "GET", "/shop/_doc/47", None);
}

/// Returns whether the follower takes a write that does not raise the version. One after an old
/// delete even lowers it.
fn takes_an_equal_version(planted_bug: &str) -> bool {
    let leader = TestNode::start(NODE, "rest-versions-leader");
    create(&leader, "shop", 1);
    let target = "/shop/_doc/1?version=5&version_type=external_gte";
    leader.must(201, "PUT", target, Some(&json!({"is_new": false})));
    let follower = follower_of(&leader, "rest-versions", planted_bug);
    start(&follower, "shop");
    follower.must(200, "POST", &format!("{API}/shop/_pause"), Some(&json!({})));
    leader.must(200, "PUT", target, Some(&json!({"is_new": true})));
    follower.must(
        200,
        "POST",
        &format!("{API}/shop/_resume"),
        Some(&json!({})),
    );
    follower.must(
        200,
        "POST",
        &format!("{API}/_promote"),
        Some(&json!({"indices": ["shop"]})),
    );
    follower
        .client()
        .json("GET", "/shop/_source/1", None)
        .unwrap()
        .1
        == json!({"is_new": true})
}

#[test]
fn ci_documents_are_not_ordered_by_their_versions() {
    assert!(takes_an_equal_version(""));
    assert!(
        !cfg!(debug_assertions) || !takes_an_equal_version("VersionCompared"),
        "the planted bug is found"
    );
}

#[test]
fn ci_a_lost_leader_only_adds_lag_and_an_index_that_is_made_anew_pauses() {
    let mut leader = TestNode::start(NODE, "rest-lost-leader");
    create(&leader, "shop", 1);
    write(&leader, "shop", 0..50, 7);
    let follower = follower_of(&leader, "rest-lost", "");
    start(&follower, "shop");
    let before = documents(&leader, "shop");
    leader.kill();
    eventually(LIMIT, "the status says why", || {
        replication_status(&follower, "shop")["tandem"]["rest_leader"]["failure"].is_string()
    });
    assert_eq!(replication_status(&follower, "shop")["status"], "SYNCING");
    leader.restart();
    await_equal(&leader, &follower, "shop");

    leader.must(200, "DELETE", "/shop", None);
    create(&leader, "shop", 2);
    write(&leader, "shop", 40..60, 3);
    eventually(LIMIT, "the follower pauses", || {
        replication_status(&follower, "shop")["status"] == "PAUSED"
    });
    assert_same(&documents(&follower, "shop"), &before);
    follower.must(
        404,
        "POST",
        &format!("{API}/shop/_resume"),
        Some(&json!({})),
    );
    follower.must(
        200,
        "POST",
        &format!("{API}/shop/_resume"),
        Some(&json!({"force_resume": true})),
    );
    await_equal(&leader, &follower, "shop");
    follower.must(200, "POST", &format!("{API}/shop/_stop"), Some(&json!({})));
    follower.must(201, "PUT", "/shop/_doc/x", Some(&json!({})));
}

#[test]
fn a_filtered_source_is_followed_only_if_that_is_accepted() {
    let leader = TestNode::start(NODE, "rest-filtered-leader");
    let follower = follower_of(&leader, "rest-filtered", "");
    for index in ["shop", "logs"] {
        let mappings =
            json!({"_source": {"excludes": ["price"]}, "properties": {"id": {"type": "keyword"}}});
        leader.must(
            200,
            "PUT",
            &format!("/{index}"),
            Some(&json!({"mappings": mappings})),
        );
        write(&leader, index, 0..20, 7);
    }
    let start = format!("{API}/shop/_start");
    let mut body = json!({"leader_alias": "old", "leader_index": "shop"});
    assert!(
        follower
            .must(400, "PUT", &start, Some(&body))
            .to_string()
            .contains("[accept_filtered_source] allows that")
    );
    body["accept_filtered_source"] = json!(true);
    follower.must(200, "PUT", &start, Some(&body));
    let rule = json!({"leader_alias": "old", "name": "logs", "pattern": "logs", "accept_filtered_source": true});
    follower.must(200, "POST", &format!("{API}/_autofollow"), Some(&rule));
    await_equal(&leader, &follower, "logs");
    await_equal(&leader, &follower, "shop");

    follower.must(200, "POST", &format!("{API}/shop/_pause"), Some(&json!({})));
    write(&leader, "shop", 10..30, 4);
    follower.must(
        200,
        "POST",
        &format!("{API}/shop/_resume"),
        Some(&json!({})),
    );
    await_equal(&leader, &follower, "shop");
    assert_eq!(
        follower.must(200, "GET", &format!("{API}/shop/_verify?full"), None)["equal"],
        true
    );
    assert_eq!(
        follower.must(200, "GET", "/shop/_count?q=price:1.1", None)["count"],
        0
    );
}
