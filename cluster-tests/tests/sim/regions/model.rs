//! Simulates the model test of `chaos::model`.
//!
//! To repeat a seed: `TANDEM_SIM_SEED=17 cargo test --workspace --test sim model::one_model_seed --
//! --ignored --nocapture`. `TANDEM_SIM_SEEDS` and `TANDEM_SIM_PLAN` work as for the other tests of
//! the regions.
//!
//! | planted bug | what finds it |
//! |---|---|
//! | `AliasesOneByOne` | the leader is lost right after it has acknowledged the move of an alias |
//! | `StrayIndexKept` | an index is deleted while the old leader is down, which then rejoins |
//! | `StandbyKeepsDeleted` | a definition is deleted |
//! | `CopiesTrusted` | the follower starts from an old copy, and the leader is lost |
//! | `CopyVotesAtOnce` | the witness starts from a copy that was made before a takeover |

use super::{HUNTED, PLAN_VARIABLE, seeds_of, stage};
use crate::children::{self, Child, OUTCOME_VARIABLE, SEED_VARIABLE};
use serde_json::{Value, json};
use tandem_cluster_tests::chaos::model::{self, AlterStep, Fault, Plan};
use tandem_cluster_tests::chaos::regions::{Counts, changed_by};

/// The test that a child process runs.
const ONE_SEED: &str = "regions::model::one_model_seed";
/// Each check runs one of this many parts of the shared seeds.
const PARTS: u64 = 60;

/// Runs the seed from the environment. A process can run only one simulation.
#[test]
#[ignore = "subprocess"]
fn one_model_seed() {
    let seed = children::given_seed();
    let outcome = std::env::var(OUTCOME_VARIABLE).ok();
    if outcome.is_none() {
        tandem_search::logging::start();
    }
    let plan = changed_by(PLAN_VARIABLE, &Plan::simulated(seed));
    let (report, _) = stage::run_on(plan.layout(), 1, move |stage, addresses, _| {
        model::play(&plan, stage, &addresses[0])
    });
    let wrong: Vec<String> = report.violations.iter().map(ToString::to_string).collect();
    match outcome {
        Some(path) => std::fs::write(
            path,
            children::text_with_counts(&report.counts, &wrong, &report.events.join("\n")),
        )
        .unwrap(),
        None => {
            eprintln!("{report}");
            assert!(
                wrong.is_empty(),
                "the regions differ from the plain cluster"
            );
        }
    }
}

/// The seed, all its requests and the first difference. A process that has crashed has only its
/// output.
fn told(child: &Child) -> String {
    if child.trace.is_empty() {
        child.told()
    } else {
        format!(
            "{SEED_VARIABLE}={}\n{}{}",
            child.seed,
            child.trace,
            child.wrong.join("\n")
        )
    }
}

#[test]
fn the_leading_region_answers_as_a_plain_cluster_whatever_the_seed() {
    let outcomes = children::in_turn(&seeds_of(PARTS), |seed| {
        let child = children::run_test(ONE_SEED, seed, &[]);
        if let Some(first) = child.wrong.first() {
            eprintln!("seed {seed}: {first}");
        }
        (
            child.counts,
            (!child.wrong.is_empty()).then(|| told(&child)),
        )
    });
    let mut sum = Counts::default();
    outcomes.iter().for_each(|(counts, _)| sum += *counts);
    let failed: Vec<&String> = outcomes
        .iter()
        .filter_map(|(_, told)| told.as_ref())
        .collect();
    eprintln!("{sum}; {} runs failed", failed.len());
    assert!(failed.is_empty(), "{}", failed[0]);
    assert!(
        sum.promotions >= sum.runs && sum.acknowledged >= sum.runs * 3,
        "the runs prove nothing: {sum}"
    );
}

/// The clone makes followers of its own for the indices that it lacks. In about half of the seeds
/// the leader comes to wait for those.
#[test]
fn nightly_a_follower_that_is_kept_becomes_an_heir_after_its_clone_has_copied_an_index() {
    let plan =
        json!({"nodes": 1, "south": false, "faults": ["FollowerCloned"], "changes": ["Create"]})
            .to_string();
    for seed in 1..=6 {
        let child = children::run_test(ONE_SEED, seed, &[(PLAN_VARIABLE, &plan)]);
        assert!(child.wrong.is_empty(), "{}", told(&child));
    }
}

/// Plays each case with a seed of its own.
fn alter_survives(nodes: usize, cases: &[(AlterStep, Fault)]) {
    let seeds: Vec<u64> = (0..cases.len() as u64).collect();
    let outcomes = children::in_turn(&seeds, |seed| {
        let (step, fault) = cases[seed as usize];
        let plan = json!({
            "nodes": nodes, "lease_millis": 2_000, "south": false, "changes": ["Write"],
            "faults": [Fault::DuringAlter(step)], "alter_faults": [fault],
        });
        let child = children::run_test(ONE_SEED, seed, &[(PLAN_VARIABLE, &plan.to_string())]);
        eprintln!(
            "seed {seed}, {fault:?} at {step:?}: {}",
            child.wrong.first().map_or("passed", String::as_str)
        );
        (!child.wrong.is_empty()).then(|| format!("{PLAN_VARIABLE}='{plan}' {}", told(&child)))
    });
    let failed: Vec<String> = outcomes.into_iter().flatten().collect();
    assert!(failed.is_empty(), "{}", failed[0]);
}

fn at_each_step(faults: &[Fault]) -> Vec<(AlterStep, Fault)> {
    faults
        .iter()
        .flat_map(|fault| AlterStep::ALL.map(|step| (step, *fault)))
        .collect()
}

#[test]
fn ci_an_alter_survives_a_restart_and_a_failover() {
    let failovers = [AlterStep::Verify, AlterStep::Switch, AlterStep::Done]
        .map(|step| (step, Fault::LeaderKilled));
    alter_survives(
        1,
        &[&failovers[..], &[(AlterStep::Copy, Fault::NodeKilled)]].concat(),
    );
}

#[test]
fn nightly_an_alter_survives_each_fault_at_each_step() {
    let faults = Plan::simulated(0).alter_faults;
    let mut cases = at_each_step(&faults);
    // Each seed meets another instant of the switch.
    cases.extend(
        faults
            .repeat(4)
            .into_iter()
            .map(|fault| (AlterStep::Switch, fault)),
    );
    alter_survives(1, &cases);
}

#[test]
fn nightly_an_alter_survives_kills_in_clusters_of_three() {
    alter_survives(
        3,
        &at_each_step(&[Fault::NodeKilled, Fault::NodeKilled, Fault::LeaderKilled]),
    );
}

/// Plants the bug in every node, until a seed shows a difference that it does not show without the
/// bug.
fn is_found(bug: &str, changes: &Value) {
    is_found_under(bug, "LeaderKilled", changes);
}

fn is_found_under(bug: &str, fault: &str, changes: &Value) {
    let mut plan: Value = std::env::var(PLAN_VARIABLE)
        .map_or_else(|_| json!({}), |text| serde_json::from_str(&text).unwrap());
    for (field, value) in [
        ("nodes", json!(1)),
        ("south", json!(false)),
        ("faults", json!([fault])),
        ("changes", changes.clone()),
    ] {
        plan[field] = value;
    }
    let plan = plan.to_string();
    let mut missed = String::new();
    for seed in HUNTED {
        let child = children::run_test(
            ONE_SEED,
            seed,
            &[
                (tandem_cluster_tests::planted::VARIABLE, bug),
                (PLAN_VARIABLE, &plan),
            ],
        );
        if let Some(found) = child
            .wrong
            .iter()
            .find(|wrong| wrong.starts_with("Diverged"))
        {
            let sound = children::run_test(ONE_SEED, seed, &[(PLAN_VARIABLE, &plan)]);
            assert!(
                sound.wrong.is_empty(),
                "it fails without [{bug}] too: {}",
                told(&sound)
            );
            eprintln!("[{bug}] found by seed {seed}: {found}");
            return;
        }
        missed.push_str(&format!("seed {seed}: {:?}\n", child.wrong.first()));
    }
    panic!("[{bug}] shows as no difference:\n{missed}");
}

#[test]
fn nightly_acknowledging_metadata_without_the_follower_is_found() {
    is_found("AliasesOneByOne", &json!(["SwapAlias"]));
}

#[test]
fn nightly_keeping_an_index_that_the_leader_lacks_is_found() {
    is_found("StrayIndexKept", &json!(["Create", "Delete"]));
}

#[test]
fn nightly_keeping_a_deleted_definition_on_the_standby_is_found() {
    is_found("StandbyKeepsDeleted", &json!(["Define", "Undefine"]));
}

#[test]
fn nightly_taking_an_old_copy_for_the_heir_is_found() {
    is_found_under("CopiesTrusted", "FollowerFromOldCopy", &json!(["Write"]));
}

#[test]
fn nightly_the_vote_of_a_witness_from_the_past_is_found() {
    is_found_under("CopyVotesAtOnce", "WitnessFromOldCopy", &json!(["Write"]));
}
