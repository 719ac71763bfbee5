//! Injects every fault in every replication phase. Each state that the follower shows must be a
//! past state of its leader, and both must converge.

use crate::NODE;
use tandem_cluster_tests::chaos::Until;
use tandem_cluster_tests::chaos::replication::{self, Fault, Options, Phase};

/// The minimum work of a phase for a meaningful run.
const SNAPSHOTS_MIN: usize = 1_000;
const WRITES_MIN: usize = 1_600;

/// Every fault happens once during this phase.
fn check_phase(phase: Phase) {
    let mut options = Options::new("pair", 1, Until::Rounds(Fault::ALL.len()));
    options.phases = vec![phase];
    options.enough = Some((SNAPSHOTS_MIN, WRITES_MIN));
    let report = replication::run(NODE, &options);
    eprintln!("{report}");
    assert!(
        report.violations.is_empty(),
        "promises were broken: {:?}",
        report.violations
    );
    let shortcomings = report.shortcomings(SNAPSHOTS_MIN, WRITES_MIN);
    assert!(
        shortcomings.is_empty(),
        "the run proves nothing: {shortcomings:?}"
    );
}

#[test]
fn a_follower_that_is_being_made_is_what_its_leader_was() {
    check_phase(Phase::Bootstrap);
}

#[test]
fn a_follower_that_follows_is_what_its_leader_was() {
    check_phase(Phase::Sync);
}

#[test]
fn a_follower_that_is_paused_is_what_its_leader_was() {
    check_phase(Phase::Pause);
}

#[test]
fn a_follower_that_is_promoted_is_what_its_leader_was() {
    check_phase(Phase::Stop);
}

#[test]
fn a_leader_that_comes_back_as_the_follower_is_what_its_leader_was() {
    check_phase(Phase::Failback);
}
