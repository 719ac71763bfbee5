//! The first start of a secured cluster: the certificate authority, the password, join tokens and
//! certificate renewal.

use super::{LIMIT, Load, refuses, tandem};
use crate::NODE;
use crate::access::connection::KeptOpen;
use crate::cli::at;
use serde_json::{Value, json};
use std::os::unix::fs::PermissionsExt as _;
use std::sync::Arc;
use tandem_cluster_tests::client::{Client, Request};
use tandem_cluster_tests::cluster::TestCluster;
use tandem_cluster_tests::process::{TestNode, eventually};
use tandem_tls::{Authority, Folder, JoinToken};

fn joiner(first: &TestNode, name: &str, token: &str) -> TestNode {
    let mut node = TestNode::new(
        NODE,
        "tokens",
        name,
        vec![format!("discovery.seed_hosts={}", first.seed())],
    );
    node.secure();
    node.set_variable("TANDEM_JOIN_TOKEN", token);
    node
}

#[test]
fn a_node_joins_by_a_token_that_works_once() {
    let initial = "cluster.initial_cluster_manager_nodes=a,b";
    let mut first = TestNode::new(NODE, "tokens", "a", vec![initial.to_owned()]);
    first.secure();
    first.spawn();
    eventually(LIMIT, "the first node has made an authority", || {
        first.ca_file().exists()
    });
    assert_eq!(
        first
            .data()
            .join("tls/ca.key")
            .metadata()
            .unwrap()
            .permissions()
            .mode()
            & 0o777,
        0o600
    );
    refuses(&mut joiner(&first, "b", ""), "tandem certs token");

    // The cluster has no quorum before the second node is there.
    let token = tandem(&first, &["certs", "token"]).unwrap();
    let mut second = joiner(&first, "b", &token);
    second.configure([initial.to_owned()]);
    second.restart();
    first.must(200, "GET", "/_cluster/health?wait_for_nodes=2", None);
    refuses(&mut joiner(&first, "c", &token), "the join token is used");

    // A node does not send its token to a server with a different certificate authority.
    let fresh = JoinToken::parse(&tandem(&first, &["certs", "token"]).unwrap()).unwrap();
    let foreign = JoinToken {
        fingerprint: Authority::generate().unwrap().fingerprint().to_owned(),
        ..fresh.clone()
    };
    refuses(
        &mut joiner(&first, "d", &foreign.text()),
        "which is not trusted",
    );
    assert_eq!(
        std::fs::read_dir(first.data().join("tls")).unwrap().count(),
        3,
        "the authority, its key, and the unused token"
    );
    assert!(
        [first.log(), second.log()]
            .iter()
            .all(|log| !log.contains(&fresh.secret) && !log.contains(&token))
    );
}

#[test]
fn ci_the_generated_ca_is_rotated_under_load_and_a_used_token_may_stay_configured() {
    let mut first = TestNode::new(
        NODE,
        "tokens",
        "a",
        vec!["cluster.initial_cluster_manager_nodes=a".to_owned()],
    );
    first.secure();
    first.restart();
    let mut second = joiner(&first, "b", &tandem(&first, &["certs", "token"]).unwrap());
    second.restart();
    first.must(200, "GET", "/_cluster/health?wait_for_nodes=2", None);
    let old_certificate = first.client_certificate("app");
    let accepts_old = || {
        second
            .client()
            .with_certificate(&old_certificate)
            .json("GET", "/", None)
            .is_ok()
    };
    let trusting_old = second.client();
    let connected = second.client().through(Arc::new(KeptOpen::with_certificate(
        &second,
        Some(&old_certificate),
    )));
    let load = Load::start(second.client());
    at(&first, "certs rotate finish")
        .ends_with(1)
        .says(&["next step", "start"]);
    for step in ["start", "start", "switch", "finish"] {
        assert!(accepts_old(), "before {step}");
        connected.must(200, "GET", "/", None);
        at(&second, &format!("certs rotate {step}")).ends_with(0);
        load.move_to(second.client());
        load.goes_on();
    }
    assert!(load.finish() > 0);
    assert!(!accepts_old() && trusting_old.json("GET", "/", None).is_err());
    assert!(
        connected.json("GET", "/", None).is_err(),
        "an open connection has outlived its CA"
    );
    assert_eq!(first.authority().own(), second.authority().own());
    second.kill();
    second.restart();
    second.must(
        200,
        "GET",
        "/_cluster/health?wait_for_nodes=2&wait_for_status=green",
        None,
    );
}

#[test]
fn ci_the_initial_nodes_join_by_their_first_password_until_the_cluster_is_complete() {
    let initial = "cluster.initial_cluster_manager_nodes=a,b";
    let mut first = TestNode::new(NODE, "tokens", "a", vec![initial.to_owned()]);
    first.secure();
    first.spawn();
    let without_token = || {
        let mut node = joiner(&first, "b", "");
        node.configure([initial.to_owned()]);
        node
    };
    let mut stranger = without_token();
    stranger.set_variable("OPENSEARCH_INITIAL_ADMIN_PASSWORD", "Another-Otter-52-lamp");
    refuses(&mut stranger, "has another first password");

    let mut second = without_token();
    second.restart();
    first.must(200, "GET", "/_cluster/health?wait_for_nodes=2", None);
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let late = runtime.block_on(tandem_cluster::transport::enrolment::invite(
        &first.seed(),
        Default::default(),
    ));
    assert_eq!(late.unwrap_err().status(), 403);
}

#[test]
fn ci_the_command_line_needs_no_options_on_the_host_of_a_node_and_stays_secured() {
    let mut node = TestNode::new(NODE, "local", "a", Vec::new());
    tandem(&node, &["certs", "init"]).unwrap();
    let url = node.url().replace("http:", "https:");
    node.set_variable("TANDEM_INSECURE", "true");
    node.spawn();
    tandem(&node, &["health", "--ready", "--url", &url]).unwrap();
    assert!(
        tandem(&node, &["req", "GET", "/_cluster/health", "--url", &url])
            .unwrap()
            .contains("\"expires_in_days\":89")
    );
    assert!(
        tandem(&node, &["certs", "list", "--url", &url])
            .unwrap()
            .contains("CN=a,OU=node,O=Tandem")
    );
    assert!(
        tandem(
            &node,
            &["req", "GET", "/", "--url", &url, "--user", "admin:admin"]
        )
        .unwrap_err()
        .contains("401")
    );

    let (status, hint) = node.anonymous().json("GET", "/", None).unwrap();
    assert_eq!(
        (
            status,
            hint["error"]["reason"]
                .as_str()
                .unwrap()
                .contains("https://")
        ),
        (400, true)
    );
    assert!(
        Client::new(&url).unwrap().json("GET", "/", None).is_err(),
        "nobody else has issued the certificate"
    );

    node.kill();
    std::fs::remove_file(Folder::of(&node.data()).authority_file()).unwrap();
    refuses(&mut node, "ca.pem] is missing");
}

fn serial_numbers(node: &TestNode) -> Vec<Value> {
    let answer = node.must(200, "GET", "/_plugins/_security/api/certificates", None);
    let nodes = answer["nodes"].as_object().unwrap().values();
    nodes
        .flat_map(|node| {
            ["http", "transport"].map(|port| node["certificates"][port][0]["serial_number"].clone())
        })
        .collect()
}

#[test]
fn ci_certificates_renew_themselves_under_load() {
    let cluster = TestCluster::start_secured(
        NODE,
        "renewed",
        2,
        &["plugins.security.ssl.generated.lifetime=9s"],
    );
    let node = cluster.any();
    node.must(
        200,
        "PUT",
        "/load",
        Some(&json!({"settings": {"number_of_shards": 2}})),
    );
    let first = serial_numbers(node);
    let load = Load::start(node.client());
    assert_eq!(first.len(), 4);
    eventually(LIMIT, "each certificate is a new one", || {
        load.goes_on();
        serial_numbers(node)
            .iter()
            .all(|serial| !first.contains(serial))
    });
    let second = serial_numbers(node);
    for port in ["http", "transport"] {
        let answer = node.must(
            200,
            "PUT",
            &format!("/_plugins/_security/api/ssl/{port}/reloadcerts"),
            None,
        );
        assert_eq!(answer, json!({"message": format!("updated {port} certs")}));
    }
    assert_ne!(serial_numbers(node), second);
    load.goes_on();
    load.finish();
    let scrape = Request {
        method: "GET".into(),
        target: "/_prometheus/metrics".into(),
        ..Request::default()
    };
    assert_eq!(
        node.client()
            .send(&scrape)
            .unwrap()
            .text()
            .matches("tandem_tls_certificate_expiry_timestamp_seconds{")
            .count(),
        4
    );
}
