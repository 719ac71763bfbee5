//! Simulates gray failures of a protected pair, one for each seed.
//!
//! To repeat a seed with logs: `TANDEM_SIM_SEED=5 cargo test --test sim one_gray_seed -- --ignored
//! --nocapture`. `TANDEM_SIM_SEEDS=1-36` chooses the seeds of the nightly test.

use super::{PLAN_VARIABLE, given_seeds, run_in_this_process};
use crate::children;
use std::time::Duration;
use tandem_cluster_tests::chaos::regions::{GrayFault, GrayKind, Plan, changed_by};

/// The test that a child process runs.
const ONE_SEED: &str = "regions::gray::one_gray_seed";
/// How many seeds the nightly test runs for each fault.
const SEEDS_PER_FAULT: usize = 5;
/// A run simulates minutes, with up to seven nodes.
const CPU_LIMIT: Duration = Duration::from_secs(900);

#[test]
#[ignore = "subprocess"]
fn one_gray_seed() {
    run_in_this_process(changed_by(
        PLAN_VARIABLE,
        &Plan::with_gray_fault(children::given_seed()),
    ));
}

fn assert_survived(seeds: &[u64]) {
    let outcomes = children::in_turn(seeds, |seed| {
        let child = children::run_test_within(CPU_LIMIT, ONE_SEED, seed, &[]);
        let summary = child
            .trace
            .lines()
            .rfind(|line| line.contains("writes paused"));
        eprintln!(
            "seed {seed}: {}",
            child
                .wrong
                .first()
                .map(String::as_str)
                .or(summary)
                .unwrap_or_default()
        );
        (!child.wrong.is_empty()).then(|| (seed, child.told()))
    });
    let (failed, reports): (Vec<u64>, Vec<String>) = outcomes.into_iter().flatten().unzip();
    assert!(
        failed.is_empty(),
        "the seeds {failed:?} failed; the first has {:?}: {}",
        Plan::with_gray_fault(failed[0]).gray,
        reports[0]
    );
}

#[test]
fn ci_writes_resume_when_the_disk_of_the_leader_is_full() {
    let fault = GrayFault {
        kind: GrayKind::FullDisk,
        at_leader: true,
        one_node: false,
    };
    let position = GrayFault::all()
        .iter()
        .position(|other| *other == fault)
        .unwrap();
    assert_survived(&[position as u64 + 1]);
}

#[test]
fn ci_the_standby_gets_every_write_while_one_node_of_the_leader_is_stalled_or_silent() {
    let is_chosen = |fault: &GrayFault| {
        fault.at_leader
            && fault.one_node
            && matches!(fault.kind, GrayKind::StalledDisk | GrayKind::Silent)
    };
    let seeds = (1..)
        .zip(GrayFault::all())
        .filter(|(_, fault)| is_chosen(fault))
        .map(|(seed, _)| seed);
    assert_survived(&seeds.collect::<Vec<_>>());
}

#[test]
fn ci_no_stale_read_is_served_by_a_node_that_has_lost_its_cluster_or_a_leader_behind_a_firewall() {
    let is_chosen = |fault: &GrayFault| {
        fault.at_leader && matches!(fault.kind, GrayKind::CutFromCluster | GrayKind::Firewalled)
    };
    let seeds = (1..)
        .zip(GrayFault::all())
        .filter(|(_, fault)| is_chosen(fault))
        .map(|(seed, _)| seed);
    assert_survived(&seeds.collect::<Vec<_>>());
}

#[test]
fn nightly_writes_resume_after_every_gray_failure() {
    let last = (GrayFault::all().len() * SEEDS_PER_FAULT) as u64;
    assert_survived(&given_seeds().unwrap_or_else(|| (1..=last).collect()));
}
