//! Forwarded writes: a follower returns its leader's response, and keeps accepting writes at the
//! same address after a promotion.

mod chains;
mod requests;
mod secured;

use crate::NODE;
use crate::compression::{carried, load};
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::client::Request;
use tandem_cluster_tests::process::{TestNode, eventually};
use tandem_cluster_tests::varied::varied;

const GROUP: &str = "/_plugins/_replication/_group/shop";
/// How long a condition may take on a busy machine.
const LIMIT: Duration = Duration::from_secs(60);

fn set(node: &TestNode, key: &str, value: &Value) {
    node.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {key: value}})),
    );
}

fn allow_forwarder(leader: &TestNode, name: &str) {
    set(
        leader,
        "plugins.replication.leader.allowed_forwarders",
        &json!([name]),
    );
}

fn create_orders(leader: &TestNode) {
    let settings =
        json!({"number_of_shards": 2, "number_of_replicas": 0, "refresh_interval": "50ms"});
    leader.must(
        200,
        "PUT",
        "/shop-orders",
        Some(&varied(
            "forwarded",
            json!({"settings": settings, "aliases": {"orders": {"is_write_index": true}}}),
        )),
    );
}

/// Defines the group with forwarding and the fields of `more`, and waits until the orders are
/// followed.
fn follow_group(follower: &TestNode, more: &Value) {
    let mut group = json!({"leader_alias": "leader", "pattern": "shop-*", "forward_writes": true});
    more.as_object()
        .into_iter()
        .flatten()
        .for_each(|(field, value)| group[field] = value.clone());
    follower.must(200, "PUT", GROUP, Some(&group));
    eventually(LIMIT, "the orders are followed", || {
        let status =
            follower
                .client()
                .json("GET", "/_plugins/_replication/shop-orders/_status", None);
        status.is_ok_and(|(_, status)| status["status"] == "SYNCING")
    });
}

fn connect(follower: &TestNode, leader: &TestNode) {
    set(
        follower,
        "cluster.remote.leader.seeds",
        &json!([leader.seed()]),
    );
}

/// Starts east with the orders index, and west, which follows it and forwards writes.
fn east_and_west(more: &Value) -> (TestNode, TestNode) {
    let east = TestNode::start(NODE, "east");
    let west = TestNode::start(NODE, "west");
    create_orders(&east);
    connect(&west, &east);
    follow_group(&west, more);
    (east, west)
}

fn reason(answer: &Value) -> &str {
    answer["error"]["reason"].as_str().unwrap_or_default()
}

#[test]
fn a_follower_answers_every_kind_of_write_as_its_leader_did() {
    let (east, west) = east_and_west(&Value::Null);
    let document = json!({"n": 1});
    let refused = west.must(403, "PUT", "/shop-orders/_doc/1", Some(&document));
    assert!(reason(&refused).contains("allowed_forwarders"), "{refused}");
    allow_forwarder(&east, "w*");

    let written = west.must(
        201,
        "PUT",
        "/shop-orders/_doc/1?refresh=wait_for",
        Some(&document),
    );
    assert_eq!(
        west.must(200, "GET", "/shop-orders/_count", None)["count"],
        1
    );
    assert_eq!(
        east.must(200, "GET", "/shop-orders/_doc/1", None)["_seq_no"],
        written["_seq_no"]
    );
    west.must(409, "PUT", "/shop-orders/_create/1", Some(&document));
    west.must(
        409,
        "PUT",
        "/shop-orders/_doc/1?if_seq_no=7&if_primary_term=1",
        Some(&document),
    );
    west.must(
        400,
        "PUT",
        "/shop-orders/_doc/2",
        Some(&json!({"n": "no number"})),
    );
    let updated = west.must(
        200,
        "POST",
        "/shop-orders/_update/1?_source=true",
        Some(&json!({"script": "ctx._source.n += 1"})),
    );
    assert_eq!(updated["get"]["_source"]["n"], 2);
    west.must(404, "DELETE", "/shop-orders/_doc/nothing", None);

    let lines = "{\"index\":{}}\n{\"n\":3}\n{\"create\":{\"_id\":\"1\"}}\n{}\n{\"index\":{\"_index\":\"own\"}}\n{}\n{\"delete\":{\"_id\":\"1\"}}\n";
    let items = west.bulk("shop-orders", lines).unwrap();
    let statuses: Vec<&Value> = items
        .iter()
        .flat_map(|item| item.as_object().unwrap().values())
        .map(|item| &item["status"])
        .collect();
    assert_eq!(json!(statuses), json!([201, 409, 201, 200]), "{items:?}");
    east.must(404, "GET", "/own", None);

    // The write flag of an alias arrives with a moment.
    eventually(LIMIT, "the write alias takes a write", || {
        west.client()
            .json("PUT", "/orders/_doc/4", Some(&document))
            .unwrap()
            .0
            == 201
    });
    assert_eq!(
        west.must(201, "PUT", "/shop-new/_doc/1", Some(&document))["_index"],
        "shop-new"
    );
    east.must(200, "GET", "/shop-new/_doc/1", None);
    let refused = west.must(
        403,
        "PUT",
        "/shop-orders/_mapping",
        Some(&json!({"properties": {"x": {"type": "long"}}})),
    );
    assert!(
        reason(&refused).ends_with("(replication group [shop] is led by cluster [east])"),
        "{refused}"
    );
    assert_eq!(refused["error"]["tandem"]["leader"], "east");
}

#[test]
fn a_write_waits_for_a_promotion_and_succeeds_at_the_same_address() {
    let (mut east, west) = east_and_west(&Value::Null);
    allow_forwarder(&east, "west");
    let document = json!({"n": 1});
    west.must(
        201,
        "PUT",
        "/shop-orders/_doc/1?refresh=true",
        Some(&document),
    );
    east.kill();
    // The first attempt may still use the old connection.
    eventually(LIMIT, "the follower knows that nothing was written", || {
        let (status, answer) = west
            .client()
            .json("PUT", "/shop-orders/_doc/2?timeout=100ms", Some(&document))
            .unwrap();
        assert!(status == 503 || status == 504, "{answer}");
        reason(&answer).contains("nothing was written")
    });
    std::thread::scope(|scope| {
        let waiting = scope.spawn(|| west.must(201, "PUT", "/shop-orders/_doc/3", Some(&document)));
        west.must(
            200,
            "POST",
            &format!("{GROUP}/_promote?drain_timeout=0s"),
            None,
        );
        assert_eq!(waiting.join().unwrap()["_version"], 1);
    });
    west.must(
        201,
        "PUT",
        "/shop-orders/_doc/4?refresh=true",
        Some(&document),
    );
    west.must(404, "GET", "/shop-orders/_doc/2", None);

    east.restart();
    connect(&east, &west);
    allow_forwarder(&west, "east");
    follow_group(&east, &Value::Null);
    east.must(201, "PUT", "/shop-orders/_doc/5", Some(&document));
    west.must(200, "GET", "/shop-orders/_doc/5", None);
}

#[test]
fn ci_a_bulk_that_is_sent_again_does_not_undo_its_own_delete() {
    let (mut east, west) = east_and_west(&Value::Null);
    allow_forwarder(&east, "west");
    east.must(
        200,
        "PUT",
        "/shop-orders/_settings",
        Some(&json!({"refresh_interval": -1})),
    );
    east.must(201, "PUT", "/shop-orders/_doc/1", Some(&json!({})));

    // The leader holds its response for a refresh, and dies with it. The refused create has left no
    // record.
    let bulk = Request {
        method: "POST".into(),
        target: "/shop-orders/_bulk?refresh=wait_for".into(),
        headers: vec![("Content-Type".into(), "application/x-ndjson".into())],
        body: Some(b"{\"create\":{\"_id\":\"1\"}}\n{}\n{\"delete\":{\"_id\":\"1\"}}\n".to_vec()),
        chunked: false,
    };
    let client = west.client();
    let sending = std::thread::spawn(move || client.send(&bulk).unwrap());
    eventually(LIMIT, "the delete is durable", || {
        let stats = east.must(200, "GET", "/shop-orders/_stats?level=shards", None);
        stats["indices"]["shop-orders"]["shards"]
            .as_object()
            .unwrap()
            .values()
            .any(|copies| copies[0]["seq_no"]["global_checkpoint"] == 1)
    });
    assert!(!sending.is_finished());
    east.kill();
    east.restart();
    eventually(LIMIT, "the bulk is answered", || {
        east.client()
            .json("POST", "/shop-orders/_refresh", None)
            .is_ok()
            && sending.is_finished()
    });

    let answer: Value = serde_json::from_slice(&sending.join().unwrap().body).unwrap();
    assert_eq!(
        json!([
            answer["items"][0]["create"]["status"],
            answer["items"][1]["delete"]["status"]
        ]),
        json!([409, 200]),
        "{answer}"
    );
    east.must(404, "GET", "/shop-orders/_doc/1", None);
}

#[test]
fn a_delayed_follower_forwards_writes_and_refuses_to_show_them() {
    let (east, west) = east_and_west(&json!({"apply_delay": "1h"}));
    allow_forwarder(&east, "west");
    let refused = west.must(
        400,
        "PUT",
        "/shop-orders/_doc/1?refresh=wait_for",
        Some(&json!({})),
    );
    assert!(reason(&refused).contains("delayed follower"), "{refused}");
    west.must(201, "PUT", "/shop-orders/_doc/1", Some(&json!({})));
    west.must(404, "GET", "/shop-orders/_doc/1", None);
    east.must(200, "GET", "/shop-orders/_doc/1", None);
}

#[test]
fn forwarded_writes_are_compressed() {
    let (east, west) = east_and_west(&Value::Null);
    allow_forwarder(&east, "w*");
    let before = carried(&west, "sent", "leader");
    let sources = load(&west, "shop-orders", "");
    let sent = carried(&west, "sent", "leader") - before;
    assert!(0 < sent && sent < sources / 5, "{sent} for {sources}");
}
