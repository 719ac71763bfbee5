//! Certificates from PEM files, under the settings of OpenSearch.

use super::{LIMIT, refuses};
use crate::NODE;
use serde_json::json;
use std::path::Path;
use std::time::Duration;
use tandem_cluster_tests::client::Client;
use tandem_cluster_tests::process::{TestNode, eventually};
use tandem_common::env::clock::wall_millis;
use tandem_tls::Authority;

const DAY: Duration = Duration::from_secs(24 * 3_600);

fn write(folder: &Path, authority: &Authority, name: &str, host: &str, days: u32) {
    let issued = authority
        .issue_node(name, &[host.to_owned()], wall_millis(), DAY * days)
        .unwrap();
    std::fs::write(folder.join(format!("{name}.pem")), issued.certificate).unwrap();
    std::fs::write(folder.join(format!("{name}.key")), issued.key).unwrap();
    std::fs::write(folder.join("ca.pem"), &authority.own().certificate).unwrap();
}

fn node(folder: &Path, name: &str, more: &[String]) -> TestNode {
    let mut settings = more.to_vec();
    settings.extend(
        [
            "plugins.security.ssl_only=true",
            "plugins.security.nodes_dn=CN=a,*;CN=b,*",
        ]
        .map(str::to_owned),
    );
    for port in ["http", "transport"] {
        for (key, file) in [
            ("cert", format!("{name}.pem")),
            ("key", format!("{name}.key")),
            ("trustedcas", "ca.pem".to_owned()),
        ] {
            settings.push(format!(
                "plugins.security.ssl.{port}.pem{key}_filepath={}",
                folder.join(file).display()
            ));
        }
    }
    TestNode::new(NODE, "files", name, settings)
}

#[test]
fn ci_certificate_files_identify_nodes_and_are_reloaded_on_change() {
    let folder = tempfile::tempdir().unwrap();
    let authority = Authority::generate().unwrap();
    let folder = folder.path();
    for (name, host) in [("a", "127.0.0.1"), ("b", "localhost"), ("c", "127.0.0.1")] {
        write(folder, &authority, name, host, 10);
    }
    let mut first = node(
        folder,
        "a",
        &["plugins.security.ssl.http.clientauth_mode=REQUIRE".to_owned()],
    );
    first.spawn();
    let without = Client::new(&first.url().replace("http:", "https:"))
        .unwrap()
        .trusting(&authority.own().certificate);
    let client = without
        .clone()
        .with_certificate(&authority.issue_client("me", DAY).unwrap());
    let health = || {
        client
            .json("GET", "/_cluster/health", None)
            .map(|(_, health)| health)
            .unwrap_or_default()
    };
    eventually(LIMIT, "the node answers", || health()["status"] == "green");
    assert!(without.json("GET", "/", None).is_err());
    assert_eq!(
        health()["tls"]["warnings"].as_array().unwrap().len(),
        2,
        "both certificates expire soon"
    );
    assert_eq!(
        health()["tls"]["tandem"]["expiry_warnings"]
            .as_array()
            .unwrap()
            .len(),
        2
    );

    let seed = [format!("discovery.seed_hosts={}", first.seed())];
    refuses(
        &mut node(folder, "c", &seed),
        "[CN=c,OU=node,O=Tandem] is not that of a node",
    );
    // This node is reached by IP address, although its certificate lists only a host name.
    let mut second = node(folder, "b", &seed);
    second.spawn();
    client.must(200, "GET", "/_cluster/health?wait_for_nodes=2", None);

    std::fs::copy(folder.join("c.key"), folder.join("a.key")).unwrap();
    eventually(LIMIT, "the wrong key is noticed", || {
        first
            .log()
            .contains("the key is not that of the certificate")
    });
    assert_eq!(health()["tls"]["expires_in_days"], 9);
    write(folder, &authority, "a", "127.0.0.1", 100);
    eventually(LIMIT, "the new certificate is in use", || {
        health()["tls"]["expires_in_days"] == 99
    });
    assert_eq!(health()["tls"]["warnings"], json!([]));
    // An issuer whose clock is ahead. Certificates are backdated by a day.
    let early = authority
        .issue_node(
            "a",
            &["127.0.0.1".to_owned()],
            wall_millis() + 86_403_000,
            DAY * 200,
        )
        .unwrap();
    std::fs::write(folder.join("a.key"), early.key).unwrap();
    std::fs::write(folder.join("a.pem"), early.certificate).unwrap();
    eventually(LIMIT, "a certificate is taken once it is valid", || {
        health()["tls"]["expires_in_days"].as_u64() >= Some(200)
    });
    client.must(
        201,
        "PUT",
        "/i/_doc/1?wait_for_active_shards=1",
        Some(&json!({})),
    );
}
