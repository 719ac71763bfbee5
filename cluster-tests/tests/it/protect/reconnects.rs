//! A pair connects again after its addresses or its CAs have changed.

use super::{Clusters, GROUP, LIMIT, NAMES, wait_until_leading, wait_until_ready, write};
use std::path::Path;
use std::time::Duration;
use tandem_cluster_tests::link::{Link, Shape};
use tandem_cluster_tests::process::{TestNode, eventually, eventually_seen};
use tandem_common::env::clock::wall_millis;
use tandem_tls::Authority;

fn restart(node: &mut TestNode) {
    node.kill();
    node.restart();
}

fn assert_protected(clusters: &Clusters, id: &str) {
    wait_until_leading(&clusters.east.client());
    wait_until_ready(&clusters.west.client());
    write(&clusters.west, 201, &format!("/orders/_doc/{id}"));
}

/// Keeps east the leader, however long its restarts take.
fn restart_all(clusters: &mut Clusters) {
    clusters.west.kill();
    restart(&mut clusters.witness);
    restart(&mut clusters.east);
    clusters.west.restart();
}

#[test]
fn nightly_changed_addresses_are_stored_or_mended_and_readiness_opens_new_connections() {
    let mut clusters = Clusters::start(|_| {});
    let link = Link::to(
        &mut clusters.witness,
        Shape {
            delay: Duration::ZERO,
            megabits_per_second: 1_000,
        },
    );
    restart(&mut clusters.witness);
    write(&clusters.east, 201, "/orders/_doc/1");
    clusters.protect("--without-standby stop").ends_with(0);

    // The open connections stay.
    drop(link);
    let readiness = || {
        clusters
            .west
            .must(200, "GET", &format!("{GROUP}/_readiness"), None)
    };
    eventually_seen(LIMIT, "both clusters notice", readiness, |found| {
        let names = |name| {
            found.to_string().contains(&format!(
                "[{name}] cannot open a new connection to [witness]"
            ))
        };
        found["ready"] == false && names("east") && names("west")
    });
    let seed = clusters.witness.seed();
    clusters
        .protect(&format!("--witness-seeds {seed}"))
        .ends_with(0)
        .says(&[&format!("east connects to witness at {seed}")]);

    clusters.west.kill();
    clusters.west.change_ports();
    clusters.west.restart();
    assert_protected(&clusters, "standby-moved");
    // Only what east has stored can bring the two together now.
    clusters.west.kill();
    clusters.east.kill();
    clusters.east.change_ports();
    restart_all(&mut clusters);
    assert_protected(&clusters, "leader-moved");
}

fn write_certificates(folder: &Path, name: &str, issuer: &Authority, trusted: &[&Authority]) {
    let issued = issuer
        .issue_node(
            name,
            &["127.0.0.1".to_owned()],
            wall_millis(),
            Duration::from_secs(100 * 86_400),
        )
        .unwrap();
    let cas: String = trusted
        .iter()
        .map(|authority| authority.own().certificate.as_str())
        .collect();
    for (kind, pem) in [
        ("cert", issued.certificate),
        ("key", issued.key),
        ("trustedcas", cas),
    ] {
        std::fs::write(folder.join(format!("{name}.{kind}")), pem).unwrap();
    }
}

/// Counts the CAs that `node` trusts for the cluster `name`, on its connection to it.
fn pinned_cas(node: &TestNode, name: &str) -> usize {
    let settings = node.must(200, "GET", "/_cluster/settings", None);
    settings["persistent"]["cluster"]["remote"][name]["tls"]["fingerprints"]
        .as_array()
        .map_or(0, Vec::len)
}

#[test]
fn nightly_a_changed_ca_reaches_the_peers_and_protect_mends_one_that_they_missed() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let generate = || NAMES.map(|_| Authority::generate().unwrap());
    let old = generate();
    let new = generate();
    for (name, authority) in NAMES.iter().zip(&old) {
        write_certificates(folder, name, authority, &[authority]);
    }
    let mut clusters = Clusters::start(|node| {
        node.secure_with(&Authority::generate().unwrap());
        let name = node.name().to_owned();
        let own = node.authority();
        write_certificates(folder, &format!("{name}-http"), &own, &[&own]);
        for (port, file) in [("http", format!("{name}-http")), ("transport", name)] {
            let setting = |kind| {
                format!(
                    "plugins.security.ssl.{port}.pem{kind}_filepath={}/{file}.{kind}",
                    folder.display()
                )
            };
            node.configure(["cert", "key", "trustedcas"].map(setting));
        }
    });
    write(&clusters.east, 201, "/orders/_doc/1");
    clusters.protect("--without-standby stop").ends_with(0);

    for (issuers, trusted) in [
        (&old, vec![&old, &new]),
        (&new, vec![&old, &new]),
        (&new, vec![&new]),
    ] {
        let Clusters {
            east,
            west,
            witness,
            ..
        } = &clusters;
        for (at, node) in [east, west, witness].into_iter().enumerate() {
            write_certificates(
                folder,
                node.name(),
                &issuers[at],
                &trusted.iter().map(|cas| &cas[at]).collect::<Vec<_>>(),
            );
            node.must(
                200,
                "PUT",
                "/_plugins/_security/api/ssl/transport/reloadcerts",
                None,
            );
        }
        for (node, name) in [
            (east, "west"),
            (east, "witness"),
            (west, "east"),
            (west, "witness"),
        ] {
            eventually(LIMIT, "the CAs have arrived", || {
                pinned_cas(node, name) == trusted.len()
            });
        }
    }
    assert_protected(&clusters, "rotated");
    restart_all(&mut clusters);
    assert_protected(&clusters, "restarted");

    // A retired CA is refused like any other.
    clusters.west.kill();
    write_certificates(folder, "west", &old[1], &[&old[1]]);
    clusters.west.restart();
    eventually(LIMIT, "the standby is refused", || {
        clusters.west.log().contains("replication is paused")
    });
    clusters
        .protect("")
        .ends_with(0)
        .says(&["east trusts the changed CAs of west"]);
    assert_protected(&clusters, "standby-mended");

    for node in [
        &mut clusters.west,
        &mut clusters.east,
        &mut clusters.witness,
    ] {
        node.kill();
        let authority = Authority::generate().unwrap();
        write_certificates(folder, node.name(), &authority, &[&authority]);
    }
    restart_all(&mut clusters);
    clusters.protect("").ends_with(0);
    write(&clusters.west, 201, "/orders/_doc/all-mended");
}
