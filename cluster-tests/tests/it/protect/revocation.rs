//! Clusters and users whose access was taken away.

use super::operator::Operator;
use super::{Clusters, GROUP, LIMIT, wait_until_leading, wait_until_ready, write};
use crate::cli::at;
use serde_json::json;
use tandem_cluster_tests::client::Request;
use tandem_cluster_tests::process::{TestNode, eventually};

const API: &str = "/_plugins/_security/api";
const PASSWORD: &str = "Quiet-Heron-71-kettle";

/// Puts an empty cluster of the same name in the place of `node`, and returns the stopped one.
fn replace(node: &mut TestNode) -> TestNode {
    node.kill();
    let mut empty = node.twin();
    empty.restart();
    std::mem::replace(node, empty)
}

fn await_refusal(by: &TestNode) {
    eventually(LIMIT, "a revoked cluster is refused", || {
        by.log().contains("has revoked the caller")
    });
}

#[test]
fn ci_outdated_users_and_replaced_clusters_do_not_reach_the_leader() {
    let mut clusters = Clusters::start(TestNode::secure);
    let Clusters { east, west, .. } = &clusters;
    write(east, 201, "/orders/_doc/1");
    let put_role = |status: u16, name: &str, action: &str| {
        let role = json!({"cluster_permissions": ["cluster_composite_ops"], "index_permissions": [{"index_patterns": ["orders"], "allowed_actions": [action]}]});
        east.must(status, "PUT", &format!("{API}/roles/{name}"), Some(&role));
    };
    let put_user = |status: u16, name: &str, password: &str| {
        east.must(
            status,
            "PUT",
            &format!("{API}/internalusers/{name}"),
            Some(&json!({"password": password, "opendistro_security_roles": [name]})),
        );
    };
    let [deleted, changed, demoted, kept] = ["deleted", "changed", "demoted", "kept"].map(|name| {
        put_role(201, name, "indices_all");
        put_user(201, name, PASSWORD);
        west.client_as(name, PASSWORD)
    });
    let token = json!({"name": "app", "cluster_permissions": ["cluster_composite_ops"], "index_permissions": [{"index_pattern": ["orders"], "allowed_actions": ["indices_all"]}]});
    let (_, token) = east
        .client()
        .json("POST", &format!("{API}/apitokens"), Some(&token))
        .unwrap();
    let revoked = west.anonymous().with_header(
        "authorization",
        &format!("ApiKey {}", token["token"].as_str().unwrap()),
    );
    clusters.protect("--async").ends_with(0);
    let outdated = [
        (deleted, 403),
        (revoked, 403),
        (changed, 503),
        (demoted, 503),
    ];
    for (client, _) in &outdated {
        client.must(200, "PUT", "/orders/_doc/1", Some(&json!({})));
    }

    // The standby keeps its own version of a role that a paired cluster has.
    west.must(
        201,
        "PUT",
        &format!("{API}/remote_clusters/third"),
        Some(&json!({"nodes_dn": ["CN=third"], "roles": ["kept"]})),
    );
    put_role(200, "kept", "crud");
    west.must(200, "POST", &format!("{GROUP}/_pause"), Some(&json!({})));
    east.must(200, "DELETE", &format!("{API}/internalusers/deleted"), None);
    at(west, "dr status")
        .ends_with(3)
        .says(&["revoked at east can still sign in at west"]);
    east.must(
        200,
        "DELETE",
        &format!("{API}/apitokens/{}", token["id"].as_str().unwrap()),
        None,
    );
    put_user(200, "changed", "Another-Otter-52-lamp");
    put_role(200, "demoted", "read");
    for (client, status) in &outdated {
        for answer in [
            client.must(*status, "PUT", "/orders/_doc/2", Some(&json!({}))),
            client.must(*status, "DELETE", "/orders", None),
        ] {
            assert!(answer.to_string().contains("outdated users"), "{answer}");
        }
    }
    kept.must(201, "PUT", "/orders/_doc/2", Some(&json!({})));
    write(west, 200, "/orders/_doc/2");
    west.must(200, "POST", &format!("{GROUP}/_resume"), Some(&json!({})));

    let old_uuid = west.must(200, "GET", "/", None)["cluster_uuid"]
        .as_str()
        .unwrap()
        .to_owned();
    let mut old = replace(&mut clusters.west);
    clusters.protect("--yes").ends_with(0).says(&[
        "east revokes the former west",
        &old_uuid,
        "rotate the keys",
    ]);
    for node in [&clusters.east, &clusters.witness] {
        node.must(
            404,
            "GET",
            &format!("{API}/remote_clusters/{old_uuid}"),
            None,
        );
    }
    old.restart();
    await_refusal(&clusters.east);
    eventually(LIMIT, "the status says why", || {
        at(&old, "dr status")
            .printed
            .starts_with("Unprotected: east has revoked west")
    });
    old.kill();

    // As release 0.11 has left it.
    let trust = json!({"name": "west", "nodes_dn": ["CN=*"], "roles": ["cross_cluster_replication_forwarder"]});
    clusters.east.must(
        201,
        "PUT",
        &format!("{API}/remote_clusters/{old_uuid}"),
        Some(&trust),
    );
    replace(&mut clusters.witness);
    clusters.protect("--yes").ends_with(0).says(&[
        "east revokes its former witness",
        "west revokes its former witness",
    ]);
    clusters.east.must(
        404,
        "GET",
        &format!("{API}/remote_clusters/{old_uuid}"),
        None,
    );
}

#[test]
fn ci_a_revocation_holds_without_certificates_and_after_a_switchover() {
    let mut clusters = Clusters::start(|_| ());
    write(&clusters.east, 201, "/orders/_doc/1");
    clusters.protect("--without-standby stop").ends_with(0);
    clusters.west.kill();
    let mut old = std::mem::replace(&mut clusters.west, TestNode::start(crate::NODE, "south"));
    clusters.protect("--yes").ends_with(0);
    write(&clusters.east, 201, "/orders/_doc/new");
    old.restart();
    await_refusal(&clusters.east);
    let (status, answer) = old
        .client()
        .json("PUT", "/orders/_doc/stale?timeout=1s", Some(&json!({})))
        .unwrap();
    assert!(status >= 400, "{answer}");
    clusters.east.must(404, "GET", "/orders/_doc/stale", None);
    old.must(404, "GET", "/orders/_doc/new?preference=_local", None);

    eventually(LIMIT, "the new pair is protected beside it", || {
        at(&clusters.east, "dr status")
            .printed
            .starts_with("Protected")
    });

    let connection = json!({"alias": "successor", "seeds": [clusters.west.seed()]});
    eventually(LIMIT, "the new standby has adopted the revocation", || {
        old.client()
            .json("POST", "/_remote/_add", Some(&connection))
            .unwrap();
        clusters.west.log().contains("has revoked the caller")
    });
    at(&clusters.west, "dr switchover --to south --yes").ends_with(0);
    wait_until_leading(&clusters.west.client());
    wait_until_ready(&clusters.east.client());
    assert_ne!(
        old.client()
            .json("POST", "/_remote/_add", Some(&connection))
            .unwrap()
            .0,
        200
    );

    clusters.east.kill();
    at(&clusters.west, "dr remove --yes --accept-data-loss").ends_with(0);
    clusters.east.restart();
    let (status, answer) = clusters
        .east
        .client()
        .json("POST", "/_remote/_add", Some(&connection))
        .unwrap();
    assert!(
        status != 200 && answer.to_string().contains("revoked"),
        "{answer}"
    );
}

#[test]
fn ci_a_rejoin_repeats_the_revocations_that_a_failover_has_lost() {
    let mut clusters = Clusters::start(TestNode::secure);
    let token = json!({"name": "app", "cluster_permissions": ["cluster_monitor"]});
    let (_, token) = clusters
        .east
        .client()
        .json("POST", &format!("{API}/apitokens"), Some(&token))
        .unwrap();
    let authorization = format!("ApiKey {}", token["token"].as_str().unwrap());
    let status_at = |node: &TestNode| {
        let request = Request {
            method: "GET".into(),
            target: "/".into(),
            headers: Vec::new(),
            body: None,
            chunked: false,
        };
        node.anonymous()
            .with_header("authorization", &authorization)
            .send(&request)
            .unwrap()
            .status
    };
    let set_password = |node: &TestNode, status: u16, user: &str, password: &str| {
        let body = json!({"password": format!("a long {password} password, 1A")});
        node.must(
            status,
            "PUT",
            &format!("{API}/internalusers/{user}"),
            Some(&body),
        );
    };
    for user in ["deleted", "renewed", "contested"] {
        set_password(&clusters.east, 201, user, "first");
    }
    let operator = Operator::protecting(&clusters, "--async");

    clusters.west.kill();
    clusters
        .east
        .must(200, "DELETE", &format!("{API}/internalusers/deleted"), None);
    for user in ["renewed", "contested"] {
        set_password(&clusters.east, 200, user, "eastern");
    }
    clusters.east.must(
        200,
        "DELETE",
        &format!("{API}/apitokens/{}", token["id"].as_str().unwrap()),
        None,
    );
    clusters.east.kill();
    clusters.west.restart();
    operator
        .shell("tandem dr failover --yes --context west")
        .ends_with(0);
    set_password(&clusters.west, 200, "contested", "western");
    clusters.east.restart();
    operator
        .shell("tandem replication rejoin --group standby --yes --context east")
        .ends_with(0);
    operator.wait_until_protected();

    assert_eq!([&clusters.east, &clusters.west].map(status_at), [401, 401]);
    for (user, password, status) in [
        ("deleted", "first", 401),
        ("renewed", "first", 401),
        ("renewed", "eastern", 200),
        ("contested", "western", 200),
    ] {
        for node in [&clusters.east, &clusters.west] {
            let request = Request {
                method: "GET".into(),
                target: "/_plugins/_security/authinfo".into(),
                headers: Vec::new(),
                body: None,
                chunked: false,
            };
            let client = node.client_as(user, &format!("a long {password} password, 1A"));
            assert_eq!(
                client.send(&request).unwrap().status,
                status,
                "{user} {password}"
            );
        }
    }
    let listed = clusters
        .east
        .must(200, "GET", crate::lost_writes::LOST, None)["definitions"]
        .take();
    let names: Vec<_> = listed
        .as_array()
        .unwrap()
        .iter()
        .map(|one| &one["name"])
        .collect();
    assert_eq!(names, ["contested"]);
}
