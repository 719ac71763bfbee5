//! What a request, a pipeline or a mapping has once does not exhaust a node when each item, field
//! or index gets a copy of it.

use super::memory::{assert_refused_afresh, assert_within_memory, index_big_document, small_node};
use super::{post, post_json};
use crate::NODE;
use serde_json::{Map, Value, json};
use std::time::Duration;
use tandem_cluster_tests::process::TestNode;

fn node_with_index(name: &str) -> TestNode {
    let node = small_node(name);
    node.must(
        200,
        "PUT",
        "/i",
        Some(&json!({"settings": {"number_of_replicas": 0}})),
    );
    node
}

fn bulk(node: &TestNode, target: &str, lines: &str, times: usize) -> (u16, Value) {
    let response = node
        .client()
        .send(&post(target, "application/x-ndjson", lines.repeat(times)))
        .unwrap();
    assert_within_memory(node, &target[..target.len().min(40)]);
    (
        response.status,
        serde_json::from_str(&response.text()).unwrap(),
    )
}

fn outcomes<'a>(response: &'a Value, action: &str) -> Vec<&'a Value> {
    response["items"]
        .as_array()
        .unwrap()
        .iter()
        .map(|item| &item[action])
        .collect()
}

#[test]
fn ci_failures_are_cut_once_they_take_too_much_memory() {
    let long = "a".repeat(100_000);
    let set = |field: &str| json!({"set": {"field": field, "value": long}});
    for processor in [
        json!({"fail": {"message": long}}),
        set("_index"),
        set("_id"),
    ] {
        let node = node_with_index("failures");
        node.must(
            200,
            "PUT",
            "/_ingest/pipeline/p",
            Some(&json!({"processors": [processor]})),
        );
        let (status, response) = bulk(&node, "/i/_bulk?pipeline=p", "{\"index\":{}}\n{}\n", 2_000);
        let items = outcomes(&response, "index");
        assert_eq!((status, items.len()), (200, 2_000));
        assert!(
            items
                .iter()
                .all(|item| item["status"].as_u64() >= Some(400)
                    && item["error"]["type"].is_string())
        );
        assert!(items[1_999].to_string().len() < 2_000);
    }
}

#[test]
fn ci_what_update_scripts_throw_is_cut_too() {
    let node = node_with_index("thrown");
    node.must(201, "PUT", "/i/_doc/1", Some(&json!({})));
    let source = "String s = 'x'; for (int i = 0; i < 19; i++) { s += s } throw new IllegalArgumentException(s)";
    let (_, response) = bulk(
        &node,
        "/i/_bulk",
        &format!(
            "{{\"update\":{{\"_id\":\"1\"}}}}\n{}\n",
            json!({"script": source})
        ),
        100,
    );
    let items = outcomes(&response, "update");
    assert!(items[0]["error"].to_string().len() > 1 << 19);
    assert!(
        items[99]["error"].to_string().len() < 1_000 && items[99]["status"] == 400,
        "{}",
        items[99]["status"]
    );
}

#[test]
fn ci_the_parameters_of_a_bulk_count_for_each_item() {
    let node = node_with_index("defaults");
    assert_eq!(
        bulk(
            &node,
            &format!("/i/_bulk?pipeline={}", "a".repeat(3_500)),
            "{\"index\":{}}\n{}\n",
            30_000
        )
        .0,
        429
    );
    let update = "{\"update\":{\"_id\":\"1\"}}\n{\"doc\":{}}\n";
    assert_eq!(
        bulk(
            &node,
            &format!("/i/_bulk?_source_includes={}", "a,".repeat(1_700)),
            update,
            10_000
        )
        .0,
        429
    );
}

#[test]
fn ci_updates_return_no_more_sources_than_a_response_can_hold() {
    let node = small_node("shown");
    index_big_document(&node);
    let (_, response) = bulk(
        &node,
        "/big/_bulk",
        "{\"update\":{\"_id\":\"1\"}}\n{\"doc\":{},\"_source\":true}\n",
        70,
    );
    let items = outcomes(&response, "update");
    assert_eq!(
        (&items[0]["result"], &items[69]["status"]),
        (&json!("noop"), &json!(429))
    );
}

#[test]
fn ci_the_destination_of_a_reindex_counts_for_each_document() {
    for key in ["pipeline", "index"] {
        let node = node_with_index("destination");
        node.bulk("i", &"{\"index\":{}}\n{}\n".repeat(1_000))
            .unwrap();
        node.must(200, "POST", "/i/_refresh", None);
        for (bytes, status) in [(60_000, 400), (600_000, 429)] {
            let mut reindex = json!({"source": {"index": "i"}, "dest": {"index": "copy"}});
            reindex["dest"][key] = "a".repeat(bytes).into();
            node.must(status, "POST", "/_reindex", Some(&reindex));
            assert_within_memory(&node, key);
        }
    }
}

#[test]
fn ci_many_parameters_and_ids_take_little_time() {
    let node = node_with_index("parameters");
    let before = node.cpu_time();
    let nulls: String = (0..60_000)
        .map(|number| format!(",\"a{number}\":null"))
        .collect();
    let (_, response) = bulk(
        &node,
        "/i/_bulk",
        &format!("{{\"delete\":{{\"_id\":1.50{nulls}}}}}\n"),
        1,
    );
    assert_eq!(outcomes(&response, "delete")[0]["_id"], "1.50");
    let refusal = node.must(
        400,
        "DELETE",
        "/_search/point_in_time",
        Some(&json!({"pit_id": vec!["a"; 100_001]})),
    );
    assert_eq!(
        refusal["error"]["reason"],
        "a request may have at most [100000] values of [pit_id]"
    );
    assert!(node.cpu_time() - before < Duration::from_secs(5));
}

#[test]
fn ci_a_lenient_query_is_not_built_beyond_the_clause_limit() {
    let node = node_with_index("clauses");
    let document: Map<String, Value> = (0..400)
        .map(|number| (format!("f{number}"), json!("a")))
        .collect();
    node.must(201, "POST", "/i/_doc?refresh", Some(&document.into()));
    for (query, error) in [
        ("a ".repeat(20_000), "too_many_clauses"),
        (
            format!("({})", "a ".repeat(1_000)).repeat(2),
            "too_many_nested_clauses",
        ),
    ] {
        let response = node.client().send(&post_json(
            "/i/_search",
            &json!({"query": {"simple_query_string": {"query": query}}}),
        ));
        assert!(response.unwrap().text().contains(error), "{error}");
    }
    assert!(node.cpu_time() < Duration::from_secs(10));
}

#[test]
fn ci_more_like_this_analyzes_a_repeated_document_once_and_counts_it_each_time() {
    let node = node_with_index("like");
    node.must(
        201,
        "PUT",
        "/i/_doc/1",
        Some(&json!({"t": format!("once {}", "ab cd ".repeat(10_000))})),
    );
    node.must(201, "PUT", "/i/_doc/2?refresh", Some(&json!({"t": "once"})));
    for (times, hits) in [(1, 0), (3_000, 1)] {
        let query = json!({"like": vec![json!({"_id": "1"}); times], "min_term_freq": 3_000, "min_doc_freq": 1});
        let response = node.must(
            200,
            "POST",
            "/i/_search",
            Some(&json!({"query": {"more_like_this": query}})),
        );
        assert_eq!(response["hits"]["total"]["value"], hits);
    }
    assert!(node.cpu_time() < Duration::from_secs(10));
}

#[test]
fn ci_a_profile_does_not_repeat_a_long_description_on_every_level() {
    let node = TestNode::start(NODE, "profile");
    node.must(201, "POST", "/i/_doc?refresh", Some(&json!({"k": "a"})));
    let levels = |values: usize| {
        let terms = json!({"terms": {"k.keyword": (0..values).map(|number| format!("{number:01000}")).collect::<Vec<_>>()}});
        let query = (0..10).fold(
            terms,
            |inner, _| json!({"bool": {"must": [inner, {"exists": {"field": "k"}}]}}),
        );
        let response = node.must(
            200,
            "POST",
            "/i/_search",
            Some(&json!({"profile": true, "query": query})),
        );
        let root = &response["profile"]["shards"][0]["searches"][0]["query"][0];
        std::iter::successors(Some(root), |level| level["children"].get(0)).count()
    };
    assert!(levels(2) > 10);
    assert_eq!(levels(3_000), 3);
}

#[test]
fn ci_the_last_of_many_highlight_patterns_decides() {
    let node = node_with_index("patterns");
    let document: Map<String, Value> = (0..400)
        .map(|number| (format!("f{number}"), json!("a")))
        .collect();
    node.must(201, "POST", "/i/_doc?refresh", Some(&document.into()));
    let mut fields = vec![json!({"*": {}}); 10_000];
    fields.push(json!({"f1*": {"pre_tags": ["["], "post_tags": ["]"]}}));
    let search = json!({"query": {"multi_match": {"query": "a", "fields": ["f1", "f2"]}}, "highlight": {"fields": fields}});
    let response = node.must(200, "POST", "/i/_search", Some(&search));
    assert_eq!(
        response["hits"]["hits"][0]["highlight"],
        json!({"f1": ["[a]"], "f2": ["<em>a</em>"]})
    );
    assert!(node.cpu_time() < Duration::from_secs(10));
}

#[test]
fn ci_the_routing_of_an_alias_counts_for_each_item() {
    let node = node_with_index("routing");
    node.must(
        200,
        "PUT",
        "/i/_alias/a",
        Some(&json!({"index_routing": "r".repeat(200_000)})),
    );
    let (_, response) = bulk(&node, "/a/_bulk", "{\"delete\":{\"_id\":\"1\"}}\n", 150);
    let items = outcomes(&response, "delete");
    assert_eq!(
        (&items[0]["status"], &items[149]["status"]),
        (&json!(404), &json!(429))
    );
}

#[test]
fn ci_a_mapping_that_multiplies_a_value_has_the_document_refused() {
    let node = small_node("multiplied");
    let fields: Map<String, Value> = (0..100)
        .map(|number| (format!("f{number}"), json!({"type": "text", "store": true})))
        .collect();
    let properties = json!({"f": {"type": "flat_object"}, "k": {"type": "keyword", "null_value": "a".repeat(30_000)}, "t": {"type": "text", "fields": fields}});
    node.must(
        200,
        "PUT",
        "/i",
        Some(
            &json!({"settings": {"number_of_replicas": 0}, "mappings": {"properties": properties}}),
        ),
    );
    let flat = json!({"f": {"a".repeat(30_000): vec![1; 20_000]}});
    // The first fits while it is parsed, but not while it is indexed.
    for document in [
        json!({"t": "-".repeat(500_000)}),
        json!({"t": "-".repeat(5_000_000)}),
        json!({"k": vec![Value::Null; 20_000]}),
        flat,
    ] {
        node.must(429, "POST", "/i/_doc", Some(&document));
        assert_within_memory(&node, "a document");
    }
}

#[test]
fn ci_aliases_count_for_each_index() {
    let node = small_node("aliases");
    for number in 0..10 {
        node.must(
            200,
            "PUT",
            &format!("/m{number}"),
            Some(&json!({"settings": {"number_of_replicas": 0}})),
        );
    }
    let add = |count: usize| json!({"actions": [{"add": {"index": "m*", "aliases": (0..count).map(|n| format!("a{n}")).collect::<Vec<_>>()}}]});
    node.must(429, "POST", "/_aliases", Some(&add(5_000)));
    node.must(200, "POST", "/_aliases", Some(&add(100)));
}

#[test]
fn ci_what_the_parts_of_a_read_share_counts_for_each() {
    let node = node_with_index("shared");
    let long = "a".repeat(1_000_000);
    let mut suggest: Map<String, Value> = (0..500)
        .map(|number| (format!("s{number}"), json!({"term": {"field": "t"}})))
        .collect();
    suggest.insert("text".to_owned(), json!(long));
    let term_vectors = json!({"ids": vec!["1"; 500], "parameters": {"fields": [long]}});
    for (target, body) in [
        ("/i/_search", json!({"suggest": suggest})),
        ("/i/_mtermvectors", term_vectors),
    ] {
        node.must(429, "POST", target, Some(&body));
        assert_within_memory(&node, target);
    }
}

#[test]
fn ci_a_name_counts_for_each_hit_and_bucket() {
    let mut node = small_node("names");
    let properties = json!({"k": {"type": "keyword"}, "v": {"type": "long"}, "d": {"type": "date"}, "n": {"type": "nested"}});
    node.must(
        200,
        "PUT",
        "/i",
        Some(
            &json!({"settings": {"number_of_replicas": 0}, "mappings": {"properties": properties}}),
        ),
    );
    node.bulk(
        "i",
        &(0..1_000)
            .map(|number| format!("{{\"index\":{{}}}}\n{{\"v\":{number},\"n\":{{}}}}\n"))
            .collect::<String>(),
    )
    .unwrap();
    node.must(
        201,
        "POST",
        "/i/_doc",
        Some(&json!({"d": (0..1_000).collect::<Vec<_>>()})),
    );
    node.must(200, "POST", "/i/_flush", None);
    let long = "a".repeat(500_000);
    let filters: Map<String, Value> = (0..50)
        .map(|number| (number.to_string(), json!({"match_all": {}})))
        .collect();
    for search in [
        json!({"aggs": {"a": {"histogram": {"field": "v", "interval": 1, "format": format!("'{long}'0")}}}}),
        json!({"aggs": {"a": {"composite": {"size": 1_000, "sources": [{&long: {"terms": {"field": "v"}}}]}}}}),
        json!({"aggs": {"a": {"adjacency_matrix": {"separator": long, "filters": filters}}}}),
        json!({"aggs": {"a": {"histogram": {"field": "v", "interval": 1}, "aggs": {&long: {"derivative": {"buckets_path": "_count"}}}}}}),
        json!({"docvalue_fields": [{"field": "d", "format": format!("'{long}'yyyy")}], "query": {"exists": {"field": "d"}}}),
        json!({"size": 1_000, "sort": {"k": {"missing": long}}}),
        json!({"size": 1_000, "query": {"nested": {"path": "n", "query": {"match_all": {}}, "inner_hits": {"name": long}}}}),
    ] {
        assert_refused_afresh(
            &mut node,
            &search.to_string()[..40],
            &post_json("/i/_search", &search),
        );
    }
}

#[test]
fn ci_templates_that_multiply_are_refused() {
    let node = small_node("templates");
    let template = json!({"t": {"match": "*", "mapping": {"type": "keyword", "null_value": "{name}".repeat(3_000)}}});
    node.must(
        200,
        "PUT",
        "/i",
        Some(&json!({"mappings": {"dynamic_templates": [template]}})),
    );
    node.must(
        429,
        "POST",
        "/i/_doc",
        Some(&json!({"a".repeat(200_000): "b"})),
    );
    assert_within_memory(&node, "a dynamic template");

    let component = json!({"template": {"mappings": {"_meta": {"a": "a".repeat(200_000)}}}});
    node.must(200, "PUT", "/_component_template/c", Some(&component));
    node.must(
        429,
        "PUT",
        "/_index_template/t",
        Some(&json!({"index_patterns": ["t*"], "composed_of": vec!["c"; 3_000]})),
    );
    assert_within_memory(&node, "components");
}

#[test]
fn ci_a_value_counts_for_each_bucket_sort_and_clause() {
    let mut node = small_node("values");
    let properties = json!({"k": {"type": "keyword"}, "v": {"type": "long"}, "t": {"type": "text"}, "f": {"type": "flat_object"}});
    node.must(
        200,
        "PUT",
        "/i",
        Some(
            &json!({"settings": {"number_of_replicas": 0}, "mappings": {"properties": properties}}),
        ),
    );
    let document =
        json!({"k": "a".repeat(32_000), "v": (0..20_000).collect::<Vec<_>>(), "t": "ab ac ad ae"});
    node.must(201, "POST", "/i/_doc?refresh", Some(&document));
    let tag = "a".repeat(500_000);
    let generator = json!({"field": "t", "min_word_length": 1, "prefix_length": 0});
    let phrase = json!({"field": "t", "size": 1_000, "max_errors": 9, "confidence": 0, "direct_generator": [generator],
        "highlight": {"pre_tag": tag, "post_tag": tag}});
    let sources = json!([{"k": {"terms": {"field": "k"}}}, {"v": {"terms": {"field": "v"}}}]);
    let fields: Map<String, Value> = (1..990)
        .map(|number| (format!("k{number}"), json!({"type": "keyword"})))
        .collect();
    node.must(
        200,
        "PUT",
        "/i/_mapping",
        Some(&json!({"properties": fields})),
    );
    for search in [
        json!({"aggs": {"a": {"composite": {"size": 20_000, "sources": sources}}}}),
        json!({"sort": vec!["k"; 20_000]}),
        json!({"suggest": {"s": {"text": "aa ".repeat(9), "phrase": phrase}}}),
        json!({"query": {"terms": {format!("f.{}", "a".repeat(40_000)): (0..20_000).collect::<Vec<_>>()}}}),
        // This query fits, but not with its clones.
        json!({"query": {"multi_match": {"query": "a".repeat(65_000), "fields": Vec::from_iter(fields.keys())}}}),
    ] {
        assert_refused_afresh(
            &mut node,
            &search.to_string()[..40],
            &post_json("/i/_search", &search),
        );
    }
}

#[test]
fn ci_one_long_cell_counts_for_each_line_of_a_table() {
    let node = small_node("table");
    let mut aliases: Map<String, Value> = (0..1_000)
        .map(|number| (format!("a{number}"), json!({})))
        .collect();
    aliases.insert("long".to_owned(), json!({"routing": "r".repeat(200_000)}));
    node.must(200, "PUT", "/i", Some(&json!({"aliases": aliases})));
    node.must(429, "GET", "/_cat/aliases", None);
    assert_within_memory(&node, "a table");
    assert_eq!(
        node.must(200, "GET", "/_cat/aliases?format=json", None)
            .as_array()
            .map(Vec::len),
        Some(1_001)
    );
}

#[test]
fn ci_the_children_of_a_relation_share_the_name_of_their_parent() {
    let node = small_node("relations");
    let children: Vec<String> = (0..10_000).map(|number| format!("c{number}")).collect();
    let join = json!({"type": "join", "relations": {"p".repeat(40_000): children}});
    node.must(
        200,
        "PUT",
        "/i",
        Some(&json!({"mappings": {"properties": {"j": join}}})),
    );
    assert_within_memory(&node, "relations");
}

#[test]
fn ci_a_shard_keeps_no_long_names_of_search_groups() {
    let node = node_with_index("groups");
    node.must(
        200,
        "POST",
        "/i/_search",
        Some(&json!({"stats": ["a".repeat(100_000), "short"]})),
    );
    let stats = node.must(200, "GET", "/i/_stats/search?groups=*", None);
    let names: Vec<usize> = stats["_all"]["total"]["search"]["groups"]
        .as_object()
        .unwrap()
        .keys()
        .map(String::len)
        .collect();
    assert_eq!(names, ["short".len()]);
}
