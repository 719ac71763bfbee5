//! The security API: its responses, its permissions, and the secrets that it must not reveal.

use super::{AUTHINFO, NODE, PASSWORD, api, audited, get, has, user, who};
use serde_json::{Value, json};
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{ADMIN_PASSWORD, TestNode};

#[test]
fn entries_are_put_patched_and_deleted_with_the_answers_of_opensearch() {
    let node = TestNode::start_secured(NODE, "security-api", &[]);
    let role =
        json!({"index_permissions": [{"index_patterns": ["logs-*"], "allowed_actions": ["read"]}]});
    let add = |path: &str, value: Value| json!({"op": "add", "path": path, "value": value});
    for (method, path, body, status, text) in [
        (
            "PUT",
            "roles/reader",
            role.clone(),
            201,
            "'reader' created.",
        ),
        (
            "PUT",
            "roles/reader",
            role.clone(),
            200,
            "'reader' updated.",
        ),
        (
            "PUT",
            "roles/all_access",
            role,
            403,
            "Resource 'all_access' is static.",
        ),
        (
            "PUT",
            "roles/x",
            json!({"cluster": []}),
            400,
            "Invalid configuration",
        ),
        (
            "PUT",
            "roles/x",
            json!({"cluster_permissions": "*"}),
            400,
            "Wrong datatype",
        ),
        (
            "PUT",
            "roles/x",
            Value::Null,
            400,
            "Request body required for this action.",
        ),
        (
            "PUT",
            "rolesmapping/x",
            json!({"users": ["a"]}),
            404,
            "role 'x' not found.",
        ),
        (
            "PUT",
            "rolesmapping/reader",
            json!({}),
            400,
            "Invalid configuration",
        ),
        (
            "PUT",
            "rolesmapping/reader",
            json!({"backend_roles": ["staff"]}),
            201,
            "'reader' created.",
        ),
        (
            "PUT",
            "actiongroups/g",
            json!({"allowed_actions": ["g"]}),
            400,
            "g cannot be an allowed_action of itself",
        ),
        (
            "PUT",
            "tenants/t",
            json!({"description": "d"}),
            201,
            "'t' created.",
        ),
        (
            "PUT",
            "nodesdn/west",
            json!({"nodes_dn": ["CN=w"]}),
            201,
            "'west' created.",
        ),
        (
            "PUT",
            "internalusers/ann",
            json!({"password": "password123"}),
            400,
            "Weak password",
        ),
        (
            "PUT",
            "internalusers/ann",
            json!({"password": PASSWORD}),
            201,
            "'ann' created.",
        ),
        (
            "PATCH",
            "internalusers/ann",
            json!([add("/backend_roles/-", json!("staff"))]),
            200,
            "'ann' updated.",
        ),
        (
            "PATCH",
            "internalusers/ann",
            json!([add("/backend_roles", json!(["staff"]))]),
            200,
            "No updates required",
        ),
        (
            "PATCH",
            "roles",
            json!([add("/one", json!({})), add("/two", json!({"nonsense": 1}))]),
            400,
            "Invalid configuration",
        ),
        (
            "GET",
            "roles/one",
            Value::Null,
            404,
            "role 'one' not found.",
        ),
        (
            "PATCH",
            "roles",
            json!([add("/one", json!({})), add("/two", json!({}))]),
            200,
            "Resource updated.",
        ),
        (
            "PATCH",
            "roles",
            json!([{"op": "copy", "from": "/one", "path": "/x"}]),
            400,
            "Unsupported patch operation: copy",
        ),
        ("DELETE", "roles/two", Value::Null, 200, "'two' deleted."),
        (
            "DELETE",
            "internalusers/bob",
            Value::Null,
            404,
            "user 'bob' not found.",
        ),
        (
            "DELETE",
            "cache",
            Value::Null,
            200,
            "Cache flushed successfully.",
        ),
        (
            "GET",
            "cache",
            Value::Null,
            501,
            "Method GET not supported for this action.",
        ),
    ] {
        let answer = node.must(
            status,
            method,
            &api(path),
            Some(&body).filter(|body| !body.is_null()),
        );
        assert_eq!(
            answer.get("message").unwrap_or(&answer["reason"]),
            text,
            "{method} {path}"
        );
    }
    let shown = node.must(200, "GET", "/_opendistro/_security/api/user/ann", None);
    let expected = json!({"hash": "", "reserved": false, "hidden": false, "backend_roles": ["staff"], "attributes": {},
        "opendistro_security_roles": [], "static": false});
    assert_eq!(shown["ann"], expected);
    node.must(200, "PUT", &api("internalusers/ann"), Some(&expected));
    let ann = node.client_as("ann", PASSWORD);
    assert_eq!(
        ann.must(200, "GET", AUTHINFO, None)["roles"],
        json!(["reader"])
    );
    assert_eq!(
        ann.must(403, "GET", &api("roles"), None)["status"],
        "FORBIDDEN"
    );
    assert_eq!(
        ann.must(200, "GET", &api("permissionsinfo"), None)["has_api_access"],
        false
    );
    ann.must(
        400,
        "PUT",
        &api("account"),
        Some(&json!({"current_password": "wrong", "password": "another-Tulip-48"})),
    );
    ann.must(
        200,
        "PUT",
        &api("account"),
        Some(&json!({"current_password": PASSWORD, "password": "another-Tulip-48"})),
    );
    assert_eq!(
        [who(&ann), who(&node.client_as("ann", "another-Tulip-48"))],
        ["401", "ann"]
    );
    for open in [
        "/_health/live",
        "/_health/ready",
        "/_plugins/_security/health",
        "/_plugins/_security/whoami",
    ] {
        assert_eq!(get(&node.anonymous(), open).status, 200, "{open}");
    }
}

#[test]
fn a_user_of_the_api_cannot_gain_the_admin_level_nor_give_a_token_more_than_it_has() {
    let settings =
        ["plugins.security.restapi.endpoints_disabled.security_rest_api_access.TENANTS=[PUT]"];
    let node = TestNode::start_secured(NODE, "escalation", &settings);
    let role = json!({"index_permissions": [
        {"index_patterns": ["logs-*"], "allowed_actions": ["read"]},
        {"index_patterns": ["pay"], "allowed_actions": ["read"], "fls": ["~salary"]},
    ]});
    node.must(201, "PUT", &api("roles/logs"), Some(&role));
    node.must(
        201,
        "PUT",
        &api("roles/secret"),
        Some(&json!({"hidden": true})),
    );
    node.must(
        201,
        "PUT",
        &api("rolesmapping/security_rest_api_full_access"),
        Some(&json!({"backend_roles": ["root"]})),
    );
    user(&node, "second-admin", &["security_rest_api_full_access"]);
    let clerk = user(&node, "clerk", &["security_rest_api_access", "logs"]);
    let token = |pattern: &str, action: &str| json!({"name": "t", "index_permissions": [{"index_pattern": [pattern], "allowed_actions": [action]}]});
    for (method, path, body) in [
        ("PUT", "internalusers/admin", json!({"password": PASSWORD})),
        (
            "PUT",
            "internalusers/second-admin",
            json!({"password": "another-Tulip-48"}),
        ),
        (
            "PUT",
            "internalusers/clerk",
            json!({"backend_roles": ["root"]}),
        ),
        (
            "PUT",
            "internalusers/clerk",
            json!({"opendistro_security_roles": ["security_rest_api_full_access"]}),
        ),
        (
            "PUT",
            "rolesmapping/security_rest_api_full_access",
            json!({"users": ["clerk"]}),
        ),
        (
            "PUT",
            "roles/logs",
            json!({"cluster_permissions": ["restapi:admin/config/update"]}),
        ),
        (
            "PUT",
            "actiongroups/g",
            json!({"allowed_actions": ["restapi:admin/roles"]}),
        ),
        ("PUT", "securityconfig/config", json!({"dynamic": {}})),
        ("PUT", "nodesdn/x", json!({"nodes_dn": ["*"]})),
        ("PUT", "tenants/x", json!({})),
        ("POST", "import", json!({})),
        ("POST", "export", json!({})),
        (
            "POST",
            "apitokens",
            json!({"name": "t", "cluster_permissions": ["cluster_all"]}),
        ),
        ("POST", "apitokens", token("*", "read")),
        ("POST", "apitokens", token("/.*/", "read")),
        ("POST", "apitokens", token("logs-*", "write")),
        ("POST", "apitokens", token("pay", "read")),
    ] {
        assert_eq!(
            clerk.must(403, method, &api(path), Some(&body))["status"],
            "FORBIDDEN",
            "{path} {body}"
        );
    }
    clerk.must(404, "GET", &api("roles/secret"), None);
    assert!(
        clerk
            .must(200, "GET", &api("roles"), None)
            .get("secret")
            .is_none()
    );
    clerk.must(
        400,
        "PUT",
        &api("roles/mine"),
        Some(&json!({"reserved": true})),
    );

    let made = clerk.must(
        200,
        "POST",
        &api("apitokens"),
        Some(&token("logs-a*", "read")),
    );
    let holder = node.anonymous().with_header(
        "authorization",
        &format!("ApiKey {}", made["token"].as_str().unwrap()),
    );
    assert_eq!(who(&holder), "token:t");
    assert_eq!(
        [
            "/logs-a1/_search",
            "/logs-b/_search",
            api("apitokens").as_str()
        ]
        .map(|target| get(&holder, target).status),
        [404, 403, 403]
    );
    clerk.must(
        200,
        "DELETE",
        &api(&format!("apitokens/{}", made["id"].as_str().unwrap())),
        None,
    );
    assert_eq!(who(&holder), "401");
}

#[test]
fn events_are_audited_and_no_secret_is_in_a_log_or_an_answer() {
    const KEY: &str = "bWFya2VyLWtleS1tYXJrZXIta2V5LW1hcmtlci1rZXktbWFya2Vy";
    let node = TestNode::start_secured(NODE, "secrets", &[]);
    let ann = user(&node, "ann", &[]);
    let token = node.must(200, "POST", &api("apitokens"), Some(&json!({"name": "t"})))["token"]
        .as_str()
        .unwrap()
        .to_owned();
    let domain = |kind: &str, backend: &str, config: Value| {
        json!({"http_enabled": kind == "jwt", "http_authenticator": {"type": kind, "challenge": false, "config": config},
            "authentication_backend": {"type": backend, "config": config}})
    };
    let patch = json!([
        {"op": "add", "path": "/config/dynamic/authc/jwt", "value": domain("jwt", "noop", json!({"signing_key": KEY}))},
        {"op": "add", "path": "/config/dynamic/authc/ldap", "value": domain("basic", "ldap", json!({"password": "marker-ldap"}))},
    ]);
    node.must(200, "PATCH", &api("securityconfig"), Some(&patch));
    node.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"transient": {"cluster.routing.allocation.enable": "all"}})),
    );
    let mut seen = vec![
        get(&node.client_as("ann", "marker-wrong"), "/?marker-query").text(),
        get(&ann, "/").text(),
    ];
    seen.push(
        node.must(
            400,
            "PUT",
            &api("internalusers/x"),
            Some(&json!({"password": ["marker-list"]})),
        )
        .to_string(),
    );
    seen.push(
        node.must(
            400,
            "PATCH",
            &api("internalusers/ann"),
            Some(&json!([{"op": "add", "path": "/a/b", "value": PASSWORD}])),
        )
        .to_string(),
    );
    let others = [
        "/_cluster/state",
        "/_nodes",
        "/_nodes/stats",
        "/_cluster/settings?include_defaults",
        "/_cluster/pending_tasks",
        "/_tasks?detailed",
    ];
    for target in ["internalusers", "securityconfig", "apitokens", "account"]
        .map(api)
        .iter()
        .map(String::as_str)
        .chain(others)
    {
        seen.push(node.must(200, "GET", target, None).to_string());
    }
    seen.push(node.log());
    for secret in ["marker-", "$argon2", KEY, token.as_str(), ADMIN_PASSWORD] {
        assert_eq!(
            seen.iter().find(|text| text.contains(secret)),
            None,
            "{secret}"
        );
    }
    for category in ["FAILED_LOGIN", "AUTHENTICATED", "MISSING_PRIVILEGES"] {
        assert!(
            has(
                &audited(&node, category),
                "audit_request_effective_user",
                "ann"
            ),
            "{category}"
        );
    }
    assert!(has(
        &audited(&node, "COMPLIANCE_INTERNAL_CONFIG_WRITE"),
        "audit_security_entry",
        "ann"
    ));
    assert!(has(
        &audited(&node, "CLUSTER_SETTINGS_CHANGED"),
        "audit_request_remote_address",
        "127.0.0.1"
    ));
}

#[test]
fn concurrent_changes_through_two_nodes_are_all_kept_and_apply_on_both() {
    let cluster = TestCluster::start_secured(NODE, "security-changes", 2, &[]);
    let clients: Vec<_> = cluster.nodes.iter().map(TestNode::client).collect();
    std::thread::scope(|scope| {
        for (number, client) in clients.iter().enumerate() {
            scope.spawn(move || {
                for round in 0..5 {
                    client.must(
                        201,
                        "PUT",
                        &api(&format!("roles/both-{number}-{round}")),
                        Some(&json!({})),
                    );
                }
            });
        }
    });
    let roles = clients[0].must(200, "GET", &api("roles"), None);
    assert_eq!(
        roles
            .as_object()
            .unwrap()
            .keys()
            .filter(|name| name.starts_with("both-"))
            .count(),
        10
    );
    user(&cluster.nodes[0], "ann", &[]);
    let elsewhere = cluster.nodes[1].client_as("ann", PASSWORD);
    assert_eq!(who(&elsewhere), "ann");
    cluster.nodes[0].must(200, "DELETE", &api("internalusers/ann"), None);
    assert_eq!(who(&elsewhere), "401");
}
