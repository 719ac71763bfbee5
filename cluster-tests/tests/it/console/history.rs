//! What a node remembers: its figures, its events and its slowest searches.

use super::LIMIT;
use crate::NODE;
use serde_json::{Value, json};
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::process::{TestNode, eventually, eventually_seen, make_hung_file};

const HISTORY: &str = "/_console/history";
const TOP: &str = "/_insights/top_queries";
const SECURITY: &str = "/_plugins/_security/api";
const PASSWORD: &str = "second-opinion@123";

/// Waits until the events of a kind have these lists of names.
fn await_events(client: &Client, kind: &str, names: &Value) {
    let look = || -> Value {
        let history = client.must(200, "GET", HISTORY, None);
        let events = history["nodes"][0]["events"].as_array().unwrap();
        events
            .iter()
            .filter(|event| event["kind"] == kind)
            .map(|event| event["names"].clone())
            .collect()
    };
    eventually_seen(LIMIT, kind, look, |seen| seen == names);
}

fn create_and_delete(node: &TestNode, index: &str) {
    node.must(201, "PUT", &format!("/{index}/_doc/1"), Some(&json!({})));
    node.must(200, "DELETE", &format!("/{index}"), None);
}

#[test]
fn events_outlive_a_restart_and_a_damaged_or_hung_file_stops_nothing() {
    let mut node = TestNode::start(NODE, "history");
    let path = node.data().join("history.jsonl");
    create_and_delete(&node, "first");
    eventually(LIMIT, "the event is saved", || {
        std::fs::read_to_string(&path).is_ok_and(|text| text.contains("first"))
    });
    node.kill();
    std::fs::write(&path, std::fs::read_to_string(&path).unwrap() + "\n{\"sam").unwrap();
    node.restart();
    await_events(&node.client(), "index_deleted", &json!([["first"]]));

    node.kill();
    std::fs::remove_file(&path).unwrap();
    make_hung_file(&path);
    node.restart();
    create_and_delete(&node, "second");
    await_events(&node.client(), "index_deleted", &json!([["second"]]));
    node.stop_in_order();
}

#[test]
fn ci_a_sample_has_the_requests_of_its_interval() {
    let node = TestNode::start(NODE, "history-samples");
    let look = || {
        node.must(201, "POST", "/orders/_doc", Some(&json!({})));
        node.must(200, "GET", "/orders/_search", None);
        node.must(200, "GET", HISTORY, None)["nodes"][0]["figures"].take()
    };
    let figures = eventually_seen(LIMIT, "a sample", look, |figures| {
        figures["resident_bytes"][0].is_number()
    });
    let latencies = [
        "search_latency_millis",
        "search_latency_p50_millis",
        "write_latency_millis",
        "write_latency_p99_millis",
    ];
    for name in latencies.into_iter().chain([
        "searches_per_second",
        "writes_per_second",
        "disk_available_bytes",
    ]) {
        assert!(
            figures[name][0].as_f64().unwrap() > 0.0,
            "{name}: {figures}"
        );
    }
}

#[test]
fn top_queries_follow_their_settings_and_parameters() {
    let node = TestNode::start(NODE, "top-queries");
    node.must(
        201,
        "PUT",
        "/orders/_doc/1?refresh",
        Some(&json!({"word": "hello"})),
    );
    node.must(
        200,
        "POST",
        "/orders/_search",
        Some(&json!({"query": {"match": {"word": "hello"}}})),
    );
    let listed =
        |rest: &str| node.must(200, "GET", &format!("{TOP}{rest}"), None)["top_queries"].take();
    let found = listed("/_local?type=latency");
    assert_eq!(found[0]["indices"], json!(["orders"]));
    assert!(
        found[0]["source"]["query"].to_string().contains("hello"),
        "{found}"
    );
    assert!(!listed("?verbose=false").to_string().contains("hello"));
    assert_eq!(
        listed("?from=2020-01-01T00:00:00.000Z&to=2020-01-02T00:00:00.000Z"),
        json!([])
    );
    assert_eq!(listed("?id=other"), json!([]));
    for parameter in ["type=other", "type=cpu", "from=never"] {
        node.must(400, "GET", &format!("{TOP}?{parameter}"), None);
    }
    for (status, latency) in [
        (400, json!({"top_n_size": 101})),
        (200, json!({"enabled": false})),
    ] {
        node.must(
            status,
            "PUT",
            "/_cluster/settings",
            Some(&json!({"persistent": {"search.insights.top_queries.latency": latency}})),
        );
    }
    eventually(LIMIT, "the queries are forgotten", || {
        listed("") == json!([])
    });
}

#[test]
fn monitoring_shows_neither_queries_nor_the_names_of_foreign_indices() {
    let node = TestNode::start_secured(NODE, "history-roles", &[]);
    let role = json!({"cluster_permissions": ["cluster:monitor/nodes/history", "cluster:admin/opensearch/insights/top_queries"]});
    node.must(201, "PUT", &format!("{SECURITY}/roles/tuner"), Some(&role));
    create_and_delete(&node, "secret");
    for (name, roles, status, names) in [
        (
            "mona",
            json!([
                "tandem_monitor",
                "readall_and_monitor",
                "kibana_server",
                "logstash"
            ]),
            403,
            json!([["secret"]]),
        ),
        ("tuna", json!(["tuner"]), 200, json!([[]])),
    ] {
        let user = json!({"password": PASSWORD, "opendistro_security_roles": roles});
        node.must(
            201,
            "PUT",
            &format!("{SECURITY}/internalusers/{name}"),
            Some(&user),
        );
        let client = node.client_as(name, PASSWORD);
        client.must(status, "GET", TOP, None);
        await_events(&client, "index_deleted", &names);
    }
}
