//! Simulates two clusters and a witness under the fault script of `chaos::regions`.
//!
//! To repeat a seed: `TANDEM_SIM_SEED=17 cargo test --workspace --test sim regions::a_single_seed
//! -- --ignored --nocapture`. `TANDEM_SIM_SEEDS=1-500` chooses the seeds of the main test, which
//! prints counts that can be summed. `TANDEM_SIM_PLAN` replaces fields of every plan, as JSON.
//!
//! | planted bug | what finds it |
//! |---|---|
//! | `ConfirmedOnReceipt` | both regions lose power while the follower's disks are slow: `Lost` |
//! | `ReplayAnsweredAlone` | a forwarded write is retried while the follower's translog stalls, and both lose power: `Lost` |
//! | `ConflictNotConfirmed` | the link is cut, a repeated `create` gets a 409, and the leader is lost: `Lost` |
//! | `AloneBeforeHeirs` | a leader that may go on alone is cut off: `Lost` |
//! | `LeadCountedFromAnswer` | the leader's links are slow before they are cut: `TwoLeaders` |
//! | `VoterForgetsItsWait` | the link is cut, and the follower asks the witness for its vote: `TwoLeaders` |
//! | `LeadCheckedBeforeWait` | the leader is cut off while writes wait for its disks: `TwoLeaders` |
//! | `ConfirmedAfterPromotion` | the follower is promoted while the leader lives: `Lost` |
//! | `CachedSyncStateTrusted` | the leader falls back behind a cut link, and the follower is asked and then promoted: `LossMisreported` |
//! | `ForwardedUnderNewId` | the leader is lost before it answers a write that it has shipped: `AppliedTwice` |

mod gray;
mod model;
mod stage;

use crate::children::{self, Child, OUTCOME_VARIABLE};
use crate::share;
use serde_json::{Value, json};
use std::ops::RangeInclusive;
use tandem_cluster_tests::chaos::regions::{Counts, Plan, changed_by};

const SEEDS_VARIABLE: &str = "TANDEM_SIM_SEEDS";
const PLAN_VARIABLE: &str = "TANDEM_SIM_PLAN";
/// The test that a child process runs.
const ONE_SEED: &str = "regions::a_single_seed";
/// The seeds of `TANDEM_ROUNDS=full`.
const SEEDS: RangeInclusive<u64> = 1..=2_000;
/// The first seeds. They are split into parts, and each check runs one part. Its odd seeds have
/// three nodes in each region and cost several times as much, so only the tier `ci` runs them.
const SHARED_SEEDS: RangeInclusive<u64> = 1..=240;
const PARTS: u64 = 60;
/// At least one of these seeds must expose a planted bug.
const HUNTED: RangeInclusive<u64> = 1..=40;

fn seeds() -> Vec<u64> {
    seeds_of(PARTS)
}

/// Returns the seeds that the environment names, or this check's share of them.
fn seeds_of(parts: u64) -> Vec<u64> {
    if let Some(seeds) = given_seeds() {
        return seeds;
    }
    share::part(parts).map_or_else(
        || SEEDS.collect(),
        |part| {
            SHARED_SEEDS
                .filter(|seed| seed % (parts * 2) == part * 2)
                .collect()
        },
    )
}

/// Returns this check's share of the seeds that have three nodes in each region.
fn large_seeds() -> Vec<u64> {
    let part = share::part(PARTS).unwrap_or_default();
    SHARED_SEEDS
        .filter(|seed| seed % (PARTS * 2) == part * 2 + 1)
        .collect()
}

fn given_seeds() -> Option<Vec<u64>> {
    let range = std::env::var(SEEDS_VARIABLE).ok()?;
    let (first, last) = range
        .split_once('-')
        .expect("the seeds are given as first-last");
    Some((first.parse::<u64>().unwrap()..=last.parse().unwrap()).collect())
}

fn plan_of(seed: u64) -> Plan {
    changed_by(PLAN_VARIABLE, &Plan::simulated(seed))
}

/// Runs the seed from the environment. A process can run only one simulation.
#[test]
#[ignore = "subprocess"]
fn a_single_seed() {
    run_in_this_process(plan_of(children::given_seed()));
}

fn run_in_this_process(plan: Plan) {
    let outcome = std::env::var(OUTCOME_VARIABLE).ok();
    // Logging costs a tenth of the time, and a seed can be run again.
    if outcome.is_none() {
        tandem_search::logging::start();
    }
    let (report, trace) = stage::run(plan);
    let wrong: Vec<String> = report.violations.iter().map(ToString::to_string).collect();
    match outcome {
        Some(path) => std::fs::write(
            path,
            children::text_with_counts(
                &report.counts,
                &wrong,
                &(trace + &report.events.join("\n")),
            ),
        )
        .unwrap(),
        None => {
            eprintln!("{trace}{report}");
            assert!(wrong.is_empty(), "promises were broken");
        }
    }
}

#[test]
fn regions_keep_their_promises_whatever_the_seed() {
    assert_promises_kept(&seeds());
}

#[test]
fn ci_regions_of_three_nodes_keep_their_promises() {
    assert_promises_kept(&large_seeds());
}

/// Plays each fault in a pair of single nodes, with seeds that have shown it to break a promise.
fn assert_pair_survives(cases: &[(&str, &str, u64)]) {
    let positions: Vec<u64> = (0..cases.len() as u64).collect();
    let outcomes = children::in_turn(&positions, |position| {
        let (fault, mode, seed) = cases[position as usize];
        let plan = json!({
            "nodes": [1, 1], "travel_max_millis": 60, "is_pair": true, "forwards": true, "heals_last": false, "mode": mode, "faults": [fault],
        });
        let child = children::run_test(ONE_SEED, seed, &[(PLAN_VARIABLE, &plan.to_string())]);
        (!child.wrong.is_empty()).then(|| format!("{PLAN_VARIABLE}='{plan}' {}", child.told()))
    });
    let failed: Vec<String> = outcomes.into_iter().flatten().collect();
    assert!(failed.is_empty(), "{}", failed[0]);
}

#[test]
fn ci_a_write_in_flight_is_answered_at_a_block_and_at_a_shutdown() {
    assert_pair_survives(&[
        ("WritesBlocked", "Strict", 2),
        ("LeaderShutDown", "Strict", 3),
        ("LeaderShutDown", "Strict", 4),
    ]);
}

#[test]
fn ci_a_switchover_ends_soon_when_either_cluster_is_lost() {
    assert_pair_survives(&[
        ("FollowerLostInSwitchover", "Alone", 2),
        ("LeaderLostInSwitchover", "Strict", 2),
    ]);
}

fn assert_promises_kept(seeds: &[u64]) {
    let outcomes = children::in_turn(seeds, |seed| {
        let child = children::run_test(ONE_SEED, seed, &[]);
        if let Some(first) = child.wrong.first() {
            eprintln!("seed {seed}: {first}");
        }
        (
            child.counts,
            (!child.wrong.is_empty()).then(|| child.told()),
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
}

#[test]
fn ci_two_runs_of_a_seed_are_identical() {
    let seed = seeds()[0];
    let [first, second]: [Child; 2] = [seed; 2].map(|seed| children::run_test(ONE_SEED, seed, &[]));
    let differs = first
        .trace
        .lines()
        .zip(second.trace.lines())
        .find(|(one, other)| one != other);
    assert!(
        !first.trace.is_empty() && first.trace == second.trace,
        "seed {seed}: {differs:?}"
    );
}

/// Plants the bug in every node, and runs plans with `changes` until one shows `expected`.
fn is_found(bug: &str, changes: &Value, expected: &str) {
    let mut plan = json!({"nodes": [1, 1], "shards": 1, "forwards": false, "is_pair": false, "travel_max_millis": 60, "heals_last": false});
    changes
        .as_object()
        .into_iter()
        .flatten()
        .for_each(|(field, value)| plan[field] = value.clone());
    let plan = plan.to_string();
    let mut told = String::new();
    for seed in HUNTED {
        let child = children::run_test(
            ONE_SEED,
            seed,
            &[
                (tandem_cluster_tests::planted::VARIABLE, bug),
                (PLAN_VARIABLE, &plan),
            ],
        );
        if let Some(found) = child.wrong.iter().find(|wrong| wrong.starts_with(expected)) {
            eprintln!("[{bug}] found by seed {seed}: {found}");
            return;
        }
        told.push_str(&format!("seed {seed}: {:?}\n", child.wrong.first()));
    }
    panic!("[{bug}] does not show as {expected}:\n{told}");
}

#[test]
fn nightly_confirming_before_the_disk_has_it_is_found() {
    is_found(
        "ConfirmedOnReceipt",
        &json!({"mode": "Strict", "faults": ["BothLost"], "pause_millis": 50}),
        "Lost",
    );
}

#[test]
fn nightly_answering_a_replay_without_the_follower_is_found() {
    let plan = json!({"mode": "Strict", "faults": ["RetriesThenBothLost"], "forwards": true, "lease_millis": 1_000, "pause_millis": 50});
    is_found("ReplayAnsweredAlone", &plan, "Lost");
}

#[test]
fn nightly_answering_a_conflict_without_the_follower_is_found() {
    is_found(
        "ConflictNotConfirmed",
        &json!({"mode": "Strict", "faults": ["LinkCutThenLeaderLost"]}),
        "Lost",
    );
}

#[test]
fn nightly_going_on_alone_before_the_voters_know_is_found() {
    is_found(
        "AloneBeforeHeirs",
        &json!({"mode": "Alone", "faults": ["LeaderCutOff"], "lease_millis": 3_000}),
        "Lost",
    );
}

#[test]
fn nightly_counting_the_lead_from_the_answer_is_found() {
    let plan = json!({"mode": "Lossy", "faults": ["LeaderSlowThenCutOff"], "lease_millis": 4_000, "distance_millis": 0});
    is_found("LeadCountedFromAnswer", &plan, "TwoLeaders");
}

#[test]
fn nightly_voting_while_a_granted_lead_runs_is_found() {
    let plan =
        json!({"mode": "Lossy", "faults": ["LinkCutThenWitnessRestarts"], "lease_millis": 3_000});
    is_found("VoterForgetsItsWait", &plan, "TwoLeaders");
}

#[test]
fn nightly_checking_the_lead_only_before_a_wait_is_found() {
    is_found(
        "LeadCheckedBeforeWait",
        &json!({"mode": "Lossy", "faults": ["LeaderCutOffWhileWritesWait"]}),
        "TwoLeaders",
    );
}

#[test]
fn nightly_confirming_after_a_promotion_is_found() {
    is_found(
        "ConfirmedAfterPromotion",
        &json!({"mode": "ByHand", "faults": ["Switch"], "pause_millis": 50}),
        "Lost",
    );
}

#[test]
fn nightly_forwarding_again_under_new_ids_is_found() {
    let plan = json!({"mode": "Strict", "faults": ["LeaderLost"], "forwards": true, "distance_millis": 30, "pause_millis": 50});
    is_found("ForwardedUnderNewId", &plan, "AppliedTwice");
}

#[test]
fn nightly_a_status_that_trusts_the_cached_sync_state_is_found() {
    is_found(
        "CachedSyncStateTrusted",
        &json!({"mode": "AloneByHand", "faults": ["LinkCutThenLeaderLost"], "is_pair": true}),
        "LossMisreported",
    );
}
