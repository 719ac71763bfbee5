//! The model test of `chaos::model` with real processes: 101 takeovers in all. `tests/sim` runs the
//! same script, also with planted bugs.
//!
//! `REGIONS_SEED` chooses other requests and faults, and `MODEL_PLAN` replaces fields of every
//! plan, as JSON. Each run prints its counts.

use crate::NODE;
use crate::regions::seed;
use std::ops::Range;
use tandem_cluster_tests::chaos::model::{self, AlterStep, Fault, Plan};
use tandem_cluster_tests::chaos::regions::{changed_by, processes};

/// The takeovers of a run. Indices pile up, so several short runs cost less than a long one.
const TAKEOVERS: usize = 5;

fn answers_as_a_plain_cluster(plan: &Plan) {
    let plan = changed_by("MODEL_PLAN", plan);
    let report = processes::run_on(NODE, &plan.layout(), &[], |stage, addresses| {
        model::play(&plan, stage, &addresses)
    });
    assert!(report.violations.is_empty(), "{report}");
    eprintln!("seed {}: {}", plan.seed, report.counts);
    let takeovers = plan
        .faults
        .iter()
        .filter(|fault| Fault::TAKEOVERS.contains(*fault))
        .count();
    assert!(
        report.counts.promotions >= takeovers,
        "the run proves nothing: {report}"
    );
}

fn run_each(offsets: Range<u64>, vary: fn(Plan) -> Plan) {
    for offset in offsets {
        answers_as_a_plain_cluster(&vary(Plan::with_processes(seed(offset), TAKEOVERS)));
    }
}

#[test]
fn a_promoted_region_is_the_one_that_was_lost() {
    answers_as_a_plain_cluster(&Plan {
        faults: vec![Fault::LeaderKilled],
        ..Plan::with_processes(seed(0), 0)
    });
}

#[test]
#[ignore = "nightly"]
fn single_nodes_answer_as_a_plain_cluster() {
    run_each(1..10, |plan| plan);
}

#[test]
#[ignore = "nightly"]
fn a_delayed_third_region_goes_on_through_every_takeover() {
    run_each(10..14, |plan| Plan {
        south: true,
        ..plan
    });
}

#[test]
#[ignore = "nightly"]
fn secured_regions_keep_their_users_and_roles() {
    run_each(14..17, |plan| Plan {
        secured: true,
        ..plan
    });
}

#[test]
#[ignore = "nightly"]
fn clusters_of_three_answer_as_a_plain_cluster() {
    run_each(17..21, |plan| Plan {
        nodes: 3,
        south: plan.seed.is_multiple_of(2),
        lease_millis: 6_000,
        ..plan
    });
}

#[test]
#[ignore = "nightly"]
fn clones_and_old_copies_lose_nothing() {
    let faults = [&Fault::COPIES[..], &[Fault::LeaderKilled]].concat();
    answers_as_a_plain_cluster(&Plan {
        faults: faults.clone(),
        ..Plan::with_processes(seed(21), 0)
    });
    answers_as_a_plain_cluster(&Plan {
        faults,
        nodes: 3,
        lease_millis: 6_000,
        ..Plan::with_processes(seed(22), 0)
    });
}

#[test]
#[ignore = "nightly"]
fn the_follower_survives_what_its_leader_does_not() {
    let faults = [&Fault::OBEYED[..], &[Fault::LostDuringCopy; 3]].concat();
    answers_as_a_plain_cluster(&Plan {
        faults,
        ..Plan::with_processes(seed(23), 0)
    });
}

#[test]
#[ignore = "nightly"]
fn an_altered_index_equals_the_record_of_its_client() {
    let faults = AlterStep::ALL.map(Fault::DuringAlter).to_vec();
    let alter_faults = vec![Fault::LeaderKilled, Fault::NodeKilled];
    answers_as_a_plain_cluster(&Plan {
        faults,
        alter_faults,
        secured: true,
        ..Plan::with_processes(seed(24), 0)
    });
}
