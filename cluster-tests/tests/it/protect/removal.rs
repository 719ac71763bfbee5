//! `tandem dr remove`.

use super::{Clusters, GROUP, LIMIT, PROTECTION, set, write};
use crate::cli::at;
use serde_json::{Value, json};
use tandem_cluster_tests::process::{TestNode, eventually};

fn settings(node: &TestNode) -> Value {
    node.must(200, "GET", "/_cluster/settings?flat_settings=true", None)["persistent"].take()
}

fn trusted(node: &TestNode) -> Value {
    node.must(200, "GET", "/_plugins/_security/api/remote_clusters", None)
}

fn assert_removed(clusters: &Clusters) {
    let Clusters {
        east,
        west,
        witness,
        ..
    } = clusters;
    assert_eq!(
        [east, west].map(settings),
        [json!({}), json!({"cluster.blocks.read_only": "true"})]
    );
    for node in [east, west, witness] {
        node.must(404, "GET", GROUP, None);
        if node.url().starts_with("https://") {
            assert_eq!(trusted(node), json!({}), "{}", node.name());
        }
    }
    write(east, 200, "/orders/_doc/1");
    write(west, 403, "/orders/_doc/1");
    write(west, 403, "/new/_doc/1");
    west.must(200, "GET", "/orders/_doc/1", None);
}

#[test]
fn ci_a_removal_undoes_the_set_up_and_is_finished_after_a_crash() {
    let folder = tempfile::tempdir().unwrap();
    let mut clusters = Clusters::start(|node| {
        node.secure();
        node.configure([format!("path.repo={}", folder.path().display())]);
    });
    write(&clusters.east, 201, "/orders/_doc/1");
    clusters
        .protect("--without-standby stop --archive ./vault --dry-run")
        .ends_with(0)
        .says(&["Register ./vault"]);
    assert_eq!(
        clusters.east.must(200, "GET", "/_snapshot", None),
        json!({})
    );
    clusters
        .protect("--without-standby stop --archive ./vault")
        .ends_with(0);
    let Clusters { east, west, .. } = &clusters;
    let policy = json!({"creation": {"schedule": {"cron": {"expression": "0 0 29 2 *", "timezone": "UTC"}}}, "snapshot_config": {"repository": "archive"}});
    east.must(201, "POST", "/_plugins/_sm/policies/rare", Some(&policy));
    let takes_snapshots = |node: &TestNode| {
        node.must(200, "GET", "/_plugins/_sm/policies/rare", None)["sm_policy"]["enabled"] == true
    };
    for words in [
        "replication stop --all",
        "replication stop orders",
        "req POST /_plugins/_replication/orders/_stop",
    ] {
        at(west, words).ends_with(1).says(&["tandem dr remove"]);
    }
    at(west, "dr remove").ends_with(4).says(&[
        "Point all clients at east first",
        "east stops trusting west",
        "witness stops voting",
    ]);
    let outcome = at(west, "dr remove --yes --json").ends_with(0).json();
    assert_eq!(
        outcome["follow_up"].as_array().unwrap().len(),
        1,
        "{outcome}"
    );
    assert_removed(&clusters);
    let archive =
        |node: &TestNode| node.must(200, "GET", "/_plugins/_archive", None)["state"].take();
    assert_eq!([east, west].map(archive), ["running", "off"]);
    assert!(
        !east
            .must(200, "GET", "/_plugins/_replication/_followers", None)
            .to_string()
            .contains("west")
    );
    assert_eq!([east, west].map(takes_snapshots), [true, false]);
    at(east, "dr remove").ends_with(0);

    write(east, 201, "/orders/_doc/2");
    // A client still has the address of the former standby.
    let acknowledged: Vec<String> = std::thread::scope(|scope| {
        let set_up = scope.spawn(|| {
            clusters
                .protect("--without-standby stop --archive ./vault --yes")
                .ends_with(0)
                .says(&["west lifts its cluster.blocks.read_only"]);
        });
        let targets = (0..)
            .take_while(|_| !set_up.is_finished())
            .map(|id: u32| format!("/orders/_doc/late-{id}"));
        targets
            .filter(|target| {
                matches!(
                    west.client().json("PUT", target, Some(&json!({}))),
                    Ok((201, _))
                )
            })
            .collect()
    });
    for target in acknowledged {
        east.must(200, "GET", &target, None);
    }
    write(west, 200, "/orders/_doc/2");
    assert_eq!(
        west.must(200, "GET", "/_plugins/_replication/_retired", None)["retired"],
        json!([])
    );
    assert_eq!(archive(west), "standby");
    assert!(takes_snapshots(west));

    // The leader dies while it waits for the witness, when the standby no longer trusts it.
    clusters.witness.pause();
    let client = east.client();
    std::thread::scope(|scope| {
        let removal = scope.spawn(|| client.json("POST", &format!("{PROTECTION}/_remove"), None));
        eventually(LIMIT, "the standby is done", || {
            trusted(&clusters.west) == json!({})
        });
        clusters.east.kill();
        assert!(removal.join().unwrap().is_err());
    });
    clusters.witness.resume();
    clusters.east.restart();
    super::operator::Operator::new(&[&clusters.east]).cure_at_a_cost(
        "dr status --context east",
        "has not finished",
        "no standby",
    );
    assert_removed(&clusters);
}

#[test]
fn ci_without_the_other_cluster_a_removal_needs_its_flags() {
    let mut clusters = Clusters::start(|_| ());
    write(&clusters.east, 201, "/orders/_doc/1");
    clusters.protect("--without-standby stop").ends_with(0);
    clusters.west.kill();
    at(&clusters.east, "dr remove --dry-run").ends_with(3);
    at(&clusters.east, "dr remove --yes")
        .ends_with(4)
        .says(&["--accept-data-loss"]);
    clusters
        .east
        .must(400, "POST", &format!("{PROTECTION}/_remove"), None);
    at(&clusters.east, "dr remove --yes --accept-data-loss").ends_with(0);
    write(&clusters.east, 201, "/orders/_doc/2");

    clusters.witness.kill();
    clusters.west.restart();
    clusters.east.kill();
    at(&clusters.west, "dr remove --yes").ends_with(4);
    at(
        &clusters.west,
        "dr remove --yes --accept-data-loss --accept-two-leaders",
    )
    .ends_with(0);
    clusters.east.restart();
    clusters.witness.restart();
    assert_removed(&clusters);
    let reversed = format!(
        "protect {} {} --async --yes",
        clusters.west.url(),
        clusters.east.url()
    );
    at(&clusters.east, &reversed)
        .ends_with(1)
        .says(&["west is read-only"]);
    set(&clusters.west, &json!({"cluster.blocks.read_only": null}));
    at(&clusters.east, &reversed)
        .ends_with(4)
        .says(&["east has data that its copy west may lack"]);
    for _ in 0..10 {
        write(&clusters.west, 200, "/orders/_doc/1");
    }
    at(&clusters.east, &reversed)
        .ends_with(4)
        .says(&["east has data that its copy west may lack"]);

    // An empty list would allow every cluster.
    let allowlist = json!({"plugins.replication.leader.allowed_followers": ["west"]});
    set(&clusters.east, &allowlist);
    clusters
        .protect("--without-standby stop --yes")
        .ends_with(4)
        .says(&["west has data that its copy east may lack"]);
    clusters
        .protect("--without-standby stop --yes --accept-data-loss")
        .ends_with(0);
    clusters.west.kill();
    clusters.witness.kill();
    at(&clusters.east, "dr remove --yes --accept-data-loss")
        .ends_with(4)
        .says(&["--accept-two-leaders"]);
    at(
        &clusters.east,
        "dr remove --yes --accept-data-loss --accept-two-leaders",
    )
    .ends_with(0);
    write(&clusters.east, 201, "/orders/_doc/3");
    assert_eq!(settings(&clusters.east), allowlist);
}
