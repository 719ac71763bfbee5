//! Calls every route as each kind of unauthorized caller.
//!
//! `matrix.txt` has one row per route, with the response for a user without roles. A route without
//! a row fails the test, so the author of a new route has to review its authorization.
//! `TANDEM_WRITE_MATRIX=<file>` writes the rows.

use super::connection::KeptOpen;
use super::{API, LIMIT, PASSWORD, put, user};
use crate::NODE;
use serde_json::json;
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_cluster_tests::client::{Client, Request};
use tandem_cluster_tests::process::{TestNode, eventually};
use tandem_tls::Authority;

/// The index that no response may reveal. Its alias, field and document contain the same word.
const THERE: &str = "hidden-away";
const MISSING: &str = "never-there";
/// Password hashing and certificate checks are slow and independent of the route. Unless
/// `TANDEM_ROUNDS=full`, they run on one route in this many.
const SAMPLE: usize = 40;

/// A method and a path pattern.
struct Route(String, &'static str);

impl Route {
    fn all() -> Vec<Self> {
        let routes = tandem_rest::families()
            .into_iter()
            .flat_map(|(_, routes)| routes);
        routes
            .flat_map(|route| {
                route
                    .methods
                    .iter()
                    .map(move |method| Route(method.to_string(), route.path))
            })
            .collect()
    }

    /// The request with `index` for `{index}`.
    fn request(&self, index: &str) -> Request {
        let filled = |segment: &'static str| match segment {
            "{index}" => index,
            "{metric}" | "{index_metric}" => "_all",
            _ if segment.starts_with('{') => "x",
            _ => segment,
        };
        Request {
            method: self.0.clone(),
            target: self.1.split('/').map(filled).collect::<Vec<_>>().join("/"),
            ..Request::default()
        }
    }

    /// Returns the status and the text of the answer, which must not name the hidden index.
    fn call(&self, client: &Client, index: &str) -> (u16, String) {
        let answer = client
            .send(&self.request(index))
            .unwrap_or_else(|error| panic!("{self}: {error}"));
        let text = answer.text();
        assert!(!text.contains(THERE), "{self} names the index: {text}");
        (answer.status, text)
    }
}

impl std::fmt::Display for Route {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}", self.0, self.1)
    }
}

/// Summarizes the response for a user without roles.
fn summarize((status, text): &(u16, String)) -> String {
    let missing = text
        .split_once("no permissions for [")
        .and_then(|(_, rest)| rest.split_once("] and User"));
    match (status, missing) {
        (403, Some((actions, _))) => actions.to_owned(),
        (403, None) if text.is_empty() => "refused".to_owned(),
        (403, None) => "admins of the security API".to_owned(),
        _ => "any user".to_owned(),
    }
}

fn expired_token(node: &TestNode) -> Client {
    let asked = json!({"name": "short", "duration_seconds": 1, "cluster_permissions": ["*"]});
    let (_, made) = node
        .client()
        .json("POST", &format!("{API}/apitokens"), Some(&asked))
        .unwrap();
    let token = made["token"].as_str().unwrap_or_else(|| panic!("{made}"));
    node.anonymous()
        .with_header("Authorization", &format!("ApiKey {token}"))
}

#[test]
fn ci_no_route_admits_or_leaks_to_an_unauthorized_caller() {
    let node = TestNode::start_secured(
        NODE,
        "matrix",
        &["plugins.security.sign_in.backoff_max=0ms"],
    );
    let expired = expired_token(&node);
    let created =
        json!({"aliases": {format!("{THERE}-alias"): {}}, "settings": {"number_of_replicas": 0}});
    node.must(200, "PUT", &format!("/{THERE}"), Some(&created));
    node.must(
        201,
        "PUT",
        &format!("/{THERE}/_doc/x?refresh=true"),
        Some(&json!({THERE: THERE})),
    );
    let own = json!([{"index_patterns": ["own*"], "allowed_actions": ["indices_all"]}]);
    put(
        &node,
        "roles/low",
        &json!({"cluster_permissions": ["cluster_monitor"], "index_permissions": own}),
    );
    let without_roles = user(&node, "without-roles", &[]);
    let low = user(&node, "low", &["low"]);
    let elsewhere = Authority::generate()
        .unwrap()
        .issue_client("kirk", LIMIT)
        .unwrap();
    let foreign = node.anonymous().with_certificate(&elsewhere);
    let connection = Arc::new(KeptOpen::to(&node));
    let [nobody, guesser, expired, without_roles, low] = [
        node.anonymous(),
        node.client_as("admin", PASSWORD),
        expired,
        without_roles,
        low,
    ]
    .map(|client| client.through(connection.clone()));
    eventually(LIMIT, "the token has expired", || {
        Route("GET".into(), "/").call(&expired, "").0 == 401
    });

    let sample = if std::env::var("TANDEM_ROUNDS").is_ok_and(|rounds| rounds == "full") {
        1
    } else {
        SAMPLE
    };
    let mut rows = BTreeSet::new();
    for (number, route) in Route::all().iter().enumerate() {
        if route.call(&nobody, THERE).0 != 401 {
            rows.insert(format!("{route}: open"));
            continue;
        }
        assert_eq!(
            route.call(&expired, THERE).0,
            401,
            "{route} with an expired token"
        );
        if number.is_multiple_of(sample) {
            assert_eq!(
                route.call(&guesser, THERE).0,
                401,
                "{route} with a wrong password"
            );
            // The handshake fails, or the certificate is ignored.
            assert!(
                foreign
                    .send(&route.request(THERE))
                    .ok()
                    .is_none_or(|answer| answer.status == 401),
                "{route} with a foreign certificate"
            );
        }
        rows.insert(format!(
            "{route}: {}",
            summarize(&route.call(&without_roles, THERE))
        ));
        if route.1.contains("{index}") {
            let there = route.call(&low, THERE);
            assert!(
                there.0 == 403 && there == route.call(&low, MISSING),
                "{route} with a low role: {there:?}"
            );
        }
        // Sampling threads takes half a second.
        if route.0 == "GET" && !route.1.contains("hot") {
            route.call(&low, "*");
        }
    }
    assert_eq!(
        node.must(200, "GET", &format!("/{THERE}/_doc/x"), None)["_version"],
        1
    );
    compare(&rows);
}

fn compare(rows: &BTreeSet<String>) {
    if let Ok(file) = std::env::var("TANDEM_WRITE_MATRIX") {
        return std::fs::write(
            file,
            rows.iter()
                .fold(String::new(), |text, row| text + row + "\n"),
        )
        .unwrap();
    }
    let known: BTreeSet<String> = include_str!("matrix.txt")
        .lines()
        .map(str::to_owned)
        .collect();
    let new: Vec<_> = rows.difference(&known).collect();
    let gone: Vec<_> = known.difference(rows).collect();
    assert!(
        new.is_empty() && gone.is_empty(),
        "check these rows, then put them into matrix.txt: {new:#?}\nand remove: {gone:#?}"
    );
}
