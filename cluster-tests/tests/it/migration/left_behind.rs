//! A plan lists all that stays in the old cluster, and what can move does, at once or in waves.

use super::old::Old;
use super::walk::migrate;
use super::{MIGRATION, copied, create, moved, node_beside, sources, write};
use serde_json::{Value, json};
use tandem_cluster_tests::process::TestNode;

fn put_dashboards(node: &TestNode, index: &str) {
    node.must(
        200,
        "PUT",
        &format!("/{index}"),
        Some(&json!({"aliases": {".kibana": {}}})),
    );
    node.must(
        201,
        "PUT",
        "/.kibana/_doc/sales?refresh=true",
        Some(&json!({"type": "dashboard"})),
    );
}

/// Returns the names of one kind that the plan for this request leaves behind.
fn left(node: &TestNode, request: &Value, kind: &str) -> Value {
    let plan = node.must(200, "POST", &format!("{MIGRATION}/_plan"), Some(request));
    plan["left_behind"]
        .as_array()
        .unwrap()
        .iter()
        .find(|one| one["kind"] == kind)
        .map_or(Value::Null, |one| one["names"].clone())
}

#[test]
fn ci_the_plan_and_finish_name_what_stays_behind_and_saved_objects_and_limits_move() {
    let (old, node) = copied("", |old| {
        for index in ["a", ".opendistro-alerting-config"] {
            create(old, index, 1, 0);
        }
        put_dashboards(old, ".kibana_1");
        let template = json!({"index_patterns": ["beat-*"], "_meta": {"managed": true}});
        old.must(200, "PUT", "/_index_template/beats", Some(&template));
        let settings =
            json!({"search.max_buckets": "70000", "cluster.max_shards_per_node": "2000"});
        old.must(
            200,
            "PUT",
            "/_cluster/settings",
            Some(&json!({"persistent": settings})),
        );
    });
    old.intercept(|request| match request.target.as_str() {
        "/_snapshot" => Some((200, json!({"nightly": {"type": "s3"}}))),
        "/_plugins/_security/api/internalusers" => Some((200, json!({"admin": {"reserved": true}, "ann": {}}))),
        "/_plugins/_security/api/roles" => Some((403, Value::Null)),
        "/_plugins/_alerting/monitors/_search" => {
            Some((200, json!({"hits": {"total": {"value": 300}, "hits": [{"_id": "1", "_source": {"name": "disk"}}]}})))
        }
        _ => None,
    });
    let planned = migrate(&node, 0, &["plan"]);
    migrate(&node, 0, &["cutover", "--yes"]);
    for printed in [planned, migrate(&node, 0, &["finish", "--yes"])] {
        for line in [
            "monitors: 300 (disk, ...)",
            "repositories: 1 (nightly)",
            "users: 1 (ann)",
            "roles: not known",
            "managed definitions: 1 (index_template [beats])",
            "cluster settings: 1 (cluster.max_shards_per_node)",
            "system indices: 1 (.opendistro-alerting-config)",
        ] {
            assert!(printed.contains(line), "{line}\n{printed}");
        }
        assert!(!printed.contains("saved objects"), "{printed}");
    }
    assert_eq!(
        node.must(200, "GET", "/_cluster/settings?flat_settings=true", None)["persistent"]["search.max_buckets"],
        "70000"
    );
    node.must(
        200,
        "PUT",
        "/.kibana/_doc/sales",
        Some(&json!({"type": "dashboard"})),
    );
}

#[test]
fn saved_objects_stay_behind_if_dashboards_has_some_here() {
    let old = Old::start();
    let node = node_beside(&old, "");
    put_dashboards(&old.node, ".kibana_2");
    assert_eq!(left(&node, &json!({}), "saved_objects"), Value::Null);
    assert_eq!(
        left(
            &node,
            &json!({"indices": ["*", "-.kibana*"]}),
            "saved_objects"
        ),
        json!([".kibana_2"])
    );
    put_dashboards(&node, ".kibana_1");
    assert_eq!(
        left(&node, &json!({}), "saved_objects"),
        json!([".kibana_2"])
    );
}

#[test]
fn nightly_a_later_wave_leaves_alone_what_an_earlier_one_has_moved() {
    let pipeline = |description: &str| json!({"description": description, "processors": []});
    let old = Old::start();
    let node = node_beside(&old, "");
    for index in ["logs-1", "orders"] {
        create(&old.node, index, 1, 0);
        write(&old.node, index, 0..10, "first");
    }
    old.node
        .must(200, "PUT", "/_ingest/pipeline/p", Some(&pipeline("there")));
    assert_eq!(
        left(&node, &json!({"indices": ["logs-*"]}), "indices"),
        json!(["orders"])
    );
    for step in [
        &["start", "logs-*", "--wait"][..],
        &["cutover", "--yes"],
        &["finish", "--yes"],
    ] {
        migrate(&node, 0, step);
    }
    node.must(200, "PUT", "/_ingest/pipeline/p", Some(&pipeline("here")));
    old.node.must(
        200,
        "PUT",
        "/_ingest/pipeline/later",
        Some(&pipeline("there")),
    );
    let steps = [
        &["start", "*", "--wait"][..],
        &["cutover", "--yes"],
        &["rollback", "--yes"],
        &["start", "*", "--wait"],
        &["cutover", "--yes"],
    ];
    for (day, step) in (2..).zip(steps) {
        migrate(&node, 0, step);
        write(&node, &format!("logs-{day}"), 1..2, "tomorrow");
        write(&node, "logs-1", day..day + 1, "second");
    }
    assert_eq!(sources(&node, "orders"), sources(&old.node, "orders"));
    assert_eq!(
        node.must(200, "GET", "/_ingest/pipeline/p", None)["p"]["description"],
        "here"
    );
    node.must(200, "GET", "/_ingest/pipeline/later", None);
    assert_eq!(left(&node, &json!({"indices": []}), "indices"), Value::Null);
}

#[test]
fn ci_finish_does_without_an_old_cluster_that_no_longer_says_what_stays_behind() {
    let (old, node) = moved("", |old| create(old, "a", 1, 0));
    old.intercept(|request| {
        request
            .target
            .starts_with("/_cat/indices")
            .then_some((500, Value::Null))
    });
    assert!(migrate(&node, 0, &["finish", "--yes"]).contains("What stays behind is not known"));
}
