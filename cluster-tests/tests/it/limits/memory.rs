//! A request that needs more memory than its budget gets 429, and the node stays within its memory.

use super::{limits_for, peak_bytes, post, post_json};
use crate::NODE;
use flate2::{Compression, write::GzEncoder};
use serde_json::{Map, Value, json};
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::Duration;
use tandem_cluster_tests::client::Request;
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually};

/// The memory of the machine. It is small, so that a build without optimisation fills it quickly.
const MEGABYTES: u64 = 200;
/// On so small a machine, what the node needs for itself and what is on its way between nodes
/// counts for much. Each request here would take several times as much without a budget.
const PEAK_MEGABYTES_MAX: u64 = 300;
const REQUEST_LIMIT: &str = "[indices.breaker.single_request.limit]";

pub(super) fn small_node(name: &str) -> TestNode {
    let limits = limits_for(MEGABYTES);
    let settings: Vec<&str> = limits
        .iter()
        .map(String::as_str)
        .chain(["http.max_validation_time=-1", "search.max_step_cpu_time=-1"])
        .collect();
    TestNode::start_with(NODE, name, &settings)
}

fn two_small_nodes(name: &str) -> TestCluster {
    TestCluster::start_with(
        NODE,
        name,
        2,
        &limits_for(MEGABYTES)
            .iter()
            .map(String::as_str)
            .collect::<Vec<_>>(),
    )
}

pub(super) fn assert_within_memory(node: &TestNode, what: &str) {
    let peak = peak_bytes(node) >> 20;
    assert!(
        peak < PEAK_MEGABYTES_MAX,
        "{what}: the node has taken {peak} MB"
    );
}

fn assert_refused(node: &TestNode, what: &str, request: &Request) {
    let response = node.client().send(request).unwrap();
    assert!(
        response.status == 429 && response.text().contains(REQUEST_LIMIT),
        "{what}: {response}"
    );
    assert_within_memory(node, what);
}

/// The C library keeps freed memory for the thread that had it, so each peak is measured in a new
/// process.
fn restart(node: &mut TestNode) {
    node.kill();
    node.restart();
    node.must(
        200,
        "GET",
        "/_cluster/health?wait_for_status=yellow&wait_for_no_initializing_shards=true",
        None,
    );
}

pub(super) fn assert_refused_afresh(node: &mut TestNode, what: &str, request: &Request) {
    restart(node);
    assert_refused(node, what, request);
}

/// Creates the index `big` of one shard, with a document of 880 kB.
pub(super) fn index_big_document(node: &TestNode) {
    let mappings = json!({"enabled": false});
    node.must(
        200,
        "PUT",
        "/big",
        Some(&json!({"settings": {"number_of_replicas": 0}, "mappings": mappings})),
    );
    node.must(
        201,
        "PUT",
        "/big/_doc/1?refresh=true",
        Some(&json!({"t": "x".repeat(880_000)})),
    );
}

fn get_big_document(times: usize) -> Request {
    post_json("/big/_mget", &json!({"ids": vec!["1"; times]}))
}

#[test]
fn ci_small_requests_for_huge_responses_are_refused() {
    let mut node = small_node("responses");
    index_big_document(&node);
    assert_refused(&node, "mget", &get_big_document(2_000));
    let searches = |count: usize| {
        post(
            "/big/_msearch",
            "application/x-ndjson",
            "{}\n{}\n".repeat(count),
        )
    };
    assert_refused_afresh(&mut node, "the responses of an msearch", &searches(2_000));
    assert_refused_afresh(
        &mut node,
        "the searches of an msearch",
        &searches(1_000_000),
    );

    node.bulk(
        "many",
        &(0..200)
            .map(|n| format!("{{\"index\":{{}}}}\n{{\"n\":{}}}\n", n * 250))
            .collect::<String>(),
    )
    .unwrap();
    node.must(200, "POST", "/many/_refresh", None);
    let script = "String s = 'x'; for (int i = 0; i < 23; i++) { s += s } return s";
    let search = json!({"size": 1_000, "script_fields": {"s": {"script": {"source": script}}}});
    assert_refused_afresh(
        &mut node,
        "script field",
        &post_json("/many/_search", &search),
    );

    let metrics: Map<String, Value> = (0..300)
        .map(|n| (format!("m{n}"), json!({"extended_stats": {"field": "n"}})))
        .collect();
    let histogram = json!({"histogram": {"field": "n", "interval": 1}, "aggs": metrics});
    let search =
        json!({"size": 0, "query": {"terms": {"n": [0, 49_750]}}, "aggs": {"h": histogram}});
    assert_refused_afresh(
        &mut node,
        "empty buckets",
        &post_json("/many/_search", &search),
    );

    let filter = json!({"type": "mapping", "mappings": [format!("a => {}", "a".repeat(100))]});
    // The text is so long that memory runs out before the limit on its growth is reached.
    let analyze = json!({"tokenizer": "keyword", "char_filter": vec![filter; 6], "text": "a".repeat(200_000)});
    assert_refused_afresh(
        &mut node,
        "character filters",
        &post_json("/_analyze", &analyze),
    );

    let analyze = json!({"tokenizer": {"type": "pattern", "pattern": r"(?=\p{L}{200})".repeat(300)}, "text": "a"});
    assert_refused(&node, "look-aheads", &post_json("/_analyze", &analyze));

    let search = json!({"size": 200, "query": {"match_all": {"_name": "x".repeat(4_000_000)}}});
    assert_refused_afresh(
        &mut node,
        "a named query",
        &post_json("/many/_search", &search),
    );

    // Nothing stays charged.
    assert_eq!(
        node.client().send(&get_big_document(10)).unwrap().status,
        200
    );
}

#[test]
fn ci_metadata_that_would_not_fit_once_it_is_stored_is_refused() {
    let node = small_node("metadata");
    let meta = |keys: usize| json!({"mappings": {"_meta": (0..keys).map(|n| (format!("k{n}"), json!(1))).collect::<Map<_, _>>()}});
    let refusal = node.must(429, "PUT", "/large", Some(&meta(100_000)));
    assert!(refusal.to_string().contains(REQUEST_LIMIT), "{refusal}");
    node.must(200, "PUT", "/large", Some(&meta(30_000)));
    let refusal = node.must(
        429,
        "PUT",
        "/other/_doc/1",
        Some(&json!({"k".repeat(3_500_000): 1})),
    );
    assert!(refusal.to_string().contains(REQUEST_LIMIT), "{refusal}");
}

#[test]
fn ci_a_batch_of_a_reindex_holds_no_more_than_a_request() {
    let node = small_node("batches");
    node.must(
        200,
        "PUT",
        "/copy",
        Some(&json!({"mappings": {"enabled": false}})),
    );
    node.bulk("many", &"{\"index\":{}}\n{}\n".repeat(100))
        .unwrap();
    node.must(200, "POST", "/many/_refresh", None);
    let script = "String s = 'x'; for (int i = 0; i < 22; i++) { s += s } ctx._source.s = s";
    let reindex = |source: Value| json!({"source": source, "dest": {"index": "copy"}, "script": {"source": script}});
    assert_refused(
        &node,
        "a script",
        &post_json("/_reindex", &reindex(json!({"index": "many"}))),
    );
    let mut few = reindex(json!({"index": "many", "size": 1}));
    few["max_docs"] = json!(2);
    assert_eq!(
        node.must(200, "POST", "/_reindex", Some(&few))["created"],
        2
    );
}

#[test]
fn ci_small_bodies_that_unfold_are_refused() {
    let mut node = small_node("bodies");
    let numbers = format!("[{}1]", "1,".repeat(5_000_000));
    let mut packed = GzEncoder::new(Vec::new(), Compression::fast());
    write!(packed, r#"{{"query":{{"terms":{{"n":{numbers}}}}}}}"#).unwrap();
    let mut search = post("/_search", "application/json", packed.finish().unwrap());
    search
        .headers
        .push(("Content-Encoding".to_owned(), "gzip".to_owned()));
    assert_refused(&node, "gzip", &search);

    let yaml = format!(
        "a: &a {}\nb: [{}]\n",
        "x".repeat(100_000),
        "*a,".repeat(20_000)
    );
    assert_refused_afresh(
        &mut node,
        "YAML anchors",
        &post("/_search", "application/yaml", yaml),
    );
    let body = format!(r#"{{"n":{numbers}}}"#);
    assert_refused_afresh(
        &mut node,
        "a document",
        &post("/d/_doc/1", "application/json", body.as_str()),
    );
    assert_refused_afresh(
        &mut node,
        "a template",
        &post("/_index_template/t", "application/json", body),
    );
}

/// Each of these texts has millions of parts, and a part takes many times its length once it is
/// parsed.
#[test]
fn nightly_a_text_of_many_parts_is_refused_while_it_is_parsed() {
    let mut node = small_node("texts");
    let fields = json!({"point": {"type": "geo_point"}, "shape": {"type": "geo_shape"}, "t": {"type": "text"}});
    node.must(
        200,
        "PUT",
        "/i",
        Some(&json!({"settings": {"number_of_replicas": 0}, "mappings": {"properties": fields}})),
    );
    let filtered = |filter: &str| json!({"tokenizer": "keyword", "filter": [filter], "text": "@"});
    let stop_words = json!({"tokenizer": "keyword", "filter": [{"type": "stop", "stopwords": "@"}], "text": "a"});
    let dissect = json!({"pipeline": {"processors": [{"dissect": {"field": "a", "pattern": "@"}}]}, "docs": [{"_source": {}}]});
    for (target, body, part, megabytes, status) in [
        (
            "/i/_search/template",
            json!({"source": "@"}),
            "a{{a}}",
            16,
            429,
        ),
        (
            "/i/_search",
            json!({"query": {"simple_query_string": {"query": "@", "fields": ["t"]}}}),
            "(a)",
            12,
            429,
        ),
        (
            "/_reindex",
            json!({"source": {"index": "@"}, "dest": {"index": "copy"}}),
            "a,",
            16,
            429,
        ),
        ("/_ingest/pipeline/_simulate", dissect, "%{a} ", 16, 400),
        ("/i/_doc", json!({"point": "@"}), ",", 16, 400),
        (
            "/i/_doc",
            json!({"shape": "MULTIPOINT(@1 1)"}),
            "1 1,",
            16,
            429,
        ),
        ("/i/_doc", json!({"@": 1}), "a.", 16, 400),
        (
            "/_analyze",
            json!({"tokenizer": "path_hierarchy", "text": "@"}),
            "/",
            16,
            429,
        ),
        (
            "/_analyze",
            json!({"tokenizer": "keyword", "explain": true, "text": "@"}),
            "a",
            12,
            429,
        ),
        ("/_analyze", filtered("word_delimiter_graph"), "aB", 4, 429),
        ("/_analyze", filtered("ngram"), "a", 4, 429),
        ("/_analyze", stop_words, "a,", 16, 429),
        (
            "/_analyze",
            json!({"tokenizer": {"type": "simple_pattern", "pattern": "@"}, "text": "a"}),
            "a",
            2,
            400,
        ),
    ] {
        let what = format!("{target} {body}");
        let body = body
            .to_string()
            .replace('@', &part.repeat((megabytes << 20) / part.len()));
        restart(&mut node);
        let response = node
            .client()
            .send(&post(target, "application/json", body))
            .unwrap();
        assert_eq!(response.status, status, "{what}");
        assert_within_memory(&node, &what);
    }
}

#[test]
fn ci_a_change_that_unfolds_when_it_is_applied_is_not_committed() {
    let mut node = small_node("changes");
    node.must(200, "PUT", "/m", None);
    let format = json!({"properties": {"d": {"type": "date", "format": "-".repeat(8_000_000)}}});
    assert_refused(&node, "a date format", &post_json("/m/_mapping", &format));
    let dotted: Map<String, Value> = (0..20_000)
        .map(|n| (format!("{n}{}", ".a".repeat(18)), json!({"type": "ip"})))
        .collect();
    assert_refused_afresh(
        &mut node,
        "dotted names",
        &post_json("/m/_mapping", &json!({"properties": dotted})),
    );
}

#[test]
fn ci_the_shards_of_an_index_share_their_analyzers() {
    let node = small_node("analyzers");
    let synonyms = json!({"type": "synonym", "synonyms": [(0..400).map(|n| format!("w{n}")).collect::<Vec<_>>().join(",")]});
    let analysis = json!({"filter": {"s": synonyms}, "analyzer": {"default": {"tokenizer": "standard", "filter": ["s"]}}});
    node.must(200, "PUT", "/s", Some(&json!({"settings": {"number_of_shards": 24, "number_of_replicas": 0, "analysis": analysis}})));
    assert_within_memory(&node, "synonyms");
}

#[test]
fn ci_the_shards_of_a_bulk_share_the_room_for_their_responses() {
    let cluster = two_small_nodes("responses");
    let node = &cluster.nodes[0];
    let settings = json!({"number_of_shards": 12, "number_of_replicas": 0});
    node.must(
        200,
        "PUT",
        "/i",
        Some(&json!({"settings": settings, "mappings": {"enabled": false}})),
    );
    cluster.wait_for_green();
    for id in 0..40 {
        node.must(
            201,
            "PUT",
            &format!("/i/_doc/{id}"),
            Some(&json!({"t": "x".repeat(300_000)})),
        );
    }
    let update = |number: usize| {
        format!(
            "{{\"update\":{{\"_id\":\"{}\"}}}}\n{{\"doc\":{{}},\"_source\":true}}\n",
            number % 40
        )
    };
    let items = node
        .bulk("i", &(0..1_200).map(update).collect::<String>())
        .unwrap();
    let shown = items
        .iter()
        .filter(|item| item["update"]["get"].is_object())
        .count();
    assert!((40..200).contains(&shown), "{shown} sources were returned");
    assert_eq!(
        items
            .iter()
            .filter(|item| item["update"]["status"] == 429)
            .count(),
        items.len() - shown
    );
    cluster
        .nodes
        .iter()
        .for_each(|node| assert_within_memory(node, "sources"));
}

#[test]
fn ci_a_document_whose_tokens_do_not_fit_fails_alone_and_on_every_copy() {
    let cluster = two_small_nodes("tokens");
    let analysis = json!({"analyzer": {"paths": {"tokenizer": "path_hierarchy"}}});
    let index = json!({"settings": {"analysis": analysis}, "mappings": {"properties": {"p": {"type": "text", "analyzer": "paths"}}}});
    cluster.nodes[0].must(200, "PUT", "/paths", Some(&index));
    cluster.wait_for_green();
    let item = |path: &str| format!("{{\"index\":{{}}}}\n{{\"p\":\"{path}\"}}\n");
    let lines = [
        item("/a/b"),
        item(&"/a".repeat(100_000)),
        item(&"/a".repeat(1_000)),
    ]
    .concat();
    for node in &cluster.nodes {
        let items = node.bulk("paths", &lines).unwrap();
        assert_eq!(
            items
                .iter()
                .map(|item| item["index"]["status"].as_u64().unwrap())
                .collect::<Vec<_>>(),
            [201, 429, 201]
        );
        assert!(items[1].to_string().contains(REQUEST_LIMIT), "{}", items[1]);
    }
    cluster.nodes[0].must(200, "POST", "/paths/_refresh", None);
    for node in &cluster.nodes {
        assert_eq!(
            node.must(200, "GET", "/paths/_count?preference=_local", None)["count"],
            4
        );
        assert_within_memory(node, "paths");
    }

    // Documents that arrive from another node count too.
    index_big_document(&cluster.nodes[0]);
    assert_refused(
        &cluster.nodes[1 - cluster.primary_of("big", 0)],
        "remote mget",
        &get_big_document(2_000),
    );
}

#[test]
fn ci_clients_that_do_not_read_leave_memory_for_others() {
    let node = small_node("unread");
    index_big_document(&node);
    let address = node.url().trim_start_matches("http://").to_owned();
    let mut statuses = Vec::new();
    let mut unread = Vec::new();
    for _ in 0..14 {
        let mut stream = TcpStream::connect(&address).unwrap();
        let mut start = [0; 12];
        stream
            .write_all(&get_big_document(10).message(&address))
            .unwrap();
        stream.read_exact(&mut start).unwrap();
        statuses.push(String::from_utf8_lossy(&start[9..]).into_owned());
        unread.push(stream);
    }
    assert_eq!(
        (statuses[0].as_str(), statuses[13].as_str()),
        ("200", "429"),
        "{statuses:?}"
    );
    assert_within_memory(&node, "unread responses");
    node.must(
        201,
        "PUT",
        "/big/_doc/2",
        Some(&json!({"t": "x".repeat(2_000_000)})),
    );
    drop(unread);
    eventually(Duration::from_secs(60), "the memory is free again", || {
        node.client().send(&get_big_document(10)).unwrap().status == 200
    });
}

#[test]
fn ci_a_node_that_is_short_of_memory_refuses_large_requests_but_not_background_work() {
    let cluster = TestCluster::start(NODE, "short", 2);
    index_big_document(&cluster.nodes[0]);
    let node = &cluster.nodes[1 - cluster.primary_of("big", 0)];
    let holder = &cluster.nodes[cluster.primary_of("big", 0)];
    for id in 2..=6 {
        node.must(
            201,
            "PUT",
            &format!("/big/_doc/{id}?refresh=true"),
            Some(&json!({"t": "x".repeat(880_000)})),
        );
    }
    node.must(
        200,
        "PUT",
        "/copy",
        Some(&json!({"mappings": {"enabled": false}})),
    );
    let scroll = json!({"scroll": "1m", "scroll_id": holder.must(200, "GET", "/big/_search?scroll=1m&size=3", None)["_scroll_id"]});
    let limit = |value: Value| json!({"persistent": {"indices.breaker.total.limit": value}});
    node.must(200, "PUT", "/_cluster/settings", Some(&limit(json!("1b"))));
    for asked in [node, holder] {
        assert!(
            asked
                .must(429, "GET", "/big/_search", None)
                .to_string()
                .contains("[indices.breaker.total.limit]")
        );
    }
    holder.must(429, "POST", "/_search/scroll", Some(&scroll));
    let copied = node.must(
        200,
        "POST",
        "/_reindex",
        Some(&json!({"source": {"index": "big"}, "dest": {"index": "copy"}})),
    );
    assert_eq!(
        (&copied["created"], &copied["failures"]),
        (&json!(6), &json!([])),
        "{copied}"
    );
    node.must(200, "PUT", "/_cluster/settings", Some(&limit(Value::Null)));
    // A scroll that has lost a page does not go on as if it had not.
    holder.must(404, "POST", "/_search/scroll", Some(&scroll));
}
