//! `tandem dr failover`, `switchover` and `maintenance`.

use super::{Clusters, PROTECTION, wait_until_leading, wait_until_ready, write};
use crate::NODE;
use crate::cli::at;
use serde_json::json;
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, follow, level};
use tandem_common::env::clock;
use tandem_common::units::iso_time;

fn has_window(node: &TestNode) -> bool {
    node.must(
        200,
        "DELETE",
        &format!("{PROTECTION}/_maintenance?dry_run=true"),
        None,
    )["state"]
        == "planned"
}

#[test]
fn ci_a_secured_pair_changes_its_leader_at_either_address_for_those_who_may() {
    let clusters = Clusters::start(TestNode::secure);
    let Clusters {
        east,
        west,
        witness,
        ..
    } = &clusters;
    write(east, 201, "/orders/_doc/1");
    clusters.protect("--without-standby stop").ends_with(0);
    at(witness, "dr failover --yes")
        .ends_with(1)
        .says(&["neither the leader nor the standby"]);

    let password = "Of-1-long-passphrase!";
    east.must(
        201,
        "PUT",
        "/_plugins/_security/api/roles/part",
        Some(&json!({"cluster_permissions": ["cluster:admin/plugins/replication/protect"]})),
    );
    east.must(
        201,
        "PUT",
        "/_plugins/_security/api/internalusers/ann",
        Some(&json!({"password": password, "opendistro_security_roles": ["part"]})),
    );
    for node in [east, west] {
        for (method, route) in [
            ("POST", "_failover"),
            ("POST", "_switchover"),
            ("DELETE", "_maintenance"),
            ("POST", "_remove"),
        ] {
            node.client_as("ann", password).must(
                403,
                method,
                &format!("{PROTECTION}/{route}"),
                None,
            );
        }
        for (route, body) in [
            ("_failover", json!({"to": "north"})),
            ("_remove", json!({"yes": true})),
            ("_maintenance", json!({"duration": "8d"})),
        ] {
            node.must(400, "POST", &format!("{PROTECTION}/{route}"), Some(&body));
        }
    }

    at(west, "dr maintenance on --for 1h")
        .ends_with(0)
        .says(&["suspended until"]);
    at(east, "dr switchover")
        .ends_with(4)
        .says(&["west and east change places"]);
    at(east, "dr switchover --yes")
        .ends_with(0)
        .says(&["west leads, and east is its standby"]);
    for route in ["_switchover", "_failover"] {
        assert_eq!(
            east.must(
                200,
                "POST",
                &format!("{PROTECTION}/{route}"),
                Some(&json!({"to": "west"}))
            )["summary"],
            "west leads already."
        );
    }
    at(east, "dr switchover --to east --yes")
        .ends_with(0)
        .says(&["east leads,"]);
    for verb in ["switchover", "failover"] {
        at(west, &format!("dr {verb} --to east --yes"))
            .ends_with(0)
            .says(&["east leads already"]);
    }
    at(east, "dr failover")
        .ends_with(4)
        .says(&["Data loss: ", "east answers"]);
    at(east, "dr failover --yes")
        .ends_with(0)
        .says(&["west took over"]);
    write(west, 200, "/orders/_doc/1");
    assert!(has_window(east));
    at(east, "dr maintenance off").ends_with(0);
    assert!(!has_window(west));
    wait_until_ready(&east.client());
}

#[test]
fn nightly_a_standby_that_was_down_respects_the_maintenance_window_until_it_ends() {
    let mut clusters = Clusters::start(|_| ());
    write(&clusters.east, 201, "/orders/_doc/1");
    clusters.protect("--without-standby stop").ends_with(0);
    at(&clusters.east, "dr maintenance on --for 1h --dry-run")
        .ends_with(0)
        .says(&["writes stop until"]);
    assert!(!has_window(&clusters.east));
    clusters.west.kill();
    let until = at(&clusters.east, "dr maintenance on --for 25s --json")
        .ends_with(0)
        .json()["maintenance_until"]
        .take();
    clusters.east.kill();
    clusters.west.restart();
    wait_until_leading(&clusters.west.client());
    assert!(
        iso_time(clock::wall_millis()).as_str() >= until.as_str().unwrap(),
        "west has taken over before {until}"
    );

    clusters.east.restart();
    wait_until_ready(&clusters.east.client());
    at(&clusters.west, "dr maintenance on --for 1h").ends_with(0);
    clusters
        .protect("--without-standby continue")
        .ends_with(0)
        .says(&["suspended until"]);
    assert!(has_window(&clusters.west));
    clusters.west.kill();
    at(&clusters.east, "dr maintenance off")
        .ends_with(1)
        .says(&["tandem dr failover"]);
    at(&clusters.east, "dr failover --yes")
        .ends_with(0)
        .says(&["east took over"]);
    write(&clusters.east, 200, "/orders/_doc/1");
    at(&clusters.east, "dr failover --yes")
        .ends_with(1)
        .says(&["is the leader"]);
}

#[test]
fn ci_without_a_witness_a_failover_says_how_the_former_leader_rejoins() {
    let Clusters { mut east, west, .. } = Clusters::start(|_| ());
    write(&east, 201, "/orders/_doc/1");
    at(
        &east,
        &format!("protect {} {} --async", east.url(), west.url()),
    )
    .ends_with(0);
    east.kill();
    at(&west, "dr failover --yes").ends_with(0).says(&[
        "While it cannot reach west, both clusters may take writes",
        "tandem dr rejoin",
    ]);
    east.restart();
    at(&west, "dr switchover --yes")
        .ends_with(1)
        .says(&["does not follow"]);
    at(&west, "dr remove --yes")
        .ends_with(4)
        .says(&["should rejoin first"]);
    at(&east, "dr rejoin --yes").ends_with(0);
    at(&west, "dr switchover --yes")
        .ends_with(0)
        .says(&["east leads"]);
    at(&east, "dr remove --yes").ends_with(0);
    write(&east, 200, "/orders/_doc/1");
}

#[test]
fn pause_resume_and_stop_need_no_body() {
    let [leader, follower] = ["east", "west"].map(|name| TestNode::start(NODE, name));
    write(&leader, 201, "/orders/_doc/1");
    follow(&leader, &follower, "orders", "orders");
    level(&follower, "orders", 0);
    for verb in ["_pause", "_resume", "_stop"] {
        follower.must(
            200,
            "POST",
            &format!("/_plugins/_replication/orders/{verb}"),
            None,
        );
    }
    write(&follower, 201, "/orders/_doc/2");
}

#[test]
fn ci_a_deletion_that_has_waited_at_a_former_leader_does_not_reach_the_new_one() {
    let mut clusters = Clusters::start(|_| ());
    write(&clusters.east, 201, "/orders/_doc/1");
    clusters.protect("--without-standby continue").ends_with(0);
    let Clusters { east, west, .. } = &mut clusters;
    east.kill();
    wait_until_leading(&west.client());

    // The former leader cannot follow while the new one is paused, so its operator may mean the
    // stale copy.
    west.pause();
    east.restart();
    let client = east.client();
    let deletion = std::thread::spawn(move || client.json("DELETE", "/orders", None).unwrap());
    std::thread::sleep(Duration::from_secs(1));
    west.resume();

    let (status, answer) = deletion.join().unwrap();
    assert_eq!(status, 503, "{answer}");
    west.must(200, "GET", "/orders/_doc/1", None);
}
