//! A seeded simulation of the protocol: two candidates and two witnesses, under lost, late and
//! one-way messages, restarts, suspended cluster managers, old copies of disks and drifting clocks,
//! while an operator switches the leader, the witness and the mode.
//!
//! Raft and the data are reduced to what the protocol relies on. `TANDEM_ROUNDS=full` runs many
//! more seeds.

mod faults;
mod world;

use std::ops::Range;
use tandem_common::planted::{self, Bug};
use world::{Outcome, World};

fn seeds() -> Range<u64> {
    0..if std::env::var("TANDEM_ROUNDS").is_ok_and(|rounds| rounds == "full") {
        20_000
    } else {
        200
    }
}

#[test]
fn no_two_clusters_lead_and_no_successor_lacks_a_write() {
    let mut total = Outcome::default();
    let mut failed = Vec::new();
    for seed in seeds() {
        match World::new(seed).run_with_faults() {
            Ok(outcome) => {
                (total.writes, total.successions) = (
                    total.writes + outcome.writes,
                    total.successions + outcome.successions,
                )
            }
            Err(violation) => {
                eprintln!("seed {seed}: {violation}");
                failed.push(seed);
            }
        }
    }
    assert!(failed.is_empty(), "these seeds have failed: {failed:?}");
    let runs = seeds().end;
    assert!(
        total.successions > runs / 4 && total.writes > runs * 10,
        "the runs show too little: {total:?}"
    );
}

#[test]
fn a_lost_leader_is_replaced_within_ten_seconds() {
    for seed in 0..seeds().end / 10 {
        let millis = World::new(seed)
            .run_with_lost_leader()
            .unwrap_or_else(|violation| panic!("seed {seed}: {violation}"));
        assert!(millis < 10_000, "seed {seed}: {millis} ms");
    }
}

#[test]
fn each_planted_bug_is_found() {
    for bug in [
        Bug::AloneBeforeHeirs,
        Bug::LeadCountedFromAnswer,
        Bug::VoterForgetsItsWait,
        Bug::LeadCheckedBeforeWait,
        Bug::CopiesTrusted,
        Bug::CopyVotesAtOnce,
    ] {
        let is_found = planted::with(bug, || {
            (0..5_000).any(|seed| World::new(seed).run_with_faults().is_err())
        });
        assert!(is_found, "{bug:?} was not found");
    }
}
