//! Saved objects belong to one user and to one cluster.

use crate::NODE;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::client::{Client, Request};
use tandem_cluster_tests::process::{TestNode, eventually};

const INDEX: &str = ".tandem-console";
const API: &str = "/_plugins/_security/api";
const PASSWORD: &str = "saved-objects@123";
/// How long a condition may take on a busy machine.
const LIMIT: Duration = Duration::from_secs(60);

fn names(client: &Client, kind: &str) -> Vec<Value> {
    let listed = client.must(200, "GET", &format!("/_saved_objects/{kind}"), None);
    listed["objects"]
        .as_array()
        .unwrap()
        .iter()
        .map(|object| object["name"].clone())
        .collect()
}

fn user(node: &TestNode, name: &str, roles: &[&str]) -> Client {
    let body = json!({"password": PASSWORD, "opendistro_security_roles": roles});
    node.must(
        201,
        "PUT",
        &format!("{API}/internalusers/{name}"),
        Some(&body),
    );
    node.client_as(name, PASSWORD)
}

#[test]
fn a_user_without_roles_keeps_objects_that_no_other_user_can_reach() {
    let node = TestNode::start_secured(NODE, "saved-secured", &[]);
    let everywhere = json!([{"index_patterns": ["*"], "allowed_actions": ["indices_all"]}]);
    let role = json!({"cluster_permissions": ["cluster_monitor", "cluster_composite_ops"], "index_permissions": everywhere});
    node.must(201, "PUT", &format!("{API}/roles/indices"), Some(&role));
    let ada = user(&node, "ada", &[]);
    let bob = user(&node, "bob", &["indices"]);
    for target in ["/_saved_objects/request", "/_openapi.json"] {
        let request = Request {
            method: "GET".to_owned(),
            target: target.to_owned(),
            ..Request::default()
        };
        assert_eq!(node.anonymous().send(&request).unwrap().status, 401);
        ada.must(200, "GET", target, None);
    }

    ada.must(
        201,
        "PUT",
        "/_saved_objects/request/mine",
        Some(&json!({"text": "of-ada"})),
    );
    assert!(names(&bob, "request").is_empty());
    bob.must(404, "GET", "/_saved_objects/request/mine", None);
    bob.must(404, "DELETE", "/_saved_objects/request/mine", None);
    bob.must(
        201,
        "PUT",
        "/_saved_objects/request/mine",
        Some(&json!({"text": "of-bob"})),
    );
    assert_eq!(
        ada.must(200, "GET", "/_saved_objects/request/mine", None)["content"],
        json!({"text": "of-ada"})
    );

    // A role for all indices can neither read nor write the documents, under any name.
    node.must(200, "POST", &format!("/{INDEX}/_refresh"), None);
    assert!(
        node.must(200, "GET", &format!("/{INDEX}/_search"), None)
            .to_string()
            .contains("of-ada")
    );
    bob.must(200, "PUT", &format!("/{INDEX}/_alias/door"), None);
    for name in [INDEX, "door"] {
        bob.must(403, "GET", &format!("/{name}/_search"), None);
        bob.must(403, "PUT", &format!("/{name}/_doc/x"), Some(&json!({})));
        bob.must(403, "POST", &format!("/{name}/_clone/copy"), None);
    }
    for target in [
        "/_search?expand_wildcards=all",
        "/.*/_search",
        "/do*/_search?expand_wildcards=all",
        "/do*/_search",
    ] {
        assert_eq!(
            bob.must(200, "GET", target, None)["hits"]["total"]["value"],
            0,
            "{target}"
        );
    }
    // Requests that the role allowed before the index existed still succeed.
    for target in [
        "/_cat/shards?format=json",
        "/_cat/count?format=json",
        "/_cat/indices?format=json",
        "/_stats",
        "/_mapping",
    ] {
        bob.must(200, "GET", target, None);
    }
}

#[test]
fn concurrent_saves_are_all_kept_and_survive_a_restart() {
    let mut node = TestNode::start(NODE, "saved-concurrent");
    let template = json!({"index_patterns": [".tandem*"], "template": {"aliases": {"door": {}}}});
    node.must(200, "PUT", "/_index_template/greedy", Some(&template));
    std::thread::scope(|scope| {
        for number in 0..8 {
            let client = node.client();
            scope.spawn(move || {
                client.must(
                    201,
                    "PUT",
                    &format!("/_saved_objects/search/{number}"),
                    Some(&json!({"number": number})),
                )
            });
        }
    });
    assert_eq!(
        node.must(200, "GET", &format!("/{INDEX}/_alias"), None)[INDEX]["aliases"],
        json!({})
    );
    node.kill();
    node.restart();
    assert_eq!(
        names(&node.client(), "search"),
        (0..8)
            .map(|number| json!(number.to_string()))
            .collect::<Vec<_>>()
    );

    let large = json!({"text": "x".repeat(120_000)});
    let statuses: Vec<u16> = (0..9)
        .map(|number| {
            node.client()
                .json(
                    "PUT",
                    &format!("/_saved_objects/request/{number}"),
                    Some(&large),
                )
                .unwrap()
                .0
        })
        .collect();
    assert_eq!(statuses, [201, 201, 201, 201, 201, 201, 201, 201, 400]);
}

#[test]
fn a_rule_for_all_indices_does_not_replicate_saved_objects() {
    let leader = TestNode::start(NODE, "saved-leader");
    let follower = TestNode::start(NODE, "saved-follower");
    leader.must(201, "PUT", "/_saved_objects/request/east", Some(&json!({})));
    leader.must(200, "PUT", "/books", None);
    follower.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"cluster.remote.leader.seeds": [leader.seed()]}})),
    );
    let rule = json!({"leader_alias": "leader", "name": "all", "pattern": "*"});
    follower.must(
        200,
        "POST",
        "/_plugins/_replication/_autofollow",
        Some(&rule),
    );
    eventually(LIMIT, "the rule has started a follower", || {
        follower.client().json("GET", "/books", None).unwrap().0 == 200
    });
    let start = json!({"leader_alias": "leader", "leader_index": INDEX});
    follower.must(
        400,
        "PUT",
        "/_plugins/_replication/copy/_start",
        Some(&start),
    );
    follower.must(404, "GET", &format!("/{INDEX}"), None);
    assert!(names(&follower.client(), "request").is_empty());
}
