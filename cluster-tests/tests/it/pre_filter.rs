//! The pre-filter round of a search, on several nodes.

use crate::NODE;
use serde_json::json;
use tandem_cluster_tests::cluster::TestCluster;

#[test]
fn every_node_skips_its_shards_beside_a_range_of_dates() {
    let cluster = TestCluster::start(NODE, "pre-filter", 2);
    let node = cluster.any();
    for day in 1..=4 {
        node.must(
            200,
            "PUT",
            &format!("/day-{day}"),
            Some(&json!({"settings": {"number_of_replicas": 0}})),
        );
        node.must(
            201,
            "POST",
            &format!("/day-{day}/_doc?refresh=true"),
            Some(&json!({"at": format!("2025-01-0{day}"), "text": "fox"})),
        );
    }
    let query = json!({"range": {"at": {"gte": "04.01.2025", "format": "dd.MM.yyyy"}}});
    for node in cluster.running() {
        let found = node.must(
            200,
            "POST",
            "/day-*/_search?sort=at",
            Some(&json!({"query": query})),
        );
        assert_eq!(
            (
                &found["_shards"]["skipped"],
                &found["hits"]["hits"][0]["_index"]
            ),
            (&json!(3), &json!("day-4"))
        );
    }
    let stats = node.must(200, "GET", "/day-*/_stats", None);
    assert_eq!(
        stats["_all"]["total"]["search"]["query_total"], 2,
        "each search has queried one shard"
    );

    // Skipped shards do not make a partial result of a search that every shard would refuse.
    node.must(
        400,
        "POST",
        "/day-*/_search?sort=at",
        Some(&json!({"query": query, "aggs": {"words": {"terms": {"field": "text"}}}})),
    );
}
