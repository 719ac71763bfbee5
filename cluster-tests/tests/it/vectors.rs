//! Vector files through merges, a follower's bootstrap and a crash.

use crate::NODE;
use serde_json::json;
use std::collections::BTreeSet;
use std::ops::Range;
use tandem_cluster_tests::process::{TestNode, follow, level};

fn vector(id: u32) -> [u32; 2] {
    [id * id * 31 % 1009, id * 577 % 1013]
}

fn write(node: &TestNode, ids: Range<u32>) {
    let line = |id: u32| format!("{}\n{}\n", json!({"index": {"_id": id.to_string()}}), json!({"v": vector(id), "third": id % 3}));
    node.bulk("v", &ids.map(line).collect::<String>()).unwrap();
    node.must(200, "POST", "/v/_refresh", None);
}

/// Compares plain, filtered and radial searches with the exact result.
fn assert_recall(node: &TestNode, live: Range<u32>) {
    node.must(200, "POST", "/v/_refresh", None);
    for (options, step) in
        [(json!({"k": 10}), 1), (json!({"k": 10, "filter": {"term": {"third": 0}}}), 3), (json!({"max_distance": 9000}), 1)]
    {
        let (mut right, mut wrong) = (0, 0);
        for query in (0..20).map(vector) {
            let distance = |id: &u32| vector(*id).iter().zip(query).map(|(a, b)| a.abs_diff(b).pow(2)).sum::<u32>();
            let mut exact: Vec<u32> = live.clone().filter(|id| id % step == 0).collect();
            exact.sort_by_cached_key(distance);
            exact.truncate(if options["k"].is_null() { exact.partition_point(|id| distance(id) <= 9000) } else { 10 });
            let mut knn = options.clone();
            knn["vector"] = json!(query);
            let answer = node.must(200, "POST", "/v/_search", Some(&json!({"size": 500, "query": {"knn": {"v": knn}}})));
            let hits = answer["hits"]["hits"].as_array().unwrap();
            let found: BTreeSet<u32> = hits.iter().map(|hit| hit["_id"].as_str().unwrap().parse().unwrap()).collect();
            assert!(found.iter().all(|id| live.contains(id) && id % step == 0), "{options}: {found:?}");
            right += exact.len();
            wrong += found.symmetric_difference(&exact.into_iter().collect()).count();
        }
        assert!(wrong * 20 < right, "{options}: {wrong} of {right}");
    }
}

#[test]
#[ignore = "ci"]
fn a_follower_finds_the_nearest_vectors_after_merges_and_a_crash() {
    let (leader, mut follower) = (TestNode::start(NODE, "vectors-leader"), TestNode::start(NODE, "vectors-follower"));
    let settings = json!({
        "number_of_replicas": 0, "refresh_interval": -1,
        "index.knn": true, "index.knn.algo_param.ef_search": 20, "index.knn.advanced.filtered_exact_search_threshold": 0,
    });
    leader.must(200, "PUT", "/v", Some(&json!({"settings": settings})));
    // This segment is older than the field.
    leader.must(201, "PUT", "/v/_doc/plain?refresh", Some(&json!({"third": 0})));
    let field = json!({"type": "knn_vector", "dimension": 2, "method": {"name": "hnsw", "parameters": {"m": 8, "ef_construction": 30}}});
    leader.must(200, "PUT", "/v/_mapping", Some(&json!({"properties": {"v": field}})));
    write(&leader, 0..1300);
    follow(&leader, &follower, "v", "v");
    write(&leader, 1300..2400);
    leader.bulk("v", &(0..100).map(|id| format!("{}\n", json!({"delete": {"_id": id.to_string()}}))).collect::<String>()).unwrap();
    assert_recall(&leader, 100..2400);
    leader.must(200, "POST", "/v/_forcemerge?max_num_segments=1", None);
    assert_recall(&leader, 100..2400);

    level(&follower, "v", 2500);
    follower.kill();
    follower.restart();
    level(&follower, "v", 2500);
    assert_recall(&follower, 100..2400);
}

#[test]
#[ignore = "ci"]
fn all_copies_of_a_vector_are_found_before_any_other() {
    let node = TestNode::start(NODE, "duplicates");
    let settings = json!({"index.knn": true, "index.knn.advanced.approximate_threshold": 0});
    node.must(
        200,
        "PUT",
        "/v",
        Some(&json!({"settings": settings, "mappings": {"properties": {"v": {"type": "knn_vector", "dimension": 2}}}})),
    );
    let vector = |n: usize| if n.is_multiple_of(3) { [0, 0] } else { [1 + n % 50, n / 50] };
    let lines: String = (0..3_000).map(|n| format!("{{\"index\":{{}}}}\n{}\n", json!({"v": vector(n)}))).collect();
    node.bulk("v", &lines).unwrap();
    node.must(200, "POST", "/v/_forcemerge?max_num_segments=1", None);
    node.must(200, "POST", "/v/_refresh", None);
    let found = node.must(200, "POST", "/v/_search", Some(&json!({"size": 100, "query": {"knn": {"v": {"vector": [0, 0], "k": 100}}}})));
    assert_eq!(found["hits"]["hits"].as_array().unwrap().iter().filter(|hit| hit["_score"] == 1.0).count(), 100);
    for (radius, value) in [("max_distance", 0.000_001), ("min_score", 0.999)] {
        let search = json!({"size": 0, "query": {"knn": {"v": {"vector": [0, 0], radius: value}}}});
        assert_eq!(node.must(200, "POST", "/v/_search", Some(&search))["hits"]["total"]["value"], 1_000, "{radius}");
    }
}
