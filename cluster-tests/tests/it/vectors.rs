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
    let line = |id: u32| {
        format!(
            "{}\n{}\n",
            json!({"index": {"_id": id.to_string()}}),
            json!({"v": vector(id), "third": id % 3})
        )
    };
    node.bulk("v", &ids.map(line).collect::<String>()).unwrap();
    node.must(200, "POST", "/v/_refresh", None);
}

/// Compares plain, filtered and radial searches with the exact result.
fn assert_recall(node: &TestNode, live: Range<u32>) {
    node.must(200, "POST", "/v/_refresh", None);
    for (options, step) in [
        (json!({"k": 10}), 1),
        (json!({"k": 10, "filter": {"term": {"third": 0}}}), 3),
        (json!({"max_distance": 9000}), 1),
    ] {
        let mut right = 0;
        let mut wrong = 0;
        for query in (0..20).map(vector) {
            let distance = |id: &u32| {
                vector(*id)
                    .iter()
                    .zip(query)
                    .map(|(a, b)| a.abs_diff(b).pow(2))
                    .sum::<u32>()
            };
            let mut exact: Vec<u32> = live.clone().filter(|id| id % step == 0).collect();
            exact.sort_by_cached_key(distance);
            exact.truncate(if options["k"].is_null() {
                exact.partition_point(|id| distance(id) <= 9000)
            } else {
                10
            });
            let mut knn = options.clone();
            knn["vector"] = json!(query);
            let answer = node.must(
                200,
                "POST",
                "/v/_search",
                Some(&json!({"size": 500, "query": {"knn": {"v": knn}}})),
            );
            let hits = answer["hits"]["hits"].as_array().unwrap();
            let found: BTreeSet<u32> = hits
                .iter()
                .map(|hit| hit["_id"].as_str().unwrap().parse().unwrap())
                .collect();
            assert!(
                found.iter().all(|id| live.contains(id) && id % step == 0),
                "{options}: {found:?}"
            );
            right += exact.len();
            wrong += found
                .symmetric_difference(&exact.into_iter().collect())
                .count();
        }
        assert!(wrong * 20 < right, "{options}: {wrong} of {right}");
    }
}

#[test]
fn ci_a_follower_finds_the_nearest_vectors_after_merges_and_a_crash() {
    let leader = TestNode::start(NODE, "vectors-leader");
    let mut follower = TestNode::start(NODE, "vectors-follower");
    let settings = json!({
        "number_of_replicas": 0, "refresh_interval": -1,
        "index.knn": true, "index.knn.algo_param.ef_search": 20, "index.knn.advanced.filtered_exact_search_threshold": 0,
    });
    leader.must(200, "PUT", "/v", Some(&json!({"settings": settings})));
    // This segment is older than the field.
    leader.must(
        201,
        "PUT",
        "/v/_doc/plain?refresh",
        Some(&json!({"third": 0})),
    );
    let field = json!({"type": "knn_vector", "dimension": 2, "method": {"name": "hnsw", "parameters": {"m": 8, "ef_construction": 30}}});
    leader.must(
        200,
        "PUT",
        "/v/_mapping",
        Some(&json!({"properties": {"v": field}})),
    );
    write(&leader, 0..1300);
    follow(&leader, &follower, "v", "v");
    write(&leader, 1300..2400);
    leader
        .bulk(
            "v",
            &(0..100)
                .map(|id| format!("{}\n", json!({"delete": {"_id": id.to_string()}})))
                .collect::<String>(),
        )
        .unwrap();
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
fn ci_all_copies_of_a_vector_are_found_before_any_other() {
    let node = TestNode::start(NODE, "duplicates");
    let settings = json!({"index.knn": true, "index.knn.advanced.approximate_threshold": 0});
    node.must(
        200,
        "PUT",
        "/v",
        Some(&json!({"settings": settings, "mappings": {"properties": {"v": {"type": "knn_vector", "dimension": 2}}}})),
    );
    let vector = |n: usize| {
        if n.is_multiple_of(3) {
            [0, 0]
        } else {
            [1 + n % 50, n / 50]
        }
    };
    let lines: String = (0..3_000)
        .map(|n| format!("{{\"index\":{{}}}}\n{}\n", json!({"v": vector(n)})))
        .collect();
    node.bulk("v", &lines).unwrap();
    node.must(200, "POST", "/v/_forcemerge?max_num_segments=1", None);
    node.must(200, "POST", "/v/_refresh", None);
    let found = node.must(
        200,
        "POST",
        "/v/_search",
        Some(&json!({"size": 100, "query": {"knn": {"v": {"vector": [0, 0], "k": 100}}}})),
    );
    assert_eq!(
        found["hits"]["hits"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|hit| hit["_score"] == 1.0)
            .count(),
        100
    );
    for (radius, value) in [("max_distance", 0.000_001), ("min_score", 0.999)] {
        let search = json!({"size": 0, "query": {"knn": {"v": {"vector": [0, 0], radius: value}}}});
        assert_eq!(
            node.must(200, "POST", "/v/_search", Some(&search))["hits"]["total"]["value"],
            1_000,
            "{radius}"
        );
    }
}

/// Returns 64 elements in the range of a byte.
fn long_vector(id: u32) -> Vec<i32> {
    (0..64)
        .map(|at: u32| (id * (at % 8 * 14 + 17) % (101 + at % 8 * 6)) as i32 - 60)
        .collect()
}

#[test]
fn ci_quantized_and_byte_fields_need_less_memory_and_find_the_nearest_vectors() {
    let node = TestNode::start(NODE, "quantized");
    let method = json!({"name": "hnsw", "parameters": {"m": 6, "ef_construction": 20}});
    let field = |key: &str, value: &str| json!({"type": "knn_vector", "dimension": 64, "method": method, key: value});
    let parts = json!({"type": "nested", "properties": {"v": field("compression_level", "4x")}});
    let properties = json!({"bit": field("mode", "on_disk"), "byte": field("data_type", "byte"), "parts": parts});
    let settings = json!({"index.knn": true, "refresh_interval": -1});
    node.must(
        200,
        "PUT",
        "/v",
        Some(&json!({"settings": settings, "mappings": {"properties": properties}})),
    );
    let line = |id: u32| {
        let vector = long_vector(id);
        let source = json!({"bit": vector, "byte": vector, "parts": [{"v": vector}, {"v": vector}], "third": id % 3});
        format!("{}\n{source}\n", json!({"index": {"_id": id.to_string()}}))
    };
    node.bulk("v", &(0..1_100).map(line).collect::<String>())
        .unwrap();
    node.must(200, "POST", "/v/_refresh", None);
    node.bulk(
        "v",
        &(0..50)
            .map(|id| format!("{}\n", json!({"delete": {"_id": id.to_string()}})))
            .collect::<String>(),
    )
    .unwrap();
    node.must(200, "POST", "/v/_forcemerge?max_num_segments=1", None);
    node.must(200, "POST", "/v/_refresh", None);

    for name in ["bit", "byte", "parts.v"] {
        let mut right = 0;
        for query in (2_000..2_004).map(long_vector) {
            let distance = |id: &u32| {
                long_vector(*id)
                    .iter()
                    .zip(&query)
                    .map(|(a, b)| (a - b).pow(2))
                    .sum::<i32>()
            };
            let mut exact: Vec<u32> = (50..1_100).collect();
            exact.sort_by_cached_key(distance);
            let radial = json!({"max_distance": distance(&exact[9])});
            for (mut knn, step) in [
                (json!({"k": 10}), 1),
                (json!({"k": 10, "filter": {"term": {"third": 0}}}), 3),
                (radial, 1),
            ] {
                knn["vector"] = json!(query);
                let knn = json!({"knn": {name: knn}});
                let search = if name == "parts.v" {
                    json!({"nested": {"path": "parts", "query": knn}})
                } else {
                    knn
                };
                let answer = node.must(200, "POST", "/v/_search", Some(&json!({"query": search})));
                let tenth = distance(
                    exact
                        .iter()
                        .filter(|id| id.is_multiple_of(step))
                        .nth(9)
                        .unwrap(),
                );
                for hit in answer["hits"]["hits"].as_array().unwrap() {
                    let id: u32 = hit["_id"].as_str().unwrap().parse().unwrap();
                    assert!(
                        (hit["_score"].as_f64().unwrap() * f64::from(1 + distance(&id)) - 1.0)
                            .abs()
                            < 1e-5,
                        "{name}: {hit}"
                    );
                    assert_eq!(hit["_source"]["byte"], json!(long_vector(id)));
                    right +=
                        usize::from(id >= 50 && id.is_multiple_of(step) && distance(&id) <= tenth);
                }
            }
        }
        assert!(right >= 110, "{name}: {right} of 120");
    }
    // As floats, the vectors of any one field would add 190 kB or more.
    let stats = node.must(200, "GET", "/_plugins/_knn/stats", None);
    let kilobytes =
        stats["nodes"].as_object().unwrap().values().next().unwrap()["graph_memory_usage"]
            .as_u64()
            .unwrap();
    assert!((400..600).contains(&kilobytes), "{kilobytes}");
}
