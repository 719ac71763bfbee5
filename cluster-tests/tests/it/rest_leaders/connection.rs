//! Where a connection in `rest` mode may lead, and how it signs in.

use super::{API, await_equal, connection, create, start, write};
use crate::NODE;
use serde_json::json;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use tandem_cluster_tests::process::{ADMIN_PASSWORD, TestNode};

#[test]
fn ci_a_secured_leader_is_followed_by_a_reader_with_a_password_or_a_certificate() {
    let leader = TestNode::start_secured(
        NODE,
        "rest-secured-leader",
        &["plugins.security.authcz.admin_dn=CN=admin,OU=client,O=Tandem"],
    );
    create(&leader, "shop", 1);
    write(&leader, "shop", 0..30, 7);
    let indices = [
        "indices:data/read/search*",
        "indices:data/read/get",
        "indices:monitor/stats",
        "indices:admin/get",
    ];
    let role = json!({
        "cluster_permissions": ["cluster:monitor/main", "cluster:monitor/state"],
        "index_permissions": [{"index_patterns": ["shop"], "allowed_actions": indices}],
    });
    let password = format!("{ADMIN_PASSWORD}-of-another");
    leader.must(
        201,
        "PUT",
        "/_plugins/_security/api/roles/follower",
        Some(&role),
    );
    let user = json!({"password": password, "opendistro_security_roles": ["follower"]});
    leader.must(
        201,
        "PUT",
        "/_plugins/_security/api/internalusers/tandem",
        Some(&user),
    );

    let folder = tempfile::tempdir().unwrap();
    let issued = leader.client_certificate("admin");
    let file = |name: &str, text: &str| {
        std::fs::write(folder.path().join(name), text).unwrap();
        folder.path().join(name).display().to_string()
    };
    let mut settings = connection(&leader);
    let url = leader.url();
    let authority = leader.ca_file().display().to_string();
    settings.extend(
        [
            format!("old.ssl.certificate_authorities={authority}"),
            "old.username=tandem".to_owned(),
            format!(
                "old.password_file={}",
                file("password", &format!("{password}\n"))
            ),
            format!("certified.url={url}"),
            format!("certified.ssl.certificate_authorities={authority}"),
            format!(
                "certified.ssl.certificate={}",
                file("certificate", &issued.certificate)
            ),
            format!("certified.ssl.key={}", file("key", &issued.key)),
            format!("untrusted.url={url}"),
        ]
        .map(|setting| format!("cluster.remote.{setting}")),
    );
    let mut follower = TestNode::new(NODE, "rest-secured", "rest-secured", settings);
    follower.restart();
    start(&follower, "shop");
    write(&leader, "shop", 0..30, 4);
    await_equal(&leader, &follower, "shop");

    let info = follower.must(200, "GET", "/_remote/info", None);
    assert_eq!(
        ["old", "certified", "untrusted"].map(|alias| info[alias]["connected"].clone()),
        [true, true, false],
        "{info}"
    );
    assert!(
        !format!(
            "{info}{}{}",
            follower.must(200, "GET", "/_nodes/settings", None),
            follower.log()
        )
        .contains(&password)
    );
}

#[test]
fn a_token_or_a_signature_is_sent_and_no_request_can_change_where_to() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let folder = tempfile::tempdir().unwrap();
    let address = listener.local_addr().unwrap();
    let token = folder.path().join("token");
    std::fs::write(&token, "hunter2\n").unwrap();
    let settings = [
        format!("keyed.url=http://{address}/prefix"),
        format!("keyed.token_file={}", token.display()),
        "keyed.token_type=ApiKey".to_owned(),
        format!("amazon.url=http://{address}"),
        "amazon.aws.region=eu-west-1".to_owned(),
    ];
    let mut node = TestNode::new(
        NODE,
        "rest-signed",
        "rest-signed",
        settings
            .map(|setting| format!("cluster.remote.{setting}"))
            .into(),
    );
    node.set_variable("AWS_ACCESS_KEY_ID", "KEY");
    node.set_variable("AWS_SECRET_ACCESS_KEY", "secret");
    node.restart();
    // Refuses each request by quoting it.
    let server = std::thread::spawn(move || {
        for socket in listener.incoming().take(2) {
            let mut socket = socket.unwrap();
            let head: Vec<String> = BufReader::new(&socket)
                .lines()
                .map(Result::unwrap)
                .take_while(|line| !line.is_empty())
                .collect();
            let quoted = head
                .iter()
                .filter(|line| line.starts_with("GET") || line.starts_with("authorization"))
                .cloned()
                .collect::<String>();
            write!(
                socket,
                "HTTP/1.1 401 X\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{quoted}",
                quoted.len()
            )
            .unwrap();
        }
    });
    let refusal = |alias: &str| {
        let body = json!({"leader_alias": alias, "leader_index": "shop"});
        node.must(401, "PUT", &format!("{API}/shop/_start"), Some(&body))["error"]["reason"]
            .as_str()
            .unwrap()
            .to_owned()
    };
    assert_eq!(
        refusal("keyed"),
        "the remote cluster answered [401] GET /prefix/ HTTP/1.1authorization: <<>>"
    );
    let signed = refusal("amazon");
    assert!(
        signed.contains("authorization: AWS4-HMAC-SHA256 Credential=KEY/")
            && signed.contains("/eu-west-1/es/aws4_request"),
        "{signed}"
    );
    server.join().unwrap();

    for (key, value) in [
        ("keyed.url", "http://127.0.0.1:1"),
        ("keyed.seeds", "127.0.0.1:1"),
        ("keyed.mode", "proxy"),
        ("other.mode", "rest"),
    ] {
        node.must(
            400,
            "PUT",
            "/_cluster/settings",
            Some(&json!({"persistent": {(format!("cluster.remote.{key}")): value}})),
        );
    }
}
