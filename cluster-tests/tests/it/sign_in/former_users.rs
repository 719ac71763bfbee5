//! The end of a user's access: its tokens and role mappings, a disabled account, and the last
//! administrator.

use super::{AUTHINFO, NODE, PASSWORD, api, user, who};
use serde_json::{Value, json};
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::process::TestNode;

const SAVED_REQUESTS: &str = "/_saved_objects/request";

/// Creates a user who creates an API token of the same name, and returns a client with that token.
fn user_with_token(node: &TestNode, name: &str) -> Client {
    let creator = user(node, name, &["all_access"]);
    let created = creator.must(200, "POST", &api("apitokens"), Some(&json!({"name": name})));
    node.anonymous().with_header(
        "authorization",
        &format!("ApiKey {}", created["token"].as_str().unwrap()),
    )
}

fn has_role(client: &Client, role: &str) -> bool {
    client.must(200, "GET", AUTHINFO, None)["roles"]
        .as_array()
        .unwrap()
        .contains(&json!(role))
}

#[test]
fn the_deletion_of_a_user_must_say_what_happens_to_its_tokens() {
    let node = TestNode::start_secured(NODE, "live-tokens", &[]);
    let leaver = user_with_token(&node, "leaver");
    let shipper = user_with_token(&node, "shipper");

    let refusal = node.must(409, "DELETE", &api("internalusers/leaver"), None);
    assert!(
        refusal["message"]
            .as_str()
            .unwrap()
            .contains("api_tokens=revoke"),
        "{refusal}"
    );
    let removal = json!([{"op": "remove", "path": "/shipper"}]);
    node.must(409, "PATCH", &api("internalusers"), Some(&removal));
    node.must(
        409,
        "POST",
        &api("import?replace=true"),
        Some(&json!({"internalusers": {}})),
    );
    node.must(
        400,
        "DELETE",
        &api("internalusers/leaver?api_tokens=maybe"),
        None,
    );
    assert_eq!(who(&node.client_as("leaver", PASSWORD)), "leaver");

    node.must(
        200,
        "DELETE",
        &api("internalusers/leaver?api_tokens=revoke"),
        None,
    );
    node.must(
        200,
        "PATCH",
        &api("internalusers?api_tokens=keep"),
        Some(&removal),
    );
    assert_eq!(who(&leaver), "401");
    assert_eq!(who(&shipper), "token:shipper");

    // The token that was kept does not belong to a new user of that name.
    user(&node, "shipper", &[]);
    node.must(
        200,
        "DELETE",
        &api("internalusers/shipper?api_tokens=revoke"),
        None,
    );
    assert_eq!(who(&shipper), "token:shipper");
}

#[test]
fn a_new_user_inherits_nothing_from_a_deleted_one() {
    let mut node = TestNode::start_secured(NODE, "namesake", &[]);
    let mapping = api("rolesmapping/readall");
    let ann = user(&node, "ann", &[]);
    node.must(200, "PUT", &mapping, Some(&json!({"users": ["ann"]})));
    ann.must(
        201,
        "PUT",
        &format!("{SAVED_REQUESTS}/mine"),
        Some(&json!({"content": {"text": "GET /"}})),
    );
    assert!(has_role(&ann, "readall"));

    node.must(200, "DELETE", &api("internalusers/ann"), None);
    node.kill();
    node.restart();
    let ann = user(&node, "ann", &[]);
    assert!(!has_role(&ann, "readall"));
    assert!(
        !ann.must(200, "GET", SAVED_REQUESTS, None)
            .to_string()
            .contains("mine")
    );
    let shown = node.must(200, "GET", &mapping, None)["readall"].take();
    assert_eq!(shown["users"], json!(["ann"]));
    assert_eq!(shown["tandem"]["former_users"], json!(["ann"]));

    let append = |name: &str| json!([{"op": "add", "path": "/users/-", "value": name}]);
    node.must(200, "PATCH", &mapping, Some(&append("bob")));
    assert!(
        !has_role(&ann, "readall"),
        "a change for another user gives nothing"
    );
    let whole = json!([{"op": "replace", "path": "/users", "value": ["ann", "bob", "eve"]}]);
    node.must(200, "PATCH", &mapping, Some(&whole));
    assert!(
        !has_role(&ann, "readall"),
        "nor does a list that repeats the name"
    );
    let files = json!({"rolesmapping": {"readall": {"users": ["ann", "bob"]}}});
    let imported = node.must(200, "POST", &api("import"), Some(&files));
    assert!(
        !has_role(&ann, "readall"),
        "nor do the files that made the mapping"
    );
    assert!(
        imported
            .to_string()
            .contains("[ann] was listed for a deleted user"),
        "{imported}"
    );
    node.must(200, "PUT", &mapping, Some(&json!({"users": ["ann"]})));
    assert!(has_role(&ann, "readall"));
}

#[test]
fn a_change_that_leaves_no_administrator_is_refused() {
    let node = TestNode::start_secured(NODE, "lockout", &[]);
    let mapping = api("rolesmapping/all_access");
    let mistyped = json!({"backend_roles": ["admins"], "users": ["nobody"]});
    let refusal = node.must(400, "PUT", &mapping, Some(&mistyped));
    assert!(
        refusal["message"]
            .as_str()
            .unwrap()
            .contains("nobody could administer"),
        "{refusal}"
    );
    node.must(400, "DELETE", &api("internalusers/admin"), None);
    node.must(
        400,
        "POST",
        &api("import"),
        Some(&json!({"rolesmapping": {"all_access": mistyped}})),
    );

    let usual = json!({"internalusers": {"admin": {"reserved": true, "backend_roles": ["admin"]}}});
    node.must(200, "POST", &api("import"), Some(&usual));
    node.must(200, "POST", &api("export"), None);

    let deputy = user(&node, "deputy", &["all_access"]);
    node.must(200, "PUT", &mapping, Some(&mistyped));
    for (path, value) in [
        ("/opendistro_security_roles", json!([])),
        ("/attributes", json!({"enabled": "false"})),
    ] {
        deputy.must(
            400,
            "PATCH",
            &api("internalusers/deputy"),
            Some(&json!([{"op": "add", "path": path, "value": value}])),
        );
    }
}

#[test]
fn saving_a_user_with_the_same_password_is_no_change_of_it() {
    let node = TestNode::start_secured(NODE, "same-password", &[]);
    let hash_after = |status: u16, password: &str| {
        node.must(
            status,
            "PUT",
            &api("internalusers/ann"),
            Some(&json!({"password": password})),
        );
        node.must(200, "POST", &api("export"), None)["internalusers"]["ann"]["hash"]
            .as_str()
            .unwrap()
            .to_owned()
    };

    let first = hash_after(201, PASSWORD);
    assert_eq!(hash_after(200, PASSWORD), first);
    assert_ne!(hash_after(200, &format!("{PASSWORD} and more")), first);
}

#[test]
fn a_disabled_person_cannot_sign_in() {
    let node = TestNode::start_secured(NODE, "disabled", &[]);
    let ann = user(&node, "ann", &[]);
    let set_enabled = |status: u16, name: &str, value: Value| {
        let patch = json!([{"op": "add", "path": "/attributes/enabled", "value": value}]);
        node.must(
            status,
            "PATCH",
            &api(&format!("internalusers/{name}")),
            Some(&patch),
        );
    };
    for value in [json!("false"), json!(false), json!("FALSE")] {
        assert_eq!(who(&ann), "ann");
        set_enabled(200, "ann", value);
        assert_eq!(who(&ann), "401");
        node.must(
            200,
            "PUT",
            &api("internalusers/ann"),
            Some(&json!({"backend_roles": ["sales"]})),
        );
        assert_eq!(who(&ann), "401");
        set_enabled(200, "ann", json!("true"));
    }
    node.must(
        400,
        "PUT",
        &api("internalusers/ann"),
        Some(&json!({"enabled": false})),
    );
    set_enabled(400, "admin", json!(false));
}
