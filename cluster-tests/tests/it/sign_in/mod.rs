//! Users, the security API, the ways to sign in, and the audit log.

mod api;
mod directory;
mod domains;
pub(crate) mod files;
mod former_users;
mod guessing;
mod openid;
mod provider;

use crate::NODE;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::client::{Client, Request, Response};
use tandem_cluster_tests::process::TestNode;

const LIMIT: Duration = Duration::from_secs(30);
const AUTHINFO: &str = "/_plugins/_security/authinfo";
const PASSWORD: &str = "marker-Tulip-47";

fn api(path: &str) -> String {
    format!("/_plugins/_security/api/{path}")
}

/// Creates a user with [`PASSWORD`] and these roles, and returns its client.
fn user(node: &TestNode, name: &str, roles: &[&str]) -> Client {
    let body = json!({"password": PASSWORD, "opendistro_security_roles": roles});
    node.must(
        201,
        "PUT",
        &api(&format!("internalusers/{name}")),
        Some(&body),
    );
    node.client_as(name, PASSWORD)
}

fn get(client: &Client, target: &str) -> Response {
    let request = Request {
        method: "GET".into(),
        target: target.into(),
        headers: Vec::new(),
        body: None,
        chunked: false,
    };
    client.send(&request).unwrap()
}

/// Returns the user name that a client signs in with, or else the status.
pub(crate) fn who(client: &Client) -> String {
    let response = get(client, AUTHINFO);
    let name = serde_json::from_slice::<Value>(&response.body)
        .ok()
        .and_then(|body| Some(body["user_name"].as_str()?.to_owned()));
    name.unwrap_or_else(|| response.status.to_string())
}

/// Returns the events of one category in the node's log.
fn audited(node: &TestNode, category: &str) -> Vec<Value> {
    let log = node.log();
    log.lines()
        .filter_map(|line| serde_json::from_str::<Value>(line).ok())
        .filter(|event| event["audit_category"] == category)
        .collect()
}

fn has(events: &[Value], field: &str, value: &str) -> bool {
    events.iter().any(|event| event[field] == value)
}
