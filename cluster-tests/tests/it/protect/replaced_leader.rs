//! A leader without a witness that comes back after its standby has taken over.

use super::operator::Operator;
use super::{Clusters, GROUP, LIMIT, PROTECTION, wait_until_leading, write};
use crate::notifications::{Receiver, channel};
use serde_json::json;
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, eventually, eventually_seen, follow, level};

/// Returns a pair whose leader is down, has a write that the standby lacks, and was replaced.
/// `last` runs just before its end.
fn after_failover(last: impl FnOnce(&TestNode)) -> (Clusters, Operator) {
    let mut clusters = Clusters::start(|_| ());
    let operator = Operator::protecting(&clusters, "--async");
    let Clusters { east, west, .. } = &mut clusters;
    write(east, 201, "/orders/_doc/2");
    let has_copy = || {
        west.client()
            .json("GET", "/orders/_doc/2?preference=_local", None)
            .is_ok_and(|(status, _)| status == 200)
    };
    eventually(LIMIT, "the standby has the first writes", has_copy);

    west.kill();
    write(east, 201, "/orders/_doc/only-east");
    last(east);
    east.kill();
    west.restart();
    operator
        .shell("tandem dr failover --dry-run --context west")
        .says(&["east refuses writes once it has asked west"]);
    operator
        .shell("tandem dr failover --accept-two-leaders --yes --context west")
        .ends_with(0);
    (clusters, operator)
}

#[test]
fn a_former_leader_refuses_writes_from_its_start_and_rejoins_when_it_is_told() {
    let (mut clusters, operator) = after_failover(|_| ());
    let Clusters { east, west, .. } = &mut clusters;
    east.restart();
    east.must(503, "GET", &format!("{GROUP}/_leader"), None);
    write(east, 503, "/orders/_doc/late");
    east.must(503, "PUT", "/other", None);
    let refused = east.must(
        503,
        "PUT",
        "/_ingest/pipeline/p",
        Some(&json!({"processors": []})),
    );
    assert!(
        !refused.to_string().contains(".tandem-console"),
        "{refused}"
    );

    let status = || west.must(200, "GET", &format!("{PROTECTION}/_status"), None);
    let counts_write = |status: &serde_json::Value| {
        status["headline"]
            .as_str()
            .unwrap()
            .contains("east has 1 write that west lacks")
    };
    let status = eventually_seen(LIMIT, "the status counts the write", status, counts_write);
    assert_eq!(
        json!([status["state"], status["leader"]["name"]]),
        json!(["unprotected", "west"])
    );
    east.must(200, "GET", "/orders/_doc/only-east?preference=_local", None);

    operator.cure_at_a_cost("dr status --context west", "has replaced east", "lost");
    write(east, 201, "/orders/_doc/forwarded");
    west.must(200, "GET", "/orders/_doc/forwarded", None);
}

#[test]
fn ci_the_refusal_outlasts_a_restart_without_the_successor_and_ends_with_the_pair() {
    let (mut clusters, operator) = after_failover(|_| ());
    let Clusters { east, west, .. } = &mut clusters;
    east.restart();
    operator.commands("dr status --context east", "has replaced east");

    west.kill();
    east.kill();
    east.restart();
    write(east, 503, "/orders/_doc/late?timeout=6s");

    operator
        .shell("tandem dr remove --accept-data-loss --yes --context east")
        .ends_with(0);
    west.restart();
    east.kill();
    east.restart();
    write(east, 201, "/orders/_doc/separate");
    east.must(200, "GET", "/orders/_doc/only-east", None);
}

#[test]
fn ci_no_lifecycle_policy_deletes_what_only_a_former_leader_has() {
    let (mut clusters, operator) = after_failover(|east| {
        let policy = json!({"description": "", "default_state": "gone", "states": [{"name": "gone", "actions": [{"delete": {}}]}]});
        east.must(
            201,
            "PUT",
            "/_plugins/_ism/policies/p",
            Some(&json!({"policy": policy})),
        );
        east.must(
            200,
            "POST",
            "/_plugins/_ism/add/orders",
            Some(&json!({"policy_id": "p"})),
        );
    });
    let east = &mut clusters.east;
    east.configure(["plugins.index_state_management.check_interval=100ms".to_owned()]);
    east.restart();
    operator.commands("dr status --context east", "has replaced east");

    // A new policy deletes nothing for 30 checks.
    std::thread::sleep(Duration::from_secs(8));
    east.must(200, "GET", "/orders/_doc/only-east?preference=_local", None);
}

#[test]
fn ci_a_leader_that_starts_without_its_standby_leads() {
    let mut clusters = Clusters::start(|_| ());
    let operator = Operator::protecting(&clusters, "--async");
    let claims_no_more = || {
        operator
            .shell("tandem dr status --context east")
            .printed
            .contains("and west follows asynchronously")
    };
    eventually(
        LIMIT,
        "the headline does not claim every write",
        claims_no_more,
    );
    let Clusters { east, west, .. } = &mut clusters;
    west.kill();
    east.kill();
    east.restart();
    write(east, 201, "/orders/_doc/2");
    wait_until_leading(&east.client());
}

#[test]
fn lost_writes_degrade_the_pair_until_a_person_has_dealt_with_them() {
    let (mut clusters, operator) = after_failover(|east| {
        write(east, 201, "/orders/_doc/also-only-east");
        write(east, 201, "/invoices/_doc/1");
        write(east, 201, "/returns/_doc/1");
    });
    let receiver = Receiver::start();
    channel(
        &clusters.west,
        "hook",
        "webhook",
        &json!({"url": receiver.url("/hook")}),
    );
    super::set(
        &clusters.west,
        &json!({"notifications.events.channels": ["hook"]}),
    );
    clusters.east.configure([receiver.allowed()]);
    clusters.east.restart();
    operator
        .shell("tandem dr rejoin --yes --context east")
        .ends_with(0);
    let Clusters { east, west, .. } = &clusters;
    let wait_for_headline = |words: &str| {
        for node in [east, west] {
            let status = || node.must(200, "GET", &format!("{PROTECTION}/_status"), None);
            eventually_seen(LIMIT, words, status, |status| {
                status["state"] == "degraded"
                    && status["headline"].as_str().unwrap().contains(words)
            });
        }
    };
    wait_for_headline(
        "east has 2 lost writes and an unknown number of lost writes in 2 retired indices",
    );
    let details = receiver.gets_json("/hook", "lost_writes")["details"].take();
    assert!(
        details["writes"] == 2 && details["retired_indices"].as_array().unwrap().len() == 2,
        "{details}"
    );
    for report in ["dr status", "doctor"] {
        let printed = operator
            .shell(&format!("tandem {report} --context east"))
            .printed;
        assert!(
            printed.contains("--as recovered-invoices") && !printed.contains("purge"),
            "{printed}"
        );
    }
    operator
        .shell("tandem dr status --context west")
        .ends_with(3);
    eventually(LIMIT, "the metric agrees", || {
        west.scrape()
            .contains("tandem_protection_state{state=\"degraded\"} 1\n")
    });
    assert_eq!(
        east.must(200, "GET", &format!("{GROUP}/_readiness"), None)["ready"],
        true
    );

    // They block no switchover, and outlast two lossless rejoins.
    for leader in ["east", "west"] {
        operator
            .shell(&format!(
                "tandem dr switchover --to {leader} --yes --context {leader}"
            ))
            .ends_with(0);
        wait_for_headline("east has 2 lost writes and");
    }

    operator
        .shell("tandem dr lost-writes replay --yes --context east")
        .ends_with(0);
    operator
        .shell("tandem dr lost-writes discard returns --yes --context east")
        .ends_with(0)
        .says(&["can still be restored"]);
    wait_for_headline("east has an unknown number of lost writes in 1 retired index");
    operator.paste("dr status --context west", "in 1 retired index");
    operator.wait_until_protected();
    east.must(200, "GET", "/recovered-invoices/_doc/1", None);
    operator
        .shell("tandem dr undelete list --context east")
        .says(&["returns"]);
}

#[test]
fn ci_a_group_that_forwards_writes_stops_its_replaced_leader_unless_it_opts_out() {
    let clusters = Clusters::start(|_| ());
    let Clusters { east, west, .. } = &clusters;
    super::set(west, &json!({"cluster.remote.east.seeds": [east.seed()]}));
    super::set(
        east,
        &json!({"plugins.replication.leader.allowed_forwarders": ["west"]}),
    );
    let path = |name: &str| format!("/_plugins/_replication/_group/{name}");
    for name in ["lax", "strict"] {
        write(east, 201, &format!("/{name}/_doc/1"));
        let mut group =
            json!({"leader_alias": "east", "pattern": format!("{name}*"), "forward_writes": true});
        if name == "lax" {
            group["refuse_writes_if_replaced"] = false.into();
        }
        west.must(200, "PUT", &path(name), Some(&group));
        level(west, name, 0);
        west.must(200, "POST", &format!("{}/_promote", path(name)), None);
    }

    eventually(LIMIT, "the former leader refuses writes", || {
        let answer = east
            .client()
            .json("PUT", "/strict/_doc/2", Some(&json!({})));
        answer.is_ok_and(|(status, _)| status == 503)
    });
    write(east, 201, "/lax/_doc/2");
    east.must(200, "DELETE", &path("strict"), None);
    write(east, 201, "/strict/_doc/3");
}

#[test]
fn ci_an_asynchronous_follower_without_its_leader_does_not_know_its_loss() {
    let mut clusters = Clusters::start(|_| ());
    let Clusters { east, west, .. } = &mut clusters;
    write(east, 201, "/orders/_doc/1");
    follow(east, west, "orders", "orders");
    level(west, "orders", 0);
    east.kill();
    let promoted = west.must(
        200,
        "POST",
        "/_plugins/_replication/_promote",
        Some(&json!({"indices": ["orders"]})),
    );
    assert_eq!(
        promoted["indices"]["orders"]["shards"][0].get("missing_operations"),
        Some(&json!(null))
    );
}
