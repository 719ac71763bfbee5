//! Reads under roles: which indices a user may read, and document- and field-level security in
//! everything that reads documents.

mod contexts;
mod copies;
mod corpus;
mod masking;
mod permissions;
mod remote;
mod requests;
mod variables;

use crate::NODE;
use serde_json::{Value, json};
use tandem_cluster_tests::client::{Client, Request};
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::TestNode;

const PASSWORD: &str = "seven quiet Herons, 41";

/// Creates or replaces the role `name`. Its only index permission allows reads and has these
/// additional keys.
fn put_role(node: &TestNode, name: &str, permission: &Value) {
    let mut entry = json!({"allowed_actions": ["read", "manage_point_in_time", "indices:admin/validate/query", "indices:admin/shards/*"]});
    entry
        .as_object_mut()
        .unwrap()
        .extend(permission.as_object().unwrap().clone());
    let cluster = [
        "cluster_composite_ops_ro",
        "indices:data/read/scroll/clear",
        "cluster:admin/scripts/painless/execute",
    ];
    let role = json!({"cluster_permissions": cluster, "index_permissions": [entry]});
    let (status, answer) = node
        .client()
        .json(
            "PUT",
            &format!("/_plugins/_security/api/roles/{name}"),
            Some(&role),
        )
        .unwrap();
    assert!(status == 200 || status == 201, "{answer}");
}

/// Creates a user of team `red` with a role of the same name.
fn put_user(node: &TestNode, name: &str, permission: &Value) {
    put_role(node, name, permission);
    let user = json!({"password": PASSWORD, "opendistro_security_roles": [name], "attributes": {"team": "red"}});
    node.must(
        201,
        "PUT",
        &format!("/_plugins/_security/api/internalusers/{name}"),
        Some(&user),
    );
}

/// Sends `METHOD /target`. An array body is sent as NDJSON.
fn ask(client: &Client, line: &str, body: &Value) -> (u16, Value) {
    let (method, target) = line.split_once(' ').unwrap();
    let (kind, text) = match body {
        Value::Array(lines) => (
            "application/x-ndjson",
            lines
                .iter()
                .map(|line| format!("{line}\n"))
                .collect::<Vec<_>>()
                .concat(),
        ),
        one => ("application/json", one.to_string()),
    };
    let mut request = Request {
        method: method.to_owned(),
        target: target.to_owned(),
        ..Request::default()
    };
    if !body.is_null() {
        (request.headers, request.body) = (
            vec![("Content-Type".to_owned(), kind.to_owned())],
            Some(text.into_bytes()),
        );
    }
    let response = client.send(&request).unwrap();
    (
        response.status,
        serde_json::from_slice(&response.body).unwrap_or_default(),
    )
}

#[track_caller]
fn must(client: &Client, status: u16, line: &str, body: &Value) -> Value {
    let (found, answer) = ask(client, line, body);
    assert_eq!(found, status, "{line} {body}: {answer}");
    answer
}

fn ids(answer: &Value) -> Vec<&str> {
    answer["hits"]["hits"]
        .as_array()
        .unwrap()
        .iter()
        .map(|hit| hit["_id"].as_str().unwrap())
        .collect()
}

/// The subtests share a cluster, because it takes longer to start than they take to run. Each index
/// has a shard on both nodes.
#[test]
fn ci_a_user_reads_what_the_roles_allow_and_learns_nothing_of_the_rest() {
    // The indices have no replicas, so a node must not be removed from the cluster just because the
    // machine is busy.
    let patient = [
        "cluster.fault_detection.follower_check.timeout=20s",
        "cluster.fault_detection.leader_check.timeout=20s",
    ];
    let cluster = TestCluster::start_secured(NODE, "restricted", 2, &patient);
    corpus::create(cluster.any());
    assert_ne!(
        cluster.primary_of("whole", 0),
        cluster.primary_of("whole", 1)
    );
    put_user(cluster.any(), "ann", &corpus::permission("whole"));
    requests::answers_equal_those_of_an_index_with_only_the_visible_data(&cluster);
    permissions::forbidden_indices_look_like_missing_ones(&cluster);
    masking::masked_fields_show_only_their_masks(&cluster);
    masking::what_cannot_be_masked_is_hidden(&cluster);
    contexts::a_context_belongs_to_its_user_and_obeys_the_roles_of_today(&cluster);
    contexts::rules_follow_writes_and_lookups(&cluster);
}
