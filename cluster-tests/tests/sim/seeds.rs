//! One cluster under many seeds, and the planted bugs that they must find.

use crate::children::{self, Child, first_run, run_again, run_with};
use crate::faults::Fault;
use crate::share;
use std::collections::BTreeSet;

/// The seeds to run. They are split into `PARTS` parts, and each check runs one part.
const SEEDS: std::ops::RangeInclusive<u64> = 1..=20;
const PARTS: u64 = 10;
/// One seed in this many is run twice.
const TWICE: usize = 4;
/// The minimum number of acknowledged writes for a meaningful run.
const ACKNOWLEDGED_MIN: u64 = 50;
/// At least one of these seeds must expose a planted bug.
const HUNTED: std::ops::Range<u64> = 7..47;

/// The seeds of this check.
fn seeds() -> Vec<u64> {
    let part = share::part(PARTS);
    SEEDS
        .filter(|seed| part.is_none_or(|part| seed % PARTS == part))
        .collect()
}

#[test]
fn ci_a_cluster_keeps_its_promises_whatever_the_seed() {
    let runs: Vec<&Child> = children::side_by_side(seeds().into_iter(), first_run);
    for child in &runs {
        assert!(child.wrong.is_empty(), "{}", child.told());
        assert!(
            child.acknowledged >= ACKNOWLEDGED_MIN,
            "the run proves nothing: {}",
            child.told()
        );
    }
}

// Needs every seed.
#[test]
fn nightly_every_fault_happens_under_some_seed() {
    let runs: Vec<&Child> = children::side_by_side(SEEDS, first_run);
    let happened: BTreeSet<&str> = runs
        .iter()
        .flat_map(|child| child.faults.iter().map(String::as_str))
        .collect();
    for fault in Fault::ALL {
        assert!(
            happened.contains(format!("{fault:?}").as_str()),
            "{fault:?} never happened"
        );
    }
}

#[test]
fn ci_two_runs_of_a_seed_are_identical() {
    let pairs = children::side_by_side(seeds().into_iter().step_by(TWICE), |seed| {
        (first_run(seed), run_again(seed))
    });
    for (first, second) in pairs {
        for run in [first, &second] {
            assert!(run.wrong.is_empty(), "{}", run.told());
        }
        let differs = first
            .trace
            .lines()
            .zip(second.trace.lines())
            .position(|(one, other)| one != other);
        let places = |child: &Child| {
            differs.and_then(|line| child.trace.lines().nth(line).map(str::to_owned))
        };
        assert!(
            first.trace == second.trace,
            "seed {}: line {differs:?}: {:?}, {:?}",
            first.seed,
            places(first),
            places(&second)
        );
    }
}

/// Whether a bug planted in every node causes one of these violations.
fn is_found(bug: &str, expected: &[&str]) {
    let mut told = String::new();
    for seed in HUNTED {
        let child = run_with(seed, &[(tandem_cluster_tests::planted::VARIABLE, bug)]);
        if child
            .wrong
            .iter()
            .any(|wrong| expected.iter().any(|kind| wrong.starts_with(kind)))
        {
            eprintln!("[{bug}] found by seed {seed}: {:?}", child.wrong.first());
            return;
        }
        told.push_str(&format!("seed {seed}: {:?}\n", child.wrong));
    }
    panic!("[{bug}] shows as none of {expected:?}:\n{told}");
}

#[test]
fn nightly_acknowledging_before_the_copies_have_it_is_found() {
    is_found("AcknowledgedBeforeCopies", &["Lost", "OrderForked"]);
}

#[test]
fn nightly_ignoring_a_condition_is_found() {
    is_found("ConditionIgnored", &["ConditionBroken"]);
}
