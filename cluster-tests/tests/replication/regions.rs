//! Two clusters and a witness as real processes. A promotion loses no write that a synchronous
//! group has acknowledged, two clusters never lead at once, and a forwarded write is applied at
//! most once. `tests/sim` runs the same script, also with planted bugs.
//!
//! `REGIONS_SEED` chooses other orders of the faults. Each test prints its counts, so that runs can
//! be summed.

use crate::NODE;
use tandem_cluster_tests::chaos::regions::{Fault, GrayFault, Mode, Plan, processes};

/// The number of rounds in which each fault occurs once.
const ROUNDS: usize = 12;

pub(crate) fn seed(offset: u64) -> u64 {
    std::env::var("REGIONS_SEED")
        .ok()
        .and_then(|text| text.parse().ok())
        .unwrap_or(0)
        + offset
}

fn keeps_its_promises(plan: &Plan) {
    let report = processes::run(NODE, plan, &[]);
    assert!(report.violations.is_empty(), "{report}");
    eprintln!("{report}");
    assert!(
        report.counts.promotions > 0,
        "the run proves nothing: {report}"
    );
}

#[test]
fn a_lost_region_takes_nothing_along() {
    keeps_its_promises(&Plan {
        faults: vec![Fault::LeaderLost],
        heals_last: false,
        ..Plan::with_processes(seed(0), Mode::Strict, [1, 1], 1)
    });
}

#[test]
#[ignore = "nightly"]
fn a_strict_group_that_forwards_loses_nothing() {
    keeps_its_promises(&Plan {
        forwards: true,
        ..Plan::with_processes(seed(1), Mode::Strict, [1, 1], ROUNDS)
    });
}

#[test]
#[ignore = "nightly"]
fn a_strict_group_never_has_two_leaders() {
    keeps_its_promises(&Plan {
        forwards: false,
        ..Plan::with_processes(seed(2), Mode::Strict, [1, 1], ROUNDS)
    });
}

#[test]
#[ignore = "nightly"]
fn a_group_that_may_go_on_alone_loses_nothing() {
    keeps_its_promises(&Plan::with_processes(seed(3), Mode::Alone, [1, 1], ROUNDS));
}

#[test]
#[ignore = "nightly"]
fn an_asynchronous_group_never_has_two_leaders() {
    keeps_its_promises(&Plan {
        forwards: false,
        ..Plan::with_processes(seed(4), Mode::Lossy, [1, 1], ROUNDS)
    });
}

#[test]
#[ignore = "nightly"]
fn a_promotion_by_hand_fences_the_old_leader() {
    keeps_its_promises(&Plan::with_processes(seed(5), Mode::ByHand, [1, 1], ROUNDS));
}

#[test]
#[ignore = "nightly"]
fn clusters_of_three_lose_nothing_though_failover_is_switched_on_while_a_node_is_cut_off() {
    let mut plan = Plan::with_processes(seed(6), Mode::Strict, [3, 3], ROUNDS / 2);
    plan.faults.splice(
        0..0,
        [Fault::SwitchedOnWhileCutOff, Fault::LinkCutThenPrimaryLost],
    );
    keeps_its_promises(&Plan {
        lease_millis: 4_000,
        pause_millis: 150,
        ..plan
    });
}

/// `GRAY_SEED` selects one fault, by the same numbers as in the simulation.
#[test]
#[ignore = "nightly"]
fn writes_resume_after_every_gray_failure() {
    let seeds: Vec<u64> = match std::env::var("GRAY_SEED") {
        Ok(text) => vec![text.parse().expect("GRAY_SEED is a number")],
        Err(_) => (1..=GrayFault::all().len() as u64).map(seed).collect(),
    };
    let mut failed = Vec::new();
    for seed in seeds {
        let plan = Plan {
            pause_millis: 200,
            ..Plan::with_gray_fault(seed)
        };
        let report = processes::run(NODE, &plan, &[]);
        eprintln!("{report}");
        failed.extend(
            report
                .violations
                .first()
                .map(|violation| format!("GRAY_SEED={seed}, {:?}: {violation}", plan.gray)),
        );
    }
    assert!(failed.is_empty(), "{}", failed.join("\n"));
}
