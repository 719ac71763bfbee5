//! Roles: what a user with few permissions cannot reach, and replication under roles.

pub(crate) mod audit;
mod changes;
pub(crate) mod connection;
mod escalation;
mod history;
mod kept;
mod lost_writes;
mod matrix;
mod names;
pub(crate) mod operators;
mod replication;
mod revoked;
mod tenants;

use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::process::TestNode;

const API: &str = "/_plugins/_security/api";
const PASSWORD: &str = "ccr-integ-test@123";
/// How long a condition may take on a busy machine.
const LIMIT: Duration = Duration::from_secs(60);

/// Creates or replaces an entry of the security document.
fn put(node: &TestNode, entry: &str, body: &Value) {
    let (status, answer) = node
        .client()
        .json("PUT", &format!("{API}/{entry}"), Some(body))
        .unwrap();
    assert!(status == 200 || status == 201, "{entry}: {answer}");
}

/// Creates a user, and returns a client that signs in as it.
fn user(node: &TestNode, name: &str, roles: &[&str]) -> Client {
    put(
        node,
        &format!("internalusers/{name}"),
        &json!({"password": PASSWORD, "opendistro_security_roles": roles}),
    );
    node.client_as(name, PASSWORD)
}

/// Asserts a 403 whose reason contains `part`, and returns the body.
#[track_caller]
fn refused(client: &Client, request: &str, body: Option<Value>, part: &str) -> Value {
    let (method, target) = request.split_once(' ').unwrap();
    let (status, answer) = client.json(method, target, body.as_ref()).unwrap();
    assert!(
        status == 403 && answer.to_string().contains(part),
        "{request}: {status} {answer}"
    );
    answer
}
