//! Each test plants a bug in the nodes of one of two clusters. A chaos run must find it through the
//! guarantee that it breaks.
//!
//! | bug | in | what finds it |
//! |---|---|---|
//! | `ReplicatedDocumentLost` | the follower | prefix: a document is missing |
//! | `NumberedByArrival` | the follower | prefix: a document has another operation |
//! | `DeletionLost` | the follower | prefix: a deleted document is there |
//! | `CheckpointAhead` | the follower | prefix: the reported checkpoint is ahead of the visible documents |
//! | `ForkKept` | the follower | it never converges: a delta resync verifies its document count |
//! | `UncommittedShipped` | the leader | the follower has operations that its leader lost, and never converges |
//! | `LeasesKeptToOneself` | the leader | leases: a replica could not take over |
//! | `LeaseLeftBehind` | the follower | leases: a retention lease has no follower |
//! | `FollowerNotBlocked` | the follower | a write is not refused as it should be |
//! | `LossUnderstated` | the follower | loss: a promotion reports the wrong loss |
//! | `MappingNotFetched` | the follower | it never converges, or the mappings differ |

use crate::NODE;
use tandem_cluster_tests::chaos::Until;
use tandem_cluster_tests::chaos::replication::{self, Fault, Options, Phase};
use tandem_cluster_tests::checkers::Kind;

/// After this many rounds a bug counts as not found.
const ROUNDS_MAX: usize = 10;

/// The cluster that has the bug.
#[derive(Clone, Copy)]
enum In {
    Leader,
    Follower,
}

fn finds(bug: &str, place: In, phase: Phase, fault: Fault, expected: &[Kind]) {
    let mut options = Options::new(
        &format!("planted-{}", bug.to_lowercase()),
        7,
        Until::Rounds(ROUNDS_MAX),
    );
    options.variables[place as usize] = vec![("PLANTED_BUG".into(), bug.into())];
    (options.phases, options.faults) = (vec![phase], vec![fault]);
    let report = replication::run(NODE, &options);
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

#[test]
fn losing_a_document_of_the_leader_is_found() {
    finds(
        "ReplicatedDocumentLost",
        In::Follower,
        Phase::Sync,
        Fault::LinkFlapping,
        &[Kind::NotAPrefix],
    );
}

#[test]
fn applying_operations_in_another_order_is_found() {
    finds(
        "NumberedByArrival",
        In::Follower,
        Phase::Sync,
        Fault::LinkFlapping,
        &[Kind::NotAPrefix],
    );
}

#[test]
fn losing_a_deletion_of_the_leader_is_found() {
    finds(
        "DeletionLost",
        In::Follower,
        Phase::Sync,
        Fault::LinkFlapping,
        &[Kind::NotAPrefix],
    );
}

#[test]
fn naming_a_checkpoint_that_is_not_shown_yet_is_found() {
    finds(
        "CheckpointAhead",
        In::Follower,
        Phase::Sync,
        Fault::LinkFlapping,
        &[Kind::NotAPrefix],
    );
}

#[test]
fn keeping_what_lies_above_the_shared_history_is_found() {
    finds(
        "ForkKept",
        In::Follower,
        Phase::Stop,
        Fault::LinkFlapping,
        &[Kind::Stuck],
    );
}

#[test]
fn handing_out_what_is_not_committed_is_found() {
    finds(
        "UncommittedShipped",
        In::Leader,
        Phase::Sync,
        Fault::KillLeaderPrimary,
        &[Kind::NotAPrefix, Kind::Phantom, Kind::Stuck],
    );
}

#[test]
fn not_telling_replicas_of_leases_is_found() {
    finds(
        "LeasesKeptToOneself",
        In::Leader,
        Phase::Sync,
        Fault::KillLeaderPrimary,
        &[Kind::LeaseBroken],
    );
}

#[test]
fn leaving_a_lease_behind_is_found() {
    finds(
        "LeaseLeftBehind",
        In::Follower,
        Phase::Stop,
        Fault::KillFollowerPrimary,
        &[Kind::LeftBehind],
    );
}

#[test]
fn opening_a_follower_for_writes_is_found() {
    finds(
        "FollowerNotBlocked",
        In::Follower,
        Phase::Sync,
        Fault::LinkFlapping,
        &[Kind::NotReadOnly],
    );
}

#[test]
fn reporting_less_than_was_lost_is_found() {
    finds(
        "LossUnderstated",
        In::Follower,
        Phase::Stop,
        Fault::KillFollowerPrimary,
        &[Kind::LossMisreported],
    );
}

#[test]
fn not_looking_for_newer_mappings_is_found() {
    finds(
        "MappingNotFetched",
        In::Follower,
        Phase::Sync,
        Fault::LinkFlapping,
        &[Kind::Diverged, Kind::Stuck],
    );
}
