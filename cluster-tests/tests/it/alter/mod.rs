//! Online reindex in one cluster.

mod queues;
mod replicated;

use crate::NODE;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::cluster::{Plan, TestCluster};
use tandem_cluster_tests::process::{TestNode, eventually_seen};

const LIMIT: Duration = Duration::from_secs(60);
const ALTER: &str = "/shop/_alter";

fn send(node: &TestNode, status: u16, method: &str, target: &str, body: Value) -> Value {
    node.must(status, method, target, Some(body).as_ref())
}

fn get(node: &TestNode, target: &str) -> Value {
    node.must(200, "GET", target, None)
}

fn fill(node: &TestNode, count: usize) {
    let lines: Vec<String> = (0..count)
        .map(|n| format!("{{\"index\":{{\"_id\":\"{n}\"}}}}\n{{\"title\":\"running shoes\"}}\n"))
        .collect();
    node.bulk("shop", &lines.concat()).unwrap();
    node.must(200, "POST", "/shop/_refresh", None);
}

fn status_when(node: &TestNode, holds: impl Fn(&Value) -> bool) -> Value {
    eventually_seen(
        LIMIT,
        "the alter has come so far",
        || get(node, ALTER),
        holds,
    )
}

fn ends_as(node: &TestNode, state: &str) -> Value {
    // On a busy machine no switch may fit into the default hold. The run may have ended already.
    node.client()
        .json("POST", "/shop/_alter/_throttle?max_hold=5s", None)
        .unwrap();
    let status = status_when(node, |status| status["state"] != "running");
    assert_eq!(status["state"], state, "{status}");
    status
}

fn alter(node: &TestNode, body: Value) -> Value {
    send(node, 200, "POST", ALTER, body);
    ends_as(node, "done")
}

fn start_slowly(node: &TestNode, mut body: Value) {
    body["documents_per_second"] = json!(4);
    send(node, 200, "POST", ALTER, body);
    status_when(node, |status| status["copied"] != 0);
}

fn unthrottle(node: &TestNode) {
    send(node, 200, "POST", "/shop/_alter/_throttle", json!({}));
}

fn shards(node: &TestNode) -> Value {
    get(node, "/shop/_settings")["shop"]["settings"]["index"]["number_of_shards"].clone()
}

#[test]
fn ci_synonyms_that_are_refreshed_during_the_copy_outlast_the_switch() {
    let folder = tempfile::tempdir().unwrap();
    let config = folder.path().join("opensearch.yml");
    let synonyms = folder.path().join("synonyms.txt");
    std::fs::write(&config, "").unwrap();
    std::fs::write(&synonyms, "trainers => shoes").unwrap();
    let plan = Plan {
        variables: &[("TANDEM_CONFIG", config.to_str().unwrap())],
        ..Plan::default()
    };
    let cluster = TestCluster::start_as(NODE, "alter-synonyms", 1, &plan);
    let node = cluster.any();
    let analysis = json!({
        "filter": {"synonyms": {"type": "synonym_graph", "synonyms_path": "synonyms.txt", "updateable": true}},
        "analyzer": {"search": {"tokenizer": "standard", "filter": ["synonyms"]}},
    });
    let mappings = json!({"properties": {"title": {"type": "text", "analyzer": "standard", "search_analyzer": "search"}}});
    send(
        node,
        200,
        "PUT",
        "/shop",
        json!({"settings": {"analysis": analysis}, "mappings": mappings}),
    );
    fill(node, 200);

    start_slowly(node, json!({"shards": 2}));
    std::fs::write(&synonyms, "trainers, sneakers => shoes").unwrap();
    node.must(
        200,
        "POST",
        "/_plugins/_refresh_search_analyzers/shop",
        None,
    );
    unthrottle(node);
    ends_as(node, "done");
    assert_eq!(get(node, "/shop/_count?q=title:sneakers")["count"], 200);
}

/// A client that counts up and deletes its own documents, and reads. Every request must succeed.
struct Traffic {
    stops: Arc<AtomicBool>,
    thread: JoinHandle<BTreeMap<String, Option<u64>>>,
}

impl Traffic {
    /// The index has `filled` documents from [`fill`].
    fn start(client: Client, prefix: &'static str, filled: usize) -> Self {
        let stops = Arc::new(AtomicBool::new(false));
        let stopped = Arc::clone(&stops);
        let thread = std::thread::spawn(move || {
            let mut counters = BTreeMap::new();
            let mut longest = Duration::ZERO;
            for turn in (0u64..).take_while(|_| !stopped.load(Ordering::Relaxed)) {
                let id = format!("{prefix}{}", turn % 11);
                let counter: &mut Option<u64> = counters.entry(id.clone()).or_default();
                let began = Instant::now();
                if turn % 7 == 0 && counter.take().is_some() {
                    client.must(200, "DELETE", &format!("/shop/_doc/{id}"), None);
                } else {
                    let update = json!({"script": "ctx._source.n += 1", "upsert": {"n": 1}});
                    client.must(
                        if counter.is_some() { 200 } else { 201 },
                        "POST",
                        &format!("/shop/_update/{id}"),
                        Some(&update),
                    );
                    *counter.get_or_insert(0) += 1;
                }
                longest = longest.max(began.elapsed());
                client.must(200, "GET", "/shop/_doc/0", None);
                let found = client.must(
                    200,
                    "GET",
                    "/sh*/_search?q=title:shoes&expand_wildcards=all",
                    None,
                );
                assert!(
                    found["hits"]["total"]["value"] == filled
                        && found["hits"]["hits"][0]["_index"] == "shop",
                    "{found}"
                );
            }
            eprintln!("the longest write took {longest:?}");
            counters
        });
        Self { stops, thread }
    }

    fn check(self, nodes: &[&TestNode]) {
        self.stops.store(true, Ordering::Relaxed);
        for (id, counter) in self.thread.join().unwrap() {
            for node in nodes {
                let document = || {
                    node.client()
                        .json("GET", &format!("/shop/_doc/{id}"), None)
                        .unwrap()
                        .1
                };
                eventually_seen(LIMIT, "the document is as written", document, |found| {
                    found["_source"]["n"].as_u64() == counter
                });
            }
        }
    }
}

#[test]
fn an_index_gets_new_shards_and_a_new_analyzer_while_it_takes_writes() {
    let node = TestNode::start(NODE, "alter");
    send(&node, 200, "PUT", "/shop", json!({"aliases": {"all": {}}}));
    let first = send(
        &node,
        201,
        "PUT",
        "/shop/_doc/kept?version=70&version_type=external&routing=r",
        json!({}),
    );
    node.must(
        404,
        "DELETE",
        "/shop/_doc/gone?version=9&version_type=external",
        None,
    );
    fill(&node, 200);
    let scroll = get(&node, "/shop/_search?scroll=1m")["_scroll_id"].clone();
    let traffic = Traffic::start(node.client(), "a", 200);
    let status = alter(
        &node,
        json!({"shards": 4, "mappings": {"properties": {"title": {"type": "text", "analyzer": "english"}}}}),
    );
    traffic.check(&[&node]);
    assert_eq!(shards(&node), "4");
    assert_eq!(get(&node, "/all/_count?q=title:run")["count"], 200);
    assert_eq!(get(&node, "/shop/_doc/kept?routing=r")["_version"], 70);
    send(
        &node,
        409,
        "PUT",
        "/shop/_doc/gone?version=8&version_type=external",
        json!({}),
    );
    let seq_no = &get(&node, "/shop/_doc/kept?routing=r")["_seq_no"];
    send(
        &node,
        409,
        "PUT",
        &format!(
            "/shop/_doc/kept?routing=r&if_seq_no={seq_no}&if_primary_term={}",
            first["_primary_term"]
        ),
        json!({}),
    );
    assert_eq!(
        send(
            &node,
            200,
            "POST",
            "/_search/scroll",
            json!({"scroll_id": scroll})
        )["hits"]["hits"][9]["_index"],
        "shop"
    );
    let restore = format!(
        "/_plugins/_replication/_deleted/{}/_restore",
        status["old_index_id"].as_str().unwrap()
    );
    assert!(
        send(&node, 400, "POST", &restore, json!({}))
            .to_string()
            .contains("lacks all later writes")
    );
    send(&node, 200, "POST", &restore, json!({"index": "before"}));
    eventually_seen(
        LIMIT,
        "the old index is back",
        || node.client().json("GET", "/before/_doc/0", None).unwrap().1,
        |found| found["found"] == true,
    );
}

#[test]
fn ci_refused_and_colliding_documents_hold_back_the_switch() {
    let node = TestNode::start(NODE, "alter");
    send(
        &node,
        200,
        "PUT",
        "/shop",
        json!({"settings": {"number_of_shards": 8}}),
    );
    for (target, price) in [
        ("bad", "free"),
        ("twin?routing=a", "1"),
        ("twin?routing=b", "2"),
    ] {
        send(
            &node,
            201,
            "PUT",
            &format!("/shop/_doc/{target}"),
            json!({"price": price}),
        );
    }
    let body = json!({"shards": 1, "mappings": {"properties": {"price": {"type": "long"}}}});
    assert_eq!(
        send(
            &node,
            200,
            "POST",
            "/shop/_alter?dry_run=true",
            body.clone()
        )["refused"][0]["id"],
        "bad"
    );
    send(&node, 200, "POST", ALTER, body);
    let status = status_when(&node, |status| {
        status["refused_count"] == 2 && status["waiting_for"].is_string()
    });
    let refused = status["refused"]
        .as_array()
        .unwrap()
        .iter()
        .find_map(|one| one["routing"].as_str())
        .unwrap();
    node.must(
        200,
        "DELETE",
        &format!(
            "/shop/_doc/twin?routing={}",
            if refused == "a" { "b" } else { "a" }
        ),
        None,
    );
    send(&node, 200, "PUT", "/shop/_doc/bad", json!({"price": "0"}));
    ends_as(&node, "done");
    assert_eq!(get(&node, "/shop/_doc/twin")["_routing"], refused);
    assert_eq!(get(&node, "/shop/_count")["count"], 2);
}

#[test]
fn ci_what_changes_during_the_copy_is_carried_over_a_restart() {
    let mut node = TestNode::start(NODE, "alter");
    for name in ["own", "copy"] {
        send(
            &node,
            200,
            "PUT",
            &format!("/_ingest/pipeline/{name}"),
            json!({"processors": [{"append": {"field": "ran", "value": [name]}}]}),
        );
    }
    let fields = json!({"parts": {"type": "nested"}, "kin": {"type": "join", "relations": {"parent": "child"}}});
    send(
        &node,
        200,
        "PUT",
        "/shop",
        json!({"settings": {"final_pipeline": "own"}, "mappings": {"properties": fields}}),
    );
    send(&node, 201, "PUT", "/shop/_doc/moved?routing=a", json!({}));
    send(
        &node,
        201,
        "PUT",
        "/shop/_doc/p",
        json!({"kin": "parent", "parts": [{"x": 1}, {"x": 2}]}),
    );
    fill(&node, 200);
    start_slowly(&node, json!({"shards": 8, "pipeline": "copy"}));
    send(&node, 400, "POST", ALTER, json!({}));
    send(
        &node,
        200,
        "PUT",
        "/shop/_mapping",
        json!({"properties": {"address": {"type": "ip"}}}),
    );
    send(
        &node,
        200,
        "PUT",
        "/shop/_settings",
        json!({"max_result_window": 77}),
    );
    node.must(200, "PUT", "/shop/_alias/late", None);
    send(
        &node,
        200,
        "PUT",
        "/shop/_doc/moved?routing=b",
        json!({"address": "10.0.0.1", "dynamic": true}),
    );
    send(
        &node,
        201,
        "PUT",
        "/shop/_doc/c?routing=p",
        json!({"kin": {"name": "child", "parent": "p"}}),
    );
    node.kill();
    node.restart();
    unthrottle(&node);
    ends_as(&node, "done");
    assert_eq!(
        get(&node, "/late/_doc/7")["_source"]["ran"],
        json!(["own", "copy"])
    );
    assert_eq!(
        get(&node, "/shop/_settings")["shop"]["settings"]["index"]["max_result_window"],
        "77"
    );
    for query in [
        json!({"ids": {"values": ["moved"]}}),
        json!({"term": {"address": "10.0.0.0/8"}}),
        json!({"has_child": {"type": "child", "query": {"match_all": {}}}}),
        json!({"nested": {"path": "parts", "query": {"term": {"parts.x": 2}}}}),
    ] {
        assert_eq!(
            send(&node, 200, "POST", "/shop/_count", json!({"query": query}))["count"],
            1,
            "{query}"
        );
    }
}

#[test]
fn ci_blockers_show_in_the_plan_and_a_cancelled_run_leaves_nothing() {
    let node = TestNode::start(NODE, "alter");
    fill(&node, 200);
    send(
        &node,
        200,
        "PUT",
        "/bare",
        json!({"mappings": {"_source": {"enabled": false}}}),
    );
    send(
        &node,
        200,
        "PUT",
        "/_ingest/pipeline/id",
        json!({"processors": [{"set": {"field": "_id", "value": "x"}}]}),
    );
    send(
        &node,
        200,
        "PUT",
        "/_cluster/settings",
        json!({"persistent": {"cluster.max_shards_per_node": 8}}),
    );
    for (index, body, blocker) in [
        ("bare", json!({}), "_source"),
        (
            "shop",
            json!({"mappings": {"properties": {"title": null}}}),
            "mapped again",
        ),
        ("shop", json!({"shards": 3}), "maximum shards"),
        ("shop", json!({"pipeline": "id"}), "_id"),
    ] {
        let plan = send(
            &node,
            200,
            "POST",
            &format!("/{index}/_alter?dry_run=true"),
            body.clone(),
        );
        assert!(plan["blockers"].to_string().contains(blocker), "{plan}");
        send(&node, 400, "POST", &format!("/{index}/_alter"), body);
    }
    for body in [
        json!({"shards": 0}),
        json!({"shard": 1}),
        json!({"settings": {"hidden": true}}),
        json!({"settings": {"uuid": "x"}}),
    ] {
        send(&node, 400, "POST", ALTER, body);
    }
    start_slowly(&node, json!({"shards": 2}));
    node.must(200, "POST", "/shop/_alter/_cancel", None);
    ends_as(&node, "cancelled");
    assert_eq!(shards(&node), "1");
    alter(&node, json!({"shards": 2}));
}

#[test]
fn ci_only_an_administrator_changes_the_mapping_under_a_document_rule() {
    let node = TestNode::start_secured(NODE, "alter", &[]);
    fill(&node, 20);
    let [owner, reader] = [
        ("owner", None),
        ("reader", Some(r#"{"ids": {"values": ["1"]}}"#)),
    ]
    .map(|(name, rule)| {
        let mut permission =
            json!({"index_patterns": ["shop"], "allowed_actions": ["indices_all"]});
        if let Some(rule) = rule {
            permission["dls"] = json!(rule);
        }
        send(
            &node,
            201,
            "PUT",
            &format!("/_plugins/_security/api/roles/{name}"),
            json!({"index_permissions": [permission]}),
        );
        let user = json!({"password": "a-long-Pass-4-them!", "opendistro_security_roles": [name]});
        send(
            &node,
            201,
            "PUT",
            &format!("/_plugins/_security/api/internalusers/{name}"),
            user,
        );
        node.client_as(name, "a-long-Pass-4-them!")
    });
    let mut body = json!({"mappings": {"properties": {"title": {"type": "keyword"}}}});
    reader.must(403, "POST", ALTER, None);
    owner.must(400, "POST", ALTER, Some(&body));
    body["accept_access_changes"] = json!(true);
    owner.must(403, "POST", ALTER, Some(&body));
    owner.must(200, "POST", ALTER, Some(&json!({"shards": 2})));
    ends_as(&node, "done");
    let pit = reader.must(
        200,
        "POST",
        "/shop/_search/point_in_time?keep_alive=1m",
        None,
    )["pit_id"]
        .clone();
    alter(&node, body);
    send(
        &node,
        201,
        "PUT",
        "/_plugins/_security/api/roles/later",
        json!({"cluster_permissions": []}),
    );
    reader.must(404, "POST", "/_search", Some(&json!({"pit": {"id": pit}})));
    assert_eq!(reader.must(200, "GET", "/shop/_count", None)["count"], 1);
}

#[test]
fn ci_a_run_outlives_its_cluster_manager_and_no_node_fails_a_request() {
    let mut cluster = TestCluster::start(NODE, "alter", 3);
    fill(cluster.any(), 300);
    cluster.wait_for_green();
    start_slowly(cluster.any(), json!({"shards": 3}));
    cluster.wait_for_green();
    let manager = cluster.manager();
    cluster.nodes[manager].kill();
    cluster.nodes[manager].restart();
    cluster.wait_for_nodes(3);
    cluster.wait_for_green();
    let traffic: Vec<_> = cluster
        .running()
        .zip(["a", "b", "c"])
        .map(|(node, prefix)| Traffic::start(node.client(), prefix, 300))
        .collect();
    unthrottle(cluster.any());
    ends_as(cluster.any(), "done");
    for shards in [2, 2, 1, 4] {
        alter(cluster.any(), json!({"shards": shards}));
    }
    traffic
        .into_iter()
        .for_each(|traffic| traffic.check(&[cluster.any()]));
}

#[test]
fn ci_the_switch_waits_for_a_delete_by_query_and_for_a_hold_that_is_long_enough() {
    let node = TestNode::start(NODE, "alter");
    fill(&node, 200);
    let slowly = "/shop/_delete_by_query?wait_for_completion=false&conflicts=proceed&scroll_size=50&requests_per_second=1";
    let task = send(
        &node,
        200,
        "POST",
        slowly,
        json!({"query": {"match_all": {}}}),
    )["task"]
        .as_str()
        .unwrap()
        .to_owned();
    send(&node, 200, "POST", ALTER, json!({"shards": 2}));
    status_when(&node, |status| {
        status["waiting_for"].to_string().contains(&task)
    });
    node.must(200, "POST", "/shop/_alter/_throttle?max_hold=1micros", None);
    node.must(
        200,
        "POST",
        &format!("/_delete_by_query/{task}/_rethrottle?requests_per_second=-1"),
        None,
    );
    // An idle index may be switched before the release is committed.
    status_when(&node, |status| {
        status["waiting_for"].to_string().contains("max_hold") || status["state"] == "done"
    });
    ends_as(&node, "done");
    assert_eq!(get(&node, "/shop/_count")["count"], 0);
}

#[test]
fn ci_a_missing_pipeline_is_awaited_and_one_that_would_run_twice_fails_the_run() {
    let node = TestNode::start(NODE, "alter");
    fill(&node, 200);
    let pipeline = json!({"processors": [{"set": {"field": "size", "value": "large"}}]});
    send(&node, 200, "PUT", "/_ingest/pipeline/p", pipeline.clone());
    start_slowly(&node, json!({"pipeline": "p"}));
    node.must(200, "DELETE", "/_ingest/pipeline/p", None);
    assert_eq!(
        status_when(&node, |status| status["waiting_for"].is_string())["refused_count"],
        0
    );
    send(&node, 201, "PUT", "/shop/_doc/other", json!({"size": 7}));
    send(&node, 200, "PUT", "/_ingest/pipeline/p", pipeline);
    unthrottle(&node);
    ends_as(&node, "done");
    start_slowly(&node, json!({"pipeline": "p", "again": true}));
    send(
        &node,
        200,
        "PUT",
        "/shop/_settings",
        json!({"default_pipeline": "p"}),
    );
    ends_as(&node, "failed");
    node.must(200, "DELETE", "/shop", None);
    fill(&node, 1);
    node.must(404, "GET", ALTER, None);
}

#[test]
fn ci_the_refused_documents_of_a_deleted_index_are_not_shown() {
    let node = TestNode::start(NODE, "alter");
    for code in ["1", "secret"] {
        send(
            &node,
            201,
            "PUT",
            &format!("/shop/_doc/{code}?refresh"),
            json!({"code": code}),
        );
    }
    send(
        &node,
        200,
        "POST",
        ALTER,
        json!({"mappings": {"properties": {"code": {"type": "long"}}}}),
    );
    status_when(&node, |status| status["refused"][0]["id"] == "secret");
    node.must(200, "DELETE", "/shop", None);
    assert!(!ends_as(&node, "failed").to_string().contains("secret"));
}

#[test]
fn a_removed_field_that_few_documents_have_blocks_the_plan() {
    let node = TestNode::start(NODE, "alter-rare");
    fill(&node, 400);
    send(&node, 201, "PUT", "/shop/_doc/rare", json!({"note": 1}));
    node.bulk("shop", &"{\"index\":{}}\n{}\n".repeat(1_600))
        .unwrap();
    node.must(200, "POST", "/shop/_refresh", None);

    let plan = send(
        &node,
        200,
        "POST",
        "/shop/_alter?dry_run=true",
        json!({"mappings": {"properties": {"note": null}}}),
    );
    assert!(
        plan["blockers"]
            .to_string()
            .contains("field [note] is still in the documents"),
        "{plan}"
    );
}
