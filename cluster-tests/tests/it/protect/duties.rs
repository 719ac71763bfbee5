//! Operating a pair from day to day: who may turn it around, the connections that it needs, and
//! what it tells its channels.

use super::{Clusters, LIMIT, PROTECTION, set, write};
use crate::NODE;
use crate::cli::{Ran, at, command, run};
use crate::notifications::{Receiver, channel};
use serde_json::{Value, json};
use tandem_cluster_tests::process::{
    TestNode, eventually, eventually_seen, follow, level, replication_status,
};

const PASSWORD: &str = "a-password-for-the-Night-shift";

fn run_as(node: &TestNode, name: &str, words: &str) -> Ran {
    let mut command = command(&format!("{words} --user {name}"));
    run(command
        .env("TANDEM_URL", node.url())
        .env("TANDEM_CACERT", node.ca_file())
        .env("TANDEM_PASSWORD", PASSWORD))
}

fn await_protected(node: &TestNode, leader: &str) {
    let status = || node.must(200, "GET", &format!("{PROTECTION}/_status"), None);
    eventually_seen(LIMIT, "the pair is protected", status, |status| {
        status["state"] == "protected" && status["leader"]["name"] == leader
    });
}

fn refusal_of(node: &TestNode, settings: &Value) -> String {
    node.must(
        400,
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": settings})),
    )
    .to_string()
}

#[test]
fn ci_an_operator_turns_a_pair_around_and_can_neither_read_nor_remove_it() {
    let mut clusters = Clusters::start(TestNode::secure);
    write(&clusters.east, 201, "/orders/_doc/1");
    for (name, role) in [("olga", "tandem_operator"), ("abe", "all_access")] {
        let user = json!({"password": PASSWORD, "opendistro_security_roles": [role]});
        clusters.east.must(
            201,
            "PUT",
            &format!("/_plugins/_security/api/internalusers/{name}"),
            Some(&user),
        );
    }
    clusters.protect("--without-standby continue").ends_with(0);

    run_as(&clusters.east, "abe", "dr switchover --to west --yes").ends_with(0);
    await_protected(&clusters.west, "west");
    for words in [
        "dr maintenance on --for 1h",
        "dr maintenance off",
        "dr switchover --to east --yes",
    ] {
        run_as(&clusters.west, "olga", words).ends_with(0);
    }
    await_protected(&clusters.east, "east");

    let olga = clusters.west.client_as("olga", PASSWORD);
    olga.must(403, "GET", "/orders/_doc/1", None);
    olga.must(403, "DELETE", &format!("{}/_failover", super::GROUP), None);
    for name in ["olga", "abe"] {
        clusters
            .west
            .client_as(name, PASSWORD)
            .must(403, "DELETE", super::GROUP, None);
        run_as(&clusters.east, name, "dr remove --yes")
            .ends_with(1)
            .says(&["needs all permissions"]);
    }

    // Without automatic failover, the former leader waits for a person.
    at(
        &clusters.west,
        "replication group edit standby --failover off --yes",
    )
    .ends_with(0);
    clusters.east.kill();
    run_as(&clusters.west, "olga", "dr failover --to west --yes").ends_with(0);
    clusters.east.restart();
    run_as(&clusters.east, "olga", "dr rejoin --yes").ends_with(0);
    write(&clusters.west, 201, "/orders/_doc/2");
    eventually(LIMIT, "the former leader follows", || {
        replication_status(&clusters.east, "orders")["status"] == "SYNCING"
    });
}

#[test]
fn ci_the_connections_of_a_pair_are_neither_removed_nor_pointed_elsewhere() {
    let clusters = Clusters::start(|_| {});
    clusters.protect("--without-standby continue").ends_with(0);
    let Clusters { east, west, .. } = &clusters;

    for (node, aliases) in [(east, ["west", "witness"]), (west, ["east", "witness"])] {
        for alias in aliases {
            let seeds = format!("cluster.remote.{alias}.seeds");
            for settings in [
                json!({format!("cluster.remote.{alias}.*"): null}),
                json!({&seeds: [node.seed()]}),
                json!({&seeds: ["127.0.0.1:1"]}),
            ] {
                let refusal = refusal_of(node, &settings);
                assert!(
                    refusal.contains("the pair needs the connection"),
                    "{settings}: {refusal}"
                );
            }
        }
    }

    set(
        west,
        &json!({"cluster.remote.east.seeds": [east.seed().replace("127.0.0.1", "localhost")]}),
    );
    set(west, &json!({"cluster.remote.other.seeds": [east.seed()]}));
    set(west, &json!({"cluster.remote.other.seeds": null}));
    await_protected(west, "east");
}

#[test]
fn ci_a_follower_resumes_when_its_connection_is_back_and_names_a_lost_leader() {
    let mut leader = TestNode::start(NODE, "leader");
    let follower = TestNode::start(NODE, "follower");
    write(&leader, 201, "/orders/_doc/1");
    follow(&leader, &follower, "orders", "orders");
    level(&follower, "orders", 0);

    set(&follower, &json!({"cluster.remote.leader.seeds": null}));
    write(&leader, 201, "/orders/_doc/2");
    eventually(LIMIT, "the follower pauses", || {
        replication_status(&follower, "orders")["status"] == "PAUSED"
    });
    set(
        &follower,
        &json!({"cluster.remote.leader.seeds": [leader.seed()]}),
    );
    eventually(LIMIT, "the follower resumes", || {
        replication_status(&follower, "orders")["status"] == "SYNCING"
    });
    level(&follower, "orders", 1);

    // A person can make such a pause their own.
    set(&follower, &json!({"cluster.remote.leader.seeds": null}));
    write(&leader, 201, "/orders/_doc/3");
    eventually(LIMIT, "the follower pauses again", || {
        replication_status(&follower, "orders")["status"] == "PAUSED"
    });
    follower.must(
        200,
        "POST",
        "/_plugins/_replication/orders/_pause",
        Some(&json!({})),
    );
    set(
        &follower,
        &json!({"cluster.remote.leader.seeds": [leader.seed()]}),
    );
    assert_eq!(
        replication_status(&follower, "orders")["reason"],
        "User initiated"
    );

    leader.kill();
    at(&follower, "dr status")
        .ends_with(3)
        .says(&["does not answer", "replication promote"]);
}

#[test]
fn ci_the_events_tell_of_a_silent_leader_the_loss_of_a_failover_and_renewed_protection() {
    let receiver = Receiver::start();
    let mut clusters = Clusters::start(|node| node.configure([receiver.allowed()]));
    write(&clusters.east, 201, "/orders/_doc/1");
    channel(
        &clusters.east,
        "hook",
        "webhook",
        &json!({"url": receiver.url("/pair")}),
    );
    set(
        &clusters.east,
        &json!({"notifications.events.channels": ["hook"]}),
    );
    clusters.protect("--without-standby continue").ends_with(0);

    at(&clusters.east, "dr maintenance on --for 1h").ends_with(0);
    clusters.east.kill();
    let told = receiver.count("/pair");
    eventually(LIMIT, "the silence is told", || {
        receiver.count("/pair") > told
    });
    assert_eq!(
        receiver.gets_json("/pair", "leader_not_replaced")["details"]["leader"],
        "east"
    );

    at(&clusters.west, "dr failover --yes").ends_with(0);
    at(&clusters.west, "dr maintenance off").ends_with(0);
    assert_eq!(
        receiver.gets_json("/pair", "takeover")["details"]["lossless"],
        true
    );

    clusters.east.restart();
    await_protected(&clusters.west, "west");
    assert_eq!(
        receiver.gets_json("/pair", "[west] The pair is protected again")["details"]["standby"],
        "east"
    );
}

#[test]
fn ci_protect_names_the_way_out_when_standby_and_witness_return_empty() {
    let mut clusters = Clusters::start(|_| {});
    write(&clusters.east, 201, "/orders/_doc/1");
    clusters.protect("--without-standby continue").ends_with(0);
    for node in [&mut clusters.west, &mut clusters.witness] {
        node.kill();
    }
    for node in [&mut clusters.west, &mut clusters.witness] {
        node.wipe();
        node.restart();
    }

    clusters
        .protect("--without-standby continue --yes")
        .says(&["dr lead-alone"]);
    at(&clusters.east, "dr lead-alone --accept-two-leaders --yes").ends_with(0);
    clusters
        .protect("--without-standby continue --yes")
        .ends_with(0);
    await_protected(&clusters.east, "east");
}
