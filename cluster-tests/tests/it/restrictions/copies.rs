//! A copy of an index stays under the document and field rules of its source.

use super::{PASSWORD, put_role, put_user};
use crate::NODE;
use crate::cli::at;
use crate::protect::{Clusters, LIMIT};
use serde_json::{Value, json};
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::process::{TestNode, eventually};

const RULES_OF: &str = "index.plugins.security.rules_of";
const API: &str = "/_plugins/_security/api";

/// Creates `orders` with the alias `shop`, and a user who reads every index. In `orders` she has a
/// document rule, and by `shop` a field rule.
fn restricted_reader(node: &TestNode) -> Client {
    let settings = json!({"number_of_shards": 2, "number_of_replicas": 0});
    node.must(
        200,
        "PUT",
        "/orders",
        Some(&json!({"settings": settings, "aliases": {"shop": {}}})),
    );
    for team in ["red", "blue"] {
        node.must(
            201,
            "PUT",
            &format!("/orders/_doc/{team}?refresh=true"),
            Some(&json!({"team": team, "card": "4111"})),
        );
    }

    put_user(node, "ann", &json!({"index_patterns": ["*"]}));
    let documents = json!({"index_patterns": ["orders"], "dls": r#"{"match": {"team": "red"}}"#});
    let fields = json!({"index_patterns": ["shop"], "fls": ["~card"]});
    for (role, permission) in [("documents", documents), ("fields", fields)] {
        put_role(node, role, &permission);
        node.must(
            201,
            "PUT",
            &format!("{API}/rolesmapping/{role}"),
            Some(&json!({"users": ["ann"]})),
        );
    }
    node.client_as("ann", PASSWORD)
}

fn sources(client: &Client, index: &str) -> Vec<Value> {
    let found = client.must(200, "GET", &format!("/{index}/_search"), None);
    found["hits"]["hits"]
        .as_array()
        .unwrap()
        .iter()
        .map(|hit| hit["_source"].clone())
        .collect()
}

#[track_caller]
fn assert_restricted(node: &TestNode, reader: &Client, index: &str) {
    node.must(
        200,
        "GET",
        &format!("/_cluster/health/{index}?wait_for_status=yellow"),
        None,
    );
    node.must(200, "POST", &format!("/{index}/_refresh"), None);
    assert_eq!(sources(reader, index), [json!({"team": "red"})], "{index}");
    reader.must(404, "GET", &format!("/{index}/_doc/blue"), None);
}

#[test]
fn ci_restores_and_resizes_keep_the_rules_until_an_administrator_lifts_them() {
    let folder = tempfile::tempdir().unwrap();
    let node = TestNode::start_secured(
        NODE,
        "copies",
        &[&format!("path.repo={}", folder.path().display())],
    );
    let ann = restricted_reader(&node);
    node.must(
        200,
        "PUT",
        "/_snapshot/r",
        Some(&json!({"type": "fs", "settings": {"location": "r"}})),
    );
    let snapshot = |name: &str, index: &str| {
        node.must(
            200,
            "PUT",
            &format!("/_snapshot/r/{name}?wait_for_completion=true"),
            Some(&json!({"indices": index})),
        );
    };

    snapshot("monday", "orders");
    at(&node, "snapshot restore r monday --prefix restored-").ends_with(0);
    assert_restricted(&node, &ann, "restored-orders");
    at(
        &node,
        &format!(
            "archive start r --interval 100ms --key-file {}/key",
            folder.path().display()
        ),
    )
    .ends_with(0);
    let has_archived =
        || node.must(200, "GET", "/_plugins/_archive", None)["restorable_to_millis"].is_i64();
    eventually(LIMIT, "the archive can be restored", has_archived);
    at(
        &node,
        "archive restore r --at latest --indices orders,restored-orders --prefix archived- --yes",
    )
    .ends_with(0);
    assert_restricted(&node, &ann, "archived-orders");
    assert_restricted(&node, &ann, "archived-restored-orders");

    node.must(200, "PUT", "/orders/_block/write", None);
    for (kind, shards) in [("clone", 2), ("shrink", 1), ("split", 4)] {
        node.must(
            200,
            "POST",
            &format!("/orders/_{kind}/{kind}"),
            Some(&json!({"settings": {"index.number_of_shards": shards}})),
        );
        assert_restricted(&node, &ann, kind);
    }

    node.must(
        400,
        "POST",
        "/clone/_clone/second",
        Some(&json!({"settings": {RULES_OF: null}})),
    );
    node.must(200, "POST", "/clone/_clone/second", None);
    assert_restricted(&node, &ann, "second");

    // Neither the end of the source, nor a backup of the copy, nor a request's own settings drop
    // the rules.
    snapshot("tuesday", "clone");
    node.must(200, "DELETE", "/orders,clone", None);
    let restore = "/_snapshot/r/tuesday/_restore?wait_for_completion=true";
    node.must(
        500,
        "POST",
        restore,
        Some(&json!({"ignore_index_settings": [RULES_OF]})),
    );
    node.must(
        200,
        "POST",
        restore,
        Some(&json!({"ignore_index_settings": ["index.plugins.*"]})),
    );
    assert_restricted(&node, &ann, "clone");
    node.must(
        200,
        "PUT",
        "/restored-orders/_settings",
        Some(&json!({"index.plugins.*": null})),
    );
    assert_restricted(&node, &ann, "restored-orders");

    put_user(
        &node,
        "owner",
        &json!({"index_patterns": ["restored-*"], "allowed_actions": ["indices_all"]}),
    );
    let lift = json!({RULES_OF: null});
    node.client_as("owner", PASSWORD)
        .must(403, "PUT", "/restored-orders/_settings", Some(&lift));
    node.must(200, "PUT", "/restored-orders/_settings", Some(&lift));
    assert_eq!(sources(&ann, "restored-orders").len(), 2);
}

#[test]
fn ci_a_standby_keeps_the_rules_of_a_copy_and_learns_when_they_are_lifted() {
    let clusters = Clusters::start(TestNode::secure);
    restricted_reader(&clusters.east);
    clusters.east.must(200, "PUT", "/orders/_block/write", None);
    clusters.east.must(200, "POST", "/orders/_clone/copy", None);
    clusters.protect("--without-standby stop").ends_with(0);

    let ann = clusters.west.client_as("ann", PASSWORD);
    assert_restricted(&clusters.west, &ann, "copy");
    let remotes = clusters.west.must(200, "GET", "/_remote/info", None);
    let alias = remotes
        .as_object()
        .unwrap()
        .keys()
        .find(|alias| alias.contains("east"))
        .unwrap();
    let start = json!({"leader_alias": alias, "leader_index": "copy", "settings": {RULES_OF: ["other"]},
        "use_roles": {"leader_cluster_role": "all_access", "follower_cluster_role": "all_access"}});
    let refusal = clusters.west.must(
        400,
        "PUT",
        "/_plugins/_replication/second/_start",
        Some(&start),
    );
    assert!(refusal.to_string().contains("cannot override"), "{refusal}");

    clusters.east.must(
        200,
        "PUT",
        "/copy/_settings",
        Some(&json!({RULES_OF: null})),
    );
    eventually(LIMIT, "the rules are lifted at the standby", || {
        sources(&ann, "copy").len() == 2
    });
}
