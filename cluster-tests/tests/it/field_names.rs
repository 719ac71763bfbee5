//! Fields whose names tantivy does not take, or that the index uses itself, work like any other.

use crate::NODE;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually, follow};

const LIMIT: Duration = Duration::from_secs(60);
/// The name that the others are compared with. In a request it stands for each of them.
const PLAIN: &str = "plain";

fn names() -> Vec<String> {
    let long = |last: &str| format!("{}.{}{last}", "l".repeat(40_000), "m".repeat(40_000));
    let short = [
        "-a",
        "-",
        "-b.-c",
        "plain\0",
        "\0plain",
        "\u{1}",
        "c\\.d",
        "_root",
        "_primary_term",
    ];
    short
        .map(str::to_owned)
        .into_iter()
        .chain([long("1"), long("2")])
        .collect()
}

/// Each definition with two values, a query that finds only the first, and further parts of a
/// search.
fn kinds() -> Vec<(Value, [Value; 2], Value, Value)> {
    let by_column = json!({
        "sort": [{PLAIN: "desc"}], "docvalue_fields": [PLAIN], "aggs": {"a": {"terms": {"field": PLAIN}}},
        "script_fields": {"s": {"script": {"source": "doc[params.name].size()", "params": {"name": PLAIN}}}},
    });
    let ranges = [json!({"gte": 1, "lte": 2}), json!({"gte": 7, "lte": 8})];
    let histogram = json!({"aggs": {"a": {"histogram": {"field": PLAIN, "interval": 5}}}});
    let suggest = json!({"suggest": {"s": {"prefix": "o", "completion": {"field": PLAIN}}}});
    let near = json!({"geo_distance": {"distance": "1km", PLAIN: [1, 1]}});
    let words = || [json!("one"), json!("two")];
    vec![
        (
            json!({"type": "long"}),
            [json!(-1), json!(2)],
            json!({"range": {PLAIN: {"lt": 0}}}),
            by_column.clone(),
        ),
        (
            json!({"type": "float"}),
            [json!(1.5), json!(2.5)],
            json!({"terms": {PLAIN: [1.5, 9]}}),
            by_column.clone(),
        ),
        (
            json!({"type": "ip"}),
            [json!("10.0.0.1"), json!("::1")],
            json!({"term": {PLAIN: "10.0.0.0/8"}}),
            by_column.clone(),
        ),
        (
            json!({"type": "keyword"}),
            words(),
            json!({"term": {PLAIN: "one"}}),
            by_column.clone(),
        ),
        (
            json!({"type": "keyword", "index": false}),
            words(),
            json!({"wildcard": {PLAIN: "o*"}}),
            by_column,
        ),
        (
            json!({"type": "text"}),
            [json!("one"), json!("...")],
            json!({"match": {PLAIN: "one"}}),
            json!({"highlight": {"fields": {PLAIN: {}}}}),
        ),
        (
            json!({"type": "long_range"}),
            ranges,
            json!({"term": {PLAIN: 2}}),
            histogram,
        ),
        (
            json!({"type": "flat_object"}),
            [json!({"k": "one"}), json!({"k": "two"})],
            json!({"term": {"plain.k": "one"}}),
            json!({}),
        ),
        (
            json!({"type": "completion"}),
            words(),
            json!({"ids": {"values": ["0"]}}),
            suggest,
        ),
        (
            json!({"type": "geo_point"}),
            [json!([1, 1]), json!([9, 9])],
            near,
            json!({"docvalue_fields": [PLAIN]}),
        ),
    ]
}

/// Replaces the name `from` where a string begins with it.
fn renamed(value: &Value, from: &str, to: &str) -> Value {
    let opened = |name: &str| json!(name).to_string().trim_end_matches('"').to_owned();
    let text = ["\"", ".k\""].iter().fold(value.to_string(), |text, end| {
        text.replace(&(opened(from) + end), &(opened(to) + end))
    });
    serde_json::from_str(&text).unwrap()
}

fn assert_like_plain(node: &TestNode, preference: &str) {
    for (number, (definition, _, query, more)) in kinds().into_iter().enumerate() {
        let mut all = json!({"query": {"exists": {"field": PLAIN}}, "_source": false});
        all.as_object_mut()
            .unwrap()
            .extend(more.as_object().unwrap().clone());
        for (search, hits) in [(json!({"query": query, "_source": false}), 1), (all, 2)] {
            let ask = |name: &str| {
                let target = format!("/i{number}/_search?filter_path=-took{preference}");
                let mut answer =
                    node.must(200, "POST", &target, Some(&renamed(&search, PLAIN, name)));
                answer["hits"]["hits"]
                    .as_array_mut()
                    .unwrap()
                    .sort_by_key(|hit| hit["_id"].to_string());
                answer
            };
            let expected = ask(PLAIN);
            assert_eq!(
                expected["hits"]["total"]["value"], hits,
                "{definition} {search}: {expected}"
            );
            for name in names() {
                assert!(
                    ask(&name) == renamed(&expected, PLAIN, &name),
                    "{:?} as {definition}: {search}",
                    &name[..name.len().min(20)]
                );
            }
        }
    }
}

#[test]
fn nightly_every_name_is_searched_like_a_plain_one_on_every_copy_and_after_a_merge_and_a_restart() {
    let cluster = TestCluster::start(NODE, "names", 2);
    let mut follower = TestNode::start(NODE, "names-follower");
    let leader = cluster.any();
    let of_all = |value: &Value| {
        names()
            .into_iter()
            .chain([PLAIN.to_owned()])
            .map(|name| (name, value.clone()))
            .collect::<Value>()
    };
    for (number, (definition, values, ..)) in kinds().into_iter().enumerate() {
        let index = format!("i{number}");
        leader.must(
            200,
            "PUT",
            &format!("/{index}"),
            Some(&json!({"mappings": {"properties": {"n": {"type": "nested"}}}})),
        );
        leader.must(
            200,
            "PUT",
            &format!("/{index}/_mapping"),
            Some(&json!({"properties": of_all(&definition)})),
        );
        for (id, document) in values
            .iter()
            .map(of_all)
            .chain([json!({"n": [{}]})])
            .enumerate()
        {
            leader.must(
                201,
                "PUT",
                &format!("/{index}/_doc/{id}?refresh=true"),
                Some(&document),
            );
            if id == 0 {
                follow(leader, &follower, &index, &index);
            }
        }
    }
    cluster.wait_for_green();
    leader.must(200, "POST", "/_forcemerge?max_num_segments=1", None);
    leader.must(200, "POST", "/_refresh", None);
    assert_like_plain(leader, "&preference=_replica");
    let has_all = |node: &TestNode| {
        node.client()
            .json("GET", "/_count", None)
            .is_ok_and(|(_, found)| found["count"] == 3 * kinds().len())
    };
    eventually(LIMIT, "the follower has every document", || {
        has_all(&follower)
    });
    follower.kill();
    follower.restart();
    eventually(LIMIT, "the follower has opened its shards", || {
        has_all(&follower)
    });
    assert_like_plain(&follower, "");
}

#[test]
fn ci_fields_named_like_metadata_leave_it_alone() {
    let node = TestNode::start(NODE, "metadata-names");
    node.must(
        200,
        "PUT",
        "/i",
        Some(&json!({"mappings": {"properties": {"n": {"type": "nested"}}}})),
    );
    node.must(
        201,
        "PUT",
        "/i/_doc/kept?refresh=true",
        Some(&json!({"_root": "other", "_primary_term": 77, "-a": 1})),
    );
    node.must(
        201,
        "PUT",
        "/i/_doc/other?refresh=true",
        Some(&json!({"n": [{}]})),
    );
    node.must(200, "DELETE", "/i/_doc/other?refresh=true", None);
    let hits =
        node.must(200, "GET", "/i/_search?seq_no_primary_term=true", None)["hits"]["hits"].take();
    assert_eq!(
        (&hits[0]["_id"], &hits[0]["_primary_term"]),
        (
            &json!("kept"),
            &node.must(200, "GET", "/i/_doc/kept", None)["_primary_term"]
        )
    );
}

#[test]
fn ci_a_mapping_that_no_shard_could_use_is_refused() {
    let node = TestNode::start(NODE, "taken-names");
    let twice = json!({"properties": {"a": {"type": "search_as_you_type", "fields": {"_2gram": {"type": "keyword"}}}}});
    node.must(400, "PUT", "/i", Some(&json!({"mappings": twice})));
    node.must(201, "PUT", "/i/_doc/1", Some(&json!({})));
    node.must(400, "PUT", "/i/_mapping", Some(&twice));
    node.must(400, "PUT", "/i/_doc/2", Some(&json!({"_doc_count.": "x"})));
    assert_eq!(
        node.must(200, "GET", "/i/_mapping", None)["i"]["mappings"],
        json!({})
    );
}

#[test]
fn a_mapping_drops_the_dots_at_the_end_of_a_name() {
    let node = TestNode::start(NODE, "dotted-names");
    let long = json!({"type": "long"});
    node.must(
        200,
        "PUT",
        "/i",
        Some(&json!({"mappings": {"properties": {"a.": long}}})),
    );
    node.must(
        200,
        "PUT",
        "/i/_mapping",
        Some(&json!({"properties": {"b..": long}})),
    );
    node.must(
        400,
        "PUT",
        "/i/_mapping",
        Some(&json!({"properties": {".": long}})),
    );
    assert_eq!(
        node.must(200, "GET", "/i/_mapping", None)["i"]["mappings"],
        json!({"properties": {"a": long, "b": long}})
    );
}
