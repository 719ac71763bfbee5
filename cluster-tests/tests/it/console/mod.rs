//! What a browser gets from a node: the console's files, its policy, and CORS.
//! `scripts/check/console-check.sh` tests the pages themselves.

mod doctor;
mod foreign;
mod history;

use crate::NODE;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster_tests::client::{Client, Request, Response};
use tandem_cluster_tests::process::{TestNode, eventually};

const LIMIT: Duration = Duration::from_secs(60);
const WEST: &str = "https://west-1.example:9200";
const ELSEWHERE: (&str, &str) = ("Origin", "https://elsewhere.example");
const ALLOW_ORIGIN: &str = "access-control-allow-origin";

fn send(client: &Client, method: &str, target: &str, headers: &[(&str, &str)]) -> Response {
    let headers = headers
        .iter()
        .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
        .collect();
    client
        .send(&Request {
            method: method.into(),
            target: target.into(),
            headers,
            ..Request::default()
        })
        .unwrap()
}

fn preflight(client: &Client, origin: &str) -> Response {
    send(
        client,
        "OPTIONS",
        "/a/_doc/1",
        &[("Origin", origin), ("Access-Control-Request-Method", "PUT")],
    )
}

fn set_clusters(node: &TestNode, status: u16, urls: &Value) {
    node.must(
        status,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {"console.clusters": urls}})),
    );
}

#[test]
fn a_secured_node_serves_only_the_pages_without_authentication() {
    let node = TestNode::start_secured(NODE, "console-secured", &[]);
    let nobody = node.anonymous();
    let admin = node.client();
    let page = send(&nobody, "GET", "/_console/", &[]);
    assert_eq!(
        (page.status, page.header("content-type")),
        (200, Some("text/html; charset=UTF-8"))
    );
    let policy = page.header("content-security-policy").unwrap();
    assert!(
        policy.starts_with("default-src 'none'")
            && policy.ends_with("connect-src 'self'")
            && !policy.contains("unsafe"),
        "{policy}"
    );

    let html = page.text();
    let files: Vec<&str> = html
        .split('"')
        .filter(|part| part.starts_with("/_console/"))
        .collect();
    assert_eq!(files.len(), 3, "{html}");
    for file in files {
        let plain = send(&nobody, "GET", file, &[]);
        let packed = send(&nobody, "GET", file, &[("Accept-Encoding", "gzip")]);
        assert_eq!(
            (plain.status, plain.header("content-encoding")),
            (200, None),
            "{file}"
        );
        assert!(
            !plain.body.is_empty() && plain.body == packed.body,
            "{file}"
        );
        assert!(plain.header("cache-control").unwrap().contains("immutable"));
        let again = send(
            &nobody,
            "GET",
            file,
            &[("If-None-Match", plain.header("etag").unwrap())],
        );
        assert_eq!((again.status, again.body.len()), (304, 0), "{file}");
    }
    let config = nobody.must(200, "GET", "/_console/config", None);
    assert!(
        config["secured"] == true && !config.to_string().contains("console-secured"),
        "{config}"
    );
    for closed in [
        "/_console/settings",
        "/_console/_search",
        "/_console/_doc/1",
        "/_console/config/_mapping",
        "/",
    ] {
        assert_eq!(send(&nobody, "GET", closed, &[]).status, 401, "{closed}");
    }
    assert_eq!(
        send(&admin, "GET", "/_console/console-0.js", &[]).status,
        404
    );
    assert!(
        send(&admin, "GET", "/_console/settings", &[])
            .text()
            .contains("console.clusters")
    );

    // The console must not trigger the browser's own password prompt.
    assert!(
        send(&nobody, "GET", "/", &[])
            .header("www-authenticate")
            .is_some()
    );
    let refused = send(
        &nobody,
        "GET",
        "/",
        &[("X-Requested-With", "tandem-console")],
    );
    assert_eq!(
        (refused.status, refused.header("www-authenticate")),
        (401, None)
    );

    // Another site cannot use credentials that the browser adds by itself.
    assert_eq!(send(&admin, "POST", "/_refresh", &[ELSEWHERE]).status, 403);
    assert_eq!(
        send(
            &admin,
            "POST",
            "/_refresh",
            &[("Origin", node.url().as_str())]
        )
        .status,
        200
    );
    assert_eq!(
        send(
            &admin,
            "POST",
            "/_refresh",
            &[ELSEWHERE, ("Sec-Fetch-Site", "same-origin")]
        )
        .status,
        200
    );
    assert_eq!(
        send(&admin, "GET", "/", &[ELSEWHERE]).header(ALLOW_ORIGIN),
        None
    );
    assert_eq!(preflight(&nobody, ELSEWHERE.1).header(ALLOW_ORIGIN), None);

    for wrong in ["*", "west-1:9200", "https://a; script-src *"] {
        set_clusters(&node, 400, &json!([wrong]));
    }
    set_clusters(&node, 200, &json!([format!("{WEST}/")]));
    eventually(LIMIT, "west may ask", || {
        preflight(&nobody, WEST).header(ALLOW_ORIGIN) == Some(WEST)
    });
    let changed = send(
        &nobody,
        "GET",
        "/_console",
        &[("If-None-Match", page.header("etag").unwrap())],
    );
    assert!(
        changed.status == 200
            && changed
                .header("content-security-policy")
                .unwrap()
                .ends_with(WEST)
    );
    let asked = send(&nobody, "GET", "/", &[("Origin", WEST)]);
    assert_eq!(
        (
            asked.status,
            asked.header(ALLOW_ORIGIN),
            asked.header("access-control-allow-credentials")
        ),
        (401, Some(WEST), None)
    );
    set_clusters(&node, 200, &Value::Null);
    eventually(LIMIT, "west may no longer ask", || {
        preflight(&nobody, WEST).header(ALLOW_ORIGIN).is_none()
    });
}

#[test]
fn the_cors_settings_let_their_origins_in_and_keep_others_out() {
    let settings = [
        "http.cors.enabled=true",
        "http.cors.allow-origin=/https://app[0-9][.]example/",
        "http.cors.allow-credentials=true",
    ];
    let node = TestNode::start_with(NODE, "console-cors", &settings);
    let client = node.client();
    let app = "https://app1.example";
    let asked = preflight(&client, app);
    assert_eq!(
        (
            asked.status,
            asked.header(ALLOW_ORIGIN),
            asked.header("access-control-max-age")
        ),
        (200, Some(app), Some("1728000"))
    );
    assert_eq!(
        asked.header("access-control-allow-methods"),
        Some("OPTIONS,HEAD,GET,POST,PUT,DELETE")
    );
    let got = send(&client, "GET", "/", &[("Origin", app)]);
    assert_eq!(
        (
            got.status,
            got.header(ALLOW_ORIGIN),
            got.header("access-control-allow-credentials")
        ),
        (200, Some(app), Some("true"))
    );
    assert_eq!(preflight(&client, "https://app1.example.org").status, 403);
    assert_eq!(send(&client, "PUT", "/a", &[ELSEWHERE]).status, 403);
    assert_eq!(send(&client, "HEAD", "/a", &[]).status, 404);
    assert_eq!(
        send(&client, "GET", "/", &[("Origin", node.url().as_str())]).status,
        200
    );
}
