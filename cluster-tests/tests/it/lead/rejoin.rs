//! The connections and consents that a former leader needs to follow after a takeover.

use super::regions::{GROUP, LIMIT, Regions, write, write_eventually};
use serde_json::{Value, json};
use tandem_cluster_tests::process::{TestNode, eventually};

const CONSENT: &str = "plugins.replication.leader.may_hold_writes";

fn set(node: &TestNode, key: &str, value: &Value) {
    node.must(
        200,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": {key: value}})),
    );
}

fn readiness(node: &TestNode) -> Value {
    node.must(200, "GET", &format!("{GROUP}/_readiness"), None)
}

fn await_ready(follower: &TestNode) {
    eventually(LIMIT, "the follower is ready", || {
        readiness(follower)["ready"] == true
    });
}

/// Waits until the follower is not ready, because its leader could not rejoin for this reason.
fn await_problem(follower: &TestNode, reason: &str) {
    eventually(LIMIT, reason, || {
        let is_named = |problem: &Value| {
            problem["kind"] == "rejoin" && problem["reason"].as_str().unwrap().contains(reason)
        };
        let answer = readiness(follower);
        answer["ready"] == false && answer["problems"].as_array().unwrap().iter().any(is_named)
    });
}

#[test]
fn ci_a_follower_is_not_ready_while_its_leader_could_not_rejoin() {
    let regions = Regions::start().with_long_lease();
    let [east, west] = &regions.sides;
    await_ready(west);
    for (node, key, broken, mended, reason) in [
        (west, CONSENT, Value::Null, json!(["east"]), CONSENT),
        (
            west,
            "plugins.replication.leader.allowed_followers",
            json!(["north"]),
            Value::Null,
            "allowed_followers",
        ),
        (
            east,
            "cluster.remote.west.seeds",
            Value::Null,
            json!([west.seed()]),
            "no connection of cluster [east]",
        ),
    ] {
        set(node, key, &broken);
        await_problem(west, reason);
        set(node, key, &mended);
        await_ready(west);
    }
}

#[test]
fn ci_a_leader_that_has_restored_a_global_state_rejoins_after_a_takeover() {
    let folder = tempfile::tempdir().unwrap();
    let mut regions = Regions::start();
    let repository = json!({"type": "fs", "settings": {"location": "r"}});
    for side in &mut regions.sides {
        side.configure([format!("path.repo={}", folder.path().display())]);
        side.kill();
        side.restart();
        side.must(200, "PUT", "/_snapshot/r", Some(&repository));
    }
    let [east, west] = &regions.sides;
    east.must(
        200,
        "PUT",
        "/_snapshot/r/east?wait_for_completion=true",
        None,
    );
    west.must(
        200,
        "PUT",
        "/_snapshot/r/west?wait_for_completion=true",
        None,
    );
    regions.put_group(true, json!({"lease": "4s"}));
    regions.leader_with_heir();
    // Each snapshot has the connection and the consent of the other side.
    let global = json!({"include_global_state": true});
    east.must(
        200,
        "POST",
        "/_snapshot/r/west/_restore?wait_for_completion=true",
        Some(&global),
    );
    west.must(
        200,
        "POST",
        "/_snapshot/r/east/_restore?wait_for_completion=true",
        Some(&global),
    );
    eventually(LIMIT, "a write is acknowledged", || {
        regions.sides.iter().any(|side| write(side, 1))
    });

    let lost = regions.leader_with_heir();
    regions.sides[lost].kill();
    write_eventually(&regions.sides[1 - lost], 2);
    regions.sides[lost].restart();
    let follower = &regions.sides[1 - regions.leader_with_heir()];
    for target in ["/shop-orders/_doc/1", "/shop-orders/_doc/2"] {
        eventually(LIMIT, "the follower has the write", || {
            follower
                .client()
                .json("GET", target, None)
                .is_ok_and(|(status, _)| status == 200)
        });
    }
    await_ready(follower);
}

#[test]
fn nightly_a_follower_is_not_ready_while_the_connection_of_its_leader_has_no_roles() {
    let regions = Regions::start_secured().with_long_lease();
    let [_, west] = &regions.sides;
    await_ready(west);
    let give = |roles: Value| {
        west.must(
            200,
            "PUT",
            "/_plugins/_security/api/remote_clusters/east",
            Some(&json!({"roles": roles})),
        )
    };
    give(json!([]));
    await_problem(west, "permissions");
    give(json!(["cross_cluster_replication_leader_full_access"]));
    await_ready(west);
}
