//! An alter of a pattern, an alias or a data stream.

use super::{LIMIT, get, send};
use crate::NODE;
use serde_json::{Value, json};
use tandem_cluster_tests::process::{TestNode, eventually_seen};

fn typed(kind: &str) -> Value {
    json!({"properties": {"status": {"type": kind}}})
}

fn add_index(node: &TestNode, name: &str, kind: &str, aliases: Value) {
    send(
        node,
        200,
        "PUT",
        &format!("/{name}"),
        json!({"mappings": typed(kind), "aliases": aliases}),
    );
    node.bulk(name, &"{\"index\":{}}\n{\"status\":200}\n".repeat(20))
        .unwrap();
}

fn type_in(node: &TestNode, index: &str) -> Value {
    get(node, &format!("/{index}/_mapping"))[index]["mappings"]["properties"]["status"]["type"]
        .clone()
}

fn status_when(node: &TestNode, name: &str, holds: impl Fn(&Value) -> bool) -> Value {
    eventually_seen(
        LIMIT,
        "the alter has come so far",
        || get(node, &format!("/{name}/_alter")),
        holds,
    )
}

fn finish(node: &TestNode, name: &str) -> Value {
    node.client()
        .json(
            "POST",
            &format!("/{name}/_alter/_throttle?max_hold=5s"),
            Some(&json!({"documents_per_second": null})),
        )
        .unwrap();
    status_when(node, name, |status| status["state"] != "running")
}

#[test]
fn ci_the_indices_of_a_pattern_are_altered_in_turn_through_a_restart() {
    let mut node = TestNode::start(NODE, "alter-pattern");
    add_index(
        &node,
        "logs-1",
        "long",
        json!({"logs": {"is_write_index": true}}),
    );
    for (name, kind) in [
        ("logs-2", "long"),
        ("logs-3", "keyword"),
        ("logs-4", "long"),
        ("logs-5", "long"),
    ] {
        add_index(&node, name, kind, json!({"logs": {}}));
    }
    send(
        &node,
        200,
        "PUT",
        "/_component_template/fields",
        json!({"template": {"mappings": typed("long")}}),
    );
    send(
        &node,
        200,
        "PUT",
        "/_index_template/logs",
        json!({"index_patterns": ["logs-*"], "composed_of": ["fields"]}),
    );

    let request = json!({"mappings": typed("keyword"), "documents_per_second": 1});
    let plan = send(
        &node,
        200,
        "POST",
        "/logs-*/_alter?dry_run=true",
        request.clone(),
    );
    let order: Vec<&Value> = plan["indices"]
        .as_array()
        .unwrap()
        .iter()
        .map(|plan| &plan["index"])
        .collect();
    assert_eq!(order, ["logs-1", "logs-5", "logs-4", "logs-2"]);
    assert_eq!(
        plan["skipped"],
        json!([{"index": "logs-3", "reason": "it needs no change"}])
    );
    assert!(
        plan["warnings"]
            .to_string()
            .contains("component template [fields] gives new indices field [status]"),
        "{plan}"
    );

    send(&node, 200, "POST", "/logs-*/_alter", request.clone());
    send(&node, 400, "POST", "/logs-*/_alter", request);
    status_when(&node, "logs-*", |status| {
        status["queue"]["current"] == "logs-1"
    });
    assert_eq!(
        get(&node, "/_alter")["alters"].as_array().unwrap().len(),
        2,
        "the queue, and one run"
    );
    for name in ["logs-*", "logs-1"] {
        assert_eq!(
            node.must(
                200,
                "POST",
                &format!("/{name}/_alter/_throttle?max_hold=5s"),
                None
            )["documents_per_second"],
            1
        );
    }

    // A new index of the same name is not the one that was planned.
    node.must(200, "DELETE", "/logs-4", None);
    node.must(200, "PUT", "/logs-4", None);
    node.must(200, "PUT", "/logs-6", None);
    node.kill();
    node.restart();
    let status = finish(&node, "logs-*");
    assert_eq!(status["queue"]["appeared"], json!(["logs-6"]));
    assert_eq!(
        (&status["state"], &status["queue"]["altered"]),
        (&json!("done"), &json!(["logs-1", "logs-5", "logs-2"])),
        "{status}"
    );
    assert_eq!(
        ["logs-1", "logs-2", "logs-4", "logs-5"].map(|index| type_in(&node, index)),
        ["keyword", "keyword", "long", "keyword"]
    );
    node.must(200, "POST", "/logs/_refresh", None);
    assert_eq!(get(&node, "/logs/_count?q=status:200")["count"], 80);
}

#[test]
fn ci_the_alter_of_a_data_stream_is_cancelled_and_taken_up_again() {
    let node = TestNode::start(NODE, "alter-stream");
    let template = json!({"index_patterns": ["events"], "data_stream": {}, "template": {"mappings": typed("long")}});
    send(&node, 200, "PUT", "/_index_template/events", template);
    for is_last in [false, true] {
        node.bulk(
            "events",
            &"{\"create\":{}}\n{\"@timestamp\":1,\"status\":200}\n".repeat(20),
        )
        .unwrap();
        if !is_last {
            node.must(200, "POST", "/events/_rollover", None);
        }
    }

    send(
        &node,
        200,
        "POST",
        "/events/_alter",
        json!({"mappings": typed("keyword"), "documents_per_second": 1}),
    );
    status_when(&node, "events", |status| {
        status["queue"]["current"] == ".ds-events-000002"
    });
    node.must(200, "POST", "/events/_alter/_cancel", None);
    let status = status_when(&node, "events", |status| status["state"] != "running");
    assert_eq!(
        (&status["state"], &status["queue"]["pending"]),
        (&json!("cancelled"), &json!([".ds-events-000001"])),
        "{status}"
    );

    send(
        &node,
        200,
        "POST",
        "/events/_alter",
        json!({"mappings": typed("keyword")}),
    );
    assert_eq!(
        finish(&node, "events")["queue"]["altered"],
        json!([".ds-events-000002", ".ds-events-000001"])
    );
    let again = send(
        &node,
        200,
        "POST",
        "/events/_alter",
        json!({"mappings": typed("keyword")}),
    );
    assert_eq!(
        (&again["state"], &again["queue"]["altered"]),
        (&json!("done"), &json!([])),
        "{again}"
    );
}

#[test]
fn ci_a_request_that_is_repeated_after_a_cancellation_runs_its_pipeline_once() {
    let node = TestNode::start(NODE, "alter-pipeline-once");
    send(
        &node,
        200,
        "PUT",
        "/_ingest/pipeline/next",
        json!({"processors": [{"script": {"source": "ctx.status += 1"}}]}),
    );
    add_index(&node, "logs-1", "long", json!({}));
    // The newest index comes first, and has nothing for the throttle to hold back.
    send(&node, 201, "PUT", "/logs-2/_doc/1", json!({"status": 200}));

    send(
        &node,
        200,
        "POST",
        "/logs-*/_alter",
        json!({"pipeline": "next", "documents_per_second": 1}),
    );
    status_when(&node, "logs-*", |status| {
        status["queue"]["current"] == "logs-1"
    });
    node.must(200, "POST", "/logs-*/_alter/_cancel", None);
    status_when(&node, "logs-*", |status| status["state"] != "running");

    send(
        &node,
        200,
        "POST",
        "/logs-*/_alter",
        json!({"pipeline": "next", "leave_followers": true}),
    );
    assert_eq!(
        finish(&node, "logs-*")["queue"]["altered"],
        json!(["logs-1"])
    );
    node.must(200, "POST", "/logs-*/_refresh", None);
    assert_eq!(get(&node, "/logs-*/_count?q=status:201")["count"], 21);

    let plan = send(
        &node,
        200,
        "POST",
        "/logs-*/_alter?dry_run=true",
        json!({"pipeline": "next"}),
    );
    assert_eq!(plan["indices"], json!([]), "{plan}");
}

#[test]
fn a_pipeline_runs_once_on_every_index_whatever_its_definitions() {
    let node = TestNode::start(NODE, "alter-once");
    send(
        &node,
        200,
        "PUT",
        "/_ingest/pipeline/next",
        json!({"processors": [{"script": {"source": "ctx.status += 1"}}]}),
    );
    add_index(&node, "logs-1", "long", json!({}));
    let request = json!({"pipeline": "next", "mappings": typed("long")});
    let count = |status: u32| {
        node.must(200, "POST", "/logs-1/_refresh", None);
        get(&node, &format!("/logs-1/_count?q=status:{status}"))["count"].clone()
    };

    node.must(200, "PUT", "/logs-0", None);
    node.must(200, "POST", "/logs-0/_close", None);
    assert!(
        send(&node, 400, "POST", "/logs-*/_alter", request.clone())
            .to_string()
            .contains("[logs-0]: the index is closed")
    );
    node.must(200, "DELETE", "/logs-0", None);

    for _ in 0..2 {
        send(&node, 200, "POST", "/logs-*/_alter", request.clone());
        finish(&node, "logs-*");
        assert_eq!(count(201), 20);
    }
    assert!(
        send(
            &node,
            400,
            "POST",
            "/logs-1/_alter",
            json!({"pipeline": "next"})
        )
        .to_string()
        .contains("[again]")
    );

    send(
        &node,
        200,
        "POST",
        "/logs-*/_alter",
        json!({"pipeline": "next", "again": true}),
    );
    finish(&node, "logs-*");
    assert_eq!(count(202), 20);
}

/// Starts a node with the pipeline `next`, which adds one to `status`.
fn node_with_pipeline(name: &str) -> TestNode {
    let node = TestNode::start(NODE, name);
    send(
        &node,
        200,
        "PUT",
        "/_ingest/pipeline/next",
        json!({"processors": [{"script": {"source": "ctx.status += 1"}}]}),
    );
    node
}

#[test]
fn an_index_remembers_its_pipeline_through_later_alters() {
    let node = node_with_pipeline("alter-remembers");
    add_index(&node, "logs-1", "long", json!({}));
    for request in [
        json!({"pipeline": "next"}),
        json!({"mappings": typed("integer")}),
    ] {
        send(&node, 200, "POST", "/logs-1/_alter", request);
        assert_eq!(finish(&node, "logs-1")["state"], "done");
    }

    assert!(
        send(
            &node,
            400,
            "POST",
            "/logs-1/_alter",
            json!({"pipeline": "next"})
        )
        .to_string()
        .contains("[again]")
    );
    let plan = send(
        &node,
        200,
        "POST",
        "/logs-*/_alter?dry_run=true",
        json!({"pipeline": "next"}),
    );
    assert_eq!(plan["skipped"][0]["index"], "logs-1", "{plan}");
}

#[test]
fn an_index_is_not_skipped_for_a_pipeline_that_was_changed_or_set_later() {
    let node = node_with_pipeline("alter-changed");
    add_index(&node, "logs-1", "long", json!({}));
    send(
        &node,
        200,
        "POST",
        "/logs-*/_alter",
        json!({"pipeline": "next"}),
    );
    finish(&node, "logs-*");
    send(
        &node,
        200,
        "PUT",
        "/_ingest/pipeline/next",
        json!({"processors": [{"script": {"source": "ctx.status += 2"}}]}),
    );
    let refusal = send(
        &node,
        400,
        "POST",
        "/logs-*/_alter",
        json!({"pipeline": "next"}),
    );
    assert!(
        refusal.to_string().contains("another definition"),
        "{refusal}"
    );

    add_index(&node, "late-1", "long", json!({}));
    send(
        &node,
        200,
        "PUT",
        "/late-1/_settings",
        json!({"default_pipeline": "next"}),
    );
    send(
        &node,
        200,
        "PUT",
        "/early-1",
        json!({"mappings": typed("long"), "settings": {"default_pipeline": "next"}}),
    );
    let request = json!({"pipeline": "next", "mappings": typed("long")});
    send(&node, 400, "POST", "/late-*/_alter", request.clone());
    send(&node, 200, "POST", "/early-*/_alter", request);
}

#[test]
fn a_queue_skips_an_index_that_has_been_through_the_pipeline_while_it_waited() {
    let node = node_with_pipeline("alter-overtaken");
    add_index(&node, "logs-1", "long", json!({}));
    add_index(&node, "logs-2", "long", json!({}));
    send(
        &node,
        200,
        "POST",
        "/logs-*/_alter",
        json!({"pipeline": "next", "documents_per_second": 1}),
    );
    status_when(&node, "logs-*", |status| {
        status["queue"]["current"] == "logs-2"
    });
    send(
        &node,
        200,
        "POST",
        "/logs-1/_alter",
        json!({"pipeline": "next"}),
    );
    finish(&node, "logs-1");

    finish(&node, "logs-*");
    node.must(200, "POST", "/logs-*/_refresh", None);
    assert_eq!(get(&node, "/logs-*/_count?q=status:201")["count"], 40);
}
