//! OpenID Connect in operation: a provider that is down, mistakes in its domain, and what the
//! console learns of it.

use super::domains::{configure, domain};
use super::provider::{Key, Provider};
use super::{LIMIT, NODE, get, who};
use crate::cli::findings;
use crate::protect::{Clusters, GROUP, wait_until_leading, wait_until_ready};
use serde_json::{Value, json};
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use tandem_cluster_tests::process::{TestNode, eventually};

const CONFIG: &str = "authc/sso/http_authenticator/config";

fn user_of(node: &TestNode, key: &Key, claims: &Value) -> String {
    who(&node
        .anonymous()
        .with_header("authorization", &format!("Bearer {}", key.token(claims))))
}

/// Returns the user and the reason of each line of the log about missing roles.
fn missing_roles(node: &TestNode) -> Vec<(String, String)> {
    let log = node.log();
    let lines = log
        .lines()
        .filter(|line| line.contains("gives its user no roles"))
        .map(|line| serde_json::from_str::<Value>(line).unwrap());
    lines
        .map(|line| {
            ["user", "reason"]
                .map(|name| line["fields"][name].as_str().unwrap().to_owned())
                .into()
        })
        .collect()
}

fn key_file(node: &TestNode) -> Option<PathBuf> {
    let files = std::fs::read_dir(node.data().join("security/provider-keys")).ok()?;
    files.map(|file| file.unwrap().path()).find(|path| {
        path.extension()
            .is_some_and(|extension| extension == "json")
    })
}

/// Restarts a node as if it had been stopped for this long.
fn restart_after_hours(node: &mut TestNode, hours: i64) {
    node.kill();
    let file = key_file(node).unwrap();
    let mut stored: Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    stored["fetched_at_millis"] =
        json!(stored["fetched_at_millis"].as_i64().unwrap() - hours * 3_600_000);
    std::fs::write(file, stored.to_string()).unwrap();
    node.restart();
}

#[test]
fn keys_are_fetched_without_a_token_and_outlast_restarts_for_a_day() {
    let mut node = TestNode::start_secured(NODE, "kept-keys", &[]);
    let key = Key::new("first");
    let provider = Provider::start(&key);
    let ann = json!({"sub": "ann", "iss": provider.url});
    configure(
        &node,
        200,
        "authc/sso",
        domain(
            "openid",
            json!({"openid_connect_url": provider.discovery_url(), "no_audience": true}),
        ),
    );
    eventually(LIMIT, "the keys are stored", || key_file(&node).is_some());

    provider.is_down.store(true, Ordering::Relaxed);
    restart_after_hours(&mut node, 23);
    assert_eq!(user_of(&node, &key, &ann), "ann");
    assert_eq!(
        user_of(&node, &key, &json!({"sub": "ann", "iss": "other"})),
        "401",
        "the issuer is stored with the keys"
    );
    configure(&node, 200, &format!("{CONFIG}/roles_key"), json!("groups"));
    assert_eq!(
        user_of(&node, &key, &ann),
        "ann",
        "a change of the domain keeps its keys"
    );
    configure(
        &node,
        200,
        &format!("{CONFIG}/openid_connect_url"),
        json!(format!("{}/other", provider.url)),
    );
    assert_eq!(
        user_of(&node, &key, &ann),
        "401",
        "another provider does not get them"
    );
    configure(
        &node,
        200,
        &format!("{CONFIG}/openid_connect_url"),
        json!(provider.discovery_url()),
    );

    restart_after_hours(&mut node, 2);
    assert_eq!(user_of(&node, &key, &ann), "401");
}

#[test]
fn the_console_and_the_log_know_the_domain() {
    let node = TestNode::start_secured(NODE, "single-sign-on", &[]);
    let key = Key::new("first");
    let provider = Provider::start(&key);
    let config = json!({"openid_connect_url": provider.discovery_url(), "roles_key": "realm_access.roles", "console_client_id": "search",
        "no_audience": true});
    configure(&node, 200, "authc/sso", domain("openid", config));

    // A name cannot begin a line of its own, and a user is logged once.
    let claims =
        json!({"sub": "ann\nforged", "iss": provider.url, "realm_access": {"roles": ["unmapped"]}});
    let lines = || missing_roles(&node);
    assert!((0..3).all(|_| user_of(&node, &key, &claims) == "ann\nforged"));
    eventually(LIMIT, "the cause is logged", || !lines().is_empty());
    configure(
        &node,
        200,
        &format!("{CONFIG}/roles_key"),
        json!(["realm_access", "roles"]),
    );
    assert_eq!(
        user_of(
            &node,
            &key,
            &json!({"sub": "bob", "iss": provider.url, "realm_access": {"roles": ["readall"]}})
        ),
        "bob"
    );
    user_of(&node, &key, &claims);
    eventually(LIMIT, "the next cause is logged", || {
        lines()
            .iter()
            .any(|(_, reason)| reason.contains("unmapped"))
    });
    let logged = lines();
    assert!(
        logged.len() == 2
            && logged[0].0 == "ann\nforged"
            && logged[0].1.contains(r#"["realm_access", "roles"]"#),
        "{logged:?}"
    );

    let offered =
        node.anonymous().must(200, "GET", "/_console/config", None)["single_sign_on"][0].take();
    assert_eq!(
        (&offered["client_id"], &offered["provider"]["issuer"]),
        (&json!("search"), &json!(provider.url))
    );
    let page = get(
        &node.anonymous(),
        "/_console?code=a&state=b&session_state=c",
    );
    assert!(
        page.status == 200
            && page
                .header("content-security-policy")
                .unwrap()
                .ends_with(&format!("'self' {}", provider.url))
    );
}

#[test]
fn a_token_must_have_the_issuer_of_the_discovery_document_and_a_new_domain_an_audience() {
    let node = TestNode::start_secured(NODE, "issuers", &[]);
    let key = Key::new("first");
    let provider = Provider::start(&key);
    let config =
        json!({"openid_connect_url": provider.discovery_url(), "required_audience": "search"});
    configure(&node, 200, "authc/sso", domain("openid", config));
    let user_from = |issuer: Value| {
        user_of(
            &node,
            &key,
            &json!({"sub": "ann", "aud": "search", "iss": issuer}),
        )
    };

    assert_eq!(user_from(json!(provider.url)), "ann");
    for issuer in [
        json!("https://stranger.example"),
        json!(format!("{}/tenant", provider.url)),
        json!(null),
        json!(7),
    ] {
        assert_eq!(user_from(issuer.clone()), "401", "{issuer}");
    }
    assert!(findings(&node, "token_issuer").is_empty());
    assert!(
        json!(findings(&node, "foreign_issuer"))
            .to_string()
            .contains("[https://stranger.example]")
    );

    configure(
        &node,
        200,
        &format!("{CONFIG}/required_issuer"),
        json!(["https://stranger.example", "https://other.example"]),
    );
    assert_eq!(user_from(json!("https://stranger.example")), "ann");
    assert_eq!(user_from(json!(provider.url)), "401");
    assert!(findings(&node, "foreign_issuer").is_empty());

    configure(
        &node,
        400,
        "authc/sso",
        domain(
            "openid",
            json!({"openid_connect_url": provider.discovery_url()}),
        ),
    );
    configure(
        &node,
        400,
        "authc/keys",
        domain(
            "jwt",
            json!({"jwks_uri": format!("{}/keys", provider.url), "no_audience": true}),
        ),
    );
    configure(
        &node,
        200,
        "authc/sso",
        domain(
            "openid",
            json!({"openid_connect_url": provider.discovery_url(), "no_audience": true}),
        ),
    );
    assert_eq!(
        user_of(&node, &key, &json!({"sub": "ann", "iss": provider.url})),
        "ann"
    );
    assert_eq!(
        user_from(json!(provider.url)),
        "401",
        "a token with an audience is meant for another application"
    );
}

#[test]
fn ci_a_standby_is_ready_only_with_keys_and_accepts_tokens_when_the_provider_is_lost_with_the_leader()
 {
    let mut clusters = Clusters::start(TestNode::secure);
    let key = Key::new("first");
    let provider = Provider::start(&key);
    clusters.protect("--without-standby stop").ends_with(0);

    provider.is_down.store(true, Ordering::Relaxed);
    configure(
        &clusters.east,
        200,
        "authc/sso",
        domain(
            "openid",
            json!({"openid_connect_url": provider.discovery_url(), "no_audience": true}),
        ),
    );
    eventually(LIMIT, "readiness reports the lack of keys", || {
        let readiness = clusters
            .west
            .must(200, "GET", &format!("{GROUP}/_readiness"), None);
        readiness["ready"] == false && readiness["trials"]["failed"][0]["trial"] == "sign_in_keys"
    });
    provider.is_down.store(false, Ordering::Relaxed);
    wait_until_ready(&clusters.west.client());

    provider.is_down.store(true, Ordering::Relaxed);
    clusters.east.kill();
    wait_until_leading(&clusters.west.client());
    assert_eq!(
        user_of(
            &clusters.west,
            &key,
            &json!({"sub": "ann", "iss": provider.url})
        ),
        "ann"
    );
    clusters.west.kill();
    clusters.west.restart();
    assert_eq!(
        user_of(
            &clusters.west,
            &key,
            &json!({"sub": "ann", "iss": provider.url})
        ),
        "ann"
    );
}

#[test]
fn ci_tokens_are_accepted_while_only_the_address_for_the_console_is_unreachable() {
    let node = TestNode::start_secured(NODE, "keys-without-discovery", &[]);
    let key = Key::new("first");
    let internal = Provider::start(&key);
    let public = Provider::start(&key);
    public.is_down.store(true, Ordering::Relaxed);
    let config = json!({"jwks_uri": format!("{}/keys", internal.url), "openid_connect_url": public.discovery_url(), "console_client_id": "a",
        "required_issuer": public.url, "no_audience": true});
    configure(&node, 200, "authc/sso", domain("openid", config));
    assert_eq!(
        user_of(&node, &key, &json!({"sub": "ann", "iss": public.url})),
        "ann"
    );
}
