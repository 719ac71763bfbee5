//! What is called equal, the same or reachable is so, also where the old cluster's searches hide
//! something.

use super::old::Old;
use super::walk::migrate;
use super::{LIMIT, copied, create, old_and_new, sources, write};
use serde_json::{Value, json};
use std::sync::atomic::{AtomicBool, Ordering};
use tandem_cluster_tests::client::Request;
use tandem_cluster_tests::process::{TestNode, eventually, replication_status};

/// Lets `change` alter the old cluster's answers to the requests that `applies` picks.
fn alter(old: &Old, applies: fn(&Request) -> bool, change: fn(&mut Value)) {
    let client = old.node.client();
    old.intercept(move |request| {
        let response = applies(request).then(|| client.send(request).unwrap())?;
        let mut body = serde_json::from_slice(&response.body).unwrap();
        change(&mut body);
        Some((response.status, body))
    });
}

fn follow(node: &TestNode, index: &str) {
    let body = json!({"leader_alias": "old", "leader_index": index});
    node.must(
        200,
        "PUT",
        &format!("/_plugins/_replication/{index}/_start?wait_for_restore=true"),
        Some(&body),
    );
}

fn is_equal(node: &TestNode, index: &str) -> bool {
    node.must(
        200,
        "GET",
        &format!("/_plugins/_replication/{index}/_verify?full"),
        None,
    )["equal"]
        == true
}

#[test]
fn ci_the_whole_source_is_asked_for_and_a_field_that_searches_hide_all_the_same_stops_the_cutover()
{
    let (old, node) = old_and_new("");
    for index in ["asked", "hidden"] {
        create(&old.node, index, 1, 0);
        write(&old.node, index, 0..30, "vector");
    }
    let hides = |request: &Request| {
        let is_asked = request
            .body
            .as_ref()
            .is_some_and(|body| String::from_utf8_lossy(body).contains(r#""_source":true"#));
        request.target.starts_with("/hidden/_search")
            || (request.target.starts_with("/asked/_search") && !is_asked)
    };
    alter(&old, hides, |answer| {
        for hit in answer
            .pointer_mut("/hits/hits")
            .and_then(Value::as_array_mut)
            .into_iter()
            .flatten()
        {
            hit["_source"]
                .as_object_mut()
                .unwrap()
                .shift_remove("vector");
        }
    });
    migrate(&node, 0, &["start", "--wait"]);
    assert_eq!(sources(&node, "asked"), sources(&old.node, "asked"));
    assert_eq!(
        (is_equal(&node, "asked"), is_equal(&node, "hidden")),
        (true, false)
    );
    let printed = migrate(&node, 1, &["cutover", "--yes"]);
    assert!(
        printed.contains("[hidden][0] differs from what a get shows"),
        "{printed}"
    );
    old.node
        .must(201, "PUT", "/hidden/_doc/x", Some(&json!({})));
}

/// Starts to move 20 documents from an OpenSearch that calls itself 7.10.2, and whose default
/// search pipeline shows half of them.
fn from_a_disguised_opensearch(bug: &str) -> (Old, TestNode) {
    let (old, node) = old_and_new(bug);
    let half =
        json!({"request_processors": [{"filter_query": {"query": {"range": {"n": {"lt": 13}}}}}]});
    old.node
        .must(200, "PUT", "/_search/pipeline/half", Some(&half));
    old.node.must(200, "PUT", "/a", Some(&json!({"settings": {"number_of_replicas": 0, "index.search.default_pipeline": "half"}})));
    write(&old.node, "a", 0..25, "first");
    alter(
        &old,
        |request| request.target == "/",
        |root| root["version"] = json!({"number": "7.10.2"}),
    );
    migrate(&node, 0, &["start", "--wait"]);
    (old, node)
}

#[test]
fn ci_an_opensearch_that_calls_itself_elasticsearch_is_copied_past_its_search_pipeline() {
    let (_old, node) = from_a_disguised_opensearch("");
    node.must(200, "GET", "/a/_doc/24", None);
    node.must(200, "GET", "/_search/pipeline/half", None);
    assert!(is_equal(&node, "a"));
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "a release has no planted bugs")]
fn ci_a_copy_through_a_search_pipeline_is_found_by_the_statistics() {
    let (_old, node) = from_a_disguised_opensearch("SearchPipelineApplied");
    let printed = migrate(&node, 1, &["cutover", "--yes"]);
    assert!(
        printed.contains("has [10] documents here and [20] there"),
        "{printed}"
    );
}

#[test]
fn ci_a_count_that_differs_after_the_last_writes_lifts_the_block_before_the_timeout() {
    let (old, node) = copied("", |old| {
        create(old, "a", 1, 0);
        write(old, "a", 0..10, "first");
    });
    let client = old.node.client();
    let is_blocked = AtomicBool::new(false);
    old.intercept(move |request| {
        if request.target == "/a/_block/write" && !is_blocked.swap(true, Ordering::Relaxed) {
            client
                .json("PUT", "/a/_doc/last", Some(&json!({})))
                .unwrap();
        }
        if !is_blocked.load(Ordering::Relaxed) || !request.target.contains("/_stats") {
            return None;
        }
        let (status, mut stats) = client.json("GET", &request.target, None).unwrap();
        *stats.pointer_mut("/indices/a/shards/0/0/docs/count")? = json!(99);
        Some((status, stats))
    });
    let printed = migrate(&node, 1, &["cutover", "--yes"]);
    assert!(
        printed.contains("[a][0] lacks documents: [docs.count] is [99]"),
        "{printed}"
    );
    old.node.must(201, "PUT", "/a/_doc/x", Some(&json!({})));
}

#[test]
fn ci_a_real_elasticsearch_7_10_is_searched_without_the_parameter_that_it_refuses() {
    let (old, node) = old_and_new("");
    create(&old.node, "a", 1, 0);
    write(&old.node, "a", 0..25, "first");
    old.intercept(|request| match request.target.as_str() {
        "/" => Some((200, json!({"version": {"number": "7.10.2"}}))),
        target => target
            .contains("search_pipeline")
            .then_some((400, Value::Null)),
    });
    follow(&node, "a");
    assert_eq!(sources(&node, "a"), sources(&old.node, "a"));
}

#[test]
fn ci_a_backing_index_without_a_generation_is_not_left_behind_in_silence() {
    const ADDED: &str = "imported-logs";
    let (old, node) = old_and_new("");
    old.node.must(
        200,
        "PUT",
        "/_index_template/logs",
        Some(&json!({"index_patterns": ["logs"], "data_stream": {}})),
    );
    old.node.must(200, "PUT", "/_data_stream/logs", None);
    migrate(&node, 0, &["start", "logs", "--skip-refused", "--wait"]);
    create(&old.node, ADDED, 1, 0);
    let list_it = |answer: &mut Value| {
        answer["data_streams"][0]["indices"]
            .as_array_mut()
            .unwrap()
            .push(json!({"index_name": ADDED}))
    };
    alter(&old, |request| request.target == "/_data_stream", list_it);
    for (code, step) in [(3, &["plan"][..]), (1, &["cutover", "--yes"])] {
        let printed = migrate(&node, code, step);
        assert!(
            printed.contains(ADDED) && printed.contains("would lack its documents"),
            "{printed}"
        );
    }
    migrate(&node, 0, &["plan", "--exclude", "imported-*"]);
    migrate(&node, 0, &["start", "--skip-refused"]);
    migrate(&node, 0, &["cutover", "--yes", "--no-push"]);
}

#[test]
fn ci_a_comparison_counts_beyond_the_limit_of_a_search_and_fails_if_it_has_compared_nothing() {
    let (old, node) = old_and_new("");
    for (side, count) in [(&old.node, 15_000), (&node, 10_100)] {
        create(side, "a", 1, 0);
        side.bulk("a", &"{\"index\":{}}\n{}\n".repeat(count))
            .unwrap();
        side.must(200, "POST", "/a/_refresh", None);
    }
    let file = node.data().join("searches.json");
    for (index, expected) in [
        ("a", "hits.total: [15000] there, [10100] here"),
        ("misspelt", "nothing was compared"),
        ("misspelt*", "nothing was compared"),
    ] {
        std::fs::write(
            &file,
            json!({"index": index, "body": {"size": 0}}).to_string(),
        )
        .unwrap();
        let printed = migrate(&node, 3, &["compare", file.to_str().unwrap()]);
        assert!(printed.contains(expected), "{printed}");
    }
}

#[test]
fn ci_a_new_copy_does_not_continue_the_tokens_of_the_one_before() {
    let (old, node) = old_and_new("");
    for (side, count) in [(&old.node, 5), (&node, 50)] {
        create(side, "a", 1, 0);
        write(side, "a", 0..count, "first");
    }
    let token = node.must(200, "GET", "/a/_changes?since=now", None)["next"].take();
    node.must(200, "DELETE", "/a", None);
    follow(&node, "a");
    node.must(
        410,
        "GET",
        &format!("/a/_changes?since={}", token.as_str().unwrap()),
        None,
    );
}

#[test]
fn ci_a_leader_index_whose_name_an_alias_takes_is_gone_and_its_cluster_stays_reachable() {
    let (old, node) = old_and_new("");
    for index in ["a", "a-v2"] {
        create(&old.node, index, 1, 0);
    }
    follow(&node, "a");
    let is_reachable = || {
        node.scrape()
            .contains(r#"leader_reachable{index="a",leader_alias="old"} 1"#)
    };
    assert!(is_reachable());
    let swap = json!({"actions": [{"remove_index": {"index": "a"}}, {"add": {"index": "a-v2", "alias": "a"}}]});
    old.node.must(200, "POST", "/_aliases", Some(&swap));
    eventually(LIMIT, "the follower pauses", || {
        replication_status(&node, "a")["status"] == "PAUSED"
    });
    let status = replication_status(&node, "a");
    assert!(
        status["reason"]
            .to_string()
            .contains("IndexNotFoundException")
            && status["tandem"]["leader"] != "unreachable",
        "{status}"
    );
    assert!(is_reachable());
}
