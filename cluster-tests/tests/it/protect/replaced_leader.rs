//! A leader without a witness that comes back after its standby has taken over.

use super::operator::Operator;
use super::{Clusters, GROUP, LIMIT, PROTECTION, wait_until_leading, write};
use serde_json::json;
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, eventually, eventually_seen};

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
