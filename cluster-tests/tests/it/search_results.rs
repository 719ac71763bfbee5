//! Searches that give the right hits, or are refused.

use crate::NODE;
use serde_json::json;
use tandem_cluster_tests::process::TestNode;

#[test]
fn paging_shows_each_hit_once_if_a_field_has_floats_and_other_numbers() {
    let node = TestNode::start(NODE, "mixed-floats");
    for (kind, values) in [
        ("float", [0.1, 0.7, 16_777_216.0]),
        ("double", [0.1, 0.7, 0.9]),
        ("long", [1.0, 2.0, 16_777_217.0]),
    ] {
        node.must(
            200,
            "PUT",
            &format!("/n-{kind}"),
            Some(&json!({"mappings": {"properties": {"n": {"type": kind}}}})),
        );
        for value in values {
            node.must(
                201,
                "POST",
                &format!("/n-{kind}/_doc?refresh"),
                Some(&json!({"n": value})),
            );
        }
    }

    for order in ["asc", "desc"] {
        let mut request = json!({"size": 1, "sort": [{"n": order}]});
        let mut seen = Vec::new();
        while seen.len() < 20 {
            let page = node.must(200, "POST", "/n-*/_search", Some(&request));
            let Some(hit) = page["hits"]["hits"].get(0) else {
                break;
            };
            assert!(!seen.contains(&hit["_id"]), "{order}: {hit}");
            seen.push(hit["_id"].clone());
            request["search_after"] = hit["sort"].clone();
        }
        assert_eq!(seen.len(), 9, "{order}");
    }
}

#[test]
fn the_char_filters_of_an_analyzer_apply_to_its_synonym_rules() {
    let node = TestNode::start(NODE, "filtered-synonyms");
    let analysis = json!({
        "char_filter": {"sharp": {"type": "mapping", "mappings": ["ß => ss"]}},
        "filter": {"same": {"type": "synonym_graph", "synonyms": ["straße, road"]}},
        "analyzer": {"streets": {"char_filter": ["sharp"], "tokenizer": "standard", "filter": ["same"]}},
    });
    let field = json!({"type": "text", "analyzer": "standard", "search_analyzer": "streets"});
    let index =
        json!({"settings": {"analysis": analysis}, "mappings": {"properties": {"t": field}}});
    node.must(200, "PUT", "/places", Some(&index));
    node.must(
        201,
        "PUT",
        "/places/_doc/1?refresh",
        Some(&json!({"t": "road"})),
    );

    assert_eq!(
        node.must(
            200,
            "POST",
            "/places/_count",
            Some(&json!({"query": {"match": {"t": "straße"}}}))
        )["count"],
        1
    );
    assert!(node.must(200, "GET", "/_cluster/state/metadata", None)["metadata"]["indices"]["places"]["tandem"].is_null());
}

#[test]
fn a_cutoff_frequency_that_would_be_ignored_is_refused() {
    let node = TestNode::start(NODE, "ignored-cutoff");
    let query = json!({"multi_match": {"query": "a b", "type": "cross_fields", "fields": ["t", "u"], "cutoff_frequency": 0.1}});
    node.must(400, "POST", "/_search", Some(&json!({"query": query})));
}
