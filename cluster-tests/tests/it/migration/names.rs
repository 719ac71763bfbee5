//! Names that change their kind or leave the migration, templates that swap priorities, and
//! policies that have not moved.

use super::old::Old;
use super::walk::migrate;
use super::{LIMIT, MIGRATION, create, moved, node_beside, sources, status_of, write};
use serde_json::{Value, json};
use tandem_cluster_tests::process::{TestNode, eventually};

const POLICY: &str = "/_plugins/_ism/policies/p";

fn create_with_alias(node: &TestNode, index: &str, alias: &str) {
    node.must(
        200,
        "PUT",
        &format!("/{index}"),
        Some(&json!({"settings": {"number_of_replicas": 0}, "aliases": {alias: {}}})),
    );
}

fn move_alias(node: &TestNode, alias: &str, from: &str, to: &str) {
    let actions = json!([{"remove": {"index": from, "alias": alias}}, {"add": {"index": to, "alias": alias}}]);
    node.must(200, "POST", "/_aliases", Some(&json!({"actions": actions})));
}

fn create_stream(node: &TestNode, name: &str) {
    let template = json!({"index_patterns": [name], "data_stream": {}, "template": {"settings": {"number_of_replicas": 0}}});
    node.must(
        200,
        "PUT",
        &format!("/_index_template/{name}"),
        Some(&template),
    );
    node.must(
        201,
        "PUT",
        &format!("/{name}/_create/1"),
        Some(&json!({"@timestamp": "2024-01-15"})),
    );
}

fn put_priorities(node: &TestNode, priorities: &[(&str, u32)]) {
    for (name, priority) in priorities {
        node.must(
            200,
            "PUT",
            &format!("/_index_template/{name}"),
            Some(&json!({"index_patterns": ["l*"], "priority": priority})),
        );
    }
}

/// Gives `x` the priority 2, and `y` 1, which had them the other way round.
fn swap_priorities(node: &TestNode) {
    put_priorities(node, &[("x", 3), ("y", 1), ("x", 2)]);
}

fn priorities(node: &TestNode) -> [Value; 2] {
    let template = |name: &str| node.must(200, "GET", &format!("/_index_template/{name}"), None);
    ["x", "y"]
        .map(|name| template(name)["index_templates"][0]["index_template"]["priority"].clone())
}

fn put_policy(node: &TestNode, description: &str) {
    let states = json!([{"name": "s", "actions": [], "transitions": []}]);
    node.must(201, "PUT", POLICY, Some(&json!({"policy": {"description": description, "default_state": "s", "states": states}})));
}

#[test]
fn nightly_a_cutover_names_what_would_stay_behind_and_stale_copies_hold_no_name() {
    let old = Old::start();
    let node = node_beside(&old, "");
    create_with_alias(&old.node, "a-1", "w");
    create(&old.node, "b", 1, 0);
    put_priorities(&old.node, &[("x", 1), ("y", 2)]);
    migrate(&node, 0, &["start", "a-*", "--skip-refused", "--wait"]);
    old.node.must(
        200,
        "PUT",
        "/a-bare",
        Some(&json!({"mappings": {"_source": {"enabled": false}}})),
    );
    assert!(migrate(&node, 1, &["cutover", "--yes"]).contains("index [a-bare]"));
    old.node.must(200, "DELETE", "/a-bare", None);
    move_alias(&old.node, "w", "a-1", "b");
    assert!(migrate(&node, 1, &["cutover", "--yes"]).contains("[w] now leads to [b]"));
    swap_priorities(&old.node);
    for step in ["start * --wait", "cutover --yes", "rollback --yes"] {
        migrate(&node, 0, &Vec::from_iter(step.split(' ')));
    }
    assert_eq!(priorities(&node), [2, 1]);

    old.node.must(200, "DELETE", "/b/_alias/w", None);
    write(&old.node, "w", 1..3, "an index now");
    write(&old.node, "a-1", 1..3, "late");
    for step in [
        "start w --wait",
        "cutover --yes",
        "finish --yes",
        "start * --wait",
    ] {
        migrate(&node, 0, &Vec::from_iter(step.split(' ')));
    }
    eventually(LIMIT, "both waves are here", || {
        ["w", "a-1"]
            .iter()
            .all(|name| sources(&node, name) == sources(&old.node, name))
    });
}

#[test]
fn ci_names_that_change_their_kind_go_back_and_a_policy_that_has_not_moved_is_kept() {
    let (old, node) = moved("", |old| {
        create_with_alias(old, "v1", "was-alias");
        create_with_alias(old, "v2", "w");
        create(old, "was-index", 1, 0);
        create_stream(old, "was-stream");
        put_priorities(old, &[("x", 1), ("y", 2)]);
    });
    put_policy(&old.node, "original");
    put_policy(&node, "another");
    old.intercept(|_| Some((503, Value::Null)));
    node.must(200, "DELETE", "/v1/_alias/was-alias", None);
    write(&node, "was-alias", 1..3, "an index now");
    node.must(200, "DELETE", "/was-index", None);
    create_stream(&node, "was-index");
    create_with_alias(&node, "shut", "of-shut");
    node.must(200, "POST", "/shut/_close", None);
    move_alias(&node, "w", "v2", "v1");
    swap_priorities(&node);
    node.must(
        200,
        "PUT",
        "/v2/_mapping",
        Some(&json!({"properties": {"acl": {"type": "nested"}}})),
    );
    node.must(
        200,
        "PUT",
        "/v2/_alias/filtered",
        Some(&json!({"filter": {"nested": {"path": "acl", "query": {"match_all": {}}}}})),
    );
    old.intercept(|_| None);
    eventually(LIMIT, "the swap arrives beside a closed index", || {
        status_of(&old.node, "GET", "/v1/_alias/w") == 200
    });
    assert_eq!(
        old.node.must(200, "GET", "/v2/_mapping", None),
        node.must(200, "GET", "/v2/_mapping", None)
    );
    assert_eq!(priorities(&old.node), [2, 1]);

    node.must(200, "DELETE", "/_data_stream/was-stream", None);
    node.must(200, "PUT", "/v1/_alias/was-stream", None);
    let settings_version = || {
        let state = node.must(200, "GET", "/_cluster/state/metadata/v1", None);
        state["metadata"]["indices"]["v1"]["settings_version"]
            .as_u64()
            .unwrap()
    };
    let before = settings_version();
    assert!(
        migrate(&node, 1, &["rollback", "--yes"]).contains("[DELETE /_data_stream/was-stream]")
    );
    assert_eq!(
        settings_version(),
        before,
        "writes were blocked before the refusal"
    );
    old.node
        .must(200, "DELETE", "/_data_stream/was-stream", None);
    assert!(migrate(&node, 1, &["rollback", "--yes"]).contains("is not overwritten"));
    migrate(&node, 0, &["rollback", "--yes", "--skip-refused"]);
    assert_eq!(
        old.node.must(200, "GET", POLICY, None)["policy"]["description"],
        "original"
    );
    assert_eq!(status_of(&old.node, "GET", "/v1/_alias/was-stream"), 200);
    for name in ["was-alias", "was-index"] {
        assert_eq!(sources(&old.node, name), sources(&node, name));
    }
}

#[test]
fn nightly_a_new_old_index_is_not_taken_for_a_former_one_of_its_name() {
    let (old, node) = moved("", |old| {
        ["kept", "again"]
            .into_iter()
            .for_each(|name| create(old, name, 1, 0))
    });
    let is_planned = || {
        let plan = node.must(
            200,
            "POST",
            &format!("{MIGRATION}/_plan"),
            Some(&json!({"indices": ["*"]})),
        );
        plan.to_string().contains("\"again\"")
    };
    let create_anew = || {
        old.node.must(200, "DELETE", "/again", None);
        create(&old.node, "again", 1, 0);
    };
    node.must(200, "DELETE", "/again", None);
    migrate(&node, 0, &["rollback", "--yes"]);
    assert!(!is_planned(), "it was closed in place of a deletion");
    old.node.must(200, "POST", "/again/_open", None);
    write(&old.node, "again", 1..3, "late");
    old.node.must(200, "POST", "/again/_close", None);
    assert!(is_planned(), "its new documents stay behind unannounced");
    create_anew();
    old.node.must(200, "POST", "/again/_close", None);
    assert!(is_planned(), "it stays behind unannounced");

    migrate(&node, 0, &["start", "--wait"]);
    migrate(&node, 0, &["cutover", "--yes"]);
    create_anew();
    let is_named = || {
        node.must(200, "GET", MIGRATION, None)["detail"]
            .to_string()
            .contains("[again] was created in the old cluster")
    };
    eventually(
        LIMIT,
        "only the index that was left behind is exempt from the fence",
        is_named,
    );
}

#[test]
fn ci_a_start_skips_a_refused_index_and_not_the_next_one_of_its_name() {
    let old = Old::start();
    let node = node_beside(&old, "");
    let create_bare = || {
        old.node.must(
            200,
            "PUT",
            "/bare",
            Some(&json!({"mappings": {"_source": {"enabled": false}}})),
        )
    };
    create(&old.node, "kept", 1, 0);
    create_bare();
    migrate(&node, 0, &["start", "--skip-refused"]);
    old.node.must(200, "DELETE", "/bare", None);
    create_bare();
    assert!(migrate(&node, 1, &["cutover", "--yes"]).contains("the last start has not skipped it"));
}
