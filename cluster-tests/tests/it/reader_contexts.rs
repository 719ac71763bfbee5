//! Searches that hold reader contexts on other nodes: scrolls, points in time, and searches of
//! another cluster.

use crate::NODE;
use serde_json::{Value, json};
use std::ops::Range;
use std::time::Duration;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually};

const LIMIT: Duration = Duration::from_secs(30);

/// Writes one document per number, with `n` being the number plus `offset`.
fn write(node: &TestNode, numbers: Range<u64>, offset: u64) {
    let lines: Vec<String> = numbers
        .map(|id| {
            format!(
                "{}\n{}\n",
                json!({"index": {"_id": id.to_string()}}),
                json!({"n": id + offset})
            )
        })
        .collect();
    node.bulk("docs", &lines.concat()).unwrap();
    node.must(200, "POST", "/docs/_refresh", None);
}

fn numbers(page: &Value) -> Vec<u64> {
    assert_eq!(page["_shards"]["failed"], 0, "{page}");
    page["hits"]["hits"]
        .as_array()
        .unwrap()
        .iter()
        .map(|hit| hit["_source"]["n"].as_u64().unwrap())
        .collect()
}

/// Returns the numbers of `page` and of all later pages, asking the nodes in turn.
fn scroll_to_end(nodes: &[TestNode], mut page: Value) -> Vec<u64> {
    let mut found = Vec::new();
    for node in nodes.iter().cycle().take(100) {
        if numbers(&page).is_empty() {
            break;
        }
        found.extend(numbers(&page));
        page = node.must(
            200,
            "POST",
            "/_search/scroll",
            Some(&json!({"scroll_id": page["_scroll_id"], "scroll": "5m"})),
        );
    }
    found
}

fn open_contexts(node: &TestNode) -> Value {
    node.must(200, "GET", "/docs/_stats/search", None)["_all"]["total"]["search"]["open_contexts"]
        .clone()
}

#[test]
fn ci_a_scroll_and_a_point_in_time_outlive_writes_merges_and_their_coordinating_node() {
    let mut cluster = TestCluster::start(NODE, "scroll", 3);
    let manager = cluster.manager();
    cluster.nodes.swap(1, manager);
    let first = &cluster.nodes[0];
    let settings = json!({"number_of_shards": 2, "number_of_replicas": 0, "routing.allocation.exclude._name": first.name()});
    first.must(200, "PUT", "/docs", Some(&json!({"settings": settings})));
    write(first, 0..100, 0);
    let page = first.must(200, "GET", "/docs/_search?scroll=5m&size=7&sort=n", None);
    let pit = first.must(
        200,
        "POST",
        "/docs/_search/point_in_time?keep_alive=5m",
        None,
    );
    first.must(200, "GET", "/docs/_search?scroll=1s", None);
    write(first, 50..150, 1_000);
    first.must(200, "POST", "/docs/_forcemerge?max_num_segments=1", None);
    cluster.nodes[0].kill();

    assert_eq!(
        scroll_to_end(&cluster.nodes[1..], page),
        Vec::from_iter(0..100)
    );
    let search = json!({"pit": {"id": pit["pit_id"]}, "sort": "n", "search_after": [96]});
    assert_eq!(
        numbers(&cluster.nodes[2].must(200, "POST", "/_search", Some(&search))),
        [97, 98, 99]
    );
    eventually(LIMIT, "the short scroll expires", || {
        open_contexts(&cluster.nodes[1]) == 4
    });

    // The contexts of a lost node are reported, never replaced by newer ones.
    cluster.nodes[2].kill();
    assert_eq!(
        cluster.nodes[1].must(200, "POST", "/_search", Some(&search))["_shards"]["failed"],
        1
    );
}

#[test]
fn a_search_spans_two_clusters_and_skips_a_lost_one_only_if_told_to() {
    let near = TestNode::start(NODE, "near");
    let mut far = TestCluster::start(NODE, "far", 2);
    far.any().must(
        200,
        "PUT",
        "/docs",
        Some(&json!({"settings": {"number_of_shards": 2, "number_of_replicas": 0}})),
    );
    write(far.any(), 0..20, 0);
    write(&near, 20..30, 0);
    near.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"cluster.remote.far.seeds": [far.any().seed()]}})),
    );

    let search =
        json!({"sort": "n", "from": 19, "size": 2, "aggs": {"mean": {"avg": {"field": "n"}}}});
    let found = near.must(200, "POST", "/docs,f*:do*/_search", Some(&search));
    assert_eq!(numbers(&found), [19, 20]);
    assert_eq!(found["hits"]["hits"][0]["_index"], "far:docs");
    assert_eq!(found["aggregations"]["mean"]["value"], 14.5);
    assert_eq!(
        found["_clusters"],
        json!({"total": 2, "successful": 2, "skipped": 0})
    );
    assert_eq!(
        near.must(
            200,
            "POST",
            "/docs,far:docs/_count",
            Some(&json!({"query": {"term": {"_index": "far:docs"}}}))
        )["count"],
        20
    );
    near.must(404, "GET", "/far:missing/_search", None);

    let page = near.must(
        200,
        "GET",
        "/docs,far:docs/_search?scroll=5m&size=7&sort=n",
        None,
    );
    let id = json!({"scroll_id": page["_scroll_id"]});
    assert_eq!(
        scroll_to_end(std::slice::from_ref(&near), page),
        Vec::from_iter(0..30)
    );
    assert_eq!(
        near.must(200, "DELETE", "/_search/scroll", Some(&id))["num_freed"],
        3
    );
    assert_eq!(open_contexts(far.any()), 0);

    far.nodes.iter_mut().for_each(TestNode::kill);
    let (_, failed) = near
        .client()
        .json("GET", "/docs,far:docs/_search", None)
        .unwrap();
    assert_eq!(failed["error"]["type"], "connect_transport_exception");
    near.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"cluster.remote.far.skip_unavailable": true}})),
    );
    let found = near.must(200, "GET", "/docs,far:docs/_search?sort=n", None);
    assert_eq!(numbers(&found), Vec::from_iter(20..30));
    assert_eq!(found["_clusters"]["skipped"], 1);
}
