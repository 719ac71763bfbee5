//! Sources whose vectors are stored and replicated as floats.

use crate::NODE;
use crate::compression::carried;
use serde_json::{Value, json};
use std::ops::Range;
use std::time::Duration;
use tandem_cluster_tests::client::json_request;
use tandem_cluster_tests::process::{TestNode, eventually, follow, level};

const DIMENSION: u32 = 768;
const VECTOR_BYTES_MAX: u64 = 3_500;
const VECTORS_PER_DOCUMENT: u64 = 3;

fn doubles(seed: u32) -> Vec<f64> {
    (0..DIMENSION)
        .map(|n| f64::from(seed * DIMENSION + n).sin() / 9.0)
        .collect()
}

fn floats(seed: u32) -> Vec<f32> {
    doubles(seed)
        .into_iter()
        .map(|double| double as f32)
        .collect()
}

/// Has a vector of its own and two nested ones, each printed in another way.
fn source(id: u32) -> String {
    let widened = json!(floats(3 * id));
    let spaced = format!("{:?}", floats(3 * id + 1));
    let short = serde_json::to_string(&floats(3 * id + 2)).unwrap();
    format!(
        r#"{{"parts": [{{"v": {spaced}}}, {{"n": 1}}, {{"v": {short}}}], "v": {widened}, "n": {id}}}"#
    )
}

fn index_body() -> Value {
    let vector = json!({"type": "knn_vector", "dimension": DIMENSION});
    let parts = json!({"type": "nested", "properties": {"v": vector, "n": {"type": "long"}}});
    let properties = json!({"v": vector, "n": {"type": "long"}, "parts": parts});
    json!({"settings": {"index.knn": true, "number_of_replicas": 0}, "mappings": {"properties": properties}})
}

fn write(node: &TestNode, ids: Range<u32>) {
    let lines: String = ids
        .map(|id| {
            format!(
                "{}\n{}\n",
                json!({"index": {"_id": id.to_string()}}),
                source(id)
            )
        })
        .collect();
    assert!(
        node.bulk("v", &lines)
            .unwrap()
            .iter()
            .all(|item| item["index"]["error"].is_null())
    );
    node.must(200, "POST", "/v/_refresh", None);
}

fn stored_source(node: &TestNode, index: &str, id: u32) -> String {
    node.client()
        .send(&json_request(
            "GET",
            &format!("/{index}/_source/{id}?realtime=false"),
            None,
        ))
        .unwrap()
        .text()
}

fn assert_sources(node: &TestNode, index: &str, ids: Range<u32>) {
    node.must(200, "POST", &format!("/{index}/_refresh"), None);
    for id in ids {
        assert!(
            stored_source(node, index, id) == source(id),
            "document {id} of {index} on {}",
            node.name()
        );
    }
}

fn segment_bytes(node: &TestNode, index: &str) -> u64 {
    let listed = node.must(200, "GET", &format!("/{index}/_segments"), None);
    let segments = listed["indices"][index]["shards"]["0"][0]["segments"]
        .as_object()
        .unwrap();
    assert!(!segments.is_empty());
    segments
        .values()
        .map(|segment| segment["size_in_bytes"].as_u64().unwrap())
        .sum()
}

fn await_verified(follower: &TestNode, index: &str) {
    eventually(
        Duration::from_secs(60),
        "the follower equals its leader",
        || {
            let verified = follower.client().json(
                "GET",
                &format!("/_plugins/_replication/{index}/_verify"),
                None,
            );
            verified.is_ok_and(|(_, verified)| verified["equal"] == true)
        },
    );
}

#[test]
fn a_vector_is_stored_once_and_returned_wherever_it_is_asked_for() {
    let node = TestNode::start(NODE, "derived-source");
    node.must(200, "PUT", "/v", Some(&index_body()));
    write(&node, 0..8);
    assert!(
        segment_bytes(&node, "v") < 8 * VECTORS_PER_DOCUMENT * VECTOR_BYTES_MAX,
        "{}",
        segment_bytes(&node, "v")
    );
    let stats = node.must(200, "GET", "/v/_stats/store", None);
    let store_bytes = stats["_all"]["primaries"]["store"]["size_in_bytes"]
        .as_u64()
        .unwrap();
    assert!(
        (1..8 * VECTORS_PER_DOCUMENT * VECTOR_BYTES_MAX).contains(&store_bytes),
        "the translog is left out: {store_bytes}"
    );
    write(&node, 1..3);
    node.must(200, "POST", "/v/_forcemerge?max_num_segments=1", None);
    assert_sources(&node, "v", 0..8);

    let sent: Value = serde_json::from_str(&source(5)).unwrap();
    let hit = |mut search: Value| {
        search["post_filter"] = json!({"term": {"n": 5}});
        node.must(200, "POST", "/v/_search", Some(&search))["hits"]["hits"][0].take()
    };
    assert_eq!(hit(json!({}))["_source"], sent);
    assert_eq!(
        hit(json!({"_source": {"excludes": ["*v"]}}))["_source"],
        json!({"parts": [{"n": 1}], "n": 5})
    );
    assert_eq!(
        hit(json!({"_source": ["parts"]}))["_source"],
        json!({"parts": sent["parts"]})
    );
    assert_eq!(
        hit(json!({"_source": false, "fields": ["v"]}))["fields"],
        hit(json!({"fields": ["v"]}))["fields"]
    );
    let scripted = hit(
        json!({"_source": false, "script_fields": {"size": {"script": "params._source.v.size()"}}}),
    );
    assert_eq!(scripted["fields"]["size"][0], DIMENSION);
    let nested = hit(
        json!({"_source": false, "query": {"nested": {"path": "parts", "query": {"match_all": {}}, "inner_hits": {}}}}),
    );
    let inner = &nested["inner_hits"]["parts"]["hits"]["hits"][0];
    assert_eq!(
        inner["_source"],
        sent["parts"][inner["_nested"]["offset"].as_u64().unwrap() as usize]
    );

    node.must(
        200,
        "POST",
        "/v/_update/5?refresh",
        Some(&json!({"doc": {"added": true}})),
    );
    assert_eq!(
        hit(json!({"_source": {"excludes": ["added"]}}))["_source"],
        sent
    );
    let precise = json!({"v": doubles(0)});
    node.must(201, "PUT", "/v/_doc/9?refresh", Some(&precise));
    assert_eq!(stored_source(&node, "v", 9), precise.to_string());
}

#[test]
fn ci_vectors_cross_the_link_as_floats_and_survive_a_failback_and_a_split() {
    let mut east = TestNode::start(NODE, "derived-east");
    let west = TestNode::start(NODE, "derived-west");
    east.must(200, "PUT", "/v", Some(&index_body()));
    write(&east, 0..5);
    east.must(200, "POST", "/v/_flush", None);
    follow(&east, &west, "v", "v");
    level(&west, "v", 4);
    let before = carried(&west, "received", "leader");
    write(&east, 5..25);
    level(&west, "v", 24);
    let bytes = carried(&west, "received", "leader") - before;
    assert!(
        bytes < 20 * VECTORS_PER_DOCUMENT * VECTOR_BYTES_MAX,
        "{bytes}"
    );
    await_verified(&west, "v");

    west.must(
        200,
        "POST",
        "/_plugins/_replication/v/_pause",
        Some(&json!({})),
    );
    write(&east, 2..4);
    east.kill();
    west.must(
        200,
        "POST",
        "/_plugins/_replication/_promote",
        Some(&json!({"indices": ["v"]})),
    );
    write(&west, 20..30);
    east.restart();
    east.must(200, "GET", "/_cluster/health?wait_for_status=green", None);
    follow(&west, &east, "v", "v");
    await_verified(&east, "v");
    assert_sources(&east, "v", 0..30);

    west.must(200, "PUT", "/v/_block/write", None);
    west.must(
        200,
        "POST",
        "/v/_split/halves",
        Some(&json!({"settings": {"number_of_shards": 2, "number_of_replicas": 0}})),
    );
    west.must(
        200,
        "GET",
        "/_cluster/health/halves?wait_for_status=green",
        None,
    );
    assert_sources(&west, "halves", 0..30);
}

#[test]
fn ci_vectors_are_rounded_on_request() {
    let leader = TestNode::start(NODE, "rounding-leader");
    let follower = TestNode::start(NODE, "rounding-follower");
    let mut body = index_body();
    body["settings"]["index.knn.derived_source.enabled"] = true.into();
    leader.must(200, "PUT", "/v", Some(&body));
    follow(&leader, &follower, "v", "v");
    leader.must(
        201,
        "PUT",
        "/v/_doc/1?refresh",
        Some(&json!({"v": doubles(1)})),
    );
    let rounded: Value = serde_json::from_str(&serde_json::to_string(&floats(1)).unwrap()).unwrap();
    assert_eq!(leader.must(200, "GET", "/v/_source/1", None)["v"], rounded);
    assert!(segment_bytes(&leader, "v") < 2 * VECTOR_BYTES_MAX);
    level(&follower, "v", 0);
    await_verified(&follower, "v");
}
