//! Signing in without a password: OpenID Connect, certificates, proxies, anonymous access and
//! impersonation.

use super::provider::{Key, Provider};
use super::{AUTHINFO, LIMIT, NODE, api, audited, get, has, user, who};
use serde_json::{Value, json};
use std::sync::atomic::Ordering;
use std::time::Instant;
use tandem_cluster_tests::process::{TestNode, eventually};

pub(super) fn configure(node: &TestNode, status: u16, path: &str, value: Value) {
    let patch = json!([{"op": "add", "path": format!("/config/dynamic/{path}"), "value": value}]);
    node.must(status, "PATCH", &api("securityconfig"), Some(&patch));
}

pub(super) fn domain(kind: &str, config: Value) -> Value {
    json!({"http_authenticator": {"type": kind, "challenge": false, "config": config}, "authentication_backend": {"type": "noop"}})
}

#[test]
fn tokens_of_an_openid_provider_sign_in_and_its_keys_can_change() {
    let node = TestNode::start_secured(NODE, "openid", &[]);
    let first = Key::new("first");
    let second = Key::new("second");
    let provider = Provider::start(&first);
    let url = provider.discovery_url();
    let config = json!({"openid_connect_url": url, "roles_key": "groups", "required_audience": "search", "jwt_url_parameter": "jwt"});
    configure(&node, 200, "authc/openid", domain("openid", config));
    let bearer = |key: &Key, claims: &Value| {
        node.anonymous()
            .with_header("authorization", &format!("Bearer {}", key.token(claims)))
    };
    let good = json!({"sub": "ann", "iss": provider.url, "aud": "search", "groups": ["readall"], "exp": 99_999_999_999_u64});
    assert_eq!(
        bearer(&first, &good).must(200, "GET", AUTHINFO, None)["roles"],
        json!(["readall"])
    );
    assert_eq!(
        get(
            &node.anonymous(),
            &format!("/_search?size=0&jwt={}", first.token(&good))
        )
        .status,
        200
    );
    assert_eq!(
        who(&bearer(
            &first,
            &json!({"sub": "ann", "iss": provider.url, "aud": "search", "exp": 1})
        )),
        "401"
    );
    assert_eq!(
        who(&bearer(
            &first,
            &json!({"sub": "ann", "iss": provider.url, "aud": "mail"})
        )),
        "401"
    );
    assert_eq!(who(&bearer(&Key::new("first"), &good)), "401");
    assert_eq!(provider.fetches.load(Ordering::Relaxed), 1);

    let start = Instant::now();
    assert!((0..20).all(|_| who(&bearer(&second, &good)) == "401"));
    assert!(
        provider.fetches.load(Ordering::Relaxed) <= 2 + start.elapsed().as_secs(),
        "an unknown key is asked for once a second"
    );
    *provider.published.lock().unwrap() = second.public();
    eventually(LIMIT, "the new key is fetched", || {
        who(&bearer(&second, &good)) == "ann"
    });
    assert_eq!(
        [who(&bearer(&first, &good)), who(&node.client())],
        ["401", "admin"]
    );
    assert!(has(
        &audited(&node, "FAILED_LOGIN"),
        "audit_reason",
        "[openid]: the token has expired"
    ));
    assert!(!node.log().contains("eyJ"), "a token is in the log");
}

#[test]
fn certificates_proxies_anonymous_access_and_impersonation_work_only_once_configured() {
    let settings = [
        "plugins.security.authcz.admin_dn=CN=kirk,OU=client,O=Tandem",
        "plugins.security.authcz.rest_impersonation_user.admin=[a*]",
    ];
    let node = TestNode::start_secured(NODE, "domains", &settings);
    let holder = |name: &str| {
        node.anonymous()
            .with_certificate(&node.client_certificate(name))
    };
    let proxied = node
        .anonymous()
        .with_header("x-forwarded-for", "192.0.2.7")
        .with_header("x-proxy-user", "pat");
    assert_eq!(
        [who(&holder("spock")), who(&proxied), who(&node.anonymous())],
        ["401"; 3]
    );
    holder("kirk").must(200, "GET", &api("nodesdn"), None);
    assert_eq!(
        holder("kirk").must(200, "GET", "/_plugins/_security/whoami", None)["is_admin"],
        true
    );

    configure(&node, 400, "authc/tickets", domain("kerberos", json!({})));
    configure(&node, 400, "authc", json!({}));
    configure(
        &node,
        200,
        "authc/certificates",
        domain(
            "clientcert",
            json!({"username_attribute": "cn", "roles_attribute": "ou"}),
        ),
    );
    let spock = holder("spock").must(200, "GET", AUTHINFO, None);
    assert_eq!(
        (&spock["user_name"], &spock["backend_roles"]),
        (&json!("spock"), &json!(["client"]))
    );
    configure(
        &node,
        200,
        "authc/certificates/http_authenticator/config/skip_users",
        json!(["CN=spock,*"]),
    );
    assert_eq!(
        [who(&holder("spock")), who(&holder("uhura"))],
        ["401", "uhura"]
    );

    configure(
        &node,
        200,
        "http/xff",
        json!({"enabled": true, "internalProxies": r"10\.0\.0\.1"}),
    );
    configure(&node, 200, "authc/proxy", domain("proxy", json!({})));
    assert_eq!(who(&proxied), "401");
    configure(
        &node,
        200,
        "http/xff/internalProxies",
        json!(r"127\.0\.0\.1"),
    );
    let pat = proxied.must(200, "GET", AUTHINFO, None);
    assert!(
        pat["user_name"] == "pat"
            && pat["remote_address"]
                .as_str()
                .unwrap()
                .starts_with("192.0.2.7:"),
        "{pat}"
    );

    configure(&node, 200, "http/anonymous_auth_enabled", json!(true));
    assert_eq!(
        [
            who(&node.anonymous()),
            who(&node.client_as("admin", "wrong"))
        ],
        ["opendistro_security_anonymous", "401"]
    );
    assert_eq!(get(&node.anonymous(), "/").status, 403);

    let header = "opendistro_security_impersonate_as";
    let ann = user(&node, "ann", &[]);
    assert_eq!(who(&node.client().with_header(header, "ann")), "ann");
    assert_eq!(
        [
            who(&node.client().with_header(header, "bob")),
            who(&ann.with_header(header, "admin"))
        ],
        ["403"; 2]
    );
    assert!(has(
        &audited(&node, "AUTHENTICATED"),
        "audit_request_initiating_user",
        "admin"
    ));
    assert_eq!(
        who(&node.client().with_header("_opendistro_security_user", "x")),
        "403"
    );

    node.must(
        200,
        "PUT",
        &api("authfailurelisteners/hosts"),
        Some(&json!({"type": "ip", "allowed_tries": 2})),
    );
    let guesser = node
        .client_as("admin", "wrong")
        .with_header("x-forwarded-for", "192.0.2.7");
    assert_eq!(
        [(); 3].map(|()| get(&guesser, "/").text()),
        [
            "Unauthorized",
            "Unauthorized",
            "Authentication finally failed"
        ]
    );
    assert_eq!([who(&proxied), who(&node.client())], ["401", "admin"]);
}
