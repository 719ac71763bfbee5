//! Runs the fuzz targets without a fuzzer.

#![allow(
    clippy::disallowed_methods,
    reason = "these tests stand outside of the server"
)]

use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::env::clock::thread_cpu_time;
use tandem_fuzz::mutation::Mutator;
use tandem_fuzz::seeds::Samples;
use tandem_fuzz::{TARGETS, Target};

fn ends_in_time_without_panic(target: &Target, input: &[u8]) -> bool {
    let run = || {
        target.run(input, Duration::from_millis(500));
        thread_cpu_time()
    };
    let thread = std::thread::Builder::new().stack_size(tandem_query::STACK_BYTES);
    std::thread::scope(|scope| thread.spawn_scoped(scope, run).unwrap().join())
        .is_ok_and(|took| took < Duration::from_secs(3))
}

#[test]
fn past_findings_stay_mended() {
    let findings: BTreeMap<String, Vec<String>> =
        serde_norway::from_str(include_str!("../findings.yaml")).unwrap();
    let mut failed = Vec::new();
    for (name, inputs) in &findings {
        failed.extend(inputs.iter().filter(|input| {
            !ends_in_time_without_panic(Target::named(name).unwrap(), input.as_bytes())
        }));
    }
    assert!(failed.is_empty(), "{failed:#?}");
}

#[test]
fn every_target_has_seeds_and_runs_on_them() {
    let samples = Samples::load();
    for target in &TARGETS {
        let seeds = target.seeds(&samples);
        let mutator = Mutator::new(target);
        assert!(
            seeds.len() >= 4,
            "{} has {} seeds",
            target.name,
            seeds.len()
        );
        assert!(
            (0..20).any(|draw| mutator
                .mutate(&seeds[1], draw)
                .is_some_and(|changed| changed != seeds[1])),
            "{}",
            target.name
        );
        for seed in seeds.iter().step_by(seeds.len() / 4) {
            assert!(
                ends_in_time_without_panic(target, seed),
                "{}: {}",
                target.name,
                seed.escape_ascii()
            );
        }
    }
}
