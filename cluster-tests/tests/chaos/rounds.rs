//! Injects one fault after another under load. No acknowledged write may be lost, and all copies
//! must converge after each fault.
//!
//! The faults are split into tests of about a minute, so that a check can run one of them. Each has
//! node, disk and network faults.

use crate::NODE;
use std::time::Duration;
use tandem_cluster_tests::chaos::nemesis::Fault;
use tandem_cluster_tests::chaos::{self, Options, Until};

/// The number of tests.
const PARTS: usize = 4;
/// How often a test injects each of its faults.
const TURNS: usize = 2;
/// The minimum work for a meaningful run.
const WRITES_MIN: u64 = 25_000;
const SUCCESS_PERCENT_MIN: u64 = 50;

fn keeps_its_promises(part: usize) {
    // Most other faults depose the primary only by chance, and a run without failovers proves
    // nothing.
    let others = Fault::ALL
        .into_iter()
        .skip(part)
        .step_by(PARTS)
        .filter(|fault| *fault != Fault::KillPrimary);
    let faults: Vec<Fault> = std::iter::once(Fault::KillPrimary).chain(others).collect();
    let mut options = Options::new(
        &format!("chaos-{part}"),
        part as u64,
        Until::Rounds(TURNS * faults.len()),
    );
    options.faults = faults;
    options.calm = Duration::from_millis(300);
    options.fault = (Duration::from_millis(600), Duration::from_millis(2_000));
    options.load.bulk = 260;
    let report = chaos::run(NODE, &options);
    eprintln!("{report}");
    assert!(
        report.violations.is_empty(),
        "promises were broken: {report}"
    );
    assert!(
        report.not_green.is_empty(),
        "the cluster did not become whole: {report}"
    );
    let shortcomings = report.shortcomings(WRITES_MIN, SUCCESS_PERCENT_MIN);
    assert!(
        shortcomings.is_empty(),
        "the run proves nothing: {shortcomings:?}\n{report}"
    );
}

#[test]
fn a_cluster_keeps_its_promises_through_the_first_part_of_the_faults() {
    keeps_its_promises(0);
}

#[test]
fn a_cluster_keeps_its_promises_through_the_second_part_of_the_faults() {
    keeps_its_promises(1);
}

#[test]
fn a_cluster_keeps_its_promises_through_the_third_part_of_the_faults() {
    keeps_its_promises(2);
}

#[test]
fn a_cluster_keeps_its_promises_through_the_fourth_part_of_the_faults() {
    keeps_its_promises(3);
}
