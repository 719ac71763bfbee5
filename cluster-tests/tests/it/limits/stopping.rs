//! Work stops at its timeout, when it is cancelled, and when its client has gone.

use super::post_json;
use crate::NODE;
use serde_json::{Value, json};
use std::io::Write as _;
use std::net::TcpStream;
use std::time::{Duration, Instant};
use tandem_cluster_tests::process::{TestNode, eventually};

/// The CPU time that a node without optimisation may use after it should have stopped. Each piece
/// of work here would take several seconds.
const AFTERMATH_MAX: Duration = Duration::from_millis(700);
const WAIT: Duration = Duration::from_secs(120);
/// Runs until the limit on steps.
const ENDLESS: &str = "void f(int n) { if (n > 0) { f(n - 1); f(n - 1) } } f(60);";

fn node_with_documents(name: &str) -> TestNode {
    let node = TestNode::start(NODE, name);
    let text = "a b ".repeat(500);
    node.bulk(
        "s",
        &(0..100)
            .map(|n| format!("{{\"index\":{{\"_id\":\"{n}\"}}}}\n{{\"n\":{n},\"t\":\"{text}\"}}\n"))
            .collect::<String>(),
    )
    .unwrap();
    node.must(200, "POST", "/s/_refresh", None);
    node
}

fn endless() -> Value {
    json!({"source": format!("{ENDLESS} return 1")})
}

/// Searches that spend their time in different parts.
fn slow_searches() -> Vec<(&'static str, Value)> {
    let phrase = json!({"match_phrase": {"t": {"query": "a b ".repeat(200), "slop": 1_000}}});
    let highlight = json!({"highlight_query": phrase, "fields": {"t": {}}});
    let pipeline = json!({"bucket_script": {"buckets_path": {"c": "_count"}, "script": endless()}});
    vec![
        (
            "score script",
            json!({"query": {"script_score": {"query": {"match_all": {}}, "script": endless()}}}),
        ),
        (
            "sort script",
            json!({"sort": {"_script": {"type": "number", "script": endless()}}}),
        ),
        (
            "script field",
            json!({"script_fields": {"s": {"script": endless()}}}),
        ),
        (
            "aggregation script",
            json!({"aggs": {"a": {"sum": {"script": endless()}}}}),
        ),
        (
            "reduce script",
            json!({"aggs": {"h": {"histogram": {"field": "n", "interval": 50}, "aggs": {"p": pipeline}}}}),
        ),
        ("sloppy phrase", json!({"query": phrase})),
        ("highlighting", json!({"size": 100, "highlight": highlight})),
    ]
}

/// Waits until the node hardly uses the CPU, and returns its CPU time.
fn cpu_time_when_idle(node: &TestNode) -> Duration {
    let mut last = (Instant::now(), node.cpu_time());
    eventually(WAIT, "the node is idle", || {
        if last.0.elapsed() < Duration::from_millis(300) {
            return false;
        }
        let before = std::mem::replace(&mut last, (Instant::now(), node.cpu_time()));
        last.1 - before.1 <= Duration::from_millis(10)
    });
    last.1
}

#[test]
fn ci_a_search_stops_at_its_timeout_and_when_it_is_cancelled() {
    let node = node_with_documents("timeout");
    cpu_time_when_idle(&node);
    for (what, search) in slow_searches() {
        let before = node.cpu_time();
        assert_eq!(
            node.must(200, "POST", "/s/_search?timeout=100ms", Some(&search))["timed_out"],
            true,
            "{what}"
        );
        let cancelled = node.must(
            500,
            "POST",
            "/s/_search?cancel_after_time_interval=100ms",
            Some(&search),
        );
        assert!(
            cancelled
                .to_string()
                .contains("Cancellation timeout of 100ms is expired"),
            "{what}: {cancelled}"
        );
        let used = cpu_time_when_idle(&node) - before;
        assert!(used < 2 * AFTERMATH_MAX, "{what}: {used:?}");
    }
    node.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"search.cancel_after_time_interval": "0ms"}})),
    );
    node.must(500, "GET", "/s/_search", None);
    node.must(200, "GET", "/s/_search?cancel_after_time_interval=-1", None);
}

#[test]
fn ci_work_stops_when_its_connection_is_closed() {
    let node = node_with_documents("closed");
    let mut requests: Vec<_> = slow_searches()
        .into_iter()
        .map(|(what, search)| (what, post_json("/s/_search", &search)))
        .collect();
    let statement = json!({"source": ENDLESS});
    let filter = json!({"type": "predicate_token_filter", "script": {"source": format!("{ENDLESS} return true")}});
    let simulation =
        json!({"pipeline": {"processors": [{"script": statement}]}, "docs": [{"_source": {}}]});
    requests.extend([
        (
            "execute",
            post_json("/_scripts/painless/_execute", &json!({"script": endless()})),
        ),
        (
            "update",
            post_json("/s/_update/1", &json!({"script": statement})),
        ),
        (
            "pipeline",
            post_json("/_ingest/pipeline/_simulate", &simulation),
        ),
        (
            "analysis",
            post_json(
                "/_analyze",
                &json!({"tokenizer": "standard", "filter": [filter], "text": "a b c"}),
            ),
        ),
    ]);
    let address = node.url().trim_start_matches("http://").to_owned();
    let mut idle = cpu_time_when_idle(&node);
    for (what, request) in requests {
        let mut stream = TcpStream::connect(&address).unwrap();
        stream.write_all(&request.message(&address)).unwrap();
        eventually(WAIT, &format!("{what} runs"), || {
            node.cpu_time() - idle > Duration::from_millis(150)
        });
        drop(stream);
        let closed = node.cpu_time();
        idle = cpu_time_when_idle(&node);
        assert!(idle - closed < AFTERMATH_MAX, "{what}: {:?}", idle - closed);
    }
    assert_eq!(node.must(200, "GET", "/s/_doc/1", None)["_version"], 1);
}

#[test]
fn ci_every_hit_at_a_timeout_is_a_match() {
    let node = node_with_documents("partial");
    // The script excludes the odd numbers, and does not end for the tenth document.
    let source = format!(
        "{} long n = doc['n'].value; if (n == 9) {{ f(60) }} return n % 2 == 1",
        ENDLESS.trim_end_matches("f(60);")
    );
    let excluded = json!({"script": {"script": {"source": source}}});
    for (must, sort) in [
        (json!({"match": {"t": "a"}}), "_score"),
        (json!({"match_all": {}}), "_score"),
        (json!({"match_all": {}}), "n"),
    ] {
        let query = json!({"bool": {"must": must, "must_not": excluded}});
        let search = json!({"size": 100, "query": query, "sort": sort, "aggs": {"m": {"max": {"field": "n"}}}});
        for search in [json!({"size": 100, "query": query, "sort": sort}), search] {
            let found = node.must(
                200,
                "POST",
                "/s/_search?timeout=200ms&filter_path=timed_out,hits.hits._id,aggregations",
                Some(&search),
            );
            let hits = found["hits"]["hits"].as_array().into_iter().flatten();
            let mut numbers = hits.map(|hit| hit["_id"].as_str().unwrap().parse::<u32>().unwrap());
            assert!(
                found["timed_out"] == true && numbers.all(|n| n % 2 == 0),
                "{search}: {found}"
            );
            assert!(
                found["aggregations"]["m"]["value"]
                    .as_f64()
                    .is_none_or(|max| max % 2.0 == 0.0),
                "{search}: {found}"
            );
        }
    }
}

#[test]
fn ci_buckets_that_multiply_are_refused_before_they_are_collected() {
    let node = node_with_documents("multiplied");
    let two_filters = json!({"filters": {"filters": [{"match_all": {}}, {"match_all": {}}]}});
    for level in [
        two_filters,
        json!({"range": {"field": "n", "ranges": [{"from": 0}, {"to": 1_000}]}}),
    ] {
        let nested = (0..60).fold(json!({}), |inner, _| {
            let mut outer = level.clone();
            outer["aggs"] = inner;
            json!({"a": outer})
        });
        let refused = node
            .client()
            .send(&post_json("/s/_search", &json!({"aggs": nested})))
            .unwrap();
        assert!(
            refused.status == 400 && refused.text().contains("[search.max_buckets]"),
            "{refused}"
        );
    }
}

#[test]
fn ci_a_very_long_word_is_indexed_in_linear_time() {
    let node = TestNode::start(NODE, "word");
    let before = node.cpu_time();
    node.must(
        201,
        "PUT",
        "/w/_doc/1?refresh=true",
        Some(&json!({"t": "a".repeat(1 << 20)})),
    );
    let used = node.cpu_time() - before;
    assert!(used < Duration::from_secs(5), "{used:?}");
}

#[test]
fn ci_work_that_grows_faster_than_its_request_is_quick_or_refused() {
    let node = TestNode::start(NODE, "quadratic");
    let rule = (0..400)
        .map(|n| format!("w{n}"))
        .collect::<Vec<_>>()
        .join(",");
    let synonyms = json!({"tokenizer": "standard", "filter": [{"type": "synonym", "synonyms": [rule]}], "text": "x"});
    let look_aheads =
        json!({"tokenizer": {"type": "pattern", "pattern": "(?=a)".repeat(50_000)}, "text": "a"});
    let siblings: serde_json::Map<String, Value> = (0..20_001)
        .map(|n| (n.to_string(), json!({"global": {}})))
        .collect();
    for (status, target, body) in [
        (200, "/_analyze", synonyms),
        (400, "/_analyze", look_aheads),
        (400, "/_search", json!({"aggs": siblings})),
    ] {
        let before = node.cpu_time();
        node.must(status, "POST", target, Some(&body));
        assert!(
            node.cpu_time() - before < 4 * AFTERMATH_MAX,
            "{target} {status}: {:?}",
            node.cpu_time() - before
        );
    }
}

#[test]
fn ci_the_validation_of_a_large_change_ends_at_its_limit() {
    let node = TestNode::start_with(NODE, "validation", &["http.max_validation_time=500ms"]);
    let grok = json!({"grok": {"field": "a", "patterns": ["%{IPV4:address} %{NUMBER:status}"]}});
    let refused = node.must(
        400,
        "PUT",
        "/_ingest/pipeline/p",
        Some(&json!({"processors": vec![grok; 5_000]})),
    );
    assert!(
        refused.to_string().contains("[http.max_validation_time]"),
        "{refused}"
    );
    node.must(404, "GET", "/_ingest/pipeline/p", None);
}

#[test]
fn ci_the_largest_numbers_overflow_no_aggregation() {
    let node = node_with_documents("numbers");
    let percentiles = json!({"percentiles": {"field": "n", "tdigest": {"compression": i64::MAX}}});
    for aggregation in [
        percentiles,
        json!({"significant_text": {"field": "t", "size": i64::MAX}}),
    ] {
        node.must(
            200,
            "POST",
            "/s/_search",
            Some(&json!({"size": 0, "query": {"term": {"n": 1}}, "aggs": {"a": aggregation}})),
        );
    }
}
