//! The generated CAs of a pair.

use super::{Clusters, GROUP, LIMIT, wait_until_leading, wait_until_ready, write};
use crate::cli::at;
use serde_json::json;
use tandem_cluster_tests::process::{TestNode, eventually_seen};

fn protected() -> Clusters {
    let clusters = Clusters::start(TestNode::secure);
    write(&clusters.east, 201, "/orders/_doc/1");
    clusters.protect("--without-standby stop").ends_with(0);
    clusters
}

#[test]
fn ci_a_standby_is_not_ready_while_it_would_refuse_the_client_certificates_of_its_leader() {
    let mut clusters = protected();
    let domain = json!({"order": 0, "http_authenticator": {"type": "clientcert", "challenge": false}, "authentication_backend": {"type": "noop"}});
    let patch =
        json!([{"op": "add", "path": "/config/dynamic/authc/certificates", "value": domain}]);
    clusters.east.must(
        200,
        "PATCH",
        "/_plugins/_security/api/securityconfig",
        Some(&patch),
    );
    let readiness = || {
        clusters
            .west
            .must(200, "GET", &format!("{GROUP}/_readiness"), None)
    };
    eventually_seen(LIMIT, "the standby lacks the CA", readiness, |found| {
        found["ready"] == false && found.to_string().contains("pemtrustedcas_filepath")
    });

    let both = format!(
        "plugins.security.ssl.http.pemtrustedcas_filepath={}",
        clusters.ca_file().display()
    );
    clusters.west.kill();
    clusters.west.configure([both]);
    clusters.west.restart();
    wait_until_ready(&clusters.west.client());
    let application = clusters
        .west
        .anonymous()
        .with_certificate(&clusters.east.client_certificate("app"));
    application.must(200, "GET", "/_plugins/_security/authinfo", None);
}

#[test]
fn ci_all_three_clusters_rotate_their_cas_while_the_pair_takes_writes() {
    let mut clusters = protected();
    for step in ["start", "switch", "finish"] {
        for node in [&clusters.east, &clusters.west, &clusters.witness] {
            at(node, &format!("certs rotate {step}")).ends_with(0);
            write(&clusters.west, 200, "/orders/_doc/1");
        }
    }
    for node in [&clusters.east, &clusters.west, &clusters.witness] {
        let trusted = || {
            write(&clusters.west, 200, "/orders/_doc/1");
            node.must(200, "GET", "/_plugins/_security/api/remote_clusters", None)
        };
        eventually_seen(LIMIT, "the old CAs are dropped", trusted, |all| {
            all.as_object()
                .unwrap()
                .values()
                .all(|cluster| cluster["fingerprints"].as_array().unwrap().len() == 1)
        });
    }
    write(&clusters.west, 200, "/orders/_doc/1");
    clusters.west.kill();
    clusters.west.restart();
    wait_until_leading(&clusters.east.client());
    wait_until_ready(&clusters.west.client());
}

#[test]
fn nightly_a_new_ca_issues_nothing_while_the_witness_has_not_confirmed_it() {
    let mut clusters = protected();
    clusters.witness.kill();
    at(&clusters.east, "certs rotate start").ends_with(0);
    at(&clusters.east, "certs rotate switch")
        .ends_with(1)
        .says(&["witness", "have not confirmed"]);
    at(&clusters.east, "certs rotate switch --force").ends_with(0);
}
