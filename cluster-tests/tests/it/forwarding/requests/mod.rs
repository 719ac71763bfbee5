//! Forwarded requests: a leader and its standby answer an application alike.

mod secured;

use super::{GROUP, LIMIT, allow_forwarder, connect, create_orders, follow_group, reason, set};
use crate::NODE;
use serde_json::{Value, json};
use tandem_cluster_tests::client::Request;
use tandem_cluster_tests::process::{TestNode, eventually};

const ALLOWED: &str = "plugins.replication.leader.allowed_request_forwarders";

/// Puts the group, with one more field.
fn follow_as_standby(west: &TestNode, field: &str, value: Value) {
    let mut group = json!({"standby": true, "synchronous": true, "forward_requests": true, "filters": {"exclude_index": ["shop-x*"]}});
    group[field] = value;
    follow_group(west, &group);
}

/// Makes west the synchronous standby of east, and gives every consent but that to forwarded
/// requests.
fn make_standby(east: &TestNode, west: &TestNode) {
    for (here, other) in [(east, "west"), (west, "east")] {
        set(
            here,
            "plugins.replication.standby.allowed_clusters",
            &json!([other]),
        );
        set(
            here,
            "plugins.replication.leader.may_hold_writes",
            &json!([other]),
        );
        allow_forwarder(here, other);
    }
    create_orders(east);
    let use_roles = json!({
        "leader_cluster_role": "cross_cluster_replication_leader_full_access",
        "follower_cluster_role": "cross_cluster_replication_follower_full_access",
    });
    follow_as_standby(west, "use_roles", use_roles);
    eventually(LIMIT, "the standby is complete", || {
        east.must(200, "GET", &format!("{GROUP}/_status"), None)["tandem"]["synchronous"]["state"]
            == "complete"
    });
}

fn allow_requests(east: &TestNode, west: &TestNode) {
    set(east, ALLOWED, &json!(["west"]));
    set(west, ALLOWED, &json!(["east"]));
}

fn open_pair() -> (TestNode, TestNode) {
    let east = TestNode::start(NODE, "east");
    let west = TestNode::start(NODE, "west");
    connect(&west, &east);
    connect(&east, &west);
    make_standby(&east, &west);
    (east, west)
}

/// Waits until a problem of the standby's readiness has `part`.
#[track_caller]
fn is_not_ready_for(west: &TestNode, part: &str) {
    eventually(LIMIT, part, || {
        west.must(200, "GET", &format!("{GROUP}/_readiness"), None)["problems"]
            .to_string()
            .contains(part)
    });
}

fn ids(page: &Value) -> Vec<&str> {
    page["hits"]["hits"]
        .as_array()
        .unwrap()
        .iter()
        .map(|hit| hit["_id"].as_str().unwrap())
        .collect()
}

fn next_page(page: &Value) -> Value {
    json!({"scroll_id": page["_scroll_id"], "scroll": "5m"})
}

#[test]
fn ci_a_change_at_the_standby_is_made_in_the_leader_and_shown_at_both_addresses() {
    let (east, west) = open_pair();
    let refused = west.must(403, "PUT", "/shop-a", None);
    assert!(reason(&refused).contains(ALLOWED), "{refused}");
    is_not_ready_for(&west, &format!("[{ALLOWED}] of [east]"));
    is_not_ready_for(&west, &format!("[{ALLOWED}] of [west]"));
    allow_requests(&east, &west);
    eventually(LIMIT, "ready", || {
        west.must(200, "GET", &format!("{GROUP}/_readiness"), None)["ready"] == true
    });
    set(&east, "cluster.remote.leader.seeds", &Value::Null);
    is_not_ready_for(&west, "[east] has no connection that reaches [west]");
    connect(&east, &west);
    let alone = json!({"leader_alias": "leader", "pattern": "other-*", "forward_writes": true, "forward_requests": true});
    assert!(
        reason(&west.must(
            400,
            "PUT",
            "/_plugins/_replication/_group/other",
            Some(&alone)
        ))
        .contains("[standby]")
    );

    for (method, target, body, shown_by, part) in [
        (
            "PUT",
            "/_ingest/pipeline/stamp",
            json!({"processors": [], "description": "stamps"}),
            "/_ingest/pipeline/stamp",
            "stamps",
        ),
        (
            "PUT",
            "/_index_template/logs",
            json!({"index_patterns": ["shop-logs"], "data_stream": {}}),
            "/_index_template/logs",
            "shop-logs",
        ),
        (
            "PUT",
            "/_data_stream/shop-logs",
            Value::Null,
            "/_data_stream/shop-logs",
            ".ds-shop-logs-000001",
        ),
        (
            "PUT",
            "/shop-a-000001",
            json!({"aliases": {"a": {"is_write_index": true}}}),
            "/a/_count",
            "count",
        ),
        (
            "PUT",
            "/a/_mapping",
            json!({"properties": {"colour": {"type": "keyword"}}}),
            "/a/_mapping",
            "colour",
        ),
        (
            "PUT",
            "/a/_settings",
            json!({"max_result_window": 4321}),
            "/a/_settings",
            "4321",
        ),
        (
            "POST",
            "/a/_rollover",
            Value::Null,
            "/_alias/a",
            "shop-a-000002",
        ),
        (
            "POST",
            "/_aliases",
            json!({"actions": [{"add": {"index": "shop-a-*", "alias": "b"}}]}),
            "/_alias/b",
            "shop-a-000001",
        ),
        (
            "POST",
            "/shop-a-000001/_forcemerge",
            Value::Null,
            "/shop-a-000001/_count",
            "count",
        ),
        (
            "PUT",
            "/shop-a-000001/_settings",
            json!({"index.blocks.write": true}),
            "/shop-a-000001/_count",
            "count",
        ),
        (
            "POST",
            "/shop-a-000001/_clone/shop-clone",
            Value::Null,
            "/shop-clone/_settings",
            "shop-clone",
        ),
    ] {
        west.must(
            200,
            method,
            target,
            Some(&body).filter(|body| !body.is_null()),
        );
        for node in [&west, &east] {
            let shown = node.must(200, "GET", shown_by, None).to_string();
            assert!(
                shown.contains(part),
                "{} after {target}: {shown}",
                node.name()
            );
        }
    }
    assert_eq!(
        west.must(400, "PUT", "/shop-a-000001", None)["error"]["type"],
        "resource_already_exists_exception"
    );
    for target in [
        "/shop-a-000001",
        "/_data_stream/shop-logs",
        "/_ingest/pipeline/stamp",
    ] {
        west.must(200, "DELETE", target, None);
        west.must(404, "GET", target, None);
        east.must(404, "GET", target, None);
    }

    // What is outside the group stays with its cluster.
    west.must(200, "PUT", "/own", None);
    east.must(404, "GET", "/own", None);
    east.must(200, "PUT", "/shopping", None);
    west.must(200, "DELETE", "/shopp*", None);
    assert!(
        reason(&west.must(400, "DELETE", "/shop*", None))
            .contains("outside replication group [shop]")
    );
    east.must(200, "GET", "/shopping,shop-orders", None);

    // What the pattern matches and the group leaves out is in the leader alone.
    for (index, settings) in [
        ("shop-hidden", json!({"index.hidden": true})),
        ("shop-x", json!({})),
    ] {
        west.must(
            200,
            "PUT",
            &format!("/{index}"),
            Some(&json!({"settings": settings})),
        );
        let document = format!("/{index}/_doc/1");
        assert!(
            reason(&west.must(403, "PUT", &document, Some(&json!({})))).contains("cluster [east]"),
            "{index}"
        );
        east.must(
            201,
            "PUT",
            &format!("{document}?refresh=true"),
            Some(&json!({})),
        );
        west.must(200, "GET", &document, None);
        west.must(404, "GET", &format!("{document}?preference=_local"), None);
        assert_eq!(
            west.must(200, "GET", &format!("/shop-orders,{index}/_count"), None)["count"],
            1
        );
    }
}

#[test]
fn ci_a_refresh_a_scroll_and_a_point_in_time_hold_at_the_other_address() {
    let (east, west) = open_pair();
    allow_requests(&east, &west);
    east.must(
        200,
        "PUT",
        "/shop-orders/_settings",
        Some(&json!({"refresh_interval": "-1"})),
    );
    let mut written = 0;
    for (here, there) in [(&east, &west), (&west, &east)] {
        for by_parameter in [true, false] {
            written += 1;
            here.must(
                201,
                "PUT",
                &format!("/shop-orders/_doc/{written}?refresh={by_parameter}"),
                Some(&json!({"n": written})),
            );
            if !by_parameter {
                here.must(200, "POST", "/orders/_refresh", None);
            }
            assert_eq!(
                there.must(200, "GET", "/shop-orders/_count", None)["count"],
                written,
                "{}",
                there.name()
            );
        }
    }

    let mut scrolls = Vec::new();
    for (here, there) in [(&east, &west), (&west, &east)] {
        let first = here.must(
            200,
            "GET",
            "/shop-orders/_search?scroll=5m&size=2&sort=n",
            None,
        );
        assert_eq!(
            ids(&there.must(200, "POST", "/_search/scroll", Some(&next_page(&first)))),
            ["3", "4"]
        );
        scrolls.push(first);

        let pit = here.must(
            200,
            "POST",
            "/shop-orders/_search/point_in_time?keep_alive=5m",
            None,
        )["pit_id"]
            .take();
        let search = json!({"pit": {"id": pit}, "sort": ["n"], "search_after": [3]});
        assert_eq!(
            ids(&there.must(200, "POST", "/_search", Some(&search))),
            ["4"]
        );
        there.must(
            200,
            "DELETE",
            "/_search/point_in_time",
            Some(&json!({"pit_id": [pit]})),
        );
        assert_eq!(
            here.must(200, "GET", "/_search/point_in_time/_all", None)["pits"],
            json!([])
        );
    }
    let both = json!({"scroll_id": [scrolls[0]["_scroll_id"], scrolls[1]["_scroll_id"]]});
    assert_eq!(
        west.must(200, "DELETE", "/_search/scroll", Some(&both))["succeeded"],
        true
    );
    for scroll in &scrolls {
        east.must(404, "POST", "/_search/scroll", Some(&next_page(scroll)));
    }

    let delete = "/shop-orders/_delete_by_query?q=n:1&refresh=true&wait_for_completion=false";
    let task = west.must(200, "POST", delete, None)["task"].take();
    let ended = east.must(
        200,
        "GET",
        &format!(
            "/_tasks/{}?wait_for_completion=true",
            task.as_str().unwrap()
        ),
        None,
    );
    assert_eq!(ended["response"]["deleted"], 1, "{ended}");
    for node in [&east, &west] {
        assert_eq!(
            node.must(200, "GET", "/shop-orders/_count", None)["count"],
            written - 1,
            "{}",
            node.name()
        );
    }
}

#[test]
fn ci_a_standby_that_is_behind_lets_the_leader_answer_reads() {
    let (east, west) = open_pair();
    allow_requests(&east, &west);
    follow_as_standby(&west, "alone_after", json!("1s"));
    west.must(200, "POST", &format!("{GROUP}/_pause"), Some(&json!({})));
    eventually(LIMIT, "the leader goes on alone", || {
        east.client()
            .json("PUT", "/shop-orders/_doc/1?refresh=true", Some(&json!({})))
            .is_ok_and(|(status, _)| status < 300)
    });
    east.must(
        201,
        "PUT",
        "/shop-orders/_doc/2?refresh=true",
        Some(&json!({})),
    );
    west.must(200, "GET", "/shop-orders/_doc/2", None);
    let got = west.must(
        200,
        "POST",
        "/_mget",
        Some(&json!({"docs": [{"_index": "shop-orders", "_id": "2"}]})),
    );
    assert_eq!(got["docs"][0]["found"], true, "{got}");
    west.must(404, "GET", "/shop-orders/_doc/2?preference=_local", None);
}

#[test]
fn ci_without_a_leader_a_client_gets_a_status_that_it_repeats_and_the_promoted_standby_answers_itself()
 {
    let (mut east, west) = open_pair();
    allow_requests(&east, &west);
    east.kill();
    let refused = west.must(503, "PUT", "/shop-a?timeout=200ms", None);
    assert!(
        reason(&refused).contains("cluster [east]")
            && reason(&refused).contains("nothing was done"),
        "{refused}"
    );
    let failed = west.client().send(&Request {
        method: "POST".into(),
        target: "/shop-orders/_bulk?timeout=200ms".into(),
        headers: vec![("Content-Type".into(), "application/x-ndjson".into())],
        body: Some(b"{\"index\":{}}\n{}\n".to_vec()),
        chunked: false,
    });
    assert!(matches!(failed.unwrap().status, 503 | 504));
    west.must(200, "POST", "/shop-orders/_refresh", None);
    west.must(200, "GET", "/shop-orders/_search", None);

    west.must(
        200,
        "POST",
        &format!("{GROUP}/_promote?drain_timeout=0s"),
        None,
    );
    west.must(200, "PUT", "/shop-a", None);
}
