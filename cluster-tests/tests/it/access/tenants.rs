//! The tenants of Dashboards, its server user, and service accounts.

use super::connection::KeptOpen;
use super::{API, PASSWORD, put, refused, user};
use crate::NODE;
use serde_json::{Value, json};
use std::sync::Arc;
use tandem_cluster_tests::client::{Client, Request};
use tandem_cluster_tests::process::TestNode;

/// The title of the objects that others must not see.
const SECRET: &str = "confidential";
/// The aliases of the tenant `sales` and of the private tenant of `bob`, as OpenSearch names them.
const SALES: &str = ".kibana_109201676_sales";
const BOBS: &str = ".kibana_97717_bob";
const TENANCY: &str = "/_plugins/_security/api/tenancy/config";

/// Defines a tenant, and a role of the same name that may write it.
fn tenant(node: &TestNode, name: &str) {
    put(
        node,
        &format!("tenants/{name}"),
        &json!({"description": ""}),
    );
    let permissions = json!([{"tenant_patterns": [name], "allowed_actions": ["kibana_all_write"]}]);
    put(
        node,
        &format!("roles/{name}"),
        &json!({"tenant_permissions": permissions}),
    );
}

fn within(client: &Client, tenant: &str) -> Client {
    client.clone().with_header("securitytenant", tenant)
}

/// Returns the status and the text of an answer. An array is sent as lines.
fn send(client: &Client, method: &str, target: &str, body: &Value) -> (u16, String) {
    let body = match body {
        Value::Null => None,
        Value::Array(lines) => Some(
            lines
                .iter()
                .fold(String::new(), |text, line| text + &line.to_string() + "\n"),
        ),
        other => Some(other.to_string()),
    };
    let headers = vec![("Content-Type".to_owned(), "application/json".to_owned())];
    let request = Request {
        method: method.into(),
        target: target.into(),
        headers,
        body: body.map(String::into_bytes),
        chunked: false,
    };
    let answer = client
        .send(&request)
        .unwrap_or_else(|error| panic!("{method} {target}: {error}"));
    (answer.status, answer.text())
}

/// Returns a body with which a route shows or changes the object `x`.
fn body_for(method: &str, path: &str) -> Value {
    let has = |part: &str| path.contains(part);
    match method {
        "HEAD" | "DELETE" => Value::Null,
        _ if has("_msearch/template") => json!([{}, {"source": "{}"}]),
        _ if has("_msearch") => json!([{}, {}]),
        _ if has("_search/template") => json!({"source": "{}"}),
        _ if has("_mget") => json!({"ids": ["x"]}),
        _ if has("_mtermvectors") => json!({"docs": [{"_id": "x", "fields": ["title"]}]}),
        _ if has("_termvectors") => json!({"fields": ["title"]}),
        _ if has("_by_query") || has("/_explain/") => json!({"query": {"match_all": {}}}),
        "GET" => Value::Null,
        _ if has("_bulk") => {
            json!([{"update": {"_id": "x", "_source": true}}, {"doc": {"changed": true}}])
        }
        _ if has("_update/") => json!({"doc": {"changed": true}, "_source": true}),
        _ if has("_doc") || has("_create") => json!({"changed": true}),
        _ if has("_mapping") => json!({"properties": {"changed": {"type": "boolean"}}}),
        _ if has("_settings") => json!({"index.blocks.read": true}),
        _ if has("_ism/add") => json!({"policy_id": "p"}),
        _ => Value::Null,
    }
}

/// Returns the requests of all routes that name an index or only read, with `name` for the index.
fn walk(name: &str) -> Vec<(String, String, Value)> {
    let mut requests = Vec::new();
    for route in tandem_rest::families()
        .into_iter()
        .flat_map(|(_, routes)| routes)
    {
        let filled = |segment| match segment {
            "{index}" => name,
            "{metric}" | "{index_metric}" => "_all",
            _ if str::starts_with(segment, '{') => "x",
            _ => segment,
        };
        // The health of an index that is gone is waited for.
        let query = if route.path.starts_with("/_cluster/health") {
            "?timeout=1ms"
        } else {
            ""
        };
        let target = route
            .path
            .split('/')
            .map(filled)
            .collect::<Vec<_>>()
            .join("/")
            + query;
        let is_wanted = |method: &String| {
            route.path.contains("{index}")
                || (name == "*" && method == "GET" && !route.path.contains("hot"))
        };
        let methods = route
            .methods
            .iter()
            .map(ToString::to_string)
            .filter(is_wanted);
        requests.extend(
            methods
                .map(|method| (body_for(&method, route.path), method))
                .map(|(body, method)| (method, target.clone(), body)),
        );
    }
    // What closes or deletes the walker's own indices comes last.
    requests.sort_by_key(|(method, target, _)| {
        (
            method == "DELETE",
            target.contains("_close") || target.contains("_block"),
            method != "GET",
        )
    });
    requests
}

/// Returns the requests that name an index in their body.
fn in_bodies(name: &str) -> Vec<(&'static str, String, Value)> {
    let object = json!({"_index": name, "_id": "x"});
    let search = |query: Value| ("POST", "/own/_search".to_owned(), json!({"query": query}));
    let post = |target: &str, body: Value| ("POST", target.to_owned(), body);
    let script = json!({"source": "ctx._index = params.to", "params": {"to": name}});
    let restore = |from: &str, to: &str| {
        let body = json!({"indices": from, "rename_pattern": ".+", "rename_replacement": to, "include_aliases": false});
        post("/_snapshot/r/all/_restore?wait_for_completion=true", body)
    };
    vec![
        post("/_mget", json!({"docs": [object]})),
        post("/.kibana/_mget", json!({"docs": [{"_id": "x"}, object]})),
        post(
            "/_mtermvectors",
            json!({"docs": [{"_index": name, "_id": "x", "fields": ["title"]}]}),
        ),
        post(
            "/.kibana/_msearch",
            json!([{}, {}, {"index": name}, {}, {"index": [".kibana", name]}, {}]),
        ),
        post(
            "/_msearch/template",
            json!([{"index": name}, {"source": "{}"}]),
        ),
        post(
            "/.kibana/_bulk",
            json!([{"delete": {"_id": "none"}}, {"delete": object}, {"index": object}, {}]),
        ),
        post(
            "/_reindex?refresh=true",
            json!({"source": {"index": name}, "dest": {"index": "copy"}}),
        ),
        post(
            "/_reindex?refresh=true",
            json!({"source": {"index": name}, "dest": {"index": ".kibana"}}),
        ),
        post(
            "/_reindex",
            json!({"source": {"index": "own"}, "dest": {"index": name}}),
        ),
        post(
            "/_reindex",
            json!({"source": {"index": "own"}, "dest": {"index": "elsewhere"}, "script": script}),
        ),
        (
            "PUT",
            "/_ingest/pipeline/away".to_owned(),
            json!({"processors": [{"set": {"field": "_index", "value": name}}]}),
        ),
        ("PUT", "/.kibana/_doc/x?pipeline=away".to_owned(), json!({})),
        // The document of `own` matches these only if the lookup has read the object.
        search(json!({"terms": {"title": {"index": name, "id": "x", "path": "title"}}})),
        search(
            json!({"more_like_this": {"fields": ["title"], "like": [object], "min_term_freq": 1, "min_doc_freq": 1, "include": true}}),
        ),
        post(
            "/_aliases",
            json!({"actions": [{"add": {"index": name, "alias": "peek"}}]}),
        ),
        post(
            "/_aliases",
            json!({"actions": [{"add": {"index": "own", "alias": name, "is_write_index": true}}]}),
        ),
        post(
            "/_aliases",
            json!({"actions": [{"remove": {"index": name, "alias": "*"}}]}),
        ),
        post(
            "/_aliases",
            json!({"actions": [{"remove_index": {"index": name}}]}),
        ),
        ("PUT", "/another".to_owned(), json!({"aliases": {name: {}}})),
        restore(name, "restored"),
        restore("own", name),
        post(
            "/copy,peek,restored,.kibana/_search?ignore_unavailable=true",
            Value::Null,
        ),
    ]
}

#[test]
fn ci_no_route_shows_or_changes_the_objects_of_another_tenant() {
    let folder = tempfile::tempdir().unwrap();
    let node = TestNode::start_secured(
        NODE,
        "tenants",
        &[&format!("path.repo={}", folder.path().display())],
    );
    let built_in = node.must(200, "GET", &format!("{API}/roles"), None);
    let is_limited = |name: &&str| *name != "all_access" && !name.starts_with("security_");
    let mut roles: Vec<&str> = built_in
        .as_object()
        .unwrap()
        .keys()
        .map(String::as_str)
        .filter(is_limited)
        .collect();
    let everything = json!([{"index_patterns": ["*"], "allowed_actions": ["indices_all"]}]);
    put(
        &node,
        "roles/wide",
        &json!({"cluster_permissions": ["indices:*", "cluster_manage_pipelines"], "index_permissions": everything}),
    );
    roles.extend(["wide", "support"]);
    tenant(&node, "sales");
    tenant(&node, "support");
    let connection = Arc::new(KeptOpen::to(&node));
    let [ann, bob] = [
        user(&node, "ann", &roles),
        user(&node, "bob", &["kibana_user", "sales", "wide"]),
    ]
    .map(|it| it.through(connection.clone()));
    for tenant in ["sales", "__user__"] {
        within(&bob, tenant).must(
            201,
            "PUT",
            "/.kibana/_doc/x?refresh=true",
            Some(&json!({"title": SECRET})),
        );
    }
    let ann = within(&ann, "support");
    ann.must(
        201,
        "PUT",
        "/.kibana/_doc/x",
        Some(&json!({"title": "of support"})),
    );
    ann.must(
        201,
        "PUT",
        "/own/_doc/x?refresh=true",
        Some(&json!({"title": SECRET})),
    );
    node.must(200, "PUT", &format!("/{SALES}_1/_alias/plain"), None);
    node.must(
        200,
        "PUT",
        "/_snapshot/r",
        Some(&json!({"type": "fs", "settings": {"location": folder.path()}})),
    );
    node.must(
        200,
        "PUT",
        "/_snapshot/r/all?wait_for_completion=true",
        None,
    );
    let policy =
        json!({"policy": {"description": "", "default_state": "a", "states": [{"name": "a"}]}});
    node.must(201, "PUT", "/_plugins/_ism/policies/p", Some(&policy));
    let stored = || {
        let objects = node.must(
            200,
            "GET",
            &format!("/{SALES}*,{BOBS}*/_search?version=true&sort=_index"),
            None,
        )["hits"]
            .take();
        let managed = node.must(
            200,
            "GET",
            &format!("/_plugins/_ism/explain/{SALES}*,{BOBS}*"),
            None,
        )["total_managed_indices"]
            .take();
        (
            objects,
            managed,
            node.must(200, "GET", &format!("/{SALES}*,{BOBS}*"), None),
        )
    };
    let before = stored();
    assert_eq!(before.0["total"]["value"], 2);

    let of_owner = walk(SALES)
        .into_iter()
        .filter(|(method, ..)| method == "GET");
    let shown = of_owner
        .filter(|(method, target, body)| send(&bob, method, target, body).1.contains(SECRET))
        .count();
    assert!(
        shown >= 8,
        "only {shown} routes show the object to its owner"
    );
    let check = |method: &str, target: &str, body: &Value| {
        let (status, text) = send(&ann, method, target, body);
        assert!(
            !text.contains(SECRET),
            "{method} {target} {body}: {status} {text}"
        );
    };
    let names = [
        SALES,
        &format!("{SALES}_1"),
        BOBS,
        &format!("{BOBS}_1"),
        "plain",
        &format!("%3C{SALES}%3E"),
        ".kibana_*_sales*",
    ];
    names
        .iter()
        .flat_map(|name| in_bodies(name))
        .for_each(|(method, target, body)| check(method, &target, &body));

    let of_bob = within(&bob, "sales");
    let scroll = of_bob.must(200, "GET", "/.kibana/_search?scroll=5m", None)["_scroll_id"].take();
    let point = of_bob.must(
        200,
        "POST",
        "/.kibana/_search/point_in_time?keep_alive=5m",
        None,
    )["pit_id"]
        .take();
    assert_ne!(
        send(
            &ann,
            "POST",
            "/_search/scroll",
            &json!({"scroll_id": scroll})
        )
        .0,
        200
    );
    check("POST", "/_search", &json!({"pit": {"id": point}}));
    assert!(
        send(&of_bob, "POST", "/_search", &json!({"pit": {"id": point}}))
            .1
            .contains(SECRET)
    );
    for tenant in ["sales", "bob", SALES, "undefined"] {
        refused(
            &within(&ann, tenant),
            "GET /.kibana/_doc/x",
            None,
            "no permissions",
        );
    }

    node.must(200, "DELETE", "/own", None);
    for name in names
        .into_iter()
        .chain([".kibana", ".kibana*", "*", "_all"])
    {
        walk(name)
            .iter()
            .for_each(|(method, target, body)| check(method, target, body));
    }
    node.must(200, "POST", &format!("/{SALES}*,{BOBS}*/_refresh"), None);
    assert_eq!(stored(), before);
}

#[test]
fn ci_dashboards_finds_the_tenants_of_a_user_and_their_indices() {
    let node = TestNode::start_secured(NODE, "tenancy", &[]);
    tenant(&node, "sales");
    // The role editor sends empty lists and an empty `dls`.
    let data = json!([{"index_patterns": ["logs"], "dls": "", "fls": [], "masked_fields": [], "allowed_actions": ["read"]}]);
    let reads = json!([{"tenant_patterns": ["sal*"], "allowed_actions": ["kibana_all_read"]}]);
    put(
        &node,
        "roles/viewer",
        &json!({"cluster_permissions": [], "index_permissions": data, "tenant_permissions": reads}),
    );
    let bob = user(&node, "bob", &["kibana_user", "sales"]);
    let viewer = user(&node, "viewer", &["kibana_user", "viewer"]);
    let server = user(&node, "kibanaserver", &["kibana_server"]);
    let info = |client: &Client, what: &str| {
        client.must(200, "GET", &format!("/_plugins/_security/{what}"), None)
    };
    assert_eq!(
        info(&viewer, "authinfo")["tenants"],
        json!({"global_tenant": true, "sales": false, "viewer": true})
    );
    assert_eq!(
        info(&within(&bob, "sales"), "authinfo")["user_requested_tenant"],
        "sales"
    );
    assert_eq!(info(&bob, "dashboardsinfo")["multitenancy_enabled"], true);
    assert_eq!(info(&bob, "api/permissionsinfo")["has_api_access"], false);
    assert_eq!(info(&bob, "api/account")["is_internal_user"], true);
    for page in [
        "internalusers",
        "roles",
        "rolesmapping",
        "actiongroups",
        "tenants",
        "securityconfig",
        "audit",
        "tenancy/config",
    ] {
        info(&node.client(), &format!("api/{page}"));
    }

    // The start of Dashboards.
    server.must(200, "GET", "/_nodes?filter_path=nodes.*.version", None);
    let template = json!({"index_patterns": [".kibana_-*_*", ".kibana_1*_*"], "priority": i32::MAX, "template": {"mappings": {"_meta": {"a": 1}}}});
    server.must(
        200,
        "PUT",
        "/_index_template/tenant_template",
        Some(&template),
    );
    server.must(
        200,
        "PUT",
        "/.kibana_1",
        Some(&json!({"aliases": {".kibana": {}}})),
    );

    let object = json!({"title": "t"});
    assert_eq!(
        bob.must(201, "PUT", "/.kibana/_create/x", Some(&object))["_index"],
        ".kibana_1"
    );
    within(&viewer, "sales").must(404, "GET", "/.kibana/_doc/x", None);
    let written = send(
        &within(&bob, "sales"),
        "POST",
        "/_bulk?refresh=wait_for",
        &json!([{"index": {"_index": ".kibana", "_id": "x"}}, object]),
    );
    assert!(
        written.1.contains(&format!("{SALES}_1")) && written.1.contains("created"),
        "{written:?}"
    );
    let made = node.must(200, "GET", &format!("/{SALES}"), None)[format!("{SALES}_1")].take();
    assert_eq!(
        (
            &made["settings"]["index"]["auto_expand_replicas"],
            &made["mappings"]["_meta"]["a"]
        ),
        (&json!("0-1"), &json!(1))
    );
    let in_sales = viewer.clone().with_header("security_tenant", "sales");
    assert_eq!(
        in_sales.must(
            200,
            "POST",
            "/_mget",
            Some(&json!({"docs": [{"_index": ".kibana", "_id": "x"}]}))
        )["docs"][0]["found"],
        true
    );
    assert!(
        send(
            &in_sales,
            "POST",
            "/_msearch",
            &json!([{"index": ".kibana"}, {}])
        )
        .1
        .contains(SALES)
    );
    for (target, body) in [
        (
            "/_msearch",
            json!([{"index": "other"}, {}, {"index": ".kibana"}, {}]),
        ),
        (
            "/_mget",
            json!({"docs": [{"_index": "other", "_id": "x"}, {"_index": ".kibana", "_id": "x"}]}),
        ),
        ("/other,.kibana/_search?ignore_unavailable=true", json!({})),
    ] {
        let (_, mixed) = send(&in_sales, "POST", target, &body);
        assert!(
            mixed.contains(SALES) && !mixed.contains("\".kibana_1\""),
            "{target}: {mixed}"
        );
    }
    refused(&in_sales, "DELETE /.kibana/_doc/x", None, "no permissions");
    refused(
        &viewer,
        &format!("DELETE /{SALES}/_doc/x"),
        None,
        "no permissions",
    );
    assert_eq!(
        within(&bob, "bob").must(201, "PUT", "/.kibana/_doc/x", Some(&object))["_index"],
        format!("{BOBS}_1")
    );

    // An upgrade of Dashboards migrates every tenant.
    assert_eq!(
        info(&server, "tenantinfo"),
        json!({SALES: "sales", BOBS: "__private__"})
    );
    server.must(
        201,
        "PUT",
        &format!("/{SALES}_2/_doc/migrated"),
        Some(&object),
    );
    let moved = json!([{"remove": {"index": format!("{SALES}_1"), "alias": SALES}}, {"add": {"index": format!("{SALES}_2"), "alias": SALES}}]);
    server.must(200, "POST", "/_aliases", Some(&json!({"actions": moved})));
    in_sales.must(200, "GET", "/.kibana/_doc/migrated", None);

    node.must(
        400,
        "PUT",
        TENANCY,
        Some(&json!({"default_tenant": "undefined"})),
    );
    node.must(
        400,
        "PUT",
        TENANCY,
        Some(&json!({"default_tenant": "Private", "private_tenant_enabled": false})),
    );
    node.must(
        200,
        "PUT",
        TENANCY,
        Some(&json!({"default_tenant": "sales", "private_tenant_enabled": false})),
    );
    assert_eq!(info(&bob, "dashboardsinfo")["default_tenant"], "sales");
    refused(
        &within(&bob, "__user__"),
        "GET /.kibana/_doc/x",
        None,
        "no permissions",
    );
    node.must(
        200,
        "PUT",
        TENANCY,
        Some(&json!({"multitenancy_enabled": false})),
    );
    assert_eq!(
        in_sales.must(200, "GET", "/.kibana/_doc/x", None)["_index"],
        ".kibana_1"
    );
}

#[test]
fn a_service_account_signs_in_with_its_last_token_while_it_is_enabled() {
    let node = TestNode::start_secured(
        NODE,
        "service",
        &["plugins.security.sign_in.backoff_max=0ms"],
    );
    let account = |enabled: &str| json!({"attributes": {"service": "true", "enabled": enabled}, "opendistro_security_roles": ["readall"]});
    let mut with_password = account("true");
    with_password["password"] = json!(PASSWORD);
    node.must(
        400,
        "PUT",
        &format!("{API}/internalusers/robot"),
        Some(&with_password),
    );
    put(&node, "internalusers/robot", &account("true"));
    user(&node, "person", &[]);
    let listed = node.must(
        200,
        "GET",
        &format!("{API}/internalusers?filterBy=service"),
        None,
    );
    assert!(listed.as_object().unwrap().keys().eq(["robot"]), "{listed}");
    node.must(
        400,
        "POST",
        &format!("{API}/internalusers/person/authtoken"),
        None,
    );

    let issue = || {
        let answer = node.must(
            200,
            "POST",
            &format!("{API}/internalusers/robot/authtoken"),
            None,
        );
        node.anonymous()
            .with_header("Authorization", answer["authorization"].as_str().unwrap())
    };
    let status = |client: &Client| send(client, "GET", "/_search", &Value::Null).0;
    let first = issue();
    assert_eq!(status(&first), 200);
    let second = issue();
    assert_eq!((status(&first), status(&second)), (401, 200));
    put(&node, "internalusers/robot", &account("false"));
    assert_eq!(status(&second), 401);
    node.must(
        400,
        "POST",
        &format!("{API}/internalusers/robot/authtoken"),
        None,
    );
}
