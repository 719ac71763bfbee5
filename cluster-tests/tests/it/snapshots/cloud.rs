//! Object stores that fail, and the sources of credentials. Every endpoint is a mock on the
//! loopback address.

use super::bucket::{Bucket, Request, refusal};
use super::{create_index, restore, snapshot, write};
use crate::NODE;
use serde_json::{Value, json};
use std::time::{Duration, Instant};
use tandem_cluster_tests::process::{TestNode, assert_same, free_port};
use tempfile::TempDir;

/// Starts a node that knows no credentials of the machine, and for which `services` is every
/// metadata and token service.
pub(super) fn node(
    name: &str,
    services: &Bucket,
    settings: Vec<String>,
    variables: &[(&str, &str)],
) -> TestNode {
    let mut node = TestNode::new(NODE, name, name, settings);
    for name in [
        "ACCESS_KEY_ID",
        "SECRET_ACCESS_KEY",
        "SESSION_TOKEN",
        "SHARED_CREDENTIALS_FILE",
        "CONTAINER_CREDENTIALS_RELATIVE_URI",
    ] {
        node.set_variable(&format!("AWS_{name}"), "");
    }
    for name in [
        "AWS_EC2_METADATA_SERVICE_ENDPOINT",
        "AWS_ENDPOINT_URL_STS",
        "AZURE_AUTHORITY_HOST",
    ] {
        node.set_variable(name, &services.url());
    }
    for name in ["GCE_METADATA_HOST", "GCE_METADATA_IP"] {
        node.set_variable(name, &format!("127.0.0.1:{}", services.port));
    }
    for (name, value) in [
        ("GOOGLE_APPLICATION_CREDENTIALS", ""),
        ("HOME", "/nonexistent"),
    ]
    .iter()
    .chain(variables)
    {
        node.set_variable(name, value);
    }
    node.restart();
    node
}

pub(super) fn node_with_keys(name: &str, bucket: &Bucket) -> TestNode {
    let keys = [
        ("AWS_ACCESS_KEY_ID", "key"),
        ("AWS_SECRET_ACCESS_KEY", "secret"),
    ];
    node(
        name,
        bucket,
        vec![format!("s3.client.default.endpoint={}", bucket.url())],
        &keys,
    )
}

pub(super) fn register(node: &TestNode, status: u16, kind: &str, mut settings: Value) -> String {
    settings[if kind == "azure" {
        "container"
    } else {
        "bucket"
    }] = "bucket".into();
    node.must(
        status,
        "PUT",
        "/_snapshot/r",
        Some(&json!({"type": kind, "settings": settings})),
    )
    .to_string()
}

fn file(folder: &TempDir, name: &str, text: &str) -> String {
    std::fs::write(folder.path().join(name), text).unwrap();
    folder.path().join(name).display().to_string()
}

#[test]
fn ci_a_snapshot_outlasts_damage_on_the_way_and_passing_errors() {
    let bucket = Bucket::start();
    let node = node_with_keys("cloud-faults", &bucket);
    register(
        &node,
        200,
        "s3",
        json!({"base_path": "a b/ü", "canned_acl": "private", "storage_class": "standard_ia"}),
    );
    create_index(&node, "a", 1, 0);
    write(&node, "a", 0..9, 1_100_000);
    node.must(200, "POST", "/a/_forcemerge?max_num_segments=1", None);
    let slow_for = Duration::from_secs(
        if std::env::var("TANDEM_ROUNDS").is_ok_and(|rounds| rounds == "full") {
            12
        } else {
            0
        },
    );
    let mut slow_since = None;
    let mut pending = vec!["file-", "partNumber=2", "uploadId"];
    bucket.fail(move |request| {
        if slow_since.is_none_or(|since: Instant| since.elapsed() < slow_for) {
            slow_since.get_or_insert_with(Instant::now);
            return Some(refusal(503, "SlowDown", "reduce your request rate"));
        }
        let fits = |part: &&str| {
            request.target.contains(*part)
                && !request.body.is_empty()
                && (request.method == "POST") == (*part == "uploadId")
        };
        let at = pending.iter().position(fits)?;
        if pending.remove(at) == "uploadId" {
            return Some(refusal(200, "InternalError", "try again"));
        }
        request.body[0] ^= 1;
        None
    });
    snapshot(&node, "s", "a");
    let seen = bucket.seen();
    let count = |method: &str, part: &str| {
        seen.iter()
            .filter(|head| head.starts_with(method) && head.contains(part))
            .count()
    };
    assert_eq!(
        (count("POST", "uploadId"), count("PUT", "partNumber=2")),
        (2, 2),
        "{seen:#?}"
    );
    for head in &seen {
        let creates =
            (head.starts_with("PUT") && !head.contains("partNumber")) || head.contains("?uploads");
        assert_eq!(
            (
                head.contains("x-amz-acl: private"),
                head.contains("x-amz-storage-class: STANDARD_IA")
            ),
            (creates, creates),
            "{head}"
        );
    }
    assert_eq!(
        count("PUT", "content-md5;"),
        count("PUT", "/bucket/a%20b/%C3%BC/tandem/"),
        "the checksum is signed"
    );
    assert_eq!(
        node.must(200, "POST", "/_snapshot/r/s/_verify", None)["intact"],
        true
    );
    assert_eq!(restore(&node, "s", "b"), 0);
    assert_same(&node.documents("b"), &node.documents("a"));
}

#[test]
fn ci_a_store_that_cannot_hold_snapshots_is_refused_in_its_own_words() {
    let bucket = Bucket::start();
    let node = node_with_keys("cloud-refusals", &bucket);
    for (part, answer, reason) in [
        (
            "list-type",
            refusal(403, "AccessDenied", "no s3:ListBucket for you"),
            "[AccessDenied] no s3:ListBucket for you",
        ),
        (
            "list-type",
            (200, "<ListBucketResult></ListBucketResult>".to_owned()),
            "does not list a file that was just written",
        ),
        (
            "/",
            refusal(301, "PermanentRedirect", "use the other region"),
            "use the other region",
        ),
        (
            "/",
            refusal(404, "NoSuchBucket", "there is no such bucket"),
            "there is no such bucket",
        ),
    ] {
        bucket.fail(move |request| request.target.contains(part).then(|| answer.clone()));
        let refused = register(&node, 500, "s3", json!({}));
        assert!(
            refused.contains(reason) && !refused.contains("marker-token"),
            "{refused}"
        );
    }
}

#[test]
fn ci_the_expected_owner_goes_with_every_request_and_the_kms_context_with_every_new_object() {
    let bucket = Bucket::start();
    let node = node_with_keys("cloud-owner", &bucket);
    bucket.fail(|request| {
        (request.header("x-amz-expected-bucket-owner") == "222222222222")
            .then(|| refusal(403, "AccessDenied", "not theirs"))
    });
    assert!(
        register(
            &node,
            500,
            "s3",
            json!({"expected_bucket_owner": "222222222222"})
        )
        .contains("not theirs")
    );
    create_index(&node, "a", 1, 0);
    bucket.seen();
    for context in [json!(r#"{"a":"b"}"#), json!({"a": "b"})] {
        let settings = json!({
            "expected_bucket_owner": "111111111111", "server_side_encryption_type": "aws:kms",
            "server_side_encryption_encryption_context": context, "server_side_encryption_bucket_key_enabled": false,
        });
        register(&node, 200, "s3", settings);
        snapshot(&node, "s", "a");
        node.must(200, "DELETE", "/_snapshot/r/s", None);
    }
    for head in bucket.seen() {
        assert!(
            head.contains("x-amz-expected-bucket-owner: 111111111111")
                && head.contains(";x-amz-expected-bucket-owner"),
            "{head}"
        );
        for part in [
            "encryption-context: eyJhIjoiYiJ9",
            "bucket-key-enabled: false",
        ] {
            assert_eq!(head.contains(part), head.starts_with("PUT"), "{head}");
        }
    }
}

/// Hands out credentials whose key names the service that was asked.
fn hand_out(request: &mut Request) -> Option<(u16, String)> {
    let expiry = "2099-01-01T00:00:00Z";
    let of_role = |key: &str| {
        json!({"AccessKeyId": key, "SecretAccessKey": "s", "Token": "t", "Expiration": expiry})
            .to_string()
    };
    let token = |token: &str| {
        json!({"access_token": token, "expires_in": 3_600, "expires_on": "4070908800"}).to_string()
    };
    let target = request.target.as_str();
    let body = if target.contains("WebIdentityToken=from-file") && target.contains("RoleArn=backup")
    {
        let keys = format!(
            "<AccessKeyId>web</AccessKeyId><SecretAccessKey>s</SecretAccessKey><Expiration>{expiry}</Expiration>"
        );
        let result = format!("<Credentials><SessionToken>t</SessionToken>{keys}</Credentials>");
        format!(
            "<Response><AssumeRoleWithWebIdentityResult>{result}</AssumeRoleWithWebIdentityResult></Response>"
        )
    } else if target == "/pod" && request.header("authorization") == "from-file" {
        of_role("container")
    } else if target.ends_with("/api/token") || target.ends_with("/security-credentials/") {
        "role".to_owned()
    } else if target.ends_with("/security-credentials/role") {
        of_role("instance")
    } else if target.starts_with("/computeMetadata/") || target.starts_with("/msi") {
        token("instance")
    } else if target.starts_with("/tenant/oauth2") {
        token("web")
    } else {
        return Some(refusal(403, "AccessDenied", "unknown"));
    };
    Some((200, body))
}

#[test]
fn ci_a_role_is_used_only_where_the_settings_ask_for_it() {
    let bucket = Bucket::start();
    let services = Bucket::start();
    let folder = tempfile::tempdir().unwrap();
    services.fail(hand_out);
    let token = file(&folder, "token", "from-file");
    let pod = format!("{}/pod", services.url());
    let roles = [
        ("s3", "web_identity", "Credential=web/"),
        ("s3", "container", "Credential=container/"),
        ("s3", "instance", "Credential=instance/"),
        ("gcs", "instance", "Bearer instance"),
        ("azure", "web_identity", "Bearer web"),
        ("azure", "instance", "Bearer instance"),
    ];
    let mut settings = Vec::new();
    for (kind, client) in roles
        .iter()
        .map(|role| (role.0, role.1))
        .chain(["s3", "gcs", "azure"].map(|kind| (kind, "default")))
    {
        let mut set =
            |key: &str, value: &str| settings.push(format!("{kind}.client.{client}.{key}={value}"));
        set("endpoint", &bucket.url());
        if client != "default" {
            set("credentials_source", client);
        }
        if kind == "azure" {
            set("account", "account");
            set("metadata_endpoint", &format!("{}/msi", services.url()));
        }
    }
    let variables = [
        ("AWS_WEB_IDENTITY_TOKEN_FILE", token.as_str()),
        ("AWS_ROLE_ARN", "backup"),
        ("AWS_CONTAINER_CREDENTIALS_FULL_URI", pod.as_str()),
        ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", token.as_str()),
        ("AZURE_FEDERATED_TOKEN_FILE", token.as_str()),
        ("AZURE_CLIENT_ID", "client"),
        ("AZURE_TENANT_ID", "tenant"),
    ];
    let node = node("cloud-roles", &services, settings, &variables);
    for kind in ["s3", "gcs", "azure"] {
        assert!(
            register(&node, 500, kind, json!({}))
                .contains(&format!("{kind}.client.default.credentials_file"))
        );
    }
    assert_eq!((services.seen(), bucket.seen()), (Vec::new(), Vec::new()));

    bucket.fail(|_| Some(refusal(403, "AccessDenied", "seen")));
    for (kind, client, authorization) in roles {
        let refused = register(&node, 500, kind, json!({"client": client}));
        let seen = bucket.seen();
        assert!(
            seen.len() == 1 && seen[0].contains(authorization) && seen[0].contains("content-md5"),
            "{kind} {client}: {refused} {seen:?}"
        );
    }
}

#[test]
fn ci_google_cloud_storage_and_s3_are_reached_through_a_proxy() {
    let proxy = Bucket::start();
    let services = Bucket::start();
    let folder = tempfile::tempdir().unwrap();
    services.fail(hand_out);
    let closed = format!("http://127.0.0.1:{}", free_port());
    let password = file(&folder, "proxy", "ann:hush\n");
    let own = [
        format!("endpoint={closed}"),
        "credentials_source=instance".to_owned(),
        "proxy.host=127.0.0.1".to_owned(),
        format!("proxy.port={}", proxy.port),
        format!("proxy.credentials_file={password}"),
    ];
    let settings = ["s3", "gcs"]
        .iter()
        .flat_map(|kind| {
            own.iter()
                .map(move |setting| format!("{kind}.client.default.{setting}"))
        })
        .collect();
    let node = node("cloud-proxy", &services, settings, &[]);
    create_index(&node, "a", 1, 0);
    write(&node, "a", 0..5, 100);
    for kind in ["s3", "gcs"] {
        register(&node, 200, kind, json!({"base_path": kind}));
        snapshot(&node, "s", "a");
        assert_eq!(restore(&node, "s", kind), 0);
        assert_same(&node.documents(kind), &node.documents("a"));
        node.must(200, "DELETE", "/_snapshot/r/s", None);
    }
    // The metadata service is not among them.
    for head in proxy.seen() {
        assert!(
            head.contains(&format!(" {closed}/bucket"))
                && head.contains("proxy-authorization: Basic YW5uOmh1c2g="),
            "{head}"
        );
    }
}
