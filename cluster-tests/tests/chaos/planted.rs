//! Each test plants a bug in every node of a cluster. A chaos run must find it through the
//! guarantee that it breaks.
//!
//! | bug | what finds it | under which faults |
//! |---|---|---|
//! | `AcknowledgedBeforeCopies` | set, registers: lost | the primary cut off, killed |
//! | `CopyLetGoUnasked` | set, registers: lost, two operations with one sequence number | the primary cut off |
//! | `InSyncUnasked` | set, registers: lost, two operations with one sequence number | the primary cut off, killed |
//! | `StaleCopyPromoted` | set, registers: lost, two operations with one sequence number | replica and primary killed in turn |
//! | `GoneCopyForgotten` | set, registers: lost, two operations with one sequence number | two or all nodes killed |
//! | `AppliedAboveGlobal` | registers: dirty read in a search; convergence, sessions | the primary cut off |
//! | `CutSkipped` | convergence, set, registers | the primary cut off |
//! | `DeletionLost` | set, registers: a deleted document exists | any |
//! | `OperationIdsIgnored` | set: applied twice, or a false conflict | the primary paused, cut off |
//! | `InFlightShown` | registers: dirty or non-monotonic read | the primary cut off |
//! | `RealtimeIgnored` | registers: stale read | any |
//! | `ConditionIgnored` | registers: a write succeeds although its condition is false | any |
//! | `ExternalVersionIgnored` | registers: versions decrease | any |
//! | `UnknownTakenForAgreed` | metadata: lost | the cluster manager cut off |
//! | `LeaseIgnored` | a write to a deleted index is acknowledged | the only primary cut off |

use crate::NODE;
use serde_json::json;
use std::time::{Duration, Instant};
use tandem_cluster_tests::chaos::nemesis::Fault;
use tandem_cluster_tests::chaos::{self, Options, Report, Until};
use tandem_cluster_tests::checkers::Kind;
use tandem_cluster_tests::cluster::{Plan, TestCluster};
use tandem_cluster_tests::network::Cut;

/// After this many rounds a bug counts as not found.
const ROUNDS_MAX: usize = 16;
/// Longer than a node lease, which lasts ten seconds.
const LEASE_OVER: Duration = Duration::from_secs(12);
/// The symptoms of a lost acknowledged write: it is missing, or its sequence number was reused.
const FORGOTTEN: [Kind; 2] = [Kind::Lost, Kind::OrderForked];

fn hunt(bug: &str, faults: &[Fault], sought: &[Kind], adjust: impl FnOnce(&mut Options)) -> Report {
    let mut options = Options::new(
        &format!("planted-{}", bug.to_lowercase()),
        7,
        Until::Rounds(ROUNDS_MAX),
    );
    options.faults = faults.to_vec();
    options.variables = vec![("PLANTED_BUG".into(), bug.into())];
    options.stop_when_found = true;
    options.sought = sought.to_vec();
    options.load.bulk = 40;
    options.load.pause = Duration::from_millis(4);
    options.fault = (Duration::from_millis(1_500), Duration::from_millis(3_000));
    adjust(&mut options);
    chaos::run(NODE, &options)
}

fn finds(bug: &str, faults: &[Fault], expected: &[Kind]) {
    finds_with(bug, faults, expected, |_| {});
}

fn finds_with(bug: &str, faults: &[Fault], expected: &[Kind], adjust: impl FnOnce(&mut Options)) {
    let report = hunt(bug, faults, expected, adjust);
    let found = report
        .violations
        .iter()
        .find(|(.., violation)| expected.contains(&violation.kind));
    assert!(
        found.is_some(),
        "[{bug}] breaks none of {expected:?}: {report}"
    );
    eprintln!(
        "[{bug}] found after {} rounds: {}",
        report.rounds,
        found
            .map(|(.., violation)| violation.to_string())
            .unwrap_or_default()
    );
}

/// Puts many clients on few documents, so that some still read from an isolated node while writers
/// are blocked on it.
fn crowd(options: &mut Options) {
    options.load.registers = 14;
    options.load.set = 1;
    options.load.pause = Duration::from_millis(30);
}

#[test]
fn acknowledging_before_the_copies_have_it_is_found() {
    finds(
        "AcknowledgedBeforeCopies",
        &[Fault::IsolatePrimary, Fault::KillPrimary],
        &FORGOTTEN,
    );
}

#[test]
fn letting_a_copy_go_without_the_cluster_manager_is_found() {
    finds("CopyLetGoUnasked", &[Fault::IsolatePrimary], &FORGOTTEN);
}

#[test]
fn reporting_a_copy_in_sync_that_is_not_counted_is_found() {
    finds(
        "InSyncUnasked",
        &[Fault::IsolatePrimary, Fault::KillPrimary],
        &FORGOTTEN,
    );
}

#[test]
fn promoting_a_stale_copy_is_found() {
    finds("StaleCopyPromoted", &[Fault::KillInTurn], &FORGOTTEN);
}

#[test]
fn forgetting_copies_whose_node_is_gone_is_found() {
    finds(
        "GoneCopyForgotten",
        &[Fault::KillAll, Fault::KillTwo],
        &FORGOTTEN,
    );
}

#[test]
fn applying_what_is_not_committed_is_found() {
    let expected = [
        Kind::Diverged,
        Kind::WentBack,
        Kind::DirtyRead,
        Kind::OrderForked,
        Kind::Phantom,
    ];
    finds_with(
        "AppliedAboveGlobal",
        &[Fault::IsolatePrimary],
        &expected,
        crowd,
    );
}

#[test]
fn keeping_what_the_primary_does_not_have_is_found() {
    // Once the replica is promoted, the writes that belonged in place of its stale tail are lost.
    let expected = [Kind::Diverged, Kind::OrderForked, Kind::Lost];
    finds_with(
        "CutSkipped",
        &[Fault::IsolatePrimary],
        &expected,
        |options| {
            // A primary has such a tail if it is cut off until it is replaced. With a copy on every
            // node, none is rebuilt in its place.
            options.fault = (Duration::from_secs(5), Duration::from_secs(8));
            options.replicas = 2;
        },
    );
}

#[test]
fn losing_a_deletion_is_found() {
    finds("DeletionLost", &[Fault::KillReplica], &[Kind::Resurrected]);
}

#[test]
fn applying_a_request_twice_is_found() {
    // A register shows it as one write with two sequence numbers.
    let expected = [Kind::AppliedTwice, Kind::FalseConflict, Kind::OrderForked];
    finds(
        "OperationIdsIgnored",
        &[Fault::IsolatePrimary, Fault::PausePrimary],
        &expected,
    );
}

#[test]
fn showing_what_is_in_flight_is_found() {
    let expected = [
        Kind::DirtyRead,
        Kind::OrderForked,
        Kind::StaleRead,
        Kind::Lost,
        Kind::Phantom,
    ];
    finds_with("InFlightShown", &[Fault::IsolatePrimary], &expected, crowd);
}

#[test]
fn reading_what_is_old_is_found() {
    finds("RealtimeIgnored", &[Fault::KillReplica], &[Kind::StaleRead]);
}

#[test]
fn ignoring_a_condition_is_found() {
    finds(
        "ConditionIgnored",
        &[Fault::KillReplica],
        &[Kind::ConditionBroken],
    );
}

#[test]
fn ignoring_the_versions_of_clients_is_found() {
    finds(
        "ExternalVersionIgnored",
        &[Fault::KillReplica],
        &[Kind::ConditionBroken],
    );
}

#[test]
fn calling_a_change_agreed_on_that_may_not_be_is_found() {
    finds_with(
        "UnknownTakenForAgreed",
        &[Fault::IsolateManager, Fault::KillManager],
        &[Kind::Lost],
        |options| {
            options.load.metadata = 4;
        },
    );
}

/// Whether the only primary of an index, cut off for longer than its lease, acknowledges a write
/// after the index was deleted by the others.
fn acknowledges_without_a_lease(bug: &str) -> bool {
    let variables = [("PLANTED_BUG", bug)];
    let plan = Plan {
        variables: &variables,
        own_network: true,
        ..Plan::default()
    };
    let cluster = TestCluster::start_as(NODE, &format!("lease-{}", bug.to_lowercase()), 3, &plan);
    cluster.any().must(
        200,
        "PUT",
        "/sole",
        Some(&json!({"settings": {"number_of_shards": 1, "number_of_replicas": 0}})),
    );
    cluster.wait_for_green();
    let primary = cluster.primary_of("sole", 0);
    let network = cluster.network.as_ref().unwrap();
    cluster.nodes[primary].must(201, "PUT", "/sole/_doc/before", Some(&json!({"v": 1})));
    for other in (0..3).filter(|other| *other != primary) {
        network.cut(other, primary, Cut::Silent, None).unwrap();
        network.cut(primary, other, Cut::Silent, None).unwrap();
    }
    let cut = Instant::now();
    let others: Vec<usize> = (0..3).filter(|other| *other != primary).collect();
    tandem_cluster_tests::process::eventually(
        Duration::from_secs(20),
        "the others delete the index",
        || {
            let answer = cluster.nodes[others[0]]
                .client()
                .json("DELETE", "/sole", None);
            answer.is_ok_and(|(status, _)| status == 200 || status == 404)
        },
    );
    std::thread::sleep(LEASE_OVER.saturating_sub(cut.elapsed()));
    let answer = cluster.nodes[primary].client().json(
        "PUT",
        "/sole/_doc/after?timeout=1s",
        Some(&json!({"v": 2})),
    );
    answer.is_ok_and(|(status, _)| status < 300)
}

#[test]
fn without_its_lease_a_node_acknowledges_nothing() {
    assert!(!acknowledges_without_a_lease(""));
}

#[test]
fn acknowledging_without_a_lease_is_found() {
    assert!(acknowledges_without_a_lease("LeaseIgnored"));
}
