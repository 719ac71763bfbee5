//! Both clusters of a pair, their metrics and the commands give one status.

use super::operator::Operator;
use super::{Clusters, GROUP, LIMIT, wait_until_leading, write};
use crate::NODE;
use crate::cli::{at, findings};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use tandem_cluster_tests::process::{TestNode, eventually, eventually_seen};

const STATUS: &str = "/_plugins/_replication/_protection/_status";

fn status(node: &TestNode) -> Value {
    node.must(200, "GET", STATUS, None)
}

/// Leaves out the note about lost writes, which the metrics may lack and the doctor gives for each
/// index.
fn kinds(status: &Value) -> BTreeSet<&str> {
    status["problems"]
        .as_array()
        .unwrap()
        .iter()
        .map(|problem| problem["kind"].as_str().unwrap())
        .filter(|kind| *kind != "lost_writes")
        .collect()
}

/// Returns what must not depend on the cluster that answers.
fn verdict(status: &Value) -> Value {
    let parts = [
        "/state",
        "/leader",
        "/standby",
        "/witness",
        "/replication",
        "/data_loss/extent",
        "/failover/would_happen",
        "/events",
    ];
    parts
        .into_iter()
        .map(|pointer| (pointer, status.pointer(pointer).unwrap().clone()))
        .collect()
}

fn has_state_metric(metrics: &str, state: &str) -> bool {
    metrics.contains(&format!("tandem_protection_state{{state=\"{state}\"}} 1\n"))
}

/// Waits until each node gives this state with exactly these problems, and requires the same of its
/// commands. Returns the status.
#[track_caller]
fn agree_without_metrics(nodes: &[&TestNode], state: &str, problems: &[&str]) -> Value {
    let is_awaited = |status: &Value| {
        status["state"] == state && kinds(status) == problems.iter().copied().collect()
    };
    let read = || nodes.iter().map(|node| status(node)).collect();
    let mut seen = eventually_seen(LIMIT, &format!("{state} with {problems:?}"), read, |all| {
        all.as_array()
            .unwrap()
            .iter()
            .all(|one| is_awaited(one) && verdict(one) == verdict(&all[0]))
    });
    let code = if state == "protected" { 0 } else { 3 };
    // Later words may tell a time.
    let headline = seen[0]["headline"]
        .as_str()
        .unwrap()
        .split_inclusive(' ')
        .take(3)
        .collect::<String>();
    let headline = headline.as_str();
    for node in nodes {
        assert_eq!(
            verdict(&at(node, "dr status --json").ends_with(code).json()),
            verdict(&seen[0])
        );
        for words in [
            "dr status",
            "status",
            "replication status",
            "replication status --group standby",
        ] {
            at(node, words).ends_with(code).says(&[headline]);
        }
        let report = at(node, "doctor --json").json();
        let all = report["findings"].as_array().unwrap();
        let messages: BTreeSet<_> = all
            .iter()
            .map(|finding| finding["message"].as_str())
            .collect();
        assert_eq!(messages.len(), all.len(), "{report}");
        let told: BTreeSet<&str> = all
            .iter()
            .filter_map(|finding| finding["kind"].as_str())
            .filter(|kind| *kind != "lost_writes")
            .collect();
        assert!(
            state != "unprotected" || report["problems"] != 0,
            "{report}"
        );
        assert_eq!(told, kinds(&seen[0]), "{report}");
        assert_eq!(
            all.iter()
                .any(|finding| finding["kind"].is_string() && finding["severity"] != "note"),
            code == 3,
            "{report}"
        );
    }
    seen[0].take()
}

/// The same with the metrics, which follow within a poll.
#[track_caller]
fn agree(nodes: &[&TestNode], state: &str, problems: &[&str]) -> Value {
    let status = agree_without_metrics(nodes, state, problems);
    for node in nodes {
        eventually(LIMIT, "the metrics agree", || {
            let metrics = node.scrape();
            let samples = metrics.lines().filter_map(|line| {
                line.strip_prefix("tandem_protection_problem{kind=\"")?
                    .strip_suffix("\"} 1")
            });
            let samples = samples.filter(|kind| *kind != "lost_writes");
            has_state_metric(&metrics, state)
                && samples.collect::<BTreeSet<_>>() == kinds(&status)
                && metrics.contains("tandem_protection_data_loss_seconds +Inf")
                    == (status["data_loss"]["extent"] == "unknown")
        });
    }
    status
}

/// Requires these checks, whose names are those of release 0.11, with their severities.
#[track_caller]
fn assert_checks(node: &TestNode, expected: &[(&str, &str)]) {
    for (check, severity) in expected {
        let found = findings(node, check);
        assert!(
            found.iter().any(|finding| finding["severity"] == *severity),
            "{check}: {found:?}"
        );
    }
}

fn group_word(node: &TestNode) -> Value {
    node.must(200, "GET", &format!("{GROUP}/_status"), None)["status"].take()
}

#[test]
fn two_clusters_of_one_name_agree_and_a_remedy_reaches_the_right_one() {
    let [mut east, mut west] =
        ["east", "west"].map(|name| TestNode::new(NODE, "shop", name, Vec::new()));
    east.restart();
    west.restart();
    write(&east, 201, "/orders/_doc/1");
    at(&east, "dr status")
        .ends_with(3)
        .says(&["Unprotected: shop has no standby"]);
    let operator = Operator::new(&[&east, &west]);
    operator
        .shell("tandem protect east west --async")
        .ends_with(0);
    assert_eq!(
        agree(&[&east, &west], "protected", &[])["data_loss"]["extent"],
        "bounded"
    );

    at(&west, "replication pause --group standby").ends_with(0);
    agree_without_metrics(&[&east, &west], "unprotected", &["group_paused"]);
    assert_checks(
        &west,
        &[("group_paused", "problem"), ("not_ready", "warning")],
    );
    assert_checks(&east, &[("standby_not_ready", "problem")]);
    Operator::new(&[&east])
        .shell("tandem dr status --context east")
        .says(&["Run this at shop/", "resume --all --url <URL>"]);
    operator.cure("dr status --context east", "is paused");
    operator.wait_until_protected();
    east.kill();
    at(&east, "dr status")
        .ends_with(1)
        .says(&["The other cluster of the pair"]);
}

#[test]
fn ci_the_status_follows_the_loss_of_each_site_and_tells_what_a_failover_cost() {
    let mut clusters = Clusters::start(|_| ());
    let operator = Operator::protecting(&clusters, "--witness witness --without-standby stop");
    let Clusters {
        east,
        west,
        witness,
        ..
    } = &mut clusters;
    at(west, "replication group edit standby --rejoin=false").ends_with(0);
    let protected = agree(&[east, west], "protected", &[]);
    assert_eq!(
        json!([
            protected["data_loss"]["extent"],
            protected["failover"]["would_happen"]
        ]),
        json!(["none", true])
    );
    at(witness, "dr status").ends_with(3).says(&["witness of"]);

    at(west, "dr maintenance on --for 1h").ends_with(0);
    assert_eq!(
        agree(&[east, west], "degraded", &["maintenance"])["failover"]["would_happen"],
        false
    );
    at(west, "dr maintenance off").ends_with(0);

    witness.kill();
    assert_eq!(
        agree(&[east, west], "degraded", &["witness_lost", "no_takeover"])["witness"]["reachable"],
        false
    );
    assert_checks(east, &[("witness_lost", "problem")]);
    assert_checks(
        west,
        &[("witness_lost", "problem"), ("no_takeover", "warning")],
    );
    west.kill();
    assert_eq!(
        agree(
            &[east],
            "unprotected",
            &["lead_lost", "standby_unreachable", "witness_lost"]
        )["leader"]["takes_writes"],
        false
    );
    assert_eq!(group_word(east), "NO_QUORUM");
    witness.restart();
    assert_eq!(
        agree(
            &[east],
            "unprotected",
            &["standby_unreachable", "synchronous_missing"]
        )["standby"]["reachable"],
        false
    );
    assert_checks(
        east,
        &[
            ("synchronous_missing", "problem"),
            ("standby_not_ready", "problem"),
            ("remote_unreachable", "warning"),
        ],
    );
    west.restart();
    agree(&[east, west], "protected", &[]);

    write(east, 201, "/orders/_doc/2");
    east.kill();
    wait_until_leading(&west.client());
    west.must(200, "GET", "/orders/_doc/2", None);
    write(west, 201, "/orders/_doc/3");
    let event = agree(
        &[west],
        "unprotected",
        &["standby_unreachable", "synchronous_joining"],
    )["events"][0]
        .take();
    assert_eq!(
        json!([event["kind"], event["leader"], event["lossless"]]),
        json!(["automatic_failover", "west", true])
    );
    let cost = [
        "west took over at",
        "writes paused for about",
        "s; no acknowledged write was lost",
    ];
    at(west, "dr status").says(&cost);

    east.restart();
    assert_eq!(
        agree(
            &[east, west],
            "unprotected",
            &["lead_lost", "synchronous_joining"]
        )["leader"]["name"],
        "west"
    );
    assert_eq!(group_word(east), "DEPOSED");
    operator.cure_at_a_cost("dr status --context west", "does not follow it yet", "lost");
    agree(&[east, west], "protected", &[]);
    for node in [&*east, west] {
        assert_checks(node, &[("recent_failover", "note")]);
        at(node, "doctor").says(&cost);
    }

    at(west, "dr switchover --yes").ends_with(0);
    let events = agree(&[east, west], "protected", &[])["events"].take();
    assert_eq!(
        json!([
            events[0]["kind"],
            events[0]["leader"],
            events[0]["lossless"],
            events[1]
        ]),
        json!(["switchover", "east", true, event])
    );

    at(east, "dr maintenance on --for 1h").ends_with(0);
    east.pause();
    operator.cure_at_a_cost(
        "doctor --context west",
        "does not reach its leader",
        "Data loss: ",
    );
    write(west, 201, "/orders/_doc/4");
}

#[test]
fn nightly_without_a_witness_a_returned_leader_is_a_split_brain_until_it_rejoins() {
    for options in ["--async", "--without-standby stop"] {
        let mut clusters = Clusters::start(|_| ());
        let operator = Operator::protecting(&clusters, options);
        let Clusters { east, west, .. } = &mut clusters;
        assert_eq!(
            agree(&[east, west], "protected", &[])["failover"]["automatic"],
            false
        );
        east.kill();
        assert_eq!(
            agree(&[west], "unprotected", &["leader_unreachable"])["data_loss"]["extent"],
            "unknown"
        );
        assert_checks(
            west,
            &[("remote_unreachable", "problem"), ("not_ready", "warning")],
        );
        operator.cure_at_a_cost(
            "dr status --context west",
            "does not reach its leader",
            "Data loss: ",
        );
        east.restart();
        operator.cure_at_a_cost("dr status --context west", "has replaced east", "lost");
        agree(&[east, west], "protected", &[]);
    }
}

#[test]
fn nightly_writes_rollovers_and_deletions_do_not_change_the_status() {
    let mut flaps = Vec::new();
    for options in [
        "--without-standby stop",
        "--without-standby continue --archive ./vault",
        "--async",
    ] {
        let folder = tempfile::tempdir().unwrap();
        let clusters = Clusters::start(|node| {
            node.configure([format!("path.repo={}", folder.path().display())])
        });
        let Clusters { east, west, .. } = &clusters;
        east.must(
            200,
            "PUT",
            "/logs-000001",
            Some(&json!({"aliases": {"logs": {"is_write_index": true}}})),
        );
        Operator::protecting(&clusters, &format!("--witness witness {options}"));
        agree(&[east, west], "protected", &[]);
        for day in 1..=4 {
            east.must(200, "POST", "/logs/_rollover", None);
            if day > 2 {
                east.must(200, "DELETE", &format!("/logs-{:06}", day - 2), None);
            }
            std::thread::scope(|scope| {
                scope.spawn(|| {
                    for id in 0..100 {
                        east.must(
                            201,
                            "PUT",
                            &format!("/logs/_doc/{id}"),
                            Some(&json!({format!("field{}", id / 50): id})),
                        );
                    }
                });
                for seen in [east, west].map(status) {
                    if seen["state"] != "protected" {
                        flaps.push(format!(
                            "{options}: {} {:?}",
                            seen["headline"],
                            kinds(&seen)
                        ));
                    }
                }
            });
        }
    }
    assert!(flaps.is_empty(), "{}", flaps.join("\n"));
}

#[test]
fn ci_the_built_in_roles_read_the_verdict_and_no_index_name() {
    const PASSWORD: &str = "Of-1-long-passphrase!";
    const READERS: [&str; 3] = [
        "readall_and_monitor",
        "cross_cluster_replication_leader_full_access",
        "cross_cluster_replication_follower_full_access",
    ];
    let mut clusters = Clusters::start(TestNode::secure);
    Operator::protecting(&clusters, "--witness witness --without-standby stop");
    let Clusters { east, west, .. } = &mut clusters;
    east.must(
        201,
        "PUT",
        "/_plugins/_security/api/roles/monitor",
        Some(&json!({"cluster_permissions": ["cluster_monitor"]})),
    );
    for role in READERS.into_iter().chain(["monitor", "readall"]) {
        let user = json!({"password": PASSWORD, "opendistro_security_roles": [role]});
        east.must(
            201,
            "PUT",
            &format!("/_plugins/_security/api/internalusers/{role}"),
            Some(&user),
        );
    }
    east.client_as("readall", PASSWORD)
        .must(403, "GET", STATUS, None);
    east.must(
        200,
        "PUT",
        "/secret-plans",
        Some(&json!({"settings": {"index.plugins.replication.leader.alone_after": "-1"}})),
    );
    write(east, 201, "/secret-plans/_doc/1");
    east.must(200, "PUT", "/.secret", None);
    let assert_withheld = |node: &TestNode, full: &Value| {
        assert!(full.to_string().contains("secret"), "{full}");
        for role in READERS.into_iter().chain(["monitor"]) {
            let limited = node
                .client_as(role, PASSWORD)
                .must(200, "GET", STATUS, None);
            assert_eq!(
                (verdict(&limited), kinds(&limited)),
                (verdict(full), kinds(full))
            );
            assert!(!limited.to_string().contains("secret"), "{limited}");
        }
        for words in ["dr status", "status", "doctor --strict"] {
            let printed = at(node, &format!("{words} --user monitor:{PASSWORD}"))
                .ends_with(3)
                .printed;
            let tells_why = [
                "only an administrator sees",
                "does not reach",
                "is down or cut off",
            ]
            .iter()
            .any(|words| printed.contains(words));
            assert!(tells_why, "{printed}");
            assert!(!printed.contains("secret"), "{printed}");
        }
    };
    let full = agree(&[east, west], "unprotected", &["not_covered"]);
    assert_withheld(east, &full);
    assert_withheld(west, &full);
    west.kill();
    assert_withheld(
        east,
        &agree(
            &[east],
            "unprotected",
            &["standby_unreachable", "synchronous_missing"],
        ),
    );
}
