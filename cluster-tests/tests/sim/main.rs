//! Deterministic simulation of a cluster. The listeners, Raft and shards of all nodes run in one
//! thread, with a network, clock, disks and entropy that all derive from a seed.
//!
//! Each seed needs its own process, so this program runs itself once per seed. To run one seed
//! alone: `TANDEM_SIM_SEED=17 cargo test --test sim -- --ignored --exact one_seed --nocapture`. Add
//! `TANDEM_LOG=debug` for the nodes' logs, with simulated timestamps.
#![allow(
    clippy::disallowed_methods,
    reason = "these tests stand outside of the server, with real processes, files and threads"
)]

mod bandwidth;
mod calendar;
mod children;
mod entropy;
mod faults;
mod large_shards;
mod nodes;
mod regions;
mod run;
mod seeds;
mod share;
mod threads;
mod trace;
mod wide;
mod world;

/// Runs the seed from the environment. A process can run only one simulation.
#[test]
#[ignore = "subprocess"]
fn one_seed() {
    tandem_search::logging::start();
    let seed = children::given_seed();
    let began = std::time::Instant::now();
    let outcome = run::run(seed);
    eprintln!(
        "seed {seed}: {:?}, {} acknowledged, {:?} simulated in {:?}",
        outcome.faults,
        outcome.acknowledged,
        outcome.simulated,
        began.elapsed()
    );
    match std::env::var(children::OUTCOME_VARIABLE) {
        Ok(path) => std::fs::write(path, children::text_of(&outcome)).unwrap(),
        Err(_) => assert!(
            outcome.wrong.is_empty(),
            "{}{:#?}",
            outcome.trace,
            outcome.wrong
        ),
    }
}
